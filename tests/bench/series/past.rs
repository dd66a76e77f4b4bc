//! Gives the series of a stopped peer a past that fills their raw retention.
//!
//! That is too many samples to push, or even to encode. So only two hosts' samples pass through a store, which seals, merges and
//! rolls them up as a peer does. Each series gets its own copy of a model's blocks, and its newest samples as its head.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use rscaler_replication::engine::store::wal::{Expected, Wal, WalConfig};
use rscaler_replication::engine::store::{Changes, Fatal, NewBlock, Opened, Store, StoreConfig};
use rscaler_series::labelled::{read_set, write_set};
use rscaler_series::{
    At, Block, BlockId, BlockMeta, BlockSource, HEAD_PREFIX, KeyRef, Retention, RowChange, Rules,
    SEAL_SAMPLES, SeriesId, SeriesStore,
};
use rscaler_state::State;
use rscaler_test_support::prometheus::{SCRAPE_MS, Series};

const DAY_ROUNDS: usize = (86_400_000 / SCRAPE_MS) as usize;
const HEAD_ROUNDS: usize = SEAL_SAMPLES as usize;
/// The moment at which a peer holds the most. The oldest merged block is about to expire, 11 blocks wait for a merge, and the heads
/// are half full to full. In the next 90 minutes, each series is sealed and merged.
const ROUNDS: usize = 15 * DAY_ROUNDS + 12 * HEAD_ROUNDS - HEAD_ROUNDS / 2;
/// The days over which [`Past::sums`] are taken.
pub(super) const SUMMED_DAYS: usize = 14;
/// The log gets at least five entries a second. The indexes of blocks take more memory for larger positions in it.
const ENTRIES_A_ROUND: u64 = 5 * SCRAPE_MS as u64 / 1000;
const MODEL_HOSTS: usize = 2;
/// A host with two processors, three mounts and some units has about so many series.
const SERIES_A_HOST: usize = 180;
const BLOCKS_AT_ONCE: usize = 1000;

/// What was generated.
pub(super) struct Past {
    /// Its end, in seconds since the Unix epoch. No sample has a whole second.
    pub(super) end: i64,
    pub(super) series: usize,
    pub(super) samples: usize,
    /// For each host, the sum of the wanted metric over the last [`SUMMED_DAYS`].
    pub(super) sums: BTreeMap<String, f64>,
}

/// The past of one series, which many share.
struct Model {
    /// In the order in which they were made.
    blocks: Vec<Block>,
    /// The values of the last two heads.
    newest: Vec<f64>,
    /// How many of them are not sealed.
    open: usize,
    sum: f64,
}

/// The times and the positions in the log of all rounds of readings.
#[derive(Clone, Copy)]
struct Rounds {
    end_ms: i64,
    last_index: u64,
}

impl Rounds {
    fn at(self, round: usize) -> At {
        let later = ROUNDS - 1 - round;
        let index = self.last_index - later as u64 * ENTRIES_A_ROUND;
        At { index, now_ms: self.end_ms - 500 - later as i64 * SCRAPE_MS }
    }

    /// Adds the values of the last rounds.
    fn push(self, store: &mut SeriesStore, id: SeriesId, values: &[f64]) {
        for (round, value) in (ROUNDS - values.len()..).zip(values) {
            let at = self.at(round);
            store.push(at, id, at.now_ms, *value).unwrap();
        }
    }
}

