//! A step of a removal may save the machine's data. So if one does not succeed, the machine is *kept*: it stays out of service until a
//! person has it deleted. The steps are not repeated, because an earlier one may have removed what a second save would copy.

use rscaler_model::{Name, ReplaceReason, Run, RunStep, StepState};

use crate::balancing::verdict::is_given_up_for_dead;
use crate::task_facts::has_failed_to_connect;
use crate::{Login, State};

/// Whether the removal of a machine must end, because of a step of `run` before the one at `next`.
pub(in crate::scaling) fn must_keep(state: &State, run: &Run, next: usize, host: &Name) -> bool {
    let mut steps = (0..).zip(run.steps.iter().take(next));
    let unsuccessful = steps.find(|(index, step)| {
        let is_users = state.plan(&step.plan).is_some_and(|action| !action.kind.changes_machines());
        is_users && step.state != StepState::Succeeded && state.machine_of_step(run, *index) == Some(host)
    });
    unsuccessful.is_some_and(|(_, step)| has_data(state, host) && answers(state, host, step))
}

/// Whether a machine has served, and its provider still offers it.
fn has_data(state: &State, host: &Name) -> bool {
    state.machine(host).is_some_and(|machine| {
        let is_lost = machine.impaired
            || is_given_up_for_dead(machine)
            || machine.replace == Some(ReplaceReason::Interrupted);
        !is_lost && machine.facts.as_ref().is_none_or(|facts| !facts.never_served)
    })
}

fn answers(state: &State, host: &Name, step: &RunStep) -> bool {
    let reachability = state.reachability(host);
    if reachability.login != Login::Untried {
        return !reachability.is_gone();
    }
    let mut tasks = step.tasks.iter().filter_map(|id| state.task(id));
    !tasks.any(|task| task.node.as_ref() == Some(host) && has_failed_to_connect(state, task))
}
