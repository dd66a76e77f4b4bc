//! Clusters whose nodes come and go with an inventory, or with the instances of EC2 that have a tag.
//!
//! The leader reads what each cluster follows, changes its nodes as a client would, and stores a report. The list of
//! issues shows the problems in that report. A slow inventory delays only its own cluster.

mod compare;
mod host_keys;
mod inventory;
mod old_mutes;
mod probes;
mod renames;
mod sizes;
mod tag;
#[cfg(test)]
pub(crate) mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::future::{AbortHandle, Abortable, BoxFuture, abortable};
use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};
use rscaler_command::{Change, Command, Expect, Rejection, SubmitError};
use rscaler_handle::Handle;
use rscaler_model::{
    Actor, Cluster, CounterSource, FollowReport, FollowedInventory, Kind, Name, Node, Object, Spec,
};
use rscaler_state::State;
use tokio::time::{Instant, timeout};
use tracing::{debug, warn};

use crate::Providers;
use crate::sweep::every;

const TICK: Duration = Duration::from_secs(1);
/// All tags are read at the same times, so that an edit of a cluster costs no call to EC2.
const TAG_PERIOD: Duration = Duration::from_secs(60);
/// Limit (Inventories): The number of inventories that are read at once. The others wait.
const ROUNDS_MAX: usize = 16;
/// One log entry holds at most this many groups of changes.
const BATCH_MAX: usize = 200;
/// A report holds at most this many reasons of one kind. The next constant limits the length of each.
const REASONS_MAX: usize = 20;
const REASON_BYTES_MAX: usize = 600;

/// Keeps clusters in sync with their inventories and tags for as long as it is polled.
pub(super) async fn run(handle: &Handle, providers: &Providers) {
    tokio::join!(read_all(handle, providers), probes::run(handle, providers));
}

async fn read_all(handle: &Handle, providers: &Providers) {
    let start = Instant::now();
    let mut schedules: BTreeMap<Name, Schedule> = BTreeMap::new();
    let mut rounds: FuturesUnordered<Abortable<BoxFuture<'_, Name>>> = FuturesUnordered::new();
    let mut ticks = every(TICK);
    loop {
        tokio::select! {
            Some(ended) = rounds.next(), if !rounds.is_empty() => {
                if let Some(schedule) = ended.ok().and_then(|name| schedules.get_mut(&name)) {
                    schedule.plan_next_round(start);
                }
                continue;
            }
            _ = ticks.tick() => {}
        }
        let is_leader = handle.leadership().borrow().is_local();
        let wanted = if is_leader { handle.read(followers) } else { BTreeMap::new() };
        // After any edit of a cluster, its inventory is read at once.
        schedules.retain(|name, schedule| wanted.get(name) == Some(&schedule.object));
        for (name, object) in wanted {
            schedules.entry(name).or_insert_with(|| Schedule::new(object, start));
        }
        let mut due: Vec<_> = schedules.iter_mut().filter(|(_, schedule)| schedule.is_due()).collect();
        due.sort_by_key(|(_, schedule)| schedule.due);
        for (name, schedule) in due.into_iter().take(ROUNDS_MAX.saturating_sub(rounds.len())) {
            let name = name.clone();
            let object = Arc::clone(&schedule.object);
            let round = async move {
                Round { handle, providers, name: &name, object: &object }.run().await;
                name
            };
            let (round, abort) = abortable(round.boxed());
            schedule.round = Some(abort);
            rounds.push(round);
        }
    }
}

fn followers(state: &State) -> BTreeMap<Name, Arc<Object>> {
    let clusters = state.objects_of(Kind::Cluster);
    let followers = clusters.filter(|(_, object)| object.spec.get().is_some_and(Cluster::follows));
    followers.map(|(name, object)| (name.clone(), Arc::clone(object))).collect()
}

/// When a cluster is read next. Dropping it ends the reading that is under way.
struct Schedule {
    object: Arc<Object>,
    due: Instant,
    round: Option<AbortHandle>,
}

impl Schedule {
    fn new(object: Arc<Object>, start: Instant) -> Schedule {
        let mut schedule = Schedule { object, due: Instant::now(), round: None };
        if schedule.interval().is_none() {
            schedule.plan_next_round(start);
        }
        schedule
    }

    /// The interval of the cluster's inventory. `None` if the cluster follows a tag.
    fn interval(&self) -> Option<Duration> {
        Some(self.object.spec.get::<Cluster>()?.inventory.as_ref()?.interval)
    }

    fn is_due(&self) -> bool {
        self.round.is_none() && self.due <= Instant::now()
    }

    /// Ends the current round, and sets the time of the next one. `start` is when the loop has begun.
    fn plan_next_round(&mut self, start: Instant) {
        let into_period = Duration::from_secs(start.elapsed().as_secs() % TAG_PERIOD.as_secs());
        self.due = Instant::now() + self.interval().unwrap_or(TAG_PERIOD - into_period);
        self.round = None;
    }
}

impl Drop for Schedule {
    fn drop(&mut self) {
        self.round.iter().for_each(AbortHandle::abort);
    }
}

/// One comparison of a cluster with what it follows.
struct Round<'a> {
    handle: &'a Handle,
    providers: &'a Providers,
    name: &'a Name,
    /// The cluster as it was at the beginning of the round.
    object: &'a Object,
}

