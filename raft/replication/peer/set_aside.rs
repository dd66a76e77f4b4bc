//! Moves the data of a peer into a subdirectory of its data directory, so that it can join another control plane.
//!
//! The identity is moved first, and from then on the directory belongs to no peer. The next start moves the rest, so a crash
//! in between does no harm.

use std::fs;
use std::io;
use std::path::Path;

use crate::engine::identity::{DataDir, Error, create_private_dir};
use rscaler_util::durable;

/// The name of the subdirectory with the data that was set aside last.
pub const DIR: &str = "set-aside";
const PARTIAL: &str = "set-aside.partial";
const IDENTITY: &str = "identity";
/// The files of a peer that are neither its log nor its state.
const FILES: [&str; 3] = ["keyring", "neighbours", "tls/peer.key"];

/// Moves the identity of a stopped peer aside, so that its directory belongs to no peer.
///
/// # Errors
/// [`Error`].
pub fn begin(data_dir: &Path) -> Result<(), Error> {
    let partial = data_dir.join(PARTIAL);
    create_private_dir(&partial)?;
    let identity = data_dir.join(IDENTITY);
    durable::rename(&identity, &partial.join(IDENTITY)).map_err(failed(&identity))
}

/// Completes what [`begin`] has begun, if anything.
pub(super) fn finish(data: &DataDir) -> Result<(), Error> {
    let root = data.path();
    let partial = root.join(PARTIAL);
    if !partial.join(IDENTITY).exists() {
        return Ok(());
    }
    let files = FILES.iter().map(|file| root.join(file)).filter(|path| path.exists());
    for path in files.chain(data.stored()) {
        let Ok(relative) = path.strip_prefix(root) else { continue };
        move_to(&path, &partial.join(relative)).map_err(failed(&path))?;
    }
    let whole = root.join(DIR);
    if whole.exists() {
        fs::remove_dir_all(&whole).map_err(failed(&whole))?;
    }
    durable::rename(&partial, &whole).map_err(failed(&partial))
}

/// Moves a file or a directory. Copies and deletes it if it is on another disk, as the log may be.
fn move_to(from: &Path, to: &Path) -> io::Result<()> {
    to.parent().map_or(Ok(()), fs::create_dir_all)?;
    match fs::rename(from, to) {
        Err(error) if error.kind() == io::ErrorKind::CrossesDevices && from.is_dir() => {
            for entry in from.read_dir()? {
                let name = entry?.file_name();
                move_to(&from.join(&name), &to.join(&name))?;
            }
            fs::remove_dir(from)
        }
        Err(error) if error.kind() == io::ErrorKind::CrossesDevices => {
            fs::copy(from, to)?;
            fs::remove_file(from)
        }
        moved => moved,
    }
}

fn failed(path: &Path) -> impl FnOnce(io::Error) -> Error + '_ {
    move |source| Error::Io { action: "set aside", path: path.to_path_buf(), source }
}
