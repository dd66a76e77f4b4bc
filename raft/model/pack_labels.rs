//! The labels that tie an object to a pack. Releases before 0.4.0 refused them, like all labels that begin with `rscaler/`.

use std::collections::BTreeMap;

/// This label names the pack document that an object follows, and the release that the object was last updated to, such as
/// `redis/redis-down@0.4.0`.
pub const REFERENCE: &str = "rscaler/pack";
/// If this label has the value `true`, upgrades do not change the object.
pub const PINNED: &str = "rscaler/pinned";

/// Returns whether `label` is `rscaler/pack` or `rscaler/pinned`.
pub fn contains(label: &str) -> bool {
    label == REFERENCE || label == PINNED
}

/// Returns the labels without the two pack labels. Only these reach alerts, because a change of an alert's labels would make it a
/// different alert.
pub fn without(labels: &BTreeMap<String, String>) -> BTreeMap<String, String> {
    let mut others = labels.clone();
    others.retain(|label, _| !contains(label));
    others
}
