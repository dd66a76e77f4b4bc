//! Counts the notifications that have not reached their receivers.

use rscaler_model::Cause;

use crate::State;

/// The number of notifications that are queued, are being sent, or wait for a retry.
pub fn messages_waiting(state: &State) -> usize {
    let open = state.runs.open().iter().filter_map(|id| state.run(*id));
    let unsent =
        state.messages.unsent.iter().filter(|(_, unsent)| !unsent.is_requested && unsent.refused.is_none());
    open.filter(|run| matches!(run.cause, Cause::Notification(_))).count() + unsent.count()
}

/// Whether a notification waits for a receiver whose last attempt has failed.
pub fn has_stuck_message(state: &State) -> bool {
    let queued = state.messages.open_runs.keys().map(|(_, receiver)| receiver);
    let mut receivers = queued.chain(state.messages.unsent.iter().map(|(thread, _)| &thread.receiver));
    receivers
        .any(|name| state.messages.receivers.get(name).is_some_and(|record| record.failing_since.is_some()))
}

/// The total number of notifications whose last attempt failed, or for which no run could be started.
pub fn messages_given_up(state: &State) -> u64 {
    state.globals.messages_given_up
}

pub(super) fn count_given_up(state: &mut State) {
    state.globals.messages_given_up += 1;
    state.globals_changed.set();
}
