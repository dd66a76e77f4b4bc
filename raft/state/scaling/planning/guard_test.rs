//! The rules that decide which hosts the balancers get, in the order of the manual.
#![allow(clippy::unwrap_used)]

use rscaler_command::cluster_changes::ClusterChange;
use rscaler_command::plans::{Operation, Plan, PlannedChange};
use rscaler_command::{Command, Proposal, Reply};
use rscaler_model::*;
use rscaler_planners::clusters::ReasonKind;
use rscaler_planners::clusters::placement::{self, Rule};

use super::observe;
use super::planning_test::{evaluate, fail_for, members, reasons, with_check};
use crate::balancing::balancers::records;
use crate::balancing::service_test::{cordon, hosts, listed, log_in, scrape_exporter};
use crate::scaling::application_test::{balanced, cluster_of, read_with, work};
use crate::scaling::scaling_test::{check, nodes};
use crate::testing::*;

const FIVE: [&str; 5] = ["a", "b", "c", "d", "e"];

fn rule_of(driver: &Driver, host: &str) -> Rule {
    let all = placement::of_hosts(&observe(&driver.state, &name("web")));
    all.into_iter().find(|placed| placed.host.as_str() == host).unwrap().rule
}

/// Evaluates the health check while it has no reading of the `unread` hosts.
fn evaluate_without(driver: &mut Driver, unread: &[&str], failing: &[&str]) {
    let results = Vec::from_iter(failing.iter().map(|host| (*host, 0.0)));
    read_with(driver, Purpose::Unhealthy, &results, |host, now| {
        if unread.contains(&host) { DataStatus::Silent } else { DataStatus::Measured(now) }
    });
}

fn lose_ssh(driver: &mut Driver, silent: &[&str]) {
    for host in FIVE {
        log_in(driver, host, "login", !silent.contains(&host));
    }
    evaluate_without(driver, silent, &[]);
}

fn change_cluster(driver: &mut Driver, change: impl FnOnce(&mut Cluster)) {
    let mut cluster =
        driver.state.spec(Kind::Cluster, &name("web")).unwrap().get::<Cluster>().unwrap().clone();
    change(&mut cluster);
    driver.put("web", Spec::Cluster(cluster));
}

#[test]
fn a_host_whose_reading_fails_stays_and_one_that_answers_nothing_leaves() {
    let mut driver = hosts(&FIVE);
    evaluate_without(&mut driver, &["a"], &[]);
    assert_eq!(listed(&mut driver), FIVE);
    lose_ssh(&mut driver, &["a"]);
    assert_eq!(listed(&mut driver), FIVE[1..]);
    assert_eq!(rule_of(&driver, "a"), Rule::Silent);
}

#[test]
fn a_host_without_ssh_stays_while_its_application_answers() {
    let mut driver = hosts(&FIVE);
    scrape_exporter(&mut driver, "a");
    lose_ssh(&mut driver, &["a"]);
    assert_eq!(listed(&mut driver), FIVE);
}

#[test]
fn silent_hosts_stay_while_fewer_than_half_serve() {
    let mut driver = hosts(&FIVE);
    lose_ssh(&mut driver, &FIVE[..3]);
    (0..60).for_each(|_| evaluate_without(&mut driver, &FIVE[..3], &[]));
    assert_eq!(listed(&mut driver), FIVE);
    assert_eq!(rule_of(&driver, "a"), Rule::TooFewServe);
    assert!(!reasons(&driver).contains(&ReasonKind::Overloaded), "more hosts would not help");
}

#[test]
fn the_time_of_a_silence_begins_again_when_the_first_host_answers() {
    let mut driver = hosts(&FIVE);
    change_cluster(&mut driver, |cluster| cluster.unhealthy_for = Some(secs(30)));
    lose_ssh(&mut driver, &FIVE);
    driver.pass(120_000);
    lose_ssh(&mut driver, &["a"]);
    assert!(driver.state.is_in_service(&name("a")));
    (0..60).for_each(|_| evaluate_without(&mut driver, &["a"], &[]));
    assert_eq!(members(&driver), FIVE[1..]);
}

