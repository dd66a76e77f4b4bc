//! Series with labels, as Prometheus has them.
//!
//! Such a series has a [`SeriesKey`] like all others, so it shares their rows, quotas and deletion. In the place of the JVM the
//! key has the *target*: the labels that all series of one exporter share. In the place of the instance it has the *label set*:
//! the name of the metric and the other labels, which equal exporters share. Both texts are stored.
//!
//! These series keep every value as it comes, also NaN, infinities and stale markers.

pub(super) mod index;
#[cfg(test)]
mod labelled_test;
pub(super) mod postings;

use std::sync::Arc;

use rscaler_labels::{Labels, LabelsRef, NAME};

use super::dictionary::Sets;
use super::store::SeriesStore;
use super::{KeyRef, SeriesId, SeriesKey};
pub use index::Target;
pub use postings::{PLACE, PostingList, Postings};

/// The labels that belong to a target. `node` and `cluster` are stored only for series without a node, because other series take these
/// labels from their node.
pub const TARGET_LABELS: [&str; 4] = ["cluster", "instance", "job", "node"];
/// The longest text of a target, in bytes.
pub const TARGET_BYTES_MAX: usize = 2560;
/// The longest text of a label set, in bytes.
pub const SET_BYTES_MAX: usize = 4608;

/// This character begins the text of a target and the text of pushed labels. In a label set, it ends the name of the metric.
pub(super) const MARK: char = '\0';
/// The label set of the metric `up`.
pub const UP: &str = "up\0";

/// Whether the `target_labels` of a key hold a target instead of the name of a JVM.
pub fn is_target(text: &str) -> bool {
    text.starts_with(MARK)
}

/// Appends the text of a target with these labels, which must be among [`TARGET_LABELS`].
pub fn write_target(labels: &mut [(&str, &str)], out: &mut String) {
    out.push(MARK);
    Labels::pack(labels, out);
}

/// Appends the text of a label set. `others` must contain neither the name of the metric nor any of [`TARGET_LABELS`].
pub fn write_set(metric: &str, others: &mut [(&str, &str)], out: &mut String) {
    out.push_str(metric);
    out.push(MARK);
    Labels::pack(others, out);
}

/// Like [`write_set`], for labels that are packed already.
pub fn write_packed_set(metric: &str, others: LabelsRef<'_>, out: &mut String) {
    out.push_str(metric);
    out.push(MARK);
    out.push_str(others.packed());
}

/// The labels in the text of a target.
pub fn read_target(text: &str) -> LabelsRef<'_> {
    LabelsRef::of_packed(text.strip_prefix(MARK).unwrap_or_default())
}

/// The metric and the other labels in the text of a label set.
pub fn read_set(text: &str) -> (&str, LabelsRef<'_>) {
    let (metric, others) = text.split_once(MARK).unwrap_or((text, ""));
    (metric, LabelsRef::of_packed(others))
}

/// Whether a series may be created with this key.
pub fn is_well_formed(key: &SeriesKey) -> bool {
    let (Some(target), Some(set)) = (key.target_labels.as_deref(), key.own_labels.as_deref()) else {
        return false;
    };
    let (metric, others) = read_set(set);
    is_target(target)
        && target.len() <= TARGET_BYTES_MAX
        && read_target(target).is_well_formed()
        && read_target(target).iter().all(|(name, _)| target_may_have(key, name))
        && (metric.len() + 1..=SET_BYTES_MAX).contains(&set.len())
        && !metric.is_empty()
        && others.is_well_formed()
        && others.iter().all(|(name, _)| name != NAME && !TARGET_LABELS.contains(&name))
}

/// Whether the target of a key may have a label. Only a series without a node may store `node` and `cluster`.
fn target_may_have(key: &SeriesKey, label: &str) -> bool {
    match label {
        "node" | "cluster" => key.node.is_empty(),
        label => TARGET_LABELS.contains(&label),
    }
}

/// Finds the series of one target.
#[derive(Clone, Copy)]
pub struct TargetSeries<'a> {
    sets: Option<&'a Sets>,
    first_present: SeriesId,
}

impl TargetSeries<'_> {
    /// The id of the series with this label set.
    pub fn id(&self, set: &str) -> Option<SeriesId> {
        self.sets?.get(set).copied().filter(|id| *id >= self.first_present)
    }
}

impl SeriesStore {
    /// Returns a helper that looks up series like [`SeriesStore::id`]. It is much quicker for many keys that differ from `key` only in
    /// their label sets.
    pub fn target_series(&self, key: KeyRef<'_>) -> TargetSeries<'_> {
        let sets = self.dictionary.sets(KeyRef { own_labels: None, ..key });
        TargetSeries { sets, first_present: self.first_present(key.node) }
    }

    /// The index of all series by each of their labels.
    pub fn postings(&self) -> &Postings {
        self.dictionary.postings()
    }

    /// Whether a series has labels.
    #[inline]
    pub fn is_labelled(&self, id: SeriesId) -> bool {
        self.series(id).is_some_and(|series| series.is_labelled)
    }

    /// The targets in their order, by place first, beginning with `from`.
    pub fn targets_from(&self, from: &Target) -> impl Iterator<Item = &Target> + use<'_> {
        self.dictionary.labelled().targets_from(from)
    }

    /// Returns the series of a target with their label sets, sorted by label set. `metric` selects one metric, and `after` skips the label
    /// sets up to the given one. The cost depends on the total number of the target's series.
    pub fn of_target(
        &self,
        target: &Target,
        metric: Option<&str>,
        after: Option<&str>,
    ) -> impl Iterator<Item = (&Arc<str>, SeriesId)> + use<'_> {
        let key = KeyRef::of_target(target);
        let mut wanted = Vec::new();
        for (set, &id) in self.dictionary.sets(key).into_iter().flatten() {
            let is_wanted = metric.is_none_or(|metric| metric == read_set(set).0)
                && after.is_none_or(|after| **set > *after)
                && self.key(id).is_some_and(|key| !key.is_set_aside());
            if is_wanted {
                wanted.push((set, id));
            }
        }
        wanted.sort_unstable();
        wanted.into_iter()
    }
}
