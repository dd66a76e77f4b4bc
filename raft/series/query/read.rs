//! Reads the samples and rollups of single series. Both PromQL and [`super::execute`] read their data through this module.

use super::plan::{Source, What};
use crate::block::open;
use crate::encoding::columns::{decode_rollups, decode_samples, visit_minima, visit_with_edges};
use crate::encoding::unpack::{Take, Times};
use crate::rollup::Rollup;
use crate::store::SeriesStore;
use crate::{BlockSource, Edges, Error, Resolution, SeriesId};

/// The blocks and heads with the samples of one series in a time range. Can be read without the store.
#[derive(Debug, Default)]
pub struct RawPlan(Vec<Source>);

impl SeriesStore {
    /// The time in ms from which on raw samples are kept.
    pub fn raw_since(&self) -> i64 {
        self.floors.of(Resolution::Raw)
    }

    /// Whether a series may have raw samples in `from..=to`.
    pub fn may_have_raw(&self, id: SeriesId, from: i64, to: i64) -> bool {
        self.holds_raw(id, from.max(self.raw_since()), to)
    }

    /// Like [`SeriesStore::may_have_raw`], but includes samples whose retention is over.
    fn holds_raw(&self, id: SeriesId, from: i64, to: i64) -> bool {
        let Some(series) = self.series(id).filter(|series| from <= to && series.last >= from) else {
            return false;
        };
        series.head.count() > 0 && series.head.first() <= to
            || series.blocks.first(Resolution::Raw).is_some_and(|block| block.start <= to)
            || self.sealing.get(&id).into_iter().flatten().any(|(sealed, _)| sealed.id.start <= to)
    }

    /// Whether a series may have samples or rollups in `from..=to`.
    pub fn may_have_samples(&self, id: SeriesId, from: i64, to: i64) -> bool {
        if self.may_have_raw(id, from, to) {
            return true;
        }
        if from >= self.raw_since() {
            return false;
        }
        let kept_from = from.max(self.kept_since());
        // Expired samples also count, because they are read instead of their rollups until the rollups exist. Making the rollups needs a
        // sealed head and a checkpoint.
        self.may_have_blocks(id, kept_from, to) || self.holds_raw(id, kept_from, to) && self.rolls_up(id)
    }

    /// Whether a series may have blocks of any resolution in `from..=to`.
    fn may_have_blocks(&self, id: SeriesId, from: i64, to: i64) -> bool {
        let Some(series) = self.series(id) else { return false };
        let mut first_blocks =
            Resolution::ALL.into_iter().filter_map(|resolution| series.blocks.first(resolution));
        from <= to && series.last >= from && first_blocks.any(|block| block.start <= to)
    }

    /// Works like [`SeriesStore::plan_raw`] if raw samples are kept at `from`. Otherwise it plans rollups of up to `width_ms` wherever the
    /// series has them, and the finest data that is kept for the other times.
    pub fn plan_with_rollups(&self, id: SeriesId, from: i64, to: i64, width_ms: i64) -> RawPlan {
        if from < self.raw_since() {
            plan_coarsest(self, id, from, to, width_ms)
        } else {
            self.plan_raw(id, from, to)
        }
    }

