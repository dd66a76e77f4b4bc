//! Finds the series that match.

use std::collections::HashMap;
use std::sync::Arc;

use foldhash::fast::RandomState;
use rscaler_labels::{LabelsRef, Matcher, NAME};
use rscaler_model::{Counter, CounterSource, Kind, Name, SeriesId, cluster_of_place};
use rscaler_promql::StorageError;
use rscaler_series::labelled::{TARGET_LABELS, Target, read_set, read_target};
use rscaler_series::split_former;
use rscaler_state::State;

use crate::{Owner, Querier};

/// How many targets or series are looked at while the state is locked. Takes less than a millisecond.
const AT_ONCE: usize = 2048;

/// A series that matches.
pub(crate) struct Found<'a> {
    pub(crate) id: SeriesId,
    /// When it has ended, if no stale marker says so.
    pub(crate) ended_ms: Option<i64>,
    metric: &'a str,
    /// Labels that may be empty.
    fixed: [(&'a str, &'a str); 4],
    packed: [LabelsRef<'a>; 2],
}

impl<'a> Found<'a> {
    /// In no order.
    pub(crate) fn labels(&self) -> impl Iterator<Item = (&'a str, &'a str)> + use<'a> {
        let fixed =
            [(NAME, self.metric)].into_iter().chain(self.fixed).filter(|(_, value)| !value.is_empty());
        fixed.chain(self.packed.into_iter().flat_map(LabelsRef::iter))
    }

    fn get(&self, label: &str) -> &'a str {
        self.labels().find(|(name, _)| *name == label).map_or("", |(_, value)| value)
    }
}

/// What the state says about a place.
#[derive(Clone)]
struct Place {
    cluster: Option<Name>,
    left_ms: Option<i64>,
    /// How long the last sample of a series counts, if the counter can't mark its end.
    last_counts_ms: Option<i64>,
}

/// How long the last sample of a deleted counter counts. Another counter may go on with the same labels.
const DELETED_COUNTS_MS: i64 = 1000;

impl Place {
    fn ended_ms(&self, state: &State, id: SeriesId) -> Option<i64> {
        self.left_ms.or_else(|| Some(self.last_counts_ms? + state.series().latest(id)?.0))
    }
}

/// The series of one target or, for series without labels, of one counter at one place.
struct Listed<T> {
    /// The position of the target or place.
    of: usize,
    place: Place,
    /// Each with when it has ended.
    series: Vec<(T, SeriesId, Option<i64>)>,
}

type Visitor<'v> = &'v mut dyn FnMut(Found<'_>) -> Result<(), StorageError>;

struct Selection<'a> {
    querier: &'a Querier,
    matchers: &'a [Matcher],
    from_ms: i64,
    to_ms: i64,
}

impl Querier {
    /// Calls `visit` for each series that matches, and may have samples in the time range.
    pub(crate) fn visit(
        &self,
        matchers: &[Matcher],
        from_ms: i64,
        to_ms: i64,
        mut visit: impl FnMut(Found<'_>) -> Result<(), StorageError>,
    ) -> Result<(), StorageError> {
        let selection = Selection { querier: self, matchers, from_ms, to_ms };
        selection.labelled(&mut visit)?;
        selection.plain(&mut visit)
    }
}

impl Selection<'_> {
    fn exact(&self, label: &str) -> Option<&str> {
        self.matchers.iter().filter(|matcher| matcher.name() == label).find_map(Matcher::exact)
    }

    fn accepts(&self, label: &str, value: &str) -> bool {
        self.matchers.iter().all(|matcher| matcher.name() != label || matcher.matches(value))
    }

    /// Locks the state for one step.
    fn step<T>(&self, look: impl FnOnce(&State) -> T) -> Result<T, StorageError> {
        self.querier.check_time()?;
        Ok(self.querier.handle.read(look))
    }

