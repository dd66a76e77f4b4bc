//! `explain`: the kinds and their fields, from the description of the API. It needs no peer.

use std::collections::BTreeMap;

use anyhow::{Context as _, bail};
use clap::Args;
use rscaler_types::Kind;
use serde::Serialize;
use serde_json::Value;

use super::kind;
use super::selection::kind_of;
use crate::failure::{Done, Failure};
use crate::output::{self, Column, Format};
use crate::{complete, suggest};

/// How many levels of fields `--recursive` shows. Some documents can contain themselves.
const DEPTH_MAX: usize = 4;
const TEXT_WIDTH: usize = 100;

#[derive(Args, Debug)]
pub struct ExplainArgs {
    /// A kind, or a field of it such as trigger.steps.target. Default: list the kinds
    #[arg(value_name = "KIND[.FIELD]", add = complete::kinds())]
    kind: Option<String>,
    /// Show the names of all inner fields, without their meaning
    #[arg(long, requires = "kind")]
    recursive: bool,
}

#[derive(Serialize)]
struct ListedKind {
    kind: &'static str,
    names: Vec<&'static str>,
    description: String,
}

const KIND_COLUMNS: &[Column<ListedKind>] = &[
    ("kind", |kind| kind.names[0].to_string()),
    ("other names", |kind| kind.names[1..].join(", ")),
    ("what it is", |kind| {
        kind.description.split_inclusive(". ").next().unwrap_or_default().trim().to_string()
    }),
];

/// A kind, a type of a kind, or a field.
#[derive(Serialize)]
struct Explained {
    name: String,
    /// How its value is written.
    value: String,
    required: bool,
    default: Option<Value>,
    description: String,
}

#[derive(Serialize)]
struct Explanation {
    #[serde(flatten)]
    own: Explained,
    fields: Vec<Explained>,
    /// The values of the field `type`, if each has its own fields.
    types: Vec<Explained>,
}

/// A place in a document, with the schemas of the description.
#[derive(Clone, Copy)]
struct Place<'a> {
    named: &'a Value,
    schema: &'a Value,
    is_required: bool,
}

/// Runs `rscaler explain`. `api` is the OpenAPI description.
pub fn explain(api: &Value, format: Format, args: ExplainArgs) -> Done {
    let Some(path) = args.kind else {
        let listed = Kind::ALL.map(|kind| ListedKind {
            kind: kind.as_str(),
            names: kind::names(kind),
            description: Place::of(api, kind).explained("").description,
        });
        return output::items(format, &listed, KIND_COLUMNS);
    };
    let place = find(api, &path).map_err(Failure::usage)?;
    let explanation = Explanation {
        own: place.explained(&path),
        fields: explain_all(place.fields()),
        types: explain_all(place.types()),
    };
    if format != Format::Table {
        return output::object(format, &explanation);
    }
    let mut text = heading(&explanation.own) + &wrapped(&explanation.own.description, "  ");
    if args.recursive {
        return output::print_line(&(text + "\n" + &place.outline(1)));
    }
    let types = format!("Types, each with more fields, which `rscaler explain {path}.TYPE` shows");
    for (title, entries) in [("Fields", &explanation.fields), (types.as_str(), &explanation.types)] {
        text.extend((!entries.is_empty()).then(|| format!("\n\n{title}:")));
        text.extend(
            entries
                .iter()
                .map(|field| format!("\n  {}{}", heading(field), wrapped(&field.description, "      "))),
        );
    }
    output::print_line(&text)
}

/// Returns an explanation of each of these parts of a document. The required ones come first.
fn explain_all(places: BTreeMap<&str, Place>) -> Vec<Explained> {
    let mut all: Vec<Explained> = places.iter().map(|(name, place)| place.explained(name)).collect();
    all.sort_by_key(|field| !field.required);
    all
}

