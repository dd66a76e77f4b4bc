use std::collections::BTreeMap;

use rscaler_model::Name;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;
use utoipa::openapi::RefOr;
use utoipa::openapi::schema::{ObjectBuilder, OneOfBuilder, Schema, Type};
use utoipa::{PartialSchema, ToSchema};

use crate::documents::fields::same_fields;
use crate::documents::string_schema;

/// A value that an action asks for when it is run. Scripts get it as an environment variable, Fabric tasks as the argument of
/// that name, and playbooks as an extra variable.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Parameter {
    /// Letters, digits and `_`.
    #[schema(example = "version")]
    pub name: String,
    /// What people are shown when they are asked for it.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub description: String,
    /// The value if none is given.
    pub default: Option<String>,
    /// If there are any, the value must be one of them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub choices: Vec<String>,
    /// A regular expression that the whole value must match.
    pub pattern: Option<String>,
    /// Whether it needs a value that is not empty.
    #[serde(default)]
    pub required: bool,
    /// Whether the value is a secret. It is then stored encrypted until the run ends, and masked in the output.
    #[serde(default)]
    pub secret: bool,
}

same_fields! {
    Parameter { name, description, default, choices, pattern, required, secret }
}

/// The value for a parameter.
#[derive(Clone, PartialEq, Eq)]
pub enum Argument {
    /// The value itself.
    Text(String),
    /// The value of a stored secret.
    Secret(Name),
    /// Only in answers: a secret that a person has typed. It is written as `{set: true}`.
    Hidden,
}

/// Arguments by the names of their parameters.
pub type Arguments = BTreeMap<String, Argument>;

impl std::fmt::Debug for Argument {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Argument(***)")
    }
}

impl Serialize for Argument {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Argument::Text(text) => serializer.serialize_str(text),
            Argument::Secret(name) => serializer.collect_map([("secret", name)]),
            Argument::Hidden => serializer.collect_map([("set", true)]),
        }
    }
}

impl<'de> Deserialize<'de> for Argument {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Argument, D::Error> {
        match Value::deserialize(deserializer)? {
            Value::String(text) => Ok(Argument::Text(text)),
            Value::Bool(flag) => Ok(Argument::Text(flag.to_string())),
            Value::Object(map) if map.len() == 1 && map.contains_key("set") => Ok(Argument::Hidden),
            Value::Object(map) if map.len() == 1 && map.contains_key("secret") => {
                Name::deserialize(&map["secret"]).map(Argument::Secret).map_err(D::Error::custom)
            }
            // Refuse numbers, because parsing may already have changed them: the version 1.10 has become 1.1. The error
            // does not quote the value, because it may be secret.
            Value::Number(_) => {
                Err(D::Error::custom("write a number in quotes, so that it stays as you wrote it"))
            }
            _ => Err(D::Error::custom("write a text, or `{secret: NAME}`")),
        }
    }
}

impl PartialSchema for Argument {
    fn schema() -> RefOr<Schema> {
        OneOfBuilder::new()
            .item(string_schema())
            .item(ObjectBuilder::new().property("secret", string_schema()).required("secret"))
            .item(ObjectBuilder::new().property("set", ObjectBuilder::new().schema_type(Type::Boolean)).required("set"))
            .description(Some(
                "The value for a parameter: a text, or `{secret: NAME}` for a secret parameter. A secret that a person has typed is \
                 shown as `{set: true}`.",
            ))
            .into()
    }
}

impl ToSchema for Argument {}

impl From<Argument> for rscaler_model::Argument {
    fn from(argument: Argument) -> Self {
        match argument {
            Argument::Text(text) => rscaler_model::Argument::Text(text),
            Argument::Secret(name) => {
                rscaler_model::Argument::Hidden(rscaler_model::Credential::Secret(name))
            }
            Argument::Hidden => rscaler_model::Argument::Erased,
        }
    }
}

/// Stored arguments as the API shows them.
pub fn show_arguments(arguments: &rscaler_model::Arguments) -> Arguments {
    arguments.iter().map(|(name, argument)| (name.clone(), show_argument(argument))).collect()
}

fn show_argument(argument: &rscaler_model::Argument) -> Argument {
    match argument {
        rscaler_model::Argument::Text(text) => Argument::Text(text.clone()),
        rscaler_model::Argument::Hidden(rscaler_model::Credential::Secret(name)) => {
            Argument::Secret(name.clone())
        }
        rscaler_model::Argument::Hidden(rscaler_model::Credential::Sealed(_))
        | rscaler_model::Argument::Erased => Argument::Hidden,
    }
}
