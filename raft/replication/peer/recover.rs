//! Recovers a control plane from one surviving peer after a majority of the voters is permanently lost.
//!
//! The data is opened and repaired as at a start. Then entries are appended to the survivor's own log and synced together: a membership with
//! this peer only, a request for a new key that no other peer has, the removal of all others, and a pause. The peer applies them
//! like any other entries when it starts. So after an interruption the peer is either as before or recovered. The other
//! peers are refused like any removed peer.
//!
//! If the log is damaged, its readable entries after the checkpoint are copied to a new log first. The new log replaces the
//! old one only after the entries above were appended to it, because a peer that may have lost a vote must not vote together
//! with other peers.

use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::sync::Arc;

use rustix::fs::{CWD, RenameFlags, renameat_with};
use tokio::sync::oneshot;
use tracing::info;

use super::start::open_store;
use super::{Error, legacy};
use crate::engine::consensus::read_state;
use crate::engine::identity::{DataDir, Identity};
use crate::engine::store;
use crate::engine::store::wal::salvage::Remains;
use crate::engine::store::wal::{Expected, Record, Vote, Wal, WalConfig};
use crate::engine::store::{Fatal, MembershipRecord, Opened, Store, StoreConfig, files};
use rscaler_codec::FormatKind;
use rscaler_command::payload::Payload;
use rscaler_command::{Command, Proposal};
use rscaler_model::level::FEATURE_LEVEL;
use rscaler_model::{Actor, LogPosition, Peer, PeerId, PeerRole, Timestamp};
use rscaler_state::State;

/// How many bytes of the log are read at a time.
const READ_BYTES_MAX: usize = 1 << 20;
/// The folder of the log that is made from a damaged one.
const SALVAGED_LOG: &str = "log.salvaged";

/// Describes the entries after [`Survivor::last`] that a damaged log has lost.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LogDamage {
    /// The number of entries that are known to be lost.
    pub entries_lost: u64,
    /// Whether more entries may be lost, because the end of the log can't be read.
    pub is_end_lost: bool,
}

/// What a stopped peer has in its data directory.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Survivor {
    /// The identity of the peer.
    pub identity: Identity,
    /// Its last entry. Of several survivors, the one with the highest term, and then the highest index, has the most
    /// data.
    pub last: LogPosition,
    /// When the last entry was made, by the control plane's clock, accurate to about a second.
    pub at: Timestamp,
    /// The peers of the control plane that it knows of, including itself.
    pub peers: Vec<(PeerId, Peer)>,
}

impl Survivor {
    fn new(identity: Identity, last: LogPosition, state: &State) -> Survivor {
        let peers = state.peers().map(|(id, peer)| (id, Peer::clone(peer))).collect();
        Survivor { identity, last, at: state.clock().wall, peers }
    }
}

/// Reads the data directory of a stopped peer, and reports its identity, its last entry and the peers that it knows.
///
/// # Errors
/// [`Error`], for example if the directory does not belong to a peer, the peer is running, or its data can't be opened.
pub async fn survey(dir: &Path) -> Result<Survivor, Error> {
    Ok(survey_with_damage(dir).await?.0)
}

/// Works like [`survey`], and also reports which entries are lost if the log is damaged.
///
/// # Errors
/// Like [`survey`].
pub async fn survey_with_damage(dir: &Path) -> Result<(Survivor, Option<LogDamage>), Error> {
    let data = lock(dir)?;
    if let Some(identity) = legacy::identity(&data)? {
        let (state, last) = Box::pin(legacy::survey(&data, &identity)).await?;
        return Ok((Survivor::new(identity, last, &state), None));
    }
    let stopped = Box::pin(StoppedPeer::open(data)).await?;
    let found = (stopped.survivor(), stopped.damage);
    let data = stopped.close().await?;
    files::remove_dir(&data.path().join(SALVAGED_LOG))?;
    Ok(found)
}

/// Makes a stopped peer the only one of its control plane. It keeps all entries that it has, and begins paused. Then start it as usual.
///
/// # Errors
/// Like [`survey`], and if the peer was removed from the control plane.
pub async fn recover(dir: &Path) -> Result<Survivor, Error> {
    let stopped = Box::pin(StoppedPeer::open(lock(dir)?)).await?;
    let survivor = stopped.survivor();
    let recovered = stopped.go_on_alone(&survivor).await;
    let is_salvaged = stopped.damage.is_some();
    let data = stopped.close().await?;
    recovered?;
    if is_salvaged {
        use_salvaged_log(data.path(), survivor.last)?;
    }
    info!(peer = %survivor.identity.peer, last = ?survivor.last, "this peer is now the only one of its control plane");
    Ok(survivor)
}

