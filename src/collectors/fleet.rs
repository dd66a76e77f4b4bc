//! Schedules the readings of all nodes that are assigned to this peer.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use rscaler_handle::Handle;
use rscaler_handle::shared_state::Committed;
use rscaler_model::{FailureKind, Kind, Name, NamedServer, Timestamp};
use rscaler_state::{Notice, State, opinions, servers};
use tokio::sync::Semaphore;
use tokio::sync::broadcast::Receiver;
use tokio::sync::broadcast::error::{RecvError, TryRecvError};
use tokio::sync::mpsc::{self, error::TrySendError};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;
use tracing::{debug, error, info, warn};

use super::Options;
use super::clock::Clock;
use super::outbox::{Backlog, OutboxItem, Sample};
use super::plan::{Job, NodePlan, Planner};
use super::read_requests::{ReadRequests, Request, Selection, missed_counters};
use super::read_result::ReadResult;
use super::round::{Due, Earlier, Ended, Results, Round, ScriptPriority};
use super::schedule::{Cadence, TimerQueue};
use super::ssh::Reader;
use super::status::{CheckLog, Urgency, healthy_report_pause};
use rscaler_lease::Lease;
use rscaler_metrics::Metrics;

/// The longest sleep. It bounds the time until a change of the wall clock is noticed.
const SLEEP_MAX: Duration = Duration::from_millis(500);
/// Readings are started in batches, at most once in each period of this length. Readings that begin together share their wake-ups, here
/// and in the kernel. Usual intervals are multiples of this period, so a node's readings are delayed by the same time in each round.
const BATCH_MS: i64 = 200;
/// The loop waits this long and then collects the results of several hosts together, so that they don't wake it one by one.
const COLLECT_AFTER: Duration = Duration::from_millis(50);
/// A reading that is late by more than this, and by more than half its interval, is skipped.
const LATE_MAX: Duration = Duration::from_secs(2);
/// How often the logs of all counters are checked for reports that are not urgent.
const REVIEW_EVERY: Duration = Duration::from_secs(2);
/// A node's reports that are not urgent are sent at most this often.
const NODE_REVIEW_EVERY: Duration = Duration::from_secs(10);

/// The nodes of this peer, and the readings that are running.
pub(super) struct Fleet {
    handle: Handle,
    lease: Lease,
    reader: Arc<Reader>,
    options: Options,
    metrics: Arc<Metrics>,
    items: mpsc::Sender<OutboxItem>,
    backlog: Backlog,
    planner: Planner,
    nodes: BTreeMap<Name, Node>,
    /// Holds a timer for each host at its [`Node::due_ms`]. Timers from earlier plans may remain, and fire when nothing is due.
    timers: TimerQueue<Name>,
    rounds: JoinSet<()>,
    results: Results,
    ended: mpsc::UnboundedReceiver<(Name, Vec<Ended>)>,
    pub(super) requests: ReadRequests,
    requested: mpsc::Receiver<Request>,
    next_id: u64,
    began: Instant,
    reviewed: Instant,
    /// No readings begin before this time: see [`BATCH_MS`].
    next_batch_ms: i64,
    clock: Clock,
}

/// A node whose counters are read by this peer.
struct Node {
    epoch: u64,
    counters: BTreeMap<Name, Watched>,
    /// When its next reading is due.
    due_ms: Option<i64>,
    permits: Arc<Semaphore>,
    /// Cancels the node's readings.
    left: CancellationToken,
    reviewed: Option<Instant>,
    /// The servers that are named in the configuration of the host's cluster.
    named: Vec<NamedServer>,
}

/// A counter that is read on a node.
struct Watched {
    /// Distinguishes this counter from an earlier one with the same name that is still being read.
    id: u64,
    job: Arc<Job>,
    cadence: Cadence,
    /// When its next reading is due.
    due_ms: i64,
    /// Whether the next reading runs ahead of the regular schedule.
    is_early: bool,
    in_flight: bool,
    /// Whether the reading in flight began before an edit of its servers.
    is_outdated: bool,
    /// Whether the last reading by this peer had no problem. The replicated state gets this information a moment later.
    has_succeeded: bool,
    priority: ScriptPriority,
    log: CheckLog,
    earlier: Arc<Earlier>,
}

