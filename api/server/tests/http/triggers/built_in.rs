//! Causes each built-in trigger, and waits for its message to the default receiver.
//!
//! The fixture has no collectors and no executors, so the causes submit what these would report.

use std::collections::BTreeSet;
use std::time::Duration;

use reqwest::Method;
use rscaler_command::{
    Activity, BackupChange, CheckBatch, CheckReport, Command, EndingResult, Evaluation, Progress, Reply,
    RowSeries, RuleHealth, SampleBatch, SampleRow, SampleSource, TaskReport,
};
use rscaler_handle::in_memory::InMemoryEngine;
use rscaler_model::{Actor, Cause, Executor, FailureKind, Kind, SeriesKey, Status, Timestamp, level};
use rscaler_series::labelled::{write_set, write_target};
use rscaler_server::context::Limits;
use rscaler_state::State;
use rscaler_state::testing::{built_in_triggers, finished};
use rscaler_types::DiagnosisFinding;
use serde_json::json;

use crate::support::{Fixture, name, serve};

/// Makes a test of each line: a trigger, its cause, and a part of its message.
macro_rules! causes {
    ($($trigger:literal: $cause:ident => $text:literal,)+) => {
        const CAUSED: &[&str] = &[$($trigger),+];

        mod fires_if {
            $(#[tokio::test]
            async fn $cause() {
                let fixture = super::fleet().await;
                super::$cause(&fixture).await;
                super::assert_fires(&fixture, $trigger, $text).await;
                super::assert_listed(&fixture, $trigger).await;
            })+
        }
    };
}

/// Makes a test for each built-in trigger whose alerts `apply` itself raised before 0.4.0.
macro_rules! causes_in_old_logs {
    ($($trigger:literal: $cause:ident,)+) => {
        mod outlasts_an_upgrade_if {
            $(#[tokio::test]
            async fn $cause() {
                let fixture = super::fleet_at(super::level::PLANS - 1).await;
                super::$cause(&fixture).await;
                super::assert_fires(&fixture, $trigger, "").await;
                super::assert_upgrade_changes_nothing(&fixture, $trigger).await;
            })+
        }
    };
}

causes_in_old_logs! {
    "rscaler.backup-old": a_backup_fails,
    "rscaler.disk-fills": a_disk_fills_up,
    "rscaler.peer-lost": a_peer_has_no_session,
    "rscaler.receiver-fails": a_receiver_refuses_a_message,
    "rscaler.rule-fails": an_expression_fails,
    "rscaler.scaling-fails": a_scaling_rule_has_no_data,
}

causes! {
    "rscaler.alert-untold": no_route_takes_an_alert => "no route takes the alerts of busy",
    "rscaler.backup-old": a_backup_fails => "no space left",
    "rscaler.certificate-ends": a_probed_certificate_ends_soon => "https://shop.test/ ends in 12 hours",
    "rscaler.check-fails": a_host_is_unreachable => "load on web01: connection refused",
    "rscaler.disk-fills": a_disk_fills_up => "the disk of peer solo will be full",
    "rscaler.needs-care": an_edit_blinds_a_firing_trigger => "busy may miss alerts",
    "rscaler.out-of-service": a_job_leaves_a_host_broken => "has left host `web01` broken",
    "rscaler.peer-lost": a_peer_has_no_session => "peer learner does not answer",
    "rscaler.peer-unwell": a_peer_finds_a_fault_on_its_machine => "peer solo: api.crt has expired",
    "rscaler.receiver-fails": a_receiver_refuses_a_message => "messages to chat don't get through",
    "rscaler.releases-differ": a_release_reaches_only_one_host => "differ in the release of job `ship`",
    "rscaler.rule-fails": an_expression_fails => "its expression fails: two series match",
    "rscaler.samples-lost": no_counter_wants_what_an_agent_sends => "sends by remote write",
    "rscaler.samples-lost": an_agent_sends_the_metric_of_a_push_counter => "stores the metric of `queue`",
    "rscaler.scaling-blocked": the_load_needs_more_than_the_maximum => "but its maximum is 2",
    "rscaler.scaling-fails": a_scaling_rule_has_no_data => "a rule has no data",
}

