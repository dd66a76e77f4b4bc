//! Rewrites a query so that `promql-parser` reads it as Prometheus would.
//!
//! That parser panics on huge durations, knows no arithmetic in them, refuses `offset 0s`, `1_000` and backslashes in raw
//! strings, and compiles patterns in another dialect. So it gets only plain numbers, and placeholders for strings.

use std::fmt::Write;

use promql_parser::parser;
use rscaler_labels::{MatchOp, Matcher};

use super::lower::Lowering;
use super::tokens::{self, Kind, Token};
use crate::expr::{Expr, Scalar};
use crate::text::DURATION_MS_MAX;
use crate::{Error, Result, bad, experimental};

const PLACEHOLDER: &str = "__text_";

/// The original texts that the placeholders replace. The value of a matcher is stored with its operator.
#[derive(Default)]
pub(crate) struct Texts(Vec<(String, MatchOp)>);

impl Texts {
    fn add(&mut self, text: &str, op: MatchOp) -> String {
        self.0.push((text.to_string(), op));
        format!("{PLACEHOLDER}{}_", self.0.len() - 1)
    }

    /// Returns the original text of a name or a string in the parser's tree.
    pub(crate) fn get<'a>(&'a self, name: &'a str) -> (&'a str, MatchOp) {
        let find = || self.0.get(name.strip_prefix(PLACEHOLDER)?.strip_suffix('_')?.parse::<usize>().ok()?);
        find().map_or((name, MatchOp::Equal), |(text, op)| (text, *op))
    }

    fn restore(&self, message: &str) -> String {
        message.split('\'').map(|part| self.get(part).0).collect::<Vec<_>>().join("'")
    }
}

/// Parses and checks a query.
pub(crate) fn parse(query: &str) -> Result<Expr> {
    parse_tokens(query, &tokens::split(query)?)
}

/// The matchers of each selector in a query.
///
/// # Errors
/// The query is wrong.
pub fn selectors(query: &str) -> Result<Vec<Vec<Matcher>>> {
    Ok(lower(query, &tokens::split(query)?)?.1)
}

fn parse_tokens(query: &str, tokens: &[Token]) -> Result<Expr> {
    Ok(lower(query, tokens)?.0)
}

fn lower(query: &str, tokens: &[Token]) -> Result<(Expr, Vec<Vec<Matcher>>)> {
    let mut texts = Texts::default();
    let tree = parser::parse(&rewrite(query, tokens, &mut texts)?);
    let tree = tree.map_err(|why| {
        Error::BadQuery(format!("parse error: {}{}", texts.restore(&why), advice_on_hyphens(tokens)))
    })?;
    let lowering = Lowering::new(&texts);
    Ok((lowering.expr(&tree)?, lowering.selectors.take()))
}

/// Explains the error for a range after a name with a hyphen, as in `orders-pending[5m]`. For other queries, it is empty.
fn advice_on_hyphens(tokens: &[Token]) -> &'static str {
    let has_such_name = tokens.windows(3).any(|three| {
        let [hyphen, word, bracket] = three else { return false };
        hyphen.is_any(&["-"]) && word.at == hyphen.at + 1 && bracket.text.starts_with('[')
    });
    if has_such_name {
        r#". A hyphen is read as a subtraction: write such a name as {"my-name"}"#
    } else {
        ""
    }
}

