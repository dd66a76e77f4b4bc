//! Lists the targets, and lets series share their texts. It is derived from the keys, and never stored.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::SeriesKey;
use crate::dictionary::count_down;

/// A scrape target: one exporter, together with the counter that reads it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct Target {
    /// Names the node or the cluster to which the series belong, in the same form as [`SeriesKey::node`].
    pub place: Arc<str>,
    /// The counter that stores its series.
    pub counter: Arc<str>,
    /// The encoded labels of the target. [`super::read_target`] decodes them.
    pub text: Arc<str>,
}

impl Target {
    /// Returns the target and the label set of a series. Returns `None` if the series has no labels, or was set aside.
    fn of(key: &SeriesKey) -> Option<(Target, &Arc<str>)> {
        if !key.is_labelled() || key.is_set_aside() {
            return None;
        }
        let text = key.target_labels.clone()?;
        let target = Target { place: Arc::clone(&key.node), counter: Arc::clone(&key.counter), text };
        Some((target, key.own_labels.as_ref()?))
    }
}

#[derive(Debug, Default)]
pub(crate) struct LabelIndex {
    /// How many series each target has.
    targets: BTreeMap<Target, usize>,
    /// How many series have each label set.
    sets: BTreeMap<Arc<str>, usize>,
}

impl LabelIndex {
    /// Adds a series to the index if it has labels. If other series already have the same texts, the key is changed to share them.
    pub(crate) fn add(&mut self, key: &mut SeriesKey) {
        let Some((target, set)) = Target::of(key) else { return };
        let set = self.sets.entry(Arc::clone(set));
        let target = self.targets.entry(target);
        let shared = Arc::clone(set.key());
        *set.or_default() += 1;
        (key.target_labels, key.own_labels) = (Some(Arc::clone(&target.key().text)), Some(shared));
        *target.or_default() += 1;
    }

    pub(crate) fn remove(&mut self, key: &SeriesKey) {
        let Some((target, set)) = Target::of(key) else { return };
        count_down(&mut self.targets, &target);
        count_down(&mut self.sets, set);
    }

    pub(super) fn targets_from(&self, from: &Target) -> impl Iterator<Item = &Target> + use<'_> {
        self.targets.range(from..).map(|(target, _)| target)
    }
}
