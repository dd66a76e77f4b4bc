//! A wrong clock must do no harm. Which peers' clocks count is tested in `model/wall_clock.rs`.
#![allow(clippy::unwrap_used)]

use std::sync::Arc;

use super::testing::*;
use rscaler_command::Command;
use rscaler_model::*;
use rscaler_series::{Agg, BlockId, BlockSource, Error, Limits, Query, Selector, execute};

const DAY: i64 = 86_400;

fn hash() -> TokenHash {
    TokenHash { key_id: 1, mac: [7; 32] }
}

/// Peers whose clocks may be wrong. The first one leads. They collect `load1` on `web01` each second.
struct Plane {
    driver: Driver,
    /// The true time, in seconds since the beginning.
    now: i64,
    /// The value of each new sample.
    value: f64,
    taken: usize,
}

struct NoBlocks;

impl BlockSource for NoBlocks {
    fn get(&self, _: &BlockId) -> Result<Option<Arc<[u8]>>, Error> {
        Ok(None)
    }
}

impl Plane {
    fn new(peers: u64) -> Plane {
        let mut driver = Driver::with_peers(peers);
        driver.fleet(&["web01"]);
        let expires = Some(Timestamp((BEGIN + 30 * DAY) * 1000));
        driver.put("ci", Spec::Token(Box::new(Token::new(Role::Viewer, hash(), expires))));
        driver.put("busy", trigger(|t| t.conditions_mut().no_data = NoData::FireAfter(secs(60))));
        Plane { driver, now: 0, value: 1.0, taken: 0 }
    }

    fn wall(&self) -> i64 {
        self.driver.state.clock().wall.0 / 1000 - BEGIN
    }

    /// Lets `seconds` pass, while each peer's clock is wrong by its number of seconds in `errors`. Returns how many samples
    /// were refused.
    fn pass(&mut self, seconds: i64, errors: &[i64]) -> usize {
        let mut refused = 0;
        for _ in 0..seconds {
            self.now += 1;
            let shown = |error: &i64| Timestamp((BEGIN + self.now + error) * 1000);
            let tick = Command::Tick { term: 1, first: false, delta_ms: 1000, wall: shown(&errors[0]) };
            self.driver.apply(tick).unwrap();
            for ((peer, epoch), error) in self.driver.alive.clone().into_iter().zip(errors) {
                self.driver.apply(Command::RenewSession { peer, epoch, wall: shown(error) }).unwrap();
            }
            let at = self.wall();
            let taken = self.driver.push(&[("web01", at, self.value)]) as usize;
            self.taken += taken;
            refused += 1 - taken;
        }
        refused
    }

    /// How many samples are stored, including those of series that were set aside.
    fn samples(&self) -> usize {
        let selector = Selector { counter: "load1".to_string(), ..Selector::default() };
        let query = Query { selector, from: 0, to: i64::MAX, step: None, agg: Agg::Last, across: None };
        let plan = self.driver.state.series().plan(&query, &Limits::default()).unwrap();
        execute(&plan, &NoBlocks).unwrap().rows.iter().map(|row| row.points.len()).sum()
    }

    fn token_works(&self) -> bool {
        self.driver.state.token_by_hash(&hash()).is_some()
    }

    fn clock_events(&self) -> Vec<String> {
        self.driver.events(|kind| {
            matches!(kind, EventKind::PeerClock(_) | EventKind::ClockSetBack | EventKind::TriggerFired { .. })
        })
    }
}

#[test]
fn a_leader_whose_clock_is_forty_days_ahead_changes_nothing() {
    for error in [40 * DAY, -40 * DAY] {
        let mut plane = Plane::new(3);
        assert_eq!(plane.pass(60, &[0, 0, 0]), 0);
        assert_eq!(plane.pass(600, &[error, 0, 0]), 0, "samples are taken while it is wrong");
        assert!(plane.token_works());
        assert_eq!(plane.wall(), plane.now);
        assert_eq!(plane.driver.state.clock_error(PeerId(1)), Some(error * 1000));
        plane.driver.restart();
        assert_eq!(plane.pass(600, &[0, 0, 0]), 0, "and once it is right again");
        assert_eq!(plane.driver.state.clock_error(PeerId(1)), None);
        assert_eq!(plane.samples(), plane.taken);
        let side = if error > 0 { "ahead of" } else { "behind" };
        assert_eq!(
            plane.clock_events(),
            [
                format!(
                    "the clock of peer peer1 is 40 days {side} the control plane's, which follows only what most peers show"
                ),
                "the clock of peer peer1 agrees with the control plane's again".to_string(),
            ]
        );
    }
}

