//! Makes the events of a scenario happen.

use rand::Rng;

use crate::Seconds;
use crate::scenario::{Event, Machines, Period};
use crate::site::{Address, Balancer, Condition, Machine, Reading};
use crate::world::World;

/// After a cut, the connections to the machines return this far apart.
const RECONNECTION_GAP: Seconds = 4;
/// For how long a machine runs on after the inventory has dropped it.
const RUNS_ON: Seconds = 30;

impl World {
    pub(crate) fn happen(&mut self, event: Event) {
        let now = self.site.now;
        let mut address = Address::new();
        if let Event::MachineBecomes(position, _)
        | Event::DeleteByHand(position)
        | Event::ChangeAddress(position)
        | Event::Cordon(position, _)
        | Event::ReplaceInInventory(position)
        | Event::Rename(position) = event
        {
            let Some(position) = position.checked_rem(self.site.machines.len()) else { return };
            address.clone_from(&self.site.machines[position].address);
        }
        self.add_to_story(format!("* {event:?} {address}"));
        match event {
            Event::Load(load) => self.site.load = load,
            Event::MachineBecomes(_, condition) => {
                self.site.machine_mut(&address).unwrap().condition = condition
            }
            Event::NewMachinesAre(condition) => self.site.new_machines = condition,
            Event::LoseSsh(machines, length) => {
                self.change_machines(machines, |machine| machine.lacks_ssh_until = now + length);
            }
            Event::CutOff(length) => {
                for (position, machine) in (0..).zip(&mut self.site.machines) {
                    machine.lacks_ssh_until = now + length + position * RECONNECTION_GAP;
                }
            }
            Event::BreakCounter(machines, length) => {
                self.change_machines(machines, |machine| machine.counter_fails_until = now + length);
            }
            Event::SharedFault(length) => self.site.shared_fault_until = now + length,
            Event::ReplaceInInventory(_) => self.replace_in_inventory(&address),
            Event::Quota(machines) => self.site.quota = Some(machines),
            Event::DeleteByHand(_) => self.site.machines.retain(|machine| machine.address != address),
            Event::ChangeAddress(_) => self.change_address(&address),
            Event::BalancerRefuses(position, length) => {
                self.site.balancers[position % self.setup.balancers].refuses_until = now + length;
            }
            Event::ReplaceBalancer(position) => {
                let position = position % self.setup.balancers;
                let address = format!("lb{position}-{now}.invalid");
                self.site.balancers[position] = Balancer { address, ..Balancer::default() };
                self.put_balancers();
            }
            Event::LoseReadings(percent) => self.plane.lost_readings_percent = percent,
            Event::DisturbPlans(percent) => self.plane.disturbed_plans_percent = percent,
            Event::ChangeLeader => self.plane.change_leader(),
            Event::Cordon(_, length) => self.cordon(&address, length),
            Event::Rename(_) => self.rename(&address),
            Event::HoldSize(hosts, length) => self.hold_size(hosts, length),
            Event::Schedule(period) => self.begin_period(period),
            Event::Renew { batch } => self.renew(batch),
            Event::Release => self.release(),
            Event::Order(order) => self.give_order(order),
            Event::OrderOnceServed(order) => self.orders.once_served = Some(order),
            Event::Backup => {
                self.oracle.note_backup(&self.site, &self.orders);
                self.backup = Some((self.plane.back_up(), self.orders.clone()));
            }
            Event::Restore { reclaim_after } => self.restore(reclaim_after),
            Event::Upgrade => self.plane.upgrade(),
        }
    }

    /// Broken machines stay broken, and a few readings are still lost.
    pub(crate) fn stop_faults(&mut self, load: u32) {
        self.add_to_story(format!("* the faults stop, and the load stays at {load}"));
        self.site.load = load;
        self.site.new_machines = Condition::Working;
        self.site.quota = None;
        self.plane.lost_readings_percent = self.plane.lost_readings_percent.min(5);
        self.plane.disturbed_plans_percent = 0;
        if self.orders.bounds != self.setup.bounds(Period::Normal) {
            self.begin_period(Period::Normal);
        }
    }

    /// Some requests start a long job.
    pub(crate) fn start_jobs(&mut self) {
        if !self.setup.has_jobs {
            return;
        }
        for position in 0..self.site.machines.len() {
            let machine = &self.site.machines[position];
            let takes_jobs = machine.requests > 0.0 && self.site.read(&machine.address) == Reading::Healthy;
            if takes_jobs && self.random.random_bool(0.05) {
                self.site.machines[position].busy_until = self.site.now + self.random.random_range(10..60);
            }
        }
    }

    fn change_machines(&mut self, machines: Machines, change: impl Fn(&mut Machine)) {
        let all = &mut self.site.machines;
        let total = all.len();
        for offset in 0..machines.count.min(total) {
            change(&mut all[(machines.first + offset) % total]);
        }
    }

    fn replace_in_inventory(&mut self, old: &str) {
        let now = self.site.now;
        let machine = self.site.machine_mut(old).unwrap();
        if machine.switched_off_at.is_some() {
            return;
        }
        machine.switched_off_at = Some(now + RUNS_ON);
        let address = self.site.new_address();
        self.site.launch(&format!("new{now}"), address).is_set_up = true;
        self.put_static_hosts();
    }

    fn change_address(&mut self, old: &str) {
        let new = self.site.new_address();
        self.add_to_story(format!("* {old} is now {new}"));
        let machine = self.site.machine_mut(old).unwrap();
        machine.address = new;
        machine.former_addresses.push(old.to_string());
        // An address changes with a restart, which ends all jobs.
        machine.busy_until = 0;
        if !self.setup.supply.has_policy() {
            self.put_static_hosts();
        }
    }
}
