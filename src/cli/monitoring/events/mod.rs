//! `events`: who did what and from where, what fired, what failed.

mod verify;

use std::io::Write;
use std::path::PathBuf;

use clap::{Args, Subcommand};
use futures::StreamExt;
use rscaler_client::{Client, EventFilter};
use rscaler_types::{Event, EventType, Expiry, Kind, Name};
use serde_json::Value;

use crate::failure::{Done, Failure};
use crate::list::{List, ListOptions};
use crate::objects::selection::kind_of;
use crate::output;
use crate::output::{Column, Format, cell, moment};
use crate::suggest::NameFilters;
use crate::{complete, period, values};

/// How much of a changed value a table shows.
const VALUE_CHARS_MAX: usize = 60;

#[derive(Args, Debug)]
#[command(args_conflicts_with_subcommands = true)]
#[command(mut_arg("watch", |watch| watch.alias("follow").short_alias('f')))]
pub struct EventsArgs {
    #[command(subcommand)]
    command: Option<EventsCommand>,
    #[command(flatten)]
    filter: FilterArgs,
    /// Only the audit trail: what people and their programs did
    #[arg(long)]
    audit: bool,
    /// Also show the session or token of each event, and the fields that were changed
    #[arg(long)]
    details: bool,
    /// The maximum number of events to show
    #[arg(long, default_value_t = 50)]
    limit: usize,
    #[command(flatten)]
    options: ListOptions,
}

#[derive(Subcommand, Debug)]
enum EventsCommand {
    /// Print the audit trail as JSON lines, oldest first
    Export {
        #[command(flatten)]
        filter: Box<FilterArgs>,
        /// Continue an earlier export, whose last line has this `audit.number`
        #[arg(long, value_name = "NUMBER")]
        after: Option<u64>,
    },
    /// Check that no event of the audit trail is missing or was changed
    Verify {
        /// An export, which is also compared with what the control plane still has. Default: the control plane's own trail
        file: Option<PathBuf>,
        /// Check the file alone, without asking the control plane
        #[arg(long, requires = "file")]
        offline: bool,
    },
}

#[derive(Args, Debug)]
struct FilterArgs {
    /// Only events of this type, such as run-started, refused or login-failed
    #[arg(long = "type", value_name = "TYPE")]
    kind: Option<String>,
    /// Only events with one of these facts, such as incident-closed,host-cordoned
    #[arg(long, value_name = "TYPES")]
    fact: Option<String>,
    /// Only events whose fact names this host. Unlike --host, this includes firings and incidents
    #[arg(long, value_name = "HOST", value_parser = values::name_of(Kind::Node), add = complete::names(Kind::Node))]
    on_host: Option<Name>,
    /// Only events of this cluster and its hosts
    #[arg(long, value_parser = values::name_of(Kind::Cluster), add = complete::names(Kind::Cluster))]
    cluster: Option<Name>,
    /// Only events of this run
    #[arg(long, value_name = "NUMBER")]
    run: Option<u64>,
    /// Only events of this incident
    #[arg(long, value_name = "NUMBER")]
    incident: Option<u64>,
    /// Only actions of this user or token, such as user/ada or token/ci
    #[arg(long, value_name = "ACTOR", value_parser = values::actor)]
    by: Option<String>,
    /// Only requests from this address
    #[arg(long, value_name = "ADDRESS")]
    from: Option<String>,
    /// Only requests of this login or browser session, as --details names it
    #[arg(long, value_name = "NAME")]
    session: Option<String>,
    /// Only events about this object or kind of objects, such as host/web01 or secret
    #[arg(long, value_name = "KIND[/NAME]", value_parser = object)]
    object: Option<(Kind, Option<String>)>,
    /// Only events about this host
    #[arg(long, conflicts_with = "object", value_parser = values::name_of(Kind::Node), add = complete::names(Kind::Node))]
    node: Option<Name>,
    /// How far back to look, such as 7d or 2026-02-03T04:05:06Z
    #[arg(long, value_name = "TIME", value_parser = values::expiry)]
    since: Option<Expiry>,
    /// Leave out events after this time, such as 1d (ago) or 2026-02-03T04:05:06Z
    #[arg(long, value_name = "TIME", value_parser = values::expiry)]
    until: Option<Expiry>,
}

fn object(text: &str) -> anyhow::Result<(Kind, Option<String>)> {
    let (kind, name) = text.split_once('/').map_or((text, None), |(kind, name)| (kind, Some(name)));
    let kind = kind_of(kind)?;
    Ok((kind, name.map(values::name).transpose()?.map(|name| name.to_string())))
}

