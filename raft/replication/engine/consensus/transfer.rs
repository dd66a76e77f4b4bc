//! Transfers snapshots. The leader offers the manifest, and the receiver fetches the parts that it does not have. Each
//! part is checked when it arrives. Only a few parts are requested at a time, so memory use is limited, no matter how
//! large the snapshot is. If the transfer breaks, the parts that have arrived are kept.

use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;
use tracing::{debug, info};

use super::convert::RaftVote;
use super::types::TypeConfig;
use super::wire::Vote;
use crate::engine::network::client::{CallError, Link};
use crate::engine::network::frame::{GROUP, Kind};
use crate::engine::network::message::{Blob, Failure, FailureCode, Request};
use crate::engine::store::{BlockKey, Blocks, Error as StoreError, Manifest, SnapshotHandle, Store, Wanted};

/// The type in which openraft passes snapshots between the state machine and the network.
pub(super) type SnapshotData = SnapshotHandle;
pub(super) type SnapshotOf = openraft::type_config::alias::SnapshotOf<TypeConfig, SnapshotData>;

/// A request uses this snapshot id to ask for a block that belongs to no particular snapshot. A real snapshot has at least one entry, so
/// its id is never 0.
const OF_NONE: u64 = 0;
const PARTS_UNDER_WAY_MAX: usize = 8;
const PARTS_LISTED_MAX: usize = 256;
const PART_TIMEOUT: Duration = Duration::from_secs(15);
/// How long a peer may take to create a snapshot for another one.
pub(super) const MAKE_TIMEOUT: Duration = Duration::from_secs(30);
/// Snapshots are received at no more than this many bytes per millisecond (about 64 MiB a second), to leave capacity for other work.
const BYTES_PER_MS_MAX: u64 = 64 << 10;
/// A damaged part is requested again, at most this many times in one transfer. After that the transfer fails.
const DAMAGED_MAX: u32 = 16;

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct SnapshotOffer {
    pub(super) vote: Vote,
    /// The encoded [`Manifest`].
    pub(super) manifest: Blob,
}

impl Request for SnapshotOffer {
    const KIND: Kind = Kind::SnapshotOffer;
    /// The receiver's vote. Sent when the snapshot is installed, or at once if the receiver's vote is higher.
    type Answer = Vote;
}

/// Asks for a part of a snapshot.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct SnapshotPart {
    /// [`Manifest::id`]. [`OF_NONE`] asks for a block independent of any snapshot.
    pub(super) id: u64,
    pub(super) part: Part,
}

/// A part of a snapshot. The order of the variants is part of the format, so add new ones only at the end.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) enum Part {
    /// A section of its rows.
    Rows { offset: u64, len: u32 },
    /// A block of samples.
    Block([u8; BlockKey::BYTES]),
}

impl Request for SnapshotPart {
    const KIND: Kind = Kind::SnapshotPart;
    type Answer = Blob;
}

/// Asks for the manifest of a snapshot to start from.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct SnapshotRequest {
    /// The snapshot must contain the entry at this index, because the log of the requesting peer begins after it.
    pub(super) index: u64,
}

impl Request for SnapshotRequest {
    const KIND: Kind = Kind::SnapshotRequest;
    /// The encoded [`Manifest`].
    type Answer = Blob;
}

