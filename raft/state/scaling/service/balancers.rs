//! Gives the members of a cluster to its `balancers`. They always get the whole list, one run at a time, until a run
//! with the present list has succeeded. So no kind of change can get lost, and none has to be undone.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::runs::plans::Planned;
use crate::tasks::shorten;
use crate::{Notice, State};
use rscaler_model::{
    Cause, Elapsed, MachineStage, Name, OnFailure, PlanId, Run, RunId, RunState, Scaling, ScalingFailure,
    Scope, Step, Target, TaskState, stored,
};
use rscaler_util::backoff;

/// The pause before a failed run is repeated with the same list. It doubles each time.
const PAUSE: Duration = Duration::from_secs(5);
const PAUSE_MAX: Duration = Duration::from_secs(120);

/// What the balancers of a cluster know.
#[stored(fields = 7)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Balancing {
    /// What the last run has sent. `None` if the steps have changed since.
    pub(crate) sent: Option<Sending>,
    /// That run, until its result is taken.
    pub(crate) run: Option<RunId>,
    /// The members in the last run that has succeeded, and those that any balancer has taken since.
    pub(crate) confirmed: Option<BTreeSet<Name>>,
    /// These, and those of all runs since. A balancer may send requests to any of them.
    pub(crate) listed: BTreeSet<Name>,
    /// Why the last run has failed.
    pub(crate) failure: Option<ScalingFailure>,
    /// How many in a row have.
    pub(crate) failures: u32,
    pub(crate) not_before: Elapsed,
}

/// A list and its receivers.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Sending {
    /// The host name of each member.
    pub(crate) members: BTreeMap<Name, String>,
    /// The action and the nodes of each step. An edited action, or a further balancer, gets the list, too.
    pub(crate) steps: Vec<(PlanId, Vec<Name>)>,
}

impl State {
    /// Why the balancers of a cluster don't have its present members.
    pub fn balancing_failure(&self, cluster: &Name) -> Option<&ScalingFailure> {
        self.scaling.balancing.get(cluster)?.failure.as_ref()
    }

    /// The members with their host names.
    fn addresses_of(&self, cluster: &Name) -> BTreeMap<Name, String> {
        let members = self.members_of(cluster).into_iter();
        members.filter_map(|name| Some((name.clone(), self.node(name)?.hostname.clone()))).collect()
    }

    /// The variable `RSCALER_MEMBERS` for a step with this action. A person who runs a balancer's action for its cluster gets it, too.
    pub(crate) fn members_for(&self, run: &Run, action: Option<&Name>) -> Option<String> {
        let cluster = run.scope.cluster.as_ref()?;
        let lines = |members: &BTreeMap<Name, String>| {
            members.iter().map(|(node, hostname)| format!("{node} {hostname}")).collect::<Vec<_>>().join("\n")
        };
        let own = self.scaling.balancing.get(cluster).filter(|row| row.run == Some(run.id));
        if let Some(sent) = own.and_then(|row| row.sent.as_ref()) {
            return Some(lines(&sent.members));
        }
        let of_policy = self.policy_of(cluster).into_iter().flat_map(|(_, policy)| &policy.balancers);
        let is_balancer = self
            .service_of(cluster)
            .balancers
            .iter()
            .chain(of_policy)
            .any(|step| action.is_some() && step.named() == action);
        is_balancer.then(|| lines(&self.addresses_of(cluster)))
    }

    /// Whether a balancer may still send requests to a node.
    pub(crate) fn is_listed(&self, cluster: &Name, node: &Name) -> bool {
        self.scaling.balancing.get(cluster).is_some_and(|row| row.listed.contains(node))
    }

    /// Whether a node gets no requests, because the balancers know only others.
    pub(crate) fn is_unlisted(&self, cluster: &Name, node: &Name) -> bool {
        let confirmed = self.scaling.balancing.get(cluster).and_then(|row| row.confirmed.as_ref());
        confirmed.is_some_and(|members| !members.contains(node))
    }

