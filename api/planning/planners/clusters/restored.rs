//! Decides whether a restored cluster resumes its work with the hosts of the backup, although no provider has confirmed them.

use rscaler_command::plans::Operation;
use rscaler_decide::observed::{Cluster, RestoreVerdict};
use rscaler_model::balancers::BalancerChange;
use rscaler_model::health::Verdict;

use super::balancers;
use super::census::Census;
use super::health::is_judged;

pub(super) fn may_resume(cluster: &Cluster, census: Option<&Census<'_>>) -> bool {
    // Wait for the first reading of each untried host. A host that a person has just added again probably serves, and a list that is sent
    // before that reading would drop it.
    if cluster.hosts.iter().any(|host| host.verdict == Verdict::Untried && is_judged(host)) {
        return false;
    }
    match cluster.evidence {
        RestoreVerdict::Insufficient => false,
        // The balancer's list is newer than the backup's, so it stays until it is known to be wrong.
        RestoreVerdict::HostsWork => {
            is_list_due(cluster) || has_changing_host(cluster) || census.is_some_and(has_required_change)
        }
        RestoreVerdict::Complete => true,
    }
}

fn is_list_due(cluster: &Cluster) -> bool {
    let Some(Operation::Balancers(planned)) = balancers::plan(cluster).map(|planned| planned.operation)
    else {
        return false;
    };
    planned.changes.iter().any(|(_, change)| matches!(change, BalancerChange::Tell { .. }))
}

fn has_changing_host(cluster: &Cluster) -> bool {
    cluster.hosts.iter().any(|host| host.orders.is_in_batch || host.mark().is_some() || !host.is_set_up())
}

/// Whether a renewal or a required change of size is outstanding. A size that the rules have chosen does not count: they measure only the
/// hosts of the backup, which may get few requests or none.
fn has_required_change(census: &Census<'_>) -> bool {
    let policy = census.policy;
    let is_measured = policy.scaling.decisions.back().is_some_and(|last| !last.inputs.is_empty());
    policy.scaling.renewal.is_some()
        || !(policy.min as usize..=policy.max as usize).contains(&census.staying())
        || !is_measured && census.staying() != census.desired
}
