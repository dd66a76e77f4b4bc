//! The list of endpoints. Those that every kind of object has are listed once.

use std::collections::BTreeMap;

use serde_json::Value;

use super::{one_line, table, title};

/// The method, the path below the kind's own, and the meaning.
const OF_ALL_KINDS: [(&str, &str, &str); 6] = [
    ("GET", "", "Lists the objects, by name"),
    ("POST", "", "Creates an object"),
    ("GET", "/{name}", "Shows an object"),
    ("PUT", "/{name}", "Creates or replaces an object"),
    ("PATCH", "/{name}", "Changes fields of an object"),
    ("DELETE", "/{name}", "Deletes an object"),
];

pub(super) fn page(api: &Value) -> String {
    let kinds = api["x-kinds"].as_array().unwrap().iter();
    let kinds: Vec<&str> = kinds.map(|kind| kind["path"].as_str().unwrap()).collect();
    let mut others = summaries(api);
    for kind in &kinds {
        for (method, below, _) in OF_ALL_KINDS {
            let endpoint = (format!("/api/v1/{kind}{below}"), method.to_string());
            assert!(others.remove(&endpoint).is_some(), "there is no endpoint {endpoint:?}");
        }
    }
    let of_all_kinds = OF_ALL_KINDS
        .map(|(method, below, summary)| [format!("`{method} /api/v1/KINDS{below}`"), summary.to_string()]);
    let others = others.into_iter().map(|((path, method), summary)| [format!("`{method} {path}`"), summary]);

    let mut page = title("Endpoints", "the API's description");
    page += "Each peer serves that description, with all parameters and answers, at `/api/docs` and `/api/openapi.json`.\n";
    page += &format!("\n{}\n", one_line(api["info"]["description"].as_str().unwrap()));
    page += &format!("\n## Objects of any kind\n\n`KINDS` is one of `{}`.\n", kinds.join("`, `"));
    page += &table(["Endpoint", "What it does"], of_all_kinds);
    page += "\n## Other endpoints\n";
    page += &table(["Endpoint", "What it does"], others);
    page
}

/// The summary of each endpoint, by its path and method.
fn summaries(api: &Value) -> BTreeMap<(String, String), String> {
    let mut summaries = BTreeMap::new();
    for (path, methods) in api["paths"].as_object().unwrap() {
        for (method, operation) in methods.as_object().unwrap() {
            let summary = operation["summary"].as_str().unwrap();
            summaries.insert((path.clone(), method.to_uppercase()), summary.to_string());
        }
    }
    summaries
}
