//! Plays a scenario second by second: the site starts, the events happen, and the site must settle.

use std::fmt;

use rand::SeedableRng;
use rand::rngs::StdRng;

use crate::Seconds;
use crate::oracle::{Act, Oracle, Rule, Verdict, Violation, settling};
use crate::people::Orders;
use crate::plane::{Backup, INTERVAL, Plane};
use crate::scenario::{Scenario, Setup, Supply, load_for};
use crate::site::Site;
use crate::story::Story;

/// Longer than rscaler's longest pause between two tries, plus the time until an incident opens.
const SETTLES_WITHIN: Seconds = 2400;
/// A settled site must stay so for this long, which is twice the policy's `cooldown_in`.
const STAYS_SETTLED: Seconds = 40;
/// Requests are counted for this long after the last event. People repair nothing meanwhile.
const AFTERMATH: Seconds = 60;
const FIRST_INVENTORY_TAKES: Seconds = 10;

pub(crate) struct World {
    pub(crate) setup: Setup,
    pub(crate) is_twin: bool,
    pub(crate) random: StdRng,
    pub(crate) site: Site,
    pub(crate) orders: Orders,
    pub(crate) plane: Plane,
    pub(crate) oracle: Oracle,
    /// The first violation. The world goes on after it, so that its requests can be compared.
    pub(crate) verdict: Verdict,
    pub(crate) story: Story,
    /// The last backup, with the orders that it contains.
    pub(crate) backup: Option<(Backup, Orders)>,
}

/// The requests during the events of a scenario and their aftermath.
#[derive(Clone, Copy, PartialEq, Debug, Default)]
pub(crate) struct Requests {
    pub(crate) sent: f64,
    pub(crate) served: f64,
    pub(crate) served_by_twin: f64,
}

impl Requests {
    /// Whether rscaler has served fewer requests than its twin. The two differ a little by chance, for example in how long tasks take.
    pub(crate) fn are_below_twin(self) -> bool {
        self.served < self.served_by_twin * 0.99
    }

    pub(crate) fn add(&mut self, other: Requests) {
        self.sent += other.sent;
        self.served += other.served;
        self.served_by_twin += other.served_by_twin;
    }
}

impl fmt::Display for Requests {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let failed = |served: f64| 100.0 * (1.0 - served / self.sent.max(1.0));
        let (own, twin) = (failed(self.served), failed(self.served_by_twin));
        write!(f, "{own:.2} % of {:.0} requests fail, and {twin:.2} % in the twin", self.sent)
    }
}

#[derive(PartialEq, Debug)]
pub(crate) struct Outcome {
    /// The first violation of a rule.
    pub(crate) verdict: Verdict,
    pub(crate) requests: Requests,
    pub(crate) story: Story,
}

/// Plays a scenario at a feature level, and then in a twin that obeys people's orders but never acts on health or load.
pub(crate) fn play(scenario: &Scenario, level: u16) -> Outcome {
    let mut world = World::new(scenario, level, false);
    let (sent, served) = world.play_events(scenario);
    world.settle(STAYS_SETTLED * scenario.setup.slowness);
    let (_, served_by_twin) = World::new(scenario, level, true).play_events(scenario);
    let requests = Requests { sent, served, served_by_twin };
    Outcome { verdict: world.verdict, requests, story: world.story }
}

impl World {
    pub(crate) fn new(scenario: &Scenario, level: u16, is_twin: bool) -> World {
        let mut world = World {
            setup: scenario.setup,
            is_twin,
            random: StdRng::seed_from_u64(scenario.seed),
            site: Site::default(),
            orders: Orders::new(&scenario.setup),
            plane: Plane::found(level),
            oracle: Oracle::new(scenario.setup),
            verdict: Ok(()),
            story: Story::default(),
            backup: None,
        };
        world.add_to_story(format!("seed {} at level {level}: {:?}", scenario.seed, scenario.setup));
        world
    }

    /// Starts the site, and plays the events. Returns how many requests were sent, and how many of them were served.
    fn play_events(&mut self, scenario: &Scenario) -> (f64, f64) {
        self.site.load = load_for(self.orders.bounds.0);
        self.configure();
        if self.setup.supply == Supply::Inventory {
            for _ in 0..FIRST_INVENTORY_TAKES {
                self.pass_second();
            }
            self.put_static_hosts();
        }
        self.settle(3 * INTERVAL);
        let mut sent = 0.0;
        let mut served = 0.0;
        for second in 0..(scenario.calm_at + AFTERMATH).next_multiple_of(INTERVAL) {
            for (_, event) in scenario.events.iter().filter(|(at, _)| *at == second) {
                self.happen(*event);
            }
            if second == scenario.calm_at {
                self.stop_faults(scenario.final_load);
            }
            self.pass_second();
            sent += f64::from(self.site.load);
            served += self.site.served();
        }
        (sent, served)
    }

    /// Runs until the site has been as people want it for `length`.
    fn settle(&mut self, length: Seconds) {
        let deadline = self.site.now + SETTLES_WITHIN;
        let mut unsettled_at = self.site.now;
        while self.site.now < unsettled_at + length && self.verdict.is_ok() {
            for _ in 0..INTERVAL {
                self.pass_second();
            }
            let incidents = self.plane.open_incidents();
            if let Some(incident) = incidents.first() {
                self.answer_incident(incident);
            }
            let Some(difference) = settling::difference(&self.site, &self.orders, &incidents) else {
                continue;
            };
            if self.site.now >= deadline {
                self.note(Err(Violation::new(
                    Rule::Settles,
                    format!("{difference}; incidents: {incidents:?}"),
                )));
            }
            unsettled_at = self.site.now;
        }
    }

    pub(crate) fn pass_second(&mut self) {
        self.site.now += 1;
        let now = self.site.now;
        self.site.machines.retain(|machine| machine.switched_off_at.is_none_or(|at| now < at));
        self.site.serve();
        self.site.count_requests();
        self.plane.tick(self.site.now);
        self.follow_up_orders();
        self.give_order_if_served();
        self.oracle.watch(&self.site, &self.orders);
        if self.site.now.is_multiple_of(INTERVAL) {
            self.start_jobs();
            self.collect();
            self.sweep();
        }
        self.plan();
        self.execute();
        self.story.copy_events(self.site.now, &self.plane);
        self.note(self.judge_versions());
    }

    /// The only way in which the control plane changes what serves. The oracle judges the act before it takes effect.
    pub(crate) fn act(&mut self, act: Act) {
        self.add_to_story(format!("rscaler {act}"));
        let verdict = self.oracle.judge(&self.site, &self.orders, &act);
        self.note(verdict);
        match act {
            Act::List { balancer, list } => self.site.balancers[balancer].list = list,
            Act::Install { address, version, .. } => {
                let machine = self.site.machine_mut(&address).unwrap();
                machine.application.previous_version = std::mem::replace(&mut machine.version, version);
                self.story.installed_versions.push(version);
            }
            Act::BeginRemoval(address) => self.site.machine_mut(&address).unwrap().is_leaving = true,
            Act::Delete(address) => self.site.machines.retain(|machine| machine.address != address),
        }
    }

    pub(crate) fn note(&mut self, verdict: Verdict) {
        if let (Ok(()), Err(violation)) = (&self.verdict, &verdict) {
            self.add_to_story(violation.to_string());
            self.verdict = verdict;
        }
    }

    pub(crate) fn add_to_story(&mut self, line: String) {
        self.story.add(self.site.now, line);
    }
}
