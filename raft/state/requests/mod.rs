//! Remembers the outcomes of requests. If a request is repeated, after a change of leader or by a client that got no answer,
//! it gets the same outcome again.
//!
//! There are three pools, so that none pushes out what is in another:
//!
//! | requests of | are remembered for | if the share is full |
//! | --- | --- | --- |
//! | clients that name their requests (`Idempotency-Key`) | a day; at least ten minutes | the client's next such request is refused |
//! | clients that don't. Only the peer that received the request repeats it, for 10 s | 30 s | as above |
//! | peers. Each sends one batch of reports at a time, and repeats only that one | a minute | the peer's oldest outcome is deleted |
//!
//! A client may take as much of a pool as is still free. So a single client can fill only half of it, and the next one
//! finds room.
//!
//! The sentences of a refusal count neither for the state's digest nor for a share, so a later version may reword them.

mod tables;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};

pub(super) use tables::Tables;

use super::State;
use crate::limits;
use rscaler_command::{Outcome, Proposal, Rejection, RejectionKind, Reply};
use rscaler_model::{Actor, Elapsed, RequestId, level, stored};

/// How many bytes an outcome takes in addition to its encoded form.
const ROW_BYTES: usize = 320;

/// The outcome of a request.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(super) struct CachedOutcome {
    /// When it was applied.
    pub(super) at: Elapsed,
    pub(super) actor: Actor,
    pub(super) outcome: Outcome,
}

impl CachedOutcome {
    /// The sentences of its refusals.
    fn sentences(&mut self) -> impl Iterator<Item = &mut String> {
        let refusals: Vec<&mut Rejection> = match &mut self.outcome {
            Err(refusal) => vec![refusal],
            Ok(Reply::Files(results)) => {
                results.iter_mut().flat_map(|result| result.as_mut().err()).collect()
            }
            Ok(_) => Vec::new(),
        };
        refusals.into_iter().flat_map(|refusal| {
            refusal.fields.iter_mut().map(|field| &mut field.detail).chain([&mut refusal.message])
        })
    }
}

