//! Runs. Their steps are carried out in order, each on its targets.

pub(super) mod alerts;
pub(super) mod approvals;
pub(super) mod brakes;
mod by_hand;
pub(super) mod context;
pub(super) mod deliveries;
mod interruptions;
pub(super) mod jobs;
pub(super) mod old_form;
pub(super) mod plans;
pub(super) mod results;
pub(super) mod retries;
pub(super) mod schedules;
pub(super) mod shares;
mod tables;
pub(super) mod targets;
pub(super) mod terminals;

#[cfg(test)]
mod jobs_test;
#[cfg(test)]
mod runs_test;
#[cfg(test)]
mod schedules_test;
#[cfg(test)]
mod shares_test;
#[cfg(test)]
mod steps_test;

use std::collections::BTreeSet;
use std::sync::Arc;

pub(super) use tables::Tables;

use super::{Notice, State};
use crate::limits::STEPS_MAX;
use plans::Planned;
use rscaler_command::{FieldError, Outcome, Rejection, RejectionKind, Reply, StartRun, What};
use rscaler_model::{
    Action, ActionKind, Actor, Argument, Cause, Credential, Elapsed, EventKind, Kind, Name, OnFailure,
    Origin, OutputTotals, Parameter, RemovePart, Run, RunAlerts, RunId, RunOwner, RunState, RunStep, Scope,
    StepState, StepTasks, Target, Task, TaskId, TaskState, ValidationErrors, When,
};
use shares::Budget;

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
            let planned = match &step.what {
                What::Named(name) => self.plan_named(name, &step.target, step.on_failure)?,
                What::Inline(action) => Planned::inline(action, &step.target, step.on_failure),
            };
            steps.push(planned.with(step.with.clone()));
        }
        self.check_requested(&steps)?;
        let scope = self.checked_scope(start.scope.clone())?;
        let run = self.create_run(Cause::Person(origin.clone()), scope, steps, None)?;
        self.dispatch();
        Ok(Reply::Run(run))
    }

    /// Checks the arguments and selectors that a person has given. Those of triggers and schedules were checked when these were
    /// stored.
    pub(super) fn check_requested(&self, steps: &[Planned]) -> Result<(), Rejection> {
        let mut errors = ValidationErrors::default();
        for step in steps {
            Parameter::check_arguments(
                &self.parameters_of(step.action()),
                step.arguments(),
                "/with",
                &mut errors,
            );
            if let Target::Selected(selector) = step.target() {
                selector.check("", &mut errors);
            }
        }
        refuse_fields(errors)
    }

    /// The stored action with this name.
    pub fn action(&self, name: &Name) -> Option<&Action> {
        self.spec(Kind::Action, name)?.get()
    }

    /// The parameters of an action, with those of its inner steps.
    pub fn parameters_of<'a>(&'a self, action: &'a Action) -> Vec<&'a Parameter> {
        action.all_parameters(|name| self.action(name))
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
        self.create_run_for(None, cause, scope, steps, retry_of)
    }

    /// The same for a run that repairs alerts, or tells of them.
    pub(super) fn create_run_for(
        &mut self,
        alerts: Option<RunAlerts>,
        cause: Cause,
        scope: Scope,
        steps: Vec<Planned>,
        retry_of: Option<RunId>,
    ) -> Result<RunId, Rejection> {
        self.check_not_paused()?;
        let origin = cause.origin();
        let owner = cause.owner();
        let scope = self.scope_for_job(scope, &steps)?;
        let job = steps.first().and_then(Planned::job).cloned();
        let results = steps.first().map(Planned::results).cloned().unwrap_or_default();
        job.iter()
            .try_for_each(|job| self.check_overlap(job).and(self.check_release_size(&job.name, &steps)))?;
        let pins = self.pins_for(&cause, &steps, retry_of)?;
        let (mut steps, places) = self.unfold(&cause, &scope, steps)?;
        if self.has_jobs() {
            steps = steps.into_iter().map(Planned::careful).collect();
        }
        self.runs.shares.check_run(&owner, self.new_plan_bytes(&owner, &steps))?;
        self.globals.next_run += 1;
        self.globals_changed.set();
        let id = RunId(self.globals.next_run);
        let of_job = job.as_ref().map(|job| format!(" of job `{}`", job.name)).unwrap_or_default();
        let message = format!("run {id}{of_job} started{}", plans::in_words(&steps, &scope));
        let is_terminal = steps.iter().any(|step| step.action().kind.content().is_interactive());
        let event = match &scope.node {
            Some(node) if is_terminal => EventKind::TerminalOpened(node.clone(), id),
            _ => EventKind::RunStarted(id),
        };
        let details = origin.actor.is_client().then(|| plans::in_full(&steps)).flatten();
        self.take_places(id, &cause, places);
        let steps: Vec<RunStep> = steps.into_iter().map(|planned| self.use_plan(&owner, planned)).collect();
        let own_tags = job.as_ref().map(|job| self.own_tags_of(job, &steps)).unwrap_or_default();
        let results = if job.is_some() { results } else { Default::default() };
        let alerts = alerts.map(Arc::new);
        let begun = Run::new(id, cause, scope, self.globals.clock.wall);
        self.runs.insert_run(Run { steps, retry_of, alerts, job, results, own_tags, ..begun });
        self.index_job_run(id);
        self.runs.open.insert(id);
        pins.into_iter().for_each(|pins| self.pin(id, pins));
        self.use_projects(id);
        self.runs.shares.add(&owner, Budget::Runs, 1);
        self.record_revision(&origin, event, message, || details);
        self.notify(Notice::Run(id));
        self.note_run_begun(id);
        self.start_next_step(id, 0);
        Ok(id)
    }

    /// Starts the first step from `from` on that is to run, or ends the run.
    pub(super) fn start_next_step(&mut self, id: RunId, from: u32) {
        let Some(run) = self.runs.by_id.get(&id) else { return };
        for index in from..run.steps.len() as u32 {
            if self.run(id).is_some_and(|run| self.is_due(run, index)) {
                return self.start_step(id, index);
            }
            if let Some(run) = self.runs.by_id.get_mut(&id) {
                run.steps[index as usize].state = StepState::Skipped;
            }
        }
        self.finish_run(id);
    }

    fn is_due(&self, run: &Run, index: u32) -> bool {
        let action = self.plan(&run.steps[index as usize].plan);
        let is_skipped =
            self.job_of(run.id).zip(action).is_some_and(|(job, action)| job.choices.skips(action));
        let is_wanted = run.cancel_requested || is_to_run(&run.steps, index as usize);
        is_wanted && !is_skipped && !self.is_cut_short(run, index)
    }

    pub(super) fn start_step(&mut self, id: RunId, index: u32) {
        let Some(run) = self.runs.by_id.get(&id).map(Arc::clone) else { return };
        let step = &run.steps[index as usize];
        if self.brake_step(&run, index) || self.waits_for_job(&run, index) {
            return;
        }
        if step.approval.as_ref().is_some_and(|approval| approval.decision.is_none()) {
            self.runs.held.remove(&id);
            drop(run);
            return self.ask_for_approval(id, index);
        }
        if self.waits_for_message(&run) || self.waits_for_machine(&run, index) {
            return;
        }
        let owner = run.cause.owner();
        if self.tasks_made >= TASKS_MADE_MAX || !self.runs.shares.has_room_for_tasks(&owner) {
            self.runs.held.remove(&id);
            self.runs.shares.wait(&owner, id);
            drop(run);
            if let Some(run) = self.runs.by_id.get_mut(&id) {
                run.current = index;
            }
            return;
        }
        // To look at a node costs about a tenth of what a task costs.
        self.tasks_made += self.nodes_searched_for(&step.target) / 10;
        let Some(action) = self.plan(&step.plan) else { return };
        // The label may have been set since the run began.
        if let (ActionKind::RemoveNode(remove), Target::Named(node)) = (&action.kind, &step.target)
            && (remove.part == RemovePart::LeaveService && self.is_protected(node)
                || step.is_inner && self.is_spared(node))
        {
            return self.fail_step(id, index, &format!("node `{node}` has the label `protected: \"true\"`"));
        }
        if self.lacks_members(&run, action, &step.target) {
            return self.skip_step(id, index, "its cluster has no node in service");
        }
        let targets = match self.targets(action, &step.target, &run) {
            Ok(targets) => targets,
            Err(why) => return self.fail_step(id, index, &why),
        };
        let left_out = self.left_out_of(action, &step.target, &run, index);
        if self.waits_for_slots(&run, index, targets.len()) {
            return;
        }
        self.runs.held.remove(&id);
        self.note_left_out(id, left_out);
        self.tasks_made += targets.len();
        self.runs.shares.add(&owner, Budget::Tasks, targets.len() as u64);
        drop(run);
        let first = TaskId(self.globals.next_task + 1);
        let tasks = StepTasks { first, count: u32::try_from(targets.len()).unwrap_or(u32::MAX) };
        for node in targets {
            self.globals.next_task += 1;
            let task = TaskId(self.globals.next_task);
            self.tasks.add(new_task(task, id, index, node, self.globals.clock.wall));
            self.notify(Notice::Task(task));
        }
        self.globals_changed.set();
        if let Some(run) = self.runs.by_id.get_mut(&id) {
            run.current = index;
            let step = &mut run.steps[index as usize];
            step.state = StepState::Running;
            step.tasks = tasks;
        }
        self.notify(Notice::Run(id));
        self.advance_step(id, index);
    }

    /// Ends a step that has no tasks.
    pub(super) fn fail_step(&mut self, id: RunId, index: u32, why: &str) {
        self.runs.held.remove(&id);
        if let Some(run) = self.runs.by_id.get_mut(&id) {
            run.current = index;
            run.steps[index as usize].state = StepState::Failed;
            run.reason.get_or_insert(format!("step {}: {why}", index + 1));
        }
        self.start_next_step(id, index + 1);
    }

    /// Starts steps that had to wait, because the entry had created too many tasks already or because the run's owner had
    /// used up its share of tasks. The oldest run comes first.
    pub(super) fn start_waiting_runs(&mut self) {
        let startable = self.runs.shares.startable();
        let mut next: BTreeSet<(RunId, RunOwner)> =
            startable.map(|(id, owner)| (id, owner.clone())).collect();
        while self.tasks_made < TASKS_MADE_MAX
            && let Some((id, owner)) = next.pop_first()
        {
            self.runs.shares.stop_waiting(&owner, id);
            if let Some(current) = self.runs.by_id.get(&id).map(|run| run.current) {
                self.start_step(id, current);
            }
            next.extend(self.runs.shares.startable_of(&owner).map(|id| (id, owner)));
        }
    }

    /// Whether the next tick can start waiting steps. Steps that wait until other runs of their owner have ended do not
    /// count.
    pub(super) fn has_startable_runs(&self) -> bool {
        self.runs.shares.startable().next().is_some()
    }

    /// Releases as many tasks of a step as its spread allows, in order. Gives up the rest if too many have failed, and ends
    /// the step when all have ended. `ended` and `failed` count only released tasks: if a task was cancelled before its
    /// turn, it is counted when its turn comes.
    fn advance_step(&mut self, id: RunId, index: u32) {
        let Some(run) = self.runs.by_id.get(&id) else { return };
        let step = &run.steps[index as usize];
        let cancelled = self.is_cut_short(run, index);
        let Some(action) = self.plan(&step.plan).map(Arc::clone) else { return };
        let spread = &action.spread;
        let total = step.tasks.count;
        let is_between_groups = step.released > 0 && spread.end_of_group(step.released - 1) == step.released;
        let not_before =
            if is_between_groups { self.globals.clock.elapsed + spread.pause } else { Elapsed(0) };
        let mut released = step.released;
        let mut ended = step.ended;
        let mut failed = step.failed;
        let mut unbegun = step.unbegun;
        let mut going = Vec::new();
        while let Some(task) = step.tasks.get(released) {
            let state = self.tasks.by_id().get(&task).map_or(TaskState::Cancelled, |task| task.state);
            let is_held =
                released >= spread.end_of_group(ended) || spread.gives_up(failed, unbegun, released, total);
            if is_held && !cancelled {
                break;
            } else if state.is_final() {
                // It was cancelled before its turn.
                let fails = u32::from(!self.is_excused(task));
                ended += 1;
                failed += fails;
                unbegun += fails;
            } else if cancelled || spread.parallelism > 0 && released - ended >= spread.parallelism {
                break;
            } else {
                going.push(task);
            }
            released += 1;
        }
        let give_up = spread.gives_up(failed, unbegun, released, total) && !cancelled && released < total;
        if released != step.released
            && let Some(run) = self.runs.by_id.get_mut(&id)
        {
            let step = &mut run.steps[index as usize];
            (step.released, step.ended) = (released, ended);
            (step.failed, step.unbegun) = (failed, unbegun);
        }
        for task in going {
            if is_between_groups {
                self.tasks.delay(task, not_before);
            }
            self.enqueue(task, not_before);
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
            .by_id
            .get(&task.run)
            .and_then(|run| run.steps.get(task.step as usize))
            .is_some_and(|step| step.tasks.place(task.id).is_some_and(|at| at < step.released))
    }

    /// Counts a task that has ended, and continues its step.
    pub(super) fn task_ended(&mut self, id: RunId, index: u32, task: TaskId, state: TaskState) {
        let fails = state != TaskState::Succeeded && !self.is_excused(task);
        let is_unbegun = fails
            && state == TaskState::Cancelled
            && self.tasks.by_id().get(&task).is_some_and(|task| !task.has_begun());
        let Some(run) = self.runs.by_id.get_mut(&id) else { return };
        let step = &mut run.steps[index as usize];
        if step.tasks.place(task).is_some_and(|at| at < step.released) {
            step.ended += 1;
            step.failed += u32::from(fails);
            step.unbegun += u32::from(is_unbegun);
        }
        self.notify(Notice::Run(id));
        self.advance_step(id, index);
    }

    /// Cancels the tasks of a step that have not begun, because too many others have failed.
    fn give_up_step(&mut self, id: RunId, index: u32) {
        let Some(run) = self.runs.by_id.get_mut(&id) else { return };
        let step = &mut run.steps[index as usize];
        let unreleased = step.tasks.iter().skip(step.released as usize);
        step.released = step.tasks.count;
        let (over, waiting): (Vec<TaskId>, Vec<TaskId>) = unreleased
            .partition(|task| self.tasks.by_id().get(task).is_none_or(|task| task.state.is_final()));
        // Tasks that have already ended were cancelled one by one, and are not counted yet.
        let over = u32::try_from(over.len()).unwrap_or(u32::MAX);
        step.ended += over;
        step.failed += over;
        step.unbegun += over;
        let all_ended = step.ended == step.tasks.count;
        for task in waiting {
            self.tasks.set_reason(task, "it was not begun: too many others failed");
            self.end_task(task, TaskState::Cancelled);
        }
        if all_ended {
            self.end_step(id, index);
        }
    }

    fn end_step(&mut self, id: RunId, index: u32) {
        self.free_slots(id, index);
        let cancelled = self.run(id).is_some_and(|run| self.is_cut_short(run, index));
        let Some(run) = self.runs.by_id.get_mut(&id) else { return };
        let step = &mut run.steps[index as usize];
        step.state = match (step.failed, cancelled) {
            (0, _) => StepState::Succeeded,
            (_, true) => StepState::Cancelled,
            _ => StepState::Failed,
        };
        if step.state == StepState::Failed {
            let step = step.clone();
            let reason = self.why_failed(&step);
            if let Some(run) = self.runs.by_id.get_mut(&id) {
                run.reason.get_or_insert(reason);
            }
        }
        self.start_next_step(id, index + 1);
    }

    /// What failed, and on how many nodes: "`tidy` failed on 1 of 3, was not begun on 2".
    fn why_failed(&self, step: &RunStep) -> String {
        let tasks = self
            .tasks
            .by_id()
            .range(step.tasks.first..TaskId(step.tasks.first.0 + u64::from(step.tasks.count)));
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
        let action = self.plan(&step.plan);
        let is_message = action.is_some_and(|action| action.kind.content().is_message());
        let why = self
            .tasks
            .by_id()
            .get(&step.tasks.first)
            .and_then(|task| task.reason.as_ref())
            .filter(|_| is_message);
        let how = why.map_or(how, |why| format!("was not delivered: {why}"));
        let given = || action.map_or_else(String::new, |action| action.summary());
        format!("`{}` {how}", step.action.as_ref().map_or_else(given, Name::to_string))
    }

    /// Cancels a run that has not begun.
    pub(crate) fn drop_run(&mut self, id: RunId, reason: &str) {
        if let Some(run) = self.runs.by_id.get_mut(&id) {
            (run.cancel_requested, run.reason) = (true, Some(reason.to_string()));
        }
        self.finish_run(id);
    }

    pub(super) fn finish_run(&mut self, id: RunId) {
        let now = self.globals.clock.wall;
        let Some(run) = self.runs.by_id.get_mut(&id) else { return };
        for step in &mut run.steps {
            if matches!(step.state, StepState::Waiting | StepState::NeedsApproval) {
                step.state = StepState::Skipped;
            }
            for argument in step.with.values_mut() {
                if matches!(argument, Argument::Hidden(Credential::Sealed(_))) {
                    *argument = Argument::Erased;
                }
            }
        }
        run.is_paused = false;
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
        self.runs.open.remove(&id);
        self.runs.paused.remove(&id);
        self.runs.held.remove(&id);
        self.runs.shares.take(&run.cause.owner(), Budget::Runs, 1);
        self.trim_alerts_of(id);
        self.end_job_run(id);
        self.keep_run(id);
        self.record(Actor::System, EventKind::RunFinished(id), format!("run {id} {verdict}"));
        self.notify(Notice::Run(id));
        self.remember_release(id);
        self.close_plans(id);
        self.release_projects(id);
        self.leave_machines(id);
        self.notify_after(id);
    }

    /// The tasks of a run, in order.
    pub fn tasks_of(&self, run: RunId) -> Vec<TaskId> {
        self.runs
            .by_id
            .get(&run)
            .map_or_else(Vec::new, |run| run.steps.iter().flat_map(|step| step.tasks.iter()).collect())
    }

    /// The run with this id; `None` if it never existed or was deleted from the history.
    pub fn run(&self, id: RunId) -> Option<&Arc<Run>> {
        self.runs.by_id.get(&id)
    }

    /// Runs before `before`, or all if that is `None`; newest first.
    pub fn runs_before(&self, before: Option<RunId>) -> impl Iterator<Item = &Arc<Run>> {
        let end = before.map_or(std::ops::Bound::Unbounded, std::ops::Bound::Excluded);
        self.runs.by_id.range((std::ops::Bound::Unbounded, end)).rev().map(|(_, run)| run)
    }

    /// Rebuilds what is derived from runs and tasks.
    pub(super) fn index_runs(&mut self) {
        self.index_messages();
        for (id, run) in self.runs.by_id.iter() {
            if run.state == RunState::Running {
                self.runs.open.insert(*id);
                self.runs.paused.extend(run.is_paused.then_some(*id));
                self.runs.shares.add(&run.cause.owner(), Budget::Runs, 1);
                if run.steps.get(run.current as usize).is_some_and(|step| step.state == StepState::Waiting)
                    && !self.waits_for_message(run)
                    && !self.runs.held.contains(id)
                {
                    self.runs.shares.wait(&run.cause.owner(), *id);
                }
            }
        }
        for id in self.runs.open.clone() {
            self.index_job_run(id);
        }
        self.index_approvals();
        self.index_slots();
        self.index_plans();
        self.index_history();
        self.index_tasks();
    }
}

