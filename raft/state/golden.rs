//! The golden bytes of the state's rows and their keys, for `rscaler_replication::testing::golden`.
#![allow(clippy::unwrap_used)]

mod jobs;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::holds::frozen::Hold;
use super::messages::alerts;
use super::messages::alerts::{AlertRow, AlertSeries, Alerting};
use super::messages::conversation::Conversation;
use super::messages::gathered::Failures;
use super::objects::pending_deletions::PendingDeletion;
use super::requests::CachedOutcome;
use super::scaling::tables::MachineRow;
use super::storage::table::{RowKey, Rows, Table};
use super::triggers::due::DueRun;
use super::triggers::forget::{AlarmsLeft, Forgetting};
use super::triggers::watches::NextPart;
use super::{DeletionDelay, FileVersion, Globals, KeepLimits, State, prefix};
use rscaler_codec::golden::{Entry, entry, raw, variants};
use rscaler_command::Reply;
use rscaler_command::opinions::{Opinion, Route};
use rscaler_model::testing::{access, action, name};
use rscaler_model::*;

/// A row as its table writes it: the length of the key, the key, the value.
pub(crate) fn row<K, V>(name: &str, prefix: u8, key: K, value: V) -> Entry
where
    K: RowKey,
    V: Clone + Leveled + serde::Serialize + serde::de::DeserializeOwned + Send + Sync + 'static,
{
    fn bytes<K, V>(table: &Table<K, V>) -> Vec<u8>
    where
        K: RowKey,
        V: Clone + Leveled + serde::Serialize + serde::de::DeserializeOwned + Send + Sync + 'static,
    {
        let mut out = Vec::new();
        table.each(&mut |key, value| out.extend([&[key.len() as u8], &key[..], &value].concat()));
        out
    }
    let mut table = Table::new(prefix);
    table.insert(key, value);
    raw(name, bytes(&table), move |golden| {
        let (key, value) = golden[1..].split_at(usize::from(golden[0]));
        let mut again = Table::<K, V>::new(prefix);
        again.load(&key[1..], value).map_err(|error| error.to_string())?;
        // The state must find the table of the row, or it could not be loaded.
        let mut state = State::new();
        state.load_row(key, value).map_err(|error| error.to_string())?;
        assert_eq!(state.row(key).as_deref(), Some(value));
        Ok(bytes(&again))
    })
}

variants!(alert_phases: alerts::Phase {
    alerts::Phase::Ok => alerts::Phase::Ok,
    alerts::Phase::Firing => alerts::Phase::Firing,
    alerts::Phase::Flapping => alerts::Phase::Flapping,
});

variants!(holds: Hold {
    Hold::Mute(_) => Hold::Mute(name("night")),
    Hold::Parallelism => Hold::Parallelism,
    Hold::Job(_) => Hold::Job(name("release")),
    Hold::Machine(_) => Hold::Machine("it is busy".to_string()),
    Hold::Typed(_) => Hold::Typed(rscaler_model::holds::StepWait::Paused),
});

