//! What a job knows about the other nodes of its step. `python/rscaler_fabric/hosts.py` decides with it where the tasks run.

use std::collections::BTreeSet;

use rscaler_inventory::Reach;
use rscaler_model::{Action, Fab, Kind, LeftOutFor, Name, Run, RunStep, Target};
use rscaler_state::State;
use serde::Serialize;

use crate::Work;
use crate::control::missed_hosts::Purpose;

/// A chain of retries is followed back through at most this many runs to find the nodes of the first run.
const RETRIES_FOLLOWED: usize = 32;

#[derive(Serialize, Default)]
pub(super) struct Step {
    /// What `fab` gets as `--hosts`. A retry on the failed nodes has those of the run that it repeats, because the first node may
    /// have failed for all.
    pub(super) nodes: Vec<Name>,
    /// The node whose job runs what must run once.
    pub(super) first: Option<Name>,
    /// The nodes of all batches, if the step goes batch by batch. `nodes` are those of the present one.
    batches: BTreeSet<Name>,
    /// The other nodes of the target, if a batch or the start has narrowed it. The script's tasks leave them out.
    spared: BTreeSet<Name>,
    /// The nodes that a release goes on without, because they are dead or cordoned. The script's tasks leave them out, too.
    dead: BTreeSet<Name>,
    /// The release also goes on without these nodes, if a job for all nodes finds that they are dead.
    excusable: Vec<Name>,
    /// If the job's node catches up with a release that it has missed: the other nodes of its cluster.
    up_to_date: Vec<Name>,
    #[serde(skip)]
    pub(super) purpose: Purpose,
    /// Whether nodes were chosen for the step, and not a whole cluster.
    is_limited: bool,
    /// The field of the action that needs a job for each node, if there is one.
    apart_for: Option<&'static str>,
    /// Whether the action has the field `fab`.
    is_stated: bool,
    /// At most this many nodes run at the same time. 0 means no limit.
    parallelism: u32,
    /// Whether this job runs the script for all nodes, whatever the script is like. That is what `fab` does in a checkout.
    is_together: bool,
    /// Whether this job is a canary, after which several nodes may begin at once or fail.
    is_canary: bool,
}

impl Step {
    /// Describes the step of the task of `work`. The result is empty if its run no longer exists.
    ///
    /// # Errors
    /// The task is for all nodes of its step, and there are none any more.
    pub(super) fn of(state: &State, work: &Work) -> anyhow::Result<Step> {
        let task = &work.task;
        let spread = &work.action.spread;
        let Some(mut run) = state.run(task.run).map(|run| &**run) else { return Ok(Step::default()) };
        let Some(mut step) = run.steps.get(task.step as usize) else { return Ok(Step::default()) };
        let purpose = Purpose::of(state, task);
        let dead = run.left_out.iter().filter(|left_out| match left_out.reason {
            Some(LeftOutFor::Unreachable) => true,
            Some(LeftOutFor::Cordoned) => purpose == Purpose::Release,
            _ => false,
        });
        let mut dead: BTreeSet<Name> = dead.map(|left_out| left_out.node.clone()).collect();
        let is_for_all = task.node.is_none() && !state.is_test(task);
        let all = is_for_all.then(|| state.nodes_of_task(task)).transpose().map_err(anyhow::Error::msg)?;
        let first = all.iter().flatten().cloned().chain(nodes_of(state, step)).next();
        let is_canary = (spread.parallelism != 1 || spread.tolerates_failures())
            && step.tasks.iter().take(spread.canary as usize).any(|canary| canary == task.id);
        let batches = Reach::nodes_of_batches(state, task);
        if batches.is_none() {
            for _ in 0..RETRIES_FOLLOWED {
                let Some(earlier) = repeated(state, run, step) else { break };
                (run, step) = earlier;
            }
        }
        let is_cluster = match &step.target {
            Target::Selected(selector) => selector.names.is_empty() && selector.labels.0.is_empty(),
            target => *target == Target::Cluster,
        };
        let fab = work.action.kind.fab();
        let nodes =
            all.unwrap_or_else(|| nodes_of(state, step).filter(|node| state.node(node).is_some()).collect());
        let mut spared = whole_target(state, run, step, batches.as_ref());
        for node in &nodes {
            spared.remove(node);
            dead.remove(node);
        }
        // Only the first node's job can become a job for all nodes. After an earlier attempt has started, no node is excused, because that
        // attempt may have killed it.
        let may_excuse = (task.node.is_none() || task.node == first)
            && nodes.len() > 1
            && task.history.iter().all(|attempt| attempt.started.is_none());
        let excusable =
            nodes.iter().filter(|node| may_excuse && state.excuses_if_dead(task, node)).cloned().collect();
        Ok(Step {
            nodes,
            first,
            batches: batches.unwrap_or_default(),
            spared,
            dead,
            excusable,
            up_to_date: state.nodes_ahead_of(task),
            purpose,
            is_limited: !is_cluster && step.target != Target::Script,
            apart_for: field_that_needs_separate_jobs(&work.action),
            is_canary,
            is_stated: fab.is_some(),
            parallelism: spread.parallelism,
            is_together: work.action.is_one_fab() || task.node.is_none(),
        })
    }
}

/// The first field of the action that works only if each node has a job of its own.
fn field_that_needs_separate_jobs(action: &Action) -> Option<&'static str> {
    let spread = &action.spread;
    let fields = [
        ("canary", spread.canary > 0),
        ("batch", spread.batch > 0),
        ("health", spread.health.is_some()),
        ("max_failures", spread.tolerates_failures() && spread.parallelism > 0),
        ("fab: each", action.kind.fab() == Some(Fab::Each)),
    ];
    fields.into_iter().find_map(|(field, is_set)| is_set.then_some(field))
}

fn nodes_of(state: &State, step: &RunStep) -> impl Iterator<Item = Name> {
    step.tasks.iter().filter_map(move |task| state.task(task)?.node.clone())
}

/// The nodes of a step before its batches and the start of its run have narrowed them. Empty if neither has.
fn whole_target(
    state: &State,
    run: &Run,
    step: &RunStep,
    batches: Option<&BTreeSet<Name>>,
) -> BTreeSet<Name> {
    let start = run.job.as_ref().map(|job| &job.choices).filter(|choices| choices.narrows());
    if start.is_none() && batches.is_none() {
        return BTreeSet::new();
    }
    let mut nodes = batches.cloned().unwrap_or_default();
    match (&step.target, &run.scope.cluster) {
        (Target::Cluster | Target::OtherNodes, Some(cluster)) => {
            nodes.extend(state.nodes_of(cluster).cloned())
        }
        (Target::Selected(selector), _) => nodes.extend(state.select(selector)),
        _ => {}
    }
    // An exclusion holds for hosts outside the target, too.
    if let Some(start) = start {
        let all = state.objects_of(Kind::Node).map(|(name, _)| name);
        nodes.extend(all.filter(|node| start.hosts.excludes(node)).cloned());
    }
    nodes
}

/// The step of an earlier run that `step` repeats on some of its nodes.
fn repeated<'a>(state: &'a State, run: &Run, step: &RunStep) -> Option<(&'a Run, &'a RunStep)> {
    let Target::These(nodes) = &step.target else { return None };
    let earlier: &Run = state.run(run.retry_of?)?;
    let same_step = earlier.steps.iter().find(|other| {
        other.plan == step.plan && nodes_of(state, other).any(|node| nodes.first() == Some(&node))
    })?;
    Some((earlier, same_step))
}
