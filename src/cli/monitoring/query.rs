//! `query`: shows samples of a counter, as a graph or as a table.

use std::fmt::Write as _;
use std::io::IsTerminal;

use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use rscaler_client::Client;
use rscaler_types::{Agg, Kind, Name, SampleQuery, SamplesAnswer, SeriesPoints, Span};
use serde_json::Value;

use crate::complete;
use crate::failure::{Done, Failure};
use crate::output;
use crate::output::{Format, cell};
use crate::values;

#[derive(Args, Debug)]
#[command(group = clap::ArgGroup::new("where").required(true).args(["cluster", "node"]))]
pub struct QueryArgs {
    /// Name of the counter
    #[arg(value_parser = values::name, add = complete::names(Kind::Counter))]
    counter: Name,
    /// On all nodes that this cluster has, or had in that time
    #[arg(long, value_parser = values::name, add = complete::names(Kind::Cluster))]
    cluster: Option<Name>,
    /// On this node, and on removed ones of this name
    #[arg(long, value_parser = values::name, add = complete::names(Kind::Node))]
    node: Option<Name>,
    /// Only this instance of the counter
    #[arg(long)]
    instance: Option<String>,
    /// How far back to look, such as 1h
    #[arg(long, default_value = "1h", value_name = "DURATION", value_parser = values::duration)]
    since: Span,
    /// End this long ago instead of now, such as 30m
    #[arg(long, value_name = "DURATION", value_parser = values::duration)]
    until: Option<Span>,
    /// The length of a step, such as 1m
    #[arg(long, value_name = "DURATION", value_parser = values::duration)]
    step: Option<Span>,
    /// How the samples of a step are combined into one value
    #[arg(long, value_name = "HOW", value_parser = aggregation())]
    agg: Option<Agg>,
    /// Print every value instead of a graph
    #[arg(long)]
    table: bool,
}

fn aggregation() -> impl TypedValueParser<Value = Agg> {
    PossibleValuesParser::new(["avg", "min", "max", "sum", "count", "last", "rate"])
        .try_map(|word| serde_json::from_value::<Agg>(Value::String(word)))
}

pub(crate) async fn query(client: &Client, format: Format, args: QueryArgs) -> Done {
    if let Some(until) = args.until.filter(|until| *until >= args.since) {
        return Err(Failure::Usage(format!("--until {until} needs a --since that is longer ago than that")));
    }
    let answer = samples(client, &args, args.agg).await?;
    if format != Format::Table {
        return output::object(format, &answer);
    }
    if answer.series.iter().all(|series| series.points.is_empty()) {
        explain_nothing(client, &args).await;
        return Ok(());
    }
    let graph = std::io::stdout().is_terminal() && !args.table;
    let step_ms = args.step.map_or(0, |step| i64::try_from(step.0.as_millis()).unwrap_or(0));
    let now = jiff::Timestamp::now().as_millisecond();
    // The values of steps and of old data are averages, and the least and greatest sample lie beyond them.
    let mut extremes = Vec::new();
    if graph && args.agg.is_none() {
        for agg in [Agg::Min, Agg::Max] {
            extremes.extend(samples(client, &args, Some(agg)).await?.series);
        }
    }
    for series in &answer.series {
        output::say(&if graph {
            draw(series, range(series, &extremes), 60, now, step_ms)
        } else {
            list(series)
        })?;
    }
    Ok(())
}

async fn samples(client: &Client, args: &QueryArgs, agg: Option<Agg>) -> Result<SamplesAnswer, Failure> {
    let query = SampleQuery {
        from: Some(format!("-{}", args.since)),
        to: args.until.map(|until| format!("-{until}")),
        step: args.step.map(|step| step.to_string()),
        agg,
        instance: args.instance.clone(),
        ..SampleQuery::default()
    };
    let counter = args.counter.as_str();
    Ok(match (&args.cluster, &args.node) {
        (Some(cluster), _) => client.cluster_samples(cluster.as_str(), counter, &query).await?,
        (None, Some(node)) => client.node_samples(node.as_str(), None, counter, &query).await?,
        (None, None) => return Err(Failure::Usage("say --cluster or --node".to_string())),
    })
}

/// The least and the greatest value of a series, in its own points and in those that `others` have of the same series.
fn range(series: &SeriesPoints, others: &[SeriesPoints]) -> (f64, f64) {
    let place = |of: &SeriesPoints| (of.node.clone(), of.jvm.clone(), of.instance.clone(), of.former.clone());
    let same = others.iter().filter(|other| place(other) == place(series));
    let values = same.chain([series]).flat_map(|one| one.points.iter().map(|(_, value)| *value));
    values
        .fold((f64::INFINITY, f64::NEG_INFINITY), |(least, most), value| (least.min(value), most.max(value)))
}

