//! Decodes the streams that [`super::pack`] writes. The bytes may be damaged, so every read is checked.

use super::codec::Bad;
use super::column::{CHUNK, Column, ESCAPE, STEADY};
use super::form::Form;
use super::pack::Packer;

/// Number of zero bytes that a decoder needs after a stream, so that it can load eight bytes at any position.
pub(crate) const PADDING: usize = 16;

/// The times of some samples.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Times<'a> {
    /// The first is at `first`, the others follow every `step` ms.
    Steady { first: i64, step: i64 },
    /// Each sample has its own time.
    Each(&'a [i64]),
}

impl Times<'_> {
    /// Time of the first sample.
    pub(crate) fn first(&self) -> Option<i64> {
        match self {
            Self::Steady { first, .. } => Some(*first),
            Self::Each(times) => times.first().copied(),
        }
    }

    /// Time of the last of `count` samples.
    pub(crate) fn last(&self, count: usize) -> Option<i64> {
        match self {
            Self::Steady { first, step } => Some(first.wrapping_add(step.wrapping_mul(count as i64 - 1))),
            Self::Each(times) => times.last().copied(),
        }
    }
}

/// Receives decoded samples in order, several at a time.
pub(crate) trait Take {
    /// Takes the next samples. `values` is not empty, and `times` has the same length.
    fn take(&mut self, times: Times<'_>, values: &[f64]);
}

/// Decodes the chunks of a stream.
pub(crate) struct Unpacker<'a> {
    /// The stream, and at least [`PADDING`] bytes after it.
    bytes: &'a [u8],
    /// Where the stream ends.
    end: usize,
    at: usize,
    state: Packer,
    // These buffers are reused for each chunk, because clearing them takes as long as decoding a few samples.
    residuals: [u64; CHUNK],
    ints: [i64; CHUNK],
    times: [i64; CHUNK],
    values: [f64; CHUNK],
}

impl<'a> Unpacker<'a> {
    /// Decodes the first `end` bytes of `padded`, which must be at least [`PADDING`] bytes longer. `base` must be that of
    /// [`Packer::new`].
    pub(crate) fn new(padded: &'a [u8], end: usize, base: i64) -> Self {
        debug_assert!(padded.len() >= end + PADDING);
        Self {
            bytes: padded,
            end,
            at: 0,
            state: Packer::new(base),
            residuals: [0; CHUNK],
            ints: [0; CHUNK],
            times: [0; CHUNK],
            values: [0.0; CHUNK],
        }
    }

    /// Returns a packer that can continue the stream after the chunks that were read so far.
    pub(crate) fn state(&self) -> Packer {
        self.state
    }

    fn header(&mut self) -> Result<u8, Bad> {
        if self.at >= self.end {
            return Err(Bad("a chunk of samples is cut"));
        }
        self.at += 1;
        Ok(self.bytes[self.at - 1])
    }

    /// Decodes the next chunk and passes its samples to `out`. Returns their number, or `None` at the end of the stream.
    pub(crate) fn next(&mut self, out: &mut impl Take) -> Result<Option<usize>, Bad> {
        if self.at >= self.end {
            return Ok(None);
        }
        let flags = self.header()?;
        let n = if flags & 2 != 0 { CHUNK } else { usize::from(self.header()?) };
        if !(1..=CHUNK).contains(&n) {
            return Err(Bad("the length of a chunk is out of range"));
        }
        if flags & 4 == 0 {
            self.state.form = Form { decimals: self.header()?, shift: self.header()? }.check()?;
            self.state.value = Column { width: self.state.value.width, ..Column::default() };
        }
        let given = flags >> 5;
        let width = if given == 7 {
            self.header()?
        } else {
            // A result below zero wraps around to more than 63.
            (self.state.value.width + given).wrapping_sub(3)
        };
        if width > 63 {
            return Err(Bad("the width of a column is out of range"));
        }
        let before = std::mem::replace(&mut self.state.value.width, width);
        let steady = flags & 1 != 0;
        let time_header = if steady { STEADY } else { self.header()? };
        let mut bit = self.at * 8;
        let first = self.state.time.last.wrapping_add(self.state.time.step);
        if steady {
            self.state.time.steady_for(n);
        } else {
            if time_header & 3 == STEADY {
                return Err(Bad("the predictor of a column is unknown"));
            }
            let before = std::mem::replace(&mut self.state.time.width, time_header >> 2);
            bit = self.column(time_header >> 2, n, bit)?;
            self.state.time.decode(time_header & 3, before, &self.residuals[..n], &mut self.times[..n]);
        }
        let predictor = flags >> 3 & 3;
        if predictor == STEADY {
            let Column { last, step, .. } = self.state.value;
            self.state.value.steady_for(n);
            let mut value = last;
            self.ints[..n].fill_with(|| {
                value = value.wrapping_add(step);
                value
            });
        } else {
            bit = self.column(width, n, bit)?;
            self.state.value.decode(predictor, before, &self.residuals[..n], &mut self.ints[..n]);
        }
        self.state.form.values(&self.ints[..n], &mut self.values[..n]);
        self.at = bit.div_ceil(8);
        if self.at > self.end {
            return Err(Bad("a chunk of samples is cut"));
        }
        let times = if steady {
            Times::Steady { first, step: self.state.time.step }
        } else {
            Times::Each(&self.times[..n])
        };
        out.take(times, &self.values[..n]);
        Ok(Some(n))
    }

