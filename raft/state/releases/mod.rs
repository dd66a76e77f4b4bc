//! For each job that is a release, a cluster *wants* one release, and each host has one *installed*, or an unknown one.
//!
//! ```text
//! a run ends --> results --> history --> wanted --\
//!                       \--> installed -----------> difference --> planner --> catch_up --> installed
//! ```

pub(crate) mod catch_up;
pub(crate) mod deleted;
mod deviations;
pub(crate) mod difference;
pub(crate) mod frozen;
pub(crate) mod history;
pub(crate) mod inputs;
pub(crate) mod installed;
pub(crate) mod key_changes;
pub(crate) mod observe;
pub(crate) mod pins;
pub mod queue;
#[cfg(test)]
mod releases_test;
mod results;
pub mod reuse;
pub(crate) mod rollbacks;
mod tables;
pub(crate) mod tolerance;
pub(crate) mod versioned;
pub(crate) mod versions;
pub(crate) mod waiting;

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

pub use self::difference::{install_order, reordered_jobs};
use self::frozen::Candidate;
pub use self::history::{HistoryEntry, ReleaseStatus, entry, has_lost_pins, history, wanted};
pub use self::inputs::{changed_inputs, is_pinned, too_large_to_record, unrecorded};
pub use self::installed::{unconfirmed, unconfirmed_hosts};
pub use self::rollbacks::has_served_until_rollback;
pub(super) use self::tables::Tables;
use crate::State;
pub use crate::balancing::host::Unconfirmed;
use crate::balancing::verdict::is_given_up_for_dead;
use crate::history::NewFact;
use crate::planned_step::Planned;
use crate::text::{DETAIL_BYTES_MAX, shorten};
use rscaler_command::Rejection;
use rscaler_model::{
    Action, Actor, Argument, Arguments, Credential, EntryKind, FactType, IncidentEntry, JobRun, Kind, MIB,
    Name, ObjectContent, OnFailure, OnRollback, OwnTags, References, Run, RunId, RunState, RunStep, Target,
    TaskId, Timestamp, When, stored,
};

/// The releases of a cluster.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Releases {
    /// How many releases the cluster has had.
    pub(crate) count: u64,
    /// The wanted release of each job, oldest first.
    pub(crate) last: Vec<Release>,
    /// Only the rules of earlier feature levels set this field.
    #[since(rscaler_model::level::ROTATION)]
    pub(crate) candidate: Option<Candidate>,
}

/// The steps and values of a run of a job that is a release.
#[stored(fields = 8)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Release {
    /// The position of this release among all releases of its cluster. The first has the number 1.
    pub number: u64,
    /// The name of the job.
    pub job: Name,
    /// The run that made this release. It may have been deleted from the history.
    pub run: RunId,
    /// When the run ended.
    pub at: Timestamp,
    /// The values of the job's parameters.
    pub with: Arguments,
    /// The commit of the release's Git project. If there are several Git projects, this is the ref with which the run was started.
    pub reference: Option<String>,
    /// The results of its steps. A machine that catches up needs those of steps on other nodes.
    pub(crate) results: BTreeMap<String, String>,
    /// A copy of the steps that run on the cluster's members. It is needed because later edits of the job and its actions are not
    /// released, and may never be.
    pub(crate) steps: Vec<ReleasedStep>,
    /// Whether a rollback has brought it back. New hosts then get its recorded inputs.
    #[since(rscaler_model::level::RECORDS)]
    pub(crate) is_restored: bool,
}

impl Release {
    /// Formats the release's values and its ref, each preceded by a space.
    fn values(&self) -> String {
        let values = self.with.iter().filter_map(|(name, value)| match value {
            Argument::Text(text) => Some(format!(" {name}={text}")),
            Argument::Hidden(_) | Argument::Erased => None,
        });
        let reference = self.reference.iter().map(|reference| format!(" at {reference}"));
        values.chain(reference).collect()
    }

    pub(crate) fn has_values_like(&self, other: &Release) -> bool {
        self.with == other.with && self.reference == other.reference && self.results == other.results
    }

