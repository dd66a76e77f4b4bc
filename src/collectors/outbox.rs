//! Sends samples and reports to the log. The data of all nodes is batched, and written together with the ticks of the clock.
//!
//! A node is in at most one of the entries in flight, so that its samples arrive in order. While the log is slow, entries get larger, and
//! nodes take turns. If too many samples of a node wait, the oldest are dropped and counted. Before that happens, [`Backlog::is_high`]
//! makes the collectors skip readings.

use std::collections::{BTreeMap, HashMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use futures::future::join_all;
use rscaler_command::{
    CheckBatch, CheckReport, Collected, Command, Reply, RowSeries, SampleBatch, SampleRow, SampleSource,
    UNMEASURED,
};
use rscaler_handle::{EngineError, Handle, SubmitError};
use rscaler_labels::is_stale;
use rscaler_model::{Actor, Name, SeriesId, SeriesKey, Timestamp};
use rscaler_series::KeyRef;
use rscaler_state::State;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep, sleep_until, timeout};
use tokio_util::sync::CancellationToken;
use tracing::{debug, warn};

use super::read_result::Measured;
use super::status::join;
use rscaler_metrics::Metrics;
use rscaler_scheduler::tick;

/// At most this many entries can wait for the same tick, and share its write to the log.
const IN_FLIGHT_MAX: usize = 6;
/// How many samples of one node can wait.
const ROWS_PER_NODE_MAX: usize = 16 * 1024;
/// If more samples than this wait in total, readings are skipped.
const HIGH_ROWS: u64 = 300_000;
/// An entry gets no further reports once they have this many bytes of output.
const REPORT_BYTES_MAX: usize = 128 << 10;
/// How long one attempt to send can take, and the pause after a failed attempt.
const TIMEOUT: Duration = Duration::from_secs(5);
const RETRY_PAUSE: Duration = Duration::from_millis(250);
/// How long the outbox tries to send the rest when the peer stops.
const END_TIMEOUT: Duration = Duration::from_secs(2);

/// A message to the outbox.
pub(super) enum OutboxItem {
    /// The samples of some readings.
    Samples {
        node: Name,
        epoch: u64,
        rows: Vec<Sample>,
    },
    Checks {
        node: Name,
        epoch: u64,
        reports: Vec<CheckReport>,
    },
    /// This peer no longer reads the node.
    Forget(Name),
}

/// A sample, with the names that identify its series.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Sample {
    counter: Arc<str>,
    target_labels: Option<Arc<str>>,
    own_labels: Option<Arc<str>>,
    /// The id of the series, if it is known. It avoids a lookup by name.
    id: Option<SeriesId>,
    at: i64,
    value: f64,
}

impl Sample {
    pub(super) fn new(counter: &Name, tick: Timestamp, measured: Measured) -> Sample {
        Sample::of_counter(counter.as_arc(), tick, measured)
    }

    /// Creates a sample from a counter's name, which need not be the name of an object.
    pub(super) fn of_counter(
        counter: &Arc<str>,
        tick: Timestamp,
        Measured { target_labels, own_labels, value, at, id }: Measured,
    ) -> Sample {
        Sample {
            counter: Arc::clone(counter),
            target_labels,
            own_labels,
            id,
            at: at.unwrap_or(tick.0),
            value,
        }
    }

    /// Returns how many bytes the sample's names may take in a command.
    fn key_bytes(&self) -> usize {
        if self.id.is_some() {
            return 0;
        }
        [&self.target_labels, &self.own_labels].into_iter().flatten().map(|labels| labels.len()).sum()
    }
}

/// How many of the first rows fit into a command that has room for `rows_left` rows. Subtracts their names from `bytes_left`.
pub(super) fn fitting<'a>(
    rows: impl IntoIterator<Item = &'a Sample>,
    rows_left: usize,
    bytes_left: &mut usize,
) -> usize {
    let mut count = 0;
    for row in rows.into_iter().take(rows_left) {
        if *bytes_left == 0 {
            break;
        }
        *bytes_left = bytes_left.saturating_sub(row.key_bytes());
        count += 1;
    }
    count
}

/// How many samples wait to be sent.
#[derive(Clone, Default)]
pub(super) struct Backlog(Arc<AtomicU64>);

impl Backlog {
    /// Whether readings should be skipped until fewer samples wait.
    pub(super) fn is_high(&self) -> bool {
        self.0.load(Ordering::Relaxed) > HIGH_ROWS
    }
}

