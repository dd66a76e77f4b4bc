//! Requests to read counters now, ahead of their schedule.

use rscaler_model::Name;
use rscaler_planners::opinions::is_missed;
use rscaler_state::State;
use tokio::sync::mpsc;

const WAITING_MAX: usize = 1024;

pub(super) type Request = (Name, Selection);

/// Which counters of a host are read.
#[derive(PartialEq, Eq)]
pub(super) enum Selection {
    All,
    One(Name),
    /// The counters that may have failed only because the host was unreachable.
    Missed,
}

/// Asks the collectors of this peer for readings. Cheap to clone.
#[derive(Clone)]
pub struct ReadRequests(mpsc::Sender<Request>);

impl ReadRequests {
    pub(super) fn channel() -> (ReadRequests, mpsc::Receiver<Request>) {
        let (sender, receiver) = mpsc::channel(WAITING_MAX);
        (ReadRequests(sender), receiver)
    }

    /// Asks for one counter of a host, or for all. Returns false if too many requests wait.
    pub fn read_now(&self, host: Name, counter: Option<Name>) -> bool {
        self.0.try_send((host, counter.map_or(Selection::All, Selection::One))).is_ok()
    }

    /// Requests the readings that a host has missed. If the queue is full, the request is dropped; the checks then still fail, and the
    /// caller's next attempt asks again.
    pub(super) fn read_missed(&self, host: Name) {
        let _ = self.0.try_send((host, Selection::Missed));
    }
}

/// Returns the counters that may have failed only because the host was unreachable. This uses the state, because another peer may have
/// made the last readings.
pub(super) fn missed_counters(state: &State, host: &Name) -> Vec<Name> {
    let missed = state.checks_of(host).filter(|(name, check)| {
        state
            .counter(name)
            .zip(check.failure.as_ref())
            .is_some_and(|(counter, (kind, _))| is_missed(counter, *kind))
    });
    missed.map(|(name, _)| name.clone()).collect()
}
