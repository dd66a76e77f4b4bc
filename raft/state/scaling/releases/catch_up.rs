//! A host that lacks a release *catches up*: it gets the steps of that job in a run of its own. A new machine does that before it
//! serves, and so does a host that was dead or cordoned during the release.

use std::sync::Arc;

use super::{Release, ReleasedStep};
use crate::State;
use crate::runs::plans::Planned;
use rscaler_command::Rejection;
use rscaler_model::{
    Actor, Cause, EventKind, JobChoices, JobRun, MachineStage, Name, Overlap, ReplaceReason, Run, RunId,
    RunState, Scope, SyncPolicy, Target,
};

/// Whether a machine has the releases of its cluster.
pub(crate) enum CatchUp {
    Done,
    /// With what it waits for.
    Running(String),
    /// With the reason.
    Failed(String),
}

impl State {
    /// Whether a release has to wait, because a machine in service catches up with an earlier one.
    pub(crate) fn waits_for_catch_up(&self, run: &Run) -> Option<Name> {
        let mut machines = self.machines_of(self.cluster_released_by(run)?);
        let (node, _) = machines
            .find(|(node, machine)| machine.stage == MachineStage::InService && self.is_catching_up(node))?;
        Some(node.clone())
    }

    fn is_catching_up(&self, node: &Name) -> bool {
        self.scaling.application(node).catch_up.is_some_and(|(run, _)| self.runs.open().contains(&run))
    }

    /// Lets the machines in service catch up that a release has missed: one at a time, so that the others serve.
    pub(crate) fn catch_up_in_service(&mut self) {
        for cluster in self.scaling.releases.iter().map(|(cluster, _)| cluster.clone()).collect::<Vec<_>>() {
            let behind = self.machines_of(&cluster).filter(|(node, machine)| {
                machine.stage == MachineStage::InService
                    && machine.replace.is_none()
                    && self.next_release(node, &cluster).is_some()
            });
            let first = behind
                .map(|(node, _)| node)
                .min_by_key(|node| self.scaling.application(node).catch_up.is_none());
            let Some(node) = first.cloned() else { continue };
            let may_begin = self.open_releases(&cluster).next().is_none();
            if let CatchUp::Failed(why) = self.catch_up(&node, &cluster, may_begin) {
                // Another try would probably fail again, and keep the others waiting.
                let count = self.scaling.releases.get(&cluster).map_or(0, |row| row.count);
                self.scaling.change_application(&node, |application| application.release = count);
                if self.acting_policy(&cluster).is_ok() && !self.is_protected(&node) {
                    self.replace(&node, ReplaceReason::Outdated, &format!("is replaced: {why}"));
                } else {
                    let message = format!("node `{node}` has an older release than its cluster: {why}");
                    self.record(Actor::System, EventKind::Machine(node), message);
                }
            }
        }
    }

    fn next_release(&self, node: &Name, cluster: &Name) -> Option<&Release> {
        let has = self.scaling.application(node).release;
        self.releases_of(cluster).iter().find(|release| release.number > has)
    }

    /// Takes the result of the machine's last run, and begins the next one if it lacks a further release.
    pub(crate) fn catch_up(&mut self, node: &Name, cluster: &Name, may_begin: bool) -> CatchUp {
        loop {
            if let Some((run, number)) = self.scaling.application(node).catch_up {
                let state = self.run(run).map(|run| run.state);
                if state == Some(RunState::Running) {
                    return CatchUp::Running(format!("it gets the release of its cluster in run {run}"));
                }
                self.scaling.change_application(node, |application| application.catch_up = None);
                if state != Some(RunState::Succeeded) {
                    return CatchUp::Failed(format!(
                        "it did not get the release in run {run}: {}",
                        self.failure_of(run)
                    ));
                }
                self.scaling.change_application(node, |application| application.release = number);
            }
            let Some(release) = self.next_release(node, cluster).cloned() else { return CatchUp::Done };
            if !may_begin {
                return CatchUp::Running("a release of its cluster has not ended".to_string());
            }
            match self.begin_catch_up(node, cluster, &release) {
                Ok(Some(run)) => {
                    self.scaling.change_application(node, |it| it.catch_up = Some((run, release.number)))
                }
                Ok(None) => self.scaling.change_application(node, |it| it.release = release.number),
                Err(refused) => {
                    return CatchUp::Failed(format!(
                        "job `{}` could not begin: {}",
                        release.job, refused.message
                    ));
                }
            }
        }
    }

    /// Returns `None` if no step is for this node.
    fn begin_catch_up(
        &mut self,
        node: &Name,
        cluster: &Name,
        release: &Release,
    ) -> Result<Option<RunId>, Rejection> {
        let is_chosen = |step: &&ReleasedStep| match &step.target {
            Target::Selected(selector) => self.select_among(selector, |it| it == node).contains(node),
            _ => true,
        };
        let reference = release.reference.clone().filter(|commit| !self.has_commit(release, commit));
        let job = Arc::new(JobRun {
            name: release.job.clone(),
            cluster: None,
            overlap: Overlap::Allow,
            with: release.with.clone(),
            choices: JobChoices { reference, ..JobChoices::default() },
        });
        let steps = release.steps.iter().filter(is_chosen);
        let steps: Vec<_> =
            steps.map(|step| Planned::of_release(step, node, &job, &release.results)).collect();
        if steps.is_empty() {
            return Ok(None);
        }
        let reason = format!("`{node}` gets the release of run {}", release.run);
        let scope = Scope { cluster: Some(cluster.clone()), node: None };
        self.create_run(Cause::Scaling { cluster: cluster.clone(), reason }, scope, steps, None).map(Some)
    }

    /// Whether the projects of a release are at this commit anyway. Then a new machine need not wait for their repository.
    fn has_commit(&self, release: &Release, commit: &str) -> bool {
        release.steps.iter().filter_map(|step| step.action.kind.in_project()).all(|action| {
            let git = self.project(&action.project).and_then(|project| project.git.as_ref());
            let present = self.current_version(&action.project).and_then(|version| version.commit.as_ref());
            git.is_none_or(|git| {
                git.sync == SyncPolicy::OnRequest && present.is_some_and(|it| it.hash == commit)
            })
        })
    }
}
