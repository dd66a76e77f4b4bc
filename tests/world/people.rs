//! What people order, and the few repairs that only they can make.

use std::collections::BTreeMap;

use rscaler_command::{Command, RenewalChange};
use rscaler_model::{Kind, RunId, RunState};
use rscaler_state::testing::{name, secs};

use crate::Seconds;
use crate::plane::{INTERVAL, wall, web};
use crate::releases::{Build, Order};
use crate::scenario::{Period, Setup, Supply};
use crate::site::{Condition, Machine};
use crate::world::World;

/// The orders that rscaler has accepted.
#[derive(Clone, Default)]
pub(crate) struct Orders {
    pub(crate) bounds: (u32, u32),
    /// A fixed size, and when it ends.
    pub(crate) hold: Option<(u32, Seconds)>,
    /// The time of each cordon, by the machine's instance id.
    pub(crate) cordons: BTreeMap<String, std::ops::Range<Seconds>>,
    pub(crate) release: Release,
    /// The instances on which a release before the last order has failed.
    pub(crate) stranded: Vec<String>,
    /// The instances in the present batch of a job, as its run shows them.
    pub(crate) batch: Vec<String>,
    /// The version of the last release that has succeeded.
    pub(crate) accepted_version: u32,
    pub(crate) once_served: Option<Order>,
    /// When people will reclaim the machines after a restore.
    pub(crate) reclaim_at: Option<Seconds>,
    /// Whether people will then repeat a release until it succeeds, because the backup is older than its end.
    repeats_release: bool,
    next_repeat: Seconds,
}

/// The last release, as the person who started it sees it.
#[derive(Clone, Copy, Default)]
pub(crate) struct Release {
    pub(crate) version: u32,
    pub(crate) open_run: Option<RunId>,
    pub(crate) has_failed: bool,
    pub(crate) is_hotfix: bool,
}

impl Orders {
    pub(crate) fn new(setup: &Setup) -> Orders {
        Orders { bounds: setup.bounds(Period::Normal), ..Orders::default() }
    }

    /// The size that people want if the load needs this many hosts.
    pub(crate) fn size_for(&self, hosts: u32) -> usize {
        let (min, max) = self.bounds;
        self.hold.map_or(hosts.clamp(min, max), |(held, _)| held) as usize
    }
}

impl World {
    pub(crate) fn cordon(&mut self, address: &str, length: Seconds) {
        let Some(node) = self.plane.host_at(address) else { return };
        let cordon = Command::Cordon { node, reason: String::new(), length: Some(secs(length.into())) };
        if self.plane.apply(cordon).is_ok() {
            let instance = self.site.machine(address).unwrap().instance.clone();
            self.orders.cordons.insert(instance, self.site.now..self.site.now + length);
        }
    }

    pub(crate) fn rename(&mut self, address: &str) {
        self.site.machine_mut(address).unwrap().ordered_as.push('x');
        self.put_static_hosts();
    }

    pub(crate) fn hold_size(&mut self, nodes: u32, length: Seconds) {
        self.plane
            .apply(Command::HoldDesired { cluster: web(), nodes, length: secs(length.into()) })
            .unwrap();
        self.orders.hold = Some((nodes, self.site.now + length));
    }

    pub(crate) fn begin_period(&mut self, period: Period) {
        let version =
            self.plane.read(|state| state.object(Kind::ScalingPolicy, &web()).unwrap().meta.version);
        let at = wall(self.site.now);
        if self
            .plane
            .apply(Command::ScheduleScaling { cluster: web(), version, rule: period as u8, at })
            .is_ok()
        {
            self.orders.bounds = self.setup.bounds(period);
        }
    }

    /// It is refused while another renewal goes on.
    pub(crate) fn renew(&self, batch: u32) {
        let _ = self.plane.apply(Command::Renew { cluster: web(), change: RenewalChange::Start { batch } });
    }

    pub(crate) fn release(&mut self) {
        if self.orders.release.open_run.is_none() {
            self.start_release("release", Build::Good);
        }
    }

    /// Follows the manual. Orders since the backup are lost, and people apply their present documents and cordons again.
    pub(crate) fn restore(&mut self, reclaim_after: Seconds) {
        let Some((backup, orders)) = self.backup.take() else { return };
        self.plane.restore(backup, self.site.now);
        let is_release_lost =
            orders.release.open_run.is_some() || orders.release.version != self.orders.release.version;
        let cordons = std::mem::replace(&mut self.orders, orders).cordons;
        self.oracle.note_restore(&self.site);
        self.orders.release.open_run = None;
        self.orders.release.has_failed |= is_release_lost;
        self.orders.reclaim_at = Some(self.site.now + reclaim_after);
        self.site.machines.iter_mut().for_each(|machine| machine.is_leaving = false);
        self.put_balancers();
        if !self.setup.supply.has_policy() {
            self.put_static_hosts();
        }
        self.follow_up_orders();
        for machine in self.site.machines.clone() {
            if let Some(time) = cordons.get(&machine.instance)
                && !self.orders.cordons.contains_key(&machine.instance)
            {
                self.cordon(&machine.address, time.end - self.site.now);
            }
        }
        self.plane.apply(Command::Resume).unwrap();
        self.orders.repeats_release = is_release_lost;
    }

