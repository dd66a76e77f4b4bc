//! The history of a host, and the part of it that an incident's timeline has.

use std::time::Duration;

use reqwest::Method;
use rscaler_command::{Ending, EndingResult, Progress};
use rscaler_handle::in_memory::InMemoryEngine;
use rscaler_model::{TaskCheckpoint, TaskFailure, Timestamp};
use rscaler_types::Time;
use serde_json::{Value, json};

use crate::promql::{series, write};
use crate::runs::{finish, report};
use crate::support::{ADMIN, Fixture, start};

const MORE: &str = r#"
{kind: cluster, name: db}
---
{kind: node, name: db01, cluster: db, hostname: 10.0.1.1, ssh_profile: ops}
---
{kind: counter, name: agents, type: remote-write}
---
{kind: trigger, name: deep, cluster: web, for: 0s, per: node, when: [{counter: queue, op: ">", threshold: 100}]}
"#;

async fn fleet() -> Fixture {
    let fixture = start().await;
    fixture.seed().await;
    fixture.apply(MORE).await;
    fixture
}

/// Runs a command, which fails on the host `failing`.
async fn run(fixture: &Fixture, request: Value, failing: &str) {
    let run = fixture.post("/api/v1/nodes/run", request).await.json()["run"].take();
    for task in fixture.get(&format!("/api/v1/tasks?run={run}")).await.json()["items"].as_array().unwrap() {
        let id = task["id"].as_u64().unwrap();
        report(fixture, id, Progress::Started).await;
        finish(fixture, id, i32::from(task["node"] == failing)).await;
    }
}

/// Ends the tasks that a peer has now.
async fn end_tasks(fixture: &Fixture, exit_code: i32) {
    let tasks: Vec<u64> = fixture.handle.read(|state| {
        state.open_tasks().filter(|task| task.executor.is_some()).map(|task| task.id.0).collect()
    });
    assert!(!tasks.is_empty());
    for id in tasks {
        report(fixture, id, Progress::Started).await;
        finish(fixture, id, exit_code).await;
    }
}

async fn begin(fixture: &Fixture, path: &str, request: Value) {
    let answer = fixture.post(&format!("/api/v1/{path}"), request).await;
    assert!(answer.status < 300, "{path}: {}", answer.text());
}

async fn delete(fixture: &Fixture, path: &str) {
    let answer = fixture.send(Method::DELETE, &format!("/api/v1/{path}"), Value::Null).await;
    assert!(answer.status < 300, "{path}: {}", answer.text());
}

/// Stores a window that begins in so many hours, and lasts three. `fields` has its scope.
async fn mute(fixture: &Fixture, name: &str, hours: i64, fields: &str) {
    let now = fixture.handle.read(|state| state.clock().wall.0);
    let [from, to] = [hours, hours + 3].map(|hours| Time(Timestamp(now + hours * 3_600_000)));
    let window = format!("{{kind: maintenance-window, name: {name}, from: '{from}', to: '{to}', {fields}}}");
    fixture.apply(&window).await;
}

/// Fails the only open task without an exit code.
async fn fail_to_start(fixture: &Fixture, failure: TaskFailure) {
    let id = fixture.handle.read(|state| state.open_tasks().next().unwrap().id.0);
    report(fixture, id, Progress::Started).await;
    fail(fixture, id, failure).await;
}

async fn fail(fixture: &Fixture, id: u64, failure: TaskFailure) {
    let failure = Some(failure);
    let ending =
        Ending { result: EndingResult::Failed, exit_code: None, reason: None, added_node: None, failure };
    report(fixture, id, Progress::Finished(ending)).await;
}

/// Lets `deep` fire on `web01`, and returns the path of its incident.
async fn fire(fixture: &Fixture) -> String {
    begin(fixture, "samples", json!({"samples": [{"counter": "queue", "node": "web01", "v": 500}]})).await;
    let id = fixture.get("/api/v1/marks?type=firing").await.json()["items"][0]["incident"].take();
    format!("/api/v1/incidents/{id}")
}

