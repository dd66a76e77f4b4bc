//! Fabfiles as people write them, from `tests/fixtures/fabfiles`, and a step with many nodes.

use std::process::Command;
use std::time::{Duration, Instant};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use rustix::fs::{FlockOperation, flock};
use serde_json::{Value, json};

use crate::first_path::nodes;
use crate::tools::fabric::{asking, ended, start, task_of};
use rscaler_test_support::hosts::{Host, node, profile, secret};
use rscaler_test_support::plane::Plane;
use rscaler_test_support::sshd::Setup;
use rscaler_test_support::wait::until;

const TIMEOUT: Duration = Duration::from_secs(180);

/// An action as a document.
fn action(name: &str, options: Value) -> String {
    let mut action = json!({"kind": "action", "name": name, "type": "fabric", "timeout": "5m"});
    action.as_object_mut().unwrap().extend(options.as_object().unwrap().clone());
    action.to_string()
}

/// Runs an action on `web01`, and answers its questions. Returns the task and its output.
async fn run(plane: &Plane, action: &str, answers: &[(&str, &str)]) -> (Value, String) {
    let run = plane.post("nodes/web01/run", json!({ "action": action })).await.unwrap()["run"].clone();
    let mut last = Value::Null;
    for (question, answer) in answers {
        let task = until(question, TIMEOUT, || async {
            let task = asking(plane, &run).await;
            let is_new = task["finished"].is_string() || task["question"]["number"] != last;
            if is_new { Ok(task) } else { Err(task) }
        })
        .await;
        assert!(task["question"]["text"].as_str().unwrap_or_default().starts_with(question), "{task}");
        assert_eq!(task["awaiting_input"], true, "{task}");
        last = task["question"]["number"].clone();
        plane.cli_ok(&["tasks", "answer", &task["id"].to_string(), answer]);
    }
    let task = ended(plane, &run).await;
    let output = plane.cli_ok(&["tasks", "output", &task["id"].to_string()]);
    (task, output)
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, clients, sudo"]
async fn rich_fabfiles_run_unchanged() {
    let host = || {
        let setup = Setup { config: vec!["Subsystem sftp internal-sftp".into()], ..Setup::default() };
        Host::with_own_user(setup, "ALL=(ALL:ALL) NOPASSWD: ALL")
    };
    let (Some((first, user)), Some((second, _))) = (host(), host()) else { return };
    let plane = Plane::start(1).await;
    let documents = [
        "---\nkind: cluster\nname: web\n".to_string(),
        secret("key", &first.private_key()),
        profile("own", &user.name, "key: {secret: key}"),
        node("web01", &first, "own"),
        node("web02", &second, "own"),
    ];
    plane.apply(&documents.concat());
    let fixtures = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/fixtures/fabfiles");
    for file in
        ["tomcat/deploy.py", "tomcat/app.war", "tomcat/server.xml", "site/fabfile.py", "site/index.html"]
    {
        let content = std::fs::read_to_string(format!("{fixtures}/{file}")).unwrap();
        let name = file.split_once('/').unwrap().1;
        plane.apply(&json!({"kind": "file", "name": name, "content": content}).to_string());
    }
    // Python modules as packages in archives.
    for module in ["tomcat/versions", "site/database"] {
        let (directory, name) = module.split_once('/').unwrap();
        let mut tar = Command::new("tar");
        tar.args(["-cz", "-C", &format!("{fixtures}/{directory}"), "--transform", "s/.*/__init__.py/"]);
        let packed = STANDARD.encode(tar.arg(format!("{name}.py")).output().unwrap().stdout);
        let file = json!({"kind": "file", "name": format!("{name}.tar.gz"), "content_base64": packed});
        plane.apply(&file.to_string());
    }
    let release = json!({"fabfile": {"file": "deploy.py"}, "files": ["versions.tar.gz", "app.war", "server.xml"],
                         "tasks": ["release"]});
    let tasks = ["deploy --site-version=2.5", "database.migrate shop --steps=2", "everywhere", "ask"];
    let site = json!({"fabfile": {"file": "fabfile.py"}, "files": ["database.tar.gz", "index.html"], "tasks": tasks});
    plane.apply(&action("release", release));
    plane.apply(&action("site", site));

    let answers =
        [("Which version?", "new"), ("Which version?", "2.5"), ("How many", ""), ("Deploy 2.5 with 2 ", "y")];
    let (task, output) = run(&plane, "release", &answers).await;
    assert_eq!(task["state"], "succeeded", "{task} {output}");
    for printed in ["[web02] out: migrating shop", "[web01] out: root", "tomcat is up", "tomcat is down"] {
        assert!(output.contains(printed), "{printed}: {output}");
    }
    let read = |file: &str| std::fs::read_to_string(user.home.join(file)).unwrap();
    assert_eq!(read("webapps/app.war"), "a war file\n");
    assert_eq!(read("server.xml").trim(), r#"<Server port="8080" host="web01"/>"#);

    let answers = [("Which version?", ""), ("How many", "3"), ("Deploy 1.0 with 3 ", "n")];
    let (task, output) = run(&plane, "release", &answers).await;
    assert_eq!(
        (&task["state"], &task["reason"]),
        (&json!("failed"), &json!("the release was called off")),
        "{output}"
    );

    let (task, output) = run(&plane, "site", &[("Name?", "Ann"), ("Password:", "abc")]).await;
    let reason = "the password of Ann is too short";
    assert_eq!((&task["exit_code"], &task["reason"]), (&json!(7), &json!(reason)), "{task} {output}");
    for printed in ["packing site", "root", "deployed", "migrating shop by 2", "through a gateway"] {
        assert!(output.contains(printed), "{printed}: {output}");
    }
    assert_eq!(
        [output.matches("@web01 is").count(), output.matches("@web02 is").count()],
        [2, 2],
        "{output}"
    );
    assert_eq!(read("www/index.html"), "<h1>hello</h1>\n");
    let fetched = plane.cli_ok(&["tasks", "files", &task["id"].to_string(), "fetched/web01/version"]);
    assert_eq!(fetched.trim(), "2.5");

    let old = include_str!("../../fixtures/fabfiles/python2.py");
    plane.apply(&action("old", json!({"fabfile": old, "tasks": ["restart"]})));
    let (task, _) = run(&plane, "old", &[]).await;
    assert_eq!(task["reason"], "line 5: Python 2 syntax: `print` without parentheses");

    // A package of modules, for each Fabric.
    std::fs::create_dir(plane.path("fabfile")).unwrap();
    plane.apply("{kind: file, name: fabfile.tar.gz, content: no archive}");
    plane.apply(&action("package", json!({"fabfile": {"file": "fabfile.tar.gz"}, "tasks": ["greet"]})));
    for (first, second) in [
        (
            "from fabfile.web import greet",
            "from fabric.api import run\ndef greet(to=6): run(f'expr {to} + 1000')",
        ),
        (
            "from .web import greet",
            "from fabric import task\n@task\ndef greet(c, to=6): c.run(f'expr {to} + 1000')",
        ),
    ] {
        std::fs::write(plane.path("fabfile/__init__.py"), first).unwrap();
        std::fs::write(plane.path("fabfile/web.py"), second).unwrap();
        let tar = Command::new("tar").args(["-cz", "fabfile"]).current_dir(plane.path("")).output().unwrap();
        let file =
            json!({"kind": "file", "name": "fabfile.tar.gz", "content_base64": STANDARD.encode(tar.stdout)});
        plane.apply(&file.to_string());
        let listed = plane.cli_ok(&["files", "tasks", "fabfile.tar.gz"]);
        assert!(listed.contains("greet") && listed.contains("[to=6]"), "{listed}");
        let (task, output) = run(&plane, "package", &[]).await;
        assert!(task["state"] == "succeeded" && output.contains("1006"), "{task} {output}");
    }
}

/// Attacks the gateway of its own task.
const ATTACK: &str = r#"
import os, socket, time
from contextlib import suppress
import paramiko
from fabric.api import prompt, run

TOKEN = os.environ.get("RSCALER_GATEWAY_TOKEN", "").encode()
OPEN, DATA = b"\x5a", b"\x5e"

def is_refused(start, piece=b"", count=0):
    stream = socket.socket(socket.AF_UNIX)
    stream.settimeout(20)
    stream.connect(os.environ["RSCALER_GATEWAY"])
    try:
        stream.sendall(start)
        for _ in range(count):
            stream.sendall(piece)
        while stream.recv(1 << 16):
            pass
    except ConnectionError:
        pass
    return True

def log_in():
    client = paramiko.SSHClient()
    client.connect("web00")
    return client.get_transport()

def send(transport, kind, *fields):
    message = paramiko.Message()
    message.add_bytes(kind)
    for field in fields:
        message.add_int(field) if isinstance(field, int) else message.add_string(field)
    transport._send_user_message(message)

def attack():
    login = TOKEN + b" ssh web00\n"
    assert is_refused(b"wrong ssh web00\n")
    assert is_refused(b"", b"x" * (1 << 20), 500)
    assert is_refused(login, b"x" * (1 << 20), 500)
    assert is_refused(login + b"SSH-2.0-x\r\n", os.urandom(1 << 20), 500)

    greedy = log_in()
    channel = greedy.open_session()
    channel.exec_command("sleep 100")
    with suppress(EOFError):
        while greedy.is_active():
            send(greedy, DATA, channel.remote_chanid, b"x" * 32000)

    deaf = []
    for _ in range(8):
        deaf.append(log_in())
        channel = deaf[-1].open_session(window_size=1 << 30)
        channel.in_buffer.feed = lambda _: time.sleep(1000)
        channel.exec_command("cat /dev/zero")

    many = log_in()
    for number in range(5000):
        send(many, OPEN, b"session", number, 1 << 30, 1 << 15)
    prompt("Enough?")
"#;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, clients, sudo"]
async fn a_fabfile_that_attacks_its_gateway_harms_no_other_task() {
    let hosts = [Host::start(), Host::start()];
    let plane = Plane::start(1).await;
    plane.apply(&nodes(&hosts));
    let greet = "from fabric.api import run\ndef greet():\n    run('echo hello')";
    for (name, script) in [("attack", ATTACK), ("greet", greet)] {
        plane.apply(&action(name, json!({"fabfile": script, "tasks": [name]})));
    }
    let greeted = run(&plane, "greet", &[]).await;
    assert_eq!(greeted.0["state"], "succeeded", "{greeted:?}");

    let memory = || {
        let status =
            std::fs::read_to_string(format!("/proc/{}/status", plane.peers[0].pid().unwrap())).unwrap();
        let line = status.lines().find(|line| line.starts_with("VmRSS:")).unwrap();
        line.split_whitespace().nth(1).unwrap().parse::<u64>().unwrap() >> 10
    };
    let before = memory();
    let attack = plane.post("nodes/web00/run", json!({"action": "attack"})).await.unwrap()["run"].clone();
    let task = asking(&plane, &attack).await;
    assert_eq!(task["question"]["text"], "Enough?", "{task}");
    let during = memory();
    let began = Instant::now();
    let greeted = run(&plane, "greet", &[]).await;
    assert_eq!(greeted.0["state"], "succeeded", "{greeted:?}");
    println!("memory: {before} MiB, then {during} MiB; another task took {:?}", began.elapsed());
    assert!(during < before + 200, "{before} MiB, then {during} MiB");

    plane.post(&format!("tasks/{}/input", task["id"]), json!({"text": "yes"})).await.unwrap();
    assert_eq!(ended(&plane, &attack).await["state"], "succeeded");
    until("its connections to the node to end", TIMEOUT, || async {
        let left = hosts[0].connection_processes();
        if left.is_empty() { Ok(()) } else { Err(left) }
    })
    .await;
}

/// It keeps both cores busy, so nextest runs fewer others beside it.
mod heavy {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "slow, needs venv, clients, sudo"]
    async fn a_hundred_nodes_behind_one_sshd_run_a_fabfile_at_the_same_time() {
        const NODES: usize = 100;
        let hosts = [Host::start_as(Setup { max_sessions: 10, ..Setup::default() })];
        let plane = Plane::start_with(1, &[("RSCALER_SERVER_TASKS_MAX", "200")]).await;
        let more = (1..NODES).map(|number| node(&format!("web{number:02}"), &hosts[0], "ops"));
        plane.apply(&(nodes(&hosts) + &more.collect::<String>()));
        // No command ends before all have begun.
        let gate = std::fs::File::create(hosts[0].dir().join("gate")).unwrap();
        flock(&gate, FlockOperation::LockExclusive).unwrap();
        let script = "
from fabric.api import env, run
def greet():
    run('cd $RSCALER_DIR; echo >>begun; flock -s gate echo hello %s' % env.host, shell=False)
";
        plane.apply(&action("greet", json!({"fabfile": script, "tasks": ["greet"]})));
        let began = Instant::now();
        let run = start(&plane, "greet").await;
        until("all commands to run", TIMEOUT, || async {
            let failed = plane.get(&format!("tasks?run={run}&state=failed&limit=1")).await.unwrap();
            assert_eq!(failed["items"], json!([]));
            let begun = hosts[0].read("begun").unwrap_or_default().lines().count();
            if begun == NODES { Ok(()) } else { Err(begun) }
        })
        .await;
        drop(gate);
        let ended = until("the run to end", TIMEOUT, || async {
            let run = plane.get(&format!("runs/{run}")).await.unwrap();
            if run["finished"].is_string() { Ok(run) } else { Err(run) }
        })
        .await;
        println!("{NODES} nodes took {:?}", began.elapsed());
        assert_eq!(ended["state"], "succeeded", "{ended}");
        assert_eq!(ended["steps"][0]["ended"], NODES, "{ended}");
        let last = task_of(&plane, &run).await;
        let output = plane.cli_ok(&["tasks", "output", &last["id"].to_string()]);
        assert!(output.contains(&format!("out: hello {}", last["node"].as_str().unwrap())), "{output}");
    }
}
