//! Prints MBeans: their attributes as rows of a table, their operations as lines.

use std::fmt::Write as _;

use rscaler_types::Mbean;
use serde_json::Value;

use crate::output::{Column, cell};

const VALUE_CHARS_MAX: usize = 80;
const DEPTH_MAX: usize = 6;

/// The cells of a row: MBean, attribute, key, type and value.
pub(super) type Row = [Option<String>; 5];

/// Columns of [`rows`].
pub(super) const ROWS: &[Column<Row>] = &[
    ("mbean", |row| cell(&row[0])),
    ("attribute", |row| cell(&row[1])),
    ("key", |row| cell(&row[2])),
    ("type", |row| cell(&row[3])),
    ("value", |row| cell(&row[4])),
];

/// A row for each value that a counter can read. An MBean without attributes has one row with its name.
pub(super) fn rows(mbean: &Mbean) -> Vec<Row> {
    let mut rows = Vec::new();
    for attribute in &mbean.attributes {
        let values = match (&attribute.value, &attribute.error) {
            (_, Some(error)) => vec![(String::new(), format!("({error})"))],
            (Some(value @ Value::Object(_)), None) => leaves(value),
            (value, None) => vec![(String::new(), shown(value.as_ref().unwrap_or(&Value::Null)))],
        };
        for (key, value) in values {
            rows.push(
                [&mbean.name, &attribute.name, &key, &attribute.kind, &value].map(|cell| Some(cell.clone())),
            );
        }
    }
    if rows.is_empty() {
        rows.push([Some(mbean.name.clone()), None, None, None, None]);
    }
    rows
}

/// Returns the values in composite data as pairs of key and value. The parts of a nested key are joined by dots.
pub(super) fn leaves(value: &Value) -> Vec<(String, String)> {
    let mut out = Vec::new();
    unfold(value, "", 0, &mut out);
    out
}

fn unfold(value: &Value, key: &str, depth: usize, out: &mut Vec<(String, String)>) {
    match value {
        Value::Object(parts) if depth < DEPTH_MAX && !parts.is_empty() => {
            for (part, value) in parts {
                let key = if key.is_empty() { part.clone() } else { format!("{key}.{part}") };
                unfold(value, &key, depth + 1, out);
            }
        }
        other => out.push((key.to_string(), shown(other))),
    }
}

fn shown(value: &Value) -> String {
    let text = match value {
        Value::String(text) => text.clone(),
        other => other.to_string(),
    };
    if text.chars().count() <= VALUE_CHARS_MAX {
        return text;
    }
    text.chars().take(VALUE_CHARS_MAX).chain("...".chars()).collect()
}

/// A line for each operation: `java.lang:type=Memory  void gc()`.
pub(super) fn operations(mbeans: &[Mbean]) -> String {
    let mut out = String::new();
    for mbean in mbeans {
        for operation in &mbean.operations {
            let arguments =
                operation.arguments.iter().map(|one| format!("{} {}", cell(&one.kind), cell(&one.name)));
            let arguments = arguments.collect::<Vec<_>>().join(", ");
            let mbean = cell(&mbean.name);
            let returns = cell(&operation.returns);
            let name = cell(&operation.name);
            let _ = writeln!(out, "{mbean}  {returns} {name}({arguments})");
        }
    }
    out.trim_end().to_string()
}

#[cfg(test)]
pub(super) mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;

    use super::*;

    /// An MBean with composite data, and with an attribute that can't be read.
    pub(crate) fn mbean() -> Mbean {
        let attribute = |name: &str| json!({"name": name, "type": "T", "description": "", "readable": true, "writable": false});
        let mut usage = attribute("Usage");
        let mut bad = attribute("Bad");
        usage["value"] = json!({"used": 1, "pools": {"x": {"max": 2}}});
        bad["error"] = json!("it threw");
        let mbean = json!({"name": "a:b=c", "domain": "a", "class": "C", "description": "", "attributes": [usage, bad],
            "operations": []});
        serde_json::from_value(mbean).unwrap()
    }

    #[test]
    fn composite_values_are_unfolded_into_keys() {
        let rows: Vec<_> = rows(&mbean()).into_iter().map(|[_, _, key, _, value]| (key, value)).collect();
        let row = |key: &str, value: &str| (Some(key.to_string()), Some(value.to_string()));
        assert_eq!(rows, [row("pools.x.max", "2"), row("used", "1"), row("", "(it threw)")]);
    }
}
