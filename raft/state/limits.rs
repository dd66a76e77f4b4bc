//! Budgets for everything that the control plane stores, and the maximum size of commands. Each kind of object defines
//! its own size ([`rscaler_model::KindInfo::bytes_max`]). The limits of single fields are constants next to their types or
//! checks, such as [`File::BYTES_MAX`].
//!
//! Everything that clients and peers write has a maximum size. It is checked before a command is proposed, so that the
//! client gets an error and the command never enters the log. It is checked again when the command is applied, because a row
//! that is too large to be stored would stop every peer.
//!
//! Data that accumulates has a budget. When it is exceeded, the oldest items of the user, trigger or other source with the
//! most data are deleted.
//!
//! | data | budget |
//! | --- | --- |
//! | configuration, with the files of projects and old versions | [`CONFIG_BYTES`]: old versions are deleted, then larger changes are refused |
//! | runs with their tasks and actions | [`RUNS_BYTES`], and at most 10,000 finished runs |
//! | fired triggers whose run can't start yet | [`DUE_RUNS_BYTES`]: triggers that fire beyond it start no run |
//! | alerts of expressions | [`ALERTS_BYTES`]: a rule that finds more fails |
//! | pinned files | [`PINS_BYTES`]: a release that pins more is refused |
//! | recorded inputs of releases | [`RECORDS_BYTES`]: those of the oldest unwanted releases are deleted, then no more are recorded |
//! | history of releases | [`RELEASE_HISTORY_BYTES`]: the oldest entries are deleted |
//! | the facts of departed machines | [`DEPARTURES_BYTES`], and a day: the oldest is deleted |
//! | what belonged to removed objects | [`DEPENDENT_ROWS_BYTES`], and a day: the oldest is deleted |
//! | incidents | [`INCIDENTS_BYTES`]: the oldest that are over are deleted |
//! | output of tasks | [`OUTPUT_BYTES`], and 4 MiB for each task |
//! | files that tasks leave behind | [`TASK_FILES_BYTES`], and 16 MiB for each task |
//! | the audit trail | [`AUDIT_BYTES`], and as long as the settings say |
//! | other events | [`EVENTS_BYTES`], and at most 20,000 |
//! | nodes that were removed and still have samples | [`FORMER_NODES_BYTES`]: those that were removed first lose their samples |
//! | descriptions of metrics | [`METADATA_BYTES`]: further ones are not stored |
//! | outcomes of requests, to answer retries | [`REQUESTS_BYTES`] |
//! | log entries before the last snapshot, for peers that lag a little | [`LOG_BYTES_KEPT`], and at most 20,000 entries |

use std::time::Duration;

use rscaler_command::plans::{PeerReport, Plan};
use rscaler_command::restore::ProviderAnswer;
use rscaler_command::{Change, Command, FieldError, Rejection, RejectionKind, What};
pub use rscaler_model::{ACTION_BYTES_MAX, STEPS_MAX};
use rscaler_model::{Action, DAY, File, KIB, MIB, Spec};
/// The largest encoded command: the largest file with its name, labels and description. It must fit into a frame between
/// peers and a record of the log.
///
/// Limit (Documents): The total size of the objects that one `apply` stores.
///
/// Limit (Releases): The size of the files that one release records for a rollback, or keeps with `pin_files`.
pub const COMMAND_BYTES_MAX: usize = File::BYTES_MAX + MIB;

