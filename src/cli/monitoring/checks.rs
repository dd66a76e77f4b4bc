//! `checks`: the results of the last reading of each counter on each host.

use clap::Args;
use rscaler_client::{CheckFilter, Client};
use rscaler_types::{Check, ClusterFailure, Kind, Name};

use crate::complete;
use crate::failure::{Done, Failure};
use crate::list::{List, ListOptions};
use crate::output;
use crate::output::{Column, Format, ago, cell, coloured};
use crate::suggest::NameFilters;
use crate::values;

/// The command shows at most this many readings.
const SHOWN_MAX: usize = 10_000;

#[derive(Args, Debug)]
pub struct ChecksArgs {
    /// Only readings on this host
    #[arg(long, conflicts_with = "cluster", value_parser = values::name_of(Kind::Node), add = complete::names(Kind::Node))]
    node: Option<Name>,
    /// Only readings on hosts of this cluster
    #[arg(long, value_parser = values::name_of(Kind::Cluster), add = complete::names(Kind::Cluster))]
    cluster: Option<Name>,
    /// Only readings of this counter
    #[arg(long, value_parser = values::name_of(Kind::Counter), add = complete::names(Kind::Counter))]
    counter: Option<Name>,
    /// Only readings that failed, and Nagios plugins that report a problem
    #[arg(long)]
    failing: bool,
    /// Only readings whose output or error contains this text
    #[arg(long, value_name = "TEXT")]
    search: Option<String>,
    /// Read the host's counters now, instead of listing their results
    #[arg(long, requires = "node", conflicts_with_all = ["cluster", "failing", "search"])]
    now: bool,
    #[command(flatten)]
    options: ListOptions,
}

pub(crate) const COLUMNS: &[Column<Check>] = &[
    ("host", |check| cell(&check.node)),
    ("counter", |check| cell(&check.counter)),
    ("state", state),
    ("age", age),
    ("failures", |check| cell(&check.failures_in_row)),
    ("reason", reason),
];

fn reason(check: &Check) -> String {
    match (&check.failure, &check.plugin, &check.warning) {
        (Some(failure), _, _) => cell(&failure.detail),
        (None, Some(plugin), Some(warning)) => cell(&format!("{}; {warning}", plugin.text)),
        (None, Some(plugin), None) => cell(&plugin.text),
        (None, None, None) if check.absent => "the host does not have this service".to_string(),
        (None, None, warning) => cell(warning),
    }
}

fn state(check: &Check) -> String {
    if let (None, Some(plugin)) = (&check.failure, &check.plugin) {
        return coloured(&cell(&plugin.state), if plugin.state == "critical" { 31 } else { 33 });
    }
    match (&check.failure, &check.last, &check.warning) {
        (Some(failure), _, _) => coloured(&failure.code, 31),
        (None, None, _) => "not read yet".to_string(),
        (None, Some(_), None) if check.absent => "absent".to_string(),
        (None, Some(_), None) => coloured("ok", 32),
        (None, Some(_), Some(_)) => coloured("ok in part", 33),
    }
}

/// The age of the last reading. A counter that keeps failing is reported once a minute, so its age is not known to the second.
fn age(check: &Check) -> String {
    match ago(&check.last) {
        seconds if check.failure.is_some() && seconds.ends_with('s') => "<2m".to_string(),
        age => age,
    }
}

pub(crate) async fn checks(client: &Client, format: Format, args: ChecksArgs) -> Done {
    if args.now
        && let Some(node) = &args.node
    {
        client.read_now(node, args.counter.as_ref()).await?;
        eprintln!("{node} is being read; `rscaler checks --host {node}` shows the results");
        return Ok(());
    }
    let names = NameFilters::new(client)
        .with(&[Kind::Node], args.node.as_ref())
        .with(&[Kind::Cluster], args.cluster.as_ref())
        .with(&[Kind::Counter], args.counter.as_ref());
    let filter = CheckFilter {
        cluster: args.cluster,
        counter: args.counter,
        search: args.search,
        failing: args.failing,
    };
    let read = async || {
        let mut checks = match &args.node {
            // This list also has the counters that have not been read yet.
            Some(node) if filter == CheckFilter::default() => client.checks(node.as_str()).await?,
            _ => client.search_checks(&filter, SHOWN_MAX).await?,
        };
        checks.retain(|check| args.node.as_ref().is_none_or(|node| check.node == *node));
        Ok::<_, Failure>(names.checked(checks).await)
    };
    let mut failures = client.cluster_failures().await?;
    failures.retain(|failure| {
        args.node.is_none()
            && passes(filter.cluster.as_ref(), &failure.cluster)
            && passes(filter.counter.as_ref(), &failure.counter)
            && filter.search.as_ref().is_none_or(|text| failure.reason.contains(text))
    });
    let is_for_people = format == Format::Table && args.options.is_empty();
    if is_for_people {
        let checks = read().await?;
        if !checks.is_empty() || failures.is_empty() {
            output::items(format, &checks, COLUMNS)?;
        }
    } else {
        let list = List::new(COLUMNS, |check| format!("{}/{}", check.node, check.counter));
        list.print(format, &args.options, read).await?;
    }
    for ClusterFailure { counter, cluster, reason } in failures {
        let line = format!("counter {counter} fails for cluster {cluster}: {}\n", cell(&reason));
        // Scripts expect only the readings of hosts on standard output, so for them this line goes to standard error.
        if is_for_people { output::print_line(&line)? } else { eprint!("{line}") }
    }
    Ok(())
}

fn passes(filter: Option<&Name>, name: &str) -> bool {
    filter.is_none_or(|wanted| wanted.as_str() == name)
}
