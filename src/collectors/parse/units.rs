//! The units of a Nagios plugin's performance data.
//!
//! Source: Monitoring Plugins Development Guidelines, "Performance data"; Icinga, "Performance Data Metrics".

/// What the text after a number means.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum Unit {
    /// This factor converts the number to the base unit, such as seconds or bytes.
    Times(f64),
    /// A word that is not known, such as `widgets`.
    Unknown,
    /// The unit scales the number, but plugins do not agree how: `m` may mean minutes, metres or megabytes.
    Ambiguous,
    /// The text is not a unit, but the rest of something like `0x1F`, `1,000` or `12:30`.
    Invalid,
}

/// Units that need no conversion and take no prefix. `c` marks a counter.
const PLAIN: &[&str] = &["", "%", "c", "C", "°C", "F", "°F", "dB", "dBm", "rpm", "RPM", "packets", "pps"];
/// Units that take a decimal prefix.
const DECIMAL: &[&str] = &["bit", "bits", "Bit", "bps", "A", "Ah", "Hz", "V", "VA", "W", "Wh"];
/// Units of bytes. With these, a kilobyte has 1,024 bytes, as in the standard plugins.
const BYTES: &[&str] = &["B", "Bps", "byte", "bytes", "Byte", "Bytes"];
/// The prefixes for the first to the fifth power of 1,000 or 1,024.
const POWERS: [char; 5] = ['K', 'M', 'G', 'T', 'P'];

pub(super) fn read(text: &str) -> Unit {
    if !text.chars().all(|c| c.is_alphabetic() || matches!(c, '%' | '/' | '°')) {
        return Unit::Invalid;
    }
    let unit =
        text.split_once('/').filter(|(_, per)| seconds(per) == Some(1.0)).map_or(text, |(unit, _)| unit);
    match factor(unit) {
        Some(factor) => Unit::Times(factor),
        None if is_ambiguous(unit) => Unit::Ambiguous,
        None => Unit::Unknown,
    }
}

fn factor(unit: &str) -> Option<f64> {
    if PLAIN.contains(&unit) {
        return Some(1.0);
    }
    seconds(unit)
        .or_else(|| prefixes(unit, BYTES).find_map(binary_factor))
        .or_else(|| prefixes(unit, DECIMAL).find_map(|prefix| decimal_factor(prefix, unit)))
}

/// For each of the `names` that `unit` ends with, returns the part of `unit` before that name.
fn prefixes<'a>(unit: &'a str, names: &'a [&str]) -> impl Iterator<Item = &'a str> {
    names.iter().filter_map(move |name| unit.strip_suffix(*name))
}

fn binary_factor(prefix: &str) -> Option<f64> {
    Some(1024f64.powi(power(prefix.strip_suffix('i').unwrap_or(prefix))?))
}

fn decimal_factor(prefix: &str, unit: &str) -> Option<f64> {
    match prefix {
        "m" if !unit.contains(['b', 'B']) => Some(1e-3),
        _ => Some(1000f64.powi(power(prefix)?)),
    }
}

fn power(prefix: &str) -> Option<i32> {
    match prefix {
        "" => Some(0),
        "k" => Some(1),
        _ => POWERS.iter().zip(1..).find(|(letter, _)| prefix.chars().eq([**letter])).map(|(_, power)| power),
    }
}

fn seconds(unit: &str) -> Option<f64> {
    Some(match unit.to_lowercase().as_str() {
        "ns" | "nsec" => 1e-9,
        "us" | "µs" | "μs" | "usec" => 1e-6,
        "ms" | "msec" | "msecs" | "millis" | "milliseconds" => 1e-3,
        "s" | "sec" | "secs" | "second" | "seconds" => 1.0,
        "min" | "mins" | "minute" | "minutes" => 60.0,
        "h" | "hr" | "hrs" | "hour" | "hours" => 3600.0,
        "d" | "day" | "days" => 86_400.0,
        _ => return None,
    })
}

/// Returns whether the unit is only a prefix, or a prefix with a letter whose case does not show whether it means bits or bytes.
fn is_ambiguous(unit: &str) -> bool {
    let unit = unit.to_uppercase();
    let Some(rest) = unit.strip_prefix(POWERS) else { return false };
    let rest = rest.strip_prefix('I').unwrap_or(rest);
    ["", "B", "O", "BPS", "BIT", "BITS", "BYTE", "BYTES"].contains(&rest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_unit_is_converted_or_reported_as_uncertain() {
        const MIB: f64 = 1024.0 * 1024.0;
        for (units, expected) in [
            (&["", "%", "c", "B", "bytes", "s", "sec", "V", "°C", "rpm", "/s", "bps"][..], Unit::Times(1.0)),
            (&["kB", "KB", "KiB", "kBytes", "KB/s", "KB/sec"], Unit::Times(1024.0)),
            (&["MB", "MiB", "MByte", "MB/s", "MBps"], Unit::Times(MIB)),
            (&["Mbit", "Mbit/s", "Mbps", "MHz"], Unit::Times(1e6)),
            (&["ms", "MS", "msec", "mV", "mA"], Unit::Times(1e-3)),
            (&["min", "minutes"], Unit::Times(60.0)),
            (&["h"], Unit::Times(3600.0)),
            (&["d", "days"], Unit::Times(86_400.0)),
            (&["K", "k", "M", "m", "G", "Gi", "kb", "Mb", "mb", "mB", "mbit", "gb/s", "Mo"], Unit::Ambiguous),
            (&["widgets", "req/s", "messages", "b", "MB/min"], Unit::Unknown),
            (&["x1F", ",000", ":30", "h30m", "/4", "kB)", "kB,b=1"], Unit::Invalid),
        ] {
            for unit in units {
                assert_eq!(read(unit), expected, "{unit}");
            }
        }
    }
}
