//! The tables and indexes of scaling. Only this folder can change them.

use std::collections::{BTreeMap, BTreeSet};

use rscaler_model::{Elapsed, FailedSubnet, Machine, MachineFacts, Name, RunId, Scaling};

use crate::storage::prefix;
use crate::storage::table::Table;
use crate::storage::topic::tables;

tables! {
    stored {
        /// Machines that the control plane has made, or makes, by the names of their nodes.
        machines: Table<Name, Machine> = Table::new(prefix::MACHINES),
        /// What else is known about these machines.
        machine_facts: Table<Name, MachineFacts> = Table::new(prefix::MACHINE_FACTS),
        /// The subnets in which new machines have failed, by cluster.
        failed_subnets: Table<Name, BTreeMap<String, FailedSubnet>> = Table::new(prefix::FAILED_SUBNETS),
        /// Clusters that have a scaling policy.
        clusters: Table<Name, Scaling> = Table::new(prefix::SCALING),
    }
    derived {
        /// Nodes with a machine, by cluster.
        machines_of: BTreeMap<Name, BTreeSet<Name>>,
        /// Nodes whose machine a run makes or removes.
        machines_in: BTreeMap<RunId, BTreeSet<Name>>,
        /// Nodes whose machine is to be removed by a further run, and from when on.
        removals: BTreeSet<(Elapsed, Name)>,
        /// The scaling policy of each cluster.
        policies: BTreeMap<Name, Name>,
        /// Clusters that are scaled, by the counters that their policies read.
        scaled_by: BTreeMap<Name, BTreeSet<Name>>,
    }
}

impl Tables {
    pub(crate) fn removals(&self) -> &BTreeSet<(Elapsed, Name)> {
        &self.removals
    }

    pub(crate) fn forget_failed_subnets(&mut self, cluster: &Name) {
        self.failed_subnets.remove(cluster);
    }
}
