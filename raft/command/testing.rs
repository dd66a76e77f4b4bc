//! Commands as stored in the log, and their outcomes.
#![allow(clippy::unwrap_used)]

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::cluster_changes::ClusterChange;
use crate::opinions::{Opinion, Route};
use crate::payload::Payload;
use crate::plans::{
    DeliveryChange, MachineFault, Operation, PeerReport, Plan, PlannedChange, Premise, SampleLoss, ThreadId,
};
use crate::*;
use rscaler_codec::golden::{Entry, entries, entry, raw, variants};
use rscaler_codec::{FormatKind, encode};
use rscaler_model::testing::projects::commit;
use rscaler_model::testing::{
    action, check_output, file, name, question, sealed, series_key, settings, specs, task_file,
};
use rscaler_model::*;
use rscaler_series::QuotaExceeded;

variants!(project_changes: ProjectChange {
    ProjectChange::AddPiece(_) => ProjectChange::AddPiece(Arc::from(&b"piece"[..])),
    ProjectChange::AddVersion(_) => ProjectChange::AddVersion(NewVersion {
        project: name("shop"),
        pieces: vec![[5; 32]],
        files: 2,
        bytes: 300,
        commit: Some(commit()),
    }),
    ProjectChange::Synced { .. } => ProjectChange::Synced {
        project: name("shop"),
        failure: Some("why".to_string()),
        known_hosts: "git ssh-ed25519 AAAA".to_string(),
    },
    ProjectChange::Use { .. } => ProjectChange::Use { run: RunId(7), project: name("shop"), stale: Some("why".to_string()) },
    ProjectChange::UseRef { .. } => ProjectChange::UseRef {
        run: RunId(7),
        fetched: NewVersion { project: name("shop"), pieces: vec![[5; 32]], files: 2, bytes: 300, commit: None },
    },
});

