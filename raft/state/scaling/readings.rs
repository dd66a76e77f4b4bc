//! The results of the expressions of a cluster and its policy. A peer evaluates them, because `apply` must not depend on the version of PromQL.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use super::versioned;
use crate::State;
use crate::history::NewFact;
use rscaler_command::{Outcome, PolicyReadings, Rejection, Reply};
use rscaler_decide::hold;
use rscaler_model::holds::Busy;
use rscaler_model::{
    Actor, DataStatus, FactCause, FactDetail, FactType, Kind, MachineStage, Name, Purpose, Timestamp,
};

/// The results of one expression, by node.
pub(crate) type Values = BTreeMap<Option<Name>, Vec<f64>>;

/// How long an application that was last seen busy must be gone before its host counts as idle. An application that was told to stop may
/// finish its work first, and its exit then looks like a failed reading of a busy host. An incident notifies people before this time is
/// over.
const GRACEFUL_STOP: Duration = Duration::from_secs(600);
/// The bounds of the interval at which a cluster's health check is evaluated. Within them, the interval is a quarter of `unhealthy_for`.
const TEST_INTERVALS: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(15));

/// What a peer evaluates for a cluster.
#[derive(Clone, PartialEq, Debug)]
pub struct Expressions {
    /// Changes with each edit of the policy or the cluster that defines the expressions.
    pub version: (u64, u64),
    /// How often the expressions are evaluated.
    pub interval: Duration,
    /// The PromQL text of each expression, with its purpose.
    pub texts: Vec<(Purpose, String)>,
}

impl State {
    /// The expressions to evaluate for a cluster. Returns `None` if the cluster has neither a policy nor a health check.
    pub fn expressions_of(&self, cluster: &Name) -> Option<Expressions> {
        let of_policy = self.policy_of(cluster).and_then(|(name, policy)| {
            let meta = &self.object(Kind::ScalingPolicy, name)?.meta;
            let texts = policy.expressions().map(|(purpose, text)| (purpose, text.to_string())).collect();
            Some(Expressions { version: (meta.uid, meta.version), interval: policy.interval(), texts })
        });
        let own = self.own_service_of(cluster);
        let Some((test, object)) = own.unhealthy.zip(self.object(Kind::Cluster, cluster)) else {
            return of_policy;
        };
        let mut all =
            of_policy.unwrap_or(Expressions { version: (0, 0), interval: Duration::MAX, texts: Vec::new() });
        all.version = (all.version.0 + object.meta.uid, all.version.1 + object.meta.version);
        all.interval = all.interval.min((own.unhealthy_for() / 4).clamp(TEST_INTERVALS.0, TEST_INTERVALS.1));
        all.texts.push((Purpose::Unhealthy, test.to_string()));
        Some(all)
    }

    pub(crate) fn take_policy_readings(&mut self, readings: &PolicyReadings) -> Outcome {
        let cluster = &readings.cluster;
        if self.expressions_of(cluster).is_none_or(|expressions| expressions.version != readings.version) {
            return Err(Rejection::stale("the policy has changed"));
        }
        // Limit the time to the present. Otherwise a reading from a peer whose clock is ahead would make later readings look outdated.
        let at = readings.at.min(self.globals.clock.wall);
        let before = self.scaling.readings.get(cluster).map(Arc::clone);
        if before.as_ref().is_some_and(|before| at < before.at && before.at <= self.globals.clock.wall) {
            return Ok(Reply::Done);
        }
        for (purpose, result) in &readings.results {
            let has_failed = before
                .as_ref()
                .and_then(|readings| readings.results.get(purpose))
                .is_some_and(Result::is_err);
            if let (Err(why), false) = (result, has_failed) {
                let is_own =
                    *purpose == Purpose::Unhealthy && self.own_service_of(cluster).unhealthy.is_some();
                let cause = if is_own { FactCause::ClusterExpression } else { FactCause::PolicyExpression };
                let field = FactDetail::Field(purpose.pointer()[1..].to_string());
                let fact = NewFact::new(FactType::ExpressionFailed).cause(cause).cluster(cluster);
                self.record(Actor::System, fact.with(field).reason(why));
            }
        }
        self.scaling.readings.insert(cluster.clone(), PolicyReadings { at, ..readings.clone() });
        if let Some(Ok(unhealthy)) = readings.results.get(&Purpose::Unhealthy) {
            versioned::judge_health(self, readings, unhealthy);
        }
        if let Some(Ok(busy)) = readings.results.get(&Purpose::Busy) {
            self.note_busy(readings, busy);
        }
        self.scale(cluster);
        self.dispatch();
        Ok(Reply::Done)
    }

