//! A copy that is restored paused contacts nothing until it is resumed.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use serde_json::json;
use tokio::net::TcpListener;

use rscaler_test_support::plane::Plane;
use rscaler_test_support::wait::{eventually, until};

const WAIT_TIMEOUT: Duration = Duration::from_secs(60);

/// A port that counts connections, and closes them.
struct Counted {
    port: u16,
    connections: Arc<AtomicUsize>,
}

impl Counted {
    async fn start() -> Counted {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let counted = Counted { port: listener.local_addr().unwrap().port(), connections: Arc::default() };
        let connections = Arc::clone(&counted.connections);
        tokio::spawn(async move {
            while listener.accept().await.is_ok() {
                connections.fetch_add(1, Ordering::SeqCst);
            }
        });
        counted
    }

    fn count(&self) -> usize {
        self.connections.load(Ordering::SeqCst)
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_paused_copy_contacts_nothing_until_it_is_resumed() {
    let all =
        [Counted::start().await, Counted::start().await, Counted::start().await, Counted::start().await];
    let [host, receiver, cloud, bucket] = all.each_ref().map(|counted| counted.port);
    let keys = r#"'{"access_key_id": "a", "secret_access_key": "b"}'"#;
    let mut plane = Plane::start(1).await;
    plane.apply(&format!(
        "
- {{kind: cluster, name: web}}
- {{kind: ssh-profile, name: ops, user: ops, password: x, host_key: accept-new}}
- {{kind: node, name: web01, cluster: web, hostname: 127.0.0.1, port: {host}, ssh_profile: ops}}
- {{kind: counter, name: load, type: ssh, script: echo 1, interval: 1s, clusters: [web]}}
- {{kind: action, name: tell, type: webhook, url: 'http://127.0.0.1:{receiver}/'}}
- {{kind: schedule, name: often, every: 1s, overlap: allow, steps: [{{action: tell}}]}}
- {{kind: ec2-profile, name: aws, region: eu-west-1, image_id: ami-1, instance_type: t3.nano,
    endpoint_url: 'http://127.0.0.1:{cloud}', credentials: {keys}}}
- {{kind: backup-plan, name: s3, every: 1s, bucket: safe, endpoint_url: 'http://127.0.0.1:{bucket}', credentials: {keys}}}
"
    ));
    let file = plane.path("backup");
    plane.cli_ok(&["backup", file.to_str().unwrap()]);
    plane.peers[0].kill();

    let mut copy = Plane::restore_with(&plane, &file, &["--paused"]).await;
    let before = all.each_ref().map(Counted::count);
    // The pause outlasts a restart, and holds for a peer that joins.
    copy.peers[0].kill();
    copy.peers[0].restart();
    copy.ready(0).await;
    copy.join().await;
    copy.voters(2).await;
    for arguments in [
        &["run", "--node", "web01", "--", "true"][..],
        &["test-connection", "web01"],
        &["ec2", "check", "aws"],
    ] {
        let refused = String::from_utf8(copy.cli(arguments).stderr).unwrap();
        assert!(refused.contains("rscaler resume"), "{arguments:?}: {refused}");
    }
    assert!(copy.cli_ok(&["status"]).contains("restored paused"));
    copy.post("clusters", json!({"name": "more"})).await.unwrap();
    // By now, each would have been due several times.
    let clock = || async {
        let peers = copy.get("peers").await.unwrap();
        let now = peers["items"].as_array().unwrap().iter().find_map(|peer| peer["as_of"].as_str());
        now.unwrap().parse::<jiff::Timestamp>().unwrap().as_second()
    };
    let enough = clock().await + 3;
    until("time to pass", WAIT_TIMEOUT, || async { (clock().await > enough).then_some(()).ok_or(()) }).await;
    assert_eq!(all.each_ref().map(Counted::count), before);
    assert_eq!(copy.get("runs?state=running").await.unwrap()["items"], json!([]));

    copy.cli_ok(&["resume"]);
    copy.cli(&["ec2", "check", "aws"]);
    for (position, counted) in all.iter().enumerate() {
        eventually(&format!("contact {position}"), WAIT_TIMEOUT, || counted.count() > before[position]).await;
    }
}
