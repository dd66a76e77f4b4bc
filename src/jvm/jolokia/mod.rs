//! A client for Jolokia, which provides JMX as JSON over HTTP. Everything that is read from a JVM at one time is one POST.

mod browse;
mod names;
mod values;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use futures::{StreamExt, stream};
use parking_lot::Mutex;
use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use reqwest::{Client, StatusCode, Url};
use rscaler_api::client::Trust;
use serde_json::{Value, json};
use tokio::net::lookup_host;

use self::names::instance;
pub(super) use self::names::is_pattern;
use self::values::pick;
use super::address::Address;
use super::error::{Fault, FaultKind};
use super::wire::{Group, GroupAnswer, Instance, Invocation};

const ANSWER_BYTES_MAX: usize = 16 << 20;
/// The maximum number of objects and lists in an answer. Each takes some hundred bytes of memory, even if its text is short.
const ANSWER_PARTS_MAX: usize = 300_000;
/// The maximum number of values in an answer. Each takes 32 bytes of memory, even if it has one digit.
const ANSWER_VALUES_MAX: usize = 2_000_000;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// The maximum number of MBeans for one pattern.
const INSTANCES_MAX: usize = 1000;
/// How many POSTs run at once, if values must be read separately.
const POSTS_AT_ONCE: usize = 8;
/// After an MBean gave no answer, it is not read for this long.
const REFUSED_FOR: Duration = Duration::from_secs(60);
/// The prefix of error messages that Jolokia returns in place of a value.
const ERROR: &str = "ERROR: ";

pub(super) struct Jolokia {
    http: Client,
    url: Url,
    /// The same URL, but with the name for which the certificate must be valid.
    target: Url,
    credentials: Option<(String, crate::ssh::Secret)>,
    spoilt: Mutex<Spoilt>,
}

/// Refuses an answer that would take many times its own size of memory once it is parsed. Marks within texts count, too.
fn check_parts(body: &[u8]) -> Result<(), Fault> {
    let too_many = |max: usize, what: &str| {
        Err(Fault::new(FaultKind::TooLarge, format!("an answer has more than {max} {what}")))
    };
    if memchr::memchr2_iter(b'{', b'[', body).count() > ANSWER_PARTS_MAX {
        return too_many(ANSWER_PARTS_MAX, "objects and lists");
    }
    if memchr::memchr_iter(b',', body).count() > ANSWER_VALUES_MAX {
        return too_many(ANSWER_VALUES_MAX, "values");
    }
    Ok(())
}

/// MBeans that hang or are too large. If such an MBean is read together with others, the whole request fails.
#[derive(Default)]
struct Spoilt {
    /// The last request failed for this reason. Next time each MBean is read alone, to find out which one is the cause.
    is_apart: bool,
    /// The MBeans that caused this, with the error, and until when they are not read.
    refused: HashMap<String, (Fault, Instant)>,
}

impl Jolokia {
    pub(super) fn new(url: &str, address: &Address) -> Result<Jolokia, Fault> {
        let invalid = |text: String| Fault::new(FaultKind::Invalid, text);
        let url = Url::parse(url).map_err(|error| invalid(format!("`{url}` is not a URL: {error}")))?;
        let trust = match address.trust_store.is_empty() {
            true => Trust::System,
            false => Trust::Named(address.trust_store.clone()),
        };
        let tls = trust.client_config().map_err(|error| invalid(format!("the trust store: {error}")))?;
        let target = named(&url, address)?;
        let host = url.host_str().unwrap_or_default().trim_matches(['[', ']']).to_string();
        let http = Client::builder()
            .dns_resolver(At(host))
            .tls_backend_preconfigured(tls)
            .connect_timeout(CONNECT_TIMEOUT)
            .redirect(reqwest::redirect::Policy::none())
            .no_proxy()
            .user_agent(concat!("rscaler/", env!("CARGO_PKG_VERSION")))
            .build()
            .map_err(|error| invalid(format!("the HTTP client can't be created: {error}")))?;
        Ok(Jolokia { http, url, target, credentials: address.credentials.clone(), spoilt: Mutex::default() })
    }

