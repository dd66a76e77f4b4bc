#![allow(clippy::unwrap_used)]

use super::Absence;
use crate::scaling::application_test::{
    balanced, cluster_of, fail, only, put_policy, read, read_with, see, start_release, work,
};
use crate::scaling::scaling_test::{desired, nodes, open, set_desired};
use crate::testing::*;
use rscaler_command::{CheckBatch, CheckReport, Command, MachineState};
use rscaler_model::*;

/// Hosts that a person has added, with a balancer and a test of health, and without a policy.
pub(crate) fn hosts(names: &[&str]) -> Driver {
    let mut driver = cluster_of(0, |_| ());
    driver.try_delete(Kind::ScalingPolicy, "web").unwrap();
    names.iter().for_each(|host| driver.put(host, node("web")));
    let balancers = vec![step("balance", Target::Named(name("lb")), |_| ())];
    let unhealthy = Some("up == 0".to_string());
    driver.put(
        "web",
        Spec::Cluster(Cluster { balancers, unhealthy, unhealthy_for: Some(secs(0)), ..Cluster::default() }),
    );
    work(&mut driver, "nothing");
    driver
}

/// Those that the balancer has taken, after all work is done.
pub(crate) fn listed(driver: &mut Driver) -> Vec<String> {
    work(driver, "nothing");
    nodes(driver).into_iter().filter(|node| driver.state.is_listed(&name("web"), &name(node))).collect()
}

pub(crate) fn cordon(driver: &mut Driver, node: &str, seconds: Option<u64>) {
    driver
        .apply(Command::Cordon {
            node: name(node),
            reason: "new disk".to_string(),
            length: seconds.map(secs),
        })
        .unwrap();
}

/// Reports a reading of a counter that logs in to a node.
pub(crate) fn log_in(driver: &mut Driver, node: &str, counter_name: &str, answers: bool) {
    let source =
        CounterSource::Ssh(SshCounter { script: Value::Inline("nproc".to_string()), parse: Parse::Number });
    report_check(driver, node, counter_name, source, answers);
}

/// Reports a successful reading of a node's exporter, which needs no login.
pub(crate) fn scrape_exporter(driver: &mut Driver, node: &str) {
    let scrape = ScrapeCounter {
        url: format!("http://{}/metrics", ScrapeCounter::HOST),
        via: Via::Peer,
        probe: false,
        filter: MetricFilter::default(),
        username: None,
        password: None,
        token: None,
        ca: None,
        insecure: false,
    };
    report_check(driver, node, "exporter", CounterSource::Scrape(Box::new(scrape)), true);
}

fn report_check(driver: &mut Driver, node: &str, counter_name: &str, source: CounterSource, answers: bool) {
    let clusters = vec![ClusterSelector::Named(driver.state.node(&name(node)).unwrap().cluster.clone())];
    driver.put(
        counter_name,
        Spec::Counter(Counter { source, clusters, ..counter(10).get::<Counter>().unwrap().clone() }.into()),
    );
    driver.pass(1000);
    let report = CheckReport {
        counter: name(counter_name),
        at: driver.state.clock().wall,
        failures: u32::from(!answers),
        failure: (!answers).then(|| (FailureKind::Unreachable, "no answer".to_string())),
        output: None,
        facts: Default::default(),
    };
    let epoch = driver.state.assignment(&name(node)).unwrap().epoch;
    driver.apply(Command::Checks(CheckBatch { node: name(node), epoch, reports: vec![report] })).unwrap();
}

#[test]
fn an_unhealthy_host_returns_only_on_a_healthy_reading() {
    let mut driver = hosts(&["a", "b"]);
    assert_eq!(listed(&mut driver), ["a", "b"]);
    read(&mut driver, Purpose::Unhealthy, &[("b", 0.0)]);
    assert_eq!(listed(&mut driver), ["a"]);
    read_with(&mut driver, Purpose::Unhealthy, &[], |_, _| DataStatus::Silent);
    assert_eq!(listed(&mut driver), ["a"]);
    assert_eq!(driver.state.absences(&name("b")), [Absence::Unhealthy]);
    read(&mut driver, Purpose::Unhealthy, &[]);
    assert_eq!(listed(&mut driver), ["a", "b"]);
}

#[test]
fn the_list_is_not_emptied_if_all_are_unhealthy_but_a_cordoned_host_stays_out() {
    let mut driver = hosts(&["a", "b", "c"]);
    cordon(&mut driver, "c", None);
    read(&mut driver, Purpose::Unhealthy, &[("a", 0.0), ("b", 0.0)]);
    assert_eq!(listed(&mut driver), ["a", "b"]);
    (0..11).for_each(|_| read(&mut driver, Purpose::Unhealthy, &[("a", 0.0)]));
    assert_eq!(listed(&mut driver), ["b"]);
}

