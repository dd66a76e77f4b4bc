//! Reads a Linux host's metrics without an agent: [`script`] prints files of `/proc` and `/sys` on the host, and [`parse`] turns
//! them into samples with node_exporter's names, labels and units.

mod cpu_times;
mod filesystem;
mod groups;
mod hardware;
mod hwmon;
mod metadata;
mod network;
mod output;
mod samples;
mod storage;
mod system;

#[cfg(test)]
mod exporter_test;
#[cfg(test)]
mod mounts_test;
#[cfg(test)]
mod parse_test;
#[cfg(test)]
mod testing;

use rscaler_labels::Labels;

pub use cpu_times::CpuTimes;
pub use metadata::metadata;
use output::Output;
use samples::Samples;

/// The groups of metrics that every reading has. The names are those of node_exporter's collectors.
pub const DEFAULT_GROUPS: &[&str] = &[
    "cpu",
    "diskstats",
    "filefd",
    "filesystem",
    "loadavg",
    "memory",
    "netdev",
    "pressure",
    "stat",
    "time",
    "uname",
];
/// The groups that are read on request. `all` stands for all of them.
pub const EXTRA_GROUPS: &[&str] = &[
    "arp",
    "bonding",
    "conntrack",
    "cpufreq",
    "edac",
    "entropy",
    "hwmon",
    "interrupts",
    "mdadm",
    "meminfo",
    "netclass",
    "netstat",
    "os",
    "powersupplyclass",
    "processes",
    "schedstat",
    "sockstat",
    "softnet",
    "tcpstat",
    "thermal_zone",
    "udp_queues",
    "vmstat",
];
/// The most bytes of output that [`parse`] takes.
pub const OUTPUT_BYTES_MAX: usize = 4 << 20;

/// What one run of the script yields.
#[derive(Clone, Debug, PartialEq)]
pub struct Reading {
    /// In a stable order. The labels include the name of the metric, and no two are equal.
    pub samples: Vec<(Labels, f64)>,
    /// Why samples are missing, such as a mount that hangs. One line without control characters.
    pub trouble: Option<String>,
}

/// Why an output yields no reading.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The host has another system, which calls itself so.
    #[error("the node runs {0}, but a counter of type `linux` needs Linux")]
    NotLinux(String),
    /// The script did not run.
    #[error("the node did not run the script: a counter of type `linux` needs Linux and a POSIX shell")]
    NotRun,
    /// Nothing came from `/proc`.
    #[error("nothing could be read from /proc: it must be mounted, and `head` must be on the login's PATH")]
    NoProc,
    /// The end of the output is missing.
    #[error("the script's output breaks off before its end")]
    Incomplete,
    /// The output is longer than [`OUTPUT_BYTES_MAX`].
    #[error("the script printed more than {} MiB: name fewer groups in `collect`", OUTPUT_BYTES_MAX >> 20)]
    TooLarge,
}

/// The POSIX shell script that reads the default groups and those in `collect`. Unknown names are ignored.
///
/// It exits with 0 also on other systems, and leaves the message to [`parse`].
pub fn script(collect: &[&str]) -> String {
    let (slow, quick): (Vec<_>, Vec<_>) = groups::chosen(collect).partition(|group| group.may_block);
    let mut files: Vec<&str> = quick.iter().flat_map(|group| group.files.split_whitespace()).collect();
    files.sort_unstable();
    files.dedup();
    let mut script = code(include_str!("begin.sh"));
    script += &format!("head -n 50000 {}\n", files.join(" "));
    script.extend(slow.first().map(|_| code(include_str!("apart.sh"))));
    for group in slow {
        script += &format!(
            "apart {} {}\n",
            group.name,
            group.files.split_whitespace().collect::<Vec<_>>().join(" ")
        );
    }
    script.extend(groups::chosen(collect).map(|group| code(group.commands)));
    script + &code(include_str!("filesystem.sh"))
}

/// Shell code without its comments and indentation, because it is sent for each reading.
fn code(source: &str) -> String {
    let lines = source.lines().map(str::trim_start).filter(|line| !line.is_empty() && !line.starts_with('#'));
    lines.flat_map(|line| [line, "\n"]).collect()
}

/// Parses what the [`script`] for the same `collect` printed. What the host lacks is left out.
///
/// # Errors
/// If the host is not Linux, or the output is too long or incomplete.
pub fn parse(output: &[u8], collect: &[&str]) -> Result<Reading, Error> {
    if output.len() > OUTPUT_BYTES_MAX {
        return Err(Error::TooLarge);
    }
    // The strict check is several times quicker.
    let text = str::from_utf8(output).map_or_else(|_| String::from_utf8_lossy(output), Into::into);
    let output = Output::split(&text)?;
    let mut samples = Samples::new();
    for group in groups::chosen(collect) {
        samples.group(group.name, |samples| (group.parse)(&output, samples));
    }
    for (group, _) in output.under("silent/").filter(|(name, _)| EXTRA_GROUPS.contains(name)) {
        samples.trouble(format!("the files of the group `{group}` did not answer within 2 s"));
    }
    Ok(samples.finish())
}
