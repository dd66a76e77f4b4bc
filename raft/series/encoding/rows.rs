//! The compact encoding of samples in commands. Samples are most of the data in the log and between peers.
//!
//! The format is `count | row ...`, and a row is `head | time | value`. All numbers are LEB128, signed ones in zigzag form:
//!
//! - `head` contains, from its lowest bit: the form of the value (2 bits), whether the series may be new (1 bit), and the
//!   difference between the series' number and that of the previous row.
//! - `time` is the difference from the time of the previous row.
//! - `value` is an integer number of ones, hundredths or thousandths if that represents the value exactly, which is so for
//!   most values that hosts measure. Otherwise it is the 8 bytes of the float.

use serde::de::Visitor;
use serde::{Deserializer, Serializer};

use super::codec::{Bad, Reader, put_bytes, put_signed, put_varint, unzigzag, zigzag};
use crate::SeriesId;

/// One sample in a `rscaler_command::SampleBatch`.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct SampleRow {
    /// Refers to an existing series by id, or to a key of the batch.
    pub series: RowSeries,
    /// The time at which the reading was due, in ms since the Unix epoch.
    pub at: i64,
    /// The measured value. The store refuses NaN and infinite values, except for series with labels.
    pub value: f64,
}

/// How a row refers to its series.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RowSeries {
    /// The row names the series by its id. This is used if the proposer knows the id.
    Known(SeriesId),
    /// The row names the series by its index in `rscaler_command::SampleBatch::keys`. This is used if the series may be new.
    New(u32),
}

/// For each form, the factor by which a value is multiplied to get the integer to store. Form 0 stores the bits of the
/// float.
const PARTS: [f64; 4] = [0.0, 1.0, 100.0, 1000.0];
/// Floats can't represent all integers above this.
const WHOLE_MAX: f64 = (1u64 << 53) as f64;
/// The smallest row, in bytes.
const ROW_BYTES_MIN: usize = 3;
const HEADS: usize = 0;
const TIMES: usize = 1;
const VALUES: usize = 2;

/// Chooses the form of a value. Returns it with the integer to store.
fn form_of(value: f64) -> (usize, i64) {
    for (form, parts) in PARTS.iter().enumerate().skip(1) {
        let scaled = value * parts;
        if scaled.abs() <= WHOLE_MAX {
            let whole = scaled.round() as i64;
            // Compares bits, because -0.0 equals 0 but can't be stored as an integer.
            if (whole as f64 / parts).to_bits() == value.to_bits() {
                return (form, whole);
            }
        }
    }
    (0, 0)
}

/// Appends the heads, times and values of the rows to three separate columns. If there is only one column, it receives all three.
fn write<const N: usize>(rows: &[SampleRow], columns: &mut [Vec<u8>; N]) {
    let mut series_before = 0;
    let mut at_before = 0;
    for row in rows {
        let (number, is_new) = match row.series {
            RowSeries::Known(id) => (id.0, 0),
            RowSeries::New(position) => (position, 1),
        };
        let (form, whole) = form_of(row.value);
        let step = zigzag(i64::from(number) - series_before);
        put_varint(&mut columns[HEADS % N], step << 3 | is_new << 2 | form as u64);
        put_signed(&mut columns[TIMES % N], row.at.wrapping_sub(at_before));
        match form {
            0 => columns[VALUES % N].extend_from_slice(&row.value.to_bits().to_le_bytes()),
            _ => put_signed(&mut columns[VALUES % N], whole),
        }
        (series_before, at_before) = (i64::from(number), row.at);
    }
}

/// The inverse of [`write()`].
fn read<const N: usize>(count: usize, mut columns: [Reader<'_>; N]) -> Result<Vec<SampleRow>, Bad> {
    let mut rows = Vec::with_capacity(count);
    let mut series_before = 0i64;
    let mut at = 0i64;
    for _ in 0..count {
        let head = columns[HEADS % N].varint()?;
        let number = u32::try_from(series_before.wrapping_add(unzigzag(head >> 3)))
            .map_err(|_| Bad("a series is out of range"))?;
        let series = match head & 4 {
            0 => RowSeries::Known(SeriesId(number)),
            _ => RowSeries::New(number),
        };
        at = at.wrapping_add(columns[TIMES % N].signed()?);
        let value = match (head & 3) as usize {
            0 => f64::from_bits(columns[VALUES % N].u64()?),
            form => columns[VALUES % N].signed()? as f64 / PARTS[form],
        };
        rows.push(SampleRow { series, at, value });
        series_before = i64::from(number);
    }
    columns.into_iter().try_for_each(Reader::finish)?;
    Ok(rows)
}

fn pack(rows: &[SampleRow]) -> Vec<u8> {
    let mut out = Vec::with_capacity(8 + rows.len() * 6);
    put_varint(&mut out, rows.len() as u64);
    write(rows, std::array::from_mut(&mut out));
    out
}

fn unpack(bytes: &[u8]) -> Result<Vec<SampleRow>, Bad> {
    let mut from = Reader::new(bytes);
    read(from.at_most(bytes.len() / ROW_BYTES_MIN)?, [from])
}

/// Encodes rows as `count | heads | times | values`, each column with its length. This compresses better.
pub fn pack_columns(rows: &[SampleRow]) -> Vec<u8> {
    let mut columns = [2, 2, 4].map(|bytes| Vec::with_capacity(rows.len() * bytes));
    write(rows, &mut columns);
    let mut out = Vec::with_capacity(rows.len() * 8);
    put_varint(&mut out, rows.len() as u64);
    columns.iter().for_each(|column| put_bytes(&mut out, column));
    out
}

/// The inverse of [`pack_columns`].
///
/// # Errors
/// The reason why the bytes are not at most `rows_max` rows.
pub fn unpack_columns(bytes: &[u8], rows_max: usize) -> Result<Vec<SampleRow>, &'static str> {
    read_columns(Reader::new(bytes), rows_max).map_err(|Bad(why)| why)
}

