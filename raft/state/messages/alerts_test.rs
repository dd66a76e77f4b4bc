//! Which messages triggers and failed runs send, to whom, and when.
#![allow(clippy::unwrap_used)]
use crate::testing::*;
use rscaler_command::{Command, EndingResult};
use rscaler_model::*;

/// A trigger `hot` without steps that tells `tell` about each node.
fn driver(nodes: &[&str], change: impl FnOnce(&mut Notify)) -> Driver {
    at_level(level::FEATURE_LEVEL, nodes, change)
}

fn at_level(level: u16, nodes: &[&str], change: impl FnOnce(&mut Notify)) -> Driver {
    let mut driver = Driver::at_level(level, 1);
    driver.fleet(nodes);
    driver.put("tell", webhook());
    driver.put("page", webhook());
    driver.put(
        "down",
        trigger(|trigger| (trigger.per, trigger.conditions_mut().when[0].threshold) = (Per::Node, 100.0)),
    );
    driver.put("hot", hot(change));
    driver.pass(1000);
    driver
}

fn hot(change: impl FnOnce(&mut Notify)) -> Spec {
    trigger(|trigger| {
        (trigger.per, trigger.steps) = (Per::Node, Vec::new());
        trigger.notify = Notify { to: Some(vec![name("tell")]), group_wait: secs(10), ..Notify::default() };
        change(&mut trigger.notify);
    })
}

fn load(driver: &mut Driver, node: &str, value: f64) {
    driver.pass(1000);
    let at = driver.state.clock().wall.0 / 1000 - BEGIN;
    assert_eq!(driver.push(&[(node, at, value)]), 1);
}

/// The messages that peers have to send now, each with its task.
fn open(driver: &Driver) -> Vec<(u64, String)> {
    let tasks = driver.state.open_tasks().filter(|task| task.executor.is_some());
    let message = |task: &Task| {
        let run = driver.state.run(task.run)?;
        let Cause::Notification(message) = &run.cause else { return None };
        Some((task.id.0, format!("{}: {}", run.steps[0].action.as_ref()?, message.title())))
    };
    tasks.filter_map(|task| message(task)).collect()
}

/// Lets time pass, with a restart in it, and returns the messages that were delivered.
fn sent(driver: &mut Driver, seconds: i64) -> Vec<String> {
    let mut all = Vec::new();
    for second in 0..seconds {
        driver.pass(1000);
        if second == 2 {
            driver.restart();
        }
        for (task, message) in open(driver) {
            driver.carry_out(task, EndingResult::Succeeded);
            all.push(message);
        }
    }
    all
}

const NOTHING: [&str; 0] = [];

#[test]
fn a_hundred_hosts_that_fire_together_are_one_message_and_their_recovery_is_another() {
    let names: Vec<String> = (0..100).map(|number| format!("web{number:02}")).collect();
    let mut driver =
        driver(&names.iter().map(String::as_str).collect::<Vec<_>>(), |notify| notify.group_wait = secs(60));
    for (value, expected) in
        [(5.0, "tell: hot fires on 100 hosts"), (1.0, "tell: hot has recovered on 100 hosts")]
    {
        for pair in names.chunks(2) {
            driver.pass(1000);
            let at = driver.state.clock().wall.0 / 1000 - BEGIN;
            driver.push(&[(&pair[0], at, value), (&pair[1], at, value)]);
        }
        assert_eq!(sent(&mut driver, 90), [expected]);
    }
    assert!(driver.state.messages.alerts.is_empty() && driver.state.messages.alerting.is_empty());
}

#[test]
fn a_firing_that_is_over_before_its_message_is_still_reported() {
    let mut driver = driver(&["web01"], |_| ());
    load(&mut driver, "web01", 5.0);
    load(&mut driver, "web01", 1.0);
    assert_eq!(sent(&mut driver, 30), ["tell: hot has fired briefly on web01"]);
}

#[test]
fn it_repeats_and_escalates_until_somebody_acknowledges_and_again_when_another_host_fires() {
    repeats_and_escalates(level::FEATURE_LEVEL, "web02");
}

#[test]
fn in_an_older_log_an_acknowledged_host_escalates_with_the_next_one() {
    repeats_and_escalates(level::FIRST, "2 hosts");
}

