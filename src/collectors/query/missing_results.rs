//! Finds out why the series of a query counter have no result. A series is gone only if the query's inputs were measured, which
//! [`rscaler_querier::measured`] decides.

use std::collections::{BTreeMap, BTreeSet};

use rscaler_handle::Handle;
use rscaler_labels::{Labels, NAME};
use rscaler_model::{Name, SeriesId, Timestamp};
use rscaler_promql::{Inputs, StorageError};
use rscaler_querier::Querier;
use rscaler_querier::measured::Vanished;
use rscaler_querier::results::Key;
use rscaler_state::{State, last_deletion};

use super::{AT_ONCE, key_of, places};
use crate::endings::awaits_stale_marker;
use crate::plan::Job;

/// Apart from the series with alerts, an evaluation checks at most this many that have just lost their result. The others count as not
/// measured until a later evaluation checks them.
const CHECKED_MAX: usize = 10_000;
/// How many of the series that were not measured earlier are checked again in one evaluation.
const RECHECKED_MAX: usize = 1_000;

/// One evaluation of a query counter for a cluster.
pub(super) struct MissingResults<'a> {
    pub(super) handle: &'a Handle,
    pub(super) querier: Querier,
    pub(super) job: &'a Job,
    pub(super) inputs: Inputs,
    pub(super) default: Option<f64>,
    pub(super) cluster: &'a Name,
    pub(super) tick: Timestamp,
}

/// Series of the counter, divided by whether their inputs were measured.
#[derive(Default)]
pub(super) struct Checked {
    pub(super) measured: BTreeSet<SeriesId>,
    pub(super) unmeasured: BTreeSet<SeriesId>,
}

impl MissingResults<'_> {
    /// Checks the series whose alerts would end, because they are missing from `values` or have a healthy value there.
    pub(super) fn check_alerts(&self, values: &BTreeMap<Key, f64>) -> Result<Checked, StorageError> {
        if self.handle.read(|state| state.triggers_on(&self.job.counter).next().is_none()) {
            return Ok(Checked::default());
        }
        self.check(&self.series_where(|state, id| {
            state.has_alert_on(id)
                && value_of(state, id, values).is_none_or(|value| state.would_clear(id, value))
        }))
    }

    /// Removes the values of these series, because a sum over only some of its series would look like a recovery.
    pub(super) fn discard(&self, series: &BTreeSet<SeriesId>, values: &mut BTreeMap<Key, f64>) {
        let keys: Vec<Key> = self
            .handle
            .read(|state| series.iter().filter_map(|id| Some(key_of(state.series().key(*id)?))).collect());
        for key in &keys {
            values.remove(key);
        }
    }

    /// Checks the series without alerts that are missing from `values`, and are not yet known to be gone.
    pub(super) fn check_others(&self, values: &BTreeMap<Key, f64>) -> Result<Checked, StorageError> {
        let missing = self.series_where(|state, id| {
            (state.series().live_at(id).is_some() || awaits_stale_marker(state, id))
                && value_of(state, id, values).is_none()
                && !state.has_alert_on(id)
        });
        let (mut due, earlier): (Vec<SeriesId>, Vec<SeriesId>) =
            self.handle.read(|state| missing.iter().partition(|id| state.series().live_at(**id).is_some()));
        due.truncate(CHECKED_MAX);
        let parts = earlier.len().div_ceil(RECHECKED_MAX).max(1);
        let part = (self.tick.0 / self.job.interval_ms()) as usize % parts;
        due.extend(earlier.iter().skip(part * RECHECKED_MAX).take(RECHECKED_MAX));
        self.check(&due)
    }

    /// Returns the counter's series in this cluster for which `is_wanted` is true.
    fn series_where(&self, is_wanted: impl Fn(&State, SeriesId) -> bool) -> Vec<SeriesId> {
        let counter = self.job.counter.as_str();
        let mut wanted = Vec::new();
        for some in places(self.handle, self.cluster).chunks(AT_ONCE) {
            self.handle.read(|state| {
                let store = state.series();
                let ids = some.iter().flat_map(|place| store.of_counter_on(counter, place));
                wanted.extend(ids.filter(|id| !store.is_labelled(*id) && is_wanted(state, *id)));
            });
        }
        wanted
    }

    fn check(&self, series: &[SeriesId]) -> Result<Checked, StorageError> {
        let mut checked = Checked::default();
        if series.is_empty() {
            return Ok(checked);
        }
        let (ids, vanished): (Vec<SeriesId>, Vec<Vanished>) = self
            .handle
            .read(|state| series.iter().filter_map(|id| Some((*id, self.vanished(state, *id)?))).unzip());
        // Allow some lag, because a sample may have arrived since the evaluation.
        let lag_ms = self.job.interval_ms().max(self.job.timeout.as_millis() as i64);
        let found = self.querier.find_unmeasured_of_counter(
            &self.job.counter,
            &self.inputs,
            (self.tick.0, lag_ms),
            &vanished,
        )?;
        checked.unmeasured = ids.into_iter().zip(found).filter_map(|(id, input)| input.map(|_| id)).collect();
        checked.measured = series.iter().copied().filter(|id| !checked.unmeasured.contains(id)).collect();
        Ok(checked)
    }

    /// Describes a series as a result that the query has had. Returns `None` if it is not known when that was.
    fn vanished(&self, state: &State, id: SeriesId) -> Option<Vanished> {
        let key = state.series().key(id)?.parts();
        let seen_ms = match state.series().latest(id) {
            // The default is stored one evaluation after the last result.
            Some((at_ms, value)) if Some(value) == self.default => at_ms - self.job.interval_ms(),
            Some((at_ms, _)) => at_ms,
            None => last_deletion(state, &self.job.counter)?.0,
        };
        let own = key.labels().filter(|(name, _)| *name != NAME);
        Some(Vanished {
            labels: Labels::new(own.chain(key.owner().node().map(|node| ("node", node)))),
            seen_ms,
        })
    }
}

fn value_of(state: &State, id: SeriesId, values: &BTreeMap<Key, f64>) -> Option<f64> {
    values.get(&key_of(state.series().key(id)?)).copied()
}
