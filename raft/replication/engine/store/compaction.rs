//! Copies a database to a smaller file. Files of sled hardly ever shrink, and each rewritten value leaves its old
//! version behind as garbage. The copy replaces the old directory by renaming. [`recover_dir`] cleans up after a crash.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::Error;
use super::volume::{Database, Volume};

/// How much disk space must stay free, so that the stored data can be opened again.
pub(super) const FREE_BYTES_MIN: u64 = 16 << 20;

/// The size of sled's cache for the copy. It can be small, because the copy is written once and not read.
const COPY_CACHE_BYTES: u64 = 4 << 20;

/// The expected size of the first copy, in percent of the live data.
const COPY_PERCENT: u64 = 200;

/// How much garbage a database's file may contain before it is copied. While a database is copied, no checkpoint is
/// written, and applied changes have to wait.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Garbage {
    /// No garbage is allowed. This is used if the disk is nearly full.
    No,
    /// The garbage may be half as large as the live data. Removing one byte of garbage then costs copying two bytes.
    Little,
    /// The garbage may be as large as the live data. This is used while the peer writes a lot.
    Much,
}

impl Garbage {
    pub(super) fn bytes_max(self, live: u64) -> u64 {
        match self {
            Garbage::No => 0,
            Garbage::Little => live / 2,
            Garbage::Much => live,
        }
    }
}

/// What to do about a file with garbage.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum CompactionChoice {
    Keep,
    Copy,
    /// It should be copied, but there is not enough disk space.
    NoRoom,
}

/// Decides whether to copy a file of `size` bytes with `live` bytes of live data. A copy would take about `copy` bytes. A file with less
/// than `spare` bytes of garbage is never copied.
fn judge(garbage: Garbage, size: u64, live: u64, copy: u64, free: u64, spare: u64) -> CompactionChoice {
    if size <= copy + garbage.bytes_max(live) + spare {
        CompactionChoice::Keep
    } else if free < size.min(copy + copy / 4) {
        CompactionChoice::NoRoom
    } else {
        CompactionChoice::Copy
    }
}

/// A database that is copied to a smaller file when it contains much garbage.
pub(super) struct Compacted {
    pub(super) db: Arc<dyn Database>,
    volume: Arc<dyn Volume>,
    dir: PathBuf,
    cache_bytes: u64,
    /// The database is never copied while it has fewer bytes of garbage than this.
    garbage_bytes: u64,
    /// The size of the live data when it was last measured.
    live_bytes: u64,
    /// The size of a copy, in percent of the live data. sled writes some data twice.
    copy_percent: u64,
    /// The size of the file and the free disk space when a copy did not fit.
    no_room: Option<(u64, u64)>,
}

impl Compacted {
    /// Opens the database in a directory, or creates it.
    pub(super) fn open(
        volume: &Arc<dyn Volume>,
        dir: PathBuf,
        cache_bytes: u64,
        garbage_bytes: u64,
    ) -> Result<Compacted, Error> {
        let db = volume.database(&dir, cache_bytes)?;
        let volume = Arc::clone(volume);
        Ok(Compacted {
            db,
            volume,
            dir,
            cache_bytes,
            garbage_bytes,
            live_bytes: 0,
            copy_percent: COPY_PERCENT,
            no_room: None,
        })
    }

    /// Whether the database must be copied now. `find_live` reads everything and returns the size of the live data.
    pub(super) fn is_due(
        &mut self,
        garbage: Garbage,
        find_live: impl FnOnce() -> Result<u64, Error>,
    ) -> Result<bool, Error> {
        let size = self.db.size_on_disk()?;
        let spare = self.garbage_bytes;
        let free = self.volume.free_bytes(&self.dir)?;
        let percent = self.copy_percent;
        let verdict_for = |live: u64| judge(garbage, size, live, live * percent / 100, free, spare);
        let had_no_room = self
            .no_room
            .is_some_and(|(size_then, free_then)| size <= size_then + spare && free <= free_then + spare);
        if had_no_room || verdict_for(self.live_bytes) == CompactionChoice::Keep {
            return Ok(false);
        }
        let live = find_live()?;
        self.live_bytes = live;
        let verdict = verdict_for(live);
        self.no_room = (verdict == CompactionChoice::NoRoom).then_some((size, free));
        let what = self.dir.file_name().unwrap_or_default().to_string_lossy();
        match verdict {
            CompactionChoice::Keep => {}
            CompactionChoice::NoRoom => {
                tracing::warn!(
                    what = &*what,
                    size,
                    live,
                    free,
                    "not enough disk space to copy this database to a smaller file"
                )
            }
            CompactionChoice::Copy => tracing::info!(what = &*what, size, live, "copying to a smaller file"),
        }
        Ok(verdict == CompactionChoice::Copy)
    }

