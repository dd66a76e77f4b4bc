//! Sentences about what the numbers of a cluster hide.

use std::time::Duration;

use rscaler_command::Attachment;
use rscaler_decide::scale;
use rscaler_model::{
    Arguments, Cause, Counter, CounterSource, Kind, MachineStage, MachineStep, Name, Purpose, Run, RunId,
    RunState, RunStep, ScalingPolicy, ScalingRule, Target,
};
use rscaler_state::{Absence, HostRelease, State};
use rscaler_types::RuleWant;

use crate::routes::reply::and_more;

/// How long a machine may wait for the same thing before that is trouble: for its provider to make it, and for anything later.
const ORDER: Duration = Duration::from_secs(30);
const BOOT: Duration = Duration::from_secs(180);
/// The most releases that a sentence names.
const GROUPS_MAX: usize = 4;

/// The position of the first rule that has no data, although all machines have warmed up.
pub(super) fn rule_without_data(state: &State, cluster: &Name, rules: &[RuleWant]) -> Option<usize> {
    let (_, policy) = state.policy_of(cluster)?;
    let is_settled =
        state.machines_of(cluster).all(|(_, it)| state.clock().wall.since(it.since) > policy.warm_up);
    rules.iter().position(|rule| rule.no_data).filter(|_| is_settled)
}

/// What is wrong with the service of a cluster, or keeps its policy from doing its work. `rules` are its rules as they are now.
pub(super) fn warnings(state: &State, cluster: &Name, rules: &[RuleWant]) -> Vec<String> {
    let notes = notes(state, cluster, rules);
    let disowned = first_of(&state.disowned_nodes_of(cluster)).map(|hosts| {
        format!(
            "It neither removes nor replaces host {hosts}, which the control plane that was backed up has made. If that no \
             longer runs, take its machines back with `rscaler machines reclaim`."
        )
    });
    disowned.into_iter().chain(notes.into_iter().map(|(_, text)| text)).collect()
}

