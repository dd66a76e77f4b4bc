//! Finds the balancers whose list differs from the members of their cluster.

use std::sync::Arc;
use std::time::Duration;

use rscaler_model::ScalingFailure;
use rscaler_model::balancers::{BalancerId, BalancerRecord};

use crate::issues::Cause;

/// A run that is open for this long counts as lagging. A normal reload takes a second or two.
const LAG_MIN: Duration = Duration::from_secs(10);

pub struct Balancer {
    pub record: Arc<BalancerRecord>,
    /// The time since [`BalancerRecord::since`].
    pub age: Duration,
}

impl Balancer {
    fn fails(&self) -> bool {
        self.record.failure.is_some() || self.record.drain_failure.is_some()
    }

    fn lags(&self) -> bool {
        self.record.run.is_some() && self.age >= LAG_MIN && !self.fails()
    }

    /// Whether the list had to be corrected more than once. A single correction needs no person.
    fn keeps_differing(&self) -> bool {
        self.record.baseline.corrections > 1
    }
}

/// In the data of an earlier release, a cluster may have a `failure` but no `balancers`.
pub(super) fn find(balancers: &[Balancer], failure: Option<&ScalingFailure>) -> Vec<Cause> {
    let mut causes = Vec::new();
    if let Some(failure) = failure {
        causes.push(Cause::BalancersFail {
            balancers: ids(balancers, Balancer::fails),
            failure: failure.clone(),
        });
    }
    if let Some(run) =
        balancers.iter().find(|balancer| balancer.lags()).and_then(|balancer| balancer.record.run)
    {
        causes.push(Cause::BalancersLag { balancers: ids(balancers, Balancer::lags), run });
    }
    if balancers.iter().any(Balancer::keeps_differing) {
        causes.push(Cause::BalancersDiffer { balancers: ids(balancers, Balancer::keeps_differing) });
    }
    causes
}

fn ids(balancers: &[Balancer], matches: fn(&Balancer) -> bool) -> Vec<BalancerId> {
    balancers.iter().filter(|balancer| matches(balancer)).map(|balancer| balancer.record.id.clone()).collect()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use rscaler_model::balancers::RepeatedFailure;
    use rscaler_model::{Elapsed, Name, RunId, Timestamp};

    use super::*;

    fn id(host: &str) -> BalancerId {
        BalancerId::Host(Name::new(host).unwrap())
    }

    fn balancer(host: &str, seconds: u64, change: impl FnOnce(&mut BalancerRecord)) -> Balancer {
        let mut record = BalancerRecord::new(id(host), Timestamp(0));
        change(&mut record);
        Balancer { record: Arc::new(record), age: Duration::from_secs(seconds) }
    }

    #[test]
    fn each_issue_names_only_its_own_balancers() {
        let last = ScalingFailure { run: None, reason: "why".to_string() };
        let failure = RepeatedFailure { last: last.clone(), at: Elapsed(0), count: 1 };
        let all = [
            balancer("corrected", 60, |balancer| balancer.baseline.corrections = 1),
            balancer("reloading", 1, |balancer| balancer.run = Some(RunId(1))),
            balancer("slow", 60, |balancer| balancer.run = Some(RunId(2))),
            balancer("dead", 60, |balancer| balancer.failure = Some(failure)),
            balancer("edited", 60, |balancer| balancer.baseline.corrections = 2),
        ];
        let found = find(&all, Some(&last));
        assert!(matches!(&found[0], Cause::BalancersFail { balancers, .. } if *balancers == [id("dead")]));
        assert!(
            matches!(&found[1], Cause::BalancersLag { balancers, run: RunId(2) } if *balancers == [id("slow")])
        );
        assert!(matches!(&found[2], Cause::BalancersDiffer { balancers } if *balancers == [id("edited")]));
    }
}
