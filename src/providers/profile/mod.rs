//! The provider of a machine profile: a pool of standby hosts, or scripts that manage machines anywhere.

mod listing;
mod runner;
mod shared;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use parking_lot::Mutex;
use rscaler_model::{MachineProfile, MachineSource, MachineStage, Name, Supply, Value};
use rscaler_state::State;
use rscaler_util::encodings::StrayMachine;

use self::listing::Listed;
pub(crate) use self::listing::is_token;
use self::runner::{Call, ScriptFailure};
pub(crate) use self::runner::{Runner, ScriptError, ScriptOutput};
use crate::AccessError;
use rscaler_cloud::survey::{MachineStatus, Survey, Watched};
use rscaler_cloud::{InstanceState, LaunchResult, Launched, Order, OwnInstance, Provider, ProviderError};

/// The exit code with which a script says that there is no capacity: `EX_TEMPFAIL`.
const NO_CAPACITY: i32 = 75;
/// How many times `list` is run to find a new machine, and the pause in between. A provider may list it only after a while.
const LISTS_AFTER_CREATE: u32 = 10;
const LIST_PAUSE: Duration = Duration::from_secs(3);

struct Profile {
    name: Name,
    profile: MachineProfile,
    runner: Arc<Runner>,
    /// The machines that this provider has deleted. If `list` lacks any other machine, that does not prove that the machine is gone.
    deleted: Mutex<BTreeSet<String>>,
}

/// The provider of a profile as it is now.
pub(crate) fn open(runner: &Arc<Runner>, name: &Name) -> Result<Arc<dyn Provider>, AccessError> {
    let profile = runner.handle.read(|state| state.machine_profile(name).cloned());
    let profile = profile.ok_or_else(|| AccessError::NoMachineProfile(name.clone()))?;
    Ok(Arc::new(Profile {
        name: name.clone(),
        profile,
        runner: Arc::clone(runner),
        deleted: Mutex::default(),
    }))
}

