//! Go's `printf`.

use std::fmt::{self, Write};

use super::TEXT_BYTES_MAX;
use super::error::ExpandError;
use super::value::Value;

/// The width and the precision of a format may be at most this large.
const DIGITS_MAX: usize = 1000;

/// A text that refuses to grow beyond the limit.
#[derive(Default)]
pub(super) struct Bounded(pub(super) String);

impl Bounded {
    pub(super) fn add(&mut self, part: impl fmt::Display) -> Result<(), ExpandError> {
        write!(self, "{part}").map_err(|_| ExpandError::TextTooLong)
    }
}

impl Write for Bounded {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        (self.0.len() + text.len() <= TEXT_BYTES_MAX).then(|| self.0.push_str(text)).ok_or(fmt::Error)
    }
}

/// The part of a format between `%` and the verb.
struct Spec<'a> {
    flags: &'a str,
    width: usize,
    precision: Option<usize>,
}

pub(super) fn printf(format: &str, arguments: &[Value]) -> Result<String, ExpandError> {
    let mut out = Bounded::default();
    let mut rest = format;
    let mut next = 0;
    let mut is_reordered = false;
    while let Some((text, after)) = rest.split_once('%') {
        out.add(text)?;
        rest = after;
        let flags = take_while(&mut rest, |c| "+-# 0".contains(c));
        let width = take_number(&mut rest);
        let precision = (!take_while(&mut rest, |c| c == '.').is_empty()).then(|| take_number(&mut rest));
        if let Some((index, after)) = rest.strip_prefix('[').and_then(|inner| inner.split_once(']')) {
            next = index.parse::<usize>().unwrap_or(0).wrapping_sub(1);
            rest = after;
            is_reordered = true;
        }
        let mut chars = rest.chars();
        match (chars.next(), arguments.get(next)) {
            (None, _) => out.add("%!(NOVERB)")?,
            (Some('%'), _) => out.add('%')?,
            (Some(verb), None) => out.add(format_args!("%!{verb}(MISSING)"))?,
            (Some(verb), Some(value)) => {
                out.add(one(&Spec { flags, width, precision }, verb, value)?)?;
                next += 1;
            }
        }
        rest = chars.as_str();
    }
    out.add(rest)?;
    let extra = arguments.get(next..).filter(|extra| !extra.is_empty() && !is_reordered);
    for (position, value) in extra.into_iter().flatten().enumerate() {
        out.add(format_args!(
            "{}{}={value}",
            if position == 0 { "%!(EXTRA " } else { ", " },
            value.type_name()
        ))?;
    }
    out.add(if extra.is_some() { ")" } else { "" })?;
    Ok(out.0)
}

fn take_number(rest: &mut &str) -> usize {
    take_while(rest, |c| c.is_ascii_digit()).parse().unwrap_or(0).min(DIGITS_MAX)
}

fn take_while<'a>(rest: &mut &'a str, is_taken: impl Fn(char) -> bool) -> &'a str {
    let taken;
    (taken, *rest) = rest.split_at(rest.find(|c| !is_taken(c)).unwrap_or(rest.len()));
    taken
}