impl Node {
    /// Sets the timer for the node's next reading.
    fn schedule(&mut self, name: &Name, timers: &mut TimerQueue<Name>) {
        let next = self.counters.values().map(|watched| watched.due_ms).min();
        if let Some(at) = next
            && next != self.due_ms
        {
            timers.add(at, name.clone());
        }
        self.due_ms = next;
    }
}

/// What to plan again after a change of the state.
#[derive(Default)]
struct Dirty {
    all: bool,
    nodes: BTreeSet<Name>,
    /// Nodes whose recorded host keys changed.
    host_keys: BTreeSet<Name>,
    /// The hosts, counters, profiles, clusters and secrets that were edited.
    edited: BTreeSet<(Kind, Name)>,
}

impl Fleet {
    pub(super) fn new(
        handle: Handle,
        lease: Lease,
        reader: Arc<Reader>,
        options: Options,
        metrics: Arc<Metrics>,
        items: mpsc::Sender<OutboxItem>,
        backlog: Backlog,
    ) -> Fleet {
        let now = Instant::now();
        let (results, ended) = mpsc::unbounded_channel();
        let (requests, requested) = ReadRequests::channel();
        Fleet {
            clock: Clock::new(handle.clone()),
            handle,
            lease,
            reader,
            options,
            metrics,
            items,
            backlog,
            planner: Planner::default(),
            nodes: BTreeMap::new(),
            timers: TimerQueue::new(),
            rounds: JoinSet::new(),
            results,
            ended,
            requests,
            requested,
            next_id: 0,
            began: now,
            reviewed: now,
            next_batch_ms: 0,
        }
    }

    pub(super) async fn run(mut self, stop: CancellationToken) {
        let mut notices = self.handle.subscribe_to_work();
        let mut session = None;
        loop {
            // The following steps run in every pass, whatever woke the loop, so that a flood of notices can't delay readings.
            self.watch_clock();
            while let Ok((node, ended)) = self.ended.try_recv() {
                self.take_results(node, ended);
            }
            while let Some(joined) = self.rounds.try_join_next() {
                if let Err(error) = joined {
                    error!(%error, "a reading panicked");
                }
            }
            let may_read = session.is_some_and(|session| self.lease.holds(session)) && self.clock.is_shared();
            let has_begun = may_read && self.begin_due();
            self.review();
            let now = self.clock.now();
            // The wait is capped at one batch period, because the clock may have been set back.
            let until_batch = Timestamp(self.next_batch_ms.min(now.0 + BATCH_MS)).since(now);
            let shortest = if may_read { until_batch } else { COLLECT_AFTER };
            let until_next =
                self.timers.next_at().map_or(SLEEP_MAX, |at| Timestamp(at).since(now).max(shortest));
            let is_busy = has_begun && self.rounds.len() > 1;
            let pause = until_next.min(if is_busy { COLLECT_AFTER } else { SLEEP_MAX });
            tokio::select! {
                biased;
                () = stop.cancelled() => break,
                changed = self.lease.changed_from(session) => {
                    // The session has changed. Stop the readings of the previous session, even if there is already a new one.
                    session = changed;
                    self.leave_all();
                    self.replan(session, Dirty { all: true, ..Dirty::default() });
                }
                notice = notices.recv() => {
                    let dirty = gather(notice, &mut notices);
                    match dirty {
                        Some(dirty) => self.replan(session, dirty),
                        None => break,
                    }
                }
                Some((node, ended)) = self.ended.recv(), if !is_busy => self.take_results(node, ended),
                Some((node, selection)) = self.requested.recv() => self.read_now(&node, &selection),
                () = sleep(pause) => {}
            }
        }
        self.leave_all();
    }

    /// Updates the nodes and counters that are read here to match the state.
    fn replan(&mut self, session: Option<u64>, dirty: Dirty) {
        for name in &dirty.host_keys {
            self.forget_refusal(name);
        }
        self.end_pauses(&dirty.edited);
        self.follow_named_servers(&dirty.edited);
        if session.is_none() || (!dirty.all && dirty.nodes.is_empty()) {
            return;
        }
        let local = self.handle.local();
        let planner = &mut self.planner;
        if dirty.all {
            let mut plans = self.handle.read(|state| planner.all(state, local));
            let gone: Vec<Name> =
                self.nodes.keys().filter(|name| !plans.contains_key(*name)).cloned().collect();
            for name in gone {
                self.leave(&name);
            }
            while let Some((name, plan)) = plans.pop_first() {
                self.adopt(&name, plan);
            }
        } else {
            for name in dirty.nodes {
                match self.handle.read(|state| self.planner.one(state, local, &name)) {
                    Some(plan) => self.adopt(&name, plan),
                    None => self.leave(&name),
                }
            }
        }
        self.metrics.nodes_collected.set(self.nodes.len() as u64);
    }

