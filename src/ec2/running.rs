//! Lists running instances, including those that rscaler has not launched.

use std::collections::BTreeMap;

use aws_sdk_ec2::types::{Filter, Instance, InstanceStateName};
use futures::future::BoxFuture;
use rscaler_types::Ec2Instance;

use super::auto_scaling::GROUP_TAG;
use super::error::failure;
use super::instance_state::address;
use super::launch::launched;
use super::{Ec2, PAGE_SIZE, tag, tag_filter, tags};
use rscaler_cloud::{InstanceState, ProviderError};

/// How many instances are returned at most.
const INSTANCES_MAX: usize = 2000;

impl Ec2 {
    /// The running instances that have this tag, except those in a warm pool. One that lacks the kind of address that the
    /// profile asks for is an error in the list.
    ///
    /// # Errors
    /// EC2 does not list them, or there are too many.
    pub fn running<'a>(
        &'a self,
        key: &'a str,
        value: &'a str,
    ) -> BoxFuture<'a, Result<Vec<Result<Ec2Instance, ProviderError>>, ProviderError>> {
        Box::pin(async move {
            let running = InstanceStateName::Running.as_str();
            let request = self.clients.ec2.describe_instances().filters(tag_filter(key, value));
            let request =
                request.filters(Filter::builder().name("instance-state-name").values(running).build());
            let mut reservations = request.into_paginator().page_size(PAGE_SIZE).items().send();
            let mut running = Vec::new();
            while let Some(reservation) = reservations.next().await {
                let reservation = reservation.map_err(|error| failure("list instances", error))?;
                running.extend(reservation.instances.unwrap_or_default());
                if running.len() > INSTANCES_MAX {
                    return Err(ProviderError::Refused(format!(
                        "more than {INSTANCES_MAX} instances have the tag {key}={value}"
                    )));
                }
            }
            let grouped = running.iter().filter(|instance| !tag(instance, GROUP_TAG).is_empty());
            let grouped: Vec<String> = grouped.filter_map(|instance| instance.instance_id.clone()).collect();
            let warm = self.in_warm_pool(&grouped).await?;
            running.retain(|instance| !warm.contains(instance.instance_id().unwrap_or_default()));
            Ok(running.iter().map(|instance| self.show(instance)).collect())
        })
    }

    /// Returns the states of these instances, keyed by their ids. Those that run without an address are left out.
    ///
    /// # Errors
    /// The request to EC2 has failed.
    pub fn states(
        &self,
        ids: Vec<String>,
    ) -> BoxFuture<'_, Result<BTreeMap<String, InstanceState>, ProviderError>> {
        Box::pin(async move {
            let found = self.instances_by_id(ids.clone()).await.map_err(|read_failure| read_failure.error)?;
            Ok(ids
                .into_iter()
                .filter_map(|id| self.state_of(&id, found.get(&id)).ok().map(|state| (id, state)))
                .collect())
        })
    }

    fn show(&self, instance: &Instance) -> Result<Ec2Instance, ProviderError> {
        let hostname = address(instance, self.profile.address)?;
        let launched = launched(instance)
            .ok_or_else(|| ProviderError::Unknown("EC2 lists an instance without an id".to_string()))?;
        Ok(Ec2Instance {
            instance: launched.instance,
            hostname,
            details: launched.details,
            tags: tags(instance),
        })
    }
}
