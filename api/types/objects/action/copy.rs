use rscaler_model::Name;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::FieldError;

const MODE_OF_NEW_FILE: &str = "0644";
const MODE_OF_NEW_SECRET: &str = "0600";

/// Copies a file or a secret to a host.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct CopyAction {
    /// The file to copy: the name of an object of kind `file`. Not with `secret`.
    #[schema(value_type = Option<String>)]
    pub file: Option<Name>,
    /// The secret to write, such as a private key. Not with `file`.
    #[schema(value_type = Option<String>)]
    pub secret: Option<Name>,
    /// The path of the file on the host, including its name.
    #[schema(example = "/etc/app.conf")]
    pub to: String,
    /// The permissions of the file, as for `chmod`. Empty: an existing file keeps its permissions. A new one gets 0644, or 0600 for a
    /// secret.
    #[schema(example = "0640")]
    pub mode: Option<String>,
    /// The owner and group of the file, as for `chown`. Empty: an existing file keeps them. A new one belongs to the user that writes it.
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

impl CopyAction {
    pub(super) fn check_source(&self) -> Result<(), FieldError> {
        if self.file.is_some() == self.secret.is_some() {
            return Err(FieldError::new("/file", "name either the `file` or the `secret` to copy"));
        }
        Ok(())
    }
}

impl super::LongTexts for CopyAction {}

impl From<CopyAction> for rscaler_model::CopyAction {
    fn from(action: CopyAction) -> Self {
        let CopyAction { file, secret, to, mode, owner, sudo, ssh_profile: _ } = action;
        let is_secret = secret.is_some();
        let mode_of_new = if is_secret { MODE_OF_NEW_SECRET } else { MODE_OF_NEW_FILE };
        // `check_source` refuses a document that has neither.
        let file = secret.or(file).unwrap_or_else(|| Name::new("none").expect("it has only letters"));
        let keeps_mode = mode.is_none();
        let mode = mode.unwrap_or_else(|| mode_of_new.to_string());
        Self { file, to, mode, owner, sudo, keeps_mode, is_secret }
    }
}

impl From<&rscaler_model::CopyAction> for CopyAction {
    fn from(action: &rscaler_model::CopyAction) -> Self {
        let rscaler_model::CopyAction { file, to, mode, owner, sudo, keeps_mode, is_secret } = action.clone();
        let (file, secret) = if is_secret { (None, Some(file)) } else { (Some(file), None) };
        let mode = if keeps_mode { None } else { Some(mode) };
        Self { file, secret, to, mode, owner, sudo, ssh_profile: None }
    }
}
