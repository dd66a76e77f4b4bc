//! Which release a rollback or a promotion chooses, and who may start it. The clusters have no hosts, so a release ends at once.

use reqwest::Method;
use serde_json::{Value, json};

use super::grants::expect;
use crate::support::{ADMIN, Fixture, start};

const DOCUMENTS: &str = r#"
{kind: cluster, name: staging}
---
{kind: cluster, name: live}
---
{kind: secret, name: staging-key, value: "staging-staging", labels: {cluster: staging}}
---
{kind: secret, name: live-key, value: "live-live-live"}
---
{kind: job, name: ship, release: true, parameters: [{name: version}, {name: key, secret: true}], steps: [{script: "true"}]}
---
{kind: job, name: hotfix, release: true, steps: [{script: "true", approve: true}]}
"#;
const ROLLBACK: &str = "POST clusters/live/releases/rollback";
const PROMOTE: &str = "POST clusters/live/releases/promote";

async fn with_clusters() -> Fixture {
    let fixture = start().await;
    fixture.apply(DOCUMENTS).await;
    fixture
}

async fn ship(fixture: &Fixture, cluster: &str, with: Value) {
    expect(fixture, ADMIN, vec![("POST jobs/ship/run", json!({"cluster": cluster, "with": with}), 202)])
        .await;
}

async fn history(fixture: &Fixture) -> Value {
    fixture.get("/api/v1/clusters/live/releases").await.json()["items"].clone()
}

#[tokio::test]
async fn a_second_rollback_needs_a_number_and_each_needs_the_right_to_the_job() {
    let fixture = with_clusters().await;
    for version in ["1", "2", "3"] {
        ship(&fixture, "live", json!({"version": version})).await;
    }
    let other = fixture.token("other", json!({"grants": [{"role": "operator", "jobs": ["hotfix"]}]})).await;
    expect(&fixture, &other, vec![(ROLLBACK, json!({}), 403)]).await;
    let ci = fixture.token("ci", json!({"grants": [{"role": "operator", "jobs": ["ship"]}]})).await;
    for (number, body) in [(2, json!({})), (1, json!({"to": 1}))] {
        expect(&fixture, &ci, vec![(ROLLBACK, body, 202), (ROLLBACK, json!({}), 409)]).await;
        let newest = &history(&fixture).await[0];
        assert_eq!(newest["with"]["version"], number.to_string());
        assert_eq!(newest["source"], json!({"type": "rollback", "cluster": "live", "number": number}));
        assert_eq!(newest["state"], "wanted");
    }
    let cases = vec![
        (ROLLBACK, json!({}), 409),
        (ROLLBACK, json!({"to": 9}), 404),
        (ROLLBACK, json!({"to": 3}), 202),
    ];
    expect(&fixture, &ci, cases).await;
}

#[tokio::test]
async fn a_rollback_past_the_release_of_another_job_warns() {
    let fixture = with_clusters().await;
    fixture.apply("{kind: job, name: patch, cluster: live, release: true, steps: [{script: install}]}").await;
    ship(&fixture, "live", json!({"version": "1"})).await;
    expect(&fixture, ADMIN, vec![("POST jobs/patch/run", json!({}), 202)]).await;
    ship(&fixture, "live", json!({"version": "3"})).await;
    for (number, warns) in [(1, true), (3, false)] {
        let plan = fixture.post("/api/v1/clusters/live/releases/rollback/plan", json!({"to": number})).await;
        assert_eq!(plan.text().contains("release 2 of job `patch` is newer"), warns, "{}", plan.text());
    }
    let job = fixture.get("/api/v1/clusters/live/releases").await.each("job").remove(0);
    let ci = fixture
        .token("only-ship", json!({"grants": [{"role": "operator", "jobs": [job], "clusters": ["live"]}]}))
        .await;
    for (number, words) in [(1, "release 2 of another job is newer"), (2, "for another job")] {
        let path = "clusters/live/releases/rollback/plan";
        let answer = fixture.send_as(&ci, reqwest::Method::POST, path, json!({"to": number})).await.text();
        assert!(answer.contains(words) && !answer.contains("`patch`"), "{answer}");
    }
    let refusal = async |job| {
        fixture.send_as(&ci, reqwest::Method::POST, &format!("jobs/{job}/run"), json!({})).await.json()
    };
    assert_eq!(refusal("patch").await["detail"], refusal("nothing").await["detail"]);
}

