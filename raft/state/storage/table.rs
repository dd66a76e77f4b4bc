//! [`Table`]: rows of the state. It knows which rows changed since the last checkpoint, and since the last digest.

use std::borrow::Borrow;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::ops::RangeBounds;
use std::sync::Arc;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::sizes::Sizes;
use rscaler_model::Leveled;
use rscaler_series::{MakeValue, RowChange};
use rscaler_util::work::rows_touched;

/// A key of a [`Table`], which can be written as bytes. The bytes sort in the same order as the keys.
pub trait RowKey: Ord + Clone {
    /// Appends the key's bytes to `out`.
    fn write(&self, out: &mut Vec<u8>);
    /// Reads what [`RowKey::write`] wrote; `None` if the bytes are something else.
    fn read(bytes: &[u8]) -> Option<Self>;
    /// The part of the table that the row belongs to. Bytes are counted for each part: see [`Table::bytes_of`].
    fn part(&self) -> usize {
        0
    }
}

/// What the changed rows are needed for. Changes are tracked for each purpose by itself.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Purpose {
    /// The changed rows are written to disk. Loaded rows are on disk already, so they do not count as changed.
    Checkpoint,
    /// The changed rows are hashed, to compare them with other peers. Loaded rows count as changed.
    Digest,
}

/// An ordered map whose rows are reference-counted, so that readers and checkpoints take them without a copy.
///
/// Changed rows are read through a *view*, which shows them as they were when it began. A view begins in constant time
/// ([`Rows::begin_view`]), and is read a few rows at a time while the table goes on to change ([`Rows::read_view`]). If a
/// row changes before the view has read it, its old value is kept for the view.
pub struct Table<K, V> {
    prefix: u8,
    rows: BTreeMap<K, Row<V>>,
    changed: Changed<K, V>,
    /// The sizes of the rows. They are tracked only for tables with a budget.
    sizes: Option<Sizes<K>>,
}

/// What changed, for each purpose.
/// Boxed, because a state has dozens of tables, and is moved through futures when it is loaded.
struct Changed<K, V>(Box<[Changes<K, V>; 2]>);

struct Changes<K, V> {
    purpose: Purpose,
    /// Each purpose has two marks, which swap roles with each view. This one (0 or 1) marks the rows in `listed`, and the other one marks
    /// the rows in `viewed`.
    turn: u8,
    /// The keys of the rows that changed since the last view began: the rows with the current mark, and the removed rows. A key may occur
    /// twice.
    listed: Vec<K>,
    /// The keys of the changed rows in the view that is being read.
    viewed: Vec<K>,
    /// The old values of rows in that view that were changed or removed since it began. This map has the type of
    /// [`Table::rows`], because each further type of B-tree is compiled anew for each table.
    kept: BTreeMap<K, Row<V>>,
}

/// Which of the lists in [`Changes`] a row is in: two bits for each purpose.
type Marks = u8;

impl<K: Ord + Clone, V> Changes<K, V> {
    fn new(purpose: Purpose) -> Self {
        Changes { purpose, turn: 0, listed: Vec::new(), viewed: Vec::new(), kept: BTreeMap::new() }
    }

    fn listed_mark(&self) -> Marks {
        1 << (self.purpose as u8 * 2 + self.turn)
    }

    fn viewed_mark(&self) -> Marks {
        1 << (self.purpose as u8 * 2 + (1 - self.turn))
    }
}

impl<K: Ord + Clone, V> Changed<K, V> {
    /// Notes that a row is about to be changed, removed or, if `row` is `None`, inserted. Returns the marks that it then
    /// has.
    fn note(&mut self, key: &K, row: Option<&Row<V>>) -> Marks {
        let mut marks = row.map_or(0, |row| row.marks);
        for changes in self.0.iter_mut() {
            let listed = changes.listed_mark();
            let viewed = changes.viewed_mark();
            if let Some(row) = row
                && marks & viewed != 0
            {
                changes.kept.insert(key.clone(), Row { value: Arc::clone(&row.value), marks: 0, size: 0 });
                marks &= !viewed;
            }
            if marks & listed == 0 {
                changes.listed.push(key.clone());
                marks |= listed;
            }
        }
        marks
    }
}

struct Row<V> {
    value: Arc<V>,
    marks: Marks,
    /// The size with which the row is counted in the table's [`Sizes`]. It is 0 if the row is not counted yet.
    size: u32,
}

/// An existing row, to read and perhaps to change with a single lookup.
pub struct RowMut<'a, K, V> {
    row: &'a mut Row<V>,
    changed: &'a mut Changed<K, V>,
    sizes: &'a mut Option<Sizes<K>>,
    key: &'a K,
}

impl<'a, K: RowKey, V: Clone> RowMut<'a, K, V> {
    /// The current value of the row.
    pub fn value(&self) -> &Arc<V> {
        &self.row.value
    }

    /// Marks the row as changed, and returns its value to be changed in place.
    pub fn change(self) -> &'a mut V {
        self.row.will_change(self.key, self.changed, self.sizes)
    }
}

