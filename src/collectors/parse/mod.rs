//! Turns the output of a script counter into readings: one module for each value of `parse`.
//!
//! Everything here is pure and bounded. The input is whatever a managed host printed, so it is handled as bytes that may not be
//! text. It can't cause a panic, more than [`INSTANCES_MAX`] readings, or an instance name longer than [`INSTANCE_BYTES_MAX`].
//! The caller runs the script, sets the timestamps and decides about NaN and infinite values.
//!
//! Start with [`parse`].

mod error;
mod readings;
mod text;
mod units;

mod json;
mod nagios;
mod number;
mod pairs;
mod prometheus;
mod regex;

#[cfg(test)]
mod parse_test;

use std::fmt;

pub(crate) use self::error::{ParseError, PatternError};
pub(super) use self::nagios::is_of_plugin;
pub use self::readings::Parsed;
pub(crate) use self::readings::Reading;
pub(crate) use self::readings::Warnings;
pub(super) use rscaler_querier::instance_name;

/// The maximum number of readings from one output. The rest is dropped with a warning.
pub const INSTANCES_MAX: usize = 1_000;

/// The maximum length of an instance name in bytes. A longer name is cut and ends with a hash of the whole name, so that two
/// long names with the same beginning remain two series.
pub const INSTANCE_BYTES_MAX: usize = rscaler_querier::INSTANCE_BYTES_MAX;

/// The largest output that is parsed. Collectors have a smaller limit for a script's output; this one protects all callers.
pub(crate) const OUTPUT_BYTES_MAX: usize = 4 << 20;

/// How to turn a script's output into readings: the `parse` field of a counter.
#[derive(Debug, Clone)]
pub enum Parse {
    /// The output is one number; white space around it is ignored. Yields one reading without an instance.
    Number,
    /// Lines `name=value` or `name value`; empty lines and lines that begin with `#` are skipped.
    Pairs,
    /// One JSON document. Nested keys become dotted instances, array elements are named by their index, booleans are 1 and 0,
    /// texts count if they are numbers, null is skipped.
    Json,
    /// A Nagios plugin's performance data, in base units, and its exit code as the instance `exit_code`.
    Nagios,
    /// Prometheus' text exposition; the instance is `metric{label="value"}` with the labels sorted.
    Prometheus,
    /// The named captures of every match. Made with [`Parse::pattern`], which checks the pattern.
    Regex(::regex::Regex),
}

impl Parse {
    /// The form `regex` with this pattern. The pattern needs a named capture for the value.
    ///
    /// # Errors
    /// [`PatternError`] if the pattern is not a regular expression, needs too much memory when compiled, or has no named
    /// capture for a value.
    pub fn pattern(pattern: &str) -> Result<Self, PatternError> {
        regex::compile(pattern).map(Parse::Regex)
    }

    /// The form's name, as in the `parse` field of a counter.
    pub fn name(&self) -> &'static str {
        match self {
            Parse::Number => "number",
            Parse::Pairs => "pairs",
            Parse::Json => "json",
            Parse::Nagios => "nagios",
            Parse::Prometheus => "prometheus",
            Parse::Regex(_) => "regex",
        }
    }
}

impl fmt::Display for Parse {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// What a script printed, and how it ended.
#[derive(Debug, Clone, Copy)]
pub struct Printed<'a> {
    /// The standard output, unchanged.
    pub stdout: &'a [u8],
    /// The exit code. `None` if a signal ended the script, or if it is not known how it ended.
    pub exit_code: Option<i32>,
}

/// Turns a script's output into readings.
///
/// An exit code other than 0 is a failure, whatever was printed. Only [`Parse::Nagios`] treats the codes 0 to 3 as data. If
/// only a part of the output can be read, the rest becomes warnings.
///
/// # Errors
/// [`ParseError`] if nothing can be read. Its text is shown as the reason at the series.
pub fn parse(form: &Parse, output: &Printed<'_>) -> Result<Parsed, ParseError> {
    if output.stdout.len() > OUTPUT_BYTES_MAX {
        return Err(ParseError::TooLarge { bytes: output.stdout.len(), bytes_max: OUTPUT_BYTES_MAX });
    }
    let text = rscaler_util::text::decode_lossy(output.stdout);
    let output = &Printed { stdout: text.as_bytes(), ..*output };
    if let Parse::Nagios = form {
        return nagios::parse(output);
    }
    if output.exit_code != Some(0) {
        return Err(ParseError::exit(output));
    }
    if output.stdout.trim_ascii().is_empty() {
        return Err(ParseError::Empty);
    }
    match form {
        Parse::Number => number::parse(&text),
        Parse::Pairs => pairs::parse(&text),
        Parse::Json => json::parse(output.stdout),
        Parse::Prometheus => prometheus::parse(&text),
        Parse::Regex(pattern) => regex::parse(pattern, &text),
        Parse::Nagios => nagios::parse(output),
    }
}