/// The texts of the releases that a timeline has before the firing.
async fn releases_before(fixture: &Fixture, incident: &str) -> Vec<String> {
    let timeline = fixture.get(incident).await.json()["timeline"].take();
    let texts = timeline.as_array().unwrap().iter().map(|entry| entry["text"].as_str().unwrap());
    let before = texts.take_while(|text| !text.starts_with("fired"));
    before.filter(|text| text.contains("ship")).map(str::to_string).collect()
}

async fn pass_time(fixture: &Fixture) {
    InMemoryEngine::advance(&fixture.handle, Duration::from_secs(2)).await.unwrap();
}

async fn titles(fixture: &Fixture, path: &str) -> Vec<Value> {
    let answer = fixture.get(&format!("/api/v1/nodes/{path}")).await;
    assert_eq!(answer.status, 200, "{}", answer.text());
    answer.each("title")
}

#[tokio::test]
async fn a_history_has_what_reached_the_host_with_repeats_folded_also_after_its_removal() {
    let fixture = fleet().await;
    let tidy = json!({"cluster": "web", "command": "# Tidy up\nrm -r /tmp/x"});
    for failing in ["", "web02", ""] {
        run(&fixture, tidy.clone(), failing).await;
    }
    run(&fixture, json!({"labels": "old=yes", "command": "uptime"}), "").await;

    let created = "host `web02` was created";
    let history = fixture.get("/api/v1/nodes/web02/history").await;
    assert_eq!(history.each("title")[..4], ["uptime", "Tidy up", "Tidy up", created], "{}", history.text());
    assert_eq!(history.each("count")[..4], [1, 2, 1, 1]);
    assert_eq!(history.each("state")[1..3], ["succeeded", "failed"]);
    let failed = fixture.get("/api/v1/runs?state=failed").await;
    assert_eq!(failed.each("reason"), ["`Tidy up` failed on 1 of 2"]);
    let other = fixture.get("/api/v1/nodes/web01/history?limit=2").await;
    assert_eq!(other.each("failed_elsewhere"), [Value::Null, json!(true)]);
    let next = format!("web01/history?cursor={}", other.json()["next"].as_str().unwrap());
    assert_eq!(titles(&fixture, &next).await, ["host `web01` was created", "cluster `web` was created"]);
    assert!(titles(&fixture, "web01/history?to=-1h").await.is_empty());

    pass_time(&fixture).await;
    delete(&fixture, "nodes/web01").await;
    let left = titles(&fixture, "web01/history").await;
    assert_eq!(left.len(), 5, "{left:?}");
    assert_eq!(left[0], "host `web01` was deleted");
    assert!(left.contains(&json!("cluster `web` was created")), "{left:?}");
    assert_eq!(fixture.get("/api/v1/nodes/stranger/history").await.status, 404);
    assert_eq!(fixture.get("/api/v1/nodes/web02/history?cursor=x").await.status, 400);
}

#[tokio::test]
async fn a_viewer_sees_the_history_of_its_own_hosts_only() {
    let fixture = fleet().await;
    run(&fixture, json!({"cluster": "web", "command": "uptime"}), "").await;
    let token = fixture.token("team", json!({"grants": [{"role": "viewer", "labels": "old=yes"}]})).await;
    let ask = async |path| fixture.send_as(&token, Method::GET, path, Value::Null).await;
    let own = ask("nodes/web02/history").await.json()["items"][0].take();
    assert_eq!((&own["title"], &own["run"], own["task"].is_u64()), (&json!("uptime"), &Value::Null, true));
    for path in ["nodes/web01/history", "nodes/db01/history", "nodes/stranger/history"] {
        assert_eq!(ask(path).await.status, 403, "{path}");
    }
}