#[test]
fn each_built_in_trigger_has_a_cause() {
    let built_in: BTreeSet<&str> = built_in_triggers().map(|trigger| trigger.as_str()).collect();
    assert_eq!(BTreeSet::from_iter(CAUSED.iter().copied()), built_in, "add a line to `causes!`");
}

#[tokio::test]
async fn none_fires_without_a_cause() {
    let fixture = fleet().await;
    let notifications = first_messages(&fixture).await;
    assert!(notifications.is_empty(), "{notifications:?}");
}

#[tokio::test]
async fn a_lasting_fault_adds_no_entry_and_ends_with_the_peers_report() {
    let trigger = name("rscaler.peer-unwell");
    let today = fleet().await;
    a_peer_finds_a_fault_on_its_machine(&today).await;
    assert_fires(&today, trigger.as_str(), "api.crt").await;
    tokio::time::resume();

    // Before 0.4.0, a peer stored only the alert, and no report.
    let upgraded = fleet_at(level::PLANS - 1).await;
    let active = today.handle.read(|state| state.alerts_of(&trigger).next()).unwrap();
    let rscaler_model::Subject::Result { id, .. } = active.subject else { panic!("it has no id") };
    for _ in 0..6 {
        InMemoryEngine::advance(&upgraded.handle, Duration::from_secs(60)).await.unwrap();
        let evaluation = Evaluation {
            rule: (Kind::Trigger, trigger.clone()),
            version: (0, 0),
            at: now(&upgraded),
            health: RuleHealth::Ok,
            present: vec![(id, std::sync::Arc::clone(&active.alert))],
            absent: Vec::new(),
        };
        submit(&upgraded, Command::Evaluated(vec![evaluation])).await;
    }
    assert_fires(&upgraded, trigger.as_str(), "api.crt").await;
    assert_upgrade_changes_nothing(&upgraded, trigger.as_str()).await;

    for fixture in [today, upgraded] {
        pass_a_minute(&fixture).await;
        let applied = fixture.handle.applied();
        // Only the planner and the peer's reports run here, because nothing proposes ticks.
        for _ in 0..30 {
            tokio::time::advance(ROUND).await;
        }
        assert_eq!(fixture.handle.applied(), applied);
        rscaler_server::report_findings(&fixture.handle, Vec::new()).await;
        pass_a_minute(&fixture).await;
        assert_eq!(fixture.handle.read(|state| state.alerts_of(&trigger).count()), 0);
    }
}

/// The planner looks for troubles this often.
const ROUND: Duration = Duration::from_secs(5);
/// A little more than the longest `for` of a built-in trigger.
const WAIT_MAX: Duration = Duration::from_secs(17 * 60);

/// One sample of `jobs` counts for a whole test.
const FLEET: &str = "
{kind: secret, name: key, value: unused}
---
{kind: ssh-profile, name: ops, user: ops, key: {secret: key}}
---
{kind: cluster, name: web}
---
{kind: node, name: web01, cluster: web, hostname: 127.0.0.11, ssh_profile: ops}
---
{kind: node, name: web02, cluster: web, hostname: 127.0.0.12, ssh_profile: ops}
---
{kind: counter, name: jobs, type: push, interval: 1h, clusters: [web]}
---
{kind: trigger, name: busy, cluster: web, for: 0s, when: [{counter: jobs, op: '>', threshold: 90}]}
---
{kind: action, name: page, type: webhook, url: 'http://127.0.0.1:9/'}
";

const POLICY: &str = "
{kind: action, name: grow, type: deploy-node, provider: demo, ssh_profile: ops}
---
{kind: scaling-policy, name: web, cluster: web, min: 2, max: 2, warm_up: 0s, deploy: grow, rules: [{type: target, counter: jobs, value: 5}]}
";

async fn no_route_takes_an_alert(fixture: &Fixture) {
    patch(fixture, "settings", json!({"routes": {"page": "team=db"}})).await;
    push_jobs(fixture, 99).await;
}