impl<V: Clone> Row<V> {
    /// Notes the change, and returns the value to be changed in place.
    fn will_change<K: RowKey>(
        &mut self,
        key: &K,
        changed: &mut Changed<K, V>,
        sizes: &mut Option<Sizes<K>>,
    ) -> &mut V {
        self.marks = changed.note(key, Some(&*self));
        if let Some(sizes) = sizes {
            sizes.will_change(key, Some(std::mem::take(&mut self.size)));
        }
        Arc::make_mut(&mut self.value)
    }
}

impl<K: RowKey, V: Clone> Table<K, V> {
    /// An empty table that is stored under `prefix`.
    pub fn new(prefix: u8) -> Self {
        let changed = Changed(Box::new([Changes::new(Purpose::Checkpoint), Changes::new(Purpose::Digest)]));
        Table { prefix, rows: BTreeMap::new(), changed, sizes: None }
    }

    /// Like [`Table::new`], for a table with a budget, which counts its [`Table::bytes`]. `row_bytes` is how many bytes
    /// a row takes in addition to its encoded form: key, pointers, entries in indexes.
    pub fn sized(prefix: u8, row_bytes: usize) -> Self {
        Table { sizes: Some(Sizes::new(row_bytes)), ..Table::new(prefix) }
    }

    /// How many bytes the rows take, as of the last [`Table::settle`]. The same on every peer; 0 for a table without a
    /// budget.
    pub fn bytes(&self) -> u64 {
        self.sizes.as_ref().map_or(0, |sizes| sizes.sums.iter().sum())
    }

    /// The row at `key`.
    pub fn get<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&Arc<V>>
    where
        K: Borrow<Q>,
    {
        rows_touched(1);
        self.rows.get(key).map(|row| &row.value)
    }

    /// Whether there is a row at `key`.
    pub fn contains<Q: Ord + ?Sized>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        rows_touched(1);
        self.rows.contains_key(key)
    }

    /// Inserts a row, and returns the one that it replaces.
    pub fn insert(&mut self, key: K, value: V) -> Option<Arc<V>> {
        self.insert_shared(key, Arc::new(value))
    }

    /// Inserts the row, or removes it if `value` is `None`. Returns the earlier row.
    pub fn set(&mut self, key: K, value: Option<V>) -> Option<Arc<V>> {
        let Some(value) = value else { return self.remove(&key) };
        self.insert(key, value)
    }

    /// Like [`Table::insert`], for a value that is shared.
    pub fn insert_shared(&mut self, key: K, value: Arc<V>) -> Option<Arc<V>> {
        rows_touched(1);
        if let Some(sizes) = &mut self.sizes {
            sizes.will_change(&key, self.rows.get(&key).map(|row| row.size));
        }
        match self.rows.entry(key) {
            Entry::Vacant(place) => {
                let marks = self.changed.note(place.key(), None);
                place.insert(Row { value, marks, size: 0 });
                None
            }
            Entry::Occupied(mut place) => {
                let marks = self.changed.note(place.key(), Some(place.get()));
                Some(place.insert(Row { value, marks, size: 0 }).value)
            }
        }
    }

    /// Removes a row, and returns it.
    pub fn remove(&mut self, key: &K) -> Option<Arc<V>> {
        rows_touched(1);
        let removed = self.rows.remove(key)?;
        self.changed.note(key, Some(&removed));
        if let Some(sizes) = &mut self.sizes {
            sizes.sums[key.part()] -= u64::from(removed.size);
        }
        Some(removed.value)
    }

    /// Marks a row as changed, and returns its value to be changed in place.
    pub fn get_mut(&mut self, key: &K) -> Option<&mut V> {
        rows_touched(1);
        let row = self.rows.get_mut(key)?;
        Some(row.will_change(key, &mut self.changed, &mut self.sizes))
    }

    /// Fills in the fields of a loaded row that are stored elsewhere. The row does not count as changed.
    pub(crate) fn complete(&mut self, key: &K, complete: impl FnOnce(&mut V)) {
        if let Some(row) = self.rows.get_mut(key) {
            complete(Arc::make_mut(&mut row.value));
        }
    }

    /// A row to read and perhaps to change with a single lookup.
    pub fn row_mut<'a>(&'a mut self, key: &'a K) -> Option<RowMut<'a, K, V>> {
        rows_touched(1);
        let row = self.rows.get_mut(key)?;
        Some(RowMut { row, changed: &mut self.changed, sizes: &mut self.sizes, key })
    }

    /// Rows in key order.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = (&K, &Arc<V>)> {
        self.rows.iter().inspect(|_| rows_touched(1)).map(|(key, row)| (key, &row.value))
    }

    /// Rows of a range, in key order.
    pub fn range<Q: Ord + ?Sized>(
        &self,
        range: impl RangeBounds<Q>,
    ) -> impl DoubleEndedIterator<Item = (&K, &Arc<V>)>
    where
        K: Borrow<Q>,
    {
        self.rows.range(range).inspect(|_| rows_touched(1)).map(|(key, row)| (key, &row.value))
    }

    /// How many bytes the rows of a part take, as [`Table::bytes`].
    pub fn bytes_of(&self, part: usize) -> u64 {
        self.sizes.as_ref().map_or(0, |sizes| sizes.sums[part])
    }

    /// How many rows there are.
    pub fn len(&self) -> usize {
        self.rows.len()
    }

    pub fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }
}

