//! A digest of the state, by which peers find out whether their states are the same. It is updated with what has changed, so
//! that its cost does not depend on the size of the state. If two states differ, it says which rows do.
//!
//! The digest is the sum of one hash for each row, so rows can be added and removed in any order. Rows are encoded by the
//! thread that keeps the digest, not by the one that applies commands. The sentences of remembered refusals are left out.

use std::collections::BTreeMap;
use std::ops::Bound;

use rscaler_series::{IdMap, RowChange, SeriesId};

use super::prefix;
use crate::requests;

/// The version of the digest's format, which is its first byte. Digests of different versions can't be compared.
const SCHEME: u8 = 4;
/// The first byte of the key of a series in the digest. No stored row begins with it.
const SERIES_PREFIX: u8 = b's';

/// The changes of a state since its last digest.
pub struct Undigested {
    pub(crate) rows: Vec<RowChange>,
    /// Series that changed, each with a hash of its samples; `None` if the series is gone.
    pub(crate) series: Vec<(SeriesId, Option<u64>)>,
    /// A hash of the data in the series store that belongs to no single series, such as the list of all names.
    pub(crate) samples: u64,
}

/// The digest of a state, with the hash of each row. Takes about 100 bytes a row, and 17 a series.
#[derive(Default)]
pub struct StateDigest {
    rows: BTreeMap<Vec<u8>, u128>,
    series: IdMap<u128>,
    sum: u128,
    samples: u64,
}

impl StateDigest {
    /// Updates the digest with what has changed. Takes about a microsecond a row.
    pub fn absorb(&mut self, changes: Undigested) {
        for RowChange { key, value } in changes.rows {
            let hash = value.map(|make| row_hash(&key, &compared_part(&key, make())));
            let before = match hash {
                Some(hash) => self.rows.insert(key, hash),
                None => self.rows.remove(&key),
            };
            self.replace(before, hash);
        }
        for (id, hash) in changes.series {
            let hash = hash.map(|hash| row_hash(&series_key(id), &hash.to_be_bytes()));
            let before = match hash {
                Some(hash) => self.series.insert(id, hash),
                None => self.series.remove(id),
            };
            self.replace(before, hash);
        }
        self.samples = changes.samples;
    }

    fn replace(&mut self, before: Option<u128>, hash: Option<u128>) {
        self.sum = self.sum.wrapping_sub(before.unwrap_or(0)).wrapping_add(hash.unwrap_or(0));
    }

    /// The digest, equal for equal states.
    pub fn finish(&self) -> [u8; 32] {
        let mut context = ring::digest::Context::new(&ring::digest::SHA256);
        context.update(&self.sum.to_be_bytes());
        context.update(&((self.rows.len() + self.series.len()) as u64).to_be_bytes());
        context.update(&self.samples.to_be_bytes());
        let mut digest = [0; 32];
        digest.copy_from_slice(context.finish().as_ref());
        digest[0] = SCHEME;
        digest
    }

    /// Keys and hashes of the next rows after the key `after`, in key order; at most `max`.
    pub fn page(&self, after: &[u8], max: usize) -> Vec<(Vec<u8>, u128)> {
        let behind = (Bound::Excluded(after), Bound::Unbounded);
        let rows = self.rows.range::<[u8], _>(behind).take(max).map(|(key, hash)| (key.clone(), *hash));
        let from = match *after {
            [SERIES_PREFIX, a, b, c, d] => u32::from_be_bytes([a, b, c, d]),
            [first, ..] if first > SERIES_PREFIX => u32::MAX,
            _ => 0,
        };
        let series = self.series.iter_from(SeriesId(from)).map(|(id, hash)| (series_key(id).to_vec(), *hash));
        let mut page: Vec<_> = rows.chain(series.skip_while(|(key, _)| **key <= *after).take(max)).collect();
        page.sort();
        page.truncate(max);
        page
    }
}

/// The part of an encoded row that must be equal on all peers.
fn compared_part(key: &[u8], row: Vec<u8>) -> Vec<u8> {
    if key.first() == Some(&prefix::REQUESTS) { requests::without_sentences(&row) } else { row }
}

fn series_key(id: SeriesId) -> [u8; 5] {
    let [a, b, c, d] = id.0.to_be_bytes();
    [SERIES_PREFIX, a, b, c, d]
}

/// Whether two digests, taken at the same index, show that the states differ.
pub fn digests_differ(ours: &[u8; 32], theirs: &[u8; 32]) -> bool {
    ours[0] == theirs[0] && ours != theirs
}

fn row_hash(key: &[u8], value: &[u8]) -> u128 {
    let mut context = ring::digest::Context::new(&ring::digest::SHA256);
    context.update(&(key.len() as u64).to_be_bytes());
    context.update(key);
    context.update(value);
    let mut hash = [0; 16];
    hash.copy_from_slice(&context.finish().as_ref()[..16]);
    u128::from_be_bytes(hash)
}
