//! Raft's log and vote on disk, stored with the crate `raft_log`. Only this module uses that crate.
//!
//! All writes go through one lock and one ordered queue, so votes and appends keep their order. A write returns as soon
//! as it can be read. Its completion is called after `fdatasync`. Only one sync runs at a time, and it serves all
//! writes that wait when it begins. So the more writes there are, the fewer syncs each of them costs. Any error stops
//! the log permanently and is reported to [`Fatal`].

mod codec;
mod flusher;
pub(crate) mod salvage;
mod tail;
#[cfg(test)]
mod wal_test;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::RwLock;
use raft_log::RaftLog;
use raft_log::api::raft_log_writer::RaftLogWriter;

pub(super) use codec::LogId;
#[cfg(any(test, feature = "fuzz"))]
pub(crate) use codec::fuzz_records;
pub use codec::{Record, Vote};
pub use flusher::SyncTimes;

use self::flusher::{FlushScheduler, Flushed};
use self::tail::Tail;
use super::{Error, Fatal, files};
use crate::engine::priority::raise_priority;
use rscaler_model::LogPosition;

/// Called when the write is on disk, or with the error if it failed. Must not block, and must not use the log.
pub type Completion = Box<dyn FnOnce(io::Result<()>) + Send>;

/// The format of the log. It is stored in the log itself.
const FORMAT: u64 = 1;

/// This advice is shown to the operator if the log is damaged or missing.
const REMEDY: &str = "This peer may have lost votes or entries that it acknowledged. If most other voters are sound, remove it \
from the control plane, and let it join again as a new peer with an empty data directory. If not, `rscaler recover` continues \
with what is left";

/// The configuration of the log.
#[derive(Clone, Debug)]
pub struct WalConfig {
    /// Its directory, which must not contain anything else.
    pub dir: PathBuf,
    /// The size at which a new file is begun, in bytes.
    pub chunk_bytes_max: usize,
    /// The size of the entries kept in memory, in bytes. The entries of the open file are kept in addition.
    pub cache_bytes_max: usize,
    /// If a sync takes longer than this, the disk counts as failed.
    pub flush_timeout: Duration,
}

impl WalConfig {
    /// Creates a configuration with default settings.
    pub fn new(dir: impl Into<PathBuf>) -> WalConfig {
        WalConfig {
            dir: dir.into(),
            chunk_bytes_max: 4 << 20,
            cache_bytes_max: 4 << 20,
            flush_timeout: Duration::from_secs(30),
        }
    }
}

/// What the caller expects of the log before it is opened.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Expected {
    /// This peer has no identity yet. If there is a log with a vote or entries, it belongs to another peer.
    Nothing,
    /// This peer has an identity, so its log must exist. Without the log, it may have lost a vote that it gave or entries that it
    /// acknowledged.
    Log,
}

/// The content of the log.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct WalState {
    /// The last vote that was saved; `None` if there is none yet.
    pub vote: Option<Vote>,
    /// The last entry. If there is none, the entry up to which the log was purged.
    pub last: Option<LogPosition>,
    /// The last entry that is known to be committed. May be outdated.
    pub committed: Option<LogPosition>,
    /// The log was purged up to and including this entry.
    pub purged: Option<LogPosition>,
}

impl WalState {
    /// The index of the first entry that the log can contain.
    pub fn first_index(&self) -> u64 {
        self.purged.map_or(0, |purged| purged.index + 1)
    }

    /// The index of the next entry.
    pub fn next_index(&self) -> u64 {
        self.last.map_or(0, |last| last.index + 1)
    }
}

#[derive(Debug, Default, Clone, PartialEq, Eq)]
struct Types;

impl raft_log::Types for Types {
    type LogId = LogId;
    type LogPayload = Record;
    type Vote = Vote;
    type Callback = Flushed;
    type UserData = u64;

    fn log_index(id: &LogId) -> u64 {
        id.0.index
    }

    fn payload_size(record: &Record) -> u64 {
        record.bytes() as u64 + 64
    }
}

/// The log. See the documentation of this module.
pub struct Wal {
    shared: Arc<Shared>,
    flusher: Option<std::thread::JoinHandle<()>>,
}

struct Shared {
    log: RwLock<Log>,
    scheduler: Arc<FlushScheduler>,
    fatal: Fatal,
}

struct Log {
    raft_log: RaftLog<Types>,
    tail: Tail,
}

