//! Who may start a job: a grant that names it, and a webhook's secret.

use reqwest::Method;
use ring::hmac;
use serde_json::{Value, json};

use super::grants::expect;
use super::{ask, routes};
use crate::support::{ADMIN, Answer, Fixture, http, start};

const JOBS: &str = r#"
{kind: secret, name: db-password, value: "hunter2hunter2"}
---
{kind: action, name: install, type: command, script: "true", env: {PASSWORD: {secret: db-password}}, parameters: [{name: version, pattern: 'v[0-9]+'}]}
---
kind: job
name: release
cluster: web
parameters: [{name: version, required: true}]
steps: [{action: install, target: cluster, approve: true}]
webhook: {secret: a-long-secret, events: [push], match: {ref: "refs/tags/*"}, with: {version: ref_name}}
---
{kind: job, name: wipe, cluster: web, steps: [{action: tidy, target: cluster}]}
"#;

async fn with_jobs() -> Fixture {
    let fixture = start().await;
    fixture.seed().await;
    fixture.apply(JOBS).await;
    fixture
}

#[tokio::test]
async fn a_grant_for_a_job_starts_and_follows_it_and_does_nothing_else() {
    let fixture = with_jobs().await;
    assert_eq!(fixture.post("/api/v1/jobs/wipe/run", json!({})).await.status, 202);
    let grants = json!([{"role": "operator", "jobs": ["release"]}]);
    let ci = fixture.token("ci", json!({"grants": grants})).await;
    assert_eq!(fixture.get("/api/v1/tokens/ci").await.json()["grants"], grants);
    let none = || json!({});
    let version = || json!({"with": {"version": "v2"}});
    let posing = json!({"command": "true", "labels": "rscaler/job=release"});
    let cases = vec![
        ("POST jobs/release/plan", version(), 200),
        ("POST jobs/release/run", version(), 202),
        ("GET runs/2", Value::Null, 200),
        ("POST runs/2/approve", none(), 403),
        ("POST runs/2/cancel", none(), 202),
        ("POST runs/2/retry", none(), 202),
        ("GET runs/1", Value::Null, 403),
        ("POST runs/1/cancel", none(), 403),
        ("POST jobs/wipe/run", none(), 403),
        ("POST actions/install/run", version(), 403),
        ("POST clusters/web/run", json!({"command": "true"}), 403),
        ("POST nodes/run", json!({"command": "true", "nodes": ["web01"]}), 403),
        ("POST nodes/run", posing, 422),
        ("PATCH jobs/release", json!({"overlap": "allow"}), 403),
    ];
    expect(&fixture, &ci, cases).await;

    let of_web = fixture.token("web", json!({"grants": [{"role": "operator", "clusters": ["web"]}]})).await;
    let cases = vec![("POST jobs/wipe/run", none(), 202), ("POST jobs/release/run", version(), 403)];
    expect(&fixture, &of_web, cases).await;
    let except = |nodes: &[&str]| json!({"command": "true", "nodes": nodes});
    let cases = vec![
        ("POST nodes/run", except(&["web*", "!web02"]), 202),
        ("POST nodes/run", except(&["web01", "web02", "!web02"]), 202),
        ("POST nodes/run", except(&["web02", "!web02"]), 422),
        ("POST nodes/run", except(&["!web02"]), 422),
        ("POST nodes/run", except(&["web*", "!web09"]), 422),
        ("POST nodes/run", except(&["web*", "!wbe*"]), 422),
        ("POST nodes/run", except(&["web01", "!wbe*"]), 422),
        ("GET selected-nodes?nodes=web*,!wbe*", Value::Null, 422),
    ];
    expect(&fixture, &of_web, cases).await;

    let owner = fixture.token("owner", json!({"grants": [{"role": "admin", "clusters": ["web"]}]})).await;
    let job = |step: Value| json!({"cluster": "web", "steps": [step]});
    let secret = json!({"secret": "db-password"});
    let cases = vec![
        ("PUT jobs/own", job(json!({"script": secret, "target": "cluster"})), 403),
        ("PUT jobs/own", job(json!({"script": "true", "with": {"a": secret}, "target": "cluster"})), 403),
        ("PUT jobs/own", job(json!({"script": "true", "target": {"labels": "role=db"}})), 403),
        ("PUT jobs/own", job(json!({"verify": "up", "target": {"labels": "role=db"}})), 403),
        ("PUT jobs/own", job(json!({"script": "true", "sudo": true, "target": "cluster"})), 201),
    ];
    expect(&fixture, &owner, cases).await;
    let rotate = "{kind: job, name: rotate, steps: [{script: make-key, result: key, secret: true, target: {node: web02}},
                                                    {script: 'use $key', target: {labels: role=keeper}}]}";
    fixture.apply(rotate).await;
    expect(&fixture, &owner, vec![("PATCH nodes/web01", json!({"labels": {"role": "keeper"}}), 403)]).await;
    let admin = json!({"name": "root", "grants": [{"role": "admin", "jobs": ["release"]}]});
    assert_eq!(fixture.post("/api/v1/tokens", admin).await.pointers(), ["/grants/0/role"]);
    let no_job = json!({"name": "none", "grants": [{"role": "operator", "clusters": ["web"], "jobs": []}]});
    assert_eq!(fixture.post("/api/v1/tokens", no_job).await.status, 422, "it would allow all, not nothing");
}

