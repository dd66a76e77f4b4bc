//! Compares readings with those of Debian's node_exporter.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Command, Stdio};

use rscaler_labels::{Labels, NAME};

use crate::testing::{Process, Shell, server};
use crate::{DEFAULT_GROUPS, EXTRA_GROUPS, Reading, metadata};

type Series = BTreeMap<Labels, f64>;

/// Beginnings of names that are not compared.
const NOT_COMPARED: &[&str] = &[
    // We don't have these.
    "node_cpu_core_throttles",
    "node_cpu_isolated",
    "node_cpu_package_throttles",
    "node_cpu_scaling_governor",
    "node_disk_ata_",
    "node_disk_device_mapper_info",
    "node_disk_filesystem_info",
    "node_disk_info",
    "node_exporter_",
    "node_filesystem_mount_info",
    "node_nf_conntrack_stat_",
    "node_scrape_",
    "node_time_clocksource_",
    "node_timex_estimated_",
    "node_timex_frequency_",
    "node_timex_loop_",
    "node_timex_pps_",
    "node_timex_status",
    "node_timex_tai_",
    "node_timex_tick_",
    "node_time_zone_",
    // The exporter doesn't have these.
    "node_cgroup_",
    "node_filesystem_duplicate",
    "node_program_",
    // These depend on the machine, and have tests of their own.
    "node_systemd_",
    "node_textfile_",
    "node_zfs_",
    // Older versions of the exporter don't have these.
    "node_netstat_TcpExt_TCPOFOQueue",
    "node_netstat_TcpExt_TCPRcvQDrop",
    "node_netstat_Tcp_MaxConn",
    "node_pressure_irq_",
    "node_softnet_backlog_len",
    "node_softnet_cpu_collision",
    "node_softnet_flow_limit",
    "node_softnet_received_rps",
];

struct Exporter {
    address: String,
    _process: Process,
}

impl Exporter {
    fn start(root: &Path, groups: &[&str], more: &[&str]) -> Option<Exporter> {
        let program = crate::testing::program("prometheus-node-exporter")?;
        let child = Command::new(program)
            .args(["--web.listen-address=127.0.0.1:0", "--web.disable-exporter-metrics", "--collector.disable-defaults"])
            .args(groups.iter().filter(|group| **group != "memory").map(|group| format!("--collector.{group}")))
            .args([("rootfs", ""), ("procfs", "proc"), ("sysfs", "sys")].map(|(flag, folder)| {
                format!("--path.{flag}={}", root.join(folder).display())
            }))
            // Debian changes some defaults. These are the exporter's own.
            .arg("--collector.netdev.device-exclude=^$")
            .arg("--collector.filesystem.mount-points-exclude=^/(dev|proc|run/credentials/.+|sys|var/lib/docker/.+|var/lib/containers/storage/.+)($|/)")
            .arg(r"--collector.diskstats.device-exclude=^(z?ram|loop|fd|(h|s|v|xv)d[a-z]|nvme\d+n\d+p)\d+$")
            .args(more)
            .stderr(Stdio::piped())
            .spawn();
        let mut process = Process(child.unwrap());
        let mut log = BufReader::new(process.0.stderr.as_mut().unwrap()).lines().map(Result::unwrap);
        let line = log.find(|line| line.contains("Listening on")).expect("the exporter should start");
        Some(Exporter { address: line.rsplit_once("address=").unwrap().1.to_string(), _process: process })
    }

    /// Also checks our types of the metrics against the exporter's.
    fn scrape(&self) -> Series {
        let mut stream = TcpStream::connect(&self.address).unwrap();
        let mut text = String::new();
        stream.write_all(b"GET /metrics HTTP/1.0\r\n\r\n").unwrap();
        stream.read_to_string(&mut text).unwrap();
        for (name, kind) in text.lines().filter_map(|line| line.strip_prefix("# TYPE ")?.split_once(' ')) {
            if name.starts_with("node_") && is_compared(name) {
                assert_eq!(metadata(name).expect(name).kind, kind.replace("untyped", "unknown"), "{name}");
            }
        }
        compared(text.lines().filter(|line| line.starts_with("node_")).map(|line| {
            let (series, value) = line.rsplit_once(' ').unwrap();
            let (name, labels) = series.split_once('{').unwrap_or((series, ""));
            let labels =
                labels.trim_end_matches("\"}").split("\",").filter_map(|pair| pair.split_once("=\""));
            (Labels::new(labels.chain([(NAME, name)])), value.parse().unwrap())
        }))
    }
}

