//! Reads what is left of a damaged log.

use std::collections::BTreeMap;
use std::fs::OpenOptions;
use std::path::{Path, PathBuf};

use codeq::Decode;
use raft_log::{RaftLogAction, RaftLogRecord, WALRecord};
use tracing::warn;

use super::codec::LogId;
use super::{Record, Types, Vote, WalState};
use crate::engine::store::{Error, files};
use rscaler_model::LogPosition;

/// Disks write whole sectors, so the part of a write that has not reached the disk begins at a multiple of this.
const SECTOR_BYTES: usize = 512;
/// A complete record ends with a CRC-32, so it is not expected to end with this many zero bytes.
const ZEROS_MIN: usize = 4;

fn chunks(dir: &Path) -> Result<Vec<PathBuf>, Error> {
    let names = files::list(dir)?;
    Ok(names.iter().filter(|name| name.ends_with(".wal")).map(|name| dir.join(name)).collect())
}

/// Removes sectors of zeros from the end of the log. Returns whether there were any.
///
/// After a power failure a file can have its new size without its last sectors. Those were never synced, so nothing in
/// them was acknowledged. Without them the last record ends early, and `raft_log` cuts it off. Any other damage remains.
pub(super) fn cut_zeroed_end(dir: &Path) -> Result<bool, Error> {
    let Some(path) = chunks(dir)?.pop() else { return Ok(false) };
    let bytes = files::read(&path)?.unwrap_or_default();
    let written = bytes.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1);
    let end = written.next_multiple_of(SECTOR_BYTES);
    if end + ZEROS_MIN > bytes.len() {
        return Ok(false);
    }
    warn!(file = %path.display(), bytes = bytes.len() - end, "the last write to the log was torn, and is cut off");
    let cut = OpenOptions::new().write(true).open(&path).and_then(|file| file.set_len(end as u64));
    cut.map_err(|error| Error::io(format!("cutting the end of {}", path.display()), error))?;
    Ok(true)
}

/// The records of a log that can still be read.
#[derive(Default)]
pub(crate) struct Remains {
    entries: BTreeMap<u64, (LogPosition, Record)>,
    committed: Option<LogPosition>,
    purged: Option<LogPosition>,
    /// Whether bytes were skipped since the last entry.
    has_skipped: bool,
    /// The newest vote.
    pub(crate) vote: Vote,
    /// Whether the newest file is missing or ends with damage. Then it is not known how far the log reached.
    pub(crate) is_end_lost: bool,
}

impl Remains {
    /// Reads all files of the log in `dir`. After damage it goes on at the next record whose checksums are right.
    pub(crate) fn read(dir: &Path) -> Result<Remains, Error> {
        let mut remains = Remains { is_end_lost: true, ..Remains::default() };
        for path in chunks(dir)? {
            let bytes = files::read(&path)?.unwrap_or_default();
            let mut rest = &bytes[..];
            remains.is_end_lost = true;
            while !rest.is_empty() {
                let mut after = rest;
                let record = RaftLogRecord::<Types>::decode(&mut after);
                remains.is_end_lost = record.is_err();
                match record {
                    Ok(record) => {
                        remains.take(record);
                        rest = after;
                    }
                    Err(_) => {
                        remains.has_skipped = true;
                        rest = &rest[1..];
                    }
                }
            }
        }
        Ok(remains)
    }

    fn take(&mut self, record: RaftLogRecord<Types>) {
        match record {
            WALRecord::Checkpoint(state) => {
                self.vote = self.vote.max(state.vote().copied().unwrap_or_default());
                self.committed = self.committed.max(state.committed().map(|id| id.0));
                self.purged = self.purged.max(state.purged().map(|id| id.0));
            }
            WALRecord::Action(RaftLogAction::SaveVote(vote)) => self.vote = self.vote.max(vote),
            WALRecord::Action(RaftLogAction::Append(LogId(position), record)) => {
                // Drops the entries from this index on, because the record that truncated the log before this entry may be
                // lost.
                self.entries.split_off(&position.index);
                if std::mem::take(&mut self.has_skipped)
                    && self.last().is_some_and(|last| last.term != position.term)
                {
                    // Drops all uncommitted entries, too. The skipped bytes may have held entries of the new term that
                    // replaced them.
                    self.entries.split_off(&self.committed.map_or(0, |committed| committed.index + 1));
                }
                self.entries.insert(position.index, (position, record));
            }
            WALRecord::Action(RaftLogAction::TruncateAfter(last)) => {
                self.entries.split_off(&last.map_or(0, |LogId(last)| last.index + 1));
            }
            WALRecord::Action(RaftLogAction::Commit(LogId(last))) => {
                self.committed = self.committed.max(Some(last))
            }
            WALRecord::Action(RaftLogAction::PurgeUpto(LogId(last))) => {
                self.purged = self.purged.max(Some(last))
            }
        }
    }

    /// Returns the range of the damaged log. It always reports the log as purged, even if the log begins with the first entry, because a
    /// store would otherwise delete its snapshot.
    pub(crate) fn state(&self) -> WalState {
        let purged = Some(self.purged.unwrap_or_default());
        WalState { vote: Some(self.vote), last: self.last().max(purged), committed: self.committed, purged }
    }

    /// The last entry that can be read.
    pub(crate) fn last(&self) -> Option<LogPosition> {
        self.entries.last_key_value().map(|(_, (position, _))| *position)
    }

    /// The entries from index `first` on, up to the first one that is missing.
    pub(crate) fn into_entries_from(mut self, first: u64) -> Vec<(LogPosition, Record)> {
        let later = self.entries.split_off(&first).into_values().zip(first..);
        later.take_while(|((position, _), index)| position.index == *index).map(|(entry, _)| entry).collect()
    }
}
