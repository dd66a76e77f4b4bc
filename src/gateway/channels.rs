//! Opens the channels that a client asks for, after its login.

use std::sync::Arc;

use tokio_util::task::TaskTracker;
use tracing::Instrument;

use super::life::Life;
use super::node::Node;
use super::relay;
use super::server::{self, Client, Opening, Target};
use super::watcher::Watcher;
use rscaler_ssh::ChannelTarget;

/// The settings and the state that all channels of a group of clients share.
pub(super) struct Channels {
    /// Whether clients may connect to TCP ports on the loopback interface of a node.
    pub(super) allows_tcp: bool,
    pub(super) futures: TaskTracker,
    pub(super) life: Life,
    pub(super) watcher: Arc<dyn Watcher>,
}

impl Channels {
    /// Serves a client until it leaves, and returns how that happened. Channels that are open then end by themselves.
    pub(super) async fn serve(self: &Arc<Self>, mut client: Client, node: &Arc<Node>) -> server::Error {
        loop {
            let opening = match client.next().await {
                Ok(opening) => opening,
                Err(error) => return error,
            };
            let this = Arc::clone(self);
            let node = Arc::clone(node);
            self.futures.spawn(async move { this.open(opening, &node).await }.in_current_span());
        }
    }

    async fn open(&self, opening: Opening, node: &Node) {
        let target = match &opening.target {
            Target::Session => ChannelTarget::Session,
            Target::Tcp { host, port } if self.allows_tcp && is_loopback(host) => {
                ChannelTarget::Tcp(host.clone(), *port)
            }
            Target::Tcp { .. } => {
                let _ = opening.refuse("this gateway does not forward TCP connections there").await;
                return;
            }
        };
        let opened = tokio::select! {
            biased;
            () = self.life.ended() => return,
            () = opening.abandoned() => return,
            opened = async {
                self.life.permitted().await;
                node.open(&target).await
            } => opened,
        };
        match opened {
            Ok(channel) => match opening.accept().await {
                Ok((client, requests)) => relay::relay(client, requests, channel, &target, self).await,
                Err(server::Gone) => channel.close().await,
            },
            Err(error) => {
                let _ = opening.refuse(&error.to_string()).await;
            }
        }
    }
}

fn is_loopback(host: &str) -> bool {
    host == "localhost" || host.parse().is_ok_and(|address: std::net::IpAddr| address.is_loopback())
}
