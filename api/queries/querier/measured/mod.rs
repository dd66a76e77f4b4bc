//! Decides whether a series was measured. PromQL can't say that: a result is missing both if its problem is over, and if the reading
//! has failed.
//!
//! [`measurement_of`] has the rule. A series is *current* if it has the samples that an expression needs, and its target is not down.
//! Otherwise it has *ended* if its part of a reading has succeeded without naming it, or if its host or counter was removed. In all other cases it was *not
//! measured*, and a missing result proves nothing.
//!
//! Whether a series without samples has ended is decided by [`why_missing`]. Triggers with `when` ask the same function in `apply`, so
//! a change of that part needs a feature level.
//!
//! Two modules apply the rule to the series that an expression reads:
//!
//! | module | question | samples that it needs |
//! | --- | --- | --- |
//! | [`vanished`] | May an alert end? | those of the selector's range |
//! | [`freshness`] | Is a host's health, its work or a scaling measure up to date? | one recent sample |
//!
//! A recording rule stores samples even if its inputs were not measured, and may have no result although they were. So both modules
//! also check those inputs ([`recording_rules`]). If the series behind an alert can't be found at all, [`lost_series`] decides.

mod freshness;
mod lost_series;
mod partial_readings;
mod recording_rules;
mod vanished;
mod window;

use rscaler_model::SeriesId;
use rscaler_promql::{Input, Need};
use rscaler_state::{Missing, State, why_missing};

pub(crate) use self::freshness::{FreshnessQuery, FreshnessRule, LOG_LAG};
pub use self::vanished::Vanished;
use crate::LOOKBACK_MS;

/// Whether a series was measured.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Measurement {
    /// An expression can rely on the samples of the series.
    Current,
    /// A successful reading lacks the series, or the series is no longer read.
    Ended,
    /// The series may still exist, but its readings have failed, have not arrived, or have no value for it.
    NotMeasured,
}

/// Whether a series has the samples that the caller needs.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Coverage {
    Sufficient,
    Insufficient,
}

/// Says whether a series is current, has ended, or was not measured.
fn measurement_of(state: &State, id: SeriesId, coverage: Coverage) -> Measurement {
    // If the target is down, even a recent sample dates from before the outage.
    if coverage == Coverage::Sufficient && !state.is_target_down(id) {
        return Measurement::Current;
    }
    let has_ended = match why_missing(state, id) {
        Missing::Ended => true,
        Missing::NoValue => false,
        Missing::NoReading => partial_readings::has_ended_in_successful_part(state, id),
    };
    if has_ended { Measurement::Ended } else { Measurement::NotMeasured }
}

/// How far back a selector with this need sees samples.
pub(crate) fn reach_ms(need: Need) -> i64 {
    match need {
        Need::Latest => LOOKBACK_MS,
        Need::One(length_ms) | Need::Two(length_ms) | Need::Whole(length_ms) | Need::Unbroken(length_ms) => {
            length_ms
        }
    }
}

/// How long a selector's result may last after its series has ended with a stale marker.
fn range_ms(input: &Input) -> i64 {
    input.kept_ms + if input.need == Need::Latest { 0 } else { reach_ms(input.need) }
}
