//! `nodes add`, with a real sshd.

use rscaler_test_support::hosts::Host;
use rscaler_test_support::plane::Plane;
use rscaler_test_support::prometheus::Api;
use rscaler_test_support::sshd::KeyKind;
use serde_json::json;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn one_command_leads_from_an_address_to_metrics_and_triggers() {
    let mut host = Host::start();
    let plane = Plane::start(1).await;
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
        let (ok, output) = add(more);
        assert!(!ok && output.contains(&host.fingerprint()), "{output}");
        for kind in ["nodes", "ssh-profiles", "clusters", "counters"] {
            assert_eq!(plane.get(kind).await.unwrap()["items"], json!([]), "{kind}");
        }
    }
    let (ok, output) = add(&["--fingerprint", &host.fingerprint()]);
    assert!(ok && output.contains("/hosts/box"), "{output}");
    let tested = plane.post("nodes/box/test-connection", json!({})).await.unwrap();
    assert_eq!(tested["fingerprint"], host.fingerprint());
    let (ok, output) = add(&["--fingerprint", "SHA256:other"]);
    assert!(!ok && output.contains("not among the given ones"), "{output}");
    let (ok, output) = add(&["--triggers"]);
    assert!(
        ok && output.contains("known already") && output.contains("triggers created: host-down, "),
        "{output}"
    );
    Api::of_peer(&plane, 0).until_found("node_memory_MemTotal_bytes{node='box'} > 0").await;
    assert_eq!(plane.get("triggers/memory").await.unwrap()["depends_on"], json!(["host-down"]));

    // The name of a known host stands for its address.
    let by_name = plane.cli_ok(&["hosts", "add", &format!("{}@box", host.user())]);
    assert!(by_name.contains("known already"), "{by_name}");

    // Further hosts share the profile with this key, and the triggers cover a later cluster.
    let other = Host::start();
    plane.apply("{kind: cluster, name: db}");
    plane.send(reqwest::Method::PATCH, "nodes/box", Some(json!({"cluster": "db"}))).await.unwrap();
    let (ok, output) = add(&["--triggers"]);
    assert!(ok && !output.contains("triggers created"), "{output}");
    let address = format!("{}@{}:{}", host.user(), other.address(), other.port());
    let output = plane.cli(&["nodes", "add", &address, "-i", key.to_str().unwrap()]).stderr;
    assert!(String::from_utf8_lossy(&output).contains(&format!("with ssh-profile `{}`", host.user())));

    host.new_host_keys();
    host.restart();
    let (ok, output) = add(&["--yes"]);
    assert!(!ok && output.contains("has changed"), "{output}");
    assert!(plane.get("nodes/box").await.is_ok());
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn commands_that_run_together_keep_their_own_keys() {
    let hosts = [(); 3].map(|()| Host::start());
    let plane = Plane::start(1).await;
    let commands = hosts.each_ref().map(|host| {
        let key = plane.path(&format!("key-{}-{}", host.address(), host.port()));
        std::fs::write(&key, host.add_client_key(KeyKind::Ed25519, "")).unwrap();
        let address = format!("{}@{}:{}", host.user(), host.address(), host.port());
        plane.cli_command(&["nodes", "add", &address, "--yes", "-i", key.to_str().unwrap()])
    });
    for mut running in commands.map(|mut command| command.spawn().unwrap()) {
        assert!(running.wait().unwrap().success());
    }
    let profiles = plane.get("ssh-profiles").await.unwrap();
    let versions: Vec<_> =
        profiles["items"].as_array().unwrap().iter().map(|profile| &profile["version"]).collect();
    assert_eq!(versions, [1; 3]);
}
