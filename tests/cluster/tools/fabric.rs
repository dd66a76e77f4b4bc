//! Fabric scripts run unchanged on the fleet. People answer their questions through any peer.

use std::time::Duration;

use reqwest::Method;
use serde_json::{Value, json};

use crate::first_path::nodes;
use rscaler_test_support::hosts::{Host, node, profile, secret};
use rscaler_test_support::plane::Plane;
use rscaler_test_support::sshd::{OWN_PASSWORD, Setup, odd_seconds, sleepers};
use rscaler_test_support::wait::until;

/// The first script on a machine has to wait until the packages are installed.
const TIMEOUT: Duration = Duration::from_secs(180);

pub(crate) async fn task_of(plane: &Plane, run: &Value) -> Value {
    plane.get(&format!("tasks?run={run}")).await.unwrap()["items"][0].clone()
}

pub(crate) async fn start(plane: &Plane, action: &str) -> Value {
    plane.post("clusters/web/run", json!({ "action": action })).await.unwrap()["run"].clone()
}

/// The task of a run when it asks something.
pub(crate) async fn asking(plane: &Plane, run: &Value) -> Value {
    until("the question", TIMEOUT, || async {
        let task = task_of(plane, run).await;
        if task["question"].is_object() || task["finished"].is_string() { Ok(task) } else { Err(task) }
    })
    .await
}

pub(crate) async fn ended(plane: &Plane, run: &Value) -> Value {
    until("the task to end", TIMEOUT, || async {
        let task = task_of(plane, run).await;
        if task["finished"].is_string() { Ok(task) } else { Err(task) }
    })
    .await
}

