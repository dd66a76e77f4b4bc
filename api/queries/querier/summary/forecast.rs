//! Estimates when a disk will be full. The functions here are pure.
//!
//! A linear fit through all samples is misled by a nightly backup that is deleted again, by a cleanup, and by a resize. So this module
//! compares the fullest moment of each day with that of the day before, and ignores jumps that don't recur.

use rscaler_labels::is_stale;
use rscaler_promql::Samples;

use super::{DAY_MS, HOUR_MS};

/// The forecast uses this many days of history. A weekly event occurs at least twice in that time.
pub(super) const DAYS: usize = 22;
/// A forecast needs at least this many days, because it takes two daily changes to distinguish a trend from a jump.
pub(super) const DAYS_MIN: usize = 3;
const WEEK: usize = 7;
/// A daily change is a jump if it is this many times larger than the usual change.
const JUMP: f64 = 3.0;
/// A weekly rotation frees the growth of at most this many days. It is more than seven, because the growth differs from day to day.
const ROTATED_DAYS_MAX: f64 = 10.0;
/// Days are also divided into slices of this length, to detect a disk that has only just begun to fill.
const SLICE_MS: i64 = 4 * HOUR_MS;
const SLICES_PER_DAY: usize = (DAY_MS / SLICE_MS) as usize;

/// The history of a series, divided into days. A day is 24 hours, and the first one ends now.
#[derive(Clone)]
pub(super) struct Days {
    now_ms: i64,
    /// The lowest value of each day; NaN if it has none.
    lows: [f64; DAYS],
    /// The lowest value of each slice of the last eight days.
    slice_lows: [f64; (WEEK + 1) * SLICES_PER_DAY],
    /// The last value, with its time.
    last: Option<(i64, f64)>,
    first_ms: i64,
}

impl Days {
    pub(super) fn until(now_ms: i64) -> Days {
        Days { now_ms, lows: [f64::NAN; _], slice_lows: [f64::NAN; _], last: None, first_ms: now_ms }
    }

    /// Adds the samples of a series, which must include the minimum of each rollup. A mount point has several series if its device was
    /// renamed.
    pub(super) fn add(&mut self, Samples { times, values, .. }: &Samples) {
        let mut end = times.len();
        while end > 0 {
            let slice_begins = self.now_ms - (self.slice_of(times[end - 1]) as i64 + 1) * SLICE_MS;
            let begin = times[..end].partition_point(|time| *time <= slice_begins).min(end - 1);
            if let Some(last) = (begin..end).rfind(|at| !is_stale(values[*at])) {
                let low = values[begin..end]
                    .iter()
                    .fold(values[last], |low, value| if *value < low { *value } else { low });
                self.note(times[begin], low, (times[last], values[last]));
            }
            end = begin;
        }
    }

    fn slice_of(&self, time: i64) -> usize {
        ((self.now_ms - time).max(0) / SLICE_MS) as usize
    }

    fn day_of(&self, time: i64) -> usize {
        self.slice_of(time) / SLICES_PER_DAY
    }

    fn note(&mut self, first_ms: i64, low: f64, last: (i64, f64)) {
        self.first_ms = self.first_ms.min(first_ms);
        let slice = self.slice_of(last.0);
        if let Some(lowest) = self.slice_lows.get_mut(slice) {
            *lowest = lowest.min(low);
        }
        if let Some(lowest) = self.lows.get_mut(slice / SLICES_PER_DAY) {
            *lowest = lowest.min(low);
        }
        if self.last.is_none_or(|(time, _)| time < last.0) {
            self.last = Some(last);
        }
    }

    /// By how much the low of each day is below that of the day before. The oldest day counts only if it is nearly whole.
    fn losses(&self) -> Vec<Option<f64>> {
        let whole_days = self.day_of(self.first_ms - 2 * HOUR_MS).min(DAYS);
        let losses = self.lows[..whole_days].windows(2).map(|pair| pair[1] - pair[0]);
        losses.map(|loss| loss.is_finite().then_some(loss)).collect()
    }

    /// Whether free space has jumped up, so that the size of the disk matters.
    pub(super) fn may_be_resized(&self) -> bool {
        let losses = self.losses();
        let limit = -JUMP * usual(&losses);
        losses.iter().flatten().any(|loss| *loss < limit)
    }

