//! Imported rules of Prometheus are accepted, and fire and recover as they would there.

use std::path::Path;
use std::time::Duration;

use serde_json::{Value, json};

use rscaler_test_support::plane::{Plane, free_address};
use rscaler_test_support::wait::until;

const RULES: &str = r#"
groups:
  - name: disks
    interval: 1s
    rules:
      - {record: "disk:used:ratio", expr: used / size, labels: {kind: local}}
      - alert: DiskFull
        expr: 'disk:used:ratio{kind="local", instance!="/tmp"} > 0.9'
        for: 1s
        labels: {severity: page}
      - {alert: MuchUsed, expr: sum(used) > 100}
"#;

async fn start() -> Plane {
    let plane = Plane::start(1).await;
    plane.apply(&format!(
        "[{{kind: cluster, name: web}}, {{kind: cluster, name: db}},
          {{kind: node, name: web01, cluster: web, hostname: 127.0.0.1}},
          {{kind: node, name: web02, cluster: web, hostname: 127.0.0.2}},
          {{kind: counter, name: used, type: push, clusters: [web]}},
          {{kind: counter, name: size, type: push, clusters: [web]}},
          {{kind: counter, name: alert_much_used, type: push, clusters: [web]}},
          {{kind: action, name: ops, type: webhook, url: 'http://{}/'}}]",
        free_address()
    ));
    plane
}

/// Imports and applies rules. Returns the report of the import, and the answer of `apply`.
fn import(plane: &Plane, rules: &Path, clusters: &str) -> (String, String) {
    let output = plane.cli(&[
        "import",
        "prometheus-rules",
        rules.to_str().unwrap(),
        "--cluster",
        clusters,
        "--notify",
        "ops",
    ]);
    let report = String::from_utf8(output.stderr).unwrap();
    assert!(output.status.success(), "{report}");
    (report, plane.apply(&String::from_utf8(output.stdout).unwrap()))
}

/// Waits until the trigger fires for exactly these nodes. Null is the whole cluster.
async fn fires_for(plane: &Plane, trigger: &str, nodes: Value) {
    until(&format!("{trigger} to fire for {nodes}"), Duration::from_secs(30), || async {
        let state = plane.get(&format!("triggers/{trigger}/state")).await.unwrap();
        let active = state["firings"].as_array().unwrap().iter().filter(|firing| firing["active"] == true);
        if active.map(|firing| firing["node"].clone()).collect::<Value>() == nodes {
            Ok(())
        } else {
            Err(state)
        }
    })
    .await;
}

async fn push(plane: &Plane, disks: &[(&str, &str, i32, i32)]) {
    let samples = disks.iter().flat_map(|(node, disk, used, size)| {
        [("used", used), ("size", size)]
            .map(|(counter, v)| json!({"counter": counter, "node": node, "instance": disk, "v": v}))
    });
    assert_eq!(
        plane.post("samples", json!({"samples": samples.collect::<Value>()})).await.unwrap()["dropped"],
        0
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn an_imported_rule_fires_for_each_node_and_recovers() {
    let plane = start().await;
    let file = plane.path("rules.yml");
    std::fs::write(&file, RULES).unwrap();
    let (report, applied) = import(&plane, &file, "web");
    assert!(report.contains("named alert_much_used_2") && !applied.contains("updated"), "{report}{applied}");
    let (_, again) = import(&plane, &file, "web");
    assert_eq!(again.matches("unchanged").count(), 4, "{again}");

    // The share of web01 is infinite.
    push(&plane, &[("web01", "/", 95, 0), ("web02", "/", 10, 100), ("web02", "/tmp", 9, 9)]).await;
    fires_for(&plane, "disk-full-page.web", json!(["web01"])).await;
    fires_for(&plane, "much-used.web", json!([null])).await;
    let samples = plane.cli_ok(&["query", "alert_much_used_2", "--cluster", "web"]);
    assert!(samples.starts_with("alert_much_used_2 (whole cluster)"), "{samples}");

    // Now it is NaN.
    push(&plane, &[("web01", "/", 0, 0), ("web02", "/", 91, 100)]).await;
    fires_for(&plane, "disk-full-page.web", json!(["web02"])).await;
    fires_for(&plane, "much-used.web", json!([])).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn all_public_rules_are_converted_accepted_and_evaluated() {
    let Some(data) = std::env::var_os("RSCALER_TEST_PROMETHEUS_DATA") else {
        return println!("skipped: RSCALER_TEST_PROMETHEUS_DATA is not set");
    };
    let plane = start().await;
    let (report, applied) = import(&plane, &Path::new(&data).join("rules"), "web,db");
    assert!(!report.contains("Left out"), "{report}");
    assert_eq!((applied.matches("counter/").count(), applied.matches("trigger/").count()), (47, 2 * 47));
    let file = plane.path("counters.yaml");
    std::fs::write(&file, plane.cli_ok(&["get", "counters", "-l", "alertname", "-o", "yaml"])).unwrap();
    let trials = plane.cli_json(&["counters", "try", "-f", file.to_str().unwrap()]);
    assert_eq!(trials.as_array().unwrap().len(), 47);
}
