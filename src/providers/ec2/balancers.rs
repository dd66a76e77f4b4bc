//! The load balancers of a profile: classic ones by name, all others through their target groups.

use aws_sdk_ec2::error::ProvideErrorMetadata;
use aws_sdk_elasticloadbalancing::types::{Instance, InstanceState};
use aws_sdk_elasticloadbalancingv2::types::{
    TargetDescription, TargetHealth, TargetHealthReasonEnum, TargetHealthStateEnum,
};

use super::Ec2;
use super::error::failure;
use crate::providers::ProviderError;

/// Codes which mean that the load balancer does not send requests to the instance, because one of them does not exist.
const UNRELATED: [&str; 4] =
    ["InvalidInstance", "LoadBalancerNotFound", "TargetGroupNotFound", "InvalidTarget"];

impl Ec2 {
    pub(super) async fn register(&self, instance: &str) -> Result<(), ProviderError> {
        for name in &self.profile.load_balancers {
            let request = self.clients.classic.register_instances_with_load_balancer();
            let sent = request.load_balancer_name(name).instances(member(instance)).send().await;
            sent.map_err(|error| failure(&format!("register {instance} with load balancer {name}"), error))?;
        }
        for group in &self.profile.target_groups {
            let request = self.clients.groups.register_targets();
            let sent = request.target_group_arn(group).targets(target(instance)).send().await;
            sent.map_err(|error| {
                failure(&format!("register {instance} with target group {}", short(group)), error)
            })?;
        }
        Ok(())
    }

    pub(super) async fn deregister(&self, instance: &str) -> Result<(), ProviderError> {
        for name in &self.profile.load_balancers {
            let request = self.clients.classic.deregister_instances_from_load_balancer();
            match request.load_balancer_name(name).instances(member(instance)).send().await {
                Err(error) if !is_unrelated(&error) => {
                    return Err(failure(&format!("take {instance} out of load balancer {name}"), error));
                }
                _ => {}
            }
        }
        for group in &self.profile.target_groups {
            let request = self.clients.groups.deregister_targets();
            match request.target_group_arn(group).targets(target(instance)).send().await {
                Err(error) if !is_unrelated(&error) => {
                    let request = format!("take {instance} out of target group {}", short(group));
                    return Err(failure(&request, error));
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// The first load balancer that sends no requests to the instance, with its reason.
    pub(super) async fn unhealthy(&self, instance: &str) -> Result<Option<String>, ProviderError> {
        for name in &self.profile.load_balancers {
            let state = self.member_state(name, instance).await?;
            if state.as_ref().and_then(InstanceState::state) != Some("InService") {
                let reason = state.as_ref().and_then(InstanceState::description);
                let reason = reason.unwrap_or("the instance is not registered yet");
                return Ok(Some(format!("load balancer {name}: {reason}")));
            }
        }
        for group in &self.profile.target_groups {
            let health = self.target_health(group, instance).await?;
            if let Some(reason) = ailment(health.as_ref()) {
                return Ok(Some(format!("target group {}: {reason}", short(group))));
            }
        }
        Ok(None)
    }

    /// The first load balancer that still has connections to the instance.
    pub(super) async fn draining(&self, instance: &str) -> Result<Option<String>, ProviderError> {
        for name in &self.profile.load_balancers {
            let state = self.member_state(name, instance).await?;
            // Classic load balancers only say so in a sentence.
            let why_draining = |text: &str| text.contains("deregistration currently in progress");
            if state.as_ref().and_then(InstanceState::description).is_some_and(why_draining) {
                return Ok(Some(format!("load balancer {name} waits until connections end")));
            }
        }
        for group in &self.profile.target_groups {
            let health = self.target_health(group, instance).await?;
            if let Some(TargetHealthStateEnum::Draining | TargetHealthStateEnum::UnhealthyDraining) =
                health.as_ref().and_then(TargetHealth::state)
            {
                return Ok(Some(format!("target group {} waits until connections end", short(group))));
            }
        }
        Ok(None)
    }

    /// What a classic load balancer says about the instance; `None` if it does not know it.
    async fn member_state(&self, name: &str, instance: &str) -> Result<Option<InstanceState>, ProviderError> {
        let request = self.clients.classic.describe_instance_health();
        match request.load_balancer_name(name).instances(member(instance)).send().await {
            Ok(answer) => Ok(answer.instance_states().first().cloned()),
            Err(error) if is_unrelated(&error) => Ok(None),
            Err(error) => Err(failure(&format!("tell how load balancer {name} finds {instance}"), error)),
        }
    }

    /// What a target group says about the instance; `None` if it does not know it.
    async fn target_health(
        &self,
        group: &str,
        instance: &str,
    ) -> Result<Option<TargetHealth>, ProviderError> {
        let request = self.clients.groups.describe_target_health();
        match request.target_group_arn(group).targets(target(instance)).send().await {
            Ok(answer) => {
                let description = answer.target_health_descriptions().first();
                Ok(description.and_then(|description| description.target_health()).cloned())
            }
            Err(error) if is_unrelated(&error) => Ok(None),
            Err(error) => {
                Err(failure(&format!("tell how target group {} finds {instance}", short(group)), error))
            }
        }
    }
}

/// What is wrong with a target, if anything is.
fn ailment(health: Option<&TargetHealth>) -> Option<String> {
    let Some(health) = health else { return Some("the instance is not registered yet".to_string()) };
    let is_unchecked = health.reason() == Some(&TargetHealthReasonEnum::HealthCheckDisabled);
    if health.state() == Some(&TargetHealthStateEnum::Healthy) || is_unchecked {
        return None;
    }
    let state = health.state().map_or("unknown", TargetHealthStateEnum::as_str);
    Some(match health.description() {
        Some(description) => format!("{state}: {description}"),
        None => state.to_string(),
    })
}

fn is_unrelated(error: &impl ProvideErrorMetadata) -> bool {
    error.code().is_some_and(|code| UNRELATED.contains(&code))
}

fn member(instance: &str) -> Instance {
    Instance::builder().instance_id(instance).build()
}

fn target(instance: &str) -> TargetDescription {
    TargetDescription::builder().id(instance).build()
}

/// The name in the ARN of a target group, which is `arn:...:targetgroup/NAME/ID`.
fn short(group: &str) -> &str {
    group.split('/').nth(1).unwrap_or(group)
}
