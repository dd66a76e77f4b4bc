//! Messages once each series has its own alert.
#![allow(clippy::unwrap_used)]
use crate::testing::*;
use rscaler_command::{Activity, Command, EndingResult};
use rscaler_model::*;

const NOTHING: [&str; 0] = [];

fn to(receivers: &[&str]) -> Notify {
    Notify { to: Some(receivers.iter().map(|receiver| name(receiver)).collect()), ..Notify::default() }
}

fn hot(change: impl FnOnce(&mut Trigger)) -> Spec {
    trigger(|trigger| {
        (trigger.per, trigger.notify) = (Per::Node, to(&["tell"]));
        change(trigger);
    })
}

fn driver(peers: u64) -> Driver {
    at_level(level::FEATURE_LEVEL, peers)
}

fn at_level(level: u16, peers: u64) -> Driver {
    let mut driver = Driver::at_level(level, peers);
    driver.fleet(&["web01", "web02"]);
    driver.put("tell", webhook());
    driver.put("page", webhook());
    driver
}

fn with_trigger(trigger: Spec) -> Driver {
    let mut driver = driver(1);
    driver.put("hot", trigger);
    driver.pass(1000);
    driver
}

#[test]
fn a_second_disk_is_reported_and_each_message_has_the_present_values() {
    let mut driver = with_trigger(hot(|trigger| trigger.per = Per::Series));
    driver.push_instances(&[("web01", "/a", 5.123_456)]);
    assert_eq!(driver.deliver_as_text(3), ["tell: hot fires on web01: load1 `/a` is 5.123, > 4"]);
    driver.push_instances(&[("web01", "/a", 7.0), ("web01", "/b", 9.0)]);
    assert_eq!(
        driver.deliver_as_text(3),
        [
            "tell: hot fires on web01: load1 `/b` is 9, > 4; its steps have not begun: run 1 still repairs this host | load1 `/a` is 7, > 4"
        ]
    );
    driver.push_instances(&[("web01", "/a", 1.0)]);
    let (_, message, run) = driver.deliver(3).remove(0);
    assert_eq!((message.status, message.recovered.count), (Status::Firing, 0));
    assert!(!driver.state.alerts_of_run(driver.state.run(run).unwrap()).0[0].fires);
}

#[test]
fn a_relapse_within_the_cooldown_is_reported() {
    let mut driver = with_trigger(hot(|trigger| trigger.cooldown = secs(3600)));
    let mut messages = Vec::new();
    for value in [9.0, 1.0, 9.0] {
        driver.push_instances(&[("web01", "/a", value)]);
        messages = driver.deliver_as_text(3);
    }
    assert!(
        messages[0]
            .ends_with("the last repair did not last, and the cooldown holds back the next for 60 minutes"),
        "{messages:?}"
    );
}

#[test]
fn a_changed_threshold_or_query_neither_reports_a_recovery_nor_repairs_again() {
    let mut driver = with_trigger(hot(|_| ()));
    driver.push_instances(&[("web01", "/a", 9.0)]);
    driver.deliver_as_text(3);
    driver.put(
        "hot",
        hot(|trigger| (trigger.conditions_mut().when[0].threshold, trigger.hold) = (5.0, secs(60))),
    );
    assert_eq!(driver.deliver_as_text(20), NOTHING);
    driver.push_instances(&[("web01", "/a", 9.0)]);
    assert_eq!(driver.deliver_as_text(70), NOTHING);
    assert_eq!(driver.events(|kind| matches!(kind, EventKind::TriggerFired { .. })).len(), 1);
}

#[test]
fn an_alert_that_an_earlier_release_has_reported_is_not_reported_again_but_its_end_is() {
    let mut driver = at_level(level::ALERTS - 1, 1);
    driver.put("hot", hot(|_| ()));
    driver.pass(1000);
    driver.push_instances(&[("web01", "/a", 9.0), ("web01", "/b", 9.0)]);
    assert_eq!(driver.deliver_as_text(3).len(), 1);
    driver.use_level();
    assert_eq!(driver.deliver_as_text(12), NOTHING);
    driver.push_instances(&[("web01", "/a", 1.0), ("web01", "/b", 1.0)]);
    assert!(driver.deliver_as_text(3)[0].starts_with("tell: hot has recovered on web01"));
}

#[test]
fn a_cause_without_a_node_explains_no_node() {
    let mut driver = with_trigger(hot(|_| ()));
    driver.put("down", expression(|trigger| trigger.notify = to(&[])));
    driver.put("hot", hot(|trigger| trigger.notify.depends_on = vec![name("down")]));
    driver.evaluate("down", &[("instance=switch", 0.0), ("node=web02", 0.0)]);
    driver.push_instances(&[("web01", "/a", 9.0), ("web02", "/a", 9.0)]);
    assert_eq!(driver.deliver_as_text(3), ["tell: hot fires on web01: load1 `/a` is 9, > 4"]);
}

