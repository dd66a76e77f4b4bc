//! Plans a query: finds the blocks and heads that it has to read. This has to be quick, because the state is locked
//! meanwhile.

use std::sync::Arc;

use super::{Agg, Limits, Query, Selector};
use crate::head::Head;
use crate::record::{Sealed, Series};
use crate::store::{PREFETCHED, SeriesStore};
use crate::{BlockId, Error, Resolution, SeriesId, SeriesKey};

/// A block or head to read. Only its samples in `from..to` are used.
#[derive(Debug)]
pub(crate) struct Source {
    pub(super) what: What,
    pub(crate) from: i64,
    pub(crate) to: i64,
}

#[derive(Debug)]
pub(super) enum What {
    Block(BlockId),
    Sealed(Arc<Sealed>),
    Head(Head),
}

impl What {
    pub(super) fn start(&self) -> i64 {
        match self {
            Self::Block(id) => id.start,
            Self::Sealed(sealed) => sealed.id.start,
            Self::Head(head) => head.first(),
        }
    }

    pub(super) fn is_rolled_up(&self) -> bool {
        matches!(self, Self::Block(id) if id.resolution != Resolution::Raw)
    }
}

#[derive(Debug)]
pub(crate) struct SeriesPlan {
    /// The key of the series. It is `None` if all series are combined into one row.
    pub(crate) key: Option<Arc<SeriesKey>>,
    /// The blocks and heads to read, ordered by time.
    pub(crate) sources: Vec<Source>,
}

/// What a query reads: ids of blocks, and copies of data that is only in memory. Can be executed without the store.
#[derive(Debug)]
pub struct QueryPlan {
    pub(crate) from: i64,
    pub(crate) to: i64,
    /// The end of the range before it was extended to whole steps.
    pub(crate) asked_to: i64,
    pub(crate) step: Option<i64>,
    pub(crate) agg: Agg,
    pub(crate) across: Option<Agg>,
    pub(crate) limits: Limits,
    pub(crate) series: Vec<SeriesPlan>,
    /// The coarsest resolution that fits the query's step. Finer data is read for times that are not rolled up yet, and coarser
    /// data for times for which finer data is no longer kept.
    resolution: Resolution,
    samples: u64,
}

impl QueryPlan {
    /// The blocks that will be read, in order, so that the caller can prefetch them.
    pub fn blocks(&self) -> impl Iterator<Item = &BlockId> {
        self.series.iter().flat_map(|series| &series.sources).filter_map(|source| match &source.what {
            What::Block(id) => Some(id),
            What::Sealed(_) | What::Head(_) => None,
        })
    }

    /// The number of series that match.
    pub fn series(&self) -> usize {
        self.series.len()
    }
}

fn limit(limit: &'static str, max: u64, asked: u64, hint: &'static str) -> Result<(), Error> {
    if asked > max { Err(Error::Limit { limit, max, asked, hint }) } else { Ok(()) }
}

fn check_series_count(count: usize, limits: &Limits) -> Result<(), Error> {
    limit(
        "the number of series in a query",
        limits.series as u64,
        count as u64,
        "name the hosts or the instance, or ask for a shorter range if hosts come and go",
    )
}

impl SeriesStore {
    /// Plans a query. It copies nothing but the heads of the matching series, which takes about 1 µs each.
    ///
    /// # Errors
    /// [`Error::Invalid`] if the query is invalid, [`Error::Limit`] if it exceeds `limits`.
    pub fn plan(&self, query: &Query, limits: &Limits) -> Result<QueryPlan, Error> {
        let (from, to) = query.range()?;
        let ids = self.select(query, limits, from, to)?;
        if let Some(step) = query.step {
            let steps = ((to - from) / step) as u64;
            let points_of_rows = if query.across.is_none() {
                ids.iter().map(|id| self.points_max(*id, from, to, step)).fold(0, u64::saturating_add)
            } else {
                0
            };
            limit(
                "the number of points in an answer",
                limits.points as u64,
                points_of_rows.max(steps),
                "ask for a longer step, a shorter range or fewer series",
            )?;
        }
        let mut plan = QueryPlan {
            from,
            to,
            asked_to: query.to.min(to),
            step: query.step,
            agg: query.agg,
            across: query.across,
            limits: *limits,
            series: Vec::with_capacity(ids.len()),
            resolution: fitting(query),
            samples: 0,
        };
        for (position, &id) in ids.iter().enumerate() {
            if position % PREFETCHED == 0 {
                self.prefetch(ids[position..].iter().take(PREFETCHED).copied());
            }
            if let Some(series) = self.series(id) {
                let sources = self.sources(id, series, (from, to), plan.resolution, &mut plan.samples);
                let key =
                    if query.across.is_none() { self.final_key(id).map(|key| key.shown()) } else { None };
                plan.series.push(SeriesPlan { key, sources });
                limit(
                    "the number of samples that a query reads",
                    limits.samples,
                    plan.samples,
                    "ask for a shorter range or fewer series",
                )?;
            }
        }
        Ok(plan)
    }

