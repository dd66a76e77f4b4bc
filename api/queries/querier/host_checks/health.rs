//! Evaluates the health check of a cluster for one host.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use rscaler_handle::Handle;
use rscaler_model::{DataStatus, Name, RunId, Timestamp};
use rscaler_promql::{Options, Query, Value};
use rscaler_state::clusters::is_serving;
use rscaler_state::{Absence, State, was_absent};

use crate::Querier;
use crate::measured::{FreshnessQuery, FreshnessRule, LOG_LAG};
use crate::results::locate;

const TIMEOUT: Duration = Duration::from_secs(10);

/// What the health check says about a host.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct HealthReading {
    /// Why the host has not passed, if it has not.
    pub error: Option<String>,
    /// The counters that the health check reads on the host.
    pub counters: BTreeSet<Name>,
}

/// Whether a run does not wait for the health check of a host that it has changed. A host that was out of service for a fault of its own
/// says nothing about the release, as long as a serving one can.
pub fn is_excused(state: &State, run: RunId, host: &Name) -> bool {
    was_absent(state, run, host)
        && !state.absences(host).iter().any(|absence| matches!(absence, Absence::Stranded(..)))
        && state
            .node(host)
            .is_some_and(|node| state.nodes_of(&node.cluster).any(|other| is_serving(state, other)))
}

/// Evaluates the health check at `at`, from the samples after `since`. Returns `None` if the host's cluster has none. This call blocks.
pub fn evaluate(handle: &Handle, host: &Name, since: Timestamp, at: Timestamp) -> Option<HealthReading> {
    let (cluster, expression) = handle.read(|state| {
        let cluster = &state.node(host)?.cluster;
        Some((cluster.clone(), expression_of(state, cluster)?))
    })?;
    let mut counters = BTreeSet::new();
    let judged = judge(handle, (&cluster, host), &expression, (since, at), &mut counters);
    let failure = handle.read(|state| {
        let node = state.node(host)?;
        // The probe of `health` may have no series yet.
        counters.extend(
            state
                .counters_of(&cluster)
                .filter(|(_, counter)| counter.is_derived())
                .map(|(name, _)| name.clone()),
        );
        counters.retain(|name| state.counter(name).is_some_and(|counter| counter.is_read_on(node)));
        counters.iter().find_map(|counter| super::failure(state, host, counter))
    });
    let error = match judged {
        Ok(Verdict::Passed) => None,
        Ok(Verdict::Failed) => Some(failure.unwrap_or_else(|| format!("`{expression}` returns the host"))),
        Ok(Verdict::NotRead) => Some(failure.unwrap_or_else(|| crate::verification::NO_READING.to_string())),
        Err(error) => Some(error.to_string()),
    };
    Some(HealthReading { error, counters })
}

/// The hosts of a cluster that its health check returns at `at`, from the samples after `since`. This call blocks.
pub fn failing_hosts(handle: &Handle, cluster: &Name, since: Timestamp, at: Timestamp) -> BTreeSet<Name> {
    let expression = handle.read(|state| expression_of(state, cluster));
    let failing = expression
        .and_then(|text| returned_hosts(handle, cluster, &Query::parse(&text).ok()?, (since, at)).ok());
    failing.unwrap_or_default()
}

/// Has the counters of the health check read on these hosts of one cluster now, whatever their interval.
pub async fn request_readings(handle: &Handle, hosts: &[Name], at: Timestamp) {
    let Some(first) = hosts.first().cloned() else { return };
    let own = handle.clone();
    let Ok(Some(reading)) = tokio::task::spawn_blocking(move || evaluate(&own, &first, at, at)).await else {
        return;
    };
    for host in hosts {
        super::request_readings(handle, host, reading.counters.clone()).await;
    }
}

fn expression_of(state: &State, cluster: &Name) -> Option<String> {
    if state.acts_on_health(cluster) { state.service_of(cluster).unhealthy.map(str::to_string) } else { None }
}

fn querier_of(handle: &Handle, cluster: &Name) -> Querier {
    Querier::new(handle.clone(), Instant::now() + TIMEOUT, Arc::default(), |_, _| true).within(cluster)
}

fn returned_hosts(
    handle: &Handle,
    cluster: &Name,
    query: &Query,
    (since, at): (Timestamp, Timestamp),
) -> Result<BTreeSet<Name>, Box<dyn std::error::Error>> {
    let querier = querier_of(handle, cluster);
    // The errors of the previous version must not count.
    let options = Options { ranges_after_ms: Some(since.0), ..querier.options() };
    let Value::Vector(_, failing) = query.instant(&querier, at.0, &options)?.value else {
        return Ok(BTreeSet::new());
    };
    Ok(handle.read(|state| {
        failing.iter().filter_map(|(labels, _)| locate(state, labels, |own| own == cluster).0).collect()
    }))
}

enum Verdict {
    Passed,
    Failed,
    NotRead,
}

fn judge(
    handle: &Handle,
    (cluster, host): (&Name, &Name),
    expression: &str,
    (since, at): (Timestamp, Timestamp),
    counters: &mut BTreeSet<Name>,
) -> Result<Verdict, Box<dyn std::error::Error>> {
    let querier = querier_of(handle, cluster);
    let query = Query::parse(expression)?;
    let inputs = query.inputs();
    let wanted =
        FreshnessQuery { cluster, at, nodes: &BTreeSet::from([host.clone()]), rule: FreshnessRule::Reading };
    *counters = querier.counters_behind(&inputs, &wanted)?;
    // The freshness comes first, so that a reading that arrives meanwhile does not count without being evaluated.
    let status = querier.freshness(&inputs, &wanted)?.of_nodes.remove(host);
    if returned_hosts(handle, cluster, &query, (since, at))?.contains(host) {
        return Ok(Verdict::Failed);
    }
    let is_read = status.and_then(DataStatus::measured).is_some_and(|read| read + LOG_LAG > since);
    Ok(if is_read { Verdict::Passed } else { Verdict::NotRead })
}
