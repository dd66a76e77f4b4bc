//! Decodes bincode with [`crate::tagged`] fields. bincode's own deserializer can't look ahead for a tag, so this
//! one walks through the structure, and leaves the numbers to bincode.

use bincode::{Error, Options};
use serde::de::{
    DeserializeOwned, DeserializeSeed, EnumAccess, Error as _, IntoDeserializer, MapAccess, SeqAccess,
    VariantAccess, Visitor,
};
use serde::{Deserializer, forward_to_deserialize_any};

use crate::tagged::{MARKER, is_tag};

type Result<T> = std::result::Result<T, Error>;
type Names = &'static [&'static str];

pub(crate) struct Decoder<'de> {
    /// The bytes that are not read yet.
    pub(crate) rest: &'de [u8],
}

impl<'de> Decoder<'de> {
    fn scalar<T: DeserializeOwned>(&mut self) -> Result<T> {
        let start = Decoder { rest: self.rest };
        bincode::DefaultOptions::new().deserialize_from(&mut self.rest).map_err(|error| start.explain(error))
    }

    /// If decoding has stopped at a tag, replaces `error` by one that names the unknown field. bincode would only report a number that
    /// does not decode.
    #[cold]
    fn explain(mut self, error: Error) -> Error {
        match self.tag() {
            Some(tag) => {
                Error::custom(format!("it has the field `{tag:.100}` of a newer rscaler: upgrade this peer"))
            }
            None => error,
        }
    }

    /// Reads one byte. This is called very often, because proposals are sent as sequences of bytes.
    #[inline]
    fn byte(&mut self) -> Result<u8> {
        let [byte, rest @ ..] = self.rest else { return Err(cut_short()) };
        self.rest = rest;
        Ok(*byte)
    }

    fn length(&mut self) -> Result<usize> {
        self.scalar()
    }

    fn bytes(&mut self) -> Result<&'de [u8]> {
        let length = self.length()?;
        self.rest.split_off(..length).ok_or_else(cut_short)
    }

    fn text(&mut self) -> Result<&'de str> {
        str::from_utf8(self.bytes()?).map_err(Error::custom)
    }

    /// Reads a marker with its tag. A tag is so short that its length takes one byte.
    fn tag(&mut self) -> Option<&'de str> {
        let [MARKER, length, rest @ ..] = self.rest else { return None };
        let (tag, rest) = rest.split_at_checked(usize::from(*length))?;
        self.rest = rest;
        str::from_utf8(tag).ok().filter(|tag| is_tag(tag))
    }

    /// Skips this tag if it comes next.
    fn skip_tag(&mut self, tag: &str) -> bool {
        let mut ahead = Decoder { rest: self.rest };
        let is_next = ahead.tag() == Some(tag);
        if is_next {
            *self = ahead;
        }
        is_next
    }
}

#[cold]
fn cut_short() -> Error {
    Error::custom("it is cut short")
}

/// Methods of the deserializer that read one value and give it to the visitor.
macro_rules! leaves {
    ($($method:ident: $visit:ident($read:ident),)+) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
            visitor.$visit(self.$read()?)
        }
    )+};
}