    /// Returns the largest number of points that a series can have in `from..to`. A former node has points only in the steps in which it
    /// existed.
    fn points_max(&self, id: SeriesId, from: i64, to: i64, step: i64) -> u64 {
        let steps = ((to - from) / step) as u64;
        match self.span_if_former(id) {
            Some((first, last)) => steps.min(((last.min(to) - first.max(from)) / step + 2) as u64),
            None => steps,
        }
    }

    /// For the series of a former node, the times of its first and its last stored value.
    fn span_if_former(&self, id: SeriesId) -> Option<(i64, i64)> {
        if !self.is_former(id) {
            return None;
        }
        let series = self.series(id)?;
        // A rollup belongs to its start time, which may be before its first sample.
        let blocks = Resolution::ALL
            .map(|resolution| series.blocks.first(resolution).map(|block| resolution.cut(block.start)));
        let sealed = self.sealing.get(&id).and_then(|all| all.first()).map(|(sealed, _)| sealed.id.start);
        let head = (series.head.count() > 0).then(|| series.head.first());
        Some((blocks.into_iter().chain([sealed, head]).flatten().min().unwrap_or(i64::MAX), series.last))
    }

    /// Returns the ids of the matching series in ascending order. A former node's series is included only if it has samples in `from..to`.
    fn select(&self, query: &Query, limits: &Limits, from: i64, to: i64) -> Result<Vec<SeriesId>, Error> {
        let selector = &query.selector;
        let mut ids = Vec::new();
        match &selector.nodes {
            None => {
                let found = self.dictionary.of_counter(&selector.counter);
                ids.extend(found.filter(|&id| self.is_selected(id, selector, from, to)));
                check_series_count(ids.len(), limits)?;
            }
            Some(nodes) => {
                for some in nodes.chunks(PREFETCHED) {
                    let found: Vec<_> =
                        some.iter().flat_map(|node| self.of_counter_on(&selector.counter, node)).collect();
                    self.prefetch(found.iter().take(PREFETCHED).copied());
                    ids.extend(found.into_iter().filter(|&id| self.is_selected(id, selector, from, to)));
                    check_series_count(ids.len(), limits)?;
                }
            }
        }
        ids.sort_unstable();
        ids.dedup();
        Ok(ids)
    }

    /// Whether a query reads this series, which already matches the query's counter and nodes. Series with labels are left out, because
    /// their values may be NaN or infinite, and so can't be combined in steps.
    fn is_selected(&self, id: SeriesId, selector: &Selector, from: i64, to: i64) -> bool {
        let takes_all = selector.jvm.is_none() && selector.instance.is_none();
        !self.is_labelled(id)
            && (takes_all || self.key(id).is_some_and(|key| selector.matches(key)))
            && self.span_if_former(id).is_none_or(|(first, last)| first < to && last >= from)
    }

    /// The time from which on `finer` data is kept, rounded up to the start of a rollup of the next `coarser` resolution.
    fn kept_from(&self, finer: Resolution, coarser: Resolution) -> i64 {
        let width = coarser.width_ms();
        self.floors.of(finer).saturating_add(width - 1) / width * width
    }

    /// Returns two pairs, the oldest first. Each has a time before which only rollups are kept, and the length of these rollups. Both are
    /// in ms.
    pub fn rolled_up(&self) -> [(i64, i64); 2] {
        let [raw, minutes, hour] = Resolution::ALL;
        [(minutes, hour), (raw, minutes)]
            .map(|(finer, coarser)| (self.kept_from(finer, coarser), coarser.width_ms()))
    }

