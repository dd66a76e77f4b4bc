//! Encodes the edges of rollups, which follow the rollups in their block.
//!
//! ```text
//! flags | ms from the start to the first sample | ms from the last sample to the end | other values | increases
//! ```
//! If the first or the last value equals the rollup's minimum or maximum, only a flag records that. This is so for a counter
//! that was not reset, so mostly gauges have other values.

use super::codec::{Bad, Reader};
use super::columns::{self, column, put_column};
use super::form::Form;
use crate::{Edges, Rollup};

const HAS_EDGES: u32 = 1;
const HAS_ENDED: u32 = 2;
const HAS_RESETS: u32 = 4;
/// Two bits each record whether the first and the last value is the minimum, the maximum or another value.
const FIRST_SHIFT: u32 = 3;
const LAST_SHIFT: u32 = 5;
const IS_OTHER: u32 = 0;
const IS_MIN: u32 = 1;
const IS_MAX: u32 = 2;

pub(crate) fn encode_edges(width: i64, rollups: &[Rollup], edges: &[Option<Edges>], out: &mut Vec<u8>) {
    let mut flags = Vec::new();
    let mut after = Vec::new();
    let mut before = Vec::new();
    let mut others = Vec::new();
    let mut increases = Vec::new();
    for (rollup, edges) in rollups.iter().zip(edges) {
        let Some(edges) = edges else {
            flags.push(0);
            continue;
        };
        let first = encode_value(rollup, edges.first.1, &mut others);
        let last = encode_value(rollup, edges.last.1, &mut others);
        let places = first << FIRST_SHIFT | last << LAST_SHIFT;
        let ended = if edges.has_ended { HAS_ENDED } else { 0 };
        let resets = edges.with_resets.map_or(0, |_| HAS_RESETS);
        flags.push(HAS_EDGES | ended | resets | places);
        after.push((edges.first.0 - rollup.start) as u32);
        before.push((rollup.start + width - edges.last.0) as u32);
        increases.extend(edges.with_resets);
    }
    [flags, after, before]
        .iter()
        .filter(|numbers| !numbers.is_empty())
        .for_each(|numbers| put_column(out, numbers));
    [others, increases].iter().for_each(|values| put_values(out, values));
}

/// Returns the two bits for a first or last value. Appends the value to `others` unless it is the minimum or the maximum.
fn encode_value(rollup: &Rollup, value: f64, others: &mut Vec<f64>) -> u32 {
    match value.to_bits() {
        bits if bits == rollup.min.to_bits() => IS_MIN,
        bits if bits == rollup.max.to_bits() => IS_MAX,
        _ => {
            others.push(value);
            IS_OTHER
        }
    }
}

/// The inverse of [`encode_value`]. Only the two lowest `bits` count.
#[inline]
fn decode_value(rollup: &Rollup, bits: u32, others: &mut impl Iterator<Item = f64>) -> f64 {
    match bits & 3 {
        IS_OTHER => others.next().unwrap_or_default(),
        IS_MIN => rollup.min,
        _ => rollup.max,
    }
}

fn put_values(out: &mut Vec<u8>, values: &[f64]) {
    if values.is_empty() {
        return;
    }
    let mut ints = vec![0; values.len()];
    let form = Form::choose(values, Form::NONE, &mut ints);
    out.extend([form.decimals, form.shift]);
    if form.is_decimal() { put_column(out, &ints) } else { put_column(out, values) }
}

fn values(reader: &mut Reader<'_>, count: usize) -> Result<Vec<f64>, Bad> {
    if count == 0 { Ok(Vec::new()) } else { columns::values(reader, count) }
}

fn offsets(reader: &mut Reader<'_>, count: usize) -> Result<Vec<u32>, Bad> {
    if count == 0 { Ok(Vec::new()) } else { column(reader, count) }
}

/// Decodes the edges, and passes each rollup together with its edges to the callback.
#[inline]
pub(crate) fn decode_edges(
    reader: &mut Reader<'_>,
    width: i64,
    rollups: &[Rollup],
    mut take: impl FnMut(&Rollup, Option<Edges>),
) -> Result<(), Bad> {
    let flags: Vec<u32> = column(reader, rollups.len())?;
    let with_edges = flags.iter().copied().filter(|bits| bits & HAS_EDGES != 0);
    let edge_count = with_edges.clone().count();
    let other_firsts = with_edges.clone().filter(|bits| bits >> FIRST_SHIFT & 3 == IS_OTHER).count();
    let other_lasts = with_edges.clone().filter(|bits| bits >> LAST_SHIFT & 3 == IS_OTHER).count();
    let reset_count = with_edges.filter(|bits| bits & HAS_RESETS != 0).count();
    let mut after = offsets(reader, edge_count)?.into_iter();
    let mut before = offsets(reader, edge_count)?.into_iter();
    let mut others = values(reader, other_firsts + other_lasts)?.into_iter();
    let mut increases = values(reader, reset_count)?.into_iter();
    for (rollup, flags) in rollups.iter().zip(&flags) {
        if flags & HAS_EDGES == 0 {
            take(rollup, None);
            continue;
        }
        let first_value = decode_value(rollup, flags >> FIRST_SHIFT, &mut others);
        let last_value = decode_value(rollup, flags >> LAST_SHIFT, &mut others);
        let first = (rollup.start + i64::from(after.next().unwrap_or_default()), first_value);
        let last = (rollup.start + width - i64::from(before.next().unwrap_or_default()), last_value);
        if first.0 > last.0 {
            return Err(Bad("a rollup ends before it begins"));
        }
        let with_resets = if flags & HAS_RESETS != 0 { increases.next() } else { None };
        take(rollup, Some(Edges { first, last, with_resets, has_ended: flags & HAS_ENDED != 0 }));
    }
    Ok(())
}