/// Puts the salvaged log in the place of the damaged one, which is kept aside.
fn use_salvaged_log(dir: &Path, last: LogPosition) -> Result<(), store::Error> {
    let log = dir.join("log");
    let salvaged = dir.join(SALVAGED_LOG);
    let aside = dir.join(format!("log.damaged-{}-{}", last.term, last.index));
    files::create_dir(&log)?;
    if renameat_with(CWD, &salvaged, CWD, &log, RenameFlags::EXCHANGE).is_ok() {
        return files::rename(&salvaged, &aside);
    }
    // Some file systems can't swap two directories in one step, so two renames are used instead.
    files::rename(&log, &aside)?;
    files::rename(&salvaged, &log)
}

/// Opens the state without the damaged log, and makes a new log with the readable entries that follow the state.
async fn salvage(dir: &Path) -> Result<(Arc<Wal>, Store, LogDamage), Error> {
    let remains = Remains::read(&dir.join("log"))?;
    let store = match Store::open(&StoreConfig::new(dir), &remains.state(), Fatal::new())? {
        Opened::NeedsSnapshot { store, .. } if let Some(own) = store.current_snapshot() => {
            store.install(own, read_state).await?;
            store
        }
        // Continues even without a checkpoint, because the log may still have all entries from the first one on.
        Opened::Ready(store) | Opened::NeedsSnapshot { store, .. } => store,
    };
    let applied = store.load(|_, _, applied| Ok(applied.clone())).await?;
    let vote = remains.vote;
    let is_end_lost = remains.is_end_lost;
    let readable = remains.last().unwrap_or_default();
    let entries = remains.into_entries_from(applied.next_index());
    let last = entries.last().map(|(position, _)| *position).or(applied.position).ok_or_else(|| {
        Error::Recovery(
            "nothing is left of this peer's data: use another surviving peer, or restore a backup"
                .to_string(),
        )
    })?;

    files::remove_dir(&dir.join(SALVAGED_LOG))?;
    let wal = Wal::open(&WalConfig::new(dir.join(SALVAGED_LOG)), Expected::Nothing, Fatal::new())?;
    if let Some(checkpoint) = applied.position {
        wal.purge(checkpoint).map_err(log_write_error)?;
    }
    synced(|done| wal.save_vote(Vote { term: vote.term.max(readable.term), ..vote }, done)).await?;
    synced(|done| wal.append(entries, done)).await?;
    let damage = LogDamage { entries_lost: readable.index.saturating_sub(last.index), is_end_lost };
    Ok((Arc::new(wal), store, damage))
}

async fn synced(write: impl FnOnce(store::wal::Completion) -> std::io::Result<()>) -> Result<(), Error> {
    let (done, synced) = oneshot::channel();
    write(Box::new(move |result| drop(done.send(result)))).map_err(log_write_error)?;
    synced.await.unwrap_or_else(|error| Err(std::io::Error::other(error))).map_err(log_write_error)
}

fn log_write_error(error: std::io::Error) -> Error {
    Error::Store(store::Error::io("writing to the log", error))
}

fn nobody(dir: &Path) -> Error {
    Error::NoPeer { dir: dir.display().to_string() }
}

/// Locks the data directory of a stopped peer.
fn lock(dir: &Path) -> Result<DataDir, Error> {
    if !dir.is_dir() {
        // Checks this first, because [`DataDir::open`] would create the directory.
        return Err(nobody(dir));
    }
    // Refuses to run as another user than the owner. If root wrote files here, the peer itself could not read them.
    let owned = dir.join("identity").metadata().or_else(|_| dir.metadata());
    let owner = owned.map_or(0, |metadata| metadata.uid());
    if owner != rustix::process::geteuid().as_raw() {
        return Err(Error::Recovery(format!(
            "{} belongs to user {owner}: run this as that user, with `sudo -u '#{owner}' rscaler recover …`",
            dir.display()
        )));
    }
    Ok(DataDir::open(dir)?)
}

/// The data of a peer that is not running, with the whole log applied to the state.
struct StoppedPeer {
    identity: Identity,
    /// The state is boxed, because otherwise each future that passes it on would hold a copy on the stack.
    state: Box<State>,
    last: LogPosition,
    vote: Vote,
    /// Set if `wal` is the salvaged log.
    damage: Option<LogDamage>,
    wal: Arc<Wal>,
    /// Kept open until the directory is unlocked.
    _store: Store,
    data: DataDir,
}

