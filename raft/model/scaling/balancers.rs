//! Records the member list that was sent to each load balancer of a cluster, and defines the planner's changes to these records.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::{Elapsed, Name, RunId, ScalingFailure, Target, Timestamp, stored};

/// An action that declares this parameter runs twice: with the value `list` to set the members, and then with `drain` to wait until open
/// requests have ended.
pub const PHASE_PARAMETER: &str = "rscaler_phase";

/// The address of each member.
pub type Members = BTreeMap<Name, String>;

/// The entries of a cluster's `balancers` that share a run. Each such balancer gets one list at a time.
#[stored(variants = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum BalancerId {
    /// The entries that act on this host.
    Host(Name),
    /// The entries with this target, which can't be split by host.
    Target(Target),
    /// All entries, because one depends on an entry with another target.
    All,
}

/// Records which members were sent to a balancer, and which it has confirmed.
#[stored(fields = 12)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct BalancerRecord {
    pub id: BalancerId,
    /// The state of the balancer as the planner last saw it. Only the planner reads this field.
    pub baseline: Baseline,
    /// The member list that the last run has sent.
    pub sent: Members,
    /// The last run that sends the member list. It is `None` once that run has ended.
    pub run: Option<RunId>,
    /// When the last run began or, if it has ended, when it ended.
    pub since: Timestamp,
    /// Whether the last run only sets the members, so that a separate run must wait for open requests to end.
    pub defers_drain: bool,
    /// Describes the failed runs since the last success. It is cleared when a run succeeds.
    pub failure: Option<RepeatedFailure>,
    /// The members in the last run that succeeded, and in those that partly succeeded since. `None` before the first success.
    pub confirmed: Option<BTreeSet<Name>>,
    /// The hosts to which it may send new requests.
    pub listed: BTreeSet<Name>,
    /// The hosts that were removed from the balancer's list, but may still be answering open requests. Each has the run that waits for
    /// these requests, if there is one.
    pub draining: BTreeMap<Name, Option<RunId>>,
    /// The unfinished runs that wait for open requests to end.
    pub drain_runs: BTreeSet<RunId>,
    /// It is set when one of the `drain_runs` fails, and cleared when no host is draining any more.
    pub drain_failure: Option<RepeatedFailure>,
}

impl BalancerRecord {
    /// Creates the record of a balancer that has never been sent a member list.
    pub fn new(id: BalancerId, since: Timestamp) -> BalancerRecord {
        BalancerRecord {
            id,
            baseline: Baseline::default(),
            sent: Members::new(),
            run: None,
            since,
            defers_drain: false,
            failure: None,
            confirmed: None,
            listed: BTreeSet::new(),
            draining: BTreeMap::new(),
            drain_runs: BTreeSet::new(),
            drain_failure: None,
        }
    }
}

/// Runs that failed in a row.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct RepeatedFailure {
    /// Why the last one failed.
    pub last: ScalingFailure,
    /// When it failed.
    pub at: Elapsed,
    /// How many failed.
    pub count: u32,
}

/// The balancer as the planner last saw it. If it differs now, it may have lost its list.
#[stored(fields = 4)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Baseline {
    /// A digest of its entries, their actions and files, and the identities of its hosts. A restore clears it.
    pub configuration: Option<[u8; 32]>,
    /// The hosts on which the balancer runs. If its target has many hosts, only the first are included.
    pub hosts: BTreeMap<Name, BalancerHost>,
    /// Whether a reading has ever shown exactly the members. If not, the action may name its servers in another way.
    pub has_matched: bool,
    /// How many times the member list was sent again since a reading last matched it.
    pub corrections: u32,
}

/// What rscaler has learned about the host of a balancer.
#[stored(fields = 3)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct BalancerHost {
    /// A digest of its recorded host keys.
    pub keys: Option<[u8; 32]>,
    /// When it booted, by its own clock.
    pub booted: Option<Timestamp>,
    /// Whether its last reading got no answer.
    pub is_unreachable: bool,
}

/// The changes of one cluster's balancers. They are stored together, so that a new record can succeed an old one without a gap.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct BalancerChanges {
    pub cluster: Name,
    /// A digest of the cluster's `balancers` and their actions. The changes are not stored if these were edited in the meantime.
    pub version: [u8; 32],
    /// The changes, in the order in which they are applied.
    pub changes: Vec<(BalancerId, BalancerChange)>,
}

/// A change of one balancer. Entries are named by their positions in `balancers`.
#[stored(variants = 4, fields = 4)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum BalancerChange {
    /// Begins a run with the cluster's members as they are when this is applied.
    Tell {
        /// The entries that become the steps of the run.
        entries: Vec<u32>,
        /// The entries that get the value `list` for [`PHASE_PARAMETER`].
        phased: Vec<u32>,
        /// This baseline replaces the stored one.
        baseline: Baseline,
        /// Why the balancer is sent the member list.
        reason: TellReason,
    },
    /// Begins a run in which these entries wait for old requests.
    Drain(Vec<u32>),
    /// Replaces the baseline, and begins no run.
    Note(Baseline),
    /// Deletes the record, because the cluster no longer has this balancer.
    Forget,
}

/// Why a balancer gets the list.
#[stored(variants = 7)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum TellReason {
    /// The balancer has never been sent a member list.
    New,
    /// The members or their addresses have changed.
    Members,
    /// The last run failed.
    Retry,
    /// Its configuration or a host key has changed.
    Changed,
    /// Its host has rebooted, or answers again.
    Returned,
    /// The control plane was restored from a backup.
    Restored,
    /// A reading shows that the balancer has different members than it should have.
    Differs,
}
