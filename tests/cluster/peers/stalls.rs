//! Peers stand still or die while tasks run. Each task runs once, and ends with its true result.

use std::time::Duration;

use reqwest::Method;
use rustix::process::Signal;
use serde_json::{Value, json};

use crate::first_path::nodes;
use crate::tools::fabric::{ended, start};
use rscaler_test_support::hosts::Host;
use rscaler_test_support::plane::{Plane, STARTING};
use rscaler_test_support::wait::until;

/// The first task on a machine has to wait until the packages are installed.
const TIMEOUT: Duration = Duration::from_secs(240);
/// The longest stall that the manual promises to survive.
const STALL: Duration = Duration::from_secs(30);

/// Shell code that notes `name` in the host's file `ran`, and waits for its file `go`.
fn waits(host: &Host, name: &str) -> String {
    let dir = host.dir().display();
    format!("echo {name} >>{dir}/ran; until [ -e {dir}/go ]; do sleep 0.1; done")
}

fn ran(host: &Host) -> Vec<String> {
    let mut lines: Vec<String> = host.read("ran").unwrap_or_default().lines().map(str::to_string).collect();
    lines.sort();
    lines
}

async fn until_ran(host: &Host, expected: &[&str]) {
    until("the tasks to begin", TIMEOUT, || async {
        if ran(host) == expected { Ok(()) } else { Err(ran(host)) }
    })
    .await;
}

fn put_action(plane: &Plane, kind: &str, fields: &Value) {
    let mut document = json!({"kind": "action", "name": kind, "type": kind, "timeout": "5m"});
    document.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
    plane.apply(&document.to_string());
}

/// During an election the command prints the output too, but fails.
fn output(plane: &Plane, task: &Value) -> String {
    String::from_utf8(plane.cli(&["tasks", "output", &task["id"].to_string()]).stdout).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, puppet"]
async fn tools_go_on_after_their_peer_stood_still_for_half_a_minute() {
    let hosts = [Host::start()];
    let [host] = &hosts;
    let plane = Plane::start(3).await;
    plane.apply(&nodes(&hosts));
    // Fabric and Ansible wait on the peer, so that they send their next command while it stands still.
    let notes = |name: &str| format!("echo {name} >>{}/ran", host.dir().display());
    let fabfile = format!(
        "from fabric.api import run\ndef work():\n    run('{}')\n    __import__('time').sleep(8)\n    run('{}; echo over')\n",
        notes("fabric"),
        waits(host, "fabric-2"),
    );
    let tasks = json!([
        {"shell": notes("ansible")},
        {"shell": "sleep 8", "delegate_to": "localhost"},
        {"shell": waits(host, "ansible-2")},
    ]);
    let playbook = json!([{"hosts": "all", "gather_facts": false, "tasks": tasks}]).to_string();
    let manifest = format!("exec {{ '/bin/sh -c \"{}\"': }}", waits(host, "puppet"));
    put_action(&plane, "puppet", &json!({"manifest": manifest, "sudo": false}));
    put_action(&plane, "ansible", &json!({"playbook": playbook}));
    put_action(&plane, "fabric", &json!({"fabfile": fabfile, "tasks": ["work"]}));
    let runs = [start(&plane, "puppet").await, start(&plane, "ansible").await, start(&plane, "fabric").await];
    until("the tools to begin", TIMEOUT, || async {
        let ran = ran(host);
        if ["ansible", "fabric", "puppet"].iter().all(|tool| ran.contains(&tool.to_string())) {
            Ok(())
        } else {
            Err(ran)
        }
    })
    .await;

    let path = format!("tasks?run={}&consistency=linearizable", runs[0]);
    let task = until("the task's peer", STARTING, || plane.get(&path)).await["items"][0].take();
    let still = &plane.peers[task["peer"].as_u64().unwrap() as usize - 1];
    still.signal(Signal::STOP);
    host.write("go", "");
    // The stall itself, and no wait for something to happen.
    tokio::time::sleep(STALL).await;
    still.signal(Signal::CONT);
    // It closes the connections that were idle for so long.
    until("it to answer", STARTING, || plane.get("peers")).await;

    for run in &runs {
        let task = ended(&plane, run).await;
        let printed_text = output(&plane, &task);
        assert_eq!(
            (&task["state"], &task["attempt"]),
            (&json!("succeeded"), &json!(1)),
            "{task} {printed_text}"
        );
    }
    assert_eq!(ran(host), ["ansible", "ansible-2", "fabric", "fabric-2", "puppet"]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, puppet"]
async fn a_command_outlasts_a_stall_of_all_peers_and_then_the_death_of_its_own() {
    let hosts = [Host::start()];
    let [host] = &hosts;
    let mut plane = Plane::start(3).await;
    plane.apply(&nodes(&hosts));
    let script = format!(
        "echo $$ >{}/pid; echo before; {}; echo after; exit 3",
        host.dir().display(),
        waits(host, "command")
    );
    put_action(&plane, "command", &json!({"script": script}));
    let run = start(&plane, "command").await;
    until_ran(host, &["command"]).await;

    plane.peers.iter().for_each(|peer| peer.signal(Signal::STOP));
    // Longer than a lease.
    tokio::time::sleep(Duration::from_secs(5)).await;
    plane.peers.iter().for_each(|peer| peer.signal(Signal::CONT));
    let tasks = format!("tasks?run={run}&consistency=linearizable");
    let task = until("the output so far", STARTING, || async {
        let task =
            plane.ask(0, Method::GET, &tasks, None).await.map_err(|(_, body)| body)?["items"][0].take();
        if output(&plane, &task).contains("before") { Ok(task) } else { Err(task) }
    })
    .await;
    assert_eq!((&task["state"], &task["attempt"]), (&json!("running"), &json!(1)), "{task}");

    let dies = task["peer"].as_u64().unwrap() as usize - 1;
    let process = host.read("pid").unwrap().trim().parse().unwrap();
    assert!(host.has_in_session(process));
    plane.peers[dies].kill();
    // Until then, sshd would take the output, and send it to nobody.
    until("sshd to notice", STARTING, || async {
        if host.has_in_session(process) { Err(()) } else { Ok(()) }
    })
    .await;
    host.write("go", "");
    let task = ended(&plane, &run).await;
    let printed_text = output(&plane, &task);
    assert_eq!((&task["state"], &task["exit_code"]), (&json!("failed"), &json!(3)), "{task} {printed_text}");
    assert!(task["history"][0]["reason"].as_str().unwrap().contains("its process has ended"), "{task}");
    let printed: Vec<&str> = printed_text.lines().filter(|line| !line.starts_with("[rscaler:")).collect();
    assert_eq!(printed, ["before", "after"]);
    assert_eq!(ran(host), ["command"]);
}