/// The objects and the actor that a filter names.
fn names_in<'a>(client: &'a Client, filter: &EventFilter) -> NameFilters<'a> {
    let places = NameFilters::new(client)
        .with(&[Kind::Node], filter.host.as_ref())
        .with(&[Kind::Cluster], filter.cluster.as_ref());
    let object = filter.object.as_deref().zip(filter.name.as_deref());
    let actor = filter.actor.as_deref().and_then(|actor| actor.split_once('/'));
    let named = object.into_iter().chain(actor).filter_map(|(kind, name)| Some((kind_of(kind).ok()?, name)));
    named.fold(places, |names, (kind, name)| names.with(&[kind], Some(name)))
}

impl From<FilterArgs> for EventFilter {
    fn from(args: FilterArgs) -> EventFilter {
        let object = args.object.or(args.node.map(|node| (Kind::Node, Some(node.to_string()))));
        EventFilter {
            kind: args.kind,
            actor: args.by,
            address: args.from,
            token: args.session,
            object: object.as_ref().map(|(kind, _)| kind.to_string()),
            name: object.and_then(|(_, name)| name),
            from: args.since.map(period::parameter),
            to: args.until.map(period::parameter),
            fact: args.fact,
            host: args.on_host,
            cluster: args.cluster,
            run: args.run,
            incident: args.incident,
            ..EventFilter::default()
        }
    }
}

const COLUMNS: &[Column<Event>] = &[
    ("at", |event| moment(&event.at)),
    ("by", |event| cell(&event.actor)),
    ("from", |event| cell(&event.address)),
    ("event", |event| cell(&event.text)),
    ("session", |event| cell(&event.token)),
    ("changes", changes),
];

/// Formats the changed fields of an event, such as `/port: 22 -> 2222; /labels: {"a":"b"} -> none`.
fn changes(event: &Event) -> String {
    let all = event.changes.iter().map(|change| {
        format!(
            "{}: {} -> {}",
            change.pointer,
            value_text(change.before.as_ref()),
            value_text(change.after.as_ref())
        )
    });
    output::printable(&all.collect::<Vec<_>>().join("; "))
}

fn value_text(value: Option<&Value>) -> String {
    value.map_or("none".to_string(), |value| output::shortened(&value.to_string(), VALUE_CHARS_MAX))
}

pub(crate) async fn events(
    connect: impl Fn() -> Result<Client, Failure>,
    format: Format,
    args: EventsArgs,
) -> Done {
    match args.command {
        Some(EventsCommand::Verify { file: Some(file), offline: true }) => {
            verify::verify(None, Some(&file)).await
        }
        Some(EventsCommand::Verify { file, .. }) => verify::verify(Some(&connect()?), file.as_deref()).await,
        Some(EventsCommand::Export { filter, after }) => {
            let filter = EventFilter { after, ..EventFilter::from(*filter) };
            export(&connect()?, &filter, &mut std::io::stdout())
                .await
                .map_err(|failure| naming_option(failure, &filter))
        }
        None => {
            let filter = EventFilter { audit: args.audit.then_some(true), ..EventFilter::from(args.filter) };
            let columns = if args.details { COLUMNS } else { &COLUMNS[..4] };
            let list = async |client: &Client| {
                let names = names_in(client, &filter);
                let read = async || Ok(names.checked(client.events(&filter, args.limit).await?).await);
                let list = List::new(columns, |event| format!("event/{}", event.id)).of_newest(args.limit);
                list.print(format, &args.options, read).await.map(|_| ())
            };
            crate::commands::shown(&connect()?, list).await.map_err(|failure| naming_option(failure, &filter))
        }
    }
}

/// Rewords a peer's refusal so that it names the wrong option instead of the API parameter. The options are checked only after a refusal,
/// because a newer peer may know more types.
fn naming_option(failure: Failure, filter: &EventFilter) -> Failure {
    if !matches!(&failure, Failure::Refused(problem) if problem.code == "malformed") {
        return failure;
    }
    if let Some(Err(error)) = filter.kind.as_deref().map(|word| rscaler_types::read::<EventType>(word.into()))
    {
        return Failure::Failed(format!("--type: {}", error.detail));
    }
    if let Some(Err(error)) = filter.address.as_deref().map(str::parse::<std::net::IpAddr>) {
        return Failure::Failed(format!("--from: {error}"));
    }
    if let Some(Err(error)) = filter.token.as_deref().map(str::parse::<Name>) {
        return Failure::Failed(format!("--session: {error}"));
    }
    failure
}

async fn export(client: &Client, filter: &EventFilter, out: &mut impl Write) -> Done {
    let mut bytes = client.export_events(filter).await?;
    while let Some(piece) = bytes.next().await {
        out.write_all(&piece?)?;
    }
    Ok(out.flush()?)
}
