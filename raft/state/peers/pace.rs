//! Decides whether the control plane is idle, so that peers may write and renew their sessions less often.

use std::time::Duration;

use super::versioned;
use crate::State;

/// An event counts as recent for this long, because its consequences may still wait for a tick.
const RECENT: Duration = Duration::from_secs(10);

/// Whether no peer has a task, and no event is recent.
pub fn only_monitors(state: &State) -> bool {
    versioned::only_monitors(state)
}

pub(super) fn has_no_work(state: &State) -> bool {
    let last_event = state.events_before(None).next();
    state.tasks.deadlines().is_empty()
        && last_event.is_none_or(|event| state.clock().wall.since(event.at) >= RECENT)
}
