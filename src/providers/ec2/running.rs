//! Running instances, whoever launched them.

use aws_sdk_ec2::error::ProvideErrorMetadata;
use aws_sdk_ec2::types::{Filter, Instance, InstanceStateName, Reservation};
use rscaler_api::types::Ec2Instance;

use super::error::{NOT_FOUND, failure};
use super::launch::launched;
use super::look::address;
use super::{Ec2, PAGE_SIZE, tag_filter, tags};
use crate::providers::ProviderError;

/// How many instances are returned at most.
const INSTANCES_MAX: usize = 2000;

impl Ec2 {
    /// The running instances that have this tag.
    ///
    /// # Errors
    /// EC2 does not list them, an instance lacks the kind of address that the profile asks for, or there are too many.
    pub(crate) async fn running(&self, key: &str, value: &str) -> Result<Vec<Ec2Instance>, ProviderError> {
        let running = InstanceStateName::Running.as_str();
        let request = self.clients.ec2.describe_instances().filters(tag_filter(key, value));
        let request = request.filters(Filter::builder().name("instance-state-name").values(running).build());
        let mut reservations = request.into_paginator().page_size(PAGE_SIZE).items().send();
        let mut running = Vec::new();
        while let Some(reservation) = reservations.next().await {
            let reservation = reservation.map_err(|error| failure("list instances", error))?;
            for instance in reservation.instances() {
                running.push(self.show(instance)?);
            }
            if running.len() > INSTANCES_MAX {
                return Err(ProviderError::Refused(format!(
                    "more than {INSTANCES_MAX} instances have the tag {key}={value}"
                )));
            }
        }
        Ok(running)
    }

    /// Whether an instance was terminated. `None` if EC2 does not know it.
    ///
    /// # Errors
    /// EC2 does not tell.
    pub(crate) async fn is_terminated(&self, instance: &str) -> Result<Option<bool>, ProviderError> {
        let answer = match self.clients.ec2.describe_instances().instance_ids(instance).send().await {
            Ok(answer) => answer,
            Err(error) if error.code() == Some(NOT_FOUND) => return Ok(None),
            Err(error) => return Err(failure(&format!("describe {instance}"), error)),
        };
        let found = answer.reservations().iter().flat_map(Reservation::instances).next();
        let state = found.and_then(|instance| instance.state()?.name());
        let ends = [InstanceStateName::ShuttingDown, InstanceStateName::Terminated];
        Ok(state.map(|state| ends.contains(state)))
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
