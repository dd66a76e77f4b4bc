//! A backup has the hosts of its own time. So a restored cluster waits until its provider has said which hosts exist now.
//!
//! ```text
//! restore or recover --> unanswered --(the machines are equal)--> answered
//!                            ^----------------(reclaim)--------------'
//! ```

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{Owners, differences, first_verdicts};
use crate::tasks::shorten;
use crate::{Notice, State};
use rscaler_command::restore::{Comparison, ProviderAnswer};
use rscaler_command::{Outcome, Rejection, Reply};
use rscaler_model::{
    ActionKind, Cluster, FollowReport, Kind, MachineProfile, MachineSource, Name, Scaling, Supply, Timestamp,
    level, stored,
};

/// What a restored control plane has to ask, and what was answered.
#[stored(fields = 5)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Inquiries {
    pub(crate) providers: BTreeMap<MachineSource, Inquiry>,
    /// The clusters whose inventory or tag has not been read yet.
    pub(crate) inventories: BTreeSet<Name>,
    /// The clusters that have got an answer since their last difference.
    pub(crate) answered: BTreeSet<Name>,
    /// The clusters whose hosts have yet to be judged again, each with the time since which it has these hosts.
    pub(crate) unjudged: BTreeMap<Name, Timestamp>,
    /// The owners whose machines a person gave up before the providers were asked about them.
    pub(crate) abandoned: Vec<String>,
}

/// The question to one provider.
#[stored(fields = 4)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Inquiry {
    /// The clusters that get machines from it.
    pub clusters: BTreeSet<Name>,
    /// Whether the state has caught up with it.
    pub is_answered: bool,
    /// Whether a person has reclaimed its machines.
    pub is_reclaimed: bool,
    /// Why the last comparison failed.
    pub failure: Option<String>,
}

/// What a restored cluster waits for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Wait<'a> {
    /// The list of this provider's machines. With the reason, if asking has failed.
    Provider(&'a MachineSource, Option<&'a str>),
    /// A person: only the original control plane knew which hosts of this pool were in use.
    Pool(&'a Name),
    /// A reading of its inventory or its tag.
    Inventory,
    /// New health readings. An earlier list would lack the hosts that were found, and have those that have failed since the backup.
    FirstReadings,
}

/// Whether the hosts of a restored cluster may still be those of the backup. Such a cluster sends no list and deletes nothing.
pub fn awaits_provider(state: &State, cluster: &Name) -> bool {
    wait_of(state, cluster).is_some()
}

/// The reason for [`awaits_provider`].
pub fn wait_of<'a>(state: &'a State, cluster: &Name) -> Option<Wait<'a>> {
    let all = &state.scaling.owners.get(&())?.inquiries;
    for (source, inquiry) in &all.providers {
        if inquiry.is_answered || !inquiry.clusters.contains(cluster) || !exists(state, source) {
            continue;
        }
        match pool_of(state, source) {
            Some(_) if state.service_of(cluster).balancers.is_empty() => {}
            Some(pool) => return Some(Wait::Pool(pool)),
            None => return Some(Wait::Provider(source, inquiry.failure.as_deref())),
        }
    }
    if all.inventories.contains(cluster) && follows(state, cluster) {
        return Some(Wait::Inventory);
    }
    first_verdicts::are_pending(state, cluster, *all.unjudged.get(cluster)?).then_some(Wait::FirstReadings)
}

/// Whether a restored cluster does not know its present hosts yet.
pub(crate) fn awaits_hosts(state: &State, cluster: &Name) -> bool {
    wait_of(state, cluster).is_some_and(|wait| wait != Wait::FirstReadings)
}

/// Called at each tick, so that a later fault does not begin a wait again that has ended.
pub(crate) fn note_judged(state: &mut State) {
    let Some(owners) = state.scaling.owners.get(&()) else { return };
    let judged = owners.inquiries.unjudged.keys().filter(|cluster| !awaits_provider(state, cluster));
    for cluster in Vec::from_iter(judged.cloned()) {
        change(state, |all| _ = all.unjudged.remove(&cluster));
        state.notify(Notice::Scaling(cluster));
    }
}

/// The clusters that wait for an inventory or a tag whose last reading has failed, or has left hosts in doubt.
pub fn failing_inventories(state: &State) -> BTreeSet<Name> {
    let mut clusters = state.owners().inquiries.inventories;
    clusters.retain(|it| state.follow_report(it).is_some_and(|report| !ends_wait(state, it, report)));
    clusters
}

/// The providers to ask. One that has answered is asked again until a person decides, because the original may still be at work.
pub fn inquiries(state: &State) -> BTreeMap<&MachineSource, &Inquiry> {
    let Some(owners) = state.scaling.owners.get(&()) else { return BTreeMap::new() };
    let open =
        owners.inquiries.providers.iter().filter(|(_, it)| !it.is_answered || !owners.disowned.is_empty());
    open.filter(|(source, _)| exists(state, source) && pool_of(state, source).is_none()).collect()
}

