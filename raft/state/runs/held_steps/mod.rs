//! Holds back a step in the run of a trigger that has fired: during a mute or a cordon, until other peers have confirmed a
//! failed reading, and while other runs of the trigger use up the `parallelism` of its action. Each tick looks at the held runs
//! again, the oldest first.

pub(super) mod hosts;
#[cfg(test)]
mod hosts_test;

use std::collections::BTreeSet;

use super::versioned;
use crate::history::NewFact;
use crate::holds::frozen::Hold;
use crate::messages::causes::Reachability;
use crate::triggers::windows::OpenWindows;
use crate::{Notice, State};
use rscaler_model::holds::{StepWait, TriggerHold, words};
use rscaler_model::{
    ActionKind, Actor, Cause, FactCause, FactType, MachineStage, Name, Run, RunId, RunStep, StepState,
    Target, When, WindowPart,
};

/// One tick withdraws at most this many approval requests.
const WITHDRAWN_MAX: usize = 500;

/// Identifies a concurrency limit that runs share: the name of a trigger, and the name of an action in its steps.
pub(super) type Slots = (Name, Name);

/// Whether a step may begin.
pub(crate) enum Gate {
    Open,
    /// The step has to wait, for this reason.
    Closed(StepWait),
    /// The step can never begin, for this reason.
    Failed(String),
}

impl State {
    /// Skips or holds a step, or drops its run, if the state of the alert or a mute requires it. Returns whether it has done so.
    pub(super) fn hold_step(&mut self, run: &Run, index: u32) -> bool {
        let id = run.id;
        let step = &run.steps[index as usize];
        let (Cause::Trigger { trigger, .. }, Some(alerts)) = (&run.cause, &run.alerts) else {
            return false;
        };
        if step.is_inner {
            return false;
        }
        let unit = alerts.unit.clone();
        let fires = self.is_raised(trigger, &unit);
        let has_acted = self.has_run_acted(run);
        let hold = match self.window_target(run) {
            Some(target) if !self.cleans_up(run, step) => {
                OpenWindows::new(self).of_part(WindowPart::Steps, target)
            }
            _ => None,
        };
        // A rollout ignores a hold that comes from a drain, because the rollout itself may be draining the host.
        let hold = hold.filter(|hold| run.rollout.is_none() || *hold != TriggerHold::Drain);
        if !fires && !has_acted && self.runs.held.contains(&id) {
            self.drop_repair(run, "its alert has ended before its turn came");
        } else if !fires && step.when == When::Firing {
            self.skip_step(id, index, FactCause::AlertEnded);
        } else if let Some((node, stage)) = versioned::firing_machine(self, run, step)
            && !has_acted
        {
            if stage == MachineStage::Leaving {
                self.drop_repair(run, &format!("`{node}` is being removed"));
            } else {
                self.hold_run(id, index, StepWait::HostSettingUp(node.clone()));
            }
        } else if let Some(hold) = hold {
            if has_acted {
                self.hold_run(id, index, StepWait::Held(hold));
            } else {
                // The run is dropped, not held, so that it keeps no other host waiting.
                let reason = format!("{hold} has begun. A new run follows it, if the alert still fires");
                self.drop_repair(run, &reason);
                self.hold_steps(trigger, &unit, &hold);
            }
        } else if let Some(wait) = versioned::wait_of_repair(self, run, index, has_acted) {
            self.hold_repair(run, index, wait);
        } else {
            return false;
        }
        true
    }

    /// Holds a run, and says why in its incident.
    fn hold_repair(&mut self, run: &Run, index: u32, wait: StepWait) {
        if let Some(incident) = self.incident_of_run(run) {
            self.note_in_incident(incident, &format!("its repair {}", words::waits(&wait)));
        }
        self.hold_run(run.id, index, wait);
    }

    /// Holds or fails a step if a machine is not ready for it. Returns whether it has done so.
    pub(super) fn waits_for_machine(&mut self, run: &Run, index: u32) -> bool {
        let catches_up =
            self.waits_for_catch_up(run).map(|node| Gate::Closed(StepWait::HostCatchingUp(node)));
        match catches_up.unwrap_or_else(|| crate::scaling::versioned::gate(self, run, index)) {
            Gate::Open => return false,
            Gate::Closed(why) => self.hold_run(run.id, index, why),
            Gate::Failed(why) => self.fail_step(run.id, index, &why),
        }
        true
    }

