//! Machines that the control plane makes for nodes. Tasks report how far a machine has come. If the run that makes a machine ends
//! before the machine is in service, the control plane removes it again, and repeats that until the provider has deleted it.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::places::Places;
use super::versioned;
use crate::history::NewFact;
use crate::text::shorten;
use crate::{Notice, State};
use rscaler_command::{Change, Expect, Rejection};
use rscaler_model::{
    Action, ActionKind, Actor, Cause, Elapsed, FactDetail, FactType, Kind, Machine, MachineFacts,
    MachineReport, MachineStage, MaintenanceWindow, Name, Node, OrderMiss, RunId, Scaling, ScalingFailure,
    Spec, Target, Task, TaskId, TaskState, Timestamp, WindowScope,
};

/// How many nodes a cluster has.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct ClusterSize {
    /// Hosts that are set up, except those that are being replaced or do not count as capacity.
    pub serving: u32,
    /// Machines that are being launched or set up.
    pub coming: u32,
    /// How many of the `coming` machines will be removed again, because the machines that they should replace are staying.
    pub surplus: u32,
    /// Machines that are still in service, but are marked for replacement.
    pub replaced: u32,
    /// Machines that are being removed.
    pub leaving: u32,
    /// How many of the `leaving` machines have a failed removal that is repeated, or are still listed by a failing balancer.
    pub stuck: u32,
}

impl ClusterSize {
    /// Returns how many nodes the cluster has, or will have soon.
    pub fn staying(self) -> u32 {
        self.serving + self.coming - self.surplus
    }
}

impl State {
    /// The machine of a node, if the control plane has made it.
    pub fn machine(&self, node: &Name) -> Option<&Arc<Machine>> {
        self.scaling.machines.get(node).map(|row| &row.machine)
    }

    /// All machines, by the names of their nodes.
    pub fn machines(&self) -> impl Iterator<Item = (&Name, &Arc<Machine>)> {
        self.scaling.machines.iter().map(|(node, row)| (node, &row.machine))
    }

    /// The machines of a cluster.
    pub fn machines_of(&self, cluster: &Name) -> impl Iterator<Item = (&Name, &Arc<Machine>)> {
        let nodes = self.scaling.machines_of.get(cluster).into_iter().flatten();
        nodes.filter_map(|node| self.machine(node).map(|machine| (node, machine)))
    }

    /// How many nodes a cluster has.
    pub fn size_of(&self, cluster: &Name) -> ClusterSize {
        let mut size = ClusterSize::default();
        let nodes = self.objects.nodes().get(cluster).map_or(0, |nodes| nodes.len());
        let mut with_machine = 0;
        for (node, machine) in self.machines_of(cluster) {
            with_machine += usize::from(self.node(node).is_some_and(|node| node.cluster == *cluster));
            match machine.stage {
                MachineStage::InService if machine.replace.is_some() => size.replaced += 1,
                MachineStage::InService => size.serving += u32::from(self.is_capacity(node)),
                MachineStage::Leaving => {
                    size.leaving += 1;
                    let is_listed =
                        self.balancing_failure(cluster).is_some() && self.is_listed(cluster, node);
                    size.stuck += u32::from(machine.failures > 0 && !machine.is_kept() || is_listed);
                }
                _ => {
                    size.coming += 1;
                    size.surplus += u32::from(machine.replace.is_some());
                }
            }
        }
        let may_have_any = nodes > with_machine && (self.has_cordons() || !self.balancing.hosts().is_empty());
        let aside = if may_have_any {
            let without_machine = self.nodes_of(cluster).filter(|node| self.machine(node).is_none());
            without_machine.filter(|node| !self.is_capacity(node)).count()
        } else {
            0
        };
        size.serving += u32::try_from(nodes.saturating_sub(with_machine + aside)).unwrap_or(u32::MAX);
        size
    }

    /// How many nodes of a cluster get requests.
    pub fn actual_size(&self, cluster: &Name) -> u32 {
        versioned::actual_size(self, cluster)
    }

    /// Whether a host is set up. This is false only while its machine is being launched or removed.
    pub fn is_set_up(&self, node: &Name) -> bool {
        self.machine(node).is_none_or(|machine| machine.stage == MachineStage::InService)
    }

