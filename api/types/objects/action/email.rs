use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::documents::fields::same_fields;
use crate::documents::variants::same_variants;
use crate::{FieldError, Text};

/// Sends a message by mail, as text and as HTML.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct EmailAction {
    /// The SMTP server.
    #[schema(example = "smtp.example.com")]
    pub host: String,
    /// The SMTP port. Empty: 587 for `starttls`, 465 for `tls`, 25 for `none`.
    pub port: Option<u16>,
    /// How the connection is encrypted.
    #[serde(default)]
    pub security: SmtpSecurity,
    /// The certificates to trust, in PEM. They replace the system's trusted certificates.
    pub ca: Option<Text>,
    /// The user to log in as.
    pub username: Option<String>,
    /// A secret with the SMTP password.
    pub password: Option<Text>,
    /// The address of the sender.
    #[schema(example = "rscaler@example.com")]
    pub from: String,
    /// The addresses of the recipients: 1 to 50.
    pub to: Vec<String>,
    /// A Jinja template that replaces the usual subject, such as `[prod] {{ title }}`.
    pub subject: Option<String>,
    /// A Jinja template that replaces the usual text.
    pub body: Option<String>,
}

/// The connection to a mail server is encrypted after a greeting (`starttls`), from the first byte (`tls`), or not at all (`none`).
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum SmtpSecurity {
    /// After a greeting in plain text. Nothing is sent to a server that does not offer it.
    #[default]
    Starttls,
    /// From the first byte.
    Tls,
    /// Not at all.
    None,
}

same_variants! {
    SmtpSecurity { Starttls, Tls, None }
}

impl EmailAction {
    /// Finds the addresses to which no mail could be sent.
    pub(super) fn check_addresses(&self) -> Result<(), Vec<FieldError>> {
        let to = self.to.iter().find_map(|to| address_error("/to", to));
        let errors: Vec<FieldError> = address_error("/from", &self.from).into_iter().chain(to).collect();
        if errors.is_empty() { Ok(()) } else { Err(errors) }
    }
}

fn address_error(pointer: &str, text: &str) -> Option<FieldError> {
    let named = text.trim().strip_suffix('>').and_then(|text| text.rsplit_once('<'));
    let error = named.map_or(text, |(_, address)| address).trim().parse::<lettre::Address>().err()?;
    let text: String = text.chars().take(320).collect();
    let detail =
        format!("`{text}` is not a mail address ({error}): write ops@example.com or Ops <ops@example.com>");
    Some(FieldError::new(pointer, detail))
}

impl super::LongTexts for EmailAction {}

same_fields! {
    EmailAction {
        host,
        port,
        security: SmtpSecurity,
        ca: Option<Text>,
        username,
        password: Option<Text>,
        from,
        to,
        subject,
        body,
    }
}
