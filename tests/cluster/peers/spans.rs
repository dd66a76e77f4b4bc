//! A line of the log names the request, reading or snapshot that it belongs to.

use std::time::Duration;

use rscaler_test_support::plane::{Peer, Plane};
use rscaler_test_support::wait::eventually;

const VERBOSE: (&str, &str) = ("RSCALER_SERVER_LOG", "warn,rscaler=debug,rscaler::collectors=trace");

const FLEET: &str = "
- {kind: secret, name: password, value: swordfish}
- {kind: ssh-profile, name: ops, user: ops, password: {secret: password}, host_key: accept-new}
- {kind: cluster, name: web}
- {kind: node, name: web01, cluster: web, hostname: 127.0.0.1, port: PORT, ssh_profile: ops}
- {kind: counter, name: one, type: ssh, script: echo 1, interval: 1s, clusters: [web]}
";

async fn wait_for_log(peer: &Peer, text: &str) {
    eventually(text, Duration::from_secs(60), || peer.whole_log().contains(text)).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn requests_and_readings_have_spans_without_secrets() {
    let plane = Plane::start_with(1, &[VERBOSE]).await;
    let peer = &plane.peers[0];
    // It is bound but does not listen, so each reading fails at once.
    let host = tokio::net::TcpSocket::new_v4().unwrap();
    host.bind(([127, 0, 0, 1], 0).into()).unwrap();
    plane.apply(&FLEET.replace("PORT", &host.local_addr().unwrap().port().to_string()));
    let (_, problem) = plane.get("clusters/absent?code=swordfish").await.unwrap_err();

    let id = problem["request_id"].as_str().unwrap();
    let fields = r#"method=GET path="/api/v1/clusters/absent" route="/api/v1/clusters/{name}" actor="token/"#;
    wait_for_log(peer, &format!("request{{id={id} {fields}")).await;
    wait_for_log(peer, r#"problem="malformed"}"#).await;
    // The pool dials in a spawned future.
    wait_for_log(peer, r#"reading{node=web01 counter=one host="web01" cluster="web"}: rscaler_ssh::pool"#)
        .await;
    let log = peer.whole_log();
    assert!(!log.contains("swordfish"), "{log}");
    assert!(!log.contains(&plane.token), "{log}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_snapshot_has_a_span_at_each_stage() {
    let plane = Plane::start_with(1, &[VERBOSE]).await;
    let file = plane.path("backup");
    plane.cli_ok(&["backup", file.to_str().unwrap()]);
    wait_for_log(&plane.peers[0], "build_snapshot:").await;

    // A restored peer lacks the start of the log, so it sends a snapshot to a new peer.
    let mut restored = Plane::restore(&plane, &file).await;
    restored.environment.clone_from(&plane.environment);
    restored.peers[0].environment.extend_from_slice(&plane.environment);
    restored.peers[0].stop();
    restored.peers[0].restart();
    restored.ready(0).await;
    restored.join().await;
    wait_for_log(&restored.peers[0], "send_snapshot{id=").await;
    wait_for_log(&restored.peers[1], "receive_snapshot{from=").await;
    wait_for_log(&restored.peers[1], "install_snapshot{id=").await;
}
