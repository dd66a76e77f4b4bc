//! Serves one connection: optional TLS, HTTP/1.1 or HTTP/2, and the requests.

use std::convert::Infallible;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use hyper::body::Incoming;
use hyper::service::{Service, service_fn};
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::server::conn::auto;
use hyper_util::server::graceful::Watcher;
use tokio::net::TcpStream;
use tokio_rustls::TlsAcceptor;
use tracing::Instrument;
use tracing::field::Empty;
use warp::http::{HeaderName, HeaderValue, Method, Request, StatusCode, header};
use warp::reply::{Reply, Response};

use super::guard::StallGuard;
use super::idle::{ConnectionActivity, TrackedBody};
use super::pending_upgrade::PendingUpgrade;
use super::upload::Upload;
use crate::context::Context;
use crate::limits::response_budget::Charge;
use crate::proxy::{self, TrustedProxies};
use crate::request::RequestName;
use crate::routes::endpoint::Matched;
use rscaler_types::APPLIED;
use rscaler_types::Problem;

const STREAMS_PER_CONNECTION_MAX: u32 = 128;
const KEEP_ALIVE: Duration = Duration::from_secs(20);
const HEAD_BYTES_MAX: u32 = 64 << 10;
const REQUEST_ID: HeaderName = HeaderName::from_static("x-request-id");
/// The first byte of every TLS connection: a handshake record.
const TLS_FIRST_BYTE: u8 = 0x16;

pub(super) struct Connection<S> {
    pub(super) service: S,
    pub(super) ctx: Context,
    pub(super) tls: Option<TlsAcceptor>,
    pub(super) watcher: Watcher,
    pub(super) address: SocketAddr,
    pub(super) proxies: TrustedProxies,
    pub(super) activity: Arc<ConnectionActivity>,
    /// Whether the client's address has too many connections. Every request on this connection then gets an error.
    pub(super) is_crowd: bool,
}

/// A plain or encrypted connection.
pub(super) trait Stream: tokio::io::AsyncRead + tokio::io::AsyncWrite + Unpin + Send {}
impl<T: tokio::io::AsyncRead + tokio::io::AsyncWrite + Unpin + Send> Stream for T {}

impl<S> Connection<S>
where
    S: Service<Request<Upload>, Response = Response, Error = Infallible> + Clone + Send + 'static,
    S::Future: Send,
{
    /// Serves requests until either side closes the connection, or until it is closed because it is idle.
    pub(super) async fn serve(self, stream: TcpStream) {
        let activity = Arc::clone(&self.activity);
        let address = self.address;
        let idle_timeout = self.ctx.limits().idle_timeout;
        tokio::select! {
            biased;
            () = activity.over(idle_timeout) => tracing::debug!(%address, "an idle connection is cut"),
            () = self.answer_requests(stream) => {}
        }
    }

    async fn answer_requests(self, stream: TcpStream) {
        // Send small answers at once instead of waiting for more data.
        let _ = stream.set_nodelay(true);
        let limits = self.ctx.limits().clone();
        let is_upgraded = Arc::new(AtomicBool::new(false));
        let guarded = |stream| StallGuard::new(stream, limits.stall_timeout, Arc::clone(&is_upgraded));
        let secured = async {
            match &self.tls {
                None => Some((Box::new(guarded(stream)) as Box<dyn Stream>, true)),
                Some(_) if !begins_with_tls(&stream).await => Some((Box::new(guarded(stream)) as _, false)),
                Some(tls) => match tls.accept(guarded(stream)).await {
                    Ok(stream) => Some((Box::new(stream) as _, true)),
                    Err(error) => {
                        tracing::debug!(address = %self.address, %error, "a TLS handshake failed");
                        None
                    }
                },
            }
        };
        let secured = tokio::select! {
            biased;
            () = self.ctx.closing().cancelled() => return,
            secured = tokio::time::timeout(limits.head_timeout, secured) => secured,
        };
        let Ok(Some((stream, speaks_right))) = secured else { return };
        let mut http = auto::Builder::new(TokioExecutor::new());
        http.http1()
            .timer(TokioTimer::new())
            .header_read_timeout(limits.head_timeout)
            .max_buf_size(HEAD_BYTES_MAX as usize);
        http.http2()
            .timer(TokioTimer::new())
            .keep_alive_interval(KEEP_ALIVE)
            .keep_alive_timeout(KEEP_ALIVE)
            .max_concurrent_streams(STREAMS_PER_CONNECTION_MAX)
            .max_header_list_size(HEAD_BYTES_MAX);
        let ctx = self.ctx;
        let service = self.service;
        let address = self.address;
        let activity = self.activity;
        let is_crowd = self.is_crowd;
        let proxies = self.proxies;
        let pending_upgrade = PendingUpgrade::default();
        let next = pending_upgrade.clone();
        let answers = service_fn(move |mut request: Request<Incoming>| {
            let ctx = ctx.clone();
            let service = service.clone();
            let activity = Arc::clone(&activity);
            let busy = activity.begin();
            let next = next.clone();
            let address = proxies.client_address(address, request.headers());
            async move {
                let upgrade = hyper::upgrade::on(&mut request);
                let mut response = if is_crowd {
                    too_many_connections()
                } else if speaks_right {
                    answer(&ctx, service, address, request).await
                } else {
                    without_tls(&request)
                };
                next.set(&mut response, upgrade, &activity);
                let charge = response.extensions().get::<Arc<Charge>>().cloned();
                Ok::<_, Infallible>(response.map(|body| TrackedBody::new(body, busy, charge)))
            }
        });
        let connection = http.serve_connection_with_upgrades(TokioIo::new(stream), answers).into_owned();
        if let Err(error) = self.watcher.watch(connection).await {
            tracing::debug!(%address, %error, "a connection broke");
        }
        is_upgraded.store(true, Ordering::Relaxed);
        pending_upgrade.run().await;
    }
}