impl<K: RowKey, V: Clone + Serialize> Table<K, V> {
    /// Brings [`Table::bytes`] up to date, and returns it.
    pub fn settle(&mut self) -> u64 {
        let Some(sizes) = &mut self.sizes else { return 0 };
        for key in sizes.changed.drain(..) {
            // A row that was removed and inserted again is listed twice.
            if let Some(row) = self.rows.get_mut(&key)
                && row.size == 0
            {
                let bytes = rscaler_codec::size_plain(&*row.value) + sizes.row_bytes;
                row.size = u32::try_from(bytes).unwrap_or(u32::MAX);
                sizes.sums[key.part()] += u64::from(row.size);
            }
        }
        self.bytes()
    }
}

fn key_bytes(prefix: u8, key: &impl RowKey) -> Vec<u8> {
    let mut bytes = vec![prefix];
    key.write(&mut bytes);
    bytes
}

/// A table as rows of bytes, whatever the types of its keys and values.
pub(crate) trait Rows {
    /// The first byte of its rows' keys.
    fn prefix(&self) -> u8;
    /// Begins a view of the rows that changed since the last view for this purpose, which must have been read to its end.
    /// Takes constant time.
    fn begin_view(&mut self, purpose: Purpose);
    /// Appends up to `max` rows of the view to `out`, as they were when it began, and returns how many. If a key comes more
    /// than once, only its first row is valid.
    fn read_view(&mut self, purpose: Purpose, max: usize, out: &mut Vec<RowChange>) -> usize;
    /// Loads a stored row. `key` comes without the prefix byte.
    ///
    /// # Errors
    /// [`rscaler_codec::Error`] if the key or the value is not valid in this table.
    fn load(&mut self, key: &[u8], value: &[u8]) -> Result<(), rscaler_codec::Error>;
    /// The encoded value of a row. `key` comes without the prefix byte.
    fn value(&self, key: &[u8]) -> Option<Vec<u8>>;
    /// Calls `show` with the key and value of every row, in key order. Keys begin with the prefix byte.
    fn each(&self, show: &mut dyn FnMut(Vec<u8>, Vec<u8>));
    /// Returns the highest feature level that any row needs.
    #[cfg(test)]
    fn level(&self) -> u16;
}

impl<K, V> Rows for Table<K, V>
where
    K: RowKey,
    V: Clone + Leveled + Serialize + DeserializeOwned + Send + Sync + 'static,
{
    fn prefix(&self) -> u8 {
        self.prefix
    }

    fn begin_view(&mut self, purpose: Purpose) {
        let changes = &mut self.changed.0[purpose as usize];
        debug_assert!(changes.viewed.is_empty() && changes.kept.is_empty(), "the last view was read");
        changes.viewed = std::mem::take(&mut changes.listed);
        changes.turn = 1 - changes.turn;
    }

    fn read_view(&mut self, purpose: Purpose, max: usize, out: &mut Vec<RowChange>) -> usize {
        let changes = &mut self.changed.0[purpose as usize];
        let mark = changes.viewed_mark();
        let left = changes.viewed.len().saturating_sub(max);
        let keys = changes.viewed.split_off(left);
        let count = keys.len();
        for key in keys {
            let row = match self.rows.get_mut(&key) {
                Some(row) if row.marks & mark != 0 => {
                    row.marks &= !mark;
                    Some(Arc::clone(&row.value))
                }
                // The row was changed, removed or inserted again since the view began.
                _ => changes.kept.remove(&key).map(|row| row.value),
            };
            let value = row.map(|row| Box::new(move || rscaler_codec::encode_plain(&*row)) as MakeValue);
            out.push(RowChange { key: key_bytes(self.prefix, &key), value });
        }
        count
    }

    fn load(&mut self, key: &[u8], value: &[u8]) -> Result<(), rscaler_codec::Error> {
        let key = K::read(key).ok_or_else(|| rscaler_codec::Error::corrupt("row key"))?;
        let undigested = &mut self.changed.0[Purpose::Digest as usize];
        undigested.listed.push(key.clone());
        let marks = undigested.listed_mark();
        if let Some(sizes) = &mut self.sizes {
            sizes.changed.push(key.clone());
        }
        self.rows.insert(key, Row { value: Arc::new(rscaler_codec::decode_plain(value)?), marks, size: 0 });
        Ok(())
    }

    fn value(&self, key: &[u8]) -> Option<Vec<u8>> {
        Some(rscaler_codec::encode_plain(&*self.rows.get(&K::read(key)?)?.value))
    }

    fn each(&self, show: &mut dyn FnMut(Vec<u8>, Vec<u8>)) {
        for (key, row) in &self.rows {
            show(key_bytes(self.prefix, key), rscaler_codec::encode_plain(&*row.value));
        }
    }

    #[cfg(test)]
    fn level(&self) -> u16 {
        self.rows.values().map(|row| row.value.feature_level()).max().unwrap_or(0)
    }
}
