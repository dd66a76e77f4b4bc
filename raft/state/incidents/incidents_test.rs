//! Incidents, from the first alert to the last message.
#![allow(clippy::unwrap_used)]
use crate::testing::*;
use rscaler_command::{Command, EndingResult, Progress, RejectionKind, UNMEASURED};
use rscaler_labels::STALE;
use rscaler_model::*;

const NOTHING: [&str; 0] = [];

fn hot(change: impl FnOnce(&mut Trigger)) -> Spec {
    trigger(|trigger| {
        trigger.per = Per::Node;
        trigger.steps = Vec::new();
        trigger.notify.to = Some(vec![name("tell")]);
        change(trigger);
    })
}

fn repairing(trigger: &mut Trigger) {
    trigger.steps = vec![step("tidy", Target::FiringNode, |_| ())];
}

fn at_level(level: u16, trigger: Spec) -> Driver {
    let mut driver = Driver::at_level(level, 1);
    driver.fleet(&["web01", "web02", "web03"]);
    driver.put("tell", webhook());
    driver.put("boss", webhook());
    driver.put("key", Spec::Secret(Secret { sealed: sealed() }));
    driver.put("page", pager());
    driver.put("hot", trigger);
    driver.pass(1000);
    driver
}

fn with_trigger(trigger: Spec) -> Driver {
    at_level(level::FEATURE_LEVEL, trigger)
}

impl Driver {
    fn story(&self, id: u64) -> Vec<EntryKind> {
        self.state.incident(id).unwrap().entries.iter().map(|entry| entry.kind).collect()
    }

    fn end_of(&self, id: u64) -> Option<IncidentEnd> {
        self.state.incident(id).unwrap().end.map(|(_, how)| how)
    }

    fn repairs(&self) -> Vec<RunId> {
        let runs = self.state.runs_before(None).filter(|run| run.cause.trigger().is_some());
        let mut ids: Vec<RunId> = runs.map(|run| run.id).collect();
        ids.reverse();
        ids
    }

    fn finish_repair(&mut self, run: RunId, printed: &str) {
        let task = self.state.tasks_of(run)[0].0;
        self.begin(task);
        let attempt = self.task(task).attempt;
        let chunk = OutputChunk { attempt, stream: Stream::Stdout, bytes: printed.as_bytes().into() };
        self.report(task, Progress::Output { chunks: vec![chunk], missed_bytes: 0 });
        self.finish(task, EndingResult::Succeeded);
    }

    /// The messages of the next seconds, each as `receiver key: title`.
    fn pages(&mut self, seconds: u64) -> Vec<String> {
        let delivered = self.deliver(seconds);
        let key = |run| self.state.key_of_message(self.state.run(run).unwrap());
        delivered
            .into_iter()
            .map(|(to, message, run)| format!("{to} {}: {}", key(run), message.title()))
            .collect()
    }

    fn acknowledge(&mut self, id: u64) {
        self.apply(Command::AcknowledgeIncidents { ids: vec![id], note: "mine".to_string() }).unwrap();
    }
}

#[test]
fn an_incident_keeps_its_story_after_its_runs_and_a_restart() {
    let mut driver = with_trigger(hot(repairing));
    driver.push_instances(&[("web01", "/a", 9.0)]);
    driver.finish_repair(driver.repairs()[0], "freed 3 GB\n");
    driver.deliver_as_text(2);
    driver.restart();
    driver.acknowledge(1);
    driver.push_instances(&[("web01", "/a", 1.0)]);
    driver.deliver_as_text(2);
    driver.restart();
    use EntryKind as K;
    assert_eq!(driver.story(1), [K::Fired, K::Repair, K::Message, K::Acknowledged, K::Recovered, K::Message]);
    let incident = driver.state.incident(1).unwrap();
    assert_eq!(
        (incident.entries[1].outcome, &*incident.entries[1].output),
        (Some(RunState::Succeeded), "freed 3 GB")
    );
    assert_eq!(incident.entries[5].outcome, Some(RunState::Succeeded));
    assert_eq!((driver.end_of(1), incident.is_final), (Some(IncidentEnd::Recovered), true));
}

