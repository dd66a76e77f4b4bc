//! `alerts`: what is wrong now, and where.

use std::cell::RefCell;
use std::collections::HashSet;

use clap::Args;
use rscaler_client::{Client, Error};
use rscaler_types::{Alert, Kind, Name, Standing};
use serde::Serialize;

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

/// An alert in a list.
#[derive(Serialize)]
#[serde(transparent)]
pub(crate) struct ListedAlert {
    pub(crate) alert: Alert,
    /// Who has acknowledged its trigger since it fired.
    #[serde(skip)]
    acknowledged_by: Option<String>,
}

pub(crate) const COLUMNS: &[Column<ListedAlert>] = &[
    ("state", state),
    ("since", |it| ago(&it.alert.fired.unwrap_or(it.alert.since))),
    ("trigger", |it| cell(&it.alert.trigger)),
    ("severity", |it| cell(&it.alert.labels.get("severity"))),
    ("host", |it| cell(&it.alert.node)),
    ("labels", |it| shortened(&printable(&own_labels(&it.alert)), SUMMARY_SHOWN_MAX)),
    ("value", |it| it.alert.value.map_or("-".to_string(), rscaler_model::rounded)),
    ("summary", |ListedAlert { alert, .. }| {
        shortened(&cell(&alert.annotations.keys().next().map(|_| &alert.summary)), SUMMARY_SHOWN_MAX)
    }),
];

fn state(listed: &ListedAlert) -> String {
    let muted = if listed.alert.muted_by.is_some() { ", muted" } else { "" };
    let acknowledged =
        listed.acknowledged_by.as_ref().map(|by| format!(", acknowledged by {}", printable(by)));
    format!("{}{muted}{}", standing(listed.alert.state), acknowledged.unwrap_or_default())
}

/// The alerts of a trigger, or those with some labels.
pub(crate) async fn read(
    client: &Client,
    trigger: Option<&Name>,
    selector: Option<&str>,
) -> Result<Vec<ListedAlert>, Error> {
    let alerts = client.alerts(trigger.map(Name::as_str), selector).await?;
    // A caller may see an alert without seeing its trigger.
    let states =
        if alerts.is_empty() { Vec::new() } else { client.trigger_states().await.unwrap_or_default() };
    let listed = |alert: Alert| {
        let state = states.iter().find(|state| state.trigger == alert.trigger);
        let acknowledgement = state.and_then(|state| state.acknowledged.as_ref());
        let since_firing = acknowledgement.filter(|it| alert.fired.is_some_and(|fired| fired.0 <= it.at.0));
        ListedAlert { acknowledged_by: since_firing.map(|it| it.by.clone()), alert }
    };
    Ok(alerts.into_iter().map(listed).collect())
}

fn own_labels(alert: &Alert) -> String {
    let mut own = rscaler_model::Alert::new(alert.labels.clone(), None);
    own.node.clone_from(&alert.node);
    own.own_labels()
}

pub(crate) async fn run(client: &Client, format: Format, args: AlertsArgs) -> Done {
    if let Some(trigger) = args.trigger.as_ref().filter(|name| !name.as_str().starts_with("rscaler.")) {
        // A mistyped name must not read as "all is well".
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
    let chosen = async || {
        let alerts = read(client, args.trigger.as_ref(), selector.as_deref()).await?;
        Ok::<_, Failure>(choose(alerts, args.state.as_deref(), &mut last.borrow_mut()))
    };
    let listed = if format == Format::Table && args.options.is_empty() {
        let alerts = chosen().await?;
        print(format, &alerts)?;
        alerts
    } else {
        List::new(COLUMNS, |it| name(&it.alert)).print(format, &args.options, chosen).await?
    };
    if let Some(hint) = hint.filter(|_| listed.is_empty()) {
        eprintln!("{hint}");
    }
    Ok(())
}

fn name(alert: &Alert) -> String {
    format!("{}{}", alert.trigger, cell(&alert.labels))
}

/// Two columns have other titles than their labels.
fn hint_on_columns(selector: &str) -> Option<&'static str> {
    let mut keys = selector.split(',').filter_map(|part| Some(part.split_once('=')?.0.trim()));
    keys.find_map(|key| match key {
        "host" => Some("the host of an alert is its label `node`: use --host"),
        "trigger" => Some("the trigger of an alert is no label: use `rscaler alerts TRIGGER`"),
        _ => None,
    })
}

/// The alerts in this state. Those that were `shown` before and have ended follow once as `ok`, so that a watch reports their end.
fn choose(mut alerts: Vec<ListedAlert>, state: Option<&str>, shown: &mut Vec<Alert>) -> Vec<ListedAlert> {
    let present: HashSet<String> = alerts.iter().map(|it| name(&it.alert)).collect();
    let (lasting, ended): (Vec<_>, Vec<_>) = shown.drain(..).partition(|it| present.contains(&name(it)));
    let was_shown: HashSet<String> = lasting.iter().map(name).collect();
    // An alert that was shown stays in the watch until it ends.
    alerts.retain(|it| {
        state.is_none_or(|state| cell(&it.alert.state) == state) || was_shown.contains(&name(&it.alert))
    });
    shown.extend(alerts.iter().map(|it| it.alert.clone()));
    let end = |mut alert: Alert| {
        (alert.state, alert.value) = (Standing::Ok, None);
        ListedAlert { alert, acknowledged_by: None }
    };
    alerts.into_iter().chain(ended.into_iter().map(end)).collect()
}

pub(super) fn print(format: Format, alerts: &[ListedAlert]) -> Done {
    if alerts.is_empty() && format == Format::Table {
        return output::say("no alerts");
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
        let mut look = |states: &[&str]| {
            let alert = |state| {
                let alert = json!({"trigger": "disk", "state": state, "summary": "", "labels": {}, "annotations": {},
                                   "since": "2026-02-03T04:05:06Z"});
                ListedAlert { alert: serde_json::from_value(alert).unwrap(), acknowledged_by: None }
            };
            let chosen = choose(states.iter().map(alert).collect(), Some("firing"), &mut shown);
            chosen.iter().map(|it| it.alert.state).collect::<Vec<_>>()
        };
        assert_eq!(look(&["pending"]), []);
        assert_eq!(look(&["firing"]), [Standing::Firing]);
        assert_eq!(look(&["recovering"]), [Standing::Recovering]);
        assert_eq!(look(&[]), [Standing::Ok]);
        assert_eq!(look(&[]), []);
    }
}
