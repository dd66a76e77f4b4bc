//! Waits until a host that a rollout has changed works as well as before.
//!
//! What worked before is taken from the last readings before the host's first task began. [`CheckExecutor::read_before_change`] makes
//! sure that these are fresh.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use async_trait::async_trait;
use futures::future::join_all;
use rscaler_command::{Ending, EndingResult};
use rscaler_handle::{Handle, wall_clock};
use rscaler_model::{CheckAction, Name, Run, Task, Timestamp, matches_any};
use rscaler_querier::host_checks::{self, health};
use rscaler_querier::verification::NO_READING;
use rscaler_state::State;
use rscaler_types::Span;
use tokio::sync::Semaphore;
use tokio::time::{Instant, sleep, sleep_until, timeout};

use super::earlier_hosts::{EarlierHosts, has_checks};
use super::inputs::as_missing_input;
use super::verify::LogClock;
use crate::{Executor, Work, ending};

const HEALTH_CHECK: &str = "the health check";
/// How often the stored readings are looked at.
const PAUSE: Duration = Duration::from_millis(200);
/// A reading is requested again after a tenth of the time that has passed, but within these limits.
const REQUEST_PAUSES: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(5));
const NOTE_EVERY: Duration = Duration::from_secs(15);
/// A host that passes within this time gets no note about waiting.
const FIRST_NOTE_AFTER: Duration = Duration::from_secs(3);
/// How long a task waits for the readings before its change. The control plane assigns a task again if it has not begun after 30 s.
const BEFORE_CHANGE_MAX: Duration = Duration::from_secs(15);
/// For how long the failed checks of a host are read more often.
const RECOVERY_MAX: Duration = Duration::from_secs(900);
/// The time of the log is at most this far behind.
const LOG_LAG: Duration = Duration::from_secs(1);

pub(crate) struct CheckExecutor {
    handle: Handle,
    /// Allows one evaluation of PromQL at a time, so that a large batch uses only one core of this peer.
    evaluations: Semaphore,
}

/// What a changed host must pass.
struct Demands {
    health: bool,
    /// Whether the cluster has a health check that is not demanded.
    is_excused: bool,
    /// The checks that have worked before, each with the counters that have read it.
    checks: BTreeMap<String, BTreeSet<Name>>,
}

/// A check that has not passed yet.
struct Pending {
    /// Its name, as messages have it.
    title: String,
    error: String,
    counters: BTreeSet<Name>,
}

#[async_trait]
impl Executor<CheckAction> for CheckExecutor {
    async fn execute(&self, action: &CheckAction, work: &Work) -> Ending {
        let Some(host) = &work.task.node else {
            return ending(EndingResult::Failed, None, "a check needs a host");
        };
        let demands = self.handle.read(|state| Demands::of(state, action, state.run(work.task.run)?, host));
        if demands.as_ref().is_some_and(|demands| demands.is_excused) {
            work.output.note("the health check is not awaited, because the host was out of service before: it returns with a good reading");
        }
        let Some(demands) = demands.filter(|demands| demands.health || !demands.checks.is_empty()) else {
            work.output.note("not checked: nothing that has worked before covers the host");
            return ending(EndingResult::Succeeded, None, "");
        };
        let earlier = self.handle.read(|state| EarlierHosts::of(state, &work.task));
        if let Some(earlier) = &earlier {
            earlier.request_readings(&self.handle).await;
        }
        let mut pending = Vec::new();
        tokio::select! {
            biased;
            () = work.cancel.cancelled() => {}
            () = self.watch(&demands, host, work, &mut pending) => {
                if let Some(earlier) = &earlier
                    && let Some(why) = earlier.failure(&self.handle).await
                {
                    return ending(EndingResult::Failed, None, why);
                }
                work.output.note(&format!("passed {}", demands.titles().join(", ")));
                return ending(EndingResult::Succeeded, None, "");
            }
            () = sleep_until(work.deadline) => {}
        }
        let counters = pending.iter().flat_map(|check| check.counters.iter().cloned()).collect();
        tokio::spawn(read_until_recovered(self.handle.clone(), host.clone(), counters));
        if work.cancel.is_cancelled() {
            return ending(EndingResult::Cancelled, None, "it was ended on request");
        }
        let reason =
            format!("it has not passed within {}: {}", Span(work.action.timeout), describe(&pending));
        ending(EndingResult::Failed, None, reason)
    }
}

impl CheckExecutor {
    pub(crate) fn new(handle: Handle) -> CheckExecutor {
        CheckExecutor { handle, evaluations: Semaphore::new(1) }
    }

