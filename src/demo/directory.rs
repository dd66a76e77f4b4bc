//! The demo's directory. Only one demo uses it at a time, and it contains the data that the next start needs.

use std::fs::{self, File, TryLockError};
use std::io::ErrorKind;
use std::net::SocketAddr;
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};

use anyhow::{Context, bail};
use rscaler_util::durable;
use russh::keys::PrivateKey;
use russh::keys::ssh_key::LineEnding;
use russh::keys::ssh_key::private::Ed25519Keypair;
use serde::{Deserialize, Serialize};
use tempfile::TempDir;

use super::registry::Entry;

/// The prefix of temporary directories of demos.
const PREFIX: &str = "rscaler-demo-";
const RECORD: &str = "demo.json";
const LOCK: &str = "demo.lock";
/// The version of the format of [`Record`].
const VERSION: u32 = 1;

/// What the next start in the same directory needs.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(super) struct Record {
    version: u32,
    /// Whether the setup of the control plane was ever completed. If not, the next start creates a new one.
    pub(super) complete: bool,
    /// The peers. They keep their addresses, because the other peers remember these.
    pub(super) peers: Vec<PeerRecord>,
    /// The hosts that already have a node.
    pub(super) hosts: Vec<String>,
    /// The machines that the control plane has ordered.
    #[serde(default)]
    pub(super) machines: Vec<Machine>,
}

/// A simulated host that the control plane has ordered.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Machine {
    pub(crate) id: String,
    /// The token that identifies the order for this machine.
    pub(crate) token: String,
    /// The node that it is for, which is also the name of the host.
    pub(crate) node: String,
    /// Whether it gets traffic.
    pub(crate) serves: bool,
}

/// The name and the addresses of a peer.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct PeerRecord {
    pub(super) name: String,
    /// The address for clients.
    pub(super) api: SocketAddr,
    /// The address for other peers.
    pub(super) peer: SocketAddr,
}

/// A directory that is locked by this demo. If it is temporary, it is deleted when this is dropped.
#[derive(Debug)]
pub(super) struct Directory {
    path: PathBuf,
    temporary: Option<TempDir>,
    // This field is never read. It only keeps the directory locked.
    _lock: File,
}

impl Directory {
    /// Opens and locks the user's directory, or creates a temporary one. Also returns the record of an earlier demo in it.
    ///
    /// # Errors
    /// If another demo uses the directory, or if it contains other files.
    pub(super) fn open(wanted: Option<&Path>) -> anyhow::Result<(Directory, Record)> {
        let temporary = match wanted {
            Some(_) => None,
            None => {
                let made = tempfile::Builder::new()
                    .prefix(PREFIX)
                    .permissions(fs::Permissions::from_mode(0o700))
                    .tempdir();
                Some(made.context("could not make a temporary directory")?)
            }
        };
        let path = match (wanted, &temporary) {
            (Some(wanted), _) => {
                let made = fs::DirBuilder::new().recursive(true).mode(0o700).create(wanted);
                made.with_context(|| format!("could not make {}", wanted.display()))?;
                wanted
            }
            (None, Some(made)) => made.path(),
            (None, None) => bail!("there is no directory for the demo"),
        };
        let path = fs::canonicalize(path).with_context(|| format!("could not find {}", path.display()))?;
        refuse_other_files(&path)?;
        let lock = lock(&path)?;
        let record = read_record(&path)?;
        Ok((Directory { path, temporary, _lock: lock }, record))
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    /// Whether the directory is deleted when the demo ends.
    pub(super) fn is_temporary(&self) -> bool {
        self.temporary.is_some()
    }

    /// The path of the file with the admin token.
    pub(super) fn token_file(&self) -> PathBuf {
        self.path.join("admin.token")
    }

    /// The directory of the peers.
    pub(super) fn peers(&self) -> PathBuf {
        self.path.join("peers")
    }

    /// Deletes the peers of a control plane that was never complete, and creates an empty directory.
    pub(super) fn begin_anew(&self) -> anyhow::Result<()> {
        match fs::remove_dir_all(self.peers()) {
            Err(error) if error.kind() != ErrorKind::NotFound => {
                return Err(error).with_context(|| format!("could not remove {}", self.peers().display()));
            }
            _ => (),
        }
        let made = fs::DirBuilder::new().mode(0o700).create(self.peers());
        made.with_context(|| format!("could not make {}", self.peers().display()))
    }

    /// Saves the record for the next start.
    pub(super) fn write_record(&self, record: &Record) -> anyhow::Result<()> {
        let record = Record { version: VERSION, ..record.clone() };
        let text = serde_json::to_vec_pretty(&record).context("could not encode the demo's record")?;
        self.write(RECORD, &text)
    }

    /// The key for logins to the simulated hosts. It is created once.
    pub(super) fn key(&self) -> anyhow::Result<PrivateKey> {
        let path = self.path.join("key");
        match russh::keys::load_secret_key(&path, None) {
            Ok(key) => return Ok(key),
            Err(russh::keys::Error::IO(error)) if error.kind() == ErrorKind::NotFound => (),
            Err(error) => return Err(error).with_context(|| format!("could not use {}", path.display())),
        }
        let key = PrivateKey::from(Ed25519Keypair::from_seed(&rand::random()));
        let text = key.to_openssh(LineEnding::LF).context("could not encode a key")?;
        self.write("key", text.as_bytes())?;
        Ok(key)
    }

    /// Replaces a file atomically. Only its owner can read it.
    pub(super) fn write(&self, name: &str, bytes: &[u8]) -> anyhow::Result<()> {
        let path = self.path.join(name);
        durable::write(&path, bytes).with_context(|| format!("could not write {}", path.display()))
    }
}

/// Deletes the temporary directory of a demo that was killed, if no process uses it any more.
pub(super) fn remove_left(entry: &Entry) {
    let has_our_prefix =
        entry.dir.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(PREFIX.as_bytes()));
    if entry.temporary && has_our_prefix && entry.dir.join(LOCK).is_file() {
        // No other demo can have started to use the directory, because only this demo knew its name.
        if let Ok(_lock) = lock(&entry.dir) {
            let _ = fs::remove_dir_all(&entry.dir);
        }
    }
}

