//! `recover`: continues the control plane with one surviving peer after most peers are lost.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use rscaler_raft::peer::{self, Survivor};
use serde_json::json;
use tokio::net::TcpStream;

use rscaler_cli::failure::{Done, Failure};
use rscaler_cli::output;
use rscaler_cli::output::Format;
use rscaler_cli::{check_can_ask, confirm};

/// How long to wait for a connection to another peer, which must not be running.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Args, Debug)]
pub(crate) struct RecoverArgs {
    /// Data directory of the surviving peer, which must be stopped
    #[arg(long, value_name = "DIR")]
    data_dir: PathBuf,
    /// Only show what this peer has. Like a start, this converts or repairs its files if they need it
    #[arg(long)]
    dry_run: bool,
    /// Do not ask for confirmation
    #[arg(long)]
    yes: bool,
}

pub(crate) async fn recover(format: Format, args: RecoverArgs) -> Done {
    let failed = |error: peer::Error| Failure::Failed(format!("{:#}", anyhow::Error::from(error)));
    if !args.dry_run {
        check_can_ask(args.yes, "go on with this survivor alone")?;
    }
    let survivor = peer::survey(&args.data_dir).await.map_err(failed)?;
    let found = describe(&survivor);
    if args.dry_run {
        return output::object(format, &found);
    }
    let own = survivor.identity.peer;
    let others: Vec<_> = survivor.peers.iter().filter(|(id, _)| *id != own).collect();
    if others.is_empty() {
        return Err(Failure::Failed(format!("peer {own} is the only one already: start it")));
    }
    for (id, other) in &others {
        let connected = tokio::time::timeout(CONNECT_TIMEOUT, TcpStream::connect(&other.peer_addr)).await;
        if matches!(connected, Ok(Ok(_))) {
            return Err(Failure::Failed(format!(
                "something listens at {}, the address of peer {id}: stop it first, or there may be two control planes",
                other.peer_addr
            )));
        }
    }
    let names: Vec<String> = others.iter().map(|(id, other)| format!("{id} (`{}`)", other.name)).collect();
    eprintln!(
        "WARNING: the control plane goes on with what peer {own} (`{}`) has: entries up to {} of term {}, the last of {}.\n\
         What was acknowledged after that is lost for good. If there are other survivors, look at them first with --dry-run,\n\
         and take the one with the highest term and, among those, the highest index.\n\
         Removed for good: {}. Never start them again: let them join anew, with empty data directories.",
        survivor.identity.name,
        survivor.last.index,
        survivor.last.term,
        found["last_entry"].as_str().unwrap_or_default(),
        names.join(", ")
    );
    confirm(args.yes, &format!("go on with peer {own} alone"))?;
    peer::recover(&args.data_dir).await.map_err(failed)?;
    eprintln!("done: start peer {own} as always, and let others join with `rscaler peers token`");
    Ok(())
}

fn describe(survivor: &Survivor) -> serde_json::Value {
    let at = jiff::Timestamp::from_millisecond(survivor.at.0).map(|at| at.to_string()).unwrap_or_default();
    let peers = survivor.peers.iter().map(|(id, peer)| format!("{id} {} {}", peer.name, peer.peer_addr));
    json!({
        "peer": survivor.identity.peer.0,
        "name": survivor.identity.name,
        "term": survivor.last.term,
        "index": survivor.last.index,
        "last_entry": at,
        "peers": peers.collect::<Vec<_>>(),
    })
}
