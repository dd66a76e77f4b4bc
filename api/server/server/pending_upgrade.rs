//! Runs the handler of an upgraded connection, such as a WebSocket.

use std::sync::Arc;

use hyper::upgrade::OnUpgrade;
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use warp::reply::Response;

use super::idle::{Busy, ConnectionActivity};
use crate::upgrade::{Upgrade, Work};

/// The work that follows the HTTP part of an upgraded connection. The connection's own task runs it, so it still counts towards the
/// connection limits, and a stopping peer waits for it.
#[derive(Clone, Default)]
pub(super) struct PendingUpgrade(Arc<Mutex<Option<(OnUpgrade, Work, Busy)>>>);

impl PendingUpgrade {
    /// Remembers the work if this response has some.
    pub(super) fn set(
        &self,
        response: &mut Response,
        upgrade: OnUpgrade,
        activity: &Arc<ConnectionActivity>,
    ) {
        if let Some(work) = Upgrade::take(response) {
            *self.0.lock() = Some((upgrade, work, activity.begin()));
        }
    }

    /// Does the work, if there is some.
    pub(super) async fn run(&self) {
        let next = self.0.lock().take();
        if let Some((upgrade, work, _busy)) = next {
            match upgrade.await {
                Ok(stream) => work(TokioIo::new(stream)).await,
                Err(error) => tracing::debug!(%error, "a connection was not upgraded"),
            }
        }
    }
}
