//! Triggers that fire while there is no room for a run.
#![allow(clippy::unwrap_used)]

use crate::testing::*;
use rscaler_command::{Command, EndingResult};
use rscaler_model::*;

fn fired(kind: &EventKind) -> bool {
    matches!(kind, EventKind::TriggerFired { .. })
}

/// A fleet in which the budget for triggers' runs is used up, with the trigger `busy`, which has just fired on `web01`.
fn fired_without_room(change: impl FnOnce(&mut Trigger)) -> Driver {
    let mut driver = Driver::with_peers(1);
    driver.fleet(&["web01", "web02"]);
    driver.put("busy", trigger(change));
    let scope = || Scope { cluster: Some(name("web")), node: None };
    let step = || rscaler_command::StartStep {
        with: Default::default(),
        what: rscaler_command::What::Named(name("tidy")),
        target: Target::LastNode,
        on_failure: OnFailure::Stop,
    };
    // No single owner can use up the budget, so several do.
    for peer in 0.. {
        let actor = Actor::Peer(PeerId(peer));
        let before = driver.index;
        while driver.start_as(&actor, scope(), vec![step()]).is_ok() {}
        if driver.index == before + 1 {
            break;
        }
    }
    now(&mut driver, 10, 5.0);
    let said = driver.events(fired);
    assert!(
        said[0].contains("its run begins as soon as there is room: all triggers together have "),
        "{said:?}"
    );
    driver.restart();
    driver
}

fn now(driver: &mut Driver, at: i64, value: f64) {
    driver.until(at);
    assert_eq!(driver.push(&[("web01", at, value)]), 1);
}

/// Ends the oldest unfinished run, and lets a second pass.
fn make_room(driver: &mut Driver) {
    let run = driver.state.runs_before(None).filter(|run| run.state == RunState::Running).last().unwrap().id;
    cancel(driver, run);
}

fn cancel(driver: &mut Driver, run: RunId) {
    driver.apply(Command::CancelRun(run)).unwrap();
    let task = driver.state.tasks_of(run)[0].0;
    if driver.task(task).executor.is_some() {
        driver.finish(task, EndingResult::Cancelled);
    }
    driver.pass(1_000);
}

/// The values with which the runs of `busy` were started.
fn runs(driver: &Driver) -> Vec<f64> {
    let runs = driver.state.runs_before(None).filter_map(|run| match &run.cause {
        Cause::Trigger { evidence, .. } => evidence.last().and_then(|sample| sample.value),
        _ => None,
    });
    runs.collect()
}

fn alarm(driver: &Driver) -> Alarm {
    driver.state.trigger_state(&name("busy")).unwrap().alarms[0].alarm.clone()
}

#[test]
fn a_run_without_room_begins_as_soon_as_there_is_some() {
    let mut driver = fired_without_room(|_| ());
    driver.pass(3_000);
    assert_eq!(runs(&driver), [0.0; 0]);
    assert!(alarm(&driver).refused.is_some());
    make_room(&mut driver);
    assert_eq!(runs(&driver), [5.0]);
    assert!(alarm(&driver).run.is_some() && alarm(&driver).refused.is_none());
    driver.restart();
    make_room(&mut driver);
    assert_eq!(runs(&driver), [5.0], "once");
    assert!(driver.state.triggers.due_runs.is_empty());
}

#[test]
fn the_latest_firing_counts_and_the_cooldown_from_when_its_run_begins() {
    let mut driver = fired_without_room(|t| t.cooldown = secs(20));
    now(&mut driver, 20, 1.0);
    now(&mut driver, 40, 7.0);
    assert_eq!(driver.events(fired).len(), 2);
    now(&mut driver, 50, 1.0);
    driver.until(59);
    make_room(&mut driver);
    make_room(&mut driver);
    assert_eq!(runs(&driver), [7.0], "though it has recovered: it fired");
    now(&mut driver, 75, 8.0);
    assert_eq!(driver.events(fired).len(), 2, "35 s after the firing, and 15 after the run began");
    // An open repair would hold back the next one on its host.
    let repair = alarm(&driver).run.unwrap();
    cancel(&mut driver, repair);
    now(&mut driver, 81, 9.0);
    assert_eq!(runs(&driver), [9.0, 7.0]);
}

#[test]
fn a_run_that_is_due_goes_with_its_trigger_or_node() {
    for gone in [(Kind::Trigger, "busy"), (Kind::Node, "web01")] {
        let mut driver = fired_without_room(|_| ());
        driver.try_delete(gone.0, gone.1).unwrap();
        make_room(&mut driver);
        assert_eq!(runs(&driver), [0.0; 0], "{gone:?}");
        assert!(driver.state.triggers.due_runs.is_empty());
    }
}

#[test]
fn a_run_that_is_due_does_not_begin_in_a_maintenance_window() {
    let mut driver = fired_without_room(|t| t.cooldown = secs(3600));
    driver.put("upgrade", window(WindowScope::Node(name("web01")), 0, 60));
    make_room(&mut driver);
    assert_eq!(runs(&driver), [0.0; 0]);
    assert_eq!(alarm(&driver).held, Some(Held::Maintenance(name("upgrade"))));
    driver.restart();
    driver.until(61);
    assert_eq!(runs(&driver), [5.0], "its condition still holds");
}

#[test]
fn no_cooldown_follows_from_a_firing_that_maintenance_left_without_a_run() {
    let mut driver = fired_without_room(|t| t.cooldown = secs(3600));
    now(&mut driver, 20, 1.0);
    driver.put("upgrade", window(WindowScope::Node(name("web01")), 0, 60));
    make_room(&mut driver);
    driver.restart();
    now(&mut driver, 61, 7.0);
    assert_eq!(runs(&driver), [7.0]);
}
