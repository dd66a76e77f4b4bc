//! The rows of the state on disk, as of one log position.
//!
//! A checkpoint is one atomic batch in sled: the rows that changed (`parts`), the position, and the membership. The rows of measurements
//! are written before it, as a new file that the batch names (`layers`). Keys in sled begin with a generation: a snapshot is written as
//! a new generation next to the current rows, and one small batch makes it the current one.
//!
//! ```text
//! key    0 u32 | "checkpoint"     value  the record, in its envelope
//! key    0 u32 | "puts"           value  crc32 u32 | u64        how many times blocks had been stored
//! ```

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::compaction::{FREE_BYTES_MIN, Garbage};
use super::layers::{self, Layer, Layers};
use super::parts::{Joiner, Part, Row, check_size, split, stored_key};
use super::volume::{Batch, Database, Entries, Tree};
use super::{Applied, Error};
use rscaler_codec::FormatKind;
use rscaler_series::RowChange;
use rscaler_state::is_measurement;

const SCHEMA: u16 = 7;
/// The older checkpoint schema, which stored all rows in sled and had no layers.
const SCHEMA_WITHOUT_LAYERS: u16 = 6;
/// How many bytes are copied at a time. They stay in memory until they are synced.
const COPY_BYTES: usize = 4 << 20;
/// If there are more layers than this, they are merged even if they are small, because reading needs an open file and a buffer for each
/// layer.
const LAYERS_MAX: usize = 32;
const RECORD_KEY: &[u8] = b"\0\0\0\0checkpoint";
const PUTS_KEY: &[u8] = b"\0\0\0\0puts";
const FIRST_GENERATION: u32 = 1;

/// A complete set of rows.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct Generation {
    number: u32,
    /// The number of parts in sled. It is checked when the rows are read, so that a lost part is noticed.
    parts: u64,
    /// The layers with its measurements, the oldest first.
    layers: Vec<Layer>,
}

/// Describes the current rows.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
struct Record {
    generation: Generation,
    applied: Applied,
}

impl Record {
    fn decode(bytes: &[u8]) -> Result<Record, rscaler_codec::Error> {
        match rscaler_codec::decode(FormatKind::Checkpoint, SCHEMA, bytes) {
            Err(rscaler_codec::Error::UnknownSchema { found: SCHEMA_WITHOUT_LAYERS, .. }) => {
                let (number, parts, applied) =
                    rscaler_codec::decode(FormatKind::Checkpoint, SCHEMA_WITHOUT_LAYERS, bytes)?;
                Ok(Record { generation: Generation { number, parts, layers: Vec::new() }, applied })
            }
            record => record,
        }
    }
}

/// The rows. Only the storage thread uses them.
pub(super) struct Rows {
    db: Arc<dyn Database>,
    tree: Arc<dyn Tree>,
    layers: Layers,
    record: Record,
    /// Caches the last measurement: the layers that were measured, and the size that they would have if they were merged.
    measured: Option<(Vec<Layer>, u64)>,
    /// How many times blocks had been stored when the checkpoint was written.
    puts: u64,
    next_generation: u32,
    /// Generations to be deleted.
    stale: Vec<u32>,
}

fn corrupt(detail: impl Into<String>) -> Error {
    Error::corrupt("the checkpoint", detail)
}

/// Encodes how many times blocks were stored, with a checksum. The list of segments has the same number.
fn stored_puts(puts: u64) -> [u8; 12] {
    let mut out = [0; 12];
    out[4..].copy_from_slice(&puts.to_be_bytes());
    let crc = crc32fast::hash(&out[4..]);
    out[..4].copy_from_slice(&crc.to_be_bytes());
    out
}

pub(super) fn read_puts(value: &[u8]) -> Result<u64, Error> {
    let puts = value.last_chunk().map_or(0, |bytes| u64::from_be_bytes(*bytes));
    if value == stored_puts(puts) {
        Ok(puts)
    } else {
        Err(corrupt("the number of puts does not match its checksum"))
    }
}

