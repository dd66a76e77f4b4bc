//! `query EXPR`: evaluates PromQL, and shows the result.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use rscaler_client::Client;
use rscaler_types::{Name, PromqlResult, PromqlSeries};

use super::query::{draw, time};
use crate::csv;
use crate::failure::Done;
use crate::output::{self, Format, cell, printable};

/// Limit (Queries): The number of series that `rscaler query` draws as graphs. To see all series, add `--table` or `--csv`.
const GRAPHS_MAX: usize = 20;
/// About how many steps a range has without `--step`.
const STEPS: i64 = 240;
const NAME: &str = "__name__";

/// When an expression is evaluated. All times are in ms.
pub(super) enum When {
    /// The expression is evaluated once: at this time, or now if it is `None`.
    At(Option<i64>),
    /// The expression is evaluated over a range, with an optional step.
    During(RangeInclusive<i64>, Option<i64>),
}

/// How values over time are shown.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Style {
    Graph,
    List,
    Csv,
}

pub(super) async fn show(
    client: &Client,
    format: Format,
    expression: &str,
    when: When,
    style: Style,
) -> Done {
    let mut extremes = Vec::new();
    let answer = match when {
        When::At(at) => client.promql(expression, at).await?,
        When::During(range, step) => {
            let usual = (range.end().saturating_sub(*range.start()) / STEPS / 1000).max(1) * 1000;
            if style == Style::Graph && format == Format::Table {
                let graph = client.promql_graph(expression, range, step.unwrap_or(usual)).await?;
                if let Some(seconds) = graph.resolution {
                    let span = output::age(seconds.ceil() as i64);
                    eprintln!("note: peaks and dips shorter than {span} may go further than shown");
                }
                extremes = graph.extremes;
                graph.answer
            } else {
                client.promql_range(expression, range, step.unwrap_or(usual)).await?
            }
        }
    };
    crate::objects::warn(&answer.warnings);
    for info in &answer.infos {
        eprintln!("note: {}", printable(info));
    }
    if format != Format::Table {
        return output::object(format, &answer);
    }
    let has_times = matches!(answer.data, PromqlResult::Matrix(_));
    let all = series_of(answer.data);
    if all.is_empty() {
        eprintln!("the result is empty");
        // PromQL parses a name such as `disk-free` as a subtraction.
        if Name::new(expression).is_ok() && expression.contains('-') {
            eprintln!(
                "for the counter of this name, add --cluster or --host, or ask for '{{\"{expression}\"}}'"
            );
        }
    }
    match style {
        Style::Csv => csv::print(&all),
        _ if all.is_empty() => Ok(()),
        _ if !has_times => table(&all),
        Style::List => all.iter().try_for_each(|series| output::print_line(&list(series))),
        Style::Graph => {
            for (index, series) in all.iter().enumerate().take(GRAPHS_MAX) {
                output::print_line(&graph(series, extremes.get(index).map_or(&[], Vec::as_slice)))?;
            }
            if all.len() > GRAPHS_MAX {
                eprintln!(
                    "these are {GRAPHS_MAX} of {} series: select fewer, or see all with --table or --csv",
                    all.len()
                );
            }
            Ok(())
        }
    }
}

fn series_of(result: PromqlResult) -> Vec<PromqlSeries> {
    match result {
        PromqlResult::Scalar(point) | PromqlResult::String(point) => {
            vec![PromqlSeries { metric: BTreeMap::new(), values: vec![point] }]
        }
        PromqlResult::Vector(all) => {
            all.into_iter().map(|one| PromqlSeries { metric: one.metric, values: vec![one.value] }).collect()
        }
        PromqlResult::Matrix(all) => all,
    }
}

/// Returns the names of all labels in alphabetical order, except that the label with the metric's name comes first.
pub(crate) fn label_names(all: &[PromqlSeries]) -> Vec<&str> {
    let names: BTreeSet<&str> =
        all.iter().flat_map(|series| series.metric.keys()).map(String::as_str).collect();
    let mut names = Vec::from_iter(names);
    names.sort_by_key(|name| *name != NAME);
    names
}

