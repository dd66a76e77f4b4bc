//! Feature level 12: `apply` decides which hosts get requests if none is in service.

use std::collections::BTreeSet;

use rscaler_model::Name;
use rscaler_model::health::{CheckResult, HealthGate};

use crate::balancing::verdict::has_failing_reading;
use crate::balancing::{balancers, verdict};
use crate::{Absence, State};

pub(super) fn absences<'a>(state: &'a State, host: &Name) -> Vec<Absence<'a>> {
    let row = state.balancing.host(host);
    let mut all = verdict::absences(state, host);
    // Like any machine, one that is not reclaimed yet must answer before it returns from a cordon.
    if all.is_empty()
        && row.notes.has_stand_in
        && state.disowned_machine(host).is_some()
        && state.reachability(host).is_silent()
    {
        all.push(Absence::Silent);
    }
    all
}

/// In which case a host gets requests. Each variant includes the ones before it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Tier {
    InService,
    /// No host is in service. The fault may be one that all share, or one of the health check.
    Fallback,
    /// No host that has ever worked answers.
    LastResort,
}

pub(super) fn members<'a>(state: &'a State, cluster: &Name) -> BTreeSet<&'a Name> {
    let hosts = state.objects.nodes().get(cluster).into_iter().flatten();
    let has_batch = state.has_batch_in(cluster) && hosts.clone().any(|host| state.is_drained_by_job(host));
    let mut tiers = Vec::new();
    for host in hosts {
        // A job that repairs stranded hosts must not send requests to those that it has not reached.
        if !has_batch || state.balancing.host(host).stranding.is_none() {
            tiers.extend(tier(state, host).map(|tier| (host, tier)));
        }
    }
    let best = tiers.iter().map(|(_, tier)| *tier).min();
    tiers.retain(|(host, tier)| Some(*tier) == best || is_needed(state, host));
    tiers.into_iter().map(|(host, _)| host).collect()
}

/// Whether a host that is out of service would probably serve nothing. An overload can make readings fail, too, so for a host
/// that has worked until it left, only silence counts, or a reading that the planner has seen fail without requests.
fn seems_down(state: &State, host: &Name) -> bool {
    if !has_failing_reading(state, host) {
        return false;
    }
    let row = state.balancing.host(host);
    // A machine that was found after a restore counts as proven, although it may never have passed the check.
    let has_failed_from_start = matches!(row.health_gate, Some((HealthGate::Unhealthy, _)))
        && row.notes.last_check == Some(CheckResult::Failed)
        && row.notes.left_at.is_none();
    let fails_without_requests = matches!(row.health_gate, Some((HealthGate::Unhealthy, _)))
        && row.notes.last_check == Some(CheckResult::Unreadable);
    state.reachability(host).is_silent()
        || fails_without_requests
        || has_failed_from_start
        || matches!(row.health_gate, Some((HealthGate::Returning, _)))
        || state.machine(host).is_some_and(|machine| !machine.application.is_proven)
}

/// Whether the balancers of a new host, those at AWS included, have other hosts to send requests to.
pub(super) fn has_other_members(state: &State, cluster: &Name, host: &Name) -> bool {
    let mut others = state.nodes_of(cluster).filter(|other| *other != host);
    // After a restore, the balancers may have members although the backup knows none.
    let is_restored = balancers::records(state, cluster).any(|it| it.baseline.configuration.is_none());
    balancers::has_members(state, cluster)
        || (is_restored || state.may_drain(host)) && others.any(|other| tier(state, other).is_some())
}

fn is_needed(state: &State, host: &Name) -> bool {
    state.balancing.host(host).notes.is_needed
        && matches!(absences(state, host)[..], [Absence::Unhealthy | Absence::Unproven])
}

fn tier(state: &State, host: &Name) -> Option<Tier> {
    let mut worst = Tier::InService;
    for absence in absences(state, host) {
        let machine = state.machine(host);
        let has_served = machine.is_none_or(|it| it.application.is_proven)
            || state.balancing.host(host).notes.left_at.is_some();
        worst = worst.max(match absence {
            // A run may hold a host for a later step that removes it.
            Absence::Leaving if state.has_skipped(machine?.run?, host) => Tier::InService,
            Absence::Unhealthy | Absence::Unproven | Absence::Stranded(..) if seems_down(state, host) => {
                Tier::LastResort
            }
            Absence::Unhealthy if has_served => Tier::Fallback,
            Absence::Unproven | Absence::Stranded(..) => Tier::Fallback,
            Absence::Unhealthy | Absence::Silent | Absence::Untried => Tier::LastResort,
            _ => return None,
        });
    }
    Some(worst)
}

impl State {
    /// For how long the readings of a node have had no answer. `None` if it answers, or if nothing logs in to it.
    pub(crate) fn silence_of(&self, node: &Name) -> Option<std::time::Duration> {
        let (counter, check) = self.last_login(node)?;
        let interval = self.counter(counter)?.interval;
        // Add the readings since the last report: a peer reports an answer at once, but a repeated failure only occasionally.
        let unreported = self.globals.clock.wall.since(check.last).as_millis() / interval.as_millis().max(1);
        let later = u32::try_from(unreported)
            .unwrap_or(u32::MAX)
            .saturating_add(check.failures_in_row.saturating_sub(1));
        self.reachability(node).is_silent().then(|| interval.saturating_mul(later))
    }
}
