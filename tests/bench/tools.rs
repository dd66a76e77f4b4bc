//! A Fabric script and an Ansible playbook on 20 hosts, alternately run by rscaler and by the tool alone. The tools are those in the
//! environments that peers of this machine have prepared, so both sides have the same versions.
//!
//! The CPU time of the hosts does not count.

use std::fs;
use std::io::{BufRead, BufReader};
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use rscaler::for_tests::python;
use serde_json::{Value, json};

use crate::Asked;
use crate::process::{Usage, load_average};
use crate::table::{Table, median};
use crate::tasks::{fleet, run_over};
use rscaler_test_support::hosts::Host;
use rscaler_test_support::plane::Plane;
use rscaler_test_support::sshd::Setup;

const HOSTS: usize = 20;
/// On how many hosts Ansible works at the same time. It is what rscaler does if an action does not say it.
const FORKS: &str = "10";
/// After this time, the processes of a run have ended, and their CPU time counts.
const REST: Duration = Duration::from_secs(1);

const FABFILE: &str = "from fabric.api import run\n\ndef up():\n    run('uptime')\n";
const SAID: &str = "load average";

/// Six tasks, with the one that collects facts. If Facter is installed, it would take longer than all the rest.
const PLAYBOOK: &str = r#"
- hosts: all
  gather_subset: ["!facter", "!ohai"]
  tasks:
    - command: echo hello {{ inventory_hostname }}
      register: said
    - copy: {content: "{{ said.stdout }}\n", dest: "{{ ansible_facts.env.HOME }}/app.conf"}
    - file: {path: "{{ ansible_facts.env.HOME }}/data", state: directory}
    - lineinfile: {path: "{{ ansible_facts.env.HOME }}/app.conf", line: "workers: 4"}
    - stat: {path: /etc/hostname}
"#;

/// What a run took, in seconds.
struct Cost {
    wall: f64,
    cpu: f64,
}

pub(crate) async fn fabric(asked: &Asked, table: &mut Table) {
    let mut lab = Lab::start(json!({"type": "fabric", "fabfile": FABFILE, "tasks": ["up"]})).await;
    let tool = Tool::find("fabric1").expect("the peers have installed Fabric");
    fs::write(lab.path("fabfile.py"), FABFILE).unwrap();
    let hosts = lab.hosts.iter().map(|host| format!("{}:{}", host.address(), host.port()));
    let hosts = hosts.collect::<Vec<_>>().join(",");
    let alone = |lab: &Lab, more: &[&str]| {
        let mut fab = tool.command("fab");
        fab.args(["--disable-known-hosts", "-u", &lab.hosts[0].user(), "-H", &hosts, "-i"])
            .arg(lab.path("key"));
        lab.alone(fab.args(more).arg("up"), |said| assert_eq!(said.matches(SAID).count(), HOSTS, "{said}"))
    };
    let (mut cold, mut again, mut serial, mut parallel) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
    let mut first_output = Vec::new();
    for _ in 0..asked.runs {
        lab.restart().await;
        for costs in [&mut cold, &mut again] {
            let (cost, outputs) = lab.ours().await;
            assert!(outputs.len() == HOSTS && outputs.iter().all(|said| said.contains(SAID)), "{outputs:?}");
            costs.push(cost);
        }
        first_output.push(lab.time_until("Executing task"));
        serial.push(alone(&lab, &[]));
        parallel.push(alone(&lab, &["-P"]));
    }
    let work = "one command on 20 hosts";
    note(table, "fabric", &format!("{work}, peers just started"), &cold);
    note(table, "fabric", &format!("{work}, again"), &again);
    note(table, "fabric", &format!("{work}, `fab` alone"), &serial);
    note(table, "fabric", &format!("{work}, `fab -P` alone"), &parallel);
    table.at_most("fabric", "duration, as a share of `fab` alone", &[share(&again, &serial).wall], "", 0.5);
    table.at_most("fabric", "CPU, as a share of `fab` alone", &[share(&again, &serial).cpu], "", 0.5);
    table.at_most("fabric", "from `rscaler run` to the script's first output", &first_output, "s", 0.3);
    println!("   load average {}", load_average());
}

