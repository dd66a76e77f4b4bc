//! The series of one cluster raise alerts, but never on a host of another cluster.

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::{Value, json};

use rscaler_test_support::plane::Plane;
use rscaler_test_support::prometheus::Api;
use rscaler_test_support::wait::until;

const FLEET: &str = "[{kind: cluster, name: web}, {kind: cluster, name: db},
    {kind: node, name: web01, cluster: web, hostname: 127.0.0.1}, {kind: node, name: db01, cluster: db, hostname: 127.0.0.2},
    {kind: counter, name: pushed, type: push, clusters: ['*']}, {kind: counter, name: both, type: push, clusters: ['*']}]";

fn rule(metric: &str, cluster: &str, expr: &str) -> Value {
    json!({"kind": "counter", "name": metric, "type": "record", "metric": metric, "clusters": [cluster],
        "interval": "1s", "timeout": "1s", "expr": expr})
}

fn with_label(label: &str, value: &str) -> String {
    format!("label_replace(vector(17), '{label}', '{value}', '', '')")
}

fn node_from_instance(expr: &str) -> String {
    format!("label_replace({expr}, 'node', '$1', 'instance', '(.*):.*')")
}

/// Each row has the name of a trigger, its expression, and the hosts of its incidents, with `-` for none.
async fn expect_hosts(plane: &Plane, rows: &[(&str, &str, &str)]) {
    let triggers = rows
        .iter()
        .map(|(name, expr, _)| json!({"kind": "trigger", "name": name, "expr": expr, "interval": "1s"}));
    plane.apply(&Value::from_iter(triggers).to_string());
    for (name, _, expected) in rows {
        until(&format!("the hosts `{expected}` of {name}"), Duration::from_secs(60), || async {
            let list = plane.get("incidents").await.map_err(|error| error.1)?;
            let own =
                list["items"].as_array().unwrap().iter().filter(|incident| incident["trigger"] == *name);
            let hosts: BTreeSet<&str> =
                own.map(|incident| incident["node"].as_str().unwrap_or("-")).collect();
            if hosts == BTreeSet::from_iter(expected.split(' ')) { Ok(()) } else { Err(json!(hosts)) }
        })
        .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn an_alert_gets_a_host_only_from_series_that_may_speak_for_it() {
    let plane = Plane::start(1).await;
    plane.apply(FLEET);
    let labels = json!({"instance": "db01:5432"});
    let samples = json!([
        {"counter": "pushed", "cluster": "web", "labels": labels, "v": 17},
        {"counter": "both", "node": "web01", "labels": labels, "v": 17},
        {"counter": "both", "node": "db01", "labels": labels, "v": 1},
    ]);
    plane.post("samples", json!({"samples": samples})).await.unwrap();
    let of_db01 = with_label("instance", "db01:5432");
    let counters = json!([
        rule("foreign", "web", &of_db01),
        rule("address", "web", &with_label("instance", "127.0.0.2:5432")),
        rule("qualified", "web", &with_label("instance", "db01.example.org:sql")),
        rule("full", "web", &with_label("node", "db01.example.org")),
        rule("relayed", "*", "full"),
        rule("versioned", "web", "label_replace(foreign, 'version', '1', '', '')"),
        rule("info", "db", "label_replace(own, 'version', '16', '', '')"),
        rule("lowest", "*", "min by (instance) (both)"),
        rule("highest", "*", "max by (instance) (both)"),
        rule("global", "*", &of_db01),
        rule("own", "db", "sum by (instance) (both)"),
        rule("once", "*", "sum by (instance) (pushed)"),
        rule("twice", "*", "once or twice"),
        {"kind": "counter", "name": "queried", "type": "query", "query": of_db01, "clusters": ["web"], "interval": "1s", "timeout": "1s"},
    ]);
    plane.apply(&counters.to_string());
    let with_cluster = "label_replace(foreign, 'cluster', 'db', '', '')";
    let rows: &[(&str, &str, &str)] = &[
        ("pushed", "pushed > 10", "-"),
        ("summed", "sum by (instance) (pushed)", "-"),
        ("mixed", "sum by (instance) (both) > 10", "-"),
        ("recorded", "foreign > 10", "-"),
        ("by-address", "address", "-"),
        ("queried", "sum by (instance) (queried)", "-"),
        ("through-rules", "twice", "-"),
        ("through-alerts", "ALERTS{alertname='recorded'}", "-"),
        ("without-port", "label_replace(foreign, 'instance', '$1', 'instance', '(.*):.*')", "-"),
        ("without-domain", "label_replace(qualified, 'node', '$1', 'instance', '([^.]*).*')", "-"),
        ("renamed", &node_from_instance("foreign"), "-"),
        ("joined", "foreign * on (instance) group_left (node) both{cluster='db'}", "-"),
        (
            "sum-joined",
            "sum by (instance) (foreign) * on (instance) group_left (node) both{cluster='db'}",
            "-",
        ),
        ("group-left", "versioned * on (instance) group_left (version) info", "-"),
        ("group-right", "info * on (instance) group_right (version) versioned", "-"),
        ("copied-host", "vector(1) * on () group_left (instance) foreign", "-"),
        ("pinned", "foreign @ end()", "-"),
        ("pinned-range", "max_over_time(foreign[1m:1s] @ start())", "-"),
        ("cut-node", "label_replace(full{node='db01.example.org'}, 'node', '$1', 'node', '([^.]*).*')", "-"),
        ("cut-later", "label_replace(relayed, 'node', '$1', 'node', '([^.]*).*')", "-"),
        ("foreign-value", "highest > 10", "-"),
        ("own-value", "lowest < 10", "db01"),
        ("own-aggregated", "max by (instance) (both < 10)", "db01"),
        ("own-plain", "{__name__=~'own|versioned'} < 10", "db01"),
        ("own-alerts", "ALERTS{alertname='own-aggregated'}", "db01"),
        ("apart", "both", "db01 web01"),
        ("by-node", "sum by (node, instance) (both)", "db01 web01"),
        ("own-rule", "own", "db01"),
        ("global-rule", "global", "db01"),
        ("absent", "absent(nothing{instance='db01:5432'})", "db01"),
        ("chosen-source", &node_from_instance("sum by (instance) (pushed{cluster='web'})"), "db01"),
        ("chosen-cluster", with_cluster, "db01"),
    ];
    expect_hosts(&plane, rows).await;

    let troubles = plane.get("troubles").await.unwrap();
    let withheld =
        troubles["items"].as_array().unwrap().iter().filter(|trouble| trouble["cause"] == "host-withheld");
    let objects: BTreeSet<&str> = withheld.map(|trouble| trouble["object"].as_str().unwrap()).collect();
    assert!(objects.contains("trigger/mixed"), "{troubles}");
    assert!(!objects.contains("trigger/own-aggregated"), "{troubles}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_series_of_a_deleted_rule_reach_no_host_that_is_added_later() {
    let plane = Plane::start(1).await;
    plane.apply(FLEET);
    let rules = [
        rule("named", "web", &with_label("node", "db02")),
        rule("target", "web", &with_label("instance", "db02:1")),
    ];
    plane.apply(&json!(rules).to_string());
    let api = Api::of_peer(&plane, 0);
    api.until_found("named and on () target").await;
    for counter in ["named", "target"] {
        plane.send(reqwest::Method::DELETE, &format!("counters/{counter}"), None).await.unwrap();
    }
    plane.apply("{kind: node, name: db02, cluster: db, hostname: 127.0.0.3}");
    let uninhibited = format!("{} unless on (node) max_over_time(named[1h])", with_label("node", "db02"));
    expect_hosts(
        &plane,
        &[("late", "max_over_time(target[1h])", "-"), ("uninhibited", &uninhibited, "db02")],
    )
    .await;
    api.until_found("max_over_time(named[1h])").await;
}
