//! Samples that wait until there are enough for a chunk. This is only for memory, and never stored.
//!
//! ```text
//! sample = flags [change of the step] the bytes in which the value differs from the one before
//! flags  = bits 0-3 how many bytes differ | bits 4-6 the lowest of them | bit 7 the step of time has changed
//! ```

use super::codec::{Bad, Reader, put_signed};

/// [`Waiting::put`] needs at most this many bytes of room for one sample.
pub(crate) const SAMPLE_BYTES_MAX: usize = 14;
const NEW_STEP: u8 = 0x80;

/// Remembers the last sample, because the next sample is encoded as its difference from it.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Waiting {
    time: u32,
    step: u32,
    bits: u64,
}

impl Waiting {
    #[inline]
    pub(crate) fn put(&mut self, time: u32, value: f64, out: &mut Vec<u8>) {
        let step = time.wrapping_sub(self.time);
        let changed = value.to_bits() ^ self.bits;
        let lowest = changed.trailing_zeros() / 8 % 8;
        let changed = changed >> (lowest * 8);
        let unused = changed.leading_zeros() / 8;
        let flags = (8 - unused) as u8 | (lowest as u8) << 4;
        if step == self.step {
            out.push(flags);
        } else {
            out.push(flags | NEW_STEP);
            put_signed(out, (step.wrapping_sub(self.step) as i32).into());
        }
        out.extend_from_slice(&changed.to_le_bytes());
        out.truncate(out.len() - unused as usize);
        *self = Waiting { time, step, bits: value.to_bits() };
    }

    #[inline]
    pub(crate) fn take(&mut self, from: &mut Reader<'_>) -> Result<(u32, f64), Bad> {
        let flags = from.u8()?;
        if flags & NEW_STEP != 0 {
            self.step = self.step.wrapping_add(from.signed()? as u32);
        }
        self.time = self.time.wrapping_add(self.step);
        self.bits ^= from.low_bytes((flags & 15).into())? << ((flags >> 4 & 7) * 8);
        Ok((self.time, f64::from_bits(self.bits)))
    }
}
