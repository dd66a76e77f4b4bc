//! Steps that wait until a person approves them. If a step is rejected, or nobody decides in time, it fails.

use crate::history::NewFact;
use crate::{Notice, State};
use rscaler_command::{Outcome, Rejection, Reply};
use rscaler_model::{Actor, Elapsed, FactType, Origin, Run, RunId, StepState};

/// At most this many approvals expire in one tick.
const EXPIRED_MAX: usize = if cfg!(test) { 16 } else { 500 };

impl State {
    pub(crate) fn ask_for_approval(&mut self, id: RunId, index: u32) {
        let now = self.globals.clock.elapsed;
        let Some(run) = self.runs.by_id.get_mut(&id) else { return };
        run.current = index;
        let step = &mut run.steps[index as usize];
        let Some(approval) = &mut step.approval else { return };
        let within = approval.rule.within;
        approval.deadline = Some(now + within);
        step.state = StepState::NeedsApproval;
        self.runs.approvals.insert((now + within, id));
        let fact = NewFact::new(FactType::StepNeedsApproval).step(id, index);
        self.record(Actor::System, fact.lasting(Some(within), self.globals.clock.wall));
        self.notify(Notice::Run(id));
        self.notify_of_approval(id, within);
    }

    pub(crate) fn decide_step(&mut self, origin: &Origin, id: RunId, index: u32, approved: bool) -> Outcome {
        let Some(run) = self.runs.by_id.get(&id) else { return Err(Rejection::not_found("run", id)) };
        let number = u64::from(index) + 1;
        if run.current != index || !self.stop_asking(id) {
            return Err(Rejection::conflict(format!("step {number} of run {id} does not wait for approval")));
        }
        if let Some(step) = self.runs.by_id.get_mut(&id).map(|run| &mut run.steps[index as usize]) {
            step.state = StepState::Waiting;
            if let Some(approval) = &mut step.approval {
                approval.decision = Some((origin.actor.clone(), approved));
            }
        }
        let kind = if approved { FactType::StepApproved } else { FactType::StepRejected };
        self.record(origin.clone(), NewFact::new(kind).step(id, index));
        self.notify(Notice::Run(id));
        if approved {
            self.resume_step(id, index);
        } else {
            self.fail_step(id, index, "it was rejected");
        }
        self.dispatch();
        Ok(Reply::Done)
    }

    /// Removes the run from the index of pending approvals. Returns whether it was waiting for one.
    pub(crate) fn stop_asking(&mut self, id: RunId) -> bool {
        let deadline = self.runs.by_id.get(&id).and_then(|run| deadline(run));
        deadline.is_some_and(|deadline| self.runs.approvals.remove(&(deadline, id)))
    }

    pub(crate) fn expire_approvals(&mut self) {
        self.withdraw_approvals();
        let now = self.globals.clock.elapsed;
        let over = self.runs.approvals.iter().take_while(|(deadline, _)| *deadline <= now).take(EXPIRED_MAX);
        for (deadline, id) in over.copied().collect::<Vec<_>>() {
            self.runs.approvals.remove(&(deadline, id));
            if let Some(index) = self.runs.by_id.get(&id).map(|run| run.current) {
                self.fail_step(id, index, "nobody approved it in time");
            }
        }
    }

    pub(crate) fn index_approvals(&mut self) {
        let waiting = self.runs.by_id.iter().filter_map(|(id, run)| Some((deadline(run)?, *id)));
        self.runs.approvals = waiting.collect();
    }
}

fn deadline(run: &Run) -> Option<Elapsed> {
    let step = run.steps.get(run.current as usize).filter(|step| step.state == StepState::NeedsApproval)?;
    step.approval.as_ref()?.deadline
}
