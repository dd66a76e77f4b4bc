//! The order in which machines leave a cluster. The planner uses it, and so does `apply` for a `remove-node` step without a host.

use std::cmp::{Ordering, Reverse};

use rscaler_model::health::Verdict;
use rscaler_model::{Name, Timestamp};

/// A machine that may leave.
#[derive(Clone, Debug)]
pub struct Candidate {
    /// The name of the machine's host.
    pub host: Name,
    /// The machine with the worst verdict leaves first, regardless of its zone.
    pub verdict: Verdict,
    /// Set if the machine is an on-demand instance. It is the number of on-demand machines that its profile wants to keep.
    pub on_demand_base: Option<u32>,
    /// The machine's zone, as an index into [`Candidates::zone_sizes`].
    pub zone: Option<usize>,
    /// The value by which the action's `choose` sorts. The lowest leaves first.
    pub preference: f64,
    /// Decides between equal machines: the older one leaves.
    pub created: Timestamp,
}

/// Yields the machines in the order in which they leave. Each step reads all machines once.
#[derive(Clone, Debug, Default)]
pub struct Candidates {
    /// The machines that may leave, in any order.
    pub machines: Vec<Candidate>,
    /// How many machines stay in each zone.
    pub zone_sizes: Vec<u32>,
    /// How many machines in service are on-demand instances.
    pub on_demand: u32,
}

impl Candidates {
    fn rank(&self, machine: &Candidate) -> (Verdict, bool, Reverse<u32>) {
        let is_of_base = machine.on_demand_base.is_some_and(|base| self.on_demand <= base);
        (machine.verdict, is_of_base, Reverse(machine.zone.map_or(0, |zone| self.zone_sizes[zone])))
    }

    fn compare(&self, one: &Candidate, other: &Candidate) -> Ordering {
        self.rank(one)
            .cmp(&self.rank(other))
            .then(one.preference.total_cmp(&other.preference))
            .then(one.created.cmp(&other.created))
            .then_with(|| one.host.cmp(&other.host))
    }
}

impl Iterator for Candidates {
    type Item = Name;

    fn next(&mut self) -> Option<Name> {
        let (first, _) =
            self.machines.iter().enumerate().min_by(|one, other| self.compare(one.1, other.1))?;
        let machine = self.machines.swap_remove(first);
        if let Some(zone) = machine.zone {
            self.zone_sizes[zone] = self.zone_sizes[zone].saturating_sub(1);
        }
        self.on_demand = self.on_demand.saturating_sub(machine.on_demand_base.is_some().into());
        Some(machine.host)
    }
}
