//! The history of a cluster's releases, rollbacks and promotions.

use rscaler_model::{Name, SourceKind};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{Argument, Arguments, JobPlan, RunState, Time};

/// An entry in the history of a cluster's releases.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct ReleaseEntry {
    /// Its number. All jobs of a cluster share one sequence.
    pub number: u64,
    /// The name of the job.
    #[schema(value_type = String)]
    pub job: Name,
    /// The run that installed it. The list of runs may no longer have it.
    pub run: u64,
    /// When it was released.
    pub at: Time,
    /// Who or what started it, if that is known.
    pub by: Option<String>,
    /// The values of the job's parameters.
    #[schema(value_type = BTreeMap<String, Argument>)]
    pub with: Arguments,
    /// The commit of its project from git.
    #[serde(rename = "ref")]
    pub reference: Option<String>,
    /// What has become of it.
    pub state: ReleaseState,
    /// The `outcome` of its run, if that has one and is still kept.
    pub outcome: Option<String>,
    /// How many hosts are known to have it.
    pub hosts: usize,
    /// How many more hosts are recorded with it, but may have another version.
    pub unconfirmed: usize,
    /// Set if it came from a rollback or a promotion.
    pub source: Option<ReleaseSource>,
    /// The parts that it needs and that have been deleted. It can't be installed without them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub missing: Vec<String>,
    /// The files and projects of which it has no record. It can be installed again only until they change.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unrecorded: Vec<String>,
    /// For a wanted release: the unfinished runs of its job in the cluster, which may replace it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub open_runs: Vec<u64>,
}

/// What has become of a release. Only a `wanted` or a `superseded` one can be installed again.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ReleaseState {
    /// The cluster wants this release of the job, so new hosts get it.
    Wanted,
    /// The cluster wanted it earlier.
    Superseded,
    /// Its run was only for some hosts.
    Partial,
    /// Its run failed before all hosts had it.
    Failed,
    /// Its run was cancelled before all hosts had it.
    Cancelled,
}

/// The earlier release that a rollback or a promotion installs.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct ReleaseSource {
    /// Why it is installed again.
    #[serde(rename = "type")]
    pub kind: ReleaseSourceType,
    /// The cluster that has it in its history.
    #[schema(value_type = String)]
    pub cluster: Name,
    /// Its number there.
    pub number: u64,
}

/// Why an earlier release is installed again.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ReleaseSourceType {
    /// Another cluster gets it.
    Promotion,
    /// Its cluster goes back to it.
    Rollback,
}

impl From<&rscaler_model::ReleaseSource> for ReleaseSource {
    fn from(source: &rscaler_model::ReleaseSource) -> ReleaseSource {
        let kind = match source.kind {
            SourceKind::Promotion => ReleaseSourceType::Promotion,
            SourceKind::Rollback | SourceKind::AutomaticRollback(_) => ReleaseSourceType::Rollback,
        };
        ReleaseSource { kind, cluster: source.cluster.clone(), number: source.number }
    }
}

/// The rollback that follows a failed release by itself.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct AutomaticRollback {
    /// The state of its last run.
    pub state: RunState,
    /// The hosts that it has brought back to the previous release.
    #[schema(value_type = Vec<String>)]
    pub hosts: Vec<Name>,
}

/// Which release a cluster goes back to.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct RollbackRequest {
    /// The number of the release. Default: the one before the latest change.
    pub to: Option<u64>,
    /// The job whose release is undone. Default: the job that has changed the cluster last.
    #[schema(value_type = Option<String>)]
    pub job: Option<Name>,
    /// For an outage: it keeps the batches and the drain, but skips `verify` and pauses.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub fast: bool,
}

/// Which release of another cluster a cluster gets.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct PromoteRequest {
    /// The cluster that has the release.
    #[schema(value_type = String)]
    pub from: Name,
    /// Its number there. Default: the newest.
    pub release: Option<u64>,
    /// The job. Default: that of the newest release.
    #[schema(value_type = Option<String>)]
    pub job: Option<Name>,
    /// Values that replace those of the release. For secrets, parameters that choose hosts, and those in the job's `per_cluster`,
    /// the default is the destination's present value.
    #[serde(default, skip_serializing_if = "Arguments::is_empty")]
    #[schema(value_type = BTreeMap<String, Argument>)]
    pub with: Arguments,
}

/// What a rollback or a promotion would do if it were started now.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct ReleasePlan {
    /// The release that it installs. Send its number with the start, so that a newer release does not change the choice.
    pub release: ReleaseEntry,
    /// The values that the run gets.
    #[schema(value_type = BTreeMap<String, Argument>)]
    pub with: Arguments,
    /// The values of the release that most hosts of the cluster have now. Absent if it has none of this job.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<BTreeMap<String, Argument>>)]
    pub present: Option<Arguments>,
    /// The steps that run, with their hosts.
    pub plan: JobPlan,
    /// The steps of the release that a rollback does not repeat, such as a migration.
    pub not_repeated: Vec<String>,
    /// The runs that a rollback cancels first.
    pub cancels: Vec<u64>,
}
