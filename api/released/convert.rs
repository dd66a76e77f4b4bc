//! Converts between a copy and today's type. Both read the JSON that the release has written, so that is the bridge.

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use utoipa::PartialSchema;
use utoipa::openapi::{RefOr, Schema};

pub(crate) fn to_current<T: DeserializeOwned>(copy: &impl Serialize) -> T {
    T::deserialize(json!(copy)).expect("today's types read all that a release has written")
}

/// Leaves out the fields that the copy does not have.
pub(crate) fn from_current<T: DeserializeOwned + PartialSchema>(current: &impl Serialize) -> T {
    let mut value = json!(current);
    if let (Value::Object(fields), RefOr::T(Schema::Object(known))) = (&mut value, T::schema()) {
        fields.retain(|name, _| known.properties.contains_key(name));
    }
    T::deserialize(value).expect("the API only adds fields")
}
