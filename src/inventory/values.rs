//! Finds the values of objects: text in the document itself, secrets and files.

use std::sync::Arc;

use rscaler_handle::Handle;
use rscaler_model::secrets::Keyring;
use rscaler_model::{Argument, Credential, Kind, Name, Parameter, RunId, Sealed, Secret, Spec, Value};
use rscaler_state::State;
use rscaler_util::text::{EncodingError, decode, decode_lossy};

/// Stands for "no run". No real run has this id, because runs are numbered from 1.
const NO_RUN: RunId = RunId(0);

/// Why a value can't be read. The text never contains a part of a secret.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ValueError {
    /// There is no such secret.
    #[error("there is no secret `{0}`")]
    NoSecret(Name),
    /// There is no such file.
    #[error("there is no file `{0}`")]
    NoFile(Name),
    /// This peer can't decrypt the secret.
    #[error("secret `{name}` can't be opened: {detail}")]
    Sealed {
        /// The name of the secret.
        name: Name,
        /// Why the secret can't be decrypted.
        detail: String,
    },
    /// This peer can't decrypt a credential that is stored in its own object.
    #[error("`{path}` can't be opened: {detail}")]
    SealedHere {
        /// The path of the object and its field.
        path: String,
        /// Why the credential can't be decrypted.
        detail: String,
    },
    /// The value must be text, but is in an unsupported encoding.
    #[error("{0}: {1}")]
    NotText(String, EncodingError),
}

/// A value that was found while the state was locked. It is decrypted later.
pub(super) enum Found {
    /// The text itself.
    Inline(String),
    /// A secret with its encrypted value.
    Sealed(Name, Sealed),
    /// An encrypted credential of the object itself, with the path for which it was sealed.
    SealedHere(String, Sealed),
    /// A file with its latest content.
    File(Name, Arc<[u8]>),
}

/// Finds a value. This must be fast, because the state is locked.
pub(super) fn find(state: &State, value: &Value) -> Result<Found, ValueError> {
    match value {
        Value::Inline(text) => Ok(Found::Inline(text.clone())),
        Value::Secret(name) => match state.spec(Kind::Secret, name) {
            Some(Spec::Secret(secret)) => Ok(Found::Sealed(name.clone(), secret.sealed.clone())),
            _ => Err(ValueError::NoSecret(name.clone())),
        },
        Value::File(name) => match state.spec(Kind::File, name) {
            Some(Spec::File(file)) => Ok(Found::File(name.clone(), Arc::clone(&file.content))),
            _ => Err(ValueError::NoFile(name.clone())),
        },
    }
}

/// Finds a value as the steps of a run get it. A release may have pinned its files.
fn find_in(state: &State, run: RunId, value: &Value) -> Result<Found, ValueError> {
    let Value::File(name) = value else { return find(state, value) };
    let file = state.file_for(run, name).ok_or_else(|| ValueError::NoFile(name.clone()))?;
    Ok(Found::File(name.clone(), Arc::clone(&file.content)))
}

/// Finds a credential, which may be sealed for `path` ([`Spec::credential_path`]).
pub(super) fn find_credential(
    state: &State,
    path: String,
    credential: &Credential,
) -> Result<Found, ValueError> {
    match credential {
        Credential::Secret(name) => find(state, &Value::Secret(name.clone())),
        Credential::Sealed(sealed) => Ok(Found::SealedHere(path, sealed.clone())),
    }
}

/// The versions of the objects that a value comes from: (uid, version). If they are equal, the value is the same.
pub(super) fn origin<'a>(
    state: &State,
    objects: impl IntoIterator<Item = (Kind, &'a Name)>,
) -> Vec<(u64, u64)> {
    let found = objects.into_iter().map(|(kind, name)| state.object(kind, name));
    found
        .map(|object| object.map_or((u64::MAX, u64::MAX), |object| (object.meta.uid, object.meta.version)))
        .collect()
}

/// The object that a credential refers to.
pub(super) fn referred(credential: &Credential) -> Option<(Kind, &Name)> {
    match credential {
        Credential::Secret(name) => Some((Kind::Secret, name)),
        Credential::Sealed(_) => None,
    }
}

impl Found {
    pub(super) fn bytes(self, keyring: &Keyring) -> Result<Vec<u8>, ValueError> {
        match self {
            Found::Inline(text) => Ok(text.into_bytes()),
            Found::File(_, content) => Ok(content.to_vec()),
            Found::Sealed(name, sealed) => match keyring.open(&Secret::path(&name), &sealed) {
                Ok(plain) => Ok(plain.to_vec()),
                Err(error) => Err(ValueError::Sealed { name, detail: error.to_string() }),
            },
            Found::SealedHere(path, sealed) => match keyring.open(&path, &sealed) {
                Ok(plain) => Ok(plain.to_vec()),
                Err(error) => Err(ValueError::SealedHere { path, detail: error.to_string() }),
            },
        }
    }

