//! The field `follow` of a cluster, and the status of its source.

use std::collections::BTreeMap;

use rscaler_model::{FollowedInventory, FollowedTag, InventorySource, Name, Value};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::remote_store::is_url;
use crate::{Credential, FieldError, Problem, Seal, Span, Text};

const INTERVAL: Span = Span::secs(60);
const TIMEOUT: Span = Span::secs(60);

/// Where the hosts of a cluster come from: a `url` or a `script` that gives an inventory, or the EC2 instances with a `tag`. An
/// inventory is Ansible's, Prometheus's HTTP discovery, CSV, or a list with one host on each line.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Follow {
    /// The address of the inventory.
    #[schema(example = "https://cmdb.example.org/hosts.json")]
    pub url: Option<String>,
    /// A bearer token for `url`.
    pub token: Option<Credential>,
    /// The user for basic authentication at `url`.
    pub username: Option<String>,
    /// The password of that user.
    pub password: Option<Credential>,
    /// Further headers for `url`. A value may be `{secret: NAME}`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub headers: BTreeMap<String, Text>,
    /// The certificates to trust for `url`, in PEM. They replace the system's trusted certificates.
    pub ca: Option<Text>,
    /// A script that prints the inventory. It gets the argument `--list`, as from Ansible.
    pub script: Option<Text>,
    /// Environment variables of `script`. A value may be `{secret: NAME}`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub env: BTreeMap<String, Text>,
    /// The host on which `script` runs. Empty: it runs in a peer's sandbox.
    #[schema(value_type = Option<String>)]
    pub node: Option<Name>,
    /// Take only the hosts of this group of the inventory, with its children.
    pub group: Option<String>,
    /// Only these variables or labels of the inventory become labels of the hosts, beside the groups.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub keep_labels: Vec<String>,
    /// The time between two readings of the inventory. Default: 1m.
    pub interval: Option<Span>,
    /// How long one reading may take, at most 10m. Default: 1m.
    pub timeout: Option<Span>,
    /// For `tag`: the EC2 profile with the region, the credentials and the kind of address.
    #[schema(value_type = Option<String>, nullable = false)]
    pub ec2_profile: Option<Name>,
    /// A tag with its value. Running EC2 instances that have it become hosts within a minute, until they are terminated.
    #[schema(example = "role=web", nullable = false)]
    pub tag: Option<String>,
    /// The SSH profile of the hosts.
    #[schema(value_type = Option<String>)]
    pub ssh_profile: Option<Name>,
}

impl Follow {
    /// Checks that exactly one source is given, and only the fields that belong to that source.
    pub(super) fn check(&self) -> Result<(), FieldError> {
        let source = match (&self.url, &self.script) {
            (Some(url), _) if !is_url(url) => {
                return refusal(
                    "url",
                    "an address such as `https://cmdb.example.org/hosts.json`".to_string(),
                );
            }
            (Some(_), _) => "url",
            (None, Some(_)) => "script",
            (None, None) if self.tag.is_some() || self.ec2_profile.is_some() => "tag",
            (None, None) => {
                return refusal(
                    "url",
                    "give a `url`, a `script`, or a `tag` with its `ec2_profile`".to_string(),
                );
            }
        };
        let fields: [(&str, bool, &[&str]); 14] = [
            ("script", self.script.is_some(), &["script"]),
            ("tag", self.tag.is_some(), &["tag"]),
            ("ec2_profile", self.ec2_profile.is_some(), &["tag"]),
            ("token", self.token.is_some(), &["url"]),
            ("username", self.username.is_some(), &["url"]),
            ("password", self.password.is_some(), &["url"]),
            ("headers", !self.headers.is_empty(), &["url"]),
            ("ca", self.ca.is_some(), &["url"]),
            ("env", !self.env.is_empty(), &["script"]),
            ("node", self.node.is_some(), &["script"]),
            ("group", self.group.is_some(), &["url", "script"]),
            ("keep_labels", !self.keep_labels.is_empty(), &["url", "script"]),
            ("interval", self.interval.is_some(), &["url", "script"]),
            ("timeout", self.timeout.is_some(), &["url", "script"]),
        ];
        match fields.into_iter().find(|(_, is_given, sources)| *is_given && !sources.contains(&source)) {
            None => Ok(()),
            Some((field, _, [own])) if field == *own => {
                refusal(field, format!("give this or `{source}`: a cluster follows one of them"))
            }
            Some((field, _, sources)) => {
                refusal(field, format!("this goes with `{}`, not with `{source}`", sources.join("` or `")))
            }
        }
    }

