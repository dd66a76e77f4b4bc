//! The requests that the services behind presets expect.

use jiff::SignedDuration;
use rscaler_raft::model::{Preset, WebhookAction};
use serde_json::{Map, Value, json};

use super::message::Message;

pub(super) struct Post {
    /// What follows the action's address.
    pub(super) path: String,
    pub(super) authorization: Option<String>,
    pub(super) body: Value,
}

pub(super) fn post(action: &WebhookAction, message: &Message, token: Option<&str>) -> Post {
    let Message { title, text, key: alert, url, .. } = message;
    let is_over = message.status == "recovered";
    let whole = [title, text].into_iter().chain(url).map(String::as_str).collect::<Vec<_>>().join("\n");
    let at = |path: &str, authorization, body| Post { path: path.to_string(), authorization, body };
    let (bearer, key) = (token.map(|token| format!("Bearer {token}")), token.unwrap_or_default());
    let source = message.cluster.as_ref().map_or("rscaler", |cluster| cluster.as_str());
    match action.preset {
        None => at("", bearer, json!(message)),
        // Hosts have a say in the text, and must not mention a whole channel or forge a link.
        Some(Preset::Slack) => {
            let escaped = |text: &str| text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
            let link = url.as_ref().map(|url| format!("\n<{url}|Open in rscaler>")).unwrap_or_default();
            at("", bearer, json!({"text": format!("*{}*\n{}{link}", escaped(title), escaped(text))}))
        }
        Some(Preset::Mattermost) => {
            let text = format!(
                "**{title}**\n```\n{}\n```\n{}",
                cut(&text.replace('`', "'"), 15_000),
                url.as_deref().unwrap_or_default()
            );
            at("", bearer, json!({"text": text}))
        }
        Some(Preset::Teams) => at("", bearer, teams(message)),
        Some(Preset::Pagerduty) => {
            let severity = if message.status == "info" { "info" } else { "critical" };
            let payload = json!({"summary": title, "source": source, "severity": severity, "custom_details": {"text": text}});
            let links = Vec::from_iter(url.iter().map(|url| json!({"href": url, "text": "Open in rscaler"})));
            let event = if is_over { "resolve" } else { "trigger" };
            let body = json!({"routing_key": key, "event_action": event, "dedup_key": alert, "payload": payload, "links": links});
            at("/v2/enqueue", None, body)
        }
        Some(Preset::Opsgenie) if is_over => {
            let path = format!("/v2/alerts/{alert}/close?identifierType=alias");
            at(&path, Some(format!("GenieKey {key}")), json!({"source": "rscaler", "note": title}))
        }
        Some(Preset::Opsgenie) => {
            let body = json!({"message": cut(title, 130), "alias": alert, "description": cut(&whole, 15_000), "entity": source, "source": "rscaler"});
            at("/v2/alerts", Some(format!("GenieKey {key}")), body)
        }
        Some(Preset::Telegram) => at(
            &format!("/bot{key}/sendMessage"),
            None,
            json!({"chat_id": action.chat, "text": cut(&whole, 4096)}),
        ),
        Some(Preset::Alertmanager) => at("/api/v2/alerts", bearer, alertmanager(message)),
    }
}

/// Services refuse a longer text instead of cutting it.
fn cut(text: &str, bytes_max: usize) -> &str {
    &text[..text.floor_char_boundary(bytes_max)]
}

fn teams(message: &Message) -> Value {
    // Unlike a text block, a text run is not read as Markdown.
    let line = |text: &str, weight: &str| json!({"type": "RichTextBlock", "inlines": [{"type": "TextRun", "text": text, "weight": weight}]});
    let lines = [line(&message.title, "Bolder")]
        .into_iter()
        .chain(message.text.lines().map(|text| line(text, "Default")));
    let actions = message
        .url
        .iter()
        .map(|url| json!({"type": "Action.OpenUrl", "title": "Open in rscaler", "url": url}));
    let card = json!({"type": "AdaptiveCard", "version": "1.4", "body": Vec::from_iter(lines), "actions": Vec::from_iter(actions)});
    json!({"type": "message", "attachments": [{"contentType": "application/vnd.microsoft.card.adaptive", "content": card}]})
}

fn alertmanager(message: &Message) -> Value {
    let name = message.trigger.as_ref().or(message.schedule.as_ref()).map_or("rscaler", |name| name.as_str());
    // Labels identify an alert, so they must not change before its end.
    let mut labels =
        Map::from_iter([("alertname".to_string(), json!(name)), ("key".to_string(), json!(message.key))]);
    labels.extend(message.cluster.iter().map(|cluster| ("cluster".to_string(), json!(cluster))));
    // Without an end, an alert is over after a few minutes unless it is sent again.
    let lasts = match message.status {
        "recovered" => SignedDuration::ZERO,
        "firing" if message.occasion != "step" => SignedDuration::from_hours(365 * 24),
        _ => SignedDuration::from_hours(1),
    };
    let end = message.at.to_jiff().saturating_add(lasts).unwrap_or_default();
    let mut alert = json!({
        "labels": labels,
        "annotations": {"summary": message.title, "description": message.text},
        "startsAt": message.at,
        "endsAt": end.to_string(),
    });
    if let Some(url) = &message.url {
        alert["generatorURL"] = json!(url);
    }
    json!([alert])
}