#[test]
fn the_alerts_of_a_host_share_an_incident_also_without_receivers() {
    let mut driver = with_trigger(hot(|trigger| trigger.notify.to = None));
    driver.push_instances(&[("web01", "/a", 9.0), ("web01", "/b", 9.0), ("web02", "/a", 9.0)]);
    driver.pass(1000);
    driver.push_instances(&[("web01", "/a", 1.0), ("web02", "/a", 1.0)]);
    assert_eq!(driver.deliver_as_text(2), NOTHING);
    assert_eq!([1, 2].map(|id| driver.end_of(id)), [None, Some(IncidentEnd::Recovered)]);
    let note = driver.state.incident(1).unwrap().entries_of(EntryKind::Note).next().unwrap();
    assert_eq!(note.text, "nobody was told: its trigger has no receiver");
}

#[test]
fn only_the_incidents_that_nobody_has_acknowledged_escalate() {
    let mut driver = with_trigger(hot(|_| ()));
    let escalate = Escalation { after: secs(60), to: vec![name("boss")] };
    driver.change_settings(|settings| settings.escalate = Some(escalate)).unwrap();
    driver.push_instances(&[("web01", "/a", 9.0)]);
    driver.deliver_as_text(2);
    driver.acknowledge(1);
    driver.push_instances(&[("web02", "/a", 9.0)]);
    let escalated = "boss 0: hot fires on web02, and nobody has acknowledged it";
    assert_eq!(
        Vec::from_iter(driver.pages(70).into_iter().filter(|page| page.starts_with("boss"))),
        [escalated]
    );
    driver.push_instances(&[("web02", "/a", 1.0)]);
    assert_eq!(
        driver.pages(70),
        ["boss 0: hot has recovered on web02", "tell 0: hot has recovered on web02, and fires on web01"]
    );
    assert_eq!(driver.try_delete(Kind::Action, "boss").unwrap_err().kind, RejectionKind::Conflict);
}

#[test]
fn a_further_alert_withdraws_the_acknowledgement() {
    let mut driver = with_trigger(hot(|trigger| trigger.notify.repeat = Some(secs(60))));
    driver.push_instances(&[("web01", "/a", 9.0)]);
    driver.deliver_as_text(2);
    driver.apply(Command::Acknowledge { trigger: name("hot"), note: String::new() }).unwrap();
    assert_eq!(driver.pages(70), NOTHING);
    driver.push_instances(&[("web01", "/b", 9.0)]);
    assert_eq!(driver.pages(70), ["tell 0: hot fires on web01", "tell 0: hot still fires on web01"]);
}

#[test]
fn incidents_that_begin_together_share_a_key_that_closes_with_the_last() {
    let mut driver = with_trigger(hot(|trigger| trigger.notify.to = Some(vec![name("page")])));
    driver.push_instances(&[("web01", "/a", 9.0), ("web02", "/a", 9.0)]);
    assert_eq!(driver.pages(2), ["page 1: hot fires on 2 hosts"]);
    driver.push_instances(&[("web03", "/a", 9.0)]);
    assert_eq!(driver.pages(2), ["page 3: hot fires on web03"]);
    driver.push_instances(&[("web01", "/a", 1.0)]);
    assert_eq!(driver.pages(2), ["page 1: hot has recovered on web01, and fires on web02"]);
    driver.restart();
    driver.push_instances(&[("web02", "/a", 1.0)]);
    assert_eq!(driver.pages(2), ["page 1: hot has recovered on web02"]);
}

