//! What a counter of type `linux` reads on a simulated host: files in the formats of the kernel.

use std::borrow::Cow;

use rscaler_documents::packs;

use super::CORES;
use super::figures::Figures;

/// The beginning of the script of a `linux` counter. The script names all files relative to the directory that it changes to here.
const AT_ROOT: &str = "cd / || exit\nexec 2>/dev/null\nexport LC_ALL=C\nsection()";
/// Replaces that beginning, so that the script reads the host's directory. It also fakes `stat`, because the simulated file system is
/// not mounted, and `perl`, so that the clock is always in sync. BusyBox's variable is unset, because the script avoids functions if it
/// is set. This must contain no single quote, because the script arrives within single quotes.
const AT_HOME: &str = "cd || exit\nexec 2>/dev/null\nexport LC_ALL=C\n\
    stat() { cat proc/statfs; }\nperl() { echo value: 0; }\nunset BB_ASH_VERSION\nsection()";

/// Replaces the first line of a pack's script and ends it, because it would otherwise find the services of the real machine.
const NO_SERVICE: &str = "echo \"# ABSENT\"; exit";

/// The number of blocks of 4 KiB that the file system has.
const BLOCKS: f64 = 10_485_760.0;

/// Makes the script read the host's directory instead of this machine, if `input` has its beginning.
///
/// A peer sends the script at once to a waiting shell, so the beginning is never split between two pieces of input.
pub(super) fn redirect(input: &[u8]) -> Cow<'_, [u8]> {
    let Ok(text) = str::from_utf8(input) else { return input.into() };
    for (beginning, instead) in [(AT_ROOT, AT_HOME), (packs::FIRST_LINE, NO_SERVICE)] {
        if let Some((before, after)) = text.split_once(beginning) {
            return [before, instead, after].concat().into_bytes().into();
        }
    }
    input.into()
}

/// The files that never change: their paths relative to the host's directory, and their content.
pub(super) fn fixed_files(host: &str) -> [(&'static str, String); 11] {
    let no_pressure = pressure("some", 0.0) + &pressure("full", 0.0);
    [
        ("proc/sys/kernel/ostype", "Linux"),
        ("proc/sys/kernel/hostname", host),
        ("proc/sys/kernel/domainname", "(none)"),
        ("proc/sys/kernel/osrelease", "6.12.0-demo"),
        ("proc/sys/kernel/version", "#1 SMP simulated"),
        ("proc/sys/kernel/arch", "x86_64"),
        ("proc/sys/fs/file-nr", "1312\t0\t1048576"),
        ("proc/self/mounts", "/dev/vda1 / ext4 rw,relatime 0 0"),
        ("sys/fs/cgroup/cgroup.controllers", "cpu memory"),
        ("proc/pressure/io", no_pressure.trim_end()),
        ("proc/pressure/memory", no_pressure.trim_end()),
    ]
    .map(|(path, text)| (path, format!("{text}\n")))
}

/// Returns the files whose content depends on the load. `booted` is the Unix time at which the host was started.
pub(super) fn files(figures: &Figures, booted: i64) -> [(&'static str, String); 5] {
    [
        ("proc/stat", stat(figures, booted)),
        ("proc/pressure/cpu", pressure("some", figures.busy_total * 0.05)),
        ("proc/diskstats", diskstats(figures.requests_total)),
        ("proc/net/dev", network(figures.requests_total)),
        ("proc/statfs", statfs(figures.requests_total)),
    ]
}

/// Returns the content of `proc/stat`, in which all cores are equally busy. Their times are in hundredths of a second.
fn stat(figures: &Figures, booted: i64) -> String {
    let [user, system, softirq] = [80.0, 17.0, 3.0].map(|percent| (figures.busy_total * percent) as u64);
    let core = [user, 0, system, (figures.idle_total * 100.0) as u64, 0, 0, softirq, 0, 0, 0];
    let all = numbers(core.map(|ticks| ticks * u64::from(CORES)));
    let cores: String = (0..CORES).map(|cpu| format!("cpu{cpu} {}\n", numbers(core))).collect();
    let requests = figures.requests_total as u64;
    let running = figures.running();
    let interrupts = requests * 9;
    let switches = requests * 20;
    let forks = 1_000 + figures.seconds;
    format!(
        "cpu  {all}\n{cores}intr {interrupts}\nctxt {switches}\nbtime {booted}\nprocesses {forks}\n\
         procs_running {running}\nprocs_blocked 0\n"
    )
}

fn pressure(share: &str, seconds: f64) -> String {
    format!("{share} avg10=0.00 avg60=0.00 avg300=0.00 total={:.0}\n", seconds * 1e6)
}

/// Returns the content of `proc/diskstats`. Every tenth request reads a file, and every fourth one writes to the log.
fn diskstats(requests: f64) -> String {
    let reads = (requests / 10.0) as u64;
    let writes = (requests / 4.0) as u64;
    let ms = reads + writes * 2;
    let columns = [reads, 0, reads * 64, reads, writes, 0, writes * 8, writes * 2, 0, ms, ms];
    format!("254 0 vda {}\n", numbers(columns))
}

fn network(requests: f64) -> String {
    let received = traffic(requests, 900.0, 6.0);
    let sent = traffic(requests, 14_000.0, 12.0);
    format!("Inter-|   Receive |  Transmit\n face |bytes packets|bytes packets\n  eth0: {received} {sent}\n")
}

/// Returns the network counters of one direction, given the bytes and packets that each request takes.
fn traffic(requests: f64, bytes: f64, packets: f64) -> String {
    numbers([(requests * bytes) as u64, (requests * packets) as u64, 0, 0, 0, 0, 0, 0])
}

/// What `stat` prints for the script. The log fills the file system slowly, until it is rotated.
fn statfs(requests: f64) -> String {
    let free = BLOCKS * 0.6 - (requests / 4.0) % (BLOCKS * 0.3);
    format!("//size 4096 {BLOCKS} {free:.0} {:.0} 2621440 2480000 /\n", free - BLOCKS * 0.05)
}

fn numbers(numbers: impl IntoIterator<Item = u64>) -> String {
    numbers.into_iter().map(|number| number.to_string()).collect::<Vec<_>>().join(" ")
}