/// Limit (History and configuration): The size of the whole configuration, including the files of projects. Near the limit, old
/// versions of projects and files are deleted, and then changes that need more space are refused.
///
/// See `state/objects/config_size.rs`.
pub const CONFIG_BYTES: u64 = if cfg!(test) { 32 << 20 } else { 256 << 20 };
/// Limit (History and configuration): The size of all runs with their tasks and actions. At the limit, the oldest finished runs of the
/// user, token or trigger that takes the most space are deleted.
pub const RUNS_BYTES: u64 = 192 << 20;
/// The part of [`RUNS_BYTES`] that the actions of unfinished runs may take; the rest is for tasks and finished runs.
/// `state/runs/shares.rs` divides it among users and triggers.
pub const OPEN_PLANS_BYTES: u64 = 88 << 20;
/// Budget of fired triggers whose run can't start yet.
pub const DUE_RUNS_BYTES: u64 = 8 << 20;
/// Limit (Triggers): The size of the labels and annotations of all triggers' alerts. An expression that would exceed it fails.
pub const ALERTS_BYTES: u64 = 64 << 20;
/// Limit (History and configuration): The size of all incidents. At the limit, the oldest incidents that have ended are deleted.
pub const INCIDENTS_BYTES: u64 = 48 << 20;
/// Limit (Releases): The size of the files that all releases together keep with `pin_files`.
pub const PINS_BYTES: u64 = 64 << 20;
/// Limit (Releases): The size of the files and projects that all releases record for rollbacks, apart from `pin_files`. At the limit,
/// the oldest records of releases that are no longer wanted are deleted.
pub const RECORDS_BYTES: u64 = if cfg!(test) { 16 << 20 } else { 64 << 20 };
/// Limit (Releases): The size of the history of all releases. At the limit, the oldest entries are deleted.
///
/// The files and projects that the entries pin have a separate budget of the same size.
pub const RELEASE_HISTORY_BYTES: u64 = 64 << 20;
/// Limit (History and configuration): The size of the deleted objects and their data that are kept for `undo`. At the limit, the oldest
/// are dropped.
///
/// The files of projects count towards [`CONFIG_BYTES`] instead.
pub const DEPENDENT_ROWS_BYTES: u64 = if cfg!(test) { 16 << 20 } else { 64 << 20 };
/// Budget of the facts of machines whose hosts were deleted or got other addresses.
pub const DEPARTURES_BYTES: u64 = 64 << 20;
/// Limit (History and configuration): The size of the output of all tasks. At the limit, the oldest output of whoever takes the most
/// space is deleted.
pub const OUTPUT_BYTES: u64 = if cfg!(test) { 16 << 20 } else { 128 << 20 };
/// Limit (History and configuration): The size of the files that all tasks have left behind. At the limit, the oldest files of whoever
/// takes the most space are deleted.
pub const TASK_FILES_BYTES: u64 = if cfg!(test) { 24 << 20 } else { 64 << 20 };
/// Limit (History and configuration): The size of the audit trail. At the limit, the oldest events of whoever takes the most space are
/// deleted, even before `keep_audit` has passed.
pub const AUDIT_BYTES: u64 = if cfg!(test) { 2 << 20 } else { 96 << 20 };
/// Limit (History and configuration): The size of the events outside the audit trail. At the limit, the oldest events of whoever takes
/// the most space are deleted.
pub const EVENTS_BYTES: u64 = 16 << 20;
/// Limit (History and configuration): The size of the names and labels of removed hosts that still have samples. At the limit, the
/// hosts that were removed first lose their samples.
pub const FORMER_NODES_BYTES: u64 = if cfg!(test) { 128 << 10 } else { 16 << 20 };
/// Budget of the descriptions of metrics.
pub const METADATA_BYTES: u64 = 4 << 20;
/// Budget of remembered outcomes of requests.
pub const REQUESTS_BYTES: u64 = 64 << 20;
/// How much of the log is kept although the last snapshot contains it.
pub const LOG_BYTES_KEPT: u64 = 64 << 20;

/// The sum of the budgets of the state, without those that stay small in most fleets: alerts, incidents, pinned files, removed objects
/// and the facts of events. Each peer holds this data in memory, in the files of its state and in a snapshot.
pub const STATE_BYTES: u64 = CONFIG_BYTES
    + RUNS_BYTES
    + DUE_RUNS_BYTES
    + OUTPUT_BYTES
    + TASK_FILES_BYTES
    + AUDIT_BYTES
    + EVENTS_BYTES
    + FORMER_NODES_BYTES
    + METADATA_BYTES
    + REQUESTS_BYTES;
/// The disk space that a peer needs, not counting samples: eight times the size of the state. The files of the state
/// take up to three times its size, and the same amount stays free for a snapshot or a copy of these files. The current
/// snapshot takes its size once, and so does the log since that snapshot.
pub const DISK_BYTES_MIN: u64 = 7 << 30;

const _: () = assert!(8 * STATE_BYTES + 4 * LOG_BYTES_KEPT <= DISK_BYTES_MIN);

// Check that the largest run of a trigger can start if no other run is active. All triggers together may use three quarters of the budget.
const _: () = assert!(
    (STEPS_MAX * ACTION_BYTES_MAX) as u64 <= OPEN_PLANS_BYTES / 4 * 3 && OPEN_PLANS_BYTES < RUNS_BYTES / 2
);
const _: () = assert!(COMMAND_BYTES_MAX < rscaler_codec::BYTES_MAX);