#[test]
fn what_is_open_during_the_upgrade_keeps_its_key_and_its_acknowledgement() {
    let mut driver =
        at_level(level::INCIDENTS - 1, hot(|trigger| trigger.notify.to = Some(vec![name("page")])));
    driver.push_instances(&[("web01", "/a", 9.0)]);
    assert_eq!(driver.pages(2), ["page 0: hot fires on web01"]);
    driver.apply(Command::Acknowledge { trigger: name("hot"), note: String::new() }).unwrap();
    driver.use_level();
    assert_eq!(driver.pages(7), NOTHING);
    assert!(driver.state.incident(1).unwrap().acknowledged.is_some());
    driver.push_instances(&[("web01", "/a", 1.0), ("web02", "/a", 9.0)]);
    assert_eq!(driver.pages(3), ["page 0: hot has recovered on web01", "page 2: hot fires on web02"]);
}

#[test]
fn a_day_without_samples_ends_nothing_but_a_complete_reading_does() {
    let mut driver = with_trigger(hot(|_| ()));
    driver.push_instances(&[("web01", "/a", 9.0)]);
    driver.deliver_as_text(2);
    driver.push_instances(&[("web01", "/a", UNMEASURED)]);
    driver.pass(86_500_000);
    assert_eq!(driver.deliver_as_text(7), NOTHING);
    assert!(
        driver.state.alerts_of(&name("hot")).all(|active| active.alert.unmeasured_since.is_some())
            && driver.end_of(1).is_none()
    );
    assert!(driver.state.has_alert_on(SeriesId(0)));
    driver.push_instances(&[("web01", "/a", STALE)]);
    assert_eq!(driver.pages(2), ["tell 0: hot has recovered on web01"]);
}

#[test]
fn a_sum_does_not_recover_because_a_host_is_silent() {
    let mut driver = with_trigger(hot(|trigger| {
        trigger.per = Per::Trigger;
        trigger.conditions_mut().aggregate = Aggregate::Sum;
    }));
    let mut feed = |samples: &[(&str, &str, f64)]| {
        let mut messages = Vec::new();
        for _ in 0..12 {
            driver.push_instances(samples);
            messages.extend(driver.pages(5));
        }
        messages
    };
    assert_eq!(feed(&[("web01", "/a", 1.0), ("web02", "/a", 9.0)]), ["tell 0: hot fires"]);
    assert_eq!(feed(&[("web01", "/a", 1.0)]), NOTHING);
    assert_eq!(feed(&[("web01", "/a", 1.0), ("web02", "/a", 1.0)]), ["tell 0: hot has recovered"]);
}

#[test]
fn a_person_can_close_an_incident_and_a_new_sample_begins_another() {
    let mut driver = with_trigger(hot(|trigger| trigger.notify.group_wait = secs(30)));
    driver.push_instances(&[("web01", "/a", 9.0)]);
    driver.deliver_as_text(35);
    let close = Command::CloseIncident { id: 1, note: String::new() };
    driver.apply(close.clone()).unwrap();
    assert_eq!(driver.deliver(1)[0].1.status, Status::Recovered);
    assert_eq!(
        (driver.end_of(1), driver.state.alerts_of(&name("hot")).count()),
        (Some(IncidentEnd::Closed), 0)
    );
    assert_eq!(driver.apply(close).unwrap_err().message, "incident 1 is over");
    driver.push_instances(&[("web01", "/a", 9.0)]);
    assert_eq!(driver.end_of(2), None);
}

#[test]
fn an_edit_that_matches_nothing_keeps_the_incident_and_repairs_nothing_again() {
    let mut driver = with_trigger(hot(repairing));
    driver.push_instances(&[("web01", "/a", 9.0)]);
    driver.finish_repair(driver.repairs()[0], "");
    driver.deliver_as_text(2);
    driver.put(
        "hot",
        hot(|trigger| {
            repairing(trigger);
            trigger.conditions_mut().when[0].instance = Some("/typo".to_string());
        }),
    );
    assert_eq!(driver.deliver_as_text(120), NOTHING);
    let triggers = [name("hot")];
    let [(trigger, subject)] = driver.state.listed_alerts(&triggers, &|_| true, 0..9)[..] else {
        panic!("the alert is still listed, once");
    };
    assert!(driver.state.active_alert(trigger, subject).unwrap().alert.unmeasured_since.is_some());
    driver.put("hot", hot(repairing));
    driver.pass(1000);
    driver.push_instances(&[("web01", "/a", 9.0)]);
    assert_eq!(driver.deliver_as_text(60), NOTHING);
    assert_eq!((driver.end_of(1), driver.repairs().len()), (None, 1));
}

