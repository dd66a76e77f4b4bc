//! The cluster owns its application: releases, balancers, health and work.
#![allow(clippy::unwrap_used)]

use std::collections::BTreeMap;
use std::sync::Arc;

use super::scaling_test::{deploy, desired, do_task, driver, nodes, open, policy, set_desired};
use crate::testing::*;
use rscaler_command::{Command, EndingResult, MachineSeen, MachineState, PolicyReadings, Progress, Reply};
use rscaler_model::*;

/// An action whose summary is its name.
pub(crate) fn put_command(driver: &mut Driver, action: &str, parameter: Option<&str>) {
    let spec = command(|spec| {
        if let ActionKind::Command(command) = &mut spec.kind {
            command.script = Value::Inline(action.to_string());
        }
        spec.parameters
            .extend(parameter.map(|name| Parameter { name: name.to_string(), ..Parameter::default() }));
        spec.timeout = secs(3600);
    });
    driver.put(action, Spec::Action(Arc::new(spec)));
}

pub(crate) fn put_policy(driver: &mut Driver, change: impl FnOnce(&mut ScalingPolicy)) {
    let policy = policy(|policy| {
        (policy.min, policy.rules) = (0, Vec::new());
        change(policy);
    });
    driver.put("web", policy);
}

/// A cluster of machines, the node `lb` beside it, and the job `release`, which migrates on `lb` and installs on the cluster.
pub(crate) fn cluster_of(machines: u32, change: impl FnOnce(&mut ScalingPolicy)) -> Driver {
    let mut driver = driver();
    driver.put("edge", cluster());
    driver.put("lb", node("edge"));
    for (action, parameter) in
        [("install", Some("version")), ("migrate", None), ("balance", None), ("dns", Some("verb"))]
    {
        put_command(&mut driver, action, parameter);
    }
    let steps =
        vec![step("migrate", Target::Named(name("lb")), |_| ()), step("install", Target::Cluster, |_| ())];
    let parameters = vec![Parameter { name: "version".to_string(), ..Parameter::default() }];
    driver.put("release", job(|job| (job.is_release, job.steps, job.parameters) = (true, steps, parameters)));
    put_policy(&mut driver, change);
    set_desired(&mut driver, machines);
    work(&mut driver, "nothing");
    driver
}

/// Lets the action `add` take its machines from these hosts.
pub(crate) fn use_pool(driver: &mut Driver, hosts: Vec<String>) {
    let supply = Supply::Pool { hosts, start: None, stop: None };
    let profile = MachineProfile { supply, node: None, sudo: false, env: BTreeMap::new(), timeout: secs(5) };
    driver.put("spare", Spec::MachineProfile(Box::new(profile)));
    let mut action = Action { timeout: secs(3600), ..deploy(&[]).get::<Action>().unwrap().clone() };
    if let ActionKind::DeployNode(deploy) = &mut action.kind {
        deploy.source = MachineSource::Profile(name("spare"));
    }
    driver.put("add", Spec::Action(Arc::new(action)));
}

pub(crate) fn balanced(policy: &mut ScalingPolicy) {
    policy.balancers = vec![step("balance", Target::Named(name("lb")), |_| ())];
}

pub(crate) fn start_release(driver: &mut Driver, version: &str) -> RunId {
    let with = [("version".to_string(), Argument::Text(version.to_string()))].into();
    let Ok(Reply::Run(run)) = driver.apply(start_job("release", |start| start.with = with)) else {
        panic!("it is refused")
    };
    run
}

/// A task with its node, its values, and what it is told about machines.
pub(crate) fn describe(driver: &Driver, (task, what, node): &(u64, String, String)) -> String {
    let task = driver.task(*task);
    let values = driver
        .state
        .arguments_of(task)
        .into_values()
        .map(|argument| if let Argument::Text(text) = argument { text } else { String::new() });
    let context = driver.state.context_of(task).into_iter();
    let variables = context
        .filter(|(name, _)| node == "lb" && matches!(*name, "RSCALER_MEMBERS" | "RSCALER_MACHINE_ADDRESS"));
    let parts = values.chain(variables.map(|(_, value)| format!("[{}]", value.replace('\n', ", "))));
    [format!("{node}: {what}")].into_iter().chain(parts).collect::<Vec<_>>().join(" ")
}

