//! Removes old data and seals the heads of silent series.

use std::sync::Arc;

use super::dictionary::Entry;
use super::record::SEAL_SPAN_MS;
use super::sample::At;
use super::store::{FUTURE_MS, SEAL_SAMPLES, SeriesStore};
use super::{Resolution, Retention, SeriesId, SeriesKey};
use rscaler_util::work::rows_touched;

/// One call of [`SeriesStore::expire`] checks at most this many series.
pub const LOOKED_AT_MAX: usize = if cfg!(test) { 1_024 } else { 8_192 };
/// One call of `expire` seals or removes at most this many series.
pub const EXPIRE_MAX: usize = 1_024;
/// One call of `expire` stops deleting blocks after it has deleted this many.
const BLOCKS_MAX: usize = if cfg!(test) { EXPIRE_MAX } else { 6 * EXPIRE_MAX };
/// In a store with more series than this, checking all of them is a noticeable part of a peer's work.
const MANY_SERIES: usize = 50_000;

/// One call of [`SeriesStore::set_future_aside`] sets at most this many series aside.
const SET_ASIDE_MAX: usize = 2_000;

/// A series that was renamed because its newest sample is far in the future.
#[derive(Debug)]
pub struct SetAside {
    /// The id of the old series, not that of its successor.
    pub id: SeriesId,
    /// The key that the series had before it was renamed.
    pub key: Arc<SeriesKey>,
    /// The series that has the name now; absent if there was no memory for one.
    pub successor: Option<SeriesId>,
}

/// The result of [`SeriesStore::expire`].
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Expired {
    /// Heads that were sealed because their series had no new samples, or memory was short.
    pub sealed: usize,
    /// Series that were removed because they had no sample for longer than anything is kept, or to make room.
    pub series: Vec<(SeriesId, Arc<SeriesKey>)>,
    /// Blocks that were removed; [`SeriesStore::drain`] returns them for deletion. Differs between peers.
    pub blocks: usize,
    /// The series at which to continue. `None` if all were looked at.
    pub next: Option<SeriesId>,
}

impl SeriesStore {
    /// Looks at some series from `from` on. Removes data that is older than `retention`, and seals the heads of series
    /// without a sample for [`super::SEAL_SPAN_MS`]. Must only be called when a command is applied: at ticks of the
    /// replicated clock until all series were looked at, and again about every ten seconds.
    pub fn expire(&mut self, at: At, retention: &Retention, from: SeriesId) -> Expired {
        self.expire_abandoned(at, retention, from, &[])
    }

    /// Whether [`SeriesStore::expire`] may be called less often. This is true if there are many series to check, and none has to be
    /// removed to make room.
    pub fn may_expire_seldom(&self) -> bool {
        self.count() > MANY_SERIES && self.settings.is_some() && !self.is_filled(48)
    }

    /// Like [`SeriesStore::expire`]. If a quota is nearly full, it also removes the silent series of the `deleted` counters
    /// much sooner than others. The names in `deleted` must be in ascending order.
    pub fn expire_abandoned(
        &mut self,
        at: At,
        retention: &Retention,
        from: SeriesId,
        deleted: &[Arc<str>],
    ) -> Expired {
        let floors = retention.floors(at.now_ms);
        if self.floors.of(Resolution::Raw) > at.now_ms {
            // The clock was so far ahead that present samples would count as expired. So the floors (the times before which data is
            // deleted) are lowered again.
            self.floors = floors;
        }
        self.floors.raise(floors);
        self.backlogs.forget_old(at);
        let mut expired = Expired::default();
        let mut ids: Vec<SeriesId> = self.dictionary.ids_from(from).take(LOOKED_AT_MAX + 1).collect();
        if ids.len() > LOOKED_AT_MAX {
            expired.next = ids.pop();
        }
        rows_touched(ids.len() as u64);
        for id in ids {
            let memory = self.memory_bytes();
            if expired.sealed + expired.series.len() >= EXPIRE_MAX {
                expired.next = Some(id);
                break;
            }
            let Some(series) = self.series(id) else { continue };
            let kept_since = self.kept_since();
            let is_over = series.last < kept_since
                && self.dictionary.entry(id).is_some_and(|entry| entry.born_ms < kept_since);
            let is_deleted = |counter: &str| deleted.binary_search_by(|name| (**name).cmp(counter)).is_ok();
            if is_over || self.must_give_way(at, id, series, is_deleted) {
                self.former_changes.given_way += u64::from(!is_over && self.settings.is_some());
                expired.series.extend(self.key(id).map(|key| (id, Arc::clone(key))));
                self.remove(id);
                continue;
            }
            let silent = series.last.saturating_add(SEAL_SPAN_MS) < at.now_ms
                && series.head.count() > 0
                && !self.backlogs.holds(at, self.dictionary.entry(id));
            // If memory is short, a half-full head is sealed too. That frees memory, because its samples are then only in a
            // block.
            let is_due = silent || memory > self.memory_max() && series.head.count() >= SEAL_SAMPLES / 2;
            if is_due && series.head.count() > 0 {
                expired.sealed += 1;
                self.seal(at.index, id);
            }
            if expired.blocks < BLOCKS_MAX {
                expired.blocks += self.expire_blocks(id);
            }
        }
        expired
    }