    /// Decodes the value. Files and secrets are stored as bytes, and even an inline text may begin with a byte order mark.
    pub(super) fn text(self, keyring: &Keyring) -> Result<String, ValueError> {
        let what = match &self {
            Found::Inline(text) => return Ok(decode_lossy(text.as_bytes()).into_owned()),
            Found::SealedHere(path, _) => format!("`{path}`"),
            Found::Sealed(name, _) => format!("the secret `{name}`"),
            Found::File(name, _) => format!("the file `{name}`"),
        };
        let bytes = self.bytes(keyring)?;
        decode(&bytes).map(String::from).map_err(|error| ValueError::NotText(what, error))
    }
}

/// The current bytes of a value. If it is a secret, `hide` is called with the bytes: the caller must mask them in everything
/// that is shown.
///
/// # Errors
/// [`ValueError`].
pub fn bytes(handle: &Handle, value: &Value, hide: impl FnOnce(&[u8])) -> Result<Vec<u8>, ValueError> {
    bytes_in(handle, NO_RUN, value, hide)
}

/// Returns the bytes of a value as the steps of `run` get them. A release may have pinned its files to certain versions.
///
/// # Errors
/// [`ValueError`].
pub fn bytes_in(
    handle: &Handle,
    run: RunId,
    value: &Value,
    hide: impl FnOnce(&[u8]),
) -> Result<Vec<u8>, ValueError> {
    let bytes = handle.read(|state| find_in(state, run, value))?.bytes(&handle.keyring())?;
    if let Value::Secret(_) = value {
        hide(&bytes);
    }
    Ok(bytes)
}

/// The text of a credential in `field` of an object.
///
/// # Errors
/// [`ValueError`].
pub fn credential(
    handle: &Handle,
    kind: Kind,
    name: &Name,
    field: &str,
    credential: &Credential,
) -> Result<String, ValueError> {
    let path = Spec::credential_path(kind, name, field);
    handle.read(|state| find_credential(state, path, credential))?.text(&handle.keyring())
}

/// The text that a step gives for the parameter `name`. `hide` is called as in [`bytes()`].
///
/// # Errors
/// [`ValueError`].
pub fn argument(
    handle: &Handle,
    name: &str,
    argument: &Argument,
    hide: impl FnOnce(&[u8]),
) -> Result<String, ValueError> {
    let path = Parameter::sealed_path(name);
    match argument {
        Argument::Text(text) => Ok(text.clone()),
        Argument::Hidden(credential) => {
            let text =
                handle.read(|state| find_credential(state, path, credential))?.text(&handle.keyring())?;
            hide(text.as_bytes());
            Ok(text)
        }
        Argument::Erased => Err(ValueError::SealedHere { path, detail: "its run has ended".to_string() }),
    }
}

/// The current text of a value. `hide` is called as in [`bytes()`].
///
/// # Errors
/// [`ValueError`].
pub fn text(handle: &Handle, value: &Value, hide: impl FnOnce(&[u8])) -> Result<String, ValueError> {
    text_in(handle, NO_RUN, value, hide)
}

/// Returns the text of a value as the steps of `run` get it. A release may have pinned its files to certain versions.
///
/// # Errors
/// [`ValueError`].
pub fn text_in(
    handle: &Handle,
    run: RunId,
    value: &Value,
    hide: impl FnOnce(&[u8]),
) -> Result<String, ValueError> {
    let text = handle.read(|state| find_in(state, run, value))?.text(&handle.keyring())?;
    if let Value::Secret(_) = value {
        hide(text.as_bytes());
    }
    Ok(text)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_stored_value_is_decoded_only_when_it_is_used_as_text() {
        let keyring = Keyring::generate().unwrap();
        let name = Name::new("deploy").unwrap();
        let file = |bytes: &[u8]| Found::File(name.clone(), bytes.into());
        let marked = "\u{feff}uptime";
        let utf16: Vec<u8> = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
        let secret =
            Found::Sealed(name.clone(), keyring.seal(&Secret::path(&name), marked.as_bytes()).unwrap());
        for value in [Found::Inline(marked.to_string()), file(marked.as_bytes()), file(&utf16), secret] {
            assert_eq!(value.text(&keyring).unwrap(), "uptime");
        }
        assert_eq!(file(&utf16).bytes(&keyring).unwrap(), utf16);
        assert_eq!(
            file(b"uptime\n# a\xf1o").text(&keyring).unwrap_err().to_string(),
            "the file `deploy`: line 2 is in another encoding: save the file as UTF-8"
        );
    }
}
