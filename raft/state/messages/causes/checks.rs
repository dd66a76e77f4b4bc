//! What the last readings say about a check, its host, and the path to that host.

use std::time::Duration;

use rscaler_command::built_in::BuiltIn;
use rscaler_model::{Alert, CheckStatus, CounterSource, FailureKind, Name, ScrapeCounter, Timestamp};
use rscaler_util::encodings::SshFailure;

use super::components::{Failure, Role};
use crate::State;
use crate::incidents::server_of;
use crate::samples::reachability::COMPARED_MAX;
use crate::samples::{is_plugin, ssh_outages};

/// The planner sees a failed reading within this time, also across a change of leader.
const NOTICED_WITHIN: Duration = Duration::from_secs(90);

/// Whether an alert is about one check, server or site. The checks that fail with their host share the host's incident.
pub fn has_own_incident(state: &State, trigger: &Name, alert: &Alert) -> bool {
    let role = Role::of(state, trigger);
    let is_of_host = match (Failure::of(state, role, alert, alert.signal.as_ref()), &alert.node) {
        (Some(Failure::Check(counter)), Some(node)) => fails_with_host(state, node, &counter),
        (Some(Failure::Host), _) => true,
        _ => false,
    };
    if is_of_host {
        return false;
    }
    match role {
        Role::CheckFails => true,
        Role::ServerDown | Role::OfServer if server_of(alert).is_some() => true,
        Role::Conditions => Name::new(alert.label("counter")).is_ok_and(|counter| is_plugin(state, &counter)),
        // The result of a recording rule has no signal, but may have the labels of its probe.
        _ => {
            alert.signal.is_some()
                || trigger.as_str() == BuiltIn::CertificateEnds.as_str()
                || alert.label("instance").contains("://")
                || Name::new(alert.label("job")).is_ok_and(|counter| probe(state, &counter).is_some())
        }
    }
}

/// Whether a check fails because of its host. The JVMs and exporters of a dead host can't answer either, but a refused login or
/// a dead jump host stops only the checks that use SSH.
pub fn fails_with_host(state: &State, node: &Name, counter: &Name) -> bool {
    let Some((kind, why)) = status(state, node, counter).and_then(|status| status.failure.as_ref()) else {
        return false;
    };
    if kind.is_of_ssh() {
        return true;
    }
    let Some(fault) = state.reachability(node).ssh_fault else { return false };
    if SshFailure::read(why).is_some() {
        return true;
    }
    let is_unanswered = probe(state, counter).is_some()
        || matches!(kind, FailureKind::JvmUnreachable | FailureKind::Http | FailureKind::TimedOut);
    let is_direct = state.counter(counter).is_some_and(|spec| spec.needs_only_hostname());
    if is_direct && is_behind_failing_jump(state, node) || ssh_outages::is_survivor(state, node, counter) {
        return false;
    }
    is_unanswered && fault == FailureKind::Unreachable
}

/// Whether an alert about the counter `own` counts as an outage of the whole host for the check `other`, as `up{job="linux"} == 0` does.
pub(in crate::messages) fn stands_for_host(state: &State, own: &Name, other: &Name) -> bool {
    is_linux(state, own) && !is_linux(state, other)
}

fn is_linux(state: &State, name: &Name) -> bool {
    state.counter(name).is_some_and(|counter| matches!(counter.source, CounterSource::Linux(_)))
}

/// Whether the path to a host leads through a jump host that a person has cordoned, and that does not answer.
pub fn is_behind_cordoned_host(state: &State, node: &Name) -> bool {
    let mut cordoned = state.jumps(node).filter(|jump| state.cordon(jump).is_some());
    cordoned.any(|jump| {
        state.reachability(jump).ssh_fault.is_some() || state.reachability(node).failed_hop == Some(jump)
    })
}

/// Whether SSH to one of a host's jump hosts fails.
pub fn is_behind_failing_jump(state: &State, node: &Name) -> bool {
    state.jumps(node).any(|jump| state.reachability(jump).ssh_fault.is_some())
        || state.reachability(node).failed_hop.is_some()
}

