//! Random histories of a cluster that scales: its load changes, peers die at any point of their work, leaders change, machines fail to
//! start, break or disappear, and people renew them.
//! It never has more nodes than its policy allows, it grows once in a cooldown, and in the end there is exactly one
//! instance for each node, and none besides.
//!
//! `HISTORIES=100000 cargo test --release --package rscaler-state random_histories -- --ignored` tries more of them.
#![allow(clippy::unwrap_used)]

use std::collections::BTreeMap;

use rand::rngs::StdRng;
use rand::{Rng, SeedableRng};

use super::scaling_test::{DEMO, deploy, policy};
use crate::testing::*;
use rscaler_command::{Command, EndingResult, MachineSeen, MachineState, Progress, RenewalChange};
use rscaler_model::*;

const PEERS: u64 = 3;
const MIN: u32 = 1;
const MAX: u32 = 6;
const COOLDOWN: i64 = 30;
const COOLDOWN_IN: i64 = 60;

/// A cloud that makes one instance for each token, and the peers that work with it.
struct World {
    driver: Driver,
    random: StdRng,
    /// Whether the instance of each token runs.
    instances: BTreeMap<String, bool>,
    /// The load of all nodes together.
    load: f64,
    boots: u128,
    /// How often something fails, in percent.
    fault_rate: u32,
    grown: Option<Timestamp>,
    shrunk: Option<Timestamp>,
}

impl World {
    fn new(seed: u64) -> World {
        // Some seeds decide as in the logs of earlier releases.
        let level = if seed.is_multiple_of(4) { level::FIRST } else { level::FEATURE_LEVEL };
        let mut driver = Driver::at_level(level, 0);
        (1..=PEERS).for_each(|peer| driver.admit(peer));
        let mut world = World {
            driver,
            random: StdRng::seed_from_u64(seed),
            instances: BTreeMap::new(),
            load: 1.0,
            boots: 0,
            fault_rate: 0,
            grown: None,
            shrunk: None,
        };
        (1..=PEERS).for_each(|peer| world.boot(peer));
        world.driver.fleet(&[]);
        world.driver.put("add", deploy(&["tidy"]));
        world.driver.put(
            "web",
            policy(|policy| {
                (policy.min, policy.max, policy.warm_up) = (MIN, MAX, secs(10));
                (policy.cooldown_out, policy.cooldown_in) = (secs(COOLDOWN as u64), secs(COOLDOWN_IN as u64));
            }),
        );
        world
    }

    fn chance(&mut self, percent: u32) -> bool {
        self.random.random_range(0..100) < percent
    }

    fn boot(&mut self, peer: u64) {
        self.boots += 1;
        let work = ["ssh".to_string(), DEMO.to_string()].into();
        self.driver.open_with(
            peer,
            self.boots,
            Capabilities { work, tasks_max: 64, version: "0".to_string() },
        );
    }

    /// Lets a second pass in which everybody does some of their work.
    fn second(&mut self) {
        self.driver.pass(1000);
        let now = self.driver.state.clock().wall.0 / 1000 - BEGIN;
        if now % 10 == 0 {
            let machines = self.driver.state.machines();
            let serving = machines.filter(|(_, machine)| machine.stage == MachineStage::InService);
            let nodes: Vec<Name> = serving.map(|(node, _)| node.clone()).collect();
            let share = self.load / nodes.len().max(1) as f64;
            let samples: Vec<_> = nodes.iter().map(|node| (node.as_str(), now, share)).collect();
            if !samples.is_empty() {
                self.driver.push(&samples);
            }
        }
        if now % 20 == 0 {
            self.sweep();
        }
        let tasks: Vec<(u64, PeerId)> = self
            .driver
            .state
            .open_tasks()
            .filter_map(|task| Some((task.id.0, task.executor?.peer)))
            .collect();
        for (task, peer) in tasks {
            for _ in 0..self.random.random_range(0..4) {
                if self.driver.alive.contains_key(&peer) && !self.driver.task(task).state.is_final() {
                    self.act(task);
                }
            }
        }
        self.check();
    }

