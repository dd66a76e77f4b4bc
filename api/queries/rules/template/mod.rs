//! The templates of Prometheus: Go's `text/template` with further functions.
//!
//! The existing crates are not used, because they print `<no value>` for a missing label, and put no limit on the work or the memory of a
//! template. `parse` builds a tree, and `run` walks it, with the `functions` and the `format` of Go.

mod error;
mod format;
mod functions;
mod humanize;
mod parse;
mod run;
#[cfg(test)]
mod template_test;
mod value;

use std::collections::BTreeMap;

use rscaler_labels::Labels;

pub use self::error::SyntaxError;
use self::parse::Node;
use crate::Context;

/// A template, or a function in it, may produce at most this many bytes.
const TEXT_BYTES_MAX: usize = 64 << 10;
/// How deep actions, brackets and calls of templates may be nested.
const DEPTH_MAX: usize = 32;

/// A parsed template. It knows `$labels`, `$value`, `$externalLabels` and `$externalURL`.
#[derive(Debug)]
pub struct Template {
    body: Vec<Node>,
    /// The named templates that this template declares with `define`.
    defined: BTreeMap<String, Vec<Node>>,
}

impl Template {
    /// # Errors
    /// The text is not a valid template.
    pub fn parse(text: &str) -> Result<Template, SyntaxError> {
        parse::template(text)
    }

    /// Expands the template for a result of an expression. If that fails, the returned text describes the error.
    pub fn expand(&self, context: &Context<'_>, labels: &Labels, value: f64) -> String {
        run::template(self, context, labels, value)
            .unwrap_or_else(|why| format!("<error expanding template: {why}>"))
    }
}
