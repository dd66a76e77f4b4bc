//! What receivers get during and after an outage. The driver runs the real planner.
#![allow(clippy::unwrap_used)]
use std::sync::Arc;

use crate::testing::*;
use rscaler_command::{Command, EndingResult, Proposal};
use rscaler_decide::observed_deliveries::QUEUED_MAX;
use rscaler_model::*;

const NOTHING: [&str; 0] = [];

/// The trigger `hot` notifies `tell`, which gives up after two attempts that are about `backoff` seconds apart.
fn with_receiver(receiver: Spec, backoff: u64) -> Driver {
    at_level(level::FEATURE_LEVEL, receiver, backoff)
}

fn at_level(level: u16, receiver: Spec, backoff: u64) -> Driver {
    let Spec::Action(mut action) = receiver else { panic!("it is an action") };
    Arc::make_mut(&mut action).retry =
        Retry { attempts: 2, backoff: secs(backoff), on: vec![RetryOn::Failed] };
    let mut driver = Driver::at_level(level, 3);
    driver.fleet(&["web01", "web02"]);
    driver.put("key", Spec::Secret(Secret { sealed: sealed() }));
    driver.put("tell", Spec::Action(action));
    driver.put("hot", hot(|_| ()));
    driver.pass(1000);
    driver
}

fn hot(change: impl FnOnce(&mut Trigger)) -> Spec {
    trigger(|trigger| {
        trigger.per = Per::Node;
        trigger.steps = Vec::new();
        trigger.notify = Notify { to: Some(vec![name("tell")]), ..Notify::default() };
        change(trigger);
    })
}

fn load(driver: &mut Driver, host: &str, value: f64) {
    driver.push_instances(&[(host, "/a", value)]);
}

/// Gives this answer to all attempts for some seconds, and returns the peers that have made them.
fn answer(driver: &mut Driver, seconds: u64, result: EndingResult) -> Vec<u64> {
    let mut peers = Vec::new();
    for _ in 0..seconds {
        driver.pass(1000);
        let attempts: Vec<_> =
            driver.state.open_tasks().filter_map(|task| Some((task.id, task.executor?.peer))).collect();
        for (task, peer) in attempts {
            driver.carry_out(task.0, result);
            peers.push(peer.0);
        }
    }
    peers
}

/// Accepts all messages for some seconds, and returns each as `key: title`.
fn accept(driver: &mut Driver, seconds: u64) -> Vec<String> {
    let mut accepted = Vec::new();
    for (_, message, run) in driver.deliver(seconds) {
        let key = driver.state.key_of_message(driver.state.run(run).unwrap());
        accepted.push(format!("{key}: {}", message.title()));
    }
    accepted
}

fn report_resending(driver: &mut Driver, peer: u64, failure: Option<&str>) {
    let command = Command::Resent { action: name("tell"), failure: failure.map(str::to_string) };
    driver.propose(Proposal { request: None, origin: Actor::Peer(PeerId(peer)).into(), command }).unwrap();
}

#[test]
fn each_peer_tries_in_turn_and_the_one_that_gets_through_sends_the_next_message() {
    let mut driver = with_receiver(webhook(), 1);
    load(&mut driver, "web01", 9.0);
    assert_eq!(answer(&mut driver, 10, EndingResult::Failed), [1, 2]);
    driver.restart();
    assert_eq!(answer(&mut driver, 40, EndingResult::Succeeded), [3]);
    load(&mut driver, "web01", 1.0);
    assert_eq!(answer(&mut driver, 3, EndingResult::Succeeded), [3]);
}

#[test]
fn a_heartbeat_that_fails_moves_to_the_next_peer() {
    let mut driver = with_receiver(webhook(), 1);
    driver.change_settings(|settings| settings.heartbeat = Some(name("tell"))).unwrap();
    for peer in [1, 2, 3, 1] {
        assert!(driver.state.heartbeat_of(PeerId(peer)).is_some(), "{peer}");
        report_resending(&mut driver, peer, Some("no route"));
    }
}

#[test]
fn a_page_that_was_given_up_is_sent_anew_and_dated_by_its_acceptance() {
    let mut driver = at_level(level::PLANS - 1, pager(), 1);
    load(&mut driver, "web01", 9.0);
    driver.pass(1000);
    driver.use_level();
    answer(&mut driver, 10, EndingResult::Failed);
    assert_eq!(crate::messages_waiting(&driver.state), 1);
    driver.pass(35_000);
    assert_eq!(accept(&mut driver, 1), ["1: hot fires on web01"]);
    let entry = driver.state.incident(1).unwrap().entries_of(EntryKind::Message).next_back().unwrap();
    assert_eq!((entry.outcome, entry.at), (Some(RunState::Succeeded), driver.state.clock().wall));
    assert_eq!(accept(&mut driver, 40), NOTHING);
}

