//! Finds what an alerting expression measures, and what it compares that value with.
//!
//! The result of such an expression is empty while all is well, so a graph must draw its parts instead. The parts are cut from the text,
//! and stay as their author wrote them. Start with [`measures`].

mod narrow;
mod shape;
mod syntax;
#[cfg(test)]
mod tests;
mod units;

pub use narrow::{of_alert, quoted, selector_texts, within};
pub use shape::Shape;
pub use units::{YES_OR_NO, unit_of};

use self::syntax::{Binary, Call, Tokens};
use crate::expr::{Expr, Scalar};
use crate::parse::{prepare, tokens};
use crate::{Query, Result};

/// An expression has at most this many measures, and each measure at most this many limits.
const PARTS_MAX: usize = 8;

/// Something that an expression measures.
#[derive(Clone, PartialEq, Debug)]
pub struct Measure {
    /// Its PromQL.
    pub expr: String,
    /// `expr` with its `and` and `unless` clauses that drop series regardless of their values.
    pub watched: String,
    /// The comparisons of this measure. The list is empty if the expression compares nothing.
    pub limits: Vec<Limit>,
    /// Whether the results of the expression have the labels of its series.
    pub labels_results: bool,
    /// Whether `expr` only shows if the expression has a result. This is used if no measure decides the result.
    pub is_presence: bool,
}

/// A comparison that a measure must pass to become a result.
#[derive(Clone, PartialEq, Debug)]
pub struct Limit {
    /// The operator, such as `>`. The measure is its left operand.
    pub op: &'static str,
    /// The right operand of the comparison.
    pub bound: Bound,
}

/// What a measure is compared with.
#[derive(Clone, PartialEq, Debug)]
pub enum Bound {
    /// A finite number.
    Number(f64),
    /// A PromQL expression that returns series.
    Series(String),
}

/// Returns the measures of an alerting expression. There is at least one. If a measure gives its value to the results, it comes first.
///
/// # Errors
/// If the query is not valid.
pub fn measures(query: &str) -> Result<Vec<Measure>> {
    let filters = Query::parse(query)?.filters();
    let tokens = tokens::split(query)?;
    let mut parts = parts_of(&tokens);
    parts.retain(Part::is_compared);
    let found = merged(parts).into_iter().take(PARTS_MAX).map(|part| part.written(query));
    if let Ok(found) = found.collect::<Result<Vec<_>>>()
        && !found.is_empty()
    {
        return Ok(found);
    }
    let whole = syntax::text(query, syntax::bare(&tokens));
    let expr = if filters { format!("group without () ({whole})") } else { whole.to_string() };
    let limits = Vec::from_iter(filters.then_some(Limit { op: "==", bound: Bound::Number(1.0) }));
    Ok(vec![Measure { watched: expr.clone(), expr, limits, labels_results: true, is_presence: filters }])
}

/// A [`Measure`] that is still made of tokens.
struct Part<'a> {
    measure: Tokens<'a>,
    /// The clauses that filter the measure. Each begins with its `and` or `unless`.
    guards: Vec<Tokens<'a>>,
    limits: Vec<(&'static str, Tokens<'a>)>,
    labels_results: bool,
}

