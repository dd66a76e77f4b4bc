//! Reads the product's source files, for definitions and doc comments that the tests can't reach by calling the product.

use syn::{Attribute, Expr, ExprLit, Ident, Item, Lit, Macro, Meta};

use super::one_line;
use crate::manual::page::in_repository;

/// Reads a file of the repository. Of a Rust file, it leaves out the tests at the end.
pub(super) fn text_of(path: &str) -> String {
    let text = std::fs::read_to_string(in_repository(path)).unwrap_or_else(|error| panic!("{path}: {error}"));
    text.split("#[cfg(test)]\nmod tests {").next().unwrap().to_string()
}

pub(super) fn items_of(path: &str) -> Vec<Item> {
    syn::parse_file(&text_of(path)).unwrap_or_else(|error| panic!("{path}: {error}")).items
}

/// Finds the invocation of a macro at the top level of a file.
pub(super) fn invocation(path: &str, name: &str) -> Macro {
    let found = items_of(path).into_iter().find_map(|item| match item {
        Item::Macro(item) if item.mac.path.is_ident(name) => Some(item.mac),
        _ => None,
    });
    found.unwrap_or_else(|| panic!("{path} does not invoke `{name}!`"))
}

/// The value of an expression that is a string literal.
pub(super) fn string_in(expression: &Expr) -> Option<String> {
    match expression {
        Expr::Lit(ExprLit { lit: Lit::Str(literal), .. }) => Some(literal.value()),
        _ => None,
    }
}

/// The doc comment among these attributes, with its line breaks.
pub(super) fn doc_comment(attributes: &[Attribute]) -> String {
    let lines = attributes.iter().filter_map(|attribute| match &attribute.meta {
        Meta::NameValue(pair) if pair.path.is_ident("doc") => string_in(&pair.value),
        _ => None,
    });
    lines.map(|line| format!("{}\n", line.trim())).collect()
}

/// The first paragraph of an item's doc comment. Further paragraphs are for programmers.
pub(super) fn description(item: &Ident, attributes: &[Attribute]) -> String {
    let description = one_line(doc_comment(attributes).split("\n\n").next().unwrap());
    assert!(!description.is_empty(), "`{item}` needs a doc comment, which the manual shows to users");
    description
}
