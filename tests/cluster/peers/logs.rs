//! At its default level, the log tells what has happened to a host, and `/metrics` counts what is still wrong.

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::{Value, json};

use rscaler_test_support::hosts::{Host, node, profile, secret};
use rscaler_test_support::plane::{Plane, http_client};
use rscaler_test_support::wait::until;

const TIMEOUT: Duration = Duration::from_secs(60);

const OBJECTS: &str = r#"
- {kind: cluster, name: web}
- {kind: counter, name: locks, type: push, clusters: [web]}
- {kind: action, name: page, type: webhook, url: "http://RECEIVER/swordfish", retry: {attempts: 2, backoff: 1s}}
- {kind: trigger, name: locked, cluster: web, for: 0s, per: node, notify: [page], group_wait: 0s, when: [{counter: locks, op: ">", threshold: 4}]}
- {kind: job, name: release, cluster: web, batch: 1, steps: [{script: "echo swordfish >&2; exit 3"}, {script: exit 4, when: failed, repairs: true}]}
"#;

/// The lines of all peers, each with the fields of its span.
fn lines(plane: &Plane) -> Vec<Value> {
    let mut lines = Vec::new();
    for peer in &plane.peers {
        for mut line in peer.whole_log().lines().filter_map(|line| line.parse::<Value>().ok()) {
            let span = line["span"].as_object().cloned().unwrap_or_default();
            line.as_object_mut().unwrap().extend(span);
            lines.push(line);
        }
    }
    lines
}

async fn wait_for_line(plane: &Plane, fields: Value) -> Value {
    let wanted = fields.as_object().unwrap();
    until(&fields.to_string(), TIMEOUT, || async {
        let found =
            lines(plane).into_iter().find(|line| wanted.iter().all(|(name, value)| line[name] == *value));
        found.ok_or("no line has these fields")
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_log_records_the_history_of_a_host_across_a_failover() {
    let host = Host::start();
    // The receiver is down: its port is bound, but does not listen.
    let receiver = tokio::net::TcpSocket::new_v4().unwrap();
    receiver.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let mut plane = Plane::start_with(3, &[("RSCALER_SERVER_LOG_FORMAT", "json")]).await;
    wait_for_line(&plane, json!({"message": "this peer can work at the feature level of the log"})).await;
    plane.cli_ok(&["settings", "set", "stall_grace=10s"]);
    plane.apply(&OBJECTS.replace("RECEIVER", &receiver.local_addr().unwrap().to_string()));
    let login = secret("key", &host.private_key()) + &profile("ops", &host.user(), "key: {secret: key}");
    plane.apply(&(login + &node("web01", &host, "ops")));

    plane.post("samples", json!({"samples": [{"counter": "locks", "node": "web01", "v": 9}]})).await.unwrap();
    wait_for_line(&plane, json!({"host": "web01", "action": "page", "result": "Failed", "level": "WARN"}))
        .await;
    let incident = wait_for_line(
        &plane,
        json!({"host": "web01", "type": "trigger-fired", "trigger": "locked"}),
    )
    .await["incident"]
        .clone();
    assert!(!plane.cli(&["jobs", "run", "release"]).status.success());
    wait_for_line(&plane, json!({"host": "web01", "job": "release", "step": 2, "exit_code": 4})).await;
    plane.post(&format!("incidents/{incident}/close"), json!({"note": "known"})).await.unwrap();
    plane.post("nodes/web01/cordon", json!({})).await.unwrap();
    wait_for_line(&plane, json!({"type": "incident-opened", "trigger": "rscaler.receiver-fails"})).await;
    let leader = plane.leader().await;
    plane.peers[leader].kill();

    for fields in [
        json!({"host": "web01", "type": "host-stranded", "job": "release"}),
        json!({"host": "web01", "type": "incident-closed", "incident": incident}),
        json!({"host": "web01", "type": "host-cordoned", "cluster": "web"}),
        json!({"type": "peer-lost"}),
    ] {
        wait_for_line(&plane, fields).await;
    }
    let ids: BTreeSet<u64> = lines(&plane).iter().filter_map(|line| line["event"].as_u64()).collect();
    assert_eq!(ids.last().unwrap() - ids.first().unwrap() + 1, ids.len() as u64, "{ids:?}");
    assert!(plane.peers.iter().all(|peer| !peer.whole_log().contains("swordfish")));

    let client = http_client().build().unwrap();
    for peer in plane.peers.iter().filter(|peer| peer.is_running()) {
        until("the peer counts the lost message and the host", TIMEOUT, || async {
            let answer = client.get(peer.url() + "/metrics").bearer_auth(&plane.token).send().await.unwrap();
            let text = answer.text().await.unwrap();
            let given_up =
                text.lines().find_map(|line| line.strip_prefix("rscaler_messages_given_up_total "));
            let is_counted = text.contains("rscaler_hosts_out_of_service{reason=\"cordoned\"} 1\n")
                && given_up.is_some_and(|count| count != "0");
            if is_counted { Ok(()) } else { Err(text) }
        })
        .await;
    }
}
