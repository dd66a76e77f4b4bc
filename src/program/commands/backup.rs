//! `backup`, `restore` and `resume`.

use std::fs::{File, OpenOptions};
use std::io::{BufReader, IsTerminal, Read, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use clap::Args;
use futures::StreamExt;
use rscaler_client::Client;
use rscaler_model::secrets::Keyring;
use rscaler_replication::engine::peeked_backup::Peeked;
use rscaler_replication::peer::{self, PeerConfig};
use rscaler_util::durable;
use tokio::signal::unix::{SignalKind, signal};

use super::owner::{self, RequiredAccess};
use super::recovery_key::{self, BackupKey, is_standard_input};
use crate::server::admin_token;
use crate::server::peer::UNNAMED;
use rscaler_cli::connection;
use rscaler_cli::context::Where;
use rscaler_cli::failure::{Done, Failure};

const REPORT_TIMEOUT: std::time::Duration = std::time::Duration::from_secs(5);
const DEFAULT_PEER: &str = "127.0.0.1:7701";
const DEFAULT_API: &str = "127.0.0.1:7700";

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
    /// With --verify: also check that the recovery key in this file opens it, by restoring it into a temporary directory; `-`: ask
    /// for the key, or read it from standard input
    #[arg(
        long,
        alias = "recovery-key-file",
        value_name = "FILE",
        requires = "verify",
        conflicts_with = "keyring"
    )]
    recovery_key: Option<PathBuf>,
    /// With --verify: the same for a copy of the keyring
    #[arg(long, value_name = "FILE", requires = "verify")]
    keyring: Option<PathBuf>,
    /// Write nothing, but check that FILE is a copy of the keyring that opens new backups. `doctor` warns when it no longer does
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
    /// File with the recovery key; `-`: ask for it, or read it from standard input
    #[arg(long, alias = "recovery-key-file", value_name = "FILE", required_unless_present = "keyring")]
    recovery_key: Option<PathBuf>,
    /// Instead of the recovery key: a copy of the old control plane's file `keyring`, from the data directory of any of its peers
    #[arg(long, value_name = "FILE", conflicts_with = "recovery_key")]
    keyring: Option<PathBuf>,
    /// The address where the peer listens for other peers
    #[arg(long, value_name = "HOST:PORT", default_value = DEFAULT_PEER)]
    peer: String,
    /// The address where the peer serves the API
    #[arg(long, value_name = "HOST:PORT", default_value = DEFAULT_API)]
    api: String,
    /// The name of the peer. A declared peer replaces the default by the name from its settings
    #[arg(long, default_value = UNNAMED)]
    name: String,
    /// For a declared peer: all peers, for the start command that is printed
    #[arg(long, value_name = "HOST:PORT,...", env = "RSCALER_SERVER_PEERS")]
    peers: Option<String>,
    /// With --peers: the file with their secret, only for the printed start command
    #[arg(long, value_name = "FILE", env = "RSCALER_SERVER_PEERS_SECRET_FILE")]
    peers_secret_file: Option<String>,
    /// Has no effect: a restored control plane always begins paused
    #[arg(long = "paused")]
    _paused: bool,
}

pub(crate) async fn backup(at: &Where, args: BackupArgs) -> Done {
    if args.verify {
        return verify(&args).await;
    }
    let client = connection::open(at)?;
    if args.confirm_keyring {
        return recovery_key::confirm(&client, &args.file).await;
    }
    let is_stdout = args.file == Path::new("-") || args.file == Path::new("/dev/stdout");
    if is_stdout {
        to_stdout(&client, args.stale).await?
    } else {
        to_file(&client, &args).await?
    }
    let status = client.backup_status().await?;
    match status.recovery_key {
        Some(key) if key.held && !status.has_saved_key => {
            // The end of the public half tells the keys of several control planes apart.
            let of_plane = format!("rscaler-{}", &key.public_key[key.public_key.len().saturating_sub(8)..]);
            let mut file = if is_stdout { of_plane.into() } else { args.file.clone().into_os_string() };
            file.push(".recovery-key");
            recovery_key::hand_over(&client, Path::new(&file)).await?;
        }
        key => {
            let needed = if key.is_some_and(|key| !key.held) {
                "the recovery key"
            } else {
                "the keyring of one of the peers"
            };
            eprintln!("to restore it, {needed} is needed too: keep a copy apart from this file");
        }
    }
    if !args.stale {
        // Ignore an error here, because the backup is still good.
        let _ = tokio::time::timeout(REPORT_TIMEOUT, client.backup_written()).await;
    }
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
    if args.file.exists() {
        return Err(Failure::Failed(format!(
            "{} exists already: it is not overwritten",
            args.file.display()
        )));
    }
    // Write under a temporary name and rename at the end, so that nobody mistakes an incomplete backup for a complete one.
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
        .map_err(|error| unwritable(&partial, &error))?;
    let write = async {
        // An error is ignored, because the backup is also good on a file system that has no owners.
        let _ = owner::give_to_peer(&out, &partial);
        let bytes = write_backup(client, args.stale, &mut out).await?;
        out.sync_all().map_err(|error| unwritable(&partial, &error))?;
        peer::verify(open(&partial).await?).await.map_err(failed)?;
        Ok(bytes)
    };
    let written = tokio::select! {
        written = write => written,
        _ = interrupt.recv() => Err(Failure::Status(130)),
        _ = terminate.recv() => Err(Failure::Status(143)),
    };
    let kept = match written {
        Ok(bytes) => durable::rename(&partial, &args.file)
            .map(|()| bytes)
            .map_err(|error| unwritable(&args.file, &error)),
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
                // A broken stream does not say why it ended. If the cause is that the token was deleted meanwhile, this request reports
                // it.
                client.whoami().await?;
                return Err(Failure::NoAnswer(format!(
                    "the backup broke off after {bytes} bytes ({error}). If the peer could not read its data, its log says so: \
                     try again, or ask another peer"
                )));
            }
        };
        // Convert the error explicitly. A plain `?` would treat a closed pipe as a reader that has seen enough, and not as a failure.
        out.write_all(&piece).and_then(|()| out.flush()).map_err(|error| {
            Failure::Failed(format!("the backup can't be written after {bytes} bytes: {error}"))
        })?;
        bytes += piece.len() as u64;
    }
    Ok(bytes)
}

