//! The typed client of the API, which the command line uses for every request.
//!
//! A client knows several peers. It tries the next one if a peer does not answer, or ends in the middle of its answer.
//! The status 502, 503 or 504 from a proxy counts as such a lost connection.
//! Every write carries an `Idempotency-Key`, so that a repeated request is carried out once. Every request carries the
//! highest log index that an answer has shown, so that a peer that lags behind does not answer with older data. Start
//! reading at [`Client`]; `calls` has one method for each endpoint.
//!
//! During an upgrade, a peer may still run the previous release. So a field that is added to the type of an answer must be
//! `#[serde(default)]` for one release.

pub mod json;

mod body;
mod builder;
mod calls;
mod failure;
mod refusal;
mod stall;
mod stream;
mod trust;

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use reqwest::header::{HeaderMap, HeaderName, HeaderValue};
use reqwest::{Method, Response, StatusCode};
use rscaler_util::backoff;
use rscaler_util::errors::chain;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use tokio::time::Instant;

pub use builder::Builder;
pub use calls::{CheckFilter, EventFilter, PromqlGraph, RunFilter, TaskFilter};
pub use failure::NotReached;
#[cfg(any(test, feature = "fuzz"))]
pub use stream::fuzz_events;
pub use stream::{ByteStream, FollowedOutput, WatchEvent, WatchStream};
pub use trust::Trust;

use body::{ANSWER_BYTES_MAX, BodyError, read_bytes};
use failure::{not_reached, note_failure, speaks_no_http};
use refusal::{Refusal, without_password};
use rscaler_types::APPLIED;
use rscaler_types::List;
use rscaler_types::Problem;

/// The client reads at most this many items of a list.
pub const ITEMS_MAX: usize = 100_000;

/// How long an answer may take. A peer waits less than this for a leader.
const ANSWER_MAX: Duration = Duration::from_secs(45);
/// How long a streamed answer may take to begin. A backup begins after a snapshot was made.
const BEGIN_MAX: Duration = Duration::from_secs(130);
/// The client requests at most this many items in one page.
const PAGE_MAX: usize = 500;
/// The minimum number of attempts through a proxy, even after the retry time is over. A proxy may choose another peer for each request.
const PROXY_TRIES_MIN: usize = 3;
const PAUSE_FIRST: Duration = Duration::from_millis(50);
const PAUSE_MAX: Duration = Duration::from_secs(1);

/// Why a request failed.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A peer refused the request or could not carry it out, and says why.
    #[error(transparent)]
    Problem(Box<Problem>),
    /// No peer could be reached. Nothing was changed. Holds the URL of each peer, and why it could not be reached.
    #[error("no peer answers; tried {}", tried(.0))]
    Unreachable(Vec<(String, NotReached)>),
    /// No peer can be used, however often it is tried: its certificate is not trusted, or it does not speak HTTP or TLS
    /// as its URL says. Nothing was changed.
    #[error("no peer can be used; tried {}", tried(.0))]
    Untrusted(Vec<(String, NotReached)>),
    /// The connection broke during a read. Nothing was changed.
    #[error("{endpoint} broke off its answer: {why}")]
    Interrupted {
        /// The URL of the peer.
        endpoint: String,
        /// The cause.
        why: String,
    },
    /// The connection broke after a write was sent. It may have been carried out.
    #[error(
        "{endpoint} accepted the request and did not answer; it may have been carried out, so check before you repeat it: {why}"
    )]
    Broken {
        /// The URL of the peer.
        endpoint: String,
        /// The cause.
        why: String,
    },
    /// The answer does not have the form that this API uses.
    #[error("{endpoint} does not answer like an rscaler peer: {why}")]
    Unexpected {
        /// The URL of the peer.
        endpoint: String,
        /// What is wrong with the answer.
        why: String,
    },
    /// The client was given something that it can't use, such as a wrong URL.
    #[error("{0}")]
    Config(String),
}

fn tried(endpoints: &[(String, NotReached)]) -> String {
    let shown: Vec<String> = endpoints.iter().map(|(endpoint, why)| format!("{endpoint} ({why})")).collect();
    shown.join(", ")
}

