//! Deserializes any JSON or YAML value, and refuses objects that have the same field twice.

use std::fmt;

use serde::de::{Deserialize, DeserializeSeed, Deserializer, Error, MapAccess, SeqAccess, Visitor};
use serde_json::{Map, Value};

/// Like [`Value`], which would silently use the last of two fields with the same name.
pub struct UniqueFields(pub Value);

impl<'de> Deserialize<'de> for UniqueFields {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(AnyValue).map(UniqueFields)
    }
}

struct AnyValue;

impl<'de> Visitor<'de> for AnyValue {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("any value")
    }

    fn visit_bool<E>(self, value: bool) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_i64<E>(self, value: i64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_u64<E>(self, value: u64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_f64<E>(self, value: f64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_str<E>(self, value: &str) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_string<E>(self, value: String) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_unit<E>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_none<E>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_some<D: Deserializer<'de>>(self, deserializer: D) -> Result<Value, D::Error> {
        deserializer.deserialize_any(self)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Value, A::Error> {
        let mut array = Vec::new();
        while let Some(UniqueFields(item)) = items.next_element()? {
            array.push(item);
        }
        Ok(array.into())
    }

    fn visit_map<A: MapAccess<'de>>(self, mut fields: A) -> Result<Value, A::Error> {
        let mut object = Map::new();
        while let Some(field) = fields.next_key_seed(NewField(&object))? {
            let UniqueFields(value) = fields.next_value()?;
            object.insert(field, value);
        }
        Ok(object.into())
    }
}

/// Deserializes a field name that the object does not have yet. A duplicate must fail here, at the name, so that the
/// error message has the line number of the duplicate.
struct NewField<'a>(&'a Map<String, Value>);

impl<'de> DeserializeSeed<'de> for NewField<'_> {
    type Value = String;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<String, D::Error> {
        deserializer.deserialize_str(self)
    }
}

impl Visitor<'_> for NewField<'_> {
    type Value = String;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the name of a field")
    }

    fn visit_str<E: Error>(self, name: &str) -> Result<String, E> {
        if self.0.contains_key(name) {
            return Err(E::custom(format_args!("`{name}` is given twice")));
        }
        Ok(name.to_string())
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_field_given_twice_is_refused_by_name_and_line() {
        let yaml = "name: busy\nwhen:\n  - threshold: 4\n    op: '>'\n    threshold: 400\n";
        let error = serde_norway::from_str::<UniqueFields>(yaml).err().unwrap().to_string();
        assert!(error.contains("when[0]: `threshold` is given twice at line 5"), "{error}");
        let error =
            serde_json::from_str::<UniqueFields>(r#"{"a": {"b": 1, "b": 2}}"#).err().unwrap().to_string();
        assert!(error.contains("`b` is given twice at line 1"), "{error}");
    }

    #[test]
    fn all_other_values_are_read_as_json_values() {
        let text = r#"{"a": [null, true, -1, 18446744073709551615, 0.1, "x\n", {}], "b": {"a": []}}"#;
        let expected: Value = serde_json::from_str(text).unwrap();
        assert_eq!(serde_json::from_str::<UniqueFields>(text).unwrap().0, expected);
        assert_eq!(serde_norway::from_str::<UniqueFields>(text).unwrap().0, expected);
        let text = "1: one\ntrue: ~\nanchor: &a [.5, 0x10]\nagain: *a\nempty:\n";
        let expected: Value = serde_norway::from_str(text).unwrap();
        assert_eq!(serde_norway::from_str::<UniqueFields>(text).unwrap().0, expected);
    }
}
