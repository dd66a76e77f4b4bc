//! Fabric scripts that run for several hosts at the same time.

use std::process::Command;

use serde_json::{Value, json};

use crate::first_path::nodes;
use rscaler_test_support::hosts::Host;
use rscaler_test_support::plane::{Plane, binary};

/// Three hosts, and an action `work` that runs `tasks` of a script.
async fn with_action(fabfile: &str, tasks: &[&str]) -> (Plane, [Host; 3]) {
    let hosts = [Host::start(), Host::start(), Host::start()];
    let plane = Plane::start(1).await;
    let action = json!({"kind": "action", "name": "work", "type": "fabric", "fabfile": fabfile, "tasks": tasks,
                        "files": ["broken.tar.gz"], "timeout": "5m"});
    plane.apply(&format!(
        "{}---\n{{kind: file, name: broken.tar.gz, content: no archive}}\n---\n{action}\n",
        nodes(&hosts)
    ));
    (plane, hosts)
}

const RUN: [&str; 5] = ["run", "--cluster", "web", "--action", "work"];

/// Runs the action. Returns whether it succeeded, and all output.
fn run(plane: &Plane) -> (bool, String) {
    let output = plane.cli(&RUN);
    let text = [output.stdout, output.stderr].concat();
    (output.status.success(), String::from_utf8_lossy(&text).into_owned())
}

const ASKING: &str = r"
from getpass import getpass
from fabric.api import prompt, run

def deploy():
    version = prompt('Which version?', default='1.0', validate=r'^\d+\.\d+$')
    run('echo deployed %s with %d letters' % (version, len(getpass('Token'))))
";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, clients, sudo"]
async fn a_person_answers_a_question_once_for_all_hosts() {
    let (plane, _hosts) = with_action(ASKING, &["deploy"]).await;
    // `script` has a terminal. The hosts refuse the first answer.
    let typed = r"new\ny\n2.5\ny\nsesame\ny\n";
    let line = format!("printf '{typed}' | script -qec '{} {}' /dev/null", binary().display(), RUN.join(" "));
    let own = plane.cli_command(&[]);
    let env = own.get_envs().filter_map(|(name, value)| Some((name, value?)));
    let output = Command::new("sh").args(["-c", &line]).envs(env).output().unwrap();
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "{text}");
    assert_eq!(text.matches(" asks: ").count(), 3, "{text}");
    assert_eq!(text.matches("out: deployed 2.5 with 6 letters").count(), 3, "{text}");
}

const ONCE: &str = "
from fabric.api import env, execute, run, runs_once

def restart():
    run('echo restarted %s' % env.host)

@runs_once
def migrate():
    run('echo migrated')
    execute(restart)
";
const SOME_1: &str = "
from fabric.api import hosts, run
@hosts(HOSTS)
def deploy():
    run('touch $RSCALER_DIR/deployed')
";
const SOME_3: &str = "
from fabric import task
@task(hosts=HOSTS)
def deploy(c):
    c.run('touch $RSCALER_DIR/deployed')
";
const PLAIN: &str = "
from fabric.api import run
def deploy():
    run('touch $RSCALER_DIR/deployed')
";
const SERIAL: &str = "
from fabric.api import run, serial
@serial
def deploy():
    run('touch $RSCALER_DIR/deployed')
";
const SKIPPING: &str = "
from fabric.api import env, run
env.skip_bad_hosts = True
def deploy():
    run('touch $RSCALER_DIR/deployed')
";
const GROUP: &str = "
from fabric import SerialGroup, task
@task
def deploy(c):
    SerialGroup('dead', 'web00', 'web01', 'web02').run('touch $RSCALER_DIR/deployed')
