//! Gives users access to nodes through the API.

use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use futures::future::BoxFuture;
use rscaler_server::node_access::{Duplex, NodeAccess, NodeSession, NotConnected, TerminalInput, Visitor};
use rscaler_types::{TerminalEnd, TerminalSize};
use tokio::sync::mpsc;
use tokio_stream::StreamExt;
use tokio_stream::wrappers::ReceiverStream;

use crate::recordings::VisitRecorder;
use rscaler_executors::Terminals;
use rscaler_gateway::{Size, Visit, Visits, check_user};
use rscaler_handle::Handle;
use rscaler_inventory::Targets;
use rscaler_model::Name;
use rscaler_ssh::{Error, Pool};
use rscaler_state::opinions;

/// Connects to nodes from this peer.
pub(super) struct Access {
    handle: Handle,
    targets: Arc<Targets>,
    visits: Visits,
    terminals: Arc<Terminals>,
}

impl Access {
    pub(super) fn new(
        handle: Handle,
        targets: Arc<Targets>,
        pool: Pool,
        terminals: Arc<Terminals>,
    ) -> Access {
        Access { handle, targets, visits: Visits::new(pool), terminals }
    }

    /// If this peer is cut off from any host, returns a hint that names the peer which reads `host`. A terminal session can't move to
    /// that peer by itself.
    fn other_peer_hint(&self, host: &Name) -> Option<String> {
        let local = self.handle.local();
        self.handle.read(|state| {
            let collector = state.assignment(host)?.peer;
            if collector == local || !opinions::is_cut_off(state, local) {
                return None;
            }
            let peer = state.peer(collector)?;
            Some(format!(". Try peer {}, which reads this host: {}", peer.name, peer.api_url))
        })
    }
}

#[async_trait]
impl NodeAccess for Access {
    async fn connect(&self, visitor: Visitor) -> Result<Box<dyn NodeSession>, NotConnected> {
        let node = &visitor.node;
        let endpoint =
            self.targets.endpoint(node).map_err(|error| NotConnected::Anywhere(error.to_string()))?;
        if let Some(user) = &visitor.user {
            check_user(&endpoint, node.as_str(), user)
                .map_err(|error| error.to_string())
                .map_err(NotConnected::Anywhere)?;
        }
        if let Some(why) = self.targets.unsuited(node) {
            return Err(NotConnected::Here(why));
        }
        let recorder = VisitRecorder::new(Arc::clone(&self.terminals), visitor.clone());
        match self.visits.open(node.as_str(), endpoint, Arc::new(recorder)).await {
            Ok(visit) => Ok(Box::new(Session(visit))),
            Err(error @ (Error::Unreachable { .. } | Error::Timeout { .. } | Error::ShutDown)) => {
                let hint = self.other_peer_hint(node).unwrap_or_default();
                Err(NotConnected::Here(format!("{node} can't be reached: {error}{hint}")))
            }
            Err(error) => Err(NotConnected::Anywhere(format!("{node} can't be reached: {error}"))),
        }
    }
}

struct Session(Visit);

#[async_trait]
impl NodeSession for Session {
    async fn serve_ssh(self: Box<Self>, stream: Box<dyn Duplex>, stop: BoxFuture<'static, String>) {
        self.0.serve_ssh(stream, stop).await;
    }

    async fn run_terminal(
        self: Box<Self>,
        size: TerminalSize,
        input: mpsc::Receiver<TerminalInput>,
        output: mpsc::Sender<Bytes>,
    ) -> TerminalEnd {
        let input = ReceiverStream::new(input).map(|typed| match typed {
            TerminalInput::Bytes(bytes) => rscaler_gateway::TerminalInput::Bytes(bytes),
            TerminalInput::Resize(size) => rscaler_gateway::TerminalInput::Size(size_of(size)),
        });
        match self.0.run_terminal(size_of(size), input, output).await {
            rscaler_gateway::TerminalEnd::Exited(code) => TerminalEnd::ExitCode(code),
            rscaler_gateway::TerminalEnd::Broken(why) => TerminalEnd::Reason(why),
        }
    }
}

fn size_of(size: TerminalSize) -> Size {
    Size { columns: size.columns.into(), rows: size.rows.into() }
}
