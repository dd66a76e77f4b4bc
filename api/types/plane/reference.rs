use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{Kind, Name};

/// An object that uses another object.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Reference {
    /// Its kind, such as `trigger`.
    pub kind: String,
    /// Its name.
    #[schema(value_type = String)]
    pub name: Name,
}

impl Reference {
    /// Names an object.
    pub fn new(kind: Kind, name: Name) -> Reference {
        Reference { kind: kind.to_string(), name }
    }
}
