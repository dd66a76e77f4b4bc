//! The feature level of each command.

use super::{Activity, Change, Command, EndingResult, Progress, What};
use rscaler_model::Spec;
use rscaler_model::level::{COMPACT, FIRST};

impl Command {
    /// The feature level that a peer must support to apply this command.
    pub fn level(&self) -> u16 {
        match self {
            Command::Configure(changes) | Command::ChangeLogins { changes, .. } => {
                changes.iter().map(of_change).max().unwrap_or(FIRST)
            }
            Command::StartRun(start) => {
                let inline = start.steps.iter().filter_map(|step| match &step.what {
                    What::Inline(action) => Some(action.kind.content().level()),
                    What::Named(_) => None,
                });
                inline.max().unwrap_or(FIRST)
            }
            Command::Project(_) => rscaler_model::level::PROJECTS,
            Command::TaskReports(reports) => {
                reports.iter().map(|report| of_progress(&report.progress)).max().unwrap_or(FIRST)
            }
            Command::Resent { .. } => rscaler_model::level::DELIVERIES,
            Command::DescribeMetrics { .. }
            | Command::ClusterReading { .. }
            | Command::RecordActivity(Activity::CounterTrial { .. }) => rscaler_model::level::LABELS,
            Command::ExecuteSchedule(_) => rscaler_model::level::SCHEDULES_BY_HAND,
            Command::Packed(_) => COMPACT,
            Command::UseLevel(level) => *level,
            Command::DeleteSamples { .. }
            | Command::ChangeSettingsAndLimit { .. }
            | Command::CutSamples { .. } => rscaler_model::level::PAST,
            // Logs have it with this level, although the first versions do not know it. So it is now proposed only in its packed form.
            Command::Collected(_) => FIRST,
            Command::Tick { .. }
            | Command::Samples(_)
            | Command::Checks(_)
            | Command::OpenSession { .. }
            | Command::RenewSession { .. }
            | Command::CloseSession { .. }
            | Command::ExecuteTrigger { .. }
            | Command::CancelRun(_)
            | Command::CancelTask(_)
            | Command::RetryRun(_)
            | Command::RecordHostKey { .. }
            | Command::SetHostKeys { .. }
            | Command::CreateJoinToken { .. }
            | Command::AdmitPeer { .. }
            | Command::SetPeerRole { .. }
            | Command::RemovePeer(_)
            | Command::ChangeSettings { .. }
            | Command::VerifyDigest { .. }
            | Command::AnnouncePeer { .. }
            | Command::PutFiles(_)
            | Command::DrainPeer { .. }
            | Command::RotateKeys
            | Command::HoldKey { .. }
            | Command::Reseal(_)
            | Command::GoOnAlone { .. }
            | Command::RecordFailedLogins(_)
            | Command::RecordRefusals(_)
            | Command::RecordActivity(_)
            | Command::RecordAcknowledged(_)
            | Command::OpenTerminal { .. }
            | Command::SetDesired { .. }
            | Command::Renew { .. }
            | Command::ScheduleScaling { .. }
            | Command::DecideStep { .. }
            | Command::PauseRun { .. }
            | Command::Acknowledge { .. }
            | Command::RunSchedules(_) => FIRST,
            Command::SeeMachines(seen) => seen.iter().map(|seen| seen.state.level()).max().unwrap_or(FIRST),
        }
    }
}

fn of_change(change: &Change) -> u16 {
    match change {
        Change::Put { spec: Spec::Action(action), .. } => action.kind.content().level(),
        Change::Put { spec: Spec::Counter(counter), .. } => counter.level(),
        Change::Put { spec: Spec::Ec2Profile(profile), .. } => profile.level(),
        Change::Put { spec: Spec::SshProfile(profile), .. } => profile.level(),
        Change::Put { spec: Spec::MaintenanceWindow(window), .. } => window.level(),
        Change::Put { spec, .. } => spec.kind().info().level,
        Change::Delete { kind, .. } => kind.info().level,
    }
}

fn of_progress(progress: &Progress) -> u16 {
    match progress {
        Progress::Machine(report) => report.level(),
        Progress::Finished(ending)
            if matches!(ending.result, EndingResult::Refused | EndingResult::Postponed { .. }) =>
        {
            rscaler_model::level::DELIVERIES
        }
        Progress::Finished(ending) if ending.result == EndingResult::Follows => {
            rscaler_model::level::FOLLOWERS
        }
        _ => FIRST,
    }
}
