use serde::{Deserialize, Serialize};

use super::{Kind, KindInfo, ObjectContent};
use crate::level::FIRST;
use crate::model::{Credential, KIB, Name, References, ValidationErrors};

/// How to log in to nodes over SSH.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct SshProfile {
    /// The account on the node.
    pub user: String,
    /// The port of nodes that do not set their own.
    pub port: u16,
    /// A private key in OpenSSH or PEM format.
    pub key: Option<Credential>,
    /// The passphrase of the private key.
    pub passphrase: Option<Credential>,
    /// The password of `user`, for password authentication.
    pub password: Option<Credential>,
    /// Which host keys are trusted.
    pub host_key: HostKeyPolicy,
    /// A node through which connections are made (ProxyJump). Its own profile may name another one.
    pub jump: Option<Name>,
    /// The password for sudo, if it asks for one.
    pub sudo_password: Option<Credential>,
}

/// Which host keys are trusted. Under each policy, a key that differs from a recorded one is refused.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum HostKeyPolicy {
    /// Only keys that were recorded before. A host without recorded keys is refused.
    Strict,
    /// The first key that is seen, which is then recorded in the replicated state.
    AcceptNew,
    /// Only these keys, in OpenSSH's public key format.
    Pinned(Vec<String>),
}

impl SshProfile {
    /// The credentials, in the order of [`ObjectContent::credentials`].
    pub(crate) fn credentials_mut(&mut self) -> Vec<&mut Option<Credential>> {
        vec![&mut self.key, &mut self.passphrase, &mut self.password, &mut self.sudo_password]
    }
}

impl ObjectContent for SshProfile {
    fn info() -> KindInfo {
        KindInfo {
            names: &["ssh-profile", "ssh-profiles", "ssh"],
            level: FIRST,
            bytes_max: 256 * KIB,
            refers: true,
        }
    }

    fn credentials(&self) -> Vec<(&'static str, Option<&Credential>)> {
        // Names all fields, so that a new one does not compile until somebody decides whether it belongs here.
        let SshProfile { user: _, port: _, key, passphrase, password, host_key: _, jump: _, sudo_password } =
            self;
        vec![
            ("key", key.as_ref()),
            ("passphrase", passphrase.as_ref()),
            ("password", password.as_ref()),
            ("sudo_password", sudo_password.as_ref()),
        ]
    }

    fn refer(&self, references: &mut References) {
        if let Some(jump) = &self.jump {
            references.add("/jump", Kind::Node, jump);
        }
    }

    fn check(&self, errors: &mut ValidationErrors) {
        let user = self.user.as_str();
        let fits = !user.is_empty() && user.len() <= 64 && user.bytes().all(|b| b.is_ascii_graphic());
        errors.need(fits, "/user", "an account name of 1 to 64 characters without blanks");
        errors.need(self.port != 0, "/port", "give a port, 1 to 65535");
        errors.need(
            self.key.is_some() || self.password.is_some(),
            "/key",
            "give `key`, `password` or both: without them nobody can log in",
        );
        errors.need(
            self.key.is_some() || self.passphrase.is_none(),
            "/passphrase",
            "a passphrase needs the key that it opens",
        );
        if let HostKeyPolicy::Pinned(keys) = &self.host_key {
            errors.need((1..=8).contains(&keys.len()), "/host_key/pinned", "1 to 8 keys");
            for key in keys {
                let mut words = key.split_whitespace();
                let right = words.next().is_some_and(|w| w.contains("ssh-") || w.starts_with("ecdsa-"))
                    && words.next().is_some_and(|w| w.len() > 16);
                errors.need(right, "/host_key/pinned", "a key as in a .pub file: `ssh-ed25519 AAAA...`");
            }
        }
    }
}