/// Refuses directories that contain other files: they may be anything, such as a home directory.
fn refuse_other_files(dir: &Path) -> anyhow::Result<()> {
    let mut files = fs::read_dir(dir).with_context(|| format!("could not read {}", dir.display()))?;
    if !dir.join(LOCK).exists() && files.next().is_some() {
        bail!(
            "{} is not empty and does not belong to a demo: use an empty or a new directory",
            dir.display()
        );
    }
    Ok(())
}

fn lock(dir: &Path) -> anyhow::Result<File> {
    let path = dir.join(LOCK);
    let mut options = File::options();
    let file = options.write(true).create(true).truncate(false).mode(0o600).open(&path);
    let file = file.with_context(|| format!("could not use {}", path.display()))?;
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(TryLockError::WouldBlock) => {
            bail!("a demo runs in {} already: stop it, or use another directory", dir.display())
        }
        Err(TryLockError::Error(error)) => {
            Err(error).with_context(|| format!("could not lock {}", path.display()))
        }
    }
}

fn read_record(dir: &Path) -> anyhow::Result<Record> {
    let path = dir.join(RECORD);
    let text = match fs::read(&path) {
        Ok(text) => text,
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Record::default()),
        Err(error) => return Err(error).with_context(|| format!("could not read {}", path.display())),
    };
    let record: Record = serde_json::from_slice(&text)
        .with_context(|| format!("{} was not written by a demo", path.display()))?;
    if record.version != VERSION {
        bail!("{} was written by another version of rscaler: use another directory", path.display());
    }
    Ok(record)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_directory_is_one_demos_at_a_time() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("demo");
        let (first, record) = Directory::open(Some(&path)).unwrap();
        assert_eq!(record, Record::default());
        let refused = Directory::open(Some(&path)).unwrap_err().to_string();
        assert!(refused.contains("a demo runs in") && refused.contains("already"), "{refused}");
        drop(first);
        assert!(Directory::open(Some(&path)).is_ok());
        assert!(path.exists(), "the user's directory stays");
    }

    #[test]
    fn what_is_recorded_is_read_again() {
        let dir = tempfile::tempdir().unwrap();
        let record = Record {
            version: VERSION,
            complete: true,
            peers: vec![PeerRecord {
                name: "p1".into(),
                api: "127.0.0.1:7401".parse().unwrap(),
                peer: "127.0.0.1:7402".parse().unwrap(),
            }],
            hosts: vec!["web01".into()],
            machines: Vec::new(),
        };
        let (first, _) = Directory::open(Some(dir.path())).unwrap();
        first.write_record(&record).unwrap();
        let key = first.key().unwrap();
        drop(first);
        let (second, read) = Directory::open(Some(dir.path())).unwrap();
        assert_eq!(read, record);
        assert_eq!(second.key().unwrap().public_key().key_data(), key.public_key().key_data());
        assert_eq!(fs::metadata(dir.path().join("key")).unwrap().permissions().mode() & 0o777, 0o600);
    }

    #[test]
    fn a_directory_with_other_files_is_refused() {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("thesis.tex"), "x").unwrap();
        let refused = Directory::open(Some(dir.path())).unwrap_err().to_string();
        assert!(refused.contains("not empty"), "{refused}");
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 1, "nothing was added");
    }

    #[test]
    fn a_record_of_another_version_is_refused() {
        let dir = tempfile::tempdir().unwrap();
        drop(Directory::open(Some(dir.path())).unwrap());
        fs::write(dir.path().join(RECORD), r#"{"version":2,"complete":true,"peers":[],"hosts":[]}"#).unwrap();
        let refused = Directory::open(Some(dir.path())).unwrap_err().to_string();
        assert!(refused.contains("another version"), "{refused}");
    }

    #[test]
    fn a_temporary_directory_goes_with_the_demo_or_with_the_next() {
        let (demo, _) = Directory::open(None).unwrap();
        let path = demo.path().to_owned();
        assert!(demo.is_temporary() && path.is_dir());
        assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o700);
        let entry = Entry { dir: path.clone(), temporary: true, pid: 1 };
        remove_left(&entry);
        assert!(path.is_dir(), "it is still used");
        drop(demo);
        assert!(!path.exists());

        let (mut killed, _) = Directory::open(None).unwrap();
        let path = killed.temporary.take().unwrap().keep();
        remove_left(&Entry { dir: path.clone(), temporary: true, pid: 1 });
        assert!(path.is_dir(), "it is still locked");
        drop(killed);
        remove_left(&Entry { dir: path.clone(), temporary: false, pid: 1 });
        assert!(path.is_dir(), "the user's own stays");
        remove_left(&Entry { dir: path.clone(), temporary: true, pid: 1 });
        assert!(!path.exists());
    }

    #[test]
    fn an_incomplete_control_plane_is_begun_anew() {
        let dir = tempfile::tempdir().unwrap();
        let (demo, _) = Directory::open(Some(dir.path())).unwrap();
        demo.begin_anew().unwrap();
        fs::write(demo.peers().join("p1.log"), "x").unwrap();
        demo.begin_anew().unwrap();
        assert_eq!(fs::read_dir(demo.peers()).unwrap().count(), 0);
    }
}