fn rows_of_applications() -> Vec<Entry> {
    use crate::balancing::balancers::frozen::{Balancing, Sending};
    use crate::releases::{Release, ReleasedStep, Releases};
    let application = rscaler_model::Application {
        serves_after: Some(rscaler_model::TaskId(300)),
        release: 2,
        catch_up: Some((RunId(7), 3)),
        failing_since: Some(Timestamp(1)),
        is_unhealthy: true,
        is_proven: true,
        is_retiring: true,
    };
    let source = rscaler_model::MachineSource::Profile(name("spare"));
    let machine = rscaler_model::Machine { source, ..rscaler_model::testing::machine() };
    let release = Release {
        number: 3,
        job: name("release"),
        run: RunId(7),
        at: Timestamp(1),
        with: rscaler_model::testing::with(),
        reference: Some("v2".to_string()),
        results: [("build".to_string(), "7".to_string())].into(),
        steps: vec![ReleasedStep {
            name: Some(name("install")),
            action: Arc::new(rscaler_model::testing::action()),
            target: rscaler_model::Target::Cluster,
            with: rscaler_model::testing::with(),
            when: rscaler_model::When::Always,
            on_failure: rscaler_model::OnFailure::Continue,
            on_rollback: None,
        }],
        is_restored: false,
    };
    let steps = vec![(rscaler_model::PlanId::of(&rscaler_model::testing::action()), vec![name("lb")])];
    let balancing = Balancing {
        sent: Some(Sending { members: [(name("web01"), "10.0.0.1".to_string())].into(), steps }),
        run: Some(RunId(7)),
        confirmed: Some([name("web02")].into()),
        listed: [name("web01")].into(),
        failure: Some(rscaler_model::ScalingFailure { run: None, reason: "why".to_string() }),
        failures: 2,
        not_before: Elapsed(300),
    };
    vec![
        row(
            "machine-with-application",
            prefix::MACHINES,
            name("web01"),
            MachineRow { application, ..machine.into() },
        ),
        row(
            "releases",
            prefix::RELEASES,
            name("web"),
            Releases { count: 3, last: vec![release.clone()], candidate: None },
        ),
        row("releases-with-candidate", prefix::RELEASES, name("web"), {
            let candidate =
                crate::releases::frozen::Candidate { release, missed: [(name("web01"), true)].into() };
            Releases { candidate: Some(candidate), ..Releases::default() }
        }),
        row("balancing", prefix::BALANCING, name("web"), balancing),
        row(
            "policy-readings",
            prefix::POLICY_READINGS,
            name("web"),
            rscaler_command::testing::policy_readings(),
        ),
        row(
            "loads",
            prefix::LOADS,
            name("web"),
            vec![None, Some(rscaler_model::Load::new(2.5, Timestamp(1)))],
        ),
        row(
            "retired-tokens",
            prefix::RETIRED_TOKENS,
            name("spare"),
            vec![("token".to_string(), name("web01"))],
        ),
    ]
}

fn rows_of_alerts() -> Vec<Entry> {
    let alert = Arc::new(rscaler_model::testing::alerts::alert());
    let message = rscaler_model::testing::notification();
    let subject = Subject::Result { id: 5, node: None };
    let reported = AlertRow {
        detail: message.details[0].clone(),
        phase: alerts::Phase::Ok,
        reported: alerts::Phase::Firing,
        has_fired: false,
        is_unwatched: false,
        changes: Vec::new(),
        series: Some(AlertSeries { subject, alert: Arc::clone(&alert), ended: Some(Timestamp(9)) }),
        detached: None,
        inhibition: None,
    };
    let detached = crate::messages::detached::Detached { since: Elapsed(1), clear_since: Some(Elapsed(2)) };
    let detached = AlertRow { detached: Some(detached), ..reported.clone() };
    let inhibition = crate::messages::causes::Inhibition {
        trigger: Some(name("down")),
        node: Some(name("bastion")),
        until: Some(Elapsed(3)),
    };
    let inhibited = AlertRow { inhibition: Some(inhibition), ..reported.clone() };
    let after_run = rscaler_model::testing::alerts::incident_after_run();
    let [of_check, of_site] = rscaler_model::testing::alerts::incidents_of_checks();
    let [of_expression, of_thresholds] = rscaler_model::testing::alerts::incidents_with_criteria();
    let progress = super::RuleProgress {
        version: (7, 2),
        first: Some(Timestamp(1)),
        at: Timestamp(2),
        by: Actor::Peer(PeerId(3)),
        health: rscaler_command::RuleHealth::Ok,
        since: Timestamp(3),
    };
    let edited = Alerting { edited: Some(Elapsed(4)), ..Alerting::default() };
    let gathered = Failures { due: Elapsed(7), message, routed: [name("page")].into() };
    let of_run = RunAlerts::of_repair(Some(name("web01")), Some(Arc::clone(&alert)));
    let times = (Timestamp(1), Timestamp(2));
    let mut all = vec![
        row("alert-of-series", prefix::ALERTS, (name("hot"), Some(name("r5"))), reported),
        row("alert-detached", prefix::ALERTS, (name("hot"), Some(name("d5"))), detached),
        row("alert-inhibited", prefix::ALERTS, (name("hot"), Some(name("r6"))), inhibited),
        row("incident-of-check", prefix::INCIDENTS, 41_u64, of_check),
        row("incident-of-site", prefix::INCIDENTS, 41_u64, of_site),
        row("incident-of-expression", prefix::INCIDENTS, 41_u64, of_expression),
        row("incident-of-thresholds", prefix::INCIDENTS, 41_u64, of_thresholds),
        row("incident-after-run", prefix::INCIDENTS, 41_u64, after_run),
        row("alerting-edited", prefix::ALERTING, name("hot"), edited),
        row("gathered", prefix::GATHERED, (name("hot"), "trigger approval".to_string()), gathered),
        row("result", prefix::RESULTS, (name("hot"), 5u64), Alert::clone(&alert)),
        row("rule", prefix::RULES, (Kind::Trigger, name("hot")), progress),
        row("repairs", prefix::REPAIRS, (name("hot"), Some(name("web01"))), vec![Elapsed(3)]),
        row("opening", prefix::OPENINGS, name("night"), times),
        row("filling-disk", prefix::FILLING_DISKS, PeerId(3), times),
        row("run-alerts", prefix::RUN_ALERTS, RunId(7), of_run),
    ];
    all.extend(
        holds()
            .into_iter()
            .enumerate()
            .map(|(at, hold)| row(&format!("held-{at}"), prefix::HELD_RUNS, RunId(7), hold)),
    );
    all
}

