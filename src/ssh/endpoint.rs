//! Describes where and how to connect.

use std::fmt;
use std::sync::Arc;

use ring::digest;

use super::secret::Secret;

/// An SSH server, and how to log in there. Immutable; a changed profile results in a new value with another [`Identity`].
#[derive(Clone, PartialEq, Eq)]
pub struct Endpoint {
    /// Host name or address. The peer or the jump host resolves it.
    pub host: String,
    /// TCP port.
    pub port: u16,
    /// Login name.
    pub user: String,
    /// The keys and passwords to try.
    pub auth: Auth,
    /// Which host keys are accepted.
    pub host_key: HostKeyPolicy,
    /// OpenSSH public keys. A host with a valid certificate of one of them is accepted under each policy.
    pub host_authorities: Vec<String>,
    /// The names of weak algorithms that may be used if the server has no better ones.
    pub legacy_algorithms: Vec<String>,
    /// The jump host, which may have a jump host itself. The host key of each one is checked.
    pub jump: Option<Arc<Endpoint>>,
}

/// Credentials; at least one is needed. The key is tried first, then the password (also for keyboard-interactive logins).
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Auth {
    /// A private key in OpenSSH, PEM or PuTTY form: ed25519, ECDSA or RSA.
    pub key_pem: Option<Secret>,
    /// The passphrase of `key_pem`, if it is encrypted.
    pub passphrase: Option<Secret>,
    /// An OpenSSH user certificate of `key_pem`. It is not secret.
    pub certificate: Option<String>,
    /// The login password.
    pub password: Option<Secret>,
}

/// Which host keys are accepted. If another key is recorded, the offered key is refused under `Strict` and `AcceptNew`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HostKeyPolicy {
    /// Only keys that are already recorded.
    Strict,
    /// The first key that the host offers is recorded. After that, this works like `Strict`.
    AcceptNew,
    /// Only these keys are accepted. Each is an OpenSSH public key (`ssh-ed25519 AAAA...`) or a fingerprint (`SHA256:...`). Recorded keys
    /// are ignored.
    Pinned(Vec<String>),
}

/// Identifies a host by the whole path to it: host and port of each jump host, the outermost first, and of the host itself. The
/// address alone is not enough, because behind different jump hosts the same address can belong to different hosts.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct HostPath(Vec<(String, u16)>);

impl HostPath {
    /// The jump hosts, the outermost first, and then the host itself.
    pub fn hops(&self) -> &[(String, u16)] {
        &self.0
    }
}

/// `host:port`, followed by the jump hosts.
impl fmt::Display for HostPath {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (position, (host, port)) in self.0.iter().rev().enumerate() {
            let through = if position == 0 { "" } else { " through " };
            write!(f, "{through}{}", address(host, *port))?;
        }
        Ok(())
    }
}

fn address(host: &str, port: u16) -> String {
    if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
}

/// Two endpoints have the same identity only if all their fields are equal, including credentials. This is a SHA-256 hash. It
/// is never printed, because a weak password could be guessed from it.
#[derive(Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Identity([u8; 32]);

impl Endpoint {
    /// `host:port`, for error messages.
    pub fn address(&self) -> String {
        address(&self.host, self.port)
    }

    /// The position of the jump host with this `host:port`, from the nearest one. `None` if another hop has the address, too.
    pub fn jump_at(&self, address: &str) -> Option<u8> {
        let hops = std::iter::successors(Some(self), |hop| hop.jump.as_deref());
        let mut matching = (0_u8..).zip(hops).filter(|(_, hop)| hop.address() == address);
        let (distance, _) = matching.next()?;
        if matching.next().is_some() { None } else { distance.checked_sub(1) }
    }

    /// Whether the weak algorithm with this name may be used.
    pub(super) fn allows(&self, algorithm: &str) -> bool {
        self.legacy_algorithms.iter().any(|name| name == algorithm)
    }

    /// Returns the path to this host, including its jump hosts. See [`HostPath`].
    pub fn path(&self) -> HostPath {
        let mut hops = Vec::new();
        let mut next = Some(self);
        while let Some(endpoint) = next {
            hops.push((endpoint.host.clone(), endpoint.port));
            next = endpoint.jump.as_deref();
        }
        hops.reverse();
        HostPath(hops)
    }

    /// All credentials of this endpoint and its jump hosts.
    pub fn secrets(&self) -> Vec<&Secret> {
        let Auth { key_pem, passphrase, password, certificate: _ } = &self.auth;
        let further = self.jump.as_ref().map_or_else(Vec::new, |jump| jump.secrets());
        [key_pem, passphrase, password].into_iter().flatten().chain(further).collect()
    }

    /// Returns a hash of all fields, including the credentials. See [`Identity`].
    pub fn identity(&self) -> Identity {
        let mut hash = Hash::new();
        hash.text(&self.host);
        hash.text(&self.port.to_string());
        hash.text(&self.user);
        for secret in [&self.auth.key_pem, &self.auth.passphrase, &self.auth.password] {
            match secret {
                Some(secret) => hash.text(secret.expose()),
                None => hash.absent(),
            }
        }
        for texts in [self.auth.certificate.as_slice(), &self.host_authorities, &self.legacy_algorithms] {
            texts.iter().for_each(|text| hash.text(text));
            hash.absent();
        }
        match &self.host_key {
            HostKeyPolicy::Strict => hash.text("strict"),
            HostKeyPolicy::AcceptNew => hash.text("accept-new"),
            HostKeyPolicy::Pinned(keys) => {
                hash.text("pinned");
                for key in keys {
                    hash.text(key);
                }
            }
        }
        match &self.jump {
            Some(jump) => hash.bytes(&jump.identity().0),
            None => hash.absent(),
        }
        hash.finish()
    }
}

