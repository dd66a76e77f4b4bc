//! Compares the machines of a restored state with those that their provider lists.

use std::collections::{BTreeMap, BTreeSet};

use rscaler_cloud::{InstanceState, OwnInstance};
use rscaler_command::restore::{Comparison, Difference, LaunchedMachine, ProviderAnswer};
use rscaler_model::{ActionKind, Kind, Machine, MachineSource, MachineStage, Name, ReplaceReason, Timestamp};
use rscaler_state::{State, ownership};

use super::QueryError;
use crate::judge::{follows_list, is_ephemeral_address};

/// A machine that its provider lists.
#[derive(Clone)]
pub(super) struct Existing {
    pub(super) own: OwnInstance,
    pub(super) state: InstanceState,
}

/// The answers of all providers.
pub(super) struct Listings {
    /// The lists say nothing about a machine that came into service after this time.
    pub(super) asked: Timestamp,
    pub(super) lists: BTreeMap<MachineSource, Result<Vec<Existing>, QueryError>>,
}

/// Returns the next comparison to store for a provider, or `None` if the state is up to date.
pub(super) fn compare(state: &State, source: &MachineSource, listings: &Listings) -> Option<Comparison> {
    let inquiry = ownership::inquiries(state).remove(source)?;
    let differences = match listings.lists.get(source)? {
        Ok(list) => {
            Comparer { state, source, listings, list }.differences().map_err(|error| error.to_string())
        }
        Err(error) => Err(error.to_string()),
    };
    match differences {
        Ok(found) if !found.is_empty() => Some(Comparison::Differs(found)),
        _ if inquiry.is_answered => None,
        Ok(_) => Some(Comparison::Equal),
        Err(why) if inquiry.failure.as_ref() == Some(&why) => None,
        Err(why) => Some(Comparison::Failed(why)),
    }
}

/// Why the state can't be brought up to date with a provider's list. A person must resolve it.
#[derive(Debug, thiserror::Error)]
enum CompareError {
    #[error(
        "it lists no machine, but `{node}` answered its last check: are its credentials those of another account?"
    )]
    EmptyList { node: Name },
    #[error(
        "the cluster of the machine at {hostname} is not known: add it as a host, or let `list` print its `name`"
    )]
    AmbiguousCluster { hostname: String },
    #[error("the name of cluster `{cluster}` is too long for names of hosts")]
    ClusterNameTooLong { cluster: Name },
    #[error("it has new machines, but no deploy-node action says how to log in to them: create one")]
    NoDeployAction,
}

struct Comparer<'a> {
    state: &'a State,
    source: &'a MachineSource,
    listings: &'a Listings,
    list: &'a [Existing],
}

