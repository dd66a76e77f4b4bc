//! Documents with a field `type`, which decides what other fields they have.

use std::borrow::Cow;

use serde::de::{DeserializeOwned, Error as _};
use serde::ser::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::{Map, Value};
use utoipa::openapi::schema::{Discriminator, Object, ObjectBuilder, OneOf, Schema, Type};
use utoipa::openapi::{Ref, RefOr};
use utoipa::{PartialSchema, ToSchema};

use super::read::read_beside;
use super::resource::COMMON;
use crate::FieldError;

const TYPE: &str = "type";

/// A flat JSON object with the field `type`, the fields that belong to this type, and the fields that all types have.
/// In Rust, `Of` is an enum with one struct per type, and `Rest` is a struct.
#[derive(Clone, PartialEq, Debug)]
pub struct Typed<Of, Rest> {
    /// The type with its own fields.
    pub of: Of,
    /// The fields that all types have.
    pub rest: Rest,
}

impl<Of: DeserializeOwned + ToSchema, Rest: DeserializeOwned + ToSchema> Typed<Of, Rest> {
    /// Reads a document strictly.
    ///
    /// # Errors
    /// What is wrong, with a pointer to the field.
    pub fn read(mut fields: Map<String, Value>) -> Result<Self, Vec<FieldError>> {
        let names = properties::<Rest>();
        let rest: Map<String, Value> = names.iter().filter_map(|name| fields.remove_entry(name)).collect();
        let known: Vec<&str> =
            COMMON.into_iter().chain([TYPE]).chain(names.iter().map(String::as_str)).collect();
        let mut errors = Vec::new();
        let rest = read_beside::<Rest>(Value::Object(rest), &known).map_err(|error| errors.push(error)).ok();
        let of = match fields.remove(TYPE) {
            None => Err(vec![FieldError::new("/type", "this field is needed")]),
            Some(Value::String(name)) => {
                remove_empty::<Of>(&name, &mut fields);
                let given: Vec<String> = fields.keys().cloned().collect();
                // Serde expects an enum as an object with one field: the name of the variant.
                let tagged = Map::from_iter([(name.clone(), Value::Object(fields))]);
                read_beside::<Of>(Value::Object(tagged), &known).map_err(|error| {
                    let field_errors = field_errors::<Of>(&name, &given);
                    if field_errors.is_empty() { vec![at_type(error)] } else { field_errors }
                })
            }
            Some(other) => read_beside::<Of>(other, &known).map_err(|error| vec![at_type(error)]),
        };
        let of = of.map_err(|mut found| errors.append(&mut found)).ok();
        match (of, rest) {
            (Some(of), Some(rest)) if errors.is_empty() => Ok(Typed { of, rest }),
            _ => Err(errors),
        }
    }
}

/// Removes known fields that are empty: those that are `null`, and the fields of other types that are `false`, `[]` or
/// `{}`. Generated clients send such fields, for example a pause with `sudo: false`.
fn remove_empty<Of: ToSchema>(name: &str, fields: &mut Map<String, Value>) {
    if !fields.values().any(is_empty) {
        return;
    }
    let types = types::<Of>();
    fields.retain(|field, value| {
        let mut owners = types.iter().filter(|(_, of)| of.properties.contains_key(field));
        let is_own = owners.clone().any(|(owner, _)| owner == name);
        if is_own { !value.is_null() } else { owners.next().is_none() || !is_empty(value) }
    });
}

fn is_empty(value: &Value) -> bool {
    match value {
        Value::Null | Value::Bool(false) => true,
        Value::Array(items) => items.is_empty(),
        Value::Object(entries) => entries.is_empty(),
        _ => false,
    }
}

/// Points an error at the field `type`, if it has no pointer yet.
fn at_type(error: FieldError) -> FieldError {
    if error.pointer.is_empty() { FieldError::new("/type", error.detail) } else { error }
}

/// Returns an error for each missing required field of the type `name`, and for each given field that belongs to another
/// type.
fn field_errors<Of: ToSchema>(name: &str, given: &[String]) -> Vec<FieldError> {
    let types = types::<Of>();
    let Some((_, own)) = types.iter().find(|(of, _)| of == name) else { return Vec::new() };
    let missing = own.required.iter().filter(|field| !given.contains(field));
    let missing =
        missing.map(|field| FieldError::new(format!("/{field}"), format!("`type: {name}` needs this field")));
    let foreign = given.iter().filter(|field| !own.properties.contains_key(*field)).filter_map(|field| {
        let owners = types.iter().filter(|(_, of)| of.properties.contains_key(field));
        let owners: Vec<String> = owners.map(|(of, _)| format!("`type: {of}`")).collect();
        let says = format!("this goes with {}, not with `type: {name}`", owners.join(" and "));
        (!owners.is_empty()).then(|| FieldError::new(format!("/{field}"), says))
    });
    missing.chain(foreign).collect()
}

