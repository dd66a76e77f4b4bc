//! Carries out tasks on the site. A task reads its inputs when it begins, and takes effect when it ends.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rand::Rng;
use rscaler_command::{Command, EndingResult, Progress, Reply, TaskReport};
use rscaler_model::{
    ActionKind, Argument, DeployPart, MachineReport, MachineStage, OrderMiss, OutputChunk, RemovePart, RunId,
    RunState, Stream, Task, TaskId, TaskState, Timestamp, Value, When,
};
use rscaler_querier::verification::Verification;
use rscaler_state::testing::{finished, name};
use rscaler_state::{State, clusters};

use crate::Seconds;
use crate::oracle::Act;
use crate::releases::Build;
use crate::scenario::Supply;
use crate::site::{Address, Machine, Reading};
use crate::world::World;

#[derive(Default)]
pub(super) struct Executors {
    running: BTreeMap<TaskId, Attempt>,
    /// The instance that each open run removes.
    removals: BTreeMap<RunId, String>,
}

struct Attempt {
    work: Work,
    ends_at: Seconds,
}

enum Work {
    Order,
    Boot,
    EnterService,
    LeaveService,
    Terminate,
    Balance { balancer: Address, list: BTreeSet<Address> },
    Install { address: Address, version: u32, is_urgent: bool },
    LookUp,
    SwitchBack { address: Address, is_urgent: bool },
    Verify(Box<Verification>),
    Check { since: Timestamp },
}

impl World {
    pub(crate) fn execute(&mut self) {
        self.end_removals();
        let tasks: Vec<TaskId> = self.plane.read(|state| state.open_tasks().map(|task| task.id).collect());
        for id in tasks {
            let task = self.plane.read(|state| Arc::clone(state.task(id).unwrap()));
            match task.state {
                TaskState::Assigned | TaskState::Running if task.cancel_requested => {
                    self.report(&task, finished(EndingResult::Cancelled));
                }
                TaskState::Assigned => self.begin(&task),
                TaskState::Running if self.plane.executors.running[&id].ends_at <= self.site.now => {
                    let attempt = self.plane.executors.running.remove(&id).unwrap();
                    if let Some(result) = self.finish(&task, attempt.work) {
                        self.report(&task, finished(result));
                    }
                }
                _ => {}
            }
        }
    }

    /// A machine that outlives the run of its removal stays.
    fn end_removals(&mut self) {
        let handle = &self.plane.handle;
        let ended = self.plane.executors.removals.extract_if(.., |run, _| {
            handle.read(|state| state.run(*run).is_none_or(|run| run.state != RunState::Running))
        });
        for (_, instance) in ended {
            self.site
                .machines
                .iter_mut()
                .filter(|machine| machine.instance == instance)
                .for_each(|machine| machine.is_leaving = false);
        }
    }

    fn begin(&mut self, task: &Task) {
        if !self.report(task, Progress::Started) {
            return;
        }
        let work = self.plane.read(|state| work_of(state, task));
        if matches!(work, Work::LeaveService | Work::Terminate)
            && let Some(machine) = self.machine_of(task).filter(|machine| !machine.is_leaving)
        {
            self.plane.executors.removals.insert(task.run, machine.instance);
            self.act(Act::BeginRemoval(machine.address));
        }
        self.schedule(task, work);
    }

    fn schedule(&mut self, task: &Task, work: Work) {
        let mut length = match work {
            Work::Boot => self.random.random_range(2..25) * self.setup.slowness,
            Work::LeaveService => self.random.random_range(1..10) * self.setup.slowness,
            Work::Balance { .. } | Work::Install { .. } => self.random.random_range(1..6),
            Work::Order => self.random.random_range(1..4) * self.setup.slowness,
            Work::EnterService
            | Work::Terminate
            | Work::LookUp
            | Work::SwitchBack { .. }
            | Work::Verify(_)
            | Work::Check { .. } => 1,
        };
        // A refusal comes at once, so that the retries of a world and its twin do not drift apart by chance.
        if let Work::Balance { balancer, .. } = &work
            && self
                .site
                .balancers
                .iter()
                .any(|other| other.address == *balancer && self.site.now < other.refuses_until)
        {
            length = 1;
        }
        self.plane.executors.running.insert(task.id, Attempt { work, ends_at: self.site.now + length });
    }

