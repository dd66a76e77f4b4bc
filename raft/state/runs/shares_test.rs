//! A single caller can't use up what other callers and triggers need.
#![allow(clippy::unwrap_used)]

use std::sync::Arc;

use super::shares::OPEN_RUNS_MAX;
use crate::testing::*;
use rscaler_command::{EndingResult, Rejection, RejectionKind, StartStep, What};
use rscaler_model::*;

fn caller(text: &str) -> Actor {
    Actor::User(name(text))
}

fn on_web() -> Scope {
    Scope { cluster: Some(name("web")), node: None }
}

fn inline(action: Action, target: Target) -> StartStep {
    StartStep {
        what: What::Inline(Arc::new(action)),
        target,
        on_failure: OnFailure::Stop,
        with: Default::default(),
    }
}

/// A script of this many bytes, different from all others.
fn script(driver: &Driver, bytes: usize) -> Action {
    command(|action| {
        let ActionKind::Command(command) = &mut action.kind else { panic!() };
        command.script = Value::Inline(format!("{}{}", driver.index, " ".repeat(bytes)));
    })
}

/// Starts runs with scripts of this many bytes until one is refused. Returns how many have started, and the refusal.
fn fill(driver: &mut Driver, who: &str, bytes: usize) -> (u64, Rejection) {
    for count in 0.. {
        let step = inline(script(driver, bytes), Target::Cluster);
        if let Err(refused) = driver.start_as(&caller(who), on_web(), vec![step]) {
            return (count, refused);
        }
        driver.log.clear();
    }
    unreachable!()
}

fn fires(driver: &mut Driver) -> bool {
    let runs = driver.state.runs_before(None).count();
    let at = driver.state.clock().wall.0 / 1000 - BEGIN + 1;
    driver.until(at);
    driver.push(&[("web01", at, 9.0)]);
    driver.state.runs_before(None).count() > runs
}

#[test]
#[ignore = "slow"]
fn a_caller_who_begins_all_runs_there_can_be_leaves_room_for_others_and_for_triggers() {
    for (bytes, budget) in [(0, OPEN_RUNS_MAX), (1_000_000, crate::limits::OPEN_PLANS_BYTES / 1_000_000)] {
        let mut driver = Driver::with_peers(1);
        driver.fleet(&["web01"]);
        driver.put("busy", trigger(|_| ()));
        let (had, refused) = fill(&mut driver, "ada", bytes);
        assert!((budget / 3..=budget * 3 / 8).contains(&had), "{had} of {budget}");
        assert_eq!(refused.kind, RejectionKind::TooMany);
        assert!(refused.message.starts_with("you have "), "{refused}");
        assert!(refused.message.contains("cancel some"), "{refused}");
        driver.restart();
        for who in ["bob", "eve"] {
            assert!(fill(&mut driver, who, bytes).0 > budget / 16, "{who} finds room");
        }
        for number in 0..9 {
            fill(&mut driver, &format!("more{number}"), bytes);
        }
        assert!(fires(&mut driver), "the rest is for triggers");
        driver.restart();
        // Once a run has ended, its owner may start another.
        let first = driver.state.runs_before(None).last().unwrap().id;
        driver.apply(rscaler_command::Command::CancelRun(first)).unwrap();
        let task = driver.state.tasks_of(first)[0].0;
        driver.finish(task, EndingResult::Cancelled);
        assert!(fill(&mut driver, "ada", bytes).0 <= 1);
    }
}

#[test]
fn a_trigger_that_fires_without_end_leaves_room_for_other_triggers() {
    let mut driver = Driver::with_peers(1);
    let nodes: Vec<String> = (0..OPEN_RUNS_MAX / 2).map(|number| format!("web{number:03}")).collect();
    driver.fleet(&nodes.iter().map(String::as_str).collect::<Vec<_>>());
    driver.put("flood", trigger(|trigger| trigger.per = Per::Node));
    driver.put("rare", trigger(|trigger| trigger.conditions_mut().when[0].threshold = 8.0));
    while driver.state.has_work_left() {
        driver.pass(100);
    }
    let runs_of = |driver: &Driver, of: &str| {
        let runs = driver.state.runs_before(None);
        let is_of = |run: &&Arc<Run>| run.cause.owner() == RunOwner::Trigger(name(of));
        runs.filter(is_of).map(|run| run.id).collect::<Vec<_>>()
    };
    let at = driver.state.clock().wall.0 / 1000 - BEGIN;
    driver.push(&nodes.iter().map(|node| (node.as_str(), at, 5.0)).collect::<Vec<_>>());
    driver.pass(2_000);
    assert_eq!(runs_of(&driver, "flood").len() as u64, OPEN_RUNS_MAX * 3 / 8);
    // The next ticks create their tasks.
    while driver.state.has_work_left() {
        driver.pass(100);
    }
    driver.restart();
    driver.push(&[("web499", at + 2, 9.0)]);
    let run = runs_of(&driver, "rare")[0];
    let task = driver.state.tasks_of(run)[0].0;
    assert!(driver.task(task).executor.is_some(), "before all others that wait");
    driver.carry_out(1, EndingResult::Succeeded);
    driver.carry_out(2, EndingResult::Succeeded);
    driver.pass(1_000);
    assert_eq!(
        runs_of(&driver, "flood").len() as u64,
        OPEN_RUNS_MAX * 3 / 8 + 1,
        "one of those that are due"
    );
}

