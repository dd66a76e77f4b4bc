use std::collections::BTreeSet;
use std::sync::{Arc, Weak};
use std::time::Duration;

use futures::future::BoxFuture;
use tokio::sync::watch;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tracing::warn;

use super::admission::Admitter;
use super::{Error, Peer, PeerSetup, loops};
use crate::engine::consensus::{
    Applier, LogStore, PeerService, RaftEngine, RaftParts, RaftRuntime, ReceiveError, Snapshots, Upkeep,
};
use crate::engine::identity::{DataDir, Identity, Origin};
use crate::engine::network::certificate;
use crate::engine::network::client::{Dialer, Lane};
use crate::engine::network::known_peers::{Keys, KnownPeers};
use crate::engine::network::links::Links;
use crate::engine::network::server::Server;
use crate::engine::network::tls::Tls;
use crate::engine::store;
use crate::engine::store::wal::{Expected, Wal, WalConfig};
use crate::engine::store::{Fatal, Opened, SpaceWatch, Store, StoreConfig};
use rscaler_model::secrets;
use rscaler_model::secrets::SharedKeyring;
use rscaler_model::{Neighbour, PeerId};

/// Limit (Peers and hosts): The time for which a peer that can't start without a snapshot asks the other peers for one. After that, it
/// uses its own, if it has one.
const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(600);
const SNAPSHOT_PAUSE: Duration = Duration::from_secs(1);
/// How often the log's size is checked.
const LOG_PAUSE: Duration = Duration::from_secs(1);

/// Creates and starts all parts of a peer, in the order of their dependencies.
///
/// The future is boxed because it is large.
pub(super) fn start(
    setup: PeerSetup,
    identity: Identity,
    expected: Expected,
) -> BoxFuture<'static, Result<Peer, Error>> {
    Box::pin(start_parts(setup, identity, expected))
}

