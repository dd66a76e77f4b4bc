//! Writes out what the steps of earlier releases have meant, so that they keep that meaning under today's defaults.

use std::collections::BTreeSet;
use std::sync::Arc;

use rscaler_model::{
    Action, ActionKind, Arguments, Job, JobChecks, Kind, Name, NodeSelector, Schedule, Spec, Step, StepPart,
    StepRuns, Target, Trigger, target_template,
};
use rscaler_state::State;

use super::placement::PlacedJob;
use super::{Future, selectors};

/// A cluster for which some steps run.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Home<'a> {
    cluster: &'a Name,
    /// Whether earlier releases kept a selector in this cluster, provided that it matched there.
    is_chosen: bool,
}

/// The new content of an object, if an earlier release has stored it and it depends on a default.
pub(in crate::routes::resources) fn updated(state: &State, name: &Name, spec: &Spec) -> Option<Spec> {
    let future = Future::after(state, &[]);
    let has_old_selector = spec.steps().0.iter().any(is_old_selector);
    match spec {
        Spec::Job(job) if has_old_selector || is_old_job(job) => {
            Some(Spec::Job(Box::new(updated_job(&future, name, job))))
        }
        Spec::Schedule(schedule) if has_old_selector && schedule.cluster.is_some() => {
            let steps = with_reach(&future, &schedule.steps, &homes(schedule.cluster.iter(), false));
            Some(Spec::Schedule(Schedule { steps, ..Schedule::clone(schedule) }.into()))
        }
        Spec::Trigger(trigger) if has_old_selector => {
            let steps = with_reach(&future, &trigger.steps, &homes(watched(state, trigger), false));
            Some(Spec::Trigger(Trigger { steps, ..Trigger::clone(trigger) }.into()))
        }
        Spec::Action(action) => {
            updated_machine_steps(&future, name, action).map(|action| Spec::Action(Arc::new(action)))
        }
        _ => None,
    }
}

fn is_old_selector(step: &Step) -> bool {
    step.has_confined_selector() && !step.options.is_confined
}

fn is_old_job(job: &Job) -> bool {
    job.checks == JobChecks::Unstated && job.depends_on_defaults()
}

fn updated_job<'a>(future: &'a Future<'a>, name: &Name, old: &'a Job) -> Job {
    let homes = homes_of_job(future.state, name, old);
    let wide = Job { steps: with_reach(future, &old.steps, &homes), ..old.clone() };
    let mut job = wide.clone();
    if !is_old_job(old) {
        return job;
    }
    let placed = Vec::from_iter(
        homes.iter().filter_map(|home| PlacedJob::of(future, &wide, Some(home.cluster), &Arguments::new())),
    );
    for (position, step) in job.steps.iter_mut().enumerate() {
        let each = || placed.iter().map(|placed| (placed, &placed.steps[position]));
        if each().any(|(placed, step)| placed.escapes_batches(step)) {
            step.options.runs = Some(StepRuns::Once);
        }
        let open = each().filter(|(placed, step)| placed.leaves_rollback_open(step));
        let guesses = Vec::from_iter(open.map(|(placed, step)| placed.guess_of_rollback(step)));
        // If the guess depends on the cluster or on a parameter, no single value keeps it.
        if let Some(first) = guesses.first().filter(|first| guesses.iter().all(|other| other == *first)) {
            step.options.on_rollback = *first;
        }
    }
    if let Some(pace) = &mut job.pace {
        pace.drains |= old.is_release
            && pace.batch.is_some()
            && placed.iter().all(|placed| is_drain_harmless(future.state, placed));
    }
    job.checks = if job.depends_on_defaults() { JobChecks::Off } else { JobChecks::Unstated };
    job
}