variants!(expects: Expect {
    Expect::Any => Expect::Any,
    Expect::Absent => Expect::Absent,
    Expect::Present => Expect::Present,
    Expect::Version(_) => Expect::Version(300),
});
variants!(changes: Change {
    Change::Put { .. } => Change::Put {
        name: name("web01"),
        spec: specs().remove(1),
        labels: BTreeMap::from([("app".to_string(), "web".to_string())]),
        description: "a node".to_string(),
        expect: Expect::Version(3),
    },
    Change::Delete { .. } => Change::Delete { kind: Kind::Node, name: name("web01"), expect: Expect::Any },
});
variants!(sample_sources: SampleSource {
    SampleSource::Collector { .. } => SampleSource::Collector { node: name("web01"), epoch: 4 },
    SampleSource::Push => SampleSource::Push,
    SampleSource::Backlog => SampleSource::Backlog,
});
variants!(row_series: RowSeries {
    RowSeries::Known(_) => RowSeries::Known(SeriesId(300)),
    RowSeries::New(_) => RowSeries::New(0),
});
variants!(login_events: LoginEvent {
    LoginEvent::LoggedIn => LoginEvent::LoggedIn,
    LoginEvent::Continued => LoginEvent::Continued,
    LoginEvent::LoggedOut => LoginEvent::LoggedOut,
});
variants!(whats: What {
    What::Named(_) => What::Named(name("tidy")),
    What::Inline(_) => What::Inline(Arc::new(action())),
});
variants!(ending_results: EndingResult {
    EndingResult::Succeeded => EndingResult::Succeeded,
    EndingResult::Failed => EndingResult::Failed,
    EndingResult::Cancelled => EndingResult::Cancelled,
    EndingResult::TimedOut => EndingResult::TimedOut,
    EndingResult::Unknown => EndingResult::Unknown,
    EndingResult::HandedBack => EndingResult::HandedBack,
    EndingResult::Refused => EndingResult::Refused,
    EndingResult::Postponed { .. } => EndingResult::Postponed { seconds: 300 },
    EndingResult::Follows => EndingResult::Follows,
});
variants!(progresses: Progress {
    Progress::Started => Progress::Started,
    Progress::Output { .. } => Progress::Output {
        chunks: vec![OutputChunk { attempt: 1, stream: Stream::Stderr, bytes: (*b"hello\n").into() }],
        missed_bytes: 9,
    },
    Progress::Asks(_) => Progress::Asks(Some(question())),
    Progress::Finished(_) => Progress::Finished(Ending {
        result: EndingResult::Failed,
        exit_code: Some(-2),
        reason: Some("why".to_string()),
        added_node: Some(name("web02")),
        failure: None,
    }),
    Progress::Reached(_) => Progress::Reached("web02".to_string()),
    Progress::Leaves(_) => Progress::Leaves(task_file()),
    Progress::Machine(_) => Progress::Machine(MachineReport::Requested { token: "token".to_string() }),
    Progress::Checkpoint(_) => Progress::Checkpoint(TaskCheckpoint::Restarted),
});
variants!(task_checkpoints: TaskCheckpoint {
    TaskCheckpoint::NameReserved(_) => TaskCheckpoint::NameReserved(name("web02")),
    TaskCheckpoint::VolatileMarker => TaskCheckpoint::VolatileMarker,
    TaskCheckpoint::Rebooting { .. } => TaskCheckpoint::Rebooting { boot_id: "4f".to_string() },
    TaskCheckpoint::PartlyDelivered { .. } => TaskCheckpoint::PartlyDelivered { pending: vec![2], refused: vec![3] },
    TaskCheckpoint::Following => TaskCheckpoint::Following,
    TaskCheckpoint::Missed(_) => TaskCheckpoint::Missed(vec![name("web02")]),
    TaskCheckpoint::Restarted => TaskCheckpoint::Restarted,
});
variants!(task_failures: TaskFailure {
    TaskFailure::Other => TaskFailure::Other,
    TaskFailure::ExitCode => TaskFailure::ExitCode,
    TaskFailure::Unreachable(_) => TaskFailure::Unreachable(vec![name("web02")]),
    TaskFailure::FailedOn(_) => TaskFailure::FailedOn(vec![name("web02")]),
    TaskFailure::Cordoned => TaskFailure::Cordoned,
    TaskFailure::FalseBefore => TaskFailure::FalseBefore,
    TaskFailure::MissingInput => TaskFailure::MissingInput,
});
variants!(machine_reports: MachineReport {
    MachineReport::Requested { .. } => MachineReport::Requested { token: "token".to_string() },
    MachineReport::Made { .. } => MachineReport::Made { instance: "i-1".to_string(), details: "t3.small".to_string() },
    MachineReport::Started { .. } => MachineReport::Started { hostname: "10.0.0.5".to_string(), port: Some(2222) },
    MachineReport::Reached(_) => MachineReport::Reached(MachineStage::Reachable),
    MachineReport::Gone => MachineReport::Gone,
    MachineReport::Ordering { .. } => MachineReport::Ordering {
        token: "token".to_string(),
        zones: [("subnet-1".to_string(), "eu-west-1a".to_string())].into(),
        missed: Some(OrderMiss::Zone),
    },
    MachineReport::Registering(_) => MachineReport::Registering(rscaler_model::testing::registrations()),
    MachineReport::Waits(_) => MachineReport::Waits(Some("why".to_string())),
    MachineReport::Protected => MachineReport::Protected,
});
variants!(order_misses: OrderMiss {
    OrderMiss::Capacity => OrderMiss::Capacity,
    OrderMiss::Zone => OrderMiss::Zone,
});
variants!(renewal_changes: RenewalChange {
    RenewalChange::Start { .. } => RenewalChange::Start { batch: 2 },
    RenewalChange::Pause => RenewalChange::Pause,
    RenewalChange::Resume => RenewalChange::Resume,
    RenewalChange::Cancel => RenewalChange::Cancel,
    RenewalChange::Undo => RenewalChange::Undo,
});
variants!(machine_states: MachineState {
    MachineState::Gone => MachineState::Gone,
    MachineState::Impaired => MachineState::Impaired,
    MachineState::Orphaned => MachineState::Orphaned,
    MachineState::Recovered => MachineState::Recovered,
    MachineState::Interrupted => MachineState::Interrupted,
    MachineState::Unhealthy => MachineState::Unhealthy,
    MachineState::Healthy => MachineState::Healthy,
    MachineState::Moved => MachineState::Moved,
    MachineState::Retiring => MachineState::Retiring,
    MachineState::Unseen => MachineState::Unseen,
});

fn failed_with(failure: TaskFailure) -> Ending {
    Ending {
        result: EndingResult::Failed,
        exit_code: None,
        reason: None,
        added_node: None,
        failure: Some(failure),
    }
}

fn report(progress: Progress) -> TaskReport {
    TaskReport { task: TaskId(8), attempt: 2, session: 5, progress }
}

