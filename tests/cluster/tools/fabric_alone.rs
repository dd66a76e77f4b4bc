//! A Fabric project does the same through rscaler as with `fab` alone, or is refused with the reason.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

use rscaler_sandbox::python;
use serde_json::json;

use crate::first_path::nodes;
use crate::tools::alone::checkout;
use crate::tools::fabric::{asking, ended};
use rscaler_test_support::hosts::{Host, node};
use rscaler_test_support::plane::Plane;
use rscaler_test_support::sshd::Setup;

/// Three hosts. The first two are the cluster `web`, and the third is `db00` of the cluster `db`.
pub(crate) struct Fleet {
    pub(crate) plane: Plane,
    hosts: [Host; 3],
}

/// The files of each host, with their contents.
pub(crate) type Arrived = [BTreeMap<PathBuf, String>; 3];

impl Fleet {
    pub(crate) async fn start() -> Fleet {
        let setup = || Setup { config: vec!["Subsystem sftp internal-sftp".into()], ..Setup::default() };
        let hosts = [(); 3].map(|()| Host::start_as(setup()));
        let plane = Plane::start(1).await;
        let db = node("db00", &hosts[2], "ops").replace("cluster: web", "cluster: db");
        plane.apply(&format!("{}---\n{{kind: cluster, name: db}}\n{db}", nodes(&hosts[..2])));
        plane.cli_ok(&["label", "cluster", "web", "database=db"]);
        let fleet = Fleet { plane, hosts };
        fleet.take_arrived();
        fleet
    }

    fn addresses(&self) -> [String; 3] {
        self.hosts.each_ref().map(|host| format!("{}:{}", host.address(), host.port()))
    }

    /// Empties the directory `arrived` of each host.
    fn take_arrived(&self) -> Arrived {
        self.hosts.each_ref().map(|host| {
            let directory = host.dir().join("arrived");
            let mut files = BTreeMap::new();
            let mut waiting = vec![directory.clone()];
            while let Some(path) = waiting.pop() {
                if path.is_dir() {
                    waiting.extend(fs::read_dir(path).unwrap().map(|entry| entry.unwrap().path()));
                } else if let Ok(content) = fs::read_to_string(&path) {
                    files.insert(path.strip_prefix(&directory).unwrap().to_path_buf(), content);
                }
            }
            let _ = fs::remove_dir_all(&directory);
            fs::create_dir(directory).unwrap();
            files
        })
    }

    /// Deletes a file of that name on each host.
    pub(crate) fn forget(&self, file: &str) {
        for host in &self.hosts {
            let _ = fs::remove_file(host.dir().join(file));
        }
    }

    /// Pushes a copy of a directory of the fixtures as the project `shop`, and returns its path.
    pub(crate) fn push(&self, fixture: &str) -> PathBuf {
        let project = checkout(&self.plane, &format!("fabfiles/{fixture}"));
        fs::write(project.join("hosts.json"), json!(self.addresses()).to_string()).unwrap();
        self.plane.cli_ok(&["projects", "push", "shop", project.to_str().unwrap()]);
        project
    }

    /// Runs tasks of the project, with the cluster `web` as their target or without one. The script for Fabric 1 is at `path`.
    pub(crate) fn run_in_project(
        &self,
        fabric: &str,
        path: &str,
        tasks: &[&str],
        has_target: bool,
    ) -> (Output, Arrived) {
        let (directory, path) =
            if fabric == "fabric1" { ("", path) } else { ("modern", "modern/fabfile.py") };
        let action = json!({"kind": "action", "name": "work", "type": "fabric", "project": "shop", "path": path,
                            "directory": directory, "tasks": tasks, "timeout": "5m"});
        self.plane.apply(&action.to_string());
        (self.plane.cli(if has_target { &ON_WEB } else { &["run", "--action", "work"] }), self.take_arrived())
    }

