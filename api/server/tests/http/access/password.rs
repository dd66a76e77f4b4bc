//! Users change their own password.

use reqwest::Method;
use rscaler_server::context::Limits;
use serde_json::{Value, json};

use crate::support::{ADMIN, Answer, Fixture, start, start_with};

const OLD: &str = "correct horse";
const NEW: &str = "battery staple";
const USER: &str = r#"
{kind: cluster, name: web}
---
{kind: user, name: ada, description: Night shift, labels: {team: shop}, grants: [{role: viewer, clusters: [web]}], password: "correct horse"}
"#;

async fn log_in(fixture: &Fixture, password: &str) -> Option<String> {
    let answer = fixture.post("/api/v1/login", json!({"user": "ada", "password": password})).await;
    answer.json()["token"].as_str().map(str::to_string)
}

async fn change(fixture: &Fixture, token: &str, present: &str, new: &str) -> Answer {
    fixture.send_as(token, Method::POST, "password", json!({"password": present, "new_password": new})).await
}

#[tokio::test]
async fn a_user_changes_only_the_password_and_only_this_login_goes_on() {
    let fixture = start().await;
    fixture.apply(USER).await;
    let before = fixture.get("/api/v1/users/ada").await.json();
    let own = log_in(&fixture, OLD).await.unwrap();
    let other = log_in(&fixture, OLD).await.unwrap();
    let further = fixture.send_as(&own, Method::POST, "login/token", Value::Null).await.json();
    for (present, new, pointer) in
        [("a guess", NEW, "/password"), (OLD, "short", "/new_password"), (OLD, OLD, "/new_password")]
    {
        let refused = change(&fixture, &own, present, new).await;
        assert_eq!(
            (refused.status, &refused.json()["errors"][0]["pointer"]),
            (422, &json!(pointer)),
            "{new}"
        );
    }
    assert_eq!(change(&fixture, ADMIN, OLD, NEW).await.status, 409, "a token has no password");

    assert_eq!(change(&fixture, &own, OLD, NEW).await.status, 204);
    for (token, status) in
        [(own.as_str(), 200), (other.as_str(), 401), (further["token"].as_str().unwrap(), 401)]
    {
        assert_eq!(fixture.send_as(token, Method::GET, "whoami", Value::Null).await.status, status);
    }
    assert!(log_in(&fixture, OLD).await.is_none() && log_in(&fixture, NEW).await.is_some());
    let after = fixture.get("/api/v1/users/ada").await.json();
    for field in ["role", "grants", "labels", "description"] {
        assert_eq!(after[field], before[field], "{field}");
    }
    let events = fixture.get("/api/v1/events?actor=user/ada&object=user&type=updated").await.json();
    assert_eq!(
        events["items"][0]["changes"],
        json!([{"pointer": "/password", "before": "***", "after": "***"}])
    );
}

#[tokio::test]
async fn guesses_of_the_present_password_count_as_attempts_to_log_in() {
    let fixture = start_with(Limits { attempts_per_minute: 2, ..Limits::default() }).await;
    fixture.apply(USER).await;
    let token = log_in(&fixture, OLD).await.unwrap();
    assert_eq!(change(&fixture, &token, "a guess", NEW).await.status, 422);
    assert_eq!(change(&fixture, &token, OLD, NEW).await.status, 429);
}