/// The same, each with its cause. Those without one are about the policy itself, and do not pass.
pub(crate) fn notes(
    state: &State,
    cluster: &Name,
    rules: &[RuleWant],
) -> Vec<(Option<&'static str>, String)> {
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
        // A series may exist only while there is work, and then other readings show that the hosts are measured.
        let is_unknown =
            |purpose: &Purpose| matches!(purpose, Purpose::Rule(_)) || !readings.signs.contains_key(purpose);
        let unmatched =
            readings.unmatched.iter().filter(|(purpose, _)| size.serving > 0 && is_unknown(purpose));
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
    let mut refused = state.machines_of(cluster).map(|(node, _)| (node, state.attachment(node)));
    if let Some((node, Attachment::Changing(Some(why)))) =
        refused.find(|(_, it)| matches!(it, Attachment::Changing(Some(_))))
    {
        all.push((
            Some("balancers"),
            format!("The load balancers of host `{node}` can't be changed ({why}); this is repeated."),
        ));
    }
    let mut serving = state.machines_of(cluster).filter(|(node, _)| state.is_set_up(node));
    if let Some(waiting) = serving.find_map(|(node, _)| state.machine_facts(node)?.waiting.as_ref()) {
        all.push((
            Some("provider"),
            format!("rscaler can't check whether its machines still exist: {}.", waiting.reason),
        ));
    }
    all.extend(stranded_nodes(state, cluster).map(|text| (Some("stranded"), text)));
    all.extend(absent_nodes(state, cluster));
    all.extend(differing_releases(state, cluster).map(|text| (Some("release"), text)));
    let settled =
        state.releases_of(cluster).iter().filter(|release| state.open_runs_of(&release.job).next().is_none());
    all.extend(settled.filter_map(|release| {
        let late = first_of(&state.late_members(cluster, release))?;
        let text = format!(
            "Host {late} came after the last run of job `{}`, and may lack its release: run the job again.",
            release.job
        );
        Some((Some("release"), text))
    }));
    if state.is_all_unhealthy(cluster) {
        let text = "All its hosts are unhealthy, so all stay in the balancers and none is replaced: the cause is probably something that they share.";
        all.push((Some("unhealthy"), text.to_string()));
    } else if let Some(node) = state
        .members_of(cluster)
        .first()
        .filter(|node| state.is_set_up(node) && !state.is_in_service(node) && state.turn_of(node).is_none())
    {
        let text =
            format!("No host is known to be healthy, so its balancers get host `{node}` all the same.");
        all.extend((!state.service_of(cluster).balancers.is_empty()).then_some((Some("unhealthy"), text)));
    }
    let Some((_, policy)) = state.policy_of(cluster) else { return all };
    all.extend(waiting_machine(state, cluster).map(|text| (Some("waiting"), text)));
    let desired = state.scaling(cluster).map_or(0, |row| row.desired);
    let wants_fewer = rules.iter().filter_map(|rule| rule.nodes).max().is_some_and(|wanted| wanted < desired);
    let may_shrink = state.scaling(cluster).is_some_and(|row| scale::bounds(policy, row).0 < desired);
    if let Some(node) =
        state.silent_node(cluster).filter(|node| wants_fewer && may_shrink && state.turn_of(node).is_none())
    {
        all.push((
            Some("silent"),
            format!("It does not shrink while host `{node}` has no values: mend its readings, or cordon it."),
        ));
    }
    let unmeasured = |node: &&Name| state.is_in_service(node) && state.lacks_sign_of_work(cluster, node);
    let is_too_large = size.serving > desired || wants_fewer && may_shrink;
    if let Some(node) =
        state.machines_of(cluster).map(|(node, _)| node).find(unmeasured).filter(|_| is_too_large)
    {
        all.push((
            Some("silent"),
            format!("Host `{node}` can't be removed, because no sample shows that it is idle."),
        ));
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

/// Whether a host should serve. One that is cordoned, or in the present batch of a job, need not.
pub(crate) fn is_expected(state: &State, node: &Name) -> bool {
    state.is_set_up(node) && state.cordon(node).is_none() && state.turn_of(node).is_none()
}

/// Names the first of these hosts, and counts the others.
fn first_of(nodes: &[&Name]) -> Option<String> {
    Some(format!("`{}`{}", nodes.first()?, and_more(nodes.len() - 1)))
}

/// The run and the job that have left a host broken.
fn stranding<'a>(state: &'a State, node: &'a Name) -> Option<(RunId, &'a Name)> {
    state.absences(node).into_iter().find_map(|absence| match absence {
        Absence::Stranded(run, job) => Some((run, job)),
        _ => None,
    })
}

/// The hosts that a job has left broken, unless a person has cordoned them. This lasts during the run that repairs them.
pub(crate) fn stranded_nodes(state: &State, cluster: &Name) -> Option<String> {
    let is_stranded = |node: &&Name| state.cordon(node).is_none() && stranding(state, node).is_some();
    let nodes = Vec::from_iter(state.nodes_of(cluster).filter(is_stranded));
    let first = nodes.first()?;
    let (run, job) = stranding(state, first)?;
    let others = and_more(nodes.len() - 1);
    Some(format!(
        "Run {run} has left host `{first}`{others} broken and out of service: run job `{job}` there again, \
         or repair the host and run `rscaler uncordon {first}`."
    ))
}

/// The other hosts that are out of service although no person wants that.
fn absent_nodes(state: &State, cluster: &Name) -> Vec<(Option<&'static str>, String)> {
    let mut found = Vec::new();
    let results =
        state.fresh_readings(cluster).and_then(|it| it.results.get(&Purpose::Unhealthy)?.as_ref().ok());
    let is_named = |node: &Name| results.is_some_and(|it| it.contains_key(&Some(node.clone())));
    let nodes = || {
        state.nodes_of(cluster).filter(|node| is_expected(state, node) && stranding(state, node).is_none())
    };
    let has = |node: &Name, wanted: fn(&Absence<'_>) -> bool| state.absences(node).iter().any(wanted);
    let some = |nodes: Vec<&Name>| first_of(&nodes).map(|hosts| (nodes[0].clone(), format!("host {hosts}")));
    if let Some((first, hosts)) = some(nodes().filter(|node| is_named(node)).collect()) {
        let is_kept = state.machine(&first).is_none() && state.policy_of(cluster).is_some();
        let fate = if is_kept { " rscaler replaces only machines that it has made." } else { "" };
        found.push((Some("unhealthy"), format!("`unhealthy` names {hosts}.{fate}")));
    }
    let is_waiting = |node: &&Name| {
        !is_named(node)
            && has(node, |it| matches!(it, Absence::Unhealthy | Absence::Silent | Absence::Unproven))
    };
    if let Some((_, hosts)) = some(nodes().filter(is_waiting).collect()) {
        found.push((Some("unhealthy"), format!("Only a healthy reading brings {hosts} back into service.")));
    }
    if let Some((first, hosts)) =
        some(nodes().filter(|node| has(node, |it| matches!(it, Absence::Outdated(_)))).collect())
    {
        let why = state
            .absences(&first)
            .into_iter()
            .find_map(|it| if let Absence::Outdated(why) = it { why } else { None });
        let why = why.map(|why| format!(" ({why})")).unwrap_or_default();
        found.push((
            Some("outdated"),
            format!("The last release has not reached {hosts}{why}, so it does not serve."),
        ));
    }
    found
}

/// A machine that has waited for too long: for its provider, for its boot, or for a sample that shows it idle.
fn waiting_machine(state: &State, cluster: &Name) -> Option<String> {
    state.machines_of(cluster).find_map(|(node, machine)| {
        let wait = state.machine_facts(node)?.waiting.as_ref()?;
        let long = state.clock().wall.since(wait.since);
        let why = wait.reason.trim_start_matches("no choice of its profile can be launched: ").trim_end_matches('.');
        match machine.stage {
            MachineStage::InService => None,
            MachineStage::Leaving if machine.failures > 0 => Some(format!("Host `{node}` can't be deleted: {why}.")),
            MachineStage::Leaving => (long >= BOOT && state.lacks_sign_of_work(cluster, node) && state.cordon(node).is_none()).then(|| {
                format!("Host `{node}` is not deleted, because {why}. If it is idle, run `rscaler scale replace {cluster} --host {node}`.")
            }),
            _ => (long >= if machine.instance.is_some() { BOOT } else { ORDER }).then(|| format!("It can't add host `{node}`: {why}.")),
        }
    })
}

/// A sentence for each job of which the members have several releases, or another one than new hosts get.
fn differing_releases<'a>(state: &'a State, cluster: &'a Name) -> impl Iterator<Item = String> + 'a {
    state.differing_releases(cluster).into_iter().map(move |(job, groups)| {
        let group = |(has, nodes): &(&HostRelease, Vec<&Name>)| {
            let part = if has.is_whole { "" } else { "a part of " };
            let values = if has.values.is_empty() { String::new() } else { format!(" ({})", has.values) };
            format!("{part}run {}{values} on {}", has.run, first_of(nodes).unwrap_or_default())
        };
        let groups: Vec<String> = groups.iter().take(GROUPS_MAX).map(group).collect();
        let wanted = state.releases_of(cluster).iter().find(|it| it.job == *job);
        let new = wanted.map_or("none".to_string(), |release| format!("run {}", release.run));
        format!("Its hosts differ in the release of job `{job}`: {}. New ones get {new}.", groups.join("; "))
    })
}

fn has_only_node_results(state: &State, cluster: &Name, rule: usize) -> bool {
    let result =
        state.fresh_readings(cluster).and_then(|readings| readings.results.get(&Purpose::of_rule(rule)));
    matches!(result, Some(Ok(values)) if !values.is_empty() && !values.contains_key(&None))
}

fn failing_nodes(state: &State, cluster: &Name) -> Option<String> {
    let mut failing =
        state.machines_of(cluster).filter(|(node, machine)| machine.is_failing() && is_expected(state, node));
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

/// Whether the new machines of a cluster get what a run has done, if a person may wonder about that.
pub(crate) fn for_new_machines(state: &State, run: &Run) -> Option<String> {
    let released =
        run.scope.cluster.iter().find(|cluster| state.releases_of(cluster).iter().any(|it| it.run == run.id));
    if let Some(cluster) = released {
        let but = if run.state == RunState::Succeeded {
            ""
        } else {
            ", which has failed only on dead or cordoned hosts"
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
        (has_missed || gives_other_values(state, step, with)).then_some(action)
    })?;
    Some(format!(
        "new hosts of cluster `{cluster}` don't get `{action}` as in this run: for that, run it in a job with `release: true`"
    ))
}

/// A release for only some hosts does not count for new ones.
fn partial_release(state: &State, run: &Run, cluster: &Name) -> Option<String> {
    let job = &run.job.as_ref().filter(|job| job.choices.narrows())?.name;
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
    let is_declared =
        |name: &String| action.is_some_and(|action| action.parameters.iter().any(|it| it.name == *name));
    step.with
        .iter()
        .any(|(name, value)| others.get(name).map_or_else(|| is_declared(name), |other| other != value))
}

/// A warning if a run has given an action of a release other values than the release has.
fn beside_release(state: &State, run: &Run) -> Option<String> {
    run.steps.iter().filter(|step| !step.is_inner && step.has_tasks()).find_map(|step| {
        let action = step.action.as_ref()?;
        let first = state.task(step.all_tasks().next()?).and_then(|task| state.node(task.node.as_ref()?));
        let cluster = first.map(|node| &node.cluster).or(run.scope.cluster.as_ref())?;
        let release = state.releases_of(cluster).iter().find(|it| it.values_for(action).is_some_and(|with| gives_other_values(state, step, with)))?;
        Some(format!(
            "new hosts of cluster `{cluster}` still get `{action}` with the values of run {}: to change that, run job `{}`",
            release.run, release.job
        ))
    })
}