fn globals() -> Globals {
    Globals {
        clock: Clock {
            elapsed: Elapsed(300),
            wall: Timestamp(1_700_000_000_000),
            expiry: Timestamp(1_690_000_000_000),
        },
        clocks: PeerClocks {
            agreed: Some(1_699_999_999_700),
            peers: BTreeMap::from([(
                PeerId(3),
                PeerClock {
                    offset: 1_650_000_000_000,
                    heard: Elapsed(290),
                    counts_from: Elapsed(60_290),
                    differs_since: Some(Elapsed(250)),
                    is_wrong: true,
                },
            )]),
        },
        future_samples_from: Some(SeriesId(3)),
        jumped_at: Elapsed(9),
        tick_term: 3,
        next_peer: 4,
        next_session: 5,
        next_assignment: 6,
        next_run: 7,
        next_task: 8,
        next_event: 9,
        last_link: access::link(),
        expired_at: Elapsed(10),
        expire_next: Some(SeriesId(12)),
        resumed: Timestamp(11),
        settings: rscaler_model::testing::settings(),
        settings_version: 3,
        keys: KeyInUse { current: 2, current_digest: Some([1; 32]), wanted: 3, wanted_digest: Some([2; 32]) },
        feature_level: 1,
        deletion_delay: None,
        backup_downloaded: None,
        saved_key: None,
        is_paused: false,
        services_since: None,
        recovery_key: None,
        last_logged_event: None,
        messages_given_up: 0,
        held_recovery_key: None,
        recovered_after: None,
    }
}

fn task() -> Task {
    Task {
        id: TaskId(8),
        run: RunId(7),
        step: 1,
        node: Some(name("web01")),
        state: TaskState::Running,
        executor: Some(Executor { peer: PeerId(3), session: 5 }),
        attempt: 2,
        tries: 1,
        losses: 1,
        not_before: Elapsed(1),
        deadline: Some(Elapsed(300)),
        cancel_requested: true,
        question: Some(rscaler_model::testing::question()),
        stage: Some("web02".to_string()),
        added_node: Some(name("web02")),
        exit_code: Some(-1),
        reason: Some("why".to_string()),
        history: vec![Attempt {
            attempt: 1,
            peer: PeerId(2),
            started: Some(Timestamp(1)),
            finished: Timestamp(2),
            state: TaskState::Lost,
            exit_code: None,
            reason: None,
        }],
        output: OutputTotals {
            next: 3,
            head_bytes: 4,
            tail_bytes: 5,
            cut_bytes: 6,
            missed_bytes: 7,
            head_end: 1,
            tail_start: 2,
        },
        created: Timestamp(1),
        started: Some(Timestamp(2)),
        finished: None,
    }
}

