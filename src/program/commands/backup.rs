//! `backup`, `restore` and `resume`.

use std::fs::{File, OpenOptions};
use std::io::{BufReader, IsTerminal, Read, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use clap::Args;
use futures::StreamExt;
use rscaler_client::Client;
use rscaler_model::secrets::Keyring;
use rscaler_replication::engine::identity::is_taken;
use rscaler_replication::peer::{self, PeerConfig};
use rscaler_types::SavedKeyring;
use rscaler_util::durable;
use tokio::signal::unix::{SignalKind, signal};

use crate::server::admin_token;
use rscaler_cli::connection;
use rscaler_cli::context::Where;
use rscaler_cli::failure::{Done, Failure};

const REPORT_TIMEOUT: std::time::Duration = std::time::Duration::from_secs(5);

#[derive(Args, Debug)]
pub(crate) struct BackupArgs {
    /// File to write, which must not exist yet; `-` is standard output
    file: PathBuf,
    /// Back up what the answering peer has. This needs no majority, and may lack the newest changes
    #[arg(long, conflicts_with = "verify")]
    stale: bool,
    /// Write nothing, but check that FILE is a whole backup; `-` is standard input, and `s3://…` a backup in a bucket
    #[arg(long)]
    verify: bool,
    /// With --verify: also check that this keyring opens it, by restoring it into a temporary directory
    #[arg(long, value_name = "FILE", requires = "verify")]
    keyring: Option<PathBuf>,
    /// Write nothing, but check that FILE is a copy of the keyring that opens new backups. `doctor` tells when it no longer does
    #[arg(long, conflicts_with_all = ["verify", "stale"])]
    confirm_keyring: bool,
}

#[derive(Args, Debug)]
pub(crate) struct RestoreArgs {
    /// Backup file to restore; `-` is standard input, and `s3://…` a backup in a bucket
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
    /// Let the copy contact no host, cloud, store or receiver until `rscaler resume`
    #[arg(long)]
    paused: bool,
}

pub(crate) async fn backup(at: &Where, args: BackupArgs) -> Done {
    if args.verify {
        return verify(&args).await;
    }
    let client = connection::open(at)?;
    if args.confirm_keyring {
        if args.file.canonicalize().is_ok_and(|path| path.parent().is_some_and(is_taken)) {
            return Err(Failure::Usage("this is a peer's own keyring: name your copy of it".to_string()));
        }
        client.confirm_keyring(&SavedKeyring::of(&read_keyring(&args.file)?)).await?;
        eprintln!("this keyring opens new backups; `rscaler doctor` will tell you when it no longer does");
        return Ok(());
    }
    let is_dash = args.file == Path::new("-");
    if is_dash && std::io::stdout().is_terminal() {
        // 0.1.0 always wrote such a file.
        eprintln!("warning: standard output is a terminal, so the backup goes into a file named `-`");
        to_file(&client, &args).await?
    } else if is_dash || args.file == Path::new("/dev/stdout") {
        to_stdout(&client, args.stale).await?;
        if is_dash {
            eprintln!("`-` is standard output: for a file of that name, write `./-`");
        }
    } else {
        to_file(&client, &args).await?
    }
    if !args.stale {
        // The backup is good even if this fails, as it does with an earlier release.
        let _ = tokio::time::timeout(REPORT_TIMEOUT, client.backup_written()).await;
    }
    eprintln!(
        "to restore it, the keyring of one of the peers is needed too: keep a copy apart from this file"
    );
    Ok(())
}

async fn to_stdout(client: &Client, is_stale: bool) -> Done {
    let mut out = std::io::stdout();
    if out.is_terminal() {
        return Err(Failure::Usage(
            "a backup is not text: redirect standard output, or name a file".to_string(),
        ));
    }
    let bytes = write_backup(client, is_stale, &mut out).await?;
    eprintln!("{bytes} bytes written");
    Ok(())
}

async fn to_file(client: &Client, args: &BackupArgs) -> Done {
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
    let mut interrupt = signal(SignalKind::interrupt())?;
    let mut terminate = signal(SignalKind::terminate())?;
    let mut out = OpenOptions::new()
        .write(true)
        .create_new(true)
        .mode(0o600)
        .open(&partial)
        .map_err(|error| cannot(&partial, error))?;
    let write = async {
        let bytes = write_backup(client, args.stale, &mut out).await?;
        out.sync_all().map_err(|error| cannot(&partial, error))?;
        peer::verify(open(&partial).await?).await.map_err(failed)?;
        Ok(bytes)
    };
    let written = tokio::select! {
        written = write => written,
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
    Ok(())
}

async fn write_backup(client: &Client, is_stale: bool, out: &mut impl Write) -> Result<u64, Failure> {
    let mut stream = if is_stale { client.stale_backup().await? } else { client.backup().await? };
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
        // Not with `?`, which takes a closed pipe for a reader that has seen enough.
        out.write_all(&piece).and_then(|()| out.flush()).map_err(|error| {
            Failure::Failed(format!("the backup can't be written after {bytes} bytes: {error}"))
        })?;
        bytes += piece.len() as u64;
    }
    Ok(bytes)
}

async fn verify(args: &BackupArgs) -> Done {
    let source = open(&args.file).await?;
    let Some(keyring) = &args.keyring else {
        peer::verify(source).await.map_err(failed)?;
        eprintln!("the backup is whole; with --keyring, this also checks that the keyring opens it");
        return Ok(());
    };
    let keyring = read_keyring(keyring)?;
    let dir = tempfile::tempdir()?;
    eprintln!("restoring into {}, which is deleted afterwards", dir.path().display());
    // The peer is never started, so it contacts nothing.
    let config = PeerConfig::new(dir.path(), "trial", "127.0.0.1:0", "http://127.0.0.1:7700");
    peer::restore(config, &keyring, source).await.map_err(failed)?;
    eprintln!("the backup is whole, and the keyring opens it");
    Ok(())
}

fn failed(error: peer::Error) -> Failure {
    let error = match error {
        // Its own words are about restoring, which is wrong for a backup that is written or verified.
        peer::Error::Backup(cause) => anyhow::Error::from(cause).context("the backup can't be used"),
        other => other.into(),
    };
    Failure::Failed(format!("{error:#}"))
}

fn unreadable(path: &Path, error: &std::io::Error) -> Failure {
    Failure::Failed(format!("cannot read {}: {error}", path.display()))
}

async fn open(path: &Path) -> Result<Box<dyn Read + Send>, Failure> {
    if let Some(address) = path.to_str().and_then(|it| it.strip_prefix("s3://")).filter(|_| !path.exists()) {
        return rscaler_backups::download(address).await.map_err(|error| {
            Failure::Failed(format!(
                "cannot read s3://{address}: {error:#}. Here, the bucket is reached by the variables AWS_ACCESS_KEY_ID, \
                 AWS_SECRET_ACCESS_KEY, AWS_REGION and AWS_ENDPOINT_URL"
            ))
        });
    }
    if path == Path::new("-") {
        return Ok(Box::new(std::io::stdin()));
    }
    let file = File::open(path).map_err(|error| unreadable(path, &error))?;
    Ok(Box::new(BufReader::new(file)))
}

fn read_keyring(path: &Path) -> Result<Keyring, Failure> {
    let bytes = std::fs::read(path).map_err(|error| unreadable(path, &error))?;
    peer::read_keyring(&bytes)
        .map_err(|error| Failure::Failed(format!("{} is not a keyring: {error}", path.display())))
}

pub(crate) async fn restore(args: RestoreArgs) -> Done {
    let keyring = read_keyring(&args.keyring)?;
    let source = open(&args.file).await?;
    let api_url = format!("http://{}", args.api);
    let config = PeerConfig::new(&args.data_dir, &args.name, &args.peer, api_url);
    let identity = peer::restore_as(config, &keyring, source, args.paused).await.map_err(failed)?;
    admin_token::request(&args.data_dir)?;
    let token = args.data_dir.join(admin_token::FILE);
    eprintln!("restored as peer {} of a new control plane", identity.peer);
    if args.paused {
        eprintln!("it is paused: it contacts no host, cloud, store or receiver until `rscaler resume`");
    }
    eprintln!("it writes a new admin token to {} when you start it with", token.display());
    println!(
        "rscaler server --data-dir {} --api {} --peer {} --name {}",
        args.data_dir.display(),
        args.api,
        args.peer,
        args.name
    );
    Ok(())
}

pub(crate) async fn resume(at: &Where) -> Done {
    let client = connection::open(at)?;
    if !client.backup_status().await?.paused {
        eprintln!("this control plane is not paused. For a drained peer, use `rscaler peers resume NAME`");
        return Ok(());
    }
    client.resume_plane().await?;
    eprintln!(
        "resumed: this control plane now reads hosts, runs commands, scales clusters and sends messages"
    );
    Ok(())
}
