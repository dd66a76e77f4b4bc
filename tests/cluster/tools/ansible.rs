//! Ansible playbooks run once for all hosts of a step, and their results are data.

use std::process::Command;
use std::time::{Duration, Instant};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use reqwest::Method;
use serde_json::{Value, json};

use crate::first_path::nodes;
use crate::tools::fabric::{ended, start};
use rscaler_test_support::hosts::Host;
use rscaler_test_support::plane::Plane;
use rscaler_test_support::sshd::{odd_seconds, sleepers};
use rscaler_test_support::wait::until;

/// The first playbook on a machine has to wait until the packages are installed.
const TIMEOUT: Duration = Duration::from_secs(240);

async fn task_of(plane: &Plane, run: &Value) -> Value {
    plane.get(&format!("tasks?run={run}")).await.unwrap()["items"][0].clone()
}

/// The results of a task as data.
pub(crate) fn results(plane: &Plane, task: &Value) -> Vec<Value> {
    let text = plane.cli_ok(&["tasks", "output", &task["id"].to_string(), "--stream", "results"]);
    text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

/// An archive with the roles and variables of the site.
fn archive() -> String {
    let site = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/fixtures/ansible/site");
    let tar = Command::new("tar").args(["-cz", "-C", site, "roles", "group_vars"]).output().unwrap();
    STANDARD.encode(tar.stdout)
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, clients, sudo"]
async fn a_playbook_runs_on_all_hosts_and_asks_once() {
    let hosts = [Host::start(), Host::start()];
    let plane = Plane::start(1).await;
    plane.apply(&nodes(&hosts));
    let base = plane.path("site");
    let playbook = include_str!("../../fixtures/ansible/site/site.yml");
    let documents = [
        json!({"kind": "file", "name": "site.yml", "content": playbook}),
        json!({"kind": "file", "name": "roles.tar.gz", "content_base64": archive()}),
        json!({"kind": "action", "name": "site", "type": "ansible", "playbook": {"file": "site.yml"},
               "files": ["roles.tar.gz"], "variables": {"base": base}, "diff": true, "timeout": "10m"}),
    ];
    plane.apply(&documents.map(|document| document.to_string()).join("\n---\n"));

    let run = plane.post("clusters/web/run", json!({"action": "site"})).await.unwrap()["run"].clone();
    let mut answered = Vec::new();
    let task = until("the playbook to end", TIMEOUT, || async {
        let task = task_of(&plane, &run).await;
        if task["finished"].is_string() { Ok(task) } else { Err(task) }
    });
    let answering = async {
        let answers = [("Which version", "2.5"), ("Token of the release", "sesame!"), ("announced?", "yes")];
        for (question, answer) in answers {
            let task = until(question, TIMEOUT, || async {
                let task = task_of(&plane, &run).await;
                let text = task["question"]["text"].as_str().unwrap_or_default().to_string();
                if text.contains(question) { Ok(task) } else { Err(task) }
            })
            .await;
            assert_eq!(plane.get(&format!("runs/{run}")).await.unwrap()["asking"], 1);
            answered.push(task["question"]["secret"] == true);
            plane.post(&format!("tasks/{}/input", task["id"]), json!({"text": answer})).await.unwrap();
        }
    };
    let (task, ()) = tokio::join!(task, answering);
    let output = plane.cli_ok(&["tasks", "output", &task["id"].to_string()]);
    assert_eq!(task["state"], "succeeded", "{task} {output}");
    assert_eq!(answered, [false, true, false]);
    assert!(!output.contains("sesame!"), "{output}");
    for host in ["web00", "web01"] {
        let written = std::fs::read_to_string(base.join(host).join("conf/app.conf")).unwrap();
        assert!(written.contains("version = 2.5"), "{written}");
    }
    let results = results(&plane, &task);
    let changed = results.iter().filter(|result| result["subject"] == "write the configuration");
    let changed: Vec<_> = changed.map(|result| (&result["node"], &result["status"])).collect();
    assert_eq!(changed.len(), 2, "{results:?}");
    assert!(changed.iter().all(|(_, status)| *status == "changed"), "{results:?}");

    // A second time, Ansible only looks, and shows what it would change. One host can't be reached.
    let check = json!({"kind": "action", "name": "look", "type": "ansible", "check": true, "diff": true,
                       "variables": {"base": base}, "playbook": "
- hosts: all
  gather_facts: false
  tasks:
    - {name: greet, command: echo hello, changed_when: false}
    - name: upgrade
      lineinfile: {path: '{{ base }}/{{ inventory_hostname }}/conf/app.conf', regexp: ^version, line: version = 3.0}
"});
    plane.apply(&check.to_string());
    plane.apply("{kind: node, name: gone, cluster: web, hostname: 127.0.0.1, port: 1, ssh_profile: ops}");
    let run = plane.post("clusters/web/run", json!({"action": "look"})).await.unwrap()["run"].clone();
    let task = until("the playbook to end", TIMEOUT, || async {
        let task = task_of(&plane, &run).await;
        if task["finished"].is_string() { Ok(task) } else { Err(task) }
    })
    .await;
    assert_eq!(task["state"], "failed");
    let reason = task["reason"].as_str().unwrap();
    assert!(reason.starts_with("1 of 3 hosts failed. gone: greet: "), "{reason}");
    assert_eq!(task["stage"], "could not reach: gone");
    assert_eq!(task["failure"], json!({"type": "unreachable", "nodes": ["gone"]}));
    let results = self::results(&plane, &task);
    for host in ["web00", "web01"] {
        let result =
            results.iter().find(|result| result["node"] == host && result["subject"] == "upgrade").unwrap();
        assert_eq!(result["status"], "changed", "{result}");
        assert!(result["diff"].as_str().unwrap().contains("-version = 2.5\n+version = 3.0"), "{result}");
        let kept = std::fs::read_to_string(base.join(host).join("conf/app.conf")).unwrap();
        assert!(kept.contains("version = 2.5"), "{kept}");
    }
}

/// The SSH clients that keep a connection for further commands of a playbook, as `pgrep` prints them.
pub(crate) fn shared_connections() -> String {
    let found = Command::new("pgrep").args(["-af", r"^ssh: \.ansible/"]).output().unwrap();
    String::from_utf8(found.stdout).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, clients, sudo"]
async fn a_playbook_logs_in_once_at_each_host_and_leaves_no_connection() {
    let hosts = [Host::start(), Host::start(), Host::start()];
    let plane = Plane::start(1).await;
    plane.apply(&nodes(&hosts));
    let seconds = odd_seconds();
    let greet: String =
        (1..=6).map(|number| format!("    - {{name: greet {number}, command: echo hello}}\n")).collect();
    let play = format!("- hosts: all\n  gather_facts: false\n  tasks:\n{greet}");
    let stay = format!("{play}    - {{name: stay, command: sleep {seconds}}}\n");
    let broken = include_str!("../../fixtures/ansible/broken.yml").to_string();
    for (name, playbook) in [("greet", play), ("broken", broken), ("stay", stay)] {
        let action = json!({"kind": "action", "name": name, "type": "ansible", "playbook": playbook});
        plane.apply(&action.to_string());
    }
    let logins = || hosts.each_ref().map(|host| host.log().matches("Accepted publickey").count());
    let none_is_left = async || {
        until("the connections to end", Duration::from_secs(10), || async {
            let left = shared_connections();
            if left.is_empty() { Ok(()) } else { Err(left) }
        })
        .await;
    };

    let before = logins();
    let began = Instant::now();
    let task = ended(&plane, &start(&plane, "greet").await).await;
    println!("6 tasks on 3 hosts took {:?}", began.elapsed());
    assert_eq!(task["state"], "succeeded", "{task}");
    assert_eq!(results(&plane, &task).len(), 18);
    assert_eq!(logins(), before.map(|count| count + 1));
    none_is_left().await;

    let task = ended(&plane, &start(&plane, "broken").await).await;
    assert_eq!(task["reason"], "2 of 3 hosts failed. web01: some items fail: 5: exit code 1");
    assert_eq!(task["stage"], "failed only on: web01 web02");
    assert_eq!(task["failure"], json!({"type": "failed-on", "nodes": ["web01", "web02"]}));
    let failed = results(&plane, &task).into_iter().filter(|result| result["status"] == "failed");
    let messages: Vec<_> = failed.map(|result| result["message"].clone()).collect();
    assert_eq!(messages, ["exit code 3: no space left", "5: exit code 1"]);
    none_is_left().await;

    let run = start(&plane, "stay").await;
    until("the hosts to work", TIMEOUT, || async {
        let working = sleepers(&seconds).len();
        if working == 3 { Ok(()) } else { Err(working) }
    })
    .await;
    assert_eq!(shared_connections().lines().count(), 3);
    plane.send(Method::POST, &format!("runs/{run}/cancel"), None).await.unwrap();
    assert_eq!(ended(&plane, &run).await["state"], "cancelled");
    assert_eq!(sleepers(&seconds), [0; 0]);
    none_is_left().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, clients, sudo"]
async fn a_machine_that_a_script_has_made_becomes_a_node_for_the_next_steps() {
    let hosts = [Host::start()];
    let new = Host::start();
    let plane = Plane::start(1).await;
    plane.apply(&nodes(&hosts));
    plane.apply(&format!(
        r#"
{{kind: ssh-profile, name: new, user: {user}, port: {port}, key: {{secret: new-key}}, host_key: accept-new}}
---
{{kind: action, name: launch, type: command, script: "echo {address}", result: address}}
---
{{kind: action, name: add, type: add-node, hostname_from: address, ssh_profile: new, node_labels: {{role: front}}}}
---
{{kind: action, name: greet, type: command, script: echo hello}}
---
{{kind: counter, name: orders, type: push, clusters: [web]}}
---
kind: trigger
name: grow
cluster: web
when: [{{counter: orders, op: ">", threshold: 5}}]
steps: [{{action: launch, target: {{node: web00}}}}, {{action: add, target: cluster}}, {{action: greet, target: last-node}}]
---
{secret}"#,
        user = new.user(),
        port = new.port(),
        address = new.address(),
        secret = rscaler_test_support::hosts::secret("new-key", &new.private_key()),
    ));
    plane.cli_ok(&["trigger", "execute", "grow", "--node", "web00"]);
    let run = until("the run to end", TIMEOUT, || async {
        let run = plane.get("runs").await.unwrap()["items"][0].clone();
        if run["finished"].is_string() { Ok(run) } else { Err(run) }
    })
    .await;
    let tasks = plane.get(&format!("tasks?run={}", run["id"])).await.unwrap();
    assert_eq!(run["state"], "succeeded", "{run} {tasks}");
    assert_eq!(tasks["items"][0]["node"], "web-1", "{tasks}");
    assert_eq!(tasks["items"][1]["added_node"], "web-1");
    assert_eq!(plane.get("nodes/web-1").await.unwrap()["labels"]["role"], "front");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, clients, sudo"]
async fn a_host_that_a_playbook_goes_on_without_has_not_got_the_release() {
    let hosts = [Host::start(), Host::start()];
    let plane = Plane::start(1).await;
    plane.apply(&nodes(&hosts));
    let dead = "cluster: web, hostname: 127.0.0.1, port: 1, ssh_profile: ops";
    plane.apply(&format!("{{kind: node, name: dead, {dead}}}\n---\n{{kind: node, name: gone, {dead}}}"));
    let other_host = Host::start();
    let address = other_host.address();
    let port = other_host.port();
    plane.apply(&format!(
        "{{kind: ssh-profile, name: unknown, user: nobody-of-that-name, key: {{secret: key}}, host_key: accept-new}}\n---\n\
         {{kind: node, name: refusing, cluster: web, hostname: {address}, port: {port}, ssh_profile: unknown}}"
    ));
    let ignoring = json!([{"hosts": "all", "gather_facts": false, "ignore_unreachable": true,
                           "tasks": [{"raw": "true"}, {"debug": {"msg": "it needs no connection"}}]}]);
    let partly = json!([
        {"hosts": "all:!gone", "gather_facts": false, "ignore_unreachable": true, "tasks": [{"raw": "true"}]},
        {"hosts": "gone:web00", "gather_facts": false, "tasks": [{"raw": "true"}]},
    ]);
    let having = async |name: &str, playbook: Value| {
        let action = json!({"kind": "action", "name": name, "type": "ansible", "playbook": playbook.to_string(), "timeout": "10m"});
        let job = json!({"kind": "job", "name": name, "cluster": "web", "release": true, "batch": "none", "rollback": "none", "steps": [{"action": name, "target": "cluster"}]});
        plane.apply(&format!("{action}\n---\n{job}"));
        let succeeded = plane.cli(&["jobs", "run", name]).status.success();
        let states = plane.get("node-states").await.unwrap();
        let has_it = |state: &&Value| {
            state["releases"].as_array().into_iter().flatten().any(|release| release["job"] == name)
        };
        let states = states["items"].as_array().unwrap().iter().filter(has_it);
        (succeeded, states.map(|state| state["node"].as_str().unwrap()).collect::<Vec<_>>().join(" "))
    };
    assert_eq!(having("ignoring", ignoring).await, (true, "web00 web01".into()));
    plane.cli_ok(&["delete", "node/refusing", "--yes"]);
    assert_eq!(having("partly", partly).await, (false, "web00 web01".into()));
}