/// Empties the sentences in an encoded row of the remembered outcomes.
pub(crate) fn without_sentences(row: &[u8]) -> Vec<u8> {
    let mut remembered: CachedOutcome =
        rscaler_codec::decode_plain(row).expect("the table has encoded this row");
    remembered.sentences().for_each(String::clear);
    rscaler_codec::encode_plain(&remembered)
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Pool {
    Keyed,
    Unkeyed,
    Peers,
}

/// Indexes that are derived from the remembered outcomes.
#[derive(Default)]
pub(super) struct DedupIndex {
    /// The requests, ordered by the time at which their outcomes are deleted.
    expiry: BTreeSet<(Elapsed, RequestId)>,
    shares: BTreeMap<(Pool, Actor), Share>,
    bytes: BTreeMap<Pool, u64>,
}

/// The outcomes that are remembered for one client or peer.
#[derive(Default)]
struct Share {
    bytes: u64,
    /// The requests whose outcomes are remembered, oldest first.
    kept: BTreeSet<(Elapsed, RequestId)>,
}

impl Pool {
    const EACH: [Pool; 3] = [Pool::Keyed, Pool::Unkeyed, Pool::Peers];

    fn of(request: RequestId, actor: &Actor) -> Pool {
        match actor {
            _ if !request.is_passing() => Pool::Keyed,
            Actor::User(_) | Actor::Token(_) | Actor::Federated(..) => Pool::Unkeyed,
            Actor::Peer(_) | Actor::System => Pool::Peers,
        }
    }

    fn bytes_max(self) -> u64 {
        match self {
            Pool::Keyed | Pool::Unkeyed => limits::REQUESTS_BYTES / 5 * 2,
            Pool::Peers => limits::REQUESTS_BYTES / 5,
        }
    }

    /// Returns how long an outcome is normally remembered, and the minimum time that applies if the share is full.
    fn kept_for(self) -> (Duration, Duration) {
        match self {
            Pool::Keyed => (Duration::from_secs(24 * 3600), Duration::from_secs(600)),
            Pool::Unkeyed => (Duration::from_secs(30), Duration::from_secs(30)),
            Pool::Peers => (Duration::from_secs(60), Duration::ZERO),
        }
    }
}

impl State {
    /// How much of a share an outcome takes. Each sentence counts with the greatest length that it may have.
    fn outcome_bytes(&self, remembered: &CachedOutcome) -> u64 {
        let mut counted = remembered.clone();
        let mut sentences = 0;
        if self.level_in_log() >= level::FREE_WORDING {
            sentences = counted.sentences().map(String::clear).count();
        }
        (rscaler_codec::size_plain(&counted) + sentences * Rejection::TEXT_BYTES_MAX + ROW_BYTES) as u64
    }

    /// Refuses a request that reuses the `Idempotency-Key` of a different request. The stored outcome of the earlier request would be a
    /// wrong answer.
    pub(super) fn check_key_reuse(&self, request: RequestId) -> Result<(), Rejection> {
        if request.is_passing() || self.requests.by_id.range(request.of_the_same_name()).next().is_none() {
            return Ok(());
        }
        Err(Rejection::new(
            RejectionKind::Invalid,
            "this Idempotency-Key was already used for a request with another body: use a new key for each new request",
        ))
    }

    /// Makes room for one more outcome in the share of `actor`.
    ///
    /// # Errors
    /// [`RejectionKind::Later`] if a client has filled its share. The request is then not carried out.
    pub(super) fn make_room(&mut self, request: RequestId, actor: &Actor) -> Result<(), Rejection> {
        let pool = Pool::of(request, actor);
        let now = self.globals.clock.elapsed;
        let (_, kept_at_least) = pool.kept_for();
        loop {
            let taken = self.requests.dedup.bytes.get(&pool).copied().unwrap_or(0);
            let Some(share) = self.requests.dedup.shares.get(&(pool, actor.clone())) else {
                return Ok(());
            };
            let Some((at, oldest)) = share.kept.first().copied() else { return Ok(()) };
            if share.bytes < pool.bytes_max().saturating_sub(taken) {
                return Ok(());
            }
            let until = at + kept_at_least;
            if until <= now {
                self.forget_request(oldest);
                continue;
            }
            return match actor {
                Actor::User(_) | Actor::Token(_) | Actor::Federated(..) => {
                    let secs = u32::try_from((until.0 - now.0).div_ceil(1000)).unwrap_or(u32::MAX);
                    let count = share.kept.len();
                    Err(Rejection::new(
                        RejectionKind::Later { secs },
                        format!(
                            "the outcomes of your last {count} requests are remembered in case you repeat them, and there \
                             is no room for more: try again in {secs} s"
                        ),
                    ))
                }
                // Peers send only a few requests with a key: to found a control plane and to admit peers. These are never refused.
                Actor::Peer(_) | Actor::System => Ok(()),
            };
        }
    }

    pub(super) fn remember(&mut self, request: RequestId, proposal: &Proposal, outcome: Outcome) {
        // There is no earlier outcome, unless a test has planted a bug. Even then the indexes must be right.
        self.forget_request(request);
        let at = self.globals.clock.elapsed;
        let remembered = CachedOutcome { at, actor: proposal.origin.actor.clone(), outcome };
        self.index_request(request, &remembered);
        self.requests.by_id.insert(request, remembered);
    }

    fn index_request(&mut self, request: RequestId, remembered: &CachedOutcome) {
        let pool = Pool::of(request, &remembered.actor);
        let bytes = self.outcome_bytes(remembered);
        self.requests.dedup.expiry.insert((remembered.at + pool.kept_for().0, request));
        *self.requests.dedup.bytes.entry(pool).or_default() += bytes;
        let share = self.requests.dedup.shares.entry((pool, remembered.actor.clone())).or_default();
        share.bytes += bytes;
        share.kept.insert((remembered.at, request));
    }

    fn forget_request(&mut self, request: RequestId) {
        let Some(remembered) = self.requests.by_id.remove(&request) else { return };
        let pool = Pool::of(request, &remembered.actor);
        let bytes = self.outcome_bytes(&remembered);
        self.requests.dedup.expiry.remove(&(remembered.at + pool.kept_for().0, request));
        if let Some(taken) = self.requests.dedup.bytes.get_mut(&pool) {
            *taken -= bytes;
        }
        let owner = (pool, remembered.actor.clone());
        if let Some(share) = self.requests.dedup.shares.get_mut(&owner) {
            share.bytes -= bytes;
            share.kept.remove(&(remembered.at, request));
            if share.kept.is_empty() {
                self.requests.dedup.shares.remove(&owner);
            }
        }
    }

    pub(super) fn expire_requests(&mut self) {
        let now = self.globals.clock.elapsed;
        while let Some((_, request)) =
            self.requests.dedup.expiry.first().copied().filter(|(at, _)| *at <= now)
        {
            self.forget_request(request);
        }
    }

    /// Rebuilds the indexes of the remembered outcomes.
    pub(super) fn index_requests(&mut self) {
        self.requests.dedup = DedupIndex::default();
        let all: Vec<_> = self.requests.by_id.iter().map(|(id, row)| (*id, row.clone())).collect();
        for (request, remembered) in all {
            self.index_request(request, &remembered);
        }
    }

    /// How many bytes the remembered outcomes take.
    pub(super) fn request_bytes(&self) -> u64 {
        Pool::EACH.iter().filter_map(|pool| self.requests.dedup.bytes.get(pool)).sum()
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use rscaler_command::{Change, Command, Expect, FieldError, Stored};
    use rscaler_model::Kind;

    use super::*;
    use crate::testing::{Driver, name};

    fn proposal(request: u128) -> Proposal {
        let change = Change::Delete { kind: Kind::Node, name: name("web01"), expect: Expect::Any };
        let origin = Actor::User(name("ada")).into();
        Proposal {
            request: Some(RequestId::named(request, 0)),
            origin,
            command: Command::Configure(vec![change]),
        }
    }

    /// The digest and the counted bytes of a state that remembers this outcome.
    fn remembering(outcome: Outcome) -> ([u8; 32], u64) {
        let mut driver = Driver::new();
        driver.state.remember(RequestId::named(1, 0), &proposal(1), outcome);
        (driver.state.digest(), driver.state.request_bytes())
    }

    fn refusal(kind: RejectionKind, pointer: &str, sentence: &str) -> Rejection {
        let field = FieldError { document: 0, pointer: pointer.to_string(), detail: sentence.to_string() };
        Rejection { kind, message: sentence.to_string(), fields: vec![field] }
    }

    #[test]
    fn peers_that_word_a_refusal_differently_have_the_same_digest_and_shares() {
        let short = refusal(RejectionKind::Invalid, "/name", "no");
        let long = refusal(RejectionKind::Invalid, "/name", &"certainly not ".repeat(100));
        assert_eq!(remembering(Err(short.clone())), remembering(Err(long.clone())));
        let of_file = |refusal| Ok(Reply::Files(vec![Err::<Stored, _>(refusal)]));
        assert_eq!(remembering(of_file(short)), remembering(of_file(long)));
    }

    #[test]
    fn the_kind_and_the_fields_of_a_refusal_count_for_the_digest() {
        let digest = |kind, pointer| remembering(Err(refusal(kind, pointer, "no"))).0;
        assert_ne!(digest(RejectionKind::Invalid, "/name"), digest(RejectionKind::Conflict, "/name"));
        assert_ne!(digest(RejectionKind::Invalid, "/name"), digest(RejectionKind::Invalid, "/port"));
    }

    #[test]
    fn a_refusal_from_before_the_upgrade_is_repeated_and_counts_the_same_after_a_restart() {
        let mut driver = Driver::at_level(level::FREE_WORDING - 1, 1);
        let before = driver.propose(proposal(1)).unwrap_err();
        assert_eq!(before.message, "there is no node `web01`");
        driver.use_level();
        let counted = driver.state.request_bytes();
        driver.restart();
        assert_eq!(driver.state.request_bytes(), counted);
        assert_eq!(driver.propose(proposal(1)), Err(before));
        assert_eq!(driver.propose(proposal(2)).unwrap_err().message, "there is no host `web01`");
    }
}
