//! Requests to any endpoint, with JSON values as bodies. `rscaler api` sends them; other commands use the typed calls of [`Client`].

use reqwest::Method;
use serde_json::Value;

use super::calls::segment;
use super::{ByteStream, Call, Client, Error};

/// The body of a request.
#[derive(Clone, Debug, Default)]
pub enum Body {
    /// No body.
    #[default]
    None,
    /// JSON.
    Json(Value),
    /// A JSON merge patch (RFC 7396).
    Patch(Value),
    /// YAML documents.
    Yaml(String),
}

/// A path below `/api/v1` with a query string. Every part is escaped.
pub fn path(segments: &[&str], query: &[(&str, &str)]) -> String {
    let segments: Vec<String> = segments.iter().map(|part| format!("/{}", segment(part))).collect();
    let query: Vec<String> =
        query.iter().map(|(name, value)| format!("{}={}", segment(name), segment(value))).collect();
    let mark = if query.is_empty() { "" } else { "?" };
    format!("/api/v1{}{mark}{}", segments.concat(), query.join("&"))
}

impl Client {
    /// Sends a request to a [`path`], and returns the answer, which is null if it has no body. With a `version`, the request succeeds only
    /// if the object still has that version.
    pub async fn exchange(
        &self,
        method: Method,
        path: &str,
        body: Body,
        version: Option<u64>,
    ) -> Result<Value, Error> {
        let call = Call::new(method, path).if_version(version);
        let call = match body {
            Body::None => call,
            Body::Json(value) => call.json(&value)?,
            Body::Patch(value) => call.body("application/merge-patch+json", value.to_string().into()),
            Body::Yaml(text) => call.body("application/yaml", text.into()),
        };
        let answer = self.read(call).await?;
        if answer.body.is_empty() { Ok(Value::Null) } else { answer.json() }
    }

    /// Streams the answer at a [`path`].
    pub async fn stream(&self, path: &str) -> Result<ByteStream, Error> {
        self.bytes(Call::get(path).streams()).await
    }
}
