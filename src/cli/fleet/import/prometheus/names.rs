//! Chooses names that are the same at each import, and that no other object has.

use std::collections::{BTreeMap, BTreeSet};

use rscaler_model::InvalidName;
use rscaler_types::{Kind, Name, sha256_hex};
use serde_json::Value;

use crate::monitoring::rules::file::Rule;

/// The labels that record from which rule an object was made.
pub(super) const ALERT_LABEL: &str = "alertname";
pub(super) const GROUP_LABEL: &str = "rule_group";

/// For each existing object with a rule's name, this many numeric suffixes are tried to find the rule's own object. Deleted objects leave
/// gaps in the numbers.
const NUMBERS_TRIED: usize = 16;

/// The counters and triggers of the control plane, by kind and name.
pub(super) type Existing = BTreeMap<(Kind, String), Value>;

pub(super) struct Names<'a> {
    existing: &'a Existing,
    /// The cluster of the rules, if they have only one. Its name is appended to their names.
    cluster: Option<&'a Name>,
    given: BTreeSet<(Kind, String)>,
    /// The last number that was appended to each name. It is remembered because thousands of rules may want the same name.
    numbers: BTreeMap<(Kind, String), usize>,
}

impl<'a> Names<'a> {
    pub(super) fn new(existing: &'a Existing, cluster: Option<&'a Name>) -> Names<'a> {
        Names { existing, cluster, given: BTreeSet::new(), numbers: BTreeMap::new() }
    }

    /// Reserves a name for a rule, such as `host-down-page.web`. The returned flag is false if another object has the usual name.
    pub(super) fn take(&mut self, kind: Kind, rule: &Rule) -> Result<(Name, bool), InvalidName> {
        let wanted =
            words(rule).join("-") + &self.cluster.map(|cluster| format!(".{cluster}")).unwrap_or_default();
        // A rule keeps its name even if others of the same name now come before it.
        let same_name_count =
            self.existing.values().filter(|object| *rule_name(object) == *rule.definition.name).count();
        let own = (1..=same_name_count * NUMBERS_TRIED)
            .map(|number| numbered_key(kind, &wanted, number))
            .find(|key| self.can_reuse(key, rule));
        let mut is_usual = true;
        let name = own.unwrap_or_else(|| {
            let number = self.numbers.entry((kind, wanted.clone())).or_default();
            loop {
                *number += 1;
                let key = numbered_key(kind, &wanted, *number);
                let is_taken = self.existing.contains_key(&key);
                is_usual &= !is_taken;
                if !is_taken && !self.given.contains(&key) {
                    return key;
                }
            }
        });
        self.given.insert(name.clone());
        Ok((Name::new(&name.1)?, is_usual))
    }

    /// Whether the object with this key was made from the rule, and no other rule has taken its name.
    fn can_reuse(&self, key: &(Kind, String), rule: &Rule) -> bool {
        self.existing.get(key).is_some_and(|object| is_made_of(object, rule)) && !self.given.contains(key)
    }

    /// The expression of the object that has this name now.
    pub(super) fn replaced(&self, kind: Kind, name: &Name) -> Option<&str> {
        self.existing.get(&(kind, name.to_string()))?["expr"].as_str()
    }
}

fn numbered_key(kind: Kind, wanted: &str, number: usize) -> (Kind, String) {
    (kind, shortened(if number == 1 { wanted.to_string() } else { format!("{wanted}-{number}") }))
}

fn rule_name(object: &Value) -> &Value {
    if object["type"] == "record" { &object["metric"] } else { &object["labels"][ALERT_LABEL] }
}

fn is_made_of(object: &Value, rule: &Rule) -> bool {
    *rule_name(object) == *rule.definition.name
        && [&object["group"], &object["labels"][GROUP_LABEL]].iter().any(|group| **group == *rule.group)
}

/// Replaces the end of a name that is too long by a hash, so that names with the same beginning stay apart.
fn shortened(name: String) -> String {
    if name.len() <= Name::BYTES_MAX {
        return name;
    }
    format!("{}-{}", &name[..Name::BYTES_MAX - 9], &sha256_hex(name.as_bytes())[..8])
}

/// Returns the words of a rule's name and its severity, in lower case. Rules often share a name and differ only in severity. The severity
/// is always included, so that adding a rule does not rename another one.
fn words(rule: &Rule) -> Vec<String> {
    let severity = rule
        .definition
        .labels
        .get("severity")
        .filter(|severity| !severity.contains("{{"))
        .map_or("", String::as_str);
    let chars: Vec<char> = format!(" {} {severity} ", rule.definition.name).chars().collect();
    let mut spaced = String::new();
    for window in chars.windows(3) {
        let before = window[0];
        let c = window[1];
        let after = window[2];
        // Words begin at the capitals of `HostDown`, and at the last one of `CPUHigh`.
        if c.is_ascii_uppercase() && (!before.is_ascii_uppercase() || after.is_ascii_lowercase()) {
            spaced.push(' ');
        }
        spaced.push(if c.is_ascii_alphanumeric() { c.to_ascii_lowercase() } else { ' ' });
    }
    match spaced.split_whitespace().map(String::from).collect::<Vec<_>>() {
        none if none.is_empty() => vec!["rule".to_string()],
        words => words,
    }
}
