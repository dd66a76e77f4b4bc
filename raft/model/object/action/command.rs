use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{ActionContent, is_variable};
use crate::{References, Summary, ValidationErrors, Value, level, stored};

const VALUES_MAX: usize = 256;
const VALUE_BYTES_MAX: usize = 64 << 10;

/// Runs a script on a node. Arguments and environment variables are passed as data, never inserted into a shell command.
#[stored(fields = 5)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct CommandAction {
    /// The script. Runs in the node's `sh` unless its first line names another interpreter.
    pub script: Value,
    /// The script's arguments: `$1`, `$2`, ...
    pub args: Vec<Value>,
    /// Environment variables for the script.
    pub env: BTreeMap<String, Value>,
    /// The script's standard input; `None` for an empty one.
    pub stdin: Option<Value>,
    /// Whether it runs as root, through sudo. If sudo asks for a password, it gets the SSH profile's `sudo_password`.
    pub sudo: bool,
}

impl CommandAction {
    /// Creates an action that runs the script without arguments or other settings.
    pub fn of(script: Value) -> CommandAction {
        CommandAction { script, args: Vec::new(), env: BTreeMap::new(), stdin: None, sudo: false }
    }
}

/// The options for the script of an action.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct ScriptOptions {
    /// Whether the step holds the script itself. It then gets all values of its job.
    pub is_inline: bool,
    /// If the action has `sudo`, the script runs as this user instead of root.
    pub user: Option<String>,
    /// Whether the script's output is sealed for later steps, and never shown.
    pub has_secret_result: bool,
    /// Whether the script of a saved action is strict. That of a step always is.
    #[since(level::STRICT_ACTIONS)]
    pub is_strict: bool,
    /// Whether nobody has chosen the action's timeout; see [`super::Action::short_timeout`].
    #[since(level::STRICT_ACTIONS)]
    pub has_default_timeout: bool,
}

impl ScriptOptions {
    /// A secret result is stored in a task file of this name until the run ends.
    pub const SECRET_RESULT: &str = "sealed-result";

    /// Whether a shell script stops at the first failing command or unset variable.
    pub fn stops_at_failure(&self) -> bool {
        self.is_inline || self.is_strict
    }

    pub(super) fn check(&self, errors: &mut ValidationErrors) {
        errors.require(
            self.user.as_deref().is_none_or(is_user_name),
            "/sudo",
            "`true`, or the name of a user such as `postgres`",
        );
    }
}

fn is_user_name(user: &str) -> bool {
    (1..=64).contains(&user.len())
        && user.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-@".contains(&byte))
        && !user.starts_with('-')
}

impl ActionContent for CommandAction {
    fn type_name(&self) -> &'static str {
        "command"
    }

    fn is_resumable(&self) -> bool {
        true
    }

    fn summarize(&self, summary: &mut Summary) {
        if self.sudo {
            summary.push("sudo ");
        }
        match &self.script {
            // This script runs a program with arguments, so the arguments are the whole command.
            Value::Inline(script) if script.trim() == r#"exec "$@""# && !self.args.is_empty() => {
                return summary.push_words(&self.args, " ");
            }
            Value::Inline(script) => summary.push_script(script),
            elsewhere => summary.push_words(std::slice::from_ref(elsewhere), ""),
        }
        if !self.args.is_empty() {
            summary.push(" (args: ");
            summary.push_words(&self.args, " ");
            summary.push(")");
        }
    }

    fn refer(&self, references: &mut References) {
        references.value("/script", &self.script);
        for (position, value) in self.args.iter().enumerate() {
            references.value(format!("/args/{position}"), value);
        }
        for (name, value) in &self.env {
            references.value(format!("/env/{name}"), value);
        }
        if let Some(stdin) = &self.stdin {
            references.value("/stdin", stdin);
        }
    }

    fn check(&self, _timeout: Duration, errors: &mut ValidationErrors) {
        errors.script("/script", &self.script);
        errors.require(self.args.len() <= VALUES_MAX, "/args", "at most 256 arguments");
        errors.require(self.env.len() <= VALUES_MAX, "/env", "at most 256 variables");
        for name in self.env.keys().filter(|name| !is_variable(name)) {
            let name = name.escape_debug();
            errors.fail("/env", format!("`{name}` can't be a variable's name: use letters, digits and `_`"));
        }
        for value in self.args.iter().chain(self.env.values()) {
            if let Value::Inline(text) = value {
                let fits = text.len() <= VALUE_BYTES_MAX;
                errors.require(fits, "/args", "a value takes at most 64 KiB; use `stdin` or a file");
                errors.require(!text.contains('\0'), "/args", "a value holds no NUL byte");
            }
        }
    }
}