#[test]
fn a_second_repair_waits_for_the_first_on_its_host_and_holds_up_no_other() {
    let mut driver = with_trigger(hot(|trigger| {
        repairing(trigger);
        trigger.per = Per::Series;
    }));
    driver.push_instances(&[
        ("web01", "/a", 9.0),
        ("web01", "/b", 9.0),
        ("web02", "/a", 9.0),
        ("web02", "/b", 9.0),
    ]);
    driver.restart();
    driver.pass(2000);
    assert_eq!(driver.repairs().len(), 2);
    driver.finish_repair(driver.repairs()[1], "");
    driver.pass(1000);
    let last = driver.state.run(driver.repairs()[2]).unwrap();
    assert_eq!((driver.repairs().len(), &last.scope.node), (3, &Some(name("web02"))));
}

#[test]
fn a_repair_that_has_waited_starts_no_cooldown_where_there_is_none() {
    let mut driver = with_trigger(hot(|trigger| {
        repairing(trigger);
        trigger.cooldown = secs(0);
    }));
    let push = |driver: &mut Driver, seconds_ago: i64, value| {
        let now = driver.state.clock().wall.0 / 1000 - BEGIN;
        driver.push(&[("web01", now - seconds_ago, value)]);
    };
    for value in [9.0, 1.0, 9.0] {
        driver.pass(1000);
        push(&mut driver, 0, value);
    }
    driver.pass(10_000);
    driver.finish_repair(driver.repairs()[0], "");
    driver.pass(1000);
    assert_eq!(driver.repairs().len(), 2);
    push(&mut driver, 6, 1.0);
    push(&mut driver, 5, 9.0);
    assert_eq!(driver.events(|event| matches!(event, EventKind::TriggerFired { .. })).len(), 3);
}

#[test]
fn an_incident_is_kept_for_ninety_days_and_its_number_for_ever() {
    let mut driver = with_trigger(hot(|trigger| trigger.notify.to = None));
    for value in [9.0, 1.0, 9.0, 1.0] {
        driver.push_instances(&[("web01", "/a", value)]);
        driver.pass(7000);
    }
    let mut kept_after = |days: u32| {
        driver.state.globals.clock.expiry = driver.state.clock().wall + DAY * days;
        driver.state.expire_incidents();
        [1, 2].map(|id| driver.state.incident(id).is_some())
    };
    assert_eq!([kept_after(89), kept_after(91)], [[true, true], [false, true]]);
}

#[test]
fn a_value_of_the_cluster_ends_with_its_last_series() {
    let mut driver = with_trigger(hot(|trigger| {
        trigger.per = Per::Trigger;
        trigger.conditions_mut().aggregate = Aggregate::Max;
    }));
    for _ in 0..3 {
        driver.push_instances(&[("web01", "/a", 9.0)]);
        driver.deliver_as_text(10);
    }
    driver.deliver_as_text(60);
    assert_eq!(driver.end_of(1), None);
    driver.try_delete(Kind::Node, "web01").unwrap();
    driver.deliver_as_text(7);
    assert!(driver.end_of(1).is_some());
}

fn by_expression() -> Driver {
    with_trigger(expression(|trigger| trigger.notify.to = Some(vec![name("page")])))
}

