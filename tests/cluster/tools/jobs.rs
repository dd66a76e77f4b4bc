//! Jobs as people run them, with the real tools: their values, results, refs and users, and the end of their command.

use std::io::{BufRead, BufReader};
use std::process::Stdio;

use serde_json::{Value, json};

use crate::first_path::nodes;
use crate::tools::fabric_alone::text;
use crate::tools::projects::{refusal, serve, sh, write};
use crate::tools::rollouts::Logged;
use rscaler_test_support::hosts::{Host, profile};
use rscaler_test_support::plane::Plane;
use rscaler_test_support::sshd::Setup;

const SAY: &str = "sh $RSCALER_DIR/say";

fn apply(plane: &Plane, documents: &[Value]) {
    plane.apply(&documents.iter().map(Value::to_string).collect::<Vec<_>>().join("\n---\n"));
}

fn playbook(name: &str, hosts: &str, tasks: Value) -> Value {
    let playbook = json!([{"hosts": hosts, "gather_facts": false, "tasks": tasks}]);
    json!({"kind": "action", "name": name, "type": "ansible", "playbook": playbook.to_string(), "parallelism": 1})
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, clients, sudo"]
async fn a_result_reaches_each_kind_of_step_or_the_run_fails_and_names_it() {
    let fleet = Logged::start().await;
    let fabfile = format!(
        "from fabric.api import run\ndef use(release='none'):\n    run('{SAY} %s' % release, shell=False)"
    );
    apply(
        &fleet.plane,
        &[
            json!({"kind": "action", "name": "build", "type": "command", "script": "echo $RSCALER_NODE:", "result": "release"}),
            json!({"kind": "action", "name": "command", "type": "command", "script": format!("{SAY} $release"), "parallelism": 1}),
            json!({"kind": "action", "name": "fabric", "type": "fabric", "fabfile": fabfile, "tasks": ["use"], "fab": "one"}),
            playbook("ansible", "all", json!([{"raw": format!("{SAY} {{{{ release }}}}")}])),
        ],
    );
    let run = |from: &[&str], action: &str, to: &[&str]| {
        let steps = json!([{"action": "build", "target": {"nodes": from}}, {"action": action, "target": {"nodes": to}}]);
        apply(&fleet.plane, &[json!({"kind": "job", "name": "release", "steps": steps})]);
        let output = fleet.plane.cli(&["jobs", "run", "release"]);
        (output.status.success(), fleet.take(), text(&output))
    };
    for action in ["command", "fabric", "ansible"] {
        let (succeeds, logged, printed_text) = run(&["*00"], action, &["web01", "web02"]);
        assert_eq!((succeeds, logged.as_str()), (true, "web00:1 web00:2"), "{action}: {printed_text}");
        let (succeeds, logged, printed_text) = run(&["web00", "web01"], action, &["web02"]);
        assert!(
            !succeeds && logged.is_empty() && printed_text.contains("no result for `release`"),
            "{action}: {logged}: {printed_text}"
        );
    }
    assert_eq!(run(&["*"], "ansible", &["web01", "web02"]).1, "web01:1 web02:2", "each host has its own");

    let local = "from fabric.api import local\ndef use(): local('echo /srv/$release')";
    let chosen = playbook("chosen", "web01", json!([{"raw": format!("{SAY} {{{{ release }}}}")}]));
    apply(
        &fleet.plane,
        &[
            json!({"kind": "action", "name": "local", "type": "fabric", "fabfile": local, "tasks": ["use"]}),
            chosen,
            json!({"kind": "job", "name": "free", "cluster": "web", "steps": [{"action": "build", "target": "cluster"}, {"action": "chosen"}]}),
        ],
    );
    let (succeeds, _, printed_text) = run(&["web00", "web01"], "local", &["web02"]);
    assert!(!succeeds && printed_text.contains("no result for `release`"), "{printed_text}");
    let printed_text = text(&fleet.plane.cli(&["jobs", "run", "free"]));
    assert_eq!(fleet.take(), "web01:1", "also without a target: {printed_text}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, clients, sudo"]
async fn a_schedule_cleans_up_without_a_result_and_warns_if_one_replaces_a_default() {
    let fleet = Logged::start().await;
    let fabfile =
        format!("from fabric.api import run\ndef use(release='own'): run('{SAY} %s' % release, shell=False)");
    let parameters = json!([{"name": "release", "default": "stable"}]);
    apply(
        &fleet.plane,
        &[
            json!({"kind": "action", "name": "build", "type": "command", "script": "echo new", "result": "release"}),
            json!({"kind": "action", "name": "fail", "type": "command", "script": "false", "result": "release"}),
            json!({"kind": "action", "name": "command", "type": "command", "script": format!("{SAY} $release"), "parameters": parameters}),
            json!({"kind": "action", "name": "fabric", "type": "fabric", "fabfile": fabfile, "tasks": ["use"]}),
        ],
    );
    for (first, second, when, logged, warning) in [
        ("build", "command", "succeeded", "new0", "replaces the default of that parameter"),
        ("build", "fabric", "succeeded", "new0", "overrides any default"),
        ("fail", "command", "always", "stable0", "gets the default of `release` instead"),
        ("fail", "fabric", "failed", "own0", "this step runs without it"),
        ("fail", "command", "finally", "", "no result for `release`"),
    ] {
        let target = json!({"node": "web00"});
        let steps =
            json!([{"action": first, "target": target}, {"action": second, "target": target, "when": when}]);
        apply(
            &fleet.plane,
            &[json!({"kind": "schedule", "name": "nightly", "cron": "@yearly", "steps": steps})],
        );
        let printed_text = text(&fleet.plane.cli(&["schedules", "run", "nightly", "--wait"]));
        assert!(
            fleet.take() == logged && printed_text.contains(warning),
            "{second} when {when}: {printed_text}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, clients, sudo"]
async fn a_start_chooses_the_ref_the_tags_and_check_mode_for_itself_alone() {
    let fleet = Logged::start().await;
    let plane = &fleet.plane;
    let shop = fleet.plane.path("repository");
    for version in ["v1", "v2"] {
        let say = |word: &str| json!({"raw": format!("{SAY} {version}-{word}-"), "tags": [word]});
        let typed = json!({"assert": {"that": "n * 2 == 8 and not debug and ports[0] + 1 == 81"}});
        let site =
            json!([{"hosts": "web00", "gather_facts": false, "tasks": [typed, say("code"), say("config")]}]);
        write(&shop, &[("site.yml", &site.to_string())]);
        sh(
            &shop,
            &format!(
                "git init -qb main; git add .; git commit -qm {version}; git tag {version}; git update-server-info"
            ),
        );
    }
    let repository = format!("http://deploy@{}/.git", serve(shop, "a-long-token").await);
    plane.apply(&format!(
        "{{kind: secret, name: token, value: a-long-token}}\n---\n{{kind: project, name: site, repository: '{repository}', secret: token}}
---\n{{kind: action, name: site, type: ansible, project: site, path: site.yml, extra_vars: {{n: 4, debug: no, ports: [80]}}}}
---\n{{kind: action, name: backup, type: command, script: '{SAY} backup'}}
---\n{{kind: job, name: release, cluster: web, refs: ['v*'], steps: [{{action: backup, target: {{node: web02}}}}, {{action: site, target: cluster}}]}}"
    ));
    let run = |more: &[&str]| {
        let output = plane.cli(&[&["jobs", "run", "release"], more].concat());
        assert!(output.status.success(), "{more:?}: {}", text(&output));
        (fleet.take(), text(&output))
    };
    let (logged, printed_text) = run(&["--ref", "v1", "--tags", "config"]);
    assert!(
        logged == "backup2 v1-config-0" && printed_text.contains("no task for them: web01, web02"),
        "{logged}: {printed_text}"
    );
    assert_eq!(run(&[]).0, "backup2 v2-code-0 v2-config-0");
    assert_eq!(run(&["--check"]).0, "");
    let (logged, printed_text) = run(&["--dry-run"]);
    assert!(
        logged.is_empty()
            && printed_text.contains("step 2: site")
            && printed_text.contains("on web00, web01, web02"),
        "{printed_text}"
    );
    assert!(refusal(plane, &["jobs", "run", "release", "--ref", "main"]).contains("only these refs: v*"));
    assert!(
        refusal(plane, &["jobs", "run", "release", "--ref", "v9"])
            .contains("`v9` of project `site` can't be fetched")
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, clients, sudo"]
async fn a_script_that_chooses_its_hosts_needs_no_target_and_a_job_refuses_another() {
    let fleet = Logged::start().await;
    let plane = &fleet.plane;
    let say = format!("{SAY} on");
    let one = format!(
        "from fabric.api import env, run\ndef staging(): env.hosts.append('web02')\ndef deploy(): run('{say}', shell=False)"
    );
    let three = format!(
        "from fabric import task\n@task\ndef build(c): c.run('echo built$RSCALER_DIR.')\n@task(hosts=['web01'])\ndef deploy(c): c.run('{say}')"
    );
    apply(
        plane,
        &[
            json!({"kind": "action", "name": "one", "type": "fabric", "fabfile": one, "tasks": ["staging", "deploy"]}),
            json!({"kind": "action", "name": "three", "type": "fabric", "fabfile": three, "tasks": ["build", "deploy"]}),
            playbook("chosen", "web00", json!([{"raw": say}])),
            playbook("all", "all", json!([{"raw": say}])),
            json!({"kind": "job", "name": "release", "steps": [{"action": "one"}, {"action": "three"}, {"action": "chosen"}]}),
            json!({"kind": "job", "name": "aimed", "steps": [{"action": "one", "target": {"nodes": ["web00", "web01"]}}]}),
        ],
    );
    let printed_text = text(&plane.cli(&["jobs", "run", "release"]));
    assert!(fleet.take() == "on2 on1 on0" && printed_text.contains("built."), "{printed_text}");
    assert!(refusal(plane, &["run", "--action", "all"]).contains("every host of the fleet"));
    assert!(refusal(plane, &["jobs", "run", "aimed"]).contains("but `deploy` is for web02"));
    assert_eq!(fleet.take(), "");
    let printed_text = text(&plane.cli(&["run", "--node", "web00,web01", "--action", "one"]));
    assert!(fleet.take().is_empty() && printed_text.contains("the target is"), "{printed_text}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, clients, sudo"]
async fn sigterm_cancels_the_run_and_its_last_step_cleans_up() {
    let fleet = Logged::start().await;
    let steps = json!([{"action": "wait", "target": {"node": "web00"}}, {"action": "tidy", "target": {"node": "web00"}, "when": "finally"}]);
    apply(
        &fleet.plane,
        &[
            json!({"kind": "action", "name": "wait", "type": "command", "script": "echo begun; sleep 50"}),
            json!({"kind": "action", "name": "tidy", "type": "command", "script": format!("{SAY} tidied")}),
            json!({"kind": "job", "name": "release", "steps": steps}),
        ],
    );
    let mut command =
        fleet.plane.cli_command(&["jobs", "run", "release"]).stdout(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(command.stdout.take().unwrap()).lines();
    assert_eq!(lines.next().unwrap().unwrap(), "web00 | begun");
    rustix::process::kill_process(rustix::process::Pid::from_child(&command), rustix::process::Signal::TERM)
        .unwrap();
    assert!(!command.wait().unwrap().success());
    assert_eq!(fleet.take(), "tidied0");
    assert_eq!(fleet.plane.cli_json(&["runs", "list", "--job", "release"])[0]["state"], "cancelled");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, clients, sudo"]
async fn output_up_to_the_limit_arrives_whole() {
    let fleet = Logged::start().await;
    let fabfile = "from fabric import task\n@task\ndef count(c): print(*range(1, 500001), sep='\\n')";
    apply(
        &fleet.plane,
        &[
            json!({"kind": "action", "name": "count", "type": "fabric", "fabfile": fabfile, "tasks": ["count"]}),
        ],
    );
    let numbers = |arguments: &[&str]| {
        let printed = fleet.plane.cli_ok(arguments);
        printed.lines().filter(|line| line.rsplit(' ').next().unwrap().parse::<u32>().is_ok()).count()
    };
    assert_eq!(numbers(&["run", "--cluster", "web", "--", "seq 500000"]), 1_500_000);
    assert_eq!(numbers(&["run", "--node", "web00", "--action", "count"]), 500_000);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, clients, sudo"]
async fn an_action_logs_in_with_its_own_profile_and_never_as_root_if_it_asks_for_less() {
    let Some((host, user)) = Host::with_own_user(Setup::default(), "ALL=(ALL:ALL) ALL") else { return };
    let plane = Plane::start(1).await;
    let user = user.name;
    plane.apply(&(nodes(std::slice::from_ref(&host)) + &profile("app", &user, "key: {secret: key}")));
    let site = json!([{"hosts": "all", "gather_facts": false, "remote_user": user, "tasks": [{"raw": "echo as $(id -un)."}]}]);
    let fabfile = "from fabric import task\n@task\ndef who(c): c.run('echo as $(id -un).')";
    let run = |mut action: Value, login: Option<&str>| {
        (action["kind"], action["name"], action["ssh_profile"]) =
            ("action".into(), "who".into(), login.into());
        apply(&plane, &[action]);
        text(&plane.cli(&["run", "--node", "web00", "--action", "who"]))
    };
    let command = json!({"type": "command", "script": "echo as $(id -un)."});
    for action in [command.clone(), json!({"type": "fabric", "fabfile": fabfile, "tasks": ["who"]})] {
        let printed_text = run(action, Some("app"));
        assert!(printed_text.contains(&format!("as {user}.")), "{printed_text}");
    }
    assert!(plane.cli_ok(&["runs", "show", "1"]).contains("ssh_profile: app"), "an approver must see it");
    assert!(run(command, None).contains("as root."));
    let ansible = json!({"type": "ansible", "playbook": site.to_string()});
    let printed_text = run(ansible.clone(), Some("app"));
    assert!(printed_text.contains("changed=1"), "{printed_text}");
    let printed_text = run(ansible, None);
    assert!(
        printed_text.contains("changed=0") && printed_text.contains("give the action an `ssh_profile`"),
        "{printed_text}"
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, clients, sudo"]
async fn a_playbook_for_another_user_gets_a_warning_and_a_job_refuses_it() {
    let Some((host, user)) = Host::with_own_user(Setup::default(), "ALL=(ALL:ALL) ALL") else { return };
    let plane = Plane::start(1).await;
    plane.apply(&nodes(std::slice::from_ref(&host)));
    plane.apply(&profile("ops", &user.name, "key: {secret: key}"));
    let site =
        json!([{"hosts": "all", "gather_facts": false, "remote_user": "deploy", "tasks": [{"raw": "true"}]}]);
    apply(
        &plane,
        &[
            json!({"kind": "action", "name": "site", "type": "ansible", "playbook": site.to_string()}),
            json!({"kind": "job", "name": "site", "steps": [{"action": "site", "target": {"node": "web00"}}]}),
        ],
    );
    let printed_text = text(&plane.cli(&["run", "--node", "web00", "--action", "site"]));
    assert!(
        printed_text.contains("changed=1") && printed_text.contains("`remote_user: deploy`"),
        "{printed_text}"
    );
    let printed_text = text(&plane.cli(&["jobs", "run", "site"]));
    assert!(
        printed_text.contains("changed=0") && printed_text.contains("`remote_user: deploy`"),
        "{printed_text}"
    );
}
