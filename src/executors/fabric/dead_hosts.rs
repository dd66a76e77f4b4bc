//! Tells the control plane if a script has failed only because hosts do not answer, so that a release goes on without them.
//!
//! `fab` stops at the first such host. So one `fab` for all hosts of a release gets only those that answer.

use std::collections::BTreeMap;

use futures::future::join_all;
use rscaler_command::{Ending, EndingResult};
use rscaler_inventory::Targets;
use rscaler_model::{FailedNodes, Name};
use rscaler_ssh::{Error, Pool};

use crate::control::report_failed_nodes;
use crate::{Work, ending};

/// How many nodes are dialled at the same time.
const DIALS_MAX: usize = 64;

/// Nodes that the script has not reached, each with the error of its connection.
#[derive(Default)]
pub(super) struct DeadHosts(pub(super) BTreeMap<Name, String>);

impl DeadHosts {
    /// Logs in to each node. A connection that the pool keeps may not know yet that its node is dead.
    pub(super) async fn among(nodes: &[Name], targets: &Targets, pool: &Pool) -> DeadHosts {
        let mut dead = BTreeMap::new();
        for some in nodes.chunks(DIALS_MAX) {
            let dials = some.iter().map(|node| why_dead(node, targets, pool));
            dead.extend(join_all(dials).await.into_iter().flatten());
        }
        DeadHosts(dead)
    }

    /// How a task ends that has missed these nodes, and no others. It is `ended` if there are none.
    pub(super) async fn report(self, work: &Work, ended: Ending) -> Ending {
        let Some((first, error)) = self.0.first_key_value() else { return ended };
        if work.task.node.is_some() {
            // An earlier attempt may have changed the node, unless it has ended in the same way.
            let mut begun = work.task.history.iter().filter(|attempt| attempt.started.is_some());
            let is_untouched = begun.all(|attempt| attempt.reason.as_ref() == Some(error));
            return if is_untouched { ending(EndingResult::Failed, None, error.clone()) } else { ended };
        }
        let others = self.0.len() - 1;
        let more = if others == 0 { String::new() } else { format!(" and {others} more") };
        let reason = format!("{error}; the script has not run on {first}{more}");
        let failed = FailedNodes { nodes: self.0.into_keys().collect(), were_unreachable: true };
        report_failed_nodes(work, failed).await;
        ending(EndingResult::Failed, None, reason)
    }
}

async fn why_dead(node: &Name, targets: &Targets, pool: &Pool) -> Option<(Name, String)> {
    let endpoint = targets.endpoint(node).ok()?;
    match pool.dedicated(&endpoint).await {
        Ok(connection) => connection.close(),
        Err(error @ Error::Unreachable { .. }) => return Some((node.clone(), error.to_string())),
        Err(_) => {}
    }
    None
}
