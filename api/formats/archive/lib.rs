//! Reads the archive of a project's version. A peer reads it before it accepts the version, and again whenever it unpacks it, so
//! both follow the same rules.

pub mod pack;

use std::cell::Cell;
use std::collections::BTreeMap;
use std::io::{self, Cursor, Read};
use std::path::{Component, Path, PathBuf};
use std::sync::Arc;

use flate2::read::MultiGzDecoder;
use tar::{Archive, EntryType};

/// The files of a version may have at most this many bytes in total.
pub const BYTES_MAX: u64 = 512 << 20;
/// How many files, directories and links a version may have.
pub const ENTRIES_MAX: usize = 50_000;
/// A path, and the target of a link, may each have at most this many bytes.
const PATH_BYTES_MAX: usize = 1024;
/// The headers of one entry may have at most this many bytes, because they are read into memory.
const HEADER_BYTES_MAX: u64 = 64 << 10;
/// A path may lead through at most this many symbolic links, as on Linux.
const LINKS_IN_A_ROW_MAX: usize = 40;

/// A file, a directory or a symbolic link of a project.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Entry {
    /// The path is relative to the project's root, and contains no `.` or `..`.
    pub path: PathBuf,
    /// The permissions, at most `0o777`.
    pub mode: u32,
    pub kind: EntryKind,
}

impl Entry {
    /// Returns whether the entry counts as a file of the project. Directories and everything in `.git` do not count.
    pub fn is_counted(&self) -> bool {
        self.kind != EntryKind::Directory && !self.path.iter().any(|part| part == ".git")
    }
}

/// The file type of an [`Entry`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum EntryKind {
    /// A file of this many bytes.
    File(u64),
    /// A directory.
    Directory,
    /// A symbolic link with this target.
    Link(PathBuf),
}

/// Reads an archive, and returns its entries in their order. `visit` is called with each, and with its content.
///
/// Only the result says that the archive is valid. So `visit` must not create links: a later entry could be written through one.
///
/// # Errors
/// The archive is damaged or exceeds a limit, something in it leads outside, or `visit` has failed.
pub fn read(
    pieces: &[Arc<[u8]>],
    mut visit: impl FnMut(&Entry, &mut dyn Read) -> io::Result<()>,
) -> io::Result<Vec<Entry>> {
    let allowance = Cell::new(HEADER_BYTES_MAX);
    let joined = PiecesReader { pieces, current: Cursor::new(&[]) };
    let mut archive =
        Archive::new(LimitedReader { from: MultiGzDecoder::new(joined), allowance: &allowance });
    let mut entries = Vec::new();
    let mut bytes = 0_u64;
    for (count, stored) in archive.entries()?.enumerate() {
        let mut stored = stored?;
        bytes = bytes.saturating_add(stored.size());
        check_size(count + 1, bytes)?;
        allowance.set(stored.size() + HEADER_BYTES_MAX);
        if let Some(entry) = describe(&stored)? {
            visit(&entry, &mut stored)?;
            entries.push(entry);
        }
        io::copy(&mut stored, &mut io::sink())?;
        allowance.set(HEADER_BYTES_MAX);
    }
    check_paths(&entries)?;
    if let Some(Entry { path, kind: EntryKind::Link(target), .. }) = links_to_outside(&entries).first() {
        return Err(refused(format!(
            "{} links to {}, which is outside of the project",
            path.display(),
            target.display()
        )));
    }
    Ok(entries)
}

/// How many of the entries [are counted](Entry::is_counted), and their size in bytes.
pub fn totals(entries: &[Entry]) -> (u32, u64) {
    let mut count = 0;
    let mut total_bytes = 0;
    for entry in entries.iter().filter(|entry| entry.is_counted()) {
        count += 1;
        if let EntryKind::File(bytes) = entry.kind {
            total_bytes += bytes;
        }
    }
    (count, total_bytes)
}

/// Checks the number of entries and the size of their files.
///
/// # Errors
/// The number or the size exceeds the limit for a project.
pub fn check_size(entries: usize, bytes: u64) -> io::Result<()> {
    if entries > ENTRIES_MAX {
        return Err(refused(format!("a project has at most {ENTRIES_MAX} files and directories")));
    }
    if bytes > BYTES_MAX {
        return Err(refused(format!("the files of a project take at most {} MiB", BYTES_MAX >> 20)));
    }
    Ok(())
}

/// Checks a tar entry and converts it. Returns `None` for the root directory and for global headers, which are not part of the tree.
fn describe(stored: &tar::Entry<'_, impl Read>) -> io::Result<Option<Entry>> {
    let path: PathBuf = stored.path()?.components().filter(|part| *part != Component::CurDir).collect();
    let target = stored.link_name()?.unwrap_or_default().into_owned();
    if path.as_os_str().len().max(target.as_os_str().len()) > PATH_BYTES_MAX {
        return Err(refused(format!("a path in a project takes at most {PATH_BYTES_MAX} bytes")));
    }
    if !path.components().all(|part| matches!(part, Component::Normal(_))) {
        return Err(refused(format!("{} is outside of the project", path.display())));
    }
    let is_root = path.as_os_str().is_empty();
    let kind = match stored.header().entry_type() {
        EntryType::XGlobalHeader => return Ok(None),
        EntryType::Directory if is_root => return Ok(None),
        EntryType::Directory => EntryKind::Directory,
        EntryType::Regular if !is_root => EntryKind::File(stored.size()),
        EntryType::Symlink if !is_root => EntryKind::Link(target),
        _ => {
            return Err(refused(format!(
                "`{}` is neither a file, a directory nor a symbolic link",
                path.display()
            )));
        }
    };
    Ok(Some(Entry { path, mode: stored.header().mode()? & 0o777, kind }))
}

