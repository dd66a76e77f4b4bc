//! The rules that decide whether a host is in the balancers, as `scale explain` names them.

use rscaler_decide::observed::{Cluster, Host};
use rscaler_model::Name;

pub use super::health::Condition;

pub struct Placement {
    pub host: Name,
    pub condition: Condition,
    pub rule: Rule,
    /// Whether a balancer may send requests to the host now. This lags behind the rule while a list is on its way.
    pub is_in_balancer: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Rule {
    InService,
    TooFewServe,
    LeavesLater,
    LastServing,
    LastResort,
    Cordoned,
    Stopped,
    Outdated,
    Drained,
    Stranded,
    AwaitsReading,
    Failing,
    OnTrial,
    Silent,
    Relapsed,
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
    pub(super) fn is_up_to_guard(self) -> bool {
        matches!(self, Rule::Failing | Rule::Silent | Rule::Relapsed)
    }
}

/// Where each host belongs now, and why.
pub fn of_hosts(cluster: &Cluster) -> Vec<Placement> {
    let judged = super::health::judge(cluster).into_iter();
    let mut all = Vec::from_iter(judged.map(|judged| place(judged.host, judged.condition(), judged.rule)));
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
