//! Forwards questions that only one peer can answer, so that clients can ask any peer.

use std::time::Duration;

use rscaler_handle::EngineError;
use rscaler_model::{Name, Needs, PeerId, Session};
use rscaler_state::{State, opinions};
use serde::de::DeserializeOwned;

use crate::request::Request;
use rscaler_types::Problem;
use rscaler_types::{PeerQuestion, Subject};

/// How long the request to the other peer may take, in addition to the work.
const FORWARDING_MAX: Duration = Duration::from_secs(5);

/// Sends a question to a peer, which may be this one. `limit` is how long the answer may take.
pub(super) async fn ask<T: DeserializeOwned>(
    request: &Request,
    peer: Option<PeerId>,
    about: Subject,
    limit: Duration,
) -> Result<T, Problem> {
    // A person may contact hosts during a pause, but an isolated control plane stores no readings.
    if matches!(about, Subject::ReadNow { .. }) {
        request.ctx.handle().read(State::check_not_isolated)?;
    }
    let peer = peer.ok_or_else(|| Problem::unavailable("no peer is available for this"))?;
    let question = PeerQuestion { version: PeerQuestion::VERSION, about };
    let question = serde_json::to_vec(&question).map_err(|error| Problem::internal(&error))?;
    let asked = request.ctx.handle().ask(peer, question, limit + FORWARDING_MAX).await;
    let answer = asked.map_err(|error| match error {
        EngineError::Unavailable(why) => Problem::unavailable(why),
        EngineError::Unknown(why) | EngineError::Refused(why) => {
            let name = request.ctx.handle().read(|state| peer_name(state, peer));
            Problem::unavailable(format!("peer {name} does not answer: {why}"))
        }
    })?;
    serde_json::from_slice(&answer).map_err(|error| Problem::internal(&error))
}

/// The name of a peer, or its number if it is no longer a member.
pub(super) fn peer_name(state: &State, peer: PeerId) -> String {
    state.peer(peer).map_or_else(|| peer.to_string(), |peer| peer.name.clone())
}

/// Chooses a peer that meets `needs`. A peer that can't reach some host or site is chosen only if there is no other.
pub(super) fn peer_with(state: &State, needs: &Needs) -> Option<PeerId> {
    let peers = state.sessions().filter(|(_, session)| meets(session, needs)).map(|(peer, _)| peer);
    peers.min_by_key(|peer| opinions::is_cut_off(state, *peer))
}

/// The peer that should work on a node: the one that reads its counters, if it meets `needs`; otherwise any peer that
/// does.
pub(super) fn worker_of(state: &State, node: &Name, needs: &Needs) -> Option<PeerId> {
    let labels = state.node(node).map(|node| node.peer_labels.clone()).unwrap_or_default();
    let needs = &(needs | &labels);
    let collector = state.assignment(node).map(|assignment| assignment.peer);
    if let Some(peer) = collector
        && state.session(peer).is_some_and(|session| meets(session, needs))
    {
        return collector;
    }
    peer_with(state, needs).or(collector)
}

fn meets(session: &Session, needs: &Needs) -> bool {
    session.capabilities.count(needs) == needs.len()
}
