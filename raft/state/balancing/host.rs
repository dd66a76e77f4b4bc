//! The stored row of a host. It decides whether the host serves, so it also has the host's installed releases and its progress while
//! it leaves. The topics `releases` and `scaling` write those fields.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::drains::{BatchMembership, Stranding};
use rscaler_command::Attachment;
use rscaler_model::health::{HealthGate, HealthNotes};
use rscaler_model::{Application, Elapsed, Name, RunId, Timestamp, level, stored};

/// The stored service state of a host: its health, its releases, and its registration in load balancers.
#[stored(fields = 7)]
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Host {
    /// The state of the host's application. It is used only if the host has no machine; otherwise the machine's row has this state.
    pub(crate) application: Application,
    /// Why the host needs a healthy reading before it serves, and since when.
    pub(crate) health_gate: Option<(HealthGate, Timestamp)>,
    /// The installed release of each job.
    pub(crate) releases: BTreeMap<Name, HostRelease>,
    /// This is set if the host has missed a release. The host does not serve until that release is installed.
    pub(crate) backlog: Option<Backlog>,
    pub(crate) attachment: Attachment,
    /// When the provider announced that it will take the host's machine back.
    pub(crate) notice: Option<Timestamp>,
    pub(crate) leaving: Leaving,
    #[since(level::ROLLOUTS)]
    pub(crate) turn: Option<BatchMembership>,
    #[since(level::ROLLOUTS)]
    pub(crate) stranding: Option<Stranding>,
    #[since(level::PLANS)]
    pub(crate) notes: HealthNotes,
    /// The address that the provider last listed for the host's machine. It is stored when the host is first edited.
    #[since(level::PLANS)]
    pub(crate) listed_address: Option<String>,
    #[since(level::PLANS)]
    pub(crate) install_failure: Option<InstallFailure>,
    /// The last run of a release that found this host out of service.
    #[since(level::PLANS)]
    pub(crate) absent_before: Option<RunId>,
    /// The SSH keys that a person has deleted. They identify the machine that has the host's releases, and are kept until the host has keys
    /// again.
    #[since(level::PLANS)]
    pub(crate) forgotten_keys: Vec<String>,
    /// This is set when all SSH keys of the host are replaced. It is cleared once it is known which releases the host has.
    #[since(level::PLANS)]
    pub(crate) key_change: Option<KeyChange>,
    /// The planner's own encoded data about the host. `apply` never decodes it.
    #[since(level::GUARD)]
    pub(crate) record: Vec<u8>,
    /// When a catch-up with `drain` last made progress on the host.
    #[since(level::KEPT_MACHINES)]
    pub(crate) catch_up_progress: Option<Elapsed>,
    /// Whether the keys of the host's address were replaced while an older host had that address, too.
    #[since(level::KEPT_MACHINES)]
    pub(crate) has_own_keys: bool,
}

/// What is known about the work of a node that is being removed.
#[stored(fields = 3)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Leaving {
    /// When the balancers stopped sending work to the node.
    pub(crate) unlisted_at: Option<Timestamp>,
    /// The time of its last sample that showed work.
    pub(crate) busy_at: Option<Timestamp>,
    /// Whether a sample has shown that the node is idle, or a person has said so.
    pub(crate) is_idle: bool,
}

/// The release of one job that is installed on a host.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct HostRelease {
    /// The original run of the release, even if the node installed the release later in a catch-up run.
    pub run: RunId,
    /// The release's parameter values and Git ref, as text for people.
    pub values: String,
    /// False if not all steps have succeeded on the node.
    pub is_whole: bool,
    #[since(rscaler_model::level::PLANS)]
    pub(crate) unconfirmed: Option<Unconfirmed>,
}

/// Keeps a host out of service until it has the releases of its cluster.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Backlog {
    /// Why the last attempt to install a release on the host failed.
    pub(crate) failure: Option<String>,
    pub(crate) failures: u32,
    pub(crate) not_before: Elapsed,
}

/// Why a host may have another release than the recorded one.
#[stored(variants = 5)]
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum Unconfirmed {
    /// This open run has begun to change the host.
    Changing(RunId),
    /// A step of this run with `when: failed` or `when: cancelled` has run on the host.
    RolledBack(RunId),
    /// The record is from a backup.
    Restored,
    /// The host has other keys, or has shown none at its new address. So it may be another machine.
    KeyChanged,
    /// The host got its name during this run. The run may have changed the host under its earlier name.
    Joined(RunId),
    /// This run has given the host another file, project version or result than the release had.
    #[since(rscaler_model::level::RECORDS)]
    OtherInput(RunId),
    /// This rollback has skipped a step on the host, although the step has no `on_rollback`.
    #[since(rscaler_model::level::RECORDS)]
    SkippedStep(RunId),
}

/// Why the installation of a release on a host has failed. It is kept until the planner has decided what to do next.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct InstallFailure {
    pub(crate) reason: String,
    pub(crate) was_unreachable: bool,
}

/// Records that all SSH keys of a host were replaced.
#[stored(fields = 3)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct KeyChange {
    pub(crate) at: Timestamp,
    /// Whether the last reading with the old keys has succeeded.
    pub(crate) was_reached: bool,
    /// The time of the last sample that was read with the old keys. It is needed because the reading that finds a new key begins before
    /// `at`.
    pub(crate) read_until: Option<Timestamp>,
}