fn one(spec: &Spec<'_>, verb: char, value: &Value) -> Result<String, ExpandError> {
    let digits = spec.precision.unwrap_or(6);
    let mut plain = Bounded::default();
    plain.add(value)?;
    let text = match (verb, value) {
        ('v' | 'g' | 'G' | 'f' | 'F' | 'e' | 'E', Value::Float(number)) if !number.is_finite() => {
            general(*number, None)
        }
        ('f' | 'F', Value::Float(number)) => format!("{number:.digits$}"),
        ('e' | 'E', Value::Float(number)) => go_exponent(&format!("{number:.digits$e}")),
        ('v' | 'g' | 'G', Value::Float(number)) => general(*number, spec.precision),
        ('d' | 'v', Value::Int(number)) => {
            signed(*number, format!("{:01$}", number.unsigned_abs(), spec.precision.unwrap_or(0)))
        }
        ('x' | 'X', Value::Int(number)) if spec.flags.contains('#') => {
            signed(*number, format!("{:#x}", number.unsigned_abs()))
        }
        ('x' | 'X', Value::Int(number)) => signed(*number, format!("{:x}", number.unsigned_abs())),
        ('x' | 'X', Value::Text(text)) => text.bytes().map(|byte| format!("{byte:02x}")).collect(),
        ('o', Value::Int(number)) => format!("{number:o}"),
        ('b', Value::Int(number)) => format!("{number:b}"),
        ('c', Value::Int(number)) => {
            u32::try_from(*number).ok().and_then(char::from_u32).unwrap_or('\u{fffd}').to_string()
        }
        ('q', Value::Text(text)) => quoted(text),
        ('s' | 'v', Value::Text(text)) => text.chars().take(spec.precision.unwrap_or(usize::MAX)).collect(),
        ('T', _) => value.type_name().to_string(),
        ('v', _) | ('t', Value::Bool(_)) => plain.0,
        ('s', Value::Labels(_) | Value::Map(_) | Value::Time(_) | Value::Duration(_)) => plain.0,
        _ => return Ok(format!("%!{verb}({}={})", value.type_name(), plain.0)),
    };
    let text = if "EGX".contains(verb) && !text.contains(['I', 'N']) { text.to_uppercase() } else { text };
    // In `%+v`, the plus asks Go for field names and not for a sign, so it is dropped.
    let flags = &if verb == 'v' { spec.flags.replace('+', "") } else { spec.flags.to_string() };
    Ok(padded(&Spec { flags, ..*spec }, text, matches!(value, Value::Int(_) | Value::Float(_))))
}

fn signed(number: i64, digits: String) -> String {
    if number < 0 { format!("-{digits}") } else { digits }
}

fn padded(spec: &Spec<'_>, mut text: String, is_number: bool) -> String {
    let sign = ['+', ' '].into_iter().find(|flag| spec.flags.contains(*flag));
    if let Some(sign) = sign
        && is_number
        && !text.starts_with(['-', '+'])
    {
        text.insert(0, sign);
    }
    let missing = spec.width.saturating_sub(text.chars().count());
    if spec.flags.contains('-') {
        text.push_str(&" ".repeat(missing));
    } else if spec.flags.contains('0') {
        text.insert_str(usize::from(is_number && text.starts_with(['-', '+', ' '])), &"0".repeat(missing));
    } else {
        text.insert_str(0, &" ".repeat(missing));
    }
    text
}

/// Formats a number like Go's `%g`, with `precision` significant digits, or else with as many as the number needs.
pub(super) fn general(value: f64, precision: Option<usize>) -> String {
    if !value.is_finite() {
        return if value.is_nan() {
            "NaN"
        } else if value > 0.0 {
            "+Inf"
        } else {
            "-Inf"
        }
        .to_string();
    }
    let precision = precision.map(|digits| digits.max(1));
    let scientific = precision.map_or(format!("{value:e}"), |digits| format!("{value:.*e}", digits - 1));
    let (digits, exponent) = scientific.split_once('e').unwrap_or_default();
    let digits =
        if digits.contains('.') { digits.trim_end_matches('0').trim_end_matches('.') } else { digits };
    let exponent: i64 = exponent.parse().unwrap_or(0);
    // Without a precision, Go changes to an exponent at the same size as with its default of 6.
    if exponent < -4 || exponent >= precision.map_or(6, |digits| digits as i64) {
        return go_exponent(&format!("{digits}e{exponent}"));
    }
    let decimals = digits.split_once('.').map_or(0, |(_, fraction)| fraction.len()) as i64 - exponent;
    format!("{value:.*}", decimals.max(0) as usize)
}

/// Go writes the sign of an exponent, and at least two digits.
fn go_exponent(text: &str) -> String {
    let (digits, exponent) = text.split_once('e').unwrap_or_default();
    let (sign, exponent) = exponent.strip_prefix('-').map_or(('+', exponent), |rest| ('-', rest));
    format!("{digits}e{sign}{exponent:0>2}")
}

/// Quotes a text like Go's `%q`. PromQL can parse the result as a string.
fn quoted(text: &str) -> String {
    format!("\"{}\"", text.chars().map(escaped).collect::<String>())
}

fn escaped(c: char) -> String {
    match c {
        '"' | '\\' | '\n' | '\r' | '\t' => c.escape_default().to_string(),
        _ if c.is_ascii_control() => format!("\\x{:02x}", c as u32),
        _ => c.to_string(),
    }
}