/// The ids with which the machines in question are marked. `own` is the id of this control plane.
pub fn inquired_owners(state: &State, own: &str) -> Vec<String> {
    let Owners { disowned, inquiries, .. } = state.owners();
    let originals = [disowned, inquiries.abandoned].concat();
    if originals.is_empty() { state.machine_owners(own) } else { originals }
}

/// Whether the [`inquired_owners`] are other control planes, whose lists lack the machines of this one.
pub fn asks_about_others(state: &State) -> bool {
    has_abandoned(state) || !state.disowned_owners().is_empty()
}

/// For each pool that waits for a person, the hosts that count as free. The original may have taken them since the backup.
pub fn doubtful_pools(state: &State) -> BTreeMap<Name, Vec<String>> {
    let mut pools = BTreeMap::new();
    for (source, inquiry) in &state.owners().inquiries.providers {
        if !inquiry.is_answered
            && let Some(pool) = pool_of(state, source)
            && let Some(Supply::Pool { hosts, .. }) = state.machine_profile(pool).map(|it| &it.supply)
        {
            pools.insert(pool.clone(), state.free_hosts(hosts, None).into_iter().cloned().collect());
        }
    }
    pools
}

/// Makes the clusters of a state that has lost entries wait for their providers. In a restore, this comes after
/// [`State::remember_original`].
pub fn await_providers(state: &mut State) {
    let mut all = Inquiries { abandoned: state.owners().inquiries.abandoned, ..Inquiries::default() };
    for (_, machine) in state.machines().chain(state.disowned_machines()) {
        all.providers.entry(machine.source.clone()).or_default().clusters.insert(machine.cluster.clone());
    }
    for (cluster, _) in state.objects_of(Kind::Cluster) {
        let action = state.policy_of(cluster).and_then(|(_, policy)| state.action(&policy.deploy));
        if let Some(ActionKind::DeployNode(deploy)) = action.map(|it| &it.kind) {
            all.providers.entry(deploy.source.clone()).or_default().clusters.insert(cluster.clone());
        }
        if follows(state, cluster) && state.is_managed(cluster) {
            all.inventories.insert(cluster.clone());
        }
        if first_verdicts::are_needed(state, cluster) {
            all.unjudged.insert(cluster.clone(), state.globals.clock.wall);
        }
    }
    if state.disowned_owners().is_empty() {
        // A recovery begins no wait for a pool, but keeps that of an earlier restore.
        let earlier = state.owners().inquiries.providers;
        all.providers.retain(|source, _| pool_of(state, source).is_none() || earlier.contains_key(source));
    }
    if all != Inquiries::default() {
        // An older peer would not wait, so it must not join.
        state.remember_level(level::PLANS);
        change(state, |inquiries| *inquiries = all);
    }
}

/// Whether this report ends a cluster's wait for its inventory. Hosts that are kept in doubt may well be deleted ones.
pub fn ends_wait(state: &State, cluster: &Name, report: &FollowReport) -> bool {
    state.scaling.owners.get(&()).is_some_and(|it| it.inquiries.inventories.contains(cluster))
        && report.failure.is_none()
        && (report.doubt.is_none() || report.missing.is_empty())
}

pub(crate) fn note_inventory(state: &mut State, cluster: &Name, report: &FollowReport) {
    if ends_wait(state, cluster, report) {
        change(state, |all| _ = all.inventories.remove(cluster));
        end_wait(state, cluster);
    }
}

pub(crate) fn note_provider(state: &mut State, index: u64, answer: &ProviderAnswer) -> Outcome {
    let source = &answer.source;
    let Some(mut inquiry) = inquiries(state).remove(source).cloned() else {
        return Err(Rejection::stale("no cluster waits for this provider"));
    };
    let failure = match &answer.comparison {
        Comparison::Equal => {
            inquiry.is_answered = true;
            inquiry.clusters.iter().for_each(|cluster| end_wait(state, cluster));
            None
        }
        Comparison::Differs(found) => {
            // No list may go out between two parts of an answer.
            inquiry.is_answered = false;
            change(state, |all| all.answered.retain(|cluster| !inquiry.clusters.contains(cluster)));
            differences::apply(state, index, source, &mut inquiry, found).err().map(|it| it.message)
        }
        Comparison::Failed(why) => Some(why.clone()),
    };
    inquiry.failure = failure.map(|why| shorten(&why, Scaling::REASON_BYTES_MAX));
    inquiry.clusters.iter().for_each(|cluster| state.notify(Notice::Scaling(cluster.clone())));
    change(state, |all| _ = all.providers.insert(source.clone(), inquiry));
    if inquiries(state).is_empty() {
        drop_abandoned(state);
    }
    Ok(Reply::Done)
}

