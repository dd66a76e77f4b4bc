//! Runs. Their steps are carried out in order, each on its targets.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::plans::{self, Planned};
use super::shares::Budget;
use super::{Notice, State};
use crate::command::{FieldError, Outcome, Rejection, RejectionKind, Reply, StartRun, What};
use crate::limits::STEPS_MAX;
use crate::model::{
    Action, ActionKind, Actor, Cause, DeployPart, Elapsed, EventKind, Kind, Name, OnFailure, Origin,
    OutputTotals, Run, RunId, RunOwner, RunState, RunStep, Scope, Spec, Step, StepState, StepTasks, Target,
    Task, TaskId, TaskState,
};

/// Once an entry has created this many tasks, further steps wait for the next tick.
const TASKS_MADE_MAX: usize = if cfg!(test) { 16 } else { 5_000 };

impl State {
    pub(super) fn start_run(&mut self, origin: &Origin, start: &StartRun) -> Outcome {
        if start.steps.is_empty() || start.steps.len() > STEPS_MAX {
            return Err(Rejection::new(RejectionKind::Invalid, format!("a run has 1 to {STEPS_MAX} steps")));
        }
        let is_short = |names: &Vec<Name>| (1..=Target::NODES_MAX).contains(&names.len());
        if start.steps.iter().any(|step| matches!(&step.target, Target::These(names) if !is_short(names))) {
            let message = format!("a step names 1 to {} nodes", Target::NODES_MAX);
            return Err(Rejection::new(RejectionKind::Invalid, message));
        }
        let mut steps = Vec::new();
        for step in &start.steps {
            steps.push(match &step.what {
                What::Named(name) => self.plan_named(name, &step.target, step.on_failure)?,
                What::Inline(action) => Planned::inline(action, &step.target, step.on_failure),
            });
        }
        let scope = self.checked_scope(start.scope.clone())?;
        let run = self.create_run(Cause::Person(origin.clone()), scope, steps, None)?;
        self.dispatch();
        Ok(Reply::Run(run))
    }

    pub(super) fn execute_trigger(&mut self, origin: &Origin, name: &Name, node: Option<&Name>) -> Outcome {
        let Some(Spec::Trigger(trigger)) = self.spec(Kind::Trigger, name) else {
            return Err(Rejection::not_found("trigger", name));
        };
        let scope = Scope { cluster: Some(trigger.cluster.clone()), node: node.cloned() };
        let steps = trigger.steps.clone();
        match node {
            Some(node) => self.check_is_of(node, &trigger.cluster)?,
            None => self.check_needs_no_node(&steps)?,
        }
        let scope = self.checked_scope(scope)?;
        let steps = self.plan_steps(&steps)?;
        let cause = Cause::Execute { trigger: name.clone(), origin: origin.clone() };
        let run = self.create_run(cause, scope, steps, None)?;
        self.dispatch();
        Ok(Reply::Run(run))
    }

    /// Refuses steps that act on the run's node. Called for a run that has none.
    fn check_needs_no_node(&self, steps: &[Step]) -> Result<(), Rejection> {
        let acts_on_node = |step: &Step| {
            matches!(step.target, Target::Node | Target::FiringNode)
                && matches!(self.spec(Kind::Action, &step.action), Some(Spec::Action(action)) if action.kind.content().needs_node())
        };
        let Some(position) = steps.iter().position(acts_on_node) else { return Ok(()) };
        let target = if steps[position].target == Target::Node { "node" } else { "firing-node" };
        Err(wrong_node(format!("`{target}` needs a node: step {} acts there", position + 1)))
    }

    /// Refuses a node of another cluster than the trigger's.
    fn check_is_of(&self, name: &Name, cluster: &Name) -> Result<(), Rejection> {
        let Some(node) = self.node(name).filter(|node| node.cluster != *cluster) else { return Ok(()) };
        Err(wrong_node(format!("`{name}` belongs to cluster `{}`, not to `{cluster}`", node.cluster)))
    }

