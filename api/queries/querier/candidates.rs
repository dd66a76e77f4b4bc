//! Chooses the posting lists that have all series of a selector, and as few others as possible.

use std::ops::{Bound, ControlFlow};
use std::sync::Arc;

use rscaler_labels::{Matcher, NAME};
use rscaler_promql::StorageError;
use rscaler_series::Owner;
use rscaler_series::labelled::{PLACE, PostingList};

use crate::{AT_ONCE, Querier};

/// The series that are in at least one list of `any`, and in every list of `all`.
#[derive(Default)]
pub(crate) struct Candidates {
    /// This is `None` if no matcher selects a union of lists.
    pub(crate) any: Option<Vec<PostingList>>,
    /// These lists are sorted by length, the shortest first.
    pub(crate) all: Vec<PostingList>,
}

fn count(lists: &[PostingList]) -> usize {
    lists.iter().map(|list| list.count()).sum()
}

impl Candidates {
    /// How many series there are at most. `usize::MAX` if no matcher narrows them down.
    pub(crate) fn count(&self) -> usize {
        let counts = self.any.as_deref().map(count).into_iter();
        counts.chain(self.all.first().map(|list| list.count())).min().unwrap_or(usize::MAX)
    }

    fn narrow(&mut self, lists: Vec<PostingList>) {
        if let [only] = lists[..] {
            self.all.push(only);
            self.all.sort_by_key(|list| list.count());
        } else if count(&lists) < self.count() {
            self.any = Some(lists);
        }
    }
}

pub(crate) type ValueVisitor<'a> =
    &'a mut dyn FnMut(&str, PostingList) -> Result<ControlFlow<()>, StorageError>;

impl Querier {
    pub(crate) fn candidates(&self, matchers: &[Matcher]) -> Result<Candidates, StorageError> {
        let mut candidates = Candidates::default();
        // Skip the matchers that the index can't answer: it does not list series by a missing label, and does not know a host's cluster.
        let usable = matchers
            .iter()
            .filter(|matcher| !matcher.matches("") && !["cluster", PLACE].contains(&matcher.name()));
        let (exact, patterns): (Vec<_>, Vec<_>) = usable.partition(|matcher| matcher.exact().is_some());
        for matcher in exact {
            candidates.narrow(self.lists_of_value(matcher.name(), matcher.exact().unwrap_or_default())?);
        }
        for matcher in patterns {
            let labels = [Some(matcher.name()), (matcher.name() == "node").then_some(PLACE)];
            let values: usize = self.step(|state| {
                labels.iter().flatten().map(|label| state.series().postings().count_of_values(label)).sum()
            })?;
            // Use the index only if the label has fewer values than there are candidates. Otherwise it is quicker to test each series.
            if values < candidates.count() {
                candidates.narrow(self.lists_of_pattern(matcher, labels.into_iter().flatten())?);
            }
        }
        Ok(candidates)
    }

    /// Returns the posting lists of all metrics, which together contain every series.
    pub(crate) fn lists_of_all_series(&self) -> Result<Vec<PostingList>, StorageError> {
        self.lists_where(NAME, "", |_| ControlFlow::Continue(true))
    }

    fn lists_of_value(&self, label: &str, value: &str) -> Result<Vec<PostingList>, StorageError> {
        let mut lists = Vec::from_iter(self.list_of(label, value)?);
        if label == "node" {
            lists.extend(self.list_of(PLACE, value)?);
            let former = format!("{value}~");
            let is_former = |place: &str| {
                if place.starts_with(&former) { ControlFlow::Continue(true) } else { ControlFlow::Break(()) }
            };
            lists.append(&mut self.lists_where(PLACE, &former, is_former)?);
        }
        Ok(lists)
    }

    fn list_of(&self, label: &str, value: &str) -> Result<Option<PostingList>, StorageError> {
        self.step(|state| state.series().postings().list(label, value))
    }

    fn lists_of_pattern<'a>(
        &self,
        matcher: &Matcher,
        labels: impl Iterator<Item = &'a str>,
    ) -> Result<Vec<PostingList>, StorageError> {
        let mut lists = Vec::new();
        for label in labels {
            lists.append(&mut self.lists_where(label, "", |value| {
                ControlFlow::Continue(matches_indexed(matcher, label, value))
            })?);
        }
        Ok(lists)
    }

    fn lists_where(
        &self,
        label: &str,
        from: &str,
        is_wanted: impl Fn(&str) -> ControlFlow<(), bool>,
    ) -> Result<Vec<PostingList>, StorageError> {
        let mut lists = Vec::new();
        self.each_value(label, from, &mut |value, list| {
            Ok(is_wanted(value).map_continue(|is_wanted| lists.extend(is_wanted.then_some(list))))
        })?;
        Ok(lists)
    }

    /// Visits the values of a label, ascending from `from` on, while the state is not locked.
    pub(crate) fn each_value(
        &self,
        label: &str,
        from: &str,
        visit: ValueVisitor<'_>,
    ) -> Result<(), StorageError> {
        // Start with a small batch, because many callers stop at one of the first values.
        let mut after = None::<Arc<str>>;
        let mut wanted = 4;
        loop {
            let from = after.as_deref().map_or(Bound::Included(from), Bound::Excluded);
            let some: Vec<_> = self.step(|state| {
                let values = state.series().postings().values(label, from).take(wanted);
                values.map(|(value, list)| (Arc::clone(value), list)).collect()
            })?;
            for (value, list) in &some {
                if visit(value, *list)?.is_break() {
                    return Ok(());
                }
            }
            if some.len() < wanted {
                return Ok(());
            }
            (after, wanted) = (some.last().map(|(value, _)| Arc::clone(value)), (wanted * 8).min(AT_ONCE));
        }
    }
}

/// Applies the matcher to a value in the index. If the value is a place, only the name of its node is compared.
fn matches_indexed(matcher: &Matcher, label: &str, value: &str) -> bool {
    let compared = if label == PLACE { Owner::of(value).node().unwrap_or_default() } else { value };
    matcher.matches(compared)
}
