//! Sends the requests of one queue. Only one request is sent at a time, which keeps the samples of each series in order.

use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use reqwest::header::{AUTHORIZATION, CONTENT_ENCODING, CONTENT_TYPE, RETRY_AFTER};
use reqwest::{Client, StatusCode, redirect};
use rscaler_model::{Name, RemoteStore, Value};
use rscaler_util::backoff::varied_pause;
use rscaler_util::errors;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use tracing::warn;

use crate::Opener;
use crate::queue::{Queue, Request};

/// Samples wait at most this long for more samples to fill their request.
const LINGER: Duration = Duration::from_millis(500);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
const PAUSE_MIN: Duration = Duration::from_millis(100);
const PAUSE_MAX: Duration = Duration::from_secs(5);
const RETRY_AFTER_MAX: Duration = Duration::from_secs(60);
const WARN_EVERY: Duration = Duration::from_secs(60);
const QUOTE_CHARS_MAX: usize = 200;
/// Older versions of Prometheus return this error with the status 500, although a retry can't succeed.
const TOO_OLD: &str = "too old sample";

pub(crate) struct Sender {
    name: Name,
    queue: Arc<Queue>,
    open: Opener,
    /// The cached HTTP client, with the CA certificates that it was built for.
    client: Option<(Option<String>, Client)>,
    warned: Option<Instant>,
    /// How many attempts in a row have failed and were retried.
    failures: u32,
}

struct Failure {
    why: String,
    /// The minimum pause before the next attempt. `None` if the request must not be retried.
    retry_after: Option<Duration>,
}

impl Failure {
    /// A failure after which the request is sent again, with the usual pause.
    fn transient(why: String) -> Failure {
        Failure { why, retry_after: Some(Duration::ZERO) }
    }
}

impl From<reqwest::Error> for Failure {
    /// Formats the error and its causes. The URL is left out, because its query string may contain a key.
    fn from(error: reqwest::Error) -> Failure {
        Failure::transient(errors::chain(&error.without_url()))
    }
}

impl Sender {
    pub(crate) fn new(name: Name, queue: Arc<Queue>, open: Opener) -> Sender {
        Sender { name, queue, open, client: None, warned: None, failures: 0 }
    }

    /// Sends the queue's requests. After `stop` is cancelled, it returns as soon as the queue is empty.
    pub(crate) async fn run(mut self, stop: CancellationToken) {
        let mut sealed = Instant::now();
        loop {
            let left = LINGER.saturating_sub(sealed.elapsed());
            let is_stopped =
                stop.run_until_cancelled(timeout(left, self.queue.filled.notified())).await.is_none();
            if is_stopped || sealed.elapsed() >= LINGER {
                self.queue.seal();
                sealed = Instant::now();
            }
            // Sends only the requests that are complete now. Otherwise a busy lane could keep the samples of other lanes from being
            // sealed.
            for _ in 0..self.queue.complete() {
                let Some(request) = self.queue.pop() else { break };
                self.deliver(&request).await;
            }
            if is_stopped && self.queue.status().waiting == 0 {
                return;
            }
        }
    }

    async fn deliver(&mut self, request: &Request) {
        let overflowed = self.queue.status().overflowed;
        while let Err(Failure { why, retry_after }) = self.post(request.body.clone()).await {
            if self.warned.is_none_or(|at| at.elapsed() >= WARN_EVERY) {
                self.warned = Some(Instant::now());
                warn!(store = %self.name, why, is_retried = retry_after.is_some(), "a remote store did not take samples");
            }
            let Some(least) = retry_after else { return self.queue.settle(request, Some(why)) };
            self.queue.note_retry(why);
            self.failures = self.failures.saturating_add(1);
            sleep(varied_pause(self.failures, PAUSE_MIN, PAUSE_MAX).max(least)).await;
            // If the queue has overflowed meanwhile, this request is dropped. Otherwise a request that the store never accepts would
            // cause the loss of all newer ones.
            if self.queue.status().overflowed > overflowed {
                return self.queue.overflow(request);
            }
        }
        self.failures = 0;
        self.queue.settle(request, None);
    }

