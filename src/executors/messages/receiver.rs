//! Requests to the receiver of a webhook, and what its answers mean.

use std::time::Duration;

use anyhow::{Context, anyhow};
use jiff::Timestamp;
use jiff::fmt::rfc2822::DateTimeParser;
use reqwest::header::{DATE, HeaderMap, HeaderName, RETRY_AFTER};
use reqwest::{Client, Method, RequestBuilder, Response, StatusCode, Url, redirect};
use rscaler_handle::Handle;
use rscaler_model::{PresetProperties, TokenUse, UrlForm, Value, WebhookAction};

use super::{Refusal, signature, text_of};
use crate::OutputSink;

/// How many bytes of a refusal are shown, and how many are read. More is read than shown, so that a secret that crosses the cut can be
/// masked.
const SHOWN_BYTES_MAX: usize = 300;
const READ_BYTES_MAX: usize = 16 << 10;
/// An answer may have at most this many headers.
const HEADERS_MAX: usize = 1000;
/// The minimum length of a path segment that is masked as a key. Shorter segments are ordinary words, which an answer may contain.
const KEY_BYTES_MIN: usize = 16;
/// The limits of a look-up.
const FOUND_BYTES_MAX: usize = 8 << 20;
const LOOK_UP_TIME_MAX: Duration = Duration::from_secs(5);

/// The receiver of an action, with its secrets decrypted.
pub(super) struct Receiver<'a> {
    client: Client,
    base: String,
    properties: &'static PresetProperties,
    pub(super) token: Option<String>,
    /// The last segment of the action's address, if the service takes it in the body.
    pub(super) topic: Option<String>,
    /// The header `Authorization`, and those of the action.
    headers: Vec<(String, String)>,
    signing_key: Option<String>,
    /// Knows the secrets, and masks them in answers.
    output: &'a OutputSink,
}

impl<'a> Receiver<'a> {
    pub(super) fn new(
        handle: &Handle,
        action: &WebhookAction,
        output: &'a OutputSink,
    ) -> anyhow::Result<Self> {
        let text = |value: Option<&Value>| text_of(handle, value, output);
        let token = text(action.token.as_ref())?;
        let properties = action.properties();
        let authorization = match (properties.token, &token) {
            (TokenUse::Header(scheme), Some(token)) => Some(format!("{scheme} {token}")),
            _ => None,
        };
        let mut headers = Vec::from_iter(authorization.map(|value| ("authorization".to_string(), value)));
        for (name, value) in &action.headers {
            headers.push((name.clone(), text(Some(value))?.unwrap_or_default()));
        }
        let tls = rscaler_trust::named(text(action.ca.as_ref())?.as_deref().map(str::as_bytes));
        let client = Client::builder()
            .tls_backend_preconfigured(tls.map_err(|error| anyhow!("`ca`: {error}"))?)
            // Redirects are not followed. They would send the headers with their keys to another address, and would lose the message.
            .redirect(redirect::Policy::none())
            // Malformed headers are tolerated, so that they don't make rscaler resend a message that the status shows as accepted.
            .http1_allow_obsolete_multiline_headers_in_responses(true)
            .http1_allow_spaces_after_header_name_in_responses(true)
            .http1_ignore_invalid_headers_in_responses(true)
            .http1_max_headers(HEADERS_MAX)
            .user_agent(concat!("rscaler/", env!("CARGO_PKG_VERSION")));
        let public = properties.public_url().unwrap_or_default();
        let base = text(action.url.as_ref())?.unwrap_or_else(|| public.to_string());
        if !matches!(action.url, Some(Value::Inline(_))) {
            Url::parse(&base).iter().flat_map(keys_in).for_each(|key| output.hide(key.as_bytes()));
        }
        let (base, topic) = if properties.url == UrlForm::Topic { split_topic(&base)? } else { (base, None) };
        Ok(Receiver {
            client: client.build().map_err(|error| anyhow!(cause(error)))?,
            base,
            properties,
            topic,
            token,
            headers,
            signing_key: text(action.signing_key.as_ref())?,
            output,
        })
    }

