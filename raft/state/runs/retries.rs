//! Repeats a run that has ended: all of it, or only what has not succeeded.

use std::sync::Arc;

use super::versioned;
use crate::State;
use crate::planned_step::Planned;
use crate::release_source::kind_of;
use rscaler_command::{Outcome, Rejection, Reply, RetryRun};
use rscaler_model::{
    Action, ActionKind, Approval, Argument, Cause, HostState, JobRun, Kind, LeftOutFor, Name, Origin, Run,
    RunId, RunState, RunStep, Scope, SourceKind, StepPart, StepState, Target, TaskState, Value, When,
};

impl State {
    pub(crate) fn retry_run(&mut self, origin: &Origin, retry: &RetryRun) -> Outcome {
        let (scope, steps) = self.plan_retry(retry)?;
        self.check_requested(&steps)?;
        let scope = self.checked_scope(scope)?;
        let again = self.create_run(Cause::Person(origin.clone()), scope, steps, Some(retry.run))?;
        self.dispatch();
        Ok(Reply::Run(again))
    }

    fn plan_retry(&self, retry: &RetryRun) -> Result<(Scope, Vec<Planned>), Rejection> {
        let id = retry.run;
        let Some(run) = self.runs.by_id.get(&id).map(Arc::clone) else {
            return Err(Rejection::not_found("run", id));
        };
        self.check_retry_allowed(&run, retry.failed_only)?;
        let is_continued = retry.failed_only && run.rollout.is_some();
        let job = run.job.as_ref().map(|job| Arc::new(JobRun { is_continued, ..(**job).clone() }));
        let mut steps = Vec::new();
        let mut approval = None;
        // Inner steps are skipped here, because creating the new run adds them again.
        for step in run.steps.iter().filter(|step| !step.is_inner) {
            let mut with = step.with.clone();
            for (name, argument) in with.iter_mut().filter(|(_, argument)| **argument == Argument::Erased) {
                *argument = retry.with.get(name).cloned().unwrap_or(Argument::Erased);
            }
            let Some(planned) = self.plan_again(step) else { continue };
            let mut planned = planned.with(with).of_job(job.as_ref());
            if kind_of(&run).is_some() {
                planned = planned.with_results(&run.results);
            }
            let planned =
                if retry.failed_only { self.failed_part(&run, step, planned)? } else { Some(planned) };
            match planned {
                Some(planned) if matches!(step.when, When::Failed | When::Cancelled) => steps.push(planned),
                Some(planned) => steps.push(planned.approved_by(approval.take())),
                // The approval of a step that is not repeated moves to the next step, because it may be meant to guard the later steps
                // too.
                None => approval = Approval::stricter(approval, step.approval.as_ref().map(|old| old.rule)),
            }
        }
        if steps.is_empty() || retry.failed_only && run.state == RunState::Succeeded {
            return Err(Rejection::conflict(format!(
                "run {id} has not failed on any host that still exists"
            )));
        }
        Ok((run.scope.clone(), steps))
    }

    fn check_retry_allowed(&self, run: &Run, failed_only: bool) -> Result<(), Rejection> {
        let id = run.id;
        if run.state == RunState::Running {
            return Err(Rejection::conflict(format!("run {id} is still going on: cancel it first")));
        }
        let mut actions = run.steps.iter().filter_map(|step| self.plan(&step.plan));
        if actions.any(|action| action.kind.content().is_interactive()) {
            return Err(Rejection::conflict(format!("run {id} was a person's terminal: open a new one")));
        }
        if self.has_sent_files(id) {
            return Err(Rejection::conflict(format!(
                "the files that were sent with run {id} were deleted when it ended: repeat the command"
            )));
        }
        if failed_only && let Some(step) = run.steps.iter().find(|step| may_have_undone_work(step)) {
            let when = if step.when == When::Failed { "failed" } else { "cancelled" };
            let message =
                format!("a `when: {when}` step of run {id} may have undone what succeeded: repeat all of it");
            return Err(Rejection::conflict(message));
        }
        // An automatic rollback can't be retried, because it has skipped the job's approvals and the cluster may want another release by
        // now.
        if let Some(SourceKind::AutomaticRollback(_)) = kind_of(run) {
            return Err(Rejection::conflict(format!(
                "run {id} was an automatic rollback: use `rscaler releases rollback`"
            )));
        }
        if let Some(rollback) = run.rollback_run
            && failed_only
        {
            return Err(Rejection::conflict(format!(
                "run {rollback} has rolled back run {id}: repeat all of it"
            )));
        }
        self.check_job_unchanged(run)?;
        if failed_only {
            self.check_not_superseded(run)?;
            if let Some(risk) = versioned::refused_risk(self, run) {
                return Err(Rejection::conflict(format!("{risk}: repeat all of it")));
            }
        }
        Ok(())
    }

