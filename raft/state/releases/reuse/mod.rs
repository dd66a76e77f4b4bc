//! Rollbacks and promotions. Each is an ordinary run of a job, with the steps and values of an entry in a cluster's history. The pace
//! and the approvals are those that the job has now. The API chooses the entry.

pub(crate) mod automatic;
mod edits;
mod previous;
#[cfg(test)]
mod reuse_test;
mod steps;

use std::collections::BTreeSet;
use std::sync::Arc;

pub use self::edits::{JobEdit, edit_since, work_of};
pub(super) use self::previous::has_changed_hosts;
pub use self::previous::{may_overwrite, previous_release};
pub(crate) use self::steps::statement_of;
pub(super) use self::steps::widen_as_job;
use super::versioned;
use crate::State;
use crate::planned_step::Planned;
pub use crate::release_source::kind_of;
use crate::releases::{self, HistoryEntry, ReleaseStatus};
use crate::runs::jobs::placement;
use rscaler_command::{Rejection, StartJob};
use rscaler_model::{
    Action, Argument, Arguments, Credential, Job, JobChoices, JobRun, Kind, Name, ObjectContent, Overlap,
    References, ReleaseSource, Run, RunId, Scope, SourceKind, target_template,
};

/// The parameters whose values belong to one cluster: those in `per_cluster`, secrets, and those that choose hosts. A promotion does
/// not carry them.
pub fn local_parameters(job: &Job, entry: &HistoryEntry) -> BTreeSet<String> {
    let mut names = BTreeSet::from_iter(job.per_cluster.iter().cloned());
    names.extend(
        job.parameters.iter().filter(|parameter| parameter.secret).map(|parameter| parameter.name.clone()),
    );
    let hidden = entry.release.with.iter().filter(|(_, value)| !matches!(value, Argument::Text(_)));
    names.extend(hidden.map(|(name, _)| name.clone()));
    for template in entry.steps.iter().filter_map(|(step, _)| step.target_template.as_deref()) {
        names.extend(target_template::parameters(template).into_iter().map(str::to_string));
    }
    names
}

/// The values of a rollback or a promotion of this entry.
pub fn values(job: &Job, entry: &HistoryEntry, start: &StartJob) -> Arguments {
    let mut values = entry.release.with.clone();
    if start.choices.source.as_ref().is_some_and(|source| source.kind == SourceKind::Promotion) {
        let local = local_parameters(job, entry);
        values.retain(|name, _| !local.contains(name));
        values.extend(start.with.clone());
    }
    values
}

/// The titles of the steps that a rollback to this entry does not repeat.
pub fn not_repeated(state: &State, cluster: &Name, entry: &HistoryEntry, is_fast: bool) -> Vec<String> {
    let left_out = steps::of_entry(state, cluster, entry).into_iter().filter(|step| !step.runs(is_fast));
    left_out.map(|step| step.title()).collect()
}

/// Returns the title and the hosts of each step that a rollback to this entry skips by heuristic, without an explicit `on_rollback`.
pub fn guessed_skips(state: &State, cluster: &Name, entry: &HistoryEntry) -> Vec<(String, Vec<Name>)> {
    let scope = Scope { cluster: Some(cluster.clone()), node: None };
    let mut found = Vec::new();
    for step in steps::of_entry(state, cluster, entry) {
        let Some(target) = step.guessed_skip() else { continue };
        let hosts = state.nodes_of(cluster).filter(|host| placement::includes(state, &scope, target, host));
        let hosts = Vec::from_iter(hosts.cloned());
        if !hosts.is_empty() {
            found.push((step.title(), hosts));
        }
    }
    found
}

/// Describes the objects and pinned files that an entry needs but that have been deleted.
pub fn missing_parts(state: &State, entry: &HistoryEntry) -> BTreeSet<String> {
    let of_run = entry.steps.iter().flat_map(|(step, action)| needs(action, &step.with));
    missing_among(state, entry, of_run.chain(entry.release.needs()))
}

