//! Processors, memory, processes and the identity of the system.

use std::collections::BTreeMap;

use crate::output::{Output, number, rows};
use crate::samples::Samples;

/// The kernel reports CPU time in these units on all common architectures.
const TICKS_PER_SECOND: f64 = 100.0;

pub(crate) fn uname(output: &Output<'_>, samples: &mut Samples<'_>) {
    let kernel = |file| output.text(&format!("proc/sys/kernel/{file}"));
    let labels = [
        ("sysname", "Linux"),
        ("domainname", kernel("domainname")),
        ("machine", kernel("arch")),
        ("nodename", kernel("hostname")),
        ("release", kernel("osrelease")),
        ("version", kernel("version")),
    ];
    samples.add("uname_info", &labels, 1.0);
}

pub(crate) fn time(output: &Output<'_>, samples: &mut Samples<'_>) {
    // Not every implementation of `date` can print fractions of a second.
    let text = output.text("time");
    samples.add("time_seconds", &[], number(text).or_else(|| number(text.split_once('.')?.0)));
}

pub(crate) fn stat(output: &Output<'_>, samples: &mut Samples<'_>) {
    for (key, mut words) in rows(output.text("proc/stat")) {
        let name = match key {
            "btime" => "boot_time_seconds",
            "ctxt" => "context_switches_total",
            "intr" => "intr_total",
            "processes" => "forks_total",
            "procs_blocked" | "procs_running" => key,
            _ => continue,
        };
        samples.add(name, &[], words.next().and_then(number));
    }
}

pub(crate) fn cpu(output: &Output<'_>, samples: &mut Samples<'_>) {
    let modes = ["user", "nice", "system", "idle", "iowait", "irq", "softirq", "steal"];
    for (key, words) in rows(output.text("proc/stat")) {
        let Some(cpu) = key.strip_prefix("cpu").filter(|cpu| !cpu.is_empty()) else { continue };
        let columns = modes.map(|mode| ("cpu_seconds_total", mode));
        let guest = ["user", "nice"].map(|mode| ("cpu_guest_seconds_total", mode));
        for ((name, mode), word) in columns.into_iter().chain(guest).zip(words) {
            samples.add(
                name,
                &[("cpu", cpu), ("mode", mode)],
                number(word).map(|ticks| ticks / TICKS_PER_SECOND),
            );
        }
    }
}

pub(crate) fn schedstat(output: &Output<'_>, samples: &mut Samples<'_>) {
    let columns = [
        ("schedstat_running_seconds_total", 1e9),
        ("schedstat_waiting_seconds_total", 1e9),
        ("schedstat_timeslices_total", 1.0),
    ];
    for (key, words) in rows(output.text("schedstat")) {
        for ((name, per_unit), word) in columns.into_iter().zip(words.skip(6)) {
            samples.add(name, &[("cpu", key.trim_start_matches("cpu"))], number(word).map(|n| n / per_unit));
        }
    }
}

pub(crate) fn loadavg(output: &Output<'_>, samples: &mut Samples<'_>) {
    for (name, word) in ["load1", "load5", "load15"].into_iter().zip(output.text("proc/loadavg").split(' ')) {
        samples.add(name, &[], number(word));
    }
}

/// The fields of `/proc/meminfo` that are read by default.
const MAIN_MEMORY: &[&str] = &[
    "MemTotal",
    "MemFree",
    "MemAvailable",
    "Buffers",
    "Cached",
    "SwapCached",
    "SwapTotal",
    "SwapFree",
    "Dirty",
    "Shmem",
    "Slab",
    "SReclaimable",
    "PageTables",
    "HardwareCorrupted",
];

pub(crate) fn memory(output: &Output<'_>, samples: &mut Samples<'_>) {
    memory_fields(output, samples, true);
    let text = output.text("proc/meminfo");
    if !text.contains("MemAvailable:") {
        samples.add("memory_MemAvailable_bytes", &[], available_memory(text));
    }
    // The kernel counts the cache of ZFS as used, although it shrinks to `c_min` if programs need the memory.
    for (key, mut words) in rows(output.text("arcstats")) {
        samples.add(&format!("zfs_arc_{key}"), &[], words.nth(1).and_then(number));
    }
}

/// Estimates the available memory for kernels before 3.14, which don't report it. The estimate is the free memory plus the caches that can
/// be dropped.
fn available_memory(meminfo: &str) -> Option<f64> {
    let caches: f64 = ["Buffers", "Cached", "SReclaimable"]
        .into_iter()
        .filter_map(|name| meminfo_field(meminfo, name))
        .sum();
    let free = meminfo_field(meminfo, "MemFree")?;
    let shared = meminfo_field(meminfo, "Shmem").unwrap_or(0.0);
    Some((free + (caches - shared).max(0.0)) * 1024.0)
}

