//! The rules for peers that depend on the feature level. [`super::frozen`] has their earlier versions.

use super::{pace, sessions, stalls};
use crate::State;
use rscaler_command::Rejection;
use rscaler_model::PeerId;

crate::versioned_rules! {
    fn end_session(state: &mut State, peer: PeerId, why: &str) = sessions::end_session;
    fn stall_session(state: &mut State, peer: PeerId) = stalls::stall_session;
    fn resume_session(state: &mut State, peer: PeerId) = stalls::resume_session;
    fn lose_session(state: &mut State, peer: PeerId, why: &str) = stalls::lose_session;
    fn close_dead_session(state: &mut State, peer: PeerId) -> Result<(), Rejection>
        = stalls::close_dead_session;
    fn only_monitors(state: &State) -> bool = pace::has_no_work;
    fn keep_queued_messages(state: &mut State) = State::keep_queued_messages;
    fn ask_providers_again(state: &mut State) = State::ask_providers_after_recovery;
}
