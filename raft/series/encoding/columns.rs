//! Encodes and decodes the payloads of blocks.
//!
//! Samples are stored as two columns. The times are runs with a constant step or, if they are irregular, differences. The
//! values are integers in a [`Form`] or, if there is none that fits, floats. pco compresses both, except for the runs. If
//! the packed stream of the head is smaller than the columns, it is stored instead.

use pco::standalone::{DecompressorItem, FileDecompressor, simple_compress};
use pco::{ChunkConfig, DeltaSpec};

use super::codec::{Bad, Reader, put_bytes, put_signed, put_varint};
use super::column::CHUNK;
use super::edges::decode_edges;
use super::form::Form;
use super::pack::Packer;
use super::unpack::{PADDING, Take, Times, Unpacker};
use crate::block::{BLOCK_SAMPLES_MAX, Codec, Opened, TIME_MAX};
use crate::{Edges, Rollup};

/// pco's compression level. At this one a sample takes 10 to 30 ns. Higher levels take longer and do not make blocks of this
/// size smaller.
const LEVEL: usize = 8;

/// The offset of the byte whose low four bits hold the mode of a pco chunk. It follows the type and the 24 bits of the length.
const CHUNK_MODE_AT: usize = 4;
/// The highest pco mode that is accepted. The modes up to this one are classic, integer multiples, float multiples and quantized floats.
/// The next mode is a dictionary, which this code never writes.
const CHUNK_MODE_MAX: u8 = 3;
const TIMES_AS_RUNS: u8 = 0;
const TIMES_AS_DIFFERENCES: u8 = 1;

/// Samples as two columns of the same length, ordered by time.
#[derive(Debug, Default, Clone, PartialEq)]
pub(crate) struct Samples {
    pub(crate) times: Vec<i64>,
    pub(crate) values: Vec<f64>,
}

impl Samples {
    pub(crate) fn clear(&mut self) {
        self.times.clear();
        self.values.clear();
    }

    /// The sum of the samples' hashes.
    pub(crate) fn hash(&self) -> u64 {
        let pairs = self.times.iter().zip(&self.values);
        pairs.fold(0, |hash, (&time, value)| {
            hash.wrapping_add(crate::block::sample_hash(time, value.to_bits()))
        })
    }
}

impl Take for Samples {
    fn take(&mut self, times: Times<'_>, values: &[f64]) {
        match times {
            Times::Steady { first, step } => {
                self.times.extend((0..values.len() as i64).map(|i| first.wrapping_add(step.wrapping_mul(i))));
            }
            Times::Each(times) => self.times.extend_from_slice(times),
        }
        self.values.extend_from_slice(values);
    }
}

/// Passes samples on, and records their number and the first and last time, to compare them with the header.
struct Counted<'a, T> {
    out: &'a mut T,
    count: usize,
    first: Option<i64>,
    last: Option<i64>,
}

impl<T: Take> Take for Counted<'_, T> {
    fn take(&mut self, times: Times<'_>, values: &[f64]) {
        self.count += values.len();
        self.first = self.first.or(times.first());
        self.last = times.last(values.len());
        self.out.take(times, values);
    }
}

fn config() -> ChunkConfig {
    ChunkConfig::default().with_compression_level(LEVEL).with_delta_spec(DeltaSpec::TryConsecutive(1))
}

pub(super) fn put_column<T: pco::data_types::Number>(out: &mut Vec<u8>, numbers: &[T]) {
    // pco only fails if the configuration is invalid, and this one is constant. If it failed anyway, reading the empty
    // column would be an error.
    put_bytes(out, &simple_compress(numbers, &config()).unwrap_or_default());
}

pub(super) fn column<T: pco::data_types::Number + Default>(
    reader: &mut Reader<'_>,
    count: usize,
) -> Result<Vec<T>, Bad> {
    let bad = |_| Bad("pco does not decode a column");
    let (file, chunk) = FileDecompressor::new(reader.bytes()?).map_err(bad)?;
    // Refuses the dictionary mode before pco decodes the chunk. pco would allocate the length that the bytes claim, up to 128 MiB, before
    // it reads the dictionary.
    if chunk.get(CHUNK_MODE_AT).is_none_or(|byte| byte & 15 > CHUNK_MODE_MAX) {
        return Err(Bad("a column is coded in a way that is never written"));
    }
    let DecompressorItem::Chunk(mut chunk) = file.chunk_decompressor::<T, _>(chunk).map_err(bad)? else {
        return Err(Bad("a column is empty"));
    };
    if chunk.n() != count {
        return Err(Bad("a column has the wrong length"));
    }
    let mut numbers = vec![T::default(); count];
    let progress = chunk.read(&mut numbers).map_err(bad)?;
    // There must be one chunk, followed by the byte that ends the file.
    let ends = progress.n_processed == count && matches!(chunk.into_src(), [0]);
    if ends { Ok(numbers) } else { Err(Bad("a column does not end where it should")) }
}

