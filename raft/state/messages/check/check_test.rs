//! What is sent when a mute, an acknowledgement, a cause or a refusal comes between a message and its receiver.
#![allow(clippy::unwrap_used)]
use std::sync::Arc;

use rscaler_command::{Change, CheckBatch, CheckReport, Command, DueTimes, Ending, EndingResult, Progress};
use rscaler_model::*;

use crate::testing::*;
use crate::{SCHEDULE_KEY, why_not_notified};

const NOTHING: [&str; 0] = [];
const WEB01: &[(&str, f64)] = &[("node=web01", 0.0)];
const TODAY: u16 = level::FEATURE_LEVEL;
const BEFORE: u16 = level::ONE_CHECK - 1;

/// The pager `page` is the default receiver of the triggers `hot` and `host-down`, and of the schedule `sync`.
fn fleet(level: u16) -> Driver {
    let mut driver = Driver::at_level(level, 1);
    driver.fleet(&["web01", "web02"]);
    let source =
        CounterSource::Ssh(SshCounter { script: Value::Inline("echo 1".into()), parse: Parse::Number });
    let ping = Counter { source, ..counter(10).get::<Counter>().unwrap().clone() };
    driver.put("ping", Spec::Counter(Arc::new(ping)));
    driver.put("key", Spec::Secret(Secret { sealed: sealed() }));
    driver.put("page", pager());
    driver.put("tell", webhook());
    driver.change_settings(|settings| settings.notify = vec![name("page")]).unwrap();
    let mut host_down = put("host-down", expression(|_| ()));
    let Change::Put { labels, .. } = &mut host_down else { panic!("it puts") };
    labels.insert("suggestion".into(), "host-down".into());
    driver.configure(vec![host_down, put("hot", expression(|_| ())), put("sync", schedule(|_| ()))]).unwrap();
    driver.pass(1000);
    driver
}

/// Gives this answer to the attempts of a receiver for some seconds, and accepts all others. Returns the titles of these attempts.
fn answer(driver: &mut Driver, seconds: u64, receiver: &str, result: EndingResult) -> Vec<String> {
    let mut titles = Vec::new();
    for _ in 0..seconds {
        driver.pass(1000);
        for task in Vec::from_iter(driver.state.open_tasks().filter(|task| task.executor.is_some()).cloned())
        {
            let run = Arc::clone(driver.state.run(task.run).unwrap());
            let Cause::Notification(message) = &run.cause else { continue };
            let is_meant = run.steps[0].action == Some(name(receiver));
            titles.extend(is_meant.then(|| message.title()));
            driver.carry_out(task.id.0, if is_meant { result } else { EndingResult::Succeeded });
        }
    }
    titles
}

fn pages(driver: &mut Driver, seconds: u64) -> Vec<String> {
    answer(driver, seconds, "page", EndingResult::Succeeded)
}

fn why(driver: &Driver, incident: u64) -> String {
    why_not_notified(&driver.state, driver.state.incident(incident).unwrap()).unwrap_or_default()
}

fn read(driver: &mut Driver, host: &str, failure: Option<FailureKind>) {
    let epoch = driver.state.assignment(&name(host)).unwrap().epoch;
    let report = CheckReport {
        counter: name("ping"),
        at: driver.state.clock().wall,
        failure: failure.map(|kind| (kind, "no".to_string())),
        failures: u32::from(failure.is_some()),
        output: None,
        facts: Default::default(),
    };
    driver.apply(Command::Checks(CheckBatch { node: name(host), epoch, reports: vec![report] })).unwrap();
}

/// Ends the open tasks on hosts: with a failure on those that have one, and with a success on the others.
fn end_tasks(driver: &mut Driver, failures: &[(&str, TaskFailure)]) {
    for task in Vec::from_iter(driver.state.open_tasks().cloned()) {
        let Some(host) = &task.node else { continue };
        let failure = failures
            .iter()
            .find(|(failing, _)| *failing == host.as_str())
            .map(|(_, failure)| failure.clone());
        let result = if failure.is_some() { EndingResult::Failed } else { EndingResult::Succeeded };
        driver.begin(task.id.0);
        let ending = Ending { result, exit_code: None, reason: None, added_node: None, failure };
        assert!(driver.report(task.id.0, Progress::Finished(ending)));
    }
}

