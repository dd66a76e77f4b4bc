//! Represents floating-point values as integers, which compress better.

use super::codec::Bad;

/// Adding this to a float of a magnitude below 2^51 rounds it to an integer, which is then in the low bits of the sum.
const MAGIC: f64 = 6_755_399_441_055_744.0;
const INTEGER_MAX: f64 = (1u64 << 51) as f64;
const POWERS: [f64; 10] = [1.0, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9];
/// This value of `decimals` means that the integers are the bits of the floats.
const BITS: u8 = 15;

/// How integers represent values: `value = (integer << shift) / 10^decimals`. If `decimals` is [`BITS`], `integer << shift`
/// is the bits of the float.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Form {
    pub(crate) decimals: u8,
    pub(crate) shift: u8,
}

impl Form {
    /// The form in which each value is simply its integer, without decimals or a shift.
    pub(crate) const NONE: Self = Self { decimals: 0, shift: 0 };

    pub(crate) fn check(self) -> Result<Self, Bad> {
        let known = self.decimals < POWERS.len() as u8 || self.decimals == BITS;
        if known && self.shift < 64 { Ok(self) } else { Err(Bad("the form of its values is unknown")) }
    }

    /// Whether the integers are decimal numbers and not the bits of floats.
    pub(crate) fn is_decimal(self) -> bool {
        self.decimals != BITS
    }

    /// Converts a sum of integers in this form to its value. Returns `None` if the value can't be represented exactly.
    pub(crate) fn exact(self, sum: i128) -> Option<f64> {
        let shifted = sum.checked_shl(u32::from(self.shift))?;
        let fits =
            self.is_decimal() && shifted >> self.shift == sum && shifted.unsigned_abs() < INTEGER_MAX as u128;
        fits.then(|| shifted as f64 / POWERS[usize::from(self.decimals)])
    }

    /// Converts `ints` to `values`, which must have the same length.
    #[inline]
    pub(crate) fn values(self, ints: &[i64], values: &mut [f64]) {
        let shift = u32::from(self.shift & 63);
        let pairs = values.iter_mut().zip(ints);
        if self.decimals == BITS {
            pairs.for_each(|(value, &int)| *value = f64::from_bits((int << shift) as u64));
        } else if self.decimals == 0 {
            pairs.for_each(|(value, &int)| *value = to_float(int << shift));
        } else {
            let power = POWERS[usize::from(self.decimals).min(POWERS.len() - 1)];
            pairs.for_each(|(value, &int)| *value = to_float(int << shift) / power);
        }
    }

    /// Chooses the form with the smallest integers that represents all `values` exactly, or stays with `current` if that is
    /// nearly as good. Writes the integers to `ints`.
    pub(crate) fn choose(values: &[f64], current: Self, ints: &mut [i64]) -> Self {
        debug_assert_eq!(values.len(), ints.len());
        let decimals = if current.is_decimal() && integers(values, current.decimals, ints) {
            current.decimals
        } else {
            let found = (0..POWERS.len() as u8).find(|&decimals| integers(values, decimals, ints));
            found.unwrap_or_else(|| {
                for (int, value) in ints.iter_mut().zip(values) {
                    *int = value.to_bits() as i64;
                }
                BITS
            })
        };
        let same = decimals == current.decimals;
        let zeros = ints.iter().fold(0, |all, &int| all | int).trailing_zeros();
        // Storing a new form is only worth it if the shift saves two bits or more, or if the present shift would lose bits.
        let shift = match zeros {
            64 if same => current.shift,
            64 => 0,
            zeros if same && (u32::from(current.shift)..u32::from(current.shift) + 2).contains(&zeros) => {
                current.shift
            }
            zeros => zeros as u8,
        };
        if shift > 0 {
            ints.iter_mut().for_each(|int| *int >>= shift);
        }
        Self { decimals, shift }
    }
}

/// Converts an integer whose magnitude is below [`INTEGER_MAX`] to a float. It avoids a cast, so that the compiler can convert several
/// numbers with one instruction.
#[inline]
fn to_float(int: i64) -> f64 {
    f64::from_bits(MAGIC.to_bits().wrapping_add_signed(int)) - MAGIC
}

/// Fills `ints` with `values * 10^decimals`. Returns whether all values can be restored exactly from their integers.
#[inline]
fn integers(values: &[f64], decimals: u8, ints: &mut [i64]) -> bool {
    let power = POWERS[usize::from(decimals)];
    // Works in groups of 8 values. This avoids a branch for each value, and still ends the loop early if a value does not fit.
    values.chunks(8).zip(ints.chunks_mut(8)).all(|(values, ints)| {
        let mut exact = true;
        for (value, int) in values.iter().zip(ints) {
            let scaled = value * power;
            let magic = scaled + MAGIC;
            *int = (magic.to_bits() as i64).wrapping_sub(MAGIC.to_bits() as i64);
            exact &= scaled.abs() < INTEGER_MAX && ((magic - MAGIC) / power).to_bits() == value.to_bits();
        }
        exact
    })
}