#[test]
fn a_silent_host_returns_when_most_others_fail_but_not_one_that_was_failing() {
    let mut driver = hosts(&FIVE);
    fail_for(&mut driver, 25, &["a"]);
    lose_ssh(&mut driver, &["a", "b"]);
    assert_eq!(listed(&mut driver), ["c", "d", "e"]);
    evaluate_without(&mut driver, &["a", "b"], &["c", "d", "e"]);
    assert_eq!(listed(&mut driver), FIVE[1..]);
}

#[test]
fn a_broken_host_is_listed_only_while_no_other_may_be_working() {
    let mut driver = hosts(&["a", "b"]);
    fail_for(&mut driver, 25, &["a"]);
    assert_eq!(members(&driver), ["b"]);
    evaluate_without(&mut driver, &["b"], &["a"]);
    assert_eq!(members(&driver), ["b"], "it has no reading");
    fail_for(&mut driver, 25, &["a", "b"]);
    assert_eq!(members(&driver), ["b"], "it may be overloaded");

    cordon(&mut driver, "b", None);
    fail_for(&mut driver, 25, &["a", "b"]);
    assert_eq!(members(&driver), ["a"]);
    driver.apply(Command::Uncordon(name("b"))).unwrap();
    evaluate(&mut driver, &["a"]);
    assert_eq!(members(&driver), ["b"]);
}

#[test]
fn hosts_that_fail_because_they_answer_nothing_get_no_trial() {
    let mut driver = hosts(&FIVE);
    for host in FIVE {
        log_in(&mut driver, host, "login", host == "e");
    }
    (0..60).for_each(|_| evaluate_without(&mut driver, &FIVE[..4], &FIVE[..4]));
    assert_eq!(listed(&mut driver), FIVE);
}

#[test]
fn a_failing_host_does_not_return_when_the_peers_are_cut_off_from_the_others() {
    let mut driver = hosts(&["a", "b", "c"]);
    change_cluster(&mut driver, |cluster| cluster.unhealthy_for = Some(secs(30)));
    fail_for(&mut driver, 70, &["a"]);
    for host in ["b", "c"] {
        log_in(&mut driver, host, "login", false);
    }
    evaluate_without(&mut driver, &["b", "c"], &["a"]);
    assert_eq!(members(&driver), ["b", "c"]);
}

#[test]
fn a_host_returns_at_once_if_most_others_fail_after_it_has_left() {
    let mut driver = hosts(&FIVE);
    evaluate(&mut driver, &["a"]);
    assert_eq!(members(&driver), FIVE[1..]);
    evaluate(&mut driver, &["a", "b", "c"]);
    assert_eq!(members(&driver), FIVE);
    assert_eq!(reasons(&driver), [ReasonKind::Overloaded]);
    evaluate(&mut driver, &[]);
    assert_eq!(members(&driver), FIVE);
    assert_eq!(reasons(&driver), []);
}

#[test]
fn each_recall_makes_the_next_attempt_wait_four_times_as_long() {
    let mut driver = hosts(&["a", "b", "c"]);
    evaluate(&mut driver, &["a"]);
    for seconds in [40, 160] {
        assert_eq!(members(&driver), ["b", "c"]);
        evaluate(&mut driver, &["a", "b"]);
        (1..seconds).for_each(|_| evaluate(&mut driver, &["a"]));
        assert_eq!(rule_of(&driver, "a"), Rule::LeavesLater);
        evaluate(&mut driver, &["a"]);
    }
    assert_eq!(members(&driver), ["b", "c"]);
}

#[test]
fn if_most_hosts_fail_one_leaves_on_trial_and_the_others_follow_if_it_does_not_recover() {
    let broken = &FIVE[..4];
    let mut driver = hosts(&FIVE);
    fail_for(&mut driver, 9, broken);
    assert_eq!(members(&driver), FIVE);
    fail_for(&mut driver, 15, broken);
    assert_eq!(members(&driver), FIVE[1..]);
    assert_eq!(rule_of(&driver, "a"), Rule::OnTrial);
    fail_for(&mut driver, 15, broken);
    assert_eq!(members(&driver), ["e"]);
}

