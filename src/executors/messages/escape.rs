//! Keeps text from hosts and people from mentioning a whole channel or forging a link.

use rscaler_model::Preset;

use super::message::Message;

/// A zero-width space, which breaks up a mention, a link or a tag. Unlike a backslash, it does not show in a code block.
const BREAK: char = '\u{200b}';

/// Escapes the values in a message, so that the service shows them literally. Markup that a template writes itself keeps its meaning.
pub(super) fn message(preset: Option<Preset>, mut message: Message) -> Message {
    let Message { title, text: lines, description, labels, params, details, alerts, .. } = &mut message;
    let of_details = details
        .iter_mut()
        .flat_map(|detail| detail.instance.iter_mut().chain([&mut detail.text, &mut detail.output]));
    let of_alerts = alerts.iter_mut().flat_map(|alert| {
        alert.labels.values_mut().chain(alert.annotations.values_mut()).chain([&mut alert.summary])
    });
    let values = labels.values_mut().chain(params.values_mut()).chain(of_details).chain(of_alerts);
    for value in values.chain([title, lines, description]) {
        *value = text(preset, value);
    }
    message
}

pub(super) fn text(preset: Option<Preset>, text: &str) -> String {
    // Every preset is listed, so that a new one does not compile until it is decided whether its text needs escaping.
    let preset = match preset {
        Some(preset @ (Preset::Slack | Preset::Mattermost | Preset::Teams | Preset::Opsgenie)) => preset,
        Some(Preset::Pagerduty | Preset::Telegram | Preset::Alertmanager | Preset::Ntfy) | None => {
            return text.to_string();
        }
    };
    let is_like_slack = matches!(preset, Preset::Slack | Preset::Mattermost);
    let has_markdown_links = matches!(preset, Preset::Mattermost | Preset::Teams);
    let mut escaped = String::with_capacity(text.len());
    let mut before = ' ';
    let mut characters = text.chars().peekable();
    while let Some(character) = characters.next() {
        let next = characters.peek().copied().unwrap_or(' ');
        match character {
            '&' if is_like_slack => escaped.push_str("&amp;"),
            '<' if is_like_slack => escaped.push_str("&lt;"),
            '>' if preset == Preset::Slack => escaped.push_str("&gt;"),
            '`' if preset == Preset::Mattermost => escaped.push('\''),
            // An `@` after a letter or digit is not escaped, so that mail addresses stay intact.
            '@' if is_like_slack && !before.is_alphanumeric() => escaped.extend([character, BREAK]),
            ']' if has_markdown_links && "([:".contains(next) => escaped.extend([character, BREAK]),
            '<' if !" =".contains(next) => escaped.extend([character, BREAK]),
            _ => escaped.push(character),
        }
        before = character;
    }
    escaped
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn mentions_links_and_tags_stay_text() {
        let hostile = "<!channel> @here a@b.c <http://x|y> [y](http://x) <a> ` 1 < 2";
        for (preset, expected) in [
            (
                Preset::Slack,
                "&lt;!channel&gt; @~here a@b.c &lt;http://x|y&gt; [y](http://x) &lt;a&gt; ` 1 &lt; 2",
            ),
            (
                Preset::Mattermost,
                "&lt;!channel> @~here a@b.c &lt;http://x|y> [y]~(http://x) &lt;a> ' 1 &lt; 2",
            ),
            (Preset::Teams, "<~!channel> @here a@b.c <~http://x|y> [y]~(http://x) <~a> ` 1 < 2"),
            (Preset::Opsgenie, "<~!channel> @here a@b.c <~http://x|y> [y](http://x) <~a> ` 1 < 2"),
            (Preset::Alertmanager, hostile),
        ] {
            assert_eq!(text(Some(preset), hostile).replace(BREAK, "~"), expected);
        }
    }
}
