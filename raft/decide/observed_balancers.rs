//! The balancers of a cluster as its planner sees them. These types are not stored.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rscaler_model::balancers::{BalancerHost, BalancerRecord, Members};
use rscaler_model::{Action, Name, Step, Timestamp};

/// The maximum number of a cluster's balancer hosts that are tracked and updated individually. Each needs its own copy of the
/// member list.
pub const HOSTS_MAX: usize = 32;

#[derive(Clone, Debug, Default)]
pub struct Balancers {
    /// The plan carries this value as [`rscaler_model::balancers::BalancerChanges::version`].
    pub version: [u8; 32],
    pub entries: Vec<Entry>,
    /// The first [`HOSTS_MAX`] hosts of the entries, beginning with the smallest targets.
    pub hosts: BTreeMap<Name, BalancerHost>,
    pub members: Members,
    /// Set if the cluster follows an inventory.
    pub inventory: Option<Inventory>,
    /// Whether the balancers have the right addresses, and lack only the names of hosts that may turn out to be new machines.
    pub awaits_renamed_hosts: bool,
    /// The cordoned hosts that the entries would otherwise target, each with the start of its cordon.
    pub cordoned: BTreeMap<Name, Timestamp>,
    pub records: Vec<Arc<BalancerRecord>>,
    /// Set after an upgrade, until the planner has taken over.
    pub handover: Option<Handover>,
}

#[derive(Clone, Copy, Debug)]
pub struct Inventory {
    /// Whether a reading of the inventory has ended, with or without success.
    pub was_read: bool,
    /// How many hosts the inventory listed in its last answer. It is 0 if that reading has failed.
    pub listed: u32,
    /// The number of hosts that are out of service until their SSH keys have shown which machines they are. This should happen soon.
    pub unidentified: usize,
}

#[derive(Clone, Debug)]
pub struct Entry {
    pub step: Step,
    pub action: Arc<Action>,
    /// A digest of the step without its target, of its action, and of the files, secrets and projects that these use.
    pub content: [u8; 32],
    /// The hosts of its target, each with a digest of its identity and address.
    pub hosts: BTreeMap<Name, [u8; 32]>,
    /// The servers that each balancer host reports, if a counter reads the balancer.
    pub readings: BTreeMap<Name, ServerReading>,
}

/// The servers that a balancer has reported.
#[derive(Clone, Debug)]
pub struct ServerReading {
    pub at: Timestamp,
    pub servers: BTreeSet<String>,
}

/// The state of the single run with which an earlier version of rscaler updated all balancers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Handover {
    Running,
    /// That run succeeded with the present members and entries.
    Current,
    Outdated,
}
