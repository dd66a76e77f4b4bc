//! Ends the stalled session of a peer whose process is gone, so that its tasks need not wait for it to come back.

use std::time::Duration;

use rscaler_command::Command;
use rscaler_handle::Handle;
use rscaler_model::{Actor, PeerId};
use rscaler_state::Notice;
use tokio::sync::broadcast::error::RecvError;
use tokio::time::sleep;
use tracing::{debug, info};

/// How often the connections to stalled peers are looked at.
const EVERY: Duration = Duration::from_millis(200);

/// Runs the loop that ends the sessions of dead peers. Never returns; cancel safe.
pub(crate) async fn run(handle: Handle) {
    loop {
        let mut committed = handle.subscribe_to_work();
        let stalled: Vec<(PeerId, u64)> = handle
            .read(|state| state.stalled_sessions().map(|(peer, session)| (peer, session.epoch)).collect());
        for &(peer, epoch) in stalled.iter().filter(|(peer, _)| handle.is_gone(*peer)) {
            match handle.submit(Actor::System, Command::CloseSession { peer, epoch, draining: false }).await {
                Ok(_) => info!(%peer, "the process of this peer is gone"),
                Err(error) => debug!(%peer, %error, "its session was not closed"),
            }
        }
        if !stalled.is_empty() {
            sleep(EVERY).await;
            continue;
        }
        let is_of_sessions = |notice: &Notice| matches!(notice, Notice::Session(_) | Notice::Everything);
        loop {
            match committed.recv().await {
                Ok(entry) if !entry.notices.iter().any(is_of_sessions) => {}
                Ok(_) | Err(RecvError::Lagged(_)) => break,
                Err(RecvError::Closed) => return std::future::pending().await,
            }
        }
    }
}
