//! `api`: sends any request to the API, with the peers and the token of the context.

use std::path::PathBuf;

use anyhow::Context as _;
use clap::Args;
use futures::StreamExt;
use rscaler_client::Client;
use rscaler_client::json::{self, Body};
use serde_json::{Map, Value};

use crate::failure::{Done, Failure};
use crate::output::{self, Format};
use crate::repeated::{self, Winner};

/// The paths outside `/api`.
const ROOT_PATHS: [&str; 3] = ["metrics", "healthz", "readyz"];
/// An answer that is longer than this is printed as it arrives, without indentation.
const JSON_BYTES_MAX: usize = 64 << 20;

#[derive(Args, Debug)]
pub struct ApiArgs {
    /// A path such as /api/v1/nodes, or `nodes` for short. /api/openapi.json describes all paths
    path: String,
    /// The method. Default: GET, or POST if there are fields or an input
    #[arg(short = 'X', long, ignore_case = true, value_parser = ["GET", "POST", "PUT", "PATCH", "DELETE"])]
    method: Option<String>,
    /// A field of the body whose value is a text. With `-X GET`, fields go into the query
    #[arg(short = 'f', long, value_name = "NAME=TEXT", value_parser = text_field)]
    raw_field: Vec<(String, Value)>,
    /// Like --raw-field, but a value that is valid JSON, such as 3 or true, keeps its type
    #[arg(short = 'F', long, value_name = "NAME=VALUE", value_parser = typed_field)]
    field: Vec<(String, Value)>,
    /// A file with the body, in JSON or YAML; `-` is standard input
    #[arg(long, value_name = "FILE", conflicts_with_all = ["raw_field", "field"])]
    input: Option<PathBuf>,
    /// Print all pages of a list, one after the other
    #[arg(long)]
    paginate: bool,
}

fn text_field(text: &str) -> anyhow::Result<(String, Value)> {
    let (name, value) = text.split_once('=').context("write NAME=VALUE")?;
    Ok((name.to_string(), value.into()))
}

fn typed_field(text: &str) -> anyhow::Result<(String, Value)> {
    let (name, value) = text_field(text)?;
    Ok((name, value.as_str().and_then(|text| serde_json::from_str(text).ok()).unwrap_or(value)))
}

/// Expands a path to a full API path. The result begins with `/`, so the request and its token can go only to a peer.
fn whole_path(path: &str) -> Result<String, Failure> {
    if path.split('?').next().is_some_and(|path| path.contains("://")) {
        return Err(Failure::Usage(
            "give only the path, such as /api/v1/nodes; --api names the peers".to_string(),
        ));
    }
    let path = path.trim_start_matches('/');
    let is_whole = path.starts_with("api/") || ROOT_PATHS.contains(&path);
    Ok(if is_whole { format!("/{path}") } else { format!("/api/v1/{path}") })
}

fn with_parameter(path: &str, name: &str, value: &Value) -> String {
    let value = value.as_str().map_or_else(|| value.to_string(), str::to_string);
    let escaped = json::path(&[], &[(name, &value)]);
    let mark = if path.contains('?') { '&' } else { '?' };
    format!("{path}{mark}{}", escaped.split_once('?').unwrap_or_default().1)
}

pub(crate) async fn request(client: &Client, format: Format, args: ApiArgs) -> Done {
    let format = if format == Format::Table { Format::Json } else { format };
    let path = whole_path(&args.path)?;
    repeated::warn("--raw-field", &args.raw_field, Winner::Last);
    repeated::warn("--field", &args.field, Winner::Last);
    let mut fields = Map::from_iter(args.raw_field);
    for (name, value) in Map::from_iter(args.field) {
        if fields.insert(name.clone(), value).is_some() {
            crate::objects::warn([&format!(
                "`{name}` is given more than once: only the value of --field counts"
            )]);
        }
    }
    let has_body = !fields.is_empty() || args.input.is_some();
    let method =
        args.method.unwrap_or_else(|| if has_body { "POST" } else { "GET" }.to_string()).to_uppercase();
    if method == "GET" && args.input.is_none() {
        let path = fields.iter().fold(path, |path, (name, value)| with_parameter(&path, name, value));
        let mut next = get(client, format, &path).await?;
        while args.paginate
            && let Some(cursor) = next
        {
            next = get(client, format, &with_parameter(&path, "cursor", &cursor)).await?;
        }
        return Ok(());
    }
    if method == "GET" || args.paginate {
        return Err(Failure::Usage("--paginate is only for GET, and --input is not for GET".to_string()));
    }
    let body = match args.input {
        Some(file) => read_body(&file)?,
        None if fields.is_empty() => Body::None,
        None => Body::Json(fields.into()),
    };
    let body = match body {
        Body::Json(patch) if method == "PATCH" => Body::Patch(patch),
        other => other,
    };
    let method = method.parse().map_err(|_| Failure::Usage(format!("`{method}` is not a method")))?;
    match client.exchange(method, &path, body, None).await? {
        Value::Null => Ok(()),
        answer => output::object(format, &answer),
    }
}

fn read_body(file: &std::path::Path) -> Result<Body, Failure> {
    let text = if file.as_os_str() == "-" {
        rscaler_util::text::read(std::io::stdin())
    } else {
        rscaler_util::text::read_file(file)
    };
    let text = text.map_err(|error| Failure::Usage(format!("cannot read {}: {error}", file.display())))?;
    Ok(serde_json::from_str(&text).map_or(Body::Yaml(text), Body::Json))
}

/// Sends a GET request and prints the answer. JSON is printed as other commands print it, and anything else as it arrives. Returns the
/// cursor of the next page.
async fn get(client: &Client, format: Format, path: &str) -> Result<Option<Value>, Failure> {
    let mut pieces = client.stream(path).await?;
    let mut held = Vec::new();
    let mut may_be_json = true;
    while let Some(piece) = pieces.next().await {
        held.extend_from_slice(&piece?);
        may_be_json &= held.first().is_none_or(|first| b"{[".contains(first)) && held.len() <= JSON_BYTES_MAX;
        if !may_be_json {
            output::bytes(&std::mem::take(&mut held))?;
        }
    }
    let Ok(answer) = serde_json::from_slice::<Value>(&held) else {
        return output::bytes(&held).map(|()| None);
    };
    output::object(format, &answer)?;
    Ok(answer.get("next").filter(|cursor| !cursor.is_null()).cloned())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_path_always_leads_to_a_peer() {
        for (given, whole) in [
            ("nodes", "/api/v1/nodes"),
            ("/api/v1/nodes?a=b://c", "/api/v1/nodes?a=b://c"),
            ("metrics", "/metrics"),
            ("@example.org/x", "/api/v1/@example.org/x"),
        ] {
            assert_eq!(whole_path(given).unwrap(), whole);
        }
        assert!(whole_path("https://example.org/x").is_err());
        assert_eq!(with_parameter("/x?a=1", "b", &"c&d".into()), "/x?a=1&b=c%26d");
    }
}
