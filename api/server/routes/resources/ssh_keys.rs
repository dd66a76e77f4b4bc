//! Checks the private keys of SSH profiles before they are stored. Otherwise a wrong key would only be noticed when
//! every connection fails.

use std::collections::BTreeMap;

use rscaler_command::Change;
use rscaler_model::{Credential, Kind, Name, Secret, Spec};

use crate::context::Context;
use rscaler_types::{FieldError, is_encrypted_key};

/// How public keys start.
const PUBLIC: [&str; 7] = [
    "ssh-",
    "ecdsa-sha2-",
    "sk-ssh-",
    "sk-ecdsa-",
    "-----BEGIN PUBLIC KEY",
    "-----BEGIN RSA PUBLIC KEY",
    "---- BEGIN SSH2 PUBLIC KEY",
];

/// Finds wrong keys in `changes`, each with the index of its change. If a profile refers to a secret, the secret's
/// future value is checked. If a secret changes, it is checked for all profiles that use it as their key.
pub(super) fn errors(ctx: &Context, changes: &[Change]) -> Vec<(usize, FieldError)> {
    let positions: BTreeMap<(Kind, &Name), usize> =
        changes.iter().enumerate().map(|(position, change)| (object_of(change), position)).collect();
    if !positions.keys().any(|(kind, _)| matches!(kind, Kind::SshProfile | Kind::Secret)) {
        return Vec::new();
    }
    let keyring = ctx.handle().keyring();
    ctx.handle().read(|state| {
        let profiles = state.objects_of(Kind::SshProfile).map(|(name, object)| (name, &object.spec));
        let staying = profiles.filter(|(name, _)| !positions.contains_key(&(Kind::SshProfile, *name)));
        let put = changes.iter().filter_map(|change| Some((object_of(change).1, spec_of(change)?)));
        let mut found = Vec::new();
        for (name, spec) in staying.chain(put) {
            let Spec::SshProfile(profile) = spec else { continue };
            let at_profile = positions.get(&(Kind::SshProfile, name)).map(|position| (*position, "/key"));
            let (place, path, sealed) = match &profile.key {
                None => continue,
                Some(Credential::Sealed(sealed)) => {
                    (at_profile, Spec::credential_path(Kind::SshProfile, name, "key"), sealed)
                }
                Some(Credential::Secret(secret)) => {
                    let changed = positions.get(&(Kind::Secret, secret));
                    let spec = match changed {
                        Some(position) => spec_of(&changes[*position]),
                        None => state.spec(Kind::Secret, secret),
                    };
                    // If the secret does not exist, the state refuses the change.
                    let Some(Spec::Secret(value)) = spec else { continue };
                    let at_secret = changed.map(|position| (*position, "/value"));
                    (at_secret.or(at_profile), Secret::path(secret), &value.sealed)
                }
            };
            let Some((position, pointer)) = place else { continue };
            let Ok(key) = keyring.open(&path, sealed) else { continue };
            if let Some(why) =
                why_unusable(&rscaler_util::text::decode_lossy(&key), profile.passphrase.is_some())
            {
                found.push((position, FieldError::new(pointer, format!("ssh-profile `{name}`: {why}"))));
            }
        }
        found
    })
}

fn object_of(change: &Change) -> (Kind, &Name) {
    match change {
        Change::Put { name, spec, .. } => (spec.kind(), name),
        Change::Delete { kind, name, .. } => (*kind, name),
    }
}

fn spec_of(change: &Change) -> Option<&Spec> {
    match change {
        Change::Put { spec, .. } => Some(spec),
        Change::Delete { .. } => None,
    }
}

/// Why a key cannot be used to log in, and what to do about it. The message never quotes the key.
fn why_unusable(key: &str, has_passphrase: bool) -> Option<&'static str> {
    let key = key.trim_start();
    if PUBLIC.iter().any(|begin| key.starts_with(begin)) {
        return Some("its key is a public key: give the private key, which is the file without `.pub`");
    }
    (!has_passphrase && is_encrypted_key(key)).then_some(
        "its key has a passphrase: give that in the profile's `passphrase`, or take it off the key with `ssh-keygen -p -f FILE`",
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn public_and_encrypted_keys_are_distinguished_from_private_ones() {
        let openssh = |data: &str| {
            format!("-----BEGIN OPENSSH PRIVATE KEY-----\n{data}\n-----END OPENSSH PRIVATE KEY-----\n")
        };
        let plain = openssh("b3BlbnNzaC1rZXktdjEAAAAABG5vbmUAAAAEbm9uZQAAAAAAAAABAAAAMwAAAAtz");
        let encrypted = openssh("b3BlbnNzaC1rZXktdjEAAAAACmFlczI1Ni1jdHIAAAAGYmNyeXB0AAAAGAAAABBL");
        for (key, has_passphrase, says) in [
            (plain.as_str(), false, None),
            (plain.as_str(), true, None),
            (encrypted.as_str(), true, None),
            (encrypted.as_str(), false, Some("`passphrase`")),
            ("-----BEGIN ENCRYPTED PRIVATE KEY-----\nMII", false, Some("`passphrase`")),
            (
                "-----BEGIN RSA PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED\nDEK-Info: x\n",
                false,
                Some("`passphrase`"),
            ),
            ("-----BEGIN RSA PRIVATE KEY-----\nMII", false, None),
            ("\nssh-ed25519 AAAA ada@laptop\n", true, Some("without `.pub`")),
            ("PuTTY-User-Key-File-3: ssh-ed25519\r\nEncryption: aes256-cbc\r\n", false, Some("`passphrase`")),
            ("not a key", false, None),
        ] {
            let why = why_unusable(key, has_passphrase);
            assert!(
                why.is_some() == says.is_some() && why.unwrap_or("").contains(says.unwrap_or("")),
                "{key}: {why:?}"
            );
        }
    }
}
