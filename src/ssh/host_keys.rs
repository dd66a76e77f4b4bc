//! Decides which host keys are accepted, and defines where they are recorded.

use std::collections::HashMap;

use async_trait::async_trait;
use parking_lot::Mutex;
use russh::keys::{HashAlg, PublicKey};

use super::endpoint::{HostKeyPolicy, HostPath};
use super::error::HostKeyError;

/// Stores host keys. Keys are in OpenSSH's format (`ssh-ed25519 AAAA...`), without a comment.
#[async_trait]
pub trait HostKeys: Send + Sync + 'static {
    /// The keys recorded for `host`. Empty if there are none.
    async fn recorded(&self, host: &HostPath) -> Result<Vec<String>, HostKeysUnavailable>;

    /// Records `key` **if nothing is recorded yet** (compare-and-set) and returns the recorded keys. If two peers see a new
    /// host at the same time, both get the key that was recorded first, and must compare it with the one they saw.
    async fn record_first(&self, host: &HostPath, key: &str) -> Result<Vec<String>, HostKeysUnavailable>;

    /// The keys of the machine that `host` is presumed to be. The server is asked for one of their algorithms.
    fn expected(&self, _host: &HostPath) -> Vec<String> {
        Vec::new()
    }

    /// Called with the key that a server has shown, before it is judged. The store may recognise a machine that it has trusted
    /// before. If it returns keys, they replace those from [`HostKeys::recorded`].
    async fn identify(&self, _host: &HostPath, _key: &str) -> Option<Vec<String>> {
        None
    }

    /// Waits until keys can be recorded again after a failure. Returns false if that does not happen soon. Cancel safe.
    async fn recovers(&self) -> bool {
        false
    }

    /// The name of the node that this host belongs to, if it is known.
    fn node(&self, _: &HostPath) -> Option<String> {
        None
    }

    /// Called with the description and the fingerprint of an accepted key, before the login.
    fn accepted(&self, _host: &HostPath, _description: &str, _fingerprint: &str) {}

    /// Called with a key that the policy has refused, in the format in which it would be recorded, and its fingerprint.
    fn refused(&self, _host: &HostPath, _key: &str, _fingerprint: &str) {}
}

/// The recorded keys can't be accessed at the moment. Contains the reason.
#[derive(Debug, Clone, thiserror::Error)]
#[error("{0}")]
pub struct HostKeysUnavailable(pub String);

/// Host keys in memory, which are lost when the process ends.
#[derive(Debug, Default)]
pub struct MemoryHostKeys {
    keys: Mutex<HashMap<HostPath, Vec<String>>>,
}

impl MemoryHostKeys {
    /// The keys recorded for a host.
    pub fn all(&self, host: &HostPath) -> Vec<String> {
        self.keys.lock().get(host).cloned().unwrap_or_default()
    }

    /// Replaces the keys recorded for a host. An empty list forgets them.
    pub fn set(&self, host: &HostPath, keys: Vec<String>) {
        self.keys.lock().insert(host.clone(), keys);
    }
}

#[async_trait]
impl HostKeys for MemoryHostKeys {
    async fn recorded(&self, host: &HostPath) -> Result<Vec<String>, HostKeysUnavailable> {
        Ok(self.all(host))
    }

    async fn record_first(&self, host: &HostPath, key: &str) -> Result<Vec<String>, HostKeysUnavailable> {
        let mut all = self.keys.lock();
        let keys = all.entry(host.clone()).or_default();
        if keys.is_empty() {
            keys.push(key.to_owned());
        }
        Ok(keys.clone())
    }
}

/// What to do with a host key that a server offers.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum KeyDecision {
    Accept,
    RecordFirst,
    Refuse(HostKeyError),
}

/// Decides whether to accept an offered key. Pure.
///
/// If any key is recorded and the offered one differs, the key counts as *changed*, even if the algorithms differ. Otherwise an
/// attacker would only have to offer another algorithm, for example RSA for a host that is known by its ed25519 key, to be
/// accepted as a new host.
pub(super) fn judge(
    host: &str,
    policy: &HostKeyPolicy,
    recorded: &[String],
    offered: &PublicKey,
) -> KeyDecision {
    let host = host.to_owned();
    let node = "NODE".to_owned();
    let shown = describe(offered);
    match policy {
        HostKeyPolicy::Pinned(pinned) if pinned.iter().any(|pin| is_same(pin, offered)) => {
            KeyDecision::Accept
        }
        HostKeyPolicy::Pinned(pinned) => KeyDecision::Refuse(HostKeyError::NotPinned {
            host,
            pinned: pinned.iter().map(|pin| describe_text(pin)).collect(),
            offered: shown,
        }),
        _ if recorded.iter().any(|key| is_same(key, offered)) => KeyDecision::Accept,
        _ if !recorded.is_empty() => KeyDecision::Refuse(HostKeyError::Changed {
            host,
            node,
            recorded: recorded.iter().map(|key| describe_text(key)).collect(),
            offered: shown,
        }),
        HostKeyPolicy::Strict => KeyDecision::Refuse(HostKeyError::Unknown { host, node, offered: shown }),
        HostKeyPolicy::AcceptNew => KeyDecision::RecordFirst,
    }
}

/// The keys to prefer in the negotiation, so that a server with several keys offers one that is known.
pub(super) fn known_keys(policy: &HostKeyPolicy, recorded: &[String]) -> Vec<PublicKey> {
    let texts = match policy {
        HostKeyPolicy::Pinned(pinned) => pinned,
        _ => recorded,
    };
    texts.iter().filter_map(|text| PublicKey::from_openssh(text).ok()).collect()
}

