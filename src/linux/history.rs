//! The state that is carried from one reading of a host to the next. A peer that takes the host over restores it from the stored
//! series.

use std::collections::BTreeMap;
use std::time::Duration;

use rscaler_labels::Labels;

use crate::filesystem::Mounts;
use crate::logs::{self, Logs};
use crate::units::required::HAS_RUN;
use crate::units::{self, Units};
use crate::usage::{self, Usage};

/// What a counter remembers of its earlier readings of one host. It decides what the next script asks for.
#[derive(Default, Debug)]
pub struct History {
    pub(crate) units: Units,
    pub(crate) usage: Usage,
    pub(crate) logs: Logs,
    pub(crate) mounts: Mounts,
}

/// A series that the counter has stored for the host.
#[derive(Clone, Debug)]
pub struct StoredSeries {
    /// The labels of the series, which may include the labels of the target.
    pub labels: Labels,
    /// Whether the last reading included this series.
    pub is_live: bool,
    /// The last samples of the series as pairs of time in ms and value, the newest last. Stale markers are left out.
    pub samples: Vec<(i64, f64)>,
}

/// What [`History::restored`] needs of the series of a metric.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Needed {
    /// Only the time of its last sample is needed, not the value.
    Time,
    /// The last sample of the series is needed, even if the series has ended.
    Sample,
    /// The last few samples are needed, because a reading may be stored only in part.
    Samples,
}

impl History {
    /// Returns how much of a metric's series is needed to restore the history, or `None` if nothing is.
    pub fn needs(metric: &str) -> Option<Needed> {
        match metric.strip_prefix("node_")? {
            usage::PROGRAM_CPU | usage::PROGRAM_MEMORY => Some(Needed::Time),
            usage::CGROUP_CPU | units::PROBLEM | units::STATE | HAS_RUN => Some(Needed::Sample),
            logs::MATCHES | logs::POSITION => Some(Needed::Samples),
            _ => None,
        }
    }

    /// Notes the host's current labels, which mark the units that were removed on purpose.
    pub fn note_labels(&mut self, labels: &BTreeMap<String, String>) {
        self.units.required.note_labels(labels);
    }

    /// Notes how long the last script took on the host.
    pub fn note_duration(&mut self, duration: Duration) {
        self.mounts.note_duration(duration);
    }

    /// Rebuilds the history from the stored series, so that the next reading continues from them.
    pub fn restored(stored: &[StoredSeries], now_ms: i64) -> History {
        History {
            units: Units::restored(stored, now_ms),
            usage: Usage::restored(stored, now_ms),
            logs: Logs::restored(stored),
            mounts: Mounts::default(),
        }
    }
}

impl StoredSeries {
    /// Returns whether the series belongs to the metric `node_NAME`.
    pub(crate) fn is(&self, name: &str) -> bool {
        self.labels.name().strip_prefix("node_") == Some(name)
    }
}

pub(crate) const MINUTE_MS: i64 = 60_000;