#[test]
fn a_server_that_a_pack_reports_as_down_is_not_reported_again_as_a_failed_unit() {
    let messages_with = |pack_receiver: &str| {
        let mut driver = at_level(level::PLANS - 1, 1);
        for (trigger, label, receiver) in [("failed", "suggestion", "tell"), ("down", "pack", pack_receiver)]
        {
            let mut change = put(trigger, expression(|spec| spec.notify = to(&[receiver])));
            let rscaler_command::Change::Put { labels, .. } = &mut change else { panic!("it puts") };
            labels.insert(label.into(), "it".into());
            driver.configure(vec![change]).unwrap();
        }
        driver.evaluate("down", &[("node=web01 name=redis", 0.0)]);
        assert_eq!(driver.deliver_as_text(3).len(), 1);
        let units =
            [("node=web01 name=redis", 1.0), ("node=web01 name=shop", 2.0), ("node=web02 name=redis", 3.0)];
        driver.evaluate("failed", &units);
        driver.deliver_as_text(3).join(" ")
    };
    let same = messages_with("tell");
    assert!(!same.contains("is 1") && same.contains("is 2") && same.contains("is 3"), "{same}");
    assert!(messages_with("page").contains("is 1"));
}

#[test]
fn a_receiver_with_a_route_hears_only_of_its_alerts_and_of_their_end() {
    let mut driver = with_trigger(expression(|trigger| trigger.notify = to(&["tell", "page"])));
    driver
        .change_settings(|settings| {
            settings.routes = [(name("page"), "severity=critical".parse().unwrap())].into()
        })
        .unwrap();
    assert!(driver.change_settings(|settings| settings.heartbeat = Some(name("tidy"))).is_err());
    let warning = ("node=web01 severity=warning", 1.0);
    let critical = ("node=web02 severity=critical", 2.0);
    driver.evaluate("hot", &[warning]);
    assert_eq!(driver.deliver_as_text(3), ["tell: hot fires on web01: the value is 1"]);
    driver.evaluate("hot", &[warning, critical]);
    assert_eq!(driver.deliver_as_text(3)[0], "page: hot fires on web02: the value is 2");
    driver.evaluate("hot", &[warning]);
    assert_eq!(driver.deliver_as_text(3)[0], "page: hot has recovered on web02: the value is 2");
    driver.change_settings(|settings| settings.routes.clear()).unwrap();
    assert_eq!(driver.deliver_as_text(8), ["page: hot fires on web01: the value is 1"]);
}

#[test]
fn reminders_go_on_for_an_alert_that_flaps_and_then_stays() {
    let mut driver =
        with_trigger(hot(|trigger| (trigger.notify.flapping, trigger.notify.repeat) = (3, Some(secs(60)))));
    for value in [9.0, 1.0, 9.0] {
        driver.push_instances(&[("web01", "/a", value)]);
        driver.deliver_as_text(3);
    }
    assert!(driver.deliver_as_text(70)[0].starts_with("tell: hot still fires on web01"));
}

/// At this level `apply` finds some troubles, so a test needs no planner.
fn before_plans(trigger: Spec) -> Driver {
    let mut driver = at_level(level::PLANS - 1, 1);
    driver.put("hot", trigger);
    driver.pass(1000);
    driver
}

#[test]
fn the_receivers_of_a_trigger_hear_that_its_expression_fails_and_works_again() {
    let mut driver = before_plans(expression(|trigger| trigger.notify = to(&["tell"])));
    driver.fail_evaluation("hot");
    let why = "trigger hot finds no alerts, because its expression fails: two series match";
    assert_eq!(driver.deliver_as_text(30), [format!("tell: rscaler.rule-fails fires: {why}")]);
    driver.restart();
    driver.evaluate("hot", &[]);
    assert_eq!(driver.deliver_as_text(20), [format!("tell: rscaler.rule-fails has recovered: {why}")]);
    assert_eq!(driver.refused("rscaler.rule-fails", hot(|_| ())).fields[0].pointer, "/name");
}

#[test]
fn the_others_hear_of_a_receiver_that_has_given_up() {
    let mut driver = before_plans(hot(|trigger| trigger.steps.clear()));
    driver.change_settings(|settings| settings.notify = vec![name("tell"), name("page")]).unwrap();
    driver.push_instances(&[("web01", "/a", 9.0)]);
    driver.pass(1000);
    driver.carry_out(1, EndingResult::Refused);
    let messages = driver.deliver_as_text(20);
    assert!(
        messages.len() == 1
            && messages[0].starts_with("page: rscaler.receiver-fails fires: messages to tell"),
        "{messages:?}"
    );
}

#[test]
fn a_lost_peer_a_filling_disk_and_a_missing_backup_are_reported() {
    let mut driver = at_level(level::PLANS - 1, 3);
    driver.change_settings(|settings| settings.notify = vec![name("tell")]).unwrap();
    driver.alive.remove(&PeerId(3));
    let messages = driver.deliver_as_text(200);
    assert!(
        messages.len() == 1 && messages[0].contains("peer peer3 does not answer; 2 of 3 peers work"),
        "{messages:?}"
    );
    for (seconds_left, expected) in [
        (86_400, "fires: the disk of peer peer1 will be full in about 24 hours"),
        (u32::MAX, "has recovered"),
    ] {
        driver
            .apply(Command::RecordActivity(Activity::DiskFilling { peer: PeerId(1), seconds_left }))
            .unwrap();
        assert!(driver.deliver_as_text(20)[0].contains(expected));
    }
    let Spec::BackupPlan(mut plan) = backup_plan("/a") else { unreachable!() };
    plan.times = Times::Every(secs(3600));
    driver.put("hourly", Spec::BackupPlan(plan));
    driver.pass(3 * 3_600_000 + 890_000);
    assert!(driver.deliver_as_text(40)[0].contains("plan hourly has made no backup for 3 hours"));
}
