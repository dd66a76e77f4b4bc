use std::collections::BTreeMap;

use rscaler_model::Name;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The result of a check of an EC2 profile.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Ec2Check {
    /// Whether all checks have passed.
    pub ok: bool,
    /// Everything that was checked.
    pub findings: Vec<Ec2Finding>,
}

/// Something that was checked.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Ec2Finding {
    /// A permission as IAM names it, or a field of the profile with its value.
    pub what: String,
    /// Whether the check has passed.
    pub ok: bool,
    /// What was found, or what is wrong.
    pub detail: String,
}

/// The minimum permissions for an EC2 profile.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Ec2Policy {
    /// The policy document, as IAM takes it.
    #[schema(value_type = Object)]
    pub policy: serde_json::Value,
    /// What the profile does not specify, and may have to be added by hand.
    pub notes: Vec<String>,
}

/// The running EC2 instances that have a given tag.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Ec2Running {
    /// All that have the tag.
    pub instances: Vec<Ec2Instance>,
}

/// A running EC2 instance, with the data that is needed to add it as a host.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Ec2Instance {
    /// The instance id, such as `i-0123456789abcdef0`.
    pub instance: String,
    /// The host name or address at which peers reach it.
    pub hostname: String,
    /// The instance type and availability zone, such as `t3.small, eu-west-1a`.
    pub details: String,
    /// The EC2 tags of the instance, as values by key.
    pub tags: BTreeMap<String, String>,
}

impl Ec2Instance {
    /// Returns a name for the instance's host: its `Name` tag, converted to a valid name. If that is impossible or another
    /// host has the name, the instance's id is used.
    pub fn node_name(&self, is_taken: impl Fn(&Name) -> bool) -> Name {
        let tag = self.tags.get("Name").map(String::as_str).unwrap_or_default();
        let name = tag.replace(|c| !is_name_char(c), "-").to_lowercase();
        let name = Name::new(name.trim_matches(['-', '.', '_'])).ok().filter(|name| !is_taken(name));
        name.or_else(|| Name::new(&self.instance).ok())
            .or_else(|| Name::new("ec2").ok())
            .unwrap_or_else(Name::first)
    }
}

fn is_name_char(c: char) -> bool {
    c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-')
}

/// The result of a check, or why nothing could be checked.
pub type Ec2Checked = Result<Vec<Ec2Finding>, String>;

/// The running instances, or why they can't be listed.
pub type Ec2Instances = Result<Vec<Ec2Instance>, String>;

/// The host that a new instance becomes.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Ec2Launch {
    /// Its cluster.
    #[schema(value_type = String)]
    pub cluster: rscaler_model::Name,
    /// Its SSH profile.
    #[schema(value_type = String)]
    pub ssh_profile: rscaler_model::Name,
    /// How long the launch may take, and then the first login. Default: 15m.
    pub timeout: Option<crate::Span>,
}
