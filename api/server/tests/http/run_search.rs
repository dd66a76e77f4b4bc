//! Runs are found by their action, person, text and date.

use reqwest::Method;
use serde_json::{Value, json};

use crate::support::{OPERATOR, VIEWER, start};

#[tokio::test]
async fn runs_are_searched_and_counted_as_far_as_the_caller_sees_them() {
    let fixture = start().await;
    fixture.seed().await;
    fixture.apply("{kind: schedule, name: hourly, every: 1h, cluster: web, steps: [{action: tidy, target: cluster}]}").await;
    let other = fixture.token("db", json!({"grants": [{"role": "operator", "labels": "app=db"}]})).await;
    for (token, status) in [(VIEWER, 403), (&other, 403), (OPERATOR, 202), (OPERATOR, 409)] {
        assert_eq!(
            fixture.send_as(token, Method::POST, "schedules/hourly/run", Value::Null).await.status,
            status
        );
    }
    assert_eq!(
        fixture.post("/api/v1/nodes/web01/run", json!({"command": "cd /\necho Größe"})).await.status,
        202
    );
    for (query, found) in [
        ("action=tidy", &[1][..]),
        ("schedule=hourly&by=operator&cause=execute,trigger", &[1]),
        ("by=admin", &[2]),
        ("text=GR%C3%96", &[2]),
        ("text=web02", &[1]),
        ("text=hour", &[1]),
        ("text=echo&from=2020-01-01T00:00:00Z", &[2, 1]),
        ("to=2020-01-01T00:00:00Z", &[]),
    ] {
        assert_eq!(fixture.get(&format!("/api/v1/runs?{query}")).await.each("id"), found, "{query}");
    }
    assert_eq!(fixture.get("/api/v1/runs?cause=people").await.status, 400);
    assert_eq!(fixture.get("/api/v1/action-states").await.each("runs"), [0, 1, 0]);
    assert_eq!(
        fixture.send_as(&other, Method::GET, "action-states", Value::Null).await.each("runs"),
        [0, 0, 0]
    );
}

#[tokio::test]
async fn a_schedule_that_is_run_by_hand_gives_no_secret_to_a_limited_operator() {
    let fixture = start().await;
    fixture.seed().await;
    fixture
        .apply("{kind: action, name: env, type: command, script: env, env: {KEY: {secret: ops-key}}}")
        .await;
    fixture
        .apply(
            "{kind: schedule, name: env, every: 1h, cluster: web, steps: [{action: env, target: cluster}]}",
        )
        .await;
    let web = fixture.token("web", json!({"groups": ["shop"]})).await;
    let refused = fixture.send_as(&web, Method::POST, "schedules/env/run", Value::Null).await;
    assert!(refused.status == 403 && refused.text().contains("secret `ops-key`"), "{}", refused.text());
}
