//! Reads Auto Scaling groups, and moves their instances into and out of standby.

pub(super) mod service_times;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use aws_sdk_autoscaling::types::{AutoScalingGroup, AutoScalingInstanceDetails, LifecycleState, Tag};
use futures::future::BoxFuture;
use rscaler_cloud::ProviderError;
use rscaler_model::Balancer;
use rscaler_model::target_groups::MovedLimit;
use rscaler_planners::target_groups::{Group, Instance, Lifecycle, MovedLimits};
use tokio::time::timeout;
use tracing::debug;

use super::Ec2;
use super::error::{failure, is_busy};

/// The tag that Auto Scaling gives to its instances.
pub const GROUP_TAG: &str = "aws:autoscaling:groupName";
/// Marks a group whose size limits rscaler has changed. A value such as `min=3:2 max=4:5` gives, for each limit, the original value and
/// the furthest that it was moved.
pub(super) const LIMITS_TAG: &str = "rscaler:moved-limits";
/// One DescribeAutoScalingInstances request accepts at most this many ids.
const IDS_MAX: usize = 50;
/// Limits the wait if there is no route to Auto Scaling. One reading of a followed tag makes two such requests, and must end within a
/// minute.
const MEMBERS_TIMEOUT: Duration = Duration::from_secs(20);

impl Ec2 {
    /// The groups of instances that may lack [`GROUP_TAG`] only because they are new.
    pub(super) async fn groups_of_untagged(
        &self,
        ids: &[String],
    ) -> Result<BTreeMap<String, String>, ProviderError> {
        let members = self.group_members(ids).await?.into_iter();
        Ok(members.filter_map(|member| member.instance_id.zip(member.auto_scaling_group_name)).collect())
    }

    /// Returns which of these instances are in a warm pool, or on their way into it. Without the permission to ask, there are none.
    ///
    /// # Errors
    /// AWS throttles the request.
    pub fn in_warm_pool<'a>(
        &'a self,
        ids: &'a [String],
    ) -> BoxFuture<'a, Result<BTreeSet<String>, ProviderError>> {
        Box::pin(async move {
            let mut members = self.group_members(ids).await?;
            members.retain(|member| member.lifecycle_state().unwrap_or_default().starts_with("Warmed:"));
            Ok(members.into_iter().filter_map(|member| member.instance_id).collect())
        })
    }

    /// Returns the instances among `ids` that belong to an Auto Scaling group or to its warm pool. Only throttling is an error, because an
    /// account without groups needs neither the permission for this request nor a route to Auto Scaling.
    async fn group_members(&self, ids: &[String]) -> Result<Vec<AutoScalingInstanceDetails>, ProviderError> {
        let mut members = Vec::new();
        for ids in ids.chunks(IDS_MAX) {
            let request = self.clients.auto_scaling.describe_auto_scaling_instances();
            let pages = request.set_instance_ids(Some(ids.to_vec())).into_paginator().items().send();
            match timeout(MEMBERS_TIMEOUT, pages.try_collect()).await {
                Ok(Ok(found)) => members.extend(found),
                Ok(Err(error)) if is_busy(&error) => {
                    return Err(failure("tell the Auto Scaling groups of instances", error));
                }
                answer => {
                    debug!(?answer, "only tags tell the Auto Scaling groups of instances");
                    break;
                }
            }
        }
        Ok(members)
    }

    /// Reads an Auto Scaling group. Returns `None` if it does not exist.
    pub(super) async fn auto_scaling_group(
        &self,
        name: &str,
    ) -> Result<Option<AutoScalingGroup>, ProviderError> {
        let request = self.clients.auto_scaling.describe_auto_scaling_groups().auto_scaling_group_names(name);
        let groups = request
            .into_paginator()
            .items()
            .send()
            .try_collect()
            .await
            .map_err(|error| failure(&format!("describe Auto Scaling group {name}"), error))?;
        Ok(groups.into_iter().find(|group| group.auto_scaling_group_name() == Some(name)))
    }

    pub(super) async fn enter_standby(
        &self,
        group: &str,
        instance: &str,
        decrements: bool,
        original_minimum: Option<u32>,
    ) -> Result<(), ProviderError> {
        let request = self.clients.auto_scaling.enter_standby().auto_scaling_group_name(group);
        let sent = request.instance_ids(instance).should_decrement_desired_capacity(decrements).send().await;
        let result = sent.map(drop).map_err(|error| failure(&format!("put {instance} in standby"), error));
        if let Err(ProviderError::Refused(_) | ProviderError::Busy(_)) = result
            && let Some(original) = original_minimum
            && let Some(desired) =
                self.auto_scaling_group(group).await?.and_then(|group| group.desired_capacity())
        {
            self.set_limits(group, Some(original.min(desired.cast_unsigned())), None).await?;
        }
        result
    }

    /// Moves an instance out of standby. It also raises the group's minimum, before a scaling policy can use the room below the desired
    /// capacity.
    pub(super) async fn exit_standby(
        &self,
        group: &str,
        instance: &str,
        minimum: Option<u32>,
    ) -> Result<(), ProviderError> {
        let request = self.clients.auto_scaling.exit_standby().auto_scaling_group_name(group);
        let sent = request.instance_ids(instance).send().await;
        sent.map_err(|error| failure(&format!("end the standby of {instance}"), error))?;
        if minimum.is_some() {
            self.set_limits(group, minimum, None).await?;
        }
        Ok(())
    }

    pub(super) async fn set_desired(&self, group: &str, size: u32) -> Result<(), ProviderError> {
        let request = self.clients.auto_scaling.update_auto_scaling_group().auto_scaling_group_name(group);
        let sent = request.desired_capacity(size.cast_signed()).send().await;
        sent.map(drop).map_err(|error| failure(&format!("resize Auto Scaling group {group}"), error))
    }

    pub(super) async fn tag_group(&self, group: &str, moved: MovedLimits) -> Result<(), ProviderError> {
        let what = format!("change a tag of Auto Scaling group {group}");
        let client = &self.clients.auto_scaling;
        let tag = Tag::builder().resource_type("auto-scaling-group").resource_id(group).key(LIMITS_TAG);
        let mut words = Vec::new();
        for (name, limit) in [("min", moved.min), ("max", moved.max)] {
            words.extend(limit.map(|limit| format!("{name}={}:{}", limit.original, limit.furthest)));
        }
        if words.is_empty() {
            let sent = client.delete_tags().tags(tag.build()).send().await;
            return sent.map(drop).map_err(|error| failure(&what, error));
        }
        let tag = tag.value(words.join(" ")).propagate_at_launch(false).build();
        client.create_or_update_tags().tags(tag).send().await.map(drop).map_err(|error| failure(&what, error))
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
        moved: MovedLimits { min: tagged_limit(group, "min="), max: tagged_limit(group, "max=") },
    }
}