/// Whether a release that has not drained so far would neither take a cluster's only host out, nor put instances on standby at AWS, nor
/// refuse the pace of an action.
fn is_drain_harmless(state: &State, placed: &PlacedJob<'_>) -> bool {
    let Some(cluster) = placed.cluster else { return false };
    let service = state.service_of(cluster);
    let is_only_host = state.nodes_of(cluster).nth(1).is_none() && !service.balancers.is_empty();
    let mut in_batches = placed.steps.iter().filter(|step| step.part != StepPart::Once);
    let verifies_first =
        in_batches.next().is_some_and(|step| matches!(step.action.kind, ActionKind::Verify(_)));
    let has_own_pace =
        placed.steps.iter().any(|step| step.action.spread.batch > 0 || step.action.spread.parallelism == 1);
    !is_only_host && !verifies_first && !has_own_pace && service.target_groups.is_empty()
}

/// The clusters for which a job runs. If it needs one, and neither its callers nor its runs show which, that may be any.
fn homes_of_job<'a>(state: &'a State, name: &Name, job: &'a Job) -> BTreeSet<Home<'a>> {
    if job.cluster.is_some() {
        return homes(job.cluster.iter(), false);
    }
    let is_chosen = job.steps.iter().any(target_template::needs_cluster);
    let mut clusters = BTreeSet::new();
    for (_, caller) in state.objects_of(Kind::Schedule).chain(state.objects_of(Kind::Trigger)) {
        match &caller.spec {
            spec if spec.steps().1.is_none_or(|call| call.name != *name) => {}
            Spec::Schedule(schedule) => clusters.extend(&schedule.cluster),
            Spec::Trigger(trigger) => clusters.extend(watched(state, trigger)),
            _ => {}
        }
    }
    let mut found = homes(clusters, is_chosen);
    if is_chosen || job.is_release {
        let runs = state
            .runs_before(None)
            .filter(|run| run.job.as_ref().is_some_and(|started| started.name == *name));
        found.extend(homes(runs.filter_map(|run| run.scope.cluster.as_ref()), true));
        let released = with_hosts(state)
            .filter(|cluster| state.releases_of(cluster).iter().any(|release| release.job == *name));
        found.extend(homes(released, true));
        if found.is_empty() {
            found = homes(with_hosts(state), true);
        }
    }
    found
}

fn homes<'a>(clusters: impl IntoIterator<Item = &'a Name>, is_chosen: bool) -> BTreeSet<Home<'a>> {
    clusters.into_iter().map(|cluster| Home { cluster, is_chosen }).collect()
}

fn with_hosts(state: &State) -> impl Iterator<Item = &Name> {
    state.objects_of(Kind::Cluster).map(|(name, _)| name).filter(|name| state.nodes_of(name).next().is_some())
}

fn watched<'a>(state: &'a State, trigger: &'a Trigger) -> impl Iterator<Item = &'a Name> {
    state.objects_of(Kind::Cluster).map(|(name, _)| name).filter(|name| trigger.covers(name))
}

/// Opens each selector that has reached other clusters to all of them, and marks the others as confined.
fn with_reach(future: &Future<'_>, steps: &[Step], homes: &BTreeSet<Home<'_>>) -> Vec<Step> {
    let mut steps = steps.to_vec();
    for step in steps.iter_mut().filter(|step| is_old_selector(step)) {
        if let Some(template) = &mut step.options.target_template {
            // Its variables may be meant to find another cluster.
            let Target::Selected(widest) = target_template::widest(template) else { continue };
            if reaches_others(
                future,
                &widest,
                &Vec::from_iter(homes.iter().map(|home| Home { is_chosen: false, ..*home })),
            ) {
                **template = template.everywhere();
            }
        } else {
            widen(future, &mut step.target, homes);
        }
        step.options.is_confined = step.has_confined_selector();
    }
    steps
}

fn widen(future: &Future<'_>, target: &mut Target, homes: &BTreeSet<Home<'_>>) {
    if let Target::Selected(selector) = target
        && reaches_others(future, selector, homes)
    {
        **selector = selector.everywhere();
    }
}

