//! Reads all instances of a profile with few requests: one for each 100 to list them, one for each 100 for EC2's checks, and
//! one for each load balancer.

use std::collections::{BTreeMap, BTreeSet};

use aws_sdk_ec2::types::{EventCode, Filter, Instance, InstanceStatus, SummaryStatus};
use futures::future::join_all;
use rscaler_model::{Balancer, Registration};
use rscaler_planners::target_groups::{TargetState, called};
use tracing::warn;

use super::error::failure;
use super::reads::ReadFailure;
use super::{Ec2, PROFILE, own_instance, tag_filter};
use rscaler_cloud::survey::{Health, MachineStatus, Survey, Watched};
use rscaler_cloud::{InstanceState, ProviderError};

/// The status codes of a spot request whose instance is interrupted. With the last three codes, the instance still runs for two more
/// minutes.
const INTERRUPTED: [&str; 6] = [
    "marked-for-termination",
    "marked-for-stop",
    "marked-for-stop-by-experiment",
    "instance-terminated-by-price",
    "instance-terminated-no-capacity",
    "instance-terminated-by-experiment",
];
/// One page of EC2's list has at most this many spot requests.
const SPOT_PAGE_SIZE: i32 = 1000;

/// What each load balancer that answers says about its targets.
type BalancerHealth = BTreeMap<Balancer, BTreeMap<String, TargetState>>;

/// The part of a [`Survey`] about one zone.
struct ZoneSurvey {
    machine_statuses: Vec<(String, Result<MachineStatus, ProviderError>)>,
    is_throttled: bool,
}

impl Ec2 {
    /// The instances of this profile that are not terminated.
    pub(super) async fn existing(&self) -> Result<Vec<Instance>, ProviderError> {
        let states = ["pending", "running", "stopping", "stopped"].map(String::from).to_vec();
        let exists = Filter::builder().name("instance-state-name").set_values(Some(states)).build();
        self.list(vec![exists, tag_filter(PROFILE, self.name.as_str())]).await
    }

    pub(super) async fn survey_all(&self, machines: &[Watched]) -> Survey {
        let list = self.existing().await;
        let listed: BTreeMap<&str, &Instance> =
            list.iter().flatten().filter_map(|instance| Some((instance.instance_id()?, instance))).collect();
        let balancer_health = self.balancer_health(machines).await;
        // Each zone is read separately, because while one zone fails, EC2 answers only requests that name instances of other zones.
        let mut zones: BTreeMap<&str, Vec<&Watched>> = BTreeMap::new();
        for machine in machines {
            zones.entry(&machine.zone).or_default().push(machine);
        }
        let mut zone_surveys = Vec::new();
        for machines in zones.values() {
            zone_surveys.push(self.survey_zone(machines, &listed, &balancer_health));
        }
        let zone_surveys = join_all(zone_surveys).await;
        Survey {
            own: list.map(|list| list.iter().map(own_instance).collect()),
            is_throttled: zone_surveys.iter().any(|zone| zone.is_throttled),
            machine_statuses: zone_surveys.into_iter().flat_map(|zone| zone.machine_statuses).collect(),
            replace_unhealthy: self.profile.options.replace_unhealthy,
        }
    }

    async fn survey_zone(
        &self,
        machines: &[&Watched],
        listed: &BTreeMap<&str, &Instance>,
        balancer_health: &BalancerHealth,
    ) -> ZoneSurvey {
        let mut unlisted: Vec<String> = machines.iter().map(|machine| machine.instance.clone()).collect();
        unlisted.retain(|id| !listed.contains_key(id.as_str()));
        let others = self.instances_by_id(unlisted).await;
        let mut states = Vec::new();
        let mut running = Vec::new();
        for Watched { instance, .. } in machines.iter().copied() {
            let state = match (listed.get(instance.as_str()), &others) {
                (Some(found), _) => self.state_of(instance, Some(found)),
                (None, Ok(others)) => self.state_of(instance, others.get(instance)),
                (None, Err(read_failure)) => Err(read_failure.error.clone()),
            };
            if let Ok(InstanceState::Running { .. }) = state {
                running.push(instance.clone());
            }
            states.push(state);
        }
        let statuses = self.statuses(running).await;
        let machine_statuses = machines.iter().zip(states).map(|(machine, state)| {
            let observed =
                state.and_then(|state| self.with_health(machine, state, &statuses, balancer_health));
            (machine.instance.clone(), observed)
        });
        let failures = [others.as_ref().err(), statuses.as_ref().err()];
        ZoneSurvey {
            machine_statuses: machine_statuses.collect(),
            is_throttled: failures.into_iter().flatten().any(|read_failure| read_failure.is_throttled),
        }
    }

