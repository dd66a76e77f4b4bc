//! The list of endpoints.

use super::{one_line, table, title};
use serde_json::Value;

pub(super) fn page(api: &Value) -> String {
    let rows = api["paths"].as_object().unwrap().iter().flat_map(|(path, methods)| {
        methods.as_object().unwrap().iter().map(move |(method, operation)| {
            [
                format!("`{} {path}`", method.to_uppercase()),
                operation["summary"].as_str().unwrap().to_string(),
            ]
        })
    });
    format!(
        "{}Each peer serves that, with all parameters and answers, at `/api/docs` and `/api/openapi.json`.\n\n{}\n{}",
        title("Endpoints", "the API's description"),
        one_line(api["info"]["description"].as_str().unwrap()),
        table(["Endpoint", "What it does"], rows)
    )
}
