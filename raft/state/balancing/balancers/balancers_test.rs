#![allow(clippy::unwrap_used)]

use std::sync::Arc;

use rscaler_command::{Command, EndingResult};
use rscaler_model::balancers::PHASE_PARAMETER;
use rscaler_model::*;
use rscaler_series::labelled::{write_set, write_target};
use rscaler_series::{At, KeyRef};

use crate::balancing::service_test::{cordon, log_in};
use crate::scaling::application_test::put_command;
use crate::testing::*;

const NOTHING: [&str; 0] = [];

fn on(host: &str, action: &str) -> Step {
    step(action, Target::Named(name(host)), |_| ())
}

fn on_edge(action: &str) -> Step {
    let selector = NodeSelector { cluster: Some(name("edge")), ..NodeSelector::default() };
    step(action, Target::Selected(Box::new(selector)), |_| ())
}

fn set_entries(driver: &mut Driver, balancers: Vec<Step>) {
    driver.put("web", Spec::Cluster(Cluster { balancers, ..Cluster::default() }));
}

/// The hosts `a`, `b` and `c`, whose balancers have their list. The cluster `edge` has `lb1` and `lb2`.
fn site_on(mut driver: Driver, entries: Vec<Step>) -> Driver {
    driver.fleet(&["a", "b", "c"]);
    driver.put("edge", cluster());
    driver.put("lb1", node("edge"));
    driver.put("lb2", node("edge"));
    put_command(&mut driver, "write", Some("backend"));
    put_command(&mut driver, "reload", None);
    put_command(&mut driver, "phased", Some(PHASE_PARAMETER));
    driver.put("wait", Spec::Action(Arc::new(pause(secs(30)))));
    set_entries(&mut driver, entries);
    succeed(&mut driver, "");
    driver
}

fn site(entries: Vec<Step>) -> Driver {
    site_on(Driver::with_peers(1), entries)
}

/// The host of a task, its phase or else its action, and the members that it gets.
fn describe(state: &crate::State, task: &Task) -> String {
    let step = &state.run(task.run).unwrap().steps[task.step as usize];
    let what = match step.with.get(PHASE_PARAMETER) {
        Some(Argument::Text(phase)) => phase.as_str(),
        _ => step.action.as_ref().unwrap().as_str(),
    };
    let (_, lines) = state.context_of(task).into_iter().find(|(name, _)| *name == "RSCALER_MEMBERS").unwrap();
    let members: String = lines.lines().filter_map(|line| line.split(' ').next()).collect();
    format!("{} {what} {members}", task.node.as_ref().map_or("-", Name::as_str))
}

/// Ends the first open task whose description has these words.
fn end_one(driver: &mut Driver, words: &str, result: EndingResult) -> Option<String> {
    driver.pass(1000);
    let open: Vec<_> =
        driver.state.open_tasks().map(|task| (task.id.0, describe(&driver.state, task))).collect();
    let (id, text) = open.into_iter().filter(|(_, text)| text.contains(words)).min()?;
    driver.carry_out(id, result);
    Some(text)
}

fn succeed(driver: &mut Driver, words: &str) -> Vec<String> {
    driver.restart();
    std::iter::from_fn(|| end_one(driver, words, EndingResult::Succeeded)).take(20).collect()
}

fn has_requests(driver: &Driver, host: &str) -> bool {
    driver.state.may_get_requests(&name(host))
}

pub(crate) fn sample(driver: &mut Driver, metric: &str, labels: &[(&str, &str)], value: f64) {
    let mut target = String::new();
    write_target(&mut [("job", "load1")], &mut target);
    let mut set = String::new();
    write_set(metric, &mut labels.to_vec(), &mut set);
    let at = At { index: driver.index, now_ms: driver.state.clock().wall.0 };
    driver.change_outside_log(|state| {
        let id = state.series.intern(at, KeyRef::labelled("load1", "lb1", &target, &set)).unwrap();
        state.series.push(at, id, at.now_ms, value).unwrap();
    });
}

