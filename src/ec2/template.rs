//! Launch templates, and how a profile's subnets, security groups and public address fit in with them.

use aws_sdk_ec2::error::SdkError;
use aws_sdk_ec2::operation::describe_launch_template_versions::DescribeLaunchTemplateVersionsError;
use aws_sdk_ec2::types::{
    ConnectionTrackingSpecificationRequest, EnaSrdSpecificationRequest, EnaSrdUdpSpecificationRequest,
    InstanceNetworkInterfaceSpecification as Interface, Ipv4PrefixSpecificationRequest,
    Ipv6PrefixSpecificationRequest, LaunchTemplateInstanceNetworkInterfaceSpecification as TemplateInterface,
    LaunchTemplateSpecification, LaunchTemplateVersion, MarketType, ResponseLaunchTemplateData,
};
use rscaler_model::Ec2Profile;

use super::Ec2;
use super::error::{failure, is_forbidden};
use rscaler_cloud::ProviderError;

/// What a launch template says. `None` if the profile has none, or if the credentials may not read it.
pub(super) type Template<'a> = Option<&'a ResponseLaunchTemplateData>;

/// A setting of a launch template that EC2 does not accept together with a profile's `public_ip`.
#[derive(Debug, thiserror::Error)]
pub(super) enum PublicIpConflict {
    #[error("has several network interfaces")]
    SeveralInterfaces,
    #[error("has security groups that are not part of a network interface")]
    SecurityGroupsOutsideInterface,
}

impl Ec2 {
    /// Reads the profile's launch template. It is not kept, because its default version can change at any time.
    pub(super) async fn template(&self) -> Result<Option<ResponseLaunchTemplateData>, ProviderError> {
        match self.template_version().await {
            Ok(version) => Ok(version.and_then(|version| version.launch_template_data)),
            // The launch continues without this permission, because only a template with network interfaces must be read.
            Err(error) if is_forbidden(&error) => Ok(None),
            Err(error) => Err(match failure("describe the launch template", error) {
                ProviderError::Unknown(why) => ProviderError::Busy(why),
                other => other,
            }),
        }
    }

    #[allow(clippy::result_large_err, reason = "the check judges the SDK's own error")]
    pub(super) async fn template_version(
        &self,
    ) -> Result<Option<LaunchTemplateVersion>, SdkError<DescribeLaunchTemplateVersionsError>> {
        let Some(named) = specification(&self.profile) else { return Ok(None) };
        let request = self.clients.ec2.describe_launch_template_versions();
        let request = request
            .versions(named.version().unwrap_or("$Default"))
            .set_launch_template_id(named.launch_template_id)
            .set_launch_template_name(named.launch_template_name);
        Ok(request.send().await?.launch_template_versions.unwrap_or_default().into_iter().next())
    }
}

/// How a request names the profile's launch template.
pub(super) fn specification(profile: &Ec2Profile) -> Option<LaunchTemplateSpecification> {
    let template = profile.launch_template.as_ref()?;
    let by = LaunchTemplateSpecification::builder();
    let by = if template.starts_with("lt-") {
        by.launch_template_id(template)
    } else {
        by.launch_template_name(template)
    };
    Some(by.set_version(profile.launch_template_version.clone()).build())
}

/// Whether the template launches spot instances by itself.
pub(super) fn is_spot(template: Template<'_>) -> bool {
    template.and_then(|template| template.instance_market_options()?.market_type()) == Some(&MarketType::Spot)
}

/// The template's interface that becomes `eth0`.
pub(super) fn primary(template: Template<'_>) -> Option<&TemplateInterface> {
    template?.network_interfaces().iter().find(|interface| is_primary(interface))
}

fn is_primary(interface: &TemplateInterface) -> bool {
    interface.device_index().unwrap_or(0) == 0 && interface.network_card_index().unwrap_or(0) == 0
}

/// Whether a launch asks for a public address, or for none.
///
/// # Errors
/// The profile has `public_ip`, but EC2 does not accept that together with this template.
pub(super) fn public_ip(
    profile: &Ec2Profile,
    template: Template<'_>,
) -> Result<Option<bool>, PublicIpConflict> {
    let interfaces = template.map_or(0, |template| template.network_interfaces().len());
    let has_groups = template.is_some_and(|template| {
        !template.security_group_ids().is_empty() || !template.security_groups().is_empty()
    });
    let conflict = if interfaces > 1 {
        Some(PublicIpConflict::SeveralInterfaces)
    } else {
        has_groups.then_some(PublicIpConflict::SecurityGroupsOutsideInterface)
    };
    match (profile.options.public_ip, conflict) {
        // The request leaves the setting out, because EC2 gives no public address to an instance with several interfaces anyway.
        (Some(false), _) if interfaces > 1 => Ok(None),
        (Some(_), Some(conflict)) => Err(conflict),
        (Some(wanted), None) => Ok(Some(wanted)),
        // In the next three cases `public_ip` is not set, and only `address` may imply a public address. None is requested, so that the
        // launch still works if the subnet assigns one, as default subnets do.
        (None, Some(_)) => Ok(None),
        (None, None) if profile.launch_template.is_some() && template.is_none() => Ok(None),
        (None, None) if profile.subnets.is_empty() && interfaces == 0 => Ok(None),
        (None, None) => Ok(profile.public_ip()),
    }
}

