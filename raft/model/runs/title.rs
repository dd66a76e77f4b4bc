//! The short title by which people know a step, in every view.

use crate::{Action, ActionKind, Name, Value, misleads};

const CHARS_MAX: usize = 60;
/// How many lines of a script are searched for its leading comment.
const LINES_SEARCHED: usize = 8;

/// Returns the title of a step: the name of its action, or else the leading comment of its script, or else the start of the action's
/// summary.
pub fn step_title(name: Option<&Name>, action: &Action) -> String {
    if let Some(name) = name {
        return name.to_string();
    }
    let title = match &action.kind {
        ActionKind::Command(command) => {
            leading_comment(&command.script).map_or_else(|| action.summary(), str::to_string)
        }
        // Recognize file copies: `scp` requests the subsystem `sftp`, and before OpenSSH 9 it ran `scp` on the host.
        ActionKind::Terminal(terminal) => match terminal.command.as_deref() {
            None => action.summary(),
            Some("sftp") => "copy files (SFTP)".to_string(),
            Some(command) if command.starts_with("scp -") => format!("copy files: {}", action.summary()),
            Some(_) => format!("terminal: {}", action.summary()),
        },
        ActionKind::Verify(_) => "check".to_string(),
        ActionKind::AddNode(_) | ActionKind::DeployNode(_) => "add a host".to_string(),
        ActionKind::RemoveNode(_) => "remove a host".to_string(),
        _ => action.summary(),
    };
    short_line(&title, CHARS_MAX)
}

/// Returns the text with at most `chars_max` characters, and without characters that could mislead a reader. The result ends with `…` if
/// it was cut.
pub fn short_line(text: &str, chars_max: usize) -> String {
    let mut line: String = text.chars().take(chars_max).collect();
    if line.len() < text.len() {
        line.pop();
        line = format!("{}…", line.trim_end());
    }
    line.replace(misleads, " ")
}

fn leading_comment(script: &Value) -> Option<&str> {
    let Value::Inline(script) = script else { return None };
    for line in script.lines().take(LINES_SEARCHED).map(str::trim) {
        match line.strip_prefix("# ").map(str::trim) {
            Some(comment) if is_for_people(comment) => return Some(comment),
            _ if line.is_empty() || line.starts_with('#') => {}
            _ => return None,
        }
    }
    None
}

fn is_for_people(comment: &str) -> bool {
    comment.contains(char::is_alphanumeric) && !comment.starts_with("shellcheck ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{CommandAction, TerminalAction};

    fn command(script: &str) -> Action {
        Action::of(ActionKind::Command(CommandAction {
            script: Value::Inline(script.to_string()),
            args: Vec::new(),
            env: Default::default(),
            stdin: None,
            sudo: false,
        }))
    }

    #[test]
    fn a_title_is_the_name_or_the_leading_comment_or_a_short_first_line() {
        let long = "ü".repeat(500);
        let cut = format!("{}…", "ü".repeat(CHARS_MAX - 1));
        for (script, title) in [
            ("uptime -p", "uptime -p"),
            ("# Fetch\ncurl -O x", "Fetch"),
            ("#!/bin/sh\n\n# ------\n# shellcheck disable=SC2086\n#  Switch \nln -s a b", "Switch"),
            ("cd /srv\n# Not leading\nmake", "cd /srv …"),
            ("# a\u{202e}b\ntrue", "a b"),
            (long.as_str(), cut.as_str()),
        ] {
            assert_eq!(step_title(None, &command(script)), title);
        }
        let name = Name::new("tidy").expect("a name");
        assert_eq!(step_title(Some(&name), &command("# Fetch\ntrue")), "tidy");
    }

    #[test]
    fn a_copy_of_files_is_not_called_a_terminal() {
        for (command, title) in [
            (None, "terminal"),
            (Some("uptime"), "terminal: uptime"),
            (Some("sftp"), "copy files (SFTP)"),
            (Some("scp -t /tmp"), "copy files: scp -t /tmp"),
        ] {
            let action = TerminalAction { command: command.map(str::to_string) }.into_action();
            assert_eq!(step_title(None, &action), title);
        }
    }
}
