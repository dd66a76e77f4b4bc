//! Warnings and remarks about a cluster's scaling that its host counts do not show.

use rscaler_model::{
    Arguments, Cause, MachineStage, MachineStep, Name, Run, RunState, RunStep, ScalingPolicy, ScalingRule,
    SourceKind, Target,
};
use rscaler_planners::issues::finders::scaling::{self, Cluster};
use rscaler_planners::issues::wording::{self, Audience};
use rscaler_planners::issues::{self, Hosts};
use rscaler_state::{State, release_reuse};

/// The issues of a cluster, without those that the explanation of its size already has.
pub(super) fn warnings(state: &State, cluster: &Cluster) -> Vec<String> {
    use issues::Cause::{AtMaximum, LaunchFails, RuleAwaitsData, RuleWithoutData};
    let mut found = scaling::find(cluster);
    found.retain(|issue| match issue.cause {
        AtMaximum { .. } | LaunchFails { .. } | RuleAwaitsData { .. } => false,
        RuleWithoutData { .. } => cluster.is_warm(),
        _ => true,
    });
    if let Some(cause) = rscaler_observe::issues::objects::restore_wait(state, &cluster.name) {
        found.insert(0, issues::Issue::new(cause).in_cluster(&cluster.name));
    }
    let disowned = Hosts::of(state.disowned_nodes_of(&cluster.name)).map(|hosts| wording::disowned(&hosts));
    disowned
        .into_iter()
        .chain(found.iter().map(|issue| wording::detail(issue, Audience::Restricted)))
        .collect()
}

/// The machines that are being removed although they have never served.
pub(super) fn given_up(state: &State, cluster: &Name) -> Vec<Name> {
    let leaving = state.machines_of(cluster).filter(|(_, machine)| machine.stage == MachineStage::Leaving);
    leaving
        .map(|(node, _)| node)
        .filter(|node| state.machine_facts(node).is_some_and(|facts| facts.never_served))
        .cloned()
        .collect()
}

/// Returns remarks about behavior that is correct but may surprise a user.
pub(super) fn remarks(state: &State, cluster: &Name) -> Vec<String> {
    let (Some((_, policy)), Some(row)) = (state.policy_of(cluster), state.scaling(cluster)) else {
        return Vec::new();
    };
    let bounds = [("min", row.min, policy.min), ("max", row.max, policy.max)].into_iter();
    let scheduled = bounds.filter_map(|(field, set, own)| {
        let set = set.filter(|set| *set != own && row.hold.is_none())?;
        Some(format!(
            "{} has set `{field}` to {set}, in place of the policy's {own}.",
            setter(policy, field, set)
        ))
    });
    let avoided: Vec<&str> = state.avoided_subnets(cluster).into_iter().map(|(subnet, _)| subnet).collect();
    let avoided = (!avoided.is_empty())
        .then(|| format!("New machines avoid {}, where the last ones failed.", avoided.join(" and ")));
    scheduled.chain(avoided).collect()
}

fn setter(policy: &ScalingPolicy, field: &str, value: u32) -> String {
    let cron = policy.rules.iter().find_map(|rule| match rule {
        ScalingRule::Schedule { cron, min, max, .. }
            if *(if field == "min" { min } else { max }) == Some(value) =>
        {
            Some(cron)
        }
        _ => None,
    });
    cron.map_or("A schedule".to_string(), |cron| format!("The schedule `{cron}`"))
}

/// Returns a note that says whether the cluster's new machines will get the changes of this run. It is `None` if the run needs no such
/// note.
pub(crate) fn for_new_machines(state: &State, run: &Run) -> Option<String> {
    let released = run
        .scope
        .cluster
        .iter()
        .find(|cluster| state.releases_of(cluster).iter().any(|release| release.run == run.id));
    if let Some(cluster) = released {
        if run.state != RunState::Succeeded && release_reuse::kind_of(run) == Some(SourceKind::Rollback) {
            return Some(format!(
                "cluster `{cluster}` wants the release of this rollback, so new hosts get it"
            ));
        }
        let but = if run.state == RunState::Succeeded {
            ""
        } else if state
            .nodes_of(cluster)
            .all(|node| state.releases_on(node).values().any(|has| has.run == run.id && has.is_whole))
        {
            ", because all its hosts have it"
        } else {
            ", which has failed only on hosts that are out of service"
        };
        return Some(format!(
            "cluster `{cluster}` remembers this release{but}: new hosts get it, and so do those that were left out"
        ));
    }
    if run.state != RunState::Succeeded || matches!(run.cause, Cause::Scaling { .. }) {
        return None;
    }
    if let Some(cluster) = state.cluster_released_by(run) {
        return partial_release(state, run, cluster);
    }
    if let Some(warning) = beside_release(state, run) {
        return Some(warning);
    }
    let cluster = run.scope.cluster.as_ref()?;
    let deploy = state.action(&state.policy_of(cluster)?.1.deploy)?;
    let has_missed = run.left_out.iter().any(|host| host.stage < MachineStage::InService);
    let mut steps = run
        .steps
        .iter()
        .filter(|step| !step.is_inner && (step.target.is_many() || step.target == Target::Node));
    let action = steps.find_map(|step| {
        let MachineStep { action, with, .. } = deploy
            .kind
            .content()
            .inner_steps()
            .iter()
            .find(|own| step.action.as_ref() == Some(&own.action))?;
        (has_missed || gives_other_values(state, step, with)).then_some(action)
    })?;
    Some(format!(
        "new hosts of cluster `{cluster}` don't get `{action}` as in this run: for that, run it in a job with `release: true`"
    ))
}

/// Warns that new hosts will not get a release that ran on only some hosts. Rollbacks get no warning, because an automatic rollback leaves
/// out hosts on purpose.
fn partial_release(state: &State, run: &Run, cluster: &Name) -> Option<String> {
    let job = &run.job.as_ref().filter(|job| job.choices.narrows() && job.choices.source.is_none())?.name;
    let remembered = state.releases_of(cluster).iter().find(|release| release.job == *job);
    let present = match remembered {
        Some(release) if release.run > run.id => return None,
        Some(release) => format!("still get the release of run {}", release.run),
        None => "don't get this release".to_string(),
    };
    Some(format!(
        "new hosts of cluster `{cluster}` {present}, because this run has left out some hosts: run job `{job}` on those, too"
    ))
}

/// Whether a step gives its action a value that differs from `others`. The steps of a job also get values that are meant for others.
fn gives_other_values(state: &State, step: &RunStep, others: &Arguments) -> bool {
    let action = step.action.as_ref().and_then(|name| state.action(name));
    step.with.iter().any(|(name, value)| match others.get(name) {
        Some(other) => other != value,
        None => {
            action.is_some_and(|action| action.parameters.iter().any(|parameter| parameter.name == *name))
        }
    })
}

/// A warning if a run has given an action of a release other values than the release has.
fn beside_release(state: &State, run: &Run) -> Option<String> {
    run.steps.iter().filter(|step| !step.is_inner && step.has_tasks()).find_map(|step| {
        let action = step.action.as_ref()?;
        let first = state.task(step.all_tasks().next()?).and_then(|task| state.node(task.node.as_ref()?));
        let cluster = first.map(|node| &node.cluster).or(run.scope.cluster.as_ref())?;
        let release = state.releases_of(cluster).iter().find(|release| release.values_for(action).is_some_and(|with| gives_other_values(state, step, with)))?;
        Some(format!(
            "new hosts of cluster `{cluster}` still get `{action}` with the values of run {}: to change that, run job `{}`",
            release.run, release.job
        ))
    })
}
