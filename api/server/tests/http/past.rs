//! The samples of nodes that were removed or have moved: who reads them, who deletes them, and their limit.

use reqwest::Method;
use serde_json::{Value, json};

use crate::support::{ADMIN, Fixture, OPERATOR, VIEWER, start};

const TWO_CLUSTERS: &str = r#"
{kind: cluster, name: a}
---
{kind: cluster, name: b}
---
{kind: node, name: one, cluster: a, hostname: 10.0.0.1, labels: {zone: x}}
---
{kind: node, name: two, cluster: a, hostname: 10.0.0.2}
---
{kind: counter, name: sent, type: push, interval: 10s, clusters: ["*"]}
"#;
const BOTH_IN_B: &str = r#"
{kind: node, name: one, cluster: b, hostname: 10.0.0.3}
---
{kind: node, name: two, cluster: b, hostname: 10.0.0.2}
"#;

/// `one` was removed from `a`, and another `one` is in `b`. `two` has moved there. Each has had two samples in each cluster, within
/// the ten minutes that begin at the time that is returned.
async fn after_changes() -> (Fixture, i64) {
    let fixture = start().await;
    fixture.apply(TWO_CLUSTERS).await;
    let begin = fixture.handle.read(|state| state.clock().wall.0) / 600_000 * 600_000 - 600_000;
    let push = async |samples: [(&str, i64, i32); 4]| {
        let samples = samples
            .map(|(node, at, v)| json!({"counter": "sent", "node": node, "t": begin + at * 1000, "v": v}));
        assert_eq!(fixture.post("/api/v1/samples", json!({"samples": samples})).await.json()["accepted"], 4);
    };
    push([("one", 0, 10), ("one", 10, 20), ("two", 0, 1), ("two", 10, 2)]).await;
    assert!(ask(&fixture, ADMIN, "DELETE nodes/one").await.0 < 300);
    fixture.apply(BOTH_IN_B).await;
    push([("one", 20, 9000), ("one", 30, 9010), ("two", 20, 3), ("two", 30, 4)]).await;
    (fixture, begin)
}

async fn ask(fixture: &Fixture, token: &str, request: &str) -> (u16, Value) {
    let (method, path) = request.split_once(' ').unwrap();
    let answer = fixture.send_as(token, method.parse().unwrap(), path, Value::Null).await;
    (answer.status, if answer.body.is_empty() { Value::Null } else { answer.json() })
}

/// The series of a cluster or a node, such as `one@a 10 20; two 3`, or the status of the refusal.
async fn seen(fixture: &Fixture, token: &str, of: &str, query: &str) -> String {
    let (status, body) = ask(fixture, token, &format!("GET {of}/counters/sent/samples?{query}")).await;
    let Some(series) = body["series"].as_array() else { return status.to_string() };
    let line = |series: &Value| {
        let former = series["former"]["cluster"].as_str().map(|cluster| format!("@{cluster}"));
        let values =
            series["points"].as_array().unwrap().iter().map(|point| point[1].as_f64().unwrap().to_string());
        let node = series["node"].as_str().unwrap_or("all");
        format!("{node}{} {}", former.unwrap_or_default(), values.collect::<Vec<_>>().join(" "))
    };
    series.iter().map(line).collect::<Vec<_>>().join("; ")
}

#[tokio::test]
async fn samples_are_read_with_the_rights_for_the_cluster_in_which_they_were_measured() {
    let (fixture, begin) = after_changes().await;
    let viewer = async |name, mut grant: Value| {
        grant["role"] = json!("viewer");
        fixture.token(name, json!({"grants": [grant]})).await
    };
    let of_a = viewer("of-a", json!({"clusters": ["a"]})).await;
    let of_b = viewer("of-b", json!({"clusters": ["b"]})).await;
    let of_zone = viewer("of-zone", json!({"labels": "zone=x"})).await;
    let later = format!("from={}", begin + 15_000);
    let rates = format!("step=10s&agg=rate&from={begin}");
    for (token, of, query, expected) in [
        (VIEWER, "clusters/a", "", "one@a 10 20; two@a 1 2"),
        (VIEWER, "clusters/a", "step=10s&across=sum", "all 11 22"),
        (VIEWER, "clusters/a", &later, ""),
        (VIEWER, "clusters/b", "", "one 9000 9010; two 3 4"),
        (VIEWER, "nodes/one", "", "one 9000 9010; one@a 10 20"),
        (VIEWER, "nodes/one", &rates, "one 1; one@a 1"),
        (VIEWER, "nodes/three", "", "404"),
        (&of_a, "nodes/one", "", "one@a 10 20"),
        (&of_a, "clusters/b", "", "403"),
        (&of_b, "nodes/one", "", "one 9000 9010"),
        (&of_b, "nodes/two", "", "two 3 4"),
        (&of_b, "clusters/a", "", "403"),
        (&of_zone, "clusters/a", "", "one@a 10 20"),
        (&of_zone, "nodes/two", "", "403"),
    ] {
        assert_eq!(seen(&fixture, token, of, query).await, expected, "{of}?{query}");
    }
    let first = ask(&fixture, &of_a, "GET former-nodes?limit=1").await.1;
    let second =
        ask(&fixture, &of_a, &format!("GET former-nodes?cursor={}", first["next"].as_str().unwrap())).await.1;
    assert_eq!([&first["items"][0]["name"], &second["items"][0]["name"]], ["one", "two"]);
    for (token, list) in [(of_b.as_str(), "GET former-nodes"), (VIEWER, "GET series?cluster=a")] {
        assert_eq!(ask(&fixture, token, list).await.1["items"], json!([]), "{list}");
    }

    // A later cluster of the same name may belong to others.
    for request in ["DELETE tokens/of-a", "DELETE clusters/a"] {
        assert!(ask(&fixture, ADMIN, request).await.0 < 300);
    }
    assert_eq!(seen(&fixture, VIEWER, "clusters/a", "").await, "one@a 10 20; two@a 1 2");
    fixture.apply("{kind: cluster, name: a}").await;
    let successor = viewer("heir", json!({"clusters": ["a"]})).await;
    assert_eq!(
        [
            seen(&fixture, &successor, "clusters/a", "").await,
            seen(&fixture, &successor, "nodes/one", "").await
        ],
        ["", "403"]
    );
}