impl<'de> Deserializer<'de> for &mut Decoder<'de> {
    type Error = Error;

    leaves! {
        deserialize_bool: visit_bool(scalar),
        deserialize_u8: visit_u8(byte),
        deserialize_u16: visit_u16(scalar),
        deserialize_u32: visit_u32(scalar),
        deserialize_u64: visit_u64(scalar),
        deserialize_u128: visit_u128(scalar),
        deserialize_i8: visit_i8(scalar),
        deserialize_i16: visit_i16(scalar),
        deserialize_i32: visit_i32(scalar),
        deserialize_i64: visit_i64(scalar),
        deserialize_i128: visit_i128(scalar),
        deserialize_f32: visit_f32(scalar),
        deserialize_f64: visit_f64(scalar),
        deserialize_char: visit_char(scalar),
        deserialize_str: visit_borrowed_str(text),
        deserialize_string: visit_borrowed_str(text),
        deserialize_bytes: visit_borrowed_bytes(bytes),
        deserialize_byte_buf: visit_borrowed_bytes(bytes),
    }

    forward_to_deserialize_any!(identifier ignored_any);

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value> {
        Err(bincode::ErrorKind::DeserializeAnyNotSupported.into())
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, name: &'static str, visitor: V) -> Result<V::Value> {
        if is_tag(name) && !self.skip_tag(name) {
            return visitor.visit_none();
        }
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        if self.scalar()? { visitor.visit_some(self) } else { visitor.visit_none() }
    }

    fn deserialize_unit<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        visitor.visit_unit()
    }

    fn deserialize_unit_struct<V: Visitor<'de>>(self, _: &str, visitor: V) -> Result<V::Value> {
        visitor.visit_unit()
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        visitor.visit_seq(Elements { left: self.length()?, decoder: self })
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        visitor.visit_map(Elements { left: self.length()?, decoder: self })
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, length: usize, visitor: V) -> Result<V::Value> {
        visitor.visit_seq(Elements { left: length, decoder: self })
    }

    fn deserialize_tuple_struct<V: Visitor<'de>>(
        self,
        _: &str,
        length: usize,
        visitor: V,
    ) -> Result<V::Value> {
        self.deserialize_tuple(length, visitor)
    }

    fn deserialize_struct<V: Visitor<'de>>(self, _: &str, fields: Names, visitor: V) -> Result<V::Value> {
        self.deserialize_tuple(fields.len(), visitor)
    }

    fn deserialize_enum<V: Visitor<'de>>(self, _: &str, _: Names, visitor: V) -> Result<V::Value> {
        visitor.visit_enum(self)
    }

    fn is_human_readable(&self) -> bool {
        false
    }
}

struct Elements<'a, 'de> {
    decoder: &'a mut Decoder<'de>,
    left: usize,
}

impl<'de> SeqAccess<'de> for Elements<'_, 'de> {
    type Error = Error;

    fn next_element_seed<T: DeserializeSeed<'de>>(&mut self, seed: T) -> Result<Option<T::Value>> {
        if self.left == 0 {
            return Ok(None);
        }
        self.left -= 1;
        seed.deserialize(&mut *self.decoder).map(Some)
    }

    fn size_hint(&self) -> Option<usize> {
        Some(self.left)
    }
}

impl<'de> MapAccess<'de> for Elements<'_, 'de> {
    type Error = Error;

    fn next_key_seed<K: DeserializeSeed<'de>>(&mut self, seed: K) -> Result<Option<K::Value>> {
        self.next_element_seed(seed)
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value> {
        seed.deserialize(&mut *self.decoder)
    }
}

impl<'de> EnumAccess<'de> for &mut Decoder<'de> {
    type Error = Error;
    type Variant = Self;

    fn variant_seed<V: DeserializeSeed<'de>>(self, seed: V) -> Result<(V::Value, Self)> {
        let index: u32 = self.scalar()?;
        seed.deserialize(index.into_deserializer()).map(|variant| (variant, self))
    }
}

impl<'de> VariantAccess<'de> for &mut Decoder<'de> {
    type Error = Error;

    fn unit_variant(self) -> Result<()> {
        Ok(())
    }

    fn newtype_variant_seed<T: DeserializeSeed<'de>>(self, seed: T) -> Result<T::Value> {
        seed.deserialize(self)
    }

    fn tuple_variant<V: Visitor<'de>>(self, length: usize, visitor: V) -> Result<V::Value> {
        self.deserialize_tuple(length, visitor)
    }

    fn struct_variant<V: Visitor<'de>>(self, fields: Names, visitor: V) -> Result<V::Value> {
        self.deserialize_tuple(fields.len(), visitor)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::net::IpAddr;
    use std::time::Duration;

    use bincode::Options;
    use proptest::prelude::*;

    use crate::{decode_plain, encode_plain};

    type Scalars = (bool, u8, u16, u128, i8, i64, char, ());
    type Mixed = (Scalars, Option<IpAddr>, Result<Duration, String>, BTreeMap<u32, [u8; 2]>, Vec<i32>);

    proptest! {
        #[test]
        fn it_accepts_and_refuses_what_bincode_does(value: Mixed, at: prop::sample::Index, byte: u8) {
            let whole = encode_plain(&value);
            let at = at.index(whole.len());
            let mut changed = whole.clone();
            changed[at] = byte;
            for bytes in [&whole[..], &whole[..at], &changed] {
                let expected = bincode::DefaultOptions::new().deserialize::<Mixed>(bytes).ok();
                prop_assert_eq!(decode_plain::<Mixed>(bytes).ok(), expected);
            }
        }
    }
}
