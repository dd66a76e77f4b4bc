//! The tasks of a Fabric script run as often, in the order and on the hosts that they do with `fab` alone.

use serde_json::{Value, json};

use crate::tools::fabric::all_ended;
use crate::tools::fabric_alone::{Fleet, ON_WEB, text};
use crate::tools::projects::{sh, write};

/// Whether people start a script with `--hosts`.
const WITH_HOSTS: bool = true;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, clients, sudo"]
async fn a_project_runs_its_tasks_where_and_as_often_as_fab_does() {
    let fleet = Fleet::start().await;
    let project = fleet.push("choosing");
    // The last value says how many lines each host gets.
    for (fabric, tasks, with_hosts, succeeds, lines) in [
        ("fabric1", &["mark", "check", "mark"][..], WITH_HOSTS, false, [2, 2, 0]),
        ("fabric1", &["layout", "release"], !WITH_HOSTS, true, [2, 0, 2]),
        ("fabric1", &["spread", "staging", "mark", "fall_back", "mark"], !WITH_HOSTS, true, [0, 2, 2]),
        ("fabric1", &["drain", "report"], WITH_HOSTS, true, [1, 1, 4]),
        ("fabric3", &["migrate", "staging", "deploy"], !WITH_HOSTS, true, [0, 0, 2]),
        ("fabric3", &["build --hosts=", "configure", "deploy"], !WITH_HOSTS, true, [0, 0, 2]),
    ] {
        let (output, arrived) = fleet.run_in_project(fabric, "fabfile.py", tasks, with_hosts);
        assert_eq!(output.status.success(), succeeds, "{tasks:?}: {}", text(&output));
        let (alone, arrived_alone) = fleet.run_alone(fabric, &project, tasks, with_hosts);
        assert_eq!(alone.status.success(), succeeds, "{tasks:?} alone: {}", text(&alone));
        assert_eq!(arrived, arrived_alone, "{tasks:?}: {}", text(&output));
        assert_eq!(
            arrived.map(|files| files.values().flat_map(|text| text.lines()).count()),
            lines,
            "{tasks:?}"
        );
    }

    let (output, arrived) = fleet.run_in_project("fabric1", "fabfile.py", &["by_path"], WITH_HOSTS);
    assert_eq!(arrived.map(|files| files.len()), [1, 1, 0], "{}", text(&output));

    // These would reach other hosts with `--hosts` than without it.
    for (fabric, tasks, why) in [
        ("fabric1", ["migrate", "mark"], "it is not clear where `mark` is to run"),
        ("fabric3", ["configure", "deploy"], "the script's setting `host`"),
    ] {
        let (output, [first, second, _]) = fleet.run_in_project(fabric, "fabfile.py", &tasks, WITH_HOSTS);
        assert!(!output.status.success() && text(&output).contains(why), "{}", text(&output));
        assert!(first.is_empty() && second.is_empty(), "{tasks:?}");
    }
}

const ONCE: &str = "
from fabric.api import run, runs_once

@runs_once
def migrate():
    run('echo migrated')

STEPS = [migrate]

def listed():
    for step in STEPS:
        step()

def hidden():
    globals()['mig' + 'rate']()
";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, clients, sudo"]
async fn hosts_that_run_side_by_side_never_repeat_what_runs_once() {
    let fleet = Fleet::start().await;
    for (task, count, expected_text) in
        [("listed", 1, "runs once for all hosts"), ("hidden", 0, "has `@runs_once`")]
    {
        let action =
            json!({"kind": "action", "name": "work", "type": "fabric", "fabfile": ONCE, "tasks": [task]});
        fleet.plane.apply(&action.to_string());
        let output = text(&fleet.plane.cli(&ON_WEB));
        assert!(
            output.matches("out: migrated").count() == count && output.contains(expected_text),
            "{output}"
        );
    }
}

const FAILING: &str = "
from fabric.api import env, run, serial

@serial
def deploy():
    run('echo reached %s; cd $RSCALER_DIR; test -e tried || { touch tried; test %s = web00; }' % (env.host, env.host), shell=False)
";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, clients, sudo"]
async fn no_host_has_succeeded_if_the_one_fab_for_all_has_failed() {
    let fleet = Fleet::start().await;
    let plane = &fleet.plane;
    let shop = fleet.plane.path("shop");
    let files = [
        ("fabfile.py", FAILING),
        ("pyproject.toml", "[project]\ndependencies = ['requests']\n"),
        (".gitignore", "settings.json\n"),
        ("settings.json", "{}"),
    ];
    write(&shop, &files);
    sh(&shop, "git init -q");
    let pushed = text(&plane.cli(&["projects", "push", "shop", shop.to_str().unwrap()]));
    assert!(pushed.contains("ignores: settings.json.") && pushed.contains("left out .git"), "{pushed}");

    // In reverse order the script fails on its first host. With `parallelism`, it is `@serial` that makes one `fab` run for all.
    for (run, more, expected) in [
        ("1", "", json!([[null, "failed"]])),
        ("3", ", parallelism: 2", json!([["web00", "failed"], ["web01", "failed"]])),
    ] {
        fleet.forget("tried");
        plane.apply(&format!(
            "{{kind: action, name: work, type: fabric, project: shop, path: fabfile.py, tasks: [deploy], order: -name{more}}}"
        ));
        let output = text(&plane.cli(&ON_WEB));
        assert!(output.contains("out: reached web01") && !output.contains("reached web00"), "{output}");
        assert!(output.contains("the packages of pyproject.toml are not installed"), "{output}");
        let tasks = plane.get(&format!("tasks?run={run}")).await.unwrap();
        let tasks = tasks["items"].as_array().unwrap().iter();
        let mut states: Vec<Value> = tasks.map(|task| json!([task["node"], task["state"]])).collect();
        states.sort_by_key(Value::to_string);
        assert_eq!(json!(states), expected, "{output}");

        let again = plane.cli_ok(&["runs", "retry", run, "--failed"]);
        let tasks = all_ended(plane, &again.trim().parse().unwrap()).await;
        let output_of = |task: &Value| plane.cli_ok(&["tasks", "output", &task["id"].to_string()]);
        let output: String = tasks.iter().map(output_of).collect();
        assert_eq!(output.matches("out: reached").count(), 2, "{output}");
        assert!(tasks.iter().all(|task| task["state"] == "succeeded"), "{tasks:?}");
    }
}
