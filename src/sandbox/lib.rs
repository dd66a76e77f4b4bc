//! Confines the programs that a peer runs: they can read the system's files and those that they are given, but not
//! the peer's own.
//!
//! ```text
//!  peer ----> rscaler confined --read A --write B -- PROGRAM ----> PROGRAM
//!             gives up its rights                       exec
//! ```
//!
//! On Linux, a thread can give up rights only for itself and the processes that it starts, and a peer has many threads. So the
//! peer starts this binary again, which gives up its rights and then becomes the program. The limits for a confined program:
//!
//! - files: it can read the system's files and those of its [`Confinement`], and use `/dev/null` (Landlock, Linux 5.13);
//! - processes: it can neither inspect nor signal others (Landlock, signals since Linux 6.12), and gains no rights by `exec`;
//! - size: a file that it writes can't be longer than 1 GiB;
//! - network: it cannot listen on a TCP port, and if it is offline, it cannot connect to one either (Linux 6.7);
//! - user: it runs as `nobody` if the peer runs as root;
//! - environment: it gets only the variables in [`KEPT`], and no open files except standard input, output and error.
//!
//! An older kernel does not enforce all of this. If it has no Landlock at all, the peer logs a warning once.
//!
//! That is all for rscaler's own programs. The scripts of tasks get more: see [`Script`], [`Level`] and [`Limits`].

mod broker;
mod home;
pub mod leftovers;
mod limits;
mod namespaces;
pub mod python;
mod script;
mod supervisor;
mod syscalls;

use std::ffi::{OsStr, OsString};
use std::io;
use std::os::fd::BorrowedFd;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Once;

use landlock::{
    ABI, Access, AccessFs, AccessNet, CompatLevel, Compatible, Ruleset, RulesetAttr, RulesetCreated,
    RulesetCreatedAttr, RulesetError, Scope, path_beneath_rules,
};
use rustix::fs::{Gid, Uid};
use rustix::io::{FdFlags, fcntl_setfd};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use rustix::thread::{
    CapabilitySet, CapabilitySets, set_capabilities, set_thread_groups, set_thread_res_gid,
    set_thread_res_uid,
};
use tokio::process::Command;
use tracing::warn;

pub use self::limits::Limits;
pub use self::limits::exceeded;
pub use self::limits::size_of_files;
pub use self::script::Level;
pub use self::script::Process;
pub use self::script::Script;
pub use self::script::User;
pub use self::script::best_level;
pub use self::script::configure;
pub use self::script::is_allowed;
pub use self::script::is_exposed;
pub use self::script::may_run_scripts;

/// The hidden command of rscaler that confines a program.
pub const COMMAND: &str = "confined";
/// The path of the running binary, to start it again.
pub const SELF: &str = "/proc/self/exe";

/// The Landlock features to request. An older kernel ignores those that it does not know.
const ABI: ABI = ABI::V6;
/// Directories of the system that every program can read.
const SYSTEM: [&str; 10] = [
    "/bin",
    "/sbin",
    "/usr",
    "/lib",
    "/lib32",
    "/lib64",
    "/nix/store",
    "/dev/random",
    "/dev/urandom",
    "/dev/zero",
];
/// The paths with information about the running machine that a program can read, unless it has mounts of its own.
const MACHINE: [&str; 5] = [
    // The target of the symbolic link `/etc/resolv.conf`.
    "/run/systemd/resolve",
    "/run/resolvconf",
    "/run/NetworkManager",
    "/proc",
    "/sys",
];
/// What a program needs in `/etc`, in addition to Java's directories. It can't read the rest, because `/etc` also contains keys
/// and passwords, of other services and of the peer itself, and a program that runs as the peer's user could read these.
const ETC: [&str; 21] = [
    "/etc/alternatives",
    "/etc/ca-certificates",
    "/etc/crypto-policies",
    "/etc/gai.conf",
    "/etc/group",
    "/etc/host.conf",
    "/etc/hostname",
    "/etc/hosts",
    "/etc/ld.so.cache",
    "/etc/localtime",
    "/etc/nsswitch.conf",
    "/etc/passwd",
    "/etc/pki/ca-trust/extracted",
    "/etc/pki/java",
    "/etc/pki/tls/cert.pem",
    "/etc/pki/tls/certs",
    "/etc/protocols",
    "/etc/resolv.conf",
    "/etc/services",
    "/etc/ssl/certs",
    "/etc/timezone",
];
/// A program with mounts of its own gets this file from the gateway, and not from the machine.
const SSH_CONFIG: &str = "/etc/ssh/ssh_config";
/// Environment variables that are passed on to a program.
const KEPT: [&str; 6] = ["PATH", "LANG", "LC_ALL", "LC_CTYPE", "TZ", "LD_LIBRARY_PATH"];
/// The longest file that a program may write, so that a mistake does not fill the peer's disk at once.
const FILE_BYTES_MAX: u64 = 1 << 30;

