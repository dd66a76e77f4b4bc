use super::super::config::Draft;
use super::why_unreadable;
use rscaler_model::{Action, ActionKind, Cluster, Kind, Name, ScalingPolicy, Spec, ValidationErrors};

/// Checks a scaling policy together with its actions and counters, and with the policies of other clusters.
pub(super) fn check(draft: &Draft<'_>, name: &Name, policy: &ScalingPolicy, errors: &mut ValidationErrors) {
    let deploys = find_action(draft, &policy.deploy)
        .is_none_or(|action| matches!(action.kind, ActionKind::DeployNode(_)));
    errors.require(deploys, "/deploy", "this action has another type: name one of type deploy-node");
    if let Some(remove) = &policy.remove {
        let removes =
            find_action(draft, remove).is_none_or(|action| matches!(action.kind, ActionKind::RemoveNode(_)));
        errors.require(removes, "/remove", "this action has another type: name one of type remove-node");
    }
    check_parameters(draft, policy, errors);
    let own = draft
        .spec(Kind::Cluster, &policy.cluster)
        .and_then(Spec::get)
        .map(Cluster::service)
        .unwrap_or_default();
    super::service::check_once(policy.service(), own, &format!("cluster `{}`", policy.cluster), errors);
    for (position, rule) in policy.rules.iter().enumerate() {
        if let Some(counter) = rule.measure().and_then(|measure| measure.source.counter())
            && let Some(why) = why_unreadable(draft, counter, &policy.cluster)
        {
            errors.fail(&format!("/rules/{position}/counter"), why);
        }
    }
    let duplicate = draft.of_kind(Kind::ScalingPolicy).find(|(other, object)| {
        *other != name
            && object.spec.get::<ScalingPolicy>().is_some_and(|other| other.cluster == policy.cluster)
    });
    if let Some((other, _)) = duplicate {
        errors.fail(
            "/cluster",
            format!("cluster `{}` has the scaling-policy `{other}` already", policy.cluster),
        );
    }
}

/// Checks that the actions of a policy have the values that they need.
pub(super) fn check_parameters(draft: &Draft<'_>, policy: &ScalingPolicy, errors: &mut ValidationErrors) {
    super::service::check_balancers(draft, policy.service(), errors);
    for (pointer, name) in [("/deploy", Some(&policy.deploy)), ("/remove", policy.remove.as_ref())] {
        let Some(action) = name.and_then(|name| find_action(draft, name)) else { continue };
        let parameters = action.all_parameters(|name| find_action(draft, name));
        if let Some(needed) = parameters.iter().find(|parameter| parameter.is_needed()) {
            errors.fail(
                pointer,
                format!("a policy has no value for the parameter `{}`: give it a default, or a value in the `with` of its step", needed.name),
            );
        }
    }
}

fn find_action<'a>(draft: &'a Draft<'_>, name: &Name) -> Option<&'a Action> {
    draft.spec(Kind::Action, name)?.get()
}
