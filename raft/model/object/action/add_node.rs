use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::ActionContent;
use crate::{Kind, Name, References, Summary, ValidationErrors, stored};

/// Adds a node to the run's cluster, for a machine that an earlier step has made, and waits until it can be reached.
#[stored(fields = 4)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct AddNodeAction {
    /// The variable of an earlier step's result with the host name or address; see [`super::Action::result`].
    pub hostname_from: String,
    /// The SSH profile of the node.
    pub ssh_profile: Name,
    /// The JVM profiles that the new node gets.
    pub jvms: Vec<Name>,
    /// The labels that the new node gets.
    pub labels: BTreeMap<String, String>,
}

impl ActionContent for AddNodeAction {
    fn type_name(&self) -> &'static str {
        "add-node"
    }

    fn needs_node(&self) -> bool {
        false
    }

    fn is_harmless_twice(&self) -> bool {
        // Running it twice is safe, because the next attempt continues with the node that the previous one added.
        true
    }

    fn timeout_default(&self) -> Duration {
        // The timeout is long, because a new machine needs time to boot.
        Duration::from_secs(300)
    }

    fn summarize(&self, summary: &mut Summary) {
        summary.push(&format!("add the node at ${}", self.hostname_from));
    }

    fn refer(&self, references: &mut References) {
        references.add("/ssh_profile".to_string(), Kind::SshProfile, &self.ssh_profile);
        for (position, jvm) in self.jvms.iter().enumerate() {
            references.add(format!("/jvms/{position}"), Kind::JvmProfile, jvm);
        }
    }

    fn check(&self, _timeout: Duration, errors: &mut ValidationErrors) {
        errors.require(
            super::is_variable(&self.hostname_from),
            "/hostname_from",
            "the `result` of an earlier step's action, such as `address`",
        );
    }
}
