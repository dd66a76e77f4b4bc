//! What a grant for a release job can install, and where. The clusters `staging` and `live` have no hosts, so a release ends at once.

use serde_json::{Value, json};

use super::grants::expect;
use crate::support::{ADMIN, Fixture, start};

const DOCUMENTS: &str = r#"
{kind: cluster, name: staging, labels: {team: shop}}
---
{kind: cluster, name: live}
---
{kind: secret, name: key, value: "a-long-secret"}
---
{kind: action, name: install, type: command, script: "install", env: {KEY: {secret: key}}, parameters: [{name: version}]}
---
{kind: job, name: ship, release: true, parameters: [{name: version}], steps: [{action: install, target: cluster}, {script: "restart"}]}
---
{kind: job, name: hotfix, release: true, steps: [{script: "patch"}]}
"#;
const ROLLBACK: &str = "POST clusters/live/releases/rollback";
const PROMOTE: &str = "POST clusters/live/releases/promote";
const SHIP: &str = "POST jobs/ship/run";

/// Each cluster has the releases 1 and 2, with the versions `1.0` and `2.0`. They are the runs 1 to 4.
async fn with_releases() -> Fixture {
    let fixture = start().await;
    fixture.apply(DOCUMENTS).await;
    for cluster in ["live", "staging"] {
        for version in ["1.0", "2.0"] {
            expect(&fixture, ADMIN, vec![(SHIP, release_of(version, cluster), 202)]).await;
        }
    }
    fixture
}

fn release_of(version: &str, cluster: &str) -> Value {
    json!({"cluster": cluster, "with": {"version": version}})
}

async fn token(fixture: &Fixture, name: &str, grant: Value) -> String {
    let mut grant = grant;
    grant["role"] = json!("operator");
    fixture.token(name, json!({"grants": [grant]})).await
}

#[tokio::test]
async fn a_job_token_installs_only_releases_that_the_job_could_make_today() {
    let steps = |second: Value| json!({"steps": [{"action": "install", "target": "cluster"}, second]});
    let narrowed = json!({"parameters": [{"name": "version", "pattern": "2[.].*"}]});
    let added = json!({"steps": [{"action": "install", "target": "cluster"}, {"script": "restart"}, {"script": "scan"}]});
    // The statuses are those of the releases 1 and 2.
    let edits = [
        ("PATCH jobs/ship", json!({"description": "Ships the shop", "batch": 1}), [202, 202]),
        (
            "PATCH jobs/ship",
            json!({"parameters": [{"name": "version"}, {"name": "ticket", "default": "none"}]}),
            [202, 202],
        ),
        ("PATCH actions/install", json!({"timeout": "20m"}), [202, 202]),
        ("PATCH jobs/ship", narrowed.clone(), [403, 202]),
        ("PATCH actions/install", narrowed, [403, 202]),
        ("PATCH jobs/ship", json!({"parameters": []}), [403, 403]),
        ("PATCH jobs/ship", json!({"steps": [{"action": "install", "target": "cluster"}]}), [403, 403]),
        ("PATCH jobs/ship", added, [403, 403]),
        ("PATCH jobs/ship", steps(json!({"script": "reload"})), [403, 403]),
        ("PATCH jobs/ship", steps(json!({"script": "restart", "sudo": true})), [403, 403]),
        ("PATCH jobs/ship", steps(json!({"script": "restart", "target": {"cluster": "live"}})), [403, 403]),
        ("PATCH actions/install", json!({"script": "install --verify"}), [403, 403]),
    ];
    for (request, edit, statuses) in edits {
        let fixture = with_releases().await;
        let ci = token(&fixture, "ci", json!({"jobs": ["ship"]})).await;
        let gains_batches = edit.get("batch").is_some();
        expect(&fixture, ADMIN, vec![(request, edit.clone(), 200)]).await;
        println!("after {request} {edit}");
        for (number, status) in (1..).zip(statuses) {
            let mut cases = vec![(ROLLBACK, json!({"to": number}), status)];
            if !gains_batches {
                cases.push((PROMOTE, json!({"from": "staging", "release": number}), status));
            }
            expect(&fixture, &ci, cases).await;
        }
        expect(&fixture, ADMIN, vec![(ROLLBACK, json!({"to": 1}), 202)]).await;
    }
}

