//! Turns a request into series with label sets. Most series have only one sample, so each metric and origin is listed, and later
//! looked up, only once.

use std::collections::{BTreeMap, HashMap};
use std::ops::Range;

use foldhash::fast::RandomState;
use rscaler_command::SampleBatch;
use rscaler_labels::NAME;
use rscaler_series::labelled::{SET_BYTES_MAX, TARGET_BYTES_MAX, write_set};

use super::wire::{self, Label, Rest, Sample, Utf8};
use rscaler_types::Problem;

/// The values of the labels that show where a series comes from. A label that was not sent is empty.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Origin<T> {
    pub(super) cluster: T,
    pub(super) instance: T,
    pub(super) job: T,
    pub(super) node: T,
    pub(super) host: T,
}

impl<T> Origin<T> {
    pub(super) fn map<U>(self, convert: impl FnMut(T) -> U) -> Origin<U> {
        let [cluster, instance, job, node, host] = self.into_array().map(convert);
        Origin { cluster, instance, job, node, host }
    }

    pub(super) fn into_array(self) -> [T; 5] {
        [self.cluster, self.instance, self.job, self.node, self.host]
    }
}

impl Origin<String> {
    pub(super) fn as_strs(&self) -> Origin<&str> {
        Origin {
            cluster: &self.cluster,
            instance: &self.instance,
            job: &self.job,
            node: &self.node,
            host: &self.host,
        }
    }
}

/// A decoded remote-write request.
#[derive(Debug)]
pub(super) struct DecodedRequest {
    pub(super) metrics: Vec<String>,
    pub(super) origins: Vec<Origin<String>>,
    pub(super) series: Vec<Series>,
    /// The label sets of all series.
    sets: String,
    pub(super) rest: Rest,
    /// For each metric: the number of its samples that are invalid, and the reason for the first one.
    pub(super) malformed: BTreeMap<usize, (u32, String)>,
}

/// One series of a request. Its fields are indexes into the lists of [`DecodedRequest`].
#[derive(Debug)]
pub(super) struct Series {
    pub(super) metric: usize,
    pub(super) origin: usize,
    set: Range<usize>,
    samples: Range<usize>,
}

/// Why samples are invalid. These reasons do not depend on the sender.
#[derive(Debug, thiserror::Error)]
enum Malformed<'a> {
    #[error("a series has no valid `__name__`")]
    InvalidMetricName,
    #[error("a label of `{metric:.80}` is not UTF-8")]
    LabelNotUtf8 { metric: &'a str },
    #[error("`{metric:.80}` has a label without a name, or two with the same")]
    InvalidLabelName { metric: &'a str },
    #[error("`{metric:.80}`: its labels are too long")]
    LabelsTooLong { metric: &'a str },
    #[error("`{metric:.80}`: native histograms are not supported: send classic ones")]
    NativeHistogram { metric: &'a str },
}

impl DecodedRequest {
    /// Returns the metric and the labels of a series, as `rscaler_series::labelled` writes them. Of the labels of the origin, only
    /// `host` is included.
    pub(super) fn set(&self, series: &Series) -> &str {
        &self.sets[series.set.clone()]
    }

    pub(super) fn samples(&self, series: &Series) -> &[Sample] {
        &self.rest.samples[series.samples.clone()]
    }

    /// About how much memory the request takes until its samples are stored.
    pub(super) fn bytes(&self) -> usize {
        let of_origins = self.origins.iter().flat_map(|origin| origin.as_strs().into_array());
        let texts = of_origins
            .chain(self.metrics.iter().map(String::as_str))
            .map(|text| size_of::<String>() + 2 * text.len());
        texts.sum::<usize>() + 2 * self.sets.len() + self.series.len() * 192 + self.rest.samples.len() * 64
    }
}

pub(super) fn decode(plain: &[u8]) -> Result<DecodedRequest, Problem> {
    let mut metrics = Numbered::default();
    let mut origins = Numbered::default();
    let mut series = Vec::with_capacity(SampleBatch::ROWS_MAX);
    let mut sets = String::with_capacity(plain.len() / 2);
    let mut others = Vec::new();
    let mut malformed = BTreeMap::new();
    let rest = wire::read(plain, |labels, samples, histograms| {
        let from = sets.len();
        let written = split(labels, &Utf8::of(plain, labels), &mut others).and_then(|(metric, origin)| {
            write_set(metric, &mut others, &mut sets);
            if fits(&sets[from..], &origin) {
                Ok((metric, origin))
            } else {
                Err(Malformed::LabelsTooLong { metric })
            }
        });
        let (lost, why) = match written {
            Ok((metric, origin)) => {
                let number = metrics.number(metric.as_bytes());
                let origin = origins.number(origin);
                series.push(Series { metric: number, origin, set: from..sets.len(), samples });
                if histograms == 0 {
                    return;
                }
                (histograms, Malformed::NativeHistogram { metric })
            }
            Err(why) => {
                sets.truncate(from);
                (samples.len() as u32 + histograms, why)
            }
        };
        let metric = metrics.number(metric_name(labels));
        let (count, _) = malformed.entry(metric).or_insert_with(|| (0, why.to_string()));
        *count += lost;
    })?;
    let metrics =
        metrics.all.into_iter().map(|metric| String::from_utf8_lossy(metric).into_owned()).collect();
    let origins = origins.all.into_iter().map(|origin| origin.map(String::from)).collect();
    Ok(DecodedRequest { metrics, origins, series, sets, rest, malformed })
}

/// The value of the label `__name__`; empty if there is none.
fn metric_name<'a>(labels: &[Label<'a>]) -> &'a [u8] {
    labels.iter().find(|(name, _)| *name == NAME.as_bytes()).map_or(&[][..], |(_, metric)| metric)
}