#[test]
fn a_cordon_ends_in_time_and_its_host_needs_a_reading_from_after_that() {
    let mut driver = hosts(&["a", "b"]);
    let before = driver.state.clock().wall;
    cordon(&mut driver, "b", Some(60));
    assert_eq!(listed(&mut driver), ["a"]);
    driver.pass(60_000);
    read_with(&mut driver, Purpose::Unhealthy, &[], |_, _| DataStatus::Measured(before));
    assert_eq!(driver.state.absences(&name("b")), [Absence::Unproven]);
    read(&mut driver, Purpose::Unhealthy, &[]);
    assert_eq!(listed(&mut driver), ["a", "b"]);
}

#[test]
fn a_cordoned_machine_is_no_capacity_and_is_neither_replaced_nor_deleted() {
    let mut driver = cluster_of(2, balanced);
    cordon(&mut driver, "web-1", None);
    see(&mut driver, "web-1", MachineState::Impaired);
    assert_eq!(listed(&mut driver), ["web-2", "web-3"]);
    assert_eq!(nodes(&driver), ["web-1", "web-2", "web-3"]);
    driver.apply(Command::ReplaceNode(name("web-1"))).unwrap_err();
    driver.apply(Command::Uncordon(name("web-1"))).unwrap();
    assert_eq!(listed(&mut driver), ["web-1", "web-2"], "the one that stood in for it leaves");
    cordon(&mut driver, "web-1", None);
    work(&mut driver, "nothing");
    set_desired(&mut driver, 0);
    work(&mut driver, "nothing");
    assert_eq!(nodes(&driver), ["web-1"]);
}

#[test]
fn a_run_on_the_cluster_leaves_out_a_cordoned_host_and_one_that_names_it_does_not() {
    let mut driver = hosts(&["a", "b"]);
    cordon(&mut driver, "b", None);
    work(&mut driver, "nothing");
    let run = driver.run_on_web(command(|_| ()));
    assert_eq!(work(&mut driver, "nothing"), ["a: true"]);
    let left_out = &driver.state.run(run).unwrap().left_out[0];
    assert_eq!((&left_out.node, left_out.reason), (&name("b"), Some(LeftOutFor::Cordoned)));
    driver.put("fix", job(|job| job.steps = vec![step("migrate", Target::Named(name("b")), |_| ())]));
    driver.apply(start_job("fix", |_| ())).unwrap();
    assert_eq!(work(&mut driver, "nothing"), ["b: migrate"]);
}

#[test]
fn a_trigger_repairs_no_cordoned_host() {
    let mut driver = hosts(&["a"]);
    driver.put(
        "hot",
        trigger(|trigger| {
            (trigger.hold, trigger.steps) = (secs(0), vec![step("migrate", Target::FiringNode, |_| ())])
        }),
    );
    cordon(&mut driver, "a", None);
    driver.push(&[("a", driver.state.clock().wall.0 / 1000 - BEGIN, 99.0)]);
    assert_eq!(only(&work(&mut driver, "nothing"), "migrate"), [""; 0]);
    driver.apply(Command::Uncordon(name("a"))).unwrap();
    assert_eq!(only(&work(&mut driver, "nothing"), "migrate"), [""; 0], "a person may have mended it");
    for _ in 0..9 {
        driver.pass(10_000);
        driver.push(&[("a", driver.state.clock().wall.0 / 1000 - BEGIN, 99.0)]);
    }
    assert_eq!(only(&work(&mut driver, "nothing"), "migrate"), ["a: migrate"]);
}

#[test]
fn a_rollout_leaves_out_a_host_that_is_cordoned_before_its_turn() {
    let mut driver = hosts(&["a", "b", "c"]);
    let run = driver.run_on_web(command(|action| action.spread.parallelism = 1));
    cordon(&mut driver, "b", None);
    assert_eq!(only(&work(&mut driver, "nothing"), "true"), ["a: true", "c: true"]);
    assert_eq!(
        (driver.run_state(run), driver.state.run(run).unwrap().left_out.len()),
        (RunState::Succeeded, 1)
    );
}

#[test]
fn a_host_that_does_not_answer_leaves_service_unless_none_does() {
    for (silent, expected) in [(&["b"][..], [Absence::Silent].as_slice()), (&["a", "b"], &[])] {
        let mut driver = hosts(&["a", "b"]);
        ["a", "b"].into_iter().for_each(|node| log_in(&mut driver, node, "login", !silent.contains(&node)));
        read_with(&mut driver, Purpose::Unhealthy, &[], |node, now| {
            if silent.contains(&node) { DataStatus::Silent } else { DataStatus::Measured(now) }
        });
        assert_eq!(driver.state.absences(&name("b")), expected);
    }
}

