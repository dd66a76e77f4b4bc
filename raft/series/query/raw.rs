//! Reads the samples and rollups of single series, for queries that are evaluated elsewhere.

use super::execute::{Sink, read_into};
use super::plan::{Source, What};
use crate::block::open;
use crate::encoding::columns::decode_with_edges;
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
        let from = from.max(self.raw_since());
        let Some(series) = self.series(id).filter(|series| from <= to && series.last >= from) else {
            return false;
        };
        series.head.count() > 0 && series.head.first() <= to
            || series.blocks.first(Resolution::Raw).is_some_and(|block| block.start <= to)
            || self.sealing.get(&id).into_iter().flatten().any(|(sealed, _)| sealed.id.start <= to)
    }

    /// Whether a series may have samples or rollups in `from..=to`.
    #[doc(hidden)]
    pub fn may_have_samples(&self, id: SeriesId, from: i64, to: i64) -> bool {
        let is_rolled_up = |series: &crate::record::Series| {
            let from = from.max(self.kept_since());
            let begins_in_time = |it| series.blocks.first(it).is_some_and(|block| block.start <= to);
            from <= to && series.last >= from && Resolution::ALL.into_iter().any(begins_in_time)
        };
        self.may_have_raw(id, from, to)
            || from < self.raw_since() && self.series(id).is_some_and(is_rolled_up)
    }

    /// Like [`SeriesStore::plan_raw`], unless `from` is before the raw samples. Then it plans the finest rollups for that time,
    /// and those of up to `width_ms` wherever there are some.
    #[doc(hidden)]
    pub fn plan_with_rollups(&self, id: SeriesId, from: i64, to: i64, width_ms: i64) -> RawPlan {
        let Some(series) = self.series(id).filter(|_| from < self.raw_since()) else {
            return self.plan_raw(id, from, to);
        };
        let fitting = Resolution::ALL.into_iter().rfind(|it| it.width_ms() <= width_ms);
        // The rollup in which `from` lies begins earlier.
        let range = (Resolution::Hour.cut(from.max(0)), to.saturating_add(1));
        let mut sources = self.sources(id, series, range, fitting.unwrap_or(Resolution::Raw), &mut 0);
        // Without rollups, peers delete expired blocks at their own pace.
        let raw_from = if self.rolls_up(id) { from } else { self.raw_since() };
        for source in sources.iter_mut().filter(|source| !source.what.is_rolled_up()) {
            source.from = source.from.max(raw_from);
        }
        RawPlan(sources)
    }

    /// Plans to read the raw samples of a series in `from..=to`. Copies its head, which takes about 1 µs.
    pub fn plan_raw(&self, id: SeriesId, from: i64, to: i64) -> RawPlan {
        let Some(series) = self.series(id) else { return RawPlan::default() };
        // Peers delete expired blocks at their own pace, and must answer the same meanwhile.
        let (from, to) = (from.max(self.raw_since()), to.saturating_add(1));
        let blocks = series.blocks.of(Resolution::Raw).filter(|it| it.start < to && it.end >= from);
        let mut parts: Vec<_> = blocks.map(|it| (What::Block(it.id(id, Resolution::Raw)), it.end)).collect();
        let sealing = self.sealing.get(&id).into_iter().flatten().map(|(sealed, _)| sealed);
        let sealing = sealing.filter(|it| it.id.start < to && it.end >= from);
        parts.extend(sealing.map(|it| (What::Sealed(it.clone()), it.end)));
        // Blocks may be stored out of order, so a head without a block may be between blocks.
        parts.sort_by_key(|(what, _)| what.start());
        if series.head.count() > 0 && series.head.first() < to && series.last >= from {
            parts.push((What::Head(series.head.clone()), series.last));
        }
        // Blocks may overlap, and each sample is to be read once.
        let mut next = from;
        let source = |(what, end): (What, i64)| {
            let from = next;
            next = next.max(end + 1);
            Source { what, from, to }
        };
        RawPlan(parts.into_iter().map(source).collect())
    }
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
        read_into(&self.0[self.rolled_up()..], blocks, scratch, &mut Columns { times, values })
    }

    /// Passes on the rollups, which come before the raw samples, in their order. Each comes with its edges and its width in ms.
    ///
    /// # Errors
    /// Those of [`crate::execute`].
    #[doc(hidden)]
    pub fn read_rollups(
        &self,
        blocks: &dyn BlockSource,
        take: &mut dyn FnMut(Rollup, Option<Edges>, i64),
    ) -> Result<(), Error> {
        for Source { what, from, to } in &self.0[..self.rolled_up()] {
            let What::Block(id) = what else { continue };
            let bytes = blocks.get(id)?.ok_or(Error::Gone(*id))?;
            let (rollups, edges) =
                decode_with_edges(&open(*id, &bytes)?).map_err(|bad| Error::corrupt(id, bad.0))?;
            let within =
                rollups.into_iter().zip(edges).filter(|(rollup, _)| (*from..*to).contains(&rollup.start));
            within.for_each(|(rollup, edges)| take(rollup, edges, id.resolution.width_ms()));
        }
        Ok(())
    }

    /// How many of the sources are rollups.
    fn rolled_up(&self) -> usize {
        self.0.partition_point(|source| source.what.is_rolled_up())
    }
}

struct Columns<'a> {
    times: &'a mut Vec<i64>,
    values: &'a mut Vec<f64>,
}

impl Sink for Columns<'_> {
    fn steady(&mut self, first: i64, step: i64, values: &[f64]) {
        self.times.extend((0..values.len() as i64).map(|i| first + step * i));
        self.values.extend_from_slice(values);
    }

    fn each(&mut self, times: &[i64], values: &[f64]) {
        self.times.extend_from_slice(times);
        self.values.extend_from_slice(values);
    }

    // It gets only raw blocks.
    fn rollups(&mut self, _: &[Rollup], _: i64) {}
}
