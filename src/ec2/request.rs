//! The request that launches an instance.

use std::collections::BTreeMap;

use aws_sdk_ec2::operation::run_instances::builders::RunInstancesFluentBuilder;
use aws_sdk_ec2::types::{
    BlockDeviceMapping, EbsBlockDevice, HttpTokensState, IamInstanceProfileSpecification,
    InstanceMarketOptionsRequest, InstanceMetadataOptionsRequest, InstanceType, MarketType, ResourceType,
    Tag, TagSpecification, VolumeType,
};
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use ring::digest::{SHA256, digest};
use rscaler_model::Ec2Disk;

use super::template::{self, PublicIpConflict, Template};
use super::{CLUSTER, CONTROL_PLANE, Ec2, NODE, PROFILE, TOKEN};
use rscaler_cloud::Order;

/// EC2 accepts at most this many bytes of user data, counted before base64 encoding.
const USER_DATA_BYTES_MAX: usize = 16 << 10;

/// Why no request can be built from a profile and its launch template.
#[derive(Debug, thiserror::Error)]
pub(super) enum RequestError {
    #[error(
        "the launch template asks for spot instances, so none can be on demand: take that out of it, since the \
         profile has `spot: true`"
    )]
    TemplateForcesSpot,
    #[error(
        "`user_data` has {bytes} bytes with the names of the host and its cluster, and EC2 accepts {USER_DATA_BYTES_MAX}: \
         move some of it into the `steps` of the deployment"
    )]
    UserDataTooLarge { bytes: usize },
    #[error(
        "EC2 does not accept `public_ip`, because the launch template {0}: change the template, or leave it to the subnet"
    )]
    PublicIp(#[from] PublicIpConflict),
}

impl Ec2 {
    /// The request for an instance. It only depends on the profile, its template and the order, as EC2 demands for requests
    /// with the same client token.
    ///
    /// # Errors
    /// EC2 would refuse the request, or would launch something other than the profile describes.
    pub(super) fn request(
        &self,
        order: &Order,
        template: Template<'_>,
    ) -> Result<RunInstancesFluentBuilder, RequestError> {
        let profile = &self.profile;
        let choice = &order.choice;
        if profile.spot && !choice.spot && template::is_spot(template) {
            return Err(RequestError::TemplateForcesSpot);
        }
        let mut request = self
            .clients
            .ec2
            .run_instances()
            .min_count(1)
            .max_count(1)
            .client_token(hex::encode(digest(&SHA256, order.token.as_bytes())))
            .set_image_id(profile.image_id.clone())
            .set_instance_type(choice.instance_type.as_deref().map(InstanceType::from))
            .set_key_name(profile.key_name.clone())
            .set_launch_template(template::specification(profile))
            .set_iam_instance_profile(profile.instance_profile.as_deref().map(instance_profile))
            .set_user_data(self.user_data.as_deref().map(|text| user_data(text, order)).transpose()?)
            .metadata_options(self.metadata_options(template));
        let interfaces = template::interfaces(profile, template, choice.subnet.as_deref())?;
        if interfaces.is_empty() {
            request = request.set_subnet_id(choice.subnet.clone());
            for group in &profile.security_groups {
                request = request.security_group_ids(group);
            }
        } else {
            request = request.set_network_interfaces(Some(interfaces));
        }
        for disk in &profile.disks {
            request = request.block_device_mappings(self.block_device(disk));
        }
        let mut tagged = vec![ResourceType::Instance, ResourceType::Volume];
        if choice.spot {
            let spot = InstanceMarketOptionsRequest::builder().market_type(MarketType::Spot);
            request = request.instance_market_options(spot.build());
            tagged.push(ResourceType::SpotInstancesRequest);
        }
        let tags = self.tags(order);
        for resource in tagged {
            let tags = TagSpecification::builder().resource_type(resource).set_tags(Some(tags.clone()));
            request = request.tag_specifications(tags.build());
        }
        Ok(request)
    }

    /// Always sets whether IMDS tokens are required, because some images require them by default. The other options come from the
    /// template.
    fn metadata_options(&self, template: Template<'_>) -> InstanceMetadataOptionsRequest {
        let tokens =
            if self.profile.metadata_tokens { HttpTokensState::Required } else { HttpTokensState::Optional };
        let options = InstanceMetadataOptionsRequest::builder().http_tokens(tokens);
        let Some(given) = template.and_then(|template| template.metadata_options()) else {
            return options.build();
        };
        options
            .set_http_put_response_hop_limit(given.http_put_response_hop_limit())
            .set_http_endpoint(given.http_endpoint().map(|state| state.as_str().into()))
            .set_http_protocol_ipv6(given.http_protocol_ipv6().map(|state| state.as_str().into()))
            .set_instance_metadata_tags(given.instance_metadata_tags().map(|state| state.as_str().into()))
            .build()
    }

    fn block_device(&self, disk: &Ec2Disk) -> BlockDeviceMapping {
        let more = self.profile.options.disks.get(&disk.device).cloned().unwrap_or_default();
        let volume = EbsBlockDevice::builder()
            .volume_size(saturating_i32(disk.size_gib))
            .set_volume_type(disk.volume_type.as_deref().map(VolumeType::from))
            .set_iops(more.iops.map(saturating_i32))
            .set_throughput(more.throughput.map(saturating_i32))
            // The flag is left unset instead of `false`, because EC2 refuses `false` for a copy of an encrypted disk.
            .set_encrypted(disk.encrypted.then_some(true))
            .set_kms_key_id(more.kms_key)
            .delete_on_termination(true);
        BlockDeviceMapping::builder().device_name(&disk.device).ebs(volume.build()).build()
    }

    /// The profile's tags and our own. Only the name can be replaced by the profile.
    fn tags(&self, order: &Order) -> Vec<Tag> {
        let mut tags = BTreeMap::from([("Name", order.node.as_str())]);
        tags.extend(self.profile.tags.iter().map(|(key, value)| (key.as_str(), value.as_str())));
        tags.extend([
            (CONTROL_PLANE, self.owners.first().map_or("", String::as_str)),
            (PROFILE, self.name.as_str()),
            (NODE, order.node.as_str()),
            (CLUSTER, order.cluster.as_str()),
            (TOKEN, order.token.as_str()),
        ]);
        tags.into_iter().map(|(key, value)| Tag::builder().key(key).value(value).build()).collect()
    }
}

fn saturating_i32(number: u32) -> i32 {
    i32::try_from(number).unwrap_or(i32::MAX)
}

fn user_data(text: &str, order: &Order) -> Result<String, RequestError> {
    let text = text.replace("{{node}}", order.node.as_str()).replace("{{cluster}}", order.cluster.as_str());
    if text.len() > USER_DATA_BYTES_MAX {
        return Err(RequestError::UserDataTooLarge { bytes: text.len() });
    }
    Ok(BASE64_STANDARD.encode(text))
}

fn instance_profile(profile: &str) -> IamInstanceProfileSpecification {
    let by = IamInstanceProfileSpecification::builder();
    if profile.starts_with("arn:") { by.arn(profile).build() } else { by.name(profile).build() }
}
