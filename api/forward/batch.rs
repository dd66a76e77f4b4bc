//! Writes series as a request of remote write. Such requests can be joined by joining their bytes.

use std::ops::Range;

use prost::encoding::{self, WireType};
use rscaler_labels::NAME;
use rscaler_series::FUTURE_MS;
use rscaler_series::labelled::{read_set, read_target};

/// Where series were measured. A name is empty if they have no such label.
#[derive(Clone, Copy, Default)]
pub struct Source<'a> {
    /// The name of their node.
    pub node: &'a str,
    /// The name of their cluster.
    pub cluster: &'a str,
    /// As `rscaler_series::labelled` writes it.
    pub target: &'a str,
}

/// Which samples may share a request. Prometheus refuses a whole request for one sample, and a client may send anything.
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
    /// How many samples were left out for a name that the protocol does not allow, or a time in the future. A store might refuse
    /// all others with them, and Prometheus also those of the next hours.
    pub(crate) invalid: u64,
    labels: Vec<u8>,
    samples: Vec<u8>,
}

/// Where a series is in the bytes of its batch.
pub(crate) struct Series {
    pub(crate) whole: Range<usize>,
    pub(crate) labels: Range<usize>,
    pub(crate) samples: u64,
    /// Whether its samples have the expected time.
    pub(crate) is_timely: bool,
}

impl Batch {
    /// For samples that are expected within `slack_ms` of `now_ms`.
    pub fn new(now_ms: i64, slack_ms: u64) -> Batch {
        let (bytes, series, invalid, labels, samples) = Default::default();
        Batch { lane: Lane::Readings, now_ms, slack_ms, bytes, series, invalid, labels, samples }
    }

    /// Marks it as what this client has sent.
    #[must_use]
    pub fn sent_by(self, client: &str) -> Batch {
        Batch { lane: Lane::Clients(client.bytes().fold(0, u8::wrapping_add) % CLIENT_LANES), ..self }
    }

    /// Adds a series with the labels that PromQL would show here. `set` is as `rscaler_series::labelled` writes it.
    pub fn add(&mut self, source: Source<'_>, set: &str, samples: impl IntoIterator<Item = (i64, f64)>) {
        let (metric, others) = read_set(set);
        let own = [(NAME, metric), ("node", source.node), ("cluster", source.cluster)];
        let all = own.into_iter().chain(read_target(source.target).iter()).chain(others.iter());
        let mut all: Vec<_> = all.filter(|(_, value)| !value.is_empty()).collect();
        if !has_valid_names(set) {
            self.invalid += samples.into_iter().count() as u64;
            return;
        }
        all.sort_unstable();
        let mut labels = std::mem::take(&mut self.labels);
        labels.clear();
        for (name, value) in all {
            begin_field(1, field_len(name.len()) + field_len(value.len()), &mut labels);
            for (number, text) in [(1, name), (2, value)] {
                begin_field(number, text.len(), &mut labels);
                labels.extend_from_slice(text.as_bytes());
            }
        }
        self.add_encoded(&labels, samples);
        self.labels = labels;
    }

    pub(crate) fn add_encoded(&mut self, labels: &[u8], samples: impl IntoIterator<Item = (i64, f64)>) {
        self.samples.clear();
        let (mut count, mut is_timely) = (0, true);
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

/// Whether the protocol allows the names in a label set.
pub fn has_valid_names(set: &str) -> bool {
    let (metric, others) = read_set(set);
    is_name(metric, b"_:") && others.iter().all(|(name, _)| is_name(name, b"_"))
}

fn is_name(name: &str, also: &[u8]) -> bool {
    !name.starts_with(|c: char| c.is_ascii_digit())
        && name.bytes().all(|it| it.is_ascii_alphanumeric() || also.contains(&it))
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
    /// A sample of each metric.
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
    fn labels_are_sorted_and_never_empty_and_invalid_names_are_counted() {
        let (mut batch, mut set) = (Batch::of(&["a.b", "1a"], 5), String::new());
        write_set("m", &mut [("z", "1"), ("A", "2")], &mut set);
        batch.add(Source { node: "n", ..Source::default() }, &set, [(5, 0.0)]);
        let labels = &batch.bytes[batch.series[0].labels.clone()];
        let texts: String =
            labels.iter().filter(|it| it.is_ascii_graphic()).map(|it| char::from(*it)).collect();
        assert_eq!((texts.as_str(), batch.invalid), ("A2__name__mnodenz1", 2));
    }
}
