//! Resolves an address in a script to a host of the inventory, and checks whether the script may reach that host.

use std::cell::OnceCell;
use std::collections::BTreeSet;

use rscaler_model::{Kind, Name, Origin, SshProfile, StepPart, Task};
use rscaler_state::State;

use rscaler_gateway::{Address, NotFound};

/// Clients send this port if a script names none.
const USUAL_PORT: u16 = 22;
/// A message names at most this many nodes.
const NAMED_MAX: usize = 5;

/// The nodes that a task may reach: those of its step in all batches, and those on which the person who started its run may
/// run commands or its job. Runs of webhooks, triggers, schedules and scaling policies may reach all.
pub struct Reach<'a> {
    task: &'a Task,
    /// Who or what started the run. `None` if the run was deleted.
    origin: Option<Origin>,
    step: OnceCell<BTreeSet<Name>>,
}

impl<'a> Reach<'a> {
    /// The nodes that the script of this task may reach.
    pub fn of(state: &State, task: &'a Task) -> Reach<'a> {
        Reach { task, origin: state.run(task.run).map(|run| run.cause.origin()), step: OnceCell::new() }
    }

    /// Whether it may reach this node now.
    pub fn allows(&self, state: &State, node: &Name) -> bool {
        self.task.node.as_ref() == Some(node)
            || self
                .origin
                .as_ref()
                .is_some_and(|origin| rscaler_access::may_operate(state, origin, node, Some(self.task.run)))
            || self.step.get_or_init(|| self.nodes_of_step(state)).contains(node)
    }

    /// The nodes of all batches, past and future. `None` if the step of the task does not go batch by batch.
    pub fn nodes_of_batches(state: &State, task: &Task) -> Option<BTreeSet<Name>> {
        let run = state.run(task.run)?;
        run.steps.get(task.step as usize).filter(|step| step.part != StepPart::Once)?;
        let begun = run.rollout.as_ref()?.hosts.keys().cloned();
        Some(begun.chain(state.hosts_to_come(run)).collect())
    }

    /// The node that has this address.
    ///
    /// # Errors
    /// There is none, there are several, or the task may not reach it.
    pub(crate) fn find(&self, state: &State, address: &Address) -> Result<Name, NotFound> {
        let host = &address.host;
        if state.is_test(self.task) {
            return Err(NotFound::Forbidden(format!("a test connects to no host, such as `{host}`")));
        }
        let mut nodes = nodes_at(state, address);
        if nodes.is_empty() {
            let port = address.port.filter(|port| *port != USUAL_PORT);
            let port = port.map(|port| format!(":{port}")).unwrap_or_default();
            return Err(NotFound::Unknown(format!(
                "there is no host `{host}{port}`, by name or by hostname"
            )));
        }
        let count = nodes.len();
        nodes.retain(|node| self.allows(state, node));
        if nodes.is_empty() {
            return Err(NotFound::Forbidden(format!(
                "who started this run may not run commands on `{host}`: that needs the role operator there"
            )));
        }
        if let Some(cluster) = self.cluster_that_excludes(state, &nodes) {
            return Err(NotFound::Forbidden(format!(
                "the run is for cluster `{cluster}`, and `{host}` is outside it: if the cluster needs that host, name the host or its \
                 cluster in a label of `{cluster}`, or give the task a step with its own target"
            )));
        }
        if count > 1 {
            let names: Vec<&str> = nodes.iter().take(NAMED_MAX).map(Name::as_str).collect();
            let more = if names.len() < count { ", ..." } else { "" };
            return Err(NotFound::Ambiguous(format!(
                "{count} hosts have the hostname `{host}` ({}{more}): write the name of one",
                names.join(", ")
            )));
        }
        Ok(nodes.remove(0))
    }

    /// The run's cluster, if it keeps a fabfile from all of these nodes. A fabfile reaches the nodes of that cluster and of its step, and
    /// those that a label of the cluster names, by their own name or by that of their cluster.
    fn cluster_that_excludes<'s>(&self, state: &'s State, nodes: &[Name]) -> Option<&'s Name> {
        state.action_of(self.task.id)?.kind.fabric()?;
        let cluster = state.run(self.task.run)?.scope.cluster.as_ref()?;
        let labels = &state.object(Kind::Cluster, cluster)?.meta.labels;
        let is_reached = |name: &Name| {
            let Some(node) = state.node(name) else { return false };
            node.cluster == *cluster
                || labels.values().any(|value| value == name.as_str() || value == node.cluster.as_str())
                || self.step.get_or_init(|| self.nodes_of_step(state)).contains(name)
        };
        (!nodes.iter().any(is_reached)).then_some(cluster)
    }

    fn nodes_of_step(&self, state: &State) -> BTreeSet<Name> {
        if let Some(nodes) = Reach::nodes_of_batches(state, self.task) {
            return nodes;
        }
        if self.task.node.is_none() {
            return state.nodes_of_task(self.task).into_iter().flatten().collect();
        }
        let step = state.run(self.task.run).and_then(|run| run.steps.get(self.task.step as usize));
        let tasks = step.into_iter().flat_map(|step| step.tasks.iter());
        tasks.filter_map(|task| state.task(task)?.node.clone()).collect()
    }
}