impl<'a> Part<'a> {
    fn of(measure: Tokens<'a>) -> Part<'a> {
        Part { measure: syntax::bare(measure), guards: Vec::new(), limits: Vec::new(), labels_results: true }
    }

    fn is_compared(&self) -> bool {
        !self.limits.is_empty()
    }

    fn written(self, query: &str) -> Result<Measure> {
        let expr = syntax::text(query, self.measure).to_string();
        let mut watched = if self.guards.is_empty() { expr.clone() } else { format!("({expr})") };
        for guard in self.guards {
            watched.extend([" ", syntax::text(query, guard)]);
        }
        Query::parse(&watched)?;
        let mut limits = Vec::new();
        for (op, bound) in self.limits.into_iter().take(PARTS_MAX) {
            limits.push(Limit { op, bound: bound_of(syntax::text(query, syntax::bare(bound)))? });
        }
        Ok(Measure { expr, watched, limits, labels_results: self.labels_results, is_presence: false })
    }
}

fn bound_of(text: &str) -> Result<Bound> {
    Ok(match prepare::parse(text)? {
        Expr::Scalar(Scalar::Number(number)) if number.is_finite() => Bound::Number(number),
        Expr::Scalar(_) => Bound::Series(format!("vector({text})")),
        _ => Bound::Series(text.to_string()),
    })
}

/// Joins the parts that have the same measure, as in `t < 10 or t > 30`.
fn merged(parts: Vec<Part<'_>>) -> Vec<Part<'_>> {
    let mut all: Vec<Part<'_>> = Vec::new();
    for part in parts {
        let Some(same) = all.iter_mut().find(|other| syntax::are_equal(other.measure, part.measure)) else {
            all.push(part);
            continue;
        };
        same.limits.extend(part.limits);
        same.guards
            .retain(|guard| part.guards.iter().any(|other_guard| syntax::are_equal(other_guard, guard)));
    }
    all
}

fn parts_of(tokens: Tokens<'_>) -> Vec<Part<'_>> {
    let tokens = syntax::bare(tokens);
    let found = match (Binary::of(tokens), Call::of(tokens)) {
        (Some(binary), _) if binary.operator.is_any(&["or"]) => {
            parts_of(binary.left).into_iter().chain(parts_of(binary.right)).collect()
        }
        (Some(binary), _) if binary.operator.is_any(&["and", "unless"]) => of_guarded(&binary),
        (Some(binary), _) if binary.is_filter() => vec![of_comparison(&binary)],
        // In arithmetic such as `(up == 0) * on (node) group_left (role) roles`, the first operand with a selector has the measure.
        (Some(Binary { left, right, .. }), _) => {
            relabelled(parts_of(if syntax::selectors(left).is_empty() { right } else { left }))
        }
        (None, Some(call)) if !call.name.is_any(&["absent", "vector"]) => {
            relabelled(call.arguments.into_iter().flat_map(parts_of).collect())
        }
        (None, _) => Vec::new(),
    };
    if found.iter().any(Part::is_compared) { found } else { vec![Part::of(tokens)] }
}

/// Marks parts whose series get other labels before they become results.
fn relabelled(mut parts: Vec<Part<'_>>) -> Vec<Part<'_>> {
    parts.iter_mut().for_each(|part| part.labels_results = false);
    parts
}

fn of_guarded<'a>(binary: &Binary<'a>) -> Vec<Part<'a>> {
    let mut parts = parts_of(binary.left);
    if !binary.right.iter().any(tokens::Token::is_comparison) {
        parts.iter_mut().filter(|part| part.labels_results).for_each(|part| part.guards.push(binary.tail));
        return parts;
    }
    let of_right = relabelled(parts_of(binary.right));
    if binary.operator.is_any(&["and"]) {
        // A right side with further alternatives describes exceptions, and not a second limit.
        if of_right.iter().all(Part::is_compared) || !parts.iter().any(Part::is_compared) {
            parts.retain(Part::is_compared);
            parts.extend(of_right);
        }
    } else if let [Part { measure, limits, .. }] = &of_right[..]
        && let [(op, bound)] = limits[..]
        && let Some(same) = parts.iter_mut().find(|part| syntax::are_equal(part.measure, measure))
        && syntax::selectors(bound).is_empty()
    {
        same.limits.push((Comparison::of(op).negated, bound));
    }
    parts
}

fn of_comparison<'a>(binary: &Binary<'a>) -> Part<'a> {
    let comparison = Comparison::of(binary.operator.text);
    let (measure, op, bound) = if variability(binary.left) < variability(binary.right) {
        (binary.right, comparison.mirrored, binary.left)
    } else {
        (binary.left, comparison.symbol, binary.right)
    };
    // The measure may itself be a comparison, as in `10 < t < 30`.
    let inner = Binary::of(syntax::bare(measure)).filter(Binary::is_filter);
    let mut part = inner.map_or_else(|| Part::of(measure), |inner| of_comparison(&inner));
    part.limits.push((op, bound));
    part.labels_results &= binary.modifiers.is_empty();
    part
}

/// Of the two sides of a comparison, the more variable one is the measure.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Variability {
    Constant,
    Computed,
    Series,
}

fn variability(side: Tokens<'_>) -> Variability {
    let first_word = side.iter().find(|token| token.kind == tokens::Kind::Word);
    if !syntax::selectors(side).is_empty() && !first_word.is_some_and(|word| word.is_any(&["scalar"])) {
        Variability::Series
    } else if first_word.is_some() {
        Variability::Computed
    } else {
        Variability::Constant
    }
}

struct Comparison {
    symbol: &'static str,
    /// The equivalent operator if the two operands are swapped.
    mirrored: &'static str,
    negated: &'static str,
}

impl Comparison {
    fn of(symbol: &str) -> Comparison {
        let (symbol, mirrored, negated) = match symbol {
            ">" => (">", "<", "<="),
            ">=" => (">=", "<=", "<"),
            "<" => ("<", ">", ">="),
            "<=" => ("<=", ">=", ">"),
            "==" => ("==", "==", "!="),
            _ => ("!=", "!=", "=="),
        };
        Comparison { symbol, mirrored, negated }
    }
}
