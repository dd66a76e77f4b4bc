//! Queues the runs of triggers that fired when there was no room for another run, also because of their `at_once` or of a repair on the
//! same host. These runs begin at later ticks, the oldest firing first.
//!
//! If an alarm fires again before its run has begun, only the latest firing gets a run. The cooldown is counted from the start
//! of the run. No run begins during a maintenance window: the trigger is then held back as if it fired now, and fires when
//! the window ends, if its condition still holds.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::versioned;
use super::window_names::window_name;
use super::windows::{OpenWindows, WindowTarget};
use crate::limits::DUE_RUNS_BYTES;
use crate::{Notice, State};
use rscaler_command::{Rejection, RejectionKind};
use rscaler_decide::watch::AlarmKey;
use rscaler_model::holds::TriggerHold;
use rscaler_model::{
    Actor, Alert, Cause, EventId, Evidence, Name, RunId, RunOwner, Scope, Timestamp, WindowPart, stored,
};

/// One tick begins, or tries to begin, at most this many runs.
const BEGUN_MAX: usize = if cfg!(test) { 32 } else { 500 };

/// A firing whose run can't begin yet, because a limit on runs is reached.
#[stored(fields = 4)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct DueRun {
    pub(crate) trigger: Name,
    /// The alarm that fired.
    pub(crate) unit: AlarmKey,
    /// The node whose subject fired.
    pub(crate) node: Option<Name>,
    pub(crate) evidence: Vec<Evidence>,
}

impl State {
    /// Begins the run of a firing. If the trigger has given up, its receivers are notified.
    pub(crate) fn begin_run_of(&mut self, due: &DueRun) -> Result<RunId, Rejection> {
        let alert = versioned::alert_of_due(self, due);
        if let Err(why) = self.check_rate_limits(due) {
            if why.kind == RejectionKind::Conflict {
                self.notify_of_giving_up(&due.trigger, due.node.clone(), alert.as_deref(), &why.message);
            }
            return Err(why);
        }
        let Some(trigger) = self.trigger(&due.trigger) else {
            return Err(Rejection::not_found("trigger", &due.trigger));
        };
        let cluster = alert.as_ref().and_then(|alert| alert.cluster.as_ref()).or(trigger.only_cluster());
        let scope = Scope { cluster: cluster.cloned(), node: due.node.clone() };
        let steps = self.plan_steps_in(&scope, &trigger.steps, trigger.job.as_ref())?;
        let cause = Cause::Trigger { trigger: due.trigger.clone(), evidence: due.evidence.clone() };
        let alerts = versioned::alerts_of_repair(self, due, alert);
        let run = self.create_run_for(alerts, cause, scope, steps, None)?;
        self.count_repair(due);
        self.forget_due_run(&(due.trigger.clone(), due.unit.clone()));
        Ok(run)
    }

    /// The hold on `part` of a firing. If `part` is `None`, the hold on the whole firing.
    pub(crate) fn hold_of_due(&self, due: &DueRun, part: Option<WindowPart>) -> Option<TriggerHold> {
        let alert = versioned::alert_of_due(self, due);
        let cluster = self.trigger(&due.trigger)?.only_cluster();
        let about = match &alert {
            Some(alert) => WindowTarget::of_alert(&due.trigger, alert),
            None => {
                WindowTarget { trigger: Some(&due.trigger), cluster, node: due.node.as_ref(), alert: None }
            }
        };
        let windows = OpenWindows::new(self);
        part.map_or_else(|| windows.of_firing(about), |part| windows.of_part(part, about))
    }

    /// Whether an alarm has fired and not recovered.
    pub(crate) fn is_raised(&self, trigger: &Name, unit: &AlarmKey) -> bool {
        // Prefer the watch, because it is newer than the stored rows while a log entry is being applied.
        let alarm = match self.working_watch(trigger) {
            Some(watch) => watch.alarm(unit),
            None => self.triggers.alarms.get(&(trigger.clone(), unit.clone())).map(|alarm| &**alarm),
        };
        alarm.is_some_and(|alarm| alarm.raised)
    }