/// Replaces the samples of a counter in the data directory `dir`. An error says why it can't.
pub(super) async fn generate(dir: &Path, counter: &str, summed_metric: &str) -> Result<Past, String> {
    let wal = Wal::open(&WalConfig::new(dir.join("log")), Expected::Log, Fatal::new()).unwrap();
    let Opened::Ready(disk) = Store::open(&StoreConfig::new(dir), &wal.state(), Fatal::new()).unwrap() else {
        panic!("the stored state is lost");
    };
    let loaded = disk.load(|rows, _, applied| Ok((rows.collect::<Result<Vec<_>, _>>()?, applied.clone())));
    let (rows, mut applied) = loaded.await.unwrap();
    // A peer continues its log after a checkpoint that is ahead of it.
    let position = applied.position.as_mut().unwrap();
    position.index += ROUNDS as u64 * ENTRIES_A_ROUND;
    let end = jiff::Timestamp::now().as_second();
    let rounds = Rounds { end_ms: end * 1000, last_index: position.index };

    let collected = State::load(rows.clone(), [], rounds.last_index).unwrap();
    let (heads, others): (Vec<_>, Vec<_>) = rows.into_iter().partition(|(key, _)| key[0] == HEAD_PREFIX);
    let mut state = State::load(others, [], rounds.last_index).unwrap();
    let store = state.series_mut();
    let mut models = Models::new(rounds);
    let mut all = Vec::new();
    let mut sums = BTreeMap::new();
    let hosts: Vec<Arc<str>> = store.places_of(counter).cloned().collect();
    for (number, host) in hosts.iter().enumerate() {
        for (id, original) in fill_up(store, counter, host, rounds.at(ROUNDS - 1)) {
            let key = store.key(id).unwrap().parts();
            let reading = collected.series().latest(original).map(|(_, value)| value);
            let model = models.of(key, number % MODEL_HOSTS, reading);
            if key.metric() == summed_metric && id == original {
                sums.insert(host.to_string(), model.sum);
            }
            all.push((id, model));
        }
    }
    all.sort_by_key(|(id, _)| *id);
    let blocks = all.iter().flat_map(|(_, model)| &model.blocks);
    check_room(dir, blocks.map(|block| u64::from(block.meta.bytes)).sum())?;

    write_blocks(&disk, &all).await;
    for (id, model) in &all {
        fill_head(store, *id, model, rounds);
    }
    let mut drain = store.drain();
    let written: BTreeSet<Vec<u8>> = drain.rows.iter().map(|row| row.key.clone()).collect();
    let obsolete = heads.into_iter().filter(|(key, _)| !written.contains(key));
    drain.rows.extend(obsolete.map(|(key, _)| RowChange { key, value: None }));
    disk.checkpoint(|| Changes { drain: Box::new(|| Ok(drain)), applied, log_bytes: 0 }).await.unwrap();
    Ok(Past { end, series: all.len(), samples: all.len() * ROUNDS, sums })
}

/// Adds copies of a host's series until it has as many as is usual. Returns all, each with the one that it copies.
fn fill_up(store: &mut SeriesStore, counter: &str, host: &str, at: At) -> Vec<(SeriesId, SeriesId)> {
    let collected = store.of_counter_on(counter, host);
    let mut all: Vec<_> = collected.iter().map(|id| (*id, *id)).collect();
    let missing = SERIES_A_HOST.saturating_sub(collected.len());
    for number in 0..missing {
        let original = collected[number * collected.len() / missing];
        let key = Arc::clone(store.key(original).unwrap());
        let (metric, labels) = read_set(key.parts().label_set().unwrap());
        let number = number.to_string();
        let mut labels: Vec<_> = labels.iter().chain([("copy", number.as_str())]).collect();
        let mut set = String::new();
        write_set(metric, &mut labels, &mut set);
        all.push((store.intern(at, KeyRef { own_labels: Some(&set), ..key.parts() }).unwrap(), original));
    }
    all
}

fn check_room(dir: &Path, block_bytes: u64) -> Result<(), String> {
    let volume = rustix::fs::statvfs(dir).unwrap();
    let free = volume.f_bavail * volume.f_frsize;
    // The rest is for the heads, the snapshots, and the blocks that are merged during the run.
    let needed = block_bytes + block_bytes / 5;
    if free < needed {
        return Err(format!("needs {:.1} GB in {}", needed as f64 / 1e9, std::env::temp_dir().display()));
    }
    Ok(())
}

/// The oldest blocks of all series come first, as on a peer. The time of a start and the size of the catalog depend on that.
async fn write_blocks(disk: &Store, all: &[(SeriesId, Arc<Model>)]) {
    let most = all.iter().map(|(_, model)| model.blocks.len()).max().unwrap();
    for number in 0..most {
        for some in all.chunks(BLOCKS_AT_ONCE) {
            let copies = some.iter().filter_map(|(id, model)| Some(copy(model.blocks.get(number)?, *id)));
            disk.blocks().put(copies.map(NewBlock::from).collect()).await.unwrap();
        }
    }
}