variants!(pub commands: Command {
    Command::Tick { .. } => Command::Tick { term: 3, first: true, delta_ms: 1000, wall: Timestamp(1_700_000_000_000) },
    Command::Configure(_) => Command::Configure(changes()),
    Command::Samples(_) => Command::Samples(SampleBatch {
        source: SampleSource::Push,
        keys: vec![series_key()],
        rows: row_series().into_iter().map(|series| SampleRow { series, at: 1_700_000_000_123, value: 1.5 }).collect(),
    }),
    Command::Checks(_) => Command::Checks(CheckBatch {
        node: name("web01"),
        epoch: 4,
        reports: vec![CheckReport {
            counter: name("load1"),
            at: Timestamp(7),
            failure: Some((FailureKind::Parse, "no number".to_string())),
            failures: 2,
            output: Some(check_output()), facts: Default::default() }],
    }),
    Command::OpenSession { .. } => Command::OpenSession {
        peer: PeerId(3),
        boot: 1 << 100,
        capabilities: capabilities(),
        api_url: "https://p3:7700".to_string(),
        wall: Timestamp(1_700_000_000_000),
    },
    Command::RenewSession { .. } => Command::RenewSession { peer: PeerId(3), epoch: 5, wall: Timestamp(1_700_000_000_000) },
    Command::CloseSession { .. } => Command::CloseSession { peer: PeerId(3), epoch: 5, draining: true },
    Command::StartRun(_) => Command::StartRun(StartRun {
        scope: Scope { cluster: Some(name("web")), node: None },
        steps: whats()
            .into_iter()
            .map(|what| StartStep { what, target: Target::Cluster, on_failure: OnFailure::Stop, with: rscaler_model::testing::with() })
            .collect(),
    }),
    Command::ExecuteTrigger { .. } => Command::ExecuteTrigger { trigger: name("hot"), node: Some(name("web01")) },
    Command::CancelRun(_) => Command::CancelRun(RunId(7)),
    Command::CancelTask(_) => Command::CancelTask(TaskId(8)),
    Command::RetryRun(_) => Command::RetryRun(RetryRun { run: RunId(7), failed_only: true, with: rscaler_model::testing::with() }),
    Command::TaskReports(_) => Command::TaskReports(
        progresses().into_iter().filter(|progress| progress.feature_level() == level::FIRST).map(report).collect(),
    ),
    Command::RecordHostKey { .. } => Command::RecordHostKey {
        node: name("web01"),
        path: HostPath(vec![("bastion".to_string(), 22), ("10.0.0.5".to_string(), 2222)]),
        key: "ssh-ed25519 AAAA".to_string(),
    },
    Command::SetHostKeys { .. } => Command::SetHostKeys { node: name("web01"), keys: vec!["ssh-ed25519 AAAA".to_string()] },
    Command::CreateJoinToken { .. } => Command::CreateJoinToken { hash: [9; 32], ttl_ms: 600_000, role: PeerRole::Learner, proof: sealed() },
    Command::AdmitPeer { .. } => Command::AdmitPeer {
        token: Some([9; 32]),
        name: "p3".to_string(),
        peer_addr: "p3:7701".to_string(),
        api_url: "https://p3:7700".to_string(),
        key: Fingerprint([5; 32]),
        feature_level: 1,
    },
    Command::SetPeerRole { .. } => Command::SetPeerRole { peer: PeerId(3), role: PeerRole::Voter },
    Command::RemovePeer(_) => Command::RemovePeer(PeerId(3)),
    Command::ChangeSettings { .. } => Command::ChangeSettings { settings: settings(), version: Some(3) },
    Command::VerifyDigest { .. } => Command::VerifyDigest { index: 10_000, digest: [2; 32] },
    Command::AnnouncePeer { .. } => Command::AnnouncePeer { peer: PeerId(3), peer_addr: "p3:7801".to_string(), feature_level: 1 },
    Command::PutFiles(_) => Command::PutFiles(vec![FilePut { name: name("f"), file: file(), expect: Expect::Present }]),
    Command::DrainPeer { .. } => Command::DrainPeer { peer: PeerId(3), drain: true },
    Command::RotateKeys => Command::RotateKeys,
    Command::HoldKey { .. } => Command::HoldKey { peer: PeerId(3), key: 2, digest: [4; 32] },
    Command::Reseal(_) => Command::Reseal(vec![Resealed { kind: Kind::Secret, name: name("s"), version: 3, values: vec![sealed()] }]),
    Command::GoOnAlone { .. } => Command::GoOnAlone { newest_key: 3, wall: Timestamp(1_700_000_000_000) },
    Command::ChangeLogins { .. } => Command::ChangeLogins {
        event: LoginEvent::LoggedIn,
        changes: vec![Change::Delete { kind: Kind::Token, name: name("login-1"), expect: Expect::Version(1) }],
    },
    Command::RecordFailedLogins(_) => Command::RecordFailedLogins(vec![FailedLogins {
        address: Some([10, 0, 0, 9].into()),
        count: 12,
        users: vec![name("ada")],
        more_users: true,
    }]),
    Command::OpenTerminal { .. } => Command::OpenTerminal {
        node: name("web01"),
        command: Some("uptime".to_string()),
        peer: PeerId(3),
        session: 5,
    },
    Command::RecordAcknowledged(_) => Command::RecordAcknowledged(vec![(PeerId(3), LogPosition { term: 4, index: 300 })]),
    Command::SetDesired { .. } => Command::SetDesired { cluster: name("web"), nodes: 6 },
    Command::Renew { .. } => Command::Renew { cluster: name("web"), change: RenewalChange::Start { batch: 2 } },
    Command::ScheduleScaling { .. } => Command::ScheduleScaling { cluster: name("web"), version: 3, rule: 1, at: Timestamp(7) },
    Command::SeeMachines(_) => Command::SeeMachines(vec![MachineSeen {
        node: name("web01"),
        instance: "i-1".to_string(),
        state: MachineState::Impaired,
        reason: "why".to_string(),
    }]),
    Command::DecideStep { .. } => Command::DecideStep { run: RunId(7), step: 1, approved: true },
    Command::PauseRun { .. } => Command::PauseRun { run: RunId(7), paused: true },
    Command::RunSchedules(_) => Command::RunSchedules(vec![DueTimes { schedule: name("nightly"), version: (9, 3), times: vec![Timestamp(7)] }]),
    Command::Acknowledge { .. } => Command::Acknowledge { trigger: name("hot"), note: "mine".to_string() },
    Command::RecordRefusals(_) => Command::RecordRefusals(vec![Refusals { origin: rscaler_model::testing::origin(Actor::User(name("ada"))), count: 2, text: Some("why".to_string()) }]),
    Command::RecordActivity(_) => Command::RecordActivity(Activity::Backup),
    Command::Collected(_) => Command::Collected(Collected {
        samples: vec![SampleBatch { source: SampleSource::Collector { node: name("web01"), epoch: 2 }, keys: vec![series_key()], rows: Vec::new() }],
        checks: vec![CheckBatch { node: name("web01"), epoch: 2, reports: Vec::new() }],
    }),
    Command::Packed(_) => Command::Samples(SampleBatch {
        source: SampleSource::Push,
        keys: vec![series_key()],
        rows: vec![SampleRow { series: RowSeries::New(0), at: 1000, value: 12.34 }, SampleRow { series: RowSeries::New(0), at: 2000, value: 0.1 + 0.2 }],
    }).packed(),
    Command::Packed(_) => Command::Collected(Collected::default()).packed(),
    Command::DeleteSamples { .. } => Command::DeleteSamples { series: vec![SeriesId(3), SeriesId(300)], what: "of it".to_string() },
    Command::ChangeSettingsAndLimit { .. } => Command::ChangeSettingsAndLimit { settings: settings(), keep_bytes: Some(1 << 33), version: Some(3) },
    Command::CutSamples { .. } => Command::CutSamples { before: Timestamp(7), keep_bytes: 1 << 33 },
    Command::UseLevel(_) => Command::UseLevel(4),
    Command::Project(_) => Command::Project(project_changes().remove(0)),
    Command::Resent { .. } => Command::Resent { action: name("tell"), failure: Some("why".to_string()) },
    Command::DescribeMetrics { .. } => Command::DescribeMetrics { counter: name("linux"), metrics: vec![rscaler_model::testing::metric_metadata()] },
    Command::ClusterReading { .. } => Command::ClusterReading { counter: name("cpu"), cluster: name("web"), failure: Some("why".to_string()) },
    Command::ExecuteSchedule(_) => Command::ExecuteSchedule(name("nightly")),
    Command::PutSettings { .. } => Command::PutSettings { settings: Box::new(rscaler_model::testing::plane_settings()), version: Some(3) },
    Command::EndDeletionDelay => Command::EndDeletionDelay,
    Command::FreeSpace { .. } => Command::FreeSpace { delta_ms: 500 },
    Command::Backup(_) => Command::Backup(BackupChange::Downloaded),
    Command::Resume => Command::Resume,
    Command::Evaluated(_) => Command::Evaluated(rule_healths().into_iter().take(3).map(evaluation).collect()),
    Command::PlanWindow { .. } => Command::PlanWindow { window: name("night"), version: (7, 2), from: Timestamp(1), to: Timestamp(2) },
    Command::StartJob(_) => Command::StartJob(Box::new(StartJob {
        job: name("release"),
        scope: rscaler_model::Scope { cluster: Some(name("web")), node: None },
        with: rscaler_model::testing::with(),
        choices: rscaler_model::testing::jobs::job_run().choices,
        delivery: Some(Delivery { ids: vec![300], kept_for: std::time::Duration::from_secs(600) }),
    })),
    Command::ReadPolicy(_) => Command::ReadPolicy(Box::new(policy_readings())),
    Command::ReplaceNode(_) => Command::ReplaceNode(name("web-1")),
    Command::AcknowledgeIncidents { .. } => Command::AcknowledgeIncidents { ids: vec![4, 7], note: "mine".to_string() },
    Command::CloseIncident { .. } => Command::CloseIncident { id: 4, note: "retired".to_string() },
    Command::Cordon { .. } => Command::Cordon { node: name("web01"), reason: "new disk".to_string(), length: Some(std::time::Duration::from_secs(7200)) },
    Command::Uncordon(_) => Command::Uncordon(name("web01")),
    Command::HoldDesired { .. } => Command::HoldDesired { cluster: name("web"), nodes: 6, length: std::time::Duration::from_secs(60) },
    Command::NoteAttachment { .. } => Command::NoteAttachment { node: name("web-1"), instance: "i-1".to_string(), attachment: crate::Attachment::Detached },
    Command::NoteFollow { .. } => Command::NoteFollow { cluster: name("web"), version: (7, 2), report: Box::new(rscaler_model::testing::machines::follow_report()) },
    Command::Undo { .. } => Command::Undo { changes: vec![Change::Delete { kind: rscaler_model::Kind::Job, name: name("release"), expect: Expect::Any }], uids: vec![Some(7)] },
    Command::ReclaimMachines { .. } => Command::ReclaimMachines { forget: true },
    Command::RenamePeer { .. } => Command::RenamePeer { peer: PeerId(3), name: name("c") },
    Command::EventsLogged(_) => Command::EventsLogged(rscaler_model::EventId(9)),
    Command::Plan(_) => Command::Plan(Plan {
        planner: name("troubles"),
        term: 3,
        revision: 300,
        changes: vec![PlannedChange { premises: vec![Premise::Peer(PeerId(3))], operation: operations().remove(0) }],
    }),
    Command::NotePeer { .. } => Command::NotePeer { peer: PeerId(3), report: peer_reports().remove(0) },
    Command::RecordActivityAt { .. } => Command::RecordActivityAt { activity: Activity::Backup, cluster: name("web"), node: Some(name("web01")) },
    Command::NoteProvider(_) => Command::NoteProvider(provider_answer()),
    Command::NoteWithdrawals { .. } => Command::NoteWithdrawals {
        profile: name("aws"),
        withdrawals: Box::new(rscaler_model::testing::machines::withdrawals()),
        registrations: [(name("web-1"), Vec::new())].into(),
    },
    Command::IdentifyHost { .. } => Command::IdentifyHost { node: name("web01"), path: rscaler_model::HostPath(vec![("a".to_string(), 22)]), key: "key".to_string() },
    Command::NoteOpinions { .. } => Command::NoteOpinions {
        peer: PeerId(3),
        opinions: vec![(Route { place: name("web01"), counter: Some(name("site")) }, Some(Opinion::CutOff))],
    },
    Command::StartRunWithFiles { .. } => Command::StartRunWithFiles {
        start: StartRun { scope: Scope::default(), steps: Vec::new() },
        files: NewVersion { project: name("local-files"), pieces: vec![[5; 32]], files: 2, bytes: 300, commit: None },
    },
    Command::EraseSecret(_) => Command::EraseSecret(name("db")),
    Command::Pause => Command::Pause,
});

