//! How many rows each command may touch.

use rscaler_command::{Collected, Command, Progress};

use super::Fleet;
use crate::limits::OUTPUT_BYTES;

/// The most rows that a command may read or change. A fleet has as many series as nodes times counters, and as many checks.
/// No bound may grow with that product.
pub fn rows_max(command: &Command, fleet: Fleet) -> u64 {
    let nodes = fleet.nodes as u64;
    // Work that earlier entries have left for later ones: see `pending_deletions`, `watches`, `runs`, and
    // `rscaler_series::LOOKED_AT_MAX`.
    let left_work = if cfg!(test) { 3_000 } else { 120_000 };
    // Tasks that peers have not begun may all come back at once.
    let held_tasks = 3 * 64;
    match command {
        Command::Tick { .. } | Command::FreeSpace { .. } => left_work + 20 * nodes + 60 * held_tasks,
        Command::Configure(changes) | Command::ChangeLogins { changes, .. } | Command::Undo { changes, .. } => {
            left_work + 12 * nodes + 40 * changes.len() as u64
        }
        Command::Samples(batch) => left_work + 100 * (batch.rows.len() + batch.keys.len()) as u64,
        Command::Checks(batch) => 20 + (20 + 2 * fleet.counters as u64) * batch.reports.len() as u64,
        Command::Collected(Collected { samples, checks }) => {
            let rows: usize = samples.iter().map(|batch| batch.rows.len() + batch.keys.len()).sum();
            let reports: usize = checks.iter().map(|batch| batch.reports.len()).sum();
            left_work + 100 * rows as u64 + (40 + 2 * fleet.counters as u64) * reports as u64
        }
        Command::DescribeMetrics { metrics, .. } => 20 + 10 * metrics.len() as u64,
        Command::Packed(packed) => rows_max(&packed.readings().clone().into(), fleet),
        Command::NoteOpinions { opinions, .. } => left_work + 20 * nodes + 50 * opinions.len() as u64,
        // All nodes may move to other peers.
        Command::OpenSession { .. }
        | Command::CloseSession { .. }
        | Command::DrainPeer { .. }
        | Command::Pause
        | Command::Resume
        | Command::RemovePeer(_) => left_work + 20 * nodes,
        // A step has a task for each node.
        Command::StartRun(_)
        | Command::StartJob(_)
        | Command::ExecuteTrigger { .. } | Command::ExecuteSchedule(_)
        | Command::RetryRun(_)
        | Command::CancelRun(_)
        | Command::DecideStep { .. }
        | Command::PauseRun { .. }
        | Command::Acknowledge { .. }
        | Command::AcknowledgeIncidents { .. }
        | Command::CloseIncident { .. }
        // All nodes of a cluster are read.
        | Command::SetDesired { .. }
        | Command::Renew { .. }
        | Command::ReplaceNode(_)
        | Command::ReclaimMachines { .. }
        | Command::EraseSecret(_)
        | Command::NoteProvider(_)
        | Command::Cordon { .. }
        | Command::IdentifyHost { .. }
        | Command::Uncordon(_)
        | Command::HoldDesired { .. }
        | Command::NoteAttachment { .. }
        | Command::NoteWithdrawals { .. }
        | Command::ReadPolicy(_)
        | Command::ScheduleScaling { .. }
        | Command::SeeMachines(_) => left_work + 30 * nodes,
        Command::TaskReports(reports) => {
            let pieces = reports.iter().map(|report| match &report.progress {
                Progress::Output { chunks, .. } => chunks.len() as u64,
                _ => 0,
            });
            // A repair that ends reads its last bytes for its incident. If these came one by one, that may be all pieces that are
            // kept. Each piece takes over 100 bytes of their budget.
            let has_ending = reports.iter().any(|report| matches!(report.progress, Progress::Finished(_)));
            let kept_pieces = if has_ending { OUTPUT_BYTES / 100 } else { 0 };
            left_work + 60 * reports.len() as u64 + 4 * pieces.sum::<u64>() + kept_pieces
        }
        Command::RunSchedules(due) => left_work + 30 * nodes + 100 * due.len() as u64,
        Command::Evaluated(evaluations) => {
            let rows: usize = evaluations.iter().map(|evaluation| 1 + evaluation.present.len() + evaluation.absent.len()).sum();
            left_work + 100 * rows as u64
        }
        // The premise of a cluster reads each of its hosts.
        Command::Plan(plan) => left_work + 20 * nodes + 100 * plan.changes.len() as u64,
        Command::CancelTask(_) => left_work,
        Command::DeleteSamples { series, .. } => left_work + series.len() as u64 / 8,
        Command::StartRunWithFiles { start, files } => {
            rows_max(&Command::StartRun(start.clone()), fleet) + 50 + 5 * files.pieces.len() as u64
        }
        Command::Project(_) => 50 + 5 * rscaler_model::ProjectVersion::PIECES_MAX as u64,
        Command::PutFiles(puts) => 20 + 40 * puts.len() as u64,
        Command::Reseal(objects) => 20 + 4 * objects.len() as u64,
        Command::RecordRefusals(all) => 20 + 4 * all.len() as u64,
        Command::RecordAcknowledged(peers) => 20 + 4 * peers.len() as u64,
        // If the node was another host before, the keys of that host may move to any node with the same address.
        Command::RecordHostKey { .. } | Command::SetHostKeys { .. } => 50 + 20 * nodes,
        // The provider of each machine has to be asked.
        Command::GoOnAlone { .. } => 50 + 10 * nodes,
        // A level may change what triggers read, so their watches are built again.
        Command::UseLevel(_) => left_work + 10 * fleet.counters as u64,
        // A run with one task.
        Command::OpenTerminal { .. } => left_work,
        Command::RenewSession { .. }
        | Command::CreateJoinToken { .. }
        | Command::AdmitPeer { .. }
        | Command::SetPeerRole { .. }
        | Command::AnnouncePeer { .. }
        | Command::NotePeer { .. }
        | Command::RenamePeer { .. }
        | Command::PutSettings { .. }
        | Command::ChangeSettings { .. }
        | Command::ChangeSettingsAndLimit { .. }
        | Command::CutSamples { .. }
        | Command::EndDeletionDelay
        | Command::Backup(_)
        | Command::PlanWindow { .. }
        | Command::Resent { .. }
        | Command::EventsLogged(_)
        | Command::NoteFollow { .. }
        | Command::ClusterReading { .. }
        | Command::RotateKeys
        | Command::HoldKey { .. }
        | Command::RecordFailedLogins(_)
        | Command::RecordActivity(_)
        | Command::RecordActivityAt { .. }
        | Command::VerifyDigest { .. } => 50,
    }
}
