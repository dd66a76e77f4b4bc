//! Messages that are refused or postponed, and alerts that are sent again.
#![allow(clippy::unwrap_used)]
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::runs::shares::{Budget, OPEN_RUNS_MAX};
use crate::tasks::retry_pauses::pause_after;
use crate::testing::*;
use rscaler_command::{Change, Command, EndingResult, Expect};
use rscaler_model::*;

/// Triggers `hot0` and so on, which tell the Alertmanager `tell`.
fn driver(triggers: usize) -> Driver {
    at_level(level::FEATURE_LEVEL, triggers)
}

fn at_level(level: u16, triggers: usize) -> Driver {
    let mut driver = Driver::at_level(level, 2);
    driver.fleet(&["web01"]);
    let Spec::Action(mut action) = webhook() else { unreachable!() };
    if let ActionKind::Webhook(webhook) = &mut Arc::make_mut(&mut action).kind {
        webhook.preset = Some(Preset::Alertmanager);
    }
    driver.put("tell", Spec::Action(action));
    for number in 0..triggers {
        label(&mut driver, &format!("hot{number}"), "db");
    }
    driver.pass(1000);
    driver
}

fn label(driver: &mut Driver, object: &str, team: &str) {
    let spec = trigger(|trigger| {
        (trigger.per, trigger.steps) = (Per::Node, Vec::new());
        trigger.notify = Notify { to: Some(vec![name("tell")]), ..Notify::default() };
    });
    let labels = BTreeMap::from([("team".to_string(), team.to_string())]);
    let change =
        Change::Put { name: name(object), spec, labels, description: String::new(), expect: Expect::Any };
    driver.configure(vec![change]).unwrap();
}

fn load(driver: &mut Driver, value: f64) {
    driver.pass(1000);
    let at = driver.state.clock().wall.0 / 1000 - BEGIN;
    assert_eq!(driver.push(&[("web01", at, value)]), 1);
    driver.pass(1000);
}

fn assigned(driver: &Driver) -> Vec<u64> {
    driver.state.open_tasks().filter(|task| task.executor.is_some()).map(|task| task.id.0).collect()
}

fn pause_of(driver: &Driver, task: u64) -> u128 {
    driver.task(task).not_before.since(driver.state.clock().elapsed).as_millis()
}

/// How many messages wait for `tell`, if it has trouble.
fn issue(driver: &Driver) -> Option<u32> {
    driver.state.delivery_issues().get(&name("tell")).map(|issue| issue.waiting)
}

/// The title and the team of what a peer sends again.
fn resent(driver: &Driver, peer: u64) -> Vec<String> {
    let all = driver.state.resendings(PeerId(peer)).into_values().flat_map(|one| one.announcements);
    all.map(|one| format!("{} {:?}", one.message.title(), one.labels.get("team"))).collect()
}

#[test]
fn ninety_triggers_lose_nothing_at_twenty_messages_a_minute() {
    let mut driver = driver(90);
    load(&mut driver, 5.0);
    let mut taken = [0; 7];
    let mut allowed_from = BTreeMap::new();
    for second in 0..420 {
        for task in assigned(&driver) {
            assert!(allowed_from.get(&task).is_none_or(|from| second >= *from), "task {task} is too early");
            let minute = second as usize / 60;
            if taken[minute] < 20 {
                taken[minute] += 1;
                driver.carry_out(task, EndingResult::Succeeded);
            } else {
                driver.carry_out(task, EndingResult::Postponed { seconds: 60 - second % 60 });
                allowed_from.insert(task, second + 60 - second % 60);
                assert!(issue(&driver).is_some());
            }
        }
        driver.pass(1000);
    }
    assert_eq!(driver.task_states(), [TaskState::Succeeded; 90], "{taken:?}");
    assert!((1..=90).all(|task| driver.task(task).tries == 0));
    assert_eq!(issue(&driver), None);
}

#[test]
fn a_receiver_can_not_postpone_a_message_for_ever() {
    let mut driver = driver(1);
    load(&mut driver, 5.0);
    driver.carry_out(1, EndingResult::Postponed { seconds: u32::MAX });
    assert!((3_600_000..4_600_000).contains(&pause_of(&driver, 1)));
    let mut task = driver.task(1).clone();
    let retry = driver.state.action_of(TaskId(1)).unwrap().retry.clone();
    let mut now = task.created;
    let at_once = Some(EndingResult::Postponed { seconds: 0 });
    while let Some(pause) = pause_after(&mut task, &retry, TaskState::Failed, at_once, now) {
        (now, task.attempt) = (now + pause, task.attempt + 1);
        assert!(task.attempt < 400);
    }
    assert_eq!((now.since(task.created).as_secs() / 3600, task.tries), (6, 10));
}

#[test]
fn pauses_vary_once_all_peers_know_that() {
    for (level, different) in [(level::DELIVERIES - 1, 1), (level::FEATURE_LEVEL, 4)] {
        let mut driver = at_level(level, 4);
        load(&mut driver, 5.0);
        driver.pass(2000);
        (1..=4).for_each(|task| driver.carry_out(task, EndingResult::Failed));
        let pauses: BTreeSet<u128> = (1..=4).map(|task| pause_of(&driver, task)).collect();
        assert!(pauses.len() == different && pauses.iter().all(|ms| (3750..6250).contains(ms)), "{pauses:?}");
        assert_eq!(issue(&driver), Some(4));
    }
}

