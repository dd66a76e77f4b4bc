//! Readings wake no server, and pause after a refusal.

use std::time::Duration;

use rscaler_documents::packs;
use rscaler_test_support::hosts::Host;
use rscaler_test_support::plane::Plane;
use rscaler_test_support::sshd::Setup;
use rscaler_test_support::wait::until;
use serde_json::json;

use super::{WAIT_TIMEOUT, is_root, machine};

fn run(story: &str, script: &str) {
    if !is_root() {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    let boot = concat!(env!("CARGO_MANIFEST_DIR"), "/src/linux/units/boot.sh");
    let ran = machine(story, &folder).env("SCRIPT", script).env("BOOT", boot).output().unwrap();
    assert!(ran.status.success(), "{}", String::from_utf8_lossy(&ran.stderr));
}

#[test]
#[ignore = "needs services, systemd, root"]
fn a_reading_starts_no_socket_activated_mariadb() {
    let documents = packs::named("mysql").unwrap().documents();
    run(include_str!("activation.sh"), documents[0]["script"].as_str().unwrap());
}

#[test]
#[ignore = "needs java, services, root"]
fn a_jvm_is_read_and_dumped_with_sudo_only_as_far_as_it_is_allowed() {
    let script = concat!(
        include_str!("../../../../api/documents/packs/evidence/sudo.sh"),
        include_str!("../../../../src/jvm/hsperfdata/choose.sh"),
        "if [ $task = read ]; then\n",
        include_str!("../../../../src/jvm/hsperfdata/read.sh"),
        "fi\n",
        include_str!("../../../../src/jvm/hsperfdata/threads.sh")
    );
    run(include_str!("sudo.sh"), script);
}

/// A peer with the host `box` in the cluster `db`.
async fn plane_with(host: &Host) -> Plane {
    let plane = Plane::start(1).await;
    let documents = json!([
        {"kind": "cluster", "name": "db"},
        {"kind": "secret", "name": "key", "value": host.private_key()},
        {"kind": "ssh-profile", "name": "ops", "user": host.user(), "host_key": "accept-new", "key": {"secret": "key"}},
        {"kind": "node", "name": "box", "cluster": "db", "hostname": host.address(), "port": host.port(), "ssh_profile": "ops"},
    ]);
    plane.post("apply", documents).await.unwrap();
    plane
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn evidence_pauses_until_a_person_asks() {
    let host = Host::start_as(Setup::default());
    let plane = plane_with(&host).await;
    let log = plane.path("evidence");
    let script = format!(
        "echo '# REFUSED du no rule'; echo state: ${{RSCALER_PAUSED:-tried}} | tee -a {}",
        log.display()
    );
    let step = json!({"evidence": true, "script": script});
    let documents = json!([
        {"kind": "counter", "name": "own", "type": "ssh", "clusters": ["db"], "interval": "1s", "parse": "metrics", "script": "echo full 1"},
        {"kind": "trigger", "name": "full", "clusters": ["db"], "interval": "1s", "expr": "full", "steps": [step, step, step]},
    ]);
    plane.post("apply", documents).await.unwrap();
    until("two attempts and a pause", WAIT_TIMEOUT, || async {
        let states = std::fs::read_to_string(&log).unwrap_or_default();
        if states == "state: tried\nstate: tried\nstate: du no rule\n" { Ok(()) } else { Err(states) }
    })
    .await;

    let shown = until("the trigger is free to run again", WAIT_TIMEOUT, || async {
        let ran = plane.cli(&["triggers", "run", "full", "--host", "box", "--wait"]);
        let shown = String::from_utf8([ran.stdout, ran.stderr].concat()).unwrap();
        if ran.status.success() { Ok(shown) } else { Err(shown) }
    })
    .await;
    assert_eq!(shown.matches("state: tried").count(), 3, "{shown}");
    assert!(!shown.contains("du no rule\n"), "{shown}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_pause_ends_with_an_edit_or_when_a_person_asks() {
    let host = Host::start_as(Setup::default());
    let plane = plane_with(&host).await;
    let log = plane.path("readings");
    let script = format!(
        "echo \"${{RSCALER_PAUSED:+paused}}\" >>{}; echo '# REFUSED db no role'; echo no role >&2; exit 1",
        log.display()
    );
    let documents = json!([
        {"kind": "counter", "name": "own", "type": "ssh", "clusters": ["db"], "interval": "1s", "script": script},
    ]);
    plane.post("apply", documents).await.unwrap();

    // Pauses that just run out allow two more attempts only after 90 seconds. A reading that began before the remedy may still be
    // paused, so the attempts need not be in a row.
    let until_paused = async |earlier: usize| {
        until("two attempts and a pause", Duration::from_secs(75), || async {
            let readings = std::fs::read_to_string(&log).unwrap_or_default();
            let attempts = readings.lines().filter(|line| line.is_empty()).count();
            if attempts >= earlier + 2 && readings.ends_with("paused\n") {
                Ok(attempts)
            } else {
                Err(readings)
            }
        })
        .await
    };
    let mut attempts = until_paused(0).await;
    let remedies = [
        "counters try own",
        "test-connection box",
        "patch host/box description=edited",
        "patch ssh-profile/ops description=edited",
        "patch counter/own description=edited",
    ];
    for remedy in remedies {
        plane.cli(&remedy.split(' ').collect::<Vec<_>>());
        attempts = until_paused(attempts).await;
    }
}
