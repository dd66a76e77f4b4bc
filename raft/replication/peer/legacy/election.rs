//! Elects the peer whose converted state all peers continue with.
//!
//! The converted states differ, because each peer's log ends elsewhere, each has another checkpoint, and each encrypts with other random
//! numbers. So one peer wins and starts as usual. The others fetch a snapshot from it, or later from any running peer. As in Raft, the
//! winner needs the support of a majority of the voters, whose logs are no newer than its own. So it has every committed entry.
//!
//! There are no terms. A peer that supports another peer can never win, and a peer changes its support only when its candidate supports
//! another peer. So the supporters of a winner never leave it, and there is no second winner.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::{BoxFuture, join_all, ready};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::mpsc;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

use super::blocking;
use super::keys::Keys;
use crate::engine::consensus::{ReceiveError, Snapshots};
use crate::engine::identity::Identity;
use crate::engine::network::client::{CallError, Dialer, Lane, Link};
use crate::engine::network::frame::{GROUP, Kind};
use crate::engine::network::known_peers;
use crate::engine::network::known_peers::KnownPeers;
use crate::engine::network::message::{Failure, FailureCode, Join, Joined, Request};
use crate::engine::network::server::{Incoming, Server, Service};
use crate::engine::network::tls::Tls;
use crate::engine::store;
use crate::engine::store::{MembershipRecord, Store};
use crate::peer::{Error, PeerSetup};
use rscaler_codec::FormatKind;
use rscaler_model::secrets;
use rscaler_model::{LogPosition, PeerId};
use rscaler_util::durable;

/// The file with this peer's [`Ballot`], once it supports another peer.
pub(super) const BALLOT_FILE: &str = "conversion.ballot";
const BALLOT_SCHEMA: u16 = 1;
const ASK_INTERVAL: Duration = Duration::from_millis(200);
const ASK_TIMEOUT: Duration = Duration::from_secs(2);
/// How often a message is logged that says what this peer waits for.
const REPORT_INTERVAL: Duration = Duration::from_secs(10);
const ELECTION_TIMEOUT: Duration = Duration::from_secs(3600);

/// Ranks the peers by the quality of their data. Only the end of the log matters for safety.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(super) struct Rank {
    pub(super) last: LogPosition,
    /// Whether all blocks of the peer are undamaged.
    pub(super) is_whole: bool,
    /// The position of the peer's checkpoint. A later one is better, because fewer entries had to be replayed.
    pub(super) checkpoint: u64,
    pub(super) peer: PeerId,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
struct Ballot {
    rank: Rank,
    supports: Option<PeerId>,
}

impl Ballot {
    /// Whether this ballot supports the candidate. It does not count if the voter's log is newer than the candidate's.
    fn counts_for(&self, candidate: &Rank) -> bool {
        self.supports == Some(candidate.peer) && self.rank.last <= candidate.last
    }
}

/// Asks a peer for its ballot. A peer that has finished its conversion answers with a failure.
#[derive(Serialize, Deserialize)]
struct AskBallot {}

