//! Encodes series as a request of Prometheus's remote write. Two such requests can be merged by concatenating their bytes.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::ops::Range;

use prost::encoding::{self, WireType};
use rscaler_labels::NAME;
use rscaler_series::FUTURE_MS;
use rscaler_series::labelled::{read_set, read_target};

/// Says where series were measured. A field is empty if the series have no such label.
#[derive(Clone, Copy, Default)]
pub struct Source<'a> {
    /// The name of their host.
    pub node: &'a str,
    /// The name of their cluster.
    pub cluster: &'a str,
    /// The labels of the target, encoded as `rscaler_series::labelled` writes them.
    pub target: &'a str,
}

/// Decides which samples of a counter may share a request. Readings are kept apart from what clients send, because Prometheus refuses a
/// whole request for one bad sample.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Lane {
    Readings,
    /// Clients share a few lanes, so that many of them don't cause many small requests.
    Clients(u8),
}

const CLIENT_LANES: u8 = 8;

/// Samples on their way to a queue.
pub struct Batch {
    pub(crate) lane: Lane,
    pub(crate) now_ms: i64,
    slack_ms: u64,
    pub(crate) bytes: Vec<u8>,
    pub(crate) series: Vec<Series>,
    /// How many samples were left out because two of their labels have the same name after escaping, or because their time is in the
    /// future. A store might refuse the whole request for them, and Prometheus also the samples of the next hours.
    pub(crate) invalid: u64,
    labels: Vec<u8>,
    samples: Vec<u8>,
}

/// The location of a series within the bytes of its batch.
pub(crate) struct Series {
    pub(crate) whole: Range<usize>,
    pub(crate) labels: Range<usize>,
    pub(crate) samples: u64,
    /// Whether its samples have the expected time.
    pub(crate) is_timely: bool,
}

impl Batch {
    /// Creates an empty batch for samples whose times are expected to be within `slack_ms` of `now_ms`.
    pub fn new(now_ms: i64, slack_ms: u64) -> Batch {
        let (bytes, series, invalid, labels, samples) = Default::default();
        Batch { lane: Lane::Readings, now_ms, slack_ms, bytes, series, invalid, labels, samples }
    }

    /// Marks the batch as sent by this client, so that its samples share no request with readings.
    #[must_use]
    pub fn sent_by(self, client: &str) -> Batch {
        Batch { lane: Lane::Clients(client.bytes().fold(0, u8::wrapping_add) % CLIENT_LANES), ..self }
    }

    /// Adds a series with the labels that PromQL would show here. `set` is as `rscaler_series::labelled` writes it.
    pub fn add(&mut self, source: Source<'_>, set: &str, samples: impl IntoIterator<Item = (i64, f64)>) {
        let (metric, others) = read_set(set);
        let metric = escaped(metric, b"_:");
        let own = [(NAME, &*metric), ("node", source.node), ("cluster", source.cluster)];
        let all = own.into_iter().chain(read_target(source.target).iter()).chain(others.iter());
        let all = all.filter(|(_, value)| !value.is_empty());
        let mut all: Vec<_> = all.map(|(name, value)| (escaped(name, b"_"), value)).collect();
        all.sort_unstable();
        if all.windows(2).any(|pair| pair[0].0 == pair[1].0) {
            self.invalid += samples.into_iter().count() as u64;
            return;
        }
        let mut labels = std::mem::take(&mut self.labels);
        labels.clear();
        for (name, value) in all {
            begin_field(1, field_len(name.len()) + field_len(value.len()), &mut labels);
            for (number, text) in [(1, &*name), (2, value)] {
                begin_field(number, text.len(), &mut labels);
                labels.extend_from_slice(text.as_bytes());
            }
        }
        self.add_encoded(&labels, samples);
        self.labels = labels;
    }

    pub(crate) fn add_encoded(&mut self, labels: &[u8], samples: impl IntoIterator<Item = (i64, f64)>) {
        self.samples.clear();
        let mut count = 0;
        let mut is_timely = true;
        for (at, value) in samples {
            if at > self.now_ms.saturating_add(FUTURE_MS) {
                self.invalid += 1;
                continue;
            }
            let length = encoding::double::encoded_len(1, &value) + encoding::int64::encoded_len(2, &at);
            begin_field(2, length, &mut self.samples);
            encoding::double::encode(1, &value, &mut self.samples);
            encoding::int64::encode(2, &at, &mut self.samples);
            count += 1;
            is_timely &= at.abs_diff(self.now_ms) <= self.slack_ms;
        }
        if count == 0 {
            return;
        }
        let start = self.bytes.len();
        begin_field(1, labels.len() + self.samples.len(), &mut self.bytes);
        let at = self.bytes.len();
        self.bytes.extend_from_slice(labels);
        self.bytes.extend_from_slice(&self.samples);
        self.series.push(Series {
            whole: start..self.bytes.len(),
            labels: at..at + labels.len(),
            samples: count,
            is_timely,
        });
    }
}

/// Whether the names in a label set still differ once they are escaped.
pub fn has_valid_names(set: &str) -> bool {
    let mut names = BTreeSet::from([Cow::Borrowed(NAME)]);
    read_set(set).1.iter().all(|(name, _)| names.insert(escaped(name, b"_")))
}

/// Replaces each character that remote write 1.0 does not allow in a name with `_`, as Prometheus does. It allows letters, digits except
/// as the first character, and the characters in `also`.
fn escaped<'a>(name: &'a str, also: &[u8]) -> Cow<'a, str> {
    if name.char_indices().all(|(at, c)| is_allowed(at, c, also)) {
        return Cow::Borrowed(name);
    }
    name.char_indices().map(|(at, c)| if is_allowed(at, c, also) { c } else { '_' }).collect()
}

fn is_allowed(at: usize, c: char, also: &[u8]) -> bool {
    c.is_ascii_alphabetic() || c.is_ascii_digit() && at > 0 || c.is_ascii() && also.contains(&(c as u8))
}

fn begin_field(number: u32, length: usize, out: &mut Vec<u8>) {
    encoding::encode_key(number, WireType::LengthDelimited, out);
    encoding::encode_varint(length as u64, out);
}

fn field_len(length: usize) -> usize {
    1 + encoding::encoded_len_varint(length as u64) + length
}

#[cfg(test)]
impl Batch {
    /// Builds a batch with one sample for each of these metrics.
    pub(crate) fn of(metrics: &[&str], at_ms: i64) -> Batch {
        let mut batch = Batch::new(at_ms, 0);
        metrics.iter().for_each(|metric| batch.add(Source::default(), metric, [(at_ms, 1.0)]));
        batch
    }
}

#[cfg(test)]
mod tests {
    use rscaler_series::labelled::write_set;

    use super::*;

    #[test]
    fn labels_are_sorted_escaped_and_never_empty() {
        let mut batch = Batch::of(&[], 5);
        for (metric, first) in [("shop.orders", "1é"), ("m", "z_z")] {
            let mut set = String::new();
            write_set(metric, &mut [("z.z", "1"), (first, "2")], &mut set);
            batch.add(Source { node: "n", ..Source::default() }, &set, [(5, 0.0)]);
            assert_eq!(has_valid_names(&set), batch.invalid == 0);
        }
        let labels = &batch.bytes[batch.series[0].labels.clone()];
        let texts: String =
            labels.iter().filter(|byte| byte.is_ascii_graphic()).map(|byte| char::from(*byte)).collect();
        assert_eq!((texts.as_str(), batch.invalid), ("__2__name__shop_ordersnodenz_z1", 1));
    }
}
