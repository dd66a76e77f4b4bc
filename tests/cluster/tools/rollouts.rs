//! Each field of a rollout holds for each type of action, or is refused before the first command. The hosts write to one log.

use std::fs;
use std::path::PathBuf;

use serde_json::{Value, json};

use crate::first_path::nodes;
use crate::tools::fabric_alone::{ON_WEB, text};
use crate::tools::projects::write;
use rscaler_test_support::hosts::Host;
use rscaler_test_support::plane::Plane;
use rscaler_test_support::sshd::Setup;

const ONE_AT_A_TIME: &str = "+0 -0 +1 -1 +2 -2";

/// The cluster `web` of three hosts, and a script `work`. On host 0 it logs `+0` when it begins, and `-0` if it succeeds.
pub(crate) struct Logged {
    pub(crate) plane: Plane,
    pub(crate) hosts: [Host; 3],
    log: PathBuf,
}

impl Logged {
    pub(crate) async fn start() -> Logged {
        let setup = || Setup { config: vec!["Subsystem sftp internal-sftp".into()], ..Setup::default() };
        let hosts = [(); 3].map(|()| Host::start_as(setup()));
        let plane = Plane::start(1).await;
        let log = plane.path("log");
        // A project turns on the newest feature level at once.
        plane.apply(&format!("{}---\n{{kind: project, name: shop}}", nodes(&hosts)));
        for (number, host) in hosts.iter().enumerate() {
            let dir = host.dir().display();
            let log = log.display();
            host.write("say", &format!("echo \"$1\"{number} >>{log}"));
            host.write(
                "work",
                &format!("sh {dir}/say +; sleep 0.2; test ! -e {dir}/broken && sh {dir}/say -"),
            );
        }
        Logged { plane, hosts, log }
    }

    /// What the hosts have logged since the last call.
    pub(crate) fn take(&self) -> String {
        let logged = fs::read_to_string(&self.log).unwrap_or_default();
        let _ = fs::remove_file(&self.log);
        logged.split_whitespace().collect::<Vec<_>>().join(" ")
    }

    pub(crate) fn push(&self, files: &[(&str, &str)]) {
        let folder = self.plane.path("shop");
        write(&folder, files);
        self.plane.cli_ok(&["projects", "push", "shop", folder.to_str().unwrap()]);
    }

    /// Runs an action with further fields, while the work fails on the `broken` hosts. Returns its success, the log, and what it said.
    fn run(&self, action: &Value, fields: Value, broken: &[usize]) -> (bool, String, String) {
        let mut action = action.clone();
        let common = json!({"kind": "action", "name": "work"});
        action
            .as_object_mut()
            .unwrap()
            .extend([common, fields].iter().flat_map(|part| part.as_object().unwrap().clone()));
        fs::write(self.plane.path("action.json"), action.to_string()).unwrap();
        let mut output = self.plane.cli(&["apply", "-f", self.plane.path("action.json").to_str().unwrap()]);
        if output.status.success() {
            broken.iter().for_each(|host| self.hosts[*host].write("broken", ""));
            output = self.plane.cli(&ON_WEB);
            broken.iter().for_each(|host| fs::remove_file(self.hosts[*host].dir().join("broken")).unwrap());
        }
        (output.status.success(), self.take(), text(&output))
    }

    fn expect(&self, action: &Value, fields: Value, broken: &[usize], order: &str) {
        let (succeeds, logged, printed) = self.run(action, fields.clone(), broken);
        assert_eq!((succeeds, logged.as_str()), (broken.is_empty(), order), "{action} {fields}: {printed}");
    }

    fn expect_refusal(&self, action: &Value, fields: Value, words: &[&str]) {
        let (succeeds, logged, printed) = self.run(action, fields.clone(), &[]);
        let is_explained = words.iter().all(|word| printed.contains(word));
        assert!(!succeeds && logged.is_empty() && is_explained, "{action} {fields}: {logged}: {printed}");
    }