pub(crate) fn run() -> Run {
    let cause = Cause::Person(rscaler_model::testing::origin(Actor::User(name("ada"))));
    let scope = Scope { cluster: Some(name("web")), node: None };
    Run {
        steps: vec![RunStep {
            action: Some(name("tidy")),
            plan: PlanId::of(&action()),
            target: Target::Cluster,
            on_failure: OnFailure::Stop,
            state: StepState::Running,
            tasks: StepTasks { first: TaskId(8), count: 1 },
            released: 1,
            ended: 0,
            failed: 0,
            unbegun: 0,
            is_inner: true,
            with: rscaler_model::testing::with(),
            when: When::Failed,
            approval: Some(StepApproval {
                rule: rscaler_model::testing::approval(),
                deadline: Some(Elapsed(300)),
                decision: Some((Actor::User(name("ada")), true)),
            }),
            part: StepPart::Once,
            past: PastBatches::default(),
            excused: 0,
            is_evidence: false,
            target_template: None,
            on_rollback: None,
            has_recorded_result: false,
            repairs: false,
        }],
        current: 0,
        state: RunState::Running,
        reason: Some("why".to_string()),
        cancel_requested: false,
        is_paused: true,
        retry_of: Some(RunId(6)),
        ..Run::new(RunId(7), cause, scope, Timestamp(1))
    }
}

variants!(next_parts: NextPart {
    NextPart::Node(_) => NextPart::Node(name("web01")),
    NextPart::Subject(_) => NextPart::Subject(rscaler_model::testing::subjects().remove(1)),
});

variants!(alarms_left: AlarmsLeft {
    AlarmsLeft::Stay => AlarmsLeft::Stay,
    AlarmsLeft::Silenced(_) => AlarmsLeft::Silenced(Some(name("web01"))),
    AlarmsLeft::Deleted => AlarmsLeft::Deleted,
});

