//! The rules for peers at earlier feature levels. Old logs replay through them, so their results must never change.

mod reassignment;

use super::sessions::Loss;
use super::versioned::{Rules, TODAY};
use crate::State;
use crate::history::NewFact;
use rscaler_model::{Actor, FactType, PeerId, level};

pub(super) fn rules(level: u16) -> &'static Rules {
    match level {
        ..level::STALLS => &BEFORE_STALLS,
        level::STALLS..level::PLANS => &BEFORE_PLANS,
        _ => &TODAY,
    }
}

/// A surviving peer trusts its list of machines, a restore drops the queued messages, and peers expect a write with each tick.
const BEFORE_PLANS: Rules =
    Rules { ask_providers_again: |_| {}, keep_queued_messages: |_| {}, only_monitors: |_| false, ..TODAY };

/// A session ends when its lease runs out, and no other peer resumes its commands.
const BEFORE_STALLS: Rules = Rules {
    end_session,
    stall_session: expire_session,
    resume_session: |_, _| {},
    lose_session: end_session,
    close_dead_session: |state, peer| {
        end_session(state, peer, "it stopped");
        state.use_wanted_key();
        Ok(())
    },
    ..BEFORE_PLANS
};

fn end_session(state: &mut State, peer: PeerId, why: &str) {
    state.remove_session(peer, why, Loss::Final);
}

fn expire_session(state: &mut State, peer: PeerId) {
    state.record(Actor::System, NewFact::new(FactType::PeerLost).peer(peer));
    end_session(state, peer, "its session ran out");
}
