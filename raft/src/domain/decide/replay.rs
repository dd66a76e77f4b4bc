//! Finds out when a trigger would have fired, from samples that are stored.
//!
//! Uses the same [`Watch`] as apply. It gets the samples in the order of their time, and a tick at every full second. The
//! result can differ from what really happened, because some things are not stored: maintenance windows, pauses of the
//! control plane, which samples came late, and the nodes and cooldowns of that time. The steps of the trigger are not
//! carried out.

use std::cell::RefCell;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use super::watch::{Environment, Plan, Sample, TriggerEvent, Watch};
use crate::model::{Evidence, Name, SeriesId, SeriesKey, Timestamp, Trigger, Watched};

/// How many samples of a series are kept for evidence.
const HISTORY_MAX: usize = 512;
/// The most firings in one result.
pub const FIRINGS_MAX: usize = 1000;

/// A firing that would have happened.
#[derive(Clone, PartialEq, Debug)]
pub struct WouldHaveFired {
    /// When, by the time of the samples.
    pub at: Timestamp,
    /// The node whose series fired; `None` if the cluster did.
    pub node: Option<Name>,
    /// The samples that made it fire, at most 16.
    pub evidence: Vec<Evidence>,
    /// When it would have recovered; `None` if that is not before the end.
    pub recovered_at: Option<Timestamp>,
}

/// A stored series: its key, its counter's interval, its samples in the order of their time.
pub type Stored<S> = (SeriesKey, Duration, S);

/// Evaluates `trigger` with the samples of `series`, which must be series of the cluster's nodes. Samples outside
/// `from..=to` are left out. Samples that are out of order are not evaluated, as in apply. `nodes` are the nodes of the
/// cluster, each with when it was created, because data can also be missing on a node that never had a sample. Returns the
/// first firings, at most [`FIRINGS_MAX`].
///
/// `unmeasured` has pairs of a counter and a node on which it is not measured. No data is missing there.
///
/// Memory: the next sample of each series, and its last `HISTORY_MAX` ones.
pub fn replay<S>(
    trigger: &Trigger,
    series: impl IntoIterator<Item = Stored<S>>,
    nodes: &[(Name, Timestamp)],
    unmeasured: &BTreeSet<(Name, Name)>,
    from: Timestamp,
    to: Timestamp,
) -> Vec<WouldHaveFired>
where
    S: IntoIterator<Item = Sample>,
{
    let mut sources = Vec::new();
    let mut intervals: BTreeMap<Arc<str>, Duration> = BTreeMap::new();
    let mut nodes: BTreeMap<Name, Timestamp> = nodes.iter().cloned().collect();
    for (key, interval, samples) in series {
        let Ok(node) = Name::new(&key.node) else { continue };
        nodes.entry(node).or_insert(from);
        intervals.insert(Arc::clone(&key.counter), interval);
        sources.push((Arc::new(key), samples.into_iter().filter(move |s| s.at >= from && s.at <= to)));
    }
    // Series get their ids in a fixed order.
    sources.sort_by(|(left, _), (right, _)| left.cmp(right));
    let interval =
        |counter: &Name| intervals.get(counter.as_str()).copied().unwrap_or(Duration::from_secs(10));
    let row = Watched { from, ..Watched::default() };
    let mut watch = Watch::new(Plan::new(trigger, interval), row, nodes);
    let mut past = Past { from, wall: from, history: RefCell::default(), unmeasured: unmeasured.clone() };
    let mut heap = BinaryHeap::new();
    for (position, (key, samples)) in sources.iter_mut().enumerate() {
        let id = SeriesId(u32::try_from(position).unwrap_or(u32::MAX));
        watch.add_series(id, key, None);
        if let Some(first) = samples.next() {
            heap.push(Reverse((first.at, id, Bits(first.value))));
        }
    }
    let mut verdict = Verdicts::default();
    let mut out = Vec::new();
    while let Some(Reverse((at, id, Bits(value)))) = heap.pop() {
        past.tick_until(&mut watch, at, &mut out);
        past.remember(id, Sample { at, value });
        watch.sample(id, Sample { at, value }, &past, &mut out);
        verdict.take(&mut out);
        if let Some((_, samples)) = sources.get_mut(id.0 as usize)
            && let Some(next) = samples.next()
        {
            heap.push(Reverse((next.at, id, Bits(next.value))));
        }
        // A replay stores no rows.
        watch.drain_changes();
        if verdict.firings.len() >= FIRINGS_MAX && verdict.open.is_empty() {
            break;
        }
    }
    past.tick_until(&mut watch, to, &mut out);
    verdict.take(&mut out);
    verdict.firings
}

