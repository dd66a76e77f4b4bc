//! Sends messages. Each message is a run of its receiver's action. So it is committed before the first attempt, survives the failure of the
//! sending peer, and records why it failed.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use super::{check, schedules, versioned};
use crate::State;
use crate::history::NewFact;
use crate::release_source::failed_release;
use crate::triggers::firing;
use rscaler_model::{
    Action, Actor, Cause, Detail, Evidence, FactDetail, FactType, Kind, Name, Notification, Occasion,
    OnFailure, Retry, RetryOn, Run, RunAlerts, RunId, RunState, Scope, SeriesId, SeriesKey, Status, Target,
    Task, TaskId, Timestamp,
};

/// At most this many messages can wait behind an undelivered one.
pub(super) const WAITING_MAX: usize = 5;
/// At most this many messages can wait behind an undelivered one, if the receiver needs each message.
const WAITING_FOR_PROGRAM_MAX: usize = 50;
/// Once this many runs are open, `WAITING_MAX` applies to every receiver, so that a dead webhook leaves room for pages and repairs.
const MANY_OPEN_RUNS: usize = 1_000;
/// The reason that is recorded when a newer message cancels an older one.
const REPLACED: &str = "a newer message has replaced it";

impl State {
    /// Returns the receivers that an object names in `own`. If `own` is `None`, returns the receivers from the settings.
    pub(crate) fn receivers<'a>(&'a self, own: Option<&'a [Name]>) -> &'a [Name] {
        own.unwrap_or(&self.settings().notify)
    }

    /// Starts the run that sends a message to a receiver. The caller has to call [`State::dispatch`].
    pub(super) fn send_to(
        &mut self,
        receiver: &Name,
        message: Arc<Notification>,
        alerts: Option<RunAlerts>,
        waiting_max: usize,
    ) -> Option<RunId> {
        let (kind, name) = message.source.clone();
        let line = (message.source.clone(), receiver.clone());
        self.make_room_in(&line, message.status, alerts.as_ref().map_or(0, |listed| listed.key), waiting_max);
        let cause = Cause::Notification(Arc::clone(&message));
        let scope = Scope { cluster: message.cluster.clone(), node: None };
        let run = self.plan_named(receiver, &Target::Nowhere, OnFailure::Stop).and_then(|step| {
            let step = step.part(Arc::new(persistent(step.action())), &Target::Nowhere, false);
            self.create_run_for(alerts, cause, scope, vec![step], None)
        });
        match &run {
            Ok(run) if self.runs.open().contains(run) => {
                self.messages.open_runs.entry(line).or_default().insert(*run);
            }
            Ok(_) => {}
            Err(why) => {
                let fact = NewFact::new(FactType::NotificationDropped)
                    .cluster(&message.cluster)
                    .object(kind, &name)
                    .with(FactDetail::Action(receiver.clone()))
                    .with(FactDetail::Summary(message.title()))
                    .reason(&why.message);
                self.record(Actor::System, fact);
                self.note_dropped(receiver);
            }
        }
        run.ok()
    }

    /// If many messages wait for a receiver that is down, cancels the oldest one that a new one with `status` and `key` makes needless.
    fn make_room_in(&mut self, line: &Line, status: Status, key: u64, waiting_max: usize) {
        let Some(runs) = self.messages.open_runs.get(line).filter(|runs| runs.len() > waiting_max) else {
            return;
        };
        let mut later = runs.iter().skip(1).copied();
        let Some(id) = later.find(|id| self.is_replaceable(*id, status, key)) else { return };
        self.drop_run(id, REPLACED);
    }

    /// Whether a new message with `status` and `key` can replace the message of this run.
    fn is_replaceable(&self, id: RunId, status: Status, key: u64) -> bool {
        let Some(run) = self.run(id) else { return false };
        let Cause::Notification(old) = &run.cause else { return false };
        self.key_of_message(run) == key && old.status.is_of_incident() == status.is_of_incident()
    }

    /// Whether a run waits until the earlier messages to the same receiver have ended. This ensures that a recovery never arrives before
    /// its firing.
    pub(crate) fn waits_for_message(&self, run: &Run) -> bool {
        line_of(run)
            .and_then(|line| self.messages.open_runs.get(&line)?.first().copied())
            .is_some_and(|first| first < run.id)
    }

    /// Called when a run has ended. If it sent a message, the next message in its queue starts. If another kind of run has failed, its
    /// failure is gathered for a message.
    pub(crate) fn notify_after(&mut self, id: RunId) {
        let Some(run) = self.runs.by_id().get(&id).map(Arc::clone) else { return };
        self.note_run_ended(&run);
        if matches!(run.cause, Cause::Notification(_)) {
            self.start_next_message(&run);
            if run.state == RunState::Failed {
                versioned::message_failed(self, &run);
            }
        } else if run.state == RunState::Failed {
            self.notify_of_failure(&run);
        } else if run.state == RunState::Succeeded
            && let Some(schedule) = self.first_cause(&run).schedule().cloned()
            && failed_release(self, &run).is_none()
        {
            schedules::resolve(self, &schedule, Occasion::Change);
        }
    }

