//! The functions of Go's templates and those that Prometheus adds, except for the three that `run` has: `and`, `or` and `query`.

use std::cell::RefCell;
use std::cmp::Ordering;
use std::collections::HashMap;
use std::net::IpAddr;
use std::rc::Rc;

use regex::Regex;

use super::error::ExpandError;
use super::format::{Bounded, printf};
use super::humanize;
use super::value::Value;
use crate::Context;

pub(super) const NAMES: [&str; 46] = [
    "and",
    "or",
    "not",
    "len",
    "index",
    "slice",
    "eq",
    "ne",
    "lt",
    "le",
    "gt",
    "ge",
    "print",
    "println",
    "printf",
    "html",
    "urlquery",
    "query",
    "first",
    "label",
    "value",
    "strvalue",
    "sortByLabel",
    "args",
    "match",
    "reReplaceAll",
    "safeHtml",
    "title",
    "toUpper",
    "toLower",
    "stripPort",
    "stripDomain",
    "graphLink",
    "tableLink",
    "humanize",
    "humanize1024",
    "humanizeDuration",
    "humanizePercentage",
    "humanizeTimestamp",
    "toTime",
    "toDuration",
    "parseDuration",
    "externalURL",
    "pathPrefix",
    "now",
    "urlQueryEscape",
];
/// How many compiled patterns a thread keeps.
const PATTERNS_MAX: usize = 16;

pub(super) fn call(context: &Context<'_>, name: &str, arguments: &[Value]) -> Result<Value, ExpandError> {
    Ok(match (name, arguments) {
        ("not", [value]) => Value::Bool(!value.is_true()),
        ("len", [value]) => Value::Int(value.len()? as i64),
        ("index", [value, keys @ ..]) => {
            keys.iter().try_fold(value.clone(), |container, key| index(&container, key))?
        }
        ("slice", [value, bounds @ ..]) => slice(value, bounds)?,
        ("eq", [left, others @ ..]) => Value::Bool(others.iter().try_fold(false, |any, right| {
            compares_as(left, right, &[Ordering::Equal]).map(|is_equal| any || is_equal)
        })?),
        ("ne", [left, right]) => Value::Bool(!compares_as(left, right, &[Ordering::Equal])?),
        ("lt", [left, right]) => Value::Bool(compares_as(left, right, &[Ordering::Less])?),
        ("le", [left, right]) => Value::Bool(compares_as(left, right, &[Ordering::Less, Ordering::Equal])?),
        ("gt", [left, right]) => Value::Bool(compares_as(left, right, &[Ordering::Greater])?),
        ("ge", [left, right]) => {
            Value::Bool(compares_as(left, right, &[Ordering::Greater, Ordering::Equal])?)
        }
        ("print", all) => print(all, false)?.into(),
        ("println", all) => (print(all, true)? + "\n").into(),
        ("printf", [format, rest @ ..]) => printf(format.text()?, rest)?.into(),
        ("html", all) => html(&print(all, false)?).into(),
        ("urlquery" | "urlQueryEscape", all) => query_escaped(&print(all, false)?).into(),
        ("first", [Value::Samples(samples)]) => samples
            .first()
            .map(|sample| Value::Sample(sample.0.clone(), sample.1))
            .ok_or(ExpandError::NoFirstResult)?,
        ("label", [name, Value::Sample(labels, _)]) => labels.get(name.text()?).into(),
        ("value", [Value::Sample(_, value)]) => Value::Float(*value),
        ("strvalue", [Value::Sample(labels, _)]) => labels.get("__value__").into(),
        ("sortByLabel", [name, Value::Samples(samples)]) => {
            let name = name.text()?;
            let mut samples = samples.to_vec();
            samples.sort_by(|one, other| one.0.get(name).cmp(other.0.get(name)));
            Value::Samples(samples.into())
        }
        ("args", all) => args(all)?,
        ("match", [pattern, text]) => Value::Bool(compiled(pattern.text()?)?.is_match(text.text()?)),
        ("reReplaceAll", [pattern, with, text]) => {
            replace_all(pattern.text()?, with.text()?, text.text()?)?.into()
        }
        ("humanize", [value]) => humanize::metric(value.number()?).into(),
        ("humanize1024", [value]) => humanize::binary(value.number()?).into(),
        ("humanizeDuration", [value]) => humanize::duration(value.number()?).into(),
        ("humanizePercentage", [value]) => humanize::percentage(value.number()?).into(),
        ("humanizeTimestamp", [value]) if !value.number()?.is_finite() => {
            humanize::metric(value.number()?).into()
        }
        ("humanizeTimestamp", [value]) => humanize::time(humanize::to_time(value.number()?)?).into(),
        ("toTime", [value]) => Value::Time(humanize::to_time(value.number()?)?),
        ("toDuration", [value]) => Value::Duration(value.number()?),
        ("now", []) => Value::Float(context.at_ms as f64 / 1000.0),
        ("externalURL", []) => context.external_url.into(),
        ("pathPrefix", []) => {
            let after_scheme = context.external_url.split_once("://").unwrap_or_default().1;
            after_scheme.find('/').map_or("", |at| &after_scheme[at..]).into()
        }
        (_, [Value::Text(text)]) if let Some(result) = of_text(name, text) => result?,
        _ => {
            let types: Vec<_> = arguments.iter().map(Value::type_name).collect();
            return Err(ExpandError::WrongArguments { function: name.to_string(), types });
        }
    })
}

