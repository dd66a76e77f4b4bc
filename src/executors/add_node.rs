//! Adds nodes for machines that earlier steps have made.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, bail};
use async_trait::async_trait;
use rscaler_command::{Change, Command, Ending, EndingResult, Expect, RejectionKind};
use rscaler_handle::{Handle, SubmitError};
use rscaler_model::{AddNodeAction, Kind, Name, Node, Origin, Spec, TaskCheckpoint};
use rscaler_state::State;
use tokio::time::{Instant, sleep, sleep_until};

use super::{Executor, Work, ending, failed_ending};
use rscaler_inventory::Targets;
use rscaler_ssh::Pool;

/// How long to wait until the machine is tried again.
const PAUSE: Duration = Duration::from_secs(2);
/// How long before its timeout the task gives up, so that it can delete the node and say why.
const MARGIN: Duration = Duration::from_secs(15);

/// Executes [`AddNodeAction`]s. If the peer dies, another peer continues with the same node.
pub(super) struct AddNodeExecutor {
    handle: Handle,
    targets: Arc<Targets>,
    pool: Pool,
}

impl AddNodeExecutor {
    /// Creates an executor that connects to new nodes through `pool`.
    pub(super) fn new(handle: Handle, targets: Arc<Targets>, pool: Pool) -> AddNodeExecutor {
        AddNodeExecutor { handle, targets, pool }
    }

    /// Adds the node. Returns its name, and whether it is new.
    async fn add(&self, action: &AddNodeAction, work: &Work) -> anyhow::Result<(Name, bool)> {
        let run =
            self.handle.read(|state| state.run(work.task.run).cloned()).context("its run was deleted")?;
        let cluster = run.scope.cluster.clone().context("the run has no cluster")?;
        let results = self.handle.read(|state| state.results_for(&work.task)).map_err(anyhow::Error::msg)?;
        let printed = results.into_iter().rev().find(|(variable, _)| *variable == action.hostname_from);
        let Some((_, hostname)) = printed else {
            bail!("no earlier step has printed `{}`", action.hostname_from);
        };
        let hostname = hostname.trim().to_string();
        let node = Node {
            cluster: cluster.clone(),
            hostname: hostname.clone(),
            port: None,
            ssh_profile: Some(action.ssh_profile.clone()),
            jvms: action.jvms.clone(),
            peer_labels: work.action.peer_labels.clone(),
        };
        let mut name = match &work.checkpoint {
            Some(TaskCheckpoint::NameReserved(name)) => Some(name.clone()),
            _ => None,
        };
        loop {
            let reserved = match name.take() {
                Some(name) => name,
                None => {
                    // If somebody repeats a run, the machine may already be a host of the cluster.
                    let known = self.handle.read(|state| host_at_same_address(state, &node));
                    if let Some(known) = known {
                        return Ok((known, false));
                    }
                    let free = self.free_name(&cluster)?;
                    // Record the name first, so that a later attempt does not add the machine again under another name.
                    if !work.reports.reached(TaskCheckpoint::NameReserved(free.clone())).await {
                        bail!("the task was given to another peer");
                    }
                    free
                }
            };
            if self.put(run.cause.origin(), &reserved, &node, action).await? {
                work.output.note(&format!("host `{reserved}` was added: {hostname}"));
                return Ok((reserved, true));
            }
        }
    }

    /// Returns an unused node name: the cluster's name followed by the lowest free number.
    fn free_name(&self, cluster: &Name) -> anyhow::Result<Name> {
        let mut names = (1..).map(|number| Name::new(&format!("{cluster}-{number}")));
        let free = self
            .handle
            .read(|state| names.find(|name| name.as_ref().map_or(true, |name| state.node(name).is_none())));
        let name = free.context("there is no free name")?;
        name.context("the cluster's name is too long for names of hosts")
    }

    /// Creates the node. Returns false if another one has this name.
    async fn put(
        &self,
        origin: Origin,
        name: &Name,
        node: &Node,
        action: &AddNodeAction,
    ) -> anyhow::Result<bool> {
        let change = Change::Put {
            name: name.clone(),
            spec: Spec::Node(node.clone()),
            labels: action.labels.clone(),
            description: String::new(),
            expect: Expect::Absent,
        };
        match self.handle.submit(origin, Command::Configure(vec![change])).await {
            Ok(_) => Ok(true),
            Err(SubmitError::Rejected(refused)) if refused.kind == RejectionKind::Conflict => {
                // An earlier attempt may have created the node, so read the latest state.
                self.handle.linearize().await?;
                Ok(self.handle.read(|state| state.node(name) == Some(node)))
            }
            Err(error) => Err(error.into()),
        }
    }

    /// Waits until the node accepts a login. It never returns if that does not happen; `last` has the last error.
    async fn until_reachable(&self, name: &Name, last: &mut String) {
        loop {
            let error = match self.targets.endpoint(name) {
                Ok(endpoint) => match self.pool.dedicated(&endpoint).await {
                    Ok(_) => return,
                    Err(error) => error.to_string(),
                },
                Err(error) => error.to_string(),
            };
            *last = error;
            sleep(PAUSE).await;
        }
    }

    async fn delete(&self, name: &Name) -> String {
        let change = Change::Delete { kind: Kind::Node, name: name.clone(), expect: Expect::Any };
        let actor = rscaler_model::Actor::System;
        match self.handle.submit(actor, Command::Configure(vec![change])).await {
            Ok(_) => format!("host `{name}` was deleted again"),
            Err(error) => format!("host `{name}` could not be deleted: {error}"),
        }
    }
}

/// The host in the cluster of `node` that has the same hostname and port.
fn host_at_same_address(state: &State, node: &Node) -> Option<Name> {
    state
        .nodes_of(&node.cluster)
        .find(|name| {
            state.node(name).is_some_and(|known| known.hostname == node.hostname && known.port == node.port)
        })
        .cloned()
}

#[async_trait]
impl Executor<AddNodeAction> for AddNodeExecutor {
    async fn execute(&self, action: &AddNodeAction, work: &Work) -> Ending {
        let (name, is_new) = match self.add(action, work).await {
            Ok(added) => added,
            Err(error) => return failed_ending(error),
        };
        let mut last = "it was not tried".to_string();
        let give_up = work.deadline.checked_sub(MARGIN).unwrap_or_else(Instant::now);
        let result = tokio::select! {
            biased;
            () = work.cancel.cancelled() => EndingResult::Cancelled,
            () = self.until_reachable(&name, &mut last) => {
                return Ending { added_node: Some(name), ..ending(EndingResult::Succeeded, None, "") };
            }
            () = sleep_until(give_up) => EndingResult::Failed,
        };
        if !is_new {
            let why = format!("host `{name}` was there before, and could not be reached: {last}");
            return ending(result, None, why);
        }
        let deleted = self.delete(&name).await;
        ending(result, None, format!("{deleted}, because it could not be reached: {last}"))
    }
}
