//! Changes Raft's membership to match the replicated table of peers, one safe step at a time.
//!
//! The leader compares the two regularly. A pure function ([`next_step`]) decides what to do: a peer is added as a
//! learner, becomes a voter once it has caught up, and is removed when it is no longer in the table. A step is
//! postponed if too few of the remaining voters would answer. A leader that has to leave hands over leadership first.
//! Every step can be repeated, so a new leader simply continues.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use openraft::ChangeMembers;
use tokio::time::Instant;
use tracing::{info, warn};

use super::engine::RaftEngine;
use super::types::PeerAddress;
use rscaler_model::{PeerId, PeerRole};

const CHECK_INTERVAL: Duration = Duration::from_millis(250);
const STEP_TIMEOUT: Duration = Duration::from_secs(10);
/// A learner has caught up if it lacks at most this many entries.
const CAUGHT_UP_ENTRIES: u64 = 500;

/// One step that brings Raft's membership closer to the replicated table of peers.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Step {
    /// Completes a change that an earlier leader began.
    EndJoint,
    /// Sets the new address of a peer.
    SetAddr(PeerId, String),
    /// Adds a learner.
    Add(PeerId, String),
    /// Makes a learner a voter.
    Promote(PeerId),
    /// Makes a voter a learner.
    Demote(PeerId),
    Remove(PeerId),
    /// Hands over leadership to another voter, because this peer is to be demoted or removed, or is drained.
    HandOver(PeerId),
}

/// Why a necessary step has to wait.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub(super) enum Blocked {
    #[error("with peer {0} voting, too few voters would answer")]
    NoMajorityWith(PeerId),
    #[error("without peer {0}, too few voters would answer")]
    NoMajorityWithout(PeerId),
    #[error("peer {0} leads, and no other voter can take over")]
    LeaderHasNoSuccessor(PeerId),
}

/// The information from which the leader decides the next step.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct View {
    /// This peer, which is the leader.
    pub(super) local: PeerId,
    /// The table of peers: the intended role and the address of each.
    pub(super) wanted: BTreeMap<PeerId, (PeerRole, String)>,
    /// Drained peers. They lead only if no other peer can.
    pub(super) drained: BTreeSet<PeerId>,
    /// The members of the Raft group: whether each is a voter, and its address.
    pub(super) members: BTreeMap<PeerId, (bool, String)>,
    /// Whether a change of membership is only half complete.
    pub(super) is_joint: bool,
    /// The members that answer, with the index of their last entry.
    pub(super) alive: BTreeMap<PeerId, u64>,
    /// The leader's last entry.
    pub(super) last_log: u64,
}

impl View {
    fn voters(&self) -> BTreeSet<PeerId> {
        self.members.iter().filter(|(_, (votes, _))| *votes).map(|(peer, _)| *peer).collect()
    }

    fn is_alive(&self, peer: PeerId) -> bool {
        peer == self.local || self.alive.contains_key(&peer)
    }

    fn can_decide(&self, voters: &BTreeSet<PeerId>) -> bool {
        let alive = voters.iter().filter(|peer| self.is_alive(**peer)).count();
        alive > voters.len() / 2
    }

    fn has_caught_up(&self, peer: PeerId) -> bool {
        self.alive.get(&peer).is_some_and(|last| last + CAUGHT_UP_ENTRIES >= self.last_log)
    }

    fn is_wanted_as_voter(&self, peer: PeerId) -> bool {
        self.wanted.get(&peer).is_some_and(|(role, _)| *role == PeerRole::Voter)
    }

    /// Selects one of `voters` to take over leadership from this peer. It prefers a peer that is not drained.
    fn successor(&self, voters: &BTreeSet<PeerId>) -> Option<PeerId> {
        let able = voters.iter().copied().filter(|peer| *peer != self.local && self.has_caught_up(*peer));
        able.filter(|peer| self.is_wanted_as_voter(*peer))
            .min_by_key(|peer| (self.drained.contains(peer), *peer))
    }
}

