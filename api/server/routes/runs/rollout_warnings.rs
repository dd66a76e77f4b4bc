//! Builds the warnings that a person should see before a job changes its first host, and while it waits for one.

use std::collections::BTreeSet;
use std::time::Duration;

use rscaler_handle::Handle;
use rscaler_model::holds::{NotBack, StepWait};
use rscaler_model::{ActionKind, CounterSource, Name, Run, VerifyAction, measures};
use rscaler_querier::condition::missing_metric;
use rscaler_querier::host_checks;
use rscaler_state::clusters::is_serving;
use rscaler_state::{RETURN_WAIT_MAX, State, StepPreview, holds};
use rscaler_types::{PlannedStep, old_wording};

use crate::routes::reply::and_more;

const EVALUATED_WITHIN: Duration = Duration::from_secs(15);

/// Warns of unreachable hosts. The warning names only hosts that are in the plan and gives no reason, because a grant for a job may reveal
/// nothing else about a host.
pub(super) fn unreachable_hosts(handle: &Handle, steps: &[PlannedStep]) -> Option<String> {
    const NAMED_MAX: usize = 8;
    let planned: BTreeSet<&Name> =
        steps.iter().filter(|step| !step.skipped).flat_map(|step| &step.nodes).collect();
    let down: Vec<&str> = planned
        .into_iter()
        .filter(|node| handle.read(|state| state.reachability(node).login_fails()))
        .map(Name::as_str)
        .collect();
    let named = down[..down.len().min(NAMED_MAX)].join(", ");
    let more = and_more(down.len().saturating_sub(NAMED_MAX));
    (!down.is_empty()).then(|| format!("{named}{more} cannot be reached now"))
}

/// Warns if draining a host would leave no host of its cluster in service. A batch is made smaller if it would take all hosts that serve,
/// but it can't be smaller than one host.
pub(super) fn last_server(state: &State, batches: &[Vec<Name>]) -> Option<String> {
    let node = batches.iter().flatten().find(|node| is_serving(state, node))?;
    let cluster = &state.node(node)?.cluster;
    let others = Vec::from_iter(
        state.nodes_of(cluster).filter(|other| *other != node && state.cordon(other).is_none()),
    );
    // Hosts of earlier batches may serve again by then, but that is not certain.
    if others.iter().any(|other| is_serving(state, other)) || !state.may_get_requests(node) {
        return None;
    }
    Some(if others.is_empty() {
        format!(
            "`{node}` is the only host of cluster `{cluster}` in service, so nothing serves while it is drained"
        )
    } else {
        format!(
            "`{node}` is the only host of cluster `{cluster}` that serves, so the job waits for another one before it drains \
             `{node}`; to drain it anyway, cordon the others"
        )
    })
}

/// Why a run waits. If it is for a host to pass the health check, this adds the time left, and the error of the host's failing probe.
pub(super) fn why_held(state: &State, run: &Run) -> Option<String> {
    let why = old_wording::reason(&state.why_held(run.id)?);
    let wait = holds::of_run(state, run.id).map(|report| report.wait);
    let since = run.rollout.as_ref().and_then(|rollout| rollout.waits_since);
    let (Some(StepWait::HostNotBack(host, NotBack::NoHealthyReading)), Some(since)) = (wait, since) else {
        return Some(why);
    };
    let waited = state.clock().elapsed.since(since);
    // A host that has just passed its check only waits for the next evaluation.
    if waited < EVALUATED_WITHIN && run.steps.get(run.current as usize).is_some_and(|step| step.is_inner) {
        return None;
    }
    let minutes = RETURN_WAIT_MAX.saturating_sub(waited).as_secs().div_ceil(60);
    let mut probes = Vec::from_iter(
        state
            .counters_of(&state.node(&host)?.cluster)
            .filter(|(_, counter)| matches!(&counter.source, CounterSource::Scrape(scrape) if scrape.probe)),
    );
    probes.sort_by_key(|(_, counter)| !counter.is_derived());
    let error = probes
        .iter()
        .find_map(|(name, _)| Some(format!("; `{name}`: {}", host_checks::failure(state, &host, name)?)));
    Some(format!("{why}, with {minutes} min left{}", error.unwrap_or_default()))
}

/// A condition as plain PromQL, for checks that don't depend on the numbers in it.
pub(crate) fn with_any_numbers(condition: &str) -> String {
    measures::with_numbers(&measures::in_condition(condition), |_| Some("1".to_string())).unwrap_or_default()
}

/// Warns of unknown metrics in `verify` steps. Otherwise a typo would be noticed only when a host that was already changed fails the step.
pub(super) async fn unknown_metrics(handle: &Handle, steps: &[StepPreview]) -> Vec<String> {
    let conditions = Vec::from_iter((1..).zip(steps).filter_map(|(number, preview)| {
        let ActionKind::Verify(verify) = &preview.action.kind else { return None };
        if preview.is_skipped {
            return None;
        }
        let nodes = preview.nodes.as_ref().ok()?;
        let node = handle.read(|state| nodes.iter().find(|node| state.is_in_service(node)).cloned())?;
        Some((number, verify.clone(), node))
    }));
    let handle = handle.clone();
    tokio::task::spawn_blocking(move || missing_metrics(&handle, conditions)).await.unwrap_or_default()
}

/// Checks the metrics of each `verify` step on one host. `steps` has the number, the action and the host of each step. This function
/// blocks.
fn missing_metrics(handle: &Handle, steps: Vec<(u32, VerifyAction, Name)>) -> Vec<String> {
    let now = handle.read(|state| state.clock().wall);
    let mut warnings = Vec::new();
    for (number, verify, node) in steps {
        let mut conditions = verify.expressions().map(|condition| with_any_numbers(condition));
        if let Some(metric) = conditions.find_map(|condition| missing_metric(handle, &condition, &node, now))
        {
            warnings.push(format!(
                "step {number} verifies `{metric}`, but `{node}` has no such metric: unless the job brings it, the step fails"
            ));
        }
    }
    warnings
}
