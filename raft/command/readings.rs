//! The parts of commands that carry samples, and the results of readings.

use serde::{Deserialize, Serialize};

use super::SampleRow;
use rscaler_model::{CheckOutput, FailureKind, Name, SeriesKey, Timestamp, level, stored};

/// Samples from one source, at most [`SampleBatch::ROWS_MAX`].
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct SampleBatch {
    /// Where the samples come from.
    pub source: SampleSource,
    /// Keys of series that may not exist yet; rows refer to them by [`super::RowSeries::New`].
    pub keys: Vec<SeriesKey>,
    /// One row for each sample. A batch may mix rows of different series.
    #[serde(with = "rscaler_series::encoding::rows")]
    pub rows: Vec<SampleRow>,
}

impl SampleBatch {
    /// One command may contain at most this many samples.
    pub const ROWS_MAX: usize = 2048;
    /// Proposers add no further keys to a command once their texts have this many bytes.
    pub const KEY_BYTES_MAX: usize = 512 << 10;
}

/// Where samples come from.
#[stored(variants = 2, fields = 2)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub enum SampleSource {
    /// The peer that collects a node. Its samples are refused if the node has been assigned again since then.
    Collector {
        /// The node on which the samples were measured.
        node: Name,
        /// The [`rscaler_model::Assignment::epoch`] under which the peer collected them.
        epoch: u64,
    },
    /// A client that pushes samples, or a peer that reads a counter for a whole cluster.
    Push,
    /// An agent that sends the samples that it has buffered, in any order.
    #[since(level::LIVE_SERIES)]
    Backlog,
}

/// The sample value that marks a series without labels as unreadable. It ends the series like a stale marker. Triggers are not
/// notified, because a failed reading is not a recovery.
pub const UNMEASURED: f64 = f64::from_bits(0x7ff0_0000_0000_0003);

/// Results of one node's readings since the last batch.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct CheckBatch {
    /// The node on which the counters were read.
    pub node: Name,
    /// The [`rscaler_model::Assignment::epoch`] under which the peer read them.
    pub epoch: u64,
    /// The reports, at most one for each counter.
    pub reports: Vec<CheckReport>,
}

/// The result of reading a counter. It is sent at once if readings begin to fail, succeed again or fail in another way.
/// Other changes, such as the script's output, are reported every few seconds at most.
#[stored(fields = 5)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct CheckReport {
    /// The counter that was read on the batch's node.
    pub counter: Name,
    /// When the reading was due.
    pub at: Timestamp,
    /// Why the reading failed, or what was wrong with a part of the output. At most 512 bytes of the text are kept.
    pub failure: Option<(FailureKind, String)>,
    /// Failed readings since the last report, including this one.
    pub failures: u32,
    /// The script's output. `None` keeps the output that was reported last.
    pub output: Option<CheckOutput>,
    /// What else the reading has found.
    #[since(rscaler_model::level::READING_FACTS)]
    pub facts: rscaler_model::CheckFacts,
}

/// The readings that a peer has taken on many hosts. They share one log entry, because an entry for each host would cost far more
/// than its samples do.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub struct Collected {
    /// One batch for each node, with at most [`SampleBatch::ROWS_MAX`] rows in all.
    pub samples: Vec<SampleBatch>,
    /// One batch for each node, with at most [`Collected::REPORTS_MAX`] reports in all.
    pub checks: Vec<CheckBatch>,
}

impl Collected {
    /// One command may contain at most this many check reports.
    pub const REPORTS_MAX: usize = 256;
}
