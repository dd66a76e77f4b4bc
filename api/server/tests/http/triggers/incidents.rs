//! Incidents, the list of alerts, and the list of troubles.

use reqwest::Method;
use rscaler_command::Command;
use rscaler_handle::in_memory::InMemoryEngine;
use rscaler_model::{Actor, level};
use serde_json::{Value, json};

use crate::support::{Fixture, serve, start};

const MORE: &str = r#"
{kind: cluster, name: db}
---
{kind: node, name: db01, cluster: db, hostname: 10.0.1.1, ssh_profile: ops}
---
{kind: counter, name: locks, type: push, clusters: ["*"]}
---
{kind: trigger, name: mild, cluster: web, for: 0s, per: node, labels: {severity: info}, when: [{counter: locks, op: ">", threshold: 4}]}
---
{kind: trigger, name: grave, cluster: db, for: 0s, per: node, labels: {severity: page}, when: [{counter: locks, op: ">", threshold: 4}]}
"#;

/// The incidents 1 on `db01`, and 2 and 3 on `web01` and `web02`.
async fn firing() -> Fixture {
    fire(start().await).await
}

/// The same incidents, whose events were stored without facts.
async fn firing_before_the_upgrade() -> Fixture {
    let handle = InMemoryEngine::start_at_first_level().await;
    handle.submit(Actor::System, Command::UseLevel(level::FACTS - 1)).await.unwrap();
    let fixture = fire(serve(handle, Default::default()).await).await;
    assert!(fixture.handle.read(|state| state.events_before(None).all(|event| event.fact.is_none())));
    fixture.handle.submit(Actor::System, Command::UseLevel(level::FEATURE_LEVEL)).await.unwrap();
    fixture
}

async fn fire(fixture: Fixture) -> Fixture {
    fixture.seed().await;
    fixture.apply(MORE).await;
    for node in ["db01", "web01", "web02"] {
        fixture
            .post("/api/v1/samples", json!({"samples": [{"counter": "locks", "node": node, "v": 9}]}))
            .await;
    }
    fixture
}

#[tokio::test]
async fn incidents_are_listed_worst_first_and_a_closed_one_only_with_a_time() {
    let fixture = firing().await;
    assert_eq!(fixture.get("/api/v1/incidents").await.each("id"), [1, 3, 2]);
    assert_eq!(
        fixture.post("/api/v1/incidents/3/acknowledge", json!({"note": "mine"})).await.json()["acknowledged"]
            ["note"],
        "mine"
    );
    assert_eq!(fixture.get("/api/v1/incidents?cluster=web").await.each("id"), [2, 3]);
    assert_eq!(fixture.get("/api/v1/alerts?selector=node%3D~web0[2-9]").await.each("incident"), [3]);

    let closed = fixture.post("/api/v1/incidents/1/close", json!({"note": "retired"})).await.json();
    let types: Vec<&Value> =
        closed["timeline"].as_array().unwrap().iter().map(|entry| &entry["type"]).collect();
    assert_eq!(
        (&closed["state"], types[0], types[types.len() - 1]),
        (&json!("closed"), &json!("edit"), &json!("closed")),
        "{closed}"
    );
    assert_eq!(closed["selector"], "alertname=grave,cluster=db,node=db01");
    assert_eq!(fixture.get("/api/v1/incidents").await.each("id"), [2, 3]);
    assert_eq!(fixture.get("/api/v1/incidents?from=-1h").await.each("id"), [2, 3, 1]);
    assert_eq!(fixture.post("/api/v1/incidents/1/acknowledge", json!({})).await.status, 409);
    assert_eq!(fixture.get("/api/v1/incidents/9").await.status, 404);
}

#[tokio::test]
async fn incidents_are_searched_and_counted_by_trigger() {
    let fixture = firing().await;
    fixture.post("/api/v1/incidents/3/acknowledge", json!({"note": "a Backup runs"})).await;
    fixture.post("/api/v1/incidents/2/close", json!({})).await;
    for (query, ids) in [
        ("search=MILD+web01", json!([2])),
        ("search=backup", json!([3])),
        ("search=severity%3Dpage", json!([1])),
        ("to=-30m", json!([])),
    ] {
        assert_eq!(json!(fixture.get(&format!("/api/v1/incidents?from=-1h&{query}")).await.each("id")), ids);
    }
    let counts = |summary: &Value| {
        let fields = |row: &Value| json!([row["trigger"], row["incidents"], row["open"], row["hosts"]]);
        summary["triggers"].as_array().unwrap().iter().map(fields).collect::<Value>()
    };
    let summary = fixture.get("/api/v1/incident-summary?from=-90d").await.json();
    assert_eq!(counts(&summary), json!([["mild", 2, 1, 2], ["grave", 1, 1, 1]]));
    assert!(summary["kept_since"].is_null());
    assert!(fixture.get("/api/v1/incident-summary?from=-91d").await.json()["kept_since"].is_string());
    let team = fixture.token("team", json!({"grants": [{"role": "viewer", "clusters": ["db"]}]})).await;
    let own = fixture.send_as(&team, Method::GET, "incident-summary?from=-1h", Value::Null).await.json();
    assert_eq!(counts(&own), json!([["grave", 1, 1, 1]]));
}

