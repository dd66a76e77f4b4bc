//! Encodes a column of integers in chunks: predicts each integer and chooses how to store the residuals.

use super::codec::{unzigzag, zigzag};

/// The number of samples in a full chunk.
pub(crate) const CHUNK: usize = 32;
/// This quotient marks a residual that is too large for Rice coding. Such a residual is written in full after the remainders.
pub(crate) const ESCAPE: u64 = 16;
/// This value in the place of the predictor means that the column continues with the same step, so there are no residuals to
/// write.
pub(crate) const STEADY: u8 = 3;

const PREDICT_SAME_STEP: u8 = 2;
/// A residual is an outlier if its quotient, at the width of the previous chunk, is this or more. Outliers, such as the drop of a
/// sawtooth, do not change the mean step.
const OUTLIER: u64 = 32;

/// State that is carried from chunk to chunk.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Column {
    pub(crate) last: i64,
    pub(crate) step: i64,
    /// The mean step, multiplied by 256.
    pub(crate) mean: i64,
    pub(crate) width: u8,
}

/// The column of one chunk, ready to be written.
pub(crate) struct Coded {
    pub(crate) predictor: u8,
    pub(crate) width: u8,
    pub(crate) residuals: [u64; CHUNK],
    pub(crate) next: Column,
}

#[inline]
pub(crate) fn bit_length(value: u64) -> u32 {
    64 - value.leading_zeros()
}

impl Column {
    pub(crate) fn code(&self, ints: &[i64]) -> Coded {
        let n = ints.len();
        let mut by_step = [0u64; CHUNK];
        let mut by_mean = [0u64; CHUNK];
        let mut by_same_step = [0u64; CHUNK];
        let mut bits = [0u32; 3];
        let mut last = self.last;
        let mut step = self.step;
        let mut mean = self.mean;
        for (i, &int) in ints.iter().enumerate().take(CHUNK) {
            let now = int.wrapping_sub(last);
            by_step[i] = zigzag(now);
            let off = now.wrapping_sub(mean >> 8);
            by_mean[i] = zigzag(off);
            if by_mean[i] >> self.width < OUTLIER {
                mean = mean.wrapping_add(off.wrapping_shl(4));
            }
            by_same_step[i] = zigzag(now.wrapping_sub(step));
            bits[0] += bit_length(by_step[i]);
            bits[1] += bit_length(by_mean[i]);
            bits[2] += bit_length(by_same_step[i]);
            (last, step) = (int, now);
        }
        let mut next = Column { last, step, mean, width: self.width };
        if bits[2] == 0 {
            next.mean = self.mean_over(last, n);
            return Coded { predictor: STEADY, width: self.width, residuals: by_same_step, next };
        }
        let (predictor, residuals) = match bits {
            [a, b, c] if a <= b && a <= c => (0, by_step),
            [_, b, c] if b <= c => (1, by_mean),
            _ => (PREDICT_SAME_STEP, by_same_step),
        };
        if predictor != 1 {
            next.mean = self.mean_over(last, n);
        }
        next.width = best_width(&residuals[..n], (bits[usize::from(predictor)] / n as u32) as u8, self.width);
        Coded { predictor, width: next.width, residuals, next }
    }

    fn mean_over(&self, last: i64, n: usize) -> i64 {
        last.wrapping_sub(self.last).wrapping_shl(8) / (n.max(1) as i64)
    }

    /// Converts residuals to integers and updates the state. `before` is the width of the previous chunk.
    #[inline]
    pub(crate) fn decode(&mut self, predictor: u8, before: u8, residuals: &[u64], ints: &mut [i64]) {
        let Column { mut last, mut step, mut mean, width } = *self;
        let pairs = residuals.iter().zip(ints.iter_mut());
        match predictor {
            0 => {
                for (&residual, int) in pairs {
                    step = unzigzag(residual);
                    last = last.wrapping_add(step);
                    *int = last;
                }
            }
            1 => {
                for (&residual, int) in pairs {
                    let off = unzigzag(residual);
                    step = off.wrapping_add(mean >> 8);
                    if residual >> before < OUTLIER {
                        mean = mean.wrapping_add(off.wrapping_shl(4));
                    }
                    last = last.wrapping_add(step);
                    *int = last;
                }
            }
            _ => {
                for (&residual, int) in pairs {
                    step = step.wrapping_add(unzigzag(residual));
                    last = last.wrapping_add(step);
                    *int = last;
                }
            }
        }
        if predictor != 1 {
            mean = self.mean_over(last, residuals.len());
        }
        *self = Column { last, step, mean, width };
    }

    /// Like [`Self::decode`] for `n` residuals that are zero, but only updates the state. The caller computes the integers.
    #[inline]
    pub(crate) fn steady_for(&mut self, n: usize) {
        let last = self.last.wrapping_add(self.step.wrapping_mul(n as i64));
        self.mean = self.mean_over(last, n);
        self.last = last;
    }
}

/// How many bits `residuals` take if the remainders have `width` bits.
fn cost(residuals: &[u64], width: u8) -> u32 {
    let mut quotients = 0;
    let mut escaped = 0;
    for &residual in residuals {
        let quotient = residual >> width;
        quotients += quotient.min(ESCAPE) as u32;
        if quotient >= ESCAPE {
            escaped += 6 + bit_length(residual);
        }
    }
    residuals.len() as u32 * (u32::from(width) + 1) + quotients + escaped
}

/// Returns the width with which `residuals` take the fewest bits. The search starts at the mean length and continues while the size
/// decreases. If the width of the previous chunk, `before`, is equally good, it is preferred.
fn best_width(residuals: &[u64], mean_length: u8, before: u8) -> u8 {
    let mut best = mean_length.saturating_sub(1).min(63);
    let mut least = cost(residuals, best);
    for up in [true, false] {
        let mut width = best;
        loop {
            width = match (up, width) {
                (true, 63) | (false, 0) => break,
                (true, _) => width + 1,
                (false, _) => width - 1,
            };
            let bits = cost(residuals, width);
            if bits >= least {
                break;
            }
            (best, least) = (width, bits);
        }
    }
    if before != best && cost(residuals, before) <= least { before } else { best }
}