impl Request for AskBallot {
    const KIND: Kind = Kind::Conversion;
    type Answer = Ballot;
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Step {
    Wait,
    Support(PeerId),
    Win,
}

/// Decides the next step of a peer from the ballots of the other peers that have answered. During a change of membership there are two
/// sets of `voters`.
fn next_step(own: &Ballot, others: &[Ballot], voters: &[BTreeSet<u64>]) -> Step {
    if let Some(candidate) = own.supports {
        let has_withdrawn =
            others.iter().any(|other| other.rank.peer == candidate && other.supports.is_some());
        if !has_withdrawn {
            return Step::Wait;
        }
    }
    let is_voter = |peer: PeerId| voters.iter().any(|set| set.contains(&peer.0));
    let candidates = others.iter().filter(|other| other.supports.is_none() && is_voter(other.rank.peer));
    if let Some(best) = candidates.map(|other| other.rank).max().filter(|best| *best > own.rank) {
        return Step::Support(best.peer);
    }
    let supporters = others.iter().filter(|other| other.counts_for(&own.rank)).chain([own]);
    let supporters: BTreeSet<u64> = supporters.map(|supporter| supporter.rank.peer.0).collect();
    let has_majority =
        !voters.is_empty() && voters.iter().all(|set| set.intersection(&supporters).count() * 2 > set.len());
    if own.supports.is_none() && has_majority { Step::Win } else { Step::Wait }
}

/// Describes what the election waits for. `ballots` are those of all running peers, and `silent` says why each other peer gave no ballot.
fn waiting_for(ballots: &[Ballot], silent: &[String]) -> String {
    let is_silent = |peer: &PeerId| ballots.iter().all(|ballot| ballot.rank.peer != *peer);
    let need = match ballots.iter().filter_map(|ballot| ballot.supports).find(is_silent) {
        Some(peer) => format!("the data of peer {peer} was chosen, so start that one again. If it is"),
        None => "most voters have to run this version, so stop all peers, and start it on each. If they are"
            .to_string(),
    };
    let whom = if silent.is_empty() { "their decision".to_string() } else { silent.join("; ") };
    format!("{need} lost for good, use `rscaler recover`. Waiting for: {whom}")
}

/// Says which peer has won the election.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Won {
    /// This peer has won, so its own state is used.
    Here,
    /// Another peer has won, and its state is now installed in the store.
    Elsewhere,
}

pub(super) struct Election<'a> {
    pub(super) setup: &'a PeerSetup,
    pub(super) identity: &'a Identity,
    pub(super) keys: &'a Keys,
    pub(super) membership: &'a MembershipRecord,
    pub(super) neighbours: Vec<(PeerId, String)>,
    pub(super) rank: Rank,
}

