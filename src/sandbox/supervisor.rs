//! Runs a script, and kills all its processes when it has ended or when the peer has closed the standard input.
//!
//! ```text
//!  peer ----> supervisor ----> init (process 1 of the namespaces, if there are any) ----> script
//! ```
//!
//! Only the script gives up its rights, so it can neither signal nor inspect the other two. When init ends, the kernel kills all
//! processes of its namespace. Without namespaces, the supervisor inherits and kills them.

use std::os::fd::{AsRawFd, RawFd};
use std::os::unix::net::UnixStream;
use std::path::PathBuf;
use std::process::{Command, ExitCode};
use std::{fs, io};

use rustix::fs::Mode;
use rustix::process::{
    Pid, PidfdFlags, Resource, Signal, WaitOptions, getpid, kill_process, pidfd_open, set_child_subreaper,
    setsid, umask, wait,
};

use super::home::{Home, IN_MEMORY};
use super::limits::{Exceeded, Meter};
use super::{Confinement, Level, Limits, User, broker, checked, failed, limit, namespaces, syscalls};

/// How many processes and threads a script may have. Fabric needs about five for each node.
const PROCESSES_MAX: u64 = 4096;
/// How often the script is measured, and ended processes that had lost their parent are reaped.
const CHECK_EVERY_MS: i32 = 250;
const STDIN: RawFd = 0;

/// Returns the exit code of the script. This process must have only one thread.
pub(super) fn run(
    confinement: &Confinement,
    level: Level,
    limits: Limits,
    mut program: Command,
) -> io::Result<ExitCode> {
    let user = User::of_script(level, std::process::id());
    set_child_subreaper(Some(getpid()))?;
    if level == Level::Namespaces {
        namespaces::create(confinement).map_err(failed("creating namespaces"))?;
    }
    // The default memory limit is computed here, because init sees too little of the machine to compute it.
    let limits = Limits { memory: Some(limits.memory_bytes()), ..limits };
    let home = Home::create(level, user).map_err(failed("creating its home"))?;
    let mut with_home = confinement.clone();
    with_home.write.extend(home.directories());
    let in_use = hold(&confinement.read);
    let (to_script, to_supervisor) = UnixStream::pair()?;
    let is_brokered = level == Level::Landlock && user.id().is_none();
    if let Some(child) = fork()? {
        drop(to_supervisor);
        let brokering = if is_brokered { broker::start(&to_script, child, &with_home) } else { Ok(()) };
        // If there is an init process, it watches the script instead of the supervisor.
        let meter = (level != Level::Namespaces).then(|| Meter::new(limits, with_home.write, &[]));
        let code = brokering.map_err(failed("watching its system calls")).and_then(|()| watch(child, meter));
        kill_descendants();
        home.delete();
        return code;
    }
    // The supervisor keeps the locks. No open directory from outside may get into the new root.
    drop((in_use, to_script));
    if level == Level::Namespaces {
        let tmp_bytes = (limits.memory_bytes() / 2).min(limits.disk_bytes());
        namespaces::change_root(confinement, user, program.get_program().as_ref(), tmp_bytes)
            .map_err(failed("mounting"))?;
        if let Some(script) = fork()? {
            let code = watch(script, Some(Meter::new(limits, confinement.write.clone(), &IN_MEMORY)));
            kill_namespace();
            return code;
        }
    }
    // The script must not have the peer's terminal.
    setsid()?;
    // The number of processes is limited only in these cases. Otherwise the kernel would count all processes of the peer's user.
    if level == Level::Namespaces || user.id().is_some() {
        limit(Resource::Nproc, PROCESSES_MAX)?;
    }
    // Files that the script creates and copies to nodes get the usual permissions, and not those of the peer's own files.
    umask(Mode::from_raw_mode(0o022));
    program.envs(home.variables());
    program.envs(is_brokered.then_some((broker::VARIABLE, "1")));
    if level == Level::Landlock {
        let listener = syscalls::restrict(confinement.offline, is_brokered)
            .map_err(failed("filtering its system calls"))?;
        listener.map_or(Ok(()), |listener| broker::hand_over(&to_supervisor, &listener))?;
    }
    Err(with_home.exec(level, user, program))
}