    /// Sets series aside whose newest sample is far in the future. That happens when the replicated clock was ahead and has
    /// been set back: present samples would then be refused as late. The old series gets another name, and a new series takes
    /// the old name. No data is deleted.
    ///
    /// Looks at some series from `from` on. Returns those that were set aside, and the series at which to continue. Must only be
    /// called when a command is applied.
    pub fn set_future_aside(&mut self, at: At, from: SeriesId) -> (Vec<SetAside>, Option<SeriesId>) {
        let latest = at.now_ms.saturating_add(2 * FUTURE_MS);
        let mut looked_at: Vec<SeriesId> = self.dictionary.ids_from(from).take(LOOKED_AT_MAX + 1).collect();
        let mut next = if looked_at.len() > LOOKED_AT_MAX { looked_at.pop() } else { None };
        rows_touched(looked_at.len() as u64);
        let ahead = looked_at.into_iter().filter(|id| self.is_ahead_of(*id, latest));
        let mut ids: Vec<SeriesId> = ahead.take(SET_ASIDE_MAX + 1).collect();
        if ids.len() > SET_ASIDE_MAX {
            next = ids.pop();
        }
        let mut renamed = Vec::with_capacity(ids.len());
        for id in ids {
            let Some(Entry { key, client, .. }) = self.dictionary.entry(id).cloned() else { continue };
            if self.series(id).is_some_and(|series| series.head.count() > 0) {
                self.seal(at.index, id);
            }
            self.keep_key_for_views(id);
            self.dictionary.set_aside(id);
            self.recount(id);
            self.renamed.insert(id);
            let successor = self.add_new(at, key.parts(), client.as_deref()).ok();
            renamed.push(SetAside { id, key, successor });
        }
        (renamed, next)
    }

    /// Whether the series still accepts samples, and has a sample after `latest_ms`.
    fn is_ahead_of(&self, id: SeriesId, latest_ms: i64) -> bool {
        self.series(id).is_some_and(|series| series.last > latest_ms)
            && self.key(id).is_some_and(|key| !key.is_set_aside())
            && !self.is_former(id)
    }

    /// Removes a series, and gives its key to a new one without samples.
    pub fn begin_anew(&mut self, at: At, id: SeriesId) -> Option<SeriesId> {
        let Entry { key, client, .. } = self.dictionary.entry(id).cloned()?;
        self.remove(id);
        self.add_new(at, key.parts(), client.as_deref()).ok()
    }

    fn expire_blocks(&mut self, id: SeriesId) -> usize {
        let floors = self.floors;
        let any_old = self.series(id).is_some_and(|series| {
            Resolution::ALL
                .iter()
                .any(|resolution| series.blocks.has_before(*resolution, floors.of(*resolution)))
        });
        // Deletes nothing during a merge, because its inputs are needed until it is confirmed.
        if !any_old || self.merging.contains(&id) {
            return 0;
        }
        let rolls_up = self.rolls_up(id);
        let Some(series) = self.series_mut(id) else { return 0 };
        // Blocks that are older than the longest retention count as rolled up, because their rollups would be deleted at
        // once.
        let needless_to = floors.of(Resolution::Hour).saturating_sub(1);
        let rolled: [i64; 3] = Resolution::ALL.map(|resolution| match resolution.coarser() {
            Some(coarser) if rolls_up || resolution != Resolution::Raw => {
                series.rolled_to(coarser).max(needless_to)
            }
            _ => i64::MAX,
        });
        let mut gone = Vec::new();
        let mut due = false;
        // Begins with the finest resolution, because the coarser blocks show up to which time the finer ones are rolled up.
        for resolution in Resolution::ALL {
            let at = resolution.index();
            let floor = floors.of(resolution);
            series.blocks.change(resolution, |list| {
                let count =
                    list.iter().take_while(|block| block.end < floor && block.end <= rolled[at]).count();
                gone.extend(list.drain(..count).map(|block| block.id(id, resolution)));
                due |= list.first().is_some_and(|block| block.end < floor);
            });
        }
        if due {
            self.candidates.insert(id);
        }
        self.deletions.extend(&gone);
        gone.len()
    }
}
