//! Finds out when a trigger would have fired, from samples that are stored.
//!
//! Uses the same [`Watch`] as apply. It gets the samples in the order of their time, and a tick at every full second. The
//! result can differ from what really happened, because some things are not stored: maintenance windows, pauses of the
//! control plane, which samples came late, and the cooldowns of that time. The steps of the trigger are not
//! carried out.

use std::cell::RefCell;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use super::watch::{Environment, Plan, Sample, TriggerEvent, Watch};
use rscaler_model::{Evidence, Name, SeriesId, SeriesKey, Timestamp, Trigger, Watched};

/// How many samples of a series are kept for evidence.
const HISTORY_MAX: usize = 512;
/// One result lists at most this many firings.
pub const FIRINGS_MAX: usize = 1000;

/// A firing that would have happened.
#[derive(Clone, PartialEq, Debug)]
pub struct WouldHaveFired {
    /// When the trigger would have fired, by the time of the samples.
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

/// A period during which a host was in the cluster.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Stay {
    /// The name of the host. If several hosts have had this name, each has its own `Stay`.
    pub node: Name,
    /// The node in the keys of its series: its name, or its [`rscaler_model::FormerNode::place`].
    pub place: String,
    /// When the host joined the cluster.
    pub joined: Timestamp,
    /// When the host left the cluster. It is `None` if the host is still there.
    pub left: Option<Timestamp>,
    /// The counters that were not measured on the host. Their lack of samples does not count as missing data.
    pub unmeasured: BTreeSet<Name>,
}

impl Stay {
    /// The stay of a host that is still in the cluster, and on which all counters are measured.
    pub fn since(node: Name, joined: Timestamp) -> Stay {
        Stay { place: node.to_string(), joined, left: None, unmeasured: BTreeSet::new(), node }
    }
}

/// Evaluates `trigger` with the samples of `series`, which must be series of the cluster's hosts. Returns the first firings, at most
/// [`FIRINGS_MAX`]. Samples outside `from..=to` are left out. Samples that are out of order are not evaluated, as in `apply`.
///
/// `stays` lists the hosts, because data can also be missing on a host that never had a sample. The stays of one name must be in
/// chronological order.
///
/// Memory: the next sample of each series, and its last `HISTORY_MAX` ones.
pub fn replay<S>(
    trigger: &Trigger,
    series: impl IntoIterator<Item = Stored<S>>,
    stays: &[Stay],
    from: Timestamp,
    to: Timestamp,
) -> Vec<WouldHaveFired>
where
    S: IntoIterator<Item = Sample>,
{
    let mut sources = Vec::new();
    let mut intervals: BTreeMap<Arc<str>, Duration> = BTreeMap::new();
    for (key, interval, samples) in series {
        intervals.insert(Arc::clone(&key.counter), interval);
        sources.push((key, samples.into_iter().filter(move |s| s.at >= from && s.at <= to)));
    }
    // Sort the series, so that they always get their ids in the same order.
    sources.sort_by(|(left, _), (right, _)| left.cmp(right));
    let interval =
        |counter: &Name| intervals.get(counter.as_str()).copied().unwrap_or(Duration::from_secs(10));
    let row = Watched { from, ..Watched::default() };
    let mut watch = Watch::new(Plan::new(trigger, interval).reading_cluster(true), row, []);
    let mut past = Past { from, wall: from, history: RefCell::default(), unmeasured: BTreeMap::new() };
    let mut heap = BinaryHeap::new();
    let mut fleet = Fleet::new(stays);
    for (position, (key, samples)) in sources.iter_mut().enumerate() {
        let id = SeriesId(u32::try_from(position).unwrap_or(u32::MAX));
        if let Some(first) = samples.next() {
            // A series of the whole cluster is watched from the start. The series of a host are added when the host joins.
            if !watch.add_series(id, &Arc::new(key.clone()), None) {
                fleet.add_series(id, key, first.at);
            }
            heap.push(Reverse((first.at, id, Bits(first.value))));
        }
    }
    let mut verdict = Verdicts::default();
    let mut out = Vec::new();
    for node in fleet.coming.keys().copied().collect::<Vec<_>>() {
        fleet.expect(node);
    }
    while let Some(Reverse((at, id, Bits(value)))) = heap.pop() {
        fleet.change_until(at, &mut watch, &mut past, &mut verdict);
        past.tick_until(&mut watch, at, &mut out);
        past.remember(id, Sample { at, value });
        watch.sample(id, Sample { at, value }, &past, &mut out);
        verdict.take(&mut out);
        if let Some((_, samples)) = sources.get_mut(id.0 as usize)
            && let Some(next) = samples.next()
        {
            heap.push(Reverse((next.at, id, Bits(next.value))));
        }
        // Discard the changed rows, because a replay stores nothing.
        watch.drain_changes();
        if verdict.firings.len() >= FIRINGS_MAX && verdict.open.is_empty() {
            break;
        }
    }
    fleet.change_until(to, &mut watch, &mut past, &mut verdict);
    past.tick_until(&mut watch, to, &mut out);
    verdict.take(&mut out);
    verdict.firings
}

