//! On which nodes a playbook has failed, if it has run to its end on all others.

use rscaler_model::{FailedNodes, Name};
use serde::Deserialize;

/// What `python/rscaler_ansible/outcome.py` sends.
#[derive(Deserialize)]
struct Outcome {
    failed_nodes: Vec<Name>,
    were_unreachable: bool,
}

/// `None` for any other result of the playbook's process.
pub(super) fn failed_nodes(result: &serde_json::Value) -> Option<FailedNodes> {
    let Outcome { failed_nodes, were_unreachable } = Outcome::deserialize(result).ok()?;
    Some(FailedNodes { nodes: failed_nodes, were_unreachable })
}