/// Splits times into runs with a constant step: (difference from the previous time, step, length).
fn runs(start: i64, times: &[i64]) -> Vec<(i64, i64, usize)> {
    let mut runs: Vec<(i64, i64, usize)> = Vec::new();
    let mut last = start;
    for &time in times {
        let step = time - last;
        match runs.last_mut() {
            Some(run) if run.2 == 1 => *run = (run.0, step, 2),
            Some(run) if run.1 == step => run.2 += 1,
            _ => runs.push((step, 0, 1)),
        }
        last = time;
    }
    runs
}

fn put_times(out: &mut Vec<u8>, start: i64, times: &[i64]) {
    let runs = runs(start, times);
    if runs.len() <= 2 + times.len() / 16 {
        out.push(TIMES_AS_RUNS);
        put_varint(out, runs.len() as u64);
        for (gap, step, length) in runs {
            put_signed(out, gap);
            put_signed(out, step);
            put_varint(out, length as u64);
        }
    } else {
        let mut last = start;
        let differences: Vec<i64> =
            times.iter().map(|&time| time - std::mem::replace(&mut last, time)).collect();
        out.push(TIMES_AS_DIFFERENCES);
        put_column(out, &differences);
    }
}

/// The decoded times of a block.
enum Column {
    /// The first time, the step and the length of each run.
    Runs(Vec<(i64, i64, usize)>),
    Each(Vec<i64>),
}

fn times(reader: &mut Reader<'_>, start: i64, count: usize) -> Result<Column, Bad> {
    let mut last = start;
    match reader.u8()? {
        TIMES_AS_RUNS => {
            let mut left = count;
            let mut runs = Vec::new();
            for _ in 0..reader.at_most(count)? {
                let gap = reader.signed()?;
                let step = reader.signed()?;
                let length = reader.at_most(left)?;
                if length == 0 {
                    return Err(Bad("a run of times is empty"));
                }
                left -= length;
                let first = last.wrapping_add(gap);
                last = first.wrapping_add(step.wrapping_mul(length as i64 - 1));
                runs.push((first, step, length));
            }
            if left == 0 { Ok(Column::Runs(runs)) } else { Err(Bad("times are missing")) }
        }
        TIMES_AS_DIFFERENCES => {
            let mut times = column::<i64>(reader, count)?;
            for time in &mut times {
                last = last.wrapping_add(*time);
                *time = last;
            }
            Ok(Column::Each(times))
        }
        _ => Err(Bad("the code of its times is unknown")),
    }
}

/// Packs `samples` into one stream that starts at `base`.
pub(crate) fn pack(base: i64, samples: &Samples) -> Vec<u8> {
    let mut packer = Packer::new(base);
    let mut out = Vec::new();
    for (times, values) in samples.times.chunks(CHUNK).zip(samples.values.chunks(CHUNK)) {
        packer.pack(times, values, &mut out);
    }
    out
}

/// Unpacks a stream and passes its samples to `out`. `scratch` is a buffer that can be reused between calls.
pub(crate) fn unpack(
    base: i64,
    stream: &[u8],
    scratch: &mut Vec<u8>,
    out: &mut impl Take,
) -> Result<(), Bad> {
    scratch.clear();
    scratch.extend_from_slice(stream);
    scratch.resize(stream.len() + PADDING, 0);
    let mut unpacker = Unpacker::new(scratch, stream.len(), base);
    let mut count = 0;
    while let Some(n) = unpacker.next(out)? {
        count += n;
        if count > BLOCK_SAMPLES_MAX {
            return Err(Bad("it has more samples than a block may"));
        }
    }
    Ok(())
}

