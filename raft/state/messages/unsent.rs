//! The threads whose latest message was not accepted, and has no run. The planner for deliveries decides when they get one.
//!
//! A message leaves the open runs and this table only if the receiver accepts it, if a later message of its thread replaces it,
//! if it fails the [`check`] for good, or if a person cancels it. Messages about failed runs and approvals are merged instead of replaced.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::check::{self, Check};
use super::{receivers, schedules, send, undelivered, versioned};
use crate::State;
use crate::storage::table::RowKey;
use rscaler_command::plans::{DeliveryChange, ThreadId};
use rscaler_decide::observed_deliveries::QUEUED_MAX;
use rscaler_model::{
    Cause, Elapsed, EntryKind, IncidentEntry, Kind, Name, Notification, Run, RunAlerts, RunId, Status,
    TaskState, stored,
};

/// Once the table has this many bytes, further composed messages are dropped. Firings are still kept, because the number of alerts limits
/// them.
const BYTES_MAX: u64 = 64 << 20;
/// An unsent message about a run expires after this time. No later message replaces it, and the receiver may never accept it.
const EVENT_AGE_MAX: Duration = Duration::from_secs(7 * 24 * 3600);
/// The thread keys of failed runs and approvals begin at this number. The keys of incidents are lower.
const FIRST_EVENT_KEY: u64 = 1 << 63;
/// Once a plan has changed this many incidents, its further changes of deliveries are left to the next plan.
pub(crate) const INCIDENTS_A_PLAN_MAX: usize = if cfg!(test) { 200 } else { 2_000 };
/// How long unsent messages wait after a restore. Alerts in the backup may be over, and new readings need this time to show that.
const WAIT_AFTER_RESTORE: Duration = Duration::from_secs(180);

#[stored(fields = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Unsent {
    /// When the thread became unsent, or was requested. After a restore this is in the future, and the thread waits until then.
    pub(crate) since: Elapsed,
    /// Whether the next review of the trigger's alerts should compose a message.
    pub(crate) is_requested: bool,
    /// The stored message. It is `None` if the thread reports a firing, because that message is composed again with the present values.
    pub(crate) composed: Option<Composed>,
    /// Set if the receiver has refused the message. It is the receiver's number of corrections at that time.
    #[since(rscaler_model::level::ONE_CHECK)]
    pub(crate) refused: Option<u32>,
}

/// A recovery, or a message about runs. It can't be composed anew, because its alerts or runs may be gone.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Composed {
    pub(crate) message: Arc<Notification>,
    pub(crate) listed: Option<RunAlerts>,
}

impl RowKey for ThreadId {
    fn write(&self, out: &mut Vec<u8>) {
        self.trigger.write(out);
        out.push(0);
        (self.receiver.clone(), self.key).write(out);
    }

    fn read(bytes: &[u8]) -> Option<Self> {
        let zero = bytes.iter().position(|byte| *byte == 0)?;
        let (receiver, key) = <(Name, u64)>::read(&bytes[zero + 1..])?;
        Some(ThreadId { trigger: Name::read(&bytes[..zero])?, receiver, key })
    }
}

/// Returns the thread of a run's message. Returns `None` unless the run sends a firing or a recovery.
pub(super) fn thread_of(state: &State, run: &Run) -> Option<ThreadId> {
    let Cause::Notification(message) = &run.cause else { return None };
    if !message.status.is_of_incident() {
        return None;
    }
    let receiver = run.steps.first()?.action.clone()?;
    Some(ThreadId { trigger: message.source.1.clone(), receiver, key: state.key_of_message(run) })
}

fn thread_for(receiver: &Name, message: &Notification, listed: Option<&RunAlerts>) -> ThreadId {
    let (kind, source) = &message.source;
    let mut key = listed.map_or(0, |listed| listed.key);
    if !message.status.is_of_incident() {
        let digest =
            rscaler_codec::fingerprint(&(kind, &message.cluster, message.status, message.occasion, key));
        key = FIRST_EVENT_KEY | u64::from_be_bytes(std::array::from_fn(|index| digest[index]));
    }
    ThreadId { trigger: source.clone(), receiver: receiver.clone(), key }
}

