//! A cluster of workers from a pool in a closed loop, with everything that can go wrong around it.
#![allow(clippy::unwrap_used)]

use std::collections::{BTreeMap, BTreeSet};

use rand::rngs::StdRng;
use rand::seq::IteratorRandom;
use rand::{Rng, SeedableRng};

use crate::scaling::application_test::{balanced, cluster_of, put_policy, use_pool};
use crate::scaling::scaling_test::{desired, do_task, nodes, open};
use crate::testing::*;
use rscaler_command::{Command, EndingResult, PolicyReadings, Progress};
use rscaler_model::*;

const STEP: u64 = 10;
const STORM_ENDS: u64 = 1500;
const SETTLED_BY: u64 = 3300;
const END: u64 = 3600;
/// The length of the queue for each worker.
const TARGET: f64 = 10.0;
const POOL: u32 = 6;

/// What is true of a host, whatever the control plane knows.
#[derive(Clone, Default, Debug)]
struct Worker {
    is_dead: bool,
    busy_until: u64,
    version: Option<String>,
    /// The time of its last sample, and whether that showed work.
    sample: Option<(Timestamp, bool)>,
}

struct World {
    driver: Driver,
    random: StdRng,
    now: u64,
    workers: BTreeMap<String, Worker>,
    /// What the balancer has taken.
    listed: BTreeSet<String>,
    is_balancer_down: bool,
    queue: f64,
    /// The share of the readings that fail, and that of those which come late.
    loss: f64,
    /// The second at which each open task ends.
    ends: BTreeMap<u64, u64>,
}

fn schedule_with(cron: &str, min: Option<u32>, max: Option<u32>) -> ScalingRule {
    ScalingRule::Schedule { cron: cron.to_string(), time_zone: "UTC".to_string(), min, max, desired: None }
}

impl World {
    fn new(seed: u64) -> World {
        let mut driver = cluster_of(0, |_| ());
        use_pool(&mut driver, (0..POOL).map(|host| format!("spare{host}")).collect());
        put_policy(&mut driver, |policy| {
            let measure = ScalingMeasure {
                source: MeasureSource::Expression("sum(queue)".to_string()),
                aggregate: Aggregate::Sum,
            };
            policy.rules = vec![
                ScalingRule::Target { measure, value: TARGET },
                schedule_with("0 7 * * *", Some(3), None),
                schedule_with("0 20 * * *", None, Some(2)),
                schedule_with("0 0 * * 1", None, Some(POOL)),
            ];
            (policy.max, policy.interval) = (POOL, Some(secs(STEP)));
            (policy.unhealthy, policy.unhealthy_for) = (Some("up == 0".to_string()), Some(secs(2 * STEP)));
            policy.busy = Some("jobs > 0".to_string());
            balanced(policy);
        });
        let (now, workers, listed, is_balancer_down, queue, loss, ends) = Default::default();
        World {
            driver,
            random: StdRng::seed_from_u64(seed),
            now,
            workers,
            listed,
            is_balancer_down,
            queue,
            loss,
            ends,
        }
    }

    fn schedule(&mut self, rule: u8) {
        let version = self.driver.state.object(Kind::ScalingPolicy, &name("web")).unwrap().meta.version;
        let at = self.driver.state.clock().wall;
        self.driver.apply(Command::ScheduleScaling { cluster: name("web"), version, rule, at }).unwrap();
    }

    fn storm(&mut self) {
        let node = self.workers.keys().choose(&mut self.random).cloned();
        let alive =
            self.listed.iter().filter(|node| self.workers.get(*node).is_some_and(|it| !it.is_dead)).count();
        match (self.random.random_range(0..60), node) {
            (0..4, _) => self.queue = self.random.random_range(-20.0..90.0_f64).max(0.0),
            (4..6, _) => self.loss = self.random.random_range(0.0..0.5),
            (6, _) => self.is_balancer_down = true,
            (7..10, _) => self.is_balancer_down = false,
            (10, _) => {
                let rule = self.random.random_range(1..4);
                self.schedule(rule);
            }
            (11, _) => {
                let with = [("version".to_string(), Argument::Text(self.now.to_string()))].into();
                // It is refused while another one runs.
                let _ = self.driver.apply(start_job("release", |start| start.with = with));
            }
            (12, Some(node)) => {
                let length = Some(secs(self.random.random_range(30..400)));
                self.driver
                    .apply(Command::Cordon { node: name(&node), reason: String::new(), length })
                    .unwrap();
            }
            (13..15, Some(node)) if alive > 1 => {
                let worker = self.workers.get_mut(&node).unwrap();
                (worker.is_dead, worker.busy_until) = (true, 0);
            }
            _ => {}
        }
    }

    fn work(&mut self) {
        for task in open(&self.driver) {
            let (id, what, node) = &task;
            let end = *self.ends.entry(*id).or_insert_with(|| self.now + self.random.random_range(0..40));
            if self.driver.task(*id).state.is_final() {
                continue;
            }
            if self.driver.task(*id).cancel_requested {
                self.driver.finish(*id, EndingResult::Cancelled);
                continue;
            }
            if !self.driver.task(*id).has_begun() {
                self.driver.begin(*id);
                if what.starts_with("delete") {
                    let worker = self.workers.remove(node).unwrap_or_default();
                    assert!(
                        worker.busy_until <= self.now,
                        "`{node}` is deleted while it is busy, at {} s",
                        self.now
                    );
                    assert!(
                        !self.listed.contains(node),
                        "`{node}` is deleted while it is listed, at {} s",
                        self.now
                    );
                }
            }
            if self.now >= end {
                self.finish(&task);
            }
        }
    }

