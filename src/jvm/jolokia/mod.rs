//! A client for Jolokia, which provides JMX as JSON over HTTP. Everything that is read from a JVM at one time is one POST.

mod browse;
mod client;
mod names;
mod parts;
mod read;
mod scrape;
#[cfg(test)]
mod testing;
mod values;
mod whole;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use http::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE, HOST, ORIGIN, USER_AGENT};
use http::{Request, StatusCode};
use parking_lot::Mutex;
use reqwest::Url;
use rscaler_ssh::Pool;
use serde_json::{Value, json};
use tokio::time::timeout;

use self::client::Client;
pub(super) use self::names::is_pattern;
use self::read::Suspects;
use self::whole::Described;
use super::address::{Address, SshHost};
use super::error::{Fault, FaultKind};
use super::wire::Invocation;

/// The maximum number of objects and lists in an answer. Each takes some hundred bytes of memory, even if its text is short.
const ANSWER_PARTS_MAX: usize = 300_000;
/// The maximum number of values in an answer. Each takes 32 bytes of memory, even if it has one digit.
const ANSWER_VALUES_MAX: usize = 2_000_000;
const OPTIONS: &str = "ignoreErrors=true&canonicalNaming=false&maxDepth=8&includeStackTrace=false";
/// How many POSTs run at once, if values must be read separately.
const POSTS_AT_ONCE: usize = 8;
/// The prefix of error messages that Jolokia before 2.4.2 returns in place of a value.
const ERROR: &str = "ERROR: ";
/// The end of the message with which an agent refuses a request's origin.
const ORIGIN_REFUSED: &str = "is not allowed to call this agent";

pub(super) struct Jolokia {
    http: Client,
    url: Url,
    /// The same URL with our options, and with the name for which the certificate must be valid.
    target: Url,
    credentials: Option<(String, rscaler_ssh::Secret)>,
    /// Whether the agent has refused a request without `Origin`.
    wants_origin: AtomicBool,
    suspects: Mutex<Suspects>,
    described: Mutex<Described>,
}

/// Refuses an answer that would take many times its own size of memory once it is parsed. The estimate also counts brackets and commas
/// within strings.
fn check_parts(body: &[u8]) -> Result<(), Fault> {
    if memchr::memchr2_iter(b'{', b'[', body).count() > ANSWER_PARTS_MAX {
        return Err(too_many(ANSWER_PARTS_MAX, "objects and lists"));
    }
    if memchr::memchr_iter(b',', body).count() > ANSWER_VALUES_MAX {
        return Err(too_many(ANSWER_VALUES_MAX, "values"));
    }
    Ok(())
}

fn too_many(max: usize, what: &str) -> Fault {
    Fault::new(FaultKind::TooLarge, format!("an answer has more than {max} {what}"))
}

impl Jolokia {
    /// Creates a client. If `through` is set, connections go through that node's SSH connection.
    pub(super) fn new(
        url: &str,
        address: &Address,
        through: Option<(Pool, Arc<SshHost>)>,
    ) -> Result<Jolokia, Fault> {
        let url = Url::parse(url)
            .map_err(|error| Fault::new(FaultKind::Invalid, format!("`{url}` is not a URL: {error}")))?;
        let http = Client::new(&url, address, through)?;
        let mut target = url.clone();
        target.set_query(Some(
            &url.query().map_or_else(|| OPTIONS.to_string(), |own| format!("{own}&{OPTIONS}")),
        ));
        if address.tls {
            // This only fails for an IPv6 address, which no server needs in order to choose a site.
            let _ = target.set_host(Some(&address.server_name));
        }
        Ok(Jolokia {
            http,
            url,
            target,
            credentials: address.credentials.clone(),
            wants_origin: AtomicBool::new(false),
            suspects: Mutex::default(),
            described: Mutex::default(),
        })
    }

    /// Posts requests and returns their answers in the same order.
    ///
    /// A policy with `strict-checking` wants the header `Origin`. Other agents don't get it: behind a proxy that ends TLS, they
    /// refuse an origin with `https`.
    async fn post(&self, requests: &[Value], limit: Duration) -> Result<Vec<Value>, Fault> {
        let began = Instant::now();
        if !self.wants_origin.load(Ordering::Relaxed) {
            match self.send(requests, None, limit).await {
                Err(fault) if refuses_origin(&fault) => self.wants_origin.store(true, Ordering::Relaxed),
                answers => return answers,
            }
        }
        let origin = self.target.origin().ascii_serialization();
        match self.send(requests, Some(&origin), limit.saturating_sub(began.elapsed())).await {
            Err(fault) if fault.kind == FaultKind::Authentication => {
                // The next request is tried without `Origin` again, because the agent's policy may have changed by then.
                self.wants_origin.store(false, Ordering::Relaxed);
                let hint = match refuses_origin(&fault) {
                    true => {
                        format!(": add `<allow-origin>{origin}</allow-origin>` to its jolokia-access.xml")
                    }
                    false => String::new(),
                };
                Err(Fault::new(fault.kind, format!("{}{hint}", fault.text)))
            }
            answers => answers,
        }
    }