#[test]
fn a_silence_grows_although_its_failures_are_reported_only_now_and_then() {
    let mut driver = hosts(&["a"]);
    log_in(&mut driver, "a", "login", false);
    driver.pass(25_000);
    assert_eq!(driver.state.silence_of(&name("a")), Some(secs(20)));
}

#[test]
fn a_release_leaves_out_a_host_that_is_known_to_be_dead_but_none_that_has_answered_since() {
    let mut driver = hosts(&["a", "b", "c"]);
    log_in(&mut driver, "a", "login", true);
    log_in(&mut driver, "c", "hourly", false);
    log_in(&mut driver, "c", "login", true);
    log_in(&mut driver, "b", "login", false);
    let run = start_release(&mut driver, "2");
    assert_eq!(only(&work(&mut driver, "b: install"), "install"), ["a: install 2", "c: install 2"]);
    assert_eq!(driver.run_state(run), RunState::Succeeded);
    log_in(&mut driver, "b", "login", true);
    assert_eq!(only(&work(&mut driver, "nothing"), "install"), ["b: install 2"]);
}

#[test]
fn a_host_that_a_person_adds_after_a_release_gets_it_before_the_balancer_gets_the_host() {
    let mut driver = hosts(&["a"]);
    start_release(&mut driver, "1");
    work(&mut driver, "nothing");
    driver.put("b", node("web"));
    read(&mut driver, Purpose::Unhealthy, &[]);
    assert_eq!(only(&work(&mut driver, "install"), "b 10."), [""; 0]);
    assert_eq!(only(&work(&mut driver, "nothing"), "install"), ["b: install 1"]);
    read(&mut driver, Purpose::Unhealthy, &[]);
    assert_eq!(listed(&mut driver), ["a", "b"]);
}

#[test]
fn a_host_that_was_cordoned_during_a_release_gets_it_before_it_serves() {
    let mut driver = hosts(&["a", "b"]);
    cordon(&mut driver, "b", None);
    let run = start_release(&mut driver, "2");
    assert_eq!(only(&work(&mut driver, "nothing"), "install"), ["a: install 2"]);
    driver.apply(Command::Uncordon(name("b"))).unwrap();
    read(&mut driver, Purpose::Unhealthy, &[]);
    assert_eq!(work(&mut driver, "install"), [""; 0]);
    assert_eq!(work(&mut driver, "nothing"), ["b: install 2"]);
    read(&mut driver, Purpose::Unhealthy, &[]);
    assert_eq!(listed(&mut driver), ["a", "b"]);
    assert_eq!(driver.state.releases_on(&name("b"))[&name("release")].run, run);
}

#[test]
fn a_release_that_has_failed_on_a_host_counts_only_if_that_is_dead() {
    for is_dead in [true, false] {
        let mut driver = hosts(&["a", "b"]);
        start_release(&mut driver, "1");
        work(&mut driver, "nothing");
        let run = start_release(&mut driver, "2");
        work(&mut driver, "b: install");
        fail(&mut driver, "b: install");
        read(&mut driver, Purpose::Unhealthy, if is_dead { &[("b", 0.0)] } else { &[] });
        work(&mut driver, "nothing");
        let web = name("web");
        assert_eq!(driver.state.releases_of(&web)[0].run == run, is_dead);
        assert_eq!(driver.state.differing_releases(&web).is_empty(), is_dead);
    }
}

#[test]
fn a_release_keeps_its_files_when_they_are_edited() {
    for pins_files in [true, false] {
        let mut driver = cluster_of(0, |_| ());
        let put_script = |driver: &mut Driver, text: &str| {
            driver.put("script", Spec::File(File { content: text.as_bytes().into() }))
        };
        put_script(&mut driver, "old");
        let install = command(|action| {
            if let ActionKind::Command(command) = &mut action.kind {
                command.script = Value::File(name("script"));
            }
        });
        driver.put("setup", Spec::Action(install.into()));
        let steps = vec![step("setup", Target::Cluster, |_| ())];
        driver.put(
            "release",
            job(|job| (job.is_release, job.pins_files, job.steps) = (true, pins_files, steps)),
        );
        driver.apply(start_job("release", |_| ())).unwrap();
        work(&mut driver, "nothing");
        put_script(&mut driver, "new");
        set_desired(&mut driver, 1);
        work(&mut driver, "script");
        let run = driver.task(open(&driver)[0].0).run;
        let content = &driver.state.file_for(run, &name("script")).unwrap().content;
        assert_eq!(&content[..], b"old");
    }
}