/// Takes a shared lock on each directory. Peers don't delete an installation from their cache while it has one.
fn hold(paths: &[PathBuf]) -> Vec<fs::File> {
    let directories = paths.iter().filter(|path| path.is_dir()).filter_map(|path| fs::File::open(path).ok());
    directories.filter(|directory| directory.try_lock_shared().is_ok()).collect()
}

/// Forks this process. Returns the child's id in the parent, and `None` in the child.
#[allow(unsafe_code, reason = "the standard library can't fork without exec")]
fn fork() -> io::Result<Option<Pid>> {
    // SAFETY: this process has no other thread that could hold a lock.
    let child = unsafe { libc::fork() };
    checked(child).map(|()| Pid::from_raw(child))
}

/// Waits until `child` ends. With a `meter`, the child is the script: the wait also ends if it exceeds a limit, or the other end of
/// the standard input is closed.
#[allow(unsafe_code, reason = "the standard library has no poll")]
fn watch(child: Pid, mut meter: Option<Meter>) -> io::Result<ExitCode> {
    let input = meter.is_some().then_some(STDIN);
    // An old kernel has no pidfd. The child's end is then noticed at the next periodic check.
    let ended = pidfd_open(child, PidfdFlags::empty());
    let ended = ended.as_ref().map_or(-1, AsRawFd::as_raw_fd);
    loop {
        // No event is requested for the input, because the script reads it. `poll` reports a hangup anyway.
        let mut files = [(input.unwrap_or(-1), 0), (ended, libc::POLLIN)].map(|(fd, events)| libc::pollfd {
            fd,
            events,
            revents: 0,
        });
        // SAFETY: the array has two entries.
        checked(unsafe { libc::poll(files.as_mut_ptr(), 2, CHECK_EVERY_MS) })?;
        if files[0].revents != 0 {
            return Ok(ExitCode::FAILURE);
        }
        while let Some((process, status)) = wait(WaitOptions::NOHANG)? {
            if process == child {
                let code = status.exit_status().or(status.terminating_signal().map(|signal| 128 + signal));
                // The peer must not mistake the script's own exit code for one that reports an exceeded limit.
                let code = code.filter(|code| meter.is_none() || Exceeded::of_code(*code).is_none());
                return Ok(code.map_or(ExitCode::FAILURE, |code| ExitCode::from(code as u8)));
            }
        }
        if let Some(Err(exceeded)) = meter.as_mut().map(Meter::check) {
            return Ok(ExitCode::from(exceeded as u8));
        }
    }
}

/// Kills all other processes of this init's namespace, and waits for them. The kernel would kill them, too, but then their CPU
/// time would count for nobody.
#[allow(unsafe_code, reason = "the standard library can't signal all processes")]
fn kill_namespace() {
    if getpid().is_init() {
        // SAFETY: it takes no pointers.
        unsafe { libc::kill(-1, libc::SIGKILL) };
        while wait(WaitOptions::empty()).is_ok() {}
    }
}

/// Kills children until there are none. The children of a killed one become children of this process.
fn kill_descendants() {
    while let Ok(reaped) = wait(WaitOptions::NOHANG) {
        if reaped.is_none() {
            for child in children() {
                let _ = kill_process(child, Signal::KILL);
            }
            let _ = wait(WaitOptions::empty());
        }
    }
}

fn children() -> Vec<Pid> {
    let parse = |id: &str| Pid::from_raw(id.parse().ok()?);
    if let Ok(list) = fs::read_to_string("/proc/thread-self/children") {
        return list.split_whitespace().filter_map(parse).collect();
    }
    // Some kernels don't list the children of a process, so they are found by their parent id.
    let parent = format!("\nPPid:\t{}\n", std::process::id());
    let is_child = |entry: &fs::DirEntry| {
        fs::read(entry.path().join("status"))
            .is_ok_and(|status| String::from_utf8_lossy(&status).contains(&parent))
    };
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    entries.filter(is_child).filter_map(|entry| parse(entry.file_name().to_str()?)).collect()
}
