//! Collects the hosts on which a playbook failed, if it ran to its end on all others.

use std::collections::BTreeSet;

use rscaler_model::{Name, TaskFailure};
use serde::Deserialize;

/// What `python/rscaler_ansible/outcome.py` sends. A long list comes in several messages.
#[derive(Deserialize)]
struct Outcome {
    failed_nodes: Vec<Name>,
    were_unreachable: bool,
}

/// At most this many failed hosts are collected. If more have failed, all hosts of the task count as failed.
const NODES_MAX: usize = TaskFailure::BYTES_MAX / (Name::BYTES_MAX + 2);

/// Collects the hosts on which a playbook has failed.
#[derive(Default)]
pub(super) struct FailedHosts {
    nodes: BTreeSet<Name>,
    has_reached_any: bool,
}

impl FailedHosts {
    /// Takes a result of the playbook's process, if it lists failed hosts.
    pub(super) fn note(&mut self, result: &serde_json::Value) {
        if let Ok(outcome) = Outcome::deserialize(result)
            && self.nodes.len() <= NODES_MAX
        {
            self.nodes.extend(outcome.failed_nodes);
            self.has_reached_any |= !outcome.were_unreachable;
        }
    }

    /// Adds a host that the playbook has skipped. An empty list stays empty, because it means that all hosts count as failed.
    pub(super) fn add_missed(&mut self, node: &Name, has_answered: bool) {
        if !self.nodes.is_empty() && self.nodes.insert(node.clone()) {
            self.has_reached_any |= has_answered;
        }
    }

    pub(super) fn into_failure(self) -> TaskFailure {
        if self.nodes.is_empty() || self.nodes.len() > NODES_MAX {
            return TaskFailure::Other;
        }
        let nodes = Vec::from_iter(self.nodes);
        if self.has_reached_any { TaskFailure::FailedOn(nodes) } else { TaskFailure::Unreachable(nodes) }
    }
}

#[cfg(test)]
mod tests {
    use rscaler_state::testing::name;
    use serde_json::json;

    use super::*;

    #[test]
    fn a_list_in_several_messages_is_joined() {
        let mut failed = FailedHosts::default();
        failed.note(&json!({"failed_nodes": ["a"], "were_unreachable": true}));
        failed.note(&json!({"subject": "ping"}));
        failed.note(&json!({"failed_nodes": ["b"], "were_unreachable": true}));
        assert_eq!(failed.into_failure(), TaskFailure::Unreachable(vec![name("a"), name("b")]));
    }

    #[test]
    fn a_missed_host_alone_does_not_clear_the_other_hosts_of_a_failed_playbook() {
        let mut failed = FailedHosts::default();
        failed.add_missed(&name("a"), false);
        assert_eq!(failed.into_failure(), TaskFailure::Other);
    }
}
