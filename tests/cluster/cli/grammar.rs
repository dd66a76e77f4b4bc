//! The commands for all kinds, as a user of kubectl or gh would type them.

use std::io::{BufRead, BufReader};
use std::process::Stdio;

use serde_json::json;

use super::{FLEET, stderr, stdout};
use crate::first_path::nodes;
use rscaler_test_support::hosts::Host;
use rscaler_test_support::plane::{Plane, STARTING};
use rscaler_test_support::wait::until;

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
#[ignore = "slow"]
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
    assert_eq!(ok("get host db01 --cluster db -o name"), "node/db01\n");
    for line in ["get host web01 --cluster db", "get host web01 -l env=dev"] {
        assert!(failure(&plane, line).1.contains("does not match"), "{line}");
    }
    assert!(ok("get host web01 -o table").starts_with(" NAME "));
    assert!(ok("get host/web01 cluster/db -o wide").contains("clusters:\n NAME "));
    for kind in ["triggers", "schedules", "projects", "users", "tokens", "secrets"] {
        let header = |line: String| ok(&line).lines().next().map(|first_line| first_line.replace(' ', ""));
        assert_eq!(header(format!("get {kind}")), header(format!("{kind} list")), "{kind}");
    }
    assert!(ok("triggers list -o wide").contains("LABELS") && !ok("triggers list").contains("LABELS"));
    assert_eq!(ok("get hosts --sort -name -o jsonpath={.items[*].name}"), "web01 db01\n");
    assert_eq!(ok("hosts list -o custom-columns=C:.cluster --no-headers"), " db\n web\n");
    assert!(ok("top host/db01 --no-headers").trim_end().ends_with('-'), "no figure without a counter");

    ok("api nodes/db01 -X PATCH -F port=2222");
    assert_eq!(ok("api nodes -X GET -F limit=1 --paginate -o jsonpath={.items[0].name}"), "db01\nweb01\n");
    assert_eq!(ok("wait host/db01 --for port=2222"), "node/db01 condition met\n");
    assert!(failure(&plane, "wait host/db01 --for stat=ok --timeout 5s").1.contains("did you mean `state`?"));
    assert!(
        failure(&plane, "wait host/db01 --for zone=b --timeout 5s").1.contains("hosts have no field `zone`")
    );
    assert!(failure(&plane, "delete hosts -l env!=a|b --dry-run").1.contains("a regular expression follows"));
    assert!(
        stderr(&plane.cli(&words("apply -f - --prune --dry-run -l env!=a|b")))
            .contains("a regular expression follows")
    );
    ok("wait hosts -l env=none --for delete");
    assert_eq!(failure(&plane, "diff -f /no/such/file").0, 2);
    assert!(failure(&plane, "get host web1").1.contains("there is no host `web1`"));
    assert!(failure(&plane, "wait host db01 --for delete --timeout 1s").1.contains("stopped waiting"));
    plane.apply(
        r#"
- {kind: action, name: join, type: add-node, hostname_from: address, ssh_profile: ops}
- {kind: action, name: greet, type: command, script: "true"}
- {kind: job, name: grow, cluster: db, steps: [{action: greet, target: last-node}, {action: join}, {action: greet, target: last-node}]}
"#,
    );
    let plan = ok("jobs run grow --dry-run");
    assert!(plan.matches("on db01").count() == 1 && plan.ends_with("an earlier step adds\n"), "{plan}");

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
    let of_db = ok("create token of-db --grant viewer:db");
    assert_eq!(users_of_tidy(of_db.trim()), json!([]));
    let identity = plane.cli_ok(&["whoami", "--token", of_db.trim()]);
    assert!(identity.contains("viewer") && !identity.contains('{'), "{identity}");
    for kind in super::KINDS {
        assert!(ok(&format!("describe {kind}")).starts_with(&format!("{kind}/")), "{kind}");
    }

    let dry_run = "run --host db01,web1 --dry-run -- true";
    for line in ["get host web1", "describe host/web1", "run --host web1 -- true", dry_run, "logs host web1"]
    {
        let (status, printed) = failure(&plane, line);
        assert!(status == 1 && printed.contains("did you mean `web01`?"), "{line}: {printed}");
    }
    for options in ["--host x* -- true", "--cluster nope -- true", "--host web01 --action nope"] {
        assert_eq!(failure(&plane, &format!("run --dry-run {options}")).0, 1, "{options}");
    }
    let peer = &plane.cli_json(&words("get peers"))[0];
    assert_eq!(plane.cli_json(&["version"])["peers"][0]["version"], peer["version"]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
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
    assert!(failure(&plane, "label host db01 p=1,q=2").1.contains("`p=1 q=2`"));
    for (line, expected) in [
        ("label host db01 zone- rack=7", "rack"),
        ("patch host db01 port=2200", "port: 22 -> 2200"),
        ("disable trigger web-busy", "enabled: true -> false"),
    ] {
        let plan = ok(&format!("{line} --dry-run"));
        assert!(plan.contains("would be updated") && plan.contains(expected), "{line}: {plan}");
    }
    assert_eq!((&db01()["port"], &db01()["labels"]), (&json!(22), &json!({"zone": "b"})));
    assert!(failure(&plane, "patch host db01 cluster=nope --dry-run").1.contains("no cluster `nope`"));
    assert_eq!(ok("triggers disable web-busy"), "trigger/web-busy disabled\n");
    assert_eq!(ok("disable trigger/web-busy"), "trigger/web-busy unchanged\n");
    assert_eq!(plane.cli_json(&words("get trigger web-busy"))["enabled"], false);

    assert_eq!(failure(&plane, "delete hosts --yes").0, 2, "a kind alone deletes nothing");
    assert_eq!(ok("delete hosts -l zone=b --dry-run"), "node/db01 would be deleted\n");
    assert!(failure(&plane, "delete cluster db --dry-run").1.contains("in use by host `db01`"));
    assert_eq!(ok("delete cluster/db host/db01 --dry-run -o name"), "node/db01\ncluster/db\n");
    for line in ["delete hosts db01 nosuch web01 --yes", "tokens delete ci nosuch --yes"] {
        assert!(failure(&plane, line).1.contains("nothing was deleted"), "{line}");
    }
    assert!(failure(&plane, "delete hosts db01 nosuch --yes").1.contains("add --ignore-not-found"));
    assert!(failure(&plane, "delete clusters db web --yes").1.contains("not deleted: cluster `db`, `web`"));
    for command in ["delete hosts --yes", "label hosts a=b", "enable triggers", "apply -f - --prune --yes"] {
        for selector in ["", " ", ","] {
            let output = plane.cli(&[words(command), vec!["-l", selector]].concat());
            assert!(stderr(&output).contains("--label is empty"), "{command}: {}", stderr(&output));
        }
    }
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
#[ignore = "slow"]
async fn a_change_of_one_cluster_leaves_what_other_clusters_share() {
    let plane = Plane::start(1).await;
    plane.apply(
        r#"
- {kind: cluster, name: old}
- {kind: cluster, name: web}
- {kind: counter, name: both, type: ssh, script: "echo 1", clusters: [old, web]}
- {kind: counter, name: own, type: ssh, script: "echo 1", clusters: [old]}
- {kind: trigger, name: everywhere, expr: "up == 0"}
- {kind: trigger, name: own, expr: "up == 0", clusters: [old]}
- {kind: action, name: tidy, type: command, script: "true"}
- {kind: job, name: release, cluster: old, steps: [{action: tidy, target: cluster}]}
- {kind: schedule, name: nightly, cron: "@yearly", job: release}
"#,
    );
    let ok = |line: &str| plane.cli_ok(&words(line));
    for muted in ["everywhere", "own", "cluster/old", "zone=b"] {
        ok(&format!("mute {muted} 1h"));
    }
    assert_eq!(ok("get triggers --cluster old -o name"), "trigger/everywhere\ntrigger/own\n");
    let disabled = plane.cli(&words("disable triggers --cluster old"));
    assert_eq!(stdout(&disabled), "trigger/own disabled\n");
    assert!(stderr(&disabled).contains("trigger/everywhere is left"), "{}", stderr(&disabled));
    assert_eq!(ok("disable schedules --cluster web"), "");
    assert_eq!(ok("disable schedules --cluster old"), "schedule/nightly disabled\n");
    for (kind, deleted) in [
        ("mutes", "maintenance-window/mute-cluster-old\nmaintenance-window/mute-trigger-own\n"),
        ("triggers", "trigger/own\n"),
        ("counters", "counter/own\n"),
    ] {
        assert_eq!(ok(&format!("delete {kind} --cluster old --yes -o name")), deleted);
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_work_and_the_alerts_of_a_host_are_found() {
    let host = Host::start();
    let plane = Plane::start(1).await;
    plane.apply(&nodes(std::slice::from_ref(&host)));
    plane.apply(
        r#"
- {kind: counter, name: five, type: ssh, script: "echo 5", interval: 1s, clusters: [web]}
- {kind: action, name: page, type: webhook, url: "http://127.0.0.1:1/"}
- {kind: trigger, name: busy, cluster: web, when: [{counter: five, op: ">", threshold: 1}], notify: [page], group_wait: 0s}
"#,
    );
    let ok = |line: &str| plane.cli_ok(&words(line));
    until("the firing is acknowledged", STARTING, || async {
        let acknowledged = plane.cli(&words("triggers ack busy"));
        if acknowledged.status.success() { Ok(()) } else { Err(stderr(&acknowledged)) }
    })
    .await;
    for line in ["describe host web00", "describe cluster web"] {
        let described = ok(line);
        for part in ["State:\n  1 alert firing; ", "firing, acknowledged by token/admin", "`busy` fired"] {
            assert!(described.contains(part), "{part}: {described}");
        }
    }

    ok("label zone=b host/web00");
    ok("run -l zone=b -- seq 3");
    assert!(ok("get runs").contains(" zone=b "));
    assert_eq!(
        plane.cli_ok(&["exec", "web00", "--", "sh", "-c", "echo one  'two  $HOME'"]),
        "one two  $HOME\n"
    );
    let session = ok("get sessions -o name").trim().replace("session", "run");
    assert!(stderr(&plane.cli(&["logs", &session])).contains("rscaler sessions play"));
    assert_eq!(ok("logs host/web00 --tail 2"), "2\n3\n");

    let newest = plane.cli(&words("get runs --limit 2 -o name"));
    assert!(stderr(&newest).contains("raise --limit"), "{}", stderr(&newest));
    let names = stdout(&newest).trim().replace('\n', " ");
    assert_eq!(plane.cli_json(&words(&format!("describe {names}"))).as_array().unwrap().len(), 2);
    let (status, printed) = failure(&plane, "cancel run/998 run/999");
    assert!(status == 1 && printed.contains("998") && printed.contains("999"), "{printed}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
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
#[ignore = "slow"]
fn fields_are_explained_without_a_peer() {
    let explain = |path: &str| {
        std::process::Command::new(rscaler_test_support::plane::binary())
            .args(["explain", path])
            .output()
            .unwrap()
    };
    for (path, expected) in [
        ("host", "hostname (text), required"),
        ("triggers.for", "(duration), default 0s"),
        ("trigger.steps.target", "firing-node"),
        ("action", "ansible"),
        ("action.ansible", "playbook ("),
    ] {
        let output = explain(path);
        assert!(stdout(&output).contains(expected), "{path}: {}{}", stdout(&output), stderr(&output));
    }
    assert!(stderr(&explain("trigger.step")).contains("did you mean `steps`?"));
}
