//! The form `nagios`: reads the performance data and the exit code of a Nagios, Icinga or Naemon plugin.
//!
//! ```text
//! DISK OK - free space: / 3326 MB | /=2643MB;5948;5958;0;5968
//! any text
//! / 15272 MB (77%);
//! more text | /boot=68MB;88;93;0;98
//! 'home dir'=69357MB;253404;253409;0;253414
//! ```
//!
//! Performance data is what follows the first `|` of the first line, and everything that follows the first `|` in the lines
//! after it. An item is `'label'=value[unit];[warn];[crit];[min];[max]`. The label needs quotes only if it contains a space;
//! within quotes, `''` stands for one quote. The value `U` means unknown and is skipped. Thresholds and bounds are ignored:
//! they are the plugin's own judgement.
//!
//! Source: Monitoring Plugins Development Guidelines, "Performance data"; Nagios Core, "Plugin API".

use std::borrow::Cow;

use super::readings::Readings;
use super::text::{excerpt, finite};
use super::units::{self, Unit};
use super::{ParseError, Parsed, Printed};

/// The instance for the exit code: 0 ok, 1 warning, 2 critical, 3 unknown.
const EXIT_CODE: &str = "exit_code";

/// Any exit code other than 0 to 3 is a failure: the plugin does not exist, or was stopped before it had a result.
pub(super) fn parse(output: &Printed<'_>) -> Result<Parsed, ParseError> {
    let code = match output.exit_code {
        Some(code @ 0..=3) => code,
        _ => return Err(ParseError::exit(output)),
    };
    // A warning or critical exit code counts even without output, as in Nagios. But exit code 0 without output is not taken as OK, because
    // a broken pipeline ends the same way.
    if code == 0 && output.stdout.trim_ascii().is_empty() {
        return Err(ParseError::Empty);
    }
    let mut readings = Readings::default();
    // The exit code comes first, so that it is not dropped if a plugin prints too many items.
    readings.push(Some(EXIT_CODE), f64::from(code));
    for line in performance_data(output.stdout) {
        items(&String::from_utf8_lossy(line), &mut readings);
    }
    readings.finish(|| ParseError::Empty)
}

/// Whether an output has performance data, or names the state that its exit code means. A login that refuses to run anything
/// also prints a line and exits with 1, but does neither.
pub(crate) fn is_of_plugin(output: &Printed<'_>) -> bool {
    let states: &[&str] = match output.exit_code {
        Some(0) => &["OK"],
        Some(1) => &["WARNING", "WARN"],
        Some(2) => &["CRITICAL", "CRIT"],
        _ => &["UNKNOWN"],
    };
    let text = String::from_utf8_lossy(output.stdout);
    let first = text.trim_start().lines().next().unwrap_or_default();
    let names_state = first
        .split(|c: char| !c.is_alphabetic())
        .any(|word| states.iter().any(|state| word.eq_ignore_ascii_case(state)));
    // Don't mistake the message `WARNING: Your password has expired.` from sshd and PAM for a plugin's output.
    (names_state && !first.contains("Your password"))
        || performance_data(output.stdout).any(|data| data.contains(&b'='))
}

/// The parts of the output that are performance data, split into lines.
fn performance_data(stdout: &[u8]) -> impl Iterator<Item = &[u8]> {
    let (first, rest) = split_once(stdout, b'\n').unwrap_or((stdout, b""));
    let in_first = split_once(first, b'|').map(|(_, data)| data);
    let in_rest = split_once(rest, b'|').map_or(&b""[..], |(_, data)| data);
    in_first.into_iter().chain(in_rest.split(|b| *b == b'\n'))
}

fn split_once(bytes: &[u8], separator: u8) -> Option<(&[u8], &[u8])> {
    let at = bytes.iter().position(|b| *b == separator)?;
    Some((&bytes[..at], &bytes[at + 1..]))
}

