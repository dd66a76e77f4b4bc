//! Finds the series that match: takes candidates from the index, and looks at each.

use std::cell::OnceCell;
use std::collections::{BTreeSet, HashMap};
use std::ops::ControlFlow;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use foldhash::fast::RandomState;
use rscaler_labels::{Labels, Matcher};
use rscaler_model::{
    ClusterSelector, Counter, CounterSource, Kind, Name, Node, SeriesId, SeriesKey, trigger_of_counter,
};
use rscaler_promql::StorageError;
use rscaler_series::labelled::{PostingList, TARGET_LABELS};
use rscaler_series::{KeyRef, Owner as Stored};
use rscaler_state::State;

use crate::candidates::Candidates;
use crate::read::Part;
use crate::{AT_ONCE, LOOKBACK_MS, Owner, Querier, scope};

/// A series that matches.
pub(crate) struct Found<'a> {
    pub(crate) id: SeriesId,
    /// The time at which the series ended, if it has ended without a stale marker.
    ended_ms: Option<i64>,
    longer_ms: i64,
    key: KeyRef<'a>,
    /// The labels `node` and `cluster`, which may be empty.
    of_owner: [(&'a str, &'a str); 2],
}

impl<'a> Found<'a> {
    fn of(Candidate { id, ended_ms, key, place }: &'a Candidate) -> Found<'a> {
        let cluster = place.cluster.as_ref().map_or("", Name::as_str);
        let of_owner = [("node", place.node.as_ref().map_or("", Name::as_str)), ("cluster", cluster)];
        Found { id: *id, ended_ms: *ended_ms, longer_ms: place.longer_ms, key: key.parts(), of_owner }
    }

    pub(crate) fn part(&self) -> Part {
        Part { id: self.id, ended_ms: self.ended_ms, longer_ms: self.longer_ms }
    }

    /// Returns all labels of the series, in no particular order.
    pub(crate) fn labels(&self) -> impl Iterator<Item = (&'a str, &'a str)> + use<'a> {
        self.key.labels().chain(self.of_owner.into_iter().filter(|(_, value)| !value.is_empty()))
    }

    /// Returns an empty text if the series lacks the label.
    pub(super) fn label(&self, wanted: &str) -> &'a str {
        self.labels().find(|(name, _)| *name == wanted).map_or("", |(_, value)| value)
    }

    fn matches(&self, matchers: &[&Matcher]) -> bool {
        matchers.iter().all(|matcher| matcher.matches(self.label(matcher.name())))
    }
}

/// What the state says about a place.
struct Place {
    node: Option<Name>,
    cluster: Option<Name>,
    left_ms: Option<i64>,
    /// How long the last sample of a series stays valid, if the counter can't write a stale marker.
    last_counts_ms: Option<i64>,
    /// How much longer than the usual lookback a sample stays valid; see [`Part::longer_ms`].
    longer_ms: i64,
    /// Whether the labels of the target match, once that is known.
    is_match: OnceCell<bool>,
}

/// The last sample of a deleted counter stays valid only for this long, because another counter may continue with the same labels.
const DELETED_COUNTS_MS: i64 = 1000;

impl Place {
    fn ended_ms(&self, state: &State, id: SeriesId) -> Option<i64> {
        self.left_ms.or_else(|| Some(self.last_counts_ms? + state.series().latest(id)?.0))
    }
}

/// A series that the caller may see, and that may have samples in the time range.
struct Candidate {
    id: SeriesId,
    ended_ms: Option<i64>,
    key: Arc<SeriesKey>,
    place: Rc<Place>,
}

/// The memory addresses of the counter, the place and the target of a key. The series of a target share these strings.
type TargetAddresses = [*const u8; 3];

fn target_addresses(key: &SeriesKey) -> TargetAddresses {
    [key.counter.as_ptr(), key.node.as_ptr(), key.parts().target().map_or(std::ptr::null(), str::as_ptr)]
}

/// The clusters that a rule reads, if `counter` has the results of one.
fn clusters_of_rule<'a>(state: &'a State, counter: &str) -> Option<&'a [ClusterSelector]> {
    if let Some(trigger) = trigger_of_counter(counter) {
        return Some(&state.trigger(&trigger)?.expression()?.clusters);
    }
    let counter = state.counter(&Name::new(counter).ok()?)?;
    matches!(counter.source, CounterSource::Record(_)).then_some(&counter.clusters)
}