/// Encodes samples as columns, and returns the smaller of two payloads: these columns, or `packed`, which holds the same samples as a
/// packed stream.
pub(crate) fn encode_samples(start: i64, samples: &Samples, packed: Vec<u8>) -> (Codec, Vec<u8>) {
    let mut out = Vec::with_capacity(packed.len());
    put_times(&mut out, start, &samples.times);
    let mut ints = vec![0; samples.values.len()];
    let form = Form::choose(&samples.values, Form::NONE, &mut ints);
    out.extend([form.decimals, form.shift]);
    if form.is_decimal() {
        put_column(&mut out, &ints);
    } else {
        put_column(&mut out, &samples.values);
    }
    if packed.len() <= out.len() { (Codec::Packed, packed) } else { (Codec::Columns, out) }
}

/// Decodes a block and passes its samples to `out`. On an error, `out` may have received some of them.
pub(crate) fn decode_samples(
    block: &Opened<'_>,
    scratch: &mut Vec<u8>,
    out: &mut impl Take,
) -> Result<(), Bad> {
    let start = block.meta.id.start;
    let count = block.meta.count as usize;
    let mut out = Counted { out, count: 0, first: None, last: None };
    if block.codec == Codec::Packed {
        unpack(start, block.payload, scratch, &mut out)?;
    } else {
        let mut reader = Reader::new(block.payload);
        let times = times(&mut reader, start, count)?;
        let values = values(&mut reader, count)?;
        reader.finish()?;
        match times {
            Column::Each(times) => out.take(Times::Each(&times), &values),
            Column::Runs(runs) => {
                let mut rest = values.as_slice();
                for (first, step, length) in runs {
                    let (values, after) = rest.split_at(length.min(rest.len()));
                    out.take(Times::Steady { first, step }, values);
                    rest = after;
                }
            }
        }
    }
    let fits = out.count == count && out.first == Some(start) && out.last == Some(block.meta.end);
    if fits { Ok(()) } else { Err(Bad("its samples do not fit its header")) }
}

/// Encodes the payload of a block of rollups. `start` is the time of the first sample in them.
pub(crate) fn encode_rollups(start: i64, width: i64, rollups: &[Rollup]) -> Vec<u8> {
    let starts: Vec<i64> = rollups.iter().map(|rollup| rollup.start / width).collect();
    let counts: Vec<u32> = rollups.iter().map(|rollup| rollup.count).collect();
    let minima = rollups.iter().map(|rollup| rollup.min);
    let maxima = rollups.iter().map(|rollup| rollup.max);
    let sums = rollups.iter().map(|rollup| rollup.sum);
    let values: Vec<f64> = minima.chain(maxima).chain(sums).collect();
    let mut ints = vec![0i64; values.len()];
    let form = Form::choose(&values, Form::NONE, &mut ints);
    let mut out = Vec::new();
    put_times(&mut out, start / width, &starts);
    put_column(&mut out, &counts);
    out.extend([form.decimals, form.shift]);
    let n = rollups.len();
    if form.is_decimal() {
        // Stores max as the difference from min, and sum as the difference from `count` times the middle between min and
        // max.
        for i in 0..n {
            let min = ints[i];
            let max = ints[n + i];
            ints[n + i] = max.wrapping_sub(min);
            let middle = min.wrapping_add(ints[n + i] / 2);
            ints[2 * n + i] = ints[2 * n + i].wrapping_sub(middle.wrapping_mul(i64::from(counts[i])));
        }
        ints.chunks(n.max(1)).for_each(|column| put_column(&mut out, column));
    } else {
        values.chunks(n.max(1)).for_each(|column| put_column(&mut out, column));
    }
    out
}

/// Decodes a block and appends its rollups to `out`.
pub(crate) fn decode_rollups(block: &Opened<'_>, out: &mut Vec<Rollup>) -> Result<(), Bad> {
    let reader = take_rollups(block, out)?;
    if block.codec == Codec::Rollups { reader.finish() } else { Ok(()) }
}

/// Decodes a block, and returns its rollups with the edges of each.
pub(crate) fn decode_with_edges(block: &Opened<'_>) -> Result<(Vec<Rollup>, Vec<Option<Edges>>), Bad> {
    let mut all = (Vec::new(), Vec::new());
    visit_with_edges(block, |rollup, edges| all.extend([(*rollup, edges)]))?;
    Ok(all)
}

