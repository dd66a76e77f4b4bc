//! Suggestions for mistyped words and names.

use std::cell::Cell;

use rscaler_client::{Client, ITEMS_MAX};
use rscaler_model::{LabelCondition, LabelSelector};
use rscaler_types::Kind;
pub(crate) use rscaler_types::did_you_mean;
use serde_json::Value;

use crate::output::printable;

async fn similar_names(client: &Client, kinds: &[Kind], name: &str) -> Option<String> {
    let mut objects: Vec<Value> = Vec::new();
    for kind in kinds {
        objects.extend(client.list(*kind, None, ITEMS_MAX).await.unwrap_or_default());
    }
    did_you_mean(
        name,
        objects.iter().filter_map(|object| object["name"].as_str()).filter(|other| *other != name),
    )
}

/// The filters of a list that name objects. An unknown name is not an error, because history is kept after its objects are deleted.
pub(crate) struct NameFilters<'a> {
    client: &'a Client,
    /// Each name with the kinds that it may belong to. The first reading empties this list, so that a watch warns only once.
    names: Cell<Vec<(Vec<Kind>, String)>>,
}

impl<'a> NameFilters<'a> {
    pub(crate) fn new(client: &'a Client) -> Self {
        NameFilters { client, names: Cell::default() }
    }

    pub(crate) fn with(mut self, kinds: &[Kind], name: Option<impl ToString>) -> Self {
        self.names.get_mut().extend(name.map(|name| (kinds.to_vec(), name.to_string())));
        self
    }

    /// Returns the items unchanged. If the first reading of the list is empty, warns of each name that no object has.
    pub(crate) async fn checked<T>(&self, items: Vec<T>) -> Vec<T> {
        let names = self.names.take();
        if !items.is_empty() {
            return items;
        }
        for (kinds, name) in &names {
            if self.is_unknown(kinds, name).await {
                let nouns: Vec<&str> = kinds.iter().map(|kind| kind.noun()).collect();
                let similar = similar_names(self.client, kinds, name).await.map(|hint| format!("; {hint}"));
                let name = printable(name);
                eprintln!(
                    "warning: there is no {} `{name}`{}",
                    nouns.join(" or "),
                    similar.unwrap_or_default()
                );
            }
        }
        items
    }

    async fn is_unknown(&self, kinds: &[Kind], name: &str) -> bool {
        // Built-in triggers are not objects.
        if kinds == [Kind::Trigger] && name.starts_with("rscaler.") {
            return false;
        }
        for kind in kinds {
            if !self.client.get::<Value>(*kind, name).await.is_err_and(|error| error.status() == Some(404)) {
                return false;
            }
        }
        true
    }
}

/// Names a label of a selector that none of the `objects` has, if one of them has a similar label.
pub(crate) fn mistyped_label(selector: &LabelSelector, objects: &[Value]) -> Option<String> {
    let labels = || objects.iter().filter_map(|object| object["labels"].as_object());
    selector.0.iter().find_map(|(key, condition)| {
        let keys = labels().flat_map(|labels| labels.keys()).map(String::as_str).collect();
        if let Some(similar) = suggest_if_unknown(key, keys) {
            return Some(format!("the label `{key}`; {similar}"));
        }
        let LabelCondition::Is(value) = condition else { return None };
        let values = labels().filter_map(|labels| labels.get(key)?.as_str()).collect();
        let similar = suggest_if_unknown(value, values)?;
        if condition.pattern().is_some() {
            return None;
        }
        Some(format!("the label `{key}={value}`; {similar}"))
    })
}

fn suggest_if_unknown(typed: &str, known: Vec<&str>) -> Option<String> {
    if known.contains(&typed) { None } else { did_you_mean(typed, known) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_label_is_mistyped_only_if_a_similar_one_exists() {
        let objects = [serde_json::json!({"labels": {"zone": "east"}}), serde_json::json!({})];
        for (selector, expected) in [
            ("zoen=east", Some("the label `zoen`; did you mean `zone`?")),
            ("zone=eats", Some("the label `zone=eats`; did you mean `east`?")),
            ("zone=east,owner", None),
            ("zone=north", None),
        ] {
            let parsed = selector.parse().expect("it is a selector");
            assert_eq!(mistyped_label(&parsed, &objects).as_deref(), expected, "{selector}");
        }
    }
}
