//! The tables and indexes of scaling. Only this folder can change them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rscaler_model::level::TAGS;
use rscaler_model::{Elapsed, FailedSubnet, Machine, MachineFacts, Name, RunId, Scaling, stored};
use serde::{Deserialize, Serialize};

use crate::storage::prefix;
use crate::storage::table::Table;
use crate::storage::topic::tables;

/// All that is stored about a machine. Other programs build the two parts, so a new field belongs here.
#[stored(fields = 1)]
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct MachineRow {
    pub(crate) machine: Arc<Machine>,
    #[since(TAGS)]
    pub(crate) facts: Option<Arc<MachineFacts>>,
}

impl From<Machine> for MachineRow {
    fn from(machine: Machine) -> MachineRow {
        MachineRow { machine: Arc::new(machine), facts: None }
    }
}

tables! {
    stored {
        /// Machines that the control plane has made, or makes, by the names of their nodes.
        machines: Table<Name, MachineRow> = Table::new(prefix::MACHINES),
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
    /// Keeps the rest of the row, and returns the machine that was in it.
    pub(super) fn set_machine(&mut self, node: &Name, machine: Machine) -> Option<Arc<Machine>> {
        if let Some(row) = self.machines.get_mut(node) {
            return Some(std::mem::replace(&mut row.machine, Arc::new(machine)));
        }
        self.machines.insert(node.clone(), machine.into());
        None
    }

    pub(crate) fn facts(&self, node: &Name) -> Option<&Arc<MachineFacts>> {
        self.machines.get(node)?.facts.as_ref()
    }

    pub(crate) fn set_facts(&mut self, node: &Name, facts: Arc<MachineFacts>) {
        if let Some(row) = self.machines.get_mut(node) {
            row.facts = Some(facts);
        }
    }

    pub(crate) fn removals(&self) -> &BTreeSet<(Elapsed, Name)> {
        &self.removals
    }

    pub(crate) fn forget_failed_subnets(&mut self, cluster: &Name) {
        self.failed_subnets.remove(cluster);
    }
}