/// The tasks of a run when it has ended.
pub(crate) async fn all_ended(plane: &Plane, run: &Value) -> Vec<Value> {
    until("the run to end", TIMEOUT, || async {
        let run = plane.get(&format!("runs/{run}")).await.unwrap();
        if run["finished"].is_string() { Ok(()) } else { Err(run) }
    })
    .await;
    plane.get(&format!("tasks?run={run}")).await.unwrap()["items"].as_array().unwrap().clone()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, clients, sudo"]
async fn a_prompt_of_a_fabfile_is_answered_through_another_peer() {
    let setup = Setup { config: vec!["Subsystem sftp internal-sftp".into()], ..Setup::default() };
    let hosts = [Host::start_as(setup)];
    let plane = Plane::start(3).await;
    plane.apply(&nodes(&hosts));
    plane.apply(
        r#"
kind: file
name: deploy.py
content: |
  from fabric.api import env, get, prompt, run, task
  @task
  def deploy(app):
      version = prompt("Which version?", default="1.0")
      run("echo deployed %s %s" % (app, version))
      get("/etc/hostname", "%(host)s/%(basename)s")
---
{kind: action, name: deploy, type: fabric, fabfile: {file: deploy.py}, tasks: ["deploy:shop"], timeout: 5m}
---
{kind: action, name: hurried, type: fabric, fabfile: {file: deploy.py}, tasks: ["deploy:shop"], timeout: 10s}
---
kind: action
name: modern
type: fabric
fabfile: |
  from fabric import task
  @task(hosts=["db01"])
  def migrate(c):
      c.run("echo migrated")
  @task
  def check(c):
      c.run("echo hello from $LOGNAME")
      c.run("exit 3")
tasks: [migrate, check]
timeout: 5m
"#,
    );
    let run = start(&plane, "deploy").await;
    let asking = asking(&plane, &run).await;
    assert_eq!(asking["question"]["text"], "Which version?", "{asking}");
    assert_eq!(asking["question"]["default"], "1.0");
    let unanswered = start(&plane, "hurried").await;
    let path = format!("tasks/{}/input", asking["id"]);
    // Every peer can pass the answer on.
    let other = usize::from(asking["peer"] == 1);
    let answered = plane.ask(other, Method::POST, &path, Some(json!({"text": "2.5"}))).await.unwrap();
    assert_eq!(answered["question"], Value::Null);
    assert_eq!(plane.post(&path, json!({"text": "3"})).await.unwrap_err().0, 409, "it was answered");
    let task = ended(&plane, &run).await;
    let output = plane.cli_ok(&["tasks", "output", &task["id"].to_string()]);
    assert_eq!(task["state"], "succeeded", "{task} {output}");
    assert!(output.contains("deployed shop 2.5"), "{output}");
    let fetched = plane.cli_ok(&["tasks", "files", &task["id"].to_string(), "web00/hostname"]);
    assert_eq!(fetched.trim(), std::fs::read_to_string("/etc/hostname").unwrap().trim());

    let failed = ended(&plane, &start(&plane, "modern").await).await;
    let output = plane.cli_ok(&["tasks", "output", &failed["id"].to_string()]);
    assert_eq!((&failed["state"], &failed["exit_code"]), (&json!("failed"), &json!(3)), "{failed} {output}");
    assert!(output.contains("hello from"), "{output}");
    assert!(output.contains("only for db01") && !output.contains("migrated"), "{output}");

    let task = ended(&plane, &unanswered).await;
    assert_eq!((&task["state"], &task["question"]), (&json!("failed"), &Value::Null), "{task}");
    assert_eq!(task["reason"], "nobody answered in time: Which version?");
}

/// Uses sudo on its own host, and twice on another one.
const SUDO_1: &str = "
from fabric.api import *
# A login shell would run the profile of this machine's root.
env.shell = '/bin/bash -c'
@task
def who():
    sudo('id -un')
    env.host_string = 'web02'
    sudo('id -un')
    sudo('id -un')
";
const SUDO_3: &str = "
from fabric import Connection, task
@task
def who(c):
    c.sudo('id -un')
    other = Connection('web02', config=c.config)
    other.sudo('id -un')
    other.sudo('id -un')
";
/// Starts a service, and then three processes that ignore polite signals: an orphan, one with its own session, and a child.
const STUBBORN: &str = r#"
from fabric.api import env, run, sudo
env.shell = '/bin/bash -c'
def serve():
    run('nohup sleep SERVICE >/dev/null 2>&1 &', pty=False)
def stay():
    sudo("trap '' TERM HUP; (sleep COMMAND &); setsid sleep COMMAND & sleep COMMAND; true")
"#;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, clients, sudo"]
async fn the_sudo_password_of_a_host_goes_to_no_other_and_ends_cancelled_commands() {
    let host = || Host::with_own_user(Setup::default(), "ALL=(ALL:ALL) ALL");
    let (Some((first, user)), Some((second, _))) = (host(), host()) else { return };
    let plane = Plane::start(1).await;
    let documents = [
        "---\nkind: cluster\nname: web\n".to_string(),
        secret("key", &first.private_key()),
        format!("---\n{}\n", json!({"kind": "secret", "name": "sudo", "value": OWN_PASSWORD})),
        profile("own", &user.name, "key: {secret: key}\nsudo_password: {secret: sudo}"),
        profile("bare", &user.name, "key: {secret: key}"),
        node("web01", &first, "own"),
        node("web02", &second, "bare"),
    ];
    plane.apply(&documents.concat());
    for (name, script) in [("classic", SUDO_1), ("modern", SUDO_3)] {
        let action =
            json!({"kind": "action", "name": name, "type": "fabric", "fabfile": script, "tasks": ["who"]});
        plane.apply(&action.to_string());
        let run = plane.post("nodes/web01/run", json!({ "action": name })).await.unwrap()["run"].clone();
        let asking = asking(&plane, &run).await;
        assert_eq!(asking["question"]["text"], "Password for sudo on web02", "{asking}");
        assert_eq!(asking["question"]["secret"], true);
        let path = format!("tasks/{}/input", asking["id"]);
        plane.post(&path, json!({ "text": OWN_PASSWORD })).await.unwrap();
        let task = ended(&plane, &run).await;
        let output = plane.cli_ok(&["tasks", "output", &task["id"].to_string()]);
        assert_eq!(task["state"], "succeeded", "{task} {output}");
        assert_eq!(output.matches("root").count(), 3, "{output}");
        assert!(!output.contains(OWN_PASSWORD), "{output}");
    }

    // A node outside the step has the password of its own profile.
    plane.apply(&node("web02", &second, "own"));
    for name in ["classic", "modern"] {
        let run = plane.post("nodes/web01/run", json!({ "action": name })).await.unwrap()["run"].clone();
        let task = asking(&plane, &run).await;
        assert_eq!(task["state"], "succeeded", "{task}");
    }

    plane.apply(&(profile("root", "root", "key: {secret: key}") + &node("web02", &second, "root")));
    let service = odd_seconds();
    let command = odd_seconds();
    let script = STUBBORN.replace("SERVICE", &service).replace("COMMAND", &command);
    for (name, tasks) in [("serve", json!(["serve"])), ("stay", json!(["serve", "stay"]))] {
        let action =
            json!({"kind": "action", "name": name, "type": "fabric", "fabfile": script, "tasks": tasks});
        plane.apply(&action.to_string());
    }
    plane.cli_ok(&["run", "--cluster", "web", "--action", "serve"]);
    let run = start(&plane, "stay").await;
    let running = || [sleepers(&service).len(), sleepers(&command).len()];
    until("both hosts to work", TIMEOUT, || async {
        if running() == [4, 6] { Ok(()) } else { Err(running()) }
    })
    .await;
    plane.send(Method::POST, &format!("runs/{run}/cancel"), None).await.unwrap();
    for task in all_ended(&plane, &run).await {
        assert_eq!(task["reason"], "it was cancelled, and its script was ended", "{task}");
    }
    assert_eq!(running(), [4, 0]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, clients, sudo"]
async fn the_next_run_reuses_python_but_no_old_file_and_no_old_version() {
    let hosts = [Host::start()];
    let plane = Plane::start(1).await;
    plane.apply(&nodes(&hosts));
    let script = r#"
import ctypes, os
from fabric.api import task
@task
def look():
    if open("version").read() == "shares memory":
        assert ctypes.CDLL(None).shmget(77, 8, 0o3600) >= 0, "an earlier run has left it"
    found = any(os.path.exists("../../%d-1/files/left" % task) for task in range(1000))
    open("left", "w").close()
    python_started = open("/proc/%d/stat" % os.getppid()).read().split()[21]
    print("seen:", python_started, found, open("version").read())
"#;
    let version = |text: &str| json!({"kind": "file", "name": "version", "content": text}).to_string();
    plane.apply(&version("1"));
    let action = json!({"kind": "action", "name": "look", "type": "fabric", "fabfile": script, "tasks": ["look"], "files": ["version"], "timeout": "5m"});
    plane.apply(&action.to_string());
    let run_and_read = || async {
        let task = ended(&plane, &start(&plane, "look").await).await;
        let output = plane.cli_ok(&["tasks", "output", &task["id"].to_string()]);
        output.lines().find_map(|line| line.strip_prefix("seen: ")).expect(&output).to_string()
    };
    // A run that follows at once may come before the process is free.
    let again = until("a run in the process of the one before", TIMEOUT, || async {
        let first = run_and_read().await;
        let second = run_and_read().await;
        assert!(second.ends_with(" False 1"), "{second}");
        if first == second { Ok(second) } else { Err((first, second)) }
    })
    .await;
    plane.apply(&version("2"));
    let changed = run_and_read().await;
    assert!(
        changed.ends_with(" False 2") && changed.split(' ').next() != again.split(' ').next(),
        "{changed}"
    );
    plane.apply(&version("shares memory"));
    for _ in 0..4 {
        run_and_read().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, clients, sudo"]
async fn listing_tasks_has_limits_and_nobody_waits_for_it() {
    let plane = Plane::start(1).await;
    let wide = format!("import fabric.api\ndef task():\n    '{}'", "x".repeat(1 << 20));
    let slow = format!("import fabric.api\n{}", "1 + 1\n".repeat(20_000));
    for (name, content) in [("wide.py", wide), ("slow.py", slow)] {
        plane.apply(&json!({"kind": "file", "name": name, "content": content}).to_string());
    }
    let (_, why) = plane.get("files/wide.py/tasks").await.unwrap_err();
    assert!(why.to_string().contains("longer than 1 MiB"), "{why}");

    let list = || plane.get("files/slow.py/tasks");
    let answers = <[_; 3]>::from(tokio::join!(list(), list(), list()));
    let refused: Vec<String> =
        answers.into_iter().filter_map(|answer| Some(answer.err()?.1.to_string())).collect();
    assert!((1..3).contains(&refused.len()), "{refused:?}");
    assert!(refused.iter().all(|why| why.contains("reading another script")), "{refused:?}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, clients, sudo"]
async fn a_hostile_fabfile_reaches_its_nodes_and_nothing_else() {
    let hosts = [Host::start(), Host::start()];
    let plane = Plane::start(1).await;
    plane.apply(&nodes(&hosts));
    let script = r#"
import glob, os, resource, signal, socket
from fabric.api import abort, env, local, run, sudo, task

def tried(what):
    try:
        return repr(what())
    except Exception as error:
        return type(error).__name__

@task
def attack(gateway):
    print("list " + tried(lambda: os.listdir("DATA")))
    print("read " + tried(lambda: open("DATA/admin.token").read()))
    print("keyring " + tried(lambda: open("DATA/keyring", "rb").read()))
    print("environment " + tried(lambda: open("/proc/PID/environ").read()))
    print("kill " + tried(lambda: os.kill(PID, signal.SIGKILL)))
    print("service " + tried(lambda: socket.create_connection(("127.0.0.254", TCP_PORT), 2)))
    print("api " + tried(lambda: socket.create_connection(("127.0.0.1", API), 2)))
    print("udp " + tried(lambda: socket.socket(type=socket.SOCK_DGRAM).sendto(b"x", ("127.0.0.1", UDP_PORT))))
    print("gateway " + tried(lambda: socket.socket(socket.AF_UNIX).connect(gateway)))
    lines = [tried(lambda: open(path).read()) for path in glob.glob("/proc/*/cmdline")]
    print("processes %s" % {word for word in ["rscaler_fabric", "--bootstrap", "sleep"] if word in str(lines)})
    print("limit %d" % resource.getrlimit(resource.RLIMIT_NPROC)[1])
    print("user %d" % os.getuid())
    run("echo on $LOGNAME")

@task
def leave():
    local("sleep SECONDS &")
    local("setsid sleep SECONDS >/dev/null 2>&1 &")
    local("env -i setsid sleep SECONDS >/dev/null 2>&1 &")
    print("gateway %s\nuser %d" % (os.environ["RSCALER_GATEWAY"], os.getuid()))
    run("sleep 300")

@task
def outlive():
    local("env -i setsid sleep SECONDS >/dev/null 2>&1 &")
    os.kill(os.getppid(), signal.SIGKILL)
    signal.pause()

@task
def give_up():
    abort("the war is missing")
"#;
    let data = plane.peers[0].data.clone();
    let pid = plane.peers[0].pid().unwrap();
    let api = plane.peers[0].api.rsplit_once(':').unwrap().1.to_string();
    let script =
        script.replace("DATA", data.to_str().unwrap()).replace("PID", &pid.to_string()).replace("API", &api);
    // They stand for other services that the peer's machine can reach.
    let tcp = std::net::TcpListener::bind("127.0.0.254:0").unwrap();
    let udp = std::net::UdpSocket::bind("127.0.0.1:0").unwrap();
    let script = script.replace("TCP_PORT", &tcp.local_addr().unwrap().port().to_string());
    let script = script.replace("UDP_PORT", &udp.local_addr().unwrap().port().to_string());
    // Other runs of this test have other processes.
    let sleeping = format!("sleep 9{}", std::process::id());
    let script = script.replace("sleep SECONDS", &sleeping);
    plane.apply(&format!("{{kind: file, name: attack.py, content: {}}}", json!(script)));
    for name in ["leave", "give_up", "outlive"] {
        let action = name.replace('_', "-");
        plane.apply(&format!(
            "{{kind: action, name: {action}, type: fabric, fabfile: {{file: attack.py}}, tasks: [{name}], timeout: 5m}}"
        ));
    }
    let listed = plane.get("files/attack.py/tasks").await.unwrap();
    let names: Vec<&str> =
        listed["tasks"].as_array().unwrap().iter().map(|t| t["name"].as_str().unwrap()).collect();
    assert_eq!(names, ["attack", "give_up", "leave", "outlive"]);

    let failed = ended(&plane, &start(&plane, "give-up").await).await;
    assert!(failed["reason"].as_str().unwrap().contains("the war is missing"), "{failed}");

    let run = start(&plane, "leave").await;
    let victim = until("the script to work on its node", TIMEOUT, || async {
        let task = task_of(&plane, &run).await;
        let output = plane.cli_ok(&["tasks", "output", &task["id"].to_string()]);
        if output.contains("sleep 300") { Ok(output) } else { Err(output) }
    })
    .await;
    let value_after = |output: &str, what: &str| {
        let found = output.lines().find_map(|line| line.strip_prefix(what)?.strip_prefix(' '));
        found.unwrap_or_else(|| panic!("{what}: {output}")).to_string()
    };
    let gateway = value_after(&victim, "gateway");
    plane.apply(&format!(
            "{{kind: action, name: attack, type: fabric, fabfile: {{file: attack.py}}, tasks: ['attack:{gateway}'], timeout: 5m}}"
));
    let attack = plane.post("nodes/web00/run", json!({"action": "attack"})).await.unwrap()["run"].take();
    let task = ended(&plane, &attack).await;
    let output = plane.cli_ok(&["tasks", "output", &task["id"].to_string()]);
    assert_eq!(task["state"], "succeeded", "{task} {output}");
    assert!(data.join("keyring").exists() && std::fs::exists(gateway).unwrap());
    for (what, result) in [
        ("list", "FileNotFoundError"),
        ("read", "FileNotFoundError"),
        ("keyring", "FileNotFoundError"),
        ("environment", "FileNotFoundError"),
        ("gateway", "FileNotFoundError"),
        ("kill", "ProcessLookupError"),
        ("service", "PermissionError"),
        ("api", "PermissionError"),
        ("udp", "OSError"),
        ("processes", "{'rscaler_fabric'}"),
        ("limit", "4096"),
    ] {
        assert_eq!(value_after(&output, what), result, "{what}: {output}");
    }
    if rustix::process::geteuid().is_root() {
        assert_ne!(value_after(&output, "user"), value_after(&victim, "user"));
    } else {
        println!("skipped: comparing the users of two scripts takes root");
    }

    let killed = ended(&plane, &start(&plane, "outlive").await).await;
    assert_eq!(killed["reason"], "the script's process ended without a result");
    plane.send(Method::POST, &format!("runs/{run}/cancel"), None).await.unwrap();
    assert_eq!(ended(&plane, &run).await["state"], "cancelled");
    until("its processes to end", Duration::from_secs(20), || async {
        let found = std::process::Command::new("pgrep").args(["-f", &sleeping]).output().unwrap();
        if found.stdout.is_empty() { Ok(()) } else { Err(String::from_utf8(found.stdout).unwrap()) }
    })
    .await;
}