    /// Refuses a retry if the job was changed or deleted since the run began. The old steps would bypass any approval or limit that was
    /// added since.
    fn check_job_unchanged(&self, run: &Run) -> Result<(), Rejection> {
        let Some(job) = self.job_of(run.id).map(|job| &job.name) else { return Ok(()) };
        let what = match self.object(Kind::Job, job) {
            Some(object) if object.meta.updated <= run.created => return Ok(()),
            Some(_) => "changed",
            None => "deleted",
        };
        Err(Rejection::conflict(format!(
            "job `{job}` has been {what} since run {} began: start a job instead",
            run.id
        )))
    }

    /// Describes the risk of mixed results in a retry of only the failed hosts, if there is one. A retry repeats each step that has a
    /// result, and the step may then print another value. A host could then have run one step with the old value and run the next with
    /// the new one.
    pub fn risk_of_mixed_results(&self, run: &Run) -> Option<String> {
        for (index, step) in run.steps.iter().enumerate() {
            // In the batches of a rollout, each host prints its own result.
            if step.part != StepPart::Once {
                continue;
            }
            let Some(variable) = self.plan(&step.plan).and_then(|action| action.result.as_ref()) else {
                continue;
            };
            if self.mixes_results_in_retry(run, &run.steps[index + 1..], variable) {
                return Some(format!(
                    "some hosts have used the result `{variable}` of run {}, which may differ next time",
                    run.id
                ));
            }
        }
        None
    }

    /// Whether a retry keeps the work of one of the `later` steps that may read `variable`, and repeats another.
    fn mixes_results_in_retry(&self, run: &Run, later: &[RunStep], variable: &str) -> bool {
        let mut readers = later
            .iter()
            .filter(|step| self.plan(&step.plan).is_some_and(|action| may_read(action, variable)));
        let Some(rollout) = &run.rollout else {
            return readers.any(|step| step.when == When::Succeeded && self.step_succeeded_anywhere(step))
                && readers.any(is_repeated);
        };
        // The hosts that are not done repeat all batch steps.
        let has_done_host = rollout.hosts.values().any(|host| host.state == HostState::Done);
        let keeps_work = readers.clone().any(|step| {
            step.when == When::Succeeded
                && if step.part == StepPart::Once {
                    self.step_succeeded_anywhere(step)
                } else {
                    has_done_host
                }
        });
        keeps_work && readers.any(|step| step.part != StepPart::Once || is_repeated(step))
    }

    fn step_succeeded_anywhere(&self, step: &RunStep) -> bool {
        step.all_tasks().any(|id| self.task(id).is_some_and(|task| task.state == TaskState::Succeeded))
    }

    /// The hosts that a step of a release has left out, after an earlier step had found them dead.
    fn dead_hosts_missed_by(&self, run: &Run, step: &RunStep) -> Vec<Name> {
        let dead = run.left_out.iter().filter(|left_out| left_out.reason == Some(LeftOutFor::Unreachable));
        let mut missed = Vec::new();
        for left_out in dead.clone() {
            if !std::ptr::eq(&run.steps[left_out.step as usize], step) {
                continue;
            }
            let node = &left_out.node;
            let was_tried =
                dead.clone().any(|other| other.node == *node && run.steps[other.step as usize].excused > 0);
            if was_tried && self.node(node).is_some() {
                missed.push(node.clone());
            }
        }
        missed
    }