variants!(opinion_variants: Opinion {
    Opinion::Reaches => Opinion::Reaches,
    Opinion::Fails => Opinion::Fails,
    Opinion::CutOff => Opinion::CutOff,
    Opinion::Error(..) => Opinion::Error(502),
});

fn provider_answer() -> crate::restore::ProviderAnswer {
    use crate::restore::{Comparison, Difference, LaunchedMachine, ProviderAnswer};
    let launched = LaunchedMachine {
        node: name("web-3"),
        cluster: name("web"),
        deploy: name("add"),
        hostname: "10.0.0.3".to_string(),
        port: Some(22),
        instance: "i-3".to_string(),
        token: "token".to_string(),
        details: "t3.small".to_string(),
        started: Some(Timestamp(7)),
        registered: Vec::new(),
        host_keys: vec!["key".to_string()],
        is_unfinished: true,
    };
    let differences = vec![
        Difference::Gone("i-1".to_string()),
        Difference::Moved("i-2".to_string(), "10.0.0.2".to_string()),
        Difference::Launched(Box::new(launched)),
    ];
    ProviderAnswer {
        source: rscaler_model::MachineSource::Demo,
        comparison: Comparison::Differs(differences),
    }
}

variants!(premises: Premise {
    Premise::Object { .. } => Premise::Object { kind: Kind::Node, name: name("web01"), uid: 7 },
    Premise::Peer(_) => Premise::Peer(PeerId(3)),
    Premise::Cluster(..) => Premise::Cluster(name("web"), [7; 32]),
});

