//! Reads request bodies with many documents: YAML, a JSON array, or several JSON documents in a row.

use std::collections::BTreeMap;

use bytes::Bytes;
use rscaler_model::{InvalidName, Kind, Name};
use serde_json::Value;
use utoipa::openapi::RefOr;
use utoipa::openapi::schema::{ArrayBuilder, ObjectBuilder, Schema, Type};
use utoipa::{PartialSchema, ToSchema};

use rscaler_documents::Node;
use rscaler_types::Problem;
use rscaler_types::{FieldError, NAME_PATTERN};

/// Limit (Documents): The number of documents in one `apply`. If an import has more, print them with `--part 1`, `--part 2` and so on,
/// and apply the parts in order.
const DOCUMENTS_MAX: usize = 10_000;
const YAML: [&str; 4] = ["application/yaml", "application/x-yaml", "text/yaml", "text/x-yaml"];

/// The OpenAPI schema of such bodies.
pub(super) enum Documents {}

impl PartialSchema for Documents {
    fn schema() -> RefOr<Schema> {
        let kinds = Kind::ALL.map(Kind::as_str);
        let text = || ObjectBuilder::new().schema_type(Type::String);
        let document = ObjectBuilder::new()
            .property("kind", text().enum_values(Some(kinds)))
            .property("name", text().pattern(Some(NAME_PATTERN)))
            .required("kind")
            .required("name")
            .description(Some("A document: `kind`, `name`, and the fields of its kind."));
        ArrayBuilder::new()
            .items(document)
            .min_items(Some(1))
            .description(Some(
                "Configuration documents, each with its `kind`: YAML with `---` between them, a JSON array, or several \
                 JSON documents in a row.",
            ))
            .into()
    }
}

impl ToSchema for Documents {}

/// A document with its kind and name.
pub(super) struct Wanted {
    pub(super) kind: Kind,
    pub(super) name: Name,
    pub(super) body: Value,
}

/// Reads all documents of a body.
pub(super) fn read(media: Option<&str>, body: &Bytes) -> Result<Vec<Wanted>, Problem> {
    identify(parse(media, body)?)
}

/// Parses a body. Empty YAML documents are skipped.
fn parse(media: Option<&str>, body: &Bytes) -> Result<Vec<Value>, Problem> {
    let yaml = match media {
        Some("application/json") => false,
        None => true,
        Some(media) if YAML.contains(&media) => true,
        Some(media) => {
            return Err(Problem::media_type(format!(
                "`{media}` is not supported here: send `Content-Type: application/yaml` or application/json"
            )));
        }
    };
    let text = crate::request::text_of(body)?;
    let documents =
        if yaml { rscaler_documents::parse(&text)? } else { rscaler_documents::parse_json(&text)? };
    if documents.is_empty() {
        return Err(Problem::malformed("there is no document in the body"));
    }
    if documents.len() > DOCUMENTS_MAX {
        return Err(Problem::too_large(format!("at most {DOCUMENTS_MAX} documents at once")));
    }
    Ok(documents.iter().map(Node::to_document).collect())
}

/// Determines the kind and name of each document.
pub(super) fn identify(documents: Vec<Value>) -> Result<Vec<Wanted>, Problem> {
    let mut errors = Vec::new();
    let mut seen = BTreeMap::new();
    let mut wanted = Vec::new();
    for (position, body) in documents.into_iter().enumerate() {
        let (kind, name) = match kind_and_name(&body) {
            Ok(identity) => identity,
            Err(error) => {
                errors.push(FieldError::new(format!("/{position}{}", error.pointer()), error.to_string()));
                continue;
            }
        };
        if let Some(first) = seen.get_mut(&(kind, name.clone())) {
            let twice = format!("{} `{name}` is given twice", kind.noun());
            // Report both places, so that users do not have to search for the other one.
            if let Some(first) = Option::take(first) {
                errors.push(FieldError::new(format!("/{first}/name"), twice.clone()));
            }
            errors.push(FieldError::new(format!("/{position}/name"), twice));
            continue;
        }
        seen.insert((kind, name.clone()), Some(position));
        wanted.push(Wanted { kind, name, body });
    }
    if errors.is_empty() { Ok(wanted) } else { Err(Problem::invalid(errors)) }
}