    /// Takes the result of the last run, and begins another if that is needed. Returns whether it has.
    pub(crate) fn tell_balancers(&mut self, cluster: &Name) -> bool {
        if self.service_of(cluster).balancers.is_empty() {
            return false;
        }
        if let Some(run) = self.scaling.balancing.get(cluster).and_then(|row| row.run) {
            match self.run(run).map(|run| run.state) {
                Some(RunState::Running) => return false,
                Some(RunState::Succeeded) => self.balancing_ended(cluster, None),
                _ => self.balancing_ended(
                    cluster,
                    Some(ScalingFailure { run: Some(run), reason: self.why_balancing_failed(run) }),
                ),
            }
        }
        let members = self.addresses_of(cluster);
        let mut steps = self.plan_steps(&self.steps_of_balancers(cluster), None).unwrap_or_default();
        steps.retain(|step| *step.target() != Target::Cluster || !members.is_empty());
        let wanted = Sending { members, steps: steps.iter().map(|step| self.reach_of(step)).collect() };
        let is_sent = self.scaling.balancing.get(cluster).is_some_and(|row| {
            let is_due = row.failure.is_some() && row.not_before <= self.globals.clock.elapsed;
            row.sent.as_ref() == Some(&wanted) && !is_due
        });
        if is_sent {
            return false;
        }
        let reason = format!("its balancers get the list of members, which has {}", wanted.members.len());
        let cause = Cause::Scaling { cluster: cluster.clone(), reason };
        let scope = Scope { cluster: Some(cluster.clone()), node: None };
        let begun = (!steps.is_empty()).then(|| self.create_run(cause, scope, steps, None)).transpose();
        self.change_balancing(cluster, |row| {
            row.listed.extend(wanted.members.keys().cloned());
            (row.sent, row.run) = (Some(wanted), begun.as_ref().ok().copied().flatten());
        });
        match begun {
            Ok(Some(_)) => return true,
            Ok(None) => self.balancing_ended(cluster, None),
            Err(refused) => {
                self.balancing_ended(cluster, Some(ScalingFailure { run: None, reason: refused.message }))
            }
        }
        false
    }

    /// A balancer that is down must not keep the list from the others. Steps on the same nodes may depend on each other.
    fn steps_of_balancers(&self, cluster: &Name) -> Vec<Step> {
        let mut steps = self.service_of(cluster).balancers.to_vec();
        for next in (1..steps.len()).filter(|_| self.has_rotation()) {
            if steps[next - 1].target != steps[next].target {
                steps[next - 1].on_failure = OnFailure::Continue;
            }
        }
        steps
    }

    fn why_balancing_failed(&self, run: RunId) -> String {
        let reason = self.run(run).and_then(|run| run.reason.as_deref());
        shorten(reason.unwrap_or("it was cancelled"), Scaling::REASON_BYTES_MAX)
    }

    fn reach_of(&self, step: &Planned) -> (PlanId, Vec<Name>) {
        let nodes =
            if let Target::Selected(selector) = step.target() { self.select(selector) } else { Vec::new() };
        (step.plan(), nodes)
    }

    fn balancing_ended(&mut self, cluster: &Name, failure: Option<ScalingFailure>) {
        let now = self.globals.clock.elapsed;
        let tasks = failure.iter().filter_map(|it| it.run).flat_map(|run| self.tasks_of(run));
        let has_some = self.has_rotation()
            && tasks.filter_map(|id| self.task(id)).any(|it| it.state == TaskState::Succeeded);
        if failure.is_none() && self.has_rotation() {
            self.note_unlisted(cluster);
        }
        self.change_balancing(cluster, |row| {
            row.failures = if failure.is_some() { row.failures.saturating_add(1) } else { 0 };
            if failure.is_some() {
                row.not_before = now + backoff::pause(row.failures, PAUSE, PAUSE_MAX);
                if let (Some(confirmed), Some(sent), true) = (&mut row.confirmed, &row.sent, has_some) {
                    confirmed.extend(sent.members.keys().cloned());
                }
            } else if let Some(sent) = &row.sent {
                row.listed = sent.members.keys().cloned().collect();
                row.confirmed = Some(row.listed.clone());
            }
            (row.run, row.failure) = (None, failure);
        });
    }

    /// Until now, a leaving node that the last list has dropped may have got work.
    fn note_unlisted(&mut self, cluster: &Name) {
        let now = self.globals.clock.wall;
        let Some(row) = self.scaling.balancing.get(cluster).cloned() else { return };
        let is_dropped =
            |node: &&Name| row.sent.as_ref().is_some_and(|sent| !sent.members.contains_key(*node));
        for node in row.listed.iter().filter(is_dropped) {
            if self.machine(node).is_some_and(|machine| machine.stage == MachineStage::Leaving) {
                self.scaling.change_host(node, |host| host.leaving.unlisted_at = Some(now));
            }
        }
    }

    pub(crate) fn change_balancing(&mut self, cluster: &Name, change: impl FnOnce(&mut Balancing)) {
        let mut row = self.scaling.balancing.get(cluster).map(|row| (**row).clone()).unwrap_or_default();
        change(&mut row);
        self.scaling.balancing.insert(cluster.clone(), row);
        self.notify(Notice::Scaling(cluster.clone()));
    }
}