/// Returns the names of the step results that an entry has stored. A promotion computes them again, because they may be specific to the
/// source cluster.
pub fn result_names(entry: &HistoryEntry) -> impl Iterator<Item = &String> {
    entry.release.results.keys()
}

/// The objects that a step with this action and these values uses.
pub fn needs(action: &Action, with: &Arguments) -> Vec<(Kind, Name)> {
    let mut references = References::default();
    action.refer(&mut references);
    for argument in with.values() {
        if let Argument::Hidden(Credential::Secret(secret)) = argument {
            references.add("", Kind::Secret, secret);
        }
    }
    references.found.into_iter().map(|(object, _)| object).collect()
}

impl State {
    /// Sorts the hosts of a rollback so that those that may have the bad version come first. Other runs keep the given order.
    pub(crate) fn most_urgent_first(&self, run: &Run, mut hosts: Vec<Name>) -> Vec<Name> {
        if let Some(source) = run.job.as_ref().and_then(|job| job.choices.source.as_ref())
            && source.kind == SourceKind::Rollback
            && let Some(entry) = releases::entry(self, &source.cluster, source.number)
        {
            hosts.sort_by_cached_key(|host| {
                self.has_whole(host, &entry.release)
                    && releases::unconfirmed(self, host, &entry.release.job).is_none()
            });
        }
        hosts
    }

    /// Returns the open releases that a start request cancels, oldest first. A rollback cancels those of its job in its cluster,
    /// and all others that have changed hosts there.
    pub(crate) fn undone_runs(&self, start: &StartJob) -> Vec<RunId> {
        let Some(source) = start.choices.source.as_ref().filter(|source| source.kind == SourceKind::Rollback)
        else {
            return Vec::new();
        };
        let open = self.open_releases(&source.cluster).filter(|run| {
            run.job.as_ref().map(|job| &job.name) == Some(&start.job)
                || versioned::is_undone_too(self, &source.cluster, run)
        });
        // Skip runs that are already being cancelled, because a second cancel would also end their cleanup steps.
        Vec::from_iter(BTreeSet::from_iter(open.filter(|run| !run.cancel_requested).map(|run| run.id)))
    }

    /// The scope and the steps of a start that names an earlier release.
    pub(crate) fn plan_earlier_release(
        &self,
        job: &Job,
        start: &StartJob,
        source: &ReleaseSource,
    ) -> Result<(Scope, Vec<Planned>), Rejection> {
        let title = format!("release {} of cluster `{}`", source.number, source.cluster);
        let entry = releases::entry(self, &source.cluster, source.number)
            .filter(|entry| entry.release.job == start.job);
        let entry = entry.ok_or_else(|| Rejection::not_found("release", source.number))?;
        let is_promotion = source.kind == SourceKind::Promotion;
        let cluster = match &start.scope.cluster {
            Some(destination) if is_promotion => destination,
            _ => &source.cluster,
        };
        if let Some(why) = why_unusable(job, &entry, cluster, source.kind) {
            return Err(Rejection::conflict(format!("{title} {why}")));
        }
        let run = Arc::new(job_run(self, job, &entry, start, cluster));
        let mut all = steps::of_entry(self, &source.cluster, &entry);
        let approval = match source.kind {
            SourceKind::AutomaticRollback(_) => None,
            SourceKind::Rollback | SourceKind::Promotion => steps::take_approvals(&mut all, job, &entry),
        };
        let chosen = steps::chosen(all, source.kind, start.choices.is_fast, approval);
        let mut planned = Vec::new();
        for step in steps::at_pace(chosen, run.pace) {
            let step = if is_promotion {
                steps::with_values(step, &entry.release.with, &run.with)
            } else {
                step.with_results(&entry.release.results)
            };
            planned.push(step.of_job(Some(&run)));
        }
        if !is_promotion {
            versioned::use_results(self, &mut planned, &entry.release.results);
        }
        if !planned.iter().any(|step| step.action().kind.works_on_nodes()) {
            return Err(Rejection::conflict(format!("{title} has no step for the hosts of the cluster")));
        }
        if !steps::fit_one_batch(&planned) {
            return Err(Rejection::conflict(format!(
                "{title} has steps on different hosts, which can't share batches: run job `{}` with its values",
                start.job
            )));
        }
        let needed = planned.iter().flat_map(|step| needs(step.action(), step.arguments()));
        let missing = Vec::from_iter(missing_among(self, &entry, needed));
        if !missing.is_empty() {
            return Err(Rejection::conflict(format!("{title} has lost {}", missing.join(", "))));
        }
        self.check_requested(&planned)?;
        Ok((self.checked_scope(Scope { cluster: Some(cluster.clone()), node: None })?, planned))
    }
}

