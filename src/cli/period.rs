//! The options that choose a period: two times, or a part of the calendar in the time zone of this machine.

use anyhow::bail;
use clap::Args;
use jiff::civil::Date;
use jiff::{ToSpan, Zoned};
use rscaler_types::Expiry;

use crate::values;

const CALENDAR: &str = "today, yesterday, this-week, last-week, this-month, last-month, this-year, last-year, a month such as \
    2026-12, or a day such as 2026-12-24";

#[derive(Args, Debug)]
pub(crate) struct Period {
    /// A period of the calendar, in local time: today, yesterday, this-week, last-week, this-month, last-month, this-year, last-year,
    /// 2026-12 or 2026-12-24
    #[arg(long, value_parser = |text: &str| in_calendar(text, &Zoned::now()), conflicts_with_all = ["since", "until"])]
    period: Option<(i64, i64)>,
    /// Look back to then: a duration such as 12h, or a time
    #[arg(long, value_parser = values::past)]
    since: Option<Expiry>,
    /// End at this time instead of now
    #[arg(long, value_parser = values::past, requires = "since")]
    until: Option<Expiry>,
}

impl Period {
    /// Returns the value for the API's parameter `from`.
    pub(crate) fn start(&self) -> Option<String> {
        self.period.map(|(start, _)| start.to_string()).or(self.since.map(parameter))
    }

    /// Returns the value for the API's parameter `to`.
    pub(crate) fn end(&self) -> Option<String> {
        self.period.map(|(_, end)| end.to_string()).or(self.until.map(parameter))
    }
}

/// Formats a time for the `from` or `to` of a query. A duration means that long ago.
pub(super) fn parameter(time: Expiry) -> String {
    match time {
        Expiry::At(at) => at.0.0.to_string(),
        Expiry::After(span) => format!("-{span}"),
    }
}

/// The start and the end, in ms since the Unix epoch. A week begins on Monday.
fn in_calendar(text: &str, now: &Zoned) -> anyhow::Result<(i64, i64)> {
    let today = now.date();
    let monday = today - today.weekday().to_monday_zero_offset().days();
    let (first, length) = match text.to_lowercase().replace([' ', '_'], "-").as_str() {
        "today" => (today, 1.day()),
        "yesterday" => (today - 1.day(), 1.day()),
        "this-week" => (monday, 1.week()),
        "last-week" => (monday - 1.week(), 1.week()),
        "this-month" => (today.first_of_month(), 1.month()),
        "last-month" => (today.first_of_month() - 1.month(), 1.month()),
        "this-year" => (today.first_of_year(), 1.year()),
        "last-year" => (today.first_of_year() - 1.year(), 1.year()),
        _ if let Ok(day) = Date::strptime("%Y-%m-%d", text) => (day, 1.day()),
        _ if let Ok(day) = Date::strptime("%Y-%m-%d", format!("{text}-01")) => (day, 1.month()),
        _ => bail!("it takes {CALENDAR}. For a duration, use --since"),
    };
    Ok((midnight_ms(first, now)?, midnight_ms(first.saturating_add(length), now)?))
}

/// The start of the day in the time zone of `now`.
fn midnight_ms(day: Date, now: &Zoned) -> anyhow::Result<i64> {
    let zoned = day.to_zoned(now.time_zone().clone())?;
    Ok(zoned.timestamp().as_millisecond())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use jiff::Timestamp;
    use jiff::tz::TimeZone;

    use super::*;

    #[test]
    fn periods_follow_the_local_calendar() {
        let madrid = TimeZone::posix("CET-1CEST,M3.5.0,M10.5.0/3").unwrap();
        // It is already April there, and the clocks have changed in March.
        let now = "2026-03-31T22:30:00Z".parse::<Timestamp>().unwrap().to_zoned(madrid);
        for (text, expected) in [
            ("last-month", ["2026-02-28T23:00:00Z", "2026-03-31T22:00:00Z"]),
            ("Last week", ["2026-03-22T23:00:00Z", "2026-03-29T22:00:00Z"]),
            ("yesterday", ["2026-03-30T22:00:00Z", "2026-03-31T22:00:00Z"]),
            ("2025-12", ["2025-11-30T23:00:00Z", "2025-12-31T23:00:00Z"]),
            ("2025-12-24", ["2025-12-23T23:00:00Z", "2025-12-24T23:00:00Z"]),
        ] {
            let (start, end) = in_calendar(text, &now).unwrap();
            assert_eq!([start, end].map(|ms| Timestamp::from_millisecond(ms).unwrap().to_string()), expected);
        }
        for wrong in ["7d", "2025-13", "2025-02-30", ""] {
            assert!(in_calendar(wrong, &now).is_err(), "{wrong}");
        }
    }
}