    /// Plans to read the raw samples of a series in `from..=to`. Copies its head, which takes about 1 µs.
    pub fn plan_raw(&self, id: SeriesId, from: i64, to: i64) -> RawPlan {
        let Some(series) = self.series(id) else { return RawPlan::default() };
        // Leaves out expired samples even if they are still stored. Peers delete them at their own pace, and must give the
        // same answer meanwhile.
        let from = from.max(self.raw_since());
        let to = to.saturating_add(1);
        let blocks = series.blocks.of(Resolution::Raw).filter(|block| block.start < to && block.end >= from);
        let mut parts: Vec<_> =
            blocks.map(|block| (What::Block(block.id(id, Resolution::Raw)), block.end)).collect();
        let sealing = self.sealing.get(&id).into_iter().flatten().map(|(sealed, _)| sealed);
        let sealing = sealing.filter(|block| block.id.start < to && block.end >= from);
        parts.extend(sealing.map(|block| (What::Sealed(block.clone()), block.end)));
        // Sorts the parts by time. Blocks may be stored out of order, so a head without a block may be between blocks.
        parts.sort_by_key(|(what, _)| what.start());
        if series.head.count() > 0 && series.head.first() < to && series.last >= from {
            parts.push((What::Head(series.head.clone()), series.last));
        }
        // Each part is read only after the end of the earlier ones, because blocks may overlap.
        let mut next = from;
        let mut sources = Vec::with_capacity(parts.len());
        for (what, end) in parts {
            sources.push(Source { what, from: next, to });
            next = next.max(end + 1);
        }
        RawPlan(sources)
    }
}

/// Plans the rollups of up to `width_ms` wherever a series has some in `from..=to`, even if their samples are still kept. For other
/// times it plans the finest data.
pub fn plan_coarsest(store: &SeriesStore, id: SeriesId, from: i64, to: i64, width_ms: i64) -> RawPlan {
    let Some(series) = store.series(id) else { return RawPlan::default() };
    let fitting = Resolution::ALL.into_iter().rfind(|resolution| resolution.width_ms() <= width_ms);
    // Extends the range to a full hour, because the rollup that contains `from` begins earlier.
    let range = (Resolution::Hour.cut(from.max(0)), to.saturating_add(1));
    let mut sources = store.sources(id, series, range, fitting.unwrap_or(Resolution::Raw), &mut 0);
    // If the series has no rollups, its expired samples are left out, because peers delete them at their own pace.
    let raw_from = if store.rolls_up(id) { from } else { from.max(store.raw_since()) };
    for source in sources.iter_mut().filter(|source| !source.what.is_rolled_up()) {
        source.from = source.from.max(raw_from);
    }
    RawPlan(sources)
}

/// Passes on the start and the minimum of each rollup of a plan, in their order. This takes a fraction of the time of
/// [`RawPlan::read_rollups`].
///
/// # Errors
/// Those of [`crate::execute`].
pub fn read_minima(
    plan: &RawPlan,
    blocks: &dyn BlockSource,
    take: &mut dyn FnMut(i64, f64),
) -> Result<(), Error> {
    for source in &plan.0[..plan.rolled_up()] {
        let What::Block(id) = &source.what else { continue };
        let bytes = blocks.get(id)?.ok_or(Error::Gone(*id))?;
        let visited = visit_minima(&open(*id, &bytes)?, &mut |start, min| {
            if source.contains(start) {
                take(start, min);
            }
        });
        visited.map_err(|bad| Error::corrupt(id, bad.0))?;
    }
    Ok(())
}

impl RawPlan {
    /// Appends the raw samples, ordered by time. `scratch` is a buffer that can be used again.
    ///
    /// # Errors
    /// Those of [`crate::execute`].
    pub fn read(
        &self,
        blocks: &dyn BlockSource,
        scratch: &mut Vec<u8>,
        times: &mut Vec<i64>,
        values: &mut Vec<f64>,
    ) -> Result<(), Error> {
        let mut sources = self.0[self.rolled_up()..].iter();
        sources.try_for_each(|source| source.read_samples(blocks, scratch, times, values).map(drop))
    }

    /// Passes on the rollups, which come before the raw samples, in their order. Each comes with its edges and its width in ms.
    ///
    /// # Errors
    /// Those of [`crate::execute`].
    pub fn read_rollups(
        &self,
        blocks: &dyn BlockSource,
        take: &mut impl FnMut(Rollup, Option<Edges>, i64),
    ) -> Result<(), Error> {
        self.0[..self.rolled_up()]
            .iter()
            .try_for_each(|source| source.read_rollups(blocks, true, take).map(drop))
    }

    /// How many of the sources are rollups.
    fn rolled_up(&self) -> usize {
        self.0.partition_point(|source| source.what.is_rolled_up())
    }
}

