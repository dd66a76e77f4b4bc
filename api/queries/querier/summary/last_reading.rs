//! Finds the last reading of a host, however old that is.

use rscaler_labels::is_stale;
use rscaler_promql::StorageError;

use super::series::{Reader, Series};
use super::{DAY_MS, cells};
use crate::Querier;

/// The series of a host that were written last.
pub(super) struct LastReading<'a> {
    /// There is at least one.
    pub(super) series: Vec<&'a Series>,
    pub(super) time: i64,
    /// `None` if a stale marker was written last.
    pub(super) value: Option<f64>,
}

impl<'a> LastReading<'a> {
    /// Finds the series that were written last. At equal times a value wins over a stale marker, because a new kernel, for example,
    /// begins a new series at the time at which a marker ends the old one.
    pub(super) fn of(querier: &Querier, series: Vec<&'a Series>) -> Result<Option<Self>, StorageError> {
        let latest: Vec<(&Series, (i64, f64))> = querier.step(|state| {
            series
                .into_iter()
                .filter_map(|series| Some((series, state.series().latest(series.part.id)?)))
                .collect()
        })?;
        let Some(last) = latest.iter().map(|(_, sample)| *sample).max_by_key(|sample| rank(*sample)) else {
            return Ok(None);
        };
        let series = latest
            .into_iter()
            .filter(|(_, sample)| rank(*sample) == rank(last))
            .map(|(series, _)| series)
            .collect();
        let (time, value) = last;
        Ok(Some(LastReading { series, time, value: (!is_stale(value)).then_some(value) }))
    }

    /// The time and the value of the last sample that is no stale marker.
    pub(super) fn sample(&self, reader: &mut Reader<'_>) -> Result<Option<(i64, f64)>, StorageError> {
        if let Some(value) = self.value {
            return Ok(Some((self.time, value)));
        }
        let part = self.series[0].part;
        let read = reader.read(part.id, self.time - DAY_MS - part.longer_ms..=self.time, 0)?;
        let sample =
            read.times.iter().copied().zip(read.values.iter().copied()).rfind(|(_, value)| !is_stale(*value));
        Ok(sample.or(read.rollups.last().map(|rollup| (rollup.last_ms, rollup.last))))
    }
}

/// Orders samples by time. At the same time, a value ranks above a stale marker.
fn rank((time, value): (i64, f64)) -> (i64, bool) {
    (time, !is_stale(value))
}

pub(super) fn not_read_for(age_ms: i64) -> String {
    format!("not read for {}", cells::duration_text((age_ms / 1000).max(1)))
}
