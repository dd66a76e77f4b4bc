//! Sealed values, and where objects have them.
//!
//! No object contains a plain secret or a hash against which passwords could be guessed: the proposer seals values and
//! password hashes, and stores only a MAC of a token. So the log, checkpoints, snapshots and backups reveal no secret without
//! the keyring.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::{Credential, Kind, Name, Secret, Spec, User, stored};

/// A value encrypted with AES-256-GCM under its own data key, which is encrypted with the control plane's key.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sealed {
    /// Number of the keyring's key that encrypts the data key.
    pub key_id: u32,
    /// Nonce (12 bytes) and ciphertext of the data key.
    pub wrapped_key: Vec<u8>,
    /// Nonce (12 bytes) and ciphertext of the value.
    pub ciphertext: Vec<u8>,
}

impl fmt::Debug for Sealed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Sealed(***, key {})", self.key_id)
    }
}

impl Spec {
    /// The credentials that are set, each with the name of its field in documents.
    pub fn credentials(&self) -> Vec<(&'static str, &Credential)> {
        let all = self.content().credentials().into_iter();
        all.filter_map(|(field, credential)| Some((field, credential?))).collect()
    }

    /// The path that the credential in `field` of an object is sealed for.
    pub fn credential_path(kind: Kind, name: &Name, field: &str) -> String {
        format!("{kind}/{name}/{field}")
    }

    /// The sealed values of the object `name`, each with the path that it is sealed for.
    pub fn sealed(&self, name: &Name) -> Vec<(String, &Sealed)> {
        match self {
            Spec::Secret(secret) => vec![(Secret::path(name), &secret.sealed)],
            Spec::User(user) => vec![(User::password_path(name), &user.password.hash)],
            others => {
                let credentials = others.credentials().into_iter();
                let sealed = credentials.filter_map(|(field, credential)| match credential {
                    Credential::Sealed(sealed) => Some((field, sealed)),
                    Credential::Secret(_) => None,
                });
                sealed
                    .map(|(field, sealed)| (Spec::credential_path(self.kind(), name, field), sealed))
                    .collect()
            }
        }
    }

    /// The values of [`Spec::sealed`] in the same order, for replacing them by others that are sealed for the same paths.
    pub fn sealed_mut(&mut self) -> Vec<&mut Sealed> {
        let credentials = match self {
            Spec::Secret(secret) => return vec![&mut secret.sealed],
            Spec::User(user) => return vec![&mut user.password.hash],
            Spec::Cluster(cluster) => cluster.credentials_mut(),
            Spec::SshProfile(profile) => profile.credentials_mut(),
            Spec::JvmProfile(profile) => profile.credentials_mut(),
            Spec::Ec2Profile(profile) => profile.credentials_mut(),
            Spec::BackupPlan(plan) => plan.credentials_mut(),
            Spec::Job(job) => job.credentials_mut(),
            Spec::IdentityProvider(provider) => vec![&mut provider.client_secret],
            _ => Vec::new(),
        };
        let sealed = credentials.into_iter().flatten().filter_map(|credential| match credential {
            Credential::Sealed(sealed) => Some(sealed),
            Credential::Secret(_) => None,
        });
        sealed.collect()
    }
}

#[cfg(test)]
mod tests {
    use crate::Sealed;
    use rscaler_codec::encode_plain;

    /// A value that is not listed would keep its old key when the keyring gets a new one.
    #[test]
    fn every_sealed_value_in_an_object_is_listed() {
        let name = crate::testing::name("a");
        let marker = encode_plain(&crate::testing::sealed());
        let mut found = 0;
        for mut spec in crate::testing::specs() {
            let kind = spec.kind();
            let bytes = encode_plain(&spec);
            let stored = bytes.windows(marker.len()).filter(|window| *window == marker).count();
            assert_eq!(spec.sealed(&name).len(), stored, "{kind}");
            for (key_id, sealed) in (2..).zip(spec.sealed_mut()) {
                *sealed = Sealed { key_id, wrapped_key: Vec::new(), ciphertext: Vec::new() };
            }
            let replaced: Vec<u32> = spec.sealed(&name).iter().map(|(_, sealed)| sealed.key_id).collect();
            assert!(replaced.into_iter().eq((2..).take(stored)), "{kind}");
            found += stored;
        }
        assert_eq!(
            found, 12,
            "of a secret, a user, an identity-provider, a backup plan, a job and the three kinds of profiles"
        );
    }
}