    /// Returns the values with which the release's steps have run an action. Returns `None` if no step has run it.
    pub fn values_for(&self, action: &Name) -> Option<&Arguments> {
        self.steps.iter().find(|step| step.name.as_ref() == Some(action)).map(|step| &step.with)
    }

    /// The objects that its steps need.
    pub fn needs(&self) -> Vec<(Kind, Name)> {
        let mut references = References::default();
        for step in &self.steps {
            step.action.refer(&mut references);
            for argument in step.with.values() {
                if let Argument::Hidden(Credential::Secret(secret)) = argument {
                    references.add("", Kind::Secret, secret);
                }
            }
        }
        references.found.into_iter().map(|(object, _)| object).collect()
    }

    /// Describes the release as an entry in an incident's timeline.
    pub(crate) fn as_entry(&self) -> IncidentEntry {
        let text = format!("release of {}{}", self.job, self.values());
        let entry = IncidentEntry::new(self.at, EntryKind::Release, shorten(&text, DETAIL_BYTES_MAX));
        IncidentEntry { run: Some(self.run), outcome: Some(RunState::Succeeded), ..entry }
    }
}

/// A step of a [`Release`].
#[stored(fields = 6)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct ReleasedStep {
    pub(crate) name: Option<Name>,
    pub(crate) action: Arc<Action>,
    pub(crate) target: Target,
    pub(crate) with: Arguments,
    pub(crate) when: When,
    pub(crate) on_failure: OnFailure,
    #[since(rscaler_model::level::RECORDS)]
    pub(crate) on_rollback: Option<OnRollback>,
}

/// Limit (Releases): The size of the definitions of all actions in one release.
const STEPS_BYTES_MAX: usize = 2 * MIB;

/// The unfinished runs of a job that release to a cluster. Oldest first.
pub fn open_runs<'a, 'c>(
    state: &'a State,
    cluster: &'c Name,
    job: &Name,
) -> impl Iterator<Item = &'a Arc<Run>> + use<'a, 'c> {
    let runs = state.open_runs_of(job).filter_map(move |id| state.run(id));
    runs.filter(move |run| state.cluster_released_by(run) == Some(cluster))
}

impl State {
    /// Returns the wanted releases of a cluster, oldest first. New machines get these.
    pub fn releases_of(&self, cluster: &Name) -> &[Release] {
        self.releases.by_cluster.get(cluster).map_or(&[], |releases| &releases.last)
    }

