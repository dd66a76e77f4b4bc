//! The data directory of a peer: its layout, its lock, and the files that say which peer it belongs to.
//!
//! ```text
//! DIR/lock          locked while a process uses the directory
//! DIR/identity      which peer of which control plane; written last, so a directory with this file is complete
//! DIR/keyring       the control plane's secret keys, mode 0600
//! DIR/neighbours    last known addresses and key fingerprints of the other peers, for a start without state
//! DIR/tls/peer.key  this peer's private key, by which the others recognise it, mode 0600
//! ```
//!
//! The log, checkpoints and blocks of samples are in the same directory. They belong to [`crate::engine::store`].

use std::fmt;
use std::fs::{self, File, OpenOptions, TryLockError};
use std::io;
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::str::FromStr;

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use rscaler_codec::FormatKind;
use rscaler_model::level::{FEATURE_LEVEL, MARKED_DIRECTORIES};
use rscaler_model::secrets;
use rscaler_model::secrets::{Keyring, SecretBytes};
use rscaler_model::{Neighbour, PeerId};
use rscaler_util::durable;

/// The version of the identity file's format. This file is read before any other, so the version is raised only when the whole directory
/// has to be converted. For formats that the store converts by itself, the version of the checkpoint is raised instead.
///
/// From [`MARKED_DIRECTORIES`] on, the file has the feature level of the data in place of this version.
pub(crate) const IDENTITY_SCHEMA: u16 = 7;
const NEIGHBOURS_SCHEMA: u16 = 1;
const IDENTITY_FILE: &str = "identity";

/// The subdirectories of a data directory.
const OWN_DIRS: [&str; 7] = ["tls", "log", "state", "layers", "blocks", "snapshots", "incoming"];

/// Why a data directory can't be used.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// Another process uses it.
    #[error("the data directory {path} is in use by another process")]
    InUse {
        /// The data directory that could not be locked.
        path: PathBuf,
    },
    /// A file can't be read or written.
    #[error("could not {action} {path}")]
    Io {
        /// What was attempted, as a verb.
        action: &'static str,
        /// The file or directory.
        path: PathBuf,
        /// The error of the operating system.
        #[source]
        source: io::Error,
    },
    /// A file is damaged or has an unknown version.
    #[error("{path} can't be read")]
    Format {
        /// The file that could not be decoded.
        path: PathBuf,
        /// The error of the decoder.
        #[source]
        source: rscaler_codec::Error,
    },
    /// A later release has written the data.
    #[error(
        "a newer rscaler has written this data, at feature level {level}, and this one knows only level {FEATURE_LEVEL}: \
         use the newer version, or restore a backup from before the upgrade"
    )]
    Newer {
        /// The feature level of the data.
        level: u16,
    },
    /// A required file does not exist.
    #[error(
        "{path} is missing, and the peer can't start without it: put the file back, or remove this peer and let it join again with an empty data directory"
    )]
    Missing {
        /// The path at which the file was expected.
        path: PathBuf,
    },
}

/// Identifies a control plane: 128 random bits, chosen when it is created.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ControlPlaneId(pub u128);

impl ControlPlaneId {
    /// Generates a new random id.
    ///
    /// # Errors
    /// [`secrets::Error::NoRandom`].
    pub fn generate() -> Result<ControlPlaneId, secrets::Error> {
        Ok(ControlPlaneId(u128::from_le_bytes(secrets::random()?)))
    }
}

impl fmt::Display for ControlPlaneId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:032x}", self.0)
    }
}

impl fmt::Debug for ControlPlaneId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl FromStr for ControlPlaneId {
    type Err = std::num::ParseIntError;
    fn from_str(text: &str) -> Result<Self, Self::Err> {
        u128::from_str_radix(text, 16).map(ControlPlaneId)
    }
}

/// Whether a data directory already belongs to a peer. Does not lock it.
pub fn is_taken(data_dir: &Path) -> bool {
    data_dir.join(IDENTITY_FILE).exists()
}

