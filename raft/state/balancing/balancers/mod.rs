//! Records the member list that each balancer of a cluster has. The cluster's planner decides when a balancer is updated.
//!
//! ```text
//!            a run with the host begins         a run without it succeeds           old requests have ended
//! no requests ------------------------> listed -------------------------> draining ------------------------> no requests
//! ```
//!
//! If an action waits for old requests itself, its success ends both states.

#[cfg(test)]
pub(crate) mod balancers_test;
pub(crate) mod frozen;
mod observe;
mod runs;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rscaler_model::balancers::{BalancerId, BalancerRecord, Members};
use rscaler_model::{MachineStage, Name, Run, ScalingFailure};

pub(crate) use self::observe::{is_reported_down, observe};
pub(crate) use self::runs::{apply, run_ended};
use super::versioned;
use crate::{Notice, State};

/// Returns the record of each balancer of a cluster, which includes the last list that was sent to it.
pub fn records<'a>(
    state: &'a State,
    cluster: &Name,
) -> impl Iterator<Item = &'a Arc<BalancerRecord>> + use<'a> {
    let keys = (cluster.clone(), 0)..=(cluster.clone(), u64::MAX);
    state.balancing.balancers.range(keys).map(|(_, record)| record)
}

/// The fields of a balancer's record that the queries below read. After an upgrade, one row represents all balancers until the planner
/// takes over.
struct Listing<'a> {
    confirmed: Option<&'a BTreeSet<Name>>,
    listed: &'a BTreeSet<Name>,
    failure: Option<&'a ScalingFailure>,
}

fn listings<'a>(state: &'a State, cluster: &Name) -> impl Iterator<Item = Listing<'a>> + use<'a> {
    let joint = state.balancing.old_sendings.get(cluster).map(|row| Listing {
        confirmed: row.confirmed.as_ref(),
        listed: &row.listed,
        failure: row.failure.as_ref(),
    });
    let separate = records(state, cluster).map(|record| Listing {
        confirmed: record.confirmed.as_ref(),
        listed: &record.listed,
        failure: record.failure.as_ref().or(record.drain_failure.as_ref()).map(|failure| &failure.last),
    });
    separate.chain(joint)
}

/// Whether any balancer has accepted a list that is not empty.
pub(crate) fn has_members(state: &State, cluster: &Name) -> bool {
    listings(state, cluster).filter_map(|listing| listing.confirmed).any(|members| !members.is_empty())
}

/// Whether a balancer of a host's cluster can't be updated.
pub(crate) fn has_failing_balancer(state: &State, host: &Name) -> bool {
    state.node(host).is_some_and(|node| state.balancing_failure(&node.cluster).is_some())
}

/// Whether a balancer of a drained host can't be updated, and all other balancers have finished draining the host.
pub(crate) fn waits_only_for_failing(state: &State, host: &Name) -> bool {
    let Some(cluster) = state.node(host).map(|node| &node.cluster) else { return false };
    let mut working =
        records(state, cluster).filter(|record| record.failure.is_none() && record.drain_failure.is_none());
    has_failing_balancer(state, host)
        && !working.any(|record| record.listed.contains(host) || record.draining.contains_key(host))
        && !crate::target_groups::is_draining(state, host)
}

impl State {
    /// Has the balancers of these hosts' clusters updated. It is called when a job has taken the hosts out of service, or brought them
    /// back.
    pub(crate) fn notify_balancers_of(&mut self, hosts: &[Name]) {
        let clusters = hosts.iter().filter_map(|host| Some(self.node(host)?.cluster.clone()));
        for cluster in BTreeSet::from_iter(clusters) {
            versioned::send_members(self, &cluster);
        }
    }

    /// Returns the failure that keeps a balancer of a cluster from getting the current member list.
    pub fn balancing_failure(&self, cluster: &Name) -> Option<&ScalingFailure> {
        listings(self, cluster).find_map(|listing| listing.failure)
    }

    /// Whether a node may still get requests from a balancer, or be answering them.
    pub(crate) fn is_listed(&self, cluster: &Name, node: &Name) -> bool {
        listings(self, cluster).any(|listing| listing.listed.contains(node))
            || records(self, cluster).any(|record| record.draining.contains_key(node))
    }

    /// Whether a node lacks its share of the requests. A failing balancer counts only if no balancer has the node.
    pub(crate) fn is_unlisted(&self, cluster: &Name, node: &Name) -> bool {
        let mut is_in_any = false;
        let mut is_missing = false;
        for listing in listings(self, cluster) {
            match listing.confirmed {
                Some(members) if members.contains(node) => is_in_any = true,
                Some(_) if listing.failure.is_none() => return true,
                Some(_) => is_missing = true,
                None => {}
            }
        }
        is_missing && !is_in_any
    }

    pub(crate) fn addresses_of(&self, cluster: &Name) -> Members {
        let members = self.members_of(cluster).into_iter();
        members.filter_map(|name| Some((name.clone(), self.node(name)?.hostname.clone()))).collect()
    }