/// Why a snapshot could not be received.
#[derive(Debug, thiserror::Error)]
pub enum ReceiveError {
    /// The other peer can't be reached, or no longer has the snapshot.
    #[error("the other peer did not send the snapshot")]
    Call(#[from] CallError),
    /// The received data is not usable or can't be stored.
    #[error("the snapshot could not be stored")]
    Store(#[from] StoreError),
    /// The received manifest can't be decoded.
    #[error("the snapshot's manifest can't be read")]
    Format(#[from] rscaler_codec::Error),
}

/// Sends snapshots to other peers, and receives theirs.
pub struct Snapshots {
    store: Store,
}

impl Snapshots {
    /// Uses the snapshots of `store`.
    pub fn new(store: Store) -> Arc<Snapshots> {
        Arc::new(Snapshots { store })
    }

    /// Offers a snapshot and waits until it is installed. The snapshot is kept for the receiver until then.
    pub(super) async fn send(
        &self,
        link: &Link,
        vote: RaftVote,
        snapshot: SnapshotOf,
        deadline: Instant,
    ) -> Result<RaftVote, CallError> {
        let manifest = Blob(snapshot.snapshot.manifest().encode()?.into());
        let offer = SnapshotOffer { vote: vote.into(), manifest };
        let answer = link.call(GROUP, &offer, deadline).await;
        debug!(?answer, "the offer of a snapshot has ended");
        drop(snapshot);
        answer.map(RaftVote::from)
    }

    /// Reads a part for another peer.
    pub(super) async fn part(&self, request: SnapshotPart) -> Result<Blob, Failure> {
        let snapshot = match request.id {
            OF_NONE => None,
            id => Some(self.store.snapshot(id).ok_or_else(|| {
                Failure::new(FailureCode::Unavailable, format!("there is no snapshot {id} any more"))
            })?),
        };
        let blocks = self.store.blocks().clone();
        let read = self.store.blocking(move || match (request.part, snapshot) {
            (Part::Block(key), None) => blocks.get(&BlockKey(key)),
            (Part::Block(key), Some(snapshot)) => snapshot.read_block(&BlockKey(key)),
            (Part::Rows { offset, len }, Some(snapshot)) => {
                snapshot.read_rows(offset, len as usize).map(|rows| Some(rows.into()))
            }
            (Part::Rows { .. }, None) => Err(StoreError::Refused("only a snapshot has rows".to_string())),
        });
        match read.await {
            Ok(Ok(Some(bytes))) => Ok(Blob(bytes)),
            Ok(Ok(None)) => Err(Failure::new(FailureCode::Unavailable, "there is no such block any more")),
            Ok(Err(error)) => Err(Failure::new(FailureCode::Refused, error.to_string())),
            Err(_) => Err(Failure::new(FailureCode::Unavailable, "this peer is stopping")),
        }
    }

    pub(super) fn blocks(&self) -> &Blocks {
        self.store.blocks()
    }

    /// Asks the peer at the other end of `link` for a block, independent of any snapshot.
    pub(super) async fn fetch_block(&self, link: &Link, key: BlockKey) -> Result<Arc<[u8]>, CallError> {
        Ok(fetch(link, OF_NONE, Wanted::Block(key)).await.1?.0)
    }

    pub(super) fn current_id(&self) -> Option<u64> {
        Some(self.store.current_snapshot()?.manifest().id())
    }

    /// The manifest of the current snapshot, if it contains the entry at `index`.
    pub(super) fn manifest_with(&self, index: u64) -> Option<Result<Blob, rscaler_codec::Error>> {
        let snapshot = self.store.current_snapshot()?;
        let manifest = snapshot.manifest();
        (manifest.id() > index).then(|| Ok(Blob(manifest.encode()?.into())))
    }

    /// Fetches the missing parts of a snapshot from the peer at the other end of `link`.
    pub(super) async fn receive(&self, link: &Link, manifest: &[u8]) -> Result<SnapshotHandle, ReceiveError> {
        let manifest = Manifest::decode(manifest)?;
        let id = manifest.id();
        let begun = Instant::now();
        info!(id, from = ?link, bytes = manifest.file_bytes(), blocks = manifest.blocks, "receiving a snapshot");
        let incoming = self.store.receive(manifest).await?;
        let mut bytes = 0u64;
        let mut damaged = 0;
        loop {
            let wanted = incoming.wanted(PARTS_LISTED_MAX).await?;
            if wanted.is_empty() {
                break;
            }
            let mut parts = futures::stream::iter(wanted)
                .map(|wanted| fetch(link, id, wanted))
                .buffer_unordered(PARTS_UNDER_WAY_MAX);
            while let Some((wanted, fetched)) = parts.next().await {
                let part = fetched?;
                bytes += part.0.len() as u64;
                let accepted = match wanted {
                    Wanted::Rows { offset, .. } => incoming.accept_rows(offset, part.0.to_vec()).await,
                    Wanted::Block(key) => incoming.accept_block(key, part.0).await,
                };
                match accepted {
                    Err(StoreError::Refused(why)) if damaged < DAMAGED_MAX => {
                        damaged += 1;
                        debug!(id, why, "requesting a damaged part of a snapshot again");
                    }
                    accepted => accepted?,
                }
                tokio::time::sleep_until(begun + Duration::from_millis(bytes / BYTES_PER_MS_MAX)).await;
            }
        }
        let snapshot = incoming.finish().await?;
        info!(id, bytes, elapsed_ms = begun.elapsed().as_millis() as u64, "received a snapshot");
        Ok(snapshot)
    }

    /// Asks the peer at the other end of `link` for a snapshot that contains the entry at `index`, and fetches it.
    ///
    /// # Errors
    /// [`ReceiveError`]. Try another peer, or try again later.
    pub async fn fetch(&self, link: &Link, index: u64) -> Result<SnapshotHandle, ReceiveError> {
        let manifest =
            link.call(GROUP, &SnapshotRequest { index }, Instant::now() + MAKE_TIMEOUT * 2).await?;
        self.receive(link, &manifest.0).await
    }
}

async fn fetch(link: &Link, id: u64, wanted: Wanted) -> (Wanted, Result<Blob, CallError>) {
    let part = match wanted {
        Wanted::Rows { offset, len } => Part::Rows { offset, len },
        Wanted::Block(key) => Part::Block(key.0),
    };
    let fetched = link.call(GROUP, &SnapshotPart { id, part }, Instant::now() + PART_TIMEOUT).await;
    (wanted, fetched)
}