    /// The last readings of a cluster, unless they are too old to act on.
    pub fn fresh_readings(&self, cluster: &Name) -> Option<&PolicyReadings> {
        let readings = self.scaling.readings.get(cluster)?;
        let interval = self.policy_of(cluster).map_or(TEST_INTERVALS.1, |(_, policy)| policy.interval());
        hold::is_fresh(readings.at, self.globals.clock.wall, interval).then_some(readings)
    }

    fn note_busy(&mut self, readings: &PolicyReadings, busy: &Values) {
        for node in busy.keys().flatten() {
            let at = readings.data_status(Purpose::Busy, Some(node)).and_then(DataStatus::measured);
            if at.is_some()
                && self.machine(node).is_some_and(|machine| machine.stage == MachineStage::Leaving)
            {
                self.balancing.change_host(node, |host| host.leaving.busy_at = at);
            }
        }
    }

    /// Returns why a host counts as busy, or `None` if it does not. If the policy has a `busy` expression, a host is busy unless one of its
    /// own samples from after `since` shows it idle. `may_have_stopped` means that steps which ended at `since` may have stopped the
    /// application. It is then enough that the application has been gone ever since.
    pub(super) fn why_busy(
        &self,
        cluster: &Name,
        node: &Name,
        since: Timestamp,
        may_have_stopped: bool,
    ) -> Option<Busy> {
        self.policy_of(cluster)?.1.busy.as_ref()?;
        let readings = self.fresh_readings(cluster).filter(|readings| readings.at > since);
        let status = readings.and_then(|readings| readings.data_status(Purpose::Busy, Some(node)));
        let busy_at = self.balancing.host(node).leaving.busy_at.filter(|at| *at > since);
        let may_still_work = busy_at.is_some_and(|at| self.globals.clock.wall.since(at) < GRACEFUL_STOP);
        match (readings.and_then(|readings| readings.results.get(&Purpose::Busy)), status) {
            (_, None) if readings.is_some_and(|readings| readings.unmatched.contains_key(&Purpose::Busy)) => {
                Some(Busy::NoSeries)
            }
            (Some(Err(_)), _) => Some(Busy::QueryFailed),
            (None, _) => Some(Busy::NotEvaluated),
            (Some(Ok(busy)), _) if busy.contains_key(&Some(node.clone())) => Some(Busy::Confirmed),
            _ if !self.has_rotation() => None,
            (_, Some(DataStatus::Measured(at))) if at > since => None,
            (_, Some(DataStatus::Measured(_))) => Some(Busy::StaleSample),
            (_, Some(DataStatus::Stopped(at))) if at > since && may_have_stopped && !may_still_work => None,
            _ => Some(Busy::NoSample),
        }
    }

    /// Whether a host counts as busy only because no sample shows that it is idle.
    pub fn lacks_sign_of_work(&self, cluster: &Name, node: &Name) -> bool {
        self.why_busy(cluster, node, Timestamp(i64::MIN), false).is_some_and(|why| why != Busy::Confirmed)
    }

    pub(super) fn is_busy(&self, cluster: &Name, node: &Name) -> bool {
        self.why_busy(cluster, node, Timestamp(i64::MIN), false).is_some()
    }
}