    /// Runs them with `fab` alone. `with_hosts` gives it the nodes of `web`.
    pub(crate) fn run_alone(
        &self,
        fabric: &str,
        project: &Path,
        tasks: &[&str],
        with_hosts: bool,
    ) -> (Output, Arrived) {
        let key = self.plane.path("key");
        fs::write(&key, self.hosts[0].private_key()).unwrap();
        fs::set_permissions(&key, fs::Permissions::from_mode(0o600)).unwrap();
        let mut alone = fab(fabric);
        alone.current_dir(project.join(if fabric == "fabric1" { "" } else { "modern" })).arg("-i").arg(&key);
        if with_hosts {
            alone.args(["--hosts", &self.addresses()[..2].join(",")]);
        }
        let mut alone = alone
            .args(tasks.iter().flat_map(|task| task.split(' ')))
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        // Like a terminal at which nobody types.
        let _input = alone.stdin.take();
        (alone.wait_with_output().unwrap(), self.take_arrived())
    }

    fn define(&self, fabfile: &str, tasks: &[&str]) {
        let action = json!({"kind": "action", "name": "work", "type": "fabric", "fabfile": fabfile, "tasks": tasks, "timeout": "5m"});
        self.plane.apply(&action.to_string());
    }
}

pub(crate) const ON_WEB: [&str; 5] = ["run", "--cluster", "web", "--action", "work"];

pub(crate) fn text(output: &Output) -> String {
    String::from_utf8_lossy(&[&output.stdout[..], &output.stderr[..]].concat()).into_owned()
}