    /// Ends a run that has done nothing, in such a way that it does not count towards `give_up`.
    fn drop_repair(&mut self, run: &Run, reason: &str) {
        self.uncount_repair(run);
        self.drop_run(run.id, reason);
    }

    /// Skips the steps with `when: firing` that still wait for an approval although their alerts have ended. Otherwise they would delay
    /// other runs.
    pub(super) fn withdraw_approvals(&mut self) {
        let needless: Vec<_> = self
            .runs
            .approvals
            .iter()
            .filter_map(|(_, id)| Some((*id, self.step_of_ended_alert(*id)?)))
            .take(WITHDRAWN_MAX)
            .collect();
        for (id, index) in needless {
            self.stop_asking(id);
            self.skip_step(id, index, FactCause::AlertEnded);
        }
    }

    /// The index of a run's current step, if the step has `when: firing` and the run's alert has ended.
    fn step_of_ended_alert(&self, id: RunId) -> Option<u32> {
        let run = self.run(id)?;
        let alerts = run.alerts.as_ref()?;
        let Cause::Trigger { trigger, .. } = &run.cause else { return None };
        let is_over = run.steps.get(run.current as usize)?.when == When::Firing
            && !self.is_raised(trigger, &alerts.unit);
        is_over.then_some(run.current)
    }

    /// Describes why the next step of a run is held back. Returns `None` if the run is not held.
    pub fn why_held(&self, id: RunId) -> Option<String> {
        Some(format!("step {} {}", self.run(id)?.current + 1, words::waits(&self.step_wait(id)?)))
    }

    pub(crate) fn step_wait(&self, id: RunId) -> Option<StepWait> {
        self.runs.held.get(&id).map(|row| row.wait())
    }

    fn has_run_acted(&self, run: &Run) -> bool {
        run.steps.iter().any(|step| self.has_acted(step))
            || run.rollout.as_ref().is_some_and(|rollout| rollout.waits_since.is_some())
    }

    /// Whether a step cleans up after earlier steps that have run. Such a step must not be held back, because it may restart a service.
    fn cleans_up(&self, run: &Run, step: &RunStep) -> bool {
        !matches!(step.when, When::Succeeded | When::Firing) && self.has_run_acted(run)
    }

    fn has_acted(&self, step: &RunStep) -> bool {
        step.has_tasks()
            && !step.is_evidence
            && self.plan(&step.plan).is_some_and(|action| !matches!(action.kind, ActionKind::Pause(_)))
    }

    pub(super) fn skip_step(&mut self, id: RunId, index: u32, cause: FactCause) {
        self.runs.held.remove(&id);
        if let Some(run) = self.runs.by_id.get_mut(&id) {
            run.steps[index as usize].state = StepState::Skipped;
        }
        self.record(Actor::System, NewFact::new(FactType::StepSkipped).step(id, index).cause(cause));
        self.start_next_step(id, index + 1);
    }

    /// Holds a step if the other runs of its trigger leave no free slots for its number of `tasks`. Returns whether the step was held.
    pub(super) fn waits_for_slots(&mut self, run: &Run, index: u32, tasks: usize) -> bool {
        let Some((slots, limit)) = self.slots_of(run, index) else { return false };
        if versioned::lacks_slots(self, &slots, limit, tasks) {
            self.hold_run(run.id, index, StepWait::Parallelism);
            return true;
        }
        self.runs.limited.entry(slots).or_default().insert(run.id);
        false
    }

    /// Returns the key of the concurrency limit that a step shares with other runs of its trigger, and the maximum number of active
    /// tasks across those runs. Returns `None` if the step has no such limit.
    fn slots_of(&self, run: &Run, index: u32) -> Option<(Slots, u32)> {
        let Cause::Trigger { trigger, .. } = &run.cause else { return None };
        let step = run.steps.get(index as usize)?;
        let spread = &self.plan(&step.plan)?.spread;
        let limit = [spread.parallelism, spread.batch].into_iter().filter(|limit| *limit > 0).min()?;
        Some(((trigger.clone(), step.action.clone()?), limit))
    }

    /// Frees the concurrency slots of a step that has ended.
    pub(super) fn free_slots(&mut self, id: RunId, index: u32) {
        let Some((slots, _)) = self.run(id).and_then(|run| self.slots_of(run, index)) else { return };
        let Some(runs) = self.runs.limited.get_mut(&slots) else { return };
        runs.remove(&id);
        if runs.is_empty() {
            self.runs.limited.remove(&slots);
        }
    }

