//! Removes from runs and plans what their reader may not see: values that may be credentials, and the names of other jobs.

use rscaler_access::Sight;
use rscaler_model::{Kind, Name};
use rscaler_state::State;
use rscaler_types::masks::{self, MASK};
use rscaler_types::{Argument, Arguments, JobPlan, Problem, Run};

use crate::request::Request;

/// Conceals parts of `shown`, which was converted from `run`.
pub(super) fn conceal_run(
    request: &Request,
    run: &rscaler_model::Run,
    shown: &mut Run,
) -> Result<(), Problem> {
    let caller = request.caller()?;
    let handle = request.ctx.handle();
    hide_other_jobs(request, shown.reason.iter_mut().chain(shown.wait.iter_mut().map(|wait| &mut wait.text)));
    hide_other_jobs(request, shown.rollout.iter_mut().flat_map(|rollout| &mut rollout.waits));
    if let Some(wait) = &mut shown.wait {
        wait.job.take_if(|job| handle.read(|state| caller.is_kept_from_job(state, job)));
    }
    for (step, stored) in shown.steps.iter_mut().zip(&run.steps) {
        let Some(details) = &mut step.details else { continue };
        if handle.read(|state| caller.sees_values_of(state, run, stored)) {
            continue;
        }
        let mut document = serde_json::to_value(&*details).map_err(|error| Problem::internal(&error))?;
        masks::mask(&mut document);
        *details = serde_json::from_value(document).map_err(|error| Problem::internal(&error))?;
        if stored.action.is_none() {
            handle.read(|state| mask_variables(state, run.job.as_ref().map(|job| &job.name), &mut step.with));
        }
    }
    Ok(())
}

/// Conceals parts of the plan for a start of `job`.
pub(super) fn conceal_plan(request: &Request, job: &Name, plan: &mut JobPlan) -> Result<(), Problem> {
    let caller = request.caller()?;
    hide_other_jobs(request, &mut plan.warnings);
    request.ctx.handle().read(|state| {
        if state
            .object(Kind::Job, job)
            .is_none_or(|object| caller.sight_of(state, job, object) == Sight::Masked)
        {
            for step in plan.steps.iter_mut().filter(|step| step.action.is_none()) {
                mask_variables(state, Some(job), &mut step.with);
            }
        }
    });
    Ok(())
}

/// Masks the values that a step gives to its own script. The parameters of the job stay, because they say which version was run.
fn mask_variables(state: &State, job: Option<&Name>, with: &mut Arguments) {
    let parameters = job.and_then(|job| state.job(job)).map_or(&[][..], |job| &job.parameters);
    for (name, argument) in with {
        if let Argument::Text(text) = argument
            && parameters.iter().all(|parameter| parameter.name != *name)
        {
            *text = MASK.to_string();
        }
    }
}

/// Replaces the names of the jobs that the sender of the request may not know.
pub(super) fn hide_other_jobs<'a>(request: &Request, texts: impl IntoIterator<Item = &'a mut String>) {
    let Ok(caller) = request.caller() else { return };
    for text in texts {
        request.ctx.handle().read(|state| caller.hide_other_jobs(state, text));
    }
}
