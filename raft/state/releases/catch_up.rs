//! A node that lacks a release *catches up*: it gets the steps of that job in a run of its own. A new machine does that before it
//! serves, and so does a node that was dead or cordoned during the release. The planner decides when.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::tolerance::required_steps;
use super::{Release, ReleasedStep, difference, inputs, versioned};
use crate::balancing::HealthGate;
use crate::balancing::host::{Backlog, InstallFailure};
use crate::history::NewFact;
use crate::planned_step::Planned;
use crate::runs::rollouts::drain::WAIT_MAX;
use crate::target_groups::has_target_groups;
use crate::task_facts::has_failed_to_connect;
use crate::text::shorten;
use crate::{Notice, State};
use rscaler_command::Rejection;
use rscaler_model::holds::StepWait;
use rscaler_model::{
    Action, Actor, Cause, Elapsed, FactCause, FactType, JobChoices, JobRun, Name, OnExecutorLoss, OnRollback,
    Overlap, PlanId, ReplaceReason, Run, RunId, RunState, Scaling, Scope, StepState, SyncPolicy, Target,
    When,
};

/// Whether a machine has the releases of its cluster.
pub(crate) enum CatchUp {
    Done,
    /// The machine does not have them yet, and waits for this.
    Running(StepWait),
    /// The installation has failed, for this reason.
    Failed(String),
}

/// Returns the progress of installing the cluster's releases on a new machine.
pub(super) fn progress(state: &mut State, host: &Name, cluster: &Name) -> CatchUp {
    if let Some(failure) = &state.balancing.host(host).install_failure {
        return CatchUp::Failed(failure.reason.clone());
    }
    if let Some((run, _)) = state.application(host).catch_up {
        return CatchUp::Running(StepWait::MachineCatchingUp(run));
    }
    if !difference::missing(state, cluster, host).is_empty() {
        return CatchUp::Running(StepWait::OpenRelease(None));
    }
    difference::settle(state, cluster, host);
    CatchUp::Done
}

/// Begins the run that installs the wanted release with this number on a host. With `drain`, a host in service is only taken out of
/// service now, and a later plan begins the run.
pub(crate) fn install(state: &mut State, cluster: &Name, host: &Name, number: u64) {
    let Some(release) = state.releases_of(cluster).iter().find(|release| release.number == number).cloned()
    else {
        return;
    };
    if versioned::is_busy_with_release(state, cluster, host) {
        return;
    }
    if state.is_set_up(host) && difference::needs_drain(state, cluster, &release) {
        versioned::note_drain(state, host);
        if state.balancing.host(host).backlog.is_none() {
            return difference::mark_outdated(state, host);
        }
    }
    match state.begin_catch_up(host, cluster, &release) {
        Ok(None) => {}
        Ok(Some(id)) => {
            state.change_application(host, |application| application.catch_up = Some((id, number)));
            if let Some(run) = state.run(id).filter(|run| run.state != RunState::Running).cloned() {
                record(state, &run);
            }
        }
        Err(refused) => {
            let reason = format!("job `{}` could not begin: {}", release.job, refused.message);
            let failure = InstallFailure { reason, was_unreachable: false };
            state.balancing.change_host(host, |row| row.install_failure = Some(failure));
        }
    }
    state.release_held_steps();
}

pub(super) fn note_drain(state: &mut State, host: &Name) {
    let now = state.globals.clock.elapsed;
    state.balancing.change_host(host, |row| row.catch_up_progress = Some(now));
}