/// Returns the host with this name, whatever the port. Otherwise returns the hosts with this hostname, narrowed down by the port and
/// then by the user.
fn nodes_at(state: &State, address: &Address) -> Vec<Name> {
    let host = plain(&address.host);
    if let Some(name) = Name::new(&host.to_ascii_lowercase()).ok().filter(|name| state.node(name).is_some()) {
        return vec![name];
    }
    let nodes: Vec<&Name> = state
        .objects_of(Kind::Node)
        .map(|(name, _)| name)
        .filter(|name| has_host(state, name, host))
        .collect();
    let port = address.port.unwrap_or(USUAL_PORT);
    let at_port: Vec<&Name> =
        nodes.iter().copied().filter(|name| port_of(state, name) == Some(port)).collect();
    let nodes = if at_port.is_empty() && port == USUAL_PORT { nodes } else { at_port };
    let of_user: Vec<&Name> = nodes.iter().copied().filter(|name| has_user(state, name, address)).collect();
    let nodes = if of_user.is_empty() { nodes } else { of_user };
    nodes.into_iter().cloned().collect()
}

fn has_host(state: &State, node: &Name, host: &str) -> bool {
    state.node(node).is_some_and(|node| plain(&node.hostname).eq_ignore_ascii_case(host))
}

fn port_of(state: &State, node: &Name) -> Option<u16> {
    state.node(node)?.port.or_else(|| Some(ssh_profile_of(state, node)?.port))
}

fn has_user(state: &State, node: &Name, address: &Address) -> bool {
    ssh_profile_of(state, node).is_some_and(|profile| Some(&profile.user) == address.user.as_ref())
}

fn ssh_profile_of<'a>(state: &'a State, node: &Name) -> Option<&'a SshProfile> {
    state.ssh_profile(state.node(node)?.ssh_profile.as_ref()?)
}

/// Returns the host without the brackets of an IPv6 address, and without the trailing dot of an absolute name.
fn plain(host: &str) -> &str {
    host.trim_start_matches('[').trim_end_matches([']', '.'])
}

#[cfg(test)]
mod tests {
    use rscaler_model::{Node, Spec};

    use super::*;

    #[tokio::test]
    async fn a_name_comes_before_a_hostname_and_the_port_chooses_among_hostnames() {
        let world = crate::testing::World::start().await;
        for (name, hostname, port) in [
            ("one", "One.example.org", 2222),
            ("two", "one", 22),
            ("host", "10.0.0.3", 22),
            ("guest", "10.0.0.3", 2201),
            ("left", "fd00::4", 2201),
            ("right", "fd00::4", 2202),
        ] {
            let node = Node {
                cluster: Name::new("web").expect("it is a name"),
                hostname: hostname.to_string(),
                port: Some(port),
                ssh_profile: None,
                jvms: Vec::new(),
                peer_labels: BTreeSet::new(),
            };
            world.put(name, Spec::Node(node)).await;
        }
        for (host, port, expected) in [
            ("one", Some(1), "one"),
            ("ONE", None, "one"),
            ("one.example.org.", None, "one"),
            ("one.example.org", Some(22), "one"),
            ("one.example.org", Some(2223), ""),
            ("10.0.0.3", None, "host"),
            ("10.0.0.3", Some(2201), "guest"),
            ("[fd00::4]", None, "left right"),
            ("fd00::4", Some(2202), "right"),
            ("10.0.0.9", None, ""),
        ] {
            let address = Address { host: host.to_string(), port, user: None };
            let found = world.handle.read(|state| nodes_at(state, &address));
            assert_eq!(found.iter().map(Name::as_str).collect::<Vec<_>>().join(" "), expected, "{address:?}");
        }
    }
}
