//! Runs one peer of a control plane: starts its parts in the right order, and stops them.
//!
//! [`Peer::bootstrap`] creates a control plane, [`Peer::join`] joins an existing one, [`Peer::open`] restarts a peer
//! from its data directory, and [`Peer::declared`] chooses among the three. Each returns a running peer. [`Peer::stopped`]
//! reports if the peer had to stop by itself, and [`Peer::shutdown`] stops it in order.

mod admission;
mod backups;
mod config;
pub mod declared;
mod error;
mod keys;
mod legacy;
mod loops;
mod recover;
mod restore;
pub mod set_aside;
mod start;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use tokio::sync::watch;
use tokio::time::Instant;
use tokio_util::sync::DropGuard;
use tokio_util::task::TaskTracker;
use tracing::{info, warn};

pub use backups::Backups;
pub use config::PeerConfig;
pub use error::{Error, Stopped};
pub use recover::{LogDamage, Survivor, recover, survey, survey_with_damage};
pub use restore::{read_keyring, restore, restore_as, verify};

use self::declared::{Declaration, Place};
use self::start::start;
use crate::engine::consensus::{RaftEngine, RaftRuntime, Upkeep};
use crate::engine::identity::{ControlPlaneId, DataDir, Identity, Origin, is_taken};
use crate::engine::network::certificate;
use crate::engine::network::join;
use crate::engine::network::join::Applicant;
use crate::engine::network::message::Joined;
use crate::engine::store;
use crate::engine::store::wal::{Expected, SyncTimes, Wal, WalConfig};
use crate::engine::store::{Blocks, Fatal, Space, Store};
use rscaler_command::payload::Payload;
use rscaler_command::{Command, Outcome, Proposal};
use rscaler_handle::Handle;
use rscaler_handle::shared_state::SharedState;
pub use rscaler_handle::wall_clock;
use rscaler_handle::{Engine, EngineError};
use rscaler_model::secrets;
use rscaler_model::secrets::join_token;
use rscaler_model::secrets::join_token::JoinToken;
use rscaler_model::secrets::{Keyring, SecretBytes, SharedKeyring};
use rscaler_model::{Actor, Name, PeerId, PeerRole, RequestId};
use rscaler_series::BlockSource;

/// How long a join is retried while the control plane is unavailable.
const JOIN_TIMEOUT: Duration = Duration::from_secs(60);
const JOIN_PAUSE: Duration = Duration::from_secs(1);
/// How long the first peer may take to create the control plane.
const BOOTSTRAP_TIMEOUT: Duration = Duration::from_secs(30);

/// A running member of the control plane. Owns its store, its Raft engine and its background loops.
pub struct Peer {
    identity: Identity,
    addr: String,
    keyring: Arc<SharedKeyring>,
    replica: Arc<SharedState>,
    store: Store,
    consensus: Arc<RaftEngine>,
    stopped: watch::Receiver<Option<Stopped>>,
    space: watch::Receiver<Space>,
    own: Arc<loops::LoopContext>,
    upkeep: Upkeep,
    /// Ends all loops when it is dropped.
    stop: DropGuard,
    loops: TaskTracker,
    runtime: RaftRuntime,
    // `wal` and `data` come last and are therefore dropped last, so that the directory is unlocked only when everything else has ended.
    wal: Arc<Wal>,
    data: Arc<DataDir>,
}

/// What a peer needs before it has an identity: its configuration, the locked data directory, and the open peer port.
struct PeerSetup {
    config: PeerConfig,
    data: Arc<DataDir>,
    listener: std::net::TcpListener,
    addr: String,
    declaration: Option<Arc<Declaration>>,
}

impl PeerSetup {
    fn new(config: PeerConfig) -> Result<PeerSetup, Error> {
        let data = Arc::new(DataDir::open(&config.data_dir)?);
        let listen = |source| Error::Listen { addr: config.listen.clone(), source };
        let listener = std::net::TcpListener::bind(&config.listen).map_err(listen)?;
        listener.set_nonblocking(true).map_err(listen)?;
        let local = listener.local_addr().map_err(listen)?;
        let addr = match &config.advertise {
            Some(addr) => addr.clone(),
            None if local.ip().is_unspecified() => return Err(Error::NoAddress(local)),
            None => local.to_string(),
        };
        Ok(PeerSetup { config, data, listener, addr, declaration: None })
    }

