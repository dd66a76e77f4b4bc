//! `query`: shows samples of a counter as a graph or as a table, and passes expressions on to [`promql`].

use std::fmt::Write as _;
use std::io::IsTerminal;

use clap::Args;
use clap::builder::ArgPredicate::IsPresent;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use rscaler_client::Client;
use rscaler_types::{Agg, Expiry, Kind, Name, PromqlSeries, SampleQuery, SamplesAnswer, SeriesPoints, Span};
use serde_json::Value;

use super::promql::{self, Style, When};
use crate::failure::{Done, Failure};
use crate::output;
use crate::output::{Format, cell};
use crate::values;
use crate::{complete, csv, period};

/// The width of a graph.
const COLUMNS_MAX: usize = 60;

#[derive(Args, Debug)]
#[command(group = clap::ArgGroup::new("where").args(["cluster", "node"]))]
pub struct QueryArgs {
    /// A PromQL expression, such as 'topk(5, node_load1)'. With --cluster or --host: the name of a counter
    #[arg(value_name = "EXPR|COUNTER", add = complete::names(Kind::Counter))]
    what: String,
    /// The counter on all hosts that this cluster has, or had in that time
    #[arg(long, value_parser = values::name_of(Kind::Cluster), add = complete::names(Kind::Cluster))]
    cluster: Option<Name>,
    /// The counter on this host, and on removed hosts of the same name
    #[arg(long, value_parser = values::name_of(Kind::Node), add = complete::names(Kind::Node))]
    node: Option<Name>,
    /// Only this instance of the counter
    #[arg(long, requires = "where")]
    instance: Option<String>,
    /// Evaluate the expression at this time instead of now, such as 30m (ago) or 2026-02-03T04:05:06Z
    #[arg(long, value_name = "TIME", value_parser = values::past, conflicts_with_all = ["where", "since", "until", "step"])]
    at: Option<Expiry>,
    /// How far back to look, such as 1h or 2026-02-03T04:05:06Z. The default is for counters: without this option, an
    /// expression gives its present values
    #[arg(long, default_value = "1h", value_name = "TIME", value_parser = values::past)]
    #[arg(default_value_ifs = [("cluster", IsPresent, Some("1h")), ("node", IsPresent, Some("1h")), ("what", IsPresent, None)])]
    since: Option<Expiry>,
    /// End at this time instead of now, such as 30m (ago) or 2026-02-03T04:05:06Z
    #[arg(long, value_name = "TIME", value_parser = values::past)]
    until: Option<Expiry>,
    /// The length of a step, such as 1m
    #[arg(long, value_name = "DURATION", value_parser = values::duration)]
    step: Option<Span>,
    /// How a counter's samples in a step are combined into one value
    #[arg(long, value_name = "HOW", value_parser = aggregation(), requires = "where")]
    agg: Option<Agg>,
    /// Print every value instead of a graph
    #[arg(long)]
    table: bool,
    /// Print every value as CSV, with a column for each label
    #[arg(long, conflicts_with = "table")]
    csv: bool,
}

fn aggregation() -> impl TypedValueParser<Value = Agg> {
    PossibleValuesParser::new(["avg", "min", "max", "sum", "count", "last", "rate"])
        .try_map(|word| serde_json::from_value::<Agg>(Value::String(word)))
}

pub(crate) async fn query(client: &Client, format: Format, args: QueryArgs) -> Done {
    if args.csv {
        csv::check_format(format)?;
    }
    let now = jiff::Timestamp::now().as_millisecond();
    let range = args.since.map(|since| ms(since, now)..=args.until.map_or(now, |until| ms(until, now)));
    if range.as_ref().is_some_and(|range| range.start() >= range.end()) {
        return Err(Failure::Usage(match args.until {
            Some(Expiry::After(until)) => {
                format!("--until {until} needs an earlier --since")
            }
            _ => "--since must be before --until, or before now".to_string(),
        }));
    }
    let style = match args {
        QueryArgs { csv: true, .. } => Style::Csv,
        QueryArgs { table: false, .. } if std::io::stdout().is_terminal() => Style::Graph,
        _ => Style::List,
    };
    if args.cluster.is_some() || args.node.is_some() {
        return of_counter(client, format, &args, style).await;
    }
    let when = match range {
        Some(range) => When::During(range, args.step.map(span_ms)),
        None if args.until.is_some() || args.step.is_some() => {
            return Err(Failure::Usage("with an expression, --until and --step need --since".to_string()));
        }
        None => When::At(args.at.map(|at| ms(at, now))),
    };
    promql::show(client, format, &args.what, when, style).await
}

fn span_ms(span: Span) -> i64 {
    i64::try_from(span.0.as_millis()).unwrap_or(i64::MAX)
}

/// The time that `--since` or `--until` means.
pub(crate) fn ms(time: Expiry, now: i64) -> i64 {
    match time {
        Expiry::At(at) => at.0.0,
        Expiry::After(span) => now.saturating_sub(span_ms(span)),
    }
}

