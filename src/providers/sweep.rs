//! Compares what providers have with what the state knows, once a minute. Only the leader does this. Machines that are gone or do not
//! work are reported, so that others take their place. A machine that this control plane has ordered but does not know any more is
//! deleted if it was never in service, and only reported otherwise.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use rscaler_raft::command::{Command, MachineSeen, MachineState};
use rscaler_raft::handle::Handle;
use rscaler_raft::model::{Actor, Kind, Machine, MachineSource, MachineStage, Name, Timestamp};
use tokio::time::{MissedTickBehavior, interval, timeout};
use tokio_util::sync::CancellationToken;
use tracing::warn;

use super::follow::follow_tags;
use super::{InstanceState, OwnInstance, Provider, ProviderError, Providers};

const PERIOD: Duration = Duration::from_secs(60);
/// Younger machines may belong to a run whose entry this peer does not know yet.
const ORPHAN_AGE_MS: i64 = 15 * 60 * 1000;

/// The loop. It remembers what it has reported.
pub(crate) struct Sweeper {
    handle: Handle,
    providers: Arc<Providers>,
    /// Orphans that were reported, by the provider's id.
    reported: BTreeSet<String>,
    /// Machines that were impaired the last time. A single failed check does not count.
    impaired: BTreeSet<String>,
}

impl Sweeper {
    pub(crate) fn new(handle: Handle, providers: Arc<Providers>) -> Sweeper {
        Sweeper { handle, providers, reported: BTreeSet::new(), impaired: BTreeSet::new() }
    }

    pub(crate) async fn run(mut self, stop: CancellationToken) {
        let mut ticks = interval(PERIOD);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            tokio::select! {
                biased;
                () = stop.cancelled() => return,
                _ = ticks.tick() => {}
            }
            if !self.handle.leadership().borrow().is_local() {
                continue;
            }
            tokio::select! {
                biased;
                () = stop.cancelled() => return,
                () = self.sweep() => {}
            }
        }
    }

    async fn sweep(&mut self) {
        let sources: BTreeSet<MachineSource> = self.handle.read(|state| {
            let profiles =
                state.objects_of(Kind::Ec2Profile).map(|(name, _)| MachineSource::Ec2(name.clone()));
            profiles.chain(state.machines().map(|(_, machine)| machine.source.clone())).collect()
        });
        let now = self.handle.read(|state| state.clock().wall);
        let mut seen = Vec::new();
        for source in sources {
            let provider = match self.providers.of(&source).await {
                Ok(provider) => provider,
                Err(error) => {
                    warn!(?source, error, "its machines can't be looked at");
                    continue;
                }
            };
            match self.compare(&source, &*provider, now).await {
                Ok(found) => seen.extend(found),
                Err(error) => warn!(?source, %error, "its machines could not be looked at"),
            }
        }
        for part in seen.chunks(MachineSeen::MACHINES_MAX) {
            if let Err(error) = self.handle.submit(Actor::System, Command::SeeMachines(part.to_vec())).await {
                warn!(%error, "the state of machines could not be reported");
            }
        }
        if timeout(PERIOD, follow_tags(&self.handle, &self.providers)).await.is_err() {
            warn!("not all clusters that follow a tag could be compared with their instances in time");
        }
    }

    async fn compare(
        &mut self,
        source: &MachineSource,
        provider: &dyn Provider,
        now: Timestamp,
    ) -> Result<Vec<MachineSeen>, ProviderError> {
        let ours = provider.own_instances().await?;
        // Read after the list: a machine that is on the list had its row before it was ordered.
        if self.handle.linearize().await.is_err() {
            return Ok(Vec::new());
        }
        let known: BTreeMap<Name, Arc<Machine>> = self.handle.read(|state| {
            let of_source = state.machines().filter(|(_, machine)| machine.source == *source);
            of_source.map(|(node, machine)| (node.clone(), Arc::clone(machine))).collect()
        });
        let mut seen = Vec::new();
        let mut missing = Vec::new();
        let mut is_any_known = !ours.is_empty();
        for (node, machine) in &known {
            let (MachineStage::InService, Some(instance)) = (machine.stage, &machine.instance) else {
                continue;
            };
            match provider.describe(instance).await {
                // The profile has the credentials of another account now.
                Ok(InstanceState::Missing) if self.handle.read(|state| state.is_reached(node)) => {
                    warn!(%node, "the provider does not know its machine, but the node still answers");
                }
                Ok(InstanceState::Missing) => missing.push((node, instance)),
                Ok(sight) => {
                    is_any_known = true;
                    seen.extend(self.judge(node, machine, sight));
                }
                Err(error) => warn!(%node, %error, "its machine could not be looked at"),
            }
        }
        if is_any_known {
            let reason = "the provider does not know it any more";
            seen.extend(
                missing.into_iter().map(|(node, instance)| saw(node, instance, MachineState::Gone, reason)),
            );
        } else if !missing.is_empty() {
            warn!(
                ?source,
                "the provider knows none of its machines: are its credentials those of another account?"
            );
        }
        let tokens: BTreeSet<&String> = known.values().filter_map(|machine| machine.token.as_ref()).collect();
        for orphan in ours.iter().filter(|machine| !tokens.contains(&machine.token)) {
            match self.clear(orphan, provider, now).await {
                Ok(cleared) => seen.extend(cleared),
                Err(error) => warn!(instance = orphan.instance, %error, "an orphan could not be deleted"),
            }
        }
        Ok(seen)
    }

    /// What to report about a machine in service.
    fn judge(&mut self, node: &Name, machine: &Machine, sight: InstanceState) -> Option<MachineSeen> {
        let instance = machine.instance.as_ref()?;
        let was_impaired = self.impaired.remove(instance);
        match sight {
            InstanceState::Gone(why) => Some(saw(node, instance, MachineState::Gone, &why)),
            InstanceState::Stopped(_) | InstanceState::Running { impaired: Some(_), .. }
                if machine.impaired =>
            {
                None
            }
            InstanceState::Stopped(why) | InstanceState::Running { impaired: Some(why), .. } => {
                if !was_impaired {
                    self.impaired.insert(instance.clone());
                }
                was_impaired.then(|| saw(node, instance, MachineState::Impaired, &why))
            }
            InstanceState::Running { .. } => {
                machine.impaired.then(|| saw(node, instance, MachineState::Recovered, ""))
            }
            InstanceState::Starting | InstanceState::Missing => None,
        }
    }

    /// Deletes or reports a machine that the state does not know.
    async fn clear(
        &mut self,
        orphan: &OwnInstance,
        provider: &dyn Provider,
        now: Timestamp,
    ) -> Result<Option<MachineSeen>, ProviderError> {
        if now.0 - orphan.started < ORPHAN_AGE_MS || self.reported.contains(&orphan.instance) {
            return Ok(None);
        }
        let Ok(node) = Name::new(&orphan.node) else { return Ok(None) };
        let reason = if orphan.served {
            "it was in service, and this control plane no longer knows it: delete it, or add a node for it"
        } else {
            provider.terminate(&orphan.instance).await?;
            "it never came into service, and was deleted"
        };
        self.reported.insert(orphan.instance.clone());
        let (instance, reason) = (orphan.instance.clone(), reason.to_string());
        Ok(Some(MachineSeen { node, instance, state: MachineState::Orphaned, reason }))
    }
}

