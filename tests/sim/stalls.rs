//! Stalls and starvation: peers that do not run for a while, or only now and then. None of them dies, so no task may be lost.

use std::ops::Range;

use rand::Rng;
use rand::rngs::StdRng;
use rand::seq::SliceRandom;

use super::trace;
use super::world::World;
use crate::simulated::{chance, clock};

/// The shortest and the longest stall, in ms.
const STALL_MS: Range<f64> = 1000.0..30_000.0;
/// After this long without a fault, all peers have their leases again.
const RECOVERY_MS: u64 = 2000;
/// Faults that follow each other more closely take at most this long together. Longer silence may count as death.
const SERIES_MS_MAX: u64 = 32_000;

/// Causes one stall or starvation at a time.
pub(crate) struct Stalls {
    chance: StdRng,
    /// When the present series of faults began, and when its last fault ends.
    series: Range<u64>,
    /// The peers that starve until the end of the series, and when each is stopped next.
    starving: Vec<(u64, u64)>,
    /// The longest wait of a starving peer for the CPU, in ms.
    wait_ms_max: u64,
    pub(crate) stalls: u64,
    pub(crate) starvations: u64,
}

impl Stalls {
    pub(crate) fn new(seed: u64) -> Stalls {
        let chance = chance::source(seed, "stalls");
        Stalls { chance, series: 0..0, starving: Vec::new(), wait_ms_max: 0, stalls: 0, starvations: 0 }
    }

    /// Whether a fault is under way.
    pub(crate) fn is_busy(&self) -> bool {
        clock::now() < self.series.end
    }

    /// Stops some peers for 1 to 30 s, unless it is too early for that.
    pub(crate) fn stall(&mut self, world: &mut World) {
        let Some(until) = self.begin() else { return };
        let peers = self.choose(world);
        trace::text_event(&format!("stall of {peers:?} until {until}"));
        self.stalls += 1;
        peers.into_iter().for_each(|peer| world.freeze(peer, until));
    }

    /// For 1 to 30 s, some peers run only for some ms at a time, unless it is too early for that.
    pub(crate) fn starve(&mut self, world: &World) {
        let Some(until) = self.begin() else { return };
        let peers = self.choose(world);
        self.wait_ms_max = [100, 300, 1000, 2500][self.chance.random_range(0..4)];
        trace::text_event(&format!(
            "starvation of {peers:?} until {until}, up to {} ms at a time",
            self.wait_ms_max
        ));
        self.starvations += 1;
        self.starving = peers.into_iter().map(|peer| (peer, 0)).collect();
    }

    /// Takes the CPU from the starving peers whose turn is over.
    pub(crate) fn step(&mut self, world: &mut World) {
        if !self.is_busy() {
            self.starving.clear();
        }
        let now = clock::now();
        for (peer, next) in self.starving.iter_mut().filter(|(_, next)| *next <= now) {
            let until = self.series.end.min(now + self.chance.random_range(10..=self.wait_ms_max));
            world.freeze(*peer, until);
            *next = until + self.chance.random_range(1..20);
        }
    }

    /// Draws the end of the next fault, if it may begin now. Half of them are shorter than 2.4 s, since a lease ends
    /// at about that time, and a quarter are longer than 6.8 s.
    fn begin(&mut self) -> Option<u64> {
        let now = clock::now();
        let share = self.chance.random::<f64>().powi(2);
        let until = now + (STALL_MS.start * (STALL_MS.end / STALL_MS.start).powf(share)) as u64;
        let start = if now >= self.series.end + RECOVERY_MS { now } else { self.series.start };
        if self.is_busy() || until - start > SERIES_MS_MAX {
            return None;
        }
        self.series = start..until;
        Some(until)
    }

    /// The leader, any peer, a majority, or all.
    fn choose(&mut self, world: &World) -> Vec<u64> {
        let mut peers: Vec<u64> =
            world.hosts.values().filter(|host| !host.is_gone).map(|host| host.id).collect();
        peers.shuffle(&mut self.chance);
        match (self.chance.random_range(0..4), world.leader()) {
            (0, Some(leader)) => return vec![leader],
            (0 | 1, _) => peers.truncate(1),
            (2, _) => peers.truncate(peers.len() / 2 + 1),
            _ => {}
        }
        peers
    }
}