    fn expect_warning(&self, action: &Value, fields: Value, order: &str, warning: &str) {
        let (succeeds, logged, printed) = self.run(action, fields.clone(), &[]);
        let is_warned = printed.lines().any(|line| line.contains("warning") && line.contains(warning));
        assert!(succeeds && logged == order && is_warned, "{action} {fields}: {logged}: {printed}");
    }

    /// The five fields of an action that has a task for each host.
    fn expect_all_fields(&self, action: &Value) {
        self.expect(action, json!({"parallelism": 1}), &[], ONE_AT_A_TIME);
        let (succeeds, logged, printed) = self.run(action, json!({"batch": 2}), &[]);
        assert!(
            succeeds && logged.len() == ONE_AT_A_TIME.len() && logged.ends_with("+2 -2"),
            "{logged}: {printed}"
        );
        self.expect(action, json!({"canary": 1}), &[0], "+0");
        self.expect(action, json!({"batch": 1}), &[1], "+0 -0 +1");
        self.expect(action, json!({"health": HEALTH, "batch": 1}), &[], CHECKED);
        self.expect(action, json!({"max_failures": "50%", "parallelism": 1}), &[0, 1], "+0 +1");
    }
}

const WORK: &str = "sh $RSCALER_DIR/work";
const HEALTH: &str = "sh $RSCALER_DIR/say ok";
const CHECKED: &str = "+0 -0 ok0 +1 -1 ok1 +2 -2 ok2";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, clients, sudo"]
async fn commands_and_copies_follow_each_field() {
    let fleet = Logged::start().await;
    fleet.expect_all_fields(&json!({"type": "command", "script": WORK}));
    let twice = json!({"type": "command", "script": format!("{WORK}; {WORK}"), "batch": 1});
    fleet.expect(&twice, json!({}), &[0], "+0");
    fleet.expect(&twice, json!({"strict": false}), &[0], "+0 +0");
    fleet.expect(&twice, json!({"max_failures": "100%"}), &[0, 1, 2], "+0 +1 +2");
    assert!(
        !fleet
            .plane
            .cli(&["run", "--cluster", "web", "--batch", "1", "--", "false; sh $RSCALER_DIR/say +; false"])
            .status
            .success()
    );
    assert_eq!(fleet.take(), "+0");

    // A copy runs no script of ours. It fails on each host, and the states of its tasks show where it began.
    fleet.plane.apply("{kind: file, name: conf, content: x}");
    let copy = json!({"type": "copy", "file": "conf", "to": fleet.plane.path("conf")});
    fleet.expect(&copy, json!({"health": HEALTH, "parallelism": 1}), &[], "ok0 ok1 ok2");
    for (fields, printed) in [
        (json!({"canary": 1}), "failed on 1 of 3, was not begun on 2"),
        (json!({"batch": 2}), "failed on 2 of 3, was not begun on 1"),
        (json!({"parallelism": 1, "max_failures": "50%"}), "failed on 2 of 3, was not begun on 1"),
    ] {
        fleet.expect_refusal(
            &json!({"type": "copy", "file": "conf", "to": "/dev/null/conf"}),
            fields,
            &[printed],
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, puppet, clients, sudo"]
async fn puppet_follows_each_field() {
    let manifest = format!("exec {{ 'work': command => '{WORK}', provider => shell }}");
    Logged::start().await.expect_all_fields(&json!({"type": "puppet", "manifest": manifest, "sudo": false}));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, clients, sudo"]
async fn a_playbook_follows_parallelism_and_ignores_no_other_field_silently() {
    let fleet = Logged::start().await;
    let playbook = json!([{"hosts": "all", "gather_facts": false, "tasks": [{"raw": WORK}]}]);
    let action = json!({"type": "ansible", "playbook": playbook.to_string()});
    fleet.expect(&action, json!({"parallelism": 1}), &[], ONE_AT_A_TIME);
    for fields in [json!({"canary": 1}), json!({"health": HEALTH})] {
        fleet.expect_refusal(&action, fields, &["`serial`"]);
    }
    fleet.expect_warning(&action, json!({"batch": 1}), ONE_AT_A_TIME, "`serial`");
    let step = "{action: work, target: cluster}";
    fleet.plane.apply(&format!("{{kind: job, name: strict, cluster: web, steps: [{step}]}}"));
    let printed = text(&fleet.plane.cli(&["jobs", "run", "strict"]));
    assert_eq!(fleet.take(), ONE_AT_A_TIME, "{printed}");

    // The hosts of a batch finish their play, and the next batch does not begin.
    let tasks = json!([{"raw": WORK}, {"raw": HEALTH}]);
    let playbook = json!([{"hosts": "all", "gather_facts": false, "tasks": tasks}]);
    let action = json!({"type": "ansible", "playbook": playbook.to_string(), "batch": 2, "parallelism": 1});
    fleet.expect(&action, json!({}), &[0], "+0 +1 -1 ok1");
    fleet.expect(&action, json!({"max_failures": "50%"}), &[0], "+0 +1 -1 ok1 +2 -2 ok2");

    fleet.push(&[("site.yml", &playbook.to_string()), ("hosts", "[web]\nweb00\nweb01\n")]);
    let listed = json!({"type": "ansible", "project": "shop", "path": "site.yml", "inventory": ["hosts"]});
    fleet.expect_refusal(&listed, json!({}), &["inventory does not have web02"]);
    fleet.plane.apply("{kind: job, name: in-turns, cluster: web, batch: 1, steps: [{action: work}]}");
    let printed = text(&fleet.plane.cli(&["jobs", "run", "in-turns"]));
    assert!(fleet.take().is_empty() && printed.contains("inventory does not have web02"), "{printed}");
}

const FABRIC_1: &str = r#"
from fabric.api import env, execute, local, parallel, roles, run, runs_once, serial, settings
env.roledefs = {"front": ["web00", "web01", "web02"]}
def work():
    run("sh $RSCALER_DIR/work", shell=False)
@serial
def in_turn():
    work()
@parallel
def at_once():
    work()
@runs_once
def migrate():
    work()
@roles("front")
def update():
    work()
def by_role():
    execute(update)
def by_name():
    for host in env.roledefs["front"]:
        with settings(host_string=host):
            work()
def upload():
    env.update(release="r42")
    local("ssh %(host_string)s 'sh $RSCALER_DIR/work'" % env)
def nothing():
    pass
"#;

const FABRIC_3: &str = r#"
from fabric import Connection, task
@task
def work(c):
    c.run("sh $RSCALER_DIR/work")
@task(pre=[work])
def after(c):
    pass
@task(hosts=["web01"])
def second(c):
    work(c)
@task
def reload(c):
    work(c)
    Connection("web02").run("true")
"#;

fn project(path: &str, tasks: &[&str]) -> Value {
    json!({"type": "fabric", "project": "shop", "path": path, "tasks": tasks})
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, clients, sudo"]
async fn a_fab_for_each_host_follows_each_field_and_keeps_the_care_of_fab_alone() {
    let fleet = Logged::start().await;
    fleet.push(&[("one.py", FABRIC_1), ("three.py", FABRIC_3)]);
    let of_project = project("one.py", &["in_turn"]);
    let inline = json!({"type": "fabric", "fabfile": FABRIC_1, "tasks": ["work"]});
    let mut each = project("three.py", &["work"]);
    each["fab"] = "each".into();
    for action in [&of_project, &inline, &each] {
        fleet.expect_all_fields(action);
        fleet.expect(action, json!({"health": HEALTH}), &[], CHECKED);
        fleet.expect(action, json!({"canary": 1}), &[1], "+0 -0 +1");
        fleet.expect(action, json!({"batch": 2}), &[0], "+0");
        fleet.expect(action, json!({"parallelism": 1}), &[0], "+0");
    }
    fleet.expect(&each, json!({"max_failures": "0%"}), &[0], "+0");
    assert!(
        fleet
            .run(&inline, json!({}), &[])
            .2
            .contains("they run side by side; with `fab: one` they take turns")
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, clients, sudo"]
async fn one_fab_runs_host_by_host_and_refuses_what_it_can_not_follow() {
    let fleet = Logged::start().await;
    let one = |tasks: &[&str]| json!({"type": "fabric", "fabfile": FABRIC_1, "tasks": tasks, "fab": "one"});
    fleet.expect(&one(&["work"]), json!({"max_failures": "0%"}), &[1], "+0 -0 +1");
    fleet.expect(&one(&["upload", "nothing"]), json!({}), &[], ONE_AT_A_TIME);
    let (succeeds, logged, printed) = fleet.run(&one(&["at_once"]), json!({"parallelism": 1}), &[]);
    let words: Vec<&str> = logged.split(' ').collect();
    assert!(
        succeeds && words.len() == 6 && words.chunks(2).all(|pair| pair[0][1..] == pair[1][1..]),
        "{logged}: {printed}"
    );
    for fields in
        [json!({"batch": 1}), json!({"canary": 1}), json!({"health": HEALTH}), json!({"max_failures": "50%"})]
    {
        fleet.expect_refusal(&one(&["work"]), fields, &["`fab: each`"]);
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, clients, sudo"]
async fn a_script_that_conflicts_with_a_rollout_ends_before_it_goes_beyond_the_canary() {
    let fleet = Logged::start().await;
    fleet.push(&[("one.py", FABRIC_1), ("three.py", FABRIC_3)]);
    for (action, why) in [
        (project("one.py", &["by_role"]), "executes `update` on hosts that it chooses itself"),
        (project("one.py", &["work", "migrate"]), "`migrate` runs once for all hosts"),
        (project("three.py", &["after"]), "`work` runs once for all hosts"),
    ] {
        fleet.expect_refusal(&action, json!({"canary": 1, "fab": "each"}), &[why, "`canary`"]);
    }
    fleet.expect_refusal(&project("one.py", &["by_role"]), json!({"canary": 1}), &["executes `update`"]);
    fleet.expect_refusal(
        &project("one.py", &["in_turn"]),
        json!({"fab": "each"}),
        &["`@serial`", "`fab: each`"],
    );
    let idle_canary = json!({"canary": 1, "parallelism": 2, "fab": "each"});
    fleet.expect_refusal(&project("three.py", &["second"]), idle_canary, &["web00 is a canary"]);
    let (succeeds, logged, printed) = fleet.run(&project("one.py", &["by_name"]), json!({"canary": 1}), &[]);
    assert!(!succeeds && logged == "+0 -0" && printed.contains("turns to web01"), "{logged}: {printed}");
    fleet.expect_refusal(
        &project("three.py", &["work", "second"]),
        json!({}),
        &["`work` names no hosts", "without a target"],
    );
    let (_, logged, printed) = fleet.run(&project("three.py", &["second"]), json!({}), &[]);
    assert!(logged == "+1 -1" && printed.contains("no task for them: web00, web02"), "{logged}: {printed}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, clients, sudo"]
async fn a_questionable_script_is_refused_before_it_repeats_or_misplaces_its_work() {
    let fleet = Logged::start().await;
    let appending = format!("{FABRIC_1}env.hosts.append('web02')\n");
    fleet.push(&[("one.py", FABRIC_1), ("three.py", FABRIC_3), ("appending.py", &appending)]);
    fleet.expect_refusal(&project("three.py", &["reload"]), json!({}), &["may be meant to be local"]);
    fleet.expect_refusal(&project("three.py", &["second", "work"]), json!({}), &["names no hosts"]);
    let migrating = project("one.py", &["nothing", "migrate"]);
    for fields in [json!({"canary": 1}), json!({"max_failures": "50%"})] {
        fleet.expect_refusal(&migrating, fields, &["`migrate` runs once for all hosts"]);
    }
    fleet.expect(&migrating, json!({}), &[], "+0 -0");
    fleet.plane.apply("{kind: job, name: in-turns, cluster: web, batch: 1, steps: [{action: work}]}");
    let printed = text(&fleet.plane.cli(&["jobs", "run", "in-turns"]));
    assert!(fleet.take().is_empty() && printed.contains("would run in each batch"), "{printed}");

    fleet.plane.apply("{kind: cluster, name: db}");
    fleet.plane.cli_ok(&["patch", "host", "web02", "cluster=db"]);
    fleet.expect_refusal(&project("appending.py", &["work"]), json!({}), &["is for web02"]);
}