fn check_paths(entries: &[Entry]) -> io::Result<()> {
    let mut kinds = BTreeMap::new();
    if let Some(twice) = entries.iter().find(|entry| kinds.insert(&*entry.path, &entry.kind).is_some()) {
        return Err(refused(format!("it has {} twice", twice.path.display())));
    }
    // Paths are sorted by their components, so the entries below a path come directly after that path.
    let pairs = kinds.iter().zip(kinds.keys().skip(1));
    for ((path, kind), next) in pairs {
        if **kind != EntryKind::Directory && next.starts_with(path) {
            return Err(refused(format!(
                "it has {}, but {} is not a directory",
                next.display(),
                path.display()
            )));
        }
    }
    Ok(())
}

/// Returns the links that lead out of the tree, directly or through other links. A link to a missing path inside the tree does not
/// count.
pub fn links_to_outside(entries: &[Entry]) -> Vec<&Entry> {
    let links = entries.iter().filter_map(|entry| match &entry.kind {
        EntryKind::Link(target) => Some((&*entry.path, &**target)),
        _ => None,
    });
    let links: BTreeMap<&Path, &Path> = links.collect();
    entries
        .iter()
        .filter(|entry| links.contains_key(&*entry.path) && leads_outside(&entry.path, &links))
        .collect()
}

/// Resolves `link` as the kernel would, and returns whether it leaves the tree on the way. `links` maps each link to its target.
fn leads_outside(link: &Path, links: &BTreeMap<&Path, &Path>) -> bool {
    let mut at = PathBuf::new();
    let mut followed = 0;
    let mut rest: Vec<Component<'_>> = link.components().rev().collect();
    while let Some(part) = rest.pop() {
        match part {
            Component::CurDir => {}
            Component::ParentDir if at.pop() => {}
            Component::Normal(name) => at.push(name),
            _ => return true,
        }
        if let Some(target) = links.get(&*at) {
            followed += 1;
            if followed > LINKS_IN_A_ROW_MAX {
                // The kernel also stops after this many links, so the path can't lead outside.
                return false;
            }
            at.pop();
            rest.extend(target.components().rev());
        }
    }
    false
}

fn refused(why: String) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, why)
}

/// Reads the pieces one after the other, as one stream.
struct PiecesReader<'a> {
    pieces: &'a [Arc<[u8]>],
    current: Cursor<&'a [u8]>,
}

impl Read for PiecesReader<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            match (self.current.read(buffer)?, self.pieces) {
                (0, [next, rest @ ..]) if !buffer.is_empty() => {
                    (self.current, self.pieces) = (Cursor::new(&next[..]), rest)
                }
                (count, _) => return Ok(count),
            }
        }
    }
}

/// Fails when more is read than `allowance` says.
struct LimitedReader<'a, R> {
    from: R,
    allowance: &'a Cell<u64>,
}

impl<R: Read> Read for LimitedReader<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.from.read(buffer)?;
        let left = self.allowance.get().checked_sub(count as u64);
        self.allowance.set(left.ok_or_else(|| refused("the description of a file is too long".to_string()))?);
        Ok(count)
    }
}

#[cfg(test)]
mod tests {
    use flate2::Compression;
    use flate2::write::GzEncoder;

    use super::*;

    /// The entries are `path`, `path/` or `path -> target`.
    fn read_all(entries: &[&str]) -> Result<usize, String> {
        let mut archive = tar::Builder::new(GzEncoder::new(Vec::new(), Compression::fast()));
        for entry in entries {
            let mut header = tar::Header::new_gnu();
            let (path, target) = entry.split_once(" -> ").unwrap_or((entry, ""));
            header.as_mut_bytes()[..path.len()].copy_from_slice(path.as_bytes());
            header.set_link_name_literal(target).unwrap();
            header.set_entry_type(match (target, path.ends_with('/')) {
                ("", true) => EntryType::Directory,
                ("", false) => EntryType::Regular,
                _ => EntryType::Symlink,
            });
            header.set_mode(0o644);
            header.set_size(0);
            header.set_cksum();
            archive.append(&header, io::empty()).unwrap();
        }
        let packed = archive.into_inner().unwrap().finish().unwrap();
        let pieces: Vec<Arc<[u8]>> = packed.chunks(7).map(Arc::from).collect();
        read(&pieces, |_, _| Ok(())).map(|entries| entries.len()).map_err(|error| error.to_string())
    }

    #[test]
    fn links_may_lead_anywhere_inside_and_nothing_may_lead_outside() {
        assert_eq!(
            read_all(&["./", "./a/", "a/up -> ../b", "b", "gone -> a/missing", "loop -> loop"]),
            Ok(5)
        );
        for (entries, why) in [
            (&["../a"][..], "outside"),
            (&["/a"], "outside"),
            (&["a -> /tmp"], "a links to /tmp"),
            (&["a/b -> ../../c"], "a/b links to"),
            (&["here -> .", "up -> here/.."], "up links to"),
            (&["a -> b", "a.txt", "a/c"], "a is not a directory"),
            (&["a", "a -> b"], "twice"),
        ] {
            let error = read_all(entries).unwrap_err();
            assert!(error.contains(why), "{entries:?}: {error}");
        }
    }
}