    /// Has the checks of the hosts read that a task is about to change for the first time, if its run checks them afterwards.
    pub(crate) async fn read_before_change(&self, task: &Task) {
        let hosts = self.handle.read(|state| unchanged_hosts(state, task)).unwrap_or_default();
        let earlier = self.handle.read(|state| EarlierHosts::of(state, task)).filter(|_| !hosts.is_empty());
        let reading = async {
            if let Some(earlier) = &earlier {
                earlier.request_readings(&self.handle).await;
            }
            let since = self.now();
            join_all(hosts.iter().map(|host| self.read_all(host, since))).await
        };
        let _ = timeout(BEFORE_CHANGE_MAX, reading).await;
    }

    /// Keeps a task from changing a host while the hosts of earlier batches fail.
    ///
    /// # Errors
    /// How the task ends.
    pub(crate) async fn may_change(&self, work: &Work) -> Result<(), Ending> {
        let earlier = self.handle.read(|state| {
            let step = state.run(work.task.run)?.steps.get(work.task.step as usize)?;
            let is_due = step.when.is_forward()
                && work.action.kind.works_on_nodes()
                && work.task.lost_attempt().is_none();
            EarlierHosts::of(state, &work.task).filter(|_| is_due)
        });
        match earlier {
            Some(earlier) if let Some(why) = earlier.failure(&self.handle).await => {
                Err(as_missing_input(ending(EndingResult::Failed, None, why)))
            }
            _ => Ok(()),
        }
    }

    async fn read_all(&self, host: &Name, since: Timestamp) {
        let mut counters = self.handle.read(|state| host_checks::counters(state, host));
        let mut requests = Requests::new();
        while !counters.is_empty() {
            requests.send_if_due(&self.handle, host, counters.iter()).await;
            sleep(PAUSE).await;
            // The task begins at the time of the log, so only the readings until then will count.
            self.handle.read(|state| {
                counters.retain(|counter| {
                    let reading = host_checks::reading(state, host, counter, state.clock().wall);
                    // Such a counter stores no sample if it fails.
                    let fails_silently = state.counter(counter).is_none_or(|counter| !counter.is_labelled())
                        && host_checks::failure(state, host, counter).is_some();
                    reading.is_none_or(|reading| reading.at < since) && !fails_silently
                });
            });
        }
    }

    /// The present time. This peer's clock counts only as far as the log confirms it.
    fn now(&self) -> Timestamp {
        let logged = self.handle.read(|state| state.clock().wall);
        wall_clock().clamp(logged, logged + LOG_LAG)
    }

    /// Updates `pending` until it is empty.
    async fn watch(&self, demands: &Demands, host: &Name, work: &Work, pending: &mut Vec<Pending>) {
        let since = self.now();
        let mut clock = LogClock::new(&self.handle);
        let mut requests = Requests::new();
        let mut next_note = Instant::now() + FIRST_NOTE_AFTER;
        loop {
            let now = clock.now(&self.handle) + LOG_LAG;
            let mut found = Vec::new();
            if demands.health {
                found.extend(self.pending_health(host, since, now).await);
            }
            self.handle.read(|state| {
                let checks = demands.checks.iter();
                found.extend(
                    checks.filter_map(|(name, counters)| {
                        pending_check(state, host, name, counters, (since, now))
                    }),
                );
            });
            *pending = found;
            if pending.is_empty() {
                return;
            }
            if Instant::now() >= next_note {
                let left = Span::secs(work.deadline.saturating_duration_since(Instant::now()).as_secs());
                work.output.note(&format!("waiting, with {left} left: {}", describe(pending)));
                next_note = Instant::now() + NOTE_EVERY;
            }
            let counters = BTreeSet::from_iter(pending.iter().flat_map(|check| &check.counters));
            requests.send_if_due(&self.handle, host, counters.into_iter()).await;
            sleep(PAUSE).await;
        }
    }

    async fn pending_health(&self, host: &Name, since: Timestamp, now: Timestamp) -> Option<Pending> {
        let _permit = self.evaluations.acquire().await;
        let (handle, host) = (self.handle.clone(), host.clone());
        let reading = tokio::task::spawn_blocking(move || health::evaluate(&handle, &host, since, now)).await;
        let (error, counters) = match reading {
            Ok(reading) => reading.map(|reading| (reading.error, reading.counters))?,
            Err(error) => (Some(error.to_string()), BTreeSet::new()),
        };
        Some(Pending { title: HEALTH_CHECK.to_string(), error: error?, counters })
    }
}

