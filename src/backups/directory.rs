//! A directory as a destination. Backups never fill its disk, which may be that of the peer's data.

use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;

use anyhow::{Context as _, bail, ensure};
use async_trait::async_trait;
use bytes::Bytes;
use futures::stream::BoxStream;
use futures::{StreamExt, TryStreamExt};
use rscaler_command::StoredBackup;
use rscaler_util::durable;
use tokio::fs;
use tokio::io::AsyncWriteExt;
use tokio_util::io::ReaderStream;
use tracing::warn;

use crate::Pieces;
use crate::names::Names;
use crate::store::Destination;

/// A backup leaves a tenth of the disk free for the samples that arrive before the next backup, but at most this many bytes.
const SPARE_BYTES_MAX: u64 = 10 << 30;
/// The spare space is also at most this many times the size of the backup, because refusing a small backup would save nothing.
const SPARE_BACKUPS_MAX: u64 = 100;
/// Room is made for a backup that has grown by this fraction since it was measured.
const GROWTH_DIVISOR: u64 = 50;
const PARTIAL: &str = ".partial";
const READ_BYTES: usize = 1 << 20;

pub(crate) struct Directory {
    pub(crate) path: PathBuf,
    pub(crate) names: Names,
    /// The peer's data directory, and the free space that the peer needs on its disk.
    pub(crate) own: (PathBuf, u64),
    /// The last good backup, if this peer has made it.
    pub(crate) last: Option<StoredBackup>,
}

/// A backup did not fit, but older ones have given way, so it can be written again.
#[derive(Debug)]
pub(crate) struct RoomMade {
    pub(crate) deleted: usize,
}

impl std::fmt::Display for RoomMade {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "the disk is too small for all backups, so {} had to be deleted early", self.deleted)
    }
}

impl std::error::Error for RoomMade {}

/// A file that is deleted unless it has been renamed, also if the backup is cancelled.
struct Partial(PathBuf);

impl Drop for Partial {
    fn drop(&mut self) {
        let _ = std::fs::remove_file(&self.0);
    }
}

struct Shortage {
    /// How many bytes must be freed. 0 if there is enough space.
    missing_bytes: u64,
    /// How many bytes of the disk must stay free.
    reserve: u64,
}

impl Directory {
    /// Creates the directory, and deletes what a peer that died has left in it. Returns a warning if the last backup is gone.
    async fn prepare(&self) -> anyhow::Result<Option<String>> {
        let mut warning = None;
        if let Some(last) = &self.last {
            // A vanished directory is not created again. Its disk may be unmounted, and backups would then be written below the mount
            // point.
            if !self.path.starts_with(&self.own.0) && !fs::try_exists(&self.path).await? {
                bail!("the directory of the last backup is gone: mount its disk, or create it again");
            }
            if !fs::try_exists(&last.location).await? {
                warning =
                    Some(format!("the backup before, {}, is gone: is its disk mounted?", last.location));
            }
        }
        fs::DirBuilder::new().recursive(true).mode(0o700).create(&self.path).await.map_err(with_advice)?;
        for name in self.list("").await? {
            if name.strip_suffix(PARTIAL).is_some_and(|name| self.names.has(name)) {
                self.delete(&name).await?;
            }
        }
        Ok(warning)
    }

    /// Measures whether `bytes` more fit on the disk, for a backup of which `written` bytes are there already.
    async fn shortage(&self, written: u64, bytes: u64) -> anyhow::Result<Shortage> {
        let path = self.path.clone();
        let (data_dir, needed_bytes) = self.own.clone();
        let measuring = tokio::task::spawn_blocking(move || {
            let disk = rustix::fs::statvfs(&path)?;
            let is_own_disk = std::fs::metadata(&path)?.dev() == std::fs::metadata(data_dir)?.dev();
            let spare = spare(disk.f_blocks.saturating_mul(disk.f_frsize), written.saturating_add(bytes));
            let reserve = spare.saturating_add(if is_own_disk { needed_bytes } else { 0 });
            // Some remote file systems report a size of 0. They count as unlimited.
            let free =
                if disk.f_blocks == 0 { u64::MAX } else { disk.f_bavail.saturating_mul(disk.f_frsize) };
            Ok(Shortage { missing_bytes: reserve.saturating_add(bytes).saturating_sub(free), reserve })
        });
        measuring.await?
    }

