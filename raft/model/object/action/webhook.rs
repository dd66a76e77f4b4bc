use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::ActionContent;
use super::presets::{Preset, PresetProperties, TokenUse, UrlForm};
use crate::{References, Summary, ValidationErrors, Value, stored};

/// Posts a message as JSON.
#[stored(fields = 8)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct WebhookAction {
    /// The service whose format it uses.
    pub preset: Option<Preset>,
    /// The URL to post to. With `None`, the public URL of the preset's service is used.
    pub url: Option<Value>,
    /// The key for the preset's service. Without a preset, it is sent as a bearer token.
    pub token: Option<Value>,
    /// The Telegram chat that receives the messages.
    pub chat: Option<String>,
    /// A template that replaces the usual body.
    pub body: Option<String>,
    /// Further headers.
    pub headers: BTreeMap<String, Value>,
    /// The key with which requests are signed.
    pub signing_key: Option<Value>,
    /// The certificates to trust instead of the system's, in PEM.
    pub ca: Option<Value>,
}

impl WebhookAction {
    /// The properties of its preset, or of a plain webhook.
    pub fn properties(&self) -> &'static PresetProperties {
        PresetProperties::of(self.preset)
    }
}

impl ActionContent for WebhookAction {
    fn type_name(&self) -> &'static str {
        "webhook"
    }

    fn needs_node(&self) -> bool {
        false
    }

    fn is_message(&self) -> bool {
        true
    }

    fn summarize(&self, summary: &mut Summary) {
        summary.push(
            &self.preset.map_or("post a message".to_string(), |preset| format!("message to {preset:?}")),
        );
    }

    fn refer(&self, references: &mut References) {
        let fields = [
            ("/url", &self.url),
            ("/token", &self.token),
            ("/signing_key", &self.signing_key),
            ("/ca", &self.ca),
        ];
        for (pointer, value) in fields {
            value.iter().for_each(|value| references.value(pointer, value));
        }
        for (name, value) in &self.headers {
            references.value(format!("/headers/{name}"), value);
        }
    }

    fn check(&self, _timeout: Duration, errors: &mut ValidationErrors) {
        let properties = self.properties();
        let needs_token = properties.public_url().is_some();
        errors.require(self.url.is_some() || needs_token, "/url", "give the address to post to");
        errors.require(
            self.token.is_some() || !needs_token,
            "/token",
            "this service needs its key: write `{secret: NAME}`",
        );
        errors.require(
            self.chat.is_some() == properties.needs_chat,
            "/chat",
            "the preset `telegram` needs this, and no other takes it",
        );
        let builds_request = properties.token == TokenUse::InRequest || properties.url == UrlForm::Topic;
        errors.require(
            self.body.is_none() || !builds_request,
            "/body",
            "this service needs the body of its preset",
        );
        match &self.url {
            Some(Value::Inline(url)) if properties.url != UrlForm::Secret && !url.contains('@') => {
                let is_http = url.starts_with("https://") || url.starts_with("http://");
                errors.require(
                    is_http && url.len() <= 2048,
                    "/url",
                    "an address such as https://example.com/hook",
                );
                let has_path = url.trim_end_matches('/').matches('/').count() > 2;
                errors.require(
                    has_path || properties.url != UrlForm::Topic,
                    "/url",
                    "give the address with its topic, such as https://ntfy.sh/my-topic",
                );
            }
            url => errors.secret("/url", url.as_ref()),
        }
        errors.secret("/token", self.token.as_ref());
        errors.secret("/signing_key", self.signing_key.as_ref());
        errors.require(self.headers.len() <= 32, "/headers", "at most 32 headers");
        for (name, value) in &self.headers {
            let is_name = !name.is_empty()
                && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte));
            errors.require(is_name, "/headers", "the name of a header has letters, digits, `-` and `_`");
            if name.eq_ignore_ascii_case("authorization") {
                errors.secret(&format!("/headers/{name}"), Some(value));
            }
        }
    }
}
