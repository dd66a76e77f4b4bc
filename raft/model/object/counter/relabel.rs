//! Changes the labels of series, or drops them.
//!
//! Source: Prometheus, "Configuration", `relabel_config`.

use regex::Regex;
use rscaler_labels::{Labels, anchored};
use serde::{Deserialize, Serialize};

use super::compiled::Compiled;
use crate::{ValidationErrors, stored};

const POINTER: &str = "/metric_relabel_configs";
const RULES_MAX: usize = 100;
const REGEX_BYTES_MAX: usize = 16 << 10;
/// No more rules are applied once the labels of a series exceed this size. Such a series can't be stored, and further rules could multiply
/// the size.
const LABELS_BYTES_MAX: usize = 16 << 10;

/// Rules that are applied one after the other.
#[stored(fields = 1)]
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub struct Relabelling {
    rules: Vec<Relabel>,
    #[serde(skip)]
    compiled: Compiled<Vec<Option<Regex>>>,
}

/// One of Prometheus's `metric_relabel_configs`.
#[stored(fields = 7)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Relabel {
    pub action: RelabelAction,
    /// The labels whose values are joined.
    pub source_labels: Vec<String>,
    /// What stands between these values.
    pub separator: String,
    /// This regular expression must match the whole of the joined values, or the whole name of a label.
    pub regex: String,
    /// The label that is set or compared.
    pub target_label: String,
    /// The new value or name, in which `$1` stands for a group.
    pub replacement: String,
    /// What the hash is divided by.
    pub modulus: u64,
}

/// What a [`Relabel`] does.
#[stored(variants = 11)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum RelabelAction {
    Replace,
    Keep,
    Drop,
    KeepEqual,
    DropEqual,
    HashMod,
    LabelMap,
    LabelDrop,
    LabelKeep,
    Lowercase,
    Uppercase,
}

impl Default for Relabel {
    fn default() -> Relabel {
        Relabel {
            action: RelabelAction::Replace,
            source_labels: Vec::new(),
            separator: ";".to_string(),
            regex: "(.*)".to_string(),
            target_label: String::new(),
            replacement: "$1".to_string(),
            modulus: 0,
        }
    }
}

impl Relabelling {
    /// Creates a relabelling that applies the rules in the given order.
    pub fn new(rules: Vec<Relabel>) -> Relabelling {
        Relabelling { rules, compiled: Compiled::default() }
    }

    /// Returns the rules in the order in which they are applied.
    pub fn rules(&self) -> &[Relabel] {
        &self.rules
    }

    /// The new labels of a series, or `None` if it is dropped. The first call compiles the patterns.
    pub fn apply(&self, mut labels: Labels) -> Option<Labels> {
        let compiled =
            self.compiled.get(|| self.rules.iter().map(|rule| anchored(&rule.regex).ok()).collect());
        for (rule, regex) in self.rules.iter().zip(compiled) {
            if let Some(regex) = regex
                && labels.packed().len() <= LABELS_BYTES_MAX
            {
                labels = rule.apply(regex, labels)?;
            }
        }
        Some(labels)
    }

    /// Returns the compile errors of the rules' patterns, each with its field, as [`super::MetricFilter::mistakes`] does for a filter.
    pub fn mistakes(&self) -> Vec<(String, String)> {
        let rules = self.rules.iter().enumerate().take(RULES_MAX);
        let rules = rules.filter(|(_, rule)| rule.regex.len() <= REGEX_BYTES_MAX);
        rules
            .filter_map(|(at, rule)| {
                Some((format!("{POINTER}/{at}/regex"), anchored(&rule.regex).err()?.to_string()))
            })
            .collect()
    }

    pub(super) fn check(&self, errors: &mut ValidationErrors) {
        errors.require(self.rules.len() <= RULES_MAX, POINTER, "at most 100");
        for (position, rule) in self.rules.iter().enumerate().take(RULES_MAX) {
            rule.check(errors, &format!("{POINTER}/{position}"));
        }
    }

    /// Refuses rules that set one of these labels.
    pub(super) fn check_spares(&self, errors: &mut ValidationErrors, labels: &[&str]) {
        for (position, rule) in self.rules.iter().enumerate().take(RULES_MAX) {
            let compares = matches!(rule.action, RelabelAction::KeepEqual | RelabelAction::DropEqual);
            errors.require(
                compares || !labels.contains(&rule.target_label.as_str()),
                &format!("{POINTER}/{position}/target_label"),
                "this label tells where a series was read, and who may see it: take another name",
            );
        }
    }
}

impl Relabel {
    fn apply(&self, regex: &Regex, labels: Labels) -> Option<Labels> {
        use RelabelAction as A;
        let values: Vec<_> = self.source_labels.iter().map(|name| labels.get(name)).collect();
        let value = values.join(&self.separator);
        let set = |value: &str| Some(labels.with(&self.target_label, value));
        match self.action {
            A::Keep => regex.is_match(&value).then_some(labels),
            A::Drop => (!regex.is_match(&value)).then_some(labels),
            A::KeepEqual => (labels.get(&self.target_label) == value).then_some(labels),
            A::DropEqual => (labels.get(&self.target_label) != value).then_some(labels),
            A::LabelKeep => Some(labels.filter(|name| regex.is_match(name))),
            A::LabelDrop => Some(labels.filter(|name| !regex.is_match(name))),
            A::Lowercase => set(&value.to_lowercase()),
            A::Uppercase => set(&value.to_uppercase()),
            A::HashMod => {
                let lower_half = u128::from_be_bytes(md5::compute(&value).0) as u64;
                set(&(lower_half % self.modulus.max(1)).to_string())
            }
            A::LabelMap => Some(self.copy_matching_labels(regex, &labels)),
            A::Replace => {
                let name = expand(regex, &value, &self.target_label).filter(|name| !name.is_empty());
                let new = name
                    .and_then(|name| Some(labels.with(&name, &expand(regex, &value, &self.replacement)?)));
                Some(new.unwrap_or(labels))
            }
        }
    }

