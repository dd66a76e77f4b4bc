//! The devices and mounts that a counter leaves out.

use regex::Regex;

use crate::Options;

/// Patterns for the host's side of the virtual network links of containers. They cover Docker, Podman, LXC, Calico, Cilium, and the
/// Kubernetes services of the clouds.
const CONTAINER_DEVICES: [&str; 2] = ["veth.*", "(cali|lxc|azv|eni|gke)[0-9a-f]{8,}"];
/// Mount points of container runtimes. The storage mounts of Docker and Podman are not listed, because they are always left out, as in
/// node_exporter.
const CONTAINER_MOUNTS: [&str; 2] = [
    "/var/lib/(kubelet/pods|containerd|lxcfs)(/.*)?",
    "/(var/)?run/(k3s/)?(containerd|containers|docker|netns)(/.*)?",
];

#[derive(Debug, Default)]
pub(crate) struct Exclusions {
    devices: Option<Regex>,
    mounts: Option<Regex>,
    /// The excluded mounts as alternatives for `grep -E`, each preceded by `|`. The script uses them so that it does not even query these
    /// mounts.
    pub(crate) on_host: String,
}

impl Exclusions {
    pub(crate) fn new(options: &Options) -> Exclusions {
        let mut devices = options.exclude_devices.clone();
        let mut mounts = options.exclude_mounts.clone();
        if options.excludes_containers {
            devices.extend(CONTAINER_DEVICES.map(String::from));
            mounts.extend(CONTAINER_MOUNTS.map(String::from));
        }
        let compiled = compile(&mounts);
        let portable = mounts.iter().filter(|pattern| compiled.is_some() && is_portable(pattern));
        // In a line of `/proc/mounts`, a blank ends the mount point.
        let on_host = portable.map(|pattern| format!("|({}) ", pattern.replace('.', "[^ ]"))).collect();
        Exclusions { devices: compile(&devices), mounts: compiled, on_host }
    }

    pub(crate) fn has_device(&self, device: &str) -> bool {
        self.devices.as_ref().is_some_and(|pattern| pattern.is_match(device))
    }

    pub(crate) fn has_mount(&self, point: &str) -> bool {
        self.mounts.as_ref().is_some_and(|pattern| pattern.is_match(point))
    }
}

/// Returns one expression that matches any of the patterns, or `None` if there are none or one is invalid.
fn compile(patterns: &[String]) -> Option<Regex> {
    if patterns.is_empty() {
        return None;
    }
    rscaler_labels::any_of(patterns).ok()
}

/// Returns whether every implementation of `grep -E` is certain to interpret the pattern as this crate does.
fn is_portable(pattern: &str) -> bool {
    let odd = ["(?", "()", "(|", "|)", "||", "*?", "+?", "??", "**", "++", "*+", "+*", "?*", "?+"];
    pattern.starts_with(['/', '.', '('])
        && !pattern.ends_with('|')
        && pattern.chars().all(|c| c.is_ascii_alphanumeric() || "/_-.*+?|()".contains(c))
        && !odd.iter().any(|sequence| pattern.contains(sequence))
}
