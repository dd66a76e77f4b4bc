//! Sentences about what the numbers of a scaled cluster hide.

use rscaler_model::{
    Cause, Counter, CounterSource, Kind, MachineStage, MachineStep, Name, Purpose, Run, RunState,
    ScalingPolicy, ScalingRule, Target,
};
use rscaler_state::{Release, State};
use rscaler_types::RuleWant;

/// How many of the newest runs are looked at, because the state is locked meanwhile.
const RUNS_SEARCHED: usize = 2000;

/// The position of the first rule that has no data, although all machines have warmed up.
pub(super) fn rule_without_data(state: &State, cluster: &Name, rules: &[RuleWant]) -> Option<usize> {
    let (_, policy) = state.policy_of(cluster)?;
    let is_settled =
        state.machines_of(cluster).all(|(_, it)| state.clock().wall.since(it.since) > policy.warm_up);
    rules.iter().position(|rule| rule.no_data).filter(|_| is_settled)
}

/// What keeps the policy of a cluster from doing its work. `rules` are its rules as they are now.
pub(super) fn warnings(state: &State, cluster: &Name, rules: &[RuleWant]) -> Vec<String> {
    let notes = notes(state, cluster, rules);
    notes.into_iter().map(|(_, text)| text).collect()
}

/// The same, each with its cause. Those without one are about the policy itself, and do not pass.
pub(crate) fn notes(
    state: &State,
    cluster: &Name,
    rules: &[RuleWant],
) -> Vec<(Option<&'static str>, String)> {
    let Some((_, policy)) = state.policy_of(cluster) else {
        return Vec::new();
    };
    let mut all = Vec::from_iter(failing_nodes(state, cluster).map(|text| (Some("hosts"), text)));
    let size = state.size_of(cluster);
    let field = |purpose: &Purpose| match purpose {
        Purpose::Rule(at) => format!("Rule {}", usize::from(*at) + 1),
        _ => format!("`{}`", &purpose.pointer()[1..]),
    };
    if let Some(readings) = state.fresh_readings(cluster) {
        let failed =
            readings.results.iter().filter_map(|(purpose, result)| Some((purpose, result.as_ref().err()?)));
        all.extend(
            failed.map(|(purpose, why)| (Some("expression"), format!("{} fails: {why}.", field(purpose)))),
        );
        let unmatched = readings.unmatched.iter().filter(|_| size.serving > 0);
        all.extend(unmatched.map(|(purpose, metric)| {
            let hint =
                if metric.starts_with("node_") { ": does it have a counter of type linux?" } else { "." };
            (
                Some("expression"),
                format!("{} finds no series of `{metric}` in this cluster{hint}", field(purpose)),
            )
        }));
    }
    if let Some(at) = rule_without_data(state, cluster, rules) {
        let effect = if size.staying() == 0 {
            "no rule can add its first host: give it `min: 1`"
        } else {
            "the cluster does not follow its load"
        };
        all.push((Some("no-data"), format!("While rule {} has no data, {effect}.", at + 1)));
    }
    if let Some(failure) = state.balancing_failure(cluster) {
        let run = failure.run.map_or_else(String::new, |run| format!(" in run {run}"));
        all.push((
            Some("balancers"),
            format!(
                "Its balancers did not take the list of members{run} ({}); this is repeated.",
                failure.reason
            ),
        ));
    }
    let mut serving = state.machines_of(cluster).filter(|(node, _)| state.is_set_up(node));
    if let Some(waiting) = serving.find_map(|(node, _)| state.machine_facts(node)?.waiting.as_ref()) {
        all.push((
            Some("provider"),
            format!("rscaler can't check whether its machines still exist: {}.", waiting.reason),
        ));
    }
    all.extend(unhealthy_nodes(state, cluster).map(|text| (Some("unhealthy"), text)));
    let half_releases =
        state.releases_of(cluster).iter().filter_map(|release| half_release(state, cluster, release));
    all.extend(half_releases.map(|text| (Some("release"), text)));
    if state.is_all_unhealthy(cluster) {
        all.push((Some("unhealthy"), "All its machines are unhealthy, so none is replaced: the cause is probably something that they share.".to_string()));
    }
    let mut counters = state.objects_of(Kind::Counter).filter_map(|(_, object)| object.spec.get::<Counter>());
    let logs_in = |it: &Counter| {
        matches!(it.source, CounterSource::Ssh(_) | CounterSource::Linux(_)) && it.covers(cluster)
    };
    if policy.replace_unreachable.is_some() && !counters.any(logs_in) {
        all.push((
            None,
            "`replace_unreachable` has no effect until the cluster has a counter of type ssh.".to_string(),
        ));
    }
    let is_of_nodes =
        |(at, rule): (usize, &ScalingRule)| match rule.measure().map(|measure| measure.source.counter()) {
            Some(Some(counter)) => state
                .counter(counter)
                .is_some_and(|it| matches!(it.source, CounterSource::Ssh(_) | CounterSource::Jmx(_))),
            Some(None) => has_only_node_results(state, cluster, at),
            None => false,
        };
    if policy.min == 0
        && size.staying() > 0
        && !policy.rules.is_empty()
        && policy.rules.iter().enumerate().all(is_of_nodes)
    {
        all.push((None, "With `min: 0` it can shrink to nothing and never return, because its rules measure only its own hosts.".to_string()));
    }
    all
}

