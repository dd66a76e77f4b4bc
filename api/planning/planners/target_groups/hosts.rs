//! The calls that bring one host into its load balancers, or take it out.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use rscaler_command::Attachment;
use rscaler_model::target_groups::{TargetAttributes, Withdrawals, WithdrawnTarget};
use rscaler_model::{Balancer, Registration};

use super::limits::{Sizes, note_owed_capacity};
use super::target_state::JoinStatus;
use super::{
    Call, Host, HostPlan, Instance, Lifecycle, Listing, Membership, Observed, Source, TargetState, Want,
    called, history,
};

type Ports = BTreeSet<Option<u16>>;

/// A summary of the hosts that stay in one load balancer.
#[derive(Default)]
struct Remaining {
    has_healthy_target: bool,
    /// The different sets of ports with which they are registered.
    ports: BTreeSet<Ports>,
}

/// Plans the hosts of one round, one after the other. It updates the withdrawals and the sizes of groups as it goes.
pub(super) struct Planner<'a> {
    observed: &'a Observed,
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
            hosts.iter().filter(|host| host.want.is_out()).map(|host| &host.instance).collect();
        let mut remaining = BTreeMap::<&Balancer, Remaining>::new();
        for host in hosts.iter().filter(|host| !leaving.contains(&host.instance)) {
            // Add an entry for each membership. A host that could not be read has no listings, but should also take over requests.
            for membership in &host.memberships {
                remaining.entry(&membership.balancer).or_default();
            }
            let Some(instance) = observed.instances.get(&host.instance) else { continue };
            for listing in instance.listings.iter().filter(|listing| listing.serves()) {
                let others = remaining.entry(&listing.registration.balancer).or_default();
                others.has_healthy_target = true;
                others.ports.insert(listing.registered_ports());
            }
            for (balancer, state) in &instance.other_balancers {
                remaining.entry(balancer).or_default().has_healthy_target |= *state == TargetState::Healthy;
            }
        }
        Planner { observed, withdrawals, sizes, remaining, leaving }
    }

    pub(super) fn plan(&mut self, host: &Host, instance: &Instance) -> HostPlan {
        note_owed_capacity(host, instance, self.withdrawals);
        let awaits_standby = self.withdrawals.instances.get_mut(&host.instance).is_some_and(|withdrawal| {
            withdrawal.awaits_standby &=
                matches!(instance.lifecycle, Lifecycle::InService | Lifecycle::Unknown);
            withdrawal.awaits_standby
        });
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
        // Report `Withheld` instead of `Changing`, which would let the next round register a target that somebody else has taken out.
        if host.want == Want::Serving
            && !has_cluster_balancer(host)
            && !has_to_rejoin(host)
            && planned.calls.is_empty()
            && let Attachment::Changing(why) = planned.attachment.clone()
        {
            planned.attachment = Attachment::Withheld(why);
        }
        // Reads may be older than the last call. So the record stays until one has shown the standby, and two more its end.
        if !awaits_standby && [&planned.attachment, &host.attachment] == [&Attachment::Attached; 2] {
            self.withdrawals.instances.remove(&host.instance);
        }
        planned
    }

    /// The group in which rscaler has put the host's instance in standby.
    fn own_standby(&self, host: &Host) -> Option<String> {
        self.withdrawals.instances.get(&host.instance)?.standby_in.clone()
    }

    fn join(&mut self, host: &Host, instance: &Instance) -> HostPlan {
        match (instance.lifecycle, self.own_standby(host)) {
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

    /// Registers an instance that is in service with each load balancer that lacks it, and reports how far it has joined.
    fn register(&self, host: &Host, instance: &Instance) -> HostPlan {
        let has_joined = host.attachment == Attachment::Attached;
        // Only a machine has a profile. Any other host is here because of an entry in `balancers`, or to undo what was done for such an
        // entry.
        let is_returning = has_to_rejoin(host) || !has_joined && !host.is_machine;
        let mut calls = Vec::new();
        if is_returning {
            calls.extend(
                unread_registrations(host, instance)
                    .map(|registration| Call::Register(registration, None, TargetAttributes::default())),
            );
        }
        let mut is_waiting = false;
        let mut failure = None;
        let mut withheld = None;
        for listing in
            instance.listings.iter().filter(|listing| is_returning || listing.source != Source::Former)
        {
            let balancer = &listing.registration.balancer;
            let problem = if listing.source == Source::Profile { &mut withheld } else { &mut failure };
            for port in self.wanted_ports(host, listing) {
                let state = listing.ports.get(&port).unwrap_or(&TargetState::Absent);
                let is_missing = matches!(state, TargetState::Absent | TargetState::Draining);
                let may_register = is_returning || listing.source == Source::Cluster;
                match state.join_status(balancer) {
                    JoinStatus::Joined => {}
                    JoinStatus::NotYet(_) if is_missing && may_register => {
                        calls.push(self.register_call(host, listing, port))
                    }
                    JoinStatus::NotYet(_) if is_missing => *problem = Some(deregistered_by_others(balancer)),
                    JoinStatus::NotYet(why) if matches!(state, TargetState::Failing { .. }) => {
                        if !has_joined || self.must_join_again(instance, listing) {
                            *problem = Some(why);
                        }
                    }
                    JoinStatus::NotYet(_) if has_joined => {}
                    JoinStatus::NotYet(_) if may_register => is_waiting = true,
                    JoinStatus::Impossible(_) if listing.source == Source::Former => {}
                    JoinStatus::NotYet(why) | JoinStatus::Impossible(why) => *problem = Some(why),
                }
            }
        }
        if !calls.is_empty() && history::has_left(&self.withdrawals.history, &host.instance, instance) {
            let why = format!(
                "{} has left its Auto Scaling group or lost the followed tag, so rscaler does not register it: delete the host",
                host.instance
            );
            return without_calls(Attachment::Withheld(Some(why)));
        }
        // A load balancer in which no host is healthy may be unused, so a returning host does not wait for it.
        for (balancer, state) in &instance.other_balancers {
            if has_joined || !self.has_healthy_target(balancer) {
                continue;
            }
            is_waiting |= *state != TargetState::Healthy;
            if matches!(state, TargetState::Absent | TargetState::Failing { .. } | TargetState::Unusable(_)) {
                failure = state.join_status(balancer).into_reason();
            }
        }
        let attachment = if !calls.is_empty() || is_waiting || failure.is_some() {
            Attachment::Changing(failure.or(withheld))
        } else if withheld.is_some() {
            Attachment::Withheld(withheld)
        } else {
            Attachment::Attached
        };
        // Register the machine although it seems attached. The read may be older than rscaler's own deregistration, and later rounds
        // would take that deregistration for somebody else's.
        if is_returning && host.is_machine && attachment == Attachment::Attached {
            let of_profile = instance.listings_from(Source::Profile);
            calls.extend(of_profile.map(|listing| self.register_call(host, listing, None)));
        }
        HostPlan { calls, attachment }
    }

    fn register_call(&self, host: &Host, listing: &Listing, port: Option<u16>) -> Call {
        let remembered = self.withdrawn_targets(host, listing).find(|target| target.port == port);
        let attributes = listing.attributes.get(&port).or(remembered.map(|target| &target.attributes));
        Call::Register(listing.registration.clone(), port, attributes.cloned().unwrap_or_default())
    }

    /// Whether a target that fails after it has joined has to join again. It need not if all targets fail, because it then still gets
    /// requests. It must not if it is in a former load balancer, because joining would put it back there after people have emptied it.
    fn must_join_again(&self, instance: &Instance, listing: &Listing) -> bool {
        self.has_healthy_target(&listing.registration.balancer)
            && instance.listings.iter().all(|other| other.source != Source::Former)
    }

    fn has_healthy_target(&self, balancer: &Balancer) -> bool {
        self.remaining.get(balancer).is_some_and(|others| others.has_healthy_target)
    }

    /// The ports with which a host should be registered: those that it has or had, or else those that all serving hosts share, or else
    /// the target group's own.
    fn wanted_ports(&self, host: &Host, listing: &Listing) -> Ports {
        if listing.ports.contains_key(&None) {
            return Ports::from([None]);
        }
        let mut ports = listing.registered_ports();
        ports.extend(self.withdrawn_targets(host, listing).map(|target| target.port));
        if ports.is_empty() {
            ports.extend(listing.ports.keys());
        }
        if !ports.is_empty() {
            return ports;
        }
        let Some(others) = self.remaining.get(&listing.registration.balancer) else {
            return Ports::from([None]);
        };
        // A machine does not copy the ports of other hosts, because its removal deregisters only the target group's own port.
        if others.ports.len() == 1 && !host.is_machine {
            return others.ports.iter().flatten().copied().collect();
        }
        Ports::from([None])
    }

    /// The targets that rscaler has taken out of the load balancer of a listing.
    fn withdrawn_targets(&self, host: &Host, listing: &Listing) -> impl Iterator<Item = &WithdrawnTarget> {
        let withdrawal = self.withdrawals.instances.get(&host.instance);
        let targets = withdrawal.into_iter().flat_map(|withdrawal| &withdrawal.targets);
        targets.filter(|target| target.registration == listing.registration)
    }

    fn leave(&mut self, host: &Host, instance: &Instance) -> HostPlan {
        // Only an instance in service can enter standby.
        if matches!(instance.lifecycle, Lifecycle::Pending | Lifecycle::Unknown) {
            return without_calls(Attachment::Changing(None));
        }
        // End the standby: the cordon or the drain is over, and a host that is only unhealthy must not keep its group small.
        if host.want == Want::Unhealthy
            && instance.lifecycle == Lifecycle::Standby
            && self.own_standby(host).is_some()
        {
            return self.join(host, instance);
        }
        if instance.lifecycle != Lifecycle::InService {
            return self.deregister(host, instance);
        }
        if host.want == Want::Unhealthy && !instance.has_outlived_grace_period(Duration::ZERO) {
            return without_calls(Attachment::Changing(None));
        }
        if let Some(why) = self.reason_to_stay(host, instance) {
            return without_calls(Attachment::Changing(Some(why)));
        }
        let Some(group) = &instance.group else { return self.deregister(host, instance) };
        if host.want == Want::Unhealthy {
            return self.leave_for_health(host, instance, group);
        }
        self.remember_targets(host, instance);
        HostPlan {
            calls: self.sizes.enter_standby(group, host, instance.capacity(), self.withdrawals),
            attachment: Attachment::Changing(None),
        }
    }

    /// Deregisters an unhealthy instance. It stays in service in its group, and in the group's other load balancers. So it is not
    /// `Detached`, which would let a job work on it without a standby.
    fn leave_for_health(&mut self, host: &Host, instance: &Instance, group: &str) -> HostPlan {
        let history = &mut self.withdrawals.history;
        if instance.is_healed_by_group
            && !history::allows_replacement(history, self.observed, group, &host.instance)
        {
            let why = format!(
                "it stays registered, because group {group} launched it after an earlier failure, and might replace such instances \
                 without end: check the image and the cluster's `unhealthy`"
            );
            return without_calls(Attachment::Changing(Some(why)));
        }
        HostPlan { calls: self.deregister(host, instance).calls, attachment: Attachment::Withheld(None) }
    }

    /// Why an instance can't be taken out now. A cordon overrides all of these reasons.
    fn reason_to_stay(&self, host: &Host, instance: &Instance) -> Option<String> {
        if host.want == Want::Cordoned {
            return None;
        }
        if let Some(error) = &instance.error {
            return Some(error.why.clone());
        }
        if instance.is_launch_suspended {
            let why = "it could neither return from standby nor be replaced: resume the `Launch` process of its Auto Scaling group";
            return Some(why.to_string());
        }
        let without_other_target = instance
            .served_balancers()
            .find(|balancer| self.remaining.contains_key(balancer) && !self.has_healthy_target(balancer))?;
        Some(format!("it stays in {} until another host is healthy there", called(without_other_target)))
    }

    fn deregister(&mut self, host: &Host, instance: &Instance) -> HostPlan {
        self.remember_targets(host, instance);
        let mut calls = Vec::new();
        if !host.is_settled() {
            calls.extend(
                unread_registrations(host, instance).map(|registration| Call::Deregister(registration, None)),
            );
        }
        let mut has_left = calls.is_empty() && instance.lifecycle != Lifecycle::EnteringStandby;
        for listing in &instance.listings {
            for (port, state) in &listing.ports {
                let is_idle = state.why_not_left(&listing.registration.balancer).is_none();
                has_left &= is_idle;
                // A stopped instance may look the same after its deregistration, so that call is made only once.
                if state.is_registered() && !(is_idle && host.is_settled()) {
                    calls.push(Call::Deregister(listing.registration.clone(), *port));
                }
            }
        }
        for (balancer, state) in &instance.other_balancers {
            has_left &= state.why_not_left(balancer).is_none();
        }
        HostPlan {
            calls,
            attachment: if has_left { Attachment::Detached } else { Attachment::Changing(None) },
        }
    }

    /// Records the targets in the cluster's load balancers, so that they can be registered again. Those of a profile are already in the
    /// machine's own row.
    fn remember_targets(&mut self, host: &Host, instance: &Instance) {
        for listing in instance.listings_from(Source::Cluster) {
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

/// Whether the host's cluster names a load balancer in its `balancers`.
fn has_cluster_balancer(host: &Host) -> bool {
    host.memberships.iter().any(|membership| membership.source == Source::Cluster)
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

/// Deregisters a host's IP address targets, because an Auto Scaling group drains only instance targets. Machines are skipped, because
/// their removal deregisters them.
fn deregister_addresses(host: &Host, instance: &Instance) -> Vec<Call> {
    let mut calls = Vec::new();
    for listing in instance.listings.iter().filter(|listing| !host.is_machine && listing.is_address_of(host))
    {
        let ports = listing.registered_ports().into_iter();
        calls.extend(ports.map(|port| Call::Deregister(listing.registration.clone(), port)));
    }
    calls
}

/// Returns the stored registrations of a machine that no read has covered. A machine is in no group and uses each load balancer's own
/// port, so its change can begin without a read.
fn unread_registrations(host: &Host, instance: &Instance) -> impl Iterator<Item = Registration> {
    let stored: &[Membership] = if host.is_machine { &host.memberships } else { &[] };
    stored
        .iter()
        .filter_map(Membership::registration)
        .filter(|registration| instance.listings.iter().all(|listing| listing.registration != *registration))
}

fn without_calls(attachment: Attachment) -> HostPlan {
    HostPlan { calls: Vec::new(), attachment }
}
