//! How the SDK reaches AWS: through the proxy of the environment, and within the peer's rate limit.

use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use aws_smithy_http_client::Connector;
use aws_smithy_http_client::proxy::ProxyConfig;
use aws_smithy_http_client::tls::Provider;
use aws_smithy_http_client::tls::rustls_provider::CryptoMode;
use aws_smithy_runtime_api::client::http::{
    HttpClient, HttpConnector, HttpConnectorFuture, HttpConnectorSettings, SharedHttpClient,
    SharedHttpConnector, http_client_fn,
};
use aws_smithy_runtime_api::client::orchestrator::HttpRequest;
use aws_smithy_runtime_api::client::runtime_components::RuntimeComponents;
use parking_lot::Mutex;

use super::rate_limit::{Bucket, RateLimit};

/// A client that obeys `HTTPS_PROXY`, `HTTP_PROXY` and `NO_PROXY`. The SDK's default client does, too, but needs a second
/// cryptography library.
pub(super) fn client() -> SharedHttpClient {
    // Connectors are cached by their timeouts, because the SDK asks for one before each request, and each holds its open connections.
    let made: Mutex<HashMap<[Option<Duration>; 2], SharedHttpConnector>> = Mutex::default();
    http_client_fn(move |settings, components| {
        let timeouts = [settings.connect_timeout(), settings.read_timeout()];
        made.lock().entry(timeouts).or_insert_with(|| routes(settings, components)).clone()
    })
}

fn routes(settings: &HttpConnectorSettings, components: &RuntimeComponents) -> SharedHttpConnector {
    SharedHttpConnector::new(Routes {
        direct: connector(settings, components, ProxyConfig::disabled()),
        proxied: connector(settings, components, ProxyConfig::from_env()),
    })
}

fn connector(
    settings: &HttpConnectorSettings,
    components: &RuntimeComponents,
    proxy: ProxyConfig,
) -> Connector {
    let mut builder = Connector::builder().tls_provider(Provider::Rustls(CryptoMode::Ring));
    builder.set_sleep_impl(components.sleep_impl());
    builder.connector_settings(settings.clone()).proxy_config(proxy).build()
}

/// Sends requests for credentials to the metadata service directly, and all other requests through the proxy, if one is set.
#[derive(Debug)]
struct Routes {
    direct: Connector,
    proxied: Connector,
}

impl HttpConnector for Routes {
    fn call(&self, request: HttpRequest) -> HttpConnectorFuture {
        if is_metadata(request.uri()) { self.direct.call(request) } else { self.proxied.call(request) }
    }
}

/// Whether a URL belongs to the service from which an instance or a container gets its credentials. A proxy would answer with
/// the role of its own machine.
fn is_metadata(url: &str) -> bool {
    let Ok(url) = reqwest::Url::parse(url) else { return false };
    match url.host_str().unwrap_or_default().trim_matches(['[', ']']).parse() {
        Ok(IpAddr::V4(address)) => address.is_link_local(),
        Ok(IpAddr::V6(address)) => matches!(address.segments(), [0xfd00, 0xec2, ..]),
        Err(_) => false,
    }
}

/// A client that takes a token from one of the buckets of `rate_limit` for each request, including those that the SDK repeats.
pub(super) fn rate_limited(
    http: &SharedHttpClient,
    rate_limit: &Arc<RateLimit>,
    bucket: fn(&RateLimit) -> &Bucket,
) -> SharedHttpClient {
    let http = http.clone();
    let rate_limit = Arc::clone(rate_limit);
    http_client_fn(move |settings, components| {
        let connector = http.http_connector(settings, components);
        SharedHttpConnector::new(RateLimited { connector, rate_limit: Arc::clone(&rate_limit), bucket })
    })
}

#[derive(Clone, Debug)]
struct RateLimited {
    connector: SharedHttpConnector,
    rate_limit: Arc<RateLimit>,
    bucket: fn(&RateLimit) -> &Bucket,
}

impl HttpConnector for RateLimited {
    fn call(&self, request: HttpRequest) -> HttpConnectorFuture {
        let RateLimited { connector, rate_limit, bucket } = self.clone();
        HttpConnectorFuture::new(async move {
            bucket(&rate_limit).take().await;
            connector.call(request).await
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_addresses_of_credentials_bypass_the_proxy() {
        for url in ["http://169.254.169.254/latest", "http://169.254.170.2:80/v2", "http://[fd00:ec2::254]/"]
        {
            assert!(is_metadata(url), "{url}");
        }
        for url in ["https://ec2.eu-west-1.amazonaws.com/", "http://10.0.0.1/", "http://[fd00::1]/", ""] {
            assert!(!is_metadata(url), "{url}");
        }
    }
}
