//! With `drain`, a host is out of service while a step works on it. It serves during a `verify`, and returns to service before the next
//! batch.

use std::time::Duration;

use super::last_host;
use crate::runs::versioned;
use crate::target_groups::is_joining;
use crate::text::in_words;
use crate::{Absence, State};
use rscaler_model::holds::{StepWait, words};
use rscaler_model::{HostState, MachineFacts, Name, RolloutHost, Run, RunId, StepPart, Stop};

/// How long a batch waits for its balancers, and for healthy readings.
pub const WAIT_MAX: Duration = Duration::from_secs(300);
/// How long a batch waits while AWS has not yet reported the health of a returning host. A network load balancer alone can take five
/// minutes.
const JOINING_MAX: Duration = Duration::from_secs(900);

impl State {
    /// Whether a run drains its hosts. A run in check mode does not, because it changes nothing.
    pub(super) fn drains(&self, run: &Run) -> bool {
        run.rollout.as_ref().is_some_and(|rollout| rollout.pace.drains)
            && run.job.as_ref().is_some_and(|job| !job.choices.check)
    }

    pub(super) fn drain_batch(&mut self, id: RunId, batch: &[Name]) {
        if self.run(id).is_some_and(|run| self.drains(run)) {
            batch.iter().for_each(|node| self.join_batch(node, id));
        }
    }

    /// Takes the hosts of a step out of service, or brings them back for a `verify`. Returns whether it has held or failed the step.
    pub(in crate::runs) fn waits_for_drain(&mut self, run: &Run, index: u32) -> bool {
        let id = run.id;
        let step = &run.steps[index as usize];
        let Some(action) = self.plan(&step.plan).filter(|action| action.kind.content().needs_node()) else {
            return false;
        };
        if step.part == StepPart::Once || !self.drains(run) {
            return false;
        }
        let is_work = action.kind.works_on_nodes();
        let hosts = self.batch_hosts(run, index);
        if let Some((other, host)) = versioned::rejoin_batch(self, run, &hosts) {
            self.hold_run(id, index, StepWait::OtherDrain(other, host));
            return true;
        }
        // A host is checked before it serves.
        if step.is_inner {
            return false;
        }
        if !is_work {
            self.bring_back(run, &hosts);
            return false;
        }
        hosts.iter().for_each(|node| self.drain_node(node));
        self.notify_balancers_of(&hosts);
        let listed = hosts.iter().find(|node| self.may_get_requests(node));
        let limit = if hosts.iter().any(|node| self.may_drain(node)) {
            WAIT_MAX + MachineFacts::DRAIN_MAX
        } else {
            WAIT_MAX
        };
        let is_late = listed.is_some() && self.waited(id) >= limit;
        match listed.filter(|node| !versioned::skips_drain(self, run, step, node, is_late)) {
            Some(node) if !is_late => {
                self.hold_run(id, index, last_host::wait_for(self, node));
                return true;
            }
            Some(node) => {
                self.change_rollout(id, |rollout| rollout.waits_since = None);
                let mut reason =
                    format!("the balancers have not let go of `{node}` within {}", in_words(limit));
                if let wait @ StepWait::LastServingHost(_) = last_host::wait_for(self, node) {
                    reason += &format!(": {wait}");
                }
                self.fail_step(id, index, &reason);
                return true;
            }
            None => self.change_rollout(id, |rollout| rollout.waits_since = None),
        }
        false
    }

    /// Returns how long the batch has waited. The first call starts the timer.
    fn waited(&mut self, id: RunId) -> Duration {
        let now = self.globals.clock.elapsed;
        let mut since = now;
        self.change_rollout(id, |rollout| since = *rollout.waits_since.get_or_insert(now));
        now.since(since)
    }

    /// Drains a changed host that has failed. A host that failed its `verify` must not serve requests while the rest of its batch
    /// continues.
    pub(super) fn drain_failed(&mut self, id: RunId, node: &Name) {
        if self.rollout_of(id).and_then(|(_, rollout)| rollout.hosts.get(node)?.changed).is_some()
            && self.turn_of(node) == Some(id)
        {
            self.drain_node(node);
            self.notify_balancers_of(std::slice::from_ref(node));
        }
    }

    fn bring_back(&mut self, run: &Run, hosts: &[Name]) {
        for node in hosts {
            let is_changed =
                run.rollout.as_ref().and_then(|rollout| rollout.hosts.get(node)?.changed).is_some();
            if is_changed && let Some(job) = &run.job {
                self.end_stranding_by(node, &job.name);
            }
            if versioned::may_undrain(self, run, node) {
                self.undrain_node(node);
            }
        }
        self.notify_balancers_of(hosts);
    }