/// Called before the disowned machines are reclaimed. The original may have worked until now, so each provider is asked again.
pub(super) fn ask_again(state: &mut State) {
    for (source, inquiry) in state.owners().inquiries.providers {
        if pool_of(state, &source).is_some() {
            keep_pool_in_doubt(state, source, inquiry);
        } else {
            let again = Inquiry { clusters: inquiry.clusters, is_reclaimed: true, ..Inquiry::default() };
            change(state, |all| _ = all.providers.insert(source, again));
        }
    }
}

/// A decision about the machines does not tell which hosts of a pool serve. So its clusters with balancers go on waiting.
fn keep_pool_in_doubt(state: &mut State, source: MachineSource, mut inquiry: Inquiry) {
    close(state, &source);
    inquiry.clusters.retain(|cluster| !state.service_of(cluster).balancers.is_empty());
    if !inquiry.clusters.is_empty() {
        change(state, |all| _ = all.providers.insert(source, inquiry));
    }
}

/// Called before the disowned machines are given up. This ends the wait for a provider or an inventory that fails. One that was
/// not asked yet is still asked once. If no machines are left to decide on, it also confirms the hosts of the pools.
pub(super) fn give_up(state: &mut State) {
    for cluster in failing_inventories(state) {
        change(state, |all| _ = all.inventories.remove(&cluster));
        state.notify(Notice::Scaling(cluster));
    }
    let Owners { disowned, inquiries: before, .. } = state.owners();
    for (source, inquiry) in before.providers {
        let is_pool = pool_of(state, &source).is_some();
        if is_pool && disowned.is_empty() {
            close(state, &source);
            inquiry.clusters.iter().for_each(|cluster| end_wait(state, cluster));
        } else if is_pool {
            keep_pool_in_doubt(state, source, inquiry);
        } else if !inquiry.is_answered && inquiry.failure.is_some() {
            close(state, &source);
        }
    }
    if inquiries(state).values().all(|it| it.is_answered) {
        drop_abandoned(state);
    } else {
        change(state, |all| all.abandoned.extend(disowned));
    }
}

/// Whether the disowned machines were given up, and are kept only for the comparison with their providers.
pub(super) fn has_abandoned(state: &State) -> bool {
    state.scaling.owners.get(&()).is_some_and(|it| !it.inquiries.abandoned.is_empty())
}

/// Deletes the rows that were kept after a person's decision only for the comparison.
pub(super) fn drop_abandoned(state: &mut State) {
    if state.disowned_owners().is_empty() {
        for node in Vec::from_iter(state.scaling.disowned.iter().map(|(node, _)| node.clone())) {
            state.scaling.disowned.remove(&node);
        }
    }
    if has_abandoned(state) {
        change(state, |all| all.abandoned.clear());
    }
}

/// Stops waiting for a provider without an answer.
fn close(state: &mut State, source: &MachineSource) {
    let mut closed = None;
    change(state, |all| closed = all.providers.remove(source));
    for cluster in closed.unwrap_or_default().clusters {
        state.notify(Notice::Scaling(cluster));
    }
}

fn end_wait(state: &mut State, cluster: &Name) {
    let now = state.globals.clock.wall;
    let mut is_first = false;
    change(state, |all| is_first = all.answered.insert(cluster.clone()));
    // A cluster with two sources may get new hosts from the second, too.
    let is_unjudged = is_first || state.owners().inquiries.unjudged.contains_key(cluster);
    if is_unjudged && first_verdicts::are_needed(state, cluster) {
        change(state, |all| _ = all.unjudged.insert(cluster.clone(), now));
    }
    // The backup's size is outdated, too. If the cluster has grown for a peak, only its rules may shrink it again.
    let present = state.size_of(cluster).staying();
    state.change_scaling(cluster, |row| {
        // A size that was chosen after the last difference was found stands.
        if is_first && present > row.desired {
            row.desired = present;
            row.grown = Some(now);
            row.low = None;
        }
    });
    crate::scaling::service::balancers::forget_lists(state, cluster);
    state.notify(Notice::Scaling(cluster.clone()));
}

fn change(state: &mut State, change: impl FnOnce(&mut Inquiries)) {
    let mut owners = state.owners();
    change(&mut owners.inquiries);
    state.scaling.owners.insert((), owners);
}

fn exists(state: &State, source: &MachineSource) -> bool {
    source.profile().is_none_or(|(kind, name)| state.object(kind, name).is_some())
}

fn pool_of<'a>(state: &State, source: &'a MachineSource) -> Option<&'a Name> {
    let MachineSource::Profile(name) = source else { return None };
    state.machine_profile(name).is_some_and(MachineProfile::is_pool).then_some(name)
}

fn follows(state: &State, cluster: &Name) -> bool {
    state.spec(Kind::Cluster, cluster).and_then(|spec| spec.get()).is_some_and(Cluster::follows)
}