pub(crate) type Visitor<'v> = &'v mut dyn FnMut(Found<'_>) -> Result<ControlFlow<()>, StorageError>;

/// The search for the series of one selector. Its caches use memory addresses as keys, and keep the allocations alive so that no address
/// is reused.
pub(crate) struct Selection<'a> {
    querier: &'a Querier,
    pub(crate) matchers: &'a [Matcher],
    /// The matchers for the labels of targets, and the others.
    of_targets: Vec<&'a Matcher>,
    of_sets: Vec<&'a Matcher>,
    pub(crate) from_ms: i64,
    pub(crate) to_ms: i64,
    /// Whether the search is for the latest samples. It then looks further back for the series of counters with long intervals.
    is_of_latest: bool,
    hidden: Option<&'a BTreeSet<SeriesId>>,
    places: HashMap<TargetAddresses, (Arc<SeriesKey>, Option<Rc<Place>>), RandomState>,
    /// Caches whether each label set matches. Equal exporters share their label sets, so a pattern is tried on each only once.
    verdicts: HashMap<*const u8, (Arc<str>, bool), RandomState>,
    /// Caches the scope of each counter.
    scopes: HashMap<Arc<str>, Vec<ClusterSelector>, RandomState>,
}

impl<'a> Selection<'a> {
    pub(crate) fn new(
        querier: &'a Querier,
        matchers: &'a [Matcher],
        from_ms: i64,
        to_ms: i64,
    ) -> Selection<'a> {
        let (of_targets, of_sets) =
            matchers.iter().partition(|matcher| TARGET_LABELS.contains(&matcher.name()));
        let (places, verdicts) = Default::default();
        Selection {
            querier,
            matchers,
            of_targets,
            of_sets,
            from_ms,
            to_ms,
            is_of_latest: false,
            hidden: None,
            places,
            verdicts,
            scopes: HashMap::default(),
        }
    }

    /// Makes this a search for a selector of the latest samples.
    pub(crate) fn of_latest(self) -> Self {
        Selection { is_of_latest: true, ..self }
    }

    /// Excludes these series from the search.
    pub(crate) fn without(self, hidden: &'a BTreeSet<SeriesId>) -> Self {
        Selection { hidden: Some(hidden), ..self }
    }

    /// Visits each series that matches, and may have samples in the time range.
    pub(crate) fn visit_all(&mut self, visit: Visitor<'_>) -> Result<(), StorageError> {
        self.visit(self.querier.candidates(self.matchers)?, visit)
    }

    /// Like `visit_all`, but uses the given candidates for the matchers.
    pub(crate) fn visit(&mut self, candidates: Candidates, visit: Visitor<'_>) -> Result<(), StorageError> {
        let Candidates { any, mut all } = candidates;
        let any = match any {
            Some(any) => any,
            None if all.is_empty() => self.querier.lists_of_all_series()?,
            None => vec![all.remove(0)],
        };
        for list in any {
            if self.visit_list(list, &all, visit)?.is_break() {
                break;
            }
        }
        Ok(())
    }

    /// Visits the matching series that are in `list` and in all `others`.
    pub(crate) fn visit_list(
        &mut self,
        list: PostingList,
        others: &[PostingList],
        visit: Visitor<'_>,
    ) -> Result<ControlFlow<()>, StorageError> {
        // Start with a small batch, because many callers stop at the first series.
        let mut next = Some(SeriesId(0));
        let mut steps = 1;
        let querier = self.querier;
        let mut ids = Vec::new();
        while let Some(from) = next {
            let candidates: Vec<_> = querier.step(|state| {
                next = state.series().postings().intersect(list, others, from, steps, &mut ids);
                ids.drain(..).filter_map(|id| self.candidate(state, id)).collect()
            })?;
            for candidate in &candidates {
                let found = Found::of(candidate);
                if self.is_match(candidate, &found) && visit(found)?.is_break() {
                    return Ok(ControlFlow::Break(()));
                }
            }
            steps = (steps * 16).min(AT_ONCE);
        }
        Ok(ControlFlow::Continue(()))
    }

    fn candidate(&mut self, state: &State, id: SeriesId) -> Option<Candidate> {
        let store = state.series();
        let key = store.key(id)?;
        let place = match self.places.get(&target_addresses(key)) {
            Some((_, place)) => place.clone()?,
            None => {
                let place =
                    if self.is_out_of_scope(state, key) { None } else { self.place(state, key).map(Rc::new) };
                self.places.insert(target_addresses(key), (Arc::clone(key), place.clone()));
                place?
            }
        };
        // Skip the series of a node that has just left. For a moment they are still found under its name, which may now belong to another
        // node.
        let is_leaving = || place.left_ms.is_none() && store.has_leaving() && store.is_former(id);
        let is_wanted = store.may_have_samples(id, self.from_ms.saturating_sub(place.longer_ms), self.to_ms)
            && !is_leaving()
            && self.hidden.is_none_or(|hidden| !hidden.contains(&id));
        is_wanted.then(|| Candidate { id, ended_ms: place.ended_ms(state, id), key: Arc::clone(key), place })
    }

    /// Whether the stored label `node` or `cluster` of a series names something outside its scope. Only a series without an owner has
    /// these labels. The check is made at query time, because the host or cluster may have been created or moved since.
    fn is_out_of_scope(&mut self, state: &State, key: &SeriesKey) -> bool {
        if !self.querier.checks_scopes || key.parts().owner() != Stored::None {
            return false;
        }
        let known = self.scopes.entry(Arc::clone(&key.counter));
        let clusters = known.or_insert_with(|| scope::of_counter(state, &key.counter));
        !clusters.contains(&ClusterSelector::All)
            && scope::names_foreign(state, clusters, &Labels::new(key.parts().labels()))
    }

    fn is_match(&mut self, Candidate { key, place, .. }: &Candidate, found: &Found<'_>) -> bool {
        let set = match &key.own_labels {
            Some(set) if key.is_labelled() => set,
            _ => return found.matches(&self.of_targets) && found.matches(&self.of_sets),
        };
        if !*place.is_match.get_or_init(|| found.matches(&self.of_targets)) {
            return false;
        }
        if self.of_sets.iter().all(|matcher| matcher.exact().is_some()) {
            return found.matches(&self.of_sets);
        }
        self.verdicts.entry(set.as_ptr()).or_insert_with(|| (Arc::clone(set), found.matches(&self.of_sets))).1
    }

    fn exact(&self, label: &str) -> Option<&str> {
        self.matchers.iter().filter(|matcher| matcher.name() == label).find_map(Matcher::exact)
    }

    /// Returns whether this counter's series without labels are hidden. They are if the querier hides the counter, or if the counter now
    /// writes labelled series.
    fn hides_plain(&self, state: &State, counter: &str) -> bool {
        let Ok(counter) = Name::new(counter) else { return true };
        self.querier.hidden.as_ref() == Some(&counter)
            || state.counter(&counter).is_some_and(|counter| counter.is_labelled())
    }

    /// Looks up the place of a series. Returns `None` if the place is hidden, belongs to another cluster, or no longer has an owner.
    fn place(&self, state: &State, key: &SeriesKey) -> Option<Place> {
        let counter = &*key.counter;
        let stored = key.parts().owner();
        if !key.is_labelled() && (stored == Stored::None || self.hides_plain(state, counter)) {
            return None;
        }
        let node = stored.node().and_then(|node| Name::new(node).ok());
        let host = node.as_ref().and_then(|node| state.node(node));
        let cluster = OnceCell::new();
        let owner = match stored {
            Stored::Node(_) => Owner::Node(node.as_ref()?, &host?.cluster),
            Stored::FormerNode(..) => Owner::Former(state.former_node(&key.node)?),
            Stored::Cluster(name) => {
                let name = cluster.get_or_init(|| Name::new(name).ok()).as_ref()?;
                state.object(Kind::Cluster, name).map(|_| Owner::Cluster(name))?
            }
            Stored::None => clusters_of_rule(state, counter).map_or(Owner::Nobody, Owner::Rule),
        };
        let is_other =
            owner.cluster().zip(self.exact("cluster")).is_some_and(|(its, asked)| its.as_str() != asked);
        if is_other || !(self.querier.sees)(state, owner) {
            return None;
        }
        let name = Name::new(counter).ok();
        let definition = name.as_ref().and_then(|name| state.counter(name));
        let last_counts_ms = if let Some(trigger) = trigger_of_counter(counter) {
            let is_evaluated = state
                .trigger(&trigger)
                .is_some_and(|trigger| trigger.enabled && trigger.expression().is_some());
            (!is_evaluated).then_some(DELETED_COUNTS_MS)
        } else if let Some(definition) = definition {
            // The next result is due after one interval, and may then take until the timeout to arrive.
            may_lack_stale_marker(state, definition, owner, host)
                .then(|| (definition.interval + definition.timeout).as_millis() as i64)
        } else {
            name.is_some().then_some(DELETED_COUNTS_MS)
        };
        let store = state.series();
        if self.from_ms < store.raw_since() && !store.rolls_up_counter(counter, key.is_labelled()) {
            self.querier.lacks_rollups.store(true, Ordering::Relaxed);
        }
        let longer_ms = match definition {
            Some(counter) if self.is_of_latest => {
                (2 * counter.interval.as_millis() as i64 - LOOKBACK_MS).max(0)
            }
            _ => 0,
        };
        Some(Place {
            longer_ms,
            node: node.clone(),
            is_match: OnceCell::new(),
            last_counts_ms,
            cluster: owner.cluster().cloned(),
            left_ms: if let Owner::Former(former) = owner { Some(former.left.0) } else { None },
        })
    }
}

/// Whether a series of this counter may end without a stale marker. Query counters of earlier releases wrote no marker, and a
/// counter that is no longer read for this owner writes none.
fn may_lack_stale_marker(state: &State, counter: &Counter, owner: Owner<'_>, host: Option<&Node>) -> bool {
    matches!(counter.source, CounterSource::Query(_))
        || match owner {
            Owner::Node(..) => host.is_none_or(|host| !state.measures(counter, host)),
            Owner::Cluster(_) => !rscaler_state::may_have_cluster_series(state, counter),
            Owner::Former(_) | Owner::Rule(_) | Owner::Nobody => false,
        }
        || owner.cluster().is_some_and(|cluster| !counter.covers(cluster))
}
