//! The settings of an EC2 profile that need feature level 5.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{Ec2Address, Ec2Disk, Ec2Profile};
use crate::{Leveled, ValidationErrors, stored};

const UNHEALTHY_MIN: Duration = Duration::from_secs(30);
const UNHEALTHY_MAX: Duration = Duration::from_secs(24 * 3600);

/// The settings of an [`Ec2Profile`] that need feature level 5.
#[stored(fields = 7)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Ec2Options {
    /// An IAM role that is assumed with the profile's credentials, for all calls.
    pub role_arn: Option<String>,
    /// The external id that the role's trust policy asks for.
    pub external_id: Option<String>,
    /// This number of a cluster's machines are on-demand instances, even though the profile has `spot`.
    pub on_demand_base: u32,
    /// Whether a machine is launched on demand if there is no spot capacity.
    pub on_demand_fallback: bool,
    /// A machine is replaced if a load balancer finds it unhealthy for this long. With `None`, it is never replaced for that reason.
    pub replace_unhealthy: Option<Duration>,
    /// Whether instances get a public IP address. See [`Ec2Profile::public_ip`].
    pub public_ip: Option<bool>,
    /// Further settings of the profile's disks, by their device names. Disks without any are not listed.
    pub disks: BTreeMap<String, Ec2DiskOptions>,
}

/// Further settings of an [`Ec2Disk`].
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Ec2DiskOptions {
    /// The I/O operations per second that are provisioned for the disk.
    pub iops: Option<u32>,
    /// The throughput that is provisioned for the disk, in MiB per second.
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
        self.feature_level()
    }

    fn has_public_address(&self) -> bool {
        matches!(self.address, Ec2Address::PublicIp | Ec2Address::PublicDns)
    }

    /// Validates the options. It must report no error for a profile without options, because older log entries rely on that.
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
    /// Validates the options of a disk. EC2 checks the exact ranges of the numbers, because it raises them from time to time.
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::level::{EC2_OPTIONS, FIRST};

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
        assert_eq!(mistakes(|ec2| ec2.spot = false), ["/on_demand_base", "/on_demand_fallback"]);
        assert_eq!(mistakes(|ec2| ec2.options.role_arn = None), ["/external_id"]);
        assert_eq!(mistakes(|ec2| ec2.options.role_arn = Some("rscaler".to_string())), ["/role_arn"]);
        assert_eq!(mistakes(|ec2| ec2.target_groups.clear()), ["/replace_unhealthy"]);
        assert_eq!(mistakes(|ec2| ec2.options.public_ip = Some(false)), ["/public_ip"]);
        assert_eq!(mistakes(|ec2| ec2.disks[0].encrypted = false), ["/disks/0/kms_key"]);
        assert_eq!(mistakes(|ec2| ec2.disks.push(ec2.disks[0].clone())), ["/disks"]);
    }
}