    /// Loads the bits from `bit` on. At least 57 of them are valid.
    #[inline]
    fn load(&self, bit: usize) -> Result<u64, Bad> {
        match self.bytes.get(bit / 8..).and_then(<[u8]>::first_chunk) {
            Some(&bytes) => Ok(u64::from_le_bytes(bytes) >> (bit % 8)),
            None => Err(Bad("a chunk of samples is cut")),
        }
    }

    /// Reads `bits` bits from `bit` on, at most 64.
    fn wide(&self, bit: usize, bits: u32) -> Result<u64, Bad> {
        if bits == 0 {
            return Ok(0);
        }
        let low = self.load(bit)? & (u64::MAX >> 32);
        let high = self.load(bit + 32)?;
        Ok((low | high << 32) & (u64::MAX >> (64 - bits)))
    }

    /// Reads `n` residuals from `bit` on. Returns the position after them.
    #[inline]
    fn column(&mut self, width: u8, n: usize, bit: usize) -> Result<usize, Bad> {
        const LOADED: usize = 57;
        let mut base = bit;
        let mut word = self.load(base)? & (u64::MAX >> (64 - LOADED));
        let mut gap_from = base;
        let mut largest = 0;
        let mut filled = 0;
        while filled < n {
            if word == 0 {
                base += LOADED;
                word = self.load(base)? & (u64::MAX >> (64 - LOADED));
                continue;
            }
            let one = base + word.trailing_zeros() as usize;
            word &= word - 1;
            let quotient = (one - gap_from) as u64;
            largest = largest.max(quotient);
            self.residuals[filled] = quotient;
            gap_from = one + 1;
            filled += 1;
        }
        if largest > ESCAPE {
            return Err(Bad("a quotient is out of range"));
        }
        let mut at = gap_from;
        let bits = u32::from(width);
        if bits > LOADED as u32 {
            for i in 0..n {
                self.residuals[i] = self.residuals[i] << bits | self.wide(at, bits)?;
                at += bits as usize;
            }
        } else if bits > LOADED as u32 / 2 {
            let mask = u64::MAX >> (64 - bits);
            for i in 0..n {
                self.residuals[i] = self.residuals[i] << bits | (self.load(at)? & mask);
                at += bits as usize;
            }
        } else if bits > 0 {
            // Reads two remainders with one load. If `n` is odd, the extra one is written to an unused place.
            let mask = u64::MAX >> (64 - bits);
            for i in (0..n).step_by(2) {
                let both = self.load(at)?;
                self.residuals[i] = self.residuals[i] << bits | (both & mask);
                self.residuals[i | 1] = self.residuals[i | 1] << bits | (both >> bits & mask);
                at += 2 * bits as usize;
            }
            at -= (n % 2) * bits as usize;
        }
        if largest == ESCAPE {
            for i in 0..n {
                if self.residuals[i] >> bits == ESCAPE {
                    let length = self.wide(at, 6)? as u32 + 1;
                    self.residuals[i] = self.wide(at + 6, length)?;
                    at += 6 + length as usize;
                }
            }
        }
        Ok(at)
    }
}