    /// Finds what to read for one series, ordered by time. Each sample is in exactly one source, at one resolution. `fitting` is the
    /// coarsest resolution that is fine enough for the query. Adds the number of samples and rollups to `samples`.
    pub(super) fn sources(
        &self,
        id: SeriesId,
        series: &Series,
        (from, to): (i64, i64),
        fitting: Resolution,
        samples: &mut u64,
    ) -> Vec<Source> {
        let rolled =
            [Resolution::FiveMinutes, Resolution::Hour].map(|resolution| series.rolled_to(resolution));
        let [raw, minutes, hour] = Resolution::ALL;
        let hour_to_minutes = After::choose(fitting, hour, self.kept_from(minutes, hour), rolled[1]);
        // Hourly rollups may overlap the raw samples if raw samples are kept as long as 5-minute rollups. So raw samples are read only
        // after the hourly rollups end.
        let after_hours = match hour_to_minutes {
            After::Time(time) => time,
            After::Blocks => minutes.cut(rolled[1].max(0)) + minutes.width_ms(),
        };
        let has_hours = rolled[1] > i64::MIN;
        let raw_from = self.kept_from(raw, minutes).max(if has_hours { after_hours } else { i64::MIN });
        let minutes_to_raw = After::choose(fitting, minutes, raw_from, rolled[0]);

        let from = from.max(self.floors.of(Resolution::Hour));
        let mut blocks = PlannedBlocks {
            id,
            series,
            from,
            to,
            last_resolution: raw,
            last_end: i64::MIN,
            sources: Vec::new(),
            samples: 0,
        };
        blocks.add(hour, None, hour_to_minutes.coarser_until());
        blocks.add(minutes, Some((&hour_to_minutes, rolled[1])), minutes_to_raw.coarser_until());
        blocks.add(raw, Some((&minutes_to_raw, rolled[0])), i64::MAX);
        *samples += blocks.samples;
        let PlannedBlocks { from, mut sources, .. } = blocks;
        for (sealed, _) in self.sealing.get(&id).into_iter().flatten() {
            if sealed.id.start < to && sealed.end >= from {
                *samples += u64::from(sealed.packed.count);
                sources.push(Source { what: What::Sealed(sealed.clone()), from, to });
            }
        }
        // Sorts the raw sources by time. Blocks may be stored out of order, so a head without a block may be between blocks.
        let raw = sources.partition_point(|source| source.what.is_rolled_up());
        sources[raw..].sort_by_key(|source| source.what.start());
        if series.head.count() > 0 && series.head.first() < to && series.last >= from {
            *samples += u64::from(series.head.count());
            sources.push(Source { what: What::Head(series.head.clone()), from, to });
        }
        sources
    }
}

/// Says where a query switches from the coarser to the finer of two resolutions.
enum After {
    /// The finer resolution is read from this time on. The time is a multiple of the coarser resolution's width.
    Time(i64),
    /// The finer resolution is read for all data that is not rolled up yet.
    Blocks,
}

impl After {
    /// Chooses where to switch from `coarser` data, which reaches to `rolled_to`, to finer data, which is kept from `kept_from`
    /// on. Coarser data is read if it is sufficient for the query, or for times for which finer data is no longer kept. Data
    /// that is not rolled up yet is read at the finer resolution, even if its retention is over.
    fn choose(fitting: Resolution, coarser: Resolution, kept_from: i64, rolled_to: i64) -> After {
        if fitting >= coarser || rolled_to < kept_from { After::Blocks } else { After::Time(kept_from) }
    }

    /// The time before which the coarser resolution is read.
    fn coarser_until(&self) -> i64 {
        match self {
            After::Time(time) => *time,
            After::Blocks => i64::MAX,
        }
    }
}

/// Collects the stored blocks that a query reads of one series, from the coarsest resolution to the finest.
struct PlannedBlocks<'a> {
    id: SeriesId,
    series: &'a Series,
    /// The start of the range that is left for the next resolution.
    from: i64,
    to: i64,
    /// The resolution and the end of the last block so far.
    last_resolution: Resolution,
    last_end: i64,
    sources: Vec<Source>,
    /// The number of samples and rollups in `sources`.
    samples: u64,
}

impl PlannedBlocks<'_> {
    /// Adds the blocks of a resolution, for the times before `until`. `after` says where the query switches from the coarser resolution to
    /// this one, and up to which time the coarser one has rollups.
    fn add(&mut self, resolution: Resolution, after: Option<(&After, i64)>, until: i64) {
        let mut newer_than = i64::MIN;
        match after {
            Some((After::Time(time), _)) => {
                self.from = self.from.max(*time);
                self.last_end = i64::MIN;
            }
            Some((After::Blocks, rolled_to)) => newer_than = rolled_to,
            None => {}
        }
        let to = self.to.min(until);
        // A rollup belongs to its start time, which may be before its first sample.
        let slack = resolution.width_ms() - 1;
        for block in self.series.blocks.of(resolution) {
            let is_new = block.end > newer_than.max(self.last_end);
            let is_in_range = block.start - slack < to && block.end >= self.from;
            if !is_new || !is_in_range {
                continue;
            }
            let mut from = self.from;
            if block.start <= self.last_end {
                let cut = self.last_resolution.cut(self.last_end);
                self.sources.iter_mut().for_each(|earlier| earlier.to = earlier.to.min(cut));
                from = from.max(cut);
            }
            self.last_resolution = resolution;
            self.last_end = block.end;
            self.samples += u64::from(block.count);
            self.sources.push(Source { what: What::Block(block.id(self.id, resolution)), from, to });
        }
    }
}

/// Returns the coarsest resolution whose rollups each lie within one step of the query.
fn fitting(query: &Query) -> Resolution {
    if matches!(query.agg, Agg::Last | Agg::Rate) {
        return Resolution::Raw;
    }
    let Some(step) = query.step else { return Resolution::Raw };
    let mut coarsest_first = Resolution::ALL.into_iter().rev();
    coarsest_first.find(|resolution| step % resolution.width_ms() == 0).unwrap_or(Resolution::Raw)
}