    /// Whether rscaler has started the run to update a load balancer.
    pub fn updates_balancer(&self, run: &Run) -> bool {
        runs::record_of(self, run).is_some()
    }

    /// Returns the value of the variable `RSCALER_MEMBERS` for a step with this action. The variable is also set if a person runs a
    /// balancer's action for its cluster.
    pub(crate) fn members_for(&self, run: &Run, action: Option<&Name>) -> Option<String> {
        let cluster = run.scope.cluster.as_ref()?;
        if let Some(record) = runs::record_of(self, run) {
            return Some(lines(&record.sent));
        }
        let joint = self.balancing.old_sendings.get(cluster).filter(|row| row.run == Some(run.id));
        if let Some(sent) = joint.and_then(|row| row.sent.as_ref()) {
            return Some(lines(&sent.members));
        }
        let action = action?;
        let of_policy = self.policy_of(cluster).into_iter().flat_map(|(_, policy)| &policy.balancers);
        let mut entries = self.service_of(cluster).balancers.iter().chain(of_policy);
        entries.any(|step| step.named() == Some(action)).then(|| lines(&self.addresses_of(cluster)))
    }
}

fn lines(members: &Members) -> String {
    members.iter().map(|(node, hostname)| format!("{node} {hostname}")).collect::<Vec<_>>().join("\n")
}

fn key(cluster: &Name, id: &BalancerId) -> (Name, u64) {
    let digest = rscaler_codec::fingerprint(id);
    (cluster.clone(), u64::from_be_bytes(std::array::from_fn(|at| digest[at])))
}

fn store(state: &mut State, cluster: &Name, record: BalancerRecord) {
    let before = state.balancing.balancers.insert(key(cluster, &record.id), record);
    record_replaced(state, cluster, before);
}

fn forget(state: &mut State, cluster: &Name, id: &BalancerId) {
    let before = state.balancing.balancers.remove(&key(cluster, id));
    record_replaced(state, cluster, before);
}

/// Records when a leaving machine was removed from its last balancer. It may have had work until then, so only a later reading can show
/// that it is idle.
fn record_replaced(state: &mut State, cluster: &Name, before: Option<Arc<BalancerRecord>>) {
    let now = state.clock().wall;
    for node in before.iter().flat_map(|record| record.listed.iter().chain(record.draining.keys())) {
        let is_leaving = state.machine(node).is_some_and(|machine| machine.stage == MachineStage::Leaving);
        if is_leaving && !state.is_listed(cluster, node) {
            state.balancing.change_host(node, |host| host.leaving.unlisted_at = Some(now));
        }
    }
    state.notify(Notice::Scaling(cluster.clone()));
}

/// Adds the new names of renamed hosts to the records that have their old names, because those balancers still send requests to the same
/// machines. `renamed` maps old names to new ones.
pub(crate) fn add_new_names(state: &mut State, renamed: &BTreeMap<Name, Name>) {
    let clusters = renamed.values().filter_map(|new| Some(state.node(new)?.cluster.clone()));
    for cluster in BTreeSet::from_iter(clusters) {
        for before in Vec::from_iter(records(state, &cluster).cloned()) {
            let mut record = BalancerRecord::clone(&before);
            for (old, new) in renamed {
                if before.listed.contains(old) {
                    record.listed.insert(new.clone());
                } else if let Some(run) = before.draining.get(old) {
                    record.draining.insert(new.clone(), *run);
                }
            }
            store(state, &cluster, record);
        }
    }
}

/// Marks the member list as not sent, after the `balancers` of a cluster were edited. This is needed only until the planner takes over,
/// because the planner detects edits itself.
pub(crate) fn entries_edited(state: &mut State, cluster: &Name) {
    if let Some(joint) = state.balancing.old_sendings.get_mut(cluster) {
        joint.sent = None;
    }
}

/// Deletes the balancer records of a cluster. Called when the cluster has no balancers.
pub(crate) fn delete_records(state: &mut State, cluster: &Name) {
    state.balancing.old_sendings.remove(cluster);
    for record in records(state, cluster).cloned().collect::<Vec<_>>() {
        forget(state, cluster, &record.id);
    }
}

/// Records that the balancers of a cluster may list any of its hosts. The planner then sends the member list to each balancer again.
pub(crate) fn forget_lists(state: &mut State, cluster: &Name) {
    let nodes: Vec<Name> = state.nodes_of(cluster).cloned().collect();
    for mut record in records(state, cluster).map(|record| BalancerRecord::clone(record)).collect::<Vec<_>>()
    {
        record.baseline.configuration = None;
        record.listed.extend(nodes.iter().cloned());
        store(state, cluster, record);
    }
    if let Some(joint) = state.balancing.old_sendings.get_mut(cluster) {
        joint.sent = None;
        joint.listed.extend(nodes);
    }
}
