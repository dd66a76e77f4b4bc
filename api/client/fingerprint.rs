//! SHA-256 fingerprints of certificates, for [`Trust::Fingerprint`](super::Trust::Fingerprint).

/// A fingerprint as `openssl x509 -fingerprint` prints it: pairs of hexadecimal digits with colons between them.
pub fn fingerprint_text(fingerprint: &[u8; 32]) -> String {
    fingerprint.map(|byte| format!("{byte:02X}")).join(":")
}

/// Reads 64 hexadecimal digits, with or without colons, and with or without `sha256:` before them.
pub fn parse_fingerprint(text: &str) -> Option<[u8; 32]> {
    let text = text.trim().to_lowercase();
    let digits = text.strip_prefix("sha256:").unwrap_or(&text).replace(':', "");
    hex::decode(digits).ok()?.try_into().ok()
}
