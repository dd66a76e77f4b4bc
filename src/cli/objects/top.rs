//! `top` shows the CPU, memory and disk usage of hosts, and for a single host what uses them. With `--columns`, it shows a [summary] of
//! each host.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use clap::Args;
use rscaler_client::Client;
use rscaler_model::measures;
use rscaler_types::{Kind, Name, PromqlResult, Standing, Time};
use serde_json::{Value, json};

use super::last_reading::last_reading;
use super::selection::{Selection, Subject, SubjectParser};
use super::{live, summary};
use crate::failure::{Done, Failure};
use crate::list::{List, ListOptions};
use crate::output::{self, Column, Format, field};
use crate::period::Period;
use crate::{complete, csv};

/// The fields of a row that are named measures.
pub(super) const USAGES: [&str; 3] = ["cpu", "memory", "disk"];

const COLUMNS: &[Column<Value>] = &[
    ("name", |host| field(host, "name")),
    ("cluster", |host| field(host, "cluster")),
    ("state", state),
    ("cpu", |host| percent(host, "cpu")),
    ("memory", |host| percent(host, "memory")),
    ("disk", |host| percent(host, "disk")),
];
/// How many firing triggers the state of a host names.
const TRIGGERS_NAMED: usize = 3;
/// The last reading is looked up for at most this many hosts that have stopped reporting, because each needs its own queries.
const SILENT_MAX: usize = 20;

/// The lists of what uses a host's CPU and memory. Each entry has the field's name and the title of the first column.
const USERS: [(&str, &str); 3] = [("programs", "program"), ("units", "unit"), ("containers", "container")];
/// How many rows of each list a table shows.
const USERS_SHOWN: usize = 10;

#[derive(Args, Debug)]
pub struct TopArgs {
    /// `hosts`, or host/NAME
    #[arg(default_value = "hosts", value_parser = SubjectParser::OneKind, add = complete::objects())]
    kind: Subject,
    /// The names of the hosts. Default: all hosts, the busiest first. One host is shown with its programs, units and containers
    #[arg(value_name = "NAME", add = complete::names(Kind::Node))]
    names: Vec<String>,
    /// Show these columns instead of the usage, the worst host first. A period alone shows the availability, which is otherwise
    /// that of the last 30 days
    #[arg(long, value_delimiter = ',', value_parser = ["availability", "disks", "system", "updates"])]
    columns: Vec<String>,
    #[command(flatten)]
    period: Period,
    /// Print the table as CSV
    #[arg(long, conflicts_with = "watch")]
    csv: bool,
    #[command(flatten)]
    selection: Selection,
    #[command(flatten)]
    options: ListOptions,
}

fn percent(row: &Value, usage: &str) -> String {
    let reading = row.get("last_reading").unwrap_or(row);
    reading[usage].as_f64().map_or_else(|| "-".to_string(), |percent| format!("{percent:.0}%"))
}

/// Returns `firing` if an alert fires on the host, unless the host is `unreachable`, as the web page does. The field `state` alone only
/// says whether the host can be read.
fn worst_state(row: &Value) -> &str {
    match row["state"].as_str().unwrap_or("-") {
        state if state == "unreachable" || row["firing"][0].is_null() => state,
        _ => "firing",
    }
}

/// Formats the state of a host, such as `firing: disk-full` or `unreachable, last read 8h ago`.
fn state(row: &Value) -> String {
    let mut firing = Vec::from_iter(row["firing"].as_array().into_iter().flatten().map(output::cell));
    if firing.len() > TRIGGERS_NAMED {
        firing.truncate(TRIGGERS_NAMED);
        firing.push("…".to_string());
    }
    let mut parts = Vec::new();
    if row["state"] != "ok" || firing.is_empty() {
        parts.push(field(row, "state"));
    }
    if let Some(reading) = row.get("last_reading") {
        parts.push(format!("last read {} ago", output::ago(&reading["at"])));
    }
    if !firing.is_empty() {
        parts.push(format!("firing: {}", firing.join(", ")));
    }
    parts.join(", ") + live::remark(row).as_str()
}