async fn start_parts(setup: PeerSetup, identity: Identity, expected: Expected) -> Result<Peer, Error> {
    let runtime = RaftRuntime::start().map_err(Error::Threads)?;
    let raft_runtime = runtime.handle();
    let PeerSetup { config, data, listener, addr, declaration } = setup;

    let fatal = Fatal::new();
    let (wal, opened) = open_store(&data, expected, fatal.clone()).await?;
    if expected == Expected::Nothing {
        // Saves the identity only now that the log exists, because a directory with an identity must have a log.
        data.save_identity(&identity)?;
    }
    let space = Arc::new(SpaceWatch::new(data.path(), config.space_threshold_bytes)?);

    let key = data.private_key()?;
    let keyring = SharedKeyring::new(data.keyring()?);
    let mut neighbours = data.neighbours()?;
    neighbours.retain(|neighbour| neighbour.peer != identity.peer);
    let known = Arc::new(KnownPeers::new(Keys::of_neighbours(&neighbours)));
    let boot = new_boot()?;
    let stop = CancellationToken::new();
    let loops = TaskTracker::new();
    let control_plane = identity.control_plane;
    let peer = identity.peer;
    let tls = Arc::new(Tls::new(control_plane, peer, &key, Arc::clone(&known))?);
    let dialer = Dialer::new(Arc::clone(&tls), boot, raft_runtime.clone(), stop.clone());
    let links = Links::new(Arc::clone(&dialer));

    let (store, needs_snapshot) = match opened {
        // A restored peer must have a checkpoint. Its log is empty until its first start, so the store can't tell a lost state from a new
        // one.
        Opened::Ready(store) if identity.origin == Origin::Restore && *store.checkpointed().borrow() == 0 => {
            let advice = "the restored state is damaged or missing: restore the backup again, into an empty data directory";
            return Err(Error::Recovery(advice.to_string()));
        }
        Opened::Ready(store) => (store, None),
        Opened::NeedsSnapshot { store, reason } => (store, Some(reason)),
    };
    let snapshots = Snapshots::new(store.clone());
    let service = PeerService::new(Arc::clone(&snapshots));
    let server = {
        let _entered = raft_runtime.enter();
        let listener = tokio::net::TcpListener::from_std(listener)
            .map_err(|source| Error::Listen { addr: config.listen.clone(), source })?;
        Server::new(listener, Arc::clone(&tls), boot, config.limits, service.clone(), stop.clone())
    };
    loops.spawn_on(server.run(), &raft_runtime);

    let mut machine = Applier::open(store.clone(), config.upkeep.clone()).await?;
    if let Some(reason) = needs_snapshot {
        warn!(reason, "this peer needs a snapshot to start: one of another peer, or else its own");
        let index = wal.state().purged.map_or(0, |purged| purged.index);
        let snapshot = fetch_snapshot(&snapshots, &links, &neighbours, index).await;
        // Uses this peer's own snapshot only if no other peer sent one, because whatever has damaged the state may have damaged that
        // snapshot, too.
        let snapshot = snapshot.or_else(|last| store.current_snapshot().ok_or(last));
        let snapshot = snapshot.map_err(|last| Error::NoSnapshot { reason, last: last.to_string() })?;
        machine.install(snapshot).await?;
    }
    machine.count_log(wal.clone()).await?;
    let replica = Arc::clone(machine.replica());
    let comparison = Arc::clone(machine.comparison());
    let upkeep = Upkeep::new(&machine);
    let upkeep_loop = Upkeep::new(&machine);
    let parts = RaftParts {
        local: identity.peer,
        timers: config.timers,
        log_entries_kept: config.log_entries_kept,
        log: LogStore::new(Arc::clone(&wal), store.checkpointed()),
        machine,
        snapshots,
        replica: Arc::clone(&replica),
        links,
        space: space.subscribe(),
        fatal: fatal.clone(),
        seeds: neighbours.into_iter().map(|neighbour| (neighbour.peer, neighbour.addr)).collect(),
    };
    let consensus = raft_runtime.spawn(RaftEngine::start(parts)).await;
    let consensus = consensus.map_err(|error| Error::Founding(error.to_string()))??;
    consensus.finish_recovery().await?;
    loops::follow_state(&known, &replica, &BTreeSet::new());
    consensus.advertise(&addr);
    for other in declaration.iter().flat_map(|declaration| declaration.others()) {
        consensus.look_for_peers_at(other);
    }

    let (stopped_sender, stopped) = watch::channel(None);
    let own = Arc::new(loops::LoopContext {
        identity: identity.clone(),
        addr: addr.clone(),
        api_url: config.api_url.clone(),
        feature_level: config.feature_level,
        consensus: Arc::clone(&consensus),
        replica: Arc::clone(&replica),
        wal: Arc::clone(&wal),
        data: Arc::clone(&data),
        tls: Arc::clone(&tls),
        key: certificate::fingerprint(&key)?,
        keyring: Arc::clone(&keyring),
        removed: dialer.removed(),
        forgot: dialer.forgot(),
        fatal,
        comparison,
        stopped: stopped_sender,
    });
    // This must happen before this peer serves requests or asks for votes.
    let logs: Weak<loops::LoopContext> = Arc::downgrade(&own);
    tls.known().acknowledged().begin(logs);
    service.start(
        Arc::clone(&consensus),
        Arc::new(Admitter {
            consensus: Arc::clone(&consensus),
            replica: Arc::clone(&replica),
            keyring: Arc::clone(&keyring),
            control_plane: identity.control_plane,
            declaration,
        }),
    );
    if identity.origin == Origin::Bootstrap {
        consensus.initialize(&addr).await?;
    }

    own.spawn(&loops, &stop, &raft_runtime);
    let space_left = space.subscribe();
    let raft = Arc::clone(&consensus);
    spawn_until(
        &loops,
        &stop,
        upkeep_loop.run(space.subscribe(), move || trigger_snapshot(Arc::clone(&raft))),
    );
    spawn_until(
        &loops,
        &stop,
        limit_log(Arc::clone(&consensus), Arc::clone(&wal), store.clone(), config.log_bytes_kept),
    );
    spawn_until(&loops, &stop, space.run());

    Ok(Peer {
        identity,
        addr,
        keyring,
        replica,
        store,
        consensus,
        stopped,
        space: space_left,
        own,
        upkeep,
        stop: stop.drop_guard(),
        loops,
        runtime,
        wal,
        data,
    })
}

