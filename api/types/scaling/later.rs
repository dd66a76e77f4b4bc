//! What the answers about scaling have besides their released fields, and the later requests.

use rscaler_model::Name;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use utoipa::ToSchema;

use crate::documents::extended::{Extended, LaterFields};
use crate::{Argument, Arguments, ClusterScaling, RuleWant, ScalingTest, Span, Time, show_arguments};

/// The scaling of a cluster with all its fields.
pub type ScalingDocument = Extended<ClusterScaling, ScalingNotes>;

/// The further fields of the scaling of a cluster.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(default)]
#[non_exhaustive]
pub struct ScalingNotes {
    /// Its last release, which new machines get before they serve.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub release: Option<ClusterRelease>,
    /// The last releases of other jobs, oldest first. New machines get these before that one.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub earlier_releases: Vec<ClusterRelease>,
    /// What keeps the policy from doing its work, each in a sentence. The `explanation` has them, too.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
    /// Those of the leaving machines that have never served: they have failed on their way, or their orders were withdrawn.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<String>)]
    pub given_up: Vec<Name>,
}

impl LaterFields for ScalingNotes {}

impl ScalingNotes {
    /// `releases` are oldest first.
    pub fn new(
        releases: &[rscaler_state::Release],
        warnings: Vec<String>,
        given_up: Vec<Name>,
    ) -> ScalingNotes {
        let mut earlier_releases: Vec<_> = releases.iter().map(Into::into).collect();
        ScalingNotes { release: earlier_releases.pop(), earlier_releases, warnings, given_up }
    }
}

/// A successful run of a job that is a release.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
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

impl From<&rscaler_state::Release> for ClusterRelease {
    fn from(release: &rscaler_state::Release) -> ClusterRelease {
        ClusterRelease {
            job: release.job.clone(),
            run: release.run.0,
            at: release.at.into(),
            with: show_arguments(&release.with),
            reference: release.reference.clone(),
        }
    }
}

/// What a scaling policy would have done, with all its fields.
pub type TestDocument = Extended<ScalingTest, Shortage>;

/// How long the hosts had more load than a target allows.
#[derive(Clone, Copy, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(default)]
#[non_exhaustive]
pub struct Shortage {
    /// For how many minutes the policy's hosts would have been above a target. `null` if it has no rule of type `target`.
    pub minutes_above_target: Option<f64>,
    /// The same for the hosts that there were.
    pub real_minutes_above_target: Option<f64>,
}

impl LaterFields for Shortage {}

impl From<rscaler_decide::scale_replay::Shortage> for Shortage {
    fn from(shortage: rscaler_decide::scale_replay::Shortage) -> Shortage {
        let minutes = |ms: i64| Some((ms as f64 / 6000.0).round() / 10.0);
        Shortage {
            minutes_above_target: minutes(shortage.ms),
            real_minutes_above_target: minutes(shortage.real_ms),
        }
    }
}

/// A scaling policy that is not stored yet.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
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
    pub past: Option<TestDocument>,
}

/// A request to check a machine profile.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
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