/// Whether the step at `index` runs, after the results of those before it.
fn is_to_run(steps: &[RunStep], index: usize) -> bool {
    let has_failed = |step: &RunStep| step.state == StepState::Failed;
    let stops = |step: &RunStep| has_failed(step) && step.on_failure == OnFailure::Stop;
    let was_refused = |step: &RunStep| {
        step.approval.as_ref().is_some_and(|approval| !matches!(approval.decision, Some((_, true))))
    };
    let step = &steps[index];
    let earlier = &steps[..index];
    // An action that consists of several steps is its first part and the inner steps after that.
    let mut actions = earlier.chunk_by(|_, next| next.is_inner);
    match step.when {
        _ if step.is_inner => actions
            .next_back()
            .is_some_and(|parts| parts[0].state == StepState::Succeeded && !parts.iter().any(stops)),
        When::Succeeded | When::Firing => {
            !actions.any(|parts| parts[0].on_failure == OnFailure::Stop && parts.iter().any(stops))
        }
        // There is nothing to undo after a step that was not allowed to run.
        When::Failed => earlier.iter().any(|step| has_failed(step) && !was_refused(step)),
        When::Always | When::Finally => true,
        When::Cancelled => false,
    }
}

/// The refusal of a request with these mistakes, if there are any.
fn refuse_fields(errors: ValidationErrors) -> Result<(), Rejection> {
    let Some((_, first)) = errors.found.first() else { return Ok(()) };
    let message = first.clone();
    let fields =
        errors.found.into_iter().map(|(pointer, detail)| FieldError { document: 0, pointer, detail });
    Err(Rejection { kind: RejectionKind::Invalid, message, fields: fields.collect() })
}

fn new_task(id: TaskId, run: RunId, step: u32, node: Option<Name>, now: rscaler_model::Timestamp) -> Task {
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