fn run_schedule(driver: &mut Driver, failures: &[(&str, TaskFailure)]) {
    driver.pass(1000);
    let meta = &driver.state.object(Kind::Schedule, &name("sync")).unwrap().meta;
    let times = vec![driver.state.clock().wall];
    let due = DueTimes { schedule: name("sync"), version: (meta.uid, meta.version), times };
    driver.apply(Command::RunSchedules(vec![due])).unwrap();
    driver.pass(1000);
    end_tasks(driver, failures);
}

fn unreachable(host: &str) -> (&str, TaskFailure) {
    (host, TaskFailure::Unreachable(vec![name(host)]))
}

#[test]
fn a_queued_page_waits_for_the_end_of_a_mute_but_a_program_gets_its_message() {
    let page = || vec!["hot fires on web01"];
    for (receiver, during, after) in [("page", vec![], page()), ("tell", page(), vec![])] {
        let mut driver = fleet(TODAY);
        driver.put("hot", expression(|trigger| trigger.notify.to = Some(vec![name(receiver)])));
        driver.evaluate("hot", WEB01);
        answer(&mut driver, 3, receiver, EndingResult::Failed);
        driver.put("night", window(WindowScope::Node(name("web01")), 0, 200));
        assert_eq!(answer(&mut driver, 190, receiver, EndingResult::Succeeded), during, "{receiver}");
        if during.is_empty() {
            assert_eq!(why(&driver, 1), "Nobody was notified because of the mute `night`");
        }
        driver.restart();
        assert_eq!(answer(&mut driver, 30, receiver, EndingResult::Succeeded), after, "{receiver}");
        assert_eq!(why(&driver, 1), "");
    }
}

#[test]
fn a_receiver_that_has_heard_of_a_firing_hears_of_its_end_during_a_mute() {
    let mut driver = fleet(TODAY);
    driver.evaluate("hot", &[("node=web01", 0.0), ("node=web02", 0.0)]);
    assert_eq!(pages(&mut driver, 3), ["hot fires on 2 hosts"]);
    driver.put("night", window(WindowScope::Trigger(name("hot")), 0, 900));
    driver.evaluate("hot", WEB01);
    answer(&mut driver, 3, "page", EndingResult::Failed);
    assert_eq!(pages(&mut driver, 40), ["hot has recovered on web02, and fires on web01"]);
}

#[test]
fn an_acknowledgement_ends_a_queued_escalation_but_not_a_first_page() {
    for (to, escalate_to, expected) in
        [("tell", "page", vec![]), ("page", "tell", vec!["hot fires on web01"])]
    {
        let mut driver = fleet(TODAY);
        let escalate = Some(Escalation { after: secs(60), to: vec![name(escalate_to)] });
        let notify = Notify { to: Some(vec![name(to)]), escalate, ..Notify::default() };
        driver.put("hot", expression(|trigger| trigger.notify = notify));
        driver.evaluate("hot", WEB01);
        let attempts = answer(&mut driver, 110, "page", EndingResult::Failed);
        assert_eq!(attempts.last().unwrap(), "hot fires on web01, and nobody has acknowledged it");
        driver.apply(Command::AcknowledgeIncidents { ids: vec![1], note: String::new() }).unwrap();
        assert_eq!(pages(&mut driver, 120), expected, "{to}");
    }
}

#[test]
fn after_a_refusal_only_a_correction_sends_what_still_fires() {
    let new_key = |driver: &mut Driver| {
        let mut key = sealed();
        key.ciphertext.push(0);
        driver.put("key", Spec::Secret(Secret { sealed: key }));
    };
    let new_action = |driver: &mut Driver| {
        let Spec::Action(mut action) = pager() else { panic!("it is an action") };
        Arc::make_mut(&mut action).timeout = secs(7);
        driver.put("page", Spec::Action(action));
    };
    let other_secret = |driver: &mut Driver| driver.put("other", Spec::Secret(Secret { sealed: sealed() }));
    let cases: [(u16, fn(&mut Driver), bool); 4] = [
        (TODAY, new_key, true),
        (TODAY, new_action, true),
        (TODAY, other_secret, false),
        (BEFORE, new_key, false),
    ];
    for (level, change, is_sent) in cases {
        let mut driver = fleet(level);
        driver.evaluate("hot", WEB01);
        assert_eq!(answer(&mut driver, 3, "page", EndingResult::Refused).len(), 1);
        driver.evaluate("hot", &[("node=web02", 0.0)]);
        assert_eq!(answer(&mut driver, 120, "page", EndingResult::Refused).len(), 2);
        assert_eq!(why(&driver, 2), "The notification was not accepted by `page`");
        assert_eq!(crate::messages_waiting(&driver.state), 0);
        driver.restart();
        change(&mut driver);
        assert_eq!(pages(&mut driver, 60), Vec::from_iter(is_sent.then_some("hot fires on web02")));
    }
}

