//! The account that runs the import. OpenSSH and Ansible take their defaults from it.

use std::path::PathBuf;
use std::process::Command;

/// The keys that OpenSSH tries if none is named, in its order, without the types that rscaler can't use.
const DEFAULT_KEYS: [&str; 3] = ["~/.ssh/id_rsa", "~/.ssh/id_ecdsa", "~/.ssh/id_ed25519"];

/// The name of the account. Like OpenSSH, this asks the system, because `USER` may be missing or left over from `su`.
pub fn user() -> Option<String> {
    let output = Command::new("id").arg("-un").output().ok().filter(|output| output.status.success())?;
    Some(String::from_utf8(output.stdout).ok()?.trim().to_string())
}

/// A path in which a leading `~/` is replaced by the home directory.
pub fn path(text: &str) -> PathBuf {
    match (text.strip_prefix("~/"), std::env::home_dir()) {
        (Some(rest), Some(home)) => home.join(rest),
        _ => PathBuf::from(text),
    }
}

/// The first of OpenSSH's default keys that exists.
pub fn default_key() -> Option<&'static str> {
    DEFAULT_KEYS.into_iter().find(|key| path(key).is_file())
}