    /// Deletes the plan's oldest backups so that `bytes` more fit, and returns how many. It never deletes the newest, and none if
    /// that would not be enough.
    async fn make_room(&self, bytes: u64) -> anyhow::Result<usize> {
        let Shortage { mut missing_bytes, reserve } = self.shortage(0, bytes).await?;
        if missing_bytes == 0 {
            return Ok(0);
        }
        let mut older = self.names.among(self.list("").await?);
        let mut delete_count = 0;
        older.pop();
        // The last good backup is kept too, because the newest file may never have been verified.
        older.retain(|name| self.last.as_ref().is_none_or(|last| last.location != self.location(name)));
        for name in &older {
            if missing_bytes > 0 {
                missing_bytes = missing_bytes.saturating_sub(fs::metadata(self.path.join(name)).await?.len());
                delete_count += 1;
            }
        }
        ensure!(
            missing_bytes == 0,
            "it does not fit, because {} MiB of the disk must stay free",
            reserve >> 20
        );
        for name in &older[..delete_count] {
            warn!(backup = self.location(name), "deleted early, to make room for a new one");
            self.delete(name).await?;
        }
        Ok(delete_count)
    }
}

#[async_trait]
impl Destination for Directory {
    fn location(&self, name: &str) -> String {
        self.path.join(name).display().to_string()
    }

    async fn write(
        &self,
        name: &str,
        mut pieces: BoxStream<'_, io::Result<Bytes>>,
    ) -> anyhow::Result<Option<String>> {
        let warning = self.prepare().await?;
        let partial = Partial(self.path.join(format!("{name}{PARTIAL}")));
        let file = fs::OpenOptions::new().write(true).create_new(true).mode(0o600).open(&partial.0).await;
        let mut file = file.map_err(with_advice)?;
        let mut written = 0;
        while let Some(piece) = pieces.try_next().await.context("the peer can't read its data")? {
            let fits = self.shortage(written, piece.len() as u64).await?.missing_bytes == 0;
            written += piece.len() as u64;
            if !fits {
                drop((file, partial));
                // Read the rest first: older backups give way only to one that is known to be whole, and to fit.
                let rest = pieces.try_fold(0, |bytes, piece| async move { Ok(bytes + piece.len() as u64) });
                let bytes = written + rest.await.context("the peer can't read its data")?;
                return Err(
                    RoomMade { deleted: self.make_room(bytes + bytes / GROWTH_DIVISOR).await? }.into()
                );
            }
            file.write_all(&piece).await?;
        }
        file.flush().await?;
        file.sync_all().await?;
        let path = self.path.join(name);
        tokio::task::spawn_blocking(move || durable::rename(&partial.0, &path)).await??;
        Ok(warning)
    }

    async fn read(&self, name: &str) -> anyhow::Result<Pieces> {
        let file = fs::File::open(self.path.join(name)).await?;
        // The file is dropped from the page cache, so that its bytes are read from the disk.
        let _ = rustix::fs::fadvise(&file, 0, None, rustix::fs::Advice::DontNeed);
        Ok(ReaderStream::with_capacity(file, READ_BYTES).boxed())
    }

    async fn list(&self, _start: &str) -> anyhow::Result<Vec<String>> {
        let mut entries = fs::read_dir(&self.path).await?;
        let mut names = Vec::new();
        while let Some(entry) = entries.next_entry().await? {
            names.extend(entry.file_name().into_string());
        }
        Ok(names)
    }

    async fn delete(&self, name: &str) -> anyhow::Result<()> {
        fs::remove_file(self.path.join(name)).await.with_context(|| format!("cannot delete {name}"))
    }
}

/// The bytes that a backup must leave free on a disk.
fn spare(disk_bytes: u64, backup_bytes: u64) -> u64 {
    (disk_bytes / 10).min(SPARE_BYTES_MAX).min(backup_bytes.saturating_mul(SPARE_BACKUPS_MAX))
}

