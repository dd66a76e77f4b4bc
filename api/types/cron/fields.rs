//! Evaluates the five fields of a crontab, without time zones and daylight saving.
//!
//! The library `cronexpr` parses and matches the fields, but it has two limits. In December, it never matches the last day
//! of the month or the last weekday (`L`, `5L`). And it stops searching after four years. So this module searches for the
//! day itself.

use cronexpr::Crontab;
use jiff::civil::{Date, date};
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp, ToSpan, Zoned};

/// The search for a matching day covers at most this many years. That is enough for the rarest date: 29 February on a given day of the
/// week, across a century year that is no leap year, such as 2100.
const YEARS_MAX: i16 = 40;

/// The name of each field, and what it may look like.
const FIELDS: [(&str, &str); 5] = [
    ("minute", "`0`, `15,45`, `0-29` or `*/5`"),
    ("hour", "`3`, `6,18`, `9-17` or `*/2`"),
    ("day of the month", "`1`, `1-7`, `*/2`, `L` (the last) or `15W` (the nearest weekday)"),
    ("month", "`1`, `jan,jul`, `apr-sep` or `*/3`"),
    ("day of the week", "`0`, `mon-fri`, `friL` (the last) or `tue#2` (the second)"),
];

/// Why the five fields of a crontab can't be read.
#[derive(Debug, thiserror::Error)]
pub(super) enum InvalidFields {
    #[error("give five fields ({}), such as `0 7 * * 1-5`", field_names())]
    WrongCount,
    /// The `reason` comes from `cronexpr`.
    #[error("the {field} is `{text:.80}`: {reason}")]
    WrongValue { field: &'static str, text: String, reason: String },
    #[error("the {field} is `{text:.80}`: write it like {examples}")]
    Malformed { field: &'static str, text: String, examples: &'static str },
    /// Each field is valid alone, but `cronexpr` refuses them together.
    #[error("{0}")]
    WrongCombination(cronexpr::Error),
}

fn field_names() -> String {
    FIELDS.map(|(name, _)| name).join(", ")
}

/// The parsed fields. They work with UTC times, which the caller uses to represent the local time.
pub(super) struct Fields {
    /// Minutes, hours and months, on every day.
    clock: Crontab,
    /// The day of the month and the day of the week, at midnight in every month.
    days: Crontab,
}

impl Fields {
    pub(super) fn new(times: &str) -> Result<Fields, InvalidFields> {
        let given: Vec<&str> = times.split_ascii_whitespace().take(FIELDS.len() + 1).collect();
        let [minute, hour, day, month, weekday] = given[..] else {
            return Err(InvalidFields::WrongCount);
        };
        match (parse([minute, hour, "*", month, "*"]), parse(["0", "0", day, "*", weekday])) {
            (Ok(clock), Ok(days)) => Ok(Fields { clock, days }),
            (Err(error), _) | (_, Err(error)) => {
                Err(first_invalid_field(&given).unwrap_or(InvalidFields::WrongCombination(error)))
            }
        }
    }

    /// The first time after `after`.
    pub(super) fn next(&self, mut after: Timestamp) -> Option<Zoned> {
        let last_year = after.to_zoned(TimeZone::UTC).year() + YEARS_MAX;
        loop {
            let time = self.clock.find_next(after.to_string().as_str()).ok()?;
            let mut days = time.date().series(1.day()).take_while(|day| day.year() <= last_year);
            let day = days.find(|day| self.has(*day))?;
            if day == time.date() {
                return Some(time);
            }
            after = day
                .to_zoned(TimeZone::UTC)
                .ok()?
                .timestamp()
                .checked_sub(SignedDuration::from_secs(1))
                .ok()?;
        }
    }

