//! Checks jobs together with their actions, and triggers and schedules together with the job that they name.

use super::super::config::Draft;
use super::{receivers, steps};
use crate::runs;
use rscaler_model::target_template::{self, Variable};
use rscaler_model::{
    Action, Aggregate, Job, JobCall, Kind, Name, Pace, Spec, Step, Target, ValidationErrors,
};

pub(super) fn check(draft: &Draft<'_>, job: &Job, errors: &mut ValidationErrors) {
    steps::check(draft, &job.steps, &job.parameters, errors);
    check_after(draft, job, errors);
    let notify = job.notify.as_deref().unwrap_or_default();
    receivers::check(|action| draft.spec(Kind::Action, action), notify, "/notify", errors);
    let action_named = |name: &Name| draft.spec(Kind::Action, name)?.get::<Action>();
    let with_actions = job.steps.iter().map(|step| Some((step, step.action_in(action_named)?)));
    let Some(with_actions) = with_actions.collect::<Option<Vec<_>>>() else { return };
    if let Some(Err((position, why))) = job.pace.map(|_| Pace::parts(&with_actions)) {
        errors.fail(&format!("/steps/{position}/target"), why);
    }
    if job.is_release {
        check_release(job, &with_actions, errors);
    }
    let results = draft.state().results_in(job, action_named);
    for (position, parameter) in job.parameters.iter().enumerate() {
        let at = |field: &str| format!("/parameters/{position}/{field}");
        let name = &parameter.name;
        let mut is_reached = target_template::is_read_by(job, Variable::Parameter(name));
        for (step, action) in with_actions.iter().filter(|(step, _)| !step.options.with.contains_key(name)) {
            is_reached |= runs::versioned::gets_undeclared(draft.state(), action, parameter);
            for theirs in
                action.all_parameters(action_named).into_iter().filter(|theirs| theirs.name == *name)
            {
                is_reached = true;
                let action = &step.action;
                let detail =
                    format!("write `secret: {}`, as action `{action}` does for `{name}`", theirs.secret);
                errors.require(theirs.secret == parameter.secret, &at("secret"), &detail);
                if let Some(Err(why)) = parameter.default.as_deref().map(|default| theirs.accept(default)) {
                    errors.fail(&at("default"), format!("for action `{action}`, {why}"));
                }
                let is_given = job.webhook.as_ref().is_none_or(|webhook| webhook.with.contains_key(name));
                let detail =
                    format!("name the field that has the value for `{name}`, which action `{action}` needs");
                errors.require(
                    is_given
                        || parameter.default.is_some()
                        || !theirs.is_needed()
                        || results.contains(name.as_str()),
                    "/webhook/with",
                    &detail,
                );
            }
        }
        let detail = format!("no step would get it: give an action of the job a parameter `{name}`");
        errors.require(is_reached, &at("name"), &detail);
    }
}

/// Checks that the steps of a release can be repeated on hosts that join later.
fn check_release(job: &Job, steps: &[(&Step, &Action)], errors: &mut ValidationErrors) {
    for (position, (step, action)) in steps.iter().enumerate() {
        let is_like_later = job.steps[position..].iter().all(|later| later.target == step.target);
        let is_repeated = step.target == Target::Cluster || is_like_later;
        let detail = "new hosts need this value after the run has ended: store it as a secret";
        errors.require(
            is_repeated || !step.options.has_secret_result,
            &format!("/steps/{position}/secret"),
            detail,
        );
        let chooses_hosts = step.target == Target::Nowhere && action.kind.content().needs_node();
        let detail = "a new host could not get this step of a release: give it the target `cluster`, or name its hosts";
        errors.require(!chooses_hosts, &format!("/steps/{position}/target"), detail);
    }
}

fn check_after(draft: &Draft<'_>, job: &Job, errors: &mut ValidationErrors) {
    const CHAIN_MAX: usize = 32;
    let mut chain =
        std::iter::successors(Some(job), |job| draft.spec(Kind::Job, job.after.as_ref()?)?.get::<Job>());
    let Some(earlier) = chain.nth(1) else { return };
    errors.require(earlier.is_release, "/after", "name a job with `release: true`");
    let is_elsewhere = job.cluster.is_some() && earlier.cluster.is_some() && job.cluster != earlier.cluster;
    errors.require(!is_elsewhere, "/after", "that job is for another cluster");
    errors.require(chain.nth(CHAIN_MAX).is_none(), "/after", "these jobs come after each other in a circle");
}

/// Checks a trigger or a schedule, if it names a job.
pub(super) fn check_call(draft: &Draft<'_>, spec: &Spec, errors: &mut ValidationErrors) {
    let (call, clusters, has_node): (_, Vec<Option<&Name>>, bool) = match spec {
        Spec::Schedule(schedule) => {
            (&schedule.job, Vec::from_iter(schedule.cluster.as_ref().map(Some)), false)
        }
        Spec::Trigger(trigger) => {
            let has_node =
                trigger.conditions().is_none_or(|conditions| conditions.aggregate == Aggregate::Each);
            (&trigger.job, trigger.clusters().collect(), has_node)
        }
        _ => return,
    };
    let Some(JobCall { name, with }) = call else { return };
    let Some(job) = draft.spec(Kind::Job, name).and_then(Spec::get::<Job>) else { return };
    let known = errors.found.len();
    let results = draft.state().results_in(job, |name| draft.spec(Kind::Action, name)?.get());
    runs::versioned::check_values(draft.state(), job, with, &results, errors);
    errors.require(!with.values().any(steps::is_sealed), "/with", "write `{secret: NAME}`");
    if errors.found.len() == known {
        let mut of_steps = ValidationErrors::default();
        let steps = job.steps_with(with, |name| draft.spec(Kind::Action, name)?.get());
        steps::check(draft, &steps, &[], &mut of_steps);
        let of_values = of_steps.found.into_iter().filter(|(pointer, _)| pointer.contains("/with"));
        errors.found.extend(of_values.map(|(_, detail)| ("/with".to_string(), detail)));
    }
    let needs_run_node = job.steps.iter().any(|step| step.target.needs_run_node());
    let detail = format!("job `{name}` acts on the host that fired, and here none does");
    errors.require(has_node || !needs_run_node, "/job", &detail);
    match &job.cluster {
        None => {
            let detail = format!("job `{name}` needs a cluster, and has none of its own");
            errors.require(
                !clusters.is_empty() || !job.steps.iter().any(target_template::needs_cluster),
                "/cluster",
                &detail,
            );
        }
        // A trigger may watch one cluster and repair another, unless the job needs the host of the run.
        Some(_) if spec.kind() == Kind::Trigger && !needs_run_node => {}
        Some(cluster) => {
            let detail = format!("job `{name}` acts only on cluster `{cluster}`");
            errors.require(clusters.iter().all(|covered| *covered == Some(cluster)), "/job", &detail);
        }
    }
}