/// The key in the format in which it is recorded.
pub(super) fn record_form(key: &PublicKey) -> Option<String> {
    PublicKey::new(key.key_data().clone(), "").to_openssh().ok()
}

fn is_same(text: &str, offered: &PublicKey) -> bool {
    let text = text.trim();
    if text.starts_with("SHA256:") {
        return text == offered.fingerprint(HashAlg::Sha256).to_string();
    }
    PublicKey::from_openssh(text).is_ok_and(|key| key.key_data() == offered.key_data())
}

/// Algorithm and fingerprint of a key.
pub(super) fn describe(key: &PublicKey) -> String {
    format!("{} {}", key.algorithm().as_str(), key.fingerprint(HashAlg::Sha256))
}

fn describe_text(text: &str) -> String {
    match PublicKey::from_openssh(text.trim()) {
        Ok(key) => describe(&key),
        Err(_) => text.chars().take(60).collect(),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::{Auth, Endpoint};
    use russh::keys::{Algorithm, EcdsaCurve, PrivateKey};

    fn key(algorithm: Algorithm) -> PublicKey {
        PrivateKey::random(&mut russh::keys::key::safe_rng(), algorithm).unwrap().public_key().clone()
    }

    #[test]
    fn offered_keys_are_judged_by_policy_and_record() {
        let known = key(Algorithm::Ed25519);
        let other = key(Algorithm::Ed25519);
        let other_kind = key(Algorithm::Ecdsa { curve: EcdsaCurve::NistP256 });
        let record = vec![record_form(&known).unwrap()];
        let record_of_other = vec![record_form(&other).unwrap()];
        let pinned = HostKeyPolicy::Pinned(record.clone());
        let by_print = HostKeyPolicy::Pinned(vec![known.fingerprint(HashAlg::Sha256).to_string()]);

        let table: Vec<(&str, &HostKeyPolicy, &[String], &PublicKey, &str)> = vec![
            ("strict, recorded", &HostKeyPolicy::Strict, &record, &known, "accept"),
            ("strict, unknown", &HostKeyPolicy::Strict, &[], &known, "unknown"),
            ("strict, changed", &HostKeyPolicy::Strict, &record, &other, "changed"),
            ("accept-new, first", &HostKeyPolicy::AcceptNew, &[], &known, "record"),
            ("accept-new, same", &HostKeyPolicy::AcceptNew, &record, &known, "accept"),
            ("accept-new, changed", &HostKeyPolicy::AcceptNew, &record, &other, "changed"),
            ("accept-new, other algorithm", &HostKeyPolicy::AcceptNew, &record, &other_kind, "changed"),
            ("pinned", &pinned, &[], &known, "accept"),
            ("pinned by fingerprint", &by_print, &[], &known, "accept"),
            ("not pinned", &pinned, &[], &other, "not-pinned"),
            ("not pinned although recorded", &pinned, &record_of_other, &other, "not-pinned"),
        ];
        for (name, policy, recorded, offered, expected) in table {
            let got = match judge("h:22", policy, recorded, offered) {
                KeyDecision::Accept => "accept",
                KeyDecision::RecordFirst => "record",
                KeyDecision::Refuse(HostKeyError::Changed { .. }) => "changed",
                KeyDecision::Refuse(HostKeyError::Unknown { .. }) => "unknown",
                KeyDecision::Refuse(HostKeyError::NotPinned { .. }) => "not-pinned",
                KeyDecision::Refuse(HostKeyError::RecordUnavailable { .. }) => "unavailable",
                KeyDecision::Refuse(HostKeyError::Uncertified { .. }) => "uncertified",
            };
            assert_eq!(got, expected, "{name}");
        }
    }

    #[test]
    fn unreadable_record_counts_as_changed() {
        let offered = key(Algorithm::Ed25519);
        let decision = judge("h:22", &HostKeyPolicy::AcceptNew, &["garbage".into()], &offered);
        assert!(matches!(decision, KeyDecision::Refuse(HostKeyError::Changed { .. })), "{decision:?}");
    }

    #[test]
    fn changed_key_error_names_host_both_fingerprints_and_the_way_out() {
        let old = key(Algorithm::Ed25519);
        let new = key(Algorithm::Ed25519);
        let decision = judge("db1:22", &HostKeyPolicy::Strict, &[record_form(&old).unwrap()], &new);
        let KeyDecision::Refuse(error) = decision else { panic!("{decision:?}") };
        let text = error.of_node(Some("db".to_owned())).to_string();
        for part in [
            "db1:22".to_owned(),
            old.fingerprint(HashAlg::Sha256).to_string(),
            new.fingerprint(HashAlg::Sha256).to_string(),
            "`rscaler host-keys forget db`".to_owned(),
        ] {
            assert!(text.contains(&part), "{part} is missing in {text}");
        }
    }

    #[tokio::test]
    async fn first_record_wins() {
        let at = |port| {
            let host = "h".to_string();
            let user = "u".to_string();
            let host_key = HostKeyPolicy::AcceptNew;
            Endpoint {
                host,
                port,
                user,
                auth: Auth::default(),
                host_key,
                host_authorities: Vec::new(),
                legacy_algorithms: Vec::new(),
                jump: None,
            }
            .path()
        };
        let keys = MemoryHostKeys::default();
        assert_eq!(keys.record_first(&at(22), "a").await.unwrap(), ["a"]);
        assert_eq!(keys.record_first(&at(22), "b").await.unwrap(), ["a"]);
        assert_eq!(keys.recorded(&at(22)).await.unwrap(), ["a"]);
        assert!(keys.recorded(&at(23)).await.unwrap().is_empty());
    }
}
