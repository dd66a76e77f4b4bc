//! Copies the releases of a cluster into the planner's input.

use rscaler_decide::observed_releases::{FailedInstall, IncompleteRelease, LaggingHost, Releases};
use rscaler_model::holds::StepWait;
use rscaler_model::{Elapsed, Name};

use super::{Release, difference, history, key_changes, versioned};
use crate::State;
use crate::balancing::drains::was_absent;
use crate::balancing::host::Unconfirmed;
use crate::scaling::ownership::awaits_provider;
use crate::target_groups::{must_leave_first, serves_after_failure};

/// Whether a cluster without machines or balancers has work for the planner.
pub(crate) fn needs_planner(state: &State, cluster: &Name) -> bool {
    state.releases.by_cluster.contains(cluster)
        && (history::incomplete(state, cluster).next().is_some()
            || state
                .nodes_of(cluster)
                .map(|host| state.balancing.host(host))
                .any(|row| row.backlog.is_some() || row.key_change.is_some()))
}

pub(crate) fn observe(state: &State, cluster: &Name) -> Releases {
    if !state.releases.by_cluster.contains(cluster) {
        return Releases::default();
    }
    let has_open_run = state.open_releases(cluster).any(|run| versioned::is_at_work(state, run));
    Releases {
        has_open_run,
        rekeyed: key_changes::observe(state, cluster),
        incomplete: history::incomplete(state, cluster)
            .map(|release| incomplete(state, cluster, release))
            .collect(),
        hosts: state
            .nodes_of(cluster)
            .filter_map(|host| lagging(state, cluster, host, has_open_run))
            .collect(),
    }
}

fn incomplete(state: &State, cluster: &Name, release: &Release) -> IncompleteRelease {
    let mut lacking = difference::lacking(state, cluster, release);
    for left_out in state.run(release.run).iter().flat_map(|run| &run.left_out) {
        lacking.remove(&left_out.node);
    }
    IncompleteRelease {
        number: release.number,
        is_rolled_back: state.run(release.run).is_some_and(|run| run.rollback_run.is_some()),
        is_lacking_on_live_host: lacking
            .iter()
            .any(|host| !state.is_out(host) && !was_absent(state, release.run, host)),
        has_healthy_host: state.nodes_of(cluster).any(|host| difference::works_with(state, host, release)),
    }
}

fn lagging(state: &State, cluster: &Name, host: &Name, has_open_run: bool) -> Option<LaggingHost> {
    let row = state.balancing.host(host);
    let next = difference::missing(state, cluster, host).first().copied();
    let is_installing = state.is_catching_up(host);
    if next.is_none() && !is_installing && row.backlog.is_none() && row.install_failure.is_none() {
        return None;
    }
    let wait = state.machine(host).and_then(|machine| state.step_wait(machine.run?));
    let installed = next.and_then(|release| row.releases.get(&release.job));
    let needs_drain = next.is_some_and(|release| difference::needs_drain(state, cluster, release));
    // A restored cluster counts all hosts as listed, and can't update its balancers yet. So ignore the listing until its provider has
    // answered.
    let is_listed = state.is_listed(cluster, host) && !awaits_provider(state, cluster);
    Some(LaggingHost {
        name: host.clone(),
        next: next.map(|release| release.number),
        may_be_ahead: installed.is_some_and(|installed| installed.unconfirmed == Some(Unconfirmed::Restored)),
        is_installing,
        is_in_release: versioned::is_busy_with_release(state, cluster, host),
        is_outdated: row.backlog.is_some(),
        is_stranded: row.stranding.is_some(),
        // A host that may inherit a cordon counts as silent until its SSH key is checked. The installation's own connection would reveal
        // the cordon too late.
        is_silent: state.reachability(host).is_silent() || state.may_inherit_orders(host),
        needs_drain,
        must_leave_first: row.backlog.is_some()
            && (needs_drain && is_listed || must_leave_first(state, cluster, host)),
        is_ready_for_service: match wait {
            Some(StepWait::OpenRelease(None)) => true,
            Some(StepWait::MachineCatchingUp(_) | StepWait::OpenRelease(_)) => !has_open_run,
            _ => false,
        },
        failure: row.install_failure.as_ref().map(|failure| FailedInstall {
            was_unreachable: failure.was_unreachable,
            count: row.backlog.as_ref().map_or(0, |backlog| backlog.failures).saturating_add(1),
            serves_until_retry: serves_after_failure(state, host),
        }),
        not_before: row.backlog.as_ref().map_or(Elapsed(0), |backlog| backlog.not_before),
    })
}
