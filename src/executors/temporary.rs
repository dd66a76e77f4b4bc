//! Temporary directories for the programs that run for this peer. A peer that is killed can't delete its own, so the next one
//! on this machine does it.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{fs, io};

use rustix::io::Errno;
use rustix::process::{Pid, geteuid, getpid, test_kill_process};
use tracing::warn;

const PREFIX: &str = "rscaler-";

/// A directory that is deleted in the background when this is dropped.
pub(super) struct Directory {
    path: PathBuf,
    /// This lock shows a peer in another container that the directory is in use. That peer can't check this process's id.
    _lock: fs::File,
}

impl Directory {
    pub(super) fn path(&self) -> &Path {
        &self.path
    }
}

impl Drop for Directory {
    fn drop(&mut self) {
        let path = self.path.clone();
        let span = tracing::Span::current();
        if let Err(error) = std::thread::Builder::new().spawn(move || span.in_scope(|| delete(&path))) {
            warn!(directory = %self.path.display(), %error, "a temporary directory stays until the next start");
        }
    }
}

/// Creates a directory whose name has the id of this process.
pub(super) fn create() -> io::Result<Directory> {
    let prefix = format!("{PREFIX}{}-", std::process::id());
    let directory = tempfile::Builder::new().prefix(&prefix).tempdir()?;
    let lock = fs::File::open(directory.path())?;
    // Some file systems have no locks. There, only the process id in the name protects the directory.
    let _ = lock.try_lock();
    Ok(Directory { path: directory.keep(), _lock: lock })
}

/// Deletes everything in a directory. Returns whether that worked.
pub(super) fn clear(directory: &Path) -> bool {
    run(Command::new("find").arg(directory).args(["-mindepth", "1", "-delete"]))
}

/// Deletes what a script has left. The standard library does that recursively, so a deep tree would overflow this peer's stack.
pub(super) fn delete(directory: &Path) {
    if remove_tree(directory) {
        return;
    }
    // The script may have made a directory read-only, or was still writing when it was killed.
    if !geteuid().is_root() && !directory.is_symlink() {
        run(Command::new("chmod").args(["-R", "--", "u+rwX"]).arg(directory));
    }
    if !remove_tree(directory) {
        warn!(directory = %directory.display(), "a temporary directory could not be deleted");
    }
}

fn remove_tree(directory: &Path) -> bool {
    run(Command::new("rm").args(["-rf", "--"]).arg(directory))
}

fn run(command: &mut Command) -> bool {
    command.stdin(Stdio::null()).stderr(Stdio::null()).status().is_ok_and(|status| status.success())
}

/// Deletes the directories of peers that have ended. Call it before the first task runs:
/// in a container, this peer may have the same process id as the one before it.
pub fn delete_abandoned() {
    let entries = fs::read_dir(tempfile::env::temp_dir()).into_iter().flatten().flatten();
    let abandoned = entries.filter(|entry| is_abandoned(&entry.file_name())).map(|entry| entry.path());
    abandoned.filter(|directory| !is_locked(directory)).for_each(|directory| delete(&directory));
}

fn is_locked(directory: &Path) -> bool {
    directory.is_dir() && fs::File::open(directory).is_ok_and(is_held)
}

fn is_held(file: fs::File) -> bool {
    matches!(file.try_lock(), Err(fs::TryLockError::WouldBlock))
}

fn is_abandoned(name: &OsStr) -> bool {
    owner(name).is_some_and(|owner| owner == getpid() || test_kill_process(owner) == Err(Errno::SRCH))
}

/// The process whose id is in the name of a temporary directory.
fn owner(name: &OsStr) -> Option<Pid> {
    let (id, _) = name.to_str()?.strip_prefix(PREFIX)?.split_once('-')?;
    Pid::from_raw(id.parse().ok()?)
}

#[cfg(test)]
mod tests {
    use rustix::fs::{Mode, OFlags, fchmod, mkdirat, openat};

    use super::*;

    #[test]
    #[ignore = "slow"]
    fn a_tree_is_deleted_however_deep_and_protected_it_is() -> io::Result<()> {
        let directory = create()?;
        let mut deepest = fs::File::open(directory.path())?;
        for _ in 0..19_000 {
            mkdirat(&deepest, "d", Mode::RWXU)?;
            fchmod(&deepest, Mode::RUSR | Mode::XUSR)?;
            deepest = openat(&deepest, "d", OFlags::RDONLY, Mode::empty())?.into();
        }
        drop(deepest);
        delete(directory.path());
        assert!(!directory.path().exists());
        Ok(())
    }

    #[test]
    fn only_directories_of_peers_that_have_ended_are_abandoned() {
        let of = |id: u32| format!("rscaler-{id}-abc");
        let cases = [
            (of(std::process::id()), true),
            (of(std::os::unix::process::parent_id()), false),
            // Above the largest id on Linux.
            (of(1 << 30), true),
            ("rscaler-edit-abc".to_string(), false),
            ("rscaler-abc".to_string(), false),
            ("other-1073741824-abc".to_string(), false),
        ];
        for (name, expected) in cases {
            assert_eq!(is_abandoned(OsStr::new(&name)), expected, "{name}");
        }
    }

    #[test]
    fn a_directory_is_locked_as_long_as_it_is_used() -> io::Result<()> {
        assert!(is_locked(create()?.path()));
        assert!(!is_locked(tempfile::tempdir()?.path()));
        Ok(())
    }
}
