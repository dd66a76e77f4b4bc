//! A tree of sled that takes large batches in little memory.
//!
//! sled copies a whole page for each change, and keeps all copies until the batch has ended: 5 kB for each row, gigabytes for the
//! checkpoint of a large fleet. So a large batch is first written to a *journal*, atomically and as few large values. Its changes
//! are then made in small groups, and the journal is emptied. After a crash in between, they are made again.
//!
//! Each step is synced before the next. sled reuses the room of replaced pages as soon as it has written the new ones, although
//! these may not have reached the disk.

use std::io;
use std::ops::Bound;

use serde::{Deserialize, Serialize};

use super::{Batch, Bytes, Database, Entries, Tree};
use crate::engine::store::Error;

/// The changes in the journal are applied in groups of this many.
const GROUP: usize = 1024;
/// A value in the journal has at most this many bytes, because sled would put a page of larger values into a separate file.
const PART_BYTES: usize = 6 << 10;
/// This key is among the rows while a journal is being applied. If it is absent, the rows are consistent, and any journal
/// can be discarded.
const UNFINISHED: &[u8] = b"\0\0\0\0unfinished";

pub(super) struct SledTree {
    database: Box<dyn Database>,
    rows: sled::Tree,
    /// The journal's keys are `group u32 | part u32`. The parts of a group together encode a list of [`Change`].
    journal: sled::Tree,
}

