//! The head of a series: its newest samples, which are not sealed yet.
//!
//! New samples wait in a form that is quick to append to ([`super::encoding::waiting`]). When there are [`CHUNK`] of them, they
//! are appended to a packed stream ([`super::encoding::pack`]).

use super::block::sample_hash;
use super::encoding::codec::{Bad, Reader, put_bytes, put_signed, put_varint};
use super::encoding::column::CHUNK;
use super::encoding::columns::{Samples, pack, unpack};
use super::encoding::pack::Packer;
use super::encoding::unpack::{PADDING, Take, Times, Unpacker};
use super::encoding::waiting::{SAMPLE_BYTES_MAX, Waiting};

/// A packed stream, with what is needed to decode it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Packed {
    /// Time of the first sample.
    pub(super) base: i64,
    pub(super) count: u32,
    pub(super) bytes: Vec<u8>,
}

impl Packed {
    pub(super) fn of(samples: &Samples) -> Self {
        let base = samples.times.first().copied().unwrap_or_default();
        Self { base, count: samples.times.len() as u32, bytes: pack(base, samples) }
    }

    pub(super) fn unpack(&self, scratch: &mut Vec<u8>, out: &mut impl Take) -> Result<(), Bad> {
        unpack(self.base, &self.bytes, scratch, out)
    }

    /// Appends it to `out` in the format of rows.
    pub(super) fn put(&self, out: &mut Vec<u8>) {
        put_signed(out, self.base);
        put_varint(out, u64::from(self.count));
        put_bytes(out, &self.bytes);
    }

    pub(super) fn read(reader: &mut Reader<'_>) -> Result<Self, Bad> {
        let base = reader.signed()?;
        let count = reader.at_most(super::BLOCK_SAMPLES_MAX)? as u32;
        Ok(Self { base, count, bytes: reader.bytes()?.to_vec() })
    }
}

/// Holds copies of the newest sealed samples. It stores a [`Packed`] in a single allocation.
#[derive(Debug, Default)]
pub(super) struct Tail(Box<[u8]>);

impl Tail {
    pub(super) fn of(packed: &Packed) -> Self {
        let mut bytes = Vec::new();
        if packed.count > 0 {
            packed.put(&mut bytes);
        }
        Self(bytes.as_slice().into())
    }

    pub(super) fn packed(&self) -> Packed {
        Packed::read(&mut Reader::new(&self.0)).unwrap_or_default()
    }

    pub(super) fn heap_bytes(&self) -> usize {
        self.0.len()
    }
}

/// The head of a series. Samples are ordered by time, and each time occurs once. The fields that each new sample needs come
/// first, so that they share cache lines.
#[derive(Debug, Clone)]
#[repr(C)]
pub(super) struct Head {
    /// Time of the first sample. Undefined if there is none.
    base: i64,
    /// Sum of the hashes of all samples.
    hash: u64,
    /// The packed stream, then the waiting samples. Their times are in ms after `base`, which fits into 32 bits because the time
    /// span of a head is limited.
    bytes: Vec<u8>,
    last_waiting: Waiting,
    waiting: u8,
    packed_count: u32,
    stream_bytes: usize,
    packer: Packer,
}

/// What happened to a sample that was not the newest.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Inserted {
    /// It was inserted among the waiting samples.
    Waiting,
    /// It was inserted into the packed stream, which was encoded again.
    Repacked,
    /// There already is a sample with this time.
    Duplicate,
}

impl Head {
    pub(super) fn new() -> Self {
        Self {
            base: 0,
            bytes: Vec::new(),
            stream_bytes: 0,
            packed_count: 0,
            packer: Packer::new(0),
            last_waiting: Waiting::default(),
            waiting: 0,
            hash: 0,
        }
    }

    #[inline]
    pub(super) fn count(&self) -> u32 {
        self.packed_count + u32::from(self.waiting)
    }

    #[inline]
    pub(super) fn first(&self) -> i64 {
        self.base
    }

    pub(super) fn hash(&self) -> u64 {
        self.hash
    }

    /// The packed stream, without the waiting samples.
    pub(super) fn stream(&self) -> &[u8] {
        &self.bytes[..self.stream_bytes]
    }

    /// Returns the last byte of the head's buffer, after which the next sample is written.
    #[inline]
    pub(super) fn last_byte(&self) -> u8 {
        self.bytes.last().copied().unwrap_or_default()
    }

    pub(super) fn heap_bytes(&self) -> usize {
        self.bytes.capacity()
    }

    /// Appends a sample that is newer than all others.
    #[inline]
    pub(super) fn push(&mut self, time: i64, value: f64) {
        if self.count() == 0 {
            self.base = time;
            self.packer = Packer::new(time);
        }
        self.hash = self.hash.wrapping_add(sample_hash(time, value.to_bits()));
        self.add_waiting(time, value);
    }

    #[inline]
    fn add_waiting(&mut self, time: i64, value: f64) {
        self.make_room(SAMPLE_BYTES_MAX);
        self.last_waiting.put((time - self.base) as u32, value, &mut self.bytes);
        self.waiting += 1;
        if usize::from(self.waiting) == CHUNK {
            self.pack_waiting();
        }
    }

    /// Makes room for `more` bytes by growing to the allocator's next size class, of which there are four for each doubling.
    /// Doubling the capacity would waste a quarter of the memory that heads take.
    #[inline]
    fn make_room(&mut self, more: usize) {
        let needed = self.bytes.len() + more;
        if needed > self.bytes.capacity() {
            let size = needed.next_multiple_of((needed.next_power_of_two() / 8).max(64));
            self.bytes.reserve_exact(size - self.bytes.len());
        }
    }

