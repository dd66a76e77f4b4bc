//! Whatever has happened before: while an alert fires and is not muted, the last message to each of its receivers says so. And once
//! nothing fires, none is left with such a message, and no incident is open. Missing readings and edits end nothing, and repair nothing again.
#![allow(clippy::unwrap_used)]
use std::collections::{BTreeMap, BTreeSet};

use proptest::prelude::*;

use crate::testing::*;
use rscaler_command::{Command, EndingResult, UNMEASURED};
use rscaler_model::*;

const SERIES: [(&str, &str); 3] = [("web01", "/a"), ("web01", "/b"), ("web02", "/a")];
const RECEIVERS: [&str; 2] = ["tell", "page"];
/// Longer than any `for`, `group_wait`, and the time that a changed trigger gets to find its alerts again.
const SETTLED_SECS: u64 = 60;

#[derive(Clone, Debug)]
enum Event {
    /// A series is beyond its threshold, or is not. For an expression, it vanishes.
    Set(usize, bool),
    /// The cause that the trigger depends on fires for `web01`, or stops.
    Cause(bool),
    /// The expression fails, or works again. Samples are missing meanwhile.
    Failing(bool),
    /// The bits choose the trigger's fields.
    Edit(u8),
    Mute(Option<u8>),
    /// `page` gets only the alerts of `web02`, or all.
    Route(bool),
    /// A reading lacks this series, without saying that it is gone. Only for conditions: a peer does that for an expression.
    Partial(Option<usize>),
    /// No reading comes for many intervals.
    Slow,
    /// The team of one host acknowledges its incident.
    Acknowledge(usize),
    Restart,
    Wait,
}

fn event() -> impl Strategy<Value = Event> {
    prop_oneof![
        8 => (0..SERIES.len(), any::<bool>()).prop_map(|(series, holds)| Event::Set(series, holds)),
        1 => any::<bool>().prop_map(Event::Cause),
        1 => any::<bool>().prop_map(Event::Failing),
        3 => any::<u8>().prop_map(Event::Edit),
        2 => prop::option::of(0..3_u8).prop_map(Event::Mute),
        1 => any::<bool>().prop_map(Event::Route),
        1 => prop::option::of(0..SERIES.len()).prop_map(Event::Partial),
        1 => Just(Event::Slow),
        2 => (0..SERIES.len()).prop_map(Event::Acknowledge),
        1 => Just(Event::Restart),
        2 => Just(Event::Wait),
    ]
}

fn hot(bits: u8) -> Spec {
    let bit = |position: u8| bits >> position & 1 == 1;
    let notify = Notify {
        to: Some(RECEIVERS.map(name).to_vec()),
        group_wait: secs(if bit(0) { 5 } else { 0 }),
        depends_on: vec![name("down")],
        flapping: if bit(1) { 3 } else { 0 },
        ..Notify::default()
    };
    let hold = secs(if bit(2) { 8 } else { 0 });
    let cooldown = secs(if bit(3) { 3600 } else { 0 });
    let per = [Per::Series, Per::Node, Per::Trigger, Per::Series][usize::from(bits >> 4 & 3)];
    let steps = vec![step("tidy", Target::FiringNode, |_| ())];
    match bit(6) {
        true => expression(|trigger| {
            trigger.expression_mut().rule.expr = format!("load1 > {}", 4 + u8::from(bit(7)));
            (trigger.notify, trigger.hold, trigger.cooldown, trigger.per, trigger.steps) =
                (notify, hold, cooldown, per, steps);
        }),
        false => trigger(|trigger| {
            trigger.conditions_mut().when[0].threshold = 4.0 + f64::from(bit(7));
            (trigger.notify, trigger.hold, trigger.cooldown, trigger.per, trigger.steps) =
                (notify, hold, cooldown, per, steps);
        }),
    }
}

struct World {
    driver: Driver,
    holds: [bool; SERIES.len()],
    has_cause: bool,
    is_failing: bool,
    mute: Option<u8>,
    is_routed: bool,
    unread: Option<usize>,
    /// By receiver and key. `page` is a pager.
    last: BTreeMap<(Name, u64), Status>,
}

