//! The background loops of a peer: they create the control plane, keep track of the other peers, compare states, and
//! detect when this peer must stop.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use tokio::runtime::Handle;
use tokio::sync::{broadcast, watch};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tracing::{debug, info, warn};

use super::{Stopped, payload, submit};
use crate::engine::consensus::{Comparison, Digest, RaftEngine};
use crate::engine::identity::{DataDir, Identity, Origin};
use crate::engine::network::acknowledged::Logs;
use crate::engine::network::known_peers::KnownPeers;
use crate::engine::network::tls::Tls;
use crate::engine::store::wal::Wal;
use crate::engine::store::{Failure, Fatal, SpaceWatch, free_bytes};
use crate::engine::wakeups;
use rscaler_command::{Command, Rejection};
use rscaler_handle::shared_state::{Committed, SharedState};
use rscaler_handle::wall_clock;
use rscaler_handle::{Engine, EngineError};
use rscaler_model::level::FEATURE_LEVEL;
use rscaler_model::secrets::SharedKeyring;
use rscaler_model::{Fingerprint, LogPosition, PeerId};
use rscaler_state::{Notice, State};
use rscaler_util::durable;

const CHECK_INTERVAL: Duration = Duration::from_millis(250);
/// How long a peer must have worked with a majority before it ignores a single peer that reports its removal.
const SETTLED_AFTER: Duration = Duration::from_secs(3);
/// How often the leader records in the state what peers have acknowledged.
const RECORD_INTERVAL: Duration = Duration::from_secs(1);
const ADDRESS_CHECK_INTERVAL: Duration = Duration::from_secs(10);
pub(super) const RETRY_PAUSE: Duration = Duration::from_secs(1);
pub(super) const TIMEOUT: Duration = Duration::from_secs(10);
/// How long other peers may take to answer who belongs to the control plane.
const VOUCH_TIMEOUT: Duration = Duration::from_secs(2);
/// How long other peers may take to send their rows. Until then this peer keeps running with a state that differs from
/// theirs.
const DIFFERENCES_TIMEOUT: Duration = Duration::from_secs(3);