#[test]
fn after_an_outage_a_pager_gets_what_fires_first_and_no_page_for_what_is_over() {
    // With the short pause, each message is given up. With the long one, it still waits for its retry.
    for backoff in [1, 30] {
        let mut driver = with_receiver(pager(), backoff);
        for (host, value) in [("web01", 9.0), ("web01", 1.0), ("web02", 9.0)] {
            load(&mut driver, host, value);
            answer(&mut driver, 5, EndingResult::Failed);
        }
        driver.restart();
        assert_eq!(accept(&mut driver, 60), ["2: hot fires on web02", "1: hot has recovered on web01"]);
        assert!(driver.state.messages.unsent.is_empty());
    }
}

#[test]
fn after_an_outage_a_plain_webhook_gets_each_change_in_order() {
    let mut driver = with_receiver(webhook(), 30);
    for (host, value) in [("web01", 9.0), ("web01", 1.0), ("web02", 9.0)] {
        load(&mut driver, host, value);
        answer(&mut driver, 5, EndingResult::Failed);
    }
    assert_eq!(
        accept(&mut driver, 60),
        ["0: hot fires on web01", "0: hot has recovered on web01", "0: hot fires on web02"]
    );
}

#[test]
fn a_page_is_withdrawn_while_its_recovery_is_still_gathered() {
    let mut driver = with_receiver(pager(), 15);
    driver.put("hot", hot(|trigger| trigger.notify.group_wait = secs(30)));
    driver.pass(1000);
    load(&mut driver, "web01", 9.0);
    assert_eq!(answer(&mut driver, 35, EndingResult::Failed).len(), 1);
    load(&mut driver, "web01", 1.0);
    assert_eq!(accept(&mut driver, 60), ["1: hot has recovered on web01"]);
}

#[test]
fn an_open_key_is_resolved_even_after_its_trigger_is_deleted() {
    let mut driver = with_receiver(pager(), 1);
    load(&mut driver, "web01", 9.0);
    accept(&mut driver, 2);
    load(&mut driver, "web01", 1.0);
    answer(&mut driver, 80, EndingResult::Failed);
    driver.try_delete(Kind::Trigger, "hot").unwrap();
    assert_eq!(accept(&mut driver, 80), ["1: hot has recovered on web01"]);
}

#[test]
fn a_page_is_not_sent_anew_while_it_is_muted_or_after_a_permanent_refusal() {
    let mut driver = with_receiver(pager(), 1);
    load(&mut driver, "web01", 9.0);
    answer(&mut driver, 5, EndingResult::Failed);
    driver.put("mute", window(WindowScope::Trigger(name("hot")), 0, 70));
    assert_eq!(accept(&mut driver, 55), NOTHING);
    assert_eq!(answer(&mut driver, 80, EndingResult::Refused).len(), 1);
}

#[test]
fn an_acceptance_ends_a_back_off_but_not_a_pause_that_the_receiver_asked_for() {
    for (result, expected) in [(EndingResult::Failed, 1), (EndingResult::Postponed { seconds: 600 }, 0)] {
        let mut driver = with_receiver(pager(), 600);
        load(&mut driver, "web01", 9.0);
        answer(&mut driver, 5, result);
        report_resending(&mut driver, 2, None);
        assert_eq!(accept(&mut driver, 3).len(), expected, "{result:?}");
    }
}

#[test]
fn a_message_waits_for_the_pause_of_the_one_that_it_replaces() {
    let mut driver = with_receiver(pager(), 1);
    load(&mut driver, "web01", 9.0);
    answer(&mut driver, 2, EndingResult::Postponed { seconds: 40 });
    load(&mut driver, "web01", 1.0);
    assert_eq!(accept(&mut driver, 35), NOTHING);
    assert_eq!(accept(&mut driver, 30), ["1: hot has recovered on web01"]);
}

#[test]
fn keys_beyond_the_limit_of_a_queue_get_their_runs_later() {
    let mut driver = with_receiver(pager(), 1);
    let message =
        Arc::new(Notification::new((Kind::Trigger, name("hot")), None, Status::Recovered, Timestamp(1)));
    for key in 1..=QUEUED_MAX as u64 + 5 {
        let listed = RunAlerts { key, ..RunAlerts::default() };
        super::unsent::send_or_keep(&mut driver.state, &name("tell"), Arc::clone(&message), Some(listed));
    }
    assert_eq!(driver.state.runs.open().len(), QUEUED_MAX);
    assert_eq!(driver.deliver(QUEUED_MAX as u64 + 10).len(), QUEUED_MAX + 5);
}

#[test]
fn a_failed_repair_has_the_key_of_its_incident_and_does_not_open_it_again() {
    for (value, expected) in
        [(9.0, "1: A run of trigger hot has failed"), (1.0, "1: hot has recovered on web01")]
    {
        let mut driver = with_receiver(pager(), 1);
        driver.put("hot", hot(|trigger| trigger.steps = vec![step("tidy", Target::FiringNode, |_| ())]));
        driver.pass(1000);
        load(&mut driver, "web01", 9.0);
        driver.carry_out(1, EndingResult::Failed);
        assert_eq!(accept(&mut driver, 3), ["1: hot fires on web01"]);
        load(&mut driver, "web01", value);
        assert_eq!(accept(&mut driver, 70), [expected]);
    }
}