#[test]
fn a_refused_recovery_resolves_its_key_after_the_correction() {
    let mut driver = fleet(TODAY);
    driver.evaluate("hot", WEB01);
    pages(&mut driver, 3);
    driver.evaluate("hot", &[]);
    assert_eq!(answer(&mut driver, 60, "page", EndingResult::Refused).len(), 1);
    let mut key = sealed();
    key.ciphertext.push(0);
    driver.put("key", Spec::Secret(Secret { sealed: key }));
    assert_eq!(pages(&mut driver, 10), ["hot has recovered on web01"]);
}

#[test]
fn a_schedule_has_one_key_which_its_next_success_or_its_deletion_resolves() {
    let failure = [("web01", TaskFailure::ExitCode)];
    let deliveries = |driver: &mut Driver, seconds| {
        let delivered = driver.deliver(seconds).into_iter();
        Vec::from_iter(delivered.map(|(_, message, run)| {
            (message.status, driver.state.key_of_message(driver.state.run(run).unwrap()))
        }))
    };
    for is_deleted in [false, true] {
        let mut driver = fleet(TODAY);
        for _ in 0..2 {
            run_schedule(&mut driver, &failure);
            assert_eq!(deliveries(&mut driver, 65), [(Status::Failed, SCHEDULE_KEY)]);
        }
        driver.restart();
        if is_deleted {
            driver.try_delete(Kind::Schedule, "sync").unwrap();
        } else {
            run_schedule(&mut driver, &[]);
        }
        assert_eq!(deliveries(&mut driver, 65), [(Status::Recovered, SCHEDULE_KEY)]);
    }
}

#[test]
fn a_failure_that_a_success_has_followed_opens_no_key_but_reaches_other_receivers() {
    let mut driver = fleet(TODAY);
    driver.change_settings(|settings| settings.notify.push(name("tell"))).unwrap();
    run_schedule(&mut driver, &[("web01", TaskFailure::ExitCode)]);
    run_schedule(&mut driver, &[]);
    let receivers = Vec::from_iter(driver.deliver(65).into_iter().map(|(receiver, ..)| receiver));
    assert_eq!(receivers, [name("tell")]);
}

#[test]
fn the_alert_of_a_host_explains_only_the_runs_that_could_not_reach_it() {
    let real_failure = [unreachable("web01"), ("web02", TaskFailure::ExitCode)];
    for (level, receiver, failures, is_sent) in [
        (TODAY, "page", &[unreachable("web01")][..], false),
        (TODAY, "page", &real_failure, true),
        (TODAY, "page", &[unreachable("web01"), unreachable("web02")], true),
        // This receiver does not get the alert.
        (TODAY, "tell", &[unreachable("web01")], true),
        (BEFORE, "page", &[unreachable("web01")], true),
    ] {
        let mut driver = fleet(level);
        driver.put("sync", schedule(|schedule| schedule.notify = Some(vec![name(receiver)])));
        read(&mut driver, "web01", Some(FailureKind::Unreachable));
        driver.evaluate("host-down", WEB01);
        assert_eq!(pages(&mut driver, 3), ["host-down fires on web01"]);
        run_schedule(&mut driver, failures);
        let sent = answer(&mut driver, 70, receiver, EndingResult::Succeeded);
        assert_eq!(
            sent,
            Vec::from_iter(is_sent.then_some("A run of schedule sync has failed")),
            "{failures:?}"
        );
    }
}

