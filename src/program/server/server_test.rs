#![allow(clippy::unwrap_used)]
use std::sync::atomic::{AtomicBool, Ordering};

use rscaler_handle::in_memory::InMemoryEngine;
use tokio::sync::watch;

use super::*;

/// A replicated part in memory. The test decides when it fails.
struct InMemory {
    fails: watch::Receiver<Option<String>>,
    was_ended: Arc<AtomicBool>,
}

#[async_trait]
impl ControlPlane for InMemory {
    async fn failed(&mut self) -> String {
        match self.fails.wait_for(Option::is_some).await.map(|reason| reason.clone()) {
            Ok(reason) => reason.unwrap_or_default(),
            Err(_) => std::future::pending().await,
        }
    }

    async fn shutdown(self: Box<Self>, _: Duration) {
        self.was_ended.store(true, Ordering::SeqCst);
    }
}

/// An API that does nothing.
struct NoApi;

#[async_trait]
impl Api for NoApi {
    async fn serve(
        self: Box<Self>,
        _: Arc<dyn NodeAccess>,
        _: rscaler_forward::Forwarder,
        _: rscaler_server::Pushers,
        stop: CancellationToken,
    ) {
        stop.cancelled().await;
    }
}

struct Peer {
    handle: Handle,
    running: Running,
    fail: watch::Sender<Option<String>>,
    was_ended: Arc<AtomicBool>,
}

async fn start() -> Peer {
    let handle = InMemoryEngine::start().await;
    let (fail, fails) = watch::channel(None);
    let was_ended = Arc::new(AtomicBool::new(false));
    let control_plane = Box::new(InMemory { fails, was_ended: Arc::clone(&was_ended) });
    let before = handle.read(|state| state.session(handle.local()).map(|session| session.epoch));
    let parts = Parts {
        handle: handle.clone(),
        control_plane,
        control_plane_id: "test".to_string(),
        api: Box::new(NoApi),
        metrics: Arc::default(),
        observer: Observer::new(handle.clone(), Arc::default(), None),
        loops: Vec::new(),
    };
    let options = Options { grace: Duration::from_secs(20), ..Options::new("http://127.0.0.1:1") };
    let running = Running::start(parts, options);
    let session = || handle.read(|state| state.session(handle.local()).map(|session| session.epoch));
    rscaler_inventory::testing::until(
        "a session of its own",
        || session().is_some_and(|s| Some(s) != before),
        session,
    )
    .await;
    Peer { handle, running, fail, was_ended }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_planned_stop_closes_the_session_and_then_the_stores() {
    let peer = start().await;
    let elapsed = || peer.handle.read(|state| state.clock().elapsed);
    let before = elapsed();
    rscaler_inventory::testing::until("it leads and time passes", || elapsed() > before, elapsed).await;
    let (running, ended) = peer.running.until(async { "the test" }).await;
    assert_eq!(ended, Ok(()));
    running.end(false).await;
    assert!(peer.handle.read(|state| state.session(peer.handle.local()).is_none()));
    assert!(peer.was_ended.load(Ordering::SeqCst));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_whose_stores_fail_ends_with_the_reason() {
    let peer = start().await;
    peer.fail.send_replace(Some("the disk failed".to_string()));
    let (running, ended) = peer.running.until(std::future::pending()).await;
    assert_eq!(ended, Err(Failure("the disk failed".to_string())));
    running.end(true).await;
    assert!(peer.was_ended.load(Ordering::SeqCst));
}
