//! The result of parsing an output, and the builder that enforces its limits.

use std::borrow::Cow;
use std::collections::HashSet;

use super::text::excerpt;
use super::{INSTANCES_MAX, ParseError, instance_name};

/// How many warnings are kept as text. The others are only counted.
const WARNINGS_MAX: usize = 10;

/// One value from an output.
#[derive(Debug, Clone, PartialEq)]
pub struct Reading {
    /// The instance, which tells apart the series of a counter. At most [`super::INSTANCE_BYTES_MAX`] bytes, without control
    /// characters. `None` if the output is a single unnamed value.
    pub instance: Option<String>,
    /// Finite, except for `NaN`, `+Inf` and `-Inf` from the form `prometheus`.
    pub value: f64,
}

/// The readings of an output, in its order. Each instance appears once.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Parsed {
    /// Between 1 and [`INSTANCES_MAX`] readings.
    pub readings: Vec<Reading>,
    /// The parts of the output that could not be read.
    pub warnings: Warnings,
    /// The instances that are named without a value, as with `null` in JSON.
    pub nulls: Vec<String>,
}

/// Describes to a user which parts of an output could not be read.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Warnings {
    /// The first ten warnings. Quoted output is escaped and cut short.
    pub shown: Vec<String>,
    /// How many more warnings there were.
    pub more: usize,
}

impl Warnings {
    #[cfg(test)]
    pub(crate) fn is_empty(&self) -> bool {
        self.shown.is_empty() && self.more == 0
    }

    fn push(&mut self, text: impl FnOnce() -> String) {
        if self.shown.len() < WARNINGS_MAX {
            self.shown.push(text());
        } else {
            self.more += 1;
        }
    }
}

/// Collects readings and enforces the limits for their number and names. If an instance appears twice, its first value is kept.
/// If there are no readings at all, the first bad line becomes the error.
#[derive(Debug, Default)]
pub(super) struct Readings {
    parsed: Parsed,
    seen: HashSet<Option<String>>,
    dropped: usize,
    first_bad_line: Option<ParseError>,
}

impl Readings {
    /// Adds a reading. An empty name counts as no name.
    pub(super) fn push(&mut self, instance: Option<&str>, value: f64) {
        if self.is_full() {
            self.dropped += 1;
            return;
        }
        let instance = instance.filter(|name| !name.is_empty()).map(instance_name);
        if self.seen.contains(&instance) {
            self.warn(|| match &instance {
                Some(name) => format!(
                    "\"{}\" appears more than once; its first value is taken",
                    excerpt(name.as_bytes())
                ),
                None => "there is more than one value; the first is taken".to_owned(),
            });
            return;
        }
        self.seen.insert(instance.clone());
        self.parsed.readings.push(Reading { instance, value });
    }

    /// Whether the maximum is reached. The caller then need not work out the name of a reading.
    pub(super) fn is_full(&self) -> bool {
        self.parsed.readings.len() >= INSTANCES_MAX
    }

    /// Counts a reading that the caller skipped because of [`Self::is_full`].
    pub(super) fn drop_one(&mut self) {
        self.dropped += 1;
    }

    /// Adds a warning that is not about a whole line.
    pub(super) fn warn(&mut self, text: impl FnOnce() -> String) {
        self.parsed.warnings.push(text);
    }

    /// Notes an instance that has no value now.
    pub(super) fn push_null(&mut self, instance: &str) {
        if self.parsed.nulls.len() < INSTANCES_MAX {
            self.parsed.nulls.push(instance_name(instance));
        }
    }

    /// Adds a warning about a line that could not be read. Lines are numbered from 1.
    pub(super) fn bad_line(&mut self, line: usize, text: &[u8], reason: impl Into<Cow<'static, str>>) {
        if self.parsed.warnings.shown.len() >= WARNINGS_MAX {
            self.parsed.warnings.more += 1;
            return;
        }
        let error = ParseError::Line { line, text: excerpt(text), reason: reason.into().into_owned() };
        self.parsed.warnings.shown.push(error.to_string());
        self.first_bad_line.get_or_insert(error);
    }

    /// The collected readings. If there are none: the first bad line as the error, or else `nothing`.
    pub(super) fn finish(mut self, nothing: impl FnOnce() -> ParseError) -> Result<Parsed, ParseError> {
        if self.parsed.readings.is_empty() {
            return Err(self.first_bad_line.unwrap_or_else(nothing));
        }
        if self.dropped > 0 {
            // This warning comes first, because it is the most important one and the list may be cut off.
            let text = format!("{} values beyond the first {INSTANCES_MAX} were dropped", self.dropped);
            self.parsed.warnings.shown.insert(0, text);
        }
        Ok(self.parsed)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn the_first_value_of_an_instance_stands() {
        let mut readings = Readings::default();
        readings.push(Some("a"), 1.0);
        readings.push(Some("a"), 2.0);
        let parsed = readings.finish(|| ParseError::Empty).unwrap();
        assert_eq!(parsed.readings, [Reading { instance: Some("a".into()), value: 1.0 }]);
        assert_eq!(parsed.warnings.shown, ["\"a\" appears more than once; its first value is taken"]);
    }

    #[test]
    fn readings_beyond_the_limit_are_dropped_and_reported() {
        let mut readings = Readings::default();
        for i in 0..INSTANCES_MAX + 7 {
            readings.push(Some(&i.to_string()), 0.0);
        }
        let parsed = readings.finish(|| ParseError::Empty).unwrap();
        assert_eq!(parsed.readings.len(), INSTANCES_MAX);
        assert_eq!(parsed.warnings.shown, ["7 values beyond the first 1000 were dropped"]);
    }

    #[test]
    fn warnings_are_bounded() {
        let mut readings = Readings::default();
        readings.push(None, 1.0);
        for i in 0..1_000 {
            readings.bad_line(i, b"bad", "reason");
        }
        let warnings = readings.finish(|| ParseError::Empty).unwrap().warnings;
        assert_eq!((warnings.shown.len(), warnings.more), (10, 990));
    }

    #[test]
    fn without_a_reading_the_first_bad_line_is_the_error() {
        let mut readings = Readings::default();
        readings.bad_line(3, b"x\x07", "no value");
        readings.bad_line(4, b"y", "no value");
        let error = readings.finish(|| ParseError::Empty).unwrap_err();
        assert_eq!(error.to_string(), "line 3: no value: \"x\\u{7}\"");
    }
}
