//! The fields that all configuration objects have, and how a document is read.

use std::borrow::Cow;
use std::collections::BTreeMap;

use rscaler_model::{Kind, Meta, Name, ObjectContent, Spec};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use utoipa::openapi::schema::{
    AdditionalProperties, AnyOfBuilder, ArrayBuilder, KnownFormat, Object, ObjectBuilder, Schema,
    SchemaFormat, SchemaType, Type,
};
use utoipa::openapi::{Ref, RefOr};
use utoipa::{PartialSchema, ToSchema};

use super::echo::{short_message, short_pointer};
use super::read::{read, read_beside};
use super::string_schema;
use crate::Problem;
use crate::{Credential, Secret, Time, Token, User};

/// The pattern of valid names.
pub const NAME_PATTERN: &str = "^[a-z0-9][a-z0-9._-]{0,62}$";

/// A filter of a list: its query parameter, a description, and whether an object passes it for the value that is given.
pub type Filter<Content> = (&'static str, &'static str, fn(&Content, Lookup<'_>, &str) -> bool);

/// Finds the content of another object, for a filter.
pub type Lookup<'a> = &'a dyn Fn(Kind, &Name) -> Option<&'a Spec>;

/// The fields of one kind of configuration object, without those that all kinds have. Other code uses this trait, so that
/// it does not depend on the kinds.
pub trait Document: Serialize + DeserializeOwned + ToSchema + Send + Sync + 'static {
    /// The kind of the object.
    const KIND: Kind;
    /// The filters that lists of this kind have in addition to labels.
    const FILTERS: &'static [Filter<Self::Content>] = &[];

    /// The type in which the replicated state stores this kind.
    type Content: ObjectContent;

    /// Reads the fields strictly.
    ///
    /// # Errors
    /// What is wrong, with a JSON pointer to each field.
    fn read(fields: Map<String, Value>) -> Result<Self, Vec<FieldError>> {
        read_beside(Value::Object(fields), &COMMON).map_err(|error| vec![error])
    }

    /// Converts the fields to their replicated form, except for secrets.
    ///
    /// # Errors
    /// What is wrong, with a JSON pointer to each field.
    fn convert(self) -> Result<Fields, Vec<FieldError>>;

    /// Converts the replicated form to a document. It never contains secrets.
    fn show(content: &Self::Content) -> Self;

    /// What is wrong with the document's `labels`, if they mean something for this kind.
    fn check_labels(&self, _labels: &BTreeMap<String, String>) -> Vec<FieldError> {
        Vec::new()
    }

    /// As [`Document::show`], for lists. Leaves out what is too large for them.
    fn summarize(content: &Self::Content) -> Self {
        Self::show(content)
    }
}

/// Encrypts a credential of an object. The first argument is the name of its field.
pub type Seal<'a> =
    dyn FnMut(&'static str, Option<Credential>) -> Result<Option<rscaler_model::Credential>, Problem> + 'a;

/// The fields of a document after [`Document::convert`].
pub enum Fields {
    /// They are in their replicated form.
    Ready(Spec),
    /// They contain credentials. The function converts them once it gets a way to encrypt those.
    Credentials(Box<dyn FnOnce(&mut Seal<'_>) -> Result<Spec, Problem> + Send>),
    /// A secret, whose value has to be encrypted.
    Secret(Secret),
    /// A user, whose password has to be hashed.
    User(User),
    /// A token, whose text has to be created.
    Token(Token),
}

/// A configuration object as the API returns it: one flat object with `name`, the fields of its kind, and the fields
/// that all kinds have. The control plane sets `version`, `created` and `updated`. A request may include them, so that
/// an object can be sent back as it was read. Only `POST /api/v1/apply` uses `version`, to detect changes by others;
/// otherwise these fields are ignored.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Resource<T> {
    /// Its name: lower-case letters, digits, `-`, `_` and `.`, such as `web-01`. It cannot be changed later.
    pub name: Name,
    /// Key-value pairs of your own to find it by, such as `app: shop`. At most 64.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub labels: BTreeMap<String, String>,
    /// A text for people that says what it is for. At most 4 KiB.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub description: String,
    /// The fields of its kind.
    #[serde(flatten)]
    pub spec: T,
    /// Increases with each change. Also used as the ETag.
    #[serde(default)]
    pub version: u64,
    /// When it was created.
    #[serde(default)]
    pub created: Time,
    /// When it was last changed.
    #[serde(default)]
    pub updated: Time,
}

impl<T> Resource<T> {
    /// Combines the parts of an object as the state stores them.
    pub fn new(name: &Name, meta: &Meta, spec: T) -> Resource<T> {
        Resource {
            name: name.clone(),
            labels: meta.labels.clone(),
            description: meta.description.clone(),
            spec,
            version: meta.version,
            created: Time(meta.created),
            updated: Time(meta.updated),
        }
    }

    /// An object that is yet to be created.
    pub fn draft(name: Name, spec: T) -> Resource<T> {
        Resource::new(&name, &Meta::default(), spec)
    }
}

// Written by hand, because a derived schema would show the flat object as `allOf`.
impl<T: Document> PartialSchema for Resource<T> {
    fn schema() -> RefOr<Schema> {
        let name = string_schema().pattern(Some(NAME_PATTERN)).description(Some(
            "Lower-case letters, digits, `-`, `_` and `.`, such as `web-01`. It cannot be changed.",
        ));
        let labels = ObjectBuilder::new()
            .additional_properties(Some(string_schema()))
            .description(Some("Key-value pairs to find it by, such as `app: shop`. At most 64."));
        let common: [(&str, RefOr<Schema>); 7] = [
            (
                "kind",
                string_schema()
                    .enum_values(Some([T::KIND.as_str()]))
                    .description(Some("The kind of the object. Required in files for `rscaler apply`."))
                    .into(),
            ),
            ("name", name.into()),
            ("labels", labels.into()),
            (
                "description",
                string_schema()
                    .description(Some("What it is for, for others to read. At most 4 KiB."))
                    .into(),
            ),
            (
                "version",
                ObjectBuilder::new()
                    .schema_type(Type::Integer)
                    .read_only(true)
                    .description(Some("Increases with each change. Also used as the ETag."))
                    .into(),
            ),
            ("created", string_schema().read_only(true).format(Some(date_time())).into()),
            ("updated", string_schema().read_only(true).format(Some(date_time())).into()),
        ];
        let mut schema = T::schema();
        for object in objects(&mut schema) {
            for (key, property) in &common {
                object.properties.insert((*key).to_string(), property.clone());
            }
            object.required.push("name".to_string());
            object.additional_properties = Some(Box::new(AdditionalProperties::FreeForm(false)));
        }
        schema
    }
}

/// The object schemas in a schema: itself, or each alternative of a `oneOf`.
fn objects(schema: &mut RefOr<Schema>) -> Vec<&mut Object> {
    match schema {
        RefOr::T(Schema::Object(object)) => vec![object],
        RefOr::T(Schema::OneOf(one_of)) => one_of.items.iter_mut().flat_map(objects).collect(),
        _ => Vec::new(),
    }
}

/// The schema of a merge patch for `T`: every field is optional, and `null` removes a field or resets it to its
/// default.
pub struct Patch<T>(std::marker::PhantomData<T>);

impl<T: ToSchema> PartialSchema for Patch<T> {
    fn schema() -> RefOr<Schema> {
        let mut schema = T::schema();
        let mut patch = Object::new();
        // If alternatives of a `oneOf` have a field of the same name with different schemas, the patch accepts all of
        // them.
        let mut fields: BTreeMap<String, Vec<RefOr<Schema>>> = BTreeMap::new();
        for object in objects(&mut schema) {
            for (name, property) in std::mem::take(&mut object.properties) {
                let known = fields.entry(name).or_default();
                if !known.contains(&property) {
                    known.push(property);
                }
            }
            patch.description.clone_from(&object.description);
            patch.additional_properties.clone_from(&object.additional_properties);
        }
        for (name, shapes) in fields {
            let null = ObjectBuilder::new().schema_type(Type::Null);
            let either = shapes.into_iter().fold(AnyOfBuilder::new(), AnyOfBuilder::item).item(null);
            patch.properties.insert(name, either.into());
        }
        RefOr::T(Schema::Object(patch))
    }
}

impl<T: ToSchema> ToSchema for Patch<T> {
    fn name() -> Cow<'static, str> {
        Cow::Owned(format!("{}Patch", T::name()))
    }

    fn schemas(schemas: &mut Vec<(String, RefOr<Schema>)>) {
        T::schemas(schemas);
    }
}

fn date_time() -> SchemaFormat {
    SchemaFormat::KnownFormat(KnownFormat::DateTime)
}

impl<T: Document> ToSchema for Resource<T> {
    fn name() -> Cow<'static, str> {
        T::name()
    }

    fn schemas(schemas: &mut Vec<(String, RefOr<Schema>)>) {
        T::schemas(schemas);
    }
}

/// A page of a list.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct List<T> {
    /// At most `limit` items.
    pub items: Vec<T>,
    /// Pass this as `cursor` to get the next page; `null` on the last page.
    pub next: Option<String>,
}

