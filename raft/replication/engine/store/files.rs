//! Operations on files and directories. Every change is durable when the function returns.

use std::fs::{self, File};
use std::io;
use std::path::Path;

use super::Error;
use rscaler_util::durable;

fn describe(doing: &str, path: &Path) -> impl FnOnce(io::Error) -> Error {
    let text = format!("{doing} {}", path.display());
    move |source| Error::io(text, source)
}

/// Creates a directory and its parents. Not an error if it exists.
pub(crate) fn create_dir(path: &Path) -> Result<(), Error> {
    if path.is_dir() {
        return Ok(());
    }
    if let Some(parent) = path.parent().filter(|p| !p.as_os_str().is_empty()) {
        create_dir(parent)?;
    }
    match fs::create_dir(path) {
        Ok(()) => {}
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
        Err(error) => return Err(describe("creating the directory", path)(error)),
    }
    sync_parent(path)
}

/// The free space of the file system that contains `dir`, in bytes.
pub(crate) fn free_bytes(dir: &Path) -> Result<u64, Error> {
    let stat =
        rustix::fs::statvfs(dir).map_err(|error| describe("measuring the space in", dir)(error.into()))?;
    Ok(stat.f_bavail.saturating_mul(stat.f_frsize))
}

/// The total size of the files in a directory whose names end with `suffix`. Zero if the directory does not exist.
pub(crate) fn bytes_in(dir: &Path, suffix: &str) -> Result<u64, Error> {
    let names = list(dir)?;
    // A file that was deleted in the meantime counts as empty.
    let lengths =
        names.iter().filter(|name| name.ends_with(suffix)).filter_map(|name| dir.join(name).metadata().ok());
    Ok(lengths.map(|file| file.len()).sum())
}

/// Syncs a directory, which makes the names in it durable.
pub(crate) fn sync_dir(path: &Path) -> Result<(), Error> {
    File::open(path).and_then(|dir| dir.sync_all()).map_err(describe("syncing the directory", path))
}

fn sync_parent(path: &Path) -> Result<(), Error> {
    match path.parent() {
        Some(parent) if !parent.as_os_str().is_empty() => sync_dir(parent),
        _ => sync_dir(Path::new(".")),
    }
}

/// Replaces a file's content atomically.
pub(crate) fn write_atomic(path: &Path, bytes: &[u8]) -> Result<(), Error> {
    durable::write(path, bytes).map_err(describe("replacing", path))
}

/// Renames a file, and syncs both directories.
pub(crate) fn rename(from: &Path, to: &Path) -> Result<(), Error> {
    fs::rename(from, to).map_err(describe("renaming", from))?;
    if from.parent() != to.parent() {
        sync_parent(from)?;
    }
    sync_parent(to)
}

/// Removes a file. Not an error if it does not exist.
pub(crate) fn remove_file(path: &Path) -> Result<(), Error> {
    match fs::remove_file(path) {
        Ok(()) => sync_parent(path),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        Err(error) => Err(describe("removing", path)(error)),
    }
}

/// Removes a directory with its content. Not an error if it does not exist.
pub(crate) fn remove_dir(path: &Path) -> Result<(), Error> {
    match fs::remove_dir_all(path) {
        Ok(()) => sync_parent(path),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        Err(error) => Err(describe("removing the directory", path)(error)),
    }
}

/// The content of a file. `None` if it does not exist.
pub(crate) fn read(path: &Path) -> Result<Option<Vec<u8>>, Error> {
    match fs::read(path) {
        Ok(bytes) => Ok(Some(bytes)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(describe("reading", path)(error)),
    }
}

/// The names in a directory, sorted. Empty if it does not exist.
pub(crate) fn list(path: &Path) -> Result<Vec<String>, Error> {
    let entries = match fs::read_dir(path) {
        Ok(entries) => entries,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        Err(error) => return Err(describe("listing", path)(error)),
    };
    let mut names = Vec::new();
    for entry in entries {
        let entry = entry.map_err(describe("listing", path))?;
        if let Ok(name) = entry.file_name().into_string() {
            names.push(name);
        }
    }
    names.sort();
    Ok(names)
}