/// How long the rows of a deleted object are kept, for an undo or for the return of its machine.
pub(crate) const KEPT_FOR: Duration = if cfg!(test) { Duration::from_secs(600) } else { DAY };
/// Limit (Peers and hosts): The number of jump hosts in the chain that leads to a host.
pub(crate) const JUMPS_MAX: usize = 8;

/// A number of bytes as text: `16 MiB`, `1000 bytes`.
pub fn size_text(bytes: usize) -> String {
    match [(MIB, "MiB"), (KIB, "KiB")]
        .into_iter()
        .find(|(unit, _)| bytes >= *unit && bytes.is_multiple_of(*unit))
    {
        Some((unit, name)) => format!("{} {name}", bytes / unit),
        None => format!("{bytes} bytes"),
    }
}

/// The rejection of a command that is too large as a whole.
pub fn too_large(bytes: usize) -> Rejection {
    let message = format!(
        "at most {} can be changed at once, and these are {}: send less at a time",
        size_text(COMMAND_BYTES_MAX),
        size_text(bytes)
    );
    Rejection::new(RejectionKind::TooLarge, message)
}

/// Checks that nothing in a command is too large.
///
/// # Errors
/// [`RejectionKind::Invalid`], with the field and its limit, if something is.
pub fn check(command: &Command) -> Result<(), Rejection> {
    let too_large = match command {
        Command::Configure(changes) | Command::ChangeLogins { changes, .. } | Command::Undo { changes, .. } => {
            return check_changes(changes);
        }
        Command::StartRun(start) | Command::StartRunWithFiles { start, .. } => start.steps.iter().zip(0..).find_map(|(step, at)| match &step.what {
            What::Inline(action) => check_action(action, format!("/steps/{at}")),
            What::Named(_) => None,
        }),
        Command::ReadPolicy(readings) => over("", "the readings of a policy", rscaler_codec::size_plain(readings), 2048 * KIB),
        Command::NoteFollow { report, .. } => {
            over("", "a report", rscaler_codec::size_plain(report), rscaler_model::FollowReport::BYTES_MAX)
        }
        Command::NoteProvider(answer) => over("", "an answer", rscaler_codec::size_plain(answer), ProviderAnswer::BYTES_MAX),
        Command::NoteWithdrawals { withdrawals, registrations, .. } => {
            let bytes = rscaler_codec::size_plain(withdrawals) + rscaler_codec::size_plain(registrations);
            over("", "the changes at AWS", bytes, rscaler_model::target_groups::Withdrawals::BYTES_MAX)
        }
        Command::Plan(plan) => return check_plan(plan),
        Command::NotePeer { report, .. } => over("", "a report", rscaler_codec::size_plain(report), PeerReport::BYTES_MAX),
        Command::StartJob(start) => over("", "the start of a job", rscaler_codec::size_plain(start), 64 * KIB),
        Command::OpenSession { capabilities, api_url, .. } => {
            let bytes = rscaler_codec::size_plain(capabilities) + api_url.len();
            over("/capabilities", "the description of a peer", bytes, 4 * KIB)
        }
        Command::CreateJoinToken { proof, .. } => {
            over("/proof", "the proof of a join token", rscaler_codec::size_plain(proof), KIB)
        }
        Command::RecordHostKey { key, .. } | Command::IdentifyHost { key, .. } => over("/key", "a host key", key.len(), 4 * KIB),
        Command::OpenTerminal { command: Some(command), .. } => {
            over("/command", "a command", command.len(), ACTION_BYTES_MAX / 2)
        }
        // Each file is checked by itself when the command is applied.
        Command::PutFiles(_)
        // These are truncated or refused when they are applied, or have a fixed size.
        | Command::Samples(_)
        | Command::Checks(_)
        | Command::NoteOpinions { .. }
        | Command::Collected(_)
        | Command::Packed(_)
        | Command::TaskReports(_)
        | Command::SetHostKeys { .. }
        | Command::RecordFailedLogins(_)
        | Command::RecordRefusals(_)
        | Command::RecordActivity(_)
        | Command::RecordActivityAt { .. }
        | Command::RecordAcknowledged(_)
        | Command::OpenTerminal { .. }
        | Command::SetDesired { .. }
        | Command::Renew { .. }
        | Command::ReplaceNode(_)
        | Command::ReclaimMachines { .. }
        | Command::EraseSecret(_)
        | Command::Cordon { .. }
        | Command::Uncordon(_)
        | Command::HoldDesired { .. }
        | Command::NoteAttachment { .. }
        | Command::ScheduleScaling { .. }
        | Command::DecideStep { .. }
        | Command::PauseRun { .. }
        | Command::Acknowledge { .. }
        | Command::AcknowledgeIncidents { .. }
        | Command::CloseIncident { .. }
        | Command::RunSchedules(_)
        | Command::SeeMachines(_)
        | Command::AdmitPeer { .. }
        | Command::AnnouncePeer { .. }
        | Command::RenamePeer { .. }
        | Command::Tick { .. }
        | Command::RenewSession { .. }
        | Command::CloseSession { .. }
        | Command::ExecuteTrigger { .. } | Command::ExecuteSchedule(_)
        | Command::CancelRun(_)
        | Command::CancelTask(_)
        | Command::RetryRun(_)
        | Command::SetPeerRole { .. }
        | Command::RemovePeer(_)
        | Command::DrainPeer { .. }
        | Command::RotateKeys
        | Command::UseLevel(_)
        | Command::Project(_)
        | Command::Resent { .. }
        | Command::EventsLogged(_)
        | Command::DescribeMetrics { .. }
        | Command::ClusterReading { .. }
        | Command::HoldKey { .. }
        | Command::GoOnAlone { .. }
        // The new values have the size of the old ones.
        | Command::Reseal(_)
        | Command::PutSettings { .. }
        | Command::ChangeSettings { .. }
        | Command::ChangeSettingsAndLimit { .. }
        | Command::DeleteSamples { .. }
        | Command::CutSamples { .. }
        | Command::EndDeletionDelay
        | Command::Backup(_)
        | Command::Pause
        | Command::Resume
        | Command::Evaluated(_)
        | Command::PlanWindow { .. }
        | Command::FreeSpace { .. }
        | Command::VerifyDigest { .. } => None,
    };
    too_large.map_or(Ok(()), |field| Err(rejection(field)))
}

