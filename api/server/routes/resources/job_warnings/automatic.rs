//! Warns of the selectors and templates in what a schedule or a trigger runs: its own steps, or those of the job that it names.

use rscaler_model::{Action, Cause, Job, JobCall, Kind, Name, Run, Spec, Step, Target};
use rscaler_state::State;

use super::placement::PlacedJob;
use super::selectors::{self, RunCluster};
use super::{Future, in_step, stages, templates};

/// The warnings for a schedule or a trigger that is applied, changed or not. Other objects have none.
pub(in crate::routes::resources) fn of_schedule_or_trigger<'a>(
    future: &'a Future<'a>,
    spec: &'a Spec,
) -> Vec<String> {
    match spec {
        Spec::Schedule(schedule) => match (&schedule.job, &schedule.cluster) {
            (Some(call), cluster) => of_job_call(future, call, cluster.as_ref()),
            (None, Some(cluster)) => of_own_steps(future, &schedule.steps, Some(cluster)),
            (None, None) => Vec::new(),
        },
        Spec::Trigger(trigger) => match &trigger.job {
            Some(call) => of_job_call(future, call, trigger.only_cluster()),
            None => of_own_steps(future, &trigger.steps, trigger.only_cluster()),
        },
        _ => Vec::new(),
    }
}

/// The warnings for a run of the own steps of a schedule or a trigger, with the hosts as they are now.
pub(super) fn of_run_without_job(state: &State, run: &Run) -> Vec<String> {
    let is_of_schedule_or_trigger = matches!(
        run.cause,
        Cause::Schedule { .. }
            | Cause::ExecuteSchedule { .. }
            | Cause::Trigger { .. }
            | Cause::Execute { .. }
    );
    if !is_of_schedule_or_trigger || run.scope.cluster.is_none() {
        return Vec::new();
    }
    let future = Future::after(state, &[]);
    let mut warnings = Vec::new();
    for (position, step) in run.steps.iter().filter(|step| !step.is_inner).enumerate() {
        let Some(action) = state.plan(&step.plan) else { continue };
        warnings.extend(in_step(
            position,
            of_own_step(&future, action, &step.target, run.scope.cluster.as_ref()),
        ));
    }
    warnings
}

fn of_own_steps<'a>(future: &Future<'a>, steps: &'a [Step], cluster: Option<&'a Name>) -> Vec<String> {
    let mut warnings = Vec::new();
    for (position, step) in steps.iter().enumerate() {
        let Some(action) = step.action_in(|name| future.stored_action(name)) else { continue };
        let mut of_step = of_own_step(future, action, &step.target, cluster);
        of_step.extend(templates::warning(&future.with_script(action), &[]));
        warnings.extend(in_step(position, of_step));
    }
    warnings
}

fn of_own_step<'a>(
    future: &Future<'a>,
    action: &Action,
    target: &Target,
    cluster: Option<&'a Name>,
) -> Vec<String> {
    let run_cluster = RunCluster::OfScheduleOrTrigger;
    let too_wide = match target {
        _ if !action.kind.works_on_nodes() => return Vec::new(),
        Target::Selected(selector) => selectors::other_clusters(future, selector, run_cluster, false),
        _ => None,
    };
    Vec::from_iter(too_wide.or_else(|| stages::other_stage(future, cluster?, run_cluster, target)))
}

fn of_job_call<'a>(future: &'a Future<'a>, call: &JobCall, cluster: Option<&'a Name>) -> Vec<String> {
    let Some(job) = future.spec(Kind::Job, &call.name).and_then(Spec::get::<Job>) else { return Vec::new() };
    let Some(placed) = PlacedJob::of_call(future, job, cluster, &call.with) else { return Vec::new() };
    let mut warnings = Vec::new();
    for position in 0..job.steps.len() {
        if let Some(warning) = placed.other_clusters(position) {
            warnings.push(format!("in step {} of job `{}`, {warning}", position + 1, call.name));
        }
    }
    warnings
}