async fn verify(args: &BackupArgs) -> Done {
    let Some(key_file) = args.recovery_key.as_ref().or(args.keyring.as_ref()) else {
        peer::verify(open(&args.file).await?).await.map_err(failed)?;
        eprintln!(
            "the backup is whole; with --recovery-key or --keyring, this also checks that the key opens it"
        );
        return Ok(());
    };
    let Unlocked { source, keyring, recovery_key } = unlock(&args.file, key_file).await?;
    let dir = tempfile::tempdir()?;
    eprintln!("restoring into {}, which is deleted afterwards", dir.path().display());
    // This peer is never started, so its addresses are not used.
    let config = PeerConfig::new(dir.path(), "trial", "127.0.0.1:0", "http://127.0.0.1:7700");
    peer::restore(config, &keyring, source).await.map_err(failed)?;
    let key = if recovery_key.is_some() { "recovery key" } else { "keyring" };
    eprintln!("the backup is whole, and the {key} opens it");
    Ok(())
}

/// A backup, and the keyring for it.
struct Unlocked {
    source: Box<dyn Read + Send>,
    keyring: Keyring,
    /// The public half of the key, if the keyring came from the backup.
    recovery_key: Option<[u8; 32]>,
}

async fn unlock(backup: &Path, key_file: &Path) -> Result<Unlocked, Failure> {
    if backup == Path::new("-") && is_standard_input(key_file) {
        return Err(Failure::Usage(
            "standard input can give the backup or the key: name a file for the other".to_string(),
        ));
    }
    let key = BackupKey::read(key_file)?;
    let source = open(backup).await?;
    let key = match key {
        BackupKey::Keyring(keyring) => return Ok(Unlocked { source, keyring, recovery_key: None }),
        BackupKey::Recovery(key) => key,
    };
    let peeked = tokio::task::spawn_blocking(move || {
        let mut source = Peeked::new(source);
        source.encrypted_keyring().map(|encrypted| (encrypted, source))
    });
    let peeked = peeked.await.map_err(anyhow::Error::from)?;
    let (encrypted, source) = peeked.map_err(|error| failed(error.into()))?;
    let encrypted = encrypted.ok_or_else(|| {
        Failure::Failed("this backup was made without a recovery key: it needs --keyring, with a copy of a peer's file `keyring`".to_string())
    })?;
    let bytes = key.decrypt(&encrypted).map_err(|error| {
        Failure::Failed(format!(
            "this recovery key does not open the backup: {error}. Use the key that the control plane had at that time, or --keyring"
        ))
    })?;
    let keyring = peer::read_keyring(&bytes).map_err(anyhow::Error::from)?;
    Ok(Unlocked { source: Box::new(source.whole()), keyring, recovery_key: Some(key.public().0) })
}

fn failed(error: peer::Error) -> Failure {
    let error = match error {
        // Replace this variant's message. It speaks of restoring, which is wrong for a backup that is being written or verified.
        peer::Error::Backup(cause) => anyhow::Error::from(cause).context("the backup can't be used"),
        // Replace this one too, because it gives advice for starting a peer.
        peer::Error::AlreadyPeer { dir, name, .. } => anyhow::anyhow!(
            "{dir} has the data of peer `{name}`: stop that peer and move the directory aside, or choose another --data-dir"
        ),
        other => other.into(),
    };
    Failure::Failed(format!("{error:#}"))
}

fn unreadable(path: &Path, error: &std::io::Error) -> Failure {
    Failure::Failed(format!("cannot read {}: {error}", path.display()))
}

