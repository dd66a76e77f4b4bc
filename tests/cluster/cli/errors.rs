//! Common mistakes of users, and the error messages for them.

use reqwest::Method;
use serde_json::json;

use rscaler_test_support::plane::{Plane, binary};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn mistakes_are_answered_with_what_would_be_right() {
    let plane = Plane::start(1).await;
    plane.post("clusters", json!({"name": "web"})).await.unwrap();
    plane.post("nodes", json!({"name": "web01", "cluster": "web", "hostname": "10.0.0.1"})).await.unwrap();

    for (method, path, body, status, expected) in [
        (Method::POST, "clusters", json!({"name": "Web"}), 422, "name"),
        (Method::POST, "clusters", json!({"name": "web"}), 409, "web"),
        (Method::POST, "clusters", json!({"name": "x", "colour": "red"}), 422, "colour"),
        (Method::DELETE, "clusters/web", json!(null), 409, "web01"),
        (Method::GET, "clusters/nothing", json!(null), 404, "nothing"),
        (Method::POST, "nodes", json!({"name": "a", "cluster": "nope", "hostname": "h"}), 422, "nope"),
        (Method::POST, "nodes/web01/run", json!({}), 422, "command"),
        (Method::GET, "runs/999", json!(null), 404, "999"),
        (Method::PATCH, "nodes/web01", json!({"port": 99999}), 422, "port"),
    ] {
        let body = (!body.is_null()).then_some(body);
        let (code, problem) = plane.send(method.clone(), path, body.clone()).await.unwrap_err();
        // The API documents that unknown fields lead to 400 or 422. Both name the field.
        let right = code == status || (status == 422 && code == 400);
        assert!(right, "{method} {path} {body:?}: {code} {problem}");
        assert!(problem.to_string().contains(expected), "{method} {path}: {problem}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_cli_says_what_is_wrong_and_exits_as_documented() {
    let plane = Plane::start(1).await;
    let file = plane.path("bad.yaml");
    std::fs::write(&file, "kind: node\nname: web01\ncluster: nope\nhostname: h\n").unwrap();
    let bad = file.to_str().unwrap();
    let no_file = plane.path("none.yaml");
    std::fs::write(&no_file, "# nothing\n").unwrap();
    let in_file = format!("{bad}:3: node web01: cluster: ");
    for (arguments, code, expected) in [
        (vec!["apply", "-f", bad], 1, in_file.as_str()),
        (vec!["apply", "--prune", "--yes", "-f", no_file.to_str().unwrap()], 1, "would delete everything"),
        (vec!["apply", "-f", "/does/not/exist"], 1, "/does/not/exist"),
        (vec!["get", "clusters", "nothing"], 1, "nothing"),
        (vec!["get", "planets"], 2, "planets"),
        (vec!["get", "nodes", "--sort", "colour"], 2, "last-contact"),
        (vec!["frobnicate"], 2, "frobnicate"),
        (vec!["run", "--node", "nothing", "--", "true"], 1, "nothing"),
        (vec!["query", "load1", "--cluster", "web", "--since", "1month"], 2, "such as 90s, 5m, 1h30m or 7d"),
        // Standard input is empty.
        (vec!["secret", "set", "key"], 2, "rscaler secret set key < FILE"),
    ] {
        let output = plane.cli(&arguments);
        let stderr = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(code), "{arguments:?}: {stderr}");
        assert!(stderr.contains(expected), "{arguments:?}: {stderr}");
    }
    // `RSCALER_API` is the address for clients. It must not become the address on which the peer listens.
    let output = std::process::Command::new(binary())
        .arg("server")
        .env("RSCALER_API", "http://10.0.0.1:7700")
        .output()
        .unwrap();
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(2), "{stderr}");
    assert!(stderr.contains("--data-dir") && !stderr.contains("--api:"), "{stderr}");
    let without_peer = |arguments: &[&str]| {
        let mut command = std::process::Command::new(binary());
        command.args(arguments).env("RSCALER_API", "http://127.0.0.1:1").env("RSCALER_TOKEN", "x");
        command.output().unwrap()
    };
    let output = without_peer(&["get", "clusters"]);
    assert_eq!(output.status.code(), Some(3), "{}", String::from_utf8_lossy(&output.stderr));
    let output = without_peer(&["version", "--unavailable-status", "75"]);
    assert_eq!(output.status.code(), Some(75), "{}", String::from_utf8_lossy(&output.stderr));
    assert!(output.stdout.starts_with(b"client: ") && !output.stderr.is_empty());
}
