//! The services that webhooks know, each with one row of properties. Code reads the row, and not the preset's name.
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
    /// The service refuses or drops a larger message.
    pub bytes_max: usize,
    /// The HTTP statuses after which the same request would be refused again.
    pub refusals: &'static [u16],
    /// HTTP statuses, each with what it usually means for this service.
    pub meanings: &'static [(u16, &'static str)],
    /// The service's priorities for the severities info, warning, error and critical. Empty if it has none.
    pub priorities: &'static [&'static str],
    /// If a repeated request does not raise an open alert's priority: the path of the request that does, with `{key}` for its key.
    pub priority_path: Option<&'static str>,
}

/// Who reads a receiver's messages. This decides which messages it gets.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MessageReader {
    /// People need only the present state.
    People,
    /// A pager keeps one alert for each key, which people acknowledge there.
    Pager,
    /// A program may act on each firing and recovery, so it gets them all, in order.
    Program,
    /// A program that forgets an alert unless it is sent again and again.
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
    /// A secret, because anybody who knows the address can post there.
    Secret,
    /// An address whose last segment is a topic. The request goes to the rest, and names the topic in its body.
    Topic,
    /// It is optional, and this is the default. The action then needs a `token`.
    Public(&'static str),
}

/// Where the `token` of a webhook goes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TokenUse {
    /// Into the header `Authorization`, after this scheme.
    Header(&'static str),
    /// Into the path or the body that the preset builds.
    InRequest,
}

/// 401, 403 and 404 are retried, because a proxy answers so while its server is replaced.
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
    /// The row of a preset, or that of a plain webhook.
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
            // A workflow takes a larger card, and then fails to post it: it adds to the card, and 28 KiB is its limit.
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
