//! The planner's inputs that are read from AWS.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use rscaler_model::target_groups::{MovedLimit, TargetAttributes};
use rscaler_model::{Balancer, Registration};

use super::{Host, Source, TargetState};

#[derive(Clone, Debug, Default)]
pub struct Observed {
    /// The instances, keyed by their ids.
    pub instances: BTreeMap<String, Instance>,
    /// The Auto Scaling groups that could be read, by name. `None` if the group does not exist.
    pub groups: BTreeMap<String, Option<Group>>,
    /// The remembered instances that have no host any more, as far as they could be read.
    pub departed: BTreeMap<String, Departed>,
}

impl Observed {
    /// The instances of an Auto Scaling group that are hosts, with their ids.
    pub(super) fn members_of(&self, group: &str) -> impl Iterator<Item = (&String, &Instance)> {
        self.instances.iter().filter(move |(_, instance)| instance.group.as_deref() == Some(group))
    }
}

/// What has become of the instance of a deleted host.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Departed {
    InStandby,
    Alive,
    /// The instance is terminated. The list has those of its addresses that are still registered.
    Terminated(Vec<(Registration, Option<u16>)>),
}

#[derive(Clone, Debug, Default)]
pub struct Instance {
    /// The name of its Auto Scaling group.
    pub group: Option<String>,
    pub lifecycle: Lifecycle,
    /// Whether the instance is not running, regardless of the state that its group reports.
    pub is_stopped: bool,
    /// How many units of its group's capacity it counts for, if the group has weights.
    pub weight: Option<u32>,
    /// Whether it has the tag that its cluster follows. `None` if the cluster follows no tag, or the instance was not read.
    pub has_followed_tag: Option<bool>,
    /// How long ago it entered service in its group, if that is known.
    pub age: Option<Duration>,
    /// The health check grace period of its group.
    pub grace_period: Duration,
    /// Whether its group acts on the health checks of its target groups, and so may replace an instance that is deregistered.
    pub is_healed_by_group: bool,
    /// Whether its group's `Launch` process is suspended. Standby can then begin, but not end.
    pub is_launch_suspended: bool,
    /// The instance's state in each load balancer of its host's memberships that could be read.
    pub listings: Vec<Listing>,
    /// Its state in the load balancers of its group that have no listing. Only the group changes these.
    pub other_balancers: BTreeMap<Balancer, TargetState>,
    pub error: Option<ReadError>,
}

impl Instance {
    pub(super) fn capacity(&self) -> u32 {
        self.weight.unwrap_or(1)
    }

    pub(super) fn listings_from(&self, source: Source) -> impl Iterator<Item = &Listing> {
        self.listings.iter().filter(move |listing| listing.source == source)
    }

    /// The load balancers that send it requests, except those that no document names any more.
    pub(super) fn served_balancers(&self) -> impl Iterator<Item = &Balancer> {
        let named =
            self.listings.iter().filter(|listing| listing.source != Source::Former && listing.serves());
        let others = self.other_balancers.iter().filter(|(_, state)| **state == TargetState::Healthy);
        named.map(|listing| &listing.registration.balancer).chain(others.map(|(balancer, _)| balancer))
    }

    /// Whether its grace period has been over for at least this long.
    pub(super) fn has_outlived_grace_period(&self, margin: Duration) -> bool {
        self.age.unwrap_or(Duration::MAX) >= self.grace_period + margin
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
    /// The state of the instance at each registered port. The key `None` is the load balancer's own port. The map is empty if the instance
    /// is not registered.
    pub ports: BTreeMap<Option<u16>, TargetState>,
    /// The attributes of the target at each port for which they were read.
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
    /// Whether the error ends by itself, as throttling does.
    pub is_transient: bool,
}

/// The sizes of an Auto Scaling group.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Group {
    pub min: u32,
    pub desired: u32,
    pub max: u32,
    /// The size limits that rscaler has changed temporarily, as recorded in the group's tag.
    pub moved: MovedLimits,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct MovedLimits {
    pub min: Option<MovedLimit>,
    pub max: Option<MovedLimit>,
}
