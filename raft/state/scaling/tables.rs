//! The tables and indexes of scaling. Only this folder can change them.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use rscaler_command::PolicyReadings;
use rscaler_model::level::{SCALING, TAGS};
use rscaler_model::{
    Application, Elapsed, FailedSubnet, Load, Machine, MachineFacts, Name, RecordedKeys, RunId, Scaling,
    stored,
};
use serde::{Deserialize, Serialize};

use super::ownership::{Disowned, Owners};
use crate::State;
use crate::macros::tables::tables;
use crate::storage::prefix;
use crate::storage::table::Table;

/// The stored form of a machine. The machine's fields that are marked `old_form` have their encoding tags here.
#[stored(fields = 1)]
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct MachineRow {
    pub(crate) machine: Arc<Machine>,
    #[since(TAGS)]
    pub(crate) facts: Option<Arc<MachineFacts>>,
    #[since(SCALING)]
    pub(crate) application: Application,
}

impl From<Machine> for MachineRow {
    fn from(machine: Machine) -> MachineRow {
        MachineRow { application: machine.application, machine: Arc::new(machine), facts: None }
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
        /// The load history of each cluster's target rules, by the position of the rule. It changes too often to be part of the row in
        /// `clusters`.
        loads: Table<Name, Vec<Option<Load>>> = Table::new(prefix::LOADS),
        /// The last results of the expressions of each cluster and its policy.
        readings: Table<Name, PolicyReadings> = Table::new(prefix::POLICY_READINGS),
        /// For each machine profile, the last tokens that no machine should have any more, with the names of their nodes.
        retired_tokens: Table<Name, VecDeque<(String, Name)>> = Table::new(prefix::RETIRED_TOKENS),
        /// For each machine profile, the SSH keys of the hosts of its pool.
        pool_keys: Table<Name, BTreeMap<String, RecordedKeys>> = Table::new(prefix::POOL_KEYS),
        /// For each cluster, the names and addresses of the last hosts that were deleted together with their machines.
        removed: Table<Name, VecDeque<(Name, String)>> = Table::new(prefix::REMOVED_MACHINES),
        /// The machines of the control plane from which this one was restored, by the names of their nodes.
        disowned: Table<Name, Disowned> = Table::new(prefix::DISOWNED_MACHINES),
        owners: Table<(), Owners> = Table::new(prefix::MACHINE_OWNERS),
    }
    derived {
        /// Nodes with a machine, by cluster.
        machines_of: BTreeMap<Name, BTreeSet<Name>>,
        /// Nodes whose machine a run makes or removes.
        machines_in: BTreeMap<RunId, BTreeSet<Name>>,
        /// The nodes whose machine another run has to remove, each with the earliest time for that run.
        removals: BTreeSet<(Elapsed, Name)>,
        /// The scaling policy of each cluster.
        policies: BTreeMap<Name, Name>,
        /// Clusters that are scaled, by the counters that their policies read.
        scaled_by: BTreeMap<Name, BTreeSet<Name>>,
    }
}

impl Tables {
    /// Stores a machine and returns the previous one. The stored `facts` and `application` are kept: only the methods below change them.
    pub(super) fn set_machine(&mut self, node: &Name, machine: Machine) -> Option<Arc<Machine>> {
        if let Some(row) = self.machines.get_mut(node) {
            // Keep the stored `facts` and `application`, because the caller's copy of them may be outdated.
            let machine =
                Machine { facts: row.machine.facts.clone(), application: row.application, ..machine };
            return Some(std::mem::replace(&mut row.machine, Arc::new(machine)));
        }
        self.machines.insert(node.clone(), machine.into());
        None
    }

    /// Stores the facts of a machine. `is_in_row` is false as long as the facts are stored in a table of their own.
    pub(crate) fn set_facts(&mut self, node: &Name, facts: Arc<MachineFacts>, is_in_row: bool) {
        if let Some(row) = self.machines.get_mut(node) {
            row.facts = is_in_row.then(|| Arc::clone(&facts));
            Arc::make_mut(&mut row.machine).facts = Some(facts);
        }
    }

    /// Fills in the fields of each loaded machine that are stored outside its own encoding. `apart` finds the facts that are not in the
    /// machine's row.
    pub(crate) fn join_machines(&mut self, apart: &dyn Fn(&Name) -> Option<Arc<MachineFacts>>) {
        for node in Vec::from_iter(self.machines.iter().map(|(node, _)| node.clone())) {
            self.machines.complete(&node, |row| {
                let machine = Arc::make_mut(&mut row.machine);
                machine.facts = row.facts.clone().or_else(|| apart(&node));
                machine.application = row.application;
            });
        }
    }

    pub(crate) fn removals(&self) -> &BTreeSet<(Elapsed, Name)> {
        &self.removals
    }

    pub(crate) fn forget_cluster(&mut self, cluster: &Name) {
        self.failed_subnets.remove(cluster);
        self.removed.remove(cluster);
    }

    pub(crate) fn forget_readings(&mut self, cluster: &Name) {
        self.readings.remove(cluster);
    }

    pub(crate) fn forget_profile(&mut self, profile: &Name) {
        self.retired_tokens.remove(profile);
    }
}

impl State {
    /// The state of a host's application. It is stored in the row of the host's machine or, if there is none, in the host's row.
    pub(crate) fn application(&self, node: &Name) -> Application {
        let of_machine = self.scaling.machines.get(node).map(|row| row.machine.application);
        of_machine.unwrap_or_else(|| self.balancing.host(node).application)
    }

    /// Changes the application state of a host. Call it only at [`rscaler_model::level::SCALING`] or above.
    pub(crate) fn change_application(&mut self, node: &Name, change: impl FnOnce(&mut Application)) {
        let mut application = self.application(node);
        change(&mut application);
        if application == self.application(node) {
            return;
        }
        match self.scaling.machines.get_mut(node) {
            Some(row) => {
                row.application = application;
                Arc::make_mut(&mut row.machine).application = application;
            }
            None => self.balancing.change_host(node, |host| host.application = application),
        }
    }
}
