//! A URL with its credentials, and the requests that lead to its answer.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine};
use bytes::Bytes;
use http::{HeaderMap, HeaderName, HeaderValue, Request, Response, header};
use http_body_util::Empty;

use crate::address::Address;
use crate::exchange::{Purpose, exchange};
use crate::tls::{Expiry, Tls, server_name};
use crate::{Dial, Error, Stream, Trust, excerpt};

const REDIRECTS_MAX: usize = 5;
/// A probe follows at most this many redirects, as blackbox_exporter does.
const PROBE_REDIRECTS_MAX: usize = 10;
const USER_AGENT: &str = concat!("rscaler/", env!("CARGO_PKG_VERSION"));

/// The formats that Prometheus 3 asks for by default, in its order.
const ACCEPT: &str = "application/openmetrics-text;version=1.0.0;escaping=allow-utf-8;q=0.6,\
    application/openmetrics-text;version=0.0.1;q=0.5,\
    text/plain;version=1.0.0;escaping=allow-utf-8;q=0.4,\
    text/plain;version=0.0.4;q=0.3,\
    */*;q=0.2";

/// The credentials that are sent to a target.
#[derive(Clone)]
pub enum Credentials {
    /// No credentials are sent.
    None,
    /// Basic authentication.
    Basic {
        /// The user name, which must not contain a colon.
        user: String,
        /// The password, which is sent unchanged.
        password: String,
    },
    /// A token. White space around it is left out.
    Bearer(String),
}

/// A URL to scrape or to probe. It keeps no connection, and is cheap to make and to clone.
///
/// A target must not be able to send the peer to other servers. So a scrape follows redirects only on the same host, and credentials go
/// only to the scheme, host and port of the URL. A probe keeps nothing of an answer, so it also follows redirects to other hosts,
/// except to loopback and link-local addresses. It may go from one loopback address to another.
#[derive(Clone)]
pub struct Target {
    address: Address,
    /// The credentials, and the headers that the user has given.
    headers: HeaderMap,
    tls: Arc<Tls>,
    pub(crate) timeout: Duration,
}

/// What was learned during the requests for a URL. It is filled in even if they fail.
#[derive(Default)]
pub(crate) struct Trail {
    /// The status of the last answer.
    pub(crate) status: u16,
    /// Whether the last connection had TLS.
    pub(crate) is_tls: bool,
    /// When the certificates of all servers in the chain of redirects expire.
    pub(crate) expiry: Option<Expiry>,
    /// The address at which the TLS handshake failed, if it did.
    pub(crate) refused: Option<Address>,
}

impl Target {
    /// A target at `url`. A probe ends after `timeout`. A scrape tells it to the target, but the caller enforces it.
    ///
    /// # Errors
    /// The URL is not one of HTTP or HTTPS, the credentials fit in no header, or HTTPS lacks a usable authority.
    pub fn new(
        url: &str,
        credentials: Credentials,
        trust: &Trust,
        timeout: Duration,
    ) -> Result<Target, Error> {
        let address = Address::parse(url)?;
        let tls = Tls::shared(trust);
        if address.is_tls {
            server_name(&address)?;
            tls.config()?;
        }
        let headers =
            credentials.into_header()?.map(|value| (header::AUTHORIZATION, value)).into_iter().collect();
        Ok(Target { address, headers, tls, timeout })
    }

    /// Adds a header that replaces a default one of that name. Like credentials, it is sent only to the scheme, host and port of the
    /// URL.
    ///
    /// # Errors
    /// The name or the value can't be sent.
    pub fn set_header(&mut self, name: &str, value: &str) -> Result<(), Error> {
        let mut value = HeaderValue::try_from(value).map_err(|_| invalid_header(name))?;
        value.set_sensitive(true);
        self.headers.insert(HeaderName::try_from(name).map_err(|_| invalid_header(name))?, value);
        Ok(())
    }

    /// The host of the URL, in lower case and without brackets.
    pub fn host(&self) -> &str {
        &self.address.host
    }

    /// The port of the URL, or else that of its scheme.
    pub fn port(&self) -> u16 {
        self.address.port
    }

