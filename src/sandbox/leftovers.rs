//! Ends the processes that a program has left behind, even if they left its process group.

/// Kills all processes with this environment variable, given as `NAME=VALUE`. Children inherit it from a program that was started
/// with it. The processes are found in `/proc`, so this does nothing on systems without it.
pub fn kill(variable: &[u8]) {
    // The search runs three times, because one pass may miss a process that forks at that moment.
    for _ in 0..3 {
        if kill_once(variable) == 0 {
            return;
        }
    }
}

#[cfg(target_os = "linux")]
fn kill_once(variable: &[u8]) -> usize {
    use std::fs;
    use std::path::Path;

    use rustix::process::{Pid, PidfdFlags, Signal, pidfd_open, pidfd_send_signal};

    /// Reads the environment of a process. It waits for up to a second, because in the middle of `exec` a process shows neither an
    /// environment nor arguments.
    fn environment_of(proc: &Path) -> Option<Vec<u8>> {
        let read = |file| fs::read(proc.join(file)).ok().filter(|content| !content.is_empty());
        // Zombies and kernel threads never show an environment or arguments. Unlike a process in `exec`, they have no executable.
        let is_in_exec = || proc.join("exe").read_link().is_ok() && read("cmdline").is_none();
        read("environ").or_else(|| {
            for _ in 0..200 {
                if !is_in_exec() {
                    break;
                }
                std::thread::sleep(std::time::Duration::from_millis(5));
            }
            read("environ")
        })
    }

    /// Opens a pidfd before reading the process's environment, so that the signal goes to the same process.
    fn kill_one(proc: &Path, variable: &[u8]) -> Option<()> {
        let pid = Pid::from_raw(proc.file_name()?.to_str()?.parse().ok()?)?;
        let process = pidfd_open(pid, PidfdFlags::empty()).ok()?;
        let environment = environment_of(proc)?;
        let has_it = environment.split(|byte| *byte == 0).any(|other| other == variable);
        if has_it { pidfd_send_signal(process, Signal::KILL).ok() } else { None }
    }
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    entries.filter(|entry| kill_one(&entry.path(), variable).is_some()).count()
}

#[cfg(not(target_os = "linux"))]
fn kill_once(_variable: &[u8]) -> usize {
    0
}