#[tokio::test]
async fn metrics_count_open_incidents_and_hosts_out_of_service() {
    let fixture = firing().await;
    for path in ["incidents/1/close", "incidents/3/acknowledge", "nodes/web01/cordon", "nodes/web02/cordon"] {
        assert_eq!(fixture.post(&format!("/api/v1/{path}"), json!({})).await.status, 200, "{path}");
    }
    let metrics = fixture.get("/metrics").await.text();
    for expected in [
        r#"rscaler_incidents_open{acknowledged="false"} 1"#,
        r#"rscaler_incidents_open{acknowledged="true"} 1"#,
        r#"rscaler_hosts_out_of_service{reason="cordoned"} 2"#,
        r#"rscaler_hosts_out_of_service{reason="stranded"} 0"#,
        "rscaler_messages_waiting 0",
        "rscaler_messages_given_up_total 0",
    ] {
        assert!(metrics.lines().any(|line| line == expected), "{expected} is not in {metrics}");
    }
}

#[tokio::test]
async fn a_team_sees_and_acknowledges_only_what_is_on_its_hosts() {
    let fixture = firing().await;
    fixture.send(Method::PATCH, "/api/v1/nodes/web01", json!({"labels": {"team": "a"}})).await;
    let token = fixture.token("team", json!({"grants": [{"role": "operator", "labels": "team=a"}]})).await;
    let ask = async |method, path| fixture.send_as(&token, method, path, json!({})).await;
    assert_eq!(ask(Method::GET, "incidents").await.each("node"), ["web01"]);
    assert_eq!(ask(Method::GET, "marks?type=firing").await.each("name"), ["mild"]);
    let state = ask(Method::GET, "triggers/mild/state").await;
    assert!(state.text().contains("web01") && !state.text().contains("web02"), "{}", state.text());
    for (method, path, status) in [
        (Method::GET, "triggers/mild", 200),
        (Method::GET, "triggers/grave", 403),
        (Method::GET, "triggers/grave/state", 403),
        (Method::GET, "incidents/3", 403),
        (Method::POST, "incidents/3/close", 403),
        (Method::POST, "triggers/grave/acknowledge", 403),
        (Method::POST, "triggers/mild/acknowledge", 200),
    ] {
        assert_eq!(ask(method, path).await.status, status, "{path}");
    }
    let all = fixture.get("/api/v1/incidents").await.each("acknowledged");
    assert_eq!(
        Vec::from_iter(all.iter().map(|acknowledgement| acknowledgement["by"].as_str())),
        [None, None, Some("token/team")]
    );
}

#[tokio::test]
async fn the_pages_of_alerts_have_each_once_and_in_order() {
    let fixture = firing().await;
    let sample = |at: u32| json!({"counter": "locks", "node": "web01", "instance": at.to_string(), "v": 9});
    fixture.post("/api/v1/samples", json!({"samples": (0..25).map(sample).collect::<Value>()})).await;
    let whole = fixture.get("/api/v1/alerts?selector=cluster%3Dweb").await.each("labels");
    let mut paged = Vec::new();
    let mut cursor = Some("0".to_string());
    while let Some(from) = cursor {
        let page = fixture.get(&format!("/api/v1/alerts?selector=cluster%3Dweb&limit=4&cursor={from}")).await;
        paged.extend(page.each("labels"));
        cursor = page.json()["next"].as_str().map(String::from);
    }
    assert_eq!((paged.len(), paged), (27, whole));
}