/// Like [`check`], for changes of objects.
///
/// # Errors
/// Those of [`check`].
pub(crate) fn check_changes(changes: &[Change]) -> Result<(), Rejection> {
    for (change, document) in changes.iter().zip(0..) {
        let Change::Put { name, spec, .. } = change else { continue };
        let kind = spec.kind();
        let field = match spec {
            Spec::Action(action) => check_action(action, String::new()),
            // The error names the field `content`, not the whole object.
            Spec::File(file) => over("/content", "a file", file.content.len(), File::BYTES_MAX),
            _ => over("", "an object of this kind", rscaler_codec::size_plain(spec), kind.info().bytes_max),
        };
        if let Some(field) = field {
            let mut refused = rejection(FieldError { document, ..field });
            refused.message = format!("{} `{name}`: {}", kind.noun(), refused.message);
            return Err(refused);
        }
    }
    Ok(())
}

fn check_plan(plan: &Plan) -> Result<(), Rejection> {
    let fitting = Plan::fitting(&plan.changes);
    if fitting == plan.changes.len() {
        return Ok(());
    }
    let message = format!("only {fitting} of these {} changes fit into one plan", plan.changes.len());
    Err(Rejection::new(RejectionKind::TooLarge, message))
}

fn check_action(action: &Action, pointer: String) -> Option<FieldError> {
    let mut field = over(&pointer, "an action", rscaler_codec::size_plain(action), ACTION_BYTES_MAX)?;
    field.detail.push_str(": put large texts into a file, and name it with `{file: NAME}`");
    Some(field)
}

fn over(pointer: &str, what: &str, bytes: usize, bytes_max: usize) -> Option<FieldError> {
    (bytes > bytes_max).then(|| FieldError {
        document: 0,
        pointer: pointer.to_string(),
        detail: format!(
            "{what} takes at most {} in all, and this one has {}",
            size_text(bytes_max),
            size_text(bytes)
        ),
    })
}

fn rejection(field: FieldError) -> Rejection {
    let message = field.detail.clone();
    Rejection { kind: RejectionKind::Invalid, message, fields: vec![field] }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_are_written_in_the_largest_unit_that_fits() {
        let sizes = [0, 1000, 4096, 5000, 16 << 20, (1 << 20) + KIB].map(size_text);
        assert_eq!(sizes, ["0 bytes", "1000 bytes", "4 KiB", "5000 bytes", "16 MiB", "1025 KiB"]);
    }
}
