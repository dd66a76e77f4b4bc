//! Reads configuration documents from YAML and JSON, as people type them and as editors save them.
//!
//! [`parse`] turns a text into a [`Node`] for each document. A node keeps each scalar as it
//! was typed, because only its field determines whether `1.10` is a number or a text. [`Node::to_document`] decides that by the schema
//! of the kind. Its result is for [`read_document`](rscaler_types::read_document), which is strict: nothing here refuses a value,
//! it only writes unambiguous forms in the usual way.

mod json;
mod libyaml;
pub mod packs;
mod quoting;
mod shape;
mod spaces;
pub mod starter;
#[cfg(test)]
mod tests;
mod tree;

pub use json::Events as JsonEvents;
pub use libyaml::Events;
pub use shape::{Form, form_of, parse_flag};
pub use tree::{Event, Node, Position, Style, Token};

use rscaler_types::Problem;
use rscaler_util::text::{EncodingError, decode};

/// Why a text can't be parsed into documents. The messages name the line. They quote no value, because a value may be a secret.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum Error {
    /// The bytes are not text.
    #[error(transparent)]
    Encoding(#[from] EncodingError),
    /// The text is not in the format: `YAML` or `JSON`.
    #[error("this is not {0}: {1}")]
    Syntax(&'static str, String),
    /// The text is well-formed as far as it was read, but is ambiguous or exceeds a limit.
    #[error("{0}")]
    Refused(String),
    /// The text has too many values.
    #[error("there are more than {} values: apply the documents in parts", tree::VALUES_MAX)]
    TooManyValues,
    /// A character that looks like a space is where YAML needs a real one.
    #[error("line {line} has {space}, which is not a space in YAML: type a plain space, or none")]
    OddSpace {
        /// The number of the line, counted from 1.
        line: usize,
        /// The name of the character, such as `a no-break space (U+00A0)`.
        space: String,
    },
}

impl From<Error> for Problem {
    fn from(error: Error) -> Problem {
        match error {
            Error::TooManyValues => Problem::too_large(error.to_string()),
            _ => Problem::malformed(error.to_string()),
        }
    }
}

/// Parses YAML or JSON. Each item of a list is a document, and empty documents are skipped.
///
/// # Errors
/// The first mistake. The work until then is in proportion to the text that was read.
pub fn parse(text: &str) -> Result<Vec<Node>, Error> {
    // YAML allows a byte order mark before each document, where `cat` leaves it. libyaml does not.
    let joined = text.contains("\n\u{feff}").then(|| text.replace("\n\u{feff}", "\n"));
    let text = joined.as_deref().unwrap_or(text);
    // Try the JSON parser first, because some JSON is not valid YAML: several objects in a row, and some characters in strings.
    if text.trim_start().starts_with(['{', '['])
        && let Ok(events) = json::Events::new(text)
    {
        return tree::build(events).map(tree::documents);
    }
    let documents = tree::documents(parse_yaml(text)?);
    match documents.iter().find_map(spaces::in_outline) {
        Some(error) => Err(error),
        None => Ok(documents),
    }
}

/// Like [`parse`], for a text that must be JSON.
pub fn parse_json(text: &str) -> Result<Vec<Node>, Error> {
    tree::build(json::Events::new(text)?).map(tree::documents)
}

/// Parses a request body that must be exactly one JSON value.
pub fn parse_json_body(body: &[u8]) -> Result<Node, Error> {
    let text = decode(body)?;
    match <[Node; 1]>::try_from(tree::build(json::Events::new(&text)?)?) {
        Ok([node]) => Ok(node),
        Err(nodes) => Err(Error::Syntax("JSON", format!("one value is needed, not {}", nodes.len()))),
    }
}

fn parse_yaml(text: &str) -> Result<Vec<Node>, Error> {
    match build_tree(text) {
        Err(error @ Error::Syntax(..)) => match quoting::repair(text) {
            Some(repaired) => build_tree(&repaired).map_err(|error| explain(&repaired, error)),
            None => Err(explain(text, error)),
        },
        other => other,
    }
}

fn build_tree(text: &str) -> Result<Vec<Node>, Error> {
    tree::build(libyaml::Events::new(text)?)
}

/// Replaces a syntax error with one about an unusual space character, if such a character has caused it.
fn explain(text: &str, error: Error) -> Error {
    match error {
        Error::Syntax(..) => spaces::behind_syntax_error(text).unwrap_or(error),
        other => other,
    }
}
