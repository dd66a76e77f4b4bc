//! Releases of a cluster, and requests to try a policy or a machine profile.

use rscaler_model::Name;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use utoipa::ToSchema;

use crate::{Argument, Arguments, RuleWant, ScalingTest, Span, Time};

/// A successful run of a job that is a release.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct ClusterRelease {
    /// The name of the job.
    #[schema(value_type = String)]
    pub job: Name,
    /// The number of the run.
    pub run: u64,
    /// When it ended.
    pub at: Time,
    /// The values of the job's parameters.
    #[schema(value_type = std::collections::BTreeMap<String, Argument>)]
    pub with: Arguments,
    /// The commit or the ref of its projects from git.
    #[serde(default, rename = "ref", skip_serializing_if = "Option::is_none")]
    pub reference: Option<String>,
}

/// A scaling policy that is not stored yet.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct PreviewRequest {
    /// The fields of a scaling policy. The actions that it names need not exist.
    #[schema(value_type = Object)]
    pub policy: Map<String, Value>,
    /// How far back to replay the load, at most 366d. Empty: not at all.
    #[serde(default)]
    pub since: Option<Span>,
}

/// What a scaling policy would do if it were saved now.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct ScalingPreview {
    /// How many hosts the cluster has, with those that are being added.
    pub actual: u32,
    /// How many it would have after the first decision. The difference is launched at once.
    pub desired: u32,
    /// Why, in words.
    pub reason: String,
    /// What each rule measures now, and wants.
    pub rules: Vec<RuleWant>,
    /// What it would have done in the past. `null` without `since`, or if there are no samples of that time.
    pub past: Option<ScalingTest>,
}

/// A request to check a machine profile.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct CheckMachines {
    /// The cluster in which the machine is a host for a moment. It never gets requests there.
    #[schema(value_type = String)]
    pub cluster: Name,
    /// The SSH profile with which a peer logs in to it.
    #[schema(value_type = String)]
    pub ssh_profile: Name,
}

impl CheckMachines {
    /// A request with these fields.
    pub fn new(cluster: Name, ssh_profile: Name) -> CheckMachines {
        CheckMachines { cluster, ssh_profile }
    }
}
