//! Starts and signals the processes of a host, and finds those that are left over.

use std::any::Any;
use std::ffi::OsStr;
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::path::Path;
use std::process::Stdio;

use process_wrap::tokio::{CommandWrap, ProcessSession};
use rustix::process::{Pid, Signal};
use tokio::process::{Child, Command};

use super::USER;
use rscaler_sandbox::leftovers;

/// The part of `PATH` that follows the host's own `bin`.
const SYSTEM_PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/// Starts `/bin/sh -c COMMAND`, or a shell that reads commands from stdin, in the directory `home`. It inherits no environment
/// variables. Its stdin, stdout and stderr are pipes.
///
/// As under sshd, the process leads its own session and process group, so it has no controlling terminal. Otherwise a shell
/// with `set -m` would run in the background of the user's terminal and be stopped, and Ctrl-C would reach every script.
pub(super) fn spawn(host: &str, home: &Path, command: Option<&[u8]>) -> io::Result<Child> {
    let mut path = home.join("bin").into_os_string();
    path.push(":");
    path.push(SYSTEM_PATH);
    let mut shell = Command::new("/bin/sh");
    if let Some(command) = command {
        shell.arg("-c").arg(OsStr::from_bytes(command));
    }
    shell
        .current_dir(home)
        .env_clear()
        .env("HOME", home)
        .env("PATH", path)
        .env("USER", USER)
        .env("LOGNAME", USER)
        .env("SHELL", "/bin/sh")
        .env("TMPDIR", home.join("tmp"))
        .env("RSCALER_DEMO_HOST", host)
        // Facter turns this variable into the Puppet fact `home`.
        .env("FACTER_home", home)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .kill_on_drop(true);
    let leader = CommandWrap::from(shell).wrap(ProcessSession).spawn()?;
    // The wrapper would wait for the whole group, but [`end_leftovers`] handles processes that outlive the leader.
    let leader: Box<dyn Any> = leader.into_inner();
    leader
        .downcast()
        .map(|child| *child)
        .map_err(|_| io::Error::other("the shell did not start as a child process"))
}

/// Sends a signal to every process in the group of `leader`. It is no error if there is none.
pub(super) fn signal_group(leader: Pid, signal: Signal) {
    // Errors can be ignored: all these processes belong to this user.
    let _ = rustix::process::kill_process_group(leader, signal);
}

/// Kills the processes whose `HOME` is this host's directory: those that left their group with `setsid`, and those of a demo
/// that was killed.
pub(super) fn end_leftovers(home: &Path) {
    leftovers::kill(&[b"HOME=", home.as_os_str().as_bytes()].concat());
}
