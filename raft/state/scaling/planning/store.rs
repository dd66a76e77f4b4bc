//! Stores the planner's changes of a cluster, and begins their runs. Nothing here decides whether a change is right.

use rscaler_command::cluster_changes::ClusterChange;
use rscaler_model::health::Health;
use rscaler_model::{Actor, MachineStage, Name};

use crate::history::NewFact;
use crate::releases::{catch_up, difference, installed, key_changes};
use crate::scaling::removals::REMOVAL_PAUSE;
use crate::{Notice, State};

pub(crate) fn store(state: &mut State, cluster: &Name, changes: &[ClusterChange]) {
    let now = state.clock().wall;
    for change in changes {
        match change {
            ClusterChange::SetHealth(host, health) => set_health(state, host, health),
            ClusterChange::SetRecord(host, record) => set_record(state, host, record),
            ClusterChange::Mark(host, mark) => state.change_machine(host, |machine| machine.replace = *mark),
            ClusterChange::Record(host, kind, cause) => {
                state.record(Actor::System, NewFact::new(*kind).cause(*cause).host(host).cluster(cluster));
            }
            ClusterChange::Launch(reason) => launch(state, cluster, reason),
            ClusterChange::NoteLaunch(None) => state.reset_launch_backoff(cluster),
            ClusterChange::NoteLaunch(Some(failure)) => state.node_failed(cluster, failure.clone()),
            ClusterChange::CancelLaunch(host) => {
                if let Some(run) = state
                    .machine(host)
                    .filter(|machine| machine.instance.is_none())
                    .and_then(|machine| machine.run)
                {
                    // This fails only if the run has ended.
                    let _ = state.cancel_run(run);
                }
            }
            ClusterChange::Remove(host, reason) => remove(state, host, reason),
            ClusterChange::CancelRemoval(host) => {
                if let Some(run) = state.reversible_removal(host) {
                    state.reverse_removal(host, run);
                }
            }
            ClusterChange::RestartUnreachable(host) => {
                state
                    .change_machine(host, |machine| machine.unreachable = machine.unreachable.and(Some(now)));
            }
            ClusterChange::ConfirmHosts => _ = crate::ownership::go_on(state, cluster),
            ClusterChange::EndRenewal => state.change_scaling(cluster, |row| row.renewal = None),
            ClusterChange::AcceptRelease(number) => difference::accept_incomplete(state, cluster, *number),
            ClusterChange::Install(host, number) => catch_up::install(state, cluster, host, *number),
            ClusterChange::FailInstall { host, retry_at, replaces } => {
                catch_up::fail(state, cluster, host, *retry_at, *replaces);
            }
            ClusterChange::Readmit(host) => state.caught_up(host, cluster),
            ClusterChange::ConfirmMachine(host) => key_changes::confirm(state, host),
            ClusterChange::NoteRebuild(host) => installed::note_rebuild(state, host),
        }
    }
    state.notify(Notice::Scaling(cluster.clone()));
}

fn set_health(state: &mut State, host: &Name, health: &Health) {
    if state.node(host).is_none() {
        return;
    }
    state.change_application(host, |application| {
        application.failing_since = health.failing_since;
        application.is_unhealthy = health.is_unhealthy;
        application.is_proven = health.is_proven;
    });
    state.balancing.change_host(host, |row| {
        row.health_gate = health.health_gate;
        row.notes = health.notes;
    });
    state.notify(Notice::Machine(host.clone()));
}

fn set_record(state: &mut State, host: &Name, record: &[u8]) {
    if state.node(host).is_some() {
        state.balancing.change_host(host, |row| row.record = record.to_vec());
    }
}

fn launch(state: &mut State, cluster: &Name, reason: &str) {
    // Skip the launch during a backoff, which means that an earlier launch of the same plan was refused.
    if state.scaling(cluster).is_none_or(|row| row.not_before > state.clock().elapsed) {
        return;
    }
    let Some(action) = state.policy_of(cluster).map(|(_, policy)| policy.deploy.clone()) else { return };
    if let Err(refused) = state.begin_deployment(cluster, &action, reason) {
        state.put_off(cluster, &refused.message);
    }
}

fn remove(state: &mut State, host: &Name, reason: &str) {
    if state.machine(host).is_none_or(|machine| machine.stage != MachineStage::InService) {
        return;
    }
    if !state.remove_machine(host, reason) {
        // Without a pause, the planner would propose the removal again at once.
        let retry = state.clock().elapsed + REMOVAL_PAUSE;
        state.change_machine(host, |machine| machine.not_before = retry);
    }
}