impl Election<'_> {
    /// Takes part in the election until this peer has won, or has installed the winner's state in `store`.
    pub(super) async fn hold(self, store: &Store) -> Result<Won, Error> {
        let members = self.membership.peers.iter().map(|(peer, addr)| (PeerId(*peer), addr.clone()));
        let mut others: BTreeMap<PeerId, String> = self.neighbours.iter().cloned().chain(members).collect();
        others.remove(&self.identity.peer);
        let keys = others.keys().map(|peer| Ok((*peer, self.keys.fingerprint(*peer)?)));
        // Treats no peer as removed. This peer's log may lack the entry that admitted another peer, and that peer would stop if it were
        // refused as removed.
        let known = known_peers::Keys::default().follow(
            keys.collect::<Result<_, Error>>()?,
            PeerId(0),
            &BTreeSet::new(),
        );
        let Identity { control_plane, peer, .. } = *self.identity;
        let tls = Arc::new(Tls::new(
            control_plane,
            peer,
            &self.keys.of_peer(peer),
            Arc::new(KnownPeers::new(known)),
        )?);

        let listener = self.setup.listener.try_clone().and_then(tokio::net::TcpListener::from_std);
        let listener =
            listener.map_err(|source| Error::Listen { addr: self.setup.config.listen.clone(), source })?;
        let boot = u128::from_le_bytes(secrets::random()?);
        let stop = CancellationToken::new();
        let own = Arc::new(OwnBallot(Mutex::new(self.saved_ballot()?)));
        let server = Server::new(
            listener,
            Arc::clone(&tls),
            boot,
            self.setup.config.limits,
            own.clone(),
            stop.clone(),
        );
        let dialer = Dialer::new(tls, boot, tokio::runtime::Handle::current(), stop.clone());
        let links: Vec<(PeerId, Link)> = others
            .iter()
            .map(|(peer, addr)| (*peer, Link::new(Arc::clone(&dialer), *peer, addr, Lane::Bulk)))
            .collect();
        let mut removed = dialer.removed();
        let voting = async {
            let _stops_server = stop.drop_guard();
            tokio::select! {
                won = self.vote(&own, &links, store) => won,
                true = removed.wait_for(|by| !by.is_empty()).map(|seen| seen.is_ok()) => Err(Error::Conversion(
                    "this peer was removed from the control plane, and must not be started again".to_string(),
                )),
            }
        };
        tokio::join!(voting, server.run()).0
    }

    async fn vote(&self, own: &OwnBallot, links: &[(PeerId, Link)], store: &Store) -> Result<Won, Error> {
        let began = Instant::now();
        let mut reported = began;
        loop {
            let deadline = Instant::now() + ASK_TIMEOUT;
            let answers =
                join_all(links.iter().map(|(_, link)| link.call(GROUP, &AskBallot {}, deadline))).await;
            let mut ballots = Vec::new();
            let mut silent = Vec::new();
            for ((peer, link), answer) in links.iter().zip(answers) {
                let why = match answer {
                    Ok(ballot) => {
                        ballots.push(ballot);
                        continue;
                    }
                    Err(CallError::Failed(_)) => match self.fetch(link, store).await {
                        Ok(()) => return Ok(Won::Elsewhere),
                        Err(ReceiveError::Store(error)) => return Err(error.into()),
                        Err(ReceiveError::Call(error)) => error.to_string(),
                        Err(ReceiveError::Format(error)) => error.to_string(),
                    },
                    Err(error) => error.to_string(),
                };
                let called = format!("peer {peer} at {}: ", link.addr());
                silent.push(format!("{called}{}", why.trim_start_matches(&called)));
            }
            let ballot = *own.0.lock();
            match next_step(&ballot, &ballots, &self.membership.voters) {
                Step::Win => return Ok(Won::Here),
                Step::Support(peer) => {
                    let ballot = Ballot { supports: Some(peer), ..ballot };
                    self.save_ballot(ballot).await?;
                    *own.0.lock() = ballot;
                    info!(%peer, "this peer will continue with the data of that one, which has all that it has");
                }
                Step::Wait => {}
            }
            ballots.push(ballot);
            if began.elapsed() > ELECTION_TIMEOUT {
                return Err(Error::Conversion(waiting_for(&ballots, &silent)));
            }
            if reported.elapsed() > REPORT_INTERVAL {
                warn!("the conversion can't finish yet: {}", waiting_for(&ballots, &silent));
                reported = Instant::now();
            }
            tokio::time::sleep(ASK_INTERVAL).await;
        }
    }

    /// Fetches and installs the state of a converted peer. That state must be at least as new as this peer's checkpoint, because all
    /// entries in the checkpoint were committed.
    async fn fetch(&self, link: &Link, store: &Store) -> Result<(), ReceiveError> {
        let snapshot = Snapshots::new(store.clone()).fetch(link, self.rank.checkpoint).await?;
        Ok(store.install(snapshot, |_, _, _| Ok(())).await?)
    }

    /// This peer's ballot, with the support that it gave in an earlier attempt. That support is dropped if the log has
    /// changed since, which means that the earlier release has run again.
    fn saved_ballot(&self) -> Result<Ballot, Error> {
        let saved: Option<Ballot> = match std::fs::read(self.setup.data.path().join(BALLOT_FILE)) {
            Ok(bytes) => Some(
                rscaler_codec::decode(FormatKind::Identity, BALLOT_SCHEMA, &bytes)
                    .map_err(store::Error::from)?,
            ),
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => None,
            Err(error) => return Err(store::Error::io("reading the ballot of the conversion", error).into()),
        };
        let supports =
            saved.filter(|saved| saved.rank.last == self.rank.last).and_then(|saved| saved.supports);
        Ok(Ballot { rank: self.rank, supports })
    }

    async fn save_ballot(&self, ballot: Ballot) -> Result<(), Error> {
        let path = self.setup.data.path().join(BALLOT_FILE);
        let bytes = rscaler_codec::encode(FormatKind::Identity, BALLOT_SCHEMA, &ballot)
            .map_err(store::Error::from)?;
        let failed = |error| store::Error::io("saving the ballot of the conversion", error).into();
        blocking(move || durable::write(&path, &bytes).map_err(failed)).await
    }
}