#[test]
fn an_incident_keeps_the_criterion_with_which_it_fired() {
    let with_expr = |expr: &str| expression(|trigger| trigger.expression_mut().rule.expr = expr.to_string());
    let long = format!("load1 > 123 # {}", "x".repeat(5000));
    for (level, expr, is_kept) in [
        (level::FEATURE_LEVEL, "load1 > 123", true),
        (level::FEATURE_LEVEL, &long, false),
        (level::KEPT_CRITERIA - 1, "load1 > 123", false),
    ] {
        let mut driver = at_level(level, with_expr(expr));
        driver.evaluate("hot", &[("node=web01", 500.0)]);
        driver.deliver_as_text(2);
        driver.put("hot", with_expr("load1 > 456"));
        driver.evaluate("hot", &[("node=web01", 500.0)]);
        driver.try_delete(Kind::Trigger, "hot").unwrap();
        driver.restart();
        let expected = is_kept.then(|| Criterion {
            test: CriterionTest::Expression(expr.to_string()),
            clusters: vec![ClusterSelector::All],
            units: [(name("load1"), "load".to_string())].into(),
        });
        assert_eq!(driver.state.incident(1).unwrap().criterion, expected, "{expr:.20} at {level}");
    }
}

#[test]
fn a_warning_that_becomes_critical_pages_again_only_once() {
    let mut driver = by_expression();
    let mut with_severity = |severity: &str| {
        driver.pass(1000);
        let mut evaluation = driver.evaluation("hot", &[("node=web01", 1.0)]);
        std::sync::Arc::make_mut(&mut evaluation.present[0].1)
            .labels
            .insert("severity".into(), severity.into());
        driver.apply(Command::Evaluated(vec![evaluation])).unwrap();
        let pages = driver.pages(7);
        let incident = driver.state.incident(1).unwrap();
        let seen = (pages.len(), incident.acknowledged.is_some(), incident.alert.severity());
        driver.acknowledge(1);
        seen
    };
    let expected =
        [(1, false, Severity::Warning), (1, false, Severity::Critical), (0, true, Severity::Critical)];
    assert_eq!(["warning", "critical", "warning"].map(&mut with_severity), expected);
    assert_eq!(with_severity("critical"), (0, true, Severity::Critical));
}

#[test]
fn checks_that_began_together_page_separately_if_they_become_critical_at_different_times() {
    let mut driver = by_expression();
    driver
        .change_settings(|settings| {
            settings.routes = [(name("page"), "severity=critical".parse().unwrap())].into()
        })
        .unwrap();
    let sites = ["instance=https://a.test/", "instance=https://b.test/", "instance=https://c.test/"];
    let [none, first, second] = [0, 1, 3].map(|critical: usize| {
        driver.pass(1000);
        let mut evaluation = driver.evaluation("hot", &sites.map(|site| (site, 1.0)));
        for (at, (_, alert)) in evaluation.present.iter_mut().enumerate() {
            let severity = if at < critical { "critical" } else { "warning" };
            std::sync::Arc::make_mut(alert).labels.insert("severity".into(), severity.into());
        }
        driver.apply(Command::Evaluated(vec![evaluation])).unwrap();
        let runs = driver.deliver(7).into_iter().map(|(_, _, run)| run);
        Vec::from_iter(runs.map(|run| driver.state.key_of_message(driver.state.run(run).unwrap())))
    });
    assert_eq!([none.len(), first.len(), second.len()], [0, 1, 1]);
    assert_ne!(first, second);
}

#[test]
fn an_alert_that_ends_with_its_deleted_counter_has_not_recovered() {
    for (labels, expected) in [("job=shop", IncidentEnd::Removed), ("job=agent", IncidentEnd::Recovered)] {
        let mut driver = by_expression();
        driver.put("shop", counter(10));
        driver.evaluate("hot", &[(labels, 0.0)]);
        driver.deliver(7);
        driver.try_delete(Kind::Counter, "shop").unwrap();
        driver.evaluate("hot", &[]);
        driver.deliver(7);
        assert_eq!(driver.end_of(1), Some(expected), "{labels}");
    }
}

/// A tick that takes quadratic time would cause an election with 10,000 incidents.
#[test]
fn the_work_of_ticks_grows_only_linearly_with_the_incidents() {
    let [few, many] = [60, 240].map(|count: usize| {
        let mut driver = by_expression();
        let sites: Vec<String> =
            (0..count).map(|number| format!("instance=https://site{number}.test/")).collect();
        driver.evaluate("hot", &Vec::from_iter(sites.iter().map(|site| (site.as_str(), 1.0))));
        assert_eq!(driver.state.current_incidents().count(), count);
        let ((), rows) = rscaler_util::work::count_rows(|| driver.pass(7000));
        rows
    });
    assert!(many <= 5 * few, "{few} and {many} rows");
}