/// Returns whether the latest notification of a thread reports a problem that is still open: a firing alert or a failing schedule.
pub(super) fn fires(state: &State, thread: &ThreadId) -> bool {
    if thread.key == schedules::KEY {
        let pagers = state.messages.failing_schedules.get(&thread.trigger);
        return pagers.is_some_and(|pagers| pagers.contains(&thread.receiver));
    }
    let conversation =
        state.messages.alerting.get(&thread.trigger).and_then(|alerting| alerting.conversation.as_ref());
    conversation.is_some_and(|conversation| match thread.key {
        0 => conversation.receivers.contains(&thread.receiver),
        key => conversation.pages.contains(&(thread.receiver.clone(), key)),
    })
}

/// Whether an unsent thread still has to be sent. It does not if the receiver was deleted, if the cause is over, or if a person has
/// cancelled the message that replaced this one.
pub(super) fn is_wanted(state: &State, thread: &ThreadId, unsent: &Unsent) -> bool {
    let is_true = match &unsent.composed {
        None => fires(state, thread),
        Some(composed) if composed.message.status == Status::Recovered => !fires(state, thread),
        Some(composed) => {
            state.clock().wall.since(composed.message.incident) < EVENT_AGE_MAX
                && !check::is_over(state, &composed.message, composed.listed.as_ref())
        }
    };
    is_true && state.action(&thread.receiver).is_some()
}

/// Whether a message was refused, and waits until somebody corrects its receiver.
pub(super) fn awaits_correction(state: &State, thread: &ThreadId, unsent: &Unsent) -> bool {
    unsent.refused == Some(receivers::corrections(state, &thread.receiver))
        && is_wanted(state, thread, unsent)
}

/// The keys of a trigger for which a plan has requested a message, by receiver.
pub(super) fn requested_keys(
    state: &State,
    trigger: &Name,
    receivers: BTreeSet<Name>,
) -> BTreeMap<Name, Vec<u64>> {
    let mut requested = BTreeMap::<Name, Vec<u64>>::new();
    for receiver in receivers {
        let first = ThreadId { trigger: trigger.clone(), receiver, key: 0 };
        let last = ThreadId { key: u64::MAX, ..first.clone() };
        for (thread, unsent) in state.messages.unsent.range(first..=last) {
            if unsent.is_requested && is_wanted(state, thread, unsent) {
                requested.entry(thread.receiver.clone()).or_default().push(thread.key);
            }
        }
    }
    requested
}

fn queue_of<'a>(state: &'a State, thread: &ThreadId) -> Option<&'a BTreeSet<RunId>> {
    state.messages.open_runs.get(&((Kind::Trigger, thread.trigger.clone()), thread.receiver.clone()))
}

/// Starts the run for the latest message of a thread. If there is no room for a run, the thread is unsent.
pub(super) fn send_or_keep(
    state: &mut State,
    receiver: &Name,
    message: Arc<Notification>,
    listed: Option<RunAlerts>,
) -> Option<RunId> {
    let thread = thread_for(receiver, &message, listed.as_ref());
    if message.status.is_of_incident() {
        state.messages.unsent.remove(&thread);
    }
    if queue_of(state, &thread).is_none_or(|runs| runs.len() < QUEUED_MAX) {
        let waiting_max = send::waiting_max(state, receiver);
        if let Some(run) = state.send_to(receiver, Arc::clone(&message), listed.clone(), waiting_max) {
            return Some(run);
        }
        receivers::note_failure(state, receiver, None);
        undelivered::count_given_up(state);
    }
    keep(state, thread, message, listed, None);
    None
}

/// Keeps the message of a run so that it can be sent again. Called before the run ends without the receiver accepting the message.
pub(super) fn keep_message_of(state: &mut State, id: RunId) {
    keep_with_refusal(state, id, None);
}

/// Keeps a refused message until its receiver is corrected. A recovery is dropped if the receiver never accepted a message about the alert.
pub(super) fn keep_refused_message_of(state: &mut State, id: RunId, receiver: &Name) {
    let Some(run) = state.run(id) else { return };
    let is_recovery =
        matches!(&run.cause, Cause::Notification(message) if message.status == Status::Recovered);
    let (alerts, left_out) = state.alerts_of_run(run);
    let mut incidents = alerts.iter().filter_map(|alert| state.incident(alert.incident?));
    let is_unheard = left_out == 0
        && !alerts.is_empty()
        && !incidents.any(|incident| check::has_accepted(receiver, incident));
    if !(is_recovery && is_unheard) {
        keep_with_refusal(state, id, Some(receivers::corrections(state, receiver)));
    }
}

/// Keeps the message of a run that the planner withdraws. It is called before the run is cancelled.
pub(super) fn keep_withdrawn_message_of(state: &mut State, id: RunId) {
    let objection = state.run(id).and_then(|run| Check::new(state).objection(run));
    if objection.is_none_or(|objection| !objection.is_final()) {
        keep_message_of(state, id);
    }
}