#[test]
fn a_run_that_no_share_can_hold_is_refused_for_good() {
    let mut driver = Driver::with_peers(1);
    driver.fleet(&["web01"]);
    let steps = (0..40).map(|n| inline(script(&driver, 1_000_000 + n), Target::Cluster)).collect();
    let refused = driver.start_as(&caller("ada"), on_web(), steps).unwrap_err();
    assert_eq!(refused.kind, RejectionKind::Invalid);
    assert!(refused.message.contains("put large texts into files"), "{refused}");
}

#[test]
#[ignore = "slow"]
fn steps_of_a_caller_begin_only_while_its_share_of_tasks_has_room() {
    const NODES: usize = 2_000;
    let mut driver = Driver::with_peers(1);
    let nodes: Vec<String> = (0..NODES).map(|number| format!("web{number:04}")).collect();
    driver.fleet(&nodes.iter().map(String::as_str).collect::<Vec<_>>());
    let steps = || vec![inline(pause(secs(30)), Target::Nowhere), inline(command(|_| ()), Target::Cluster)];
    for _ in 0..45 {
        driver.start_as(&caller("ada"), on_web(), steps()).unwrap();
    }
    for task in 1..=45 {
        driver.carry_out(task, EndingResult::Succeeded);
    }
    for _ in 0..45 {
        driver.pass(10);
    }
    assert_eq!(
        driver.state.open_tasks().count(),
        38 * NODES,
        "three eighths of 200,000, and what the last step has more"
    );
    assert!(!driver.state.has_work_left(), "no tick can do more before tasks end");
    driver.apply(rscaler_command::Command::CancelRun(RunId(1))).unwrap();
    assert!(driver.state.has_work_left());
    driver.pass(10);
    assert!(driver.state.open_tasks().count() > 37 * NODES + 64, "one more has begun");
    assert!(!driver.state.has_work_left());
    assert!(driver.start_as(&caller("bob"), on_web(), steps()).is_ok());
}

#[test]
fn a_queue_of_one_caller_on_a_node_delays_no_other() {
    let mut driver = Driver::with_peers(1);
    driver.fleet(&["web01"]);
    let step = || vec![inline(command(|_| ()), Target::Cluster)];
    for _ in 0..100 {
        driver.start_as(&caller("ada"), on_web(), step()).unwrap();
    }
    let run_of = |driver: &mut Driver, who: &str| {
        let run = driver.start_as(&caller(who), on_web(), step()).unwrap();
        driver.state.tasks_of(run)[0].0
    };
    let bobs = run_of(&mut driver, "bob");
    assert!(driver.task(bobs).executor.is_some(), "one place is kept for others");
    let eves = run_of(&mut driver, "eve");
    assert!(driver.task(eves).executor.is_none(), "the node has its fill");
    driver.restart();
    driver.carry_out(1, EndingResult::Succeeded);
    assert!(driver.task(eves).executor.is_some());
    driver.carry_out(2, EndingResult::Succeeded);
    assert!(driver.task(4).executor.is_some(), "then the oldest again");
}

#[test]
fn a_run_on_all_nodes_delays_another_caller_by_one_task_where_peers_have_their_fill() {
    let mut driver = Driver::with_peers(1);
    let nodes: Vec<String> = (0..100).map(|number| format!("web{number:02}")).collect();
    driver.fleet(&nodes.iter().map(String::as_str).collect::<Vec<_>>());
    driver.start_as(&caller("ada"), on_web(), vec![inline(command(|_| ()), Target::Cluster)]).unwrap();
    let step = inline(command(|_| ()), Target::Named(name("web99")));
    let run = driver.start_as(&caller("bob"), on_web(), vec![step]).unwrap();
    let task = driver.state.tasks_of(run)[0].0;
    driver.restart();
    driver.carry_out(1, EndingResult::Succeeded);
    assert!(driver.task(task).executor.is_some());
}
