//! Chooses names that are the same at each import, and that no other object has.

use std::collections::{BTreeMap, BTreeSet};

use rscaler_types::{Kind, Name, sha256_hex};
use serde_json::Value;

use crate::monitoring::rules::file::Rule;

/// The labels that tell from which rule an object was made.
pub(super) const ALERT_LABEL: &str = "alertname";
pub(super) const GROUP_LABEL: &str = "rule_group";

/// For each object of a rule's name, so many numbers are searched for its own. Deleted objects leave gaps.
const NUMBERS_TRIED: usize = 16;

/// The counters and triggers of the control plane, by kind and name.
pub(super) type Existing = BTreeMap<(Kind, String), Value>;

pub(super) struct Names<'a> {
    existing: &'a Existing,
    /// The cluster of the rules, if they have only one. Its name ends theirs.
    cluster: Option<&'a Name>,
    given: BTreeSet<(Kind, String)>,
    /// The last number that was appended to each name. Thousands of rules may want the same one.
    numbers: BTreeMap<(Kind, String), usize>,
}

impl<'a> Names<'a> {
    pub(super) fn new(existing: &'a Existing, cluster: Option<&'a Name>) -> Names<'a> {
        Names { existing, cluster, given: BTreeSet::new(), numbers: BTreeMap::new() }
    }

    /// The objects that an earlier release has made of these rules for these clusters, and that keep their names to themselves.
    pub(super) fn superseded(&self, rules: &[Rule], clusters: &[Name]) -> Vec<(Kind, Vec<&str>)> {
        let is_covered =
            |cluster: &Value| clusters.is_empty() || clusters.iter().any(|name| cluster == name.as_str());
        let is_old = |object: &Value| match object["clusters"].as_array() {
            Some(all) => object["type"] == "query" && all.iter().all(is_covered),
            None => is_covered(&object["cluster"]),
        };
        let of_kind = |kind: Kind| {
            let old = self
                .existing
                .iter()
                .filter(|(key, object)| key.0 == kind && is_old(object) && !self.given.contains(*key));
            let ours = old.filter(|(_, object)| rules.iter().any(|rule| is_made_of(object, rule)));
            (kind, ours.map(|((_, name), _)| name.as_str()).collect::<Vec<_>>())
        };
        [Kind::Trigger, Kind::Counter]
            .map(of_kind)
            .into_iter()
            .filter(|(_, names)| !names.is_empty())
            .collect()
    }

    /// `host-down-page.web`. The flag is false if another object has the usual name.
    pub(super) fn take(&mut self, kind: Kind, rule: &Rule) -> Result<(Name, bool), String> {
        let wanted =
            words(rule).join("-") + &self.cluster.map(|cluster| format!(".{cluster}")).unwrap_or_default();
        let key = |number: usize| {
            (kind, fitted(if number == 1 { wanted.clone() } else { format!("{wanted}-{number}") }))
        };
        // A rule keeps its name even if others of the same name now come before it.
        let namesakes =
            self.existing.values().filter(|object| *rule_name(object) == *rule.definition.name).count();
        let is_own = |key: &(Kind, String)| {
            self.existing.get(key).is_some_and(|object| is_made_of(object, rule)) && !self.given.contains(key)
        };
        let own = (1..=namesakes * NUMBERS_TRIED).map(key).find(is_own);
        let mut is_usual = true;
        let name = own.unwrap_or_else(|| {
            let number = self.numbers.entry((kind, wanted.clone())).or_default();
            loop {
                *number += 1;
                let is_taken = self.existing.contains_key(&key(*number));
                is_usual &= !is_taken;
                if !is_taken && !self.given.contains(&key(*number)) {
                    return key(*number);
                }
            }
        });
        self.given.insert(name.clone());
        Ok((Name::new(&name.1).map_err(|error| error.to_string())?, is_usual))
    }

    /// The expression of the object that has this name now.
    pub(super) fn replaced(&self, kind: Kind, name: &Name) -> Option<&str> {
        self.existing.get(&(kind, name.to_string()))?["expr"].as_str()
    }
}

fn rule_name(object: &Value) -> &Value {
    if object["type"] == "record" { &object["metric"] } else { &object["labels"][ALERT_LABEL] }
}

fn is_made_of(object: &Value, rule: &Rule) -> bool {
    *rule_name(object) == *rule.definition.name
        && [&object["group"], &object["labels"][GROUP_LABEL]].iter().any(|group| **group == *rule.group)
}

/// Replaces the end of a name that is too long by a hash, so that names with the same beginning stay apart.
fn fitted(name: String) -> String {
    if name.len() <= Name::BYTES_MAX {
        return name;
    }
    format!("{}-{}", &name[..Name::BYTES_MAX - 9], &sha256_hex(name.as_bytes())[..8])
}

/// The words of a rule's name and its severity, in lower case. Rules often share a name and differ in severity. It is always
/// part of the name, so that adding a rule renames no other.
fn words(rule: &Rule) -> Vec<String> {
    let severity = rule
        .definition
        .labels
        .get("severity")
        .filter(|severity| !severity.contains("{{"))
        .map_or("", String::as_str);
    let chars: Vec<char> = format!(" {} {severity} ", rule.definition.name).chars().collect();
    let mut spaced = String::new();
    for around in chars.windows(3) {
        let before = around[0];
        let c = around[1];
        let after = around[2];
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