/// Why the first peer could not be admitted yet.
#[derive(Debug, thiserror::Error)]
enum BootstrapError {
    #[error(transparent)]
    NotCommitted(#[from] EngineError),
    #[error(transparent)]
    Rejected(#[from] Rejection),
}

/// What all loops share.
pub(super) struct LoopContext {
    pub(super) identity: Identity,
    pub(super) addr: String,
    pub(super) api_url: String,
    pub(super) feature_level: u16,
    pub(super) consensus: Arc<RaftEngine>,
    pub(super) replica: Arc<SharedState>,
    pub(super) wal: Arc<Wal>,
    pub(super) data: Arc<DataDir>,
    pub(super) tls: Arc<Tls>,
    pub(super) key: Fingerprint,
    pub(super) keyring: Arc<SharedKeyring>,
    pub(super) removed: watch::Receiver<BTreeSet<PeerId>>,
    pub(super) forgot: watch::Receiver<Option<String>>,
    pub(super) fatal: Fatal,
    pub(super) comparison: Arc<Comparison>,
    pub(super) stopped: watch::Sender<Option<Stopped>>,
}

impl LoopContext {
    /// Starts all loops. They run until `stop` is cancelled.
    pub(super) fn spawn(self: &Arc<Self>, loops: &TaskTracker, stop: &CancellationToken, runtime: &Handle) {
        let mut futures: Vec<BoxFuture<'static, ()>> = Vec::new();
        if self.identity.origin == Origin::Bootstrap {
            futures.push(Box::pin(Arc::clone(self).admit_first_peer()));
        }
        futures.push(Box::pin(Arc::clone(self).announce()));
        futures.push(Box::pin(Arc::clone(self).follow_members()));
        futures.push(Box::pin(Arc::clone(self).mark_directory()));
        futures.push(Box::pin(Arc::clone(self).ask_about_unknown_peers()));
        futures.push(Box::pin(Arc::clone(self).follow_keys()));
        futures.push(Box::pin(Arc::clone(self).compare()));
        futures.push(Box::pin(Arc::clone(self).stop_when_different()));
        futures.push(Box::pin(Arc::clone(self).record_acknowledged()));
        futures.push(Box::pin(Arc::clone(self).watch_for_stop()));
        for future in futures {
            let stop = stop.clone();
            let until_stopped = async move {
                tokio::select! {
                    biased;
                    () = stop.cancelled() => {}
                    () = future => {}
                }
            };
            loops.spawn_on(until_stopped, runtime);
        }
    }

    /// Admits the first peer of a control plane. May be interrupted at any point and repeated.
    async fn admit_first_peer(self: Arc<Self>) {
        let mut leadership = self.consensus.leadership();
        loop {
            if self.has_peers() {
                return;
            }
            if leadership.borrow_and_update().is_local() {
                match self.try_admit_first_peer().await {
                    Ok(()) => return,
                    Err(error) => warn!(
                        error = error.to_string(),
                        "could not create the control plane yet, trying again"
                    ),
                }
            }
            let _ = tokio::time::timeout(RETRY_PAUSE, leadership.changed()).await;
        }
    }

    fn has_peers(&self) -> bool {
        self.replica.read(|state| state.peers().next().is_some())
    }

    async fn try_admit_first_peer(&self) -> Result<(), BootstrapError> {
        let deadline = Instant::now() + TIMEOUT;
        // Sets the replicated clock first. Otherwise the next entries would have times near the Unix epoch.
        let wall = wall_clock();
        let term = self.consensus.leadership().borrow().term;
        let tick = Command::Tick { term, first: false, delta_ms: 0, wall };
        submit(&self.consensus, None, tick, deadline).await?.ok();
        let admit = Command::AdmitPeer {
            token: None,
            name: self.identity.name.clone(),
            peer_addr: self.addr.clone(),
            api_url: self.api_url.clone(),
            key: self.key,
            feature_level: self.feature_level,
        };
        // The command needs no request id, because applying it twice gives the same answer.
        submit(&self.consensus, None, admit, deadline).await??;
        Ok(())
    }

    /// Announces this peer's address and feature level if the state has other values.
    async fn announce(self: Arc<Self>) {
        let peer = self.identity.peer;
        let mut committed = self.replica.subscribe_to_work();
        loop {
            let known = self.replica.read(|state| state.peer(peer).cloned());
            if known.is_some_and(|row| row.peer_addr != self.addr || row.feature_level != self.feature_level)
            {
                let peer_addr = self.addr.clone();
                let feature_level = self.feature_level;
                let announce = Command::AnnouncePeer { peer, peer_addr, feature_level };
                match submit(&self.consensus, None, announce, Instant::now() + TIMEOUT).await {
                    Ok(Ok(_)) => {
                        info!(
                            addr = self.addr,
                            feature_level, "announced this peer's address and feature level"
                        )
                    }
                    Ok(Err(rejection)) => {
                        warn!(reason = rejection.message, "this peer's address or feature level was refused")
                    }
                    Err(error) => {
                        warn!(%error, "could not announce this peer's address and feature level yet")
                    }
                }
            }
            // Checks again later, because this peer's row may still arrive with the log, or be changed by a command that is
            // in progress.
            let _ = tokio::time::timeout(ADDRESS_CHECK_INTERVAL, committed.recv()).await;
            tokio::time::sleep(RETRY_PAUSE).await;
        }
    }

    /// Keeps the keys of all peers up to date with the state, and saves the list of the other peers for the next start.
    async fn follow_members(self: Arc<Self>) {
        let mut committed = self.replica.subscribe_to_work();
        let mut remembered = Vec::new();
        loop {
            follow_state(self.tls.known(), &self.replica, &self.consensus.member_ids());
            let mut neighbours = self.replica.read(State::neighbours);
            neighbours.retain(|neighbour| neighbour.peer != self.identity.peer);
            if !neighbours.is_empty() && neighbours != remembered {
                let data = Arc::clone(&self.data);
                let saved = neighbours.clone();
                match tokio::task::spawn_blocking(move || data.save_neighbours(&saved)).await {
                    Ok(Ok(())) => remembered = neighbours,
                    Ok(Err(error)) => {
                        warn!(
                            error = &error as &dyn std::error::Error,
                            "could not save the list of the other peers"
                        );
                    }
                    Err(_) => return,
                }
            }
            // There is no notice when Raft's membership changes, so it is checked regularly.
            tokio::select! {
                biased;
                () = peers_change(&mut committed) => {}
                () = wakeups::next(CHECK_INTERVAL) => {}
            }
        }
    }

    /// Marks the data directory with each feature level that the log reaches. It ends at the highest one that this version knows.
    async fn mark_directory(self: Arc<Self>) {
        let mut marked = 0;
        while marked < FEATURE_LEVEL {
            let level = self.replica.read(State::level_in_log);
            if level <= marked {
                wakeups::next(CHECK_INTERVAL).await;
                continue;
            }
            let data = Arc::clone(&self.data);
            match tokio::task::spawn_blocking(move || data.mark_level(level)).await {
                Ok(Ok(())) => marked = level,
                Ok(Err(error)) => {
                    warn!(error = &error as &dyn std::error::Error, "could not mark the data directory");
                    tokio::time::sleep(TIMEOUT).await;
                }
                Err(_) => return,
            }
        }
    }

    /// Asks known peers to vouch for unknown ones. A peer that lags needs this to accept entries from a leader that
    /// joined after the last entry that it has applied.
    async fn ask_about_unknown_peers(self: Arc<Self>) {
        loop {
            self.tls.known().stranger().await;
            let vouched = self.consensus.ask_who_belongs(Instant::now() + VOUCH_TIMEOUT).await;
            self.tls.known().introduce(&vouched);
            tokio::time::sleep(RETRY_PAUSE).await;
        }
    }

    /// The leader's loop that makes all peers compare their states with its own.
    async fn compare(self: Arc<Self>) {
        let mut digests = self.comparison.newest();
        while digests.changed().await.is_ok() {
            let digest = *digests.borrow_and_update();
            let Some(Digest { index, digest }) = digest else { continue };
            if !self.consensus.leadership().borrow().is_local() {
                continue;
            }
            let command = Command::VerifyDigest { index, digest };
            if let Err(error) = submit(&self.consensus, None, command, Instant::now() + TIMEOUT).await {
                info!(%error, index, "skipped one comparison of states");
            }
        }
    }

    /// This loop runs on the leader, and records in the state which entries each peer has on its disk. With that record, any later leader
    /// can also refuse a peer that comes back with fewer entries.
    async fn record_acknowledged(self: Arc<Self>) {
        loop {
            wakeups::next(RECORD_INTERVAL).await;
            let acknowledged: Vec<_> = self.consensus.acknowledged().into_iter().collect();
            if !acknowledged.iter().any(|(peer, last)| self.is_newer_than_recorded(*peer, *last)) {
                continue;
            }
            let Ok(payload) = payload(None, Command::RecordAcknowledged(acknowledged)) else { continue };
            if let Err(error) = self.consensus.propose_unhurried(payload, Instant::now() + TIMEOUT).await {
                debug!(%error, "could not record what peers have acknowledged");
            }
        }
    }

    /// Whether a peer has acknowledged more than the state records. The entry that wrote the last record does not count.
    /// Otherwise an idle control plane would write for ever.
    fn is_newer_than_recorded(&self, peer: PeerId, last: LogPosition) -> bool {
        let recorded = self.replica.read(|state| state.acknowledged(peer));
        last.term > recorded.term || last.index > recorded.index + 1
    }

    /// Stops this peer if its state differs from the leader's, after writing the differences to a file.
    async fn stop_when_different(self: Arc<Self>) {
        let mut differs = self.comparison.differs();
        let Ok(Some(index)) = differs.wait_for(Option::is_some).await.map(|index| *index) else { return };
        warn!(index, "this peer's state differs from the leader's");
        let differences = self.consensus.differences(index, Instant::now() + DIFFERENCES_TIMEOUT).await;
        let path = self.data.path().join(format!("differences-{index}.txt"));
        let written = path.clone();
        let saved = tokio::task::spawn_blocking(move || durable::write(&written, differences.as_bytes()));
        let details = match saved.await {
            Ok(Ok(())) => format!("the differences are in {}", path.display()),
            Ok(Err(error)) => format!("the differences could not be saved: {error}"),
            Err(error) => format!("the differences could not be saved: {error}"),
        };
        self.fatal.report(format!(
            "after entry {index} the state of this peer differs from the leader's; {details}. Remove this peer from the \
             control plane, and let it join again as a new peer with an empty data directory"
        ));
    }

    /// Waits for any reason why this peer must stop.
    async fn watch_for_stop(self: Arc<Self>) {
        let stopped = tokio::select! {
            biased;
            failure = self.fatal.failed() => self.why_it_failed(&failure),
            why = self.reported_lost_entries() => Stopped::Forgot(why),
            why = self.reported_removal() => Stopped::Removed(why),
            () = self.removed_from_membership() => Stopped::Removed(format!(
                "peer {} was removed from the control plane",
                self.identity.peer
            )),
        };
        warn!(?stopped, "this peer stops");
        self.stopped.send_replace(Some(stopped));
    }

    /// Returns once another peer has reported that this one lacks entries that it had acknowledged. One peer is enough,
    /// because the record is part of the replicated state.
    async fn reported_lost_entries(&self) -> String {
        let mut forgot = self.forgot.clone();
        let what = forgot.wait_for(Option::is_some).await.ok().and_then(|what| what.clone());
        let Some(what) = what else { return std::future::pending().await };
        format!(
            "the data directory of this peer is an older copy: {what}. The peer must not continue with it. Remove it from the control plane \
             (`rscaler peers remove {}`), and let it join again with an empty data directory and a new join token",
            self.identity.name
        )
    }

    /// Waits until this peer must accept the reports that it was removed, and returns the reason.
    ///
    /// A peer that has worked with a majority for a while needs reports from more than half of the other peers, because a single peer may
    /// have been recovered by mistake while it was cut off. A peer that has just started accepts the report of any one peer. Most peers
    /// may have been down while a survivor was recovered, and there must not be two control planes.
    async fn reported_removal(&self) -> String {
        let mut decides_since = None;
        let mut is_settled = false;
        let mut warned_of = BTreeSet::new();
        loop {
            let by = self.removed.borrow().clone();
            let names = by.iter().map(|peer| format!("peer {peer}")).collect::<Vec<_>>().join(", ");
            let others = self.consensus.member_ids().len().saturating_sub(1);
            if self.consensus.can_decide() {
                let since = *decides_since.get_or_insert_with(Instant::now);
                is_settled |= by.is_empty() && since.elapsed() >= SETTLED_AFTER;
            } else {
                decides_since = None;
            }
            if by.len() * 2 > others {
                return format!(
                    "this peer was removed from the control plane, according to most others: {names}"
                );
            }
            if !by.is_empty() && !is_settled {
                return format!(
                    "this peer was removed from the control plane, according to {names}. If that peer was recovered by mistake while others \
                     were still running, stop it and start this peer again: no data was lost here"
                );
            }
            if by != warned_of {
                if !by.is_empty() {
                    warn!(
                        by = names,
                        "another peer says that this one was removed, but most others do not. If it was recovered on its own, it is now a \
                         separate control plane: stop it before this peer restarts"
                    );
                }
                warned_of = by;
            }
            wakeups::next(CHECK_INTERVAL).await;
        }
    }

    /// Decides whether a failure was caused by a full disk. It also checks the free space, because sled panics when the disk is full
    /// instead of reporting it.
    fn why_it_failed(&self, failure: &Failure) -> Stopped {
        let is_disk_full = failure.is_disk_full
            || free_bytes(self.data.path()).is_ok_and(|free| free < SpaceWatch::START_BYTES);
        if is_disk_full {
            Stopped::DiskFull(failure.reason.to_string())
        } else {
            Stopped::Failed(failure.reason.to_string())
        }
    }

    /// Returns once this peer has been admitted, then removed from the state, and Raft's membership no longer has it.
    async fn removed_from_membership(&self) {
        let peer = self.identity.peer;
        loop {
            wakeups::next(CHECK_INTERVAL).await;
            let removed = self.replica.read(|state| state.last_peer() >= peer && state.peer(peer).is_none());
            if removed && !self.consensus.member_ids().contains(&peer) {
                return;
            }
        }
    }
}

impl Logs for LoopContext {
    fn last(&self) -> LogPosition {
        self.wal.state().last.unwrap_or_default()
    }

    /// The leader knows the exact entry. The record in the state may be about a second old.
    fn acknowledged(&self) -> BTreeMap<PeerId, LogPosition> {
        let mut acknowledged: BTreeMap<_, _> = self
            .replica
            .read(|state| state.peers().map(|(peer, _)| (peer, state.acknowledged(peer))).collect());
        for (peer, last) in self.consensus.acknowledged() {
            let known = acknowledged.entry(peer).or_default();
            *known = last.max(*known);
        }
        acknowledged
    }
}

/// Updates the known keys from the state applied here. `raft` are the members that Raft still needs, even if the state
/// no longer has them.
pub(super) fn follow_state(known: &KnownPeers, replica: &SharedState, raft: &BTreeSet<PeerId>) {
    let (members, last) =
        replica.read(|state| (state.peers().map(|(id, peer)| (id, peer.key)).collect(), state.last_peer()));
    known.update(|before| before.follow(members, last, raft));
}

/// Returns when the table of peers may have changed.
pub(super) async fn peers_change(committed: &mut broadcast::Receiver<Committed>) {
    loop {
        match committed.recv().await {
            Ok(change) => {
                if change.notices.iter().any(|notice| matches!(notice, Notice::Peer(_) | Notice::Everything))
                {
                    return;
                }
            }
            Err(_) => return,
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, clippy::disallowed_methods)]
    use super::*;
    use crate::engine::store;
    use crate::engine::store::{BlockKey, ExportedPart, SnapshotHandle};
    use crate::peer::{Peer, PeerConfig};
    use rscaler_model::PeerRole;
    use rscaler_series::{Agg, Limits, Query, Selector};
    use rscaler_test_support::wait::eventually;

    const DEADLINE: Duration = Duration::from_secs(30);

    fn config(dir: &tempfile::TempDir, name: &str) -> PeerConfig {
        PeerConfig::new(dir.path(), name, "127.0.0.1:0", "http://127.0.0.1:1")
    }

    fn blocks(peer: &Peer) -> usize {
        peer.replica().read(|state| state.series().status().blocks)
    }

    fn blocks_in(snapshot: &SnapshotHandle) -> Result<Vec<(BlockKey, Arc<[u8]>)>, store::Error> {
        let listed = snapshot.export().filter_map(|part| match part {
            Ok(ExportedPart::Block { key, bytes }) => Some(Ok((key, bytes))),
            Ok(ExportedPart::Section { .. }) => None,
            Err(error) => Some(Err(error)),
        });
        listed.collect()
    }

    async fn fill(peer: &Peer) {
        for command in crate::engine::consensus::blocks_worth_of_samples() {
            submit(&peer.consensus, None, command, Instant::now() + TIMEOUT).await.unwrap().unwrap();
        }
        eventually("blocks", DEADLINE, || blocks(peer) > 2).await;
    }

    async fn join(first: &Peer, dir: &tempfile::TempDir) -> Peer {
        let token = first.create_join_token(Duration::from_secs(600), PeerRole::Voter).await.unwrap();
        Peer::join(config(dir, "p2"), &token, first.addr()).await.unwrap()
    }

    fn samples(peer: &Peer) -> Result<usize, rscaler_series::Error> {
        let selector = Selector { counter: "load".to_string(), ..Selector::default() };
        let query = Query { selector, from: 0, to: 1 << 46, step: None, agg: Agg::Last, across: None };
        let plan = peer.replica().read(|state| state.series().plan(&query, &Limits::default()))?;
        Ok(rscaler_series::execute(&plan, peer.blocks())?.rows.iter().map(|row| row.points.len()).sum())
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_lone_peer_gives_up_damaged_blocks_so_that_another_can_join() {
        let dirs = [(); 2].map(|()| tempfile::tempdir().unwrap());
        let first = Peer::bootstrap(config(&dirs[0], "p1")).await.unwrap();
        fill(&first).await;
        let all = samples(&first).unwrap();
        let id = first.backups().snapshot().await.unwrap().manifest().id();
        // Without the log, the other peer needs the blocks.
        first.consensus.purge_log(id - 1).await;
        first.blocks().damage_all();
        let second = join(&first, &dirs[1]).await;
        for peer in [&second, &first] {
            eventually("the samples that are left", DEADLINE, || {
                samples(peer).is_ok_and(|left| (1..all).contains(&left))
            })
            .await;
        }
        assert!(first.blocks().damage_found().lost > 0);
        assert!(blocks_in(&first.backups().snapshot().await.unwrap()).is_ok());
        eventually("the other peer to count", DEADLINE, || !first.consensus.is_alone()).await;
        second.shutdown(Duration::from_secs(1)).await;
        first.shutdown(Duration::from_secs(1)).await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_damaged_block_and_those_beside_it_are_fetched_again_from_another_peer() {
        let dirs = [(); 2].map(|()| tempfile::tempdir().unwrap());
        let first = Peer::bootstrap(config(&dirs[0], "p1")).await.unwrap();
        let second = join(&first, &dirs[1]).await;
        fill(&first).await;
        eventually("blocks on both", DEADLINE, || blocks(&first) > 2 && blocks(&first) == blocks(&second))
            .await;
        let snapshot = second.backups().snapshot().await.unwrap();
        let listed = blocks_in(&snapshot).unwrap();
        let key = listed[0].0;
        let segment = second.blocks().segment_of(&listed[0].0);
        second.blocks().damage_all();
        assert!(second.blocks().damaged_in(segment).await.len() > 1);
        assert!(second.blocks().get(&key).is_err());
        // The others are not read here, which would report them.
        let deadline = Instant::now() + Duration::from_secs(30);
        while !second.blocks().damaged_in(segment).await.is_empty() {
            assert!(Instant::now() < deadline, "not all blocks were replaced");
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        assert_eq!(second.blocks().get(&key).unwrap().as_ref(), Some(&listed[0].1));
        eventually("the repairs to be counted", DEADLINE, || second.blocks().damage_found().replaced > 1)
            .await;
        assert_eq!([&first, &second].map(|peer| peer.blocks().damage_found().reads > 0), [false, true]);
        // Held until here, so that none of its blocks was deleted.
        drop(snapshot);
        second.shutdown(Duration::from_secs(1)).await;
        first.shutdown(Duration::from_secs(1)).await;
    }
}
