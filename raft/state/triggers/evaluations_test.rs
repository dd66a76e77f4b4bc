//! Triggers with an expression: from evaluations to alerts and runs.
#![allow(clippy::unwrap_used)]
use crate::testing::*;
use rscaler_command::{Command, EndingResult, Evaluation, Proposal};
use rscaler_model::*;

const VAR: (&str, f64) = ("node=web01 mountpoint=/var", 95.0);
const HOME: (&str, f64) = ("node=web01 mountpoint=/home", 99.0);

fn driver(change: impl FnOnce(&mut Trigger)) -> Driver {
    let mut driver = Driver::with_peers(1);
    driver.fleet(&["web01", "web02"]);
    driver.put("disk", disk(change));
    driver.evaluate("disk", &[]);
    driver
}

fn disk(change: impl FnOnce(&mut Trigger)) -> Spec {
    expression(|trigger| {
        trigger.steps = vec![step("tidy", Target::FiringNode, |_| ())];
        change(trigger);
    })
}

fn phases(driver: &Driver) -> Vec<&'static str> {
    driver.state.alerts_of(&name("disk")).map(|alert| alert.phase.as_str()).collect()
}

fn runs(driver: &Driver) -> usize {
    driver.state.runs_before(None).count()
}

#[test]
fn each_series_gets_one_run_with_its_labels_and_value() {
    let mut driver = driver(|_| ());
    driver.evaluate("disk", &[VAR]);
    driver.restart();
    driver.evaluate("disk", &[VAR, HOME]);
    assert_eq!(runs(&driver), 1, "a host gets one repair at a time");
    driver.carry_out(1, EndingResult::Succeeded);
    driver.evaluate("disk", &[VAR, HOME]);
    assert_eq!(runs(&driver), 2);
    let task = driver.task(2);
    assert!(driver.state.labels_for(task).contains(&("RSCALER_LABEL_mountpoint".into(), "/home".into())));
    assert!(driver.state.context_of(task).contains(&("RSCALER_VALUE", "99".into())));
    assert_eq!(task.node, Some(name("web01")));
}

#[test]
fn in_an_older_log_the_repairs_of_a_host_run_at_once() {
    let mut driver = Driver::at_level(level::INCIDENTS - 1, 1);
    driver.fleet(&["web01"]);
    driver.put("disk", disk(|_| ()));
    driver.evaluate("disk", &[VAR, HOME]);
    assert_eq!(runs(&driver), 2);
}

#[test]
fn per_node_gives_the_alerts_of_a_node_one_run() {
    let mut driver = driver(|trigger| trigger.per = Per::Node);
    driver.evaluate("disk", &[VAR, HOME, ("node=web02", 91.0)]);
    driver.carry_out(1, EndingResult::Succeeded);
    driver.carry_out(2, EndingResult::Succeeded);
    driver.pass(1000);
    assert_eq!(runs(&driver), 2);
}

#[test]
fn an_alert_is_pending_for_its_time_and_keeps_firing_for_another() {
    let mut driver =
        driver(|trigger| (trigger.hold, trigger.expression_mut().keep_firing) = (secs(2), secs(2)));
    let mut seen = Vec::new();
    for results in [&[VAR][..], &[], &[VAR], &[VAR], &[VAR], &[], &[VAR], &[], &[], &[]] {
        driver.evaluate("disk", results);
        driver.restart();
        seen.push(phases(&driver).concat());
    }
    let expected = [
        "pending",
        "",
        "pending",
        "pending",
        "firing",
        "recovering",
        "firing",
        "recovering",
        "recovering",
        "",
    ];
    assert!(driver.state.triggers.due_runs.is_empty(), "no second run waits for the first");
    assert_eq!((seen, runs(&driver)), (expected.map(String::from).to_vec(), 1));
}

#[test]
fn the_time_without_a_reading_does_not_count_and_only_a_fresh_result_fires() {
    let mut driver = driver(|trigger| {
        trigger.hold = secs(3);
        trigger.expression_mut().interval = secs(1);
    });
    driver.evaluate("disk", &[VAR]);
    let measured = driver.state.clock().wall;
    driver.pass(5000);
    let mut gap = driver.evaluation("disk", &[VAR]);
    std::sync::Arc::make_mut(&mut gap.present[0].1).unmeasured_since = Some(measured);
    driver.apply(Command::Evaluated(vec![gap])).unwrap();
    driver.restart();
    for _ in 0..3 {
        assert_eq!(phases(&driver), ["pending"]);
        driver.evaluate("disk", &[VAR]);
    }
    assert_eq!(phases(&driver), ["firing"]);
}

