//! `recovery-key`, and how commands read the keys that open backups.

use std::fs::File;
use std::io::{IsTerminal, Read, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use clap::Subcommand;
use rscaler_client::Client;
use rscaler_model::secrets::Keyring;
use rscaler_replication::engine::identity::is_taken;
use rscaler_replication::peer;
use rscaler_types::{NewRecoveryKey, SavedKeyring, SavedRecoveryKey};
use serde_json::json;

use crate::recovery_key::{KeyError, RecoveryKey};
use rscaler_cli::context::Where;
use rscaler_cli::failure::{Done, Failure};
use rscaler_cli::output::Format;
use rscaler_cli::{connection, output, prompt};

/// At most this many bytes are read from a key file.
const FILE_BYTES_MAX: u64 = 1 << 20;

#[derive(Subcommand, Debug)]
pub(crate) enum RecoveryKeyCommand {
    /// Print the recovery key that the peers hold, or else make one. It opens every later backup
    Create {
        /// Replace the present key. Earlier backups still need that one
        #[arg(long)]
        replace: bool,
    },
    /// Check that your saved key is the one for which backups are made
    Confirm {
        /// File with the key; `-`: ask for it, or read it from standard input
        #[arg(default_value = "-")]
        file: PathBuf,
    },
}

/// What opens a backup.
pub(super) enum BackupKey {
    Recovery(RecoveryKey),
    Keyring(Keyring),
}

pub(crate) async fn run(at: &Where, format: Format, command: RecoveryKeyCommand) -> Done {
    let client = connection::open(at)?;
    match command {
        RecoveryKeyCommand::Create { replace } => {
            let key = create(&client, replace).await?;
            if format == Format::Table {
                output::print_line(&key.expose())?;
            } else {
                output::object(
                    format,
                    &json!({"recovery_key": key.expose(), "public_key": key.public().to_string()}),
                )?;
            }
            eprintln!(
                "put it into a password manager, and then run `rscaler recovery-key confirm`: after that, it can't be shown again"
            );
            if replace {
                eprintln!("keep the old key for the backups from before");
            }
            Ok(())
        }
        RecoveryKeyCommand::Confirm { file } => confirm(&client, &file).await,
    }
}

/// Returns the key that the peers hold. If they hold none, or with `replace`, makes a key, and gives the peers only its public half.
pub(super) async fn create(client: &Client, replace: bool) -> Result<RecoveryKey, Failure> {
    if !replace && client.backup_status().await?.recovery_key.is_some_and(|key| key.held) {
        return fetch(client).await;
    }
    let key = RecoveryKey::generate();
    client.set_recovery_key(&NewRecoveryKey { public_key: key.public().to_string(), replace }).await?;
    Ok(key)
}

async fn fetch(client: &Client) -> Result<RecoveryKey, Failure> {
    Ok(client.fetch_recovery_key().await?.recovery_key.parse::<RecoveryKey>().map_err(anyhow::Error::from)?)
}

/// Writes the key that the peers hold into a file that only its owner can read. The file may have that key already.
pub(super) async fn hand_over(client: &Client, file: &Path) -> Done {
    let key = fetch(client).await?;
    let has_it = |text: String| text.parse::<RecoveryKey>().is_ok_and(|known| known.public() == key.public());
    if !std::fs::read_to_string(file).is_ok_and(has_it) {
        let created = File::options().write(true).create_new(true).mode(0o600).open(file);
        created.and_then(|mut out| writeln!(out, "{}", key.expose()).and_then(|()| out.sync_all())).map_err(|error| {
            Failure::Failed(format!(
                "the backup is written, but its key can't be written to {}: {error}. Get the key with `rscaler recovery-key create`",
                file.display()
            ))
        })?;
    }
    let file = file.display();
    eprintln!(
        "only the recovery key in {file} opens it: move that key into a password manager, and run `rscaler recovery-key confirm`"
    );
    Ok(())
}

/// Confirms to the peers that a person has the key in `file`.
pub(super) async fn confirm(client: &Client, file: &Path) -> Done {
    if file.canonicalize().is_ok_and(|path| path.parent().is_some_and(is_taken)) {
        return Err(Failure::Usage(
            "this is a peer's own keyring, or lies beside it: name your copy in a safe place".to_string(),
        ));
    }
    match BackupKey::read(file)? {
        BackupKey::Recovery(key) => {
            client.confirm_recovery_key(&SavedRecoveryKey { public_key: key.public().to_string() }).await?;
            eprintln!("this recovery key opens new backups, whichever peers come and go");
        }
        BackupKey::Keyring(keyring) => {
            client.confirm_keyring(&SavedKeyring::of(&keyring)).await?;
            eprintln!("this keyring opens new backups; `rscaler doctor` will warn when it no longer does");
        }
    }
    Ok(())
}

impl BackupKey {
    /// Reads a keyring or a recovery key, so it does not matter which flag named the file. `-` is standard input.
    pub(super) fn read(path: &Path) -> Result<BackupKey, Failure> {
        if path.to_string_lossy().to_ascii_uppercase().contains("AGE-SECRET-KEY-") && !path.exists() {
            return Err(Failure::Usage(
                "other users can read a command line: name a file with the key, or write `-` and paste it"
                    .to_string(),
            ));
        }
        let name =
            if is_standard_input(path) { "standard input".to_string() } else { path.display().to_string() };
        let bytes =
            read_bytes(path).map_err(|error| Failure::Failed(format!("cannot read {name}: {error}")))?;
        let of_keyring = match peer::read_keyring(&bytes) {
            Ok(keyring) => return Ok(BackupKey::Keyring(keyring)),
            Err(error) => error,
        };
        let text = rscaler_util::text::decode_lossy(&bytes);
        text.parse().map(BackupKey::Recovery).map_err(|error: KeyError| {
            // A zero byte suggests a keyring, because keyrings are binary files.
            Failure::Failed(if text.contains('\0') {
                format!("{name} is not a keyring: {of_keyring}")
            } else {
                format!("{name} is not a keyring or a recovery key: {error}")
            })
        })
    }
}

/// Whether `path` means standard input. If a file named `-` exists, it means that file, as it did in earlier releases.
pub(super) fn is_standard_input(path: &Path) -> bool {
    path == Path::new("-") && !path.exists()
}

fn read_bytes(path: &Path) -> std::io::Result<Vec<u8>> {
    let source: Box<dyn Read> = if !is_standard_input(path) {
        Box::new(File::open(path)?)
    } else if std::io::stdin().is_terminal() {
        return prompt::secret_line("recovery key").map(String::into_bytes);
    } else {
        Box::new(std::io::stdin())
    };
    let mut bytes = Vec::new();
    source.take(FILE_BYTES_MAX).read_to_end(&mut bytes)?;
    Ok(bytes)
}
