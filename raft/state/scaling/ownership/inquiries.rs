//! The hosts in a backup may be outdated. So a restored cluster waits until its provider has reported which hosts exist now.
//!
//! ```text
//! restore or recover --> unanswered --(the machines are equal)--> answered
//!                            ^----------------(reclaim)--------------'
//! ```
//!
//! If no answer comes, [`super::restore_verdict`] or a person lets a cluster go on without it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{Owners, differences, first_verdicts};
use crate::balancing::balancers;
use crate::scaling::planning;
use crate::text::shorten;
use crate::{Notice, State};
use rscaler_command::restore::{Comparison, ProviderAnswer};
use rscaler_command::{Outcome, Rejection, Reply};
use rscaler_model::{
    ActionKind, Cluster, FollowReport, Kind, MachineSource, Name, Scaling, Supply, Timestamp, level, stored,
};

/// How long unconfirmed hosts are read before a person is asked about them.
const READING_TIME: Duration = Duration::from_secs(60);

/// The questions that a restored control plane must ask its providers and inventories, and which of them were answered.
#[stored(fields = 7)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Inquiries {
    pub(crate) providers: BTreeMap<MachineSource, Inquiry>,
    /// The clusters whose inventory or tag has not been read yet.
    pub(crate) inventories: BTreeSet<Name>,
    /// The clusters that have got an answer since their last difference.
    pub(crate) answered: BTreeSet<Name>,
    /// The clusters that wait for new health readings of their hosts, each with the time since which it has had these hosts.
    pub(crate) unjudged: BTreeMap<Name, Timestamp>,
    /// The owners whose machines a person gave up before the providers were asked about them.
    pub(crate) abandoned: Vec<String>,
    /// Readings up to this time are from before the restore or the recovery.
    pub(crate) lost_at: Timestamp,
    /// The clusters with [`Wait::Confirmation`].
    pub(crate) unconfirmed: BTreeSet<Name>,
}

/// The progress of comparing the restored machines with those that one provider lists.
#[stored(fields = 5)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Inquiry {
    /// The clusters that get machines from this provider.
    pub clusters: BTreeSet<Name>,
    /// Whether the machines in the state match those that the provider lists.
    pub is_answered: bool,
    /// Whether a person has reclaimed this provider's machines.
    pub is_reclaimed: bool,
    /// Why the last comparison failed.
    pub failure: Option<String>,
    /// The clusters that continue without an answer while the provider fails.
    pub going_on: BTreeSet<Name>,
}

/// What a restored cluster waits for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Wait<'a> {
    /// The cluster waits for the list of this provider's machines. The text is the reason why the last request failed, if it did.
    Provider(&'a MachineSource, Option<&'a str>),
    /// The cluster waits for new readings or a person to confirm its hosts. Only the original control plane knew which hosts it had taken
    /// from a pool, or which ones people had added.
    Confirmation,
    /// The cluster waits for a reading of its inventory or its tag.
    Inventory,
    /// The cluster waits for new health readings. A member list sent before them would lack the hosts that were found, and would include
    /// those that have failed since the backup.
    FirstReadings,
}

/// Returns whether the hosts of a restored cluster may still be those of the backup. Such a cluster sends no member list to its balancers,
/// and deletes nothing.
pub fn awaits_provider(state: &State, cluster: &Name) -> bool {
    wait_of(state, cluster).is_some()
}

/// Returns what a restored cluster waits for, which explains why [`awaits_provider`] is true.
pub fn wait_of<'a>(state: &'a State, cluster: &Name) -> Option<Wait<'a>> {
    let all = &state.scaling.owners.get(&())?.inquiries;
    let read_for = state.clock().wall.since(all.lost_at.max(state.resumed_at()));
    match wait_for_hosts(state, cluster) {
        Some(Wait::Confirmation) if state.is_plane_paused() || read_for < READING_TIME => {
            Some(Wait::FirstReadings)
        }
        Some(wait) => Some(wait),
        None => first_verdicts::are_pending(state, cluster, *all.unjudged.get(cluster)?)
            .then_some(Wait::FirstReadings),
    }
}