/// The fields that the documents of a kind can have, whatever their type.
pub(crate) fn field_names(api: &Value, kind: Kind) -> Vec<&str> {
    let objects = Place::of(api, kind).objects().into_iter();
    let fields = objects
        .filter_map(|object| object.schema["properties"].as_object())
        .flat_map(|properties| properties.keys());
    fields.map(String::as_str).collect()
}

fn find<'a>(api: &'a Value, path: &str) -> anyhow::Result<Place<'a>> {
    let mut parts = path.split('.');
    let mut walked = parts.next().unwrap_or_default().to_string();
    let mut place = Place::of(api, kind_of(&walked).with_context(|| format!("`{walked}`"))?);
    for part in parts {
        let types = place.types();
        let mut inner = place.fields();
        inner.extend(&types);
        // A field that only some types have can be named without its type, if those types all define it alike.
        let owners: Vec<(&str, Place)> =
            types.iter().filter_map(|(name, place)| Some((*name, place.fields().remove(part)?))).collect();
        place = match (inner.get(part), owners.as_slice()) {
            (Some(found), _) => *found,
            (None, [(_, first), others @ ..])
                if others.iter().all(|(_, place)| place.schema == first.schema) =>
            {
                *first
            }
            (None, [_, ..]) => {
                let paths: Vec<String> =
                    owners.iter().map(|(name, _)| format!("{walked}.{name}.{part}")).collect();
                bail!("`{part}` depends on the type: choose one of {}", paths.join(", "));
            }
            (None, []) => {
                let advice = suggest::did_you_mean(part, inner.keys().copied());
                let advice = advice.unwrap_or_else(|| format!("`rscaler explain {walked}` lists its fields"));
                bail!("`{walked}` has no field `{part}`; {advice}");
            }
        };
        walked = format!("{walked}.{part}");
    }
    Ok(place)
}

/// Formats the heading of a field, such as `for (duration), default 0s`.
fn heading(field: &Explained) -> String {
    let note = match &field.default {
        _ if field.required => ", required".to_string(),
        Some(value) => {
            format!(", default {}", value.as_str().map_or_else(|| value.to_string(), String::from))
        }
        None => String::new(),
    };
    format!("{} ({}){note}", field.name, field.value)
}

