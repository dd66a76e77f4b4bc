use std::fmt;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use rscaler_model::{Kind, Name, Spec};
use serde::de::{self, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use utoipa::openapi::RefOr;
use utoipa::openapi::schema::{Array, ArrayBuilder, ObjectBuilder, OneOfBuilder, Schema, Type};
use utoipa::{PartialSchema, ToSchema};

use crate::documents::string_schema;
use crate::{Credential, Document, FieldError, Fields, Text};

/// How to log in to hosts over SSH.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SshProfile {
    /// The account to log in as, such as `ops`.
    pub user: String,
    /// The SSH port of hosts that have no port of their own.
    #[serde(default = "default_port")]
    #[schema(default = 22)]
    pub port: u16,
    /// The private key to log in with (ed25519, ECDSA or RSA), best kept as a secret. Give a key, a password or both.
    pub key: Option<Credential>,
    /// The passphrase of the key, if it has one.
    pub passphrase: Option<Credential>,
    /// A user certificate for the key: the content of its `-cert.pub` file. If a host refuses it, the key alone is tried.
    pub certificate: Option<Text>,
    /// The password to log in with, if the hosts accept passwords.
    pub password: Option<Credential>,
    /// Whether a host is trusted at the first connection. `strict`: only if its host key was recorded before. `accept-new`:
    /// the first key is
    /// recorded. `pinned`: only these keys. A key that differs from the recorded one is refused, unless one of
    /// `host_authorities` has certified it.
    #[serde(default)]
    pub host_key: HostKeyPolicy,
    /// The public keys of authorities that sign host certificates. A host with a valid certificate for its `hostname` is trusted.
    #[serde(default, deserialize_with = "keys", skip_serializing_if = "Vec::is_empty")]
    pub host_authorities: Vec<String>,
    /// Weak algorithms to allow for old servers: some of [`SshProfile::LEGACY_ALGORITHMS`].
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(schema_with = legacy_algorithms)]
    pub legacy_algorithms: Vec<String>,
    /// The jump host (bastion) to connect through, if the hosts cannot be reached directly.
    #[schema(value_type = Option<String>)]
    pub jump: Option<Name>,
    /// The password for sudo, if it asks for one.
    pub sudo_password: Option<Credential>,
}

impl SshProfile {
    /// The algorithms that are only used if a profile names them.
    pub const LEGACY_ALGORITHMS: [&str; 7] = [
        "diffie-hellman-group14-sha1",
        "diffie-hellman-group-exchange-sha1",
        "diffie-hellman-group1-sha1",
        "aes256-cbc",
        "aes192-cbc",
        "aes128-cbc",
        "ssh-rsa",
    ];
}

fn default_port() -> u16 {
    22
}

fn keys<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<String>, D::Error> {
    Keys::deserialize(deserializer).map(|keys| keys.0)
}

fn legacy_algorithms() -> Array {
    ArrayBuilder::new()
        .items(
            ObjectBuilder::new().schema_type(Type::String).enum_values(Some(SshProfile::LEGACY_ALGORITHMS)),
        )
        .description(Some(
            "Weak algorithms to allow for old servers. They are only used if a server has no better ones.",
        ))
        .build()
}

impl Document for SshProfile {
    const KIND: Kind = Kind::SshProfile;
    type Content = rscaler_model::SshProfile;

    fn convert(self) -> Result<Fields, Vec<FieldError>> {
        let known = SshProfile::LEGACY_ALGORITHMS;
        if let Some(position) = self.legacy_algorithms.iter().position(|name| !known.contains(&name.as_str()))
        {
            let detail = format!("one of {}; the usual algorithms need not be named", known.join(", "));
            return Err(vec![FieldError::new(format!("/legacy_algorithms/{position}"), detail)]);
        }
        Ok(Fields::Credentials(Box::new(move |seal| {
            Ok(Spec::SshProfile(Box::new(rscaler_model::SshProfile {
                user: self.user,
                port: self.port,
                key: seal("key", self.key)?,
                passphrase: seal("passphrase", self.passphrase)?,
                password: seal("password", self.password)?,
                host_key: match self.host_key {
                    HostKeyPolicy::Strict => rscaler_model::HostKeyPolicy::Strict,
                    HostKeyPolicy::AcceptNew => rscaler_model::HostKeyPolicy::AcceptNew,
                    HostKeyPolicy::Pinned(keys) => rscaler_model::HostKeyPolicy::Pinned(keys),
                },
                jump: self.jump,
                sudo_password: seal("sudo_password", self.sudo_password)?,
                options: rscaler_model::SshOptions {
                    certificate: self.certificate.map(Into::into),
                    host_authorities: self.host_authorities,
                    legacy_algorithms: self.legacy_algorithms,
                },
            })))
        })))
    }