#[derive(Serialize, Deserialize)]
enum Change {
    Insert(#[serde(with = "rscaler_codec::bytes")] Vec<u8>, #[serde(with = "rscaler_codec::bytes")] Vec<u8>),
    Remove(#[serde(with = "rscaler_codec::bytes")] Vec<u8>),
}

impl Change {
    fn of((key, value): &(Bytes, Option<Bytes>)) -> Change {
        match value {
            Some(value) => Change::Insert(key.to_vec(), value.to_vec()),
            None => Change::Remove(key.to_vec()),
        }
    }
}

impl SledTree {
    /// Opens or creates the tree, and completes a batch that a crash has interrupted. `database` syncs `db`.
    pub(super) fn open(
        db: &sled::Db,
        name: &str,
        database: impl Database + 'static,
    ) -> Result<SledTree, Error> {
        let open = |name: &str| db.open_tree(name).map_err(|error| sled_error("opening the state", error));
        let tree = SledTree {
            database: Box::new(database),
            rows: open(name)?,
            journal: open(&format!("{name}-journal"))?,
        };
        if tree.get(UNFINISHED)?.is_some() {
            tree.redo()?;
        }
        tree.empty_journal()?;
        Ok(tree)
    }

    fn write_journal(&self, mut batch: Batch) -> Result<(), Error> {
        batch.changes.insert(0, (UNFINISHED.into(), Some(Bytes::default())));
        batch.remove(UNFINISHED);
        let mut parts = Batch::default();
        for (group, changes) in (0u32..).zip(batch.changes.chunks(GROUP)) {
            let bytes = rscaler_codec::encode_plain(&changes.iter().map(Change::of).collect::<Vec<_>>());
            for (part, bytes) in (0u32..).zip(bytes.chunks(PART_BYTES)) {
                parts.insert([group.to_be_bytes(), part.to_be_bytes()].concat(), bytes);
            }
        }
        drop(batch);
        write(&self.journal, parts)?;
        self.database.sync()
    }

    /// Applies the changes that are in the journal.
    fn redo(&self) -> Result<(), Error> {
        for group in 0u32.. {
            let mut bytes = Vec::new();
            for part in self.journal.scan_prefix(group.to_be_bytes()) {
                let (_, value) = part.map_err(|error| sled_error("reading the state", error))?;
                bytes.extend_from_slice(&value);
            }
            if bytes.is_empty() {
                break;
            }
            let changes: Vec<Change> = rscaler_codec::decode_plain(&bytes)
                .map_err(|error| Error::corrupt("the journal of the state's database", error.to_string()))?;
            let mut batch = Batch::default();
            for change in changes {
                match change {
                    Change::Insert(key, value) => batch.insert(key, value),
                    Change::Remove(key) => batch.remove(key),
                }
            }
            write(&self.rows, batch)?;
            self.database.sync()?;
        }
        match self.get(UNFINISHED)? {
            Some(_) => Err(Error::corrupt("the journal of the state's database", "its end is missing")),
            None => Ok(()),
        }
    }

    fn empty_journal(&self) -> Result<(), Error> {
        let mut batch = Batch::default();
        for key in self.journal.iter().keys() {
            batch.remove(key.map_err(|error| sled_error("reading the state", error))?);
        }
        write(&self.journal, batch)
    }
}

impl Tree for SledTree {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, Error> {
        self.rows.get(key).map_err(|error| sled_error("reading the state", error))
    }

    fn range(&self, from: &[u8], to: Option<&[u8]>) -> Entries {
        let to = to.map_or(Bound::Unbounded, |to| Bound::Excluded(to.to_vec()));
        let entries = self.rows.range((Bound::Included(from.to_vec()), to));
        Box::new(entries.map(|entry| entry.map_err(|error| sled_error("reading the state", error))))
    }

    fn apply(&self, batch: Batch) -> Result<(), Error> {
        if batch.changes.len() <= Batch::SMALL_MAX {
            return write(&self.rows, batch);
        }
        self.write_journal(batch)?;
        self.redo()?;
        self.empty_journal()
    }
}

/// Writes a batch atomically.
fn write(tree: &sled::Tree, batch: Batch) -> Result<(), Error> {
    let count = batch.changes.len();
    if count == 0 {
        return Ok(());
    }
    let mut changes = sled::Batch::default();
    for (key, value) in batch.changes {
        match value {
            Some(value) => changes.insert(key, value),
            None => changes.remove(key),
        }
    }
    tree.apply_batch(changes).map_err(|error| sled_error("writing the state", error))?;
    // Frees the copies of pages that sled has made. sled frees them by itself only during later operations. Each call frees a few hundred
    // copies.
    for _ in 0..count / 32 + 4 {
        crossbeam_epoch::pin().flush();
    }
    Ok(())
}

/// The golden bytes ([`crate::testing::golden`]) of a group in the journal.
#[cfg(test)]
pub(crate) fn golden_journal() -> rscaler_codec::golden::Entry {
    rscaler_codec::golden::entry(
        "journal",
        &vec![Change::Insert(UNFINISHED.into(), b"value".into()), Change::Remove(b"key".into())],
    )
}

pub(super) fn sled_error(doing: &str, error: sled::Error) -> Error {
    match error {
        sled::Error::Io(error) => Error::io(doing, error),
        sled::Error::Corruption { .. } => Error::corrupt("the state's database", format!("{doing}: {error}")),
        other => Error::io(doing, io::Error::other(other.to_string())),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::process::Command;
    use std::sync::Arc;

    use parking_lot::Mutex;

    use super::super::system::Sled;
    use super::*;

    const COUNT: u32 = Batch::SMALL_MAX as u32 + 100;

    /// Removes `old`, and writes one key in the first group and again in the last.
    fn large() -> Batch {
        let mut batch = Batch::default();
        batch.remove("old");
        (0..COUNT).for_each(|number| batch.insert(&number.to_be_bytes(), "first"));
        batch.insert(&0u32.to_be_bytes(), "last");
        batch
    }

    fn open(dir: &tempfile::TempDir) -> (sled::Db, SledTree) {
        let db = sled::open(dir.path()).unwrap();
        let tree = reopen(&db, dir);
        tree.rows.insert("old", "value").unwrap();
        (db, tree)
    }

    fn reopen(db: &sled::Db, dir: &tempfile::TempDir) -> SledTree {
        SledTree::open(db, "rows", Sled { db: db.clone(), dir: dir.path().into() }).unwrap()
    }

    fn assert_complete(tree: &SledTree) {
        assert_eq!((tree.rows.len(), tree.journal.len()), (COUNT as usize, 0));
        assert_eq!(tree.get(&0u32.to_be_bytes()).unwrap(), Some("last".into()));
    }

    #[test]
    fn a_large_batch_is_applied_in_order_and_leaves_no_journal() {
        let dir = tempfile::tempdir().unwrap();
        let (_db, tree) = open(&dir);
        tree.apply(large()).unwrap();
        assert_complete(&tree);
    }

    /// Keeps a copy of the file after each sync: what is left if the power fails before the next one.
    struct Copying(Sled, Arc<Mutex<Vec<tempfile::TempDir>>>);

    impl Database for Copying {
        fn tree(&self, name: &str) -> Result<Arc<dyn Tree>, Error> {
            self.0.tree(name)
        }

        fn sync(&self) -> Result<(), Error> {
            self.0.sync()?;
            let copy = tempfile::tempdir().unwrap();
            let copied = Command::new("cp").arg("-R").arg(self.0.dir.join(".")).arg(copy.path()).status();
            assert!(copied.unwrap().success());
            self.1.lock().push(copy);
            Ok(())
        }

        fn size_on_disk(&self) -> Result<u64, Error> {
            self.0.size_on_disk()
        }
    }

    #[test]
    fn after_a_power_failure_at_any_sync_a_large_batch_is_there_completely_or_not_at_all() {
        let dir = tempfile::tempdir().unwrap();
        let copies = Arc::default();
        let db = sled::Config::new().path(dir.path()).flush_every_ms(None).open().unwrap();
        let copying = Copying(Sled { db: db.clone(), dir: dir.path().into() }, Arc::clone(&copies));
        let tree = SledTree::open(&db, "rows", copying).unwrap();
        tree.rows.insert("old", "value").unwrap();
        tree.apply(large()).unwrap();

        let rows_in = |dir| reopen(&sled::open(dir).unwrap(), dir).rows.len();
        let rows: Vec<usize> = copies.lock().iter().map(rows_in).collect();
        // The first sync is that of the journal, and one follows each group.
        assert_eq!((rows[0], &rows[1..]), (1, &[COUNT as usize; COUNT as usize / GROUP + 1][..]));
    }

    #[test]
    fn an_interrupted_batch_is_completed_if_it_had_changed_rows_and_otherwise_dropped() {
        let dir = tempfile::tempdir().unwrap();
        let (db, tree) = open(&dir);
        tree.write_journal(large()).unwrap();
        let tree = reopen(&db, &dir);
        assert_eq!((tree.rows.len(), tree.journal.len()), (1, 0));

        tree.write_journal(large()).unwrap();
        tree.rows.insert(UNFINISHED, "").unwrap();
        tree.rows.insert(0u32.to_be_bytes(), "first").unwrap();
        assert_complete(&reopen(&db, &dir));

        tree.rows.insert(UNFINISHED, "").unwrap();
        let without_journal = SledTree::open(&db, "rows", Sled { db: db.clone(), dir: dir.path().into() });
        assert!(matches!(without_journal, Err(Error::Corrupt { .. })));
    }
}
