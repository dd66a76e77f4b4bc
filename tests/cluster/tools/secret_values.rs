//! Secret results and secret parameters of a job reach only the steps that may have them.

use serde_json::json;

use crate::first_path::nodes;
use crate::tools::fabric::all_ended;
use rscaler_test_support::hosts::Host;
use rscaler_test_support::plane::Plane;

/// Both secrets contain this word. No script has it in its text.
const HIDDEN: &str = "swordfish";
const JOB: &str = r#"
- {kind: action, name: plain, type: command, script: 'env >"$RSCALER_DIR/plain"'}
- kind: action
  name: declaring
  type: command
  parameters: [{name: key, secret: true}, {name: typed, secret: true}]
  script: 'echo "$key $typed" >"$RSCALER_DIR/declaring"'
- kind: job
  name: rotate
  cluster: web
  parameters: [{name: typed, secret: true}, {name: version}]
  steps:
    - {script: 'cat "$RSCALER_DIR/key"', result: key, secret: true, target: cluster}
    - {script: 'echo "got $key and $typed"', target: cluster}
    - {action: plain, target: cluster}
    - {action: declaring, target: cluster}
"#;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_secret_result_is_never_shown_and_reaches_only_its_own_host_and_actions_that_declare_it() {
    let hosts = [Host::start(), Host::start()];
    for (number, host) in hosts.iter().enumerate() {
        host.write("key", &format!("{HIDDEN}-of-{number}\n"));
    }
    let plane = Plane::start(1).await;
    plane.apply(&nodes(&hosts));
    plane.apply(JOB);

    let start = json!({"with": {"typed": format!("typed-{HIDDEN}"), "version": "1.4"}});
    let run = plane.post("jobs/rotate/run", start).await.unwrap()["run"].clone();
    let tasks = all_ended(&plane, &run).await;
    assert!(tasks.len() == 8 && tasks.iter().all(|task| task["state"] == "succeeded"), "{tasks:?}");

    for (number, host) in hosts.iter().enumerate() {
        assert_eq!(host.read("declaring").unwrap(), format!("{HIDDEN}-of-{number} typed-{HIDDEN}\n"));
        let environment = host.read("plain").unwrap();
        assert!(environment.contains("version=1.4") && !environment.contains(HIDDEN), "{environment}");
    }
    let mut shown = json!(tasks).to_string() + &plane.peers[0].whole_log();
    for path in [format!("runs/{run}"), format!("runs/{run}/output"), "events".to_string()] {
        shown += &plane.get(&path).await.unwrap().to_string();
    }
    for task in &tasks {
        shown += &plane.cli_ok(&["tasks", "output", &task["id"].to_string()]);
        let files = plane.get(&format!("tasks/{}/files", task["id"])).await.unwrap();
        assert_eq!(files["items"], json!([]), "the encrypted result is erased when the run ends");
    }
    assert!(shown.contains("got *** and ***") && !shown.contains(HIDDEN), "{shown}");
    let search =
        std::process::Command::new("grep").args(["-rlF", HIDDEN]).arg(&plane.peers[0].data).output().unwrap();
    assert_eq!(search.status.code(), Some(1), "{search:?}");
}