    /// `None` if the place is hidden, is of another cluster, or has no owner any more.
    fn place(&self, state: &State, counter: &str, place: &str) -> Option<Place> {
        let name = Name::new(cluster_of_place(place).unwrap_or(place));
        let owner = match &name {
            Ok(cluster) if cluster_of_place(place).is_some() => {
                state.object(Kind::Cluster, cluster).map(|_| Owner::Cluster(cluster))?
            }
            Ok(node) => Owner::Node(node, &state.node(node)?.cluster),
            Err(_) if place.is_empty() => Owner::Nobody,
            Err(_) => Owner::Former(state.former_node(place)?),
        };
        let is_other =
            owner.cluster().zip(self.exact("cluster")).is_some_and(|(its, asked)| its.as_str() != asked);
        // The series of a query can't store a marker, and a counter that is no longer read here writes none.
        let is_unmarked = |counter: &&Counter| {
            matches!(counter.source, CounterSource::Query(_))
                || counter.is_labelled() && owner.cluster().is_some_and(|cluster| !counter.covers(cluster))
        };
        let last_counts_ms = || match state.counter(&Name::new(counter).ok()?) {
            // The next result may take an interval to be due, and its timeout to come.
            Some(it) => Some(it).filter(is_unmarked).map(|it| (it.interval + it.timeout).as_millis() as i64),
            None => Some(DELETED_COUNTS_MS),
        };
        (!is_other && (self.querier.sees)(state, owner)).then(|| Place {
            last_counts_ms: last_counts_ms(),
            cluster: owner.cluster().cloned(),
            left_ms: if let Owner::Former(former) = owner { Some(former.left.0) } else { None },
        })
    }

    fn is_wanted(&self, state: &State, place: &Place, id: SeriesId) -> bool {
        // For a moment, the series of a node that has left are still found under its name, which may be somebody else's by now.
        let is_leaving =
            || place.left_ms.is_none() && state.series().has_leaving() && state.series().is_former(id);
        state.series().may_have_raw(id, self.from_ms, self.to_ms) && !is_leaving()
    }

    /// The targets whose own labels match.
    fn targets(&self) -> Result<Vec<Target>, StorageError> {
        let exact = ["instance", "job"].map(|label| (label, self.exact(label)));
        let node = self.exact("node");
        let (mut found, mut next) = (Vec::new(), Some(Target::default()));
        while let Some(from) = next {
            next = self.step(|state| {
                let mut targets = state.series().targets_from(&from);
                let may_match = |target: &&Target| {
                    let labels = read_target(&target.text);
                    node.is_none_or(|node| node == node_label(target))
                        && exact.iter().all(|(label, value)| value.is_none_or(|it| it == labels.get(label)))
                };
                found.extend(targets.by_ref().take(AT_ONCE).filter(may_match).cloned());
                targets.next().cloned()
            })?;
        }
        found.retain(|target| {
            self.accepts("node", node_label(target))
                && exact.iter().all(|(label, _)| self.accepts(label, read_target(&target.text).get(label)))
        });
        Ok(found)
    }

    fn labelled(&self, visit: Visitor<'_>) -> Result<(), StorageError> {
        let (targets, metric) = (self.targets()?, self.exact(NAME));
        let of_sets: Vec<&Matcher> =
            self.matchers.iter().filter(|it| !TARGET_LABELS.contains(&it.name())).collect();
        // Equal exporters share their label sets, so each is matched once. The entry keeps its address from being used again.
        let mut verdicts: HashMap<*const u8, (Arc<str>, bool), RandomState> = HashMap::default();
        let (mut at, mut after) = (0, None::<Arc<str>>);
        while at < targets.len() {
            let lists = self.step(|state| {
                let (mut lists, mut left) = (Vec::new(), AT_ONCE);
                while let Some(target) = targets.get(at).filter(|_| left > 0) {
                    left -= 1;
                    let mut all =
                        state.series().of_target(target, metric, after.take().as_deref()).peekable();
                    if let Some(place) =
                        all.peek().and_then(|_| self.place(state, &target.counter, &target.place))
                    {
                        let some: Vec<_> = all.by_ref().take(AT_ONCE).collect();
                        left = left.saturating_sub(some.len());
                        after = all.peek().and(some.last()).map(|(set, _)| Arc::clone(set));
                        let wanted = some.into_iter().filter(|(_, id)| self.is_wanted(state, &place, *id));
                        let series = wanted
                            .map(|(set, id)| (Arc::clone(set), id, place.ended_ms(state, id)))
                            .collect();
                        lists.push(Listed { of: at, place, series });
                    }
                    at += usize::from(after.is_none());
                }
                lists
            })?;
            for Listed { of, place, series } in lists {
                let (target, own) = (&targets[of], read_target(&targets[of].text));
                let cluster = place.cluster.as_ref().map_or("", Name::as_str);
                if !self
                    .accepts("cluster", if target.place.is_empty() { own.get("cluster") } else { cluster })
                {
                    continue;
                }
                let fixed = [("node", node_of(&target.place)), ("cluster", cluster), ("", ""), ("", "")];
                for (set, id, ended_ms) in series {
                    let (metric, others) = read_set(&set);
                    let matches = || {
                        let value = |label: &str| if label == NAME { metric } else { others.get(label) };
                        of_sets.iter().all(|matcher| matcher.matches(value(matcher.name())))
                    };
                    if verdicts.entry(set.as_ptr()).or_insert_with(|| (Arc::clone(&set), matches())).1 {
                        visit(Found { id, ended_ms, metric, fixed, packed: [own, others] })?;
                    }
                }
            }
        }
        Ok(())
    }