/// Why the kind or the name of a document can't be determined.
#[derive(Debug, thiserror::Error)]
enum IdentityError {
    #[error("a document must be an object with `kind` and `name`")]
    NotAnObject,
    #[error("this field is needed: one of {}", kinds())]
    MissingKind,
    #[error(
        "this field is needed: if this is a file of the JMX exporter, remove the line `---` between it and its counter"
    )]
    RulesWithoutKind,
    #[error("there is no kind `{given}`: did you mean `{meant}`?")]
    MisspeltKind { given: String, meant: Kind },
    #[error("there is no kind `{given}`: it is one of {}", kinds())]
    UnknownKind { given: String },
    #[error("this field is needed")]
    MissingName,
    #[error("a name must be text, such as web-01")]
    NameNotText,
    #[error("{0}")]
    InvalidName(InvalidName),
}

impl IdentityError {
    /// The JSON pointer to the wrong field, within the document.
    fn pointer(&self) -> &'static str {
        match self {
            Self::NotAnObject => "",
            Self::MissingKind
            | Self::RulesWithoutKind
            | Self::MisspeltKind { .. }
            | Self::UnknownKind { .. } => "/kind",
            Self::MissingName | Self::NameNotText | Self::InvalidName(_) => "/name",
        }
    }
}

fn kind_and_name(body: &Value) -> Result<(Kind, Name), IdentityError> {
    if !body.is_object() {
        return Err(IdentityError::NotAnObject);
    }
    Ok((kind_of_document(body)?, name_of_document(body)?))
}

fn kind_of_document(body: &Value) -> Result<Kind, IdentityError> {
    let Some(given) = body.get("kind").and_then(Value::as_str) else {
        if body.get("rules").is_some() {
            return Err(IdentityError::RulesWithoutKind);
        }
        return Err(IdentityError::MissingKind);
    };
    if let Some(kind) = Kind::ALL.into_iter().find(|kind| kind.as_str() == given) {
        return Ok(kind);
    }
    let given: String = given.chars().take(40).collect();
    Err(match Kind::meant_by(&given) {
        Some(meant) => IdentityError::MisspeltKind { given, meant },
        None => IdentityError::UnknownKind { given },
    })
}

fn name_of_document(body: &Value) -> Result<Name, IdentityError> {
    match body.get("name") {
        None => Err(IdentityError::MissingName),
        Some(Value::String(given)) => Name::new(given).map_err(IdentityError::InvalidName),
        Some(_) => Err(IdentityError::NameNotText),
    }
}

fn kinds() -> String {
    Kind::ALL.map(Kind::as_str).join(", ")
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn documents_are_found_in_yaml_and_json() {
        let yaml = Bytes::from(
            "kind: cluster\nname: a\n---\n---\n- {kind: cluster, name: b}\n- {kind: cluster, name: c}\n",
        );
        assert_eq!(parse(Some("application/yaml"), &yaml).unwrap().len(), 3);
        let json = Bytes::from("[{\"kind\": \"cluster\"}] {\"kind\": \"node\"}");
        assert_eq!(parse(Some("application/json"), &json).unwrap().len(), 2);
        for (media, body, status, says) in [
            (Some("application/json"), "{", 400, "not JSON"),
            (Some("application/yaml"), "a: [", 400, "not YAML"),
            (Some("text/html"), "x", 415, "application/yaml"),
            (None, "---\n", 400, "no document"),
            (None, "kind: cluster\nname: a\nname: b\n", 400, "`name` is given twice at line 3"),
            (Some("application/json"), "{\"name\": \"a\", \"name\": \"b\"}", 400, "`name` is given twice"),
        ] {
            let problem = parse(media, &Bytes::from(body)).unwrap_err();
            assert!(problem.status == status && problem.detail.contains(says), "{body}: {}", problem.detail);
        }
    }

    #[test]
    fn a_body_of_a_million_values_is_too_large() {
        let body = format!("[{}0]", "0,".repeat(1_000_000));
        let problem = parse(Some("application/json"), &Bytes::from(body)).unwrap_err();
        assert_eq!(problem.status, 413, "{}", problem.detail);
    }

    proptest! {
        #[test]
        fn any_body_is_read_or_refused(body: Vec<u8>, yaml: bool) {
            let media = if yaml { "application/yaml" } else { "application/json" };
            let _ = read(Some(media), &Bytes::from(body));
        }
    }
}
