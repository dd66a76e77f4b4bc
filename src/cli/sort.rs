//! Sorts a list by a column of its table.

use std::cmp::Reverse;
use std::time::Duration;

use rscaler_types::Span;
use serde::Serialize;

use crate::failure::{Done, Failure};
use crate::output::{self, Column};

/// What a cell is compared by. Numbers, durations and times are not compared as text.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Key {
    Millionths(i128),
    Duration(Duration),
    Time(jiff::Timestamp),
    Text(String),
}

/// Sorts in ascending order, or with a `-` before the title in descending order. Empty cells come last, and items with
/// equal cells keep their order. In the title, case does not matter, and `-` or `_` may stand for a space.
pub(crate) fn by<T: Serialize>(title: &str, columns: &[Column<T>], items: &mut [T]) -> Done {
    let mut is_descending = title.starts_with('-');
    // kubectl names a field by its path, such as `.metadata.name`.
    let wanted = title.rsplit('.').next().unwrap_or(title).trim_matches(['-', '}']).to_lowercase();
    let wanted = match wanted.as_str() {
        "node" => "host".to_string(),
        "created" | "creationtimestamp" => {
            is_descending = !is_descending;
            "age".to_string()
        }
        other => other.replace(['-', '_'], " "),
    };
    let Some(column) = columns.iter().find(|(title, _)| *title == wanted) else {
        let all: Vec<String> = columns.iter().map(|(title, _)| title.replace(' ', "-")).collect();
        return Err(Failure::Usage(format!(
            "--sort: there is no column `{title}`; use one of {}",
            all.join(", ")
        )));
    };
    if is_descending {
        items.sort_by_cached_key(|item| Reverse(key(column, item)));
    } else {
        items.sort_by_cached_key(|item| key(column, item).ok_or(()));
    }
    Ok(())
}

fn key<T: Serialize>((title, cell): &Column<T>, item: &T) -> Option<Key> {
    // The cell of an age is rounded, so the exact time is used.
    if *title == "age"
        && let Some(created) = created(item)
    {
        return Some(Key::Millionths((-created.as_microsecond()).into()));
    }
    let cell = cell(item);
    let without_colour = cell.strip_prefix('\x1b').and_then(|rest| rest.split_once('m'));
    let text = without_colour.map_or(cell.as_str(), |(_, text)| text);
    let number = text.trim_end_matches('%').parse::<f64>().ok().filter(|number| number.is_finite());
    let key = number.map(|number| Key::Millionths((number * 1e6) as i128));
    key.or_else(|| text.parse::<Span>().ok().map(|span| Key::Duration(span.into())))
        .or_else(|| text.parse().ok().map(Key::Time))
        .or_else(|| (!matches!(text, "" | "-")).then(|| Key::Text(text.to_string())))
}

fn created<T: Serialize>(item: &T) -> Option<jiff::Timestamp> {
    output::value(item).ok()?["created"].as_str()?.parse().ok()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::{Value, json};

    use super::*;
    use crate::output::{ago, field};

    const COLUMNS: &[Column<Value>] = &[
        ("ssh profile", |row| row["cell"].as_str().map_or_else(|| field(row, "cell"), str::to_string)),
        ("age", |row| ago(&row["created"])),
    ];

    #[test]
    fn cells_are_compared_by_their_meaning() {
        for (title, field, sorted) in [
            ("SSH_profile", "cell", json!(["a", "b", null])),
            ("-ssh-profile", "cell", json!(["b", "a", null])),
            ("ssh-profile", "cell", json!(["\x1b[33mfailing", "\x1b[32mok", "pending"])),
            ("ssh-profile", "cell", json!([0.5, 22, "100%", 1022])),
            ("ssh-profile", "cell", json!(["5s", "10s", "1m"])),
            ("ssh-profile", "cell", json!(["2026-02-03 05:00:00+02:00", "2026-02-03 04:00:00+00:00"])),
            ("age", "created", json!(["2026-02-03T04:05:06.5Z", "2026-02-03T04:05:06Z", null])),
            (
                ".metadata.creationTimestamp",
                "created",
                json!(["2026-02-03T04:05:06Z", "2026-02-03T04:05:07Z"]),
            ),
        ] {
            let expected: Vec<Value> =
                sorted.as_array().unwrap().iter().map(|value| json!({field: value})).collect();
            let mut items: Vec<Value> = expected.iter().rev().cloned().collect();
            by(title, COLUMNS, &mut items).unwrap();
            assert_eq!(items, expected, "{title}");
        }
    }
}
