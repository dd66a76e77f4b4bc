use serde::{Deserialize, Serialize};

use super::{Name, Sealed, stored};

/// Text in a document, or a reference to a secret or a file: `"..."`, `{secret: NAME}` or `{file: NAME}`. References are
/// resolved when the value is used, so a changed secret takes effect at once.
///
/// Everybody who may read the object can read the text. Use [`Credential`] for passwords and keys.
#[stored(variants = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Value {
    /// Text in the document.
    Inline(String),
    /// The value of a secret.
    Secret(Name),
    /// The present content of a file.
    File(Name),
}

/// A password or key in an object. Unlike a [`Value`], it never contains plain text: what a user typed is sealed before it
/// is proposed. It can't be in a file either, because every user may read files.
///
/// To add a credential to an object, add a field of this type, and list it in [`super::ObjectContent::credentials`].
#[stored(variants = 2)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Credential {
    /// The value of a secret.
    Secret(Name),
    /// A value in the object, sealed for [`super::Spec::credential_path`].
    Sealed(Sealed),
}
