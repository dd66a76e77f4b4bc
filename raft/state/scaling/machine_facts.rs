//! Stores the [`MachineFacts`] of machines, and applies the reports and findings that need them.

use std::sync::Arc;

use crate::State;
use crate::balancing::target_groups::balancers;
use crate::history::NewFact;
use crate::text::shorten;
use rscaler_command::{Change, Expect};
use rscaler_model::level::MACHINE_FACTS;
use rscaler_model::{
    Actor, Balancer, Ec2Profile, FactDetail, FactType, Kind, Machine, MachineChoice, MachineFacts,
    MachineSource, MachineWait, Name, Node, Object, Registration, RemoveNodeAction, Scaling, Spec,
};

impl State {
    /// Whether all peers know [`MachineFacts`], so that the reports and findings about them may be sent.
    pub(crate) fn keeps_machine_facts(&self) -> bool {
        self.level_in_log() >= MACHINE_FACTS
    }

    /// The EC2 profile of a machine, as it is now.
    pub fn profile_of(&self, machine: &Machine) -> Option<&Ec2Profile> {
        match &machine.source {
            MachineSource::Ec2(profile) => self.ec2_profile(profile),
            MachineSource::Demo | MachineSource::Profile(_) => None,
        }
    }

    pub(crate) fn change_facts(&mut self, node: &Name, change: impl FnOnce(&mut MachineFacts)) {
        if !self.keeps_machine_facts() || !self.scaling.machines.contains(node) {
            return;
        }
        let before = self.machine_facts(node).map(|facts| (**facts).clone()).unwrap_or_default();
        let mut after = before.clone();
        change(&mut after);
        if after != before {
            self.store_facts(node, Arc::new(after));
            self.notify(crate::Notice::Machine(node.clone()));
        }
    }

    pub(crate) fn is_unhealthy(&self, node: &Name) -> bool {
        self.machine_facts(node).is_some_and(|facts| facts.unhealthy) || self.application(node).is_unhealthy
    }

    /// Records why a machine waits. The start time of the wait changes only if the reason changes.
    pub(crate) fn set_waiting(&mut self, node: &Name, reason: Option<&str>) {
        let since = self.globals.clock.wall;
        let reason = reason.map(|reason| shorten(reason, Scaling::REASON_BYTES_MAX));
        self.change_facts(node, |facts| {
            if facts.waiting.as_ref().map(|waiting| &waiting.reason) != reason.as_ref() {
                facts.waiting = reason.map(|reason| MachineWait { reason, since });
            }
        });
    }

    /// Adds to the registrations of a machine. Returns false if they are too many or too long.
    pub(crate) fn add_registrations(&mut self, node: &Name, new: &[Registration]) -> bool {
        let known = self.machine_facts(node).and_then(|facts| facts.registered.clone());
        let mut all = [known.unwrap_or_default().as_slice(), new].concat();
        all.sort();
        all.dedup();
        if all.len() > MachineFacts::LIST_MAX || !all.iter().all(is_short_enough) {
            return false;
        }
        self.change_facts(node, |facts| facts.registered = Some(all));
        self.take_over_addresses(node, new);
        true
    }

    /// Removes these registrations from all other machines. A new machine can get the address of one that has ended, and the removal of the
    /// old machine must then not deregister that address.
    fn take_over_addresses(&mut self, node: &Name, new: &[Registration]) {
        let instance = self.machine(node).and_then(|machine| machine.instance.as_ref());
        if new.iter().all(|registration| Some(&registration.target) == instance) {
            return;
        }
        let others = self.machines().map(|(other, _)| other).filter(|other| *other != node);
        let former = others.filter(|other| {
            let registered = self.machine_facts(other).and_then(|facts| facts.registered.as_ref());
            registered.is_some_and(|all| all.iter().any(|registration| new.contains(registration)))
        });
        for other in former.cloned().collect::<Vec<_>>() {
            self.change_facts(&other, |facts| {
                facts
                    .registered
                    .iter_mut()
                    .for_each(|all| all.retain(|registration| !new.contains(registration)));
            });
        }
    }