async fn a_backup_fails(fixture: &Fixture) {
    fixture.apply("{kind: backup-plan, name: daily, every: 1d}").await;
    let peer = fixture.handle.local();
    let session = fixture.handle.read(|state| state.session(peer).unwrap().epoch);
    let maker = Executor { peer, session };
    submit(fixture, Command::Backup(BackupChange::Begin { plan: name("daily"), maker, after: None })).await;
    let result = Err("no space left".to_string());
    submit(fixture, Command::Backup(BackupChange::End { plan: name("daily"), maker, result })).await;
}

async fn a_probed_certificate_ends_soon(fixture: &Fixture) {
    let probe = "{kind: counter, name: shop, type: scrape, url: 'https://shop.test/', probe: true, interval: 1h, clusters: [web]}";
    fixture.apply(probe).await;
    let mut target = String::new();
    write_target(&mut [("instance", "https://shop.test/")], &mut target);
    let mut metric = String::new();
    write_set("probe_ssl_days_left", &mut [], &mut metric);
    let key = SeriesKey {
        counter: "shop".into(),
        node: "~web".into(),
        target_labels: Some(target.into()),
        own_labels: Some(metric.into()),
    };
    let row = SampleRow { series: RowSeries::New(0), at: now(fixture).0, value: 0.5 };
    let batch = SampleBatch { source: SampleSource::Push, keys: vec![key], rows: vec![row] };
    assert!(matches!(submit(fixture, Command::Samples(batch)).await, Reply::Samples { accepted: 1, .. }));
}

async fn a_host_is_unreachable(fixture: &Fixture) {
    fixture.apply("{kind: counter, name: load, type: ssh, script: nproc, clusters: [web]}").await;
    let node = name("web01");
    let epoch = fixture.handle.read(|state| state.assignment(&node).unwrap().epoch);
    let failure = Some((FailureKind::Unreachable, "connection refused".to_string()));
    let report = CheckReport {
        counter: name("load"),
        at: now(fixture),
        failure,
        failures: 1,
        output: None,
        facts: Default::default(),
    };
    submit(fixture, Command::Checks(CheckBatch { node, epoch, reports: vec![report] })).await;
}

async fn a_disk_fills_up(fixture: &Fixture) {
    let trend = Activity::DiskFilling { peer: fixture.handle.local(), seconds_left: 86_400 };
    submit(fixture, Command::RecordActivity(trend)).await;
}

async fn an_edit_blinds_a_firing_trigger(fixture: &Fixture) {
    push_jobs(fixture, 99).await;
    InMemoryEngine::advance(&fixture.handle, ROUND).await.unwrap();
    let condition = json!({"counter": "jobs", "instance": "mistyped", "op": ">", "threshold": 90});
    patch(fixture, "triggers/busy", json!({"when": [condition]})).await;
}

async fn a_job_leaves_a_host_broken(fixture: &Fixture) {
    fixture
        .apply("{kind: job, name: ship, cluster: web, batch: 1, drain: true, steps: [{script: install}]}")
        .await;
    run_ship(fixture, &[EndingResult::Failed]).await;
}

async fn a_peer_has_no_session(fixture: &Fixture) {
    fixture.admit_learner().await;
}

/// The program's `own_report` has the test that begins with a real certificate.
async fn a_peer_finds_a_fault_on_its_machine(fixture: &Fixture) {
    let finding = DiagnosisFinding::failed("certificates", "api.crt has expired", "renew it");
    for _ in 0..6 {
        InMemoryEngine::advance(&fixture.handle, Duration::from_secs(60)).await.unwrap();
        rscaler_server::report_findings(&fixture.handle, vec![finding.clone()]).await;
    }
}

async fn a_receiver_refuses_a_message(fixture: &Fixture) {
    fixture.apply("{kind: action, name: chat, type: webhook, url: 'http://127.0.0.1:9/'}").await;
    patch(fixture, "triggers/busy", json!({"notify": ["chat"]})).await;
    push_jobs(fixture, 99).await;
    end_next_task(fixture, EndingResult::Refused).await;
}

