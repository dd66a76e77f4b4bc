//! `server`: runs one peer until it is told to stop.

use std::net::SocketAddr;

use clap::Args;
use rscaler_replication::engine::identity::DataDir;

use super::owner::{self, RequiredAccess};
use crate::config::{Config, Flags, Start};
use crate::server::reload::Reloader;
use crate::server::{peer, systemd};
use crate::telemetry;
use rscaler_cli::failure::{Done, Failure};

#[derive(Args, Debug)]
pub(crate) struct ServerArgs {
    #[command(flatten)]
    flags: Flags,
    /// Stop when standard input ends, because the program that started this peer has ended
    #[arg(long, hide = true)]
    exit_on_stdin_eof: bool,
}

pub(crate) async fn run(args: ServerArgs) -> Done {
    let reloader = Reloader::new(args.flags.clone())?;
    let config = Config::read(&args.flags).map_err(|errors| Failure::Usage(errors.to_string()))?;
    telemetry::init(config.log_format, &config.log).map_err(|error| Failure::Usage(error.to_string()))?;
    let needs = RequiredAccess {
        files: config.api_tls.iter().flat_map(|files| [files.cert.clone(), files.key.clone()]).collect(),
        addresses: vec![config.api.to_string(), config.peer.clone()],
    };
    let acting = owner::act_as_owner(&config.data_dir, &needs)?;
    if let Some(note) = &acting.note {
        tracing::warn!("{note}");
    }
    for warning in config.warnings() {
        tracing::warn!("{warning}");
    }
    if args.flags.join_token.is_some() {
        tracing::warn!(
            "everybody on this machine can read --join-token in the list of processes: --join-token-file keeps it secret"
        );
    }
    if config.has_stale_bootstrap {
        tracing::warn!(
            "remove `bootstrap`: if this peer loses its data, it would create a second control plane"
        );
    }
    if args.exit_on_stdin_eof {
        peer::stop_when_stdin_ends();
    }
    refuse_lost_address(&config)?;
    systemd::status(match config.start {
        Start::Open => "opening its data",
        Start::Bootstrap => "creating a control plane",
        Start::Join { .. } => "joining the control plane",
        Start::Declared => "looking for the other peers",
    });
    let data_dir = config.data_dir.clone();
    peer::run(config, reloader, args.flags.resume)
        .await
        .map_err(|error| owner::with_chown_advice(Failure::Failed(format!("{error:#}")), &data_dir))
}

/// Refuses to start an existing peer without an address if it has peers on other machines. Its settings were probably lost, and it
/// would tell those peers to connect to it at a loopback address.
fn refuse_lost_address(config: &Config) -> Done {
    if config.has_address || config.start != Start::Open {
        return Ok(());
    }
    // An error is ignored here, because starting the peer reports a directory that can't be read.
    let neighbours = DataDir::open(&config.data_dir).and_then(|data| data.neighbours()).unwrap_or_default();
    match neighbours.iter().find(|neighbour| !is_local(&neighbour.addr)) {
        None => Ok(()),
        Some(remote) => Err(Failure::Usage(format!(
            "`peer` is not set, and the peer at {} could not reach this one at {}: set `peer` and `api` to this machine's \
             address. With the package: `sudo rscaler init --address HOST`",
            remote.addr, config.peer
        ))),
    }
}

fn is_local(addr: &str) -> bool {
    addr.parse::<SocketAddr>().map_or(addr.starts_with("localhost:"), |addr| addr.ip().is_loopback())
}