#[tokio::test]
async fn a_job_token_cannot_repeat_the_rollback_of_an_operator_to_removed_steps() {
    let fixture = with_releases().await;
    let ci = token(&fixture, "ci", json!({"jobs": ["ship"]})).await;
    expect(&fixture, &ci, vec![(ROLLBACK, json!({"to": 1}), 202), ("POST runs/5/retry", json!({}), 202)])
        .await;
    let edit = ("PATCH jobs/ship", json!({"steps": [{"action": "install", "target": "cluster"}]}), 200);
    expect(&fixture, ADMIN, vec![edit, (ROLLBACK, json!({"to": 2}), 202)]).await;
    let refusal = fixture.send_as(&ci, reqwest::Method::POST, "runs/7/retry", json!({})).await;
    assert_eq!(refusal.status, 403, "{}", refusal.text());
    assert!(refusal.text().contains("has other steps than the job has now"), "{}", refusal.text());
    expect(&fixture, ADMIN, vec![("POST runs/7/retry", json!({}), 202)]).await;
}

#[tokio::test]
async fn a_job_token_cannot_repeat_a_run_whose_action_was_edited() {
    for (edit, status) in [
        (json!({"timeout": "20m"}), 202),
        (json!({"parameters": [{"name": "version", "pattern": "2[.].*"}]}), 403),
        (json!({"script": "install --verify"}), 403),
    ] {
        let fixture = with_releases().await;
        let ci = token(&fixture, "ci", json!({"jobs": ["ship"]})).await;
        expect(&fixture, ADMIN, vec![("PATCH actions/install", edit, 200)]).await;
        expect(&fixture, &ci, vec![("POST runs/1/retry", json!({}), status)]).await;
        expect(&fixture, ADMIN, vec![("POST runs/1/retry", json!({}), 202)]).await;
    }
}

#[tokio::test]
async fn a_job_token_does_not_run_a_step_on_all_hosts_after_it_was_moved_into_the_batches() {
    let fixture = with_releases().await;
    let ci = token(&fixture, "ci", json!({"jobs": ["ship"]})).await;
    let job =
        |runs: &str| json!({"batch": 1, "steps": [{"script": "restart", "runs": runs}, {"script": "check"}]});
    expect(
        &fixture,
        ADMIN,
        vec![("PATCH jobs/ship", job("once"), 200), (SHIP, release_of("3.0", "live"), 202)],
    )
    .await;
    expect(&fixture, &ci, vec![(ROLLBACK, json!({"to": 3}), 202)]).await;
    expect(&fixture, ADMIN, vec![("PATCH jobs/ship", job("in-batches"), 200)]).await;
    expect(&fixture, &ci, vec![(ROLLBACK, json!({"to": 3}), 403)]).await;
}

#[tokio::test]
async fn the_operator_of_a_cluster_still_rolls_back_past_an_edit() {
    let fixture = with_releases().await;
    let job = |script: &str| json!({"cluster": "live", "steps": [{"script": script}]});
    let edits = vec![
        ("PATCH jobs/hotfix", job("patch"), 200),
        ("POST jobs/hotfix/run", json!({}), 202),
        ("PATCH jobs/hotfix", job("patch --more"), 200),
    ];
    expect(&fixture, ADMIN, edits).await;
    let grants =
        json!([{"role": "operator", "clusters": ["live"]}, {"role": "operator", "jobs": ["hotfix"]}]);
    let operator = fixture.token("team", json!({"grants": grants})).await;
    expect(&fixture, &operator, vec![(ROLLBACK, json!({"to": 3}), 202)]).await;
}

#[tokio::test]
async fn a_job_token_lists_the_releases_of_its_job_alone() {
    let fixture = with_releases().await;
    expect(&fixture, ADMIN, vec![("POST jobs/hotfix/run", json!({"cluster": "live"}), 202)]).await;
    let ci = token(&fixture, "ci", json!({"jobs": ["ship"]})).await;
    let listed =
        fixture.send_as(&ci, reqwest::Method::GET, "clusters/live/releases", Value::Null).await.json();
    let numbers = Vec::from_iter(listed["items"].as_array().unwrap().iter().map(|entry| &entry["number"]));
    assert_eq!(numbers, [2, 1]);
    expect(&fixture, ADMIN, vec![("PATCH jobs/ship", json!({"cluster": "staging"}), 200)]).await;
    expect(&fixture, &ci, vec![("GET clusters/live/releases", Value::Null, 403)]).await;
}

