//! Stores one backup: writes it, reads it back, and only then deletes older ones.

use std::io;

use anyhow::{Context as _, ensure};
use async_trait::async_trait;
use bytes::Bytes;
use futures::stream::BoxStream;
use futures::{StreamExt, TryStreamExt};
use ring::digest::{Context as Hasher, Digest, SHA256};
use rscaler_command::{BackupRetention, StoredBackup};
use rscaler_model::Timestamp;

use crate::Pieces;
use crate::names::Names;
use crate::retention::obsolete;

const READS_MAX: usize = 3;

/// A place for backups.
#[async_trait]
pub(crate) trait Destination: Send + Sync {
    /// Where people find the backup of this name.
    fn location(&self, name: &str) -> String;
    /// Writes a backup, which gets its name only when it is whole. Returns a warning if there is one.
    async fn write(
        &self,
        name: &str,
        pieces: BoxStream<'_, io::Result<Bytes>>,
    ) -> anyhow::Result<Option<String>>;
    async fn read(&self, name: &str) -> anyhow::Result<Pieces>;
    /// Lists at least the names that begin with `start`. The result may have others too.
    async fn list(&self, start: &str) -> anyhow::Result<Vec<String>>;
    async fn delete(&self, name: &str) -> anyhow::Result<()>;
}

/// Which backups stay.
#[derive(Clone, Copy)]
pub(crate) struct Keep<'a> {
    /// This many of the newest good backups are kept.
    pub(crate) newest: u32,
    /// Backups that have not expired are kept too.
    pub(crate) retention: &'a BackupRetention,
}

pub(crate) async fn store(
    destination: &dyn Destination,
    names: &Names,
    began: Timestamp,
    keep: Keep<'_>,
    pieces: Pieces,
) -> anyhow::Result<StoredBackup> {
    let name = names.at(began);
    let location = destination.location(&name);
    let mut written = Hasher::new(&SHA256);
    let mut bytes = 0;
    let pieces = pieces.inspect_ok(|piece| {
        written.update(piece);
        bytes += piece.len() as u64;
    });
    let warning = destination.write(&name, pieces.boxed()).await;
    let warning = warning.with_context(|| format!("cannot write {location}"))?;
    if let Err(error) = read_back(destination, &name, written).await {
        // The backup is deleted, so that it is not mistaken for a good one and does not cause a good one to be deleted.
        let _ = destination.delete(&name).await;
        return Err(error.context(format!("cannot read {location} back")));
    }
    let left_over = delete_older(destination, names, began, keep).await.err();
    let left_over = left_over.map(|error| format!("older backups can't be deleted: {error:#}"));
    Ok(StoredBackup { location, bytes, warning: warning.or(left_over) })
}

/// Checks that the stored backup has the digest of what was written. A failed read is retried, because it says nothing about the
/// backup.
async fn read_back(destination: &dyn Destination, name: &str, written: Hasher) -> anyhow::Result<()> {
    let mut read = stored_digest(destination, name).await;
    for _ in 1..READS_MAX {
        if read.is_err() {
            read = stored_digest(destination, name).await;
        }
    }
    ensure!(read?.as_ref() == written.finish().as_ref(), "it differs from what was written");
    Ok(())
}

async fn stored_digest(destination: &dyn Destination, name: &str) -> anyhow::Result<Digest> {
    let mut pieces = destination.read(name).await?;
    let mut read = Hasher::new(&SHA256);
    while let Some(piece) = pieces.try_next().await? {
        read.update(&piece);
    }
    Ok(read.finish())
}

async fn delete_older(
    destination: &dyn Destination,
    names: &Names,
    began: Timestamp,
    keep: Keep<'_>,
) -> anyhow::Result<()> {
    let own = names.among(destination.list(names.start()).await?);
    let existing = Vec::from_iter(own.iter().filter_map(|name| names.time_of(name)));
    for made in obsolete(keep.retention, keep.newest, &existing, began) {
        destination.delete(&names.at(made)).await?;
    }
    Ok(())
}
