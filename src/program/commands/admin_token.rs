//! `admin-token` restores an admin's access. It needs only access to a peer's data directory.

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use rscaler_cli::failure::{Done, Failure};
use rscaler_cli::output;
use rscaler_replication::engine::identity::is_taken;
use tokio::time::{sleep, timeout};

use super::owner::{self, RequiredAccess};
use super::setup::read_of_peer;
use crate::server::admin_token::{self, FILE, REQUEST_FILE};

const TIMEOUT: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

#[derive(Args, Debug)]
pub(crate) struct AdminTokenArgs {
    /// Data directory of a running peer on this machine
    #[arg(long, value_name = "DIR", default_value = "/var/lib/rscaler")]
    data_dir: PathBuf,
}

pub(crate) async fn run(args: AdminTokenArgs) -> Done {
    let dir = &args.data_dir;
    dir.read_dir().map_err(|error| cannot_use(dir, error))?;
    if !is_taken(dir) {
        return Err(Failure::Usage(format!(
            "{} is not the data directory of a peer: give --data-dir",
            dir.display()
        )));
    }
    let _acting = owner::act_as_owner(dir, &RequiredAccess::default())?;
    admin_token::request(dir).map_err(|error| cannot_use(dir, error))?;
    eprintln!("waiting for the peer to make the token");
    let request = dir.join(REQUEST_FILE);
    let granted = async {
        while request.exists() {
            sleep(POLL_INTERVAL).await;
        }
    };
    if timeout(TIMEOUT, granted).await.is_err() {
        return Err(Failure::NoAnswer(format!(
            "the peer has not made the token yet: it must be running and reach a majority. It will then write the token to {}. To cancel the request, delete {}",
            dir.join(FILE).display(),
            request.display()
        )));
    }
    let token = read_of_peer(dir, FILE).map_err(|error| Failure::Failed(format!("{error:#}")))?;
    eprintln!("use it as RSCALER_TOKEN, for example to set a password with `rscaler user password NAME`");
    output::print_line(token.trim())
}

fn cannot_use(dir: &Path, error: std::io::Error) -> Failure {
    Failure::Failed(format!("cannot use {}: {error}. Run this as root, on a peer", dir.display()))
}