    /// Posts requests and returns their answers in the same order.
    async fn post(&self, requests: &[Value], limit: Duration) -> Result<Vec<Value>, Fault> {
        let mut request = self
            .http
            .post(self.target.clone())
            .query(&[
                ("ignoreErrors", "true"),
                ("canonicalNaming", "false"),
                ("maxDepth", "8"),
                ("includeStackTrace", "false"),
            ])
            .timeout(limit)
            .json(requests);
        if let Some((user, password)) = &self.credentials {
            request = request.basic_auth(user, Some(password.expose()));
        }
        let failed = |error: reqwest::Error| {
            let kind = if error.is_timeout() { FaultKind::TimedOut } else { FaultKind::Unreachable };
            let why = innermost(&error);
            let hint = match why.contains("not valid for name") {
                true => "; if that is right, set `tls_server_name`",
                false => "",
            };
            Fault::new(kind, format!("{}: {why}{hint}", self.url))
        };
        let mut response = request.send().await.map_err(failed)?;
        match response.status() {
            status if status.is_success() => {}
            StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN => {
                let text = format!("{} refuses user or password ({})", self.url, response.status());
                return Err(Fault::new(FaultKind::Authentication, text));
            }
            status => {
                return Err(Fault::new(FaultKind::Unreachable, format!("{} answers {status}", self.url)));
            }
        }
        let mut body = Vec::new();
        while let Some(chunk) = response.chunk().await.map_err(failed)? {
            if body.len() + chunk.len() > ANSWER_BYTES_MAX {
                let text = format!("an answer has more than {} MiB", ANSWER_BYTES_MAX >> 20);
                return Err(Fault::new(FaultKind::TooLarge, text));
            }
            body.extend_from_slice(&chunk);
        }
        check_parts(&body)?;
        match serde_json::from_slice(&body) {
            Ok(Value::Array(answers)) if answers.len() == requests.len() => Ok(answers),
            Ok(Value::Object(one)) if one.contains_key("error") => Err(fault(&Value::Object(one))),
            _ => Err(Fault::new(
                FaultKind::Unreachable,
                format!("the server at {} is not a Jolokia agent", self.url),
            )),
        }
    }

    pub(super) async fn read(&self, groups: &[Group], limit: Duration) -> Result<Vec<GroupAnswer>, Fault> {
        let (is_apart, refused) = {
            let mut spoilt = self.spoilt.lock();
            spoilt.refused.retain(|_, (_, until)| Instant::now() < *until);
            (std::mem::take(&mut spoilt.is_apart), spoilt.refused.clone())
        };
        let asked: Vec<&Group> = groups.iter().filter(|(mbean, _)| !refused.contains_key(mbean)).collect();
        let answers = if is_apart {
            let each: Vec<_> = asked.iter().map(|group| self.one(group, limit / 2)).collect();
            stream::iter(each).buffered(POSTS_AT_ONCE).collect().await
        } else if asked.is_empty() {
            Vec::new()
        } else {
            let requests: Vec<Value> = asked.iter().map(|group| request(group)).collect();
            let answers = self.post(&requests, limit).await.inspect_err(|fault| {
                self.spoilt.lock().is_apart = is_spoilt(fault);
            })?;
            asked.iter().zip(answers).map(|(group, answer)| values(group, &answer)).collect()
        };
        let mut answers = answers.into_iter();
        let refusal = |mbean: &String| refused.get(mbean).map(|(fault, _)| Err(fault.clone()));
        Ok(groups.iter().filter_map(|(mbean, _)| refusal(mbean).or_else(|| answers.next())).collect())
    }