impl<T: ToSchema> PartialSchema for List<T> {
    fn schema() -> RefOr<Schema> {
        let next = ObjectBuilder::new()
            .schema_type(SchemaType::from_iter([Type::String, Type::Null]))
            .description(Some("Pass this as `cursor` to get the next page; `null` on the last page."));
        ObjectBuilder::new()
            .property("items", ArrayBuilder::new().items(Ref::from_schema_name(T::name())))
            .property("next", next)
            .required("items")
            .required("next")
            .into()
    }
}

impl<T: ToSchema> ToSchema for List<T> {
    fn name() -> Cow<'static, str> {
        Cow::Owned(format!("{}List", T::name()))
    }

    fn schemas(schemas: &mut Vec<(String, RefOr<Schema>)>) {
        schemas.push((T::name().into_owned(), T::schema()));
        T::schemas(schemas);
    }
}

/// A field that is missing, unknown or has an invalid value.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct FieldError {
    /// JSON pointer to the field in the request body, such as `/when/0/counter`. In a request with several documents it
    /// starts with the position of the document, counted from 0.
    pub pointer: String,
    /// What is wrong, and what would be right.
    pub detail: String,
}

impl FieldError {
    /// Creates an error for the field at `pointer`. Long keys and values that it quotes are cut.
    pub fn new(pointer: impl Into<String>, detail: impl Into<String>) -> FieldError {
        FieldError { pointer: short_pointer(pointer.into()), detail: short_message(detail.into()) }
    }
}