/// Decides on the next step, if one is needed. This function has no side effects.
pub(super) fn next_step(view: &View) -> Result<Option<Step>, Blocked> {
    if view.wanted.is_empty() {
        // The control plane has not admitted its first peer yet.
        return Ok(None);
    }
    if view.is_joint {
        return Ok(Some(Step::EndJoint));
    }
    for (peer, (_, addr)) in &view.wanted {
        match view.members.get(peer) {
            None => return Ok(Some(Step::Add(*peer, addr.clone()))),
            Some((_, known)) if known != addr => return Ok(Some(Step::SetAddr(*peer, addr.clone()))),
            Some(_) => {}
        }
    }
    let voters = view.voters();
    let mut waits = None;
    for (peer, (role, _)) in &view.wanted {
        if *role == PeerRole::Voter && !voters.contains(peer) && view.has_caught_up(*peer) {
            let mut after = voters.clone();
            after.insert(*peer);
            if view.can_decide(&after) {
                return Ok(Some(Step::Promote(*peer)));
            }
            waits = Some(Blocked::NoMajorityWith(*peer));
        }
    }
    // Handle the other peers first: the leader can go only if another peer can lead.
    let (own, others): (Vec<_>, Vec<_>) = view.members.iter().partition(|(peer, _)| **peer == view.local);
    for (peer, (votes, _)) in others.into_iter().chain(own) {
        let step = match view.wanted.get(peer) {
            Some((PeerRole::Learner, _)) if *votes => Step::Demote(*peer),
            Some(_) => continue,
            None => Step::Remove(*peer),
        };
        if !*votes {
            return Ok(Some(step));
        }
        let mut after = voters.clone();
        after.remove(peer);
        if after.is_empty() || !view.can_decide(&after) {
            waits = Some(Blocked::NoMajorityWithout(*peer));
            continue;
        }
        if *peer != view.local {
            return Ok(Some(step));
        }
        match view.successor(&after) {
            Some(to) => return Ok(Some(Step::HandOver(to))),
            None => waits = Some(Blocked::LeaderHasNoSuccessor(*peer)),
        }
    }
    if view.drained.contains(&view.local)
        && let Some(to) = view.successor(&voters).filter(|to| !view.drained.contains(to))
    {
        return Ok(Some(Step::HandOver(to)));
    }
    match waits {
        Some(why) => Err(why),
        None => Ok(None),
    }
}

/// Compares and changes the membership while this peer leads. Runs until it is dropped.
pub(super) async fn run(consensus: Arc<RaftEngine>) {
    let leadership = consensus.leadership.subscribe();
    let mut logged: Option<Blocked> = None;
    loop {
        crate::engine::wakeups::next(CHECK_INTERVAL).await;
        if !leadership.borrow().is_local() {
            logged = None;
            continue;
        }
        match next_step(&view(&consensus)) {
            Ok(None) => logged = None,
            Ok(Some(_)) => {
                logged = None;
                // Don't act on an outdated table, which could bring back a removed peer.
                if !is_current(&consensus).await {
                    continue;
                }
                let Ok(Some(step)) = next_step(&view(&consensus)) else { continue };
                info!(?step, "changing the membership");
                match tokio::time::timeout(STEP_TIMEOUT, take(&consensus, &step)).await {
                    Ok(Ok(())) => {}
                    Ok(Err(error)) => {
                        warn!(?step, error = error.to_string(), "could not change the membership")
                    }
                    Err(_) => warn!(?step, "could not change the membership in time"),
                }
            }
            Err(why) => {
                if logged != Some(why) {
                    warn!(why = why.to_string(), "a change of membership waits");
                    logged = Some(why);
                }
            }
        }
    }
}

/// Whether this peer still leads and has applied everything that was committed before this call.
async fn is_current(consensus: &RaftEngine) -> bool {
    let confirmed = tokio::time::timeout(STEP_TIMEOUT, consensus.read_index_here()).await;
    let Ok(Some(index)) = confirmed else { return false };
    consensus.replica.wait_applied(index, STEP_TIMEOUT).await
}

fn view(consensus: &RaftEngine) -> View {
    let metrics = consensus.metrics();
    let membership = metrics.membership_config.membership();
    let voters: BTreeSet<u64> = membership.voter_ids().collect();
    let (wanted, drained) = consensus.replica.read(|state| {
        let drained = state.peers().map(|(id, _)| id).filter(|id| state.is_drained(*id));
        (
            state.peers().map(|(id, peer)| (id, (peer.role, peer.peer_addr.clone()))).collect(),
            drained.collect(),
        )
    });
    let alive = consensus
        .statuses()
        .into_iter()
        .filter(|(_, status)| status.is_alive())
        .map(|(peer, status)| (peer, status.pong.last_log))
        .collect();
    View {
        local: consensus.local,
        wanted,
        drained,
        members: membership
            .nodes()
            .map(|(id, node)| (PeerId(*id), (voters.contains(id), node.addr.clone())))
            .collect(),
        is_joint: membership.get_joint_config().len() > 1,
        alive,
        last_log: metrics.last_log_index.unwrap_or(0),
    }
}