    /// A peer does the next thing for a task. It only knows what is stored, as if it had just taken over.
    fn act(&mut self, id: u64) {
        let task = self.driver.task(id).clone();
        if task.state == TaskState::Assigned {
            self.driver.report(id, Progress::Started);
            return;
        }
        let action = self.driver.state.action_of(task.id).unwrap();
        let node = task.node.clone().unwrap();
        let machine = self.driver.state.machine(&node).cloned();
        let report = match (&action.kind, &machine) {
            (ActionKind::DeployNode(deploy), Some(machine)) if deploy.part == DeployPart::Launch => {
                match (&machine.token, &machine.instance, machine.stage) {
                    (None, ..) => Some(MachineReport::Requested { token: format!("{node}-{id}") }),
                    (Some(token), None, _) if !self.instances.contains_key(token) => {
                        self.instances.insert(token.clone(), true);
                        return;
                    }
                    (Some(token), None, _) => {
                        Some(MachineReport::Made { instance: token.clone(), details: String::new() })
                    }
                    (.., MachineStage::Requested) => {
                        Some(MachineReport::Started { hostname: format!("{node}.example"), port: None })
                    }
                    (.., MachineStage::Started) => Some(MachineReport::Reached(MachineStage::Reachable)),
                    _ => None,
                }
            }
            (ActionKind::DeployNode(_), Some(machine)) if machine.stage < MachineStage::Configured => {
                Some(MachineReport::Reached(MachineStage::Configured))
            }
            (ActionKind::DeployNode(_), Some(machine)) if machine.stage < MachineStage::InService => {
                Some(MachineReport::Reached(MachineStage::InService))
            }
            (ActionKind::RemoveNode(remove), Some(machine)) if remove.part == RemovePart::Terminate => {
                let runs = machine.token.as_ref().and_then(|token| self.instances.get_mut(token));
                if let Some(runs) = runs.filter(|runs| **runs) {
                    *runs = false;
                    return;
                }
                Some(MachineReport::Gone)
            }
            _ => None,
        };
        if let Some(report) = report {
            self.driver.report(id, Progress::Machine(report));
            return;
        }
        let fails = self.chance(self.fault_rate);
        let result = if fails { EndingResult::Failed } else { EndingResult::Succeeded };
        self.driver.report(id, finished(result));
    }

    fn disturb(&mut self) {
        if self.chance(self.fault_rate) {
            let start = RenewalChange::Start { batch: self.random.random_range(1..4) };
            let change = [start, RenewalChange::Cancel, RenewalChange::Undo][self.random.random_range(0..3)];
            // It is refused if it does not fit.
            let _ = self.driver.apply(Command::Renew { cluster: name("web"), change });
        }
        if self.chance(10) {
            self.load = self.random.random_range(0.1..20.0);
        }
        if self.chance(self.fault_rate) && self.driver.alive.len() > 1 {
            let peer = *self.driver.alive.keys().next().unwrap();
            self.driver.alive.remove(&peer);
        }
        if self.chance(self.fault_rate) {
            let dead: Vec<u64> =
                (1..=PEERS).filter(|peer| !self.driver.alive.contains_key(&PeerId(*peer))).collect();
            dead.into_iter().for_each(|peer| self.boot(peer));
        }
        if self.chance(self.fault_rate) {
            let wall = self.driver.state.clock().wall;
            self.driver.apply(Command::Tick { term: 1, first: true, delta_ms: 0, wall }).unwrap();
        }
        if self.chance(self.fault_rate) {
            let mut serving =
                self.driver.state.machines().filter(|(_, machine)| machine.stage == MachineStage::InService);
            // Such as a spot instance that is taken away.
            if let Some(instance) = serving.next().and_then(|(_, machine)| machine.instance.clone()) {
                self.instances.insert(instance, false);
            }
        }
    }

