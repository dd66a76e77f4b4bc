//! Runs what a request has upgraded its connection to.

use std::sync::Arc;

use hyper::upgrade::OnUpgrade;
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use warp::reply::Response;

use super::idle::{Busy, Presence};
use crate::upgrade::{Upgrade, Work};

/// What follows the HTTP part of a connection. The connection itself runs it, so it still counts, and it is waited for when the
/// peer stops.
#[derive(Clone, Default)]
pub(super) struct PendingUpgrade(Arc<Mutex<Option<(OnUpgrade, Work, Busy)>>>);

impl PendingUpgrade {
    /// Remembers the work if this response has some.
    pub(super) fn set(&self, response: &mut Response, upgrade: OnUpgrade, presence: &Arc<Presence>) {
        if let Some(work) = Upgrade::take(response) {
            *self.0.lock() = Some((upgrade, work, presence.begin()));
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