impl World {
    /// Lets some seconds pass, in which the trigger is fed.
    fn run(&mut self, seconds: u64) {
        for _ in 0..seconds.div_ceil(4) {
            let is_expression = self.driver.state.conditions_of(&name("hot")).is_none();
            let labels = SERIES.map(|(node, instance)| format!("node={node} instance={instance}"));
            let results: Vec<_> = labels
                .iter()
                .zip(self.holds)
                .filter(|pair| pair.1)
                .map(|pair| (pair.0.as_str(), 9.0))
                .collect();
            let samples = SERIES
                .iter()
                .zip(self.holds)
                .map(|(series, holds)| (series.0, series.1, if holds { 9.0 } else { 1.0 }));
            let samples = samples.enumerate().map(|(at, sample)| {
                if self.unread == Some(at) { (sample.0, sample.1, UNMEASURED) } else { sample }
            });
            let samples: Vec<_> = samples.collect();
            self.driver.evaluate("down", if self.has_cause { &[("node=web01", 0.0)] } else { &[] });
            match (is_expression, self.is_failing) {
                (true, true) => self.driver.fail_evaluation("hot"),
                (true, false) => self.driver.evaluate("hot", &results),
                (false, true) => {}
                (false, false) => self.driver.push_instances(&samples),
            }
            self.finish_repairs();
            for (to, message, run) in self.driver.deliver(2) {
                if message.source.1.as_str() == "hot" && message.status.is_of_incident() {
                    let key = self.driver.state.key_of_message(self.driver.state.run(run).unwrap());
                    self.last.insert((to, key), message.status);
                }
            }
        }
    }

    fn finish_repairs(&mut self) {
        let state = &self.driver.state;
        let open = state
            .open_tasks()
            .filter(|task| state.run(task.run).is_some_and(|run| run.cause.trigger().is_some()));
        let open: Vec<_> = open.map(|task| (task.id.0, task.node.clone(), task.executor.is_some())).collect();
        assert_eq!(
            BTreeSet::from_iter(open.iter().map(|message| &message.1)).len(),
            open.len(),
            "two repairs on one host"
        );
        for (task, ..) in open.into_iter().filter(|message| message.2) {
            self.driver.carry_out(task, EndingResult::Succeeded);
        }
    }

    /// The open incidents by their hosts, each with whether it is acknowledged.
    fn incidents(&self) -> BTreeMap<Name, (u64, bool)> {
        let open = self
            .driver
            .state
            .current_incidents_of(&name("hot"))
            .filter(|(_, incident)| incident.end.is_none());
        open.map(|(id, incident)| {
            (incident.alert.node.clone().unwrap(), (id, incident.acknowledged.is_some()))
        })
        .collect()
    }

    /// Whether just the series that hold fire, and each alarm has had its run.
    fn is_steady(&self) -> bool {
        let state = &self.driver.state;
        let hot = name("hot");
        let fires = |(node, instance): (&str, &str)| {
            state.alerts_of(&hot).any(|active| {
                active.phase.is_active()
                    && active.alert.label("node") == node
                    && active.alert.label("instance") == instance
            })
        };
        let mut alarms = state.trigger_state(&hot).unwrap().alarms.into_iter().map(|report| report.alarm);
        SERIES.map(fires) == self.holds && alarms.all(|alarm| alarm.held.is_none() && alarm.refused.is_none())
    }

    fn repairs(&self) -> usize {
        self.driver.state.runs_before(None).filter(|run| run.cause.trigger().is_some()).count()
    }