    /// Starts to read a node, or updates its counters to match the plan. Counters that have not changed keep their schedule.
    fn adopt(&mut self, name: &Name, plan: NodePlan) {
        if self.nodes.get(name).is_some_and(|node| node.epoch != plan.epoch) {
            self.leave(name);
        }
        let is_known = self.nodes.contains_key(name);
        let newest = if is_known {
            BTreeMap::new()
        } else {
            let repeatable =
                plan.jobs.iter().filter(|(_, job)| job.may_be_repeated()).map(|(counter, _)| counter);
            self.handle.read(|state| newest_samples(state, name, repeatable))
        };
        let permits = self.options.readings_per_node;
        let node = self.nodes.entry(name.clone()).or_insert_with(|| {
            debug!(node = %name, epoch = plan.epoch, "host is collected here");
            Node {
                epoch: plan.epoch,
                counters: BTreeMap::new(),
                due_ms: None,
                permits: Arc::new(Semaphore::new(permits)),
                left: CancellationToken::new(),
                reviewed: None,
                named: self
                    .handle
                    .read(|state| servers::named_on(state, name).into_iter().cloned().collect()),
            }
        });
        node.counters
            .retain(|counter, watched| plan.jobs.get(counter).is_some_and(|job| job.is_same(&watched.job)));
        let now = self.clock.now().as_millis();
        for (counter, job) in plan.jobs {
            if node.counters.contains_key(&counter) {
                continue;
            }
            self.next_id += 1;
            let cadence = Cadence::of_host(job.interval, name.as_str());
            let early = match cadence.at_once(now) {
                Some(at) if self.handle.read(|state| awaits_first_reading(state, name, &counter)) => Some(at),
                _ => None,
            };
            let watched = Watched {
                id: self.next_id,
                job,
                cadence,
                due_ms: early.unwrap_or_else(|| cadence.first_due(now, newest.get(&counter).copied())),
                is_early: early.is_some(),
                in_flight: false,
                is_outdated: false,
                has_succeeded: false,
                priority: ScriptPriority::default(),
                log: CheckLog::default(),
                earlier: Arc::default(),
            };
            node.counters.insert(counter, watched);
        }
        node.schedule(name, &mut self.timers);
        if !is_known && self.handle.read(|state| !opinions::cut_off_from(state, name).is_empty()) {
            self.read_now(name, &Selection::Missed);
        }
    }

    /// Makes counters due now. A reading that is running is not repeated.
    fn read_now(&mut self, name: &Name, selection: &Selection) {
        let Some(node) = self.nodes.get_mut(name) else { return };
        let is_logged_out = node
            .counters
            .values()
            .any(|scheduled| scheduled.log.failing().is_some_and(rscaler_model::FailureKind::is_of_ssh));
        if is_logged_out && *selection != Selection::Missed {
            // If a person asks for a reading, reconnect at once, even during the pause after a failed login.
            self.reader.pool.reconnect(name.as_str());
        }
        if *selection != Selection::Missed {
            self.reader.pool.refusals().forget(name.as_str());
        }
        let now = self.clock.now().as_millis();
        let missed = self.handle.read(|state| missed_counters(state, name));
        for (counter, watched) in &mut node.counters {
            let is_selected = match selection {
                Selection::All => true,
                Selection::One(only) => only == counter,
                Selection::Missed => !watched.has_succeeded && missed.contains(counter),
            };
            if is_selected && !watched.in_flight {
                watched.due_ms = now;
                watched.is_early = true;
            }
        }
        node.schedule(name, &mut self.timers);
    }