#[tokio::test]
async fn a_history_has_the_mutes_and_unmutes_that_touch_the_host() {
    let fixture = fleet().await;
    for (name, hours, fields) in [
        ("own", 0, "node: web02, reason: new disks"),
        ("neighbour", 0, "node: web01"),
        ("cluster", 0, "cluster: web, only: messages"),
        ("other-cluster", 0, "cluster: db"),
        ("labels", 0, "node_labels: old=yes"),
        ("trigger", 0, "trigger: deep"),
        ("alerts", 0, "alert_labels: 'mountpoint=/var,node=web02'"),
        ("other-alerts", 0, "alert_labels: 'mountpoint=/var,node=web01'"),
        ("of-peers", 0, "alert_labels: alertname=rscaler.peer-lost"),
        ("over", -4, "node: web02"),
        ("planned", 24, "node: web02"),
    ] {
        mute(&fixture, name, hours, fields).await;
    }
    for name in ["over", "planned", "own"] {
        delete(&fixture, &format!("maintenance-windows/{name}")).await;
    }
    mute(&fixture, "labels", 0, "node_labels: old=no").await;

    let mut found = titles(&fixture, "web02/history").await;
    let planned = found.remove(3);
    assert!(
        planned.as_str().unwrap().starts_with("planned a mute of host `web02` for 3 hours from 2"),
        "{planned}"
    );
    let expected = [
        "unmuted hosts with `old=yes`",
        "unmuted host `web02`",
        "cancelled the planned mute of host `web02`",
        "muted alerts with `mountpoint=/var,node=web02` for 3 hours",
        "muted trigger `deep` for 3 hours",
        "muted hosts with `old=yes` for 3 hours",
        "muted cluster `web` (only notifications) for 3 hours",
        "muted host `web02` for 3 hours: new disks",
        "host `web02` was created",
    ];
    assert_eq!(found[..expected.len()], expected);
    assert_eq!(titles(&fixture, "db01/history").await[0], "muted cluster `db` for 3 hours");

    let token = fixture.token("team", json!({"grants": [{"role": "viewer", "labels": "old=yes"}]})).await;
    let seen = fixture.send_as(&token, Method::GET, "nodes/web02/history", Value::Null).await.text();
    assert!(seen.contains("new disks") && !seen.contains("cluster `web`"), "{seen}");
}

#[tokio::test]
async fn a_moved_host_has_the_edits_of_each_cluster_from_its_time_there() {
    let fixture = fleet().await;
    for edit in [
        "{kind: cluster, name: web, description: one}",
        "{kind: cluster, name: db, description: one}",
        "{kind: node, name: db01, cluster: web, hostname: 10.0.1.1, ssh_profile: ops}",
        "{kind: cluster, name: db, description: two}",
        "{kind: cluster, name: web, description: two}",
    ] {
        pass_time(&fixture).await;
        fixture.apply(edit).await;
    }
    let history = fixture.get("/api/v1/nodes/db01/history").await;
    let moved = "host `db01` was moved from cluster `db` to `web`";
    assert_eq!(history.each("title")[..3], ["cluster `web` was changed", moved, "cluster `db` was changed"]);
    assert_eq!(history.each("count")[..3], [1, 1, 1]);
}

