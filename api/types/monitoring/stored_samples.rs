use rscaler_model::Name;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::Time;

/// A host that was removed, or has moved to another cluster, and still has samples of the time before.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct FormerNode {
    /// The name that it had. Another host may have it by now.
    #[schema(value_type = String)]
    pub name: Name,
    /// Distinguishes former hosts of the same name. Those that left later have greater numbers.
    pub number: u64,
    /// The cluster that it has left.
    #[schema(value_type = String)]
    pub cluster: Name,
    /// When it came into that cluster.
    pub joined: Time,
    /// When it left.
    pub left: Time,
}

impl From<&rscaler_model::FormerNode> for FormerNode {
    fn from(former: &rscaler_model::FormerNode) -> Self {
        FormerNode {
            name: former.name.clone(),
            number: former.number,
            cluster: former.cluster.clone(),
            joined: former.joined.into(),
            left: former.left.into(),
        }
    }
}

/// Which samples to delete: those that match all that is given. At least a host, a cluster or a counter is needed.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize)]
pub struct DeleteSamples {
    /// The series of the host with this name, and of former hosts with the same name.
    pub node: Option<Name>,
    /// Those that were measured in this cluster.
    pub cluster: Option<Name>,
    /// The series of this counter.
    pub counter: Option<Name>,
    /// Only those of former hosts.
    pub former: bool,
    /// Only count them.
    pub dry_run: bool,
}

impl DeleteSamples {
    /// Describes the selected samples, for use after the words "the samples". An example is ``of counter `load1` in cluster `web` ``.
    pub fn in_words(&self) -> String {
        let former = if self.former { "former " } else { "" };
        let counter = self.counter.as_ref().map(|counter| format!("of counter `{counter}`"));
        let of = if counter.is_some() { "on" } else { "of" };
        let nodes = match &self.node {
            Some(node) => Some(format!("{of} {former}host `{node}`")),
            None => (self.former || counter.is_none()).then(|| format!("{of} all {former}hosts")),
        };
        let cluster = self.cluster.as_ref().map(|cluster| format!("in cluster `{cluster}`"));
        [counter, nodes, cluster].into_iter().flatten().collect::<Vec<_>>().join(" ")
    }
}

/// Which samples were deleted, or would be.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct SamplesDeleted {
    /// The number of series.
    pub series: usize,
    /// How many present hosts they belong to.
    pub nodes: usize,
    /// How many former hosts they belong to.
    pub former_nodes: usize,
    /// Whether some are still being deleted. That goes on by itself, at about 10,000 series a second.
    pub pending: bool,
}

/// How much room the samples take, and what was deleted for lack of room.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct SampleUsage {
    /// The bytes of the samples on the peer that answers, without those that are about to be deleted.
    pub bytes: u64,
    /// The setting `keep_bytes`; absent if there is no limit.
    pub bytes_max: Option<u64>,
    /// Set while `keep_bytes` shortens the retention: the samples before this time were deleted for it.
    pub cut_before: Option<Time>,
    /// The number of series, with those of former hosts.
    pub series: usize,
    /// How many former hosts still have samples.
    pub former_nodes: usize,
    /// How many series these have.
    pub former_series: usize,
    /// How many ended series, such as those of former hosts, were ever deleted before their retention ended, because there
    /// was no room for more series.
    pub given_way: u64,
    /// When that last happened.
    pub given_way_at: Option<Time>,
}
