//! `describe`: an object together with its state and alerts, the objects that use it, and its recent runs and events.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use clap::Args;
use rscaler_client::{CheckFilter, Client, Error, EventFilter, ITEMS_MAX, RunFilter, TaskFilter};
use rscaler_types::{Event, HostChange, Kind, Mark, Name, NodeState, Reference, Run, Standing, Time};
use serde::Serialize;
use serde_json::{Value, json};

use super::kind::{self, document};
use super::selection::{Selection, Subject, SubjectParser};
use super::{live, with_kind};
use crate::complete;
use crate::failure::{Done, Failure};
use crate::fleet::{cordon, follow};
use crate::monitoring::alerts;
use crate::monitoring::{checks, triggers};
use crate::output::{self, Column, Format, ago, cell, coloured, counted, moment, printable, shortened};
use crate::plane::status::last_backup;
use crate::runs::{ListedTask, RUN_COLUMNS, with_peers};

const RUNS_MAX: usize = 5;
const EVENTS_MAX: usize = 10;
const CHANGES_MAX: usize = 15;
/// The text output shows at most this many lines of a document, and of each part of the state.
const LINES_MAX: usize = 60;
const LINE_CHARS_MAX: usize = 200;
/// The text output shows at most this many names of one kind.
const NAMES_MAX: usize = 12;

/// An event or a firing, in the text for people.
struct EventRow {
    id: u64,
    age: String,
    by: String,
    message: String,
}

const EVENT_COLUMNS: &[Column<EventRow>] = &[
    ("age", |event| event.age.clone()),
    ("by", |event| cell(&event.by)),
    ("event", |event| cell(&event.message)),
];

const CHANGE_COLUMNS: &[Column<HostChange>] = &[
    ("age", |change| ago(&change.at)),
    ("run", |change| cell(&change.run)),
    ("change", |change| cell(&change.text)),
];

#[derive(Args, Debug)]
pub struct DescribeArgs {
    /// The kind of the objects, or KIND/NAME
    #[arg(value_parser = SubjectParser::OneKind, add = complete::objects())]
    kind: Subject,
    /// The names of the objects. Default: all objects of the kind
    #[arg(value_name = "NAME", add = complete::objects())]
    names: Vec<String>,
    #[command(flatten)]
    selection: Selection,
}

/// A part is `None` if the kind does not have it, or the caller may not read it.
#[derive(Serialize)]
struct Description {
    object: Value,
    state: Option<State>,
    alerts: Option<Vec<rscaler_types::Alert>>,
    used_by: Option<Vec<Reference>>,
    runs: Option<Vec<Run>>,
    tasks: Option<Vec<ListedTask>>,
    history: Option<Vec<HostChange>>,
    events: Option<Vec<Event>>,
    firings: Option<Vec<Mark>>,
}

#[derive(Serialize)]
#[serde(transparent)]
struct State {
    data: Value,
    /// The same state as lines of text for people.
    #[serde(skip)]
    lines: Vec<String>,
}

pub(crate) async fn describe(client: &Client, format: Format, args: DescribeArgs) -> Done {
    let objects = args.selection.objects(client, &args.kind, &args.names).await?;
    let is_one = args.kind.objects(&args.names)?.len() == 1;
    let mut descriptions = Vec::new();
    for (position, (kind, name)) in objects.iter().enumerate() {
        let description = read(client, *kind, name).await?;
        if format != Format::Table {
            descriptions.push(description);
            continue;
        }
        let gap = if position == 0 { "" } else { "\n" };
        output::print_line(&format!("{gap}{}", text(*kind, name, &description)?))?;
    }
    match (format, descriptions.as_slice()) {
        (Format::Table, _) => Ok(()),
        (_, [description]) if is_one => output::object(format, description),
        _ => output::items(format, &descriptions, &[]),
    }
}