#[test]
fn a_host_that_was_broken_before_does_not_make_an_overload_look_like_a_fault() {
    let mut driver = hosts(&FIVE);
    fail_for(&mut driver, 25, &["a"]);
    fail_for(&mut driver, 15, &FIVE[..4]);
    assert_eq!(members(&driver), ["c", "d", "e"]);
}

#[test]
fn hosts_that_crash_in_succession_leave_at_once_if_the_earlier_ones_have_not_recovered() {
    let mut driver = hosts(&FIVE);
    for crashed in 1..FIVE.len() {
        evaluate(&mut driver, &FIVE[..crashed]);
        assert_eq!(members(&driver), FIVE[crashed..]);
        fail_for(&mut driver, 25, &FIVE[..crashed]);
    }
}

#[test]
fn the_first_new_host_shares_the_load_of_hosts_that_all_fail() {
    let mut driver = hosts(&["a", "b", "c"]);
    fail_for(&mut driver, 60, &["a", "b", "c"]);
    driver.put("d", node("web"));
    fail_for(&mut driver, 5, &["a", "b", "c"]);
    assert_eq!(members(&driver), ["a", "b", "c", "d"]);
}

#[test]
fn each_relapse_doubles_the_time_out_of_service() {
    let mut driver = hosts(&["a", "b", "c"]);
    for expected in [1, 10, 20] {
        evaluate(&mut driver, &["a"]);
        let back_after = (1..60).find(|_| {
            evaluate(&mut driver, &[]);
            members(&driver).contains(&"a")
        });
        assert_eq!(back_after, Some(expected));
    }
    evaluate(&mut driver, &["a"]);
    evaluate(&mut driver, &["b"]);
    assert!(members(&driver).contains(&"a"), "the others need it");
}

#[test]
fn unreachable_machines_that_are_the_majority_leave_one_by_one_for_their_successors() {
    let mut driver = cluster_of(4, balanced);
    check(&mut driver, "web-4", None);
    for host in ["web-1", "web-2", "web-3"] {
        check(&mut driver, host, Some(FailureKind::Unreachable));
    }
    driver.pass(90_000);
    assert_eq!(members(&driver), ["web-1", "web-2", "web-3", "web-4"]);
    assert_eq!(driver.state.size_of(&name("web")).coming, 1);
    for _ in 0..10 {
        work(&mut driver, "nothing");
        assert!(members(&driver).len() >= 2, "{:?}", members(&driver));
        driver.pass(15_000);
    }
    assert_eq!(nodes(&driver).len(), 4);
    assert!(driver.state.machines().all(|(_, machine)| !machine.is_failing()), "{:?}", nodes(&driver));
}

#[test]
fn an_unreachable_machine_is_deleted_only_when_its_successor_serves() {
    let mut driver = cluster_of(3, balanced);
    change_cluster(&mut driver, |cluster| cluster.unhealthy = Some("alive == 0".to_string()));
    evaluate(&mut driver, &[]);
    check(&mut driver, "web-2", None);
    check(&mut driver, "web-1", Some(FailureKind::Unreachable));
    for _ in 0..10 {
        work(&mut driver, "nothing");
        driver.pass(15_000);
    }
    assert_eq!(members(&driver), ["web-2", "web-3"]);
    assert_eq!(nodes(&driver).len(), 4);
    evaluate_without(&mut driver, &["web-1"], &[]);
    work(&mut driver, "nothing");
    assert_eq!(members(&driver), ["web-2", "web-3", "web-4"]);
    assert_eq!(nodes(&driver).len(), 3);
}

#[test]
fn without_a_health_check_a_host_returns_from_its_cordon_only_if_it_answers() {
    let mut driver = hosts(&["a", "b"]);
    change_cluster(&mut driver, |cluster| {
        cluster.unhealthy = None;
        cluster.unhealthy_for = None;
    });
    cordon(&mut driver, "a", Some(10));
    log_in(&mut driver, "a", "login", false);
    driver.pass(20_000);
    assert_eq!(listed(&mut driver), ["b"]);
    log_in(&mut driver, "a", "login", true);
    assert_eq!(listed(&mut driver), ["a", "b"]);
}

