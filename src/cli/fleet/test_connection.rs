//! `test-connection`: lets a peer connect to a host, and shows how far it gets.

use clap::Args;
use rscaler_client::Client;
use rscaler_types::{ConnectionTest, Kind, Name};
use serde::Serialize;

use crate::complete;
use crate::failure::{Done, Failure};
use crate::output;
use crate::output::{Column, Format, cell, coloured};
use crate::values;

#[derive(Args, Debug)]
pub struct TestConnectionArgs {
    /// The host
    #[arg(value_parser = values::name_of(Kind::Node), add = complete::names(Kind::Node), value_name = "HOST")]
    node: Name,
}

/// A step over SSH, or a JVM.
#[derive(Serialize)]
struct Row {
    step: String,
    ok: bool,
    detail: String,
}

const COLUMNS: &[Column<Row>] = &[
    ("step", |row| cell(&row.step)),
    ("result", |row| if row.ok { coloured("ok", 32) } else { coloured("failed", 31) }),
    ("detail", |row| cell(&row.detail)),
];

fn rows(tested: &ConnectionTest) -> Vec<Row> {
    let steps = tested.steps.iter();
    let steps = steps.map(|step| Row { step: cell(&step.step), ok: step.ok, detail: step.detail.clone() });
    let jvms = tested.jvms.iter().map(|jvm| {
        let warning = jvm.warning.as_ref().map(|why| format!("; {why}")).unwrap_or_default();
        Row { step: format!("jvm {}", jvm.jvm), ok: jvm.ok, detail: jvm.detail.clone() + &warning }
    });
    steps.chain(jvms).collect()
}

pub(crate) async fn test(client: &Client, format: Format, args: TestConnectionArgs) -> Done {
    let tested = client.test_connection(args.node.as_str()).await?;
    if format == Format::Table {
        output::items(format, &rows(&tested), COLUMNS)?;
    } else {
        output::object(format, &tested)?;
    }
    for peer in &tested.not_reconnected {
        eprintln!("warning: peer {} may still use an older login: it does not answer", cell(peer));
    }
    if tested.ok {
        return Ok(());
    }
    if let Some(failed) = tested.jvms.iter().find(|jvm| !jvm.ok) {
        let ssh = if tested.steps.is_empty() { "" } else { ", although SSH works" };
        return Err(Failure::Failed(format!(
            "JVM `{}` of host `{}` can't be read{ssh}",
            failed.jvm, args.node
        )));
    }
    let peers = client.peers().await?;
    let peer = peers.iter().find(|peer| peer.id == tested.peer);
    let peer = peer.map_or_else(|| tested.peer.to_string(), |peer| cell(&peer.name));
    Err(Failure::Failed(format!("peer {peer} does not reach host `{}`", args.node)))
}
