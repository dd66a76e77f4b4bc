//! Keeps slow work and long waits from holding up Raft, whose heartbeats share one thread with all its other futures.

use std::cell::Cell;
use std::time::Duration;

use tokio::runtime::{Handle, RuntimeFlavor};

/// A wait of this length delays no heartbeat, and costs less than handing the futures to another thread.
const SHORT_WAIT: Duration = Duration::from_millis(2);

thread_local! {
    static IS_URGENT: Cell<bool> = const { Cell::new(false) };
}

/// Marks this thread as one that must not block. If one of its futures waits long for a [`lock`], another thread runs the others.
pub fn mark_thread_as_urgent() {
    IS_URGENT.set(true);
}

/// Runs slow work, while other threads take over the remaining futures of this one.
pub fn aside<T>(work: impl FnOnce() -> T) -> T {
    match Handle::try_current().map(|runtime| runtime.runtime_flavor()) {
        Ok(RuntimeFlavor::MultiThread) => tokio::task::block_in_place(work),
        _ => work(),
    }
}

/// Takes a lock that may be held while a slow log entry is applied. `try_for` waits at most for the given time, and `wait` waits without a
/// limit.
pub fn lock<G>(try_for: impl FnOnce(Duration) -> Option<G>, wait: impl FnOnce() -> G) -> G {
    if IS_URGENT.get() { try_for(SHORT_WAIT).unwrap_or_else(|| aside(wait)) } else { wait() }
}
