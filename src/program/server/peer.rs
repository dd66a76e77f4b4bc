//! Runs `rscaler server`: starts a peer with the given settings.

use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use async_trait::async_trait;
use futures::FutureExt;
use futures::future::{BoxFuture, pending};
use rscaler_model::Name;
use rscaler_model::secrets::join_token::JoinToken;
use rscaler_replication::engine::identity::Origin;
use rscaler_replication::engine::store::damaged_states;
use rscaler_replication::peer::{Peer, PeerConfig, Stopped, set_aside};
use rscaler_server::server::answer_not_ready;
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::time::sleep;
use tracing::{info, warn};

use super::api::Bound;
use super::reload::Reloader;
use super::rivals::{self, Rivals};
use super::room::{self, Room};
use super::shutdown::Signals;
use super::{ControlPlane, Failure, Parts, admin_token, first_admin, gate, systemd};
use crate::config::{Config, Peers, Start};
use crate::diagnosis::DiskTrend;
use crate::steadiness::Observer;
use rscaler_metrics::Metrics;

/// If a peer takes longer than this to start, its API's port answers that it is not ready. Until then, requests wait.
const ANSWERED_WITHOUT: Duration = Duration::from_secs(1);
const OPENING: &str = "this peer is still opening its data";
/// The name of a restored peer that was given none.
pub(crate) const UNNAMED: &str = "p1";

/// Runs a peer until it is asked to stop or can't continue. If its disk is full, the peer waits for space and continues.
/// `resumes` is true if the peer was restarted for this reason.
///
/// # Errors
/// Why it could not start, or had to stop.
pub(crate) async fn run(config: Config, reloader: Reloader, resumes: bool) -> anyhow::Result<()> {
    let may_wait = config.start == Start::Open;
    let data_dir = config.data_dir.clone();
    let (finder, rivals) = watch::channel(Rivals::default());
    let ended = run_once(config, reloader, resumes, finder).await;
    if ended.is_err() && rivals.borrow().gives_way {
        set_aside::begin(&data_dir)?;
        // Delete the admin token, which belongs to the abandoned control plane. Most peers don't have this file.
        let _ = std::fs::remove_file(data_dir.join(admin_token::FILE));
        warn!(set_aside = %data_dir.join(set_aside::DIR).display(), "restarting to join the restored control plane");
        match room::restart(&[])? {}
    }
    let is_full =
        ended.as_ref().is_err_and(|error| error.is::<DiskFull>() || may_wait && room::is_full(error));
    if is_full {
        match room::restart_to_wait_for_space()? {}
    }
    ended
}

/// The peer stopped because its disk is full.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
struct DiskFull(String);

