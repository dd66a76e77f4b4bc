//! What the planner for clusters can change.

use rscaler_model::health::Health;
use rscaler_model::{Elapsed, FactCause, FactType, Name, ReplaceReason, ScalingFailure, level, stored};
use serde::{Deserialize, Serialize};

/// One part of [`crate::plans::Operation::ChangeCluster`]. Each name is that of a host of the cluster.
#[stored(variants = 17, fields = 3)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub enum ClusterChange {
    /// Stores the planner's conclusion about a host.
    SetHealth(Name, Health),
    /// Marks a machine for replacement, or takes its mark away.
    Mark(Name, Option<ReplaceReason>),
    /// Records an event about a host, or about the cluster.
    Record(Option<Name>, FactType, Option<FactCause>),
    /// Begins a run that adds a machine, with the reason for people.
    Launch(String),
    /// Records that a new machine has failed, which delays the next launch. `None` records that a new machine works.
    NoteLaunch(Option<ScalingFailure>),
    /// Cancels the run that orders a machine, unless the provider has made the machine.
    CancelLaunch(Name),
    /// Begins a run that removes a machine, with the reason for people.
    Remove(Name, String),
    /// Returns a machine to service, if its removal is still waiting for a balancer.
    CancelRemoval(Name),
    /// Restarts the timer that measures how long a machine has been unreachable.
    RestartUnreachable(Name),
    /// Ends the cluster's renewal.
    EndRenewal,
    /// Lets a restored cluster continue without an answer from its provider.
    ConfirmHosts,
    /// Accepts the incomplete release with this number as a release that the cluster's hosts should have.
    AcceptRelease(u64),
    /// Begins a run that gives a host the wanted release with this number.
    Install(Name, u64),
    /// Handles the failure of a run that `Install` has begun.
    FailInstall {
        /// The host that has not got its release.
        host: Name,
        /// If set, the host is out of service, and the installation is retried at this time. With `None`, the host keeps serving without
        /// the release.
        retry_at: Option<Elapsed>,
        /// Whether its machine is marked for replacement.
        replaces: bool,
    },
    /// Lets a host that has caught up with its releases return to service.
    Readmit(Name),
    /// Notes that a host with new SSH keys is still the machine that has its releases.
    ConfirmMachine(Name),
    /// Notes that a host with new SSH keys is another machine, which has no release.
    NoteRebuild(Name),
    /// Replaces the planner's record of a host. `apply` never decodes it, so its format can change without a feature level.
    #[since(level::GUARD)]
    SetRecord(Name, Vec<u8>),
}

impl ClusterChange {
    /// One plan may contain at most this many cluster changes.
    pub const COUNT_MAX: usize = 1000;
    /// The planner puts at most this many launches, and at most this many removals, into one operation.
    pub const RUNS_MAX: usize = 50;
    /// The planner's record of a host may have at most this many bytes.
    pub const RECORD_BYTES_MAX: usize = 256;

    pub(crate) fn has_oversized_record(&self) -> bool {
        matches!(self, ClusterChange::SetRecord(_, record) if record.len() > ClusterChange::RECORD_BYTES_MAX)
    }
}