    /// Stops reading a node. Its connection is closed soon, unless tasks use it or it is read here again.
    fn leave(&mut self, name: &Name) {
        if let Some(node) = self.nodes.remove(name) {
            debug!(node = %name, "host is not collected here any more");
            node.left.cancel();
            self.reader.pool.release(name.as_str());
            self.reader.pool.refusals().forget(name.as_str());
            self.send(OutboxItem::Forget(name.clone()));
        }
    }

    fn leave_all(&mut self) {
        for (name, node) in std::mem::take(&mut self.nodes) {
            self.reader.pool.release(name.as_str());
            node.left.cancel();
        }
        self.timers.clear();
        self.metrics.nodes_collected.set(0);
    }

    /// Called when the recorded host keys of a node changed. If the node was refused because of its key, this closes its entry
    /// in the pool, so that the next reading connects at once instead of waiting for the pause after a failed attempt. A
    /// working connection is kept.
    fn forget_refusal(&self, name: &Name) {
        let is_refused = self.nodes.get(name).is_some_and(|node| {
            node.counters.values().any(|watched| watched.log.failing() == Some(FailureKind::HostKey))
        });
        if is_refused {
            self.reader.pool.close(name.as_str());
        }
    }

    /// Lets the hosts that an edit affects retry a refused login or sudo at their next reading, because the edit may have fixed the
    /// cause.
    fn end_pauses(&self, edited: &BTreeSet<(Kind, Name)>) {
        let refusals = self.reader.pool.refusals();
        for (kind, object) in edited {
            if *kind == Kind::Node {
                refusals.forget(object.as_str());
                continue;
            }
            self.handle.read(|state| {
                for (name, node) in &self.nodes {
                    let is_affected = match kind {
                        Kind::SshProfile => {
                            state.node(name).is_some_and(|node| node.ssh_profile.as_ref() == Some(object))
                        }
                        Kind::JvmProfile => state.node(name).is_some_and(|node| node.jvms.contains(object)),
                        Kind::Counter => node.counters.contains_key(object),
                        _ => false,
                    };
                    if is_affected {
                        refusals.forget(name.as_str());
                    }
                }
            });
        }
    }

    /// Reads a pack at once if the cluster's entries for the pack's servers have changed, or if one of their passwords has.
    fn follow_named_servers(&mut self, edited: &BTreeSet<(Kind, Name)>) {
        if !edited.iter().any(|(kind, _)| matches!(kind, Kind::Cluster | Kind::Secret)) {
            return;
        }
        let mut outdated = Vec::new();
        self.handle.read(|state| {
            for (name, node) in &mut self.nodes {
                let named = Vec::from_iter(servers::named_on(state, name).into_iter().cloned());
                let earlier = std::mem::replace(&mut node.named, named);
                let packs = changed_packs(&earlier, &node.named, edited);
                for (counter, watched) in &mut node.counters {
                    if servers::pack_of(state, counter).is_some_and(|pack| packs.contains(pack)) {
                        watched.is_outdated = watched.in_flight;
                        outdated.push((name.clone(), counter.clone()));
                    }
                }
            }
        });
        for (name, counter) in outdated {
            self.read_now(&name, &Selection::One(counter));
        }
    }

    /// If the clock was set, plans all readings again.
    fn watch_clock(&mut self) {
        let Some(moved) = self.clock.was_set() else { return };
        warn!(?moved, "the clock was set: all readings are scheduled again");
        let now = self.clock.now().as_millis();
        self.timers.clear();
        for (name, node) in &mut self.nodes {
            node.counters.values_mut().for_each(|watched| watched.due_ms = watched.cadence.next_due(now));
            node.due_ms = None;
            node.schedule(name, &mut self.timers);
        }
    }