async fn run_once(
    config: Config,
    reloader: Reloader,
    resumes: bool,
    finder: watch::Sender<Rivals>,
) -> anyhow::Result<()> {
    let mut api = Bound::bind(&config).await?;
    // A declared peer also waits for disk space first. If it could not save its identity, it would join as a new peer at each start,
    // and the keys would be rotated each time.
    if matches!(config.start, Start::Open | Start::Declared)
        && room::wait(&config.data_dir, Some(&api), resumes).await? == Room::Stopped
    {
        return Ok(());
    }
    let peer_config = PeerConfig {
        advertise: config.peer_advertise.clone(),
        timers: config.timers,
        ..PeerConfig::new(&config.data_dir, &config.name, &config.peer, api.url())
    };
    let status = watch::Sender::new(OPENING.to_string());
    // A declared peer installs its signal handlers early. It may wait forever for the others, and the first process of a container gets
    // only the signals that it handles.
    let mut signals = config.peers.as_ref().map(|_| Signals::new()).transpose()?;
    let mut peer = tokio::select! {
        biased;
        () = asked_to_stop(signals.as_mut()) => return Ok(()),
        peer = answer_while_starting(api.listener(), api.tls(), "storage", &status, begin(&config, peer_config, &status)) => peer?,
    };
    let handle = peer.handle(Arc::new(peer.blocks().clone()));
    let certificate = api.certify(&config, &handle.keyring())?;
    if let Some(contact) = &config.contact {
        peer.look_for_peers_at(contact);
    }
    let rivals = finder.subscribe();
    let mut giving_way = match config.peers.as_ref().and_then(Peers::declaration) {
        Some(declaration) => rivals::watch(declaration, peer.identity().clone(), handle.clone(), finder),
        None => pending().boxed(),
    };
    if config.peers.is_some() {
        name_restored_peer(&mut peer, &config.name).await;
    }
    let mut signals = signals.map_or_else(Signals::new, Ok)?;
    let stopped = peer.stopped();
    let waiting = async {
        gate::wait(&handle, &status).await;
        if let Some(peers) = &config.peers {
            first_admin::wait(&handle, &config, peers.addrs.len(), &status).await;
        }
    };
    tokio::select! {
        biased;
        () = answer_while_starting(api.listener(), api.tls(), "peers", &status, waiting) => {}
        why = failed(&peer) => return Err(failure(&stopped, Failure(why))),
        why = &mut giving_way => {
            warn!("{why}");
            peer.shutdown(Duration::ZERO).await;
            anyhow::bail!(why);
        }
        () = asked_to_stop(Some(&mut signals)) => {
            peer.shutdown(Duration::ZERO).await;
            return Ok(());
        }
    }
    if config.peers.is_none()
        && peer.identity().origin == Origin::Bootstrap
        && first_admin::is_missing(&handle)
    {
        first_admin::create(&handle, &config).await?;
    }
    info!(peer = %peer.identity().peer, name = peer.identity().name, api = api.url(), addr = peer.addr(), "running");
    if let Some(left) = handle.read(rscaler_state::State::deletion_delay) {
        let minutes = left.as_secs() / 60;
        warn!(minutes, "a lowered limit will soon delete samples or events: see `rscaler settings show`");
    }
    let metrics = Arc::new(Metrics::default());
    let disk = DiskTrend::default();
    let options = config.server_options(api.url(), disk.clone(), rivals);
    let data_dir = &config.data_dir;
    let requests =
        admin_token::grant_requests(handle.clone(), data_dir.clone(), peer.identity().name.clone());
    let loops = vec![
        ("reload", reloader.run(certificate, handle.clone()).boxed()),
        ("admin-token", requests.boxed()),
        ("disk", disk.clone().watch(handle.clone(), data_dir.clone()).boxed()),
        ("backups", super::backups::maker(&peer, handle.clone(), data_dir).run()),
    ];
    let observer = Observer::new(handle.clone(), Arc::clone(&metrics), Some(peer.sync_times()));
    let damaged = damaged_states(&config.data_dir)?;
    let api = api.serving(&peer, handle.clone(), Arc::clone(&metrics), Arc::clone(&observer), damaged, disk);
    let control_plane_id = peer.identity().control_plane.to_string();
    let parts = Parts {
        handle,
        control_plane: Box::new(Member { peer, giving_way }),
        control_plane_id,
        api: Box::new(api),
        metrics,
        observer,
        loops,
    };
    super::run(parts, options, signals).await.map_err(|why| failure(&stopped, why))
}

/// Tells a full disk apart from other failures, because the peer then waits for space.
fn failure(stopped: &watch::Receiver<Option<Stopped>>, why: Failure) -> anyhow::Error {
    match &*stopped.borrow() {
        Some(Stopped::DiskFull(why)) => DiskFull(why.clone()).into(),
        _ => why.into(),
    }
}

/// Gives a restored peer the name from its settings, before the other peers join it. This is needed because `restore` does not know the
/// settings.
async fn name_restored_peer(peer: &mut Peer, wanted: &str) {
    let identity = peer.identity();
    let is_unnamed = identity.origin == Origin::Restore && identity.name == UNNAMED;
    let is_alone = peer.replica().read(|state| state.peers().count() == 1);
    if !is_unnamed || !is_alone || wanted == UNNAMED {
        return;
    }
    let Ok(name) = Name::new(wanted) else { return };
    if let Err(error) = peer.rename(name).await {
        warn!(%error, "this peer keeps the name {UNNAMED}");
    }
}

async fn asked_to_stop(signals: Option<&mut Signals>) {
    let Some(signals) = signals else { return std::future::pending().await };
    let signal = signals.next().await;
    info!(signal, "asked to stop before it was ready");
}

