//! What a provider says about all of its machines at once.

use std::collections::BTreeMap;
use std::time::Duration;

use rscaler_model::Registration;

use super::{InstanceState, OwnInstance, ProviderError};

/// A machine in service that the provider is asked about.
pub struct Watched {
    /// The provider's id of the machine.
    pub instance: String,
    /// The machine's availability zone. It is empty if the zone is not known.
    pub zone: String,
    /// The load balancers that the machine is registered with. `None` if an earlier release registered it and did not store them.
    pub registered: Option<Vec<Registration>>,
}

/// The provider's answer about its machines. Each part can fail independently of the others.
pub struct Survey {
    /// All machines of this control plane, as [`super::Provider::own_instances`] returns them.
    pub own: Result<Vec<OwnInstance>, ProviderError>,
    /// The status of each machine that the provider was asked about, by the machine's id.
    pub machine_statuses: BTreeMap<String, Result<MachineStatus, ProviderError>>,
    /// For how long a machine must be unhealthy before it is replaced.
    pub replace_unhealthy: Option<Duration>,
    /// Whether the provider has throttled a request. If so, its errors don't show that a zone is down.
    pub is_throttled: bool,
}

/// What the provider says about one machine.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MachineStatus {
    /// Whether it runs.
    pub state: InstanceState,
    /// The result of its load balancers' health checks.
    pub health: Health,
    /// The reason why the provider plans to end the machine. `None` if it has no such plan.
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
    /// The application passes its health checks, or has none.
    Good,
    /// The application fails its health checks. The text is the reason.
    Bad(String),
    /// The provider could not be asked.
    Unknown,
}
