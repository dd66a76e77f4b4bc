//! Finds out how a script uses a variable: whether it handles a missing value, and whether it has a default.
//!
//! Start reading at [`examine`]. `brush-parser` parses the script in a [`child`] process, and `flow` follows its branches. The results may
//! improve with any release, so the state machine must never use them.

pub mod child;
mod flow;
#[cfg(test)]
mod tests;

use rscaler_model::frozen::variable_use as frozen;
use serde::{Deserialize, Serialize};

/// The shells whose syntax the parser knows, at least for the most part.
const SHELLS: [&str; 7] = ["sh", "ash", "bash", "dash", "ksh", "mksh", "zsh"];

/// What a script does if a variable has no value. The later variants depend more on a value.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default, Serialize, Deserialize)]
pub enum Use {
    /// The script does not read the variable, or only with a default or after its own assignment.
    #[default]
    None,
    /// The script reads the variable only after a test.
    Guarded,
    /// The script reads the variable only after a test, but the test itself stops a shell with `set -u`.
    Tested,
    /// The script stops on purpose, with `${name:?}`.
    Required,
    /// The script continues with an empty text.
    Unguarded,
}

impl From<frozen::Use> for Use {
    fn from(found: frozen::Use) -> Use {
        match found {
            frozen::Use::None => Use::None,
            frozen::Use::Guarded => Use::Guarded,
            frozen::Use::Tested => Use::Tested,
            frozen::Use::Unguarded => Use::Unguarded,
        }
    }
}

/// How a script uses one variable of its environment.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Usage {
    /// What the script does if the variable is not set.
    pub if_unset: Use,
    /// What the script does if the variable is an empty text.
    pub if_empty: Use,
    /// Whether the script falls back on a default that is not empty, as with `${name:-/tmp}`.
    pub has_default: bool,
    /// Whether the script was not parsed, so that only its text was searched.
    pub is_guessed: bool,
}

/// Examines a script in the language that its first line names, or else as a shell script.
pub async fn examine(script: &str, name: &str) -> Usage {
    let interpreter = script.lines().next().filter(|line| line.starts_with("#!"));
    if interpreter.is_none_or(|line| line.split([' ', '/']).any(|word| SHELLS.contains(&word))) {
        examine_shell(script, name).await
    } else {
        guess(script, name)
    }
}

/// Examines a text that a shell runs, whatever its first line says.
pub async fn examine_shell(script: &str, name: &str) -> Usage {
    if !script.contains(name) {
        return Usage::default();
    }
    match child::analyse(script).await {
        Some(usages) => usages.get(name).copied().unwrap_or_default(),
        None => guessed(script, name, frozen::use_in_shell(script, name).into()),
    }
}

/// Like [`examine`], but only searches the text. It is used for other languages, and by callers that can't wait for the parser.
pub fn guess(script: &str, name: &str) -> Usage {
    guessed(script, name, frozen::use_in(script, name).into())
}

fn guessed(script: &str, name: &str, found: Use) -> Usage {
    let has_default = seems_to_have_default(script, name);
    Usage { if_unset: found, if_empty: found, has_default, is_guessed: true }
}

/// Looks for the usual forms of shells, Python, Ruby, Perl and JavaScript.
fn seems_to_have_default(script: &str, name: &str) -> bool {
    const QUOTES: [char; 2] = ['"', '\''];
    /// The text before the name, and the texts between the name and its default.
    const FORMS: [(&str, &[&str]); 7] = [
        ("${", &[":-", ":=", "-", "="]),
        ("environ.get(", &[",", ") or "]),
        ("getenv(", &[",", ") or "]),
        ("ENV.fetch(", &[","]),
        ("ENV[", &["] ||"]),
        ("ENV{", &["} ||", "} //"]),
        ("process.env.", &[" ||", " ??"]),
    ];
    const EMPTY: [&str; 5] = ["}", "''", "\"\"", "None", "nil"];
    script.match_indices(name).any(|(at, _)| {
        let before = script[..at].trim_end_matches(QUOTES);
        let after = script[at + name.len()..].trim_start_matches(QUOTES);
        let Some((_, operators)) = FORMS.iter().find(|(start, _)| before.ends_with(start)) else {
            return false;
        };
        let default = operators.iter().find_map(|operator| after.strip_prefix(operator));
        default.is_some_and(|default| !EMPTY.iter().any(|empty| default.trim_start().starts_with(empty)))
    })
}
