use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// How much space one sort of data takes, and how much it may take.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Usage {
    /// The sort of data. `configuration`: all configuration objects, with older versions of files; `runs`: runs with
    /// their tasks; `output`: the output of tasks; `events`; `requests`: the answers to recent requests, which are
    /// needed if a client repeats one.
    pub what: String,
    /// How many items there are.
    pub count: u64,
    /// How many bytes they take on each peer.
    pub bytes: u64,
    /// How many bytes they may take.
    pub bytes_max: u64,
}

/// The size of the fleet.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Counts {
    /// The number of clusters.
    pub clusters: usize,
    /// The number of hosts in them.
    pub nodes: usize,
}
