//! Checks the options of a client, and creates it.

use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize};
use std::time::Duration;

use reqwest::header::{HeaderMap, HeaderValue};
use rscaler_util::errors::chain;

use crate::{Client, Error, Trust};

const CONNECT_MAX: Duration = Duration::from_secs(3);

/// Options of a new [`Client`].
#[derive(Clone, Debug, Default)]
pub struct Builder {
    endpoints: Vec<String>,
    token: Option<String>,
    trust: Trust,
    retry_timeout: Option<Duration>,
    allows_plain_http: bool,
}

impl Builder {
    /// Adds a peer: `https://host:port` or `http://host:port`. If there are several, they are tried one after the other.
    pub fn endpoint(mut self, url: impl Into<String>) -> Builder {
        self.endpoints.push(url.into());
        self
    }

    /// The token to authenticate with.
    pub fn token(mut self, token: impl Into<String>) -> Builder {
        self.token = Some(token.into());
        self
    }

    /// Which certificates of peers are trusted.
    pub fn trust(mut self, trust: Trust) -> Builder {
        self.trust = trust;
        self
    }

    /// Allows `http://` beyond loopback, where others may read the token and all other requests and answers.
    pub fn allow_plain_http(mut self) -> Builder {
        self.allows_plain_http = true;
        self
    }

    /// How long a request is repeated while no peer can take it, by default 15 s.
    pub fn retry_timeout(mut self, timeout: Duration) -> Builder {
        self.retry_timeout = Some(timeout);
        self
    }

    /// Creates the client. It sends nothing yet.
    ///
    /// # Errors
    /// [`Error::Config`] if a URL, the token or a trusted certificate is not valid, or if a URL would send credentials unencrypted.
    pub fn build(self) -> Result<Client, Error> {
        if self.endpoints.is_empty() {
            return Err(Error::Config(
                "no peer is named: give the URL of one, such as http://127.0.0.1:7700".to_string(),
            ));
        }
        let mut endpoints = Vec::new();
        for text in self.endpoints {
            let url = reqwest::Url::parse(text.trim())
                .ok()
                .filter(|url| matches!(url.scheme(), "http" | "https") && url.has_host())
                .ok_or_else(|| {
                    Error::Config(format!("`{text}` is not the URL of a peer: write https://host:port"))
                })?;
            if !self.allows_plain_http && is_readable_on_the_way(&url) {
                return Err(Error::Config(format!(
                    "{} would send your token or password unencrypted: write https://. If a proxy on a trusted network takes only \
                     plain HTTP, add --allow-http, or set RSCALER_ALLOW_HTTP=true",
                    url.origin().ascii_serialization()
                )));
            }
            endpoints.push(url.as_str().trim_end_matches('/').to_string());
        }
        let mut headers = HeaderMap::new();
        if let Some(token) = &self.token {
            let mut value = HeaderValue::from_str(&format!("Bearer {}", token.trim()))
                .map_err(|_| Error::Config("the token contains invalid characters".to_string()))?;
            value.set_sensitive(true);
            headers.insert(reqwest::header::AUTHORIZATION, value);
        }
        let http = reqwest::Client::builder()
            .tls_backend_preconfigured(self.trust.client_config()?)
            .connect_timeout(CONNECT_MAX)
            .tcp_keepalive(Duration::from_secs(20))
            .redirect(reqwest::redirect::Policy::none())
            .no_proxy()
            .user_agent(concat!("rscaler/", env!("CARGO_PKG_VERSION")))
            .default_headers(headers)
            .build()
            .map_err(|error| Error::Config(format!("the HTTP client cannot be made: {}", chain(&error))))?;
        Ok(Client {
            http,
            endpoints: endpoints.into(),
            current: Arc::new(AtomicUsize::new(0)),
            seen: Arc::new(AtomicU64::new(0)),
            retry_timeout: self.retry_timeout.unwrap_or(Duration::from_secs(15)),
        })
    }
}

/// Whether requests to this URL leave the machine without TLS. Only `localhost` counts as a name of loopback, because DNS decides the others.
fn is_readable_on_the_way(url: &reqwest::Url) -> bool {
    let host = url.host_str().unwrap_or_default();
    let address = host.trim_matches(['[', ']']).parse::<IpAddr>().map(|address| address.to_canonical());
    // The unspecified address, such as 0.0.0.0, also leads to this machine.
    let is_local =
        host == "localhost" || address.is_ok_and(|address| address.is_loopback() || address.is_unspecified());
    url.scheme() == "http" && !is_local
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn plain_http_is_for_loopback_unless_it_is_allowed() {
        let client = |url: &str| Client::builder().endpoint("http://127.0.0.1:7700").endpoint(url);
        for safe in ["https://192.0.2.7", "http://LOCALHOST:7700", "http://127.1.2.3", "http://[::1]:7700"] {
            assert!(client(safe).build().is_ok(), "{safe}");
        }
        for exposed in [
            "http://192.0.2.7:7700",
            "HTTP://ada:hunter2@peer1",
            "http://localhost.example.org",
            "http://[2001:db8::1]",
        ] {
            let refusal = client(exposed).build().unwrap_err().to_string();
            assert!(refusal.contains("--allow-http") && !refusal.contains("hunter2"), "{refusal}");
            assert!(client(exposed).allow_plain_http().build().is_ok(), "{exposed}");
        }
    }
}
