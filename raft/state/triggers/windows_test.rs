//! Windows that hold back only messages, or only steps.
#![allow(clippy::unwrap_used)]
use crate::balancing::service_test::cordon;
use crate::testing::*;
use rscaler_command::{Change, Command, EndingResult, Expect};
use rscaler_model::holds::{HoldReport, TriggerHold};
use rscaler_model::*;

/// A trigger `hot` for the whole cluster, with a step and a receiver.
fn driver() -> Driver {
    at_level(level::FEATURE_LEVEL)
}

fn at_level(level: u16) -> Driver {
    let mut driver = Driver::at_level(level, 1);
    driver.fleet(&["web01", "web02"]);
    driver.put("tell", webhook());
    let notify = Notify { to: Some(vec![name("tell")]), group_wait: secs(0), ..Notify::default() };
    driver.put("hot", trigger(|trigger| trigger.notify = notify));
    driver.pass(1000);
    driver
}

fn only(part: WindowPart, scope: WindowScope, to: i64) -> Spec {
    let Spec::MaintenanceWindow(whole) = window(scope, 0, to) else { unreachable!() };
    Spec::MaintenanceWindow(MaintenanceWindow { only: Some(part), ..whole })
}

fn hot() -> WindowScope {
    WindowScope::Trigger(name("hot"))
}

fn load(driver: &mut Driver, node: &str, value: f64) {
    driver.pass(1000);
    let at = driver.state.clock().wall.0 / 1000 - BEGIN;
    assert_eq!(driver.push(&[(node, at, value)]), 1);
}

/// Lets time pass, with a restart in it. Returns the messages and the steps that were carried out; steps end as `steps` says.
fn done(driver: &mut Driver, seconds: i64, steps: EndingResult) -> Vec<String> {
    let mut all = Vec::new();
    for second in 0..seconds {
        if second == 2 {
            driver.restart();
        }
        driver.pass(1000);
        let tasks = driver.state.open_tasks().filter(|task| task.executor.is_some());
        for (task, run) in tasks.map(|task| (task.id.0, task.run)).collect::<Vec<_>>() {
            let run = driver.state.run(run).unwrap();
            let (text, result) = match &run.cause {
                Cause::Notification(message) => {
                    let node = message.details[0].node.clone().unwrap();
                    (format!("{:?} {node}", message.status), EndingResult::Succeeded)
                }
                _ => (format!("steps on {}", run.scope.node.as_ref().unwrap()), steps),
            };
            driver.carry_out(task, result);
            all.push(text);
        }
    }
    all
}

fn seen(driver: &mut Driver, seconds: i64) -> Vec<String> {
    done(driver, seconds, EndingResult::Succeeded)
}

#[test]
fn a_window_for_messages_lets_the_steps_run_and_notifies_at_its_end_what_still_fires() {
    let mut driver = driver();
    driver.put("mute", only(WindowPart::Messages, hot(), 100));
    load(&mut driver, "web01", 5.0);
    assert_eq!(done(&mut driver, 90, EndingResult::Failed), ["steps on web01"]);
    assert_eq!(seen(&mut driver, 30), ["Firing web01"]);
}

#[test]
fn a_window_for_steps_notifies_at_once_and_runs_them_once_at_its_end() {
    let mut driver = driver();
    driver.put("mute", only(WindowPart::Steps, hot(), 30));
    load(&mut driver, "web01", 5.0);
    assert_eq!(seen(&mut driver, 20), ["Firing web01"]);
    let fired = driver.events(|kind| matches!(kind, EventKind::TriggerFired { run: None, .. }));
    assert!(fired[0].ends_with("maintenance window `mute` holds back its steps"), "{fired:?}");
    assert_eq!(seen(&mut driver, 30), ["steps on web01"]);
    let alarm = &driver.state.trigger_state(&name("hot")).unwrap().alarms[0].alarm;
    assert!(alarm.raised && alarm.held.is_none() && alarm.run.is_some(), "{alarm:?}");
}

#[test]
fn what_recovers_within_the_window_leaves_nothing_for_its_end() {
    for (part, expected) in [
        (WindowPart::Steps, &["Firing web01", "Recovered web01"][..]),
        (WindowPart::Messages, &["steps on web01"]),
    ] {
        for scope in [hot(), WindowScope::Node(name("web01"))] {
            let mut driver = driver();
            driver.put("mute", only(part, scope, 30));
            load(&mut driver, "web01", 5.0);
            let mut all = seen(&mut driver, 10);
            load(&mut driver, "web01", 1.0);
            all.extend(seen(&mut driver, 40));
            assert_eq!(all, expected, "{part:?}");
        }
    }
}

#[test]
fn a_window_for_one_node_holds_back_nothing_of_another_that_fires_later() {
    for (level, part, first, then) in [
        (level::FEATURE_LEVEL, WindowPart::Steps, "Firing web01", &["steps on web02", "Firing web02"][..]),
        (level::FEATURE_LEVEL, WindowPart::Messages, "steps on web01", &["Firing web02"]),
        // In older logs, the whole trigger is one alert.
        (level::ALERTS - 1, WindowPart::Steps, "Firing web01", &["steps on web02"]),
    ] {
        let mut driver = at_level(level);
        driver.put("mute", only(part, WindowScope::Node(name("web01")), 1000));
        load(&mut driver, "web01", 5.0);
        assert_eq!(seen(&mut driver, 10), [first]);
        load(&mut driver, "web02", 5.0);
        assert_eq!(seen(&mut driver, 10), then);
    }
}