fn is_compared(name: &str) -> bool {
    name.starts_with("node_") && !NOT_COMPARED.iter().any(|prefix| name.starts_with(prefix))
}

/// Without the labels that only newer versions of the exporter have.
fn compared(samples: impl Iterator<Item = (Labels, f64)>) -> Series {
    let samples = samples.filter(|(labels, _)| is_compared(labels.name()));
    samples
        .map(|(labels, value)| (labels.filter(|name| !matches!(name, "adminstate" | "device_error")), value))
        .collect()
}

fn ours(reading: Reading) -> Series {
    for (labels, _) in reading.samples.iter().filter(|(labels, _)| labels.name().starts_with("node_")) {
        assert!(metadata(labels.name()).is_some(), "{labels} has no help");
    }
    compared(reading.samples.into_iter())
}

fn assert_same_series(shell: &Shell, ours: &Series, theirs: &Series) {
    let only =
        |a: &Series, b: &Series| a.keys().filter(|key| !b.contains_key(key)).cloned().collect::<Vec<_>>();
    assert_eq!(
        (only(ours, theirs), only(theirs, ours)),
        (vec![], vec![]),
        "{}: only ours, only theirs",
        shell.name
    );
}

fn groups_but(others: &[&str]) -> Vec<&'static str> {
    let is_compared = |group: &&str| {
        !others.contains(group) && !["cgroups", "programs", "systemd", "textfile"].contains(group)
    };
    DEFAULT_GROUPS.iter().chain(EXTRA_GROUPS).copied().filter(is_compared).collect()
}

#[test]
#[ignore = "needs busybox, node-exporter"]
fn this_host_has_the_exporters_series_and_values() {
    // The series of these groups come and go.
    let groups = groups_but(&["arp", "processes", "tcpstat"]);
    let Some(exporter) = Exporter::start(Path::new("/"), &groups, &[]) else { return };
    for shell in Shell::all() {
        let before = exporter.scrape();
        let reading = shell.read(Path::new("/"), &groups);
        let after = exporter.scrape();
        let ours = ours(reading);
        assert_same_series(&shell, &ours, &after);
        for (labels, value) in ours {
            let name = labels.name();
            let before = before[&labels];
            let after = after[&labels];
            let is_constant = [
                "_info",
                "Total_bytes",
                "size_bytes",
                "mtu_bytes",
                "_readonly",
                "_error",
                "_maximum",
                "sync_status",
            ]
            .iter()
            .any(|end| name.ends_with(end));
            let range = match name {
                "node_time_seconds" => before.floor()..=after,
                "node_boot_time_seconds" => before - 1.0..=after + 1.0,
                // The kernel moves time between these two.
                "node_cpu_seconds_total" if matches!(labels.get("mode"), "idle" | "iowait") => {
                    before - 1.0..=after + 1.0
                }
                _ if name.ends_with("_total") => before * (1.0 - 1e-12)..=after * (1.0 + 1e-12),
                _ if is_constant => before..=before,
                // Other gauges may go up and down between the scrapes. The next test has their values.
                _ => continue,
            };
            assert!(range.contains(&value), "{}: {labels} is {value}, not in {range:?}", shell.name);
        }
    }
}

#[test]
#[ignore = "needs busybox, node-exporter"]
fn an_invented_server_has_the_exporters_series_and_values() {
    let root = server();
    // For these the exporter asks the kernel, not files.
    let groups = groups_but(&["filesystem", "processes", "tcpstat", "time", "timex", "uname"]);
    let Some(exporter) = Exporter::start(root.path(), &groups, &["--no-collector.netdev.netlink"]) else {
        return;
    };
    let theirs = exporter.scrape();
    for shell in Shell::all() {
        let mut ours = ours(shell.read(root.path(), &groups));
        ours.retain(|labels, _| {
            !["node_time", "node_uname_info"].iter().any(|prefix| labels.name().starts_with(prefix))
        });
        assert_same_series(&shell, &ours, &theirs);
        for (labels, value) in ours {
            assert!(
                (value - theirs[&labels]).abs() <= value.abs() * 1e-12,
                "{labels}: {value}, {}",
                theirs[&labels]
            );
        }
    }
}
