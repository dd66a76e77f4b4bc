//! Compares the wanted state of a cluster with the observed one, and plans the changes that close the gap.
//!
//! ```text
//! health and guard --> marks --> releases --> stand-ins --> renewal --> launches and removals
//!                            \--> balancers
//! ```
//!
//! Each stage relies on the stored results of the stages before it. So a plan has the changes of only the first stage that wants
//! any, and the next round follows at once. The [`Reason`]s come from all stages.
//!
//! | Term | Meaning |
//! | --- | --- |
//! | host | Any host of the cluster, whether a person has added it or rscaler has launched it |
//! | machine | A host that rscaler has launched, and so may replace or delete |
//! | listed | In the list of hosts that the balancers get |
//! | capacity | The hosts that are set up and count towards the desired number |
//! | mark | The stored reason why a machine is to be replaced or removed. A marked machine is not capacity |
//! | successor, stand-in | A machine that is launched in place of a host that is not capacity |
//! | shared fault | Hosts fail, but the guard keeps them listed, because the load or a common cause may be to blame |
//! | relapse | A host becomes unhealthy again soon after it has recovered |
//! | silent | The host does not answer |

pub mod balancers;
mod census;
mod guard;
mod health;
mod launches;
mod marks;
mod memory;
pub mod placement;
mod reasons;
mod releases;
mod removals;
mod restored;

use rscaler_command::cluster_changes::ClusterChange;
use rscaler_command::plans::{Operation, PlannedChange, Premise};
use rscaler_decide::observed::Cluster;

use self::census::Census;
use self::health::Judgement;
pub use self::reasons::{Reason, ReasonKind};

/// The most hosts that one stage changes in a round. Each host needs up to four changes, and the cluster needs one more.
const HOSTS_MAX: usize = (ClusterChange::COUNT_MAX - 1) / 4;

#[derive(Default)]
pub struct ClusterPlan {
    pub changes: Vec<PlannedChange>,
    /// Why the cluster is not as it should be, or why the planner holds back.
    pub reasons: Vec<Reason>,
}

/// Plans one round for a cluster.
pub fn plan(cluster: &Cluster) -> ClusterPlan {
    let census = cluster.policy.as_ref().map(|policy| Census::new(cluster, policy));
    let mut reasons = reasons::of_health(cluster);
    reasons.extend(reasons::of_cordoned_balancers(cluster));
    let judgements = health::judge(cluster);
    if cluster.awaits_provider {
        let changes = plan_after_restore(cluster, &judgements, census.as_ref());
        return ClusterPlan { changes: Vec::from_iter(with_premise(cluster, changes)), reasons: Vec::new() };
    }
    let mut stage_changes = health::plan(cluster, &judgements);
    if stage_changes.is_empty() {
        stage_changes.extend(census.iter().flat_map(marks::plan_faults));
    }
    let mut changes = Vec::new();
    if stage_changes.is_empty() {
        let kept_hosts = guard::dropped_hosts_to_keep(cluster, &judgements);
        if kept_hosts.is_none() {
            changes.extend(balancers::plan(cluster));
        }
        reasons.extend(kept_hosts.map(|hosts| Reason { kind: ReasonKind::ListKept, hosts }));
        stage_changes = releases::plan(cluster, &judgements);
    }
    if let Some(census) = &census {
        let mut runs = launches::plan(census, &mut reasons);
        runs.extend(removals::plan(census, &mut reasons));
        let stages = [
            stage_changes,
            marks::plan_stand_ins(census),
            launches::plan_reversals(census),
            marks::plan_renewal(census),
            runs,
        ];
        stage_changes = stages.into_iter().find(|stage| !stage.is_empty()).unwrap_or_default();
    }
    changes.extend(with_premise(cluster, stage_changes));
    ClusterPlan { changes, reasons }
}

/// Plans a round for a cluster whose hosts are still those of a restored backup. It gets no list, launch or removal yet, because
/// the backup may be out of date.
fn plan_after_restore(
    cluster: &Cluster,
    judgements: &[Judgement<'_>],
    census: Option<&Census<'_>>,
) -> Vec<ClusterChange> {
    let health_changes = health::plan(cluster, judgements);
    if !health_changes.is_empty() {
        return health_changes;
    }
    if restored::may_resume(cluster, census) {
        return vec![ClusterChange::ConfirmHosts];
    }
    releases::plan(cluster, judgements)
}

/// Wraps the changes so that `apply` skips them if the cluster has changed since it was observed.
fn with_premise(cluster: &Cluster, changes: Vec<ClusterChange>) -> Option<PlannedChange> {
    (!changes.is_empty()).then(|| PlannedChange {
        premises: vec![Premise::Cluster(cluster.name.clone(), cluster.fingerprint)],
        operation: Operation::ChangeCluster(cluster.name.clone(), changes),
    })
}
