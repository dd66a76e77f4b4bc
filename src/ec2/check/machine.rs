//! Checks the launch template, the image, the disks and the key pair of a profile.

use aws_sdk_ec2::types::{
    Image, ImageState, InstanceInterruptionBehavior, ResponseLaunchTemplateData, SpotInstanceType,
};
use rscaler_model::{Ec2Disk, Ec2Profile};

use super::{Finding, FindingText, finding, named};
use crate::Ec2;
use crate::template;
use crate::template::Template;

/// The names that images give their root disks.
const ROOT_DEVICES: [&str; 2] = ["/dev/sda1", "/dev/xvda"];
/// The volume types for which EC2 has no default of `iops`.
const PROVISIONED: [&str; 3] = ["io1", "io2", "io2a"];

impl Ec2 {
    /// Adds the finding about the launch template, and returns what it says.
    pub(super) async fn check_template(
        &self,
        findings: &mut Vec<Finding>,
    ) -> Option<ResponseLaunchTemplateData> {
        let name = self.profile.launch_template.as_ref()?;
        let mut data = None;
        findings.push(named("launch_template", name, self.template_version().await, |version| {
            let version = version?;
            let number = version.version_number()?;
            data = version.launch_template_data;
            Some(match data.as_ref().and_then(|data| flaw(&self.profile, data)) {
                Some(flaw) => Err(format!("version {number} {flaw}")),
                None if template::is_spot(data.as_ref()) && !self.profile.spot => Ok(format!(
                    "version {number} launches spot instances, which are only drained before an interruption with `spot: true`"
                )),
                None => Ok(format!("version {number}")),
            })
        }));
        data
    }

    pub(super) async fn check_machine(&self, template: Template<'_>) -> Vec<Finding> {
        let profile = &self.profile;
        let mut findings = Vec::new();
        let mut image = None;
        match profile.image_id.as_deref().or_else(|| template?.image_id()) {
            // An SSM parameter can't be checked here, because only RunInstances resolves this form.
            Some(id) if id.starts_with("resolve:ssm:") => {
                findings.push(finding(
                    format!("image_id {id}"),
                    Ok("EC2 looks it up at each launch".to_string()),
                ));
            }
            Some(id) => {
                let answer = self.clients.ec2.describe_images().image_ids(id).send().await;
                findings.push(named("image_id", id, answer, |answer| {
                    image = answer.images().first().cloned();
                    image.as_ref().map(|image| judge_image(profile, image))
                }));
            }
            None => {}
        }
        for disk in &profile.disks {
            let verdict = judge_disk(profile, disk, image.as_ref());
            findings.push(finding(format!("disks {}", disk.device), verdict));
        }
        if let Some(name) = profile.key_name.as_deref().or_else(|| template?.key_name()) {
            let answer = self.clients.ec2.describe_key_pairs().key_names(name).send().await;
            findings.push(named("key_name", name, answer, |answer| {
                answer.key_pairs().first().map(|_| Ok("exists".to_string()))
            }));
        }
        findings
    }
}

/// Returns the first setting of a template that keeps a cluster from growing or shrinking. The text completes "version 3 ...".
fn flaw(profile: &Ec2Profile, template: &ResponseLaunchTemplateData) -> Option<&'static str> {
    let spot = template.instance_market_options().and_then(|market| market.spot_options());
    let is_persistent = spot.is_some_and(|spot| {
        use InstanceInterruptionBehavior::{Hibernate, Stop};
        spot.spot_instance_type() == Some(&SpotInstanceType::Persistent)
            || matches!(spot.instance_interruption_behavior(), Some(Stop | Hibernate))
    });
    let is_fixed = template.network_interfaces().iter().any(|interface| {
        interface.network_interface_id().is_some()
            || interface.private_ip_address().is_some()
            || !interface.private_ip_addresses().is_empty()
    });
    let has_type = !profile.instance_types.is_empty() || template.instance_type().is_some();
    let flaws = [
        (
            template.disable_api_termination() == Some(true),
            "has termination protection, so its instances could never be removed: turn that off",
        ),
        (
            is_persistent,
            "makes persistent spot requests, which launch a new instance for each one that is removed: make them one-time",
        ),
        (
            is_fixed,
            "names a network interface or a private address, which only one instance can have: take that out",
        ),
        (profile.image_id.is_none() && template.image_id().is_none(), "has no image: give an `image_id`"),
        (!has_type, "has no instance type: give an `instance_type`"),
    ];
    flaws.into_iter().find_map(|(has, flaw)| has.then_some(flaw))
}

fn judge_image(profile: &Ec2Profile, image: &Image) -> FindingText {
    let name = image.name().unwrap_or("no name");
    if let Some(state) = image.state().filter(|state| **state != ImageState::Available) {
        return Err(format!("{name} is {state}"));
    }
    let kept: Vec<&str> = (image.block_device_mappings().iter())
        .filter(|mapping| mapping.ebs().is_some_and(|ebs| ebs.delete_on_termination() == Some(false)))
        .filter_map(|mapping| mapping.device_name())
        .filter(|device| profile.disks.iter().all(|disk| disk.device != *device))
        .collect();
    if kept.is_empty() {
        return Ok(name.to_string());
    }
    Ok(format!(
        "{name}; it keeps {} when an instance is deleted, unless that is in `disks`",
        kept.join(" and ")
    ))
}

fn judge_disk(profile: &Ec2Profile, disk: &Ec2Disk, image: Option<&Image>) -> FindingText {
    let more = profile.options.disks.get(&disk.device).cloned().unwrap_or_default();
    let mappings = image.map(Image::block_device_mappings).unwrap_or_default();
    let of_image = mappings.iter().find(|mapping| mapping.device_name() == Some(disk.device.as_str()));
    let of_image = of_image.and_then(|mapping| mapping.ebs());
    let root = image.and_then(Image::root_device_name);
    if let Some(root) = root.filter(|root| *root != disk.device)
        && of_image.is_none()
        && ROOT_DEVICES.contains(&disk.device.as_str())
    {
        return Err(format!("the root disk of the image is {root}: give that as the `device`"));
    }
    if let Some(least) = of_image.and_then(|ebs| ebs.volume_size())
        && i64::from(disk.size_gib) < i64::from(least)
    {
        return Err(format!("the image needs at least {least} GiB"));
    }
    if let Some(kind) = disk.volume_type.as_deref() {
        let has_iops = more.iops.is_some() || of_image.is_some_and(|ebs| ebs.iops().is_some());
        if PROVISIONED.contains(&kind) && !has_iops {
            return Err(format!("the volume type `{kind}` needs `iops`"));
        }
        if more.iops.is_some() && ["gp2", "st1", "sc1", "standard"].contains(&kind) {
            return Err(format!("the volume type `{kind}` has no `iops`"));
        }
        if more.throughput.is_some() && !kind.starts_with("gp3") {
            return Err(format!("the volume type `{kind}` has no `throughput`"));
        }
    }
    let role = if root == Some(disk.device.as_str()) { ", the root disk" } else { "" };
    let key =
        if more.kms_key.is_some() { "; not checked: EC2 tries the key only after a launch" } else { "" };
    Ok(format!("{} GiB{role}{key}", disk.size_gib))
}
