//! The conditions of triggers.

use std::fmt;

use rscaler_model::Name;
use serde::de::{self, MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use utoipa::openapi::RefOr;
use utoipa::openapi::schema::{ObjectBuilder, OneOfBuilder, Schema};
use utoipa::{PartialSchema, ToSchema};

use crate::Span;
use crate::documents::fields::same_fields;
use crate::documents::string_schema;
use crate::documents::variants::same_variants;

/// One comparison of a counter's value with a threshold.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Condition {
    /// The counter whose value is compared.
    #[schema(value_type = String, example = "load1")]
    pub counter: Name,
    /// If the counter has several values for a host, such as one per disk: the one to compare. Empty: all of them.
    pub instance: Option<String>,
    /// How the value is compared with the threshold: `>` holds while the value is above it.
    pub op: Operator,
    /// The number to compare with, in the unit of the counter.
    pub threshold: f64,
    /// The value at which the alert resolves. With `> 4` and `recover: 3`, the alert fires above 4 and resolves at 3 or below, which
    /// prevents flapping. Empty: the threshold itself.
    pub recover: Option<f64>,
}

/// How a value is compared with a threshold.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub enum Operator {
    /// The value is greater.
    #[serde(rename = ">")]
    Greater,
    /// The value is greater or equal.
    #[serde(rename = ">=")]
    GreaterOrEqual,
    /// The value is less.
    #[serde(rename = "<")]
    Less,
    /// The value is less or equal.
    #[serde(rename = "<=")]
    LessOrEqual,
    /// The values are equal.
    #[serde(rename = "==")]
    Equal,
    /// The values are not equal.
    #[serde(rename = "!=")]
    NotEqual,
}

/// How several conditions are combined: `any` needs one of them to hold, `all` needs all of them to hold at the same
/// time.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Match {
    /// One condition is enough.
    #[default]
    Any,
    /// All conditions must hold at the same time.
    All,
}

/// Which value is compared with the threshold:
///
/// - `each`: the value of each series by itself.
/// - `avg`, `min`, `max`, `sum`: one value that is computed from all series of the cluster.
/// - `count`: how many series of the cluster have data.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Aggregate {
    /// The value of each series by itself.
    #[default]
    Each,
    /// The average over the cluster.
    Avg,
    /// The smallest value in the cluster.
    Min,
    /// The largest value in the cluster.
    Max,
    /// The sum over the cluster.
    Sum,
    /// How many series of the cluster have data.
    Count,
}

/// Whether the steps of a trigger run once for all its alerts (`trigger`), for each host (`node`), or for each alert (`series`).
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Per {
    /// Once for the whole cluster.
    Trigger,
    /// Separately for each host.
    Node,
    /// Separately for each series.
    Series,
}

/// What a trigger does if samples are missing: `ignore` or `{fire_after: 3m}`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum NoData {
    /// Nothing: the trigger stays in the state it is in.
    #[default]
    Ignore,
    /// It fires after this time without samples.
    FireAfter(Span),
}

impl Serialize for NoData {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            NoData::Ignore => serializer.serialize_str("ignore"),
            NoData::FireAfter(after) => serializer.collect_map([("fire_after", after)]),
        }
    }
}

impl<'de> Deserialize<'de> for NoData {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<NoData, D::Error> {
        struct NoDataVisitor;
        impl<'de> Visitor<'de> for NoDataVisitor {
            type Value = NoData;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("one of ignore, {fire_after: 3m}")
            }
            fn visit_str<E: de::Error>(self, text: &str) -> Result<NoData, E> {
                if text == "ignore" {
                    Ok(NoData::Ignore)
                } else {
                    Err(E::invalid_value(de::Unexpected::Str(text), &self))
                }
            }
            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<NoData, A::Error> {
                let mut after = None;
                while let Some(key) = map.next_key::<String>()? {
                    if key != "fire_after" {
                        return Err(de::Error::unknown_field(&key, &["fire_after"]));
                    }
                    after = Some(map.next_value()?);
                }
                after.map(NoData::FireAfter).ok_or_else(|| de::Error::missing_field("fire_after"))
            }
        }
        deserializer.deserialize_any(NoDataVisitor)
    }
}

impl PartialSchema for NoData {
    fn schema() -> RefOr<Schema> {
        OneOfBuilder::new()
            .item(string_schema().enum_values(Some(["ignore"])))
            .item(
                ObjectBuilder::new()
                    .property("fire_after", string_schema().examples([serde_json::json!("3m")]))
                    .required("fire_after"),
            )
            .default(Some(serde_json::json!("ignore")))
            .description(Some("What happens if samples are missing."))
            .into()
    }
}

impl ToSchema for NoData {}

same_variants! {
    Operator { Greater, GreaterOrEqual, Less, LessOrEqual, Equal, NotEqual }
    Aggregate { Each, Avg, Min, Max, Sum, Count }
    Per { Trigger, Node, Series }
    Match = Matching { Any, All }
    NoData { Ignore, FireAfter(after) }
}

same_fields! {
    Condition { counter, instance, op: Operator, threshold, recover }
}