    /// The times and the values of the waiting samples, and their number.
    fn waiting(&self) -> ([i64; CHUNK], [f64; CHUNK], usize) {
        let mut times = [0; CHUNK];
        let mut values = [0.0; CHUNK];
        let count = usize::from(self.waiting);
        let mut last = Waiting::default();
        let mut reader = Reader::new(&self.bytes[self.stream_bytes..]);
        for (time, value) in times.iter_mut().zip(&mut values).take(count) {
            let (after, read) = last.take(&mut reader).unwrap_or_default();
            (*time, *value) = (self.base + i64::from(after), read);
        }
        (times, values, count)
    }

    fn clear_waiting(&mut self) {
        self.bytes.truncate(self.stream_bytes);
        (self.waiting, self.last_waiting) = (0, Waiting::default());
    }

    fn pack_waiting(&mut self) {
        let (times, values, n) = self.waiting();
        if n > 0 {
            self.clear_waiting();
            self.packer.pack(&times[..n], &values[..n], &mut self.bytes);
            self.packed_count += n as u32;
            self.stream_bytes = self.bytes.len();
        }
    }

    /// Inserts a sample that is older than the newest one.
    pub(super) fn insert(&mut self, time: i64, value: f64) -> Inserted {
        let (times, values, n) = self.waiting();
        if n > 0 && time >= times[0] {
            let Err(at) = times[..n].binary_search(&time) else { return Inserted::Duplicate };
            self.clear_waiting();
            let old = |at: usize| (times[at], values[at]);
            for (time, value) in (0..at).map(old).chain([(time, value)]).chain((at..n).map(old)) {
                self.add_waiting(time, value);
            }
            self.hash = self.hash.wrapping_add(sample_hash(time, value.to_bits()));
            return Inserted::Waiting;
        }
        let mut samples = self.samples();
        match samples.times.binary_search(&time) {
            Ok(_) => Inserted::Duplicate,
            Err(at) => {
                samples.times.insert(at, time);
                samples.values.insert(at, value);
                *self = Self::of(&samples);
                Inserted::Repacked
            }
        }
    }

    pub(super) fn of(samples: &Samples) -> Self {
        let mut head = Self::new();
        for (&time, &value) in samples.times.iter().zip(&samples.values) {
            head.push(time, value);
        }
        head
    }

    /// Decodes all samples, both packed and waiting.
    pub(super) fn samples(&self) -> Samples {
        let mut samples = Samples::default();
        self.unpack(&mut Vec::new(), &mut samples);
        samples
    }

    /// Passes all samples to `out`. `scratch` is a buffer that can be used again.
    pub(super) fn unpack(&self, scratch: &mut Vec<u8>, out: &mut impl Take) {
        // Can't fail, since this process has packed the stream itself.
        let _ = unpack(self.base, self.stream(), scratch, out);
        let (times, values, n) = self.waiting();
        if n > 0 {
            out.take(Times::Each(&times[..n]), &values[..n]);
        }
    }

    /// Decodes the newest samples, at most `max`.
    pub(super) fn newest(&self, max: usize) -> Samples {
        let (times, values, n) = self.waiting();
        let mut all = if n >= max {
            Samples { times: times[..n].into(), values: values[..n].into() }
        } else {
            self.samples()
        };
        let from = all.times.len().saturating_sub(max);
        Samples { times: all.times.split_off(from), values: all.values.split_off(from) }
    }

    /// Encodes the waiting samples as one chunk that continues the stream, and appends it to `out`. Appends nothing if there
    /// are none.
    pub(super) fn waiting_chunk(&self, out: &mut Vec<u8>) {
        let (times, values, n) = self.waiting();
        if n > 0 {
            let mut packer = self.packer;
            packer.pack(&times[..n], &values[..n], out);
        }
    }

    /// Takes out all samples and leaves an empty head.
    pub(super) fn take(&mut self) -> Packed {
        self.pack_waiting();
        let taken =
            Packed { base: self.base, count: self.packed_count, bytes: std::mem::take(&mut self.bytes) };
        *self = Self::new();
        taken
    }

    /// Restores a head from the results of [`Self::stream`] and [`Self::waiting_chunk`].
    pub(super) fn restore(base: i64, packed: Vec<u8>, waiting_chunk: &[u8]) -> Result<Self, Bad> {
        let mut padded = packed.clone();
        padded.extend_from_slice(waiting_chunk);
        let end = padded.len();
        padded.resize(end + PADDING, 0);
        let mut samples = Samples::default();
        let mut stream = Unpacker::new(&padded, packed.len(), base);
        while stream.next(&mut samples)?.is_some() {}
        let packer = stream.state();
        let packed_count = samples.times.len();
        if !waiting_chunk.is_empty() {
            let mut both = Unpacker::new(&padded, end, base);
            samples.clear();
            while both.next(&mut samples)?.is_some() {}
        }
        let waiting = samples.times.len() - packed_count;
        let ordered = samples.times.windows(2).all(|pair| pair[0] < pair[1]);
        let in_span = samples.times.last().is_none_or(|&last| last - base <= i64::from(u32::MAX));
        let begins = samples.times.first().is_none_or(|&first| first == base);
        if waiting >= CHUNK || !ordered || !in_span || !begins {
            return Err(Bad("its open samples are impossible"));
        }
        let mut head = Self {
            base,
            stream_bytes: packed.len(),
            packed_count: packed_count as u32,
            packer,
            ..Self::new()
        };
        head.make_room(packed.len());
        head.bytes.extend(packed);
        for (time, value) in samples.times.iter().zip(&samples.values).skip(packed_count) {
            head.add_waiting(*time, *value);
        }
        head.hash = samples.hash();
        Ok(head)
    }
}
