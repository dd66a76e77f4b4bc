//! Replaces damaged blocks of samples on this peer by copies from other peers. If no other peer has any data, the damaged
//! blocks are deleted.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep};
use tracing::{error, info, warn};

use crate::engine::consensus::engine::RaftEngine;
use crate::engine::network::client::{CallError, Lane};
use crate::engine::store::{self, BlockKey};
use rscaler_model::PeerId;
use rscaler_series::BlockId;

/// The shortest time between two complete reads of a segment. Without this limit, a segment whose blocks no other peer has
/// would be read again and again.
const CHECK_EVERY: Duration = Duration::from_secs(600);
/// Raft is asked for a snapshot repeatedly, with this pause in between, because it ignores the request while a checkpoint is being
/// written. `ASKED_MAX` limits the number of requests.
const ASK_EVERY: Duration = Duration::from_secs(1);
const ASKED_MAX: u32 = 60;

/// Why a damaged block could not be replaced. If several peers were asked, this is the error from the last peer.
#[derive(Debug, thiserror::Error)]
enum RepairError {
    #[error("there are no other peers")]
    NoOtherPeers,
    #[error("peer {peer}: {error}")]
    Fetch { peer: PeerId, error: CallError },
    #[error("peer {0} has a different block with this id")]
    DifferentBlock(PeerId),
    #[error("{}", .0.chain())]
    Store(store::Error),
}

/// Replaces each damaged block that is found. Also checks and replaces the other blocks in the same segment, because damage is seldom
/// limited to one block. Runs until it is dropped.
pub(crate) async fn run(consensus: Arc<RaftEngine>) {
    let blocks = consensus.snapshots.blocks();
    let mut checked: BTreeMap<Option<u32>, Instant> = BTreeMap::new();
    loop {
        let found = blocks.damaged().await;
        let mut damaged = BTreeSet::from([found]);
        checked.retain(|_, at| at.elapsed() < CHECK_EVERY);
        // If no other peer has data, all segments are checked at once. Only this peer can make backups then, and otherwise each damaged
        // segment would make one more backup fail.
        let is_alone = consensus.is_alone();
        let segment = if is_alone { None } else { blocks.segment_of(&found) };
        if (is_alone || segment.is_some()) && !checked.contains_key(&segment) {
            checked.insert(segment, Instant::now());
            damaged.extend(blocks.damaged_in(segment).await);
        }
        let mut has_given_up = false;
        for key in damaged {
            if consensus.is_alone() {
                give_up(&consensus, key).await;
                has_given_up = true;
                continue;
            }
            match repair(&consensus, key).await {
                Ok(from) => {
                    info!(block = ?key, %from, "replaced a damaged block of samples")
                }
                Err(error) => {
                    let reason = error.to_string();
                    warn!(block = ?key, reason, "a block of samples is damaged, and no other peer could replace it")
                }
            }
        }
        if has_given_up {
            replace_snapshot(&consensus).await;
        }
    }
}

/// Asks the other peers for a copy of the block, one after the other. Peers seal and merge blocks at different times, so some of them may
/// not have this block.
async fn repair(consensus: &RaftEngine, key: BlockKey) -> Result<PeerId, RepairError> {
    let mut others = consensus.member_ids();
    others.remove(&consensus.local);
    let mut reason = RepairError::NoOtherPeers;
    for other in others {
        let Some(link) = consensus.link(other, Lane::Bulk) else { continue };
        let bytes = match consensus.snapshots.fetch_block(&link, key).await {
            Ok(bytes) => bytes,
            Err(error) => {
                reason = RepairError::Fetch { peer: other, error };
                continue;
            }
        };
        match consensus.snapshots.blocks().repair(key, bytes).await {
            Ok(true) => return Ok(other),
            Ok(false) => reason = RepairError::DifferentBlock(other),
            Err(error) => return Err(RepairError::Store(error)),
        }
    }
    Err(reason)
}

/// Deletes a damaged block of which no copy exists. If the block stayed, then until its retention ends every backup would fail, every
/// query that reads it would fail, and no peer could join.
async fn give_up(consensus: &RaftEngine, key: BlockKey) {
    let Ok(id) = BlockId::from_key(&key.0) else { return };
    // A block that was merged or has expired is deleted anyway, and no samples are lost with it.
    if !consensus.replica.read(|state| state.series().is_in_use(&id)) {
        return;
    }
    // Deletes the block from the storage before it is removed from the state, because a new block with the same id may be made as soon as
    // the state no longer lists it.
    if matches!(consensus.snapshots.blocks().give_up(key).await, Ok(true)) {
        consensus.replica.with_state_mut(|state| state.series_mut().forget(&id));
        error!(block = %id, "a block of samples is damaged, and no other peer has it: its samples are lost");
    }
}

/// Makes Raft create a new snapshot, because the current one, which a joining peer would get, still lists the deleted
/// blocks.
async fn replace_snapshot(consensus: &RaftEngine) {
    let old = consensus.snapshots.current_id();
    for _ in 0..ASKED_MAX {
        if old.is_none() || consensus.snapshots.current_id() != old {
            return;
        }
        consensus.trigger_snapshot().await;
        sleep(ASK_EVERY).await;
    }
}
