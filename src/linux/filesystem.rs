//! The sizes of mounted file systems, as `filesystem.sh` prints them.

use std::collections::{BTreeSet, HashMap};
use std::sync::atomic::{AtomicBool, Ordering};

use crate::output::{Output, number, quote};
use crate::samples::Samples;

/// How many mounts a message names.
const NAMED_MAX: usize = 3;

/// Whether all mounts have answered the last script. The next one then asks local file systems without a timer, which saves
/// the host four processes.
#[derive(Default, Debug)]
pub(crate) struct Mounts {
    have_answered: AtomicBool,
}

impl Mounts {
    pub(crate) fn commands(&self, script: &mut String) {
        // A script that hangs has no output which could clear this.
        if self.have_answered.swap(false, Ordering::Relaxed) {
            script.push_str("have_answered=1\n");
        }
    }

    pub(crate) fn read(&mut self, output: &Output<'_>) {
        *self.have_answered.get_mut() = !output.statfs.contains("//hangs ");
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
    // An answer may have come at the last moment.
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
            // Different file systems are called `tmpfs`. Directories with quotas are of one device, and have their own sizes.
            let filling = (!is_named_uniquely).then_some([free, files_free].map(f64::to_bits));
            let first = *first_places.entry((name, blocks.to_bits(), filling)).or_insert(place);
            samples.add("filesystem_duplicate", &labels, (first != place && free < blocks).then_some(1.0));
            measured.insert(device);
        } else if mode == "rw" && device.starts_with("/dev/") && !hanging.contains(&point) {
            unmeasured.push((device, point));
        }
    }

    // A disk is often mounted several times, and one place is enough.
    let closed: BTreeSet<_> = unmeasured
        .into_iter()
        .filter(|(device, _)| !measured.contains(device))
        .map(|(_, point)| point)
        .collect();
    if !hanging.is_empty() {
        samples.trouble(format!("no answer from the file system at {}", named(&hanging)));
    } else if sizes.is_empty() && !mounts.is_empty() {
        return samples
            .trouble("no file system has a size: the node needs a `stat` that knows -f and -c".into());
    }
    if !closed.is_empty() {
        let remedy = "let the login enter the folders above it, as with `setfacl -m u:USER:x`";
        samples.trouble(format!("the disk at {} is not watched: {remedy}", named(&closed)));
    }
}

fn named(points: &BTreeSet<String>) -> String {
    let named: Vec<_> = points.iter().take(NAMED_MAX).map(|point| quote(point)).collect();
    match points.len() - named.len() {
        0 => named.join(", "),
        more => format!("{} and {more} more", named.join(", ")),
    }
}

/// The mount point and the numbers of an answer.
fn size(record: &str) -> Option<(&str, [f64; 6])> {
    let mut fields = record.splitn(7, ' ');
    let mut numbers = [0.0; 6];
    for slot in &mut numbers {
        *slot = number(fields.next()?)?;
    }
    Some((fields.next()?, numbers))
}

/// Undoes the escapes of `/proc/mounts`. The backslash comes last, so that it begins no further escape.
fn unescape(text: &str) -> String {
    if !text.contains('\\') {
        return text.to_string();
    }
    let escapes = [("\\040", " "), ("\\011", "\t"), ("\\012", "\n"), ("\\043", "#"), ("\\134", "\\")];
    escapes.iter().fold(text.to_string(), |text, (escape, plain)| text.replace(escape, plain))
}
