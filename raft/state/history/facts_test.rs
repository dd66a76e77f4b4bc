//! The facts that events are stored with.
#![allow(clippy::unwrap_used)]

use rscaler_command::{Activity, Command, EndingResult};
use rscaler_model::*;

use super::NewFact;
use super::events::{kind_or_fallback, message_or_fallback};
use crate::testing::*;

/// Incident 1 on `web01` has a repair that fails, and is closed. Incident 2 on `web02` recovers.
fn two_incidents(level: u16) -> Driver {
    let mut driver = Driver::at_level(level, 1);
    driver.fleet(&["web01", "web02"]);
    let hot = trigger(|trigger| {
        trigger.per = Per::Node;
        trigger.steps = vec![step("tidy", Target::FiringNode, |_| ())];
    });
    driver.put("hot", hot);
    driver.pass(1000);
    driver.push_instances(&[("web01", "/a", 9.0)]);
    driver.carry_out(1, EndingResult::Failed);
    driver.apply(Command::AcknowledgeIncidents { ids: vec![1], note: String::new() }).unwrap();
    driver.apply(Command::CloseIncident { id: 1, note: "retired".to_string() }).unwrap();
    driver
        .apply(Command::Cordon { node: name("web02"), reason: "disk".to_string(), length: Some(DAY) })
        .unwrap();
    driver.push_instances(&[("web02", "/a", 9.0)]);
    driver.pass(1000);
    driver.push_instances(&[("web02", "/a", 1.0)]);
    driver
}

fn all_facts(driver: &Driver) -> Vec<Fact> {
    driver.state.events_after(EventId(0)).map(|event| facts::of(event).into_owned()).collect()
}

#[test]
fn the_recovery_of_one_cluster_names_that_cluster_and_its_incident() {
    let mut driver = Driver::with_peers(1);
    driver.put("web", cluster());
    driver.put("db", cluster());
    driver.put("queue", expression(|_| ()));
    let results = [("cluster=web", 9.0), ("cluster=db", 9.0)];
    for count in [2, 2, 1] {
        driver.pass(1000);
        let mut evaluation = driver.evaluation("queue", &results[..count]);
        for (_, alert) in &mut evaluation.present {
            let cluster = name(alert.label("cluster"));
            std::sync::Arc::make_mut(alert).cluster = Some(cluster);
        }
        driver.apply(Command::Evaluated(vec![evaluation])).unwrap();
    }
    let recovery =
        all_facts(&driver).into_iter().find(|fact| fact.kind == FactType::TriggerRecovered).unwrap();
    assert_eq!(recovery.cluster, Some(name("db")));
    assert_eq!(driver.state.incident(recovery.incident.unwrap()).unwrap().alert.cluster, recovery.cluster);
}

#[test]
fn each_event_of_an_incident_names_the_incident_and_its_place() {
    use FactType::*;

    let mut driver = two_incidents(level::FEATURE_LEVEL);
    let usage = driver.state.usage();
    driver.restart();
    assert_eq!(driver.state.usage()[4..6], usage[4..6]);
    for (incident, host, expected) in [
        (1, "web01", &[RunStarted, TriggerFired, RunFailed, IncidentAcknowledged, IncidentClosed][..]),
        (2, "web02", &[TriggerFired, TriggerRecovered]),
    ] {
        let mut own = all_facts(&driver);
        own.retain(|fact| fact.incident == Some(incident));
        assert_eq!(Vec::from_iter(own.iter().map(|fact| fact.kind)), expected);
        for fact in own {
            assert_eq!(
                [fact.host, fact.cluster, fact.trigger],
                [host, "web", "hot"].map(|text| Some(name(text)))
            );
        }
    }
}

#[test]
fn before_its_level_a_fact_is_derived() {
    let old = two_incidents(level::FACTS - 1);
    let new = two_incidents(level::FACTS);
    assert!(old.state.events_before(None).all(|event| event.fact.is_none()));
    assert_eq!(old.events(|_| true), new.events(|_| true));
    for (derived, stored) in all_facts(&old).iter().zip(all_facts(&new)) {
        assert_eq!((derived.kind, derived.cause, derived.run), (stored.kind, stored.cause, stored.run));
    }
}