    /// Converts the EC2 tag. Returns `None` if the cluster follows an inventory.
    pub(super) fn tag(&self) -> Result<Option<FollowedTag>, FieldError> {
        if self.url.is_some() || self.script.is_some() {
            return Ok(None);
        }
        let (key, value) = self.tag.as_deref().and_then(|tag| tag.split_once('=')).ok_or_else(|| {
            FieldError::new("/follow/tag", "give the tag with its value, such as `role=web`")
        })?;
        let ec2_profile = self.ec2_profile.clone().ok_or_else(|| {
            FieldError::new("/follow/ec2_profile", "a tag needs the EC2 profile of its instances")
        })?;
        let ssh_profile = self.ssh_profile.clone();
        Ok(Some(FollowedTag { ec2_profile, key: key.to_string(), value: value.to_string(), ssh_profile }))
    }

    /// Converts the inventory. Returns `None` if the cluster follows an EC2 tag.
    pub(super) fn inventory(self, seal: &mut Seal<'_>) -> Result<Option<FollowedInventory>, Problem> {
        let source = match (self.url, self.script) {
            (Some(url), _) => InventorySource::Url {
                url,
                username: self.username,
                password: seal(FollowedInventory::PASSWORD, self.password)?,
                token: seal(FollowedInventory::TOKEN, self.token)?,
                headers: convert_texts(self.headers),
                ca: self.ca.map(Into::into),
            },
            (None, Some(script)) => InventorySource::Script {
                script: script.into(),
                env: convert_texts(self.env),
                node: self.node,
            },
            (None, None) => return Ok(None),
        };
        Ok(Some(FollowedInventory {
            source,
            group: self.group,
            keep_labels: if self.keep_labels.is_empty() {
                vec![rscaler_model::FollowedInventory::ONLY_GROUPS.to_string()]
            } else {
                self.keep_labels
            },
            ssh_profile: self.ssh_profile,
            interval: self.interval.unwrap_or(INTERVAL).into(),
            timeout: self.timeout.unwrap_or(TIMEOUT).into(),
        }))
    }

    pub(super) fn of_tag(tag: &FollowedTag) -> Follow {
        Follow {
            tag: Some(format!("{}={}", tag.key, tag.value)),
            ec2_profile: Some(tag.ec2_profile.clone()),
            ssh_profile: tag.ssh_profile.clone(),
            ..Follow::default()
        }
    }

    pub(super) fn of_inventory(inventory: &FollowedInventory) -> Follow {
        let common = Follow {
            group: inventory.group.clone(),
            keep_labels: inventory
                .keep_labels
                .iter()
                .filter(|label| *label != rscaler_model::FollowedInventory::ONLY_GROUPS)
                .cloned()
                .collect(),
            ssh_profile: inventory.ssh_profile.clone(),
            interval: Some(Span(inventory.interval)).filter(|interval| *interval != INTERVAL),
            timeout: Some(Span(inventory.timeout)).filter(|timeout| *timeout != TIMEOUT),
            ..Follow::default()
        };
        match &inventory.source {
            InventorySource::Url { url, username, password, token, headers, ca } => Follow {
                url: Some(url.clone()),
                username: username.clone(),
                password: password.as_ref().map(Into::into),
                token: token.as_ref().map(Into::into),
                headers: show_values(headers),
                ca: ca.as_ref().map(Into::into),
                ..common
            },
            InventorySource::Script { script, env, node } => {
                Follow { script: Some(script.into()), env: show_values(env), node: node.clone(), ..common }
            }
        }
    }
}

fn refusal(field: &str, detail: String) -> Result<(), FieldError> {
    Err(FieldError::new(format!("/follow/{field}"), detail))
}

fn convert_texts(texts: BTreeMap<String, Text>) -> BTreeMap<String, Value> {
    texts.into_iter().map(|(name, text)| (name, text.into())).collect()
}

fn show_values(values: &BTreeMap<String, Value>) -> BTreeMap<String, Text> {
    values.iter().map(|(name, value)| (name.clone(), value.into())).collect()
}

/// How the hosts of a cluster compare with the inventory or the tag that it follows.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct FollowState {
    /// How many hosts the last answer that could be read has listed. Absent before the first.
    pub listed: Option<u32>,
    /// Why the last reading has failed. No host is changed then.
    pub failure: Option<String>,
    /// Why the last answer is suspect, and therefore deletes no host.
    pub doubt: Option<String>,
    /// The hosts that are missing from the suspect answer. They stay until it lists them again, or a person accepts it.
    #[schema(value_type = Vec<String>)]
    pub missing: Vec<Name>,
    /// Why some hosts could not be added, changed or deleted.
    pub refused: Vec<String>,
    /// The hosts and labels of the answer that were left out, with the reasons.
    pub remarks: Vec<String>,
}

/// A request to delete the hosts that are missing from a suspect inventory.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct AcceptMissing {
    /// The hosts that the person has seen as `missing`. If the inventory lists one of them again by now, none is deleted.
    #[schema(value_type = Vec<String>)]
    pub hosts: Vec<Name>,
}
