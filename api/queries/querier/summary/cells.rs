//! Builds the columns of a summary, and formats the texts of their cells.

use rscaler_types::{SummaryCell, SummaryColumn};

#[derive(Clone, Copy)]
pub(super) struct Column {
    pub(super) name: &'static str,
    title: &'static str,
    unit: Option<&'static str>,
    descending: bool,
}

impl Column {
    pub(super) const fn of_texts(name: &'static str, title: &'static str) -> Column {
        Column { name, title, unit: None, descending: false }
    }

    pub(super) const fn of_numbers(name: &'static str, title: &'static str, unit: &'static str) -> Column {
        Column { name, title, unit: Some(unit), descending: true }
    }

    /// Says that the lowest numbers are the worst.
    pub(super) const fn ascending(self) -> Column {
        Column { descending: false, ..self }
    }
}

impl From<Column> for SummaryColumn {
    fn from(Column { name, title, unit, descending }: Column) -> SummaryColumn {
        SummaryColumn { name: name.into(), title: title.into(), unit: unit.map(Into::into), descending }
    }
}

pub(super) fn text(text: impl Into<String>) -> SummaryCell {
    SummaryCell { text: text.into(), ..SummaryCell::default() }
}

pub(super) fn number(number: f64, text: String) -> SummaryCell {
    SummaryCell { number: Some(number), text, note: None }
}

/// The cell for a number that is not known, with the reason as its note.
pub(super) fn unknown(why: impl Into<String>) -> SummaryCell {
    SummaryCell { note: Some(why.into()), ..text("unknown") }
}

pub(super) fn duration(ms: i64) -> SummaryCell {
    let seconds = ms.saturating_add(500) / 1000;
    number(seconds as f64, duration_text(seconds))
}

/// Formats a duration in its two largest units, such as `2h 5m`.
pub(super) fn duration_text(seconds: i64) -> String {
    let amounts =
        [(seconds / 86_400, "d"), (seconds / 3600 % 24, "h"), (seconds / 60 % 60, "m"), (seconds % 60, "s")];
    let largest = amounts.into_iter().skip_while(|(amount, _)| *amount == 0).take(2);
    let parts: Vec<String> =
        largest.filter(|(amount, _)| *amount != 0).map(|(amount, unit)| format!("{amount}{unit}")).collect();
    if parts.is_empty() { "0".to_string() } else { parts.join(" ") }
}

/// The cell for a percentage. It is rounded down, so that no downtime is rounded away.
pub(super) fn share(part_ms: i64, whole_ms: i64) -> SummaryCell {
    let thousandths = i128::from(part_ms) * 100_000 / i128::from(whole_ms);
    let percent = thousandths as f64 / 1000.0;
    number(percent, format!("{percent:.3}%"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_second_down_in_a_month_is_not_100_per_cent() {
        assert_eq!(share(2_591_999_000, 2_592_000_000).text, "99.999%");
        assert_eq!(share(7, 7).text, "100.000%");
    }

    #[test]
    fn durations_have_their_two_largest_units() {
        assert_eq!([0, 59, 3600, 3725, 86_460].map(duration_text), ["0", "59s", "1h", "1h 2m", "1d"]);
    }
}
