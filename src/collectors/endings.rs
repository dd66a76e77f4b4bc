//! Ends the series that are missing from a reading. The state records which series are live, so any peer may have made the previous
//! reading.

use std::collections::BTreeSet;

use rscaler_command::UNMEASURED;
use rscaler_labels::{STALE, is_stale};
use rscaler_model::{CounterSource, Name, Parse, SeriesId, Timestamp};
use rscaler_series::labelled::TargetSeries;
use rscaler_state::{State, is_marked_unmeasured};

use super::plan::Job;
use super::read_result::{Measured, ReadResult};

/// Looks up the series of `measured`, all of which are at `place`. Returns staleness markers for the other live series at that place.
/// `is_gone` says whether the reading proves that a missing series no longer exists.
pub(super) fn find_series<'a>(
    state: &State,
    job: &Job,
    (place, tick): (&str, Timestamp),
    measured: impl Iterator<Item = &'a mut Measured>,
    is_gone: impl Fn(SeriesId) -> bool,
) -> Vec<Measured> {
    let store = state.series();
    let counter = job.counter.as_str();
    let is_labelled = job.definition.is_labelled();
    let mut present = Vec::new();
    let mut previous = None;
    let mut of_target = None::<(*const u8, TargetSeries<'_>)>;
    for one in measured {
        let key = one.key(counter, place);
        one.id = match key.target().zip(key.label_set()) {
            _ if one.id.is_some() => one.id,
            Some((target, set)) => {
                // The series of one target are adjacent and share one string for the target, so comparing pointers is enough.
                of_target.take_if(|(known, _)| *known != target.as_ptr());
                of_target.get_or_insert_with(|| (target.as_ptr(), store.target_series(key))).1.id(set)
            }
            None => store.id(key),
        };
        present.extend(one.id);
        if one.id.is_some() && one.at.is_none() {
            previous = one.id;
        }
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
    let all =
        if is_labelled || store.marks_ends() { store.of_counter_on(counter, place) } else { Vec::new() };
    if all == present {
        return Vec::new();
    }
    // The reading of an absent service has no series at all, so only the stored `up` gives the time of the previous reading.
    if is_labelled && present.is_empty() {
        previous =
            all.iter().copied().filter(|id| is_up_series(state, *id)).max_by_key(|id| store.live_at(*id));
    }
    // A first or requested reading is not made at its usual time.
    let previous = previous.and_then(|id| store.live_at(id));
    let mut markers = Vec::new();
    for id in all {
        if present.binary_search(&id).is_ok() || store.is_labelled(id) != is_labelled {
            continue;
        }
        let value = match store.live_at(id) {
            Some(at) => {
                // A series whose samples carry their own times gets no marker, because its next sample may be older than the marker.
                let is_of_reading = at < tick.0
                    && (!is_labelled || (tick.0 - at) % job.interval_ms() == 0 || Some(at) == previous);
                if !is_of_reading {
                    continue;
                }
                if is_labelled || is_gone(id) { STALE } else { UNMEASURED }
            }
            None if !is_labelled && awaits_stale_marker(state, id) && is_gone(id) => STALE,
            None => continue,
        };
        markers.push(Measured { id: Some(id), value, ..Measured::default() });
    }
    markers
}

/// Whether a series has ended only because it was not measured, so that alerts still wait to learn whether it is gone. Older feature levels
/// don't record the marker, so an alert that has outlasted the series counts too.
pub(super) fn awaits_stale_marker(state: &State, id: SeriesId) -> bool {
    is_marked_unmeasured(state, id) || state.has_alert_on(id)
}

fn is_up_series(state: &State, id: SeriesId) -> bool {
    state.series().key(id).is_some_and(|key| key.parts().metric() == "up")
}

/// What a reading says about the series that it lacks.
pub(super) struct Completeness {
    is_whole: bool,
    whole_jvms: Vec<Name>,
    /// The paths at which a JSON document has `null`.
    nulls: BTreeSet<String>,
    /// A series that has had a sample since this time is not considered gone, because the reading may only have skipped it.
    quiet_since_ms: i64,
}

impl Completeness {
    pub(super) fn of(job: &Job, tick: Timestamp, read: &ReadResult) -> Completeness {
        let has_values = read.result.as_ref().is_ok_and(|values| !values.is_empty());
        let (is_whole, skipped_intervals) = match &job.definition.source {
            // A plugin that can't reach its service prints no values.
            CounterSource::Ssh(script) if script.parse == Parse::Nagios => {
                (read.output.as_ref().is_some_and(|output| output.exit_code == Some(0)), 0)
            }
            // A rate needs two readings of the same JVM.
            CounterSource::Jmx(jmx) if jmx.rate => (has_values, 3),
            _ => (true, 0),
        };
        Completeness {
            is_whole: is_whole && read.problem().is_none(),
            whole_jvms: if is_whole { read.whole_jvms.clone() } else { Vec::new() },
            nulls: read.nulls.iter().cloned().collect(),
            quiet_since_ms: tick.0 - skipped_intervals * job.interval_ms(),
        }
    }

    pub(super) fn shows_end_of(&self, state: &State, id: SeriesId) -> bool {
        let store = state.series();
        let instance = store.key(id).and_then(|key| key.own_labels.as_deref()).unwrap_or_default();
        let jvm = store.key(id).and_then(|key| key.target_labels.as_deref());
        (self.is_whole || self.whole_jvms.iter().any(|whole_jvm| Some(whole_jvm.as_str()) == jvm))
            && !paths_to(instance).any(|path| self.nulls.contains(path))
            && store.latest(id).is_none_or(|(at, _)| at < self.quiet_since_ms)
    }
}

/// Returns a dotted path and all paths above it: `a`, `a.b` and `a.b.c` for `a.b.c`.
fn paths_to(instance: &str) -> impl Iterator<Item = &str> {
    instance.match_indices('.').map(|(end, _)| &instance[..end]).chain([instance])
}
