//! Checks OpenSSH certificates of users and hosts (PROTOCOL.certkeys of OpenSSH). Pure.

use jiff::Timestamp;
use russh::keys::{Algorithm, Certificate, HashAlg, PrivateKey, PublicKey};
use wildmatch::WildMatch;

use crate::algorithms::LEGACY_RSA;
use crate::endpoint::Endpoint;

/// How many characters of a certificate's principals an error contains.
const PRINCIPALS_CHARS_MAX: usize = 200;

/// Why no authority vouches for a host.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Uncertified {
    /// The host has no certificate, or only one from an authority that is not trusted.
    Foreign(String),
    /// A trusted authority is named in its certificate, but the certificate is not valid for this host now.
    Invalid(String),
}

/// Why a certificate or the key of an authority in an SSH profile can't be used.
#[derive(Debug, thiserror::Error)]
pub(crate) enum CertificateError {
    #[error("the certificate can't be read; it must be the content of a -cert.pub file")]
    Unreadable,
    #[error("this is a host certificate; sign the key without `ssh-keygen -h`")]
    ForHost,
    /// Both fields are fingerprints.
    #[error("the certificate is for the key {certified}, but the private key is {actual}")]
    ForOtherKey { certified: String, actual: String },
    #[error("key {number} of `host_authorities` can't be read; copy it again from its .pub file")]
    UnreadableAuthority { number: u32 },
}

/// Reads the user certificate of `key`.
pub(crate) fn read_user(text: &str, key: &PrivateKey) -> Result<Certificate, CertificateError> {
    let certificate = Certificate::from_openssh(text.trim()).map_err(|_| CertificateError::Unreadable)?;
    if !certificate.cert_type().is_user() {
        return Err(CertificateError::ForHost);
    }
    if certificate.public_key() != key.public_key().key_data() {
        return Err(CertificateError::ForOtherKey {
            certified: certificate.public_key().fingerprint(HashAlg::Sha256).to_string(),
            actual: key.fingerprint(HashAlg::Sha256).to_string(),
        });
    }
    Ok(certificate)
}

/// The likely reason why a server has refused this certificate for `user`. Servers don't report the reason.
pub(crate) fn why_refused(certificate: &Certificate, user: &str, now: Timestamp) -> String {
    if let Some(why) = out_of_date(certificate, now) {
        return format!("the certificate {why}");
    }
    if !certificate.valid_principals().iter().any(|principal| principal == user) {
        return format!("the certificate is for {}, not for {user}", principals(certificate));
    }
    let authority = certificate.signature_key().fingerprint(HashAlg::Sha256);
    format!("the server may not trust the certificate's authority {authority}")
}

/// Reads the keys of authorities.
pub(crate) fn read_authorities(texts: &[String]) -> Result<Vec<PublicKey>, CertificateError> {
    let mut keys = Vec::new();
    for (text, number) in texts.iter().zip(1_u32..) {
        let Ok(key) = PublicKey::from_openssh(text.trim()) else {
            return Err(CertificateError::UnreadableAuthority { number });
        };
        keys.push(key);
    }
    Ok(keys)
}

/// Checks that one of `authorities` vouches for the host of `endpoint`, as `@cert-authority` in a known_hosts file does.
pub(crate) fn check_host(
    certificate: Option<&Certificate>,
    authorities: &[PublicKey],
    endpoint: &Endpoint,
    now: Timestamp,
) -> Result<(), Uncertified> {
    let certificate = certificate.ok_or_else(|| Uncertified::Foreign("it has no certificate".to_owned()))?;
    let signer = certificate.signature_key().fingerprint(HashAlg::Sha256);
    if !authorities.iter().any(|key| key.key_data() == certificate.signature_key()) {
        let why = format!("its certificate is signed by {signer}, which is not among `host_authorities`");
        return Err(Uncertified::Foreign(why));
    }
    let invalid = |why: &str| Err(Uncertified::Invalid(format!("its certificate {why}")));
    if let Some(why) = out_of_date(certificate, now) {
        return invalid(&why);
    }
    if certificate.validate_at(seconds(now), [&signer]).is_err() {
        return invalid("has a wrong signature");
    }
    if certificate.signature().algorithm() == (Algorithm::Rsa { hash: None }) && !endpoint.allows(LEGACY_RSA)
    {
        return invalid("is signed with SHA-1; sign it again, or allow `legacy_algorithms: [ssh-rsa]`");
    }
    if !certificate.cert_type().is_host() {
        return invalid("is a user certificate; sign the key with `ssh-keygen -h`");
    }
    if !certificate.critical_options().is_empty() {
        return invalid("has critical options, and none are defined for hosts");
    }
    // Without principals a certificate is valid for all hosts.
    let names = certificate.valid_principals();
    let host = endpoint.host.trim_end_matches('.');
    if !names.is_empty() && !names.iter().any(|name| principal_matches(name, host)) {
        return invalid(&format!("is for {}, not for {host}", principals(certificate)));
    }
    Ok(())
}

fn principal_matches(principal: &str, host: &str) -> bool {
    WildMatch::new_case_insensitive(principal.trim_end_matches('.')).matches(host)
}

fn out_of_date(certificate: &Certificate, now: Timestamp) -> Option<String> {
    if seconds(now) < certificate.valid_after() {
        return Some(format!("is not valid before {}", timestamp(certificate.valid_after())));
    }
    (seconds(now) >= certificate.valid_before())
        .then(|| format!("expired at {}", timestamp(certificate.valid_before())))
}

fn timestamp(unix_seconds: u64) -> Timestamp {
    let seconds = i64::try_from(unix_seconds).ok();
    seconds.and_then(|seconds| Timestamp::from_second(seconds).ok()).unwrap_or(Timestamp::MAX)
}

fn seconds(at: Timestamp) -> u64 {
    u64::try_from(at.as_second()).unwrap_or(0)
}

fn principals(certificate: &Certificate) -> String {
    match certificate.valid_principals() {
        [] => "no name".to_owned(),
        names => names.join(", ").chars().take(PRINCIPALS_CHARS_MAX).collect(),
    }
}
