use std::fmt;

use rscaler_model::Kind;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{Document, FieldError, Fields};

/// A secret value, such as a password or key. It is stored encrypted, and the API never returns it.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Secret {
    /// The value as text. Nobody can read it back; leave it out to keep the present one. For binary values use `value_base64`.
    #[schema(write_only)]
    pub value: Option<String>,
    /// The value in base64, if it is not text.
    #[schema(write_only)]
    pub value_base64: Option<String>,
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Secret(***)")
    }
}

impl Document for Secret {
    const KIND: Kind = Kind::Secret;
    type Content = rscaler_model::Secret;

    fn convert(self) -> Result<Fields, Vec<FieldError>> {
        Ok(Fields::Secret(self))
    }

    fn show(_: &rscaler_model::Secret) -> Self {
        Secret::default()
    }
}

/// The public half of an SSH key.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct PublicKey {
    /// A line for `~/.ssh/authorized_keys`.
    pub public_key: String,
}