#[test]
fn a_failed_run_waits_for_the_pending_alert_of_its_host() {
    for (fires, expected) in
        [(true, "host-down fires on web01"), (false, "A run of schedule sync has failed")]
    {
        let mut driver = fleet(TODAY);
        read(&mut driver, "web01", Some(FailureKind::Unreachable));
        run_schedule(&mut driver, &[unreachable("web01")]);
        assert_eq!(pages(&mut driver, 150), NOTHING);
        driver.restart();
        if fires {
            driver.evaluate("host-down", WEB01);
        } else {
            read(&mut driver, "web01", None);
        }
        assert_eq!(pages(&mut driver, 70), [expected]);
    }
}

#[test]
fn the_failed_repair_of_an_explained_alert_is_not_sent() {
    for (level, messages) in [(TODAY, 0), (BEFORE, 1)] {
        let mut driver = fleet(level);
        let repairing = expression(|trigger| {
            trigger.notify = Notify {
                to: Some(vec![name("tell")]),
                depends_on: vec![name("host-down")],
                ..Notify::default()
            };
            trigger.steps = vec![step("tidy", Target::FiringNode, |_| ())];
        });
        driver.put("hot", repairing);
        driver.evaluate("host-down", WEB01);
        driver.evaluate("hot", WEB01);
        driver.pass(1000);
        end_tasks(&mut driver, &[("web01", TaskFailure::ExitCode)]);
        assert_eq!(answer(&mut driver, 70, "tell", EndingResult::Succeeded).len(), messages);
    }
}

/// `hot` has a `for` of 20 s, and depends on `router`, which has this one.
fn with_router(level: u16, hold: u64) -> Driver {
    let mut driver = fleet(level);
    driver.put("router", expression(|trigger| (trigger.per, trigger.hold) = (Per::Trigger, secs(hold))));
    driver.put(
        "hot",
        expression(|trigger| (trigger.hold, trigger.notify.depends_on) = (secs(20), vec![name("router")])),
    );
    driver
}

/// Evaluates both triggers every second, and returns the pages.
fn watch(driver: &mut Driver, seconds: u64, router: &[(&str, f64)], hot: &[(&str, f64)]) -> Vec<String> {
    let mut sent = Vec::new();
    for _ in 0..seconds {
        let evaluations = vec![driver.evaluation("router", router), driver.evaluation("hot", hot)];
        driver.apply(Command::Evaluated(evaluations)).unwrap();
        sent.extend(pages(driver, 1));
    }
    sent
}

const ROUTER: &[(&str, f64)] = &[("job=router", 0.0)];

#[test]
fn depends_on_waits_for_a_pending_cause_unless_that_takes_longer() {
    let both = vec!["hot fires on web01", "router fires"];
    for (level, hold, expected) in
        [(TODAY, 20, vec!["router fires"]), (TODAY, 30, both.clone()), (BEFORE, 20, both)]
    {
        let mut driver = with_router(level, hold);
        watch(&mut driver, 10, &[], WEB01);
        assert_eq!(watch(&mut driver, 40, ROUTER, WEB01), expected, "{level} {hold}");
        if expected.len() == 1 {
            assert_eq!(why(&driver, 1), "Nobody was notified because of its cause, `router`");
        }
    }
}

#[test]
fn depends_on_leaves_time_for_a_new_reading_and_then_pages() {
    // In the short outage, the effect is still pending when its cause resolves.
    for outage in [10, 40] {
        let mut driver = with_router(TODAY, 0);
        assert_eq!(watch(&mut driver, outage, ROUTER, WEB01), ["router fires"]);
        assert_eq!(watch(&mut driver, 25, &[], WEB01), ["router has recovered"]);
        driver.restart();
        assert_eq!(watch(&mut driver, 60, &[], WEB01), ["hot fires on web01"]);
    }
}

#[test]
fn an_incident_names_the_receiver_that_a_route_excludes() {
    let mut driver = fleet(TODAY);
    let route = |settings: &mut Settings| {
        settings.notify.push(name("tell"));
        settings.routes.insert(name("page"), "severity=critical".parse().unwrap());
    };
    driver.change_settings(route).unwrap();
    driver.evaluate("hot", WEB01);
    assert_eq!(pages(&mut driver, 3), NOTHING);
    assert_eq!(why(&driver, 1), "`page` was not notified because the setting `routes` excludes this alert");
}
