//! One line of text opens every later backup.

use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Output;

use serde_json::Value;

use super::backup_plans::{backup_after, findings};
use rscaler_test_support::plane::{Plane, STARTING};
use rscaler_test_support::wait::{eventually, until};

const UNCONFIRMED: &str = "nobody has saved the recovery key";

/// Runs the command line with `input` on its standard input.
fn typed(plane: &Plane, arguments: &[&str], input: &str) -> Output {
    let file = plane.path("input");
    std::fs::write(&file, input).unwrap();
    plane.cli_command(arguments).stdin(std::fs::File::open(file).unwrap()).output().unwrap()
}

#[track_caller]
fn assert_exit(output: &Output, status: i32, words: &str) {
    let printed = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.code() == Some(status) && printed.contains(words), "{}: {printed}", output.status);
    assert!(
        !printed.contains("AGE-SECRET-KEY-1") || printed.contains("`AGE-SECRET-KEY-1`"),
        "it shows the key: {printed}"
    );
}

fn backup(plane: &Plane, name: &str) -> String {
    let file = plane.path(name).display().to_string();
    plane.cli_ok(&["backup", &file]);
    file
}

fn has_text(path: &Path, text: &str) -> bool {
    match std::fs::read_dir(path) {
        Ok(entries) => entries.flatten().any(|entry| has_text(&entry.path(), text)),
        Err(_) => {
            path.is_file() && String::from_utf8_lossy(&std::fs::read(path).unwrap_or_default()).contains(text)
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_key_opens_backups_after_the_keyring_was_replaced_and_after_a_restore() {
    let mut plane = Plane::start(1).await;
    plane.apply(
        "{kind: secret, name: key, value: hush}\n---\n{kind: file, name: notes, content: only-for-us}",
    );
    backup_after(&plane, &Value::Null).await;
    assert!(plane.cli_ok(&["status"]).contains(UNCONFIRMED));
    assert_eq!(plane.get("backups").await.unwrap()["last"], Value::Null);

    let key = plane.cli_ok(&["recovery-key", "create"]);
    let found = findings(&plane);
    assert!(found.contains(UNCONFIRMED) && !found.contains("ok: "), "{found}");
    assert_exit(
        &typed(&plane, &["recovery-key", "confirm"], &format!("\r\n {} \r\n", key.trim())),
        0,
        "opens new backups",
    );
    plane.cli_ok(&["peers", "rotate-keys"]);
    let file = backup(&plane, "backup");
    assert!(!has_text(file.as_ref(), "only-for-us") && !plane.path("backup.recovery-key").exists());
    assert!(findings(&plane).starts_with("ok: last good backup") && !findings(&plane).contains("key"));
    plane.peers[0].kill();
    assert!(!has_text(&plane.peers[0].data, key.trim()));

    // All that is left is the backup and the key.
    let peer = &plane.peers[0];
    std::fs::remove_dir_all(&peer.data).unwrap();
    let data = peer.data.to_str().unwrap();
    let restore = [
        "restore",
        &file,
        "--recovery-key",
        "-",
        "--data-dir",
        data,
        "--peer",
        &peer.peer_addr,
        "--api",
        &peer.api,
    ];
    assert_exit(&typed(&plane, &restore, &key), 0, "restored as peer");
    assert_exit(&typed(&plane, &restore, &key), 1, "move the directory aside");
    plane.peers[0].restart();
    plane.ready(0).await;
    plane.get("secrets/key").await.unwrap();
    assert_eq!(plane.cli_ok(&["resume"]).trim(), "backup plans write backups: daily");
    let newest = backup_after(&plane, &Value::Null).await;
    eventually("the key to count as confirmed", STARTING, || findings(&plane).starts_with("ok: ")).await;
    let verify = ["backup", "--verify", newest["location"].as_str().unwrap(), "--recovery-key", "-"];
    assert_exit(&typed(&plane, &verify, &key), 0, "the recovery key opens it");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_key_that_does_not_open_a_backup_is_refused_with_the_reason() {
    let plane = Plane::start(1).await;
    let for_old = backup(&plane, "for-old");
    let handed_over = plane.path("for-old.recovery-key");
    assert_eq!(handed_over.metadata().unwrap().permissions().mode() & 0o777, 0o600);
    let old = std::fs::read_to_string(handed_over).unwrap();
    let confirm = |key: &str| typed(&plane, &["recovery-key", "confirm"], key);
    assert_exit(&confirm(&format!("Recovery key  {old}for production")), 0, "opens new backups");
    assert_exit(&plane.cli(&["recovery-key", "create"]), 1, "--replace");
    let new = plane.cli_ok(&["recovery-key", "create", "--replace"]);
    until("the new key to be unconfirmed", STARTING, || async {
        let status = plane.get("backups").await.unwrap();
        if status["needs_key"] == true && status["recovery_key"]["confirmed"] == false {
            Ok(())
        } else {
            Err(status)
        }
    })
    .await;
    assert_exit(&confirm(&old), 1, "another recovery key");
    assert_exit(&confirm(&new[..60]), 1, "mistyped or incomplete");

    let verify =
        |file: &str, key: &str| typed(&plane, &["backup", "--verify", file, "--recovery-key", "-"], key);
    assert_exit(&verify(&for_old, &old), 0, "the recovery key opens it");
    assert_exit(&verify(&for_old, &new), 1, "encrypted for another key");
    let without_key = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/fixtures/releases/03bca96/data.backup");
    assert_exit(&verify(without_key, &old), 1, "made without a recovery key");
    assert_exit(&verify("-", &old), 2, "the backup or the key");
    assert_exit(
        &plane.cli(&["backup", "--verify", &for_old, "--recovery-key", old.trim()]),
        2,
        "name a file",
    );
    let keyring = plane.peers[0].data.join("keyring");
    assert_exit(
        &plane.cli(&["backup", "--verify", &for_old, "--keyring", keyring.to_str().unwrap()]),
        0,
        "the keyring opens it",
    );
}
