//! `backup` and `restore`.

use std::fs::{File, OpenOptions};
use std::io::{BufReader, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use clap::Args;
use futures::StreamExt;
use rscaler_client::Client;
use rscaler_raft::peer::{self, PeerConfig};
use rscaler_util::durable;
use tokio::signal::unix::{SignalKind, signal};

use rscaler_cli::failure::{Done, Failure};

#[derive(Args, Debug)]
pub(crate) struct BackupArgs {
    /// File to write; it must not exist yet
    file: PathBuf,
}

#[derive(Args, Debug)]
pub(crate) struct RestoreArgs {
    /// Backup file to restore
    file: PathBuf,
    /// The data directory of the new control plane's first peer; must be empty
    #[arg(long, value_name = "DIR")]
    data_dir: PathBuf,
    /// Copy of the old control plane's file `keyring`, from the data directory of any of its peers
    #[arg(long, value_name = "FILE")]
    keyring: PathBuf,
    /// The address where the peer listens for other peers
    #[arg(long, value_name = "HOST:PORT", default_value = "127.0.0.1:7701")]
    peer: String,
    /// The address where the peer serves the API
    #[arg(long, value_name = "HOST:PORT", default_value = "127.0.0.1:7700")]
    api: String,
    /// The name of the peer
    #[arg(long, default_value = "p1")]
    name: String,
}

pub(crate) async fn backup(client: &Client, args: BackupArgs) -> Done {
    let cannot = |path: &Path, error: std::io::Error| {
        Failure::Failed(format!("cannot write {}: {error}", path.display()))
    };
    if args.file.exists() {
        return Err(Failure::Failed(format!(
            "{} exists already: it is not overwritten",
            args.file.display()
        )));
    }
    // The file gets its name when it is complete, so that nobody takes half of a backup for a whole one.
    let mut partial = args.file.clone().into_os_string();
    partial.push(format!(".{}.partial", std::process::id()));
    let partial = PathBuf::from(partial);
    let (mut interrupt, mut terminate) = (signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?);
    let mut out = OpenOptions::new()
        .write(true)
        .create_new(true)
        .mode(0o600)
        .open(&partial)
        .map_err(|error| cannot(&partial, error))?;
    let written = tokio::select! {
        written = write_backup(client, &mut out) => written,
        _ = interrupt.recv() => Err(Failure::Status(130)),
        _ = terminate.recv() => Err(Failure::Status(143)),
    };
    let kept = match written {
        Ok(bytes) => {
            durable::rename(&partial, &args.file).map(|()| bytes).map_err(|error| cannot(&args.file, error))
        }
        Err(failure) => Err(failure),
    };
    if kept.is_err() {
        let _ = std::fs::remove_file(&partial);
    }
    eprintln!("{} bytes in {}", kept?, args.file.display());
    eprintln!(
        "to restore it, the keyring of one of the peers is needed too: keep a copy apart from this file"
    );
    Ok(())
}

async fn write_backup(client: &Client, out: &mut File) -> Result<u64, Failure> {
    let mut stream = client.backup().await?;
    let mut bytes = 0;
    while let Some(piece) = stream.next().await {
        let piece = match piece {
            Ok(piece) => piece,
            Err(error) => {
                // A stream breaks off without a reason. If the token was deleted meanwhile, this request says so.
                client.whoami().await?;
                return Err(Failure::NoAnswer(format!(
                    "the backup broke off after {bytes} bytes ({error}). If the peer could not read its data, its log says so: \
                     try again, or ask another peer"
                )));
            }
        };
        out.write_all(&piece)?;
        bytes += piece.len() as u64;
    }
    out.sync_all()?;
    Ok(bytes)
}

pub(crate) async fn restore(args: RestoreArgs) -> Done {
    let cannot = |what: &PathBuf, error: std::io::Error| {
        Failure::Failed(format!("cannot read {}: {error}", what.display()))
    };
    let keyring = std::fs::read(&args.keyring).map_err(|error| cannot(&args.keyring, error))?;
    let keyring = peer::read_keyring(&keyring)
        .map_err(|error| Failure::Failed(format!("{} is no keyring: {error}", args.keyring.display())))?;
    let file = File::open(&args.file).map_err(|error| cannot(&args.file, error))?;
    let api_url = format!("http://{}", args.api);
    let config = PeerConfig::new(&args.data_dir, &args.name, &args.peer, api_url);
    let identity = peer::restore(config, &keyring, BufReader::new(file))
        .await
        .map_err(|error| Failure::Failed(format!("{:#}", anyhow::Error::from(error))))?;
    eprintln!("restored as peer {} of a new control plane; start it with", identity.peer);
    println!(
        "rscaler server --data-dir {} --api {} --peer {} --name {}",
        args.data_dir.display(),
        args.api,
        args.peer,
        args.name
    );
    Ok(())
}
