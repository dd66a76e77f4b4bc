//! Validation errors of documents, and checks that several kinds of objects share.

use std::collections::BTreeSet;
use std::time::Duration;

use super::{Capabilities, Value};

const SCRIPT_BYTES_MAX: usize = 1 << 20;
const WORD_BYTES_MAX: usize = 1024;

/// Collects the errors in the fields of one document.
#[derive(Default)]
pub struct ValidationErrors {
    /// For each error, the JSON pointer of the field and a message that says what would be right.
    pub found: Vec<(String, String)>,
}

impl ValidationErrors {
    /// Records an error for the field at the JSON pointer `pointer`.
    pub fn fail(&mut self, pointer: &str, detail: impl Into<String>) {
        self.found.push((pointer.to_string(), detail.into()));
    }

    /// Adds an error unless `holds` is true.
    pub fn require(&mut self, holds: bool, pointer: &str, detail: &str) {
        if !holds {
            self.fail(pointer, detail);
        }
    }

    /// Checks that a duration is from `least` to `most`.
    pub fn duration(&mut self, pointer: &str, value: Duration, least: Duration, most: Duration) {
        if value < least || value > most {
            let bound = if value < least { "short" } else { "long" };
            self.fail(pointer, format!("this is too {bound}: give {} to {}", span(least), span(most)));
        }
    }

    /// Validates the labels that an object requires a peer to have.
    pub fn peer_labels(&mut self, labels: &BTreeSet<String>) {
        let fits = labels.len() <= 16 && labels.iter().all(|label| Capabilities::is_label(label));
        self.require(fits, "/peer_labels", "at most 16 labels such as `zone=eu-1`");
    }

    /// Checks a script that runs on a node.
    pub fn script(&mut self, pointer: &str, script: &Value) {
        match script {
            Value::Inline(text) => {
                self.require(!text.trim().is_empty(), pointer, "this is empty: write the script");
                self.require(text.len() <= SCRIPT_BYTES_MAX, pointer, "a script takes at most 1 MiB");
                self.require(!text.contains('\0'), pointer, "a script holds no NUL byte");
            }
            Value::Secret(_) => self.fail(pointer, "a script is text or a `{file: NAME}`, not a secret"),
            Value::File(_) => {}
        }
    }

    /// Checks that a value is not in the document or in a file, where every viewer could read it.
    pub fn secret(&mut self, pointer: &str, value: Option<&Value>) {
        let is_hidden = value.is_none_or(|value| matches!(value, Value::Secret(_)));
        self.require(
            is_hidden,
            pointer,
            "every viewer could read this: store it with `rscaler secret set`, and write `{secret: NAME}`",
        );
    }

    /// Validates the field `url`, and returns whether it is valid.
    pub(crate) fn http_url(&mut self, url: &str, example: &str) -> bool {
        let rest = url.strip_prefix("http://").or_else(|| url.strip_prefix("https://"));
        let authority = rest.and_then(|rest| rest.split(['/', '?', '#']).next()).unwrap_or_default();
        if authority.is_empty() || url.len() > 2048 || url.contains(|c: char| c <= ' ') {
            self.fail("/url", format!("an address such as `{example}`, without spaces"));
        } else if authority.contains('@') {
            self.fail(
                "/url",
                "every viewer could read this: give `username`, and `password: {secret: NAME}`",
            );
        } else {
            return true;
        }
        false
    }

    /// Checks the fields for basic authentication, or a bearer token.
    pub(crate) fn http_login(
        &mut self,
        username: Option<&str>,
        password: Option<&Value>,
        token: Option<&Value>,
    ) {
        self.secret("/password", password);
        self.secret("/token", token);
        if let Some(username) = username {
            self.word("/username", username);
        }
        self.require(username.is_some() || password.is_none(), "/username", "a password needs this");
        self.require(username.is_none() || token.is_none(), "/token", "give this or `username`");
    }

    /// Checks a name that is not an rscaler object's, such as that of a Java operation: 1 to 1024 bytes on one line.
    pub fn word(&mut self, pointer: &str, text: &str) {
        let fits = !text.is_empty() && text.len() <= WORD_BYTES_MAX && !text.contains(char::is_control);
        self.require(fits, pointer, "1 to 1024 bytes without control characters");
    }

    /// Checks the object name of an MBean, or a pattern for one, as far as that is possible without Java: a domain, and keys
    /// with values.
    pub fn object_name(&mut self, pointer: &str, name: &str) {
        let fits = name.len() <= WORD_BYTES_MAX
            && !name.contains(char::is_control)
            && name.split_once(':').is_some_and(|(_, keys)| {
                !keys.is_empty() && keys.split(',').next().is_some_and(is_key_property)
            });
        self.require(fits, pointer, "an object name such as `java.lang:type=Memory`");
    }
}

/// Whether a part of an MBean's object name is `KEY=VALUE` or the wildcard `*`.
fn is_key_property(part: &str) -> bool {
    part == "*" || part.split_once('=').is_some_and(|(key, _)| !key.is_empty())
}

/// A bound as text, such as `10m`, in the largest unit in which it is a whole number.
fn span(bound: Duration) -> String {
    let ms = bound.as_millis();
    let units = [("d", 86_400_000), ("h", 3_600_000), ("m", 60_000), ("s", 1000)];
    let unit = units.into_iter().find(|(_, length)| ms > 0 && ms.is_multiple_of(*length));
    match unit {
        Some((unit, length)) => format!("{}{unit}", ms / length),
        None if ms == 0 => "0s".to_string(),
        None => format!("{ms}ms"),
    }
}