fn tagged_limit(group: &AutoScalingGroup, prefix: &str) -> Option<MovedLimit> {
    let value = group.tags().iter().find(|tag| tag.key() == Some(LIMITS_TAG))?.value()?;
    let (original, furthest) =
        value.split(' ').find_map(|word| word.strip_prefix(prefix))?.split_once(':')?;
    Some(MovedLimit { original: original.parse().ok()?, furthest: furthest.parse().ok()? })
}

/// Adds what a group says about one of its instances, whose listings have been read.
pub(super) fn describe_member(group: &AutoScalingGroup, id: &str, instance: &mut Instance) {
    let member = group.instances().iter().find(|member| member.instance_id() == Some(id));
    let is_attached = instance.listings.iter().any(|listing| {
        matches!(&listing.registration.balancer, Balancer::TargetGroup(arn) if group.target_group_arns().contains(arn))
    });
    instance.lifecycle = lifecycle(group, id);
    instance.weight = member.and_then(|member| member.weighted_capacity()?.parse().ok());
    instance.is_launch_suspended = is_suspended(group, "Launch");
    instance.grace_period =
        Duration::from_secs(group.health_check_grace_period().unwrap_or_default().unsigned_abs().into());
    instance.is_healed_by_group = is_attached && acts_on_target_health(group);
}

/// Whether a group replaces the instances that its load balancers don't find healthy.
pub(super) fn acts_on_target_health(group: &AutoScalingGroup) -> bool {
    group.health_check_type().is_some_and(|types| types.contains("ELB"))
        && !["HealthCheck", "ReplaceUnhealthy", "Terminate"]
            .iter()
            .any(|process| is_suspended(group, process))
}

/// The target groups and Classic Load Balancers with which a group registers its instances.
pub(super) fn balancers_of(group: &AutoScalingGroup) -> Vec<Balancer> {
    let target_groups = group.target_group_arns().iter().cloned().map(Balancer::TargetGroup);
    target_groups.chain(group.load_balancer_names().iter().cloned().map(Balancer::Classic)).collect()
}

/// The ids of a group's instances in service.
pub(super) fn in_service(group: &AutoScalingGroup) -> Vec<&str> {
    let members = group
        .instances()
        .iter()
        .filter(|member| member.lifecycle_state() == Some(&LifecycleState::InService));
    members.filter_map(|member| member.instance_id()).collect()
}

pub(super) fn is_suspended(group: &AutoScalingGroup, process: &str) -> bool {
    group.suspended_processes().iter().any(|suspended| suspended.process_name() == Some(process))
}

/// The state of an instance in a group. It is `Inactive` if the group does not list it, as for instances in the warm pool and
/// terminated ones.
pub(super) fn lifecycle(group: &AutoScalingGroup, instance: &str) -> Lifecycle {
    let member = group.instances().iter().find(|member| member.instance_id() == Some(instance));
    match member.and_then(|member| member.lifecycle_state()) {
        Some(LifecycleState::InService) => Lifecycle::InService,
        Some(LifecycleState::Pending | LifecycleState::PendingWait | LifecycleState::PendingProceed) => {
            Lifecycle::Pending
        }
        Some(LifecycleState::EnteringStandby) => Lifecycle::EnteringStandby,
        Some(LifecycleState::Standby) => Lifecycle::Standby,
        _ => Lifecycle::Inactive,
    }
}
