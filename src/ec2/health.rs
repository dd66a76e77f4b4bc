//! Reads the health of targets from their load balancers.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;

use aws_sdk_ec2::error::{ProvideErrorMetadata, SdkError};
use aws_sdk_elasticloadbalancing::types::InstanceState;
use aws_sdk_elasticloadbalancingv2::types::{TargetHealth, TargetHealthReasonEnum, TargetHealthStateEnum};
use rscaler_model::target_groups::TargetAttributes;
use rscaler_model::{Balancer, Registration};
use rscaler_planners::target_groups::{TargetState, called};

use super::Ec2;
use super::balancers::{DELETED, UNKNOWN_TARGET, member, target};
use super::error::failure;
use rscaler_cloud::ProviderError;

/// The targets of a target group, by their ids.
type ByPort = BTreeMap<String, Ports>;

#[derive(Clone, Default)]
pub(super) struct Ports {
    pub(super) states: BTreeMap<Option<u16>, TargetState>,
    pub(super) attributes: BTreeMap<Option<u16>, TargetAttributes>,
}

/// The health of targets by their ids. `None` if the request was refused because one of them is unknown.
pub(super) type Standings = Result<Option<BTreeMap<String, TargetState>>, ProviderError>;

impl Ec2 {
    /// Reads the health of one target. The request is shared with other callers that ask the same load balancer.
    pub(super) async fn standing(&self, registration: &Registration) -> Result<TargetState, ProviderError> {
        let Registration { balancer, target } = registration;
        let batch = Arc::clone(self.reads.health.lock().entry(balancer.clone()).or_default());
        let (shared, is_shared) = batch.read(target, |ids| self.standings(balancer, ids)).await;
        if is_shared && matches!(*shared, Ok(None)) {
            return state_of_target(&self.standings(balancer, vec![target.clone()]).await, target);
        }
        state_of_target(&shared, target)
    }

    /// All targets of a target group. `None` if it does not exist.
    pub(super) async fn targets_by_port(&self, arn: &str) -> Result<Option<ByPort>, ProviderError> {
        let answer = match self.clients.groups.describe_target_health().target_group_arn(arn).send().await {
            Ok(answer) => answer,
            Err(error) if error.code().is_some_and(|code| DELETED.contains(&code)) => return Ok(None),
            Err(error) => return Err(failure(&format!("list the targets of {arn}"), error)),
        };
        let mut all = ByPort::new();
        for description in answer.target_health_descriptions() {
            let Some((target, health)) = description.target().zip(description.target_health()) else {
                continue;
            };
            let port = target.port().and_then(|port| u16::try_from(port).ok());
            let id = target.id().unwrap_or_default();
            // The zone is kept only for an IP target, because AWS accepts it in no other registration.
            let availability_zone =
                if id.parse::<IpAddr>().is_ok() { target.availability_zone.clone() } else { None };
            let quic_server_id = target.quic_server_id.clone();
            let ports = all.entry(id.to_string()).or_default();
            ports.states.insert(port, of_target(health));
            ports.attributes.insert(port, TargetAttributes { availability_zone, quic_server_id });
        }
        Ok(Some(all))
    }

    /// Reads the health of these targets, or of all registered targets if `ids` is empty.
    pub(super) async fn standings(&self, balancer: &Balancer, ids: Vec<String>) -> Standings {
        match balancer {
            Balancer::Classic(name) => {
                let members = (!ids.is_empty()).then(|| ids.iter().map(|id| member(id)).collect());
                let request = self.clients.classic.describe_instance_health().load_balancer_name(name);
                let answer = match request.set_instances(members).send().await {
                    Ok(answer) => answer,
                    Err(error) => return refused(balancer, ids, error),
                };
                let states = answer.instance_states().iter();
                Ok(Some(
                    states
                        .filter_map(|member| Some((member.instance_id()?.to_string(), of_member(member))))
                        .collect(),
                ))
            }
            Balancer::TargetGroup(group) => {
                let targets = (!ids.is_empty()).then(|| ids.iter().map(|id| target(id, None)).collect());
                let request = self.clients.groups.describe_target_health().target_group_arn(group);
                let answer = match request.set_targets(targets).send().await {
                    Ok(answer) => answer,
                    Err(error) => return refused(balancer, ids, error),
                };
                let all = answer.target_health_descriptions().iter();
                let all = all.filter_map(|description| {
                    Some((description.target()?.id()?.to_string(), of_target(description.target_health()?)))
                });
                Ok(Some(all.collect()))
            }
        }
    }
}

fn state_of_target(all: &Standings, target: &str) -> Result<TargetState, ProviderError> {
    match all {
        Ok(all) => Ok(all.as_ref().and_then(|all| all.get(target)).cloned().unwrap_or(TargetState::Absent)),
        Err(error) => Err(error.clone()),
    }
}

fn refused<E>(balancer: &Balancer, ids: Vec<String>, error: SdkError<E>) -> Standings
where
    E: ProvideErrorMetadata + std::error::Error + 'static,
{
    match error.code() {
        Some(code) if DELETED.contains(&code) => {
            Ok(Some(ids.into_iter().map(|id| (id, TargetState::Deleted)).collect()))
        }
        Some(code) if UNKNOWN_TARGET.contains(&code) => Ok(None),
        _ => Err(failure(&format!("tell how {} finds its targets", called(balancer)), error)),
    }
}

fn of_target(health: &TargetHealth) -> TargetState {
    use {TargetHealthReasonEnum as Reason, TargetHealthStateEnum as State};
    let state = health.state().map_or("unknown", State::as_str);
    let why = health.description().map_or_else(|| state.to_string(), |text| format!("{state}: {text}"));
    match (health.state(), health.reason()) {
        (Some(State::Healthy), _) | (_, Some(Reason::HealthCheckDisabled)) => TargetState::Healthy,
        (Some(State::Draining), _) => TargetState::Draining,
        // This state means that a network load balancer drains an unhealthy target. The target stays registered.
        (Some(State::UnhealthyDraining), _) => TargetState::Undecided(why),
        (_, Some(Reason::NotRegistered)) => TargetState::Absent,
        (_, Some(Reason::NotInUse | Reason::IpUnusable)) => TargetState::Unusable(why),
        (Some(State::Unused), _) => TargetState::Out(why),
        (_, Some(Reason::InternalError)) => TargetState::Undecided(why),
        (Some(State::Unhealthy), _) => TargetState::Failing { why, is_out: false },
        _ => TargetState::Undecided(why),
    }
}

/// Classic load balancers give their reasons only as sentences, which their API lists.
fn of_member(member: &InstanceState) -> TargetState {
    let why = member.description().unwrap_or_default().to_string();
    match member.state().unwrap_or_default() {
        _ if why.contains("deregistration currently in progress") => TargetState::Draining,
        _ if why.contains("transient error") => TargetState::Undecided(why),
        "InService" => TargetState::Healthy,
        _ if why.is_empty() || why.contains("not currently registered") => TargetState::Absent,
        _ if why.contains("not configured to route traffic") => TargetState::Unusable(why),
        "OutOfService" if why.contains("UnhealthyThreshold") => TargetState::Failing { why, is_out: true },
        "OutOfService" => TargetState::Out(why),
        _ => TargetState::Undecided(why),
    }
}
