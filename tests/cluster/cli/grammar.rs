//! The commands for all kinds, as a user of kubectl or gh would type them.

use std::io::{BufRead, BufReader};
use std::process::Stdio;

use serde_json::json;

use super::{FLEET, stderr, stdout};
use rscaler_test_support::plane::Plane;

fn words(line: &str) -> Vec<&str> {
    line.split(' ').collect()
}

/// The exit status and the standard error of a command that fails.
fn failure(plane: &Plane, line: &str) -> (i32, String) {
    let output = plane.cli(&words(line));
    assert!(!output.status.success(), "{line}: {}", stdout(&output));
    (output.status.code().unwrap(), stderr(&output))
}

#[tokio::test(flavor = "multi_thread")]
async fn objects_are_listed_described_and_suggested() {
    let plane = Plane::start(1).await;
    plane.apply(FLEET);
    plane.apply("{kind: node, name: db01, cluster: db, hostname: 127.0.0.1}");
    let ok = |line: &str| plane.cli_ok(&words(line));
    assert_eq!(ok("get hosts -o name"), "node/db01\nnode/web01\n");
    assert_eq!(ok("hosts list --cluster db -o name"), "node/db01\n");
    assert_eq!(ok("get hosts,triggers --cluster web -o name"), "node/web01\ntrigger/web-busy\n");
    assert_eq!(ok("triggers list --cluster db -o name"), "");
    assert_eq!(ok("get host/db01 cluster/db -o name"), "node/db01\ncluster/db\n");
    assert_eq!(ok("get clusters --no-headers --show-labels").lines().count(), 2);
    assert_eq!(ok("get hosts --status ok -o name"), "");
    assert_eq!(failure(&plane, "get actions --cluster web").0, 2);

    let described = ok("describe cluster web");
    for part in ["app: shop", "hosts: web01", "triggers: web-busy", "Recent events:\n", "token/admin"] {
        assert!(described.contains(part), "{part}: {described}");
    }
    let described = plane.cli_json(&words("describe secret/ops-key"));
    assert_eq!(described["used_by"], json!([{"kind": "ssh-profile", "name": "ops"}]));
    assert!(!described.to_string().contains("not shown"), "{described}");
    let users_of_tidy =
        |token: &str| plane.cli_json(&["describe", "action/tidy", "--token", token])["used_by"].take();
    assert_eq!(users_of_tidy(&plane.token), json!([{"kind": "trigger", "name": "web-busy"}]));
    assert_eq!(users_of_tidy(ok("create token of-db --grant viewer:db").trim()), json!([]));
    for kind in super::KINDS {
        assert!(ok(&format!("describe {kind}")).starts_with(&format!("{kind}/")), "{kind}");
    }

    for line in ["get host web1", "describe host/web1", "run --host web1 -- true", "logs host web1"] {
        let (status, said) = failure(&plane, line);
        assert!(status == 1 && said.contains("did you mean `web01`?"), "{line}: {said}");
    }
    let peer = &plane.cli_json(&words("get peers"))[0];
    assert_eq!(plane.cli_json(&["version"])["peers"][0]["version"], peer["version"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn objects_are_changed_without_a_file_and_deleted_with_one() {
    let plane = Plane::start(1).await;
    plane.apply(FLEET);
    let ok = |line: &str| plane.cli_ok(&words(line));
    let db01 = || plane.cli_json(&words("get host db01"));
    let create = "create host db01 cluster=db hostname=127.0.0.1 port=2222 labels.release=1.10";
    assert_eq!(ok(create), "node/db01 created\n");
    assert_eq!((&db01()["port"], &db01()["labels"]), (&json!(2222), &json!({"release": "1.10"})));
    assert!(failure(&plane, create).1.contains("exists already"));
    assert_eq!(ok("patch host/db01 port=22"), "node/db01 patched\n");
    assert_eq!(db01()["port"], 22);

    assert!(failure(&plane, "label hosts --all release=2").1.contains("--overwrite"));
    assert_eq!(ok("get hosts -l release=2 -o name"), "", "a refusal changes no object");
    assert_eq!(ok("label host db01 release- zone=b"), "node/db01 labeled\n");
    assert_eq!(db01()["labels"], json!({"zone": "b"}));
    assert_eq!(ok("triggers disable web-busy"), "trigger/web-busy disabled\n");
    assert_eq!(ok("disable trigger/web-busy"), "trigger/web-busy unchanged\n");
    assert_eq!(plane.cli_json(&words("get trigger web-busy"))["enabled"], false);

    assert_eq!(failure(&plane, "delete hosts --yes").0, 2, "a kind alone deletes nothing");
    assert_eq!(ok("delete hosts -l zone=b --dry-run"), "node/db01 would be deleted\n");
    // The host comes first, so deleting from the end meets its cluster while it is in use.
    let file = plane.path("db.yaml");
    let documents = "[{kind: node, name: db01, cluster: db, hostname: h}, {kind: cluster, name: db}]";
    std::fs::write(&file, documents).unwrap();
    let file = file.to_str().unwrap();
    assert_eq!(plane.cli(&["diff", "-f", file]).status.code(), Some(1));
    assert_eq!(plane.cli_ok(&["delete", "-f", file, "-y", "-o", "name"]), "node/db01\ncluster/db\n");
    assert_eq!(ok("get clusters,hosts -o name"), "cluster/web\nnode/web01\n");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_watch_prints_what_changes() {
    let plane = Plane::start(1).await;
    plane.apply("[{kind: cluster, name: db}, {kind: cluster, name: web}]");
    let mut watch =
        plane.cli_command(&words("get clusters -w -o name")).stdout(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(watch.stdout.take().unwrap()).lines().map(Result::unwrap);
    let first: Vec<String> = lines.by_ref().take(2).collect();
    plane.apply("{kind: cluster, name: web, description: changed}");
    let changed = lines.next();
    watch.kill().unwrap();
    watch.wait().unwrap();
    assert_eq!(first, ["cluster/db", "cluster/web"]);
    assert_eq!(changed.as_deref(), Some("cluster/web"));
}

#[test]
fn fields_are_explained_without_a_peer() {
    let explain = |path: &str| {
        std::process::Command::new(rscaler_test_support::plane::binary())
            .args(["explain", path])
            .output()
            .unwrap()
    };
    for (path, says) in [
        ("host", "hostname (text), required"),
        ("triggers.for", "(duration), default 0s"),
        ("trigger.steps.target", "firing-node"),
        ("action", "ansible"),
        ("action.ansible", "playbook ("),
    ] {
        let output = explain(path);
        assert!(stdout(&output).contains(says), "{path}: {}{}", stdout(&output), stderr(&output));
    }
    assert!(stderr(&explain("trigger.step")).contains("did you mean `steps`?"));
}
