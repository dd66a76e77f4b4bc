//! Times of schedules, as in a crontab.
//!
//! Daylight saving is handled as by cron itself. A fixed time that the clock skips comes right after the change, and one that the
//! clock repeats comes once. If the minute or the hour begins with `*`, the times follow the clock as it is.
//!
//! Peers may know different rules for time zones, so only the leader computes the times that enter the log.

mod fields;
mod spelling;

use jiff::tz::{AmbiguousOffset, TimeZone};
use rscaler_model::{Times, Timestamp};

use fields::Fields;
pub(crate) use spelling::normalize;

/// The times of a line of a crontab.
pub struct Cron {
    fields: Fields,
    zone: TimeZone,
    is_fixed: bool,
}

impl Cron {
    /// Reads the five fields of a crontab, such as `0 7 * * 1-5`, and a time zone, such as `Europe/Madrid`.
    ///
    /// # Errors
    /// The field that is wrong (`cron` or `time_zone`), and why.
    pub fn new(times: &str, time_zone: &str) -> Result<Cron, (&'static str, String)> {
        Ok(Cron {
            fields: Fields::new(times).map_err(|error| ("cron", error.to_string()))?,
            zone: TimeZone::get(time_zone).map_err(|_| {
                ("time_zone", format!("there is no time zone `{time_zone}`: write it like `Europe/Madrid`"))
            })?,
            is_fixed: !times.split_whitespace().take(2).any(|field| field.starts_with('*')),
        })
    }

    /// The first time after `after`. `None` if there is none.
    pub fn next(&self, after: Timestamp) -> Option<Timestamp> {
        let mut offset = self.offset_at(after.0)?;
        let mut after = after.0;
        // The time since which `offset` is valid.
        let mut since = after;
        loop {
            let local = self.fields.next(instant(after + offset)?)?;
            let next = local.timestamp().as_millisecond() - offset;
            let change =
                self.zone.following(instant(since)?).next().map(|change| change.timestamp().as_millisecond());
            match change.filter(|change| *change <= next) {
                Some(change) if self.is_fixed && next + offset < change + self.offset_at(change)? => {
                    return Some(Timestamp(change));
                }
                Some(change) => {
                    offset = self.offset_at(change)?;
                    after = change - 1;
                    since = change;
                }
                None if self.is_fixed && self.is_repeated(local.datetime(), offset) => after = next,
                None => return Some(Timestamp(next)),
            }
        }
    }

    /// Returns the zone's offset from UTC at this time, in milliseconds.
    fn offset_at(&self, ms: i64) -> Option<i64> {
        Some(i64::from(self.zone.to_offset(instant(ms)?).seconds()) * 1000)
    }

    /// Whether this is the second occurrence of a local time, after the clock was set back.
    fn is_repeated(&self, local: jiff::civil::DateTime, offset_ms: i64) -> bool {
        let offsets = self.zone.to_ambiguous_timestamp(local).offset();
        matches!(offsets, AmbiguousOffset::Fold { after, .. } if i64::from(after.seconds()) * 1000 == offset_ms)
    }
}

fn instant(ms: i64) -> Option<jiff::Timestamp> {
    jiff::Timestamp::from_millisecond(ms).ok()
}

/// The times of a schedule.
pub enum Calendar {
    /// As in a crontab.
    Cron(Box<Cron>),
    /// The multiples of this many ms.
    Every(i64),
}

impl Calendar {
    /// # Errors
    /// Like [`Cron::new`].
    pub fn new(times: &Times) -> Result<Calendar, (&'static str, String)> {
        Ok(match times {
            Times::Cron { cron, time_zone } => Calendar::Cron(Box::new(Cron::new(cron, time_zone)?)),
            Times::Every(interval) => {
                Calendar::Every(i64::try_from(interval.as_millis()).unwrap_or(i64::MAX).max(1))
            }
        })
    }

    /// All times after `time`, in order.
    pub fn after(&self, time: Timestamp) -> impl Iterator<Item = Timestamp> {
        let mut last = time;
        std::iter::from_fn(move || self.next_after(last).inspect(|time| last = *time))
    }

    fn next_after(&self, time: Timestamp) -> Option<Timestamp> {
        match self {
            Calendar::Cron(cron) => cron.next(time),
            Calendar::Every(ms) => (time.0.div_euclid(*ms) + 1).checked_mul(*ms).map(Timestamp),
        }
    }

    /// The last `most` times after `from`, up to and including `to`. The work does not depend on how many there are before these.
    pub fn latest(&self, from: Timestamp, to: Timestamp, most: usize) -> Vec<Timestamp> {
        let mut span_ms: i64 = 60_000;
        loop {
            let start = from.max(Timestamp(to.0.saturating_sub(span_ms)));
            let mut times: Vec<Timestamp> = self.after(start).take_while(|time| *time <= to).collect();
            if start == from || times.len() >= most {
                return times.split_off(times.len().saturating_sub(most));
            }
            span_ms = span_ms.saturating_mul(2);
        }
    }