/// The block for another series. Only its checksum differs, which covers its key.
fn copy(block: &Block, series: SeriesId) -> Block {
    let id = BlockId { series, ..block.meta.id };
    let mut bytes = Arc::<[u8]>::from(&block.bytes[..]);
    let ([_, codec, checksum @ ..], rest) =
        Arc::get_mut(&mut bytes).unwrap().split_first_chunk_mut::<6>().unwrap();
    let mut crc = crc32fast::Hasher::new();
    crc.update(&id.key());
    crc.update(rest);
    *checksum = (crc.finalize() ^ u32::from(*codec)).to_le_bytes();
    Block { meta: BlockMeta::parse(id, &bytes).unwrap(), bytes }
}

/// The first head of a series is shorter than later ones. So this fills and seals one, for which the model's last block stands.
fn fill_head(store: &mut SeriesStore, id: SeriesId, model: &Model, rounds: Rounds) {
    let first_head = HEAD_ROUNDS - id.0 as usize % (HEAD_ROUNDS / 2);
    rounds.push(store, id, &model.newest[model.newest.len() - model.open - first_head..]);
    assert_eq!(store.series_status(id).unwrap().open as usize, model.open);
    let seal = store.take_jobs(1).remove(0);
    store.confirm(&seal, &[copy(model.blocks.last().unwrap(), id).meta]);
}

/// Makes each model when it is first needed.
struct Models {
    store: SeriesStore,
    made: BTreeMap<SeriesId, Arc<Model>>,
    rounds: Rounds,
}

impl Models {
    fn new(rounds: Rounds) -> Models {
        let mut store = SeriesStore::new();
        store.follow(Rules::Large(Retention::default()));
        store.roll_up_all(std::iter::empty());
        store.checkpointed(rounds.last_index);
        Models { store, made: BTreeMap::new(), rounds }
    }

    /// The model for series with this metric and these labels. `reading` is the value that this machine has for them.
    fn of(&mut self, key: KeyRef<'_>, host: usize, reading: Option<f64>) -> Arc<Model> {
        let node = format!("m{host}");
        let key = KeyRef::labelled(key.counter, &node, "\0", key.label_set().unwrap());
        let id = self.store.intern(self.rounds.at(0), key).unwrap();
        if !self.made.contains_key(&id) {
            let model = self.make(id, &values(key.metric(), id.0 as usize, reading, self.rounds));
            self.made.insert(id, Arc::new(model));
        }
        Arc::clone(&self.made[&id])
    }

    fn make(&mut self, id: SeriesId, values: &[f64]) -> Model {
        self.rounds.push(&mut self.store, id, values);
        let mut made = MemoryBlocks::default();
        while let Some(job) = self.store.take_jobs(1).pop() {
            let blocks = job.run(&made).unwrap();
            self.store.confirm(&job, &Vec::from_iter(blocks.iter().map(|block| block.meta)));
            made.0.extend(blocks.into_iter().map(|block| (block.meta.id, block)));
        }
        let mut blocks: Vec<Block> =
            made.0.into_values().filter(|block| self.store.is_in_use(&block.meta.id)).collect();
        blocks.sort_by_key(|block| block.meta.end);
        Model {
            blocks,
            newest: values[ROUNDS - 2 * HEAD_ROUNDS..].to_vec(),
            open: self.store.series_status(id).unwrap().open as usize,
            sum: values[ROUNDS - SUMMED_DAYS * DAY_ROUNDS..].iter().sum(),
        }
    }
}

/// Values like those of a busy host. What reads 0 or 1 on this machine stays so: errors, unused devices, flags.
fn values(metric: &str, seed: usize, reading: Option<f64>, rounds: Rounds) -> Vec<f64> {
    if let Some(constant) = reading.filter(|value| [0.0, 1.0].contains(value)) {
        return vec![constant; ROUNDS];
    }
    let mut alike = Series::of_host(seed, 1, &BTreeSet::from([metric.to_string()]));
    let mut series = alike.swap_remove(seed % alike.len());
    (0..ROUNDS).map(|round| series.scrape(rounds.at(round).now_ms).1).collect()
}

#[derive(Default)]
struct MemoryBlocks(BTreeMap<BlockId, Block>);

impl BlockSource for MemoryBlocks {
    fn get(&self, id: &BlockId) -> Result<Option<Arc<[u8]>>, rscaler_series::Error> {
        Ok(self.0.get(id).map(|block| Arc::clone(&block.bytes)))
    }
}
