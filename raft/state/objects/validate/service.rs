//! Checks the balancers and the health check of a cluster or its scaling policy.

use super::super::config::Draft;
use rscaler_model::{Action, Cluster, Kind, Name, ScalingPolicy, Service, Spec, ValidationErrors};

pub(super) fn check_cluster(
    draft: &Draft<'_>,
    name: &Name,
    cluster: &Cluster,
    errors: &mut ValidationErrors,
) {
    if cluster.service() == Service::default() {
        return;
    }
    check_balancers(draft, cluster.service(), errors);
    for (other, object) in draft.of_kind(Kind::ScalingPolicy) {
        if let Some(policy) = object.spec.get::<ScalingPolicy>().filter(|policy| policy.cluster == *name) {
            check_once(cluster.service(), policy.service(), &format!("scaling-policy `{other}`"), errors);
        }
    }
}

/// Refuses `balancers` or `unhealthy` if both a cluster and its policy set that field. `holder` names the other object in the error.
pub(super) fn check_once(own: Service<'_>, other: Service<'_>, holder: &str, errors: &mut ValidationErrors) {
    let detail = format!("{holder} has this field, too: keep it only in the cluster");
    errors.require(own.balancers.is_empty() || other.balancers.is_empty(), "/balancers", &detail);
    errors.require(own.unhealthy.is_none() || other.unhealthy.is_none(), "/unhealthy", &detail);
}

pub(super) fn check_balancers(draft: &Draft<'_>, service: Service<'_>, errors: &mut ValidationErrors) {
    Service::check_as_balancers(service.target_groups, errors, |errors| {
        super::steps::check(draft, service.balancers, &[], errors);
        for (position, step) in service.balancers.iter().enumerate() {
            let action = step.action_in(|name| draft.spec(Kind::Action, name).and_then(Spec::get::<Action>));
            let detail = "this action adds or removes a host, which would change the members again";
            errors.require(
                action.is_none_or(|action| !action.kind.changes_nodes()),
                &format!("/steps/{position}/action"),
                detail,
            );
        }
    });
}