#[test]
fn a_balancer_that_hangs_delays_no_other() {
    let named = vec![on("lb1", "write"), on("lb2", "write"), on("lb2", "reload")];
    for entries in [named, vec![on_edge("write"), on("lb2", "reload")]] {
        let mut driver = site(entries);
        cordon(&mut driver, "a", None);
        assert_eq!(succeed(&mut driver, "lb2"), ["lb2 write bc", "lb2 reload bc"]);
        cordon(&mut driver, "b", None);
        assert_eq!(succeed(&mut driver, "lb2"), ["lb2 write c", "lb2 reload c"]);
        assert!(has_requests(&driver, "a"));
        assert_eq!(succeed(&mut driver, ""), ["lb1 write bc", "lb1 write c"]);
        assert!(!has_requests(&driver, "a"));
    }
}

#[test]
fn only_the_balancer_that_fails_is_updated_again_until_it_is_removed() {
    let mut driver = site(vec![on_edge("write"), on_edge("reload")]);
    cordon(&mut driver, "a", None);
    succeed(&mut driver, "lb2");
    end_one(&mut driver, "lb1", EndingResult::Failed).unwrap();
    assert_eq!(succeed(&mut driver, ""), NOTHING);
    driver.pass(5000);
    assert_eq!(end_one(&mut driver, "", EndingResult::Failed).unwrap(), "lb1 write bc");
    assert!(has_requests(&driver, "a"));
    driver.try_delete(Kind::Node, "lb1").unwrap();
    assert_eq!(succeed(&mut driver, ""), NOTHING);
    assert!(!has_requests(&driver, "a"));
    assert_eq!(driver.state.balancing_failure(&name("web")), None);
}

#[test]
fn entries_that_depend_on_each_other_keep_their_order() {
    let mut with_result = on("lb1", "write");
    with_result.options.result = Some("path".to_string());
    let mut always = on("lb2", "reload");
    always.options.when = When::Always;
    for (first, second, expected) in [
        (with_result, on("lb2", "reload"), "lb2 reload bc"),
        (on("lb1", "write"), always, "lb2 reload bc"),
        (on("lb1", "write"), step("wait", Target::Nowhere, |_| ()), "- wait bc"),
    ] {
        let mut driver = site(vec![first, second]);
        cordon(&mut driver, "a", None);
        assert_eq!(succeed(&mut driver, expected), NOTHING);
        assert_eq!(succeed(&mut driver, ""), ["lb1 write bc", expected]);
    }
}

#[test]
fn an_action_with_batches_keeps_its_hosts_in_one_run_and_waits_for_their_older_lists() {
    let mut driver = site(vec![on_edge("reload")]);
    cordon(&mut driver, "a", None);
    assert_eq!(succeed(&mut driver, "lb1"), ["lb1 reload bc"]);
    driver.put("reload", Spec::Action(Arc::new(command(|action| action.spread.batch = 1))));
    cordon(&mut driver, "b", None);
    assert_eq!(succeed(&mut driver, "lb1"), NOTHING);
    end_one(&mut driver, "lb2 reload bc", EndingResult::Succeeded).unwrap();
    driver.pass(1000);
    assert_eq!(driver.state.runs.open().len(), 1);
    assert!(has_requests(&driver, "b"));
    assert_eq!(succeed(&mut driver, ""), ["lb1 reload c", "lb2 reload c"]);
}

#[test]
fn old_requests_hold_back_their_host_but_no_list() {
    let mut driver = site(vec![on("lb1", "phased"), on("lb1", "reload")]);
    cordon(&mut driver, "a", None);
    assert_eq!(succeed(&mut driver, "list"), ["lb1 list bc"]);
    assert_eq!(succeed(&mut driver, "reload"), ["lb1 reload bc"]);
    cordon(&mut driver, "b", None);
    assert_eq!(succeed(&mut driver, "list"), ["lb1 list c"]);
    succeed(&mut driver, "reload");
    assert!(has_requests(&driver, "a"));

    end_one(&mut driver, "drain", EndingResult::Succeeded).unwrap();
    assert!(!has_requests(&driver, "a"));
    end_one(&mut driver, "drain", EndingResult::Failed).unwrap();
    assert!(has_requests(&driver, "b") && driver.state.balancing_failure(&name("web")).is_some());
    driver.pass(5000);
    assert_eq!(succeed(&mut driver, ""), ["lb1 drain c"]);
    assert!(!has_requests(&driver, "b") && driver.state.balancing_failure(&name("web")).is_none());
}

