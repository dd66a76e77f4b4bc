//! The calls that bring one host into its load balancers, or take it out.

use std::collections::{BTreeMap, BTreeSet};

use rscaler_command::Attachment;
use rscaler_model::Balancer;
use rscaler_model::target_groups::Withdrawals;

use super::limits::Sizes;
use super::{
    Call, Host, HostPlan, Instance, Lifecycle, Listing, Observed, Source, TargetState, Want, called,
};

type Ports = BTreeSet<Option<u16>>;

/// The hosts that should stay in one load balancer.
#[derive(Default)]
struct Remaining {
    has_healthy_target: bool,
    /// The different sets of ports with which they are registered.
    ports: BTreeSet<Ports>,
}

pub(super) struct Planner<'a> {
    withdrawals: &'a mut Withdrawals,
    sizes: Sizes,
    remaining: BTreeMap<&'a Balancer, Remaining>,
    /// The instances that should be out. Two hosts may name the same instance.
    leaving: BTreeSet<&'a String>,
}

impl<'a> Planner<'a> {
    pub(super) fn new(
        hosts: &'a [Host],
        observed: &'a Observed,
        withdrawals: &'a mut Withdrawals,
    ) -> Planner<'a> {
        let leaving: BTreeSet<&String> =
            hosts.iter().filter(|it| it.want.is_out()).map(|it| &it.instance).collect();
        let mut remaining = BTreeMap::<&Balancer, Remaining>::new();
        for (_, instance) in observed.instances.iter().filter(|(id, _)| !leaving.contains(id)) {
            for listing in &instance.listings {
                let others = remaining.entry(&listing.registration.balancer).or_default();
                if listing.serves() {
                    others.has_healthy_target = true;
                    others.ports.insert(registered_ports(listing));
                }
            }
        }
        Planner { withdrawals, sizes: Sizes::new(observed), remaining, leaving }
    }

    pub(super) fn plan(&mut self, host: &Host, instance: &Instance) -> HostPlan {
        let mut planned = if host.want.is_out() {
            self.leave(host, instance)
        } else if host.want == Want::Serving && !self.leaving.contains(&host.instance) {
            self.join(host, instance)
        } else {
            return without_calls(host.attachment.clone());
        };
        if let Some(error) = &instance.error {
            let is_settled = host.is_settled() && planned.calls.is_empty();
            planned.attachment = if is_settled && error.is_transient {
                host.attachment.clone()
            } else {
                Attachment::Changing(Some(error.why.clone()))
            };
        }
        // One read may be older than the last call, so the record stays until a second one agrees.
        if planned.attachment == Attachment::Attached && host.attachment == Attachment::Attached {
            self.withdrawals.instances.remove(&host.instance);
        }
        planned
    }

    fn join(&mut self, host: &Host, instance: &Instance) -> HostPlan {
        let own_standby = self.withdrawals.instances.get(&host.instance).and_then(|it| it.standby_in.clone());
        match (instance.lifecycle, own_standby) {
            (Lifecycle::InService, _) if instance.is_stopped => without_calls(Attachment::Withheld(None)),
            (Lifecycle::Standby, Some(_)) if instance.is_stopped => {
                let why = format!(
                    "{} stays in standby until you start it, because its group would terminate it",
                    host.instance
                );
                without_calls(Attachment::Withheld(Some(why)))
            }
            (Lifecycle::InService, _) => self.register(host, instance),
            (Lifecycle::Standby, Some(group)) => HostPlan {
                calls: self.sizes.exit_standby(&group, host, self.withdrawals),
                attachment: Attachment::Changing(None),
            },
            (Lifecycle::Standby | Lifecycle::EnteringStandby, None) => {
                let why = format!(
                    "somebody else has put {} in standby: end that with `aws autoscaling exit-standby`, or cordon the host",
                    host.instance
                );
                without_calls(Attachment::Withheld(Some(why)))
            }
            (Lifecycle::Inactive, _) => {
                self.forget_standby(host);
                without_calls(Attachment::Withheld(None))
            }
            (Lifecycle::Pending | Lifecycle::EnteringStandby | Lifecycle::Unknown, _) => {
                without_calls(Attachment::Changing(None))
            }
        }
    }

    fn register(&self, host: &Host, instance: &Instance) -> HostPlan {
        let is_returning = host.attachment != Attachment::Attached;
        let mut calls = Vec::new();
        let mut is_waiting = false;
        let mut failure = None;
        for listing in instance.listings.iter().filter(|it| is_returning || it.source != Source::Former) {
            for port in self.wanted_ports(host, listing) {
                let state = listing.ports.get(&port).unwrap_or(&TargetState::Absent);
                if matches!(state, TargetState::Absent | TargetState::Draining) {
                    calls.push(Call::Register(listing.registration.clone(), port));
                }
                match state.why_not_joined(&listing.registration.balancer) {
                    // A target that fails after it has joined is the load balancer's business.
                    Ok(why) => is_waiting |= is_returning && why.is_some(),
                    Err(_) if listing.source == Source::Former => {}
                    Err(why) => failure = Some(why),
                }
            }
        }
        let has_joined = calls.is_empty() && !is_waiting && failure.is_none();
        HostPlan {
            calls,
            attachment: if has_joined { Attachment::Attached } else { Attachment::Changing(failure) },
        }
    }

    /// The ports that a host has or had. Otherwise those that all serving hosts agree on, or the target group's own.
    fn wanted_ports(&self, host: &Host, listing: &Listing) -> Ports {
        if listing.ports.contains_key(&None) {
            return Ports::from([None]);
        }
        let mut ports = registered_ports(listing);
        if let Some(withdrawal) = self.withdrawals.instances.get(&host.instance) {
            let here = withdrawal.targets.iter().filter(|(at, _)| *at == listing.registration);
            ports.extend(here.map(|(_, port)| *port));
        }
        if ports.is_empty() {
            ports.extend(listing.ports.keys());
        }
        if !ports.is_empty() {
            return ports;
        }
        match self.remaining.get(&listing.registration.balancer) {
            // The removal of a machine deregisters only the target group's own port.
            Some(others) if others.ports.len() == 1 && !host.is_machine => {
                others.ports.iter().flatten().copied().collect()
            }
            _ => Ports::from([None]),
        }
    }

    fn leave(&mut self, host: &Host, instance: &Instance) -> HostPlan {
        match instance.lifecycle {
            // Only an instance in service can enter standby.
            Lifecycle::Pending | Lifecycle::Unknown => return without_calls(Attachment::Changing(None)),
            Lifecycle::Inactive => self.forget_standby(host),
            Lifecycle::InService if host.want != Want::Cordoned => {
                if let Some(balancer) = self.balancer_that_needs(instance) {
                    let why = format!("it stays in {} until another host is healthy there", called(balancer));
                    return without_calls(Attachment::Changing(Some(why)));
                }
            }
            _ => {}
        }
        let (Some(group), Lifecycle::InService) = (&instance.group, instance.lifecycle) else {
            self.remember_targets(host, instance);
            return deregister(host, instance);
        };
        // Standby would keep the group from replacing an instance that AWS has found broken itself.
        if host.want == Want::Unhealthy && fails_everywhere(instance) {
            return without_calls(Attachment::Withheld(None));
        }
        self.remember_targets(host, instance);
        HostPlan {
            calls: self.sizes.enter_standby(group, host, self.withdrawals),
            attachment: Attachment::Changing(None),
        }
    }

    /// A target group in which the instance serves, while none of the hosts that should take over does.
    fn balancer_that_needs<'b>(&self, instance: &'b Instance) -> Option<&'b Balancer> {
        let serving = instance.listings.iter().filter(|it| it.source == Source::Cluster && it.serves());
        serving
            .map(|listing| &listing.registration.balancer)
            .find(|balancer| self.remaining.get(*balancer).is_some_and(|it| !it.has_healthy_target))
    }

    /// A machine's own row has the load balancers of its profile.
    fn remember_targets(&mut self, host: &Host, instance: &Instance) {
        for listing in instance.listings.iter().filter(|it| it.source == Source::Cluster) {
            for port in registered_ports(listing) {
                let withdrawal = self.withdrawals.instances.entry(host.instance.clone()).or_default();
                withdrawal.targets.insert((listing.registration.clone(), port));
            }
        }
    }

    fn forget_standby(&mut self, host: &Host) {
        if let Some(withdrawal) = self.withdrawals.instances.get_mut(&host.instance) {
            withdrawal.standby_in = None;
        }
    }
}