impl Rows {
    pub(super) fn open(db: &Arc<dyn Database>, layers: Layers) -> Result<Rows, Error> {
        let tree = db.tree("rows")?;
        let record = match tree.get(RECORD_KEY)? {
            Some(bytes) => Record::decode(&bytes)?,
            None => {
                let generation = Generation { number: FIRST_GENERATION, parts: 0, layers: Vec::new() };
                Record { generation, applied: Applied::default() }
            }
        };
        let puts = tree.get(PUTS_KEY)?.map_or(Ok(0), |value| read_puts(&value))?;
        let db = Arc::clone(db);
        let next_generation = record.generation.number + 1;
        let mut rows =
            Rows { db, tree, layers, record, measured: None, puts, next_generation, stale: Vec::new() };
        let mut from = FIRST_GENERATION;
        while let Some(entry) = rows.tree.range(&from.to_be_bytes(), None).next() {
            let (key, _) = entry?;
            let first = key.first_chunk().ok_or_else(|| corrupt("a key is too short"))?;
            let generation = u32::from_be_bytes(*first);
            if generation != rows.record.generation.number {
                rows.stale.push(generation);
            }
            let Some(next) = generation.checked_add(1) else { break };
            rows.next_generation = rows.next_generation.max(next);
            from = next;
        }
        Ok(rows)
    }

    /// The log position of the rows.
    pub(super) fn applied(&self) -> &Applied {
        &self.record.applied
    }

    /// At least this many writes of blocks had happened when the checkpoint was written.
    pub(super) fn puts(&self) -> u64 {
        self.puts
    }

    /// Writes a checkpoint durably. If a key changes several times, the last change counts. `puts` is the number of times that blocks
    /// were stored; those blocks must already be durable.
    pub(super) fn write(
        &mut self,
        changes: Vec<RowChange>,
        applied: Applied,
        puts: u64,
        report_progress: impl Fn(),
    ) -> Result<(), Error> {
        let changes: BTreeMap<_, _> = changes
            .into_iter()
            .map(|RowChange { key, value }| ((layers::order(&key).0, key), value))
            .collect();
        let mut generation = self.record.generation.clone();
        let mut batch = Batch::default();
        let mut layer = self.layers.begin(&generation.layers);
        for ((_, key), make) in changes {
            report_progress();
            let value = make.map(|make| make());
            if is_measurement(&key) {
                layer.add(key, value.as_deref())?;
            } else {
                self.change(&mut generation, &mut batch, &key, value.as_deref())?;
            }
        }
        generation.layers.extend(layer.finish()?);
        self.commit(batch, Record { generation, applied }, puts)
    }

    /// Adds to the batch the changes that replace a row in sled. If `value` is `None`, the changes remove the row.
    fn change(
        &self,
        generation: &mut Generation,
        batch: &mut Batch,
        key: &[u8],
        value: Option<&[u8]>,
    ) -> Result<(), Error> {
        check_size(key, &[])?;
        let first = stored_key(generation.number, key, 0);
        let before = match self.tree.get(&first)? {
            Some(value) => Part::read(&first, &value)?.parts,
            None => 0,
        };
        let mut after = 0;
        for part in value.map(|value| split(key, value)).transpose()?.into_iter().flatten() {
            batch.insert(part.stored_key(generation.number), part.stored_value());
            after = part.parts;
        }
        (after..before).for_each(|part| batch.remove(stored_key(generation.number, key, part)));
        generation.parts = generation.parts - u64::from(before) + u64::from(after);
        Ok(())
    }

    fn commit(&mut self, mut batch: Batch, record: Record, puts: u64) -> Result<(), Error> {
        batch.insert(RECORD_KEY, rscaler_codec::encode(FormatKind::Checkpoint, SCHEMA, &record)?);
        batch.insert(PUTS_KEY, &stored_puts(puts));
        self.tree.apply(batch)?;
        self.db.sync()?;
        (self.record, self.puts) = (record, puts);
        Ok(())
    }

    /// Checks every row. Then it deletes the layers that a crash has left, and moves measurements that are still in sled.
    ///
    /// # Errors
    /// [`Error::Corrupt`], [`Error::Io`].
    pub(super) fn recover(&mut self) -> Result<(), Error> {
        if self.tree.get(RECORD_KEY)?.is_none() && !self.layers.is_empty()? {
            return Err(corrupt("it is missing, although there are layers"));
        }
        let mut must_move = false;
        for row in self.in_sled(&self.record.generation) {
            must_move |= is_measurement(&row?.0);
        }
        self.layers.rows(&self.record.generation.layers)?.try_for_each(|row| row.map(drop))?;
        // Writes the record again before any file changes, for two reasons. First, the record then has the present schema, which older
        // versions refuse. Second, it is then durable. If the last process was killed before its sync, a power failure could otherwise
        // bring back the record that lists the older layers.
        self.commit(Batch::default(), self.record.clone(), self.puts)?;
        self.layers.keep_only(&self.record.generation.layers)?;
        if !must_move {
            return Ok(());
        }
        let mut next = self.begin_generation();
        self.iter()?.try_for_each(|row| next.add(row?))?;
        self.switch(next.finish()?, self.record.applied.clone(), self.puts)
    }