impl Profile {
    async fn run(
        &self,
        field: &'static str,
        script: &Value,
        variables: Vec<(&'static str, String)>,
        once: Option<&str>,
    ) -> Result<Vec<u8>, ScriptFailure> {
        let owner = self.runner.owners(&self.name).into_iter().next().unwrap_or_default();
        self.call(Call { field, script, owner: &owner, variables, once }).await
    }

    async fn call(&self, call: Call<'_>) -> Result<Vec<u8>, ScriptFailure> {
        self.runner.run((&self.name, &self.profile), call).await
    }

    /// Lists all machines of the profile. A failure may be temporary, and says nothing about the machines.
    async fn list(&self) -> Result<Vec<Listed>, ProviderError> {
        let Supply::Scripts { list, .. } = &self.profile.supply else {
            return Ok(self.runner.handle.read(|state| self.held_hosts(state)));
        };
        self.runner.lists.get(&self.name, self.run_list(list)).await
    }

    /// Runs the script `list` once for each owner id, and joins the results.
    async fn run_list(&self, script: &Value) -> Result<Vec<Listed>, ProviderError> {
        let mut all: Vec<Listed> = Vec::new();
        for owner in self.runner.owners(&self.name) {
            let call = Call { field: "list", script, owner: &owner, variables: Vec::new(), once: None };
            let printed = self.call(call).await.map_err(|failure| ProviderError::Busy(failure.why))?;
            let mut listed =
                listing::read(&printed).map_err(|error| ProviderError::Busy(error.to_string()))?;
            // A script may ignore the owner id and print all machines each time, so skip those that an earlier run has printed.
            let known: BTreeSet<String> = all.iter().map(Listed::instance).collect();
            listed.retain(|machine| !known.contains(&machine.instance()));
            listed.iter_mut().for_each(|machine| machine.owner.clone_from(&owner));
            all.append(&mut listed);
        }
        Ok(all)
    }

    fn machines<'a>(
        &self,
        state: &'a State,
    ) -> impl Iterator<Item = (&'a Name, &'a Arc<rscaler_model::Machine>)> + use<'a> {
        let source = MachineSource::Profile(self.name.clone());
        state.machines().filter(move |(_, machine)| machine.source == source)
    }

    /// Lists the hosts of a pool that are in use. The list comes from the state, because the state assigns these hosts.
    fn held_hosts(&self, state: &State) -> Vec<Listed> {
        let held = self.machines(state).filter_map(|(node, machine)| {
            Some(Listed::standby(state.standby_host(node)?, machine.token.as_ref()?))
        });
        held.filter(|host| !self.deleted.lock().contains(&host.id)).collect()
    }

    async fn start(&self, order: &Order, start: Option<&Value>) -> Result<LaunchResult, ProviderError> {
        let Some(host) = &order.choice.subnet else {
            let reason = format!(
                "no host of the pool `{}` is free: each one is in a cluster already, or could not be started",
                self.name
            );
            return Ok(LaunchResult::NoCapacity { reason });
        };
        let made =
            Ok(LaunchResult::Made(Launched { instance: host.clone(), details: "standby host".to_string() }));
        let Some(start) = start else { return made };
        let variables = [order_variables(order), host_variables(host)].concat();
        self.run("start", start, variables, Some(&order.token)).await.map_or_else(launch_failure, |_| made)
    }

    async fn create(&self, order: &Order, create: &Value) -> Result<LaunchResult, ProviderError> {
        // List first. If the profile is wrong, this fails before the first order, when no machine can be lost yet.
        let before = match self.list().await {
            Err(error) if !order.is_repeated && self.is_unproven() => {
                return Err(ProviderError::Refused(error.to_string()));
            }
            known => known?,
        };
        if let Some(found) = with_token(&before, &order.token) {
            return Ok(made(order, found));
        }
        // Refuse the order while the stray machine of the last failure still exists, because each further order would leave another
        // machine behind. All peers know that failure, because the cluster stores its reason.
        let failure = self.runner.handle.read(|state| state.scaling(&order.cluster)?.failure.clone());
        let blamed = failure.as_ref().and_then(|failure| StrayMachine::read(&failure.reason));
        if let Some(stray) =
            self.strays(&before).into_iter().find(|stray| blamed == Some(StrayMachine(stray.bare_id())))
        {
            return Err(ProviderError::Refused(stray_reason(stray)));
        }
        let mut variables = order_variables(order);
        variables.extend(order.choice.subnet.clone().map(|zone| ("RSCALER_ZONE", zone)));
        variables.extend(order.choice.instance_type.clone().map(|kind| ("RSCALER_TYPE", kind)));
        if let Err(failure) = self.run("create", create, variables, Some(&order.token)).await {
            return launch_failure(failure);
        }
        self.wait_until_listed(order, &before).await
    }

    /// Runs `list` until it prints the machine that `create` has made. `before` is the list from before `create` ran.
    async fn wait_until_listed(
        &self,
        order: &Order,
        before: &[Listed],
    ) -> Result<LaunchResult, ProviderError> {
        for left in (0..LISTS_AFTER_CREATE).rev() {
            let all = self.list().await?;
            if let Some(found) = with_token(&all, &order.token) {
                return Ok(made(order, found));
            }
            // The order of another peer is stored before its machine appears, and a tag may follow its machine.
            self.runner
                .handle
                .linearize()
                .await
                .map_err(|error| ProviderError::Unknown(error.to_string()))?;
            for stray in self.strays(&all) {
                let is_new = before.iter().all(|old| old.id != stray.id);
                let has_foreign_token = !stray.token.is_empty() && !is_token(&stray.token);
                if is_new && (left == 0 || has_foreign_token) {
                    return Err(ProviderError::Refused(stray_reason(stray)));
                }
            }
            tokio::time::sleep(LIST_PAUSE).await;
        }
        Err(ProviderError::Refused(format!(
            "`create` has succeeded, but `list` prints no machine with the token {}",
            order.token
        )))
    }

    async fn run_delete(&self, script: &Value, machine: &Listed) -> Result<Vec<u8>, ScriptFailure> {
        let variables =
            vec![("RSCALER_ID", machine.bare_id().to_string()), ("RSCALER_TOKEN", machine.token.clone())];
        self.call(Call { field: "delete", script, owner: &machine.owner, variables, once: None }).await
    }

    /// Returns the machines that belong to no known order.
    fn strays<'a>(&self, all: &'a [Listed]) -> Vec<&'a Listed> {
        all.iter().filter(|machine| !machine.is_deleted() && !self.is_ordered(machine)).collect()
    }

    fn is_ordered(&self, machine: &Listed) -> bool {
        self.runner.handle.read(|state| state.node_of_token(&self.name, &machine.token).is_some())
    }

    /// Whether the machine may still exist. This is false only if `list` succeeds and shows that the machine is gone.
    async fn may_exist(&self, instance: &str) -> bool {
        let Ok(all) = self.list().await else { return true };
        all.iter().any(|machine| machine.instance() == instance && !machine.is_deleted())
    }

    fn surveyed_state(&self, instance: &str, all: &[Listed]) -> Result<MachineStatus, ProviderError> {
        match unknown_state_of(instance, all) {
            // This is not `Busy`, because the sweep may mistake `Busy` for the failure of a zone.
            Some(why) => Err(ProviderError::Refused(why)),
            None => Ok(MachineStatus::of(self.state_of(instance, all))),
        }
    }

    /// Whether there is no machine yet to show that the profile's scripts have ever worked.
    fn is_unproven(&self) -> bool {
        self.runner.handle.read(|state| self.machines(state).all(|(_, machine)| machine.instance.is_none()))
    }

    fn state_of(&self, instance: &str, all: &[Listed]) -> InstanceState {
        let is_deleted = self.deleted.lock().contains(instance);
        if let Some(found) = all.iter().find(|machine| machine.instance() == instance) {
            return found.state();
        }
        let stored = self.runner.handle.read(|state| {
            let (_, machine) =
                self.machines(state).find(|(_, machine)| machine.instance.as_deref() == Some(instance))?;
            Some((machine.stage, !machine.unreached_by.is_empty()))
        });
        match stored {
            _ if is_deleted => InstanceState::Gone("it was deleted".to_string()),
            Some((MachineStage::Requested, _)) => {
                InstanceState::Gone("`list` no longer prints it".to_string())
            }
            // The machine is reported as stopped and not as missing. The sweep does not trust an empty list, so the cluster's last machine
            // would otherwise never be replaced.
            Some((MachineStage::InService, true)) => {
                InstanceState::Stopped("`list` does not print it, and it does not answer".to_string())
            }
            _ => InstanceState::Missing,
        }
    }

    /// Returns the listed machines that have a token. If the state does not know a token, the machine may belong to somebody else. It
    /// is then marked as `served`, so that the sweep reports it and does not delete it.
    fn own(&self, all: &[Listed]) -> Vec<OwnInstance> {
        if self.profile.is_pool() {
            return Vec::new();
        }
        let own =
            all.iter().filter(|machine| !machine.is_deleted() && !machine.token.is_empty()).map(|machine| {
                let node =
                    self.runner.handle.read(|state| state.node_of_token(&self.name, &machine.token).cloned());
                OwnInstance {
                    instance: machine.instance(),
                    token: machine.token.clone(),
                    served: node.is_none(),
                    node: node
                        .or_else(|| machine.name.clone())
                        .unwrap_or_else(|| self.name.clone())
                        .to_string(),
                    cluster: String::new(),
                    started: 0,
                    tags: BTreeMap::new(),
                }
            });
        own.collect()
    }
}

