//! Keeps the files that a script has left in its directory, such as those that it fetched from its node.

use std::fs::File;
use std::io::Read;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use rscaler_model::TaskFile;
use rustix::fs::{Mode, OFlags, openat};

use super::Work;

/// How many of the files that are not kept are named in the output.
const NAMED_MAX: usize = 5;
/// The search stops after this many files and directories.
const VISITED_MAX: usize = 100_000;

/// Keeps the files below the directory `below` of `root` with the task. `root` itself belongs to this peer; everything below it may
/// belong to scripts, which can replace files and directories by links to files of this peer.
pub(super) async fn keep_files(root: &Path, below: &Path, work: &Work) {
    keep_files_if(root, below, work, |_| true).await;
}

/// Works like [`keep_files`], but keeps only the files that `is_wanted` accepts. `is_wanted` gets each path relative to `below`.
pub(super) async fn keep_files_if(
    root: &Path,
    below: &Path,
    work: &Work,
    is_wanted: impl Fn(&Path) -> bool + Send + 'static,
) {
    let root = root.to_path_buf();
    let below = below.to_path_buf();
    let found = tokio::task::spawn_blocking({
        let directory = root.join(&below);
        move || find(&directory).into_iter().filter(|path| is_wanted(path)).collect::<Vec<_>>()
    });
    let mut refused = Vec::new();
    let mut kept = 0;
    let mut left = TaskFile::BYTES_PER_TASK_MAX;
    for path in found.await.unwrap_or_default() {
        let name = path.display().to_string();
        let root = root.clone();
        let path = below.join(path);
        let content = match kept {
            TaskFile::PER_TASK_MAX => None,
            _ => tokio::task::spawn_blocking(move || read(&root, &path, left)).await.ok().flatten(),
        };
        let Some(content) = content else {
            refused.push(name);
            continue;
        };
        left -= content.len() as u64;
        kept += 1;
        if !work.reports.leave(TaskFile { name: name.clone(), content: content.into() }).await {
            refused.push(name);
        }
    }
    if !refused.is_empty() {
        let named = refused.iter().take(NAMED_MAX).cloned().collect::<Vec<_>>().join(", ");
        let more = match refused.len().saturating_sub(NAMED_MAX) {
            0 => String::new(),
            more => format!(" and {more} more"),
        };
        work.output.note(&format!(
            "files that are not kept: {named}{more}. A task keeps {} files of up to {} MiB, {} MiB in all",
            TaskFile::PER_TASK_MAX,
            TaskFile::BYTES_MAX >> 20,
            TaskFile::BYTES_PER_TASK_MAX >> 20
        ));
    }
}

/// The paths of the files below a directory, without links.
fn find(directory: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    let mut visited = 0;
    // The directory itself may have been replaced by a link.
    let is_real = std::fs::symlink_metadata(directory).is_ok_and(|known| known.is_dir());
    let mut directories = if is_real { vec![directory.to_path_buf()] } else { Vec::new() };
    while let Some(next) = directories.pop() {
        let mut entries: Vec<_> =
            std::fs::read_dir(&next).into_iter().flatten().flatten().take(VISITED_MAX).collect();
        entries.sort_by_key(std::fs::DirEntry::file_name);
        for entry in entries {
            visited += 1;
            if visited > VISITED_MAX {
                return found;
            }
            let (path, Ok(known)) = (entry.path(), entry.metadata()) else { continue };
            if known.is_dir() {
                directories.push(path);
            } else if known.is_file() {
                found.push(path.strip_prefix(directory).unwrap_or(&path).to_path_buf());
            }
        }
    }
    found
}

/// Reads a file of at most `left` bytes. Follows no link below `root`, neither to the file nor to a directory above it.
fn read(root: &Path, path: &Path, left: u64) -> Option<Vec<u8>> {
    let flags = OFlags::RDONLY | OFlags::NONBLOCK | OFlags::NOFOLLOW | OFlags::CLOEXEC;
    let mut file = File::open(root).ok()?;
    for part in path {
        file = File::from(openat(&file, part, flags, Mode::empty()).ok()?);
    }
    let known = file.metadata().ok()?;
    let most = left.min(TaskFile::BYTES_MAX as u64);
    // Refuse files with several hard links, because such a link may lead to one of this peer's own files.
    if !known.is_file() || known.nlink() != 1 || known.len() > most {
        return None;
    }
    let mut content = Vec::new();
    file.take(most).read_to_end(&mut content).ok()?;
    Some(content)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn files_are_read_but_nothing_through_links() {
        let own = tempfile::tempdir().unwrap();
        let secret = tempfile::tempdir().unwrap();
        std::fs::write(secret.path().join("key"), "secret").unwrap();
        let at = |name: &str| own.path().join("work").join(name);
        std::fs::create_dir_all(at("web01/log")).unwrap();
        std::fs::write(at("web01/log/.env"), "text").unwrap();
        std::fs::write(at("a"), "x").unwrap();
        symlink(secret.path().join("key"), at("b")).unwrap();
        symlink(secret.path(), at("directory")).unwrap();
        std::fs::hard_link(at("a"), at("c")).unwrap();
        assert_eq!(find(&own.path().join("work")), ["a", "c", "web01/log/.env"].map(Path::new));
        symlink(secret.path(), own.path().join("fetched")).unwrap();
        assert_eq!(find(&own.path().join("fetched")), Vec::<PathBuf>::new());

        let read = |name: &str| read(own.path(), Path::new(name), 100);
        assert_eq!(read("work/web01/log/.env").unwrap(), b"text");
        for link in ["work/b", "work/directory/key", "fetched/key", "work/a", "work/missing"] {
            assert_eq!(read(link), None, "{link}");
        }
    }
}