    /// Whether peers should collect the counters of a node.
    pub(crate) fn is_up(&self, node: &Name) -> bool {
        self.machine(node).is_none_or(|machine| machine.stage >= MachineStage::Reachable)
    }

    /// Replaces the row of a machine, or deletes it.
    pub(crate) fn put_machine(&mut self, node: &Name, after: Option<Machine>) {
        let before = match after {
            Some(machine) => {
                self.index_machine(node, &machine);
                self.scaling.set_machine(node, machine)
            }
            None => {
                self.forget_old_facts(node);
                self.scaling.machines.remove(node).map(|row| Arc::clone(&row.machine))
            }
        };
        let now = self.machine(node).map(Arc::clone);
        if let Some(before) = before {
            self.unindex_machine(node, &before, now.as_deref());
        }
        self.notify(Notice::Machine(node.clone()));
    }

    pub(crate) fn change_machine(&mut self, node: &Name, change: impl FnOnce(&mut Machine)) {
        let Some(mut machine) = self.machine(node).map(|machine| (**machine).clone()) else {
            return;
        };
        change(&mut machine);
        self.put_machine(node, Some(machine));
    }

    fn index_machine(&mut self, node: &Name, machine: &Machine) {
        self.scaling.machines_of.entry(machine.cluster.clone()).or_default().insert(node.clone());
        match machine.run {
            Some(run) => drop(self.scaling.machines_in.entry(run).or_default().insert(node.clone())),
            None if machine.stage == MachineStage::Leaving => {
                self.scaling.removals.insert((machine.not_before, node.clone()));
            }
            None => {}
        }
    }

    fn unindex_machine(&mut self, node: &Name, before: &Machine, now: Option<&Machine>) {
        if now.is_none_or(|now| now.cluster != before.cluster) {
            remove_from(&mut self.scaling.machines_of, &before.cluster, node);
        }
        if let Some(run) = before.run
            && now.is_none_or(|now| now.run != before.run)
        {
            remove_from(&mut self.scaling.machines_in, &run, node);
        }
        if let Some(at) = next_removal_time(before).filter(|at| now.and_then(next_removal_time) != Some(*at))
        {
            self.scaling.removals.remove(&(at, node.clone()));
        }
    }

    pub(crate) fn index_machines(&mut self) {
        let machines: Vec<_> = self.machines().map(|(node, row)| (node.clone(), Arc::clone(row))).collect();
        for (node, machine) in machines {
            self.index_machine(&node, &machine);
        }
    }

    /// Reserves the new machines of a run that begins, and marks the machines that it removes as leaving.
    pub(crate) fn take_places(&mut self, run: RunId, cause: &Cause, places: Places) {
        if !matches!(cause, Cause::Scaling { .. }) {
            let leaving = places.leaving.iter().filter_map(|node| self.machine(node));
            for cluster in leaving.map(|machine| machine.cluster.clone()).collect::<Vec<_>>() {
                self.record_manual_resize(&cluster, -1);
            }
        }
        let now = self.globals.clock.wall;
        for (node, cluster, source) in places.new {
            let machine = Machine {
                cluster,
                source,
                stage: MachineStage::Reserved,
                since: now,
                created: now,
                made_by: run,
                run: Some(run),
                token: None,
                instance: None,
                details: String::new(),
                failures: 0,
                not_before: Elapsed(0),
                unreachable: None,
                unreached_by: Default::default(),
                impaired: false,
                replace: None,
                facts: None,
                application: Default::default(),
            };
            self.put_machine(&node, Some(machine));
            let is_by_person = versioned::is_by_person(self, cause);
            self.change_facts(&node, |facts| facts.is_launched_by_person = is_by_person);
        }
        for node in places.leaving {
            self.change_machine(&node, |machine| {
                (machine.stage, machine.since, machine.run) = (MachineStage::Leaving, now, Some(run));
            });
        }
    }

