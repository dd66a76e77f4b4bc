//! Runs that users start, and the checks of their tasks at the end.

use std::collections::BTreeMap;
use std::sync::Arc;

use rand::Rng;
use rand::rngs::StdRng;
use rscaler_command::{Command, Reply, StartRun, StartStep, What};
use rscaler_model::{Cause, OnFailure, RunId, Scope, Target, Task, TaskState};
use rscaler_state::State;

use super::asking::Asking;
use super::objects::{self, name, node};
use super::work::{Ledger, true_ending};
use super::world::World;
use crate::simulated::chance;

/// How many runs are being started at once.
const STARTING_MAX: usize = 2;

/// What may happen to a task if its executor is lost.
#[derive(Clone, Copy)]
struct Promise {
    /// Another peer follows it to its end.
    is_command: bool,
    may_repeat: bool,
}

/// How many tasks there are.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Tasks {
    pub(crate) all: u64,
    pub(crate) lost: u64,
    /// Those that were started more than once.
    pub(crate) repeated: u64,
}

impl Tasks {
    pub(crate) fn count(state: &State, ledger: &Ledger) -> Tasks {
        let mut tasks = Tasks::default();
        for task in state.tasks_before(None) {
            tasks.all += 1;
            tasks.lost += u64::from(task.state == TaskState::Lost);
            tasks.repeated += u64::from(ledger.of(task.id).iter().filter(|one| !one.is_attached).count() > 1);
        }
        tasks
    }
}

/// Starts runs and checks their tasks.
pub(crate) struct Jobs {
    chance: StdRng,
    /// Whether no peer dies, so that every task must run exactly once and end with its true result.
    is_strict: bool,
    starting: Vec<(Asking, Promise)>,
    /// Acknowledged runs.
    started: BTreeMap<RunId, Promise>,
    problem: Option<String>,
}

impl Jobs {
    pub(crate) fn new(seed: u64, is_strict: bool) -> Jobs {
        Jobs {
            chance: chance::source(seed, "jobs"),
            is_strict,
            starting: Vec::new(),
            started: BTreeMap::new(),
            problem: None,
        }
    }

    /// Starts a run from time to time.
    pub(crate) fn step(&mut self, world: &World) {
        self.collect(world);
        if self.starting.len() < STARTING_MAX && self.chance.random_ratio(1, 150) {
            let promise = Promise {
                is_command: self.chance.random_bool(0.4),
                may_repeat: self.chance.random_bool(0.5),
            };
            let kind = if promise.is_command { objects::command() } else { objects::fabric() };
            let target = node(self.chance.random_range(0..objects::NODES));
            let start = StartRun {
                scope: Scope { cluster: None, node: Some(name(&target)) },
                steps: vec![StartStep {
                    what: What::Inline(Arc::new(objects::action(kind, promise.may_repeat))),
                    target: Target::Node,
                    on_failure: OnFailure::Stop,
                    with: Default::default(),
                }],
            };
            self.starting.push((Asking::new(Command::StartRun(start), &mut self.chance), promise));
        }
    }

    /// Collects answers.
    pub(crate) fn collect(&mut self, world: &World) {
        let starting = std::mem::take(&mut self.starting);
        for (mut asking, promise) in starting {
            match asking.step(world, &mut self.chance) {
                None => self.starting.push((asking, promise)),
                Some(Ok(Reply::Run(run))) => {
                    if self.started.insert(run, promise).is_some() {
                        self.problem = Some(format!("two requests were answered with run {run}"));
                    }
                }
                Some(other) => self.problem = Some(format!("a run was not started: {other:?}")),
            }
        }
    }

    pub(crate) fn is_idle(&self) -> bool {
        self.starting.is_empty()
    }

    /// Whether all tasks have ended.
    pub(crate) fn are_done(&self, state: &State) -> bool {
        state.open_tasks().next().is_none()
    }

    /// Checks the runs against the final state of a peer.
    pub(crate) fn verdict(&self, state: &State, ledger: &Ledger) -> Result<(), String> {
        if let Some(problem) = &self.problem {
            return Err(problem.clone());
        }
        let by_people: Vec<RunId> = state
            .runs_before(None)
            .filter(|run| matches!(run.cause, Cause::Person(_)))
            .map(|run| run.id)
            .collect();
        if let Some(lost) = self.started.keys().find(|run| !by_people.contains(run)) {
            return Err(format!("run {lost} was acknowledged, and is not there"));
        }
        if let Some(double) = by_people.iter().find(|run| !self.started.contains_key(run)) {
            return Err(format!("run {double} was started by nobody, or twice"));
        }
        state.tasks_before(None).try_for_each(|task| self.check(task, ledger))
    }

    fn check(&self, task: &Task, ledger: &Ledger) -> Result<(), String> {
        let Task { id, attempt, state, reason, history, .. } = task;
        let executions = ledger.of(*id);
        let of_trigger = Promise { is_command: true, may_repeat: true };
        let promise = self.started.get(&task.run).copied().unwrap_or(of_trigger);
        let starts = executions.iter().filter(|execution| !execution.is_attached).count();
        if starts > 1 && (self.is_strict || !promise.may_repeat) {
            return Err(format!("task {id} must not be repeated, and was: {executions:?}, {history:?}"));
        }
        if *state == TaskState::Lost && !(self.is_strict || promise.is_command || promise.may_repeat) {
            return Ok(());
        }
        let code = true_ending(*id).exit_code;
        let true_state = if code == Some(0) { TaskState::Succeeded } else { TaskState::Failed };
        if (*state, task.exit_code) != (true_state, code) {
            return Err(format!("task {id} ended as {state:?}: {reason:?}, {executions:?}, {history:?}"));
        }
        if !executions.iter().any(|execution| execution.attempt == *attempt && execution.is_done) {
            return Err(format!(
                "task {id} counts as done in attempt {attempt}, which was not: {executions:?}"
            ));
        }
        Ok(())
    }
}