/// Returns why the release in `entry` can't be installed in `cluster`. In a message, the text follows the entry's name.
fn why_unusable(job: &Job, entry: &HistoryEntry, cluster: &Name, kind: SourceKind) -> Option<String> {
    let name = &entry.release.job;
    if entry.status != ReleaseStatus::Accepted {
        return Some(format!("was never completed: choose another one, or run job `{name}`"));
    }
    if let Some(own) = job.cluster.as_ref().filter(|own| *own != cluster) {
        return Some(format!(
            "belongs to job `{name}`, which is only for cluster `{own}`: remove `cluster` from the job"
        ));
    }
    if kind != SourceKind::Promotion {
        return None;
    }
    if entry.steps.is_empty() {
        return Some(format!(
            "has kept only its steps on the hosts: run job `{name}` there again, and promote that"
        ));
    }
    if job.pace.is_some() && entry.pace.is_none() {
        return Some(format!(
            "is from before job `{name}` had batches: run the job there again, and promote that"
        ));
    }
    None
}

fn job_run(state: &State, job: &Job, entry: &HistoryEntry, start: &StartJob, cluster: &Name) -> JobRun {
    let source = start.choices.source.clone();
    let kind = source.as_ref().map(|source| source.kind);
    let mut choices = JobChoices { source, hosts: start.choices.hosts.clone(), ..JobChoices::default() };
    choices.is_fast = start.choices.is_fast;
    choices.reference.clone_from(&entry.release.reference);
    if job.cluster.is_none() {
        choices.hosts.cluster = Some(cluster.clone());
    }
    let mut run = JobRun {
        name: start.job.clone(),
        cluster: job.cluster.clone(),
        overlap: job.overlap,
        with: values(job, entry, start),
        choices,
        pace: steps::pace(job, entry),
        is_continued: false,
        queues_by_cluster: job.queues_by_cluster,
    };
    // Neither a full queue nor a run in another cluster holds up a rollback.
    match kind {
        Some(SourceKind::Rollback) => {
            run.overlap = Overlap::Allow;
            run.queues_by_cluster = true;
        }
        Some(SourceKind::AutomaticRollback(failed)) => {
            run.overlap = Overlap::Allow;
            // The rollback queues like the failed run, so only runs that waited for that run wait for the rollback. Other runs may be
            // in the middle of a batch.
            run.queues_by_cluster = state.job_of(failed).is_some_and(|job| job.queues_by_cluster);
        }
        Some(SourceKind::Promotion) | None => {}
    }
    run
}

fn missing_among(
    state: &State,
    entry: &HistoryEntry,
    needed: impl Iterator<Item = (Kind, Name)>,
) -> BTreeSet<String> {
    let deleted = needed.filter(|(kind, name)| state.object(*kind, name).is_none());
    let mut missing: BTreeSet<String> =
        deleted.map(|(kind, name)| format!("{} `{name}`", state.noun(kind))).collect();
    if releases::has_lost_pins(state, entry) {
        missing.insert("its pinned files".to_string());
    }
    missing
}