fn with_advice(error: io::Error) -> anyhow::Error {
    let advice = match error.kind() {
        io::ErrorKind::ReadOnlyFilesystem => ". A service of systemd needs the directory in `ReadWritePaths`",
        io::ErrorKind::PermissionDenied => ". The directory must belong to the peer's user",
        _ => "",
    };
    anyhow::anyhow!("{error}{advice}")
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use rscaler_model::{Name, Timestamp};

    use super::*;
    use crate::store::{Keep, store};

    struct Place {
        dir: tempfile::TempDir,
        names: Names,
    }

    impl Place {
        fn new() -> Place {
            Place { dir: tempfile::tempdir().unwrap(), names: Names::new(&Name::new("daily").unwrap(), "0a") }
        }

        fn name(&self, day: i64) -> String {
            self.names.at(Timestamp(day * 86_400_000))
        }

        fn directory(&self, needed_bytes: u64) -> Directory {
            let path = self.dir.path().to_path_buf();
            Directory { own: (path.clone(), needed_bytes), path, names: self.names.clone(), last: None }
        }

        async fn store(&self, day: i64, needed_bytes: u64, last: io::Result<Bytes>) -> Result<u64, String> {
            let directory = self.directory(needed_bytes);
            let pieces = futures::stream::iter([Ok(Bytes::from("abc")), last]).boxed();
            let mut all_expired = rscaler_command::BackupRetention::default();
            all_expired.expiries.insert(Timestamp(i64::MAX), Timestamp(0));
            let stored = store(
                &directory,
                &self.names,
                Timestamp(day * 86_400_000),
                Keep { newest: 3, retention: &all_expired },
                pieces,
            )
            .await;
            stored.map(|stored| stored.bytes).map_err(|error| format!("{error:#}"))
        }

        async fn fill(&self, days: &[i64]) {
            for day in days {
                assert_eq!(self.store(*day, 0, Ok(Bytes::from("de"))).await, Ok(5));
            }
        }

        fn files(&self) -> Vec<String> {
            let entries = std::fs::read_dir(self.dir.path()).unwrap();
            let mut names: Vec<_> =
                entries.map(|file| file.unwrap().file_name().into_string().unwrap()).collect();
            names.sort();
            names
        }
    }

    #[tokio::test]
    async fn the_newest_backups_and_all_other_files_stay() {
        let place = Place::new();
        std::fs::write(place.dir.path().join("notes"), "").unwrap();
        std::fs::write(place.dir.path().join(place.name(0) + PARTIAL), "").unwrap();
        place.fill(&[2, 3, 4, 5]).await;
        assert_eq!(place.files(), [place.name(3), place.name(4), place.name(5), "notes".to_string()]);
        // The clock was set back.
        place.fill(&[1]).await;
        assert_eq!(place.files()[..4], [1, 3, 4, 5].map(|day| place.name(day)));
    }

    #[tokio::test]
    async fn a_backup_that_breaks_off_leaves_nothing_and_pushes_none_out() {
        let place = Place::new();
        place.fill(&[1, 2, 3]).await;
        let why = place.store(4, 0, Err(io::Error::other("a block is damaged"))).await.unwrap_err();
        assert!(why.contains("a block is damaged"), "{why}");
        assert_eq!(place.files(), [place.name(1), place.name(2), place.name(3)]);
    }

    #[tokio::test]
    async fn old_backups_give_way_only_if_that_makes_room_and_never_the_newest() {
        const TIB: u64 = 1 << 40;
        let place = Place::new();
        place.fill(&[1, 2, 3]).await;
        let why = place.store(4, u64::MAX, Ok(Bytes::new())).await.unwrap_err();
        assert!(why.contains("must stay free") && place.files().len() == 3, "{why}");

        // These files take no space, but seem so large that the real disk does not matter.
        for day in [1, 2, 3] {
            std::fs::File::create(place.dir.path().join(place.name(day))).unwrap().set_len(4 * TIB).unwrap();
        }
        let disk = rustix::fs::statvfs(place.dir.path()).unwrap();
        let full = disk.f_bavail * disk.f_frsize + TIB;
        let why = place.store(4, full, Err(io::Error::other("a block is damaged"))).await.unwrap_err();
        assert!(why.contains("a block is damaged") && place.files().len() == 3, "{why}");
        let directory = place.directory(disk.f_bavail * disk.f_frsize);
        assert!(directory.make_room(10 * TIB).await.is_err());
        assert_eq!(directory.make_room(2 * TIB).await.unwrap(), 1);
        assert_eq!(place.files(), [place.name(2), place.name(3)]);
    }

    #[tokio::test]
    async fn a_disk_that_is_no_longer_mounted_is_noticed() {
        let place = Place::new();
        let path = place.dir.path().join("mount");
        let location = path.join(place.name(1)).display().to_string();
        let last = Some(StoredBackup { location, bytes: 5, warning: None });
        let directory = Directory { path, own: ("/data".into(), 0), last, ..place.directory(0) };
        assert!(directory.prepare().await.unwrap_err().to_string().contains("mount its disk"));
        std::fs::create_dir(&directory.path).unwrap();
        assert!(directory.prepare().await.unwrap().unwrap().contains("is gone"));
    }

    #[test]
    fn a_small_backup_needs_little_spare_room() {
        assert_eq!(spare(250 << 30, 1 << 20), 100 << 20);
        assert_eq!(spare(250 << 30, 1 << 30), 10 << 30);
        assert_eq!(spare(20 << 30, 1 << 30), 2 << 30);
    }
}