impl Wal {
    /// Opens and locks the log, or creates it.
    ///
    /// # Errors
    /// [`Error::Refused`] if the log is not as the caller expects. [`Error::Corrupt`] if it is damaged in a way that a
    /// crash does not explain; this peer must then join again as a new peer. [`Error::Io`].
    pub fn open(config: &WalConfig, expected: Expected, fatal: Fatal) -> Result<Wal, Error> {
        let known = files::list(&config.dir)?.iter().any(|name| name.ends_with(".wal"));
        if expected == Expected::Log && !known {
            return Err(Error::Refused(format!(
                "this peer has an identity but no log in {}. {REMEDY}",
                config.dir.display()
            )));
        }
        files::create_dir(&config.dir)?;
        let raft_log = match open_raft_log(config) {
            Err(Error::Corrupt { .. }) if salvage::cut_zeroed_end(&config.dir)? => open_raft_log(config)?,
            opened => opened?,
        };
        let mut log = Log { raft_log, tail: Tail::new(config.cache_bytes_max / 2) };
        check_format(&mut log.raft_log, &config.dir)?;
        check_complete(&log.raft_log, &config.dir)?;
        sync_files(&config.dir)?;
        let state = log.state();
        if expected == Expected::Nothing && (state.vote.is_some() || state.last.is_some()) {
            return Err(Error::Refused(format!(
                "there is a log in {} but this peer has no identity: it belongs to another peer, or the identity \
                 was lost. Use an empty data directory, or restore the identity file",
                config.dir.display()
            )));
        }
        let shared = Arc::new(Shared {
            log: RwLock::new(log),
            scheduler: FlushScheduler::new(config.flush_timeout, fatal.clone()),
            fatal,
        });
        let flusher = flusher::spawn(Arc::clone(&shared))?;
        Ok(Wal { shared, flusher: Some(flusher) })
    }

    /// The current content, including what is not synced yet.
    pub fn state(&self) -> WalState {
        self.shared.log.read().state()
    }

    /// Appends entries that follow the last one. They can be read when this returns.
    ///
    /// # Errors
    /// Every error is fatal and reported. `done` is then called with it, too.
    pub fn append(
        &self,
        entries: impl IntoIterator<Item = (LogPosition, Record)>,
        done: Completion,
    ) -> io::Result<()> {
        let mut bytes = 0;
        self.write("appending to the log", Some(done), |log| {
            for (position, record) in entries {
                bytes += record.bytes() as u64 + 64;
                log.tail.push(position.index, record.bytes() + 64);
                log.raft_log.append([(LogId(position), record)])?;
            }
            Ok(bytes)
        })
    }

    /// Saves a vote.
    ///
    /// # Errors
    /// Like [`Wal::append`].
    pub fn save_vote(&self, vote: Vote, done: Completion) -> io::Result<()> {
        self.write("saving the vote", Some(done), |log| log.raft_log.save_vote(vote).map(|_| 64))
    }

    /// Removes the entries from `index` on. This becomes durable with the next append.
    ///
    /// # Errors
    /// Every error is fatal and reported.
    pub fn truncate_from(&self, index: u64) -> io::Result<()> {
        self.write("truncating the log", None, |log| {
            if index < log.state().next_index() {
                log.tail.truncate_from(index);
                log.raft_log.truncate(index)?;
            }
            Ok(0)
        })
    }

    /// Removes the entries up to and including `upto`. Files that contain no other entries are deleted after a sync.
    ///
    /// # Errors
    /// Every error is fatal and reported.
    pub fn purge(&self, upto: LogPosition) -> io::Result<()> {
        self.write("purging the log", None, |log| log.raft_log.purge(LogId(upto)).map(|_| 64))?;
        self.shared.scheduler.want_sync();
        Ok(())
    }

    /// Records how far the log is committed. This alone causes no write and no sync; it is stored with the next write,
    /// and only saves work after a start. A position that is not newer, or not in the log, is ignored.
    ///
    /// # Errors
    /// Every error is fatal and reported.
    pub fn save_committed(&self, committed: LogPosition) -> io::Result<()> {
        self.write("saving what is committed", None, |log| {
            let state = log.state();
            if Some(committed) > state.committed && Some(committed) <= state.last {
                log.raft_log.commit(LogId(committed))?;
            }
            Ok(0)
        })
    }