variants!(operations: Operation {
    Operation::RaiseAlert { .. } => Operation::RaiseAlert { trigger: name("rscaler.peer-lost"), id: 300, alert: Arc::default() },
    Operation::EndAlert { .. } => Operation::EndAlert { trigger: name("rscaler.peer-lost"), id: 301 },
    Operation::Balancers(_) => Operation::Balancers(balancer_changes()),
    Operation::ChangeCluster(..) => Operation::ChangeCluster(name("web"), cluster_changes()),
    Operation::Delivery(_) => Operation::Delivery(DeliveryChange::RetryNow(RunId(7))),
});

variants!(delivery_changes: DeliveryChange {
    DeliveryChange::Withdraw(..) => DeliveryChange::Withdraw(RunId(7), "why".to_string()),
    DeliveryChange::RetryNow(_) => DeliveryChange::RetryNow(RunId(7)),
    DeliveryChange::Send(_) => DeliveryChange::Send(ThreadId { trigger: name("hot"), receiver: name("page"), key: 41 }),
});

variants!(cluster_changes: ClusterChange {
    ClusterChange::SetHealth(..) => ClusterChange::SetHealth(name("web-1"), Default::default()),
    ClusterChange::Mark(..) => ClusterChange::Mark(name("web-1"), Some(rscaler_model::ReplaceReason::Surplus)),
    ClusterChange::Record(..) => ClusterChange::Record(Some(name("web-1")), rscaler_model::FactType::HostHealthy, None),
    ClusterChange::Launch(_) => ClusterChange::Launch("why".to_string()),
    ClusterChange::NoteLaunch(_) => ClusterChange::NoteLaunch(None),
    ClusterChange::CancelLaunch(_) => ClusterChange::CancelLaunch(name("web-1")),
    ClusterChange::Remove(..) => ClusterChange::Remove(name("web-1"), "why".to_string()),
    ClusterChange::CancelRemoval(_) => ClusterChange::CancelRemoval(name("web-1")),
    ClusterChange::RestartUnreachable(_) => ClusterChange::RestartUnreachable(name("web-1")),
    ClusterChange::EndRenewal => ClusterChange::EndRenewal,
    ClusterChange::ConfirmHosts => ClusterChange::ConfirmHosts,
    ClusterChange::AcceptRelease(..) => ClusterChange::AcceptRelease(3),
    ClusterChange::Install(..) => ClusterChange::Install(name("web-1"), 3),
    ClusterChange::FailInstall { .. } => {
        ClusterChange::FailInstall { host: name("web-1"), retry_at: Some(Elapsed(300)), replaces: true }
    },
    ClusterChange::Readmit(..) => ClusterChange::Readmit(name("web-1")),
    ClusterChange::ConfirmMachine(..) => ClusterChange::ConfirmMachine(name("web-1")),
    ClusterChange::NoteRebuild(..) => ClusterChange::NoteRebuild(name("web-1")),
    ClusterChange::SetRecord(..) => ClusterChange::SetRecord(name("web-1"), vec![1, 2]),
});