fn keep_with_refusal(state: &mut State, id: RunId, refused: Option<u32>) {
    let Some(run) = state.run(id).map(Arc::clone) else { return };
    let Cause::Notification(message) = &run.cause else { return };
    let Some(receiver) = run.steps.first().and_then(|step| step.action.as_ref()) else { return };
    let thread = thread_for(receiver, message, run.alerts.as_deref());
    if message.status.is_of_incident() && state.messages.unsent.contains(&thread) {
        return;
    }
    match successor(state, &thread, id) {
        Some(later) => state.note_message_replaced(id, later),
        None => keep(state, thread, Arc::clone(message), run.alerts.as_deref().cloned(), refused),
    }
}

impl State {
    /// Keeps the messages of the open runs. It is called before a restore cancels these runs.
    pub(crate) fn keep_queued_messages(&mut self) {
        for run in self.runs.open().clone() {
            if waiting_run(self, run).is_some() {
                keep_message_of(self, run);
            }
        }
        await_readings(self);
    }
}

/// Delays all unsent threads, because a restored control plane has yet to read its hosts.
pub(crate) fn await_readings(state: &mut State) {
    let since = state.globals.clock.elapsed + WAIT_AFTER_RESTORE;
    let threads: Vec<ThreadId> = state.messages.unsent.iter().map(|(thread, _)| thread.clone()).collect();
    for thread in threads {
        if let Some(unsent) = state.messages.unsent.get_mut(&thread) {
            unsent.since = since;
            unsent.is_requested = false;
        }
    }
}

/// The newest open run of a thread, if that is later than `id`.
fn successor(state: &State, thread: &ThreadId, id: RunId) -> Option<RunId> {
    let later = queue_of(state, thread)?.iter().rev().take_while(|other| **other > id);
    let mut runs = later.filter_map(|other| state.run(*other));
    runs.find(|run| thread_of(state, run).as_ref() == Some(thread)).map(|run| run.id)
}

fn keep(
    state: &mut State,
    thread: ThreadId,
    mut message: Arc<Notification>,
    listed: Option<RunAlerts>,
    refused: Option<u32>,
) {
    let is_composed = message.status != Status::Firing;
    if state.messages.unsent.settle() >= BYTES_MAX && is_composed {
        return;
    }
    if let Some(other) = state.messages.unsent.get(&thread).and_then(|unsent| unsent.composed.as_ref()) {
        merge(Arc::make_mut(&mut message), &other.message);
    }
    let since = state.globals.clock.elapsed;
    let unsent = Unsent {
        since,
        is_requested: false,
        composed: is_composed.then_some(Composed { message, listed }),
        refused,
    };
    if thread.key < FIRST_EVENT_KEY || is_wanted(state, &thread, &unsent) {
        state.messages.unsent.insert(thread, unsent);
    }
}

/// Counts the runs of both messages, and keeps the details of the newest.
fn merge(message: &mut Notification, other: &Notification) {
    message.failures = message.failures.saturating_add(other.failures);
    message.incident = message.incident.max(other.incident);
    message.details.extend_from_slice(&other.details);
    message.details.sort_by_key(|detail| detail.at);
    message.details.drain(..message.details.len().saturating_sub(Notification::DETAILS_MAX));
}

/// Returns how many incident timelines this change would update.
pub(crate) fn incidents_touched(state: &State, change: &DeliveryChange) -> usize {
    match change {
        DeliveryChange::Withdraw(id, _) => match queue_to_restart(state, *id) {
            Some((_, runs)) => cost_of_restart(state, &runs),
            None => waiting_run(state, *id).map_or(0, |run| state.incidents_awaiting(run.id)),
        },
        DeliveryChange::RetryNow(_) => 0,
        DeliveryChange::Send(thread) => {
            let listed = state
                .messages
                .unsent
                .get(thread)
                .and_then(|unsent| unsent.composed.as_ref()?.listed.as_ref());
            listed.map_or(0, |listed| listed.alerts.len())
        }
    }
}

