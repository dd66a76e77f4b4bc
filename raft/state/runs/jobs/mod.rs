//! Starts the runs of jobs.

mod dead_hosts;
#[cfg(test)]
mod jobs_test;
pub(super) mod narrowing;
pub(crate) mod placement;
pub(crate) mod values;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::{refuse_fields, versioned};
use crate::State;
use crate::planned_step::Planned;
use rscaler_command::{Outcome, Rejection, RejectionKind, Reply, StartJob};
use rscaler_model::{
    Action, Actor, Approval, Argument, Arguments, Cause, Credential, Job, JobCall, JobChoices, JobRun, Kind,
    LeftOut, Name, Origin, Pace, Run, RunId, RunStep, Scope, Step, StepPart, Target, ValidationErrors,
    matches_any, target_template,
};

/// What a step would do if its job were started now.
pub struct StepPreview {
    /// The step, as a run would get it.
    pub step: RunStep,
    /// The step's action, with the options of the start request applied.
    pub action: Arc<Action>,
    /// The step's nodes in their order, or the reason why the step would fail.
    pub nodes: Result<Vec<Name>, String>,
    /// The nodes of its target that are not in service.
    pub left_out: Vec<LeftOut>,
    /// Whether the step is skipped, because of check mode or because the start request leaves out all its hosts.
    pub is_skipped: bool,
    /// The first batches of the rollout. They are set only for the first step of a rollout.
    pub batches: Vec<Vec<Name>>,
}

/// A preview lists at most this many batches.
const BATCHES_SHOWN_MAX: usize = 100;

impl State {
    /// The job with this name.
    pub fn job(&self, name: &Name) -> Option<&Job> {
        self.spec(Kind::Job, name)?.get()
    }

    /// Returns the job from which a run got its steps.
    pub fn job_of(&self, id: RunId) -> Option<&Arc<JobRun>> {
        self.run(id)?.job.as_ref()
    }

    /// The steps that a trigger or a schedule runs: its own, or those of the job that it names.
    pub fn steps_behind<'a>(&'a self, steps: &'a [Step], call: Option<&JobCall>) -> &'a [Step] {
        call.and_then(|call| self.job(&call.name)).map_or(steps, |job| &job.steps)
    }

    /// The newest run of each job that is still kept.
    pub fn last_runs_of_jobs(&self) -> BTreeMap<&Name, RunId> {
        let runs = self.runs.by_id.iter().filter(|(id, run)| run.job.is_some() && !self.is_catch_up(**id));
        runs.filter_map(|(id, run)| Some((&run.job.as_ref()?.name, *id))).collect()
    }

    /// Whether a job's run is a catch-up, which only installs an existing release on one machine.
    pub(crate) fn is_catch_up(&self, id: RunId) -> bool {
        self.run(id).is_some_and(|run| matches!(run.cause, Cause::Scaling { .. }))
    }

