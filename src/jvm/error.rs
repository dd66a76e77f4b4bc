//! The errors of this module.

use serde::{Deserialize, Serialize};

use rscaler_ssh::mask::Secrets;

/// The kind of a failure, by what can be done about it.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum FaultKind {
    /// Nothing answers at the address, or something other than a JMX agent.
    Unreachable,
    /// The user, the password or the user's rights were refused.
    Authentication,
    /// The MBean, attribute, key or operation does not exist.
    Missing,
    /// The JVM threw an exception.
    Threw,
    /// The value is not a number.
    NotANumber,
    /// The answer is too large.
    TooLarge,
    /// There was no answer in time.
    TimedOut,
    /// The request is invalid, because of a profile, a name or an argument.
    Invalid,
    /// This peer has no working Java runtime.
    NoJava,
    /// The child process failed. It will be available again soon.
    Unavailable,
}

impl FaultKind {
    /// Returns the name that the API's answers use for this kind.
    pub fn code(self) -> &'static str {
        match self {
            FaultKind::Unreachable => "unreachable",
            FaultKind::Authentication => "authentication",
            FaultKind::Missing => "missing",
            FaultKind::Threw => "threw",
            FaultKind::NotANumber => "not-a-number",
            FaultKind::TooLarge => "too-large",
            FaultKind::TimedOut => "timed-out",
            FaultKind::Invalid => "invalid",
            FaultKind::NoJava => "no-java",
            FaultKind::Unavailable => "unavailable",
        }
    }
}

/// An error for users: one line of limited length, without secrets.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error, Serialize, Deserialize)]
#[error("{text}")]
pub struct Fault {
    /// What the caller can do about it.
    pub kind: FaultKind,
    /// What happened, for people.
    pub text: String,
}

/// How many bytes of an error are shown.
const SHOWN_BYTES_MAX: usize = 400;
/// How many characters of an error are kept until the secrets in it are masked.
const TEXT_CHARS_MAX: usize = 4096;

impl Fault {
    /// Creates an error. Control characters in the text are replaced.
    pub fn new(kind: FaultKind, text: impl AsRef<str>) -> Fault {
        let chars = text.as_ref().chars().take(TEXT_CHARS_MAX);
        Fault { kind, text: chars.map(|c| if c.is_control() { ' ' } else { c }).collect() }
    }

    /// Masks the secrets in the text and shortens it.
    pub(super) fn cleaned(&self, secrets: &mut Secrets) -> Fault {
        Fault { kind: self.kind, text: secrets.quote(self.text.as_bytes(), SHOWN_BYTES_MAX) }
    }

    /// The fault for a request for MBeans to a JVM that is read only from its hsperfdata file.
    pub fn no_jmx() -> Fault {
        Fault::new(
            FaultKind::Invalid,
            "this JVM has no JMX: its profile has `transport: hsperfdata`, which only counters of type `jvm` can read. \
             MBeans need a JMX port or a Jolokia agent",
        )
    }

    pub(super) fn unavailable(text: impl AsRef<str>) -> Fault {
        Fault::new(FaultKind::Unavailable, text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_secret_where_a_fault_is_cut_is_hidden_whole() {
        let mut secrets: Secrets = [&"hunter22".into()].into_iter().collect();
        let text = "x".repeat(SHOWN_BYTES_MAX - 4) + "hunter22 is refused";
        let shown = Fault::new(FaultKind::Threw, text).cleaned(&mut secrets).text;
        assert_eq!(shown, "x".repeat(SHOWN_BYTES_MAX - 4) + "*** ...");
    }
}
