use std::collections::BTreeSet;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::Kind;
use crate::level::SERVER_OPTIONS;
use crate::{Name, References, ValidationErrors, Value, stored};

/// Limit (Services and JVMs): The number of named servers in a cluster's `services`.
const ENTRIES_MAX: usize = 256;
const SERVER_BYTES_MAX: usize = 200;
const TIMEOUT_MIN: Duration = Duration::from_secs(2);
const TIMEOUT_MAX: Duration = Duration::from_secs(600);

/// The user's settings for a server that a pack monitors: its address, how to log in, or that it must be ignored.
#[stored(fields = 7)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct NamedServer {
    /// The label `pack` of the counters that read it.
    pub pack: Name,
    /// The server's address, or the name under which the pack has discovered it. With `None`, all servers of the pack are ignored.
    pub server: Option<String>,
    /// The node that the entry applies to. With `None`, it applies to every node of the cluster. The name does not count as a reference,
    /// because it must not prevent the removal of the node.
    pub node: Option<Name>,
    /// Whether the server is ignored: it is not read, and not reported as missing.
    pub is_ignored: bool,
    /// The user name for logging in to the server.
    pub user: Option<String>,
    /// The secret with the password.
    pub password: Option<Name>,
    /// Whether it is read only over TLS, with a verified certificate.
    pub tls: bool,
    /// The certificates to trust, in PEM. `None` for those that the node trusts.
    #[since(SERVER_OPTIONS)]
    pub ca: Option<Value>,
    /// How long the server may take to answer. `None` for the default of its pack.
    #[since(SERVER_OPTIONS)]
    pub timeout: Option<Duration>,
    /// An additional user account on the node. The password may also be sent to a port or socket that this user owns.
    #[since(SERVER_OPTIONS)]
    pub owner: Option<String>,
}

impl NamedServer {
    /// The pack whose servers are the JVMs of a node.
    pub const JVM: &str = "jvm";

    /// Returns whether the entry applies to this node of its cluster.
    pub fn applies_to(&self, node: &Name) -> bool {
        self.node.as_ref().is_none_or(|own| own == node)
    }

    /// Whether both entries have the same pack, server and node.
    pub fn is_about_same(&self, other: &NamedServer) -> bool {
        (&self.pack, &self.server, &self.node) == (&other.pack, &other.server, &other.node)
    }

    fn check(&self, pointer: &str, errors: &mut ValidationErrors) {
        let at = |field: &str| format!("{pointer}/{field}");
        match &self.server {
            Some(server) => check_server(server, &at("server"), errors),
            None => errors.require(
                self.is_ignored,
                &at("server"),
                "give an address such as `db.example.org:5432`, or a server that `rscaler services` lists",
            ),
        }
        errors.require(
            !self.tls || self.server.as_deref().is_some_and(can_use_tls),
            &at("tls"),
            "this goes with a `server` such as `db.example.org:5432`",
        );
        if let Some(user) = &self.user {
            errors.word(&at("user"), user);
        }
        self.check_options(pointer, errors);
        errors.require(
            self.is_ignored || self.pack.as_str() != NamedServer::JVM,
            &at("pack"),
            "a JVM can only be ignored here: its address and its login are in its jvm-profile",
        );
        errors.require(
            self.pack.as_str() != "linux",
            &at("pack"),
            "this pack reads the host itself. To hear nothing of a host, mute it or remove it",
        );
    }

    fn check_options(&self, pointer: &str, errors: &mut ValidationErrors) {
        let at = |field: &str| format!("{pointer}/{field}");
        errors.require(self.ca.is_none() || self.tls, &at("ca"), "this goes with `tls: true`");
        if let Some(Value::Inline(text)) = &self.ca {
            let has_only_certificates =
                text.contains("-----BEGIN CERTIFICATE-----") && !text.contains("PRIVATE KEY");
            errors.require(
                has_only_certificates,
                &at("ca"),
                "give certificates in PEM, without a private key",
            );
        }
        if let Some(timeout) = self.timeout {
            let fits = (TIMEOUT_MIN..=TIMEOUT_MAX).contains(&timeout) && timeout.subsec_nanos() == 0;
            errors.require(fits, &at("timeout"), "give whole seconds, from 2s to 10m");
        }
        if let Some(owner) = &self.owner {
            let is_name = owner.chars().all(|c| c.is_ascii_alphanumeric() || "_.-".contains(c));
            let fits = is_name && !owner.starts_with('-') && (1..=64).contains(&owner.len());
            errors.require(fits, &at("owner"), "give the name of a user of the host");
        }
    }
}

