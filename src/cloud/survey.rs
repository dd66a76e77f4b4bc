//! What a provider says about all of its machines at once.

use std::collections::BTreeMap;
use std::time::Duration;

use rscaler_model::Registration;

use super::{InstanceState, OwnInstance, ProviderError};

/// A machine in service that the provider is asked about.
pub struct Watched {
    /// The provider's id of the machine.
    pub instance: String,
    /// Empty if it is not known.
    pub zone: String,
    /// Where it is registered. `None` if an earlier release has done that.
    pub registered: Option<Vec<Registration>>,
}

/// The provider's answer. Each part can fail alone.
pub struct Survey {
    /// As [`super::Provider::own_instances`].
    pub own: Result<Vec<OwnInstance>, ProviderError>,
    /// The machines that it was asked about, by their ids.
    pub machine_statuses: BTreeMap<String, Result<MachineStatus, ProviderError>>,
    /// For how long a machine must be unhealthy before it is replaced.
    pub replace_unhealthy: Option<Duration>,
    /// Whether it has refused a request because there were too many. Its errors then say nothing about a zone.
    pub is_throttled: bool,
}

/// What the provider says about one machine.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MachineStatus {
    /// Whether it runs.
    pub state: InstanceState,
    /// The result of its load balancers' health checks.
    pub health: Health,
    /// Why the provider plans to end it, if it does.
    pub ends: Option<String>,
}

impl MachineStatus {
    /// The status of a machine of which only the state is known. It counts as healthy.
    pub fn of(state: InstanceState) -> MachineStatus {
        MachineStatus { state, health: Health::Good, ends: None }
    }
}

/// Whether the application on a machine passes its health checks.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Health {
    /// It passes them, or its health is not checked.
    Good,
    /// It fails them, for this reason.
    Bad(String),
    /// The provider could not be asked.
    Unknown,
}
