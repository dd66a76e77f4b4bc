#![allow(clippy::unwrap_used)]

use proptest::prelude::*;

use crate::testing::*;
use rscaler_command::{Command, EndingResult, Proposal};
use rscaler_decide::replay::{Stay, replay};
use rscaler_decide::watch::Sample;
use rscaler_model::*;

fn fired(kind: &EventKind) -> bool {
    matches!(kind, EventKind::TriggerFired { .. })
}

fn about_triggers(driver: &Driver) -> Vec<String> {
    driver.events(|kind| {
        matches!(
            kind,
            EventKind::TriggerFired { .. } | EventKind::TriggerSilenced(_) | EventKind::TriggerRecovered(_)
        )
    })
}

fn watched(change: impl FnOnce(&mut Trigger)) -> Driver {
    let mut driver = Driver::with_peers(1);
    driver.fleet(&["web01", "web02"]);
    driver.put("busy", trigger(change));
    driver
}

/// Lets time pass until `at`, and pushes a sample of that moment.
fn now(driver: &mut Driver, at: i64, node: &str, value: f64) {
    driver.until(at);
    assert_eq!(driver.push(&[(node, at, value)]), 1);
}

#[test]
fn a_firing_and_its_run_are_one_entry() {
    let mut driver = watched(|t| t.hold = secs(20));
    for at in [10, 20] {
        now(&mut driver, at, "web02", 5.0);
    }
    assert!(driver.state.runs_before(None).next().is_none());
    driver.until(30);
    let index = driver.index;
    driver.push(&[("web02", 30, 7.0)]);
    assert_eq!(driver.index, index + 1);
    let run = driver.state.run(RunId(1)).unwrap();
    assert_eq!(run.scope, Scope { cluster: Some(name("web")), node: Some(name("web02")) });
    let Cause::Trigger { trigger, evidence } = &run.cause else { panic!("{:?}", run.cause) };
    assert_eq!((trigger, evidence.len()), (&name("busy"), 3));
    assert_eq!(evidence[2].value, Some(7.0));
    assert_eq!(driver.task(1).state, TaskState::Assigned, "given to a peer by the same entry");
    assert_eq!(driver.events(fired), ["trigger `busy` fired on node `web02`: load1 is 7, > 4; run 1"]);
    let report = driver.state.trigger_state(&name("busy")).unwrap();
    assert_eq!(report.phase.as_str(), "firing");
    assert_eq!(report.alarms[0].alarm.run, Some(RunId(1)));
    assert_eq!(report.subjects[0].node, Some(name("web02")));
    assert_eq!(report.subjects[0].series.as_ref().unwrap().counter.as_ref(), "load1");
}

#[test]
fn a_hold_goes_on_across_restarts_and_a_change_of_leader() {
    let mut driver = watched(|t| t.hold = secs(50));
    for at in (10..=50).step_by(10) {
        now(&mut driver, at, "web01", 5.0);
        driver.restart();
        let wall = driver.state.clock().wall;
        driver.apply(Command::Tick { term: 1, first: true, delta_ms: 0, wall }).unwrap();
    }
    assert!(driver.events(fired).is_empty());
    now(&mut driver, 60, "web01", 5.0);
    assert_eq!(driver.events(fired).len(), 1);
    driver.restart();
    now(&mut driver, 70, "web01", 5.0);
    assert_eq!(driver.events(fired).len(), 1);
}

#[test]
fn samples_that_move_nothing_change_no_row_of_triggers() {
    let mut driver = watched(|t| t.hold = secs(50));
    for at in [10, 20] {
        now(&mut driver, at, "web01", 5.0);
        now(&mut driver, at + 1, "web02", 1.0);
    }
    driver.restart();
    now(&mut driver, 30, "web01", 5.0);
    now(&mut driver, 31, "web02", 1.0);
    let rows = driver.state.drain().rows;
    let touched: Vec<u8> = rows.iter().map(|row| row.key[0]).filter(|p| b"GVB".contains(p)).collect();
    assert!(touched.is_empty(), "{touched:?}");
}