#[test]
fn a_message_counts_as_waiting_until_it_is_delivered_or_given_up() {
    let mut driver = driver(3);
    load(&mut driver, 5.0);
    assert_eq!(crate::messages_waiting(&driver.state), 3);
    driver.carry_out(1, EndingResult::Succeeded);
    driver.carry_out(2, EndingResult::Failed);
    driver.carry_out(3, EndingResult::Refused);
    driver.restart();
    assert_eq!(crate::messages_waiting(&driver.state), 1);
    assert_eq!(crate::messages_given_up(&driver.state), 1);
}

#[test]
fn a_permanent_refusal_holds_nothing_back_and_shows_until_a_message_is_taken() {
    let mut driver = driver(1);
    load(&mut driver, 5.0);
    load(&mut driver, 1.0);
    driver.carry_out(1, EndingResult::Refused);
    driver.restart();
    assert_eq!(
        (driver.task(1).state, assigned(&driver), issue(&driver)),
        (TaskState::Failed, vec![2], Some(0))
    );
    driver.carry_out(2, EndingResult::Succeeded);
    assert_eq!(issue(&driver), None);

    driver.apply(Command::Resent { action: name("tell"), failure: Some("down".to_string()) }).unwrap();
    assert_eq!(issue(&driver), Some(0));
    driver.try_delete(Kind::Trigger, "hot0").unwrap();
    driver.try_delete(Kind::Action, "tell").unwrap();
    driver.pass(1000);
    assert_eq!(issue(&driver), None);
}

#[test]
fn an_alert_is_sent_again_by_one_peer_with_its_first_labels_until_five_minutes_after_its_end() {
    let mut driver = driver(1);
    load(&mut driver, 5.0);
    driver.carry_out(1, EndingResult::Succeeded);
    driver.apply(Command::Acknowledge { trigger: name("hot0"), note: String::new() }).unwrap();
    label(&mut driver, "hot0", "web");
    driver.restart();
    let firing = [r#"hot0 fires on web01 Some("db")"#];
    assert!(resent(&driver, 1) == firing && resent(&driver, 2).is_empty());
    driver.alive.remove(&PeerId(1));
    driver.pass(5000);
    assert!(resent(&driver, 2) == firing && resent(&driver, 1).is_empty());

    load(&mut driver, 1.0);
    assert_eq!(resent(&driver, 2), [r#"hot0 has recovered on web01 Some("db")"#]);
    load(&mut driver, 5.0);
    assert_eq!(resent(&driver, 2), [r#"hot0 fires on web01 Some("web")"#]);
    assert_eq!(driver.state.messages.announcements.len(), 2, "the recovery that waits needs its labels");
    load(&mut driver, 1.0);
    (2..=4).for_each(|task| driver.carry_out(task, EndingResult::Succeeded));
    driver.pass(290_000);
    assert_eq!(resent(&driver, 2), [r#"hot0 has recovered on web01 Some("web")"#]);
    driver.pass(15_000);
    assert!(driver.state.messages.announcements.is_empty());
}

#[test]
fn an_alert_of_an_earlier_release_is_sent_again_and_ended_without_the_labels_that_it_never_had() {
    let mut driver = at_level(level::DELIVERIES - 1, 1);
    load(&mut driver, 5.0);
    driver.carry_out(1, EndingResult::Succeeded);
    assert!(driver.state.messages.announcements.is_empty());
    driver.use_level();
    driver.pass(6000);
    assert_eq!(resent(&driver, 1), ["hot0 fires on web01 None"]);
    load(&mut driver, 1.0);
    assert_eq!(resent(&driver, 1), ["hot0 has recovered on web01 None"]);
}

#[test]
fn a_message_or_an_alert_that_no_peer_can_send_is_a_problem() {
    let mut driver = driver(1);
    let Some(Spec::Action(mut action)) = driver.state.spec(Kind::Action, &name("tell")).cloned() else {
        unreachable!()
    };
    Arc::make_mut(&mut action).peer_labels = ["zone=dmz".to_string()].into();
    driver.put("tell", Spec::Action(action));
    let reason = |driver: &Driver| driver.state.delivery_issues()[&name("tell")].reason.clone();
    let lacking = "no peer that takes work has the label `zone=dmz`";
    load(&mut driver, 5.0);
    assert_eq!((issue(&driver), reason(&driver).as_str()), (Some(1), lacking));

    let work = ["zone=dmz".to_string()].into();
    driver.open_with(2, 99, Capabilities { work, tasks_max: 8, version: "1".to_string() });
    driver.pass(1000);
    assert_eq!(issue(&driver), None);
    driver.carry_out(1, EndingResult::Succeeded);
    driver.alive.remove(&PeerId(2));
    driver.pass(30_000);
    assert_eq!((issue(&driver), reason(&driver).as_str()), (Some(0), lacking));
}

#[test]
fn a_message_that_gets_no_run_is_a_problem_once_all_peers_know_that() {
    for (level, expected) in
        [(level::DELIVERIES - 1, None), (level::PLANS - 1, Some(0)), (level::FEATURE_LEVEL, Some(1))]
    {
        let mut driver = at_level(level, 1);
        driver.state.runs.shares_mut().add(&RunOwner::Trigger(name("other")), Budget::Runs, OPEN_RUNS_MAX);
        load(&mut driver, 5.0);
        assert_eq!(driver.events(|kind| matches!(kind, EventKind::NotificationDropped(..))).len(), 1);
        assert_eq!(issue(&driver), expected);
    }
}
