//! Documents that have got further fields. Programs build the released structs field by field, so those can't hold them.

use std::borrow::Cow;

use serde::de::{DeserializeOwned, Error as _};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::{Map, Value};
use utoipa::openapi::RefOr;
use utoipa::openapi::schema::Schema;
use utoipa::{PartialSchema, ToSchema};

use super::read::read;
use super::resource::objects;
use super::typed::properties;
use crate::{Document, FieldError};

/// A flat JSON object with the fields of both parts. Its schema has the name of `Base`.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub struct Extended<Base, Later> {
    /// The fields that were released.
    pub base: Base,
    /// Those that came later.
    pub later: Later,
}

/// The later fields of a document.
pub trait LaterFields: Serialize + DeserializeOwned + ToSchema {
    /// Fields of the released part that these make optional.
    const REPLACED: &'static [&'static str] = &[];

    /// Whether a document with this value in its field `type` has the later field.
    fn belongs(_field: &str, _type_name: &str) -> bool {
        true
    }
}

impl<Base, Later: LaterFields> Extended<Base, Later> {
    /// Joins the two parts.
    pub fn new(base: Base, later: Later) -> Self {
        Extended { base, later }
    }

    fn take_later(fields: &mut Map<String, Value>) -> Value {
        let type_name = fields.get("type").and_then(Value::as_str).unwrap_or_default().to_string();
        let names = properties::<Later>().into_iter().filter(|name| Later::belongs(name, &type_name));
        Value::Object(
            names.filter_map(|name| fields.remove_entry(&name)).filter(|(_, it)| !it.is_null()).collect(),
        )
    }

    /// Reads both parts strictly.
    pub(crate) fn read_parts(mut fields: Map<String, Value>) -> Result<Self, Vec<FieldError>>
    where
        Base: Document,
    {
        let later = read(Self::take_later(&mut fields));
        match (Base::read(fields), later) {
            (Ok(base), Ok(later)) => Ok(Extended { base, later }),
            (base, later) => Err(base.err().into_iter().flatten().chain(later.err()).collect()),
        }
    }
}

impl<Base: Serialize, Later: Serialize> Serialize for Extended<Base, Later> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        #[derive(Serialize)]
        struct Flat<'a, Base, Later> {
            #[serde(flatten)]
            base: &'a Base,
            #[serde(flatten)]
            later: &'a Later,
        }
        Flat { base: &self.base, later: &self.later }.serialize(serializer)
    }
}

impl<'de, Base: DeserializeOwned, Later: LaterFields> Deserialize<'de> for Extended<Base, Later> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut fields = Map::<String, Value>::deserialize(deserializer)?;
        let later = serde_json::from_value(Self::take_later(&mut fields)).map_err(D::Error::custom)?;
        Ok(Extended { base: serde_json::from_value(Value::Object(fields)).map_err(D::Error::custom)?, later })
    }
}

impl<Base: ToSchema, Later: LaterFields> PartialSchema for Extended<Base, Later> {
    fn schema() -> RefOr<Schema> {
        let RefOr::T(Schema::Object(later)) = Later::schema() else { unreachable!("a struct") };
        let mut schema = Base::schema();
        for object in objects(&mut schema) {
            let of_type = serde_json::json!(object.properties.get("type"));
            let type_name = of_type["enum"][0].as_str().unwrap_or_default();
            let own = later.properties.iter().filter(|(name, _)| Later::belongs(name, type_name));
            object.properties.extend(own.map(|(name, field)| (name.clone(), field.clone())));
            object.required.retain(|name| !Later::REPLACED.contains(&name.as_str()));
        }
        schema
    }
}

impl<Base: ToSchema, Later: LaterFields> ToSchema for Extended<Base, Later> {
    fn name() -> Cow<'static, str> {
        Base::name()
    }

    fn schemas(schemas: &mut Vec<(String, RefOr<Schema>)>) {
        Base::schemas(schemas);
        Later::schemas(schemas);
    }
}