fn compares_as(left: &Value, right: &Value, wanted: &[Ordering]) -> Result<bool, ExpandError> {
    Ok(left.compare(right)?.is_some_and(|order| wanted.contains(&order)))
}

/// Calls a function that takes a single text. Returns `None` if `name` is not such a function.
fn of_text(name: &str, text: &str) -> Option<Result<Value, ExpandError>> {
    let text = match name {
        "safeHtml" => text.to_string(),
        "title" => title(text),
        "toUpper" => text.to_uppercase(),
        "toLower" => text.to_lowercase(),
        "stripPort" => split_port(text).map_or(text, |(host, _)| host).to_string(),
        "stripDomain" => strip_domain(text),
        "graphLink" => graph_link(text, 0),
        "tableLink" => graph_link(text, 1),
        "parseDuration" => {
            let (sign, digits) = text.strip_prefix('-').map_or((1.0, text), |rest| (-1.0, rest));
            let ms = rscaler_promql::parse_duration_ms(digits)
                .ok_or_else(|| ExpandError::InvalidDuration(text.to_string()));
            return Some(ms.map(|ms| Value::Float(sign * ms as f64 / 1000.0)));
        }
        _ => return None,
    };
    Some(Ok(text.into()))
}

fn graph_link(expr: &str, tab: u8) -> String {
    format!("/graph?g0.expr={}&g0.tab={tab}", query_escaped(expr))
}

fn index(value: &Value, key: &Value) -> Result<Value, ExpandError> {
    match (value, key) {
        (Value::Labels(_) | Value::Map(_), Value::Text(name)) => value.field(name, &[]),
        (Value::Samples(samples), Value::Int(at)) => {
            let sample = usize::try_from(*at).ok().and_then(|at| samples.get(at));
            sample
                .map(|sample| Value::Sample(sample.0.clone(), sample.1))
                .ok_or(ExpandError::NoSuchResult { index: *at })
        }
        _ => Err(ExpandError::WrongIndexType { container: value.type_name(), key: key.type_name() }),
    }
}

fn slice(value: &Value, bounds: &[Value]) -> Result<Value, ExpandError> {
    let range = bound_or(bounds.first(), 0)?..bound_or(bounds.get(1), value.len()?)?;
    let part = match value {
        Value::Text(text) => text.get(range).map(Value::from),
        Value::Samples(samples) => samples.get(range).map(|slice| Value::Samples(slice.into())),
        other => return Err(other.wrong_type("list")),
    };
    part.ok_or(ExpandError::SliceOutOfRange)
}

fn bound_or(bound: Option<&Value>, default: usize) -> Result<usize, ExpandError> {
    match bound {
        Some(bound) => Ok(bound.number()? as usize),
        None => Ok(default),
    }
}

