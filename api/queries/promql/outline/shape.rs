//! Recognises two queries as the same formula, even if their spacing, their windows or their additional matchers differ.

use std::collections::BTreeSet;

use super::syntax::{self, Call, Tokens};
use crate::Result;
use crate::parse::tokens::{self, Kind};

/// A query, split into the part that two uses of one formula share, and the parts in which they may differ.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Shape {
    /// The text of the query outside braces and brackets.
    pub skeleton: String,
    /// The texts in brackets, such as `5m`.
    pub windows: BTreeSet<String>,
    /// The label, the operator and the value of each matcher.
    pub matchers: BTreeSet<(String, String, String)>,
}

impl Shape {
    /// Returns the shape of a query. If the query is the maximum, the minimum or the mean of an operand, the operand's shape follows.
    ///
    /// # Errors
    /// If the query has no valid tokens.
    pub fn all_of(query: &str) -> Result<Vec<Shape>> {
        let tokens = tokens::split(query)?;
        let whole = syntax::bare(&tokens);
        let call = Call::of(whole).filter(|call| call.name.is_any(&["max", "min", "avg"]));
        let inner = call.and_then(|call| call.arguments.first().copied());
        Ok([whole].into_iter().chain(inner).map(Shape::of).collect())
    }

    fn of(tokens: Tokens<'_>) -> Shape {
        let tokens = syntax::bare(tokens);
        let mut shape = Shape::default();
        let mut window: Option<String> = None;
        for token in tokens.iter().filter(|token| !token.is_in_braces && !token.is_any(&["{", "}"])) {
            match (token.text, &mut window) {
                ("[", _) => window = Some(String::new()),
                ("]", _) => shape.windows.extend(window.take()),
                (text, Some(window)) => window.push_str(text),
                (text, None) => shape.skeleton.extend([text, " "]),
            }
        }
        for matcher in tokens.split(|token| !token.is_in_braces || token.text == ",") {
            match matcher {
                [label, op, tokens::Token { kind: Kind::String(value), .. }] => {
                    shape.matchers.insert((label.text.to_string(), op.text.to_string(), value.clone()));
                }
                [name] => shape.skeleton.extend([name.text, " "]),
                _ => {}
            }
        }
        shape
    }
}
