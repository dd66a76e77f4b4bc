//! The sizes of mounted file systems, as `filesystem.sh` prints them.

use std::collections::{BTreeSet, HashMap};
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use crate::output::{Output, number, quote};
use crate::samples::Samples;

/// How many mounts a message names.
const NAMED_MAX: usize = 3;
/// The script's timer is left out after this many readings in a row have found no mount that hangs.
pub(crate) const STREAK_MIN: u32 = 20;
/// The timer stays on if readings are further apart than this, because one lost reading could then be enough for an alert.
const INTERVAL_MAX_MS: i64 = 35_000;
/// How long the script's timer waits for the mounts.
const TIMER: Duration = Duration::from_secs(1);

/// Tracks whether all mounts have answered in the recent readings. If so, the script queries local file systems without a timer, which
/// saves the host four processes.
#[derive(Default, Debug)]
pub(crate) struct Mounts {
    /// How many scripts were generated since the last reading. A script that hangs has no output, so only this count reveals it.
    scripts: AtomicU32,
    streak: u32,
    read_ms: i64,
}

impl Mounts {
    pub(crate) fn commands(&self, now_ms: i64, script: &mut String) {
        let lost = self.scripts.fetch_add(1, Ordering::Relaxed);
        if self.streak >= STREAK_MIN && self.goes_on(lost, now_ms) {
            script.push_str("have_answered=1\n");
        }
    }

    /// Turns the timer back on if the script was slow. Without the timer, the script's duration is the only sign of a slow mount.
    pub(crate) fn note_duration(&mut self, duration: Duration) {
        if duration > TIMER {
            self.streak = 0;
        }
    }

    pub(crate) fn read(&mut self, statfs: &str, now_ms: i64) {
        let lost = std::mem::take(self.scripts.get_mut()).saturating_sub(1);
        let is_fine = self.goes_on(lost, now_ms) && !statfs.contains("//hangs ");
        self.streak = if is_fine { self.streak.saturating_add(1) } else { 0 };
        self.read_ms = now_ms;
    }

    fn goes_on(&self, lost: u32, now_ms: i64) -> bool {
        lost == 0 && now_ms - self.read_ms <= INTERVAL_MAX_MS
    }
}

pub(crate) fn parse(output: &Output<'_>, samples: &mut Samples<'_>) {
    let mut sizes = HashMap::new();
    let mut hanging = BTreeSet::new();
    let records = output.statfs.strip_prefix("//").unwrap_or_default();
    for record in records.strip_suffix('\n').unwrap_or(records).split("\n//") {
        if let Some(point) = record.strip_prefix("hangs ") {
            hanging.insert(unescape(point));
        } else if let Some((point, size)) = record.strip_prefix("size ").and_then(size) {
            sizes.insert(point, size);
        }
    }
    // A mount that has reported its size does not count as hanging: its answer may have come just as the timer expired.
    hanging.retain(|point| !sizes.contains_key(point.as_str()) && !samples.exclusions.has_mount(point));

    let mounts = output.text("mounts");
    let mut measured = BTreeSet::new();
    let mut unmeasured = Vec::new();
    let mut first_places = HashMap::new();
    for line in mounts.lines() {
        let [device, point, kind, mode] = line.splitn(4, ' ').collect::<Vec<_>>()[..] else { continue };
        let is_named_uniquely = device.contains(['/', ':']) || kind == "zfs";
        let name = device;
        let device = unescape(device);
        let point = unescape(point);
        if samples.exclusions.has_mount(&point) {
            continue;
        }
        let labels = [("device", device.as_str()), ("fstype", kind), ("mountpoint", point.as_str())];
        let size = sizes.get_key_value(point.as_str());
        samples.add("filesystem_device_error", &labels, f64::from(size.is_none()));
        samples.add("filesystem_readonly", &labels, f64::from(mode == "ro"));
        if let Some((&place, &[block, blocks, free, available, files, files_free])) = size {
            samples.add("filesystem_size_bytes", &labels, blocks * block);
            samples.add("filesystem_free_bytes", &labels, free * block);
            samples.add("filesystem_avail_bytes", &labels, available * block);
            samples.add("filesystem_files", &labels, files);
            samples.add("filesystem_files_free", &labels, files_free);
            // Mounts are duplicates if they have the same device and size; directories with quotas share a device but differ in size.
            // Unrelated file systems share names such as `tmpfs`, so for those the free blocks and inodes must match too.
            let filling = (!is_named_uniquely).then_some([free, files_free].map(f64::to_bits));
            let first = *first_places.entry((name, blocks.to_bits(), filling)).or_insert(place);
            samples.add("filesystem_duplicate", &labels, (first != place && free < blocks).then_some(1.0));
            measured.insert(device);
        } else if mode == "rw" && device.starts_with("/dev/") && !hanging.contains(&point) {
            unmeasured.push((device, point));
        }
    }

    // A disk is reported as not watched only if none of its mount points could be measured.
    let closed: BTreeSet<_> = unmeasured
        .into_iter()
        .filter(|(device, _)| !measured.contains(device))
        .map(|(_, point)| point)
        .collect();
    if !hanging.is_empty() {
        samples.warn(format!("no answer from the file system at {}", named(&hanging)));
    } else if sizes.is_empty() && !mounts.is_empty() {
        return samples
            .warn("no file system has a size: the host needs a `stat` that knows -f and -c".into());
    }
    if !closed.is_empty() {
        let remedy = "let the login enter the folders above it, as with `setfacl -m u:USER:x`";
        samples.warn(format!("the disk at {} is not watched: {remedy}", named(&closed)));
    }
}