    /// Returns the extra loss of free space per day that all of the last three slices show, compared with the same hours three days and a
    /// week earlier. A one-time copy would have ended within three slices, and a recurring task would also show on one of those days.
    fn sudden_pace(&self) -> f64 {
        let mut least = f64::INFINITY;
        for slice in 0..3 {
            let earlier = self.loss_in(slice + DAYS_MIN * SLICES_PER_DAY);
            if earlier.is_nan() || self.loss_in(slice).is_nan() {
                return 0.0;
            }
            least = least
                .min(self.loss_in(slice) - earlier.max(self.loss_in(slice + WEEK * SLICES_PER_DAY)).max(0.0));
        }
        least * SLICES_PER_DAY as f64
    }

    fn loss_in(&self, slice: usize) -> f64 {
        self.slice_lows[slice + 1] - self.slice_lows[slice]
    }

    /// How far the value usually moves within a day.
    fn usual_range(&self) -> f64 {
        let highs = self
            .slice_lows
            .chunks(SLICES_PER_DAY)
            .map(|day| day.iter().fold(f64::NAN, |high, low| high.max(*low)));
        let ranges = highs.zip(self.lows).map(|(high, low)| high - low);
        lower_median(ranges.filter(|range| range.is_finite()).collect())
    }
}

#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum Forecast {
    FullIn { days: f64 },
    NotFilling,
    TooLittleHistory,
}

/// Says why a forecast is uncertain while the history is short.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum Uncertainty {
    /// The history is shorter than a week, so a weekly cleanup may still come before the disk is full.
    NoWholeWeek,
    /// The forecast assumes that a cleanup is weekly, although it has happened only once.
    OneCleanup,
}

/// `free` has the available bytes of a disk, and `size` its size if it [may be resized](Days::may_be_resized).
pub(super) fn forecast(free: &Days, size: Option<&Days>) -> (Forecast, Option<Uncertainty>) {
    const UNKNOWN: (Forecast, Option<Uncertainty>) = (Forecast::TooLittleHistory, None);
    let Some((_, free_now)) = free.last else { return UNKNOWN };
    if free_now <= 0.0 {
        return (Forecast::FullIn { days: 0.0 }, None);
    }
    let mut losses = free.losses();
    if losses.iter().take(WEEK).flatten().count() < DAYS_MIN - 1 {
        return UNKNOWN;
    }
    for day in resizes(&losses, &size.map(Days::losses).unwrap_or_default()) {
        leave_out(&mut losses, day);
    }
    let (rotations, jumps): (Vec<usize>, Vec<usize>) =
        single_jumps(&losses).into_iter().partition(|day| is_first_rotation(&losses, *day, free_now));
    for day in jumps {
        leave_out(&mut losses, day);
    }
    let Some(mean) = mean(losses.iter().take(WEEK)) else { return UNKNOWN };
    let mut pace = mean.max(new_pace(&losses));
    // Use the pace of the last half day only if it fills the disk within a week. It is too unreliable for a longer forecast.
    if free.sudden_pace() * WEEK as f64 > free_now {
        pace = pace.max(free.sudden_pace());
    }
    let one_cleanup = (!rotations.is_empty()).then_some(Uncertainty::OneCleanup);
    if pace <= 0.0 {
        return (Forecast::NotFilling, one_cleanup);
    }
    // The forecast starts from the fullest moment of a day. If space was freed since the last day's fullest moment, the current value
    // minus the usual daily dip is used instead.
    let dip = (free.usual_range() - pace).max(0.0);
    let days = (free_now - dip).max(free.lows[0]).max(0.0) / pace;
    let unseen_days = WEEK.saturating_sub(losses.len());
    let no_whole_week = (unseen_days > 0 && days > unseen_days as f64).then_some(Uncertainty::NoWholeWeek);
    (Forecast::FullIn { days }, one_cleanup.or(no_whole_week))
}

/// Returns whether a jump looks like the first run of a weekly rotation: it has freed at most about a week's growth, and the disk lasts
/// until the next run. It is no rotation if the disk also grew in the week before, because a rotation would have prevented that.
fn is_first_rotation(losses: &[Option<f64>], day: usize, free_now: f64) -> bool {
    let Some(gain) = losses[day].map(|loss| -loss) else { return false };
    let earlier = losses.iter().skip(day + 2);
    let Some(pace) = mean(losses[..day].iter().chain(earlier.clone().take(WEEK - 2))) else { return false };
    let has_grown_for_longer = mean(earlier.skip(WEEK - 1)).is_some_and(|before| before > pace / 2.0);
    day < WEEK
        && gain > 0.0
        && gain <= pace * ROTATED_DAYS_MAX
        && free_now > pace * (WEEK - 1 - day) as f64
        && !has_grown_for_longer
}

