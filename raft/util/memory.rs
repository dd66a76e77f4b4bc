//! Reads from Linux how much memory this machine has, and how much this process uses.

use std::fs;
use std::path::Path;

/// The memory of this machine in bytes, or less if the control group of this process has a limit.
pub fn of_machine() -> Option<u64> {
    let groups = fs::read_to_string("/proc/self/cgroup").unwrap_or_default();
    let own = groups.lines().find_map(|line| line.strip_prefix("0::/")).unwrap_or_default();
    let limit = |group: &Path| {
        fs::read_to_string(Path::new("/sys/fs/cgroup").join(group).join("memory.max"))
            .ok()?
            .trim()
            .parse()
            .ok()
    };
    Path::new(own).ancestors().filter_map(limit).chain(kilobytes("/proc/meminfo".as_ref(), "MemTotal:")).min()
}

/// The resident memory of this process, in bytes.
pub fn resident() -> Option<u64> {
    kilobytes("/proc/self/status".as_ref(), "VmRSS:")
}

/// Reads a line such as `MemTotal: 16 kB` from `file`, and returns its value in bytes.
pub fn kilobytes(file: &Path, name: &str) -> Option<u64> {
    let text = fs::read_to_string(file).ok()?;
    let value = text.lines().find_map(|line| line.strip_prefix(name))?;
    Some(value.split_whitespace().next()?.parse::<u64>().ok()? << 10)
}
