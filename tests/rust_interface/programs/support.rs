//! Starts a peer with its API, with the items of `03bca96`.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use rscaler_api::Context;
use rscaler_api::client::Client;
use rscaler_api::context::{Backup, CopyStream, Hooks, Limits};
use rscaler_api::node_access::{NodeAccess, NodeSession, NotConnected, Visitor};
use rscaler_api::server::Server;
use rscaler_raft::command::{Change, Command, Expect};
use rscaler_raft::handle::{Handle, wall_clock};
use rscaler_raft::model::{Actor, Name, Role, Spec, Token};
use rscaler_raft::peer::{Peer, PeerConfig};
use tempfile::TempDir;
use tokio_util::sync::{CancellationToken, DropGuard};

pub(crate) const ADMIN: &str = "rsc_admin";

struct Nothing;

#[async_trait::async_trait]
impl Backup for Nothing {
    async fn begin(&self) -> Result<CopyStream, String> {
        Err("no backups".to_string())
    }
}

#[async_trait::async_trait]
impl NodeAccess for Nothing {
    async fn connect(&self, _: Visitor) -> Result<Box<dyn NodeSession>, NotConnected> {
        Err(NotConnected::Anywhere("no hosts".to_string()))
    }
}

pub(crate) struct Fixture {
    pub(crate) peer: Peer,
    pub(crate) handle: Handle,
    address: SocketAddr,
    _server: DropGuard,
    directory: TempDir,
}

impl Fixture {
    pub(crate) fn url(&self) -> String {
        format!("http://{}", self.address)
    }

    pub(crate) fn client(&self) -> Client {
        Client::builder().endpoint(self.url()).token(ADMIN).build().unwrap()
    }

    /// Stops the peer, and opens its directory again.
    pub(crate) async fn restart(self) -> Fixture {
        let Fixture { peer, handle, _server, directory, .. } = self;
        drop((handle, _server));
        let config = config(&directory, peer.addr());
        peer.shutdown(Duration::from_secs(5)).await;
        serve(Peer::open(config).await.unwrap(), directory).await
    }
}

pub(crate) fn name(text: &str) -> Name {
    Name::new(text).unwrap()
}

pub(crate) fn put(object: &str, spec: Spec) -> Change {
    let description = String::new();
    Change::Put { name: name(object), spec, labels: BTreeMap::new(), description, expect: Expect::Any }
}

fn config(directory: &TempDir, listen: &str) -> PeerConfig {
    let mut config = PeerConfig::new(directory.path(), "solo", listen, "http://127.0.0.1:1");
    config.space_threshold_bytes = 0;
    config
}

pub(crate) async fn start() -> Fixture {
    let directory = TempDir::new().unwrap();
    let peer = Peer::bootstrap(config(&directory, "127.0.0.1:0")).await.unwrap();
    let fixture = serve(peer, directory).await;
    let token = Token::new(Role::Admin, fixture.handle.keyring().token_hash(ADMIN), None);
    let commands = [
        Command::Configure(vec![put("admin", Spec::Token(Box::new(token)))]),
        Command::Tick { term: 1, first: false, delta_ms: 0, wall: wall_clock() },
    ];
    for command in commands {
        fixture.handle.submit(Actor::System, command).await.unwrap();
    }
    fixture
}

async fn serve(peer: Peer, directory: TempDir) -> Fixture {
    let handle: Handle = peer.handle(Arc::new(NoBlocks));
    handle.linearize().await.unwrap();
    let hooks = Hooks { backup: Arc::new(Nothing), readiness: Vec::new(), nodes: Arc::new(Nothing) };
    let context = Context::new(handle, hooks, Limits::default());
    let handle: Handle = context.handle().clone();
    let server = Server::bind("127.0.0.1:0".parse().unwrap(), None, context).await.unwrap();
    let address = server.address().unwrap();
    let stop = CancellationToken::new();
    tokio::spawn(server.run(stop.clone()));
    Fixture { peer, handle, address, _server: stop.drop_guard(), directory }
}

pub(crate) struct NoBlocks;

impl rscaler_raft::series::BlockSource for NoBlocks {
    fn get(
        &self,
        _: &rscaler_raft::series::BlockId,
    ) -> Result<Option<Arc<[u8]>>, rscaler_raft::series::Error> {
        Ok(None)
    }
}