fn only_id(peer: &PeerId) -> BTreeSet<u64> {
    BTreeSet::from([peer.0])
}

fn only_node(peer: &PeerId, addr: &str) -> BTreeMap<u64, PeerAddress> {
    BTreeMap::from([(peer.0, PeerAddress { addr: addr.to_string() })])
}

/// Carries out a step. An error comes from the handover or from openraft, and is only logged.
async fn take(consensus: &RaftEngine, step: &Step) -> Result<(), Box<dyn std::error::Error + Send + Sync>> {
    let (change, retain) = match step {
        Step::HandOver(to) => {
            let deadline = Instant::now() + STEP_TIMEOUT;
            return Ok(consensus.transfer_here(*to, deadline).await?);
        }
        Step::EndJoint => (ChangeMembers::AddVoterIds(BTreeSet::new()), true),
        Step::SetAddr(peer, addr) => (ChangeMembers::SetNodes(only_node(peer, addr)), true),
        Step::Add(peer, addr) => (ChangeMembers::AddNodes(only_node(peer, addr)), true),
        Step::Promote(peer) => (ChangeMembers::AddVoterIds(only_id(peer)), true),
        Step::Demote(peer) => (ChangeMembers::RemoveVoters(only_id(peer)), true),
        Step::Remove(peer) => {
            let votes =
                consensus.metrics().membership_config.membership().voter_ids().any(|voter| voter == peer.0);
            if votes {
                (ChangeMembers::RemoveVoters(only_id(peer)), false)
            } else {
                (ChangeMembers::RemoveNodes(only_id(peer)), false)
            }
        }
    };
    consensus.raft.change_membership(change, retain).await?;
    Ok(())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use proptest::prelude::*;

    use super::*;

    fn addr(peer: u64) -> String {
        format!("h{peer}:1")
    }

    /// Peer 1 leads, and all peers have the right address.
    fn view(wanted: &[(u64, PeerRole)], members: &[(u64, bool)], alive: &[u64]) -> View {
        View {
            local: PeerId(1),
            wanted: wanted.iter().map(|(peer, role)| (PeerId(*peer), (*role, addr(*peer)))).collect(),
            drained: BTreeSet::new(),
            members: members.iter().map(|(peer, votes)| (PeerId(*peer), (*votes, addr(*peer)))).collect(),
            is_joint: false,
            alive: alive.iter().map(|peer| (PeerId(*peer), 1000)).collect(),
            last_log: 1000,
        }
    }

    use PeerRole::{Learner, Voter};

    #[test]
    fn one_step_at_a_time() {
        let two = PeerId(2);
        type Row<'a> = (&'a str, View, Result<Option<Step>, ()>);
        let table: &[Row<'_>] = &[
            ("nobody admitted yet", view(&[], &[(1, true)], &[]), Ok(None)),
            ("all as it should be", view(&[(1, Voter)], &[(1, true)], &[]), Ok(None)),
            (
                "a new peer",
                view(&[(1, Voter), (2, Voter)], &[(1, true)], &[]),
                Ok(Some(Step::Add(two, addr(2)))),
            ),
            ("not there yet", view(&[(1, Voter), (2, Voter)], &[(1, true), (2, false)], &[]), Ok(None)),
            (
                "caught up",
                view(&[(1, Voter), (2, Voter)], &[(1, true), (2, false)], &[2]),
                Ok(Some(Step::Promote(two))),
            ),
            ("stays a learner", view(&[(1, Voter), (2, Learner)], &[(1, true), (2, false)], &[2]), Ok(None)),
            (
                "demoted",
                view(&[(1, Voter), (2, Learner), (3, Voter)], &[(1, true), (2, true), (3, true)], &[2, 3]),
                Ok(Some(Step::Demote(two))),
            ),
            ("removed", view(&[(1, Voter)], &[(1, true), (2, true)], &[]), Ok(Some(Step::Remove(two)))),
            (
                "a learner is removed",
                view(&[(1, Voter)], &[(1, true), (2, false)], &[]),
                Ok(Some(Step::Remove(two))),
            ),
            (
                "too few would be left",
                view(&[(1, Voter), (3, Voter)], &[(1, true), (2, true), (3, true)], &[2]),
                Err(()),
            ),
            (
                "the leader is removed",
                view(&[(2, Voter), (3, Voter)], &[(1, true), (2, true), (3, true)], &[2, 3]),
                Ok(Some(Step::HandOver(two))),
            ),
            ("the leader can't go", view(&[(2, Voter)], &[(1, true), (2, true)], &[]), Err(())),
        ];
        for (name, view, expected) in table {
            assert_eq!(next_step(view).map_err(|_| ()), *expected, "{name}");
        }
    }

    #[test]
    fn a_drained_peer_leads_only_where_no_other_can() {
        let all = [(1, Voter), (2, Voter), (3, Voter)];
        let members = [(1, true), (2, true), (3, true)];
        type Row<'a> = (&'a str, &'a [u64], &'a [u64], Option<u64>);
        let table: &[Row<'_>] = &[
            ("nobody is drained", &[], &[2, 3], None),
            ("another is", &[2], &[2, 3], None),
            ("the leader", &[1], &[2, 3], Some(2)),
            ("the leader and the next", &[1, 2], &[2, 3], Some(3)),
            ("all", &[1, 2, 3], &[2, 3], None),
            ("the only one left does not answer", &[1, 2], &[2], None),
        ];
        for (name, drained, alive, expected) in table {
            let drained = drained.iter().map(|peer| PeerId(*peer)).collect();
            let view = View { drained, ..view(&all, &members, alive) };
            assert_eq!(next_step(&view), Ok(expected.map(|to| Step::HandOver(PeerId(to)))), "{name}");
        }
    }

    #[test]
    fn a_half_done_change_is_ended_first() {
        let joint = View { is_joint: true, ..view(&[(1, Voter), (2, Voter)], &[(1, true)], &[]) };
        assert_eq!(next_step(&joint), Ok(Some(Step::EndJoint)));
    }

    #[test]
    fn a_learner_that_lags_does_not_vote_yet() {
        let mut lagging = view(&[(1, Voter), (2, Voter)], &[(1, true), (2, false)], &[]);
        lagging.alive.insert(PeerId(2), 1000 - CAUGHT_UP_ENTRIES - 1);
        assert_eq!(next_step(&lagging), Ok(None));
    }

    #[test]
    fn a_peer_that_moved_is_followed() {
        let mut moved = view(&[(1, Voter), (2, Voter)], &[(1, true), (2, true)], &[2]);
        moved.members.insert(PeerId(2), (true, "old:1".to_string()));
        assert_eq!(next_step(&moved), Ok(Some(Step::SetAddr(PeerId(2), addr(2)))));
    }

    fn apply(view: &mut View, step: Step) {
        match step {
            Step::EndJoint => view.is_joint = false,
            Step::SetAddr(peer, addr) => view.members.get_mut(&peer).unwrap().1 = addr,
            Step::Add(peer, addr) => assert!(view.members.insert(peer, (false, addr)).is_none()),
            Step::Promote(peer) => view.members.get_mut(&peer).unwrap().0 = true,
            Step::Demote(peer) => view.members.get_mut(&peer).unwrap().0 = false,
            Step::Remove(peer) => assert!(view.members.remove(&peer).is_some()),
            Step::HandOver(peer) => {
                view.alive.insert(view.local, view.last_log);
                view.local = peer;
            }
        }
    }

    proptest! {
        /// From any state that can make decisions, every step leaves a majority that answers and a leader among the
        /// voters. If all peers answer, the membership finally matches the table.
        #[test]
        fn steps_are_safe_and_lead_there(
            wanted in prop::collection::btree_map(1u64..7, prop_oneof![Just(Voter), Just(Learner)], 1..6),
            members in prop::collection::btree_map(2u64..7, any::<bool>(), 0..5),
            alive in prop::collection::btree_set(2u64..7, 0..5),
            drained in prop::collection::btree_set(1u64..7, 0..4),
            all_alive: bool,
        ) {
            prop_assume!(wanted.values().any(|role| *role == Voter));
            let wanted: Vec<_> = wanted.into_iter().collect();
            let mut members: Vec<_> = members.into_iter().collect();
            members.push((1, true));
            let alive: Vec<u64> = if all_alive { (1..7).collect() } else { alive.into_iter().collect() };
            let mut view = view(&wanted, &members, &alive);
            view.drained = drained.into_iter().map(PeerId).collect();
            prop_assume!(view.can_decide(&view.voters()));
            let mut steps = 0;
            while let Ok(Some(step)) = next_step(&view) {
                apply(&mut view, step);
                prop_assert!(view.can_decide(&view.voters()), "{view:?}");
                prop_assert!(view.voters().contains(&view.local), "{view:?}");
                steps += 1;
                prop_assert!(steps < 50, "no end");
            }
            if all_alive {
                let reached: Vec<_> = view.members.iter()
                    .map(|(peer, (votes, _))| (peer.0, if *votes { Voter } else { Learner })).collect();
                prop_assert_eq!(reached, wanted);
            }
        }
    }
}
