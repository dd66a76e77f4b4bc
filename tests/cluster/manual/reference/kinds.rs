//! All kinds of objects with their fields. Fields that all kinds, or all types of a kind, have in common are listed once.

use std::collections::BTreeSet;

use serde_json::Value;

use super::fields::{self, Field, Schemas, description, types};
use super::{table, title};

pub(super) fn page(api: &Value) -> String {
    let mut schemas = Schemas::of(api);
    let kinds = api["x-kinds"].as_array().unwrap().iter();
    let kinds: Vec<(&str, &Value)> = kinds
        .map(|kind| (kind["kind"].as_str().unwrap(), schemas.named(kind["schema"].as_str().unwrap())))
        .collect();
    let overview = kinds.iter().map(|(name, schema)| {
        let first_sentence = description(schema).split_inclusive(". ").next().unwrap().to_string();
        [format!("[`{name}`](#{name})"), first_sentence]
    });
    let mut page = title("Kinds and fields", "the API's description");
    page += "Each document for `rscaler apply` has a `kind`. A duration is written as `90s` or `1h30m`, with the units w, d, h, m, s\n\
             and ms.\n";
    page += &table(["Kind", "What it is"], overview);

    let of_all = common(&kinds.iter().flat_map(|(_, schema)| variants(schema)).collect::<Vec<_>>());
    page += "\n## Fields of all kinds\n";
    page += &schemas.table(&of_all);
    for (name, schema) in kinds {
        page += &section(&mut schemas, name, schema, &of_all);
    }

    page += "\n# Parts of documents\n";
    let mut described = BTreeSet::new();
    // A part can link to further parts.
    while let Some(name) = schemas.linked.difference(&described).next().copied() {
        described.insert(name);
        let schema = schemas.named(name);
        page += &section(&mut schemas, name, schema, &[]);
    }
    page
}

/// The types of a schema, or else the schema itself.
fn variants(schema: &Value) -> Vec<&Value> {
    let types = types(schema);
    if types.is_empty() { vec![schema] } else { types.into_iter().map(|(_, schema)| schema).collect() }
}

/// The fields that are the same in all of these schemas.
fn common<'a>(schemas: &[&'a Value]) -> Vec<Field<'a>> {
    let mut common = fields::of(schemas[0]);
    common.retain(|field| schemas.iter().all(|schema| fields::of(schema).contains(field)));
    common
}

fn section<'a>(schemas: &mut Schemas<'a>, name: &str, schema: &'a Value, listed: &[Field]) -> String {
    let shared = common(&variants(schema));
    let without = |mut fields: Vec<Field<'a>>, listed: &[Field]| {
        fields.retain(|field| !listed.iter().any(|other| other.name == field.name));
        fields
    };
    let mut section = format!("\n## {name}\n\n{}\n", description(schema));
    let types = types(schema);
    if !types.is_empty() {
        let links: Vec<String> = types
            .iter()
            .map(|(its, _)| format!("[`{its}`](#{}-of-type-{its})", name.to_lowercase()))
            .collect();
        section += &format!("\nIts `type` is one of {}.\n", links.join(", "));
    }
    section += &schemas.table(&without(shared.clone(), listed));
    for (its, schema) in types {
        section += &format!("\n### {name} of type {its}\n\n{}\n", description(schema));
        section += &schemas.table(&without(fields::of(schema), &shared));
    }
    section
}
