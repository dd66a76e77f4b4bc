//! The requests that the services behind presets expect.

use rscaler_model::{Preset, PresetProperties, Severity, WebhookAction};
use serde_json::{Value, json};

use super::message::Message;
use super::receiver::Receiver;
use super::{alertmanager, escape};

pub(super) struct Post {
    /// The path that is appended to the action's address.
    pub(super) path: String,
    pub(super) body: Value,
}

/// The request for a message that is [`fitted`].
pub(super) fn post(action: &WebhookAction, message: &Message, receiver: &Receiver<'_>) -> Post {
    let Message { title, text, key: alert, url, .. } = message;
    let is_over = message.status == "recovered";
    let key = receiver.token.as_deref().unwrap_or_default();
    let priority = |severity| priority(action.properties(), severity);
    let source = message.cluster.as_ref().map_or("rscaler", |cluster| cluster.as_str());
    let escaped = |text: &str| escape::text(action.preset, text);
    match action.preset {
        None => post_to("", json!(message)),
        Some(Preset::Slack) => {
            let link = url.as_ref().map(|url| format!("\n<{url}|Open in rscaler>")).unwrap_or_default();
            post_to("", json!({"text": format!("*{}*\n{}{link}", escaped(title), escaped(text))}))
        }
        Some(Preset::Mattermost) => {
            let title = escaped(title);
            let text = text.replace('`', "'");
            let url = url.as_deref().unwrap_or_default();
            post_to("", json!({"text": format!("**{title}**\n```\n{text}\n```\n{url}")}))
        }
        Some(Preset::Teams) => post_to("", teams(message)),
        Some(Preset::Pagerduty) => {
            let severity = message.severity.unwrap_or(if message.status == "info" {
                Severity::Info
            } else {
                Severity::Critical
            });
            let payload = json!({"summary": title, "source": source, "severity": priority(severity), "custom_details": {"text": text}});
            let links = Vec::from_iter(url.iter().map(|url| json!({"href": url, "text": "Open in rscaler"})));
            let event = if is_over { "resolve" } else { "trigger" };
            let body = json!({"routing_key": key, "event_action": event, "dedup_key": alert, "payload": payload, "links": links});
            post_to("/v2/enqueue", body)
        }
        Some(Preset::Opsgenie) if is_over => {
            let path = format!("/v2/alerts/{alert}/close?identifierType=alias");
            post_to(&path, json!({"source": "rscaler", "note": title}))
        }
        Some(Preset::Opsgenie) => {
            let title = cut(title, 130);
            let description = escaped(&whole(message));
            let mut body = json!({"message": title, "alias": alert, "description": description, "entity": source, "source": "rscaler"});
            if let Some(severity) = message.severity {
                body["priority"] = json!(priority(severity));
            }
            post_to("/v2/alerts", body)
        }
        Some(Preset::Telegram) => post_to(
            &format!("/bot{key}/sendMessage"),
            json!({"chat_id": action.chat, "text": whole(message)}),
        ),
        Some(Preset::Alertmanager) => post_to(alertmanager::PATH, alertmanager::body(message)),
        Some(Preset::Ntfy) => {
            let severity =
                if is_over { Severity::Info } else { message.severity.unwrap_or(Severity::Warning) };
            let priority = priority(severity).and_then(|priority| priority.parse::<u8>().ok());
            // ntfy shows "triggered" in place of an empty message.
            let text = if text.is_empty() { title } else { text };
            post_to(
                "",
                json!({"topic": receiver.topic, "title": title, "message": text, "priority": priority, "click": url}),
            )
        }
    }
}

fn post_to(path: &str, body: Value) -> Post {
    Post { path: path.to_string(), body }
}

fn priority(properties: &PresetProperties, severity: Severity) -> Option<&'static str> {
    let rank = match severity {
        Severity::Info => 0,
        Severity::Warning => 1,
        Severity::Error => 2,
        Severity::Critical => 3,
    };
    properties.priorities.get(rank).copied()
}

/// Services refuse or drop what is too long. So the text names fewer hosts and alerts, and only if that is not enough, its end is cut. The title
/// and the link stay.
pub(super) fn fitted(preset: Option<Preset>, mut message: Message) -> Message {
    for names_max in [100, 50, 25, 10, 3] {
        if !fits(preset, &message) {
            message.name_at_most(names_max);
        }
    }
    while !fits(preset, &message) && message.text.len() > 100 {
        message.text = format!("{}…", cut(&message.text, message.text.len() * 9 / 10));
    }
    message
}

fn fits(preset: Option<Preset>, message: &Message) -> bool {
    let sent = match preset {
        Some(Preset::Teams) => teams(message).to_string(),
        _ => escape::text(preset, &whole(message)),
    };
    sent.len() <= PresetProperties::of(preset).bytes_max
}

fn whole(Message { title, text, url, .. }: &Message) -> String {
    [title, text].into_iter().chain(url).map(String::as_str).collect::<Vec<_>>().join("\n")
}

fn cut(text: &str, bytes_max: usize) -> &str {
    &text[..text.floor_char_boundary(bytes_max)]
}

fn teams(message: &Message) -> Value {
    let lines = [teams_line(&message.title, "Bolder")]
        .into_iter()
        .chain(message.text.lines().map(|text| teams_line(text, "Default")));
    let actions = message
        .url
        .iter()
        .map(|url| json!({"type": "Action.OpenUrl", "title": "Open in rscaler", "url": url}));
    let card = json!({"type": "AdaptiveCard", "version": "1.4", "body": Vec::from_iter(lines), "actions": Vec::from_iter(actions)});
    json!({"type": "message", "attachments": [{"contentType": "application/vnd.microsoft.card.adaptive", "content": card}]})
}

/// A line of a Teams card. It is a text run, because a text block would be read as Markdown.
fn teams_line(text: &str, weight: &str) -> Value {
    json!({"type": "RichTextBlock", "inlines": [{"type": "TextRun", "text": text, "weight": weight}]})
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::super::message::{Detail, Hosts};
    use super::*;

    #[test]
    fn a_long_message_loses_names_of_hosts_before_anything_else_and_says_so() {
        let name = |number| format!("{number:03}-{}", "x".repeat(56)).parse().unwrap();
        let hosts = Hosts { count: 200, hosts: (0..200).map(name).collect() };
        let mut message = Message {
            firing: hosts.clone(),
            recovered: hosts,
            details: vec![Detail { text: "load is 9".to_string(), ..Detail::default() }],
            url: Some("https://rscaler.example.com/triggers/hot".to_string()),
            ..Message::default()
        };
        message.name_at_most(200);
        for (preset, bytes_max) in
            [(Preset::Telegram, 4096), (Preset::Opsgenie, 15_000), (Preset::Teams, 18_000)]
        {
            let text = whole(&fitted(Some(preset), message.clone()));
            assert!(text.len() <= bytes_max && text.matches(" more\n").count() == 2, "{text}");
            assert!(text.ends_with("load is 9\nhttps://rscaler.example.com/triggers/hot"), "{text}");
        }
        message.description = "ü\n".repeat(2000);
        message.name_at_most(200);
        let cut = fitted(Some(Preset::Telegram), message.clone());
        assert!(whole(&cut).len() <= 4096 && cut.text.ends_with('…'));
        assert!(teams(&fitted(Some(Preset::Teams), message)).to_string().len() <= 18_000);
    }
}
