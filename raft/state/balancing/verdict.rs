//! Reads a host's [`Verdict`] from what the planner and the provider have stored. Membership and capacity are computed from that verdict
//! and from cordons and drains, so a cordon or a drain takes effect in the log entry that sets it.

use std::collections::BTreeSet;
use std::sync::Arc;

use rscaler_model::health::{CheckResult, Health, HealthGate, Verdict};
use rscaler_model::{Machine, MachineStage, Name, ReplaceReason};

use super::Absence;
use super::host::Host;
use crate::State;

pub(crate) fn health(row: &Host, machine: Option<&Arc<Machine>>) -> Health {
    let application = machine.map_or(row.application, |machine| machine.application);
    Health {
        health_gate: row.health_gate,
        failing_since: application.failing_since,
        is_unhealthy: application.is_unhealthy,
        is_proven: application.is_proven,
        notes: row.notes,
    }
}

pub(crate) fn of(state: &State, host: &Name) -> Verdict {
    of_rows(state, host, state.balancing.host(host), state.machine(host))
}

pub(crate) fn of_rows(state: &State, host: &Name, row: &Host, machine: Option<&Arc<Machine>>) -> Verdict {
    if let Some(verdict) = out_of_service(row, machine) {
        return verdict;
    }
    let health = health(row, machine);
    let last_check = health.notes.last_check;
    let has_fault = health.failing_since.is_some()
        || last_check.is_some_and(|result| result != CheckResult::Passed)
        || machine.is_some_and(|machine| machine.is_failing() || machine.application.is_retiring)
        || machine.is_none() && has_failing_reading(state, host) && state.reachability(host).is_silent();
    if has_fault {
        return Verdict::Suspect;
    }
    let has_passed = health.is_proven || last_check.is_some();
    if !has_passed && machine.is_some_and(|machine| state.checks_health(&machine.cluster)) {
        return Verdict::Unconfirmed;
    }
    Verdict::Healthy
}

/// Returns the host's verdict if that verdict keeps the host out of service.
fn out_of_service(row: &Host, machine: Option<&Arc<Machine>>) -> Option<Verdict> {
    let of_check = row.health_gate.map(|(health_gate, _)| match health_gate {
        HealthGate::New => Verdict::Untried,
        HealthGate::Returning => Verdict::Returning,
        HealthGate::Unhealthy => Verdict::Unhealthy,
        HealthGate::Silent => Verdict::Silent,
    });
    let Some(machine) = machine.filter(|machine| machine.stage == MachineStage::InService) else {
        return of_check;
    };
    if is_given_up_for_dead(machine) || row.notes.is_dead && machine.is_failing() {
        return Some(Verdict::Dead);
    }
    let is_rejected =
        machine.facts.as_ref().is_some_and(|facts| facts.unhealthy) && !machine.application.is_retiring;
    of_check.into_iter().chain(is_rejected.then_some(Verdict::Rejected)).min()
}

pub(crate) fn absences<'a>(state: &'a State, host: &Name) -> Vec<Absence<'a>> {
    let row = state.balancing.host(host);
    let machine = state.machine(host);
    let mut all = Vec::from_iter(state.cordon(host).map(Absence::Cordoned));
    all.extend(row.turn.filter(|turn| turn.is_drained).map(|turn| Absence::Drained(turn.run)));
    all.extend(row.stranding.as_ref().map(|stranding| Absence::Stranded(stranding.run, &stranding.job)));
    match machine.map(|machine| machine.stage) {
        None | Some(MachineStage::InService) => {}
        Some(MachineStage::Leaving) => all.push(Absence::Leaving),
        Some(_) => all.push(Absence::SettingUp),
    }
    all.extend(row.backlog.as_ref().map(|backlog| Absence::Outdated(backlog.failure.as_deref())));
    all.extend(out_of_service(row, machine).map(|verdict| match verdict {
        Verdict::Untried => Absence::Untried,
        Verdict::Returning => Absence::Unproven,
        Verdict::Unhealthy => Absence::Unhealthy,
        Verdict::Silent => Absence::Silent,
        _ => Absence::Failed,
    }));
    if all.is_empty() && state.is_out_until_identified(host) {
        all.push(Absence::Untried);
    }
    all
}

pub(crate) fn members<'a>(state: &'a State, cluster: &Name) -> BTreeSet<&'a Name> {
    state.objects.nodes().get(cluster).into_iter().flatten().filter(|host| is_member(state, host)).collect()
}

