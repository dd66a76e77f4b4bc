//! A store in memory, and the notation in which the test files of Prometheus fill one.

use std::collections::BTreeMap;

use rscaler_labels::{Labels, Matcher, STALE};

use crate::{Samples, SeriesSet, Storage, StorageError};

/// Represents a native histogram from Prometheus's test files.
#[cfg(test)]
pub(crate) const NATIVE: f64 = f64::from_bits(0x7ff8_0000_0000_0bad);

/// A store that holds its series only in memory.
#[derive(Default)]
pub struct Memory {
    series: BTreeMap<Labels, BTreeMap<i64, f64>>,
    /// Set when a query reads [`NATIVE`].
    #[cfg(test)]
    pub(crate) has_read_native: std::cell::Cell<bool>,
}

impl Memory {
    /// Adds samples. A new sample replaces an existing one with the same time.
    pub fn add(&mut self, labels: Labels, samples: impl IntoIterator<Item = (i64, f64)>) {
        self.series.entry(labels).or_default().extend(samples);
    }
}

struct Selected<'a> {
    memory: &'a Memory,
    labels: Vec<Labels>,
    from_ms: i64,
    to_ms: i64,
}

impl Storage for Memory {
    fn select(
        &self,
        matchers: &[Matcher],
        from_ms: i64,
        to_ms: i64,
        series_max: usize,
    ) -> Result<Box<dyn SeriesSet + '_>, StorageError> {
        let is_match =
            |labels: &&Labels| matchers.iter().all(|matcher| matcher.matches(labels.get(matcher.name())));
        let labels: Vec<_> = self.series.keys().filter(is_match).cloned().collect();
        if labels.len() > series_max {
            return Err(StorageError::TooManySeries);
        }
        Ok(Box::new(Selected { memory: self, labels, from_ms, to_ms }))
    }
}

impl SeriesSet for Selected<'_> {
    fn labels(&self) -> &[Labels] {
        &self.labels
    }

    fn read(&mut self, index: usize, out: &mut Samples) -> Result<(), StorageError> {
        (out.times, out.values) = self.memory.series[&self.labels[index]]
            .range(self.from_ms..=self.to_ms)
            .map(|(time, value)| (*time, *value))
            .unzip();
        #[cfg(test)]
        if out.values.iter().any(|value| value.to_bits() == NATIVE.to_bits()) {
            self.memory.has_read_native.set(true);
        }
        Ok(())
    }
}

/// The first `most` values that a word such as `1`, `_x3`, `stale` or `10+5x20` stands for. `None` in the list is a missing sample.
pub fn expand_values(word: &str, most: usize) -> Option<Vec<Option<f64>>> {
    let (text, count) = match word.split_once('x') {
        Some((text, count)) => (text, Some(count.parse::<usize>().ok()?)),
        None => (word, None),
    };
    let len = count.unwrap_or(0).saturating_add(1).min(most);
    Some(match (text, text.parse().ok()) {
        ("_", _) => vec![None; count.unwrap_or(1).min(most)],
        ("stale", _) => vec![Some(STALE); len],
        #[cfg(test)]
        ("native", _) => vec![Some(NATIVE); len],
        (_, Some(value)) => vec![Some(value); len],
        _ => {
            let split = |at| Some((text[..at].parse::<f64>().ok()?, text[at..].parse::<f64>().ok()?));
            let (first, increment) = text.match_indices(['+', '-']).find_map(|(at, _)| split(at))?;
            std::iter::successors(Some(first), |value| Some(value + increment)).take(len).map(Some).collect()
        }
    })
}
