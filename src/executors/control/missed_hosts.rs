//! Reports to the control plane which hosts a script has not reached, so that a release goes on without them and they catch up.
//!
//! A script may succeed without a host: with Fabric's `skip_bad_hosts` or Ansible's `ignore_unreachable`, by catching the error, or
//! because `rscaler_fabric/hosts.py` has left the host out.

use std::collections::BTreeMap;

use rscaler_command::{Ending, EndingResult};
use rscaler_gateway::Gateway;
use rscaler_model::{Name, Task, TaskCheckpoint, TaskFailure};
use rscaler_state::State;
use serde::Deserialize;
use serde_json::Value;

use crate::{Work, ending, unreachable};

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

/// A host that a script has skipped because it could not connect or log in.
pub(crate) struct MissedHost {
    pub(crate) node: Name,
    error: String,
    /// False if the host has answered, but has refused the login.
    is_unreachable: bool,
}

/// The logins of a script to the nodes of its step.
pub(crate) struct Logins<'a> {
    nodes: &'a [Name],
    /// The nodes whose last login has failed. Only the last login counts, because a script that waits for a reboot connects in the end.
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
    pub(crate) fn missed(&self, nodes: &[Name], gateway: &Gateway) -> Vec<MissedHost> {
        let mut missed = Vec::new();
        for node in nodes {
            let reported = self.given_up.get(node).or(self.failed.get(node));
            if let Some(error) = reported.cloned().or_else(|| gateway.last_login_error(node.as_str())) {
                let is_unreachable = gateway.is_connection_error(node.as_str(), &error);
                missed.push(MissedHost { node: node.clone(), error, is_unreachable });
            }
        }
        missed
    }
}

/// Returns the ending of a task whose script succeeded with `ended` but skipped the `missed` hosts.
pub(crate) async fn end_success(
    work: &Work,
    purpose: Purpose,
    missed: Vec<MissedHost>,
    ended: Ending,
) -> Ending {
    let Some(first) = missed.first() else { return ended };
    match purpose {
        Purpose::Other => ended,
        // A catch-up must fail, or the node would serve without the release.
        Purpose::CatchUp if first.is_unreachable && work.task.node.is_some() => {
            unreachable(&first.node, first.error.clone())
        }
        Purpose::CatchUp => ending(EndingResult::Failed, None, first.error.clone()),
        Purpose::Release => {
            for MissedHost { node, error, .. } in &missed {
                work.output.note(&format!("warning: {node} has not got this release: {error}"));
            }
            let nodes = missed.iter().map(|host| host.node.clone()).collect();
            if work.reports.reached(TaskCheckpoint::Missed(nodes)).await {
                return ended;
            }
            let reason = format!("the script has missed {} hosts, too many to keep track of", missed.len());
            ending(EndingResult::Failed, None, reason)
        }
    }
}

/// Returns the ending of a task whose script for a single host failed with `ended`. If the host never answered, that becomes the
/// reason.
pub(crate) fn end_failure(work: &Work, node: &Name, gateway: &Gateway, ended: Ending) -> Ending {
    let Some(error) = gateway.why_unreached(node.as_str()) else { return ended };
    match over_all_attempts(work, TaskFailure::Unreachable(vec![node.clone()])) {
        TaskFailure::FailedOn(_) if work.task.node.is_some() => ended,
        failure => Ending { failure: Some(failure), ..ending(EndingResult::Failed, None, error) },
    }
}

/// Hosts count as unreachable only if no earlier attempt has reached them either, because that attempt may have changed them.
pub(crate) fn over_all_attempts(work: &Work, failure: TaskFailure) -> TaskFailure {
    let is_first = work.task.history.iter().all(|attempt| attempt.started.is_none());
    let is_repeated = work.earlier_failure.as_ref() == Some(&failure);
    match failure {
        TaskFailure::Unreachable(nodes) if !is_first && !is_repeated => TaskFailure::FailedOn(nodes),
        other => other,
    }
}
