//! Stores what has happened to the machines of a provider since the backup.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::{Disowned, Inquiry, asks_about_others};
use crate::State;
use crate::history::NewFact;
use crate::scaling::tables::MachineRow;
use crate::text::shorten;
use rscaler_command::Rejection;
use rscaler_command::restore::{Difference, LaunchedMachine, ProviderAnswer};
use rscaler_model::{
    Actor, Application, Elapsed, FactType, Kind, Machine, MachineFacts, MachineSource, MachineStage, Name,
    RunId,
};

/// The [`Machine::made_by`] of a machine that was launched since the backup. No run has this id.
pub const UNKNOWN_RUN: RunId = RunId(0);

/// The machines of this control plane, and the disowned ones.
pub fn known_machines(state: &State) -> impl Iterator<Item = (&Name, &Arc<Machine>)> {
    let disowned =
        state.scaling.disowned.iter().filter_map(|(node, _)| Some((node, state.backed_up_machine(node)?)));
    state.machines().chain(disowned)
}

/// Returns the ids of the disowned machines whose hosts a person has deleted or moved. These machines must not be added again.
pub fn dismissed_instances(state: &State) -> BTreeSet<&str> {
    let dismissed = state.scaling.disowned.iter().filter(|(node, _)| state.backed_up_machine(node).is_none());
    dismissed.filter_map(|(_, disowned)| disowned.row.machine.instance.as_deref()).collect()
}

/// Whether a host or a dismissed machine has this name.
pub fn is_name_used(state: &State, name: &Name) -> bool {
    state.node(name).is_some() || state.scaling.disowned.contains(name)
}

/// Applies the differences that a provider has reported. Stops at the first one that can't be stored.
pub(super) fn apply(
    state: &mut State,
    index: u64,
    source: &MachineSource,
    inquiry: &mut Inquiry,
    differences: &[Difference],
) -> Result<(), Rejection> {
    for difference in differences.iter().take(ProviderAnswer::DIFFERENCES_MAX) {
        match difference {
            Difference::Gone(instance) => {
                if let Some(node) = node_of(state, source, instance) {
                    remove(state, &node);
                }
            }
            Difference::Moved(instance, hostname) => {
                if let Some(node) = node_of(state, source, instance) {
                    state.move_node(index, &node, hostname);
                }
            }
            Difference::Launched(found) if node_of(state, source, &found.instance).is_some() => {}
            Difference::Launched(found) => {
                let node_uid = put_node(state, index, found)?;
                inquiry.clusters.insert(found.cluster.clone());
                let row = row_of(state, source, found);
                if inquiry.is_reclaimed {
                    state.reclaim(&found.node, &row);
                } else if asks_about_others(state) {
                    state.scaling.disowned.insert(found.node.clone(), Disowned { node_uid, row });
                }
            }
        }
    }
    Ok(())
}

fn node_of(state: &State, source: &MachineSource, instance: &str) -> Option<Name> {
    known_machines(state)
        .find(|(_, machine)| machine.source == *source && machine.instance.as_deref() == Some(instance))
        .map(|(node, _)| node.clone())
}

/// Forgets a machine that is gone, and deletes its host. No steps of a `remove-node` action are run: the original control plane has run
/// them, and the name may belong to another machine by now.
fn remove(state: &mut State, node: &Name) {
    if let Some(disowned) = state.scaling.disowned.remove(node)
        && state.machine(node).is_none()
    {
        // Restore the machine's row first. The host is then removed like that of any other machine, and an outdated inventory does not add
        // it again.
        state.reclaim(node, &disowned.row);
    }
    let reason = "it was deleted since the backup, or never came into service";
    state.forget_machine(node, NewFact::new(FactType::MachineGone).reason(reason));
}

/// Creates the host of a machine, unless a person or an inventory has added it. Returns its uid.
fn put_node(state: &mut State, index: u64, found: &LaunchedMachine) -> Result<u64, Rejection> {
    let name = &found.node;
    let is_another =
        state.node(name).is_some_and(|node| node.hostname != found.hostname || node.cluster != found.cluster);
    if is_another || state.machine(name).or(state.backed_up_machine(name)).is_some() {
        return Err(Rejection::conflict(format!("the name `{name}` is taken")));
    }
    if state.node(name).is_none() {
        let action = state
            .action(&found.deploy)
            .cloned()
            .ok_or_else(|| Rejection::not_found("action", &found.deploy))?;
        state.put_deployed_node(index, name, &action, &found.cluster, &found.hostname, found.port)?;
        state.balancing.change_host(name, |host| {
            host.backlog = None;
            host.application.is_proven = true;
        });
        if !found.host_keys.is_empty() {
            state.set_host_keys(&Actor::System.into(), name, &found.host_keys)?;
        }
        state.record(Actor::System, NewFact::new(FactType::HostInService).host(name));
    }
    state
        .object(Kind::Node, name)
        .map(|object| object.meta.uid)
        .ok_or_else(|| Rejection::not_found(state.noun(Kind::Node), name))
}

/// Returns the number of the last release before the restore. The original control plane has given its machines this release or a later
/// one, so they lack only the releases since the restore.
fn last_backed_up_release(state: &State, cluster: &Name) -> u64 {
    let lost_at = state.owners().inquiries.lost_at;
    match state.releases_of(cluster).iter().find(|release| release.at > lost_at) {
        Some(first_new) => first_new.number.saturating_sub(1),
        None => state.releases.count_of(cluster),
    }
}

fn row_of(state: &State, source: &MachineSource, found: &LaunchedMachine) -> MachineRow {
    let now = state.globals.clock.wall;
    let created = found.started.map_or(now, |started| started.min(now));
    let release = last_backed_up_release(state, &found.cluster);
    let machine = Machine {
        cluster: found.cluster.clone(),
        source: source.clone(),
        // An unfinished machine gets an earlier stage, because reclaiming then marks it for replacement.
        stage: if found.is_unfinished { MachineStage::Configured } else { MachineStage::InService },
        since: created,
        created,
        made_by: UNKNOWN_RUN,
        run: None,
        token: Some(shorten(&found.token, Machine::TEXT_BYTES_MAX)),
        instance: Some(shorten(&found.instance, Machine::TEXT_BYTES_MAX)),
        details: shorten(&found.details, Machine::TEXT_BYTES_MAX),
        failures: 0,
        not_before: Elapsed(0),
        unreachable: None,
        unreached_by: BTreeSet::new(),
        impaired: false,
        replace: None,
        facts: None,
        // Mark the machine as proven: it has served and may have work, so it must not be deleted like one that never worked.
        application: Application { release, is_proven: true, ..Application::default() },
    };
    let facts = MachineFacts { registered: Some(found.registered.clone()), ..MachineFacts::default() };
    MachineRow { facts: Some(Arc::new(facts)), ..machine.into() }
}
