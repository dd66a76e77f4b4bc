//! Checks the target groups that clusters name, and the rights for Auto Scaling groups.

use std::error::Error;

use aws_sdk_ec2::error::{ProvideErrorMetadata, SdkError};
use futures::future::BoxFuture;

use super::network::LaunchSite;
use super::permissions::{NO_INSTANCE, permission};
use super::{Finding, finding};
use crate::Ec2;
use crate::policy::{ClusterUse, NO_GROUP};

/// Checks what clusters need of a profile for their `balancers`.
pub fn check_clusters<'a>(ec2: &'a Ec2, used: &'a ClusterUse) -> BoxFuture<'a, Vec<Finding>> {
    Box::pin(async move {
        let mut findings = Vec::new();
        for arn in &used.target_groups {
            if !ec2.profile.target_groups.contains(arn) {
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
            findings.extend(check_standby(ec2).await);
        }
        findings
    })
}

/// Auto Scaling has no dry runs, so these calls name a group that does not exist, and ask for nothing that a group could do.
async fn check_standby(ec2: &Ec2) -> [Finding; 3] {
    let client = &ec2.clients.auto_scaling;
    let enter = client.enter_standby().auto_scaling_group_name(NO_GROUP).instance_ids(NO_INSTANCE);
    let exit = client.exit_standby().auto_scaling_group_name(NO_GROUP).instance_ids(NO_INSTANCE);
    let update = client.update_auto_scaling_group().auto_scaling_group_name(NO_GROUP);
    [
        probed("autoscaling:EnterStandby", enter.should_decrement_desired_capacity(false).send().await),
        probed("autoscaling:ExitStandby", exit.send().await),
        probed("autoscaling:UpdateAutoScalingGroup", update.send().await),
    ]
}

fn probed<T, E>(action: &str, answer: Result<T, SdkError<E>>) -> Finding
where
    E: ProvideErrorMetadata + Error + 'static,
{
    if answer.as_ref().is_err_and(|error| error.code() == Some("ValidationError")) {
        return finding(
            action,
            Ok(format!("not denied for the group name `{NO_GROUP}`; AWS has no dry run for real groups")),
        );
    }
    permission(action, answer)
}