pub(crate) async fn ansible(asked: &Asked, table: &mut Table) {
    let mut lab = Lab::start(json!({"type": "ansible", "playbook": PLAYBOOK})).await;
    let tool = Tool::find("ansible").expect("the peers have installed Ansible");
    fs::write(lab.path("site.yml"), PLAYBOOK).unwrap();
    let line = |(number, host): (usize, &Host)| {
        format!("n{number:03} ansible_host={} ansible_port={}\n", host.address(), host.port())
    };
    fs::write(lab.path("hosts"), lab.hosts.iter().enumerate().map(line).collect::<String>()).unwrap();
    let (mut cold, mut again, mut alone) = (Vec::new(), Vec::new(), Vec::new());
    for _ in 0..asked.runs {
        lab.restart().await;
        for costs in [&mut cold, &mut again] {
            costs.push(lab.ours().await.0);
            lab.take_changes();
        }
        // Its connections stay open for a minute, but only runs with the same directory use them.
        let own = tempfile::tempdir().unwrap();
        let mut playbook = tool.command("ansible-playbook");
        playbook
            .args(["--forks", FORKS, "--user", &lab.hosts[0].user(), "--private-key"])
            .arg(lab.path("key"));
        playbook.arg("-i").arg(lab.path("hosts")).arg(lab.path("site.yml"));
        playbook.env("ANSIBLE_HOME", own.path()).env("ANSIBLE_PIPELINING", "true");
        playbook.env("ANSIBLE_HOST_KEY_CHECKING", "false");
        let options = "-o ControlMaster=auto -o ControlPersist=60s -o UserKnownHostsFile=/dev/null";
        playbook.env("ANSIBLE_SSH_ARGS", options);
        alone.push(lab.alone(&mut playbook, |_| ()));
        lab.take_changes();
    }
    let work = "a playbook of 6 tasks on 20 hosts";
    note(table, "ansible", &format!("{work}, peers just started"), &cold);
    note(table, "ansible", &format!("{work}, again"), &again);
    note(table, "ansible", &format!("{work}, `ansible-playbook` alone"), &alone);
    table.at_most(
        "ansible",
        "duration, as a share of `ansible-playbook` alone",
        &[share(&again, &alone).wall],
        "",
        1.0,
    );
    println!("   load average {}", load_average());
}

fn note(table: &mut Table, row: &'static str, work: &str, costs: &[Cost]) {
    table.note(row, work, &costs.iter().map(|cost| cost.wall).collect::<Vec<_>>(), "s");
    table.note(row, &format!("{work}: CPU"), &costs.iter().map(|cost| cost.cpu).collect::<Vec<_>>(), "s");
}

/// Our medians, divided by theirs.
fn share(ours: &[Cost], theirs: &[Cost]) -> Cost {
    let of = |part: fn(&Cost) -> f64| {
        let middle = |costs: &[Cost]| median(&costs.iter().map(part).collect::<Vec<_>>());
        middle(ours) / middle(theirs)
    };
    Cost { wall: of(|cost| cost.wall), cpu: of(|cost| cost.cpu) }
}

/// The newest environment with a tool.
struct Tool(PathBuf);

impl Tool {
    fn find(name: &str) -> Option<Tool> {
        let entries = fs::read_dir(python::home().ok()?).ok()?.flatten().map(|entry| entry.path());
        let is_it = |path: &PathBuf| {
            let found =
                path.file_name().and_then(|name| name.to_str()).and_then(|name| name.rsplit_once('-'));
            found.is_some_and(|(found, _)| found == name)
        };
        let newest =
            entries.filter(is_it).max_by_key(|path| path.metadata().and_then(|data| data.modified()).ok());
        newest.map(Tool)
    }

    /// Runs one of its programs. These don't start by themselves, because the environment has been moved.
    fn command(&self, program: &str) -> Command {
        let mut command = Command::new(python::interpreter(&self.0));
        command.arg(self.0.join("bin").join(program));
        command
    }
}

/// The hosts, a control plane that has run the action `work` on them, and files for the tool.
struct Lab {
    hosts: Vec<Host>,
    plane: Plane,
    files: tempfile::TempDir,
}