fn set_key(driver: &mut Driver, key: &str) {
    driver
        .apply(Command::SetHostKeys { node: name("lb1"), keys: vec![format!("ssh-ed25519 {key}")] })
        .unwrap();
}

fn put_script(driver: &mut Driver, content: &str) {
    driver.put("script", Spec::File(File { content: content.as_bytes().into() }));
    let action = command(|action| {
        if let ActionKind::Command(command) = &mut action.kind {
            command.script = Value::File(name("script"));
        }
    });
    driver.put("reload", Spec::Action(Arc::new(action)));
}

fn move_host(driver: &mut Driver) {
    let host = Node { hostname: "elsewhere".to_string(), ..driver.state.node(&name("lb1")).unwrap().clone() };
    driver.put("lb1", Spec::Node(host));
}

#[test]
fn a_balancer_is_updated_again_if_it_may_have_lost_its_list() {
    type Case = (&'static str, fn(&mut Driver), &'static [&'static str]);
    let cases: [Case; 13] = [
        ("idle", |driver| driver.pass(10_000), &[]),
        ("address", move_host, &["lb1"]),
        ("first key", |driver| set_key(driver, "AAAA"), &[]),
        ("other key", |driver| set_key(driver, "BBBB"), &["lb1"]),
        ("first boot time", |driver| sample(driver, "node_boot_time_seconds", &[], 1000.0), &[]),
        ("adjusted clock", |driver| sample(driver, "node_boot_time_seconds", &[], 1001.0), &[]),
        ("reboot", |driver| sample(driver, "node_boot_time_seconds", &[], 2000.0), &["lb1"]),
        ("unreachable", |driver| log_in(driver, "lb1", "login", false), &[]),
        ("back", |driver| log_in(driver, "lb1", "login", true), &["lb1"]),
        ("action", |driver| put_script(driver, "one"), &["lb1", "lb2"]),
        ("file", |driver| put_script(driver, "two"), &["lb1", "lb2"]),
        (
            "restore",
            |driver| driver.change_outside_log(|state| super::forget_lists(state, &name("web"))),
            &["lb1", "lb2"],
        ),
        ("further host", |driver| driver.put("lb3", node("edge")), &["lb3"]),
    ];
    let mut driver = site(vec![on_edge("reload")]);
    for (case, change, reloaded_hosts) in cases {
        change(&mut driver);
        let expected: Vec<_> = reloaded_hosts.iter().map(|host| format!("{host} reload abc")).collect();
        assert_eq!(succeed(&mut driver, ""), expected, "{case}");
    }
}

#[test]
fn a_list_that_differs_in_a_reading_is_corrected() {
    let mut entry = on("lb1", "write");
    entry.options.with.insert("backend".to_string(), Argument::Text("shop".to_string()));
    let mut driver = site(vec![entry]);
    for (case, servers, runs) in [
        ("other names", "x y z", 1),
        ("the action itself may choose them", "x y z", 0),
        ("the members", "a b c", 0),
        ("one was removed", "a c", 1),
        ("a stranger was added", "a b c x", 1),
        ("corrected", "a b c", 0),
    ] {
        driver.pass(10_000);
        for server in servers.split(' ') {
            sample(&mut driver, "haproxy_server_status", &[("proxy", "shop"), ("server", server)], 0.0);
        }
        sample(&mut driver, "haproxy_server_status", &[("proxy", "blog"), ("server", "q")], 0.0);
        sample(&mut driver, "haproxy_backend_status", &[("proxy", "shop")], 0.0);
        assert_eq!(succeed(&mut driver, "").len(), runs, "{case}");
    }
    for (proxy, status, value, is_down) in [
        ("shop", "UP", 1.0, false),
        ("blog", "DOWN", 1.0, false),
        ("shop", "DOWN", 1.0, true),
        ("shop", "DOWN", 0.0, false),
    ] {
        driver.pass(1000);
        sample(
            &mut driver,
            "haproxy_server_status",
            &[("proxy", proxy), ("server", "a"), ("state", status)],
            value,
        );
        assert_eq!(
            super::is_reported_down(&driver.state, &name("web"), &name("a")),
            is_down,
            "{proxy} {status}"
        );
    }
}

#[test]
fn an_edited_upstream_of_nginx_is_corrected() {
    let mut driver = site(Vec::new());
    put_command(&mut driver, "nginx", Some("upstream"));
    let mut entry = on("lb1", "nginx");
    entry.options.with.insert("upstream".to_string(), Argument::Text("shop".to_string()));
    set_entries(&mut driver, vec![entry]);
    succeed(&mut driver, "");
    for (members, runs) in [("a b c", 0), ("a c", 1)] {
        driver.pass(10_000);
        for member in members.split(' ') {
            sample(
                &mut driver,
                "nginx_upstream_member_info",
                &[("upstream", "shop"), ("member", member)],
                1.0,
            );
        }
        sample(&mut driver, "nginx_upstream_members", &[("upstream", "shop")], 0.0);
        assert_eq!(succeed(&mut driver, "").len(), runs, "{members}");
    }
}

#[test]
fn an_upgrade_reloads_no_balancer_that_has_its_list() {
    let mut driver = site_on(Driver::at_level(level::PLANS - 1, 1), vec![on_edge("write")]);
    driver.use_level();
    assert_eq!(succeed(&mut driver, ""), NOTHING);
    cordon(&mut driver, "a", None);
    assert_eq!(succeed(&mut driver, "lb2"), ["lb2 write bc"]);
    assert!(has_requests(&driver, "a"));
}

#[test]
fn a_run_from_before_an_upgrade_ends_before_the_next_list() {
    let mut driver = site_on(Driver::at_level(level::PLANS - 1, 1), vec![on("lb1", "write")]);
    cordon(&mut driver, "a", None);
    driver.pass(1000);
    driver.use_level();
    cordon(&mut driver, "b", None);
    assert_eq!(succeed(&mut driver, "write c"), NOTHING);
    assert_eq!(succeed(&mut driver, "write bc"), ["lb1 write bc"]);
    assert!(has_requests(&driver, "b"));
    assert_eq!(succeed(&mut driver, ""), ["lb1 write c"]);
    assert!(!has_requests(&driver, "b"));
}

#[test]
fn restored_hosts_that_do_not_answer_are_sent_only_if_a_person_confirms_them() {
    let mut driver = site(vec![on("lb1", "write")]);
    for host in ["a", "b", "c"] {
        log_in(&mut driver, host, "cores", false);
    }
    driver.change_outside_log(crate::ownership::await_providers);
    cordon(&mut driver, "a", None);
    driver.pass(60_000);
    assert_eq!(succeed(&mut driver, ""), NOTHING);
    driver.apply(Command::Resume).unwrap();
    assert_eq!(succeed(&mut driver, ""), ["lb1 write bc"]);
}

#[test]
fn a_restore_alone_does_not_overwrite_a_list_that_nothing_reads() {
    let mut driver = site(vec![on("lb1", "write")]);
    driver.change_outside_log(crate::ownership::await_providers);
    driver.pass(60_000);
    for host in ["a", "b", "c"] {
        log_in(&mut driver, host, "cores", true);
    }
    assert_eq!(succeed(&mut driver, ""), NOTHING);
    assert_eq!(crate::ownership::unconfirmed_clusters(&driver.state), [name("web")]);
    cordon(&mut driver, "a", None);
    assert_eq!(succeed(&mut driver, ""), ["lb1 write bc"]);
}
