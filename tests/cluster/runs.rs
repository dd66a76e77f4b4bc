//! Runs on chosen nodes, with health checks and approvals, and what people do with them afterwards.

use serde_json::json;

use crate::tools::fabric::all_ended;
use rscaler_test_support::hosts::{Host, profile, secret};
use rscaler_test_support::plane::{Plane, STARTING};
use rscaler_test_support::wait::until;

/// `db01` to `db11` on one host. `db02` is in zone b.
async fn fleet(peers: usize) -> (Plane, Host) {
    let host = Host::start();
    let plane = Plane::start(peers).await;
    let mut documents =
        secret("key", &host.private_key()) + &profile("ops", &host.user(), "key: {secret: key}");
    documents += "---\n{kind: cluster, name: db}\n";
    for number in 1..=11 {
        let node = json!({"kind": "node", "name": format!("db{number:02}"), "cluster": "db", "hostname": host.address(),
            "port": host.port(), "ssh_profile": "ops", "labels": {"zone": if number == 2 { "b" } else { "a" }}});
        documents += &format!("---\n{node}\n");
    }
    plane.apply(&documents);
    (plane, host)
}

fn failure(plane: &Plane, arguments: &[&str]) -> String {
    let output = plane.cli(arguments);
    assert!(!output.status.success(), "{output:?}");
    String::from_utf8_lossy(&output.stderr).into_owned()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn nodes_are_chosen_their_output_is_grouped_and_failures_are_repeated() {
    let (plane, host) = fleet(1).await;
    let chosen = plane.cli_ok(&[
        "run",
        "--node",
        "db?1,db02",
        "-l",
        "zone!=b",
        "--order",
        "-name",
        "--batch",
        "1",
        "--",
        "echo $RSCALER_NODE",
    ]);
    let mut chosen: Vec<&str> = chosen.lines().collect();
    chosen.sort_unstable();
    assert_eq!(chosen, ["db01 | db01", "db11 | db11"]);
    assert_eq!(plane.get("tasks/1").await.unwrap()["node"], "db11");
    assert!(
        failure(&plane, &["run", "-l", "zone=c", "--", "true"]).contains("there are no hosts with `zone=c`")
    );
    assert!(failure(&plane, &["run", "--node", "db01,db99", "--", "true"]).contains("db99"));
    assert_eq!(
        plane.cli_ok(&["run", "--cluster", "db", "--exclude", "db0*,db10", "--dry-run", "--", "true"]),
        "db11\n"
    );
    assert!(failure(&plane, &["run", "--cluster", "db", "--exclude", "db99", "--", "true"]).contains("db99"));
    assert!(failure(&plane, &["run", "-l", "", "--", "true"]).contains("--label is empty"));

    let script = r#"[ $RSCALER_NODE != db07 ] || [ -e "$RSCALER_DIR/mended" ] || { echo Disk full >&2; exit 3; }; echo fine"#;
    let unasked = failure(&plane, &["run", "--node", "db*", "--", script]);
    assert!(unasked.contains("11 hosts") && unasked.contains("--yes"), "{unasked}");
    // A script that names a whole cluster needs no `--yes`.
    failure(&plane, &["run", "--cluster", "db", "--", script]);
    let failed = "== step 1, failed, exit code 3: db07\n   Disk full\n";
    let fine = "== step 1, succeeded: db01, db02, db03, db04, db05, db06, db08, db09, db10, db11\n   fine\n";
    assert_eq!(plane.cli_ok(&["runs", "output", "2", "--group"]), [failed, fine].concat());
    assert_eq!(plane.cli_ok(&["runs", "output", "2", "--search", "disk"]), failed);

    host.write("mended", "");
    assert_eq!(plane.cli_ok(&["runs", "retry", "2", "--failed"]), "3\n");
    let tasks = all_ended(&plane, &json!(3)).await;
    assert_eq!(
        (tasks.len(), &tasks[0]["node"], &tasks[0]["state"]),
        (1, &json!("db07"), &json!("succeeded"))
    );
    assert_eq!(plane.cli_ok(&["run", "--node", "db*", "--yes", "--", "echo fine"]).lines().count(), 11);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_program_in_the_background_may_print_after_its_run() {
    let (plane, host) = fleet(1).await;
    let script = "cd $RSCALER_DIR; (for _ in $(seq 600); do [ -e go ] && break; sleep 0.1; done; seq 99999 && echo yes >alive) &";
    plane.cli_ok(&["run", "--node", "db01", "--", script]);
    host.write("go", "");
    let alive = || async { host.read("alive").ok_or("it has not printed") };
    rscaler_test_support::wait::until("the program to go on", rscaler_test_support::plane::STARTING, alive)
        .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_rollout_waits_for_health_and_stops_at_a_node_that_stays_ill() {
    let (plane, _host) = fleet(1).await;
    // The first node is healthy at the second try, and the second node never.
    let health = r#"cd "$RSCALER_DIR"; [ $RSCALER_NODE = db01 ] && [ -e tried ] || { touch tried; echo refused; exit 7; }"#;
    let printed = failure(
        &plane,
        &[
            "run",
            "--node",
            "db01,db02,db03",
            "--batch",
            "1",
            "--timeout",
            "10s",
            "--health",
            health,
            "--",
            "true",
        ],
    );
    assert!(
        printed.contains(
            "db02: failed the action succeeded, but the health check did not in time: exit code 7: refused"
        ),
        "{printed}"
    );
    let states: Vec<_> =
        all_ended(&plane, &json!(1)).await.iter().rev().map(|task| task["state"].clone()).collect();
    assert_eq!(states, ["succeeded", "failed", "cancelled"]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn an_approval_outlives_the_leader_and_needs_its_role() {
    let (mut plane, host) = fleet(3).await;
    plane.apply(
        r#"
{kind: counter, name: lag, type: push, clusters: [db]}
---
{kind: action, name: note, type: command, script: 'echo "$RSCALER_NODE $what" >>"$RSCALER_DIR/notes"', parameters: [{name: what}]}
---
kind: trigger
name: lagging
cluster: db
when: [{counter: lag, op: ">", threshold: 9}]
steps:
  - {action: note, target: {labels: {zone: b}}, with: {what: promoted}, approve: true, approve_role: admin}
  - {action: note, target: {node: db01}, with: {what: undone}, when: failed}
  - {action: note, target: {nodes: ["*11"]}, with: {what: tidied}, when: always}
"#,
    );
    plane.post("triggers/lagging/execute", json!({})).await.unwrap();
    let operator = plane.post("tokens", json!({"name": "op", "role": "operator"})).await.unwrap();
    let leader = plane.leader().await;
    plane.peers[leader].kill();
    plane.leader().await;
    until("the list to show it", STARTING, || async {
        let listed = String::from_utf8(plane.cli(&["runs", "list"]).stdout).unwrap();
        if listed.contains("step 1 needs approval") { Ok(()) } else { Err(listed) }
    })
    .await;
    let refused = plane
        .cli_command(&["runs", "approve", "1"])
        .env("RSCALER_TOKEN", operator["token"].as_str().unwrap())
        .output()
        .unwrap();
    assert!(String::from_utf8_lossy(&refused.stderr).contains("needs role admin"), "{refused:?}");
    assert_eq!(host.read("notes"), None);
    plane.cli_ok(&["runs", "approve", "1"]);
    all_ended(&plane, &json!(1)).await;
    assert_eq!(host.read("notes").unwrap(), "db02 promoted\ndb11 tidied\n");
    assert!(plane.cli_ok(&["runs", "show", "1"]).contains("approved by token/admin"));
}
