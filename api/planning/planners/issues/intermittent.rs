//! Keeps the alert of a check that passes only now and then.
//!
//! | The alert | While its check passes |
//! | --- | --- |
//! | is pending | Its `for` is paused. It ends once the check has passed for as long as it has failed |
//! | fires | It ends with the second good reading |
//! | fires, and has relapsed before | It ends after several good readings |

use std::time::Duration;

use rscaler_decide::hold;
use rscaler_model::{Phase, Timestamp};

use super::alerts::StoredAlert;

/// If readings are further apart than this, one good reading ends the alert, so that people don't wait long for the recovery.
const NEXT_READING_MAX: Duration = Duration::from_secs(180);
/// The time in which a result reaches the planner.
const REPORT_DELAY: Duration = Duration::from_secs(5);
/// After a relapse, the check must pass for this many readings, within the two limits below.
const READINGS_AFTER_RELAPSE: u32 = 4;
const PASSING_TIME_MIN: Duration = Duration::from_secs(60);
const PASSING_TIME_MAX: Duration = Duration::from_secs(300);

/// Whether an alert stays although its issue is absent.
pub(super) fn awaits_confirmation(stored: &StoredAlert, now: Timestamp) -> bool {
    let Some(next_reading) = stored.next_reading.filter(|time| *time <= NEXT_READING_MAX) else {
        return false;
    };
    let passing_since = stored.alert.passing_since.unwrap_or(now);
    let passing_for = now.since(passing_since);
    match stored.phase {
        Phase::Pending { since, gaps } => gaps + passing_for < hold::held(since, gaps, passing_since),
        _ if stored.alert.has_relapsed => {
            passing_for < (next_reading * READINGS_AFTER_RELAPSE).clamp(PASSING_TIME_MIN, PASSING_TIME_MAX)
        }
        _ => passing_for < next_reading + REPORT_DELAY,
    }
}
