//! Masks the values in a document that may be credentials, for those who may not change them.
//!
//! The rule goes by the names of fields, at any depth, so that it covers every kind of object, and the actions inside steps and runs.

use serde_json::{Map, Value};

/// The text that stands for a masked value.
pub const MASK: &str = "***";

/// The fields that map names to values, all of which may be credentials.
const MAPS: [&str; 5] = ["env", "headers", "variables", "extra_vars", "facts"];
/// The fields that may have a URL.
const URLS: [&str; 4] = ["url", "endpoint_url", "repository", "instance"];
/// The fields whose keys a user chooses, so that they mean nothing here.
const FREE_KEYS: [&str; 4] = ["labels", "annotations", "tags", "with"];

/// What part of a value may be a credential.
#[derive(Clone, Copy)]
enum Part {
    Whole,
    Query,
    PathAndQuery,
}

/// Replaces each value that may be a credential by [`MASK`]. References to secrets and files stay.
pub fn mask(document: &mut Value) {
    visit(document, "", &mut |_, value, part| {
        *value = match (part, value.as_str()) {
            (Part::Whole, _) => MASK.into(),
            (Part::Query, Some(url)) => without_query(url).into(),
            (Part::PathAndQuery, Some(url)) => without_path(url).into(),
            (_, None) => return,
        }
    });
}

/// Returns the pointers of the values that [`mask`] has replaced. Storing such a document would destroy the real values.
pub fn masked_fields(document: &mut Value) -> Vec<String> {
    let mut found = Vec::new();
    visit(document, "", &mut |pointer, value, part| {
        let is_masked = value.as_str().is_some_and(|text| match part {
            Part::Whole => text == MASK,
            Part::Query | Part::PathAndQuery => {
                text.strip_suffix(MASK).is_some_and(|rest| rest.ends_with(['/', '?']))
            }
        });
        found.extend(is_masked.then(|| pointer.to_string()));
    });
    found
}

/// Returns the URL with [`MASK`] in place of its query.
pub fn without_query(url: &str) -> String {
    url.split_once('?').map_or_else(|| url.to_string(), |(rest, _)| format!("{rest}?{MASK}"))
}

fn without_path(url: &str) -> String {
    let host = url.find("://").map_or(0, |scheme| scheme + "://".len());
    match url[host..].find(['/', '?']).map(|end| url.split_at(host + end)) {
        Some((origin, path)) if path != "/" => format!("{origin}/{MASK}"),
        _ => url.to_string(),
    }
}

fn visit(value: &mut Value, pointer: &str, each: &mut dyn FnMut(&str, &mut Value, Part)) {
    match value {
        Value::Array(items) => {
            for (position, item) in items.iter_mut().enumerate() {
                visit(item, &format!("{pointer}/{position}"), each);
            }
        }
        Value::Object(fields) => visit_fields(fields, pointer, each),
        _ => {}
    }
}

fn visit_fields(
    fields: &mut Map<String, Value>,
    pointer: &str,
    each: &mut dyn FnMut(&str, &mut Value, Part),
) {
    let is_webhook = fields.get("type").is_some_and(|kind| kind == "webhook");
    // A step with its own script declares no parameters, so its `with` is the script's environment.
    let is_script_step = fields.contains_key("script") && !fields.contains_key("action");
    for (key, value) in fields {
        let key = key.as_str();
        let is_map = MAPS.contains(&key) || key == "with" && is_script_step;
        match value {
            Value::Object(entries) if is_map => {
                for (name, entry) in entries.iter_mut().filter(|(_, entry)| !is_reference(entry)) {
                    each(&format!("{pointer}/{key}/{name}"), entry, Part::Whole);
                }
            }
            Value::String(_) if is_map || key == "stdin" || is_webhook && key == "body" => {
                each(&format!("{pointer}/{key}"), value, Part::Whole)
            }
            Value::String(_) if URLS.contains(&key) => {
                each(
                    &format!("{pointer}/{key}"),
                    value,
                    if is_webhook { Part::PathAndQuery } else { Part::Query },
                );
            }
            Value::Object(_) | Value::Array(_) if !FREE_KEYS.contains(&key) => {
                visit(value, &format!("{pointer}/{key}"), each);
            }
            _ => {}
        }
    }
}

/// Whether the value is `{secret: NAME}`, `{file: NAME}` or `{set: true}`.
fn is_reference(value: &Value) -> bool {
    let is_name = |key| value[key].as_str().is_some_and(|name| rscaler_model::Name::new(name).is_ok());
    value.as_object().is_some_and(|fields| fields.len() == 1)
        && (is_name("secret") || is_name("file") || value["set"] == true)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn masked(mut document: Value) -> Value {
        mask(&mut document);
        document
    }

    #[test]
    fn values_are_masked_at_any_depth_and_references_stay() {
        let document = json!({
            "labels": {"env": "prod", "url": "a?b"},
            "follow": {"url": "https://cmdb/hosts?key=1", "headers": {"X-Key": "1", "X-Other": {"secret": "key"}}},
            "steps": [{"script": "true", "with": {"A": "1"}}, {"action": "install", "with": {"version": "2"}}],
            "extra_vars": {"users": [{"password": "1"}]},
            "stdin": "1",
        });
        let expected = json!({
            "labels": {"env": "prod", "url": "a?b"},
            "follow": {"url": "https://cmdb/hosts?***", "headers": {"X-Key": "***", "X-Other": {"secret": "key"}}},
            "steps": [{"script": "true", "with": {"A": "***"}}, {"action": "install", "with": {"version": "2"}}],
            "extra_vars": {"users": "***"},
            "stdin": "***",
        });
        assert_eq!(masked_fields(&mut document.clone()), Vec::<String>::new());
        assert_eq!(masked(document), expected);
        assert_eq!(masked_fields(&mut expected.clone()).len(), 5);
    }

    #[test]
    fn a_webhook_shows_only_its_server() {
        for (url, shown) in [
            ("https://ntfy.sh/topic", "https://ntfy.sh/***"),
            ("http://hooks:81?key=1", "http://hooks:81/***"),
            ("http://alertmanager:9093/", "http://alertmanager:9093/"),
        ] {
            assert_eq!(masked(json!({"type": "webhook", "url": url}))["url"], shown);
        }
    }
}
