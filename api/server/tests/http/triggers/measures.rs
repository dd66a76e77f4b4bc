//! What the graphs of incidents and triggers show.

use reqwest::Method;
use rscaler_command::Command;
use rscaler_handle::in_memory::InMemoryEngine;
use rscaler_model::{Actor, level};
use serde_json::{Value, json};

use crate::support::{Fixture, serve, start};

async fn watch(fixture: &Fixture, threshold: u32, unit: &str) {
    let counter =
        json!({"kind": "counter", "name": "db.locks", "type": "push", "unit": unit, "clusters": ["*"]});
    let when = json!([{"counter": "db.locks", "op": ">", "threshold": threshold, "recover": 2}]);
    let trigger = json!({"kind": "trigger", "name": "locked", "cluster": "web", "per": "node", "for": "0s", "when": when});
    fixture.apply(&format!("{counter}\n---\n{trigger}")).await;
}

/// The incident 1, on `web01`, with the limit 4.
async fn fire(fixture: &Fixture) {
    fixture.seed().await;
    watch(fixture, 4, "locks").await;
    let samples =
        [("web01", 9), ("web02", 1)].map(|(node, v)| json!({"counter": "db.locks", "node": node, "v": v}));
    fixture.post("/api/v1/samples", json!({"samples": samples})).await;
}

/// What has become of the condition, and the unit and the limit.
async fn shown(fixture: &Fixture) -> Value {
    let incident = fixture.get("/api/v1/incidents/1").await.json();
    let measure = &incident["measures"][0];
    json!([incident["condition"], measure["unit"], measure["limits"][0]["value"]])
}

async fn hosts_of(fixture: &Fixture, expr: &Value) -> Vec<Value> {
    let url = reqwest::Url::parse_with_params("http://peer/", [("query", expr.as_str().unwrap())]).unwrap();
    let answer = fixture.get(&format!("/prometheus/api/v1/query?{}", url.query().unwrap())).await.json();
    answer["data"]["result"]
        .as_array()
        .unwrap()
        .iter()
        .map(|series| series["metric"]["node"].clone())
        .collect()
}

#[tokio::test]
async fn neither_an_edit_nor_a_deletion_changes_the_measure_of_an_incident() {
    let fixture = start().await;
    fire(&fixture).await;
    assert_eq!(shown(&fixture).await, json!(["unchanged", "locks", 4.0]));
    let measure = fixture.get("/api/v1/incidents/1").await.json()["measures"][0].clone();
    assert_eq!(hosts_of(&fixture, &measure["own_expr"]).await, ["web01"]);
    assert_eq!(hosts_of(&fixture, &measure["expr"]).await.len(), 2);

    watch(&fixture, 7, "rows").await;
    assert_eq!(shown(&fixture).await, json!(["changed", "locks", 4.0]));
    let deleted = fixture.send(Method::DELETE, "/api/v1/triggers/locked", json!({})).await;
    assert!(deleted.status < 300, "{}", deleted.text());
    assert_eq!(shown(&fixture).await, json!(["changed", "locks", 4.0]));
}

#[tokio::test]
async fn an_incident_of_an_earlier_release_has_the_measure_of_todays_trigger() {
    let handle = InMemoryEngine::start_at_first_level().await;
    handle.submit(Actor::System, Command::UseLevel(level::KEPT_CRITERIA - 1)).await.unwrap();
    let fixture = serve(handle, Default::default()).await;
    fire(&fixture).await;
    watch(&fixture, 7, "rows").await;
    assert_eq!(shown(&fixture).await, json!(["unknown", "rows", 7.0]));
}

#[tokio::test]
async fn a_condition_that_is_not_saved_has_measures_or_a_mistake() {
    let fixture = start().await;
    let ask = |body| fixture.post("/api/v1/trigger-measures", body);
    let found = ask(json!({"expr": "5 > free_bytes", "clusters": ["web"]})).await.json();
    let expr = r#"free_bytes{cluster=~"web|"}"#;
    let limits = json!([{"op": "<", "value": 5.0}]);
    let measure =
        json!({"title": "free_bytes", "named": false, "unit": "bytes", "expr": expr, "limits": limits});
    assert_eq!(found, json!({"measures": [measure], "selectors": [{"text": "free_bytes", "expr": expr}]}));

    let of_host = ask(json!({"expr": "$load < 4", "node": "web01"})).await.json();
    assert_eq!(of_host["measures"][0]["title"], "Load (web01)");
    assert_eq!(ask(json!({"expr": "free_bytes <"})).await.pointers(), ["/expr"]);
    assert_eq!(ask(json!({})).await.pointers(), ["/when"]);
}
