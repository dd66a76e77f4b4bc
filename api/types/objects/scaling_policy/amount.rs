use std::fmt;

use serde::de::{self, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use utoipa::openapi::RefOr;
use utoipa::openapi::schema::{ObjectBuilder, OneOfBuilder, Schema, Type};
use utoipa::{PartialSchema, ToSchema};

/// A number of hosts, or a share of the present ones such as `50%`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Amount {
    /// A fixed number of hosts, written as a number such as `2`.
    Nodes(u32),
    /// A percentage of the current hosts, written as a string such as `"50%"`.
    Percent(u32),
}

impl Serialize for Amount {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Amount::Nodes(nodes) => serializer.serialize_u32(*nodes),
            Amount::Percent(share) => serializer.collect_str(&format_args!("{share}%")),
        }
    }
}

impl<'de> Deserialize<'de> for Amount {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Amount, D::Error> {
        struct AmountVisitor;
        impl Visitor<'_> for AmountVisitor {
            type Value = Amount;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a number of hosts such as 2, or a share such as \"50%\"")
            }
            fn visit_u64<E: de::Error>(self, nodes: u64) -> Result<Amount, E> {
                let number = u32::try_from(nodes).map(Amount::Nodes);
                number.map_err(|_| E::invalid_value(de::Unexpected::Unsigned(nodes), &self))
            }
            fn visit_i64<E: de::Error>(self, nodes: i64) -> Result<Amount, E> {
                let number = u32::try_from(nodes).map(Amount::Nodes);
                number.map_err(|_| E::invalid_value(de::Unexpected::Signed(nodes), &self))
            }
            fn visit_str<E: de::Error>(self, text: &str) -> Result<Amount, E> {
                let share = text.strip_suffix('%').and_then(|share| share.trim().parse().ok());
                share.map(Amount::Percent).ok_or_else(|| E::invalid_value(de::Unexpected::Str(text), &self))
            }
        }
        deserializer.deserialize_any(AmountVisitor)
    }
}

impl PartialSchema for Amount {
    fn schema() -> RefOr<Schema> {
        OneOfBuilder::new()
            .item(ObjectBuilder::new().schema_type(Type::Integer).minimum(Some(1)))
            .item(ObjectBuilder::new().schema_type(Type::String).pattern(Some("^[0-9]+ ?%$")))
            .description(Some("A number of hosts, or a share of the present ones such as `50%`."))
            .into()
    }
}

impl ToSchema for Amount {}
