use serde::{Deserialize, Serialize};

use super::{Kind, KindInfo, ObjectContent};
use crate::level::{FIRST, SSH_OPTIONS};
use crate::{Credential, KIB, Leveled, Name, References, ValidationErrors, Value, old_forms, stored};

/// How to log in to nodes over SSH.
#[stored(fields = 8)]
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
    /// Certificates and old algorithms.
    #[since(SSH_OPTIONS, within = host_key as old_forms::PolicyAndOptions)]
    pub options: SshOptions,
}

/// The settings of an [`SshProfile`] that need feature level 3.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct SshOptions {
    /// An OpenSSH user certificate for the key.
    pub certificate: Option<Value>,
    /// The public keys of authorities. A host with a valid certificate of one of them is trusted under each [`HostKeyPolicy`].
    pub host_authorities: Vec<String>,
    /// The names of weak algorithms that are allowed in addition to the usual ones.
    pub legacy_algorithms: Vec<String>,
}

/// Which host keys are trusted. Under each policy, a key that differs from a recorded one is refused.
#[stored(variants = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum HostKeyPolicy {
    /// Only recorded keys are trusted. A host without recorded keys is refused.
    Strict,
    /// The first key that a host presents is trusted, and recorded in the replicated state.
    AcceptNew,
    /// Only these keys, in OpenSSH's public key format.
    Pinned(Vec<String>),
}

impl SshProfile {
    /// The feature level that a peer must support to read it.
    pub fn level(&self) -> u16 {
        self.feature_level()
    }

    /// The credentials, in the order of [`ObjectContent::credentials`].
    pub fn credentials_mut(&mut self) -> Vec<&mut Option<Credential>> {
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
        let SshProfile {
            user: _,
            port: _,
            key,
            passphrase,
            password,
            host_key: _,
            jump: _,
            sudo_password,
            options: _,
        } = self;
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
        if let Some(certificate) = &self.options.certificate {
            references.value("/certificate", certificate);
        }
    }

    fn check(&self, errors: &mut ValidationErrors) {
        let user = self.user.as_str();
        let fits = !user.is_empty() && user.len() <= 64 && user.bytes().all(|b| b.is_ascii_graphic());
        errors.require(fits, "/user", "an account name of 1 to 64 characters without blanks");
        errors.require(self.port != 0, "/port", "give a port, 1 to 65535");
        errors.require(
            self.key.is_some() || self.password.is_some(),
            "/key",
            "give `key`, `password` or both: without them nobody can log in",
        );
        errors.require(
            self.key.is_some() || self.passphrase.is_none(),
            "/passphrase",
            "a passphrase needs the key that it opens",
        );
        if let HostKeyPolicy::Pinned(keys) = &self.host_key {
            errors.require((1..=8).contains(&keys.len()), "/host_key/pinned", "1 to 8 keys");
            for key in keys {
                errors.require(
                    is_public_key(key),
                    "/host_key/pinned",
                    "a key as in a .pub file: `ssh-ed25519 AAAA...`",
                );
            }
        }
        let SshOptions { certificate, host_authorities, legacy_algorithms } = &self.options;
        errors.require(
            self.key.is_some() || certificate.is_none(),
            "/certificate",
            "a certificate needs the private key that it was made for",
        );
        if let Some(Value::Inline(text)) = certificate {
            errors.require(
                is_certificate(text),
                "/certificate",
                "the content of a -cert.pub file: `ssh-ed25519-cert-v01@openssh.com AAAA...`",
            );
        }
        errors.require(host_authorities.len() <= 16, "/host_authorities", "at most 16 keys");
        for (position, key) in host_authorities.iter().enumerate().take(16) {
            errors.require(
                is_public_key(key) && !is_certificate(key) && key.lines().count() == 1,
                &format!("/host_authorities/{position}"),
                "one public key of an authority, as in its .pub file: `ssh-ed25519 AAAA...`, without `@cert-authority` and host names",
            );
        }
        errors.require(legacy_algorithms.len() <= 32, "/legacy_algorithms", "at most 32 names");
    }
}

fn is_public_key(text: &str) -> bool {
    let mut words = text.split_whitespace();
    words.next().is_some_and(|w| w.contains("ssh-") || w.starts_with("ecdsa-"))
        && words.next().is_some_and(|w| w.len() > 16)
}

fn is_certificate(text: &str) -> bool {
    text.split_whitespace().next().is_some_and(|kind| kind.ends_with("-cert-v01@openssh.com"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_profile_with_options_needs_upgraded_peers() {
        let profile = crate::testing::ssh_profile_with_options();
        assert_eq!(profile.level(), SSH_OPTIONS);
        assert_eq!(SshProfile { options: SshOptions::default(), ..profile }.level(), FIRST);
    }
}
