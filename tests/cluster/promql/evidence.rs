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

fn recording_rule(name: &str, expr: &str) -> Value {
    json!({"kind": "counter", "name": name, "type": "record", "metric": name, "expr": expr, "interval": "1s"})
}

/// Starts a peer with the `push` counter `queue`, whose host has no checks.
async fn with_push_counter() -> Plane {
    let plane = Plane::start(1).await;
    let documents = json!([
        {"kind": "cluster", "name": "web"},
        {"kind": "node", "name": "web01", "cluster": "web", "hostname": "127.0.0.1"},
        {"kind": "counter", "name": "queue", "type": "push", "clusters": ["web"]},
    ]);
    plane.apply(&documents.to_string());
    plane
}

async fn push(plane: &Plane, instance: &str, length: u32) {
    let sample = json!({"counter": "queue", "node": "web01", "instance": instance, "v": length});
    plane.post("samples", json!({"samples": [sample]})).await.unwrap();
}

/// The query counter `copy` and the recording rule `recorded`, which both evaluate `query`.
fn copies(query: &str) -> String {
    json!([query_counter("copy", query), recording_rule("recorded", query)]).to_string()
}

fn triggers_on_copies() -> String {
    let triggers = [
        with_expr("query-expr", "copy > 100"),
        with_when("query-when", "copy"),
        with_expr("rule", "recorded > 100"),
    ];
    json!(triggers).to_string()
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
    until(&format!("the incidents `{expected}`"), Duration::from_secs(120), || async {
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
    let mut sum = with_when("query-sum", "copy");
    sum["aggregate"] = json!("sum");
    let documents = json!([
        query_counter("copy", "queue"),
        query_counter("longest", "max by (node) (queue)"),
        sum,
        with_expr("expr", "queue > 100"),
        with_expr("query-expr", "longest > 100"),
        with_when("when", "queue"),
        with_when("query-when", "longest"),
    ]);
    plane.apply(&documents.to_string());
    let firing = "expr query-expr query-sum query-when when";
    // A sum has no mark, because its other series is still measured.
    let unmeasured = "expr? query-expr? query-sum query-when? when?";
    let first = has_incidents(&plane, firing).await;

    host.write("queues", null);
    // A sum counts the last sample of a series for three intervals.
    Api::of_peer(&plane, 0).until_found("absent_over_time(copy{instance='mail'}[8s])").await;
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
async fn a_lost_result_ends_its_alerts_unless_its_host_is_down_and_has_no_results() {
    let plane = with_push_counter().await;
    let documents = json!([
        query_counter("long", "queue > 10"),
        with_expr("expr", "long > 100"),
        with_when("when", "long"),
    ]);
    plane.apply(&documents.to_string());
    for (length, incidents) in [(500, "expr when"), (1, ""), (500, "expr when")] {
        push(&plane, "mail", length).await;
        has_incidents(&plane, incidents).await;
    }

    let stopped = Host::start();
    let mut yaml = secret("key", &stopped.private_key());
    yaml += &profile("ops", &stopped.user(), "key: {secret: key}");
    yaml += &node("web01", &stopped, "ops");
    yaml += &counter("one", "echo 1");
    drop(stopped);
    plane.apply(&yaml);
    until("the check to fail", Duration::from_secs(60), || async {
        let failing = plane.cli_ok(&["checks", "--failing"]);
        if failing.contains("web01") { Ok(()) } else { Err(failing) }
    })
    .await;
    push(&plane, "mail", 1).await;
    has_incidents(&plane, "expr? when?").await;
    push(&plane, "print", 50).await;
    has_incidents(&plane, "").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_typo_in_a_rule_keeps_its_alerts_and_an_exclusion_ends_them() {
    let plane = with_push_counter().await;
    plane.apply(&copies("queue"));
    plane.apply(&triggers_on_copies());
    push(&plane, "mail", 500).await;
    push(&plane, "print", 1).await;
    let first = has_incidents(&plane, "query-expr query-when rule").await;

    plane.apply(&copies("queeu"));
    has_incidents(&plane, "query-expr? query-when? rule?").await;
    plane.apply(&copies("queue"));
    assert_eq!(has_incidents(&plane, "query-expr query-when rule").await, first);

    plane.apply(&copies("queue{instance!='mail'}"));
    has_incidents(&plane, "").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn an_optional_operand_without_series_does_not_keep_an_alert_after_an_edit() {
    let plane = with_push_counter().await;
    let above = |limit: u32| copies(&format!("queue > {limit} and on () (absent_metric or vector(1))"));
    plane.apply(&above(100));
    plane.apply(&triggers_on_copies());
    push(&plane, "mail", 500).await;
    has_incidents(&plane, "query-expr query-when rule").await;
    plane.apply(&above(1000));
    has_incidents(&plane, "").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn deleted_samples_keep_alerts_until_new_samples_resolve_them() {
    let plane = with_push_counter().await;
    plane.apply(&copies("queue"));
    plane.apply(&triggers_on_copies());
    plane.apply(&with_expr("expr", "queue > 100").to_string());
    let firing = "expr query-expr query-when rule";
    push(&plane, "mail", 500).await;
    let first = has_incidents(&plane, firing).await;

    for filter in ["--counter=queue", "--host=web01"] {
        plane.cli_ok(&["samples", "delete", filter, "--yes"]);
        push(&plane, "print", 1).await;
        has_incidents(&plane, "expr? query-expr? query-when? rule?").await;
        push(&plane, "mail", 500).await;
        assert_eq!(has_incidents(&plane, firing).await, first, "{filter}");
    }

    plane.cli_ok(&["samples", "delete", "--host=web01", "--yes"]);
    push(&plane, "mail", 1).await;
    has_incidents(&plane, "").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn an_alert_on_the_deleted_samples_of_a_rule_follows_the_inputs_of_that_rule() {
    let high = r#"{"mail": 500}"#;
    let (host, plane) = with_json_counter(high).await;
    plane.apply(&copies("queue"));
    plane.apply(&triggers_on_copies());
    let firing = "query-expr query-when rule";
    let unmeasured = "query-expr? query-when? rule?";
    let first = has_incidents(&plane, firing).await;
    let delete_during_outage = || async {
        host.write("queues", "not JSON");
        has_incidents(&plane, unmeasured).await;
        plane.cli_ok(&["samples", "delete", "--host=web01", "--yes"]);
    };

    delete_during_outage().await;
    // The deletion includes `ALERTS`, so this counts the evaluations since. They take longer than the rules need to store series again.
    let api = Api::of_peer(&plane, 0);
    for evaluations in [20, 40] {
        api.until_found(&format!("count_over_time(ALERTS{{alertname='rule'}}[5m]) >= {evaluations}")).await;
        assert_eq!(has_incidents(&plane, unmeasured).await, first);
    }
    host.write("queues", high);
    assert_eq!(has_incidents(&plane, firing).await, first);

    delete_during_outage().await;
    host.write("queues", r#"{"print": 1}"#);
    has_incidents(&plane, "").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_successful_reading_without_a_deleted_series_ends_its_alert() {
    let (host, plane) = with_json_counter(r#"{"mail": 500}"#).await;
    let unrelated = json!({"kind": "counter", "name": "deploys", "type": "push", "clusters": ["web"]});
    plane.apply(
        &json!([unrelated, with_expr("expr", "queue > 100"), with_expr("sum", "sum(queue) > 100")])
            .to_string(),
    );
    plane
        .post("samples", json!({"samples": [{"counter": "deploys", "node": "web01", "v": 1}]}))
        .await
        .unwrap();
    has_incidents(&plane, "expr sum").await;
    host.write("queues", "not JSON");
    has_incidents(&plane, "expr? sum?").await;
    plane.cli_ok(&["samples", "delete", "--host=web01", "--yes"]);
    host.write("queues", r#"{"print": 1}"#);
    has_incidents(&plane, "").await;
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