    /// Reads one MBean. If it gives no answer, it is not read again for some time.
    async fn one(&self, group: &Group, limit: Duration) -> GroupAnswer {
        let answer = self.post(&[request(group)], limit).await.inspect_err(|fault| {
            if is_spoilt(fault) {
                let refused = (fault.clone(), Instant::now() + REFUSED_FOR);
                self.spoilt.lock().refused.insert(group.0.clone(), refused);
            }
        });
        values(group, &answer?.pop().unwrap_or_default())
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

/// Resolves every name to the host's address. The certificate may be valid for another name, and the HTTP library checks it
/// against the name that it connects to.
struct At(String);

impl Resolve for At {
    fn resolve(&self, _: Name) -> Resolving {
        let host = self.0.clone();
        Box::pin(async move {
            let found: Vec<SocketAddr> = lookup_host((host.as_str(), 0)).await?.collect();
            Ok(Box::new(found.into_iter()) as Addrs)
        })
    }
}

/// Replaces the host in `url` with the name for which the certificate must be valid.
fn named(url: &Url, address: &Address) -> Result<Url, Fault> {
    let mut named = url.clone();
    let host = url.host_str().unwrap_or_default().trim_matches(['[', ']']);
    if address.tls && !host.eq_ignore_ascii_case(&address.server_name) {
        let is_set = named.set_host(Some(&address.server_name)).is_ok();
        // The HTTP library would connect to an IP address directly, instead of to the host.
        if !is_set || named.domain().is_none() {
            let text = format!("tls_server_name: `{}` is not a DNS name", address.server_name);
            return Err(Fault::new(FaultKind::Invalid, text));
        }
    }
    Ok(named)
}

fn request((mbean, wanted): &Group) -> Value {
    let attributes: BTreeSet<&str> = wanted.iter().map(|one| one.attribute.as_str()).collect();
    json!({"type": "read", "mbean": mbean, "attribute": attributes})
}

/// Whether one attribute that hangs or is too large may be the reason why the whole request failed.
fn is_spoilt(fault: &Fault) -> bool {
    matches!(fault.kind, FaultKind::TimedOut | FaultKind::TooLarge)
}

fn innermost(error: &dyn std::error::Error) -> String {
    let mut inner: &dyn std::error::Error = error;
    while let Some(cause) = inner.source() {
        inner = cause;
    }
    inner.to_string()
}

/// The value in an answer, or its error.
fn content(answer: &Value) -> Result<&Value, Fault> {
    if answer["status"] == 200 { Ok(&answer["value"]) } else { Err(fault(answer)) }
}

fn fault(answer: &Value) -> Fault {
    let kind = match answer["error_type"].as_str().unwrap_or_default() {
        "javax.management.InstanceNotFoundException" | "javax.management.AttributeNotFoundException" => {
            FaultKind::Missing
        }
        "javax.management.MalformedObjectNameException" | "java.lang.IllegalArgumentException" => {
            FaultKind::Invalid
        }
        "java.lang.SecurityException" => FaultKind::Authentication,
        _ => FaultKind::Threw,
    };
    let error = answer["error"].as_str().unwrap_or("Jolokia reported a failure without a reason");
    Fault::new(kind, error)
}

fn values((mbean, wanted): &Group, answer: &Value) -> GroupAnswer {
    let value = content(answer)?;
    if !is_pattern(mbean) {
        return Ok((1, vec![(String::new(), wanted.iter().map(|one| pick(value, one)).collect())]));
    }
    let found = value
        .as_object()
        .filter(|found| !found.is_empty())
        .ok_or_else(|| Fault::new(FaultKind::Missing, format!("no MBean matches `{mbean}`")))?;
    let all = u32::try_from(found.len()).unwrap_or(u32::MAX);
    let each = |(name, values): (&String, &Value)| -> Instance {
        (instance(mbean, name), wanted.iter().map(|one| pick(values, one)).collect())
    };
    let sorted: BTreeMap<&String, &Value> = found.iter().collect();
    Ok((all, sorted.into_iter().take(INSTANCES_MAX).map(each).collect()))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::jvm::wire::Wanted;

    #[test]
    fn an_answer_that_would_take_much_more_memory_than_its_size_is_refused() {
        let list = |value: &str, count: usize| format!("[{}{value}]", format!("{value},").repeat(count - 1));
        let refused = |body: String| check_parts(body.as_bytes()).err().map(|fault| fault.kind);
        assert_eq!(refused(list("{}", ANSWER_PARTS_MAX - 1)), None);
        assert_eq!(refused(list("{}", ANSWER_PARTS_MAX)), Some(FaultKind::TooLarge));
        assert_eq!(refused(list("1", ANSWER_VALUES_MAX)), None);
        assert_eq!(refused(list("1", ANSWER_VALUES_MAX + 2)), Some(FaultKind::TooLarge));
    }

    proptest! {
        #[test]
        fn any_names_and_answers_are_read(pattern: String, name: String, text: String, status in 0u16..600) {
            let _ = instance(&pattern, &name);
            let _ = values(&(pattern, vec![Wanted { attribute: name.clone(), key: text.clone() }]), &json!({"status": status, "value": {text.clone(): {name.clone(): 1}}}));
        }
    }
}
