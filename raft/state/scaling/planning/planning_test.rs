//! The planner and the state together: who serves, and who leaves.
#![allow(clippy::unwrap_used)]

use rscaler_command::{Command, Proposal, Reply};
use rscaler_model::*;
use rscaler_planners::clusters::{ReasonKind, plan};
use rscaler_util::work::count_rows;

use super::observe;
use crate::scaling::application_test::{balanced, cluster_of, only, read, read_with, work};
use crate::scaling::scaling_test::{check, nodes, run_by_hand, set_desired};
use crate::scaling::service::service_test::{hosts, listed};
use crate::testing::*;
use crate::workload::shrinking_cluster;

/// Machines that have passed the health check, behind a balancer.
fn proven(machines: u32, unhealthy_for: u64) -> Driver {
    let mut driver = cluster_of(machines, |policy| {
        balanced(policy);
        policy.unhealthy = Some("up == 0".to_string());
        policy.unhealthy_for = Some(secs(unhealthy_for));
    });
    evaluate(&mut driver, &[]);
    work(&mut driver, "nothing");
    driver
}

fn evaluate(driver: &mut Driver, failing: &[&str]) {
    read(driver, Purpose::Unhealthy, &Vec::from_iter(failing.iter().map(|host| (*host, 0.0))));
}

fn members(driver: &Driver) -> Vec<&str> {
    driver.state.members_of(&name("web")).into_iter().map(Name::as_str).collect()
}

fn reasons(driver: &Driver) -> Vec<ReasonKind> {
    plan(&observe(&driver.state, &name("web"))).reasons.iter().map(|reason| reason.kind).collect()
}

#[test]
fn a_new_host_whose_reading_fails_never_serves() {
    let mut driver = proven(1, 3);
    set_desired(&mut driver, 2);
    work(&mut driver, "nothing");
    for _ in 0..9 {
        read_with(&mut driver, Purpose::Unhealthy, &[], |host, now| {
            if host == "web-1" { Sign::Measured(now) } else { Sign::Stopped(now) }
        });
        assert_eq!(members(&driver), ["web-1"]);
    }
    assert_eq!(driver.state.scaling(&name("web")).unwrap().failures, 1);
}

#[test]
fn a_leaving_machine_that_never_started_needs_no_sample_that_shows_it_idle() {
    let mut driver = cluster_of(1, |policy| {
        balanced(policy);
        policy.unhealthy = Some("up == 0".to_string());
        policy.unhealthy_for = Some(secs(3));
        policy.busy = Some("jobs > 0".to_string());
    });
    evaluate(&mut driver, &[]);
    set_desired(&mut driver, 2);
    work(&mut driver, "nothing");
    run_by_hand(&mut driver, "drop").unwrap();
    assert_eq!(work(&mut driver, "nothing"), ["web-2: take the node out of service"]);
    read_with(&mut driver, Purpose::Unhealthy, &[], |_, now| Sign::Stopped(now));
    assert_eq!(work(&mut driver, "nothing"), ["web-2: delete the node and its machine"]);
}

#[test]
fn the_worst_host_leaves_first_whoever_shrinks_the_cluster() {
    for (is_by_hand, unhealthy_for) in [(false, 60), (true, 60), (false, 0), (true, 0)] {
        let mut driver = proven(2, unhealthy_for);
        set_desired(&mut driver, 3);
        work(&mut driver, "nothing");
        evaluate(&mut driver, &["web-3"]);
        if is_by_hand {
            run_by_hand(&mut driver, "drop").unwrap();
        } else {
            set_desired(&mut driver, 2);
        }
        work(&mut driver, "nothing");
        assert_eq!(nodes(&driver), ["web-1", "web-2"], "by hand: {is_by_hand}, {unhealthy_for} s");
    }
}

#[test]
fn a_working_machine_stays_while_a_worse_host_that_cannot_be_removed_counts() {
    let mut driver = proven(1, 60);
    driver.put("own", node("web"));
    evaluate(&mut driver, &["own"]);
    set_desired(&mut driver, 1);
    assert_eq!(listed(&mut driver), ["web-1"]);
    assert_eq!(reasons(&driver), [ReasonKind::Untried, ReasonKind::KeptForWorse]);
    evaluate(&mut driver, &[]);
    assert_eq!(work(&mut driver, "balance"), [""; 0], "the balancer does not have the successor yet");
    assert_eq!(listed(&mut driver), ["own"]);
}