fn wait_for_hosts<'a>(state: &'a State, cluster: &Name) -> Option<Wait<'a>> {
    let all = &state.scaling.owners.get(&())?.inquiries;
    for (source, inquiry) in &all.providers {
        let goes_on = inquiry.is_answered || inquiry.failure.is_some() && inquiry.going_on.contains(cluster);
        if !goes_on && inquiry.clusters.contains(cluster) && can_list(state, source) {
            return Some(Wait::Provider(source, inquiry.failure.as_deref()));
        }
    }
    // A cluster without a planner has no list to send, and no machine to delete.
    if all.inventories.contains(cluster)
        && follows(state, cluster)
        && (planning::is_planned(state, cluster) || !does_inventory_fail(state, cluster))
    {
        return Some(Wait::Inventory);
    }
    (all.unconfirmed.contains(cluster) && sends_lists(state, cluster)).then_some(Wait::Confirmation)
}

/// The wait of a cluster, if its provider was asked and has failed, or can't be asked.
pub(super) fn unanswerable_wait<'a>(state: &'a State, cluster: &Name) -> Option<Wait<'a>> {
    let wait = wait_for_hosts(state, cluster)?;
    let has_failed = match wait {
        Wait::Provider(_, failure) => failure.is_some(),
        Wait::Inventory => does_inventory_fail(state, cluster),
        Wait::Confirmation | Wait::FirstReadings => true,
    };
    (has_failed && !state.is_plane_paused()).then_some(wait)
}

/// Returns the clusters that keep waiting until a person confirms their hosts, unless their providers or readings change.
pub fn unconfirmed_clusters(state: &State) -> Vec<Name> {
    let clusters = state.objects_of(Kind::Cluster).map(|(name, _)| name);
    let stuck = clusters.filter(|cluster| unanswerable_wait(state, cluster).is_some());
    stuck.filter(|cluster| wait_of(state, cluster) != Some(Wait::FirstReadings)).cloned().collect()
}

/// Ends the waits of all unconfirmed clusters. Called when a person resumes a control plane that is not paused.
pub(crate) fn confirm_hosts(state: &mut State) {
    for cluster in unconfirmed_clusters(state) {
        while go_on(state, &cluster) {}
        if !awaits_provider(state, &cluster) {
            change(state, |all| _ = all.unjudged.remove(&cluster));
        }
        balancers::forget_lists(state, &cluster);
    }
}

/// Ends a cluster's [`unanswerable_wait`], and returns whether it had one. A failing provider is still asked.
pub(crate) fn go_on(state: &mut State, cluster: &Name) -> bool {
    match unanswerable_wait(state, cluster) {
        Some(Wait::Provider(source, _)) => {
            let source = source.clone();
            change(state, |all| {
                _ = all.providers.entry(source).or_default().going_on.insert(cluster.clone())
            });
        }
        Some(Wait::Confirmation) => {
            change(state, |all| _ = all.unconfirmed.remove(cluster));
            if super::restore_verdict::is_list_resent(state, cluster) {
                balancers::forget_lists(state, cluster);
            }
        }
        Some(Wait::Inventory) => change(state, |all| _ = all.inventories.remove(cluster)),
        Some(Wait::FirstReadings) | None => return false,
    }
    state.notify(Notice::Scaling(cluster.clone()));
    true
}

/// Records which clusters have finished waiting for health readings. Called at each tick, so that a later fault does not restart a wait
/// that has ended.
pub(crate) fn note_judged(state: &mut State) {
    let Some(owners) = state.scaling.owners.get(&()) else { return };
    let judged = owners.inquiries.unjudged.keys().filter(|cluster| !awaits_provider(state, cluster));
    for cluster in Vec::from_iter(judged.cloned()) {
        change(state, |all| _ = all.unjudged.remove(&cluster));
        // The cordon may have ended after the backup. A list would then replace the only working host with failing ones.
        let has_cordon = state.nodes_of(&cluster).any(|host| state.cordon(host).is_some());
        if has_cordon
            && sends_lists(state, &cluster)
            && !state.nodes_of(&cluster).any(|host| state.is_in_service(host))
        {
            change(state, |all| _ = all.unconfirmed.insert(cluster.clone()));
        }
        state.notify(Notice::Scaling(cluster));
    }
}

/// Whether the last reading of an awaited inventory or tag has failed, or has left hosts in doubt.
fn does_inventory_fail(state: &State, cluster: &Name) -> bool {
    state.follow_report(cluster).is_some_and(|report| !ends_wait(state, cluster, report))
}

