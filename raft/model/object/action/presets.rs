//! The services that webhooks have presets for. Each has one row of properties, and code decides by that row instead of the preset's name.
//!
//! `apply` reads these rows, so a change to a released row needs a feature level.

use serde::{Deserialize, Serialize};

use crate::stored;

/// A service that takes messages.
#[stored(variants = 7)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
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
    #[since(crate::level::ONE_CHECK)]
    Ntfy,
}

/// What distinguishes one service from the others, apart from the body of its requests.
#[derive(Clone, Copy, Debug)]
pub struct PresetProperties {
    /// Who reads the messages.
    pub reader: MessageReader,
    /// What the action's `url` has to be.
    pub url: UrlForm,
    /// Where the action's `token` goes.
    pub token: TokenUse,
    /// Whether the action has to name a `chat`.
    pub needs_chat: bool,
    /// The size limit of a message, in bytes. The service refuses or drops a larger one.
    pub bytes_max: usize,
    /// The HTTP statuses after which the same request would be refused again.
    pub refusals: &'static [u16],
    /// HTTP statuses, each with what it usually means for this service.
    pub meanings: &'static [(u16, &'static str)],
    /// The service's priorities for the severities info, warning, error and critical. Empty if it has none.
    pub priorities: &'static [&'static str],
    /// Some services do not raise the priority of an open alert when the request is repeated. For them, this is the path of the request
    /// that raises it. `{key}` stands for the alert's key.
    pub priority_path: Option<&'static str>,
}

/// Who reads a receiver's messages. This decides which messages it gets.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MessageReader {
    /// People read the messages, and need only the current state.
    People,
    /// A pager keeps one alert for each key, which people acknowledge there.
    Pager,
    /// A program may act on each firing and recovery, so it gets them all, in order.
    Program,
    /// An Alertmanager reads the messages. It forgets an alert unless the alert is resent regularly.
    Alertmanager,
}

impl MessageReader {
    /// Whether it gets every message, also one that is outdated.
    pub fn is_program(self) -> bool {
        matches!(self, MessageReader::Program | MessageReader::Alertmanager)
    }
}

/// What the `url` of a webhook has to be.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum UrlForm {
    /// Any address.
    Any,
    /// The URL must be a secret, because anybody who knows it can post messages.
    Secret,
    /// The last segment of the URL is a topic. The request is sent to the URL without that segment, and names the topic in its body.
    Topic,
    /// The URL is optional, and this is its default. If the default is used, the action needs a `token`.
    Public(&'static str),
}

/// Where the `token` of a webhook goes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TokenUse {
    /// The token is sent in the `Authorization` header, after this scheme.
    Header(&'static str),
    /// The token is sent in the path or the body that the preset builds.
    InRequest,
}

/// The properties of a webhook without a preset. The statuses 401, 403 and 404 are retried, because a proxy returns them while its server
/// is being replaced.
const PLAIN: PresetProperties = PresetProperties {
    reader: MessageReader::Program,
    url: UrlForm::Any,
    token: TokenUse::Header("Bearer"),
    needs_chat: false,
    bytes_max: usize::MAX,
    refusals: &[400, 410, 413, 415, 422],
    meanings: &[],
    priorities: &[],
    priority_path: None,
};

const CHAT: PresetProperties =
    PresetProperties { reader: MessageReader::People, url: UrlForm::Secret, ..PLAIN };

impl PresetProperties {
    /// Returns the properties of a preset, or those of a plain webhook for `None`.
    pub fn of(preset: Option<Preset>) -> &'static PresetProperties {
        let Some(preset) = preset else { return &PLAIN };
        match preset {
            Preset::Slack => &PresetProperties {
                bytes_max: 39_000,
                meanings: &[
                    (404, "the webhook or its channel was removed"),
                    (410, "the channel is archived"),
                ],
                ..CHAT
            },
            Preset::Mattermost => &PresetProperties { bytes_max: 15_000, ..CHAT },
            // The limit is well below the 28 KiB of Teams, because a workflow adds its own content to the card. It accepts a larger card,
            // but then fails to post it.
            Preset::Teams => &PresetProperties { bytes_max: 18_000, ..CHAT },
            Preset::Pagerduty => &PresetProperties {
                reader: MessageReader::Pager,
                url: UrlForm::Public("https://events.pagerduty.com"),
                token: TokenUse::InRequest,
                meanings: &[(400, "the routing key in `token` is wrong")],
                priorities: &["info", "warning", "error", "critical"],
                ..PLAIN
            },
            Preset::Opsgenie => &PresetProperties {
                reader: MessageReader::Pager,
                url: UrlForm::Public("https://api.opsgenie.com"),
                token: TokenUse::Header("GenieKey"),
                bytes_max: 15_000,
                meanings: &[(401, "the key in `token` is wrong, or belongs to another region")],
                priorities: &["P5", "P3", "P2", "P1"],
                priority_path: Some("/v2/alerts/{key}/priority?identifierType=alias"),
                ..PLAIN
            },
            Preset::Telegram => &PresetProperties {
                url: UrlForm::Public("https://api.telegram.org"),
                token: TokenUse::InRequest,
                needs_chat: true,
                bytes_max: 4096,
                meanings: &[
                    (400, "`chat` is wrong, or the chat has a new id"),
                    (401, "`token` is wrong"),
                    (403, "the bot was blocked, or removed from the chat"),
                ],
                ..CHAT
            },
            Preset::Alertmanager => &PresetProperties { reader: MessageReader::Alertmanager, ..PLAIN },
            Preset::Ntfy => &PresetProperties {
                url: UrlForm::Topic,
                bytes_max: 4000,
                meanings: &[
                    (401, "`token` is wrong"),
                    (403, "the topic needs a `token` that may write to it"),
                ],
                priorities: &["2", "3", "4", "5"],
                ..CHAT
            },
        }
    }

    /// The address that is used if the action has none.
    pub fn public_url(&self) -> Option<&'static str> {
        match self.url {
            UrlForm::Public(url) => Some(url),
            _ => None,
        }
    }
}