#[tokio::test]
async fn a_grant_for_a_job_shows_only_what_the_job_uses() {
    let fixture = with_jobs().await;
    let more = "- {kind: file, name: restart.sh, content: 'true'}
- {kind: job, name: restart, cluster: web, steps: [{script: {file: restart.sh}, target: node}]}
- {kind: file, name: vault, content: vault}
- {kind: secret, name: vault, value: hunter4hunter4}
- {kind: action, name: vault, type: command, script: {file: vault}, env: {A: {secret: db-password}}}
- {kind: project, name: vault}
- {kind: dashboard, name: vault, rows: [{panels: [{type: number, queries: [{expr: queue}]}]}]}
- {kind: backup-plan, name: vault, every: 1d}";
    fixture.apply(more).await;
    let ci =
        fixture.token("ci", json!({"grants": [{"role": "operator", "jobs": ["release", "restart"]}]})).await;
    let reads = routes().into_iter().filter(|(method, _, role, _)| method == Method::GET && role.is_some());
    // The events have the refusals of this test.
    for (_, template, _, _) in reads.filter(|(_, template, _, _)| !template.ends_with("/events")) {
        let path = template.replace("{name}", "vault");
        let answer = ask(&fixture, &Method::GET, &path, Some(&ci)).await;
        let is_discreet = path == template && !answer.text().contains("vault");
        assert!(answer.status >= 400 || is_discreet, "{path}: {}", answer.text());
    }
    let used = ["actions/install", "secrets/db-password", "files/restart.sh/content", "peers"]
        .map(|path| (path, 200));
    let others = ["settings", "backups", "samples/usage", "ssh-profiles/ops"].map(|path| (path, 403));
    for (path, status) in used.into_iter().chain(others) {
        assert_eq!(fixture.send_as(&ci, Method::GET, path, Value::Null).await.status, status, "{path}");
    }
    let users =
        fixture.send_as(&ci, Method::GET, "references?kind=secret&name=db-password", Value::Null).await;
    assert_eq!(users.each("name"), [json!("install")]);
    let plan = fixture.send_as(&ci, Method::POST, "jobs/restart/plan", json!({})).await;
    assert!(plan.text().contains("has web01, web02"), "{}", plan.text());
}

async fn push(fixture: &Fixture, secret: &str, [event, id]: [&str; 2], body: String) -> Answer {
    let signature = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes()), body.as_bytes());
    let request = http().post(format!("{}/api/v1/jobs/release/webhook", fixture.url()));
    let request = request.header("X-GitHub-Event", event).header("X-GitHub-Delivery", id);
    let request = request.header("X-Hub-Signature-256", format!("sha256={}", hex::encode(signature)));
    Answer::read(request.header("Content-Type", "application/json").body(body).send().await.unwrap()).await
}

#[tokio::test]
async fn a_webhook_starts_one_run_for_each_selected_delivery_that_knows_the_secret() {
    let fixture = with_jobs().await;
    let body = |reference: &str| json!({"ref": reference, "commits": "x".repeat(100_000)}).to_string();
    let large = json!({"ref": "refs/heads/main", "commits": "x".repeat(1_400_000)}).to_string();
    let secret = "a-long-secret";
    for (secret, headers, body, status, field) in [
        ("another", ["push", "1"], body("refs/tags/v2"), 401, "detail"),
        (secret, ["ping", "2"], "{}".to_string(), 200, "ignored"),
        (secret, ["issues", "3"], body("refs/tags/v2"), 200, "ignored"),
        (secret, ["push", "4"], body("refs/heads/main"), 200, "ignored"),
        (secret, ["push", "large"], large, 200, "ignored"),
        (
            secret,
            ["push", "gone"],
            json!({"ref": "refs/tags/v1", "deleted": true}).to_string(),
            200,
            "ignored",
        ),
        (secret, ["push", "5"], body("refs/tags/v2;reboot"), 422, "detail"),
        (secret, ["push", "6"], body("refs/tags/v2"), 202, "runs"),
        (secret, ["push", "6"], body("refs/tags/v2"), 200, "repeated"),
    ] {
        let answer = push(&fixture, secret, headers, body).await;
        assert!(
            answer.status == status && answer.json()[field] != json!([]),
            "{headers:?}: {}",
            answer.text()
        );
    }
    let runs = fixture.get("/api/v1/runs?job=release&cause=webhook").await;
    assert_eq!(runs.each("started_with"), [json!({"with": {"version": "v2"}})]);
    assert_eq!(fixture.get("/api/v1/jobs/release").await.json()["webhook"]["secret"], json!({"set": true}));
}

#[tokio::test]
async fn an_alert_that_is_resolved_fills_no_parameter() {
    let fixture = with_jobs().await;
    let webhook = json!({"events": null, "match": null, "with": {"version": "alerts.0.labels.version"}});
    assert_eq!(
        fixture.send_as(ADMIN, Method::PATCH, "jobs/release", json!({"webhook": webhook})).await.status,
        200
    );
    let alert = |status, version| json!({"status": status, "labels": {"version": version}});
    let group = json!({"groupKey": "{}", "status": "firing", "alerts": [alert("resolved", "v1"), alert("firing", "v2")]});
    assert_eq!(push(&fixture, "a-long-secret", ["", ""], group.to_string()).await.status, 202);
    assert_eq!(fixture.get("/api/v1/runs").await.each("started_with"), [json!({"with": {"version": "v2"}})]);
}
