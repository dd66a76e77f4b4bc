//! Finds the series that have ended. The state does not know those that are only forwarded, so each peer remembers its last readings.

use std::collections::{HashMap, HashSet};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use rscaler_labels::STALE;
use rscaler_model::Name;

use crate::Batch;

/// Beyond this, further readings are not remembered. Their series then end without a marker.
const BYTES_MAX: usize = 64 << 20;
/// An entry without its labels.
const ENTRY_BYTES: usize = 256;

/// A counter and a place.
type Key = (Name, String);

#[derive(Default)]
pub(crate) struct Endings(Mutex<Remembered>);

#[derive(Default)]
struct Remembered {
    readings: HashMap<Key, Reading>,
    bytes: usize,
}

struct Reading {
    /// The labels of each series after their length, compressed.
    labels: Box<[u8]>,
    /// If there is no reading until then, the node has gone, or has moved to a peer that goes on with its series.
    until: Instant,
}

impl Reading {
    fn bytes(&self) -> usize {
        ENTRY_BYTES + self.labels.len()
    }
}

impl Endings {
    pub(crate) fn mark(&self, key: Key, interval: Duration, batch: &mut Batch) {
        // Samples with their own times get no marker, because the next one may be older than it.
        let mut present = Vec::new();
        for series in batch.series.iter().filter(|series| series.is_timely) {
            present.extend_from_slice(&series.labels.len().to_le_bytes());
            present.extend_from_slice(&batch.bytes[series.labels.clone()]);
        }
        let labels = snap::raw::Encoder::new().compress_vec(&present).unwrap_or_default();
        let reading = Reading { labels: labels[..].into(), until: Instant::now() + interval * 3 };
        let Some(last) = self.replace(key, reading).filter(|last| *last.labels != labels) else { return };
        let last = snap::raw::Decoder::new().decompress_vec(&last.labels).unwrap_or_default();
        let present: HashSet<_> =
            batch.series.iter().map(|series| &batch.bytes[series.labels.clone()]).collect();
        for ended in split(&last).filter(|labels| !present.contains(labels)).collect::<Vec<_>>() {
            batch.add_encoded(ended, [(batch.now_ms, STALE)]);
        }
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
        let (mut all, now) = (self.0.lock(), Instant::now());
        let freed: usize = all.readings.extract_if(|_, it| it.until < now).map(|(_, it)| it.bytes()).sum();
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
        for (at, present, ended) in
            [(1, &["a", "b"][..], None), (2, &["b", "c"], Some("a")), (3, &["c", "b"], None)]
        {
            let (mut batch, mut expected) = (Batch::of(present, at), Batch::of(present, at));
            endings.mark((Name::first(), String::new()), Duration::from_secs(10), &mut batch);
            ended.into_iter().for_each(|metric| expected.add(Source::default(), metric, [(at, STALE)]));
            assert_eq!(batch.bytes, expected.bytes, "{at}");
        }
    }
}
