//! Reads views at regular intervals while the demo runs.

use std::time::Duration;

use tokio::sync::mpsc;
use tokio::time::{MissedTickBehavior, interval};
use tokio_util::task::AbortOnDropHandle;

use super::view::{View, Viewer};

/// The interval between views. It must not be longer than the shortest interval of the demo's counters, so that every
/// sample is counted.
const PERIOD: Duration = Duration::from_secs(1);
const PERIOD_MANY: Duration = Duration::from_secs(2);
/// With this many hosts or more, views are read less often.
const HOSTS_MANY: usize = 20;

/// Receives the views. Dropping it stops the reading.
pub(super) struct Watch {
    views: mpsc::Receiver<anyhow::Result<View>>,
    _reading: AbortOnDropHandle<()>,
}

impl Watch {
    /// Starts to read views.
    pub(super) fn start(mut viewer: Viewer, hosts: usize) -> Watch {
        let (sender, views) = mpsc::channel(1);
        let reading = tokio::spawn(async move {
            let mut ticks = interval(if hosts < HOSTS_MANY { PERIOD } else { PERIOD_MANY });
            ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
            loop {
                ticks.tick().await;
                let view = viewer.read().await;
                if sender.send(view).await.is_err() {
                    return;
                }
            }
        });
        Watch { views, _reading: AbortOnDropHandle::new(reading) }
    }

    /// The next view, or why it could not be read. Cancel safe.
    pub(super) async fn next(&mut self) -> anyhow::Result<View> {
        match self.views.recv().await {
            Some(view) => view,
            // The other side only ends when this is dropped, or if it panicked.
            None => std::future::pending().await,
        }
    }
}