    fn take(&mut self, event: &Event) {
        match *event {
            Event::Set(series, holds) => self.holds[series] = holds,
            Event::Cause(fires) => self.has_cause = fires,
            Event::Failing(fails) => self.is_failing = fails,
            Event::Edit(bits) => self.driver.put("hot", hot(bits)),
            Event::Mute(mute) => {
                let scopes = [
                    WindowScope::Trigger(name("hot")),
                    WindowScope::Node(name("web02")),
                    WindowScope::Alerts("instance=/b".parse().unwrap()),
                ];
                let (scope, to) = mute.map_or((&scopes[0], 1), |at| (&scopes[usize::from(at)], 1_000_000));
                self.driver.put("mute", window(scope.clone(), 0, to));
                self.mute = mute;
            }
            Event::Route(is_routed) => {
                let route = is_routed.then(|| (name("page"), "node=web02".parse().unwrap()));
                self.driver
                    .change_settings(|settings| settings.routes = route.into_iter().collect())
                    .unwrap();
                self.is_routed = is_routed;
            }
            Event::Partial(unread) => self.unread = unread,
            Event::Slow => self.driver.pass(330_000),
            Event::Acknowledge(series) => {
                let mut expected = self.incidents();
                let Some((id, is_acknowledged)) = expected.get_mut(&name(SERIES[series].0)) else { return };
                self.driver
                    .apply(Command::AcknowledgeIncidents { ids: vec![*id], note: String::new() })
                    .unwrap();
                *is_acknowledged = true;
                assert_eq!(self.incidents(), expected, "the other host is not acknowledged with it");
            }
            Event::Restart => self.driver.restart(),
            Event::Wait => {}
        }
    }

    fn must_know(&self, receiver: &str) -> bool {
        SERIES.iter().zip(self.holds).any(|((node, instance), holds)| {
            let is_muted = [true, *node == "web02", *instance == "/b"].get(self.mute.map_or(3, usize::from))
                == Some(&true);
            let is_explained = self.has_cause && *node == "web01";
            let is_for_others = self.is_routed && receiver == "page" && *node != "web02";
            holds && !is_muted && !is_explained && !is_for_others
        })
    }

    fn knows(&self, receiver: &str) -> bool {
        self.last.iter().any(|((to, _), status)| to.as_str() == receiver && *status == Status::Firing)
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 96, rng_seed: prop::test_runner::RngSeed::Fixed(57), ..ProptestConfig::default() })]

    #[test]
    fn the_last_message_is_true(first: u8, events in prop::collection::vec(event(), 1..24)) {
        let mut driver = Driver::with_peers(1);
        driver.fleet(&["web01", "web02"]);
        driver.put("tell", webhook());
        driver.put("key", Spec::Secret(Secret { sealed: sealed() }));
        driver.put("page", pager());
        driver.put("down", expression(|trigger| trigger.notify.to = Some(Vec::new())));
        driver.put("hot", hot(first));
        let mut world = World { driver, holds: [false; 3], has_cause: false, is_failing: false, mute: None, is_routed: false, unread: None, last: BTreeMap::new() };
        for event in &events {
            let knew = RECEIVERS.map(|receiver| world.knows(receiver) && world.must_know(receiver));
            let was_settled = world.driver.state.alerts_of(&name("hot")).filter(|active| active.phase.is_active()).count() == world.holds.iter().filter(|holds| **holds).count();
            let repairs = world.repairs();
            let is_steady = was_settled && world.is_steady();
            world.take(event);
            let waits = matches!(event, Event::Wait);
            world.run(if waits { SETTLED_SECS } else { 4 });
            let is_gap = matches!(event, Event::Failing(_) | Event::Partial(_) | Event::Slow | Event::Restart);
            prop_assert!(!(is_steady && is_gap) || world.repairs() == repairs, "{event:?} has repaired again");
            for (receiver, knew) in RECEIVERS.into_iter().zip(knew) {
                // What was true and told stays told, at every moment.
                let stays = knew && was_settled && (is_gap || matches!(event, Event::Edit(_)) && world.unread.is_none());
                if stays || waits && !world.is_failing && world.unread.is_none() && world.must_know(receiver) {
                    prop_assert!(world.knows(receiver), "{receiver} after {event:?}: {:?}", world.last);
                }
            }
        }
        world.is_failing = false;
        world.unread = None;
        world.run(SETTLED_SECS);
        prop_assert!(RECEIVERS.iter().all(|receiver| world.knows(receiver) || !world.must_know(receiver)), "{:?}", world.last);
        world.holds = [false; 3];
        world.run(8);
        // An alert that flaps has to be calm first.
        world.driver.pass(900_000);
        world.run(SETTLED_SECS);
        prop_assert!(!RECEIVERS.iter().any(|receiver| world.knows(receiver)), "{:?}", world.last);
        prop_assert_eq!(world.driver.state.current_incidents_of(&name("hot")).count(), 0);
    }
}
