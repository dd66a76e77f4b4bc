//! Buffers input that a client has sent and the process has not read yet.
//!
//! For data that goes to a handler, the SSH library enlarges the channel's window on arrival. The handler
//! could only pause the whole connection, which would also stop window updates and signals for other
//! sessions. With a process that echoes its input this leads to a deadlock.
//!
//! So the input is queued, and all sessions of a host share one budget. The more of it is used, the longer the connection
//! pauses after each piece. These are milliseconds, which is enough for a process that reads its input, and never blocks the
//! connection. If a session still exceeds the budget, its process does not read, and the session is ended.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use tokio::io::{AsyncWrite, AsyncWriteExt};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};

/// How many bytes of unread input one host buffers for all its sessions.
pub(super) const BUDGET_BYTES: usize = 16 << 20;

/// The pause after a piece of input if the budget is nearly used up. A piece has at most 32 KiB.
const PAUSE_MAX: Duration = Duration::from_millis(8);

/// Each piece counts as this many extra bytes, so that many small pieces are charged for the memory that they really need.
const PIECE_BYTES: usize = 128;

/// Creates the budget for one host.
pub(super) fn budget() -> Arc<Semaphore> {
    Arc::new(Semaphore::new(BUDGET_BYTES))
}

/// The budget is exceeded.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Overdrawn;

struct Piece {
    data: Bytes,
    /// Returns its part of the budget when the piece was written or dropped.
    _permit: OwnedSemaphorePermit,
}

/// The connection's side of the queue. Dropping it ends the input.
pub(super) struct Queue {
    budget: Arc<Semaphore>,
    pieces: mpsc::UnboundedSender<Piece>,
}

/// The process's side of the queue.
pub(super) struct Feed {
    pieces: mpsc::UnboundedReceiver<Piece>,
}

/// Creates a queue that uses this budget.
pub(super) fn queue(budget: Arc<Semaphore>) -> (Queue, Feed) {
    let (sender, receiver) = mpsc::unbounded_channel();
    (Queue { budget, pieces: sender }, Feed { pieces: receiver })
}

impl Queue {
    /// Queues a piece of input. Returns how long to pause before the next one. If the process no longer reads, the
    /// input is dropped.
    pub(super) fn push(&self, data: &[u8]) -> Result<Duration, Overdrawn> {
        if self.pieces.is_closed() {
            return Ok(Duration::ZERO);
        }
        let cost = u32::try_from(data.len() + PIECE_BYTES).map_err(|_| Overdrawn)?;
        let permit = Arc::clone(&self.budget).try_acquire_many_owned(cost).map_err(|_| Overdrawn)?;
        // This fails if the process has just closed its stdin, which is not an error.
        let _ = self.pieces.send(Piece { data: Bytes::copy_from_slice(data), _permit: permit });
        Ok(pause(self.budget.available_permits()))
    }
}

/// Returns the pause after a piece. There is none while less than a quarter of the budget is used. After that, the pause grows linearly to
/// [`PAUSE_MAX`].
fn pause(left_bytes: usize) -> Duration {
    const FREE_BYTES: usize = BUDGET_BYTES / 4;
    let used_bytes = BUDGET_BYTES.saturating_sub(left_bytes);
    let over = used_bytes.saturating_sub(FREE_BYTES) as f64 / (BUDGET_BYTES - FREE_BYTES) as f64;
    PAUSE_MAX.mul_f64(over)
}

impl Feed {
    /// Writes the input to `pipe` until the input ends or `pipe` is closed, and then closes `pipe`.
    pub(super) async fn run(mut self, mut pipe: impl AsyncWrite + Unpin) {
        while let Some(piece) = self.pieces.recv().await {
            if pipe.write_all(&piece.data).await.is_err() {
                // The process has closed its stdin. This is not an error.
                return;
            }
        }
        let _ = pipe.shutdown().await;
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[tokio::test]
    async fn input_arrives_whole_and_returns_its_budget() {
        let budget = budget();
        let (queue, feed) = queue(Arc::clone(&budget));
        for _ in 0..100 {
            queue.push(b"0123456789").unwrap();
        }
        assert_eq!(budget.available_permits(), BUDGET_BYTES - 100 * (10 + PIECE_BYTES));
        drop(queue);
        let mut written = Vec::new();
        feed.run(&mut written).await;
        assert_eq!(written, b"0123456789".repeat(100));
        assert_eq!(budget.available_permits(), BUDGET_BYTES);
    }

    #[test]
    fn the_pause_grows_with_what_is_unread() {
        assert_eq!(pause(BUDGET_BYTES), Duration::ZERO);
        assert_eq!(pause(BUDGET_BYTES * 3 / 4), Duration::ZERO);
        assert_eq!(pause(BUDGET_BYTES * 3 / 8), PAUSE_MAX / 2);
        assert_eq!(pause(0), PAUSE_MAX);
    }

    #[test]
    fn the_budget_is_shared_and_can_be_overdrawn() {
        let budget = budget();
        let (one, feed_one) = queue(Arc::clone(&budget));
        let (two, _feed_two) = queue(Arc::clone(&budget));
        let half = vec![0; BUDGET_BYTES / 2];
        one.push(&half).unwrap();
        assert_eq!(two.push(&half), Err(Overdrawn));
        drop(feed_one);
        assert_eq!(one.push(&half), Ok(Duration::ZERO), "what nobody reads costs nothing");
        two.push(&half[..half.len() - PIECE_BYTES]).unwrap();
    }
}
