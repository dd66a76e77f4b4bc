//! Series that have ended count for no quota, and keep their samples. But they take memory, so they give way before the store is
//! full: the fuller it is, the sooner.

use rscaler_labels::is_stale;

use super::{MEMORY_MAX, Quotas, SILENT_MS};
use crate::record::Series;
use crate::{At, Resolution, SeriesId, SeriesStore};

/// A series that is gone for good, such as one of a deleted counter, gives way after this time.
const GONE_MS: i64 = 120_000;
const HOUR_MS: i64 = 3_600_000;

impl SeriesStore {
    /// Lets a series count for quotas and reserve its index while it is live. This follows from its key and its samples, so it
    /// is not stored.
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

    /// Whether a series has to be removed before its retention ends. `is_deleted` tells of a counter that it is gone.
    pub(crate) fn must_give_way(
        &self,
        at: At,
        id: SeriesId,
        series: &Series,
        is_deleted: impl Fn(&str) -> bool,
    ) -> bool {
        // The dictionary is asked last, since most series have a recent sample.
        let entry = || self.dictionary.entry(id);
        let is_silent_since =
            |time: i64| series.last < time && entry().is_some_and(|entry| entry.born_ms < time);
        let is_silent_for = |ms: i64| is_silent_since(at.now_ms.saturating_sub(ms));
        let is_abandoned = || {
            is_silent_for(SILENT_MS)
                || is_silent_for(GONE_MS) && entry().is_some_and(|entry| is_deleted(&entry.key.counter))
        };
        let is_past_raw = || series.is_labelled && is_silent_since(self.floors.of(Resolution::Raw));
        if self.settings.is_none() {
            let is_full = self.memory_bytes() > MEMORY_MAX / 16 * 15;
            return is_past_raw() || is_abandoned() && (is_full || self.is_crowded(id));
        }
        // Where series come and go, they go first. Others may only belong to a host that is down.
        let has_churn = || {
            self.dictionary.uncounted_of_node(&series.node)
                > Quotas::default().node.min(self.quotas().all / 8)
        };
        let is_marked = is_stale(series.last_value);
        self.is_filled(52) && (is_past_raw() || is_abandoned() && has_churn())
            || self.is_filled(60) && (is_abandoned() || is_marked && is_silent_for(GONE_MS) && has_churn())
            || self.is_filled(62) && is_marked && (has_churn() || is_silent_for(HOUR_MS))
            || self.is_filled(63) && is_marked && is_silent_for(GONE_MS)
    }

    /// Whether the number of series or their memory has reached so many 64ths of its limit.
    pub(crate) fn is_filled(&self, sixty_fourths: u64) -> bool {
        let limits = [
            (self.dictionary.present() as u64, self.quotas().all as u64),
            (self.memory_bytes(), self.memory_max()),
        ];
        limits.iter().any(|(used, max)| used * 64 >= max * sixty_fourths)
    }
}