fn read_columns(mut from: Reader<'_>, rows_max: usize) -> Result<Vec<SampleRow>, Bad> {
    let count = from.at_most(rows_max)?;
    let columns = [from.bytes()?, from.bytes()?, from.bytes()?];
    from.finish()?;
    read(count, columns.map(Reader::new))
}

/// Serializes rows in this encoding. For `#[serde(with)]`.
///
/// # Errors
/// Those of the serializer.
pub fn serialize<S: Serializer>(rows: &[SampleRow], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_bytes(&pack(rows))
}

/// Deserializes rows from this encoding.
///
/// # Errors
/// Those of the deserializer, and an error with the reason if the bytes are not valid rows.
pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<SampleRow>, D::Error> {
    struct Packed;
    impl Visitor<'_> for Packed {
        type Value = Vec<SampleRow>;
        fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
            f.write_str("packed samples")
        }
        fn visit_bytes<E: serde::de::Error>(self, bytes: &[u8]) -> Result<Vec<SampleRow>, E> {
            unpack(bytes).map_err(|Bad(why)| E::custom(format!("packed samples: {why}")))
        }
    }
    deserializer.deserialize_bytes(Packed)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use proptest::prelude::*;

    use super::*;

    fn bits(rows: &[SampleRow]) -> Vec<(RowSeries, i64, u64)> {
        rows.iter().map(|row| (row.series, row.at, row.value.to_bits())).collect()
    }

    fn value() -> impl Strategy<Value = f64> {
        prop_oneof![
            any::<u64>().prop_map(f64::from_bits),
            any::<i64>().prop_map(|whole| whole as f64),
            any::<i32>().prop_map(|hundredths| f64::from(hundredths) / 100.0),
            any::<i32>().prop_map(|thousandths| f64::from(thousandths) / 1000.0),
            Just(-0.0),
        ]
    }

    fn row() -> impl Strategy<Value = SampleRow> {
        let series = prop_oneof![
            any::<u32>().prop_map(|id| RowSeries::Known(SeriesId(id))),
            any::<u32>().prop_map(RowSeries::New),
        ];
        (series, any::<i64>(), value()).prop_map(|(series, at, value)| SampleRow { series, at, value })
    }

    #[test]
    fn the_form_is_what_it_was() {
        let known = |id, at, value| SampleRow { series: RowSeries::Known(SeriesId(id)), at, value };
        let rows = [known(7, 1000, 12.34), known(8, 1000, 3.0), known(8, 990, 0.1 + 0.2)];
        let packed = [3, 114, 208, 15, 164, 19, 17, 0, 6, 0, 19, 52, 51, 51, 51, 51, 51, 211, 63].as_slice();
        assert_eq!(pack(&rows), packed);
        assert_eq!(bits(&unpack(packed).unwrap()), bits(&rows));
    }

    #[test]
    fn what_hosts_measure_takes_a_few_bytes() {
        let rows: Vec<SampleRow> = (0..20)
            .map(|n| SampleRow {
                series: RowSeries::Known(SeriesId(500 + n)),
                at: 1_790_000_000_000,
                value: f64::from(n * 501) / 100.0,
            })
            .collect();
        assert!(pack(&rows).len() < 20 * 5 + 10, "{}", pack(&rows).len());
    }

    proptest! {
        #[test]
        fn rows_come_back_to_the_bit(rows in prop::collection::vec(row(), 0..40)) {
            prop_assert_eq!(bits(&unpack(&pack(&rows)).unwrap()), bits(&rows));
        }

        #[test]
        fn damage_is_an_error_or_other_rows_and_never_more(
            rows in prop::collection::vec(row(), 0..20),
            bytes: Vec<u8>,
            at: prop::sample::Index,
        ) {
            let mut packed = pack(&rows);
            let at = at.index(packed.len());
            packed.truncate(at);
            packed.extend(&bytes);
            if let Ok(read) = unpack(&packed) {
                prop_assert!(read.len() <= packed.len() / ROW_BYTES_MIN);
            }
        }
    }
}
