//! Posts a message.

use async_trait::async_trait;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use reqwest::{Client, Response, Url, redirect};
use ring::hmac;
use rscaler_api::client::Trust;
use rscaler_raft::command::Ending;
use rscaler_raft::model::{Preset, Value, WebhookAction};

use super::template::Syntax;
use super::{MessageExecutor, attempt, filled, presets};
use crate::executors::{Executor, Work};

/// The most of an answer that is shown, and the most that is read. The rest of that may hold the end of a secret.
const SHOWN_BYTES_MAX: usize = 300;
const READ_BYTES_MAX: usize = 16 << 10;

#[async_trait]
impl Executor<WebhookAction> for MessageExecutor {
    async fn execute(&self, action: &WebhookAction, work: &Work) -> Ending {
        attempt(self.post(action, work), work).await
    }
}

impl MessageExecutor {
    async fn post(&self, action: &WebhookAction, work: &Work) -> Result<String, String> {
        let message = self.message(work)?;
        let token = self.text(action.token.as_ref(), work)?;
        let base = self.text(action.url.as_ref(), work)?;
        let base = base.as_deref().or(action.preset.and_then(Preset::url)).unwrap_or_default();
        let post = presets::post(action, &message, token.as_deref());
        let url = if post.path.is_empty() {
            base.to_string()
        } else {
            format!("{}{}", base.trim_end_matches('/'), post.path)
        };
        let url = Url::parse(&url).map_err(|error| format!("`url` is no address: {error}"))?;
        let host = url.host_str().unwrap_or_default().to_string();
        // Receivers quote the path in their errors, and it is often the key.
        if url.path().len() > 1 && !matches!(action.url, Some(Value::Inline(_))) {
            work.output.hide(url.path().as_bytes());
        }
        let body = filled(action.body.as_deref(), Syntax::Json, &message, work)
            .await?
            .unwrap_or_else(|| post.body.to_string());

        let trust =
            self.text(action.ca.as_ref(), work)?.map_or(Trust::System, |pem| Trust::Named(pem.into_bytes()));
        let client = Client::builder()
            .tls_backend_preconfigured(trust.client_config().map_err(|error| format!("`ca`: {error}"))?)
            // A redirect would take the headers with their keys elsewhere, and the message nowhere.
            .redirect(redirect::Policy::none())
            .user_agent(concat!("rscaler/", env!("CARGO_PKG_VERSION")));
        let now = jiff::Timestamp::now().as_second();
        let mut request = client.build().map_err(cause)?.post(url);
        request = request
            .header("content-type", "application/json")
            .header("webhook-id", &message.id)
            .header("webhook-timestamp", now);
        if let Some(authorization) = post.authorization {
            request = request.header("authorization", authorization);
        }
        if let Some(key) = self.text(action.signing_key.as_ref(), work)? {
            request = request.header("webhook-signature", signature(&key, &message.id, now, &body));
        }
        for (name, value) in &action.headers {
            request = request.header(name, self.text(Some(value), work)?.unwrap_or_default());
        }
        let response =
            request.body(body).send().await.map_err(|error| format!("{host}: {}", cause(error)))?;
        let status = response.status();
        if status.is_success() {
            return Ok(format!("{host} answered {status}"));
        }
        let said = work.output.cleaned(&beginning(response).await);
        Err(format!("{host} answered {status} {}", said[..said.floor_char_boundary(SHOWN_BYTES_MAX)].trim()))
    }
}

async fn beginning(mut response: Response) -> String {
    let mut bytes = Vec::new();
    while bytes.len() < READ_BYTES_MAX
        && let Ok(Some(chunk)) = response.chunk().await
    {
        bytes.extend_from_slice(&chunk);
    }
    String::from_utf8_lossy(&bytes).into_owned()
}

/// The innermost cause of an error, without the address, which may be secret.
fn cause(error: reqwest::Error) -> String {
    let error = error.without_url();
    let causes = std::iter::successors(Some(&error as &dyn std::error::Error), |error| error.source());
    causes.last().map(ToString::to_string).unwrap_or_default()
}

/// The header `webhook-signature` of Standard Webhooks. Its libraries write keys as `whsec_` and Base64.
fn signature(key: &str, id: &str, timestamp: i64, body: &str) -> String {
    let decoded = key.strip_prefix("whsec_").and_then(|key| STANDARD.decode(key).ok());
    let key = hmac::Key::new(hmac::HMAC_SHA256, decoded.as_deref().unwrap_or(key.as_bytes()));
    format!("v1,{}", STANDARD.encode(hmac::sign(&key, format!("{id}.{timestamp}.{body}").as_bytes())))
}
