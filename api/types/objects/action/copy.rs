use rscaler_model::Name;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::documents::fields::same_fields;

/// Copies a file to a host.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct CopyAction {
    /// The file to copy: the name of an object of kind `file`.
    #[schema(value_type = String)]
    pub file: Name,
    /// The path of the file on the host, including its name.
    #[schema(example = "/etc/app.conf")]
    pub to: String,
    /// The permissions of the file, as for `chmod`.
    #[serde(default = "default_mode")]
    #[schema(default = "0644", example = "0644")]
    pub mode: String,
    /// The owner and group of the file, as for `chown`. Empty: the user that writes the file.
    #[schema(example = "app:app")]
    pub owner: Option<String>,
    /// Write the file as root, through sudo.
    #[serde(default)]
    pub sudo: bool,
    /// The SSH profile whose user logs in. The port, the jump host and the host keys are still those of each host's own profile.
    /// Empty: the user of that profile.
    #[schema(value_type = Option<String>)]
    pub ssh_profile: Option<Name>,
}

fn default_mode() -> String {
    "0644".to_string()
}

impl super::LongTexts for CopyAction {}

same_fields! {
    CopyAction { file, to, mode, owner, sudo }
    api_only { ssh_profile }
}