#[test]
fn a_deleted_host_keeps_its_cluster() {
    let mut driver = Driver::with_peers(1);
    driver.fleet(&["web01"]);
    driver.try_delete(Kind::Node, "web01").unwrap();
    let fact = all_facts(&driver).pop().unwrap();
    assert_eq!(
        (fact.kind, fact.host, fact.cluster),
        (FactType::ObjectDeleted, Some(name("web01")), Some(name("web")))
    );
}

#[test]
fn a_long_text_is_cut_in_the_fact_but_not_in_the_message() {
    let mut driver = Driver::new();
    let long = "é".repeat(facts::TEXT_BYTES_MAX);
    driver.change_outside_log(|state| {
        state.record(Actor::System, NewFact::new(FactType::RunFailed).run(RunId(7)).reason(&long));
    });
    let cut = format!("{}…", "é".repeat(1022));
    assert_eq!(all_facts(&driver).pop().unwrap().details, [FactDetail::Reason(cut)]);
    assert_eq!(driver.events(|_| true).pop().unwrap(), format!("run 7 failed: {long}"));
}

#[test]
fn a_fact_adds_its_bytes_to_the_released_size_of_an_event() {
    let driver = two_incidents(level::FACTS);
    for event in driver.state.events_before(None) {
        let old = Event { fact: None, ..Event::clone(event) };
        let old_bytes = rscaler_codec::size_plain(&old) - rscaler_codec::size_plain(&old.revision);
        assert_eq!(super::event_bytes(&old), old_bytes as u64 + super::ROW_BYTES / 2);
        let fact_bytes = rscaler_codec::size_plain(event.fact.as_ref().unwrap()) as u64;
        assert_eq!(super::event_bytes(event), super::event_bytes(&old) + fact_bytes);
    }
}

#[test]
fn the_place_of_deleted_samples_comes_from_their_series() {
    for (hosts, expected) in [(&["web01"][..], Some(name("web01"))), (&["web01", "web02"][..], None)] {
        let mut driver = two_incidents(level::FACTS);
        let series = hosts.iter().flat_map(|host| driver.state.series().of_node(host)).collect();
        driver.apply(Command::DeleteSamples { series, what: "of host `db01`".to_string() }).unwrap();
        let fact = all_facts(&driver).into_iter().find(|fact| fact.kind == FactType::SamplesDeleted).unwrap();
        assert_eq!((fact.host, fact.cluster), (expected, Some(name("web"))));
    }
}

#[test]
fn the_place_of_a_trial_comes_from_its_command() {
    let mut driver = Driver::with_peers(1);
    let activity = Activity::CounterTrial { counter: name("load1"), what: "on host `db01`".to_string() };
    driver
        .apply(Command::RecordActivityAt { activity, cluster: name("web"), node: Some(name("web01")) })
        .unwrap();
    let fact = all_facts(&driver).pop().unwrap();
    assert_eq!((fact.host, fact.cluster), (Some(name("web01")), Some(name("web"))));
}

#[test]
fn an_incomplete_fact_gets_a_kind_and_a_message() {
    let mut without_run = NewFact::new(FactType::RunFailed).fact;
    assert_eq!(kind_or_fallback(&mut without_run, Vec::new()), EventKind::Refused);
    let mut without_step = NewFact::new(FactType::StepApproved).run(RunId(7)).fact;
    let message = message_or_fallback(&mut without_step, &Origin::from(Actor::System));
    assert!(message.contains("StepApproved"), "{message}");
    assert_eq!([without_run.cause, without_step.cause], [Some(FactCause::Unknown); 2]);
}

fn types_of_incident(driver: &Driver, incident: u64) -> Vec<FactType> {
    all_facts(driver).iter().filter(|fact| fact.incident == Some(incident)).map(|fact| fact.kind).collect()
}

/// The trigger `hot` has no steps, and fires on each host. The first host has incident 1.
fn firing_on(level: u16, per: Per, hosts: &[&str]) -> Driver {
    let mut driver = Driver::at_level(level, 1);
    driver.fleet(hosts);
    let hot = trigger(|trigger| {
        trigger.per = per;
        trigger.steps.clear();
        trigger.cooldown = secs(0);
    });
    driver.put("hot", hot);
    driver.pass(1000);
    driver.push_instances(&Vec::from_iter(hosts.iter().map(|host| (*host, "/a", 9.0))));
    driver
}