/// Whether `tls: true` can go with this server. It can't with a path, a port without a host, or an `http://` address.
fn can_use_tls(server: &str) -> bool {
    let is_local = server.starts_with('/') || server.parse::<u16>().is_ok();
    !is_local && !server.starts_with("http://")
}

/// Validates the name of a server. Only plain characters are allowed, because scripts get the name as one word and pass it to
/// client programs.
fn check_server(server: &str, pointer: &str, errors: &mut ValidationErrors) {
    let is_plain = server.chars().all(|c| c.is_ascii_alphanumeric() || "_./:@+?[]-".contains(c));
    if !is_plain || server.starts_with('-') || !(1..=SERVER_BYTES_MAX).contains(&server.len()) {
        return errors
            .fail(pointer, "1 to 200 of the characters A-Z a-z 0-9 _ . / : @ + ? [ ] -, and no - first");
    }
    let without_scheme = server.split_once("://").map_or(server, |(_, rest)| rest);
    let authority = without_scheme.split('/').next().unwrap_or_default();
    errors.require(
        !authority.contains('@'),
        pointer,
        "every viewer could read this: give `user`, and `password: {secret: NAME}`",
    );
    let is_http = server.starts_with("http://") || server.starts_with("https://");
    errors.require(is_http || server == without_scheme, pointer, "write HOST:PORT, without a scheme");
    let is_in_path = is_http && !authority.contains('?');
    errors.require(is_in_path || !server.contains('?'), pointer, "only the path of a URL may have a `?`");
}

pub(super) fn check_all(entries: &[NamedServer], errors: &mut ValidationErrors) {
    errors.require(
        entries.len() <= ENTRIES_MAX,
        "/services",
        "at most 256; one without `node` is for all hosts",
    );
    for (position, entry) in entries.iter().enumerate().take(ENTRIES_MAX) {
        let pointer = format!("/services/{position}");
        entry.check(&pointer, errors);
        let is_repeated = entries[..position].iter().any(|earlier| earlier.is_about_same(entry));
        errors.require(!is_repeated, &pointer, "an earlier entry has the same `pack`, `server` and `node`");
    }
}

pub(super) fn refer_all(entries: &[NamedServer], references: &mut References) {
    let mut seen = BTreeSet::new();
    for (position, entry) in entries.iter().enumerate() {
        if let Some(secret) = entry.password.as_ref().filter(|secret| seen.insert(*secret)) {
            references.add(format!("/services/{position}/password"), Kind::Secret, secret);
        }
        if let Some(ca) = &entry.ca {
            references.value(format!("/services/{position}/ca"), ca);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_server_is_one_word_without_a_login() {
        for (server, is_right) in [
            ("orders.example.org:5432/shop", true),
            ("[::1]:6379", true),
            ("/run/mysqld/mysqld@two.sock", true),
            ("https://127.0.0.1:8443/actuator/prometheus", true),
            ("http://127.0.0.1:8404/haproxy?stats", true),
            ("db:5432/shop?sslmode", false),
            ("postgres://db:5432", false),
            ("monitor:hunter2@db:5432", false),
            ("http://a:b@db/status", false),
            ("db 5432", false),
            ("db,other", false),
            ("-h", false),
            ("", false),
        ] {
            let mut errors = ValidationErrors::default();
            check_server(server, "/server", &mut errors);
            assert_eq!(errors.found.is_empty(), is_right, "{server}");
        }
    }
}