    /// Starts the readings that are due. Returns whether there were any.
    fn begin_due(&mut self) -> bool {
        let now = self.clock.now().as_millis();
        let next_batch_ms = (now.div_euclid(BATCH_MS) + 1) * BATCH_MS;
        if next_batch_ms == self.next_batch_ms || self.timers.next_at().is_none_or(|at| at > now) {
            return false;
        }
        self.next_batch_ms = next_batch_ms;
        while let Some(name) = self.timers.pop_due(now) {
            let Some(node) = self.nodes.get_mut(&name) else { continue };
            let mut readings = Vec::new();
            for watched in node.counters.values_mut().filter(|watched| watched.due_ms <= now) {
                // Missed readings are skipped. Only the latest one is made, and only if it is not too late.
                let is_early = std::mem::take(&mut watched.is_early);
                let tick = Timestamp(if is_early { now } else { watched.cadence.last_due(now) });
                self.metrics.checks_overrun.inc_by(watched.cadence.between(watched.due_ms, tick.0));
                watched.due_ms = watched.cadence.next_due(now);
                let late = Timestamp(now).since(tick);
                if watched.in_flight || late > LATE_MAX.max(watched.job.interval / 2) {
                    self.metrics.checks_overrun.inc();
                } else if self.backlog.is_high() {
                    self.metrics.checks_shed.inc();
                } else {
                    self.metrics.lag_ms.inc_by(u64::try_from(late.as_millis()).unwrap_or(0));
                    watched.in_flight = true;
                    let job = Arc::clone(&watched.job);
                    let earlier = Arc::clone(&watched.earlier);
                    readings.push(Due { id: watched.id, job, earlier, tick, priority: watched.priority });
                }
            }
            node.schedule(&name, &mut self.timers);
            if readings.is_empty() {
                continue;
            }
            let round = Round { node: name, permits: Arc::clone(&node.permits), readings };
            let left = node.left.clone();
            let reader = Arc::clone(&self.reader);
            let metrics = Arc::clone(&self.metrics);
            let results = self.results.clone();
            self.rounds.spawn(async move {
                left.run_until_cancelled(round.run(&reader, &metrics, &results)).await;
            });
        }
        true
    }

    fn take_results(&mut self, name: Name, ended: Vec<Ended>) {
        let Some(node) = self.nodes.get_mut(&name) else { return };
        let now = self.began.elapsed();
        let epoch = node.epoch;
        let mut rows = Vec::with_capacity(
            ended.iter().flat_map(|ended| &ended.outcome).map(ReadResult::value_count).sum(),
        );
        let mut reports = Vec::new();
        let mut has_returned = false;
        let mut outdated = Vec::new();
        for Ended { due: Due { id, job, tick, .. }, outcome, duration } in ended {
            let counter = &job.counter;
            let Some(watched) = node.counters.get_mut(counter).filter(|watched| watched.id == id) else {
                continue;
            };
            watched.in_flight = false;
            outdated.extend(std::mem::take(&mut watched.is_outdated).then(|| counter.clone()));
            let Some(outcome) = outcome else { continue };
            self.metrics.checks.inc();
            self.metrics.check_ms.inc_by(u64::try_from(duration.as_millis()).unwrap_or(0));
            watched.priority.observe(outcome.output.as_ref().map(|output| output.duration_ms));
            has_returned |= outcome.result.is_ok()
                && watched.log.failing().is_some_and(rscaler_model::FailureKind::is_of_ssh);
            watched.has_succeeded = outcome.problem().is_none();
            watched.log.observe(tick, &outcome);
            if outcome.is_absent {
                watched.due_ms = watched.due_ms.max(watched.cadence.due_after_absent(tick.0));
            }
            if watched.log.urgency(now) == Urgency::Now {
                reports.extend(watched.log.take(counter, now));
            }
            if outcome.result.is_err() {
                self.metrics.checks_failed.inc();
            }
            rows.extend(outcome.into_measured().map(|measured| Sample::new(counter, tick, measured)));
        }
        for counter in outdated {
            self.read_now(&name, &Selection::One(counter));
        }
        if has_returned {
            self.read_now(&name, &Selection::Missed);
        }
        if !rows.is_empty() {
            self.send(OutboxItem::Samples { node: name.clone(), epoch, rows });
        }
        if !reports.is_empty() {
            self.send(OutboxItem::Checks { node: name, epoch, reports });
        }
    }

    /// Sends the reports that are not urgent, one batch for each node.
    fn review(&mut self) {
        let instant = Instant::now();
        if instant.saturating_duration_since(self.reviewed) < REVIEW_EVERY {
            return;
        }
        self.reviewed = instant;
        let now = self.began.elapsed();
        let healthy_pause = healthy_report_pause(self.nodes.values().map(|node| node.counters.len()).sum());
        let mut items = Vec::new();
        for (name, node) in &mut self.nodes {
            let recently = node.reviewed.is_some_and(|at| instant.duration_since(at) < NODE_REVIEW_EVERY);
            if recently || !node.counters.values().any(|watched| watched.log.is_due(now, healthy_pause)) {
                continue;
            }
            node.reviewed = Some(instant);
            let due = node.counters.iter_mut().filter(|(_, watched)| watched.log.is_due(now, healthy_pause));
            let reports = due.filter_map(|(counter, watched)| watched.log.take(counter, now)).collect();
            items.push(OutboxItem::Checks { node: name.clone(), epoch: node.epoch, reports });
        }
        for item in items {
            self.send(item);
        }
    }