#[test]
fn a_mail_that_is_refused_permanently_is_tried_once_by_each_peer() {
    let mail = EmailAction {
        host: "relay".to_string(),
        port: None,
        security: SmtpSecurity::None,
        ca: None,
        username: None,
        password: None,
        from: "rscaler@example.com".to_string(),
        to: vec!["ops@example.com".to_string()],
        subject: None,
        body: None,
    };
    let action = command(|action| action.kind = ActionKind::Email(mail));
    let mut driver = with_receiver(Spec::Action(Arc::new(action)), 1);
    load(&mut driver, "web01", 9.0);
    assert_eq!(answer(&mut driver, 60, EndingResult::Refused), [1, 2, 3]);
}

#[test]
fn a_message_that_no_peer_may_send_follows_an_edit_of_the_labels() {
    for (receiver, expected) in [(pager(), "1: hot fires on web01"), (webhook(), "0: hot fires on web01")] {
        let Spec::Action(mut action) = receiver.clone() else { panic!("it is an action") };
        Arc::make_mut(&mut action).peer_labels = ["zone=gone".to_string()].into();
        let mut driver = with_receiver(Spec::Action(action), 1);
        load(&mut driver, "web01", 9.0);
        assert_eq!(accept(&mut driver, 3), NOTHING);
        driver.put("tell", receiver);
        assert_eq!(accept(&mut driver, 7), [expected]);
    }
}

#[test]
fn a_page_that_waited_in_a_backup_is_sent_unless_new_readings_end_it() {
    for (value, expected) in [(9.0, "1: hot fires on web01"), (1.0, "1: hot has recovered on web01")] {
        let mut driver = with_receiver(pager(), 600);
        load(&mut driver, "web01", 9.0);
        answer(&mut driver, 3, EndingResult::Failed);
        let joined = driver.state.clock().wall;
        driver.state.refound(driver.index, Peer { joined, ..founder(1) });
        driver.alive.clear();
        driver.open(4, 4);
        assert_eq!(accept(&mut driver, 60), NOTHING);
        load(&mut driver, "web01", value);
        assert_eq!(accept(&mut driver, 130), [expected]);
    }
}

#[test]
fn by_default_a_page_is_tried_every_minute_and_given_up_after_the_usual_time() {
    let mut driver = with_receiver(pager(), 1);
    driver.put("tell", pager());
    load(&mut driver, "web01", 9.0);
    for round in 0..40 {
        assert!(!answer(&mut driver, 72, EndingResult::Failed).is_empty(), "{round}");
        assert!(round > 30 || crate::messages_given_up(&driver.state) == 0, "{round}");
    }
    assert_eq!(crate::messages_given_up(&driver.state), 1);
    assert_eq!(accept(&mut driver, 72), ["1: hot fires on web01"]);
}

#[test]
fn an_explicit_retry_keeps_its_pause_until_the_action_is_corrected() {
    let mut driver = with_receiver(webhook(), 600);
    load(&mut driver, "web01", 9.0);
    assert_eq!(answer(&mut driver, 120, EndingResult::Failed).len(), 1);
    load(&mut driver, "web01", 1.0);
    assert_eq!(accept(&mut driver, 3), NOTHING);
    let mut action = driver.state.action(&name("tell")).unwrap().clone();
    let ActionKind::Webhook(hook) = &mut action.kind else { panic!("it is a webhook") };
    hook.url = Some(Value::Inline("https://corrected.invalid".to_string()));
    driver.put("tell", Spec::Action(Arc::new(action)));
    assert_eq!(accept(&mut driver, 4), ["0: hot fires on web01", "0: hot has recovered on web01"]);
}

#[test]
fn failed_runs_that_were_given_up_arrive_as_one_message_and_a_past_approval_does_not() {
    let mut driver = with_receiver(pager(), 1);
    for status in [Status::Failed, Status::Waiting, Status::Failed] {
        let at = driver.state.clock().wall;
        let mut message = Notification::new((Kind::Schedule, name("nightly")), None, status, at);
        message.failures = 1;
        message.details.push(Detail {
            node: None,
            text: String::new(),
            at,
            series: None,
            run: Some(RunId(99)),
        });
        super::gathered::send(&mut driver.state, &name("tell"), message);
        answer(&mut driver, 6, EndingResult::Failed);
    }
    let delivered = driver.deliver(70);
    let messages = Vec::from_iter(
        delivered.iter().map(|(_, message, _)| (message.status, message.failures, message.details.len())),
    );
    assert_eq!(messages, [(Status::Failed, 2, 2)]);
}
