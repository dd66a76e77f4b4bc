//! The settings of an EC2 profile that need feature level 5, and the stored form that has room for them.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{Ec2Address, Ec2Disk, Ec2Profile};
use crate::level::{EC2_OPTIONS, FIRST};
use crate::{Credential, ValidationErrors, Value};

const UNHEALTHY_MIN: Duration = Duration::from_secs(30);
const UNHEALTHY_MAX: Duration = Duration::from_secs(24 * 3600);

/// The settings of an [`Ec2Profile`] that need feature level 5.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Ec2Options {
    /// An IAM role that is assumed with the profile's credentials, for all calls.
    pub role_arn: Option<String>,
    /// The external id that the role's trust policy asks for.
    pub external_id: Option<String>,
    /// So many machines of a cluster are on demand, although the profile has `spot`.
    pub on_demand_base: u32,
    /// Whether a machine is launched on demand if there is no spot capacity.
    pub on_demand_fallback: bool,
    /// A machine that a load balancer finds unhealthy for this time is replaced. `None`: never.
    pub replace_unhealthy: Option<Duration>,
    /// Whether instances get a public IP address. See [`Ec2Profile::public_ip`].
    pub public_ip: Option<bool>,
    /// Further settings of the profile's disks, by their device names. Disks without any are not listed.
    pub disks: BTreeMap<String, Ec2DiskOptions>,
}

/// Further settings of an [`Ec2Disk`].
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Ec2DiskOptions {
    /// Operations per second.
    pub iops: Option<u32>,
    /// MiB per second.
    pub throughput: Option<u32>,
    /// The id, alias or ARN of the key with which it is encrypted.
    pub kms_key: Option<String>,
}

impl Ec2Profile {
    /// Whether a launch asks for a public IP address. `None` leaves it to the launch template and the subnet.
    pub fn public_ip(&self) -> Option<bool> {
        self.options.public_ip.or(self.has_public_address().then_some(true))
    }

    /// The AWS account of `role_arn`.
    pub fn role_account(&self) -> Option<&str> {
        self.options.role_arn.as_ref()?.split(':').nth(4)
    }

    /// The feature level that a peer must support to read it.
    pub fn level(&self) -> u16 {
        if self.options == Ec2Options::default() { FIRST } else { EC2_OPTIONS }
    }

    fn has_public_address(&self) -> bool {
        matches!(self.address, Ec2Address::PublicIp | Ec2Address::PublicDns)
    }

    /// Finds nothing in a profile without options, which older entries of the log rely on.
    pub(super) fn check_options(&self, errors: &mut ValidationErrors) {
        let options = &self.options;
        if let Some(role) = &options.role_arn {
            errors.word("/role_arn", role);
            let is_role = matches!(
                role.splitn(6, ':').collect::<Vec<_>>()[..],
                ["arn", _, "iam", "", _, name] if name.starts_with("role/")
            );
            errors.require(is_role, "/role_arn", "an ARN such as `arn:aws:iam::123456789012:role/rscaler`");
        }
        if let Some(id) = &options.external_id {
            errors.word("/external_id", id);
            errors.require(options.role_arn.is_some(), "/external_id", "this needs a `role_arn`");
        }
        let needs_spot = "this needs `spot: true`; without it, all instances are on demand";
        errors.require(self.spot || options.on_demand_base == 0, "/on_demand_base", needs_spot);
        errors.require(self.spot || !options.on_demand_fallback, "/on_demand_fallback", needs_spot);
        if let Some(after) = options.replace_unhealthy {
            errors.duration("/replace_unhealthy", after, UNHEALTHY_MIN, UNHEALTHY_MAX);
            errors.require(
                !self.target_groups.is_empty() || !self.load_balancers.is_empty(),
                "/replace_unhealthy",
                "this needs `target_groups` or `load_balancers`, which say what is unhealthy",
            );
        }
        errors.require(
            options.public_ip != Some(false) || !self.has_public_address(),
            "/public_ip",
            "the `address` is a public one, so instances need a public IP address",
        );
        for (device, more) in &options.disks {
            let mut disks = self.disks.iter().enumerate().filter(|(_, disk)| disk.device == *device);
            match (disks.next(), disks.next()) {
                (Some((position, disk)), None) => more.check(&format!("/disks/{position}"), disk, errors),
                _ => errors.fail("/disks", format!("exactly one disk must have the device `{device}`")),
            }
        }
    }
}

impl Ec2DiskOptions {
    /// The ranges of the numbers are left to EC2, which raises them from time to time.
    fn check(&self, pointer: &str, disk: &Ec2Disk, errors: &mut ValidationErrors) {
        for (field, number) in [("iops", self.iops), ("throughput", self.throughput)] {
            let fits = number.is_none_or(|number| number > 0 && i32::try_from(number).is_ok());
            errors.require(fits, &format!("{pointer}/{field}"), "a number from 1 to 2147483647");
        }
        if let Some(key) = &self.kms_key {
            errors.word(&format!("{pointer}/kms_key"), key);
            errors.require(disk.encrypted, &format!("{pointer}/kms_key"), "this needs `encrypted: true`");
        }
    }
}