impl Error {
    /// The problem, if a peer answered with one.
    pub fn problem(&self) -> Option<&Problem> {
        match self {
            Error::Problem(problem) => Some(problem),
            _ => None,
        }
    }

    /// The HTTP status, if a peer answered with a problem.
    pub fn status(&self) -> Option<u16> {
        self.problem().map(|problem| problem.status)
    }

    /// Whether no peer answered, or the control plane was unavailable, such as without a leader.
    pub fn is_no_answer(&self) -> bool {
        match self {
            Error::Unreachable(_)
            | Error::Untrusted(_)
            | Error::Interrupted { .. }
            | Error::Broken { .. } => true,
            Error::Problem(problem) => problem.status == 503,
            Error::Unexpected { .. } | Error::Config(_) => false,
        }
    }

    /// Whether a peer can't be used because no trusted authority has signed its certificate.
    pub fn is_unknown_authority(&self) -> bool {
        matches!(self, Error::Untrusted(peers) if peers.iter().any(|(_, why)| *why == NotReached::UnknownAuthority))
    }

    /// Decides which error is returned after several tries: the one with the highest weight. An error after which
    /// something may have changed outweighs a peer's refusal, and a refusal outweighs a peer that was not reached.
    fn weight(&self) -> u8 {
        match self {
            _ if self.may_have_changed() => 2,
            Error::Problem(_) => 1,
            _ => 0,
        }
    }

    fn may_have_changed(&self) -> bool {
        matches!(self, Error::Broken { .. })
            || self.problem().is_some_and(|problem| problem.code == "unknown")
    }
}

/// Sends requests to the peers of one control plane. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Client {
    http: reqwest::Client,
    endpoints: Arc<[String]>,
    /// The position in `endpoints` of the peer that is tried first.
    current: Arc<AtomicUsize>,
    /// The highest log index that an answer has shown.
    seen: Arc<AtomicU64>,
    /// How long a request is repeated while no peer can take it.
    retry_timeout: Duration,
}

/// A request that can be sent to any peer, and more than once.
#[derive(Clone, Debug)]
pub(crate) struct Call {
    method: Method,
    path: String,
    query: Vec<(String, String)>,
    headers: HeaderMap,
    body: Option<Bytes>,
    /// Whether the answer is streamed, so that its duration is unknown.
    streams: bool,
    /// Whether the request may be sent again, even if a peer may already have carried it out.
    is_repeatable: bool,
}

impl Call {
    pub(crate) fn new(method: Method, path: impl Into<String>) -> Call {
        let mut headers = HeaderMap::new();
        if method != Method::GET {
            let key = format!("{:032x}", rand::random::<u128>());
            if let Ok(value) = HeaderValue::from_str(&key) {
                headers.insert("idempotency-key", value);
            }
        }
        Call {
            method,
            path: path.into(),
            query: Vec::new(),
            headers,
            body: None,
            streams: false,
            is_repeatable: true,
        }
    }

    pub(crate) fn get(path: impl Into<String>) -> Call {
        Call::new(Method::GET, path)
    }

    pub(crate) fn post(path: impl Into<String>) -> Call {
        Call::new(Method::POST, path)
    }

    /// A request that changes what a JSON merge patch (RFC 7396) names.
    pub(crate) fn merge(path: impl Into<String>, patch: &Value) -> Call {
        Call::new(Method::PATCH, path).body("application/merge-patch+json", patch.to_string().into())
    }

    /// Adds a parameter to the query string.
    pub(crate) fn query(mut self, name: &str, value: impl ToString) -> Call {
        self.query.push((name.to_string(), value.to_string()));
        self
    }

    /// Adds every field of `filter` that is not null to the query string.
    pub(crate) fn filter(mut self, filter: &impl Serialize) -> Result<Call, Error> {
        let fields = serde_json::to_value(filter).map_err(|error| Error::Config(error.to_string()))?;
        for (name, value) in fields.as_object().into_iter().flatten() {
            self = match value {
                Value::Null => self,
                Value::String(text) => self.query(name, text),
                other => self.query(name, other),
            };
        }
        Ok(self)
    }

    pub(crate) fn header(mut self, name: HeaderName, value: &str) -> Call {
        if let Ok(value) = HeaderValue::from_str(value) {
            self.headers.insert(name, value);
        }
        self
    }