    /// Reports machines that are gone, and some as impaired until the next time.
    fn sweep(&mut self) {
        let machines = self.driver.state.machines();
        let seen = machines.filter_map(|(node, machine)| {
            let instance = machine.instance.clone()?;
            let reason = String::new();
            let state = match (self.instances[&instance], self.random.random_range(0..50) < self.fault_rate) {
                (false, _) => MachineState::Gone,
                (true, true) => MachineState::Impaired,
                (true, false) => MachineState::Recovered,
            };
            Some(MachineSeen { node: node.clone(), instance, state, reason })
        });
        let seen: Vec<_> = seen.collect();
        self.driver.apply(Command::SeeMachines(seen)).unwrap();
    }

    /// What holds at any time.
    fn check(&mut self) {
        let state = &self.driver.state;
        let size = state.size_of(&name("web"));
        assert!(size.staying() <= MAX, "{size:?}");
        // Besides these, there are at most one batch of a renewal and a quarter that fails.
        assert!(size.serving + size.coming + size.replaced <= MAX + 3 + 2, "{size:?}");
        let row = state.scaling(&name("web")).unwrap();
        assert!((MIN..=MAX).contains(&row.desired), "{row:?}");
        if row.shrunk != self.shrunk {
            if let (Some(before), Some(now)) = (self.grown.max(self.shrunk), row.shrunk) {
                assert!(now.0 - before.0 >= COOLDOWN_IN * 1000, "it shrinks only after a cooldown: {row:?}");
            }
            self.shrunk = row.shrunk;
        }
        if row.grown != self.grown {
            if let (Some(before), Some(now)) = (self.grown, row.grown) {
                assert!(now.0 - before.0 >= COOLDOWN * 1000, "it grows once in a cooldown: {row:?}");
            }
            self.grown = row.grown;
        }
    }

    /// Whether there is exactly one instance for each node, as many as are needed, and nothing else.
    fn is_settled(&self) -> bool {
        let state = &self.driver.state;
        let wanted = ((self.load / 2.0).ceil() as u32).clamp(MIN, MAX);
        let mut known: Vec<&String> =
            state.machines().filter_map(|(_, machine)| machine.instance.as_ref()).collect();
        known.sort();
        let running: Vec<&String> =
            self.instances.iter().filter(|(_, runs)| **runs).map(|(token, _)| token).collect();
        let size = state.size_of(&name("web"));
        let is_renewed = state.scaling(&name("web")).unwrap().renewal.is_none();
        is_renewed
            && known == running
            && size.serving == wanted
            && size.coming + size.leaving + size.replaced == 0
    }
}

fn play(seed: u64) {
    let mut world = World::new(seed);
    world.fault_rate = world.random.random_range(0..12);
    for _ in 0..world.random.random_range(20..200) {
        world.disturb();
        world.second();
    }
    // From now on all goes well, and the load is far from where one node more or less would do.
    world.fault_rate = 0;
    world.load = f64::from(world.random.random_range(0..=MAX)) * 2.0 - 0.6;
    world.load = world.load.max(0.5);
    (1..=PEERS).for_each(|peer| world.boot(peer));
    for _ in 0..3600 {
        if world.is_settled() {
            return;
        }
        world.second();
    }
    panic!(
        "history {seed} does not settle: load {}, {:?}, {:#?}, instances {:?}",
        world.load,
        world.driver.state.size_of(&name("web")),
        world.driver.state.scaling(&name("web")),
        world.instances
    );
}

#[test]
#[ignore = "slow"]
fn random_histories_end_with_one_instance_for_each_node_that_is_needed() {
    let histories = std::env::var("HISTORIES").ok().and_then(|text| text.parse().ok()).unwrap_or(40);
    let threads = std::thread::available_parallelism().map_or(1, |threads| threads.get() as u64);
    std::thread::scope(|scope| {
        for thread in 0..threads {
            scope.spawn(move || (thread..histories).step_by(threads as usize).for_each(play));
        }
    });
}