fn unhealthy_nodes(state: &State, cluster: &Name) -> Option<String> {
    let results = state.fresh_readings(cluster)?.results.get(&Purpose::Unhealthy)?.as_ref().ok()?;
    let nodes: Vec<_> = results.keys().flatten().filter(|node| state.is_set_up(node)).collect();
    let more = if nodes.len() > 1 { format!(" and {} more", nodes.len() - 1) } else { String::new() };
    let first = nodes.first()?;
    let fate =
        if state.machine(first).is_none() { " rscaler replaces only machines that it has made." } else { "" };
    Some(format!("`unhealthy` names host `{first}`{more}.{fate}"))
}

/// A later run of a release's job that has changed some nodes, and then failed.
fn half_release(state: &State, cluster: &Name, release: &Release) -> Option<String> {
    let runs = state.runs_before(None).take_while(|run| run.id > release.run).take(RUNS_SEARCHED);
    let mut failed = runs.filter(|run| matches!(run.state, RunState::Failed | RunState::Cancelled));
    let has_changed = |run: &Run| {
        let tasks = run.steps.iter().filter(|step| step.target.is_many()).flat_map(|step| step.tasks.iter());
        tasks.filter_map(|id| state.task(id)).any(|task| task.has_begun())
    };
    let run = failed.find(|run| {
        state.job_of(run.id).is_some_and(|job| job.name == release.job)
            && state.cluster_released_by(run) == Some(cluster)
            && has_changed(run)
    })?;
    Some(format!(
        "Run {} of job `{}` has ended halfway, so its hosts may differ. New ones get run {}.",
        run.id, release.job, release.run
    ))
}

fn has_only_node_results(state: &State, cluster: &Name, rule: usize) -> bool {
    let result =
        state.fresh_readings(cluster).and_then(|readings| readings.results.get(&Purpose::of_rule(rule)));
    matches!(result, Some(Ok(values)) if !values.is_empty() && !values.contains_key(&None))
}

fn failing_nodes(state: &State, cluster: &Name) -> Option<String> {
    let mut failing =
        state.machines_of(cluster).filter(|(node, machine)| machine.is_failing() && state.is_set_up(node));
    Some(match (failing.next()?, failing.count()) {
        ((node, _), 0) => format!("Host `{node}` does not work or can't be reached."),
        ((node, _), more) => format!("Host `{node}` and {more} more do not work or can't be reached."),
    })
}

/// The machines that are being removed although they have never served.
pub(super) fn given_up(state: &State, cluster: &Name) -> Vec<Name> {
    let leaving = state.machines_of(cluster).filter(|(_, machine)| machine.stage == MachineStage::Leaving);
    leaving
        .map(|(node, _)| node)
        .filter(|node| state.machine_facts(node).is_some_and(|it| it.never_served))
        .cloned()
        .collect()
}

/// What may surprise a person, although it is as it should be.
pub(super) fn remarks(state: &State, cluster: &Name) -> Vec<String> {
    let (Some((_, policy)), Some(row)) = (state.policy_of(cluster), state.scaling(cluster)) else {
        return Vec::new();
    };
    let bounds = [("min", row.min, policy.min), ("max", row.max, policy.max)].into_iter();
    let scheduled = bounds.filter_map(|(field, set, own)| {
        let set = set.filter(|set| *set != own)?;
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

/// Whether the new machines of a cluster get what a run has done, if a person may wonder about that.
pub(crate) fn for_new_machines(state: &State, run: &Run) -> Option<String> {
    let cluster = run.scope.cluster.as_ref().filter(|_| run.state == RunState::Succeeded)?;
    if state.releases_of(cluster).iter().any(|release| release.run == run.id) {
        return Some(format!(
            "cluster `{cluster}` remembers this release: new hosts get it, and so do those that were left out"
        ));
    }
    if state.cluster_released_by(run).is_some() || matches!(run.cause, Cause::Scaling { .. }) {
        return None;
    }
    let deploy = state.action(&state.policy_of(cluster)?.1.deploy)?;
    let has_missed = run.left_out.iter().any(|it| it.stage < MachineStage::InService);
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
        (has_missed || !step.with.is_empty() && *with != step.with).then_some(action)
    })?;
    Some(format!(
        "new hosts of cluster `{cluster}` don't get `{action}` as in this run: for that, run it in a job with `release: true`"
    ))
}
