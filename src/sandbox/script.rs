//! The peer's side of a confined script: finds out what this machine allows, and starts the script.

use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::fs::DirBuilderExt;
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::sync::{LazyLock, OnceLock};

use rustix::process::geteuid;
use tokio::process::{Child, Command};
use tracing::warn;

use super::{Confinement, Limits, SELF, SYSTEM};

/// The variable that keeps jemalloc from starting a thread. A process with threads can't create a user namespace.
pub(super) const ONE_THREAD: (&str, &str) = ("_RJEM_MALLOC_CONF", "background_thread:false");
/// The user and group id of `nobody` on every Linux.
const NOBODY: u32 = 65534;
/// The first user id of scripts. Neither accounts nor containers get ids of this range: <https://systemd.io/UIDS-GIDS>.
const FIRST_USER: u32 = 0x7000_0000;

/// The best level that works on this machine, and why the next better one does not.
static BEST: LazyLock<(Level, String)> = LazyLock::new(|| {
    let Some(why) = Level::Namespaces.why_unavailable() else { return (Level::Namespaces, String::new()) };
    match Level::Landlock.why_unavailable() {
        None => (Level::Landlock, why),
        Some(why) => (Level::Partial, why),
    }
});

/// What the settings of the peer say about scripts.
static SETTINGS: OnceLock<Settings> = OnceLock::new();

struct Settings {
    limits: Limits,
    allow_unconfined: bool,
    is_exposed: bool,
}

/// Applies the peer's settings to all scripts of this process.
pub fn configure(data_dir: &Path, allow_unconfined: bool, limits: Limits) {
    SETTINGS.get_or_init(|| Settings { limits, allow_unconfined, is_exposed: is_exposed(data_dir) });
    if let Err(error) = tempfile::tempdir() {
        match other_temporary_directory(data_dir) {
            Ok(directory) => {
                warn!(%error, directory = %directory.display(), "the temporary directory can't be written, so this peer uses another");
                // An error is ignored. It only occurs if this function was called before.
                let _ = tempfile::env::override_temp_dir(&directory);
            }
            Err(_) => warn!(%error, "the temporary directory can't be written: set TMPDIR"),
        }
    }
}

/// A directory for temporary files on a machine whose root is read-only, as in many containers.
fn other_temporary_directory(data_dir: &Path) -> io::Result<PathBuf> {
    // The scripts of root have other users, which can't enter the data directory.
    let directory =
        if geteuid().is_root() { "/dev/shm".into() } else { std::path::absolute(data_dir.join("tmp"))? };
    std::fs::DirBuilder::new().recursive(true).mode(0o700).create(&directory)?;
    tempfile::tempdir_in(&directory)?;
    Ok(directory)
}

/// Works like [`may_run_scripts`], but uses the peer's stored settings and logs no warnings.
pub fn is_allowed() -> bool {
    SETTINGS
        .get()
        .is_some_and(|settings| settings.allow_unconfined || !settings.is_exposed && BEST.0 != Level::Partial)
}

/// How well a script is confined. If a part of its level fails, the script does not start.
#[derive(Clone, Copy, PartialEq, Eq, Debug, clap::ValueEnum)]
#[value(rename_all = "verbatim")]
pub enum Level {
    /// Like `Landlock`, with its own mounts, processes and IPC. If the peer is root, also with its own user
    Namespaces,
    /// Landlock and seccomp, no capabilities, and not root
    Landlock,
    /// As much of `Landlock` as works, which may be nothing
    Partial,
}

impl Level {
    fn command(self, confinement: &Confinement, program: &Path) -> std::process::Command {
        let mut command = confinement.runner(SELF.as_ref());
        let limits = SETTINGS.get().map_or_else(Limits::default, |settings| settings.limits);
        command.args(limits.memory.map(|bytes| format!("--memory={bytes}")));
        command.args(limits.disk.map(|bytes| format!("--disk={bytes}")));
        // `TMPDIR` is passed on, because the supervisor may have to create the script's home there.
        command.env("TMPDIR", tempfile::env::temp_dir());
        command.arg(format!("--level={self:?}")).arg("--").arg(program).env(ONE_THREAD.0, ONE_THREAD.1);
        // A signal to the peer's group, such as Ctrl-C, must not end the supervisor before the script.
        command.process_group(0);
        command
    }

    /// Runs an empty script at this level. Returns why that fails, or `None` if the level works on this machine.
    fn why_unavailable(self) -> Option<String> {
        let confinement = Confinement { offline: true, ..Confinement::default() };
        let ended = self.command(&confinement, "/bin/sh".as_ref()).args(["-c", ":"]).output();
        match ended {
            Ok(ended) if ended.status.success() => None,
            Ok(ended) => Some(String::from_utf8_lossy(&ended.stderr).trim().to_string()),
            Err(error) => Some(error.to_string()),
        }
    }
}