fn made(order: &Order, found: &Listed) -> LaunchResult {
    let kind = order.choice.instance_type.as_deref().unwrap_or("machine");
    let details = order.choice.subnet.as_ref().map_or(kind.to_string(), |zone| format!("{kind}, {zone}"));
    LaunchResult::Made(Launched { instance: found.instance(), details })
}

fn with_token<'a>(all: &'a [Listed], token: &str) -> Option<&'a Listed> {
    all.iter().find(|machine| machine.token == token && !machine.is_deleted())
}

/// Returns a message if `list` gives the machine an unknown state. Callers treat that like a failed request for this machine.
fn unknown_state_of(instance: &str, all: &[Listed]) -> Option<String> {
    all.iter().find(|machine| machine.instance() == instance)?.unknown_state_message()
}

fn stray_reason(stray: &Listed) -> String {
    format!(
        "{} that `create` got. No further one is ordered until the scripts are fixed, or that machine is deleted",
        StrayMachine(stray.bare_id())
    )
}

fn order_variables(order: &Order) -> Vec<(&'static str, String)> {
    vec![
        ("RSCALER_TOKEN", order.token.clone()),
        ("RSCALER_MACHINE", order.node.to_string()),
        ("RSCALER_CLUSTER", order.cluster.to_string()),
    ]
}

