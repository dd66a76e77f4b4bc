//! Lists the names and the values of labels. An entry is listed as soon as one series that the caller may see has it. So the work grows
//! with the length of the list, and not with the number of series.

use std::collections::BTreeSet;
use std::ops::{Bound, ControlFlow};
use std::sync::Arc;

use rscaler_labels::Matcher;
use rscaler_promql::StorageError;
use rscaler_series::labelled::PLACE;

use crate::select::{Found, Selection};
use crate::{AT_ONCE, Querier};

/// Looking up the first series that has a value takes about as long as visiting this many series.
const LOOKUP_COST: usize = 4;

/// The names of labels or, with `label`, its values.
struct List<'a> {
    label: Option<&'a str>,
    max: usize,
    texts: &'a mut BTreeSet<String>,
}

impl List<'_> {
    fn add<'a>(&mut self, labels: impl Iterator<Item = (&'a str, &'a str)>) -> Result<(), StorageError> {
        for (name, value) in labels.filter(|(name, _)| self.label.is_none_or(|wanted| wanted == *name)) {
            let text = if self.label.is_some() { value } else { name };
            if !self.texts.contains(text) {
                self.texts.insert(text.to_string());
            }
        }
        if self.texts.len() > self.max { Err(StorageError::TooManySeries) } else { Ok(()) }
    }
}

/// Returns the index labels under which the series with this label are listed. All series of one posting list have the same value for it.
fn indexed_as(label: &str) -> impl Iterator<Item = &str> {
    [label].into_iter().chain(["node", "cluster"].contains(&label).then_some(PLACE))
}

impl Querier {
    /// Adds to `texts` the names of the labels of the series that match or, with `label`, its values.
    ///
    /// # Errors
    /// If there are more than `max`, or the time is up.
    pub fn label_texts(
        &self,
        matchers: &[Matcher],
        (from_ms, to_ms): (i64, i64),
        label: Option<&str>,
        max: usize,
        texts: &mut BTreeSet<String>,
    ) -> Result<(), StorageError> {
        let mut selection = Selection::new(self, matchers, from_ms, to_ms);
        let mut list = List { label, max, texts };
        if let Some(all) = self.unstored(matchers)? {
            return all.iter().try_for_each(|labels| list.add(labels.iter()));
        }
        let candidates = self.candidates(matchers)?;
        let labels = match label {
            Some(label) => vec![label.into()],
            None if candidates.count() == usize::MAX => self.label_names()?,
            None => Vec::new(),
        };
        // Look up each value directly only if the candidates need no union of lists. A union can't be intersected, so the search for one
        // series might scan all series with that value.
        let is_direct = candidates.any.is_none() && !labels.is_empty();
        if !is_direct || self.count_values(&labels[0])?.saturating_mul(LOOKUP_COST) > candidates.count() {
            return selection
                .visit(candidates, &mut |series| list.add(series.labels()).map(ControlFlow::Continue));
        }
        for name in &labels {
            for indexed in indexed_as(name) {
                self.each_value(indexed, "", &mut |_, with_value| {
                    if label.is_none() && list.texts.contains(&**name) {
                        return Ok(ControlFlow::Break(()));
                    }
                    let mut first = |series: Found<'_>| list.add(series.labels()).map(ControlFlow::Break);
                    selection
                        .visit_list(with_value, &candidates.all, &mut first)
                        .map(|_| ControlFlow::Continue(()))
                })?;
            }
        }
        Ok(())
    }

    fn count_values(&self, label: &str) -> Result<usize, StorageError> {
        self.step(|state| {
            indexed_as(label).map(|indexed| state.series().postings().count_of_values(indexed)).sum()
        })
    }

    fn label_names(&self) -> Result<Vec<Arc<str>>, StorageError> {
        let mut names: Vec<Arc<str>> = Vec::new();
        loop {
            let from = Bound::Excluded(names.last().map_or(PLACE, |name| &**name));
            let some: Vec<_> =
                self.step(|state| state.series().postings().labels(from).take(AT_ONCE).cloned().collect())?;
            if some.is_empty() {
                names.extend(["node", "cluster"].map(Into::into));
                return Ok(names);
            }
            names.extend(some);
        }
    }
}
