//! Bugs that can be switched on to check that the tests find them. They only exist in debug builds with the feature
//! `planted-bugs`.

/// A bug that can be switched on.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[repr(u8)]
pub enum Bug {
    /// A log entry is acknowledged before it is on disk.
    AcknowledgedBeforeSync = 1,
    /// A vote is sent before it is on disk.
    VoteNotSynced = 2,
    /// A report of an earlier attempt is accepted as one of the current attempt.
    AnyAttemptReports = 3,
    /// A repeated request is executed again.
    NotDeduplicated = 4,
    /// The log is purged up to the last applied entry, although not all of these entries are in a checkpoint.
    PurgedPastCheckpoint = 5,
}

#[cfg(all(feature = "planted-bugs", debug_assertions))]
mod switch {
    use std::sync::atomic::{AtomicU8, Ordering};

    use super::Bug;

    static PLANTED: AtomicU8 = AtomicU8::new(0);

    /// Switches a bug on until the process ends. Only one can be on at a time.
    pub fn plant(bug: Bug) {
        PLANTED.store(bug as u8, Ordering::Relaxed);
    }

    /// Whether this bug is switched on.
    pub fn is_planted(bug: Bug) -> bool {
        PLANTED.load(Ordering::Relaxed) == bug as u8
    }
}

#[cfg(all(feature = "planted-bugs", debug_assertions))]
pub use switch::is_planted;
#[cfg(all(feature = "planted-bugs", debug_assertions))]
pub use switch::plant;

/// Always false in this build.
#[cfg(not(all(feature = "planted-bugs", debug_assertions)))]
pub const fn is_planted(_: Bug) -> bool {
    false
}
