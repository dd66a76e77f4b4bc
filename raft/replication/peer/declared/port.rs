//! Connects a [`Newcomer`] to the real network: it answers on the peer port, and asks at the ports of the others.

use std::sync::Arc;

use futures::FutureExt;
use futures::future::{BoxFuture, ready};
use tokio::sync::{mpsc, watch};
use tokio_util::sync::CancellationToken;

use super::{Declaration, Network, Newcomer, Place};
use crate::engine::identity::ControlPlaneId;
use crate::engine::network::join::{self, Applicant};
use crate::engine::network::known_peers::{Keys, KnownPeers};
use crate::engine::network::message::{Failure, FailureCode, Join, Joined};
use crate::engine::network::server::{Incoming, Server, Service};
use crate::engine::network::tls::Tls;
use crate::peer::{Error, PeerSetup};
use rscaler_model::PeerId;
use rscaler_model::secrets::join_token::JoinToken;

/// Runs [`Newcomer::find_place`], and serves the peer port until it returns.
pub(in crate::peer) async fn find_place(
    setup: &PeerSetup,
    declaration: Arc<Declaration>,
    applicant: &Applicant,
    status: &watch::Sender<String>,
) -> Result<Place, Error> {
    // Sets up TLS without known keys and with the number 0, which no peer has. So only the connections of joining peers
    // succeed.
    let known = Arc::new(KnownPeers::new(Keys::default()));
    let tls = Arc::new(Tls::new(ControlPlaneId(0), PeerId(0), &applicant.key, known)?);
    let listener = setup.listener.try_clone().and_then(tokio::net::TcpListener::from_std);
    let listener = listener.map_err(|source| Error::Listen { addr: setup.config.listen.clone(), source })?;
    let newcomer = Arc::new(Newcomer::new(declaration));
    let stop = CancellationToken::new();
    let server = Server::new(listener, tls, 0, setup.config.limits, newcomer.clone(), stop.clone());
    let finding = async {
        let _stops_server = stop.drop_guard();
        newcomer.find_place(applicant, status).await
    };
    let (place, ()) = tokio::join!(finding, server.run());
    Ok(place)
}

impl Network for Applicant {
    fn challenge<'a>(
        &'a self,
        addr: &'a str,
        token: &'a JoinToken,
    ) -> BoxFuture<'a, Result<(), join::Error>> {
        async move { join::challenge(addr, token).await.map(drop) }.boxed()
    }

    fn join<'a>(&'a self, addr: &'a str, token: &'a JoinToken) -> BoxFuture<'a, Result<Joined, join::Error>> {
        join::join(addr, token, self).boxed()
    }
}

impl Service for Newcomer {
    fn serve(self: Arc<Self>, _: Incoming) -> BoxFuture<'static, ()> {
        ready(()).boxed()
    }

    fn serve_appends(self: Arc<Self>, _: mpsc::Receiver<Incoming>) -> BoxFuture<'static, ()> {
        ready(()).boxed()
    }

    fn prove(
        self: Arc<Self>,
        token: [u8; 32],
        binding: [u8; 32],
    ) -> BoxFuture<'static, Result<[u8; 32], Failure>> {
        ready(self.prove_empty(&token, &binding)).boxed()
    }

    fn join(self: Arc<Self>, _: Join) -> BoxFuture<'static, Result<Joined, Failure>> {
        ready(Err(Failure::new(FailureCode::Unavailable, "this peer belongs to no control plane yet")))
            .boxed()
    }
}