    /// With a `version`, the request is carried out only if the object still has it.
    pub(crate) fn if_version(self, version: Option<u64>) -> Call {
        match version {
            Some(version) => self.header(reqwest::header::IF_MATCH, &format!("\"{version}\"")),
            None => self,
        }
    }

    pub(crate) fn body(self, content_type: &str, body: Bytes) -> Call {
        let mut call = self.header(reqwest::header::CONTENT_TYPE, content_type);
        call.body = Some(body);
        call
    }

    pub(crate) fn json(self, body: &impl Serialize) -> Result<Call, Error> {
        let body = serde_json::to_vec(body).map_err(|error| Error::Config(error.to_string()))?;
        Ok(self.body("application/json", body.into()))
    }

    pub(crate) fn streams(mut self) -> Call {
        self.streams = true;
        self
    }

    /// Marks a write whose route ignores the idempotency key, and would refuse a second try after a successful first one.
    pub(crate) fn unrepeatable(mut self) -> Call {
        self.is_repeatable = false;
        self
    }

    /// The error for a connection that broke after this request was sent.
    fn broken(&self, endpoint: &str, why: String) -> Error {
        let endpoint = without_password(endpoint);
        if self.method == Method::GET {
            Error::Interrupted { endpoint, why }
        } else {
            Error::Broken { endpoint, why }
        }
    }
}

/// An answer whose body has not been read yet.
pub(crate) struct Answer {
    response: Response,
    /// The position in `Client::endpoints` of the peer that answers.
    from: usize,
}

/// An answer whose body has been read.
pub(crate) struct FullResponse {
    endpoint: String,
    pub(crate) warnings: Vec<String>,
    pub(crate) body: Vec<u8>,
}

impl FullResponse {
    pub(crate) fn json<T: DeserializeOwned>(&self) -> Result<T, Error> {
        serde_json::from_slice(&self.body).map_err(|error| Error::Unexpected {
            endpoint: self.endpoint.clone(),
            why: format!("the answer cannot be read: {error}"),
        })
    }
}

/// The result of sending a request to one peer once.
enum AttemptResult {
    Answered(Response),
    /// The peer did not get the request. Nothing was changed.
    NotReached(NotReached),
    /// The connection broke after the request was sent.
    Broken(String),
}

impl Client {
    /// Returns a builder for a new client.
    pub fn builder() -> Builder {
        Builder::default()
    }

    /// The URLs of the peers.
    pub fn endpoints(&self) -> &[String] {
        &self.endpoints
    }

