//! Finds the series of hosts, and reads no more of their samples than necessary.

use std::collections::HashMap;
use std::ops::{ControlFlow, RangeInclusive};
use std::{panic, thread};

use rscaler_labels::Labels;
use rscaler_model::SeriesId;
use rscaler_promql::{Samples, StorageError};
use rscaler_series::{BlockSource, Error, RawPlan, plan_coarsest};

use super::HOUR_MS;
use super::hosts::Host;
use crate::read::Part;
use crate::select::Selection;
use crate::{Querier, rollups};

const SERIES_MAX: usize = 500_000;
/// Limits how often the read of a series is planned, if its blocks are merged before they can be read.
const PLANS_MAX: usize = 5;
const THREADS_MAX: usize = 4;
const HOSTS_PER_THREAD_MIN: usize = 100;

pub(super) struct Series {
    pub(super) labels: Labels,
    pub(super) part: Part,
}

/// The series of a selector, by their label `node`.
pub(super) struct ByHost(HashMap<String, Vec<Series>>);

impl ByHost {
    /// Finds the series that may have samples in `time`.
    pub(super) fn select(
        querier: &Querier,
        selector: &str,
        time: RangeInclusive<i64>,
    ) -> Result<ByHost, StorageError> {
        let matchers = rscaler_promql::parse_selector(selector).map_err(failed)?;
        let mut all = HashMap::<String, Vec<Series>>::new();
        let mut count = 0;
        Selection::new(querier, &matchers, *time.start(), *time.end()).of_latest().visit_all(
            &mut |found| {
                let labels = Labels::new(found.labels());
                let own = all.entry(labels.get("node").to_string()).or_default();
                own.push(Series { labels, part: found.part() });
                count += 1;
                if count > SERIES_MAX {
                    Err(StorageError::TooManySeries)
                } else {
                    Ok(ControlFlow::Continue(()))
                }
            },
        )?;
        Ok(ByHost(all))
    }

    /// A series without an owner may have the label `node`, too. It counts only if it also names the host's cluster.
    pub(super) fn of<'a>(&'a self, host: &Host) -> Vec<&'a Series> {
        self.0
            .get(host.name.as_str())
            .into_iter()
            .flatten()
            .filter(|series| names_cluster_of(series, host))
            .collect()
    }
}

fn names_cluster_of(series: &Series, host: &Host) -> bool {
    host.stays.iter().any(|stay| stay.cluster.as_str() == series.labels.get("cluster"))
}

pub(super) fn failed(error: impl ToString) -> StorageError {
    StorageError::Failed(error.to_string())
}

/// Calls `fill` for each host. Nearly all time goes to decoding samples, so several threads share a large fleet.
pub(super) fn for_each_host(
    querier: &Querier,
    hosts: &mut [Host],
    fill: &(dyn Fn(&mut Reader<'_>, &mut Host) -> Result<(), StorageError> + Sync),
) -> Result<(), StorageError> {
    let threads = thread::available_parallelism().map_or(1, usize::from).min(THREADS_MAX);
    let share = hosts.len().div_ceil(threads).max(HOSTS_PER_THREAD_MIN);
    thread::scope(|scope| {
        let mut workers = Vec::new();
        for some in hosts.chunks_mut(share) {
            let mut reader = Reader::new(querier);
            workers.push(scope.spawn(move || some.iter_mut().try_for_each(|host| fill(&mut reader, host))));
        }
        workers
            .into_iter()
            .try_for_each(|worker| worker.join().unwrap_or_else(|cause| panic::resume_unwind(cause)))
    })
}

type Decode = fn(&RawPlan, &dyn BlockSource, &mut Vec<u8>, &mut Samples) -> Result<(), Error>;

/// Reads one series after another into the same buffers.
pub(super) struct Reader<'a> {
    querier: &'a Querier,
    scratch: Vec<u8>,
    samples: Samples,
}

impl<'a> Reader<'a> {
    pub(super) fn new(querier: &'a Querier) -> Reader<'a> {
        Reader { querier, scratch: Vec::new(), samples: Samples::default() }
    }

    /// Reads rollups of up to `width_ms` where they exist, and the finest data elsewhere. Rollups may begin up to an hour before `time`.
    pub(super) fn read(
        &mut self,
        id: SeriesId,
        time: RangeInclusive<i64>,
        width_ms: i64,
    ) -> Result<&Samples, StorageError> {
        self.read_with(rollups::read, id, time, width_ms)
    }

    /// The coarsest data, with the minimum of each rollup as a sample.
    pub(super) fn minima(
        &mut self,
        id: SeriesId,
        time: RangeInclusive<i64>,
    ) -> Result<&Samples, StorageError> {
        self.read_with(rollups::read_as_minima, id, time, HOUR_MS)
    }

    fn read_with(
        &mut self,
        decode: Decode,
        id: SeriesId,
        time: RangeInclusive<i64>,
        width_ms: i64,
    ) -> Result<&Samples, StorageError> {
        let (from, to) = time.into_inner();
        for _ in 0..PLANS_MAX {
            let plan = self.querier.step(|state| plan_coarsest(state.series(), id, from, to, width_ms))?;
            match decode(&plan, &**self.querier.handle.blocks(), &mut self.scratch, &mut self.samples) {
                Ok(()) => return Ok(&self.samples),
                Err(Error::Gone(_)) => {}
                Err(error) => {
                    tracing::error!(
                        error = &error as &dyn std::error::Error,
                        "could not read stored samples"
                    );
                    return Err(failed(
                        "this peer can't read some stored samples: try again, or ask another peer",
                    ));
                }
            }
        }
        Err(failed("the samples are being reorganised: try again"))
    }
}