";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, clients, sudo"]
async fn a_task_runs_once_or_on_some_hosts_as_its_decorators_say() {
    let (plane, hosts) = with_action(ONCE, &["migrate"]).await;
    let (succeeded, text) = run(&plane);
    assert!(succeeded, "{text}");
    assert_eq!(text.matches("out: migrated").count(), 1, "{text}");
    assert_eq!(text.matches("`migrate` runs once for all hosts: see web00").count(), 2, "{text}");
    for host in ["web00", "web01", "web02"] {
        assert_eq!(text.matches(&format!("out: restarted {host}")).count(), 1, "{text}");
    }

    let run_on = |script: &str, named: &[&str]| {
        let fabfile = script.replace("HOSTS", &json!(named).to_string());
        let action = json!({"kind": "action", "name": "work", "type": "fabric", "fabfile": fabfile, "tasks": ["deploy"]});
        plane.apply(&action.to_string());
        run(&plane)
    };
    let other_port = format!("{}:1", hosts[0].address());
    let with_user = format!("{}@web01:22", hosts[1].user());
    for script in [SOME_1, SOME_3] {
        let (succeeded, text) = run_on(script, &[&other_port, &with_user, hosts[2].address()]);
        assert!(succeeded, "{text}");
        let deployed = hosts.each_ref().map(|host| std::fs::remove_file(host.dir().join("deployed")).is_ok());
        assert_eq!(deployed, [false, true, true], "{text}");

        let (succeeded, text) = run_on(script, &["www.example.org"]);
        let why = "no task is for a host of this step: `deploy` is only for www.example.org";
        assert!(!succeeded && text.contains(why), "{text}");
    }
    let (succeeded, text) = run_on(SOME_3, &["stranger@web01"]);
    assert!(!succeeded && text.contains("not as `stranger`"), "{text}");

    // A release goes on without a host that does not answer, and knows that the host lacks it.
    plane.apply("{kind: node, name: dead, cluster: web, hostname: 127.0.0.1, port: 1, ssh_profile: ops}");
    for (name, fab, fabfile, succeeds) in [
        ("each", Some("each"), PLAIN, false),
        ("one", Some("one"), PLAIN, true),
        ("serial", None, SERIAL, true),
        ("skipping", Some("each"), SKIPPING, true),
        ("group", None, GROUP, true),
    ] {
        let action = json!({"kind": "action", "name": name, "type": "fabric", "fabfile": fabfile, "tasks": ["deploy"], "fab": fab});
        let steps = json!([{"action": name, "target": "cluster"}, {"script": "mv \"$RSCALER_DIR/deployed\" \"$RSCALER_DIR/released\"", "target": "cluster"}]);
        let job = json!({"kind": "job", "name": name, "cluster": "web", "release": true, "batch": "none", "rollback": "none", "steps": steps});
        plane.apply(&format!("{action}\n---\n{job}"));
        let output = plane.cli(&["jobs", "run", name]);
        let released = hosts.each_ref().map(|host| std::fs::remove_file(host.dir().join("released")).is_ok());
        assert_eq!((released, output.status.success()), ([true; 3], succeeds), "{name}: {output:?}");
        let states = plane.get("node-states").await.unwrap();
        let has_it = |state: &&Value| {
            state["releases"].as_array().into_iter().flatten().any(|release| release["job"] == name)
        };
        let having: Vec<_> =
            states["items"].as_array().unwrap().iter().filter(has_it).map(|state| &state["node"]).collect();
        assert_eq!(having, ["web00", "web01", "web02"], "{name}: {states}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, clients, sudo"]
async fn a_script_with_an_error_is_read_once_for_all_hosts() {
    let (plane, _hosts) =
        with_action("from fabric.api import run\ndef deploy(:\n    pass", &["deploy"]).await;
    let (succeeded, text) = run(&plane);
    assert!(!succeeded, "{text}");
    assert_eq!(text.matches("line 2: ").count(), 3, "{text}");
    // This is said whenever the script's files are read.
    assert_eq!(text.matches("broken.tar.gz is not unpacked").count(), 1, "{text}");
}
