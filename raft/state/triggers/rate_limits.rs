//! Decides whether `at_once` and `give_up` let a trigger begin another run. `runs/held_steps/mod.rs` holds back the steps of runs that have
//! begun.

use super::due::DueRun;
use super::versioned;
use crate::State;
use crate::text::in_words;
use rscaler_command::Rejection;
use rscaler_model::{GiveUp, Name, Run, RunOwner};

impl State {
    /// Checks that `at_once` and `give_up` let the run of this firing begin.
    ///
    /// # Errors
    /// `TooMany` if the run has to wait, and a conflict if the trigger has given up.
    pub(super) fn check_rate_limits(&self, due: &DueRun) -> Result<(), Rejection> {
        let Some(trigger) = self.trigger(&due.trigger) else { return Ok(()) };
        if let Some(give_up @ GiveUp { after, within, .. }) = trigger.give_up {
            let now = self.globals.clock.elapsed;
            let times = self
                .triggers
                .repairs
                .get(&counted_as(due, give_up))
                .into_iter()
                .flat_map(|times| times.iter());
            if times.filter(|at| now.since(**at) < within).count() >= after as usize {
                let runs = if after == 1 { "1 run".to_string() } else { format!("{after} runs") };
                return Err(Rejection::conflict(format!(
                    "it has given up after {runs} within {}",
                    in_words(within)
                )));
            }
        }
        if let Some(run) = versioned::repair_at_work(self, &due.trigger, due.node.as_ref()) {
            let step = self.run(run).and_then(|run| run.steps.get(run.current as usize));
            let does =
                if step.is_some_and(|step| step.is_evidence) { "collects evidence on" } else { "repairs" };
            return Err(State::too_many(format!("run {run} still {does} this host")));
        }
        let open = self.runs.shares().open_runs(&RunOwner::Trigger(due.trigger.clone()));
        match trigger.at_once {
            Some(most) if open >= u64::from(most) => Err(State::too_many(format!("`at_once` is {most}"))),
            _ => Ok(()),
        }
    }

    /// Counts a run that has begun towards its trigger's `give_up` limit.
    pub(super) fn count_repair(&mut self, due: &DueRun) {
        let Some(give_up) = self.trigger(&due.trigger).and_then(|trigger| trigger.give_up) else { return };
        let key = counted_as(due, give_up);
        let mut times = self.triggers.repairs.get(&key).map(|times| times.to_vec()).unwrap_or_default();
        times.push(self.globals.clock.elapsed);
        times.drain(..times.len().saturating_sub(give_up.after as usize));
        self.triggers.repairs.insert(key, times);
    }

    /// Removes a run from the count for its trigger's `give_up` limit.
    pub(crate) fn uncount_repair(&mut self, run: &Run) {
        let Some(trigger) = run.cause.trigger() else { return };
        let Some(give_up) = self.trigger(trigger).and_then(|spec| spec.give_up) else { return };
        let node = if give_up.is_per_node { run.scope.node.clone() } else { None };
        let key = (trigger.clone(), node);
        if let Some(times) = self.triggers.repairs.get_mut(&key) {
            times.pop();
        }
    }

    pub(super) fn expire_repairs(&mut self) {
        let now = self.globals.clock.elapsed;
        let expired = self.triggers.repairs.iter().filter(|((trigger, _), times)| {
            let give_up = self.trigger(trigger).and_then(|spec| spec.give_up);
            give_up.zip(times.last()).is_none_or(|(give_up, last)| now.since(*last) >= give_up.within)
        });
        for key in expired.map(|(key, _)| key.clone()).collect::<Vec<_>>() {
            self.triggers.repairs.remove(&key);
        }
    }
}

fn counted_as(due: &DueRun, give_up: GiveUp) -> (Name, Option<Name>) {
    let node = if give_up.is_per_node { due.node.clone() } else { None };
    (due.trigger.clone(), node)
}
