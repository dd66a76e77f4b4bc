use std::io;

use super::wal::{Completion, Record, Vote, Wal, WalState};
use rscaler_model::LogPosition;

/// The Raft log and the vote, as consensus uses them. [`Wal`] is the implementation on a real disk. An implementation
/// must keep the order of votes and appends, and may report a write as done only when it is on disk.
pub trait Log: Send + Sync + 'static {
    /// The current content, including what is not synced yet.
    fn state(&self) -> WalState;

    /// Appends entries after the last one. They can be read when this returns. `done` is called once they are on disk.
    ///
    /// # Errors
    /// Every error is fatal and reported. `done` is then called with it, too.
    fn append(&self, entries: Vec<(LogPosition, Record)>, done: Completion) -> io::Result<()>;

    /// Saves a vote.
    ///
    /// # Errors
    /// Like [`Log::append`].
    fn save_vote(&self, vote: Vote, done: Completion) -> io::Result<()>;

    /// Removes the entries from `index` on. This becomes durable with the next append.
    ///
    /// # Errors
    /// Every error is fatal and reported.
    fn truncate_from(&self, index: u64) -> io::Result<()>;

    /// Removes the entries up to and including `upto`.
    ///
    /// # Errors
    /// Every error is fatal and reported.
    fn purge(&self, upto: LogPosition) -> io::Result<()>;

    /// Records how far the log is committed. This alone causes no sync.
    ///
    /// # Errors
    /// Every error is fatal and reported.
    fn save_committed(&self, committed: LogPosition) -> io::Result<()>;

    /// Returns entries of `from..to` that are in the log, in order and without a gap, up to `bytes_max` in all. The
    /// first entry is returned whatever its size. May read from disk, see [`Log::is_cached`].
    ///
    /// # Errors
    /// Every error is fatal and reported.
    fn read(&self, from: u64, to: u64, bytes_max: usize) -> io::Result<Vec<(LogPosition, Record)>>;

    /// Whether entries from `index` on are in memory, so that reading them does not block.
    fn is_cached(&self, index: u64) -> bool;
}

impl Log for Wal {
    fn state(&self) -> WalState {
        Wal::state(self)
    }

    fn append(&self, entries: Vec<(LogPosition, Record)>, done: Completion) -> io::Result<()> {
        Wal::append(self, entries, done)
    }

    fn save_vote(&self, vote: Vote, done: Completion) -> io::Result<()> {
        Wal::save_vote(self, vote, done)
    }

    fn truncate_from(&self, index: u64) -> io::Result<()> {
        Wal::truncate_from(self, index)
    }

    fn purge(&self, upto: LogPosition) -> io::Result<()> {
        Wal::purge(self, upto)
    }

    fn save_committed(&self, committed: LogPosition) -> io::Result<()> {
        Wal::save_committed(self, committed)
    }

    fn read(&self, from: u64, to: u64, bytes_max: usize) -> io::Result<Vec<(LogPosition, Record)>> {
        Wal::read(self, from, to, bytes_max)
    }

    fn is_cached(&self, index: u64) -> bool {
        Wal::is_cached(self, index)
    }
}