    /// Creates a new database next to this one. Once it is filled, synced and closed, [`Compacted::replace`] puts it in
    /// place of this one.
    pub(super) fn begin_copy(&self) -> Result<Arc<dyn Database>, Error> {
        begin_fresh(&*self.volume, &self.dir)
    }

    /// Replaces this database by the copy. `let_go` must replace all trees of this database by trees of the empty one
    /// that it is given, so that the files are no longer in use.
    ///
    /// # Errors
    /// [`Error`]. The database is then closed, and the peer must stop.
    pub(super) fn replace(
        &mut self,
        let_go: impl FnOnce(&Arc<dyn Database>) -> Result<(), Error>,
    ) -> Result<(), Error> {
        let [old, closed] = ["old", "closed"].map(|word| self.beside(word));
        self.db.sync()?;
        self.volume.remove_dir(&closed)?;
        let empty = self.volume.database(&closed, 1 << 20)?;
        let_go(&empty)?;
        self.db = empty;
        self.volume.rename(&self.dir, &old)?;
        self.volume.rename(&fresh_dir(&self.dir), &self.dir)?;
        self.db = self.volume.database(&self.dir, self.cache_bytes)?;
        // Updates the estimate only from large databases, because even an empty file of sled has a certain size.
        if self.live_bytes > self.garbage_bytes {
            self.copy_percent = self.db.size_on_disk()? * 100 / self.live_bytes + 1;
        }
        Ok(())
    }

    /// Removes what [`Compacted::replace`] left. Call this once the trees of the empty database are no longer in use.
    pub(super) fn clean_up(&self) -> Result<(), Error> {
        self.volume.remove_dir(&self.beside("closed"))?;
        self.volume.remove_dir(&self.beside("old"))
    }

    fn beside(&self, word: &str) -> PathBuf {
        self.dir.with_extension(word)
    }
}

/// The directory in which the new content of `dir` is prepared.
pub(super) fn fresh_dir(dir: &Path) -> PathBuf {
    dir.with_extension("fresh")
}

/// Creates a new database, to be filled, synced, closed and renamed to `dir`.
fn begin_fresh(volume: &dyn Volume, dir: &Path) -> Result<Arc<dyn Database>, Error> {
    let fresh = fresh_dir(dir);
    volume.remove_dir(&fresh)?;
    volume.database(&fresh, COPY_CACHE_BYTES)
}

/// Cleans up after a crash during [`Compacted::replace`]. If the crash came before the second rename, the old directory is used. Otherwise
/// the new one is used.
pub(crate) fn recover_dir(volume: &dyn Volume, dir: &Path) -> Result<(), Error> {
    let old = dir.with_extension("old");
    if volume.is_dir(&old) && !volume.is_dir(dir) {
        volume.rename(&old, dir)?;
    }
    for word in ["old", "fresh", "closed"] {
        volume.remove_dir(&dir.with_extension(word))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_is_copied_for_its_garbage_while_there_is_room() {
        // There are 200 bytes of live data. A copy takes 360.
        for (name, garbage, size, free, verdict) in [
            (
                "as much garbage as lives, while much is written",
                Garbage::Much,
                568,
                999,
                CompactionChoice::Keep,
            ),
            ("more", Garbage::Much, 569, 999, CompactionChoice::Copy),
            ("half as much, in quiet times", Garbage::Little, 468, 999, CompactionChoice::Keep),
            ("more, in quiet times", Garbage::Little, 469, 999, CompactionChoice::Copy),
            ("a copy fits a disk that is nearly full", Garbage::No, 711, 450, CompactionChoice::Copy),
            ("it may not fit", Garbage::No, 711, 449, CompactionChoice::NoRoom),
            ("a copy takes no more than the file", Garbage::No, 380, 380, CompactionChoice::Copy),
            ("a copy would be as large", Garbage::No, 368, 999, CompactionChoice::Keep),
        ] {
            assert_eq!(judge(garbage, size, 200, 360, free, 8), verdict, "{name}");
        }
    }
}