    fn plain(&self, visit: Visitor<'_>) -> Result<(), StorageError> {
        let may_be_absent = |matcher: &Matcher| {
            [NAME, "node", "cluster", "jvm", "instance"].contains(&matcher.name()) || matcher.matches("")
        };
        if !self.matchers.iter().all(may_be_absent) {
            return Ok(());
        }
        let counters: Vec<Name> = match self.exact(NAME) {
            Some(metric) => Name::new(metric).into_iter().collect(),
            None => {
                self.step(|state| state.series().counters().filter_map(|it| Name::new(it).ok()).collect())?
            }
        };
        let mut matching = counters
            .iter()
            .filter(|it| self.accepts(NAME, it.as_str()) && Some(*it) != self.querier.hidden.as_ref());
        matching.try_for_each(|counter| self.of_counter(counter, visit))
    }

    fn of_counter(&self, counter: &Name, visit: Visitor<'_>) -> Result<(), StorageError> {
        let mut places: Vec<Arc<str>> = self.step(|state| match state.counter(counter) {
            Some(it) if it.is_labelled() => Vec::new(),
            // A deleted counter keeps its samples.
            _ => state.series().places_of(counter.as_str()).cloned().collect(),
        })?;
        places.retain(|place| self.accepts("node", node_of(place)));
        let mut at = 0;
        while at < places.len() {
            let lists = self.step(|state| {
                let (mut lists, mut left) = (Vec::new(), AT_ONCE);
                while let Some(name) = places.get(at).filter(|_| left > 0) {
                    left -= 1;
                    // The counter may have had labels before.
                    if let Some(place) =
                        self.place(state, counter.as_str(), name).filter(|_| !name.is_empty())
                    {
                        let ids = state.series().of_counter_on(counter.as_str(), name);
                        left = left.saturating_sub(ids.len());
                        let wanted = ids.into_iter().filter(|id| self.is_wanted(state, &place, *id));
                        let series = wanted
                            .filter_map(|id| {
                                Some((Arc::clone(state.series().key(id)?), id, place.ended_ms(state, id)))
                            })
                            .collect();
                        lists.push(Listed { of: at, place, series });
                    }
                    at += 1;
                }
                lists
            })?;
            for Listed { of, place, series } in lists {
                for (key, id, ended_ms) in
                    series.into_iter().filter(|(key, ..)| !key.is_labelled() && !key.is_set_aside())
                {
                    let fixed = [
                        ("node", node_of(&places[of])),
                        ("cluster", place.cluster.as_ref().map_or("", Name::as_str)),
                        ("jvm", key.jvm.as_deref().unwrap_or_default()),
                        ("instance", key.instance.as_deref().unwrap_or_default()),
                    ];
                    let packed = [LabelsRef::of_packed(""); 2];
                    let found = Found { id, ended_ms, metric: counter.as_str(), fixed, packed };
                    if self.matchers.iter().all(|matcher| matcher.matches(found.get(matcher.name()))) {
                        visit(found)?;
                    }
                }
            }
        }
        Ok(())
    }
}

/// The name of the node at a place. It is empty if the place is no node.
fn node_of(place: &str) -> &str {
    match cluster_of_place(place) {
        Some(_) => "",
        None => split_former(place).map_or(place, |(node, _)| node),
    }
}

fn node_label(target: &Target) -> &str {
    if target.place.is_empty() { read_target(&target.text).get("node") } else { node_of(&target.place) }
}