    /// Returns the cluster that will record this run as a release if it succeeds.
    pub fn cluster_released_by<'a>(&self, run: &'a Run) -> Option<&'a Name> {
        let of_job = self.job_of(run.id).filter(|job| !job.choices.check)?;
        let is_catch_up = self.is_catch_up(self.first_run(run).id);
        if is_catch_up || !self.job(&of_job.name)?.is_release {
            return None;
        }
        run.scope.cluster.as_ref()
    }

    /// The runs that release to a cluster now, or wait for their turn.
    pub(crate) fn open_releases<'a>(&'a self, cluster: &'a Name) -> impl Iterator<Item = &'a Arc<Run>> {
        self.objects_of(Kind::Job).flat_map(move |(job, _)| open_runs(self, cluster, job))
    }

    /// Whether a release leaves out a machine in service. A machine that came after the release had begun must not get
    /// only the later steps, and a dead machine must not make the release fail.
    pub(crate) fn is_left_out_of(&self, run: RunId, node: &Name) -> bool {
        let Some(machine) = self.machine(node) else { return false };
        let Some(run) = self.run(run).filter(|run| self.cluster_released_by(run).is_some()) else {
            return false;
        };
        if is_given_up_for_dead(machine) {
            return true;
        }
        // In a rollout, a machine that comes late takes all steps in a later batch.
        run.rollout.is_none()
            && self
                .first_task_on_members(run)
                .is_some_and(|first| self.application(node).serves_after >= Some(first))
    }

    /// Whether a run is a release, and a host is dead while others work. If no host works, the cause is probably elsewhere.
    pub(crate) fn is_unreachable_for(&self, run: RunId, node: &Name) -> bool {
        let Some(run) = self.run(run) else { return false };
        let Some(cluster) = self.cluster_released_by(run) else { return false };
        self.node(node).is_some_and(|host| host.cluster == *cluster)
            && versioned::is_unreachable(self, run, cluster, node)
    }

    /// Returns the first task of a run on the cluster's members. For a retry, the tasks of the original run come first, because the retry
    /// continues it.
    fn first_task_on_members(&self, run: &Run) -> Option<TaskId> {
        let steps = self.first_run(run).steps.iter().chain(&run.steps);
        let on_members = steps
            .filter(|step| self.plan(&step.plan).is_some_and(|action| is_for_members(action, &step.target)));
        on_members.flat_map(RunStep::all_tasks).next()
    }

    /// Whether a step of a release has no host to run on. That is not a failure, because the cluster may have shrunk to zero hosts.
    pub(crate) fn lacks_members(&self, run: &Run, action: &Action, target: &Target) -> bool {
        self.cluster_released_by(run).is_some_and(|cluster| {
            let is_own = match target {
                Target::Selected(selector) => selector.cluster.as_ref() == Some(cluster),
                _ => true,
            };
            is_own
                && is_for_members(action, target)
                && !self.nodes_of(cluster).any(|node| self.serves_in(run.id, node))
        })
    }

    /// Records the release that a run has made, if any. It is called when a run has ended.
    pub(crate) fn remember_release(&mut self, id: RunId) {
        let Some(run) = self.run(id).cloned() else { return };
        if run.job.is_some() {
            versioned::end_run(self, &run);
            self.forget_needless_pins();
        }
    }

    /// Builds the release of a run. Its number is 0 until it is added to the history.
    fn release_of(&self, run: &Run, job: &JobRun) -> Release {
        // Prefer the commit to the ref, because a branch or the project's own ref may later point to another commit.
        let commits: Vec<_> = self
            .used_versions(run.id)
            .into_iter()
            .filter_map(|(_, used)| used.version.commit.clone())
            .collect();
        let reference =
            if let [only] = &commits[..] { Some(only.hash.clone()) } else { job.choices.reference.clone() };
        Release {
            number: 0,
            job: job.name.clone(),
            run: run.id,
            at: self.globals.clock.wall,
            with: job.with.clone(),
            reference,
            results: self.agreed_results(run),
            steps: self.released_steps(run),
            is_restored: false,
        }
    }

    /// Returns the steps that hosts catch up with. They are taken from the first run, because a retry has only some of the steps.
    fn released_steps(&self, run: &Run) -> Vec<ReleasedStep> {
        let first = self.first_run(run);
        first.steps.iter().filter_map(|step| self.released_step(first, step)).collect()
    }

    /// A step of a run in the form in which hosts catch up with it. `None` if they do not take the step.
    fn released_step(&self, run: &Run, step: &RunStep) -> Option<ReleasedStep> {
        let mut action = Arc::clone(self.plan(&step.plan)?);
        // A `verify` needs requests, and a host that catches up gets none.
        if step.is_inner || !is_for_members(&action, &step.target) || !action.kind.works_on_nodes() {
            return None;
        }
        // A new machine needs the whole playbook, not the tags that this run has chosen.
        if let Some(own) = step.action.as_ref().and_then(|name| run.own_tags.get(name))
            && let Some(playbook) = Arc::make_mut(&mut action).kind.playbook_mut()
        {
            playbook.tags.clone_from(&own.tags);
            playbook.skip_tags.clone_from(&own.skip_tags);
        }
        let RunStep { action: name, target, with, when, on_failure, on_rollback, .. } = step.clone();
        Some(ReleasedStep { name, action, target, with, when, on_failure, on_rollback })
    }

    /// Returns the tags that the playbook actions of a run define themselves. They are copied when the run begins, because the actions may
    /// be edited before it ends.
    pub(crate) fn own_tags_of(&self, job: &JobRun, steps: &[RunStep]) -> BTreeMap<Name, OwnTags> {
        if job.choices.first_for_playbooks().is_none() || !self.scales_carefully() {
            return BTreeMap::new();
        }
        let names = steps.iter().filter_map(|step| step.action.as_ref());
        names.filter_map(|name| Some((name.clone(), self.tags_of_playbook_action(name)?))).collect()
    }

    fn tags_of_playbook_action(&self, action: &Name) -> Option<OwnTags> {
        let mut kind = self.action(action)?.kind.clone();
        let playbook = kind.playbook_mut()?;
        Some(OwnTags { tags: playbook.tags.clone(), skip_tags: playbook.skip_tags.clone() })
    }

    /// Refuses the start of a release that is too large to remember.
    pub(crate) fn check_release_size(&self, job: &Name, steps: &[Planned]) -> Result<(), Rejection> {
        if !self.job(job).is_some_and(|job| job.is_release) {
            return Ok(());
        }
        let remembered = steps.iter().filter(|step| is_for_members(step.action(), step.target()));
        let bytes = remembered.map(|step| rscaler_codec::size_plain(&**step.action())).sum::<usize>();
        if bytes > STEPS_BYTES_MAX {
            return Err(Rejection::conflict(format!(
                "the actions of release `{job}` take more than 2 MiB: put their scripts into files"
            )));
        }
        Ok(())
    }

    /// Refuses to finish a release on the remaining nodes if the other nodes already have a later release.
    pub(crate) fn check_not_superseded(&self, run: &Run) -> Result<(), Rejection> {
        let Some((cluster, job)) = self.cluster_released_by(run).zip(self.job_of(run.id)) else {
            return Ok(());
        };
        match self.releases_of(cluster).iter().find(|release| release.job == job.name && release.run > run.id)
        {
            Some(later) => Err(Rejection::conflict(format!(
                "run {} has released to cluster `{cluster}` since: to go back, repeat all of run {}",
                later.run, run.id
            ))),
            None => Ok(()),
        }
    }

    /// The objects that new machines need for the releases of their clusters, each with its cluster and its job.
    pub(crate) fn needed_by_releases(&self) -> impl Iterator<Item = ((Kind, Name), &Name, &Name)> {
        let all = self
            .releases
            .by_cluster
            .iter()
            .flat_map(|(cluster, row)| row.last.iter().map(move |release| (cluster, release)));
        all.flat_map(|(cluster, release)| {
            release.needs().into_iter().map(move |object| (object, cluster, &release.job))
        })
    }

    /// Returns the release whose current step is unfinished on a node. That release would fail if the node were deleted.
    pub(crate) fn release_at_work_on(&self, cluster: &Name, node: &Name) -> Option<RunId> {
        self.open_releases(cluster).find(|run| self.current_step_is_open_on(run, node)).map(|run| run.id)
    }

    /// Whether the current step of a run has an unfinished task that is on this node, or is not tied to one node.
    fn current_step_is_open_on(&self, run: &Run, node: &Name) -> bool {
        let Some(step) = run.steps.get(run.current as usize) else { return false };
        let mut tasks = step.tasks.iter().filter_map(|id| self.task(id));
        tasks.any(|task| !task.state.is_final() && task.node.as_ref().is_none_or(|host| host == node))
    }

    /// Called when a job has changed. Forgets its releases if it was deleted or is no longer a release.
    pub(crate) fn forget_needless_releases(&mut self, job: &Name) {
        if self.job(job).is_some_and(|job| job.is_release) {
            return;
        }
        self.forget_versions(job);
        let rows = self
            .releases
            .by_cluster
            .iter()
            .filter(|(_, row)| row.last.iter().any(|release| release.job == *job));
        for cluster in rows.map(|(cluster, _)| cluster.clone()).collect::<Vec<_>>() {
            if let Some(row) = self.releases.by_cluster.get_mut(&cluster) {
                row.last.retain(|release| release.job != *job);
            }
            self.record(Actor::System, NewFact::new(FactType::ReleaseRemoved).cluster(&cluster).job(job));
        }
        self.forget_needless_pins();
    }
}

/// Whether a step of a release works on the members of its cluster. Others, such as the migration of a database, are not repeated.
pub(crate) fn is_for_members(action: &Action, target: &Target) -> bool {
    let is_open = match target {
        // A selector that only lists exact names does not count. A new machine may get the name of an old one, but is a different host.
        Target::Selected(selector) => {
            selector.included().next().is_none()
                || selector.included().any(|pattern| pattern.contains(['*', '?']))
        }
        _ => *target == Target::Cluster,
    };
    is_open && action.kind.content().needs_node() && !action.kind.changes_nodes()
}