/// Returns the providers to ask. A provider that has answered is asked again until a person decides, because the original control plane may
/// still be running.
pub fn inquiries(state: &State) -> BTreeMap<&MachineSource, &Inquiry> {
    let Some(owners) = state.scaling.owners.get(&()) else { return BTreeMap::new() };
    let open = owners
        .inquiries
        .providers
        .iter()
        .filter(|(_, inquiry)| !inquiry.is_answered || !owners.disowned.is_empty());
    open.filter(|(source, _)| can_list(state, source)).collect()
}

/// Returns the control plane ids that mark the machines about which providers are asked. `own` is the id of this control plane.
pub fn inquired_owners(state: &State, own: &str) -> Vec<String> {
    let Owners { disowned, inquiries, .. } = state.owners();
    let originals = [disowned, inquiries.abandoned].concat();
    if originals.is_empty() { state.machine_owners(own) } else { originals }
}

/// Whether the [`inquired_owners`] are other control planes, whose lists lack the machines of this one.
pub fn asks_about_others(state: &State) -> bool {
    has_abandoned(state) || !state.disowned_owners().is_empty()
}

/// For each pool of the backup, the hosts that count as free. The original may have taken them since the backup.
pub fn unconfirmed_pool_hosts(state: &State) -> BTreeMap<Name, Vec<String>> {
    let mut pools = BTreeMap::new();
    for (pool, _) in state.objects_of(Kind::MachineProfile) {
        if let Some(Supply::Pool { hosts, .. }) = state.machine_profile(pool).map(|profile| &profile.supply) {
            pools.insert(pool.clone(), state.free_hosts(hosts, None).into_iter().cloned().collect());
        }
    }
    pools
}

/// Makes the clusters of a backup wait until their hosts are known. This comes after [`State::remember_original`].
pub fn await_providers(state: &mut State) {
    let mut all = questions(state);
    for cluster in Vec::from_iter(state.objects_of(Kind::Cluster).map(|(name, _)| name.clone())) {
        let sources =
            Vec::from_iter(all.providers.iter().filter(|(_, inquiry)| inquiry.clusters.contains(&cluster)));
        let has_source = !sources.is_empty() || follows(state, &cluster);
        let can_ask = has_source && sources.iter().all(|(source, _)| can_list(state, source));
        if !can_ask && sends_lists(state, &cluster) {
            all.unconfirmed.insert(cluster.clone());
        }
        if can_ask {
            balancers::forget_lists(state, &cluster);
        }
    }
    begin(state, all);
}

fn questions(state: &State) -> Inquiries {
    let Inquiries { abandoned, unconfirmed, .. } = state.owners().inquiries;
    let mut all = Inquiries { abandoned, unconfirmed, ..Inquiries::default() };
    for (_, machine) in state.machines().chain(state.disowned_machines()) {
        all.providers.entry(machine.source.clone()).or_default().clusters.insert(machine.cluster.clone());
    }
    for (cluster, _) in state.objects_of(Kind::Cluster) {
        let action = state.policy_of(cluster).and_then(|(_, policy)| state.action(&policy.deploy));
        if let Some(ActionKind::DeployNode(deploy)) = action.map(|action| &action.kind) {
            all.providers.entry(deploy.source.clone()).or_default().clusters.insert(cluster.clone());
        }
        if follows(state, cluster) && state.is_managed(cluster) {
            all.inventories.insert(cluster.clone());
        }
        if first_verdicts::are_needed(state, cluster) {
            all.unjudged.insert(cluster.clone(), state.globals.clock.wall);
        }
    }
    all
}

fn begin(state: &mut State, mut all: Inquiries) {
    all.providers.retain(|source, _| can_list(state, source));
    if all != Inquiries::default() {
        all.lost_at = state.globals.clock.wall;
        // An older peer would not wait, so it must not join.
        state.remember_level(level::PLANS);
        change(state, |inquiries| *inquiries = all);
    }
}

