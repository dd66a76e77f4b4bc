//! Numbers, durations and times for people, as Prometheus and Go write them.

use jiff::Timestamp;

use super::error::ExpandError;
use super::format::general;

const SMALL: [&str; 8] = ["m", "u", "n", "p", "f", "a", "z", "y"];

fn four_digits(value: f64) -> String {
    general(value, Some(4))
}

/// Formats a number with a unit prefix. It advances to the next prefix as long as `next` returns a scaled value.
fn with_prefix(mut value: f64, prefixes: [&str; 8], next: impl Fn(f64) -> Option<f64>) -> String {
    let mut chosen = "";
    for prefix in prefixes {
        if value == 0.0 || !value.is_finite() {
            break;
        }
        let Some(scaled) = next(value) else { break };
        value = scaled;
        chosen = prefix;
    }
    format!("{}{chosen}", four_digits(value))
}

pub(super) fn metric(value: f64) -> String {
    if value.abs() < 1.0 {
        return with_prefix(value, SMALL, |number| (number.abs() < 1.0).then_some(number * 1000.0));
    }
    with_prefix(value, ["k", "M", "G", "T", "P", "E", "Z", "Y"], |number| {
        (number.abs() >= 1000.0).then_some(number / 1000.0)
    })
}

pub(super) fn binary(value: f64) -> String {
    let prefixes = ["ki", "Mi", "Gi", "Ti", "Pi", "Ei", "Zi", "Yi"];
    with_prefix(value, prefixes, |number| (number.abs() >= 1024.0).then_some(number / 1024.0))
}

pub(super) fn percentage(value: f64) -> String {
    format!("{}%", four_digits(value * 100.0))
}

pub(super) fn duration(seconds: f64) -> String {
    if !seconds.is_finite() {
        return four_digits(seconds);
    }
    let sign = if seconds < 0.0 { "-" } else { "" };
    let whole = seconds.abs() as u64;
    match (whole / 86_400, whole / 3600 % 24, whole / 60 % 60, whole % 60) {
        (0, 0, 0, _) => format!("{}s", metric(seconds)),
        (0, 0, minutes, seconds) => format!("{sign}{minutes}m {seconds}s"),
        (0, hours, minutes, seconds) => format!("{sign}{hours}h {minutes}m {seconds}s"),
        (days, hours, minutes, seconds) => format!("{sign}{days}d {hours}h {minutes}m {seconds}s"),
    }
}

/// Formats a duration as Go does, such as `1h0m2.5s`.
pub(super) fn go_duration(seconds: f64) -> String {
    let sign = if seconds < 0.0 { "-" } else { "" };
    let nanos = (seconds.abs() * 1e9) as u64;
    let rest = (nanos % 60_000_000_000) as f64 / 1e9;
    match nanos / 60_000_000_000 {
        _ if (1..1000).contains(&nanos) => format!("{sign}{nanos}ns"),
        _ if (1000..1_000_000).contains(&nanos) => format!("{sign}{}µs", nanos as f64 / 1e3),
        _ if (1_000_000..1_000_000_000).contains(&nanos) => format!("{sign}{}ms", nanos as f64 / 1e6),
        0 => format!("{sign}{rest}s"),
        minutes @ ..60 => format!("{sign}{minutes}m{rest}s"),
        minutes => format!("{sign}{}h{}m{rest}s", minutes / 60, minutes % 60),
    }
}

/// Converts seconds since the Unix epoch to a time. As in Prometheus, it is truncated to milliseconds.
pub(super) fn to_time(seconds: f64) -> Result<Timestamp, ExpandError> {
    let nanos = Some(seconds * 1e9).filter(|nanos| nanos.abs() < i64::MAX as f64);
    let time = nanos.and_then(|nanos| Timestamp::from_millisecond(nanos as i64 / 1_000_000).ok());
    time.ok_or(ExpandError::InvalidTime { seconds })
}

pub(super) fn time(time: Timestamp) -> String {
    time.strftime("%Y-%m-%d %H:%M:%S%.f +0000 UTC").to_string()
}

/// Formats a time with a layout of Go. A layout shows how Go's reference time would be written, such as `2006-01-02 15:04`.
pub(super) fn time_as(time: Timestamp, layout: &str) -> String {
    const PARTS: [(&str, &str); 25] = [
        ("January", "%B"),
        ("Jan", "%b"),
        ("Monday", "%A"),
        ("Mon", "%a"),
        ("MST", "UTC"),
        ("2006", "%Y"),
        ("Z07:00", "Z"),
        ("Z0700", "Z"),
        ("-07:00", "+00:00"),
        ("-0700", "+0000"),
        (".000", "%.3f"),
        ("01", "%m"),
        ("02", "%d"),
        ("03", "%I"),
        ("04", "%M"),
        ("05", "%S"),
        ("06", "%y"),
        ("15", "%H"),
        ("_2", "%e"),
        ("1", "%-m"),
        ("2", "%-d"),
        ("3", "%-I"),
        ("PM", "%p"),
        ("pm", "%P"),
        ("%", "%%"),
    ];
    let mut format = String::new();
    let mut rest = layout;
    while let Some(first) = rest.chars().next() {
        let other = &rest[..first.len_utf8()];
        let (part, meaning) =
            PARTS.into_iter().find(|(part, _)| rest.starts_with(part)).unwrap_or((other, other));
        format.push_str(meaning);
        rest = &rest[part.len()..];
    }
    time.strftime(&format).to_string()
}
