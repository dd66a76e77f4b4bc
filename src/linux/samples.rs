//! Gathers the samples of a reading, within limits and without duplicates.

use std::collections::HashSet;

use foldhash::fast::RandomState;
use rscaler_labels::{Labels, Metadata, NAME};

use crate::Reading;
use crate::exclusions::Exclusions;
use crate::processes::Process;

/// Limit (Counters): The number of series in one reading of a `linux` counter. Further series are left out, and the check warns of
/// that.
///
/// The samples for the success of each group are not counted.
pub(crate) const SAMPLES_MAX: usize = 90_000;
const USUAL_SAMPLES: usize = 224;
/// A sample with no more labels than this needs only one allocation.
const USUAL_LABELS: usize = 4;
const PREFIX: &str = "node_";
/// The labels of all samples together may have at most this many bytes.
const BYTES_MAX: usize = 16 << 20;
const NAME_BYTES_MAX: usize = 128;
/// The value of a label may have at most this many bytes, which is the length of the longest path.
const VALUE_BYTES_MAX: usize = 4096;

pub(crate) struct Samples<'a> {
    pub(crate) exclusions: &'a Exclusions,
    /// Caches whether the last device is excluded, because the samples of a device follow each other.
    device: (String, bool),
    pub(crate) metadata: Vec<Metadata>,
    pub(crate) processes: Vec<Process>,
    list: Vec<(Labels, f64)>,
    /// The name and the packed labels of the last sample.
    metric: String,
    buffer: String,
    seen: HashSet<Labels, RandomState>,
    /// How many samples and label bytes were added. Both include duplicates, so that their limits also bound the work.
    offered: usize,
    bytes: usize,
    /// Whether the current group has found anything. The next field says whether a limit has dropped some of its samples.
    has_data: bool,
    is_cut: bool,
    cut_groups: Vec<&'static str>,
    warnings: Vec<String>,
}

impl<'a> Samples<'a> {
    /// Creates an empty collection, with capacity for the samples of a small host.
    pub(crate) fn new(exclusions: &'a Exclusions) -> Samples<'a> {
        Samples {
            exclusions,
            device: Default::default(),
            metadata: Vec::new(),
            processes: Vec::new(),
            list: Vec::with_capacity(USUAL_SAMPLES),
            metric: PREFIX.to_string(),
            buffer: String::new(),
            seen: HashSet::with_capacity_and_hasher(USUAL_SAMPLES, RandomState::default()),
            offered: 0,
            bytes: 0,
            has_data: false,
            is_cut: false,
            cut_groups: Vec::new(),
            warnings: Vec::new(),
        }
    }

    /// Adds a sample of the metric `node_NAME`, if there is a value. If several samples have the same labels, the first one is kept.
    pub(crate) fn add(&mut self, name: &str, labels: &[(&str, &str)], value: impl Into<Option<f64>>) {
        let Some(value) = value.into().filter(|value| value.is_finite()) else { return };
        if name.len() > NAME_BYTES_MAX
            || !name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_')
        {
            return;
        }
        self.has_data = true;
        if let [("device", device), ..] = labels
            && !name.starts_with("filesystem_")
            && self.is_excluded(device)
        {
            return;
        }
        if labels.iter().any(|(_, value)| value.len() > VALUE_BYTES_MAX) || self.is_full() {
            self.is_cut = true;
            return;
        }
        let labels = self.labels_of(name, labels);
        self.add_series(labels, value);
    }

    fn labels_of(&mut self, name: &str, labels: &[(&str, &str)]) -> Labels {
        self.metric.truncate(PREFIX.len());
        self.metric.push_str(name);
        let metric = (NAME, self.metric.as_str());
        let mut few = [metric; 1 + USUAL_LABELS];
        match few.get_mut(..=labels.len()) {
            Some(pairs) => {
                pairs[1..].copy_from_slice(labels);
                Labels::with_buffer(pairs, &mut self.buffer)
            }
            None => Labels::new([metric].into_iter().chain(labels.iter().copied())),
        }
    }

    fn is_excluded(&mut self, device: &str) -> bool {
        if self.device.0 != device {
            device.clone_into(&mut self.device.0);
            self.device.1 = self.exclusions.has_device(device);
        }
        self.device.1
    }

    fn is_full(&self) -> bool {
        self.offered >= SAMPLES_MAX || self.bytes >= BYTES_MAX
    }

    /// Adds a sample of any metric.
    pub(crate) fn add_series(&mut self, labels: Labels, value: f64) {
        self.has_data = true;
        if self.is_full() {
            self.is_cut = true;
            return;
        }
        self.offered += 1;
        self.bytes += labels.packed().len();
        if self.seen.insert(labels.clone()) {
            self.list.push((labels, value));
        }
    }

    /// Calls `parse` to add the samples of a group, and then adds a sample that says whether the group succeeded.
    pub(crate) fn group(&mut self, name: &'static str, parse: impl FnOnce(&mut Samples<'_>)) {
        (self.has_data, self.is_cut) = (false, false);
        parse(self);
        if self.is_cut {
            self.cut_groups.push(name);
        }
        let labels = self.labels_of("scrape_collector_success", &[("collector", name)]);
        self.list.push((labels, f64::from(self.has_data && !self.is_cut)));
    }

    /// Marks the current group as failed, although it has added some samples.
    pub(crate) fn fail_group(&mut self) {
        self.has_data = false;
    }

    pub(crate) fn warn(&mut self, text: String) {
        self.warnings.push(text);
    }

    pub(crate) fn finish(mut self) -> Reading {
        if !self.cut_groups.is_empty() {
            self.warnings.push(format!(
                "series of {} are left out: a reading has at most {SAMPLES_MAX} series, {} MiB of labels, and \
                 {VALUE_BYTES_MAX} bytes in a label",
                self.cut_groups.join(", "),
                BYTES_MAX >> 20,
            ));
        }
        let warning = (!self.warnings.is_empty()).then(|| self.warnings.join("; "));
        Reading {
            samples: self.list,
            warning,
            metadata: self.metadata,
            positions: Vec::new(),
            processes: self.processes,
        }
    }
}