async fn a_release_reaches_only_one_host(fixture: &Fixture) {
    fixture.apply("{kind: job, name: ship, cluster: web, release: true, batch: none, rollback: none, steps: [{script: install}]}").await;
    run_ship(fixture, &[EndingResult::Succeeded, EndingResult::Succeeded]).await;
    run_ship(fixture, &[EndingResult::Succeeded, EndingResult::Failed]).await;
}

async fn an_expression_fails(fixture: &Fixture) {
    fixture.apply("{kind: trigger, name: ratio, expr: 'jobs / on (cluster) jobs > 1'}").await;
    InMemoryEngine::advance(&fixture.handle, ROUND).await.unwrap();
    let trigger = name("ratio");
    let object = fixture.handle.read(|state| state.object(Kind::Trigger, &trigger).cloned()).unwrap();
    let evaluation = Evaluation {
        rule: (Kind::Trigger, trigger),
        version: (object.meta.uid, object.meta.version),
        at: now(fixture),
        health: RuleHealth::Failed("two series match".to_string()),
        present: Vec::new(),
        absent: Vec::new(),
    };
    submit(fixture, Command::Evaluated(vec![evaluation])).await;
}

/// A loss counts by the real clock, so one request stands for an agent that keeps sending.
async fn no_counter_wants_what_an_agent_sends(fixture: &Fixture) {
    crate::agents::write(fixture, &[("node", "web01")], 1.0).await;
}

async fn an_agent_sends_the_metric_of_a_push_counter(fixture: &Fixture) {
    fixture.apply("{kind: counter, name: queue, type: push, clusters: [web]}").await;
    fixture.apply("{kind: counter, name: agents, type: remote-write, keep: [load]}").await;
    crate::agents::write(fixture, &[("node", "web01")], 1.0).await;
}

async fn the_load_needs_more_than_the_maximum(fixture: &Fixture) {
    fixture.apply(POLICY).await;
    push_jobs(fixture, 20).await;
}

async fn a_scaling_rule_has_no_data(fixture: &Fixture) {
    fixture.apply(POLICY).await;
}

/// Two hosts with nothing wrong, and the default receiver `page`.
async fn fleet() -> Fixture {
    let fixture = fleet_at(level::FEATURE_LEVEL).await;
    tokio::spawn(rscaler_scheduler::planning::run(fixture.handle.clone()));
    fixture
}

/// The same fleet without planners.
async fn fleet_at(level: u16) -> Fixture {
    let handle = InMemoryEngine::start_at_first_level().await;
    handle.submit(Actor::System, Command::UseLevel(level)).await.unwrap();
    // The tests skip minutes. The server must not close an idle connection just as the next request takes it.
    let day = Duration::from_secs(86_400);
    let limits = Limits { head_timeout: day, idle_timeout: day, ..Default::default() };
    let fixture = serve(handle, limits).await;
    fixture.apply(FLEET).await;
    patch(&fixture, "settings", json!({"notify": ["page"]})).await;
    fixture
}

async fn assert_fires(fixture: &Fixture, trigger: &str, text: &str) {
    let notifications = first_messages(fixture).await;
    let [message] = &notifications[..] else { panic!("one cause sends one message: {notifications:?}") };
    assert!(message.starts_with(trigger) && message.contains(text), "{message}");
}

async fn assert_listed(fixture: &Fixture, trigger: &str) {
    tokio::time::resume();
    let listed = fixture.get("/api/v1/troubles").await.each("trigger");
    assert!(listed.contains(&json!(trigger)), "{listed:?}");
}

