//! Tagged fields: those that a stored struct has got after its first release. `#[stored]` generates the calls.
//!
//! bincode stores fields by their position, and has no room for another one. But it reserves the byte 255: no
//! integer, length, option or variant begins with it. So tagged fields can stand before the positional ones:
//!
//! ```text
//! (255 | tag as a string | value)* | positional fields
//! ```
//!
//! A field that has its default is left out. So a value without new fields has the bytes, the size and the
//! hash that older peers compute for it. A tag such as `+Machine.facts` also names the struct, because a
//! struct and its first field begin at the same byte.

use std::fmt;
use std::marker::PhantomData;

use serde::de::Visitor;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// The byte before each tag.
pub(crate) const MARKER: u8 = 255;

/// Whether the name of a newtype is a field's tag. serde has no way to ask whether a value is present, so a tagged field asks the decoder
/// for a newtype whose name is the tag. No Rust type has such a name.
#[inline]
pub(crate) fn is_tag(name: &str) -> bool {
    matches!(name.as_bytes(), [b'+', ..])
}

/// Whether a field has its default value, and so is left out of the encoding.
pub fn is_unset<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// Writes a field that is set.
///
/// # Errors
/// Those of the serializer.
pub fn serialize<T: Serialize, S: Serializer>(
    tag: &str,
    value: &T,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    // Formats such as JSON need no tag, because they already name each field.
    if serializer.is_human_readable() {
        return value.serialize(serializer);
    }
    (MARKER, tag, value).serialize(serializer)
}

/// Reads the field if its tag comes next. Otherwise returns its default.
///
/// # Errors
/// Those of the deserializer.
pub fn deserialize<'de, T, D>(tag: &'static str, deserializer: D) -> Result<T, D::Error>
where
    T: Deserialize<'de> + Default,
    D: Deserializer<'de>,
{
    deserializer.deserialize_newtype_struct(tag, FieldVisitor(PhantomData))
}

struct FieldVisitor<T>(PhantomData<T>);

impl<'de, T: Deserialize<'de> + Default> Visitor<'de> for FieldVisitor<T> {
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a tagged field")
    }

    fn visit_none<E>(self) -> Result<T, E> {
        Ok(T::default())
    }

    fn visit_newtype_struct<D: Deserializer<'de>>(self, deserializer: D) -> Result<T, D::Error> {
        T::deserialize(deserializer)
    }
}
