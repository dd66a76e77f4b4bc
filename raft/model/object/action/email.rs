use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::ActionContent;
use crate::{References, Summary, ValidationErrors, Value, stored};

/// Sends a message by SMTP.
#[stored(fields = 10)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct EmailAction {
    /// The name or address of the server.
    pub host: String,
    /// The port of the server. With `None`, the standard port for `security` is used.
    pub port: Option<u16>,
    /// How the connection is encrypted.
    pub security: SmtpSecurity,
    /// The certificates to trust instead of the system's, in PEM.
    pub ca: Option<Value>,
    /// The user to log in as.
    pub username: Option<String>,
    /// The password of `username`.
    pub password: Option<Value>,
    /// The sender.
    pub from: String,
    /// The receivers.
    pub to: Vec<String>,
    /// A template that replaces the usual subject.
    pub subject: Option<String>,
    /// A template that replaces the usual text.
    pub body: Option<String>,
}

/// How the connection to a mail server is encrypted.
#[stored(variants = 3)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum SmtpSecurity {
    /// The connection starts in plain text and switches to TLS. Nothing is sent to a server that does not offer STARTTLS.
    Starttls,
    /// The connection uses TLS from the first byte.
    Tls,
    /// The connection is not encrypted.
    None,
}

impl ActionContent for EmailAction {
    fn type_name(&self) -> &'static str {
        "email"
    }

    fn needs_node(&self) -> bool {
        false
    }

    fn is_message(&self) -> bool {
        true
    }

    fn summarize(&self, summary: &mut Summary) {
        summary.push(&format!("mail to {}", self.to.join(", ")));
    }

    fn refer(&self, references: &mut References) {
        for (pointer, value) in [("/password", &self.password), ("/ca", &self.ca)] {
            value.iter().for_each(|value| references.value(pointer, value));
        }
    }

    fn check(&self, _timeout: Duration, errors: &mut ValidationErrors) {
        errors.word("/host", &self.host);
        errors.require((1..=50).contains(&self.to.len()), "/to", "give 1 to 50 addresses");
        let detail = "an address such as ops@example.com or Ops <ops@example.com>";
        errors.require(is_address(&self.from), "/from", detail);
        errors.require(self.to.iter().all(|address| is_address(address)), "/to", detail);
        errors.require(
            self.username.is_some() == self.password.is_some(),
            "/password",
            "give `username` and `password`, or neither",
        );
        errors.secret("/password", self.password.as_ref());
        let is_exposed = self.password.is_some() && self.security == SmtpSecurity::None;
        errors.require(!is_exposed, "/security", "a password is only sent with `starttls` or `tls`");
    }
}

fn is_address(text: &str) -> bool {
    text.len() <= 320 && text.matches('@').count() == 1 && !text.contains(char::is_control)
}