    pub(super) fn retry_run(&mut self, origin: &Origin, id: RunId) -> Outcome {
        let Some(run) = self.runs.get(&id).map(Arc::clone) else {
            return Err(Rejection::not_found("run", id));
        };
        if run.state == RunState::Running {
            return Err(Rejection::conflict(format!("run {id} is still going on: cancel it first")));
        }
        let is_terminal = |step: &RunStep| {
            self.plan(&step.plan).is_some_and(|action| action.kind.content().is_interactive())
        };
        if run.steps.iter().any(is_terminal) {
            return Err(Rejection::conflict(format!("run {id} was a person's terminal: open a new one")));
        }
        // Steps that belong to an earlier one are put into the run again.
        let own = run.steps.iter().filter(|step| !step.is_inner);
        let steps = own.filter_map(|step| self.plan_again(step)).collect();
        let scope = self.checked_scope(run.scope.clone())?;
        let again = self.create_run(Cause::Person(origin.clone()), scope, steps, Some(id))?;
        self.dispatch();
        Ok(Reply::Run(again))
    }

    pub(super) fn checked_scope(&self, mut scope: Scope) -> Result<Scope, Rejection> {
        if let Some(name) = &scope.node {
            let Some(node) = self.node(name) else { return Err(Rejection::not_found("node", name)) };
            scope.cluster.get_or_insert_with(|| node.cluster.clone());
        }
        if let Some(name) = &scope.cluster
            && self.object(Kind::Cluster, name).is_none()
        {
            return Err(Rejection::not_found("cluster", name));
        }
        Ok(scope)
    }

    /// Creates a run and starts its first step. Does not assign tasks: the caller has to call [`State::dispatch`]
    /// afterwards.
    pub(super) fn create_run(
        &mut self,
        cause: Cause,
        scope: Scope,
        steps: Vec<Planned>,
        retry_of: Option<RunId>,
    ) -> Result<RunId, Rejection> {
        let (origin, owner) = (cause.origin(), cause.owner());
        let (steps, places) = self.unfold(&cause, &scope, steps)?;
        self.indexes.shares.check_run(&owner, self.new_plan_bytes(&owner, &steps))?;
        self.globals.next_run += 1;
        self.globals_changed.set();
        let id = RunId(self.globals.next_run);
        let message = format!("run {id} started{}", plans::in_words(&steps, &scope));
        self.take_places(id, &cause, places);
        let steps: Vec<RunStep> = steps.into_iter().map(|planned| self.use_plan(&owner, planned)).collect();
        let run = Run {
            id,
            cause,
            scope,
            steps,
            current: 0,
            state: RunState::Running,
            reason: None,
            cancel_requested: false,
            retry_of,
            created: self.globals.clock.wall,
            finished: None,
        };
        self.runs.insert(id, run);
        self.indexes.open_runs.insert(id);
        self.indexes.shares.add(&owner, Budget::Runs, 1);
        self.record(origin, EventKind::RunStarted(id), message);
        self.notify(Notice::Run(id));
        self.start_step(id, 0);
        Ok(id)
    }

    fn start_step(&mut self, id: RunId, index: u32) {
        let Some(run) = self.runs.get(&id).map(Arc::clone) else { return };
        let Some(step) = run.steps.get(index as usize) else {
            self.finish_run(id);
            return;
        };
        let owner = run.cause.owner();
        if self.tasks_made >= TASKS_MADE_MAX || !self.indexes.shares.has_room_for_tasks(&owner) {
            self.indexes.shares.wait(&owner, id);
            drop(run);
            if let Some(run) = self.runs.get_mut(&id) {
                run.current = index;
            }
            return;
        }
        let Some(action) = self.plan(&step.plan) else { return };
        let targets = match self.targets(action, &step.target, &run) {
            Ok(targets) => targets,
            Err(why) => {
                if let Some(run) = self.runs.get_mut(&id) {
                    run.current = index;
                    run.steps[index as usize].state = StepState::Failed;
                    run.reason = Some(format!("step {}: {why}", index + 1));
                }
                self.step_ended(id, index);
                return;
            }
        };
        self.tasks_made += targets.len();
        self.indexes.shares.add(&owner, Budget::Tasks, targets.len() as u64);
        drop(run);
        let first = TaskId(self.globals.next_task + 1);
        let tasks = StepTasks { first, count: u32::try_from(targets.len()).unwrap_or(u32::MAX) };
        for node in targets {
            self.globals.next_task += 1;
            let task = TaskId(self.globals.next_task);
            self.tasks.insert(task, new_task(task, id, index, node, self.globals.clock.wall));
            self.indexes.open_tasks.insert(task);
            self.notify(Notice::Task(task));
        }
        self.globals_changed.set();
        if let Some(run) = self.runs.get_mut(&id) {
            run.current = index;
            let step = &mut run.steps[index as usize];
            step.state = StepState::Running;
            step.tasks = tasks;
        }
        self.notify(Notice::Run(id));
        self.advance_step(id, index);
    }

