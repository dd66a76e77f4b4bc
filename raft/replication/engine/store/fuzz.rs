//! Fuzz targets for [`crate::testing::fuzz`]: data on disk and in received snapshots.

pub(crate) use super::checkpoint::fuzz_rows as checkpoint_rows;
pub(crate) use super::segments::fuzz_segments as segments;
pub(crate) use super::snapshot::fuzz_sections as snapshots;
pub(crate) use super::wal::fuzz_records as log_records;
