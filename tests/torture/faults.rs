//! The faults that are caused, one at a time. Each one ends in the original state, so that it can be repeated.

mod clocks;
mod disks;
mod links;
mod members;
mod stalls;

use std::time::{Duration, Instant};

use rand::Rng;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use reqwest::Method;
use serde_json::json;
use tokio::time::sleep;

use crate::plane::{Plane, Preload, STARTING};

/// A kind of fault.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Fault {
    /// Nothing, for comparison.
    None,
    /// The leader is killed with `kill -9` and restarted.
    KillLeader,
    /// The leader is killed with `kill -9` every two seconds, while triggers fire.
    Firings,
    /// Any peer is killed with `kill -9` and restarted.
    KillAny,
    /// All peers are killed with `kill -9` at once and restarted.
    KillAll,
    /// The leader is frozen with SIGSTOP for some time.
    PauseLeader,
    /// Some peers are frozen with SIGSTOP for some time.
    PauseAny,
    /// Each peer in turn is stopped in order and started again.
    Restart,
    /// Leadership is transferred again and again.
    Transfer,
    /// The leader's network link is down.
    LinkDownLeader,
    /// A follower's network link is down.
    LinkDownFollower,
    /// Everything that one peer sends to another is lost, but not the other direction.
    OneWay,
    /// Everything that the leader sends to the other peers is lost.
    LeaderMute,
    /// Everything that the other peers send to the leader is lost.
    LeaderDeaf,
    /// The leader can't reach the other peers, but clients can reach it.
    LeaderCut,
    /// The peers are split into two groups that can't reach each other.
    Split,
    /// Network links go down and up ten times a second.
    Flap,
    /// Packets between peers are delayed, lost, duplicated and reordered.
    BadNetwork,
    /// Peers join and are removed.
    Members,
    /// The power of one peer fails. Data that was not synced is lost.
    PowerOne,
    /// The power of all peers fails at once.
    PowerAll,
    /// Every sync of a peer is slow.
    SlowDisk,
    /// Syncs or writes of a peer fail.
    FailingDisk,
    /// A peer's disk is nearly full, and then completely full.
    FullDisk,
    /// A bit in a peer's log is flipped while the peer is down.
    DamagedLog,
    /// A peer's database is damaged while the peer is down.
    DamagedState,
    /// The wall clocks of peers jump by an hour.
    ClockJump,
    /// A random mixture of the faults that need no special environment.
    Mixed,
    /// The clocks of peers run at speeds that differ by up to a fifth.
    ClockRate,
    /// The leader, any peer, a majority or all are frozen with SIGSTOP for 1 to 30 s.
    Stall,
    /// They run only for some ms at a time.
    Starve,
}

/// All faults with their names on the command line.
pub(crate) const FAULTS: &[(&str, Fault)] = &[
    ("none", Fault::None),
    ("kill-leader", Fault::KillLeader),
    ("firings", Fault::Firings),
    ("kill-any", Fault::KillAny),
    ("kill-all", Fault::KillAll),
    ("pause-leader", Fault::PauseLeader),
    ("pause-any", Fault::PauseAny),
    ("restart", Fault::Restart),
    ("transfer", Fault::Transfer),
    ("link-down-leader", Fault::LinkDownLeader),
    ("link-down-follower", Fault::LinkDownFollower),
    ("one-way", Fault::OneWay),
    ("leader-mute", Fault::LeaderMute),
    ("leader-deaf", Fault::LeaderDeaf),
    ("leader-cut", Fault::LeaderCut),
    ("split", Fault::Split),
    ("flap", Fault::Flap),
    ("bad-network", Fault::BadNetwork),
    ("members", Fault::Members),
    ("power-one", Fault::PowerOne),
    ("power-all", Fault::PowerAll),
    ("slow-disk", Fault::SlowDisk),
    ("failing-disk", Fault::FailingDisk),
    ("full-disk", Fault::FullDisk),
    ("damaged-log", Fault::DamagedLog),
    ("damaged-state", Fault::DamagedState),
    ("mixed", Fault::Mixed),
    ("clock-jump", Fault::ClockJump),
    ("clock-rate", Fault::ClockRate),
    ("stall", Fault::Stall),
    ("starve", Fault::Starve),
];

const MIXED: &[Fault] = &[
    Fault::KillLeader,
    Fault::KillAny,
    Fault::PauseLeader,
    Fault::LinkDownLeader,
    Fault::OneWay,
    Fault::LeaderMute,
    Fault::LeaderDeaf,
    Fault::LeaderCut,
    Fault::Flap,
    Fault::Transfer,
];

impl Fault {
    /// Finds a fault by its name.
    pub(crate) fn named(name: &str) -> Option<Fault> {
        FAULTS.iter().find(|(known, _)| *known == name).map(|(_, fault)| *fault)
    }

