//! Replaces files so that a crash never leaves a partial one, readable only by their owner.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

/// Replaces a file, with mode 0600. After a crash the file has either its old or its new content, never a part of it.
/// Once this function has returned, the new content survives a power failure.
///
/// # Errors
/// I/O errors. The file then has its old or its new content.
pub fn write(path: &Path, bytes: &[u8]) -> io::Result<()> {
    // Names of objects have no upper-case letters, so `NAME.PARTIAL` can't be the file of another object.
    let partial = path.with_added_extension("PARTIAL");
    // A file that is already there would keep its mode. If it can't be removed, creating the new one fails.
    let _ = fs::remove_file(&partial);
    let mut file = OpenOptions::new().create_new(true).write(true).mode(0o600).open(&partial)?;
    file.write_all(bytes)?;
    file.sync_all()?;
    rename(&partial, path)
}

/// Gives a synced file its final name in the same directory. Once this function has returned, the name survives a power
/// failure.
///
/// # Errors
/// I/O errors. The file then has one of the two names.
pub fn rename(partial: &Path, path: &Path) -> io::Result<()> {
    fs::rename(partial, path)?;
    let directory = path.parent().filter(|parent| !parent.as_os_str().is_empty());
    File::open(directory.unwrap_or(Path::new(".")))?.sync_all()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn a_file_is_replaced_and_stays_private() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("web01.example");
        for content in ["a longer first one", "second"] {
            let left = path.with_added_extension("PARTIAL");
            fs::write(&left, "left by a crash").unwrap();
            fs::set_permissions(&left, fs::Permissions::from_mode(0o644)).unwrap();
            write(&path, content.as_bytes()).unwrap();
            assert_eq!(fs::read_to_string(&path).unwrap(), content);
        }
        assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 1, "nothing is left beside it");
    }
}
