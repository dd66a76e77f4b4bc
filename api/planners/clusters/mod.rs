//! Plans one cluster.

use rscaler_command::plans::PlannedChange;
use rscaler_decide::observed::Cluster;

pub struct ClusterPlan {
    pub changes: Vec<PlannedChange>,
}

pub fn plan(_cluster: &Cluster) -> ClusterPlan {
    ClusterPlan { changes: Vec::new() }
}
