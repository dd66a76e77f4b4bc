//! Counts the shells of a connection, and holds those that wait for a check.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Semaphore;
use tokio::time::Instant;

use super::super::channel::Session;
use super::remembered::Remembered;
use super::shell_identity::Identity;

/// A script that takes this long is slow.
const SLOW: Duration = Duration::from_millis(500);
/// How many slow scripts are remembered.
const SLOW_SCRIPTS_MAX: usize = 1024;
/// After this time without a check, all shells but one are closed.
const SPARE_TIMEOUT: Duration = Duration::from_secs(60);

/// The shells of one connection.
pub(crate) struct Shells {
    pub(crate) places: Arc<Semaphore>,
    /// Limits the shells that run slow scripts to one less than the total, so that one is left for fast scripts.
    pub(crate) slow_places: Arc<Semaphore>,
    /// Shells without a check. The last one was used most recently.
    pub(crate) idle: Mutex<Vec<Parked>>,
    /// The number of shells that can exist. It is reduced if the server allows fewer sessions.
    max: Mutex<usize>,
    /// If the node has no POSIX shell: what it printed instead.
    pub(crate) no_shell: Mutex<Option<String>>,
    /// The hashes of the scripts that were slow the last time.
    slow_scripts: Mutex<BTreeSet<u64>>,
    /// How many shells were started on this connection.
    pub(crate) started: AtomicUsize,
}

impl Shells {
    pub(crate) fn new(max: usize) -> Self {
        Self {
            places: Arc::new(Semaphore::new(max)),
            slow_places: Arc::new(Semaphore::new((max - 1).max(1))),
            idle: Mutex::default(),
            max: Mutex::new(max),
            no_shell: Mutex::default(),
            slow_scripts: Mutex::default(),
            started: AtomicUsize::new(0),
        }
    }

    /// Closes an idle shell, if there is one, to free one of the server's sessions.
    pub(crate) fn close_one_idle(&self) {
        let idle = {
            let mut idle = self.idle.lock();
            if idle.is_empty() { None } else { Some(idle.remove(0)) }
        };
        drop(idle);
    }

    /// Closes all but one of the shells that have been idle for some time.
    pub(crate) fn close_spare(&self) {
        let spare: Vec<_> = {
            let mut idle = self.idle.lock();
            let last = idle.len().saturating_sub(1);
            let count = idle[..last].iter().filter(|parked| parked.since.elapsed() > SPARE_TIMEOUT).count();
            idle.drain(..count).collect()
        };
        drop(spare);
    }

    /// Closes all idle shells. Idle shells keep their connection alive, so this must be called when a connection is closed.
    pub(crate) fn close_all(&self) {
        let all = std::mem::take(&mut *self.idle.lock());
        drop(all);
    }

    #[cfg(test)]
    pub(crate) fn started(&self) -> usize {
        self.started.load(std::sync::atomic::Ordering::Relaxed)
    }

    /// Called if the server has no session for a new shell. If there are other shells, reduces the maximum by one and returns
    /// true. The caller must then give up its place.
    pub(crate) fn reduce_max(&self) -> bool {
        let mut max = self.max.lock();
        let others = max.saturating_sub(self.places.available_permits() + 1);
        if others > 0 {
            *max -= 1;
        }
        others > 0
    }

    pub(crate) fn is_slow(&self, script: u64) -> bool {
        self.slow_scripts.lock().contains(&script)
    }

    pub(crate) fn remember_pace(&self, script: u64, pace: Duration) {
        let mut slow = self.slow_scripts.lock();
        slow.remove(&script);
        if pace >= SLOW {
            if slow.len() == SLOW_SCRIPTS_MAX {
                slow.clear();
            }
            slow.insert(script);
        }
    }
}

/// A shell that waits for its next check. It ends when this is dropped.
pub(crate) struct Parked {
    /// The shell's session. It is `None` if the shell has ended meanwhile.
    pub(crate) session: Arc<Mutex<Option<Session>>>,
    pub(crate) identity: Identity,
    pub(crate) remembered: Remembered,
    pub(crate) since: Instant,
}

impl Drop for Parked {
    fn drop(&mut self) {
        // Break the reference cycle: the session refers to its listener, and the listener to the session.
        self.session.lock().take();
    }
}
