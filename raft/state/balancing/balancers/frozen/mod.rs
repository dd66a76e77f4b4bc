//! Before [`rscaler_model::level::PLANS`], `apply` gave the members of a cluster to all its `balancers` in one run.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::planned_step::Planned;
use crate::text::shorten;
use crate::{Notice, State};
use rscaler_decide::observed_balancers::Handover;
use rscaler_model::{
    Cause, Elapsed, MachineStage, Name, OnFailure, PlanId, RunId, RunState, Scaling, ScalingFailure, Scope,
    Step, Target, TaskState, stored,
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

/// How far these rules have come with a cluster. `None` once the planner has taken over.
pub(super) fn handover(state: &State, cluster: &Name) -> Option<Handover> {
    let row = state.balancing.old_sendings.get(cluster)?;
    if row.run.and_then(|run| state.run(run)).is_some_and(|run| run.state == RunState::Running) {
        return Some(Handover::Running);
    }
    let (wanted, _) = state.wanted_sending(cluster);
    let is_current = row.run.is_none() && row.failure.is_none() && row.sent == Some(wanted);
    Some(if is_current { Handover::Current } else { Handover::Outdated })
}

/// Called when the `balancers` of a cluster were edited.
pub(crate) fn entries_edited(state: &mut State, cluster: &Name) {
    state.change_balancing(cluster, |row| row.sent = None);
}

impl State {
    /// Takes the result of the last run, and begins another if that is needed. Returns whether it has.
    pub(crate) fn notify_balancers(&mut self, cluster: &Name) -> bool {
        if self.service_of(cluster).balancers.is_empty() {
            return false;
        }
        if let Some(run) = self.balancing.old_sendings.get(cluster).and_then(|row| row.run) {
            match self.run(run).map(|run| run.state) {
                Some(RunState::Running) => return false,
                Some(RunState::Succeeded) => self.balancing_ended(cluster, None),
                _ => self.balancing_ended(
                    cluster,
                    Some(ScalingFailure { run: Some(run), reason: self.why_balancing_failed(run) }),
                ),
            }
        }
        let (wanted, steps) = self.wanted_sending(cluster);
        let is_sent = self.balancing.old_sendings.get(cluster).is_some_and(|row| {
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

    fn wanted_sending(&self, cluster: &Name) -> (Sending, Vec<Planned>) {
        let members = self.addresses_of(cluster);
        let mut steps = self.plan_steps(&self.steps_of_balancers(cluster), None).unwrap_or_default();
        steps.retain(|step| *step.target() != Target::Cluster || !members.is_empty());
        let wanted = Sending { members, steps: steps.iter().map(|step| self.reach_of(step)).collect() };
        (wanted, steps)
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
        let Some(row) = self.balancing.old_sendings.get(cluster).cloned() else { return };
        let is_dropped =
            |node: &&Name| row.sent.as_ref().is_some_and(|sent| !sent.members.contains_key(*node));
        for node in row.listed.iter().filter(is_dropped) {
            if self.machine(node).is_some_and(|machine| machine.stage == MachineStage::Leaving) {
                self.balancing.change_host(node, |host| host.leaving.unlisted_at = Some(now));
            }
        }
    }

    fn change_balancing(&mut self, cluster: &Name, change: impl FnOnce(&mut Balancing)) {
        let mut row = self.balancing.old_sendings.get(cluster).map(|row| (**row).clone()).unwrap_or_default();
        change(&mut row);
        self.balancing.old_sendings.insert(cluster.clone(), row);
        self.notify(Notice::Scaling(cluster.clone()));
    }
}
