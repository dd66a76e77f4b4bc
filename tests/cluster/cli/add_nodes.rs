//! `nodes add`, with a real sshd.

use rscaler_test_support::hosts::Host;
use rscaler_test_support::plane::Plane;
use rscaler_test_support::prometheus::Api;
use serde_json::json;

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
    let (ok, said) = add(&["--fingerprint", "SHA256:other"]);
    assert!(!ok && said.contains("none of those given"), "{said}");
    let (ok, said) = add(&["--triggers"]);
    assert!(ok && said.contains("known already") && said.contains("trigger `host-down` created"), "{said}");
    Api::of_peer(&plane, 0).until_found("node_memory_MemTotal_bytes{node='box'} > 0").await;
    for counter in ["down", "disk_used", "memory_used"] {
        assert!(plane.cli_ok(&["counters", "try", counter]).contains("box"), "{counter}");
    }

    host.new_host_keys();
    host.restart();
    let (ok, said) = add(&["--yes"]);
    assert!(!ok && said.contains("has changed"), "{said}");
    assert!(plane.get("nodes/box").await.is_ok());
}
