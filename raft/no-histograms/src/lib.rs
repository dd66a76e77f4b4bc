//! Switches off the statistics of raft-log, which has no setting for that.
//!
//! It records histograms that rscaler never reads. At its first use, the crate `base2histogram` fills 25 MB
//! of tables for scales that nobody asked for. This crate takes its place (`[patch]` in the workspace's
//! manifest), has the items that raft-log and openraft name, and records nothing. Delete it when
//! `base2histogram` builds only the scale that is used.

use std::fmt;
use std::marker::PhantomData;

#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub struct Histogram<T = ()>(PhantomData<T>);

impl<T> Histogram<T> {
    pub fn new() -> Self {
        Histogram(PhantomData)
    }

    pub fn record(&mut self, _value: u64) {}

    pub fn percentile_stats(&self) -> PercentileStats {
        PercentileStats::default()
    }
}

#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
pub struct PercentileStats {
    pub samples: u64,
    pub p0_1: u64,
    pub p1: u64,
    pub p5: u64,
    pub p10: u64,
    pub p50: u64,
    pub p90: u64,
    pub p99: u64,
    pub p99_9: u64,
}

impl fmt::Display for PercentileStats {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("not recorded")
    }
}
