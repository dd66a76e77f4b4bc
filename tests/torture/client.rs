//! HTTP clients whose results distinguish everything that a checker needs to know.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use parking_lot::RwLock;
use reqwest::Method;
use serde_json::Value;

/// The result of a request.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Answer {
    /// The request succeeded.
    Done(Value),
    /// The request was refused because of the current state, with this status.
    Refused(u16, Value),
    /// Nothing happened: the control plane says so, or no peer was reached.
    Nothing(String),
    /// It is unknown whether it happened.
    Unknown(String),
}

impl Answer {
    /// The body of a successful answer.
    pub(crate) fn done(self) -> Option<Value> {
        match self {
            Answer::Done(value) => Some(value),
            _ => None,
        }
    }
}

/// The addresses of the peers, and the statistics of all clients.
pub(crate) struct Front {
    /// The URL of each peer, by its index. Empty for peers that were removed.
    urls: RwLock<Vec<String>>,
    pub(crate) token: String,
    began: Instant,
    /// The time of the last acknowledged write of any client, in ns since the start.
    last_write: AtomicU64,
    /// The longest time between two acknowledged writes since [`Front::start_gap`], in ns.
    longest_gap: AtomicU64,
    /// The number of requests.
    pub(crate) requests: AtomicU64,
    /// The number of requests with an unknown result.
    pub(crate) unknown: AtomicU64,
}

impl Front {
    pub(crate) fn new(token: String) -> Arc<Front> {
        Arc::new(Front {
            urls: RwLock::default(),
            token,
            began: Instant::now(),
            last_write: AtomicU64::new(0),
            longest_gap: AtomicU64::new(0),
            requests: AtomicU64::new(0),
            unknown: AtomicU64::new(0),
        })
    }

    pub(crate) fn add(&self, url: String) {
        self.urls.write().push(url);
    }

    /// The peer at this index was removed from the control plane.
    pub(crate) fn leave(&self, place: usize) {
        self.urls.write()[place].clear();
    }

    fn url(&self, place: usize) -> String {
        let urls = self.urls.read();
        let from = place % urls.len();
        let url = urls[from..].iter().chain(&urls[..from]).find(|url| !url.is_empty());
        url.cloned().unwrap_or_default()
    }

    /// Nanoseconds since the start.
    pub(crate) fn now(&self) -> u64 {
        u64::try_from(self.began.elapsed().as_nanos()).unwrap_or(u64::MAX)
    }

    fn wrote(&self) {
        let now = self.now();
        let last = self.last_write.fetch_max(now, Ordering::SeqCst);
        self.longest_gap.fetch_max(now.saturating_sub(last), Ordering::SeqCst);
    }

    /// Starts a new measurement of gaps.
    pub(crate) fn start_gap(&self) {
        self.last_write.store(self.now(), Ordering::SeqCst);
        self.longest_gap.store(0, Ordering::SeqCst);
    }

    /// The longest time without an acknowledged write since [`Front::start_gap`], including the current one.
    pub(crate) fn gap(&self) -> Duration {
        let open = self.now().saturating_sub(self.last_write.load(Ordering::SeqCst));
        Duration::from_nanos(open.max(self.longest_gap.load(Ordering::SeqCst)))
    }
}

/// A client. It uses one peer until that fails.
pub(crate) struct Client {
    pub(crate) front: Arc<Front>,
    http: reqwest::Client,
    place: usize,
}

/// How long a client waits for an answer.
const TIMEOUT: Duration = Duration::from_secs(6);

/// An HTTP client that accepts self-signed certificates.
pub(crate) fn http(timeout: Duration) -> reqwest::Client {
    rscaler_test_support::plane::http_client()
        .tls_danger_accept_invalid_certs(true)
        .connect_timeout(Duration::from_millis(800))
        .timeout(timeout)
        .build()
        .unwrap()
}

impl Client {
    pub(crate) fn new(front: &Arc<Front>, place: usize) -> Client {
        Client { front: Arc::clone(front), http: http(TIMEOUT), place }
    }

    /// Sends a request once. If there is no answer, the client uses the next peer from then on.
    pub(crate) async fn send(
        &mut self,
        method: Method,
        path: &str,
        body: Option<&Value>,
        headers: &[(&str, &str)],
    ) -> Answer {
        let writes = method != Method::GET;
        let answer = request(&self.http, &self.front, self.place, method, path, body, headers).await;
        self.front.requests.fetch_add(1, Ordering::Relaxed);
        match &answer {
            Answer::Done(_) if writes => self.front.wrote(),
            Answer::Nothing(_) => self.place += 1,
            Answer::Unknown(_) => {
                self.place += 1;
                if writes {
                    self.front.unknown.fetch_add(1, Ordering::Relaxed);
                }
            }
            _ => {}
        }
        answer
    }
}

/// Sends one request to one peer.
pub(crate) async fn request(
    http: &reqwest::Client,
    front: &Front,
    place: usize,
    method: Method,
    path: &str,
    body: Option<&Value>,
    headers: &[(&str, &str)],
) -> Answer {
    let mut request =
        http.request(method, format!("{}/api/v1/{path}", front.url(place))).bearer_auth(&front.token);
    for (name, value) in headers {
        request = request.header(*name, *value);
    }
    if let Some(body) = body {
        request = request.json(body);
    }
    let answer = match request.send().await {
        Ok(answer) => answer,
        Err(error) if error.is_connect() => return Answer::Nothing(format!("{error:?}")),
        Err(error) => return Answer::Unknown(format!("{error:?}")),
    };
    let status = answer.status();
    let text = match answer.text().await {
        Ok(text) => text,
        Err(error) => return Answer::Unknown(format!("{error:?}")),
    };
    let value: Value = serde_json::from_str(&text).unwrap_or(Value::String(text));
    match status.as_u16() {
        200..=299 => Answer::Done(value),
        503 if value["code"] == "unknown" => Answer::Unknown(value.to_string()),
        429 | 503 => Answer::Nothing(value.to_string()),
        500 => Answer::Unknown(value.to_string()),
        status => Answer::Refused(status, value),
    }
}