/// Hashes fields together with their lengths, so that different sequences of fields have different hashes.
struct Hash(digest::Context);

impl Hash {
    fn new() -> Self {
        Self(digest::Context::new(&digest::SHA256))
    }

    fn text(&mut self, text: &str) {
        self.bytes(text.as_bytes());
    }

    fn bytes(&mut self, bytes: &[u8]) {
        self.0.update(&(bytes.len() as u64).to_be_bytes());
        self.0.update(bytes);
    }

    fn absent(&mut self) {
        self.0.update(&u64::MAX.to_be_bytes());
    }

    fn finish(self) -> Identity {
        let mut out = [0; 32];
        out.copy_from_slice(self.0.finish().as_ref());
        Identity(out)
    }
}

/// Identifies a private key and its passphrase in the cache of decrypted keys.
pub(super) fn key_identity(key: &Secret, passphrase: Option<&Secret>) -> Identity {
    let mut hash = Hash::new();
    hash.text(key.expose());
    match passphrase {
        Some(passphrase) => hash.text(passphrase.expose()),
        None => hash.absent(),
    }
    hash.finish()
}

impl fmt::Debug for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Endpoint")
            .field("address", &self.address())
            .field("user", &self.user)
            .field("auth", &self.auth)
            .field("host_key", &self.host_key)
            .field("host_authorities", &self.host_authorities)
            .field("legacy_algorithms", &self.legacy_algorithms)
            .field("jump", &self.jump)
            .finish()
    }
}

impl fmt::Debug for Auth {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Auth")
            .field("key_pem", &self.key_pem)
            .field("passphrase", &self.passphrase)
            .field("password", &self.password)
            .field("has_certificate", &self.certificate.is_some())
            .finish()
    }
}

impl fmt::Debug for Identity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Identity(***)")
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn endpoint() -> Endpoint {
        Endpoint {
            host: "10.0.0.1".into(),
            port: 22,
            user: "ops".into(),
            auth: Auth {
                key_pem: Some("very-private-key".into()),
                passphrase: Some("open-sesame".into()),
                password: Some("hunter2".into()),
                certificate: None,
            },
            host_key: HostKeyPolicy::AcceptNew,
            host_authorities: Vec::new(),
            legacy_algorithms: Vec::new(),
            jump: None,
        }
    }

    #[test]
    fn secrets_never_show_in_debug_output() {
        let mut outer = endpoint();
        outer.jump = Some(Arc::new(endpoint()));

        let shown = format!("{outer:?} {outer:#?} {:?}", outer.identity());

        for secret in ["very-private-key", "open-sesame", "hunter2"] {
            assert!(!shown.contains(secret), "{shown}");
        }
        assert!(shown.contains("***"));
    }

    #[test]
    fn a_host_is_known_by_the_whole_way_to_it() {
        let through = |host: &str| {
            let jump = Endpoint { host: host.into(), port: 2222, ..endpoint() };
            Endpoint { jump: Some(Arc::new(jump)), ..endpoint() }
        };
        assert_eq!(through("a").path(), Endpoint { user: "root".into(), ..through("a") }.path());
        assert_ne!(through("a").path(), through("b").path());
        assert_ne!(through("a").path(), endpoint().path());
        assert_eq!(through("fd00::1").path().to_string(), "10.0.0.1:22 through [fd00::1]:2222");
    }

    #[test]
    fn identity_changes_with_every_field() {
        let base = endpoint();
        let changed: Vec<(&str, Endpoint)> = vec![
            ("host", Endpoint { host: "10.0.0.2".into(), ..base.clone() }),
            ("port", Endpoint { port: 23, ..base.clone() }),
            ("user", Endpoint { user: "root".into(), ..base.clone() }),
            ("key", Endpoint { auth: Auth { key_pem: None, ..base.auth.clone() }, ..base.clone() }),
            ("passphrase", Endpoint { auth: Auth { passphrase: None, ..base.auth.clone() }, ..base.clone() }),
            ("password", Endpoint { auth: Auth { password: None, ..base.auth.clone() }, ..base.clone() }),
            ("policy", Endpoint { host_key: HostKeyPolicy::Strict, ..base.clone() }),
            ("pinned", Endpoint { host_key: HostKeyPolicy::Pinned(vec!["a".into()]), ..base.clone() }),
            (
                "certificate",
                Endpoint {
                    auth: Auth { certificate: Some("a".into()), ..base.auth.clone() },
                    ..base.clone()
                },
            ),
            ("authorities", Endpoint { host_authorities: vec!["a".into()], ..base.clone() }),
            ("algorithms", Endpoint { legacy_algorithms: vec!["a".into()], ..base.clone() }),
            ("jump", Endpoint { jump: Some(Arc::new(base.clone())), ..base.clone() }),
        ];

        let mut seen = vec![("base", base.identity())];
        for (name, endpoint) in changed {
            let identity = endpoint.identity();
            for (other, taken) in &seen {
                assert!(*taken != identity, "{name} equals {other}");
            }
            seen.push((name, identity));
        }
        assert!(base.identity() == endpoint().identity());
    }
}
