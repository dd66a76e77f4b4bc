use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::ec2_options::Ec2Options;
use super::{KindInfo, ObjectContent};
use crate::level::{EC2_OPTIONS, FIRST};
use crate::{Credential, KIB, References, ValidationErrors, Value, old_forms, stored};

const LIST_MAX: usize = 50;
const DISKS_MAX: usize = 20;
/// A profile may have at most this many tags, because EC2 accepts 50 and the control plane adds some of its own.
const TAGS_MAX: usize = 40;
/// EC2 accepts at most this many bytes of user data.
const USER_DATA_BYTES_MAX: usize = 16 * KIB;

/// How to launch instances of EC2, or of a cloud with the same API.
#[stored(fields = 19)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Ec2Profile {
    /// The region, such as `eu-west-1`.
    pub region: String,
    /// The id of the machine image. With `None`, the image of the launch template is used.
    pub image_id: Option<String>,
    /// The id or name of a launch template.
    pub launch_template: Option<String>,
    /// The version of the launch template; `None` for its default version.
    pub launch_template_version: Option<String>,
    /// Instance types. If there is no capacity for the first, the next one is tried.
    pub instance_types: Vec<String>,
    /// The name of the EC2 key pair with which instances are launched.
    pub key_name: Option<String>,
    /// Ids of security groups.
    pub security_groups: Vec<String>,
    /// Ids of subnets. Instances are spread over them.
    pub subnets: Vec<String>,
    /// User data. `{{node}}` and `{{cluster}}` are replaced.
    pub user_data: Option<Value>,
    /// The name or ARN of the IAM instance profile.
    pub instance_profile: Option<String>,
    /// Whether the instance's metadata can only be read with a session token (IMDSv2).
    pub metadata_tokens: bool,
    /// Disks in addition to those of the image, or with other sizes.
    pub disks: Vec<Ec2Disk>,
    /// Whether to launch spot instances.
    pub spot: bool,
    /// Tags of the instances and their disks.
    pub tags: BTreeMap<String, String>,
    /// Names of classic load balancers.
    pub load_balancers: Vec<String>,
    /// ARNs of target groups.
    pub target_groups: Vec<String>,
    /// Which address of an instance its node gets.
    pub address: Ec2Address,
    /// The URL of the API, for other clouds and for tests.
    pub endpoint_url: Option<String>,
    /// The keys of an AWS account, as JSON. With `None`, the AWS SDK looks for credentials in the peer's environment.
    pub credentials: Option<Credential>,
    /// The settings that need feature level 5.
    #[since(EC2_OPTIONS, within = address as old_forms::AddressAndOptions)]
    pub options: Ec2Options,
}

/// A disk of an instance.
#[stored(fields = 4)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Ec2Disk {
    /// The device name, such as `/dev/xvda`.
    pub device: String,
    /// Its size in GiB.
    pub size_gib: u32,
    /// The volume type, such as `gp3`.
    pub volume_type: Option<String>,
    /// Whether it is encrypted.
    pub encrypted: bool,
}

/// An address of an instance.
#[stored(variants = 4)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Ec2Address {
    /// The private IP address.
    PrivateIp,
    /// The public IP address.
    PublicIp,
    /// The private DNS name.
    PrivateDns,
    /// The public DNS name.
    PublicDns,
}

impl Ec2Profile {
    /// The credentials, in the order of [`ObjectContent::credentials`].
    pub fn credentials_mut(&mut self) -> Vec<&mut Option<Credential>> {
        vec![&mut self.credentials]
    }
}

impl ObjectContent for Ec2Profile {
    fn info() -> KindInfo {
        KindInfo {
            names: &["ec2-profile", "ec2-profiles", "ec2"],
            level: FIRST,
            bytes_max: 128 * KIB,
            refers: true,
        }
    }

    fn credentials(&self) -> Vec<(&'static str, Option<&Credential>)> {
        vec![("credentials", self.credentials.as_ref())]
    }

    fn refer(&self, references: &mut References) {
        if let Some(user_data) = &self.user_data {
            references.value("/user_data", user_data);
        }
    }