pub(crate) async fn top(client: &Client, format: Format, mut args: TopArgs) -> Done {
    let named = args.kind.objects(&args.names)?;
    if args.kind.kind() != Kind::Node || named.iter().any(|(kind, _)| *kind != Kind::Node) {
        return Err(Failure::Usage(
            "`top` is for hosts, as in `rscaler top hosts --cluster web`".to_string(),
        ));
    }
    if args.csv {
        csv::check_format(format)?;
    }
    if !args.columns.is_empty() || args.period.start().is_some() {
        return print_summary(client, format, args, &named).await;
    }
    for (kind, name) in &named {
        client.get::<Value>(*kind, name.as_str()).await?;
    }
    args.options.sort.get_or_insert_with(|| "-cpu".to_string());
    let read = async || read_rows(client, &args, &named).await;
    let list = List::new(COLUMNS, |host| format!("node/{}", field(host, "name")));
    if args.csv {
        return print_csv(&list.arrange(&args.options, read().await?)?, &args.options);
    }
    let rows = list.print(format, &args.options, read).await?;
    // Scripts that ask for no headers expect one line for each host.
    if let ([row], Format::Table, false) = (&rows[..], format, args.options.no_headers) {
        USERS.into_iter().try_for_each(|(list, kind)| print_users(kind, &row[list]))?;
    }
    if !rows.is_empty() && rows.iter().all(|row| row["memory"].is_null()) {
        eprintln!("no counter of type `linux` has read these hosts lately: `rscaler checks` shows why");
    }
    Ok(())
}

async fn read_rows(client: &Client, args: &TopArgs, named: &[(Kind, Name)]) -> Result<Vec<Value>, Failure> {
    let mut hosts = args.selection.list(client, Kind::Node).await?;
    hosts.retain(|host| named.is_empty() || named.iter().any(|(_, name)| host["name"] == name.as_str()));
    live::add(client, Kind::Node, &mut hosts).await?;
    let mut rows: Vec<Value> = hosts.iter().map(host_row).collect();
    add_firing(client, &mut rows).await?;
    for usage in USAGES {
        let values = by_label(client, &measures::latest(usage, "3m"), "node").await?;
        for row in &mut rows {
            row[usage] = json!(values.get(&field(row, "name")));
        }
    }
    // Leave out the last readings and the programs. They change all the time, and a watch would print each change. In a CSV, an old value
    // would look like a current one.
    if args.options.watch || args.csv {
        return Ok(rows);
    }
    add_last_readings(client, &mut rows).await?;
    if let ([(_, host)], [row]) = (named, &mut rows[..]) {
        let last_read = serde_json::from_value::<Time>(row["last_reading"]["at"].clone()).ok();
        for (list, kind) in USERS {
            row[list] = users(client, host.as_str(), kind, last_read).await?.into();
        }
    }
    Ok(rows)
}

fn host_row(host: &Value) -> Value {
    json!({
        "name": host["name"],
        "cluster": host["cluster"],
        "state": host["state"],
        "stage": host["status"]["stage"],
        "out_of_service": host["status"]["out_of_service"],
    })
}

/// Adds the names of the triggers that fire on each host.
async fn add_firing(client: &Client, rows: &mut [Value]) -> Done {
    let mut firing = HashMap::<String, BTreeSet<Name>>::new();
    for alert in client.alerts(None, None).await? {
        if let (Some(host), Standing::Firing | Standing::Recovering) = (alert.node, alert.state) {
            firing.entry(host.to_string()).or_default().insert(alert.trigger);
        }
    }
    for row in rows {
        row["firing"] = json!(firing.remove(&field(row, "name")).unwrap_or_default());
    }
    Ok(())
}

