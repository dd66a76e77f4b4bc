//! The history of a host, and the part of it that an incident's timeline has.

use std::time::Duration;

use reqwest::Method;
use rscaler_command::Progress;
use rscaler_handle::in_memory::InMemoryEngine;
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
    assert_eq!(failed.each("readable_reason"), ["`Tidy up` failed on 1 of 2"]);
    let other = fixture.get("/api/v1/nodes/web01/history?limit=2").await;
    assert_eq!(other.each("failed_elsewhere"), [Value::Null, json!(true)]);
    let next = format!("web01/history?cursor={}", other.json()["next"].as_str().unwrap());
    assert_eq!(titles(&fixture, &next).await, ["host `web01` was created", "cluster `web` was created"]);
    assert!(titles(&fixture, "web01/history?to=-1h").await.is_empty());

    assert!(fixture.send(Method::DELETE, "/api/v1/nodes/web01", Value::Null).await.status < 300);
    assert_eq!(titles(&fixture, "web01/history").await.len(), 5);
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
async fn a_reboot_and_a_new_kernel_are_read_from_the_samples() {
    let fixture = fleet().await;
    let now = fixture.handle.read(|state| state.clock().wall.0);
    let (before, after) = (now - 120_000, now - 60_000);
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
    fixture
        .post("/api/v1/samples", json!({"samples": [{"counter": "queue", "node": "web01", "v": 500}]}))
        .await;
    let id = fixture.get("/api/v1/marks?type=firing").await.json()["items"][0]["incident"].take();
    InMemoryEngine::advance(&fixture.handle, Duration::from_secs(30)).await.unwrap();
    for number in 0..25 {
        run(&fixture, json!({"nodes": ["web01"], "command": format!("look {number}")}), "").await;
    }
    let timeline = fixture.get(&format!("/api/v1/incidents/{id}")).await.json()["timeline"].to_string();
    for (text, is_listed) in
        [("shrink-the-pool", true), ("look 24", true), ("left out", true), ("innocent", false)]
    {
        assert_eq!(timeline.contains(text), is_listed, "{text}: {timeline}");
    }
}