impl Round<'_> {
    async fn run(&self) {
        let Some(cluster) = self.object.spec.get::<Cluster>() else { return };
        let before = self.handle.read(|state| state.follow_report(self.name).cloned()).unwrap_or_default();
        let mut report = match (&cluster.inventory, &cluster.follow) {
            (Some(inventory), _) => inventory::follow(self, inventory, &before).await,
            (None, Some(tag)) => match timeout(TAG_PERIOD, tag::follow(self, tag)).await {
                Ok(Ok(report)) => report,
                Ok(Err(error)) => failure_report(&before, error.to_string()),
                Err(_) => failure_report(&before, "EC2 has not answered within a minute".to_string()),
            },
            (None, None) => return,
        };
        shorten(&mut report);
        if report != *before
            || self.handle.read(|state| rscaler_state::ownership::ends_wait(state, self.name, &report))
        {
            self.store_report(report).await;
        }
    }

    /// Whether the cluster is still as it was, and this peer still leads.
    fn is_current(&self) -> bool {
        let now = self.handle.read(|state| state.object(Kind::Cluster, self.name).cloned());
        now.as_deref() == Some(self.object) && self.handle.leadership().borrow().is_local()
    }

    /// Makes all changes that are possible, and returns why the others are not.
    /// The changes of one group are made together or not at all.
    async fn change(&self, groups: &[Vec<Change>]) -> Vec<String> {
        let mut refused = Vec::new();
        let mut batches: Vec<&[Vec<Change>]> = groups.chunks(BATCH_MAX).rev().collect();
        while let Some(batch) = batches.pop()
            && self.is_current()
        {
            // Validate before submitting, so that a change that is refused in every round does not fill the log.
            let done = match self.handle.read(|state| command(state, batch.concat())) {
                Ok(command) => self.handle.submit(Actor::System, command).await.map(drop),
                Err(rejection) => Err(SubmitError::Rejected(rejection)),
            };
            match done {
                Ok(()) => {}
                Err(SubmitError::Rejected(_)) if batch.len() > 1 => {
                    let (first, second) = batch.split_at(batch.len() / 2);
                    batches.extend([second, first]);
                }
                Err(SubmitError::Rejected(rejection)) => refused.push(rejection.message),
                Err(SubmitError::Engine(error)) => {
                    refused.push(error.to_string());
                    break;
                }
            }
            tokio::task::yield_now().await;
        }
        refused
    }

    /// Stores the report of this round. If that fails, the next round produces the report again.
    async fn store_report(&self, report: FollowReport) {
        let cluster = self.name.clone();
        if let Some(error) = report.failure.as_ref().or(report.doubt.as_ref()).or(report.refused.first()) {
            warn!(%cluster, error, "its hosts can't follow");
        }
        if !self.is_current() {
            return;
        }
        let version = (self.object.meta.uid, self.object.meta.version);
        let note = Command::NoteFollow { cluster, version, report: Box::new(report) };
        if let Err(error) = self.handle.submit(Actor::System, note).await {
            debug!(cluster = %self.name, %error, "what a cluster follows could not be noted");
        }
    }
}

/// The report of a round that could not read the inventory or the tag. It keeps the facts that the next round needs from `before`.
fn failure_report(before: &FollowReport, failure: String) -> FollowReport {
    FollowReport {
        listed: before.listed,
        failure: Some(failure),
        label_keys: before.label_keys.clone(),
        ssh_profile: before.ssh_profile.clone(),
        earlier_sizes: before.earlier_sizes.clone(),
        launched: before.launched.clone(),
        ..FollowReport::default()
    }
}

fn one_group_each(changes: Vec<Change>) -> Vec<Vec<Change>> {
    changes.into_iter().map(|change| vec![change]).collect()
}

/// Builds the command for `changes`. A deleted host that is listed again is restored as by an undo, so that it keeps its samples.
fn command(state: &State, mut changes: Vec<Change>) -> Result<Command, Rejection> {
    let mut deleted = BTreeMap::<&Name, Vec<&Object>>::new();
    for (name, object, _) in state.deleted_objects(Kind::Node) {
        deleted.entry(name).or_default().push(object);
    }
    let mut uids: Vec<Option<u64>> = changes.iter().map(|change| former_uid(&deleted, change)).collect();
    let mutes = old_mutes::restore(state, &changes, &uids);
    changes.extend(mutes);
    uids.resize(changes.len(), None);
    state.preview(&changes)?;
    Ok(if uids.iter().any(Option::is_some) {
        Command::Undo { changes, uids }
    } else {
        Command::Configure(changes)
    })
}

/// The uid that a new host had before an inventory dropped it: in the same cluster, or at the same address in another.
fn former_uid(deleted: &BTreeMap<&Name, Vec<&Object>>, change: &Change) -> Option<u64> {
    let Change::Put { name, spec: Spec::Node(new), labels, expect: Expect::Absent, .. } = change else {
        return None;
    };
    let key = labels.get(FollowedInventory::HOST)?;
    for object in deleted.get(name)?.iter().rev() {
        let old: &Node = object.spec.get()?;
        let has_key =
            object.meta.labels.get(FollowedInventory::HOST).is_some_and(|label| label.to_lowercase() == *key);
        if has_key && (old.cluster == new.cluster || old.hostname == new.hostname && old.port == new.port) {
            return Some(object.meta.uid);
        }
    }
    None
}

fn shorten(report: &mut FollowReport) {
    report.refused.truncate(REASONS_MAX);
    report.remarks.truncate(REASONS_MAX);
    let reasons = report.failure.iter_mut().chain(&mut report.doubt);
    for reason in reasons.chain(&mut report.refused).chain(&mut report.remarks) {
        reason.truncate(reason.floor_char_boundary(REASON_BYTES_MAX));
    }
}

/// The JVMs that the counters of a cluster name.
fn jvms_of(state: &State, cluster: &Name) -> BTreeSet<Name> {
    let named = state.counters_of(cluster).filter_map(|(_, counter)| match &counter.source {
        CounterSource::Jvm(counter) => Some(&counter.jvms),
        _ => None,
    });
    named.flatten().cloned().collect()
}
