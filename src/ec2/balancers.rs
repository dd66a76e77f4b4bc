//! Registers instances with load balancers, and takes them out: classic ones by name, all others through their target groups.

use std::collections::BTreeMap;

use aws_sdk_ec2::error::ProvideErrorMetadata;
use aws_sdk_elasticloadbalancing::types::Instance;
use aws_sdk_elasticloadbalancingv2::types::{TargetDescription, TargetTypeEnum};
use parking_lot::Mutex;
use rscaler_model::target_groups::TargetAttributes;
use rscaler_model::{Balancer, Registration};
use rscaler_planners::target_groups::called;

use super::Ec2;
use super::error::failure;
use rscaler_cloud::ProviderError;

/// Codes which mean that the load balancer does not exist.
pub(super) const DELETED: [&str; 2] = ["LoadBalancerNotFound", "TargetGroupNotFound"];
/// Error codes which mean that the load balancer does not know one of the targets.
pub(super) const UNKNOWN_TARGET: [&str; 2] = ["InvalidInstance", "InvalidTarget"];

/// Caches whether each target group identifies its targets by instance id or by IP address. A group can't change that.
#[derive(Default)]
pub(super) struct TargetKinds(Mutex<BTreeMap<String, TargetKind>>);

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum TargetKind {
    Instance,
    Address,
}

impl Ec2 {
    /// Where the profile and the cluster want an instance to be registered.
    pub(super) async fn wanted_registrations(
        &self,
        instance: &str,
        of_cluster: &[String],
    ) -> Result<Vec<Registration>, ProviderError> {
        let classic = self.profile.load_balancers.iter().map(|name| Registration {
            balancer: Balancer::Classic(name.clone()),
            target: instance.to_string(),
        });
        let mut wanted: Vec<Registration> = classic.collect();
        let further = of_cluster.iter().filter(|group| !self.profile.target_groups.contains(group));
        let groups: Vec<&String> = self.profile.target_groups.iter().chain(further).collect();
        for group in groups {
            if let Some(target) = self.target_in(group, instance).await? {
                wanted.push(Registration { balancer: Balancer::TargetGroup(group.clone()), target });
            }
        }
        Ok(wanted)
    }

    /// The id of an instance as a target of this group. `None` if the group uses IP addresses, and the instance has ended and lost its
    /// address.
    async fn target_in(&self, group: &str, instance: &str) -> Result<Option<String>, ProviderError> {
        if self.target_kind(group).await? == TargetKind::Instance {
            return Ok(Some(instance.to_string()));
        }
        let Some(found) = self.instance(instance).await? else {
            let unknown = ProviderError::Busy(format!("EC2 does not know {instance} yet"));
            return if self.missing.is_gone(instance) { Ok(None) } else { Err(unknown) };
        };
        Ok(found.private_ip_address)
    }

    pub(super) async fn target_kind(&self, group: &str) -> Result<TargetKind, ProviderError> {
        let known = self.reads.target_kinds.0.lock().get(group).copied();
        if let Some(kind) = known {
            return Ok(kind);
        }
        let answer = self.clients.groups.describe_target_groups().target_group_arns(group).send().await;
        let answer = match answer.map_err(|error| {
            failure(&format!("describe {}", called(&Balancer::TargetGroup(group.to_string()))), error)
        }) {
            Ok(answer) => answer,
            // If the request is refused, instance ids are assumed, so that such groups work without this permission.
            Err(ProviderError::Refused(_)) => return Ok(TargetKind::Instance),
            Err(error) => return Err(error),
        };
        let kind = match answer.target_groups().first().and_then(|group| group.target_type()) {
            Some(TargetTypeEnum::Ip) => TargetKind::Address,
            _ => TargetKind::Instance,
        };
        self.reads.target_kinds.0.lock().insert(group.to_string(), kind);
        Ok(kind)
    }

    pub(super) async fn register(
        &self,
        registration: &Registration,
        port: Option<u16>,
        attributes: &TargetAttributes,
    ) -> Result<(), ProviderError> {
        let Registration { balancer, target: id } = registration;
        let what = format!("register {id} with {}", called(balancer));
        match balancer {
            Balancer::Classic(name) => {
                let request = self.clients.classic.register_instances_with_load_balancer();
                let sent = request.load_balancer_name(name).instances(member(id)).send().await;
                sent.map(drop).map_err(|error| failure(&what, error))
            }
            Balancer::TargetGroup(group) => {
                let mut target = target(id, port);
                target.availability_zone.clone_from(&attributes.availability_zone);
                target.quic_server_id.clone_from(&attributes.quic_server_id);
                let request = self.clients.groups.register_targets();
                let sent = request.target_group_arn(group).targets(target).send().await;
                sent.map(drop).map_err(|error| failure(&what, error))
            }
        }
    }

    pub(super) async fn deregister(
        &self,
        registration: &Registration,
        port: Option<u16>,
    ) -> Result<(), ProviderError> {
        let Registration { balancer, target: id } = registration;
        let what = format!("take {id} out of {}", called(balancer));
        let error = match balancer {
            Balancer::Classic(name) => {
                let request = self.clients.classic.deregister_instances_from_load_balancer();
                let sent = request.load_balancer_name(name).instances(member(id)).send().await;
                sent.err().filter(|error| !is_unrelated(error)).map(|error| failure(&what, error))
            }
            Balancer::TargetGroup(group) => {
                let request = self.clients.groups.deregister_targets();
                let sent = request.target_group_arn(group).targets(target(id, port)).send().await;
                sent.err().filter(|error| !is_unrelated(error)).map(|error| failure(&what, error))
            }
        };
        error.map_or(Ok(()), Err)
    }
}

fn is_unrelated(error: &impl ProvideErrorMetadata) -> bool {
    error.code().is_some_and(|code| DELETED.contains(&code) || UNKNOWN_TARGET.contains(&code))
}

pub(super) fn member(instance: &str) -> Instance {
    Instance::builder().instance_id(instance).build()
}

pub(super) fn target(id: &str, port: Option<u16>) -> TargetDescription {
    TargetDescription::builder().id(id).set_port(port.map(i32::from)).build()
}

#[cfg(test)]
#[path = "balancers_test.rs"]
mod tests;
