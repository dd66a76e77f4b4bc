//! Numbers and durations as Prometheus writes them.

use std::fmt::Write;

/// The longest duration, about 292 years: Go counts nanoseconds in 64 bits.
pub(crate) const DURATION_MS_MAX: i64 = i64::MAX / 1_000_000;

const DAY_MS: i64 = 86_400_000;
const UNITS: [(&str, i64); 7] = [
    ("y", 365 * DAY_MS),
    ("w", 7 * DAY_MS),
    ("d", DAY_MS),
    ("h", 3_600_000),
    ("m", 60_000),
    ("s", 1000),
    ("ms", 1),
];

/// The milliseconds of a duration such as `1h30m`: whole numbers with units from `y` down to `ms`, or `0`.
pub fn parse_duration_ms(text: &str) -> Option<i64> {
    if text == "0" {
        return Some(0);
    }
    let mut rest = text;
    let mut units = UNITS.iter();
    let mut total = 0_i64;
    loop {
        let (count, unit);
        (count, rest) = rest.split_at(rest.find(|c: char| !c.is_ascii_digit())?);
        (unit, rest) = rest.split_at(rest.find(|c: char| c.is_ascii_digit()).unwrap_or(rest.len()));
        let (_, ms) = units.find(|(name, _)| *name == unit)?;
        total = total.checked_add(count.parse::<i64>().ok()?.checked_mul(*ms)?)?;
        if rest.is_empty() {
            return (total <= DURATION_MS_MAX).then_some(total);
        }
    }
}

/// Appends a value as Prometheus's JSON API writes it, without the quotes.
pub fn format_value(value: f64, out: &mut String) {
    if value == 0.0 || !value.is_finite() || (1e-6..1e21).contains(&value.abs()) {
        return format_plain(value, out);
    }
    let text = format!("{value:e}");
    let (digits, exponent) = text.split_once('e').unwrap_or_default();
    let (sign, exponent) = exponent.strip_prefix('-').map_or(('+', exponent), |rest| ('-', rest));
    let _ = write!(out, "{digits}e{sign}{exponent:0>2}");
}

/// Like [`format_value`], but never with an exponent.
pub(crate) fn format_plain(value: f64, out: &mut String) {
    let whole = value as i64;
    let _ = if value == f64::INFINITY {
        write!(out, "+Inf")
    } else if value == f64::NEG_INFINITY {
        write!(out, "-Inf")
    } else if (whole as f64).to_bits() == value.to_bits() && value.abs() < 1e15 {
        // Format it as an integer, which is several times faster. Most values are whole numbers.
        out.write_str(itoa::Buffer::new().format(whole))
    } else if (1e-4..1e15).contains(&value.abs()) {
        // `zmij` writes the same digits as the code below, in a third of the time. In this range it writes no exponent.
        out.write_str(zmij::Buffer::new().format_finite(value))
    } else {
        write!(out, "{value}")
    };
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_written_as_go_writes_them() {
        for text in [
            "0",
            "-0",
            "-12",
            "0.1",
            "0.000001",
            "9.9e-07",
            "-1e-100",
            "100000000000000000000",
            "1e+21",
            "NaN",
            "+Inf",
            "-Inf",
        ] {
            let mut out = String::new();
            format_value(text.parse().unwrap(), &mut out);
            assert_eq!(out, text);
        }
    }

    #[test]
    fn the_units_of_a_duration_descend() {
        assert_eq!(
            ["0", "0s", "1h30m", "1m1ms", "1y"].map(parse_duration_ms),
            [0, 0, 5_400_000, 60_001, 365 * DAY_MS].map(Some)
        );
        for text in
            ["", "5", "m", "1m1h", "1s1s", "1.5s", "-1s", "1é", "1m5", "293y", "99999999999999999999s"]
        {
            assert_eq!(parse_duration_ms(text), None, "{text}");
        }
    }
}
