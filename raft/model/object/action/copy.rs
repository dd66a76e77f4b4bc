use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::ActionContent;
use crate::{Kind, Name, References, Summary, ValidationErrors, level, stored};

const PATH_BYTES_MAX: usize = 4096;
const OWNER_BYTES_MAX: usize = 128;

/// Copies a file to nodes. A node that has the same file with the same owner and mode is not changed.
#[stored(fields = 5)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct CopyAction {
    /// The file or the secret with the content.
    pub file: Name,
    /// The path on the node, including the file name.
    pub to: String,
    /// The file mode, as for `chmod`: three or four octal digits.
    pub mode: String,
    /// The owner, as for `chown`. With `None`, an existing file keeps its owner, and a new one belongs to the user who writes it.
    pub owner: Option<String>,
    /// Whether the file is written as root, through sudo.
    pub sudo: bool,
    /// Whether an existing file keeps its mode, so that `mode` applies only to a new file.
    #[since(level::PRIVATE_FILES)]
    pub keeps_mode: bool,
    /// Whether `file` names a secret.
    #[since(level::PRIVATE_FILES)]
    pub is_secret: bool,
}

impl ActionContent for CopyAction {
    fn type_name(&self) -> &'static str {
        "copy"
    }

    fn is_harmless_twice(&self) -> bool {
        true
    }

    fn is_resumable(&self) -> bool {
        true
    }

    fn summarize(&self, summary: &mut Summary) {
        summary.push(&format!("copy of {} to {}", self.file, self.to));
    }

    fn refer(&self, references: &mut References) {
        if self.is_secret {
            references.add("/secret", Kind::Secret, &self.file);
        } else {
            references.add("/file", Kind::File, &self.file);
        }
    }

    fn check(&self, _timeout: Duration, errors: &mut ValidationErrors) {
        let is_path = self.to.starts_with('/')
            && !self.to.ends_with('/')
            && !self.to.contains(['\0', '\n'])
            && self.to.len() <= PATH_BYTES_MAX;
        errors.require(is_path, "/to", "a whole path with the file's name, such as `/etc/app.conf`");
        let is_mode =
            matches!(self.mode.len(), 3 | 4) && self.mode.bytes().all(|b| (b'0'..=b'7').contains(&b));
        errors.require(is_mode, "/mode", "octal digits in quotes, such as `\"0644\"`");
        errors.require(
            self.owner.as_deref().is_none_or(is_owner),
            "/owner",
            "a user, and a group if wanted: `app:app`",
        );
    }
}

fn is_owner(owner: &str) -> bool {
    !owner.is_empty()
        && owner.len() <= OWNER_BYTES_MAX
        && !owner.starts_with('-')
        && owner.chars().all(|c| c.is_ascii_alphanumeric() || "._-$:".contains(c))
}