    /// Refuses a directory that contains the data of a peer or of a restore, before any of its keys are overwritten. Files that an
    /// interrupted bootstrap or join has left are accepted.
    async fn refuse_used(&self) -> Result<(), Error> {
        self.refuse_identity()?;
        let stored = self.data.stored();
        // Checks the log only if it exists. Opening a log creates it, and if the join then failed, that log would block a later restore.
        if first_in(&stored, "log").is_some() {
            let log = WalConfig::new(self.data.path().join("log"));
            let opened = tokio::task::spawn_blocking(move || {
                Wal::open(&log, Expected::Nothing, Fatal::new()).map(drop)
            });
            opened.await.map_err(|error| Error::Founding(error.to_string()))??;
        }
        let left_over = first_in(&stored, "incoming").or(first_in(&stored, "snapshots"));
        left_over.map_or(Ok(()), |path| Err(Error::left_over(path)))
    }

    fn refuse_identity(&self) -> Result<(), Error> {
        let earlier = legacy::identity(&self.data)?;
        match if earlier.is_some() { earlier } else { self.data.identity()? } {
            None => Ok(()),
            Some(identity) => Err(Error::AlreadyPeer {
                dir: self.data.path().display().to_string(),
                peer: identity.peer,
                name: identity.name,
            }),
        }
    }

    fn applicant(&self, key: SecretBytes) -> Applicant {
        Applicant {
            name: self.config.name.clone(),
            peer_addr: self.addr.clone(),
            api_url: self.config.api_url.clone(),
            key,
            feature_level: self.config.feature_level,
        }
    }

    async fn start_first(self) -> Result<Peer, Error> {
        let control_plane = ControlPlaneId::generate()?;
        self.data.save_keyring(&Keyring::generate()?)?;
        self.data.save_private_key(&certificate::generate_key()?)?;
        let name = self.config.name.clone();
        let identity = Identity { control_plane, peer: PeerId(1), name, origin: Origin::Bootstrap };
        info!(%control_plane, "creating a control plane");
        let peer = start(self, identity, Expected::Nothing).await?;
        match tokio::time::timeout(BOOTSTRAP_TIMEOUT, peer.first_peer_admitted()).await {
            Ok(()) => Ok(peer),
            Err(_) => {
                peer.shutdown(Duration::ZERO).await;
                Err(Error::Founding(format!("not done within {BOOTSTRAP_TIMEOUT:?}")))
            }
        }
    }

    /// Starts a peer that was just admitted. Its private key must be saved already.
    async fn start_joined(self, joined: Joined) -> Result<Peer, Error> {
        let keyring = Keyring::decode(&joined.keyring).map_err(store::Error::from)?;
        self.data.save_keyring(&keyring)?;
        self.data.save_neighbours(&joined.members)?;
        let identity = Identity {
            control_plane: joined.control_plane,
            peer: joined.peer,
            name: self.config.name.clone(),
            origin: Origin::Join,
        };
        info!(control_plane = %joined.control_plane, peer = %joined.peer, "joined");
        start(self, identity, Expected::Nothing).await
    }

    async fn start_with_data(self) -> Result<Peer, Error> {
        legacy::convert(&self).await?;
        let identity = self.data.identity()?;
        let identity =
            identity.ok_or_else(|| Error::NoPeer { dir: self.data.path().display().to_string() })?;
        start(self, identity, Expected::Log).await
    }
}

/// The first of these paths that is directly in a directory with the name `dir`.
fn first_in<'a>(paths: &'a [PathBuf], dir: &str) -> Option<&'a PathBuf> {
    paths.iter().find(|path| path.parent().is_some_and(|parent| parent.ends_with(dir)))
}