/// The planner takes over the trigger's alert with its id, labels, phase and incident.
async fn assert_upgrade_changes_nothing(fixture: &Fixture, trigger: &str) {
    let trigger = name(trigger);
    let snapshot = |state: &State| {
        let alerts = state.alerts_of(&trigger).map(|active| {
            (active.subject, active.phase, active.alert.labels.clone(), active.alert.cluster.clone())
        });
        let incidents =
            state.current_incidents_of(&trigger).map(|(id, incident)| (id, incident.end.is_some()));
        (Vec::from_iter(alerts), Vec::from_iter(incidents), messages(state))
    };
    assert!(fixture.handle.read(State::level_in_log) < level::PLANS);
    let before = fixture.handle.read(snapshot);
    submit(fixture, Command::UseLevel(level::FEATURE_LEVEL)).await;
    tokio::spawn(rscaler_scheduler::planning::run(fixture.handle.clone()));
    pass_a_minute(fixture).await;
    assert_eq!(fixture.handle.read(snapshot), before);
}

async fn pass_a_minute(fixture: &Fixture) {
    let mut rounds = tokio::time::interval(ROUND);
    for _ in 0..=60 / ROUND.as_secs() {
        rounds.tick().await;
        InMemoryEngine::advance(&fixture.handle, ROUND).await.unwrap();
    }
}

/// Moves the server's clock and the replicated one, until a built-in trigger has sent a message.
async fn first_messages(fixture: &Fixture) -> Vec<String> {
    tokio::time::pause();
    let mut rounds = tokio::time::interval(ROUND);
    for _ in 0..WAIT_MAX.as_secs() / ROUND.as_secs() {
        rounds.tick().await;
        InMemoryEngine::advance(&fixture.handle, ROUND).await.unwrap();
        let notifications = fixture.handle.read(messages);
        if !notifications.is_empty() {
            return notifications;
        }
    }
    Vec::new()
}

/// The firings of built-in triggers that go to `page`, each as `trigger: detail`.
fn messages(state: &State) -> Vec<String> {
    let mut all = Vec::new();
    for run in state.runs_before(None).filter(|run| run.steps[0].action == Some(name("page"))) {
        let Cause::Notification(message) = &run.cause else { continue };
        let (_, trigger) = &message.source;
        if message.status == Status::Firing && state.is_built_in(trigger) {
            all.extend(message.details.iter().map(|detail| format!("{trigger}: {}", detail.text)));
        }
    }
    all
}

fn now(fixture: &Fixture) -> Timestamp {
    fixture.handle.read(|state| state.clock().wall)
}

async fn submit(fixture: &Fixture, command: Command) -> Reply {
    fixture.handle.submit(Actor::System, command).await.unwrap()
}

async fn patch(fixture: &Fixture, path: &str, fields: serde_json::Value) {
    let answer = fixture.send(Method::PATCH, &format!("/api/v1/{path}"), fields).await;
    assert_eq!(answer.status, 200, "{}", answer.text());
}

async fn push_jobs(fixture: &Fixture, value: u32) {
    let samples = ["web01", "web02"].map(|node| json!({"counter": "jobs", "node": node, "v": value}));
    assert_eq!(fixture.post("/api/v1/samples", json!({"samples": samples})).await.json()["accepted"], 2);
}

/// Runs the job `ship`, whose tasks end with these results.
async fn run_ship(fixture: &Fixture, results: &[EndingResult]) {
    let started = fixture.post("/api/v1/jobs/ship/run", json!({})).await;
    assert_eq!(started.status, 202, "{}", started.text());
    for result in results {
        end_next_task(fixture, *result).await;
    }
}

/// Waits until the peer has a task, and reports its result.
async fn end_next_task(fixture: &Fixture, result: EndingResult) {
    for _ in 0..WAIT_MAX.as_secs() / ROUND.as_secs() {
        InMemoryEngine::advance(&fixture.handle, ROUND).await.unwrap();
        let assigned =
            fixture.handle.read(|state| state.open_tasks().find(|task| task.executor.is_some()).cloned());
        let Some(task) = assigned else { continue };
        let session = task.executor.unwrap().session;
        for progress in [Progress::Started, finished(result)] {
            let report = TaskReport { task: task.id, attempt: task.attempt, session, progress };
            assert_eq!(submit(fixture, Command::TaskReports(vec![report])).await, Reply::Reports(vec![true]));
        }
        return;
    }
    panic!("the peer got no task");
}
