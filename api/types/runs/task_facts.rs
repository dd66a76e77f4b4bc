//! The cause of a task's failure and the task's progress, in a form that programs can read.

use rscaler_model::{self as model, Name};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Why a task has failed, or was left out of its step. Later versions may add types: treat an unknown one like `other`.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(tag = "type", rename_all = "kebab-case")]
pub enum TaskFailure {
    /// The script has ended with the task's `exit_code`, and the task's `reason` adds nothing to that.
    ExitCode,
    /// No connection to some hosts could be made. The task has succeeded on its other hosts, if it has any.
    Unreachable {
        /// The hosts that did not answer.
        #[schema(value_type = Vec<String>)]
        nodes: Vec<Name>,
    },
    /// A task for several hosts has failed on some, and has succeeded on all others.
    FailedOn {
        /// The hosts on which the task has failed.
        #[schema(value_type = Vec<String>)]
        nodes: Vec<Name>,
    },
    /// The task was cancelled before its start, because its host was cordoned. This does not fail its step.
    Cordoned,
    /// Only the task's `reason` describes the failure.
    #[serde(other)]
    Other,
}

impl From<model::TaskFailure> for TaskFailure {
    fn from(failure: model::TaskFailure) -> Self {
        match failure {
            model::TaskFailure::ExitCode => TaskFailure::ExitCode,
            model::TaskFailure::Unreachable(nodes) => TaskFailure::Unreachable { nodes },
            model::TaskFailure::FailedOn(nodes) => TaskFailure::FailedOn { nodes },
            model::TaskFailure::Cordoned => TaskFailure::Cordoned,
            model::TaskFailure::Other
            | model::TaskFailure::FalseBefore
            | model::TaskFailure::MissingInput => TaskFailure::Other,
        }
    }
}

/// How far a task has come. Later versions may add types: treat an unknown one like `other`.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(tag = "type", rename_all = "kebab-case")]
pub enum TaskCheckpoint {
    /// The task has chosen a name for the host that it adds.
    NameReserved {
        /// The name of the new host.
        #[schema(value_type = String)]
        node: Name,
    },
    /// The host could not record the script's start on its disk, and keeps the record in memory.
    VolatileMarker,
    /// The reboot command may have been sent.
    Rebooting {
        /// The host's boot id before the reboot.
        boot_id: String,
    },
    /// An attempt has delivered the mail only to some recipients.
    PartlyDelivered {
        /// The positions of the recipients that were left for the next attempt, counted from 1.
        pending: Vec<u32>,
        /// The positions of the recipients that the server has refused permanently.
        refused: Vec<u32>,
    },
    /// The task waits for the first task of its step, which runs the script for all hosts.
    Following,
    /// The script has succeeded without some hosts.
    Missed {
        /// The hosts that did not get the release.
        #[schema(value_type = Vec<String>)]
        nodes: Vec<Name>,
    },
    /// The script was started again, so the hosts that an earlier attempt has listed no longer count.
    Restarted,
    /// Only the task's `stage` describes the checkpoint.
    #[serde(other)]
    Other,
}

impl From<model::TaskCheckpoint> for TaskCheckpoint {
    fn from(checkpoint: model::TaskCheckpoint) -> Self {
        match checkpoint {
            model::TaskCheckpoint::NameReserved(node) => TaskCheckpoint::NameReserved { node },
            model::TaskCheckpoint::VolatileMarker => TaskCheckpoint::VolatileMarker,
            model::TaskCheckpoint::Rebooting { boot_id } => TaskCheckpoint::Rebooting { boot_id },
            model::TaskCheckpoint::PartlyDelivered { pending, refused } => {
                TaskCheckpoint::PartlyDelivered { pending, refused }
            }
            model::TaskCheckpoint::Following => TaskCheckpoint::Following,
            model::TaskCheckpoint::Missed(nodes) => TaskCheckpoint::Missed { nodes },
            model::TaskCheckpoint::Restarted => TaskCheckpoint::Restarted,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_type_of_a_later_version_is_read_as_other() {
        let later = serde_json::json!({"type": "out-of-memory", "bytes": 7});
        assert_eq!(TaskFailure::deserialize(&later).ok(), Some(TaskFailure::Other));
        assert_eq!(TaskCheckpoint::deserialize(&later).ok(), Some(TaskCheckpoint::Other));
    }
}
