//! Records the failed deliveries of each receiver. [`crate::tasks::retry_pauses`] decides when a message is tried again.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::{receivers, versioned};
use crate::State;
use crate::peers::capabilities::able;
use crate::text::shorten;
use rscaler_command::{EndingResult, Outcome, Reply};
use rscaler_model::{
    Action, Actor, Cause, Kind, Name, Needs, PeerId, RunId, Task, TaskId, TaskState, Timestamp,
};
use rscaler_model::{level, stored};

const REASON_BYTES_MAX: usize = 1024;

/// The last failure of a receiver that has not accepted a message since.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Refusal {
    /// When the failures began.
    pub(crate) since: Timestamp,
    pub(crate) reason: String,
    /// The run of the failed message. It is `None` if the failure came from sending an alert again, or if a message was dropped.
    pub(crate) run: Option<RunId>,
}

/// Why the messages of an action don't get through.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DeliveryIssue {
    /// When the first failure happened.
    pub since: Timestamp,
    /// What went wrong the last time.
    pub reason: String,
    /// The run of that message. `None` if it has none, like an alert that is sent again.
    pub run: Option<RunId>,
    /// How many messages have failed and will be tried again, or have no peer to send them.
    pub waiting: u32,
}

pub(super) fn is_failure(state: TaskState) -> bool {
    matches!(state, TaskState::Failed | TaskState::TimedOut)
}

/// Why no peer can send the messages of a receiver.
#[derive(PartialEq, Eq, Debug, thiserror::Error)]
pub(crate) enum NoSender {
    #[error("no peer takes work")]
    NoWorkingPeer,
    #[error("no peer that takes work has the label `{}`", .0.join("`, `"))]
    NoPeerWithLabels(Vec<String>),
}

impl State {
    /// Whether executors may end with [`EndingResult::Refused`] or [`EndingResult::Postponed`], and alerts are sent again. This is true
    /// once all peers support it.
    pub(crate) fn tracks_deliveries(&self) -> bool {
        self.level_in_log() >= level::DELIVERIES
    }

    /// The action that sends a task's message, and whether a person has started it.
    pub(super) fn receiver_of(&self, task: &Task) -> Option<(&Name, bool)> {
        let run = self.runs.by_id().get(&task.run)?;
        let step = run.steps.get(task.step as usize)?;
        if !self.plan(&step.plan)?.kind.content().is_message() {
            return None;
        }
        let receiver = step.action.as_ref()?;
        Some((receiver, matches!(self.first_cause(run), Cause::Person(_))))
    }

    /// Called when an attempt to send a message has ended.
    pub(crate) fn note_delivery(&mut self, id: TaskId, state: TaskState, result: Option<EndingResult>) {
        let Some(task) = self.tasks.by_id().get(&id).map(Arc::clone) else { return };
        let Some((receiver, is_watched)) = self.receiver_of(&task) else { return };
        let receiver = receiver.clone();
        versioned::attempt_ended(self, &receiver, &task, result);
        if is_watched && state == TaskState::Succeeded {
            versioned::note_correction(self, &receiver);
        }
        let run = task.run;
        let reason = task.reason.clone().unwrap_or_default();
        match state {
            // A delivery that succeeded with a reason was refused for some of its recipients.
            TaskState::Succeeded if !reason.is_empty() && !is_watched => {
                self.note_refusal(receiver, &reason, Some(run))
            }
            TaskState::Succeeded => drop(self.messages.refusals.remove(&receiver)),
            // The failure of a manual test is not recorded, because the person who started it sees the result.
            TaskState::Failed | TaskState::TimedOut if !is_watched => {
                self.note_refusal(receiver, &reason, Some(run))
            }
            _ => {}
        }
    }

    pub(crate) fn note_resending(
        &mut self,
        sender: &Actor,
        receiver: &Name,
        failure: Option<&str>,
    ) -> Outcome {
        if let Actor::Peer(peer) = sender {
            versioned::resending_ended(self, receiver, *peer, failure);
        }
        match failure {
            Some(reason) => self.note_refusal(receiver.clone(), reason, None),
            None => drop(self.messages.refusals.remove(receiver)),
        }
        Ok(Reply::Done)
    }

    /// Records that a message was dropped because it got no run. Only the event has the details, because some users who can see the action
    /// may not read them.
    pub(crate) fn note_dropped(&mut self, receiver: &Name) {
        if self.tracks_deliveries() {
            let reason = "a message was dropped, because no run could be started for it; the events say why";
            self.note_refusal(receiver.clone(), reason, None);
        }
    }