/// All types, each with its own fields.
fn types<Of: ToSchema>() -> Vec<(String, Object)> {
    let RefOr::T(Schema::OneOf(types)) = Of::schema() else { return Vec::new() };
    let mut named = Vec::new();
    Of::schemas(&mut named);
    types.items.into_iter().filter_map(|variant| name_and_fields(variant, &named)).collect()
}

/// Returns the name and the fields of one variant. References are looked up in `named`.
fn name_and_fields(item: RefOr<Schema>, named: &[(String, RefOr<Schema>)]) -> Option<(String, Object)> {
    let RefOr::T(Schema::Object(variant)) = item else { return None };
    let (name, fields) = variant.properties.into_iter().next()?;
    let fields = match fields {
        RefOr::Ref(Ref { ref_location, .. }) => {
            let struct_name = ref_location.rsplit('/').next()?;
            named.iter().find(|(known, _)| known == struct_name)?.1.clone()
        }
        inline => inline,
    };
    let RefOr::T(Schema::Object(mut fields)) = fields else { return None };
    fields.description = variant.description;
    Some((name, fields))
}

/// The names of a struct's fields.
fn properties<T: ToSchema>() -> Vec<String> {
    match T::schema() {
        RefOr::T(Schema::Object(object)) => object.properties.keys().cloned().collect(),
        _ => Vec::new(),
    }
}

impl<Of: Serialize, Rest: Serialize> Serialize for Typed<Of, Rest> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut all = into_object::<S::Error>(serde_json::to_value(&self.of))?;
        let (name, fields) = all.iter_mut().next().ok_or_else(|| S::Error::custom("there is no type"))?;
        let mut flat = Map::from_iter([(TYPE.to_string(), Value::String(name.clone()))]);
        flat.append(&mut into_object::<S::Error>(Ok(fields.take()))?);
        flat.append(&mut into_object::<S::Error>(serde_json::to_value(&self.rest))?);
        flat.serialize(serializer)
    }
}

fn into_object<E: serde::ser::Error>(value: serde_json::Result<Value>) -> Result<Map<String, Value>, E> {
    match value {
        Ok(Value::Object(fields)) => Ok(fields),
        Ok(_) => Err(E::custom("a type with its fields is written as an object")),
        Err(error) => Err(E::custom(error)),
    }
}

impl<'de, Of: DeserializeOwned + ToSchema, Rest: DeserializeOwned + ToSchema> Deserialize<'de>
    for Typed<Of, Rest>
{
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut fields = Map::<String, Value>::deserialize(deserializer)?;
        fields.retain(|name, _| !COMMON.contains(&name.as_str()));
        Typed::read(fields).map_err(|errors| {
            let messages: Vec<String> =
                errors.iter().map(|error| format!("{}: {}", error.pointer, error.detail)).collect();
            D::Error::custom(messages.join("; "))
        })
    }
}

/// One object schema per type, with all its fields.
impl<Of: ToSchema, Rest: ToSchema> PartialSchema for Typed<Of, Rest> {
    fn schema() -> RefOr<Schema> {
        let RefOr::T(Schema::Object(rest)) = Rest::schema() else { unreachable!("a struct") };
        let mut one_of = OneOf::new();
        for (name, mut object) in types::<Of>() {
            let tag = ObjectBuilder::new().schema_type(Type::String).enum_values(Some([name]));
            object.properties.insert(TYPE.to_string(), tag.description(object.description.clone()).into());
            object.properties.extend(rest.properties.clone());
            object.required.push(TYPE.to_string());
            object.required.extend(rest.required.clone());
            one_of.items.push(RefOr::T(Schema::Object(object)));
        }
        one_of.description.clone_from(&rest.description);
        one_of.discriminator = Some(Discriminator::new(TYPE));
        RefOr::T(Schema::OneOf(one_of))
    }
}

impl<Of: ToSchema, Rest: ToSchema> ToSchema for Typed<Of, Rest> {
    fn name() -> Cow<'static, str> {
        Rest::name()
    }

    fn schemas(schemas: &mut Vec<(String, RefOr<Schema>)>) {
        let mut inner = Vec::new();
        Of::schemas(&mut inner);
        Rest::schemas(&mut inner);
        schemas.append(&mut inner);
    }
}