/// The network interfaces of a request. If there are none, the caller sets the subnet and the security groups on the request itself.
/// EC2 refuses a mixture of both forms, also if one half comes from the template.
///
/// # Errors
/// As for [`public_ip`].
pub(super) fn interfaces(
    profile: &Ec2Profile,
    template: Template<'_>,
    subnet: Option<&str>,
) -> Result<Vec<Interface>, PublicIpConflict> {
    let public_ip = public_ip(profile, template)?;
    if public_ip.is_none() && subnet.is_none() && profile.security_groups.is_empty() {
        return Ok(Vec::new());
    }
    let given = template.map(ResponseLaunchTemplateData::network_interfaces).unwrap_or_default();
    let mut interfaces: Vec<(bool, Interface)> =
        given.iter().map(|given| (is_primary(given), copy(given))).collect();
    if primary(template).is_none() && (public_ip.is_some() || !given.is_empty()) {
        interfaces
            .insert(0, (true, Interface::builder().device_index(0).delete_on_termination(true).build()));
    }
    for (is_primary, interface) in &mut interfaces {
        let lacks_subnet = interface.subnet_id.is_none() && interface.network_interface_id.is_none();
        if subnet.is_some() && (*is_primary || lacks_subnet) {
            interface.subnet_id = subnet.map(String::from);
        }
        if *is_primary {
            interface.associate_public_ip_address = public_ip.or(interface.associate_public_ip_address);
            if !profile.security_groups.is_empty() {
                interface.groups = Some(profile.security_groups.clone());
            }
        }
    }
    Ok(interfaces.into_iter().map(|(_, interface)| interface).collect())
}

/// A parameter of a request overwrites that of the template, so everything else that the template says about an interface has to be
/// repeated. Empty lists are left out.
fn copy(given: &TemplateInterface) -> Interface {
    fn filled<T>(list: impl Iterator<Item = T>) -> Option<Vec<T>> {
        Some(list.collect::<Vec<T>>()).filter(|list| !list.is_empty())
    }
    let ipv4_prefixes = given.ipv4_prefixes().iter().map(|prefix| {
        Ipv4PrefixSpecificationRequest::builder().set_ipv4_prefix(prefix.ipv4_prefix.clone()).build()
    });
    let ipv6_prefixes = given.ipv6_prefixes().iter().map(|prefix| {
        Ipv6PrefixSpecificationRequest::builder().set_ipv6_prefix(prefix.ipv6_prefix.clone()).build()
    });
    let express = given.ena_srd_specification().map(|express| {
        let udp = express.ena_srd_udp_specification().map(|udp| {
            EnaSrdUdpSpecificationRequest::builder().set_ena_srd_udp_enabled(udp.ena_srd_udp_enabled).build()
        });
        let request = EnaSrdSpecificationRequest::builder().set_ena_srd_enabled(express.ena_srd_enabled);
        request.set_ena_srd_udp_specification(udp).build()
    });
    let tracking = given.connection_tracking_specification().map(|tracking| {
        ConnectionTrackingSpecificationRequest::builder()
            .set_tcp_established_timeout(tracking.tcp_established_timeout)
            .set_udp_stream_timeout(tracking.udp_stream_timeout)
            .set_udp_timeout(tracking.udp_timeout)
            .build()
    });
    Interface::builder()
        .device_index(given.device_index().unwrap_or(0))
        .set_network_card_index(given.network_card_index)
        .set_network_interface_id(given.network_interface_id.clone())
        .set_interface_type(given.interface_type.clone())
        .set_description(given.description.clone())
        .set_delete_on_termination(given.delete_on_termination)
        .set_subnet_id(given.subnet_id.clone())
        .set_groups(filled(given.groups().iter().cloned()))
        .set_associate_public_ip_address(given.associate_public_ip_address)
        .set_associate_carrier_ip_address(given.associate_carrier_ip_address)
        .set_private_ip_address(given.private_ip_address.clone())
        .set_private_ip_addresses(filled(given.private_ip_addresses().iter().cloned()))
        .set_secondary_private_ip_address_count(given.secondary_private_ip_address_count)
        .set_ipv4_prefixes(filled(ipv4_prefixes))
        .set_ipv4_prefix_count(given.ipv4_prefix_count)
        .set_ipv6_addresses(filled(given.ipv6_addresses().iter().cloned()))
        .set_ipv6_address_count(given.ipv6_address_count)
        .set_ipv6_prefixes(filled(ipv6_prefixes))
        .set_ipv6_prefix_count(given.ipv6_prefix_count)
        .set_primary_ipv6(given.primary_ipv6)
        .set_ena_srd_specification(express)
        .set_ena_queue_count(given.ena_queue_count)
        .set_connection_tracking_specification(tracking)
        .build()
}