#[test]
fn a_disabled_trigger_keeps_no_state_and_begins_anew() {
    let mut driver = watched(|t| t.cooldown = secs(3600));
    now(&mut driver, 10, "web01", 5.0);
    driver.put(
        "busy",
        trigger(|t| {
            t.cooldown = secs(3600);
            t.enabled = false;
        }),
    );
    now(&mut driver, 20, "web01", 5.0);
    let report = driver.state.trigger_state(&name("busy")).unwrap();
    assert!(!report.enabled && report.subjects.is_empty() && report.alarms.is_empty());
    driver.put("busy", trigger(|t| t.cooldown = secs(3600)));
    driver.restart();
    now(&mut driver, 30, "web01", 5.0);
    assert_eq!(driver.events(fired).len(), 2, "not even the cooldown is left");
}

#[test]
fn a_changed_trigger_begins_anew_within_its_cooldown() {
    let mut driver = watched(|t| t.cooldown = secs(60));
    now(&mut driver, 10, "web01", 5.0);
    driver.put(
        "busy",
        trigger(|t| {
            t.cooldown = secs(60);
            t.conditions_mut().no_data = NoData::FireAfter(secs(3600));
        }),
    );
    assert_eq!(driver.state.trigger_state(&name("busy")).unwrap().phase, Phase::Ok);
    now(&mut driver, 20, "web01", 5.0);
    assert_eq!(driver.events(fired).len(), 1);
    now(&mut driver, 70, "web01", 5.0);
    assert_eq!(driver.events(fired).len(), 2);
}

#[test]
fn an_alert_outlasts_a_new_threshold_but_not_in_an_older_log() {
    for (level, firings) in [(level::FEATURE_LEVEL, 1), (level::ALERTS - 1, 2)] {
        let mut driver = Driver::at_level(level, 1);
        driver.fleet(&["web01"]);
        driver.put("busy", trigger(|_| ()));
        now(&mut driver, 10, "web01", 5.0);
        driver.put("busy", trigger(|t| t.conditions_mut().when[0].threshold = 3.0));
        now(&mut driver, 20, "web01", 5.0);
        assert_eq!(driver.events(fired).len(), firings, "level {level}");
    }
}

#[test]
fn new_steps_or_labels_reset_nothing() {
    let mut driver = watched(|t| t.hold = secs(20));
    now(&mut driver, 10, "web01", 5.0);
    driver.put(
        "busy",
        trigger(|t| {
            t.hold = secs(20);
            t.steps[0].target = Target::Cluster;
        }),
    );
    now(&mut driver, 30, "web01", 5.0);
    assert_eq!(driver.events(fired).len(), 1);
    assert_eq!(driver.task_states().len(), 2, "with the steps of now");
}

#[test]
fn a_node_that_leaves_takes_what_it_held_with_it() {
    for (case, leave) in
        [("deleted", vec![delete(Kind::Node, "web01")]), ("moved", vec![put("web01", node("db"))])]
    {
        let mut driver = watched(|_| ());
        driver.put("db", cluster());
        now(&mut driver, 10, "web01", 5.0);
        driver.configure(leave).unwrap();
        assert_eq!(about_triggers(&driver)[1..], ["trigger `busy` recovered"], "{case}");
        driver.restart();
        now(&mut driver, 20, "web02", 5.0);
        assert_eq!(driver.events(fired).len(), 2, "{case}");
    }
}

#[test]
fn a_node_that_joins_is_watched_at_once() {
    let mut driver = watched(|_| ());
    driver.put("web03", node("web"));
    now(&mut driver, 10, "web03", 5.0);
    assert_eq!(driver.events(fired), ["trigger `busy` fired on node `web03`: load1 is 5, > 4; run 1"]);
}

#[test]
fn a_counter_that_measures_something_else_is_judged_anew() {
    let mut driver = watched(|t| t.hold = secs(20));
    now(&mut driver, 10, "web01", 5.0);
    let Spec::Counter(mut other) = counter(10) else { unreachable!() };
    std::sync::Arc::make_mut(&mut other).unit = "procs".to_string();
    driver.put("load1", Spec::Counter(other.clone()));
    assert_eq!(driver.state.trigger_state(&name("busy")).unwrap().phase.as_str(), "pending");
    std::sync::Arc::make_mut(&mut other).source =
        CounterSource::Ssh(SshCounter { script: Value::Inline("nproc".to_string()), parse: Parse::Number });
    driver.put("load1", Spec::Counter(other));
    assert_eq!(driver.state.trigger_state(&name("busy")).unwrap().phase.as_str(), "ok");
}