/// What a program can access besides the system's files.
#[derive(Clone, PartialEq, Eq, Debug, Default, clap::Args)]
pub struct Confinement {
    /// A file or directory that it may read
    #[arg(long)]
    pub read: Vec<PathBuf>,
    /// A directory in which it may change what belongs to it: see [`User::give`]
    #[arg(long)]
    pub write: Vec<PathBuf>,
    /// It may not use the network
    #[arg(long)]
    pub offline: bool,
}

impl Confinement {
    /// Creates a command that runs `program` with this confinement. The caller adds arguments, variables and pipes. `runner` is
    /// the rscaler binary.
    pub fn command(&self, runner: &Path, program: &OsStr) -> Command {
        static CHECKED: Once = Once::new();
        CHECKED.call_once(|| {
            if !is_supported() {
                warn!("this kernel has no Landlock (Linux 5.13): programs that run for this peer can read what its user can");
            }
        });
        let mut command = self.runner(runner);
        command.arg("--").arg(program);
        command.into()
    }

    /// Builds the command line of the confinement, without the program to run.
    fn runner(&self, runner: &Path) -> std::process::Command {
        let mut command = std::process::Command::new(runner);
        command.arg(COMMAND).env_clear().current_dir("/");
        for (option, paths) in [("--read", &self.read), ("--write", &self.write)] {
            for path in paths {
                command.arg(option).arg(path);
            }
        }
        if self.offline {
            command.arg("--offline");
        }
        command.envs(KEPT.iter().filter_map(|name| Some((name, std::env::var_os(name)?))));
        command
    }

    /// Gives up the rights of this thread, and becomes `program`. Returns only if that fails.
    fn exec(&self, level: Level, user: User, mut program: std::process::Command) -> io::Error {
        // If memory runs out, the kernel ends this program and not the peer. Not every system allows it.
        let _ = std::fs::write("/proc/self/oom_score_adj", "1000");
        match self.enter(level, user, program.get_program()) {
            Ok(()) => program.env_remove(script::ONE_THREAD.0).exec(),
            Err(error) => error,
        }
    }

    fn enter(&self, level: Level, user: User, program: &OsStr) -> io::Result<()> {
        limit(Resource::Fsize, FILE_BYTES_MAX)?;
        let rules = self.rules(level, program).map_err(io::Error::other)?;
        let changed = user.id().map_or(Ok(()), change_user).map_err(failed("changing the user"));
        if level != Level::Partial {
            changed?;
            if !is_supported() {
                return Err(io::Error::other("this kernel has no Landlock (Linux 5.13)"));
            }
            let none = CapabilitySet::empty();
            set_capabilities(None, CapabilitySets { effective: none, permitted: none, inheritable: none })?;
        } else if let Err(error) = changed {
            eprintln!("it stays root: {error}");
        }
        rules.restrict_self().map(|_| ()).map_err(io::Error::other)
    }