async fn read(client: &Client, kind: Kind, name: &Name) -> Result<Description, Failure> {
    let object = with_kind(kind, client.get(kind, name.as_str()).await?);
    let about = EventFilter {
        object: Some(kind.to_string()),
        name: Some(name.to_string()),
        ..EventFilter::default()
    };
    Ok(Description {
        state: optional(state(client, kind, name, &object).await)?.flatten(),
        alerts: optional(alerts_of(client, kind, name).await)?.flatten(),
        used_by: optional(client.references(kind, name).await)?,
        runs: optional(newest_runs(client, kind, name, RUNS_MAX).await)?.flatten(),
        tasks: optional(newest_tasks(client, kind, name).await)?.flatten(),
        history: optional(history_of(client, kind, name).await)?.flatten(),
        events: optional(client.events(&about, EVENTS_MAX).await)?,
        firings: optional(newest_firings(client, kind, name).await)?.flatten(),
        object,
    })
}

async fn alerts_of(
    client: &Client,
    kind: Kind,
    name: &Name,
) -> Result<Option<Vec<rscaler_types::Alert>>, Error> {
    match kind {
        Kind::Node | Kind::Cluster => {
            alerts::read(client, None, Some(&format!("{kind}={name}"))).await.map(Some)
        }
        Kind::Trigger => alerts::read(client, Some(name), None).await.map(Some),
        _ => Ok(None),
    }
}

/// Returns the newest firings on a host or in a cluster. They are read separately, because a firing is an event of its trigger and not of
/// the host or cluster.
async fn newest_firings(client: &Client, kind: Kind, name: &Name) -> Result<Option<Vec<Mark>>, Error> {
    if !matches!(kind, Kind::Node | Kind::Cluster) {
        return Ok(None);
    }
    client.firings(kind, name, EVENTS_MAX).await.map(Some)
}

fn optional<T>(answer: Result<T, Error>) -> Result<Option<T>, Error> {
    match answer {
        Err(error) if matches!(error.status(), Some(403 | 404)) => Ok(None),
        answer => answer.map(Some),
    }
}

/// The newest runs that an object has started, or that were started for it. `None` if its kind has no runs.
pub(crate) async fn newest_runs(
    client: &Client,
    kind: Kind,
    name: &Name,
    most: usize,
) -> Result<Option<Vec<Run>>, Error> {
    let mut filter = RunFilter::default();
    match kind {
        Kind::Cluster => filter.cluster = Some(name.to_string()),
        Kind::Trigger => filter.trigger = Some(name.clone()),
        Kind::Schedule => filter.schedule = Some(name.clone()),
        Kind::Action => filter.action = Some(name.clone()),
        Kind::Job => filter.job = Some(name.clone()),
        _ => return Ok(None),
    }
    client.runs(&filter, most).await.map(Some)
}

async fn history_of(client: &Client, kind: Kind, name: &Name) -> Result<Option<Vec<HostChange>>, Error> {
    if kind != Kind::Node {
        return Ok(None);
    }
    client.host_history(name, CHANGES_MAX).await.map(Some)
}

/// Returns the newest tasks of a host. The text output shows the host's history instead.
async fn newest_tasks(client: &Client, kind: Kind, name: &Name) -> Result<Option<Vec<ListedTask>>, Error> {
    if kind != Kind::Node {
        return Ok(None);
    }
    let filter = TaskFilter { node: Some(name.clone()), ..TaskFilter::default() };
    Ok(Some(with_peers(client, client.tasks(&filter, RUNS_MAX).await?).await))
}

