//! The changes that the leader's planners propose, and the observations that peers report to them.

use std::sync::Arc;

use rscaler_model::balancers::BalancerChanges;
use rscaler_model::{Alert, Kind, Name, PeerId, RunId, stored};
use serde::{Deserialize, Serialize};

use crate::cluster_changes::ClusterChange;

/// The result of one round of a planner, or a part of it.
#[stored(fields = 4)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Plan {
    /// The planner's name. `apply` only counts plans under it, so a new planner needs no feature level.
    pub planner: Name,
    /// The leader's term. The plan is refused unless the last applied tick belongs to this term.
    pub term: u64,
    /// How many plans of this planner had been applied when it read the state. The plan is refused if that number has changed.
    pub revision: u64,
    /// Each change is applied or skipped by itself, so that one deleted host does not hold up the others.
    pub changes: Vec<PlannedChange>,
}

impl Plan {
    /// One plan may contain at most this many changes.
    pub const CHANGES_MAX: usize = 250;
    /// All changes of a plan together may have at most this many premises.
    pub const PREMISES_MAX: usize = 2000;
    /// All changes of a plan together may have at most this many bytes when encoded.
    pub const BYTES_MAX: usize = 256 << 10;

    /// How many of the first `changes` fit into one plan.
    pub fn fitting(changes: &[PlannedChange]) -> usize {
        let mut bytes = 0;
        let mut premises = 0;
        let mut of_clusters = 0;
        for (count, change) in changes.iter().enumerate() {
            bytes += rscaler_codec::size_plain(change);
            premises += change.premises.len();
            if let Operation::ChangeCluster(_, parts) = &change.operation {
                of_clusters += parts.len();
                if parts.iter().any(ClusterChange::has_oversized_record) {
                    return count;
                }
            }
            if count == Plan::CHANGES_MAX
                || of_clusters > ClusterChange::COUNT_MAX
                || bytes > Plan::BYTES_MAX
                || premises > Plan::PREMISES_MAX
            {
                return count;
            }
        }
        changes.len()
    }
}

/// An operation, with the facts that the planner relied on.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct PlannedChange {
    /// The operation is skipped unless all of these still hold.
    pub premises: Vec<Premise>,
    /// What `apply` stores.
    pub operation: Operation,
}

/// A fact that `apply` can check.
#[stored(variants = 3, fields = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Premise {
    /// The object exists. It may have been edited.
    Object {
        /// The kind of the object.
        kind: Kind,
        /// The name of the object.
        name: Name,
        /// Distinguishes the object from a later one of the same name.
        uid: u64,
    },
    /// The peer was not removed.
    Peer(PeerId),
    /// The cluster's documents, desired number, hosts and machines still have this fingerprint.
    Cluster(Name, [u8; 32]),
}

/// The kinds of change that a plan can make.
#[stored(variants = 5, fields = 5)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub enum Operation {
    /// Begins, updates or confirms an alert. A pending alert fires if it is confirmed after its trigger's `for`.
    RaiseAlert {
        /// A built-in trigger.
        trigger: Name,
        /// Identifies the alert within its trigger.
        id: u64,
        /// The alert's content. Its annotation `reason` names the cause, but `apply` does not read that annotation.
        alert: Arc<Alert>,
    },
    /// Ends an alert, because its cause is gone.
    EndAlert {
        /// A built-in trigger.
        trigger: Name,
        /// Identifies the alert within its trigger.
        id: u64,
    },
    /// Gives the members of a cluster to some of its balancers, or updates their records.
    Balancers(BalancerChanges),
    /// Makes these changes of a cluster together, in their order.
    ChangeCluster(Name, Vec<ClusterChange>),
    /// Withdraws, retries or sends a message, so that the receiver learns the current state.
    Delivery(DeliveryChange),
}

/// A change of the messages that wait for a receiver. `apply` skips it if that message no longer waits.
#[stored(variants = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum DeliveryChange {
    /// Cancels the run of a message, with this reason. If no later message replaces it, its thread counts as unsent.
    Withdraw(RunId, String),
    /// Tries a message now, in addition to the attempts of its `retry`.
    RetryNow(RunId),
    /// Starts a new run for an unsent thread.
    Send(ThreadId),
}

/// Identifies a thread: a sequence of messages from one trigger to one receiver, in which each message replaces the earlier ones.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct ThreadId {
    /// The trigger that the messages are about.
    pub trigger: Name,
    /// The action that sends them.
    pub receiver: Name,
    /// For a pager, the [key](rscaler_model::Paging::key) of some incidents. Otherwise 0.
    pub key: u64,
}

/// Faults that only one peer can see. A report replaces that peer's last report of the same variant.
#[stored(variants = 2)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum PeerReport {
    /// The checks of `rscaler doctor` that fail on the peer's machine.
    Machine(Vec<MachineFault>),
    /// The senders of remote write whose samples the peer has not stored.
    LostSamples(Vec<SampleLoss>),
    /// Since when the samples have nearly filled a `keep_bytes` that no person has chosen. Only the leader measures that.
    #[since(rscaler_model::level::HELD_KEYS)]
    SamplesFill(Option<rscaler_model::Timestamp>),
}

impl PeerReport {
    /// An encoded report may have at most this many bytes.
    pub const BYTES_MAX: usize = 512 << 10;
}

/// A failed check of a peer's machine. It uses strings instead of an enum, so that a leader can pass on checks that a later
/// version has added.
#[stored(fields = 4)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct MachineFault {
    /// The name of the check, such as `certificates`.
    pub check: String,
    /// True if the fault is critical, and false if it is only a warning.
    pub is_critical: bool,
    /// What is wrong, for people.
    pub message: String,
    /// Tells people how to correct the fault.
    pub advice: String,
}

/// Samples of remote write that a peer has not stored.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct SampleLoss {
    /// The client that sent the samples.
    pub sender: String,
    /// The reason of the last loss, for people.
    pub why: String,
    /// Whether the samples were dropped because no counter is configured to store them.
    pub is_unwanted: bool,
}