    fn rules(&self, level: Level, program: &OsStr) -> Result<RulesetCreated, RulesetError> {
        let read = AccessFs::from_read(ABI);
        let all = AccessFs::from_all(ABI);
        let network = if self.offline { AccessNet::from_all(ABI) } else { AccessNet::BindTcp.into() };
        Ruleset::default()
            .handle_access(all)?
            .handle_access(network)?
            .scope(Scope::from_all(ABI))?
            .create()?
            .add_rules(path_beneath_rules(SYSTEM, read))?
            .add_rules(path_beneath_rules(MACHINE, read))?
            .add_rules(path_beneath_rules(ETC, read))?
            .add_rules(path_beneath_rules((level == Level::Namespaces).then_some(SSH_CONFIG), read))?
            .add_rules(path_beneath_rules(java_settings(), read))?
            .add_rules(path_beneath_rules([program], read))?
            .add_rules(path_beneath_rules(&self.read, read))?
            .add_rules(path_beneath_rules(["/dev/null"], all))?
            .add_rules(path_beneath_rules(&self.write, all))
    }
}

fn change_user(id: u32) -> io::Result<()> {
    let user = Uid::from_raw(id);
    let group = Gid::from_raw(id);
    set_thread_groups(&[])?;
    set_thread_res_gid(group, group, group)?;
    Ok(set_thread_res_uid(user, user, user)?)
}

/// Lowers a resource limit permanently.
fn limit(resource: Resource, most: u64) -> io::Result<()> {
    let most = getrlimit(resource).maximum.unwrap_or(u64::MAX).min(most);
    Ok(setrlimit(resource, Rlimit { current: Some(most), maximum: Some(most) })?)
}

/// Returns a function that adds `what`, the attempted operation, to an error.
fn failed(what: impl std::fmt::Display) -> impl FnOnce(io::Error) -> io::Error {
    move |error| io::Error::new(error.kind(), format!("{what}: {error}"))
}

/// Converts the return value of a C library function to a `Result`.
fn checked(result: impl Into<i64>) -> io::Result<()> {
    if result.into() < 0 { Err(io::Error::last_os_error()) } else { Ok(()) }
}

/// Directories such as `/etc/java-17-openjdk`, to which files of a Java runtime link.
fn java_settings() -> Vec<PathBuf> {
    let entries = std::fs::read_dir("/etc").into_iter().flatten().flatten();
    let of_java = entries.filter(|entry| entry.file_name().as_encoded_bytes().starts_with(b"java"));
    of_java.map(|entry| entry.path()).collect()
}

/// Whether this kernel can restrict access to files.
pub fn is_supported() -> bool {
    let rules = Ruleset::default().set_compatibility(CompatLevel::HardRequirement);
    rules.handle_access(AccessFs::from_all(ABI::V1)).and_then(Ruleset::create).is_ok()
}

/// Runs `command` confined. With a `level` it runs as a script; otherwise it replaces this process.
pub fn run(
    confinement: &Confinement,
    level: Option<Level>,
    limits: Limits,
    command: &[OsString],
) -> ExitCode {
    let Some((program, arguments)) = command.split_first() else { return ExitCode::from(2) };
    close_on_exec();
    let mut command = std::process::Command::new(program);
    command.args(arguments);
    let why = match level {
        Some(level) => match supervisor::run(confinement, level, limits, command) {
            Ok(code) => return code,
            Err(error) => error,
        },
        None => confinement.exec(Level::Partial, User::nobody(), command),
    };
    eprintln!("{} can't be run confined: {why}", program.display());
    ExitCode::from(126)
}

/// Makes sure that the program does not inherit files that were left open by the process that started the peer.
#[allow(unsafe_code, reason = "they have no owner in this process")]
fn close_on_exec() {
    for entry in std::fs::read_dir("/proc/self/fd").into_iter().flatten().flatten() {
        let number = entry.file_name().to_str().and_then(|name| name.parse().ok());
        if let Some(number) = number.filter(|number| *number > 2) {
            // SAFETY: the file was open a moment ago, and this is the only thread that opens and closes files.
            let file = unsafe { BorrowedFd::borrow_raw(number) };
            let _ = fcntl_setfd(file, FdFlags::CLOEXEC);
        }
    }
}
