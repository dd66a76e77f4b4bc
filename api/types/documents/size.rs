//! Numbers of bytes, as people write them.

use std::fmt;
use std::str::FromStr;

use serde::de::{self, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use utoipa::openapi::RefOr;
use utoipa::openapi::schema::{ObjectBuilder, Schema, Type};
use utoipa::{PartialSchema, ToSchema};

/// A number of bytes with a unit: `"10GB"`, `"1.5 GiB"`, `"500m"`. A `GB` has 1000³ bytes, a `GiB` 1024³.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default, Hash)]
pub struct Size(pub u64);

/// The text is not a valid size.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("`{0}` is not a size: write it with a unit, such as \"500MB\", \"10GB\" or \"1.5GiB\"")]
pub struct InvalidSize(String);

/// The units with their sizes in bytes, from the largest to the smallest.
const UNITS: [(&str, u64); 8] = [
    ("TiB", 1 << 40),
    ("TB", 1_000_000_000_000),
    ("GiB", 1 << 30),
    ("GB", 1_000_000_000),
    ("MiB", 1 << 20),
    ("MB", 1_000_000),
    ("KiB", 1 << 10),
    ("kB", 1_000),
];

impl Size {
    /// The size with one decimal, such as `3.2 GB`, in the same kind of units as `like`.
    pub fn rounded(self, like: Size) -> String {
        let is_binary = like.to_string().ends_with("iB");
        let mut units = UNITS.into_iter().filter(|(name, _)| name.ends_with("iB") == is_binary);
        match units.find(|(_, unit)| self.0 >= *unit) {
            Some((name, unit)) => format!("{:.1} {name}", self.0 as f64 / unit as f64),
            None => format!("{} B", self.0),
        }
    }
}

impl FromStr for Size {
    type Err = InvalidSize;

    fn from_str(text: &str) -> Result<Size, InvalidSize> {
        parse_size::parse_size(text.trim())
            .map(Size)
            .map_err(|_| InvalidSize(text.chars().take(40).collect()))
    }
}

/// Shows the exact size, in the largest unit in which it is a whole number.
impl fmt::Display for Size {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let whole = UNITS.into_iter().find(|(_, unit)| self.0 >= *unit && self.0.is_multiple_of(*unit));
        let (name, unit) = whole.unwrap_or(("B", 1));
        write!(f, "{}{name}", self.0 / unit)
    }
}

impl Serialize for Size {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Size {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Size, D::Error> {
        struct SizeVisitor;
        impl Visitor<'_> for SizeVisitor {
            type Value = Size;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a size, such as \"10GB\"")
            }
            fn visit_str<E: de::Error>(self, text: &str) -> Result<Size, E> {
                text.parse().map_err(E::custom)
            }
            fn visit_u64<E: de::Error>(self, bytes: u64) -> Result<Size, E> {
                Ok(Size(bytes))
            }
        }
        deserializer.deserialize_any(SizeVisitor)
    }
}

impl PartialSchema for Size {
    fn schema() -> RefOr<Schema> {
        ObjectBuilder::new()
            .schema_type(Type::String)
            .description(Some(
                "A number of bytes with its unit: kB, MB, GB, TB (powers of 1000) or KiB, MiB, GiB, TiB.",
            ))
            .examples([serde_json::Value::from("10GB")])
            .into()
    }
}

impl ToSchema for Size {}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn sizes_are_read_as_people_type_them_and_shown_exactly() {
        for (typed, shown) in [
            ("10GB", "10GB"),
            (" 10 gb ", "10GB"),
            ("10G", "10GB"),
            ("10Gi", "10GiB"),
            ("1.5 GiB", "1536MiB"),
            ("2.5TB", "2500GB"),
            ("65537", "65537B"),
        ] {
            let size: Size = typed.parse().unwrap();
            assert_eq!((size.to_string().as_str(), shown.parse()), (shown, Ok(size)));
        }
        for bad in ["", "GB", "-1GB", "1,5GB", "10%", "99999EB", "ten"] {
            assert!(bad.parse::<Size>().is_err(), "{bad}");
        }
        let rounded = [1 << 30, 1_000_000_000].map(|like| Size(3 << 20).rounded(Size(like)));
        assert_eq!(rounded, ["3.0 MiB", "3.1 MB"]);
    }
}
