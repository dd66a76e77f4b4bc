//! The API server: accepts connections and serves HTTP/1.1 and HTTP/2, with or without TLS.

mod connection;
mod guard;
mod idle;
mod pending_upgrade;
mod per_address;
mod tls;
mod upload;
mod waiting;

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use hyper_util::server::graceful::GracefulShutdown;
use hyper_util::service::TowerToHyperService;
use rscaler_sockets::Purpose;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::task::JoinSet;
use tokio_rustls::TlsAcceptor;
use tokio_util::sync::CancellationToken;

pub use crate::proxy::TrustedProxies;
pub use tls::{Authority, Certificate, Error as TlsError, Issuer, server_config};
pub use waiting::answer_not_ready;

use crate::context::Context;
use crate::routes;
use connection::Connection;
use idle::Idle;
use per_address::ConnectionsPerAddress;

/// How long to wait after an error of the operating system, such as too many open files, before accepting again.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);
/// How many connections of an address beyond its limit get an error response. Further ones are closed at once.
const REFUSED_MAX: usize = 16;
/// If all connections are busy: how long to wait before looking for an idle one again.
const PLACE_PAUSE: Duration = Duration::from_millis(50);

/// The API server, bound to its address.
pub struct Server {
    listener: TcpListener,
    tls: Option<Arc<rustls::ServerConfig>>,
    ctx: Context,
    proxies: TrustedProxies,
}

impl Server {
    /// Binds to an address. With a `tls` configuration it serves HTTPS, otherwise HTTP.
    ///
    /// # Errors
    /// The address is already in use, or does not belong to this machine.
    pub async fn bind(
        address: SocketAddr,
        tls: Option<Arc<rustls::ServerConfig>>,
        ctx: impl Into<Context>,
    ) -> io::Result<Server> {
        Ok(Server::on(TcpListener::bind(address).await?, tls, ctx))
    }

    /// Creates a server for a listener that is already bound.
    pub fn on(
        listener: TcpListener,
        tls: Option<Arc<rustls::ServerConfig>>,
        ctx: impl Into<Context>,
    ) -> Server {
        Server { listener, tls, ctx: ctx.into(), proxies: TrustedProxies::default() }
    }

    /// Trusts these proxies to report the addresses of clients.
    #[must_use]
    pub fn behind(self, proxies: TrustedProxies) -> Server {
        Server { proxies, ..self }
    }

    /// The address on which the server listens.
    ///
    /// # Errors
    /// The operating system does not report the address.
    pub fn address(&self) -> io::Result<SocketAddr> {
        self.listener.local_addr()
    }

    /// Serves requests until `shutdown` is cancelled. Then it accepts no new connections, ends streams, and lets
    /// running requests finish within the grace period of the limits. What still runs after that is dropped.
    pub fn run(self, shutdown: CancellationToken) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            let Server { listener, tls, ctx, proxies } = self;
            let ring = Arc::clone(ctx.ring());
            let changes = ring.run(ctx.handle(), ctx.closing());
            let rights = ctx.streams().run(ctx.handle(), ring.subscribe_to_credentials(), ctx.closing());
            let failures = ctx.login_failures().run(ctx.handle(), ctx.closing());
            let refusals = ctx.refusals().run(ctx.handle(), ctx.closing());
            let issues = crate::routes::plane::issues::report::run(&ctx);
            let packs = crate::routes::packs::upgrade::run(&ctx);
            let defaults = crate::routes::resources::new_defaults::run(&ctx);
            let probes = crate::routes::resources::health_probes::run(&ctx);
            let serving = serve(listener, tls.map(TlsAcceptor::from), &proxies, &ctx, &shutdown);
            tokio::join!(changes, rights, failures, refusals, issues, packs, defaults, probes, serving);
        })
    }
}

async fn serve(
    listener: TcpListener,
    tls: Option<TlsAcceptor>,
    proxies: &TrustedProxies,
    ctx: &Context,
    shutdown: &CancellationToken,
) {
    let service = TowerToHyperService::new(warp::service(routes::filter(ctx)));
    let places = Arc::new(Semaphore::new(ctx.limits().connections_max));
    let idle = Idle::default();
    let per_address = ConnectionsPerAddress::default();
    let of_one_max = ctx.limits().connections_per_address_max;
    let graceful = GracefulShutdown::new();
    let mut connections = JoinSet::new();
    loop {
        // Reserve a place before accepting: connections that cannot be served yet wait in the queue of the operating
        // system.
        let accepted = tokio::select! {
            biased;
            () = shutdown.cancelled() => break,
            Some(_) = connections.join_next() => continue,
            accepted = accept(&listener, &places, &idle) => accepted,
        };
        let Some((stream, address, place)) = accepted else { continue };
        let (member, of_one) = per_address.enter(address.ip());
        // If the address has too many connections, close an idle one of them to make room for the new one.
        // A proxy has the connections of many clients.
        let is_crowd =
            of_one > of_one_max && !proxies.contains(address.ip()) && !idle.cut_one_of(address.ip());
        if is_crowd && of_one > of_one_max + REFUSED_MAX {
            tracing::debug!(%address, "an address has too many connections: closed at once");
            continue;
        }
        let connection = Connection {
            service: service.clone(),
            ctx: ctx.clone(),
            tls: tls.clone(),
            watcher: graceful.watcher(),
            address,
            proxies: proxies.clone(),
            activity: idle.enter(address.ip()),
            is_crowd,
        };
        let metrics = ctx.metrics().clone();
        connections.spawn(async move {
            metrics.connections(1);
            connection.serve(stream).await;
            metrics.connections(-1);
            drop((place, member));
        });
    }
    drop(listener);
    ctx.closing().cancel();
    let finish = async {
        graceful.shutdown().await;
        while connections.join_next().await.is_some() {}
    };
    if tokio::time::timeout(ctx.limits().grace, finish).await.is_err() {
        tracing::warn!("requests did not finish within the grace period and are dropped");
    }
}

async fn accept(
    listener: &TcpListener,
    places: &Arc<Semaphore>,
    idle: &Idle,
) -> Option<(TcpStream, SocketAddr, OwnedSemaphorePermit)> {
    let place = place(places, idle).await?;
    let accepted = listener.accept().await;
    match accepted
        .and_then(|accepted| rscaler_sockets::check(&accepted.0, Purpose::Client).map(|()| accepted))
    {
        Ok((stream, address)) => Some((stream, address, place)),
        Err(error) => {
            tracing::warn!(%error, "a connection could not be accepted");
            tokio::time::sleep(ACCEPT_PAUSE).await;
            None
        }
    }
}

/// Reserves a place for a new connection. If there is none, an idle connection is closed.
async fn place(places: &Arc<Semaphore>, idle: &Idle) -> Option<OwnedSemaphorePermit> {
    loop {
        if let Ok(place) = Arc::clone(places).try_acquire_owned() {
            return Some(place);
        }
        idle.cut_one();
        if let Ok(place) = tokio::time::timeout(PLACE_PAUSE, Arc::clone(places).acquire_owned()).await {
            return place.ok();
        }
    }
}
