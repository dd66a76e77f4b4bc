use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{Action, ActionContent, ActionKind};
use crate::{Summary, ValidationErrors, Value, stored};

/// Reboots a node, and waits until it has a new boot id and accepts a login. This action can only be defined inline in a step.
#[stored(fields = 1)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct RebootAction {
    /// Whether the action skips a host that does not report that it needs a reboot.
    pub only_if_required: bool,
}

impl ActionContent for RebootAction {
    fn type_name(&self) -> &'static str {
        "reboot"
    }

    /// Running it twice is safe: the next attempt reads the old boot id from the task, and reboots the host only if it still has
    /// that id.
    fn is_harmless_twice(&self) -> bool {
        true
    }

    fn timeout_default(&self) -> Duration {
        Duration::from_secs(900)
    }

    fn summarize(&self, summary: &mut Summary) {
        summary.push(if self.only_if_required { "reboot if required" } else { "reboot" });
    }

    fn check(&self, _timeout: Duration, _errors: &mut ValidationErrors) {}
}

impl Action {
    /// Returns whether the inline text of the action's script or arguments contains a command that reboots the node.
    pub fn has_rebooting_script(&self) -> bool {
        let ActionKind::Command(command) = &self.kind else { return false };
        let texts = std::iter::once(&command.script).chain(&command.args);
        let texts = texts
            .filter_map(|value| if let Value::Inline(text) = value { Some(text.as_str()) } else { None });
        let script = texts.collect::<Vec<_>>().join(" ");
        let lines = script.lines().filter(|line| !line.trim_start().starts_with('#'));
        lines.flat_map(|line| line.split([';', '&', '|', '(', ')', '{', '}'])).any(reboots)
    }
}

/// Whether a simple command of a shell reboots.
fn reboots(command: &str) -> bool {
    const BEFORE_PROGRAM: [&str; 14] = [
        "if",
        "root",
        "sudo",
        "doas",
        "exec",
        "$@",
        "nohup",
        "setsid",
        "systemd-run",
        "sh",
        "bash",
        "then",
        "else",
        "do",
    ];
    let words = command.split_whitespace().map(|word| word.trim_matches(['\'', '"']));
    let mut words = words.skip_while(|word| {
        BEFORE_PROGRAM.contains(word) || word.starts_with('-') || word.starts_with(char::is_numeric)
    });
    match words.next().and_then(|program| program.rsplit('/').next()) {
        Some("reboot") => true,
        Some("systemctl") => words.any(|word| matches!(word, "reboot" | "soft-reboot" | "kexec")),
        Some("shutdown") => words.any(|word| {
            word == "--reboot"
                || word.starts_with("-r")
                || word.ends_with('r') && word.starts_with('-') && word.len() == 3
        }),
        Some("init" | "telinit") => words.next() == Some("6"),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::CommandAction;

    #[test]
    fn a_script_reboots_if_it_runs_such_a_program_and_not_if_it_only_has_the_word() {
        for (script, expected) in [
            ("apt-get -y upgrade\nreboot", true),
            ("[ -f /run/reboot-required ] && sudo -n /sbin/shutdown -r +1", true),
            ("if true; then systemctl --no-wall reboot; fi", true),
            ("nohup sh -c 'sleep 2; reboot' &", true),
            ("cat /run/reboot-required; echo no reboot; last reboot", false),
            ("if sudo -u root shutdown -rf now; then date; fi", true),
            ("systemd-run --on-active 5 reboot", true),
            ("# reboot\nsystemctl restart app; shutdown -c", false),
        ] {
            let action =
                Action::of(ActionKind::Command(CommandAction::of(Value::Inline(script.to_string()))));
            assert_eq!(action.has_rebooting_script(), expected, "{:?}", action.kind);
        }
    }
}
