//! Samples in their compressed form. They are most of what the log holds and peers send.
//!
//! The rows of all batches of a command are taken out and written as columns, in which regular series and times become
//! repetitions. zstd then compresses the whole.

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::{Collected, Command, SampleBatch};
use rscaler_model::{Leveled, stored};
use rscaler_series::encoding::rows;

/// The fastest zstd compression level. Higher levels gain little on numbers.
const LEVEL: i32 = 1;
/// A packed command may have at most this many bytes after decompression. Larger commands are not packed.
const UNPACKED_BYTES_MAX: usize = 1 << 20;
/// A batch with fewer samples than this is not packed, because compression would not make it smaller.
const ITEMS_MIN: usize = 16;

/// Readings, together with their compressed form. Only the compressed form is serialized.
#[derive(Clone, PartialEq, Debug)]
pub struct Packed {
    readings: Readings,
    compressed: Compressed,
}

/// The commands that can be packed.
#[stored(variants = 2)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub enum Readings {
    /// Samples that a client has pushed.
    Samples(SampleBatch),
    /// What a peer has read from its nodes.
    Collected(Collected),
}

/// A compressed [`Columns`].
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
struct Compressed {
    unpacked_bytes: u32,
    #[serde(with = "rscaler_codec::bytes")]
    bytes: Vec<u8>,
}

#[derive(Serialize, Deserialize)]
struct Columns {
    without_rows: Readings,
    /// How many rows belong to each batch.
    lengths: Vec<u32>,
    #[serde(with = "rscaler_codec::bytes")]
    rows: Vec<u8>,
}

impl Command {
    /// Whether [`Command::packed`] should be proposed instead.
    pub fn is_worth_packing(&self) -> bool {
        match self {
            Command::Samples(batch) => batch.rows.len() >= ITEMS_MIN,
            Command::Collected(_) => true,
            _ => false,
        }
    }

    /// Returns the compressed form of this command, which has the same effect. Returns the command unchanged if it can't be
    /// packed.
    pub fn packed(self) -> Command {
        let readings = match self {
            Command::Samples(batch) => Readings::Samples(batch),
            Command::Collected(collected) => Readings::Collected(collected),
            other => return other,
        };
        match compress(readings.clone()) {
            Some(compressed) => Command::Packed(Packed { readings, compressed }),
            None => readings.into(),
        }
    }
}

impl From<Readings> for Command {
    fn from(readings: Readings) -> Command {
        match readings {
            Readings::Samples(batch) => Command::Samples(batch),
            Readings::Collected(collected) => Command::Collected(collected),
        }
    }
}

impl Packed {
    /// The command that is packed.
    pub fn readings(&self) -> &Readings {
        &self.readings
    }

    /// Estimates the size that the command would have without compression.
    pub fn unpacked_bytes(&self) -> usize {
        self.compressed.unpacked_bytes as usize
    }
}

impl Leveled for Packed {
    const VARIES: bool = Readings::VARIES;

    fn feature_level(&self) -> u16 {
        self.readings.feature_level()
    }
}

impl Readings {
    fn batches(&mut self) -> &mut [SampleBatch] {
        match self {
            Readings::Samples(batch) => std::slice::from_mut(batch),
            Readings::Collected(collected) => &mut collected.samples,
        }
    }
}

/// Compresses the readings. Returns `None` if they have too many rows or bytes.
fn compress(mut readings: Readings) -> Option<Compressed> {
    let mut lengths = Vec::new();
    let mut all = Vec::new();
    for batch in readings.batches() {
        lengths.push(u32::try_from(batch.rows.len()).ok()?);
        all.append(&mut batch.rows);
    }
    let plain = rscaler_codec::encode_plain(&Columns {
        without_rows: readings,
        lengths,
        rows: rows::pack_columns(&all),
    });
    if all.len() > SampleBatch::ROWS_MAX || plain.len() > UNPACKED_BYTES_MAX {
        return None;
    }
    Some(Compressed { unpacked_bytes: plain.len() as u32, bytes: zstd::bulk::compress(&plain, LEVEL).ok()? })
}

/// Why packed samples can't be read.
#[derive(Debug, thiserror::Error)]
enum UnpackError {
    #[error("{0}")]
    Decompress(std::io::Error),
    #[error("they have another size than they claim")]
    WrongSize,
    #[error("{0}")]
    Decode(rscaler_codec::Error),
    /// Holds the message of [`rows::unpack_columns`].
    #[error("{0}")]
    Rows(String),
    #[error("their rows do not fit their batches")]
    WrongRowCount,
}

