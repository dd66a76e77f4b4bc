//! What forms ask before something is saved: times of schedules, firings of triggers, and suggestions.

use serde_json::{Value, json};

use crate::support::start;

#[tokio::test]
async fn the_times_of_a_schedule_are_shown_before_it_is_saved() {
    let fixture = start().await;
    let preview = async |body| fixture.post("/api/v1/schedules/preview", body).await;
    let daily = preview(json!({"cron": "@daily", "time_zone": "Asia/Tokyo"})).await.json();
    assert_eq!((&daily["cron"], &daily["most_a_day"]), (&json!("0 0 * * *"), &json!(1)));
    assert!(daily["times"][4].as_str().unwrap().contains("T15:00:00"), "{daily}");
    assert_eq!(preview(json!({"cron": "* 3 * * mon"})).await.json()["most_a_day"], 60);
    assert_eq!(preview(json!({"every": "7h"})).await.json()["most_a_day"], 4);
    assert_eq!(
        preview(json!({"cron": "0 25 * * *", "time_zone": "Berlin"})).await.pointers(),
        ["/cron", "/time_zone"]
    );
    assert_eq!(preview(json!({"every": "0s"})).await.pointers(), ["/every"]);
    assert!(fixture.get("/api/v1/time-zones").await.text().contains("\"Europe/Berlin\""));
}

#[tokio::test]
async fn a_trigger_is_tested_on_a_query_before_either_is_saved() {
    let fixture = start().await;
    fixture.seed().await;
    let now = fixture.handle.read(|state| state.clock().wall.0);
    // Both are busy for ten minutes: web01 half an hour ago, and web02 until now.
    let samples = (0..360).rev().flat_map(|ago| {
        [("web01", 180..240), ("web02", 0..60)].map(|(node, busy)| {
            json!({"counter": "queue", "node": node, "t": now - ago * 10_000, "v": if busy.contains(&ago) { 9 } else { 1 }})
        })
    });
    assert_eq!(
        fixture.post("/api/v1/samples", json!({"samples": samples.collect::<Vec<_>>()})).await.json()["dropped"],
        0
    );
    let test = async |query: &str| {
        let counter =
            json!({"name": "twice", "type": "query", "query": query, "default": 0, "clusters": ["web"]});
        let when = json!([{"counter": "twice", "op": ">", "threshold": 10}]);
        let trigger = json!({"cluster": "web", "when": when, "for": "5m", "per": "node"});
        fixture
            .post(
                "/api/v1/triggers/new/test",
                json!({"since": "7d", "trigger": trigger, "counters": [counter]}),
            )
            .await
    };
    for query in ["2 * queue", "2 * queue > 10"] {
        let answer = test(query).await.json();
        let firings = answer["firings"].as_array().unwrap_or_else(|| panic!("{answer}"));
        let firings: Vec<_> = firings
            .iter()
            .map(|firing| (firing["node"].as_str().unwrap(), firing["recovered"].is_string()))
            .collect();
        assert_eq!(firings, [("web01", true), ("web02", false)], "{query}");
    }
    assert_eq!(test("sum(").await.pointers(), ["/counters/0/query"]);
    assert_eq!(fixture.get("/api/v1/counters/twice").await.status, 404);
}

#[tokio::test]
async fn a_tested_expression_fires_only_on_hosts_of_its_clusters() {
    let fixture = start().await;
    fixture.seed().await;
    fixture.put("/api/v1/clusters/empty", json!({})).await;
    let expr = r#"label_replace(vector(1), "instance", "web01:9100", "", "")"#;
    for (cluster, host) in [("web", json!("web01")), ("empty", Value::Null)] {
        let body = json!({"since": "1h", "trigger": {"expr": expr, "clusters": [cluster]}});
        let answer = fixture.post("/api/v1/triggers/new/test", body).await.json();
        let firings = answer["firings"].as_array().unwrap_or_else(|| panic!("{answer}"));
        assert_eq!(Vec::from_iter(firings.iter().map(|firing| &firing["node"])), [&host], "{answer}");
    }
}

#[tokio::test]
async fn suggestions_replace_nothing_and_are_made_once_for_each_cluster() {
    let fixture = start().await;
    fixture.seed().await;
    fixture.put("/api/v1/clusters/db", json!({})).await;
    fixture.apply("{kind: counter, name: linux, type: linux, keep: [node_load1], clusters: [web]}").await;
    assert_eq!(fixture.get("/api/v1/suggestions?cluster=web").await.each("present")[0], false);
    // The triggers of the first cluster cover the second, which only needs its counter.
    for (cluster, count) in [("web", 37), ("db", 31)] {
        let without_packs = format!("/api/v1/suggestions?cluster={cluster}");
        // Programs apply all that is suggested.
        assert_eq!(fixture.get(&without_packs).await.each("id").len(), count - 9);
        let path = format!("{without_packs}&packs=true");
        let documents = fixture.get(&path).await.each("documents");
        let documents: Value = documents.iter().flat_map(|some| some.as_array().unwrap().clone()).collect();
        let has_triggers = documents.as_array().unwrap().iter().any(|document| document["kind"] == "trigger");
        assert_eq!(has_triggers, cluster == "web");
        let applied = fixture.post("/api/v1/apply", documents).await.json();
        let changes = applied["changes"].as_array().unwrap_or_else(|| panic!("{applied}"));
        assert!(
            !changes.is_empty() && changes.iter().all(|change| change["effect"] == "created"),
            "{applied}"
        );
        assert_eq!(fixture.get(&path).await.each("present"), vec![true; count]);
    }
}

#[tokio::test]
async fn a_scaling_policy_is_tested_with_samples_that_are_rarer_than_its_looks() {
    let fixture = start().await;
    fixture.seed().await;
    fixture
        .apply(
            "{kind: counter, name: jobs, type: push, interval: 1m, clusters: [web]}\n---
{kind: scaling-policy, name: web, cluster: web, min: 1, max: 4, deploy: add, dry_run: true, rules: [{type: target, counter: jobs, value: 10}]}",
        )
        .await;
    let now = fixture.handle.read(|state| state.clock().wall.0);
    let sample =
        |minutes: i64| json!({"counter": "jobs", "node": "web01", "t": now - minutes * 60_000, "v": 1});
    let samples: Vec<_> = (1..=30).rev().map(sample).collect();
    assert_eq!(fixture.post("/api/v1/samples", json!({"samples": samples})).await.status, 200);
    let tested = fixture.post("/api/v1/scaling-policies/web/test", json!({"since": "1d"})).await.json();
    assert_eq!(tested["decisions"][0]["to"], 1, "{tested}");
    let longer = fixture.post("/api/v1/scaling-policies/web/test", json!({"since": "30d"})).await.json();
    for field in ["decisions", "node_hours", "minutes_above_target"] {
        assert!(!tested[field].is_null() && longer[field] == tested[field], "{field}: {longer}");
    }
}
