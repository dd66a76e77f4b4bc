//! Odd samples, silent nodes and waiting machines: what a careful person would decide.
#![allow(clippy::unwrap_used)]

use super::scaling_test::{desired, driver, load, nodes, open, policy, set_desired, settle, work};
use crate::testing::*;
use rscaler_command::{Change, Command, EndingResult, Expect, Progress};
use rscaler_model::*;

/// A cluster with so many machines in service, whose policy may act at once.
fn cluster(machines: u32, rules: Vec<ScalingRule>) -> Driver {
    let mut driver = driver();
    driver.put(
        "web",
        policy(|policy| {
            (policy.max, policy.rules, policy.cooldown_out, policy.cooldown_in) =
                (40, rules, secs(1), secs(10))
        }),
    );
    set_desired(&mut driver, machines);
    settle(&mut driver, 2);
    driver
}

fn measure(aggregate: Aggregate) -> ScalingMeasure {
    ScalingMeasure { source: MeasureSource::Counter { counter: name("load1"), instance: None }, aggregate }
}

fn near(value: f64) -> Vec<ScalingRule> {
    vec![ScalingRule::Target { measure: measure(Aggregate::Avg), value }]
}

fn add_two_above(threshold: f64) -> Vec<ScalingRule> {
    let op = Operator::Greater;
    let change = ScalingChange::Add(2);
    vec![ScalingRule::Step { measure: measure(Aggregate::Sum), op, threshold, hold: secs(0), change }]
}

fn push(driver: &mut Driver, values: &[(&str, f64)]) {
    driver.pass(1000);
    let at = driver.state.clock().wall.0 / 1000 - BEGIN;
    driver.push(&values.iter().map(|(node, value)| (*node, at, *value)).collect::<Vec<_>>());
}

#[test]
fn one_odd_sample_adds_a_few_nodes_and_infinity_none() {
    for (value, expected) in [(200.0, 6), (rscaler_series::VALUE_MAX, 2)] {
        let mut driver = cluster(2, near(2.0));
        push(&mut driver, &[("web-1", value), ("web-2", 2.0)]);
        assert_eq!(desired(&driver), expected, "{value}");
    }
}

#[test]
fn a_spike_adds_nothing_and_a_load_that_stays_adds_what_it_needs() {
    let mut driver = cluster(2, Vec::new());
    driver.put(
        "web",
        policy(|policy| {
            (policy.min, policy.max, policy.cooldown_in, policy.warm_up) = (2, 40, secs(240), secs(120))
        }),
    );
    load(&mut driver, 300, 1.9);
    load(&mut driver, 10, 200.0);
    load(&mut driver, 300, 1.9);
    assert_eq!(desired(&driver), 2);
    load(&mut driver, 200, 4.0);
    assert_eq!(desired(&driver), 4);
}

#[test]
fn a_step_does_not_wait_for_ever_for_nodes_that_do_not_come() {
    let mut driver = cluster(1, add_two_above(100.0));
    load(&mut driver, 290, 900.0);
    assert_eq!(desired(&driver), 3);
    load(&mut driver, 30, 900.0);
    assert_eq!(desired(&driver), 5);
}

#[test]
fn one_overloaded_node_among_silent_ones_grows_the_cluster_and_an_idle_one_does_not_shrink_it() {
    for (value, expected) in [(50.0, 5), (20.0, 3), (0.0, 3)] {
        let mut driver = cluster(3, near(10.0));
        for _ in 0..30 {
            push(&mut driver, &[("web-1", value)]);
        }
        assert_eq!(desired(&driver), expected, "{value}");
    }
}

#[test]
fn a_queue_that_is_pushed_for_one_node_counts_once_and_its_step_waits_for_its_nodes() {
    let mut driver = cluster(2, add_two_above(100.0));
    push(&mut driver, &[("web-1", 60.0)]);
    assert_eq!(desired(&driver), 2);
    (0..5).for_each(|_| push(&mut driver, &[("web-1", 900.0)]));
    assert_eq!(desired(&driver), 4);
}

#[test]
fn a_node_that_drains_does_not_hold_back_growth() {
    let mut driver = cluster(2, add_two_above(100.0));
    set_desired(&mut driver, 1);
    push(&mut driver, &[("web-2", 900.0)]);
    assert_eq!((driver.state.size_of(&name("web")).leaving, desired(&driver)), (1, 3));
}

#[test]
fn orders_that_wait_are_withdrawn_when_the_load_is_gone_and_no_working_node_makes_way_for_them() {
    let mut driver = cluster(2, near(2.0));
    load(&mut driver, 10, 4.0);
    let orders = open(&driver);
    assert_eq!(orders.len(), 2);
    for (task, ..) in &orders {
        driver.begin(*task);
        driver.report(*task, Progress::Machine(MachineReport::Requested { token: task.to_string() }));
    }
    load(&mut driver, 20, 2.0);
    for (task, ..) in orders {
        assert!(driver.task(task).cancel_requested);
        driver.finish(task, EndingResult::Cancelled);
    }
    settle(&mut driver, 2);
    assert_eq!((nodes(&driver), driver.state.machines().count()), (vec!["web-1".into(), "web-2".into()], 2));
    assert_eq!(driver.state.scaling(&name("web")).unwrap().failure, None);
}

#[test]
fn a_node_that_is_protected_while_it_leaves_keeps_its_machine_until_the_label_is_gone() {
    let mut driver = cluster(2, Vec::new());
    set_desired(&mut driver, 1);
    let label = |driver: &mut Driver, value: &str| {
        let spec = Spec::Node(driver.state.node(&name("web-1")).unwrap().clone());
        let labels = [(RemoveNodeAction::PROTECTED.to_string(), value.to_string())].into();
        let put = Change::Put {
            name: name("web-1"),
            spec,
            labels,
            description: String::new(),
            expect: Expect::Any,
        };
        driver.configure(vec![put]).unwrap();
    };
    label(&mut driver, "true");
    settle(&mut driver, 60);
    assert_eq!(nodes(&driver), ["web-1", "web-2"]);
    label(&mut driver, "false");
    driver.pass(11_000);
    work(&mut driver);
    assert_eq!(nodes(&driver), ["web-2"]);
}

#[test]
fn the_last_time_of_a_new_schedule_sets_the_bounds_and_no_older_one_does() {
    let schedule = |cron: &str, min, desired| ScalingRule::Schedule {
        cron: cron.to_string(),
        time_zone: "UTC".to_string(),
        min: Some(min),
        max: None,
        desired,
    };
    let mut driver = cluster(1, vec![schedule("0 7 * * *", 4, Some(9)), schedule("0 20 * * *", 6, None)]);
    for (rule, hours) in [(0, 2), (1, 13)] {
        let at = driver.state.clock().wall - secs(hours * 3600);
        driver.apply(Command::ScheduleScaling { cluster: name("web"), version: 1, rule, at }).unwrap();
    }
    assert_eq!(desired(&driver), 4);
}
