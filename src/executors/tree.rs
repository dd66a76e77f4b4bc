//! The files of a script on this peer's disk: unpacks a project, and makes the copies that scripts work in.

use std::collections::BTreeMap;
use std::fs::{self, File, Permissions};
use std::io::{self, Read};
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::SystemTime;

use rscaler_archive::{Entry, EntryKind};

use rscaler_sandbox::User;
use rscaler_sandbox::python::create_readable;

/// The permissions that the project stores for its paths. Only those that differ from the permissions on disk after unpacking are listed.
pub(super) type Modes = BTreeMap<PathBuf, u32>;

/// A script's own copy of its files, which it can change.
#[derive(Clone, Debug)]
pub(super) struct Tree {
    pub root: PathBuf,
    /// The working directory in which the tool starts.
    pub directory: PathBuf,
    pub script: PathBuf,
}

/// Unpacks a version of a project into an empty directory. Every user can read the files, because scripts have other users.
///
/// # Errors
/// The disk is full.
pub(super) fn unpack(pieces: &[Arc<[u8]>], root: &Path, modified: SystemTime) -> io::Result<Modes> {
    let mut modes = Modes::new();
    let entries = rscaler_archive::read(pieces, |entry, content| {
        write_entry(root, entry, content, modified, &mut modes)
    })?;
    for Entry { path, kind, .. } in entries {
        match kind {
            EntryKind::Link(target) => symlink(target, root.join(path))?,
            EntryKind::Directory | EntryKind::File(_) => {}
        }
    }
    Ok(modes)
}

/// Creates a directory or a file, and notes its mode in `modes` if that differs from the one on disk. Links are left to the caller.
fn write_entry(
    root: &Path,
    entry: &Entry,
    content: &mut dyn Read,
    modified: SystemTime,
    modes: &mut Modes,
) -> io::Result<()> {
    let Entry { path, mode, kind } = entry;
    let target = root.join(path);
    create_readable(if *kind == EntryKind::Directory { &target } else { target.parent().unwrap_or(root) })?;
    let readable = if *kind == EntryKind::Directory || mode & 0o100 != 0 { 0o755 } else { 0o644 };
    if let EntryKind::File(_) = kind {
        let mut file = File::create_new(&target)?;
        io::copy(content, &mut file)?;
        file.set_permissions(Permissions::from_mode(readable))?;
        file.set_modified(modified)?;
    }
    if *mode != readable {
        modes.insert(path.clone(), *mode);
    }
    Ok(())
}

/// Copies a directory, with the times of its files. No script may be able to write to either of the two.
///
/// # Errors
/// The disk is full.
pub(super) fn copy(from: &Path, to: &Path, modes: &Modes, user: User) -> io::Result<()> {
    let mut directories = vec![PathBuf::new()];
    while let Some(directory) = directories.pop() {
        let original = from.join(&directory);
        let new = to.join(&directory);
        fs::create_dir(&new)?;
        for entry in fs::read_dir(&original)? {
            let entry = entry?;
            let path = directory.join(entry.file_name());
            let known = entry.metadata()?;
            let target = to.join(&path);
            if known.is_dir() {
                directories.push(path);
                continue;
            } else if known.is_symlink() {
                symlink(fs::read_link(entry.path())?, &target)?;
            } else {
                let mut file = File::create_new(&target)?;
                io::copy(&mut File::open(entry.path())?, &mut file)?;
                file.set_modified(known.modified()?)?;
                file.set_permissions(
                    modes.get(&path).map_or(known.permissions(), |mode| Permissions::from_mode(*mode)),
                )?;
            }
            user.give(&target)?;
        }
        fs::set_permissions(
            &new,
            Permissions::from_mode(modes.get(&directory).map_or(0o755, |mode| mode | 0o700)),
        )?;
        user.give(&new)?;
    }
    Ok(())
}
