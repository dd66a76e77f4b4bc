//! Moves the service state of a machine from one host to another. A host's *orders* are its cordon and its stranding.

use rscaler_model::health::HealthNotes;
use rscaler_model::{Application, Elapsed, Kind, Name, level};

use crate::State;
use crate::balancing::drains::Stranding;
use crate::balancing::host::Host;
use crate::releases::installed::note_rebuild;
use crate::scaling::dependent_rows::Stay;

/// Whether a job has the host in its batch, or installs a missed release on it.
pub(crate) fn is_busy(state: &State, node: &Name) -> bool {
    state.turn_of(node).is_some() || state.application(node).catch_up.is_some()
}

/// Whether an open run would lose the host if it were renamed now.
pub fn is_worked_on(state: &State, node: &Name) -> bool {
    state.turn_of(node).is_some() || state.is_catching_up(node)
}

/// Returns the job that has drained a host and would continue without it if the host left. A host that misses a release catches up, so
/// a release counts only while its step may still be running there.
pub(crate) fn unfinished_job(state: &State, node: &Name) -> Option<Stranding> {
    let turn = state.balancing.host(node).turn.filter(|turn| turn.is_drained)?;
    let run = state.run(turn.run)?;
    if let Some(cluster) = state.cluster_released_by(run)
        && (state.release_at_work_on(cluster, node).is_none() || state.level_in_log() < level::KEPT_MACHINES)
    {
        return None;
    }
    Some(Stranding { run: run.id, job: run.job.as_ref()?.name.clone() })
}

/// The health and the releases of a host, unless a job is changing them.
pub(crate) fn settled_service(state: &State, node: &Name) -> Option<Host> {
    (!is_busy(state, node)).then(|| state.balancing.host(node).clone())
}

/// Gives a renamed host its previous service state, if it is still in the same cluster and no job works on it.
pub(crate) fn continue_service(state: &mut State, node: &Name, stay: &Stay, service: &Host) {
    if is_in_cluster_of(state, node, stay) && !is_busy(state, node) {
        state.change_service_row(node, |host| host.clone_from(service));
    }
}

/// Gives a host the cordon and the stranding in `stay`. An existing cordon is kept. The stranding is given only in the cluster whose job
/// caused it.
pub(crate) fn give_orders(state: &mut State, node: &Name, stay: &Stay) {
    if let Some(cordon) = &stay.cordon
        && state.cordon(node).is_none()
    {
        state.change_service(node, |state| state.balancing.put_cordon(node, cordon.clone()));
        state.leave_out_waiting_tasks(node);
    }
    if stay.stranding.is_some() && is_in_cluster_of(state, node, stay) {
        state.change_service_row(node, |host| host.stranding.clone_from(&stay.stranding));
    }
}

/// Removes the cordon and the stranding in `stay` from a host. A cordon or stranding that was set later remains.
pub(crate) fn take_orders(state: &mut State, node: &Name, stay: &Stay) {
    if stay.cordon.is_some() && state.cordon(node) == stay.cordon.as_ref() {
        state.change_service(node, |state| state.balancing.remove_cordon(node));
        state.release_held_steps();
    }
    if stay.stranding.is_some() && state.balancing.host(node).stranding == stay.stranding {
        state.change_service_row(node, |host| host.stranding = None);
    }
}

/// Gives a host the installed releases in `stay`. Does nothing if a release has reached the host meanwhile, because that one is newer.
pub(crate) fn give_releases(state: &mut State, node: &Name, stay: &Stay) {
    if state.releases_on(node).is_empty() && !is_busy(state, node) {
        let stranding = state.balancing.host(node).stranding.clone();
        state.continue_stay(node, &Stay { stranding, ..stay.clone() }, false, true);
    }
}

/// Treats a host as if it had just been added, because another machine has taken its place.
pub(crate) fn start_as_new(state: &mut State, host: &Name) {
    let Some(cluster) = state.node(host).map(|node| node.cluster.clone()) else { return };
    state.balancing.change_host(host, |row| {
        row.health_gate = None;
        row.notes = HealthNotes::default();
        row.record.clear();
        row.install_failure = None;
        row.application = Application { catch_up: row.application.catch_up, ..Application::default() };
    });
    state.await_first_reading(&cluster, host);
    note_rebuild(state, host);
}

/// Sets when a host that lacks a release begins to install it.
pub(crate) fn catch_up_from(state: &mut State, node: &Name, time: Elapsed) {
    state.balancing.change_host(node, |host| {
        if let Some(backlog) = &mut host.backlog {
            backlog.not_before = time;
        }
    });
}

fn is_in_cluster_of(state: &State, node: &Name, stay: &Stay) -> bool {
    let cluster = state.node(node).and_then(|host| state.object(Kind::Cluster, &host.cluster));
    cluster.is_some_and(|cluster| cluster.meta.uid == stay.cluster_uid)
}