/// `paged` is what the receiver of the escalation hears of.
fn repeats_and_escalates(level: u16, paged: &str) {
    let escalate = Some(Escalation { after: secs(90), to: vec![name("page")] });
    let mut driver = at_level(level, &["web01", "web02"], |notify| {
        (notify.repeat, notify.escalate) = (Some(secs(60)), escalate)
    });
    let acknowledge = Command::Acknowledge { trigger: name("hot"), note: "mine".to_string() };
    assert!(driver.apply(acknowledge.clone()).is_err());
    load(&mut driver, "web01", 5.0);
    assert_eq!(sent(&mut driver, 85), ["tell: hot fires on web01", "tell: hot still fires on web01"]);
    driver.apply(acknowledge).unwrap();
    assert_eq!(sent(&mut driver, 200), NOTHING);
    load(&mut driver, "web02", 5.0);
    assert_eq!(
        sent(&mut driver, 110),
        [
            "tell: hot fires on 2 hosts",
            "tell: hot still fires on 2 hosts",
            &format!("page: hot fires on {paged}, and nobody has acknowledged it"),
            "tell: hot fires on 2 hosts, and nobody has acknowledged it"
        ]
    );
    load(&mut driver, "web01", 1.0);
    load(&mut driver, "web02", 1.0);
    assert_eq!(
        sent(&mut driver, 100),
        [format!("page: hot has recovered on {paged}").as_str(), "tell: hot has recovered on 2 hosts"]
    );
}

#[test]
fn a_host_that_flaps_is_reported_once_and_again_when_it_is_calm() {
    // Reminders go on while it flaps, but not in older logs.
    for (level, reminders) in [(level::FEATURE_LEVEL, 1), (level::FIRST, 0)] {
        let mut driver =
            at_level(level, &["web01"], |notify| (notify.flapping, notify.repeat) = (4, Some(secs(60))));
        let mut all = Vec::new();
        for value in [5.0, 1.0].repeat(5) {
            load(&mut driver, "web01", value);
            all.extend(sent(&mut driver, 15));
        }
        assert_eq!(
            all[..4],
            ["fires", "has recovered", "fires", "flaps"].map(|what| format!("tell: hot {what} on web01"))
        );
        assert_eq!(all[4..], vec!["tell: hot still fires on web01"; reminders]);
        assert_eq!(sent(&mut driver, 800), NOTHING);
        assert_eq!(sent(&mut driver, 120), ["tell: hot has recovered on web01"]);
    }
}

#[test]
fn a_host_is_left_out_while_a_trigger_that_this_one_depends_on_fires_for_it() {
    let mut driver = driver(&["web01", "web02"], |notify| notify.depends_on = vec![name("down")]);
    load(&mut driver, "web01", 5.0);
    load(&mut driver, "web02", 5.0);
    load(&mut driver, "web01", 500.0);
    assert_eq!(sent(&mut driver, 30), ["tell: hot fires on web02"]);
    load(&mut driver, "web01", 5.0);
    // It gets two readings and 30 s to recover with its cause.
    assert_eq!(sent(&mut driver, 45), NOTHING);
    assert_eq!(sent(&mut driver, 30), ["tell: hot fires on 2 hosts"]);
    let circle = trigger(|trigger| trigger.notify.depends_on = vec![name("hot")]);
    assert_eq!(driver.refused("down", circle).fields[0].pointer, "/depends_on");
}

#[test]
fn a_mute_stops_reminders_and_new_firings_until_it_ends() {
    for scope in [WindowScope::Trigger(name("hot")), WindowScope::Labels("zone!=b".parse().unwrap())] {
        let mut driver = driver(&["web01", "web02"], |notify| notify.repeat = Some(secs(60)));
        load(&mut driver, "web01", 5.0);
        assert_eq!(sent(&mut driver, 20).len(), 1);
        driver.put("mute", window(scope, 0, 200));
        while driver.state.clock().wall.0 / 1000 - BEGIN < 185 {
            load(&mut driver, "web02", 5.0);
            assert_eq!(sent(&mut driver, 9), NOTHING);
        }
        load(&mut driver, "web02", 5.0);
        assert!(sent(&mut driver, 30).last().unwrap().ends_with("fires on 2 hosts"));
    }
}

#[test]
fn a_muted_trigger_still_explains_those_that_depend_on_it() {
    let mut driver = driver(&["web01"], |notify| notify.depends_on = vec![name("down")]);
    driver.put("mute", window(WindowScope::Trigger(name("down")), 0, 200));
    load(&mut driver, "web01", 500.0);
    assert_eq!(sent(&mut driver, 25), NOTHING);
}

