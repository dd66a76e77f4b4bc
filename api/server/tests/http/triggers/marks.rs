//! The firings, releases and scaling that dashboards mark.

use reqwest::Method;
use serde_json::{Value, json};

use crate::support::{ADMIN, Fixture, start};

const MORE: &str = r#"
{kind: cluster, name: db}
---
{kind: node, name: db01, cluster: db, hostname: 10.0.1.1, ssh_profile: ops}
---
{kind: counter, name: locks, type: push, clusters: ["*"]}
---
{kind: trigger, name: one-host, cluster: web, for: 0s, per: node, when: [{counter: locks, op: ">", threshold: 4}]}
---
{kind: trigger, name: whole-db, cluster: db, for: 0s, per: trigger, when: [{counter: locks, op: ">", threshold: 4}]}
---
{kind: action, name: install, type: command, script: "true", parameters: [{name: version}, {name: key, secret: true}]}
---
kind: job
name: ship
cluster: web
release: true
parameters: [{name: version}, {name: key, secret: true}]
steps: [{action: install, target: cluster}]
"#;

/// A firing on `web01` and one on `db`, a release and another job on `web`, and then `web` grows.
async fn eventful() -> Fixture {
    let fixture = start().await;
    fixture.seed().await;
    fixture.apply(MORE).await;
    let sample = |node: &str| json!({"samples": [{"counter": "locks", "node": node, "v": 9}]});
    for (path, body) in [
        ("samples", sample("web01")),
        ("samples", sample("db01")),
        ("jobs/clean/run", json!({})),
        ("jobs/ship/run", json!({"with": {"version": "v2", "key": {"secret": "ops-key"}}})),
        ("clusters/web/scale", json!({"desired": 3})),
    ] {
        let answer = fixture.send_as(ADMIN, Method::POST, path, body).await;
        assert!(answer.status < 300, "{path}: {}", answer.text());
    }
    fixture
}

#[tokio::test]
async fn marks_are_those_of_the_asked_hosts_clusters_types_and_times() {
    let fixture = eventful().await;
    for (query, names) in [
        ("", &["web", "ship", "whole-db", "one-host"][..]),
        ("cluster=web", &["web", "ship", "one-host"]),
        ("cluster=db,No%20name", &["whole-db"]),
        ("node=web01", &["web", "ship", "one-host"]),
        ("cluster=web&node=web02", &["web", "ship"]),
        ("node=10.0.1.1", &["whole-db"]),
        ("node=stranger", &[]),
        ("type=firing,release&cluster=web", &["ship", "one-host"]),
        ("to=-1h", &[]),
        ("from=-1h&limit=1", &["web"]),
    ] {
        let answer = fixture.get(&format!("/api/v1/marks?{query}")).await;
        assert_eq!(answer.each("name"), names, "{query}: {}", answer.text());
        assert_eq!(answer.json()["next"].is_string(), query.contains("limit"), "{query}");
    }
    let release = &fixture.get("/api/v1/marks?type=release").await.json()["items"][0];
    assert_eq!(release["message"], "release of `ship` version=v2 to cluster `web`");
    assert_eq!(release["state"], "running");
    assert_eq!(fixture.get("/api/v1/marks?type=runs").await.status, 400);
}

#[tokio::test]
async fn a_viewer_of_one_cluster_gets_no_marks_of_another() {
    let fixture = eventful().await;
    let token = fixture.token("dba", json!({"grants": [{"role": "viewer", "clusters": ["db"]}]})).await;
    for (path, names) in [("marks", &["whole-db"][..]), ("marks?cluster=web", &[]), ("marks?node=web01", &[])]
    {
        assert_eq!(
            fixture.send_as(&token, Method::GET, path, Value::Null).await.each("name"),
            names,
            "{path}"
        );
    }
}
