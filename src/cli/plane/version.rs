//! `version`: the versions of this program and of the peers.

use clap::Args;
use serde_json::json;

use super::peers::upgrade_notice;
use crate::connection;
use crate::context::Where;
use crate::failure::{Done, Failure};
use crate::output::{self, Format, cell};

#[derive(Args, Debug)]
pub struct VersionArgs {
    /// Show only the version of this program, without asking a peer
    #[arg(long)]
    client: bool,
}

/// Runs `rscaler version`. It prints `own`, the version of this program, even if no peer answers.
pub async fn show(at: &Where, format: Format, args: VersionArgs, own: &str) -> Done {
    let answer = if args.client || !at.names_peers() {
        Ok(Vec::new())
    } else {
        async { Ok::<_, Failure>(connection::open_without_retries(at)?.peers().await?) }.await
    };
    let peers = answer.as_deref().unwrap_or_default();
    if format == Format::Table {
        output::print_line(&format!("client: {own}"))?;
        for peer in peers {
            let version =
                if peer.version.is_empty() { "does not answer".to_string() } else { cell(&peer.version) };
            output::print_line(&format!("peer {}: {version}", cell(&peer.name)))?;
        }
    } else {
        let peers: Vec<_> =
            peers.iter().map(|peer| json!({"name": peer.name, "version": peer.version})).collect();
        output::object(format, &json!({"client": own, "peers": peers}))?;
    }
    upgrade_notice(peers).iter().for_each(|notice| eprintln!("{notice}"));
    answer.map(|_| ())
}