    /// Starts steps that had to wait, because the entry had created too many tasks already or because the run's owner had
    /// used up its share of tasks. The oldest run comes first.
    pub(super) fn start_waiting_runs(&mut self) {
        let startable = self.indexes.shares.startable();
        let mut next: BTreeSet<(RunId, RunOwner)> =
            startable.map(|(id, owner)| (id, owner.clone())).collect();
        while self.tasks_made < TASKS_MADE_MAX
            && let Some((id, owner)) = next.pop_first()
        {
            self.indexes.shares.stop_waiting(&owner, id);
            if let Some(current) = self.runs.get(&id).map(|run| run.current) {
                self.start_step(id, current);
            }
            next.extend(self.indexes.shares.startable_of(&owner).map(|id| (id, owner)));
        }
    }

    /// Whether the next tick can start waiting steps. Steps that wait until other runs of their owner have ended do not
    /// count.
    pub(super) fn has_startable_runs(&self) -> bool {
        self.indexes.shares.startable().next().is_some()
    }

    /// The node of each task of a step, or a single `None` if the action needs no node, or acts on all nodes in one task.
    fn targets(&self, action: &Action, target: &Target, run: &Run) -> Result<Vec<Option<Name>>, String> {
        let action = action.kind.content();
        if !action.needs_node() {
            return Ok(vec![None]);
        }
        if let (true, Target::Named(node)) = (action.makes_node(), target) {
            return Ok(vec![Some(node.clone())]);
        }
        let nodes = self.nodes_at(target, run)?;
        Ok(if action.is_joint() { vec![None] } else { nodes.into_iter().map(Some).collect() })
    }

    /// The nodes that a task acts on. If it acts on all nodes of its step, these are the present ones.
    ///
    /// # Errors
    /// There are none, with the reason.
    pub fn nodes_of_task(&self, task: &Task) -> Result<Vec<Name>, String> {
        if let Some(node) = &task.node {
            return Ok(vec![node.clone()]);
        }
        let run = self.run(task.run).ok_or("its run was deleted")?;
        let step = run.steps.get(task.step as usize).ok_or("its run has no such step")?;
        self.nodes_at(&step.target, run)
    }

    /// The node that the last step of a run that adds nodes has added. `None` if no earlier step adds nodes.
    fn node_added_in(&self, run: &Run) -> Option<Result<Name, String>> {
        let adds = |step: &&RunStep| {
            // Such a step has a single task.
            step.tasks.count == 1
                && self.plan(&step.plan).is_some_and(|action| match &action.kind {
                    ActionKind::AddNode(_) => true,
                    ActionKind::DeployNode(deploy) => deploy.part == DeployPart::Launch,
                    _ => false,
                })
        };
        let step = run.steps.iter().rev().find(adds)?;
        let added = self.tasks.get(&step.tasks.first).and_then(|task| task.added_node.clone());
        Some(added.ok_or("the step that should add a node has added none".to_string()))
    }