    async fn post(&mut self, body: Bytes) -> Result<(), Failure> {
        let store = Arc::clone(&self.queue.store.lock());
        let client = self.client(&store)?;
        let secret = self.text(store.password.as_ref().or(store.token.as_ref()))?;
        let mut request = client
            .post(&store.url)
            .header(CONTENT_ENCODING, "snappy")
            .header(CONTENT_TYPE, "application/x-protobuf")
            .header("x-prometheus-remote-write-version", "0.1.0");
        if let Some(tenant) = &store.tenant {
            request = request.header("x-scope-orgid", tenant).header("thanos-tenant", tenant);
        }
        request = match (&store.username, &secret) {
            (Some(user), password) => request.basic_auth(user, password.as_ref()),
            (None, Some(token)) => request.bearer_auth(token),
            (None, None) => request,
        };
        let request = request.body(body).build()?;
        let encoded =
            request.headers().get(AUTHORIZATION).and_then(|header| header.to_str().ok()?.rsplit(' ').next());
        let hidden = [encoded.map(String::from), secret];
        let mut answer = client.execute(request).await?;
        let status = answer.status();
        let body = answer.chunk().await.ok().flatten().unwrap_or_default();
        if status.is_success() {
            return Ok(());
        }
        // The body of a 401 or 403 is not quoted, because it may repeat a part of the credentials, which could not be masked.
        let is_of_login = matches!(status, StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN);
        let message = if is_of_login {
            "check the credentials and `tenant`".to_string()
        } else {
            quote(&body, &hidden)
        };
        let seconds = answer.headers().get(RETRY_AFTER).and_then(|header| header.to_str().ok()?.parse().ok());
        let is_final =
            status.is_client_error() && status != StatusCode::TOO_MANY_REQUESTS || message.contains(TOO_OLD);
        let retry_after = (!is_final).then(|| Duration::from_secs(seconds.unwrap_or(0)).min(RETRY_AFTER_MAX));
        Err(Failure { why: format!("it answered {status}: {message}"), retry_after })
    }

    fn client(&mut self, store: &RemoteStore) -> Result<Client, Failure> {
        let ca = self.text(store.ca.as_ref())?;
        if let Some((_, client)) = self.client.as_ref().filter(|(known, _)| *known == ca) {
            return Ok(client.clone());
        }
        let tls = rscaler_trust::named(ca.as_ref().map(String::as_bytes))
            .map_err(|why| Failure::transient(format!("`ca`: {why}")))?;
        // Malformed response headers are tolerated, so that samples that a store has accepted are not sent again.
        let builder = Client::builder()
            .http1_allow_spaces_after_header_name_in_responses(true)
            .http1_ignore_invalid_headers_in_responses(true)
            .tls_backend_preconfigured(tls)
            // Redirects are not followed: most of them drop the body, and a login page would then count as success.
            .redirect(redirect::Policy::none())
            .timeout(REQUEST_TIMEOUT)
            .user_agent(concat!("rscaler/", env!("CARGO_PKG_VERSION")));
        Ok(self.client.insert((ca, builder.build()?)).1.clone())
    }

    /// Returns the text of a secret or a file without trailing line breaks, which a secret from a file usually has.
    fn text(&self, value: Option<&Value>) -> Result<Option<String>, Failure> {
        let Some(value) = value else { return Ok(None) };
        let text = (self.open)(value).map_err(Failure::transient)?;
        Ok(Some(text.trim_end_matches(['\r', '\n']).to_string()))
    }
}

