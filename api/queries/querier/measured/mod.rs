//! Decides whether a series was measured. PromQL can't say that: a result is missing both if its problem is over, and if the reading
//! has failed.
//!
//! [`measurement_of`] has the rule. A series is *current* if it has the samples that an expression needs, and its target is not down.
//! Otherwise it has *ended* if a successful reading lacks it, or if its host or counter was removed. In all other cases it was *not
//! measured*, and a missing result proves nothing.
//!
//! Whether a series without samples has ended is decided by [`State::is_unmeasured`]. Triggers with `when` ask the same function in
//! `apply`, so a change of that part needs a feature level.
//!
//! Two modules apply the rule to the series that an expression reads:
//!
//! | module | question | samples that it needs | a reading that fails in part |
//! | --- | --- | --- | --- |
//! | [`vanished`] | May an alert end? | those of the selector's range | is judged part by part |
//! | [`freshness`] | Is a host's health or a scaling measure up to date? | one recent sample | counts as failed |
//!
//! A recording rule stores samples even if its inputs were not measured, so alerts and health checks also check those inputs
//! ([`recording_rules`]). Scaling measures do not.

mod freshness;
mod partial_readings;
mod recording_rules;
mod vanished;

use rscaler_model::SeriesId;
use rscaler_promql::Need;
use rscaler_state::State;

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
    /// The series may still exist, but its readings have failed or have not arrived.
    NotMeasured,
}

/// Whether a series has the samples that the caller needs.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Coverage {
    Sufficient,
    Insufficient,
}

/// How to treat a reading of which only a part has failed, such as one of several JVMs.
#[derive(Clone, Copy, PartialEq, Eq)]
enum PartialReading {
    /// The reading ends no series.
    CountsAsFailed,
    /// The reading ends the series that are missing from its successful parts.
    JudgedByPart,
}

/// Says whether a series is current, has ended, or was not measured.
fn measurement_of(state: &State, id: SeriesId, coverage: Coverage, partial: PartialReading) -> Measurement {
    // If the target is down, even a recent sample dates from before the outage.
    if coverage == Coverage::Sufficient && !state.is_target_down(id) {
        return Measurement::Current;
    }
    if !state.is_unmeasured(id) {
        return Measurement::Ended;
    }
    if partial == PartialReading::JudgedByPart && partial_readings::has_ended_in_successful_part(state, id) {
        return Measurement::Ended;
    }
    Measurement::NotMeasured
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
