//! How far each member of the Raft group has replicated and applied the log. Each peer regularly asks the others. The
//! leader also knows how much it has replicated to each peer, even to one that does not answer, so the other peers ask
//! the leader.

use std::collections::BTreeMap;
use std::time::Duration;

use openraft::async_runtime::WatchReceiver;
use tokio::time::Instant;
use tracing::debug;

use super::convert::to_position;
use super::engine::RaftEngine;
use super::wire::{AskProgress, Progress};
use crate::engine::network::client::Lane;
use crate::engine::network::frame::GROUP;
use crate::engine::network::message::{AskKeys, AskPeers};
use rscaler_handle::Member;
use rscaler_model::secrets::SecretBytes;
use rscaler_model::{LogPosition, Neighbour, PeerId};

/// How long to wait for the leader's answer before using only what this peer knows.
const LEADER_TIMEOUT: Duration = Duration::from_millis(500);

/// The members of the Raft group as this peer knows them, with the progress that the leader reports.
pub(super) async fn members(consensus: &RaftEngine) -> Vec<Member> {
    let asked = ask_leader(consensus).await;
    let metrics = consensus.metrics();
    // Use the committed membership, since a change in progress may still fail.
    let membership = metrics.committed_membership_config.membership();
    let configs = membership.get_joint_config();
    let mut members = Vec::new();
    for (id, node) in membership.nodes() {
        let peer = PeerId(*id);
        let known_here = consensus.progress_of(peer);
        // The leader's report is used for the other peers. This peer knows its own progress best.
        let reported = asked.iter().find(|progress| progress.peer == peer && peer != consensus.local);
        let Progress { answers, last_log, applied, .. } = reported.copied().unwrap_or(known_here);
        members.push(Member {
            peer,
            addr: node.addr.clone(),
            voter: !configs.is_empty() && configs.iter().all(|voters| voters.contains(id)),
            is_counted: configs.iter().any(|voters| voters.contains(id)),
            answers,
            last_log,
            applied,
            refuses: consensus.refusal_of(peer),
        });
    }
    members
}

/// Asks the leader for the progress of all members. Returns nothing if this peer is the leader, or if the leader does
/// not answer soon.
async fn ask_leader(consensus: &RaftEngine) -> Vec<Progress> {
    let leader = consensus.leadership.borrow().leader;
    let Some(leader) = leader.filter(|leader| *leader != consensus.local) else { return Vec::new() };
    let Some(link) = consensus.link(leader, Lane::Control) else { return Vec::new() };
    link.call(GROUP, &AskProgress {}, Instant::now() + LEADER_TIMEOUT).await.unwrap_or_else(|error| {
        debug!(%leader, %error, "the leader did not report the progress of the members");
        Vec::new()
    })
}

impl RaftEngine {
    /// Asks the peers in this peer's state which peers belong to the control plane. If the state is still empty, it asks the peers that
    /// this peer learned of when it joined.
    pub async fn ask_who_belongs(&self, deadline: Instant) -> Vec<Neighbour> {
        let mut asked: Vec<PeerId> = self.replica.read(|state| state.peers().map(|(id, _)| id).collect());
        if asked.is_empty() {
            asked = self.seeds.keys().copied().collect();
        }
        let answers = asked.into_iter().filter(|peer| *peer != self.local).map(|peer| async move {
            let link = self.link(peer, Lane::Control)?;
            link.call(GROUP, &AskPeers {}, deadline).await.ok()
        });
        futures::future::join_all(answers).await.into_iter().flatten().flatten().collect()
    }

    /// Asks another peer for its keyring, encoded. `None` if it does not answer or refuses.
    pub async fn ask_keys(&self, peer: PeerId, deadline: Instant) -> Option<SecretBytes> {
        self.link(peer, Lane::Control)?.call(GROUP, &AskKeys {}, deadline).await.ok()
    }

    /// The progress of all members. `None` if this peer does not lead.
    pub(super) fn progress_as_leader(&self) -> Option<Vec<Progress>> {
        if !self.leadership.borrow().is_local() {
            return None;
        }
        let metrics = self.metrics();
        let members = metrics.membership_config.membership().nodes();
        Some(members.map(|(id, _)| self.progress_of(PeerId(*id))).collect())
    }

    /// Returns the last committed entry that each member has on its disk. The map is empty if this peer does not lead. The leader's own
    /// log also counts only as far as it is synced, which may happen after the others have acknowledged an entry.
    pub fn acknowledged(&self) -> BTreeMap<PeerId, LogPosition> {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        let (Some(committed), Some(all)) = (&metrics.local_committed, &metrics.replication) else {
            return BTreeMap::new();
        };
        // Counts entries only up to the committed one, because another leader could still remove later ones.
        let committed = to_position(*committed);
        all.iter()
            .filter_map(|(peer, id)| Some((PeerId(*peer), to_position((*id)?).min(committed))))
            .collect()
    }

    /// Returns the highest index that every peer has on its disk, as recorded in the state. The record may be some seconds old.
    pub fn acknowledged_by_all(&self) -> u64 {
        self.replica
            .read(|state| state.peers().map(|(peer, _)| state.acknowledged(peer).index).min().unwrap_or(0))
    }

    /// The progress of a member, as this peer knows it.
    fn progress_of(&self, peer: PeerId) -> Progress {
        let metrics = self.metrics();
        if peer == self.local {
            let applied = Some(self.replica.applied());
            return Progress { peer, answers: true, last_log: metrics.last_log_index, applied };
        }
        let brought = metrics.replication.as_ref().and_then(|all| all.get(&peer.0).cloned().flatten());
        let brought = brought.map(|id| id.index());
        let statuses = self.statuses.lock();
        match statuses.get(&peer).filter(|status| status.is_alive()).map(|status| &status.pong) {
            Some(pong) => Progress {
                peer,
                answers: true,
                last_log: brought.max(Some(pong.last_log)),
                applied: Some(pong.applied),
            },
            None => Progress { peer, answers: false, last_log: brought, applied: None },
        }
    }
}