#[test]
fn the_page_for_an_outage_is_resolved_although_a_warning_remains() {
    let mut driver = by_expression();
    driver
        .change_settings(|settings| {
            settings.routes = [(name("page"), "severity=critical".parse().unwrap())].into()
        })
        .unwrap();
    for (severity, expected) in
        [("critical", Status::Firing), ("warning", Status::Recovered), ("critical", Status::Firing)]
    {
        driver.pass(1000);
        let mut evaluation = driver.evaluation("hot", &[("node=web01", 1.0)]);
        let alert = std::sync::Arc::make_mut(&mut evaluation.present[0].1);
        alert.labels.insert("severity".into(), severity.into());
        if severity == "critical" {
            alert.annotations.insert(rscaler_command::built_in::CAUSED_BY_HOST.into(), "true".into());
        }
        driver.apply(Command::Evaluated(vec![evaluation])).unwrap();
        let sent = Vec::from_iter(driver.deliver(7).into_iter().map(|(_, message, _)| message.status));
        assert_eq!(sent, [expected]);
        assert_eq!(driver.state.incident(1).unwrap().alert.label("severity"), severity);
    }
}

#[test]
fn an_incident_moves_with_its_host() {
    let mut driver = by_expression();
    driver.evaluate("hot", &[("node=web01", 1.0)]);
    driver.put("db", cluster());
    driver.put("web01", node("db"));
    driver.evaluate("hot", &[("node=web01", 1.0)]);
    driver.deliver_as_text(7);
    assert_eq!(
        (driver.end_of(1), &driver.state.incident(1).unwrap().alert.cluster),
        (None, &Some(name("db")))
    );
}

#[test]
fn before_plans_the_end_of_a_key_is_sent_again_after_a_late_refusal() {
    let mut driver =
        at_level(level::PLANS - 1, expression(|trigger| trigger.notify.to = Some(vec![name("page")])));
    driver.evaluate("hot", &[("node=web01", 1.0)]);
    driver.deliver_as_text(2);
    driver.evaluate("hot", &[]);
    driver.pass(70_000);
    let task = driver.state.open_tasks().next().unwrap().id.0;
    driver.carry_out(task, EndingResult::Refused);
    let again = driver.pages(3);
    assert!(matches!(&again[..], [only] if only.starts_with("page 1: hot no longer fires")), "{again:?}");
    assert_eq!(driver.pages(30), NOTHING);
}

#[test]
fn built_in_triggers_escalate_and_no_route_swallows_the_warning_of_itself() {
    let mut driver = with_trigger(expression(|trigger| trigger.notify.to = Some(Vec::new())));
    let escalate = Some(Escalation { after: secs(60), to: vec![name("boss")] });
    let routes = [(name("tell"), "severity=critical".parse().unwrap())].into();
    driver
        .change_settings(|settings| {
            *settings = Settings { notify: vec![name("tell")], escalate, routes, ..settings.clone() }
        })
        .unwrap();
    let mut report = driver.evaluation("hot", &[("severity=warning", 1.0)]);
    report.rule.1 = name("rscaler.alert-untold");
    for wait in [181_000, 0] {
        driver.apply(Command::Evaluated(vec![report.clone()])).unwrap();
        driver.pass(wait);
    }
    let receivers = Vec::from_iter(driver.deliver(100).into_iter().map(|(to, ..)| to.to_string()));
    assert_eq!(receivers, ["tell", "boss", "tell"]);
}

fn looking() -> Step {
    step("tidy", Target::FiringNode, |options| options.is_evidence = true)
}

