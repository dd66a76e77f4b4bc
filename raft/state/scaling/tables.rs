//! The tables and indexes of scaling. Only this folder can change them.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use rscaler_command::PolicyReadings;
use rscaler_model::level::{SCALING, TAGS};
use rscaler_model::{
    Elapsed, FailedSubnet, Load, Machine, MachineFacts, Name, RunId, Scaling, TaskId, Timestamp, stored,
};
use serde::{Deserialize, Serialize};

use super::balancers::Balancing;
use super::releases::Releases;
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
    #[since(SCALING)]
    pub(crate) application: Application,
}

/// What is known about the application on a machine.
#[stored(fields = 7)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Application {
    /// The last task before it came into service. Unlike times, these ids tell exactly which steps it has missed.
    pub(crate) serves_after: Option<TaskId>,
    /// It has all releases of its cluster up to this number.
    pub(crate) release: u64,
    /// The run that gives it the release with this number.
    pub(crate) catch_up: Option<(RunId, u64)>,
    /// Since when it is among the results of the policy's `unhealthy`.
    pub(crate) ailing: Option<Timestamp>,
    /// Whether that has lasted for `unhealthy_for`.
    pub(crate) is_unhealthy: bool,
    /// Whether it was ever found healthy after its warm-up.
    pub(crate) is_proven: bool,
    /// Whether its provider is going to retire it.
    pub(crate) is_retiring: bool,
}

impl From<Machine> for MachineRow {
    fn from(machine: Machine) -> MachineRow {
        MachineRow { machine: Arc::new(machine), facts: None, application: Application::default() }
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
        /// What the targets of each cluster remember, by the positions of their rules. It changes too often for the row above.
        loads: Table<Name, Vec<Option<Load>>> = Table::new(prefix::LOADS),
        /// The last results of the expressions of each cluster's policy.
        readings: Table<Name, PolicyReadings> = Table::new(prefix::POLICY_READINGS),
        releases: Table<Name, Releases> = Table::new(prefix::RELEASES),
        /// Clusters whose policy has balancers.
        balancing: Table<Name, Balancing> = Table::new(prefix::BALANCING),
        /// For each machine profile, the last tokens that no machine should have any more, with the names of their nodes.
        retired_tokens: Table<Name, VecDeque<(String, Name)>> = Table::new(prefix::RETIRED_TOKENS),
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

    pub(super) fn application(&self, node: &Name) -> Application {
        self.machines.get(node).map(|row| row.application).unwrap_or_default()
    }

    /// Only for [`rscaler_model::level::SCALING`].
    pub(super) fn change_application(&mut self, node: &Name, change: impl FnOnce(&mut Application)) {
        let mut application = self.application(node);
        change(&mut application);
        if application != self.application(node)
            && let Some(row) = self.machines.get_mut(node)
        {
            row.application = application;
        }
    }

    pub(crate) fn forget_cluster(&mut self, cluster: &Name) {
        self.failed_subnets.remove(cluster);
        self.releases.remove(cluster);
    }

    pub(crate) fn forget_profile(&mut self, profile: &Name) {
        self.retired_tokens.remove(profile);
    }
}