/// Does all tasks of five seconds, except those whose description has the words `left`. Returns the descriptions.
pub(crate) fn work(driver: &mut Driver, left: &str) -> Vec<String> {
    let mut done = Vec::new();
    for _ in 0..5 {
        while let Some(task) = open(driver).into_iter().find(|task| !describe(driver, task).contains(left)) {
            done.push(describe(driver, &task));
            do_task(driver, &task);
        }
        driver.pass(1000);
    }
    driver.restart();
    done
}

pub(crate) fn fail(driver: &mut Driver, words: &str) {
    let (task, ..) = open(driver).into_iter().find(|task| describe(driver, task).contains(words)).unwrap();
    driver.carry_out(task, EndingResult::Failed);
}

pub(crate) fn only(done: &[String], words: &str) -> Vec<String> {
    done.iter().filter(|line| line.contains(words)).cloned().collect()
}

/// Reports that an expression has these results, and that all nodes were just measured. An empty name stands for the cluster.
pub(crate) fn read(driver: &mut Driver, purpose: Purpose, values: &[(&str, f64)]) {
    read_with(driver, purpose, values, |_, now| DataStatus::Measured(now));
}

pub(crate) fn read_with(
    driver: &mut Driver,
    purpose: Purpose,
    values: &[(&str, f64)],
    status: impl Fn(&str, Timestamp) -> DataStatus,
) {
    driver.pass(1000);
    let values = values.iter().map(|(node, value)| (Name::new(node).ok(), vec![*value])).collect();
    let at = driver.state.clock().wall;
    let measured = if matches!(purpose, Purpose::Rule(_)) { Vec::new() } else { nodes(driver) };
    let data_statuses = measured.into_iter().map(|node| (Some(name(&node)), status(&node, at)));
    let readings = PolicyReadings {
        cluster: name("web"),
        version: driver.state.expressions_of(&name("web")).unwrap().version,
        at,
        results: [(purpose, Ok(values))].into(),
        unmatched: BTreeMap::new(),
        data_statuses: [(purpose, data_statuses.collect())].into(),
        without_series: Default::default(),
    };
    driver.apply(Command::ReadPolicy(Box::new(readings))).unwrap();
}

pub(crate) fn see(driver: &mut Driver, node: &str, state: MachineState) {
    let seen = MachineSeen { node: name(node), instance: format!("i-{node}"), state, reason: String::new() };
    driver.apply(Command::SeeMachines(vec![seen])).unwrap();
}

#[test]
fn a_new_machine_gets_the_last_successful_release_before_it_serves_and_no_step_on_other_nodes() {
    let mut driver = cluster_of(0, |_| ());
    let run = start_release(&mut driver, "2");
    assert_eq!(
        (work(&mut driver, "nothing"), driver.run_state(run)),
        (vec!["lb: migrate 2".to_string()], RunState::Succeeded)
    );
    start_release(&mut driver, "3");
    fail(&mut driver, "migrate");
    set_desired(&mut driver, 1);
    assert_eq!(work(&mut driver, "nothing")[2..], ["web-1: install 2", "web-1: put the node into service"]);
    driver.try_delete(Kind::Job, "release").unwrap();
    set_desired(&mut driver, 2);
    assert_eq!(only(&work(&mut driver, "nothing"), "install"), [""; 0]);
}

