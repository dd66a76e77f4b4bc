//! Compares what a cluster should be with what it is.
//!
//! ```text
//! health and guard --> marks --> releases --> stand-ins --> renewal --> launches and removals
//!                            \--> balancers
//! ```
//!
//! Each stage relies on the stored results of the stages before it. So a plan has the changes of only the first stage that wants
//! any, and the next round follows at once. The [`Reason`]s come from all stages.

pub mod balancers;
mod census;
mod frozen;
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
pub use self::reasons::{Reason, ReasonKind};

/// The most hosts that one stage changes in a round. A host takes up to four changes, and the cluster one more.
const HOSTS_MAX: usize = (ClusterChange::COUNT_MAX - 1) / 4;

#[derive(Default)]
pub struct ClusterPlan {
    pub changes: Vec<PlannedChange>,
    /// Why the cluster is not as it should be, or why the planner holds back.
    pub reasons: Vec<Reason>,
}

pub fn plan(cluster: &Cluster) -> ClusterPlan {
    let census = cluster.policy.as_ref().map(|policy| Census::new(cluster, policy));
    let mut reasons = reasons::of_health(cluster);
    reasons.extend(reasons::of_cordoned_balancers(cluster));
    let judged = health::judge(cluster);
    let mut next = health::plan(cluster, &judged);
    if cluster.awaits_provider {
        if next.is_empty() && restored::may_go_on(cluster, census.as_ref()) {
            next.push(ClusterChange::ConfirmHosts);
        }
        if next.is_empty() {
            next = releases::plan(cluster, &judged);
        }
        return ClusterPlan { changes: Vec::from_iter(guarded(cluster, next)), reasons: Vec::new() };
    }
    if next.is_empty() {
        next.extend(census.iter().flat_map(marks::of_faults));
    }
    let mut changes = Vec::new();
    if next.is_empty() {
        let kept = guard::dropped_hosts_to_keep(cluster, &judged);
        if kept.is_none() {
            changes.extend(balancers::plan(cluster));
        }
        reasons.extend(kept.map(|hosts| Reason { kind: ReasonKind::ListKept, hosts }));
        next = releases::plan(cluster, &judged);
    }
    if let Some(census) = &census {
        let mut runs = launches::plan(census, &mut reasons);
        runs.extend(removals::plan(census, &mut reasons));
        let stages =
            [next, marks::of_stand_ins(census), launches::revise(census), marks::of_renewal(census), runs];
        next = stages.into_iter().find(|stage| !stage.is_empty()).unwrap_or_default();
    }
    changes.extend(guarded(cluster, next));
    ClusterPlan { changes, reasons }
}

fn guarded(cluster: &Cluster, changes: Vec<ClusterChange>) -> Option<PlannedChange> {
    (!changes.is_empty()).then(|| PlannedChange {
        premises: vec![Premise::Cluster(cluster.name.clone(), cluster.fingerprint)],
        operation: Operation::ChangeCluster(cluster.name.clone(), changes),
    })
}
