//! The form `regex`: reads the named captures of every match.
//!
//! A capture that holds a number is a reading, with the capture's name as its instance. Two names are special: `value` is the
//! unnamed reading, and `instance` names the readings of its match. With an instance, `value` becomes `<instance>` and any
//! other capture `<instance>.<name>`.
//!
//! For example, `(?m)^(?<instance>sd\w): (?<value>\d+) reads, (?<writes>\d+) writes$` reads `sda` and `sda.writes`.

use ::regex::{Captures, Match, Regex, RegexBuilder};

use super::readings::Readings;
use super::text::{excerpt, finite};
use super::{ParseError, Parsed, PatternError};

/// The memory that a compiled pattern may use. This refuses patterns such as `\w{1000}`.
const PATTERN_BYTES_MAX: usize = 1 << 20;

/// The maximum number of matches that are read. A pattern that matches empty text matches at every position.
const MATCHES_MAX: usize = 10_000;

const INSTANCE: &str = "instance";
const VALUE: &str = "value";

/// Compiles and checks a pattern. Matching always takes time linear in the size of the output.
pub(super) fn compile(pattern: &str) -> Result<Regex, PatternError> {
    let regex = RegexBuilder::new(pattern)
        .size_limit(PATTERN_BYTES_MAX)
        .dfa_size_limit(PATTERN_BYTES_MAX)
        .build()
        .map_err(|e| PatternError::Syntax(e.to_string()))?;
    let mut names = regex.capture_names().flatten().peekable();
    if names.peek().is_none() {
        return Err(PatternError::NoCapture);
    }
    if names.all(|name| name == INSTANCE) {
        return Err(PatternError::NoValue);
    }
    Ok(regex)
}

pub(super) fn parse(regex: &Regex, text: &str) -> Result<Parsed, ParseError> {
    let mut readings = Readings::default();
    let mut matched = false;
    for (i, captures) in regex.captures_iter(text).enumerate() {
        matched = true;
        if i >= MATCHES_MAX {
            readings.warn(|| format!("matches after the first {MATCHES_MAX} were not looked at"));
            break;
        }
        read(regex, text, &captures, &mut readings);
    }
    readings.finish(|| ParseError::NoValue {
        what: if matched {
            "no named capture holds a number"
        } else {
            "the regular expression matches nothing"
        },
        output: excerpt(text.trim_ascii().as_bytes()),
    })
}

fn read(regex: &Regex, text: &str, captures: &Captures<'_>, readings: &mut Readings) {
    let prefix = captures.name(INSTANCE).map(|m| m.as_str().trim()).filter(|name| !name.is_empty());
    for name in regex.capture_names().flatten().filter(|name| *name != INSTANCE) {
        // The group belongs to an alternative that did not match. That is not an error.
        let Some(capture) = captures.name(name) else { continue };
        if readings.is_full() {
            readings.drop_one();
            continue;
        }
        let Some(value) = finite(capture.as_str().trim()) else {
            readings
                .warn(|| format!("\"{name}\" is not a number: \"{}\"", excerpt(capture.as_str().as_bytes())));
            continue;
        };
        if is_cut(text, captures, capture) {
            readings.warn(|| {
                format!("\"{name}\" is only a part of a number: \"{}\"", excerpt(capture.as_str().as_bytes()))
            });
        }
        match prefix {
            Some(prefix) if name == VALUE => readings.push(Some(prefix), value),
            Some(prefix) => readings.push(Some(&format!("{prefix}.{name}")), value),
            None if name == VALUE => readings.push(None, value),
            None => readings.push(Some(name), value),
        }
    }
}

