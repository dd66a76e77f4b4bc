//! Encrypts the passwords and keys of an object before it is submitted to the log.

use rscaler_model::secrets::Keyring;
use rscaler_model::{Kind, Name, Object, Spec};

use rscaler_types::Credential;
use rscaler_types::Problem;

/// Encrypts the credentials of one object.
pub(super) struct Sealer<'a> {
    keyring: &'a Keyring,
    kind: Kind,
    name: &'a Name,
    present: Vec<(&'static str, &'a rscaler_model::Credential)>,
    /// Whether a credential of the present object was kept.
    pub(super) keeps: bool,
    /// Warnings about credentials that are empty.
    pub(super) warnings: Vec<String>,
}

impl<'a> Sealer<'a> {
    /// Prepares to replace `existing`.
    pub(super) fn new(
        keyring: &'a Keyring,
        kind: Kind,
        name: &'a Name,
        existing: Option<&'a Object>,
    ) -> Sealer<'a> {
        let present = existing.map_or_else(Vec::new, |object| object.spec.credentials());
        Sealer { keyring, kind, name, present, keeps: false, warnings: Vec::new() }
    }

    /// Returns the value to store for the credential in `field`.
    pub(super) fn seal(
        &mut self,
        field: &'static str,
        given: Option<Credential>,
    ) -> Result<Option<rscaler_model::Credential>, Problem> {
        let Some(given) = given else { return Ok(None) };
        let present = self.present.iter().find(|(at, _)| *at == field).map(|(_, credential)| *credential);
        let text = match given {
            Credential::Secret(name) => return Ok(Some(rscaler_model::Credential::Secret(name))),
            Credential::Set => {
                self.keeps = true;
                return present.cloned().map(Some).ok_or_else(|| {
                    let detail =
                        "no value is stored here yet, so there is none to keep: give the value itself or `{secret: NAME}`";
                    Problem::field(format!("/{field}"), detail)
                });
            }
            Credential::Text(text) => text,
        };
        if let Some(detail) = why_invalid(self.kind, field, &text) {
            return Err(Problem::field(format!("/{field}"), detail));
        }
        if text.trim().is_empty() {
            self.warnings.push(format!(
                "{} `{}`: `{field}` is empty; leave it out if there is none",
                self.kind, self.name
            ));
        }
        let path = Spec::credential_path(self.kind, self.name, field);
        // If the text is unchanged, keep the stored ciphertext. Encrypting it again would look like a change.
        if let Some(rscaler_model::Credential::Sealed(sealed)) = present
            && self.keyring.open(&path, sealed).is_ok_and(|open| *open == *text.as_bytes())
        {
            self.keeps = true;
            return Ok(present.cloned());
        }
        let sealed = self.keyring.seal(&path, text.as_bytes()).map_err(|error| Problem::internal(&error))?;
        Ok(Some(rscaler_model::Credential::Sealed(sealed)))
    }
}

/// Why a text cannot be valid for its field. The message never quotes the text, except if it is the path of a file.
fn why_invalid(kind: Kind, field: &str, text: &str) -> Option<String> {
    let text = rscaler_util::text::decode_lossy(text.as_bytes());
    let text = text.trim();
    if kind != Kind::SshProfile
        || field != "key"
        || text.lines().map(str::trim).any(begins_private_key)
        || text.starts_with("PuTTY-User-Key-File-")
    {
        return None;
    }
    let is_path = text.starts_with(['/', '~', '.']) && !text.contains(char::is_whitespace);
    Some(if text.is_empty() {
        "this is empty: leave the field out if there is none".to_string()
    } else if is_path {
        format!(
            "this is the path of a file, but the file's content is needed: put the content into a secret (`rscaler secret set NAME < {text}`), and \
             write {{secret: NAME}} here"
        )
    } else if text.starts_with("ssh-") || text.starts_with("ecdsa-") {
        "this is a public key: give the private key, which is the file without `.pub`".to_string()
    } else if text.starts_with("-----BEGIN ") && text.contains(" PRIVATE KEY-----") {
        "this key has lost its line breaks: put its file into a secret (`rscaler secret set NAME < FILE`), and write {secret: NAME} here"
            .to_string()
    } else {
        "this is not a private key: its first line must be like `-----BEGIN OPENSSH PRIVATE KEY-----`"
            .to_string()
    })
}

fn begins_private_key(line: &str) -> bool {
    line.starts_with("-----BEGIN ") && line.ends_with(" PRIVATE KEY-----")
}

/// The fields whose credentials differ although both versions look the same to clients.
pub(super) fn hidden_changes(before: &Spec, after: &Spec) -> Vec<&'static str> {
    let before = before.credentials();
    let changed = after.credentials().into_iter().filter(|(field, after)| {
        before.iter().any(|(at, before)| {
            at == field && before != after && Credential::from(*before) == Credential::from(*after)
        })
    });
    changed.map(|(field, _)| field).collect()
}