impl Comparer<'_> {
    /// Deleted machines go first, in a command of their own. Their names and addresses are then free, and their host keys are gone.
    fn differences(&self) -> Result<Vec<Difference>, CompareError> {
        let mut changed = self.changed()?;
        changed.truncate(ProviderAnswer::DIFFERENCES_MAX);
        if changed.is_empty() { self.launched() } else { Ok(changed) }
    }

    fn is_script(&self) -> bool {
        matches!(self.source, MachineSource::Profile(_))
    }

    fn changed(&self) -> Result<Vec<Difference>, CompareError> {
        let state = self.state;
        let listed: BTreeMap<&String, &Existing> =
            self.list.iter().map(|existing| (&existing.own.instance, existing)).collect();
        let is_of_others = ownership::asks_about_others(state);
        let mut gone = Vec::new();
        let mut moved = Vec::new();
        for (node, machine) in
            ownership::known_machines(state).filter(|(_, machine)| machine.source == *self.source)
        {
            let Some(instance) = &machine.instance else { continue };
            let is_settled = machine.stage == MachineStage::InService && machine.since <= self.listings.asked;
            if state.machine(node).is_some() && (is_of_others || !is_settled) {
                continue;
            }
            match listed.get(instance) {
                // A cordoned machine does not count as deleted, because a provider may not list a machine that people have stopped.
                None if state.cordon(node).is_some() => {}
                None if listed.is_empty() && state.reachability(node).is_reached() => {
                    return Err(CompareError::EmptyList { node: node.clone() });
                }
                None => gone.push(Difference::Gone(instance.clone())),
                // This does not apply to scripts, because the output of `list` does not show whether a machine has served.
                Some(found) if is_unfinished(machine) && !found.own.served && !self.is_script() => {
                    gone.push(Difference::Gone(instance.clone()));
                }
                Some(Existing { state: InstanceState::Running { hostname, .. }, .. })
                    if self.has_moved(node, hostname) =>
                {
                    moved.push(Difference::Moved(instance.clone(), hostname.clone()));
                }
                Some(_) => {}
            }
        }
        gone.append(&mut moved);
        Ok(gone)
    }

    fn has_moved(&self, node: &Name, listed: &str) -> bool {
        let Some(host) = self.state.node(node).filter(|host| host.hostname != listed) else { return false };
        follows_list(self.state, node, self.source)
            || is_ephemeral_address(listed) && is_ephemeral_address(&host.hostname)
    }

    /// Returns the differences for machines that were launched after the backup. New machines that never served or don't run are left to
    /// the sweep, which handles them once they are reclaimed.
    fn launched(&self) -> Result<Vec<Difference>, CompareError> {
        let state = self.state;
        let tokens: BTreeSet<&String> =
            ownership::known_machines(state).filter_map(|(_, machine)| machine.token.as_ref()).collect();
        let dismissed = ownership::dismissed_instances(state);
        let mut names: BTreeSet<Name> =
            ownership::known_machines(state).map(|(node, _)| node.clone()).collect();
        let is_reclaimed =
            ownership::inquiries(state).get(self.source).is_some_and(|inquiry| inquiry.is_reclaimed);
        // After `recover`, no person has agreed to take machines, so they only become hosts.
        let takes_machines = is_reclaimed || ownership::asks_about_others(state);
        let mut found = Vec::new();
        for Existing { own, state: machine_status } in self.list {
            let InstanceState::Running { hostname, port, .. } = machine_status else { continue };
            let is_foreign = self.is_script() && !crate::profile::is_token(&own.token);
            if !own.served
                || is_foreign
                || tokens.contains(&own.token)
                || dismissed.contains(own.instance.as_str())
            {
                continue;
            }
            let host = self.host_at(hostname, *port, &names);
            if host.is_some() && !takes_machines {
                continue;
            }
            let Some(cluster) = self.cluster_of(own, hostname, host.as_ref())? else { continue };
            let node = match host {
                Some(host) if state.node(&host).is_some_and(|node| node.cluster == cluster) => host,
                _ => self.free_name(own, &cluster, &names)?,
            };
            names.insert(node.clone());
            found.push(Difference::Launched(Box::new(LaunchedMachine {
                node,
                deploy: self.deploy_action(&cluster)?,
                cluster,
                hostname: hostname.clone(),
                port: *port,
                instance: own.instance.clone(),
                token: own.token.clone(),
                details: String::new(),
                started: (own.started > 0).then_some(Timestamp(own.started)),
                registered: Vec::new(),
                host_keys: Vec::new(),
                is_unfinished: false,
            })));
            if found.len() == ProviderAnswer::DIFFERENCES_MAX {
                break;
            }
        }
        Ok(found)
    }

    /// The host without a machine that a person or an inventory has added for this address.
    fn host_at(&self, hostname: &str, port: Option<u16>, taken: &BTreeSet<Name>) -> Option<Name> {
        let mut free = self.state.nodes_at_host(hostname).filter(|name| !taken.contains(*name));
        free.find(|name| {
            self.state.node(name).is_some_and(|node| node.hostname == hostname && node.port == port)
        })
        .cloned()
    }

    /// `None` if the machine belongs to no cluster of this provider.
    fn cluster_of(
        &self,
        own: &OwnInstance,
        hostname: &str,
        host: Option<&Name>,
    ) -> Result<Option<Name>, CompareError> {
        if !self.is_script() {
            return Ok(Name::new(&own.cluster)
                .ok()
                .filter(|cluster| self.state.object(Kind::Cluster, cluster).is_some()));
        }
        let inquiries = ownership::inquiries(self.state);
        let mut possible = BTreeSet::new();
        for (source, list) in &self.listings.lists {
            if list.iter().flatten().any(|existing| existing.own.token == own.token) {
                possible.extend(inquiries.get(source).into_iter().flat_map(|inquiry| &inquiry.clusters));
            }
        }
        possible.retain(|cluster| self.state.object(Kind::Cluster, cluster).is_some());
        let of_host = host.and_then(|name| self.state.node(name)).map(|node| &node.cluster);
        let of_name = possible.iter().copied().find(|cluster| is_name_in(&own.node, cluster));
        let cluster = match of_host.or(of_name) {
            None if possible.len() > 1 => {
                return Err(CompareError::AmbiguousCluster { hostname: hostname.to_string() });
            }
            known => known.or(possible.first().copied()),
        };
        Ok(cluster
            .filter(|cluster| inquiries.get(self.source).is_some_and(|own| own.clusters.contains(*cluster)))
            .cloned())
    }

    /// Returns a free name for a machine. It prefers the name that the original control plane gave it, if that is known.
    fn free_name(
        &self,
        own: &OwnInstance,
        cluster: &Name,
        taken: &BTreeSet<Name>,
    ) -> Result<Name, CompareError> {
        let original = Name::new(&own.node).ok().filter(|name| is_name_in(name.as_str(), cluster));
        let numbered = (1_u32..).map_while(|number| Name::new(&format!("{cluster}-{number}")).ok());
        let mut names = original.into_iter().chain(numbered);
        names
            .find(|name| !taken.contains(name) && !ownership::is_name_used(self.state, name))
            .ok_or_else(|| CompareError::ClusterNameTooLong { cluster: cluster.clone() })
    }

    fn deploy_action(&self, cluster: &Name) -> Result<Name, CompareError> {
        let state = self.state;
        let of_policy = state.policy_of(cluster).map(|(_, policy)| &policy.deploy);
        let mut actions = of_policy.into_iter().chain(state.objects_of(Kind::Action).map(|(name, _)| name));
        let fitting = actions.find(|name| {
            let kind = state.action(name).map(|action| &action.kind);
            matches!(kind, Some(ActionKind::DeployNode(deploy)) if deploy.source == *self.source)
        });
        fitting.or(of_policy).cloned().ok_or(CompareError::NoDeployAction)
    }
}

/// Whether the machine was not in service when the backup was made. After reclaiming, a request to replace the machine shows this instead
/// of its stage.
fn is_unfinished(machine: &Machine) -> bool {
    machine.stage != MachineStage::InService || machine.replace == Some(ReplaceReason::Requested)
}

/// Whether the name has the form that scaling gives to the hosts of this cluster.
fn is_name_in(name: &str, cluster: &Name) -> bool {
    name.rsplit_once('-')
        .is_some_and(|(prefix, number)| prefix == cluster.as_str() && number.parse::<u32>().is_ok())
}