impl From<rscaler_command::FieldError> for FieldError {
    fn from(error: rscaler_command::FieldError) -> FieldError {
        FieldError::new(error.pointer, error.detail)
    }
}

/// A document that has been read, but not yet converted to its replicated form.
#[derive(Clone, PartialEq, Debug)]
pub struct Draft<T> {
    /// Its name, if the document has one.
    pub name: Option<Name>,
    /// The document's `labels`; empty if it has none.
    pub labels: BTreeMap<String, String>,
    /// The document's `description`; empty if it has none.
    pub description: String,
    /// The fields of its kind.
    pub spec: T,
}

/// The fields that all kinds have. `version`, `created` and `updated` are accepted, so that an object can be sent back
/// as it was read, but their values are not used here.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Common {
    kind: Option<String>,
    name: Option<Name>,
    #[serde(default)]
    labels: BTreeMap<String, String>,
    #[serde(default)]
    description: String,
    #[serde(default, rename = "version")]
    _version: serde::de::IgnoredAny,
    #[serde(default, rename = "created")]
    _created: serde::de::IgnoredAny,
    #[serde(default, rename = "updated")]
    _updated: serde::de::IgnoredAny,
}

pub(crate) const COMMON: [&str; 7] =
    ["kind", "name", "labels", "description", "version", "created", "updated"];

/// Reads a document of one kind. The field `kind` may be missing; if it is there, it must be the right one.
///
/// # Errors
/// What is wrong, with a JSON pointer to each field.
pub fn read_document<T: Document>(body: Value) -> Result<Draft<T>, Vec<FieldError>> {
    let Value::Object(mut fields) = body else {
        return Err(vec![FieldError::new(
            "",
            format!("a document must be an object, such as {{\"name\": ...}}, not {}", type_name(&body)),
        )]);
    };
    let common: Map<String, Value> = COMMON.iter().filter_map(|key| fields.remove_entry(*key)).collect();
    let mut errors = Vec::new();
    let common = read::<Common>(Value::Object(common)).map_err(|error| errors.push(error)).ok();
    if let Some(kind) = common.as_ref().and_then(|common| common.kind.as_deref())
        && kind != T::KIND.as_str()
    {
        errors.push(FieldError::new("/kind", format!("this is a `{kind}`, not a `{}`", T::KIND)));
    }
    let spec = T::read(fields).map_err(|mut found| errors.append(&mut found)).ok();
    errors.extend(spec.iter().zip(&common).flat_map(|(spec, common)| spec.check_labels(&common.labels)));
    match (common, spec) {
        (Some(common), Some(spec)) if errors.is_empty() => {
            let Common { name, labels, description, .. } = common;
            Ok(Draft { name, labels, description, spec })
        }
        _ => Err(errors),
    }
}