/// Reads the items of one line. After an invalid item it continues behind the next white space.
fn items(line: &str, readings: &mut Readings) {
    let mut rest = line.trim_start();
    while !rest.is_empty() {
        let after = match item(rest) {
            Ok((Item { label, value, warning }, after)) => {
                if let Some(value) = value {
                    readings.push(Some(&label), value);
                }
                if let Some(warning) = warning {
                    let item = &rest[..rest.len() - after.len()];
                    readings.warn(|| format!("{warning}: \"{}\"", excerpt(item.as_bytes())));
                }
                after
            }
            Err(reason) => {
                let (bad, after) = word(rest);
                readings.warn(|| format!("{reason}: \"{}\"", excerpt(bad.as_bytes())));
                after
            }
        };
        rest = after.trim_start();
    }
}

struct Item<'a> {
    label: Cow<'a, str>,
    /// The value is `None` if the plugin printed `U` for unknown.
    value: Option<f64>,
    /// Why the value may not be what the plugin meant.
    warning: Option<&'static str>,
}

/// Reads an item at the start of `text`. Returns it and the rest of the text.
fn item(text: &str) -> Result<(Item<'_>, &str), &'static str> {
    let (label, rest) = if let Some(quoted) = text.strip_prefix('\'') {
        let (label, rest) = quoted_label(quoted).ok_or("the label's quote is not closed")?;
        (label, rest.strip_prefix('=').ok_or("expected = after the label")?)
    } else {
        let (name, _) = word(text);
        let (label, _) = name.split_once('=').ok_or("expected label=value")?;
        (Cow::Borrowed(label), &text[label.len() + 1..])
    };
    if label.trim().is_empty() {
        return Err("the label is empty");
    }
    let (fields, after) = word(rest);
    // Some plugins put a comma between their items.
    let fields = fields.trim_end_matches(',');
    let (quantity, thresholds) = fields.split_once(';').unwrap_or((fields, ""));
    let joined =
        thresholds.contains('=').then_some("only the first item is read, because no space follows it");
    if quantity == "U" {
        return Ok((Item { label, value: None, warning: joined }, after));
    }
    // A unit begins with a letter or a sign that is not part of a number. An `e` belongs to the number if it
    // begins an exponent.
    let unit_at = quantity
        .char_indices()
        .find(|(i, c)| !(c.is_ascii_digit() || matches!(c, '.' | '+' | '-') || is_exponent(quantity, *i)))
        .map_or(quantity.len(), |(i, _)| i);
    let (number, unit) = quantity.split_at(unit_at);
    let value = finite(number).ok_or("the value is not a number")?;
    if number == fields && continues_value(after) {
        return Err("the value has a space in it");
    }
    let (scaled, warning) = match units::read(unit) {
        Unit::Times(factor) => (value * factor, joined),
        Unit::Unknown => (value, Some("the unit is not known, so the value is stored as printed")),
        Unit::Ambiguous => return Err("the unit is ambiguous; write it like KB, MB, Mbit, s or min"),
        Unit::Invalid => return Err("the value is not a number"),
    };
    if !scaled.is_finite() {
        return Err("the value is out of range");
    }
    Ok((Item { label, value: Some(scaled), warning }, after))
}

/// Whether the text after a bare number belongs to it, as in `1 000` and `2048 kB`.
fn continues_value(after: &str) -> bool {
    let (next, _) = word(after.trim_start());
    let first = next.split([';', ',']).next().unwrap_or_default();
    let is_scale = match units::read(first) {
        Unit::Times(factor) => factor != 1.0,
        Unit::Ambiguous => true,
        Unit::Unknown | Unit::Invalid => false,
    };
    !next.contains('=') && (is_scale || first.starts_with(|c: char| c.is_ascii_digit()))
}

/// The label up to its closing quote, and the text after the quote.
fn quoted_label(text: &str) -> Option<(Cow<'_, str>, &str)> {
    let mut from = 0;
    loop {
        let quote = from + text[from..].find('\'')?;
        let after = &text[quote + 1..];
        if after.starts_with('\'') {
            from = quote + 2;
            continue;
        }
        let label = &text[..quote];
        let label =
            if label.contains("''") { Cow::Owned(label.replace("''", "'")) } else { Cow::Borrowed(label) };
        return Some((label, after));
    }
}

/// Whether the character at `at` is the `e` of an exponent.
fn is_exponent(quantity: &str, at: usize) -> bool {
    let (before, after) = quantity.split_at(at);
    let Some(exponent) = after.strip_prefix(['e', 'E']) else { return false };
    before.ends_with(|c: char| c.is_ascii_digit())
        && exponent.trim_start_matches(['+', '-']).starts_with(|c: char| c.is_ascii_digit())
}

/// Splits `text` at the first white space.
fn word(text: &str) -> (&str, &str) {
    text.split_at(text.find(char::is_whitespace).unwrap_or(text.len()))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn run(stdout: &str, code: i32) -> Parsed {
        parse(&Printed { stdout: stdout.as_bytes(), exit_code: Some(code) }).unwrap()
    }

    /// All readings but the exit code.
    fn named(parsed: &Parsed) -> Vec<(&str, f64)> {
        assert_eq!(parsed.readings[0].instance.as_deref(), Some("exit_code"));
        parsed.readings[1..].iter().map(|r| (r.instance.as_deref().unwrap(), r.value)).collect()
    }

    #[test]
    fn an_item_is_read_in_base_units() {
        for (name, item, expected) in [
            ("bare", "users=4", vec![("users", 4.0)]),
            ("thresholds", "users=4;5;10;0;20", vec![("users", 4.0)]),
            ("ranges", "t=4;@10:20;~:30;;", vec![("t", 4.0)]),
            ("seconds", "time=0.5s;;;0", vec![("time", 0.5)]),
            ("milliseconds", "rta=250ms", vec![("rta", 0.25)]),
            ("microseconds", "t=500us", vec![("t", 0.0005)]),
            ("per cent", "pl=20%;40;80", vec![("pl", 20.0)]),
            ("bytes", "b=12B", vec![("b", 12.0)]),
            ("kilobytes", "b=2KB", vec![("b", 2048.0)]),
            ("megabytes", "/=1MB;5948;5958;0;5968", vec![("/", 1048576.0)]),
            ("gigabytes", "b=1GB", vec![("b", 1073741824.0)]),
            ("terabytes", "b=1TB", vec![("b", 1099511627776.0)]),
            ("counter", "in=123456c", vec![("in", 123456.0)]),
            ("unit of the plugin's own", "temp=21.5C", vec![("temp", 21.5)]),
            ("negative", "t=-3.5", vec![("t", -3.5)]),
            ("exponent", "t=1e3s;;", vec![("t", 1000.0)]),
            ("exponent with sign", "t=1.5e-2ms", vec![("t", 0.000015)]),
            ("unknown value", "a=U;1;2 b=3", vec![("b", 3.0)]),
            ("quoted label", "'home dir'=5", vec![("home dir", 5.0)]),
            ("quote in a label", "'it''s'=5", vec![("it's", 5.0)]),
            ("equals in a quoted label", "'a=b'=5", vec![("a=b", 5.0)]),
            ("commas between", "a=2kB, b=2kB;1;2, c=3, d=U,", vec![("a", 2048.0), ("b", 2048.0), ("c", 3.0)]),
            ("several", "a=1 b=2\tc=3", vec![("a", 1.0), ("b", 2.0), ("c", 3.0)]),
            ("pipe in the data", "a=1 'x|y'=2", vec![("a", 1.0), ("x|y", 2.0)]),
        ] {
            let parsed = run(&format!("OK - fine | {item}\n"), 0);
            assert_eq!(named(&parsed), expected, "{name}");
            assert!(parsed.warnings.is_empty(), "{name}: {:?}", parsed.warnings);
        }
    }

    #[test]
    fn performance_data_spans_lines() {
        let parsed = run(
            "DISK OK - free space: / 3326 MB | /=2643B;5948\nany text\n/ 15272 MB (77%);\nmore | /boot=68B;88\n\
             '/home dir'=69B;253\n/var=1B\n",
            0,
        );
        assert_eq!(named(&parsed), [("/", 2643.0), ("/boot", 68.0), ("/home dir", 69.0), ("/var", 1.0)]);
    }

    #[test]
    fn the_exit_code_is_a_reading_and_0_to_3_are_no_failure() {
        for code in 0..=3 {
            let parsed = run("CRITICAL - no data", code);
            assert_eq!(parsed.readings.len(), 1);
            assert_eq!(parsed.readings[0].value, f64::from(code));
        }
        for (code, message) in [
            (Some(127), "the script exited with 127, having printed \"a | b=1\""),
            (Some(4), "the script exited with 4, having printed \"a | b=1\""),
            (Some(-1), "the script exited with -1, having printed \"a | b=1\""),
            (None, "the script was ended by a signal, having printed \"a | b=1\""),
        ] {
            let error = parse(&Printed { stdout: b"a | b=1", exit_code: code }).unwrap_err();
            assert_eq!(error.to_string(), message);
        }
    }

    #[test]
    fn a_plugin_that_prints_nothing_is_believed_only_if_it_is_not_ok() {
        for code in 1..=3 {
            assert_eq!(run("", code).readings[0].value, f64::from(code));
        }
        assert_eq!(parse(&Printed { stdout: b" \n", exit_code: Some(0) }).unwrap_err(), ParseError::Empty);
    }

    #[test]
    fn no_uncertain_value_is_stored_without_a_warning() {
        for (item, stored) in [
            ("a=2K", None),
            ("a=2mb", None),
            ("a=0x1F", None),
            ("a=1,000", None),
            ("a=1_000", None),
            ("a=1 000", None),
            ("a=2 kB;1", None),
            ("a=2 Mb", None),
            ("a=1.2.3", None),
            ("a=12:30", None),
            ("a=1h30m", None),
            ("a=3/4", None),
            ("a=2kB,b=2kB", None),
            ("a=1;2;3,b=2", Some(("a", 1.0))),
            ("a=5widgets", Some(("a", 5.0))),
        ] {
            let parsed = run(&format!("OK | {item}"), 0);
            assert_eq!(named(&parsed), stored.as_slice(), "{item}");
            assert!(parsed.warnings.shown[0].contains("\"a="), "{item}: {:?}", parsed.warnings);
        }
    }

    #[test]
    fn what_a_login_prints_is_not_taken_for_a_plugin() {
        for (stdout, code, expected) in [
            ("This account is currently not available.", 1, false),
            ("This service allows sftp connections only.", 1, false),
            ("WARNING: Your password has expired.", 1, false),
            ("WARNING: authorized use only", 0, false),
            ("DISK WARNING - 9% free", 1, true),
            ("\nCritical: no answer", 2, true),
            ("9% free | free=9%", 1, true),
        ] {
            assert_eq!(
                is_of_plugin(&Printed { stdout: stdout.as_bytes(), exit_code: Some(code) }),
                expected,
                "{stdout}"
            );
        }
    }

    #[test]
    fn a_bad_item_costs_only_itself() {
        let parsed = run("OK | a=1 b c=x d=1,5 =7 e=1e400 g=5 'open=3", 0);
        assert_eq!(named(&parsed), [("a", 1.0), ("g", 5.0)]);
        assert_eq!(
            parsed.warnings.shown,
            [
                "expected label=value: \"b\"",
                "the value is not a number: \"c=x\"",
                "the value is not a number: \"d=1,5\"",
                "the label is empty: \"=7\"",
                "the value is not a number: \"e=1e400\"",
                "the label's quote is not closed: \"\\'open=3\"",
            ]
        );
    }
}