    /// Applies a task's report about the machine of its host. Returns false if the report is refused, for example because the machine no
    /// longer belongs to the task's run.
    pub(crate) fn take_machine_report(&mut self, index: u64, task: &Task, report: &MachineReport) -> bool {
        let now = self.globals.clock.wall;

        let Some(node) = &task.node else { return false };
        let machine = self.machine(node).filter(|machine| machine.run == Some(task.run));
        let Some(mut machine) = machine.map(|machine| (**machine).clone()) else { return false };
        let stage = machine.stage;
        match report {
            MachineReport::Requested { token } => {
                // The token changes if the provider has refused the last order, but not once it has made a machine.
                if machine.instance.is_some() && machine.token.as_ref() != Some(token) {
                    return false;
                }
                machine.token = Some(shorten(token, Machine::TEXT_BYTES_MAX));
                advance_stage(&mut machine, MachineStage::Requested, now);
            }
            MachineReport::Made { instance, details } => {
                machine.instance = Some(shorten(instance, Machine::TEXT_BYTES_MAX));
                machine.details = shorten(details, Machine::TEXT_BYTES_MAX);
            }
            MachineReport::Started { hostname, port } => {
                if !self.create_node_of(index, task, &machine.cluster, hostname, *port) {
                    return false;
                }
                self.use_pool_keys(node);
                advance_stage(&mut machine, MachineStage::Started, now);
            }
            MachineReport::Reached(stage) => advance_stage(&mut machine, *stage, now),
            MachineReport::Gone => {
                self.retire_token(node, &machine);
                self.forget_machine(node, NewFact::new(FactType::MachineDeleted).run(task.run));
                return true;
            }
            MachineReport::Ordering { token, zones, missed } => {
                // A machine that was launched is given up only if the provider has terminated it before it ever ran.
                let is_unmade = machine.instance.is_none() || *missed == Some(OrderMiss::Capacity);
                if stage > MachineStage::Requested || !is_unmade || zones.len() > MachineFacts::LIST_MAX {
                    return false;
                }
                self.retire_token(node, &machine);
                machine.token = Some(shorten(token, Machine::TEXT_BYTES_MAX));
                machine.instance = None;
                machine.details = String::new();
                advance_stage(&mut machine, MachineStage::Requested, now);
                self.choose_next(node, zones, *missed);
            }
            MachineReport::Registering(new) => return self.add_registrations(node, new),
            MachineReport::Waits(reason) => {
                self.set_waiting(node, reason.as_deref());
                return true;
            }
            MachineReport::Protected => {
                return stage == MachineStage::Leaving && self.stay(index, task, node);
            }
        }
        if machine.stage != stage {
            self.set_waiting(node, None);
        }
        let is_new = machine.stage == MachineStage::InService;
        let is_own = self.run(task.run).is_some_and(|run| matches!(run.cause, Cause::Scaling { .. }));
        let starts_collection = machine.stage == MachineStage::Reachable;
        let cluster = machine.cluster.clone();
        self.put_machine(node, Some(machine));
        if starts_collection {
            self.rebalance();
        }
        if is_new {
            self.record(Actor::System, NewFact::new(FactType::HostInService).host(node).run(task.run));
            if self.scales_carefully() {
                let last = TaskId(self.globals.next_task);
                self.change_application(node, |application| _ = application.serves_after.get_or_insert(last));
            }
            self.await_first_reading(&cluster, node);
            // If the cluster has a health check, the launch counts as a success only when the machine passes that check.
            if !self.checks_health(&cluster) {
                self.reset_launch_backoff(&cluster);
            }
            self.subnet_works(node, &cluster);
            self.change_facts(node, |facts| facts.never_served = false);
            if !is_own {
                self.record_manual_resize(&cluster, 1);
            }
        }
        true
    }

    /// Keeps a machine in service that a task was to remove, and protects it from further removals.
    fn stay(&mut self, index: u64, task: &Task, node: &Name) -> bool {
        if !self.protect_node(index, node) {
            return false;
        }
        // Detach the machine from the run, so that the remaining steps of the run can't remove it.
        self.change_machine(node, |machine| (machine.stage, machine.run) = (MachineStage::InService, None));
        let is_own = self.run(task.run).is_some_and(|run| matches!(run.cause, Cause::Scaling { .. }));
        if !is_own && let Some(cluster) = self.machine(node).map(|machine| machine.cluster.clone()) {
            self.record_manual_resize(&cluster, 1);
        }
        true
    }

