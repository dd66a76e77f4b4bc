//! The templates of Prometheus: Go's `text/template` with further functions.
//!
//! No crate fits: they print `<no value>` for a label that is missing, and put no limit on the work or the memory of a template.
//! `parse` makes a tree, and `run` walks it, with the `functions` and the `format` of Go.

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

/// The longest text that a template, or a function in it, may make.
const TEXT_BYTES_MAX: usize = 64 << 10;
/// How deep actions, brackets and calls of templates may be nested.
const DEPTH_MAX: usize = 32;

/// A parsed template. It knows `$labels`, `$value`, `$externalLabels` and `$externalURL`.
#[derive(Debug)]
pub struct Template {
    body: Vec<Node>,
    /// What it defines with `define`.
    defined: BTreeMap<String, Vec<Node>>,
}

impl Template {
    /// # Errors
    /// What is wrong with it.
    pub fn parse(text: &str) -> Result<Template, SyntaxError> {
        parse::template(text)
    }

    /// The text for a result of an expression. If that fails, the text says why.
    pub fn expand(&self, context: &Context<'_>, labels: &Labels, value: f64) -> String {
        run::template(self, context, labels, value)
            .unwrap_or_else(|why| format!("<error expanding template: {why}>"))
    }
}