    /// Returns entries of `from..to` that are in the log, in order and without a gap, up to `bytes_max` in all. The
    /// first entry is returned whatever its size. May read from disk, see [`Wal::is_cached`].
    ///
    /// # Errors
    /// Every error is fatal and reported.
    pub fn read(&self, from: u64, to: u64, bytes_max: usize) -> io::Result<Vec<(LogPosition, Record)>> {
        self.check_alive()?;
        let log = self.shared.log.read();
        let state = log.state();
        let from = from.max(state.first_index());
        let to = to.min(state.next_index());
        let mut entries = Vec::new();
        if from >= to {
            return Ok(entries);
        }
        let mut bytes = 0;
        let mut next = from;
        for entry in log.raft_log.read(from, to) {
            let (LogId(position), record) = entry.map_err(|error| self.fail("reading the log", error))?;
            if entries.is_empty() && state.purged.is_none() {
                // The first entry of a log may have an index above 0.
                next = position.index;
            }
            if position.index != next {
                break;
            }
            bytes += record.bytes() + 64;
            if bytes > bytes_max && !entries.is_empty() {
                return Ok(entries);
            }
            entries.push((position, record));
            next += 1;
        }
        if next != to && !(entries.is_empty() && state.purged.is_none()) {
            let gap = Error::corrupt("the log", format!("entry {next} is missing"));
            return Err(self.fail("reading the log", gap.into()));
        }
        Ok(entries)
    }

    /// Whether entries from `index` on are in memory, so that reading them does not block.
    pub fn is_cached(&self, index: u64) -> bool {
        self.shared.log.read().tail.contains(index)
    }

    /// The number of bytes that are written but not synced. While there are too many, proposals should be refused.
    pub fn unflushed_bytes(&self) -> u64 {
        self.shared.scheduler.unflushed_bytes()
    }

    /// Returns a handle that reports how long the log's syncs take.
    pub fn sync_times(&self) -> SyncTimes {
        SyncTimes(Arc::clone(&self.shared.scheduler))
    }

    /// Returns the index up to which the log should be purged so that the old files take at most `bytes_max`. A file is old if all its
    /// entries are below `before`. Returns `None` if they already fit. Only whole files are deleted.
    pub fn surplus(&self, before: u64, bytes_max: u64) -> Option<u64> {
        let files = self.shared.log.read().raft_log.stat().closed_chunks;
        let ends = files.iter().rev().filter_map(|file| Some((file.log_state.last()?.0.index, file.size)));
        let mut bytes = 0;
        let mut behind = ends.filter(|(last, _)| *last < before);
        let (last, _) = behind.find(|(_, size)| {
            bytes += size;
            bytes > bytes_max
        })?;
        Some(last)
    }

    fn write(
        &self,
        doing: &str,
        done: Option<Completion>,
        work: impl FnOnce(&mut Log) -> io::Result<u64>,
    ) -> io::Result<()> {
        let mut log = self.shared.log.write();
        if let Err(error) = self.check_alive() {
            return fail_write(error, done);
        }
        match work(&mut log) {
            Ok(bytes) => {
                let Some(done) = done else { return Ok(()) };
                let begun = self.shared.scheduler.sync(&mut log, done, bytes);
                drop(log);
                begun.map_err(|error| self.fail(doing, error))
            }
            Err(error) => {
                drop(log);
                fail_write(self.fail(doing, error), done)
            }
        }
    }

    fn check_alive(&self) -> io::Result<()> {
        match self.shared.fatal.reason() {
            None => Ok(()),
            Some(reason) => Err(io::Error::other(format!("the log has stopped: {reason}"))),
        }
    }

    fn fail(&self, doing: &str, error: io::Error) -> io::Error {
        self.shared.fatal.report_io(doing, &error);
        error
    }
}

/// Passes the error of a write to its completion, if it has one, and returns it.
fn fail_write(error: io::Error, done: Option<Completion>) -> io::Result<()> {
    if let Some(done) = done {
        done(Err(io::Error::new(error.kind(), error.to_string())));
    }
    Err(error)
}

impl Drop for Wal {
    fn drop(&mut self) {
        self.shared.scheduler.close();
        if let Some(flusher) = self.flusher.take() {
            // The thread reports its own failures. After a panic there is nothing left to do.
            let _ = flusher.join();
        }
    }
}

impl Log {
    fn state(&self) -> WalState {
        let state = self.raft_log.log_state();
        WalState {
            vote: state.vote().copied(),
            last: state.last().map(|id| id.0),
            committed: state.committed().map(|id| id.0),
            purged: state.purged().map(|id| id.0),
        }
    }
}

