//! Pools of standby hosts: which are in use, and their SSH keys.

use std::collections::BTreeMap;

use crate::State;
use rscaler_model::{
    ActionKind, DeployNodeAction, DeployPart, HostKeyPolicy, Machine, MachineProfile, MachineSource, Name,
    RecordedKeys, ScalingPolicy, Supply, Target,
};

impl State {
    /// Returns the standby host that a pool has assigned to this node's machine.
    pub fn standby_host(&self, node: &Name) -> Option<&String> {
        self.machine_profile_of(self.machine(node)?).filter(|profile| profile.is_pool())?;
        self.machine_facts(node)?.choice.as_ref()?.subnet.as_ref()
    }

    /// Returns the free hosts of a pool. A host is free if no machine of any pool uses it, except the machine of `node`, and no configured
    /// host has its address.
    pub fn free_hosts<'a>(&self, hosts: &'a [String], node: Option<&Name>) -> Vec<&'a String> {
        let others = self.machines().filter(|(other, _)| Some(*other) != node);
        let mut held = BTreeMap::<String, Vec<_>>::new();
        for host in others.filter_map(|(other, _)| self.standby_host(other)) {
            let address = MachineProfile::address(host);
            held.entry(normalized_hostname(address.0)).or_default().push(address);
        }
        let mut free = Vec::new();
        for host in hosts {
            let address = MachineProfile::address(host);
            let lower = address.0.to_lowercase();
            let nodes = self.nodes_at_host(address.0).chain(self.nodes_at_host(&lower));
            let of_nodes = nodes.filter_map(|other| self.ssh_host_and_port(other));
            let of_machines = held.get(&normalized_hostname(address.0)).into_iter().flatten().copied();
            if !of_nodes.chain(of_machines).any(|other| MachineProfile::may_be_same(address, other)) {
                free.push(host);
            }
        }
        free
    }

    /// The host name of a node, and its own port or else the port of its SSH profile.
    fn ssh_host_and_port(&self, node: &Name) -> Option<(&str, Option<u16>)> {
        let node = self.node(node)?;
        let profile_port =
            node.ssh_profile.as_ref().and_then(|profile| Some(self.ssh_profile(profile)?.port));
        Some((node.hostname.as_str(), node.port.or(profile_port)))
    }

    /// Marks a standby host that has failed as avoided. It returns to its pool, but later launches prefer other hosts.
    pub(super) fn avoid_failed_host(&mut self, node: &Name) {
        let has_failed = self.standby_host(node).is_some() && self.has_fault(node);
        if has_failed && let Some(machine) = self.machine(node).cloned() {
            self.subnet_failed(node, &machine);
        }
    }

    /// The pool hosts that the launch of `node` may use.
    pub(super) fn hosts_for<'a>(&self, hosts: &'a [String], node: &Name) -> Vec<&'a String> {
        super::versioned::hosts_for(self, self.free_hosts(hosts, Some(node)), node)
    }

    /// The pool from which a policy gets its machines, if none of its hosts is free.
    pub(super) fn full_pool_of(&self, policy: &ScalingPolicy) -> Option<&Supply> {
        let ActionKind::DeployNode(deploy) = &self.action(&policy.deploy)?.kind else { return None };
        let MachineSource::Profile(name) = &deploy.source else { return None };
        let supply = &self.machine_profile(name)?.supply;
        matches!(supply, Supply::Pool { hosts, .. } if self.free_hosts(hosts, None).is_empty())
            .then_some(supply)
    }

    /// Whether a machine was made only to check its profile.
    pub(super) fn is_check(&self, machine: &Machine) -> bool {
        let steps = self.run(machine.made_by).into_iter().flat_map(|run| &run.steps);
        let mut actions = steps.filter_map(|step| self.plan(&step.plan));
        actions
            .any(|action| matches!(&action.kind, ActionKind::DeployNode(deploy) if deploy.part == DeployPart::Check))
    }

    /// Whether an SSH profile logs in only to hosts whose keys are recorded, and checks of pools can record them.
    pub fn needs_recorded_keys(&self, ssh_profile: &Name) -> bool {
        let Some(profile) = self.ssh_profile(ssh_profile) else { return false };
        self.has_rotation()
            && profile.host_key == HostKeyPolicy::Strict
            && profile.options.host_authorities.is_empty()
    }

    /// Whether a pool has recorded the keys of one of its hosts.
    pub fn has_pool_keys(&self, profile: &Name, host: &str) -> bool {
        self.scaling.pool_keys.get(profile).is_some_and(|keys| keys.contains_key(host))
    }

    /// Called when the SSH keys of a host have changed. Stores the keys of a standby host with its pool, so that they are kept when the
    /// host leaves its cluster.
    pub(crate) fn keep_pool_keys(&mut self, node: &Name) {
        let is_needed = self
            .node(node)
            .and_then(|host| host.ssh_profile.as_ref())
            .is_some_and(|ssh_profile| self.needs_recorded_keys(ssh_profile));
        let profile = self.machine(node).and_then(|machine| profile_of(machine)).cloned();
        let (true, Some(profile), Some(host), Some(path)) =
            (is_needed, profile, self.standby_host(node).cloned(), self.host_path(node))
        else {
            return;
        };
        let keys = self.host_keys_at(&path);
        self.change_pool_keys(&profile, |all| {
            all.insert(host, RecordedKeys { path, keys });
            all.retain(|_, recorded| !recorded.keys.is_empty());
        });
    }

    /// Gives a host that was just taken from a pool the SSH keys that the pool has recorded for it.
    pub(super) fn use_pool_keys(&mut self, node: &Name) {
        let all = self.machine(node).and_then(|machine| self.scaling.pool_keys.get(profile_of(machine)?));
        let recorded = all.and_then(|all| all.get(self.standby_host(node)?)).cloned();
        if let Some(RecordedKeys { path, keys }) = recorded
            && self.host_path(node).as_ref() == Some(&path)
            && self.host_keys_at(&path).is_empty()
        {
            self.put_host_keys(node, path, keys);
        }
    }

    /// Called when a machine profile has changed. Forgets the keys of hosts that have left its pool.
    pub(crate) fn trim_pool_keys(&mut self, profile: &Name) {
        let hosts = match self.machine_profile(profile).map(|profile| &profile.supply) {
            Some(Supply::Pool { hosts, .. }) => hosts.clone(),
            _ => Vec::new(),
        };
        self.change_pool_keys(profile, |all| all.retain(|host, _| hosts.contains(host)));
    }

    fn change_pool_keys(&mut self, profile: &Name, change: impl FnOnce(&mut BTreeMap<String, RecordedKeys>)) {
        let mut all = self.scaling.pool_keys.remove(profile).map(|all| (*all).clone()).unwrap_or_default();
        change(&mut all);
        if !all.is_empty() {
            self.scaling.pool_keys.insert(profile.clone(), all);
        }
    }
}

/// Narrows the `free` hosts of a pool to the one that the launch of `node` is to check, if any.
pub(super) fn checked_host<'a>(state: &State, mut free: Vec<&'a String>, node: &Name) -> Vec<&'a String> {
    let steps = state.machine(node).and_then(|machine| state.run(machine.made_by)).map(|run| &run.steps);
    let step = steps.into_iter().flatten().find(|step| step.target == Target::Named(node.clone()));
    if let Some(ActionKind::DeployNode(DeployNodeAction { pool_host: Some(wanted), .. })) =
        step.and_then(|step| Some(&state.plan(&step.plan)?.kind))
    {
        free.retain(|host| *host == wanted);
    }
    free
}

pub(super) fn profile_of(machine: &Machine) -> Option<&Name> {
    machine.source.profile().map(|(_, name)| name)
}

fn normalized_hostname(hostname: &str) -> String {
    hostname.trim_end_matches('.').to_ascii_lowercase()
}