    /// The nodes that a target stands for in a run.
    fn nodes_at(&self, target: &Target, run: &Run) -> Result<Vec<Name>, String> {
        let scope = &run.scope;
        let cluster = || scope.cluster.as_ref().ok_or("the run has no cluster".to_string());
        let known_one =
            |name: &Name| self.node(name).map(|_| name.clone()).ok_or(format!("there is no node `{name}`"));
        let known = |name: &Name| known_one(name).map(|node| vec![node]);
        match target {
            Target::Cluster => {
                let cluster = cluster()?;
                let nodes: Vec<_> =
                    self.nodes_of(cluster).filter(|node| self.is_in_service(node)).cloned().collect();
                if nodes.is_empty() { Err(format!("cluster `{cluster}` has no nodes")) } else { Ok(nodes) }
            }
            Target::LastNode => {
                // Never another node instead: what follows may set up a new machine.
                if let Some(added) = self.node_added_in(run) {
                    return known(&added?);
                }
                let cluster = cluster()?;
                let last = self.newest_node_of(cluster);
                last.map(|name| vec![name.clone()]).ok_or(format!("cluster `{cluster}` has no nodes"))
            }
            Target::Node | Target::FiringNode => {
                let node = scope
                    .node
                    .as_ref()
                    .ok_or("no node is given, and the step acts on the run's node".to_string())?;
                known(node)
            }
            Target::Named(name) => known(name),
            // Each node gets one task, however often it is named.
            Target::These(names) => {
                names.iter().collect::<BTreeSet<_>>().into_iter().map(known_one).collect()
            }
            Target::Nowhere => Err("a command needs a node or a cluster to run on".to_string()),
        }
    }

    /// Releases as many tasks of a step as its spread allows, in order. Gives up the rest if too many have failed, and ends
    /// the step when all have ended. `ended` and `failed` count only released tasks: if a task was cancelled before its
    /// turn, it is counted when its turn comes.
    fn advance_step(&mut self, id: RunId, index: u32) {
        let Some(run) = self.runs.get(&id) else { return };
        let step = &run.steps[index as usize];
        let cancelled = run.cancel_requested;
        let Some(spread) = self.plan(&step.plan).map(|action| action.spread) else { return };
        let total = step.tasks.count;
        let share = u64::from(spread.max_failures_percent) * u64::from(total);
        let too_many = |failed: u32| u64::from(failed) * 100 > share;
        let (mut released, mut ended) = (step.released, step.ended);
        let (mut failed, mut unbegun) = (step.failed, step.unbegun);
        let mut going = Vec::new();
        while let Some(task) = step.tasks.get(released) {
            let state = self.tasks.get(&task).map_or(TaskState::Cancelled, |task| task.state);
            if state.is_final() {
                // It was cancelled before its turn.
                ended += 1;
                failed += 1;
                unbegun += 1;
            } else {
                let group_is_open =
                    spread.batch == 0 || released < (ended / spread.batch + 1).saturating_mul(spread.batch);
                let has_room = spread.parallelism == 0 || released - ended < spread.parallelism;
                if cancelled || too_many(failed) || !group_is_open || !has_room {
                    break;
                }
                going.push(task);
            }
            released += 1;
        }
        let give_up = too_many(failed) && !cancelled && released < total;
        if released != step.released
            && let Some(run) = self.runs.get_mut(&id)
        {
            let step = &mut run.steps[index as usize];
            (step.released, step.ended) = (released, ended);
            (step.failed, step.unbegun) = (failed, unbegun);
        }
        for task in going {
            self.enqueue(task, Elapsed(0));
        }
        if give_up {
            self.give_up_step(id, index);
        } else if ended == total {
            self.end_step(id, index);
        }
    }

    /// Whether its step has released a task, so that a peer may get it.
    pub(super) fn is_released(&self, task: &Task) -> bool {
        self.runs
            .get(&task.run)
            .and_then(|run| run.steps.get(task.step as usize))
            .is_some_and(|step| step.tasks.place(task.id).is_some_and(|at| at < step.released))
    }

    /// Counts a task that has ended, and continues its step.
    pub(super) fn task_ended(&mut self, id: RunId, index: u32, task: TaskId, state: TaskState) {
        let is_unbegun =
            state == TaskState::Cancelled && self.tasks.get(&task).is_some_and(|task| !task.has_begun());
        let Some(run) = self.runs.get_mut(&id) else { return };
        let step = &mut run.steps[index as usize];
        if step.tasks.place(task).is_some_and(|at| at < step.released) {
            step.ended += 1;
            step.failed += u32::from(state != TaskState::Succeeded);
            step.unbegun += u32::from(is_unbegun);
        }
        self.notify(Notice::Run(id));
        self.advance_step(id, index);
    }