    fn range(&self, generation: u32) -> Entries {
        let next = generation.checked_add(1).map(u32::to_be_bytes);
        self.tree.range(&generation.to_be_bytes(), next.as_ref().map(<[u8; 4]>::as_slice))
    }

    /// Iterates over all rows. The caller may trust them only after it has read the last one without an error.
    pub(super) fn iter(&self) -> Result<impl Iterator<Item = Result<Row, Error>> + use<>, Error> {
        self.iter_generation(&self.record.generation)
    }

    pub(super) fn iter_generation(
        &self,
        generation: &Generation,
    ) -> Result<impl Iterator<Item = Result<Row, Error>> + use<>, Error> {
        Ok(self.in_sled(generation).chain(self.layers.rows(&generation.layers)?))
    }

    fn in_sled(&self, generation: &Generation) -> impl Iterator<Item = Result<Row, Error>> + use<> {
        let mut rows = SledRows {
            entries: self.range(generation.number),
            joiner: Joiner::default(),
            parts_found: 0,
            parts_written: generation.parts,
        };
        std::iter::from_fn(move || rows.next_row().transpose())
    }

    /// Begins to write a new generation of rows next to the current one. No checkpoint may be written until the new generation has become
    /// the current one.
    pub(super) fn begin_generation(&mut self) -> NewGeneration {
        self.next_generation += 1;
        self.writer(self.next_generation - 1, &self.record.generation.layers)
    }

    fn writer(&self, number: u32, layers: &[Layer]) -> NewGeneration {
        NewGeneration {
            db: Arc::clone(&self.db),
            tree: Arc::clone(&self.tree),
            generation: Generation { number, parts: 0, layers: Vec::new() },
            layer: self.layers.begin(layers),
            batch: Batch::default(),
            batch_bytes: 0,
        }
    }

    /// Makes a generation the current one, durably.
    pub(super) fn switch(
        &mut self,
        generation: Generation,
        applied: Applied,
        puts: u64,
    ) -> Result<(), Error> {
        let before = self.record.generation.number;
        self.commit(Batch::default(), Record { generation, applied }, puts)?;
        self.stale.push(before);
        self.measured = None;
        self.layers.keep_only(&self.record.generation.layers)
    }

    /// Merges all layers into one if there are too many or they contain too much garbage, and if there is enough disk space. `spare_bytes`
    /// of garbage are always allowed.
    pub(super) fn merge_layers_if_due(
        &mut self,
        garbage: Garbage,
        spare_bytes: u64,
        report_progress: impl Fn(),
    ) -> Result<(), Error> {
        let mut record = self.record.clone();
        let layers = &mut record.generation.layers;
        let total = layers.iter().map(|layer| layer.bytes).sum::<u64>();
        let are_many = layers.len() > LAYERS_MAX;
        // Measuring the garbage reads all layers. So a busy peer measures only when the layers have grown to twice the size that their
        // live rows had at the last measurement.
        let live_before =
            self.measured.as_ref().map(|(_, live)| *live).or(layers.first().map(|first| first.bytes));
        let may_wait = layers.len() < 2 || garbage == Garbage::Much && total < 2 * live_before.unwrap_or(0);
        if may_wait && !are_many {
            return Ok(());
        }
        let live = match &self.measured {
            Some((measured, live)) if measured == layers => *live,
            _ => {
                self.measured.insert((layers.clone(), self.layers.merged_bytes(layers, &report_progress)?)).1
            }
        };
        let is_due = are_many || total > live + garbage.bytes_max(live) + spare_bytes;
        if !is_due || self.layers.free_bytes()? < live + FREE_BYTES_MIN {
            return Ok(());
        }
        let mut merged = self.layers.begin(layers);
        for row in self.layers.rows(layers)? {
            report_progress();
            let (key, value) = row?;
            merged.add(key, Some(&value))?;
        }
        *layers = merged.finish()?.into_iter().collect();
        self.commit(Batch::default(), record, self.puts)?;
        self.layers.keep_only(&self.record.generation.layers)
    }

    pub(super) fn has_stale(&self) -> bool {
        !self.stale.is_empty()
    }

