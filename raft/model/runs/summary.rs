//! Summaries of actions in one short line, for lists, events and messages.

use std::borrow::Cow;

use crate::{Action, ActionContent, ActionKind, CommandAction, Value};

/// A summary has at most this many characters.
const CHARS_MAX: usize = 100;
/// How many bytes of a script are searched for the line to show.
const SEARCHED_BYTES: usize = 4 << 10;

impl Action {
    /// What the action does, in one line: `uptime -p`, `sudo systemctl restart app`, `gc() of java.lang:type=Memory`. For a
    /// script it is the first line that is not blank, a comment or something like `set -e`. It has at most 100 characters
    /// and no control characters, and ends with `…` if something was left out.
    pub fn summary(&self) -> String {
        let mut summary = Summary::default();
        match (&self.kind, &self.script.user) {
            (ActionKind::Command(command), Some(user)) => {
                summary.push(&format!("sudo -u {user} "));
                CommandAction { sudo: false, ..command.clone() }.summarize(&mut summary);
            }
            (kind, _) => kind.content().summarize(&mut summary),
        }
        summary.finish()
    }
}

/// Builds a summary and cuts what exceeds the maximum length.
#[derive(Default)]
pub struct Summary {
    text: String,
    chars: usize,
    has_more: bool,
}

impl Summary {
    /// Appends text up to the length limit. Characters that could mislead a reader become spaces.
    pub fn push(&mut self, text: &str) {
        for c in text.chars() {
            if self.chars == CHARS_MAX {
                self.has_more = true;
                return;
            }
            self.text.push(if misleads(c) { ' ' } else { c });
            self.chars += 1;
        }
    }

    /// Adds the first line of a script that is not blank, a comment or an option of the shell.
    pub fn push_script(&mut self, script: &str) {
        let (searched, rest) = script.split_at(script.floor_char_boundary(SEARCHED_BYTES));
        let mut lines = searched.lines().map(str::trim).filter(|line| !is_preamble(line));
        let first = lines.next().unwrap_or_else(|| searched.trim());
        self.push(first);
        self.has_more |= lines.next().is_some() || !rest.is_empty();
    }

    /// Adds values, quoted as for a shell, with the separator `between`.
    pub fn push_words(&mut self, values: &[Value], between: &str) {
        for (position, value) in values.iter().enumerate() {
            if self.has_more {
                return;
            }
            self.push(if position > 0 { between } else { "" });
            self.push(&word(value));
        }
    }

    fn finish(mut self) -> String {
        if self.has_more {
            let kept = self.text.char_indices().nth(CHARS_MAX - 2).map_or(self.text.len(), |(at, _)| at);
            self.text.truncate(kept);
            self.text.push_str(" …");
        }
        self.text
    }
}

/// A value as a word for a shell, quoted if necessary.
fn word(value: &Value) -> Cow<'_, str> {
    match value {
        Value::Inline(text) => {
            shlex::Quoter::new().allow_nul(true).quote(text).unwrap_or(Cow::Borrowed(text))
        }
        Value::Secret(name) => Cow::Owned(format!("{{secret: {name}}}")),
        Value::File(name) => Cow::Owned(format!("{{file: {name}}}")),
    }
}

/// Whether a line does not help to tell what a script does: it is blank, a comment, or sets options of the shell.
fn is_preamble(line: &str) -> bool {
    line.is_empty() || line.starts_with('#') || sets_shell_options(line)
}

/// Whether a line is only a `set` with options, such as `set -eu`.
fn sets_shell_options(line: &str) -> bool {
    let Some(options) = line.strip_prefix("set -") else { return false };
    options.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b' ' || byte == b'-')
}

/// Whether a character could hide or reorder the text around it.
pub fn misleads(c: char) -> bool {
    c.is_control() || matches!(c, '\u{200e}' | '\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::time::Duration;

    use super::*;
    use crate::{JmxInvokeAction, Name, PauseAction};

    fn command(sudo: bool, script: &str, args: &[&str]) -> Action {
        Action::of(ActionKind::Command(CommandAction {
            script: Value::Inline(script.to_string()),
            args: args.iter().map(|text| Value::Inline((*text).to_string())).collect(),
            env: BTreeMap::new(),
            stdin: None,
            sudo,
        }))
    }

    #[test]
    fn an_action_is_summarized_by_what_it_does() {
        let exec = r#"exec "$@""#;
        for (action, expected) in [
            (command(false, "uptime -p", &[]), "uptime -p"),
            (command(false, exec, &["uptime", "-p"]), "uptime -p"),
            (command(true, exec, &["echo", "it's  here"]), r#"sudo echo "it's  here""#),
            (command(false, "systemctl restart \"$1\"", &["app"]), r#"systemctl restart "$1" (args: app)"#),
            (
                command(true, "#!/bin/sh\n# Clean.\nset -eu\n\n  rm -r /tmp/x\nsync\n", &[]),
                "sudo rm -r /tmp/x …",
            ),
            (command(false, "set -x; reboot\n", &[]), "set -x; reboot"),
            (command(false, "# nothing\n", &[]), "# nothing"),
            (command(false, "echo \u{1b}[2J\u{202e}x", &[]), "echo  [2J x"),
            (Action::of(ActionKind::Pause(PauseAction { time: Duration::from_secs(90) })), "pause of 90s"),
        ] {
            assert_eq!(action.summary(), expected);
        }
        let invoke = JmxInvokeAction {
            jvm: None,
            mbean: "java.lang:type=Memory".to_string(),
            operation: "gc".to_string(),
            args: vec![Value::Secret(Name::new("key").expect("a name")), Value::Inline("a".to_string())],
            signature: Vec::new(),
        };
        let expected = "gc({secret: key}, a) of java.lang:type=Memory";
        assert_eq!(Action::of(ActionKind::JmxInvoke(invoke)).summary(), expected);
    }

    #[test]
    fn a_summary_is_short_whatever_the_action() {
        let long = "ü".repeat(1 << 16);
        for action in [command(true, &long, &[]), command(false, r#"exec "$@""#, &[long.as_str(); 16])] {
            let summary = action.summary();
            assert!(summary.chars().count() <= CHARS_MAX && summary.ends_with('…'), "{summary}");
        }
    }
}