/// What waits to be sent for one node, or is on its way.
#[derive(Default)]
struct Pending {
    epoch: u64,
    rows: VecDeque<Sample>,
    /// The number of rows in the node's largest reading. The queue always has room for two such readings, however large they are.
    largest_reading: usize,
    reports: BTreeMap<Name, CheckReport>,
}

/// The data of all nodes that waits to be sent. This type does no I/O.
#[derive(Default)]
struct Queue {
    nodes: HashMap<Name, Pending>,
    /// Each key of `nodes` appears here once, in the order in which the nodes are served.
    round_robin: VecDeque<Name>,
    rows: u64,
    /// How many samples were dropped since this count was last read.
    dropped: u64,
}

/// The content of one entry.
type Batch = Vec<(Name, Pending)>;

impl Queue {
    fn add(&mut self, item: OutboxItem) {
        match item {
            OutboxItem::Samples { node, epoch, rows } => {
                self.change(node, epoch, |pending| {
                    pending.largest_reading = pending.largest_reading.max(rows.len());
                    if pending.rows.is_empty() {
                        pending.rows = rows.into();
                    } else {
                        pending.rows.extend(rows);
                    }
                });
            }
            OutboxItem::Checks { node, epoch, reports } => {
                self.change(node, epoch, |pending| {
                    reports.into_iter().for_each(|report| pending.add_report(report))
                });
            }
            OutboxItem::Forget(node) => {
                if let Some(pending) = self.nodes.get_mut(&node) {
                    self.rows -= std::mem::take(pending).rows.len() as u64;
                }
            }
        }
    }

    fn change(&mut self, node: Name, epoch: u64, change: impl FnOnce(&mut Pending)) {
        let pending = self.nodes.entry(node).or_insert_with_key(|node| {
            self.round_robin.push_back(node.clone());
            Pending::default()
        });
        self.rows -= pending.rows.len() as u64;
        if pending.epoch != epoch {
            // Drop the data from an earlier assignment, because the control plane would refuse it.
            *pending = Pending { epoch, ..Pending::default() };
        }
        change(pending);
        let over = pending.rows.len().saturating_sub(ROWS_PER_NODE_MAX.max(2 * pending.largest_reading));
        pending.rows.drain(..over);
        self.dropped += over as u64;
        self.rows += pending.rows.len() as u64;
    }

    /// Takes the entries that are sent together. Each node is served at most once.
    fn take(&mut self) -> Vec<Batch> {
        let mut batches = Vec::new();
        let mut nodes_left = self.round_robin.len();
        // New series are slow to apply, so all entries share this limit.
        let mut key_bytes_left = SampleBatch::KEY_BYTES_MAX;
        while nodes_left > 0 && key_bytes_left > 0 && batches.len() < IN_FLIGHT_MAX {
            batches.push(self.take_entry(&mut nodes_left, &mut key_bytes_left));
        }
        batches.retain(|batch| !batch.is_empty());
        batches
    }

    /// Takes the data for one entry. If a node has more data than fits into an empty entry, the rest goes to the end of the queue.
    fn take_entry(&mut self, nodes_left: &mut usize, key_bytes_left: &mut usize) -> Batch {
        let mut batch = Batch::new();
        let mut rows = 0;
        let mut reports = 0;
        let mut bytes = 0;
        while *nodes_left > 0 {
            let next_rows = self
                .round_robin
                .front()
                .and_then(|node| self.nodes.get(node))
                .map_or(0, |waiting| waiting.rows.len());
            let has_room = rows == 0 || rows + next_rows <= SampleBatch::ROWS_MAX;
            if !has_room || *key_bytes_left == 0 || reaches_report_limit(reports, bytes) {
                break;
            }
            *nodes_left -= 1;
            let Some((node, mut rest)) =
                self.round_robin.pop_front().and_then(|node| self.nodes.remove_entry(&node))
            else {
                break;
            };
            let mut taken =
                Pending { epoch: rest.epoch, rows: std::mem::take(&mut rest.rows), ..Pending::default() };
            rest.rows =
                taken.rows.split_off(fitting(&taken.rows, SampleBatch::ROWS_MAX - rows, key_bytes_left));
            rows += taken.rows.len();
            while !reaches_report_limit(reports, bytes)
                && let Some((counter, report)) = rest.reports.pop_first()
            {
                reports += 1;
                bytes += report.output.as_ref().map_or(0, |output| output.stdout.len() + output.stderr.len());
                taken.reports.insert(counter, report);
            }
            if !rest.is_empty() {
                self.round_robin.push_back(node.clone());
                self.nodes.insert(node.clone(), rest);
            }
            batch.extend((!taken.is_empty()).then_some((node, taken)));
        }
        self.rows -= rows as u64;
        batch
    }

