//! Instances of EC2, and of other clouds with the same API.
//!
//! - `launch`: launches exactly one instance for each order. `choices`: in which zones it can do that.
//! - `request` and `template`: what a launch asks for.
//! - `instance_state`: the state of one instance. `survey`: of all of them. `reads` and `batch`: with few requests.
//! - `balancers`: classic load balancers and target groups. `health`: how they find their targets.
//! - `targets`: what they and the Auto Scaling groups say about all hosts. `auto_scaling`: standby and size limits.
//! - `check`: what is wrong with a profile or its permissions, before anything is launched. `policy`: which
//!   permissions it needs.
//! - `client` and `error`: how the SDK is set up, and what its errors mean. `http` and `rate_limit`: how its requests are sent.

mod auto_scaling;
mod balancers;
mod batch;
mod check;
mod choices;
mod client;
mod error;
mod health;
mod http;
mod instance_state;
mod launch;
mod missing;
pub mod policy;
mod rate_limit;
mod reads;
mod request;
mod running;
mod survey;
mod targets;
mod template;
#[cfg(any(test, feature = "testing"))]
#[doc(hidden)]
pub mod testing;

use std::collections::BTreeMap;
use std::time::Duration;

use async_trait::async_trait;
use aws_sdk_ec2::error::ProvideErrorMetadata;
use aws_sdk_ec2::types::{Filter, Instance, InstanceAttributeName, Tag};
use futures::future::BoxFuture;
use rscaler_model::target_groups::Withdrawals;
use rscaler_model::{Ec2Profile, Name, Registration};
use rscaler_planners::target_groups::{Call, Host, Observed};
use tracing::info;

pub use self::auto_scaling::GROUP_TAG;
pub use self::check::{check, check_clusters};
use self::client::Clients;
pub use self::client::account_keys;
use self::error::{NOT_FOUND, failure, is_forbidden};
use self::missing::Missing;
use self::reads::Reads;
use rscaler_cloud::survey::{Survey, Watched};
use rscaler_cloud::{InstanceState, LaunchResult, Launched, Order, OwnInstance, Provider, ProviderError};

/// The tag with the control plane's id.
const CONTROL_PLANE: &str = rscaler_cloud::LAUNCHED;
/// The tag with the name of the profile.
const PROFILE: &str = "rscaler:profile";
const NODE: &str = "rscaler:node";
const CLUSTER: &str = "rscaler:cluster";
/// The tag with the token of the order.
const TOKEN: &str = "rscaler:token";
/// The tag of instances that were in service.
const IN_SERVICE: &str = "rscaler:in-service";

/// The provider for one EC2 profile. It keeps connections, so make it once for each version of the profile.
pub struct Ec2 {
    name: Name,
    profile: Ec2Profile,
    user_data: Option<String>,
    /// The values of the tag [`CONTROL_PLANE`] that mark our instances. New ones get the first.
    owners: Vec<String>,
    clients: Clients,
    missing: Missing,
    reads: Reads,
    zones: tokio::sync::OnceCell<BTreeMap<String, String>>,
}

/// The texts that a profile refers to.
pub struct Texts {
    /// The content of `user_data`.
    pub user_data: Option<String>,
    /// The decrypted `credentials`: JSON with `access_key_id`, `secret_access_key` and perhaps `session_token`.
    pub credentials: Option<String>,
}

impl Ec2 {
    /// Prepares the connection to EC2 for the profile `name`. `owners` mark the instances of this control plane.
    ///
    /// # Errors
    /// There are no credentials, or they have the wrong form.
    pub fn new(
        name: Name,
        profile: Ec2Profile,
        texts: Texts,
        owners: Vec<String>,
    ) -> BoxFuture<'static, Result<Ec2, ProviderError>> {
        Box::pin(Ec2::with_timeout(name, profile, texts, owners, client::ANSWER_TIMEOUT))
    }

    async fn with_timeout(
        name: Name,
        profile: Ec2Profile,
        texts: Texts,
        owners: Vec<String>,
        answer_timeout: Duration,
    ) -> Result<Ec2, ProviderError> {
        let clients = Clients::new(&profile, texts.credentials.as_deref(), answer_timeout).await?;
        Ok(Ec2 {
            name,
            profile,
            user_data: texts.user_data,
            owners,
            clients,
            missing: Missing::default(),
            reads: Reads::default(),
            zones: Default::default(),
        })
    }

    /// The instances of this control plane that pass these filters.
    async fn list(&self, filters: Vec<Filter>) -> Result<Vec<Instance>, ProviderError> {
        let request = self.clients.ec2.describe_instances();
        let is_ours =
            Filter::builder().name(format!("tag:{CONTROL_PLANE}")).set_values(Some(self.owners.clone()));
        let request = request.set_filters(Some(filters)).filters(is_ours.build());
        let mut reservations = request.into_paginator().page_size(PAGE_SIZE).items().send();
        let mut instances = Vec::new();
        while let Some(reservation) = reservations.next().await {
            let reservation = reservation.map_err(|error| failure("list instances", error))?;
            instances.extend(reservation.instances.unwrap_or_default());
        }
        Ok(instances)
    }
}

/// One page of EC2's list has at most this many instances.
const PAGE_SIZE: i32 = 100;

