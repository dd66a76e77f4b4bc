//! The parts of the commands about machines and their clusters.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use rscaler_model::level::{MACHINE_FACTS, PLANS, ROTATION, SCALING};
use rscaler_model::{DataStatus, Measured, Name, Purpose, Timestamp, stored};

/// A change of [`super::Command::Renew`].
#[stored(variants = 5, fields = 1)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum RenewalChange {
    /// Begins to replace all present machines.
    Start {
        /// How many machines are replaced at once.
        batch: u32,
    },
    /// Pauses the renewal, so that it removes no further old machine.
    Pause,
    /// Continues after a pause.
    Resume,
    /// Ends the renewal. Machines that are not replaced yet stay.
    Cancel,
    /// Ends the renewal, and replaces the machines that it has launched.
    Undo,
}

/// What a provider says about a machine.
#[stored(fields = 4)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct MachineSeen {
    /// The name of the node under which the machine is stored.
    pub node: Name,
    /// The provider's id. The report is ignored if the node has another machine by now.
    pub instance: String,
    /// The state that the provider reports.
    pub state: MachineState,
    /// The reason, in the provider's words. For [`MachineState::Moved`], the new host name or address.
    pub reason: String,
}

impl MachineSeen {
    /// One command may report the state of at most this many machines.
    pub const MACHINES_MAX: usize = 1000;
}

/// The state of a machine at its provider.
#[stored(variants = 4)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum MachineState {
    /// It no longer exists, or will not run again.
    Gone,
    /// It is stopped, or the provider finds that it does not work.
    Impaired,
    /// This control plane has ordered the machine, but no longer has a record of it.
    Orphaned,
    /// It was impaired and works again.
    Recovered,
    /// The machine is a spot instance, and the provider has announced that it will reclaim it.
    #[since(MACHINE_FACTS)]
    Interrupted,
    /// A load balancer has found it unhealthy for so long that it is to be replaced.
    #[since(MACHINE_FACTS)]
    Unhealthy,
    /// It was unhealthy, and is healthy again.
    #[since(MACHINE_FACTS)]
    Healthy,
    /// The machine's address differs from the address of its node.
    #[since(MACHINE_FACTS)]
    Moved,
    /// The provider is going to retire it.
    #[since(SCALING)]
    Retiring,
    /// The provider can't be queried about the machine. A report with an empty reason means that queries work again.
    #[since(SCALING)]
    Unseen,
}

/// The results of the expressions of a cluster and its scaling policy.
#[stored(fields = 5)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct PolicyReadings {
    /// The cluster of the policy.
    pub cluster: Name,
    /// Identifies the expressions that were evaluated.
    pub version: (u64, u64),
    /// The time for which the expressions were evaluated.
    pub at: Timestamp,
    /// The results of each expression.
    pub results: BTreeMap<Purpose, Measured>,
    /// For each expression without results, names a metric for which it has found no series. The metric's name may be mistyped.
    pub unmatched: BTreeMap<Purpose, String>,
    /// Says for each expression how fresh the series of the relevant nodes are. For a scaling rule, it lists the nodes that are not
    /// measured, and the key `None` holds the time of the rule's samples.
    #[since(ROTATION, tag = "PolicyReadings.signs")]
    pub data_statuses: BTreeMap<Purpose, BTreeMap<Option<Name>, DataStatus>>,
    /// The hosts whose reading has succeeded without any series of the health check's metrics, although other hosts have such series.
    #[since(rscaler_model::level::READING_FACTS)]
    pub without_series: BTreeSet<Name>,
}

impl PolicyReadings {
    /// One expression may have at most this many results.
    pub const VALUES_MAX: usize = 20_000;

    /// Returns how fresh a node's series are for an expression. Returns `None` if the node has no series that the expression reads.
    pub fn data_status(&self, purpose: Purpose, node: Option<&Name>) -> Option<DataStatus> {
        self.data_statuses.get(&purpose)?.get(&node.cloned()).copied()
    }
}

/// The state of a machine's registration with the load balancers of its provider.
#[stored(variants = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub enum Attachment {
    /// The load balancers send requests to the machine.
    #[default]
    Attached,
    /// A change of the registration may be only partly done. The string is the reason, if the change has failed.
    Changing(Option<String>),
    /// The load balancers send no requests to the machine.
    Detached,
    /// AWS sends no requests to the machine, and rscaler does not try to change that. The string is the reason, if a person has
    /// to act.
    #[since(PLANS)]
    Withheld(Option<String>),
}
