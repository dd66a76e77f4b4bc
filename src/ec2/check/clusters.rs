//! Checks the target groups that clusters name, and the rights for Auto Scaling groups.

use std::collections::BTreeSet;

use aws_sdk_autoscaling::types::AutoScalingGroup;
use futures::future::BoxFuture;
use rscaler_cloud::{Provider, ProviderError};

use super::network::LaunchSite;
use super::permissions::{NO_INSTANCE, permission, probed};
use super::{Finding, Verdict, finding};
use crate::Ec2;
use crate::auto_scaling::is_suspended;
use crate::policy::ClusterUse;

const ENTER: &str = "autoscaling:EnterStandby";
const EXIT: &str = "autoscaling:ExitStandby";
const UPDATE: &str = "autoscaling:UpdateAutoScalingGroup";

/// Checks what clusters need of a profile for their `balancers`.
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
        }
        findings
    })
}

async fn check_groups(ec2: &Ec2, used: &ClusterUse) -> Vec<Finding> {
    let mut groups =
        BTreeSet::from_iter(used.scaling_groups.iter().filter(|it| !it.contains(['*', '?'])).cloned());
    groups.extend(ec2.groups_of_untagged(&used.instances).await.unwrap_or_default().into_values());
    let mut findings = Vec::new();
    for group in &groups {
        // A failure of this read has its own finding.
        if let Ok(found) = ec2.auto_scaling_group(group).await {
            findings.push(finding(format!("Auto Scaling group {group}"), judge_group(found.as_ref())));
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

fn judge_group(group: Option<&AutoScalingGroup>) -> Verdict {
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

/// Auto Scaling has no dry runs. So these calls name an instance that does not exist, and the update names no property to change.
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
