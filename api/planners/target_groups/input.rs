//! What AWS reports.

use std::collections::{BTreeMap, BTreeSet};

use rscaler_model::Registration;
use rscaler_model::target_groups::{MovedLimit, TargetAttributes};

use super::{Host, Source, TargetState};

#[derive(Clone, Debug, Default)]
pub struct Observed {
    /// By id.
    pub instances: BTreeMap<String, Instance>,
    /// The Auto Scaling groups that could be read, by name. `None` if the group does not exist.
    pub groups: BTreeMap<String, Option<Group>>,
    /// The remembered instances that have no host any more, as far as they could be read.
    pub departed: BTreeMap<String, Departed>,
}

/// What has become of the instance of a deleted host.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Departed {
    InStandby,
    Alive,
    /// With those of its addresses that are still registered.
    Terminated(Vec<(Registration, Option<u16>)>),
}

#[derive(Clone, Debug, Default)]
pub struct Instance {
    /// The name of its Auto Scaling group.
    pub group: Option<String>,
    pub lifecycle: Lifecycle,
    /// Whether it does not run, whatever its group says.
    pub is_stopped: bool,
    /// How many units of its group's capacity it counts for, if the group has weights.
    pub weight: Option<u32>,
    /// Whether its group replaces it when it fails the checks of its target groups.
    pub is_healed_by_group: bool,
    /// Whether its group's `Launch` process is suspended. Standby can then begin, but not end.
    pub is_launch_suspended: bool,
    /// One for each membership that could be read.
    pub listings: Vec<Listing>,
    pub error: Option<ReadError>,
}

impl Instance {
    pub(super) fn capacity(&self) -> u32 {
        self.weight.unwrap_or(1)
    }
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
    /// By port, as far as they were read.
    pub attributes: BTreeMap<Option<u16>, TargetAttributes>,
}

impl Listing {
    pub(super) fn is_address_of(&self, host: &Host) -> bool {
        self.registration.target != host.instance
    }

    pub(super) fn registered_ports(&self) -> BTreeSet<Option<u16>> {
        self.ports.iter().filter(|(_, state)| state.is_registered()).map(|(port, _)| *port).collect()
    }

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
    /// What its tag says about moved limits.
    pub moved: MovedLimits,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct MovedLimits {
    pub min: Option<MovedLimit>,
    pub max: Option<MovedLimit>,
}
