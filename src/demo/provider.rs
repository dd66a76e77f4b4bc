//! Simulated hosts of `rscaler demo`. The demo has no real load balancer: it spreads its traffic over the machines in service.

use std::path::PathBuf;

use async_trait::async_trait;

use crate::machines;
use crate::machines::Described;
use rscaler_cloud::{InstanceState, LaunchResult, Launched, Order, OwnInstance, Provider, ProviderError};

/// The demo that this peer belongs to.
pub struct Demo {
    socket: PathBuf,
}

impl Demo {
    /// Talks to the demo at this socket.
    pub fn new(socket: PathBuf) -> Demo {
        Demo { socket }
    }

    async fn ask(&self, order: machines::Order) -> Result<Vec<Described>, ProviderError> {
        machines::order(&self.socket, order).await.map_err(|error| ProviderError::Busy(format!("{error:#}")))
    }
}

fn launched(found: &Described) -> Launched {
    Launched { instance: found.machine.id.clone(), details: "simulated host".to_string() }
}

#[async_trait]
impl Provider for Demo {
    async fn launch(&self, order: &Order) -> Result<LaunchResult, ProviderError> {
        let order = machines::Order::Launch { node: order.node.to_string(), token: order.token.clone() };
        let made = self.ask(order).await?;
        match made.first() {
            Some(machine) => Ok(LaunchResult::Made(launched(machine))),
            None => Err(ProviderError::Busy("the demo has started no host".to_string())),
        }
    }

    async fn find(&self, token: &str) -> Result<Option<Launched>, ProviderError> {
        Ok(self.ask(machines::Order::Find(token.to_string())).await?.first().map(launched))
    }

    async fn describe(&self, instance: &str) -> Result<InstanceState, ProviderError> {
        let found = self.ask(machines::Order::Find(instance.to_string())).await?;
        Ok(match found.first() {
            Some(found) => InstanceState::Running {
                hostname: "127.0.0.1".to_string(),
                port: Some(found.port),
                impaired: None,
            },
            None => InstanceState::Gone("the demo has no such host".to_string()),
        })
    }

    async fn console(&self, _: &str) -> Result<Option<String>, ProviderError> {
        Ok(None)
    }

    async fn terminate(&self, instance: &str) -> Result<(), ProviderError> {
        self.ask(machines::Order::Terminate(instance.to_string())).await.map(drop)
    }

    async fn enter_service(&self, instance: &str) -> Result<(), ProviderError> {
        self.ask(machines::Order::Serve(instance.to_string(), true)).await.map(drop)
    }

    async fn leave_service(&self, instance: &str) -> Result<(), ProviderError> {
        if self.ask(machines::Order::Find(instance.to_string())).await?.is_empty() {
            return Ok(());
        }
        self.ask(machines::Order::Serve(instance.to_string(), false)).await.map(drop)
    }

    async fn own_instances(&self) -> Result<Vec<OwnInstance>, ProviderError> {
        let all = self.ask(machines::Order::List).await?;
        let ours = all.into_iter().map(|Described { machine, .. }| OwnInstance {
            instance: machine.id,
            token: machine.token,
            node: machine.node,
            cluster: String::new(),
            served: machine.serves,
            started: 0,
            tags: Default::default(),
        });
        Ok(ours.collect())
    }
}