    fn send(&self, item: OutboxItem) {
        match self.items.try_send(item) {
            Ok(()) => {}
            Err(TrySendError::Full(OutboxItem::Samples { rows, .. })) => {
                self.metrics.samples_dropped.inc_by(rows.len() as u64);
            }
            Err(TrySendError::Full(OutboxItem::Checks { node, .. } | OutboxItem::Forget(node))) => {
                info!(host = %node, "a report on readings was dropped: too many wait")
            }
            Err(TrySendError::Closed(_)) => {}
        }
    }
}

/// The packs with a server that was added, removed or changed, or whose password is among the `edited` objects.
fn changed_packs<'a>(
    earlier: &'a [NamedServer],
    current: &'a [NamedServer],
    edited: &BTreeSet<(Kind, Name)>,
) -> BTreeSet<&'a str> {
    let changed = earlier.iter().chain(current).filter(|server| {
        earlier.contains(server) != current.contains(server)
            || server.password.iter().any(|secret| edited.contains(&(Kind::Secret, secret.clone())))
    });
    changed.map(|server| server.pack.as_str()).collect()
}

/// The times of the last samples of a node's counters. Another peer may have read them.
fn newest_samples<'a>(
    state: &State,
    node: &Name,
    counters: impl Iterator<Item = &'a Name>,
) -> BTreeMap<Name, i64> {
    counters.filter_map(|counter| Some((counter.clone(), newest_sample(state, node, counter)?))).collect()
}

fn newest_sample(state: &State, node: &Name, counter: &Name) -> Option<i64> {
    let series = state.series();
    let all = series.of_counter_on(counter.as_str(), node.as_str());
    all.into_iter().filter_map(|id| Some(series.latest(id)?.0)).max()
}

/// Whether a counter has not been read on a node since it was made or changed.
fn awaits_first_reading(state: &State, node: &Name, counter: &Name) -> bool {
    let changed = state.object(Kind::Counter, counter).map(|object| object.meta.updated);
    let checked = state.checks_of(node).find(|(of, _)| *of == counter).map(|(_, check)| check.last);
    checked.map_or_else(
        || state.series().of_counter_on(counter.as_str(), node.as_str()).is_empty(),
        |last| Some(last) < changed,
    )
}

/// Combines a notice with all notices that are queued behind it. Returns `None` if the channel is closed.
fn gather(first: Result<Committed, RecvError>, notices: &mut Receiver<Committed>) -> Option<Dirty> {
    let mut dirty = Dirty::default();
    match first {
        Ok(committed) => dirty.add(&committed),
        Err(RecvError::Lagged(_)) => dirty.all = true,
        Err(RecvError::Closed) => return None,
    }
    loop {
        match notices.try_recv() {
            Ok(committed) => dirty.add(&committed),
            Err(TryRecvError::Lagged(_)) => dirty.all = true,
            Err(TryRecvError::Empty | TryRecvError::Closed) => return Some(dirty),
        }
    }
}

impl Dirty {
    fn add(&mut self, committed: &Committed) {
        for notice in &*committed.notices {
            if let Notice::Object(
                kind @ (Kind::Node
                | Kind::Counter
                | Kind::SshProfile
                | Kind::JvmProfile
                | Kind::Cluster
                | Kind::Secret),
                name,
            ) = notice
            {
                self.edited.insert((*kind, name.clone()));
            }
            match notice {
                Notice::Everything | Notice::Object(Kind::Counter, _) => self.all = true,
                Notice::Assignment(node) | Notice::Object(Kind::Node, node) => {
                    self.nodes.insert(node.clone());
                }
                Notice::HostKeys(node) => {
                    self.host_keys.insert(node.clone());
                }
                _ => {}
            }
        }
    }
}