async fn of_counter(client: &Client, format: Format, args: &QueryArgs, style: Style) -> Done {
    if Name::new(&args.what).is_err() {
        return Err(Failure::Usage(
            "--cluster and --node go with the name of a counter; in an expression, select by labels, such as \
             node_load1{cluster=\"web\"}".to_string(),
        ));
    }
    let answer = samples(client, args, args.agg).await?;
    if format != Format::Table {
        return output::object(format, &answer);
    }
    if style == Style::Csv {
        csv::print(&answer.series.iter().map(with_labels).collect::<Vec<_>>())?;
    }
    if answer.series.iter().all(|series| series.points.is_empty()) {
        explain_nothing(client, args).await;
        return Ok(());
    }
    if style == Style::Csv {
        return Ok(());
    }
    let graph = style == Style::Graph;
    let step_ms = args.step.map_or(0, span_ms);
    let now = jiff::Timestamp::now().as_millisecond();
    // Steps and old data hold averages, which hide peaks. So the graph also reads the minimum and the maximum.
    let mut extremes = Vec::new();
    if graph && args.agg.is_none() {
        for agg in [Agg::Min, Agg::Max] {
            extremes.extend(samples(client, args, Some(agg)).await?.series);
        }
    }
    for series in &answer.series {
        output::print_line(&if graph {
            draw(&title(series), &series.points, &points_in(&extremes, series), &series.unit, now, step_ms)
        } else {
            list(series)
        })?;
    }
    Ok(())
}

async fn samples(client: &Client, args: &QueryArgs, agg: Option<Agg>) -> Result<SamplesAnswer, Failure> {
    let query = SampleQuery {
        from: args.since.map(period::parameter),
        to: args.until.map(period::parameter),
        step: args.step.map(|step| step.to_string()),
        agg,
        instance: args.instance.clone(),
        ..SampleQuery::default()
    };
    let counter = args.what.as_str();
    Ok(match (&args.cluster, &args.node) {
        (Some(cluster), _) => client.cluster_samples(cluster.as_str(), counter, &query).await?,
        (None, Some(node)) => client.node_samples(node.as_str(), None, counter, &query).await?,
        (None, None) => return Err(Failure::Usage("say --cluster or --host".to_string())),
    })
}

/// The points that `others` have of the same series.
fn points_in(others: &[SeriesPoints], series: &SeriesPoints) -> Vec<(i64, f64)> {
    let same = others.iter().filter(|other| is_same_series(other, series));
    same.flat_map(|one| one.points.iter().copied()).collect()
}

fn is_same_series(one: &SeriesPoints, other: &SeriesPoints) -> bool {
    one.node == other.node
        && one.jvm == other.jvm
        && one.instance == other.instance
        && one.former == other.former
}

fn with_labels(series: &SeriesPoints) -> PromqlSeries {
    let labels = [("node", &series.node), ("jvm", &series.jvm), ("instance", &series.instance)];
    PromqlSeries {
        metric: labels
            .into_iter()
            .filter_map(|(name, value)| Some((name.to_string(), value.clone()?)))
            .collect(),
        values: series.points.iter().map(|(at, value)| (*at as f64 / 1000.0, value.to_string())).collect(),
    }
}

fn title(series: &SeriesPoints) -> String {
    let node = series.node.clone().or_else(|| Some("(whole cluster)".to_string()));
    let place = [&node, &series.jvm, &series.instance];
    let place: Vec<&str> = place.into_iter().flatten().map(String::as_str).collect();
    let left = series
        .former
        .as_ref()
        .map(|former| format!(" (in {} until {})", former.cluster, output::moment(&former.left)));
    format!("{} {}{}", cell(&series.counter), cell(&place.join(" ")), left.unwrap_or_default())
}

/// Says that there are no samples, and why, if the control plane knows it.
async fn explain_nothing(client: &Client, args: &QueryArgs) {
    let counter = args.what.as_str();
    match (args.since, args.until) {
        (Some(Expiry::After(since)), None) => eprintln!("no samples of `{counter}` in the last {since}"),
        (Some(Expiry::After(since)), Some(Expiry::After(until))) => {
            return eprintln!("no samples of `{counter}` between {since} and {until} ago");
        }
        _ => return eprintln!("no samples of `{counter}` in that time"),
    }
    let Some(node) = &args.node else { return };
    let Ok(checks) = client.checks(node.as_str()).await else { return };
    let check = checks.iter().find(|check| check.counter == *counter);
    if let Some(failure) = check.and_then(|check| check.failure.as_ref()) {
        eprintln!("the last reading failed: {}", cell(&failure.detail));
    }
}

pub(super) fn time(ms: i64) -> String {
    jiff::Timestamp::from_millisecond(ms).map(output::local).unwrap_or_default()
}

fn list(series: &SeriesPoints) -> String {
    let mut out = format!("{} {}", title(series), series.unit).trim_end().to_string();
    for (at, value) in &series.points {
        let _ = write!(out, "\n{}  {value}", time(*at));
    }
    out
}

