//! `test-connection`: lets a peer connect to a node, and shows how far it gets.

use clap::Args;
use rscaler_client::Client;
use rscaler_types::{ConnectionStep, Kind, Name};

use crate::complete;
use crate::failure::{Done, Failure};
use crate::output;
use crate::output::{Column, Format, cell, coloured};
use crate::values;

#[derive(Args, Debug)]
pub struct TestConnectionArgs {
    /// The node
    #[arg(value_parser = values::name, add = complete::names(Kind::Node))]
    node: Name,
}

const COLUMNS: &[Column<ConnectionStep>] = &[
    ("step", |step| cell(&step.step)),
    ("result", |step| if step.ok { coloured("ok", 32) } else { coloured("failed", 31) }),
    ("detail", |step| cell(&step.detail)),
];

pub(crate) async fn test(client: &Client, format: Format, args: TestConnectionArgs) -> Done {
    let tested = client.test_connection(args.node.as_str()).await?;
    if format == Format::Table {
        output::items(format, &tested.steps, COLUMNS)?;
    } else {
        output::object(format, &tested)?;
    }
    for peer in &tested.not_reconnected {
        eprintln!(
            "warning: peer {} may still use an older login: it does not answer, or has to be upgraded",
            cell(peer)
        );
    }
    if tested.ok {
        return Ok(());
    }
    let peers = client.peers().await?;
    let peer = peers.iter().find(|peer| peer.id == tested.peer);
    let peer = peer.map_or_else(|| tested.peer.to_string(), |peer| cell(&peer.name));
    Err(Failure::Failed(format!("peer {peer} does not reach node `{}`", args.node)))
}
