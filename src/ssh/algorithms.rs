//! Chooses the algorithms that are offered to a server.
//!
//! The defaults are those of OpenSSH's client, as far as the SSH library has them. Weak ones come last, and only if the endpoint
//! names them.

use std::borrow::Cow;

use russh::client::GexParams;
use russh::keys::{Algorithm, HashAlg, PublicKey};
use russh::{AlgorithmKind, Preferred, cipher, compression, kex, mac};

use super::endpoint::Endpoint;

/// The key exchanges on elliptic curves. They take about a millisecond, so they are preferred.
pub(super) const CURVES: [kex::Name; 6] = [
    kex::MLKEM768X25519_SHA256,
    kex::CURVE25519,
    kex::CURVE25519_PRE_RFC_8731,
    kex::ECDH_SHA2_NISTP256,
    kex::ECDH_SHA2_NISTP384,
    kex::ECDH_SHA2_NISTP521,
];
/// The Diffie-Hellman groups. The largest come last, because a group of twice the size takes eight times as long.
const GROUPS: [kex::Name; 6] = [
    kex::DH_GEX_SHA256,
    kex::DH_G15_SHA512,
    kex::DH_G16_SHA512,
    kex::DH_G14_SHA256,
    kex::DH_G17_SHA512,
    kex::DH_G18_SHA512,
];
const EXTENSIONS: [kex::Name; 2] =
    [kex::EXTENSION_SUPPORT_AS_CLIENT, kex::EXTENSION_OPENSSH_STRICT_KEX_AS_CLIENT];
/// AES-GCM comes first: processors have instructions for it, so it costs a fraction of what ChaCha20 does.
const CIPHERS: [cipher::Name; 6] = [
    cipher::AES_256_GCM,
    cipher::AES_128_GCM,
    cipher::CHACHA20_POLY1305,
    cipher::AES_256_CTR,
    cipher::AES_192_CTR,
    cipher::AES_128_CTR,
];
/// HMAC-SHA1 is offered by default, because the known attacks on SHA-1 don't affect it.
const MACS: [mac::Name; 6] = [
    mac::HMAC_SHA512_ETM,
    mac::HMAC_SHA256_ETM,
    mac::HMAC_SHA512,
    mac::HMAC_SHA256,
    mac::HMAC_SHA1_ETM,
    mac::HMAC_SHA1,
];

const LEGACY_GROUPS: [kex::Name; 3] = [kex::DH_G14_SHA1, kex::DH_GEX_SHA1, kex::DH_G1_SHA1];
const LEGACY_CIPHERS: [cipher::Name; 3] = [cipher::AES_256_CBC, cipher::AES_192_CBC, cipher::AES_128_CBC];
/// RSA signatures with SHA-1, for the login and on host certificates.
pub(super) const LEGACY_RSA: &str = "ssh-rsa";

/// How many characters of a server's list of algorithms an error contains.
const LIST_CHARS_MAX: usize = 400;

/// Returns the algorithms to offer to `endpoint`. The types of the `known` host keys come first, so that a server with several keys shows
/// a known one.
pub(super) fn preferred(endpoint: &Endpoint, known: &[PublicKey]) -> Preferred {
    let mut keys = Preferred::DEFAULT.key.into_owned();
    keys.sort_by_key(|algorithm| !has_key_for(known, algorithm));
    let certificates = if endpoint.host_authorities.is_empty() { Vec::new() } else { keys.clone() };
    let groups = LEGACY_GROUPS.into_iter().filter(|name| endpoint.allows(name.as_ref()));
    let ciphers = LEGACY_CIPHERS.into_iter().filter(|name| endpoint.allows(name.as_ref()));
    Preferred {
        kex: CURVES.into_iter().chain(GROUPS).chain(groups).chain(EXTENSIONS).collect(),
        key: Cow::Owned(keys),
        host_key_certificates: Cow::Owned(certificates),
        cipher: CIPHERS.into_iter().chain(ciphers).collect(),
        mac: Cow::Borrowed(&MACS),
        // Compression is off, so that a node can't send a small packet that expands to a very large one.
        compression: Cow::Borrowed(&[compression::NONE]),
    }
}

/// Whether one of `keys` works with this algorithm. An RSA key works with all RSA algorithms, which differ only in their hash.
fn has_key_for(keys: &[PublicKey], algorithm: &Algorithm) -> bool {
    keys.iter().any(|key| match (key.algorithm(), algorithm) {
        (Algorithm::Rsa { .. }, Algorithm::Rsa { .. }) => true,
        (known, offered) => known == *offered,
    })
}

/// The sizes to ask for in a group exchange. 3,072 bits are as strong as the preferred curves, and the bounds are OpenSSH's.
pub(super) fn group_sizes() -> GexParams {
    GexParams::new(2048, 3072, 8192).expect("the sizes are ordered, and none is below 2,048")
}

/// The hashes to try for signing with an RSA key; `None` is SHA-1. `announced` is the best one that the server has named.
pub(super) fn rsa_hashes(endpoint: &Endpoint, announced: Option<Option<HashAlg>>) -> Vec<Option<HashAlg>> {
    let mut hashes = vec![announced.unwrap_or(Some(HashAlg::Sha256))];
    if endpoint.allows(LEGACY_RSA) && !hashes.contains(&None) {
        hashes.push(None);
    }
    hashes
}

/// Builds the message for a server with which no algorithm of this kind is shared. It lists the server's algorithms, `theirs`, and says
/// what helps.
pub(super) fn none_in_common(kind: &AlgorithmKind, theirs: &[String]) -> String {
    let kind = match kind {
        AlgorithmKind::Kex => "key exchange",
        AlgorithmKind::Key => "kind of host key",
        AlgorithmKind::Cipher => "cipher",
        AlgorithmKind::Compression => "compression",
        AlgorithmKind::Mac => "MAC",
    };
    let theirs: Vec<&str> = theirs
        .iter()
        .map(String::as_str)
        .filter(|name| !name.starts_with("ext-info-") && !name.starts_with("kex-strict-"))
        .collect();
    let remedy = match legacy_names().into_iter().find(|name| theirs.contains(&name.as_str())) {
        Some(name) => format!("to allow a weak one, give its ssh-profile `legacy_algorithms: [{name}]`"),
        None if theirs.iter().any(|name| name.ends_with("-cert-v01@openssh.com")) => {
            "to accept a certificate, give its ssh-profile `host_authorities`".to_owned()
        }
        None => "rscaler supports none of them, so enable another algorithm on the server".to_owned(),
    };
    let theirs: String = theirs.join(", ").chars().take(LIST_CHARS_MAX).collect();
    format!("no common {kind}: the server offers {theirs}; {remedy}")
}

/// The weak key exchanges and ciphers, the best ones first.
fn legacy_names() -> Vec<String> {
    let groups = LEGACY_GROUPS.map(|name| name.as_ref().to_owned());
    groups.into_iter().chain(LEGACY_CIPHERS.map(|name| name.as_ref().to_owned())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn profiles_can_name_exactly_the_weak_algorithms_that_exist() {
        let mut names = legacy_names();
        names.push(LEGACY_RSA.to_owned());
        assert_eq!(names, rscaler_types::SshProfile::LEGACY_ALGORITHMS);
    }
}