#[tokio::test]
async fn a_trigger_is_tested_with_the_nodes_that_its_cluster_had() {
    let (fixture, _) = after_changes().await;
    let triggers = r#"
{kind: action, name: tidy, type: command, script: "true"}
---
{kind: trigger, name: high, cluster: a, when: [{counter: sent, op: ">", threshold: 15}], steps: [{action: tidy, target: cluster}]}
"#;
    fixture.apply(triggers).await;
    let tested = fixture.post("/api/v1/triggers/high/test", json!({"since": "1h"})).await.json();
    assert_eq!((&tested["samples"], &tested["firings"][0]["node"]), (&json!(4), &json!("one")), "{tested}");
}

#[tokio::test]
async fn admins_delete_the_samples_of_their_own_nodes_and_the_audit_trail_records_it() {
    let (fixture, _) = after_changes().await;
    let grants = json!([{"role": "admin", "clusters": ["b"]}, {"role": "viewer", "clusters": ["a"]}]);
    let of_b = fixture.token("of-b", json!({"grants": grants})).await;
    for (token, query, status) in [
        (OPERATOR, "node=one", 403),
        (&of_b, "node=one", 403),
        (&of_b, "cluster=a", 403),
        (&of_b, "counter=sent", 403),
        (ADMIN, "former=true", 400),
        (ADMIN, "node=three", 404),
        (ADMIN, "node=one&counter=snet", 404),
        (ADMIN, "counter=sent&dry_run=true", 200),
    ] {
        assert_eq!(ask(&fixture, token, &format!("DELETE samples?{query}")).await.0, status, "{query}");
    }
    let deleted = ask(&fixture, &of_b, "DELETE samples?node=one&cluster=b").await.1;
    assert_eq!(deleted, json!({"series": 1, "nodes": 1, "former_nodes": 0, "pending": false}));
    assert_eq!(seen(&fixture, ADMIN, "nodes/one", "").await, "one@a 10 20");
    assert_eq!(ask(&fixture, ADMIN, "DELETE samples?counter=sent&former=true").await.1["former_nodes"], 2);
    assert_eq!(
        [seen(&fixture, ADMIN, "clusters/a", "").await, seen(&fixture, ADMIN, "clusters/b", "").await],
        ["", "two 3 4"]
    );
    let event = &fixture.get("/api/v1/events?limit=1").await.json()["items"][0];
    assert_eq!([&event["type"], &event["actor"]], ["samples-deleted", "token/admin"]);
    assert_eq!(event["message"], "the samples of counter `sent` on all former hosts were deleted (2 series)");
}

#[tokio::test]
async fn the_limit_for_samples_is_a_setting_like_the_others() {
    let (fixture, _) = after_changes().await;
    let change = async |patch| fixture.send(Method::PATCH, "/api/v1/settings", patch).await;
    assert_eq!(change(json!({"keep_bytes": "1.5 gib"})).await.json()["keep_bytes"], "1536MiB");
    let event = fixture.get("/api/v1/events?limit=1").await.json()["items"][0]["changes"].to_string();
    assert!(event.contains("/keep_bytes") && event.contains("1536MiB"), "{event}");
    assert_eq!(change(json!({"keep_raw": "30d"})).await.json()["keep_bytes"], "1536MiB");
    for wrong in [json!("10"), json!(10), json!("much"), json!(-1)] {
        let refused = change(json!({"keep_bytes": wrong})).await;
        assert!(refused.status == 422 && refused.text().contains("10GB"), "{}", refused.text());
    }
    let usage = ask(&fixture, VIEWER, "GET samples/usage").await.1;
    assert_eq!([&usage["bytes_max"], &usage["series"], &usage["former_nodes"]], [1536 << 20, 4, 2]);
    assert!(fixture.get("/metrics").await.text().contains("rscaler_samples_bytes_max 1610612736\n"));
    assert_eq!(change(json!({"keep_bytes": null})).await.json().get("keep_bytes"), None);
}
