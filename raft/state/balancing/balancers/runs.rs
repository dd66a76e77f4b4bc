//! Begins the runs that the planner asks for, and records their results.

use std::sync::Arc;

use rscaler_model::balancers::{
    BalancerChange, BalancerChanges, BalancerId, BalancerRecord, PHASE_PARAMETER, RepeatedFailure, TellReason,
};
use rscaler_model::{
    Argument, Cause, Name, OnFailure, Run, RunId, RunState, ScalingFailure, Scope, Step, Target, TaskState,
};

use super::observe::version;
use super::{forget, key, listings, records, store};
use crate::State;

pub(crate) fn apply(state: &mut State, planned: &BalancerChanges) {
    let cluster = &planned.cluster;
    if version(state, cluster) != planned.version {
        return;
    }
    let members = state.addresses_of(cluster);
    let mut inherited = None;
    for (id, change) in &planned.changes {
        let mut record = match state.balancing.balancers.get(&key(cluster, id)) {
            Some(record) => BalancerRecord::clone(record),
            None => {
                let inherited = inherited.get_or_insert_with(|| inherited_record(state, cluster));
                BalancerRecord { id: id.clone(), ..BalancerRecord::clone(inherited) }
            }
        };
        match change {
            BalancerChange::Tell { entries, phased, baseline, reason } => {
                record.baseline = baseline.clone();
                record.sent = members.clone();
                record.defers_drain = !phased.is_empty();
                let steps = steps(state, cluster, &record, entries, phased, "list");
                begin_update(state, cluster, record, &steps, *reason);
            }
            BalancerChange::Drain(entries) => {
                let steps = steps(state, cluster, &record, entries, entries, "drain");
                drain(state, cluster, record, &steps);
            }
            BalancerChange::Note(baseline) => {
                record.baseline = baseline.clone();
                store(state, cluster, record);
            }
            BalancerChange::Forget => forget(state, cluster, id),
        }
    }
    state.balancing.old_sendings.remove(cluster);
}

/// Builds the first record of a new balancer. It starts with all hosts that the other balancers may list, because it may be a known
/// balancer under another id.
fn inherited_record(state: &State, cluster: &Name) -> BalancerRecord {
    let mut record = BalancerRecord::new(BalancerId::All, state.clock().wall);
    for listing in listings(state, cluster) {
        record.listed.extend(listing.listed.iter().cloned());
        if let Some(confirmed) = listing.confirmed {
            record.confirmed.get_or_insert_default().extend(confirmed.iter().cloned());
        }
    }
    record.listed.extend(records(state, cluster).flat_map(|other| other.draining.keys().cloned()));
    if let Some(joint) = state.balancing.old_sendings.get(cluster) {
        record.sent = joint.sent.as_ref().map(|sent| sent.members.clone()).unwrap_or_default();
        record.failure = joint.failure.clone().map(|last| repeated(state, None, last));
    }
    record
}

/// Builds the steps for these `entries`. The entries that are `phased` get `phase` as an argument.
fn steps(
    state: &State,
    cluster: &Name,
    record: &BalancerRecord,
    entries: &[u32],
    phased: &[u32],
    phase: &str,
) -> Vec<Step> {
    let mut steps: Vec<Step> = Vec::new();
    for (position, entry) in (0..).zip(state.service_of(cluster).balancers) {
        if !entries.contains(&position) || entry.target == Target::Cluster && record.sent.is_empty() {
            continue;
        }
        // A failure stops only the next entry of the same target.
        if let Some(previous) = steps.last_mut().filter(|previous| previous.target != entry.target) {
            previous.on_failure = OnFailure::Continue;
        }
        let mut step = entry.clone();
        if phased.contains(&position) {
            step.options.with.insert(PHASE_PARAMETER.to_string(), Argument::Text(phase.to_string()));
        }
        steps.push(step);
    }
    if let BalancerId::Host(host) = &record.id {
        for step in steps.iter_mut().filter(|step| step.target.is_many()) {
            step.target = Target::Named(host.clone());
        }
    }
    steps
}

fn begin_update(
    state: &mut State,
    cluster: &Name,
    mut record: BalancerRecord,
    steps: &[Step],
    reason: TellReason,
) {
    record.since = state.clock().wall;
    // Drop deleted hosts. Otherwise the set would keep growing while a balancer fails, which may last for weeks.
    record.listed.retain(|node| state.node(node).is_some());
    record.listed.extend(record.sent.keys().cloned());
    if !matches!(reason, TellReason::Members | TellReason::Retry) {
        // The balancer's current list is unknown, so assume that it may contain any host.
        record.listed.extend(state.nodes_of(cluster).filter(|node| state.is_set_up(node)).cloned());
    }
    record.draining.retain(|node, _| state.node(node).is_some() && !record.listed.contains(node));
    let why = match reason {
        TellReason::New | TellReason::Members | TellReason::Retry => "",
        TellReason::Changed => ", because the balancer has changed",
        TellReason::Returned => ", because the balancer's host is back",
        TellReason::Restored => ", because a backup was restored",
        TellReason::Differs => ", because the balancer reports other members",
    };
    let reason = format!("its balancers get the list of members, which has {}{why}", record.sent.len());
    match begin(state, cluster, steps, reason) {
        Progress::Running(run) => record.run = Some(run),
        Progress::Succeeded => list_accepted(&mut record),
        Progress::Failed(failure) => list_failed(state, &mut record, failure),
    }
    store(state, cluster, record);
}

