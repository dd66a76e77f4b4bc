use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{Name, SeriesId, Timestamp, stored};
use rscaler_series::former_place;

/// A node that was removed, or has moved to another cluster. It is kept for as long as it has samples of the time before.
#[stored(fields = 8)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct FormerNode {
    /// Other nodes may have had this name before or after it.
    pub name: Name,
    /// Counts all departures, from 1.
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
    /// Set until all of its series are renamed. They are those of its name with lower ids.
    pub renamed_below: Option<SeriesId>,
}

impl FormerNode {
    /// Returns the text that replaces the host's name in the keys of its series.
    pub fn place(&self) -> String {
        former_place(self.name.as_str(), self.number)
    }
}