fn args(all: &[Value]) -> Result<Value, ExpandError> {
    if all.iter().any(is_nested_map) {
        return Err(ExpandError::ArgsTooDeep);
    }
    Ok(Value::Map(Rc::new(
        all.iter().enumerate().map(|(at, argument)| (format!("arg{at}"), argument.clone())).collect(),
    )))
}

fn is_nested_map(value: &Value) -> bool {
    matches!(value, Value::Map(map) if map.values().any(|inner| matches!(inner, Value::Map(_))))
}

/// Joins the values. With `always_spaces`, a space separates all of them. Otherwise it separates only two values of which neither is a
/// text.
fn print(all: &[Value], always_spaces: bool) -> Result<String, ExpandError> {
    let mut out = Bounded::default();
    for (position, value) in all.iter().enumerate() {
        let has_blank = position > 0 && (always_spaces || !is_text(value) && !is_text(&all[position - 1]));
        out.add(format_args!("{}{value}", if has_blank { " " } else { "" }))?;
    }
    Ok(out.0)
}

fn is_text(value: &Value) -> bool {
    matches!(value, Value::Text(_))
}

fn compiled(pattern: &str) -> Result<Rc<Regex>, ExpandError> {
    thread_local! {
        static KNOWN: RefCell<HashMap<String, Rc<Regex>>> = RefCell::default();
    }
    KNOWN.with_borrow_mut(|known| {
        if let Some(regex) = known.get(pattern) {
            return Ok(Rc::clone(regex));
        }
        if known.len() == PATTERNS_MAX {
            known.clear();
        }
        let regex = Rc::new(rscaler_labels::unanchored(pattern)?);
        known.insert(pattern.to_string(), Rc::clone(&regex));
        Ok(regex)
    })
}

fn replace_all(pattern: &str, with: &str, text: &str) -> Result<String, ExpandError> {
    if with.matches('$').count() > 64 {
        return Err(ExpandError::TooManyGroups);
    }
    let mut out = Bounded::default();
    let mut done = 0;
    for captures in compiled(pattern)?.captures_iter(text) {
        let whole = captures.get_match();
        let mut replacement = String::new();
        captures.expand(with, &mut replacement);
        out.add(format_args!("{}{replacement}", &text[done..whole.start()]))?;
        done = whole.end();
    }
    out.add(&text[done..])?;
    Ok(out.0)
}

fn title(text: &str) -> String {
    let mut begins_word = true;
    let mut titled = String::new();
    for c in text.chars() {
        if begins_word {
            titled.extend(c.to_uppercase());
        } else {
            titled.push(c);
        }
        begins_word = !c.is_alphanumeric() && c != '_';
    }
    titled
}

fn split_port(text: &str) -> Option<(&str, &str)> {
    let (host, port) = text.rsplit_once(':')?;
    let in_brackets = host.strip_prefix('[').and_then(|inner| inner.strip_suffix(']'));
    Some((in_brackets.or((!host.contains([':', '[', ']'])).then_some(host))?, port))
}

fn strip_domain(text: &str) -> String {
    let (host, port) = split_port(text).unwrap_or((text, ""));
    let first = host.split('.').next().unwrap_or_default();
    match port {
        _ if host.parse::<IpAddr>().is_ok() => text.to_string(),
        "" => first.to_string(),
        port => format!("{first}:{port}"),
    }
}

/// Escapes as Go's `url.QueryEscape` does. The rules for forms differ from it in `*` and `~`.
fn query_escaped(text: &str) -> String {
    let escaped: String = form_urlencoded::byte_serialize(text.as_bytes()).collect();
    escaped.replace('*', "%2A").replace("%7E", "~")
}

fn html(text: &str) -> String {
    let pairs = [('&', "&amp;"), ('<', "&lt;"), ('>', "&gt;"), ('"', "&#34;"), ('\'', "&#39;")];
    pairs.into_iter().fold(text.to_string(), |text, (special, entity)| text.replace(special, entity))
}