/// Answers other peers during the election.
struct OwnBallot(Mutex<Ballot>);

fn converting() -> Failure {
    Failure::new(FailureCode::Unavailable, "this peer is converting the data of an earlier release")
}

impl Service for OwnBallot {
    fn serve(self: Arc<Self>, request: Incoming) -> BoxFuture<'static, ()> {
        let answer = if request.kind == Kind::Conversion { Ok(*self.0.lock()) } else { Err(converting()) };
        request.answer::<AskBallot>(answer).boxed()
    }

    fn serve_appends(self: Arc<Self>, mut requests: mpsc::Receiver<Incoming>) -> BoxFuture<'static, ()> {
        async move {
            while let Some(request) = requests.recv().await {
                request.answer::<AskBallot>(Err(converting())).await;
            }
        }
        .boxed()
    }

    fn prove(self: Arc<Self>, _: [u8; 32], _: [u8; 32]) -> BoxFuture<'static, Result<[u8; 32], Failure>> {
        ready(Err(converting())).boxed()
    }

    fn join(self: Arc<Self>, _: Join) -> BoxFuture<'static, Result<Joined, Failure>> {
        ready(Err(converting())).boxed()
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Peers whose logs end at these indexes.
    fn ballots(ends: &[u64]) -> Vec<Ballot> {
        let rank = |(index, peer)| Rank {
            last: LogPosition { term: 1, index },
            is_whole: true,
            checkpoint: 0,
            peer,
        };
        let peers = (0..).map(PeerId);
        ends.iter().copied().zip(peers).map(|peer| Ballot { rank: rank(peer), supports: None }).collect()
    }

    /// Lets a peer take a step, when it hears those whose bits are set in `heard`. Returns whether it has won.
    fn step(all: &mut [Ballot], own: usize, heard: u8) -> bool {
        let voters = [(0..all.len() as u64).collect()];
        let others = (0..all.len()).filter(|other| *other != own && heard >> other & 1 == 1);
        let others: Vec<Ballot> = others.map(|other| all[other]).collect();
        let step = next_step(&all[own], &others, &voters);
        if let Step::Support(peer) = step {
            all[own].supports = Some(peer);
        }
        step == Step::Win
    }

    #[test]
    fn a_minority_elects_nobody() {
        let mut all = ballots(&[9, 5, 7, 7, 7]);
        assert!(!(0..10).any(|turn| step(&mut all, turn % 2, 0b11)));
        assert_eq!(all[1].supports, Some(PeerId(0)));
    }

    #[test]
    fn a_chosen_peer_that_has_stopped_is_named() {
        let mut all = ballots(&[5, 7, 9]);
        assert!(waiting_for(&all[..2], &[]).starts_with("most voters have to run"));
        step(&mut all, 0, 0b101);
        assert!(waiting_for(&all[..2], &[]).starts_with("the data of peer 2 was chosen"));
    }

    proptest! {
        #[test]
        fn one_peer_wins_whoever_hears_whom_and_it_has_what_a_majority_has(
            ends in prop::collection::vec(0..4u64, 1..=5),
            turns in prop::collection::vec((0..5usize, any::<u8>()), 0..40),
        ) {
            let mut all = ballots(&ends);
            let mut winners = BTreeSet::new();
            // In the end all hear each other.
            let calm = (0..ends.len() * 4).map(|turn| (turn, u8::MAX));
            for (own, heard) in turns.into_iter().chain(calm) {
                let own = own % ends.len();
                if !winners.contains(&own) && step(&mut all, own, heard) {
                    winners.insert(own);
                }
            }
            let [winner] = Vec::from_iter(winners)[..] else { panic!("there is not exactly one winner") };
            prop_assert!(ends.iter().filter(|end| **end > ends[winner]).count() * 2 < ends.len());
        }
    }
}