    pub(crate) fn hold_run(&mut self, id: RunId, index: u32, wait: StepWait) {
        let row = Hold::new(self, &wait);
        let known = self.runs.held.get(&id);
        if known.is_some_and(|known| **known == row) {
            return;
        }
        // After an upgrade, the same wait is rewritten in its typed form. That must not record another event.
        let is_same_wait = known.is_some_and(|known| known.is(&wait));
        self.runs.held.insert(id, row);
        if is_same_wait {
            return;
        }
        if let Some(run) = self.runs.by_id.get_mut(&id) {
            run.current = index;
        }
        let machine = self.run(id).and_then(|run| self.machine_of_step(run, index));
        let fact = NewFact::new(FactType::StepHeld).step(id, index).waiting_for(&wait, machine);
        self.record(Actor::System, fact);
        self.notify(Notice::Run(id));
    }

    pub(crate) fn release_held_runs(&mut self) {
        let held: Vec<_> = self.runs.held.iter().map(|(id, row)| (*id, row.wait())).collect();
        let mut full = BTreeSet::new();
        for (id, wait) in held {
            let Some(run) = self.run(id) else { continue };
            let index = run.current;
            let slots = self.slots_of(run, index).map(|(slots, _)| slots);
            if wait == StepWait::Parallelism && full.contains(&slots) {
                continue;
            }
            self.resume_step(id, index);
            if self.step_wait(id) == Some(StepWait::Parallelism) {
                full.insert(slots);
            }
        }
    }

    pub(super) fn index_slots(&mut self) {
        let open = self.runs.open.iter().filter_map(|id| self.run(*id));
        let running = open.filter(|run| {
            run.steps.get(run.current as usize).is_some_and(|step| step.state == StepState::Running)
        });
        let limited: Vec<_> =
            running.filter_map(|run| Some((self.slots_of(run, run.current)?.0, run.id))).collect();
        for (slots, id) in limited {
            self.runs.limited.entry(slots).or_default().insert(id);
        }
    }
}

/// Why a step of a trigger waits, although nothing holds back the trigger's alert.
pub(super) fn wait_of_repair(state: &State, run: &Run, index: u32, has_acted: bool) -> Option<StepWait> {
    let trigger = run.cause.trigger()?;
    let hold = state.trigger(trigger).map(|trigger| trigger.hold).unwrap_or_default();
    let is_first_repair = !has_acted && !run.steps[index as usize].is_evidence;
    if is_first_repair
        && let Some(alert) = state.alert_of_run(run.id)
        && Reachability::new(state, trigger).delays_repair(alert, run.created, hold)
    {
        return Some(StepWait::SecondOpinion);
    }
    hosts::wait_of_step(state, run, index, &state.present_target(run, index))
}

/// Returns the alert's host and its machine stage, if the step would repair that host while another run sets it up or removes it.
pub(super) fn firing_machine<'a>(
    state: &State,
    run: &'a Run,
    step: &RunStep,
) -> Option<(&'a Name, MachineStage)> {
    let is_on_it = matches!(step.target, Target::FiringNode | Target::Node);
    if !is_on_it || !state.plan(&step.plan)?.kind.content().needs_node() {
        return None;
    }
    let node = run.scope.node.as_ref()?;
    let machine = state
        .machine(node)
        .filter(|machine| machine.stage != MachineStage::InService && machine.run != Some(run.id))?;
    Some((node, machine.stage))
}

/// Whether the runs that use these slots leave too few of them for this number of `tasks`.
pub(super) fn lacks_slots(state: &State, slots: &Slots, limit: u32, tasks: usize) -> bool {
    let runs = state.runs.limited.get(slots).into_iter().flatten();
    let used: u32 = runs.filter_map(|id| slots_in_use(state, *id)).sum();
    used > 0 && used as usize + tasks.min(limit as usize) > limit as usize
}

fn slots_in_use(state: &State, id: RunId) -> Option<u32> {
    let run = state.run(id)?;
    let step = run.steps.get(run.current as usize)?;
    let (_, limit) = state.slots_of(run, run.current)?;
    Some(limit.min(step.tasks.count - step.ended))
}
