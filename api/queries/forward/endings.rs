//! Finds the series that have ended. The state does not know series that are only forwarded, so each peer remembers its last readings.

use std::collections::{HashMap, HashSet};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use rscaler_labels::STALE;
use rscaler_model::{Kind, Name};
use rscaler_state::State;

use crate::{Batch, POLL_INTERVAL};

/// Limit (Remote stores): The memory for the labels by which a peer notices that a forwarded series has ended. Further series end
/// without a stale marker.
const BYTES_MAX: usize = 64 << 20;
/// The estimated size of an entry without its labels.
const ENTRY_BYTES: usize = 256;

/// Identifies a reading: its counter, and the host or cluster that was read. `node` is empty for a reading of a whole cluster.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) struct Key {
    pub(crate) counter: Name,
    pub(crate) node: String,
    pub(crate) cluster: String,
}

impl Key {
    /// Whether some peer still makes this reading.
    pub(crate) fn is_read(&self, state: &State) -> bool {
        let (Some(counter), Ok(cluster)) = (state.counter(&self.counter), Name::new(&self.cluster)) else {
            return false;
        };
        let has_node = match Name::new(&self.node) {
            Ok(node) => {
                state.node(&node).is_some_and(|node| node.cluster == cluster && counter.is_read_on(node))
            }
            Err(_) => state.object(Kind::Cluster, &cluster).is_some(),
        };
        has_node && counter.covers(&cluster)
    }
}

#[derive(Default)]
pub(crate) struct Endings(Mutex<Remembered>);

#[derive(Default)]
struct Remembered {
    readings: HashMap<Key, Reading>,
    bytes: usize,
}

struct Reading {
    /// The labels of all series, each prefixed with its length, compressed with Snappy.
    labels: Box<[u8]>,
    /// When the next reading is due.
    due: Instant,
    /// When this entry is forgotten. If no reading has come by then, another peer is assumed to continue its series.
    until: Instant,
}

impl Reading {
    fn bytes(&self) -> usize {
        ENTRY_BYTES + self.labels.len()
    }

    /// Adds a stale marker for each of its series that `batch` lacks.
    fn end_missing(&self, batch: &mut Batch) {
        let last = snap::raw::Decoder::new().decompress_vec(&self.labels).unwrap_or_default();
        let present: HashSet<_> =
            batch.series.iter().map(|series| &batch.bytes[series.labels.clone()]).collect();
        for ended in split(&last).filter(|labels| !present.contains(labels)).collect::<Vec<_>>() {
            batch.add_encoded(ended, [(batch.now_ms, STALE)]);
        }
    }
}

impl Endings {
    pub(crate) fn mark(&self, key: Key, interval: Duration, batch: &mut Batch) {
        // Series whose samples have their own timestamps are not remembered, and so get no stale marker. Their next sample could be older
        // than the marker.
        let mut present = Vec::new();
        for series in batch.series.iter().filter(|series| series.is_timely) {
            present.extend_from_slice(&series.labels.len().to_le_bytes());
            present.extend_from_slice(&batch.bytes[series.labels.clone()]);
        }
        let labels = snap::raw::Encoder::new().compress_vec(&present).unwrap_or_default();
        let now = Instant::now();
        let reading = Reading {
            labels: labels[..].into(),
            due: now + interval,
            until: now + interval * 3 + POLL_INTERVAL,
        };
        if let Some(last) = self.replace(key, reading).filter(|last| *last.labels != labels) {
            last.end_missing(batch);
        }
    }

    /// The readings that should have been repeated by now.
    pub(crate) fn overdue(&self) -> Vec<Key> {
        let all = self.0.lock();
        let now = Instant::now();
        all.readings.iter().filter(|(_, reading)| reading.due <= now).map(|(key, _)| key.clone()).collect()
    }

    /// Forgets a reading, and returns stale markers for all of its series.
    pub(crate) fn end(&self, key: &Key, now_ms: i64) -> Batch {
        let mut all = self.0.lock();
        let mut batch = Batch::new(now_ms, 0);
        if let Some(last) = all.readings.remove(key) {
            all.bytes -= last.bytes();
            last.end_missing(&mut batch);
        }
        batch
    }

    fn replace(&self, key: Key, reading: Reading) -> Option<Reading> {
        let mut all = self.0.lock();
        let last = all.readings.remove(&key);
        all.bytes -= last.as_ref().map_or(0, Reading::bytes);
        if all.bytes + reading.bytes() <= BYTES_MAX {
            all.bytes += reading.bytes();
            all.readings.insert(key, reading);
        }
        last
    }

    pub(crate) fn forget_old(&self) {
        let mut all = self.0.lock();
        let now = Instant::now();
        let freed: usize = all
            .readings
            .extract_if(|_, reading| reading.until < now)
            .map(|(_, reading)| reading.bytes())
            .sum();
        all.bytes -= freed;
    }

    pub(crate) fn bytes(&self) -> usize {
        self.0.lock().bytes
    }
}

fn split(mut rest: &[u8]) -> impl Iterator<Item = &[u8]> {
    std::iter::from_fn(move || {
        let (length, after) = rest.split_first_chunk()?;
        let labels;
        (labels, rest) = after.split_at_checked(usize::from_le_bytes(*length))?;
        Some(labels)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Source;

    #[test]
    fn a_series_that_a_reading_lacks_is_ended_once() {
        let endings = Endings::default();
        let (node, cluster) = Default::default();
        let key = Key { counter: Name::first(), node, cluster };
        for (at, present, ended) in
            [(1, &["a", "b"][..], None), (2, &["b", "c"], Some("a")), (3, &["c", "b"], None)]
        {
            let mut batch = Batch::of(present, at);
            let mut expected = Batch::of(present, at);
            endings.mark(key.clone(), Duration::ZERO, &mut batch);
            ended.into_iter().for_each(|metric| expected.add(Source::default(), metric, [(at, STALE)]));
            assert_eq!(batch.bytes, expected.bytes, "{at}");
        }
        let mut expected = Batch::new(4, 0);
        ["c", "b"].into_iter().for_each(|metric| expected.add(Source::default(), metric, [(4, STALE)]));
        assert_eq!(endings.end(&endings.overdue()[0], 4).bytes, expected.bytes, "the node was removed");
        assert_eq!(endings.bytes(), 0);
    }
}
