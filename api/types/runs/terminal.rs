use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The size of a terminal, in characters.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct TerminalSize {
    /// Its width: 1 to 1000.
    #[schema(minimum = 1, maximum = 1000)]
    pub columns: u16,
    /// Its height: 1 to 1000.
    #[schema(minimum = 1, maximum = 1000)]
    pub rows: u16,
}

impl TerminalSize {
    /// Whether both numbers are within their limits.
    pub fn is_valid(self) -> bool {
        [self.columns, self.rows].iter().all(|count| (1..=1000).contains(count))
    }
}

/// A text frame of a terminal: `resize` is sent by the client, `end` by the peer.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum TerminalMessage {
    /// The terminal has this size now.
    Resize(TerminalSize),
    /// The terminal has ended. This is the last message.
    End(TerminalEnd),
}

/// How a terminal ended.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum TerminalEnd {
    /// The shell ended with this exit code.
    ExitCode(u32),
    /// It could not be opened, or was closed, for this reason.
    Reason(String),
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn messages_of_terminals_are_as_the_web_page_knows_them() {
        for (message, text) in [
            (
                TerminalMessage::Resize(TerminalSize { columns: 100, rows: 30 }),
                r#"{"resize":{"columns":100,"rows":30}}"#,
            ),
            (TerminalMessage::End(TerminalEnd::ExitCode(0)), r#"{"end":{"exit_code":0}}"#),
            (TerminalMessage::End(TerminalEnd::Reason("why".into())), r#"{"end":{"reason":"why"}}"#),
        ] {
            assert_eq!(serde_json::to_string(&message).unwrap(), text);
            assert_eq!(serde_json::from_str::<TerminalMessage>(text).unwrap(), message);
        }
    }
}
