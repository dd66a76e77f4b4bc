//! Decides whether a *commit notice*, an append without entries, waits for the next entries.
//!
//! A client that writes one thing after the other causes two messages to each follower for each write: the entry, and the notice that it
//! is committed. The next entry follows at once and says that, too. So leaving the notice out saves half of the messages. But it must not
//! wait if a follower has forwarded a write, because that follower answers its client only after the notice.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

/// How long a notice waits for entries.
const WAIT_MAX: Duration = Duration::from_millis(2);
/// For how long no notice waits after a write was forwarded.
const AFTER_FORWARDED: Duration = Duration::from_millis(100);

/// When a follower last forwarded a write to this peer.
#[derive(Clone, Default)]
pub(super) struct Forwarded(Arc<Mutex<Option<Instant>>>);

impl Forwarded {
    pub(super) fn note(&self, now: Instant) {
        *self.0.lock() = Some(now);
    }
}

/// The notices for one follower.
pub(super) struct CommitNotices {
    forwarded: Forwarded,
    /// When the last one was made, unless entries have come since.
    last: Option<Instant>,
    /// Whether entries have followed the last one within [`WAIT_MAX`].
    was_followed: bool,
}

impl CommitNotices {
    pub(super) fn new(forwarded: Forwarded) -> CommitNotices {
        CommitNotices { forwarded, last: None, was_followed: false }
    }

    pub(super) fn note_entries(&mut self, now: Instant) {
        if let Some(last) = self.last.take() {
            self.was_followed = now <= last + WAIT_MAX;
        }
    }

    /// Until when a new notice may wait. `None` if it must be sent now.
    pub(super) fn wait_until(&mut self, now: Instant) -> Option<Instant> {
        self.last = Some(now);
        let is_awaited = self.forwarded.0.lock().is_some_and(|at| now < at + AFTER_FORWARDED);
        (std::mem::take(&mut self.was_followed) && !is_awaited).then_some(now + WAIT_MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_notice_waits_only_while_writes_follow_each_other_closely_and_none_was_forwarded() {
        let (forwarded, began) = (Forwarded::default(), Instant::now());
        let (mut notices, at) =
            (CommitNotices::new(forwarded.clone()), |ms| began + Duration::from_millis(ms));
        let mut write = |entry, commit| {
            notices.note_entries(at(entry));
            notices.wait_until(at(commit))
        };
        assert_eq!([write(0, 5), write(6, 11), write(12, 17)], [None, Some(at(13)), Some(at(19))]);
        assert_eq!([write(30, 35), write(36, 41)], [None, Some(at(43))], "after a pause");
        forwarded.note(at(42));
        assert_eq!([write(42, 47), write(48, 150)], [None, Some(at(152))]);
    }
}
