//! Turns the JSON schemas of the API's description into tables of fields.

use std::collections::BTreeSet;

use serde_json::Value;

use super::table;

#[derive(Clone, PartialEq)]
pub(super) struct Field<'a> {
    pub(super) name: &'a str,
    schema: &'a Value,
    is_required: bool,
}

/// The fields that people write, the required ones first. `kind` and `type` are in the headings instead.
pub(super) fn of(object: &Value) -> Vec<Field<'_>> {
    let mut fields: Vec<Field> = properties(object)
        .filter(|(name, schema)| !["kind", "type"].contains(&name.as_str()) && schema["readOnly"] != true)
        .map(|(name, schema)| Field {
            name,
            schema: without_null(schema),
            is_required: list(&object["required"]).iter().any(|required| required == name),
        })
        .collect();
    fields.sort_by_key(|field| (!field.is_required, field.name));
    fields
}

/// The alternatives of a schema that the field `type` tells apart, each with its value of that field.
pub(super) fn types(schema: &Value) -> Vec<(&str, &Value)> {
    let alternatives = list(&schema["oneOf"]).iter();
    alternatives.filter_map(|one| Some((one["properties"]["type"]["enum"][0].as_str()?, one))).collect()
}

pub(super) fn description(schema: &Value) -> &str {
    schema["description"].as_str().unwrap_or_default()
}

/// The named schemas.
pub(super) struct Schemas<'a> {
    all: &'a Value,
    /// The names of those to which a table links. Each needs a section.
    pub(super) linked: BTreeSet<&'a str>,
}

impl<'a> Schemas<'a> {
    pub(super) fn of(api: &'a Value) -> Schemas<'a> {
        Schemas { all: &api["components"]["schemas"], linked: BTreeSet::new() }
    }

    pub(super) fn named(&self, name: &str) -> &'a Value {
        self.all.get(name).unwrap()
    }

    pub(super) fn table(&mut self, fields: &[Field<'a>]) -> String {
        let rows = fields.iter().map(|Field { name, schema, is_required }| {
            let target = reference(schema).map_or(*schema, |name| self.named(name));
            let default = match schema.get("default").or(target.get("default")) {
                _ if *is_required => "required".to_string(),
                None | Some(Value::Null) => String::new(),
                Some(value) => literal(value),
            };
            let mut meaning = description(schema).to_string();
            // If the description of the field names none of its values, that of their schema may.
            let values = list(&target["enum"]);
            let explains = |text: &str| values.iter().any(|value| text.contains(&literal(value)));
            if !explains(&meaning) && explains(description(target)) {
                meaning = format!("{meaning} {}", description(target).replace("\n- ", " "));
            }
            [format!("`{name}`"), self.form(schema), default, meaning]
        });
        table(["Field", "Value", "Default", "Meaning"], rows)
    }

    /// How a value is written.
    fn form(&mut self, schema: &'a Value) -> String {
        if let Some(name) = reference(schema) {
            let target = self.named(name);
            return match name {
                "Span" => "duration".to_string(),
                "Time" => "time".to_string(),
                _ if target["properties"].is_object() || !types(target).is_empty() => {
                    self.linked.insert(name);
                    format!("[{name}](#{})", name.to_lowercase())
                }
                _ => self.form(target),
            };
        }
        let mut forms: Vec<String> = list(&schema["enum"]).iter().map(literal).collect();
        forms.extend(list(&schema["oneOf"]).iter().map(|one| self.form(one)));
        if let Some((last, others)) = forms.split_last() {
            return if others.is_empty() { last.clone() } else { format!("{} or {last}", others.join(", ")) };
        }
        // An optional field has a list of types, the second of which is `null`.
        match schema["type"].as_str().or(schema["type"][0].as_str()) {
            Some("string") => "text".to_string(),
            Some("integer") => "whole number".to_string(),
            Some("number") => "number".to_string(),
            Some("boolean") => "`true` or `false`".to_string(),
            Some("array") => format!("list of {}", self.form(&schema["items"])),
            Some("object") if schema["additionalProperties"].is_object() => {
                format!("map to {}", self.form(&schema["additionalProperties"]))
            }
            Some("object") => {
                let keys: Vec<String> = properties(schema).map(|(key, _)| format!("{key}: ...")).collect();
                format!("`{{{}}}`", keys.join(", "))
            }
            None if schema.as_object().is_some_and(|rules| rules.is_empty()) => "any value".to_string(),
            _ => panic!("the reference can't describe this schema yet: {schema}"),
        }
    }
}

/// The schema of an optional field itself, if it is wrapped as "this or null".
fn without_null(schema: &Value) -> &Value {
    match list(&schema["oneOf"]) {
        [own, null] | [null, own] if null["type"] == "null" => own,
        _ => schema,
    }
}

fn reference(schema: &Value) -> Option<&str> {
    schema["$ref"].as_str()?.rsplit('/').next()
}

fn properties(schema: &Value) -> impl Iterator<Item = (&String, &Value)> {
    schema["properties"].as_object().into_iter().flatten()
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn literal(value: &Value) -> String {
    format!("`{}`", value.as_str().map_or_else(|| value.to_string(), String::from))
}
