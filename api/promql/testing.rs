//! A store in memory.

use std::cell::Cell;
use std::collections::BTreeMap;

use rscaler_labels::{Labels, Matcher};

use crate::{Samples, SeriesSet, Storage, StorageError};

/// Stands for a native histogram in Prometheus's test files.
pub(crate) const NATIVE: f64 = f64::from_bits(0x7ff8_0000_0000_0bad);

#[derive(Default)]
pub(crate) struct Memory {
    series: BTreeMap<Labels, BTreeMap<i64, f64>>,
    /// Set when a query reads [`NATIVE`].
    pub has_read_native: Cell<bool>,
}

impl Memory {
    pub(crate) fn add(&mut self, labels: Labels, samples: impl IntoIterator<Item = (i64, f64)>) {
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
        if out.values.iter().any(|value| value.to_bits() == NATIVE.to_bits()) {
            self.memory.has_read_native.set(true);
        }
        Ok(())
    }
}

/// The folder with Prometheus's test files, a dashboard and rules.
pub(crate) fn public_data() -> Option<std::path::PathBuf> {
    let folder = std::env::var_os("RSCALER_TEST_PROMETHEUS_DATA").map(Into::into);
    if folder.is_none() {
        println!("skipped: RSCALER_TEST_PROMETHEUS_DATA is not set");
    }
    folder
}