fn saw(node: &Name, instance: &str, state: MachineState, reason: &str) -> MachineSeen {
    MachineSeen { node: node.clone(), instance: instance.to_string(), state, reason: reason.to_string() }
}

#[cfg(all(test, feature = "aws"))]
mod tests {
    #![allow(clippy::unwrap_used)]
    use rscaler_raft::model::{Elapsed, RunId};

    use super::*;
    use crate::providers::ec2::testing::Cloud;
    use crate::providers::ec2::tests::{connect, launch, profile};
    use crate::scheduler::wall_clock;
    use crate::testing::{World, name};

    #[tokio::test(flavor = "multi_thread")]
    async fn only_own_old_orphans_that_never_served_are_deleted_and_a_stopped_machine_is_impaired() {
        let (world, cloud) = (World::start().await, Cloud::start().await);
        let ec2 = connect(&profile(&cloud.url)).await;
        let unused = launch(&ec2, "unused").await.instance;
        let served = launch(&ec2, "served").await.instance;
        ec2.enter_service(&served).await.unwrap();
        let foreign = launch(&ec2, "foreign").await.instance;
        let tag = [
            ("Action", "CreateTags"),
            ("ResourceId.1", &foreign),
            ("Tag.1.Key", "rscaler:control-plane"),
            ("Tag.1.Value", "other"),
        ];
        cloud.call("ec2", &tag).await;
        let providers = Providers::new(world.handle.clone(), "plane-1".to_string(), None);
        let mut sweeper = Sweeper::new(world.handle.clone(), Arc::new(providers));
        let source = MachineSource::Ec2(name("web-ec2"));

        assert_eq!(sweeper.compare(&source, &ec2, wall_clock()).await, Ok(Vec::new()), "they are too young");
        let later = wall_clock() + Duration::from_secs(3600);
        let seen = sweeper.compare(&source, &ec2, later).await.unwrap();
        assert_eq!(seen.iter().map(|seen| &seen.instance).collect::<Vec<_>>(), [&unused, &served]);
        assert_eq!(cloud.instances("rscaler:cluster", "web").await, [served.clone(), foreign]);
        assert_eq!(sweeper.compare(&source, &ec2, later).await, Ok(Vec::new()), "each is reported once");

        let mut machine = Machine {
            cluster: name("web"),
            source,
            stage: MachineStage::InService,
            since: later,
            created: later,
            made_by: RunId(1),
            run: None,
            token: None,
            instance: Some(served.clone()),
            details: String::new(),
            failures: 0,
            not_before: Elapsed(0),
            unreachable: None,
            unreached_by: Default::default(),
            impaired: false,
            replace: None,
        };
        for (action, expected) in [
            ("StopInstances", None),
            ("StopInstances", Some(MachineState::Impaired)),
            ("StartInstances", Some(MachineState::Recovered)),
            ("TerminateInstances", Some(MachineState::Gone)),
        ] {
            cloud.call("ec2", &[("Action", action), ("InstanceId.1", &served)]).await;
            let seen = sweeper.judge(&name("served"), &machine, ec2.describe(&served).await.unwrap());
            assert_eq!(seen.map(|seen| seen.state), expected, "{action}");
            machine.impaired = expected == Some(MachineState::Impaired);
        }
    }
}