#[tokio::test]
async fn a_command_or_repair_that_could_not_start_is_not_shown_as_run() {
    let fixture = fleet().await;
    let unreachable = TaskFailure::Unreachable(vec!["web01".parse().unwrap()]);
    let request = json!({"nodes": ["web01"], "command": "uptime"});
    run(&fixture, request.clone(), "web01").await;
    for failure in [unreachable.clone(), TaskFailure::Other] {
        begin(&fixture, "nodes/run", request.clone()).await;
        fail_to_start(&fixture, failure).await;
    }
    let history = fixture.get("/api/v1/nodes/web01/history").await;
    assert_eq!(history.each("not_started")[..2], [json!(true), Value::Null]);
    let ends =
        ["tried to run `uptime`, 2 times in 1 s; it could not start on this host", "ran `uptime`; it failed"];
    for (text, end) in history.each("text").iter().zip(ends) {
        assert!(text.as_str().unwrap().ends_with(end), "{text}");
    }

    let when = "[{counter: queue, op: '>', threshold: 100}]";
    let steps = "[{script: drain, target: firing-node}]";
    let deep = format!(
        "{{kind: trigger, name: deep, cluster: web, for: 0s, per: node, when: {when}, steps: {steps}}}"
    );
    fixture.apply(&deep).await;
    let incident = fire(&fixture).await;
    fail_to_start(&fixture, unreachable).await;
    let timeline = fixture.get(&incident).await.json()["timeline"].to_string();
    assert!(!timeline.contains("ran, and failed"), "{timeline}");
    assert_eq!(timeline.matches("could not start on this host").count(), 2, "{timeline}");
}

#[tokio::test]
async fn a_reboot_whose_login_has_failed_is_not_shown_as_run() {
    let fixture = fleet().await;
    fixture.apply("{kind: job, name: restart, cluster: db, steps: [{reboot: true}]}").await;
    for failure in [TaskFailure::Unreachable(vec!["db01".parse().unwrap()]), TaskFailure::Other] {
        begin(&fixture, "jobs/restart/run", json!({})).await;
        fail_to_start(&fixture, failure).await;
        let history = fixture.get("/api/v1/nodes/db01/history").await;
        assert_eq!(history.each("not_started")[0], true, "{}", history.text());
    }

    // The host has refused the request for the reboot.
    begin(&fixture, "jobs/restart/run", json!({})).await;
    let id = fixture.handle.read(|state| state.open_tasks().next().unwrap().id.0);
    report(&fixture, id, Progress::Started).await;
    report(&fixture, id, Progress::Checkpoint(TaskCheckpoint::Rebooting { boot_id: "4f".to_string() })).await;
    fail(&fixture, id, TaskFailure::Other).await;
    let history = fixture.get("/api/v1/nodes/db01/history").await;
    assert!(history.each("text")[0].as_str().unwrap().ends_with("; it failed"), "{}", history.text());
}

#[tokio::test]
async fn a_reboot_and_a_new_kernel_are_read_from_the_samples() {
    let fixture = fleet().await;
    let now = fixture.handle.read(|state| state.clock().wall.0);
    let before = now - 120_000;
    let after = now - 60_000;
    let booted = (now / 1000 - 90) as f64;
    let parts = [
        series("node_boot_time_seconds instance=web01", &[(before, 1000.0), (after, booted)]),
        series("node_uname_info instance=web01 release=6.1", &[(before, 1.0)]),
        series("node_uname_info instance=web01 release=6.2", &[(after, 1.0)]),
    ];
    write(&fixture, ADMIN, parts).await;
    let found = titles(&fixture, "web01/history").await;
    assert_eq!(found[2..], ["the kernel changed from `6.1` to `6.2`", "the host rebooted"]);
}

#[tokio::test]
async fn work_during_an_incident_does_not_displace_what_came_before_it() {
    let fixture = fleet().await;
    run(&fixture, json!({"cluster": "web", "command": "shrink-the-pool"}), "").await;
    run(&fixture, json!({"nodes": ["web02"], "command": "innocent"}), "").await;
    let incident = fire(&fixture).await;
    InMemoryEngine::advance(&fixture.handle, Duration::from_secs(30)).await.unwrap();
    for number in 0..25 {
        run(&fixture, json!({"nodes": ["web01"], "command": format!("look {number}")}), "").await;
    }
    let timeline = fixture.get(&incident).await.json()["timeline"].to_string();
    for (text, is_listed) in
        [("shrink-the-pool", true), ("look 24", true), ("left out", true), ("innocent", false)]
    {
        assert_eq!(timeline.contains(text), is_listed, "{text}: {timeline}");
    }
}

