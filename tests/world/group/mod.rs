//! A site whose machines belong to an Auto Scaling group. rscaler follows the group's tag, and names one of its two target groups.
//!
//! The hosts, the readings and the releases are those of the [`World`]. The group replaces its balancers and its supply of machines.

mod aws;
mod leader;
mod rules;
mod scenario;
mod tests;

use self::aws::{Group, Stage};
use self::scenario::{Event, GRACE_PERIOD, Scenario};
use crate::Seconds;
use crate::scenario::{Setup, Supply, load_for};
use crate::site::Balancer;
use crate::world::{Outcome, Requests, World};

const TAG_INTERVAL: Seconds = 20;
/// Longer than a release of all instances, plus rscaler's longest pause between two tries.
const SETTLES_WITHIN: Seconds = 2400;
const STAYS_SETTLED: Seconds = 30;

struct GroupWorld {
    world: World,
    group: Group,
    /// Whether the leader fails before its next calls.
    loses_leader: bool,
}

/// Plays a scenario, and then plays it in a twin that never acts on health. The twin's group still does.
fn play(scenario: &Scenario, level: u16) -> Outcome {
    let mut site = GroupWorld::new(scenario, level, false);
    let (sent, served) = site.play_events(scenario);
    site.settle();
    let (_, served_by_twin) = GroupWorld::new(scenario, level, true).play_events(scenario);
    let requests = Requests { sent, served, served_by_twin };
    Outcome { verdict: site.world.verdict, requests, story: site.world.story }
}

impl GroupWorld {
    fn new(scenario: &Scenario, level: u16, is_twin: bool) -> GroupWorld {
        let setup =
            Setup { supply: Supply::Static, max: 0, balancers: 0, drains_releases: true, ..Setup::PLAIN };
        let without_machines = crate::scenario::Scenario {
            seed: scenario.seed,
            setup,
            events: Vec::new(),
            calm_at: 0,
            final_load: 0,
        };
        let mut world = World::new(&without_machines, level, is_twin);
        world.add_to_story(format!("{:?}", scenario.settings));
        world.configure();
        world.site.balancers = vec![Balancer::default(); 2];
        let site = GroupWorld { world, group: Group::new(scenario.settings), loses_leader: false };
        site.configure();
        site
    }

    /// Returns how many requests were sent, and how many of them were served.
    fn play_events(&mut self, scenario: &Scenario) -> (f64, f64) {
        for _ in 0..GRACE_PERIOD + TAG_INTERVAL {
            self.pass_second();
        }
        self.world.site.load = load_for(scenario.settings.min);
        let mut sent = 0.0;
        let mut served = 0.0;
        for second in 0..scenario.calm_at {
            for (_, event) in scenario.events.iter().filter(|(at, _)| *at == second) {
                self.happen(*event);
            }
            self.pass_second();
            sent += f64::from(self.world.site.load);
            served += self.world.site.served();
        }
        (sent, served)
    }

    /// People repair all instances, terminate the detached ones, and repeat a release that has failed or is unconfirmed. Then the group must become what its owner has set.
    fn settle(&mut self) {
        self.world.add_to_story("* people repair the instances and the image".to_string());
        self.group.has_bad_image = false;
        for member in &mut self.group.members {
            member.broken_until = 0;
        }
        let detached = self.group.members.iter().filter(|member| member.stage == Stage::Detached);
        for id in Vec::from_iter(detached.map(|member| member.id.clone())) {
            self.group.terminate(&id, &mut self.world.site);
        }
        let deadline = self.world.site.now + SETTLES_WITHIN;
        let mut unsettled_at = self.world.site.now;
        while self.world.site.now < unsettled_at + STAYS_SETTLED && self.world.verdict.is_ok() {
            self.pass_second();
            let now = self.world.site.now;
            let release = self.world.orders.release;
            if now.is_multiple_of(TAG_INTERVAL) && (release.has_failed || self.is_asked_to_release()) {
                self.world.release();
            }
            let verdict = self.judge_sizes();
            if verdict.is_err() || release.open_run.is_some() || release.has_failed {
                unsettled_at = now;
            }
            if now >= deadline {
                return self.world.note(verdict);
            }
        }
    }

    fn is_asked_to_release(&self) -> bool {
        self.world
            .plane
            .open_incidents()
            .iter()
            .any(|incident| incident.starts_with("rscaler.releases-differ"))
    }

    fn pass_second(&mut self) {
        self.group.pass_second(&mut self.world.site);
        self.world.pass_second();
        if self.world.site.now.is_multiple_of(TAG_INTERVAL) {
            self.follow_tag();
        }
        self.run_round();
        self.world.note(self.judge_group());
    }

    fn happen(&mut self, event: Event) {
        let position = match event {
            Event::Break(position, ..)
            | Event::Terminate(position)
            | Event::Detach(position)
            | Event::Cordon(position, _) => position,
            _ => 0,
        };
        let now = self.world.site.now;
        let members = self.group.members.iter_mut();
        let mut members = Vec::from_iter(
            members.filter(|member| matches!(member.stage, Stage::InService | Stage::Standby)),
        );
        let Some(position) = position.checked_rem(members.len()) else { return };
        let member = members.swap_remove(position);
        let id = member.id.clone();
        self.world.add_to_story(format!("* {event:?} {id}"));
        // A person who removes a cordoned instance means to shrink the group.
        let is_cordoned = self.world.orders.cordons.contains_key(&id);
        match event {
            Event::ScaleOut => self.group.scale_out(),
            Event::ScaleIn => self.group.scale_in(),
            Event::Break(_, condition, length) => {
                member.fault = condition;
                member.broken_until = now + length;
            }
            Event::BadImage => self.group.has_bad_image = true,
            Event::Terminate(_) if !is_cordoned => self.group.terminate(&id, &mut self.world.site),
            Event::Detach(_) if member.stage == Stage::InService => member.enter(Stage::Detached, now),
            Event::Terminate(_) | Event::Detach(_) => {}
            Event::Cordon(_, length) => self.world.cordon(&member.address, length),
            Event::Release => self.world.release(),
            Event::LoseLeader => self.loses_leader = true,
        }
    }
}