pub(crate) fn family() -> Vec<Entry> {
    let mut all = Vec::new();
    let meta = Meta {
        version: 3,
        uid: 9,
        created: Timestamp(1),
        updated: Timestamp(2),
        labels: BTreeMap::from([("app".to_string(), "web".to_string())]),
        description: "what it is".to_string(),
        put_by: Some(Box::new(Actor::System)),
    };
    // A row of each kind is enough: the model's own test has the later forms of a kind.
    let mut kinds = BTreeSet::new();
    for spec in rscaler_model::testing::specs().into_iter().filter(|spec| kinds.insert(spec.kind())) {
        let kind = spec.kind();
        let object = Object { meta: meta.clone(), spec };
        all.push(row(&format!("object-{kind}"), prefix::OBJECTS, (kind, name("it")), object));
    }
    for (at, subject) in rscaler_model::testing::subjects().into_iter().enumerate() {
        let tracked =
            SubjectState { phase: rscaler_model::testing::phases()[at % 4], seen: Some(Timestamp(4)) };
        all.push(row(&format!("tracked-{at}"), prefix::TRACKED, (name("hot"), subject), tracked));
    }
    for (at, held) in rscaler_model::testing::held().into_iter().map(Some).chain([None]).enumerate() {
        let alarm = Alarm {
            raised: true,
            held,
            fired: Some(Timestamp(5)),
            run: Some(RunId(7)),
            refused: Some("why".to_string()),
        };
        let node = (at > 0).then(|| name("web01"));
        all.push(row(&format!("alarm-{at}"), prefix::ALARMS, (name("hot"), node), alarm));
    }
    for (at, kind) in rscaler_model::testing::event_kinds().into_iter().enumerate() {
        let id = EventId(at as u64);
        let message = "words".to_string();
        let event = Event {
            id,
            at: Timestamp(6),
            origin: rscaler_model::testing::origin(rscaler_model::testing::actors().remove(at % 4)),
            kind,
            message,
            revision: access::revisions()
                .into_iter()
                .filter(|revision| revision.feature_level() == level::FIRST)
                .nth(at),
            link: (at == 1).then(|| Box::new(access::link())),
            fact: None,
        };
        all.push(row(&format!("event-{at}"), prefix::EVENTS, id, event));
    }
    let version = FileVersion { at: Timestamp(1), content: Arc::from(&b"old"[..]) };
    let check = CheckStatus {
        last: Timestamp(1),
        failure: Some((FailureKind::Exit, "3".to_string())),
        failures_in_row: 2,
        failures_total: 300,
        output: Some(rscaler_model::testing::check_output()),
        full: Some((rscaler_series::QuotaExceeded::Node, Timestamp(4))),
        facts: Default::default(),
    };
    let peer = Peer {
        name: "p3".to_string(),
        peer_addr: "p3:7701".to_string(),
        api_url: "https://p3:7700".to_string(),
        role: PeerRole::Voter,
        key: Fingerprint([6; 32]),
        joined: Timestamp(1),
        newest_key: 2,
        feature_level: 1,
    };
    let session = Session {
        boot: 1 << 100,
        epoch: 5,
        expires: Elapsed(300),
        extended: true,
        capabilities: rscaler_command::testing::capabilities(),
        draining: true,
    };
    let watched = Watched {
        from: Timestamp(1),
        clock: Timestamp(2),
        open: true,
        not_before: Timestamp(3),
        waits: true,
    };
    let pending = PendingDeletion { next_node: Some(name("web01")) };
    let chunk = OutputChunk { attempt: 2, stream: Stream::Stderr, bytes: (*b"hello\n").into() };
    let remembered = CachedOutcome {
        at: Elapsed(300),
        actor: Actor::User(name("ada")),
        outcome: Ok(Reply::Run(RunId(7))),
    };
    let assignment = Assignment { peer: PeerId(3), epoch: 4 };
    let token = JoinToken {
        expires: Elapsed(300),
        role: PeerRole::Learner,
        proof: rscaler_model::testing::sealed(),
        used: Some(PeerId(3)),
    };
    all.push(row("file-version", prefix::FILE_VERSIONS, (name("f"), 3u64), version));
    let path = HostPath(vec![("bastion".to_string(), 22), ("10.0.0.5".to_string(), 2222)]);
    let keys = RecordedKeys { path, keys: vec!["ssh-ed25519 AAAA".to_string()] };
    all.push(row("host-keys", prefix::HOST_KEYS, name("web01"), keys));
    all.push(row("check", prefix::CHECKS, (name("web01"), name("load1")), check));
    all.push(row("unmeasured-series", prefix::UNMEASURED_SERIES, 3u64, 300u64));
    all.push(row("last-deletion", prefix::LAST_DELETIONS, name("load1"), Timestamp(1)));
    all.push(row("peer", prefix::PEERS, PeerId(3), peer));
    all.push(row("drained", prefix::DRAINED, PeerId(3), Timestamp(1)));
    let acknowledged = LogPosition { term: 4, index: 300 };
    all.push(row("acknowledged", prefix::ACKNOWLEDGED, PeerId(3), acknowledged));
    all.push(row("join-token", prefix::JOIN_TOKENS, [9u8; 32], token));
    all.push(row("session", prefix::SESSIONS, PeerId(3), session.clone()));
    all.push(row("stalled-session", prefix::STALLED, PeerId(4), session));
    all.push(row("assignment", prefix::ASSIGNMENTS, name("web01"), assignment));
    all.push(row("run", prefix::RUNS, RunId(7), run()));
    all.push(row("plan", prefix::PLANS, PlanId::of(&action()), action()));
    all.push(row("task", prefix::TASKS, TaskId(8), task()));
    all.push(row("output", prefix::OUTPUTS, (TaskId(8), 2u64), chunk));
    all.push(row("task-file", prefix::TASK_FILES, (TaskId(8), 0u64), rscaler_model::testing::task_file()));
    all.push(row("request", prefix::REQUESTS, RequestId::named(1 << 58, 0), remembered));
    let progress = super::ScheduleProgress {
        applied: Timestamp(2),
        waiting: [Timestamp(1)].into(),
        run: Some(RunId(7)),
    };
    all.push(row("schedule", prefix::SCHEDULES, name("nightly"), progress));
    let detail = rscaler_model::testing::notification().details.remove(0);
    let changes = vec![Elapsed(3)];
    for (at, phase) in alert_phases().into_iter().enumerate() {
        let alert = AlertRow {
            detail: detail.clone(),
            phase,
            reported: alerts::Phase::Firing,
            has_fired: true,
            is_unwatched: false,
            changes: changes.clone(),
            detached: None,
            inhibition: None,
            series: None,
        };
        all.push(row(&format!("alert-{at}"), prefix::ALERTS, (name("hot"), Some(name("web01"))), alert));
    }
    let conversation = Conversation {
        id: Timestamp(1),
        cluster: Some(name("web")),
        since: Elapsed(2),
        last_message: Elapsed(3),
        is_escalated: true,
        acknowledged: Some(Acknowledgement { by: Actor::System, at: Timestamp(4), note: "mine".to_string() }),
        receivers: [name("tell")].into(),
        pages: BTreeSet::new(),
    };
    let alerting = Alerting {
        next_review: Elapsed(5),
        news_since: Some(Elapsed(6)),
        conversation: Some(conversation.clone()),
        edited: None,
    };
    all.push(row("alerting", prefix::ALERTING, name("hot"), alerting.clone()));
    let conversation = Some(Conversation { pages: [(name("page"), 41)].into(), ..conversation });
    all.push(row(
        "alerting-with-pages",
        prefix::ALERTING,
        name("hot"),
        Alerting { conversation, ..alerting },
    ));
    for (at, incident) in rscaler_model::testing::alerts::incidents().into_iter().enumerate() {
        all.push(row(&format!("incident-{at}"), prefix::INCIDENTS, 41_u64, incident));
    }
    let failures = Failures {
        due: Elapsed(7),
        message: rscaler_model::testing::notification(),
        routed: BTreeSet::new(),
    };
    all.push(row("failures", prefix::FAILURES, (Kind::Schedule, name("nightly")), failures));
    all.push(row("watched", prefix::WATCHED, name("hot"), watched));
    let due = DueRun {
        trigger: name("hot"),
        unit: Some(name("web01")),
        node: Some(name("web01")),
        evidence: vec![rscaler_model::testing::evidence()],
    };
    all.push(row("due-run", prefix::DUE_RUNS, EventId(7), due));
    for (at, next) in next_parts().into_iter().enumerate() {
        all.push(row(&format!("partly-watched-{at}"), prefix::PARTLY_WATCHED, name("hot"), next));
    }
    for (at, alarms) in alarms_left().into_iter().enumerate() {
        let forgetting = Forgetting { conditions: 5, alarms };
        all.push(row(&format!("forgetting-{at}"), prefix::FORGETTING, name("hot"), forgetting));
    }
    all.push(row("machine", prefix::MACHINES, name("web01"), rscaler_model::testing::machine()));
    all.push(row(
        "machine-facts",
        prefix::MACHINE_FACTS,
        name("web01"),
        rscaler_model::testing::machine_facts(),
    ));
    let facts = Some(Arc::new(rscaler_model::testing::machine_facts()));
    let machine = MachineRow { facts, ..rscaler_model::testing::machine().into() };
    all.push(row("machine-with-facts", prefix::MACHINES, name("web01"), machine));
    let failed = FailedSubnet { failures: 2, avoided_until: Elapsed(300) };
    let failed = BTreeMap::from([("subnet-1".to_string(), failed)]);
    all.push(row("failed-subnets", prefix::FAILED_SUBNETS, name("web"), failed));
    all.push(row("scaling", prefix::SCALING, name("web"), rscaler_model::testing::scaling()));
    all.push(row("pending-deletion", prefix::PENDING_DELETIONS, (Kind::Counter, name("load1")), pending));
    let former = FormerNode {
        name: name("web01"),
        number: 17,
        cluster: name("web"),
        cluster_uid: 9,
        labels: meta.labels.clone(),
        joined: Timestamp(1),
        left: Timestamp(2),
        renamed_below: Some(SeriesId(300)),
    };
    all.push(row("former-node", prefix::FORMER_NODES, (name("web01"), 17u64), former));
    all.push(row("sample-deletion", prefix::SAMPLE_DELETIONS, 2u64, vec![SeriesId(3), SeriesId(300)]));
    let room = super::SampleRoom {
        keep_bytes: Some(1 << 33),
        cut_before: Some(Timestamp(1)),
        given_way: 300,
        given_way_at: Some(Timestamp(2)),
        recorded_at: [Some(Timestamp(3)), None],
        departures: 17,
    };
    all.push(row("sample-room", prefix::SAMPLE_ROOM, (), room));
    let described = rscaler_model::testing::metric_metadata();
    all.push(row("metadata", prefix::METADATA, (name("linux"), "up".to_string()), described));
    all.push(row("failing-reading", prefix::FAILING_READINGS, (name("cpu"), name("web")), "why".to_string()));
    let (history, piece, used) = rscaler_model::testing::projects::rows();
    all.push(row("project", prefix::PROJECTS, name("shop"), history));
    all.push(row("project-archive", prefix::PROJECT_ARCHIVES, [4u8; 32], vec![[5u8; 32]]));
    all.push(row("project-piece", prefix::PROJECT_PIECES, [5u8; 32], piece));
    all.push(row("used-version", prefix::USED_VERSIONS, (RunId(7), name("shop")), used));
    let refusal = super::messages::deliveries::Refusal {
        since: Timestamp(1),
        reason: "why".to_string(),
        run: Some(RunId(7)),
    };
    all.push(row("refusal", prefix::REFUSALS, name("tell"), refusal));
    all.extend(super::messages::golden::rows());
    let announcement = super::Announcement {
        labels: meta.labels.clone(),
        message: rscaler_model::testing::notification(),
        at: Timestamp(2),
        elapsed: Elapsed(3),
        receivers: [name("tell")].into(),
    };
    all.push(row("announcement", prefix::ANNOUNCEMENTS, (name("hot"), 1u64), announcement));
    let failure = Some((2, TaskFailure::ExitCode));
    let facts = super::task_facts::TaskFacts { failure, checkpoint: Some(TaskCheckpoint::Restarted) };
    all.push(row("task-facts", prefix::TASK_FACTS, TaskId(8), facts));
    all.push(row("batch", prefix::BATCHES, EventId(9), EventId(7)));
    let stored = rscaler_command::StoredBackup { location: "/mnt/a".to_string(), bytes: 300, warning: None };
    let progress = super::BackupProgress {
        last: Some(super::GoodBackup { at: Timestamp(7), peer: "p3".to_string(), stored }),
        failure: Some((Timestamp(8), "why".to_string())),
        begun: Some((Executor { peer: PeerId(3), session: 5 }, Timestamp(9))),
        is_untried: true,
        ..Default::default()
    };
    all.push(row("backups", prefix::BACKUPS, name("daily"), progress));
    let times = rscaler_model::Times::Every(rscaler_model::DAY);
    let earlier =
        vec![super::EarlierPlan { times, keep: 7, last_backup: Timestamp(7), edited: Timestamp(8) }];
    let edited = super::BackupProgress { further_failures: 2, earlier, ..Default::default() };
    all.push(row("backups-of-an-edited-plan", prefix::BACKUPS, name("daily"), edited));
    let mut retained = super::BackupProgress::default();
    retained.retention.expiries.insert(Timestamp(7), Timestamp(9));
    retained.retention.unverified.insert(Timestamp(7));
    all.push(row("backups-with-expiries", prefix::BACKUPS, name("daily"), retained));
    let report = rscaler_model::testing::machines::follow_report();
    all.push(row("follow-report", prefix::FOLLOW_REPORTS, name("web"), report));
    all.push(row("plan-revision", prefix::PLAN_REVISIONS, name("troubles"), 300_u64));
    all.push(row(
        "peer-reports",
        prefix::PEER_REPORTS,
        PeerId(3),
        rscaler_command::testing::peer_reports()[..2].to_vec(),
    ));
    let opinions = BTreeMap::from([(PeerId(3), Opinion::CutOff)]);
    all.push(row("opinions", prefix::OPINIONS, Route::login(&name("web01")), opinions));
    all.extend(rows_of_alerts());
    all.extend(jobs::rows());
    all.extend(rows_of_applications());
    all.extend(crate::balancing::golden::rows());
    all.extend(super::identity::golden::rows());

    // Every table needs a row here, also a new one.
    let state = State::new();
    let tables: BTreeSet<u8> = state.tables().map(|table| table.prefix()).collect();
    let with_rows: BTreeSet<u8> = all.iter().map(|row: &Entry| row.bytes()[1]).collect();
    assert_eq!(tables, with_rows);
    // Rows are loaded into the first table with their prefix.
    assert_eq!(tables.len(), state.tables().count(), "two tables have one prefix");
    assert!(b"dghis".iter().all(|taken| !tables.contains(taken)), "a table has a prefix that is taken");
    all.push(entry("globals", &globals()));
    let limits = KeepLimits::of(&rscaler_model::testing::plane_settings());
    let deletion_delay = Some(DeletionDelay { limits, left: std::time::Duration::from_secs(60) });
    all.push(entry("globals-with-deletion-delay", &Globals { deletion_delay, ..globals() }));
    let backup_downloaded = Some(Timestamp(7));
    let saved_key = Some(2);
    let of_backups = Globals { backup_downloaded, saved_key, is_paused: true, ..globals() };
    all.push(entry("globals-with-backups", &of_backups));
    let services_since = Some(Timestamp(8));
    all.push(entry("globals-with-services", &Globals { services_since, ..globals() }));
    let key =
        super::RecoveryKey { public: [7; 32], created: Timestamp(9), is_confirmed: true, has_backup: true };
    all.push(entry("globals-with-recovery-key", &Globals { recovery_key: Some(key), ..globals() }));
    all.push(entry(
        "globals-with-logged-event",
        &Globals { last_logged_event: Some(EventId(8)), ..globals() },
    ));
    all.push(entry("globals-with-messages-given-up", &Globals { messages_given_up: 3, ..globals() }));
    let held_recovery_key = Some(rscaler_model::testing::sealed());
    all.push(entry("globals-with-held-key", &Globals { held_recovery_key, ..globals() }));
    let recovered_after = Some(rscaler_model::RunId(4));
    all.push(entry("globals-after-recovery", &Globals { recovered_after, ..globals() }));
    all.extend(super::holds::golden::all());
    all.extend(super::history::golden::facts());
    all.push(raw("prefix-of-globals", vec![prefix::GLOBALS], |bytes| Ok(bytes.to_vec())));
    all
}

#[test]
fn rows_of_the_state_are_what_they_were() {
    rscaler_codec::golden::check("rows", family());
}
