//! Gathers the samples of a reading, within limits and without duplicates.

use std::collections::HashSet;

use foldhash::fast::RandomState;
use rscaler_labels::{Labels, NAME};

use crate::Reading;

/// The most samples of a reading, apart from one for the success of each group.
pub(crate) const SAMPLES_MAX: usize = 90_000;
const USUAL_SAMPLES: usize = 224;
/// The most bytes in the labels of all samples.
const BYTES_MAX: usize = 16 << 20;
const NAME_BYTES_MAX: usize = 128;
/// The most bytes in the value of a label, which is the length of the longest path.
const VALUE_BYTES_MAX: usize = 4096;

#[derive(Default)]
pub(crate) struct Samples {
    list: Vec<(Labels, f64)>,
    seen: HashSet<Labels, RandomState>,
    /// These two include duplicates, so that they also limit the work.
    offered: usize,
    bytes: usize,
    /// Whether the current group has found anything, and whether a limit cost it samples.
    has_data: bool,
    is_cut: bool,
    cut_groups: Vec<&'static str>,
    troubles: Vec<String>,
}

impl Samples {
    /// Has room for the samples of a small host.
    pub(crate) fn new() -> Samples {
        let seen = HashSet::with_capacity_and_hasher(USUAL_SAMPLES, RandomState::default());
        Samples { list: Vec::with_capacity(USUAL_SAMPLES), seen, ..Samples::default() }
    }

    /// Adds a sample of the metric `node_NAME`, if there is a value. Of samples with equal labels the first counts.
    pub(crate) fn add(&mut self, name: &str, labels: &[(&str, &str)], value: impl Into<Option<f64>>) {
        let Some(value) = value.into().filter(|value| value.is_finite()) else { return };
        if name.len() > NAME_BYTES_MAX
            || !name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_')
        {
            return;
        }
        self.has_data = true;
        let is_too_long = labels.iter().any(|(_, value)| value.len() > VALUE_BYTES_MAX);
        if is_too_long || self.offered >= SAMPLES_MAX || self.bytes >= BYTES_MAX {
            self.is_cut = true;
            return;
        }
        let name = ["node_", name].concat();
        let labels = Labels::new([(NAME, name.as_str())].into_iter().chain(labels.iter().copied()));
        self.offered += 1;
        self.bytes += labels.packed().len();
        if self.seen.insert(labels.clone()) {
            self.list.push((labels, value));
        }
    }

    /// Lets `parse` add the samples of a group, and adds whether that succeeded.
    pub(crate) fn group(&mut self, name: &'static str, parse: impl FnOnce(&mut Samples)) {
        (self.has_data, self.is_cut) = (false, false);
        parse(self);
        if self.is_cut {
            self.cut_groups.push(name);
        }
        let labels = Labels::new([(NAME, "node_scrape_collector_success"), ("collector", name)]);
        self.list.push((labels, f64::from(self.has_data && !self.is_cut)));
    }

    pub(crate) fn trouble(&mut self, text: String) {
        self.troubles.push(text);
    }

    pub(crate) fn finish(mut self) -> Reading {
        if !self.cut_groups.is_empty() {
            self.troubles.push(format!(
                "series of {} are left out: a reading has at most {SAMPLES_MAX} series, {} MiB of labels, and \
                 {VALUE_BYTES_MAX} bytes in a label",
                self.cut_groups.join(", "),
                BYTES_MAX >> 20,
            ));
        }
        let trouble = (!self.troubles.is_empty()).then(|| self.troubles.join("; "));
        Reading { samples: self.list, trouble }
    }
}