/// Records the result of a catch-up run that has ended.
pub(super) fn record(state: &mut State, run: &Run) {
    let Some(Target::Named(host)) = run.steps.first().map(|step| &step.target) else { return };
    let Some((cluster, job)) = run.scope.cluster.as_ref().zip(run.job.as_ref()) else { return };
    let Some((_, number)) = state.application(host).catch_up.filter(|(id, _)| *id == run.id) else {
        return;
    };
    state.change_application(host, |application| application.catch_up = None);
    if state.node(host).is_none() {
        return;
    }
    let tasks: Vec<_> = state.tasks_of(run.id).into_iter().filter_map(|id| state.task(id)).collect();
    let was_unreachable = tasks.iter().any(|task| has_failed_to_connect(state, task));
    let has_run = tasks.iter().any(|task| task.has_begun() && !has_failed_to_connect(state, task));
    let is_undone =
        run.steps.iter().any(|step| matches!(step.when, When::Failed | When::Cancelled) && step.has_tasks());
    let is_whole = run.state == RunState::Succeeded
        || !is_undone
            && required_steps(state, run.steps.iter()).iter().all(|step| step.state == StepState::Succeeded);
    if has_run || is_whole {
        match super::wanted(state, cluster, &job.name).filter(|release| release.number == number).cloned() {
            Some(release) => {
                state.note_release(host, &release, is_whole);
                repeat_later_releases(state, cluster, host, number);
            }
            // The cluster wants another release by now, or the host is another machine.
            None => state.balancing.change_host(host, |row| _ = row.releases.remove(&job.name)),
        }
    }
    if is_whole {
        difference::settle(state, cluster, host);
    } else {
        let reason = format!("it did not get the release in run {}: {}", run.id, state.failure_of(run.id));
        state
            .balancing
            .change_host(host, |row| row.install_failure = Some(InstallFailure { reason, was_unreachable }));
    }
    state.release_held_steps();
    state.notify(Notice::Scaling(cluster.clone()));
}

/// Marks a host's releases that come after `number` as incomplete, so that they are installed again. The older release may have overwritten
/// a later one of another job, such as a hotfix.
pub(crate) fn repeat_later_releases(state: &mut State, cluster: &Name, host: &Name, number: u64) {
    let later =
        difference::install_order(state, cluster).into_iter().skip_while(|release| release.number != number);
    let jobs: Vec<Name> =
        later.filter(|release| release.number > number).map(|release| release.job.clone()).collect();
    state.balancing.change_host(host, |row| {
        for (job, has) in &mut row.releases {
            has.is_whole &= !jobs.contains(job);
        }
    });
}

/// Whether a host has a release only in part, and will not catch up with it by itself.
pub(crate) fn needs_repeat(state: &State, host: &Name, release: &Release) -> bool {
    let row = state.balancing.host(host);
    let installed = row.releases.get(&release.job);
    row.backlog.is_none()
        && installed.is_some_and(|installed| {
            installed.run == release.run && !installed.is_whole && installed.unconfirmed.is_none()
        })
}

/// Stores the planner's decision after a failed installation. Without `retry_at`, the host keeps serving without the releases that it
/// lacks.
pub(crate) fn fail(
    state: &mut State,
    cluster: &Name,
    host: &Name,
    retry_at: Option<Elapsed>,
    replaces: bool,
) {
    let Some(InstallFailure { reason, .. }) = state.balancing.host(host).install_failure.clone() else {
        return;
    };
    state.balancing.change_host(host, |row| (row.install_failure, row.catch_up_progress) = (None, None));
    if let Some(not_before) = retry_at {
        let failures = state
            .balancing
            .host(host)
            .backlog
            .as_ref()
            .map_or(0, |backlog| backlog.failures)
            .saturating_add(1);
        let backlog =
            Backlog { failure: Some(shorten(&reason, Scaling::REASON_BYTES_MAX)), failures, not_before };
        state.change_service_row(host, |row| row.backlog = Some(backlog));
    } else {
        let newest = difference::newest_number(state, cluster);
        state.change_application(host, |application| application.release = newest);
    }
    if replaces {
        let fact = NewFact::new(FactType::ReplacementStarted).cause(FactCause::Outdated).reason(&reason);
        state.replace(host, ReplaceReason::Outdated, fact);
    } else {
        state.record(Actor::System, NewFact::new(FactType::HostOutdated).host(host).reason(&reason));
    }
}

impl State {
    /// Whether a release has to wait, because a node that is set up catches up with an earlier one.
    pub(crate) fn waits_for_catch_up(&self, run: &Run) -> Option<Name> {
        self.nodes_of(self.cluster_released_by(run)?)
            .find(|node| self.is_set_up(node) && self.is_catching_up(node))
            .cloned()
    }

    /// A host that is out of service for a catch-up, in the cluster of `host`. Leaving and returning may each take [`WAIT_MAX`].
    pub(crate) fn drained_for_catch_up(&self, host: &Name) -> Option<&Name> {
        let cluster = &self.node(host)?.cluster;
        self.nodes_of(cluster).find(|other| {
            self.balancing.host(other).catch_up_progress.is_some_and(|at| {
                let is_out = !self.is_in_service(other) || self.awaits_balancers(cluster, other);
                is_out && (self.is_catching_up(other) || self.globals.clock.elapsed.since(at) < WAIT_MAX)
            })
        })
    }