    /// Adds a copy of each label whose name matches, under the name that `replacement` gives.
    fn copy_matching_labels(&self, regex: &Regex, labels: &Labels) -> Labels {
        let copies: Vec<_> = labels
            .iter()
            .filter_map(|(name, value)| Some((expand(regex, name, &self.replacement)?, value)))
            .filter(|(name, _)| !name.is_empty())
            .collect();
        Labels::new(labels.iter().chain(copies.iter().map(|(name, value)| (name.as_str(), *value))))
    }

    fn check(&self, errors: &mut ValidationErrors, pointer: &str) {
        use RelabelAction as A;
        let mut require =
            |holds: bool, field: &str, why: &str| errors.require(holds, &format!("{pointer}/{field}"), why);
        let texts = [&self.separator, &self.target_label, &self.replacement].into_iter();
        let is_short =
            self.source_labels.len() <= 16 && texts.chain(&self.source_labels).all(|text| text.len() <= 256);
        require(
            is_short,
            "source_labels",
            "at most 16, and 256 bytes in each name, separator and replacement",
        );
        require(self.regex.len() <= REGEX_BYTES_MAX, "regex", "at most 16 KiB");
        let reads_names = matches!(self.action, A::LabelMap | A::LabelDrop | A::LabelKeep);
        let has_target = !reads_names && !matches!(self.action, A::Keep | A::Drop);
        require(!has_target || !self.target_label.is_empty(), "target_label", "this action needs it");
        require(self.action != A::HashMod || self.modulus > 0, "modulus", "`hashmod` needs a number above 0");
        let why = "this action matches `regex` against the names of all labels: leave this out";
        require(!reads_names || self.source_labels.is_empty(), "source_labels", why);
    }
}

/// Fills `template` with the groups that `regex` captures in `text`. Returns `None` if the text does not match.
fn expand(regex: &Regex, text: &str, template: &str) -> Option<String> {
    let mut expanded = String::new();
    regex.captures(text)?.expand(template, &mut expanded);
    Some(expanded)
}

#[cfg(test)]
mod tests {
    use super::RelabelAction as A;
    use super::*;

    fn rule(action: A, sources: &str, regex: &str, target: &str, replacement: &str) -> Relabel {
        let source_labels = sources.split_whitespace().map(String::from).collect();
        let [regex, target_label, replacement] = [regex, target, replacement].map(String::from);
        Relabel {
            action,
            source_labels,
            regex,
            target_label,
            replacement,
            modulus: 1000,
            ..Relabel::default()
        }
    }

    #[test]
    fn each_action_does_what_it_does_in_prometheus() {
        let labels = Labels::new([("a", "Foo"), ("b", "bar"), ("c", "baz")]);
        for (rule, expected) in [
            (
                rule(A::Replace, "a b", "F(.*);(.*)r", "x_$2", "${1}_$2"),
                r#"{a="Foo", b="bar", c="baz", x_ba="oo_ba"}"#,
            ),
            (rule(A::Replace, "a", "oo", "b", "x"), r#"{a="Foo", b="bar", c="baz"}"#),
            (rule(A::Replace, "none", "(.*)", "b", "$1"), r#"{a="Foo", c="baz"}"#),
            (rule(A::Keep, "a", "F", "", ""), "dropped"),
            (rule(A::Drop, "a none", "Foo;", "", ""), "dropped"),
            (rule(A::KeepEqual, "a", "(.*)", "b", ""), "dropped"),
            (rule(A::DropEqual, "a", "(.*)", "a", ""), "dropped"),
            (rule(A::HashMod, "c", "(.*)", "a", ""), r#"{a="976", b="bar", c="baz"}"#),
            (
                rule(A::LabelMap, "", "(a|b)", "", "k_$1"),
                r#"{a="Foo", b="bar", c="baz", k_a="Foo", k_b="bar"}"#,
            ),
            (rule(A::LabelDrop, "", "a|b", "", ""), r#"{c="baz"}"#),
            (rule(A::LabelKeep, "", "a", "", ""), r#"{a="Foo"}"#),
            (rule(A::Lowercase, "a", "(.*)", "b", ""), r#"{a="Foo", b="foo", c="baz"}"#),
            (rule(A::Uppercase, "a", "(.*)", "a", ""), r#"{a="FOO", b="bar", c="baz"}"#),
        ] {
            let result = Relabelling::new(vec![rule.clone()]).apply(labels.clone());
            assert_eq!(
                result.map_or("dropped".to_string(), |labels| labels.to_string()),
                expected,
                "{rule:?}"
            );
        }
    }

    #[test]
    fn labels_stop_growing() {
        let doubling = Relabelling::new(vec![rule(A::Replace, "a", "(.*)", "a", "$1$1"); RULES_MAX]);
        let length = doubling.apply(Labels::new([("a", "x")])).map(|labels| labels.get("a").len());
        assert_eq!(length, Some(LABELS_BYTES_MAX));
    }
}
