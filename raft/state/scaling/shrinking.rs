//! Collects the machines among which [`rscaler_decide::shrinking`] chooses.

use std::collections::BTreeMap;

use rscaler_decide::shrinking::{Candidate, Candidates};
use rscaler_model::health::Verdict;
use rscaler_model::{Choose, Machine, Name, Purpose, Timestamp};

use crate::State;
use crate::balancing::verdict;

const HOUR_MS: i64 = 3_600_000;

/// Chooses the host to remove for a `remove-node` step that names no host. `without` has the hosts that the run has already chosen.
pub(super) fn choose(
    state: &State,
    cluster: &Name,
    choose: Option<&Choose>,
    without: &[Name],
) -> Option<Name> {
    if state.has_batch_in(cluster) {
        return None;
    }
    let machines = state.machines_of(cluster);
    let free =
        machines.filter(|(host, machine)| !without.contains(host) && may_be_chosen(state, host, machine));
    let free = free.map(|(host, machine)| (host, &**machine, verdict::of(state, host)));
    candidates(state, cluster, free, choose, without).next()
}

fn may_be_chosen(state: &State, host: &Name, machine: &Machine) -> bool {
    let cluster = &machine.cluster;
    if !state.is_set_up(host) || state.is_protected(host) || verdict::is_out_by_order(state, host) {
        return false;
    }
    if verdict::of(state, host).may_serve() {
        return machine.replace.is_none() && !state.is_busy(cluster, host);
    }
    // A failing host may be chosen without a sample that shows it idle, because a broken application produces none. Otherwise a working
    // host would leave in its place.
    !state.is_busy(cluster, host) || state.lacks_sign_of_work(cluster, host)
}

/// Builds the candidates for removal. Without `choose`, the newest machine is preferred, whatever its zone and its market.
pub(super) fn candidates<'a>(
    state: &State,
    cluster: &Name,
    hosts: impl Iterator<Item = (&'a Name, &'a Machine, Verdict)>,
    choose: Option<&Choose>,
    without: &[Name],
) -> Candidates {
    let subnets = BTreeMap::new();
    let census = state.census(cluster, &subnets, without);
    let mut all = Candidates { on_demand: census.on_demand_serving, ..Candidates::default() };
    let mut positions = BTreeMap::new();
    for (host, machine, verdict) in hosts {
        let mut candidate = Candidate {
            host: host.clone(),
            verdict: expected_verdict(state, cluster, host, verdict),
            on_demand_base: None,
            zone: None,
            preference: preference(state, host, machine, choose.unwrap_or(&Choose::Newest)),
            created: machine.created,
        };
        if choose.is_some() {
            candidate.on_demand_base = state.on_demand_base(machine);
        }
        if choose.is_some() && machine.cluster == *cluster {
            candidate.zone = census.zone_of_machine(machine).map(|zone| {
                *positions.entry(zone).or_insert_with(|| {
                    all.zone_sizes.push(census.beside(machine));
                    all.zone_sizes.len() - 1
                })
            });
        }
        all.machines.push(candidate);
    }
    all
}

/// Lowers the verdict of a host to `Suspect` if one of its readings has begun to fail since the last evaluation of the health check. The
/// health check may depend on that reading.
fn expected_verdict(state: &State, cluster: &Name, host: &Name, verdict: Verdict) -> Verdict {
    let Some(failing_since) = start_of_newest_failure(state, host) else { return verdict };
    let measured_at = state
        .fresh_readings(cluster)
        .and_then(|readings| readings.data_status(Purpose::Unhealthy, Some(host))?.measured());
    let is_new = measured_at.is_none_or(|at| at <= failing_since);
    if is_new && state.checks_health(cluster) { verdict.min(Verdict::Suspect) } else { verdict }
}

fn start_of_newest_failure(state: &State, host: &Name) -> Option<Timestamp> {
    let failing = state.troubled_checks_after(Some(host), None).filter_map(|((_, counter), check)| {
        let earlier_failures = check.failures_in_row.checked_sub(1)?;
        Some(check.last - state.counter(counter)?.interval.saturating_mul(earlier_failures))
    });
    failing.max()
}

fn preference(state: &State, host: &Name, machine: &Machine, choose: &Choose) -> f64 {
    let created = machine.created.0;
    match choose {
        Choose::Oldest => created as f64,
        Choose::Newest => -(created as f64),
        // A host without data is preferred for removal, because it may be idle or broken.
        Choose::Lowest(counter) => state.latest_on(counter, host).unwrap_or(f64::NEG_INFINITY),
        Choose::BillingHour => -((state.clock().wall.0 - created).rem_euclid(HOUR_MS) as f64),
    }
}