    fn finish(&mut self, task @ (id, what, node): &(u64, String, String)) {
        let state = &self.driver.state;
        let stored = self.driver.task(*id);
        if matches!(&state.action_of(stored.id).unwrap().kind, ActionKind::DeployNode(it) if it.part == DeployPart::Launch)
        {
            return self.launch(*id, node);
        }
        if what == "balance" && self.is_balancer_down || what == "install" && self.workers[node].is_dead {
            return self.driver.finish(*id, EndingResult::Failed);
        }
        if what == "balance" {
            let (_, members) =
                state.context_of(stored).into_iter().find(|(name, _)| *name == "RSCALER_MEMBERS").unwrap();
            self.listed = members.lines().map(|line| line.split(' ').next().unwrap().to_string()).collect();
        } else if let Some(Argument::Text(version)) = state.arguments_of(stored).remove("version") {
            self.workers.entry(node.clone()).and_modify(|it| it.version = Some(version));
        }
        do_task(&mut self.driver, task);
    }

    /// It waits while the pool is full.
    fn launch(&mut self, task: u64, node: &str) {
        let has_ordered =
            self.driver.state.machine_facts(&name(node)).is_some_and(|facts| facts.choice.is_some());
        let order = MachineReport::Ordering {
            token: format!("{task}-{}", self.now),
            zones: BTreeMap::new(),
            missed: has_ordered.then_some(OrderMiss::Capacity),
        };
        assert!(self.driver.report(task, Progress::Machine(order)));
        let Some(host) = self.driver.state.standby_host(&name(node)).cloned() else { return };
        for report in [
            MachineReport::Made { instance: host.clone(), details: String::new() },
            MachineReport::Started { hostname: host, port: None },
            MachineReport::Reached(MachineStage::Reachable),
        ] {
            assert!(self.driver.report(task, Progress::Machine(report)));
        }
        self.workers.insert(node.to_string(), Worker::default());
        self.driver.finish(task, EndingResult::Succeeded);
    }

    fn measure(&mut self) {
        let at = self.driver.state.clock().wall;
        let (mut dead, mut busy, mut signs) = (BTreeMap::new(), BTreeMap::new(), BTreeMap::new());
        for (node, worker) in &mut self.workers {
            if self.listed.contains(node)
                && !worker.is_dead
                && self.queue > 0.0
                && self.random.random_bool(0.05)
            {
                worker.busy_until = self.now + self.random.random_range(20..120);
            }
            if !self.random.random_bool(self.loss) {
                worker.sample = Some((at, worker.busy_until > self.now));
            }
            let sample = worker.sample.filter(|_| !self.random.random_bool(self.loss));
            let node = Some(name(node));
            dead.extend(sample.filter(|_| worker.is_dead).map(|_| (node.clone(), vec![0.0])));
            busy.extend(sample.filter(|(_, is_busy)| *is_busy).map(|_| (node.clone(), vec![1.0])));
            signs.insert(node, sample.map_or(Sign::Silent, |(at, _)| Sign::Measured(at)));
        }
        let results = [
            (Purpose::Rule(0), [(None, vec![self.queue])].into()),
            (Purpose::Unhealthy, dead),
            (Purpose::Busy, busy),
        ];
        let fails = self.random.random_bool(self.loss / 2.0);
        let readings = PolicyReadings {
            cluster: name("web"),
            version: self.driver.state.expressions_of(&name("web")).unwrap().version,
            at,
            results: results
                .map(|(purpose, values)| {
                    (purpose, if fails { Err("no answer".to_string()) } else { Ok(values) })
                })
                .into(),
            unmatched: BTreeMap::new(),
            signs: [(Purpose::Unhealthy, signs.clone()), (Purpose::Busy, signs)].into(),
        };
        self.driver.apply(Command::ReadPolicy(Box::new(readings))).unwrap();
    }

    fn assert_settled(&self, right: u32, when: &str) {
        let state = &self.driver.state;
        let web = name("web");
        let all = nodes(&self.driver);
        let report =
            format!(
                "{when}: {:#?}",
                BTreeMap::from_iter(all.iter().map(|it| (
                    it,
                    (self.workers.get(it), state.absences(&name(it)), state.machine(&name(it)))
                )))
            );
        assert_eq!((desired(&self.driver), all.len() as u32), (right, right), "{report}");
        assert_eq!(self.listed, BTreeSet::from_iter(all), "{report}");
        assert!(self.workers.values().all(|it| !it.is_dead), "{report}");
        let released = state.releases_of(&web).first().map(|it| it.with["version"].clone());
        assert!(
            self.workers.values().all(|it| it.version.clone().map(Argument::Text) == released),
            "{released:?} {report}"
        );
        assert!(state.differing_releases(&web).is_empty(), "{report}");
    }
}

#[test]
fn nothing_busy_is_deleted_nothing_dead_stays_listed_the_size_settles_and_all_end_on_one_release() {
    let seeds = std::env::var("HISTORIES").ok().and_then(|text| text.parse().ok()).unwrap_or(7);
    for seed in 0..seeds {
        println!("seed {seed}");
        let mut world = World::new(seed);
        let right = (seed % u64::from(POOL + 1)) as u32;
        for now in (0..END).step_by(STEP as usize) {
            world.now = now;
            if now < STORM_ENDS {
                world.storm();
            } else if now == STORM_ENDS {
                (world.queue, world.loss, world.is_balancer_down) =
                    ((f64::from(right) - 0.5).max(0.0) * TARGET, 0.02, false);
                world.schedule(3);
            }
            world.work();
            world.measure();
            world.driver.pass(STEP as i64 * 1000);
            if now >= SETTLED_BY {
                world.assert_settled(right, &format!("seed {seed} at {now} s"));
            }
        }
    }
}