fn host_variables(host: &str) -> Vec<(&'static str, String)> {
    let (hostname, port) = MachineProfile::address(host);
    [("RSCALER_ADDRESS", hostname.to_string())]
        .into_iter()
        .chain(port.map(|port| ("RSCALER_PORT", port.to_string())))
        .collect()
}

fn launch_failure(failure: ScriptFailure) -> Result<LaunchResult, ProviderError> {
    match failure.code {
        Some(NO_CAPACITY) => Ok(LaunchResult::NoCapacity { reason: failure.why }),
        Some(_) => Err(ProviderError::Refused(failure.why)),
        None => Err(ProviderError::Unknown(failure.why)),
    }
}

#[async_trait]
impl Provider for Profile {
    async fn launch(&self, order: &Order) -> Result<LaunchResult, ProviderError> {
        match &self.profile.supply {
            Supply::Pool { start, .. } => self.start(order, start.as_ref()).await,
            Supply::Scripts { create, .. } => self.create(order, create).await,
        }
    }

    async fn find(&self, token: &str) -> Result<Option<Launched>, ProviderError> {
        Ok(with_token(&self.list().await?, token)
            .map(|machine| Launched { instance: machine.instance(), details: String::new() }))
    }

    async fn describe(&self, instance: &str) -> Result<InstanceState, ProviderError> {
        let all = self.list().await?;
        let state = self.state_of(instance, &all);
        // A new machine with an address may count as running, because a login then shows whether it runs. Waiting for a known state name
        // would end in its deletion.
        let may_run =
            matches!(state, InstanceState::Running { .. }) && !self.deleted.lock().contains(instance);
        match unknown_state_of(instance, &all) {
            Some(why) if !may_run => Err(ProviderError::Busy(why)),
            _ => Ok(state),
        }
    }

    async fn console(&self, instance: &str) -> Result<Option<String>, ProviderError> {
        Ok(self
            .list()
            .await?
            .into_iter()
            .find(|machine| machine.instance() == instance)
            .and_then(|machine| machine.console()))
    }

    async fn terminate(&self, instance: &str) -> Result<(), ProviderError> {
        let ended = match &self.profile.supply {
            Supply::Pool { stop: None, .. } => Ok(Vec::new()),
            Supply::Pool { stop: Some(stop), .. } => {
                self.run("stop", stop, host_variables(instance), None).await
            }
            Supply::Scripts { delete, .. } => {
                // Delete only a machine that is still listed, because its id may belong to another machine by now. If the list was
                // wrong, the sweep finds the machine by its token.
                let all = self.list().await?;
                match all.iter().find(|machine| machine.instance() == instance && !machine.is_deleted()) {
                    Some(machine) => self.run_delete(delete, machine).await,
                    None => Ok(Vec::new()),
                }
            }
        };
        if let Err(failure) = ended {
            // Many tools fail for a machine that is gone already.
            match failure.code {
                Some(_) if !self.may_exist(instance).await => {}
                Some(_) => return Err(ProviderError::Refused(failure.why)),
                None => return Err(ProviderError::Unknown(failure.why)),
            }
        }
        self.deleted.lock().insert(instance.to_string());
        Ok(())
    }

    async fn own_instances(&self) -> Result<Vec<OwnInstance>, ProviderError> {
        Ok(self.own(&self.list().await?))
    }

    async fn survey(&self, machines: &[Watched]) -> Survey {
        let all = self.list().await;
        let machine_statuses = machines.iter().map(|Watched { instance, .. }| {
            let observed =
                all.as_ref().map_err(Clone::clone).and_then(|all| self.surveyed_state(instance, all));
            (instance.clone(), observed)
        });
        let machine_statuses = machine_statuses.collect();
        Survey {
            own: all.map(|all| self.own(&all)),
            machine_statuses,
            replace_unhealthy: None,
            is_throttled: false,
        }
    }

    fn is_pool(&self) -> bool {
        self.profile.is_pool()
    }

    fn boots(&self) -> bool {
        !matches!(self.profile.supply, Supply::Pool { start: None, .. })
    }
}