fn tag_filter(key: &str, value: &str) -> Filter {
    Filter::builder().name(format!("tag:{key}")).values(value).build()
}

/// The value of a tag, or an empty text.
fn tag<'a>(instance: &'a Instance, key: &str) -> &'a str {
    let tag = instance.tags().iter().find(|tag| tag.key() == Some(key));
    tag.and_then(Tag::value).unwrap_or_default()
}

#[async_trait]
impl Provider for Ec2 {
    async fn zones(&self) -> BTreeMap<String, String> {
        self.subnet_zones().await
    }

    async fn launch(&self, order: &Order) -> Result<LaunchResult, ProviderError> {
        self.launch_once(order).await
    }

    async fn find(&self, token: &str) -> Result<Option<Launched>, ProviderError> {
        self.ordered(token).await
    }

    async fn describe(&self, instance: &str) -> Result<InstanceState, ProviderError> {
        self.machine_status(instance).await
    }

    async fn console(&self, instance: &str) -> Result<Option<String>, ProviderError> {
        self.console_output(instance).await
    }

    async fn terminate(&self, instance: &str) -> Result<(), ProviderError> {
        let Err(error) = self.clients.ec2.terminate_instances().instance_ids(instance).send().await else {
            return Ok(());
        };
        // A refusal may also mean that EC2 does not know the instance: it then has no tags, so a policy that depends on tags refuses.
        let is_unknown = error.code() == Some(NOT_FOUND)
            || (is_forbidden(&error) && self.instance(instance).await == Ok(None));
        if !is_unknown {
            return Err(failure(&format!("terminate {instance}"), error));
        }
        // An unknown instance counts as terminated only after some time. It may be new, and must then not be left running.
        self.missing.is_gone(instance).then_some(()).ok_or_else(|| {
            ProviderError::Busy(format!(
                "EC2 does not know {instance}: either it is new, or it was deleted long ago"
            ))
        })
    }

    async fn is_protected(&self, instance: &str) -> bool {
        let request = self.clients.ec2.describe_instance_attribute().instance_id(instance);
        // If this read fails, the instance counts as unprotected. A refused termination then reveals the protection.
        let answer = request.attribute(InstanceAttributeName::DisableApiTermination).send().await;
        answer.ok().and_then(|answer| answer.disable_api_termination?.value) == Some(true)
    }

    async fn registrations(
        &self,
        instance: &str,
        target_groups: &[String],
    ) -> Result<Vec<Registration>, ProviderError> {
        self.wanted_registrations(instance, target_groups).await
    }

    async fn enter_service(&self, instance: &str) -> Result<(), ProviderError> {
        let tag = Tag::builder().key(IN_SERVICE).value("true").build();
        let tagged = self.clients.ec2.create_tags().resources(instance).tags(tag).send().await;
        tagged.map(|_| ()).map_err(|error| failure(&format!("tag {instance}"), error))
    }

    async fn observe_targets(&self, hosts: &[Host], withdrawals: &Withdrawals) -> Observed {
        self.observe(hosts, withdrawals).await
    }

    async fn change_targets(&self, call: &Call) -> Result<(), ProviderError> {
        let result = match call {
            Call::Register(registration, port, attributes) => {
                self.register(registration, *port, attributes).await
            }
            Call::Deregister(registration, port) => self.deregister(registration, *port).await,
            Call::EnterStandby { group, instance, decrements, original_minimum } => {
                self.enter_standby(group, instance, *decrements, *original_minimum).await
            }
            Call::ExitStandby { group, instance, minimum } => {
                self.exit_standby(group, instance, *minimum).await
            }
            Call::Tag { group, moved } => self.tag_group(group, *moved).await,
            Call::SetDesired { group, size } => self.set_desired(group, *size).await,
            Call::SetMinimum { group, size } => self.set_limits(group, Some(*size), None).await,
            Call::SetMaximum { group, size } => self.set_limits(group, None, Some(*size)).await,
        };
        result.inspect(|()| info!(profile = %self.name, ?call, "AWS has accepted a change"))
    }

    async fn own_instances(&self) -> Result<Vec<OwnInstance>, ProviderError> {
        Ok(self.existing().await?.iter().map(own_instance).collect())
    }

    async fn survey(&self, machines: &[Watched]) -> Survey {
        self.survey_all(machines).await
    }

    async fn interrupted(&self) -> Result<BTreeMap<String, String>, ProviderError> {
        self.spot_notices().await
    }
}

fn own_instance(instance: &Instance) -> OwnInstance {
    OwnInstance {
        instance: instance.instance_id().unwrap_or_default().to_string(),
        token: tag(instance, TOKEN).to_string(),
        node: tag(instance, NODE).to_string(),
        cluster: tag(instance, CLUSTER).to_string(),
        served: tag(instance, IN_SERVICE) == "true",
        started: instance.launch_time().and_then(|time| time.to_millis().ok()).unwrap_or_default(),
        tags: tags(instance),
    }
}

fn tags(instance: &Instance) -> BTreeMap<String, String> {
    instance.tags().iter().filter_map(key_and_value).collect()
}

fn key_and_value(tag: &Tag) -> Option<(String, String)> {
    Some((tag.key()?.to_string(), tag.value()?.to_string()))
}

#[cfg(test)]
#[path = "ec2_test.rs"]
pub(crate) mod tests;