#[test]
fn a_deleted_trigger_leaves_no_rows() {
    let mut driver = watched(|_| ());
    now(&mut driver, 10, "web01", 5.0);
    driver.restart();
    driver.try_delete(Kind::Trigger, "busy").unwrap();
    assert!(driver.state.trigger_state(&name("busy")).is_none());
    assert!(
        driver.state.triggers.watched.is_empty()
            && driver.state.triggers.tracked.is_empty()
            && driver.state.triggers.alarms.is_empty()
    );
    driver.restart();
}

#[test]
fn maintenance_holds_back_until_it_ends() {
    let mut driver = watched(|_| ());
    driver.put("upgrade", window(WindowScope::Cluster(name("web")), 5, 30));
    now(&mut driver, 10, "web01", 5.0);
    assert_eq!(
        about_triggers(&driver),
        ["trigger `busy` would fire on node `web01`, but maintenance window `upgrade` holds it back"]
    );
    let report = driver.state.trigger_state(&name("busy")).unwrap();
    assert_eq!(report.alarms[0].alarm.held, Some(Held::Maintenance(name("upgrade"))));
    driver.until(29);
    assert!(driver.events(fired).is_empty());
    let next = driver.state.triggers.watching.watches[&name("busy")].next_tick();
    assert_eq!(next, Timestamp((BEGIN + 30) * 1000), "until the window ends no tick looks at it");
    driver.restart();
    driver.until(30);
    assert_eq!(driver.events(fired).len(), 1);
    assert_eq!(driver.task(1).state, TaskState::Assigned);
}

#[test]
fn once_a_window_is_deleted_the_next_ticks_fire_all_that_it_held_back() {
    let mut driver = watched(|_| ());
    for other in ["calm", "dull", "even"] {
        driver.put(other, trigger(|_| ()));
    }
    driver.put("upgrade", window(WindowScope::Node(name("web01")), 0, 3600));
    now(&mut driver, 10, "web01", 5.0);
    driver.until(12);
    driver.try_delete(Kind::MaintenanceWindow, "upgrade").unwrap();
    driver.until(16);
    assert_eq!(driver.events(fired).len(), 4, "though that is more than one tick may do");
    assert_eq!(driver.task(1).state, TaskState::Assigned);
}

#[test]
fn missing_data_is_found_by_ticks_alone() {
    let mut driver = watched(|t| {
        t.conditions_mut().no_data = NoData::FireAfter(secs(60));
        t.per = Per::Node;
    });
    now(&mut driver, 10, "web01", 1.0);
    driver.until(59);
    assert!(driver.events(fired).is_empty());
    driver.restart();
    driver.until(71);
    assert_eq!(
        driver.events(fired),
        [
            "trigger `busy` fired on node `web02`: load1 has no data; run 1",
            "trigger `busy` fired on node `web01`: load1 has no data; run 2",
        ]
    );
}

#[test]
fn a_cluster_is_silent_as_soon_as_the_node_that_was_heard_last_is_deleted() {
    let mut driver = watched(|t| {
        t.conditions_mut().no_data = NoData::FireAfter(secs(20));
        t.conditions_mut().aggregate = Aggregate::Avg;
        t.steps[0].target = Target::Cluster;
    });
    now(&mut driver, 10, "web02", 1.0);
    now(&mut driver, 28, "web01", 1.0);
    driver.until(29);
    driver.try_delete(Kind::Node, "web01").unwrap();
    driver.restart();
    assert!(driver.events(fired).is_empty());
    driver.until(31);
    assert_eq!(driver.events(fired).len(), 1);
}

#[test]
fn a_control_plane_that_stood_still_does_not_take_that_for_silence() {
    let mut driver = watched(|t| t.conditions_mut().no_data = NoData::FireAfter(secs(60)));
    now(&mut driver, 10, "web01", 1.0);
    now(&mut driver, 11, "web02", 1.0);
    driver.stand_still_until(5000);
    driver.restart();
    driver.until(5059);
    assert!(driver.events(fired).is_empty());
    driver.until(5060);
    assert_eq!(driver.events(fired).len(), 1);
}

