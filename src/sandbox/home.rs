//! The home and the temporary directory of a script. Only that script can use them, and they are deleted when it ends.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{fs, io};

use super::{Level, User};

/// The home of a script that has its own mounts.
pub(super) const HOME: &str = "/home/script";
/// A script with its own mounts gets these directories as empty in-memory file systems.
pub(super) const IN_MEMORY: [&str; 4] = ["/tmp", "/var/tmp", "/dev/shm", HOME];

pub(super) enum Home {
    Mounted,
    /// A script without its own mounts gets `home` and `tmp` in this directory, and finds them only through its variables.
    Below(PathBuf),
}

impl Home {
    pub(super) fn create(level: Level, user: User) -> io::Result<Home> {
        if level == Level::Namespaces {
            return Ok(Home::Mounted);
        }
        // The name contains the process id, so that the next peer that starts deletes the directory if this process was killed.
        let prefix = format!("rscaler-{}-", std::process::id());
        let directory = tempfile::Builder::new().prefix(&prefix).tempdir()?.keep();
        for path in [directory.join("home"), directory.join("tmp"), directory.clone()] {
            fs::create_dir_all(&path)?;
            fs::set_permissions(&path, std::os::unix::fs::PermissionsExt::from_mode(0o700))?;
            // An error is ignored here. Changing the user then fails too, and reports why.
            let _ = std::os::unix::fs::lchown(&path, user.id(), user.id());
        }
        Ok(Home::Below(directory))
    }

    /// The directories that the script may write to.
    pub(super) fn directories(&self) -> Vec<PathBuf> {
        match self {
            Home::Mounted => IN_MEMORY.map(PathBuf::from).into(),
            Home::Below(directory) => vec![directory.clone()],
        }
    }

    /// Returns the environment variables that point to these directories.
    pub(super) fn variables(&self) -> Vec<(&'static str, PathBuf)> {
        match self {
            Home::Mounted => {
                [("HOME", HOME), ("TMPDIR", "/tmp"), ("USER", "rscaler"), ("LOGNAME", "rscaler")]
                    .map(|(name, value)| (name, PathBuf::from(value)))
                    .into()
            }
            Home::Below(directory) => {
                vec![("HOME", directory.join("home")), ("TMPDIR", directory.join("tmp"))]
            }
        }
    }

    /// Deletes the directories. Call it when all processes of the script have ended.
    pub(super) fn delete(&self) {
        let Home::Below(directory) = self else { return };
        if !run("rm", &["-rf", "--"], directory) && run("chmod", &["-R", "--", "u+rwX"], directory) {
            run("rm", &["-rf", "--"], directory);
        }
    }
}

/// Runs a program with `path` as its last argument, and returns whether it has succeeded.
fn run(program: &str, options: &[&str], path: &Path) -> bool {
    let ended = Command::new(program).args(options).arg(path).stderr(Stdio::null()).status();
    ended.is_ok_and(|status| status.success())
}