/// The real `fab`, from the packages that a peer has installed.
fn fab(fabric: &str) -> Command {
    let environments = fs::read_dir(python::home().unwrap()).unwrap().flatten();
    let own = environments.filter(|entry| entry.file_name().to_string_lossy().starts_with(fabric)).last();
    let environment = own.unwrap().path();
    let mut command = Command::new(python::interpreter(&environment));
    command.arg("-B").arg(environment.join("bin/fab")).env_remove("SSH_AUTH_SOCK").stdin(Stdio::piped());
    command
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, clients, sudo"]
async fn a_project_leaves_the_same_on_its_hosts_as_with_fab_alone() {
    let fleet = Fleet::start().await;
    let project = fleet.push("shop");
    let on_second = format!("mark:host={}", fleet.addresses()[1]);

    // The last value says which hosts get something.
    for (fabric, tasks, changed) in [
        ("fabric3", &["migrate"][..], [false, false, true]),
        ("fabric3", &["deploy"], [true, true, false]),
        ("fabric1", &["by_role", "mark"], [true, false, true]),
        ("fabric1", &["without_first", "mark"], [false, true, false]),
        ("fabric1", &["release", "render", &on_second], [true, true, true]),
        ("fabric1", &["staging", "deploy"], [false, true, false]),
    ] {
        let has_target = !matches!(tasks[0], "migrate" | "by_role");
        if !has_target {
            let (output, arrived) = fleet.run_in_project(fabric, "fabfile", tasks, true);
            assert!(text(&output).contains("the target is"), "{}", text(&output));
            assert_eq!(arrived.map(|files| !files.is_empty()), [false; 3], "{tasks:?} with a target");
        }
        let (output, through_rscaler) = fleet.run_in_project(fabric, "fabfile", tasks, has_target);
        assert!(output.status.success(), "{tasks:?}: {}", text(&output));
        let (output, alone) = fleet.run_alone(fabric, &project, tasks, has_target);
        assert!(output.status.success(), "{tasks:?} alone: {}", text(&output));
        assert_eq!(through_rscaler, alone, "{tasks:?}");
        assert_eq!(through_rscaler.map(|files| !files.is_empty()), changed, "{tasks:?}");
    }
}

const CHOOSING: &str = "
from fabric.api import env, local, run
def choose(host):
    env.hosts = ['web00', host]
def mark():
    run('touch $RSCALER_DIR/arrived/mark', shell=False)
def hop(host):
    local('ssh -J bastion %s touch \\\\$RSCALER_DIR/arrived/mark' % host)
";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, clients, sudo"]
async fn a_script_reaches_no_host_that_is_unknown_ambiguous_or_beyond_the_rights_of_who_started_it() {
    let fleet = Fleet::start().await;
    let plane = &fleet.plane;
    let [_, second, _] = fleet.addresses();
    plane.apply(&node("twin", &fleet.hosts[1], "ops").replace("cluster: web", "cluster: db"));
    let token = plane.cli_json(&["token", "create", "web", "--grant", "operator:web"]);
    let run = |tasks: &[&str]| {
        fleet.define(CHOOSING, tasks);
        let output =
            plane.cli_command(&ON_WEB).env("RSCALER_TOKEN", token["token"].as_str().unwrap()).output();
        (output.unwrap(), fleet.take_arrived().map(|files| !files.is_empty()))
    };
    for (tasks, why) in [
        (&["choose:db00", "mark"][..], "may not run commands on `db00`"),
        (&["hop:db00"], "may not run commands on `db00`"),
        (&["choose:shop.invalid", "mark"], "there is no host `shop.invalid`"),
        (&[&format!("choose:{second}"), "mark"], "2 hosts have the hostname"),
    ] {
        let (output, changed) = run(tasks);
        assert!(!output.status.success() && text(&output).contains(why), "{tasks:?}: {}", text(&output));
        assert_eq!(changed, [false; 3], "{tasks:?}");
    }
    let (output, changed) = run(&["hop:web01"]);
    assert_eq!(changed, [false, true, false], "{}", text(&output));

    // Not even an admin's script leaves the run's cluster, unless a label of the cluster names the host.
    fleet.define(CHOOSING, &["hop:db00"]);
    for (label, reaches) in [("database=db00", true), ("database=none", false)] {
        plane.cli_ok(&["label", "cluster", "web", label, "--overwrite"]);
        let output = text(&plane.cli(&ON_WEB));
        assert_eq!(fleet.take_arrived().map(|files| !files.is_empty()), [false, false, reaches], "{output}");
        assert_eq!(output.contains("`db00` is outside it"), !reaches, "{output}");
    }

    // What is wrong is found without a host.
    for (tasks, expected) in [
        (["mrak"], Err("has no task `mrak`: did you mean `mark`?")),
        (["choose"], Err("missing a required argument: 'host'")),
        (["mark"], Ok("has all tasks")),
    ] {
        fleet.define(CHOOSING, &tasks);
        let output = plane.cli(&["actions", "test", "work"]);
        assert_eq!(output.status.success(), expected.is_ok(), "{}", text(&output));
        assert!(text(&output).contains(expected.unwrap_or_else(|why| why)), "{}", text(&output));
    }
    assert_eq!(fleet.take_arrived(), Arrived::default());
}

const READING_1: &str = "
from fabric.api import run
def sure():
    run('''printf 'Go on? '; read word; cat; echo heard $word and the end''', shell=False)
";
const READING_3: &str = "
from fabric2 import task
@task
def sure(c):
    c.run('''printf 'Go on? '; read word; cat; echo heard $word and the end''')
";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, clients, sudo"]
async fn a_command_on_a_host_gets_an_answer_to_its_question_and_else_the_end_of_its_input() {
    let fleet = Fleet::start().await;
    let plane = &fleet.plane;
    let mut runs = Vec::new();
    for script in [READING_1, READING_3] {
        fleet.define(script, &["sure"]);
        runs.push(plane.post("nodes/web00/run", json!({"action": "work"})).await.unwrap()["run"].clone());
    }
    for run in &runs {
        let task = asking(plane, run).await;
        assert_eq!(task["question"]["text"], "Go on?", "{task}");
        plane.cli_ok(&["tasks", "answer", &task["id"].to_string(), "yes"]);
    }
    for run in &runs {
        let task = ended(plane, run).await;
        let output = plane.cli_ok(&["tasks", "output", &task["id"].to_string()]);
        assert!(task["state"] == "succeeded" && output.contains("heard yes and the end"), "{task} {output}");
    }
}