/// Adds the field `last_reading` to the rows of silent hosts. The usage fields are not changed, so that no script mistakes an old value for
/// a current one.
async fn add_last_readings(client: &Client, rows: &mut [Value]) -> Done {
    let is_single = rows.len() == 1;
    let mut silent = rows.iter_mut().filter(|row| is_silent(row, is_single));
    for row in silent.by_ref().take(SILENT_MAX) {
        if let Some(reading) = last_reading(client, &field(row, "name")).await? {
            row["last_reading"] = reading;
        }
    }
    if silent.next().is_some() {
        eprintln!("only {SILENT_MAX} silent hosts show their last reading: name a host to see its own");
    }
    Ok(())
}

fn is_silent(row: &Value, is_single: bool) -> bool {
    match row["state"].as_str() {
        Some("unreachable" | "not-read") => true,
        // In a list, a healthy host does not count as silent, because many may have no counter of type `linux` at all.
        Some("ok") if !is_single => false,
        _ => row["memory"].is_null(),
    }
}

fn print_csv(rows: &[Value], options: &ListOptions) -> Done {
    let facts = ["name", "cluster", "state"];
    let titles = facts.map(String::from).into_iter().chain(USAGES.map(|usage| format!("{usage} (percent)")));
    csv::print_table(titles.collect(), rows.iter().map(csv_row).collect(), options.header())
}

fn csv_row(row: &Value) -> Vec<Value> {
    let facts = [row["name"].clone(), row["cluster"].clone(), worst_state(row).into()];
    facts.into_iter().chain(USAGES.map(|usage| row[usage].clone())).collect()
}

async fn print_summary(client: &Client, format: Format, args: TopArgs, named: &[(Kind, Name)]) -> Done {
    let TopArgs { columns, period, selection, options, .. } = &args;
    if options.watch {
        return Err(Failure::Usage(
            "--watch is only for the usage: leave out --columns and the period".to_string(),
        ));
    }
    let columns = if columns.is_empty() { "availability".to_string() } else { columns.join(",") };
    if period.start().is_some() && !columns.contains("availability") {
        return Err(Failure::Usage(
            "only `--columns availability` has a period: the other columns say what is known now".to_string(),
        ));
    }
    let labels = selection.labels()?;
    let filter = json!({"columns": columns, "from": period.start(), "to": period.end(), "cluster": selection.cluster()});
    let mut table = client.node_summary(&filter).await?;
    // Check that the names exist only if they have no rows, because a removed host or cluster may still have rows.
    if table.rows.is_empty() {
        selection.check(client).await?;
    }
    for (kind, name) in named.iter().filter(|(_, name)| table.rows.iter().all(|row| row.node != *name)) {
        client.get::<Value>(*kind, name.as_str()).await?;
    }
    table.rows.retain(|row| labels.matches(&row.labels));
    table.rows.retain(|row| named.is_empty() || named.iter().any(|(_, name)| row.node == *name));
    summary::sort(&mut table, options.sort.as_deref())?;
    if args.csv { summary::print_csv(&table, options) } else { summary::print(&table, format, options) }
}

