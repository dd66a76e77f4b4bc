//! Reads the samples of selected series.

use std::collections::{HashMap, VecDeque};

use foldhash::fast::RandomState;
use rscaler_handle::Handle;
use rscaler_labels::{Labels, STALE, is_stale};
use rscaler_model::SeriesId;
use rscaler_promql::{Samples, SeriesSet, StorageError};
use rscaler_series::{Error, RawPlan};
use rscaler_state::State;

use crate::rollups;

/// The reads of at most this many series are planned each time the state is locked.
const PLANNED_AT_ONCE: usize = 256;
/// Limits how often the read of a series is planned again, if its blocks were merged before they could be read.
const PLANS_MAX: usize = 5;

/// A stored series.
#[derive(Clone, Copy)]
pub(crate) struct Part {
    pub(crate) id: SeriesId,
    /// The time at which the series ended, if it has ended without a stale marker.
    pub(crate) ended_ms: Option<i64>,
    /// How much longer than the usual lookback the latest sample of the series stays valid.
    pub(crate) longer_ms: i64,
}

pub(crate) struct Selected<'a> {
    handle: &'a Handle,
    from_ms: i64,
    to_ms: i64,
    /// Rollups of up to this width may be returned in place of raw samples.
    rollup_ms: i64,
    labels: Vec<Labels>,
    /// For each entry of `labels`, the first stored series with those labels.
    parts: Vec<Part>,
    /// The other stored series with the same labels, by index. They come from a new node with an old name, or from another counter.
    more_parts: HashMap<usize, Vec<Part>, RandomState>,
    /// The read plans for the next series, each with the index of its series.
    planned: VecDeque<(usize, RawPlan)>,
    scratch: Vec<u8>,
}

impl<'a> Selected<'a> {
    pub(crate) fn new(
        handle: &'a Handle,
        found: Vec<(Labels, Part)>,
        from_ms: i64,
        to_ms: i64,
    ) -> Selected<'a> {
        let mut indexes = HashMap::with_capacity_and_hasher(found.len(), RandomState::default());
        let mut labels = Vec::with_capacity(found.len());
        let mut parts = Vec::with_capacity(found.len());
        let mut more_parts: HashMap<usize, Vec<Part>, RandomState> = HashMap::default();
        for (own, part) in &found {
            let index = *indexes.entry(own).or_insert(labels.len());
            if index == labels.len() {
                labels.push(own.clone());
                parts.push(*part);
            } else {
                more_parts.entry(index).or_default().push(*part);
            }
        }
        Selected {
            handle,
            from_ms,
            to_ms,
            rollup_ms: 0,
            labels,
            parts,
            more_parts,
            planned: VecDeque::new(),
            scratch: Vec::new(),
        }
    }

    fn plan_part(&self, state: &State, part: Part) -> RawPlan {
        state.series().plan_with_rollups(
            part.id,
            self.from_ms.saturating_sub(part.longer_ms),
            self.to_ms,
            self.rollup_ms,
        )
    }

    fn plan(&mut self, index: usize) -> Option<RawPlan> {
        while self.planned.pop_front_if(|(planned, _)| *planned < index).is_some() {}
        if self.planned.front().is_none_or(|(planned, _)| *planned != index) {
            let next = self.parts.iter().enumerate().skip(index).take(PLANNED_AT_ONCE);
            self.planned =
                self.handle.read(|state| next.map(|(at, part)| (at, self.plan_part(state, *part))).collect());
        }
        self.planned.pop_front().map(|(_, plan)| plan)
    }

    fn read_part(
        &mut self,
        part: Part,
        mut plan: Option<RawPlan>,
        out: &mut Samples,
    ) -> Result<(), StorageError> {
        for _ in 0..PLANS_MAX {
            let plan = match plan.take() {
                Some(plan) => plan,
                None => self.handle.read(|state| self.plan_part(state, part)),
            };
            match rollups::read(&plan, &**self.handle.blocks(), &mut self.scratch, out) {
                Ok(()) => {
                    let last = out.times.last().or(out.rollups.last().map(|rollup| &rollup.last_ms));
                    let end = part.ended_ms.zip(last).map(|(ended, last)| ended.max(last + 1));
                    if let Some(end) = end.filter(|end| *end <= self.to_ms) {
                        out.times.push(end);
                        out.values.push(STALE);
                    }
                    return Ok(());
                }
                Err(Error::Gone(_)) => {}
                Err(error) => {
                    tracing::error!(
                        error = &error as &dyn std::error::Error,
                        "could not read stored samples"
                    );
                    let why = "this peer can't read some stored samples: try again, or ask another peer";
                    return Err(StorageError::Failed(why.to_string()));
                }
            }
        }
        Err(StorageError::Failed("the samples are being reorganised: try again".to_string()))
    }
}

impl SeriesSet for Selected<'_> {
    fn labels(&self) -> &[Labels] {
        &self.labels
    }

    fn read(&mut self, index: usize, out: &mut Samples) -> Result<(), StorageError> {
        let plan = self.plan(index);
        self.read_part(self.parts[index], plan, out)?;
        let Some(more_parts) = self.more_parts.get(&index).cloned() else { return Ok(()) };
        let mut all = points(out);
        let mut all_rollups = std::mem::take(&mut out.rollups);
        for part in more_parts {
            self.read_part(part, None, out)?;
            all.append(&mut points(out));
            all_rollups.append(&mut out.rollups);
        }
        // If two points have the same timestamp, keep the value and drop the stale marker of the other series.
        all.sort_by_key(|(time, value)| (*time, is_stale(*value)));
        all.dedup_by_key(|(time, _)| *time);
        out.rollups = rollups::interleave(all_rollups, &mut all);
        (out.times, out.values) = all.into_iter().unzip();
        Ok(())
    }

    fn accept_rollups(&mut self, width_ms: i64) {
        self.rollup_ms = width_ms;
    }

    fn longer_lookback_ms(&self, index: usize) -> i64 {
        let more_parts = self.more_parts.get(&index).into_iter().flatten();
        more_parts.map(|part| part.longer_ms).fold(self.parts[index].longer_ms, i64::max)
    }
}

fn points(samples: &Samples) -> Vec<(i64, f64)> {
    samples.times.iter().copied().zip(samples.values.iter().copied()).collect()
}