async fn trigger_snapshot(consensus: Arc<RaftEngine>) {
    consensus.trigger_snapshot().await;
}

/// Purges the log from before the last snapshot. It keeps only the entries that some peer still lacks, and at most `bytes_max` of them.
/// This is needed because Raft itself keeps a fixed number of entries, no matter how large they are.
async fn limit_log(consensus: Arc<RaftEngine>, wal: Arc<Wal>, store: Store, bytes_max: u64) {
    loop {
        crate::engine::wakeups::next(LOG_PAUSE).await;
        let snapshot = store.current_snapshot().map_or(0, |snapshot| snapshot.manifest().id());
        let on_all_peers = snapshot.min(consensus.acknowledged_by_all());
        if let Some(surplus) = wal.surplus(snapshot, bytes_max).max(wal.surplus(on_all_peers, 0)) {
            consensus.purge_log(surplus).await;
        }
    }
}

fn spawn_until(
    loops: &TaskTracker,
    stop: &CancellationToken,
    future: impl Future<Output = ()> + Send + 'static,
) {
    let stop = stop.clone();
    loops.spawn(async move {
        tokio::select! {
            biased;
            () = stop.cancelled() => {}
            () = future => {}
        }
    });
}

fn new_boot() -> Result<u128, secrets::Error> {
    Ok(u128::from_le_bytes(secrets::random()?))
}

/// Opens the log and the state on a thread for blocking work.
pub(super) async fn open_store(
    data: &DataDir,
    expected: Expected,
    fatal: Fatal,
) -> Result<(Arc<Wal>, Opened), Error> {
    let dir = data.path().to_path_buf();
    let open = tokio::task::spawn_blocking(move || {
        let wal = Wal::open(&WalConfig::new(dir.join("log")), expected, fatal.clone())?;
        let opened = Store::open(&StoreConfig::new(&dir), &wal.state(), fatal)?;
        Ok((Arc::new(wal), opened))
    });
    match open.await {
        Ok(opened) => opened.map_err(Error::Store),
        Err(error) => {
            Err(Error::Store(store::Error::io("opening the log and state", std::io::Error::other(error))))
        }
    }
}

/// Why no other peer sent a snapshot. If several attempts failed, this is the error of the last attempt.
#[derive(Debug, thiserror::Error)]
enum FetchError {
    #[error("this peer knows no other peers")]
    NoOtherPeers,
    #[error("peer {peer}: {error}")]
    Failed { peer: PeerId, error: ReceiveError },
}

/// Asks one peer after the other for a snapshot that contains the entry at `index`.
async fn fetch_snapshot(
    snapshots: &Snapshots,
    links: &Links,
    neighbours: &[Neighbour],
    index: u64,
) -> Result<store::SnapshotHandle, FetchError> {
    let deadline = Instant::now() + SNAPSHOT_TIMEOUT;
    let mut last = FetchError::NoOtherPeers;
    while Instant::now() < deadline && !neighbours.is_empty() {
        for Neighbour { peer, addr, .. } in neighbours {
            match snapshots.fetch(&links.get(*peer, addr, Lane::Bulk), index).await {
                Ok(snapshot) => return Ok(snapshot),
                Err(error) => {
                    warn!(%peer, error = &error as &dyn std::error::Error, "could not fetch a snapshot from this peer");
                    last = FetchError::Failed { peer: *peer, error };
                }
            }
        }
        tokio::time::sleep(SNAPSHOT_PAUSE).await;
    }
    Err(last)
}