#[tokio::test]
async fn only_runs_with_the_same_plan_and_values_are_folded() {
    let fixture = fleet().await;
    fixture
        .apply("{kind: action, name: svc, type: command, script: 'true', parameters: [{name: verb}]}")
        .await;
    for verb in ["stop", "start", "start"] {
        run(&fixture, json!({"cluster": "web", "action": "svc", "with": {"verb": verb}}), "").await;
    }
    for script in ["# Tidy up\nrm /tmp/x", "# Tidy up\nrm /tmp/y"] {
        run(&fixture, json!({"cluster": "web", "command": script}), "").await;
    }
    let history = fixture.get("/api/v1/nodes/web01/history").await;
    assert_eq!(history.each("title")[..4], ["Tidy up", "Tidy up", "svc start", "svc stop"]);
    assert_eq!(history.each("count")[..4], [1, 1, 2, 1]);
}

#[tokio::test]
async fn a_schedule_that_a_person_runs_is_named() {
    let fixture = fleet().await;
    fixture
        .apply("{kind: schedule, name: backup, every: 1h, steps: [{script: dump, target: {cluster: web}}]}")
        .await;
    begin(&fixture, "schedules/backup/run", json!({})).await;
    end_tasks(&fixture, 0).await;
    let found = titles(&fixture, "web01/history").await;
    assert!(found[0].as_str().unwrap().starts_with("backup: "), "{found:?}");
}

#[tokio::test]
async fn a_rollback_is_no_repeat_of_the_release_that_it_restores() {
    let fixture = fleet().await;
    let job = "{kind: job, name: ship, cluster: web, release: true, batch: none, rollback: none, parameters: [{name: version}], steps: [{script: install}]}";
    fixture.apply(job).await;
    for version in ["2", "3"] {
        begin(&fixture, "jobs/ship/run", json!({"with": {"version": version}})).await;
        end_tasks(&fixture, 0).await;
    }
    begin(&fixture, "clusters/web/releases/rollback", json!({})).await;
    end_tasks(&fixture, 0).await;
    let history = fixture.get("/api/v1/nodes/web01/history").await;
    let texts = history.each("text");
    for (index, end) in
        ["rolled back to `ship 2`", "released `ship 3`", "released `ship 2`"].iter().enumerate()
    {
        assert!(texts[index].as_str().unwrap().ends_with(end), "{texts:?}");
    }
    assert_eq!(history.each("type")[..3], ["release"; 3]);
    assert_eq!(history.each("title")[0], "ship 2 (rollback)");
}

#[tokio::test]
async fn a_timeline_has_a_release_of_the_cluster_from_its_start() {
    for (exit_code, end) in [(0, "`ship`; not yet on this host"), (1, "`ship`; not on this host; it failed")]
    {
        let fixture = fleet().await;
        let steps = "[{script: migrate, target: {cluster: db}}, {script: install}]";
        fixture
            .apply(&format!("{{kind: job, name: ship, cluster: web, release: true, batch: none, rollback: none, steps: {steps}}}"))
            .await;
        begin(&fixture, "jobs/ship/run", json!({})).await;
        let migration = fixture.handle.read(|state| state.open_tasks().next().unwrap().id.0);
        report(&fixture, migration, Progress::Started).await;
        pass_time(&fixture).await;
        let incident = fire(&fixture).await;
        let found = releases_before(&fixture, &incident).await;
        assert!(found.len() == 1 && found[0].ends_with("not yet on this host; it is running"), "{found:?}");

        pass_time(&fixture).await;
        finish(&fixture, migration, exit_code).await;
        if exit_code == 0 {
            end_tasks(&fixture, 0).await;
        }
        let found = releases_before(&fixture, &incident).await;
        assert!(found.len() == 1 && found[0].ends_with(end), "{found:?}");
    }
}
