//! The errors of this module: no readings in an output, or an invalid pattern.

use super::Printed;
use super::text::excerpt;

/// Why an output has no readings. The text is shown to users. Quoted output is escaped and cut short.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ParseError {
    /// The script failed. A script whose exit code does not mean failure, such as `grep -c` that finds nothing, should end
    /// with `|| true`.
    #[error("the script {}{}", ended(*.code), printed(.output))]
    Exit {
        /// The exit code. `None` if a signal ended the script, or if it is not known how it ended.
        code: Option<i32>,
        /// The beginning of the script's output, escaped. It may be empty.
        output: String,
    },
    /// The script succeeded but printed nothing, or only white space.
    #[error("the script printed nothing")]
    Empty,
    /// The output is too large for this form.
    #[error("the output has {bytes} bytes; at most {bytes_max} are read")]
    TooLarge {
        /// The size of the output.
        bytes: usize,
        /// The maximum for this form.
        bytes_max: usize,
    },
    /// The form `number` got something other than one number.
    #[error("expected one number, got \"{output}\"{hint}")]
    NotANumber {
        /// The beginning of the output, escaped.
        output: String,
        /// A guess at what the user meant. It is empty if there is none.
        hint: &'static str,
    },
    /// No line could be parsed. The fields describe the first line.
    #[error("line {line}: {reason}: \"{text}\"")]
    Line {
        /// The number of the line, from 1.
        line: usize,
        /// The beginning of the line, escaped.
        text: String,
        /// What is wrong with the line.
        reason: String,
    },
    /// The form `json` got something that is not JSON.
    #[error("not JSON: {detail}")]
    Json {
        /// The JSON parser's message, with the position.
        detail: String,
    },
    /// The output is well-formed but contains no value.
    #[error("{what}: \"{output}\"")]
    NoValue {
        what: &'static str,
        /// The beginning of the output, escaped.
        output: String,
    },
}

impl ParseError {
    /// The error for the failed script of `output`.
    pub(super) fn exit(output: &Printed<'_>) -> Self {
        ParseError::Exit { code: output.exit_code, output: excerpt(output.stdout.trim_ascii()) }
    }
}

fn ended(code: Option<i32>) -> String {
    match code {
        Some(code) => format!("exited with {code}"),
        None => "was ended by a signal".to_owned(),
    }
}

fn printed(output: &str) -> String {
    if output.is_empty() { String::new() } else { format!(", having printed \"{output}\"") }
}

/// Why a pattern can't be used as a counter's `regex`.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PatternError {
    /// The pattern is not a regular expression, or needs too much memory when compiled.
    #[error("not a usable regular expression: {0}")]
    Syntax(String),
    /// The pattern has no named capture.
    #[error("the regular expression has no named capture; write (?<name>...) around what is to be read")]
    NoCapture,
    /// The pattern's only named capture is `instance`, so there is no capture for the value.
    #[error("the capture `instance` names a series, but no other capture holds its value; add (?<value>...)")]
    NoValue,
}
