//! `top`: how busy and how full the hosts are now.

use std::collections::HashMap;

use clap::Args;
use rscaler_client::Client;
use rscaler_types::{Kind, PromqlResult};
use serde_json::{Value, json};

use super::live;
use super::selection::{Selection, Subject, SubjectParser};
use crate::complete;
use crate::failure::{Done, Failure};
use crate::list::{List, ListOptions};
use crate::output::{Column, Format, field};

/// The fields of a row, each with its expression. They are those of the list of hosts on the web page.
const USAGES: [(&str, &str); 3] = [
    (
        "cpu",
        r#"100 * clamp_min(1 - avg by (node) (irate(node_cpu_seconds_total{mode="idle"}[3m]))
           / (sum by (node) (avg by (node, mode) (irate(node_cpu_seconds_total{cpu="0"}[3m])))
              and on (node) node_cpu_seconds_total{mode="user", cpu="0"}
              or group by (node) (node_cpu_seconds_total{mode="idle", cpu="0"}))
           and on (node) node_cpu_seconds_total{mode="idle", cpu="0"}, 0)"#,
    ),
    (
        "memory",
        "100 * (1 - sum by (node) (node_memory_MemAvailable_bytes) / sum by (node) (node_memory_MemTotal_bytes))",
    ),
    (
        "disk",
        "max by (node) (100 / (1 + node_filesystem_avail_bytes / (node_filesystem_size_bytes - node_filesystem_free_bytes)) >= 0 \
         unless node_filesystem_readonly == 1)",
    ),
];

const COLUMNS: &[Column<Value>] = &[
    ("name", |it| field(it, "name")),
    ("cluster", |it| field(it, "cluster")),
    ("state", |it| field(it, "state") + &live::remark(it)),
    ("cpu", |it| percent(&it["cpu"])),
    ("memory", |it| percent(&it["memory"])),
    ("disk", |it| percent(&it["disk"])),
];

#[derive(Args, Debug)]
pub struct TopArgs {
    /// `hosts`, or host/NAME
    #[arg(default_value = "hosts", value_parser = SubjectParser::OneKind, add = complete::objects())]
    kind: Subject,
    /// The names of the hosts. Default: all hosts, the busiest first
    #[arg(value_name = "NAME", add = complete::names(Kind::Node))]
    names: Vec<String>,
    #[command(flatten)]
    selection: Selection,
    #[command(flatten)]
    options: ListOptions,
}

fn percent(value: &Value) -> String {
    value.as_f64().map_or_else(|| "-".to_string(), |percent| format!("{percent:.0}%"))
}

pub(crate) async fn top(client: &Client, format: Format, mut args: TopArgs) -> Done {
    let named = args.kind.objects(&args.names)?;
    if args.kind.kind() != Kind::Node || named.iter().any(|(kind, _)| *kind != Kind::Node) {
        return Err(Failure::Usage(
            "`top` is for hosts, as in `rscaler top hosts --cluster web`".to_string(),
        ));
    }
    for (kind, name) in &named {
        client.get::<Value>(*kind, name.as_str()).await?;
    }
    args.options.sort.get_or_insert_with(|| "-cpu".to_string());
    let read = async || {
        let mut hosts = args.selection.list(client, Kind::Node).await?;
        hosts.retain(|host| named.is_empty() || named.iter().any(|(_, name)| host["name"] == name.as_str()));
        live::add(client, Kind::Node, &mut hosts).await?;
        let row = |it: &Value| json!({"name": it["name"], "cluster": it["cluster"], "state": it["state"], "stage": it["status"]["stage"], "out_of_service": it["status"]["out_of_service"]});
        let mut rows: Vec<Value> = hosts.iter().map(row).collect();
        for (usage, expression) in USAGES {
            let values = by_host(client, expression).await?;
            for row in &mut rows {
                row[usage] = json!(values.get(&field(row, "name")));
            }
        }
        Ok(rows)
    };
    let rows = List::new(COLUMNS, |it| format!("node/{}", field(it, "name")))
        .print(format, &args.options, read)
        .await?;
    if !rows.is_empty() && rows.iter().all(|row| row["memory"].is_null()) {
        eprintln!("these figures need a counter of type `linux`: `rscaler checks` shows what is read");
    }
    Ok(())
}

async fn by_host(client: &Client, expression: &str) -> Result<HashMap<String, f64>, Failure> {
    let PromqlResult::Vector(samples) = client.promql(expression, None).await?.data else {
        return Ok(HashMap::new());
    };
    Ok(samples
        .into_iter()
        .filter_map(|it| Some((it.metric.get("node")?.clone(), it.value.1.parse().ok()?)))
        .collect())
}
