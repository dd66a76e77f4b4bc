//! Series that have ended count for no quota, and keep their samples. But they take memory, so they are removed before the
//! store is full. The fuller the store is, the sooner they are removed.

use rscaler_labels::is_stale;

use super::{MEMORY_MAX, Quotas, SILENT_MS};
use crate::record::Series;
use crate::{At, Resolution, SeriesId, SeriesStore};

/// If room is needed, a series that has ended for good, such as one of a deleted counter, is removed after this time without
/// a sample.
const GONE_MS: i64 = 120_000;
const HOUR_MS: i64 = 3_600_000;

impl SeriesStore {
    /// Updates whether a series counts for quotas and reserves memory for its index, which it does while it is live. This follows from its
    /// key and its samples, so it is not stored.
    pub(crate) fn recount(&mut self, id: SeriesId) {
        let Some((entry, series)) = self.dictionary.entry(id).zip(self.series(id)) else { return };
        let is_counted = entry.key.is_counted() && !(self.settings.is_some() && series.has_ended());
        if series.is_counted == is_counted {
            return;
        }
        self.dictionary.set_counted(id, is_counted);
        let mut reserved = self.reserved;
        if let Some(series) = self.series_mut(id) {
            reserved.remove(series);
            series.is_counted = is_counted;
            reserved.add(series);
        }
        self.reserved = reserved;
    }

    /// Whether a series has to be removed before its retention ends. `is_deleted` returns whether a counter was deleted.
    pub(crate) fn must_give_way(
        &self,
        at: At,
        id: SeriesId,
        series: &Series,
        is_deleted: impl Fn(&str) -> bool,
    ) -> bool {
        let candidate = RemovalCandidate { store: self, now_ms: at.now_ms, id, series, is_deleted };
        if self.settings.is_none() {
            let is_full = self.memory_bytes() > MEMORY_MAX / 16 * 15;
            return candidate.is_past_raw() || candidate.is_abandoned() && (is_full || self.is_crowded(id));
        }
        // The series of nodes whose series often come and go (churn) are removed first. Other series may be silent only because their host
        // is down.
        if self.is_filled(52)
            && (candidate.is_past_raw() || candidate.is_abandoned() && candidate.has_churn())
        {
            return true;
        }
        if self.is_filled(60) && candidate.is_abandoned() {
            return true;
        }
        if !is_stale(series.last_value) {
            return false;
        }
        self.is_filled(60) && candidate.is_silent_for(GONE_MS) && candidate.has_churn()
            || self.is_filled(62) && (candidate.has_churn() || candidate.is_silent_for(HOUR_MS))
            || self.is_filled(63) && candidate.is_silent_for(GONE_MS)
    }

    /// Whether the number of series, or their memory, has reached `sixty_fourths / 64` of its limit.
    pub(crate) fn is_filled(&self, sixty_fourths: u64) -> bool {
        let limits = [
            (self.dictionary.present() as u64, self.quotas().all as u64),
            (self.memory_bytes(), self.memory_max()),
        ];
        limits.iter().any(|(used, max)| used * 64 >= max * sixty_fourths)
    }
}

/// A series that may have to be removed to make room.
struct RemovalCandidate<'a, F> {
    store: &'a SeriesStore,
    now_ms: i64,
    id: SeriesId,
    series: &'a Series,
    /// Returns whether a counter was deleted.
    is_deleted: F,
}

impl<F: Fn(&str) -> bool> RemovalCandidate<'_, F> {
    /// Whether it was created before `time`, and has had no sample since.
    fn is_silent_since(&self, time: i64) -> bool {
        // The lookup in the dictionary comes last, since most series have a recent sample.
        self.series.last < time
            && self.store.dictionary.entry(self.id).is_some_and(|entry| entry.born_ms < time)
    }

    fn is_silent_for(&self, ms: i64) -> bool {
        self.is_silent_since(self.now_ms.saturating_sub(ms))
    }

    /// Whether it has been silent for a day, or for a short time if its counter was deleted.
    fn is_abandoned(&self) -> bool {
        self.is_silent_for(SILENT_MS) || self.is_silent_for(GONE_MS) && self.has_deleted_counter()
    }

    fn has_deleted_counter(&self) -> bool {
        self.store.dictionary.entry(self.id).is_some_and(|entry| (self.is_deleted)(&entry.key.counter))
    }

    /// Whether it has labels, and all its raw samples have expired.
    fn is_past_raw(&self) -> bool {
        self.series.is_labelled && self.is_silent_since(self.store.floors.of(Resolution::Raw))
    }

    /// Whether its node has many series that count for no quota, as happens if series come and go.
    fn has_churn(&self) -> bool {
        let uncounted_max = Quotas::default().node.min(self.store.quotas().all / 8);
        self.store.dictionary.uncounted_of_node(&self.series.node) > uncounted_max
    }
}