    /// A request to `path` behind the action's address, and the name of its host.
    fn request(&self, method: Method, path: &str) -> anyhow::Result<(RequestBuilder, String)> {
        let base = if path.is_empty() { self.base.as_str() } else { self.base.trim_end_matches('/') };
        let url = Url::parse(&format!("{base}{path}")).context("`url` is not a valid URL")?;
        let host = url.host_str().unwrap_or_default().to_string();
        let request = self.client.request(method, url);
        Ok((self.headers.iter().fold(request, |request, (name, value)| request.header(name, value)), host))
    }

    /// Posts the JSON text `body` as the message `id`, and returns what the receiver has answered.
    pub(super) async fn post(&self, path: &str, id: &str, body: String) -> Result<String, Refusal> {
        self.send(Method::POST, path, id, body).await
    }

    pub(super) async fn send(
        &self,
        method: Method,
        path: &str,
        id: &str,
        body: String,
    ) -> Result<String, Refusal> {
        let (mut request, host) = self.request(method, path)?;
        let now = Timestamp::now().as_second();
        request = request
            .header("content-type", "application/json")
            .header("webhook-id", id)
            .header("webhook-timestamp", now);
        if let Some(key) = &self.signing_key {
            request = request.header("webhook-signature", signature::header(key, id, now, &body));
        }
        let response = request
            .body(body)
            .send()
            .await
            .map_err(|error| Refusal::Temporary(format!("{host}: {}", cause(error))))?;
        let status = response.status();
        if status.is_success() {
            return Ok(format!("{host} answered {status}"));
        }
        let headers = response.headers().clone();
        let body = beginning(response, READ_BYTES_MAX).await;
        let excerpt = quoted(&self.output.cleaned(&body));
        let mut why = format!("{host} answered {status} {excerpt}").trim_end().to_string();
        if let Some((_, meaning)) = self.properties.meanings.iter().find(|(known, _)| status == *known) {
            why = format!("{why} (usually {meaning})");
        }
        Err(refusal(self.properties, status, asked_pause(&headers, &body, Timestamp::now()), why))
    }

    /// Reads JSON. `None` if that fails in any way.
    pub(super) async fn look_up(&self, path: &str, query: &[(&str, &str)]) -> Option<serde_json::Value> {
        let request = self.request(Method::GET, path).ok()?.0.query(query).timeout(LOOK_UP_TIME_MAX);
        let response = request.send().await.ok()?.error_for_status().ok()?;
        serde_json::from_str(&beginning(response, FOUND_BYTES_MAX).await).ok()
    }
}

/// The parts of a secret address that may be its key. Receivers quote them in their errors, together or one by one: Slack has the
/// key in the path, and Teams in the query.
fn keys_in(url: &Url) -> Vec<String> {
    let segments = url.path().split('/').filter(|segment| segment.len() >= KEY_BYTES_MIN);
    let pairs = url.query().into_iter().flat_map(|query| query.split('&'));
    let values = pairs.map(|pair| pair.split_once('=').map_or(pair, |(_, value)| value));
    let written = segments.chain(values).chain([url.path()]).chain(url.password()).map(str::to_string);
    written.chain(url.query_pairs().map(|(_, value)| value.into_owned())).collect()
}

/// Returns the beginning of an answer as one line, because proxies answer with whole pages.
fn quoted(answer: &str) -> String {
    answer[..answer.floor_char_boundary(SHOWN_BYTES_MAX)].split_whitespace().collect::<Vec<_>>().join(" ")
}

/// An address without its last segment, and that segment.
fn split_topic(address: &str) -> anyhow::Result<(String, Option<String>)> {
    let mut url = Url::parse(address).context("`url` is not a valid URL")?;
    let path = url.path().trim_end_matches('/').to_string();
    let (rest, topic) =
        path.rsplit_once('/').context("`url` lacks its topic, as in https://ntfy.sh/my-topic")?;
    url.set_path(&format!("{rest}/"));
    Ok((url.into(), Some(topic.to_string())))
}

fn refusal(
    properties: &PresetProperties,
    status: StatusCode,
    pause: Option<Duration>,
    why: String,
) -> Refusal {
    match (status.as_u16(), pause) {
        (status, _) if properties.refusals.contains(&status) => Refusal::Permanent(why),
        (429, _) | (_, Some(_)) => Refusal::Busy(why, pause.unwrap_or_default()),
        _ => Refusal::Temporary(why),
    }
}