#[test]
fn a_release_that_comes_while_a_machine_is_set_up_reaches_it_before_it_serves() {
    let mut driver = cluster_of(1, |_| ());
    start_release(&mut driver, "1");
    set_desired(&mut driver, 2);
    assert_eq!(only(&work(&mut driver, "web-1: install"), "web-2").len(), 2, "it waits for the release");
    assert_eq!(work(&mut driver, "web-2: install"), ["web-1: install 1"]);
    start_release(&mut driver, "2");
    let done = work(&mut driver, "nothing");
    assert_eq!(
        only(&done, "web-2"),
        ["web-2: install 1", "web-2: install 2", "web-2: put the node into service"]
    );
    assert_eq!(only(&done, "web-1"), ["web-1: install 2"]);
}

#[test]
fn a_paused_release_holds_back_no_machine_and_one_that_it_has_missed_catches_up_or_is_replaced() {
    for succeeds in [true, false] {
        let mut driver = cluster_of(1, |_| ());
        let run = start_release(&mut driver, "2");
        work(&mut driver, "install");
        driver.apply(Command::PauseRun { run, paused: true }).unwrap();
        set_desired(&mut driver, 2);
        work(&mut driver, "install");
        assert!(driver.state.is_set_up(&name("web-2")));
        driver.apply(Command::PauseRun { run, paused: false }).unwrap();
        work(&mut driver, "web-2: install");
        if succeeds {
            start_release(&mut driver, "3");
            assert_eq!(
                only(&work(&mut driver, "nothing"), "web-2"),
                ["web-2: install 2", "web-2: install 3"]
            );
        } else {
            fail(&mut driver, "web-2: install 2");
            assert_eq!(only(&work(&mut driver, "nothing"), "install"), ["web-3: install 2"]);
            assert_eq!(nodes(&driver), ["web-1", "web-3"]);
        }
    }
}

#[test]
fn a_machine_that_fails_the_release_never_serves_and_the_policy_says_why() {
    let mut driver = cluster_of(0, balanced);
    start_release(&mut driver, "2");
    set_desired(&mut driver, 1);
    work(&mut driver, "install");
    fail(&mut driver, "install");
    assert_eq!(work(&mut driver, "nothing"), ["web-1: delete the node and its machine"]);
    let failure = driver.state.scaling(&name("web")).unwrap().failure.clone().unwrap();
    assert!(failure.reason.contains("did not get the release"), "{failure:?}");
}

#[test]
fn balancers_get_the_whole_list_until_they_take_it_and_only_then_is_a_machine_deleted() {
    let mut driver = cluster_of(2, balanced);
    set_desired(&mut driver, 1);
    assert_eq!(work(&mut driver, "balance"), ["web-1: take the node out of service"]);
    fail(&mut driver, "balance");
    driver.pass(10_000);
    assert!(driver.state.balancing_failure(&name("web")).is_some());
    assert_eq!(
        work(&mut driver, "nothing"),
        ["lb: balance [web-2 web-2.example]", "web-1: delete the node and its machine"]
    );
    assert_eq!(driver.state.balancing_failure(&name("web")), None);
    see(&mut driver, "web-2", MachineState::Gone);
    assert_eq!(
        only(&work(&mut driver, "nothing"), "balance"),
        ["lb: balance []", "lb: balance [web-1 web-1.example]"]
    );
}