/// Wraps the text into indented lines. Each line is preceded by a line break.
fn wrapped(text: &str, indent: &str) -> String {
    let mut lines: Vec<String> = Vec::new();
    for word in text.split_whitespace() {
        match lines.last_mut() {
            Some(line) if line.len() + word.len() < TEXT_WIDTH => *line += &format!(" {word}"),
            _ => lines.push(format!("\n{indent}{word}")),
        }
    }
    lines.concat()
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

impl<'a> Place<'a> {
    fn of(api: &'a Value, kind: Kind) -> Place<'a> {
        let named = &api["components"]["schemas"];
        let listed = list(&api["x-kinds"]).iter().find(|listed| listed["kind"] == kind.as_str());
        let name = listed.and_then(|listed| listed["schema"].as_str()).unwrap_or_default();
        Place { named, schema: &named[name], is_required: false }
    }

    fn at(self, schema: &'a Value) -> Place<'a> {
        Place { schema, is_required: false, ..self }
    }

    /// Returns the alternatives under `oneOf` and `anyOf`, except `null`.
    fn alternatives(self) -> Vec<Place<'a>> {
        let all = list(&self.schema["oneOf"]).iter().chain(list(&self.schema["anyOf"]));
        all.filter(|one| one["type"] != "null").map(|one| self.at(one)).collect()
    }

    /// Returns the schema that this one refers to: a named schema, or the only alternative besides `null`.
    fn target(self) -> Option<Place<'a>> {
        match (self.schema["$ref"].as_str(), self.alternatives().as_slice()) {
            (Some(path), _) => Some(self.at(&self.named[path.rsplit('/').next()?])),
            (None, [only]) => Some(*only),
            (None, _) => None,
        }
    }

    /// Returns the schemas of the objects that are allowed at this place, directly or in a list or a map.
    fn objects(self) -> Vec<Place<'a>> {
        if let Some(target) = self.target() {
            return target.objects();
        }
        if self.schema["properties"].is_object() {
            return vec![self];
        }
        let inner = [&self.schema["items"], &self.schema["additionalProperties"]]
            .into_iter()
            .filter(|schema| schema.is_object());
        inner.map(|schema| self.at(schema)).chain(self.alternatives()).flat_map(Place::objects).collect()
    }

    fn types(self) -> BTreeMap<&'a str, Place<'a>> {
        let objects = self.objects();
        if objects.len() <= 1 {
            return BTreeMap::new();
        }
        objects
            .iter()
            .filter_map(|object| Some((object.schema["properties"]["type"]["enum"][0].as_str()?, *object)))
            .collect()
    }

    /// Returns the fields that users can write. If there are several types, only the fields that all of them share are returned.
    fn fields(self) -> BTreeMap<&'a str, Place<'a>> {
        let objects = self.objects();
        let has_types = !self.types().is_empty();
        let mut fields = BTreeMap::new();
        for object in &objects {
            for (name, schema) in object.schema["properties"].as_object().into_iter().flatten() {
                let is_common = objects.iter().all(|object| object.schema["properties"][name] == *schema);
                let is_required =
                    is_common && list(&object.schema["required"]).iter().any(|required| required == name);
                if schema["readOnly"] != true && (is_common || !has_types) {
                    fields.insert(name.as_str(), Place { schema, is_required, ..self });
                }
            }
        }
        fields
    }

    fn explained(self, name: &str) -> Explained {
        let description =
            self.with_targets().find_map(|place| place.schema["description"].as_str()).unwrap_or_default();
        Explained {
            name: name.to_string(),
            value: self.form(),
            required: self.is_required,
            default: self
                .with_targets()
                .find_map(|place| place.schema.get("default"))
                .filter(|default| !default.is_null())
                .cloned(),
            description: description.replace('\n', " "),
        }
    }

    /// This place, then the place that it refers to, and so on.
    fn with_targets(self) -> impl Iterator<Item = Place<'a>> {
        std::iter::successors(Some(self), |place| place.target())
    }

    /// Describes the form of the value, such as its type, for the heading of a field.
    fn form(self) -> String {
        match (self.schema["$ref"].as_str().and_then(|path| path.rsplit('/').next()), self.target()) {
            (Some("Span"), _) => return "duration".to_string(),
            (Some("Time"), _) => return "time".to_string(),
            (_, Some(target)) => return target.form(),
            _ => {}
        }
        let values = list(&self.schema["enum"]).iter().filter(|choice| !choice.is_null()).map(output::cell);
        let mut forms: Vec<String> = values.chain(self.alternatives().into_iter().map(Place::form)).collect();
        forms.dedup();
        if !forms.is_empty() {
            return forms.join(" | ");
        }
        // An optional field has a list of types, the second of which is `null`.
        match self.schema["type"].as_str().or(self.schema["type"][0].as_str()) {
            Some("array") => format!("list of {}", self.at(&self.schema["items"]).form()),
            Some("object") if self.schema["additionalProperties"].is_object() => {
                format!("map to {}", self.at(&self.schema["additionalProperties"]).form())
            }
            Some("string") => "text".to_string(),
            other => other.unwrap_or("any value").to_string(),
        }
    }

    /// A line for each field and type below this place.
    fn outline(self, depth: usize) -> String {
        let fields =
            self.fields().into_iter().map(|(name, place)| (format!("{name} ({})", place.form()), place));
        let types = self.types().into_iter().map(|(name, place)| (format!("type: {name}"), place));
        let mut outline = String::new();
        for (text, place) in fields.chain(types) {
            outline += &format!("\n{}{text}", "  ".repeat(depth));
            if depth < DEPTH_MAX {
                outline += &place.outline(depth + 1);
            }
        }
        outline
    }
}