async fn state(client: &Client, kind: Kind, name: &Name, object: &Value) -> Result<Option<State>, Error> {
    let (data, lines) = match kind {
        Kind::Node => {
            let health = client.node_states().await?.into_iter().find(|host| host.node == *name);
            let readings = client.checks(name.as_str()).await?;
            let mut lines = Vec::new();
            if let Some(health) = &health {
                let contact = health.last_contact.map(|at| format!(", last contact {} ago", ago(&at)));
                lines.push(format!("{}{}", state_of_host(health), contact.unwrap_or_default()));
                lines.extend(
                    (!health.out_of_service.is_empty()).then(|| cordon::service(&health.out_of_service)),
                );
                lines.extend(health.releases.iter().map(|has| format!("has {}", cordon::release(has))));
            }
            lines.extend(table(&readings, &checks::COLUMNS[1..]));
            (json!({"health": health, "checks": readings}), lines)
        }
        Kind::Cluster => {
            let hosts: Vec<Value> = client.list_of_cluster(Kind::Node, None, name, ITEMS_MAX).await?;
            let hosts: Vec<&str> = hosts.iter().filter_map(|host| host["name"].as_str()).collect();
            let mut counts = BTreeMap::<String, usize>::new();
            let mut shown = counts.clone();
            for state in client.node_states().await? {
                // A binary search works here, because the API returns lists sorted by name.
                if hosts.binary_search(&state.node.as_str()).is_ok() {
                    *shown.entry(state_of_host(&state)).or_default() += 1;
                    *counts.entry(state.state).or_default() += 1;
                }
            }
            let parts: Vec<String> = shown.iter().map(|(state, count)| format!("{count} {state}")).collect();
            let line = if parts.is_empty() {
                "no hosts".to_string()
            } else {
                format!("hosts: {}", parts.join(", "))
            };
            let mut data = json!({"hosts": counts});
            let mut lines = vec![line];
            if !object["follow"].is_null()
                && let Some(followed) = optional(client.follow_state(name.as_str()).await)?
            {
                lines.extend(follow::summary(name, &followed));
                data["follow"] = json!(followed);
            }
            (data, lines)
        }
        Kind::Counter => {
            let filter = CheckFilter { counter: Some(name.clone()), failing: true, ..CheckFilter::default() };
            let failing = client.search_checks(&filter, LINES_MAX).await?;
            let lines = if failing.is_empty() {
                vec!["no reading fails".to_string()]
            } else {
                table(&failing, checks::COLUMNS)
            };
            (json!({"failing": failing}), lines)
        }
        Kind::Trigger => {
            let status = client.trigger_state(name.as_str()).await?;
            (json!(status), triggers::summary(&status, object))
        }
        Kind::Schedule => {
            let state = client.schedule_state(name.as_str()).await?;
            let line = match state.times.first() {
                _ if !state.enabled => "disabled".to_string(),
                Some(at) => format!("next run at {}", moment(at)),
                None => "no next run".to_string(),
            };
            (json!(state), vec![line])
        }
        Kind::ScalingPolicy => {
            let scaling = client.scaling(object["cluster"].as_str().unwrap_or_default()).await?;
            (json!(scaling), crate::fleet::scale::summary(&scaling).lines().map(str::to_string).collect())
        }
        Kind::Project => {
            let state = client.project_state(name.as_str()).await?;
            (json!(state), table(&[json!({"status": state})], &kind::columns(kind)[1..]))
        }
        Kind::BackupPlan => {
            let status = client.backup_status().await?;
            let problems = status.problems.iter().map(|problem| cell(&problem.message));
            (json!(status), [last_backup(&status)].into_iter().chain(problems).collect())
        }
        _ => return Ok(None),
    };
    Ok(Some(State { data, lines }))
}

fn state_of_host(state: &NodeState) -> String {
    cell(&state.state) + &live::remark(&json!(state))
}

/// The lines of a table without its margin, and none if it has no rows.
fn table<T>(items: &[T], columns: &[Column<T>]) -> Vec<String> {
    let lines = if items.is_empty() { Vec::new() } else { output::lines(items, columns) };
    lines.iter().map(|line| line.strip_prefix(' ').unwrap_or(line).to_string()).collect()
}

