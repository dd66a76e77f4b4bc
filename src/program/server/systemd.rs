//! Tells systemd what this peer is doing: see sd_notify(3). Without `NOTIFY_SOCKET` nothing is sent.
//!
//! A peer is ready when it runs, whether or not there is a leader. Otherwise the first peer to return after an outage could
//! not finish its start. `/readyz` tells whether it can serve requests.

use std::time::Duration;

use rscaler_handle::Handle;
use sd_notify::NotifyState;
use tracing::warn;

/// The time that the process gets to exit after the grace period.
const EXIT_TIMEOUT: Duration = Duration::from_secs(30);

/// Sets the line that `systemctl status` shows.
pub(crate) fn status(text: &str) {
    notify(&[NotifyState::Status(text)]);
}

/// Tells systemd that the unit has finished starting.
pub(super) fn ready(status: &str) {
    notify(&[NotifyState::Ready, NotifyState::Status(status)]);
}

/// Says that the process will end within `grace`. systemd kills it if it does not, so a peer that restarts in the same process
/// must not say this.
pub(super) fn stopping(grace: Duration) {
    let micros = u32::try_from((grace + EXIT_TIMEOUT).as_micros()).unwrap_or(u32::MAX);
    notify(&[NotifyState::Stopping, NotifyState::Status("stopping"), NotifyState::ExtendTimeoutUsec(micros)]);
}

/// Says that the peer is ready, and then keeps its role in the status line. Never returns.
pub(super) async fn report_role(handle: Handle) -> ! {
    let mut leadership = handle.leadership();
    let mut role = role(&handle);
    ready(&role);
    while leadership.changed().await.is_ok() {
        let before = std::mem::replace(&mut role, self::role(&handle));
        if role != before {
            status(&role);
        }
    }
    std::future::pending().await
}

fn role(handle: &Handle) -> String {
    let leader = handle.leadership().borrow().leader;
    match leader {
        None => "no leader: waiting for other peers".to_string(),
        Some(leader) if leader == handle.local() => "leader".to_string(),
        Some(leader) => {
            let name = handle.read(|state| state.peer(leader).map(|peer| peer.name.clone()));
            format!("follows peer {}", name.unwrap_or_else(|| leader.to_string()))
        }
    }
}

fn notify(states: &[NotifyState<'_>]) {
    if let Err(error) = sd_notify::notify(states) {
        warn!(%error, "systemd could not be notified");
    }
}
