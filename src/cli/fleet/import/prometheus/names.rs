//! Chooses names that are the same at each import, and that no other object has.

use std::collections::{BTreeMap, BTreeSet};

use rscaler_types::{Kind, Name, sha256_hex};
use serde_json::Value;

use super::rules::Rule;

/// The labels that tell from which rule an object was made.
pub(super) const ALERT_LABEL: &str = "alertname";
pub(super) const GROUP_LABEL: &str = "rule_group";

/// The counters and triggers of the control plane, by kind and name.
pub(super) type Existing = BTreeMap<(Kind, String), Value>;

pub(super) struct Names<'a> {
    existing: &'a Existing,
    given: BTreeSet<(Kind, String)>,
    /// The last number that was appended to each name. Thousands of rules may want the same one.
    numbers: BTreeMap<(Kind, String), usize>,
}

impl<'a> Names<'a> {
    pub(super) fn new(existing: &'a Existing) -> Names<'a> {
        Names { existing, given: BTreeSet::new(), numbers: BTreeMap::new() }
    }

    /// `alert_host_down`, which PromQL takes as the name of a metric. The flag is false if the usual name was taken.
    pub(super) fn counter(&mut self, rule: &Rule) -> Result<(Name, bool), String> {
        self.take(Kind::Counter, rule, &format!("alert_{}", words(rule).join("_")), '_')
    }

    /// `host-down.web`. The flag is false if the usual name was taken.
    pub(super) fn trigger(&mut self, rule: &Rule, cluster: &Name) -> Result<(Name, bool), String> {
        self.take(Kind::Trigger, rule, &format!("{}.{cluster}", words(rule).join("-")), '-')
    }

    fn take(
        &mut self,
        kind: Kind,
        rule: &Rule,
        wanted: &str,
        separator: char,
    ) -> Result<(Name, bool), String> {
        let is_of_other = |object: &Value| {
            object["labels"][ALERT_LABEL] != *rule.name || object["labels"][GROUP_LABEL] != *rule.group
        };
        let number = self.numbers.entry((kind, wanted.to_string())).or_default();
        loop {
            *number += 1;
            let name = if *number == 1 { wanted.to_string() } else { format!("{wanted}{separator}{number}") };
            let key = (kind, fitted(name, separator));
            if !self.existing.get(&key).is_some_and(is_of_other) && self.given.insert(key.clone()) {
                return Ok((Name::new(&key.1).map_err(|error| error.to_string())?, *number == 1));
            }
        }
    }
}

/// Replaces the end of a name that is too long by a hash, so that names with the same beginning stay apart.
fn fitted(name: String, separator: char) -> String {
    if name.len() <= Name::BYTES_MAX {
        return name;
    }
    format!("{}{separator}{}", &name[..Name::BYTES_MAX - 9], &sha256_hex(name.as_bytes())[..8])
}

/// The words of a rule's name and its severity, in lower case. Rules often share a name and differ in severity. It is always
/// part of the name, so that adding a rule renames no other.
fn words(rule: &Rule) -> Vec<String> {
    let severity = rule.labels.get("severity").filter(|it| !it.contains("{{")).map_or("", String::as_str);
    let chars: Vec<char> = format!(" {} {severity} ", rule.name).chars().collect();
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
