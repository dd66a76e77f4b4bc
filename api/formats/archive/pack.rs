//! Packs a directory as a version of a project; `crate` reads it.
//!
//! The archive is cut between files, at places that depend only on their names, and each piece is compressed by itself. So a
//! changed file changes only the piece that it is in, and the others need not be sent or stored again.

use std::fs::{self, File};
use std::hash::Hasher;
use std::io::{self, Read, Write};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use crate::{Entry, EntryKind, check_size};
use flate2::Compression;
use flate2::write::GzEncoder;
use rscaler_model::ProjectVersion;

/// One piece holds at most this many bytes before compression.
const PIECE_BYTES: usize = 1 << 20;
/// On average, a piece ends after this many entries. Their names decide where it ends.
const ENTRIES_PER_PIECE: u64 = 64;

/// The entries below `root`, in the order of their names. Follows no link. Leaves out sockets and the like, as git does, and
/// the paths for which `is_left_out` says so.
///
/// # Errors
/// An entry can't be read, or the entries exceed the limits for a project.
pub fn list(root: &Path, mut is_left_out: impl FnMut(&Path) -> io::Result<bool>) -> io::Result<Vec<Entry>> {
    let mut entries = Vec::new();
    let mut bytes = 0;
    let mut directories = vec![PathBuf::new()];
    while let Some(directory) = directories.pop() {
        for found in fs::read_dir(root.join(&directory)).map_err(at(&root.join(&directory)))? {
            let found = found?;
            let path = directory.join(found.file_name());
            if is_left_out(&path)? {
                continue;
            }
            let known = found.metadata().map_err(at(&path))?;
            let kind = if known.is_dir() {
                directories.push(path.clone());
                EntryKind::Directory
            } else if known.is_file() {
                bytes += known.len();
                EntryKind::File(known.len())
            } else if known.is_symlink() {
                EntryKind::Link(fs::read_link(found.path())?)
            } else {
                continue;
            };
            check_size(entries.len() + 1, bytes).map_err(|error| {
                io::Error::other(format!("{error}, and this one has more, at {}", path.display()))
            })?;
            entries.push(Entry { path, mode: known.mode() & 0o777, kind });
        }
    }
    entries.sort_by(|a, b| a.path.cmp(&b.path));
    Ok(entries)
}

/// The pieces of an archive with these entries below `root`. The same files give the same pieces, whenever they were written.
///
/// # Errors
/// A file can't be read or has changed, or the archive is too large.
pub fn pack(root: &Path, entries: &[Entry]) -> io::Result<Vec<Vec<u8>>> {
    let mut archive = tar::Builder::new(Pieces::default());
    for Entry { path, mode, kind } in entries {
        let mut header = tar::Header::new_gnu();
        header.set_mode(*mode);
        header.set_uid(0);
        header.set_gid(0);
        header.set_mtime(0);
        header.set_size(0);
        let is_large = matches!(kind, EntryKind::File(bytes) if *bytes >= PIECE_BYTES as u64);
        if is_large {
            archive.get_mut().cut()?;
        }
        match kind {
            EntryKind::Directory => {
                header.set_entry_type(tar::EntryType::Directory);
                archive.append_data(&mut header, path, io::empty())?;
            }
            EntryKind::Link(target) => {
                header.set_entry_type(tar::EntryType::Symlink);
                archive.append_link(&mut header, path, target)?;
            }
            EntryKind::File(bytes) => {
                header.set_entry_type(tar::EntryType::Regular);
                header.set_size(*bytes);
                let mut file = File::open(root.join(path)).map_err(at(path))?.take(*bytes);
                archive.append_data(&mut header, path, &mut file).map_err(at(path))?;
                if file.limit() > 0 || file.get_ref().metadata()?.len() != *bytes {
                    return Err(io::Error::other(format!(
                        "{} has changed while it was read",
                        path.display()
                    )));
                }
            }
        }
        let mut name = fnv::FnvHasher::default();
        name.write(path.as_os_str().as_encoded_bytes());
        if is_large || name.finish().is_multiple_of(ENTRIES_PER_PIECE) {
            archive.get_mut().cut()?;
        }
    }
    let mut pieces = archive.into_inner()?;
    pieces.cut()?;
    Ok(pieces.done)
}

fn at(path: &Path) -> impl FnOnce(io::Error) -> io::Error + use<> {
    let path = path.display().to_string();
    move |error| match error.kind() {
        // The size limit is for the whole archive, so this error does not name the file.
        io::ErrorKind::QuotaExceeded => error,
        kind => io::Error::new(kind, format!("{path}: {error}")),
    }
}

#[derive(Default)]
struct Pieces {
    done: Vec<Vec<u8>>,
    done_bytes: usize,
    /// The next piece, not compressed yet.
    open: Vec<u8>,
}

impl Pieces {
    fn cut(&mut self) -> io::Result<()> {
        if self.open.is_empty() {
            return Ok(());
        }
        let mut piece = GzEncoder::new(Vec::new(), Compression::default());
        piece.write_all(&std::mem::take(&mut self.open))?;
        let piece = piece.finish()?;
        self.done_bytes += piece.len();
        self.done.push(piece);
        if self.done_bytes > ProjectVersion::PACKED_BYTES_MAX {
            let most = ProjectVersion::PACKED_BYTES_MAX >> 20;
            return Err(io::Error::new(
                io::ErrorKind::QuotaExceeded,
                format!("a project takes at most {most} MiB when it is compressed"),
            ));
        }
        Ok(())
    }
}

impl Write for Pieces {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.open.len() == PIECE_BYTES {
            self.cut()?;
        }
        let count = bytes.len().min(PIECE_BYTES - self.open.len());
        self.open.extend_from_slice(&bytes[..count]);
        Ok(count)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::ffi::OsStr;
    use std::os::unix::ffi::OsStrExt;
    use std::sync::Arc;

    use super::*;

    #[test]
    fn any_name_comes_back_and_a_changed_file_changes_one_piece() -> io::Result<()> {
        let own = tempfile::tempdir()?;
        let root = own.path();
        fs::create_dir_all(root.join("empty"))?;
        fs::write(root.join(OsStr::from_bytes(b".Not \xff UTF-8\n")), "odd")?;
        fs::write(root.join("long".repeat(60)), vec![7; PIECE_BYTES + 5])?;
        std::os::unix::fs::symlink("long".repeat(60), root.join("link"))?;
        (0..300).try_for_each(|number| fs::write(root.join(format!("{number}.yml")), "same"))?;
        let entries = list(root, |_| Ok(false))?;
        let before = pack(root, &entries)?;
        let shared: Vec<Arc<[u8]>> = before.iter().map(|piece| Arc::from(&piece[..])).collect();
        assert_eq!(crate::read(&shared, |_, _| Ok(()))?, entries);

        fs::write(root.join("150.yml"), "other and longer")?;
        let after = pack(root, &list(root, |_| Ok(false))?)?;
        assert!(after.len() > 4, "{}", after.len());
        assert_eq!(after.iter().filter(|piece| !before.contains(piece)).count(), 1);
        Ok(())
    }
}
