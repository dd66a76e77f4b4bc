//! Temporary directories for the programs that run for this peer. A peer that is killed can't delete its own, so the next one
//! on this machine does it.

use std::ffi::OsStr;
use std::{fs, io};

use rustix::io::Errno;
use rustix::process::{Pid, getpid, test_kill_process};
use tempfile::TempDir;

const PREFIX: &str = "rscaler-";

/// Creates a directory that is deleted when it is dropped. Its name has the id of this process.
pub(super) fn create() -> io::Result<TempDir> {
    tempfile::Builder::new().prefix(&format!("{PREFIX}{}-", std::process::id())).tempdir()
}

/// Deletes the directories of peers that have ended. Call it before the first task runs:
/// in a container, this peer may have the same process id as the one before it.
pub fn delete_abandoned() {
    let entries = fs::read_dir(std::env::temp_dir()).into_iter().flatten().flatten();
    for directory in entries.filter(|entry| is_abandoned(&entry.file_name())).map(|entry| entry.path()) {
        let _ = fs::remove_dir_all(directory);
    }
}

fn is_abandoned(name: &OsStr) -> bool {
    let owner = || {
        let (id, _) = name.to_str()?.strip_prefix(PREFIX)?.split_once('-')?;
        Pid::from_raw(id.parse().ok()?)
    };
    owner().is_some_and(|owner| owner == getpid() || test_kill_process(owner) == Err(Errno::SRCH))
}

#[cfg(test)]
mod tests {
    use super::*;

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
}
