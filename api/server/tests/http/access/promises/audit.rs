//! What the audit trail records of sensitive requests, and what it leaves out.

use reqwest::Method;
use rscaler_command::Progress;
use rscaler_model::{Question, Timestamp};
use serde_json::{Value, json};

use super::with_two_clusters;
use crate::access::grants::expect;
use crate::runs::report;
use crate::support::{ADMIN, Fixture, OPERATOR};

/// Sends a request, and returns the events that it has added to the audit trail. Each must name the caller and its address.
async fn recorded(fixture: &Fixture, token: &str, path: &str, body: Value) -> Vec<Value> {
    let before = fixture.get("/api/v1/events/export").await.text().lines().count();
    let answer = fixture.send_as(token, Method::POST, path, body).await;
    let export = fixture.get(&format!("/api/v1/events/export?after={before}")).await.text();
    let events: Vec<Value> = export.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    assert!(!events.is_empty(), "{path} is not recorded: {}", answer.text());
    for event in &events {
        assert_eq!(event["actor"], token.replace("rsc_", "token/"), "{event}");
        assert_eq!(event["address"], "127.0.0.1", "{event}");
    }
    events
}

#[tokio::test]
async fn a_rollback_and_a_promotion_are_recorded_with_their_command_and_values() {
    let fixture = with_two_clusters().await;
    // The clusters have no hosts, so each release ends at once.
    let documents = "- {kind: cluster, name: staging}
- {kind: cluster, name: live}
- {kind: job, name: ship, release: true, parameters: [{name: version}], steps: [{script: 'install-shop $version'}]}";
    fixture.apply(documents).await;
    for version in ["first-version", "second-version"] {
        let start = json!({"cluster": "staging", "with": {"version": version}});
        expect(&fixture, ADMIN, vec![("POST jobs/ship/run", start, 202)]).await;
    }
    for (path, body) in [
        ("clusters/staging/releases/rollback", json!({})),
        ("clusters/live/releases/promote", json!({"from": "staging"})),
    ] {
        let events = recorded(&fixture, OPERATOR, path, body).await;
        let started = events.iter().find(|event| event["type"] == "run-started").unwrap();
        let details = started["changes"].to_string();
        assert!(details.contains("install-shop") && details.contains("first-version"), "{started}");
    }
}

#[tokio::test]
async fn an_approval_and_a_rejection_are_recorded() {
    let fixture = with_two_clusters().await;
    let job = "{kind: job, name: ask, cluster: web, overlap: allow, steps: [{action: tidy, target: cluster, approve: true}]}";
    fixture.apply(job).await;
    for (run, decision, word) in [(1, "approve", "approved"), (2, "reject", "rejected")] {
        expect(&fixture, ADMIN, vec![("POST jobs/ask/run", json!({}), 202)]).await;
        let events = recorded(&fixture, OPERATOR, &format!("runs/{run}/{decision}"), json!({})).await;
        assert!(events[0]["message"].as_str().unwrap().contains(word), "{events:?}");
    }
}

#[tokio::test]
async fn an_answer_to_a_script_is_recorded_without_its_text() {
    let fixture = with_two_clusters().await;
    expect(&fixture, ADMIN, vec![("POST nodes/web01/run", json!({"action": "tidy"}), 202)]).await;
    report(&fixture, 1, Progress::Started).await;
    let until = Timestamp(fixture.handle.read(|state| state.clock().wall.0) + 60_000);
    let question =
        Question { number: 1, text: "Which word?".to_string(), default: None, is_secret: false, until };
    report(&fixture, 1, Progress::Asks(Some(question))).await;
    let events =
        json!(recorded(&fixture, OPERATOR, "tasks/1/input", json!({"text": "swordfish"})).await).to_string();
    assert!(events.contains("answer") && !events.contains("swordfish"), "{events}");
}

#[tokio::test]
async fn a_new_recovery_key_and_the_trial_of_a_script_are_recorded() {
    let fixture = with_two_clusters().await;
    let key = json!({"public_key": rscaler_server::PublicKey([7; 32]).to_string()});
    let counter = json!({"name": "new", "type": "ssh", "script": "count-orders", "clusters": ["web"]});
    for (path, body, words) in [
        ("backups/recovery-key", key, "recovery key"),
        ("counters/try", json!({"counter": counter}), "count-orders"),
    ] {
        let events = recorded(&fixture, ADMIN, path, body).await;
        assert!(events[0]["message"].as_str().unwrap().contains(words), "{events:?}");
    }
}
