//! Values of parameters reach scripts, Fabric tasks and playbooks as data, and secret ones stay secret.

use serde_json::{Value, json};

use crate::first_path::nodes;
use crate::tools::fabric::ended;
use rscaler_test_support::hosts::Host;
use rscaler_test_support::plane::Plane;

/// What a shell, `fab` or Jinja would take for something else.
const HOSTILE: &str = "--force 'a' \"b\"\n$(touch x) `id`, hosts=c; {{ 6 * 7 }} \\ \u{fc}";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, puppet, clients, sudo"]
async fn a_value_arrives_as_it_was_given_whatever_it_contains() {
    let hosts = [Host::start()];
    let plane = Plane::start(1).await;
    plane.apply(&nodes(&hosts));
    let report = "print('got', json.dumps([version, stage, os.environ['RSCALER_NODE']]))";
    let playbook = r#"
- hosts: all
  gather_facts: false
  tasks:
    - debug: {msg: "got64 {{ [version, stage, lookup('env', 'RSCALER_CLUSTER') + '00'] | to_json | b64encode }} end"}
"#;
    for mut action in [
        json!({"type": "command", "script": "#!/usr/bin/env python3\nimport json, os\nversion, stage = os.environ['version'], os.environ['stage']\n".to_string() + report}),
        json!({"type": "fabric", "tasks": ["go"], "fabfile": format!("import json, os\nfrom fabric.api import task\n@task\ndef go(version, stage='own'):\n    {report}")}),
        json!({"type": "fabric", "tasks": ["go"], "fabfile": format!("import json, os\nfrom fabric import task\n@task\ndef go(c, version, stage='own', force=False):\n    {report}")}),
        json!({"type": "ansible", "playbook": playbook}),
    ] {
        let common = json!({"kind": "action", "name": "go", "timeout": "5m",
            "parameters": [{"name": "version", "required": true}, {"name": "stage", "default": "test"}, {"name": "unused"}]});
        action.as_object_mut().unwrap().extend(common.as_object().unwrap().clone());
        plane.apply(&action.to_string());
        let with = json!({"version": HOSTILE, "unused": "x"});
        let run = plane.post("clusters/web/run", json!({"action": "go", "with": with})).await.unwrap();
        let task = ended(&plane, &run["run"]).await;
        let output = plane.cli_ok(&["tasks", "output", &task["id"].to_string()]);
        assert_eq!(reported(&output), json!([HOSTILE, "test", "web00"]), "{action} {task} {output}");
    }

    let fabfile = "from fabric import task\n@task\ndef go(c, dry_run=False):\n    print('dry:', dry_run)";
    let action = json!({"kind": "action", "name": "go", "type": "fabric", "tasks": ["go"], "fabfile": fabfile, "parameters": [{"name": "dry_run"}]});
    plane.apply(&action.to_string());
    let go = |with| plane.cli(&["run", "--node", "web00", "--action", "go", "--with", with]);
    assert!(String::from_utf8_lossy(&go("dry_run=Yes").stdout).contains("dry: True"));
    let mistyped = go("dry_run=ture");
    assert!(
        String::from_utf8_lossy(&mistyped.stderr).contains("`dry_run` must be true or false"),
        "{mistyped:?}"
    );
}

fn reported(output: &str) -> Value {
    use base64::Engine as _;
    let Some((_, encoded)) = output.split_once("got64") else {
        let line = output.lines().find_map(|line| line.strip_prefix("got "));
        return line.and_then(|line| serde_json::from_str(line).ok()).unwrap_or_default();
    };
    let encoded = encoded.split_whitespace().next().unwrap();
    serde_json::from_slice(&base64::engine::general_purpose::STANDARD.decode(encoded).unwrap()).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, puppet, clients, sudo"]
async fn a_secret_value_reaches_its_script_and_is_nowhere_else() {
    const PASSWORD: &str = "correct horse battery";
    let hosts = [Host::start()];
    // The libraries must not log the password either.
    let mut plane = Plane::start_with(1, &[("RSCALER_SERVER_LOG", "info")]).await;
    plane.apply(&nodes(&hosts));
    let script = r#"echo "$password" | tee "$RSCALER_DIR/got""#;
    let action = json!({"kind": "action", "name": "go", "type": "command", "script": script,
        "parameters": [{"name": "password", "secret": true, "required": true}]});
    plane.apply(&action.to_string());
    let run = |with: &str| plane.cli_command(&["run", "--node", "web00", "--action", "go", "--with", with]);
    let ran = run("password").env("password", PASSWORD).output().unwrap();
    assert_eq!(
        (&ran.stdout[..], hosts[0].read("got")),
        (&b"***\n"[..], Some(format!("{PASSWORD}\n"))),
        "{ran:?}"
    );
    let mistyped = run(&format!("pasword={PASSWORD}")).output().unwrap();
    assert!(String::from_utf8_lossy(&mistyped.stderr).contains("it has: password"), "{mistyped:?}");

    assert_eq!(plane.get("runs/1").await.unwrap()["steps"][0]["with"], json!({"password": {"set": true}}));
    assert!(String::from_utf8_lossy(&plane.cli(&["runs", "retry", "1"]).stderr).contains("give it again"));
    plane.cli_ok(&["runs", "retry", "1", "--with", &format!("password={PASSWORD}")]);
    assert_eq!(ended(&plane, &json!(2)).await["state"], "succeeded");

    let admin = plane.token.clone();
    let operator = plane.post("tokens", json!({"name": "op", "role": "operator"})).await.unwrap();
    plane.token = operator["token"].as_str().unwrap().to_string();
    let stolen =
        plane.post("nodes/web00/run", json!({"action": "go", "with": {"password": {"secret": "key"}}})).await;
    assert_eq!(stolen.unwrap_err().0, 403);
    plane.token = admin;

    assert!(!plane.peers[0].log().contains(PASSWORD));
    let found = std::process::Command::new("grep")
        .args(["-rlF", PASSWORD])
        .arg(&plane.peers[0].data)
        .output()
        .unwrap();
    assert_eq!(found.status.code(), Some(1), "{found:?}");
}
