//! Puts the converted files in the place of the original ones. Each step can be repeated.
//!
//! Files are linked or copied, not moved, so that `DIR/conversion` is complete until the end. The directories that receive
//! them stay, because they may be links to other disks, or mount points.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use super::election::BALLOT_FILE;
use crate::durable;
use crate::identity;
use crate::peer::Error;

const DIRS: [&str; 7] = ["log", "state", "layers", "blocks", "snapshots", "incoming", "tls"];
/// Files that only the first release or the conversion needs.
const OBSOLETE: [&str; 2] = ["neighbours", BALLOT_FILE];

pub(super) fn staging_dir(dir: &Path) -> PathBuf {
    dir.join("conversion")
}

/// Deletes what an unfinished conversion has built.
pub(super) fn discard(dir: &Path) -> Result<(), Error> {
    let staging = staging_dir(dir);
    remove(&staging).map_err(failed("delete", &staging))
}

/// Replaces the original files, if that has not been done. The directory must have its new identity.
pub(super) fn finish(dir: &Path) -> Result<(), Error> {
    let (staging, done) = (staging_dir(dir), dir.join("conversion.done"));
    if staging.is_dir() {
        for name in DIRS {
            let to = dir.join(name);
            replace_content(&staging.join(name), &to).map_err(failed("replace", &to))?;
        }
        let keyring = dir.join("keyring");
        let replaced = fs::read(staging.join("keyring")).and_then(|bytes| durable::write(&keyring, &bytes));
        replaced.map_err(failed("replace", &keyring))?;
        for path in OBSOLETE.map(|name| dir.join(name)) {
            remove(&path).map_err(failed("delete", &path))?;
        }
        // This must be durable before the peer runs: the steps above would take back what it has written since.
        durable::rename(&staging, &done).map_err(failed("rename", &staging))?;
    }
    remove(&done).map_err(failed("delete", &done))
}

fn failed(action: &'static str, path: &Path) -> impl FnOnce(io::Error) -> Error {
    let path = path.to_path_buf();
    move |source| identity::Error::Io { action, path, source }.into()
}

/// Gives `to` the content of `from`, durably. If there is no `from`, `to` becomes empty.
fn replace_content(from: &Path, to: &Path) -> io::Result<()> {
    identity::create_private_dir(to).map_err(io::Error::other)?;
    for entry in fs::read_dir(to)? {
        let path = entry?.path();
        if !path.ends_with("lost+found") {
            remove(&path)?;
        }
    }
    if from.is_dir() {
        for entry in fs::read_dir(from)? {
            let entry = entry?;
            let (from, to) = (entry.path(), to.join(entry.file_name()));
            if from.is_dir() {
                replace_content(&from, &to)?;
            } else {
                fs::hard_link(&from, &to).or_else(|_| fs::copy(&from, &to).map(drop))?;
                File::open(&to)?.sync_all()?;
            }
        }
    }
    File::open(to)?.sync_all()
}

/// Deletes a file or a directory, if it exists.
fn remove(path: &Path) -> io::Result<()> {
    match fs::symlink_metadata(path) {
        Ok(found) if found.is_dir() => fs::remove_dir_all(path),
        Ok(_) => fs::remove_file(path),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        Err(error) => Err(error),
    }
}