fn open_raft_log(config: &WalConfig) -> Result<RaftLog<Types>, Error> {
    let dir = config
        .dir
        .to_str()
        .ok_or_else(|| Error::Refused(format!("the path {} is not valid Unicode", config.dir.display())))?;
    let mut settings = raft_log::Config::new(dir);
    settings.wal.chunk_max_size = Some(config.chunk_bytes_max);
    settings.wal.read_buffer_size = Some(1 << 20);
    // Turns off the batching delay of `raft_log`. The flusher of this module already forms batches, so the delay would only slow down each
    // write.
    settings.wal.flush_batch_wait = Some(Duration::ZERO);
    settings.wal.truncate_incomplete_record = Some(true);
    settings.log_cache_capacity = Some(config.cache_bytes_max);
    settings.log_cache_max_items = Some(100_000);
    let opening = format!("opening the log in {}", config.dir.display());
    // Opens the log on a thread with a raised priority. The crate starts a writer thread, which inherits that priority, and
    // every entry has to wait for that thread.
    let opener = std::thread::spawn(move || {
        raise_priority();
        RaftLog::open(Arc::new(settings))
    });
    // A panic counts as damage, because the crate panics if a file in the middle is empty.
    let opened = opener
        .join()
        .unwrap_or_else(|_| Err(io::Error::new(io::ErrorKind::InvalidData, "a file of it is empty")));
    opened.map_err(|error| match error.kind() {
        io::ErrorKind::WouldBlock => {
            Error::Refused(format!("the log in {} is in use by another process", config.dir.display()))
        }
        io::ErrorKind::InvalidData | io::ErrorKind::UnexpectedEof | io::ErrorKind::Other => {
            Error::corrupt(format!("the log in {}", config.dir.display()), format!("{error}. {REMEDY}"))
        }
        _ => Error::io(opening, error),
    })
}

fn check_format(raft_log: &mut RaftLog<Types>, dir: &Path) -> Result<(), Error> {
    let state = raft_log.log_state();
    match state.user_data {
        Some(FORMAT) => Ok(()),
        Some(other) => Err(Error::Refused(format!(
            "the log in {} has format {other}, and this version reads {FORMAT}: upgrade this peer",
            dir.display()
        ))),
        None if state.vote().is_none() && state.last().is_none() => {
            let opening = || format!("beginning the log in {}", dir.display());
            raft_log.save_user_data(Some(FORMAT)).map_err(|error| Error::io(opening(), error))?;
            let (flushed, done) = Flushed::begin();
            raft_log.flush(true, Some(flushed)).map_err(|error| Error::io(opening(), error))?;
            done.recv()
                .unwrap_or_else(|_| Err(io::Error::other("the log's writer has stopped")))
                .map_err(|error| Error::io(opening(), error))
        }
        None => {
            Err(Error::corrupt(format!("the log in {}", dir.display()), "it has no record of its format"))
        }
    }
}

/// Syncs the log. A process that was killed may have left records that are written but not synced. From now on this
/// peer relies on them, for example on a vote that it gave, so they must survive a power failure, too.
fn sync_files(dir: &Path) -> Result<(), Error> {
    for name in files::list(dir)?.iter().filter(|name| name.ends_with(".wal")) {
        let path = dir.join(name);
        std::fs::File::open(&path)
            .and_then(|file| file.sync_data())
            .map_err(|error| Error::io(format!("syncing {}", path.display()), error))?;
    }
    files::sync_dir(dir)
}

/// Checks that the first and the last entry exist. The crate detects gaps between files and between entries, but not
/// missing files at the beginning.
fn check_complete(raft_log: &RaftLog<Types>, dir: &Path) -> Result<(), Error> {
    let state = raft_log.log_state();
    let first = state.purged().map_or(0, |purged| purged.0.index + 1);
    let next = state.last().map_or(0, |last| last.0.index + 1);
    for index in [first, next.saturating_sub(1)] {
        if first >= next {
            break;
        }
        let found = raft_log.read(index, index + 1).next();
        if !matches!(found, Some(Ok((LogId(position), _))) if position.index == index) {
            return Err(Error::corrupt(
                format!("the log in {}", dir.display()),
                format!("entry {index} of {first} to {} is missing. {REMEDY}", next - 1),
            ));
        }
    }
    Ok(())
}