impl Peer {
    /// Creates a control plane with this peer only. Returns when the peer leads and is admitted.
    ///
    /// # Errors
    /// [`Error`]. If this was interrupted after the identity was saved, continue with [`Peer::open`].
    pub fn bootstrap(config: PeerConfig) -> BoxFuture<'static, Result<Peer, Error>> {
        Box::pin(async move {
            let setup = PeerSetup::new(config)?;
            setup.refuse_used().await?;
            setup.start_first().await
        })
    }

    /// Joins the control plane of the peer at `addr`. Returns when this peer is admitted and runs; it still has to
    /// catch up.
    ///
    /// # Errors
    /// [`Error`]. The join may be repeated with the same data directory and token; it then gives the same peer.
    pub fn join<'a>(
        config: PeerConfig,
        token: &'a JoinToken,
        addr: &'a str,
    ) -> BoxFuture<'a, Result<Peer, Error>> {
        Box::pin(async move {
            let setup = PeerSetup::new(config)?;
            setup.refuse_used().await?;
            let data = &setup.data;
            let key = match data.private_key_of_join()? {
                Some(key) => key,
                None => {
                    let key = certificate::generate_key()?;
                    data.save_private_key(&key)?;
                    key
                }
            };
            let applicant = setup.applicant(key);
            let deadline = Instant::now() + JOIN_TIMEOUT;
            let joined = loop {
                match join::join(addr, token, &applicant).await {
                    Ok(joined) => break joined,
                    Err(error) if error.is_passing() && Instant::now() < deadline => {
                        warn!(error = &error as &dyn std::error::Error, "not joined yet, trying again");
                        tokio::time::sleep(JOIN_PAUSE).await;
                    }
                    Err(error) => return Err(error.into()),
                }
            };
            setup.start_joined(joined).await
        })
    }

    /// Starts the peer that the data directory belongs to. A directory of the first release is converted first. The conversion needs a
    /// majority of the voters to be started with this version.
    ///
    /// # Errors
    /// [`Error`].
    pub fn open(config: PeerConfig) -> BoxFuture<'static, Result<Peer, Error>> {
        Box::pin(async move {
            let setup = PeerSetup::new(config)?;
            setup.start_with_data().await
        })
    }

    /// Starts a [declared](mod@declared) peer, which also admits the other declared peers. Without data, it waits until it can join or
    /// create the control plane; `status` says what it waits for.
    ///
    /// # Errors
    /// [`Error`].
    pub fn declared(
        config: PeerConfig,
        mut declaration: Declaration,
        status: &watch::Sender<String>,
    ) -> BoxFuture<'_, Result<Peer, Error>> {
        Box::pin(async move {
            let mut setup = PeerSetup::new(config)?;
            // Ignores an identity that can't be read. The start converts or reports it later.
            let identity = setup.data.identity().ok().flatten();
            declaration.is_restored = identity.is_some_and(|identity| identity.origin == Origin::Restore);
            let declaration = Arc::new(declaration);
            setup.declaration = Some(Arc::clone(&declaration));
            if is_taken(setup.data.path()) {
                return setup.start_with_data().await;
            }
            set_aside::finish(&setup.data)?;
            setup.refuse_used().await?;
            // Always generates a new key. With the key from the disk, a peer that has lost its log would get its old number back, although
            // it has forgotten its votes.
            let applicant = setup.applicant(certificate::generate_key()?);
            let place = declared::find_place(&setup, declaration, &applicant, status).await?;
            match place {
                Place::First => setup.start_first().await,
                Place::Joined(joined) => {
                    setup.data.save_private_key(&applicant.key)?;
                    setup.start_joined(joined).await
                }
            }
        })
    }

    /// The identity of this peer.
    pub fn identity(&self) -> &Identity {
        &self.identity
    }

    /// Gives this peer another name.
    ///
    /// # Errors
    /// [`Error::Recovery`] if the control plane does not take the name, or [`Error::Identity`].
    pub async fn rename(&mut self, name: Name) -> Result<(), Error> {
        let rename = Command::RenamePeer { peer: self.identity.peer, name: name.clone() };
        let outcome = submit(&self.consensus, None, rename, Instant::now() + rscaler_handle::TIMEOUT).await;
        let outcome = outcome.map_err(|error| Error::Recovery(error.to_string()))?;
        outcome.map_err(|rejection| Error::Recovery(rejection.message))?;
        self.identity.name = name.to_string();
        Ok(self.data.save_identity(&self.identity)?)
    }

    /// `host:port` where other peers reach it.
    pub fn addr(&self) -> &str {
        &self.addr
    }

    /// Adds an address to try when another peer does not answer at its recorded address.
    pub fn look_for_peers_at(&self, addr: &str) {
        self.consensus.look_for_peers_at(addr);
    }

    /// The path of its data directory.
    pub fn data_dir(&self) -> &Path {
        self.data.path()
    }

    /// The control plane's secret keys that this peer has now.
    pub fn keyring(&self) -> Arc<Keyring> {
        self.keyring.now()
    }

    /// The replicated state, as applied by this peer.
    pub fn replica(&self) -> &Arc<SharedState> {
        &self.replica
    }

    /// The store of sealed blocks of samples.
    pub fn blocks(&self) -> &Blocks {
        self.store.blocks()
    }

    /// The consensus engine of this peer, behind the trait that hides openraft.
    pub fn engine(&self) -> Arc<dyn Engine> {
        Arc::clone(&self.consensus) as Arc<dyn Engine>
    }

    /// Returns the handle through which other crates use this peer.
    pub fn handle(&self, blocks: Arc<dyn BlockSource>) -> Handle {
        Handle::new(Arc::clone(&self.replica), self.engine(), blocks, Arc::clone(&self.keyring))
    }

    /// Set when the peer has stopped by itself. Then call [`Peer::shutdown`].
    pub fn stopped(&self) -> watch::Receiver<Option<Stopped>> {
        self.stopped.clone()
    }

    /// Whether there is enough free disk space. Without it this peer refuses writes.
    pub fn space(&self) -> watch::Receiver<Space> {
        self.space.clone()
    }

    /// Returns a handle that reports how long the syncs of this peer's log take.
    pub fn sync_times(&self) -> SyncTimes {
        self.wal.sync_times()
    }

    /// Creates a join token. It is valid when this returns, and expires after `life` (at most an hour) of the
    /// replicated clock.
    ///
    /// # Errors
    /// [`EngineError`].
    pub async fn create_join_token(&self, life: Duration, role: PeerRole) -> Result<JoinToken, EngineError> {
        let unavailable = |error: secrets::Error| EngineError::Unavailable(error.to_string());
        let token = JoinToken::generate().map_err(unavailable)?;
        let proof = token.seal_proof(&self.keyring()).map_err(unavailable)?;
        let ttl_ms = u32::try_from(life.min(join_token::TOKEN_LIFE_MAX).as_millis()).unwrap_or(u32::MAX);
        let command = Command::CreateJoinToken { hash: token.hash(), ttl_ms, role, proof };
        match submit(&self.consensus, None, command, Instant::now() + rscaler_handle::TIMEOUT).await? {
            Ok(_) => Ok(token),
            Err(rejection) => Err(EngineError::Refused(rejection.message)),
        }
    }

    /// Creates backups, for the API.
    pub fn backups(&self) -> Backups {
        Backups {
            control_plane: self.identity.control_plane,
            consensus: Arc::clone(&self.consensus),
            replica: Arc::clone(&self.replica),
            store: self.store.clone(),
        }
    }

    /// The index of the first entry that is still in the log.
    pub fn log_begins(&self) -> u64 {
        self.wal.state().first_index()
    }

    /// Waits until the first peer is admitted.
    async fn first_peer_admitted(&self) {
        let mut committed = self.replica.subscribe();
        while self.replica.read(|state| state.peers().next().is_none()) {
            let _ = tokio::time::timeout(Duration::from_millis(50), committed.recv()).await;
        }
    }

    /// Stops the peer in order: hands over leadership, stops Raft, closes connections, and writes a last checkpoint.
    /// Takes little more than `grace`, plus the time for the checkpoint.
    pub async fn shutdown(self, grace: Duration) {
        let Peer { consensus, own, stop, loops, runtime, upkeep, wal, data, .. } = self;
        let raft = Arc::clone(&consensus);
        // The shutdown must run on Raft's runtime, which owns its timers and connections.
        let ended = runtime.handle().spawn(async move { raft.shutdown(grace).await });
        if ended.await.is_err() {
            warn!("Raft did not stop in order");
        }
        stop.disarm().cancel();
        loops.close();
        loops.wait().await;
        if let Err(error) = upkeep.checkpoint().await {
            warn!(error = error.chain(), "no checkpoint was written before stopping");
        }
        drop((consensus, own));
        runtime.stop().await;
        let closed = tokio::task::spawn_blocking(move || drop(wal));
        let _ = closed.await;
        drop(data);
    }
}

/// Commits a command on behalf of the system, not of a user.
async fn submit(
    consensus: &RaftEngine,
    request: Option<RequestId>,
    command: Command,
    deadline: Instant,
) -> Result<Outcome, EngineError> {
    consensus.propose(payload(request, command)?, deadline).await
}

fn payload(request: Option<RequestId>, command: Command) -> Result<Payload, EngineError> {
    Payload::encode(&Proposal { request, origin: Actor::System.into(), command })
        .map_err(|error| EngineError::Refused(error.to_string()))
}