#[test]
fn the_opening_and_the_end_of_an_incident_have_one_event_each() {
    use FactType::*;

    for (per, expected) in
        [(Per::Node, [TriggerFired, TriggerRecovered]), (Per::Trigger, [IncidentOpened, IncidentEnded])]
    {
        let mut driver = firing_on(level::FACTS, per, &["web01", "web02"]);
        driver.pass(1000);
        driver.push_instances(&[("web02", "/a", 1.0)]);
        driver.restart();
        driver.deliver(10);
        assert!(driver.state.incident(2).unwrap().end.is_some());
        assert_eq!(types_of_incident(&driver, 2), expected);

        driver.try_delete(Kind::Trigger, "hot").unwrap();
        driver.deliver(10);
        assert_eq!(types_of_incident(&driver, 1), [TriggerFired, IncidentEnded]);
        assert_eq!(all_facts(&driver).pop().unwrap().cause, Some(FactCause::Removed));
    }
}

#[test]
fn an_incident_records_no_event_beside_older_peers() {
    let driver = firing_on(level::FACTS - 1, Per::Trigger, &["web01", "web02"]);
    assert!(driver.state.incident(2).is_some());
    assert_eq!(all_facts(&driver).pop().unwrap().kind, FactType::TriggerFired);
}

#[test]
fn a_storm_of_incidents_displaces_only_the_events_of_its_trigger() {
    let mut driver = firing_on(level::FACTS, Per::Trigger, &["web01"]);
    driver.change_outside_log(|state| {
        state.record(Actor::System, NewFact::new(FactType::HostHealthy).host(&name("web01")))
    });
    let mut before = all_facts(&driver);
    before.retain(|fact| fact.incident.is_none());
    driver.change_outside_log(|state| {
        let first = Incident::clone(state.incident(1).unwrap());
        let last_event = EventId(state.globals.next_event);
        for number in 0..super::EVENTS_MAX {
            let mut alert = first.alert.clone();
            alert.node = Some(name(&format!("db{number}")));
            state.join_incident(&first.trigger, &alert, first.began, first.fired);
        }
        state.record_incident_events(last_event);
        assert_eq!(state.events_after(last_event).count(), super::EVENTS_MAX);
        state.trim_history();
    });
    let mut after = all_facts(&driver);
    after.retain(|fact| fact.incident.is_none());
    assert_eq!(after, before);
    assert_eq!(driver.state.history.retention.events.len(), super::EVENTS_MAX);
}

#[test]
fn a_drain_and_its_end_have_one_event_each() {
    let mut driver = Driver::with_peers(1);
    driver.fleet(&["web01"]);
    let host = name("web01");
    driver.change_outside_log(|state| {
        state.join_batch(&host, RunId(7));
        state.drain_node(&host);
        state.drain_node(&host);
        state.undrain_node(&host);
        state.leave_batch(&host, RunId(7));
    });
    let of_run = all_facts(&driver).into_iter().filter(|fact| fact.run == Some(RunId(7)));
    assert_eq!(
        Vec::from_iter(of_run.map(|fact| (fact.kind, fact.host))),
        [FactType::HostDrained, FactType::HostUndrained].map(|kind| (kind, Some(host.clone())))
    );
}

fn completed_facts(driver: &Driver) -> Vec<Fact> {
    let old_events = crate::OldEvents::default();
    let events = driver.state.events_after(EventId(0));
    events.map(|event| facts::of(&old_events.complete(&driver.state, event)).into_owned()).collect()
}

#[test]
fn an_old_event_gets_the_subjects_that_it_would_be_stored_with_today() {
    let [old, new] = [level::FACTS - 1, level::FACTS].map(|level| {
        let mut driver = two_incidents(level);
        driver.pass(1000);
        driver.put("db", cluster());
        driver.put("web02", node("db"));
        driver.try_delete(Kind::Node, "web01").unwrap();
        completed_facts(&driver)
    });
    assert_eq!(old.len(), new.len());
    for (old, new) in old.into_iter().zip(new) {
        assert_eq!(Fact { details: Vec::new(), ..old }, Fact { details: Vec::new(), ..new });
    }
}

#[test]
fn old_events_of_successive_incidents_on_a_host_are_told_apart() {
    let mut driver = firing_on(level::FACTS - 1, Per::Trigger, &["web01"]);
    for value in [1.0, 9.0, 1.0] {
        driver.deliver(40);
        driver.push_instances(&[("web01", "/a", value)]);
    }
    let incidents = completed_facts(&driver).into_iter().filter_map(|fact| fact.incident);
    assert_eq!(Vec::from_iter(incidents), [1, 1, 2, 2]);
}
