//! What the commands about machines and their clusters contain.

use serde::{Deserialize, Serialize};

use rscaler_model::Name;
use rscaler_model::level::{FIRST, MACHINE_FACTS};

/// A change of [`super::Command::Renew`].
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
    /// The most reports in one command.
    pub const MACHINES_MAX: usize = 1000;
}

/// The state of a machine at its provider.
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
    Interrupted,
    /// A load balancer has found it unhealthy for so long that it is to be replaced.
    Unhealthy,
    /// It was unhealthy, and is healthy again.
    Healthy,
    /// It has another address than its node.
    Moved,
}

impl MachineState {
    /// The feature level that a peer must support to read it.
    pub(crate) fn level(self) -> u16 {
        use MachineState::{Gone, Healthy, Impaired, Interrupted, Moved, Orphaned, Recovered, Unhealthy};
        match self {
            Gone | Impaired | Orphaned | Recovered => FIRST,
            Interrupted | Unhealthy | Healthy | Moved => MACHINE_FACTS,
        }
    }
}