#[test]
fn if_all_are_unhealthy_one_machine_is_tried_and_the_others_follow_only_if_it_works() {
    let old = ["web-1", "web-2", "web-3"];
    let mut driver = proven(3, 0);
    evaluate(&mut driver, &old);
    assert_eq!(only(&work(&mut driver, "nothing"), "start").len(), 1);
    assert_eq!(reasons(&driver), [ReasonKind::AllUnhealthy, ReasonKind::Untried]);
    evaluate(&mut driver, &["web-1", "web-2", "web-3", "web-4"]);
    assert_eq!(listed(&mut driver), old);
    assert_eq!(nodes(&driver), old, "the failed trial is deleted, and the next one waits");
    driver.pass(30_000);
    work(&mut driver, "nothing");
    for _ in 0..2 {
        evaluate(&mut driver, &old);
        work(&mut driver, "delete");
    }
    assert_eq!(listed(&mut driver), ["web-4", "web-5", "web-6"]);
    assert_eq!(nodes(&driver).len(), 3);
}

#[test]
fn half_of_the_hosts_stay_listed_if_taking_one_out_makes_the_others_fail() {
    let mut driver = hosts(&["a", "b", "c", "d", "e"]);
    evaluate(&mut driver, &["a"]);
    evaluate(&mut driver, &["a", "b", "c"]);
    assert_eq!(members(&driver), ["b", "d", "e"]);
    assert_eq!(reasons(&driver), [ReasonKind::Overloaded]);
    evaluate(&mut driver, &["a", "b", "c", "d"]);
    assert_eq!(members(&driver), ["b", "d", "e"]);
    evaluate(&mut driver, &[]);
    assert_eq!((members(&driver).len(), reasons(&driver)), (5, Vec::new()));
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
fn dead_machines_leave_the_balancers_together_and_are_replaced_one_by_one() {
    let mut driver = cluster_of(4, balanced);
    check(&mut driver, "web-4", None);
    for host in ["web-1", "web-2", "web-3"] {
        check(&mut driver, host, Some(FailureKind::Unreachable));
    }
    driver.pass(60_000);
    assert_eq!(members(&driver), ["web-4"]);
    assert_eq!(driver.state.size_of(&name("web")).coming, 1);
    check(&mut driver, "web-3", None);
    assert_eq!(members(&driver), ["web-3", "web-4"]);
}

#[test]
fn failed_machines_and_their_successors_exceed_max_by_half_at_most() {
    let mut driver = proven(5, 0);
    evaluate(&mut driver, &["web-1", "web-2", "web-3", "web-4"]);
    work(&mut driver, "nothing");
    assert_eq!(nodes(&driver).len(), 7);
    assert!(reasons(&driver).contains(&ReasonKind::MachineLimit));
}

#[test]
fn a_plan_is_skipped_if_an_order_has_come_since_it_was_made() {
    fn commit(driver: &mut Driver, command: Command) {
        driver.commit(Proposal { request: None, origin: Actor::System.into(), command }).unwrap();
    }
    let cordon = Command::Cordon { node: name("web-2"), reason: String::new(), length: None };
    for order in
        [cordon, Command::SetDesired { cluster: name("web"), nodes: 2 }, Command::ReplaceNode(name("web-2"))]
    {
        let mut driver = cluster_of(2, |_| ());
        commit(&mut driver, Command::SetDesired { cluster: name("web"), nodes: 1 });
        let stale = driver.next_plan().unwrap();
        commit(&mut driver, order);
        assert_eq!(driver.commit(stale), Ok(Reply::Reports(vec![false])));
        assert!(driver.state.is_in_service(&name("web-1")));
    }
}

#[test]
fn an_idle_cluster_adds_no_plan_to_the_log() {
    let mut driver = proven(3, 60);
    let before = driver.log.len();
    (0..20).for_each(|_| evaluate(&mut driver, &[]));
    assert!(!driver.log[before..].iter().any(|entry| matches!(entry.command, Command::Plan(_))));
}

#[test]
fn a_host_that_was_unhealthy_before_the_upgrade_stays_out_until_it_passes() {
    let mut driver = Driver::at_level(level::PLANS - 1, 1);
    driver.fleet(&["a", "b"]);
    let unhealthy = Some("up == 0".to_string());
    driver
        .put("web", Spec::Cluster(Cluster { unhealthy, unhealthy_for: Some(secs(0)), ..Cluster::default() }));
    evaluate(&mut driver, &["a"]);
    driver.use_level();
    driver.restart();
    assert_eq!(members(&driver), ["b"]);
    evaluate(&mut driver, &[]);
    assert_eq!(members(&driver), ["a", "b"]);
}

#[test]
fn observing_reads_a_constant_number_of_rows_for_each_host() {
    let [small, large] = [50, 200].map(|machines| {
        let state = shrinking_cluster(machines);
        let (observed, rows) = count_rows(|| observe(&state, &name("web")));
        assert!(!plan(&observed).changes.is_empty());
        rows
    });
    assert!(large <= small * 4, "{small} and {large} rows");
}
