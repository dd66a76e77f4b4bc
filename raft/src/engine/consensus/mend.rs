//! Replaces damaged blocks of samples on this peer by copies from other peers. A peer that is alone gives them up.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;
use tracing::{error, info, warn};

use super::engine::RaftEngine;
use crate::model::PeerId;
use crate::network::client::Lane;
use crate::store::BlockKey;

/// How often a segment is read completely, at most. Its damage stays if no other peer has the blocks.
const CHECK_EVERY: Duration = Duration::from_secs(600);

/// Replaces each damaged block that is found, and the others in its segment, since damage seldom ends at a block. Runs until it
/// is dropped.
pub(super) async fn run(consensus: Arc<RaftEngine>) {
    let blocks = consensus.snapshots.blocks();
    let mut checked: BTreeMap<u32, Instant> = BTreeMap::new();
    loop {
        let found = blocks.damaged().await;
        let mut damaged = BTreeSet::from([found]);
        checked.retain(|_, at| at.elapsed() < CHECK_EVERY);
        if let Some(segment) = blocks.segment_of(&found).filter(|segment| !checked.contains_key(segment)) {
            checked.insert(segment, Instant::now());
            damaged.extend(blocks.damaged_in(segment).await);
        }
        if consensus.member_ids() == BTreeSet::from([consensus.local]) {
            give_up(&consensus, damaged).await;
            continue;
        }
        for key in damaged {
            match mend(&consensus, key).await {
                Ok(from) => info!(block = ?key, %from, "replaced a damaged block of samples"),
                Err(reason) => {
                    warn!(block = ?key, reason, "a block of samples is damaged, and no other peer could replace it")
                }
            }
        }
    }
}

/// Nothing can bring these blocks back. If they stayed, they would fail every backup and every query that touches them, and no peer
/// could join, until their retention ends.
async fn give_up(consensus: &RaftEngine, damaged: BTreeSet<BlockKey>) {
    let mut has_lost = false;
    for key in damaged {
        // The storage comes first: once the state has forgotten a block, another one with its id may be made.
        let Ok(Some(id)) = consensus.snapshots.blocks().give_up(key).await else { continue };
        consensus.replica.with_state_mut(|state| state.series_mut().forget(&id));
        error!(block = %id, "a block of samples is damaged, and this peer is alone: its samples are lost");
        has_lost = true;
    }
    if has_lost {
        // The current snapshot still lists them.
        consensus.trigger_snapshot().await;
    }
}

/// Asks one peer after the other. Peers seal and merge blocks at different times, so some of them may not have this
/// block.
async fn mend(consensus: &RaftEngine, key: BlockKey) -> Result<PeerId, String> {
    let mut others = consensus.member_ids();
    others.remove(&consensus.local);
    let mut reason = "there are no other peers".to_string();
    for other in others {
        let Some(link) = consensus.link(other, Lane::Bulk) else { continue };
        let bytes = match consensus.snapshots.fetch_block(&link, key).await {
            Ok(bytes) => bytes,
            Err(error) => {
                reason = format!("peer {other}: {error}");
                continue;
            }
        };
        match consensus.snapshots.blocks().mend(key, bytes).await {
            Ok(true) => return Ok(other),
            Ok(false) => reason = format!("peer {other} has a different block with this id"),
            Err(error) => return Err(error.chain()),
        }
    }
    Err(reason)
}