    /// `None` if the task goes on.
    fn finish(&mut self, task: &Task, work: Work) -> Option<EndingResult> {
        let machine = self.machine_of(task);
        match (work, machine) {
            (Work::Order, _) => {
                let next = if self.order(task) { Work::Boot } else { Work::Order };
                self.schedule(task, next);
                return None;
            }
            (Work::Boot, Some(machine)) if self.site.read(&machine.address) != Reading::Unreachable => {
                self.report_machine(task, MachineReport::Started { hostname: machine.address, port: None });
                self.report_machine(task, MachineReport::Reached(MachineStage::Reachable));
            }
            (Work::EnterService, Some(machine)) => {
                self.site.machine_mut(&machine.address).unwrap().is_set_up = true;
                self.report_machine(task, MachineReport::Reached(MachineStage::Configured));
                self.report_machine(task, MachineReport::Reached(MachineStage::InService));
            }
            (Work::LeaveService, _) => {}
            (Work::LookUp, _) => {
                let newest = self.site.builds.keys().next_back().unwrap().to_string();
                let chunk = OutputChunk {
                    attempt: task.attempt,
                    stream: Stream::Stdout,
                    bytes: newest.as_bytes().into(),
                };
                self.report(task, Progress::Output { chunks: vec![chunk], missed_bytes: 0 });
            }
            (Work::Terminate, machine) => {
                if let Some(machine) = machine {
                    self.act(Act::Delete(machine.address));
                    // A cordon that came too late ends with its host. A pool reuses the instance id.
                    self.orders.cordons.remove(&machine.instance);
                }
                self.report_machine(task, MachineReport::Gone);
            }
            (Work::Balance { balancer, mut list }, _) => {
                if self.setup.release_empties_lists && self.orders.release.open_run.is_some() {
                    list.clear();
                }
                let mut balancers = self.site.balancers.iter();
                let found = balancers.position(|candidate| {
                    candidate.address == balancer && candidate.refuses_until <= self.site.now
                });
                let Some(balancer) = found else { return Some(EndingResult::Failed) };
                self.act(Act::List { balancer, list });
            }
            (Work::Install { address, version, is_urgent }, _)
                if self.site.read(&address) != Reading::Unreachable
                    && self.site.builds[&version] != Build::Missing
                    && !self.site.machine(&address).unwrap().application.has_full_disk =>
            {
                self.note_installer(task, &address);
                self.act(Act::Install { address, version, is_urgent });
            }
            (Work::SwitchBack { address, is_urgent }, _)
                if self.site.read(&address) != Reading::Unreachable =>
            {
                let version = self.site.machine(&address).unwrap().application.previous_version;
                // People's script would bring back a bad version that it has just replaced, which is not rscaler's fault.
                if self.site.builds.get(&version) == Some(&Build::Bad) {
                    return Some(EndingResult::Failed);
                }
                self.note_installer(task, &address);
                self.act(Act::Install { address, version, is_urgent });
            }
            (Work::Verify(mut verification), _) => {
                let result = self.verify(task, &mut verification);
                if result.is_none() {
                    self.schedule(task, Work::Verify(verification));
                }
                return result;
            }
            (Work::Check { since }, _) => {
                let result = self.check_changed_host(task, since);
                if result.is_none() {
                    self.schedule(task, Work::Check { since });
                }
                return result;
            }
            (Work::Boot | Work::EnterService | Work::Install { .. } | Work::SwitchBack { .. }, _) => {
                return Some(EndingResult::Failed);
            }
        }
        Some(EndingResult::Succeeded)
    }

    fn note_installer(&mut self, task: &Task, address: &str) {
        let job = self.plane.read(|state| Some(state.run(task.run)?.job.as_ref()?.name.clone()));
        self.site.machine_mut(address).unwrap().application.installed_by = job;
    }

