//! The results of the expressions of a policy. A peer evaluates them, because `apply` must not depend on the version of PromQL.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::State;
use rscaler_command::{Outcome, PolicyReadings, Rejection, Reply};
use rscaler_decide::hold;
use rscaler_model::{Actor, EventKind, Kind, MachineStage, Name, Purpose, ScalingFailure, Timestamp};

/// The results of one expression, by node.
pub(super) type Values = BTreeMap<Option<Name>, Vec<f64>>;

impl State {
    pub(crate) fn take_policy_readings(&mut self, readings: &PolicyReadings) -> Outcome {
        let cluster = &readings.cluster;
        let object =
            self.scaling.policies.get(cluster).and_then(|name| self.object(Kind::ScalingPolicy, name));
        if object.is_none_or(|object| (object.meta.uid, object.meta.version) != readings.version) {
            return Err(Rejection::stale("the policy has changed"));
        }
        // A peer whose clock is ahead must not keep all later readings out.
        let at = readings.at.min(self.globals.clock.wall);
        let before = self.scaling.readings.get(cluster).map(Arc::clone);
        if before.as_ref().is_some_and(|before| at < before.at && before.at <= self.globals.clock.wall) {
            return Ok(Reply::Done);
        }
        for (purpose, result) in &readings.results {
            let has_failed =
                before.as_ref().and_then(|it| it.results.get(purpose)).is_some_and(Result::is_err);
            if let (Err(why), false) = (result, has_failed) {
                let message = format!(
                    "`{}` of the policy of cluster `{cluster}` fails: {why}",
                    &purpose.pointer()[1..]
                );
                self.record(Actor::System, EventKind::Scaled(cluster.clone()), message);
            }
        }
        self.scaling.readings.insert(cluster.clone(), PolicyReadings { at, ..readings.clone() });
        if let Some(Ok(unhealthy)) = readings.results.get(&Purpose::Unhealthy) {
            self.judge_health(cluster, unhealthy);
        }
        self.scale(cluster);
        self.dispatch();
        Ok(Reply::Done)
    }

    /// Notes which machines are among the results of `unhealthy`, and for how long. New ones may fail while they warm up.
    pub(super) fn judge_health(&mut self, cluster: &Name, results: &Values) {
        let Some((_, policy)) = self.policy_of(cluster) else { return };
        let now = self.globals.clock.wall;
        let warm_up = policy.warm_up;
        let after = policy.unhealthy_for();
        let machines =
            self.machines_of(cluster).filter(|(_, machine)| machine.stage == MachineStage::InService);
        let machines: Vec<_> =
            machines.map(|(node, it)| (node.clone(), now.since(it.since) >= warm_up, it.made_by)).collect();
        let ails = |node: &Name| results.contains_key(&Some(node.clone()));
        // After a fault that all have shared, each gets the whole time to recover.
        let starts_anew = self.is_all_unhealthy(cluster) && !machines.iter().all(|(node, ..)| ails(node));
        for (node, _, made_by) in machines.into_iter().filter(|(_, is_warm, _)| *is_warm) {
            let before = self.scaling.application(&node);
            let ailing = ails(&node).then(|| before.ailing.filter(|_| !starts_anew).unwrap_or(now));
            let is_unhealthy = ailing.is_some_and(|since| now.since(since) >= after);
            let is_proven = before.is_proven || ailing.is_none();
            self.scaling.change_application(&node, |it| {
                (it.ailing, it.is_unhealthy, it.is_proven) = (ailing, is_unhealthy, is_proven)
            });
            if is_proven && !before.is_proven {
                self.node_came(cluster);
            }
            if is_unhealthy && !before.is_unhealthy && !is_proven {
                let reason = format!("`{node}` was never healthy");
                self.node_failed(cluster, ScalingFailure { run: Some(made_by), reason });
            }
            if is_unhealthy != before.is_unhealthy && (is_unhealthy || ailing.is_none()) {
                let what = if is_unhealthy {
                    "is unhealthy: the policy's `unhealthy` says so"
                } else {
                    "is healthy again"
                };
                self.record(Actor::System, EventKind::Machine(node.clone()), format!("node `{node}` {what}"));
            }
        }
    }

    pub(super) fn checks_health(&self, cluster: &Name) -> bool {
        self.policy_of(cluster).is_some_and(|(_, policy)| policy.unhealthy.is_some())
    }

    /// Whether the policy's `unhealthy` has not shown yet that a machine works, or shows that it does not.
    pub(super) fn is_in_doubt(&self, cluster: &Name, node: &Name) -> bool {
        let application = self.scaling.application(node);
        self.checks_health(cluster) && (!application.is_proven || application.ailing.is_some())
    }

    /// The last readings of a cluster, unless they are too old to act on.
    pub fn fresh_readings(&self, cluster: &Name) -> Option<&PolicyReadings> {
        let readings = self.scaling.readings.get(cluster)?;
        let interval = self.policy_of(cluster)?.1.interval();
        hold::is_fresh(readings.at, self.globals.clock.wall, interval).then_some(readings)
    }

    /// Why a node counts as busy. It does unless an evaluation after `since` has found it idle.
    pub(super) fn why_busy(&self, cluster: &Name, node: &Name, since: Timestamp) -> Option<&'static str> {
        self.policy_of(cluster)?.1.busy.as_ref()?;
        let readings = self.fresh_readings(cluster).filter(|readings| readings.at > since);
        match readings.and_then(|readings| readings.results.get(&Purpose::Busy)) {
            _ if readings.is_some_and(|it| it.unmatched.contains_key(&Purpose::Busy)) => {
                Some("it may be busy: the policy's `busy` finds no series")
            }
            Some(Ok(busy)) => busy.contains_key(&Some(node.clone())).then_some("it is busy"),
            Some(Err(_)) => Some("it may be busy: the policy's `busy` fails"),
            None => Some("it may be busy: the policy's `busy` has not been evaluated yet"),
        }
    }

    pub(super) fn is_busy(&self, cluster: &Name, node: &Name) -> bool {
        self.why_busy(cluster, node, Timestamp(i64::MIN)).is_some()
    }
}
