//! Attempts and runs that are repeated, with a real sshd.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use rscaler_test_support::hosts::{Host, node, profile, secret};
use rscaler_test_support::plane::Plane;
use serde_json::{Value, json};

use crate::first_path::nodes;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn a_command_is_repeated_until_it_succeeds_and_each_failure_is_reported() {
    let host = Host::start();
    let plane = Plane::start(1).await;
    plane.apply("{kind: cluster, name: web}");
    let login = secret("box", &host.private_key())
        + &profile("box", &host.user(), "key: {secret: box}\nhost_key: accept-new");
    plane.apply(&(login + &node("box", &host, "box")));
    let attempts = tempfile::NamedTempFile::new().unwrap();
    fs::set_permissions(attempts.path(), fs::Permissions::from_mode(0o666)).unwrap();

    let flaky = format!("echo >>{0}; [ $(wc -l <{0}) = 2 ]", attempts.path().display());
    let ran = plane.cli(&["run", "--host", "box", "--retry", "2", "--", &flaky]);
    let output = String::from_utf8_lossy(&ran.stderr);
    assert!(ran.status.success() && output.contains("box: attempt 1 has failed (exit code 1)"), "{output}");
    assert!(!output.contains("attempt 2"), "{output}");
    assert_eq!(fs::read_to_string(attempts.path()).unwrap(), "\n\n");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn a_failure_is_listed_until_a_retry_or_the_same_work_has_followed_it() {
    let hosts = [Host::start(), Host::start()];
    let plane = Plane::start(1).await;
    plane.apply(&nodes(&hosts));
    let failed = async || {
        let listed = plane.get("failed-runs").await.unwrap();
        Vec::from_iter(listed["items"].as_array().unwrap().iter().map(|run| run["id"].as_u64().unwrap()))
    };
    let needs_file = r#"test -e "$RSCALER_DIR/ready""#;
    hosts[0].write("ready", "");
    plane.cli(&["run", "--cluster", "web", "--", needs_file]);
    plane.cli(&["run", "--cluster", "web", "--", "false"]);
    plane.cli_ok(&["run", "--host", "web00", "--", needs_file]);
    assert_eq!(failed().await, [2, 1], "a success on another target fixes nothing");

    let plan = async |query: &str| -> Value {
        plane.get(&format!("runs/1/retry-plan{query}")).await.unwrap()["steps"].take()
    };
    assert_eq!(plan("").await, json!([format!("{needs_file} runs on all hosts of web")]));
    assert_eq!(plan("?failed_only=true").await, json!([format!("{needs_file} runs on web01")]));
    assert_eq!(plane.get("runs/3/retry-plan?failed_only=true").await.unwrap_err().0, 409);

    plane.cli(&["runs", "retry", "1", "--failed", "--wait"]);
    plane.cli(&["run", "--cluster", "web", "--timeout", "5m", "--", "false"]);
    assert_eq!(failed().await, [5, 4], "a later failure takes the place of the earlier one");
    hosts[1].write("ready", "");
    plane.cli_ok(&["runs", "retry", "4", "--wait"]);
    assert_eq!(failed().await, [5]);
}