fn rewrite(query: &str, tokens: &[Token], texts: &mut Texts) -> Result<String> {
    let mut out = String::new();
    let mut at = 0;
    while let Some(token) = tokens.get(at) {
        let before = tokens[..at].last();
        let rest = &tokens[at + 1..];
        let follows_operand =
            before.is_some_and(|previous| !previous.is_operator() && !previous.is_any(&["(", ",", "bool"]));
        let unexpected = |why: &str| Err(tokens::error_at(query, token.at, why));
        let _ = match &token.kind {
            Kind::Number(number) => write!(out, "{number:?} "),
            Kind::String(text) => {
                write!(out, "\"{}\" ", texts.add(text, before.and_then(match_op).unwrap_or(MatchOp::Equal)))
            }
            Kind::Symbol if match_op(token).is_some() => write!(out, "= "),
            Kind::Word if token.is_in_braces => {
                if before.is_some_and(|previous| matches!(previous.kind, Kind::String(_))) {
                    return unexpected(&format!(
                        "unexpected {:?} in label matching, expected \",\" or \"}}\"",
                        token.text
                    ));
                }
                write!(out, "{} ", texts.add(token.text, MatchOp::Equal))
            }
            _ if token.is_any(&["["]) => {
                let Some(length) = rest.iter().position(|next| next.is_any(&["]"])) else {
                    return unexpected("unclosed left bracket");
                };
                at += length + 1;
                write!(out, "[{}] ", range(query, &rest[..length])?)
            }
            _ if follows_operand && token.is_any(&["offset"]) && !rest.is_empty() => {
                let signs = rest.iter().take_while(|next| next.is_any(&["+", "-"])).count();
                let length = rest.len().min(signs + tokens::closing(&rest[signs..]).unwrap_or(0) + 1);
                at += length;
                write!(out, "offset {:?} ", seconds(query, &rest[..length])?)
            }
            _ if follows_operand && token.is_any(&["anchored", "smoothed"]) => {
                return experimental(&format!("the modifier {}", token.text));
            }
            _ if token.is_any(&["step"]) && tokens::closing(rest).is_some() => {
                return experimental("the function step()");
            }
            // These words are names here. They get placeholders, because the parser would read them as keywords.
            _ if token.is_any(&["offset", "step", "anchored", "smoothed"])
                || token.text.starts_with(PLACEHOLDER) =>
            {
                write!(out, "{} ", texts.add(token.text, MatchOp::Equal))
            }
            _ => write!(out, "{} ", token.text),
        };
        at += 1;
    }
    Ok(out)
}

fn match_op(token: &Token) -> Option<MatchOp> {
    match token.text {
        _ if !token.is_in_braces => None,
        "=" => Some(MatchOp::Equal),
        "!=" => Some(MatchOp::NotEqual),
        "=~" => Some(MatchOp::Matches),
        "!~" => Some(MatchOp::DoesNotMatch),
        _ => None,
    }
}

/// Rewrites the tokens between brackets: a range, and for a subquery a colon and an optional step.
fn range(query: &str, tokens: &[Token]) -> Result<String> {
    let Some(colon) = tokens.iter().position(|token| token.text == ":") else {
        return positive_seconds(query, tokens);
    };
    let length = positive_seconds(query, &tokens[..colon])?;
    let step = match &tokens[colon + 1..] {
        [] => String::new(),
        step => positive_seconds(query, step)?,
    };
    Ok(format!("{length}:{step}"))
}

fn positive_seconds(query: &str, tokens: &[Token]) -> Result<String> {
    let seconds = seconds(query, tokens)?;
    if seconds > 0.0 { Ok(format!("{seconds:?}")) } else { bad("duration must be greater than 0") }
}

/// The value of a duration or of arithmetic on durations, cut to milliseconds.
fn seconds(query: &str, tokens: &[Token]) -> Result<f64> {
    const EXPECTED: &str = "expected a duration, such as 5m or 1h30m";
    for token in tokens {
        if token.is_any(&["step", "range", "min_of", "max_of"]) {
            return bad(format!("{}() is not supported in a duration; write one such as 5m", token.text));
        } else if !matches!(token.kind, Kind::Number(_))
            && !token.is_any(&["+", "-", "*", "/", "%", "^", "(", ")"])
        {
            return Err(tokens::error_at(
                query,
                token.at,
                &format!("unexpected {:?}, {EXPECTED}", token.text),
            ));
        }
    }
    let seconds = match tokens {
        [Token { kind: Kind::Number(seconds), .. }] => *seconds,
        _ => match parse_tokens(query, tokens) {
            Ok(Expr::Scalar(Scalar::Number(seconds))) => seconds,
            _ => return bad(format!("parse error: {EXPECTED}")),
        },
    };
    let ms = ((seconds * 1e6).round() / 1e3).trunc();
    if ms.abs() <= DURATION_MS_MAX as f64 {
        Ok(ms / 1e3)
    } else {
        bad("duration out of range: at most 292 years")
    }
}
