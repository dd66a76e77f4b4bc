//! `server`: runs one peer until it is told to stop.

use clap::Args;

use super::failure::{Done, Failure};
use crate::config::{Config, Flags, Start};
use crate::server::{peer, systemd};
use crate::telemetry;

#[derive(Args, Debug)]
pub(crate) struct ServerArgs {
    #[command(flatten)]
    flags: Flags,
    /// Stop when standard input ends, because the program that started this peer has ended
    #[arg(long, hide = true)]
    exit_on_stdin_eof: bool,
}

pub(crate) async fn run(args: ServerArgs) -> Done {
    let config = Config::read(&args.flags).map_err(|mistakes| Failure::Usage(mistakes.to_string()))?;
    telemetry::init(config.log_format, &config.log).map_err(Failure::Usage)?;
    if args.flags.join_token.is_some() {
        tracing::warn!(
            "everybody on this machine can read --join-token in the list of processes: --join-token-file keeps it secret"
        );
    }
    if args.exit_on_stdin_eof {
        peer::stop_when_stdin_ends();
    }
    systemd::status(match config.start {
        Start::Open => "opening its data",
        Start::Bootstrap => "creating a control plane",
        Start::Join { .. } => "joining the control plane",
    });
    peer::run(config, args.flags.resume).await.map_err(|error| Failure::Failed(format!("{error:#}")))
}
