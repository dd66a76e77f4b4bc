//! A restored copy contacts nothing by itself until it is resumed.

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

    let mut copy = Plane::restore_paused(&plane, &file).await;
    let before = all.each_ref().map(Counted::count);
    // The pause outlasts a restart, and holds for a peer that joins.
    copy.peers[0].kill();
    copy.peers[0].restart();
    copy.ready(0).await;
    copy.join().await;
    copy.voters(2).await;
    let listed = copy.cli_ok(&["resume", "--dry-run"]);
    assert!(listed.contains("often") && listed.contains("s3"), "{listed}");
    assert!(copy.cli_ok(&["status"]).contains("paused after a restore"));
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

    // What people ask for happens.
    copy.cli(&["test-connection", "web01"]);
    copy.cli(&["ec2", "check", "aws"]);
    let asked = all.each_ref().map(Counted::count);
    assert_eq!([0, 1, 2, 3].map(|position| asked[position] > before[position]), [true, false, true, false]);

    copy.cli_ok(&["resume"]);
    for position in [0, 1, 3] {
        eventually(&format!("contact {position}"), WAIT_TIMEOUT, || all[position].count() > asked[position])
            .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_recovered_control_plane_alerts_and_names_the_repairs_that_it_has_left_out() {
    let receiver = Counted::start().await;
    let mut plane = Plane::start(2).await;
    plane.apply(&format!(
        "
- {{kind: cluster, name: web}}
- {{kind: node, name: web01, cluster: web, hostname: 127.0.0.1}}
- {{kind: counter, name: queue, type: push, clusters: [web]}}
- {{kind: action, name: flush, type: webhook, url: 'http://127.0.0.1:{}/'}}
- {{kind: trigger, name: long-queue, cluster: web, when: [{{counter: queue, op: '>', threshold: 5}}], steps: [{{action: flush}}]}}
",
        receiver.port
    ));
    plane.get("triggers/long-queue?consistency=linearizable").await.unwrap();
    plane.peers.iter_mut().for_each(|peer| peer.kill());
    plane.cli_ok(&["recover", "--yes", "--data-dir", plane.peers[0].data.to_str().unwrap()]);
    plane.peers[0].restart();
    plane.ready(0).await;
    until("the trigger to fire", WAIT_TIMEOUT, || async {
        let sample = json!({"counter": "queue", "node": "web01", "v": 9});
        plane.post("samples", json!({"samples": [sample]})).await.unwrap();
        let listed = plane.cli_ok(&["resume", "--dry-run"]);
        if listed.contains("`rscaler triggers run`: long-queue") { Ok(()) } else { Err(listed) }
    })
    .await;
    assert_eq!(receiver.count(), 0);
}
