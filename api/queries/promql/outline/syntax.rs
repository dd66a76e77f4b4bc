//! The structure of a valid query, read from its tokens. The parser's tree does not tell where in the text its nodes are.

use std::ops::Range;

use crate::parse::tokens::{Kind, Token, closing};

pub(super) type Tokens<'a> = &'a [Token<'a>];

/// The keywords that may be followed by a list of labels.
const GROUPINGS: [&str; 6] = ["by", "without", "on", "ignoring", "group_left", "group_right"];

/// The part of the query that these tokens span.
pub(super) fn text<'a>(query: &'a str, tokens: Tokens<'_>) -> &'a str {
    tokens.first().zip(tokens.last()).map_or("", |(first, last)| &query[first.at..last.at + last.text.len()])
}

pub(super) fn are_equal(one: Tokens<'_>, other: Tokens<'_>) -> bool {
    one.len() == other.len() && one.iter().zip(other).all(|(one, other)| one.text == other.text)
}

/// Removes the parentheses that enclose all of the tokens.
pub(super) fn bare(mut tokens: Tokens<'_>) -> Tokens<'_> {
    while let Some(last) = closing(tokens).filter(|last| last + 1 == tokens.len()) {
        tokens = &tokens[1..last];
    }
    tokens
}

/// The positions of the tokens that are in no parentheses and no brackets.
fn outermost(tokens: Tokens<'_>) -> Vec<usize> {
    let mut positions = Vec::new();
    let mut depth = 0;
    for (at, token) in tokens.iter().enumerate() {
        depth += i32::from(token.is_any(&["(", "["])) - i32::from(token.is_any(&[")", "]"]));
        if depth == 0 {
            positions.push(at);
        }
    }
    positions
}

/// Whether an operand ends before this position. If not, a `-` there is a sign, and `offset` is the name of a metric.
fn follows_operand(tokens: Tokens<'_>, at: usize) -> bool {
    match &tokens[..at] {
        [.., operand, last] if last.is_any(&["offset"]) => !may_end_operand(operand),
        [.., last] => may_end_operand(last),
        [] => false,
    }
}

fn may_end_operand(token: &Token<'_>) -> bool {
    !token.is_operator() && !token.is_any(&["(", ",", "bool", "@"])
}

/// How many tokens belong to a keyword such as `by` and to its labels, if `tokens` begin with one.
fn grouping_length(tokens: Tokens<'_>) -> Option<usize> {
    let (_, rest) = tokens.split_first().filter(|(first, _)| first.is_any(&GROUPINGS))?;
    Some(closing(rest).map_or(1, |last| last + 2))
}

fn after_groupings(mut tokens: Tokens<'_>) -> Tokens<'_> {
    while let Some(length) = grouping_length(tokens) {
        tokens = &tokens[length..];
    }
    tokens
}

/// The operator that is applied last, with its operands.
pub(super) struct Binary<'a> {
    pub(super) left: Tokens<'a>,
    pub(super) operator: &'a Token<'a>,
    /// The modifiers of the operator, such as `bool` and `on (node)`.
    pub(super) modifiers: Tokens<'a>,
    pub(super) right: Tokens<'a>,
    /// All tokens after `left`.
    pub(super) tail: Tokens<'a>,
}

impl<'a> Binary<'a> {
    pub(super) fn of(tokens: Tokens<'a>) -> Option<Binary<'a>> {
        let operators = outermost(tokens).into_iter().rev();
        let operators = operators.filter(|&at| tokens[at].is_operator() && follows_operand(tokens, at));
        let (left, tail) = tokens.split_at(operators.min_by_key(|&at| precedence(&tokens[at]))?);
        let (operator, rest) = tail.split_first()?;
        let has_bool = rest.first()?.is_any(&["bool"]);
        let right = after_groupings(&rest[usize::from(has_bool)..]);
        Some(Binary { left, operator, modifiers: &rest[..rest.len() - right.len()], right, tail })
    }

    /// Whether it is a comparison without `bool`.
    pub(super) fn is_filter(&self) -> bool {
        self.operator.is_comparison() && !self.modifiers.first().is_some_and(|token| token.is_any(&["bool"]))
    }
}

fn precedence(operator: &Token<'_>) -> u8 {
    match operator {
        token if token.is_any(&["or"]) => 0,
        token if token.is_any(&["and", "unless"]) => 1,
        token if token.is_comparison() => 2,
        token if token.is_any(&["+", "-"]) => 3,
        token if token.is_any(&["^"]) => 5,
        _ => 4,
    }
}

/// A function or an aggregation.
pub(super) struct Call<'a> {
    pub(super) name: &'a Token<'a>,
    pub(super) arguments: Vec<Tokens<'a>>,
}

impl<'a> Call<'a> {
    /// Parses a call. Returns `None` unless the tokens are exactly one call.
    pub(super) fn of(tokens: Tokens<'a>) -> Option<Call<'a>> {
        let (name, rest) = tokens.split_first().filter(|(name, _)| name.kind == Kind::Word)?;
        let rest = after_groupings(rest);
        let last = closing(rest).filter(|last| after_groupings(&rest[last + 1..]).is_empty())?;
        let list = &rest[1..last];
        let mut arguments = Vec::new();
        let mut begin = 0;
        for comma in outermost(list).into_iter().filter(|&at| list[at].is_any(&[","])) {
            arguments.push(&list[begin..comma]);
            begin = comma + 1;
        }
        arguments.push(&list[begin..]);
        Some(Call { name, arguments })
    }
}

/// The positions of the tokens of each selector: its name, its braces, or both.
pub(super) fn selectors(tokens: Tokens<'_>) -> Vec<Range<usize>> {
    let mut found = Vec::new();
    let mut at = 0;
    while at < tokens.len() {
        let rest = &tokens[at..];
        if let Some(length) = grouping_length(rest) {
            at += length;
            continue;
        }
        let mut length = usize::from(is_metric(tokens, at));
        if rest.get(length).is_some_and(|token| token.is_any(&["{"])) {
            length = rest.iter().position(|token| token.is_any(&["}"])).map_or(rest.len(), |last| last + 1);
        }
        if length > 0 {
            found.push(at..at + length);
        }
        at += length.max(1);
    }
    found
}

fn is_metric(tokens: Tokens<'_>, at: usize) -> bool {
    let token = &tokens[at];
    let next = tokens.get(at + 1);
    let is_called = next.is_some_and(|token| token.is_any(&["(", "by", "without"]));
    let is_infix = token.is_operator() || token.is_any(&["offset"]);
    let is_keyword = token.is_any(&["bool"]) || is_infix && follows_operand(tokens, at);
    token.kind == Kind::Word && !is_called && !is_keyword
}
