//! Writes the answers of Prometheus's API as JSON. They are mostly numbers, and formatting these takes as long as computing them.

use std::fmt::Write as _;

use rscaler_labels::Labels;
use rscaler_promql::{Answer, Graph, Value, format_value};
use rscaler_types::Problem;

/// Limit (Queries): The size of the response to one query.
const BYTES_MAX: usize = 64 << 20;
const TRUNCATED: &str = "results truncated due to limit";

pub(super) fn answer(answer: Answer, limit: usize) -> Result<String, Problem> {
    Ok(open_answer(answer, limit)? + "}")
}

/// Writes the answer to a range query with additional fields for graphs. `extremes` has one list for each series, in the order of the
/// series.
pub(super) fn graph(mut graph: Graph, limit: usize) -> Result<String, Problem> {
    if graph.is_truncated {
        graph.answer.warnings.push(TRUNCATED.to_string());
    }
    let mut out = open_answer(graph.answer, limit)?;
    let spans = [
        ("step", Some(graph.step_ms)),
        ("window", graph.window_ms),
        ("interval", graph.window_ms.and(Some(graph.interval_ms))),
        ("resolution", graph.resolution_ms),
    ];
    for (name, ms) in spans {
        if let Some(ms) = ms {
            let _ = write!(out, r#","{name}":"#);
            time(ms, &mut out);
        }
    }
    out += r#","extremes":"#;
    array(graph.extremes.iter(), usize::MAX, &mut out, |of_series, out| {
        // The error can be ignored here, because the outer array also detects that the answer is too large.
        let _ = array(of_series.iter(), usize::MAX, out, |extremes, out| {
            out.push('[');
            time(extremes.time_ms, out);
            for value in [extremes.min, extremes.max] {
                *out += ",\"";
                format_value(value, out);
                out.push('"');
            }
            out.push(']');
        });
    })?;
    Ok(out + "}")
}

/// Writes an answer without its closing brace, so that the caller can add fields.
fn open_answer(answer: Answer, limit: usize) -> Result<String, Problem> {
    let Answer { value, mut warnings, infos, .. } = answer;
    let mut out = String::from(r#"{"status":"success","data":{"resultType":"#);
    let mut is_truncated = false;
    match &value {
        Value::Scalar(at, value) => {
            out += r#""scalar","result":"#;
            point(*at, *value, &mut out);
        }
        Value::String(at, value) => {
            out += r#""string","result":["#;
            time(*at, &mut out);
            out.push(',');
            text(value, &mut out);
            out.push(']');
        }
        Value::Vector(at, all) => {
            out += r#""vector","result":"#;
            is_truncated = array(all.iter(), limit, &mut out, |(of, value), out| {
                *out += r#"{"metric":"#;
                labels(of, out);
                *out += r#","value":"#;
                point(*at, *value, out);
                out.push('}');
            })?;
        }
        Value::Matrix(all) => {
            out += r#""matrix","result":"#;
            is_truncated = array(all.iter(), limit, &mut out, |(of, samples), out| {
                *out += r#"{"metric":"#;
                labels(of, out);
                *out += r#","values":"#;
                let points = samples.times.iter().zip(&samples.values);
                // The error can be ignored here, because the outer array also detects that the answer is too large.
                let _ = array(points, usize::MAX, out, |(at, value), out| point(*at, *value, out));
                out.push('}');
            })?;
        }
    }
    out.push('}');
    warnings.extend(is_truncated.then(|| TRUNCATED.to_string()));
    for (name, texts) in
        [("warnings", warnings), ("infos", infos)].into_iter().filter(|(_, texts)| !texts.is_empty())
    {
        let _ = write!(out, r#","{name}":"#);
        array(texts.iter().map(String::as_str), usize::MAX, &mut out, text)?;
    }
    Ok(out)
}

pub(super) fn list<T>(
    items: impl Iterator<Item = T>,
    limit: usize,
    write: impl Fn(T, &mut String),
) -> Result<String, Problem> {
    let mut out = String::from(r#"{"status":"success","data":"#);
    if array(items, limit, &mut out, write)? {
        let _ = write!(out, r#","warnings":["{TRUNCATED}"]"#);
    }
    Ok(out + "}")
}

/// Writes at most `limit` items as a JSON array, and returns whether there were more.
fn array<T>(
    mut items: impl Iterator<Item = T>,
    limit: usize,
    out: &mut String,
    write: impl Fn(T, &mut String),
) -> Result<bool, Problem> {
    out.push('[');
    for (position, item) in items.by_ref().take(limit).enumerate() {
        if position > 0 {
            out.push(',');
        }
        write(item, out);
        if out.len() > BYTES_MAX {
            let why =
                "the answer would be larger than 64 MiB: ask for fewer series or a longer step, or aggregate";
            return Err(super::too_much(why.to_string()));
        }
    }
    out.push(']');
    Ok(items.next().is_some())
}

pub(super) fn labels(labels: &Labels, out: &mut String) {
    out.push('{');
    for (position, (name, value)) in labels.iter().enumerate() {
        if position > 0 {
            out.push(',');
        }
        text(name, out);
        out.push(':');
        text(value, out);
    }
    out.push('}');
}

pub(super) fn text(text: &str, out: &mut String) {
    if text.bytes().any(|byte| byte < b' ' || byte == b'"' || byte == b'\\') {
        *out += &serde_json::Value::from(text).to_string();
    } else {
        out.extend(["\"", text, "\""]);
    }
}

fn point(at_ms: i64, value: f64, out: &mut String) {
    out.push('[');
    time(at_ms, out);
    *out += ",\"";
    format_value(value, out);
    *out += "\"]";
}

/// Writes a time in seconds.
fn time(ms: i64, out: &mut String) {
    if ms < 0 {
        out.push('-');
    }
    let seconds = ms.unsigned_abs() / 1000;
    let rest = ms.unsigned_abs() % 1000;
    *out += itoa::Buffer::new().format(seconds);
    if rest > 0 {
        let _ = write!(out, ".{rest:03}");
    }
}
