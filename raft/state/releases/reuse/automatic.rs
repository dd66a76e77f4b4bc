//! Implements `rollback: previous`. The log entry that ends a failed release also creates its rollback, so no waiting release can run
//! between them.

use crate::State;
use crate::balancing::host::Unconfirmed;
use crate::release_source::kind_of;
use crate::releases::{self, catch_up, versioned};
use rscaler_command::{Rejection, StartJob};
use rscaler_model::{
    Arguments, Cause, JobChoices, Name, NodeSelector, ReleaseSource, Run, RunId, RunState, RunStep,
    SourceKind,
};

impl State {
    /// Starts the automatic rollback of a failed release, or continues one. It is called after a run has ended and the releases on its
    /// hosts have been recorded.
    pub(crate) fn roll_back_after_run(&mut self, id: RunId) {
        let Some(run) = self.run(id).cloned() else { return };
        let Some((cluster, job)) = self.cluster_released_by(&run).zip(run.job.as_ref()) else { return };
        if let Some(source) = &job.choices.source
            && let SourceKind::AutomaticRollback(_) = source.kind
        {
            return restore_later_releases(self, &run, source, &job.choices.hosts);
        }
        if run.state != RunState::Failed
            || kind_of(&run) == Some(SourceKind::Rollback)
            || !self.job(&job.name).is_some_and(|job| job.rolls_back)
        {
            return;
        }
        // Do not roll back a release that became the cluster's wanted release although its run failed, for example at a final notification.
        if releases::wanted(self, cluster, &job.name).is_some_and(|wanted| wanted.run == id) {
            return;
        }
        let hosts = versioned::hosts_to_roll_back(self, &run, cluster, &job.name);
        let hosts =
            NodeSelector { names: hosts.iter().map(Name::to_string).collect(), ..NodeSelector::default() };
        if hosts.names.is_empty() {
            return;
        }
        match start(self, &run, cluster, &job.name, hosts) {
            Ok(rollback) => self.runs.change_run(id, |run| run.rollback_run = Some(rollback)),
            Err(refused) => {
                let failure = run.reason.as_deref().unwrap_or("it has failed");
                let reason = format!("{failure}; it was not rolled back: {}", refused.message);
                self.runs.change_run(id, |run| run.reason = Some(reason));
            }
        }
    }
}

/// Continues an automatic rollback by reinstalling the next later release of another job, such as a hotfix, which the rollback may have
/// overwritten. This repeats until the hosts have the same releases that a new host would get.
fn restore_later_releases(state: &mut State, run: &Run, source: &ReleaseSource, hosts: &NodeSelector) {
    let cluster = &source.cluster;
    let is_chosen = hosts.name_filter();
    for host in Vec::from_iter(state.nodes_of(cluster).filter(|host| is_chosen(host)).cloned()) {
        catch_up::repeat_later_releases(state, cluster, &host, source.number);
    }
    if run.state != RunState::Succeeded {
        return;
    }
    let Some((job, hosts)) = next_overwritten(state, cluster, source.number) else { return };
    match start(state, run, cluster, &job, hosts) {
        Ok(next) => state.runs.change_run(run.id, |run| run.rollback_run = Some(next)),
        Err(refused) => {
            let reason =
                format!("the later release of job `{job}` was not installed again: {}", refused.message);
            state.runs.change_run(run.id, |run| run.reason = Some(reason));
        }
    }
}

/// Finds the first release after release `number` that some hosts need to have reinstalled. Returns its job and those hosts.
fn next_overwritten(state: &State, cluster: &Name, number: u64) -> Option<(Name, NodeSelector)> {
    let in_order = releases::install_order(state, cluster).into_iter();
    for release in in_order.skip_while(|release| release.number != number).skip(1) {
        let is_being_replaced = releases::open_runs(state, cluster, &release.job)
            .any(|run| run.steps.iter().any(RunStep::has_tasks));
        let hosts = state.nodes_of(cluster).filter(|host| catch_up::needs_repeat(state, host, release));
        let names: Vec<String> = hosts.map(Name::to_string).collect();
        if !names.is_empty() && !is_being_replaced {
            return Some((release.job.clone(), NodeSelector { names, ..NodeSelector::default() }));
        }
    }
    None
}

