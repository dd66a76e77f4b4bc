//! Finds the provider of a machine.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rscaler_handle::Handle;
use rscaler_model::{MachineSource, Name};
use rscaler_types::{Ec2Checked, Ec2Instance, Ec2Instances, Ec2Policy};

use crate::profile::{self, Runner};
use rscaler_cloud::{InstanceState, Provider, ProviderError};
use rscaler_inventory::{Targets, ValueError};
use rscaler_ssh::Pool;

/// A function that returns the owner ids whose machines are wanted, given the id of this control plane.
pub(crate) type OwnerIds = fn(&rscaler_state::State, &str) -> Vec<String>;

/// Why this peer can't use a provider, or got no result from it.
#[derive(Debug, thiserror::Error)]
pub enum AccessError {
    /// The state has no EC2 profile with this name.
    #[error("there is no ec2-profile `{0}`")]
    NoEc2Profile(Name),
    /// The state has no machine profile with this name.
    #[error("there is no machine-profile `{0}`")]
    NoMachineProfile(Name),
    /// The user data or the credentials of an EC2 profile can't be read.
    #[error("ec2-profile `{0}`: {1}")]
    UnreadableValue(Name, ValueError),
    /// The credentials of an EC2 profile are missing or malformed, or its role can't be assumed.
    #[error("ec2-profile `{0}`: {1}")]
    UnusableCredentials(Name, ProviderError),
    /// Only the peers of a demo can reach its simulated machines.
    #[error("this peer does not belong to a demo")]
    NotInDemo,
    /// The feature `aws` was off when this program was built.
    #[error("this peer was built without the SDK for EC2")]
    BuiltWithoutEc2,
    /// The provider has failed a request.
    #[error(transparent)]
    Request(#[from] ProviderError),
}

/// The providers that this peer can use.
pub struct Providers {
    #[cfg(feature = "aws")]
    ec2: crate::ec2_profiles::Profiles,
    demo: Option<Arc<dyn Provider>>,
    profiles: Arc<Runner>,
}

impl Providers {
    /// Reads the profiles in the state of `handle`. `control_plane` marks machines as those of this control plane, and `demo` is the
    /// provider of the demo that this peer belongs to.
    /// The scripts of machine profiles reach their nodes through `ssh`.
    pub fn new(
        handle: Handle,
        control_plane: String,
        ssh: (Arc<Targets>, Pool),
        demo: Option<Arc<dyn Provider>>,
    ) -> Providers {
        Providers {
            profiles: Arc::new(Runner::new(handle.clone(), control_plane.clone(), ssh)),
            #[cfg(feature = "aws")]
            ec2: crate::ec2_profiles::Profiles::new(handle, control_plane),
            demo,
        }
    }

    /// Returns a copy of these providers that lists the machines of the control plane from which the backup was made.
    pub(super) fn of_original(&self) -> Providers {
        let owner_ids = rscaler_state::ownership::inquired_owners;
        Providers {
            profiles: Arc::new(self.profiles.with_owners(owner_ids)),
            #[cfg(feature = "aws")]
            ec2: self.ec2.with_owners(owner_ids),
            demo: self.demo.clone(),
        }
    }

    /// Checks an EC2 profile without changing anything.
    ///
    /// # Errors
    /// Why this peer can't use the profile.
    pub async fn check(&self, profile: &Name) -> Ec2Checked {
        #[cfg(feature = "aws")]
        let findings = self.ec2.check(profile).await;
        #[cfg(not(feature = "aws"))]
        let findings = no_ec2(profile);
        findings.map_err(|error| error.to_string())
    }

    /// The IAM policy that an EC2 profile needs.
    ///
    /// # Errors
    /// There is no such profile.
    pub fn policy(&self, profile: &Name) -> Result<Ec2Policy, AccessError> {
        #[cfg(feature = "aws")]
        return self.ec2.policy(profile);
        #[cfg(not(feature = "aws"))]
        no_ec2(profile)
    }