fn quote(body: &[u8], hidden: &[Option<String>]) -> String {
    let hidden = hidden.iter().flatten().filter(|secret| !secret.is_empty());
    let body =
        hidden.fold(String::from_utf8_lossy(body).into_owned(), |body, secret| body.replace(secret, "***"));
    format!("{:?}", body.trim().chars().take(QUOTE_CHARS_MAX).collect::<String>())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
    use tokio::net::TcpListener;

    use super::*;
    use crate::Batch;
    use crate::queue::tests::store;

    /// Answers one request, and returns its head and its plain body.
    async fn answer(listener: &TcpListener, status: u16, text: &str) -> (String, Vec<u8>) {
        let mut stream = BufReader::new(listener.accept().await.unwrap().0);
        let mut head = String::new();
        while stream.read_line(&mut head).await.unwrap() > 2 {}
        let length = head.lines().find_map(|line| line.strip_prefix("content-length: ")).unwrap();
        let mut body = vec![0; length.parse().unwrap()];
        stream.read_exact(&mut body).await.unwrap();
        stream
            .write_all(format!("HTTP/1.1 {status} X\r\nconnection: close\r\n\r\n{text}").as_bytes())
            .await
            .unwrap();
        (head, snap::raw::Decoder::new().decompress_vec(&body).unwrap())
    }

    #[tokio::test]
    async fn requests_are_repeated_in_order_unless_the_store_calls_them_wrong() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let plain = store(&format!("http://{}/write", listener.local_addr().unwrap()));
        let store =
            RemoteStore { token: Some(Value::Secret(Name::first())), tenant: Some("shop".into()), ..plain };
        let queue = Arc::new(Queue::new(store.into()));
        let stop = CancellationToken::new();
        for at in 1..=3 {
            queue.seal();
            queue.push(&"linux".into(), &Batch::of(&["m"], at));
        }
        stop.cancel();
        let sender = Sender::new(Name::first(), Arc::clone(&queue), Arc::new(|_| Ok("s3cret\n".to_string())));
        let serve = async {
            for (at, status) in [(1, 503), (1, 429), (1, 200), (2, 400), (3, 302), (3, 200)] {
                let (head, body) = answer(&listener, status, "bad s3cret").await;
                assert_eq!(body, Batch::of(&["m"], at).bytes, "{status}");
                assert!(head.contains("Bearer s3cret\r\n") && head.contains("x-scope-orgid: shop"), "{head}");
            }
        };
        timeout(REQUEST_TIMEOUT, async { tokio::join!(sender.run(stop), serve) }).await.unwrap();
        let status = queue.status();
        assert_eq!((status.sent, status.refused, status.waiting, status.retries), (2, 1, 0, 3));
        assert_eq!(status.loss.unwrap().1, r#"it answered 400 Bad Request: "bad ***""#);
    }

    #[tokio::test]
    async fn a_request_that_can_never_succeed_does_not_hold_up_the_others_for_ever() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let store = store(&format!("http://{}/write", listener.local_addr().unwrap()));
        let queue = Arc::new(Queue::new(store.into()));
        for at in 1..=2 {
            queue.push(&"linux".into(), &Batch::of(&["m"], at));
            queue.seal();
        }
        let sender = Sender::new(Name::first(), Arc::clone(&queue), Arc::new(|_| Ok(String::new())));
        let serve = async {
            answer(&listener, 500, TOO_OLD).await;
            let second = answer(&listener, 500, "").await.1;
            assert_eq!(second, Batch::of(&["m"], 2).bytes);
            (3..50_000).for_each(|at| queue.push(&"linux".into(), &Batch::of(&[&"m".repeat(200)], at)));
            while answer(&listener, 500, "").await.1 == second {}
        };
        tokio::select! {
            () = sender.run(CancellationToken::new()) => panic!("it was not stopped"),
            served = timeout(REQUEST_TIMEOUT, serve) => served.unwrap(),
        }
        let status = queue.status();
        assert_eq!((status.refused, status.waiting + status.overflowed), (1, 49_998));
    }
}
