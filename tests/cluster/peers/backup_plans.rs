//! The peers make backups by themselves, and tell when these or the saved keyring would not help.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::{Child, Stdio};
use std::time::Duration;

use serde_json::{Value, json};

use rscaler_test_support::ec2::{Moto, values};
use rscaler_test_support::plane::{Plane, free_address, http_client};
use rscaler_test_support::tools::program;
use rscaler_test_support::wait::{eventually, until};

const WAIT_TIMEOUT: Duration = Duration::from_secs(60);

/// Starts peers, and deletes their default plan after its first backup.
async fn without_plan(peers: usize) -> Plane {
    let plane = Plane::start(peers).await;
    let made = backup_after(&plane, &Value::Null).await;
    plane.cli_ok(&["delete", "backup-plan", "daily", "--yes"]);
    std::fs::remove_file(made["location"].as_str().unwrap()).unwrap();
    plane
}

/// Waits until the state of the first plan is as wanted.
async fn plan(plane: &Plane, what: &str, is_wanted: impl Fn(&Value) -> bool) -> Value {
    until(what, WAIT_TIMEOUT, || async {
        let plan = plane.get("backups").await.map_err(|(_, body)| body)?["plans"][0].clone();
        if is_wanted(&plan) { Ok(plan) } else { Err(plan) }
    })
    .await
}

pub(super) async fn backup_after(plane: &Plane, before: &Value) -> Value {
    plan(plane, "a new backup", |plan| plan["last"] != *before).await["last"].clone()
}

/// Lets the plan of this document rest, and returns its last backup. One that was due may still begin, but it deletes none.
async fn rest(plane: &Plane, mut document: Value) -> Value {
    document["every"] = json!("366d");
    document["keep"] = json!(100);
    plane.apply(&document.to_string());
    plan(plane, "the last one to end", |plan| plan["running"] == false).await["last"].clone()
}

fn file_name(backup: &Value) -> &str {
    backup["location"].as_str().unwrap().rsplit('/').next().unwrap()
}

/// The status and the message of each finding of `doctor` about backups.
pub(super) fn findings(plane: &Plane) -> String {
    let report: Value = serde_json::from_slice(&plane.cli(&["doctor", "-o", "json"]).stdout).unwrap();
    let found = report["findings"].as_array().unwrap().iter().filter(|finding| finding["check"] == "backups");
    found
        .map(|finding| {
            format!("{}: {}\n", finding["status"].as_str().unwrap(), finding["message"].as_str().unwrap())
        })
        .collect()
}

