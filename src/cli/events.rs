//! `events`: who did what and from where, what fired, what failed.

use clap::Args;
use rscaler_api::client::{Client, EventFilter};
use rscaler_api::types::{Event, Span};

use super::failure::{Done, Failure};
use super::output::{self, Column, Format, cell, moment};
use super::values;

#[derive(Args, Debug)]
pub(crate) struct EventsArgs {
    /// Only events of this type, such as run-started or login-failed
    #[arg(long = "type", value_name = "TYPE")]
    kind: Option<String>,
    /// Only actions of this user or token, such as user/ada or token/ci
    #[arg(long, value_name = "ACTOR", value_parser = values::actor)]
    by: Option<String>,
    /// Only requests from this address
    #[arg(long, value_name = "ADDRESS")]
    from: Option<String>,
    /// How far back to look, such as 7d
    #[arg(long, value_name = "DURATION", value_parser = values::duration)]
    since: Option<Span>,
    /// The most events to show
    #[arg(long, default_value_t = 50)]
    limit: usize,
}

const COLUMNS: &[Column<Event>] = &[
    ("at", |event| moment(&event.at)),
    ("by", |event| cell(&event.actor)),
    ("from", |event| cell(&event.address)),
    ("event", |event| cell(&event.message)),
];

pub(crate) async fn events(client: &Client, format: Format, args: EventsArgs) -> Done {
    let from = args.since.map(|since| format!("-{since}"));
    let filter = EventFilter { kind: args.kind, actor: args.by, address: args.from, from };
    let found = client.events(&filter, args.limit).await.map_err(|error| {
        // The error names the parameters of the API.
        Failure::from(error).renaming(&[("parameter `type`", "--type"), ("parameter `address`", "--from")])
    })?;
    output::items(format, &found, COLUMNS)
}
