use super::super::config::Draft;
use rscaler_model::{Aggregate, Conditions, Kind, Name, Spec, Step, Trigger, ValidationErrors};

/// Checks the conditions and steps of a trigger, together with their counters and actions.
pub(super) fn check(draft: &Draft<'_>, name: &Name, trigger: &Trigger, errors: &mut ValidationErrors) {
    let state = draft.state();
    let is_taken = state.trigger(name).is_some();
    errors.require(
        !is_taken || state.object(Kind::Trigger, name).is_some(),
        "/name",
        "a built-in trigger has this name",
    );
    if let Some(conditions) = trigger.conditions() {
        check_conditions(draft, conditions, &trigger.steps, errors);
    }
    super::steps::check(draft, &trigger.steps, &[], errors);
}

fn check_conditions(
    draft: &Draft<'_>,
    conditions: &Conditions,
    steps: &[Step],
    errors: &mut ValidationErrors,
) {
    for (position, condition) in conditions.when.iter().enumerate() {
        let pointer = |field: &str| format!("/when/{position}/{field}");
        errors.require(condition.threshold.is_finite(), &pointer("threshold"), "a finite number");
        errors.require(condition.recover.is_none_or(f64::is_finite), &pointer("recover"), "a finite number");
        if let Some(recover) = condition.recover
            && recover != condition.threshold
            && condition.op.holds(recover, condition.threshold)
        {
            errors.fail(
                &pointer("recover"),
                format!(
                    "`{} {}` is true for {recover}, too: the trigger would recover and fire again and again",
                    condition.op.as_str(),
                    condition.threshold
                ),
            );
        }
        if let Some(why) = why_unreadable(draft, &condition.counter, &conditions.cluster) {
            errors.fail(&pointer("counter"), why);
        }
    }
    for (position, step) in steps.iter().enumerate() {
        let pointer = format!("/steps/{position}/target");
        let over_cluster = conditions.aggregate != Aggregate::Each;
        if step.target.needs_run_node() && over_cluster {
            errors.fail(
                &pointer,
                "with this `aggregate` the cluster fires, and not a single host: name another target",
            );
        }
    }
}

/// Why the triggers and the policy of a cluster can't read a counter. `None` if they can, or if there is no such counter.
pub(crate) fn why_unreadable(draft: &Draft<'_>, name: &Name, cluster: &Name) -> Option<String> {
    let Some(Spec::Counter(counter)) = draft.spec(Kind::Counter, name) else { return None };
    if counter.is_labelled() {
        Some(format!(
            "counter `{name}` has many metrics: pick one with a counter of type query, and name that"
        ))
    } else {
        (!counter.covers(cluster))
            .then(|| format!("counter `{name}` is not collected on cluster `{cluster}`"))
    }
}