    /// Returns the hosts of a finished batch to service, except those that may be broken. Returns whether the run has to wait for them.
    pub(super) fn waits_for_return(&mut self, id: RunId) -> bool {
        let returning = self.settle_batch(id);
        let Some(run) = self.run(id).filter(|run| !run.cancel_requested) else { return false };
        let current = run.current;
        let absent: Vec<_> = returning
            .into_iter()
            .filter_map(|node| Some((versioned::awaited_return(self, run, &node)?, node)))
            .collect();
        let Some((why, first)) = absent.first() else { return false };
        let limit =
            if absent.iter().all(|(_, node)| is_joining(self, node)) { JOINING_MAX } else { WAIT_MAX };
        if self.waited(id) < limit {
            self.hold_run(id, current, StepWait::HostNotBack(first.clone(), *why));
            return true;
        }
        let why = words::not_back(*why);
        let reason = format!("`{first}` has not returned to service within {}: {why}", in_words(limit));
        if let Some(run) = self.runs.by_id.get_mut(&id) {
            run.reason.get_or_insert(reason);
        }
        for (_, node) in &absent {
            let state = self.rollout_of(id).and_then(|(_, rollout)| Some(rollout.hosts.get(node)?.state));
            if state == Some(HostState::Done) {
                self.fail_host_late(id, node);
            } else {
                self.stop_rollout(id, Stop::Failure);
            }
        }
        self.settle_batch(id);
        false
    }

    /// Fails a host that was deleted before it became healthy again. This happens if a job breaks an instance: its Auto Scaling group
    /// terminates it, and `follow` then deletes the host.
    pub(crate) fn fail_lost_host(&mut self, id: RunId, node: &Name) {
        if let Some(run) = self.runs.by_id.get_mut(&id) {
            run.reason.get_or_insert(format!(
                "`{node}` was deleted before its target group found it healthy again"
            ));
        }
        self.fail_host(id, node);
    }

    /// Keeps the batch's hosts out of service if they may be broken, and puts the others back. Returns the hosts that were put back.
    fn settle_batch(&mut self, id: RunId) -> Vec<Name> {
        let Some(run) = self.run(id).cloned() else { return Vec::new() };
        let batch = run.rollout.iter().flat_map(|rollout| rollout.in_batch());
        let unverified = self.unverified_hosts(&run);
        let (stranded, returning): (Vec<_>, Vec<_>) =
            batch.partition(|(node, host)| unverified.contains(*node) || self.stays_out(&run, node, host));
        for (node, _) in &stranded {
            self.strand(node, &run);
        }
        let stranded = Vec::from_iter(stranded.into_iter().map(|(node, _)| node.clone()));
        let returning = Vec::from_iter(returning.into_iter().map(|(node, _)| node.clone()));
        self.bring_back(&run, &returning);
        self.notify_balancers_of(&stranded);
        returning
    }

    fn stays_out(&self, run: &Run, node: &Name, host: &RolloutHost) -> bool {
        match host.state {
            HostState::RollbackFailed => true,
            HostState::RolledBack => false,
            _ if host.changed.is_none() || !self.drains(run) => false,
            _ if host.has_failed => true,
            HostState::Running | HostState::Unfinished => {
                !self.node(node).is_some_and(|member| self.acts_on_health(&member.cluster))
            }
            _ => false,
        }
    }

    /// The hosts of all open batches that a healthy reading would bring back if their runs were cancelled now.
    pub(crate) fn hosts_that_return_if_healthy(&self) -> Vec<Name> {
        let mut hosts = Vec::new();
        for run in self.runs.rollouts.iter().filter_map(|id| self.run(*id)) {
            let Some(rollout) = &run.rollout else { continue };
            if rollout.is_rolling_back || run.steps.iter().any(|step| self.is_strict_verify(step)) {
                continue;
            }
            for (node, host) in rollout.in_batch() {
                let was_stranded =
                    self.absences(node).iter().any(|absence| matches!(absence, Absence::Stranded(..)));
                let has_check = self.node(node).is_some_and(|member| self.acts_on_health(&member.cluster));
                if has_check && !was_stranded && !self.stays_out(run, node, host) {
                    hosts.push(node.clone());
                }
            }
        }
        hosts
    }

    pub(super) fn undrain_batch(&mut self, id: RunId) {
        let batch = self.rollout_of(id).map(|(_, rollout)| rollout.batch.clone()).unwrap_or_default();
        batch.iter().for_each(|node| self.leave_batch(node, id));
    }

    /// Settles the current batch of a rollout and releases its hosts. It is called when any run ends, because a restore can end a run
    /// in the middle of a batch.
    pub(in crate::runs) fn end_rollout(&mut self, id: RunId) {
        if self.runs.rollouts.remove(&id) {
            self.settle_batch(id);
            self.undrain_batch(id);
        }
    }
}
