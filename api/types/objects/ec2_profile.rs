use std::collections::BTreeMap;
use std::fmt;

use rscaler_model::{Kind, Spec};
use serde::de::{self, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use utoipa::openapi::RefOr;
use utoipa::openapi::schema::{ArrayBuilder, OneOfBuilder, Schema};
use utoipa::{PartialSchema, ToSchema};

use crate::documents::string_schema;
use crate::documents::variants::same_variants;
use crate::{Credential, Document, FieldError, Fields, Span, Text};

/// How to launch instances of EC2, or of another cloud with the same API. `rscaler ec2 check NAME` tests it without launching one.
#[serde_with::skip_serializing_none]
#[serde_with::apply(Vec => #[serde(default, skip_serializing_if = "Vec::is_empty")])]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Ec2Profile {
    /// The region, such as `eu-west-1`.
    #[schema(example = "eu-west-1")]
    pub region: String,
    /// The image to start. Empty if the launch template has one.
    #[schema(example = "ami-0123456789abcdef0")]
    pub image_id: Option<String>,
    /// The id or name of a launch template. The other fields replace what it says.
    pub launch_template: Option<String>,
    /// The version of the launch template. Empty: its default version.
    pub launch_template_version: Option<String>,
    /// The instance type, or several: if there is no capacity for the first one, the next one is tried.
    #[serde(default, skip_serializing_if = "OneOrMore::is_empty")]
    pub instance_type: OneOrMore,
    /// The key pair for logins. The SSH profile of the hosts needs its private key.
    pub key_name: Option<String>,
    /// The ids of security groups. They must let the peers connect over SSH.
    pub security_groups: Vec<String>,
    /// The ids of subnets. Instances are spread over them, and so over availability zones.
    pub subnets: Vec<String>,
    /// What the instance runs when it starts for the first time, such as a cloud-init configuration: up to 16 KiB. `{{node}}` and
    /// `{{cluster}}` are replaced by the names.
    pub user_data: Option<Text>,
    /// The IAM instance profile, by name or ARN.
    pub instance_profile: Option<String>,
    /// Whether the instance's metadata can be read only with a session token (IMDSv2). That keeps attackers from reading its
    /// credentials through a web application.
    #[serde(default = "yes")]
    #[schema(default = true)]
    pub metadata_tokens: bool,
    /// Further disks, or changes to the image's disks.
    pub disks: Vec<Ec2Disk>,
    /// Launch spot instances, which are cheaper but can be taken away at any time.
    #[serde(default)]
    pub spot: bool,
    /// With `spot`: how many machines of each cluster are on-demand instances nevertheless.
    pub on_demand_base: Option<u32>,
    /// With `spot`: launch on demand if there is no spot capacity of any type in any subnet.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub on_demand_fallback: bool,
    /// Tags of the instances and their disks. rscaler adds tags of its own, which begin with `rscaler:`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub tags: BTreeMap<String, String>,
    /// The names of classic load balancers in which hosts are registered.
    pub load_balancers: Vec<String>,
    /// The ARNs of target groups in which hosts are registered.
    pub target_groups: Vec<String>,
    /// Replace a host that a load balancer has found unhealthy for this time. Empty: never.
    pub replace_unhealthy: Option<Span>,
    /// Whether instances get a public IP address. Empty: yes if `address` is a public one; otherwise the launch template or the
    /// subnet decides.
    pub public_ip: Option<bool>,
    /// At which address the peers reach an instance.
    #[serde(default)]
    #[schema(default = "private-ip")]
    pub address: Ec2Address,
    /// The URL of the API, if it is not AWS's own. Load balancers and STS are asked there, too, unless it is an endpoint of AWS for
    /// EC2 alone, such as a FIPS or VPC endpoint.
    pub endpoint_url: Option<String>,
    /// The keys of an AWS account as JSON: `{"access_key_id": "...", "secret_access_key": "..."}`, and `session_token` if there is one.
    /// Empty: what the AWS SDK finds on the peer, such as the role of its own instance.
    pub credentials: Option<Credential>,
    /// An IAM role that rscaler assumes with the credentials, for example in another account.
    pub role_arn: Option<String>,
    /// The external id, if the role's trust policy asks for one.
    pub external_id: Option<String>,
}

fn yes() -> bool {
    true
}

/// A disk of an instance.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Ec2Disk {
    /// The device name, as the image expects it.
    #[schema(example = "/dev/xvda")]
    pub device: String,
    /// The size in GiB.
    pub size_gib: u32,
    /// The volume type, such as `gp3`.
    pub volume_type: Option<String>,
    /// Whether it is encrypted.
    #[serde(default)]
    pub encrypted: bool,
    /// With `encrypted`: the id, alias or ARN of the KMS key. Empty: the account's default key.
    pub kms_key: Option<String>,
    /// Operations per second. The volume types `io1` and `io2` need it, and `gp3` may have it.
    pub iops: Option<u32>,
    /// MiB per second, for the volume type `gp3`.
    pub throughput: Option<u32>,
}

/// At which address the peers reach an instance.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Ec2Address {
    /// Its private IP address.
    #[default]
    PrivateIp,
    /// Its public IP address.
    PublicIp,
    /// Its private DNS name.
    PrivateDns,
    /// Its public DNS name.
    PublicDns,
}

