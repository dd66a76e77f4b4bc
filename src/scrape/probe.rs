//! Whether a URL answers, under the names of Prometheus's blackbox_exporter.

use std::time::{SystemTime, UNIX_EPOCH};

use rscaler_labels::{Labels, NAME};
use tokio::time::{Instant, timeout_at};

use crate::address::Address;
use crate::exchange::Purpose;
use crate::target::Trail;
use crate::tls::Tls;
use crate::{Dial, Error, Target, Trust};

const DAY_SECONDS: f64 = 86_400.0;

/// The result of a probe.
#[derive(Clone, Debug)]
pub struct Probed {
    /// Always `probe_success`, `probe_http_status_code` (0 without an answer), `probe_duration_seconds` and `probe_http_ssl`.
    /// If a certificate was seen, also `probe_ssl_earliest_cert_expiry` and `probe_ssl_days_left`.
    pub samples: Vec<(Labels, f64)>,
    /// Why `probe_success` is 0.
    pub trouble: Option<String>,
}

impl Target {
    /// Requests the URL, and follows redirects. Success is a status of 2xx with its whole body, in time.
    pub async fn probe(&self, dial: &impl Dial) -> Probed {
        let (start, mut trail) = (Instant::now(), Trail::default());
        let deadline = start + self.timeout;
        let trouble = match timeout_at(deadline, self.get(dial, Purpose::Probe, &mut trail)).await {
            Ok(Ok(answer)) if answer.status().is_success() => None,
            Ok(Ok(answer)) => Some(Error::Status(answer.status().as_u16()).to_string()),
            Ok(Err(error)) => Some(error.to_string()),
            Err(_) => Some(format!("there was no complete answer within {:?}", self.timeout)),
        };
        let duration = start.elapsed();
        if let Some(address) = trail.refused.take()
            && let Ok(Some(expiry)) = timeout_at(deadline, expiry_of_untrusted(dial, &address)).await
        {
            trail.note_tls(Some(expiry));
        }
        let mut samples = vec![
            ("probe_success", f64::from(trouble.is_none())),
            ("probe_http_status_code", f64::from(trail.status)),
            ("probe_duration_seconds", duration.as_secs_f64()),
            ("probe_http_ssl", f64::from(trail.is_tls)),
        ];
        if let Some(expiry) = trail.expiry {
            let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs_f64();
            samples.push(("probe_ssl_earliest_cert_expiry", expiry as f64));
            samples.push(("probe_ssl_days_left", (expiry as f64 - now) / DAY_SECONDS));
        }
        let samples = samples.into_iter().map(|(name, value)| (Labels::new([(NAME, name)]), value)).collect();
        Probed { samples, trouble }
    }
}

/// A failed handshake keeps no certificates, so this makes another that accepts any. It sends no request.
async fn expiry_of_untrusted(dial: &impl Dial, address: &Address) -> Option<i64> {
    let stream = dial.dial(&address.host, address.port).await.ok()?;
    Tls::shared(&Trust::Anybody).handshake(address, stream).await.ok()?.1
}
