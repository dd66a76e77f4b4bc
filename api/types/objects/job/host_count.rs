use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::Percent;

/// A number of hosts, or a share of all, such as `25%`. A share is rounded down.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(untagged, expecting = "write a number of hosts, or a share from `0%` to `100%`")]
pub enum HostCount {
    /// So many.
    Hosts(u32),
    /// This share.
    Share(Percent),
}

impl From<HostCount> for rscaler_model::HostCount {
    fn from(count: HostCount) -> Self {
        match count {
            HostCount::Hosts(hosts) => rscaler_model::HostCount::Hosts(hosts),
            HostCount::Share(Percent(percent)) => rscaler_model::HostCount::Percent(percent),
        }
    }
}

impl From<rscaler_model::HostCount> for HostCount {
    fn from(count: rscaler_model::HostCount) -> Self {
        match count {
            rscaler_model::HostCount::Hosts(hosts) => HostCount::Hosts(hosts),
            rscaler_model::HostCount::Percent(percent) => HostCount::Share(Percent(percent)),
        }
    }
}

/// The size of a job's batches, or `none` for all hosts at once.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(untagged, expecting = "write a number of hosts, a share from `0%` to `100%`, or `none`")]
pub enum BatchSize {
    /// So many hosts.
    Count(HostCount),
    /// The job has no batches.
    None(NoBatches),
}

/// The word `none`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum NoBatches {
    /// Each step runs on all hosts at once.
    None,
}