    fn note_refusal(&mut self, receiver: Name, reason: &str, run: Option<RunId>) {
        if self.object(Kind::Action, &receiver).is_some() {
            let since =
                self.messages.refusals.get(&receiver).map_or(self.globals.clock.wall, |old| old.since);
            self.messages
                .refusals
                .insert(receiver, Refusal { since, reason: shorten(reason, REASON_BYTES_MAX), run });
        }
    }

    pub(crate) fn forget_refusals_of_deleted_actions(&mut self) {
        let names = self.messages.refusals.iter().map(|(name, _)| name);
        let names = names.chain(self.messages.receivers.iter().map(|(name, _)| name));
        let gone = names.filter(|name| self.object(Kind::Action, name).is_none());
        for name in gone.cloned().collect::<Vec<_>>() {
            self.messages.refusals.remove(&name);
            self.messages.receivers.remove(&name);
        }
    }

    pub(crate) fn refusals(&self) -> impl Iterator<Item = (&Name, &Refusal)> {
        self.messages.refusals.iter().map(|(name, refusal)| (name, &**refusal))
    }

    /// Whether the last delivery of an action failed.
    pub fn is_refusing(&self, receiver: &Name) -> bool {
        self.messages.refusals.contains(receiver)
    }

    /// Chooses the peer that should send the messages of the action `name`, or returns why no peer can. The peer must take work and have
    /// the action's `peer_labels`.
    pub(crate) fn sender_of(&self, name: &Name, action: &Action) -> Result<PeerId, NoSender> {
        let sessions = self.working_sessions();
        let needs = Needs::from_iter(action.peer_labels.iter().cloned());
        let peers = able(&sessions, |(_, session)| &session.capabilities, &needs);
        receivers::best_sender(self, name, peers.iter().map(|one| one.0)).ok_or_else(|| {
            if needs.is_empty() {
                NoSender::NoWorkingPeer
            } else {
                NoSender::NoPeerWithLabels(Vec::from_iter(needs))
            }
        })
    }

    /// Returns the actions whose last message was not accepted, that have failed messages to retry, or whose messages no peer can send. It
    /// reads all unfinished tasks, so `apply` must not call it.
    pub fn delivery_issues(&self) -> BTreeMap<Name, DeliveryIssue> {
        let mut issues = BTreeMap::new();
        for (receiver, refusal) in self.messages.refusals.iter() {
            let Refusal { since, reason, run } = Refusal::clone(refusal);
            issues.insert(receiver.clone(), DeliveryIssue { since, reason, run, waiting: 0 });
        }
        for task in self.open_tasks() {
            let mut failures = task.history.iter().filter(|one| is_failure(one.state));
            let Some(first) = failures.next() else { continue };
            let Some((receiver, false)) = self.receiver_of(task) else { continue };
            let issue = issues.entry(receiver.clone()).or_insert_with(|| DeliveryIssue {
                since: first.finished,
                reason: failures.next_back().unwrap_or(first).reason.clone().unwrap_or_default(),
                run: Some(task.run),
                waiting: 0,
            });
            issue.since = issue.since.min(first.finished);
            issue.waiting += 1;
        }
        for (thread, unsent) in self.messages.unsent.iter() {
            if let Some(issue) = issues.get_mut(&thread.receiver) {
                issue.waiting += u32::from(!unsent.is_requested && unsent.refused.is_none());
            }
        }
        // Also look for messages that no peer can send. They have no attempt, so no failure is recorded for them.
        for ((_, receiver), runs) in &self.messages.open_runs {
            let Some(run) = runs.first().and_then(|run| self.run(*run)) else { continue };
            let Some(id) = run.steps.first().and_then(|step| step.tasks.iter().next()) else { continue };
            let Some(task) = self.tasks.by_id().get(&id).filter(|task| task.state == TaskState::Queued)
            else {
                continue;
            };
            let Some(Err(reason)) = self.action_of(id).map(|action| self.sender_of(receiver, &action)) else {
                continue;
            };
            let first = DeliveryIssue { since: run.created, reason: String::new(), run: None, waiting: 0 };
            let issue = issues.entry(receiver.clone()).or_insert(first);
            issue.reason = reason.to_string();
            issue.run = Some(run.id);
            issue.waiting += u32::from(!task.history.iter().any(|one| is_failure(one.state)));
        }
        for (receiver, since, reason) in self.announcements_without_sender() {
            issues.entry(receiver.clone()).or_insert(DeliveryIssue { since, reason, run: None, waiting: 0 });
        }
        issues
    }
}