    /// Whether a host may have to be deregistered from a load balancer before it is drained or deleted.
    pub(crate) fn may_drain(&self, node: &Name) -> bool {
        if crate::target_groups::has_target_groups(self, node) {
            return true;
        }
        let registered = self.machine_facts(node).and_then(|facts| facts.registered.as_ref());
        match registered.or(self.disowned_registrations(node)) {
            Some(registered) => !registered.is_empty(),
            None => {
                let profile = self.machine(node).and_then(|machine| self.profile_of(machine));
                self.keeps_machine_facts()
                    && profile.is_some_and(|profile| balancers(profile).next().is_some())
            }
        }
    }

    /// Whether a machine is registered with a load balancer by its address. The balancer would keep the address after the machine has
    /// ended, and send requests to the next machine that gets it.
    pub(crate) fn is_registered_by_address(&self, node: &Name, instance: &str) -> bool {
        let registered = self.machine_facts(node).and_then(|facts| facts.registered.as_ref());
        registered.is_some_and(|all| all.iter().any(|registration| registration.target != instance))
    }

    /// Copies the balancers and the market (spot or on-demand) from the old version of a profile to those of its machines that lack them.
    /// For machines that an earlier rscaler release launched, only the profile has this information.
    pub(crate) fn ec2_profile_changed(&mut self, name: &Name, before: Option<&Arc<Object>>) {
        let Some(before) = before.and_then(|object| object.spec.get::<Ec2Profile>()) else { return };
        let source = MachineSource::Ec2(name.clone());
        let made = self.machines().filter(|(_, machine)| machine.source == source);
        let made = made.filter_map(|(node, machine)| Some((node.clone(), machine.instance.clone()?)));
        for (node, instance) in made.collect::<Vec<_>>() {
            self.change_facts(&node, |facts| {
                let registration = |balancer| Registration { balancer, target: instance.clone() };
                facts.registered.get_or_insert_with(|| balancers(before).map(registration).collect());
                facts.choice.get_or_insert(MachineChoice { spot: before.spot, ..MachineChoice::default() });
            });
        }
    }

    /// Adds the label `protected` to a host whose provider would refuse to delete its machine. Returns false if the host can't be edited.
    pub(crate) fn protect_node(&mut self, index: u64, node: &Name) -> bool {
        let label = (RemoveNodeAction::PROTECTED.to_string(), "true".to_string());
        if !self.edit_node(index, node, None, Some(label)) {
            return false;
        }
        self.record(Actor::System, NewFact::new(FactType::HostProtected).host(node));
        true
    }

    /// Gives a node the new address of its machine. It is the same host, so it has to show the same keys.
    pub(crate) fn move_node(&mut self, index: u64, node: &Name, hostname: &str) {
        if self.node(node).is_none_or(|node| node.hostname == hostname) {
            return;
        }
        let keys = self.host_keys(node);
        if !self.edit_node(index, node, Some(hostname), None) {
            return;
        }
        self.record(
            Actor::System,
            NewFact::new(FactType::MachineMoved).host(node).with(FactDetail::Address(hostname.to_string())),
        );
        if !keys.is_empty() {
            // This can't fail: the node exists, and the keys were accepted before.
            let _ = self.set_host_keys(&Actor::System.into(), node, &keys);
        }
    }

    fn edit_node(
        &mut self,
        index: u64,
        name: &Name,
        hostname: Option<&str>,
        label: Option<(String, String)>,
    ) -> bool {
        super::versioned::note_edit(self, name, hostname);
        let (Some(object), Some(node)) = (self.object(Kind::Node, name), self.node(name)) else {
            return false;
        };
        let mut labels = object.meta.labels.clone();
        labels.extend(label);
        let hostname = hostname.unwrap_or(&node.hostname).to_string();
        let change = Change::Put {
            name: name.clone(),
            spec: Spec::Node(Node { hostname, ..node.clone() }),
            labels,
            description: object.meta.description.clone(),
            expect: Expect::Any,
        };
        self.configure_without_events(index, &[change]).is_ok()
    }
}

fn is_short_enough(registration: &Registration) -> bool {
    let (Balancer::Classic(name) | Balancer::TargetGroup(name)) = &registration.balancer;
    name.len() <= Machine::TEXT_BYTES_MAX && registration.target.len() <= Machine::TEXT_BYTES_MAX
}
