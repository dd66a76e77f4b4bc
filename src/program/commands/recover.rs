//! `recover`: continues the control plane with one surviving peer after most peers are lost, or with what is left
//! of a damaged log.

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use rscaler_replication::peer::{self, LogDamage, Survivor};
use serde_json::json;
use tokio::net::TcpStream;

use super::owner::{self, RequiredAccess};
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
    /// Only show what this peer has. Like a normal start, this converts or repairs its files if needed
    #[arg(long)]
    dry_run: bool,
    /// Do not ask for confirmation
    #[arg(long)]
    yes: bool,
}

pub(crate) async fn recover(format: Format, args: RecoverArgs) -> Done {
    if !args.dry_run {
        check_can_ask(args.yes, "continue with this peer alone")?;
    }
    let acting = owner::act_as_owner(&args.data_dir, &RequiredAccess::default())?;
    if let Some(note) = &acting.note {
        eprintln!("{note}");
    }
    let (survivor, damage) =
        peer::survey_with_damage(&args.data_dir).await.map_err(|error| failed(error, &args.data_dir))?;
    let mut found = describe(&survivor);
    if let Some(damage) = damage {
        found["damage"] = json!(describe_damage(damage));
    }
    if args.dry_run {
        return output::object(format, &found);
    }
    let own = survivor.identity.peer;
    let others: Vec<_> = survivor.peers.iter().filter(|(id, _)| *id != own).collect();
    if others.is_empty() && damage.is_none() {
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
         What was acknowledged after that is lost for good.",
        survivor.identity.name,
        survivor.last.index,
        survivor.last.term,
        found["last_entry"].as_str().unwrap_or_default(),
    );
    if let Some(damage) = damage {
        eprintln!(
            "Its log is damaged: {}. The damaged log is kept as log.damaged-*.",
            describe_damage(damage)
        );
    }
    if !others.is_empty() {
        eprintln!(
            "If there are other survivors, look at them first with --dry-run, and take the one with the highest term and,\n\
             among those, the highest index.\n\
             Removed for good: {}. Never start them again: move their data directories aside, which may hold backups, and let them join anew.",
            names.join(", ")
        );
    }
    confirm(args.yes, &format!("continue with peer {own} alone"))?;
    peer::recover(&args.data_dir).await.map_err(|error| failed(error, &args.data_dir))?;
    eprintln!("done: start peer {own} as usual, and let other peers join with `rscaler peers token`");
    eprintln!(
        "it is paused: until `rscaler resume`, it watches and alerts, but repairs, schedules and scales nothing"
    );
    Ok(())
}

fn failed(error: peer::Error, data_dir: &Path) -> Failure {
    owner::with_chown_advice(Failure::Failed(format!("{:#}", anyhow::Error::from(error))), data_dir)
}

fn describe_damage(damage: LogDamage) -> String {
    match (damage.entries_lost, damage.is_end_lost) {
        (0, false) => "no entry is missing, because the state already has the damaged part".to_string(),
        (0, true) => "its end can't be read, so later entries may be lost".to_string(),
        (lost, false) => format!("{lost} later entries are lost"),
        (lost, true) => format!("at least {lost} later entries are lost"),
    }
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