/// Returns the hosts to roll back: those that the failed release, or another attempt of it, has changed. Cordoned hosts are not
/// returned; they are kept out of service until they have caught up.
pub(crate) fn hosts_to_roll_back(state: &mut State, run: &Run, cluster: &Name, job: &Name) -> Vec<Name> {
    let first = state.first_run(run).id;
    let wanted = releases::wanted(state, cluster, job).map(|release| (release.run, release.number));
    let is_same_change = |other: RunId| {
        wanted.is_none_or(|(wanted, _)| wanted != other)
            && state.run(other).is_some_and(|other| state.first_run(other).id == first)
    };
    let mut hosts = changed_hosts(state, run, cluster, job, is_same_change);
    let Some((_, number)) = wanted else { return hosts };
    let cordoned = Vec::from_iter(hosts.extract_if(.., |host| state.cordon(host).is_some()));
    for host in &cordoned {
        releases::difference::hold_out(state, host, number);
    }
    if !cordoned.is_empty() {
        releases::rollbacks::restore(state, cluster, number);
        releases::rollbacks::name_unconfirmed(state, run.id, cordoned);
    }
    hosts
}

/// Returns the hosts that must be rolled back because a failed run has changed them. `is_failed` tells which runs count as failed.
pub(crate) fn changed_hosts(
    state: &State,
    run: &Run,
    cluster: &Name,
    job: &Name,
    is_failed: impl Fn(RunId) -> bool,
) -> Vec<Name> {
    let mut hosts = Vec::new();
    for host in state.nodes_of(cluster).filter(|host| !keeps_release(run, host)) {
        let is_changed = state.releases_on(host).get(job).is_some_and(|installed| is_failed(installed.run))
            || releases::unconfirmed(state, host, job) == Some(Unconfirmed::RolledBack(run.id));
        if is_changed {
            hosts.push(host.clone());
        }
    }
    hosts
}

/// If a rollout has stayed within its `max_failures`, the hosts that have not failed keep the release.
fn keeps_release(run: &Run, host: &Name) -> bool {
    let Some(rollout) = &run.rollout else { return false };
    rollout.stop.is_none() && !rollout.hosts.get(host).is_some_and(|progress| progress.has_failed)
}

/// Creates a rollback run that installs the job's wanted release on `hosts`. `ended` is the failed release, or the previous run of its
/// rollback.
fn start(
    state: &mut State,
    ended: &Run,
    cluster: &Name,
    job: &Name,
    hosts: NodeSelector,
) -> Result<RunId, Rejection> {
    let previous = releases::wanted(state, cluster, job)
        .ok_or_else(|| Rejection::conflict(format!("cluster `{cluster}` has no earlier release")))?;
    let kind = match kind_of(ended) {
        Some(continued @ SourceKind::AutomaticRollback(_)) => continued,
        _ => SourceKind::AutomaticRollback(ended.id),
    };
    let source = ReleaseSource { cluster: cluster.clone(), number: previous.number, kind };
    let start = StartJob {
        job: job.clone(),
        scope: ended.scope.clone(),
        with: Arguments::new(),
        choices: JobChoices { hosts, source: Some(source), ..JobChoices::default() },
        delivery: None,
    };
    let (scope, steps) = state.plan_start(&start)?;
    // The rollback does not inherit a trigger or a schedule as its cause, so that their holds and overlap rules cannot delay it.
    let cause = match &ended.cause {
        webhook @ Cause::Webhook { .. } => webhook.clone(),
        other => Cause::Person(other.origin()),
    };
    state.create_run(cause, scope, steps, None)
}
