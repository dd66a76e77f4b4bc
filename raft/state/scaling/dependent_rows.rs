//! The scaling state that is deleted together with a host, a cluster, a policy or a profile, and restored if the deletion is undone. See
//! [`crate::objects::dependent_rows`].

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::balancing::drains::Stranding;
use crate::balancing::host::{Backlog, HostRelease};
use crate::{Notice, State};
use rscaler_model::{Cordon, FailedSubnet, Kind, Name, RecordedKeys, Scaling, stored};

/// The saved state of a host in its cluster. Its health is not saved, because only a new reading can show that.
#[stored(fields = 6)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct Stay {
    pub(crate) cluster_uid: u64,
    pub(crate) releases: BTreeMap<Name, HostRelease>,
    /// The host was up to date with the releases of its cluster up to this release number.
    pub(crate) released: u64,
    pub(crate) backlog: Option<Backlog>,
    pub(crate) stranding: Option<Stranding>,
    pub(crate) cordon: Option<Cordon>,
}

/// The saved scaling state of a cluster. It does not include the releases themselves.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct OfCluster {
    /// How many releases it has had.
    pub(crate) released: u64,
    pub(crate) failed_subnets: Option<Arc<BTreeMap<String, FailedSubnet>>>,
    pub(crate) removed: Option<Arc<VecDeque<(Name, String)>>>,
}

/// The saved decisions and state of a scaling policy.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct OfPolicy {
    pub(crate) scaling: Arc<Scaling>,
    /// How many nodes its cluster had.
    pub(crate) nodes: u32,
}

/// The saved SSH keys and retired launch tokens of a machine profile.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct OfProfile {
    pub(crate) pool_keys: Option<Arc<BTreeMap<String, RecordedKeys>>>,
    pub(crate) retired_tokens: Option<Arc<VecDeque<(String, Name)>>>,
}

impl State {
    pub(crate) fn stay_of(&self, node: &Name) -> Option<Stay> {
        let cluster = &self.node(node)?.cluster;
        let host = self.balancing.host(node);
        Some(Stay {
            cluster_uid: self.object(Kind::Cluster, cluster)?.meta.uid,
            releases: host.releases.clone(),
            released: if host.backlog.is_some() {
                host.application.release
            } else if crate::releases::history::incomplete(self, cluster).next().is_some() {
                // The cluster may accept that release while the node is away.
                self.releases_of(cluster).last().map_or(0, |release| release.number)
            } else {
                self.releases.count_of(cluster)
            },
            backlog: host.backlog.clone(),
            stranding: host.stranding.clone(),
            cordon: self.cordon(node).cloned(),
        })
    }

    /// Restores the saved state of a host. If the host has missed a release meanwhile, it catches up before it serves, like a host that was
    /// down. If `has_releases` is false, it gets the releases as a new host does.
    pub(crate) fn continue_stay(&mut self, node: &Name, stay: &Stay, was_deleted: bool, has_releases: bool) {
        // Restore the cordon only after a deletion. A host that only moved has kept its cordon, and that cordon may have ended since.
        if was_deleted && let Some(cordon) = &stay.cordon {
            self.balancing.put_cordon(node, cordon.clone());
        }
        let Some(cluster) = self.node(node).map(|host| host.cluster.clone()) else { return };
        if self.object(Kind::Cluster, &cluster).is_none_or(|object| object.meta.uid != stay.cluster_uid) {
            return;
        }
        if !has_releases {
            self.balancing.change_host(node, |host| host.stranding.clone_from(&stay.stranding));
            self.notify(Notice::Scaling(cluster));
            return;
        }
        let mut releases = stay.releases.clone();
        releases.retain(|job, _| self.job(job).is_some_and(|job| job.is_release));
        let has_missed = self.releases_of(&cluster).iter().any(|release| release.number > stay.released);
        self.balancing.change_host(node, |host| {
            host.releases = releases;
            host.stranding.clone_from(&stay.stranding);
            host.backlog = has_missed.then(|| stay.backlog.clone().unwrap_or_default());
            host.application.release = if has_missed { stay.released } else { 0 };
        });
        self.notify(Notice::Scaling(cluster));
    }

    pub(crate) fn dependent_rows_of_cluster(&self, cluster: &Name) -> OfCluster {
        OfCluster {
            released: self.releases.count_of(cluster),
            failed_subnets: self.scaling.failed_subnets.get(cluster).cloned(),
            removed: self.scaling.removed.get(cluster).cloned(),
        }
    }

    pub(crate) fn give_back_to_cluster(&mut self, cluster: &Name, kept: &OfCluster) {
        if kept.released > 0 {
            self.releases.restore_count(cluster, kept.released);
        }
        if let Some(subnets) = &kept.failed_subnets {
            self.scaling.failed_subnets.insert_shared(cluster.clone(), Arc::clone(subnets));
        }
        if let Some(removed) = &kept.removed {
            self.scaling.removed.insert_shared(cluster.clone(), Arc::clone(removed));
        }
    }

    pub(crate) fn dependent_rows_of_policy(&self, policy: &Name) -> Option<OfPolicy> {
        let cluster = &self.scaling_policy(policy)?.cluster;
        Some(OfPolicy { scaling: Arc::clone(self.scaling(cluster)?), nodes: self.size_of(cluster).staying() })
    }

    pub(crate) fn give_back_to_policy(&mut self, policy: &Name, kept: &OfPolicy) {
        let Some(cluster) = self.scaling_policy(policy).map(|policy| policy.cluster.clone()) else { return };
        // The cluster keeps the nodes that people have added meanwhile, and does not replace those that they have deleted.
        let desired = (kept.scaling.desired + self.size_of(&cluster).staying()).saturating_sub(kept.nodes);
        // Reset the timers of the rules, because it is unknown whether their conditions held while the policy was deleted.
        let row = Scaling { desired, holding: Vec::new(), low: None, ..Scaling::clone(&kept.scaling) };
        self.change_scaling(&cluster, |present| *present = row);
    }

    pub(crate) fn dependent_rows_of_profile(&self, profile: &Name) -> OfProfile {
        OfProfile {
            pool_keys: self.scaling.pool_keys.get(profile).cloned(),
            retired_tokens: self.scaling.retired_tokens.get(profile).cloned(),
        }
    }

    pub(crate) fn give_back_to_profile(&mut self, profile: &Name, kept: &OfProfile) {
        if let Some(keys) = &kept.pool_keys {
            self.scaling.pool_keys.insert_shared(profile.clone(), Arc::clone(keys));
            self.trim_pool_keys(profile);
        }
        if let Some(tokens) = &kept.retired_tokens {
            self.scaling.retired_tokens.insert_shared(profile.clone(), Arc::clone(tokens));
        }
    }
}