/// The jump hosts of a node to which SSH fails, the outermost first. `blocking` is its [`crate::Reachability::failed_hop`].
pub(super) fn failing_jumps<'a>(state: &'a State, node: &Name, blocking: Option<&Name>) -> Vec<&'a Name> {
    let mut failing: Vec<&Name> = state
        .jumps(node)
        .filter(|jump| Some(*jump) == blocking || state.reachability(jump).ssh_fault.is_some())
        .collect();
    failing.reverse();
    failing
}

/// Returns the jump hosts of a host to which SSH fails, followed by the host itself.
pub(in crate::messages) fn failing_path<'a>(
    state: &'a State,
    node: &'a Name,
) -> impl Iterator<Item = &'a Name> {
    failing_jumps(state, node, state.reachability(node).failed_hop).into_iter().chain([node])
}

/// Returns the status of a check's last reading. Returns `None` if the reading had no problem.
pub(super) fn status<'a>(state: &'a State, node: &Name, counter: &Name) -> Option<&'a CheckStatus> {
    let status: &CheckStatus = state.samples.checks().get(&(node.clone(), counter.clone()))?;
    (!status.is_calm()).then_some(status)
}

/// Estimates when a failing check last succeeded; the true time is not earlier. `None` if its failures are not counted, as for a probe.
pub(in crate::messages) fn worked_at(state: &State, node: &Name, counter: &Name) -> Option<Timestamp> {
    let status = status(state, node, counter).filter(|status| status.failures_in_row > 0)?;
    let counter = state.counter(counter)?;
    let reading = counter.interval + counter.timeout;
    Some(status.last - reading.saturating_mul(status.failures_in_row.saturating_add(1)))
}

/// Returns the time of the last good reading of a probe that has just begun to fail. `apply` must not call this, because peers keep
/// different samples in memory.
pub(super) fn recent_pass(state: &State, node: &Name, counter: &Name) -> Option<Timestamp> {
    probe(state, counter)?;
    let from = state.clock().wall - state.counter(counter)?.interval - NOTICED_WITHIN;
    let store = state.series();
    let mut series = store.of_counter_on(counter.as_str(), node.as_str());
    series.retain(|id| store.key(*id).is_some_and(|key| key.parts().metric() == "probe_success"));
    let samples = series.into_iter().flat_map(|id| store.window(id, from.0, i64::MAX));
    samples.filter(|(_, value)| *value == 1.0).map(|(at, _)| Timestamp(at)).max()
}

/// Estimates when SSH to a failing host last worked; the true time is not earlier.
pub(super) fn ssh_worked_at(state: &State, node: &Name) -> Option<Timestamp> {
    let failed = state
        .troubled_checks_after(Some(node), None)
        .filter(|(_, status)| status.failure.as_ref().is_some_and(|(kind, _)| kind.is_of_ssh()));
    failed.take(COMPARED_MAX).filter_map(|((_, counter), _)| worked_at(state, node, counter)).max()
}

/// Returns the latest time at which a check's present series of failures can have begun.
pub(super) fn failing_since(state: &State, node: &Name, counter: &Name) -> Option<Timestamp> {
    let status = status(state, node, counter)?;
    let earlier_failures = status.failures_in_row.checked_sub(1)?;
    Some(status.last - state.counter(counter)?.interval.saturating_mul(earlier_failures))
}

pub(super) fn probe<'a>(state: &'a State, counter: &Name) -> Option<&'a ScrapeCounter> {
    let CounterSource::Scrape(scrape) = &state.counter(counter)?.source else { return None };
    let scrape: &ScrapeCounter = scrape;
    scrape.probe.then_some(scrape)
}

/// The label `instance` of a probe's series.
pub fn site(state: &State, node: Option<&Name>, counter: &Name) -> Option<String> {
    let probe = probe(state, counter)?;
    let pattern = probe.options().instance.as_deref().unwrap_or(probe.url.trim_start_matches("tcp://"));
    let Some(node) = node else { return Some(pattern.to_string()) };
    let host = &state.node(node)?.hostname;
    let host = if host.contains(':') && !host.starts_with('[') { format!("[{host}]") } else { host.clone() };
    Some(pattern.replace("{node}", node.as_str()).replace(ScrapeCounter::HOST, &host))
}
