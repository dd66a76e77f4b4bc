//! The truth: machines, balancers and traffic. Nothing here knows what the control plane believes.

use std::collections::BTreeSet;

use crate::Seconds;
use crate::releases::{Application, Builds};

/// The requests per second that the policy wants on each host.
pub(crate) const TARGET: u32 = 60;
/// The requests per second that the weakest machine can serve.
pub(crate) const CAPACITY_MIN: u32 = 100;
/// For how long an application fails its health check after an overload.
const BACKLOG: Seconds = 12;

pub(crate) type Address = String;

#[derive(Clone, Copy, PartialEq, Debug, Default)]
pub(crate) enum Condition {
    #[default]
    Working,
    /// The application answers every request with an error.
    Failing,
    /// The application does not run, so readings of it fail.
    NotStarted,
    /// The application serves nothing, but looks healthy while it gets no requests.
    FailsUnderTraffic,
    /// The machine does not answer, although its provider says that it runs.
    Frozen,
}

/// What a collector finds at an address.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum Reading {
    Healthy,
    Unhealthy,
    Fails,
    Unreachable,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Machine {
    /// The provider's id.
    pub(crate) instance: String,
    pub(crate) token: String,
    /// The host name with which it was ordered.
    pub(crate) ordered_as: String,
    pub(crate) address: Address,
    pub(crate) former_addresses: Vec<Address>,
    pub(crate) launched_at: Seconds,
    pub(crate) condition: Condition,
    pub(crate) capacity: u32,
    /// 0 before the first release.
    pub(crate) version: u32,
    pub(crate) application: Application,
    pub(crate) is_set_up: bool,
    /// Whether the steps that remove it have begun.
    pub(crate) is_leaving: bool,
    pub(crate) requests: f64,
    pub(crate) overloaded_until: Seconds,
    pub(crate) busy_until: Seconds,
    /// Until then, the peers can't connect to it. Its application is not affected.
    pub(crate) lacks_ssh_until: Seconds,
    /// Until then, the script that reads its metrics fails. Its application is not affected.
    pub(crate) counter_fails_until: Seconds,
    /// Set once the inventory has dropped it: when people switch it off.
    pub(crate) switched_off_at: Option<Seconds>,
}

impl Machine {
    /// An overloaded machine works, too: it serves as much as it can.
    pub(crate) fn works(&self) -> bool {
        self.condition == Condition::Working
    }
}

/// Spreads its share of the load evenly over its list. It has no health check of its own.
#[derive(Clone, Default)]
pub(crate) struct Balancer {
    pub(crate) address: Address,
    pub(crate) list: BTreeSet<Address>,
    pub(crate) refuses_until: Seconds,
}

#[derive(Default)]
pub(crate) struct Site {
    pub(crate) now: Seconds,
    pub(crate) load: u32,
    /// The machines that exist, oldest first.
    pub(crate) machines: Vec<Machine>,
    pub(crate) balancers: Vec<Balancer>,
    pub(crate) new_machines: Condition,
    pub(crate) quota: Option<usize>,
    pub(crate) builds: Builds,
    /// Until then, something that all applications need is down, so they answer only errors.
    pub(crate) shared_fault_until: Seconds,
    launches: u32,
    addresses: u32,
}

impl Site {
    /// An address from the range for benchmarks. It is not private, so rscaler expects that it may change. Nothing connects to it.
    pub(crate) fn new_address(&mut self) -> Address {
        self.addresses += 1;
        format!("198.18.{}.{}", self.addresses / 256, self.addresses % 256)
    }

    pub(crate) fn launch(&mut self, host: &str, address: Address) -> &mut Machine {
        self.machines.push(Machine {
            instance: format!("i-{}", self.launches),
            ordered_as: host.to_string(),
            address,
            launched_at: self.now,
            condition: self.new_machines,
            capacity: CAPACITY_MIN + self.launches % 5 * 12,
            ..Machine::default()
        });
        self.launches += 1;
        self.machines.last_mut().unwrap()
    }

    pub(crate) fn machine(&self, address: &str) -> Option<&Machine> {
        self.machines.iter().find(|machine| machine.address == address)
    }

    pub(crate) fn machine_mut(&mut self, address: &str) -> Option<&mut Machine> {
        self.machines.iter_mut().find(|machine| machine.address == address)
    }

    pub(crate) fn is_listed(&self, address: &str) -> bool {
        self.balancers.iter().any(|balancer| balancer.list.contains(address))
    }

    pub(crate) fn read(&self, address: &str) -> Reading {
        let Some(machine) = self.machine(address) else { return Reading::Unreachable };
        match machine.condition {
            _ if self.now < machine.lacks_ssh_until => Reading::Unreachable,
            Condition::Frozen => Reading::Unreachable,
            _ if self.now < machine.counter_fails_until => Reading::Fails,
            Condition::NotStarted => Reading::Fails,
            Condition::Failing => Reading::Unhealthy,
            _ if self.has_unreadable_version(machine) => Reading::Fails,
            _ if self.now < machine.overloaded_until.max(self.shared_fault_until) => Reading::Unhealthy,
            _ => Reading::Healthy,
        }
    }

    /// Sends one second of traffic.
    pub(crate) fn serve(&mut self) {
        let share = f64::from(self.load) / self.balancers.len() as f64;
        for machine in &mut self.machines {
            let senders = self.balancers.iter().filter(|balancer| balancer.list.contains(&machine.address));
            machine.requests = senders.fold(0.0, |sum, balancer| sum + share / balancer.list.len() as f64);
            let capacity = if machine.works() { machine.capacity } else { 0 };
            if machine.requests > f64::from(capacity) {
                machine.overloaded_until = self.now + BACKLOG;
            }
            // Only a machine whose readings are healthy keeps its long jobs.
            let unreadable_until = machine.lacks_ssh_until.max(machine.counter_fails_until);
            let unhealthy_until = machine.overloaded_until.max(self.shared_fault_until);
            if self.now < unreadable_until.max(unhealthy_until) || !machine.works() {
                machine.busy_until = 0;
            }
        }
    }

    /// The requests of the last second that have succeeded.
    pub(crate) fn served(&self) -> f64 {
        if self.now < self.shared_fault_until {
            return 0.0;
        }
        let working =
            self.machines.iter().filter(|machine| machine.works() && !self.has_bad_version(machine));
        working.map(|machine| machine.requests.min(machine.capacity.into())).sum()
    }

    /// The requests per second that would succeed if all balancers had this list.
    pub(crate) fn served_by(&self, list: &BTreeSet<Address>) -> u32 {
        if self.now < self.shared_fault_until {
            return 0;
        }
        let share = f64::from(self.load) / list.len() as f64;
        let working =
            self.machines.iter().filter(|machine| machine.works() && list.contains(&machine.address));
        working.map(|machine| share.min(f64::from(machine.capacity))).sum::<f64>().round() as u32
    }
}