fn type_name(value: &Value) -> &'static str {
    match value {
        Value::Null => "null",
        Value::Bool(_) => "a boolean",
        Value::Number(_) => "a number",
        Value::String(_) => "text",
        Value::Array(_) => "a list",
        Value::Object(_) => "an object",
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;

    use super::*;
    use crate::{Action, Counter, Node, SshProfile, Trigger};

    fn errors<T: Document + std::fmt::Debug>(body: Value) -> Vec<(String, String)> {
        let errors = read_document::<T>(body).unwrap_err();
        errors.into_iter().map(|error| (error.pointer, error.detail)).collect()
    }

    #[test]
    fn a_document_may_repeat_what_was_read() {
        let body = json!({"kind": "node", "name": "web01", "cluster": "web", "hostname": "h", "labels": {"a": "b"},
            "version": 3, "created": "2026-02-03T04:05:06Z", "updated": "2026-02-03T04:05:06Z"});
        let draft = read_document::<Node>(body).unwrap();
        assert_eq!(draft.name.unwrap().as_str(), "web01");
        assert_eq!(draft.labels["a"], "b");
        assert_eq!(draft.spec.hostname, "h");
    }

    #[test]
    fn each_mistake_is_pointed_at() {
        let node = json!({"name": "web01", "cluster": "web", "hostname": "h"});
        let with = |key: &str, value: Value| {
            let mut node = node.clone();
            node[key] = value;
            errors::<Node>(node)
        };
        for (found, pointer, says) in [
            (with("hostnam", json!("x")), "/hostnam", "did you mean `hostname`?"),
            (with("label", json!({})), "/label", "did you mean `labels`?"),
            (with("port", json!("22")), "/port", "a port, 1 to 65535"),
            (with("port", json!(70000)), "/port", "70000"),
            (with("name", json!("Web 01")), "/name", "is not a name"),
            (with("kind", json!("cluster")), "/kind", "this is a `cluster`, not a `node`"),
            (with("labels", json!({"a": 1})), "/labels/a", "give text"),
            (with("jvms", json!(["a", 1])), "/jvms/1", "1 does not fit here"),
            (errors::<Node>(json!({"name": "a", "cluster": "web"})), "/hostname", "is needed"),
            (errors::<Node>(json!([])), "", "a document must be an object"),
            (
                errors::<Counter>(json!({"name": "c", "type": "push", "interval": 10, "clusters": []})),
                "/interval",
                "a duration with its unit",
            ),
            (
                errors::<Counter>(json!({"name": "c", "type": "shh", "clusters": []})),
                "/type",
                "give one of ssh, push, jmx",
            ),
            (
                errors::<Counter>(
                    json!({"name": "c", "type": "ssh", "script": "x", "parse": "numbers", "clusters": []}),
                ),
                "/parse",
                "number, pairs, json, nagios, metrics",
            ),
            (
                errors::<Trigger>(json!({"name": "t", "cluster": "web", "steps": [],
                    "when": [{"counter": "load1", "op": "=>", "threshold": 4}]})),
                "/when/0/op",
                "give one of >, >=, <, <=, ==, !=",
            ),
            (
                errors::<Trigger>(
                    json!({"name": "t", "cluster": "web", "when": [], "steps": [{"action": "a", "target": "all"}]}),
                ),
                "/steps/0/target",
                "cluster, node, last-node, firing-node",
            ),
            (
                errors::<Action>(
                    json!({"name": "a", "type": "command", "script": "x", "retry": {"attempts": "3"}}),
                ),
                "/retry/attempts",
                "a whole number",
            ),
            (
                errors::<Action>(json!({"name": "a", "type": "command", "script": "x", "max_failures": 25})),
                "/max_failures",
                "a percentage",
            ),
            (
                errors::<Action>(json!({"name": "a", "type": "command", "script": "x", "env": {"A/B": 5}})),
                "/env/A~1B",
                "text (in quotes)",
            ),
            (
                errors::<SshProfile>(json!({"name": "p", "user": "ops", "key": {"sekret": "k"}})),
                "/key/sekret",
                "unknown field `sekret`",
            ),
            (
                errors::<SshProfile>(json!({"name": "p", "user": "ops", "host_key": "lax"})),
                "/host_key",
                "strict, accept-new",
            ),
        ] {
            assert_eq!(found.len(), 1, "{found:?}");
            assert_eq!(found[0].0, pointer, "{found:?}");
            assert!(found[0].1.contains(says), "{says}: {found:?}");
        }
    }
}