impl Demands {
    /// Returns `None` if the run has not changed the host.
    fn of(state: &State, action: &CheckAction, run: &Run, host: &Name) -> Option<Demands> {
        let changed = run.rollout.as_ref()?.hosts.get(host)?.changed?;
        let mut checks = BTreeMap::<String, BTreeSet<Name>>::new();
        for counter in host_checks::counters(state, host) {
            let is_health_check = state.counter(&counter)?.is_derived();
            if is_health_check || matches_any(&action.skipped, counter.as_str()) {
                continue;
            }
            let before = host_checks::reading(state, host, &counter, changed)
                .into_iter()
                .flat_map(|reading| reading.checks);
            for (name, _) in
                before.filter(|(name, error)| error.is_none() && !matches_any(&action.skipped, name))
            {
                checks.entry(name).or_default().insert(counter.clone());
            }
        }
        let has_check = state.acts_on_health(&state.node(host)?.cluster);
        let is_excused = has_check && health::is_excused(state, run.id, host);
        Some(Demands { health: has_check && !is_excused, is_excused, checks })
    }

    fn titles(&self) -> Vec<String> {
        let others = self.checks.keys().map(|name| format!("`{name}`"));
        self.health.then(|| HEALTH_CHECK.to_string()).into_iter().chain(others).collect()
    }
}

/// Returns the check unless one of its counters has read it well between these times, or it was removed on purpose.
fn pending_check(
    state: &State,
    host: &Name,
    name: &str,
    counters: &BTreeSet<Name>,
    (since, now): (Timestamp, Timestamp),
) -> Option<Pending> {
    let mut error = None;
    for counter in counters.iter().filter(|counter| state.counter(counter).is_some()) {
        let reading = host_checks::reading(state, host, counter, now).filter(|reading| reading.at > since);
        match reading.as_ref().map(|reading| (reading.checks.get(name), reading.is_complete)) {
            Some((Some(None), _) | (None, true)) => return None,
            Some((Some(failure), _)) => error.clone_from(failure),
            Some((None, false)) | None => {
                error.get_or_insert_with(|| {
                    host_checks::failure(state, host, counter).unwrap_or(NO_READING.to_string())
                });
            }
        }
    }
    Some(Pending { title: format!("`{name}`"), error: error?, counters: counters.clone() })
}

/// Goes on reading the counters that a host has failed. After a rollback, one with a long interval would otherwise page for the version
/// that is gone.
async fn read_until_recovered(handle: Handle, host: Name, mut counters: BTreeSet<Name>) {
    let end = Instant::now() + RECOVERY_MAX;
    while !counters.is_empty() && Instant::now() < end {
        sleep(NOTE_EVERY).await;
        handle.read(|state| {
            counters.retain(|counter| {
                state.counter(counter).is_some_and(|counter| counter.interval > NOTE_EVERY)
                    && host_checks::failure(state, &host, counter).is_some()
            });
        });
        host_checks::request_readings(&handle, &host, counters.clone()).await;
    }
}

fn describe(pending: &[Pending]) -> String {
    Vec::from_iter(pending.iter().map(|check| format!("{}: {}", check.title, check.error))).join("; ")
}

/// The hosts of the present batch that a task may be the first to change. Returns `None` if its run has no checks.
fn unchanged_hosts(state: &State, task: &Task) -> Option<Vec<Name>> {
    let run = state.run(task.run)?;
    let rollout = run.rollout.as_ref()?;
    if !has_checks(state, run) || !state.action_of(task.id)?.kind.works_on_nodes() {
        return None;
    }
    let is_first = task.history.iter().all(|attempt| attempt.started.is_none());
    let unchanged = rollout.in_batch().filter(|(host, progress)| {
        is_first && progress.changed.is_none() && task.node.as_ref().is_none_or(|own| own == *host)
    });
    Some(unchanged.map(|(host, _)| host.clone()).collect())
}

/// Spaces the requests for readings.
struct Requests {
    began: Instant,
    next: Instant,
}

impl Requests {
    fn new() -> Requests {
        Requests { began: Instant::now(), next: Instant::now() }
    }

    async fn send_if_due(&mut self, handle: &Handle, host: &Name, counters: impl Iterator<Item = &Name>) {
        if Instant::now() >= self.next {
            host_checks::request_readings(handle, host, Vec::from_iter(counters.cloned())).await;
            self.next =
                Instant::now() + (self.began.elapsed() / 10).clamp(REQUEST_PAUSES.0, REQUEST_PAUSES.1);
        }
    }
}