    /// Deletes up to `keys_max` parts of unused generations. Returns how many were deleted.
    pub(super) fn sweep(&mut self, keys_max: usize) -> Result<usize, Error> {
        let Some(generation) = self.stale.last().copied() else { return Ok(0) };
        let mut batch = Batch::default();
        let mut count = 0;
        for entry in self.range(generation).take(keys_max) {
            batch.remove(entry?.0);
            count += 1;
        }
        self.tree.apply(batch)?;
        if count < keys_max {
            self.stale.pop();
        }
        Ok(count)
    }

    /// The size of the current rows in sled.
    pub(super) fn live_bytes(&self, report_progress: impl Fn()) -> Result<u64, Error> {
        let sizes = self.range(self.record.generation.number).inspect(|_| report_progress());
        sizes.map(|entry| entry.map(|(key, value)| (key.len() + value.len() + 18) as u64)).sum()
    }

    /// Copies what is in sled to a new database, durably.
    pub(super) fn copy_to(&self, db: &Arc<dyn Database>, report_progress: impl Fn()) -> Result<(), Error> {
        let mut copy = Rows::open(db, self.layers.clone())?;
        let number = self.record.generation.number;
        let mut writer = copy.writer(number, &[]);
        self.in_sled(&self.record.generation)
            .inspect(|_| report_progress())
            .try_for_each(|row| writer.add_to_sled(row?))?;
        writer.write()?;
        copy.commit(Batch::default(), self.record.clone(), self.puts)
    }

    /// Flips a bit in a row, like a failing disk.
    #[cfg(test)]
    pub(super) fn damage_one(&self) -> Result<(), Error> {
        let (key, value) = self.range(self.record.generation.number).next().expect("there are rows")?;
        let mut value = value.to_vec();
        value[5] ^= 1;
        let mut batch = Batch::default();
        batch.insert(key, value);
        self.tree.apply(batch)
    }

    /// Uses another database instead, while the files of this one are being replaced.
    pub(super) fn swap_database(&mut self, db: &Arc<dyn Database>) -> Result<(), Error> {
        (self.tree, self.db) = (db.tree("rows")?, Arc::clone(db));
        Ok(())
    }

    /// Uses the copy that [`Rows::copy_to`] has made.
    pub(super) fn use_copy(&mut self, db: &Arc<dyn Database>) -> Result<(), Error> {
        *self = Rows::open(db, self.layers.clone())?;
        Ok(())
    }
}

/// Reads the rows of a generation in sled, and checks at the end that no part is missing.
struct SledRows {
    entries: Entries,
    joiner: Joiner,
    parts_found: u64,
    parts_written: u64,
}

impl SledRows {
    fn next_row(&mut self) -> Result<Option<Row>, Error> {
        for entry in &mut self.entries {
            let (key, value) = entry?;
            self.parts_found += 1;
            if let Some(row) = self.joiner.add(Part::read(&key, &value)?)? {
                return Ok(Some(row));
            }
        }
        self.joiner.finish()?;
        let written = self.parts_written;
        // Corrects the count, so that a difference is reported only once, and the iteration then ends.
        match std::mem::replace(&mut self.parts_found, written) {
            found if found == written => Ok(None),
            found => Err(corrupt(format!("it has {found} parts of rows where {written} were written"))),
        }
    }
}

/// A generation that is being written.
pub(super) struct NewGeneration {
    db: Arc<dyn Database>,
    tree: Arc<dyn Tree>,
    generation: Generation,
    layer: layers::Writer,
    batch: Batch,
    batch_bytes: usize,
}

impl NewGeneration {
    /// Adds a row. Each key may be added only once. Measurements must be added in [`layers::order`].
    pub(super) fn add(&mut self, (key, value): Row) -> Result<(), Error> {
        if is_measurement(&key) { self.layer.add(key, Some(&value)) } else { self.add_to_sled((key, value)) }
    }

    fn add_to_sled(&mut self, (key, value): Row) -> Result<(), Error> {
        for part in split(&key, &value)? {
            self.batch.insert(part.stored_key(self.generation.number), part.stored_value());
            self.batch_bytes += key.len() + part.bytes.len();
            self.generation.parts += 1;
            if self.batch_bytes > COPY_BYTES || self.batch.changes.len() == Batch::SMALL_MAX {
                self.write()?;
            }
        }
        Ok(())
    }

    fn write(&mut self) -> Result<(), Error> {
        self.batch_bytes = 0;
        self.tree.apply(std::mem::take(&mut self.batch))?;
        self.db.sync()
    }

