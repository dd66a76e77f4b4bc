use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{Name, SeriesId, Timestamp, stored};
use rscaler_series::former_place;

/// A node that was removed, or has moved to another cluster. This record is kept as long as samples from before its departure exist.
#[stored(fields = 8)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct FormerNode {
    /// The node's name. Other nodes may have had the same name earlier or later.
    pub name: Name,
    /// The sequence number of this departure among those of all nodes, starting at 1.
    pub number: u64,
    /// The cluster that it has left.
    pub cluster: Name,
    /// The [`super::Meta::uid`] of that cluster, which distinguishes it from a later one of the same name.
    pub cluster_uid: u64,
    /// The labels that it had last. Grants may depend on them.
    pub labels: BTreeMap<String, String>,
    /// When it came into the cluster.
    pub joined: Timestamp,
    /// When it left the cluster.
    pub left: Timestamp,
    /// The series that have this node's name and a lower id than this must still be renamed. It is `None` once all are renamed.
    pub renamed_below: Option<SeriesId>,
}

impl FormerNode {
    /// Returns the text that replaces the host's name in the keys of its series.
    pub fn place(&self) -> String {
        former_place(self.name.as_str(), self.number)
    }
}
