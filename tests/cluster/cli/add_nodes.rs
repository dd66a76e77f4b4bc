//! `nodes add`, with a real sshd.

use std::time::Duration;

use rscaler_test_support::hosts::Host;
use rscaler_test_support::plane::Plane;
use rscaler_test_support::wait::until;
use serde_json::json;

async fn has_result(plane: &Plane, query: &str, label: &str) {
    until(query, Duration::from_secs(60), || async {
        let found = plane.cli_ok(&["query", query]);
        if found.contains(label) { Ok(()) } else { Err(found) }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn one_command_leads_from_an_address_to_metrics_and_triggers() {
    let (mut host, plane) = (Host::start(), Plane::start(1).await);
    let key = plane.path("key");
    std::fs::write(&key, host.private_key()).unwrap();
    let address = format!("{}@{}:{}", host.user(), host.address(), host.port());
    let add = |more: &[&str]| {
        let ran = plane
            .cli(&[&["nodes", "add", &address, "--name", "box", "-i", key.to_str().unwrap()], more].concat());
        (ran.status.success(), String::from_utf8([ran.stdout, ran.stderr].concat()).unwrap())
    };

    // A key that is not trusted leaves nothing behind.
    for more in [&[][..], &["--fingerprint", "SHA256:other", "--yes"]] {
        let (ok, said) = add(more);
        assert!(!ok && said.contains(&host.fingerprint()), "{said}");
        for kind in ["nodes", "ssh-profiles", "clusters", "counters"] {
            assert_eq!(plane.get(kind).await.unwrap()["items"], json!([]), "{kind}");
        }
    }
    let (ok, said) = add(&["--fingerprint", &host.fingerprint()]);
    assert!(ok && said.contains("/hosts/box"), "{said}");
    let (ok, said) = add(&["--triggers"]);
    assert!(ok && said.contains("known already") && said.contains("trigger `host-down` created"), "{said}");
    has_result(&plane, "node_memory_MemTotal_bytes > 0", "box").await;
    for counter in ["down", "disk_used", "memory_used"] {
        assert!(plane.cli_ok(&["counters", "try", counter]).contains("box"), "{counter}");
    }

    host.new_host_keys();
    host.restart();
    let (ok, said) = add(&["--yes"]);
    assert!(!ok && said.contains("has changed"), "{said}");
    assert!(plane.get("nodes/box").await.is_ok());
}

#[tokio::test(flavor = "multi_thread")]
async fn each_peer_stores_its_own_metrics() {
    let plane = Plane::start(3).await;
    plane.apply("{kind: counter, name: own, type: peers, interval: 1s, keep: [rscaler_raft_.*]}");
    let query = "sum by (job) (rscaler_raft_has_leader) == 3 and sum by (job) (rscaler_raft_is_leader) == 1 unless on () rscaler_peers";
    has_result(&plane, query, "own").await;
}
