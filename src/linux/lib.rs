//! Reads a Linux host's metrics without an agent: the script of a [`Plan`] prints files of `/proc` and `/sys` on the host, and
//! [`Plan::parse`] turns them into samples with node_exporter's names, labels and units.

mod clock;
mod compression;
mod cpu_times;
mod exclusions;
mod filesystem;
mod groups;
mod hardware;
mod history;
mod hwmon;
mod logs;
mod metadata;
mod network;
mod output;
mod plan;
mod processes;
mod samples;
mod storage;
mod system;
mod text_files;
mod units;
mod usage;

#[cfg(test)]
mod exporter_test;
#[cfg(test)]
mod mounts_test;
#[cfg(test)]
mod parse_test;
#[cfg(test)]
mod services_test;
#[cfg(test)]
mod testing;

use rscaler_labels::{Labels, Metadata};

pub use cpu_times::CpuTimes;
pub use history::{History, Needed, StoredSeries};
pub use logs::Log;
pub use metadata::metadata;
pub use plan::{Options, Plan};
pub use processes::ProcessTimes;

/// The groups of metrics that every reading has. The names are those of node_exporter's collectors, which lacks `cgroups` and
/// `programs`.
pub const DEFAULT_GROUPS: &[&str] = &[
    "cgroups",
    "cpu",
    "diskstats",
    "filefd",
    "filesystem",
    "loadavg",
    "memory",
    "netdev",
    "os",
    "pressure",
    "programs",
    "stat",
    "systemd",
    "textfile",
    "time",
    "timex",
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
/// [`parse`] accepts at most this many bytes of output. The limit also applies after decompression.
pub const OUTPUT_BYTES_MAX: usize = 4 << 20;

/// What one run of the script yields.
#[derive(Clone, Debug, PartialEq)]
pub struct Reading {
    /// The samples, in a stable order. The labels include the name of the metric, and no two samples have the same labels.
    pub samples: Vec<(Labels, f64)>,
    /// Why samples are missing, such as a mount that hangs. One line without control characters.
    pub warning: Option<String>,
    /// What text files say about their metrics.
    pub metadata: Vec<Metadata>,
    /// The positions in logs. They must be stored with the samples, whichever metrics a counter keeps.
    pub positions: Vec<(Labels, f64)>,
    processes: Vec<processes::Process>,
}

/// Why an output yields no reading.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The host runs another operating system, whose name is given.
    #[error("the host runs {0}, but a counter of type `linux` needs Linux")]
    NotLinux(String),
    /// The script did not run.
    #[error("the host did not run the script: a counter of type `linux` needs Linux and a POSIX shell")]
    NotRun,
    /// The script could not read anything from `/proc`.
    #[error("nothing could be read from /proc: it must be mounted, and `head` must be on the login's PATH")]
    NoProc,
    /// The end of the output is missing.
    #[error("the script's output breaks off before its end")]
    Incomplete,
    /// The output is longer than [`OUTPUT_BYTES_MAX`].
    #[error("the script printed more than {} MiB: name fewer groups in `collect`", OUTPUT_BYTES_MAX >> 20)]
    TooLarge,
}

/// Returns whether a series is needed to distinguish a missing unit from one that the host never had. Such a series must be stored
/// together with `node_systemd_unit_state`.
pub fn explains_unit_state(labels: &Labels) -> bool {
    match labels.name().strip_prefix("node_") {
        Some(units::EXCUSED) => matches!(labels.get("reason"), "not-found" | "gone"),
        name => name == Some(units::required::HAS_RUN),
    }
}

/// The first script of a [`Plan`] for the default groups and those in `collect`.
pub fn script(collect: &[&str]) -> String {
    Plan::of_groups(collect).script()
}

/// Parses what the [`script`] for the same `collect` printed.
///
/// # Errors
/// Those of [`Plan::parse`].
pub fn parse(output: &[u8], collect: &[&str]) -> Result<Reading, Error> {
    Plan::of_groups(collect).parse(output)
}
