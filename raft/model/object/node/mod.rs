pub(super) mod host;

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{Kind, KindInfo, ObjectContent};
use crate::level::FIRST;
use crate::{KIB, Name, References, ValidationErrors, stored};

/// A host that the control plane monitors and runs actions on. It belongs to exactly one cluster.
#[stored(fields = 6)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Node {
    /// The cluster it belongs to.
    pub cluster: Name,
    /// A host name or an IP address.
    pub hostname: String,
    /// The SSH port. With `None`, the port of the SSH profile is used.
    pub port: Option<u16>,
    /// How to connect over SSH. A node without profile and without JVMs only has samples that clients push.
    pub ssh_profile: Option<Name>,
    /// JVM profiles of the JVMs that run on it.
    pub jvms: Vec<Name>,
    /// Labels that a peer must have to connect to this node, such as `zone=eu-1`.
    pub peer_labels: BTreeSet<String>,
}

impl Node {
    /// The message for a host name that is not valid.
    pub const HOSTNAME_NEEDED: &str =
        "a host name or an IP address is needed, such as `web01.example.org` or `10.0.0.11`";

    /// Whether counters run scripts on it. That is not so for a node with JVMs but no SSH profile, which is only read over
    /// JMX. On a node with neither, scripts are tried, so that the error says that the profile is missing.
    pub fn runs_scripts(&self) -> bool {
        self.ssh_profile.is_some() || self.jvms.is_empty()
    }
}

impl ObjectContent for Node {
    fn info() -> KindInfo {
        KindInfo { names: &["node", "nodes"], level: FIRST, bytes_max: 8 * KIB, refers: true }
    }

    fn refer(&self, references: &mut References) {
        references.add("/cluster", Kind::Cluster, &self.cluster);
        if let Some(profile) = &self.ssh_profile {
            references.add("/ssh_profile", Kind::SshProfile, profile);
        }
        for (position, jvm) in self.jvms.iter().enumerate() {
            references.add(format!("/jvms/{position}"), Kind::JvmProfile, jvm);
        }
    }

    fn check(&self, errors: &mut ValidationErrors) {
        errors.peer_labels(&self.peer_labels);
        if let Err(error) = host::check(&self.hostname) {
            errors.fail("/hostname", error.to_string());
        }
        errors.require(self.port != Some(0), "/port", "give a port, 1 to 65535");
    }
}