impl Source {
    fn contains(&self, time: i64) -> bool {
        (self.from..self.to).contains(&time)
    }

    /// Appends the raw samples of this source. Returns how many were decoded.
    pub(super) fn read_samples(
        &self,
        blocks: &dyn BlockSource,
        scratch: &mut Vec<u8>,
        times: &mut Vec<i64>,
        values: &mut Vec<f64>,
    ) -> Result<u64, Error> {
        let mut within = Within { from: self.from, to: self.to, times, values, decoded: 0 };
        match &self.what {
            What::Block(id) => {
                let bytes = blocks.get(id)?.ok_or(Error::Gone(*id))?;
                let decoded = decode_samples(&open(*id, &bytes)?, scratch, &mut within);
                decoded.map_err(|bad| Error::corrupt(id, bad.0))?;
            }
            What::Sealed(sealed) => {
                let unpacked = sealed.packed.unpack(scratch, &mut within);
                unpacked.map_err(|bad| Error::corrupt(sealed.id, bad.0))?;
            }
            What::Head(head) => head.unpack(scratch, &mut within),
        }
        Ok(within.decoded)
    }

    /// Passes each rollup of this source to the callback, with its width in ms. Returns how many were decoded. Edges are decoded only if
    /// `wants_edges` is true, because decoding them doubles the time.
    pub(super) fn read_rollups(
        &self,
        blocks: &dyn BlockSource,
        wants_edges: bool,
        take: &mut impl FnMut(Rollup, Option<Edges>, i64),
    ) -> Result<u64, Error> {
        let What::Block(id) = &self.what else { return Ok(0) };
        let bytes = blocks.get(id)?.ok_or(Error::Gone(*id))?;
        let opened = open(*id, &bytes)?;
        let width_ms = id.resolution.width_ms();
        let mut within = |rollup: &Rollup, edges| {
            if self.contains(rollup.start) {
                take(*rollup, edges, width_ms);
            }
        };
        let decoded = if wants_edges {
            visit_with_edges(&opened, within)
        } else {
            let mut rollups = Vec::new();
            decode_rollups(&opened, &mut rollups)
                .map(|()| rollups.iter().for_each(|rollup| within(rollup, None)))
        };
        decoded.map_err(|bad| Error::corrupt(id, bad.0))?;
        Ok(opened.meta.count.into())
    }
}

/// Keeps the samples that are in `from..to`.
struct Within<'a> {
    from: i64,
    to: i64,
    times: &'a mut Vec<i64>,
    values: &'a mut Vec<f64>,
    decoded: u64,
}

impl Take for Within<'_> {
    #[inline]
    fn take(&mut self, times: Times<'_>, values: &[f64]) {
        let kept = match times {
            Times::Steady { first, step } if step > 0 => {
                let count = values.len() as i64;
                let start = samples_before(self.from, first, step, count);
                let end = samples_before(self.to, first, step, count);
                let kept = start..end.max(start);
                self.times.extend(kept.clone().map(|position| first + step * position));
                kept.start as usize..kept.end as usize
            }
            Times::Steady { first, .. } => return self.take(Times::Each(&vec![first; values.len()]), values),
            Times::Each(times) => {
                let from = times.partition_point(|&time| time < self.from);
                let to = times.partition_point(|&time| time < self.to).max(from);
                self.times.extend_from_slice(&times[from..to]);
                from..to
            }
        };
        self.values.extend_from_slice(&values[kept]);
        self.decoded += values.len() as u64;
    }
}

/// How many of `count` samples are before `time`, if they begin at `first` and follow each other every `step` ms.
#[inline]
fn samples_before(time: i64, first: i64, step: i64, count: i64) -> i64 {
    let last = first.saturating_add(step.saturating_mul(count - 1));
    match time {
        time if time <= first => 0,
        time if time > last => count,
        time => (time - first - 1) / step + 1,
    }
}