    /// Creates the node of a new machine. Returns false if that is not possible any more.
    fn create_node_of(
        &mut self,
        index: u64,
        task: &Task,
        cluster: &Name,
        hostname: &str,
        port: Option<u16>,
    ) -> bool {
        let Some(action) = self.action_of(task.id) else { return false };
        let Some(name) = &task.node else { return false };
        self.put_deployed_node(index, name, &action, cluster, hostname, port).is_ok()
    }

    /// Gives a machine a host with the settings of a `deploy-node` action.
    pub(super) fn put_deployed_node(
        &mut self,
        index: u64,
        name: &Name,
        action: &Action,
        cluster: &Name,
        hostname: &str,
        port: Option<u16>,
    ) -> Result<(), Rejection> {
        let ActionKind::DeployNode(deploy) = &action.kind else {
            return Err(Rejection::stale("the deploy-node action has changed"));
        };
        let node = Node {
            cluster: cluster.clone(),
            hostname: hostname.to_string(),
            port,
            ssh_profile: Some(deploy.ssh_profile.clone()),
            jvms: deploy.jvms.clone(),
            peer_labels: action.peer_labels.clone(),
        };
        if self.node(name) == Some(&node) {
            return Ok(());
        }
        let change = Change::Put {
            name: name.clone(),
            spec: Spec::Node(node),
            labels: deploy.labels.clone(),
            description: String::new(),
            expect: Expect::Any,
        };
        self.configure_without_events(index, &[change])?;
        Ok(())
    }

    /// Deletes a machine's row and its node, because the machine no longer exists.
    pub(crate) fn forget_machine(&mut self, node: &Name, fact: NewFact) {
        let mut fact = fact.host(node).cluster(self.machine(node).map(|machine| &machine.cluster));
        versioned::remember_removal(self, node);
        self.put_machine(node, None);
        if self.node(node).is_some() {
            // Its maintenance windows would keep the node from being deleted.
            let scope = WindowScope::Node(node.clone());
            let windows = self.objects_of(Kind::MaintenanceWindow).filter(|(_, object)| {
                object.spec.get::<MaintenanceWindow>().is_some_and(|window| window.scope == scope)
            });
            let objects =
                windows.map(|(name, _)| (Kind::MaintenanceWindow, name)).chain([(Kind::Node, node)]);
            let changes: Vec<_> = objects
                .map(|(kind, name)| Change::Delete { kind, name: name.clone(), expect: Expect::Any })
                .collect();
            if let Err(refused) = self.configure_without_events(0, &changes) {
                fact = fact.with(FactDetail::Refusal(refused.message));
            }
        }
        self.record(Actor::System, fact);
    }

    /// Releases the machines of a run that has ended. Each of them is then either in service, or has to be removed.
    pub(crate) fn leave_machines(&mut self, run: RunId) {
        let nodes = self.scaling.machines_in.get(&run).cloned().unwrap_or_default();
        if nodes.is_empty() {
            return;
        }
        let now = self.globals.clock;
        let failure = ScalingFailure { run: Some(run), reason: self.failure_of(run) };
        let is_cancelled = self.run(run).is_some_and(|run| run.cancel_requested);
        for node in nodes {
            let Some(machine) = self.machine(&node).map(Arc::clone) else { continue };
            self.set_waiting(&node, None);
            let is_withdrawn = versioned::is_withdrawn(self, &machine);
            match machine.stage {
                MachineStage::InService => self.change_machine(&node, |machine| machine.run = None),
                MachineStage::Leaving if self.has_skipped(run, &node) => {
                    self.change_machine(&node, |machine| {
                        (machine.stage, machine.run) = (MachineStage::InService, None)
                    });
                    self.record_manual_resize(&machine.cluster, 1);
                }
                MachineStage::Leaving => self.removal_failed(run, &node, &failure.reason),
                MachineStage::Reserved if is_withdrawn || self.has_skipped(run, &node) => {
                    self.put_machine(&node, None)
                }
                // No machine was requested from the provider yet, so there is none to delete.
                MachineStage::Reserved => {
                    self.put_machine(&node, None);
                    self.node_failed(&machine.cluster, failure.clone());
                }
                _ => {
                    if let Some((catch_up, _)) = self.application(&node).catch_up {
                        let _ = self.cancel_run(catch_up);
                    }
                    versioned::owe_removal_steps(self, &node, &machine);
                    self.change_machine(&node, |machine| {
                        (machine.stage, machine.since, machine.run) = (MachineStage::Leaving, now.wall, None);
                        machine.not_before = now.elapsed;
                    });
                    if !is_withdrawn {
                        self.node_failed(&machine.cluster, failure.clone());
                    }
                    if !is_cancelled {
                        self.subnet_failed(&node, &machine);
                    }
                }
            }
        }
    }