fn meminfo_field(meminfo: &str, name: &str) -> Option<f64> {
    let (_, mut words) = rows(meminfo).find(|(key, _)| key.strip_suffix(':') == Some(name))?;
    number(words.next()?)
}

pub(crate) fn meminfo(output: &Output<'_>, samples: &mut Samples<'_>) {
    memory_fields(output, samples, false);
}

fn memory_fields(output: &Output<'_>, samples: &mut Samples<'_>, main: bool) {
    for (key, rest) in output.text("proc/meminfo").lines().filter_map(|line| line.split_once(':')) {
        if MAIN_MEMORY.contains(&key) == main {
            let rest = rest.trim_ascii();
            let (digits, unit, factor) =
                rest.strip_suffix(" kB").map_or((rest, "", 1.0), |digits| (digits, "_bytes", 1024.0));
            let mut name = ["memory_", key, unit].concat();
            if key.ends_with(')') {
                name = name.replace('(', "_").replace(')', "");
            }
            samples.add(&name, &[], number(digits).map(|n| n * factor));
        }
    }
}

pub(crate) fn vmstat(output: &Output<'_>, samples: &mut Samples<'_>) {
    for (key, mut words) in rows(output.text("vmstat")) {
        samples.add(&format!("vmstat_{key}"), &[], words.next().and_then(number));
    }
}

pub(crate) fn pressure(output: &Output<'_>, samples: &mut Samples<'_>) {
    for (resource, text) in output.under("proc/pressure/") {
        for (share, mut words) in rows(text) {
            let state = match share {
                "some" => "waiting",
                // `full` is skipped for the CPU: the kernel does not define it for the whole system, and prints zeros.
                "full" if resource != "cpu" => "stalled",
                _ => continue,
            };
            let micros = words.find_map(|word| number(word.strip_prefix("total=")?));
            if matches!(resource, "cpu" | "io" | "irq" | "memory") {
                samples.add(
                    &format!("pressure_{resource}_{state}_seconds_total"),
                    &[],
                    micros.map(|n| n / 1e6),
                );
            }
        }
    }
}

pub(crate) fn filefd(output: &Output<'_>, samples: &mut Samples<'_>) {
    let mut words = output.text("proc/sys/fs/file-nr").split_ascii_whitespace();
    samples.add("filefd_allocated", &[], words.next().and_then(number));
    samples.add("filefd_maximum", &[], words.nth(1).and_then(number));
}

pub(crate) fn entropy(output: &Output<'_>, samples: &mut Samples<'_>) {
    samples.add("entropy_available_bits", &[], number(output.text("proc/sys/kernel/random/entropy_avail")));
    samples.add("entropy_pool_size_bits", &[], number(output.text("proc/sys/kernel/random/poolsize")));
}

pub(crate) fn processes(output: &Output<'_>, samples: &mut Samples<'_>) {
    let states: BTreeMap<_, _> = rows(output.text("processes"))
        .filter_map(|(state, mut words)| Some((state, (number(words.next()?)?, number(words.next()?)?))))
        .collect();
    for (state, (count, _)) in &states {
        samples.add("processes_state", &[("state", state)], *count);
    }
    if !states.is_empty() {
        samples.add("processes_pids", &[], states.values().map(|(count, _)| count).sum::<f64>());
        samples.add("processes_threads", &[], states.values().map(|(_, threads)| threads).sum::<f64>());
        samples.add("processes_max_processes", &[], number(output.text("proc/sys/kernel/pid_max")));
        samples.add("processes_max_threads", &[], number(output.text("proc/sys/kernel/threads-max")));
    }
}

pub(crate) fn os(output: &Output<'_>, samples: &mut Samples<'_>) {
    let files = ["etc/os-release", "usr/lib/os-release"].map(|file| output.text(file));
    let Some(text) = files.into_iter().find(|text| !text.is_empty()) else { return };
    let pairs: Vec<_> = text.lines().filter_map(|line| line.split_once('=')).collect();
    let with_value = |label| (label, os_release_value(&pairs, label));
    let labels = [
        "build_id",
        "id",
        "id_like",
        "image_id",
        "image_version",
        "name",
        "pretty_name",
        "variant",
        "variant_id",
        "version",
        "version_codename",
        "version_id",
    ];
    samples.add("os_info", &labels.map(with_value), 1.0);
    let major_and_minor: Vec<_> = os_release_value(&pairs, "version_id").split('.').take(2).collect();
    samples.add("os_version", &["id", "id_like", "name"].map(with_value), number(&major_and_minor.join(".")));
}

/// The value of the last assignment to `name`, without its quotes. It is empty if there is none.
fn os_release_value<'a>(pairs: &[(&str, &'a str)], name: &str) -> &'a str {
    let pair = pairs.iter().rfind(|(key, _)| key.eq_ignore_ascii_case(name));
    let value = pair.map_or("", |(_, value)| *value);
    value.trim().trim_matches(['"', '\''])
}