async fn begin(config: &Config, own: PeerConfig, status: &watch::Sender<String>) -> anyhow::Result<Peer> {
    if config.start == Start::Declared {
        // Tell systemd now that the start is complete, because the other peers may be started only after that.
        systemd::ready("no data yet: waiting for the other peers");
        info!(data_dir = %config.data_dir.display(), "no data yet");
    }
    let peer = match (&config.start, config.peers.as_ref().and_then(Peers::declaration)) {
        (_, Some(declaration)) => Peer::declared(own, declaration, status).await,
        (Start::Bootstrap, None) => Peer::bootstrap(own).await,
        (Start::Join { addr, token }, None) => {
            let token: JoinToken = token.expose().parse().context("the join token is invalid")?;
            Peer::join(own, &token, addr).await
        }
        (Start::Open | Start::Declared, None) => {
            if config.peers.is_some() {
                warn!(
                    "`peers_secret_file` can't be read any more: until its next start, this peer admits no declared peer"
                );
            }
            Peer::open(own).await
        }
    };
    peer.context("this peer cannot start")
}

/// Waits for a peer to start. If that takes long, the port of its API answers meanwhile that it is alive but not ready:
/// otherwise a supervisor would take it for dead and stop it.
async fn answer_while_starting<T>(
    listener: &TcpListener,
    tls: Option<Arc<rustls::ServerConfig>>,
    layer: &'static str,
    status: &watch::Sender<String>,
    starting: impl Future<Output = T>,
) -> T {
    let status_updates = status.subscribe();
    let answering = async {
        sleep(ANSWERED_WITHOUT).await;
        answer_not_ready(listener, tls, layer, status_updates).await
    };
    tokio::select! {
        biased;
        started = starting => started,
        never = answering => match never {},
    }
}

/// A running peer. It also stops if it has to set its data aside and join a restored control plane.
struct Member {
    peer: Peer,
    giving_way: BoxFuture<'static, String>,
}

#[async_trait]
impl ControlPlane for Member {
    async fn failed(&mut self) -> String {
        tokio::select! {
            biased;
            why = failed(&self.peer) => why,
            why = &mut self.giving_way => why,
        }
    }

    async fn shutdown(self: Box<Self>, grace: Duration) {
        let Member { peer, giving_way } = *self;
        drop(giving_way);
        peer.shutdown(grace).await;
    }
}

/// Waits until the peer has stopped by itself, and says why.
fn failed(peer: &Peer) -> impl Future<Output = String> + use<> {
    let mut stopped = peer.stopped();
    async move {
        let why = match stopped.wait_for(Option::is_some).await {
            Ok(why) => why.clone(),
            Err(_) => return "the replicated part ended".to_string(),
        };
        match why {
            Some(Stopped::Removed(why)) => {
                format!(
                    "{why}. To join again, use an empty data directory and a new join token. A declared peer needs no token"
                )
            }
            Some(Stopped::Forgot(why) | Stopped::Failed(why) | Stopped::DiskFull(why)) => why,
            None => "the replicated part ended".to_string(),
        }
    }
}

/// Stops this process when standard input ends, because then the program that started it is gone.
pub(crate) fn stop_when_stdin_ends() {
    // Read on a separate thread, because reading standard input can't be cancelled.
    let watch = std::thread::Builder::new().name("stdin".to_string()).spawn(|| {
        let _ = std::io::copy(&mut std::io::stdin().lock(), &mut std::io::sink());
        let this = rustix::process::getpid();
        if let Err(error) = rustix::process::kill_process(this, rustix::process::Signal::TERM) {
            warn!(%error, "could not stop");
        }
    });
    if let Err(error) = watch {
        warn!(%error, "the end of standard input is not watched");
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[tokio::test]
    async fn a_peer_that_takes_long_to_start_says_that_it_is_alive() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let client =
            rscaler_client::Client::builder().endpoint(&url).retry_timeout(Duration::ZERO).build().unwrap();
        let until_it_answers = async { client.ready().await.unwrap_err() };
        let status = watch::Sender::new(OPENING.to_string());
        let seen = tokio::time::timeout(
            Duration::from_secs(60),
            answer_while_starting(&listener, None, "storage", &status, until_it_answers),
        );
        assert!(seen.await.unwrap().to_string().contains("still opening its data"));
    }
}
