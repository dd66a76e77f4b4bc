//! Signs requests as Standard Webhooks describes.

use base64::Engine as _;
use base64::alphabet;
use base64::engine::DecodePaddingMode;
use base64::engine::general_purpose::{GeneralPurpose, PAD, STANDARD};
use ring::hmac;

const PREFIX: &str = "whsec_";
/// Base64 as the libraries of the specification read it.
const LENIENT: GeneralPurpose = GeneralPurpose::new(
    &alphabet::STANDARD,
    PAD.with_decode_padding_mode(DecodePaddingMode::Indifferent).with_decode_allow_trailing_bits(true),
);

/// Returns the header `webhook-signature`. It lists signatures, and a receiver needs only one of them to match.
pub(super) fn header(secret: &str, id: &str, timestamp: i64, body: &str) -> String {
    let signed = format!("{id}.{timestamp}.{body}");
    keys(secret).iter().map(|key| signature(key, &signed)).collect::<Vec<_>>().join(" ")
}

fn signature(key: &[u8], signed: &str) -> String {
    let tag = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), signed.as_bytes());
    format!("v1,{}", STANDARD.encode(tag))
}

/// The libraries decode a secret also without its prefix or its padding. But there are receivers that take the text of such a secret
/// as the key, so both count.
fn keys(secret: &str) -> Vec<Vec<u8>> {
    if let Some(key) = secret.strip_prefix(PREFIX).and_then(|key| STANDARD.decode(key).ok()) {
        return vec![key];
    }
    let decoded = LENIENT.decode(secret.strip_prefix(PREFIX).unwrap_or(secret)).ok();
    [secret.as_bytes().to_vec()].into_iter().chain(decoded).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_secret_is_decoded_as_by_the_libraries_and_a_plain_text_still_signs() {
        // What `Webhook(secret).sign(...)` of the Python library returns for each form of this secret.
        let expected = "v1,vcegI25BIkfEbdWitTVoQOXBvwXrj4Rm6MNyqOTqbXc=";
        let signed = |secret| header(secret, "1-2", 1_700_000_000, "{}");
        assert_eq!(signed("whsec_cnNjYWxlciBzaWducyB3aXRoIHRoaXMga2V5IQ=="), expected);
        for secret in [
            "whsec_cnNjYWxlciBzaWducyB3aXRoIHRoaXMga2V5IQ",
            "cnNjYWxlciBzaWducyB3aXRoIHRoaXMga2V5IQ==",
            "cnNjYWxlciBzaWducyB3aXRoIHRoaXMga2V5IQ",
        ] {
            assert!(signed(secret).ends_with(&format!(" {expected}")), "{secret}");
            assert_eq!(keys(secret)[0], secret.as_bytes());
        }
        assert_eq!(signed("rscaler signs with this key!"), expected);
    }
}