    /// Sends a request to one peer after the other, until one of them carries it out or refuses it, or until the retry time is over.
    pub(crate) fn send(&self, call: Call) -> BoxFuture<'_, Result<Answer, Error>> {
        Box::pin(async move {
            let sent = self.send_with_retries(call).await;
            if sent.as_ref().is_err_and(Error::is_no_answer) {
                // After a recovery from one survivor, the log may be shorter than what was seen before. Requests that wait
                // for the old index would fail for ever.
                self.seen.store(0, Ordering::Relaxed);
            }
            sent
        })
    }

    async fn send_with_retries(&self, call: Call) -> Result<Answer, Error> {
        let begun = Instant::now();
        let mut deadline = begun + self.retry_timeout;
        let mut rounds = 1;
        let mut failures: Vec<(String, NotReached)> = Vec::new();
        let mut tries = 0usize;
        let mut proxy_failures = 0;
        // The most important error of the earlier attempts. See `Error::weight`.
        let mut earlier_error: Option<Error> = None;
        loop {
            let index = self.current.load(Ordering::Relaxed) % self.endpoints.len();
            let endpoint = &self.endpoints[index];
            tries += 1;
            let mut wait = None;
            let mut has_untried_peers = tries < self.endpoints.len();
            let last = match self.try_once(endpoint, &call).await {
                AttemptResult::Answered(response)
                    if response.status().is_success()
                        || [StatusCode::NOT_MODIFIED, StatusCode::SWITCHING_PROTOCOLS]
                            .contains(&response.status()) =>
                {
                    return Ok(Answer { response, from: index });
                }
                AttemptResult::Answered(response) => match refusal::read(endpoint, &call, response).await {
                    // If an earlier attempt may have been carried out, its error is returned, because this answer is not from a peer
                    // and says nothing about it.
                    Refusal::Final(error @ Error::Unexpected { .. }) => {
                        return Err(earlier_error.filter(Error::may_have_changed).unwrap_or(error));
                    }
                    Refusal::Final(error) => return Err(error),
                    Refusal::Temporary { error, retry_after, is_rate_limit } => {
                        wait = is_rate_limit.then_some(retry_after);
                        error
                    }
                    Refusal::NoPeerBehindProxy(status) => {
                        proxy_failures += 1;
                        has_untried_peers |= proxy_failures < PROXY_TRIES_MIN;
                        let why = format!("a proxy reports {status}");
                        if call.method == Method::GET {
                            Error::Unreachable(note_failure(
                                &mut failures,
                                endpoint,
                                NotReached::Temporary(why),
                            ))
                        } else {
                            call.broken(endpoint, why)
                        }
                    }
                },
                AttemptResult::NotReached(why) => {
                    let tried = note_failure(&mut failures, endpoint, why);
                    if failures.iter().filter(|(_, not)| not.is_permanent()).count() == self.endpoints.len() {
                        return Err(Error::Untrusted(tried));
                    }
                    Error::Unreachable(tried)
                }
                AttemptResult::Broken(why) => {
                    // The retry time starts again, because a peer that recovers from a stall closes the connections that waited for it,
                    // and then answers again.
                    if tries == 1 && begun.elapsed() < ANSWER_MAX {
                        deadline = Instant::now() + self.retry_timeout;
                    }
                    call.broken(endpoint, why)
                }
            };
            if last.may_have_changed() && !call.is_repeatable {
                return Err(last);
            }
            let error = match earlier_error.take() {
                Some(before) if before.weight() > last.weight() => before,
                _ => last,
            };
            let pause = backoff::pause(rounds, PAUSE_FIRST, PAUSE_MAX);
            let is_late = Instant::now() + wait.unwrap_or(pause).min(PAUSE_MAX) >= deadline;
            // Every peer is tried at least once, even if one of them has used up all the time.
            if is_late && (wait.is_some() || !has_untried_peers) {
                return Err(error);
            }
            earlier_error = Some(error);
            if let Some(wait) = wait {
                tokio::time::sleep(wait.min(deadline.saturating_duration_since(Instant::now()))).await;
                continue;
            }
            self.switch_away_from(index);
            if tries.is_multiple_of(self.endpoints.len()) {
                tokio::time::sleep(pause).await;
                rounds += 1;
            }
        }
    }

    /// Makes the next peer the one that is tried first, unless another request has done so already.
    fn switch_away_from(&self, index: usize) {
        let next = (index + 1) % self.endpoints.len();
        let _ = self.current.compare_exchange(index, next, Ordering::Relaxed, Ordering::Relaxed);
    }

    /// Remembers the log index that an answer has shown.
    fn note_seen(&self, index: Option<u64>) {
        self.seen.fetch_max(index.unwrap_or(0), Ordering::Relaxed);
    }

    async fn try_once(&self, endpoint: &str, call: &Call) -> AttemptResult {
        let mut request = self
            .http
            .request(call.method.clone(), format!("{endpoint}{}", call.path))
            .query(&call.query)
            .headers(call.headers.clone())
            .header(APPLIED, self.seen.load(Ordering::Relaxed));
        if let Some(body) = &call.body {
            request = request.body(body.clone());
        }
        if !call.streams {
            request = request.timeout(ANSWER_MAX);
        }
        let begin_max = if call.streams { BEGIN_MAX } else { ANSWER_MAX };
        let sent = tokio::select! {
            biased;
            sent = tokio::time::timeout(begin_max, request.send()) => sent,
            () = self.wait_until_stalled(endpoint) => return AttemptResult::Broken("it stands still".to_string()),
        };
        match sent {
            Ok(Ok(response)) => {
                self.note_seen(applied(&response));
                AttemptResult::Answered(response)
            }
            Ok(Err(error)) if error.is_connect() || error.is_builder() || speaks_no_http(&error) => {
                AttemptResult::NotReached(not_reached(&error))
            }
            Ok(Err(error)) => AttemptResult::Broken(chain(&error)),
            Err(_) => AttemptResult::Broken(format!("no answer within {} s", begin_max.as_secs())),
        }
    }

    /// Sends a request and reads the whole answer.
    pub(crate) fn read(&self, call: Call) -> BoxFuture<'_, Result<FullResponse, Error>> {
        Box::pin(async move {
            let mut tries = 0;
            loop {
                let Answer { response, from } = self.send(call.clone()).await?;
                let endpoint = without_password(&self.endpoints[from]);
                let warnings = warnings(&response);
                match read_bytes(response).await {
                    Ok(body) => return Ok(FullResponse { endpoint, warnings, body }),
                    // Don't try another peer, because its answer would be just as large.
                    Err(BodyError::TooLarge) => {
                        let why = format!("its answer has more than {} MiB", ANSWER_BYTES_MAX >> 20);
                        return Err(Error::Unexpected { endpoint, why });
                    }
                    // The peer ended in the middle of its answer. Another one gives the same answer to the same idempotency key.
                    Err(BodyError::Lost(_)) if call.is_repeatable && tries < self.endpoints.len() => {
                        tries += 1;
                        self.switch_away_from(from);
                    }
                    Err(BodyError::Lost(why)) => return Err(call.broken(&endpoint, why)),
                }
            }
        })
    }

    /// Sends a request and reads an answer of JSON.
    pub(crate) async fn fetch<T: DeserializeOwned>(&self, call: Call) -> Result<T, Error> {
        self.read(call).await?.json()
    }

    /// Reads a list page by page, at most `most` items.
    pub(crate) async fn read_list<T: DeserializeOwned>(
        &self,
        call: Call,
        most: usize,
    ) -> Result<Vec<T>, Error> {
        let mut items: Vec<T> = Vec::new();
        let mut next = call.clone();
        loop {
            let limit = (most - items.len()).clamp(1, PAGE_MAX);
            let page: List<T> = self.fetch(next.query("limit", limit)).await?;
            items.extend(page.items);
            match page.next {
                Some(cursor) if items.len() < most => next = call.clone().query("cursor", cursor),
                _ => {
                    items.truncate(most);
                    return Ok(items);
                }
            }
        }
    }

    /// Sends a request that upgrades its connection to another protocol.
    pub(crate) async fn upgrade(&self, call: Call) -> Result<reqwest::Upgraded, Error> {
        let Answer { response, from } = self.send(call.clone()).await?;
        response.upgrade().await.map_err(|error| call.broken(&self.endpoints[from], chain(&error)))
    }

    /// Sends a request whose answer has no body.
    pub(crate) async fn send_ignoring_body(&self, call: Call) -> Result<(), Error> {
        self.send(call).await.map(|_| ())
    }
}

