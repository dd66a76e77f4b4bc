//! How many bytes a table's rows take.

use super::table::RowKey;
use rscaler_model::Kind;

/// The parts that a table may have: see [`RowKey::part`].
const PARTS: usize = Kind::ALL.len();

/// The sizes of a table's rows. The sums are updated with each change, so their cost does not depend on the number of rows. A change
/// subtracts the old size of the row, and [`crate::Table::settle`] adds the new one.
pub(crate) struct Sizes<K> {
    /// How many bytes a row takes in addition to its encoded form: key, pointers, entries in indexes.
    pub(crate) row_bytes: usize,
    /// The sum of each part, without the rows in `changed`.
    pub(crate) sums: [u64; PARTS],
    /// Keys of rows that have to be measured, whose size is 0 until then. Some of these rows may have been removed.
    pub(crate) changed: Vec<K>,
}

impl<K: RowKey> Sizes<K> {
    pub(crate) fn new(row_bytes: usize) -> Sizes<K> {
        Sizes { row_bytes, sums: [0; PARTS], changed: Vec::new() }
    }

    /// Notes that a row is about to be changed or inserted. `size` is the size with which it is counted: 0 if it is in
    /// `changed` already, `None` if there is no such row yet.
    pub(crate) fn will_change(&mut self, key: &K, size: Option<u32>) {
        if size != Some(0) {
            self.sums[key.part()] -= u64::from(size.unwrap_or(0));
            self.changed.push(key.clone());
        }
    }
}
