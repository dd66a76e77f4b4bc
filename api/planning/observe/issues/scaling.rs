//! Observes the hosts, machines, releases and scaling policy of each cluster.

use rscaler_decide::scale;
use rscaler_handle::Handle;
use rscaler_model::{Counter, CounterSource, Kind, Name, Purpose, RunId, ScalingRule};
use rscaler_planners::issues::Hosts;
use rscaler_planners::issues::finders::balancers::Balancer;
use rscaler_planners::issues::finders::scaling::{
    Cluster, Host, InstalledRelease, Machine, Policy, ReleaseSplit, Service, SilentHost, UnconfirmedRelease,
    UnmatchedExpression,
};
use rscaler_state::{Absence, State};
use rscaler_types::old_wording;

/// The clusters whose size, service or release rscaler manages, and those in which a job has left a host broken.
pub(super) fn observe_all(handle: &Handle) -> Vec<Cluster> {
    let names: Vec<Name> =
        handle.read(|state| state.objects_of(Kind::Cluster).map(|(name, _)| name.clone()).collect());
    let mut clusters = Vec::new();
    for name in &names {
        handle.read(|state| {
            if state.is_managed(name)
                || state.nodes_of(name).any(|node| stranded_by(&state.absences(node)).is_some())
            {
                clusters.push(observe(state, name));
            }
        });
    }
    clusters
}

/// The input of [`rscaler_planners::issues::finders::scaling`].
pub fn observe(state: &State, cluster: &Name) -> Cluster {
    Cluster {
        name: cluster.clone(),
        hosts: hosts(state, cluster),
        machines: machines(state, cluster),
        service: service(state, cluster),
        policy: policy(state, cluster),
    }
}

fn should_serve(state: &State, node: &Name) -> bool {
    state.is_set_up(node) && state.cordon(node).is_none() && state.turn_of(node).is_none()
}

fn has_failing_reading(state: &State, node: &Name) -> bool {
    state.troubled_checks_after(Some(node), None).any(|(_, check)| check.failure.is_some())
}

