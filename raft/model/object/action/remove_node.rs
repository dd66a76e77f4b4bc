use std::collections::BTreeSet;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{ActionContent, MachineStep};
use crate::{Kind, MachineSource, Name, Need, References, Summary, ValidationErrors, stored};

/// Takes a node out of service, and deletes it with its machine. Only for nodes whose machine the control plane has made.
///
/// Like [`super::DeployNodeAction`], it becomes several steps of a run.
#[stored(fields = 4)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct RemoveNodeAction {
    /// Which node is removed if the step's target does not name one.
    pub choose: Choose,
    /// The actions that run on the node before it is deleted, in order.
    pub steps: Vec<MachineStep>,
    /// Which part of the removal this step of a run performs. In a saved action, this is always [`RemovePart::LeaveService`].
    pub part: RemovePart,
    /// The provider of the machine. It is only set in a run.
    pub source: Option<MachineSource>,
}

/// Decides which node of a cluster is removed first. Nodes with the label `protected: "true"` are never chosen.
#[stored(variants = 4)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Choose {
    /// The node that was created first.
    Oldest,
    /// The node that was created last.
    Newest,
    /// The node with the lowest value of this counter.
    Lowest(Name),
    /// The node whose machine is nearest to the end of an hour since its start, for providers that bill by the hour.
    BillingHour,
}

/// A part of a [`RemoveNodeAction`].
#[stored(variants = 2)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum RemovePart {
    /// Takes the node out of its load balancers and waits until they have ended its connections.
    LeaveService,
    /// Deletes the machine, and then the node.
    Terminate,
}

impl RemoveNodeAction {
    /// The label that protects a host from being chosen for removal.
    pub const PROTECTED: &str = "protected";
}

impl ActionContent for RemoveNodeAction {
    fn type_name(&self) -> &'static str {
        "remove-node"
    }

    fn needs(&self) -> BTreeSet<Need> {
        self.source.iter().map(|source| Need::Label(source.label().to_string())).collect()
    }

    fn makes_node(&self) -> bool {
        // The node may be missing, because a machine that never started has none.
        true
    }

    fn is_harmless_twice(&self) -> bool {
        true
    }

    fn timeout_default(&self) -> Duration {
        // The timeout is long, because load balancers may wait several minutes for connections to end.
        Duration::from_secs(900)
    }

    fn inner_steps(&self) -> &[MachineStep] {
        &self.steps
    }

    fn summarize(&self, summary: &mut Summary) {
        summary.push(match self.part {
            RemovePart::LeaveService => "take the node out of service",
            RemovePart::Terminate => "delete the node and its machine",
        });
    }

    fn refer(&self, references: &mut References) {
        if let Choose::Lowest(counter) = &self.choose {
            references.add("/choose/lowest", Kind::Counter, counter);
        }
        MachineStep::refer_all(&self.steps, references);
    }

    fn check(&self, _timeout: Duration, errors: &mut ValidationErrors) {
        MachineStep::check_all(&self.steps, errors);
    }
}
