//! Creates, advances and ends runs. A run executes its steps in order, each on its own targets.

pub(super) mod alerts;
pub(super) mod approvals;
mod by_hand;
pub(super) mod context;
pub(super) mod deliveries;
pub(super) mod frozen;
pub(super) mod held_steps;
mod interruptions;
pub(super) mod jobs;
pub(super) mod plans;
pub(super) mod results;
pub(super) mod retries;
pub(super) mod rollouts;
pub(super) mod schedules;
pub(super) mod shares;
mod step_tasks;
mod tables;
pub(super) mod targets;
pub(super) mod terminals;
pub(super) mod versioned;
pub(super) mod waiting;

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
use crate::history::NewFact;
use crate::limits::STEPS_MAX;
use crate::planned_step::Planned;
use rscaler_command::{FieldError, Outcome, Rejection, RejectionKind, Reply, StartRun, What};
use rscaler_model::{
    Action, ActionKind, Actor, Argument, Cause, Credential, Elapsed, FactCause, FactDetail, FactType, Kind,
    Name, OnFailure, Origin, OutputTotals, Parameter, RemovePart, Run, RunAlerts, RunId, RunOwner, RunState,
    RunStep, Scope, Step, StepPart, StepState, StepTasks, Target, Task, TaskId, TaskState, ValidationErrors,
    When,
};
use shares::Budget;

/// Once a log entry has created this many tasks, further steps wait for the next tick.
const TASKS_MADE_MAX: usize = if cfg!(test) { 16 } else { 5_000 };