impl Lab {
    async fn start(mut action: Value) -> Lab {
        // Ansible copies files with SFTP.
        let setup = Setup { config: vec!["Subsystem sftp internal-sftp".into()], ..Setup::default() };
        let hosts: Vec<Host> = (0..HOSTS).map(|_| Host::start_as(setup.clone())).collect();
        let plane = Plane::start(3).await;
        fleet(&plane, &hosts, HOSTS).await;
        action["kind"] = json!("action");
        action["name"] = json!("work");
        action["timeout"] = json!("10m");
        plane.post("apply", json!([action])).await.unwrap();
        let files = tempfile::tempdir().unwrap();
        fs::write(files.path().join("key"), hosts[0].private_key()).unwrap();
        fs::set_permissions(files.path().join("key"), fs::Permissions::from_mode(0o600)).unwrap();
        let lab = Lab { hosts, plane, files };
        // This installs the tool and records the host keys.
        lab.ours().await;
        lab
    }

    fn path(&self, name: &str) -> PathBuf {
        self.files.path().join(name)
    }

    /// Restarts all peers, so that they have no connections.
    async fn restart(&mut self) {
        for place in 0..self.plane.peers.len() {
            self.plane.peers[place].stop();
            self.plane.peers[place].restart();
            self.plane.ready(place).await;
        }
        self.plane.voters(self.plane.peers.len()).await;
    }

    /// Runs the action. Returns the output of each task, too.
    async fn ours(&self) -> (Cost, Vec<String>) {
        let pids: Vec<u32> = self.plane.peers.iter().filter_map(|peer| peer.pid()).collect();
        let (before, began) = (Usage::of(&pids), Instant::now());
        let started = self.plane.post("clusters/fleet/run", json!({"action": "work"})).await.unwrap();
        let run = run_over(&self.plane, started["run"].as_u64().unwrap()).await;
        let wall = began.elapsed().as_secs_f64();
        tokio::time::sleep(REST).await;
        let cpu = Usage::of(&pids).since(before).cpu;
        let tasks = self.plane.get(&format!("tasks?run={}&limit={HOSTS}", run["id"])).await.unwrap();
        let mut outputs = Vec::new();
        for task in tasks["items"].as_array().unwrap() {
            let output = self.plane.get(&format!("tasks/{}/output", task["id"])).await.unwrap();
            outputs.push(output.as_str().unwrap_or_default().to_string());
        }
        assert_eq!(run["state"], "succeeded", "{run} {outputs:?}");
        (Cost { wall, cpu }, outputs)
    }

    /// Runs the action with the CLI. Returns the seconds until that prints `text`.
    fn time_until(&self, text: &str) -> f64 {
        let mut command = self.plane.cli_command(&["run", "--cluster", "fleet", "--action", "work", "--yes"]);
        let began = Instant::now();
        let mut cli = command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
        let mut first = None;
        for line in BufReader::new(cli.stdout.take().unwrap()).lines() {
            if line.unwrap().contains(text) {
                first.get_or_insert(began.elapsed());
            }
        }
        assert!(cli.wait().unwrap().success());
        first.unwrap().as_secs_f64()
    }

    /// Runs the tool alone. `check` gets its output.
    fn alone(&self, command: &mut Command, check: impl Fn(&str)) -> Cost {
        let own = [std::process::id()];
        let (before, began) = (Usage::of(&own), Instant::now());
        let output = command.current_dir(self.files.path()).output().unwrap();
        let cost = Cost { wall: began.elapsed().as_secs_f64(), cpu: Usage::of(&own).since(before).cpu };
        assert!(output.status.success(), "{output:?}");
        check(&String::from_utf8_lossy(&output.stdout));
        cost
    }

    /// Checks what the playbook has changed on the hosts, and undoes it.
    fn take_changes(&self) {
        for (number, host) in self.hosts.iter().enumerate() {
            let home = host.dir().join("home");
            let written = fs::read_to_string(home.join("app.conf")).unwrap();
            assert_eq!(written, format!("hello n{number:03}\nworkers: 4\n"));
            fs::remove_file(home.join("app.conf")).unwrap();
            fs::remove_dir(home.join("data")).unwrap();
        }
    }
}
