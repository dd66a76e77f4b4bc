use std::path::{Path, PathBuf};
use std::time::Duration;

use tokio::sync::watch;

use super::compaction::{FREE_BYTES_MIN, fresh_dir, recover_dir};
use super::layers::UNFINISHED;
use super::segments::are_in_sled;
use super::volume::System;
use super::{Error, StoreConfig, files};

/// Whether there is enough free disk space for writes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Space {
    /// There is enough free space to accept writes.
    Ok,
    /// There is too little free space, so the peer must refuse proposals and hand over leadership. Acknowledged data stays safe even when
    /// the disk is completely full.
    Low {
        /// The free space in bytes.
        free_bytes: u64,
        /// Bytes that must be free.
        needed_bytes: u64,
    },
}

/// Watches the free space of the file system that holds the data directory. Two steps free space but need some space first: writing a
/// snapshot, after which the older log is deleted, and copying the state without its garbage. So low space is reported while there is
/// still room for these steps.
pub struct SpaceWatch {
    dir: PathBuf,
    threshold_bytes: u64,
    space: watch::Sender<Space>,
}

impl SpaceWatch {
    /// The default threshold. [`Space::Low`] is reported if the free space is less than this plus the reserve for a copy of the state.
    pub const THRESHOLD_BYTES: u64 = 64 << 20;
    const EVERY: Duration = Duration::from_secs(1);

    /// A peer does not start with fewer free bytes than this. Opening the stored data writes a little, and a database that runs out of
    /// space looks like a damaged one.
    pub const START_BYTES: u64 = FREE_BYTES_MIN;

    /// Watches the file system that contains `dir`. Checks it once immediately.
    ///
    /// # Errors
    /// [`Error::Io`].
    pub fn new(dir: impl Into<PathBuf>, threshold_bytes: u64) -> Result<SpaceWatch, Error> {
        let watch = SpaceWatch { dir: dir.into(), threshold_bytes, space: watch::Sender::new(Space::Ok) };
        watch.check()?;
        Ok(watch)
    }

    /// Returns a receiver that holds the latest result and is notified when it changes.
    pub fn subscribe(&self) -> watch::Receiver<Space> {
        self.space.subscribe()
    }

    /// Checks the free space now. Reads from disk.
    ///
    /// # Errors
    /// [`Error::Io`].
    pub fn check(&self) -> Result<Space, Error> {
        let free_bytes = files::free_bytes(&self.dir)?;
        let before = *self.space.borrow();
        // Slightly more space is needed to leave the low state than to enter it, so that it does not flap.
        let threshold_bytes = match before {
            Space::Ok => self.threshold_bytes,
            Space::Low { .. } => self.threshold_bytes + self.threshold_bytes / 8,
        };
        let needed_bytes = threshold_bytes.saturating_add(reserve_bytes(&self.dir)?);
        let now = if free_bytes < needed_bytes { Space::Low { free_bytes, needed_bytes } } else { Space::Ok };
        match (before, now) {
            (Space::Ok, Space::Low { .. }) => {
                tracing::warn!(free_bytes, needed_bytes, dir = %self.dir.display(), "the disk is nearly full: refusing writes");
            }
            (Space::Low { .. }, Space::Ok) => tracing::info!(free_bytes, "there is enough disk space again"),
            _ => {}
        }
        self.space.send_if_modified(|space| std::mem::replace(space, now) != now);
        Ok(now)
    }

    /// Checks every second until cancelled. A failed check is logged once and changes nothing.
    pub async fn run(self: std::sync::Arc<Self>) {
        let mut failing = false;
        loop {
            let watch = std::sync::Arc::clone(&self);
            let checked = tokio::task::spawn_blocking(move || watch.check()).await;
            if let Ok(Err(error)) = &checked
                && !failing
            {
                tracing::warn!(error = error.chain(), "could not determine the free disk space");
            }
            failing = !matches!(checked, Ok(Ok(_)));
            crate::engine::wakeups::next(Self::EVERY).await;
        }
    }
}

/// The space that a snapshot or a copy of the state may still need. It is at most the current size of the state's
/// files, minus what has already been written of the snapshot or copy.
fn reserve_bytes(dir: &Path) -> Result<u64, Error> {
    let config = StoreConfig::new(dir);
    let state = config.rows_dir();
    let written = files::bytes_in(&fresh_dir(&state), "")?
        + files::bytes_in(&config.layers_dir(), UNFINISHED)?
        + files::bytes_in(&dir.join("snapshots"), ".tmp")?
        + files::bytes_in(&dir.join("incoming"), "")?;
    Ok((files::bytes_in(&state, "")? + files::bytes_in(&config.layers_dir(), ".layer")?)
        .saturating_sub(written))
}