#[test]
fn a_leaving_machine_is_deleted_only_on_a_reading_from_after_its_steps() {
    for target in [None, Some(Target::Named(name("lb")))] {
        let mut driver = cluster_of(1, |policy| {
            policy.busy = Some("jobs > 0".to_string());
            policy.remove = Some(name("drop"));
        });
        let mut removal = driver.state.action(&name("drop")).unwrap().clone();
        if let ActionKind::RemoveNode(remove) = &mut removal.kind {
            remove.steps = vec![name("migrate").into()];
            remove.steps[0].target.clone_from(&target);
        }
        driver.put("drop", Spec::Action(removal.into()));
        read(&mut driver, Purpose::Busy, &[]);
        let before = driver.state.clock().wall;
        set_desired(&mut driver, 0);
        work(&mut driver, "nothing");
        for status in [DataStatus::Silent, DataStatus::Measured(before), DataStatus::Stopped(before)] {
            read_with(&mut driver, Purpose::Busy, &[], |_, _| status);
            assert_eq!(only(&work(&mut driver, "nothing"), "delete"), [""; 0], "{status:?}");
        }
        read_with(&mut driver, Purpose::Busy, &[], |_, now| DataStatus::Stopped(now));
        let is_deleted = !only(&work(&mut driver, "nothing"), "delete").is_empty();
        assert_eq!(is_deleted, target.is_none(), "only a step on the host can have stopped its application");
    }
}

#[test]
fn an_application_that_finishes_its_work_after_the_stop_leads_to_deletion_once_it_has_long_been_gone() {
    let mut driver = cluster_of(1, |policy| {
        policy.busy = Some("jobs > 0".to_string());
        policy.remove = Some(name("drop"));
    });
    let mut removal = driver.state.action(&name("drop")).unwrap().clone();
    if let ActionKind::RemoveNode(remove) = &mut removal.kind {
        remove.steps = vec![name("migrate").into()];
    }
    driver.put("drop", Spec::Action(removal.into()));
    read(&mut driver, Purpose::Busy, &[]);
    set_desired(&mut driver, 0);
    work(&mut driver, "nothing");
    read(&mut driver, Purpose::Busy, &[("web-1", 1.0)]);
    for (seconds, is_deleted) in [(60, false), (600, true)] {
        driver.pass(seconds * 1000);
        read_with(&mut driver, Purpose::Busy, &[], |_, now| DataStatus::Stopped(now));
        assert_eq!(!only(&work(&mut driver, "nothing"), "delete").is_empty(), is_deleted);
    }
}

#[test]
fn a_balancer_that_is_down_holds_back_no_growth() {
    let mut driver = cluster_of(1, balanced);
    for size in [2, 3] {
        set_desired(&mut driver, size);
        work(&mut driver, "balance");
        fail(&mut driver, "balance");
        work(&mut driver, "balance");
        assert_eq!(driver.state.size_of(&name("web")).serving, size);
    }
}

#[test]
fn a_held_size_outlasts_the_bounds_until_its_time_is_over() {
    let mut driver = cluster_of(1, |_| ());
    driver.apply(Command::HoldDesired { cluster: name("web"), nodes: 4, length: secs(60) }).unwrap();
    put_policy(&mut driver, |policy| policy.max = 2);
    work(&mut driver, "nothing");
    assert_eq!(nodes(&driver).len(), 4);
    driver.pass(60_000);
    assert_eq!(desired(&driver), 1);
}

#[test]
fn a_cluster_without_rules_returns_to_its_size_after_a_hold() {
    for (holds, by_hand, expected) in [(&[4, 3][..], None, 2), (&[0], None, 2), (&[4], Some(3), 3)] {
        let mut driver = cluster_of(2, |_| ());
        for &nodes in holds {
            driver.apply(Command::HoldDesired { cluster: name("web"), nodes, length: secs(60) }).unwrap();
        }
        if let Some(nodes) = by_hand {
            set_desired(&mut driver, nodes);
        }
        driver.pass(61_000);
        assert_eq!(desired(&driver), expected, "{holds:?}");
    }
}

#[test]
fn the_last_member_serves_for_a_while_after_its_notice_and_the_next_is_ordered_at_once() {
    let mut driver = cluster_of(1, balanced);
    see(&mut driver, "web-1", MachineState::Interrupted);
    assert_eq!((work(&mut driver, "start"), open(&driver).len()), (Vec::new(), 1));
    driver.pass(60_000);
    assert_eq!(only(&work(&mut driver, "start"), "delete"), ["web-1: delete the node and its machine"]);
}
