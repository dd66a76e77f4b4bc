//! Raises the priority of threads whose delays would make other peers think that this one is down.

use tracing::debug;

const NICENESS: i32 = -10;

/// Raises the priority of the calling thread and of the threads that it starts, if this process is allowed to.
pub fn raise_priority() {
    // On Linux, `None` means the calling thread. This needs a privilege that a peer often does not have.
    if let Err(error) = rustix::process::setpriority_process(None, NICENESS) {
        debug!(thread = std::thread::current().name(), %error, "runs at normal priority");
    }
}
