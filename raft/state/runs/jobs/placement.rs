//! Decides where the steps of a job run: it resolves the variables of targets, and finds the hosts that form the batches.

use crate::State;
use crate::planned_step::Planned;
use rscaler_command::{Rejection, RejectionKind};
use rscaler_model::target_template::{self, TargetTemplate, TargetValues};
use rscaler_model::{JobRun, Kind, Name, Run, RunStep, Scope, StepPart, Target, When};
use rscaler_util::encodings::Missing;

/// Why a step with several hosts of the batches is refused.
pub const ESCAPES_BATCHES: &str = "it has several hosts of the batches, and would change them all at once: add `runs: in-batches`, or `runs: once` to confirm it";

/// Gives the steps of a new run their final targets. A later edit of the cluster's labels does not move them.
pub(crate) fn resolve(state: &State, scope: &Scope, steps: &mut [Planned]) -> Result<(), Rejection> {
    let Some(job) = steps.first().and_then(Planned::job).cloned() else { return Ok(()) };
    for (index, Planned { step, .. }) in steps.iter_mut().enumerate() {
        if let Some(template) = &step.target_template {
            step.target = resolved(state, scope, &job, template).map_err(|why| refusal(&job, index, &why))?;
        }
    }
    if let Some(index) = crate::runs::versioned::escaping_step(state, scope, steps) {
        return Err(refusal(&job, index, ESCAPES_BATCHES));
    }
    let Some(hosts) = batch_target(steps.iter().map(|planned| &planned.step)) else { return Ok(()) };
    for (index, Planned { step, .. }) in steps.iter().enumerate() {
        if !takes_part_of_batch(step, hosts) {
            continue;
        }
        let all = state.objects_of(Kind::Node).map(|(node, _)| node);
        let mut batched = all.filter(|node| includes(state, scope, hosts, node)).peekable();
        if batched.peek().is_some() && !batched.any(|node| includes(state, scope, &step.target, node)) {
            return Err(refusal(
                &job,
                index,
                "it has no host of the batches, so `runs: in-batches` would never run it",
            ));
        }
    }
    Ok(())
}

/// Finds a step that would change several hosts of the batches together, although its job does not ask for that.
pub(in crate::runs) fn escaping_step(state: &State, scope: &Scope, steps: &[Planned]) -> Option<usize> {
    let run = steps.first()?.job()?;
    let (pace, hosts) = run.pace.zip(batch_target(steps.iter().map(Planned::run_step)))?;
    // An earlier release has steps of its own.
    let job = state.job(&run.name).filter(|_| run.choices.source.is_none())?;
    let batched = state.nodes_of(scope.cluster.as_ref()?).filter(|node| includes(state, scope, hosts, node));
    let batched = Vec::from_iter(batched);
    job.steps.iter().zip(steps).position(|(written, Planned { step, action, .. })| {
        step.part == StepPart::Once
            && pace.may_be_escaped_by(written, action)
            && batched.iter().filter(|node| includes(state, scope, &step.target, node)).nth(1).is_some()
    })
}

/// The target whose hosts form the batches. `None` if no step runs in batches.
pub(crate) fn batch_target<'a>(steps: impl IntoIterator<Item = &'a RunStep>) -> Option<&'a Target> {
    batch_target_of(steps.into_iter().map(|step| (step.part, step.when, &step.target)))
}

/// The target whose hosts form the batches, among steps that need not belong to a run.
pub fn batch_target_of<'a>(steps: impl Iterator<Item = (StepPart, When, &'a Target)>) -> Option<&'a Target> {
    let batched = steps.filter(|(part, _, target)| *part != StepPart::Once && **target != Target::Nowhere);
    let (_, _, target) =
        batched.min_by_key(|(_, when, target)| (!when.is_forward(), **target != Target::Cluster))?;
    Some(target)
}

/// Whether a step runs only on those hosts of each batch that its own target includes. `hosts` is the [`batch_target`].
pub(crate) fn takes_part_of_batch(step: &RunStep, hosts: &Target) -> bool {
    step.part != StepPart::Once && step.target != Target::Nowhere && step.target != *hosts
}

/// Returns the hosts of the current batch that the step's target includes, whatever their state in the rollout.
pub(crate) fn hosts_in_batch(state: &State, run: &Run, step: &RunStep) -> Vec<Name> {
    let mut nodes = run.rollout.as_ref().map(|rollout| rollout.batch.clone()).unwrap_or_default();
    if batch_target(&run.steps).is_some_and(|hosts| takes_part_of_batch(step, hosts)) {
        nodes.retain(|node| includes(state, &run.scope, &step.target, node));
    }
    nodes
}

/// Whether a target includes a host, in service or not.
pub(crate) fn includes(state: &State, scope: &Scope, target: &Target, node: &Name) -> bool {
    let Some(cluster) = state.node(node).map(|node| &node.cluster) else { return false };
    let is_member = scope.cluster.as_ref() == Some(cluster);
    match target {
        Target::Cluster => is_member,
        Target::OtherNodes => is_member && scope.node.as_ref() != Some(node),
        Target::LastNode => is_member && state.newest_node_of(cluster) == Some(node),
        Target::Node | Target::FiringNode => scope.node.as_ref() == Some(node),
        Target::Named(name) => name == node,
        Target::These(names) => names.contains(node),
        Target::Selected(selector) => state.host_filter(selector)(node),
        Target::Nowhere | Target::Script | Target::Job => false,
    }
}

fn resolved(state: &State, scope: &Scope, job: &JobRun, template: &TargetTemplate) -> Result<Target, String> {
    let cluster =
        scope.cluster.as_ref().and_then(|name| Some((name, &state.object(Kind::Cluster, name)?.meta.labels)));
    let target = target_template::resolve(template, &TargetValues { with: &job.with, cluster })?;
    if let Target::Named(name) = &target
        && state.node(name).is_none()
    {
        return Err(Missing { kind: "host", name }.to_string());
    }
    if let Target::Selected(selector) = &target
        && let Some(name) = &selector.cluster
        && state.object(Kind::Cluster, name).is_none()
    {
        return Err(Missing { kind: "cluster", name }.to_string());
    }
    Ok(target)
}

fn refusal(job: &JobRun, index: usize, why: &str) -> Rejection {
    Rejection::new(
        RejectionKind::Invalid,
        format!("the target of step {} of job `{}`: {why}", index + 1, job.name),
    )
}
