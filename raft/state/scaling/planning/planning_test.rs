//! The planner and the state together: who serves, and who leaves.
#![allow(clippy::unwrap_used)]

use std::sync::Arc;

use rscaler_command::{Change, Command, EndingResult, Proposal, Reply};
use rscaler_model::testing::{ec2_profile_with_options, machines};
use rscaler_model::*;
use rscaler_planners::clusters::{ReasonKind, plan};
use rscaler_util::work::count_rows;

use super::observe;
use crate::balancing::service_test::{hosts, listed, log_in};
use crate::scaling::application_test::{balanced, cluster_of, only, put_policy, read, read_with, work};
use crate::scaling::scaling_test::{check, nodes, open, run_by_hand, set_desired};
use crate::testing::*;
use crate::workload::shrinking_cluster;

/// Machines that have passed the health check, behind a balancer.
pub(super) fn proven(machines: u32, unhealthy_for: u64) -> Driver {
    let mut driver = cluster_of(machines, |policy| checked(policy, unhealthy_for));
    evaluate(&mut driver, &[]);
    work(&mut driver, "nothing");
    driver
}

pub(super) fn evaluate(driver: &mut Driver, failing: &[&str]) {
    read(driver, Purpose::Unhealthy, &Vec::from_iter(failing.iter().map(|host| (*host, 0.0))));
}

/// Evaluates the health check once a second, while the balancer follows.
pub(super) fn fail_for(driver: &mut Driver, seconds: u64, failing: &[&str]) {
    let end = driver.state.clock().wall + secs(seconds);
    while driver.state.clock().wall < end {
        evaluate(driver, failing);
        for (task, _, host) in open(driver) {
            if host == "lb" {
                driver.carry_out(task, EndingResult::Succeeded);
            }
        }
    }
}

fn checked(policy: &mut ScalingPolicy, unhealthy_for: u64) {
    balanced(policy);
    policy.unhealthy = Some("up == 0".to_string());
    policy.unhealthy_for = Some(secs(unhealthy_for));
}

pub(super) fn fail_reading(driver: &mut Driver, unreadable: &str) {
    read_with(driver, Purpose::Unhealthy, &[], |host, now| {
        if host == unreadable { DataStatus::Stopped(now) } else { DataStatus::Measured(now) }
    });
}

fn launch_failures(driver: &Driver) -> u32 {
    driver.state.scaling(&name("web")).unwrap().failures
}

pub(super) fn with_check(cluster: Cluster, unhealthy: &str) -> Spec {
    Spec::Cluster(Cluster { unhealthy: Some(unhealthy.to_string()), unhealthy_for: Some(secs(0)), ..cluster })
}

pub(super) fn members(driver: &Driver) -> Vec<&str> {
    driver.state.members_of(&name("web")).into_iter().map(Name::as_str).collect()
}

pub(super) fn reasons(driver: &Driver) -> Vec<ReasonKind> {
    plan(&observe(&driver.state, &name("web"))).reasons.iter().map(|reason| reason.kind).collect()
}