impl Driver {
    fn evidence(&self, id: u64) -> Vec<(Option<RunState>, String)> {
        let entries = self.state.incident(id).unwrap().entries_of(EntryKind::Evidence);
        entries.map(|entry| (entry.outcome, entry.output.clone())).collect()
    }
}

#[test]
fn evidence_is_kept_before_the_repair_begins_and_the_message_waits_for_it() {
    let mut driver = with_trigger(hot(|trigger| {
        trigger.notify.group_wait = secs(0);
        trigger.steps = vec![looking(), step("tidy", Target::FiringNode, |_| ())];
    }));
    driver.push(&[("web01", 1, 9.0)]);
    assert_eq!(driver.story(1), [EntryKind::Fired, EntryKind::Evidence, EntryKind::Repair]);
    let run = driver.repairs()[0];
    assert_eq!(driver.state.tasks_of(run).len(), 1, "the repair waits");
    driver.pass(3000);
    assert!(!driver.story(1).contains(&EntryKind::Message));

    driver.restart();
    driver.finish_repair(run, &format!("java\t97 %\n{}", "more\n".repeat(5000)));
    let (outcome, kept) = driver.evidence(1).remove(0);
    assert_eq!(outcome, Some(RunState::Succeeded));
    assert!(kept.starts_with("java    97 %\nmore\n") && kept.len() < 9000, "{kept:.40}");
    assert!(kept.ends_with(&format!("the rest is in run {run}")));
    driver.pass(2000);
    assert!(driver.story(1).contains(&EntryKind::Message));

    driver.carry_out(driver.state.tasks_of(run)[1].0, EndingResult::Succeeded);
    let incident = driver.state.incident(1).unwrap();
    let repair = incident.entries_of(EntryKind::Repair).next().unwrap();
    assert_eq!((repair.outcome, repair.output.as_str()), (Some(RunState::Succeeded), ""));
    assert_eq!(driver.evidence(1), [(outcome, kept)]);
}

#[test]
fn evidence_that_hangs_holds_up_the_message_briefly_and_fails_nothing() {
    let mut driver = with_trigger(hot(|trigger| {
        trigger.notify.group_wait = secs(0);
        trigger.steps = vec![looking()];
    }));
    driver.push(&[("web01", 1, 9.0)]);
    assert_eq!(driver.story(1), [EntryKind::Fired, EntryKind::Evidence], "that is no repair");
    let run = driver.repairs()[0];
    let task = driver.state.tasks_of(run)[0].0;
    driver.begin(task);
    driver.pass(12_000);
    assert!(driver.story(1).contains(&EntryKind::Message));
    driver.finish(task, EndingResult::TimedOut);
    assert_eq!(driver.evidence(1)[0].0, Some(RunState::Failed));
    assert_eq!(driver.run_state(run), RunState::Succeeded);
}

#[test]
fn the_repair_of_another_trigger_waits_for_evidence_also_if_that_fails() {
    let mut driver = with_trigger(hot(|trigger| trigger.steps = vec![looking()]));
    driver.put("restart", action());
    driver.put("mend", hot(|trigger| trigger.steps = vec![step("restart", Target::FiringNode, |_| ())]));
    driver.pass(1000);
    driver.push(&[("web01", 2, 9.0)]);
    let [run] = driver.repairs()[..] else { panic!("{:?}", driver.repairs()) };
    driver.carry_out(driver.state.tasks_of(run)[0].0, EndingResult::Failed);
    driver.pass(1000);
    assert_eq!(driver.repairs().len(), 2);
}

#[test]
fn evidence_comes_first_and_only_in_triggers() {
    let mut driver = with_trigger(hot(|_| ()));
    let late = hot(|trigger| trigger.steps = vec![step("tidy", Target::FiringNode, |_| ()), looking()]);
    assert!(driver.refused("late", late).message.contains("put this step first"));
    let of_job = job(|job| job.steps = vec![looking()]);
    let refusal = driver.refused("look", of_job);
    assert!(refusal.fields.iter().any(|field| field.pointer == "/steps/0/evidence"), "{refusal:?}");
}
