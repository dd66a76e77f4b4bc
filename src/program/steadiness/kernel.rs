//! Reads from Linux how long this process had to wait, and for what. A figure that can't be read counts as zero.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

/// The threads whose delays make other peers think that this one is down.
const URGENT_THREADS: [&str; 4] = ["raft", "session", "leadership", "steadiness"];
/// Threads come and go. They are looked for again after this number of readings.
const SEARCH_EVERY: u32 = 10;

/// Times since the previous reading, in ms.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) struct Waits {
    /// The longest time for which one of the urgent threads was ready to run and had no CPU.
    pub cpu: i64,
    /// How long the control group was throttled, because it had used up its CPU time.
    pub throttled: i64,
    /// How long the hypervisor ran other machines, averaged over all CPUs.
    pub stolen: i64,
    /// How long all processes waited for memory.
    pub memory: i64,
}

pub(super) struct Kernel {
    cpu_stat: Option<PathBuf>,
    memory_pressure: PathBuf,
    /// The file `schedstat` of each urgent thread, and its last total.
    threads: BTreeMap<PathBuf, i64>,
    /// The last totals of the other figures.
    totals: Waits,
    readings: u32,
}

impl Kernel {
    pub(super) fn new() -> Kernel {
        let groups = control_groups(&read("/proc/self/cgroup"));
        let files = |name| groups.iter().map(move |group| group.join(name));
        let mut kernel = Kernel {
            cpu_stat: files("cpu.stat").find(|file| throttled_ms(&read(file)).is_some()),
            memory_pressure: files("memory.pressure")
                .find(|file| memory_ms(&read(file)).is_some())
                .unwrap_or_else(|| "/proc/pressure/memory".into()),
            threads: BTreeMap::new(),
            totals: Waits::default(),
            readings: 0,
        };
        kernel.waits();
        kernel
    }

    /// The waits since the previous call.
    pub(super) fn waits(&mut self) -> Waits {
        let mut cpu = 0;
        self.threads.retain(|file, before| {
            let Some(total) = run_queue_ms(&read(file)) else { return false };
            cpu = cpu.max(total - std::mem::replace(before, total));
            true
        });
        if self.readings.is_multiple_of(SEARCH_EVERY) {
            self.find_threads();
        }
        self.readings = self.readings.wrapping_add(1);
        let throttled = self.cpu_stat.as_ref().and_then(|file| throttled_ms(&read(file)));
        Waits {
            cpu,
            throttled: advance(&mut self.totals.throttled, throttled),
            stolen: advance(&mut self.totals.stolen, stolen_ms(&read("/proc/stat"))),
            memory: advance(&mut self.totals.memory, memory_ms(&read(&self.memory_pressure))),
        }
    }

    fn find_threads(&mut self) {
        for thread in fs::read_dir("/proc/self/task").into_iter().flatten().flatten() {
            let file = thread.path().join("schedstat");
            if URGENT_THREADS.contains(&read(thread.path().join("comm")).trim_end())
                && let Some(total) = run_queue_ms(&read(&file))
            {
                self.threads.entry(file).or_insert(total);
            }
        }
    }
}

/// Stores the new total of a counter, and returns by how much it has grown. If it could not be read, that is 0.
fn advance(before: &mut i64, total: Option<i64>) -> i64 {
    let Some(total) = total else { return 0 };
    (total - std::mem::replace(before, total)).max(0)
}

fn read(file: impl AsRef<Path>) -> String {
    fs::read_to_string(file).unwrap_or_default()
}

/// The directories in which the control group of this process may be. A container often sees its own at the root.
fn control_groups(cgroup: &str) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for line in cgroup.lines() {
        let Some((controllers, path)) = line.split_once(':').and_then(|(_, rest)| rest.split_once(':'))
        else {
            continue;
        };
        if controllers.is_empty() || controllers.split(',').any(|controller| controller == "cpu") {
            let root = Path::new("/sys/fs/cgroup").join(controllers);
            found.extend([root.join(path.trim_start_matches('/')), root]);
        }
    }
    found
}

/// `schedstat` has the time on a CPU and the time in the run queue, in ns.
fn run_queue_ms(schedstat: &str) -> Option<i64> {
    Some(schedstat.split_whitespace().nth(1)?.parse::<i64>().ok()? / 1_000_000)
}

/// Reads the total throttled time from `cpu.stat`. cgroup v1 counts it in ns, and v2 in µs.
fn throttled_ms(cpu_stat: &str) -> Option<i64> {
    cpu_stat.lines().find_map(|line| match line.split_once(' ')? {
        ("throttled_usec", total) => Some(total.parse::<i64>().ok()? / 1000),
        ("throttled_time", total) => Some(total.parse::<i64>().ok()? / 1_000_000),
        _ => None,
    })
}

/// The first line of `/proc/stat` has the sums of all CPUs, in hundredths of a second. A line for each CPU follows.
fn stolen_ms(stat: &str) -> Option<i64> {
    let mut lines = stat.lines().take_while(|line| line.starts_with("cpu"));
    let total: i64 = lines.next()?.split_whitespace().nth(8)?.parse().ok()?;
    (total * 10).checked_div(i64::try_from(lines.count()).ok()?)
}

fn memory_ms(pressure: &str) -> Option<i64> {
    let full = pressure.lines().find(|line| line.starts_with("full"))?;
    Some(full.split_once("total=")?.1.parse::<i64>().ok()? / 1000)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_files_of_the_kernel_are_read_in_ms() {
        assert_eq!(run_queue_ms("91000000 2117581000 14\n"), Some(2117));
        assert_eq!(throttled_ms("usage_usec 9\nnr_throttled 3\nthrottled_usec 45000\n"), Some(45));
        assert_eq!(throttled_ms("nr_throttled 3\nthrottled_time 45000000\n"), Some(45));
        assert_eq!(throttled_ms("usage_usec 9\n"), None);
        let stat =
            "cpu  4 0 9 11 10 0 1 130 0 0\ncpu0 2 0 4 5 5 0 0 70 0 0\ncpu1 2 0 5 6 5 0 1 60 0 0\nintr 7\n";
        assert_eq!(stolen_ms(stat), Some(650));
        assert_eq!(memory_ms("some avg10=0.00 total=551697\nfull avg10=0.00 total=251432\n"), Some(251));
        assert_eq!([run_queue_ms(""), stolen_ms(""), memory_ms("")], [None; 3]);
    }

    #[test]
    fn control_groups_of_both_versions_are_found() {
        let found =
            control_groups("4:memory:/a\n3:cpuset:/a\n1:cpu,cpuacct:/b\n0::/system.slice/rscaler.service\n");
        let expected = ["cpu,cpuacct/b", "cpu,cpuacct", "system.slice/rscaler.service", ""];
        assert_eq!(found, expected.map(|path| Path::new("/sys/fs/cgroup").join(path)));
    }
}
