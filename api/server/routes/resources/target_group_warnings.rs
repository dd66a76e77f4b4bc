//! Warns of changes after which the load balancers of AWS do not have the hosts that a person may expect.

use rscaler_model::{Cluster, Ec2Profile, Kind, MachineSource, Name, ScalingPolicy, Spec};
use rscaler_state::{State, target_groups};

use super::consequences::Future;

pub(super) fn warnings(
    future: &Future<'_>,
    name: &Name,
    before: Option<&Spec>,
    after: Option<&Spec>,
) -> Vec<String> {
    let state = future.state;
    let warnings = match (before, after) {
        (_, Some(Spec::Cluster(cluster))) => vec![
            before.and_then(Spec::get).and_then(|before| dropped_group(before, cluster)),
            unusable_group(future, name, cluster),
            host_without_instance(state, name, cluster),
        ],
        (Some(Spec::Ec2Profile(before)), Some(Spec::Ec2Profile(after))) => {
            vec![unregistered_machines(state, name, before, after)]
        }
        (Some(Spec::Ec2Profile(_)), None) => vec![needed_profile(state, name)],
        (Some(Spec::Node(_)), None) => vec![withdrawn_host(state, name)],
        _ => Vec::new(),
    };
    warnings.into_iter().flatten().collect()
}

fn dropped_group(before: &Cluster, after: &Cluster) -> Option<String> {
    let dropped = before
        .target_groups
        .iter()
        .find(|old| after.target_groups.iter().all(|group| group.arn != old.arn))?;
    Some(format!(
        "target group {} keeps its present targets. A host that is out of it now returns once it is in service",
        dropped.arn
    ))
}

fn unusable_group(future: &Future<'_>, name: &Name, cluster: &Cluster) -> Option<String> {
    if cluster.target_groups.is_empty() {
        return None;
    }
    let Some(profile) = target_groups::named_profile(cluster) else {
        let mut policies = future.all(Kind::ScalingPolicy).filter_map(Spec::get::<ScalingPolicy>);
        let is_scaled = policies.any(|policy| policy.cluster == *name);
        return (!is_scaled).then(|| "without `follow.tag` or `ec2_profile`, `target_group` works only for machines that rscaler launches".to_string());
    };
    let region = &future.spec(Kind::Ec2Profile, profile)?.get::<Ec2Profile>()?.region;
    let elsewhere =
        cluster.target_groups.iter().find(|group| group.arn.split(':').nth(3) != Some(region.as_str()))?;
    Some(format!("target group {} is not in {region}, the region of ec2-profile `{profile}`", elsewhere.arn))
}

fn host_without_instance(state: &State, name: &Name, cluster: &Cluster) -> Option<String> {
    if cluster.target_groups.is_empty() {
        return None;
    }
    let host = state.nodes_of(name).find(|node| target_groups::instance_of(state, node).is_none())?;
    Some(format!("`target_group` does nothing for hosts without the label `ec2-instance`, such as `{host}`"))
}

fn unregistered_machines(
    state: &State,
    name: &Name,
    before: &Ec2Profile,
    after: &Ec2Profile,
) -> Option<String> {
    let is_same =
        before.target_groups == after.target_groups && before.load_balancers == after.load_balancers;
    if is_same {
        return None;
    }
    let source = MachineSource::Ec2(name.clone());
    let (_, machine) = state.machines().find(|(_, machine)| machine.source == source)?;
    Some(format!(
        "`target_groups` and `load_balancers` change only for new machines. For the present ones, run `rscaler scale replace {}`, \
         or name the target group in that cluster's `balancers`",
        machine.cluster
    ))
}

fn needed_profile(state: &State, name: &Name) -> Option<String> {
    target_groups::has_changes_to_undo(state, name).then(|| {
        "without it, rscaler can't bring back the instances that it has taken out of service, nor restore the size limits of their \
         Auto Scaling groups"
            .to_string()
    })
}

fn withdrawn_host(state: &State, node: &Name) -> Option<String> {
    let (_, withdrawal) = target_groups::withdrawal_of(state, node)?;
    let instance = target_groups::instance_of(state, node)?;
    Some(match &withdrawal.standby_in {
        Some(group) => format!(
            "{instance} stays in standby in Auto Scaling group {group}: terminate it, or run `aws autoscaling exit-standby`"
        ),
        None => format!("{instance} stays out of its target groups"),
    })
}