fn title(series: &SeriesPoints) -> String {
    let place = [&series.node, &series.jvm, &series.instance];
    let place: Vec<&str> = place.into_iter().flatten().map(String::as_str).collect();
    let left =
        series.former.as_ref().map(|it| format!(" (in {} until {})", it.cluster, output::moment(&it.left)));
    format!("{} {}{}", cell(&series.counter), cell(&place.join(" ")), left.unwrap_or_default())
}

/// Says that there are no samples, and why, if the control plane knows it.
async fn explain_nothing(client: &Client, args: &QueryArgs) {
    if let Some(until) = args.until {
        return eprintln!("no samples of `{}` between {} and {until} ago", args.counter, args.since);
    }
    eprintln!("no samples of `{}` in the last {}", args.counter, args.since);
    let Some(node) = &args.node else { return };
    let Ok(checks) = client.checks(node.as_str()).await else { return };
    let check = checks.iter().find(|check| check.counter == args.counter);
    if let Some(failure) = check.and_then(|check| check.failure.as_ref()) {
        eprintln!("the last reading failed: {}", cell(&failure.detail));
    }
}

fn time(ms: i64) -> String {
    jiff::Timestamp::from_millisecond(ms).map(output::local).unwrap_or_default()
}

fn list(series: &SeriesPoints) -> String {
    let mut out = format!("{} {}", title(series), series.unit).trim_end().to_string();
    for (at, value) in &series.points {
        let _ = write!(out, "\n{}  {value}", time(*at));
    }
    out
}

/// A graph of one row of bars, at most `width` characters wide, with the range of its times and values. It also tells
/// the age of the newest value at `now`, in ms; but not if there are steps, because the value of a step is made of
/// samples from any moment of it.
fn draw(series: &SeriesPoints, (least, most): (f64, f64), width: usize, now: i64, step_ms: i64) -> String {
    let (Some((from, _)), Some((to, newest))) = (series.points.first(), series.points.last()) else {
        return title(series);
    };
    let span = (to - from).max(1) as f64;
    // There are no more columns than moments, so that an empty column is a gap in the samples.
    let mut pauses: Vec<i64> = series.points.windows(2).map(|pair| pair[1].0 - pair[0].0).collect();
    pauses.sort_unstable();
    let pause = pauses.get(pauses.len() / 2).copied().unwrap_or(1).max(1) as f64;
    let width = width.min((span / pause).round() as usize + 1);
    let mut columns: Vec<Option<f64>> = vec![None; width];
    for (at, value) in &series.points {
        let column = (((at - from) as f64 / span) * (width - 1) as f64).round() as usize;
        let place = &mut columns[column.min(width - 1)];
        *place = Some(place.map_or(*value, |other| other.max(*value)));
    }
    let bars: String =
        columns.iter().map(|value| value.map_or(' ', |value| bar(value, least, most))).collect();
    let age = if step_ms > 0 { String::new() } else { format!(", {} ago", output::age((now - to) / 1000)) };
    format!(
        "{}\n  {bars}\n  {} … {}   min {}  max {}  last {}{age}",
        title(series),
        time(*from),
        time(*to),
        figure(least),
        figure(most),
        format!("{} {}", figure(*newest), series.unit).trim_end(),
    )
}

/// One column of a graph whose values go from `least` to `most`.
pub(crate) fn bar(value: f64, least: f64, most: f64) -> char {
    const BARS: [char; 8] = ['▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];
    let height = if most > least { most - least } else { 1.0 };
    BARS[((((value - least) / height) * 7.0).round() as usize).min(7)]
}

/// A value with five significant digits. It has more if it would look like a round number that it is not: `99.9996`.
pub(crate) fn figure(value: f64) -> String {
    let with = |digits: i32| {
        let magnitude = if value == 0.0 { 0 } else { value.abs().log10().floor() as i32 };
        let decimals = (digits - 1 - magnitude).clamp(0, 20) as usize;
        let text = format!("{value:.decimals$}");
        if text.contains('.') { text.trim_end_matches('0').trim_end_matches('.').to_string() } else { text }
    };
    let is_round = |text: &str| text.trim_matches(['-', '0', '.']).len() <= 2;
    (5..=7).map(with).find(|text| !is_round(text)).unwrap_or_else(|| with(5))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unknown_way_to_aggregate_is_a_mistake_of_usage() {
        let args = ["query", "load1", "--cluster", "web", "--agg", "avrage"];
        let error =
            QueryArgs::augment_args(clap::Command::new("query")).try_get_matches_from(args).unwrap_err();
        let said = error.to_string();
        assert!(said.contains("--agg") && said.contains("avg, min"), "{said}");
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
        let drawn = draw(&series, range(&series, &[]), 60, 3_602_000, 0);
        assert!(drawn.contains("  ▁█▅\n"), "{drawn}");
        let with_gap =
            SeriesPoints { points: vec![(0, 0.0), (1000, 7.0), (2000, 7.0), (5000, 3.5)], ..series };
        let stepped = draw(&with_gap, range(&with_gap, &[]), 60, 3_602_000, 1000);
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