    fn has(&self, day: Date) -> bool {
        let day = if day.month() == 12 { same_day_in_july(day).unwrap_or(day) } else { day };
        self.days.matches(format!("{day}T00:00:00Z").as_str()).unwrap_or(false)
    }
}

/// Finds a date in July with the same day of the month and day of the week. Both months have 31 days, so it can stand for a date
/// in December.
fn same_day_in_july(day: Date) -> Option<Date> {
    (2000..2028).map(|year| date(year, 7, day.day())).find(|in_july| in_july.weekday() == day.weekday())
}

fn parse(fields: [&str; 5]) -> Result<Crontab, cronexpr::Error> {
    cronexpr::parse_crontab(&format!("{} UTC", fields.join(" ")))
}

/// Finds the first field that is wrong, by parsing each field alone. The message of `cronexpr` is not shown as a whole, because it
/// quotes the rearranged text that [`Fields::new`] has parsed, which the user has not written.
fn first_invalid_field(given: &[&str]) -> Option<InvalidFields> {
    for (position, (&text, (field, examples))) in given.iter().zip(FIELDS).enumerate() {
        let mut alone = ["*"; 5];
        alone[position] = text;
        let Err(error) = parse(alone) else { continue };
        let text = text.to_string();
        return Some(match error.to_string().rsplit_once("^ ") {
            Some((_, reason)) if reason != "malformed expression" => {
                InvalidFields::WrongValue { field, text, reason: reason.replace("..=", " to ") }
            }
            _ => InvalidFields::Malformed { field, text, examples },
        });
    }
    None
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn days(cron: &str, from: &str, count: usize) -> String {
        let fields = Fields::new(cron).unwrap();
        let first = fields.next(format!("{from}T00:00:00Z").parse().unwrap());
        let times = std::iter::successors(first, |time| fields.next(time.timestamp()));
        times.take(count).map(|time| time.date().to_string()).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn special_days_come_in_december_too() {
        for (cron, expected) in [
            ("0 0 L * *", "2026-11-30 2026-12-31 2027-01-31"),
            ("59 23 L 12 *", "2026-12-31 2027-12-31 2028-12-31"),
            ("0 0 * * 5L", "2026-11-27 2026-12-25 2027-01-29"),
            ("0 0 * dec thuL", "2026-12-31 2027-12-30 2028-12-28"),
            ("0 0 L * friL", "2026-11-27 2026-11-30 2026-12-25"),
            ("0 0 L dec */7", "2028-12-31 2034-12-31 2045-12-31"),
            ("0 0 * * tue#5", "2026-12-29 2027-03-30 2027-06-29"),
            ("0 0 31W * *", "2026-12-31 2027-01-29 2027-03-31"),
            ("0 0 1W may,dec *", "2026-12-01 2027-05-03 2027-12-01"),
        ] {
            assert_eq!(days(cron, "2026-11-15", 3), expected, "{cron}");
        }
    }

    #[test]
    fn a_day_is_found_however_rare_it_is() {
        assert_eq!(days("0 0 29 2 */7", "2026-01-01", 4), "2032-02-29 2060-02-29 2088-02-29 2128-02-29");
        assert_eq!(days("0 0 * 2 mon#5", "2026-01-01", 1), "2044-02-29");
        assert_eq!(days("0 0 30 2 *", "2026-01-01", 1), "");
    }

    #[test]
    fn other_times_are_those_of_the_library() {
        for cron in ["*/20 3 * * *", "0 0 13 * 5", "0 0 */2 * 1", "30 23 28-31 nov,dec *", "0 0 15W * sun#1"]
        {
            let ours = Fields::new(cron).unwrap();
            let theirs = cronexpr::parse_crontab(&format!("{cron} UTC")).unwrap();
            let mut at: Timestamp = "2026-11-29T03:20:30Z".parse().unwrap();
            for _ in 0..60 {
                let expected = theirs.find_next(at.to_string().as_str()).unwrap().timestamp();
                at = ours.next(at).unwrap().timestamp();
                assert_eq!(at, expected, "{cron}");
            }
        }
    }

    #[test]
    fn an_error_names_the_field_and_shows_only_what_was_written() {
        for (cron, expected) in [
            ("61 * * * *", "the minute is `61`: value must be in range 0 to 59; found 61"),
            ("*/90 * * * *", "the minute is `*/90`: step must be in range 0 to 59; found 90"),
            ("0 0 LW * *", "the day of the month is `LW`: write it like `1`"),
            ("0 0 * * L", "the day of the week is `L`: write it like `0`"),
            ("0 0 * *", "give five fields"),
        ] {
            let error = Fields::new(cron).err().unwrap().to_string();
            assert!(error.starts_with(expected) && !error.contains("UTC"), "{error}");
        }
    }
}