#[test]
fn steps_on_other_nodes_run_at_every_kind_of_end() {
    let with_dns = |spec: Spec, verb: &str| {
        let mut action = spec.get::<Action>().unwrap().clone();
        let with = [("verb".to_string(), Argument::Text(verb.to_string()))].into();
        let (ActionKind::DeployNode(DeployNodeAction { steps, .. })
        | ActionKind::RemoveNode(RemoveNodeAction { steps, .. })) = &mut action.kind
        else {
            unreachable!()
        };
        steps[0].target = Some(Target::Named(name("lb")));
        steps[0].with = with;
        Spec::Action(Arc::new(action))
    };
    let steps = vec![name("dns").into(), name("tidy").into()];
    let removal =
        RemoveNodeAction { choose: Choose::Oldest, steps, part: RemovePart::LeaveService, source: None };
    for end in ["fails", "is gone", "is impaired"] {
        let mut driver = cluster_of(0, |policy| policy.remove = Some(name("drop")));
        driver.put("add", with_dns(deploy(&["dns", "tidy"]), "add"));
        driver.put(
            "drop",
            with_dns(
                Spec::Action(Arc::new(command(|action| {
                    action.kind = ActionKind::RemoveNode(removal.clone())
                }))),
                "delete",
            ),
        );
        set_desired(&mut driver, 1);
        assert_eq!(work(&mut driver, "true")[1], "lb: dns add [web-1.example]");
        if end == "fails" {
            fail(&mut driver, "true");
        } else {
            work(&mut driver, "nothing");
            see(
                &mut driver,
                "web-1",
                if end == "is gone" { MachineState::Gone } else { MachineState::Impaired },
            );
        }
        let done = work(&mut driver, "nothing");
        assert_eq!(only(&done, "dns delete"), ["lb: dns delete [web-1.example]"], "{end}");
        assert_eq!(
            only(&done, "web-1: true").len(),
            usize::from(end == "fails"),
            "nothing runs on a dead machine"
        );
        assert!(!nodes(&driver).contains(&"web-1".to_string()), "{end}: {done:?}");
    }
}

#[test]
fn a_machine_that_stays_unhealthy_is_replaced_unless_all_are() {
    let mut driver = cluster_of(2, |policy| {
        policy.unhealthy = Some("up == 0".to_string());
        policy.unhealthy_for = Some(secs(3));
    });
    read(&mut driver, Purpose::Unhealthy, &[]);
    (0..9).for_each(|_| read(&mut driver, Purpose::Unhealthy, &[("web-1", 0.0), ("web-2", 0.0)]));
    assert_eq!(open(&driver).len(), 1, "one new machine is tried");
    read(&mut driver, Purpose::Unhealthy, &[]);
    work(&mut driver, "nothing");
    (0..3).for_each(|_| read(&mut driver, Purpose::Unhealthy, &[("web-2", 0.0)]));
    assert!(open(&driver).is_empty());
    read(&mut driver, Purpose::Unhealthy, &[("web-2", 0.0)]);
    work(&mut driver, "nothing");
    assert_eq!(nodes(&driver).len(), 3, "its successor may share the fault");
    (0..20).for_each(|_| read(&mut driver, Purpose::Unhealthy, &[("web-2", 0.0)]));
    work(&mut driver, "nothing");
    assert_eq!(nodes(&driver), ["web-1", "web-3"]);
}

#[test]
fn machines_are_replaced_if_all_are_to_be_retired_and_one_if_a_person_asks() {
    let mut driver = cluster_of(2, |_| ());
    ["web-1", "web-2"].into_iter().for_each(|node| see(&mut driver, node, MachineState::Retiring));
    assert_eq!(only(&work(&mut driver, "nothing"), "delete").len(), 2);
    let before = nodes(&driver);
    driver.apply(Command::ReplaceNode(name(&before[0]))).unwrap();
    let done = work(&mut driver, "nothing");
    assert_eq!((done.len(), &done[4]), (5, &format!("{}: delete the node and its machine", before[0])));
    driver.apply(Command::ReplaceNode(name("lb"))).unwrap_err();
}

#[test]
fn a_busy_machine_is_not_chosen_and_one_that_gets_work_while_it_leaves_is_not_deleted() {
    let mut driver = cluster_of(2, |policy| policy.busy = Some("jobs > 0".to_string()));
    set_desired(&mut driver, 1);
    assert!(open(&driver).is_empty(), "nobody knows yet which is idle");
    read(&mut driver, Purpose::Busy, &[("web-1", 1.0)]);
    assert_eq!(
        work(&mut driver, "nothing"),
        ["web-2: take the node out of service"],
        "an old reading is not enough"
    );
    read(&mut driver, Purpose::Busy, &[("web-2", 1.0)]);
    assert_eq!(work(&mut driver, "nothing"), [""; 0]);
    assert_eq!(
        driver.state.machine_facts(&name("web-2")).unwrap().waiting.as_ref().unwrap().reason,
        "it is busy"
    );
    read(&mut driver, Purpose::Busy, &[]);
    assert_eq!(work(&mut driver, "nothing"), ["web-2: delete the node and its machine"]);
}