    /// Adds the results of EC2's status checks and of the balancers' health checks to the state of a running machine.
    fn with_health(
        &self,
        machine: &Watched,
        state: InstanceState,
        statuses: &Result<BTreeMap<String, InstanceStatus>, ReadFailure>,
        balancer_health: &BalancerHealth,
    ) -> Result<MachineStatus, ProviderError> {
        let mut machine_status = MachineStatus::of(state);
        if let InstanceState::Running { impaired, .. } = &mut machine_status.state {
            let status =
                statuses.as_ref().map_err(|read_failure| read_failure.error.clone())?.get(&machine.instance);
            *impaired = status.and_then(impairment).map(String::from);
            machine_status.ends = status.and_then(planned_end);
            if self.profile.options.replace_unhealthy.is_some() {
                machine_status.health = health(&self.registered(machine), status, balancer_health);
            }
        }
        Ok(machine_status)
    }

    async fn balancer_health(&self, machines: &[Watched]) -> BalancerHealth {
        let mut balancer_health = BalancerHealth::new();
        if self.profile.options.replace_unhealthy.is_none() {
            return balancer_health;
        }
        let registered = machines.iter().flat_map(|machine| self.registered(machine));
        let balancers: BTreeSet<Balancer> = registered.map(|registration| registration.balancer).collect();
        for balancer in balancers {
            match self.standings(&balancer, Vec::new()).await {
                Ok(all) => drop(balancer_health.insert(balancer, all.unwrap_or_default())),
                Err(error) => warn!(?balancer, %error, "the health of machines is not known"),
            }
        }
        balancer_health
    }

    fn registered(&self, machine: &Watched) -> Vec<Registration> {
        machine.registered.clone().unwrap_or_else(|| {
            // Earlier releases stored no registrations. They always registered by instance id, so the profile's load balancers are
            // assumed.
            let classic = self.profile.load_balancers.iter().cloned().map(Balancer::Classic);
            let all = classic.chain(self.profile.target_groups.iter().cloned().map(Balancer::TargetGroup));
            all.map(|balancer| Registration { balancer, target: machine.instance.clone() }).collect()
        })
    }

    /// The spot instances of the account that have got their notice, each with the reason.
    pub(super) async fn spot_notices(&self) -> Result<BTreeMap<String, String>, ProviderError> {
        let codes =
            Filter::builder().name("status-code").set_values(Some(INTERRUPTED.map(String::from).to_vec()));
        let request = self.clients.ec2.describe_spot_instance_requests().filters(codes.build());
        let mut requests = request.into_paginator().page_size(SPOT_PAGE_SIZE).items().send();
        let mut notices = BTreeMap::new();
        while let Some(request) = requests.next().await {
            let request = request.map_err(|error| failure("list spot requests", error))?;
            let code = request.status().and_then(|status| status.code());
            // The code is checked again here, because other clouds may ignore the filter.
            if let Some((instance, code)) =
                request.instance_id().zip(code.filter(|code| INTERRUPTED.contains(code)))
            {
                notices.insert(instance.to_string(), format!("spot interruption ({code})"));
            }
        }
        Ok(notices)
    }
}

/// Which of EC2's own checks fails.
fn impairment(status: &InstanceStatus) -> Option<&'static str> {
    let checks = [
        (
            status.system_status().and_then(|summary| summary.status()),
            "EC2's system status check of the instance fails",
        ),
        (
            status.instance_status().and_then(|summary| summary.status()),
            "EC2's instance status check fails: the operating system does not answer",
        ),
        (status.attached_ebs_status().and_then(|summary| summary.status()), "EC2's check of its disks fails"),
    ];
    checks.into_iter().find(|(result, _)| *result == Some(&SummaryStatus::Impaired)).map(|(_, why)| why)
}

/// Describes a scheduled event after which the instance will not run. Reboots and maintenance don't count, because it survives them.
fn planned_end(status: &InstanceStatus) -> Option<String> {
    status.events().iter().find_map(|event| {
        let code = event
            .code()
            .filter(|code| matches!(code, EventCode::InstanceRetirement | EventCode::InstanceStop))?;
        let text = event.description().unwrap_or("no reason given");
        // Completed and cancelled events are skipped. EC2 keeps them in the list for a week.
        let is_past = text.starts_with("[Completed]") || text.starts_with("[Canceled]");
        (!is_past).then(|| format!("EC2 has scheduled its retirement ({}): {text}", code.as_str()))
    })
}

fn health(
    registered: &[Registration],
    status: Option<&InstanceStatus>,
    balancer_health: &BalancerHealth,
) -> Health {
    if status.and_then(|status| status.application_status()?.status()) == Some(&SummaryStatus::Impaired) {
        return Health::Bad("EC2's check of its application fails".to_string());
    }
    let mut health = Health::Good;
    for registration in registered {
        match balancer_health.get(&registration.balancer).map(|all| all.get(&registration.target)) {
            Some(Some(TargetState::Failing { why, .. })) => {
                return Health::Bad(format!("{}: {why}", called(&registration.balancer)));
            }
            None | Some(Some(TargetState::Undecided(_) | TargetState::Draining)) => health = Health::Unknown,
            Some(_) => {}
        }
    }
    health
}
