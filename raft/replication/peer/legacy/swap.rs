//! Puts the converted files in the place of the original ones. Each step can be repeated.
//!
//! Files are linked or copied, not moved, so that `DIR/conversion` is complete until the end. The directories that receive
//! them stay, because they may be links to other disks, or mount points.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use super::election::BALLOT_FILE;
use crate::engine::identity;
use crate::peer::Error;
use rscaler_util::durable;

const DIRS: [&str; 6] = ["log", "state", "layers", "blocks", "snapshots", "incoming"];
/// These files are replaced one by one. The directory `tls` is not replaced as a whole, because people keep their own certificates there.
const FILES: [&str; 2] = ["keyring", "tls/peer.key"];
/// Files that only the first release or the conversion needs.
const OBSOLETE: [&str; 4] = ["neighbours", "tls/ca.crt", "tls/peer.crt", BALLOT_FILE];

pub(super) fn staging_dir(dir: &Path) -> PathBuf {
    dir.join("conversion")
}

/// Deletes what an unfinished conversion has built.
pub(super) fn discard(dir: &Path) -> Result<(), Error> {
    let staging = staging_dir(dir);
    remove(&staging).map_err(failed("delete", &staging))
}

/// Whether the staged files are complete and belong to this peer. The identity is staged last, so it is enough to compare it with the
/// directory's identity.
fn is_due(dir: &Path) -> Result<bool, Error> {
    let staged = staging_dir(dir).join("identity");
    if !staged.is_file() {
        return Ok(false);
    }
    let read = |path: &Path| fs::read(path).map_err(failed("read", path));
    Ok(read(&staged)? == read(&dir.join("identity"))?)
}

/// Replaces the original files by the staged ones, if the directory has its new identity and the swap is not finished yet.
pub(super) fn finish(dir: &Path) -> Result<(), Error> {
    let staging = staging_dir(dir);
    let done = dir.join("conversion.done");
    if is_due(dir)? {
        for name in DIRS {
            let to = dir.join(name);
            replace_content(&staging.join(name), &to).map_err(failed("replace", &to))?;
        }
        for name in FILES {
            let to = dir.join(name);
            let replaced = fs::read(staging.join(name)).and_then(|bytes| durable::write(&to, &bytes));
            replaced.map_err(failed("replace", &to))?;
        }
        for path in OBSOLETE.map(|name| dir.join(name)) {
            remove(&path).map_err(failed("delete", &path))?;
        }
        // The rename marks the swap as done. It must be durable before the peer runs, because repeating the steps above
        // would undo what the peer has written since.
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
            let from = entry.path();
            let to = to.join(entry.file_name());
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

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::collections::BTreeMap;

    use super::*;

    type Files = BTreeMap<String, String>;

    const OLD: [&str; 6] = ["log/1", "log/2", "state/blobs/1", "keyring", "tls/peer.key", "tls/ca.crt"];
    const NEW: [&str; 5] = ["log/1", "layers/1", "state/db", "keyring", "tls/peer.key"];
    const KEPT: [&str; 3] = ["identity", "admin.token", "tls/mine.key"];

    fn files(prefix: &str, names: &[&str], content: &str) -> Files {
        names.iter().map(|name| (format!("{prefix}{name}"), content.to_string())).collect()
    }

    fn list(root: &Path, dir: &Path) -> Files {
        let of = |path: PathBuf| match fs::read_to_string(&path) {
            Ok(content) => Files::from([(path.strip_prefix(root).unwrap().display().to_string(), content)]),
            Err(_) => list(root, &path),
        };
        dir.read_dir().unwrap().flat_map(|entry| of(entry.unwrap().path())).collect()
    }

    fn finished(before: &Files) -> Files {
        let dir = tempfile::tempdir().unwrap();
        for (name, content) in before {
            let path = dir.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, content).unwrap();
        }
        finish(dir.path()).unwrap();
        list(dir.path(), dir.path())
    }

    fn all(parts: impl IntoIterator<Item = Files>) -> Files {
        parts.into_iter().flatten().collect()
    }

    #[test]
    fn a_swap_is_finished_wherever_it_was_interrupted() {
        let kept = files("", &KEPT, "kept");
        let staged = files("conversion/", &NEW, "new");
        let staged = all([staged, files("conversion/", &["identity"], "kept")]);
        let wanted = all([kept.clone(), files("", &NEW, "new")]);
        for deleted in 0..OLD.len() {
            for copied in 0..=NEW.len() {
                let left = files("", &OLD[deleted..], "old");
                let partly = files("", &NEW[..copied], "n");
                assert_eq!(finished(&all([kept.clone(), staged.clone(), left, partly])), wanted);
            }
        }
        assert_eq!(finished(&all([wanted.clone(), files("conversion.done/", &NEW, "new")])), wanted);
    }

    #[test]
    fn staged_files_that_are_incomplete_or_anothers_replace_nothing() {
        let incomplete =
            all([files("", &KEPT, "kept"), files("", &OLD, "old"), files("conversion/", &NEW, "new")]);
        assert_eq!(finished(&incomplete), incomplete);
        let anothers = all([incomplete, files("conversion/", &["identity"], "another")]);
        assert_eq!(finished(&anothers), anothers);
    }
}