    /// Cancels the tasks of a step that have not begun, because too many others have failed.
    fn give_up_step(&mut self, id: RunId, index: u32) {
        let Some(run) = self.runs.get_mut(&id) else { return };
        let step = &mut run.steps[index as usize];
        let unreleased = step.tasks.iter().skip(step.released as usize);
        step.released = step.tasks.count;
        let (over, waiting): (Vec<TaskId>, Vec<TaskId>) =
            unreleased.partition(|task| self.tasks.get(task).is_none_or(|task| task.state.is_final()));
        // Tasks that have already ended were cancelled one by one, and are not counted yet.
        let over = u32::try_from(over.len()).unwrap_or(u32::MAX);
        step.ended += over;
        step.failed += over;
        step.unbegun += over;
        let all_ended = step.ended == step.tasks.count;
        for task in waiting {
            if let Some(task) = self.tasks.get_mut(&task) {
                task.reason = Some("it was not begun: too many others failed".to_string());
            }
            self.end_task(task, TaskState::Cancelled);
        }
        if all_ended {
            self.end_step(id, index);
        }
    }

    fn end_step(&mut self, id: RunId, index: u32) {
        let Some(run) = self.runs.get_mut(&id) else { return };
        let cancelled = run.cancel_requested;
        let step = &mut run.steps[index as usize];
        step.state = match (step.failed, cancelled) {
            (0, _) => StepState::Succeeded,
            (_, true) => StepState::Cancelled,
            _ => StepState::Failed,
        };
        if step.state == StepState::Failed {
            let step = step.clone();
            let reason = self.why_failed(&step);
            if let Some(run) = self.runs.get_mut(&id) {
                run.reason = Some(reason);
            }
        }
        self.step_ended(id, index);
    }

    /// What failed, and on how many nodes: "`tidy` failed on 1 of 3, was not begun on 2".
    fn why_failed(&self, step: &RunStep) -> String {
        let tasks =
            self.tasks.range(step.tasks.first..TaskId(step.tasks.first.0 + u64::from(step.tasks.count)));
        let lost = tasks.filter(|(_, task)| task.state == TaskState::Lost).count() as u32;
        let failed = step.failed - step.unbegun - lost;
        let mut total = format!(" of {}", step.tasks.count);
        let mut how = Vec::new();
        for (count, what) in [(failed, "failed"), (lost, "was lost"), (step.unbegun, "was not begun")] {
            if count > 0 {
                how.push(format!("{what} on {count}{}", std::mem::take(&mut total)));
            }
        }
        let unknown = if lost > 0 { ": what it did there is not known" } else { "" };
        let how = how.join(", ") + unknown;
        let given = || self.plan(&step.plan).map_or_else(String::new, |action| action.summary());
        format!("`{}` {how}", step.action.as_ref().map_or_else(given, Name::to_string))
    }

    /// Starts the next step, or ends the run.
    fn step_ended(&mut self, id: RunId, index: u32) {
        let Some(run) = self.runs.get(&id) else { return };
        let step = &run.steps[index as usize];
        let stop =
            run.cancel_requested || (step.state == StepState::Failed && step.on_failure == OnFailure::Stop);
        if stop || index as usize + 1 == run.steps.len() {
            self.finish_run(id);
        } else {
            self.start_step(id, index + 1);
        }
    }

