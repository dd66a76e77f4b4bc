//! Facts that are encoded as text, because a stored type has only a string for them. `Display` writes each fact, and `read` parses it.
//!
//! These texts are a format: they are stored, and peers of other releases write them too. Don't reword them. Store a new fact as a field.

use std::fmt::{self, Display, Formatter};

/// The reason of a JVM's fault if the host's SSH server could not connect to the JVM's port.
pub const PORT_CLOSED: &str = "nothing listens on this port";
/// A part of the reason that the Java helper gives if another protocol answers at a JVM's port.
pub const NOT_RMI: &str = "does not speak RMI";

/// A JVM could not be read because SSH to its host has failed with this error.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SshFailure<'a>(pub &'a str);

impl Display for SshFailure<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "SSH has failed: {}", self.0)
    }
}

impl<'a> SshFailure<'a> {
    /// Parses the SSH error at the end of `text`.
    pub fn read(text: &'a str) -> Option<Self> {
        Some(Self(text.split_once("SSH has failed: ")?.1))
    }
}

/// The key of this `host:port` was refused because none is recorded, and not because it has changed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct UnknownHostKey<'a>(pub &'a str);

impl Display for UnknownHostKey<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{}: no host key is recorded", self.0)
    }
}

impl<'a> UnknownHostKey<'a> {
    /// Parses only the start of `text`, because the same words later in the text may be about a jump host.
    pub fn read(text: &'a str) -> Option<Self> {
        let (host, _) = text.split_once(": no host key is recorded")?;
        (!host.contains(' ')).then_some(Self(host))
    }
}

/// The output of an incident's entry whose message was not delivered.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Undelivered<'a> {
    /// The text of the message.
    pub message: &'a str,
    /// Why the delivery has failed.
    pub reason: &'a str,
}

impl Display for Undelivered<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{}\nNot delivered: {}", self.message, self.reason)
    }
}

impl<'a> Undelivered<'a> {
    /// Parses the whole of `text`.
    pub fn read(text: &'a str) -> Option<Self> {
        let (message, reason) = text.rsplit_once("\nNot delivered: ")?;
        Some(Self { message, reason })
    }
}

/// What the failure or warning of a reading says about one JVM.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct JvmNote<'a> {
    /// The name of the JVM's profile.
    pub jvm: &'a str,
    /// Whether the connection to the JVM has failed.
    pub unreachable: bool,
    /// The reason, for people.
    pub reason: &'a str,
}

impl Display for JvmNote<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let verdict = if self.unreachable { " does not answer" } else { "" };
        write!(f, "jvm `{}`{verdict}: {}", self.jvm, self.reason)
    }
}

impl<'a> JvmNote<'a> {
    /// Joins the notes of one reading.
    pub const SEPARATOR: &'static str = "; ";

    /// A note about a JVM that has answered.
    pub fn warning(jvm: &'a str, reason: &'a str) -> Self {
        Self { jvm, unreachable: false, reason }
    }

    /// Parses notes that were joined into one text. Returns none if `text` starts with something else.
    pub fn read_all(text: &'a str) -> Vec<Self> {
        let Some(parts) = text.strip_prefix("jvm `") else { return Vec::new() };
        parts.split("; jvm `").filter_map(Self::read_part).collect()
    }

    fn read_part(part: &'a str) -> Option<Self> {
        let (jvm, rest) = part.split_once('`')?;
        let (verdict, reason) = rest.split_once(": ")?;
        Some(Self { jvm, unreachable: verdict == " does not answer", reason })
    }
}

/// A request names something that does not exist.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Missing<K, N> {
    /// The kind of the missing item, for example `cluster`.
    pub kind: K,
    /// The name in the request.
    pub name: N,
}

impl<K: Display, N: Display> Display for Missing<K, N> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "there is no {} `{}`", self.kind, self.name)
    }
}

impl<'a> Missing<&'a str, &'a str> {
    /// Parses the first such phrase anywhere in `text`.
    pub fn read(text: &'a str) -> Option<Self> {
        let (_, rest) = text.split_once("there is no ")?;
        let (kind, rest) = rest.split_once(" `")?;
        Some(Self { kind, name: rest.split_once('`')?.0 })
    }
}

/// A machine waits because the provider has refused each choice of its profile, the last one for this reason.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct NoCapacity<'a>(pub &'a str);

impl Display for NoCapacity<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "no choice of its profile can be launched: {}", self.0)
    }
}

impl<'a> NoCapacity<'a> {
    /// Parses the whole of `text`.
    pub fn read(text: &'a str) -> Option<Self> {
        text.strip_prefix("no choice of its profile can be launched: ").map(Self)
    }
}

/// A profile's scripts have made the machine with this id, but have lost its order's token. This stops the cluster's further orders.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct StrayMachine<'a>(pub &'a str);

impl Display for StrayMachine<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "`list` shows the new machine {} without the token", self.0)
    }
}

impl<'a> StrayMachine<'a> {
    /// Parses the first such phrase anywhere in `text`.
    pub fn read(text: &'a str) -> Option<Self> {
        let (_, rest) = text.split_once("`list` shows the new machine ")?;
        Some(Self(rest.split_once(" without the token")?.0))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn round_trip<T>(value: T, read: impl Fn(&'static str) -> Option<T>, released: &'static str)
    where
        T: Display + fmt::Debug + PartialEq,
    {
        assert_eq!(value.to_string(), released);
        assert_eq!(read(released), Some(value));
        assert_eq!(read("exit code 1: no route to host"), None);
    }

    #[test]
    fn facts_are_written_and_read_in_their_released_text() {
        round_trip(SshFailure("h:22: refused"), SshFailure::read, "SSH has failed: h:22: refused");
        round_trip(UnknownHostKey("h:22"), UnknownHostKey::read, "h:22: no host key is recorded");
        round_trip(Undelivered { message: "a\nb", reason: "c" }, Undelivered::read, "a\nb\nNot delivered: c");
        round_trip(Missing { kind: "cluster", name: "web" }, Missing::read, "there is no cluster `web`");
        round_trip(NoCapacity("full"), NoCapacity::read, "no choice of its profile can be launched: full");
        round_trip(StrayMachine("7"), StrayMachine::read, "`list` shows the new machine 7 without the token");
    }

    #[test]
    fn joined_notes_about_jvms_are_read_back() {
        let notes =
            [JvmNote::warning("a", "x; y"), JvmNote { jvm: "b", unreachable: true, reason: "h:1: z" }];
        let text = notes.map(|note| note.to_string()).join(JvmNote::SEPARATOR);
        assert_eq!(text, "jvm `a`: x; y; jvm `b` does not answer: h:1: z");
        assert_eq!(JvmNote::read_all(&text), notes);
    }

    #[test]
    fn a_stray_machine_is_found_if_the_advice_is_shortened_or_reworded() {
        let stray = StrayMachine("vm 17");
        for advice in ["", " that `create` got. No fur…", ": delete it"] {
            let text = format!("could not order: {stray}{advice}");
            assert_eq!(StrayMachine::read(&text), Some(stray));
        }
    }
}