    async fn send(
        &self,
        requests: &[Value],
        origin: Option<&str>,
        limit: Duration,
    ) -> Result<Vec<Value>, Fault> {
        let path = format!("{}?{}", self.target.path(), self.target.query().unwrap_or_default());
        let mut request = Request::post(path)
            .header(HOST, self.target.authority())
            .header(USER_AGENT, concat!("rscaler/", env!("CARGO_PKG_VERSION")))
            .header(ACCEPT, "*/*")
            .header(CONTENT_TYPE, "application/json");
        if let Some(origin) = origin {
            request = request.header(ORIGIN, origin);
        }
        if let Some((user, password)) = &self.credentials {
            let login = BASE64_STANDARD.encode(format!("{user}:{}", password.expose()));
            request = request.header(AUTHORIZATION, format!("Basic {login}"));
        }
        let request = request.body(json!(requests).to_string().into());
        let request = request.map_err(|error| self.http.fault(FaultKind::Invalid, &error.to_string()))?;
        let exchange = async {
            // Connecting has a shorter limit than the request, so that an unreachable agent is not mistaken for a slow one.
            let answering = self.http.send(request, limit.mul_f64(0.9)).await?;
            let status = answering.response.status();
            self.check_status(status)?;
            Ok::<_, Fault>((status, self.http.body(answering).await?))
        };
        let Ok(exchanged) = timeout(limit, exchange).await else {
            return Err(self.http.fault(FaultKind::TimedOut, "operation timed out"));
        };
        let (status, body) = exchanged?;
        check_parts(&body)?;
        self.answers(status, &body, requests.len())
    }

    /// Accepts the statuses of an agent that has read the request, even if it failed. The body then says why.
    fn check_status(&self, status: StatusCode) -> Result<(), Fault> {
        let url = &self.url;
        match status {
            StatusCode::BAD_REQUEST | StatusCode::FORBIDDEN | StatusCode::INTERNAL_SERVER_ERROR => Ok(()),
            _ if status.is_success() => Ok(()),
            StatusCode::UNAUTHORIZED => Err(self.refused_login(status)),
            _ => {
                let may_lack_slash = status == StatusCode::NOT_FOUND || status.is_redirection();
                let hint = match may_lack_slash && !url.path().ends_with('/') {
                    true => "; many agents need a `/` at the end of the URL",
                    false => "",
                };
                Err(Fault::new(FaultKind::Unreachable, format!("{url} answers {status}{hint}")))
            }
        }
    }

    fn refused_login(&self, status: StatusCode) -> Fault {
        Fault::new(FaultKind::Authentication, format!("{} refuses user or password ({status})", self.url))
    }

    /// The answers to `count` requests in a body.
    fn answers(&self, status: StatusCode, body: &[u8], count: usize) -> Result<Vec<Value>, Fault> {
        let url = &self.url;
        match serde_json::from_slice::<Value>(body) {
            Ok(one) if status == StatusCode::FORBIDDEN && refuses_origin(&fault(&one)) => Err(fault(&one)),
            _ if status == StatusCode::FORBIDDEN => Err(self.refused_login(status)),
            Ok(Value::Array(answers)) if answers.len() == count => Ok(answers),
            Ok(Value::Array(answers)) => {
                let message = format!("{url} gave {} answers to {count} requests", answers.len());
                Err(Fault::new(FaultKind::Threw, message))
            }
            Ok(Value::Object(one)) if one.contains_key("error") => Err(fault(&Value::Object(one))),
            _ if !status.is_success() => {
                let kind = if status.is_client_error() { FaultKind::Invalid } else { FaultKind::Threw };
                Err(Fault::new(
                    kind,
                    format!("{url} answers {status}: {}", String::from_utf8_lossy(body).trim()),
                ))
            }
            Err(error) if body.starts_with(b"[") => {
                Err(Fault::new(FaultKind::Threw, format!("the answer of {url} is not valid JSON: {error}")))
            }
            _ => {
                Err(Fault::new(FaultKind::Unreachable, format!("the server at {url} is not a Jolokia agent")))
            }
        }
    }

    pub(super) async fn invoke(&self, what: &Invocation, limit: Duration) -> Result<String, Fault> {
        let operation = match what.signature.is_empty() {
            true => what.operation.clone(),
            false => format!("{}({})", what.operation, what.signature.join(",")),
        };
        let request =
            json!({"type": "exec", "mbean": what.mbean, "operation": operation, "arguments": what.args});
        let answer = self.post(&[request], limit).await?.pop().unwrap_or_default();
        match content(&answer)? {
            Value::Null => Ok(String::new()),
            Value::String(text) => Ok(text.clone()),
            other => Ok(other.to_string()),
        }
    }
}