    fn show(profile: &rscaler_model::SshProfile) -> Self {
        SshProfile {
            user: profile.user.clone(),
            port: profile.port,
            key: profile.key.as_ref().map(Into::into),
            passphrase: profile.passphrase.as_ref().map(Into::into),
            password: profile.password.as_ref().map(Into::into),
            host_key: match &profile.host_key {
                rscaler_model::HostKeyPolicy::Strict => HostKeyPolicy::Strict,
                rscaler_model::HostKeyPolicy::AcceptNew => HostKeyPolicy::AcceptNew,
                rscaler_model::HostKeyPolicy::Pinned(keys) => HostKeyPolicy::Pinned(keys.clone()),
            },
            jump: profile.jump.clone(),
            sudo_password: profile.sudo_password.as_ref().map(Into::into),
            certificate: profile.options.certificate.as_ref().map(Into::into),
            host_authorities: profile.options.host_authorities.clone(),
            legacy_algorithms: profile.options.legacy_algorithms.clone(),
        }
    }
}

/// Which SSH host keys are trusted: `strict`, `accept-new` or `{pinned: "ssh-ed25519 AAAA..."}`.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub enum HostKeyPolicy {
    /// Only keys that were recorded before.
    #[default]
    Strict,
    /// If no key is recorded yet, the first one is accepted and recorded.
    AcceptNew,
    /// Only the listed keys, in OpenSSH's public key format.
    Pinned(Vec<String>),
}

impl Serialize for HostKeyPolicy {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            HostKeyPolicy::Strict => serializer.serialize_str("strict"),
            HostKeyPolicy::AcceptNew => serializer.serialize_str("accept-new"),
            HostKeyPolicy::Pinned(keys) => match keys.as_slice() {
                [key] => serializer.collect_map([("pinned", key)]),
                _ => serializer.collect_map([("pinned", keys)]),
            },
        }
    }
}

/// The value of `pinned` or `host_authorities`: one key or a list of keys.
struct Keys(Vec<String>);

impl<'de> Deserialize<'de> for Keys {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Keys, D::Error> {
        struct KeysVisitor;
        impl<'de> Visitor<'de> for KeysVisitor {
            type Value = Keys;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a public key such as \"ssh-ed25519 AAAA...\", or a list of them")
            }
            fn visit_str<E: de::Error>(self, text: &str) -> Result<Keys, E> {
                Ok(Keys(vec![text.trim().to_string()]))
            }
            fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<Keys, A::Error> {
                let mut keys = Vec::new();
                while let Some(key) = list.next_element::<String>()? {
                    keys.push(key.trim().to_string());
                }
                Ok(Keys(keys))
            }
        }
        deserializer.deserialize_any(KeysVisitor)
    }
}

impl<'de> Deserialize<'de> for HostKeyPolicy {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<HostKeyPolicy, D::Error> {
        struct PolicyVisitor;
        impl<'de> Visitor<'de> for PolicyVisitor {
            type Value = HostKeyPolicy;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("one of strict, accept-new, {pinned: \"ssh-ed25519 AAAA...\"}")
            }
            fn visit_str<E: de::Error>(self, text: &str) -> Result<HostKeyPolicy, E> {
                match text {
                    "strict" => Ok(HostKeyPolicy::Strict),
                    "accept-new" => Ok(HostKeyPolicy::AcceptNew),
                    other => Err(E::invalid_value(de::Unexpected::Str(other), &self)),
                }
            }
            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<HostKeyPolicy, A::Error> {
                let mut keys = None;
                while let Some(key) = map.next_key::<String>()? {
                    if key != "pinned" {
                        return Err(de::Error::unknown_field(&key, &["pinned"]));
                    }
                    keys = Some(map.next_value::<Keys>()?.0);
                }
                keys.map(HostKeyPolicy::Pinned).ok_or_else(|| de::Error::missing_field("pinned"))
            }
        }
        deserializer.deserialize_any(PolicyVisitor)
    }
}

impl PartialSchema for HostKeyPolicy {
    fn schema() -> RefOr<Schema> {
        let pinned =
            OneOfBuilder::new().item(string_schema()).item(ArrayBuilder::new().items(string_schema()));
        OneOfBuilder::new()
            .item(string_schema().enum_values(Some(["strict", "accept-new"])))
            .item(ObjectBuilder::new().property("pinned", pinned).required("pinned"))
            .default(Some(serde_json::json!("strict")))
            .description(Some(
                "Which SSH host keys are trusted. `strict`: recorded ones. `accept-new`: also the first one.",
            ))
            .into()
    }
}

impl ToSchema for HostKeyPolicy {}

/// How keys in OpenSSH's own format start, and how they continue if they have no passphrase: with the cipher `none` and
/// its length.
const OPENSSH: &[u8] = b"openssh-key-v1\0";
const OPENSSH_PLAIN: &[u8] = b"openssh-key-v1\0\0\0\0\x04none";

/// Whether a private key needs a passphrase.
pub fn is_encrypted_key(key: &str) -> bool {
    let lines = key.lines().map(str::trim);
    if lines.clone().any(is_encryption_header) {
        return true;
    }
    let data = lines.skip_while(|line| *line != "-----BEGIN OPENSSH PRIVATE KEY-----").skip(1);
    let begin: String = data.flat_map(str::chars).take(32).collect();
    STANDARD.decode(begin).is_ok_and(|begin| begin.starts_with(OPENSSH) && !begin.starts_with(OPENSSH_PLAIN))
}

fn is_encryption_header(line: &str) -> bool {
    line.starts_with("-----BEGIN ENCRYPTED ")
        || line == "Encryption: aes256-cbc"
        || (line.starts_with("Proc-Type:") && line.ends_with("ENCRYPTED"))
}
