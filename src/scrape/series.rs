//! The name and the labels with which the line of a sample begins.

use std::borrow::Cow;

use crate::LABELS_MAX;
use crate::cursor::Cursor;

/// Names and values of labels, in the order of the line.
pub type LabelPairs<'a> = Vec<(Cow<'a, str>, Cow<'a, str>)>;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Dialect {
    /// Blanks are allowed, and commas are optional.
    Text,
    /// No blanks are allowed.
    OpenMetrics,
    /// The syntax of a script's output. Blanks are allowed, and the number of labels has no limit.
    Script,
}

/// The token that the parser expected but did not find in a line.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Expected {
    MetricName,
    LabelName,
    EqualsSign,
    OpeningQuote,
    ClosingQuote,
    CommaOrBrace,
}

/// Reads the start of a line that a script printed. Returns the name of the metric and the rest of the line.
pub fn split_series<'a>(
    line: &'a str,
    labels: &mut LabelPairs<'a>,
) -> Result<(Cow<'a, str>, &'a str), Expected> {
    let mut at = Cursor::new(line);
    let metric = read(&mut at, Dialect::Script, labels)?;
    Ok((metric, at.line()))
}

/// Returns the name of the metric, and adds to `labels`. After an error, `at` points to the mistake.
#[inline]
pub(crate) fn read<'a>(
    at: &mut Cursor<'a>,
    dialect: Dialect,
    labels: &mut LabelPairs<'a>,
) -> Result<Cow<'a, str>, Expected> {
    let start = *at;
    let mut metric = at.name(true);
    skip_padding(at, dialect);
    if at.eat("{") {
        read_braces(at, dialect, &mut metric, labels)?;
    }
    metric.filter(|name| !name.is_empty()).ok_or_else(|| {
        *at = start;
        Expected::MetricName
    })
}

/// Reads labels up to the closing brace. A quoted text without a value is the name of the metric.
fn read_braces<'a>(
    at: &mut Cursor<'a>,
    dialect: Dialect,
    metric: &mut Option<Cow<'a, str>>,
    labels: &mut LabelPairs<'a>,
) -> Result<(), Expected> {
    let is_script = dialect == Dialect::Script;
    loop {
        skip_padding(at, dialect);
        if at.eat("}") {
            return Ok(());
        }
        let start = *at;
        let name = at.name(false).or_else(|| at.quoted(true));
        let Some(name) = name.filter(|name| is_script || !name.is_empty()) else {
            *at = start;
            return Err(Expected::LabelName);
        };
        skip_padding(at, dialect);
        if at.eat("=") {
            skip_padding(at, dialect);
            let lacking =
                if at.peek() == Some(b'"') { Expected::ClosingQuote } else { Expected::OpeningQuote };
            let value = at.quoted(dialect == Dialect::Text).ok_or(lacking)?;
            // Further labels are not stored, because these and the name of the metric already exceed the limit.
            if is_script || labels.len() < LABELS_MAX {
                labels.push((name, value));
            }
        } else if metric.is_none() && start.peek() == Some(b'"') && matches!(at.peek(), Some(b',' | b'}')) {
            *metric = Some(name);
        } else {
            return Err(Expected::EqualsSign);
        }
        skip_padding(at, dialect);
        if !at.eat(",") && dialect != Dialect::Text && at.peek() != Some(b'}') {
            return Err(Expected::CommaOrBrace);
        }
    }
}

fn skip_padding(at: &mut Cursor<'_>, dialect: Dialect) {
    if dialect != Dialect::OpenMetrics {
        at.blanks();
    }
}
