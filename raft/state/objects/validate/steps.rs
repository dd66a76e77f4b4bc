//! Checks steps together with their actions.

use std::collections::BTreeSet;

use super::super::config::Draft;
use crate::objects::versioned;
use crate::{State, runs};
use rscaler_command::Rejection;
use rscaler_model::{
    Action, ActionKind, Argument, Credential, Kind, Name, Parameter, Spec, Step, Target, ValidationErrors,
    When,
};

/// Checks steps together with their actions. `open` has the parameters that get their values only when a run starts.
pub(super) fn check(draft: &Draft<'_>, steps: &[Step], open: &[Parameter], errors: &mut ValidationErrors) {
    let action_named = |name: &Name| draft.spec(Kind::Action, name)?.get::<Action>();
    let mut results = BTreeSet::<&str>::new();
    for (position, step @ Step { target, options, .. }) in steps.iter().enumerate() {
        if *target == Target::Job {
            continue;
        }
        let Some(action) = step.action_in(action_named) else { continue };
        let at = |field: &str| format!("/steps/{position}/{field}");
        if *target == Target::Nowhere
            && action.kind.content().needs_node()
            && let Some(why) = runs::versioned::why_needs_target(draft.state(), action)
        {
            errors.fail(&at("target"), why);
        }
        errors.require(
            !action.kind.changes_nodes() || !matches!(target, Target::Selected(_) | Target::OtherNodes),
            &at("target"),
            "this action adds or removes one host: write `cluster`, or name the host",
        );
        let takes_place = action.kind.changes_machines();
        errors.require(
            !takes_place || options.when != When::Failed && !options.when.outlasts_cancel(),
            &at("when"),
            "its host would be counted as coming or leaving from the start of each run: use a trigger of its own",
        );
        if let Some(timeout) = options.timeout {
            errors.require(
                timeout >= action.kind.content().timeout_min(),
                &at("timeout"),
                "this is too short for its action",
            );
        }
        let mut parameters = action.all_parameters(action_named);
        parameters.retain(|parameter| {
            let name = &parameter.name;
            let comes_later = open.iter().any(|open| open.name == *name) || results.contains(name.as_str());
            options.with.contains_key(name) || !comes_later
        });
        if let Some(result) = step.result_in(action_named) {
            results.extend(runs::versioned::parameter_filled_by(draft.state(), result));
        }
        let is_script = matches!(action.kind, ActionKind::Command(_));
        errors.require(
            is_script || !options.has_secret_result,
            &at("secret"),
            "only a script can have a secret result",
        );
        Parameter::check_arguments(&parameters, &options.with, &at("with"), errors);
        // Refuse sealed values in steps, because only the credentials of objects are sealed again when the keys change.
        errors.require(!options.with.values().any(is_sealed), &at("with"), "write `{secret: NAME}`");
    }
}

pub(super) fn is_sealed(argument: &Argument) -> bool {
    matches!(argument, Argument::Hidden(Credential::Sealed(_)))
}

/// Refuses a change of an action or a job after which a job, a trigger, a schedule or a scaling policy could not start its run.
pub(crate) fn steps_of_others(draft: &Draft<'_>, keys: &[(Kind, Name)]) -> Result<(), Rejection> {
    let changed: Vec<&Name> = keys
        .iter()
        .filter(|(kind, name)| *kind == Kind::Action && has_action_changed(draft, name))
        .map(|key| &key.1)
        .collect();
    if changed.is_empty() && keys.iter().all(|key| key.0 != Kind::Job) {
        return Ok(());
    }
    let users = [Kind::Job, Kind::Trigger, Kind::Schedule, Kind::ScalingPolicy, Kind::Cluster]
        .into_iter()
        .flat_map(|kind| draft.of_kind(kind));
    for (name, object) in users {
        let mut errors = ValidationErrors::default();
        if let Spec::ScalingPolicy(policy) = &object.spec {
            if !changed.is_empty() {
                super::scaling_policy::check_parameters(draft, policy, &mut errors);
            }
        } else {
            let (steps, call) = object.spec.steps();
            match (&object.spec, call) {
                (spec, Some(call)) if has_job(keys, &call.name) || !changed.is_empty() => {
                    super::job::check_call(draft, spec, &mut errors);
                }
                _ if !steps
                    .iter()
                    .filter_map(Step::named)
                    .any(|action| uses_any(draft, action, &changed)) => {}
                (Spec::Job(job), _) => super::job::check(draft, job, &mut errors),
                (Spec::Cluster(cluster), _) => {
                    super::service::check_balancers(draft, cluster.service(), &mut errors)
                }
                _ => check(draft, steps, &[], &mut errors),
            }
        }
        if let Some((pointer, detail)) = errors.found.first() {
            let kind = object.spec.kind();
            return Err(Rejection::conflict(format!(
                "{kind} `{name}` could no longer run: {pointer}: {detail}. Change it in the same apply"
            )));
        }
    }
    Ok(())
}

/// Whether an existing action is deleted, or is edited in a way that affects the steps that name it.
fn has_action_changed(draft: &Draft<'_>, name: &Name) -> bool {
    let Some(before) = draft.state().spec(Kind::Action, name).and_then(Spec::get::<Action>) else {
        return false;
    };
    let after = draft.spec(Kind::Action, name).and_then(Spec::get::<Action>);
    after.is_none_or(|after| versioned::affects_steps(draft.state(), before, after))
}

fn has_job(keys: &[(Kind, Name)], job: &Name) -> bool {
    keys.iter().any(|(kind, name)| *kind == Kind::Job && name == job)
}

/// Whether the action `name`, or the action of one of its inner steps, is among `actions`.
fn uses_any(draft: &Draft<'_>, name: &Name, actions: &[&Name]) -> bool {
    let action = draft.spec(Kind::Action, name).and_then(Spec::get::<Action>);
    let inner = action.map_or(&[][..], |action| action.kind.content().inner_steps());
    inner.iter().map(|step| &step.action).chain([name]).any(|name| actions.contains(&name))
}

/// Whether the steps that name an edited action must be checked again.
pub(in crate::objects) fn affects_steps(_: &State, before: &Action, after: &Action) -> bool {
    before.parameters != after.parameters
        || before.kind.content().inner_steps() != after.kind.content().inner_steps()
        // The kind and the result decide the place of a step in a rollout, and which parameters get their values from the result.
        || before.kind.as_str() != after.kind.as_str()
        || before.result != after.result
}
