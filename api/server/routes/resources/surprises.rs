//! Warns of documents that have been valid since 0.1.0, but may not do what their authors expect.

use rscaler_model::{Action, Leveled, ScalingChange, ScalingPolicy, ScalingRule, Spec, level};

/// The warnings about an action or a scaling policy. A document with fields that 0.1.0 lacked was written for today's behaviour.
pub(super) fn warnings(spec: &Spec) -> Vec<String> {
    match spec {
        _ if spec.feature_level() >= level::JOBS => Vec::new(),
        Spec::Action(action) => {
            action.playbook_warnings().into_iter().chain(cautious_fabric(action)).collect()
        }
        Spec::ScalingPolicy(policy) => {
            [past_schedule(policy), shrinking_veto(policy)].into_iter().flatten().collect()
        }
        _ => Vec::new(),
    }
}

fn cautious_fabric(action: &Action) -> Option<String> {
    let careful = action.careful_spread()?;
    let changes = [
        (careful.parallelism != action.spread.parallelism, "runs on one host at a time"),
        (careful.max_failures_percent != action.spread.max_failures_percent, "stops at the first failure"),
    ];
    let changes: Vec<&str> =
        changes.into_iter().filter_map(|(differs, text)| differs.then_some(text)).collect();
    Some(format!(
        "this Fabric action {}, unlike in 0.1.0: set `parallelism` and `max_failures` to allow more, or `fab: each` to confirm it",
        changes.join(" and ")
    ))
}

fn past_schedule(policy: &ScalingPolicy) -> Option<String> {
    let warning =
        "the `min` and `max` of the most recent scheduled time apply at once; 0.1.0 waited for the next time";
    policy.rules.iter().any(sets_bounds).then(|| warning.to_string())
}

fn sets_bounds(rule: &ScalingRule) -> bool {
    matches!(rule, ScalingRule::Schedule { min, max, .. } if min.is_some() || max.is_some())
}

fn shrinking_veto(policy: &ScalingPolicy) -> Option<String> {
    let has_target = policy.rules.iter().any(|rule| matches!(rule, ScalingRule::Target { .. }));
    let warning = "the cluster shrinks only while a step rule with `remove` holds; in 0.1.0, a target rule could shrink it alone";
    (has_target && policy.rules.iter().any(removes_hosts)).then(|| warning.to_string())
}

fn removes_hosts(rule: &ScalingRule) -> bool {
    matches!(
        rule,
        ScalingRule::Step { change: ScalingChange::Remove(_) | ScalingChange::RemovePercent(_), .. }
    )
}
