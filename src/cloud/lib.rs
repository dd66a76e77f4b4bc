//! The interface that each cloud implements, so that rscaler can launch, watch and delete its machines.

pub mod survey;
pub mod targets;

use std::collections::BTreeMap;

use async_trait::async_trait;
use rscaler_model::target_groups::Withdrawals;
use rscaler_model::{MachineChoice, Name, Registration};
use rscaler_planners::target_groups::{Call, Host, Observed};

use crate::survey::{MachineStatus, Survey, Watched};

/// The tag of instances that a control plane has launched.
pub const LAUNCHED: &str = "rscaler:control-plane";

/// The operations of one cloud, as configured by one profile. The default methods suit a cloud that has neither zones nor load balancers.
#[async_trait]
pub trait Provider: Send + Sync {
    /// The availability zones of the profile's subnets, keyed by subnet. Subnets whose zone is unknown are left out.
    async fn zones(&self) -> BTreeMap<String, String> {
        BTreeMap::new()
    }

    /// Orders a machine. If one was ordered with this token before, returns that one. The order is complete: the machine has
    /// its tags from the beginning. After repeated [`ProviderError::Unknown`], the caller tries another zone.
    async fn launch(&self, order: &Order) -> Result<LaunchResult, ProviderError>;

    /// The machine that was ordered with this token, if the provider knows one. `None` may also mean that it does not know
    /// it yet.
    async fn find(&self, token: &str) -> Result<Option<Launched>, ProviderError>;

    /// Returns the current state of a machine.
    async fn describe(&self, instance: &str) -> Result<InstanceState, ProviderError>;

    /// What the machine's console shows, if the provider keeps that.
    async fn console(&self, instance: &str) -> Result<Option<String>, ProviderError>;

    /// Deletes a machine. Succeeds if it is deleted already.
    async fn terminate(&self, instance: &str) -> Result<(), ProviderError>;

    /// Whether the provider says that it would refuse to delete a machine.
    async fn is_protected(&self, _instance: &str) -> bool {
        false
    }

    /// Returns where a machine must be registered: in the load balancers of the current profile, and in its cluster's target groups.
    async fn registrations(
        &self,
        _instance: &str,
        _target_groups: &[String],
    ) -> Result<Vec<Registration>, ProviderError> {
        Ok(Vec::new())
    }

    /// Marks a machine as in service. Harmless if repeated.
    async fn enter_service(&self, _instance: &str) -> Result<(), ProviderError> {
        Ok(())
    }

    /// Notifies the provider that a machine is about to be deleted. Harmless if repeated.
    async fn leave_service(&self, _instance: &str) -> Result<(), ProviderError> {
        Ok(())
    }

    /// Reads the state of these hosts in load balancers and scaling groups, and the sizes of the groups whose limits rscaler has changed.
    async fn observe_targets(&self, _hosts: &[Host], _withdrawals: &Withdrawals) -> Observed {
        Observed::default()
    }

    /// Begins a change, and returns without waiting for it. [`Provider::observe_targets`] shows when it is complete.
    async fn change_targets(&self, _call: &Call) -> Result<(), ProviderError> {
        Err(ProviderError::Refused("this provider has no load balancers".to_string()))
    }

    /// All machines that this control plane has ordered through this profile and that are not deleted.
    async fn own_instances(&self) -> Result<Vec<OwnInstance>, ProviderError>;

    /// Lists all machines of this control plane, and reads the states of `machines`. The default sends one request for each machine. A
    /// provider with a rate limit overrides it to send fewer.
    async fn survey(&self, machines: &[Watched]) -> Survey {
        let own = self.own_instances().await;
        let mut machine_statuses = BTreeMap::new();
        for Watched { instance, .. } in machines {
            machine_statuses.insert(instance.clone(), self.describe(instance).await.map(MachineStatus::of));
        }
        Survey { own, machine_statuses, replace_unhealthy: None, is_throttled: false }
    }

    /// Whether the provider hands out existing machines. If so, an unanswered order can't create a machine later.
    fn is_pool(&self) -> bool {
        false
    }

    /// Whether a machine may have to boot before it answers.
    fn boots(&self) -> bool {
        true
    }

    /// Returns the machines that the provider is about to interrupt, each with the reason. Some may not belong to this control plane.
    async fn interrupted(&self) -> Result<BTreeMap<String, String>, ProviderError> {
        Ok(BTreeMap::new())
    }
}

/// An order of one machine.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Order {
    /// The name of the node that the machine will become.
    pub node: Name,
    /// The cluster of the node.
    pub cluster: Name,
    /// Identifies the order; at most 64 ASCII characters.
    pub token: String,
    /// The instance type, the subnet and the market. This choice is stored with the token, and never changes for that token.
    pub choice: MachineChoice,
    /// Whether this order may have been sent before.
    pub is_repeated: bool,
}

/// The answer to an order.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum LaunchResult {
    /// The provider makes the machine, or has made it before.
    Made(Launched),
    /// The provider has no capacity for the order's choice, and has made no machine.
    NoCapacity {
        /// What was asked for, and the provider's answer.
        reason: String,
    },
}

/// A machine that was ordered.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Launched {
    /// The provider's id of the machine.
    pub instance: String,
    /// Its kind and place, such as `t3.small, eu-west-1a`.
    pub details: String,
}

/// What a provider says about a machine.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum InstanceState {
    /// It is being made, or the provider does not know it yet.
    Starting,
    /// The machine is running.
    Running {
        /// The host name or address at which peers reach it.
        hostname: String,
        /// The SSH port, if it is not that of the SSH profile.
        port: Option<u16>,
        /// The reason why the provider considers the machine broken. `None` if it does not.
        impaired: Option<String>,
    },
    /// The provider does not know it, although it is not new: it was deleted long ago, or belongs to another account.
    Missing,
    /// The machine does not run, but still has its disks and may be started again. The text is the reason.
    Stopped(String),
    /// The machine does not run and will not run again. The text is the reason.
    Gone(String),
    /// The machine will never run, because the provider found no capacity for it after it had accepted the order.
    NoCapacity(String),
}

/// A machine that this control plane has ordered.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OwnInstance {
    /// The provider's id of the machine.
    pub instance: String,
    /// The token of its order.
    pub token: String,
    /// The node that it was ordered for.
    pub node: String,
    /// The cluster of the node.
    pub cluster: String,
    /// Whether it was ever in service.
    pub served: bool,
    /// When it was started, in ms since the Unix epoch.
    pub started: i64,
    /// Its tags at the provider.
    pub tags: BTreeMap<String, String>,
}

/// Why a provider did not do what it was asked to do.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum ProviderError {
    /// The provider refuses the request, and would refuse it again, for example for a missing permission, a wrong parameter or a quota.
    #[error("{0}")]
    Refused(String),
    /// The provider can't carry out the request now, because of missing capacity, too many requests or an internal error.
    #[error("{0}")]
    Busy(String),
    /// The provider did not answer, so it may have carried out the request.
    #[error("{0}")]
    Unknown(String),
}

/// The keys of an account at AWS, or at a cloud with the same API. It has no `Debug`, so that they are never logged.
#[derive(serde::Deserialize)]
pub struct AccountKeys {
    pub access_key_id: String,
    /// Signs requests.
    pub secret_access_key: String,
    /// Only temporary keys have a session token.
    pub session_token: Option<String>,
}