/// Draws a graph as one row of bars, at most [`COLUMNS_MAX`] characters wide, with the range of its times and values. `extremes` are
/// values that the series had between its points.
///
/// The graph also shows the age of the newest value at `now`, which is in ms. The age is left out if there are steps, because the value of
/// a step combines samples from the whole step.
pub(super) fn draw(
    title: &str,
    points: &[(i64, f64)],
    extremes: &[(i64, f64)],
    unit: &str,
    now: i64,
    step_ms: i64,
) -> String {
    let mut all = [points, extremes].concat();
    all.sort_by_key(|(at, _)| *at);
    let (Some((from, _)), Some(last @ (to, _))) = (all.first(), all.last()) else {
        return title.to_string();
    };
    let (newest_at, newest) = points.last().unwrap_or(last);
    let least = all.iter().map(|(_, value)| *value).fold(f64::INFINITY, f64::min);
    let most = all.iter().map(|(_, value)| *value).fold(f64::NEG_INFINITY, f64::max);
    let span = (to - from).max(1) as f64;
    // Use at most one column per typical sample interval, so that an empty column means a gap in the samples.
    let mut pauses: Vec<i64> = points.windows(2).map(|pair| pair[1].0 - pair[0].0).collect();
    pauses.sort_unstable();
    let pause = pauses.get(pauses.len() / 2).copied().unwrap_or(1).max(1) as f64;
    let width = COLUMNS_MAX.min((span / pause).round() as usize + 1);
    let mut columns: Vec<Option<f64>> = vec![None; width];
    for (at, value) in &all {
        let column = (((at - from) as f64 / span) * (width - 1) as f64).round() as usize;
        let place = &mut columns[column.min(width - 1)];
        *place = Some(place.map_or(*value, |other| other.max(*value)));
    }
    let bars: String =
        columns.iter().map(|value| value.map_or(' ', |value| bar(value, least, most))).collect();
    let age =
        if step_ms > 0 { String::new() } else { format!(", {} ago", output::age((now - newest_at) / 1000)) };
    format!(
        "{title}\n  {bars}\n  {} … {}   min {}  max {}  last {}{age}",
        time(*from),
        time(*to),
        figure(least),
        figure(most),
        format!("{} {unit}", figure(*newest)).trim_end(),
    )
}

/// One column of a graph whose values go from `least` to `most`.
pub(crate) fn bar(value: f64, least: f64, most: f64) -> char {
    const BARS: [char; 8] = ['▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];
    let height = if most > least { most - least } else { 1.0 };
    BARS[((((value - least) / height) * 7.0).round() as usize).min(7)]
}

/// Formats a value with five significant digits. It uses more digits if the value would wrongly look like a round number, as `99.9996`
/// would.
pub(crate) fn figure(value: f64) -> String {
    (5..=7)
        .map(|digits| with_significant_digits(value, digits))
        .find(|text| !looks_round(text))
        .unwrap_or_else(|| with_significant_digits(value, 5))
}

fn with_significant_digits(value: f64, digits: i32) -> String {
    let magnitude = if value == 0.0 { 0 } else { value.abs().log10().floor() as i32 };
    let decimals = (digits - 1 - magnitude).clamp(0, 20) as usize;
    let text = format!("{value:.decimals$}");
    if text.contains('.') { text.trim_end_matches('0').trim_end_matches('.').to_string() } else { text }
}

fn looks_round(text: &str) -> bool {
    text.trim_matches(['-', '0', '.']).len() <= 2
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unknown_way_to_aggregate_is_a_mistake_of_usage() {
        let args = ["query", "load1", "--cluster", "web", "--agg", "avrage"];
        let error =
            QueryArgs::augment_args(clap::Command::new("query")).try_get_matches_from(args).unwrap_err();
        let message = error.to_string();
        assert!(message.contains("--agg") && message.contains("avg, min"), "{message}");
    }

    #[test]
    fn a_graph_spans_its_least_and_most() {
        let series = SeriesPoints {
            counter: "load1".to_string(),
            node: Some("web01".to_string()),
            jvm: None,
            instance: None,
            unit: "load".to_string(),
            points: vec![(0, 0.0), (1000, 7.0), (2000, 3.5)],
            former: None,
        };
        let drawn = draw("", &series.points, &[], "load", 3_602_000, 0);
        assert!(drawn.contains("  ▁█▅\n"), "{drawn}");
        let with_gap =
            SeriesPoints { points: vec![(0, 0.0), (1000, 7.0), (2000, 7.0), (5000, 3.5)], ..series };
        let stepped = draw("", &with_gap.points, &[], "load", 3_602_000, 1000);
        assert!(stepped.contains("  ▁██  ▅\n") && stepped.ends_with("last 3.5 load"), "{stepped}");
        assert_eq!(
            [99.95, 0.00004, 1_234_567.8, 0.1 + 0.2].map(figure),
            ["99.95", "0.00004", "1234568", "0.3"]
        );
        assert!(drawn.contains("min 0  max 7  last 3.5 load, 60m ago"), "{drawn}");
    }
    #[test]
    fn rounding_never_makes_a_round_number_of_one_that_is_not() {
        let shown = [99.9996, 79.99996, 12.34567, 0.5, 0.1 + 0.2, 123456.7, 0.0].map(figure);
        assert_eq!(shown, ["99.9996", "79.99996", "12.346", "0.5", "0.3", "123457", "0"]);
    }
}
