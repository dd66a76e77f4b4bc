//! An operator has lost access, a log is damaged, peers have moved, or a limit is too low.

use std::process::{Output, Stdio};

use rustix::process::Signal;
use serde_json::json;
use tokio::net::TcpListener;

use rscaler_test_support::plane::{Plane, STARTING, free_address};
use rscaler_test_support::wait::{eventually, until};

fn stderr(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn access_to_the_data_directory_gives_an_admin_token_and_the_audit_trail_says_so() {
    let mut plane = Plane::start(1).await;
    let data = plane.peers[0].data.to_str().unwrap().to_string();
    let first = std::mem::take(&mut plane.token);
    let mut tokens = Vec::new();
    for _ in 0..2 {
        tokens.push(plane.cli_ok(&["admin-token", "--data-dir", &data]).trim().to_string());
    }
    plane.token = tokens.pop().unwrap();
    plane.apply("{kind: cluster, name: web}");
    let trail = plane.get("events?audit=true&object=token").await.unwrap().to_string();
    assert!(trail.contains("access to the data directory of peer p1"), "{trail}");

    plane.token = tokens.pop().unwrap();
    assert_eq!(plane.get("whoami").await.unwrap_err().0, 401, "the second one has replaced it");
    plane.token = first;
    assert_eq!(plane.get("whoami").await.unwrap_err().0, 401, "it was in the same file");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn undo_never_brings_back_only_a_part_of_one_delete() {
    let plane = Plane::start(1).await;
    plane.apply("{kind: cluster, name: a}\n---\n{kind: cluster, name: b}");
    plane.cli_ok(&["delete", "cluster", "a", "b", "--yes"]);
    let refused = stderr(&plane.cli(&["undo", "--yes"]));
    assert!(refused.contains("`rscaler undo cluster b a`"), "{refused}");
    plane.cli_ok(&["undo", "cluster", "b", "a", "--yes"]);
    assert_eq!(plane.get("clusters").await.unwrap()["items"].as_array().unwrap().len(), 2);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_backup_without_a_majority_and_its_keyring_are_enough_to_get_in() {
    let mut plane = Plane::start(2).await;
    plane.apply("{kind: cluster, name: web}\n---\n{kind: secret, name: key, value: hush}");
    plane.get("clusters/web?consistency=linearizable").await.unwrap();
    plane.peers[1].kill();
    let backup = plane.cli_command(&["backup", "--stale", "-"]).current_dir(plane.path("")).output().unwrap();
    assert!(backup.status.success(), "{}", stderr(&backup));
    let file = plane.path("backup");
    let verify = |bytes: &[u8], more: &[&str]| {
        std::fs::write(&file, bytes).unwrap();
        let mut command = plane.cli_command(&["backup", "--verify", "-"]);
        command.args(more).stdin(std::fs::File::open(&file).unwrap()).stderr(Stdio::piped()).output().unwrap()
    };
    let cut = verify(&backup.stdout[..backup.stdout.len() - 1], &[]);
    assert!(!cut.status.success() && stderr(&cut).contains("it ends too early"), "{}", stderr(&cut));
    let other = plane.path("other-keyring");
    std::fs::write(&other, &*rscaler_model::secrets::Keyring::generate().unwrap().encode().unwrap()).unwrap();
    let foreign = verify(&backup.stdout, &["--keyring", other.to_str().unwrap()]);
    assert!(!foreign.status.success() && stderr(&foreign).contains("keyring"), "{}", stderr(&foreign));
    let whole = verify(&backup.stdout, &["--keyring", plane.peers[0].data.join("keyring").to_str().unwrap()]);
    assert!(whole.status.success(), "{}", stderr(&whole));

    let mut restored = Plane::restore_paused(&plane, &file).await;
    eventually("a new admin token", STARTING, || restored.peers[0].admin_token().is_some()).await;
    restored.token = restored.peers[0].admin_token().unwrap();
    assert_ne!(restored.token, plane.token);
    restored.cli_ok(&["delete", "cluster", "web", "--yes"]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_lone_peer_with_a_damaged_log_is_recovered_and_says_what_is_lost() {
    let mut plane = Plane::start(1).await;
    let data = plane.peers[0].data.clone();
    let recover = ["recover", "--yes", "--data-dir", data.to_str().unwrap()];
    let damage_entry_of = |cluster: &str| {
        let files = std::fs::read_dir(data.join("log")).unwrap().map(|entry| entry.unwrap().path());
        let log =
            files.filter(|path| path.extension().is_some_and(|extension| extension == "wal")).max().unwrap();
        let mut bytes = std::fs::read(&log).unwrap();
        let place = bytes.windows(cluster.len()).position(|text| text == cluster.as_bytes()).unwrap();
        bytes[place] ^= 1;
        std::fs::write(log, bytes).unwrap();
    };

    // An orderly stop writes a checkpoint.
    plane.apply("{kind: cluster, name: checkpointed}");
    plane.peers[0].stop();
    plane.peers[0].restart();
    plane.ready(0).await;
    plane.apply("{kind: cluster, name: logged}");
    plane.peers[0].kill();
    damage_entry_of("checkpointed");
    plane.peers[0].restart();
    eventually("the peer to refuse", STARTING, || plane.peers[0].reap().is_some()).await;
    assert!(plane.peers[0].log().contains("`rscaler recover`"), "{}", plane.peers[0].log());
    let recovered = plane.cli(&recover);
    assert!(
        recovered.status.success() && stderr(&recovered).contains("no entry is missing"),
        "{}",
        stderr(&recovered)
    );
    plane.peers[0].restart();
    plane.ready(0).await;

    plane.apply("{kind: cluster, name: damaged}");
    plane.apply("{kind: cluster, name: after-damage}");
    plane.peers[0].kill();
    damage_entry_of("damaged");
    let recovered = plane.cli(&recover);
    assert!(
        recovered.status.success() && stderr(&recovered).contains("later entries are lost"),
        "{}",
        stderr(&recovered)
    );
    plane.peers[0].restart();
    plane.ready(0).await;
    let clusters = plane.get("clusters").await.unwrap();
    let names: Vec<_> =
        clusters["items"].as_array().unwrap().iter().map(|cluster| &cluster["name"]).collect();
    assert_eq!(names, ["checkpointed", "logged"]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn peers_that_have_all_moved_find_each_other_from_one_address() {
    let mut plane = Plane::start(3).await;
    for peer in &mut plane.peers {
        peer.kill();
        peer.peer_addr = free_address();
    }
    let first = plane.peers[0].peer_addr.clone();
    plane.peers.iter_mut().for_each(|peer| peer.spawn(&["--join", &first]));
    for place in 0..3 {
        plane.ready(place).await;
    }
    until("the new addresses to be recorded", STARTING, || async {
        let peers = plane.get("peers").await.map_err(|(_, body)| body.to_string())?.to_string();
        if plane.peers.iter().all(|peer| peers.contains(&peer.peer_addr)) { Ok(()) } else { Err(peers) }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn sighup_reads_the_log_filter_again_and_a_mistake_changes_nothing() {
    let mut plane = Plane::start(1).await;
    let file = plane.path("peer.yaml");
    std::fs::write(&file, "log: error").unwrap();
    plane.peers[0].kill();
    plane.peers[0].spawn(&["--config", file.to_str().unwrap()]);
    plane.ready(0).await;
    for (text, expected) in
        [("log: warning", "`warning` is not a log level"), ("log: info", "were read again")]
    {
        std::fs::write(&file, text).unwrap();
        plane.peers[0].signal(Signal::HUP);
        eventually(expected, STARTING, || plane.peers[0].log().contains(expected)).await;
    }
    plane.apply("{kind: cluster, name: web}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn readings_leave_the_last_file_descriptors_to_storage() {
    // It lets connections wait, and never answers.
    let silent = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let mut plane = Plane::start(1).await;
    plane.peers[0].kill();
    plane.peers[0].wrapper = ["sh", "-c", "ulimit -n 128 && exec \"$@\"", "sh"].map(String::from).into();
    plane.peers[0].restart();
    plane.ready(0).await;
    let url = format!("http://{{host}}:{}/metrics", silent.local_addr().unwrap().port());
    let counter = json!({"kind": "counter", "name": "slow", "type": "scrape", "url": url, "via": "peer",
        "interval": "5s", "timeout": "5s", "clusters": ["web"]});
    let nodes =
        (0..300).map(|n| format!("\n---\n{{kind: node, name: n{n}, cluster: web, hostname: 127.0.0.1}}"));
    plane.apply(&format!("{{kind: cluster, name: web}}\n---\n{counter}{}", nodes.collect::<String>()));
    until("readings to be refused", STARTING, || async {
        let checks = plane.get("checks").await.map_err(|(_, body)| body.to_string())?.to_string();
        if checks.contains("limit of 128 open files") { Ok(()) } else { Err(checks) }
    })
    .await;
    // A snapshot opens several files.
    plane.cli_ok(&["backup", plane.path("backup").to_str().unwrap()]);
    plane.apply("{kind: cluster, name: db}");
}