    fn finish_run(&mut self, id: RunId) {
        let now = self.globals.clock.wall;
        let Some(run) = self.runs.get_mut(&id) else { return };
        for step in &mut run.steps {
            if step.state == StepState::Waiting {
                step.state = StepState::Skipped;
            }
        }
        run.state = if run.cancel_requested {
            RunState::Cancelled
        } else if run.steps.iter().any(|step| step.state == StepState::Failed) {
            RunState::Failed
        } else {
            RunState::Succeeded
        };
        run.finished = Some(now);
        let verdict = match run.state {
            RunState::Cancelled => "was cancelled".to_string(),
            RunState::Failed => format!("failed: {}", run.reason.as_deref().unwrap_or("a step failed")),
            _ => "succeeded".to_string(),
        };
        self.indexes.open_runs.remove(&id);
        self.indexes.shares.take(&run.cause.owner(), Budget::Runs, 1);
        self.keep_run(id);
        self.record(Actor::System, EventKind::RunFinished(id), format!("run {id} {verdict}"));
        self.notify(Notice::Run(id));
        self.close_plans(id);
        self.leave_machines(id);
    }

    pub(super) fn cancel_run(&mut self, id: RunId) -> Outcome {
        let Some(run) = self.runs.get_mut(&id) else { return Err(Rejection::not_found("run", id)) };
        if run.state != RunState::Running {
            return Err(Rejection::conflict(format!("run {id} has ended already")));
        }
        run.cancel_requested = true;
        let tasks = run.steps[run.current as usize].tasks;
        let waited = self.indexes.shares.stop_waiting(&run.cause.owner(), id);
        self.notify(Notice::Run(id));
        if waited {
            self.finish_run(id);
            return Ok(Reply::Done);
        }
        // Waiting tasks are cancelled first. Otherwise one of them could start when another task ends.
        let (waiting, going): (Vec<TaskId>, Vec<TaskId>) = tasks
            .iter()
            .filter(|task| self.tasks.get(task).is_some_and(|task| !task.state.is_final()))
            .partition(|task| self.tasks.get(task).is_some_and(|task| task.state == TaskState::Queued));
        for task in waiting.into_iter().chain(going) {
            self.request_cancel(task);
        }
        self.dispatch();
        Ok(Reply::Done)
    }

    /// The tasks of a run, in order.
    pub fn tasks_of(&self, run: RunId) -> Vec<TaskId> {
        self.runs
            .get(&run)
            .map_or_else(Vec::new, |run| run.steps.iter().flat_map(|step| step.tasks.iter()).collect())
    }

    /// The run with this id; `None` if it never existed or was deleted from the history.
    pub fn run(&self, id: RunId) -> Option<&Arc<Run>> {
        self.runs.get(&id)
    }

    /// Runs before `before`, or all if that is `None`; newest first.
    pub fn runs_before(&self, before: Option<RunId>) -> impl Iterator<Item = &Arc<Run>> {
        let end = before.map_or(std::ops::Bound::Unbounded, std::ops::Bound::Excluded);
        self.runs.range((std::ops::Bound::Unbounded, end)).rev().map(|(_, run)| run)
    }

    /// Rebuilds what is derived from runs and tasks.
    pub(super) fn index_runs(&mut self) {
        for (id, run) in self.runs.iter() {
            if run.state == RunState::Running {
                self.indexes.open_runs.insert(*id);
                self.indexes.shares.add(&run.cause.owner(), Budget::Runs, 1);
                if run.steps.get(run.current as usize).is_some_and(|step| step.state == StepState::Waiting) {
                    self.indexes.shares.wait(&run.cause.owner(), *id);
                }
            }
        }
        self.index_plans();
        self.index_history();
        self.index_tasks();
    }
}

fn wrong_node(detail: String) -> Rejection {
    let message = format!("/node: {detail}");
    let fields = vec![FieldError { document: 0, pointer: "/node".to_string(), detail }];
    Rejection { kind: RejectionKind::Invalid, message, fields }
}

fn new_task(id: TaskId, run: RunId, step: u32, node: Option<Name>, now: crate::model::Timestamp) -> Task {
    Task {
        id,
        run,
        step,
        node,
        state: TaskState::Queued,
        executor: None,
        attempt: 0,
        tries: 0,
        losses: 0,
        not_before: Elapsed(0),
        deadline: None,
        cancel_requested: false,
        question: None,
        stage: None,
        added_node: None,
        exit_code: None,
        reason: None,
        history: Vec::new(),
        output: OutputTotals::default(),
        created: now,
        started: None,
        finished: None,
    }
}