    pub(crate) fn is_catching_up(&self, node: &Name) -> bool {
        self.application(node).catch_up.is_some_and(|(run, _)| self.runs.open().contains(&run))
    }

    /// Keeps a node that a person has added out of the balancers until it has the releases of its cluster.
    pub(crate) fn await_releases(&mut self, cluster: &Name, node: &Name) {
        if self.has_rotation()
            && !self.releases_of(cluster).is_empty()
            && !self.may_new_host_be_ahead(cluster)
            && (!self.service_of(cluster).balancers.is_empty() || has_target_groups(self, node))
        {
            self.balancing.change_host(node, |host| host.backlog = Some(Backlog::default()));
        }
    }

    pub(crate) fn caught_up(&mut self, node: &Name, cluster: &Name) {
        if self.balancing.host(node).backlog.is_none() {
            return;
        }
        let health_gate =
            self.acts_on_health(cluster).then_some((HealthGate::Returning, self.globals.clock.wall));
        let now = self.globals.clock.elapsed;
        self.change_service(node, |state| {
            state.balancing.change_host(node, |host| {
                (host.backlog, host.health_gate) = (None, health_gate);
                host.catch_up_progress = host.catch_up_progress.and(Some(now));
            });
            // Clear the health state, because it was measured with the previous version.
            state.change_application(node, |application| {
                (application.failing_since, application.is_unhealthy) = (None, false)
            });
        });
    }

    /// Begins the run that installs a release on one host. Returns `None` if no step of the release applies to that host.
    pub(super) fn begin_catch_up(
        &mut self,
        node: &Name,
        cluster: &Name,
        release: &Release,
    ) -> Result<Option<RunId>, Rejection> {
        let reference = release.reference.clone().filter(|commit| !self.has_commit(release, commit));
        let job = Arc::new(JobRun {
            name: release.job.clone(),
            cluster: None,
            overlap: Overlap::Allow,
            with: release.with.clone(),
            choices: JobChoices { reference, ..JobChoices::default() },
            pace: None,
            is_continued: false,
            queues_by_cluster: false,
        });
        // For a host that has had a version, a restored release is a rollback.
        let goes_back = release.is_restored && self.releases_on(node).contains_key(&release.job);
        let mut steps = Vec::new();
        for step in release.steps.iter().filter(|step| self.chooser(&step.target)(node)) {
            if !goes_back || step.on_rollback != Some(OnRollback::Skip) {
                steps.push(plan_for_host(step, node, &job, &release.results));
            }
        }
        if versioned::keeps_inputs(self, release) {
            inputs::use_results(&mut steps, &release.results);
        }
        if steps.is_empty() {
            return Ok(None);
        }
        let reason = format!("`{node}` gets the release of run {}", release.run);
        let scope = Scope { cluster: Some(cluster.clone()), node: None };
        self.create_run(Cause::Scaling { cluster: cluster.clone(), reason }, scope, steps, None).map(Some)
    }

    /// Returns whether the projects of a release are already at this commit. Then a new machine need not wait for a fetch from their
    /// repository.
    fn has_commit(&self, release: &Release, commit: &str) -> bool {
        release.steps.iter().filter_map(|step| step.action.kind.in_project()).all(|action| {
            let git = self.project(&action.project).and_then(|project| project.git.as_ref());
            let present = self.current_version(&action.project).and_then(|version| version.commit.as_ref());
            git.is_none_or(|git| {
                git.sync == SyncPolicy::OnRequest && present.is_some_and(|version| version.hash == commit)
            })
        })
    }
}

/// Plans a step of a release for one host that catches up. It needs no approval, because the release was already approved.
fn plan_for_host(
    step: &ReleasedStep,
    node: &Name,
    job: &Arc<JobRun>,
    results: &BTreeMap<String, String>,
) -> Planned {
    // Retry the step if its executor is lost, as in a deployment: the failure of a peer must not fail the machine.
    let action = Arc::new(Action { on_executor_loss: OnExecutorLoss::Retry, ..(*step.action).clone() });
    let mut planned = Planned::new(
        step.name.clone(),
        (PlanId::of(&action), &action),
        &Target::Named(node.clone()),
        step.on_failure,
    );
    planned.step.with = step.with.clone();
    planned.step.when = step.when;
    planned.step.on_rollback = step.on_rollback;
    planned.of_job(Some(job)).with_results(results)
}
