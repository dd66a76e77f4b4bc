//! Checks the target groups that clusters name, and the rights for Auto Scaling groups.

use std::collections::BTreeSet;

use aws_sdk_autoscaling::types::AutoScalingGroup;
use futures::future::BoxFuture;
use rscaler_cloud::{Provider, ProviderError};
use rscaler_model::Balancer;
use rscaler_planners::target_groups::called;

use super::network::LaunchSite;
use super::permissions::{NO_INSTANCE, permission, probed};
use super::{Finding, FindingText, finding};
use crate::Ec2;
use crate::auto_scaling::{acts_on_target_health, balancers_of, is_suspended};
use crate::policy::ClusterUse;

const ENTER: &str = "autoscaling:EnterStandby";
const EXIT: &str = "autoscaling:ExitStandby";
const UPDATE: &str = "autoscaling:UpdateAutoScalingGroup";

/// Checks what clusters need of a profile for their `balancers` and their `follow`.
pub fn check_clusters<'a>(ec2: &'a Ec2, used: &'a ClusterUse) -> BoxFuture<'a, Vec<Finding>> {
    Box::pin(async move {
        let mut findings = Vec::new();
        if used.is_only_use {
            let listed = ec2.own_instances().await;
            let is_unanswered = matches!(listed, Err(ProviderError::Unknown(_)));
            let verdict = listed.map(|_| "allowed".to_string()).map_err(|error| error.to_string());
            findings.push(finding("ec2:DescribeInstances", verdict));
            if is_unanswered {
                return findings;
            }
            findings.push(finding(
                "launches",
                Ok("not checked: no deploy-node action uses this profile".to_string()),
            ));
        }
        for arn in &used.target_groups {
            if used.is_only_use || !ec2.profile.target_groups.contains(arn) {
                findings.extend(ec2.check_target_group(arn, &LaunchSite::default()).await);
            }
        }
        for (host, why) in &used.failures {
            findings.push(finding(format!("load balancers of host {host}"), Err(why.clone())));
        }
        if !used.scaling_groups.is_empty() {
            let client = &ec2.clients.auto_scaling;
            let instances = client.describe_auto_scaling_instances().max_records(1).send().await;
            findings.push(permission("autoscaling:DescribeAutoScalingInstances", instances));
            let groups = client.describe_auto_scaling_groups().max_records(1).send().await;
            findings.push(permission("autoscaling:DescribeAutoScalingGroups", groups));
            findings.extend(check_groups(ec2, used).await);
        } else if used.is_followed {
            findings.push(check_warm_pools(ec2).await);
        }
        for (cluster, advice) in &used.host_keys {
            findings.push(finding(format!("host keys of cluster {cluster}"), Ok(advice.clone())));
        }
        findings
    })
}

/// A cluster can follow a tag without this permission, so its lack does not fail the check.
async fn check_warm_pools(ec2: &Ec2) -> Finding {
    let answer = ec2.clients.auto_scaling.describe_auto_scaling_instances().max_records(1).send().await;
    let mut found = permission("autoscaling:DescribeAutoScalingInstances", answer);
    if !found.ok {
        found.ok = true;
        found.detail =
            format!("instances in a warm pool count as hosts, because this call fails: {}", found.detail);
    }
    found
}

async fn check_groups(ec2: &Ec2, used: &ClusterUse) -> Vec<Finding> {
    let mut groups =
        BTreeSet::from_iter(used.scaling_groups.iter().filter(|group| !group.contains(['*', '?'])).cloned());
    groups.extend(ec2.groups_of_untagged(&used.instances).await.unwrap_or_default().into_values());
    let mut findings = Vec::new();
    for group in &groups {
        // A failed read is not reported here, because the check of the permission has its own finding.
        if let Ok(found) = ec2.auto_scaling_group(group).await {
            findings.push(finding(format!("Auto Scaling group {group}"), judge_group(found.as_ref())));
            if let Some(found) = &found {
                findings.push(finding(
                    format!("unhealthy hosts in {group}"),
                    Ok(handling_of_unhealthy_hosts(found).to_string()),
                ));
                findings.extend(check_other_balancers(ec2, used, found).await);
            }
        }
        findings.extend(check_standby(ec2, group).await);
    }
    if groups.is_empty() {
        let why = "not checked: no host is known to be in an Auto Scaling group";
        findings.extend([ENTER, EXIT, UPDATE].map(|action| finding(action, Ok(why.to_string()))));
    }
    for action in ["autoscaling:CreateOrUpdateTags", "autoscaling:DeleteTags"] {
        findings.push(finding(action, Ok("not checked: trying it would change the group".to_string())));
    }
    findings
}

fn judge_group(group: Option<&AutoScalingGroup>) -> FindingText {
    let Some(group) = group else { return Err("does not exist in this region".to_string()) };
    if is_suspended(group, "Launch") {
        return Err("its `Launch` process is suspended, so no instance can return from standby".to_string());
    }
    if group.availability_zones().len() > 1 && !is_suspended(group, "AZRebalance") {
        return Ok(
            "suspend its `AZRebalance` process, or AWS may replace instances while a batch is in standby"
                .to_string(),
        );
    }
    Ok("exists".to_string())
}

fn handling_of_unhealthy_hosts(group: &AutoScalingGroup) -> &'static str {
    if acts_on_target_health(group) {
        "rscaler deregisters them, and the group may then terminate and replace them"
    } else {
        "rscaler deregisters them until they recover; the group does not replace them for that"
    }
}

/// Checks the load balancers of an Auto Scaling group that no cluster names.
async fn check_other_balancers(ec2: &Ec2, used: &ClusterUse, group: &AutoScalingGroup) -> Vec<Finding> {
    let mut findings = Vec::new();
    for balancer in balancers_of(group) {
        if matches!(&balancer, Balancer::TargetGroup(arn) if used.target_groups.contains(arn)) {
            continue;
        }
        let detail = match ec2.standings(&balancer, Vec::new()).await {
            Ok(_) => {
                "drains wait for it, but unhealthy hosts stay in it, because the cluster does not name it"
                    .to_string()
            }
            Err(error) => format!("a drain may empty it, because rscaler can't read it: {error}"),
        };
        findings.push(finding(called(&balancer), Ok(detail)));
    }
    findings
}

/// Checks the permissions for standby. Auto Scaling has no dry runs, so these calls name an instance that does not exist, and the update
/// names no property to change.
async fn check_standby(ec2: &Ec2, group: &str) -> [Finding; 3] {
    let client = &ec2.clients.auto_scaling;
    let enter = client.enter_standby().auto_scaling_group_name(group).instance_ids(NO_INSTANCE);
    let exit = client.exit_standby().auto_scaling_group_name(group).instance_ids(NO_INSTANCE);
    let update = client.update_auto_scaling_group().auto_scaling_group_name(group);
    let resource = format!("Auto Scaling group {group}");
    [
        probed(ENTER, &resource, enter.should_decrement_desired_capacity(false).send().await),
        probed(EXIT, &resource, exit.send().await),
        probed(UPDATE, &resource, update.send().await),
    ]
}
