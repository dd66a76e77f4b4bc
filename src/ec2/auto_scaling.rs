//! Reads Auto Scaling groups, and moves their instances into and out of standby.

use std::collections::BTreeMap;

use aws_sdk_autoscaling::types::{AutoScalingGroup, LifecycleState};
use rscaler_cloud::ProviderError;
use rscaler_planners::target_groups::{Group, Lifecycle};
use tracing::debug;

use super::Ec2;
use super::error::failure;

/// The tag that Auto Scaling gives to its instances.
pub const GROUP_TAG: &str = "aws:autoscaling:groupName";
/// The most ids that DescribeAutoScalingInstances takes.
const IDS_MAX: usize = 50;

impl Ec2 {
    /// The groups of instances that may lack [`GROUP_TAG`] only because they are new. An account without groups needs no right to
    /// ask this, so a failure is no error.
    pub(super) async fn groups_of_untagged(&self, ids: &[String]) -> BTreeMap<String, String> {
        let mut groups = BTreeMap::new();
        for ids in ids.chunks(IDS_MAX) {
            let request = self.clients.auto_scaling.describe_auto_scaling_instances();
            match request.set_instance_ids(Some(ids.to_vec())).send().await {
                Ok(answer) => {
                    let found = answer.auto_scaling_instances.unwrap_or_default();
                    groups.extend(
                        found.into_iter().filter_map(|it| it.instance_id.zip(it.auto_scaling_group_name)),
                    );
                }
                Err(error) => {
                    debug!(%error, "only tags tell the Auto Scaling groups of instances");
                    break;
                }
            }
        }
        groups
    }

    /// `None` if the group does not exist.
    pub(super) async fn auto_scaling_group(
        &self,
        name: &str,
    ) -> Result<Option<AutoScalingGroup>, ProviderError> {
        let request = self.clients.auto_scaling.describe_auto_scaling_groups().auto_scaling_group_names(name);
        let answer = request
            .send()
            .await
            .map_err(|error| failure(&format!("describe Auto Scaling group {name}"), error))?;
        Ok(answer
            .auto_scaling_groups
            .unwrap_or_default()
            .into_iter()
            .find(|it| it.auto_scaling_group_name() == Some(name)))
    }

    pub(super) async fn enter_standby(
        &self,
        group: &str,
        instance: &str,
        decrements: bool,
    ) -> Result<(), ProviderError> {
        let request = self.clients.auto_scaling.enter_standby().auto_scaling_group_name(group);
        let sent = request.instance_ids(instance).should_decrement_desired_capacity(decrements).send().await;
        sent.map(drop).map_err(|error| failure(&format!("put {instance} in standby"), error))
    }

    pub(super) async fn exit_standby(&self, group: &str, instance: &str) -> Result<(), ProviderError> {
        let request = self.clients.auto_scaling.exit_standby().auto_scaling_group_name(group);
        let sent = request.instance_ids(instance).send().await;
        sent.map(drop).map_err(|error| failure(&format!("end the standby of {instance}"), error))
    }

    pub(super) async fn set_limits(
        &self,
        group: &str,
        min: Option<u32>,
        max: Option<u32>,
    ) -> Result<(), ProviderError> {
        let request = self.clients.auto_scaling.update_auto_scaling_group().auto_scaling_group_name(group);
        let sent = request
            .set_min_size(min.map(u32::cast_signed))
            .set_max_size(max.map(u32::cast_signed))
            .send()
            .await;
        sent.map(drop)
            .map_err(|error| failure(&format!("change a size limit of Auto Scaling group {group}"), error))
    }
}

pub(super) fn sizes(group: &AutoScalingGroup) -> Group {
    Group {
        min: group.min_size().unwrap_or_default().unsigned_abs(),
        desired: group.desired_capacity().unwrap_or_default().unsigned_abs(),
        max: group.max_size().unwrap_or_default().unsigned_abs(),
    }
}

/// A group does not list the instances of its warm pool, nor those that it has terminated.
pub(super) fn lifecycle(group: &AutoScalingGroup, instance: &str) -> Lifecycle {
    let member = group.instances().iter().find(|it| it.instance_id() == Some(instance));
    match member.and_then(|it| it.lifecycle_state()) {
        Some(LifecycleState::InService) => Lifecycle::InService,
        Some(LifecycleState::Pending | LifecycleState::PendingWait | LifecycleState::PendingProceed) => {
            Lifecycle::Pending
        }
        Some(LifecycleState::EnteringStandby) => Lifecycle::EnteringStandby,
        Some(LifecycleState::Standby) => Lifecycle::Standby,
        _ => Lifecycle::Inactive,
    }
}