/// Whether this report ends a cluster's wait for its inventory. It does not if missing hosts were kept because the report is doubtful,
/// since those hosts may really have been deleted.
pub fn ends_wait(state: &State, cluster: &Name, report: &FollowReport) -> bool {
    state.scaling.owners.get(&()).is_some_and(|owners| owners.inquiries.inventories.contains(cluster))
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
            // Keep the clusters waiting, so that no member list is sent between two parts of an answer.
            inquiry.is_answered = false;
            change(state, |all| all.answered.retain(|cluster| !inquiry.clusters.contains(cluster)));
            differences::apply(state, index, source, &mut inquiry, found)
                .err()
                .map(|rejection| rejection.message)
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

/// Asks each provider again, because the original control plane may have been running until now. It is called before the disowned machines
/// are reclaimed.
pub(super) fn ask_again(state: &mut State) {
    for (source, inquiry) in state.owners().inquiries.providers {
        let again = Inquiry { is_answered: false, is_reclaimed: true, failure: None, ..inquiry };
        change(state, |all| _ = all.providers.insert(source, again));
    }
}

/// Prepares for giving up the disowned machines. A provider that has not answered yet is still asked until it answers.
pub(super) fn give_up(state: &mut State) {
    let disowned = state.disowned_owners();
    if inquiries(state).values().all(|inquiry| inquiry.is_answered) {
        drop_abandoned(state);
    } else {
        change(state, |all| all.abandoned.extend(disowned));
    }
}

/// Whether the disowned machines were given up, and are kept only for the comparison with their providers.
pub(super) fn has_abandoned(state: &State) -> bool {
    state.scaling.owners.get(&()).is_some_and(|owners| !owners.inquiries.abandoned.is_empty())
}

/// Deletes the rows of the disowned machines that a person has given up. These rows were kept only so that they could be compared
/// with the machines that the providers report.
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

fn end_wait(state: &mut State, cluster: &Name) {
    let now = state.globals.clock.wall;
    let mut is_first = false;
    change(state, |all| is_first = all.answered.insert(cluster.clone()));
    // A cluster with two sources may get new hosts from the second, too.
    let is_unjudged = is_first || state.owners().inquiries.unjudged.contains_key(cluster);
    if is_unjudged && first_verdicts::are_needed(state, cluster) {
        change(state, |all| _ = all.unjudged.insert(cluster.clone(), now));
    }
    // The desired size in the backup is outdated too, so raise it to the present size. If the cluster has grown for a peak, only its rules
    // may shrink it again.
    let present = state.size_of(cluster).staying();
    state.change_scaling(cluster, |row| {
        // Do this only at the first answer, so that a size that was chosen after the last difference is kept.
        if is_first && present > row.desired {
            row.desired = present;
            row.grown = Some(now);
            row.low = None;
        }
    });
    balancers::forget_lists(state, cluster);
    state.notify(Notice::Scaling(cluster.clone()));
}

fn change(state: &mut State, change: impl FnOnce(&mut Inquiries)) {
    let mut owners = state.owners();
    change(&mut owners.inquiries);
    state.scaling.owners.insert((), owners);
}

/// Whether a provider can list its machines. This is false for a pool, and for a profile that was deleted.
fn can_list(state: &State, source: &MachineSource) -> bool {
    match source {
        MachineSource::Profile(name) => state.machine_profile(name).is_some_and(|profile| !profile.is_pool()),
        _ => source.profile().is_none_or(|(kind, name)| state.object(kind, name).is_some()),
    }
}

fn sends_lists(state: &State, cluster: &Name) -> bool {
    !state.service_of(cluster).balancers.is_empty()
}

fn follows(state: &State, cluster: &Name) -> bool {
    state.spec(Kind::Cluster, cluster).and_then(|spec| spec.get()).is_some_and(Cluster::follows)
}

impl State {
    /// Whether a restored cluster does not know its present hosts yet.
    pub(crate) fn awaits_hosts(&self, cluster: &Name) -> bool {
        wait_for_hosts(self, cluster).is_some()
    }

    /// Whether a host that is added now may have joined since the backup, and have a later release than its cluster wants.
    pub(crate) fn may_new_host_be_ahead(&self, cluster: &Name) -> bool {
        self.awaits_hosts(cluster)
            && self.releases_of(cluster).iter().any(|release| release.at <= self.owners().inquiries.lost_at)
    }

    /// Asks all providers again after a recovery. The log entries that the surviving peer lacks may have launched and deleted machines.
    pub(crate) fn ask_providers_after_recovery(&mut self) {
        let all = questions(self);
        begin(self, all);
    }
}