    pub(crate) fn follow_up_orders(&mut self) {
        let now = self.site.now;
        self.orders.stranded = self.stranded_despite_hotfix();
        self.orders.batch = self.instances_in_batch();
        self.orders.hold.take_if(|(_, until)| *until <= now);
        self.orders.cordons.retain(|_, time| now < time.end);
        if self.orders.reclaim_at.take_if(|at| *at <= now).is_some() {
            self.add_to_story("* people reclaim the machines".to_string());
            self.plane.apply(Command::ReclaimMachines { forget: false }).unwrap();
        }
        let Some(run) = self.orders.release.open_run else {
            if self.orders.repeats_release
                && self.orders.reclaim_at.is_none()
                && self.orders.next_repeat <= now
            {
                self.orders.next_repeat = now + 60;
                self.add_to_story("* people repeat the release that the backup lacks".to_string());
                self.release();
            }
            return;
        };
        let (state, has_ended) =
            self.plane.read(|state| state.run(run).map(|run| (run.state, run.finished.is_some()))).unwrap();
        if has_ended {
            self.add_to_story(format!("the release has ended: {state:?}"));
            self.orders.release.open_run = None;
            self.orders.release.has_failed = state != RunState::Succeeded;
            self.orders.repeats_release &= self.orders.release.has_failed;
            if !self.orders.release.has_failed {
                self.orders.accepted_version = self.orders.release.version;
            }
        }
    }

    fn instances_in_batch(&self) -> Vec<String> {
        self.plane.read(|state| {
            let cluster = web();
            let batch = state.nodes_of(&cluster).filter(|host| state.turn_of(host).is_some());
            let machines = batch.filter_map(|host| self.site.machine(&state.node(host)?.hostname));
            machines.map(|machine| machine.instance.clone()).collect()
        })
    }

    /// People look at the site only while an incident is open. They repair nothing that rscaler could repair.
    pub(crate) fn answer_incident(&mut self, incident: &str) {
        let broken = self.site.machines.iter().filter(|machine| self.needs_person(machine));
        let broken: Vec<_> = broken.map(|machine| machine.address.clone()).collect();
        for address in &broken {
            self.add_to_story(format!("* people repair {address} after {incident}"));
            self.site.machine_mut(address).unwrap().condition = Condition::Working;
        }
        // rscaler does not follow a leaving machine to a new address, so it gets no sample for `busy`.
        for machine in self.site.machines.iter().filter(|machine| machine.is_leaving && self.setup.has_jobs) {
            if self.plane.host_at(&machine.address).is_none() {
                let _ = self.plane.apply(Command::ReplaceNode(name(&machine.ordered_as)));
            }
        }
        if self.plane.open_incidents().iter().any(|incident| incident.contains("`rscaler resume`")) {
            self.add_to_story("* people confirm the restored hosts, as an incident asks".to_string());
            self.plane.apply(Command::Resume).unwrap();
        }
        let has_failed = self.orders.release.has_failed || !self.orders.stranded.is_empty();
        if has_failed && self.site.now % 60 < INTERVAL {
            self.add_to_story(format!("* people repeat the failed release after {incident}"));
            if self.orders.release.has_failed && self.orders.release.is_hotfix {
                self.give_order(Order::Hotfix);
            } else {
                self.release();
            }
        } else if self.orders.release.open_run.is_none()
            && self.site.now % 60 < INTERVAL
            && let Some(job) = self.unconfirmed_job()
        {
            self.add_to_story(format!("* people run {job} to confirm the versions after {incident}"));
            self.start_release(job, Build::Good);
        }
    }

    fn needs_person(&self, machine: &Machine) -> bool {
        match self.setup.supply {
            _ if machine.works() => false,
            Supply::Static | Supply::Inventory => true,
            // Only a sample can show that a host is idle.
            _ if machine.is_leaving && self.setup.has_jobs => {
                matches!(machine.condition, Condition::NotStarted | Condition::Frozen)
            }
            // rscaler keeps a host on which a release has failed, so that people can look at it.
            _ if self.orders.release.has_failed => true,
            // On a host that has been healthy, a failing reading may be the fault of its counter, so the host stays.
            _ if machine.condition == Condition::NotStarted => self.oracle.has_ever_passed(machine),
            // The pool has no script that could restart a host.
            Supply::Pool => machine.condition == Condition::Frozen,
            // If no host answers, rscaler must assume that it is cut off itself.
            Supply::Cloud => self.site.machines.iter().all(|machine| machine.condition == Condition::Frozen),
        }
    }
}