fn unwritable(path: &Path, error: &std::io::Error) -> Failure {
    Failure::Failed(format!("cannot write {}: {error}", path.display()))
}

async fn open(path: &Path) -> Result<Box<dyn Read + Send>, Failure> {
    if let Some(address) = path.to_str().and_then(|text| text.strip_prefix("s3://"))
        && !path.exists()
    {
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

pub(crate) async fn restore(args: RestoreArgs) -> Done {
    let key_file = args.recovery_key.as_ref().or(args.keyring.as_ref());
    let key_file = key_file.ok_or_else(|| Failure::Usage("give --recovery-key or --keyring".to_string()))?;
    // Open the backup and the key before switching the user, because they may be readable only by root.
    let Unlocked { source, keyring, recovery_key } = unlock(&args.file, key_file).await?;
    let acting = owner::act_as_owner(
        &args.data_dir,
        &RequiredAccess { addresses: vec![args.peer.clone()], ..RequiredAccess::default() },
    )?;
    if let Some(note) = &acting.note {
        eprintln!("{note}");
    }
    let api_url = format!("http://{}", args.api);
    let config = PeerConfig::new(&args.data_dir, &args.name, &args.peer, api_url);
    let identity = peer::restore_as(config, &keyring, source, recovery_key).await.map_err(failed)?;
    admin_token::request(&args.data_dir)?;
    let token = args.data_dir.join(admin_token::FILE);
    eprintln!("restored as peer {} of a new control plane", identity.peer);
    eprintln!("it is paused: until `rscaler resume`, it contacts nothing by itself, but runs what you start");
    eprintln!("it leaves the machines of the original alone until `rscaler machines reclaim`");
    eprintln!(
        "a cluster with a provider sends no list and deletes nothing until that provider has been asked"
    );
    eprintln!("cordons that were set after the backup are lost: set them again, or those hosts get requests");
    eprintln!("hosts that you added after the backup are lost: add them again, or the balancers drop them");
    eprintln!("hosts that a job was changing during the backup may be stranded: check and uncordon them");
    eprintln!("it writes a new admin token to {} when you start it with", token.display());
    println!("{}", start_command(&args));
    eprintln!(
        "if it is a declared peer (--peers), start it and the others with their usual command: they join it"
    );
    Ok(())
}

fn start_command(args: &RestoreArgs) -> String {
    let peers = args.peers.as_deref().filter(|peers| !peers.is_empty());
    let secret_file = args.peers_secret_file.as_deref().filter(|file| peers.is_some() && !file.is_empty());
    // If the setting `peers` is given, the peer gets its address and its name from that list.
    let has_list = peers.is_some();
    let is_listed = peers.is_some_and(|peers| peers.split(',').any(|addr| addr.trim() == args.peer));
    let flags = [
        ("api", Some(args.api.as_str()).filter(|api| !has_list || *api != DEFAULT_API)),
        ("peer", Some(args.peer.as_str()).filter(|peer| !has_list || is_listed || *peer != DEFAULT_PEER)),
        ("name", Some(args.name.as_str()).filter(|name| !has_list || *name != UNNAMED)),
        ("peers", peers),
        ("peers-secret-file", secret_file),
    ];
    let flags = flags.into_iter().filter_map(|(flag, value)| Some(format!(" --{flag} {}", value?)));
    format!("rscaler server --data-dir {}{}", args.data_dir.display(), flags.collect::<String>())
}

pub(crate) async fn resume(at: &Where, yes: bool, dry_run: bool) -> Done {
    let client = connection::open(at)?;
    if !dry_run && !client.backup_status().await?.paused {
        return resume_clusters(&client).await;
    }
    let starts = client.resume_plan().await?.starts;
    for line in &starts {
        rscaler_cli::output::print_line(line)?;
    }
    if dry_run {
        return Ok(());
    }
    // A script has decided already, but a person has only now seen the list.
    let is_asked = !starts.is_empty() && std::io::stdin().is_terminal();
    rscaler_cli::confirm(yes || !is_asked, "resume")?;
    client.resume_plane().await?;
    eprintln!(
        "resumed: this control plane now reads hosts, runs commands, scales clusters and sends messages"
    );
    rscaler_cli::warn_of_disowned_machines(&client).await;
    Ok(())
}

async fn resume_clusters(client: &Client) -> Done {
    let trial = rscaler_types::Reclaim { dry_run: true, ..Default::default() };
    let waiting = match client.reclaim_machines(&trial).await {
        Ok(answer) => answer.unconfirmed_clusters,
        Err(error) => {
            eprintln!("warning: it is not known whether a restored cluster waits: {error}");
            Vec::new()
        }
    };
    if waiting.is_empty() {
        eprintln!("this control plane is not paused. For a drained peer, use `rscaler peers resume NAME`");
        return Ok(());
    }
    client.resume_plane().await?;
    for cluster in waiting {
        eprintln!("resumed: cluster `{cluster}` goes on with the hosts that it has");
    }
    Ok(())
}
