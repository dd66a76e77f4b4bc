//! Waits until a drained peer has no more work, so that it can be stopped or removed.

use std::fmt;
use std::time::{Duration, Instant};

use rscaler_client::Client;
use rscaler_types::{Peer, PeerRole};

use crate::failure::Failure;
use crate::output::{cell, counted};

/// How often the peer is checked.
const LOOK_INTERVAL: Duration = Duration::from_millis(300);
/// The least time between two messages about the work that is left.
const TELL_INTERVAL: Duration = Duration::from_secs(2);

/// The work that a peer still has.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Left {
    tasks: u64,
    nodes: u64,
    leads: bool,
}

impl Left {
    /// A peer that is not alive has no work.
    fn of(peer: &Peer) -> Left {
        if !peer.alive {
            return Left { tasks: 0, nodes: 0, leads: false };
        }
        Left { tasks: peer.tasks, nodes: peer.nodes, leads: peer.role == PeerRole::Leader }
    }

    fn is_nothing(self) -> bool {
        self == Left { tasks: 0, nodes: 0, leads: false }
    }
}

impl fmt::Display for Left {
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
    let mut told: Option<(Left, Instant)> = None;
    loop {
        let peers = client.peers().await?;
        let Some(peer) = peers.iter().find(|peer| peer.id == id) else {
            // Somebody else has removed the peer.
            return Ok(true);
        };
        let name = cell(&peer.name);
        let left = Left::of(peer);
        if left.is_nothing() {
            let how = if peer.alive { "has nothing to do any more" } else { "is not alive" };
            eprintln!("{name} {how}");
            return Ok(true);
        }
        if began.elapsed() >= limit {
            eprintln!("{name} still {left}");
            return Ok(false);
        }
        if told.is_none_or(|(before, at)| before != left && at.elapsed() >= TELL_INTERVAL) {
            eprintln!("{name} still {left}");
            told = Some((left, Instant::now()));
        }
        tokio::time::sleep(LOOK_INTERVAL).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plane::peers::tests::peer as live;

    #[test]
    fn what_is_left_is_told_in_words_and_a_dead_peer_has_nothing() {
        let peer = |alive, tasks, role| Left::of(&Peer { alive, tasks, nodes: 1, role, ..live(1) });
        assert_eq!(peer(true, 2, PeerRole::Leader).to_string(), "runs 2 tasks, monitors 1 host, leads");
        assert_eq!(peer(true, 0, PeerRole::Voter).to_string(), "monitors 1 host");
        assert!(!peer(true, 0, PeerRole::Voter).is_nothing() && peer(false, 2, PeerRole::Voter).is_nothing());
    }
}
