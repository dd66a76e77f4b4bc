//! Ends the series that a reading lacks. The state tells which are live, so it does not matter who made the reading before.

use rscaler_command::UNMEASURED;
use rscaler_labels::{STALE, is_stale};
use rscaler_model::{CounterSource, Parse, SeriesId, Timestamp};
use rscaler_series::labelled::TargetSeries;
use rscaler_state::State;

use super::plan::Job;
use super::read_result::Measured;

/// Looks up the series of `measured`, all of which are at `place`, and returns markers for the other live ones there.
/// `is_whole` says that nothing went wrong with the reading, so that what it lacks is really gone.
pub(super) fn find_series<'a>(
    state: &State,
    job: &Job,
    (place, tick): (&str, Timestamp),
    measured: impl Iterator<Item = &'a mut Measured>,
    is_whole: bool,
) -> Vec<Measured> {
    let store = state.series();
    let counter = job.counter.as_str();
    let is_labelled = job.definition.is_labelled();
    let mut present = Vec::new();
    let mut of_target = None::<(*const u8, TargetSeries<'_>)>;
    for one in measured {
        let key = one.key(counter, place);
        one.id = match key.target().zip(key.label_set()) {
            Some((target, set)) => {
                // The series of a target follow each other, and share its text.
                of_target.take_if(|(known, _)| *known != target.as_ptr());
                of_target.get_or_insert_with(|| (target.as_ptr(), store.target_series(key))).1.id(set)
            }
            None => store.id(key),
        };
        present.extend(one.id);
        // Only series with labels can store NaN.
        if one.value.is_nan()
            && !is_stale(one.value)
            && !is_labelled
            && store.marks_ends()
            && one.id.is_some()
        {
            one.value = UNMEASURED;
        }
    }
    present.sort_unstable();
    let has_ended = |id: &SeriesId| {
        // Samples with their own times get no marker, because the next one may be older than it.
        let is_of_reading = |at: i64| at < tick.0 && (!is_labelled || (tick.0 - at) % job.interval_ms() == 0);
        present.binary_search(id).is_err()
            && store.is_labelled(*id) == is_labelled
            && store.live_at(*id).is_some_and(is_of_reading)
    };
    let value = if is_labelled || is_whole && !may_skip_series(job) { STALE } else { UNMEASURED };
    let all =
        if is_labelled || store.marks_ends() { store.of_counter_on(counter, place) } else { Vec::new() };
    all.into_iter()
        .filter(has_ended)
        .map(|id| Measured { id: Some(id), value, ..Measured::default() })
        .collect()
}

/// Whether a whole reading may lack series that are in trouble, so that triggers should go on with them.
fn may_skip_series(job: &Job) -> bool {
    match &job.definition.source {
        // A plugin that can't reach its service prints no values, and in JSON they are null.
        CounterSource::Ssh(script) => matches!(script.parse, Parse::Nagios | Parse::Json),
        // A rate needs two readings of the same JVM.
        CounterSource::Jmx(jmx) => jmx.rate,
        CounterSource::Query(_) => false,
        _ => true,
    }
}