fn mean<'a>(losses: impl Iterator<Item = &'a Option<f64>>) -> Option<f64> {
    let known: Vec<f64> = losses.flatten().copied().collect();
    (!known.is_empty()).then(|| known.iter().sum::<f64>() / known.len() as f64)
}

/// Returns the days on which free space grew because the disk was enlarged.
fn resizes(losses: &[Option<f64>], of_size: &[Option<f64>]) -> Vec<usize> {
    (0..losses.len().min(of_size.len())).filter(|day| is_resize(losses[*day], of_size[*day])).collect()
}

fn is_resize(free_loss: Option<f64>, size_loss: Option<f64>) -> bool {
    let (Some(free_loss), Some(size_loss)) = (free_loss, size_loss) else { return false };
    free_loss < 0.0 && size_loss < free_loss / 2.0
}

/// The days with a jump for which no other day has one of at least half its size.
fn single_jumps(losses: &[Option<f64>]) -> Vec<usize> {
    let limit = JUMP * usual(losses);
    (0..losses.len())
        .filter(|day| losses[*day].is_some_and(|loss| loss.abs() > limit && !recurs(loss, losses)))
        .collect()
}

fn recurs(jump: f64, losses: &[Option<f64>]) -> bool {
    losses.iter().flatten().filter(|other| **other / jump >= 0.5).count() > 1
}

/// Removes a day's change from `losses`. For a gain it also removes the day before: gained space shows only in the next day's low, and
/// has also reduced the loss of the day on which it came.
fn leave_out(losses: &mut [Option<f64>], day: usize) {
    if losses[day].take().is_some_and(|loss| loss < 0.0)
        && let Some(day_before) = losses.get_mut(day + 1)
    {
        *day_before = None;
    }
}

fn usual(losses: &[Option<f64>]) -> f64 {
    lower_median(losses.iter().flatten().map(|loss| loss.abs()).collect())
}

/// Returns the extra loss that all of the last three days show, compared with the same days a week earlier. The mean of a week would be
/// slow to show such a change.
fn new_pace(losses: &[Option<f64>]) -> f64 {
    let beyond = (0..DAYS_MIN).map(|day| Some(loss_on(losses, day)? - loss_on(losses, day + WEEK)?.max(0.0)));
    beyond.map(Option::unwrap_or_default).fold(f64::INFINITY, f64::min)
}

fn loss_on(losses: &[Option<f64>], day: usize) -> Option<f64> {
    losses.get(day).copied().flatten()
}