fn balancer_changes() -> rscaler_model::balancers::BalancerChanges {
    use rscaler_model::balancers::TellReason::*;
    use rscaler_model::balancers::{BalancerChange, BalancerChanges, BalancerHost, BalancerId, Baseline};

    let host = BalancerHost { keys: Some([3; 32]), booted: Some(Timestamp(9)), is_unreachable: true };
    let hosts = [(name("lb"), host)].into();
    let baseline = Baseline { configuration: Some([2; 32]), hosts, has_matched: true, corrections: 4 };
    let mut changes = vec![
        (BalancerId::Host(name("lb")), BalancerChange::Drain(vec![1])),
        (BalancerId::Target(rscaler_model::Target::Cluster), BalancerChange::Note(baseline)),
        (BalancerId::All, BalancerChange::Forget),
    ];
    for reason in [New, Members, Retry, Changed, Returned, Restored, Differs] {
        let baseline = Baseline::default();
        changes.push((
            BalancerId::All,
            BalancerChange::Tell { entries: vec![0, 1], phased: vec![1], baseline, reason },
        ));
    }
    BalancerChanges { cluster: name("web"), version: [1; 32], changes }
}

variants!(pub peer_reports: PeerReport {
    PeerReport::Machine(_) => PeerReport::Machine(vec![MachineFault {
        check: "disks".to_string(),
        is_critical: true,
        message: "full".to_string(),
        advice: "enlarge it".to_string(),
    }]),
    PeerReport::LostSamples(_) => PeerReport::LostSamples(vec![SampleLoss { sender: "token/agent".to_string(), why: "why".to_string(), is_unwanted: true }]),
    PeerReport::SamplesFill(_) => PeerReport::SamplesFill(Some(Timestamp(7))),
});