    /// The name on the command line.
    pub(crate) fn name(self) -> &'static str {
        FAULTS.iter().find(|(_, fault)| *fault == self).map_or("?", |(name, _)| name)
    }

    /// The library that peers need to be started with.
    pub(crate) fn preload(self) -> Preload {
        match self {
            Fault::PowerOne | Fault::PowerAll | Fault::FailingDisk => Preload::Journal,
            Fault::SlowDisk | Fault::ClockJump | Fault::ClockRate => Preload::Shim,
            _ => Preload::Nothing,
        }
    }

    /// The size of the disk that each peer needs, if it needs its own.
    pub(crate) fn disk_mib(self) -> Option<u64> {
        (self == Fault::FullDisk).then_some(400)
    }

    /// How many triggers should fire during the fault.
    pub(crate) fn triggers(self) -> usize {
        if self == Fault::Firings { 500 } else { 0 }
    }

    /// Whether the fault is repeated without a pause.
    pub(crate) fn is_relentless(self) -> bool {
        self == Fault::Firings
    }

    /// Whether no peer dies or is silent for long, so that every task must run exactly once and end with its true result.
    pub(crate) fn is_harmless(self) -> bool {
        matches!(self, Fault::None | Fault::PauseLeader | Fault::PauseAny | Fault::Stall | Fault::Starve)
    }

    /// Whether peers may end by themselves.
    pub(crate) fn may_end_peers(self) -> bool {
        matches!(self, Fault::FullDisk | Fault::FailingDisk)
    }

    /// Causes the fault for some time, and ends it. Returns an error if a peer reacted wrongly.
    pub(crate) async fn strike(self, plane: &mut Plane, rng: &mut StdRng) -> Result<(), String> {
        let places = plane.places();
        let time = Duration::from_millis(rng.random_range(1500..4000));
        let any = *places.choose(rng).expect("there are peers");
        match self {
            Fault::None => sleep(Duration::from_secs(3)).await,
            Fault::KillLeader => {
                let leader = plane.leader().await;
                kill_and_restart(plane, &[leader], rng).await?;
            }
            Fault::Firings => {
                let began = Instant::now();
                let leader = plane.leader().await;
                plane.kill(leader);
                plane.peers[leader].ensure_running();
                plane.ready(leader, STARTING).await?;
                sleep(Duration::from_secs(2).saturating_sub(began.elapsed())).await;
            }
            Fault::KillAny => kill_and_restart(plane, &[any], rng).await?,
            Fault::KillAll => kill_and_restart(plane, &places, rng).await?,
            Fault::PauseLeader => {
                let leader = plane.leader().await;
                plane.disturb(leader);
                plane.peers[leader].pause();
                sleep(time).await;
                plane.peers[leader].resume();
            }
            Fault::PauseAny => {
                for _ in 0..4 {
                    let any = *places.choose(rng).unwrap_or(&any);
                    plane.disturb(any);
                    plane.peers[any].pause();
                    sleep(Duration::from_millis(rng.random_range(50..1500))).await;
                    plane.peers[any].resume();
                    sleep(Duration::from_millis(rng.random_range(50..500))).await;
                }
            }
            Fault::Restart => restart_each(plane).await?,
            Fault::Transfer => transfer(plane, rng).await,
            Fault::LinkDownLeader => {
                let leader = plane.leader().await;
                links::down(plane, leader, time).await;
            }
            Fault::LinkDownFollower => {
                let leader = plane.leader().await;
                let follower = *plane.others(leader).choose(rng).unwrap_or(&leader);
                links::down(plane, follower, time).await;
            }
            Fault::OneWay => {
                let to = *plane.others(any).choose(rng).unwrap_or(&any);
                links::cut(plane, &[(any, to)], time).await;
            }
            Fault::LeaderMute | Fault::LeaderDeaf | Fault::LeaderCut => {
                let leader = plane.leader().await;
                let mute = self != Fault::LeaderDeaf;
                let deaf = self != Fault::LeaderMute;
                links::cut_off(plane, leader, mute, deaf, time).await;
            }
            Fault::Split => links::split(plane, rng, time).await,
            Fault::Flap => links::flap(plane, any, rng, time).await,
            Fault::BadNetwork => links::bad(plane, rng, time * 2).await?,
            Fault::Members => members::come_and_go(plane, rng).await?,
            Fault::PowerOne => disks::power(plane, &[any], rng).await?,
            Fault::PowerAll => disks::power(plane, &places, rng).await?,
            Fault::SlowDisk => disks::slow(plane, rng, time).await,
            Fault::FailingDisk => disks::failing(plane, any, rng).await?,
            Fault::FullDisk => disks::full(plane, any).await?,
            Fault::DamagedLog => disks::damaged_log(plane, any, rng).await?,
            Fault::DamagedState => disks::damaged_state(plane, any, rng).await?,
            Fault::Mixed => {
                let any = *MIXED.choose(rng).expect("there are some");
                plane.peers[0].note(&format!("---- {}", any.name()));
                Box::pin(any.strike(plane, rng)).await?;
            }
            Fault::Stall => stalls::stall(plane, rng).await,
            Fault::Starve => stalls::starve(plane, rng).await,
            Fault::ClockJump => clocks::jump(plane, rng, time).await?,
            Fault::ClockRate => clocks::rate(plane, rng, time).await?,
        }
        Ok(())
    }
}

async fn kill_and_restart(plane: &mut Plane, places: &[usize], rng: &mut StdRng) -> Result<(), String> {
    for place in places {
        plane.kill(*place);
    }
    sleep(Duration::from_millis(rng.random_range(300..2000))).await;
    for place in places {
        plane.peers[*place].ensure_running();
    }
    for place in places {
        plane.ready(*place, STARTING).await?;
    }
    Ok(())
}

async fn restart_each(plane: &mut Plane) -> Result<(), String> {
    for place in plane.places() {
        plane.disturb(place);
        let code = plane.peers[place].stop_or_kill().await;
        if code != Some(0) {
            let name = &plane.peers[place].name;
            let end = plane.peers[place].log_end(20);
            return Err(format!("{name} did not stop well: {code:?}\n{end}"));
        }
        plane.peers[place].ensure_running();
        plane.ready(place, STARTING).await?;
    }
    Ok(())
}

async fn transfer(plane: &Plane, rng: &mut StdRng) {
    for _ in 0..6 {
        let leader = plane.leader().await;
        let to = *plane.others(leader).choose(rng).unwrap_or(&leader);
        if let Some(id) = plane.id(to).await {
            plane.ask_any(Method::POST, "peers/leader", Some(&json!({"to": id}))).await;
        }
        sleep(Duration::from_millis(rng.random_range(100..500))).await;
    }
}
