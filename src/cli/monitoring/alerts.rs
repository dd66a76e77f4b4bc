//! `alerts`: what is wrong now, and where.

use clap::Args;
use rscaler_client::Client;
use rscaler_types::{Alert, Kind, Name};

use super::triggers::standing;
use crate::failure::{Done, Failure};
use crate::list::{List, ListOptions};
use crate::output::{self, Column, Format, ago, cell, printable, shortened};
use crate::{complete, values};

const SUMMARY_SHOWN_MAX: usize = 120;

#[derive(Args, Debug)]
pub struct AlertsArgs {
    /// Only the alerts of this trigger
    #[arg(value_parser = values::name_of(Kind::Trigger), add = complete::names(Kind::Trigger))]
    trigger: Option<Name>,
    /// Only alerts with these labels, such as node=web01 or severity!=info
    #[arg(short = 'l', long, value_name = "LABELS")]
    selector: Option<String>,
    /// Only alerts of this cluster
    #[arg(long, value_parser = values::name_of(Kind::Cluster), add = complete::names(Kind::Cluster))]
    cluster: Option<Name>,
    /// Only alerts of this host
    #[arg(long, value_parser = values::name_of(Kind::Node), add = complete::names(Kind::Node))]
    node: Option<Name>,
    /// Only alerts in this state
    #[arg(long, value_parser = ["firing", "pending", "recovering"])]
    state: Option<String>,
    #[command(flatten)]
    options: ListOptions,
}

pub(crate) const COLUMNS: &[Column<Alert>] = &[
    ("state", |alert| standing(alert.state) + if alert.muted_by.is_some() { ", muted" } else { "" }),
    ("since", |alert| ago(&alert.fired.unwrap_or(alert.since))),
    ("trigger", |alert| cell(&alert.trigger)),
    ("severity", |alert| cell(&alert.labels.get("severity"))),
    ("host", |alert| cell(&alert.node)),
    ("labels", |alert| shortened(&printable(&own_labels(alert)), SUMMARY_SHOWN_MAX)),
    ("value", |alert| alert.value.map_or("-".to_string(), rscaler_model::rounded)),
    ("summary", |alert| {
        shortened(&cell(&alert.annotations.keys().next().map(|_| &alert.summary)), SUMMARY_SHOWN_MAX)
    }),
];

fn own_labels(alert: &Alert) -> String {
    let mut own = rscaler_model::Alert::new(alert.labels.clone(), None);
    own.node.clone_from(&alert.node);
    own.own_labels()
}

pub(crate) async fn run(client: &Client, format: Format, args: AlertsArgs) -> Done {
    if let Some(trigger) = args.trigger.as_ref().filter(|name| !name.as_str().starts_with("rscaler.")) {
        // A mistyped name must not read as "all is well".
        client.trigger_status(trigger.as_str()).await?;
    }
    let mut selectors = Vec::from_iter(args.selector);
    for (kind, name) in [(Kind::Cluster, args.cluster), (Kind::Node, args.node)] {
        let Some(name) = name else { continue };
        client.get::<serde_json::Value>(kind, name.as_str()).await?;
        selectors.push(format!("{kind}={name}"));
    }
    let selector = (!selectors.is_empty()).then(|| selectors.join(","));
    let read = async || {
        let mut alerts = client.alerts(args.trigger.as_ref().map(Name::as_str), selector.as_deref()).await?;
        alerts.retain(|alert| args.state.as_ref().is_none_or(|state| cell(&alert.state) == *state));
        Ok::<_, Failure>(alerts)
    };
    if format == Format::Table && args.options.is_empty() {
        return print(format, &read().await?);
    }
    let name = |alert: &Alert| format!("{}{}", alert.trigger, cell(&alert.labels));
    List::new(COLUMNS, name).print(format, &args.options, read).await.map(|_| ())
}

pub(super) fn print(format: Format, alerts: &[Alert]) -> Done {
    if alerts.is_empty() && format == Format::Table {
        return output::say("no alerts");
    }
    output::items(format, alerts, COLUMNS)
}
