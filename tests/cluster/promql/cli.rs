//! `rscaler query` with expressions, and `rscaler counters try`.

use std::process::Output;

use serde_json::json;

use rscaler_test_support::hosts::{Host, counter, node, profile, secret};
use rscaler_test_support::plane::Plane;

/// The exit status, and standard output with single spaces followed by standard error.
fn status_and_text(output: Output) -> (i32, String) {
    let out = String::from_utf8_lossy(&output.stdout);
    let lines: Vec<_> =
        out.lines().map(|line| line.split_whitespace().collect::<Vec<_>>().join(" ")).collect();
    (output.status.code().unwrap(), lines.join("\n") + "\n--\n" + &String::from_utf8_lossy(&output.stderr))
}

fn check(plane: &Plane, arguments: &[&str], status: i32, parts: &[&str]) {
    let (code, text) = status_and_text(plane.cli(arguments));
    assert!(code == status && parts.iter().all(|part| text.contains(part)), "{arguments:?}: {code}\n{text}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn an_expression_is_shown_as_a_table_a_list_or_csv() {
    let plane = Plane::start(1).await;
    plane.apply(
        "[{kind: cluster, name: web}, {kind: node, name: web01, cluster: web, hostname: 127.0.0.1},
          {kind: counter, name: used, type: push, clusters: [web]},
          {kind: counter, name: agents, type: remote-write}]",
    );
    let now = jiff::Timestamp::now().as_millisecond();
    let sample = |ago: i64, v| json!({"counter": "used", "node": "web01", "instance": "=disk", "t": now - ago * 1000, "v": v});
    plane.post("samples", json!({"samples": [sample(630, 3), sample(10, 5)]})).await.unwrap();
    for (arguments, status, part) in [
        (&["used"][..], 0, "METRIC CLUSTER INSTANCE NODE VALUE\nused web =disk web01 5\n"),
        (&["sum(used)", "--at", "10m"], 0, "VALUE\n3\n"),
        (&["1 / 0"], 0, "VALUE\n+Inf\n"),
        (&["used", "--csv"], 0, "Z,used,web,'=disk,web01,5\n"),
        (&["used", "--node", "web01", "--csv"], 0, "Z,'=disk,web01,3\n"),
        (&["sum by (node) (used)", "--since", "15m"], 0, "{node=\"web01\"}\n20"),
        (
            &[
                "time()",
                "--since",
                "2026-01-01T00:00:00Z",
                "--until",
                "2026-01-01T00:01:00Z",
                "--step",
                "1m",
                "--csv",
            ],
            0,
            "time,value\n2026-01-01T00:00:00Z,1767225600\n2026-01-01T00:01:00Z,1767225660\n",
        ),
        (&["used > 9"], 0, "--\nthe result is empty"),
        (&["disk-free"], 0, "add --cluster or --host"),
        (&["quantile(2, used)"], 0, "--\nwarning: "),
        (&["sum("], 1, "parse error"),
        (&["used", "--step", "1m"], 2, "need --since"),
        (&["sum(used)", "--cluster", "web"], 2, "select by labels"),
        (&["agents", "--cluster", "web"], 1, "has many metrics"),
    ] {
        check(&plane, &[&["query"], arguments].concat(), status, &[part]);
    }
    assert_eq!(plane.cli_json(&["query", "used"])["data"]["result"][0]["value"][1], "5");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn counters_are_tried_without_being_saved() {
    let host = Host::start();
    let plane = Plane::start(1).await;
    let mut yaml = "{kind: cluster, name: web}\n".to_string() + &secret("key", &host.private_key());
    yaml += &(profile("ops", &host.user(), "key: {secret: key}") + &node("web01", &host, "ops"));
    plane.apply(
        &(yaml
            + "---\n{kind: counter, name: saved, type: query, query: 6 * 7, interval: 1h, clusters: [web]}"),
    );
    check(
        &plane,
        &["counters", "try", "saved"],
        0,
        &["saved for cluster web: 1 series", "saved{cluster=\"web\"} 42"],
    );
    check(&plane, &["counters", "try", "saved", "--node", "web01"], 1, &["--host: "]);

    let file = plane.path("new.yaml");
    let arguments = ["counters", "try", "-f", file.to_str().unwrap()];
    let good = "{kind: cluster, name: db}\n".to_string() + &counter("good", "echo 7");
    std::fs::write(&file, &good).unwrap();
    check(
        &plane,
        &arguments,
        0,
        &["good on host web01 of cluster web", "} 7\nstdout: 7", "skipped cluster db"],
    );
    let wrong = "{kind: counter, name: wrong, type: query, query: 'sum(', clusters: [web]}\n";
    std::fs::write(&file, wrong.to_string() + &counter("bad", "printf 'no\\033[2A' >&2; exit 3")).unwrap();
    let parts = ["new.yaml:1: counter wrong: query: ", "stderr: no\\u{1b}[2A\nexit code: 3", "`bad` failed"];
    check(&plane, &arguments, 1, &parts);

    let listed = plane.cli_ok(&["get", "counters"]);
    assert!(listed.contains("6 * 7") && listed.lines().count() == 2, "{listed}");
}