/// Peeks at the first byte, without consuming it.
async fn begins_with_tls(stream: &TcpStream) -> bool {
    let mut first = [0];
    !matches!(stream.peek(&mut first).await, Ok(1..) if first[0] != TLS_FIRST_BYTE)
}

/// If a client uses `http://` with an address that needs `https://`, it gets a readable error instead of a broken
/// connection.
fn without_tls(request: &Request<Incoming>) -> Response {
    let host = request.headers().get(header::HOST).and_then(|host| host.to_str().ok()).unwrap_or("...");
    let host: String = host.chars().take(200).collect();
    let detail = format!("this port requires TLS: use https://{host}");
    let problem = Problem::new(StatusCode::BAD_REQUEST, "tls_needed", detail);
    let mut response = problem.to_http().into_response();
    response.headers_mut().insert(header::CONNECTION, HeaderValue::from_static("close"));
    response
}

/// The response to clients that have too many connections.
fn too_many_connections() -> Response {
    let mut response =
        Problem::unavailable("too many connections from your address: use fewer, or close some")
            .to_http()
            .into_response();
    response.headers_mut().insert(header::CONNECTION, HeaderValue::from_static("close"));
    response
}

/// Adds the header `X-Forwarded-Prefix` if a proxy with a sub-path has not sent it.
fn name_base_path(ctx: &Context, request: &mut Request<Incoming>) {
    // Skip `/healthz`, because the liveness check must not wait for the lock of the state.
    if request.headers().contains_key(proxy::FORWARDED_PREFIX) || request.uri().path() == "/healthz" {
        return;
    }
    let handle = ctx.handle();
    let prefix = handle.read(|state| {
        let public_url = state.settings().public_url.as_deref()?;
        let own_url = state.peer(handle.local()).map_or("", |peer| peer.api_url.as_str());
        proxy::forgotten_prefix(request, public_url, own_url)
    });
    if let Some(prefix) = prefix {
        request.headers_mut().insert(proxy::FORWARDED_PREFIX, prefix);
    }
}

/// Gives the request an id, lets the routes answer it, and records the result in logs and metrics.
async fn answer<S>(ctx: &Context, service: S, address: SocketAddr, mut request: Request<Incoming>) -> Response
where
    S: Service<Request<Upload>, Response = Response, Error = Infallible>,
{
    let begun = Instant::now();
    name_base_path(ctx, &mut request);
    let base = match proxy::checked_base_path(request.headers()) {
        Ok(base) => base.to_string(),
        Err(problem) => return problem.to_http().into_response(),
    };
    if let Some(stripped) = proxy::strip_base_path(request.uri(), &base) {
        *request.uri_mut() = stripped;
    }
    let name = RequestName(format!("{:016x}", rand::random::<u64>()).into());
    let method = request.method().clone();
    let path = request.uri().path().to_string();
    request.extensions_mut().insert(address);
    request.extensions_mut().insert(name.clone());
    if method == Method::HEAD {
        // HEAD is answered like GET; hyper omits the body.
        *request.method_mut() = Method::GET;
    }
    // The query string is left out, because it may hold a secret. The span has the level `error`, so that the filter `warn` keeps
    // it.
    let span = tracing::error_span!("request", id = %name.0, %method, path, route = Empty, actor = Empty, problem = Empty);
    let Ok(mut response) = service.call(request.map(Upload::new)).instrument(span.clone()).await;
    let route = response.extensions().get::<Matched>().map_or("other", |matched| &matched.0).to_string();
    let headers = response.headers_mut();
    proxy::rebase_location(headers, &base);
    if let Ok(value) = HeaderValue::from_str(&name.0) {
        headers.insert(REQUEST_ID, value);
    }
    headers.entry(APPLIED).or_insert_with(|| HeaderValue::from(ctx.handle().applied()));
    headers.insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    headers.entry(header::CACHE_CONTROL).or_insert(HeaderValue::from_static("no-store"));
    let status = response.status().as_u16();
    let took = begun.elapsed();
    ctx.metrics().answered(method.as_str(), &route, status, took);
    let took_ms = u64::try_from(took.as_millis()).unwrap_or(u64::MAX);
    let _entered = span.enter();
    if status >= 500 {
        tracing::warn!(request = %name.0, %method, path, status, took_ms, %address, "a request failed");
    } else {
        tracing::debug!(request = %name.0, %method, path, status, took_ms, %address, "a request was answered");
    }
    response
}