    /// Returns the part of a step that a retry of only the failures repeats, or `None` if nothing is left to do.
    fn failed_part(&self, run: &Run, step: &RunStep, planned: Planned) -> Result<Option<Planned>, Rejection> {
        let action = planned.action();
        if action.kind.changes_nodes() {
            return Err(Rejection::conflict(format!(
                "run {} adds or removes hosts: repeat all of it",
                run.id
            )));
        }
        // Repeat the whole step if it is a cleanup step, which may be needed again, if it has a result, which later steps need on all
        // hosts, or if it runs in batches.
        if step.when != When::Succeeded || action.result.is_some() || step.part != StepPart::Once {
            return Ok(Some(planned));
        }
        let dead = self.dead_hosts_missed_by(run, step);
        if step.state == StepState::Succeeded {
            return Ok((!dead.is_empty()).then(|| planned.at(Target::These(dead))));
        }
        let tasks: Vec<_> = step.tasks.iter().filter_map(|task| self.tasks.by_id().get(&task)).collect();
        if tasks.len() < step.tasks.count as usize {
            return Err(Rejection::conflict(format!("the tasks of run {} are being deleted", run.id)));
        }
        if !step.target.is_many() || tasks.iter().all(|task| task.node.is_none()) {
            return Ok(Some(planned));
        }
        let failed = tasks.iter().filter(|task| task.state != TaskState::Succeeded);
        let nodes: Vec<_> = failed
            .filter_map(|task| task.node.clone())
            .filter(|node| self.node(node).is_some())
            .chain(dead)
            .collect();
        if nodes.len() > Target::NODES_MAX {
            let most = Target::NODES_MAX;
            return Err(Rejection::conflict(format!(
                "run {} failed on more than {most} hosts: repeat all of it",
                run.id
            )));
        }
        Ok((!nodes.is_empty()).then(|| planned.at(Target::These(nodes))))
    }
}

/// Whether a `when: failed` or `when: cancelled` step has run and may have undone successful work. Steps in batches do not count: a
/// rollout knows which hosts it has rolled back, and those repeat all their steps.
fn may_have_undone_work(step: &RunStep) -> bool {
    matches!(step.when, When::Failed | When::Cancelled) && step.part == StepPart::Once && step.has_tasks()
}

fn is_repeated(step: &RunStep) -> bool {
    step.when != When::Succeeded || step.state != StepState::Succeeded
}

/// Why a retry of a run would be refused, whatever values it is given.
pub fn retry_refusal(state: &State, run: RunId, failed_only: bool) -> Option<String> {
    let retry = RetryRun { run, failed_only, with: Default::default() };
    state.plan_retry(&retry).err().map(|refusal| refusal.message)
}

/// The steps that a retry of a run would have, each with its action.
///
/// # Errors
/// The retry would be refused.
pub fn retry_steps(
    state: &State,
    run: RunId,
    failed_only: bool,
) -> Result<Vec<(RunStep, Arc<Action>)>, Rejection> {
    let retry = RetryRun { run, failed_only, with: Default::default() };
    let (_, steps) = state.plan_retry(&retry)?;
    Ok(steps.into_iter().map(Planned::into_parts).collect())
}

/// Whether an action may read a variable. A command may, unless its script and arguments are inline and do not name the variable.
/// Fabric and playbooks always may. So does any action that has a parameter of that name and whose `script.is_inline` is false.
pub(crate) fn may_read(action: &Action, variable: &str) -> bool {
    let may_name = |text: &Value| !matches!(text, Value::Inline(text) if !text.contains(variable));
    match &action.kind {
        _ if action.parameters.iter().any(|parameter| parameter.name == variable)
            && !action.script.is_inline =>
        {
            true
        }
        ActionKind::Command(command) => may_name(&command.script) || command.args.iter().any(may_name),
        _ => action.kind.is_fabric() || action.kind.is_playbook(),
    }
}

/// Why the failed nodes of a run can't be retried alone. Only jobs are refused for a risk of mixed results.
pub(super) fn refused_risk(state: &State, run: &Run) -> Option<String> {
    state.job_of(run.id)?;
    state.risk_of_mixed_results(run)
}