/// Returns whether a capture begins or ends inside a number, as `\d+` does in `1,000`, `0.5`, `-5` and `1e6`, and as `.*(\d+)` does in
/// `123`. The split counts as intended if the pattern also matches the separator, or if two groups share one run of digits.
fn is_cut(text: &str, captures: &Captures<'_>, capture: Match<'_>) -> bool {
    let whole = captures.get_match();
    let before = &text.as_bytes()[..capture.start()];
    let after = &text.as_bytes()[capture.end()..];
    let lacks_start = match before {
        [.., b'0'..=b'9', b'.' | b','] | [b'-'] => true,
        // A hyphen after a word, as in `sda-1`, is not a minus sign.
        [.., other, b'-'] => other.is_ascii_whitespace() || b"=:([,;|\"'".contains(other),
        _ => false,
    };
    let lacks_end = match after {
        [b'.' | b',', b'0'..=b'9', ..] => true,
        [b'e' | b'E', b'0'..=b'9', ..] | [b'e' | b'E', b'+' | b'-', b'0'..=b'9', ..] => true,
        [b'x' | b'X', digit, ..] => capture.as_str() == "0" && digit.is_ascii_hexdigit(),
        _ => false,
    };
    let follows_digit = before.last().is_some_and(u8::is_ascii_digit)
        && capture.as_str().starts_with(|c: char| c.is_ascii_digit() || c == '.')
        && !captures
            .iter()
            .skip(1)
            .flatten()
            .any(|group| !group.is_empty() && group.end() == capture.start());
    follows_digit
        || (lacks_start && whole.start() == capture.start())
        || (lacks_end && whole.end() == capture.end())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn run(pattern: &str, stdout: &str) -> Parsed {
        parse(&compile(pattern).unwrap(), stdout).unwrap()
    }

    fn named(parsed: &Parsed) -> Vec<(&str, f64)> {
        parsed.readings.iter().map(|r| (r.instance.as_deref().unwrap_or("-"), r.value)).collect()
    }

    #[test]
    fn named_captures_are_readings() {
        for (name, pattern, stdout, expected) in [
            ("one value", r"up (?<value>\d+) days", "up 12 days", vec![("-", 12.0)]),
            ("one name", r"up (?<days>\d+)", "up 12 days", vec![("days", 12.0)]),
            ("python's spelling", r"up (?P<days>\d+)", "up 12 days", vec![("days", 12.0)]),
            (
                "several names",
                r"load average: (?<one>[\d.]+), (?<five>[\d.]+)",
                " 11:59 up 1 day, load average: 0.50, 0.25, 0.1",
                vec![("one", 0.5), ("five", 0.25)],
            ),
            (
                "every match, named by itself",
                r"(?m)^(?<instance>\w+): (?<value>-?\d+)$",
                "sda: 1\nsdb: 2\nnoise\nsdc: -3\n",
                vec![("sda", 1.0), ("sdb", 2.0), ("sdc", -3.0)],
            ),
            (
                "further captures of a named match",
                r"(?<instance>\w+) (?<value>\d+)/(?<writes>\d+)",
                "sda 1/2 sdb 3/4",
                vec![("sda", 1.0), ("sda.writes", 2.0), ("sdb", 3.0), ("sdb.writes", 4.0)],
            ),
            ("an alternative that was not taken", r"a(?<a>\d)|b(?<b>\d)", "b7", vec![("b", 7.0)]),
            ("an instance that was not matched", r"(?<instance>x)?=(?<value>\d)", "=7", vec![("-", 7.0)]),
        ] {
            let parsed = run(pattern, stdout);
            assert_eq!(named(&parsed), expected, "{name}");
            assert!(parsed.warnings.is_empty(), "{name}");
        }
    }

    #[test]
    fn a_capture_that_is_no_number_is_a_warning() {
        let parsed = run(r"(?<instance>\w+)=(?<value>\w+)", "a=1 b=x");
        assert_eq!(named(&parsed), [("a", 1.0)]);
        assert_eq!(parsed.warnings.shown, ["\"value\" is not a number: \"x\""]);
    }

    #[test]
    fn a_capture_that_is_a_part_of_a_number_is_a_warning() {
        for (pattern, stdout, warnings) in [
            (r"total (?<value>\d+)", "total 1,000", 1),
            (r"load (?<value>[\d.]+)", "load 0,52", 1),
            (r"(?<value>\d+) ms", "0.5 ms", 1),
            (r"(?<value>\d+) C", "it is -5 C", 1),
            (r"(?<value>\d+) C", "temp:-5 C", 1),
            (r"(?<value>\d+) C", "temp\t-5 C", 1),
            (r"bytes (?<value>[\d.]+)", "bytes 1.5e+09", 1),
            (r"flags (?<value>\d+)", "flags 0x1F", 1),
            (r"queue.*(?<value>\d+)", "queue length 123", 1),
            (r"(?<hours>\d\d)(?<minutes>\d\d)", "1230", 0),
            (r"(?<value>\d+)$", "worker-5", 0),
            (r"width (?<value>\d+)", "width 1920x1080", 0),
            (r"^(?<value>\d+),", "1,2,3", 0),
            (r"total (?<value>\d+)", "total 1, and more", 0),
        ] {
            assert_eq!(run(pattern, stdout).warnings.shown.len(), warnings, "{pattern}");
        }
    }

    #[test]
    fn no_match_and_no_number_are_told_apart() {
        let regex = compile(r"v=(?<value>\w+)").unwrap();
        let error = |stdout: &str| parse(&regex, stdout).unwrap_err().to_string();
        assert_eq!(error("other\n"), "the regular expression matches nothing: \"other\"");
        assert_eq!(error("v=x"), "no named capture holds a number: \"v=x\"");
    }

    #[test]
    fn output_that_is_not_utf8_is_matched_all_the_same() {
        assert_eq!(named(&run(r"v=(?<value>\d+)", "\u{fffd}v=3")), [("-", 3.0)]);
    }

    #[test]
    fn a_pattern_is_refused_with_its_reason() {
        assert!(matches!(compile("(unclosed"), Err(PatternError::Syntax(_))));
        assert!(matches!(compile(r"(?<a>\w{5000}{50})"), Err(PatternError::Syntax(_))));
        assert_eq!(compile(r"(\d+)").unwrap_err(), PatternError::NoCapture);
        assert_eq!(compile(r"(?<instance>\d+)").unwrap_err(), PatternError::NoValue);
    }

    #[test]
    fn matches_are_bounded_even_when_they_hold_nothing() {
        let regex = compile("(?<a>x?)").unwrap();
        let error = parse(&regex, &"y".repeat(1 << 20)).unwrap_err();
        assert!(error.to_string().starts_with("no named capture holds a number: "), "{error}");
    }

    #[test]
    fn many_matches_are_cut_and_counted() {
        let stdout: String = (0..1_500).map(|i| format!("k{i}=1\n")).collect();
        let parsed = run(r"(?<instance>k\d+)=(?<value>\d)", &stdout);
        assert_eq!(parsed.readings.len(), 1_000);
        assert_eq!(parsed.warnings.shown, ["500 values beyond the first 1000 were dropped"]);
    }
}
