//! `incidents`: what is open, what has happened, and what people do about it.

use std::time::Duration;

use clap::{Args, Subcommand};
use rscaler_client::Client;
use rscaler_types::{Acknowledge, Incident, IncidentCount, IncidentState, IncidentSummary, Kind, Name, Span};
use serde_json::{Value, json};

use super::notifications::{self, MuteOptions};
use crate::failure::{Done, Failure};
use crate::list::{List, ListOptions};
use crate::output::{self, Column, Format, ago, cell, coloured, moment, printable, shortened};
use crate::period::Period;
use crate::suggest::NameFilters;
use crate::{complete, csv, values};

const SUMMARY_SHOWN_MAX: usize = 100;

#[derive(Args, Debug)]
#[command(args_conflicts_with_subcommands = true)]
pub struct IncidentsArgs {
    #[command(subcommand)]
    command: Option<IncidentCommand>,
    #[command(flatten)]
    period: Period,
    /// Only incidents with each of these words in their trigger, host, cluster, summary, labels or note
    #[arg(long, value_name = "WORDS")]
    search: Option<String>,
    /// Count the incidents of each trigger, the noisiest first. Without a period, those of the last 7 days
    #[arg(long, value_parser = ["trigger"])]
    by: Option<String>,
    /// Print the table as CSV
    #[arg(long, conflicts_with = "watch")]
    csv: bool,
    /// Only incidents of this trigger
    #[arg(long, value_parser = values::name_of(Kind::Trigger), add = complete::names(Kind::Trigger))]
    trigger: Option<Name>,
    /// Only incidents of this cluster
    #[arg(long, value_parser = values::name_of(Kind::Cluster), add = complete::names(Kind::Cluster))]
    cluster: Option<Name>,
    /// Only incidents on this host
    #[arg(long, value_parser = values::name_of(Kind::Node), add = complete::names(Kind::Node))]
    node: Option<Name>,
    #[command(flatten)]
    options: ListOptions,
}

#[derive(Subcommand, Debug)]
enum IncidentCommand {
    /// Show an incident: its alerts, its repair, and who was notified
    Show {
        /// The number of the incident
        #[arg(value_parser = values::number_of("incident"))]
        id: u64,
    },
    /// Acknowledge an incident, so that it neither repeats nor escalates
    #[command(visible_alias = "ack")]
    Acknowledge {
        /// The number of the incident
        #[arg(value_parser = values::number_of("incident"))]
        id: u64,
        /// What others should know
        #[arg(long, default_value = "")]
        note: String,
    },
    /// Close an incident that will not resolve by itself
    Close {
        /// The number of the incident
        #[arg(value_parser = values::number_of("incident"))]
        id: u64,
        /// What others should know
        #[arg(long, default_value = "")]
        note: String,
    },
    /// Mute an incident's trigger on its host for a time
    Mute {
        /// The number of the incident
        #[arg(value_parser = values::number_of("incident"))]
        id: u64,
        #[command(flatten)]
        options: MuteOptions,
    },
}

const COLUMNS: &[Column<Incident>] = &[
    ("id", |incident| incident.id.to_string()),
    ("state", state),
    ("severity", |incident| cell(&incident.severity)),
    ("trigger", |incident| cell(&incident.trigger)),
    ("host", |incident| cell(&incident.node.as_ref().or(incident.cluster.as_ref()))),
    ("age", |incident| ago(&incident.began)),
    ("lasted", |incident| cell(&incident.ended.map(|_| incident.duration))),
    ("repair", |incident| cell(&incident.repair)),
    ("summary", |incident| shortened(&summary(incident), SUMMARY_SHOWN_MAX)),
    ("notified", notified),
];

const COUNT_COLUMNS: &[Column<IncidentCount>] = &[
    ("trigger", |count| cell(&count.trigger)),
    ("incidents", |count| count.incidents.to_string()),
    ("open", |count| count.open.to_string()),
    ("hosts", |count| count.hosts.to_string()),
    ("time", |count| Span(Duration::from_secs(count.seconds)).to_string()),
    ("last", |count| moment(&count.last)),
];

/// The reason why somebody was not notified, or else the receivers that were.
fn notified(incident: &Incident) -> String {
    let receivers = Vec::from_iter(incident.told.iter().map(|name| name.as_str())).join(", ");
    match &incident.why_not_notified {
        Some(why) => printable(why).to_string(),
        None => cell(&Some(receivers).filter(|names| !names.is_empty())),
    }
}

fn state(incident: &Incident) -> String {
    if incident.state != IncidentState::Open {
        return cell(&incident.state);
    }
    let marks = [
        incident.unmeasured_since.map(|since| format!(", not measured since {}", moment(&since))),
        incident.caused_by.map(|id| format!(", caused by incident {id}")),
        incident.calm_since.map(|since| format!(", calm since {}", moment(&since))),
        incident.hold.as_ref().map(super::alerts::hold_mark),
        incident
            .acknowledged
            .as_ref()
            .map(|acknowledgement| format!(", acknowledged by {}", printable(&acknowledgement.by))),
    ];
    coloured("open", 31) + &marks.into_iter().flatten().collect::<String>()
}