    /// True for a date such as 30 February.
    pub fn never_comes(&self) -> bool {
        // If the date exists, the search finds it from any starting time, so a fixed one is used.
        matches!(self, Calendar::Cron(cron) if cron.next(Timestamp(1_700_000_000_000)).is_none())
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn times(cron: &str, zone: &str, from: &str, count: usize) -> Vec<String> {
        let cron = Cron::new(cron, zone).map_err(|(_, why)| why).unwrap();
        let mut at = Timestamp(from.parse::<jiff::Timestamp>().unwrap().as_millisecond());
        let next = std::iter::from_fn(|| {
            at = cron.next(at)?;
            Some(jiff::Timestamp::from_millisecond(at.0).unwrap().to_string())
        });
        next.take(count).collect()
    }

    #[test]
    fn times_follow_the_clock_of_their_zone() {
        let found = times("0 7 * * 1-5", "Europe/Madrid", "2026-03-27T12:00:00Z", 2);
        // Summer time began on Sunday.
        assert_eq!(found, ["2026-03-30T05:00:00Z", "2026-03-31T05:00:00Z"]);
    }

    #[test]
    fn a_fixed_time_that_the_clock_skips_comes_right_after_the_change() {
        // At 01:00 UTC, the clock went from 02:00 to 03:00.
        let found = times("15,30 2 * * *", "Europe/Madrid", "2026-03-28T12:00:00Z", 2);
        assert_eq!(found, ["2026-03-29T01:00:00Z", "2026-03-30T00:15:00Z"]);
        let found = times("0 3 * * *", "Europe/Madrid", "2026-03-28T12:00:00Z", 2);
        assert_eq!(found, ["2026-03-29T01:00:00Z", "2026-03-30T01:00:00Z"]);
    }

    #[test]
    fn a_skipped_time_is_not_lost_if_the_clock_jumps_into_the_next_day() {
        // At 01:00 UTC, the clock went from Saturday 23:00 to Sunday 00:00.
        assert_eq!(
            times("30 23 * * sat", "America/Nuuk", "2026-03-28T12:00:00Z", 1),
            ["2026-03-29T01:00:00Z"]
        );
    }

    #[test]
    fn a_step_from_a_weekday_reaches_sunday() {
        assert_eq!(times("0 0 * * mon/2", "UTC", "2026-03-28T12:00:00Z", 1), ["2026-03-29T00:00:00Z"]);
    }

    #[test]
    fn a_fixed_time_that_the_clock_repeats_comes_once() {
        // At 01:00 UTC, the clock went from 03:00 to 02:00.
        let found = times("30 2 * * *", "Europe/Madrid", "2026-10-24T12:00:00Z", 2);
        assert_eq!(found, ["2026-10-25T00:30:00Z", "2026-10-26T01:30:00Z"]);
        assert_eq!(times("30 2 * * *", "Europe/Madrid", "2026-10-25T01:10:00Z", 1), ["2026-10-26T01:30:00Z"]);
    }

    #[test]
    fn hourly_times_keep_their_distance_over_both_changes() {
        for day in ["2026-03-29", "2026-10-25"] {
            let found = times("30 * * * *", "Europe/Madrid", &format!("{day}T00:00:00Z"), 3);
            assert_eq!(found, [0, 1, 2].map(|hour| format!("{day}T0{hour}:30:00Z")));
        }
    }

    #[test]
    fn of_the_times_of_a_long_pause_the_last_are_found() {
        let now = Timestamp(1_700_000_000_500);
        let seconds = Calendar::Every(1000).latest(Timestamp(0), now, 3);
        assert_eq!(seconds, [1_699_999_998_000, 1_699_999_999_000, 1_700_000_000_000].map(Timestamp));
        assert_eq!(Calendar::Every(1000).latest(Timestamp(1_700_000_000_000), now, 3), []);
        let cron = |cron: &str| {
            Calendar::new(&Times::Cron { cron: cron.to_string(), time_zone: "UTC".to_string() }).unwrap()
        };
        assert_eq!(cron("* * * * *").latest(Timestamp(0), now, 100).len(), 100);
        assert!(cron("0 0 30 2 *").never_comes() && !cron("0 0 29 2 *").never_comes());
    }

    #[test]
    fn what_is_wrong_is_named() {
        for (cron, zone, field) in
            [("7 * *", "UTC", "cron"), ("61 * * * *", "UTC", "cron"), ("0 7 * * *", "Madrid", "time_zone")]
        {
            assert_eq!(Cron::new(cron, zone).err().unwrap().0, field, "{cron} {zone}");
        }
    }
}
