//! Finds series by their labels. It is derived from the keys, and never stored.

use std::collections::BTreeMap;
use std::ops::Bound;
use std::sync::Arc;

use super::MARK;
use crate::{SeriesId, SeriesKey};

/// One exporter, as one counter reads it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct Target {
    /// As in [`SeriesKey::node`].
    pub place: Arc<str>,
    /// The counter that stores its series.
    pub counter: Arc<str>,
    /// Its labels, for [`super::read_target`].
    pub text: Arc<str>,
}

impl Target {
    /// `None` if the series has no labels, or was set aside.
    fn of(key: &SeriesKey) -> Option<(Target, &Arc<str>)> {
        let text = key.jvm.clone().filter(|_| key.is_labelled() && !key.is_set_aside())?;
        let target = Target { place: Arc::clone(&key.node), counter: Arc::clone(&key.counter), text };
        Some((target, key.instance.as_ref()?))
    }
}

#[derive(Debug, Default)]
pub(crate) struct LabelIndex {
    /// The series of each target by their label sets. These begin with the metric, so its series follow each other.
    targets: BTreeMap<Target, BTreeMap<Arc<str>, SeriesId>>,
    /// How many series have each label set.
    sets: BTreeMap<Arc<str>, u32>,
}

impl LabelIndex {
    /// Adds a series if it has labels, and lets its key share the texts that others have already.
    pub(crate) fn add(&mut self, id: SeriesId, key: &mut SeriesKey) {
        let Some((target, set)) = Target::of(key) else { return };
        let set = self.sets.entry(Arc::clone(set));
        let (target, shared) = (self.targets.entry(target), Arc::clone(set.key()));
        *set.or_default() += 1;
        (key.jvm, key.instance) = (Some(Arc::clone(&target.key().text)), Some(Arc::clone(&shared)));
        target.or_default().insert(shared, id);
    }

    pub(crate) fn remove(&mut self, key: &SeriesKey) {
        let Some((target, set)) = Target::of(key) else { return };
        if let Some(series) = self.targets.get_mut(&target) {
            series.remove(set);
            if series.is_empty() {
                self.targets.remove(&target);
            }
        }
        if let Some(count) = self.sets.get_mut(set) {
            *count -= 1;
            if *count == 0 {
                self.sets.remove(set);
            }
        }
    }

    pub(super) fn targets_from(&self, from: &Target) -> impl Iterator<Item = &Target> + use<'_> {
        self.targets.range(from..).map(|(target, _)| target)
    }

    pub(super) fn of_target(
        &self,
        target: &Target,
        metric: Option<&str>,
        after: Option<&str>,
    ) -> impl Iterator<Item = (&Arc<str>, SeriesId)> + use<'_> {
        let prefix = metric.map_or_else(String::new, |metric| format!("{metric}{MARK}"));
        let from = after.map_or(Bound::Included(prefix.as_str()), Bound::Excluded);
        let series = self.targets.get(target).map(|all| all.range::<str, _>((from, Bound::Unbounded)));
        series
            .into_iter()
            .flatten()
            .take_while(move |(set, _)| set.starts_with(&prefix))
            .map(|(set, id)| (set, *id))
    }
}
