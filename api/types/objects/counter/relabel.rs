//! Prometheus's `metric_relabel_configs`.

use rscaler_model::Relabelling;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::documents::variants::same_variants;

/// A rule that changes the labels of a series, or drops it.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Relabel {
    /// What the rule does. By default `replace`.
    action: Option<RelabelAction>,
    /// The labels whose values are joined, and then matched. `__name__` is the name of the metric.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    source_labels: Vec<String>,
    /// What stands between these values. By default `;`.
    separator: Option<String>,
    /// A regular expression for the whole of the joined values, or of a label's name. By default `(.*)`.
    regex: Option<String>,
    /// The label that is set or compared.
    target_label: Option<String>,
    /// The new value, in which `$1` stands for the first group of `regex`. By default `$1`. An empty value removes the label.
    replacement: Option<String>,
    /// For `hashmod`: the number by which the hash is divided.
    modulus: Option<u64>,
}

/// What a rule does, as in Prometheus.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
enum RelabelAction {
    /// Sets `target_label` to `replacement`, if `regex` matches.
    #[serde(alias = "Replace")]
    Replace,
    /// Drops the series unless `regex` matches.
    #[serde(alias = "Keep")]
    Keep,
    /// Drops the series if `regex` matches.
    #[serde(alias = "Drop")]
    Drop,
    /// Drops the series unless `target_label` has the joined values.
    #[serde(alias = "KeepEqual")]
    KeepEqual,
    /// Drops the series if `target_label` has the joined values.
    #[serde(alias = "DropEqual")]
    DropEqual,
    /// Sets `target_label` to the remainder of their hash.
    #[serde(alias = "HashMod")]
    HashMod,
    /// Copies each label whose name matches to the name in `replacement`.
    #[serde(alias = "LabelMap")]
    LabelMap,
    /// Removes the labels whose names match.
    #[serde(alias = "LabelDrop")]
    LabelDrop,
    /// Removes the labels whose names don't match.
    #[serde(alias = "LabelKeep")]
    LabelKeep,
    /// Sets `target_label` to the joined values in lower case.
    #[serde(alias = "Lowercase")]
    Lowercase,
    /// Sets `target_label` to the joined values in upper case.
    #[serde(alias = "Uppercase")]
    Uppercase,
}

same_variants! {
    RelabelAction { Replace, Keep, Drop, KeepEqual, DropEqual, HashMod, LabelMap, LabelDrop, LabelKeep, Lowercase, Uppercase }
}

pub(super) fn convert(rules: Vec<Relabel>) -> Relabelling {
    Relabelling::new(rules.into_iter().map(convert_rule).collect())
}

fn convert_rule(rule: Relabel) -> rscaler_model::Relabel {
    let usual = rscaler_model::Relabel::default();
    rscaler_model::Relabel {
        action: rule.action.map_or(usual.action, Into::into),
        source_labels: rule.source_labels,
        separator: rule.separator.unwrap_or(usual.separator),
        regex: rule.regex.unwrap_or(usual.regex),
        target_label: rule.target_label.unwrap_or(usual.target_label),
        replacement: rule.replacement.unwrap_or(usual.replacement),
        modulus: rule.modulus.unwrap_or(usual.modulus),
    }
}

pub(super) fn show(relabelling: &Relabelling) -> Vec<Relabel> {
    let usual = rscaler_model::Relabel::default();
    relabelling.rules().iter().map(|rule| show_rule(rule, &usual)).collect()
}

fn show_rule(rule: &rscaler_model::Relabel, usual: &rscaler_model::Relabel) -> Relabel {
    Relabel {
        action: (rule.action != usual.action).then(|| rule.action.into()),
        source_labels: rule.source_labels.clone(),
        separator: unless_default(&rule.separator, &usual.separator),
        regex: unless_default(&rule.regex, &usual.regex),
        target_label: unless_default(&rule.target_label, &usual.target_label),
        replacement: unless_default(&rule.replacement, &usual.replacement),
        modulus: (rule.modulus != usual.modulus).then_some(rule.modulus),
    }
}

fn unless_default(text: &str, default: &str) -> Option<String> {
    (text != default).then(|| text.to_string())
}