impl State {
    pub(super) fn start_run(&mut self, origin: &Origin, start: &StartRun) -> Outcome {
        if start.steps.is_empty() || start.steps.len() > STEPS_MAX {
            return Err(Rejection::new(RejectionKind::Invalid, format!("a run has 1 to {STEPS_MAX} steps")));
        }
        if start.steps.iter().any(|step| !has_valid_node_count(&step.target)) {
            let message = format!("a step names 1 to {} hosts", Target::NODES_MAX);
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

    /// Validates the arguments and selectors that a person has given. Those of triggers and schedules were validated when the trigger
    /// or schedule was stored.
    pub(super) fn check_requested(&self, steps: &[Planned]) -> Result<(), Rejection> {
        let mut errors = ValidationErrors::default();
        let mut results = BTreeSet::<&str>::new();
        for step in steps {
            let mut parameters = self.parameters_of(step.action());
            parameters.retain(|parameter| {
                step.arguments().contains_key(&parameter.name) || !results.contains(parameter.name.as_str())
            });
            Parameter::check_arguments(&parameters, step.arguments(), "/with", &mut errors);
            if let Some(result) = &step.action().result {
                results.extend(versioned::parameter_filled_by(self, result));
            }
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

    /// The action that a step holds or names.
    pub fn action_of_step<'a>(&'a self, step: &'a Step) -> Option<&'a Action> {
        step.action_in(|name| self.action(name))
    }

    /// The parameters of an action, with those of its inner steps.
    pub fn parameters_of<'a>(&'a self, action: &'a Action) -> Vec<&'a Parameter> {
        action.all_parameters(|name| self.action(name))
    }

    pub(super) fn checked_scope(&self, mut scope: Scope) -> Result<Scope, Rejection> {
        if let Some(name) = &scope.node {
            let Some(node) = self.node(name) else {
                return Err(Rejection::not_found(self.noun(Kind::Node), name));
            };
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

    /// Creates a run like `create_run`, and attaches the alerts that the run repairs or sends notifications about.
    pub(super) fn create_run_for(
        &mut self,
        alerts: Option<RunAlerts>,
        cause: Cause,
        scope: Scope,
        mut steps: Vec<Planned>,
        retry_of: Option<RunId>,
    ) -> Result<RunId, Rejection> {
        self.check_pause_allows(&cause)?;
        let origin = cause.origin();
        let owner = cause.owner();
        let scope = self.scope_for_job(scope, &steps)?;
        // A retry keeps the targets of the original run, because the caller's rights were checked for those targets.
        if retry_of.is_none() {
            jobs::placement::resolve(self, &scope, &mut steps)?;
        }
        let job = steps.first().and_then(Planned::job).cloned();
        let results = steps.first().map(Planned::results).cloned().unwrap_or_default();
        job.iter()
            .try_for_each(|job| self.check_overlap(job).and(self.check_release_size(&job.name, &steps)))?;
        let pins = self.pins_for(&cause, &steps, retry_of)?;
        let (steps, places) = self.unfold(&cause, &scope, steps)?;
        let mut steps: Vec<Planned> = steps.into_iter().map(|step| versioned::careful(self, step)).collect();
        self.runs.shares.check_run(&owner, self.new_plan_bytes(&owner, &steps))?;
        self.globals.next_run += 1;
        self.globals_changed.set();
        let id = RunId(self.globals.next_run);
        let is_terminal = steps.iter().any(|step| step.action().kind.content().is_interactive());
        let fact = match &scope.node {
            Some(node) if is_terminal => NewFact::new(FactType::TerminalOpened).host(node),
            _ => NewFact::new(FactType::RunStarted),
        };
        let fact = fact
            .run(id)
            .job(job.as_ref().map(|job| &job.name))
            .with(plans::common_target(&steps, &scope).map(FactDetail::Target))
            .with(FactDetail::Summary(plans::summary(&steps)));
        let details = origin.actor.is_client().then(|| plans::in_full(&steps)).flatten();
        self.take_places(id, &cause, places);
        rollouts::checks::insert(self, &mut steps);
        let steps: Vec<RunStep> = steps.into_iter().map(|planned| self.use_plan(&owner, planned)).collect();
        let own_tags = job.as_ref().map(|job| self.own_tags_of(job, &steps)).unwrap_or_default();
        let results = if job.is_some() { results } else { Default::default() };
        let alerts = alerts.map(Arc::new);
        let begun = Run::new(id, cause, scope, self.globals.clock.wall);
        let is_continued = job.as_ref().is_some_and(|job| job.is_continued);
        let continued = if is_continued { retry_of } else { None };
        let rollout = job.as_ref().and_then(|job| job.pace).map(|pace| self.new_rollout(pace, continued));
        self.runs.insert_run(Run { steps, retry_of, alerts, job, results, own_tags, rollout, ..begun });
        self.index_job_run(id);
        self.runs.open.insert(id);
        pins.into_iter().for_each(|pins| self.pin(id, pins));
        self.use_projects(id);
        self.runs.shares.add(&owner, Budget::Runs, 1);
        self.record_revision(&origin, fact, || details);
        self.notify(Notice::Run(id));
        self.note_run_begun(id);
        self.start_next_step(id, 0);
        Ok(id)
    }

    /// Starts the first step at index `from` or later that should run. Ends the run if there is none.
    pub(super) fn start_next_step(&mut self, id: RunId, from: u32) {
        let Some(run) = self.runs.by_id.get(&id) else { return };
        if run.rollout.is_some() {
            return self.continue_rollout(id);
        }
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

    /// Resumes a run that was waiting at the step `index`.
    pub(super) fn resume_step(&mut self, id: RunId, index: u32) {
        if self.rollout_of(id).is_some() { self.continue_rollout(id) } else { self.start_step(id, index) }
    }

    fn is_due(&self, run: &Run, index: u32) -> bool {
        let is_wanted = run.cancel_requested || is_to_run(self, run, index as usize);
        is_wanted && !self.is_skipped_in_check(run, index) && !self.is_cut_short(run, index)
    }

    fn is_skipped_in_check(&self, run: &Run, index: u32) -> bool {
        let action = self.plan(&run.steps[index as usize].plan);
        run.job.as_ref().zip(action).is_some_and(|(job, action)| job.choices.skips(action))
    }

    pub(super) fn start_step(&mut self, id: RunId, index: u32) {
        let Some(run) = self.runs.by_id.get(&id).map(Arc::clone) else { return };
        let step = &run.steps[index as usize];
        if self.hold_step(&run, index) || self.waits_for_job(&run, index) {
            return;
        }
        if step.approval.as_ref().is_some_and(|approval| approval.decision.is_none()) {
            self.runs.held.remove(&id);
            drop(run);
            return self.ask_for_approval(id, index);
        }
        crate::releases::versioned::before_step(self, &run, step);
        if self.waits_for_message(&run)
            || self.waits_for_machine(&run, index)
            || self.waits_for_drain(&run, index)
        {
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
        // Searching for hosts counts toward the entry's task limit: checking one host costs about a tenth of creating a task.
        self.tasks_made += self.nodes_searched_for(&step.target) / 10;
        let Some(action) = self.plan(&step.plan) else { return };
        // Check the `protected` label again, because it may have been set since the run began.
        if let (ActionKind::RemoveNode(remove), Target::Named(node)) = (&action.kind, &step.target)
            && (remove.part == RemovePart::LeaveService && self.is_protected(node)
                || step.is_inner && self.is_spared(node))
        {
            return self.fail_step(id, index, &format!("node `{node}` has the label `protected: \"true\"`"));
        }
        let is_once = step.part == StepPart::Once;
        if is_once && self.lacks_members(&run, action, &step.target) {
            return self.skip_step(id, index, FactCause::NoHostInService);
        }
        if is_once && self.is_narrowed_away(&run, action, &step.target) {
            return self.skip_step(id, index, FactCause::HostsLeftOut);
        }
        let target = self.present_target(&run, index);
        let targets = match self.targets(action, &target, &run) {
            Ok(targets) => targets,
            Err(error) => return self.fail_step(id, index, &error.to_string()),
        };
        let left_out = self.left_out_of(action, &target, &run, index);
        if self.waits_for_slots(&run, index, targets.len()) {
            return;
        }
        self.runs.held.remove(&id);
        versioned::note_left_out(self, id, left_out);
        self.tasks_made += targets.len();
        self.runs.shares.add(&owner, Budget::Tasks, targets.len() as u64);
        drop(run);
        let first = TaskId(self.globals.next_task + 1);
        let tasks = StepTasks { first, count: u32::try_from(targets.len()).unwrap_or(u32::MAX) };
        for node in targets {
            self.globals.next_task += 1;
            let task = TaskId(self.globals.next_task);
            self.tasks.add(new_task(task, id, index, node, self.globals.clock.wall));
            self.add_to_host_history(task);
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
        self.note_failure(id, index, why);
        self.start_next_step(id, index + 1);
    }

    fn note_failure(&mut self, id: RunId, index: u32, why: &str) {
        self.runs.held.remove(&id);
        if let Some(run) = self.runs.by_id.get_mut(&id) {
            run.current = index;
            run.steps[index as usize].state = StepState::Failed;
            if !run.steps[index as usize].is_evidence {
                run.reason.get_or_insert(format!("step {}: {why}", index + 1));
            }
        }
        self.keep_evidence(id, index, Some(why));
        self.note_step_in_rollout(id, index);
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
                self.resume_step(id, current);
            }
            next.extend(self.runs.shares.startable_of(&owner).map(|id| (id, owner)));
        }
    }

    /// Whether the next tick can start waiting steps. Steps that wait until other runs of their owner have ended do not
    /// count.
    pub(super) fn has_startable_runs(&self) -> bool {
        self.runs.shares.startable().next().is_some()
    }

    /// Cancels a run that has not begun.
    pub(crate) fn drop_run(&mut self, id: RunId, reason: &str) {
        if let Some(run) = self.runs.by_id.get_mut(&id) {
            (run.cancel_requested, run.reason) = (true, Some(reason.to_string()));
        }
        self.finish_run(id);
    }

    pub(super) fn finish_run(&mut self, id: RunId) {
        self.end_rollout(id);
        self.erase_secret_results(id);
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
        } else if run.steps.iter().any(|step| step.state == StepState::Failed && !step.is_evidence)
            || run.rollout.as_ref().is_some_and(|rollout| rollout.failures > 0 || rollout.stop.is_some())
        {
            RunState::Failed
        } else {
            RunState::Succeeded
        };
        run.finished = Some(now);
        let fact = match run.state {
            RunState::Cancelled => NewFact::new(FactType::RunCancelled),
            RunState::Failed => {
                NewFact::new(FactType::RunFailed).with(run.reason.clone().map(FactDetail::Reason))
            }
            _ => NewFact::new(FactType::RunSucceeded),
        };
        self.runs.open.remove(&id);
        self.runs.paused.remove(&id);
        self.runs.held.remove(&id);
        self.runs.shares.take(&run.cause.owner(), Budget::Runs, 1);
        self.trim_alerts_of(id);
        self.end_job_run(id);
        self.keep_run(id);
        self.record(Actor::System, fact.run(id));
        self.notify(Notice::Run(id));
        self.remember_release(id);
        self.close_plans(id);
        self.release_projects(id);
        self.leave_machines(id);
        crate::balancing::balancers::run_ended(self, id);
        self.roll_back_after_run(id);
        self.notify_after(id);
    }

    /// The tasks of a run, in order.
    pub fn tasks_of(&self, run: RunId) -> Vec<TaskId> {
        self.runs
            .by_id
            .get(&run)
            .map_or_else(Vec::new, |run| run.steps.iter().flat_map(RunStep::all_tasks).collect())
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

/// Whether the step at `index` should run, given the results of the earlier steps.
fn is_to_run(state: &State, run: &Run, index: usize) -> bool {
    let step = &run.steps[index];
    let earlier = &run.steps[..index];
    // Group the earlier steps by action. An action with several steps consists of its first step and the inner steps that follow it.
    let mut actions = earlier.chunk_by(|_, next| next.is_inner);
    match step.when {
        _ if step.is_inner => actions
            .next_back()
            .is_some_and(|parts| parts[0].state == StepState::Succeeded && !parts.iter().any(stops_run)),
        When::Succeeded | When::Firing => {
            !actions.any(|parts| parts[0].on_failure == OnFailure::Stop && parts.iter().any(stops_run))
        }
        When::Failed if state.plan(&step.plan).is_some_and(|action| action.kind.works_on_nodes()) => {
            earlier.iter().any(|failed| state.calls_for_rollback(run, failed))
        }
        When::Failed => earlier.iter().any(can_be_undone),
        When::Always | When::Finally => true,
        When::Cancelled => false,
    }
}

fn stops_run(step: &RunStep) -> bool {
    step.has_failed() && step.on_failure == OnFailure::Stop
}

fn has_valid_node_count(target: &Target) -> bool {
    match target {
        Target::These(names) => (1..=Target::NODES_MAX).contains(&names.len()),
        _ => true,
    }
}

/// Whether a step has failed and may have left work to undo. A step that was never approved did not run, so it does not count.
fn can_be_undone(step: &RunStep) -> bool {
    step.has_failed()
        && step.approval.as_ref().is_none_or(|approval| matches!(approval.decision, Some((_, true))))
}

/// Returns a rejection that lists the validation errors, or `Ok` if there are none.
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
