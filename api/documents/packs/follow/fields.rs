//! Splits a document into fields, so that each field can be compared with the pack and updated separately.

use std::collections::{BTreeMap, BTreeSet};

use rscaler_model::pack_labels;
use rscaler_types::Difference;
use serde_json::Value;

/// The fields that identify an object. They are not compared with the pack.
const IDENTITY: [&str; 5] = ["kind", "name", "version", "created", "updated"];

/// The first lines of the scripts in a pack's steps. They distinguish these steps from a person's own.
pub(super) type Titles = BTreeSet<String>;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Field {
    Whole(String),
    /// One of the `labels` or `annotations`.
    Entry {
        map: String,
        key: String,
    },
    /// The steps that came from the pack. An update leaves all other steps in place.
    Steps,
}

impl Field {
    pub(super) fn pointer(&self) -> String {
        match self {
            Field::Whole(name) => format!("/{name}"),
            Field::Entry { map, key } => format!("/{map}/{key}"),
            Field::Steps => "/steps".to_string(),
        }
    }

    /// Sets the field in a document, or with `None` removes it.
    pub(super) fn set(&self, document: &mut Value, value: Option<&Value>, titles: &Titles) {
        match self {
            Field::Whole(name) => set_entry(document, name, value),
            Field::Entry { map, key } => set_entry(&mut document[map], key, value),
            Field::Steps => {
                let mut steps = steps_of(document).to_vec();
                let position = steps.iter().position(|step| is_of_pack(step, titles)).unwrap_or(0);
                steps.retain(|step| !is_of_pack(step, titles));
                steps.splice(
                    position..position,
                    value.and_then(Value::as_array).into_iter().flatten().cloned(),
                );
                document["steps"] = steps.into();
            }
        }
    }
}

/// The values of a document.
pub(super) struct Fields(BTreeMap<Field, Value>);

impl Fields {
    pub(super) fn of(document: &Value, titles: &Titles) -> Fields {
        let mut fields = BTreeMap::new();
        for (name, value) in entries(document).filter(|(name, _)| !IDENTITY.contains(&name.as_str())) {
            if name == "labels" || name == "annotations" {
                for (key, value) in entries(value).filter(|(key, _)| !pack_labels::contains(key)) {
                    fields.insert(Field::Entry { map: name.clone(), key: key.clone() }, value.clone());
                }
            } else if name != "steps" {
                fields.insert(Field::Whole(name.clone()), value.clone());
            }
        }
        let steps: Vec<Value> =
            steps_of(document).iter().filter(|step| is_of_pack(step, titles)).cloned().collect();
        if !steps.is_empty() {
            fields.insert(Field::Steps, steps.into());
        }
        Fields(fields)
    }

    pub(super) fn get(&self, field: &Field) -> Option<&Value> {
        self.0.get(field)
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &Field> {
        self.0.keys()
    }

    /// The number of fields in which the two differ.
    pub(super) fn distance(&self, other: &Fields) -> usize {
        let all: BTreeSet<&Field> = self.names().chain(other.names()).collect();
        all.into_iter().filter(|field| self.get(field) != other.get(field)).count()
    }

    pub(super) fn difference(&self, after: &Fields, field: &Field) -> Difference {
        Difference {
            pointer: field.pointer(),
            before: self.get(field).cloned(),
            after: after.get(field).cloned(),
        }
    }
}

pub(super) fn steps_of(document: &Value) -> &[Value] {
    document["steps"].as_array().map(Vec::as_slice).unwrap_or_default()
}

pub(super) fn titles_of_steps(document: &Value) -> impl Iterator<Item = &str> {
    steps_of(document).iter().filter_map(title)
}

/// Whether a trigger has steps that did not come from its pack.
pub(super) fn has_further_steps(document: &Value, titles: &Titles) -> bool {
    !document["job"].is_null()
        || steps_of(document).iter().any(|step| !is_of_pack(step, titles) && !is_thread_dump(step))
}

fn is_of_pack(step: &Value, titles: &Titles) -> bool {
    // Search all lines, because a user may have added lines above the title.
    let mut lines = step["script"].as_str().unwrap_or_default().lines();
    step["evidence"] == true && lines.any(|line| titles.contains(line))
}

/// Whether a step takes a thread dump. Such a step only names an action, and that action is updated from the pack separately.
fn is_thread_dump(step: &Value) -> bool {
    step["evidence"] == true && step["action"].as_str().is_some_and(|name| name.contains("-thread-dump"))
}

fn title(step: &Value) -> Option<&str> {
    step["script"].as_str()?.lines().next()
}

fn entries(map: &Value) -> impl Iterator<Item = (&String, &Value)> {
    map.as_object().into_iter().flatten()
}

fn set_entry(map: &mut Value, key: &str, value: Option<&Value>) {
    if let Some(value) = value {
        map[key] = value.clone();
    } else if let Some(entries) = map.as_object_mut() {
        entries.remove(key);
    }
}
