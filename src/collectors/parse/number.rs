//! The form `number`: the whole output is one number.

use super::readings::Readings;
use super::text::{excerpt, finite};
use super::{ParseError, Parsed};

pub(super) fn parse(stdout: &str) -> Result<Parsed, ParseError> {
    let text = stdout.trim_ascii();
    let Some(value) = finite(text) else {
        return Err(ParseError::NotANumber { output: excerpt(text.as_bytes()), hint: hint(text) });
    };
    let mut readings = Readings::default();
    readings.push(None, value);
    readings.finish(|| ParseError::Empty)
}

/// Returns a hint at what the user may have meant. The number itself is not guessed, because `1,234` means different numbers in different
/// countries.
fn hint(text: &str) -> &'static str {
    let mut words = text.split_whitespace();
    let first_line_is_number = text.lines().next().is_some_and(|line| is_number(line.trim()));
    if text.lines().count() > 1 && first_line_is_number {
        "; there is more than one line"
    } else if text.contains(',') && is_number(&text.replace(',', "")) {
        "; write numbers without commas"
    } else if text.lines().count() == 1 && words.next().is_some_and(is_number) && words.next().is_some() {
        "; there is more than one word"
    } else if is_number(text.trim_end_matches(|c: char| c.is_alphabetic() || c == '%')) {
        "; print it without a unit"
    } else if matches!(
        text.trim_start_matches(['+', '-']).to_ascii_lowercase().as_str(),
        "nan" | "inf" | "infinity"
    ) {
        "; a sample must be finite"
    } else {
        ""
    }
}

fn is_number(text: &str) -> bool {
    finite(text).is_some()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn one_number_is_one_unnamed_reading() {
        for (name, stdout, value) in [
            ("integer", "12", 12.0),
            ("with a newline", "12\n", 12.0),
            ("with a carriage return", "12\r\n", 12.0),
            ("white space around", " \t\n -3.5 \n\n", -3.5),
            ("exponent", "1e3\n", 1000.0),
        ] {
            let parsed = parse(stdout).unwrap();
            assert_eq!(parsed.readings.len(), 1, "{name}");
            assert_eq!(
                (parsed.readings[0].instance.as_deref(), parsed.readings[0].value),
                (None, value),
                "{name}"
            );
            assert!(parsed.warnings.is_empty(), "{name}");
        }
    }

    #[test]
    fn anything_else_is_an_error_that_quotes_it() {
        for (stdout, message) in [
            ("1,234\n", "expected one number, got \"1,234\"; write numbers without commas"),
            ("12\n13\n", "expected one number, got \"12\\n13\"; there is more than one line"),
            (
                "0.5 0.4 0.3 1/100 4242",
                "expected one number, got \"0.5 0.4 0.3 1/100 4242\"; there is more than one word",
            ),
            ("12%", "expected one number, got \"12%\"; print it without a unit"),
            ("340 ms", "expected one number, got \"340 ms\"; there is more than one word"),
            ("NaN", "expected one number, got \"NaN\"; a sample must be finite"),
            ("-inf", "expected one number, got \"-inf\"; a sample must be finite"),
            ("1e400", "expected one number, got \"1e400\""),
            ("cat: x: No such file", "expected one number, got \"cat: x: No such file\""),
            ("\x1b[31m5", "expected one number, got \"\\u{1b}[31m5\""),
        ] {
            assert_eq!(parse(stdout).unwrap_err().to_string(), message);
        }
    }
}
