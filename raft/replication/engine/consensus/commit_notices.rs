//! Leaves out a *commit notice*, an append without entries, if the next entries follow at once.
//!
//! A client that writes one thing after the other causes two messages to each follower for each write: the entry, and the
//! notice that it is committed. The next entry follows at once and carries the commit index, too. So leaving the notice out
//! saves half of the messages. But a notice is not delayed if a follower has forwarded a write, because that follower
//! answers its client only after the notice.

use std::sync::Arc;
use std::time::Duration;

use futures::{Stream, StreamExt, stream};
use parking_lot::Mutex;
use tokio::time::{Instant, timeout_at};

/// How long a notice waits for entries.
const WAIT_MAX: Duration = Duration::from_millis(2);
/// After a follower has forwarded a write, notices are sent without delay for this long.
const AFTER_FORWARDED: Duration = Duration::from_millis(100);

/// When a follower last forwarded a write to this peer.
#[derive(Clone, Default)]
pub(super) struct Forwarded(Arc<Mutex<Option<Instant>>>);

impl Forwarded {
    pub(super) fn note(&self, now: Instant) {
        *self.0.lock() = Some(now);
    }
}

/// Passes on the requests for one follower. A notice that waits is replaced by any later request, and openraft accepts the
/// answer to that request for both. The first request of a stream never waits. So heartbeats never wait, because each has a
/// stream of its own.
pub(super) fn thin_out<T>(
    requests: impl Stream<Item = T> + Unpin,
    is_notice: fn(&T) -> bool,
    forwarded: Forwarded,
) -> impl Stream<Item = T> {
    let notices = Notices { forwarded, last: None, was_followed: false };
    stream::unfold((requests.fuse(), notices), move |(mut requests, mut notices)| async move {
        let mut request = requests.next().await?;
        while let Some(until) = notices.wait_until(is_notice(&request), Instant::now())
            && let Ok(Some(later)) = timeout_at(until, requests.next()).await
        {
            request = later;
        }
        Some((request, (requests, notices)))
    })
}

struct Notices {
    forwarded: Forwarded,
    /// When the last notice was made. `None` if entries have come since.
    last: Option<Instant>,
    /// Whether entries have followed the last notice within [`WAIT_MAX`].
    was_followed: bool,
}

impl Notices {
    /// Returns the time until which a new request may be held back, or `None` if it must be sent now.
    fn wait_until(&mut self, is_notice: bool, now: Instant) -> Option<Instant> {
        if !is_notice {
            self.was_followed = self.last.take().map_or(self.was_followed, |last| now <= last + WAIT_MAX);
            return None;
        }
        self.last = Some(now);
        let is_awaited = self.forwarded.0.lock().is_some_and(|at| now < at + AFTER_FORWARDED);
        (std::mem::take(&mut self.was_followed) && !is_awaited).then_some(now + WAIT_MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each letter takes a millisecond: `e` has entries, `n` is a notice, `.` is nothing, and `f` a forwarded write. Returns what is sent.
    async fn sent(story: &str) -> String {
        let forwarded = Forwarded::default();
        let began = Instant::now();
        let requests = stream::iter((0..).zip(story.bytes())).filter_map(async |(ms, letter)| {
            tokio::time::sleep_until(began + Duration::from_millis(ms)).await;
            if letter == b'f' {
                forwarded.note(Instant::now());
            }
            b"en".contains(&letter).then_some(letter)
        });
        let mut sent = vec![b'.'; story.len()];
        let each = |letter| {
            sent[began.elapsed().as_millis() as usize] = letter;
            async {}
        };
        thin_out(Box::pin(requests), |letter| *letter == b'n', forwarded.clone()).for_each(each).await;
        sent.into_iter().map(char::from).collect()
    }

    #[tokio::test(start_paused = true)]
    async fn a_notice_is_left_out_only_while_writes_follow_each_other_closely_and_none_was_forwarded() {
        for (story, expected) in [
            ("en...en...en", "en...en...en"),
            ("enenenen....", "ene.e.e..n.."),
            ("enenen", "ene.en"),
            ("enen....enen....", "ene..n..ene..n.."),
            ("fenenenen", ".enenenen"),
        ] {
            assert_eq!(sent(story).await, expected, "{story}");
        }
    }
}