fn reaches_others<'a>(
    future: &Future<'_>,
    selector: &NodeSelector,
    homes: impl IntoIterator<Item = &'a Home<'a>>,
) -> bool {
    let reached = selectors::matching(future, selector);
    homes.into_iter().any(|home| {
        !(home.is_chosen && reached.contains_key(home.cluster))
            && reached.keys().any(|cluster| *cluster != home.cluster)
    })
}

fn updated_machine_steps(future: &Future<'_>, name: &Name, old: &Action) -> Option<Action> {
    let is_old =
        |target: Option<&Target>, is_confined: bool| target.is_some_and(Target::is_confined) && !is_confined;
    old.kind.machine_steps().iter().find(|step| is_old(step.target.as_ref(), step.is_confined))?;
    let mut homes = homes(future.clusters_scaled_with(name), false);
    if homes.is_empty() {
        homes = self::homes(with_hosts(future.state), false);
    }
    let mut action = old.clone();
    let steps = match &mut action.kind {
        ActionKind::DeployNode(deploy) => &mut deploy.steps,
        ActionKind::RemoveNode(remove) => &mut remove.steps,
        _ => return None,
    };
    for step in steps.iter_mut().filter(|step| is_old(step.target.as_ref(), step.is_confined)) {
        step.target.iter_mut().for_each(|target| widen(future, target, &homes));
        step.is_confined = step.target.as_ref().is_some_and(Target::is_confined);
    }
    Some(action)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use rscaler_model::{HostCount, OnRollback, Pace};
    use rscaler_state::testing::*;

    use super::*;

    const ONE_BY_ONE: Pace = Pace {
        batch: Some(HostCount::Hosts(1)),
        canary: 0,
        max_failures: HostCount::Hosts(0),
        drains: false,
        stops_on_alert: false,
    };

    fn on(pattern: &str) -> Step {
        let selector = NodeSelector { names: vec![pattern.to_string()], ..NodeSelector::default() };
        step("tidy", Target::Selected(Box::new(selector)), |_| ())
    }

    /// Upgrades an object beside the clusters `web` and `db`, and makes sure that once is enough.
    fn upgraded(spec: Spec) -> Spec {
        let mut driver = Driver::with_peers(1);
        driver.fleet(&["web01", "web02", "worker"]);
        driver.put("db", cluster());
        driver.put("db01", node("db"));
        driver.put("old", spec.clone());
        let new = updated(&driver.state, &name("old"), &spec).unwrap();
        driver.put("old", new.clone());
        assert_eq!(updated(&driver.state, &name("old"), &new), None);
        new
    }

    #[test]
    fn only_a_selector_that_reaches_other_clusters_is_opened_to_them() {
        let steps = || vec![on("db*"), on("web*")];
        for spec in [
            job(|job| job.steps = steps()),
            schedule(|schedule| schedule.steps = steps()),
            trigger(|trigger| trigger.steps = steps()),
        ] {
            let spec = upgraded(spec);
            assert_eq!(
                Vec::from_iter(spec.steps().0.iter().map(|step| &step.target)),
                [&on("*/db*").target, &on("web*").target]
            );
        }
    }

    #[test]
    fn a_release_keeps_its_guesses_and_drains_but_gets_no_checks_or_rollback() {
        let spec = upgraded(job(|job| {
            (job.is_release, job.pace) = (true, Some(ONE_BY_ONE));
            job.steps = vec![on("web*"), on("work*"), step("tidy", Target::Cluster, |_| ())];
        }));
        let job = spec.get::<Job>().unwrap();
        let choices =
            Vec::from_iter(job.steps.iter().map(|step| (step.options.runs, step.options.on_rollback)));
        assert_eq!(
            choices,
            [(Some(StepRuns::Once), Some(OnRollback::Repeat)), (None, Some(OnRollback::Skip)), (None, None)]
        );
        assert_eq!((job.pace.unwrap().drains, job.rolls_back, &job.checks), (true, false, &JobChecks::Off));
    }

    #[test]
    fn a_release_without_batches_gets_none() {
        assert_eq!(upgraded(job(|job| job.is_release = true)).get::<Job>().unwrap().pace, None);
    }
}