#[test]
fn a_second_peer_or_an_old_evaluation_changes_nothing() {
    let mut driver = driver(|_| ());
    driver.pass(1000);
    let early = driver.evaluation("disk", &[HOME]);
    driver.evaluate("disk", &[VAR]);
    driver.carry_out(1, EndingResult::Succeeded);
    let same_time = Command::Evaluated(vec![driver.evaluation("disk", &[])]);
    driver
        .propose(Proposal { request: None, origin: Actor::Peer(PeerId(2)).into(), command: same_time })
        .unwrap();
    driver.apply(Command::Evaluated(vec![early])).unwrap();
    driver.pass(1000);
    let of_old_version = driver.evaluation("disk", &[]);
    driver.put("disk", disk(|trigger| trigger.expression_mut().rule.expr = "disk > 91".to_string()));
    driver.apply(Command::Evaluated(vec![of_old_version])).unwrap();
    driver.evaluate("disk", &[VAR]);
    assert_eq!((phases(&driver), runs(&driver)), (vec!["firing"], 1));
}

#[test]
fn a_failing_expression_keeps_its_alerts_and_has_no_data() {
    let mut driver = driver(|_| ());
    let standing = |driver: &Driver| driver.state.trigger_state(&name("disk")).unwrap().standing();
    driver.fail_evaluation("disk");
    assert_eq!(standing(&driver), Standing::NoData);
    driver.evaluate("disk", &[VAR]);
    driver.fail_evaluation("disk");
    assert_eq!(standing(&driver), Standing::Firing);
}

#[test]
fn an_alert_can_not_lead_steps_to_another_cluster() {
    let mut driver =
        driver(|trigger| trigger.expression_mut().clusters = vec![ClusterSelector::Named(name("web"))]);
    driver.put("db", cluster());
    driver.put("db01", node("db"));
    driver.evaluate("disk", &[("node=db01", 99.0)]);
    assert_eq!((phases(&driver), runs(&driver)), (vec![], 0));
}

#[test]
fn nothing_is_left_of_alerts_that_are_over_or_whose_trigger_is_gone() {
    let mut driver = driver(|_| ());
    driver.evaluate("disk", &[VAR, HOME]);
    driver.evaluate("disk", &[VAR]);
    driver.restart();
    driver.pass(3_601_000);
    let rows = |driver: &Driver| {
        let tables = &driver.state.triggers;
        [tables.results.len(), tables.tracked.len(), tables.alarms.len(), tables.rules.len()]
    };
    assert_eq!(rows(&driver), [1; 4]);
    driver.try_delete(Kind::Trigger, "disk").unwrap();
    driver.pass(1000);
    assert_eq!((rows(&driver), driver.state.alert_bytes()), ([0; 4], 0));
}

#[test]
fn too_many_alerts_in_one_command_are_refused() {
    let mut driver = driver(|_| ());
    let evaluation =
        Evaluation { absent: vec![1; Evaluation::ROWS_MAX + 1], ..driver.evaluation("disk", &[]) };
    assert!(driver.apply(Command::Evaluated(vec![evaluation])).is_err());
}

#[test]
fn a_window_for_labels_holds_back_only_the_steps_of_those_alerts() {
    let mut driver = driver(|_| ());
    driver.put("mute", window(WindowScope::Alerts("mountpoint=/var".parse().unwrap()), 0, 20));
    driver.evaluate("disk", &[VAR, HOME]);
    driver.carry_out(1, EndingResult::Succeeded);
    driver.until(19);
    assert_eq!(runs(&driver), 1);
    driver.restart();
    driver.until(21);
    assert_eq!(runs(&driver), 2);
}

#[test]
fn a_window_that_recurs_is_open_at_the_times_that_the_leader_has_planned() {
    let mut driver = driver(|_| ());
    let window = window(WindowScope::Cluster(name("web")), 0, 1000).get().cloned().unwrap();
    let recurrence = Some(Recurrence { times: Times::Every(secs(100)), length: secs(10) });
    driver.put("night", Spec::MaintenanceWindow(MaintenanceWindow { recurrence, ..window }));
    let meta = &driver.state.object(Kind::MaintenanceWindow, &name("night")).unwrap().meta;
    let version = (meta.uid, meta.version);
    let at = |secs: i64| Timestamp((BEGIN + secs) * 1000);
    driver.apply(Command::PlanWindow { window: name("night"), version, from: at(10), to: at(20) }).unwrap();
    driver.evaluate("disk", &[VAR]);
    driver.carry_out(1, EndingResult::Succeeded);
    driver.until(12);
    driver.evaluate("disk", &[VAR, HOME]);
    assert_eq!(runs(&driver), 1);
    driver.until(21);
    assert_eq!(runs(&driver), 2);
}
