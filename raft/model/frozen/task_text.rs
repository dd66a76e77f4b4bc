//! The texts in which releases up to 0.3.0 store a task's failure and checkpoint. Never change them: old logs are replayed with
//! these parsers, and the API still offers `stage`.

use crate::{Name, Task, TaskCheckpoint, TaskFailure, TaskState};

/// The `reason` that stands for [`TaskFailure::Cordoned`].
pub const CORDONED: &str = "it was not begun: its host was cordoned";

const FAILED_ON: &str = "failed only on";
const NOT_REACHED: &str = "could not reach";
const MISSED: &str = "went on without";
const VOLATILE_MARKER: &str = "started, with its marker in the host's memory";
const REBOOTING: &str = "rebooting from boot ";
const PENDING: &str = "still to be sent to recipients";
const REFUSED: &str = ", and never to";
const FOLLOWING: &str = "following";
const RESTARTED: &str = "it runs again";
/// In a `reason`, this follows the address of the host.
const UNREACHABLE: &str = "unreachable: ";

/// The `stage` of a task with this checkpoint.
pub fn stage_of_checkpoint(checkpoint: &TaskCheckpoint) -> String {
    match checkpoint {
        TaskCheckpoint::NameReserved(name) => name.to_string(),
        TaskCheckpoint::VolatileMarker => VOLATILE_MARKER.to_string(),
        TaskCheckpoint::Rebooting { boot_id } => format!("{REBOOTING}{boot_id}"),
        TaskCheckpoint::PartlyDelivered { pending, refused } if refused.is_empty() => {
            with_positions(PENDING, pending)
        }
        TaskCheckpoint::PartlyDelivered { pending, refused } => {
            with_positions(PENDING, pending) + &with_positions(REFUSED, refused)
        }
        TaskCheckpoint::Following => FOLLOWING.to_string(),
        TaskCheckpoint::Missed(nodes) => with_names_or_count(MISSED, nodes),
        TaskCheckpoint::Restarted => RESTARTED.to_string(),
    }
}

/// The `stage` of a task for several hosts that has this failure. `None` if the failure lists no hosts.
pub fn stage_of_failure(failure: &TaskFailure) -> Option<String> {
    match failure {
        TaskFailure::Unreachable(nodes) => Some(with_names_or_count(NOT_REACHED, nodes)),
        TaskFailure::FailedOn(nodes) => Some(with_names_or_count(FAILED_ON, nodes)),
        _ => None,
    }
}

/// Parses a `stage`. The type of the task's action is needed because `following` is also a valid name of a host.
pub fn checkpoint_in_stage(stage: &str, action_type: &str) -> Option<TaskCheckpoint> {
    if let Some(boot_id) = stage.strip_prefix(REBOOTING) {
        return Some(TaskCheckpoint::Rebooting { boot_id: boot_id.to_string() });
    }
    if let Some(lists) = stage.strip_prefix(PENDING) {
        let (pending, refused) = lists.split_once(REFUSED).unwrap_or((lists, ""));
        return Some(TaskCheckpoint::PartlyDelivered {
            pending: positions(pending),
            refused: positions(refused),
        });
    }
    if let Some(nodes) = names_after(MISSED, stage) {
        return Some(TaskCheckpoint::Missed(nodes));
    }
    match stage {
        VOLATILE_MARKER => Some(TaskCheckpoint::VolatileMarker),
        RESTARTED => Some(TaskCheckpoint::Restarted),
        FOLLOWING if action_type == "fabric" => Some(TaskCheckpoint::Following),
        _ => Name::new(stage).ok().map(TaskCheckpoint::NameReserved),
    }
}

/// The missed hosts that a `stage` lists.
pub fn missed_in_stage(stage: &str) -> impl Iterator<Item = &str> {
    list_after(MISSED, stage).unwrap_or_default().split_whitespace()
}

/// Parses the `stage` of a task for several hosts.
pub fn failure_in_stage(stage: &str) -> Option<TaskFailure> {
    let unreachable = names_after(NOT_REACHED, stage).map(TaskFailure::Unreachable);
    unreachable.or_else(|| names_after(FAILED_ON, stage).map(TaskFailure::FailedOn))
}

/// Parses the `reason` of a failed attempt on one host.
pub fn failure_in_reason(node: &Name, exit_code: Option<i32>, reason: &str) -> Option<TaskFailure> {
    match exit_code {
        None if says_unreachable(reason) => Some(TaskFailure::Unreachable(vec![node.clone()])),
        Some(code) if reason == format!("exit code {code}") => Some(TaskFailure::ExitCode),
        _ => None,
    }
}

/// The failure of a failed attempt of `task`, which has ended with this exit code and reason.
pub fn failure_of_attempt(task: &Task, exit_code: Option<i32>, reason: Option<&str>) -> TaskFailure {
    let parsed = match &task.node {
        Some(node) => reason.and_then(|reason| failure_in_reason(node, exit_code, reason)),
        None => task.stage.as_deref().and_then(failure_in_stage),
    };
    parsed.unwrap_or(TaskFailure::Other)
}

/// The failure of a task that has ended.
pub fn failure_of(task: &Task) -> Option<TaskFailure> {
    let reason = task.reason.as_deref();
    match task.state {
        TaskState::Failed => Some(failure_of_attempt(task, task.exit_code, reason)),
        TaskState::Cancelled if reason == Some(CORDONED) => Some(TaskFailure::Cordoned),
        _ => None,
    }
}

fn says_unreachable(reason: &str) -> bool {
    reason.split_once(": ").is_some_and(|(_, cause)| cause.starts_with(UNREACHABLE))
}

fn with_names(words: &str, nodes: &[Name]) -> Option<String> {
    let names: Vec<&str> = nodes.iter().map(Name::as_str).collect();
    let stage = format!("{words}: {}", names.join(" "));
    (stage.len() <= Task::STAGE_BYTES_MAX).then_some(stage)
}

/// A list is never shortened, because a parser would conclude that the other hosts have succeeded.
fn with_names_or_count(words: &str, nodes: &[Name]) -> String {
    with_names(words, nodes).unwrap_or_else(|| format!("{words} {} hosts", nodes.len()))
}

fn list_after<'a>(words: &str, stage: &'a str) -> Option<&'a str> {
    stage.strip_prefix(words)?.strip_prefix(": ")
}

fn names_after(words: &str, stage: &str) -> Option<Vec<Name>> {
    list_after(words, stage)?.split(' ').map(|name| Name::new(name).ok()).collect()
}

fn with_positions(words: &str, positions: &[u32]) -> String {
    let mut all = vec![words.to_string()];
    all.extend(positions.iter().map(u32::to_string));
    all.join(" ")
}

fn positions(list: &str) -> Vec<u32> {
    list.split_whitespace().filter_map(|position| position.parse().ok()).collect()
}