    /// Requeues a batch that could not be sent, ahead of the data that has arrived since.
    fn put_back(&mut self, batch: Batch) {
        for (node, earlier) in batch {
            if self.nodes.get(&node).is_none_or(|later| later.epoch == earlier.epoch) {
                self.change(node, earlier.epoch, |pending| {
                    let later = std::mem::replace(pending, earlier);
                    pending.largest_reading = later.largest_reading;
                    pending.rows.extend(later.rows);
                    later.reports.into_values().for_each(|report| pending.add_report(report));
                });
            }
        }
    }
}

fn reaches_report_limit(reports: usize, bytes: usize) -> bool {
    reports == Collected::REPORTS_MAX || bytes >= REPORT_BYTES_MAX
}

impl Pending {
    fn is_empty(&self) -> bool {
        self.rows.is_empty() && self.reports.is_empty()
    }

    fn add_report(&mut self, later: CheckReport) {
        let report = match self.reports.remove(&later.counter) {
            Some(earlier) => join(earlier, later),
            None => later,
        };
        self.reports.insert(report.counter.clone(), report);
    }
}

/// The loop that sends batches.
pub(super) struct Outbox {
    handle: Handle,
    metrics: Arc<Metrics>,
    items: mpsc::Receiver<OutboxItem>,
    backlog: Backlog,
    queue: Queue,
}

impl Outbox {
    pub(super) fn new(handle: Handle, metrics: Arc<Metrics>, items: mpsc::Receiver<OutboxItem>) -> Outbox {
        Outbox { handle, metrics, items, backlog: Backlog::default(), queue: Queue::default() }
    }

    pub(super) fn backlog(&self) -> Backlog {
        self.backlog.clone()
    }

    /// Sends until `stop`, and then for at most [`END_TIMEOUT`] what is left.
    pub(super) async fn run(mut self, stop: CancellationToken) {
        let sending = async {
            let mut committed = None;
            while let Some(Some(item)) = stop.run_until_cancelled(self.items.recv()).await {
                self.queue.add(item);
                if let Some(committed) = committed {
                    stop.run_until_cancelled(self.gather(committed)).await;
                }
                self.send_all().await;
                committed = Some(Instant::now());
            }
            self.send_all().await;
        };
        tokio::select! {
            () = sending => {}
            _ = async { (stop.cancelled().await, sleep(END_TIMEOUT).await) } => {}
        }
    }

    /// Gathers samples until shortly before the leader's next write. `committed` is when an earlier write committed the last entry.
    async fn gather(&mut self, committed: Instant) {
        let until = Instant::now() + linger(committed.elapsed(), self.handle.read(tick::write_interval));
        while Instant::now() < until {
            sleep_until(until.min(Instant::now() + RETRY_PAUSE)).await;
            self.receive();
        }
    }

    /// Sends the data that has arrived so far. Data that arrives meanwhile is included only if the sending takes several writes.
    async fn send_all(&mut self) {
        loop {
            self.receive();
            let batches = self.queue.take();
            let unsent = self.send(batches).await;
            if !unsent.is_empty() {
                unsent.into_iter().for_each(|batch| self.queue.put_back(batch));
                sleep(RETRY_PAUSE).await;
            }
            self.count();
            if self.queue.round_robin.is_empty() {
                return;
            }
        }
    }

    fn receive(&mut self) {
        while let Ok(item) = self.items.try_recv() {
            self.queue.add(item);
        }
        self.count();
    }

    fn count(&mut self) {
        self.metrics.samples_dropped.inc_by(std::mem::take(&mut self.queue.dropped));
        self.backlog.0.store(self.queue.rows, Ordering::Relaxed);
        self.metrics.samples_waiting.set(self.queue.rows);
    }

    /// Sends the batches, and returns those that have to be sent again.
    async fn send(&mut self, batches: Vec<Batch>) -> Vec<Batch> {
        let handle = self.handle.clone();
        let is_last = self.queue.round_robin.is_empty();
        let mut sent = join_all(batches.into_iter().map(|batch| submit(&handle, batch, is_last)));
        let mut answers = loop {
            match timeout(RETRY_PAUSE, &mut sent).await {
                Ok(answers) => break answers,
                // Keep receiving while waiting, because the channel must not fill up while the log is slow.
                Err(_) => self.receive(),
            }
        };
        answers.retain(|(batch, answer)| !self.take_answer(batch, answer));
        answers.into_iter().map(|(batch, _)| batch).collect()
    }

