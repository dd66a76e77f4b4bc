//! An alert of an expression ends only on evidence, and what rscaler knows to be wrong has an alert.

use std::io::{Read, Write};
use std::net::TcpListener;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use serde_json::{Value, json};

use rscaler_test_support::plane::Plane;
use rscaler_test_support::prometheus::Api;
use rscaler_test_support::wait::until;

/// Serves a page of metrics, or 503 while it has none.
#[derive(Clone, Default)]
struct Exporter(Arc<Mutex<Option<&'static str>>>);

impl Exporter {
    /// Returns its port.
    fn start(&self) -> u16 {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let port = listener.local_addr().unwrap().port();
        let page = self.clone();
        std::thread::spawn(move || {
            for mut stream in listener.incoming().flatten() {
                let _ = stream.read(&mut [0; 4096]);
                let (status, body) = page.0.lock().unwrap().map_or((503, ""), |body| (200, body));
                let _ = write!(
                    stream,
                    "HTTP/1.1 {status} X\r\nConnection: close\r\nContent-Length: {}\r\n\r\n{body}",
                    body.len()
                );
            }
        });
        port
    }

    fn serve(&self, page: Option<&'static str>) {
        *self.0.lock().unwrap() = page;
    }
}

/// Waits for exactly these open incidents, each as its trigger, with `?` if it is not measured. Returns their numbers.
async fn has_incidents(plane: &Plane, expected: &str) -> Vec<Value> {
    until(&format!("the incidents `{expected}`"), Duration::from_secs(60), || async {
        let list = plane.get("incidents").await.map_err(|error| error.1)?;
        let all = list["items"].as_array().unwrap();
        let word = |incident: &Value| {
            format!(
                "{}{}",
                incident["trigger"].as_str().unwrap(),
                if incident["unmeasured_since"].is_null() { "" } else { "?" }
            )
        };
        let mut found: Vec<String> = all.iter().map(word).collect();
        found.sort();
        let mut ids: Vec<Value> = all.iter().map(|incident| incident["id"].clone()).collect();
        ids.sort_by_key(Value::as_u64);
        if found.join(" ") == expected { Ok(ids) } else { Err(list) }
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_failed_scrape_and_a_typo_keep_an_alert_and_a_complete_reading_ends_it() {
    let exporter = Exporter::default();
    let full = Some("queue{name=\"mail\"} 500\nother 1\n");
    exporter.serve(full);
    let port = exporter.start();
    let plane = Plane::start(1).await;
    let trigger = |name: &str, expr: &str| json!({"kind": "trigger", "name": name, "expr": expr, "interval": "1s", "group_wait": "0s"});
    let documents = json!([
        {"kind": "cluster", "name": "web"},
        {"kind": "node", "name": "web01", "cluster": "web", "hostname": "127.0.0.1"},
        {"kind": "counter", "name": "app", "type": "scrape", "url": format!("http://{{host}}:{port}/metrics"), "interval": "1s", "clusters": ["web"]},
        {"kind": "counter", "name": "all", "type": "record", "metric": "queue:sum", "expr": "sum(queue)", "interval": "1s"},
        {"kind": "counter", "name": "each", "type": "query", "query": "queue", "interval": "1s", "clusters": ["web"]},
        {"kind": "trigger", "name": "when", "cluster": "web", "when": [{"counter": "each", "op": ">", "threshold": 100}], "group_wait": "0s"},
        trigger("direct", "queue > 100"),
        trigger("recorded", "queue:sum > 100"),
        {"kind": "counter", "name": "primary", "type": "push", "clusters": ["web"]},
        trigger("joined", "primary == 1 and on (node) queue > 100"),
    ]);
    plane.apply(&documents.to_string());
    plane
        .post(
            "samples",
            json!({"samples": [{"counter": "primary", "node": "web01", "instance": "db", "v": 1}]}),
        )
        .await
        .unwrap();
    let first = has_incidents(&plane, "direct joined recorded when").await;

    exporter.serve(None);
    has_incidents(&plane, "direct? joined? recorded? when?").await;
    until("the failing reading to have an alert", Duration::from_secs(60), || async {
        let alerts = plane.get("alerts?trigger=rscaler.check-fails").await.map_err(|error| error.1)?;
        if alerts["items"][0]["summary"].as_str().is_some_and(|summary| summary.contains("503")) {
            Ok(())
        } else {
            Err(alerts)
        }
    })
    .await;
    exporter.serve(full);
    has_incidents(&plane, "direct joined recorded when").await;

    plane.apply(&trigger("direct", "queeu > 100").to_string());
    has_incidents(&plane, "direct? joined recorded when").await;
    assert!(plane.cli_ok(&["incidents"]).contains("not measured since"));
    plane.apply(&trigger("direct", "queue > 100").to_string());
    has_incidents(&plane, "direct joined recorded when").await;
    plane.apply(&trigger("direct", "other > 5 or queeu > 100").to_string());
    has_incidents(&plane, "direct? joined recorded when").await;
    plane.apply(&trigger("direct", "queue > 100").to_string());
    assert_eq!(has_incidents(&plane, "direct joined recorded when").await, first);

    exporter.serve(None);
    has_incidents(&plane, "direct? joined? recorded? when?").await;
    exporter.serve(Some("other 1\n"));
    has_incidents(&plane, "").await;
    let story = plane.cli_ok(&["incidents", "show", &first[0].to_string()]);
    assert_eq!((story.matches("fired: ").count(), story.contains("recovered, after")), (1, true), "{story}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_daily_counter_is_read_at_once_and_its_value_counts_for_two_days() {
    let exporter = Exporter::default();
    exporter.serve(Some("updates 12\n"));
    let port = exporter.start();
    let plane = Plane::start(1).await;
    let daily = |name: &str, host: &str| json!({"kind": "counter", "name": name, "type": "scrape", "url": format!("http://{host}:{port}/metrics"), "interval": "24h", "clusters": ["web"]});
    let node = json!({"kind": "node", "name": "web01", "cluster": "web", "hostname": "127.0.0.1"});
    plane.apply(&json!([{"kind": "cluster", "name": "web"}, node, daily("of-host", "{host}"), daily("of-cluster", "127.0.0.1")]).to_string());
    Api::of_peer(&plane, 0)
        .until_found("count(updates offset -47h) == 2 unless count(updates offset -49h)")
        .await;
}