#[test]
fn a_new_host_whose_reading_fails_never_serves() {
    let mut driver = proven(1, 3);
    set_desired(&mut driver, 2);
    work(&mut driver, "nothing");
    for _ in 0..9 {
        read_with(&mut driver, Purpose::Unhealthy, &[], |host, now| {
            if host == "web-1" { DataStatus::Measured(now) } else { DataStatus::Stopped(now) }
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
    read_with(&mut driver, Purpose::Unhealthy, &[], |_, now| DataStatus::Stopped(now));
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
    evaluate(&mut driver, &old);
    assert_eq!(listed(&mut driver).len(), 4, "the trial has passed only without requests");
    for _ in 0..4 {
        fail_for(&mut driver, 25, &old);
        work(&mut driver, "delete");
    }
    assert_eq!(listed(&mut driver), ["web-4", "web-5", "web-6"]);
    assert_eq!(nodes(&driver).len(), 3);
}

#[test]
fn a_cluster_is_degraded_if_most_of_its_hosts_are_unreadable() {
    let mut driver = proven(3, 60);
    fail_reading(&mut driver, "web-1");
    assert!(!reasons(&driver).into_iter().any(ReasonKind::is_degraded));
    read_with(&mut driver, Purpose::Unhealthy, &[], |host, now| {
        if host == "web-3" { DataStatus::Measured(now) } else { DataStatus::Stopped(now) }
    });
    assert!(reasons(&driver).into_iter().any(ReasonKind::is_degraded));
}

#[test]
fn without_a_health_check_a_working_machine_stays_beside_a_silent_host() {
    let mut driver = cluster_of(1, balanced);
    driver.put("own", node("web"));
    log_in(&mut driver, "own", "login", false);
    set_desired(&mut driver, 1);
    assert_eq!(listed(&mut driver), ["own", "web-1"]);
}

#[test]
fn a_machine_whose_reading_has_just_begun_to_fail_leaves_first() {
    let mut driver = proven(3, 60);
    let mut readings = driver.state.fresh_readings(&name("web")).unwrap().clone();
    driver.pass(1000);
    // The querier sends no data status of healthy hosts.
    readings.data_statuses.clear();
    readings.at = driver.state.clock().wall;
    driver.apply(Command::ReadPolicy(Box::new(readings))).unwrap();
    check(&mut driver, "web-2", Some(FailureKind::Exit));
    set_desired(&mut driver, 2);
    assert_eq!(listed(&mut driver), ["web-1", "web-3"]);
}

#[test]
fn a_pass_from_before_its_failing_reading_does_not_save_a_machine() {
    let mut driver = proven(3, 60);
    driver.pass(1000);
    check(&mut driver, "web-2", Some(FailureKind::Exit));
    set_desired(&mut driver, 2);
    assert_eq!(listed(&mut driver), ["web-1", "web-3"]);
}

#[test]
fn a_machine_that_begins_to_fail_does_not_leave_for_an_unreadable_one() {
    let mut driver = proven(2, 60);
    read_with(&mut driver, Purpose::Unhealthy, &[("web-1", 0.0)], |host, now| {
        if host == "web-1" { DataStatus::Measured(now) } else { DataStatus::Stopped(now) }
    });
    set_desired(&mut driver, 1);
    assert_eq!(members(&driver), ["web-1", "web-2"]);
}

#[test]
fn a_stand_in_stays_until_the_other_new_machine_has_had_a_reading() {
    let mut driver = proven(1, 60);
    set_desired(&mut driver, 3);
    work(&mut driver, "nothing");
    let mut cluster = observe(&driver.state, &name("web"));
    Arc::make_mut(&mut cluster.policy.as_mut().unwrap().scaling).desired = 2;
    let stand_in = &mut cluster.hosts[2];
    stand_in.is_capacity = false;
    Arc::make_mut(stand_in.machine.as_mut().unwrap()).replace = Some(ReplaceReason::Surplus);
    assert!(plan(&cluster).reasons.iter().any(|reason| reason.kind == ReasonKind::AwaitsSuccessor));
}

#[test]
fn a_stand_in_stays_while_a_failing_balancer_hides_load() {
    let mut cluster = observe(&proven(2, 60).state, &name("web"));
    Arc::make_mut(&mut cluster.policy.as_mut().unwrap().scaling).desired = 1;
    let stand_in = &mut cluster.hosts[1];
    stand_in.is_capacity = false;
    Arc::make_mut(stand_in.machine.as_mut().unwrap()).replace = Some(ReplaceReason::Surplus);
    for has_stale_list in [false, true] {
        cluster.policy.as_mut().unwrap().has_stale_list = has_stale_list;
        let stays = plan(&cluster).reasons.iter().any(|reason| reason.kind == ReasonKind::AwaitsSuccessor);
        assert_eq!(stays, has_stale_list);
    }
}

#[test]
fn failed_machines_and_their_successors_exceed_max_by_half_at_most() {
    let mut driver = proven(5, 0);
    fail_for(&mut driver, 35, &["web-1", "web-2", "web-3", "web-4"]);
    assert_eq!(driver.state.machines().count(), 7);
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

#[test]
fn a_new_instance_in_a_target_group_shares_the_load_of_failing_hosts() {
    fn add_instance(driver: &mut Driver, host: &str) {
        let mut change = put(host, node("web"));
        if let Change::Put { labels, .. } = &mut change {
            labels.insert(FollowedTag::INSTANCE.to_string(), format!("i-{host}"));
        }
        driver.configure(vec![change]).unwrap();
    }
    let mut driver = hosts(&[]);
    let profile = Ec2Profile {
        launch_template: None,
        launch_template_version: None,
        user_data: None,
        credentials: None,
        target_groups: Vec::new(),
        options: Default::default(),
        ..ec2_profile_with_options()
    };
    driver.put("aws", Spec::Ec2Profile(Box::new(profile)));
    driver.put("web", with_check(machines::cluster_with_target_group(), "up == 0"));
    add_instance(&mut driver, "a");
    add_instance(&mut driver, "b");
    evaluate(&mut driver, &[]);
    evaluate(&mut driver, &["a", "b"]);
    add_instance(&mut driver, "c");
    assert_eq!(members(&driver), ["a", "b"]);
    evaluate(&mut driver, &["a", "b", "c"]);
    assert_eq!(members(&driver), ["a", "b", "c"], "it has had requests, and fails like the others");
    add_instance(&mut driver, "d");
    evaluate(&mut driver, &["a", "b", "c"]);
    assert_eq!(members(&driver), ["a", "b", "c", "d"]);
}

#[test]
fn a_shrink_during_a_shared_fault_deletes_only_idle_machines() {
    let all = ["web-1", "web-2", "web-3", "web-4"];
    let mut driver = cluster_of(4, |policy| {
        checked(policy, 0);
        policy.busy = Some("jobs > 0".to_string());
    });
    evaluate(&mut driver, &[]);
    evaluate(&mut driver, &all);
    read(&mut driver, Purpose::Busy, &[("web-2", 1.0), ("web-3", 1.0), ("web-4", 1.0)]);
    set_desired(&mut driver, 0);
    work(&mut driver, "start");
    assert_eq!(members(&driver), all[1..]);
    assert!(driver.state.node(&name("web-1")).is_some(), "it may have taken a job before it left");
    read(&mut driver, Purpose::Busy, &[("web-2", 1.0), ("web-3", 1.0), ("web-4", 1.0)]);
    work(&mut driver, "start");
    assert_eq!(nodes(&driver), all[1..]);
}

#[test]
fn the_end_of_a_shared_fault_clears_the_failures_of_its_trials() {
    let mut driver = proven(2, 0);
    evaluate(&mut driver, &["web-1", "web-2"]);
    work(&mut driver, "nothing");
    evaluate(&mut driver, &["web-1", "web-2", "web-3"]);
    work(&mut driver, "nothing");
    assert_eq!(launch_failures(&driver), 1);
    evaluate(&mut driver, &[]);
    assert_eq!(launch_failures(&driver), 0);
}

#[test]
fn a_new_machine_that_fails_in_an_overload_is_no_failed_launch() {
    let mut driver = proven(2, 0);
    put_policy(&mut driver, |policy| {
        checked(policy, 0);
        policy.warm_up = secs(20);
    });
    driver.pass(20_000);
    set_desired(&mut driver, 3);
    work(&mut driver, "nothing");
    evaluate(&mut driver, &["web-1"]);
    evaluate(&mut driver, &["web-1", "web-3"]);
    driver.pass(20_000);
    evaluate(&mut driver, &["web-1", "web-3"]);
    assert!(!driver.state.is_in_service(&name("web-3")));
    assert_eq!(launch_failures(&driver), 0);
}

#[test]
fn an_unreadable_host_holds_up_a_replacement_only_if_it_is_the_successor() {
    for (unreadable, remaining) in [("web-2", 2), ("web-3", 3)] {
        let mut driver = proven(2, 60);
        driver.apply(Command::ReplaceNode(name("web-1"))).unwrap();
        work(&mut driver, "nothing");
        evaluate(&mut driver, &[]);
        fail_reading(&mut driver, unreadable);
        work(&mut driver, "nothing");
        assert_eq!(nodes(&driver).len(), remaining, "{unreadable}");
        assert!(reasons(&driver).contains(&ReasonKind::Unreadable));
    }
}

#[test]
fn a_machine_whose_application_dies_after_a_shared_fault_is_replaced() {
    let mut driver = proven(2, 2);
    (0..3).for_each(|_| evaluate(&mut driver, &["web-1", "web-2"]));
    evaluate(&mut driver, &["web-1"]);
    (0..11).for_each(|_| fail_reading(&mut driver, "web-1"));
    assert_eq!(driver.state.machine(&name("web-1")).unwrap().replace, Some(ReplaceReason::Unhealthy));
}

#[test]
fn a_host_that_is_back_is_reported_only_after_several_relapses() {
    let mut driver = hosts(&["a", "b", "c"]);
    for relapses in 0..3 {
        evaluate(&mut driver, &["a"]);
        assert_eq!(reasons(&driver).contains(&ReasonKind::Relapsed), relapses > 0);
        driver.pass(20_000);
        evaluate(&mut driver, &[]);
        assert_eq!(reasons(&driver).contains(&ReasonKind::Relapsed), relapses > 1);
    }
}

#[test]
fn an_unreadable_machine_takes_the_place_of_a_healthy_one_in_a_renewal() {
    let mut driver = proven(2, 60);
    let change = rscaler_command::RenewalChange::Start { batch: 1 };
    driver.apply(Command::Renew { cluster: name("web"), change }).unwrap();
    work(&mut driver, "start");
    fail_reading(&mut driver, "web-2");
    let marks = ["web-1", "web-2"].map(|host| driver.state.machine(&name(host)).unwrap().replace);
    assert_eq!(marks, [None, Some(ReplaceReason::Renewed)]);
}