    /// Returns false if the batch has to be sent again.
    fn take_answer(&self, batch: &Batch, answer: &Result<Reply, SubmitError>) -> bool {
        let count: u64 = batch.iter().map(|(_, pending)| pending.rows.len() as u64).sum();
        match answer {
            Ok(Reply::Samples { dropped, .. }) => {
                self.metrics.samples_proposed.inc_by(count);
                self.metrics.samples_refused.inc_by(u64::from(*dropped));
            }
            // Sending the samples twice is harmless: the second time they are ignored as duplicates.
            Err(SubmitError::Engine(error @ (EngineError::Unavailable(_) | EngineError::Unknown(_)))) => {
                debug!(%error, "samples could not be committed yet");
                self.metrics.batches_failed.inc();
                return false;
            }
            other => {
                warn!(hosts = batch.len(), samples = count, ?other, "samples can't be committed");
                self.metrics.samples_dropped.inc_by(count);
            }
        }
        true
    }
}

/// Returns how long to wait before sending the next entry. `since` is the time since the last write.
fn linger(since: Duration, write_interval: Duration) -> Duration {
    let mut due = write_interval.saturating_sub(tick::LEAD);
    // If the leader writes rarely, it writes at regular times. An entry that is sent long before a write would make later samples miss
    // that write.
    if write_interval > tick::EVERY {
        due += write_interval.mul_f64(since.saturating_sub(due).div_duration_f64(write_interval).ceil());
    }
    due.saturating_sub(since)
}

async fn submit(handle: &Handle, batch: Batch, may_wait: bool) -> (Batch, Result<Reply, SubmitError>) {
    let command = Command::Collected(handle.read(|state| collected(state, &batch)));
    let actor = Actor::Peer(handle.local());
    let answer = if may_wait {
        handle.submit_unhurried(TIMEOUT, actor, command).await
    } else {
        handle.submit_within(TIMEOUT, None, actor, command).await
    };
    (batch, answer)
}

fn collected(state: &State, batch: &Batch) -> Collected {
    let mut all = Collected::default();
    for (node, Pending { epoch, rows, reports, .. }) in batch {
        if !rows.is_empty() {
            let source = SampleSource::Collector { node: node.clone(), epoch: *epoch };
            all.samples.push(encode(state, source, rows.iter().map(|row| (node.as_arc(), row))));
        }
        if !reports.is_empty() {
            let mut reports = Vec::from_iter(reports.values().cloned());
            // During an upgrade, some peers can't read the facts.
            if state.level_in_log() < rscaler_model::level::READING_FACTS {
                reports.iter_mut().for_each(|report| report.facts = Default::default());
            }
            all.checks.push(CheckBatch { node: node.clone(), epoch: *epoch, reports });
        }
    }
    all
}

