//! The calls that bring one host into its load balancers, or take it out.

use std::collections::{BTreeMap, BTreeSet};

use rscaler_command::Attachment;
use rscaler_model::target_groups::{TargetAttributes, Withdrawals, WithdrawnTarget};
use rscaler_model::{Balancer, Registration};

use super::limits::{Sizes, note_owed_capacity};
use super::{
    Call, Host, HostPlan, Instance, Lifecycle, Listing, Membership, Observed, Source, TargetState, Want,
    called,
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
    sizes: &'a mut Sizes,
    remaining: BTreeMap<&'a Balancer, Remaining>,
    /// The instances that should be out. Two hosts may name the same instance.
    leaving: BTreeSet<&'a String>,
}

impl<'a> Planner<'a> {
    pub(super) fn new(
        hosts: &'a [Host],
        observed: &'a Observed,
        sizes: &'a mut Sizes,
        withdrawals: &'a mut Withdrawals,
    ) -> Planner<'a> {
        let leaving: BTreeSet<&String> =
            hosts.iter().filter(|it| it.want.is_out()).map(|it| &it.instance).collect();
        let mut remaining = BTreeMap::<&Balancer, Remaining>::new();
        // A host that could not be read has no listings, but should take over, too.
        for host in hosts.iter().filter(|it| !leaving.contains(&it.instance)) {
            for membership in &host.memberships {
                remaining.entry(&membership.balancer).or_default();
            }
        }
        for (_, instance) in observed.instances.iter().filter(|(id, _)| !leaving.contains(id)) {
            for listing in &instance.listings {
                let others = remaining.entry(&listing.registration.balancer).or_default();
                if listing.serves() {
                    others.has_healthy_target = true;
                    others.ports.insert(listing.registered_ports());
                }
            }
        }
        Planner { withdrawals, sizes, remaining, leaving }
    }

    pub(super) fn plan(&mut self, host: &Host, instance: &Instance) -> HostPlan {
        note_owed_capacity(host, instance, self.withdrawals);
        let mut planned = if host.want.is_out() {
            self.leave(host, instance)
        } else if host.want == Want::Serving && !self.leaving.contains(&host.instance) {
            self.join(host, instance)
        } else {
            return without_calls(host.attachment.clone());
        };
        if instance.lifecycle == Lifecycle::Inactive {
            planned.calls.extend(self.sizes.abandon_standby(&host.instance, self.withdrawals));
        }
        if let Some(error) = &instance.error {
            let is_settled = host.is_settled() && planned.calls.is_empty();
            planned.attachment = if is_settled && error.is_transient {
                host.attachment.clone()
            } else {
                Attachment::Changing(Some(error.why.clone()))
            };
        }
        // `Changing` would let the next round register a target that somebody else has taken out.
        if host.want == Want::Serving
            && !has_entry(host)
            && !has_to_rejoin(host)
            && planned.calls.is_empty()
            && let Attachment::Changing(why) = planned.attachment.clone()
        {
            planned.attachment = Attachment::Withheld(why);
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
                calls: self.sizes.exit_standby(&group, host, instance.capacity(), self.withdrawals),
                attachment: Attachment::Changing(None),
            },
            (Lifecycle::Standby | Lifecycle::EnteringStandby, None) => {
                let why = format!(
                    "somebody else has put {} in standby: end that with `aws autoscaling exit-standby`, or cordon the host",
                    host.instance
                );
                without_calls(Attachment::Withheld(Some(why)))
            }
            (Lifecycle::Inactive, _) => HostPlan {
                calls: deregister_addresses(host, instance),
                attachment: Attachment::Withheld(None),
            },
            (Lifecycle::Pending | Lifecycle::EnteringStandby | Lifecycle::Unknown, _) => {
                without_calls(Attachment::Changing(None))
            }
        }
    }

    fn register(&self, host: &Host, instance: &Instance) -> HostPlan {
        let has_joined = host.attachment == Attachment::Attached;
        // Only a machine has a profile. Other hosts are here for an entry, or to undo what was done for one.
        let is_returning = has_to_rejoin(host) || !has_joined && !host.is_machine;
        let mut calls = Vec::new();
        if is_returning {
            calls.extend(
                unread_registrations(host, instance)
                    .map(|it| Call::Register(it, None, TargetAttributes::default())),
            );
        }
        let mut is_waiting = false;
        let mut failure = None;
        let mut withheld = None;
        for listing in instance.listings.iter().filter(|it| is_returning || it.source != Source::Former) {
            let balancer = &listing.registration.balancer;
            let problem = if listing.source == Source::Profile { &mut withheld } else { &mut failure };
            for port in self.wanted_ports(host, listing) {
                let state = listing.ports.get(&port).unwrap_or(&TargetState::Absent);
                let is_missing = matches!(state, TargetState::Absent | TargetState::Draining);
                let may_register = is_returning || listing.source == Source::Cluster;
                match state.why_not_joined(balancer) {
                    Ok(None) => {}
                    Ok(_) if is_missing && may_register => {
                        calls.push(self.register_call(host, listing, port))
                    }
                    Ok(_) if is_missing => *problem = Some(deregistered_by_others(balancer)),
                    Ok(why) if matches!(state, TargetState::Failing { .. }) => {
                        if !has_joined || self.is_passed_over(instance, listing) {
                            *problem = why;
                        }
                    }
                    Ok(_) if has_joined => {}
                    Ok(_) if may_register => is_waiting = true,
                    Ok(why) => *problem = why,
                    Err(_) if listing.source == Source::Former => {}
                    Err(why) => *problem = Some(why),
                }
            }
        }
        let attachment = if !calls.is_empty() || is_waiting || failure.is_some() {
            Attachment::Changing(failure.or(withheld))
        } else if withheld.is_some() {
            Attachment::Withheld(withheld)
        } else {
            Attachment::Attached
        };
        // The read may be older than rscaler's own deregistration, which later rounds would take for somebody else's.
        if is_returning && attachment == Attachment::Attached {
            let of_profile =
                instance.listings.iter().filter(|it| host.is_machine && it.source == Source::Profile);
            calls.extend(of_profile.map(|listing| self.register_call(host, listing, None)));
        }
        HostPlan { calls, attachment }
    }

    fn register_call(&self, host: &Host, listing: &Listing, port: Option<u16>) -> Call {
        let mut targets =
            self.withdrawals.instances.get(&host.instance).into_iter().flat_map(|it| &it.targets);
        let remembered = targets.find(|it| it.registration == listing.registration && it.port == port);
        let attributes = listing.attributes.get(&port).or(remembered.map(|it| &it.attributes));
        Call::Register(listing.registration.clone(), port, attributes.cloned().unwrap_or_default())
    }

    /// Whether a target that fails after it has joined has to join again. It still gets requests if all targets fail. And joining
    /// again would put it back into a former load balancer that people have emptied.
    fn is_passed_over(&self, instance: &Instance, listing: &Listing) -> bool {
        self.remaining.get(&listing.registration.balancer).is_some_and(|it| it.has_healthy_target)
            && instance.listings.iter().all(|it| it.source != Source::Former)
    }

    /// The ports that a host has or had. Otherwise those that all serving hosts agree on, or the target group's own.
    fn wanted_ports(&self, host: &Host, listing: &Listing) -> Ports {
        if listing.ports.contains_key(&None) {
            return Ports::from([None]);
        }
        let mut ports = listing.registered_ports();
        if let Some(withdrawal) = self.withdrawals.instances.get(&host.instance) {
            let here = withdrawal.targets.iter().filter(|it| it.registration == listing.registration);
            ports.extend(here.map(|it| it.port));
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
            Lifecycle::InService if host.want != Want::Cordoned => {
                if let Some(why) = self.why_it_stays(instance) {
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
        if host.want == Want::Unhealthy && instance.is_healed_by_group && fails_everywhere(instance) {
            return without_calls(Attachment::Withheld(None));
        }
        self.remember_targets(host, instance);
        HostPlan {
            calls: self.sizes.enter_standby(group, host, instance.capacity(), self.withdrawals),
            attachment: Attachment::Changing(None),
        }
    }

    /// Why only a cordon may take an instance out now.
    fn why_it_stays(&self, instance: &Instance) -> Option<String> {
        if let Some(error) = &instance.error {
            return Some(error.why.clone());
        }
        if instance.is_launch_suspended {
            return Some(
                "it could not return from standby: resume the `Launch` process of its Auto Scaling group"
                    .to_string(),
            );
        }
        let balancer = self.balancer_that_needs(instance)?;
        Some(format!("it stays in {} until another host is healthy there", called(balancer)))
    }

    /// A load balancer in which the instance serves, while none of the hosts that should take over does.
    fn balancer_that_needs<'b>(&self, instance: &'b Instance) -> Option<&'b Balancer> {
        let serving = instance.listings.iter().filter(|it| it.source != Source::Former && it.serves());
        serving
            .map(|listing| &listing.registration.balancer)
            .find(|balancer| self.remaining.get(*balancer).is_some_and(|it| !it.has_healthy_target))
    }

    /// A machine's own row has the load balancers of its profile.
    fn remember_targets(&mut self, host: &Host, instance: &Instance) {
        for listing in instance.listings.iter().filter(|it| it.source == Source::Cluster) {
            for port in listing.registered_ports() {
                let withdrawal = self.withdrawals.instances.entry(host.instance.clone()).or_default();
                let attributes = listing.attributes.get(&port).cloned().unwrap_or_default();
                withdrawal.targets.insert(WithdrawnTarget {
                    registration: listing.registration.clone(),
                    port,
                    attributes,
                });
            }
        }
    }
}