    /// Returns false while the pool or the quota is exhausted.
    fn order(&mut self, task: &Task) -> bool {
        let host = task.node.as_ref().unwrap();
        let token = format!("{}-{}", task.id.0, self.site.now);
        let has_ordered =
            self.plane.read(|state| state.machine(host).is_some_and(|machine| machine.token.is_some()));
        let missed = has_ordered.then_some(OrderMiss::Capacity);
        self.report_machine(
            task,
            MachineReport::Ordering { token: token.clone(), zones: BTreeMap::new(), missed },
        );
        let is_pool = self.setup.supply == Supply::Pool;
        let address = match self.plane.read(|state| state.standby_host(host).cloned()) {
            Some(address) => address,
            None if is_pool || self.site.quota.is_some_and(|quota| quota <= self.site.machines.len()) => {
                return false;
            }
            None => self.site.new_address(),
        };
        self.add_to_story(format!("rscaler launches {host} at {address}: {:?}", self.site.new_machines));
        self.oracle.note_launch(&address);
        let machine = self.site.launch(host.as_str(), address);
        machine.token = token;
        if is_pool {
            machine.instance.clone_from(&machine.address);
        }
        let instance = machine.instance.clone();
        self.report_machine(task, MachineReport::Made { instance, details: String::new() });
        true
    }

    /// The machine that the provider finds under the id which rscaler has stored.
    fn machine_of(&self, task: &Task) -> Option<Machine> {
        let instance = self.plane.read(|state| state.machine(task.node.as_ref()?)?.instance.clone())?;
        self.site.machines.iter().find(|machine| machine.instance == instance).cloned()
    }

    fn report_machine(&self, task: &Task, report: MachineReport) {
        assert!(self.report(task, Progress::Machine(report)), "a report is refused: {task:?}");
    }

    fn report(&self, task: &Task, progress: Progress) -> bool {
        let report =
            TaskReport { task: task.id, attempt: task.attempt, session: self.plane.session, progress };
        self.plane.apply(Command::TaskReports(vec![report])) == Ok(Reply::Reports(vec![true]))
    }
}

fn work_of(state: &State, task: &Task) -> Work {
    match &state.action_of(task.id).unwrap().kind {
        ActionKind::DeployNode(deploy) if deploy.part == DeployPart::Launch => return Work::Order,
        ActionKind::DeployNode(_) => return Work::EnterService,
        ActionKind::RemoveNode(remove) if remove.part == RemovePart::Terminate => return Work::Terminate,
        ActionKind::RemoveNode(_) => return Work::LeaveService,
        ActionKind::Check(_) => return Work::Check { since: state.clock().wall },
        ActionKind::Verify(verify) => {
            let verification =
                Verification::new(verify.clone(), task.node.clone().unwrap(), state.clock().wall);
            return Work::Verify(Box::new(verification));
        }
        _ => {}
    }
    let address =
        state.node(task.node.as_ref().unwrap()).map(|node| node.hostname.clone()).unwrap_or_default();
    let run = state.run(task.run).unwrap();
    let is_last_host = clusters::is_kept(state, task.node.as_ref().unwrap());
    if run.steps[task.step as usize].when == When::Failed {
        let is_urgent = is_last_host || state.balancing_failure(&super::web()).is_some();
        return Work::SwitchBack { address, is_urgent };
    }
    if run.steps[task.step as usize].action == Some(name("look-up")) {
        return Work::LookUp;
    }
    if let Some(version) = version_for(state, task) {
        let is_rollback = run.job.as_ref().is_some_and(|job| job.choices.source.is_some());
        let is_unreachable = state.balancing_failure(&super::web()).is_some();
        return Work::Install {
            address,
            version,
            is_urgent: is_rollback && (is_last_host || is_unreachable),
        };
    }
    let (_, members) =
        state.context_of(task).into_iter().find(|(name, _)| *name == "RSCALER_MEMBERS").unwrap();
    let list = members.lines().map(|line| line.split(' ').nth(1).unwrap().to_string()).collect();
    Work::Balance { balancer: address, list }
}

/// The version that a task installs: from its stored file, from an earlier step, or from its parameter.
fn version_for(state: &State, task: &Task) -> Option<u32> {
    let text = if let ActionKind::Command(command) = &state.action_of(task.id)?.kind
        && let Value::File(file) = &command.script
    {
        String::from_utf8_lossy(&state.file_for(task.run, file)?.content).into_owned()
    } else if let Some((_, result)) = state.results_for(task).unwrap().pop() {
        result
    } else {
        let Argument::Text(version) = state.arguments_of(task).remove("version")? else { return None };
        version
    };
    Some(text.parse().unwrap())
}