impl StoppedPeer {
    async fn open(data: DataDir) -> Result<StoppedPeer, Error> {
        Box::pin(legacy::convert_alone(&data)).await?;
        let identity = data.identity()?.ok_or_else(|| nobody(data.path()))?;
        let has_log = files::list(&data.path().join("log"))?.iter().any(|name| name.ends_with(".wal"));
        let (wal, opened, damage) = match open_store(&data, Expected::Log, Fatal::new()).await {
            Ok((wal, opened)) => (wal, opened, None),
            Err(error) if !has_log || matches!(error, Error::Store(store::Error::Corrupt { .. })) => {
                let (wal, store, damage) = salvage(data.path()).await?;
                (wal, Opened::Ready(store), Some(damage))
            }
            Err(error) => return Err(error),
        };
        let store = match opened {
            Opened::Ready(store) => store,
            Opened::NeedsSnapshot { store, .. } if let Some(own) = store.current_snapshot() => {
                store.install(own, read_state).await?;
                store
            }
            Opened::NeedsSnapshot { reason, .. } => {
                return Err(Error::Recovery(format!(
                    "this peer has lost its state ({reason}): use another surviving peer, or restore a backup"
                )));
            }
        };
        let (mut state, applied) = store
            .load(|rows, blocks, applied| Ok((Box::new(read_state(rows, blocks, applied)?), applied.clone())))
            .await?;
        let log = Arc::clone(&wal);
        let next = applied.next_index();
        let replayed = tokio::task::spawn_blocking(move || replay(&mut state, &log, next).map(|()| state));
        let state = replayed.await.map_err(|error| Error::Recovery(error.to_string()))??;
        let held = wal.state();
        let last = held.last.max(applied.position).unwrap_or_default();
        Ok(StoppedPeer {
            identity,
            state,
            last,
            vote: held.vote.unwrap_or_default(),
            damage,
            wal,
            _store: store,
            data,
        })
    }

    fn survivor(&self) -> Survivor {
        Survivor::new(self.identity.clone(), self.last, &self.state)
    }

    async fn go_on_alone(&self, survivor: &Survivor) -> Result<(), Error> {
        let own = self.identity.peer;
        let Some(row) = self.state.peer(own) else {
            return Err(Error::Recovery(format!("peer {own} was removed from the control plane")));
        };
        let membership =
            MembershipRecord { voters: vec![[own.0].into()], peers: [(own.0, row.peer_addr.clone())].into() };
        let membership =
            rscaler_codec::encode(FormatKind::Log, 1, &membership).map_err(store::Error::from)?;
        let mut records = vec![Record::Membership(membership.into())];
        let others = survivor.peers.iter().map(|(peer, _)| *peer).filter(|peer| *peer != own);
        let vote = Command::SetPeerRole { peer: own, role: PeerRole::Voter };
        // Takes the newest key from the keyring and not from the state. This peer may have received keys from other peers without having
        // the log entries that announce them.
        let alone = Command::GoOnAlone {
            newest_key: self.data.keyring()?.newest(),
            wall: rscaler_handle::wall_clock(),
        };
        // The pause needs today's level, and this program may be the first of its version to open the data.
        let announce = Command::AnnouncePeer {
            peer: own,
            peer_addr: row.peer_addr.clone(),
            feature_level: FEATURE_LEVEL,
        };
        let pause = [announce, Command::UseLevel(FEATURE_LEVEL), Command::Pause];
        for command in [alone, vote].into_iter().chain(others.map(Command::RemovePeer)).chain(pause) {
            let proposal = Proposal { request: None, origin: Actor::System.into(), command };
            records.push(Record::Normal(Payload::encode(&proposal).map_err(store::Error::from)?.0));
        }
        // Use a new term: another survivor may have different entries at the same indexes.
        let term = self.last.term.max(self.vote.term) + 1;
        let entries = (self.last.index + 1..).zip(records);
        let entries = entries.map(|(index, record)| (LogPosition { term, index }, record));
        if self.wal.state().next_index() <= self.last.index {
            // The checkpoint is ahead of the log, as after a conversion or a power failure. Purging makes the log begin
            // after it, so that the new entries leave no hole.
            self.wal.purge(self.last).map_err(log_write_error)?;
        }
        synced(|done| self.wal.save_vote(Vote { term, committed: false, peer: own.0 }, done)).await?;
        synced(|done| self.wal.append(entries, done)).await?;
        self.data.save_neighbours(&[])?;
        Ok(())
    }

    /// Closes the log and the state on a blocking thread. The directory stays locked.
    async fn close(self) -> Result<DataDir, Error> {
        let closed = tokio::task::spawn_blocking(move || {
            let StoppedPeer { wal, _store: store, data, .. } = self;
            drop((wal, store));
            data
        });
        closed.await.map_err(|error| Error::Recovery(error.to_string()))
    }
}

/// Applies the entries of the log from `next` on.
fn replay(state: &mut State, wal: &Wal, mut next: u64) -> Result<(), Error> {
    let end = wal.state().next_index();
    while next < end {
        let records = wal
            .read(next, end, READ_BYTES_MAX)
            .map_err(|error| Error::Store(store::Error::io("reading the log", error)))?;
        let Some((last, _)) = records.last() else { break };
        next = last.index + 1;
        for (position, record) in records {
            if let Record::Normal(bytes) = record {
                let proposal: Proposal = Payload(bytes).decode().map_err(store::Error::from)?;
                // Ignores the outcome, because no client waits for it during a replay.
                let _ = state.apply(position.index, &proposal);
            }
        }
    }
    Ok(())
}