/// The log index that a peer had applied when it answered.
fn applied(response: &Response) -> Option<u64> {
    response.headers().get(APPLIED)?.to_str().ok()?.parse().ok()
}

/// The texts of the headers `Warning: 299 - "TEXT"`.
fn warnings(response: &Response) -> Vec<String> {
    let headers = response.headers().get_all(reqwest::header::WARNING).iter();
    headers.filter_map(|header| Some(header.to_str().ok()?.split('"').nth(1)?.to_string())).collect()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpListener;

    use super::*;

    #[tokio::test]
    async fn an_answer_that_is_too_large_is_asked_for_once() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let peer = format!("http://{}", listener.local_addr().unwrap());
        let asked = Arc::new(AtomicUsize::new(0));
        let count = asked.clone();
        tokio::spawn(async move {
            loop {
                let (mut stream, _) = listener.accept().await.unwrap();
                count.fetch_add(1, Ordering::Relaxed);
                let _ = stream.read(&mut [0; 4096]).await;
                let head = format!("HTTP/1.1 200 OK\r\ncontent-length: {}\r\n\r\n", ANSWER_BYTES_MAX + 1);
                let _ = stream.write_all(head.as_bytes()).await;
            }
        });
        let client = Client::builder().endpoint(&peer).endpoint(&peer).build().unwrap();
        let error = client.read(Call::post("/")).await.err().unwrap();
        assert!(matches!(&error, Error::Unexpected { why, .. } if why.contains("256 MiB")), "{error}");
        assert_eq!(asked.load(Ordering::Relaxed), 1);
    }
}