fn text(kind: Kind, name: &Name, description: &Description) -> Result<String, Failure> {
    let mut fields = document(kind, &description.object);
    fields.retain(|key, _| !matches!(key.as_str(), Some("kind" | "name")));
    let yaml = output::yaml(&fields)?;
    let fields = yaml.lines().map(|line| shortened(&printable(line), LINE_CHARS_MAX)).collect();
    let sections = [
        (format!("{kind}/{name}"), Some(fields)),
        ("State".to_string(), description.state.as_ref().map(|state| state_lines(kind, state, description))),
        ("Alerts".to_string(), description.alerts.as_ref().map(|listed| table(listed, alerts::COLUMNS))),
        ("Used by".to_string(), description.used_by.as_deref().map(users)),
        ("Recent runs".to_string(), description.runs.as_ref().map(|runs| table(runs, RUN_COLUMNS))),
        ("History".to_string(), description.history.as_ref().map(|history| table(history, CHANGE_COLUMNS))),
        ("Recent events".to_string(), event_rows(description).map(|rows| table(&rows, EVENT_COLUMNS))),
    ];
    let sections = sections.into_iter().filter_map(|(title, lines)| Some(section(&title, &lines?)));
    Ok(sections.collect::<Vec<_>>().join("\n\n"))
}

/// Returns the lines of the state, with the number of firing alerts in front. A host's state only says whether it can be read, so it would
/// otherwise show just `ok` while an alert fires.
fn state_lines(kind: Kind, state: &State, description: &Description) -> Vec<String> {
    let mut lines = state.lines.clone();
    let firing = description.alerts.iter().flatten().filter(|alert| alert.state == Standing::Firing).count();
    if firing > 0
        && kind != Kind::Trigger
        && let Some(first) = lines.first_mut()
    {
        *first = format!("{}; {first}", coloured(&format!("{} firing", counted(firing, "alert")), 31));
    }
    lines
}

/// The events and the firings, newest first.
fn event_rows(description: &Description) -> Option<Vec<EventRow>> {
    let events = description.events.as_ref()?.iter().filter(|event| !is_in_history(description, event));
    let events = events.map(|event| event_row(event.id, &event.at, &event.actor, &event.text));
    let firings = description
        .firings
        .iter()
        .flatten()
        .map(|firing| event_row(firing.id, &firing.at, "system", &firing.text));
    let mut rows: Vec<EventRow> = events.chain(firings).collect();
    rows.sort_by_key(|row| Reverse(row.id));
    rows.dedup_by_key(|row| row.id);
    Some(rows)
}

fn event_row(id: u64, at: &Time, by: &str, text: &str) -> EventRow {
    EventRow { id, age: ago(at), by: by.to_string(), message: text.to_string() }
}

/// Returns whether the host's history already shows this event. The history includes the events of the host's runs, and the changes that
/// people made.
fn is_in_history(description: &Description, event: &Event) -> bool {
    description.history.is_some() && (event.run.is_some() || event.audit.is_some())
}

fn section(title: &str, lines: &[String]) -> String {
    let mut text = format!("{title}:{}", if lines.is_empty() { " none" } else { "" });
    text.extend(lines.iter().take(LINES_MAX).map(|line| format!("\n  {line}")));
    if lines.len() > LINES_MAX {
        text += &format!("\n  ... and {} more lines, which `-o yaml` shows", lines.len() - LINES_MAX);
    }
    text
}

/// A line for each kind: `hosts: web01, web02`.
fn users(references: &[Reference]) -> Vec<String> {
    references.chunk_by(|one, next| one.kind == next.kind).map(users_of_one_kind).collect()
}

fn users_of_one_kind(group: &[Reference]) -> String {
    let names: Vec<&str> = group.iter().take(NAMES_MAX).map(|reference| reference.name.as_str()).collect();
    let more = group.len() - names.len();
    let more = if more == 0 { String::new() } else { format!(" and {more} more") };
    let kind =
        kind::of(&group[0].kind).map_or_else(|| cell(&group[0].kind), |kind| kind::plural(kind).to_string());
    format!("{kind}: {}{more}", names.join(", "))
}