#[test]
fn a_peer_alone_is_not_misled_by_a_moment() {
    let mut plane = Plane::new(1);
    plane.pass(60, &[0]);
    assert_eq!(plane.pass(5, &[40 * DAY]), 0);
    assert_eq!(plane.pass(600, &[0]), 0);
    assert!(plane.token_works());
    assert_eq!((plane.wall(), plane.samples()), (plane.now, plane.taken));
}

#[test]
fn a_peer_alone_recovers_from_an_hour_of_a_wrong_clock_and_loses_nothing() {
    let mut plane = Plane::new(1);
    plane.pass(600, &[0]);
    plane.pass(3600, &[40 * DAY]);
    assert_eq!(plane.wall(), plane.now + 40 * DAY, "it has no other clock");
    plane.driver.push(&[("web01", plane.wall() + 1, 9.0)]);
    plane.taken += 1;
    assert!(!plane.token_works());
    plane.pass(59, &[0]);
    plane.driver.restart();
    assert_eq!(plane.pass(600, &[0]), 0);
    assert_eq!(plane.wall(), plane.now);
    assert!(plane.token_works());
    assert_eq!(plane.samples(), plane.taken, "what was measured by the wrong clock is there, too");
    let names = plane.driver.state.series().of_node("web01").len();
    assert_eq!(names, 2, "under a name of its own");

    // Triggers evaluate new samples again, and notice if there are none.
    let at = plane.wall();
    let fired = |driver: &Driver| driver.events(|kind| matches!(kind, EventKind::TriggerFired { .. })).len();
    let before = fired(&plane.driver);
    plane.driver.push(&[("web01", at + 1, 9.0)]);
    assert_eq!(fired(&plane.driver), before + 1);
    plane.driver.push(&[("web01", at + 2, 1.0)]);
    plane.driver.pass(62_000);
    assert_eq!(fired(&plane.driver), before + 2, "it is silent");
    assert_eq!(plane.clock_events().iter().filter(|event| event.ends_with("is set back")).count(), 1);
}

#[test]
fn what_fires_goes_on_firing_when_the_clock_is_set_back() {
    for restarts in [false, true] {
        let mut plane = Plane::new(1);
        plane.value = 9.0;
        plane.pass(60, &[0]);
        plane.pass(3600, &[DAY]);
        assert_eq!(plane.wall(), plane.now + DAY);
        for _ in 0..60 {
            plane.pass(5, &[0]);
            if restarts {
                plane.driver.restart();
            }
        }
        assert_eq!(plane.wall(), plane.now);
        let firings = |kind: &EventKind| {
            matches!(kind, EventKind::TriggerFired { .. } | EventKind::TriggerRecovered(_))
        };
        assert_eq!(plane.driver.events(firings).len(), 1, "{:?}", plane.driver.events(firings));
        plane.value = 1.0;
        plane.pass(5, &[0]);
        assert_eq!(plane.driver.events(firings).len(), 2, "it recovers by what is measured");
    }
}

#[test]
fn a_control_plane_that_stood_still_for_weeks_goes_on_at_once_and_deletes_later() {
    let mut plane = Plane::new(3);
    plane.pass(60, &[0, 0, 0]);
    plane.driver.stand_still_until(20 * DAY);
    plane.now = 20 * DAY;
    assert_eq!(plane.pass(600, &[0, 0, 0]), 0);
    assert_eq!(plane.wall(), plane.now);
    assert_eq!(plane.samples(), plane.taken, "raw samples are kept for 15 days");
    assert_eq!(plane.clock_events(), Vec::<String>::new(), "nobody was wrong, and nobody silent");
}

#[test]
fn a_control_plane_founded_by_a_wrong_clock_follows_those_that_join() {
    let mut plane = Plane::new(1);
    plane.pass(600, &[40 * DAY]);
    let before = plane.wall();
    assert_eq!(before, plane.now + 40 * DAY);
    for peer in [2, 3] {
        plane.driver.admit(peer);
        plane.driver.open_at(peer, 1, Timestamp((BEGIN + plane.now) * 1000));
    }
    assert_eq!(plane.pass(60, &[40 * DAY, 0, 0]), 0);
    assert_eq!(plane.wall(), plane.now);
    assert_eq!(plane.samples(), plane.taken);
}