#[tokio::test]
async fn a_promotion_takes_the_secrets_of_its_destination() {
    let fixture = with_clusters().await;
    ship(&fixture, "staging", json!({"version": "1", "key": {"secret": "staging-key"}})).await;
    let cases = [
        (json!({}), 422),
        (json!({"key": "typed-typed"}), 422),
        (json!({"key": {"secret": "staging-key"}}), 409),
        (json!({"key": {"secret": "live-key"}, "other": "9"}), 422),
        (json!({"key": {"secret": "live-key"}}), 202),
    ];
    let cases = cases.map(|(with, status)| (PROMOTE, json!({"from": "staging", "with": with}), status));
    expect(&fixture, ADMIN, cases.into()).await;

    ship(&fixture, "staging", json!({"version": "2", "key": {"secret": "staging-key"}})).await;
    let plan = fixture.post("/api/v1/clusters/live/releases/promote/plan", json!({"from": "staging"})).await;
    assert_eq!(
        plan.json()["plan"]["steps"][0]["with"],
        json!({"version": "2", "key": {"secret": "live-key"}})
    );
}

#[tokio::test]
async fn history_blocks_no_deletion_and_says_what_it_has_lost() {
    let fixture = with_clusters().await;
    ship(&fixture, "live", json!({"version": "1", "key": {"secret": "live-key"}})).await;
    ship(&fixture, "live", json!({"version": "2"})).await;
    let deleted = fixture.send_as(ADMIN, Method::DELETE, "secrets/live-key", Value::Null).await;
    assert!(deleted.status < 300, "{}", deleted.text());
    assert_eq!(history(&fixture).await[1]["missing"], json!(["secret `live-key`"]));
    expect(&fixture, ADMIN, vec![(ROLLBACK, json!({}), 409)]).await;
}

#[tokio::test]
async fn a_release_waits_for_the_other_releases_of_its_cluster() {
    let fixture = with_clusters().await;
    let live = json!({"cluster": "live"});
    let open = fixture.post("/api/v1/jobs/hotfix/run", live.clone()).await.json()["run"].clone();
    expect(&fixture, ADMIN, vec![("PATCH jobs/hotfix", json!({"overlap": "allow"}), 422)]).await;
    let plan = fixture.post("/api/v1/jobs/ship/plan", live).await;
    assert_eq!(plan.json()["open_runs"], json!([open]));
}

#[tokio::test]
async fn a_promotion_to_other_hosts_needs_the_right_to_the_destinations_secrets() {
    let fixture = with_clusters().await;
    let job = json!({
        "parameters": [{"name": "shard"}, {"name": "key", "secret": true}],
        "steps": [{"script": "true", "target": {"cluster": "${cluster.name}", "nodes": ["$shard-*"]}, "on_rollback": "skip"}, {"script": "true"}],
    });
    expect(&fixture, ADMIN, vec![("PATCH jobs/ship", job, 200)]).await;
    ship(&fixture, "staging", json!({"shard": "a"})).await;
    ship(&fixture, "live", json!({"shard": "b", "key": {"secret": "live-key"}})).await;
    let ci = fixture.token("ci", json!({"grants": [{"role": "operator", "jobs": ["ship"]}]})).await;
    for (token, shard, status) in [(ci.as_str(), "b", 202), (ci.as_str(), "c", 403), (ADMIN, "c", 202)] {
        expect(
            &fixture,
            token,
            vec![(PROMOTE, json!({"from": "staging", "with": {"shard": shard}}), status)],
        )
        .await;
    }
}

#[tokio::test]
async fn a_promotion_does_not_migrate_the_database_of_its_source() {
    let fixture = with_clusters().await;
    fixture.seed().await;
    fixture.apply("{kind: cluster, name: test-db}").await;
    // Nothing runs tasks here, so the release must be able to end without this step.
    let migration = json!({"script": "migrate", "target": {"cluster": "test-db"}, "when": "failed"});
    let edits = vec![
        ("PATCH jobs/ship", json!({"steps": [{"script": "true"}, migration]}), 200),
        ("PATCH clusters/staging", json!({"labels": {"database": "test-db"}}), 200),
    ];
    expect(&fixture, ADMIN, edits).await;
    ship(&fixture, "staging", json!({"version": "1"})).await;
    fixture.apply("{kind: node, name: db7, cluster: test-db, hostname: 10.0.7.1, ssh_profile: ops}").await;
    for (database, status) in [("live-db", 409), ("test-db", 202)] {
        let label = ("PATCH clusters/live", json!({"labels": {"database": database}}), 200);
        expect(&fixture, ADMIN, vec![label, (PROMOTE, json!({"from": "staging"}), status)]).await;
    }
}

#[tokio::test]
async fn a_release_that_is_under_way_is_listed_and_stops_the_promotion_of_the_one_before() {
    let fixture = with_clusters().await;
    ship(&fixture, "staging", json!({"version": "1"})).await;
    let job = json!({"steps": [{"script": "true", "approve": true}]});
    expect(&fixture, ADMIN, vec![("PATCH jobs/ship", job, 200)]).await;
    let started = fixture.post("/api/v1/jobs/ship/run", json!({"cluster": "staging"})).await.json();
    let listed = fixture.get("/api/v1/clusters/staging/releases").await.json();
    assert_eq!(listed["items"][0]["open_runs"], json!([started["run"]]));
    let cases = vec![
        (PROMOTE, json!({"from": "staging"}), 409),
        (PROMOTE, json!({"from": "staging", "release": 1}), 202),
    ];
    expect(&fixture, ADMIN, cases).await;
}