fn decompress(Compressed { unpacked_bytes, bytes }: &Compressed) -> Result<Readings, UnpackError> {
    let expected = *unpacked_bytes as usize;
    let plain =
        zstd::bulk::decompress(bytes, expected.min(UNPACKED_BYTES_MAX)).map_err(UnpackError::Decompress)?;
    if plain.len() != expected {
        return Err(UnpackError::WrongSize);
    }
    let Columns { without_rows: mut readings, lengths, rows } =
        rscaler_codec::decode_plain(&plain).map_err(UnpackError::Decode)?;
    let all = rows::unpack_columns(&rows, SampleBatch::ROWS_MAX)
        .map_err(|error| UnpackError::Rows(error.to_string()))?;
    let batches = readings.batches();
    let mut rest = all.as_slice();
    if lengths.len() != batches.len()
        || lengths.iter().map(|length| u64::from(*length)).sum::<u64>() != all.len() as u64
    {
        return Err(UnpackError::WrongRowCount);
    }
    for (batch, length) in batches.iter_mut().zip(lengths) {
        let (own, others) = rest.split_at(length as usize);
        batch.rows = own.to_vec();
        rest = others;
    }
    Ok(readings)
}

impl Serialize for Packed {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.compressed.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Packed {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Packed, D::Error> {
        let compressed = Compressed::deserialize(deserializer)?;
        let readings = decompress(&compressed)
            .map_err(|error| serde::de::Error::custom(format!("packed samples: {error}")))?;
        Ok(Packed { readings, compressed })
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use proptest::prelude::*;

    use super::*;
    use crate::{RowSeries, SampleRow, SampleSource};
    use rscaler_model::Name;
    use rscaler_series::SeriesId;

    fn collected(values: &[Vec<f64>]) -> Command {
        let batch = |(node, values): (u32, &Vec<f64>)| {
            let row = |(series, value): (u32, &f64)| SampleRow {
                series: RowSeries::Known(SeriesId(series)),
                at: 1_790_000_000_000 + i64::from(node) * 7,
                value: *value,
            };
            SampleBatch {
                source: SampleSource::Collector { node: Name::new(&format!("web{node}")).unwrap(), epoch: 9 },
                keys: Vec::new(),
                rows: (node * 20..).zip(values).map(row).collect(),
            }
        };
        Command::Collected(Collected { samples: (0..).zip(values).map(batch).collect(), checks: Vec::new() })
    }

    fn compressed(plain: &[u8]) -> Compressed {
        Compressed { unpacked_bytes: plain.len() as u32, bytes: zstd::bulk::compress(plain, LEVEL).unwrap() }
    }

    #[test]
    fn series_and_times_of_a_fleet_take_next_to_no_room() {
        let values = |node: u32| (0..20).map(|n| f64::from((node * 20 + n).pow(2) % 9973) / 100.0).collect();
        let command = collected(&(0..100).map(values).collect::<Vec<_>>());
        let before = rscaler_codec::size_plain(&command);
        let after = rscaler_codec::size_plain(&command.packed());
        assert!(before > 2000 * 4 && after < 2000 * 5 / 2, "{before} and {after} bytes");
    }

    #[test]
    fn too_many_rows_stay_unpacked_and_are_refused_as_such() {
        let command = collected(&[vec![1.0; SampleBatch::ROWS_MAX], vec![1.0]]);
        assert_eq!(command.clone().packed(), command);
    }

    #[test]
    fn small_bytes_do_not_grow_beyond_the_limits() {
        assert!(decompress(&compressed(&vec![0; UNPACKED_BYTES_MAX + 1])).is_err());
        let row = SampleRow { series: RowSeries::New(0), at: 0, value: 0.0 };
        for (claimed, count, is_read) in [(3, 3, true), (4, 3, false), (2, 3, false), (2049, 2049, false)] {
            let without_rows = Readings::Samples(SampleBatch {
                source: SampleSource::Push,
                keys: Vec::new(),
                rows: Vec::new(),
            });
            let columns =
                Columns { without_rows, lengths: vec![claimed], rows: rows::pack_columns(&vec![row; count]) };
            assert_eq!(
                decompress(&compressed(&rscaler_codec::encode_plain(&columns))).is_ok(),
                is_read,
                "{claimed} of {count}"
            );
        }
    }

    proptest! {
        #[test]
        fn readings_come_back(values in prop::collection::vec(prop::collection::vec(any::<f64>(), 0..20), 0..10)) {
            let command = collected(&values);
            let read = rscaler_codec::decode_plain(&rscaler_codec::encode_plain(&command.clone().packed())).unwrap();
            let Command::Packed(packed) = read else { panic!("it was not packed") };
            prop_assert_eq!(Command::from(packed.readings), command);
        }

        #[test]
        fn damage_never_panics(at: prop::sample::Index, byte: u8) {
            let Command::Packed(packed) = collected(&[vec![1.5, 2.0], vec![0.3]]).packed() else { panic!("it was not packed") };
            let mut plain = zstd::bulk::decompress(&packed.compressed.bytes, 1000).unwrap();
            *at.get_mut(&mut plain) = byte;
            let _ = decompress(&compressed(&plain));
        }
    }
}