#[test]
fn a_total_of_the_cluster_is_not_taken_for_the_value_of_each_node() {
    for (expression, value, expected) in
        [("sum(queue)", 20.0, 2), ("avg(load)", 10.0, 1), ("avg(load)", 20.0, 5)]
    {
        let mut driver = cluster_of(0, |policy| {
            let measure = ScalingMeasure {
                source: MeasureSource::Expression(expression.to_string()),
                aggregate: Aggregate::Avg,
            };
            (policy.rules, policy.cooldown_out) =
                (vec![ScalingRule::Target { measure, value: 10.0 }], secs(1));
        });
        for _ in 0..5 {
            read(&mut driver, Purpose::Rule(0), &[("", value)]);
            work(&mut driver, "nothing");
        }
        assert_eq!(desired(&driver), expected, "{expression} is {value}");
    }
}

#[test]
fn each_host_of_a_pool_is_given_to_one_machine_and_none_that_is_a_node() {
    let mut driver = cluster_of(0, |_| ());
    let taken = driver.state.node(&name("lb")).unwrap().hostname.clone();
    use_pool(
        &mut driver,
        vec![format!("{}:22", taken.to_uppercase()), "a".to_string(), "b:2222".to_string()],
    );
    set_desired(&mut driver, 3);
    for (task, ..) in open(&driver) {
        driver.begin(task);
        let report =
            MachineReport::Ordering { token: task.to_string(), zones: BTreeMap::new(), missed: None };
        assert!(driver.report(task, Progress::Machine(report)));
    }
    let given =
        ["web-1", "web-2", "web-3"].map(|node| driver.state.standby_host(&name(node)).map(String::as_str));
    assert_eq!(given, [Some("a"), Some("b:2222"), None]);
}

#[test]
fn a_release_outlasts_a_machine_that_leaves_and_one_that_is_dead() {
    for is_dead in [false, true] {
        let mut driver = cluster_of(2, |_| ());
        if is_dead {
            see(&mut driver, "web-1", MachineState::Impaired);
        }
        let run = start_release(&mut driver, "2");
        work(&mut driver, if is_dead { "web-3" } else { "web-1: install" });
        if !is_dead {
            set_desired(&mut driver, 1);
            assert_eq!(
                only(&work(&mut driver, "web-1: install"), "delete"),
                [""; 0],
                "its task has not ended"
            );
        }
        let left_out = driver.state.run(run).unwrap().left_out.len();
        work(&mut driver, "nothing");
        assert_eq!((driver.run_state(run), left_out), (RunState::Succeeded, usize::from(is_dead)));
        assert!(!nodes(&driver).contains(&"web-1".to_string()));
    }
}

#[test]
fn a_new_machine_gets_what_was_released_whatever_is_edited_later() {
    let mut driver = cluster_of(0, |_| ());
    driver.put("token", Spec::Secret(Secret { sealed: sealed() }));
    let mut install = driver.state.action(&name("install")).unwrap().clone();
    if let ActionKind::Command(command) = &mut install.kind {
        command.env.insert("TOKEN".to_string(), Value::Secret(name("token")));
    }
    driver.put("install", Spec::Action(Arc::new(install)));
    start_release(&mut driver, "2");
    work(&mut driver, "nothing");
    driver.put("release", job(|job| job.is_release = true));
    driver.try_delete(Kind::Action, "install").unwrap();
    assert!(driver.try_delete(Kind::Secret, "token").unwrap_err().message.contains("release"));
    set_desired(&mut driver, 1);
    assert_eq!(work(&mut driver, "nothing")[2], "web-1: install 2");
}

