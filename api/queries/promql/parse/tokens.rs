//! Splits the text of a query, and limits its size.

use promql_parser::util::unquote_string;

use crate::{Error, Result, bad, parse_duration_ms};

/// Limit (Queries): The length of one query.
///
/// That leaves room for the patterns with thousands of host names that Grafana generates.
pub(crate) const BYTES_MAX: usize = 128 << 10;
/// Limit (Queries): The number of tokens, such as names, numbers and operators, in one query.
const TOKENS_MAX: usize = 10_000;
/// Limits the depth of the tree, because the parser, the evaluator and `Drop` all recurse over it. This depth fits a stack of 2 MiB
/// without optimisation.
///
/// Limit (Queries): The depth to which a query may be nested. Each operator in `a + b + c` adds a level.
pub(crate) const DEPTH_MAX: usize = 200;

#[derive(Clone, PartialEq, Debug)]
pub(crate) enum Kind {
    Word,
    /// A number, or a duration in seconds.
    Number(f64),
    /// The content of a string, without its quotes and with its escapes resolved.
    String(String),
    Symbol,
}

/// Why the text at some position is not a token.
#[derive(Debug, thiserror::Error)]
enum TokenError<'a> {
    #[error("unexpected character: {0:?}")]
    UnexpectedCharacter(char),
    #[error("bad number or duration syntax: {0:?}")]
    InvalidNumber(&'a str),
    #[error(r"the string {0} has a line break, an unknown escape or invalid UTF-8; write a backslash as \\")]
    InvalidString(&'a str),
    #[error(r"unknown escape sequence; write a backslash as \\")]
    UnknownEscape,
    #[error("unterminated quoted string")]
    UnterminatedString,
}

#[derive(Clone, Debug)]
pub(crate) struct Token<'a> {
    pub kind: Kind,
    pub text: &'a str,
    /// The offset in the query, in bytes.
    pub at: usize,
    /// Whether it is between `{` and `}`, where there are no keywords and no operators.
    pub is_in_braces: bool,
}

impl Token<'_> {
    /// Whether it is one of these symbols or keywords.
    pub(crate) fn is_any(&self, texts: &[&str]) -> bool {
        !self.is_in_braces && texts.iter().any(|text| self.text.eq_ignore_ascii_case(text))
    }

    pub(crate) fn is_comparison(&self) -> bool {
        self.is_any(&["==", "!=", "<", "<=", ">", ">="])
    }

    pub(crate) fn is_operator(&self) -> bool {
        self.is_comparison() || self.is_any(&["+", "-", "*", "/", "%", "^", "atan2", "and", "or", "unless"])
    }
}

/// Splits a query into tokens. It fails if the query is too long or too deeply nested.
pub(crate) fn split(query: &str) -> Result<Vec<Token<'_>>> {
    if query.len() > BYTES_MAX {
        return bad(format!("the query is longer than {BYTES_MAX} bytes"));
    }
    let mut tokens = Vec::new();
    let mut at = 0;
    let mut is_in_braces = false;
    let mut is_in_brackets = false;
    while let Some(first) = query[at..].chars().next() {
        let rest = &query[at..];
        if first.is_ascii_whitespace() || first == '#' {
            at += if first == '#' { rest.find(['\n', '\r']).unwrap_or(rest.len()) } else { 1 };
            continue;
        }
        let (kind, text) = next(rest, !is_in_braces && !is_in_brackets)
            .map_err(|error| error_at(query, at, &error.to_string()))?;
        let is_number = !is_in_braces && ["inf", "nan"].iter().any(|word| text.eq_ignore_ascii_case(word));
        let kind = if is_number { Kind::Number(text.parse().unwrap_or(f64::NAN)) } else { kind };
        is_in_braces &= text != "}";
        tokens.push(Token { kind, text, at, is_in_braces });
        is_in_braces |= text == "{";
        is_in_brackets = text == "[" || is_in_brackets && text != "]";
        at += text.len();
        if tokens.len() > TOKENS_MAX {
            return bad(format!("the query has more than {TOKENS_MAX} names, numbers, strings and symbols"));
        }
    }
    check_depth(query, &tokens)?;
    Ok(tokens)
}

/// An error that names the line and column of an offset.
pub(crate) fn error_at(query: &str, at: usize, why: &str) -> Error {
    let lines = query[..at].split('\n');
    let column = lines.clone().next_back().unwrap_or_default().chars().count() + 1;
    Error::BadQuery(format!("{}:{column}: parse error: {why}", lines.count()))
}