#[tokio::test]
async fn a_promotion_shows_the_present_values_and_carries_none_that_belongs_to_its_source() {
    let fixture = with_clusters().await;
    let parameters =
        json!([{"name": "version"}, {"name": "stage", "choices": ["test", "live"], "default": "test"}]);
    expect(&fixture, ADMIN, vec![("PATCH jobs/ship", json!({"parameters": parameters}), 200)]).await;
    ship(&fixture, "live", json!({"version": "1", "stage": "live"})).await;
    ship(&fixture, "staging", json!({"version": "2"})).await;
    let plan = async |with: Value| {
        fixture
            .post("/api/v1/clusters/live/releases/promote/plan", json!({"from": "staging", "with": with}))
            .await
    };
    let carried = plan(json!({})).await;
    assert_eq!(carried.json()["present"], json!({"version": "1", "stage": "live"}));
    assert!(carried.text().contains("changes `stage` and `version`"), "{}", carried.text());
    let expected = json!({"version": "2", "stage": "live"});
    assert_eq!(plan(json!({"stage": "live"})).await.json()["with"], expected);
    assert_eq!(plan(json!({"stage": "other"})).await.status, 422);

    let edits = [(json!(["stag"]), 422), (json!(["stage"]), 200)];
    expect(
        &fixture,
        ADMIN,
        edits.map(|(names, status)| ("PATCH jobs/ship", json!({"per_cluster": names}), status)).into(),
    )
    .await;
    expect(&fixture, ADMIN, vec![(PROMOTE, json!({"from": "staging"}), 202)]).await;
    assert_eq!(history(&fixture).await[0]["with"], expected);
    ship(&fixture, "live", json!({"version": "3"})).await;
    assert_eq!(history(&fixture).await[0]["with"], json!({"version": "3", "stage": "live"}));
}

#[tokio::test]
async fn another_value_in_a_promotion_needs_the_right_to_the_destinations_secrets() {
    let fixture = with_clusters().await;
    ship(&fixture, "staging", json!({"version": "2"})).await;
    ship(&fixture, "live", json!({"version": "1", "key": {"secret": "live-key"}})).await;
    let ci = fixture.token("ci", json!({"grants": [{"role": "operator", "jobs": ["ship"]}]})).await;
    let cases = [("9", 403), ("2", 202)]
        .map(|(version, status)| (PROMOTE, json!({"from": "staging", "with": {"version": version}}), status));
    expect(&fixture, &ci, cases.into()).await;
}

#[tokio::test]
async fn a_run_is_refused_at_the_database_of_another_stage() {
    let fixture = with_clusters().await;
    fixture
        .apply(
            "{kind: cluster, name: live, labels: {database: live-db}}\n---\n{kind: cluster, name: live-db}\n---\n\
             {kind: ssh-profile, name: ops, user: ops, password: password-password}\n---\n\
             {kind: node, name: db01, cluster: live-db, hostname: db01.invalid, ssh_profile: ops}",
        )
        .await;
    for target in [json!({"cluster": "live-db"}), json!({"node": "db01"})] {
        let steps =
            json!([{"script": "migrate", "target": target, "on_rollback": "skip"}, {"script": "install"}]);
        expect(&fixture, ADMIN, vec![("PATCH jobs/ship", json!({"steps": steps}), 200)]).await;
        for (cluster, status) in [("staging", 422), ("live", 200)] {
            let plan = fixture.post("/api/v1/jobs/ship/plan", json!({"cluster": cluster})).await;
            let is_explained = plan.text().contains("the `database` of cluster `live`");
            assert!(plan.status == status && is_explained == (status == 422), "{}", plan.text());
        }
    }
}

#[tokio::test]
async fn the_numbers_of_verify_are_checked_before_a_host_is_changed() {
    let fixture = with_clusters().await;
    let save = async |step: Value| {
        fixture
            .send_as(ADMIN, Method::PATCH, "jobs/ship", json!({"steps": [{"script": "install"}, step]}))
            .await
    };
    for (condition, status) in [("up >= $key", 422), ("up >= $typo", 422), ("up >= $version", 200)] {
        assert_eq!(save(json!({"verify": condition})).await.status, status, "{condition}");
    }
    let plan = fixture
        .post("/api/v1/jobs/ship/plan", json!({"cluster": "live", "with": {"version": "1 or 2"}}))
        .await;
    assert!(plan.status == 422 && plan.text().contains("must be a number"), "{}", plan.text());
}
