//! A script that is a Python package in an archive, like the directory `fabfile/` of a project.

use std::path::{Path, PathBuf};

use crate::archive;

/// The path that Fabric loads. If `script` is an archive, it is unpacked into a directory next to it.
///
/// # Errors
/// The archive can't be unpacked, or has no package.
pub(super) async fn unpacked(script: &Path) -> Result<PathBuf, String> {
    let script = script.to_path_buf();
    tokio::task::spawn_blocking(move || unpack(&script)).await.map_err(|error| error.to_string())?
}

fn unpack(script: &Path) -> Result<PathBuf, String> {
    let file = script.file_name().unwrap_or_default().to_string_lossy();
    let Some(name) = archive::directory_name(&file) else { return Ok(script.to_path_buf()) };
    if name.contains('.') {
        return Err(format!("rename {file}: Python can't import `{name}`, because it has a dot"));
    }
    let package = script.with_file_name(name);
    std::fs::read(script)
        .and_then(|content| archive::unpack(&content, &package))
        .map_err(|error| format!("{file} can't be unpacked: {error}"))?;
    if !package.join("__init__.py").is_file() {
        return Err(format!("{file} is not a Python package: it has no `{name}/__init__.py`"));
    }
    Ok(package)
}
