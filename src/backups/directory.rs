//! A directory as a destination. Backups never fill its disk, which may be that of the peer's data.

use std::io;
use std::path::PathBuf;

use anyhow::{Context as _, bail};
use async_trait::async_trait;
use bytes::Bytes;
use futures::stream::BoxStream;
use futures::{StreamExt, TryStreamExt};
use rscaler_util::durable;
use tokio::fs;
use tokio::io::AsyncWriteExt;
use tokio_util::io::ReaderStream;

use crate::Pieces;
use crate::names::Names;
use crate::store::Destination;

/// A tenth of the disk stays free for the samples that come before the next backup, but no more than this.
const SPARE_BYTES_MAX: u64 = 10 << 30;
const PARTIAL: &str = ".partial";
const READ_BYTES: usize = 1 << 20;

pub(crate) struct Directory {
    path: PathBuf,
    names: Names,
    /// What the peer itself needs to be free.
    needed_bytes: u64,
}

/// A file that is deleted unless it has been renamed, also if the backup is cancelled.
struct Partial(PathBuf);

impl Drop for Partial {
    fn drop(&mut self) {
        let _ = std::fs::remove_file(&self.0);
    }
}

impl Directory {
    pub(crate) fn new(path: PathBuf, names: Names, needed_bytes: u64) -> Directory {
        Directory { path, names, needed_bytes }
    }

    /// Creates the directory, and deletes what a peer that died has left in it.
    async fn prepare(&self) -> anyhow::Result<()> {
        fs::DirBuilder::new().recursive(true).mode(0o700).create(&self.path).await.map_err(explained)?;
        for name in self.list("").await? {
            if name.strip_suffix(PARTIAL).is_some_and(|name| self.names.has(name)) {
                self.delete(&name).await?;
            }
        }
        Ok(())
    }

    /// Deletes the plan's oldest backups until `bytes` more fit, but never its newest. Returns how many it has deleted.
    async fn make_room(&self, bytes: u64) -> anyhow::Result<usize> {
        let mut deleted = 0;
        loop {
            let path = self.path.clone();
            let disk = tokio::task::spawn_blocking(move || rustix::fs::statvfs(&path)).await??;
            let free = disk.f_bavail.saturating_mul(disk.f_frsize);
            let spare = (disk.f_blocks.saturating_mul(disk.f_frsize) / 10).min(SPARE_BYTES_MAX);
            let reserve = spare.saturating_add(self.needed_bytes);
            // Some remote file systems tell no size.
            if disk.f_blocks == 0 || free.saturating_sub(bytes) >= reserve {
                return Ok(deleted);
            }
            let [oldest, _, ..] = &self.names.among(self.list("").await?)[..] else {
                bail!("it does not fit, because {} MiB of the disk must stay free", reserve >> 20);
            };
            self.delete(oldest).await?;
            deleted += 1;
        }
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
        self.prepare().await?;
        let partial = Partial(self.path.join(format!("{name}{PARTIAL}")));
        let file = fs::OpenOptions::new().write(true).create_new(true).mode(0o600).open(&partial.0).await;
        let (mut file, mut deleted) = (file.map_err(explained)?, 0);
        while let Some(piece) = pieces.try_next().await.context("the peer can't read its data")? {
            deleted += self.make_room(piece.len() as u64).await?;
            file.write_all(&piece).await?;
        }
        file.flush().await?;
        file.sync_all().await?;
        let path = self.path.join(name);
        tokio::task::spawn_blocking(move || durable::rename(&partial.0, &path)).await??;
        Ok((deleted > 0).then(|| format!("the disk is too small for all backups, so {deleted} went early")))
    }

    async fn read(&self, name: &str) -> anyhow::Result<Pieces> {
        let file = fs::File::open(self.path.join(name)).await?;
        // The bytes should come from the disk, and not from the cache.
        let _ = rustix::fs::fadvise(&file, 0, None, rustix::fs::Advice::DontNeed);
        Ok(ReaderStream::with_capacity(file, READ_BYTES).boxed())
    }

    async fn list(&self, _start: &str) -> anyhow::Result<Vec<String>> {
        let (mut entries, mut names) = (fs::read_dir(&self.path).await?, Vec::new());
        while let Some(entry) = entries.next_entry().await? {
            names.extend(entry.file_name().into_string());
        }
        Ok(names)
    }

    async fn delete(&self, name: &str) -> anyhow::Result<()> {
        fs::remove_file(self.path.join(name)).await.with_context(|| format!("cannot delete {name}"))
    }
}

fn explained(error: io::Error) -> anyhow::Error {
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
    use crate::store::store;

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

        async fn store(&self, day: i64, needed_bytes: u64, last: io::Result<Bytes>) -> Result<u64, String> {
            let directory = Directory::new(self.dir.path().to_path_buf(), self.names.clone(), needed_bytes);
            let pieces = futures::stream::iter([Ok(Bytes::from("abc")), last]).boxed();
            let stored = store(&directory, &self.names, Timestamp(day * 86_400_000), 3, pieces).await;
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
                entries.map(|it| it.unwrap().file_name().into_string().unwrap()).collect();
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
        assert_eq!(place.files()[..3], [place.name(1), place.name(4), place.name(5)]);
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
    async fn on_a_full_disk_old_backups_give_way_but_not_the_newest() {
        let place = Place::new();
        place.fill(&[1, 2, 3]).await;
        let why = place.store(4, u64::MAX, Ok(Bytes::new())).await.unwrap_err();
        assert!(why.contains("must stay free"), "{why}");
        assert_eq!(place.files(), [place.name(3)]);
    }
}
