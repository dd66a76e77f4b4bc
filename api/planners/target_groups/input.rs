//! What AWS reports.

use std::collections::BTreeMap;

use rscaler_model::Registration;

use super::{Source, TargetState};

#[derive(Clone, Debug, Default)]
pub struct Observed {
    /// By id.
    pub instances: BTreeMap<String, Instance>,
    /// The Auto Scaling groups that could be read, by name. `None` if the group does not exist.
    pub groups: BTreeMap<String, Option<Group>>,
}

#[derive(Clone, Debug, Default)]
pub struct Instance {
    /// The name of its Auto Scaling group.
    pub group: Option<String>,
    pub lifecycle: Lifecycle,
    /// Whether it does not run, whatever its group says.
    pub is_stopped: bool,
    /// One for each membership that could be read.
    pub listings: Vec<Listing>,
    pub error: Option<ReadError>,
}

/// The state of an instance in its Auto Scaling group. A running instance without a group is `InService`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Lifecycle {
    #[default]
    InService,
    /// The group is launching it, or bringing it back from standby.
    Pending,
    EnteringStandby,
    Standby,
    /// It is stopped, in a warm pool, or being terminated or detached.
    Inactive,
    /// The instance or its group could not be read.
    Unknown,
}

/// What one load balancer says about one instance.
#[derive(Clone, Debug)]
pub struct Listing {
    pub registration: Registration,
    pub source: Source,
    /// By port; `None` is the load balancer's own. Empty if the instance is not registered.
    pub ports: BTreeMap<Option<u16>, TargetState>,
}

impl Listing {
    pub(super) fn serves(&self) -> bool {
        self.ports.values().any(|state| *state == TargetState::Healthy)
    }
}

#[derive(Clone, Debug)]
pub struct ReadError {
    pub why: String,
    /// Whether it ends without a person, as throttling does.
    pub is_transient: bool,
}

/// The sizes of an Auto Scaling group.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Group {
    pub min: u32,
    pub desired: u32,
    pub max: u32,
}