#[tokio::test]
async fn a_grant_for_a_job_and_a_cluster_releases_into_that_cluster_only() {
    let fixture = with_releases().await;
    let ci = token(&fixture, "ci", json!({"jobs": ["ship"], "clusters": ["live"]})).await;
    let cases = vec![
        (SHIP, release_of("3.0", "live"), 202),
        ("POST jobs/ship/plan", release_of("3.0", "live"), 200),
        ("GET runs/5", Value::Null, 200),
        ("POST runs/5/retry", json!({}), 202),
        (ROLLBACK, json!({"to": 1}), 202),
        (PROMOTE, json!({"from": "staging"}), 202),
        ("GET clusters/live/releases", Value::Null, 200),
        ("GET jobs/ship", Value::Null, 200),
        ("GET actions/install", Value::Null, 200),
        (SHIP, release_of("3.0", "staging"), 403),
        (SHIP, json!({"with": {"version": "3.0"}}), 403),
        ("POST jobs/ship/plan", release_of("3.0", "staging"), 403),
        ("POST jobs/hotfix/run", json!({"cluster": "live"}), 403),
        ("POST clusters/staging/releases/rollback", json!({"to": 1}), 403),
        ("POST clusters/staging/releases/promote", json!({"from": "live"}), 403),
        ("GET clusters/staging/releases", Value::Null, 403),
        ("GET runs/4", Value::Null, 403),
        ("POST runs/4/retry", json!({}), 403),
        ("PATCH jobs/ship", json!({"batch": 1}), 403),
    ];
    expect(&fixture, &ci, cases).await;

    expect(&fixture, ADMIN, vec![(SHIP, release_of("4.0", "staging"), 202)]).await;
    let states = fixture.send_as(&ci, reqwest::Method::GET, "job-states", Value::Null).await.json();
    assert_eq!(states["items"][0]["name"], "ship");
    assert_eq!(states["items"][0]["last_run"], Value::Null);
}

#[tokio::test]
async fn each_target_must_match_a_grant_for_a_job_and_a_cluster() {
    let fixture = with_releases().await;
    fixture.seed().await;
    let grants = json!([
        {"role": "operator", "jobs": ["ship"], "clusters": ["live"]},
        {"role": "operator", "clusters": ["web"]},
    ]);
    let ci = fixture.token("ci", json!({"grants": grants})).await;
    for (target, status) in [
        (json!({"cluster": "${cluster.name}", "labels": "role=cache"}), 200),
        (json!({"cluster": "staging"}), 403),
        (json!({"cluster": "web"}), 403),
        (json!({"node": "web01"}), 403),
        (json!({"node": "$version"}), 403),
        (json!({"labels": "role=cache"}), 403),
    ] {
        let steps = json!({"steps": [{"script": "install"}, {"script": "flush", "target": target, "runs": "once", "on_rollback": "skip"}]});
        expect(&fixture, ADMIN, vec![("PATCH jobs/ship", steps, 200)]).await;
        expect(&fixture, &ci, vec![("POST jobs/ship/plan", release_of("web01", "live"), status)]).await;
    }
}

#[tokio::test]
async fn no_other_grant_starts_a_job_that_has_no_cluster() {
    let fixture = with_releases().await;
    let grants = [
        json!([{"role": "operator", "clusters": ["staging"], "secrets": true}]),
        json!([{"role": "operator", "jobs": ["hotfix"], "labels": "team=shop"}]),
        json!([{"role": "viewer", "jobs": ["hotfix"], "clusters": ["staging"]}, {"role": "operator", "clusters": ["staging"]}]),
        json!([{"role": "operator", "jobs": ["hotfix"], "clusters": ["staging"], "labels": "team=other"}]),
    ];
    expect(&fixture, ADMIN, vec![("POST jobs/hotfix/run", json!({"cluster": "staging"}), 202)]).await;
    for (number, grants) in grants.into_iter().enumerate() {
        let other = fixture.token(&format!("other{number}"), json!({"grants": grants})).await;
        let cases = vec![
            ("POST jobs/hotfix/run", json!({"cluster": "staging"}), 403),
            ("POST clusters/staging/releases/rollback", json!({"to": 3}), 403),
        ];
        expect(&fixture, &other, cases).await;
    }
}

#[tokio::test]
async fn a_job_token_runs_only_the_projects_own_ref_and_those_that_the_job_names() {
    let fixture = start().await;
    fixture
        .apply(
            r#"
{kind: cluster, name: web}
---
{kind: project, name: shop, repository: "https://git.example.org/shop.git", ref: main}
---
{kind: action, name: site, type: puppet, project: shop, path: site.pp}
---
{kind: job, name: ship, cluster: web, steps: [{action: site, target: cluster}]}
"#,
        )
        .await;
    let ci = token(&fixture, "ci", json!({"jobs": ["ship"]})).await;
    let of_cluster = token(&fixture, "team", json!({"clusters": ["web"]})).await;
    let at = |reference: &str, status| (SHIP, json!({"ref": reference}), status);
    expect(&fixture, &of_cluster, vec![at("proposal", 202)]).await;
    let retry = ("POST runs/1/retry", json!({}), 403);
    expect(&fixture, &ci, vec![retry, at("proposal", 403), at("refs/pull/1/head", 403), at("main", 202)])
        .await;

    expect(&fixture, ADMIN, vec![("PATCH jobs/ship", json!({"refs": ["v*"]}), 200)]).await;
    expect(&fixture, &ci, vec![at("v2", 202), at("proposal", 403)]).await;
}