/// Names each series by its id if it already exists, otherwise by its key. Each row comes with its place.
pub(super) fn encode<'a>(
    state: &State,
    source: SampleSource,
    rows: impl Iterator<Item = (&'a Arc<str>, &'a Sample)>,
) -> SampleBatch {
    let mut keys: Vec<SeriesKey> = Vec::new();
    let mut new: BTreeMap<KeyRef<'a>, RowSeries> = BTreeMap::new();
    let mut encoded = Vec::with_capacity(rows.size_hint().0);
    for (place, row) in rows {
        let counter = &*row.counter;
        let jvm = row.target_labels.as_deref();
        let instance = row.own_labels.as_deref();
        let key = KeyRef { counter, node: place, target_labels: jvm, own_labels: instance };
        let series = row.id.or_else(|| state.series().id(key)).map(RowSeries::Known).unwrap_or_else(|| {
            *new.entry(key).or_insert_with(|| {
                keys.push(key.to_key());
                RowSeries::New(u32::try_from(keys.len() - 1).unwrap_or(u32::MAX))
            })
        });
        // All other NaN values get the same bits, so that all peers store the same bytes.
        let is_marker = is_stale(row.value) || row.value.to_bits() == UNMEASURED.to_bits();
        let value = if row.value.is_nan() && !is_marker { f64::NAN } else { row.value };
        encoded.push(SampleRow { series, at: row.at, value });
    }
    SampleBatch { source, keys, rows: encoded }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use proptest::prelude::*;

    use super::*;

    fn samples(node: u8, times: std::ops::Range<i64>) -> OutboxItem {
        let counter = Name::new("load").unwrap();
        let row = |at| Sample::new(&counter, Timestamp(at), Measured::default());
        OutboxItem::Samples {
            node: Name::new(&format!("n{node}")).unwrap(),
            epoch: 1,
            rows: times.map(row).collect(),
        }
    }

    #[test]
    fn a_node_with_very_many_samples_does_not_hold_up_the_others() {
        let mut queue = Queue::default();
        (0..20).for_each(|reading| queue.add(samples(1, reading * 1000..(reading + 1) * 1000)));
        queue.add(samples(2, 0..1));
        assert_eq!(
            (queue.rows, queue.dropped),
            (ROWS_PER_NODE_MAX as u64 + 1, 20_000 - ROWS_PER_NODE_MAX as u64)
        );
        assert_eq!(sizes(&queue.take()), [[SampleBatch::ROWS_MAX], [1]]);
    }

    #[test]
    fn an_entry_is_sent_shortly_before_a_rare_write_however_long_the_last_one_is_ago() {
        let ms = Duration::from_millis;
        assert_eq!([0, 100, 900].map(|since| linger(ms(since), tick::EVERY)), [150, 50, 0].map(ms));
        assert_eq!([0, 550, 700, 6100].map(|since| linger(ms(since), ms(600))), [550, 0, 450, 450].map(ms));
    }

    fn sizes(batches: &[Batch]) -> Vec<Vec<usize>> {
        batches.iter().map(|batch| batch.iter().map(|(_, reading)| reading.rows.len()).collect()).collect()
    }

    #[test]
    fn a_reading_that_fits_into_an_entry_is_not_split() {
        let mut queue = Queue::default();
        (0..4).for_each(|node| queue.add(samples(node, 0..900)));
        assert_eq!(sizes(&queue.take()), [[900, 900], [900, 900]]);
    }

    #[test]
    fn two_readings_of_any_size_fit() {
        let mut queue = Queue::default();
        (0..3).for_each(|reading| queue.add(samples(1, reading * 20_000..(reading + 1) * 20_000)));
        assert_eq!((queue.rows, queue.dropped), (40_000, 20_000));
        let unsent = queue.take().remove(0);
        queue.put_back(unsent);
        assert_eq!((queue.rows, queue.dropped), (40_000, 20_000));
    }

    #[test]
    fn new_series_with_long_labels_are_spread_over_several_entries() {
        let measured = Measured { own_labels: Some("x".repeat(4096).into()), ..Measured::default() };
        let node = Name::new("web01").unwrap();
        let rows = vec![Sample::new(&node, Timestamp(0), measured); 300];
        let mut queue = Queue::default();
        queue.add(OutboxItem::Samples { node, epoch: 1, rows });
        assert_eq!([(); 3].map(|()| queue.take()[0][0].1.rows.len()), [128, 128, 44]);
    }

    proptest! {
        #[test]
        fn each_sample_is_sent_once_and_in_order_whichever_entries_fail(
            steps in prop::collection::vec((0..4_u8, 0..900_i64, prop::option::of(any::<[bool; IN_FLIGHT_MAX]>())), 1..16),
        ) {
            let mut queue = Queue::default();
            let mut added = [0; 4];
            let mut sent = [0; 4];
            let end = std::iter::repeat_n((0, 0, Some([true; IN_FLIGHT_MAX])), 12);
            for (node, count, succeeds) in steps.into_iter().chain(end) {
                let batches = if succeeds.is_some() { queue.take() } else { Vec::new() };
                prop_assert!(sizes(&batches).iter().all(|batch| batch.iter().sum::<usize>() <= SampleBatch::ROWS_MAX));
                let from = added[usize::from(node)];
                queue.add(samples(node, from..from + count));
                added[usize::from(node)] += count;
                let (stored, failed): (Vec<_>, Vec<_>) =
                    batches.into_iter().zip(succeeds.unwrap_or_default()).partition(|(_, succeeds)| *succeeds);
                failed.into_iter().for_each(|(batch, _)| queue.put_back(batch));
                // Entries in flight may overtake each other.
                for (node, pending) in stored.into_iter().rev().flat_map(|(batch, _)| batch) {
                    let next = &mut sent[node.as_str()[1..].parse::<usize>().unwrap()];
                    prop_assert!(pending.rows.iter().map(|row| row.at).eq(*next..*next + pending.rows.len() as i64));
                    *next += pending.rows.len() as i64;
                }
            }
            prop_assert_eq!((sent, queue.rows), (added, 0));
        }
    }
}
