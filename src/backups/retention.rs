//! Which backups stay. Pure.
//!
//! A backup expires at the `keep`th time of its plan after it, as the plan is when the backup is made. It is deleted once it has
//! expired and `keep` newer good ones exist. So neither an edit nor extra backups shorten its life, and a failing plan deletes none.

use std::collections::BTreeMap;

use rscaler_command::BackupRetention;
use rscaler_model::{BackupPlan, Times, Timestamp};
use rscaler_state::{BackupProgress, EarlierPlan};
use rscaler_types::cron::Calendar;

/// The expiry times of backups. See [`BackupRetention::expiries`].
type Expiries = BTreeMap<Timestamp, Timestamp>;

const NEVER: Timestamp = Timestamp(i64::MAX);
const DAY_MS: i64 = 86_400_000;

/// Returns the retention data of a plan after adding the backup that has just begun.
pub(crate) fn with_backup(plan: &BackupPlan, progress: &BackupProgress, began: Timestamp) -> BackupRetention {
    let BackupRetention { mut expiries, mut unverified } = progress.retention.clone();
    if expiries.is_empty() {
        expiries = of_past_times(plan, began);
    }
    expiries.insert(as_named(began), expiry(&plan.times, plan.keep, began));
    for earlier in &progress.earlier {
        extend_for(&mut expiries, earlier);
    }
    compact(&mut expiries, began);
    if unverified.len() >= BackupRetention::ENTRIES_MAX {
        unverified.pop_first();
    }
    unverified.insert(began);
    BackupRetention { expiries, unverified }
}

/// The backups to delete after the one that `began` was read back. Both `existing` and the result are oldest first.
pub(crate) fn obsolete(
    retention: &BackupRetention,
    keep: u32,
    existing: &[Timestamp],
    began: Timestamp,
) -> Vec<Timestamp> {
    let mut obsolete = Vec::new();
    // The new backup counts as a good one, even if the destination does not list it yet.
    let mut newer_good = 1;
    for &made in existing.iter().rev().filter(|made| **made < as_named(began)) {
        if newer_good >= keep && expiry_of(&retention.expiries, made) <= began {
            obsolete.push(made);
        }
        let is_unverified = retention.unverified.range(made..).next().is_some_and(|at| as_named(*at) == made);
        newer_good += u32::from(!is_unverified);
    }
    obsolete.reverse();
    obsolete
}

/// Rounds a time down to whole seconds, as in the name of a backup.
fn as_named(time: Timestamp) -> Timestamp {
    Timestamp(time.0 - time.0.rem_euclid(1000))
}

/// The calendar of a plan. It falls back to once a day if this peer does not know the time zone.
fn calendar(times: &Times) -> Calendar {
    Calendar::new(times).unwrap_or(Calendar::Every(DAY_MS))
}

fn expiry(times: &Times, keep: u32, made: Timestamp) -> Timestamp {
    calendar(times).after(made).nth(keep.saturating_sub(1) as usize).unwrap_or(NEVER)
}

fn expiry_of(expiries: &Expiries, made: Timestamp) -> Timestamp {
    expiries.range(made..).next().map_or(NEVER, |(_, expires)| *expires)
}

/// The expiries of backups that an older release has made. They come from the plan's times, because the files may be on other peers.
fn of_past_times(plan: &BackupPlan, now: Timestamp) -> Expiries {
    let calendar = calendar(&plan.times);
    let keep = plan.keep as usize;
    let past = calendar.latest(Timestamp(0), now, keep);
    let just_before = past.iter().map(|time| Timestamp(time.0 - 1));
    let expiries = past.iter().copied().chain(calendar.after(now)).skip(keep.saturating_sub(1));
    just_before.zip(expiries).collect()
}

/// Extends the expiries of the backups from before an edit until the old plan would have replaced them, as release 0.3.0 did.
fn extend_for(expiries: &mut Expiries, earlier: &EarlierPlan) {
    let replaced = expiry(&earlier.times, earlier.keep, earlier.edited);
    let last = as_named(earlier.last_backup);
    let present = expiries.range(last..).next().map_or(replaced, |(_, expires)| *expires);
    expiries.insert(last, present);
    for (_, expires) in expiries.range_mut(..=last) {
        *expires = replaced.max(*expires);
    }
}

/// Joins neighbours that have both expired, and beyond the limit those that expire closest together. No expiry becomes earlier.
fn compact(expiries: &mut Expiries, now: Timestamp) {
    while let Some((distance, made)) = closest_to_next(expiries, now) {
        if distance.is_some() && expiries.len() <= BackupRetention::ENTRIES_MAX {
            return;
        }
        if let Some(expires) = expiries.remove(&made)
            && let Some((_, next)) = expiries.range_mut(made..).next()
        {
            *next = expires.max(*next);
        }
    }
}