/// Stores a change of the planner. The caller has to call [`State::dispatch`].
pub(crate) fn apply(state: &mut State, change: &DeliveryChange) {
    match change {
        DeliveryChange::Withdraw(id, reason) => {
            if let Some((receiver, runs)) = queue_to_restart(state, *id) {
                restart_queue(state, &receiver, &runs, reason);
            } else if waiting_run(state, *id).is_some() {
                versioned::keep_withdrawn(state, *id);
                state.runs.set_reason(*id, reason);
                let _ = state.cancel_run(*id);
            }
        }
        DeliveryChange::RetryNow(id) => {
            let task = waiting_run(state, *id).and_then(|run| state.task_of_message(run)).map(|task| task.id);
            if let Some(task) = task {
                state.retry_now(task);
            }
        }
        DeliveryChange::Send(thread) => send(state, thread),
    }
}

/// Returns a run and the runs behind it in its queue, if their action was edited and their receiver needs each message. Returns `None` if
/// they can't all get new runs at once. In that case, only the latest state is sent again.
fn queue_to_restart(state: &State, first: RunId) -> Option<(Name, Vec<Arc<Run>>)> {
    let head = waiting_run(state, first)?;
    let line = send::line_of(head)?;
    let (_, receiver) = &line;
    let is_edited = state.object(Kind::Action, receiver)?.meta.updated > head.created;
    if !is_edited || !check::reader_of(state, receiver).is_program() {
        return None;
    }
    let mut runs = Vec::new();
    for id in state.messages.open_runs.get(&line)?.range(first..) {
        let run = waiting_run(state, *id)?;
        // Do not restart the queue if the thread has a later unsent message, because a new run would replace that message.
        if thread_of(state, run).is_some_and(|thread| state.messages.unsent.contains(&thread)) {
            return None;
        }
        runs.push(Arc::clone(run));
    }
    if cost_of_restart(state, &runs) > INCIDENTS_A_PLAN_MAX {
        return None;
    }
    Some((receiver.clone(), runs))
}

/// Counts the runs and incident timelines that restarting these runs would change.
fn cost_of_restart(state: &State, runs: &[Arc<Run>]) -> usize {
    let mut cost = runs.len();
    for run in runs {
        cost += state.incidents_awaiting(run.id);
        cost += run.alerts.as_ref().map_or(0, |listed| listed.alerts.len());
    }
    cost
}

/// Replaces these runs by new ones with the present action, in the same order.
fn restart_queue(state: &mut State, receiver: &Name, runs: &[Arc<Run>], reason: &str) {
    // Cancel the newest run first. Otherwise the end of each run would start the next one.
    for run in runs.iter().rev() {
        state.runs.set_reason(run.id, reason);
        let _ = state.cancel_run(run.id);
    }
    for run in runs {
        if let Cause::Notification(message) = &run.cause {
            let composed = Composed { message: Arc::clone(message), listed: run.alerts.as_deref().cloned() };
            send_composed(state, receiver, &composed);
        }
    }
}

/// The open run of a message that no peer is sending now, and that no recipient has yet.
fn waiting_run(state: &State, id: RunId) -> Option<&Arc<Run>> {
    let run = state.run(id)?;
    let is_open = matches!(run.cause, Cause::Notification(_)) && run.finished.is_none();
    let waits =
        state.task_of_message(run).is_none_or(|task| task.state == TaskState::Queued && task.stage.is_none());
    (is_open && waits).then_some(run)
}

fn send(state: &mut State, thread: &ThreadId) {
    let Some(unsent) = state.messages.unsent.remove(thread) else { return };
    if !is_wanted(state, thread, &unsent) {
        return;
    }
    if let Some(composed) = &unsent.composed {
        return send_composed(state, &thread.receiver, composed);
    }
    // Composing looks at all alerts of the trigger, so it is left to the ticks, which limit that work.
    let since = state.globals.clock.elapsed;
    state
        .messages
        .unsent
        .insert(thread.clone(), Unsent { since, is_requested: true, composed: None, refused: None });
    if let Some(alerting) = state.messages.alerting.get_mut(&thread.trigger) {
        alerting.next_review = Elapsed(0);
    }
}

fn send_composed(state: &mut State, receiver: &Name, Composed { message, listed }: &Composed) {
    let Some(run) = send_or_keep(state, receiver, Arc::clone(message), listed.clone()) else { return };
    let alerts = listed.iter().flat_map(|listed| &listed.alerts);
    let incidents: BTreeSet<u64> = alerts.filter_map(|alert| alert.incident).collect();
    let mut entry = IncidentEntry::new(state.globals.clock.wall, EntryKind::Message, receiver.as_str());
    entry.run = Some(run);
    entry.output = message.title();
    for id in incidents {
        // Skip expired incidents. They would enter the index of awaited runs, but be missing from it after a restart.
        if state.incident(id).is_some() {
            state.add_entry(id, entry.clone());
        }
    }
}
