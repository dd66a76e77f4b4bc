//! Tracks whether the recorded release of a host is confirmed, or may differ from what is installed.

use std::collections::BTreeMap;

use rscaler_model::{FailureKind, Name, Run, TaskId};

use super::{difference, history, results, versioned};
use crate::balancing::host::{HostRelease, Unconfirmed};
use crate::identity::awaits_key;
use crate::{Notice, State};

impl std::fmt::Display for Unconfirmed {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Unconfirmed::Changing(run) => write!(f, "run {run} is changing it"),
            Unconfirmed::RolledBack(run) => write!(f, "a rollback step of run {run} has worked there"),
            Unconfirmed::Joined(run) => write!(f, "it was added or renamed during run {run}"),
            Unconfirmed::OtherInput(run) => {
                write!(f, "a file, project or result in run {run} differed from that of the release")
            }
            Unconfirmed::SkippedStep(run) => {
                write!(f, "the rollback in run {run} has skipped a step there that has no `on_rollback`")
            }
            Unconfirmed::Restored => f.write_str("the control plane was restored from a backup"),
            Unconfirmed::KeyChanged => f.write_str("its SSH key or its address has changed"),
        }
    }
}

/// Returns why a host may not have the release of a job that [`State::releases_on`] reports.
pub fn unconfirmed(state: &State, host: &Name, job: &Name) -> Option<Unconfirmed> {
    let cluster = &state.node(host)?.cluster;
    if let Some(run) = super::open_runs(state, cluster, job).find(|run| has_reached(state, run, host)) {
        return Some(Unconfirmed::Changing(run.id));
    }
    if let Some((run, _)) = state.application(host).catch_up
        && state.job_of(run).is_some_and(|running| running.name == *job)
    {
        return Some(Unconfirmed::Changing(run));
    }
    let stored = state.releases_on(host).get(job)?.unconfirmed;
    let shows_other_key =
        state.checks_of(host).any(|(_, check)| matches!(check.failure, Some((FailureKind::HostKey, _))));
    let may_be_other_machine = shows_other_key || awaits_key(state, host);
    stored.or(may_be_other_machine.then_some(Unconfirmed::KeyChanged))
}

/// Whether a host was added or renamed after a run had begun to change hosts, and does not catch up by itself.
pub(crate) fn has_joined_during(state: &State, run: &Run, host: &Name) -> bool {
    let first = state.first_task_on_members(run).and_then(|first| state.task(first));
    !difference::is_kept_current(state, host) && first.is_some_and(|first| !state.was_there_for(host, first))
}

pub(crate) fn has_reached(state: &State, run: &Run, host: &Name) -> bool {
    if has_joined_during(state, run, host) {
        return true;
    }
    let steps = match &run.rollout {
        Some(rollout) if rollout.hosts.contains_key(host) => return versioned::is_changing(state, run, host),
        Some(_) => results::unbatched_work(state, run),
        None => run.steps.iter().filter(|step| state.is_step_for_members(step)).collect(),
    };
    steps.iter().any(|step| step.has_tasks() && state.start_filter(run, &step.target)(host))
}

/// The hosts whose release stays unconfirmed until its job runs there, by the job and the reason.
pub fn unconfirmed_hosts<'a>(
    state: &'a State,
    cluster: &'a Name,
) -> BTreeMap<(&'a Name, Unconfirmed), Vec<&'a Name>> {
    let mut found = BTreeMap::<_, Vec<&Name>>::new();
    for host in state.nodes_of(cluster) {
        for (job, has) in state.releases_on(host) {
            if let Some(why) = has.unconfirmed {
                found.entry((job, why)).or_default().push(host);
            }
        }
    }
    found
}

/// Marks a host's release of a job as unconfirmed. If the host has no record and its cluster wants a release of the job, it gets a record
/// without values.
pub(super) fn unconfirm(state: &mut State, host: &Name, job: &Name, why: Unconfirmed) {
    let wanted = state.node(host).and_then(|node| history::wanted(state, &node.cluster, job));
    let blank = wanted.map(|release| HostRelease {
        run: release.run,
        values: String::new(),
        is_whole: false,
        unconfirmed: None,
    });
    let Some(mut has) = state.releases_on(host).get(job).cloned().or(blank) else { return };
    // Never replace `Restored` with another reason, because it also prevents older releases from being installed on the host.
    if has.unconfirmed != Some(Unconfirmed::Restored) {
        has.unconfirmed = Some(why);
    }
    state.balancing.change_host(host, |row| _ = row.releases.insert(job.clone(), has));
    state.notify(Notice::Machine(host.clone()));
}

/// Marks the releases of all hosts as unconfirmed. A restore calls this, because any host may have got a later release since the backup.
pub(super) fn unconfirm_all(state: &mut State) {
    for cluster in Vec::from_iter(state.releases.by_cluster.iter().map(|(cluster, _)| cluster.clone())) {
        for job in Vec::from_iter(history::incomplete(state, &cluster).map(|release| release.job.clone())) {
            history::abandon(state, &cluster, &job);
        }
        for host in Vec::from_iter(state.nodes_of(&cluster).cloned()) {
            let installed = state.releases_on(&host);
            let wanted = state
                .releases_of(&cluster)
                .iter()
                .filter(|release| difference::is_for(state, release, &host));
            let mut jobs: Vec<Name> = wanted.map(|release| release.job.clone()).collect();
            let may_be_bare = jobs.iter().any(|job| installed.get(job).is_none_or(|has| !has.is_whole));
            jobs.extend(installed.keys().cloned());
            for job in jobs {
                unconfirm(state, &host, &job, Unconfirmed::Restored);
            }
            state.balancing.change_host(&host, |row| row.install_failure = None);
            // An outdated host has probably caught up since, and serves.
            if !may_be_bare {
                state.caught_up(&host, &cluster);
            }
        }
    }
}

/// Treats a host as new, because another machine has its name. Whatever open runs have installed so far went to the old one.
pub(crate) fn note_rebuild(state: &mut State, host: &Name) {
    let last_task = TaskId(state.globals.next_task);
    state.balancing.change_host(host, |row| row.application.serves_after = Some(last_task));
    state.change_application(host, |application| {
        application.release = 0;
        application.catch_up = application.catch_up.map(|(run, _)| (run, 0));
    });
    take_releases(state, host);
}

pub(super) fn is_rebuilt(state: &State, host: &Name) -> bool {
    state.balancing.host(host).application.serves_after.is_some()
}

/// Forgets the installed releases of a host, so that it gets them as a new host does.
pub(crate) fn take_releases(state: &mut State, node: &Name) {
    let Some(cluster) = state.node(node).map(|host| host.cluster.clone()) else { return };
    state.change_service_row(node, |host| {
        host.releases.clear();
        host.key_change = None;
        host.application.release = 0;
    });
    state.await_releases(&cluster, node);
}