/// The free space that a peer needs before it starts again after the disk was full. This is more than the limit below
/// which it would refuse writes at once.
///
/// # Errors
/// [`Error::Io`].
pub fn enough_bytes(dir: &Path) -> Result<u64, Error> {
    // If the blocks are still in the format of an older version, the start also needs room to copy them.
    let blocks = StoreConfig::new(dir).blocks_dir();
    let to_convert = if are_in_sled(&files::list(&blocks)?) { files::bytes_in(&blocks, "db")? } else { 0 };
    Ok(SpaceWatch::THRESHOLD_BYTES + SpaceWatch::THRESHOLD_BYTES / 8 + reserve_bytes(dir)? + to_convert)
}

/// Returns how many damaged copies of the state were moved aside in the data directory `dir`.
///
/// # Errors
/// [`Error::Io`].
pub fn damaged_states(dir: &Path) -> Result<usize, Error> {
    Ok(files::list(dir)?.iter().filter(|name| name.starts_with("state.damaged-")).count())
}

/// Returns the free space in bytes. If it is less than `wanted`, this first removes files that a peer would delete,
/// rebuild or fetch again anyway when it starts: partial copies of databases and layers, and snapshots. No peer may be using the
/// data directory `dir`.
///
/// # Errors
/// [`Error::Io`].
pub fn make_room(dir: &Path, wanted: u64) -> Result<u64, Error> {
    let free = files::free_bytes(dir)?;
    if free >= wanted {
        return Ok(free);
    }
    let config = StoreConfig::new(dir);
    recover_dir(&System, &config.rows_dir())?;
    recover_dir(&System, &config.blocks_dir())?;
    files::remove_file(&config.layers_dir().join(UNFINISHED))?;
    files::remove_dir(&dir.join("incoming"))?;
    // Keeps the snapshots if a state was damaged, because a snapshot may then be the only copy of the state.
    if damaged_states(dir)? == 0 {
        files::remove_dir(&config.snapshots_dir())?;
    }
    files::free_bytes(dir)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn low_space_is_reported_and_cleared() {
        let dir = tempfile::tempdir().unwrap();
        let mut watch = SpaceWatch::new(dir.path(), 0).unwrap();
        let seen = watch.subscribe();
        assert_eq!(*seen.borrow(), Space::Ok);
        watch.threshold_bytes = u64::MAX / 2;
        assert!(matches!(watch.check().unwrap(), Space::Low { free_bytes, .. } if free_bytes > 0));
        assert!(matches!(*seen.borrow(), Space::Low { .. }));
        watch.threshold_bytes = 0;
        assert_eq!(watch.check().unwrap(), Space::Ok);
        assert_eq!(*seen.borrow(), Space::Ok);
    }

    fn fill(path: &Path, bytes: usize) {
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, vec![7; bytes]).unwrap();
    }

    #[test]
    fn room_for_a_copy_of_the_state_stays_free() {
        let dir = tempfile::tempdir().unwrap();
        let reserve = || reserve_bytes(dir.path()).unwrap();
        assert_eq!(reserve(), 0);
        fill(&dir.path().join("log/1.wal"), 5000);
        fill(&dir.path().join("state/db"), 2000);
        fill(&dir.path().join("layers/1.layer"), 1000);
        assert_eq!(reserve(), 3000);
        // A snapshot in progress must not make the peer refuse writes, since the space was reserved for it.
        fill(&dir.path().join("snapshots/7-0.rows"), 1000);
        fill(&dir.path().join("snapshots/9-1.tmp"), 400);
        assert_eq!(reserve(), 2600);
        fill(&dir.path().join("state.fresh/db"), 2900);
        assert_eq!(reserve(), 0);
    }

    #[test]
    fn old_blocks_need_room_and_a_damaged_state_keeps_its_snapshot() {
        let dir = tempfile::tempdir().unwrap();
        let before = enough_bytes(dir.path()).unwrap();
        ["blocks/db", "state.damaged-1/db", "snapshots/7-0.rows"]
            .iter()
            .for_each(|path| fill(&dir.path().join(path), 500));
        make_room(dir.path(), u64::MAX).unwrap();
        assert!(dir.path().join("snapshots/7-0.rows").exists());
        assert_eq!(enough_bytes(dir.path()).unwrap(), before + 500);
    }

    #[test]
    fn a_full_disk_gives_up_only_what_can_be_made_again() {
        let dir = tempfile::tempdir().unwrap();
        for path in [
            "state.old/db",
            "state.fresh/db",
            "blocks/list",
            "layers/unfinished",
            "incoming/rows.part",
            "snapshots/7-0.rows",
            "log/1.wal",
        ] {
            fill(&dir.path().join(path), 1);
        }
        assert!(make_room(dir.path(), 1).unwrap() > 0);
        assert_eq!(files::list(dir.path()).unwrap().len(), 7, "there is room: nothing is removed");
        assert!(make_room(dir.path(), u64::MAX).unwrap() > 0);
        assert_eq!(
            files::list(dir.path()).unwrap(),
            ["blocks", "layers", "log", "state"],
            "a copy that was the last is kept"
        );
        assert!(!dir.path().join("layers/unfinished").exists());
    }
}
