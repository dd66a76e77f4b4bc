//! Runs `rscaler server`: starts a peer with the given settings.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use async_trait::async_trait;
use rscaler_api::server::answer_not_ready;
use rscaler_command::{Change, Command, Expect};
use rscaler_handle::Handle;
use rscaler_model::secrets;
use rscaler_model::secrets::join_token::JoinToken;
use rscaler_model::{Actor, Kind, Name, Role, Spec, Token};
use rscaler_raft::engine::identity::Origin;
use rscaler_raft::engine::store::damaged_states;
use rscaler_raft::peer::{Peer, PeerConfig, Stopped};
use rscaler_util::durable;
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::time::sleep;
use tracing::{info, warn};

use super::api::Bound;
use super::room::{self, Room};
use super::{ControlPlane, Parts};
use crate::config::{Config, Start};
use crate::steadiness::Observer;
use rscaler_metrics::Metrics;

/// The name of the first token. The file in the data directory contains its text.
const ADMIN_TOKEN: &str = "admin";
const ADMIN_TOKEN_FILE: &str = "admin.token";
/// How long a peer may take to start before its API's port answers that it is not ready. Until then requests wait.
const ANSWERED_WITHOUT: Duration = Duration::from_secs(1);

/// Runs a peer until it is asked to stop or can't continue. If its disk is full, the peer waits for space and continues.
/// `resumes` is true if the peer was restarted for this reason.
///
/// # Errors
/// Why it could not start, or had to stop.
pub(crate) async fn run(config: Config, resumes: bool) -> anyhow::Result<()> {
    let may_wait = config.start == Start::Open;
    let ended = run_once(config, resumes).await;
    let is_full =
        ended.as_ref().is_err_and(|error| error.is::<DiskFull>() || may_wait && room::is_full(error));
    if is_full {
        match room::start_anew()? {}
    }
    ended
}

/// The peer stopped because its disk is full.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
struct DiskFull(String);

async fn run_once(config: Config, resumes: bool) -> anyhow::Result<()> {
    let mut api = Bound::bind(&config).await?;
    if config.start == Start::Open
        && room::wait(&config.data_dir, Some(&api), resumes).await? == Room::Stopped
    {
        return Ok(());
    }
    let peer_config = PeerConfig {
        advertise: config.peer_advertise.clone(),
        timers: config.timers,
        ..PeerConfig::new(&config.data_dir, &config.name, &config.peer, api.url())
    };
    let peer = visibly(api.listener(), api.tls(), begin(&config.start, peer_config)).await?;
    let handle = peer.handle(Arc::new(peer.blocks().clone()));
    api.certify(&config, &handle.keyring())?;
    if peer.identity().origin == Origin::Bootstrap {
        give_admin_token(&handle, &config.data_dir).await?;
    }
    info!(peer = %peer.identity().peer, name = peer.identity().name, api = api.url(), addr = peer.addr(), "running");
    let stopped = peer.stopped();
    let metrics = Arc::new(Metrics::default());
    let options = config.server_options(api.url());
    let observer = Observer::new(handle.clone(), Arc::clone(&metrics), Some(peer.sync_times()));
    let damaged = damaged_states(&config.data_dir)?;
    let api = api.serving(&peer, handle.clone(), Arc::clone(&metrics), Arc::clone(&observer), damaged);
    let control_plane_id = peer.identity().control_plane.to_string();
    let parts = Parts {
        handle,
        control_plane: Box::new(peer),
        control_plane_id,
        api: Box::new(api),
        metrics,
        observer,
    };
    let ended = super::run(parts, options).await;
    match &*stopped.borrow() {
        Some(Stopped::DiskFull(why)) if ended.is_err() => Err(DiskFull(why.clone()).into()),
        _ => Ok(ended?),
    }
}

async fn begin(start: &Start, config: PeerConfig) -> anyhow::Result<Peer> {
    let peer = match start {
        Start::Bootstrap => Peer::bootstrap(config).await,
        Start::Join { addr, token } => {
            let token: JoinToken = token.expose().parse().context("the join token is invalid")?;
            Peer::join(config, &token, addr).await
        }
        Start::Open => Peer::open(config).await,
    };
    peer.context("this peer cannot start")
}

/// Waits for a peer to start. If that takes long, the port of its API answers meanwhile that it is alive but not ready:
/// otherwise a supervisor would take it for dead and stop it.
async fn visibly<T>(
    listener: &TcpListener,
    tls: Option<Arc<rustls::ServerConfig>>,
    starting: impl Future<Output = T>,
) -> T {
    let (_why, told) = watch::channel("this peer is still opening its data".to_string());
    let answering = async {
        sleep(ANSWERED_WITHOUT).await;
        answer_not_ready(listener, tls, "storage", told).await
    };
    tokio::select! {
        biased;
        started = starting => started,
        never = answering => match never {},
    }
}

#[async_trait]
impl ControlPlane for Peer {
    async fn failed(&mut self) -> String {
        let mut stopped = self.stopped();
        let why = match stopped.wait_for(Option::is_some).await {
            Ok(why) => why.clone(),
            Err(_) => return "the replicated part ended".to_string(),
        };
        match why {
            Some(Stopped::Removed(why)) => {
                format!("{why}. To join again, use an empty data directory and a new join token")
            }
            Some(Stopped::Forgot(why) | Stopped::Failed(why) | Stopped::DiskFull(why)) => why,
            None => "the replicated part ended".to_string(),
        }
    }

    async fn shutdown(self: Box<Self>, grace: Duration) {
        Peer::shutdown(*self, grace).await;
    }
}

/// Creates the control plane's first token if there is no token and no user, and writes it to the data directory. The file is
/// written before the token's hash is proposed, so that a crash in between locks nobody out.
async fn give_admin_token(handle: &Handle, data_dir: &Path) -> anyhow::Result<()> {
    let somebody = handle.read(|state| {
        state.objects_of(Kind::Token).next().is_some() || state.objects_of(Kind::User).next().is_some()
    });
    if somebody {
        return Ok(());
    }
    let path = data_dir.join(ADMIN_TOKEN_FILE);
    let text = match std::fs::read_to_string(&path) {
        Ok(text) => text.trim().to_string(),
        Err(_) => {
            let text = secrets::random_token()?;
            durable::write(&path, format!("{text}\n").as_bytes())?;
            text
        }
    };
    let name = Name::new(ADMIN_TOKEN).expect("`admin` follows the grammar of names");
    let token = Box::new(Token::new(Role::Admin, handle.keyring().token_hash(&text), None));
    let put = Change::Put {
        name,
        spec: Spec::Token(token),
        labels: [(Token::PEER_LABEL.to_string(), handle.local().0.to_string())].into(),
        description: "the first token, made when this control plane began".to_string(),
        expect: Expect::Absent,
    };
    handle
        .submit(Actor::System, Command::Configure(vec![put]))
        .await
        .context("cannot make the first token")?;
    eprintln!("the first admin token is in {}", path.display());
    Ok(())
}

/// Stops this process when standard input ends, because then the program that started it is gone.
pub(crate) fn stop_when_stdin_ends() {
    // On its own thread, because reading standard input can't be cancelled.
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
            rscaler_client::Client::builder().endpoint(&url).patience(Duration::ZERO).build().unwrap();
        let until_it_answers = async { client.ready().await.unwrap_err() };
        let seen = tokio::time::timeout(Duration::from_secs(60), visibly(&listener, None, until_it_answers));
        assert!(seen.await.unwrap().to_string().contains("still opening its data"));
    }
}