#[test]
fn the_mean_over_a_cluster_is_judged_with_all_that_reported_in_the_second() {
    let mut driver = watched(|t| {
        t.conditions_mut().aggregate = Aggregate::Avg;
        t.steps[0].target = Target::Cluster;
    });
    for at in [10, 20, 30] {
        driver.until(at);
        // The first sample alone would be enough to fire.
        driver.push(&[("web01", at, 7.0)]);
        driver.push(&[("web02", at, if at == 30 { 1.1 } else { 0.9 })]);
    }
    driver.until(31);
    let said = driver.events(fired);
    assert_eq!(said, ["trigger `busy` fired: avg of load1 is 4.05, > 4; run 1"]);
    assert_eq!(driver.task_states().len(), 2);
    let report = driver.state.trigger_state(&name("busy")).unwrap();
    assert_eq!(report.subjects[0].value, Some(8.1 / 2.0));
}

#[test]
fn a_firing_names_the_values_that_were_compared() {
    let mut driver = watched(|t| {
        t.conditions_mut().aggregate = Aggregate::Count;
        t.conditions_mut().when[0] =
            Condition { op: Operator::Less, threshold: 2.0, ..t.conditions_mut().when[0].clone() };
        t.steps[0].target = Target::Cluster;
    });
    driver.until(60);
    assert_eq!(driver.events(fired), ["trigger `busy` fired: count of load1 is 0, < 2; run 1"]);
    let Cause::Trigger { evidence, .. } = &driver.state.run(RunId(1)).unwrap().cause else { panic!() };
    assert_eq!((evidence[0].series.node.as_ref(), evidence[0].value), ("", Some(0.0)));

    let mut driver = watched(|t| {
        t.conditions_mut().matching = Matching::All;
        let second = Condition { op: Operator::Less, threshold: 6.0, ..t.when()[0].clone() };
        t.conditions_mut().when.push(second);
    });
    now(&mut driver, 10, "web01", 5.0);
    driver.until(12);
    assert_eq!(
        driver.events(fired),
        ["trigger `busy` fired on node `web01`: load1 is 5, > 4 and load1 is 5, < 6; run 1"]
    );
}

#[test]
fn a_window_that_takes_over_from_another_is_named_and_reported_once() {
    let mut driver = watched(|_| ());
    driver.put("early", window(WindowScope::Cluster(name("web")), 0, 30));
    driver.put("late", window(WindowScope::Cluster(name("web")), 20, 60));
    now(&mut driver, 10, "web01", 5.0);
    driver.until(31);
    let report = driver.state.trigger_state(&name("busy")).unwrap();
    assert_eq!(report.alarms[0].alarm.held, Some(Held::Maintenance(name("late"))));
    assert_eq!(about_triggers(&driver).len(), 1);
    driver.restart();
}

#[test]
fn a_firing_after_maintenance_names_the_value_of_now() {
    let mut driver = watched(|_| ());
    driver.put("upgrade", window(WindowScope::Cluster(name("web")), 0, 60));
    now(&mut driver, 10, "web01", 5.0);
    now(&mut driver, 20, "web01", 50.0);
    now(&mut driver, 20, "web02", 6.0);
    driver.until(70);
    assert_eq!(driver.events(fired), ["trigger `busy` fired on node `web01`: load1 is 50, > 4; run 1"]);
}

#[test]
fn samples_of_one_batch_are_judged_in_the_order_of_their_time() {
    let mut driver = watched(|t| t.hold = secs(20));
    driver.until(40);
    assert_eq!(driver.push(&[("web01", 40, 5.0), ("web01", 20, 5.0), ("web01", 30, 5.0)]), 3);
    assert_eq!(driver.events(fired).len(), 1);
}