fn drain(state: &mut State, cluster: &Name, mut record: BalancerRecord, steps: &[Step]) {
    let reason = "a balancer finishes its requests to the hosts that have left its list".to_string();
    match begin(state, cluster, steps, reason) {
        Progress::Running(run) => {
            record.drain_runs.insert(run);
            for waiting in record.draining.values_mut() {
                waiting.get_or_insert(run);
            }
        }
        Progress::Succeeded => drained(&mut record, None),
        Progress::Failed(failure) => drain_failed(state, &mut record, failure),
    }
    store(state, cluster, record);
}

enum Progress {
    Running(RunId),
    Succeeded,
    Failed(ScalingFailure),
}

fn begin(state: &mut State, cluster: &Name, steps: &[Step], reason: String) -> Progress {
    if steps.is_empty() {
        return Progress::Succeeded;
    }
    let cause = Cause::Scaling { cluster: cluster.clone(), reason };
    let scope = Scope { cluster: Some(cluster.clone()), node: None };
    match state.plan_steps(steps, None).and_then(|steps| state.create_run(cause, scope, steps, None)) {
        Ok(run) => progress(state, run),
        Err(refused) => Progress::Failed(ScalingFailure { run: None, reason: refused.message }),
    }
}

fn progress(state: &State, run: RunId) -> Progress {
    match state.run(run).map(|run| run.state) {
        Some(RunState::Running) => Progress::Running(run),
        Some(RunState::Succeeded) => Progress::Succeeded,
        _ => Progress::Failed(ScalingFailure { run: Some(run), reason: state.failure_of(run) }),
    }
}

/// Returns the record of the balancer that a run updates or drains.
pub(super) fn record_of<'a>(state: &'a State, run: &Run) -> Option<&'a Arc<BalancerRecord>> {
    let Cause::Scaling { cluster, .. } = &run.cause else { return None };
    records(state, cluster).find(|record| record.run == Some(run.id) || record.drain_runs.contains(&run.id))
}

/// Updates the record of the balancer that a run has updated or drained. It is called when any run ends, and ignores other runs.
pub(crate) fn run_ended(state: &mut State, id: RunId) {
    let Some(run) = state.run(id) else { return };
    let Some(mut record) = record_of(state, run).map(|record| BalancerRecord::clone(record)) else { return };
    let Some(cluster) = run.scope.cluster.clone() else { return };
    let is_drain = record.drain_runs.remove(&id);
    if !is_drain {
        record.run = None;
        record.since = state.clock().wall;
    }
    match progress(state, id) {
        Progress::Running(_) => return,
        Progress::Succeeded if is_drain => drained(&mut record, Some(id)),
        Progress::Succeeded => list_accepted(&mut record),
        Progress::Failed(failure) if is_drain => drain_failed(state, &mut record, failure),
        Progress::Failed(failure) => list_failed(state, &mut record, failure),
    }
    store(state, &cluster, record);
}

fn list_accepted(record: &mut BalancerRecord) {
    let before = std::mem::replace(&mut record.listed, record.sent.keys().cloned().collect());
    if record.defers_drain {
        record.draining.extend(before.difference(&record.listed).map(|node| (node.clone(), None)));
    } else {
        record.draining.clear();
    }
    if record.draining.is_empty() {
        record.drain_failure = None;
    }
    record.confirmed = Some(record.listed.clone());
    record.failure = None;
}

fn list_failed(state: &State, record: &mut BalancerRecord, failure: ScalingFailure) {
    let mut tasks = failure.run.into_iter().flat_map(|run| state.tasks_of(run));
    let is_partial = tasks.any(|id| state.task(id).is_some_and(|task| task.state == TaskState::Succeeded));
    if is_partial && let Some(confirmed) = &mut record.confirmed {
        confirmed.retain(|node| state.node(node).is_some());
        confirmed.extend(record.sent.keys().cloned());
    }
    record.failure = Some(repeated(state, record.failure.as_ref(), failure));
}

fn drained(record: &mut BalancerRecord, run: Option<RunId>) {
    record.draining.retain(|_, waiting| *waiting != run);
    if record.draining.is_empty() {
        record.drain_failure = None;
    }
}

fn drain_failed(state: &State, record: &mut BalancerRecord, failure: ScalingFailure) {
    for waiting in record.draining.values_mut().filter(|waiting| **waiting == failure.run) {
        *waiting = None;
    }
    if !record.draining.is_empty() {
        record.drain_failure = Some(repeated(state, record.drain_failure.as_ref(), failure));
    }
}

fn repeated(state: &State, before: Option<&RepeatedFailure>, last: ScalingFailure) -> RepeatedFailure {
    let count = before.map_or(1, |before| before.count.saturating_add(1));
    RepeatedFailure { last, at: state.clock().elapsed, count }
}