    /// Lists the running instances that have a tag, including those that rscaler has not launched.
    ///
    /// # Errors
    /// Why this peer can't list them.
    pub async fn instances(&self, profile: &Name, key: &str, value: &str) -> Ec2Instances {
        let instances = self.tagged(profile, key, value).await.map_err(|error| error.to_string())?;
        instances.into_iter().map(|instance| instance.map_err(|error| error.to_string())).collect()
    }

    /// Works like [`Providers::instances`], but an instance that can't become a node does not make the whole list fail.
    pub(super) async fn tagged(
        &self,
        profile: &Name,
        key: &str,
        value: &str,
    ) -> Result<Vec<Result<Ec2Instance, ProviderError>>, AccessError> {
        #[cfg(feature = "aws")]
        return Ok(self.ec2.get(profile).await?.running(key, value).await?);
        #[cfg(not(feature = "aws"))]
        no_ec2((profile, key, value))
    }

    /// Returns the current states of instances, keyed by their ids.
    ///
    /// # Errors
    /// Why this peer can't ask.
    pub(super) async fn states(
        &self,
        profile: &Name,
        ids: Vec<String>,
    ) -> Result<BTreeMap<String, InstanceState>, AccessError> {
        #[cfg(feature = "aws")]
        return Ok(self.ec2.get(profile).await?.states(ids).await?);
        #[cfg(not(feature = "aws"))]
        no_ec2((profile, ids))
    }

    /// Returns which of these instances are in the warm pool of an Auto Scaling group.
    ///
    /// # Errors
    /// Why this peer can't ask.
    pub(super) async fn in_warm_pool(
        &self,
        profile: &Name,
        ids: &[String],
    ) -> Result<BTreeSet<String>, AccessError> {
        #[cfg(feature = "aws")]
        return Ok(self.ec2.get(profile).await?.in_warm_pool(ids).await?);
        #[cfg(not(feature = "aws"))]
        no_ec2((profile, ids))
    }

    /// Returns what an instance of EC2 has printed on its console.
    pub(super) async fn console(
        &self,
        profile: &Name,
        instance: &str,
    ) -> Result<Option<String>, AccessError> {
        #[cfg(feature = "aws")]
        return Ok(self.ec2.open(profile).await?.console(instance).await?);
        #[cfg(not(feature = "aws"))]
        no_ec2((profile, instance))
    }

    /// Returns the runner for scripts.
    pub(super) fn runner(&self) -> &Runner {
        &self.profiles
    }

    /// The provider of a machine.
    ///
    /// # Errors
    /// Why this peer can't use it.
    pub async fn of(&self, source: &MachineSource) -> Result<Arc<dyn Provider>, AccessError> {
        match source {
            #[cfg(feature = "aws")]
            MachineSource::Ec2(profile) => self.ec2.open(profile).await,
            #[cfg(not(feature = "aws"))]
            MachineSource::Ec2(profile) => no_ec2(profile),
            MachineSource::Profile(profile) => profile::open(&self.profiles, profile),
            MachineSource::Demo => self.demo.clone().ok_or(AccessError::NotInDemo),
        }
    }
}

/// The keys for AWS in `credentials`, or else those that this peer finds.
///
/// # Errors
/// `credentials` has the wrong form, or this peer finds no keys.
pub fn account_keys<'a>(
    region: &'a str,
    credentials: Option<&'a str>,
) -> futures::future::BoxFuture<'a, Result<rscaler_cloud::AccountKeys, AccessError>> {
    #[cfg(feature = "aws")]
    return Box::pin(async move { Ok(rscaler_ec2::account_keys(region, credentials).await?) });
    #[cfg(not(feature = "aws"))]
    Box::pin(std::future::ready(no_ec2((region, credentials))))
}

#[cfg(not(feature = "aws"))]
fn no_ec2<T, A>(_: A) -> Result<T, AccessError> {
    Err(AccessError::BuiltWithoutEc2)
}
