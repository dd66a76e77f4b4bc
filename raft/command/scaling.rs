//! What the commands about machines and their clusters contain.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use rscaler_model::level::{MACHINE_FACTS, PLANS, ROTATION, SCALING};
use rscaler_model::{Measured, Name, Purpose, Sign, Timestamp, stored};

/// A change of [`super::Command::Renew`].
#[stored(variants = 5, fields = 1)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum RenewalChange {
    /// Begins to replace all present machines.
    Start {
        /// How many at once.
        batch: u32,
    },
    /// Removes no further old machine.
    Pause,
    /// Continues after a pause.
    Resume,
    /// Ends it. Machines that are not replaced yet stay.
    Cancel,
    /// Ends it, and replaces the machines that it has made.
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
    /// This control plane has ordered it, but no longer knows it.
    Orphaned,
    /// It was impaired and works again.
    Recovered,
    /// It is a spot instance, and the provider has announced that it takes it back.
    #[since(MACHINE_FACTS)]
    Interrupted,
    /// A load balancer has found it unhealthy for so long that it is to be replaced.
    #[since(MACHINE_FACTS)]
    Unhealthy,
    /// It was unhealthy, and is healthy again.
    #[since(MACHINE_FACTS)]
    Healthy,
    /// It has another address than its node.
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
    /// The time for which it was evaluated.
    pub at: Timestamp,
    /// One for each expression.
    pub results: BTreeMap<Purpose, Measured>,
    /// For expressions without results: a metric of which they have found no series. Its name may be mistyped.
    pub unmatched: BTreeMap<Purpose, String>,
    /// What the series behind each expression show of the nodes for which that matters. For a rule, these are the nodes that are not
    /// measured, and `None` has the time of its samples.
    #[since(ROTATION)]
    pub signs: BTreeMap<Purpose, BTreeMap<Option<Name>, Sign>>,
}

impl PolicyReadings {
    /// The most results of one expression.
    pub const VALUES_MAX: usize = 20_000;

    /// `None` if the node has no series that the expression reads.
    pub fn sign(&self, purpose: Purpose, node: Option<&Name>) -> Option<Sign> {
        self.signs.get(&purpose)?.get(&node.cloned()).copied()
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
