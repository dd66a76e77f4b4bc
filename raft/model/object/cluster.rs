use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{FollowedInventory, Kind, KindInfo, NamedServer, ObjectContent, named_server};
use crate::level::{FIRST, INVENTORIES, PLANS, ROTATION, SAFE_RELEASES, SERVERS};
use crate::scaling::service::check_expression;
use crate::target_groups::{self, TargetGroup};
use crate::{Credential, KIB, Name, References, Service, Step, ValidationErrors, stored};

/// Limit (Documents): The size of one cluster's document. Keep a long `script` or `ca` of its inventory in a stored file.
const CLUSTER_BYTES_MAX: usize = 32 * KIB;

/// A named group of nodes that do the same work.
#[stored(fields = 1)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Cluster {
    /// The EC2 instances with this tag automatically become nodes of the cluster.
    pub follow: Option<FollowedTag>,
    /// The steps that send the cluster's members to its balancers after each change.
    #[since(ROTATION)]
    pub balancers: Vec<Step>,
    /// A PromQL expression that returns the unhealthy nodes.
    #[since(ROTATION)]
    pub unhealthy: Option<String>,
    /// How long `unhealthy` must return a node before the node counts as unhealthy. With `None`, the default applies.
    #[since(ROTATION)]
    pub unhealthy_for: Option<Duration>,
    /// The inventory whose hosts become its nodes. Documents have it in `follow`, in place of a tag.
    #[since(INVENTORIES)]
    pub inventory: Option<Box<FollowedInventory>>,
    /// The target groups of AWS that its members are registered in. Documents have them in `balancers`.
    #[since(PLANS)]
    pub target_groups: Vec<TargetGroup>,
    /// The user's settings for the servers that the cluster's packs read.
    #[since(SERVERS)]
    pub services: Vec<NamedServer>,
    /// The URL that shows whether a node is healthy. A counter with the prefix [`Cluster::HEALTH_COUNTERS`] probes it, and `unhealthy`
    /// then includes that counter's failures.
    #[since(SAFE_RELEASES)]
    pub health: Option<String>,
}

impl Cluster {
    /// The names of the counters that rscaler derives from the field `health` begin with this.
    pub const HEALTH_COUNTERS: &str = "rscaler.health.";

    /// Returns whether the cluster's nodes are added and removed automatically, by a tag or an inventory.
    pub fn follows(&self) -> bool {
        self.follow.is_some() || self.inventory.is_some()
    }

    /// Whether both clusters follow the same tag or inventory, with the same settings.
    pub fn follows_like(&self, other: &Cluster) -> bool {
        self.follow == other.follow && self.inventory == other.inventory
    }

    /// The credentials, in the order of [`ObjectContent::credentials`].
    pub fn credentials_mut(&mut self) -> Vec<&mut Option<Credential>> {
        self.inventory.as_deref_mut().map(FollowedInventory::credentials_mut).unwrap_or_default()
    }

    /// Returns the cluster's balancers and its health check.
    pub fn service(&self) -> Service<'_> {
        Service {
            balancers: &self.balancers,
            target_groups: &self.target_groups,
            unhealthy: self.unhealthy.as_deref(),
            unhealthy_for: self.unhealthy_for,
        }
    }
}

/// Running instances of EC2 that have a tag.
#[stored(fields = 4)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct FollowedTag {
    /// The EC2 profile with the region, the credentials and the kind of address.
    pub ec2_profile: Name,
    /// The key of the tag.
    pub key: String,
    /// The value of the tag.
    pub value: String,
    /// The SSH profile of the nodes.
    pub ssh_profile: Option<Name>,
}

impl FollowedTag {
    /// This label of a node holds the id of its EC2 instance.
    pub const INSTANCE: &str = "ec2-instance";
}

impl ObjectContent for Cluster {
    fn info() -> KindInfo {
        KindInfo { names: &["cluster", "clusters"], level: FIRST, bytes_max: CLUSTER_BYTES_MAX, refers: true }
    }

    fn credentials(&self) -> Vec<(&'static str, Option<&Credential>)> {
        self.inventory.as_deref().map(FollowedInventory::credentials).unwrap_or_default()
    }

    fn refer(&self, references: &mut References) {
        self.service().refer(references);
        named_server::refer_all(&self.services, references);
        if let Some(inventory) = &self.inventory {
            inventory.refer(references);
        }
        let Some(follow) = &self.follow else { return };
        references.add("/follow/ec2_profile", Kind::Ec2Profile, &follow.ec2_profile);
        if let Some(profile) = &follow.ssh_profile {
            references.add("/follow/ssh_profile", Kind::SshProfile, profile);
        }
    }

    fn check(&self, errors: &mut ValidationErrors) {
        self.unhealthy.iter().for_each(|text| check_expression("/unhealthy", text, errors));
        self.service().check_health_test(errors);
        self.service().check_balancers(errors);
        target_groups::check(&self.target_groups, errors);
        named_server::check_all(&self.services, errors);
        if let Some(inventory) = &self.inventory {
            errors.require(self.follow.is_none(), "/follow/tag", "follow a tag or an inventory, not both");
            inventory.check(errors);
        }
        let Some(FollowedTag { key, value, .. }) = &self.follow else { return };
        let fits = (1..=128).contains(&key.chars().count()) && value.chars().count() <= 256;
        errors.require(fits, "/follow/tag", "a key of 1 to 128 characters, and a value of up to 256");
    }
}
