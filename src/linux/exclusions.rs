//! The devices and mounts that a counter leaves out.

use regex::Regex;

use crate::Options;

/// The host's ends of the links of containers: of Docker, Podman and LXC, of Calico and Cilium, and of the clouds' Kubernetes.
const CONTAINER_DEVICES: [&str; 2] = ["veth.*", "(cali|lxc|azv|eni|gke)[0-9a-f]{8,}"];
/// Docker's and Podman's own are always left out, as in node_exporter.
const CONTAINER_MOUNTS: [&str; 2] = [
    "/var/lib/(kubelet/pods|containerd|lxcfs)(/.*)?",
    "/(var/)?run/(k3s/)?(containerd|containers|docker|netns)(/.*)?",
];

#[derive(Debug, Default)]
pub(crate) struct Exclusions {
    devices: Option<Regex>,
    mounts: Option<Regex>,
    /// Alternatives for `grep -E`, each after a `|`, so that the host does not even ask these mounts.
    pub(crate) on_host: String,
}

impl Exclusions {
    pub(crate) fn new(options: &Options) -> Exclusions {
        let all = |given: &[String], of_containers: [&str; 2]| -> Vec<String> {
            let more = of_containers.into_iter().filter(|_| options.excludes_containers);
            given.iter().cloned().chain(more.map(String::from)).collect()
        };
        let compile = |all: &[String]| (!all.is_empty()).then(|| rscaler_labels::any_of(all).ok()).flatten();
        let devices = all(&options.exclude_devices, CONTAINER_DEVICES);
        let mounts = all(&options.exclude_mounts, CONTAINER_MOUNTS);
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

/// Whether every `grep -E` surely reads a pattern as we do.
fn is_portable(pattern: &str) -> bool {
    let odd = ["(?", "()", "(|", "|)", "||", "*?", "+?", "??", "**", "++", "*+", "+*", "?*", "?+"];
    pattern.starts_with(['/', '.', '('])
        && !pattern.ends_with('|')
        && pattern.chars().all(|c| c.is_ascii_alphanumeric() || "/_-.*+?|()".contains(c))
        && !odd.iter().any(|sequence| pattern.contains(sequence))
}