#[test]
fn a_thousand_nodes_cost_a_sample_no_walk_over_them() {
    let mut driver = Driver::new();
    let nodes: Vec<String> = (0..1000).map(|n| format!("web{n:04}")).collect();
    driver.fleet(&nodes.iter().map(String::as_str).collect::<Vec<_>>());
    driver.put(
        "busy",
        trigger(|t| {
            t.conditions_mut().aggregate = Aggregate::Sum;
            t.steps[0].target = Target::LastNode;
            t.conditions_mut().when[0].threshold = 1999.0;
        }),
    );
    for at in [10, 20] {
        driver.until(at);
        let samples: Vec<_> = nodes.iter().map(|node| (node.as_str(), at, 2.0)).collect();
        for some in samples.chunks(50) {
            driver.push(some);
        }
        driver.until(at + 1);
    }
    assert_eq!(driver.events(fired).len(), 1);
    let EventKind::TriggerFired { evidence, .. } =
        &driver.state.events_before(None).find(|e| fired(&e.kind)).unwrap().kind
    else {
        unreachable!()
    };
    assert_eq!(evidence.len(), 16);
}

#[test]
fn a_replay_of_stored_samples_finds_what_fired() {
    let mut driver = watched(|t| {
        t.hold = secs(20);
        t.conditions_mut().when[0].recover = Some(2.0);
    });
    for (at, value) in (10..).step_by(10).zip([5.0, 5.0, 5.0, 3.0, 1.0, 5.0, 5.0, 5.0]) {
        now(&mut driver, at, "web01", value);
    }
    let state = &driver.state;
    let busy = state.trigger(&name("busy")).unwrap();
    let stored = state.series().of_counter("load1").into_iter().map(|id| {
        let samples = state.series().window(id, 0, i64::MAX);
        let samples = samples.into_iter().map(|(at, value)| Sample { at: Timestamp(at), value });
        ((**state.series().key(id).unwrap()).clone(), secs(10), samples.collect::<Vec<_>>())
    });
    let found = replay(
        busy,
        stored,
        &[Stay::since(name("web01"), Timestamp(BEGIN * 1000))],
        Timestamp(BEGIN * 1000),
        Timestamp((BEGIN + 100) * 1000),
    );
    let after = |at: Timestamp| at.0 / 1000 - BEGIN;
    let found: Vec<_> = found.iter().map(|f| (after(f.at), f.recovered_at.map(after))).collect();
    assert_eq!(found, [(30, Some(50)), (80, None)]);
    assert_eq!(driver.events(fired).len(), 2);
}

/// Something that may happen to a control plane with triggers.
#[derive(Clone, Debug)]
enum Event {
    Samples(Vec<(usize, u8)>),
    Tick(u16),
    Trigger(u8),
    /// A maintenance window of a node, or of the whole cluster if `wide`. If it is not `open`, it ends now.
    Window {
        wide: bool,
        open: bool,
    },
    Node(bool),
    Finish(u8),
}

fn event() -> impl Strategy<Value = Event> {
    prop_oneof![
        8 => prop::collection::vec((0usize..3, 0u8..8), 1..5).prop_map(Event::Samples),
        8 => (1u16..4000).prop_map(Event::Tick),
        1 => any::<u8>().prop_map(Event::Trigger),
        2 => any::<(bool, bool)>().prop_map(|(wide, open)| Event::Window { wide, open }),
        1 => any::<bool>().prop_map(Event::Node),
        1 => any::<u8>().prop_map(Event::Finish),
    ]
}

