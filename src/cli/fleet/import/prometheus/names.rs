//! Chooses names that are the same at each import, and that no other object has.

use std::collections::{BTreeMap, BTreeSet};

use rscaler_types::{Kind, Name, sha256_hex};
use serde_json::Value;

use crate::monitoring::rules::file::Rule;

/// The labels that tell from which rule an object was made.
pub(super) const ALERT_LABEL: &str = "alertname";
pub(super) const GROUP_LABEL: &str = "rule_group";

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
            |cluster: &Value| clusters.is_empty() || clusters.iter().any(|it| cluster == it.as_str());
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
        let is_of_other = |object: &Value| !is_made_of(object, rule);
        let number = self.numbers.entry((kind, wanted.to_string())).or_default();
        let mut is_usual = true;
        loop {
            *number += 1;
            let name = if *number == 1 { wanted.to_string() } else { format!("{wanted}-{number}") };
            let key = (kind, fitted(name));
            let is_taken = self.existing.get(&key).is_some_and(is_of_other);
            is_usual &= !is_taken;
            if !is_taken && self.given.insert(key.clone()) {
                return Ok((Name::new(&key.1).map_err(|error| error.to_string())?, is_usual));
            }
        }
    }
}

fn is_made_of(object: &Value, rule: &Rule) -> bool {
    let name = if rule.definition.is_alert { &object["labels"][ALERT_LABEL] } else { &object["metric"] };
    *name == *rule.definition.name
        && [&object["group"], &object["labels"][GROUP_LABEL]].iter().any(|it| **it == *rule.group)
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
    let severity =
        rule.definition.labels.get("severity").filter(|it| !it.contains("{{")).map_or("", String::as_str);
    let chars: Vec<char> = format!(" {} {severity} ", rule.definition.name).chars().collect();
    let mut spaced = String::new();
    for around in chars.windows(3) {
        let (before, c, after) = (around[0], around[1], around[2]);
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