    /// Requests the URL, follows the redirects that are allowed, and returns the last answer.
    pub(crate) async fn get(
        &self,
        dial: &impl Dial,
        purpose: Purpose<'_>,
        trail: &mut Trail,
    ) -> Result<Response<Vec<u8>>, Error> {
        let mut address = self.address.clone();
        let redirects_max = if purpose == Purpose::Scrape { REDIRECTS_MAX } else { PROBE_REDIRECTS_MAX };
        for _ in 0..=redirects_max {
            let stream = self.connect(dial, &address, trail).await?;
            let answer =
                exchange(&address, stream, self.request(&address, purpose)?, purpose, &mut trail.status)
                    .await?;
            let location = match location(&answer) {
                Some(location) if !purpose.accepts(answer.status()) => location,
                _ => return Ok(answer),
            };
            address = address
                .join(&String::from_utf8_lossy(location.as_bytes()))
                .map_err(|error| Error::Url(format!("a redirect can't be followed: {error}")))?;
            match purpose {
                _ if address.host == self.address.host => {}
                Purpose::Probe(_)
                    if !address.is_local() || self.address.is_loopback() && address.is_loopback() => {}
                Purpose::Probe(_) | Purpose::Scrape => {
                    let host = excerpt(&address.host);
                    return Err(Error::Url(format!(
                        "a redirect leads to another host, {host}, and is not followed: use the final URL"
                    )));
                }
            }
        }
        Err(Error::Url(format!("there are more than {redirects_max} redirects: use the final URL")))
    }

    async fn connect(
        &self,
        dial: &impl Dial,
        to: &Address,
        trail: &mut Trail,
    ) -> Result<Box<dyn Stream>, Error> {
        trail.is_tls = false;
        let stream = dial.dial(&to.host, to.port).await;
        let stream = stream.map_err(|error| Error::Connect(format!("can't connect to {to}: {error}")))?;
        if !to.is_tls {
            return Ok(stream);
        }
        let secured = self.tls.handshake(to, stream).await;
        let (stream, expiry) = secured.inspect_err(|_| trail.refused = Some(to.clone()))?;
        trail.note_tls(expiry);
        Ok(stream)
    }

    fn request(&self, to: &Address, purpose: Purpose<'_>) -> Result<Request<Empty<Bytes>>, Error> {
        let mut request = Request::get(&to.path)
            .header(header::HOST, &to.authority)
            .header(header::USER_AGENT, USER_AGENT)
            .header(header::CONNECTION, "close");
        request = match purpose {
            Purpose::Scrape => request
                .header(header::ACCEPT, ACCEPT)
                .header(header::ACCEPT_ENCODING, "gzip")
                .header("x-prometheus-scrape-timeout-seconds", self.timeout.as_secs_f64().to_string()),
            Purpose::Probe(_) => request.header(header::ACCEPT, "*/*"),
        };
        if to.has_origin_of(&self.address)
            && let Some(headers) = request.headers_mut()
        {
            headers.extend(self.headers.clone());
        }
        request.body(Empty::new()).map_err(|error| Error::Url(format!("the URL can't be requested: {error}")))
    }
}

fn invalid_header(name: &str) -> Error {
    Error::Url(format!("the header {} must be one line, without control characters", excerpt(name)))
}

impl Trail {
    pub(crate) fn note_tls(&mut self, expiry: Option<Expiry>) {
        self.is_tls = true;
        self.expiry = self.expiry.into_iter().chain(expiry).reduce(Expiry::min);
    }
}

/// Where an answer redirects to.
fn location<T>(answer: &Response<T>) -> Option<&HeaderValue> {
    let is_redirect = matches!(answer.status().as_u16(), 301..=303 | 307 | 308);
    if is_redirect { answer.headers().get(header::LOCATION) } else { None }
}

impl Credentials {
    fn into_header(self) -> Result<Option<HeaderValue>, Error> {
        let text = match self {
            Credentials::None => return Ok(None),
            Credentials::Basic { user, .. } if user.contains(':') => {
                return Err(Error::Url("the user of basic authentication must not hold a colon".to_string()));
            }
            Credentials::Basic { user, password } => {
                format!("Basic {}", BASE64_STANDARD.encode(format!("{user}:{password}")))
            }
            Credentials::Bearer(token) => format!("Bearer {}", token.trim()),
        };
        let mut value = HeaderValue::try_from(text)
            .map_err(|_| Error::Url("the token must be one line, without control characters".to_string()))?;
        value.set_sensitive(true);
        Ok(Some(value))
    }
}

impl fmt::Debug for Credentials {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Credentials::None => "None",
            Credentials::Basic { .. } => "Basic(..)",
            Credentials::Bearer(_) => "Bearer(..)",
        })
    }
}

impl fmt::Debug for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Target({})", self.address)
    }
}