    /// The runs of a job that have not ended, oldest first.
    pub fn open_runs_of(&self, job: &Name) -> impl Iterator<Item = RunId> + use<'_> {
        self.runs.open_of_jobs.get(job).into_iter().flatten().copied()
    }

    pub(crate) fn start_job(&mut self, origin: &Origin, start: &StartJob) -> Outcome {
        let mut cause = Cause::Person(origin.clone());
        if let Some(delivery) = &start.delivery {
            if let Some(run) = self.run_of_delivery(&start.job, delivery) {
                return Ok(Reply::Repeated(run));
            }
            self.check_delivery_rate(&start.job)?;
            cause = Cause::Webhook { job: start.job.clone(), origin: origin.clone() };
        }
        let (scope, steps) = self.plan_start(start)?;
        let undone = self.undone_runs(start);
        let run = self.create_run(cause, scope, steps, None)?;
        // Cancel the releases that a rollback undoes only after its run was created, so that a refused rollback cancels nothing. The
        // new run waits until they have ended.
        for open in undone.into_iter().rev() {
            let _ = self.cancel_run_for(origin, open);
        }
        if let Some(delivery) = &start.delivery {
            self.keep_delivery(&start.job, delivery, run);
        }
        self.dispatch();
        Ok(Reply::Run(run))
    }

    /// # Errors
    /// Why the start would be refused.
    pub fn preview_job(&self, start: &StartJob) -> Result<Vec<StepPreview>, Rejection> {
        let (scope, mut steps) = self.plan_start(start)?;
        let run = self.previewed_run(scope, &mut steps)?;
        let batch_target = placement::batch_target(&run.steps);
        let mut pace = run.job.as_ref().and_then(|job| job.pace);
        let mut previews = Vec::new();
        for (index, planned) in (0..).zip(steps) {
            let (step, action) = planned.into_parts();
            if let Some(hosts) = batch_target.filter(|hosts| placement::takes_part_of_batch(&step, hosts)) {
                previews.push(self.preview_part_of_batch(&run, hosts, step, action));
                continue;
            }
            let nodes = self.nodes_of_step(&action, &step.target, &run).map_err(|error| error.to_string());
            let hosts = nodes.as_ref().ok().filter(|nodes| step.part != StepPart::Once && !nodes.is_empty());
            let hosts = hosts.map(|hosts| self.most_urgent_first(&run, hosts.clone()));
            let batches =
                hosts.and_then(|hosts| Some(self.batches_of(&pace.take()?, hosts, BATCHES_SHOWN_MAX)));
            previews.push(StepPreview {
                batches: batches.unwrap_or_default(),
                nodes,
                left_out: self.left_out_of(&action, &step.target, &run, index),
                is_skipped: start.choices.skips(&action)
                    || self.is_narrowed_away(&run, &action, &step.target),
                step,
                action,
            });
        }
        Ok(previews)
    }

    fn preview_part_of_batch(
        &self,
        run: &Run,
        hosts: &Target,
        step: RunStep,
        action: Arc<Action>,
    ) -> StepPreview {
        let mut nodes = self.nodes_at(hosts, run).unwrap_or_default();
        nodes.retain(|node| placement::includes(self, &run.scope, &step.target, node));
        let is_skipped = nodes.is_empty() || run.job.as_ref().is_some_and(|job| job.choices.skips(&action));
        let nodes =
            if nodes.is_empty() { Err("none of its hosts is in a batch".to_string()) } else { Ok(nodes) };
        StepPreview { step, action, nodes, left_out: Vec::new(), is_skipped, batches: Vec::new() }
    }

    /// Resolves the targets of these steps and builds a run from them that is not stored, for previews and validation.
    fn previewed_run(&self, scope: Scope, steps: &mut [Planned]) -> Result<Run, Rejection> {
        let scope = self.scope_for_job(scope, steps)?;
        placement::resolve(self, &scope, steps)?;
        let job = steps.first().and_then(Planned::job).cloned();
        let steps = steps.iter().map(|step| step.run_step().clone()).collect();
        Ok(Run {
            job,
            steps,
            ..Run::new(RunId(0), Cause::Person(Actor::System.into()), scope, self.globals.clock.wall)
        })
    }

    /// Returns the names of the job's step results that can supply the values of its parameters.
    pub(crate) fn results_in<'a>(
        &self,
        job: &'a Job,
        find: impl Fn(&Name) -> Option<&'a Action>,
    ) -> BTreeSet<&'a str> {
        job.results(find)
            .into_iter()
            .filter_map(|result| versioned::parameter_filled_by(self, result))
            .collect()
    }

    pub(crate) fn plan_start(&self, start: &StartJob) -> Result<(Scope, Vec<Planned>), Rejection> {
        let job = self.job(&start.job).ok_or_else(|| Rejection::not_found(Kind::Job, &start.job))?;
        if let Some(source) = &start.choices.source {
            return self.plan_earlier_release(job, start, source);
        }
        let mut start = versioned::with_chosen_hosts(self, job, start);
        self.add_values_of_cluster(&start.job, &start.scope, &mut start.with);
        let start = &start;
        let mut errors = ValidationErrors::default();
        let results = self.results_in(job, |name| self.action(name));
        versioned::check_values(self, job, &start.with, &results, &mut errors);
        self.check_choices(job, &start.choices, &mut errors);

        if job.is_release
            && let Some((name, _)) = start.with.iter().find(|(_, argument)| is_sealed(argument))
        {
            let detail = "new hosts need this value after the run has ended: store it as a secret, and give `{secret: NAME}`";
            errors.fail(&format!("/with/{name}"), detail);
        }
        if let (Some(own), Some(given)) = (&job.cluster, &start.scope.cluster) {
            errors.require(own == given, "/cluster", &format!("the job is for cluster `{own}`"));
        }
        let uses_run_node = job.steps.iter().any(|step| step.target.needs_run_node());
        let detail = "no step of the job has the target `node`, `firing-node` or `other-nodes`";
        errors.require(start.scope.node.is_none() || uses_run_node, "/node", detail);
        let takes_cluster = job.cluster.is_some()
            || job.steps.iter().any(target_template::needs_cluster)
            || uses_run_node
            || versioned::selects_within(self, job, start.scope.cluster.as_ref());
        let detail = "no step of the job has the target `cluster`: they choose their hosts themselves";
        errors.require(start.scope.cluster.is_none() || takes_cluster, "/cluster", detail);
        refuse_fields(errors)?;
        let mut steps = self.plan_job(&start.job, &start.with, &start.choices)?;
        self.check_requested(&steps)?;
        let scope = self.checked_scope(start.scope.clone())?;
        if start.choices.narrows() {
            let run = self.previewed_run(scope.clone(), &mut steps)?;
            let actions: Vec<&Action> = steps.iter().map(|step| &**step.action()).collect();
            let mut errors = ValidationErrors::default();
            self.check_narrowing(&run, &actions, &mut errors);
            refuse_fields(errors)?;
        }
        Ok((scope, steps))
    }

    /// Reports the options of a start request that no step of the job supports.
    fn check_choices(&self, job: &Job, choices: &JobChoices, errors: &mut ValidationErrors) {
        choices.validate(errors);
        let kinds = || job.steps.iter().filter_map(|step| Some(&self.action_of_step(step)?.kind));
        if let Some(field) = choices.first_for_playbooks()
            && !kinds().any(|kind| kind.is_playbook())
        {
            errors.fail(
                &format!("/{field}"),
                format!("`{field}` is for playbooks, and no step of the job runs one"),
            );
        }
        let changes_nodes = kinds().any(|kind| kind.changes_nodes());
        errors.require(
            !choices.check || !changes_nodes,
            "/check",
            "a job that adds or removes hosts has no check mode",
        );
        if !errors.found.is_empty() {
            return;
        }
        let Some(reference) = &choices.reference else { return };
        let mut projects = kinds().filter_map(|kind| self.project(&kind.in_project()?.project));
        let detail = "a ref is for projects that come from git, and no step of the job works in one";
        errors.require(projects.any(|project| project.git.is_some()), "/ref", detail);
        match job.refs.as_deref() {
            Some([]) => errors.fail("/ref", "the job allows no other ref than that of its project"),
            Some(refs) if !matches_any(refs, reference) => {
                errors.fail("/ref", format!("the job allows only these refs: {}", refs.join(", ")));
            }
            _ => {}
        }
    }

    pub(crate) fn plan_job(
        &self,
        name: &Name,
        with: &Arguments,
        choices: &JobChoices,
    ) -> Result<Vec<Planned>, Rejection> {
        let job = self.job(name).ok_or_else(|| Rejection::not_found(Kind::Job, name))?;
        let mut values = job.values(with);
        for value in values.values_mut().filter(|argument| is_sealed(argument)) {
            *value = Argument::Erased;
        }
        let cluster = job.cluster.clone();
        let overlap = job.overlap;
        let choices = choices.clone();
        let run = Arc::new(JobRun {
            name: name.clone(),
            cluster,
            overlap,
            with: values,
            choices,
            pace: job.pace,
            is_continued: false,
            queues_by_cluster: job.queues_by_cluster,
        });
        let steps = job.steps_with(with, |action| self.action(action));
        // If check mode skips a step, its approval moves to the next step that runs, because it may be meant to guard the later steps
        // too.
        let mut approval = None;
        let mut planned = Vec::new();
        for step in &steps {
            let mut next = self.plan_step(step)?.changed(|action| run.choices.applied_to(action));
            if run.choices.skips(next.action()) {
                approval = Approval::stricter(approval, step.options.approval);
            } else {
                next = next.approved_by(approval.take());
            }
            planned.push(next.of_job(Some(&run)));
        }
        let planned = versioned::share_values(self, planned, job, with);
        if job.pace.is_none() {
            return Ok(planned);
        }
        let with_actions: Vec<_> =
            steps.iter().zip(&planned).map(|(step, planned)| (step, &**planned.action())).collect();
        let parts = Pace::parts(&with_actions).map_err(|(position, why)| {
            Rejection::new(RejectionKind::Invalid, format!("step {} of job `{name}`: {why}", position + 1))
        })?;
        Ok(planned.into_iter().zip(parts).map(|(step, part)| step.in_rollout(part)).collect())
    }

    /// Returns the scope of a new run. The job's own cluster overrides the requested one. The run is refused if a step needs a cluster
    /// or a host that the scope lacks, so that it does not fail halfway.
    pub(super) fn scope_for_job(&self, mut scope: Scope, steps: &[Planned]) -> Result<Scope, Rejection> {
        let Some(job) = steps.first().and_then(Planned::job) else { return Ok(scope) };
        scope.cluster = job.cluster.clone().or(scope.cluster);
        for (step, number) in steps.iter().zip(1..) {
            let node = scope.node.as_ref().and_then(|name| Some((name, &self.node(name)?.cluster)));
            let lack = match (step.target(), node) {
                (target, _) if target.needs_run_cluster() && scope.cluster.is_none() => {
                    "a cluster".to_string()
                }
                (target, _) if !target.needs_run_node() || !step.action().kind.content().needs_node() => {
                    continue;
                }
                (_, None) => "a host".to_string(),
                (_, Some((name, of))) => match &job.cluster {
                    Some(own) if own != of => {
                        format!("a host of cluster `{own}`, and `{name}` belongs to `{of}`")
                    }
                    _ => continue,
                },
            };
            let message = format!("step {number} of job `{}` needs {lack}", job.name);
            return Err(Rejection::new(RejectionKind::Invalid, message));
        }
        Ok(scope)
    }

    /// Adds an unfinished run to the indexes of rollouts and open job runs. It is called when the run is created or loaded.
    pub(super) fn index_job_run(&mut self, id: RunId) {
        if self.rollout_of(id).is_some() {
            self.runs.rollouts.insert(id);
        }
        if let Some(job) = self.job_of(id)
            && !self.is_catch_up(id)
        {
            let name = job.name.clone();
            self.runs.open_of_jobs.entry(name).or_default().insert(id);
        }
    }

    pub(super) fn end_job_run(&mut self, id: RunId) {
        let Some(job) = self.job_of(id).map(|job| job.name.clone()) else { return };
        let open = self.runs.open_of_jobs.entry(job.clone()).or_default();
        open.remove(&id);
        if open.is_empty() {
            self.runs.open_of_jobs.remove(&job);
        }
    }
}

fn is_sealed(argument: &Argument) -> bool {
    matches!(argument, Argument::Hidden(Credential::Sealed(_)))
}