pub fn policy_readings() -> crate::PolicyReadings {
    let values = [(None, vec![1.5]), (Some(name("web-1")), vec![2.5])].into();
    let results = [
        (rscaler_model::Purpose::Rule(0), Ok(values)),
        (rscaler_model::Purpose::Busy, Err("why".to_string())),
    ];
    let unmatched = [(rscaler_model::Purpose::Unhealthy, "upp".to_string())].into();
    crate::PolicyReadings {
        cluster: name("web"),
        version: (7, 2),
        at: Timestamp(1),
        results: results.into(),
        unmatched,
        data_statuses: Default::default(),
        without_series: Default::default(),
    }
}

variants!(rule_healths: RuleHealth {
    RuleHealth::Ok => RuleHealth::Ok,
    RuleHealth::Unmatched(_) => RuleHealth::Unmatched("up".to_string()),
    RuleHealth::Failed(_) => RuleHealth::Failed("why".to_string()),
    RuleHealth::Partial(_) => RuleHealth::Partial("why".to_string()),
});

fn evaluation(health: RuleHealth) -> Evaluation {
    let present = vec![(5, rscaler_model::testing::alerts::alert().into())];
    let rule = (Kind::Trigger, name("hot"));
    Evaluation { rule, version: (7, 2), at: Timestamp(3), health, present, absent: vec![6] }
}

variants!(backup_changes: BackupChange {
    BackupChange::Begin { .. } => BackupChange::Begin {
        plan: name("daily"),
        maker: rscaler_model::Executor { peer: PeerId(3), session: 5 },
        after: Some(Timestamp(7)),
    },
    BackupChange::End { .. } => BackupChange::End {
        plan: name("daily"),
        maker: rscaler_model::Executor { peer: PeerId(3), session: 5 },
        result: Ok(StoredBackup { location: "/mnt/a".to_string(), bytes: 300, warning: Some("why".to_string()) }),
    },
    BackupChange::Downloaded => BackupChange::Downloaded,
    BackupChange::KeyringSaved(_) => BackupChange::KeyringSaved(2),
    BackupChange::SetRecoveryKey { .. } => BackupChange::SetRecoveryKey { public: [7; 32], may_replace: true },
    BackupChange::RecoveryKeySaved(_) => BackupChange::RecoveryKeySaved([7; 32]),
    BackupChange::Retain { .. } => BackupChange::Retain {
        plan: name("daily"),
        maker: rscaler_model::Executor { peer: PeerId(3), session: 5 },
        retention: crate::BackupRetention {
            expiries: [(Timestamp(7), Timestamp(9))].into(),
            unverified: [Timestamp(7)].into(),
        },
    },
    BackupChange::HoldRecoveryKey { .. } => BackupChange::HoldRecoveryKey { public: [7; 32], secret: rscaler_model::testing::sealed() },
});
variants!(activities: Activity {
    Activity::Answer(_) => Activity::Answer(TaskId(8)),
    Activity::Backup => Activity::Backup,
    Activity::LeaderTransfer(_) => Activity::LeaderTransfer(PeerId(3)),
    Activity::CounterTrial { .. } => Activity::CounterTrial { counter: name("load"), what: "on node `web01`".to_string() },
    Activity::DiskFilling { .. } => Activity::DiskFilling { peer: PeerId(2), seconds_left: 86_400 },
    Activity::RecoveryKey => Activity::RecoveryKey,
});

pub fn capabilities() -> Capabilities {
    Capabilities { work: ["ssh".to_string()].into(), tasks_max: 64, version: "0.1.0".to_string() }
}