fn play(events: &[Event], restarts: &std::collections::BTreeSet<usize>) -> Driver {
    const NODES: [&str; 3] = ["web01", "web02", "web03"];
    let mut driver = Driver::with_peers(1);
    driver.fleet(&NODES);
    let kinds: [fn(&mut Trigger); 4] = [
        |t| t.hold = secs(4),
        |t| t.conditions_mut().aggregate = Aggregate::Avg,
        |t| {
            t.per = Per::Node;
            t.cooldown = secs(9);
            t.conditions_mut().when[0].recover = Some(2.0);
        },
        |t| {
            t.conditions_mut().no_data = NoData::FireAfter(secs(12));
            t.conditions_mut().matching = Matching::All;
            let more = t.conditions_mut().when[0].clone();
            t.conditions_mut().when.push(Condition { threshold: 5.0, ..more });
        },
    ];
    let spec = |kind: usize, enabled: bool| {
        trigger(|t| {
            kinds[kind](t);
            t.enabled = enabled;
            t.steps[0].target = Target::LastNode;
        })
    };
    for kind in 0..kinds.len() {
        driver.put(&format!("t{kind}"), spec(kind, true));
    }
    for (position, event) in events.iter().enumerate() {
        if restarts.contains(&position) {
            driver.restart();
        }
        match event {
            Event::Samples(samples) => {
                let at = driver.state.clock().wall.0 / 1000 - BEGIN;
                let samples: Vec<_> =
                    samples.iter().map(|(n, value)| (NODES[*n], at, f64::from(*value))).collect();
                driver.push(&samples);
            }
            Event::Tick(ms) => driver.pass(i64::from(*ms)),
            Event::Trigger(which) => {
                let kind = usize::from(*which) % kinds.len();
                driver.put(&format!("t{kind}"), spec(kind, which % 3 != 0));
            }
            Event::Window { wide, open } => {
                let at = driver.state.clock().wall.0 / 1000 - BEGIN;
                let to = if *open { at + 20 } else { at };
                let scope =
                    if *wide { WindowScope::Cluster(name("web")) } else { WindowScope::Node(name("web01")) };
                let Spec::MaintenanceWindow(whole) = window(scope, -100, to) else { unreachable!() };
                let only = [None, Some(WindowPart::Steps), Some(WindowPart::Messages)][position % 3];
                driver.put("upgrade", Spec::MaintenanceWindow(MaintenanceWindow { only, ..whole }));
            }
            Event::Node(here) => {
                let _ = if *here {
                    driver.try_put("web03", node("web"))
                } else {
                    driver.try_delete(Kind::Node, "web03")
                };
            }
            Event::Finish(which) => {
                let task = driver.state.open_tasks().nth(usize::from(*which) % 4).map(|task| task.id.0);
                if let Some(task) = task
                    && driver.task(task).executor.is_some()
                {
                    driver.finish(task, EndingResult::Succeeded);
                }
            }
        }
    }
    driver
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    #[ignore = "slow"]
    fn a_restart_anywhere_leaves_the_same_state(
        events in prop::collection::vec(event(), 1..60),
        restarts in prop::collection::btree_set(0usize..60, 0..60),
    ) {
        let straight = play(&events, &Default::default());
        let restarted = play(&events, &restarts);
        prop_assert_eq!(about_triggers(&straight), about_triggers(&restarted));
        prop_assert_eq!(straight.state.digest(), restarted.state.digest());
    }

    #[test]
    fn any_batching_of_the_same_samples_fires_the_same(
        values in prop::collection::vec((0usize..2, 0u8..8), 1..60), cuts in prop::collection::vec(1usize..7, 60),
        aggregate in prop_oneof![Just(Aggregate::Each), Just(Aggregate::Avg), Just(Aggregate::Max)],
    ) {
        let run = |cuts: &[usize]| {
            let mut driver = watched(|t| {
                t.conditions_mut().aggregate = aggregate;
                t.hold = secs(3);
                t.steps[0].target = Target::LastNode;
            });
            // The samples were measured one per second, and come late, after an outage.
            driver.until(1);
            let samples: Vec<_> = (1..)
                .zip(&values)
                .map(|(at, (n, value))| (["web01", "web02"][*n], at, f64::from(*value)))
                .collect();
            let mut rest = samples.as_slice();
            for cut in cuts {
                let (some, others) = rest.split_at((*cut).min(rest.len()));
                if !some.is_empty() {
                    driver.push(some);
                }
                rest = others;
            }
            driver.pass(2_000);
            driver
        };
        let one = run(&[60]);
        let other = run(&cuts);
        prop_assert_eq!(about_triggers(&one), about_triggers(&other));
        prop_assert_eq!(one.state.runs_before(None).count(), other.state.runs_before(None).count());
    }
}

#[test]
fn an_entry_that_is_proposed_twice_fires_once() {
    let mut driver = watched(|_| ());
    driver.until(10);
    let proposal = Proposal {
        request: Some(RequestId(5)),
        origin: Actor::System.into(),
        command: pushed(&[("web01", 10, 5.0)]),
    };
    let first = driver.propose(proposal.clone());
    assert_eq!(driver.propose(proposal), first);
    assert_eq!(driver.events(fired).len(), 1);
}