    /// Marks the steps of an alarm as held back, so that they start again when `hold` ends.
    pub(crate) fn hold_steps(&mut self, trigger: &Name, unit: &AlarmKey, hold: &TriggerHold) {
        if let Some(watch) = self.triggers.watching.watches.get_mut(trigger) {
            watch.hold_steps(unit, window_name(hold));
        }
        self.store_changes([trigger.clone()]);
    }

    /// Begins the run of a firing whose steps a maintenance window has held back until now.
    pub(crate) fn begin_held_run(&mut self, due: DueRun) {
        if self.trigger(&due.trigger).is_none_or(|trigger| !trigger.has_steps()) {
            return;
        }
        let run = self.begin_run_of(&due);
        if run.as_ref().is_err_and(|why| why.kind == RejectionKind::TooMany) {
            self.keep_due_run(due.clone());
        }
        self.record_late_run(&due, run);
    }

    fn record_late_run(&mut self, due: &DueRun, run: Result<RunId, Rejection>) {
        let cooldown_start = versioned::late_cooldown_start(self, due);
        let Some(watch) = self.triggers.watching.watches.get_mut(&due.trigger) else { return };
        match run {
            Ok(run) => watch.record_late_run(&due.unit, run, cooldown_start),
            Err(why) => watch.record_run(&due.unit, Err(why.message)),
        }
    }

    /// Keeps a firing until there is room for its run. Returns false if too many firings wait already.
    pub(crate) fn keep_due_run(&mut self, due: DueRun) -> bool {
        let alarm = (due.trigger.clone(), due.unit.clone());
        if !self.triggers.due_by_alarm.contains_key(&alarm)
            && self.triggers.settle_due_runs() >= DUE_RUNS_BYTES
        {
            return false;
        }
        // This is the number of the event that will record the firing, so the rows are in the order of the firings.
        let next = EventId(self.globals.next_event + 1);
        let id = *self.triggers.due_by_alarm.entry(alarm).or_insert(next);
        self.triggers.due_of.entry(due.trigger.clone()).or_default().insert(id);
        self.triggers.due_runs.insert(id, due);
        true
    }

    pub(crate) fn forget_due_run(&mut self, alarm: &(Name, AlarmKey)) {
        let Some(id) = self.triggers.due_by_alarm.remove(alarm) else { return };
        self.triggers.due_runs.remove(&id);
        if let Some(due) = self.triggers.due_of.get_mut(&alarm.0) {
            due.remove(&id);
            if due.is_empty() {
                self.triggers.due_of.remove(&alarm.0);
            }
        }
    }

    /// Deletes up to `max` waiting runs of a trigger that was deleted or that watches something else now. Returns how many.
    pub(crate) fn forget_due_runs(&mut self, trigger: &Name, max: usize) -> usize {
        let of_trigger = self.triggers.due_by_alarm.range((trigger.clone(), None)..);
        let alarms = of_trigger.map(|(alarm, _)| alarm).take_while(|(name, _)| name == trigger);
        let alarms: Vec<_> = alarms.take(max).cloned().collect();
        alarms.iter().for_each(|alarm| self.forget_due_run(alarm));
        alarms.len()
    }

    /// Begins waiting runs if there is room now: the oldest firing first, except those of triggers that have used up their
    /// share.
    pub(crate) fn begin_due_runs(&mut self) {
        // If there is no room for an owner without any runs, there is none for any trigger.
        let without_runs = RunOwner::Actor(Actor::System);
        if self.triggers.due_runs.is_empty() || self.runs.shares().check_run(&without_runs, 0).is_err() {
            return;
        }
        let triggers = self.triggers.due_of.iter();
        let mut next: BTreeSet<(EventId, Name)> =
            triggers.filter_map(|(trigger, due)| Some((*due.first()?, trigger.clone()))).collect();
        let mut checked = 0;
        while checked < BEGUN_MAX
            && let Some((id, trigger)) = next.pop_first()
        {
            checked += 1;
            if self.begin_due_run(id) {
                let oldest =
                    self.triggers.due_of.get(&trigger).and_then(|due| due.range(EventId(id.0 + 1)..).next());
                next.extend(oldest.map(|id| (*id, trigger)));
            }
        }
    }