/// Which peer a data directory belongs to.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Identity {
    /// The control plane that the peer belongs to.
    pub control_plane: ControlPlaneId,
    /// The number of the peer. Numbers are never reused.
    pub peer: PeerId,
    /// The name under which it was admitted.
    pub name: String,
    /// How it was created.
    pub origin: Origin,
}

/// How a peer was created.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Origin {
    /// It was created as the first peer of a new control plane.
    Bootstrap,
    /// It joined an existing control plane.
    Join,
    /// It was created as the first peer of a control plane that was restored from a backup.
    Restore,
}

/// A data directory, locked by this process until dropped.
#[derive(Debug)]
pub struct DataDir {
    path: PathBuf,
    _lock: File,
    /// Held while the identity file is read and written again.
    writing_identity: Mutex<()>,
}

impl DataDir {
    /// Creates the directory (mode 0700) if it does not exist, and locks it.
    ///
    /// # Errors
    /// [`Error::InUse`], [`Error::Io`].
    pub fn open(path: impl Into<PathBuf>) -> Result<DataDir, Error> {
        let path = path.into();
        create_private_dir(&path)?;
        let lock_path = path.join("lock");
        let lock = OpenOptions::new()
            .create(true)
            .truncate(false)
            .write(true)
            .mode(0o600)
            .open(&lock_path)
            .map_err(io_error("open", &lock_path))?;
        match lock.try_lock() {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => return Err(Error::InUse { path }),
            Err(TryLockError::Error(error)) => return Err(io_error("lock", &lock_path)(error)),
        }
        create_private_dir(&path.join("tls"))?;
        // Makes the subdirectories private even if they already exist, because other users may be able to enter the data directory itself.
        OWN_DIRS.iter().try_for_each(|dir| make_private(&path.join(dir)))?;
        Ok(DataDir { path, _lock: lock, writing_identity: Mutex::default() })
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Lists the files and folders inside the subdirectories for the log and the state. `log` may be a link to another disk, or a mount
    /// point.
    pub fn stored(&self) -> Vec<PathBuf> {
        let dirs =
            OWN_DIRS.iter().filter(|dir| **dir != "tls").flat_map(|dir| self.path.join(dir).read_dir());
        dirs.flatten()
            .flatten()
            .map(|entry| entry.path())
            .filter(|path| !path.ends_with("lost+found"))
            .collect()
    }

    /// Which peer it belongs to. `None` if it does not belong to a peer yet.
    ///
    /// # Errors
    /// [`Error::Io`], [`Error::Format`], [`Error::Newer`].
    pub fn identity(&self) -> Result<Option<Identity>, Error> {
        Ok(self.identity_with_schema()?.map(|(identity, _)| identity))
    }

    fn identity_with_schema(&self) -> Result<Option<(Identity, u16)>, Error> {
        let path = self.path.join(IDENTITY_FILE);
        let Some(bytes) = read(&path)? else { return Ok(None) };
        let schema = match rscaler_codec::open(FormatKind::Identity, IDENTITY_SCHEMA, &bytes) {
            Err(rscaler_codec::Error::UnknownSchema { found, .. }) if found >= MARKED_DIRECTORIES => found,
            _ => IDENTITY_SCHEMA,
        };
        if schema > FEATURE_LEVEL {
            return Err(Error::Newer { level: schema });
        }
        let identity = rscaler_codec::decode(FormatKind::Identity, schema, &bytes)
            .map_err(|source| Error::Format { path, source })?;
        Ok(Some((identity, schema)))
    }

    /// Records that the data has reached a feature level. Programs that know only a lower level then refuse the directory before they
    /// read or change anything else.
    ///
    /// # Errors
    /// Those of [`DataDir::identity`].
    pub fn mark_level(&self, level: u16) -> Result<(), Error> {
        let _writing = self.writing_identity.lock();
        let level = level.min(FEATURE_LEVEL);
        match self.identity_with_schema()? {
            Some((identity, schema)) if level >= MARKED_DIRECTORIES && level > schema => {
                self.write_identity(&identity, level)
            }
            _ => Ok(()),
        }
    }

    /// Makes the directory belong to this peer. Save the keyring and the private key first: a directory with an
    /// identity counts as complete.
    ///
    /// # Errors
    /// [`Error::Io`].
    pub fn save_identity(&self, identity: &Identity) -> Result<(), Error> {
        let _writing = self.writing_identity.lock();
        // A renamed peer keeps its mark. An identity that can't be read is that of the first release, which is being converted.
        let earlier = self.identity_with_schema().ok().flatten();
        self.write_identity(identity, earlier.map_or(IDENTITY_SCHEMA, |(_, schema)| schema))
    }

    fn write_identity(&self, identity: &Identity, schema: u16) -> Result<(), Error> {
        let path = self.path.join(IDENTITY_FILE);
        let bytes = rscaler_codec::encode(FormatKind::Identity, schema, identity)
            .map_err(|source| Error::Format { path: path.clone(), source })?;
        write(&path, &bytes)
    }

    /// The control plane's secret keys.
    ///
    /// # Errors
    /// [`Error::Missing`], [`Error::Io`], [`Error::Format`].
    pub fn keyring(&self) -> Result<Keyring, Error> {
        let path = self.path.join("keyring");
        let bytes = read(&path)?.ok_or_else(|| Error::Missing { path: path.clone() })?;
        Keyring::decode(&bytes).map_err(|source| Error::Format { path, source })
    }

    /// Stores the control plane's secret keys.
    ///
    /// # Errors
    /// [`Error::Io`].
    pub fn save_keyring(&self, keyring: &Keyring) -> Result<(), Error> {
        let path = self.path.join("keyring");
        let bytes = keyring.encode().map_err(|source| Error::Format { path: path.clone(), source })?;
        write(&path, &bytes)
    }

    /// The other peers, as last saved. Empty if they were never saved or the file can't be decoded.
    ///
    /// # Errors
    /// [`Error::Io`].
    pub fn neighbours(&self) -> Result<Vec<Neighbour>, Error> {
        let bytes = read(&self.path.join("neighbours"))?.unwrap_or_default();
        Ok(rscaler_codec::decode(FormatKind::Identity, NEIGHBOURS_SCHEMA, &bytes).unwrap_or_default())
    }

    /// Saves the addresses and key fingerprints of the other peers.
    ///
    /// # Errors
    /// [`Error::Io`].
    pub fn save_neighbours(&self, neighbours: &[Neighbour]) -> Result<(), Error> {
        let path = self.path.join("neighbours");
        let bytes = rscaler_codec::encode(FormatKind::Identity, NEIGHBOURS_SCHEMA, neighbours)
            .map_err(|source| Error::Format { path: path.clone(), source })?;
        write(&path, &bytes)
    }

    /// This peer's private key, PKCS #8.
    ///
    /// # Errors
    /// [`Error::Missing`], [`Error::Io`], [`Error::Format`].
    pub fn private_key(&self) -> Result<SecretBytes, Error> {
        let path = self.path.join("tls/peer.key");
        let text = read(&path)?.ok_or_else(|| Error::Missing { path: path.clone() })?;
        pem::decode(&text).map(SecretBytes::new).ok_or_else(|| Error::Format {
            path,
            source: rscaler_codec::Error::Corrupt {
                what: "the file".to_string(),
                detail: "it is not a private key in PEM".to_string(),
            },
        })
    }

    /// The private key of an earlier attempt to join, if there is one. Using it again makes the repeated join count as
    /// the same peer.
    ///
    /// # Errors
    /// [`Error::Io`], [`Error::Format`].
    pub fn private_key_of_join(&self) -> Result<Option<SecretBytes>, Error> {
        match self.private_key() {
            Ok(key) => Ok(Some(key)),
            Err(Error::Missing { .. }) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Stores this peer's private key, PKCS #8.
    ///
    /// # Errors
    /// [`Error::Io`].
    pub fn save_private_key(&self, key: &[u8]) -> Result<(), Error> {
        write(&self.path.join("tls/peer.key"), pem::encode(key).as_bytes())
    }
}

/// PEM, the text form of private keys that tools such as openssl read.
mod pem {
    use base64::Engine as _;
    use base64::engine::general_purpose::STANDARD;

    const BEGIN: &str = "-----BEGIN PRIVATE KEY-----";
    const END: &str = "-----END PRIVATE KEY-----";

    pub(super) fn encode(der: &[u8]) -> String {
        let body = STANDARD.encode(der);
        let mut out = format!("{BEGIN}\n");
        for line in body.as_bytes().chunks(64) {
            out.extend(line.iter().map(|byte| char::from(*byte)));
            out.push('\n');
        }
        out.push_str(&format!("{END}\n"));
        out
    }

    pub(super) fn decode(text: &[u8]) -> Option<Vec<u8>> {
        let text = std::str::from_utf8(text).ok()?;
        let (_, rest) = text.split_once(BEGIN)?;
        let (body, _) = rest.split_once(END)?;
        STANDARD.decode(body.split_ascii_whitespace().collect::<String>()).ok()
    }
}

/// Fuzz target for [`crate::testing::fuzz`]: decodes text that may be PEM.
#[cfg(any(test, feature = "fuzz"))]
pub(crate) fn fuzz_pem(data: &[u8]) {
    if let Some(der) = pem::decode(data) {
        assert_eq!(pem::decode(pem::encode(&der).as_bytes()), Some(der));
    }
}

fn io_error<'a>(action: &'static str, path: &'a Path) -> impl FnOnce(io::Error) -> Error + 'a {
    move |source| Error::Io { action, path: path.to_path_buf(), source }
}

/// Creates a directory that only its owner can enter. The mode of an existing directory is left as it is, because it
/// may be used for other things, too.
///
/// # Errors
/// [`Error::Io`].
pub fn create_private_dir(path: &Path) -> Result<(), Error> {
    fs::DirBuilder::new().recursive(true).mode(0o700).create(path).map_err(io_error("create", path))
}

/// Makes a directory accessible to its owner only, if it exists.
fn make_private(path: &Path) -> Result<(), Error> {
    match fs::set_permissions(path, fs::Permissions::from_mode(0o700)) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            Err(io_error("restrict access to", path)(error))
        }
        _ => Ok(()),
    }
}

fn read(path: &Path) -> Result<Option<Vec<u8>>, Error> {
    match fs::read(path) {
        Ok(bytes) => Ok(Some(bytes)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(io_error("read", path)(error)),
    }
}

fn write(path: &Path, bytes: &[u8]) -> Result<(), Error> {
    durable::write(path, bytes).map_err(io_error("replace", path))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::os::unix::fs::PermissionsExt;

    use super::*;
    use rscaler_model::Fingerprint;

    fn identity() -> Identity {
        Identity {
            control_plane: ControlPlaneId(7),
            peer: PeerId(3),
            name: "p3".to_string(),
            origin: Origin::Join,
        }
    }

    #[test]
    fn two_processes_do_not_share_a_directory() {
        let dir = tempfile::tempdir().unwrap();
        let held = DataDir::open(dir.path()).unwrap();
        assert!(matches!(DataDir::open(dir.path()), Err(Error::InUse { .. })));
        drop(held);
        DataDir::open(dir.path()).unwrap();
    }

    #[test]
    fn what_was_saved_is_read_and_only_by_its_owner() {
        let dir = tempfile::tempdir().unwrap();
        let data = DataDir::open(dir.path().join("new")).unwrap();
        assert_eq!(data.identity().unwrap(), None);
        assert!(matches!(data.keyring(), Err(Error::Missing { .. })));
        assert_eq!(data.private_key_of_join().unwrap(), None);

        let keyring = Keyring::generate().unwrap();
        data.save_keyring(&keyring).unwrap();
        data.save_private_key(&[2; 100]).unwrap();
        data.save_identity(&identity()).unwrap();
        assert_eq!(data.neighbours().unwrap(), []);
        let neighbours =
            [Neighbour { peer: PeerId(1), addr: "10.0.0.1:7401".to_string(), key: Fingerprint([5; 32]) }];
        data.save_neighbours(&neighbours).unwrap();
        assert_eq!(data.neighbours().unwrap(), neighbours);

        assert_eq!(data.identity().unwrap(), Some(identity()));
        assert!(data.keyring().unwrap() == keyring);
        assert_eq!(*data.private_key().unwrap(), [2; 100]);
        for file in ["keyring", "tls/peer.key", "identity"] {
            let mode = fs::metadata(data.path().join(file)).unwrap().permissions().mode();
            assert_eq!(mode & 0o777, 0o600, "{file}");
        }
        assert_eq!(fs::metadata(data.path()).unwrap().permissions().mode() & 0o777, 0o700);
    }

    #[test]
    fn directories_that_were_open_are_closed() {
        let dir = tempfile::tempdir().unwrap();
        let state = dir.path().join("state");
        fs::create_dir(&state).unwrap();
        fs::set_permissions(&state, fs::Permissions::from_mode(0o755)).unwrap();
        drop(DataDir::open(dir.path()).unwrap());
        assert_eq!(fs::metadata(&state).unwrap().permissions().mode() & 0o777, 0o700);
    }

    #[test]
    fn a_directory_is_marked_with_its_level_and_refused_if_that_is_too_new() {
        let dir = tempfile::tempdir().unwrap();
        let data = DataDir::open(dir.path()).unwrap();
        let file = dir.path().join("identity");
        let earlier_releases_read_it =
            || rscaler_codec::open(FormatKind::Identity, IDENTITY_SCHEMA, &fs::read(&file).unwrap()).is_ok();
        data.save_identity(&identity()).unwrap();
        data.mark_level(MARKED_DIRECTORIES - 1).unwrap();
        assert!(earlier_releases_read_it());

        data.mark_level(FEATURE_LEVEL).unwrap();
        let renamed = Identity { name: "other".to_string(), ..identity() };
        data.save_identity(&renamed).unwrap();
        assert!(!earlier_releases_read_it());
        assert_eq!(data.identity().unwrap(), Some(renamed));

        data.write_identity(&identity(), FEATURE_LEVEL + 1).unwrap();
        assert!(matches!(data.identity(), Err(Error::Newer { level }) if level == FEATURE_LEVEL + 1));
    }

    #[test]
    fn another_version_of_the_format_and_damage_are_told_apart() {
        let dir = tempfile::tempdir().unwrap();
        let data = DataDir::open(dir.path()).unwrap();
        let newer = rscaler_codec::encode(FormatKind::Identity, IDENTITY_SCHEMA + 1, &identity()).unwrap();
        fs::write(dir.path().join("identity"), &newer).unwrap();
        assert!(matches!(
            data.identity(),
            Err(Error::Format {
                source: rscaler_codec::Error::UnknownSchema { known: IDENTITY_SCHEMA, .. },
                ..
            })
        ));
        let older = rscaler_codec::encode(FormatKind::Identity, 1, &identity()).unwrap();
        fs::write(dir.path().join("identity"), older).unwrap();
        let Err(Error::Format { source, .. }) = data.identity() else { panic!("it is older") };
        assert!(
            matches!(source, rscaler_codec::Error::UnknownSchema { found: 1, known: IDENTITY_SCHEMA, .. }),
            "{source}"
        );
        fs::write(dir.path().join("identity"), &newer[..20]).unwrap();
        assert!(matches!(
            data.identity(),
            Err(Error::Format { source: rscaler_codec::Error::Corrupt { .. }, .. })
        ));
        fs::write(dir.path().join("tls/peer.key"), "hello").unwrap();
        assert!(matches!(data.private_key(), Err(Error::Format { .. })));
    }

    #[test]
    fn a_control_plane_id_reads_back_from_its_text() {
        let id = ControlPlaneId::generate().unwrap();
        assert_eq!(id.to_string().len(), 32);
        assert_eq!(id.to_string().parse::<ControlPlaneId>().unwrap(), id);
    }
}
