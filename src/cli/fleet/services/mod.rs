//! `services` shows the servers and JVMs of hosts. [`entries`] adds and ignores servers, and [`grants`] sets up the permissions to read
//! them.

mod entries;
pub(super) mod grants;

use std::time::Duration;

use clap::{Args, Subcommand};
use rscaler_client::Client;
use rscaler_types::{Kind, Name, ServiceState, ServiceStatus};
use tokio::time::{Instant, sleep};

use crate::failure::{Done, Failure};
use crate::list::{List, ListOptions};
use crate::output::{Column, Format, cell, coloured};
use crate::suggest::NameFilters;
use crate::{complete, values};

/// How long to wait for a requested reading, which may first have to wait for a running one to end.
const READING_WAIT_MAX: Duration = Duration::from_secs(40);
const POLL_INTERVAL: Duration = Duration::from_millis(500);

#[derive(Args, Debug)]
#[command(args_conflicts_with_subcommands = true)]
pub struct ServicesArgs {
    #[command(subcommand)]
    command: Option<ServiceCommand>,
    /// Only those of this host
    #[arg(long, value_parser = values::name_of(Kind::Node), add = complete::names(Kind::Node))]
    node: Option<Name>,
    /// Only those of the hosts of this cluster
    #[arg(long, value_parser = values::name_of(Kind::Cluster), add = complete::names(Kind::Cluster))]
    cluster: Option<Name>,
    /// Only those that are down, or lack something
    #[arg(long)]
    failing: bool,
    #[command(flatten)]
    options: ListOptions,
}

#[derive(Subcommand, Debug)]
enum ServiceCommand {
    /// Watch a server at an address, or give a server its login
    Add(entries::AddArgs),
    /// Stop reading a server, or reporting it as missing; its history stays
    Ignore(entries::Entry),
    /// Undo an `add` or an `ignore`
    Remove(entries::Entry),
    /// Show the root scripts that grant read access to servers, and offer to run them
    Grant(grants::GrantArgs),
}

const COLUMNS: &[Column<ServiceStatus>] = &[
    ("host", |service| cell(&service.node)),
    ("service", |service| cell(&name_of(service))),
    ("state", state),
    ("works", |service| answers(service.state).0.to_string()),
    ("readable", |service| answers(service.state).1.to_string()),
    ("reason", |service| cell(&service.reason)),
];

/// Returns the service's name in the form that `ignore` and `remove` take: `PACK` or `PACK:SERVER`.
fn name_of(service: &ServiceStatus) -> String {
    service.server.as_ref().map_or(service.pack.clone(), |server| format!("{}:{server}", service.pack))
}

/// What a state says about two questions: does the server work, and can rscaler read it?
fn answers(state: ServiceState) -> (&'static str, &'static str) {
    match state {
        ServiceState::Up => ("yes", "yes"),
        ServiceState::Partial => ("yes", "partly"),
        ServiceState::Down => ("no", "-"),
        ServiceState::Unreadable | ServiceState::Found | ServiceState::Unknown => ("?", "no"),
        ServiceState::Ignored | ServiceState::Pending => ("?", "-"),
    }
}

fn state(service: &ServiceStatus) -> String {
    let word = cell(&service.state);
    match service.state {
        ServiceState::Up if service.temporary => coloured("up, temporary", 32),
        ServiceState::Up => coloured(&word, 32),
        ServiceState::Down => coloured(&word, 31),
        ServiceState::Partial | ServiceState::Unreadable | ServiceState::Unknown => coloured(&word, 33),
        ServiceState::Found | ServiceState::Ignored | ServiceState::Pending => word,
    }
}

pub(crate) async fn run(client: &Client, format: Format, args: ServicesArgs) -> Done {
    match args.command {
        None => list(client, format, &args).await,
        Some(ServiceCommand::Add(args)) => entries::add(client, format, args).await,
        Some(ServiceCommand::Ignore(entry)) => entries::ignore(client, &entry).await,
        Some(ServiceCommand::Remove(entry)) => entries::remove(client, &entry).await,
        Some(ServiceCommand::Grant(args)) => grants::grant(client, format, args).await,
    }
}

async fn list(client: &Client, format: Format, args: &ServicesArgs) -> Done {
    let names = NameFilters::new(client)
        .with(&[Kind::Node], args.node.as_ref())
        .with(&[Kind::Cluster], args.cluster.as_ref());
    let read = async || {
        let mut all = client.list_services(args.cluster.as_ref(), args.node.as_ref()).await?;
        all.retain(|service| !args.failing || service.reason.is_some());
        Ok::<_, Failure>(names.checked(all).await)
    };
    let list = List::new(COLUMNS, |service| format!("{}/{}", service.node, name_of(service)));
    list.print(format, &args.options, read).await.map(drop)
}

/// Waits until each `chosen` service is `ready`, or until the time is up, and returns these services.
async fn wait_for(
    client: &Client,
    chosen: impl Fn(&ServiceStatus) -> bool,
    ready: impl Fn(&ServiceStatus) -> bool,
) -> Result<Vec<ServiceStatus>, Failure> {
    let deadline = Instant::now() + READING_WAIT_MAX;
    loop {
        let began = Instant::now();
        let mut all = client.list_services(None, None).await?;
        all.retain(&chosen);
        if all.iter().all(&ready) || Instant::now() > deadline {
            return Ok(all);
        }
        // Poll less often if the request was slow, as it is in a large fleet.
        sleep(POLL_INTERVAL.max(2 * began.elapsed())).await;
    }
}
