//! Computes the capabilities and labels that a peer needs for a piece of work. [`crate::peers::capabilities`] chooses the peers by these
//! needs.

use super::queue::Line;
use super::versioned;
use crate::State;
use rscaler_model::{Name, Need, Needs, Node};

impl State {
    /// What a peer needs to read all counters of a node.
    pub(crate) fn needs_of_node(&self, node: &Node) -> Needs {
        let jvms = node.jvms.iter().flat_map(|jvm| self.needs_of_jvm(jvm));
        jvms.chain(node.peer_labels.iter().cloned()).collect()
    }

    /// What a peer needs to carry out the tasks of a line, by the current configuration of their nodes.
    pub(crate) fn needs_of_line(&self, line: &Line) -> Needs {
        let node = line.node.as_ref().and_then(|node| self.node(node));
        let joint = line.joint.and_then(|task| self.tasks.by_id.get(&task));
        // An error is ignored here: if the task's hosts can't be found, the task fails later with that reason.
        let joint = joint.and_then(|task| self.nodes_of_task(task).ok()).unwrap_or_default();
        let nodes = node.into_iter().chain(joint.iter().filter_map(|node| self.node(node)));
        let labels = nodes.flat_map(|node| node.peer_labels.iter().cloned());
        line.needs.iter().flat_map(|need| self.resolve_need(need, node)).chain(labels).collect()
    }

    fn resolve_need(&self, need: &Need, node: Option<&Node>) -> Needs {
        match need {
            Need::Label(label) => Needs::from([label.clone()]),
            Need::Jvm(Some(jvm)) => self.needs_of_jvm(jvm),
            Need::Jvm(None) => {
                node.map(|node| versioned::needs_of_unnamed_jvm(self, node)).unwrap_or_default()
            }
        }
    }

    /// Returns what a peer needs to connect to the JVMs of a profile.
    pub fn needs_of_jvm(&self, jvm: &Name) -> Needs {
        let profile = self.jvm_profile(jvm);
        profile
            .into_iter()
            .flat_map(|profile| profile.transport.needs())
            .map(|need| (*need).to_string())
            .collect()
    }

    /// Whether a live peer has everything in `needs`.
    pub fn is_offered(&self, needs: &Needs) -> bool {
        self.sessions().any(|(_, session)| session.capabilities.count(needs) == needs.len())
    }
}

/// What a peer needs for an action that names no JVM. An alert may choose any JVM of the node.
pub(super) fn needs_of_unnamed_jvm(state: &State, node: &Node) -> Needs {
    node.jvms.iter().flat_map(|jvm| state.needs_of_jvm(jvm)).collect()
}
