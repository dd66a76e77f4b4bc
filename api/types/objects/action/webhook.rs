use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::Text;
use crate::documents::fields::same_fields;
use crate::documents::variants::same_variants;

/// Posts a message as JSON, to a chat, a pager or a program of your own.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct WebhookAction {
    /// The service whose message format to use. Empty: rscaler's own format.
    pub preset: Option<Preset>,
    /// The URL to post to. For Slack, Mattermost and Teams it must be a secret. For Alertmanager, the address of the server, and for
    /// ntfy, that of the topic. PagerDuty, Opsgenie and Telegram need it only for another region, such as `https://api.eu.opsgenie.com`.
    pub url: Option<Text>,
    /// A secret with PagerDuty's routing key, Opsgenie's API key or the token of a Telegram bot. For other receivers, a bearer token.
    pub token: Option<Text>,
    /// The id of the chat, for Telegram.
    pub chat: Option<String>,
    /// A Jinja template that replaces the usual body, such as `{"text": {{ title }}}`. Values are written as JSON, with their quotes.
    pub body: Option<String>,
    /// Further headers of the request.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub headers: BTreeMap<String, Text>,
    /// A secret with which each request is signed, as the specification Standard Webhooks describes.
    pub signing_key: Option<Text>,
    /// The certificates to trust, in PEM. They replace the system's trusted certificates.
    pub ca: Option<Text>,
}

/// A service that takes messages.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Preset {
    /// An incoming webhook of Slack.
    Slack,
    /// An incoming webhook of Mattermost.
    Mattermost,
    /// A workflow of Microsoft Teams.
    Teams,
    /// PagerDuty's Events API v2.
    Pagerduty,
    /// Opsgenie's Alert API.
    Opsgenie,
    /// Telegram's Bot API.
    Telegram,
    /// The API v2 of Prometheus' Alertmanager.
    Alertmanager,
    /// A topic of ntfy.
    Ntfy,
}

same_variants! {
    Preset { Slack, Mattermost, Teams, Pagerduty, Opsgenie, Telegram, Alertmanager, Ntfy }
}

impl super::LongTexts for WebhookAction {}

same_fields! {
    WebhookAction {
        preset: Option<Preset>,
        url: Option<Text>,
        token: Option<Text>,
        chat,
        body,
        headers: BTreeMap<String, Text>,
        signing_key: Option<Text>,
        ca: Option<Text>,
    }
}
