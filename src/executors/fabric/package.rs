//! A script that is a Python package in an archive, like the directory `fabfile/` of a project.

use std::io;
use std::path::{Path, PathBuf};

use tokio::task::JoinError;

use crate::archive;

/// Why an archive can't be used as a script.
#[derive(Debug, thiserror::Error)]
pub(super) enum PackageError {
    #[error("rename {file}: Python can't import `{name}`, because it has a dot")]
    DotInName { file: String, name: String },
    #[error("{file} can't be unpacked: {error}")]
    Unpack { file: String, error: io::Error },
    #[error("{file} is not a Python package: it has no `{name}/__init__.py`")]
    NoPackage { file: String, name: String },
    #[error(transparent)]
    Join(#[from] JoinError),
}

/// The path that Fabric loads. If `script` is an archive, it is unpacked into a directory next to it.
///
/// # Errors
/// The archive can't be unpacked, or has no package.
pub(super) async fn unpacked(script: &Path) -> Result<PathBuf, PackageError> {
    let script = script.to_path_buf();
    tokio::task::spawn_blocking(move || unpack(&script)).await?
}

fn unpack(script: &Path) -> Result<PathBuf, PackageError> {
    let file = script.file_name().unwrap_or_default().to_string_lossy();
    let Some(name) = archive::directory_name(&file) else { return Ok(script.to_path_buf()) };
    if name.contains('.') {
        return Err(PackageError::DotInName { file: file.to_string(), name: name.to_string() });
    }
    let package = script.with_file_name(name);
    std::fs::read(script)
        .and_then(|content| archive::unpack(&content, &package))
        .map_err(|error| PackageError::Unpack { file: file.to_string(), error })?;
    if !package.join("__init__.py").is_file() {
        return Err(PackageError::NoPackage { file: file.to_string(), name: name.to_string() });
    }
    Ok(package)
}