#[tokio::test]
async fn an_alert_that_no_route_takes_is_a_trouble_and_advice_has_no_trigger() {
    let fixture = firing().await;
    let troubles = async || {
        let list = fixture.get("/api/v1/troubles").await;
        Vec::from_iter(
            list.each("trigger")
                .into_iter()
                .zip(list.each("message"))
                .map(|(trigger, message)| format!("{trigger} {message}")),
        )
    };
    let advice = troubles().await;
    assert!(
        advice.iter().any(|trouble| trouble.starts_with("null \"no notification is sent when")),
        "{advice:?}"
    );
    fixture.apply("{kind: action, name: page, type: webhook, url: 'http://127.0.0.1:9/'}").await;
    let settings = json!({"notify": ["page"], "routes": {"page": "severity=~critical|error"}});
    assert_eq!(fixture.send(Method::PATCH, "/api/v1/settings", settings).await.status, 200);
    // No route takes `mild` either, but its severity is `info`.
    let untold =
        Vec::from_iter(troubles().await.into_iter().filter(|trouble| trouble.contains("alert-untold")));
    assert!(
        matches!(&untold[..], [only] if only.contains("no route takes the alerts of grave")),
        "{untold:?}"
    );

    let diagnosis = async || fixture.get("/api/v1/troubles?all=true").await.json().to_string();
    assert!(diagnosis().await.contains("settings set heartbeat="));
    fixture.apply("{kind: action, name: alive, type: webhook, url: 'http://127.0.0.1:9/'}").await;
    assert_eq!(
        fixture.send(Method::PATCH, "/api/v1/settings", json!({"heartbeat": "alive"})).await.status,
        200
    );
    assert!(!diagnosis().await.contains("settings set heartbeat="));
}

#[tokio::test]
async fn events_are_found_by_their_facts() {
    check_filters(firing().await).await;
    check_filters(firing_before_the_upgrade().await).await;
}

async fn check_filters(fixture: Fixture) {
    for path in ["incidents/1/acknowledge", "incidents/1/close", "triggers/mild/acknowledge"] {
        fixture.post(&format!("/api/v1/{path}"), json!({"note": "old node"})).await;
    }
    for (filter, expected) in [
        ("incident=1", &["incident-closed", "incident-acknowledged", "trigger-fired"][..]),
        ("incident=3", &["trigger-acknowledged", "trigger-fired"]),
        ("host=web02", &["trigger-fired", "object-created"]),
        ("cluster=db&fact=trigger-fired,incident-closed", &["incident-closed", "trigger-fired"]),
        ("run=1", &[]),
    ] {
        let facts = fixture.get(&format!("/api/v1/events?{filter}")).await.each("fact");
        assert_eq!(Vec::from_iter(facts.iter().map(|fact| fact["type"].clone())), expected, "{filter}");
    }
    assert_eq!(fixture.get("/api/v1/events?fact=closed").await.status, 400);

    let closed = fixture.get("/api/v1/events/export?fact=incident-closed").await.json();
    assert_eq!(
        closed["fact"],
        json!({"type": "incident-closed", "host": "db01", "cluster": "db", "incident": 1, "trigger": "grave", "note": "old node"})
    );
    assert_eq!(closed["text"], "incident 1 of trigger `grave` on host `db01` was closed: old node");
    assert_eq!(closed["severity"], "info");
    assert_eq!(closed["type"], "trigger-acknowledged");
    assert_eq!(closed["message"], "trigger `grave` was closed on node `db01` in incident 1: old node");
}

#[tokio::test]
async fn facts_show_a_viewer_nothing_new_about_the_hosts_of_others() {
    check_redaction(firing().await).await;
    check_redaction(firing_before_the_upgrade().await).await;
}

async fn check_redaction(fixture: Fixture) {
    let token = fixture.token("team", json!({"grants": [{"role": "viewer", "clusters": ["web"]}]})).await;
    let facts = async |path| fixture.send_as(&token, Method::GET, path, Value::Null).await.each("fact");
    let own = facts("events?fact=trigger-fired").await;
    assert_eq!(Vec::from_iter(own.iter().map(|fact| fact["incident"].clone())), [3, 2]);

    // A trigger that moves to the viewer's cluster shows its earlier messages.
    fixture.send(Method::PATCH, "/api/v1/triggers/grave", json!({"cluster": "web"})).await;
    let foreign = facts("events?host=db01").await;
    assert_eq!(foreign.len(), 1);
    assert!(foreign[0]["cluster"].is_null() && foreign[0]["incident"].is_null(), "{foreign:?}");
    assert!(facts("events?cluster=db").await.is_empty());
    assert!(facts("events?incident=1").await.is_empty());
}

#[tokio::test]
async fn the_history_of_a_trigger_has_the_incidents_of_its_further_hosts() {
    let fixture = start().await;
    fixture.seed().await;
    fixture.apply(MORE).await;
    fixture.send(Method::PATCH, "/api/v1/triggers/mild", json!({"per": "trigger"})).await;
    let samples = ["web01", "web02"].map(|node| json!({"counter": "locks", "node": node, "v": 9}));
    fixture.post("/api/v1/samples", json!({"samples": samples})).await;
    for (trigger, count) in [("mild", 1), ("grave", 0)] {
        let path = format!("/api/v1/events?object=trigger&name={trigger}&fact=incident-opened");
        assert_eq!(fixture.get(&path).await.each("fact").len(), count, "{trigger}");
    }
}
