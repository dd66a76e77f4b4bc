//! Waits until a drained peer has no more work, so that it can be stopped or removed.

use std::fmt;
use std::time::{Duration, Instant};

use rscaler_client::Client;
use rscaler_types::{Peer, PeerRole};

use crate::failure::Failure;
use crate::output::{cell, counted};

/// How often the peer is checked.
const POLL_INTERVAL: Duration = Duration::from_millis(300);
/// The least time between two messages about the work that is left.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(2);

/// The work that a peer still has.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct RemainingWork {
    tasks: u64,
    nodes: u64,
    leads: bool,
}

impl RemainingWork {
    /// A peer that is not alive has no work.
    fn of(peer: &Peer) -> RemainingWork {
        if !peer.alive {
            return RemainingWork { tasks: 0, nodes: 0, leads: false };
        }
        RemainingWork { tasks: peer.tasks, nodes: peer.nodes, leads: peer.role == PeerRole::Leader }
    }

    fn is_empty(self) -> bool {
        self == RemainingWork { tasks: 0, nodes: 0, leads: false }
    }
}

impl fmt::Display for RemainingWork {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let parts = [
            (self.tasks > 0).then(|| format!("runs {}", counted(self.tasks as usize, "task"))),
            (self.nodes > 0).then(|| format!("monitors {}", counted(self.nodes as usize, "host"))),
            self.leads.then(|| "leads".to_string()),
        ];
        let parts: Vec<String> = parts.into_iter().flatten().collect();
        f.write_str(&parts.join(", "))
    }
}

/// Waits until a drained peer has no work left, and prints meanwhile what it still has. Returns false after `limit`.
pub(crate) async fn wait(client: &Client, id: u64, limit: Duration) -> Result<bool, Failure> {
    let began = Instant::now();
    let mut last_printed: Option<(RemainingWork, Instant)> = None;
    loop {
        let peers = client.peers().await?;
        let Some(peer) = peers.iter().find(|peer| peer.id == id) else {
            // Somebody else has removed the peer.
            return Ok(true);
        };
        let name = cell(&peer.name);
        let left = RemainingWork::of(peer);
        if left.is_empty() {
            let how = if peer.alive { "has nothing to do any more" } else { "is not alive" };
            eprintln!("{name} {how}");
            return Ok(true);
        }
        if began.elapsed() >= limit {
            eprintln!("{name} still {left}");
            return Ok(false);
        }
        if last_printed.is_none_or(|(before, at)| before != left && at.elapsed() >= PROGRESS_INTERVAL) {
            eprintln!("{name} still {left}");
            last_printed = Some((left, Instant::now()));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plane::peers::tests::peer as live;

    #[test]
    fn remaining_work_is_described_in_words_and_a_dead_peer_has_none() {
        let peer = |alive, tasks, role| RemainingWork::of(&Peer { alive, tasks, nodes: 1, role, ..live(1) });
        assert_eq!(peer(true, 2, PeerRole::Leader).to_string(), "runs 2 tasks, monitors 1 host, leads");
        assert_eq!(peer(true, 0, PeerRole::Voter).to_string(), "monitors 1 host");
        assert!(!peer(true, 0, PeerRole::Voter).is_empty() && peer(false, 2, PeerRole::Voter).is_empty());
    }
}
