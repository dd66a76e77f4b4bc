//! Sorts configuration objects by a column of their table.

use std::time::Duration;

use rscaler_types::{Kind, Span};
use serde_json::Value;

use super::kind;
use crate::failure::Failure;
use crate::output::Column;

/// What a cell is compared by. Numbers, durations and times are not compared as text, and empty cells come last.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Key {
    Number(i128),
    Duration(Duration),
    Text(String),
    Empty,
}

/// Finds a column by its title. Case does not matter, and `-` or `_` may stand for a space.
pub(crate) fn column(kind: Kind, title: &str) -> Result<Column<Value>, Failure> {
    let columns = kind::columns(kind);
    // kubectl names a field by its path, such as `.metadata.name`. `node` is the other name of the column `host`.
    let wanted = title.rsplit('.').next().unwrap_or(title).to_lowercase().replace(['-', '_'], " ");
    let wanted = if wanted == "node" { "host" } else { &wanted };
    columns.iter().find(|(title, _)| *title == wanted).copied().ok_or_else(|| {
        let all: Vec<String> = columns.iter().map(|(title, _)| title.replace(' ', "-")).collect();
        Failure::Usage(format!(
            "--sort: {} have no column `{title}`; use one of {}",
            kind::plural(kind),
            all.join(", ")
        ))
    })
}

/// Sorts in ascending order. Objects with equal cells keep their order.
pub(crate) fn by(column: Column<Value>, objects: &mut [Value]) {
    objects.sort_by_cached_key(|object| key(column, object));
}

fn key((title, cell): Column<Value>, object: &Value) -> Key {
    let time = |value: &Value| value.as_str()?.parse().ok().map(jiff::Timestamp::as_nanosecond);
    let age = |value: &Value| time(value).map_or(Key::Empty, |at| Key::Number(-at));
    let value = &object[title.replace(' ', "_")];
    match title {
        "age" => return age(&object["created"]),
        "last contact" => return age(value),
        _ => {}
    }
    if let Some(number) = value.as_i64().map(i128::from).or_else(|| time(value)) {
        return Key::Number(number);
    }
    // The field comes before the cell, because a cell may have colours.
    let text = value.as_str().map_or_else(|| cell(object), str::to_string);
    match text.parse::<Span>() {
        Ok(span) => Key::Duration(span.into()),
        Err(_) if text.is_empty() || text == "-" => Key::Empty,
        Err(_) => Key::Text(text),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;

    use super::*;

    #[test]
    fn cells_are_compared_by_their_meaning() {
        let times = json!(["2026-02-03T04:05:06.5Z", "2026-02-03T04:05:06Z", null]);
        for (kind, title, field, ascending) in [
            (Kind::Node, "STATE", "state", json!(["failing", "ok", "unreachable"])),
            (Kind::Node, "ssh_profile", "ssh_profile", json!(["a", "b", null])),
            (Kind::Node, "last-contact", "last_contact", times.clone()),
            (Kind::Node, "age", "created", times),
            (Kind::SshProfile, "port", "port", json!([22, 1022])),
            (Kind::Counter, "interval", "interval", json!(["5s", "10s", "1m"])),
        ] {
            let expected: Vec<Value> =
                ascending.as_array().unwrap().iter().map(|value| json!({field: value})).collect();
            let mut objects: Vec<Value> = expected.iter().rev().cloned().collect();
            by(column(kind, title).unwrap(), &mut objects);
            assert_eq!(objects, expected, "{title}");
        }
    }
}