#[test]
fn a_recovery_waits_until_its_firing_is_delivered() {
    let mut driver = driver(&["web01"], |notify| notify.group_wait = secs(0));
    load(&mut driver, "web01", 5.0);
    driver.pass(1000);
    driver.carry_out(1, EndingResult::Failed);
    load(&mut driver, "web01", 1.0);
    assert_eq!(sent(&mut driver, 20), ["tell: hot fires on web01", "tell: hot has recovered on web01"]);
}

#[test]
fn receivers_hear_of_the_end_if_the_trigger_is_deleted() {
    let mut driver = driver(&["web01"], |_| ());
    load(&mut driver, "web01", 5.0);
    sent(&mut driver, 20);
    driver.try_delete(Kind::Trigger, "hot").unwrap();
    assert_eq!(
        sent(&mut driver, 20),
        ["tell: hot no longer fires, because it or its hosts were changed or deleted"]
    );
    assert!(driver.state.messages.alerting.is_empty());
}

#[test]
fn failed_runs_of_a_trigger_are_one_message_to_the_receivers_of_the_settings() {
    let mut driver = driver(&["web01", "web02"], |notify| notify.depends_on = vec![name("down")]);
    let settings = |action| Settings { notify: vec![name(action)], ..Settings::default() };
    assert!(driver.apply(Command::ChangeSettings { settings: settings("tidy"), version: None }).is_err());
    driver.apply(Command::ChangeSettings { settings: settings("page"), version: None }).unwrap();
    assert!(driver.try_delete(Kind::Action, "page").is_err());
    driver.pass(1000);
    driver.push(&[("web01", 2, 500.0), ("web02", 2, 500.0)]);
    driver.carry_out(1, EndingResult::Failed);
    driver.carry_out(2, EndingResult::Failed);
    assert_eq!(
        sent(&mut driver, 200),
        ["page: down fires on 2 hosts", "page: 2 runs of trigger down have failed"]
    );
}

#[test]
fn new_receivers_hear_of_what_fires_already() {
    for by_settings in [false, true] {
        let mut driver = driver(&["web01"], |_| ());
        driver.try_delete(Kind::Trigger, "hot").unwrap();
        load(&mut driver, "web01", 500.0);
        assert_eq!(sent(&mut driver, 10), NOTHING);
        if by_settings {
            let settings = Settings { notify: vec![name("tell")], ..Settings::default() };
            driver.apply(Command::ChangeSettings { settings, version: None }).unwrap();
        } else {
            let mut down = driver.state.trigger(&name("down")).unwrap().clone();
            down.notify.to = Some(vec![name("tell")]);
            driver.put("down", Spec::Trigger(Box::new(down)));
        }
        assert_eq!(sent(&mut driver, 10), ["tell: down fires on web01"]);
    }
}

#[test]
fn fifty_messages_wait_for_a_receiver_that_is_down_and_none_overtakes_if_one_is_cancelled() {
    let mut driver = driver(&["web01"], |notify| notify.group_wait = secs(0));
    for value in [5.0, 1.0].repeat(30) {
        load(&mut driver, "web01", value);
        driver.pass(1000);
    }
    let waiting: Vec<RunId> = driver.state.runs.open().iter().copied().collect();
    assert_eq!(waiting, Vec::from_iter(std::iter::once(1).chain(11..=60).map(RunId)));
    driver.restart();
    driver.apply(Command::CancelRun(RunId(59))).unwrap();
    assert_eq!(open(&driver), [(1, "tell: hot fires on web01".to_string())]);
    let all = sent(&mut driver, 55);
    assert_eq!((all.len(), all[49].as_str()), (50, "tell: hot has recovered on web01"));
}

#[test]
fn a_mail_that_some_recipients_have_holds_back_no_later_one_and_only_the_newest_go_on() {
    let mut driver = driver(&["web01"], |notify| (notify.group_wait, notify.flapping) = (secs(0), 0));
    for (task, value) in (1..=8).zip([5.0, 1.0].repeat(4)) {
        load(&mut driver, "web01", value);
        driver.pass(1000);
        driver.begin(task);
        assert!(driver.report(task, rscaler_command::Progress::Reached("for 2".to_string())));
        driver.finish(task, EndingResult::Failed);
        if task % 3 == 0 {
            driver.restart();
        }
    }
    let going = driver.state.open_tasks().filter(|task| !task.cancel_requested).map(|task| task.id.0);
    assert_eq!(going.collect::<Vec<_>>(), [3, 4, 5, 6, 7, 8]);
}