/// The pause that `Retry-After` asks for, or Telegram in its body.
fn asked_pause(headers: &HeaderMap, body: &str, now: Timestamp) -> Option<Duration> {
    let of_header = header_text(headers, RETRY_AFTER).and_then(|text| match text.parse::<f64>() {
        Ok(seconds) => Duration::try_from_secs_f64(seconds).ok(),
        Err(_) => {
            // The date comes from the receiver's clock, so it is compared with the `Date` of the answer.
            let now = header_text(headers, DATE).and_then(parse_date).unwrap_or(now);
            Some(Duration::try_from(parse_date(text)?.duration_since(now)).unwrap_or_default())
        }
    });
    of_header.or_else(|| {
        let body: serde_json::Value = serde_json::from_str(body).ok()?;
        body["parameters"]["retry_after"].as_u64().map(Duration::from_secs)
    })
}

fn header_text(headers: &HeaderMap, name: HeaderName) -> Option<&str> {
    headers.get(name).and_then(|value| value.to_str().ok()).map(str::trim)
}

fn parse_date(text: &str) -> Option<Timestamp> {
    DateTimeParser::new().parse_timestamp(text).ok()
}

async fn beginning(mut response: Response, bytes_max: usize) -> String {
    let mut bytes = Vec::new();
    while bytes.len() < bytes_max
        && let Ok(Some(chunk)) = response.chunk().await
    {
        bytes.extend_from_slice(&chunk);
    }
    String::from_utf8_lossy(&bytes).into_owned()
}

/// The innermost cause of an error, without the address, which may be secret.
fn cause(error: reqwest::Error) -> String {
    rscaler_util::errors::root_cause(&error.without_url())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn an_answer_is_shown_in_one_line_and_without_any_key_of_a_secret_address() {
        let url = "https://ops:pass-word@example.com/services/0123456789abcdefgh?sp=1&sig=sign%2Fature";
        let mut secrets = rscaler_ssh::mask::Secrets::default();
        keys_in(&url.parse().unwrap()).iter().for_each(|key| secrets.add(key.as_bytes()));
        for (answer, expected) in [
            (
                "Cannot POST /services/0123456789abcdefgh?sp=1&sig=sign%2Fature",
                "Cannot POST ***?sp=1&sig=***",
            ),
            ("services know no 0123456789abcdefgh", "services know no ***"),
            ("<html>\r\n  wrong: sign/ature,\tpass-word\n</html>\n", "<html> wrong: ***, *** </html>"),
        ] {
            assert_eq!(quoted(&secrets.clean_text(answer)), expected);
        }
    }

    #[test]
    fn an_answer_says_whether_and_when_to_try_again() {
        let now = "2026-10-21T07:27:00Z".parse().unwrap();
        let date = ("retry-after", "Wed, 21 Oct 2026 07:28:00 GMT");
        let busy = |seconds| Refusal::Busy(String::new(), Duration::from_secs(seconds));
        for (status, headers, body, expected) in [
            (429, vec![("retry-after", "30")], "", busy(30)),
            (503, vec![date], "", busy(60)),
            (503, vec![date, ("date", "Wed, 21 Oct 2026 07:27:50 GMT")], "", busy(10)),
            (503, vec![("retry-after", "Tue, 20 Oct 2026 07:28:00 GMT")], "", busy(0)),
            (429, vec![], r#"{"ok": false, "parameters": {"retry_after": 17}}"#, busy(17)),
            (429, vec![("retry-after", "-1")], "[]", busy(0)),
            (500, vec![("retry-after", "soon")], "", Refusal::Temporary(String::new())),
            (401, vec![], "", Refusal::Temporary(String::new())),
            (400, vec![("retry-after", "30")], "", Refusal::Permanent(String::new())),
            (410, vec![], "", Refusal::Permanent(String::new())),
        ] {
            let mut all = HeaderMap::new();
            for (name, value) in &headers {
                all.insert(*name, value.parse().unwrap());
            }
            let found = refusal(
                PresetProperties::of(None),
                StatusCode::from_u16(status).unwrap(),
                asked_pause(&all, body, now),
                String::new(),
            );
            assert_eq!(found, expected, "{status} {headers:?}");
        }
    }
}
