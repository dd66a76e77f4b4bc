//! Tells the control plane which hosts a script has not reached, so that a release goes on without them and they catch up.
//!
//! A script may succeed without a host: with Fabric's `skip_bad_hosts` or Ansible's `ignore_unreachable`, by catching the error, or
//! because `rscaler_fabric/hosts.py` has left the host out.

use std::collections::BTreeMap;

use rscaler_command::{Ending, EndingResult};
use rscaler_gateway::Gateway;
use rscaler_model::{FailedNodes, Name, Task};
use rscaler_state::State;
use serde::Deserialize;
use serde_json::Value;

use super::report_failed_nodes;
use crate::{Work, ending};

/// Decides what follows if a script succeeds without one of its nodes.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum Purpose {
    Release,
    /// A single node gets a release that its cluster has already.
    CatchUp,
    #[default]
    Other,
}

impl Purpose {
    pub(crate) fn of(state: &State, task: &Task) -> Purpose {
        match () {
            () if state.is_of_release(task) => Purpose::Release,
            () if state.is_of_catch_up(task) => Purpose::CatchUp,
            () => Purpose::Other,
        }
    }
}

/// What `rscaler_fabric/logins.py` and `rscaler_ansible/outcome.py` send.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum Report {
    Login { node: Name, error: Option<String> },
    GivenUp { node: Name },
}

/// The logins of a script to the nodes of its step.
pub(crate) struct Logins<'a> {
    nodes: &'a [Name],
    /// The nodes whose last login has failed. A script that waits for a reboot gets through in the end.
    failed: BTreeMap<Name, String>,
    /// The nodes that a task has gone on without.
    given_up: BTreeMap<Name, String>,
}

impl<'a> Logins<'a> {
    pub(crate) fn to(nodes: &'a [Name]) -> Self {
        Logins { nodes, failed: BTreeMap::new(), given_up: BTreeMap::new() }
    }

    /// Takes a result of the script, if it is about a login.
    pub(crate) fn note(&mut self, result: &Value) {
        match Report::deserialize(result) {
            Ok(Report::Login { node, error: Some(error) }) if self.nodes.contains(&node) => {
                self.failed.insert(node, error);
            }
            Ok(Report::Login { node, .. }) => _ = self.failed.remove(&node),
            Ok(Report::GivenUp { node }) => self.given_up.extend(self.failed.remove_entry(&node)),
            Err(_) => {}
        }
    }

    /// Those of `nodes` that the script has missed, with the errors. Only the gateway knows of programs like `rsync`.
    pub(crate) fn missed(&self, nodes: &[Name], gateway: &Gateway) -> Vec<(Name, String)> {
        let why = |node: &Name| {
            let told = self.given_up.get(node).or(self.failed.get(node));
            told.cloned().or_else(|| gateway.last_login_error(node.as_str()))
        };
        nodes.iter().filter_map(|node| Some((node.clone(), why(node)?))).collect()
    }
}

/// How a task ends whose script has succeeded, as `ended` says, without the `missed` nodes.
pub(crate) async fn end_success(
    work: &Work,
    purpose: Purpose,
    missed: Vec<(Name, String)>,
    ended: Ending,
) -> Ending {
    let Some((_, first_error)) = missed.first() else { return ended };
    match purpose {
        Purpose::Other => ended,
        // Otherwise the node would serve without the release.
        Purpose::CatchUp => ending(EndingResult::Failed, None, first_error.clone()),
        Purpose::Release => {
            for (node, error) in &missed {
                work.output.note(&format!("warning: {node} has not got this release: {error}"));
            }
            let Some(stage) = State::stage_for_missed(missed.iter().map(|(node, _)| node)) else {
                let reason =
                    format!("the script has missed {} hosts, too many to keep track of", missed.len());
                return ending(EndingResult::Failed, None, reason);
            };
            work.reports.reached(stage).await;
            ended
        }
    }
}

/// The nodes that lack a release after a script has `failed` on some, and gone on without the `missed` ones.
pub(crate) fn with_missed(
    mut failed: FailedNodes,
    purpose: Purpose,
    missed: &[(Name, String)],
    gateway: &Gateway,
) -> FailedNodes {
    for (node, _) in missed {
        if purpose == Purpose::Release && !failed.nodes.contains(node) {
            failed.were_unreachable &= gateway.why_unreached(node.as_str()).is_some();
            failed.nodes.push(node.clone());
        }
    }
    failed
}

/// How a task ends whose script for a single node has failed, as `ended` says. If the node has never answered, that is the reason.
pub(crate) async fn end_failure(work: &Work, node: &Name, gateway: &Gateway, ended: Ending) -> Ending {
    let Some(error) = gateway.why_unreached(node.as_str()) else { return ended };
    if work.task.node.is_none() {
        report_failed_nodes(work, FailedNodes { nodes: vec![node.clone()], were_unreachable: true }).await;
        return ending(EndingResult::Failed, None, error);
    }
    // An earlier attempt may have changed the node, unless it has ended in the same way.
    let mut begun = work.task.history.iter().filter(|attempt| attempt.started.is_some());
    let is_untouched = begun.all(|attempt| attempt.reason.as_ref() == Some(&error));
    if is_untouched { ending(EndingResult::Failed, None, error) } else { ended }
}