/// A node stays in the replay this long after it left. Its last samples can be this much later than that time, because the clock that
/// records when nodes join and leave advances only with ticks.
const LAST_SAMPLES: Duration = Duration::from_secs(1);

/// Adds nodes to the watch and removes them, at the times when they joined and left the cluster.
struct Fleet<'a> {
    /// For each host name, the stays that have not begun yet in the replay.
    coming: BTreeMap<&'a Name, VecDeque<&'a Stay>>,
    /// When the next change of each name is due, and the stay that begins then; `None` if the node leaves.
    due: BTreeMap<(Timestamp, &'a Name), Option<&'a Stay>>,
    /// The series by [`Stay::place`].
    series: BTreeMap<Arc<str>, Vec<(SeriesId, SeriesKey)>>,
    /// The time of the first sample of each place.
    first: BTreeMap<Arc<str>, Timestamp>,
}

impl<'a> Fleet<'a> {
    fn new(stays: &'a [Stay]) -> Fleet<'a> {
        let mut coming: BTreeMap<_, VecDeque<_>> = BTreeMap::new();
        stays.iter().for_each(|stay| coming.entry(&stay.node).or_default().push_back(stay));
        Fleet { coming, due: BTreeMap::new(), series: BTreeMap::new(), first: BTreeMap::new() }
    }

    fn add_series(&mut self, id: SeriesId, key: &SeriesKey, first: Timestamp) {
        self.series.entry(Arc::clone(&key.node)).or_default().push((id, key.clone()));
        let earliest = self.first.entry(Arc::clone(&key.node)).or_insert(first);
        *earliest = first.min(*earliest);
    }

    /// Schedules the next host of this name to be added at the time when it joined. Pushed samples may be older than their host;
    /// it is then added at the time of its first sample.
    fn expect(&mut self, node: &'a Name) {
        let Some(stay) = self.coming.get_mut(node).and_then(VecDeque::pop_front) else { return };
        let first = self.first.get(stay.place.as_str());
        self.due.insert((first.map_or(stay.joined, |first| stay.joined.min(*first)), node), Some(stay));
    }

    fn change_until(&mut self, until: Timestamp, watch: &mut Watch, past: &mut Past, verdict: &mut Verdicts) {
        while let Some(next) = self.due.first_entry().filter(|next| next.key().0 <= until) {
            let ((at, node), stay) = next.remove_entry();
            let mut out = Vec::new();
            past.tick_until(watch, at, &mut out);
            if let Some(stay) = stay {
                watch.put_node(node, stay.joined);
                past.unmeasured.insert(node.clone(), stay.unmeasured.clone());
                for (id, key) in self.series.remove(stay.place.as_str()).unwrap_or_default() {
                    watch.add_series(
                        id,
                        &Arc::new(SeriesKey { node: Arc::clone(node.as_arc()), ..key }),
                        None,
                    );
                }
                self.due.extend(stay.left.map(|left| ((left + LAST_SAMPLES, node), None)));
            } else {
                watch.remove_node(node, past.wall, &mut out);
                // Record the recovery here, because the watch drops the alarm of a removed node without reporting one.
                out.push(TriggerEvent::Recovered { unit: Some(node.clone()), at: past.wall });
                self.expect(node);
            }
            verdict.take(&mut out);
        }
    }
}

/// Wraps a float so that it implements `Ord`, which the heap requires. The order has no meaning.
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
                TriggerEvent::Fired { .. }
                | TriggerEvent::Silenced { .. }
                | TriggerEvent::StepsDue { .. } => {}
            }
        }
    }
}

/// The [`Environment`] of a replay: what stored samples say about the past.
struct Past {
    from: Timestamp,
    wall: Timestamp,
    history: RefCell<BTreeMap<SeriesId, VecDeque<Sample>>>,
    /// The counters that are not measured on each node in the watch.
    unmeasured: BTreeMap<Name, BTreeSet<Name>>,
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
        self.unmeasured.get(node).is_none_or(|counters| !counters.contains(counter))
    }
    fn window(&self, series: SeriesId, from: Timestamp, to: Timestamp) -> Vec<Sample> {
        let history = self.history.borrow();
        let samples = history.get(&series).into_iter().flatten();
        samples.filter(|sample| sample.at >= from && sample.at <= to).copied().collect()
    }
}
