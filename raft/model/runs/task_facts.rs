//! Why a task has failed and how far it has come, as data. A task's `reason` and `stage` say the same for people.

use serde::{Deserialize, Serialize};

use crate::{Name, stored};

/// Why an attempt has failed, or why a task was never started.
#[stored(variants = 5)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum TaskFailure {
    /// Only the task's `reason` describes the failure.
    Other,
    /// The script has ended with an exit code other than 0, and the task's `reason` adds nothing to that code.
    ExitCode,
    /// No connection to these hosts could be made. The task has succeeded on its other hosts, if it has any.
    Unreachable(Vec<Name>),
    /// A task for several hosts has failed on these, and has succeeded on all others.
    FailedOn(Vec<Name>),
    /// The task was cancelled before its start, because its host was cordoned.
    Cordoned,
    /// The condition of a `verify` was false on the host before the task's rollback began.
    #[since(crate::level::RECORDS)]
    FalseBefore,
    /// The task has touched no host, because its run lacks an input.
    #[since(crate::level::SAFE_RELEASES)]
    MissingInput,
}

impl TaskFailure {
    /// The maximum size of a stored failure or checkpoint. It has room for 16,000 hosts with the longest names.
    pub const BYTES_MAX: usize = 1 << 20;
}

/// How far a task has come. The task's next attempt continues there.
#[stored(variants = 7, fields = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum TaskCheckpoint {
    /// The task has chosen this name for the host that it adds.
    NameReserved(Name),
    /// The script's marker is only in the host's memory. So a missing marker does not prove that the script never ran.
    VolatileMarker,
    /// The host may have received the command to reboot.
    Rebooting {
        /// The host's boot id before the reboot.
        boot_id: String,
    },
    /// Only some recipients have the mail. The others are given by their positions, counted from 1.
    PartlyDelivered {
        /// The next attempt sends the mail to these recipients.
        pending: Vec<u32>,
        /// The server has refused these recipients permanently.
        refused: Vec<u32>,
    },
    /// The task waits for the first task of its step, which runs the script for all hosts.
    Following,
    /// The script has succeeded, but has skipped these hosts, so they lack the release.
    Missed(Vec<Name>),
    /// The script runs again, so the hosts that an earlier attempt has listed no longer count.
    Restarted,
}
