//! Looks up the zones of a profile's subnets, which the replicated state needs to choose among instance types and subnets.

use std::collections::BTreeMap;

use aws_sdk_ec2::types::Filter;
use tracing::debug;

use super::Ec2;
use super::error::failure;

impl Ec2 {
    /// The zones of the profile's subnets. They never change, so EC2 is asked only until it has answered once.
    ///
    /// A launch does not depend on the answer: the state also learns the zone of a subnet from the instances in it.
    pub(super) async fn subnet_zones(&self) -> BTreeMap<String, String> {
        if self.profile.subnets.is_empty() {
            return BTreeMap::new();
        }
        let zones = self.zones.get_or_try_init(|| self.describe_subnet_zones()).await;
        zones
            .inspect_err(|error| debug!(%error, "the zones of subnets are not known"))
            .cloned()
            .unwrap_or_default()
    }

    async fn describe_subnet_zones(&self) -> Result<BTreeMap<String, String>, super::ProviderError> {
        // Unlike a list of ids, a filter does not fail because of one subnet that was deleted.
        let filter =
            Filter::builder().name("subnet-id").set_values(Some(self.profile.subnets.clone())).build();
        let answer = self.clients.ec2.describe_subnets().filters(filter).send().await;
        let answer = answer.map_err(|error| failure("describe the subnets", error))?;
        let zones = answer.subnets.unwrap_or_default().into_iter();
        Ok(zones.filter_map(|subnet| subnet.subnet_id.zip(subnet.availability_zone)).collect())
    }
}