fn next(rest: &str, has_colons: bool) -> Result<(Kind, &str), TokenError<'_>> {
    let is_in_word = |c: char| c.is_ascii_alphanumeric() || c == '_' || c == ':' && has_colons;
    let symbol = |length| Ok((Kind::Symbol, &rest[..length]));
    match rest.as_bytes() {
        [b'0'..=b'9', ..] | [b'.', b'0'..=b'9', ..] => number(rest),
        [quote @ (b'"' | b'\'' | b'`'), ..] => string(rest, *quote),
        _ if rest.starts_with(is_in_word) => {
            Ok((Kind::Word, &rest[..rest.find(|c| !is_in_word(c)).unwrap_or(rest.len())]))
        }
        [b'=' | b'!' | b'<' | b'>', b'=', ..] | [b'=' | b'!', b'~', ..] => symbol(2),
        [first, ..] if b"()[]{},:@+-*/%^=<>".contains(first) => symbol(1),
        _ => Err(TokenError::UnexpectedCharacter(rest.chars().next().unwrap_or_default())),
    }
}

fn number(rest: &str) -> Result<(Kind, &str), TokenError<'_>> {
    let is_hex = rest.starts_with("0x") || rest.starts_with("0X");
    let is_part = |(at, c): &(usize, char)| match c {
        '+' | '-' => !is_hex && rest[..*at].ends_with(['e', 'E']),
        _ => c.is_ascii_alphanumeric() || matches!(c, '.' | '_'),
    };
    let text = &rest[..rest.char_indices().take_while(is_part).count()];
    let digits = text.replace('_', "");
    let value = if text.ends_with('_') || text.contains("__") {
        None
    } else if is_hex {
        integer(&digits[2..], 16)
    } else {
        let octal = if digits.starts_with('0') { integer(&digits, 8) } else { None };
        octal.or_else(|| digits.parse().ok()).or_else(|| Some(parse_duration_ms(text)? as f64 / 1000.0))
    };
    match value {
        Some(value) if value.is_finite() => Ok((Kind::Number(value), text)),
        _ => Err(TokenError::InvalidNumber(text)),
    }
}

fn integer(digits: &str, radix: u32) -> Option<f64> {
    i64::from_str_radix(digits, radix).ok().map(|integer| integer as f64)
}

fn string(rest: &str, quote: u8) -> Result<(Kind, &str), TokenError<'_>> {
    let mut bytes = rest.bytes().enumerate().skip(1);
    while let Some((at, byte)) = bytes.next() {
        if byte == quote {
            let text = &rest[..=at];
            return Ok((
                Kind::String(unquote_string(text).map_err(|_| TokenError::InvalidString(text))?),
                text,
            ));
        }
        // A backslash before a non-ASCII character is refused here, because `unquote_string` would panic on it.
        if byte == b'\\' && quote != b'`' && bytes.next().is_some_and(|(_, escaped)| !escaped.is_ascii()) {
            return Err(TokenError::UnknownEscape);
        }
    }
    Err(TokenError::UnterminatedString)
}

/// Bounds the depth of the tree without building it: between two parentheses, each operator may add a level.
fn check_depth(query: &str, tokens: &[Token]) -> Result<()> {
    let mut outer = Vec::new();
    let mut operators = 0;
    let mut inner = 0;
    for token in tokens {
        if token.is_any(&["("]) {
            outer.push((token.at, operators, inner));
            (operators, inner) = (0, 0);
        } else if token.is_any(&[")"]) {
            let depth = operators + inner + 1;
            (_, operators, inner) =
                outer.pop().ok_or_else(|| error_at(query, token.at, "unexpected right parenthesis"))?;
            inner = inner.max(depth);
        } else if token.is_operator() || token.is_any(&["["]) {
            operators += 1;
        }
        if outer.len() + operators + inner > DEPTH_MAX {
            return bad(format!(
                "the query is nested more than {DEPTH_MAX} levels deep; each operator of a chain is a level"
            ));
        }
    }
    outer.pop().map_or(Ok(()), |(at, ..)| Err(error_at(query, at, "unclosed left parenthesis")))
}

/// The index of the parenthesis that closes the one with which `tokens` start.
pub(crate) fn closing(tokens: &[Token]) -> Option<usize> {
    tokens.first().filter(|first| first.is_any(&["("]))?;
    let mut depth = 0;
    tokens.iter().position(|token| {
        depth += i32::from(token.is_any(&["("])) - i32::from(token.is_any(&[")"]));
        depth == 0
    })
}
