//! A backup can be restored as a new control plane with the same data.

use std::path::Path;
use std::time::Duration;

use rscaler_model::secrets::sha256;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::json;

use rscaler_test_support::plane::Plane;
use rscaler_test_support::wait::until;

#[tokio::test(flavor = "multi_thread")]
async fn a_restored_control_plane_knows_what_was_backed_up() {
    let mut plane = Plane::start(1).await;
    // Increase the term. It must not matter for the new control plane, which starts with term 1.
    for _ in 0..2 {
        plane.peers[0].kill();
        plane.peers[0].restart();
        plane.ready(0).await;
    }
    plane.post("clusters", json!({"name": "web", "labels": {"a": "b"}})).await.unwrap();
    plane.post("secrets", json!({"name": "s", "value": "swordfish"})).await.unwrap();
    let file = plane.path("backup");
    plane.cli_ok(&["backup", file.to_str().unwrap()]);
    let bytes = std::fs::read(&file).unwrap();
    assert!(!bytes.windows(9).any(|window| window == b"swordfish"), "no secret stands in a backup");

    let restored = Plane::restore(&plane, &file).await;
    let cluster = restored.get("clusters/web").await.unwrap();
    assert_eq!(cluster["labels"]["a"], "b");
    restored.get("secrets/s").await.unwrap();
    restored.post("clusters", json!({"name": "more"})).await.unwrap();
    // The replicated clock must continue after the time of the backup, otherwise sessions would never expire. So a new event is
    // not older than those before.
    let newest = || async {
        restored.get("events?limit=1").await.unwrap()["items"][0]["at"].as_str().unwrap().to_string()
    };
    let before = newest().await;
    let mut number = 0;
    until("the clock to go on", Duration::from_secs(10), || {
        number += 1;
        let restored = &restored;
        let before = before.clone();
        async move {
            restored.post("clusters", json!({"name": format!("c{number}")})).await.unwrap();
            let now =
                restored.get("events?limit=1").await.unwrap()["items"][0]["at"].as_str().unwrap().to_string();
            if now > before { Ok(()) } else { Err(now) }
        }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn an_interrupted_backup_leaves_no_file() {
    let plane = Plane::start(1).await;
    let dir = tempfile::tempdir().unwrap();
    let files = || std::fs::read_dir(dir.path()).unwrap().count();
    plane.peers[0].signal(Signal::STOP);
    for (signal, status) in [(Signal::INT, 130), (Signal::TERM, 143)] {
        let mut backup =
            plane.cli_command(&["backup", dir.path().join("all").to_str().unwrap()]).spawn().unwrap();
        until("the partial file", Duration::from_secs(30), || async {
            if files() == 1 { Ok(()) } else { Err(files()) }
        })
        .await;
        kill_process(Pid::from_child(&backup), signal).unwrap();
        assert_eq!((backup.wait().unwrap().code(), files()), (Some(status), 0));
    }
}

/// The content of all files below a directory, except those with keys.
fn read_all(path: &Path) -> Vec<u8> {
    if !path.is_dir() {
        return std::fs::read(path).unwrap();
    }
    let entries = std::fs::read_dir(path).unwrap().map(|entry| entry.unwrap().path());
    let keys = ["keyring", "admin.token", "api.key", "tls"];
    let others = entries.filter(|path| !keys.iter().any(|key| path.ends_with(key)));
    others.flat_map(|path| read_all(&path)).collect()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_backup_and_a_data_directory_hold_nothing_that_opens_anything_without_the_keyring() {
    let mut plane = Plane::start(1).await;
    let session = json!({"user": "ada", "password": "correct horse"});
    plane.post("clusters", json!({"name": "web", "description": "readable"})).await.unwrap();
    plane.post("users", json!({"name": "ada", "role": "admin", "password": "correct horse"})).await.unwrap();
    plane.post("secrets", json!({"name": "s", "value": "swordfish"})).await.unwrap();
    let profile =
        json!({"name": "ops", "user": "ops", "password": "typed password", "sudo_password": "typed sudo"});
    plane.post("ssh-profiles", profile).await.unwrap();
    let token = plane.post("tokens", json!({"name": "ci", "role": "admin"})).await.unwrap();
    let login = plane.post("login", session).await.unwrap();
    let tokens = [plane.token.as_str(), token["token"].as_str().unwrap(), login["token"].as_str().unwrap()];
    let hashes: Vec<[u8; 32]> = tokens.iter().map(|token| sha256(&[token.as_bytes()])).collect();
    let mut secrets = vec![&b"swordfish"[..], b"correct horse", b"typed", b"$argon2"];
    secrets.extend(tokens.iter().map(|token| token.as_bytes()));
    secrets.extend(hashes.iter().map(|hash| &hash[..]));

    let file = plane.path("backup");
    plane.cli_ok(&["backup", file.to_str().unwrap()]);
    assert_eq!(plane.peers[0].stop(), Some(0));
    for (what, bytes) in [("backup", read_all(&file)), ("data directory", read_all(&plane.peers[0].data))] {
        let holds = |text: &[u8]| bytes.windows(text.len()).any(|window| window == text);
        assert_eq!(holds(b"readable"), what != "backup", "only the data directory can be searched");
        for secret in &secrets {
            assert!(!holds(secret), "the {what} holds {}", String::from_utf8_lossy(secret));
        }
    }
}