fn files(directory: &Path) -> BTreeSet<String> {
    let entries = std::fs::read_dir(directory).into_iter().flatten();
    entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs moto"]
async fn one_peer_makes_each_backup_and_another_goes_on_if_it_dies() {
    let mut plane = without_plan(3).await;
    plane.apply("{kind: cluster, name: web}\n---\n{kind: backup-plan, name: often, every: 3s, keep: 100}");
    let first = backup_after(&plane, &Value::Null).await;
    let second = backup_after(&plane, &first).await;

    let leader = plane.leader().await;
    plane.peers[leader].kill();
    let dead = plane.peers[leader].name.clone();
    let is_of_another =
        |plan: &Value| plan["last"]["peer"] != dead && plan["last"]["at"].as_str() > second["at"].as_str();
    let last = plan(&plane, "a backup of another peer", is_of_another).await["last"].clone();
    // The times of a plan are multiples of its interval. Two backups within one would be for the same time.
    let all = plane.peers.iter().flat_map(|peer| files(&peer.data.join("backups")));
    let times = all.filter(|name| name.ends_with(".backup")).map(|name| {
        let time =
            jiff::civil::DateTime::strptime("%Y%m%dT%H%M%SZ", name.split('-').nth(1).unwrap()).unwrap();
        time.in_tz("UTC").unwrap().timestamp().as_second() / 3
    });
    let times: Vec<i64> = times.collect();
    assert!(times.len() >= 3 && times.iter().collect::<BTreeSet<_>>().len() == times.len(), "{times:?}");

    plane.peers[leader].restart();
    plane.ready(leader).await;
    assert!(findings(&plane).starts_with("warning: nobody has saved the recovery key"));
    assert!(!plane.cli_ok(&["status"]).contains("/backups/often-"));
    let saved = plane.path("saved");
    std::fs::copy(plane.peers[0].data.join("keyring"), &saved).unwrap();
    plane.cli_ok(&["backup", "--confirm-keyring", saved.to_str().unwrap()]);
    assert!(plane.cli_ok(&["status"]).contains("/backups/often-"));
    let metrics =
        http_client().build().unwrap().get(plane.peers[0].url() + "/metrics").bearer_auth(&plane.token);
    assert!(metrics.send().await.unwrap().text().await.unwrap().contains("\nrscaler_backup_age_seconds "));
    let restored = Plane::restore(&plane, Path::new(last["location"].as_str().unwrap())).await;
    restored.get("clusters/web").await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs moto"]
async fn backups_go_to_a_bucket_and_a_failure_is_reported() {
    let plane = without_plan(1).await;
    let moto = Moto::start();
    // So that the backup has more than one part.
    let mut noise = vec![0; 450_000];
    for number in 0..20 {
        rand::fill(&mut noise[..]);
        let content = base64::Engine::encode(&base64::engine::general_purpose::STANDARD, &noise);
        plane.post("files", json!({"name": format!("f{number}"), "content": content})).await.unwrap();
    }
    let keys = r#"{"access_key_id": "test", "secret_access_key": "hunter2"}"#;
    let document = |every: &str| {
        json!({
            "kind": "backup-plan", "name": "s3", "every": every, "keep": 2,
            "bucket": "safe", "prefix": "rscaler/", "endpoint_url": moto.url(), "credentials": keys,
        })
    };
    plane.apply(&document("1d").to_string());
    let failed = plan(&plane, "the failure", |plan| plan["failure"].is_string()).await;
    assert!(failed["failure"].as_str().unwrap().contains("NoSuchBucket"), "{failed}");
    assert!(findings(&plane).starts_with("failed: plan `s3` has failed on peer p1: cannot write s3://safe/"));
    assert!(!plane.get("backup-plans/s3").await.unwrap().to_string().contains("hunter2"));

    moto.s3("PUT", "/safe").await;
    moto.s3("PUT", "/safe/rscaler/s3-notes").await;
    plane.apply(&document("1s").to_string());
    let first = backup_after(&plane, &Value::Null).await;
    until("two later backups beside the notes", WAIT_TIMEOUT, || async {
        let keys = values(std::str::from_utf8(&moto.s3("GET", "/safe?list-type=2").await).unwrap(), "Key");
        let is_pruned = keys.len() == 3 && !keys[0].ends_with(file_name(&first));
        if is_pruned && keys[2] == "rscaler/s3-notes" { Ok(()) } else { Err(keys) }
    })
    .await;
    let last = rest(&plane, document("1s")).await;
    assert!(last["bytes"].as_u64().unwrap() > 8 << 20, "{last}");

    let keyring = plane.peers[0].data.join("keyring");
    let address = format!("s3://safe/rscaler/{}", file_name(&last));
    let mut verify =
        plane.cli_command(&["backup", "--verify", &address, "--keyring", keyring.to_str().unwrap()]);
    verify.env("AWS_ENDPOINT_URL", moto.url()).env("AWS_EC2_METADATA_DISABLED", "true");
    let verified =
        verify.env("AWS_ACCESS_KEY_ID", "test").env("AWS_SECRET_ACCESS_KEY", "test").output().unwrap();
    assert!(String::from_utf8_lossy(&verified.stderr).contains("the keyring opens it"), "{verified:?}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_backup_keeps_its_expiry_when_its_plan_is_made_anew() {
    let plane = without_plan(1).await;
    plane.apply("{kind: backup-plan, name: local, every: 1d, keep: 3}");
    let daily = backup_after(&plane, &Value::Null).await;
    plane.apply("{kind: backup-plan, name: local, every: 1s, keep: 1}");
    let short_lived = backup_after(&plane, &daily).await;
    plane.cli_ok(&["delete", "backup-plan", "local", "--yes"]);
    plane.apply("{kind: backup-plan, name: local, every: 1s, keep: 1}");
    backup_after(&plane, &Value::Null).await;

    let directory = plane.peers[0].data.join("backups");
    eventually("the short-lived one to go", WAIT_TIMEOUT, || {
        !files(&directory).contains(file_name(&short_lived))
    })
    .await;
    assert!(files(&directory).contains(file_name(&daily)));
}

/// A server that is killed when this is dropped.
struct Server(Child);

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs rclone"]
async fn rclone_takes_backups_and_the_recovery_key_opens_them_there() {
    let plane = without_plan(1).await;
    let bucket = plane.path("served/safe");
    std::fs::create_dir_all(&bucket).unwrap();
    let address = free_address();
    let mut rclone = std::process::Command::new(program("rclone"));
    rclone.args(["serve", "s3", "--auth-key", "ada,hunter2", "--addr", &address]).arg(plane.path("served"));
    let _server = Server(rclone.env("HOME", plane.path("")).stdin(Stdio::null()).spawn().unwrap());
    eventually("rclone to listen", WAIT_TIMEOUT, || std::net::TcpStream::connect(&address).is_ok()).await;
    let key = plane.path("key");
    std::fs::write(&key, plane.cli_ok(&["recovery-key", "create"])).unwrap();

    let url = format!("http://{address}");
    let document = json!({
        "kind": "backup-plan", "name": "s3", "every": "1s", "keep": 1, "bucket": "safe", "prefix": "ours/",
        "endpoint_url": url, "credentials": r#"{"access_key_id": "ada", "secret_access_key": "hunter2"}"#,
    });
    plane.apply(&document.to_string());
    let first = backup_after(&plane, &Value::Null).await;
    until("one later backup alone", WAIT_TIMEOUT, || async {
        let names = files(&bucket.join("ours"));
        if names.len() == 1 && !names.contains(file_name(&first)) { Ok(()) } else { Err(names) }
    })
    .await;
    let last = rest(&plane, document).await;
    let location = last["location"].as_str().unwrap();

    let mut verify =
        plane.cli_command(&["backup", "--verify", location, "--recovery-key", key.to_str().unwrap()]);
    verify.env("AWS_ENDPOINT_URL", &url).env("AWS_EC2_METADATA_DISABLED", "true");
    let verified =
        verify.env("AWS_ACCESS_KEY_ID", "ada").env("AWS_SECRET_ACCESS_KEY", "hunter2").output().unwrap();
    assert!(String::from_utf8_lossy(&verified.stderr).contains("the recovery key opens it"), "{verified:?}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs moto"]
async fn doctor_reports_when_the_saved_keyring_no_longer_opens_backups() {
    let plane = without_plan(1).await;
    let saved = plane.path("saved");
    let save = || std::fs::copy(plane.peers[0].data.join("keyring"), &saved).unwrap();
    let full = std::fs::File::create("/dev/full").unwrap();
    assert!(!plane.cli_command(&["backup", "-"]).stdout(full).output().unwrap().status.success());
    assert_eq!(plane.get("backups").await.unwrap()["last"], Value::Null);
    let confirm = || plane.cli(&["backup", "--confirm-keyring", saved.to_str().unwrap()]);
    plane.cli_ok(&["backup", plane.path("by-hand").to_str().unwrap()]);
    save();
    assert!(confirm().status.success());
    assert!(findings(&plane).ends_with("ago, by hand\n"));

    plane.cli_ok(&["peers", "rotate-keys"]);
    assert!(findings(&plane).contains("failed: the saved keyring does not open new backups"));
    assert!(String::from_utf8_lossy(&confirm().stderr).contains("lacks key 2"));
    save();
    assert!(confirm().status.success());
    assert!(!findings(&plane).contains("keyring"));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs moto"]
async fn a_bucket_that_never_answers_holds_up_no_other_plan() {
    let plane = without_plan(1).await;
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let document = json!({
        "kind": "backup-plan", "name": "silent", "every": "1d", "bucket": "safe",
        "endpoint_url": format!("http://{}", silent.local_addr().unwrap()),
        "credentials": r#"{"access_key_id": "a", "secret_access_key": "b"}"#,
    });
    plane.apply(&document.to_string());
    plan(&plane, "it to begin", |plan| plan["running"] == true).await;
    plane.apply("{kind: backup-plan, name: local, every: 1d}");
    assert!(backup_after(&plane, &Value::Null).await["location"].as_str().unwrap().contains("/local-"));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn no_backup_is_written_to_a_terminal() {
    let plane = Plane::start(1).await;
    let own = plane.cli_command(&[]);
    let env = own.get_envs().filter_map(|(name, value)| Some((name, value?)));
    let line = format!("{} backup -", own.get_program().display());
    let mut terminal = std::process::Command::new("script");
    let output =
        terminal.args(["-qec", &line, "/dev/null"]).envs(env).current_dir(plane.path("")).output().unwrap();
    let printed = String::from_utf8_lossy(&output.stdout);
    assert!(!output.status.success() && printed.contains("redirect standard output"), "{printed}");
    assert!(!plane.path("-").exists());
}