fn named(points: &BTreeSet<String>) -> String {
    let named: Vec<_> = points.iter().take(NAMED_MAX).map(|point| quote(point)).collect();
    match points.len() - named.len() {
        0 => named.join(", "),
        more => format!("{} and {more} more", named.join(", ")),
    }
}

/// Parses one record of the script's output into the mount point and its numbers.
fn size(record: &str) -> Option<(&str, [f64; 6])> {
    let mut fields = record.splitn(7, ' ');
    let mut numbers = [0.0; 6];
    for slot in &mut numbers {
        *slot = number(fields.next()?)?;
    }
    Some((fields.next()?, numbers))
}

/// Undoes the escapes of `/proc/mounts`. The backslash is unescaped last, so that it can't begin another escape.
fn unescape(text: &str) -> String {
    if !text.contains('\\') {
        return text.to_string();
    }
    let escapes = [("\\040", " "), ("\\011", "\t"), ("\\012", "\n"), ("\\043", "#"), ("\\134", "\\")];
    escapes.iter().fold(text.to_string(), |text, (escape, plain)| text.replace(escape, plain))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Sends the next script after `wait_ms`, and returns whether it has a timer.
    fn has_timer(mounts: &mut Mounts, wait_ms: i64, statfs: Option<&str>) -> bool {
        let now_ms = mounts.read_ms + wait_ms;
        let mut script = String::new();
        mounts.commands(now_ms, &mut script);
        if let Some(statfs) = statfs {
            mounts.read(statfs, now_ms);
        }
        script.is_empty()
    }

    fn readings_with_timer(mounts: &mut Mounts) -> u32 {
        let mut readings = 0;
        while readings < 100 && has_timer(mounts, 15_000, Some("")) {
            readings += 1;
        }
        readings
    }

    #[test]
    fn the_timer_is_left_out_only_after_many_readings_in_a_row() {
        let mounts = &mut Mounts::default();
        assert_eq!(readings_with_timer(mounts), STREAK_MIN, "a new host");

        assert!(has_timer(mounts, 60_000, Some("")));
        assert_eq!(readings_with_timer(mounts), STREAK_MIN, "after a long interval");

        assert!(!has_timer(mounts, 15_000, None));
        assert!(has_timer(mounts, 30_000, Some("")));
        assert_eq!(readings_with_timer(mounts), STREAK_MIN, "after a script without an answer");

        has_timer(mounts, 15_000, Some("//hangs /mnt\n"));
        assert_eq!(readings_with_timer(mounts), STREAK_MIN, "after a mount has hung");

        mounts.note_duration(TIMER / 2);
        assert_eq!(readings_with_timer(mounts), 0, "after a quick reading");
        mounts.note_duration(TIMER * 2);
        assert_eq!(readings_with_timer(mounts), STREAK_MIN, "after a slow reading");
    }
}
