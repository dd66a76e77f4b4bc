//! Rewrites a query so that it returns fewer series. Label values are quoted, so that they can't change the query's syntax.

use std::collections::BTreeMap;
use std::fmt::Write;

use rscaler_labels::NAME;

use super::syntax;
use crate::expr::{Expr, Source, Vector};
use crate::parse::{prepare, tokens};
use crate::{Result, bad};

/// Limits the number of labels, because each one nests the query more deeply, and the depth of a query is limited.
const LABELS_MAX: usize = 32;

/// Formats a text as a PromQL string literal.
pub fn quoted(text: &str) -> String {
    format!("\"{}\"", text.replace('\\', r"\\").replace('"', "\\\"").replace('\n', r"\n"))
}

/// The query with a further matcher, such as `cluster="web"`, in each selector.
///
/// # Errors
/// If the query has no valid tokens, or becomes too long.
pub fn within(query: &str, matcher: &str) -> Result<String> {
    let tokens = tokens::split(query)?;
    let mut narrowed = String::new();
    let mut copied = 0;
    for selector in syntax::selectors(&tokens) {
        let selector = &tokens[selector];
        let (at, added) = match selector.iter().position(|token| token.is_any(&["{"])) {
            Some(brace) if brace + 2 == selector.len() => (selector[brace].at + 1, matcher.to_string()),
            Some(brace) => (selector[brace].at + 1, format!("{matcher}, ")),
            None => (selector[0].at + selector[0].text.len(), format!("{{{matcher}}}")),
        };
        narrowed.extend([&query[copied..at], &added]);
        copied = at;
        if narrowed.len() > tokens::BYTES_MAX {
            return bad("the query becomes too long with the matcher in each of its selectors");
        }
    }
    Ok(narrowed + &query[copied..])
}

/// Returns each selector that is meant to find series, without duplicates. Selectors inside `absent` are left out.
///
/// # Errors
/// If the query has no valid tokens.
pub fn selector_texts(query: &str) -> Result<Vec<&str>> {
    let tokens = tokens::split(query)?;
    let mut absent = Vec::new();
    for (at, _) in
        tokens.iter().enumerate().filter(|(_, token)| token.is_any(&["absent", "absent_over_time"]))
    {
        absent.extend(tokens::closing(&tokens[at + 1..]).map(|last| at..at + last + 1));
    }
    let mut texts = Vec::new();
    for selector in syntax::selectors(&tokens) {
        let is_expected = !absent.iter().any(|range| range.contains(&selector.start));
        let text = syntax::text(query, &tokens[selector]);
        if is_expected && !texts.contains(&text) {
            texts.push(text);
        }
    }
    Ok(texts)
}

/// The query for those series that agree with an alert in each of `labels` that they have. With `names`, they also have no other
/// labels than those.
///
/// Matchers in the selectors would be wrong here: `load > avg(load)` needs the series of all hosts.
///
/// # Errors
/// If the query is not valid.
pub fn of_alert(query: &str, labels: &BTreeMap<&str, &str>, names: Option<&[&str]>) -> Result<String> {
    // The matcher is only an optimization: it avoids reading the series of all hosts.
    let of_place = match labels.get_key_value("node").or(labels.get_key_value("cluster")) {
        Some((name, value)) if keeps_hosts_apart(query)? => {
            within(query, &format!("{name}={}", quoted(value)))?
        }
        _ => query.to_string(),
    };
    let mut narrowed = format!("({of_place})");
    for (name, value) in labels.iter().filter(|(name, _)| **name != NAME).take(LABELS_MAX) {
        let name = quoted(name);
        let value = quoted(&value.replace('$', "$$"));
        let with_value = format!(r#"label_replace(vector(1), {name}, {value}, "", "")"#);
        let _ = write!(narrowed, " and on ({name}) ({with_value} or vector(1))");
    }
    if let Some(names) = names {
        let names = Vec::from_iter(names.iter().map(|name| quoted(name)));
        let _ = write!(narrowed, " and ignoring ({}) vector(1)", names.join(", "));
    }
    Ok(narrowed)
}

/// Whether the results for a host depend only on the series of that host.
fn keeps_hosts_apart(query: &str) -> Result<bool> {
    let has_scalar = tokens::split(query)?.iter().any(|token| token.is_any(&["scalar"]));
    Ok(!has_scalar && matches!(prepare::parse(query)?, Expr::Vector(vector) if is_per_host(&vector)))
}

fn is_per_host(vector: &Vector) -> bool {
    match vector {
        Vector::Selector(_) | Vector::SampleTimes(_) => true,
        Vector::OverTime(_, range, _) => match &range.source {
            Source::Subquery { vector, .. } => is_per_host(vector),
            Source::Stored(_) => true,
        },
        Vector::Map(inner, _)
        | Vector::Round(inner, _)
        | Vector::Clamp(inner, ..)
        | Vector::WithScalar(inner, ..)
        | Vector::Histogram(inner, _) => is_per_host(inner),
        Vector::Aggregate(inner, _, grouping) => grouping.has("node") && is_per_host(inner),
        Vector::Join(join) => join.matching.has("node") && is_per_host(&join.many) && is_per_host(&join.one),
        Vector::Set(left, _, matching, right) => {
            matching.has("node") && is_per_host(left) && is_per_host(right)
        }
        _ => false,
    }
}