fn deregister(host: &Host, instance: &Instance) -> HostPlan {
    let mut calls = Vec::new();
    // The group may also be draining load balancers that the cluster does not name.
    let mut has_left = instance.lifecycle != Lifecycle::EnteringStandby;
    for listing in &instance.listings {
        for (port, state) in &listing.ports {
            let is_idle = state.why_not_left(&listing.registration.balancer).is_none();
            has_left &= is_idle;
            // A stopped instance may look the same after its deregistration, so that call is made only once.
            if state.is_registered() && !(is_idle && host.attachment == Attachment::Detached) {
                calls.push(Call::Deregister(listing.registration.clone(), *port));
            }
        }
    }
    HostPlan { calls, attachment: if has_left { Attachment::Detached } else { Attachment::Changing(None) } }
}

fn fails_everywhere(instance: &Instance) -> bool {
    let mut states = instance.listings.iter().flat_map(|listing| listing.ports.values()).peekable();
    states.peek().is_some() && states.all(|state| matches!(state, TargetState::Failing { .. }))
}

fn registered_ports(listing: &Listing) -> Ports {
    listing.ports.iter().filter(|(_, state)| state.is_registered()).map(|(port, _)| *port).collect()
}

fn without_calls(attachment: Attachment) -> HostPlan {
    HostPlan { calls: Vec::new(), attachment }
}