/// Proposals in their envelope, as stored in the log, and enums that they contain.
pub fn family() -> Vec<Entry> {
    let requests = [None, Some(RequestId::named(1 << 58, 0)), Some(RequestId::passing(7))];
    let mut all = Vec::new();
    for (at, command) in commands().into_iter().enumerate() {
        let request = requests[at % requests.len()];
        let proposal = Proposal {
            request,
            origin: rscaler_model::testing::origin(rscaler_model::testing::actors().remove(at % 4)),
            command,
        };
        let read = |bytes: &[u8]| {
            let proposal = Payload(bytes.into()).decode().map_err(|error| error.to_string())?;
            Ok(Payload::encode(&proposal).unwrap().0.to_vec())
        };
        all.push(raw(format!("command-{at}"), Payload::encode(&proposal).unwrap().0.to_vec(), read));
    }
    all.extend(entries("premise", premises()));
    all.extend(entries("planned-operation", operations()));
    all.extend(entries("delivery-change", delivery_changes()));
    all.extend(entries("peer-report", peer_reports()));
    all.extend(entries("opinion", opinion_variants()));
    all.extend(entries("expect", expects()));
    all.extend(entries("sample-source", sample_sources()));
    all.extend(entries("ending-result", ending_results()));
    all.extend(entries(
        "task-checkpoint",
        task_checkpoints().into_iter().map(Progress::Checkpoint).collect(),
    ));
    all.extend(entries("task-failure", task_failures().into_iter().map(failed_with).collect()));
    all.extend(entries("activity", activities()));
    all.extend(entries("project-change", project_changes()));
    all.extend(entries("login-event", login_events()));
    all.extend(entries("machine-report", machine_reports()));
    all.extend(entries("renewal-change", renewal_changes()));
    all.extend(entries("machine-state", machine_states()));
    all.extend(entries("order-miss", order_misses()));
    all.extend(entries("backup-change", backup_changes()));
    all.extend(entries("rule-health", rule_healths()));
    all
}

variants!(full: QuotaExceeded {
    QuotaExceeded::All => QuotaExceeded::All,
    QuotaExceeded::Memory => QuotaExceeded::Memory,
    QuotaExceeded::Node => QuotaExceeded::Node,
    QuotaExceeded::Counter => QuotaExceeded::Counter,
    QuotaExceeded::Pushed => QuotaExceeded::Pushed,
    QuotaExceeded::Client => QuotaExceeded::Client,
});
variants!(effects: Effect {
    Effect::Created => Effect::Created,
    Effect::Updated => Effect::Updated,
    Effect::Unchanged => Effect::Unchanged,
    Effect::Deleted => Effect::Deleted,
});
variants!(rejection_kinds: RejectionKind {
    RejectionKind::NotFound => RejectionKind::NotFound,
    RejectionKind::Conflict => RejectionKind::Conflict,
    RejectionKind::VersionMoved => RejectionKind::VersionMoved,
    RejectionKind::Invalid => RejectionKind::Invalid,
    RejectionKind::Stale => RejectionKind::Stale,
    RejectionKind::TooMany => RejectionKind::TooMany,
    RejectionKind::Later { .. } => RejectionKind::Later { secs: 60 },
    RejectionKind::TooLarge => RejectionKind::TooLarge,
});
variants!(all_replies: Reply {
    Reply::Done => Reply::Done,
    Reply::Configured(_) => Reply::Configured(
        effects()
            .into_iter()
            .map(|effect| Changed { kind: Kind::Node, name: name("web01"), effect, version: 3 })
            .collect(),
    ),
    Reply::Samples { .. } => Reply::Samples { accepted: 300, dropped: 1, full: Some(QuotaExceeded::Client) },
    Reply::Session { .. } => Reply::Session { epoch: 5, ttl_ms: 2000 },
    Reply::Run(_) => Reply::Run(RunId(7)),
    Reply::HostKeys(_) => Reply::HostKeys(vec!["ssh-ed25519 AAAA".to_string()]),
    Reply::Peer(_) => Reply::Peer(PeerId(3)),
    Reply::Reports(_) => Reply::Reports(vec![true, false]),
    Reply::Files(_) => Reply::Files(vec![Ok(Stored { effect: Effect::Updated, version: 4 }), Err(rejection())]),
    Reply::Settings { .. } => Reply::Settings { version: 3 },
    Reply::Repeated(_) => Reply::Repeated(RunId(7)),
});

pub fn rejection() -> Rejection {
    Rejection {
        kind: RejectionKind::Invalid,
        message: "no".to_string(),
        fields: vec![FieldError { document: 1, pointer: "/a".to_string(), detail: "why".to_string() }],
    }
}

/// Outcomes, as peers send them and the state remembers them.
pub fn replies() -> Vec<Entry> {
    let mut all = entries("reply", all_replies());
    all.extend(entries("rejection-kind", rejection_kinds()));
    all.extend(entries("full", full()));
    let outcome: Outcome = Err(rejection());
    all.push(entry("rejected", &outcome));
    let bytes = encode(FormatKind::Outcome, 1, &outcome).unwrap();
    all.push(raw("sealed", bytes, |bytes| {
        let read: Outcome =
            rscaler_codec::decode(FormatKind::Outcome, 1, bytes).map_err(|error| error.to_string())?;
        Ok(encode(FormatKind::Outcome, 1, &read).unwrap())
    }));
    all
}

#[test]
fn commands_are_what_they_were() {
    rscaler_codec::golden::check("commands", family());
}

#[test]
fn replies_are_what_they_were() {
    rscaler_codec::golden::check("replies", replies());
}
