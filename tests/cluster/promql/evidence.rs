//! An alert of an expression ends only on evidence, and what rscaler knows to be wrong has an alert.

use std::io::{Read, Write};
use std::net::TcpListener;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use serde_json::{Value, json};

use rscaler_test_support::hosts::{Host, counter, node, profile, secret};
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

fn with_expr(name: &str, expr: &str) -> Value {
    json!({"kind": "trigger", "name": name, "expr": expr, "interval": "1s", "group_wait": "0s"})
}

/// A trigger that fires if `counter` is above 100.
fn with_when(name: &str, counter: &str) -> Value {
    let when = json!([{"counter": counter, "op": ">", "threshold": 100}]);
    json!({"kind": "trigger", "name": name, "cluster": "web", "when": when, "group_wait": "0s"})
}

fn query_counter(name: &str, query: &str) -> Value {
    json!({"kind": "counter", "name": name, "type": "query", "query": query, "interval": "1s", "clusters": ["web"]})
}

/// Starts a peer whose counter `queue` reads the file `queues` of a host. The file begins with `document`.
async fn with_json_counter(document: &str) -> (Host, Plane) {
    let host = Host::start();
    host.write("queues", document);
    let plane = Plane::start(1).await;
    let mut yaml = "{kind: cluster, name: web}\n".to_string() + &secret("key", &host.private_key());
    yaml += &profile("ops", &host.user(), "key: {secret: key}");
    yaml += &node("web01", &host, "ops");
    yaml += &counter("queue", "cat \"$RSCALER_DIR/queues\"");
    plane.apply(&(yaml + "parse: json\n"));
    (host, plane)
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
    let documents = json!([
        {"kind": "cluster", "name": "web"},
        {"kind": "node", "name": "web01", "cluster": "web", "hostname": "127.0.0.1"},
        {"kind": "counter", "name": "app", "type": "scrape", "url": format!("http://{{host}}:{port}/metrics"), "interval": "1s", "clusters": ["web"]},
        {"kind": "counter", "name": "all", "type": "record", "metric": "queue:sum", "expr": "sum(queue)", "interval": "1s"},
        query_counter("each", "queue"),
        with_when("when", "each"),
        with_expr("direct", "queue > 100"),
        with_expr("recorded", "queue:sum > 100"),
        {"kind": "counter", "name": "primary", "type": "push", "clusters": ["web"]},
        with_expr("joined", "primary == 1 and on (node) queue > 100"),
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

    plane.apply(&with_expr("direct", "queeu > 100").to_string());
    has_incidents(&plane, "direct? joined recorded when").await;
    assert!(plane.cli_ok(&["incidents"]).contains("not measured since"));
    plane.apply(&with_expr("direct", "queue > 100").to_string());
    has_incidents(&plane, "direct joined recorded when").await;
    plane.apply(&with_expr("direct", "other > 5 or queeu > 100").to_string());
    has_incidents(&plane, "direct? joined recorded when").await;
    plane.apply(&with_expr("direct", "queue > 100").to_string());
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
async fn a_null_keeps_the_alerts_of_all_forms_of_trigger_until_its_key_is_left_out() {
    let high = r#"{"mail": 500, "print": 1}"#;
    let null = r#"{"mail": null, "print": 1}"#;
    let (host, plane) = with_json_counter(high).await;
    let documents = json!([
        query_counter("longest", "max by (node) (queue)"),
        with_expr("expr", "queue > 100"),
        with_expr("query-expr", "longest > 100"),
        with_when("when", "queue"),
        with_when("query-when", "longest"),
    ]);
    plane.apply(&documents.to_string());
    let firing = "expr query-expr query-when when";
    let unmeasured = "expr? query-expr? query-when? when?";
    let first = has_incidents(&plane, firing).await;

    host.write("queues", null);
    has_incidents(&plane, unmeasured).await;
    host.write("queues", high);
    assert_eq!(has_incidents(&plane, firing).await, first);

    host.write("queues", null);
    has_incidents(&plane, unmeasured).await;
    host.write("queues", r#"{"print": 1}"#);
    has_incidents(&plane, "").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_null_does_not_keep_the_alert_of_another_key_behind_a_query_counter() {
    let (host, plane) = with_json_counter(r#"{"mail": 500, "print": 1}"#).await;
    plane.apply(&json!([query_counter("copy", "queue"), with_when("when", "copy")]).to_string());
    has_incidents(&plane, "when").await;
    host.write("queues", r#"{"mail": 1, "print": null}"#);
    has_incidents(&plane, "").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_query_without_results_ends_the_alerts_of_a_host_that_only_pushes() {
    let plane = Plane::start(1).await;
    let documents = json!([
        {"kind": "cluster", "name": "web"},
        {"kind": "node", "name": "web01", "cluster": "web", "hostname": "127.0.0.1"},
        {"kind": "counter", "name": "queue", "type": "push", "clusters": ["web"]},
        query_counter("long", "queue > 100"),
        with_expr("expr", "long > 100"),
        with_when("when", "long"),
    ]);
    plane.apply(&documents.to_string());
    for (length, incidents) in [(500, "expr when"), (1, "")] {
        let sample = json!({"counter": "queue", "node": "web01", "v": length});
        plane.post("samples", json!({"samples": [sample]})).await.unwrap();
        has_incidents(&plane, incidents).await;
    }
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