    /// Called when a task reports a stage. For a message, this means that some recipients have it. The message then leaves its queue, so
    /// that later messages need not wait for the remaining recipients. Only the newest few partly delivered messages are retried.
    pub(crate) fn note_partial_delivery(&mut self, task: TaskId) {
        let Some(run) =
            self.tasks.by_id().get(&task).and_then(|task| self.runs.by_id().get(&task.run)).map(Arc::clone)
        else {
            return;
        };
        let Some(line) = line_of(&run) else { return };
        self.start_next_message(&run);
        let open = self.runs.open().iter().filter_map(|id| self.runs.by_id().get(id));
        let partial =
            open.filter(|run| self.is_partly_delivered(run) && line_of(run).as_ref() == Some(&line));
        let partial: BTreeSet<RunId> = partial.map(|run| run.id).collect();
        for id in partial.into_iter().rev().skip(1 + WAITING_MAX) {
            self.runs.set_reason(id, REPLACED);
            let _ = self.cancel_run(id);
        }
    }

    pub(super) fn is_partly_delivered(&self, run: &Run) -> bool {
        self.task_of_message(run).is_some_and(|task| task.stage.is_some())
    }

    /// Returns the task that sends a run's message. Returns `None` while the run waits behind earlier messages.
    pub(super) fn task_of_message(&self, run: &Run) -> Option<&Arc<Task>> {
        self.task(run.steps.first()?.tasks.iter().next()?)
    }

    fn start_next_message(&mut self, ended: &Run) {
        let Some(line) = line_of(ended) else { return };
        let Some(runs) = self.messages.open_runs.get_mut(&line) else { return };
        if !runs.remove(&ended.id) {
            return;
        }
        match runs.first().copied() {
            None => drop(self.messages.open_runs.remove(&line)),
            Some(next) if next > ended.id => self.start_step(next, 0),
            Some(_) => {}
        }
    }

    /// Returns the message that a task must send. `None` if neither a trigger nor a notification caused its run.
    pub fn notification_of(&self, task: &Task) -> Option<Arc<Notification>> {
        let run = self.run(task.run)?;
        match self.first_cause(run) {
            Cause::Notification(message) => Some(Arc::clone(message)),
            Cause::Trigger { trigger, evidence } => {
                let mut message = Notification::new(
                    (Kind::Trigger, trigger.clone()),
                    run.scope.cluster.clone(),
                    Status::Firing,
                    run.created,
                );
                message.occasion = Occasion::Step;
                message.firing.add(run.scope.node.as_ref());
                message.details.extend(self.detail_of_firing(run, trigger, evidence));
                Some(Arc::new(message))
            }
            _ => None,
        }
    }

    /// Describes why a trigger has started this run: by the evidence for its conditions, or else by the run's first alert.
    fn detail_of_firing(&self, run: &Run, trigger: &Name, evidence: &[Evidence]) -> Option<Detail> {
        let node = run.scope.node.clone();
        if let Some(conditions) = self.conditions_of(trigger) {
            return Some(firing::detail(conditions, node, evidence, run.created, Some(run.id)));
        }
        let text = self.alerts_of_run(run).0.first()?.alert.summary();
        Some(Detail { node, text, at: run.created, series: None, run: Some(run.id) })
    }

    /// The samples of a series from `from` up to now, for the graph in a message.
    pub fn samples_since(&self, series: &SeriesKey, from: Timestamp) -> Vec<(i64, f64)> {
        let id = self.series.id(series.parts()).or_else(|| self.series_shown_as(series));
        id.map_or_else(Vec::new, |id| self.series.window(id, from.0, i64::MAX))
    }

    /// Finds a series with labels by the key under which it is shown.
    fn series_shown_as(&self, shown: &SeriesKey) -> Option<SeriesId> {
        let all = self.series.of_counter_on(&shown.counter, &shown.node);
        all.into_iter().find(|id| self.series.key(*id).is_some_and(|key| *key.shown() == *shown))
    }

    pub(crate) fn index_messages(&mut self) {
        for run in self.runs.by_id().iter().map(|(_, run)| run).filter(|run| run.finished.is_none()) {
            if let Some(line) = line_of(run)
                && !self.is_partly_delivered(run)
            {
                self.messages.open_runs.entry(line).or_default().insert(run.id);
            }
        }
    }
}

/// Identifies a queue of messages by their source and the action that sends them. The messages of one queue are sent in order.
pub(crate) type Line = ((Kind, Name), Name);

pub(super) fn line_of(run: &Run) -> Option<Line> {
    let Cause::Notification(message) = &run.cause else { return None };
    Some((message.source.clone(), run.steps.first()?.action.clone()?))
}

/// Returns how many messages may wait behind the first one in a queue of this receiver.
pub(super) fn waiting_max(state: &State, receiver: &Name) -> usize {
    if check::reader_of(state, receiver).is_program() && state.runs.open().len() < MANY_OPEN_RUNS {
        WAITING_FOR_PROGRAM_MAX
    } else {
        WAITING_MAX
    }
}

/// Returns the action with retries for about 40 minutes, unless it has its own. Nobody is there to retry a notification by hand.
fn persistent(action: &Action) -> Action {
    let retry =
        Retry { attempts: 10, backoff: Duration::from_secs(5), on: vec![RetryOn::Failed, RetryOn::TimedOut] };
    Action { retry: if action.retry.attempts > 1 { action.retry.clone() } else { retry }, ..action.clone() }
}