    /// Makes the generation durable, so that it can be passed to [`Rows::switch`].
    pub(super) fn finish(mut self) -> Result<Generation, Error> {
        self.write()?;
        self.generation.layers.extend(self.layer.finish()?);
        Ok(self.generation)
    }
}

/// The golden bytes of checkpoints ([`crate::testing::golden`]).
#[cfg(test)]
#[allow(clippy::unwrap_used)]
pub(super) fn golden(applied: &Applied) -> Vec<rscaler_codec::golden::Entry> {
    let layers = vec![Layer { number: 4, bytes: 5000, crc: 11 }];
    let record =
        Record { generation: Generation { number: 2, parts: 300, layers }, applied: applied.clone() };
    let sealed = |record: &Record| rscaler_codec::encode(FormatKind::Checkpoint, SCHEMA, record).unwrap();
    let without_layers = |Record { generation, applied }: &Record| {
        rscaler_codec::encode(
            FormatKind::Checkpoint,
            SCHEMA_WITHOUT_LAYERS,
            &(generation.number, generation.parts, applied),
        )
        .unwrap()
    };
    let read = |bytes: &[u8]| Record::decode(bytes).map_err(|error| error.to_string());
    let part = Part { key: b"Ok", part: 1, parts: 2, bytes: b"value" };
    let key = part.stored_key(2);
    let value = part.stored_value();
    let len = key.len();
    vec![
        rscaler_codec::golden::raw("checkpoint", without_layers(&record), move |bytes| {
            Ok(without_layers(&read(bytes)?))
        }),
        rscaler_codec::golden::raw("checkpoint-with-layers", sealed(&record), move |bytes| {
            Ok(sealed(&read(bytes)?))
        }),
        rscaler_codec::golden::raw("checkpoint-key", RECORD_KEY.to_vec(), |bytes| Ok(bytes.to_vec())),
        rscaler_codec::golden::raw("checkpoint-puts", [PUTS_KEY, &stored_puts(300)].concat(), |bytes| {
            let (key, value) = bytes.split_at(PUTS_KEY.len());
            let read = read_puts(value).map_err(|error| error.to_string())?;
            Ok([key, &stored_puts(read)].concat())
        }),
        rscaler_codec::golden::raw("stored-part", [key, value].concat(), move |bytes| {
            let (key, value) = bytes.split_at(len);
            let read = Part::read(key, value).map_err(|error| error.to_string())?;
            Ok([read.stored_key(2), read.stored_value()].concat())
        }),
        layers::golden(),
        rscaler_codec::golden::entry(
            "prefixes-in-layers",
            &(0..=u8::MAX).filter(|first| is_measurement(&[*first])).collect::<Vec<_>>(),
        ),
        super::volume::golden_journal(),
    ]
}

/// Fuzz target for [`crate::testing::fuzz`]: a layer, and a stored row. The first byte is the length of its key. The row is decoded as it is,
/// and again with a correct checksum.
#[cfg(any(test, feature = "fuzz"))]
#[allow(clippy::unwrap_used)]
pub(crate) fn fuzz_rows(data: &[u8]) {
    assert!(layers::again(data).ok().is_none_or(|again| again == data));
    let Some((len, rest)) = data.split_first() else { return };
    let (key, value) = rest.split_at(usize::from(*len).min(rest.len()));
    if let Ok(part) = Part::read(key, value) {
        let generation = u32::from_be_bytes(*key.first_chunk().unwrap());
        assert_eq!((part.stored_key(generation), part.stored_value()), (key.to_vec(), value.to_vec()));
    }
    if let Some((number, bytes)) = value.split_first_chunk::<4>() {
        let word = |at: usize| u16::from_be_bytes([number[at], number[at + 1]]);
        let part = Part { key, part: word(0), parts: word(2), bytes };
        assert_eq!(Part::read(&part.stored_key(7), &part.stored_value()).is_ok(), part.part < part.parts);
    }
    rscaler_codec::fuzz::stable::<Record>(value);
    let _ = Record::decode(value);
    if let Ok(puts) = read_puts(value) {
        assert_eq!(stored_puts(puts), value);
    }
    let mut joiner = Joiner::default();
    let rows: Vec<Row> = split(key, value).unwrap().filter_map(|part| joiner.add(part).unwrap()).collect();
    assert_eq!(rows, [(key.to_vec(), value.to_vec())]);
}

#[cfg(test)]
#[path = "checkpoint_test.rs"]
mod tests;