fn stranded_by(absences: &[Absence<'_>]) -> Option<(RunId, Name)> {
    absences.iter().find_map(|absence| match absence {
        Absence::Stranded(run, job) => Some((*run, Name::clone(job))),
        _ => None,
    })
}

fn hosts(state: &State, cluster: &Name) -> Vec<Host> {
    let unhealthy = state
        .fresh_readings(cluster)
        .and_then(|readings| readings.results.get(&Purpose::Unhealthy)?.as_ref().ok());
    let mut hosts = Vec::new();
    for node in state.nodes_of(cluster) {
        let absences = state.absences(node);
        let is_named_unhealthy = unhealthy.is_some_and(|hosts| hosts.contains_key(&Some(node.clone())));
        if absences.is_empty() && !is_named_unhealthy {
            continue;
        }
        let outdated = absences
            .iter()
            .find_map(|absence| if let Absence::Outdated(why) = absence { Some(*why) } else { None });
        hosts.push(Host {
            name: node.clone(),
            should_serve: should_serve(state, node),
            is_cordoned: state.cordon(node).is_some(),
            is_in_service: absences.is_empty(),
            has_machine: state.machine(node).is_some(),
            has_failing_reading: has_failing_reading(state, node),
            is_named_unhealthy,
            awaits_healthy_reading: absences
                .iter()
                .any(|absence| matches!(absence, Absence::Unhealthy | Absence::Silent | Absence::Unproven)),
            stranded_by: stranded_by(&absences),
            is_outdated: outdated.is_some(),
            release_failure: outdated.flatten().map(str::to_string),
        });
    }
    hosts
}

fn machines(state: &State, cluster: &Name) -> Vec<Machine> {
    let now = state.clock().wall;
    let mut machines = Vec::new();
    for (node, machine) in state.machines_of(cluster) {
        let wait = state.machine_facts(node).and_then(|facts| facts.waiting.as_ref());
        machines.push(Machine {
            host: node.clone(),
            stage: machine.stage,
            age: now.since(machine.since),
            has_instance: machine.instance.is_some(),
            failures: machine.failures,
            is_kept: machine.is_kept(),
            is_failing: machine.is_failing(),
            // The cheap index lookup comes first, because the second call reads all checks of the host.
            is_unreachable: has_failing_reading(state, node) && state.reachability(node).ssh_fault.is_some(),
            is_set_up: state.is_set_up(node),
            should_serve: should_serve(state, node),
            is_cordoned: state.cordon(node).is_some(),
            is_in_service: state.is_in_service(node),
            is_load_unknown: state.lacks_sign_of_work(cluster, node),
            wait: wait.map(|wait| (old_wording::machine_wait(&wait.reason), now.since(wait.since))),
        });
    }
    machines
}

fn service(state: &State, cluster: &Name) -> Service {
    let mut service = Service {
        is_own: state.has_own_service(cluster),
        serving: state.size_of(cluster).serving,
        balancing_failure: state.balancing_failure(cluster).cloned(),
        balancers: rscaler_state::balancer_records(state, cluster)
            .map(|record| Balancer { record: record.clone(), age: state.clock().wall.since(record.since) })
            .collect(),
        attachment_failure: rscaler_state::target_groups::failure(state, cluster),
        is_all_unhealthy: state.is_all_unhealthy(cluster),
        reasons: crate::clusters::plan_one(state, cluster).reasons,
        fallback: fallback(state, cluster),
        release_splits: release_splits(state, cluster),
        ..Service::default()
    };
    if let Some(readings) = state.fresh_readings(cluster) {
        for (purpose, result) in &readings.results {
            if let Err(why) = result {
                service.failed_expressions.push((*purpose, why.clone()));
            }
        }
        for (&purpose, metric) in &readings.unmatched {
            // Ignore the freshness (`data_statuses`) of a health check, because it is recorded even if the metric is mistyped.
            let is_measured =
                purpose != rscaler_model::Purpose::Unhealthy && readings.data_statuses.contains_key(&purpose);
            service.unmatched_expressions.push(UnmatchedExpression {
                purpose,
                metric: metric.clone(),
                is_measured,
            });
        }
    }
    for ((job, why), hosts) in rscaler_state::releases::unconfirmed_hosts(state, cluster) {
        if let Some(hosts) = Hosts::of(hosts) {
            service.unconfirmed_releases.push(UnconfirmedRelease {
                job: job.clone(),
                hosts,
                why: why.to_string(),
            });
        }
    }
    for release in state.releases_of(cluster) {
        if state.open_runs_of(&release.job).next().is_none()
            && let Some(hosts) = Hosts::of(state.late_members(cluster, release))
        {
            service.late_hosts.push((release.job.clone(), hosts));
        }
    }
    service
}

fn fallback(state: &State, cluster: &Name) -> Option<Name> {
    let service = state.service_of(cluster);
    if service.balancers.is_empty() && service.target_groups.is_empty() {
        return None;
    }
    let first = state.members_of(cluster).pop_first()?;
    (state.is_set_up(first) && !state.is_in_service(first) && state.turn_of(first).is_none())
        .then(|| first.clone())
}

fn release_splits(state: &State, cluster: &Name) -> Vec<ReleaseSplit> {
    let mut splits = Vec::new();
    for (job, groups) in state.differing_releases(cluster) {
        let installed = groups.into_iter().filter_map(|(release, nodes)| {
            Some(InstalledRelease {
                run: release.run,
                values: release.values.clone(),
                is_whole: release.is_whole,
                hosts: Hosts::of(nodes)?,
            })
        });
        let wanted =
            state.releases_of(cluster).iter().find(|release| release.job == *job).map(|release| release.run);
        splits.push(ReleaseSplit { job: job.clone(), installed: installed.collect(), wanted });
    }
    splits
}

fn policy(state: &State, cluster: &Name) -> Option<Policy> {
    let (_, policy) = state.policy_of(cluster)?;
    let row = state.scaling(cluster)?;
    let (_, rules) = state.scaling_verdict(cluster)?;
    let (min, max) = scale::bounds(policy, row);
    let mut counters = state.objects_of(Kind::Counter).filter_map(|(_, object)| object.spec.get::<Counter>());
    Some(Policy {
        is_dry_run: policy.dry_run,
        is_held: row.hold.is_some(),
        warm_up: policy.warm_up,
        min,
        max,
        allows_zero: policy.min == 0,
        desired: row.desired,
        staying: state.size_of(cluster).staying(),
        has_hosts: state.nodes_of(cluster).next().is_some(),
        has_static_hosts: state.nodes_of(cluster).any(|node| state.machine(node).is_none()),
        rules,
        measures_only_own_hosts: !policy.rules.is_empty()
            && policy.rules.iter().enumerate().all(|(at, rule)| measures_own_hosts(state, cluster, at, rule)),
        launch_failure: row.failure.clone(),
        launch_failures_in_row: row.failures,
        silent_host: state.silent_node(cluster).map(|node| SilentHost {
            name: node.clone(),
            is_in_batch: state.turn_of(node).is_some(),
            has_failing_reading: has_failing_reading(state, node),
        }),
        replaces_unreachable: policy.replace_unreachable.is_some(),
        has_ssh_counter: counters.any(|counter| {
            matches!(counter.source, CounterSource::Ssh(_) | CounterSource::Linux(_))
                && counter.covers(cluster)
        }),
    })
}

fn measures_own_hosts(state: &State, cluster: &Name, position: usize, rule: &ScalingRule) -> bool {
    let Some(measure) = rule.measure() else { return false };
    if let Some(counter) = measure.source.counter() {
        return state
            .counter(counter)
            .is_some_and(|counter| matches!(counter.source, CounterSource::Ssh(_) | CounterSource::Jmx(_)));
    }
    let result =
        state.fresh_readings(cluster).and_then(|readings| readings.results.get(&Purpose::of_rule(position)));
    matches!(result, Some(Ok(values)) if !values.is_empty() && !values.contains_key(&None))
}
