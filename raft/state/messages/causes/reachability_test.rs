//! Messages about hosts and sites that some peer reaches.
#![allow(clippy::unwrap_used)]
use std::sync::Arc;

use rscaler_command::opinions::{Opinion, Route};
use rscaler_command::{CheckBatch, CheckReport, Command, EndingResult};
use rscaler_model::*;

use crate::testing::*;

const DOWN: &[(&str, f64)] = &[("node=web01 job=ping", 0.0)];

/// Peer 1 has just failed to read `web01`. The trigger has neither `for` nor `group_wait`.
fn after_a_failed_reading() -> Driver {
    with_repair(Vec::new())
}

fn with_repair(steps: Vec<Step>) -> Driver {
    let mut driver = Driver::with_peers(3);
    driver.fleet(&["web01"]);
    let source =
        CounterSource::Ssh(SshCounter { script: Value::Inline("echo 1".into()), parse: Parse::Number });
    driver.put(
        "ping",
        Spec::Counter(Arc::new(Counter { source, ..counter(10).get::<Counter>().unwrap().clone() })),
    );
    driver.put("key", Spec::Secret(Secret { sealed: sealed() }));
    driver.put("page", pager());
    driver.change_settings(|settings| settings.notify = vec![name("page")]).unwrap();
    driver.put("down", expression(|trigger| trigger.steps = steps));
    driver.pass(1000);
    read(&mut driver, Some(FailureKind::Unreachable));
    evaluate(&mut driver, DOWN);
    driver
}

fn read(driver: &mut Driver, failure: Option<FailureKind>) {
    let node = name("web01");
    let epoch = driver.state.assignment(&node).unwrap().epoch;
    let report = CheckReport {
        counter: name("ping"),
        at: driver.state.clock().wall,
        failure: failure.map(|kind| (kind, "no".to_string())),
        failures: u32::from(failure.is_some()),
        output: None,
        facts: Default::default(),
    };
    driver.apply(Command::Checks(CheckBatch { node, epoch, reports: vec![report] })).unwrap();
}

fn evaluate(driver: &mut Driver, results: &[(&str, f64)]) {
    let mut evaluation = driver.evaluation("down", results);
    for (_, alert) in &mut evaluation.present {
        Arc::make_mut(alert).signal = Some(Signal::Check(None));
    }
    driver.apply(Command::Evaluated(vec![evaluation])).unwrap();
}

fn report(driver: &mut Driver, peer: u64, opinion: Option<Opinion>) {
    let opinions = vec![(Route::login(&name("web01")), opinion)];
    driver.apply(Command::NoteOpinions { peer: PeerId(peer), opinions }).unwrap();
}

fn accept(driver: &mut Driver, seconds: u64) -> Vec<Status> {
    driver.deliver(seconds).into_iter().map(|(_, message, _)| message.status).collect()
}

#[test]
fn a_host_that_another_peer_takes_over_pages_nobody() {
    let mut driver = after_a_failed_reading();
    report(&mut driver, 2, Some(Opinion::Reaches));
    assert_eq!(accept(&mut driver, 8), []);
    report(&mut driver, 1, Some(Opinion::CutOff));
    read(&mut driver, None);
    report(&mut driver, 2, None);
    assert_eq!(accept(&mut driver, 15), []);
    evaluate(&mut driver, &[]);
    assert_eq!(accept(&mut driver, 10), []);
}

#[test]
fn only_an_answer_to_another_peer_delays_a_page_and_not_for_long() {
    for (opinion, seconds) in [(Some(Opinion::Fails), 1), (None, 1), (Some(Opinion::Reaches), 66)] {
        let mut driver = after_a_failed_reading();
        report(&mut driver, 2, opinion);
        report(&mut driver, 3, opinion);
        assert_eq!(accept(&mut driver, seconds), [Status::Firing], "{opinion:?}");
    }
}

#[test]
fn a_late_page_waits_for_the_evaluation_if_its_host_answers_again() {
    for (results, expected) in [(&[][..], Status::Recovered), (DOWN, Status::Firing)] {
        let mut driver = after_a_failed_reading();
        for _ in 0..90 {
            driver.pass(1000);
            if driver.state.open_tasks().any(|task| task.executor.is_some()) {
                driver.carry_out(1, EndingResult::Failed);
            }
        }
        report(&mut driver, 2, Some(Opinion::Reaches));
        driver.restart();
        assert_eq!(accept(&mut driver, 45), []);
        evaluate(&mut driver, results);
        assert_eq!(accept(&mut driver, 140), [expected]);
    }
}

#[test]
fn a_repair_waits_for_the_second_opinion() {
    for (opinion, starts_after) in [(Some(Opinion::Fails), 1), (None, 10), (Some(Opinion::Reaches), 60)] {
        let mut driver = with_repair(vec![step("tidy", Target::FiringNode, |_| ())]);
        report(&mut driver, 2, opinion);
        report(&mut driver, 3, opinion);
        let has_started = |driver: &Driver| driver.state.open_tasks().any(|task| task.node.is_some());
        for second in 0..starts_after {
            assert!(!has_started(&driver), "{opinion:?} after {second} s");
            driver.pass(1000);
        }
        driver.pass(1000);
        assert!(has_started(&driver), "{opinion:?}");
    }
}

#[test]
fn a_site_is_read_by_a_peer_that_agrees_with_most_answers() {
    use Opinion::{Error, Fails, Reaches};
    for (given, readers) in [
        ([Some(Error(502)), Some(Error(502)), Some(Reaches)], vec![1, 2]),
        ([Some(Error(502)), Some(Reaches), Some(Reaches)], vec![2, 3]),
        // A peer without an answer has no vote, and half of the answers are not most of them.
        ([Some(Error(502)), Some(Fails), Some(Reaches)], vec![3]),
        ([Some(Error(502)), None, Some(Reaches)], vec![1, 2, 3]),
    ] {
        let mut driver = after_a_failed_reading();
        let probe = ScrapeCounter {
            url: "https://shop.invalid/".to_string(),
            via: Via::Peer,
            probe: true,
            filter: MetricFilter::default(),
            username: None,
            password: None,
            token: None,
            ca: None,
            insecure: false,
        };
        let usual = counter(10).get::<Counter>().unwrap().clone();
        let source = CounterSource::Scrape(Box::new(probe));
        driver.put("shop", Spec::Counter(Arc::new(Counter { source, unit: String::new(), ..usual })));
        for (peer, opinion) in (1..).zip(given) {
            let opinions = vec![(Route { place: name("web"), counter: Some(name("shop")) }, opinion)];
            driver.apply(Command::NoteOpinions { peer: PeerId(peer), opinions }).unwrap();
        }
        let found = crate::opinions::site_readers(&driver.state, &name("shop"), &name("web"));
        assert_eq!(Vec::from_iter(found.iter().map(|peer| peer.0)), readers, "{given:?}");
    }
}