/// Decodes a block, and passes on each rollup with its edges. On an error, some may have been passed on.
#[inline]
pub(crate) fn visit_with_edges(
    block: &Opened<'_>,
    mut take: impl FnMut(&Rollup, Option<Edges>),
) -> Result<(), Bad> {
    let mut rollups = Vec::new();
    let mut reader = take_rollups(block, &mut rollups)?;
    if block.codec == Codec::RollupsWithEdges {
        decode_edges(&mut reader, block.meta.id.resolution.width_ms(), &rollups, take)?;
    } else {
        rollups.iter().for_each(|rollup| take(rollup, None));
    }
    reader.finish()
}

/// Calls `take` with the start and the minimum of each rollup that has samples. This decodes one column of values, while whole rollups
/// need nine.
pub(crate) fn visit_minima(block: &Opened<'_>, take: &mut dyn FnMut(i64, f64)) -> Result<(), Bad> {
    let count = block.meta.count as usize;
    let width = block.meta.id.resolution.width_ms();
    let mut reader = Reader::new(block.payload);
    let starts = take_starts(block, &mut reader)?;
    let columns = reader.take_rest();
    let mut reader = Reader::new(columns);
    let _counts = reader.bytes()?;
    let minima = values(&mut reader, count)?;
    // Decodes the counts only if a minimum is 0, because a rollup without samples (only stale markers) has that minimum.
    let counts: Vec<u32> =
        if minima.contains(&0.0) { column(&mut Reader::new(columns), count)? } else { Vec::new() };
    for (at, (start, min)) in starts.into_iter().zip(minima).enumerate() {
        if counts.get(at) != Some(&0) {
            take(start * width, min);
        }
    }
    Ok(())
}

/// Decodes a form, and the column of values that follows it.
pub(super) fn values(reader: &mut Reader<'_>, count: usize) -> Result<Vec<f64>, Bad> {
    let form = Form { decimals: reader.u8()?, shift: reader.u8()? }.check()?;
    if !form.is_decimal() {
        return column(reader, count);
    }
    let mut values = vec![0.0; count];
    form.values(&column(reader, count)?, &mut values);
    Ok(values)
}

/// Decodes the starts of a block's rollups, in multiples of their width.
fn take_starts(block: &Opened<'_>, reader: &mut Reader<'_>) -> Result<Vec<i64>, Bad> {
    let width = block.meta.id.resolution.width_ms();
    let starts = match times(reader, block.meta.id.start / width, block.meta.count as usize)? {
        Column::Each(starts) => starts,
        Column::Runs(runs) => runs.into_iter().flat_map(times_of_run).collect(),
    };
    if !starts.iter().all(|start| (0..=TIME_MAX / width).contains(start)) {
        return Err(Bad("a rollup begins at an impossible time"));
    }
    Ok(starts)
}

fn times_of_run((first, step, length): (i64, i64, usize)) -> impl Iterator<Item = i64> {
    (0..length as i64).map(move |i| first.wrapping_add(step.wrapping_mul(i)))
}

/// Appends the rollups of a block to `out`, and returns what follows them.
fn take_rollups<'a>(block: &Opened<'a>, out: &mut Vec<Rollup>) -> Result<Reader<'a>, Bad> {
    let count = block.meta.count as usize;
    let width = block.meta.id.resolution.width_ms();
    let mut reader = Reader::new(block.payload);
    let starts = take_starts(block, &mut reader)?;
    let counts: Vec<u32> = column(&mut reader, count)?;
    let form = Form { decimals: reader.u8()?, shift: reader.u8()? }.check()?;
    if form.is_decimal() {
        let least: Vec<i64> = column(&mut reader, count)?;
        let spread: Vec<i64> = column(&mut reader, count)?;
        let rest: Vec<i64> = column(&mut reader, count)?;
        out.extend((0..count).map(|i| {
            let middle = least[i].wrapping_add(spread[i] / 2);
            let sum = rest[i].wrapping_add(middle.wrapping_mul(i64::from(counts[i])));
            let mut values = [0.0; 3];
            form.values(&[least[i], least[i].wrapping_add(spread[i]), sum], &mut values);
            let [min, max, sum] = values;
            Rollup { start: starts[i].wrapping_mul(width), min, max, sum, count: counts[i] }
        }));
    } else {
        let min: Vec<f64> = column(&mut reader, count)?;
        let max: Vec<f64> = column(&mut reader, count)?;
        let sum: Vec<f64> = column(&mut reader, count)?;
        out.extend((0..count).map(|i| Rollup {
            start: starts[i].wrapping_mul(width),
            min: min[i],
            max: max[i],
            sum: sum[i],
            count: counts[i],
        }));
    }
    Ok(reader)
}
