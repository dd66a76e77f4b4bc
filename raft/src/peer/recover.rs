//! Recovers a control plane from one surviving peer after a majority of the voters is permanently lost.
//!
//! The data is opened and repaired as at a start. Then entries are appended to the survivor's own log and synced together: a membership with
//! this peer only, a request for a new key that no other peer has, and the removal of all others. The peer applies them
//! like any other entries when it starts. So after an interruption the peer is either as before or recovered. The other
//! peers are refused like any removed peer.

use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::sync::Arc;

use tokio::sync::oneshot;
use tracing::info;

use super::start::open_store;
use super::{Error, legacy};
use crate::engine::consensus::read_state;
use crate::engine::identity::{DataDir, Identity};
use crate::engine::store;
use crate::engine::store::wal::{Expected, Record, Vote, Wal};
use crate::engine::store::{Fatal, MembershipRecord, Opened, Store};
use rscaler_codec::FormatKind;
use rscaler_command::payload::Payload;
use rscaler_command::{Command, Proposal};
use rscaler_model::{Actor, LogPosition, Peer, PeerId, PeerRole, Timestamp};
use rscaler_state::State;

/// How many bytes of the log are read at a time.
const READ_BYTES_MAX: usize = 1 << 20;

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

/// Reads what a stopped peer has.
///
/// # Errors
/// [`Error`], for example if the directory does not belong to a peer, the peer is running, or its data can't be opened.
pub async fn survey(dir: &Path) -> Result<Survivor, Error> {
    let data = lock(dir)?;
    if let Some(identity) = legacy::identity(&data)? {
        let (state, last) = legacy::survey(&data, &identity).await?;
        return Ok(Survivor::new(identity, last, &state));
    }
    let stopped = StoppedPeer::open(data).await?;
    let survivor = stopped.survivor();
    stopped.close().await;
    Ok(survivor)
}

/// Makes a stopped peer the only one of its control plane. It keeps all entries that it has. Then start it as usual.
///
/// # Errors
/// Like [`survey`], and if the peer was removed from the control plane.
pub async fn recover(dir: &Path) -> Result<Survivor, Error> {
    let stopped = StoppedPeer::open(lock(dir)?).await?;
    let survivor = stopped.survivor();
    let recovered = stopped.go_on_alone(&survivor).await;
    stopped.close().await;
    recovered?;
    info!(peer = %survivor.identity.peer, last = ?survivor.last, "this peer is now the only one of its control plane");
    Ok(survivor)
}

fn nobody(dir: &Path) -> Error {
    Error::NoPeer { dir: dir.display().to_string() }
}

/// Locks the data directory of a stopped peer.
fn lock(dir: &Path) -> Result<DataDir, Error> {
    if !dir.is_dir() {
        // [`DataDir::open`] would create the directory.
        return Err(nobody(dir));
    }
    // If root wrote files here, the peer itself could not read them.
    let owner = std::fs::metadata(dir).map_or(0, |dir| dir.uid());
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
    state: State,
    last: LogPosition,
    vote: Vote,
    wal: Arc<Wal>,
    /// Kept open until the directory is unlocked.
    _store: Store,
    data: DataDir,
}

impl StoppedPeer {
    async fn open(data: DataDir) -> Result<StoppedPeer, Error> {
        legacy::convert_alone(&data).await?;
        let identity = data.identity()?.ok_or_else(|| nobody(data.path()))?;
        let (wal, opened) = open_store(&data, Expected::Log, Fatal::new()).await?;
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
            .load(|rows, blocks, applied| Ok((read_state(rows, blocks, applied)?, applied.clone())))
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
        // The others may have told it of keys whose entries it lacks.
        let alone = Command::GoOnAlone {
            newest_key: self.data.keyring()?.newest(),
            wall: rscaler_handle::wall_clock(),
        };
        for command in [alone, vote].into_iter().chain(others.map(Command::RemovePeer)) {
            let proposal = Proposal { request: None, origin: Actor::System.into(), command };
            records.push(Record::Normal(Payload::encode(&proposal).map_err(store::Error::from)?.0));
        }
        // Use a new term: another survivor may have different entries at the same indexes.
        let term = self.last.term.max(self.vote.term) + 1;
        let entries = (self.last.index + 1..).zip(records);
        let entries = entries.map(|(index, record)| (LogPosition { term, index }, record));
        if self.wal.state().next_index() <= self.last.index {
            // The checkpoint is ahead of the log, as after a conversion or a power failure. The log must not have a hole.
            self.wal.purge(self.last).map_err(|error| store::Error::io("writing to the log", error))?;
        }
        self.synced(|done| self.wal.save_vote(Vote { term, committed: false, peer: own.0 }, done)).await?;
        self.synced(|done| self.wal.append(entries, done)).await?;
        self.data.save_neighbours(&[])?;
        Ok(())
    }

    async fn synced(
        &self,
        write: impl FnOnce(store::wal::Completion) -> std::io::Result<()>,
    ) -> Result<(), Error> {
        let failed = |error| Error::Store(store::Error::io("writing to the log", error));
        let (done, synced) = oneshot::channel();
        write(Box::new(move |result| drop(done.send(result)))).map_err(failed)?;
        synced.await.unwrap_or_else(|error| Err(std::io::Error::other(error))).map_err(failed)
    }

    /// Drops the peer on a blocking thread, which unlocks its data directory.
    async fn close(self) {
        let _ = tokio::task::spawn_blocking(move || drop(self)).await;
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
                // The outcome was already sent to the client.
                let _ = state.apply(position.index, &proposal);
            }
        }
    }
    Ok(())
}
