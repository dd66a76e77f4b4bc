//! Decides when a plan needs a backup. If several scheduled times were missed, one backup is made for all of them.

use std::time::Duration;

use rscaler_model::{BackupPlan, Timestamp};
use rscaler_state::BackupProgress;
use rscaler_types::cron::Calendar;

/// Limit (Backup plans): The pause before a failed backup is tried again. It doubles with each further failure, and ends early at the
/// plan's next scheduled backup.
///
/// The pause grows because a try may leave a whole backup that nobody can delete.
const RETRY_AFTER: Duration = Duration::from_secs(300);
/// Limit (Backup plans): The number of times that the pause after a failed backup doubles.
const DOUBLINGS_MAX: u32 = 7;

pub(crate) fn is_due(plan: &BackupPlan, progress: &BackupProgress, now: Timestamp) -> bool {
    let pause = RETRY_AFTER * 2u32.pow(progress.further_failures.min(DOUBLINGS_MAX));
    match (&progress.failure, &progress.last) {
        _ if progress.is_untried => true,
        (Some((failed, _)), _) => now.since(*failed) >= pause || has_time_since(plan, *failed, now),
        (None, Some(last)) => has_time_since(plan, last.at, now),
        (None, None) => true,
    }
}

/// Whether one of the plan's times has come since `last`.
fn has_time_since(plan: &BackupPlan, last: Timestamp, now: Timestamp) -> bool {
    // A backup is also due if the clock was set back, and once a day if this peer does not know the time zone. An extra backup does
    // less harm than none.
    let Ok(calendar) = Calendar::new(&plan.times) else { return now.since(last) >= rscaler_model::DAY };
    last > now || calendar.after(last).next().is_some_and(|next| next <= now)
}

#[cfg(test)]
mod tests {
    use rscaler_command::StoredBackup;
    use rscaler_model::{BackupDestination, Times};
    use rscaler_state::GoodBackup;

    use super::*;

    fn minute(minutes: i64) -> Timestamp {
        Timestamp(minutes * 60_000)
    }

    #[test]
    fn a_backup_is_due_at_first_at_each_time_and_soon_after_a_failure() {
        let times = Times::Every(Duration::from_secs(3600));
        let plan = BackupPlan { times, keep: 1, destination: BackupDestination::Directory(None) };
        let mut progress = BackupProgress::default();
        assert!(is_due(&plan, &progress, minute(70)));

        let stored = StoredBackup { location: String::new(), bytes: 0, warning: None };
        progress.last = Some(GoodBackup { at: minute(70), peer: String::new(), stored });
        let due = [70, 119, 120, 9_000, 10].map(|now| is_due(&plan, &progress, minute(now)));
        assert_eq!(due, [false, false, true, true, true]);

        progress.failure = Some((minute(121), String::new()));
        assert_eq!([125, 126].map(|now| is_due(&plan, &progress, minute(now))), [false, true]);
        progress.further_failures = 2;
        assert_eq!([140, 141].map(|now| is_due(&plan, &progress, minute(now))), [false, true]);
    }
}
