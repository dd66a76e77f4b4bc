//! The typed reasons for which alerts, runs and tasks wait.

use serde_json::{Value, json};

use crate::support::{Fixture, start};

const OBJECTS: &str = r#"
{kind: counter, name: locks, type: push, clusters: ["*"]}
---
{kind: action, name: unlock, type: command, script: "true", parallelism: 1}
---
{kind: job, name: unlock-all, steps: [{action: unlock, target: cluster}], cluster: web}
---
kind: trigger
name: locked
cluster: web
for: 0s
per: node
when: [{counter: locks, op: ">", threshold: 4}]
steps: [{action: unlock, target: firing-node}]
"#;

async fn plane() -> Fixture {
    let fixture = start().await;
    fixture.seed().await;
    fixture.apply(OBJECTS).await;
    fixture
}

async fn fire(fixture: &Fixture, node: &str) {
    fixture.post("/api/v1/samples", json!({"samples": [{"counter": "locks", "node": node, "v": 9}]})).await;
}

/// Opens a window on `web02`, and returns its end.
async fn mute(fixture: &Fixture, name: &str, only: &str) -> Value {
    let now = jiff::Timestamp::now();
    let hour = jiff::SignedDuration::from_hours(1);
    let window = json!({"node": "web02", "only": only, "from": (now - hour).to_string(), "to": (now + hour).to_string()});
    let answer = fixture.put(&format!("/api/v1/maintenance-windows/{name}"), window).await;
    assert_eq!(answer.status, 201, "{}", answer.text());
    answer.json()["to"].clone()
}

#[tokio::test]
async fn a_cordon_and_a_window_of_its_stored_name_have_different_types() {
    let fixture = plane().await;
    fixture.post("/api/v1/nodes/web01/cordon", json!({})).await;
    let end = mute(&fixture, "rscaler.cordon", "steps").await;
    fire(&fixture, "web01").await;
    fire(&fixture, "web02").await;

    let state = fixture.get("/api/v1/triggers/locked/state").await.json();
    let mut holds = json!({});
    for entry in state["holds"].as_array().unwrap() {
        let firing = &state["firings"][entry["firing"].as_u64().unwrap() as usize];
        let expected = if firing["node"] == "web01" { "cordon" } else { "maintenance rscaler.cordon" };
        assert_eq!(firing["held_back"], expected);
        holds[firing["node"].as_str().unwrap()] = entry["hold"].clone();
    }
    assert_eq!(holds["web01"], json!({"type": "cordon", "text": "the host's cordon", "node": "web01"}));
    assert_eq!(holds["web02"]["type"], "window");
    assert_eq!(holds["web02"]["until"], end);
}

#[tokio::test]
async fn an_alert_and_its_incident_name_the_window_that_holds_their_messages() {
    let fixture = plane().await;
    fire(&fixture, "web02").await;
    mute(&fixture, "night", "messages").await;
    for list in ["alerts", "incidents"] {
        let answer = fixture.get(&format!("/api/v1/{list}?trigger=locked")).await;
        assert_eq!(answer.each("hold")[0]["window"], "night", "{list}");
    }
}

#[tokio::test]
async fn a_run_and_a_task_say_what_they_wait_for() {
    let fixture = plane().await;
    for _ in 0..2 {
        let started = fixture.post("/api/v1/jobs/unlock-all/run", json!({})).await;
        assert_eq!(started.status, 202, "{}", started.text());
    }
    let second = fixture.get("/api/v1/runs/2").await.json();
    assert_eq!(second["wait"]["type"], "earlier-run", "{second}");
    assert_eq!(second["wait"]["job"], "unlock-all");

    let task = fixture.get("/api/v1/tasks/2").await.json();
    assert_eq!(task["wait"]["type"], "parallelism", "{task}");
    assert_eq!(task["reason"], task["wait"]["text"]);
}
