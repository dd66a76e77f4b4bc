//! Sends the leader's heartbeats, and runs openraft's timer only while no leader is heard.
//!
//! That timer fires five times for each heartbeat, on every peer. All that it does is to send heartbeats and to start elections. It
//! has no part in what Raft guarantees, which depends only on the real time.

use std::sync::Arc;

use tokio::time::sleep;

use super::engine::RaftEngine;
use super::timers::Timers;

/// Runs until it is dropped, or Raft stops.
pub(super) async fn run(consensus: Arc<RaftEngine>, timers: Timers) {
    let raft = &consensus.raft;
    let mut leadership = consensus.leadership.subscribe();
    loop {
        if raft.is_leader() {
            raft.runtime_config().tick(false);
            if raft.trigger().heartbeat().await.is_err() {
                return;
            }
            sleep(timers.heartbeat).await;
            continue;
        }
        tokio::select! {
            biased;
            _ = leadership.changed() => {}
            () = consensus.leader_heard.notified() => raft.runtime_config().tick(false),
            // No election begins before the leader's lease is over, which lasts that long.
            () = sleep(timers.election_max) => raft.runtime_config().tick(true),
        }
    }
}