/// The entry whose expiry is closest to that of the next entry, with the distance in ms. That is `None` if both have expired.
fn closest_to_next(expiries: &Expiries, now: Timestamp) -> Option<(Option<u64>, Timestamp)> {
    let neighbours = expiries.iter().zip(expiries.values().skip(1));
    neighbours
        .map(|((made, own), next)| ((*own.max(next) > now).then(|| own.0.abs_diff(next.0)), *made))
        .min()
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use rscaler_model::BackupDestination;

    use super::*;

    /// Hours since Monday, 5 January 2026.
    fn hour(hours: i64) -> Timestamp {
        Timestamp(1_767_571_200_000 + hours * 3_600_000)
    }

    fn every(hours: u64, keep: u32) -> BackupPlan {
        let times = Times::Every(Duration::from_secs(hours * 3600));
        BackupPlan { times, keep, destination: BackupDestination::Directory(None) }
    }

    #[derive(Default)]
    struct Place {
        progress: BackupProgress,
        /// The hours of the backups that exist.
        files: Vec<i64>,
    }

    impl Place {
        fn write(&mut self, plan: &BackupPlan, at: i64) -> Timestamp {
            let began = hour(at) + Duration::from_millis(300);
            self.progress.retention = with_backup(plan, &self.progress, began);
            self.progress.earlier.clear();
            self.files.push(at);
            self.files.sort_unstable();
            began
        }

        fn back_up(&mut self, plan: &BackupPlan, hours: impl IntoIterator<Item = i64>) -> &[i64] {
            for at in hours {
                let began = self.write(plan, at);
                let existing = Vec::from_iter(self.files.iter().copied().map(hour));
                let obsolete = obsolete(&self.progress.retention, plan.keep, &existing, began);
                self.files.retain(|at| !obsolete.contains(&hour(*at)));
                self.progress.retention.unverified.remove(&began);
            }
            &self.files
        }
    }

    #[test]
    fn an_undisturbed_plan_has_keep_backups_and_few_entries() {
        let mut place = Place::default();
        assert_eq!(place.back_up(&every(1, 3), 0..50), [47, 48, 49]);
        assert_eq!(place.progress.retention.expiries.len(), 4);
    }

    #[test]
    fn extra_backups_push_none_out() {
        let mut place = Place::default();
        assert_eq!(place.back_up(&every(24, 2), [0, 1, 2, 24, 47]), [0, 1, 2, 24, 47]);
        assert_eq!(place.back_up(&every(24, 2), [48]), [24, 47, 48]);
    }

    #[test]
    fn a_weekend_without_times_does_not_age_a_backup() {
        let times = Times::Cron { cron: "0 0 * * 1-5".to_string(), time_zone: "UTC".to_string() };
        let plan = BackupPlan { times, ..every(1, 1) };
        let mut place = Place::default();
        assert_eq!(place.back_up(&plan, [72, 96, 167]), [96, 167]);
        assert_eq!(place.back_up(&plan, [168]), [168]);
    }

    #[test]
    fn an_edit_changes_only_the_life_of_later_backups() {
        let mut place = Place::default();
        place.back_up(&every(24, 2), [0, 24]);
        assert_eq!(place.back_up(&every(1, 1), 25..48), [0, 24, 47]);
        assert_eq!(place.back_up(&every(1, 1), [48]), [24, 48]);
    }

    #[test]
    fn an_expired_backup_stays_until_enough_newer_ones_were_read_back() {
        let plan = every(1, 2);
        let mut place = Place::default();
        place.back_up(&plan, [0, 1]);
        place.write(&plan, 50);
        assert_eq!(place.back_up(&plan, [60]), [1, 50, 60]);
        assert_eq!(place.back_up(&plan, [61]), [60, 61]);
    }

    #[test]
    fn a_backup_from_a_wrong_clock_neither_counts_nor_holds_others() {
        assert_eq!(Place::default().back_up(&every(1, 2), [9000, 1, 2, 3]), [2, 3, 9000]);
    }

    #[test]
    fn backups_of_an_older_release_get_the_expiry_of_their_plan() {
        let mut place = Place { files: vec![0, 24, 48], ..Place::default() };
        assert_eq!(place.back_up(&every(24, 3), [72]), [24, 48, 72]);
        assert_eq!(place.back_up(&every(1, 1), [95]), [24, 48, 72, 95]);
        assert_eq!(place.back_up(&every(1, 1), [96]), [48, 72, 96]);
    }

    #[test]
    fn backups_that_an_earlier_plan_protects_stay_protected() {
        let mut place = Place { files: vec![0, 24, 101], ..Place::default() };
        // The plan had failed for days before the edit.
        let earlier =
            EarlierPlan { times: every(24, 2).times, keep: 2, last_backup: hour(24), edited: hour(100) };
        place.progress.earlier.push(earlier);
        assert_eq!(place.back_up(&every(1, 1), 102..144), [0, 24, 143]);
        assert_eq!(place.back_up(&every(1, 1), [144]), [144]);
    }

    #[test]
    fn beyond_the_limit_no_backup_expires_earlier() {
        let all = Expiries::from_iter((0..2010).map(|at| (hour(at), hour(5000 + at * 7 % 100))));
        let mut expiries = all.clone();
        compact(&mut expiries, hour(2010));
        assert_eq!(expiries.len(), BackupRetention::ENTRIES_MAX);
        assert!(all.iter().all(|(made, expires)| expiry_of(&expiries, *made) >= *expires));
    }
}
