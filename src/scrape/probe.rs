//! Probes whether a URL or a port answers. The metrics have the same names as those of Prometheus's blackbox_exporter.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use http::StatusCode;
use rscaler_labels::{Labels, NAME};
use tokio::io::AsyncReadExt as _;
use tokio::time::{Instant, timeout, timeout_at};

use crate::address::Address;
use crate::exchange::Purpose;
use crate::target::Trail;
use crate::tls::{Expiry, Tls};
use crate::{Dial, Error, Target, Trust, excerpt};

// The manual shows the doc comments of these metrics in `docs/reference/metrics.md`.

/// 1 if the probe has succeeded, and otherwise 0.
const SUCCESS: &str = "probe_success";
/// How long the probe took.
const DURATION: &str = "probe_duration_seconds";
/// 1 if the answer lacks the plain text in `expect_text`. Only a probe with that field has this metric.
const LACKS_TEXT: &str = "probe_failed_due_to_regex";
/// The HTTP status of the answer, or 0 without an answer. A `tcp://` probe lacks this metric.
const HTTP_STATUS: &str = "probe_http_status_code";
/// 1 if the request used TLS. A `tcp://` probe lacks this metric.
const USES_TLS: &str = "probe_http_ssl";
/// The earliest expiry in the server's certificate chain, in seconds since 1970, even if the chain is not trusted.
const EARLIEST_EXPIRY: &str = "probe_ssl_earliest_cert_expiry";
/// The days until the chain expires. An expired certificate that the chain does not need, such as an old cross-certificate, is ignored.
const DAYS_LEFT: &str = "probe_ssl_days_left";

const DAY_SECONDS: f64 = 86_400.0;

/// At most this many bytes of what a port sends are searched for the expected text.
const GREETING_BYTES_MAX: usize = 64 << 10;

/// The answer that a probe needs in order to succeed.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Expectation {
    /// The answer must have one of these statuses. If the list is empty, any 2xx status is accepted.
    pub statuses: Vec<u16>,
    /// The answer must contain this text.
    pub text: Option<String>,
}

/// The result of a probe.
#[derive(Clone, Debug)]
pub struct Probed {
    /// A probe of a URL always has `probe_success`, `probe_http_status_code` (0 without an answer), `probe_duration_seconds` and
    /// `probe_http_ssl`. A probe of a port has only `probe_success` and `probe_duration_seconds`. If a certificate was seen,
    /// `probe_ssl_earliest_cert_expiry` and `probe_ssl_days_left` are added.
    pub samples: Vec<(Labels, f64)>,
    /// Why `probe_success` is 0.
    pub failure: Option<String>,
}

impl Target {
    /// Requests the URL, and follows a redirect unless its status is an expected one. The probe succeeds if the expected answer arrives in
    /// time with its whole body.
    pub async fn probe(&self, dial: &impl Dial, expected: &Expectation) -> Probed {
        let start = Instant::now();
        let mut trail = Trail::default();
        let purpose = Purpose::Probe(expected);
        let deadline = start + self.timeout;
        let mut lacks_text = false;
        let failure = match timeout_at(deadline, self.get(dial, purpose, &mut trail)).await {
            Ok(Ok(answer)) if purpose.accepts(answer.status()) => {
                let missing = expected.text.as_ref().filter(|text| !contains(answer.body(), text));
                lacks_text = missing.is_some();
                missing.map(|text| lacking(text))
            }
            Ok(Ok(answer)) if expected.statuses.is_empty() => {
                Some(Error::Status(answer.status().as_u16()).to_string())
            }
            Ok(Ok(answer)) => Some(format!(
                "the answer has the HTTP status {}, and none of {:?}",
                answer.status().as_u16(),
                expected.statuses
            )),
            Ok(Err(error)) => Some(error.to_string()),
            Err(_) if StatusCode::from_u16(trail.status).is_ok_and(|status| purpose.accepts(status)) => {
                Some(format!(
                    "there was no complete answer within {:?}: the status was {}, but the body did not end. Probe a URL with a short answer",
                    self.timeout, trail.status
                ))
            }
            Err(_) => Some(format!("there was no complete answer within {:?}", self.timeout)),
        };
        let duration = start.elapsed();
        if let Some(address) = trail.refused.take()
            && let Ok(Some(expiry)) = timeout_at(deadline, expiry_of_untrusted(dial, &address)).await
        {
            trail.note_tls(Some(expiry));
        }
        let mut samples = vec![
            (SUCCESS, f64::from(failure.is_none())),
            (HTTP_STATUS, f64::from(trail.status)),
            (DURATION, duration.as_secs_f64()),
            (USES_TLS, f64::from(trail.is_tls)),
        ];
        samples.extend(expected.text.as_ref().map(|_| (LACKS_TEXT, f64::from(lacks_text))));
        if let Some(expiry) = trail.expiry {
            let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs_f64();
            samples.push((EARLIEST_EXPIRY, expiry.earliest as f64));
            samples.push((DAYS_LEFT, (expiry.needed as f64 - now) / DAY_SECONDS));
        }
        Probed::new(samples, failure)
    }
}

impl Probed {
    fn new(samples: Vec<(&str, f64)>, failure: Option<String>) -> Probed {
        let samples = samples.into_iter().map(|(name, value)| (Labels::new([(NAME, name)]), value)).collect();
        Probed { samples, failure }
    }
}

/// Connects to a port, and sends nothing. If a text is expected, it waits for a greeting with it.
pub async fn probe_port(
    dial: &impl Dial,
    (host, port): (&str, u16),
    text: Option<&str>,
    limit: Duration,
) -> Probed {
    let start = Instant::now();
    let mut is_connected = false;
    let attempt = async {
        let mut stream = dial
            .dial(host, port)
            .await
            .map_err(|error| format!("can't connect to port {port} of {host}: {error}"))?;
        is_connected = true;
        let (Some(text), mut greeting) = (text, Vec::new()) else { return Ok(()) };
        while !contains(&greeting, text) {
            if greeting.len() > GREETING_BYTES_MAX || !matches!(stream.read_buf(&mut greeting).await, Ok(1..))
            {
                return Err(lacking(text));
            }
        }
        Ok(())
    };
    let failure = match timeout(limit, attempt).await {
        Ok(result) => result.err(),
        Err(_) if is_connected && let Some(text) = text => Some(lacking(text)),
        Err(_) => Some(format!("there was no connection to port {port} of {host} within {limit:?}")),
    };
    let mut samples =
        vec![(SUCCESS, f64::from(failure.is_none())), (DURATION, start.elapsed().as_secs_f64())];
    samples.extend(text.map(|_| (LACKS_TEXT, f64::from(is_connected && failure.is_some()))));
    Probed::new(samples, failure)
}

fn contains(answer: &[u8], text: &str) -> bool {
    String::from_utf8_lossy(answer).contains(text)
}

fn lacking(text: &str) -> String {
    format!("the answer does not contain {}", excerpt(text))
}

/// Reads the expiry of an untrusted certificate with a second handshake that accepts any, because a failed handshake keeps no
/// certificates. It sends no request.
async fn expiry_of_untrusted(dial: &impl Dial, address: &Address) -> Option<Expiry> {
    let stream = dial.dial(&address.host, address.port).await.ok()?;
    Tls::shared(&Trust::Anybody).handshake(address, stream).await.ok()?.1
}
