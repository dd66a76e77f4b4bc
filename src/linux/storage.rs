//! Block devices and software RAID.

use crate::output::{Output, number, rows};
use crate::samples::Samples;

/// The columns of `/proc/diskstats` after the name, and how many of their units make one of the metric. Old kernels have fewer.
const DISK_COLUMNS: [(&str, f64); 17] = [
    ("disk_reads_completed_total", 1.0),
    ("disk_reads_merged_total", 1.0),
    ("disk_read_bytes_total", SECTORS_PER_BYTE),
    ("disk_read_time_seconds_total", 1e3),
    ("disk_writes_completed_total", 1.0),
    ("disk_writes_merged_total", 1.0),
    ("disk_written_bytes_total", SECTORS_PER_BYTE),
    ("disk_write_time_seconds_total", 1e3),
    ("disk_io_now", 1.0),
    ("disk_io_time_seconds_total", 1e3),
    ("disk_io_time_weighted_seconds_total", 1e3),
    ("disk_discards_completed_total", 1.0),
    ("disk_discards_merged_total", 1.0),
    ("disk_discarded_sectors_total", 1.0),
    ("disk_discard_time_seconds_total", 1e3),
    ("disk_flush_requests_total", 1.0),
    ("disk_flush_requests_time_seconds_total", 1e3),
];
const SECTORS_PER_BYTE: f64 = 1.0 / 512.0;

pub(crate) fn diskstats(output: &Output<'_>, samples: &mut Samples<'_>) {
    for (_, mut words) in rows(output.text("proc/diskstats")) {
        let Some(device) = words.nth(1).filter(|device| !is_left_out(device)) else { continue };
        for ((name, per_unit), word) in DISK_COLUMNS.into_iter().zip(words) {
            samples.add(name, &[("device", device)], number(word).map(|n| n / per_unit));
        }
    }
}

/// Whether a device is a partition, a floppy, or backed by memory or a file.
fn is_left_out(device: &str) -> bool {
    fn without_number(text: &str) -> Option<&str> {
        Some(text.trim_end_matches(|c: char| c.is_ascii_digit())).filter(|stem| stem.len() < text.len())
    }
    let Some(stem) = without_number(device) else { return false };
    let disk = stem.strip_suffix(|c: char| c.is_ascii_lowercase());
    let namespace = stem.strip_suffix('p').and_then(without_number);
    matches!(stem, "ram" | "zram" | "loop" | "fd")
        || matches!(disk, Some("hd" | "sd" | "vd" | "xvd"))
        || namespace.and_then(|name| without_number(name.strip_suffix('n')?)) == Some("nvme")
}

pub(crate) fn mdadm(output: &Output<'_>, samples: &mut Samples<'_>) {
    let mut lines = output.text("proc/mdstat").lines().peekable();
    while let Some(line) = lines.next() {
        if !line.starts_with("md") {
            continue;
        }
        let Some((device, members)) = line.split_once(" : ") else { continue };
        let details: Vec<_> = std::iter::from_fn(|| lines.next_if(|line| line.starts_with(' '))).collect();
        array(device.trim(), members, &details, samples);
    }
}

/// Adds the samples of one RAID array. `members` looks like `active raid1 sdb1[1](F) sda1[0]`, and the first of `details` like `1024
/// blocks [2/1] [U_]`.
fn array(device: &str, members: &str, details: &[&str], samples: &mut Samples<'_>) {
    let Some((size, progress)) = details.split_first() else { return };
    let count = |mark| members.matches(mark).count() as f64;
    let mut state = members.split(' ').next().unwrap_or_default();
    // Arrays without redundancy give no numbers of disks.
    let (required, active) = match fraction(size, '[', ']') {
        _ if state == "inactive" => (0.0, 0.0),
        numbers => numbers.unwrap_or((count("["), count("["))),
    };
    let blocks = size.split_ascii_whitespace().next().and_then(number);
    let mut synced = blocks;
    for (word, activity) in
        [("recovery", "recovering"), ("resync", "resync"), ("check", "check"), ("reshape", "reshaping")]
    {
        if let Some(line) = progress.iter().find(|line| line.contains(word)) {
            state = activity;
            synced = Some(fraction(line, '(', ')').map_or(0.0, |(done, _)| done));
        }
    }
    let device = ("device", device);
    samples.add("md_disks_required", &[device], required);
    samples.add("md_blocks", &[device], blocks);
    samples.add("md_blocks_synced", &[device], synced);
    for (state, disks) in [("active", active), ("failed", count("(F)")), ("spare", count("(S)"))] {
        samples.add("md_disks", &[device, ("state", state)], disks);
    }
    for known in ["active", "inactive", "recovering", "resync", "check"] {
        samples.add("md_state", &[device, ("state", known)], f64::from(known == state));
    }
}

/// Reads the two numbers of a text such as `[2/1]`.
fn fraction(text: &str, open: char, close: char) -> Option<(f64, f64)> {
    let (_, rest) = text.split_once(open)?;
    let (inside, _) = rest.split_once(close)?;
    let (left, right) = inside.split_once('/')?;
    Some((number(left)?, number(right)?))
}