#[test]
fn the_first_list_is_never_empty() {
    let mut driver = hosts(&[]);
    assert_eq!(records(&driver.state, &name("web")).count(), 0);
    driver.put("a", node("web"));
    assert_eq!(listed(&mut driver), ["a"]);
}

#[test]
fn a_list_is_not_sent_if_an_order_has_come_since_the_guard_saw_it() {
    let mut driver = hosts(&["a", "b", "c"]);
    let cordon = |host| Proposal {
        request: None,
        origin: Actor::System.into(),
        command: Command::Cordon { node: name(host), reason: String::new(), length: None },
    };
    driver.commit(cordon("a")).unwrap();
    driver.commit(driver.next_plan().unwrap()).unwrap();
    let list = driver.next_plan().unwrap();
    driver.commit(cordon("b")).unwrap();
    assert_eq!(driver.commit(list), Ok(Reply::Reports(vec![false])));
}

#[test]
fn a_cordoned_balancer_is_named_once_it_has_missed_a_list() {
    let mut driver = hosts(&["a", "b"]);
    let edge = driver.state.node(&name("lb")).unwrap().cluster.clone();
    driver.put("lb2", node(edge.as_str()));
    let target = Target::Selected(Box::new(NodeSelector { cluster: Some(edge), ..NodeSelector::default() }));
    change_cluster(&mut driver, |cluster| cluster.balancers[0].target = target);
    work(&mut driver, "nothing");
    driver.pass(1000);
    cordon(&mut driver, "lb2", None);
    work(&mut driver, "nothing");
    assert_eq!(reasons(&driver), []);
    driver.pass(1000);
    evaluate(&mut driver, &["a"]);
    assert_eq!(reasons(&driver), [ReasonKind::BalancerCordoned]);
}

#[test]
fn kept_hosts_stay_listed_through_an_upgrade_and_an_edit_of_the_check() {
    for first_level in [level::GUARD, level::PLANS, level::PLANS - 1] {
        let mut driver = Driver::at_level(first_level, 1);
        driver.fleet(&FIVE);
        driver.put("web", with_check(Cluster::default(), "load > 1"));
        evaluate(&mut driver, &FIVE);
        driver.use_level();
        driver.restart();
        evaluate(&mut driver, &FIVE[..4]);
        assert_eq!(members(&driver), FIVE, "from level {first_level}");
        driver.put("web", with_check(Cluster::default(), "load > 2"));
        assert_eq!(members(&driver), FIVE, "after the edit");
    }
}

#[test]
fn a_back_off_works_without_records_and_outlasts_the_upgrade() {
    let mut driver = Driver::at_level(level::PLANS, 1);
    driver.fleet(&["a", "b", "c"]);
    driver.put("web", with_check(Cluster::default(), "load > 1"));
    for failing in [&["a"][..], &[], &["a"], &[]] {
        evaluate(&mut driver, failing);
    }
    assert_eq!(rule_of(&driver, "a"), Rule::Relapsed);
    driver.use_level();
    evaluate(&mut driver, &[]);
    assert_eq!(rule_of(&driver, "a"), Rule::Relapsed);
    (0..10).for_each(|_| evaluate(&mut driver, &[]));
    assert_eq!(members(&driver), ["a", "b", "c"]);
}

#[test]
fn a_record_of_a_host_has_a_limit() {
    for (bytes, fitting) in [(ClusterChange::RECORD_BYTES_MAX, 1), (ClusterChange::RECORD_BYTES_MAX + 1, 0)] {
        let changes = vec![ClusterChange::SetRecord(name("a"), vec![0; bytes])];
        let operation = Operation::ChangeCluster(name("web"), changes);
        assert_eq!(Plan::fitting(&[PlannedChange { premises: Vec::new(), operation }]), fitting);
    }
}
