//! What saving, starting and the list of troubles say about the variables of scripts.

use serde_json::{Value, json};

use super::apply;
use crate::support::{Answer, Fixture, http, start};

const WEBHOOK_SECRET: &str = "a-secret-that-is-long-enough";

async fn seeded() -> Fixture {
    let fixture = start().await;
    fixture.seed().await;
    fixture
}

/// A job with the optional parameter `dir`.
fn job(step: Value) -> Value {
    json!({"kind": "job", "name": "release", "cluster": "web", "parameters": [{"name": "dir"}], "steps": [step]})
}

fn tidy(script: impl Into<Value>) -> Value {
    json!({"kind": "action", "name": "tidy", "type": "command", "script": script.into()})
}

async fn save(fixture: &Fixture, document: &Value) -> Answer {
    apply(fixture, "", &document.to_string()).await
}

async fn warnings_of(fixture: &Fixture, document: &Value) -> Vec<String> {
    let answer = save(fixture, document).await;
    assert_eq!(answer.status, 200, "{}", answer.text());
    warnings(&answer.json()["changes"][0])
}

fn warnings(body: &Value) -> Vec<String> {
    serde_json::from_value(body["warnings"].clone()).unwrap_or_default()
}

async fn plan(fixture: &Fixture, with: &Value) -> Answer {
    fixture.post("/api/v1/jobs/release/plan", json!({"with": with})).await
}

async fn advice(fixture: &Fixture) -> Vec<String> {
    let list = fixture.get("/api/v1/troubles").await.json();
    let troubles = Vec::from_iter(
        list["items"].as_array().unwrap().iter().filter(|trouble| trouble["check"] == "scripts"),
    );
    assert!(troubles.iter().all(|trouble| trouble["trigger"].is_null()), "advice raises no alert");
    troubles.iter().map(|trouble| trouble["message"].to_string()).collect()
}

#[track_caller]
fn assert_names_tidy(texts: &[String]) {
    assert!(
        matches!(texts, [text] if text.contains("action `tidy`") && text.contains("`$dir`")),
        "{texts:?}"
    );
}

#[tokio::test]
async fn a_start_is_refused_only_for_a_real_read() {
    let fixture = seeded().await;
    let unset = json!({});
    let empty = json!({"dir": ""});
    for (script, with, status) in [
        ("ls /srv/$dir", &unset, 422),
        ("ls /srv/$dir", &empty, 422),
        (r#"[ -z "$dir" ] || ls $dir"#, &unset, 422),
        (r#"[ -z "$dir" ] || ls $dir"#, &empty, 202),
        ("echo 'root $dir;'", &unset, 202),
        ("tail -n +$((dir + 1))", &empty, 422),
    ] {
        assert!(warnings_of(&fixture, &job(json!({"script": script}))).await.is_empty());
        let planned = plan(&fixture, with).await;
        assert_eq!(planned.status == 422, status == 422, "{script}");
        assert!(warnings(&planned.json()).is_empty(), "{script}");
        let started = fixture.post("/api/v1/jobs/release/run", json!({"with": with})).await;
        assert_eq!(started.status, status, "{script}: {}", started.text());
    }
}

#[tokio::test]
async fn a_schedule_must_give_what_its_job_reads() {
    let fixture = seeded().await;
    let reading = job(json!({"script": "ls /srv/$dir"}));
    let schedule = json!({"kind": "schedule", "name": "daily", "every": "1d", "job": "release"});
    warnings_of(&fixture, &reading).await;
    assert_eq!(save(&fixture, &schedule).await.pointers(), ["/0/with/dir"]);
    let put = fixture.put("/api/v1/schedules/daily", json!({"every": "1d", "job": "release"})).await;
    assert_eq!(put.pointers(), ["/with/dir"]);

    warnings_of(&fixture, &job(json!({"script": "echo '$dir'"}))).await;
    assert!(warnings_of(&fixture, &schedule).await.is_empty());
    assert_eq!(save(&fixture, &reading).await.status, 409);
    assert_eq!(save(&fixture, &job(json!({"script": "echo $((dir))"}))).await.status, 409);
}

#[tokio::test]
async fn a_webhook_must_give_what_its_job_reads() {
    let fixture = seeded().await;
    let mut hooked = job(json!({"script": "echo '$dir'"}));
    hooked["webhook"] = json!({"secret": WEBHOOK_SECRET});
    assert!(warnings_of(&fixture, &hooked).await.is_empty());
    hooked["steps"][0]["script"] = json!("ls /srv/$dir");
    assert_eq!(save(&fixture, &hooked).await.pointers(), ["/0/webhook/with"]);

    hooked["webhook"]["with"] = json!({"dir": "folder"});
    warnings_of(&fixture, &hooked).await;
    for (folder, status) in [("", 422), ("app", 202)] {
        let request = http().post(format!("{}/api/v1/jobs/release/webhook", fixture.url()));
        let response = request.bearer_auth(WEBHOOK_SECRET).json(&json!({"folder": folder})).send().await;
        assert_eq!(response.unwrap().status(), status);
    }
}

#[tokio::test]
async fn an_overridden_default_is_named_until_the_action_declares_the_parameter() {
    let fixture = seeded().await;
    let release = job(json!({"action": "tidy", "target": "cluster"}));
    assert!(warnings_of(&fixture, &tidy("ls ${dir:-/tmp}")).await.is_empty());
    assert_names_tidy(&warnings_of(&fixture, &release).await);
    // Also if nothing changes.
    assert_names_tidy(&warnings_of(&fixture, &release).await);
    assert_names_tidy(&advice(&fixture).await);
    assert_names_tidy(&warnings(&plan(&fixture, &json!({"dir": "/opt"})).await.json()));
    assert!(warnings(&plan(&fixture, &json!({})).await.json()).is_empty());

    let file = json!({"kind": "file", "name": "tidy.sh", "content": "ls ${dir:=/tmp}"});
    assert!(warnings_of(&fixture, &file).await.is_empty());
    let mut action = tidy(json!({"file": "tidy.sh"}));
    assert_names_tidy(&warnings_of(&fixture, &action).await);
    assert_names_tidy(&warnings_of(&fixture, &file).await);

    action["parameters"] = json!([{"name": "dir"}]);
    assert!(warnings_of(&fixture, &action).await.is_empty());
    assert!(advice(&fixture).await.is_empty());
}

#[tokio::test]
async fn a_clean_up_that_would_run_without_its_result_is_named_until_it_tests_that() {
    let fixture = seeded().await;
    let mut unguarded = tidy("ls /srv/$dir");
    unguarded["strict"] = json!(false);
    warnings_of(&fixture, &unguarded).await;
    for (when, count) in [("succeeded", 0), ("finally", 0), ("failed", 1), ("always", 1)] {
        let steps = json!([
            {"script": "mktemp -d", "result": "dir", "target": "cluster"},
            {"action": "tidy", "when": when, "target": "cluster"},
        ]);
        let schedule =
            json!({"kind": "schedule", "name": "daily", "every": "1d", "cluster": "web", "steps": steps});
        assert_eq!(warnings_of(&fixture, &schedule).await.len(), count, "{when}");
    }
    assert_names_tidy(&advice(&fixture).await);
    assert!(warnings_of(&fixture, &tidy(r#"[ -n "$dir" ] && ls /srv/$dir"#)).await.is_empty());
    assert!(advice(&fixture).await.is_empty());
    assert_names_tidy(&warnings_of(&fixture, &unguarded).await);
}