fn lower_median(mut values: Vec<f64>) -> f64 {
    values.sort_by(f64::total_cmp);
    values.get(values.len().saturating_sub(1) / 2).copied().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW_MS: i64 = 100 * DAY_MS;

    /// A sample every 10 minutes. `value` gets how many days ago that is.
    fn days(history: f64, value: impl Fn(f64) -> f64) -> Days {
        let times: Vec<i64> = (0..=(history * 144.0) as i64).rev().map(|at| NOW_MS - at * 600_000).collect();
        let values = times.iter().map(|time| value((NOW_MS - time) as f64 / DAY_MS as f64)).collect();
        let mut days = Days::until(NOW_MS);
        days.add(&Samples { times, values, rollups: Vec::new() });
        days
    }

    fn step(is_on: bool, size: f64) -> f64 {
        if is_on { size } else { 0.0 }
    }

    fn outcome(free: &Days, size: Option<&Days>) -> String {
        match forecast(free, size).0 {
            Forecast::FullIn { days } if days < 365.0 => format!("{days:.0}"),
            Forecast::TooLittleHistory => "unknown".to_string(),
            _ => "never".to_string(),
        }
    }

    #[test]
    fn only_lasting_growth_fills_a_disk() {
        fn backup(ago: f64) -> f64 {
            step((0.3..0.4).contains(&ago.fract()), 50.0)
        }
        for (case, free, expected) in [
            ("steady growth", days(30.0, |ago| 100.0 + 5.0 * ago), "20"),
            ("three days of it", days(3.0, |ago| 100.0 + 5.0 * ago), "20"),
            ("two days of it", days(2.0, |ago| 100.0 + 5.0 * ago), "unknown"),
            ("no growth", days(30.0, |_| 100.0), "never"),
            ("full", days(0.1, |_| 0.0), "0"),
            ("a nightly backup", days(3.5, |ago| 100.0 - backup(ago)), "never"),
            ("growth and a nightly backup", days(30.0, |ago| 100.0 + 5.0 * ago - backup(ago)), "10"),
            ("logs rotated nightly", days(30.0, |ago| 50.0 + 40.0 * (ago + 0.01).fract()), "never"),
            ("logs rotated weekly", days(30.0, |ago| 50.0 + 5.0 * ((ago + 0.5) % 7.0)), "never"),
            ("a weekly archive", days(30.0, |ago| 100.0 + 35.0 * ((ago + 2.5) / 7.0).floor()), "20"),
            ("one large copy", days(30.0, |ago| 100.0 + step(ago > 2.5, 400.0)), "never"),
            ("enlarged days ago", days(14.0, |ago| 100.0 + 5.0 * ago - step(ago > 3.5, 90.0)), "20"),
            ("enlarged an hour ago", days(14.0, |ago| 100.0 + 5.0 * ago - step(ago > 0.04, 90.0)), "20"),
            ("growth for four days", days(30.0, |ago| 100.0 + 5.0 * ago.min(4.0)), "20"),
            ("fast growth for 14 hours", days(30.0, |ago| 60.0 + 30.0 * ago.min(0.6)), "2"),
            ("fast growth for two days", days(30.0, |ago| 10.0 + 10.0 * ago.min(2.0)), "1"),
            ("a copy that has just ended", days(30.0, |ago| 10.0 + step(ago > 0.1, 400.0)), "never"),
            ("growth that has stopped", days(30.0, |ago| 100.0 + 5.0 * (ago - 9.0).max(0.0)), "never"),
        ] {
            assert_eq!(outcome(&free, None), expected, "{case}");
        }
    }

    #[test]
    fn a_weekly_rotation_is_no_growth_from_its_first_time_on() {
        for rotated in [1.5, 3.2, 6.5] {
            let logs = move |ago: f64| 5.0 * (rotated - ago).rem_euclid(7.0);
            let new_host = days(rotated + 5.0, |ago| 100.0 - logs(ago));
            let new_service = days(30.0, |ago| 100.0 - step(ago < rotated + 7.0, logs(ago)));
            for free in [new_host, new_service] {
                assert_eq!(outcome(&free, None), "never", "{rotated}");
                assert_eq!(forecast(&free, None).1, Some(Uncertainty::OneCleanup), "{rotated}");
            }
        }
    }

    #[test]
    fn other_cleanups_do_not_hide_growth() {
        let cleaned = |history, free_now: f64, freed| {
            days(history, |ago| free_now + 5.0 * ago - step(ago > 2.5, freed))
        };
        for (case, free, expected) in [
            ("it has grown for weeks", cleaned(30.0, 100.0, 35.0), "20"),
            ("more than a week's growth", cleaned(8.0, 100.0, 90.0), "20"),
            ("it is full before the next", cleaned(8.0, 20.0, 30.0), "4"),
        ] {
            assert_eq!(outcome(&free, None), expected, "{case}");
        }
        let size = days(8.0, |ago| 1000.0 - step(ago > 2.5, 35.0));
        assert!(cleaned(8.0, 100.0, 35.0).may_be_resized());
        assert_eq!(outcome(&cleaned(8.0, 100.0, 35.0), Some(&size)), "20");
    }

    #[test]
    fn growth_is_uncertain_until_a_whole_week_is_seen() {
        let uncertainty = |history| forecast(&days(history, |ago| 100.0 + 5.0 * ago), None).1;
        assert_eq!([uncertainty(5.0), uncertainty(8.0)], [Some(Uncertainty::NoWholeWeek), None]);
    }

    #[test]
    fn a_disk_that_is_enlarged_again_and_again_still_fills() {
        let size = |ago: f64| 1000.0 - step(ago > 2.5, 40.0) - step(ago > 9.5, 40.0);
        let free = days(14.0, |ago| size(ago) - 900.0 + 5.0 * ago);
        assert!(free.may_be_resized());
        assert_eq!(outcome(&free, Some(&days(14.0, size))), "20");
    }
}
