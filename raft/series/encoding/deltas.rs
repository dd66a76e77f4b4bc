//! Encodes records of a few numbers as their differences from the previous record. This encoding is used only in memory, and is never
//! stored.
//!
//! A record begins with a byte that has a bit for each number that has changed. The differences of these numbers follow.

use super::codec::{Reader, put_signed};

/// Appends the record `now`, which follows `before`.
pub fn put<const N: usize>(out: &mut Vec<u8>, before: &[i64; N], now: &[i64; N]) {
    const { assert!(N <= 8) };
    let changed = out.len();
    out.push(0);
    for at in (0..N).filter(|at| now[*at] != before[*at]) {
        out[changed] |= 1 << at;
        put_signed(out, now[at].wrapping_sub(before[at]));
    }
}

/// Reads the next record from `bytes` into `record`, which must hold the record before it. Returns `None` at the end.
#[inline]
pub fn take<const N: usize>(bytes: &mut &[u8], record: &mut [i64; N]) -> Option<()> {
    let mut reader = Reader::new(bytes);
    let changed = reader.u8().ok()?;
    for at in (0..N).filter(|at| changed & 1 << at != 0) {
        record[at] = record[at].wrapping_add(reader.signed().ok()?);
    }
    *bytes = reader.take_rest();
    Some(())
}