/// Stores the action `site`.
pub(crate) fn put_playbook(driver: &mut Driver, text: &str) {
    let playbook = AnsibleAction {
        playbook: Value::Inline(text.to_string()),
        files: Vec::new(),
        variables: BTreeMap::new(),
        tags: vec![text.to_string()],
        skip_tags: Vec::new(),
        check: false,
        diff: false,
        vault_password: None,
        network: false,
        extra_vars: None,
    };
    driver.put("site", Spec::Action(Arc::new(command(|action| action.kind = ActionKind::Ansible(playbook)))));
}

#[test]
fn a_release_with_chosen_tags_is_remembered_with_the_whole_playbook_as_it_was_at_the_start() {
    let mut driver = cluster_of(0, |_| ());
    put_playbook(&mut driver, "released");
    let steps =
        vec![step("migrate", Target::Named(name("lb")), |_| ()), step("site", Target::Cluster, |_| ())];
    driver.put("release", job(|job| (job.is_release, job.steps) = (true, steps)));
    let choose = |start: &mut rscaler_command::StartJob| {
        start.choices.tags = vec!["config".to_string()];
        start.choices.skip_tags = vec!["slow".to_string()];
    };
    driver.apply(start_job("release", choose)).unwrap();
    put_playbook(&mut driver, "draft");
    work(&mut driver, "nothing");
    let remembered = &driver.state.releases_of(&name("web"))[0].steps[0].action;
    let ActionKind::Ansible(playbook) = &remembered.kind else { panic!("{remembered:?}") };
    assert_eq!(playbook.playbook, Value::Inline("released".to_string()));
    assert_eq!((&playbook.tags[..], playbook.skip_tags.len()), (&["released".to_string()][..], 0));
}

#[test]
fn an_older_run_does_not_become_the_release_again() {
    let mut driver = cluster_of(1, |_| ());
    let run = start_release(&mut driver, "2");
    work(&mut driver, "install");
    fail(&mut driver, "install");
    start_release(&mut driver, "3");
    work(&mut driver, "nothing");
    let again = rscaler_command::RetryRun { run, failed_only: true, with: Arguments::new() };
    assert!(driver.apply(Command::RetryRun(again)).unwrap_err().message.contains("released"));
    driver.refused("release", job(|job| (job.is_release, job.overlap) = (true, Overlap::Allow)));
}

#[test]
fn machines_that_a_failing_balancer_keeps_count_against_max() {
    let mut driver = cluster_of(2, |policy| {
        policy.max = 2;
        balanced(policy);
    });
    for size in [1, 2, 1, 2] {
        set_desired(&mut driver, size);
        work(&mut driver, "balance");
        fail(&mut driver, "balance");
        work(&mut driver, "balance");
        driver.pass(30_000);
    }
    assert_eq!(driver.state.machines().count(), 2);
}

#[test]
fn an_unhealthy_machine_leaves_the_balancers_and_replacements_that_never_work_come_ever_more_slowly() {
    let mut driver = cluster_of(2, |policy| {
        balanced(policy);
        policy.unhealthy = Some("up == 0".to_string());
        policy.unhealthy_for = Some(secs(0));
    });
    read(&mut driver, Purpose::Unhealthy, &[]);
    read(&mut driver, Purpose::Unhealthy, &[("web-2", 0.0)]);
    assert_eq!(work(&mut driver, "start"), ["lb: balance [web-1 web-1.example]"]);
    let mut launches = 0;
    for _ in 0..20 {
        launches += only(&work(&mut driver, "nothing"), "start").len();
        read(&mut driver, Purpose::Unhealthy, &[("web-2", 0.0), ("web-3", 0.0), ("web-4", 0.0)]);
    }
    assert_eq!(launches, 3, "after pauses of 30 and 60 s");
}

