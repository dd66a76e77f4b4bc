//! Finds a no-break space, or a similar character, that has made a YAML text invalid. The parser treats it as a letter, and fails at a
//! later line or not at all. Within a value it may be intended, so a text is never refused just for having one.

use rscaler_types::odd_space_name;

use super::Error;
use super::libyaml::Events;
use super::tree::{self, Content, Node};

/// Texts that are longer than this are not searched, because the search parses the text up to a dozen times.
const TEXT_BYTES_MAX: usize = 1 << 20;
/// The search considers at most this many unusual spaces as the cause of an error.
const SUSPECTS_MAX: usize = 1024;

/// Finds the unusual space that has caused a syntax error: the first one whose replacement lets the parser get further.
pub(super) fn behind_syntax_error(text: &str) -> Option<Error> {
    if text.len() > TEXT_BYTES_MAX {
        return None;
    }
    let suspects: Vec<(usize, &str)> = text.match_indices(is_odd).take(SUSPECTS_MAX).collect();
    if suspects.is_empty() {
        return None;
    }
    let reached = progress(text);
    let culprit =
        suspects.partition_point(|(at, space)| progress_with_plain_spaces(text, at + space.len()) <= reached);
    let (at, space) = *suspects.get(culprit)?;
    error(text[..at].matches('\n').count() + 1, space)
}

/// Returns how far the parser gets if the odd spaces before `end` are replaced with plain ones.
fn progress_with_plain_spaces(text: &str, end: usize) -> usize {
    let (head, tail) = text.split_at(end);
    progress(&(head.replace(is_odd, " ") + tail))
}

/// Reports an unusual space that has become part of a top-level key, or has turned a whole document into one scalar. Neither is ever
/// valid.
pub(super) fn in_outline(document: &Node) -> Option<Error> {
    match &*document.content {
        Content::Map(fields) => {
            let spoilt = fields.iter().filter(|(name, _)| name.contains(is_odd));
            let (name, value) = spoilt.min_by_key(|(_, value)| value.line_of(""))?;
            error(value.line_of(""), name)
        }
        Content::Plain(text) => {
            let (_, value) = text.split_once(':')?;
            if value.starts_with(is_odd) { error(document.line_of(""), value) } else { None }
        }
        Content::Text(_) | Content::List(_) => None,
    }
}

/// How many events are read before the first mistake.
fn progress(text: &str) -> usize {
    let Ok(events) = Events::new(text) else { return 0 };
    let mut count = 0;
    let built = tree::build(events.inspect(|_| count += 1));
    if built.is_ok() { usize::MAX } else { count }
}

fn is_odd(c: char) -> bool {
    !c.is_ascii() && odd_space_name(c).is_some()
}

/// The error for the first odd space in `text`.
fn error(line: usize, text: &str) -> Option<Error> {
    text.chars().find_map(odd_space_name).map(|space| Error::OddSpace { line, space })
}