#[test]
fn steps_that_were_held_back_also_wait_for_a_window_that_holds_back_everything() {
    let mut driver = driver();
    driver.put("mute", only(WindowPart::Steps, hot(), 20));
    driver.put("upgrade", window(hot(), 15, 40));
    load(&mut driver, "web01", 5.0);
    assert_eq!(seen(&mut driver, 35), ["Firing web01"]);
    assert_eq!(seen(&mut driver, 10), ["steps on web01"]);
}

#[test]
fn only_a_window_for_a_part_needs_upgraded_peers() {
    let level = |spec| Command::Configure(vec![put("mute", spec)]).level();
    assert_eq!(level(window(hot(), 0, 1)), rscaler_model::level::FIRST);
    assert_eq!(level(only(WindowPart::Steps, hot(), 1)), rscaler_model::level::WINDOW_PARTS);
}

/// The driver applies each entry also to the state from before the last restart, and compares the two.
#[test]
#[ignore = "slow"]
fn a_restart_changes_nothing_whatever_windows_labels_and_samples_come() {
    let variants =
        [(Per::Trigger, Aggregate::Each), (Per::Node, Aggregate::Each), (Per::Trigger, Aggregate::Max)];
    for (mut seed, (per, aggregate)) in (1_u64..).zip(variants) {
        let mut below = |limit: u64| {
            seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            ((seed >> 33) % limit) as usize
        };
        let mut driver = driver();
        let notify = Notify { to: Some(vec![name("tell")]), flapping: 0, ..Notify::default() };
        let spec = trigger(|one| {
            (one.per, one.conditions_mut().aggregate, one.notify, one.hold, one.cooldown) =
                (per, aggregate, notify, secs(1), secs(5));
            one.steps[0].target = Target::Cluster;
        });
        driver.put("hot", spec);
        for _ in 0..400 {
            let host = ["web01", "web02"][below(2)];
            let now = driver.state.clock().wall.0 / 1000 - BEGIN;
            match below(10) {
                0 => {
                    let zone = LabelSelector(vec![("zone".to_string(), LabelCondition::Present)]);
                    let scope =
                        [hot(), WindowScope::Node(name(host)), WindowScope::Labels(zone)][below(3)].clone();
                    let Spec::MaintenanceWindow(whole) = window(scope, now, now + 1 + below(20) as i64)
                    else {
                        unreachable!()
                    };
                    let only = [None, Some(WindowPart::Steps), Some(WindowPart::Messages)][below(3)];
                    driver.put(
                        ["a", "b"][below(2)],
                        Spec::MaintenanceWindow(MaintenanceWindow { only, ..whole }),
                    );
                }
                1 => {
                    let labels = [("zone".to_string(), "b".to_string())].into_iter().take(below(2)).collect();
                    let spec = node("web");
                    let description = String::new();
                    let change =
                        Change::Put { name: name(host), spec, labels, description, expect: Expect::Any };
                    driver.configure(vec![change]).unwrap();
                }
                2 => driver.restart(),
                _ => load(&mut driver, host, [1.0, 5.0, 5.0][below(3)]),
            }
            let tasks = driver.state.open_tasks().filter(|task| task.executor.is_some());
            for task in tasks.map(|task| task.id.0).collect::<Vec<_>>() {
                driver.carry_out(task, EndingResult::Succeeded);
            }
        }
        driver.restart();
        let fired = driver.events(|kind| matches!(kind, EventKind::TriggerFired { .. }));
        assert!(fired.len() > 3, "{fired:?}");
    }
}

fn hold_of_hot(driver: &Driver) -> HoldReport {
    let report = driver.state.trigger_state(&name("hot")).unwrap();
    crate::holds::of_alarm(&driver.state, &name("hot"), &report.alarms[0]).unwrap()
}

#[test]
fn a_window_is_not_mistaken_for_a_cordon_or_a_drain_because_of_its_name() {
    for called in ["rscaler.cordon", "rscaler.drain"] {
        let mut driver = driver();
        driver.put(called, only(WindowPart::Steps, hot(), 100));
        load(&mut driver, "web01", 5.0);
        let messages = driver.deliver_as_text(5).concat();
        assert!(messages.contains(&format!("maintenance window `{called}` holds back")), "{messages}");
        let report = hold_of_hot(&driver);
        assert_eq!(report.hold, TriggerHold::Window(name(called)));
        assert_eq!(report.until, Some(Timestamp((BEGIN + 100) * 1000)));
    }
}

#[test]
fn a_cordon_reports_its_host_and_its_end_beside_a_window_of_its_old_name() {
    let mut driver = driver();
    driver.put("rscaler.cordon", window(WindowScope::Node(name("web02")), 0, 1000));
    cordon(&mut driver, "web01", Some(30));
    load(&mut driver, "web01", 5.0);
    let report = hold_of_hot(&driver);
    assert_eq!(report.hold, TriggerHold::Cordon);
    assert_eq!(report.node, Some(name("web01")));

    let left = report.until.unwrap().since(driver.state.clock().wall).as_secs() as i64;
    assert_eq!(seen(&mut driver, left - 1), ["Firing web01"]);
    assert_eq!(seen(&mut driver, 3), ["steps on web01"]);
}

#[test]
fn a_window_is_known_by_its_name_alone_while_older_peers_do_the_same() {
    let mut driver = at_level(level::FACTS - 1);
    driver.put("rscaler.cordon", only(WindowPart::Steps, hot(), 100));
    load(&mut driver, "web01", 5.0);
    let fired = driver.events(|kind| matches!(kind, EventKind::TriggerFired { .. }));
    assert!(fired[0].ends_with("the host's cordon holds back its steps"), "{fired:?}");
}