/// Whether this peer takes tasks with scripts. Logs what their confinement lacks on this machine, so call it once.
pub fn may_run_scripts(data_dir: &Path, allow_unconfined: bool) -> bool {
    if is_exposed(data_dir) {
        warn!(data_dir = %data_dir.display(), "scripts could read the data directory among the system's files: move it, for example to /var/lib/rscaler. \
            Until then this peer takes Fabric and Ansible tasks only with `allow_unconfined`");
        return allow_unconfined;
    }
    let (level, why) = &*BEST;
    match level {
        Level::Namespaces => {}
        Level::Landlock => {
            warn!(%why, "scripts get no namespaces here: they share a user, and see other processes")
        }
        Level::Partial if allow_unconfined => {
            warn!(%why, "scripts run unconfined, as `allow_unconfined` says: they may read this peer's keys")
        }
        Level::Partial => {
            warn!(%why, "scripts can't be confined: this peer takes no Fabric or Ansible tasks unless you set `allow_unconfined`");
            return false;
        }
    }
    true
}

/// The best level that works on this machine, and why the next better one does not.
pub fn best_level() -> (Level, &'static str) {
    (BEST.0, &BEST.1)
}

/// Whether scripts could read the data directory. Unless the peer is root they have its user, so permissions don't protect it.
pub fn is_exposed(data_dir: &Path) -> bool {
    !geteuid().is_root() && is_visible(data_dir)
}

/// Whether a directory, which may not exist yet, is below one that every script can read.
fn is_visible(directory: &Path) -> bool {
    let directory = std::path::absolute(directory).unwrap_or_default();
    let real = directory.ancestors().find_map(|path| path.canonicalize().ok()).unwrap_or_default();
    SYSTEM
        .iter()
        .filter_map(|system| Path::new(system).canonicalize().ok())
        .any(|system| real.starts_with(system))
}

/// The user of a confined program. It is the peer's own unless the peer is root.
#[derive(Clone, Copy, Debug)]
pub struct User(Option<u32>);

impl User {
    pub(super) fn nobody() -> User {
        User(geteuid().is_root().then_some(NOBODY))
    }

    /// The process id of the `supervisor` makes the user unique while the script runs, even among several peers. Without its own
    /// mounts, a script is `nobody`, because OpenSSH refuses a user that is not in `/etc/passwd`.
    pub(super) fn of_script(level: Level, supervisor: u32) -> User {
        match level {
            Level::Namespaces => User(geteuid().is_root().then_some(FIRST_USER + supervisor)),
            Level::Landlock | Level::Partial => User::nobody(),
        }
    }

    /// The id of the user and of its group, if it is not the peer's user.
    pub(super) fn id(self) -> Option<u32> {
        self.0
    }

    /// Makes a file or directory belong to this user. Scripts must not be able to replace it by a link.
    ///
    /// # Errors
    /// The owner can't be changed.
    pub fn give(self, path: &Path) -> io::Result<()> {
        let given = std::os::unix::fs::lchown(path, self.0, self.0);
        // There may be no other user than root. Then the script stays root, too.
        if BEST.0 == Level::Partial { Ok(()) } else { given }
    }
}

/// A program of a task, confined at the best [`Level`] that this machine allows.
pub struct Script {
    /// The caller adds arguments, variables and pipes for the output.
    pub command: Command,
}

impl Script {
    /// Prepares a script, but does not start it yet.
    pub fn new(confinement: &Confinement, program: &Path) -> Script {
        Script { command: BEST.0.command(confinement, program).into() }
    }

    /// Starts the script.
    ///
    /// # Errors
    /// No process can be started. If the confinement fails, the process says why and exits with 126.
    pub fn start(mut self) -> io::Result<Process> {
        // The input is a socket and not a pipe, because the script could open the other end of a pipe through `/proc`, and keep it open.
        let (input, theirs) = UnixStream::pair()?;
        input.set_nonblocking(true)?;
        let supervisor = self.command.stdin(OwnedFd::from(theirs)).spawn()?;
        let id = supervisor.id().expect("nobody has waited for it yet");
        Ok(Process {
            supervisor,
            input: tokio::net::UnixStream::from_std(input)?,
            user: User::of_script(BEST.0, id),
        })
    }
}

/// A script that runs in its sandbox.
pub struct Process {
    /// Has the output of the script, and ends after all its processes. Don't kill it: drop `input`.
    pub supervisor: Child,
    /// The script's standard input. If it is dropped, or the peer dies, all processes of the script are killed.
    pub input: tokio::net::UnixStream,
    /// The user that the script runs as.
    pub user: User,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_data_directory_among_the_system_files_is_noticed_even_behind_a_link() -> io::Result<()> {
        let own = tempfile::tempdir()?;
        std::os::unix::fs::symlink("/usr/share", own.path().join("link"))?;
        assert!(is_visible("/usr/local/var/rscaler".as_ref()));
        assert!(is_visible(&own.path().join("link/new")));
        assert!(!is_visible(&own.path().join("new")));
        Ok(())
    }
}