/// The stored form of an [`Ec2Profile`]. The format has no room for another field, so the options are in a new variant of the
/// address. A profile without options has the bytes that older peers read.
#[derive(Serialize, Deserialize)]
pub(super) struct Stored {
    region: String,
    image_id: Option<String>,
    launch_template: Option<String>,
    launch_template_version: Option<String>,
    instance_types: Vec<String>,
    key_name: Option<String>,
    security_groups: Vec<String>,
    subnets: Vec<String>,
    user_data: Option<Value>,
    instance_profile: Option<String>,
    metadata_tokens: bool,
    disks: Vec<Ec2Disk>,
    spot: bool,
    tags: BTreeMap<String, String>,
    load_balancers: Vec<String>,
    target_groups: Vec<String>,
    address: StoredAddress,
    endpoint_url: Option<String>,
    credentials: Option<Credential>,
}

#[derive(Serialize, Deserialize)]
enum StoredAddress {
    PrivateIp,
    PublicIp,
    PrivateDns,
    PublicDns,
    WithOptions(Ec2Address, Ec2Options),
}

impl From<Ec2Profile> for Stored {
    fn from(profile: Ec2Profile) -> Stored {
        let address = match profile.address {
            address if profile.options != Ec2Options::default() => {
                StoredAddress::WithOptions(address, profile.options)
            }
            Ec2Address::PrivateIp => StoredAddress::PrivateIp,
            Ec2Address::PublicIp => StoredAddress::PublicIp,
            Ec2Address::PrivateDns => StoredAddress::PrivateDns,
            Ec2Address::PublicDns => StoredAddress::PublicDns,
        };
        Stored {
            region: profile.region,
            image_id: profile.image_id,
            launch_template: profile.launch_template,
            launch_template_version: profile.launch_template_version,
            instance_types: profile.instance_types,
            key_name: profile.key_name,
            security_groups: profile.security_groups,
            subnets: profile.subnets,
            user_data: profile.user_data,
            instance_profile: profile.instance_profile,
            metadata_tokens: profile.metadata_tokens,
            disks: profile.disks,
            spot: profile.spot,
            tags: profile.tags,
            load_balancers: profile.load_balancers,
            target_groups: profile.target_groups,
            endpoint_url: profile.endpoint_url,
            credentials: profile.credentials,
            address,
        }
    }
}

impl From<Stored> for Ec2Profile {
    fn from(stored: Stored) -> Ec2Profile {
        let (address, options) = match stored.address {
            StoredAddress::PrivateIp => (Ec2Address::PrivateIp, Ec2Options::default()),
            StoredAddress::PublicIp => (Ec2Address::PublicIp, Ec2Options::default()),
            StoredAddress::PrivateDns => (Ec2Address::PrivateDns, Ec2Options::default()),
            StoredAddress::PublicDns => (Ec2Address::PublicDns, Ec2Options::default()),
            StoredAddress::WithOptions(address, options) => (address, options),
        };
        Ec2Profile {
            region: stored.region,
            image_id: stored.image_id,
            launch_template: stored.launch_template,
            launch_template_version: stored.launch_template_version,
            instance_types: stored.instance_types,
            key_name: stored.key_name,
            security_groups: stored.security_groups,
            subnets: stored.subnets,
            user_data: stored.user_data,
            instance_profile: stored.instance_profile,
            metadata_tokens: stored.metadata_tokens,
            disks: stored.disks,
            spot: stored.spot,
            tags: stored.tags,
            load_balancers: stored.load_balancers,
            target_groups: stored.target_groups,
            endpoint_url: stored.endpoint_url,
            credentials: stored.credentials,
            address,
            options,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn mistakes(change: impl FnOnce(&mut Ec2Profile)) -> Vec<String> {
        let mut profile = crate::testing::ec2_profile_with_options();
        change(&mut profile);
        let mut errors = ValidationErrors::default();
        profile.check_options(&mut errors);
        errors.found.into_iter().map(|(pointer, _)| pointer).collect()
    }

    #[test]
    fn only_a_profile_with_options_needs_upgraded_peers() {
        let profile = crate::testing::ec2_profile_with_options();
        assert_eq!(profile.level(), EC2_OPTIONS);
        assert_eq!(Ec2Profile { options: Ec2Options::default(), ..profile }.level(), FIRST);
    }

    #[test]
    fn an_option_that_would_have_no_effect_is_refused() {
        assert_eq!(mistakes(|_| ()), [""; 0]);
        assert_eq!(mistakes(|it| it.spot = false), ["/on_demand_base", "/on_demand_fallback"]);
        assert_eq!(mistakes(|it| it.options.role_arn = None), ["/external_id"]);
        assert_eq!(mistakes(|it| it.options.role_arn = Some("rscaler".to_string())), ["/role_arn"]);
        assert_eq!(mistakes(|it| it.target_groups.clear()), ["/replace_unhealthy"]);
        assert_eq!(mistakes(|it| it.options.public_ip = Some(false)), ["/public_ip"]);
        assert_eq!(mistakes(|it| it.disks[0].encrypted = false), ["/disks/0/kms_key"]);
        assert_eq!(mistakes(|it| it.disks.push(it.disks[0].clone())), ["/disks"]);
    }
}