/// Whether a host should get requests. A cordon, a set-up or a removal excludes it at once. With any other absence, it stays a member only
/// if the planner's guard keeps it.
pub(crate) fn is_member(state: &State, host: &Name) -> bool {
    absences(state, host).into_iter().all(|absence| match absence {
        Absence::Cordoned(_) | Absence::SettingUp => false,
        // The host stays a member if a run has only reserved it, and the step that removes it has not run.
        Absence::Leaving => state
            .machine(host)
            .and_then(|machine| machine.run)
            .is_some_and(|run| state.has_skipped(run, host)),
        _ => is_kept(state, host),
    })
}

/// Whether the planner keeps a host in the balancers although it is out of service.
pub fn is_kept(state: &State, host: &Name) -> bool {
    state.balancing.host(host).notes.is_needed
}

/// Stops keeping a host in the balancers, so that the planner's guard decides again. The host's reason to be out of service has changed.
pub(crate) fn stop_keeping(state: &mut State, host: &Name) {
    state.balancing.change_host(host, |row| row.notes.is_needed = false);
}

/// Whether the balancers of a new host, those at AWS included, have other hosts to send requests to.
pub(crate) fn has_other_members(state: &State, cluster: &Name, host: &Name) -> bool {
    // After a restore, the balancers may have members although the backup knows none.
    let is_restored =
        super::balancers::records(state, cluster).any(|record| record.baseline.configuration.is_none());
    super::balancers::has_members(state, cluster)
        || (is_restored || state.may_drain(host))
            && state.nodes_of(cluster).any(|other| other != host && is_member(state, other))
}

/// Whether a host is cordoned, stranded or outdated.
pub(crate) fn is_out_by_order(state: &State, host: &Name) -> bool {
    let row = state.balancing.host(host);
    row.backlog.is_some() || row.stranding.is_some() || state.cordon(host).is_some()
}

/// Returns whether a host counts towards the desired size of its cluster.
pub(crate) fn is_capacity(state: &State, host: &Name) -> bool {
    is_expected_to_serve(state.balancing.host(host), state.machine(host)) && !is_out_by_order(state, host)
}

/// Whether a host serves or should serve soon. That includes a new host and a host in a job's batch.
pub(crate) fn is_expected_to_serve(row: &Host, machine: Option<&Arc<Machine>>) -> bool {
    matches!(out_of_service(row, machine), None | Some(Verdict::Untried)) || row.turn.is_some()
}

pub(crate) fn has_fault(state: &State, host: &Name) -> bool {
    let verdict = of(state, host);
    verdict.is_broken() || verdict == Verdict::Suspect
}

/// Whether a machine is healthy, and has passed its cluster's health check after its warm-up.
pub(crate) fn is_proven(state: &State, cluster: &Name, host: &Name) -> bool {
    of(state, host) == Verdict::Healthy
        && (state.application(host).is_proven || !state.checks_health(cluster))
}

/// Returns the cluster size that is compared with the policy's `min` if a person removes `host`. Removing a broken host costs no capacity.
pub(crate) fn size_before_removal(state: &State, cluster: &Name, host: &Name) -> u32 {
    let is_uncounted = !of(state, host).may_serve() && !is_capacity(state, host);
    state.size_of(cluster).serving + u32::from(is_uncounted)
}

pub(crate) fn has_failing_reading(state: &State, host: &Name) -> bool {
    state.troubled_checks_after(Some(host), None).any(|(_, check)| check.failure.is_some())
}

/// Whether the planner needs to know if a host was read, and not only whether `unhealthy` names it.
pub(crate) fn needs_reading(state: &State, host: &Name) -> bool {
    of(state, host) != Verdict::Healthy
        || has_failing_reading(state, host)
        || state.machine(host).is_some_and(|machine| !machine.application.is_proven)
}

/// Whether a host is new, or its last result of the health check is in doubt.
pub fn awaits_proof(state: &State, host: &Name) -> bool {
    let row = state.balancing.host(host);
    matches!(
        (row.health_gate, row.notes.last_check),
        (Some((HealthGate::New, _)), _) | (_, Some(CheckResult::Unreadable))
    )
}

/// Whether a machine is being replaced because nothing can run there any more.
pub(crate) fn is_given_up_for_dead(machine: &Machine) -> bool {
    matches!(machine.replace, Some(ReplaceReason::Unreachable | ReplaceReason::Impaired))
}

/// Whether a host is cordoned or stranded.
pub(crate) fn has_orders(state: &State, node: &Name) -> bool {
    state.cordon(node).is_some() || state.balancing.host(node).stranding.is_some()
}
