//! `alerts`: what is wrong now, and where.

use std::cell::RefCell;
use std::collections::HashSet;

use clap::Args;
use rscaler_client::{Client, Error};
use rscaler_types::{Alert, Hold, HoldType, Kind, Name, Standing};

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
    ("state", state),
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

/// Names the mute or the drain that holds back notifications.
pub(super) fn hold_mark(hold: &Hold) -> String {
    match (&hold.window, hold.kind, hold.run) {
        (Some(window), ..) => format!(", muted by {window}"),
        (None, HoldType::Drain, Some(run)) => format!(", drained by run {run}"),
        (None, HoldType::Drain, None) => ", drained".to_string(),
        (None, ..) => format!(", held back by {}", printable(&hold.text)),
    }
}

fn state(alert: &Alert) -> String {
    let muted = alert.hold.as_ref().map(hold_mark).unwrap_or_default();
    let acknowledged =
        alert.acknowledged_by.as_ref().map(|by| format!(", acknowledged by {}", printable(by)));
    let unmeasured =
        alert.unmeasured_since.map(|since| format!(", not measured since {}", output::moment(&since)));
    format!(
        "{}{}{muted}{}",
        standing(alert.state),
        unmeasured.unwrap_or_default(),
        acknowledged.unwrap_or_default()
    )
}

/// The alerts of a trigger, or those with some labels.
pub(crate) async fn read(
    client: &Client,
    trigger: Option<&Name>,
    selector: Option<&str>,
) -> Result<Vec<Alert>, Error> {
    client.alerts(trigger.map(Name::as_str), selector).await
}

fn own_labels(alert: &Alert) -> String {
    let mut own = rscaler_model::Alert::new(alert.labels.clone(), None);
    own.node.clone_from(&alert.node);
    own.own_labels()
}

pub(crate) async fn run(client: &Client, format: Format, args: AlertsArgs) -> Done {
    if let Some(trigger) = args.trigger.as_ref().filter(|name| !name.as_str().starts_with("rscaler.")) {
        // Fail if the trigger does not exist. Otherwise a mistyped name would look like a trigger without alerts.
        client.trigger_state(trigger.as_str()).await?;
    }
    let hint = args.selector.as_deref().and_then(hint_on_columns);
    let mut selectors = Vec::from_iter(args.selector);
    for (kind, name) in [(Kind::Cluster, args.cluster), (Kind::Node, args.node)] {
        let Some(name) = name else { continue };
        client.get::<serde_json::Value>(kind, name.as_str()).await?;
        selectors.push(format!("{kind}={name}"));
    }
    let selector = (!selectors.is_empty()).then(|| selectors.join(","));
    let last = RefCell::new(Vec::new());
    let read_chosen = async || {
        let alerts = read(client, args.trigger.as_ref(), selector.as_deref()).await?;
        Ok::<_, Failure>(choose(alerts, args.state.as_deref(), &mut last.borrow_mut()))
    };
    let listed = if format == Format::Table && args.options.is_empty() {
        let alerts = read_chosen().await?;
        print(format, &alerts)?;
        alerts
    } else {
        List::new(COLUMNS, name).print(format, &args.options, read_chosen).await?
    };
    if listed.is_empty()
        && let Some(hint) = hint
    {
        eprintln!("{hint}");
    }
    Ok(())
}

fn name(alert: &Alert) -> String {
    format!("{}{}", alert.trigger, cell(&alert.labels))
}

/// Returns a hint if the selector uses the column title `host` or `trigger` as a label.
fn hint_on_columns(selector: &str) -> Option<&'static str> {
    let mut keys = selector.split(',').filter_map(|part| Some(part.split_once('=')?.0.trim()));
    keys.find_map(|key| match key {
        "host" => Some("the host of an alert is its label `node`: use --host"),
        "trigger" => Some("the trigger of an alert is no label: use `rscaler alerts TRIGGER`"),
        _ => None,
    })
}

/// Returns the alerts in this state. Alerts that were `shown` before and have ended are appended once as `ok`, so that a watch reports
/// their end.
fn choose(mut alerts: Vec<Alert>, state: Option<&str>, shown: &mut Vec<Alert>) -> Vec<Alert> {
    let present: HashSet<String> = alerts.iter().map(name).collect();
    let (lasting, ended): (Vec<_>, Vec<_>) =
        shown.drain(..).partition(|alert| present.contains(&name(alert)));
    let was_shown: HashSet<String> = lasting.iter().map(name).collect();
    // An alert that was shown stays in the watch until it ends.
    alerts.retain(|alert| {
        state.is_none_or(|state| cell(&alert.state) == state) || was_shown.contains(&name(alert))
    });
    shown.extend(alerts.iter().cloned());
    alerts.into_iter().chain(ended.into_iter().map(mark_as_ended)).collect()
}

fn mark_as_ended(mut alert: Alert) -> Alert {
    alert.state = Standing::Ok;
    alert.value = None;
    alert
}

pub(super) fn print(format: Format, alerts: &[Alert]) -> Done {
    if alerts.is_empty() && format == Format::Table {
        return output::print_line("no alerts");
    }
    output::items(format, alerts, COLUMNS)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;

    use super::*;

    #[test]
    fn a_watch_follows_an_alert_to_its_end() {
        let mut shown = Vec::new();
        let mut poll = |states: &[&str]| {
            let alert = |state| {
                let alert = json!({"trigger": "disk", "state": state, "summary": "", "labels": {}, "annotations": {},
                                   "since": "2026-02-03T04:05:06Z"});
                serde_json::from_value::<Alert>(alert).unwrap()
            };
            let chosen = choose(states.iter().map(alert).collect(), Some("firing"), &mut shown);
            chosen.iter().map(|alert| alert.state).collect::<Vec<_>>()
        };
        assert_eq!(poll(&["pending"]), []);
        assert_eq!(poll(&["firing"]), [Standing::Firing]);
        assert_eq!(poll(&["recovering"]), [Standing::Recovering]);
        assert_eq!(poll(&[]), [Standing::Ok]);
        assert_eq!(poll(&[]), []);
    }
}