/// Returns the programs, units or containers of a host, the busiest first. `cpu_cores` is the number of cores that each keeps busy.
async fn users(client: &Client, host: &str, kind: &str, at: Option<Time>) -> Result<Vec<Value>, Failure> {
    let (label, cores, bytes) = if kind == "program" {
        let of_host = format!(r#"{{node="{host}"}}"#);
        ("program", format!("node_program_cpu_cores{of_host}"), format!("node_program_memory_bytes{of_host}"))
    } else {
        let own = format!(r#"{{node="{host}", kind="{kind}"}}"#);
        let counter = format!("node_cgroup_cpu_seconds_total{own}");
        ("name", format!("irate({counter}[5m]) and {counter}"), format!("node_cgroup_memory_bytes{own}"))
    };
    let mut all = BTreeMap::<String, [Option<f64>; 2]>::new();
    for (column, expression) in [cores, bytes].iter().enumerate() {
        for (name, value) in by_label_at(client, expression, label, at).await? {
            all.entry(name).or_default()[column] = Some(value);
        }
    }
    let mut all = Vec::from_iter(all);
    all.sort_by_key(|(_, values)| std::cmp::Reverse(usage_order(*values)));
    let rows = all
        .into_iter()
        .map(|(name, [cores, bytes])| json!({"name": name, "cpu_cores": cores, "memory_bytes": bytes}));
    Ok(rows.collect())
}

/// Orders by CPU in whole per cent of a core, then by memory. The CPU is rounded because memory matters more for entries below half a per
/// cent.
fn usage_order([cores, bytes]: [Option<f64>; 2]) -> (u64, u64) {
    ((cores.unwrap_or_default() * 100.0).round() as u64, bytes.unwrap_or_default() as u64)
}

/// Prints the five entries that use the most CPU, followed by those of the rest that use the most memory.
fn print_users(kind: &str, users: &Value) -> Done {
    let mut users: Vec<_> = users.as_array().into_iter().flatten().collect();
    if let Some(others) = users.get_mut(USERS_SHOWN / 2..) {
        others
            .sort_by_key(|user| std::cmp::Reverse(user["memory_bytes"].as_f64().unwrap_or_default() as u64));
    }
    if users.is_empty() {
        return Ok(());
    }
    output::print_line("")?;
    output::rows(
        [kind, "cores", "memory"].map(str::to_uppercase).into(),
        users.into_iter().take(USERS_SHOWN).map(user_row),
    )
}

fn user_row(user: &Value) -> Vec<String> {
    let cores = user["cpu_cores"].as_f64().map(|cores| format!("{cores:.2}"));
    let memory = user["memory_bytes"].as_f64().map(|bytes| format!("{:.0} MiB", bytes / f64::from(1 << 20)));
    vec![field(user, "name"), output::cell(&cores), output::cell(&memory)]
}

pub(crate) async fn by_label(
    client: &Client,
    expression: &str,
    label: &str,
) -> Result<HashMap<String, f64>, Failure> {
    by_label_at(client, expression, label, None).await
}

async fn by_label_at(
    client: &Client,
    expression: &str,
    label: &str,
    at: Option<Time>,
) -> Result<HashMap<String, f64>, Failure> {
    let PromqlResult::Vector(samples) = client.promql(expression, at.map(|at| at.0.0)).await?.data else {
        return Ok(HashMap::new());
    };
    Ok(samples
        .into_iter()
        .filter_map(|sample| Some((sample.metric.get(label)?.clone(), sample.value.1.parse().ok()?)))
        .collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_host_is_not_ok_while_a_trigger_fires_on_it() {
        for (reading, firing, cell, word) in [
            ("ok", json!([]), "ok", "ok"),
            ("ok", json!(["disk-full"]), "firing: disk-full", "firing"),
            ("failing", json!(["a", "b", "c", "d"]), "failing, firing: a, b, c, …", "firing"),
            ("unreachable", json!(["host-down"]), "unreachable, firing: host-down", "unreachable"),
        ] {
            let row = json!({"state": reading, "firing": firing});
            assert_eq!(state(&row), cell);
            assert_eq!(worst_state(&row), word);
        }
    }

    #[test]
    fn a_dead_host_shows_its_last_reading_with_its_age() {
        let at = jiff::Timestamp::now() - jiff::SignedDuration::from_mins(8 * 60 + 1);
        let row = json!({"state": "unreachable", "last_reading": {"at": at.to_string(), "memory": 40.2}});
        assert_eq!(state(&row), "unreachable, last read 8h ago");
        assert_eq!(USAGES.map(|usage| percent(&row, usage)), ["-", "40%", "-"]);
    }
}