same_variants! {
    Ec2Address { PrivateIp, PublicIp, PrivateDns, PublicDns }
}

impl Document for Ec2Profile {
    const KIND: Kind = Kind::Ec2Profile;
    type Content = rscaler_model::Ec2Profile;

    fn convert(self) -> Result<Fields, Vec<FieldError>> {
        Ok(Fields::Credentials(Box::new(move |seal| {
            let mut options = rscaler_model::Ec2Options {
                role_arn: self.role_arn,
                external_id: self.external_id,
                on_demand_base: self.on_demand_base.unwrap_or_default(),
                on_demand_fallback: self.on_demand_fallback,
                replace_unhealthy: self.replace_unhealthy.map(Into::into),
                public_ip: self.public_ip,
                disks: BTreeMap::new(),
            };
            Ok(Spec::Ec2Profile(Box::new(rscaler_model::Ec2Profile {
                region: self.region,
                image_id: self.image_id,
                launch_template: self.launch_template,
                launch_template_version: self.launch_template_version,
                instance_types: self.instance_type.0,
                key_name: self.key_name,
                security_groups: self.security_groups,
                subnets: self.subnets,
                user_data: self.user_data.map(Into::into),
                instance_profile: self.instance_profile,
                metadata_tokens: self.metadata_tokens,
                disks: self.disks.into_iter().map(|disk| convert_disk(disk, &mut options)).collect(),
                spot: self.spot,
                tags: self.tags,
                load_balancers: self.load_balancers,
                target_groups: self.target_groups,
                address: self.address.into(),
                endpoint_url: self.endpoint_url,
                credentials: seal("credentials", self.credentials)?,
                options,
            })))
        })))
    }

    fn show(profile: &rscaler_model::Ec2Profile) -> Self {
        let profile = profile.clone();
        let options = profile.options;
        Ec2Profile {
            region: profile.region,
            image_id: profile.image_id,
            launch_template: profile.launch_template,
            launch_template_version: profile.launch_template_version,
            instance_type: OneOrMore(profile.instance_types),
            key_name: profile.key_name,
            security_groups: profile.security_groups,
            subnets: profile.subnets,
            user_data: profile.user_data.as_ref().map(Into::into),
            instance_profile: profile.instance_profile,
            metadata_tokens: profile.metadata_tokens,
            disks: profile.disks.into_iter().map(|disk| show_disk(disk, &options)).collect(),
            spot: profile.spot,
            tags: profile.tags,
            load_balancers: profile.load_balancers,
            target_groups: profile.target_groups,
            address: profile.address.into(),
            endpoint_url: profile.endpoint_url,
            credentials: profile.credentials.as_ref().map(Into::into),
            role_arn: options.role_arn,
            external_id: options.external_id,
            on_demand_base: Some(options.on_demand_base).filter(|base| *base > 0),
            on_demand_fallback: options.on_demand_fallback,
            replace_unhealthy: options.replace_unhealthy.map(Into::into),
            public_ip: options.public_ip,
        }
    }
}

fn show_disk(disk: rscaler_model::Ec2Disk, options: &rscaler_model::Ec2Options) -> Ec2Disk {
    let rscaler_model::Ec2Disk { device, size_gib, volume_type, encrypted } = disk;
    let rscaler_model::Ec2DiskOptions { iops, throughput, kms_key } =
        options.disks.get(&device).cloned().unwrap_or_default();
    Ec2Disk { device, size_gib, volume_type, encrypted, kms_key, iops, throughput }
}

/// Converts a disk, and adds its further settings to `options`, if it has any.
fn convert_disk(disk: Ec2Disk, options: &mut rscaler_model::Ec2Options) -> rscaler_model::Ec2Disk {
    let Ec2Disk { device, size_gib, volume_type, encrypted, kms_key, iops, throughput } = disk;
    let more = rscaler_model::Ec2DiskOptions { iops, throughput, kms_key };
    if more != rscaler_model::Ec2DiskOptions::default() {
        options.disks.insert(device.clone(), more);
    }
    rscaler_model::Ec2Disk { device, size_gib, volume_type, encrypted }
}

/// One text or a list of texts.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct OneOrMore(pub Vec<String>);

impl OneOrMore {
    fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl Serialize for OneOrMore {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self.0.as_slice() {
            [one] => serializer.serialize_str(one),
            more => more.serialize(serializer),
        }
    }
}

impl<'de> Deserialize<'de> for OneOrMore {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<OneOrMore, D::Error> {
        struct Texts;
        impl<'de> Visitor<'de> for Texts {
            type Value = OneOrMore;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("text (in quotes), or a list of texts")
            }
            fn visit_str<E: de::Error>(self, text: &str) -> Result<OneOrMore, E> {
                Ok(OneOrMore(vec![text.to_string()]))
            }
            fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<OneOrMore, A::Error> {
                let mut texts = Vec::new();
                while let Some(text) = list.next_element()? {
                    texts.push(text);
                }
                Ok(OneOrMore(texts))
            }
        }
        deserializer.deserialize_any(Texts)
    }
}

impl PartialSchema for OneOrMore {
    fn schema() -> RefOr<Schema> {
        OneOfBuilder::new()
            .item(string_schema())
            .item(ArrayBuilder::new().items(string_schema()))
            .description(Some("One text or a list of texts."))
            .into()
    }
}

impl ToSchema for OneOrMore {}
