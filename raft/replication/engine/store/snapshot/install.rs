//! Replaces the state by a snapshot, in several steps. After a crash between any two steps, either the complete old
//! state or the complete new state is in effect. All steps run on the storage thread.

use super::manifest::{SectionKind, read_infos, read_parts};
use super::{Manifest, SnapshotHandle, Snapshots, Source, Stored, missing_block};
use crate::engine::store::Error;
use crate::engine::store::block_format::{BlockInfo, NewBlock};
use crate::engine::store::blocks;
use crate::engine::store::checkpoint::Generation;
use crate::engine::store::database::Worker;
use crate::engine::store::parts::Joiner;
use crate::engine::store::volume::Mode;

/// First step: writes the rows as a new generation, and the missing blocks, and syncs both.
pub(in crate::engine::store) fn write_generation(
    worker: &mut Worker,
    handle: &SnapshotHandle,
) -> Result<Generation, Error> {
    let manifest = handle.manifest();
    let mut generation = worker.rows.begin_generation();
    let mut joiner = Joiner::default();
    let mut parts = 0;
    let mut listed = 0;
    for (offset, section) in manifest.offsets() {
        worker.pulse();
        let bytes = handle.section(offset, section)?;
        match section.kind {
            SectionKind::Rows => {
                for part in read_parts(&bytes)? {
                    parts += 1;
                    joiner.add(part)?.map_or(Ok(()), |row| generation.add(row))?;
                }
            }
            SectionKind::Blocks => {
                let infos = read_infos(&bytes)?;
                listed += infos.len() as u64;
                for info in infos {
                    put_if_lacking(worker, handle, &info)?;
                }
            }
        }
    }
    joiner.finish()?;
    if parts != manifest.parts || listed != manifest.blocks {
        return Err(Error::corrupt(
            "a snapshot",
            format!(
                "it has {parts} parts and {listed} blocks where {} and {} are said",
                manifest.parts, manifest.blocks
            ),
        ));
    }
    worker.sync_blocks()?;
    generation.finish()
}

fn put_if_lacking(worker: &mut Worker, handle: &SnapshotHandle, info: &BlockInfo) -> Result<(), Error> {
    if worker.blocks.catalog().info(&info.key).is_some_and(|known| known.digest == info.digest) {
        worker.deletions.cancel(&info.key);
        return Ok(());
    }
    let bytes = handle.read_block(&info.key)?.ok_or_else(|| missing_block(&info.key))?;
    if crc32fast::hash(&bytes) != info.crc {
        // The stored block differs from the one that the snapshot lists. It either came from another peer in an interrupted transfer, or
        // this peer merged it during the transfer. The stored block is kept, with its own description.
        tracing::warn!(block = ?info.key, "a block of the snapshot was replaced: some of its samples may be missing");
        worker.deletions.cancel(&info.key);
        return Ok(());
    }
    blocks::put(worker, &[NewBlock { info: *info, bytes }])
}

/// Second step: reads the state from the new generation, to make sure that it can be decoded before it is used.
pub(in crate::engine::store) fn load<T>(
    worker: &Worker,
    handle: &SnapshotHandle,
    generation: &Generation,
    read: impl FnOnce(
        &mut dyn Iterator<Item = Result<(Vec<u8>, Vec<u8>), Error>>,
        &mut dyn Iterator<Item = Result<BlockInfo, Error>>,
    ) -> Result<T, Error>,
) -> Result<T, Error> {
    let mut listed = listed(handle).map(|info| {
        let info = info?;
        worker.pulse();
        // Use the description that is stored here: the other peer may have encoded the block differently.
        worker.blocks.catalog().info(&info.key).ok_or_else(|| missing_block(&info.key))
    });
    read(&mut worker.rows.iter_generation(generation)?, &mut listed)
}

/// The blocks of a snapshot, sorted by id. Keeps one section in memory.
fn listed(handle: &SnapshotHandle) -> impl Iterator<Item = Result<BlockInfo, Error>> + '_ {
    let sections = handle.manifest().offsets().filter(|(_, section)| section.kind == SectionKind::Blocks);
    sections.flat_map(|(offset, section)| {
        match handle.section(offset, section).and_then(|bytes| read_infos(&bytes)) {
            Ok(infos) => infos.into_iter().map(Ok).collect::<Vec<_>>(),
            Err(error) => vec![Err(error)],
        }
    })
}

/// Third step: makes the new generation the current one, with one small batch. Blocks that are not in the snapshot are
/// marked for deletion.
pub(in crate::engine::store) fn switch(
    worker: &mut Worker,
    handle: &SnapshotHandle,
    generation: Generation,
) -> Result<(), Error> {
    let manifest = handle.manifest();
    worker.rows.switch(generation, manifest.applied.clone(), worker.blocks.puts)?;
    let mut unnamed = Vec::new();
    {
        let mut named = listed(handle).peekable();
        for info in worker.blocks.catalog().infos() {
            worker.pulse();
            let key = info.key;
            while let Some(Ok(info)) = named.peek()
                && info.key < key
            {
                named.next();
            }
            match named.peek() {
                Some(Ok(info)) if info.key == key => {}
                Some(Err(_)) => return named.next().map_or(Ok(()), |result| result.map(|_| ())),
                _ => unnamed.push(key),
            }
        }
    }
    worker.deletions.add(unnamed, &worker.pins);
    Ok(())
}

/// Last step: makes the snapshot the current one of this peer.
pub(in crate::engine::store) fn adopt(
    worker: &Worker,
    handle: &SnapshotHandle,
    snapshots: &Snapshots,
) -> Result<Stored, Error> {
    let manifest = handle.manifest();
    let path = snapshots.new_path(manifest.id());
    let pin = worker.pins.pin();
    match &handle.source {
        Source::Received(received) => {
            // Releases the pin of the transfer. The new pin keeps the snapshot's blocks, but not those that `switch` has
            // marked for deletion.
            received.unpin();
            worker.volume.rename(received.path(), &path)?;
        }
        Source::Stored { .. } => {
            let aside = path.with_extension("tmp");
            let failed = |error| Error::io(format!("writing {}", aside.display()), error);
            let file = worker.volume.open(&aside, Mode::Create)?;
            for (offset, section) in manifest.offsets() {
                file.write_all_at(&handle.section(offset, section)?, offset).map_err(failed)?;
            }
            file.sync().map_err(failed)?;
            worker.volume.rename(&aside, &path)?;
        }
    }
    worker.volume.write_atomic(&path.with_extension("manifest"), &manifest.encode()?)?;
    Stored::open(&worker.volume, Manifest::clone(manifest), path, pin)
}