/// A value with an order, as a heap needs it. The order has no meaning.
#[derive(Clone, Copy)]
struct Bits(f64);

impl PartialEq for Bits {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}
impl Eq for Bits {}
impl PartialOrd for Bits {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}
impl Ord for Bits {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        self.0.total_cmp(&other.0)
    }
}

/// The firings so far, and which of them have not recovered.
#[derive(Default)]
struct Verdicts {
    firings: Vec<WouldHaveFired>,
    open: BTreeMap<Option<Name>, usize>,
}

impl Verdicts {
    fn take(&mut self, out: &mut Vec<TriggerEvent>) {
        for event in out.drain(..) {
            match event {
                TriggerEvent::Fired { unit, node, at, evidence } if self.firings.len() < FIRINGS_MAX => {
                    self.open.insert(unit, self.firings.len());
                    self.firings.push(WouldHaveFired { at, node, evidence, recovered_at: None });
                }
                TriggerEvent::Recovered { unit, at } => {
                    if let Some(position) = self.open.remove(&unit) {
                        self.firings[position].recovered_at = Some(at);
                    }
                }
                TriggerEvent::Fired { .. } | TriggerEvent::Silenced { .. } => {}
            }
        }
    }
}

/// The [`Environment`] of a replay: what stored samples say about the past.
struct Past {
    from: Timestamp,
    wall: Timestamp,
    history: RefCell<BTreeMap<SeriesId, VecDeque<Sample>>>,
    unmeasured: BTreeSet<(Name, Name)>,
}

impl Past {
    fn remember(&self, id: SeriesId, sample: Sample) {
        let mut history = self.history.borrow_mut();
        let samples = history.entry(id).or_default();
        if samples.len() >= HISTORY_MAX {
            samples.pop_front();
        }
        samples.push_back(sample);
    }

    /// Ticks at the full seconds up to `until` at which something may happen.
    fn tick_until(&mut self, watch: &mut Watch, until: Timestamp, out: &mut Vec<TriggerEvent>) {
        loop {
            let due = watch.next_tick().0.max(self.wall.0.saturating_add(1));
            let Some(tick) = due.checked_add(999).map(|due| due.div_euclid(1000) * 1000) else { break };
            if tick > until.0 {
                break;
            }
            self.wall = Timestamp(tick);
            watch.tick(self, out);
        }
        self.wall = self.wall.max(until);
    }
}

impl Environment for Past {
    fn wall(&self) -> Timestamp {
        self.wall
    }
    fn resumed(&self) -> Timestamp {
        self.from
    }
    fn silenced(&self, _: Option<&Name>, _: &Name, _: Option<&Name>) -> Option<Name> {
        None
    }
    fn is_measured(&self, counter: &Name, node: &Name) -> bool {
        self.unmeasured.is_empty() || !self.unmeasured.contains(&(counter.clone(), node.clone()))
    }
    fn window(&self, series: SeriesId, from: Timestamp, to: Timestamp) -> Vec<Sample> {
        let history = self.history.borrow();
        let samples = history.get(&series).into_iter().flatten();
        samples.filter(|sample| sample.at >= from && sample.at <= to).copied().collect()
    }
}