fn has_entry(host: &Host) -> bool {
    host.memberships.iter().any(|it| it.source == Source::Cluster)
}

/// Whether rscaler itself may have taken the host out. Only then does it register it with the load balancers of a profile.
fn has_to_rejoin(host: &Host) -> bool {
    matches!(host.attachment, Attachment::Detached | Attachment::Changing(_))
}

fn deregistered_by_others(balancer: &Balancer) -> String {
    format!(
        "somebody else has deregistered it from {}: register it again, or cordon the host",
        called(balancer)
    )
}

/// A group drains only the targets that are instances. A machine's removal does this itself.
fn deregister_addresses(host: &Host, instance: &Instance) -> Vec<Call> {
    let mut calls = Vec::new();
    for listing in instance.listings.iter().filter(|it| !host.is_machine && it.is_address_of(host)) {
        let ports = listing.registered_ports().into_iter();
        calls.extend(ports.map(|port| Call::Deregister(listing.registration.clone(), port)));
    }
    calls
}

fn deregister(host: &Host, instance: &Instance) -> HostPlan {
    let mut calls = Vec::new();
    if host.attachment != Attachment::Detached {
        calls.extend(unread_registrations(host, instance).map(|it| Call::Deregister(it, None)));
    }
    // The group may also be draining load balancers that the cluster does not name.
    let mut has_left = calls.is_empty() && instance.lifecycle != Lifecycle::EnteringStandby;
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

/// A machine is in no group and has each load balancer's own port, so its change can begin without a read.
fn unread_registrations(host: &Host, instance: &Instance) -> impl Iterator<Item = Registration> {
    let stored: &[Membership] = if host.is_machine { &host.memberships } else { &[] };
    stored
        .iter()
        .filter_map(Membership::registration)
        .filter(|registration| instance.listings.iter().all(|it| it.registration != *registration))
}

fn fails_everywhere(instance: &Instance) -> bool {
    let mut states = instance.listings.iter().flat_map(|listing| listing.ports.values()).peekable();
    states.peek().is_some() && states.all(|state| matches!(state, TargetState::Failing { .. }))
}

fn without_calls(attachment: Attachment) -> HostPlan {
    HostPlan { calls: Vec::new(), attachment }
}
