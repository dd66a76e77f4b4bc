//! `top --columns`: the table in which a peer sums up each host.

use std::cmp::Ordering;

use rscaler_types::{NodeSummary, SummaryCell, SummaryColumn, SummaryRow};
use serde_json::{Value, json};

use crate::csv;
use crate::failure::{Done, Failure};
use crate::filter;
use crate::list::ListOptions;
use crate::output::{self, Format, moment, printable};

/// Sorts by the column with this title, or else by the first one with the worst hosts first. Unknown values come last.
pub(super) fn sort(NodeSummary { columns, rows, .. }: &mut NodeSummary, title: Option<&str>) -> Done {
    let Some(first) = columns.first() else { return Ok(()) };
    let is_descending = title.map_or(first.descending, |title| title.starts_with('-'));
    let name = title.map_or(first.name.clone(), |title| {
        title.trim_start_matches('-').to_lowercase().replace([' ', '_'], "-")
    });
    let column = columns.iter().find(|column| column.name == name);
    if column.is_none() && !["name", "cluster"].contains(&name.as_str()) {
        let all = Vec::from_iter(columns.iter().map(|column| column.name.as_str())).join(", ");
        return Err(Failure::Usage(format!(
            "--sort: there is no column `{name}`; use one of name, cluster, {all}"
        )));
    }
    let mut keyed: Vec<(Value, SummaryRow)> = Vec::with_capacity(rows.len());
    for row in rows.drain(..) {
        let key = match column {
            Some(column) => value(&row, column),
            None if name == "name" => json!(row.node),
            None => json!(row.cluster),
        };
        keyed.push((key, row));
    }
    keyed.sort_by(|(one, _), (other, _)| {
        let order = match (one, other) {
            (Value::String(one), Value::String(other)) => by_version(one, other),
            _ => one.as_f64().unwrap_or_default().total_cmp(&other.as_f64().unwrap_or_default()),
        };
        one.is_null().cmp(&other.is_null()).then(if is_descending { order.reverse() } else { order })
    });
    rows.extend(keyed.into_iter().map(|(_, row)| row));
    Ok(())
}

/// Compares runs of digits as numbers, so that 5.4 comes before 5.15.
fn by_version(one: &str, other: &str) -> Ordering {
    fn parts(text: &str) -> impl Iterator<Item = Result<u64, &[u8]>> {
        let runs = text.as_bytes().chunk_by(|one, next| one.is_ascii_digit() == next.is_ascii_digit());
        runs.map(|run| str::from_utf8(run).ok().and_then(|run| run.parse().ok()).ok_or(run))
    }
    parts(one).cmp(parts(other))
}

/// Returns the value of a cell as a number or a text, or null if it is unknown.
fn value(row: &SummaryRow, column: &SummaryColumn) -> Value {
    match row.cells.get(&column.name) {
        Some(SummaryCell { number: Some(number), .. }) if number.fract() == 0.0 => json!(*number as i64),
        Some(SummaryCell { number: Some(number), .. }) => json!(number),
        Some(SummaryCell { text, .. }) if column.unit.is_none() && !text.is_empty() => json!(text),
        _ => Value::Null,
    }
}

fn text<'a>(row: &'a SummaryRow, column: &SummaryColumn) -> &'a str {
    row.cells.get(&column.name).map_or("", |cell| &cell.text)
}

fn notes(row: &SummaryRow) -> String {
    // Say "left" and not "removed", because the host may have moved to a cluster that the table does not cover.
    let left = row.removed.map(|at| format!("left cluster {} at {}", row.cluster, moment(&at)));
    Vec::from_iter(left.into_iter().chain(row.cells.values().filter_map(|cell| cell.note.clone()))).join("; ")
}

pub(super) fn print(summary: &NodeSummary, format: Format, options: &ListOptions) -> Done {
    match format {
        Format::Json => filter::print(&documents(summary).into(), options.header()),
        Format::Yaml => output::documents(&documents(summary)),
        Format::Name => {
            summary.rows.iter().try_for_each(|row| output::print_line(&format!("node/{}", row.node)))
        }
        Format::Table => print_table(summary, options),
    }
}

fn documents(NodeSummary { columns, rows, .. }: &NodeSummary) -> Vec<Value> {
    Vec::from_iter(rows.iter().map(|row| document(row, columns)))
}

fn document(row: &SummaryRow, columns: &[SummaryColumn]) -> Value {
    let mut document =
        json!({"name": row.node, "cluster": row.cluster, "removed": row.removed, "notes": notes(row)});
    for column in columns {
        document[column.name.replace('-', "_")] = value(row, column);
    }
    document
}

fn print_table(summary: &NodeSummary, options: &ListOptions) -> Done {
    let NodeSummary { columns, rows, .. } = summary;
    let titles = ["name", "cluster"]
        .into_iter()
        .chain(columns.iter().map(|column| column.name.as_str()))
        .chain(["notes"]);
    let titles = titles.map(|title| title.replace('-', " ").to_uppercase()).collect();
    let cells = rows.iter().map(|row| {
        let own = columns.iter().map(|column| match text(row, column) {
            "" => "-".to_string(),
            text => text.to_string(),
        });
        let all = [row.node.to_string(), row.cluster.to_string()].into_iter().chain(own).chain([notes(row)]);
        all.map(|cell| printable(&cell).replace('\n', " ")).collect()
    });
    if options.no_headers {
        return output::grid(titles, cells, None).lines().skip(1).try_for_each(output::print_line);
    }
    output::rows(titles, cells)?;
    explain(summary);
    Ok(())
}

pub(super) fn print_csv(summary: &NodeSummary, options: &ListOptions) -> Done {
    let NodeSummary { columns, rows, .. } = summary;
    let own = columns.iter().map(|column| match column.unit.as_deref() {
        Some(unit @ ("percent" | "seconds" | "bytes")) => format!("{} ({unit})", column.name),
        _ => column.name.clone(),
    });
    let titles =
        ["name".to_string(), "cluster".to_string()].into_iter().chain(own).chain(["notes".to_string()]);
    let cells = rows.iter().map(|row| {
        let own = columns.iter().map(|column| match value(row, column) {
            Value::Null => json!(text(row, column)),
            known => known,
        });
        [json!(row.node), json!(row.cluster)].into_iter().chain(own).chain([json!(notes(row))]).collect()
    });
    csv::print_table(titles.collect(), cells.collect(), options.header())?;
    explain(summary);
    Ok(())
}

fn explain(NodeSummary { from, to, columns, notes, .. }: &NodeSummary) {
    if columns.iter().any(|column| column.name == "availability") {
        eprintln!("From {} to {}.", moment(from), moment(to));
    }
    notes.iter().for_each(|note| eprintln!("{}", printable(note)));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_host_that_may_have_moved_is_not_called_removed() {
        let row = json!({"node": "a", "cluster": "web", "removed": "2026-06-15T00:00:00Z", "labels": {}, "cells": {}});
        let note = notes(&serde_json::from_value(row).expect("a row"));
        assert!(note.starts_with("left cluster web at 2026-06-1"), "{note}");
    }

    #[test]
    fn kernels_are_sorted_as_versions() {
        let sorted =
            ["4.18.0-553.el8", "5.4.0-9-generic", "5.4.0-100-generic", "5.15.0", "6.1.0-9-amd64", "6.12.1"];
        let mut kernels = sorted;
        kernels.reverse();
        kernels.sort_by(|one, other| by_version(one, other));
        assert_eq!(kernels, sorted);
    }
}
