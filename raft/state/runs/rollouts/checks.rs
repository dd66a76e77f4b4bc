//! Adds the steps that check each changed host. The executor of such a step decides what the host must pass.

use std::sync::Arc;

use rscaler_model::{Action, ActionKind, OnFailure, SourceKind, StepPart};

use crate::State;
use crate::planned_step::Planned;
use crate::runs::jobs::placement;

/// Inserts the checks that the job of these steps has now. A rollback gets none, because it waits only for the health check.
pub(in crate::runs) fn insert(state: &State, steps: &mut Vec<Planned>) -> Option<()> {
    let job = steps.first()?.job()?;
    let kind = job.choices.source.as_ref().map_or(SourceKind::Promotion, |source| source.kind);
    if kind != SourceKind::Promotion {
        return None;
    }
    let action = Arc::new(Action::of(ActionKind::Check(state.job(&job.name)?.checks.action()?.clone())));
    let hosts = placement::batch_target(steps.iter().map(Planned::run_step))?.clone();
    let with_actions = Vec::from_iter(steps.iter().map(|step| (step.run_step(), &**step.action())));
    for position in job.pace?.checked_after(&with_actions).into_iter().rev() {
        let mut check = Planned::inline(&action, &hosts, OnFailure::Stop).in_rollout(StepPart::Batch);
        check.step.is_inner = true;
        steps.insert(position + 1, check);
    }
    Some(())
}