    fn check(&self, errors: &mut ValidationErrors) {
        errors.word("/region", &self.region);
        let has_image = self.image_id.is_some() || self.launch_template.is_some();
        errors.require(has_image, "/image_id", "give an `image_id`, or a `launch_template` that has one");
        let has_type = !self.instance_types.is_empty() || self.launch_template.is_some();
        errors.require(
            has_type,
            "/instance_type",
            "give an `instance_type`, or a `launch_template` that has one",
        );
        let texts = [
            ("/image_id", &self.image_id),
            ("/launch_template", &self.launch_template),
            ("/launch_template_version", &self.launch_template_version),
            ("/key_name", &self.key_name),
            ("/instance_profile", &self.instance_profile),
        ];
        for (pointer, text) in texts {
            if let Some(text) = text {
                errors.word(pointer, text);
            }
        }
        let lists = [
            ("/instance_type", &self.instance_types),
            ("/security_groups", &self.security_groups),
            ("/subnets", &self.subnets),
            ("/load_balancers", &self.load_balancers),
            ("/target_groups", &self.target_groups),
        ];
        for (pointer, list) in lists {
            errors.require(list.len() <= LIST_MAX, pointer, "at most 50");
            for (position, text) in list.iter().take(LIST_MAX).enumerate() {
                errors.word(&format!("{pointer}/{position}"), text);
            }
        }
        if self.endpoint_url.is_none() {
            self.check_ids(errors);
        }
        for (position, group) in self.target_groups.iter().enumerate() {
            errors.require(
                group.starts_with("arn:"),
                &format!("/target_groups/{position}"),
                "the ARN of the target group, which begins with `arn:`",
            );
        }
        if let Some(Value::Inline(text)) = &self.user_data {
            errors.require(text.len() <= USER_DATA_BYTES_MAX, "/user_data", "EC2 accepts at most 16 KiB");
        }
        errors.require(self.disks.len() <= DISKS_MAX, "/disks", "at most 20 disks");
        for (position, disk) in self.disks.iter().enumerate() {
            errors.word(&format!("/disks/{position}/device"), &disk.device);
            errors.require(disk.size_gib > 0, &format!("/disks/{position}/size_gib"), "at least 1 GiB");
        }
        errors.require(self.tags.len() <= TAGS_MAX, "/tags", "at most 40 tags");
        for (key, value) in &self.tags {
            let fits = !key.is_empty() && key.len() <= 128 && value.len() <= 256;
            let is_free = !key.starts_with("aws:") && !key.starts_with("rscaler:");
            errors.require(
                fits && is_free,
                "/tags",
                "a key takes 1 to 128 bytes and does not begin with `aws:` or `rscaler:`; a value takes up to 256 bytes",
            );
        }
        if let Some(url) = &self.endpoint_url {
            let is_url = url.starts_with("http://") || url.starts_with("https://");
            errors.require(
                is_url && url.len() <= KIB,
                "/endpoint_url",
                "a URL such as https://ec2.example.org",
            );
        }
        self.check_options(errors);
    }
}

impl Ec2Profile {
    /// Checks the format of the region and the ids, because giving a name instead of an id is a common mistake. Other clouds may
    /// use other formats.
    fn check_ids(&self, errors: &mut ValidationErrors) {
        let is_region = self.region.ends_with(|end: char| end.is_ascii_digit());
        errors.require(is_region, "/region", "a region such as `eu-west-1`, without the letter of a zone");
        if let Some(image) = &self.image_id {
            let is_id = image.starts_with("ami-") || image.starts_with("resolve:ssm:");
            errors.require(is_id, "/image_id", "the id of the image, which begins with `ami-`");
        }
        for (field, ids, begin) in
            [("subnets", &self.subnets, "subnet-"), ("security_groups", &self.security_groups, "sg-")]
        {
            for (position, id) in ids.iter().enumerate() {
                let detail = format!("an id, which begins with `{begin}`");
                errors.require(id.starts_with(begin), &format!("/{field}/{position}"), &detail);
            }
        }
    }
}