#[test]
fn no_good_machine_makes_way_for_one_that_was_never_healthy() {
    let start =
        Command::Renew { cluster: name("web"), change: rscaler_command::RenewalChange::Start { batch: 1 } };
    for command in [start, Command::ReplaceNode(name("web-1"))] {
        let mut driver = cluster_of(1, |policy| policy.unhealthy = Some("up == 0".to_string()));
        read(&mut driver, Purpose::Unhealthy, &[]);
        driver.apply(command).unwrap();
        work(&mut driver, "nothing");
        read(&mut driver, Purpose::Unhealthy, &[("web-2", 0.0)]);
        work(&mut driver, "nothing");
        assert_eq!(nodes(&driver), ["web-1", "web-2"]);
        read(&mut driver, Purpose::Unhealthy, &[]);
        work(&mut driver, "nothing");
        assert_eq!(nodes(&driver), ["web-2"]);
    }
}

#[test]
fn a_trigger_repairs_no_machine_that_leaves_and_a_new_one_only_once_it_serves() {
    for is_leaving in [true, false] {
        let mut driver = cluster_of(u32::from(is_leaving), |_| ());
        driver.put(
            "hot",
            trigger(|trigger| {
                (trigger.hold, trigger.steps) = (secs(0), vec![step("migrate", Target::FiringNode, |_| ())])
            }),
        );
        set_desired(&mut driver, u32::from(!is_leaving));
        let last = if is_leaving { "delete" } else { "true" };
        work(&mut driver, last);
        driver.push(&[("web-1", driver.state.clock().wall.0 / 1000 - BEGIN, 99.0)]);
        assert_eq!(only(&work(&mut driver, last), "migrate"), [""; 0]);
        assert_eq!(only(&work(&mut driver, "nothing"), "migrate").len(), usize::from(!is_leaving));
    }
}

#[test]
fn no_machine_is_deleted_by_an_expression_without_series_or_behind_the_back_of_its_balancers() {
    let mut driver = cluster_of(2, |policy| policy.busy = Some("jbos > 0".to_string()));
    read(&mut driver, Purpose::Busy, &[]);
    let unmatched = [(Purpose::Busy, "jbos".to_string())].into();
    let readings = PolicyReadings {
        unmatched,
        data_statuses: BTreeMap::new(),
        ..driver.state.fresh_readings(&name("web")).unwrap().clone()
    };
    driver.apply(Command::ReadPolicy(Box::new(readings))).unwrap();
    set_desired(&mut driver, 1);
    assert!(open(&driver).is_empty());

    put_policy(&mut driver, |policy| {
        policy.dry_run = true;
        balanced(policy);
    });
    let what = rscaler_command::What::Named(name("drop"));
    let step = rscaler_command::StartStep {
        what,
        target: Target::Named(name("web-1")),
        on_failure: OnFailure::Stop,
        with: Arguments::new(),
    };
    let start = rscaler_command::StartRun { scope: Scope::default(), steps: vec![step] };
    assert!(driver.apply(Command::StartRun(start)).unwrap_err().message.contains("dry_run"));
}

#[test]
fn a_new_cluster_waits_for_its_inventory_before_it_orders_machines() {
    let mut driver = cluster_of(0, |_| ());
    let web = name("web");
    let (username, password, token, headers, ca) = Default::default();
    let url = "http://127.0.0.1:1/hosts".to_string();
    let inventory = FollowedInventory {
        source: InventorySource::Url { url, username, password, token, headers, ca },
        group: None,
        keep_labels: Vec::new(),
        ssh_profile: None,
        interval: secs(60),
        timeout: secs(60),
    };
    driver.put("web", Spec::Cluster(Cluster { inventory: Some(Box::new(inventory)), ..Cluster::default() }));
    let policy = ScalingPolicy { min: 2, ..driver.state.scaling_policy(&web).unwrap().clone() };
    driver.put("web", Spec::ScalingPolicy(Box::new(policy)));
    driver.pass(2_000);
    assert_eq!(driver.state.machines().count(), 0);

    let meta = &driver.state.object(Kind::Cluster, &web).unwrap().meta;
    let report = Box::new(FollowReport { listed: Some(0), ..FollowReport::default() });
    let note = Command::NoteFollow { cluster: web, version: (meta.uid, meta.version), report };
    driver.apply(note).unwrap();
    driver.pass(2_000);
    assert_eq!(driver.state.machines().count(), 2);
}
