//! The rules that decide whether a host is in the balancers, as `scale explain` names them.

use rscaler_decide::observed::{Cluster, Host};
use rscaler_model::Name;

pub use super::health::Condition;

/// Whether a host is in the balancers, and why.
pub struct Placement {
    pub host: Name,
    pub condition: Condition,
    pub rule: Rule,
    /// Whether a balancer may send requests to the host now. This lags behind the rule while a list is on its way.
    pub is_in_balancer: bool,
}

/// The reason why a host is in the balancers' list or not. With the first five variants, the host is listed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Rule {
    InService,
    /// The host is unhealthy and would leave the list, but it stays because fewer than half of the hosts serve.
    TooFewServe,
    /// The host is no longer needed, and leaves at the end of the guard's grace period.
    LeavesLater,
    /// A job waits to drain the host, which may be working, until another host serves.
    LastServing,
    /// The host is out of service, but the cluster has no better one.
    LastResort,
    Cordoned,
    /// The provider reports that the machine does not work, and no peer reaches it.
    Stopped,
    /// The host has missed a release.
    Outdated,
    /// A job or a release works on the host.
    Drained,
    /// A job has left the host broken.
    Stranded,
    /// The host waits for a healthy reading, or for its SSH key to identify it.
    AwaitsReading,
    Failing,
    /// The host fails, and has left to show whether it recovers without requests.
    OnTrial,
    /// The host is out of service, and its condition is unknown.
    Silent,
    /// The host passes the health check, but stays out until its back-off ends.
    Relapsed,
    /// The machine is being set up or removed.
    Changing,
}

impl Rule {
    pub fn is_listed(self) -> bool {
        matches!(
            self,
            Rule::InService | Rule::TooFewServe | Rule::LeavesLater | Rule::LastServing | Rule::LastResort
        )
    }

    /// Whether the host has served, and would be out only because of its health. The guard may keep such a host listed.
    pub(super) fn is_out_for_health(self) -> bool {
        matches!(self, Rule::Failing | Rule::Silent | Rule::Relapsed)
    }
}

/// Returns for each host whether it belongs in the balancers now, and why.
pub fn of_hosts(cluster: &Cluster) -> Vec<Placement> {
    let judgements = super::health::judge(cluster).into_iter();
    let mut all = Vec::from_iter(
        judgements.map(|judgement| place(judgement.host, judgement.condition(), judgement.rule)),
    );
    let changing = cluster.hosts.iter().filter(|host| !host.is_set_up());
    all.extend(changing.map(|host| place(host, Condition::Unknown, Rule::Changing)));
    all
}

fn place(host: &Host, condition: Condition, rule: Rule) -> Placement {
    Placement {
        host: host.name.clone(),
        condition,
        rule,
        is_in_balancer: host.gets_requests || host.is_still_listed,
    }
}