/// Whether a series can have this label set and this origin.
pub(super) fn fits(set: &str, origin: &Origin<&str>) -> bool {
    set.len() <= SET_BYTES_MAX
        && origin.into_array().iter().map(|value| value.len() + 12).sum::<usize>() <= TARGET_BYTES_MAX
}

/// Returns the metric and the origin of a series, and puts the labels of its label set into `others`.
fn split<'a>(
    labels: &[Label<'a>],
    utf8: &Utf8<'a>,
    others: &mut Vec<(&'a str, &'a str)>,
) -> Result<(&'a str, Origin<&'a str>), Malformed<'a>> {
    // Use an empty slice of a real string instead of `""`. `""` points to no memory, and with AVX-512 comparing it takes a hundred times
    // as long as comparing a short text.
    let absent = &NAME[..0];
    let mut metric = absent;
    let mut origin = Origin { cluster: absent, instance: absent, job: absent, node: absent, host: absent };
    let mut is_sorted = true;
    others.clear();
    for (position, (name, value)) in labels.iter().enumerate() {
        let (Some(name), Some(value)) = (utf8.text(name), utf8.text(value)) else {
            return Err(Malformed::LabelNotUtf8 { metric });
        };
        // Senders sort the labels, so that the search is seldom needed.
        is_sorted &= position == 0 || labels[position - 1].0 < name.as_bytes();
        if name.is_empty()
            || !is_sorted && labels[..position].iter().any(|(other, _)| *other == name.as_bytes())
        {
            return Err(Malformed::InvalidLabelName { metric });
        }
        match name {
            NAME => metric = value,
            "cluster" => origin.cluster = value,
            "instance" => origin.instance = value,
            "job" => origin.job = value,
            "node" => origin.node = value,
            "host" => {
                origin.host = value;
                others.push((name, value));
            }
            _ => others.push((name, value)),
        }
    }
    if metric.is_empty() || metric.contains('\0') {
        return Err(Malformed::InvalidMetricName);
    }
    Ok((metric, origin))
}

/// Numbers different values in the order in which they appear.
#[derive(Default)]
struct Numbered<T> {
    numbers: HashMap<T, usize, RandomState>,
    all: Vec<T>,
    last: usize,
}

impl<T: Copy + Eq + std::hash::Hash> Numbered<T> {
    fn number(&mut self, value: T) -> usize {
        // Compare with the last value first, because the series of one scrape, and those of one metric, follow each other.
        if self.all.get(self.last) != Some(&value) {
            self.last = *self.numbers.entry(value).or_insert_with(|| {
                self.all.push(value);
                self.all.len() - 1
            });
        }
        self.last
    }
}