/// Converts a time of the API from seconds to milliseconds.
pub(crate) fn ms(seconds: f64) -> i64 {
    (seconds * 1000.0).round() as i64
}

/// Prints the series as a table. The rows are not sorted, because the expression may have chosen their order.
fn table(all: &[PromqlSeries]) -> Done {
    let names = label_names(all);
    let titles = names.iter().map(|name| if *name == NAME { "metric" } else { name });
    output::rows(
        titles.chain(["value"]).map(|title| printable(&title.to_uppercase())).collect(),
        all.iter().map(|series| table_row(series, &names)),
    )
}

fn table_row(series: &PromqlSeries, names: &[&str]) -> Vec<String> {
    let labels = names.iter().map(|name| cell(&series.metric.get(*name)));
    labels.chain(series.values.iter().map(|(_, value)| printable(value))).collect()
}

/// Formats the title of a series, such as `up{job="linux", node="web01"}`.
fn title(series: &PromqlSeries) -> String {
    let labels = series.metric.iter().filter(|(name, _)| *name != NAME);
    let labels: Vec<String> = labels.map(|(name, value)| format!("{name}={value:?}")).collect();
    printable(&format!("{}{{{}}}", series.metric.get(NAME).map_or("", String::as_str), labels.join(", ")))
}

fn list(series: &PromqlSeries) -> String {
    let lines = series.values.iter().map(|(at, value)| format!("\n{}  {}", time(ms(*at)), printable(value)));
    title(series) + &lines.collect::<String>()
}

fn finite_point(seconds: f64, value: &str) -> Option<(i64, f64)> {
    Some((ms(seconds), value.parse().ok().filter(|number: &f64| number.is_finite())?))
}

fn graph(series: &PromqlSeries, extremes: &[(f64, String, String)]) -> String {
    let points: Vec<_> = series.values.iter().filter_map(|(at, value)| finite_point(*at, value)).collect();
    let extremes =
        extremes.iter().flat_map(|(at, min, max)| [finite_point(*at, min), finite_point(*at, max)]);
    let extremes: Vec<_> = extremes.flatten().collect();
    // No age is shown, because a value has the time of its evaluation step and not the time of a sample.
    let drawn = draw(&title(series), &points, &extremes, "", 0, 1);
    match series.values.len() - points.len() {
        0 => drawn,
        others => format!(
            "{drawn}\n  not drawn: {others} of {} values, which are NaN or infinite",
            series.values.len()
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn series(values: &[&str]) -> PromqlSeries {
        PromqlSeries {
            metric: [(NAME, "up"), ("job", "a\x1b[2A")]
                .map(|(name, value)| (name.into(), value.into()))
                .into(),
            values: (0..).zip(values).map(|(at, value)| (f64::from(at), value.to_string())).collect(),
        }
    }

    #[test]
    fn values_that_are_not_finite_are_gaps_in_a_graph() {
        let drawn = graph(&series(&["0", "7", "7", "NaN", "+Inf", "3.5"]), &[]);
        assert!(drawn.starts_with("up{job=\"a\\u{1b}[2A\"}\n  ▁██  ▅\n"), "{drawn}");
        assert!(drawn.contains("min 0  max 7  last 3.5\n  not drawn: 2 of 6 values"), "{drawn}");
        assert!(graph(&series(&["NaN", "-Inf"]), &[]).contains("}\n  not drawn: 2 of 2 values"));
    }

    #[test]
    fn a_graph_shows_a_peak_between_its_steps() {
        let drawn = graph(&series(&["1", "1", "1"]), &[(1.0, "1".to_string(), "40".to_string())]);
        assert!(drawn.contains("  ▁█▁\n") && drawn.ends_with("min 1  max 40  last 1"), "{drawn}");
    }
}