    /// Whether a run ended without its step that deploys or removes a node, for example because a backup failed or nobody approved it. The control
    /// plane's own runs have no other steps, and it still wants the change.
    pub(crate) fn has_skipped(&self, run: RunId, node: &Name) -> bool {
        let Some(run) = self.run(run).filter(|run| !matches!(run.cause, Cause::Scaling { .. })) else {
            return false;
        };
        let mut steps =
            run.steps.iter().filter(|step| matches!(&step.target, Target::Named(name) if name == node));
        !steps.any(|step| {
            self.tasks
                .by_id()
                .get(&step.tasks.first)
                .is_some_and(|task| step.tasks.count > 0 && task.has_begun())
                && self.plan(&step.plan).is_some_and(|action| action.kind.changes_machines())
        })
    }

    /// Whether a host is a target of a run's steps. A host that the run is going to remove remains a target until its removal begins.
    pub(crate) fn serves_in(&self, run: RunId, node: &Name) -> bool {
        let is_held =
            |machine: &Arc<Machine>| machine.stage == MachineStage::Leaving && machine.run == Some(run);
        self.is_set_up(node) && !self.is_left_out_of(run, node) && self.why_left_out(run, node).is_none()
            || self.machine(node).is_some_and(is_held) && self.has_skipped(run, node)
    }

    /// What went wrong in a run, in words: the first task that did not succeed, and the reason.
    pub(crate) fn failure_of(&self, run: RunId) -> String {
        let tasks = self.tasks_of(run).into_iter().filter_map(|id| self.task(id));
        let mut ended = tasks.filter(|task| task.finished.is_some() && task.state != TaskState::Succeeded);
        let Some(task) = ended.next() else {
            let reason = match self.run(run).and_then(|run| run.reason.as_deref()) {
                Some(reason) if self.scales_carefully() => reason,
                _ => "it was cancelled, or could not begin",
            };
            return shorten(reason, Scaling::REASON_BYTES_MAX);
        };
        let what = self.action_of(task.id).map_or_else(String::new, |action| action.summary());
        let why = match (&task.reason, task.exit_code) {
            (Some(reason), _) => reason.clone(),
            (None, Some(code)) => format!("exit code {code}"),
            (None, None) => "no reason is known".to_string(),
        };
        shorten(&format!("{what}: {why}"), Scaling::REASON_BYTES_MAX)
    }
}

pub(super) fn count_members(state: &State, cluster: &Name) -> u32 {
    let members = state.members_of(cluster).into_iter().filter(|node| state.is_set_up(node));
    u32::try_from(members.count()).unwrap_or(u32::MAX)
}

fn remove_from<K: Ord>(index: &mut BTreeMap<K, std::collections::BTreeSet<Name>>, key: &K, node: &Name) {
    if let Some(nodes) = index.get_mut(key) {
        nodes.remove(node);
        if nodes.is_empty() {
            index.remove(key);
        }
    }
}

/// Moves a machine to `stage`, unless it is at that stage or a later one.
fn advance_stage(machine: &mut Machine, stage: MachineStage, now: Timestamp) {
    if machine.stage < stage {
        machine.stage = stage;
        machine.since = now;
    }
}

/// The earliest time for the next removal of a machine that is leaving and has no run.
fn next_removal_time(machine: &Machine) -> Option<Elapsed> {
    (machine.run.is_none() && machine.stage == MachineStage::Leaving).then_some(machine.not_before)
}