pub(crate) async fn run(client: &Client, format: Format, args: IncidentsArgs) -> Done {
    let (incident, done) = match args.command {
        None => return list(client, format, args).await,
        Some(IncidentCommand::Show { id }) => {
            let incident = client.incident(id).await?;
            let text = incident_text(&incident);
            (incident, text)
        }
        Some(IncidentCommand::Acknowledge { id, note }) => (
            client.acknowledge_incident(id, &Acknowledge { note }).await?,
            format!("incident {id} is acknowledged"),
        ),
        Some(IncidentCommand::Close { id, note }) => {
            let done = format!("incident {id} is closed. If its condition still holds, a new one begins");
            (client.close_incident(id, &Acknowledge { note }).await?, done)
        }
        Some(IncidentCommand::Mute { id, options }) => {
            let selector = client.incident(id).await?.selector;
            return notifications::put_window(
                client,
                format,
                &format!("mute-incident-{id}"),
                ("alert_labels", &selector),
                options,
            )
            .await;
        }
    };
    if format == Format::Table { output::print_line(&done) } else { output::object(format, &incident) }
}

async fn list(client: &Client, format: Format, args: IncidentsArgs) -> Done {
    if args.csv {
        csv::check_format(format)?;
    }
    let from = args.period.start().or(args.by.as_ref().map(|_| "-7d".to_string()));
    let filter = json!({"from": from, "to": args.period.end(), "search": args.search, "trigger": args.trigger,
        "cluster": args.cluster, "node": args.node});
    let names = NameFilters::new(client)
        .with(&[Kind::Trigger], args.trigger.as_ref())
        .with(&[Kind::Cluster], args.cluster.as_ref())
        .with(&[Kind::Node], args.node.as_ref());
    if from.is_some()
        && let Ok(IncidentSummary { kept_since: Some(since), .. }) = client.incident_summary(&filter).await
    {
        eprintln!("warning: incidents that ended before {} are no longer kept", moment(&since));
    }
    if args.by.is_some() {
        let read =
            async || Ok::<_, Failure>(names.checked(client.incident_summary(&filter).await?.triggers).await);
        let list = List::new(COUNT_COLUMNS, |count| format!("trigger/{}", count.trigger));
        if args.csv {
            return print_counts_as_csv(&list.arrange(&args.options, read().await?)?, &args.options);
        }
        return list.print(format, &args.options, read).await.map(drop);
    }
    let read = async || Ok::<_, Failure>(names.checked(client.incidents(&filter).await?).await);
    let list = List::new(COLUMNS, |incident| incident.id.to_string());
    if args.csv {
        return print_csv(&list.arrange(&args.options, read().await?)?, &args.options);
    }
    if format != Format::Table || !args.options.is_empty() {
        return list.print(format, &args.options, read).await.map(drop);
    }
    match &read().await?[..] {
        [] if from.is_some() => output::print_line("no incidents"),
        [] => output::print_line("no open incidents: `--since 12h` adds those that are over"),
        incidents => output::items(format, incidents, COLUMNS),
    }
}

fn print_csv(incidents: &[Incident], options: &ListOptions) -> Done {
    let titles =
        ["id", "state", "severity", "trigger", "host", "cluster", "began", "ended", "seconds", "summary"];
    csv::print_table(
        titles.map(String::from).into(),
        incidents.iter().map(csv_row).collect(),
        options.header(),
    )
}

fn csv_row(incident: &Incident) -> Vec<Value> {
    vec![
        json!(incident.id),
        json!(incident.state),
        json!(incident.severity),
        json!(incident.trigger),
        json!(incident.node),
        json!(incident.cluster),
        json!(incident.began),
        json!(incident.ended),
        json!(incident.duration.0.as_secs()),
        json!(summary(incident)),
    ]
}

fn print_counts_as_csv(counts: &[IncidentCount], options: &ListOptions) -> Done {
    let titles = ["trigger", "incidents", "open", "hosts", "seconds", "last"];
    let mut rows = Vec::new();
    for count in counts {
        let fields = json!(count);
        rows.push(titles.iter().map(|title| fields[title].clone()).collect());
    }
    csv::print_table(titles.map(String::from).into(), rows, options.header())
}

fn summary(incident: &Incident) -> String {
    printable(&incident.summary)
}

fn incident_text(incident: &Incident) -> String {
    let Incident { id, trigger, duration, .. } = incident;
    let place = incident
        .node
        .as_ref()
        .map(|node| format!(" on {node}"))
        .or(incident.cluster.as_ref().map(|cluster| format!(" in cluster {cluster}")));
    let lasts = if incident.ended.is_some() { "after" } else { "for" };
    let mut lines = vec![
        format!("Incident {id}: {trigger}{}: {}", place.unwrap_or_default(), summary(incident)),
        format!("{}, {lasts} {duration}", state(incident)),
    ];
    lines.extend(incident.why_not_notified.as_ref().map(|why| format!("{}.", printable(why))));
    lines.push(String::new());
    for entry in &incident.timeline {
        let at = moment(&entry.at);
        let run = entry.run.map(|run| format!(" (run {run})")).unwrap_or_default();
        lines.push(format!("{at}  {}{run}", cell(&entry.text)));
        let is_of_host = ["evidence", "repair"].contains(&entry.kind.as_str());
        let printed = match &entry.failure {
            Some(why) => format!("Not delivered: {why}"),
            None if is_of_host => entry.output.clone(),
            None => String::new(),
        };
        lines.extend(
            printed.lines().map(|line| format!("{:width$}    | {}", "", printable(line), width = at.len())),
        );
    }
    lines.join("\n")
}