    /// Begins a waiting run, or drops it if its node is gone or in maintenance. Returns false if all runs of its trigger have to
    /// wait longer.
    fn begin_due_run(&mut self, id: EventId) -> bool {
        let Some(due) = self.triggers.due_runs.get(&id).map(Arc::clone) else { return false };
        let waits = self.triggers.watched.get(&due.trigger).is_none_or(|row| row.waits);
        let owner = RunOwner::Trigger(due.trigger.clone());
        if waits || self.runs.shares().check_run(&owner, 0).is_err() {
            return false;
        }
        let alarm = (due.trigger.clone(), due.unit.clone());
        let is_host_busy = versioned::repair_at_work(self, &due.trigger, due.node.as_ref()).is_some();
        let is_wanted = self.trigger(&due.trigger).is_some_and(|trigger| {
            // The problem may have ended while the run waited for other repairs.
            let is_over =
                (trigger.at_once.is_some() || is_host_busy) && !self.is_raised(&due.trigger, &due.unit);
            trigger.has_steps() && !is_over
        });
        if !is_wanted || due.node.as_ref().is_some_and(|node| self.node(node).is_none()) {
            self.forget_due_run(&alarm);
            return true;
        }
        if is_host_busy {
            return true;
        }
        if let Some(hold) = self.hold_of_due(&due, None) {
            self.forget_due_run(&alarm);
            let mut found = Vec::new();
            if let Some(watch) = self.triggers.watching.watches.get_mut(&due.trigger) {
                watch.hold_due(&due.unit, due.node.as_ref(), window_name(&hold), &mut found);
            }
            self.carry_out(found.into_iter().map(|found| (due.trigger.clone(), found)).collect());
        } else if let Some(hold) = self.hold_of_due(&due, Some(WindowPart::Steps)) {
            self.forget_due_run(&alarm);
            if let Some(watch) = self.triggers.watching.watches.get_mut(&due.trigger) {
                watch.hold_steps(&due.unit, window_name(&hold));
            }
        } else {
            let has_given_up =
                self.check_rate_limits(&due).is_err_and(|why| why.kind == RejectionKind::Conflict);
            let run = self.begin_run_of(&due);
            if run.is_err() && !has_given_up {
                return false;
            }
            self.forget_due_run(&alarm);
            self.record_late_run(&due, run);
        }
        self.notify(Notice::Trigger(due.trigger.clone()));
        self.store_changes([due.trigger.clone()]);
        true
    }

    pub(crate) fn index_due_runs(&mut self) {
        for (id, due) in self.triggers.due_runs.iter() {
            self.triggers.due_by_alarm.insert((due.trigger.clone(), due.unit.clone()), *id);
            self.triggers.due_of.entry(due.trigger.clone()).or_default().insert(*id);
        }
    }
}

/// Returns the alert that a run is for: the first one of its alarm and host whose steps no window holds back, or else the first one.
pub(super) fn alert_of_due(state: &State, due: &DueRun) -> Option<Arc<Alert>> {
    let watch = state.triggers.watching.watches.get(&due.trigger)?;
    let windows = OpenWindows::new(state);
    let mut first = None;
    for subject in watch.active_of(&due.unit).filter(|subject| watch.node_of(subject) == due.node.as_ref()) {
        if windows.of_subject(Some(WindowPart::Steps), &due.trigger, subject).is_none() {
            return state.alert_of(&due.trigger, subject);
        }
        first = first.or(Some(subject));
    }
    state.alert_of(&due.trigger, first?)
}

/// When the cooldown begins if a run starts later than its firing.
pub(super) fn late_cooldown_start(state: &State, due: &DueRun) -> Timestamp {
    let now = state.globals.clock.wall;
    if state.trigger(&due.trigger).is_some_and(|trigger| !trigger.cooldown.is_zero()) {
        return now;
    }
    // Without a cooldown, keep the time of the firing. A later start would stop samples taken before it from firing the trigger.
    let watch = state.triggers.watching.watches.get(&due.trigger);
    watch.and_then(|watch| watch.alarm(&due.unit)?.fired).unwrap_or(now)
}
