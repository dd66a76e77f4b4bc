//! Shows the site's machines to the real sweep, and to the comparison after a restore. Both run in simulated time.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use rscaler_cloud::{InstanceState, LaunchResult, Launched, Order, OwnInstance, Provider, ProviderError};

use rscaler_handle::Handle;
use rscaler_inventory::{ReplicatedHostKeys, Targets};
use rscaler_providers::sweep::Sweeper;
use rscaler_providers::{Providers, restore};
use rscaler_ssh::{Options, Pool};
use rscaler_state::testing::secs;
use tokio::runtime::{Builder, Runtime};
use tokio_util::sync::CancellationToken;

use super::{INTERVAL, wall, web};
use crate::oracle::Act;
use crate::site::Machine;
use crate::world::World;

pub(super) struct Sweep {
    /// It has no I/O driver, so nothing in it can open a connection.
    runtime: Runtime,
    cloud: Arc<Cloud>,
}

#[derive(Default)]
struct Cloud {
    /// A copy of the site's machines.
    machines: Mutex<Vec<Machine>>,
    /// The machines that the sweep has deleted from that copy.
    deleted: Mutex<Vec<Machine>>,
}

impl Sweep {
    pub(super) fn start(handle: &Handle, control_plane: String) -> Sweep {
        let runtime = Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
        let cloud = Arc::new(Cloud::default());
        let pool = Pool::new(Options::default(), Arc::new(ReplicatedHostKeys::new(handle.clone())));
        let ssh = (Arc::new(Targets::new(handle.clone())), pool);
        let providers = Arc::new(Providers::new(handle.clone(), control_plane, ssh, Some(cloud.clone())));
        runtime.spawn(restore::run(handle.clone(), Arc::clone(&providers), CancellationToken::new()));
        runtime.spawn(Sweeper::new(handle.clone(), providers).run(CancellationToken::new()));
        Sweep { runtime, cloud }
    }
}

impl World {
    /// Lets one interval pass for the sweep.
    pub(crate) fn sweep(&mut self) {
        if !self.setup.supply.has_policy() {
            return;
        }
        let Sweep { runtime, cloud } = &self.plane.sweep;
        cloud.machines.lock().clone_from(&self.site.machines);
        runtime.block_on(async {
            tokio::time::advance(secs(INTERVAL.into())).await;
            tokio::task::yield_now().await;
        });
        let deleted = std::mem::take(&mut *cloud.deleted.lock());
        for machine in deleted {
            self.act(Act::Delete(machine.address));
        }
    }
}

#[async_trait::async_trait]
impl Provider for Cloud {
    async fn launch(&self, _: &Order) -> Result<LaunchResult, ProviderError> {
        Err(ProviderError::Refused("only executors launch machines".to_string()))
    }

    async fn find(&self, token: &str) -> Result<Option<Launched>, ProviderError> {
        let machines = self.machines.lock();
        let found = machines.iter().find(|machine| machine.token == token);
        Ok(found.map(|machine| Launched { instance: machine.instance.clone(), details: String::new() }))
    }

    async fn describe(&self, instance: &str) -> Result<InstanceState, ProviderError> {
        Ok(match self.machines.lock().iter().find(|machine| machine.instance == instance) {
            Some(machine) => {
                InstanceState::Running { hostname: machine.address.clone(), port: None, impaired: None }
            }
            None => InstanceState::Gone("it was deleted".to_string()),
        })
    }

    async fn console(&self, _: &str) -> Result<Option<String>, ProviderError> {
        Ok(None)
    }

    async fn terminate(&self, instance: &str) -> Result<(), ProviderError> {
        self.deleted
            .lock()
            .extend(self.machines.lock().extract_if(.., |machine| machine.instance == instance));
        Ok(())
    }

    async fn own_instances(&self) -> Result<Vec<OwnInstance>, ProviderError> {
        let machines = self.machines.lock();
        let own = machines.iter().map(|machine| OwnInstance {
            instance: machine.instance.clone(),
            token: machine.token.clone(),
            node: machine.ordered_as.clone(),
            cluster: web().to_string(),
            served: machine.is_set_up,
            started: wall(machine.launched_at).0,
            tags: BTreeMap::new(),
        });
        Ok(own.collect())
    }
}
