//! Peers that are killed while a tool works for one of their tasks.

use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::time::Duration;

use reqwest::Method;
use serde_json::{Value, json};

use crate::first_path::nodes;
use crate::tools::ansible::shared_connections;
use crate::tools::fabric::{asking, ended, start};
use rscaler_test_support::hosts::Host;
use rscaler_test_support::plane::{Plane, STARTING};
use rscaler_test_support::sshd::{odd_seconds, sleepers};
use rscaler_test_support::wait::until;

/// The first task on a machine has to wait until the packages are installed.
const TIMEOUT: Duration = Duration::from_secs(240);

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, puppet, clients, sudo"]
async fn a_question_is_asked_again_by_another_peer_if_the_first_one_dies() {
    let hosts = [Host::start()];
    let mut plane = Plane::start(3).await;
    plane.apply(&nodes(&hosts));
    let script = "
from fabric.api import prompt, run
def deploy():
    run('echo deployed %s' % prompt('Which version?'))
";
    let action = json!({"kind": "action", "name": "deploy", "type": "fabric", "fabfile": script, "tasks": ["deploy"],
                        "on_executor_loss": "retry", "timeout": "5m"});
    plane.apply(&action.to_string());
    let run = start(&plane, "deploy").await;
    let first = asking(&plane, &run).await;
    let place = |task: &Value| task["peer"].as_u64().unwrap() as usize - 1;
    plane.peers[place(&first)].kill();

    let second = until("another peer to ask", TIMEOUT, || async {
        let task = asking(&plane, &run).await;
        if task["peer"] == first["peer"] { Err(task) } else { Ok(task) }
    })
    .await;
    assert_eq!(second["question"]["text"], "Which version?", "{second}");
    let third = 3 - place(&first) - place(&second);
    let path = format!("tasks/{}/input", first["id"]);
    let answer = async |text: &str, question: &Value| {
        plane
            .ask(third, Method::POST, &path, Some(json!({"text": text, "question": question["number"]})))
            .await
    };
    assert_eq!(answer("1.0", &first["question"]).await.unwrap_err().0, 409);
    answer("2.5", &second["question"]).await.unwrap();
    let task = ended(&plane, &run).await;
    let output = plane.cli_ok(&["tasks", "output", &task["id"].to_string()]);
    assert_eq!(task["state"], "succeeded", "{task} {output}");
    assert!(output.contains("deployed 2.5") && !output.contains("deployed 1.0"), "{output}");
}

/// The processes of tools that have their files in `directory`.
fn tools(directory: &Path) -> Vec<String> {
    let directory = directory.to_str().unwrap();
    let marks = [
        ("environ", format!("RSCALER_GATEWAY={directory}")),
        ("mountinfo", directory.to_string()),
        ("cmdline", directory.to_string()),
    ];
    let entries = std::fs::read_dir("/proc").unwrap().flatten();
    let marked = entries.filter(|entry| {
        let read = |name: &str| std::fs::read_to_string(entry.path().join(name)).unwrap_or_default();
        marks.iter().any(|(file, mark)| read(file).contains(mark))
    });
    marked.map(|entry| std::fs::read_to_string(entry.path().join("cmdline")).unwrap_or_default()).collect()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, puppet, clients, sudo"]
async fn a_killed_peer_leaves_no_tool_and_no_files_behind() {
    let hosts = [Host::start()];
    let own = tempfile::tempdir().unwrap();
    // Confined programs have another user.
    std::fs::set_permissions(own.path(), std::fs::Permissions::from_mode(0o755)).unwrap();
    let mut plane = Plane::start_with(1, &[("TMPDIR", own.path().to_str().unwrap())]).await;
    plane.apply(&nodes(&hosts));

    let of_fabric = odd_seconds();
    let of_ansible = odd_seconds();
    let fabfile = format!(
        "
from fabric.api import local, run
def work():
    local('setsid sleep {of_fabric} >/dev/null 2>&1 &')
    run('sleep 100')
"
    );
    let playbook = format!(
        "
- hosts: all
  gather_facts: false
  tasks: [{{name: look, command: 'true'}}, {{name: work, command: sleep {of_ansible}, delegate_to: localhost}}]
"
    );
    let manifest = "exec { '/bin/sh -c \"echo began >>$RSCALER_DIR/ran; while [ ! -e $RSCALER_DIR/go ]; do sleep 0.1; done\"': }";
    let manifest = manifest.replace("$RSCALER_DIR", hosts[0].dir().to_str().unwrap());
    for (name, action) in [
        ("fabric", json!({"fabfile": fabfile, "tasks": ["work"]})),
        ("ansible", json!({"playbook": playbook})),
        ("puppet", json!({"manifest": manifest, "sudo": false})),
    ] {
        let mut document = json!({"kind": "action", "name": name, "type": name, "timeout": "5m"});
        document.as_object_mut().unwrap().extend(action.as_object().unwrap().clone());
        plane.apply(&document.to_string());
    }
    let runs = [start(&plane, "fabric").await, start(&plane, "ansible").await, start(&plane, "puppet").await];
    let work =
        || [sleepers(&of_fabric).len(), sleepers(&of_ansible).len(), hosts[0].read("ran").iter().len()];
    until("all tools to work", TIMEOUT, || async { if work() == [1; 3] { Ok(()) } else { Err(work()) } })
        .await;
    assert!(tools(own.path()).len() >= 2);

    plane.peers[0].kill();
    until("the tools to end", STARTING, || async {
        let left = (tools(own.path()), sleepers(&of_fabric), sleepers(&of_ansible), shared_connections());
        if left == Default::default() { Ok(()) } else { Err(left) }
    })
    .await;

    plane.peers[0].restart();
    plane.ready(0).await;
    hosts[0].write("go", "");
    let [fabric, ansible, puppet] = &runs;
    for run in [fabric, ansible] {
        assert_eq!(ended(&plane, run).await["state"], "lost");
    }
    let task = ended(&plane, puppet).await;
    let output = plane.cli_ok(&["tasks", "output", &task["id"].to_string()]);
    assert_eq!((&task["state"], &task["attempt"]), (&json!("succeeded"), &json!(2)), "{task} {output}");
    until("the files to be deleted", STARTING, || async {
        let left: Vec<_> = std::fs::read_dir(own.path()).unwrap().flatten().map(|file| file.path()).collect();
        if left.is_empty() { Ok(()) } else { Err(left) }
    })
    .await;
}