/// Escapes one part of a Jolokia path, in which slashes separate the parts.
fn escaped(part: &str) -> String {
    part.replace('!', "!!").replace('/', "!/")
}

/// Whether one of its requests may be the reason why a whole POST failed.
fn may_be_caused_by_one_request(fault: &Fault) -> bool {
    !matches!(fault.kind, FaultKind::Unreachable | FaultKind::Authentication)
}

fn refuses_origin(fault: &Fault) -> bool {
    fault.kind == FaultKind::Authentication && fault.text.contains(ORIGIN_REFUSED)
}

/// The value in an answer, or its error.
fn content(answer: &Value) -> Result<&Value, Fault> {
    if answer["status"] == 200 { Ok(&answer["value"]) } else { Err(fault(answer)) }
}

fn fault(answer: &Value) -> Fault {
    let error = answer["error"].as_str().unwrap_or("Jolokia reported a failure without a reason");
    let kind = match answer["error_type"].as_str().unwrap_or_default() {
        "javax.management.InstanceNotFoundException" | "javax.management.AttributeNotFoundException" => {
            FaultKind::Missing
        }
        "java.lang.IllegalArgumentException" if error.contains("No matching attributes") => {
            FaultKind::Missing
        }
        "javax.management.MalformedObjectNameException" | "java.lang.IllegalArgumentException" => {
            FaultKind::Invalid
        }
        "java.lang.SecurityException" => FaultKind::Authentication,
        _ if answer["status"] == 403 => FaultKind::Authentication,
        _ if answer["status"] == 400 => FaultKind::Invalid,
        _ => FaultKind::Threw,
    };
    Fault::new(kind, error)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::testing::{agent, client};
    use super::*;

    #[test]
    fn an_answer_that_would_take_much_more_memory_than_its_size_is_refused() {
        let list = |value: &str, count: usize| format!("[{}{value}]", format!("{value},").repeat(count - 1));
        let refused = |body: String| check_parts(body.as_bytes()).err().map(|fault| fault.kind);
        assert_eq!(refused(list("{}", ANSWER_PARTS_MAX - 1)), None);
        assert_eq!(refused(list("{}", ANSWER_PARTS_MAX)), Some(FaultKind::TooLarge));
        assert_eq!(refused(list("1", ANSWER_VALUES_MAX)), None);
        assert_eq!(refused(list("1", ANSWER_VALUES_MAX + 2)), Some(FaultKind::TooLarge));
    }

    #[tokio::test]
    async fn an_origin_is_sent_only_to_an_agent_that_wants_one() {
        let refusal =
            |status| (status, json!({"status": 403, "error": "Origin x is not allowed to call this agent"}));
        let requests = [json!({"type": "version"})];
        let limit = Duration::from_secs(60);
        for (is_strict, status) in [(true, 200), (true, 403), (false, 200)] {
            let jolokia =
                agent(move |head, _| match head.contains("origin: http://127.0.0.1:") == is_strict {
                    true => (200, json!([{"status": 200}])),
                    false => refusal(status),
                })
                .await;
            jolokia.post(&requests, limit).await.unwrap();
            assert_eq!(jolokia.wants_origin.load(Ordering::Relaxed), is_strict);
        }
        let fault = agent(move |_, _| refusal(200)).await.post(&requests, limit).await.unwrap_err();
        assert!(fault.text.contains("<allow-origin>http://127.0.0.1:"), "{fault:?}");
    }

    #[test]
    fn the_failure_of_a_whole_post_keeps_its_reason() {
        let agent = client("http://127.0.0.1:1/jolokia");
        for (status, body, is_of_a_request, says) in [
            (400, r#"{"status": 400, "error": "Invalid character ':'"}"#, true, "Invalid character"),
            (400, "Invalid object name", true, "400 Bad Request: Invalid object name"),
            (500, "", true, "500"),
            (200, r#"[{"status": 200, "value": NaN}]"#, true, "not valid JSON"),
            (200, r#"{"status": 403, "error": "No access from client"}"#, false, "No access"),
            (200, "<html>", false, "not a Jolokia agent"),
            (403, "<html>", false, "refuses user or password"),
            (404, "", false, "need a `/`"),
            (503, "", false, "503"),
        ] {
            let status = StatusCode::from_u16(status).unwrap();
            let fault = agent.check_status(status).and_then(|()| agent.answers(status, body.as_bytes(), 1));
            let fault = fault.unwrap_err();
            assert!(
                may_be_caused_by_one_request(&fault) == is_of_a_request && fault.text.contains(says),
                "{fault:?}"
            );
        }
    }
}
