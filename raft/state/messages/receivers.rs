//! How the latest attempts to reach each receiver have ended, and which peer should try next.

use serde::{Deserialize, Serialize};

use super::deliveries::is_failure;
use super::send::line_of;
use super::{unsent, versioned};
use crate::State;
use rscaler_command::EndingResult;
use rscaler_decide::place::Candidate;
use rscaler_model::{ActionKind, Elapsed, Kind, Name, PeerId, Run, Task, TaskId, TaskState, stored};

#[stored(fields = 4)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct ReceiverRecord {
    /// Since when the attempts have been failing. It is `None` if the receiver has accepted the last attempt.
    pub(crate) failing_since: Option<Elapsed>,
    pub(crate) last_failure: Elapsed,
    /// When the pauses that the receiver has asked for end.
    pub(crate) busy_until: Elapsed,
    /// The peers whose last attempt has failed, in the order of these failures.
    pub(crate) failed_peers: Vec<PeerId>,
    /// Counts the corrections of the receiver: changes of its action or of one of its secrets, and test messages from a person that it has
    /// accepted.
    #[since(rscaler_model::level::ONE_CHECK)]
    pub(crate) corrections: u32,
}

/// The first peer that has not failed to reach a receiver, or else the one whose failure is oldest.
pub(super) fn best_sender(
    state: &State,
    receiver: &Name,
    peers: impl Iterator<Item = PeerId>,
) -> Option<PeerId> {
    let record = state.messages.receivers.get(receiver);
    peers.min_by_key(|peer| {
        record.and_then(|record| record.failed_peers.iter().position(|failed| failed == peer))
    })
}

impl State {
    /// The peer that should send a task's message. `None` for other tasks, and if no peer has failed to reach the receiver.
    pub(crate) fn preferred_sender(&self, task: TaskId, able: &[Candidate]) -> Option<PeerId> {
        let (receiver, _) = self.receiver_of(self.task(task)?)?;
        if self.messages.receivers.get(receiver)?.failed_peers.is_empty() {
            return None;
        }
        best_sender(
            self,
            receiver,
            able.iter().filter(|candidate| candidate.has_room()).map(|candidate| candidate.peer),
        )
    }
}

/// If a run sends a notification to a receiver that has asked for a pause: the end of that pause.
pub(crate) fn busy_until(state: &State, run: &Run) -> Option<Elapsed> {
    let (_, receiver) = line_of(run)?;
    let record = state.messages.receivers.get(&receiver)?;
    let is_busy = record.failing_since.is_some() && record.busy_until > state.globals.clock.elapsed;
    is_busy.then_some(record.busy_until)
}

/// Records the result of a delivery attempt. `task` already has the attempt in its history, and is queued if another attempt follows. Its
/// run is still open.
pub(super) fn attempt_ended(state: &mut State, receiver: &Name, task: &Task, result: Option<EndingResult>) {
    let Some(attempt) = task.history.last() else { return };
    if attempt.state == TaskState::Succeeded {
        note_acceptance(state, receiver, attempt.peer);
        state.note_message_accepted(task.run);
        return;
    }
    if result == Some(EndingResult::Refused) {
        return versioned::note_refusal(state, receiver, task, attempt.peer);
    }
    if is_failure(attempt.state) {
        note_failure(state, receiver, Some(attempt.peer));
    }
    if matches!(result, Some(EndingResult::Postponed { .. }))
        && let Some(record) = state.messages.receivers.get_mut(receiver)
    {
        record.busy_until = record.busy_until.max(task.not_before);
    }
    let is_given_up = task.state != TaskState::Queued && !task.cancel_requested;
    // A mail that has reported a stage has reached some recipients. It is not kept for resending, because they would get duplicates.
    if is_given_up && task.stage.is_none() {
        unsent::keep_message_of(state, task.run);
    }
}

/// Records the result of sending a heartbeat, or of sending alerts to an Alertmanager again.
pub(super) fn resending_ended(state: &mut State, receiver: &Name, peer: PeerId, failure: Option<&str>) {
    match failure {
        Some(_) => note_failure(state, receiver, Some(peer)),
        None => note_acceptance(state, receiver, peer),
    }
}

/// A refused message waits until its receiver is corrected. But a mail relay may refuse only one peer's address, so each peer
/// tries a mail once. A mail that has reached some recipients is not sent again.
pub(super) fn note_refusal(state: &mut State, receiver: &Name, task: &Task, peer: PeerId) {
    let Some(action) = state.action_of(task.id) else { return };
    let is_mail = matches!(action.kind, ActionKind::Email(_));
    let record = with_failed_peer(state, receiver, is_mail.then_some(peer));
    let failed = record.failed_peers.clone();
    state.messages.receivers.insert(receiver.clone(), record);
    if task.stage.is_some() || task.cancel_requested {
        return;
    }
    let has_untried_peer =
        is_mail && state.sender_of(receiver, &action).is_ok_and(|next| !failed.contains(&next));
    let is_edited = state.action(receiver).is_some_and(|present| present.kind != action.kind);
    if has_untried_peer || is_edited {
        unsent::keep_message_of(state, task.run);
    } else {
        unsent::keep_refused_message_of(state, task.run, receiver);
    }
}

pub(super) fn corrections(state: &State, receiver: &Name) -> u32 {
    state.messages.receivers.get(receiver).map_or(0, |record| record.corrections)
}

/// Counts a correction of a receiver, so that the planner sends the messages that the receiver has refused.
pub(super) fn note_correction(state: &mut State, receiver: &Name) {
    if let Some(record) = state.messages.receivers.get_mut(receiver) {
        record.corrections = record.corrections.wrapping_add(1);
    }
}

/// Called when an action or a secret has changed.
pub(crate) fn object_changed(state: &mut State, changed: &(Kind, Name)) {
    let mut corrected = Vec::from_iter(state.messages.receivers.iter().map(|(name, _)| name.clone()));
    corrected.retain(|name| {
        let references = state.spec(Kind::Action, name).map(|spec| spec.references()).unwrap_or_default();
        *changed == (Kind::Action, name.clone()) || references.iter().any(|(used, _)| used == changed)
    });
    for receiver in corrected {
        versioned::note_correction(state, &receiver);
    }
}

/// Returns a copy of a receiver's record, with `peer` moved to the end of the failed peers.
pub(super) fn with_failed_peer(state: &State, receiver: &Name, peer: Option<PeerId>) -> ReceiverRecord {
    let mut record = state
        .messages
        .receivers
        .get(receiver)
        .map(|record| ReceiverRecord::clone(record))
        .unwrap_or_default();
    record.failed_peers.retain(|failed| Some(*failed) != peer && state.peer(*failed).is_some());
    record.failed_peers.extend(peer);
    record
}

fn note_acceptance(state: &mut State, receiver: &Name, peer: PeerId) {
    if let Some(record) = state.messages.receivers.get_mut(receiver) {
        record.failing_since = None;
        record.failed_peers.retain(|failed| *failed != peer);
    }
}

/// Records a failed attempt to reach a receiver. `peer` is `None` if the message got no run.
pub(super) fn note_failure(state: &mut State, receiver: &Name, peer: Option<PeerId>) {
    let now = state.globals.clock.elapsed;
    let mut record = with_failed_peer(state, receiver, peer);
    record.failing_since.get_or_insert(now);
    record.last_failure = now;
    state.messages.receivers.insert(receiver.clone(), record);
}
